//! Finds the fault of a path that gives the errno of a failed call.

use std::path::{Path, PathBuf};

use galera_rca_log::parse::errno::Errno;
use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_log::parse::vocabulary::SystemOperation;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_node::host_facts::{Component, HostFacts, OperationKind, WalkEnd};
use galera_rca_node::storage::is_full;

use super::super::resources::start_paths;
use super::subjects::{RESOLVER_FILES, paths_of};
use super::{Service, path_repair};
use crate::CheckFinding;
use crate::access::{Access, Denial, MissingPart, Restriction, find_denial, find_missing_part, find_restriction};
use crate::node_config::collected_path;
use crate::repair::Change;
use crate::setting_line::{SettingLine, unix_time};

/// The options without which a server starts outside its cluster.
const GALERA_OPTIONS: [&str; 3] = ["wsrep_on", "wsrep_provider", "wsrep_cluster_address"];

/// The directories that the packaged units create before they start the server.
const RUNTIME_DIRECTORIES: [&str; 2] = ["/run/mysqld", "/run/mariadb"];

/// Why the server cannot use a path.
pub(super) enum PathFault<'a> {
    Restricted(Restriction<'a>),
    Denied(Denial),
    Missing(MissingPart),
    /// This is a directory and should be a file, or the reverse.
    WrongType(Component),
    /// The file system at `target` is mounted with `option`, which is `ro` or `noexec`.
    Mounted {
        target: PathBuf,
        option: &'static str,
    },
    /// An attribute forbids changing this path.
    Immutable(PathBuf),
    /// The file system at `target` lacks `resource`, which is `space` or `inodes`.
    Full {
        target: PathBuf,
        resource: &'static str,
    },
}

/// The use of a path that has failed.
#[derive(Clone, Copy)]
pub(super) struct FailedUse<'a> {
    pub path: &'a Path,
    pub access: Access,
    /// `None` if any fault would explain the error.
    pub errno: Option<Errno>,
    /// Whether it must not be a directory.
    pub is_file: bool,
}

impl<'p> FailedUse<'p> {
    /// Describes the reading of a file for which no errno is logged.
    fn reading(path: &'p Path) -> Self {
        Self { path, access: Access::Read, errno: None, is_file: true }
    }

    /// Returns the fault that the facts show, if it gives the errno.
    pub(super) fn find_fault<'a>(self, service: &Service<'a>) -> Option<PathFault<'a>> {
        let (host, Self { path, access, errno, .. }) = (&*service.config().host, self);
        let fits = |symbols: &str| errno.is_none_or(|errno| errno.matches_any(symbols));
        let is_logged = |symbols: &str| errno.is_some_and(|errno| errno.matches_any(symbols));
        let (walk, mount) = (host.walk(path).ok(), host.mount_mode(path).ok());
        let target = || Path::new(mount.and_then(|mount| mount.target.as_deref()).unwrap_or_default()).to_owned();
        let existing =
            walk.as_ref().filter(|walk| walk.end == WalkEnd::Complete).and_then(|walk| walk.components.last());

        if is_logged("EROFS") && mount.is_some_and(|mount| !mount.is_writable) {
            return Some(PathFault::Mounted { target: target(), option: "ro" });
        }
        let restriction = find_restriction(host, path, access).filter(|own| match own.property.name.as_str() {
            _ if !service.uses_unit() => false,
            "PrivateTmp" => fits("ENOENT") && existing.is_some() && path.components().count() > 3,
            "NoExecPaths" => fits("EACCES"),
            _ => fits(if own.hides { "EACCES|ENOENT|EROFS" } else { "EROFS" }),
        });
        if let Some(restriction) = restriction {
            return Some(PathFault::Restricted(restriction));
        }
        // Only the unit can be judged without facts about the path.
        walk.as_ref()?;

        if let Some(directory) = existing.filter(|last| last.is_directory() && (self.is_file || is_logged("EISDIR"))) {
            return Some(PathFault::WrongType(directory.clone()));
        }
        if let Some(denial) = find_denial(host, path, service.user, access).ok().flatten().filter(|_| fits("EACCES")) {
            return Some(PathFault::Denied(denial));
        }
        match find_missing_part(host, path) {
            Some(MissingPart { in_place_of_directory: Some(file), .. }) if fits("ENOTDIR|ENOENT") => {
                return Some(PathFault::WrongType(file));
            }
            // The server creates a file to which it writes.
            Some(part) if fits("ENOENT") && !(part.is_last && access == Access::Write) => {
                return Some(PathFault::Missing(part));
            }
            _ => {}
        }

        if self.is_file && fits("EACCES|EPERM") && mount.is_some_and(|mount| !mount.allows_execution) {
            return Some(PathFault::Mounted { target: target(), option: "noexec" });
        }
        let mut immutable = host.immutable_paths.iter().flat_map(|list| &list.items).map(|item| Path::new(&item.value));
        if let Some(own) =
            immutable.rfind(|own| is_logged("EPERM") && path.ancestors().take(2).any(|near| near == *own))
        {
            return Some(PathFault::Immutable(own.to_owned()));
        }
        let usage = host.usage(path).ok().filter(|_| is_logged("ENOSPC") && mount.is_some())?;
        let lacks_inodes = usage.inodes.is_some_and(|(used, free)| used > 0 && is_full(used, free));
        let resource = if lacks_inodes { "inodes" } else { "space" };
        (lacks_inodes || is_full(usage.used_bytes, usage.free_bytes))
            .then(|| PathFault::Full { target: target(), resource })
    }
}

