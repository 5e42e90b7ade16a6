//! Finds settings that the option parser accepts, but that make the server abort later in its startup.
//!
//! Each condition was reproduced on real servers; see `tests/check/agreement/written.tsv`. Conditions that depend on the
//! host, such as missing directories or too little memory, are not checked.

use galera_rca_log::parse::version::Version;
use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::address::HostAndPort;
use galera_rca_node::configuration::getopt::parse_number;
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::ip::Network;

use super::{LineProblem, Mistake, ServerModel};

/// The other names of built-in storage engines (`sql/handler.cc`).
const ENGINE_ALIASES: [&str; 4] = ["innobase", "heap", "merge", "maria"];

/// The storage engines that are plugins in separate packages.
const PACKAGED_ENGINES: [&str; 7] = ["columnstore", "connect", "mroonga", "oqgraph", "rocksdb", "s3", "spider"];

/// The default of `innodb_page_size`, in bytes.
const DEFAULT_PAGE_BYTES: i128 = 16 << 10;

/// The oldest release with a table that accepts several addresses in `bind_address`, and that loads compression
/// libraries as plugins.
const MARIADB_10_11: Version = Version(10, 11, 0);

/// The oldest release with a table that treats an empty `wsrep_provider` like `none`.
const MARIADB_11_8: Version = Version(11, 8, 0);

/// Returns the problems with the settings that are in effect.
pub(super) fn check_settings<'a>(server: &'a ServerModel<'_>) -> impl Iterator<Item = LineProblem> + 'a {
    server.settings.iter().filter_map(move |setting| {
        let problem = |fault, hint: &str| LineProblem::new(fault, &setting.position, &setting.name, hint);
        if let Some(reason) = exit_reason(server, setting) {
            return Some(problem(Mistake::PreventsStartup, reason));
        }
        if needs_key_plugin(server, setting) {
            return Some(problem(Mistake::NeedsKeyPlugin, "No key management plugin is configured."));
        }
        if let Some(requirement) = missing_installation(server, setting) {
            return Some(problem(Mistake::NeedsInstallation, &requirement));
        }
        if let Some(reason) = invalid_name_reason(server, setting).or_else(|| invalid_size_reason(server, setting)) {
            return Some(problem(Mistake::InvalidValue, &reason));
        }
        Some(problem(Mistake::InvalidValue, invalid_syntax_reason(server, setting)?))
    })
}

