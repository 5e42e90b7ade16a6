//! Finds the resources of a start without evidence, and the changes since the last good start whose effect no check can
//! predict.
//!
//! That start has proven the files as they were then. A newer setting passes only if it has the value in use, if a check
//! covers it, or if it is known to be harmless.

use std::path::Path;

use galera_rca_node::host_facts::{WalkEnd, is_server_package};
use galera_rca_readiness::cluster::normalize;
use galera_rca_readiness::joining::{DEBIAN_START_SCRIPT, unproven_resources};
use galera_rca_readiness::setting_line::{SettingKind, SettingLine, modification_time};
use galera_rca_rules::tables::value::parse_size;

use super::{Doubt, Objection, Refusal, Subject};
use crate::check::NodeConfig;

/// The beginnings of the names of the options with a text value that the checks cover, or that cannot prevent a start.
const PREDICTABLE_OPTIONS: [&str; 13] = [
    "bind_address",
    "binlog_",
    "character_set_",
    "collation_",
    "general_log",
    "ignore_db_dirs",
    "innodb_monitor_",
    "log_slow_",
    "plugin_load",
    "replicate_",
    "report_",
    "slow_query_log",
    "wsrep_",
];

/// The beginnings of the names of the directives that only tune or order the unit (`systemd.service(5)`), or whose effect on
/// the server's paths is checked.
const PREDICTABLE_DIRECTIVES: [&str; 15] = [
    "After",
    "Before",
    "Description",
    "IOScheduling",
    "LimitCORE",
    "LimitMEMLOCK",
    "LimitNOFILE",
    "Nice",
    "OOMScoreAdjust",
    "PrivateTmp",
    "ProtectHome",
    "ProtectSystem",
    "Restart",
    "Timeout",
    "Wants",
];

/// The sizes of the files that the server allocates at its start.
const FILE_SIZES: [&str; 2] = ["innodb_log_file_size", "gcache.size"];

/// A part of the names of the plugins for encryption keys, and of their options.
const KEY_PLUGIN: &str = "key_management";

pub(super) fn objections(subject: Subject<'_>, files: &NodeConfig) -> Vec<Objection> {
    let started = subject.good_start_time();
    let is_new = |file: &str| modification_time(file, files).zip(started).is_none_or(|(time, started)| time > started);
    let settings = SettingLine::all(files);

    let mut objections =
        Vec::from_iter(unproven_resources(files).into_iter().map(|name| Doubt::UnprovenResource(name).into()));
    for setting in &settings {
        if is_new(setting.file) && !is_in_use(subject, setting) && !is_predictable(subject, files, setting) {
            objections.push(Doubt::UnprovenSetting { name: setting.name.clone(), text: setting.describe() }.into());
        }
    }

    let key_files = files.host.key_files.iter().flat_map(|list| &list.items).map(|item| &item.value.path);
    objections.extend(key_files.filter(|path| is_new(path)).map(|path| Doubt::NewKeyFile(path.clone()).into()));

    let has_key_plugin = settings.iter().any(|own| own.name.contains(KEY_PLUGIN) || own.value.contains(KEY_PLUGIN));
    if !has_key_plugin && loaded_plugins(subject).iter().any(|plugin| plugin.contains(KEY_PLUGIN)) {
        objections.push(Refusal::KeyPluginRemoved.into());
    }

    let is_masked = subject.node.live.unit.is_some_and(|(unit, _)| unit.is_masked);
    objections.extend((files.host.unit_properties.is_none() && !is_masked).then_some(Doubt::UnitNotLoaded.into()));
    objections.extend(has_unusable_start_script(files).then_some(Refusal::StartScript(DEBIAN_START_SCRIPT).into()));
    objections
}

/// Returns the value that the running server has for a setting.
fn running_value(subject: Subject<'_>, setting: &SettingLine<'_>) -> Option<String> {
    match setting.kind {
        SettingKind::Option | SettingKind::Argument => subject.setting(&setting.name).map(str::to_owned),
        SettingKind::ProviderOption => subject.running_options()?.get(&setting.name).map(str::to_owned),
        SettingKind::Directive => None,
    }
}

