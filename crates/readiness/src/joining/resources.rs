//! Derives from the effective options what a start opens, and says for each of these resources what the facts show.
//!
//! A running server holds what it has opened at its start, so its health proves none of them. A resource with a fault is a
//! finding. One about which the facts show nothing is listed by [`unproven_resources`].

use std::path::{Path, PathBuf};

use galera_rca_node::configuration::address::is_loopback;
use galera_rca_node::configuration::server::server_lines;
use galera_rca_node::host_facts::{Library, Scope, WalkEnd, join_lexically};
use galera_rca_rules::schema::CaptureType;

use super::failed_operation::service_user;
use super::member::{Member, has_address, resolve};
use crate::access::{Access, find_denial, find_missing_part};
use crate::configuration::taken_ports;
use crate::setting_line::{SettingKind, SettingLine};
use crate::{CheckFinding, NodeConfig};

/// The beginnings of the names of the options, other than those for data, without whose paths a server does not start.
const REQUIRED_PATHS: [&str; 12] = [
    "basedir",
    "file_key_management_file",
    "init_file",
    "log_error",
    "pid_file",
    "plugin_dir",
    "secure_file_priv",
    "socket",
    "ssl_ca",
    "ssl_cert",
    "ssl_key",
    "tmpdir",
];

/// The same for the options whose paths a start can do without, or that other checks cover.
const OTHER_PATHS: [&str; 9] = [
    "general_log_file",
    "innodb_buffer_pool_filename",
    "lc_messages_dir",
    "log_slow_query_file",
    "slow_query_log_file",
    "socket.",
    "wsrep_notify_cmd",
    "wsrep_provider",
    "wsrep_status_file",
];

/// The directory in which the start script recovers the position, whatever `tmpdir` is.
const TEMPORARY_DIRECTORY: &str = "/tmp";

/// Where the packages install the server.
const SERVER_PROGRAMS: [&str; 4] =
    ["/usr/sbin/mariadbd", "/usr/sbin/mysqld", "/usr/libexec/mariadbd", "/usr/libexec/mysqld"];

/// Where they install its plugins.
const PLUGIN_DIRECTORIES: [&str; 3] = ["/usr/lib/mysql/plugin", "/usr/lib64/mysql/plugin", "/usr/lib64/mariadb/plugin"];

/// The directories that only root can change. `ldd` may run code of a file, so it examines no other.
const SYSTEM_DIRECTORIES: [&str; 4] = ["/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/sbin"];

/// Limits the plugins that are taken from the option files.
const MAX_PLUGINS: usize = 16;

/// A path that a start opens.
pub(super) struct StartPath<'s, 'a> {
    pub path: PathBuf,
    pub access: Access,
    /// `None` for a default.
    pub setting: Option<&'s SettingLine<'a>>,
    /// Whether the start is known to fail without it.
    pub is_required: bool,
}

impl StartPath<'_, '_> {
    /// Returns whether it must exist. The server creates a missing file, but no directory.
    pub(super) fn must_exist(&self) -> bool {
        let is_directory = |name: &str| name.ends_with("dir") || name.ends_with("directory");
        self.access != Access::Write || self.setting.is_none_or(|setting| is_directory(&setting.name))
    }
}

/// Returns the paths that a start of `node` with its `settings` opens.
pub(super) fn start_paths<'s, 'a>(node: &NodeConfig, settings: &'s [SettingLine<'a>]) -> Vec<StartPath<'s, 'a>> {
    let mut paths = Vec::new();
    for setting in settings {
        let is_in = |names: &[&str]| names.iter().any(|start| setting.name.starts_with(start));
        let is_required = setting.locates_data() || is_in(&REQUIRED_PATHS);
        if !is_in(&OTHER_PATHS) && (is_required || setting.kind != SettingKind::Directive) {
            let (access, setting) = (setting.access(), Some(setting));
            let named = setting.iter().flat_map(|setting| &setting.paths);
            paths.extend(named.map(|path| StartPath { path: path.clone(), access, setting, is_required }));
        }
    }
    for default in [node.datadir(), TEMPORARY_DIRECTORY].map(PathBuf::from) {
        if paths.iter().all(|known| known.path != default) {
            paths.push(StartPath { path: default, access: Access::Write, setting: None, is_required: true });
        }
    }
    paths
}