/// Checks the path in the first error of an operation.
pub(super) fn check_failed_call(service: &Service<'_>, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
    // The errno after a quoted command line is the exit status of that command.
    if String::from_utf8_lossy(operation.first_error().message()).contains("' --") {
        return None;
    }

    let (call, datadir) = (operation.failed_call(), Path::new(service.config().datadir()));
    let candidates = paths_of(&call, datadir);
    for path in &candidates {
        let setting = find_setting_of(service, path);
        let is_run = matches!(call.operation, SystemOperation::Execute | SystemOperation::Load);
        let is_named = setting.is_some_and(|setting| setting.paths.contains(path));
        let is_file = is_run && (is_named || path_repair::is_program_or_library(path));
        // The loader reports a library that it may not read as missing.
        let errno = call.errno.filter(|errno| call.operation != SystemOperation::Load || errno.as_str() != "ENOENT");
        let mut uses = accesses(service, &call, path, setting).into_iter();
        let Some(fault) = uses.find_map(|access| FailedUse { path, access, errno, is_file }.find_fault(service)) else {
            continue;
        };

        // The rules know better what a missing file means for the data, and the server looks for some that need not exist.
        if let PathFault::Missing(MissingPart { path: missing, link: None, .. }) = &fault {
            let is_data = missing.starts_with(datadir) || datadir.starts_with(missing);
            // An option that has named the path may have been corrected since.
            let is_still_used = setting.is_some() || !service.has_options_newer_than(operation);
            let is_certain = candidates.len() == 1 && call.errno.is_some() && !is_data && is_still_used;
            if !is_certain && setting.is_none_or(|setting| !service.is_suspect(setting) || missing.starts_with(datadir))
            {
                continue;
            }
        }
        return Some(path_repair::to_finding(service, path, &fault, setting));
    }
    None
}

/// Checks whether the path that an operation did not find is on a volume that was mounted afterward.
pub(super) fn check_late_mount(service: &Service<'_>, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
    let (call, host) = (operation.failed_call(), &service.config().host);
    let is_missing = call.errno.is_some_and(|errno| errno.matches_any("ENOENT"));
    let path = paths_of(&call, Path::new(service.config().datadir())).pop().filter(|_| is_missing)?;
    host.walk(&path).ok().filter(|walk| walk.end == WalkEnd::Complete)?;

    let failed = unix_time(operation.first_error().line.position.time?, service.member.history?)?;
    let mut mounts = host.operations.as_ref()?.items.iter().filter(|item| item.value.kind == OperationKind::Mount);
    let mount = mounts.rfind(|item| item.value.time >= failed && path.starts_with(&item.value.object))?;

    let volume = mount.value.object.clone();
    let finding = service.member.finding("volume-mounted-late").with_line(&mount.line);
    let finding = finding.with_text("path", path.display()).with_text("volume", &volume);
    let is_plain = !volume.contains([' ', '%', '\\', '"', '\'']);
    Some(match host.unit_property("Id").filter(|_| is_plain && service.uses_unit()) {
        Some(unit) => finding.with_repair(Change::RequireMount { unit: unit.value.value.clone(), path: volume }),
        None => finding,
    })
}

/// Returns the accesses of which one has failed. The wording of the server is less reliable than the purpose of an option.
fn accesses(service: &Service<'_>, call: &FailedCall, path: &Path, setting: Option<&SettingLine<'_>>) -> Vec<Access> {
    match (call.operation, setting.map(SettingLine::access)) {
        (SystemOperation::Execute, _) => vec![Access::Execute, Access::Read],
        (SystemOperation::Load | SystemOperation::Read, _) | (_, Some(Access::Read | Access::Execute)) => {
            vec![Access::Read]
        }
        (SystemOperation::Write, _) => vec![Access::Write],
        _ if setting.is_some() || path_repair::belongs_to_server(service, path) => vec![Access::Write, Access::Read],
        _ => vec![Access::Read],
    }
}

