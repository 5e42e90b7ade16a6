//! Finds the changes since the last good start whose effect no check can predict.
//!
//! That start has proven the files as they were then. A newer setting passes only if it has the value in use, if a check
//! covers it, or if it is known to be harmless.

use std::path::Path;

use galera_rca_node::host_facts::{WalkEnd, is_server_package};
use galera_rca_readiness::cluster::normalize;
use galera_rca_readiness::joining::{DEBIAN_START_SCRIPT, is_path_of_start};
use galera_rca_readiness::setting_line::{SettingKind, SettingLine, modification_time};
use galera_rca_rules::tables::value::parse_size;

use super::{Doubt, Objection, Refusal, Subject};
use crate::check::NodeConfig;

/// The beginnings of the names of the options with a text value that the checks cover, or that cannot prevent a start.
const PREDICTABLE_OPTIONS: [&str; 12] = [
    "bind_address",
    "binlog_",
    "character_set_",
    "collation_",
    "general_log",
    "ignore_db_dirs",
    "innodb_monitor_",
    "log_slow_",
    "replicate_",
    "report_",
    "slow_query_log",
    "wsrep_",
];

/// The beginnings of the names of the directives that only tune or order the unit (`systemd.service(5)`).
const HARMLESS_DIRECTIVES: [&str; 12] = [
    "After",
    "Before",
    "Description",
    "IOScheduling",
    "LimitCORE",
    "LimitMEMLOCK",
    "LimitNOFILE",
    "Nice",
    "OOMScoreAdjust",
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

    let mut objections = Vec::new();
    for setting in &settings {
        if is_new(setting.file) && !is_in_use(subject, setting) && !is_predictable(subject, files, setting) {
            objections.push(Doubt::UnprovenSetting(setting.describe()).into());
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
    if setting.name.starts_with("plugin_load") {
        let loaded = loaded_plugins(subject);
        let mut libraries = setting.value.split(';').filter_map(|entry| entry.rsplit('=').next());
        return libraries.all(|library| loaded.contains(&library.trim_end_matches(".so")));
    }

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
        SettingKind::Directive => has_prefix(&HARMLESS_DIRECTIVES),
        _ if FILE_SIZES.contains(&name) => {
            let free = subject.node.storage().and_then(|storage| storage.volume.as_ref());
            let fits = |growth: i64| growth <= 0 || free.is_some_and(|volume| growth.unsigned_abs() < volume.free);
            growth().is_some_and(fits)
        }
        // The memory of the host is not known.
        _ if name == "innodb_buffer_pool_size" => growth().is_some_and(|growth| growth <= 0),
        SettingKind::ProviderOption => true,
        // A readable key file can still have the wrong keys.
        _ if name.starts_with("file_key_management_file") => false,
        _ if name == "user" => value == "mysql",
        _ => files.is_plain_value(name, value) || is_path_of_start(setting) || has_prefix(&PREDICTABLE_OPTIONS),
    }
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