fn is_in_use(subject: Subject<'_>, setting: &SettingLine<'_>) -> bool {
    let comparable = |value: &str| normalize(value.trim_end_matches('/'));
    running_value(subject, setting).is_some_and(|running| comparable(&running) == comparable(&setting.value))
}

/// Returns whether a start with a new setting either works, or has an objection from another check.
fn is_predictable(subject: Subject<'_>, files: &NodeConfig, setting: &SettingLine<'_>) -> bool {
    let (name, value) = (setting.name.as_str(), setting.value.as_str());
    let has_prefix = |prefixes: &[&str]| prefixes.iter().any(|prefix| name.starts_with(prefix));
    let growth = || {
        let running = running_value(subject, setting).and_then(|running| parse_size(&running));
        Some(parse_size(value)?.saturating_sub(running.unwrap_or_default()))
    };

    match setting.kind {
        SettingKind::Directive => has_prefix(&PREDICTABLE_DIRECTIVES),
        _ if FILE_SIZES.contains(&name) => {
            let free = subject.node.storage().and_then(|storage| storage.volume.as_ref());
            let fits = |growth: i64| growth <= 0 || free.is_some_and(|volume| growth.unsigned_abs() < volume.free);
            growth().is_some_and(fits)
        }
        _ if name == "innodb_buffer_pool_size" => growth().is_some_and(|growth| fits_memory(files, value, growth)),
        _ if name == "default_time_zone" => is_known_time_zone(subject, value),
        SettingKind::ProviderOption => true,
        // A readable key file can still have the wrong keys.
        _ if name.starts_with("file_key_management_file") => false,
        _ if name == "user" => value == "mysql",
        _ => files.is_plain_value(name, value) || !setting.paths.is_empty() || has_prefix(&PREDICTABLE_OPTIONS),
    }
}

/// Returns whether the host and the unit have the memory for a buffer pool of `size`, which is `growth` bytes more than now.
fn fits_memory(files: &NodeConfig, size: &str, growth: i64) -> bool {
    let available = files.host.available_memory.iter().flat_map(|list| &list.items).map(|kib| kib.value << 10).next();
    let limit = files.host.unit_property("MemoryMax").and_then(|limit| parse_size(&limit.value.value));
    // The server needs about a tenth more than the pool.
    let is_within_limit = limit.is_none_or(|limit| parse_size(size).is_some_and(|size| size < limit - limit / 10));
    growth <= 0
        || (available.is_some_and(|available| growth.unsigned_abs() < available - available / 10) && is_within_limit)
}

/// Returns whether the server accepts a zone. It knows a name only from its own tables.
pub(super) fn is_known_time_zone(subject: Subject<'_>, zone: &str) -> bool {
    let known = ["time_zone", "known_time_zone"].into_iter().filter_map(|name| subject.setting(name));
    // The check of the options refuses an invalid offset.
    zone.starts_with(['+', '-']) || known.chain(["SYSTEM"]).any(|own| own.eq_ignore_ascii_case(zone))
}

/// Returns the libraries of the plugins that the running server has loaded, without their extension.
fn loaded_plugins(subject: Subject<'_>) -> Vec<&str> {
    let plugins = subject.catalog().into_iter().flat_map(|catalog| catalog.of_kind("plugin"));
    plugins.map(|plugin| plugin.name.trim_end_matches(".so")).collect()
}

/// Returns whether the script that Debian's unit runs after the server is missing or not executable, which fails the unit.
fn has_unusable_start_script(files: &NodeConfig) -> bool {
    let mut packages = files.host.packages.iter().flat_map(|list| &list.items);
    if !packages.any(|package| is_server_package(&package.value.name)) {
        return false;
    }

    files.host.walk(Path::new(DEBIAN_START_SCRIPT)).is_ok_and(|walk| match walk.end {
        WalkEnd::Complete => walk.components.last().is_some_and(|script| !script.mode.contains('x')),
        WalkEnd::Unexamined(_) => false,
        WalkEnd::Missing(_) => true,
    })
}