/// Returns why the server exits with a setting whose value is valid.
fn exit_reason(server: &ServerModel<'_>, setting: &ServerSetting) -> Option<&'static str> {
    let (settings, value) = (&server.settings, setting.value.as_str());
    let is_on = parse_bool(value) == Some(true);
    let needs_innodb = server.uses_galera()
        || settings.value("default_storage_engine").is_none_or(|engine| engine.eq_ignore_ascii_case("innodb"));
    Some(match setting.name.as_str() {
        "help" if is_on => "The server prints its help text and exits.",
        "bootstrap" => "The server executes statements from standard input and exits.",
        "wsrep_recover" if is_on => "The server prints its recovered position and exits.",
        "tc_heuristic_recover" if value != "OFF" => "The server resolves prepared transactions and exits.",
        "memlock" if is_on && server.uses_galera() => "Galera does not support memory locking.",
        "innodb_read_only" if is_on && server.uses_galera() => "Galera must be able to write to its InnoDB tables.",
        "plugin_innodb" if value == "OFF" && needs_innodb => "The server requires InnoDB.",
        "ignore_builtin_innodb" if is_on && needs_innodb => "The server requires InnoDB.",
        "replicate_same_server_id" if is_on && settings.is_on("log_slave_updates") && has_binary_log(server) => {
            "It cannot be combined with log_slave_updates, because events would be replicated in a loop."
        }
        _ => return None,
    })
}

fn has_binary_log(server: &ServerModel<'_>) -> bool {
    server.settings.get("log_bin").is_some_and(|setting| !setting.is_negated)
}

/// Returns whether the setting enables encryption at rest although no line mentions a key management plugin.
fn needs_key_plugin(server: &ServerModel<'_>, setting: &ServerSetting) -> bool {
    let is_on = parse_bool(&setting.value) == Some(true);
    let encrypts = match setting.name.as_str() {
        "innodb_encrypt_tables" => setting.value != "OFF",
        "innodb_encrypt_log" | "innodb_encrypt_temporary_tables" | "encrypt_tmp_files" => is_on,
        "encrypt_binlog" => is_on && has_binary_log(server),
        _ => false,
    };
    let is_key_plugin = |name: &str| name.contains("key_management");
    encrypts
        && !server.libraries.iter().any(|library| is_key_plugin(library))
        && !server.lines.iter().any(|line| is_key_plugin(&line.name))
}

fn is_engine_variable(name: &str) -> bool {
    matches!(name, "default_storage_engine" | "default_tmp_storage_engine" | "enforce_storage_engine")
}

fn is_plugin_engine(server: &ServerModel<'_>, engine: &str) -> bool {
    !server.table.engines.contains(&engine) && (server.table.has_plugin(engine) || PACKAGED_ENGINES.contains(&engine))
}

/// Returns what a value requires that the option files do not provide.
fn missing_installation(server: &ServerModel<'_>, setting: &ServerSetting) -> Option<String> {
    let value = setting.value.to_ascii_lowercase();
    match setting.name.as_str() {
        "default_time_zone" => {
            let is_name = value.starts_with(|c: char| c.is_ascii_alphabetic()) && value != "system";
            is_name.then(|| "loaded time zone tables".to_owned())
        }
        "innodb_compression_algorithm" if server.table.version >= MARIADB_10_11 && setting.value != "none" => {
            let plugin = format!("provider_{value}");
            (value != "zlib" && !server.loads_library_for(&plugin)).then(|| format!("the {plugin} plugin"))
        }
        name if is_engine_variable(name) && is_plugin_engine(server, &value) && !server.loads_library_for(&value) => {
            Some(format!("the {value} plugin"))
        }
        _ => None,
    }
}

/// Returns why a value is not the name of a character set, collation, locale, storage engine or variable.
fn invalid_name_reason(server: &ServerModel<'_>, setting: &ServerSetting) -> Option<String> {
    let (table, value) = (server.table, setting.value.to_ascii_lowercase());
    let unknown = |kind: &str| format!("There is no {kind} called '{}'.", setting.value);
    match setting.name.as_str() {
        // The server uses the first character set in the list that it knows.
        "character_set_server" | "character_set_filesystem" => {
            value.split(',').all(|name| table.character_set(name).is_none()).then(|| unknown("character set"))
        }
        "collation_server" => {
            let configured = server.settings.value("character_set_server").unwrap_or(table.default_character_set);
            let character_set = table.character_set(configured)?;
            let Some(required) = table.character_set_of(&value) else { return Some(unknown("collation")) };
            (required != character_set)
                .then(|| format!("The collation requires character_set_server = {required}, but that is {configured}."))
        }
        "lc_messages" | "lc_time_names" => (!table.locales.contains(&value.as_str())).then(|| unknown("locale")),
        "session_track_system_variables" => {
            let is_known =
                |name: &&str| table.sql_variables.contains(name) || table.options().any(|spec| spec.name == *name);
            let wrong = value.split(',').map(str::trim).find(|name| !matches!(*name, "" | "*") && !is_known(name))?;
            Some(format!("There is no system variable called '{wrong}'."))
        }
        name if is_engine_variable(name) => {
            let is_known = table.engines.contains(&value.as_str())
                || ENGINE_ALIASES.contains(&value.as_str())
                || is_plugin_engine(server, &value)
                || server.loads_library_for(&value);
            let is_unset = value.is_empty() && name != "default_storage_engine";
            (!is_known && !is_unset).then(|| unknown("storage engine"))
        }
        _ => None,
    }
}

/// Returns why InnoDB rejects a size that the parser has accepted.
fn invalid_size_reason(server: &ServerModel<'_>, setting: &ServerSetting) -> Option<String> {
    let bytes = parse_number(&setting.value)?;
    match setting.name.as_str() {
        "innodb_buffer_pool_size" => {
            let page_bytes = server.settings.value("innodb_page_size").and_then(parse_number);
            // The server rounds the size up to whole MiB.
            let min_mib = if server.table.version >= MARIADB_10_11 { 6 } else { 5 };
            let is_too_small = bytes <= (min_mib - 1) << 20 && page_bytes.is_none_or(|page| page >= DEFAULT_PAGE_BYTES);
            is_too_small.then(|| format!("The size is {bytes} bytes, but InnoDB requires at least {min_mib} MiB."))
        }
        "innodb_page_size" => (bytes.clamp(4 << 10, 64 << 10).count_ones() != 1)
            .then(|| "The page size must be 4K, 8K, 16K, 32K or 64K.".to_owned()),
        _ => None,
    }
}

/// Returns why the server rejects the form of a text value.
fn invalid_syntax_reason(server: &ServerModel<'_>, setting: &ServerSetting) -> Option<&'static str> {
    let value = setting.value.as_str();
    Some(match setting.name.as_str() {
        "bind_address" if !server.settings.is_on("skip_networking") && !is_bind_address(server, value) => {
            "The value must be a host name or an IP address without a port."
        }
        "default_time_zone" if !value.eq_ignore_ascii_case("system") && !is_time_zone_offset(value) => {
            "An offset must have a sign, and be between -12:59 and +13:00."
        }
        "date_format" | "datetime_format" | "time_format" if !value.contains('%') => "The value is not a format.",
        "ft_boolean_syntax" if value.len() != "+ -><()~*:\"\"&|".len() => "The value must have 14 characters.",
        "innodb_data_file_path" | "innodb_temp_data_file_path" if !value.split_terminator(';').all(has_file_size) => {
            "Each file needs a size, as in ibdata1:12M:autoextend."
        }
        "log_basename" if value.is_empty() || value.contains('.') || value.ends_with('/') => {
            "The value must be a file name without a dot."
        }
        "log_bin" | "log_bin_index" if value.ends_with('/') && has_binary_log(server) => {
            "The value must be a file name, not a directory."
        }
        "proxy_protocol_networks" if !value.split([',', ' ']).all(is_network) => {
            "The value must be a list of IP addresses or subnets."
        }
        // The name of every OpenSSL cipher and cipher group has a capital letter.
        "ssl_cipher" if !value.is_empty() && !value.contains(|c: char| c.is_ascii_uppercase()) => {
            "OpenSSL knows none of these ciphers. Their names are case-sensitive."
        }
        "wsrep_cluster_name" if value.is_empty() && server.uses_galera() => "The cluster name must not be empty.",
        "wsrep_cluster_address" if server.uses_galera() && has_invalid_query(value) => {
            "The options after ? must have the form NAME=VALUE."
        }
        "wsrep_provider"
            if value.is_empty() && server.settings.is_on("wsrep_on") && server.table.version < MARIADB_11_8 =>
        {
            "The value must be the path of the provider library, or none."
        }
        _ => return None,
    })
}

fn is_bind_address(server: &ServerModel<'_>, value: &str) -> bool {
    let is_address = |text: &str| text == "*" || HostAndPort::parse(text).is_some_and(|address| address.port.is_none());
    value.split(',').all(is_address) && (!value.contains(',') || server.table.version >= MARIADB_10_11)
}

fn is_time_zone_offset(value: &str) -> bool {
    let max_minutes = if value.starts_with('-') { 12 * 60 + 59 } else { 13 * 60 };
    let Some((hours, minutes)) = value.strip_prefix(['+', '-']).and_then(|rest| rest.split_once(':')) else {
        return false;
    };
    matches!((hours.parse::<u8>(), minutes.parse::<u8>()), (Ok(hours), Ok(minutes @ ..60))
        if u32::from(hours) * 60 + u32::from(minutes) <= max_minutes)
}

fn has_file_size(file: &str) -> bool {
    file.split(':').skip(1).any(|part| part.starts_with(|c: char| c.is_ascii_digit()))
}

fn is_network(text: &str) -> bool {
    matches!(text, "" | "*" | "localhost")
        || Network::parse(text).is_some()
        || text.contains(':')
        || text.starts_with(|c: char| c.is_ascii_digit())
}

fn has_invalid_query(address: &str) -> bool {
    address.split_once('?').is_some_and(|(_, query)| query.split_terminator('&').any(|option| !option.contains('=')))
}