/// Adds what shows whether the resources of `node` can be opened. `usable` keeps the paths that are safe to examine.
pub(super) fn add_subjects(node: &NodeConfig, scope: &mut Scope, usable: impl Fn(Vec<PathBuf>) -> Vec<PathBuf>) {
    let settings = SettingLine::all(node);
    let written = start_paths(node, &settings).into_iter().filter(|own| own.access == Access::Write);
    for path in usable(written.map(|own| own.path).collect()) {
        scope.mounted_paths.extend(path.ancestors().take(2).map(Path::to_owned));
        scope.measured_paths.insert(path.clone());
        scope.accessed_paths.insert(path);
    }

    let files = libraries(node).into_iter().flat_map(|(_, files)| files).chain(SERVER_PROGRAMS.map(PathBuf::from));
    let (of_system, others): (Vec<_>, Vec<_>) = usable(files.collect()).into_iter().partition(|own| is_of_system(own));
    scope.libraries.extend(of_system);
    scope.accessed_paths.extend(others);

    let index = binary_log_index(node).and_then(|path| usable(vec![path]).pop());
    scope.binary_log_index = index.and_then(|path| Some((path.parent()?.into(), path.file_name()?.to_str()?.into())));
}

fn is_of_system(path: &Path) -> bool {
    SYSTEM_DIRECTORIES.iter().any(|directory| path.starts_with(directory))
}

/// Returns the path of the index of the binary logs. A default name is a pattern, because it can come from the host name.
fn binary_log_index(node: &NodeConfig) -> Option<PathBuf> {
    let is_name = |value: &&str| !matches!(value.to_lowercase().as_str(), "" | "1" | "on");
    let log = node.server.get("log_bin").filter(|log| !matches!(log.value.to_lowercase().as_str(), "0" | "off"))?;
    let name = node.server.value("log_bin_index").filter(is_name).or(Some(&*log.value).filter(is_name));
    Some(join_lexically(Path::new(node.datadir()), name.unwrap_or("*-bin")).with_extension("index"))
}

/// Returns the provider and the plugins that the options load, each with the paths at which it can be.
fn libraries(node: &NodeConfig) -> Vec<(String, Vec<PathBuf>)> {
    let provider = node.server.value("wsrep_provider").filter(|_| node.has_provider());
    let mut libraries =
        Vec::from_iter(provider.map(|path| (path.to_owned(), vec![join_lexically(Path::new("/"), path)])));

    let directories = node.server.value("plugin_dir").map_or(PLUGIN_DIRECTORIES.to_vec(), |directory| vec![directory]);
    let lines = server_lines(&node.configuration, node.series()).filter(|line| line.name.contains("plugin_load"));
    let entries = lines.filter_map(|line| line.value.as_deref()).flat_map(|value| value.split(';'));
    for name in entries.filter_map(|entry| entry.rsplit('=').next()).filter(|name| !name.is_empty()).take(MAX_PLUGINS) {
        let file = format!("{}.so", name.trim().trim_end_matches(".so"));
        let paths = directories.iter().map(|directory| join_lexically(Path::new(directory), &file)).collect();
        libraries.push((file, paths));
    }
    libraries
}

/// Returns the faults of the resources other than the configured paths.
pub(super) fn findings(member: &Member<'_>) -> Vec<CheckFinding> {
    let mut findings = taken_ports(member.config);
    findings
        .extend([check_binary_log(member), check_libraries(member), check_peer_names(member)].into_iter().flatten());
    findings
}

/// Checks the last file in the index of the binary logs. The server opens no older one.
fn check_binary_log(member: &Member<'_>) -> Option<CheckFinding> {
    let last = member.config.host.last_binary_log.as_ref()?.items.first()?;
    find_missing_part(&member.config.host, Path::new(&last.value)).filter(|part| part.is_last)?;
    let finding = member.finding("last-binary-log-missing").with_line(&last.line);
    Some(finding.with_value("path", &last.value, CaptureType::Path))
}

