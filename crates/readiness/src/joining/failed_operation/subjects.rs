//! Chooses the paths that are examined on a host, so that the errors of its server can be explained later.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_log::parse::vocabulary::SystemOperation;
use galera_rca_model::unusual::has_failure_word;
use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_node::host_facts::{Scope, join_lexically};

use super::super::resources;
use super::service_user;
use crate::NodeConfig;
use crate::setting_line::{KEY_FILE_OPTION, SettingKind, SettingLine};

/// The files in which the C library looks up a host name.
pub(super) const RESOLVER_FILES: [&str; 3] = ["/etc/hosts", "/etc/nsswitch.conf", "/etc/resolv.conf"];

/// The script that the unit of the Debian packages runs after the start of the server.
pub const DEBIAN_START_SCRIPT: &str = "/etc/mysql/debian-start";

/// The directories of the system's libraries on Debian and Red Hat.
const LIBRARY_DIRECTORIES: [&str; 3] = ["/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64"];

/// Limits the paths that are taken from a log.
const MAX_CALLS: usize = 8;

/// Limits the paths that are taken from the option files, or from the drop-ins.
const MAX_CONFIGURED_PATHS: usize = 48;

/// Longer text is no path of a server.
const MAX_PATH_BYTES: usize = 512;

/// Returns the latest failed calls with different paths in the last `lines` of a log, which come oldest first.
pub fn failed_calls_in<'a>(lines: impl DoubleEndedIterator<Item = &'a [u8]>) -> Vec<FailedCall> {
    let mut calls: Vec<FailedCall> = Vec::new();
    for line in lines.rev().filter(|line| line.contains(&b'/') && has_failure_word(line)) {
        let call = FailedCall::read(line);
        if call.path.is_some() && calls.iter().all(|known| known.path != call.path) {
            calls.push(call);
        }
        if calls.len() == MAX_CALLS {
            break;
        }
    }
    calls
}

/// Adds the option files, the files of the resolver, and the paths that the options of `node` name.
pub fn add_start_subjects(node: &NodeConfig, scope: &mut Scope) {
    let configuration = &node.configuration;
    let loaded = configuration.files.iter().map(|file| file.path.as_str());
    let included = configuration.directories.iter().chain(&configuration.unreadable).map(String::as_str);
    let files = OPTION_FILES
        .into_iter()
        .chain(RESOLVER_FILES)
        .chain([node.datadir(), DEBIAN_START_SCRIPT])
        .chain(included)
        .chain(loaded);

    let named = SettingLine::all(node).into_iter().flat_map(|setting| setting.paths);
    scope.accessed_paths.extend(usable(files.map(PathBuf::from)).into_iter().chain(usable(named)));
    scope.users.insert(service_user(node).to_owned());

    resources::add_subjects(node, scope, |paths| usable(paths).into_iter().collect());

    // Their times show a renewal.
    scope.paths.extend(usable(SettingLine::key_and_certificate_paths(node)));
    let key_file = SettingLine::all(node).into_iter().filter(|setting| setting.name == KEY_FILE_OPTION);
    scope.key_file = usable(key_file.flat_map(|setting| setting.paths)).pop_first();
}

/// Adds what the facts about the unit of `node` call for: its drop-ins, the paths in them, and its user. Also adds its
/// last binary log.
pub fn add_unit_subjects(node: &NodeConfig, scope: &mut Scope) {
    let mut settings = SettingLine::all(node);
    settings.retain(SettingLine::is_in_unit);
    let directives = settings.iter().filter(|setting| setting.kind == SettingKind::Directive);
    scope.paths.extend(usable(directives.map(|setting| PathBuf::from(setting.file))));
    scope.accessed_paths.extend(usable(settings.into_iter().flat_map(|setting| setting.paths)));
    let last_log = node.host.last_binary_log.iter().flat_map(|list| &list.items);
    scope.accessed_paths.extend(usable(last_log.map(|last| PathBuf::from(&last.value))));

    let user = service_user(node);
    if node.host.user_groups.is_some() && node.host.groups(user).is_err() {
        scope.users.insert(user.to_owned());
    }
}

/// Adds the paths of `calls`, and what the errno of each needs to be explained.
pub fn add_error_subjects(calls: &[FailedCall], datadir: &Path, scope: &mut Scope) {
    for call in calls.iter().take(MAX_CALLS) {
        for path in usable(paths_of(call, datadir)) {
            let with_directory = path.ancestors().take(2).map(Path::to_owned);
            match call.errno.map(|errno| errno.as_str()) {
                Some("ENOSPC") => {
                    scope.measured_paths.insert(path.clone());
                    scope.mounted_paths.extend(with_directory);
                }
                Some("EROFS") => scope.mounted_paths.extend(with_directory),
                Some("EPERM") => scope.protected_paths.extend(with_directory),
                _ => {}
            }
            if matches!(call.operation, SystemOperation::Execute | SystemOperation::Load) {
                scope.mounted_paths.insert(path.clone());
            }
            scope.accessed_paths.insert(path);
        }
    }
}

/// Returns the absolute paths for which the path of a call can stand. The loader names a library without its directory.
pub(super) fn paths_of(call: &FailedCall, datadir: &Path) -> Vec<PathBuf> {
    match &call.path {
        Some(name) if call.operation == SystemOperation::Load && !name.contains('/') => {
            LIBRARY_DIRECTORIES.iter().map(|directory| Path::new(directory).join(name)).collect()
        }
        path => path.iter().map(|path| join_lexically(datadir, path)).collect(),
    }
}

/// Returns the first of `paths` that are safe to examine. The links in `/proc` lead to the files of other processes.
fn usable(paths: impl IntoIterator<Item = PathBuf>) -> BTreeSet<PathBuf> {
    let is_usable = |path: &PathBuf| {
        let text = path.to_string_lossy();
        let is_special = ["/proc", "/sys", "/dev"].iter().any(|directory| path.starts_with(directory));
        let is_search_path = text.contains(":/");
        path.is_absolute()
            && !is_special
            && !is_search_path
            && text.len() <= MAX_PATH_BYTES
            && !text.contains(char::is_control)
    };
    paths.into_iter().filter(is_usable).take(MAX_CONFIGURED_PATHS).map(|path| path.components().collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_paths_of_a_log_are_limited() {
        let mut lines = Vec::from_iter((0..100).map(|number| format!("x: Cannot open '/srv/{number}'")));
        lines.push("x: Cannot open '/proc/1/root/etc'".to_owned());
        lines.push("x: Loading /srv/not-an-error".to_owned());
        let mut scope = Scope::default();
        add_error_subjects(&failed_calls_in(lines.iter().map(String::as_bytes)), Path::new("/data"), &mut scope);

        assert_eq!(scope.accessed_paths, (93..100).map(|number| PathBuf::from(format!("/srv/{number}"))).collect());
    }
}