/// Returns the setting that names `path`, its directory or the beginning of its name, as `log_bin` does.
fn find_setting_of<'s, 'a>(service: &'s Service<'a>, path: &Path) -> Option<&'s SettingLine<'a>> {
    let mut found = Vec::new();
    for setting in &service.settings {
        // The sandbox lists paths that the server uses for other reasons.
        if setting.name.ends_with("Paths") || setting.name == "basedir" || setting.value.starts_with("PATH=") {
            continue;
        }
        let is_named = |named: &&PathBuf| path.starts_with(named) || path.with_extension("") == **named;
        found.extend(setting.paths.iter().filter(is_named).map(|named| (named.as_os_str().len(), setting)));
    }
    found.into_iter().max_by_key(|(length, setting)| (*length, service.is_suspect(setting))).map(|(_, setting)| setting)
}

/// Checks the files of the resolver after a failed lookup. One that no member in service can read either is not needed.
pub(super) fn check_resolver(service: &Service<'_>, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
    let mut calls = operation.lines().iter().map(|line| FailedCall::read(line.message()));
    calls.find(|call| call.operation == SystemOperation::Resolve)?;

    for path in RESOLVER_FILES.map(Path::new) {
        let is_readable = |host: &HostFacts| {
            host.walk(path).is_ok_and(|walk| walk.end == WalkEnd::Complete)
                && matches!(find_denial(host, path, service.user, Access::Read), Ok(None))
        };
        let fault = FailedUse::reading(path).find_fault(service);
        if let Some(fault) =
            fault.filter(|_| service.peers.iter().any(|(peer, _)| peer.is_serving && is_readable(&peer.config.host)))
        {
            return Some(path_repair::to_deeper_finding(service, "resolver-file-unusable", path, &fault));
        }
    }
    None
}

/// Checks that the server can read its Galera options. It skips a file without an error (`mysys/my_default.c`).
pub(super) fn check_option_files(service: &Service<'_>) -> Option<CheckFinding> {
    let config = service.config();
    // A server that root starts reads its options before it changes its user.
    config.host.unit_property("User").filter(|user| user.value.value != "root" && service.uses_unit())?;

    let on_node = |input: &str| PathBuf::from(collected_path(input).unwrap_or(input));
    let mut needed = Vec::new();
    for setting in GALERA_OPTIONS.iter().filter_map(|name| config.server.get(name)) {
        let earlier = config.configuration.files.iter().take_while(|file| file.path != setting.position.file);
        let files = earlier.map(|file| on_node(&file.path)).chain([on_node(&setting.position.file)]);
        needed.extend(files.filter(|file| OPTION_FILES.iter().any(|top| file == Path::new(top))).last());
        needed.push(on_node(&setting.position.file));
    }
    // A file that `check --here` was given may be a copy, whose place says nothing about the server.
    let first = config.configuration.files.first().map(|file| Path::new(&file.path));
    needed.retain(|path| !config.is_local || path.starts_with("/etc") || Some(path.as_path()) != first);
    needed.extend(broken_option_link(&config.host).filter(|_| !config.is_galera_enabled()).map(PathBuf::from));

    needed.iter().find_map(|path| {
        let fault = FailedUse::reading(path).find_fault(service)?;
        Some(path_repair::to_deeper_finding(service, "option-file-not-read", path, &fault))
    })
}

/// Checks the paths without which the next start fails, before any error names one.
pub(super) fn check_paths_of_start(service: &Service<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for own in start_paths(service.config(), &service.settings).iter().filter(|own| own.is_required) {
        let fault_of = |access, errno| FailedUse { path: &own.path, access, errno, is_file: false }.find_fault(service);
        let of_volume = |symbol: &str| fault_of(Access::Write, Errno::from_symbol(symbol.as_bytes()));
        let fault = fault_of(own.access, None)
            .or_else(|| fault_of(Access::Read, None).filter(|_| own.must_exist()))
            .or_else(|| ["EROFS", "ENOSPC"].into_iter().filter(|_| own.access == Access::Write).find_map(of_volume));

        match fault {
            Some(PathFault::Missing(part)) if RUNTIME_DIRECTORIES.iter().any(|own| part.path == Path::new(own)) => {}
            fault => {
                findings.extend(fault.map(|fault| path_repair::to_finding(service, &own.path, &fault, own.setting)))
            }
        }
    }
    findings
}

/// Returns whether a default option file is a symbolic link to a file that does not exist.
pub fn has_broken_option_link(host: &HostFacts) -> bool {
    broken_option_link(host).is_some()
}

fn broken_option_link(host: &HostFacts) -> Option<&'static str> {
    OPTION_FILES
        .into_iter()
        .find(|file| find_missing_part(host, Path::new(file)).is_some_and(|part| part.link.is_some()))
}