/// Checks that the server and the provider can be loaded. A start can do without most plugins.
fn check_libraries(member: &Member<'_>) -> Option<CheckFinding> {
    let provider = member.config.server.value("wsrep_provider");
    let items = &member.config.host.libraries.as_ref()?.items;
    items.iter().find_map(|item| {
        let (path, Ok(Library::Fails(needed))) = (&*item.value.subject, &item.value.result) else { return None };
        let fault =
            needed.as_ref().map_or("is damaged".to_owned(), |name| format!("needs another {name} than the host has"));
        let finding = member.finding("library-does-not-load").with_line(&item.line).with_text("fault", fault);
        let finding = finding.with_value("path", path, CaptureType::Path);
        (SERVER_PROGRAMS.contains(&path) || provider == Some(path)).then_some(finding)
    })
}

/// Reports a cluster address whose names give the address of no other host.
fn check_peer_names(member: &Member<'_>) -> Option<CheckFinding> {
    let config = member.config;
    let (mut finding, mut names) = (member.finding("peer-names-do-not-resolve"), Vec::new());
    for entry in config.cluster.members.iter().filter(|_| config.is_galera_enabled()) {
        let addresses = resolve(config, &entry.host)?;
        if addresses.iter().any(|address| !is_loopback(address) && has_address(config, address) != Some(true)) {
            return None;
        }
        if addresses.is_empty() {
            finding = finding.with_line(&config.host.resolution(&entry.host)?.line);
            names.push(entry.host.as_str());
        }
    }
    (!names.is_empty()).then(|| finding.with_text("names", names.join(", ")))
}

/// Names the resources of `node` for which the facts show neither that a start can open them, nor a finding. Names are not
/// escaped.
pub fn unproven_resources(node: &NodeConfig) -> Vec<String> {
    let (host, settings) = (&node.host, SettingLine::all(node));
    let is_usable = |path: &Path, access, must_exist: bool| {
        let may_be_created = !must_exist && find_missing_part(host, path).is_some_and(|part| part.is_last);
        let exists = host.walk(path).is_ok_and(|walk| walk.end == WalkEnd::Complete);
        (exists || may_be_created) && matches!(find_denial(host, path, service_user(node), access), Ok(None))
    };

    let mut names = Vec::new();
    for own in start_paths(node, &settings) {
        let has_room = own.access != Access::Write || host.usage(&own.path).is_ok();
        let is_device = own.path.starts_with("/dev");
        if !is_device && !(has_room && is_usable(&own.path, own.access, own.must_exist())) {
            names.push(own.path.display().to_string());
        }
    }

    let last_log = host.last_binary_log.as_ref().map(|list| &list.items);
    let has_last_log =
        last_log.is_some_and(|items| items.iter().all(|last| is_usable(Path::new(&last.value), Access::Read, true)));
    names.extend((binary_log_index(node).is_some() && !has_last_log).then(|| "binary-logs".to_owned()));
    names.extend(host.listeners.is_none().then(|| "ports".to_owned()));

    let loads = |path: &Path| match is_of_system(path) {
        true => host.library(path) == Some(&Library::Loads),
        false => is_usable(path, Access::Read, true),
    };
    let failing = libraries(node).into_iter().filter(|(_, paths)| !paths.iter().any(|path| loads(path)));
    names.extend(failing.map(|(name, _)| name));

    let has_run = host.releases.iter().flat_map(|list| &list.items).any(|release| release.value.program == "mariadbd");
    let is_loadable = node.other_product().is_some() && SERVER_PROGRAMS.iter().any(|path| loads(Path::new(path)));
    let has_own_server = node.server.value("basedir").is_some_and(|path| Path::new(path) != Path::new("/usr"));
    names.extend((!has_run && !is_loadable && !has_own_server).then(|| "server".to_owned()));
    names
}
