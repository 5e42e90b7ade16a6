//! Checks that the packages of a node are in a state in which its server can start and join.

use galera_rca_log::parse::vocabulary::SstMethod;
use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::host_facts::{Cited, FileEntry, HostFacts, is_server_package};

use super::member::Member;
use crate::CheckFinding;
use crate::configuration::sst::sst_method;
use crate::repair::Change;

/// The suffixes under which dpkg and rpm keep a modified file that they replace by the maintainer's version.
const SAVED_FILE_SUFFIXES: [&str; 2] = [".dpkg-old", ".rpmsave"];

pub(super) fn findings(member: &Member<'_>) -> Vec<CheckFinding> {
    let of_server = check_server_package(member).or_else(|| check_unfinished_packages(member));
    [of_server, check_replaced_option_file(member), check_backup_release(member)].into_iter().flatten().collect()
}

/// Returns the line that shows that the package of the server is gone, although its program may still exist.
pub(super) fn find_removed_server<'a>(member: &Member<'a>) -> Option<&'a FileLine> {
    let (config, host) = (member.config, &member.config.host);
    // Debian 12 keeps the init script, from which systemd generates a unit.
    let packages = host.packages.iter().flat_map(|list| &list.items);
    let servers = Vec::from_iter(packages.filter(|package| is_server_package(&package.value.name)));
    if let Some(last) = servers.last() {
        return servers
            .iter()
            .all(|package| package.value.is_removed())
            .then_some(&last.line)
            .filter(|_| !has_own_server(member));
    }

    // The package has both the unit and the SST scripts.
    let is_standard = sst_method(config).is_rsync() || sst_method(config) == SstMethod::Mariabackup;
    let script = host.program(&format!("wsrep_sst_{}", sst_method(config).as_str())).filter(|_| is_standard)?;
    let live = &member.history?.live;
    let lacks_unit = live.unit.is_none() && host.unit_properties.is_none() && live.is_not_running();
    (lacks_unit && !script.value.is_installed && !has_own_server(member)).then_some(&script.line)
}

/// Returns whether the server is not the one that the packages of the host install.
fn has_own_server(member: &Member<'_>) -> bool {
    let is_in_container = member.history.is_some_and(|node| node.live.container.is_some());
    let has_script = member
        .config
        .host
        .programs
        .iter()
        .flat_map(|list| &list.items)
        .any(|program| program.value.name.starts_with("wsrep_sst_") && program.value.is_installed);
    is_in_container
        || has_script
        || member.config.server.value("basedir").is_some_and(|path| path.trim_end_matches('/') != "/usr")
}

fn check_server_package(member: &Member<'_>) -> Option<CheckFinding> {
    let line = find_removed_server(member)?;
    Some(with_repair_if_stopped(
        member,
        member.finding("server-package-removed").with_line(line),
        Change::InstallServer,
    ))
}

fn check_unfinished_packages(member: &Member<'_>) -> Option<CheckFinding> {
    let packages = &member.config.host.packages.as_ref()?.items;
    let unfinished = packages.iter().filter(|package| package.value.is_unfinished());
    let package = unfinished.max_by_key(|package| is_server_package(&package.value.name))?;

    let finding = member.finding("package-operation-unfinished").with_line(&package.line);
    let finding = finding.with_text("package", &package.value.name).with_text("state", &package.value.state);
    Some(with_repair_if_stopped(member, finding, Change::CompletePackages))
}

/// The scripts of the packages would stop a running server, which only a plan or a person may do.
fn with_repair_if_stopped(member: &Member<'_>, finding: CheckFinding, change: Change) -> CheckFinding {
    if member.history.is_some_and(|node| node.live.is_not_running()) { finding.with_repair(change) } else { finding }
}

/// Reports the saved copy of an option file, if the files in effect have no cluster.
fn check_replaced_option_file(member: &Member<'_>) -> Option<CheckFinding> {
    let config = member.config;
    if config.server.get("wsrep_cluster_address").is_some() {
        return None;
    }

    let (saved, file) = replaced_option_file(&config.host)?;
    let finding = member.finding("option-file-replaced-by-package").with_line(&saved.line);
    let change = Change::RestoreFile { saved: saved.value.path.clone(), file: file.to_owned() };
    Some(finding.with_text("file", file).with_text("saved", &saved.value.path).with_repair(change))
}

/// Returns the copy of an option file that a package has replaced, with the path of that file.
pub fn replaced_option_file(host: &HostFacts) -> Option<(&Cited<FileEntry>, &str)> {
    let mut replaced = Vec::new();
    for entry in &host.option_entries.as_ref()?.items {
        let file = SAVED_FILE_SUFFIXES.iter().find_map(|suffix| entry.value.path.strip_suffix(suffix));
        replaced.extend(file.filter(|file| file.ends_with(".cnf")).map(|file| (entry, file)));
    }

    // Among several, only the name can show which one has had the options of Galera.
    let is_only = replaced.len() == 1;
    replaced.into_iter().find(|(_, file)| is_only || file.contains("galera"))
}

/// Reports a `mariadb-backup` of another series than the server. The minor releases of one series work together.
fn check_backup_release(member: &Member<'_>) -> Option<CheckFinding> {
    let releases = &member.config.host.releases.as_ref()?.items;
    let release_of = |program| releases.iter().find(|release| release.value.program == program);
    let (server, backup) = (release_of("mariadbd")?, release_of("mariadb-backup")?);
    if sst_method(member.config) != SstMethod::Mariabackup
        || server.value.version.series() == backup.value.version.series()
    {
        return None;
    }

    let finding = member.finding("backup-release-differs").with_line(&backup.line).with_line(&server.line);
    let finding = finding.with_text("backup", backup.value.version).with_text("server", server.value.version);
    let program = backup.value.program.clone();
    Some(finding.with_repair(Change::Install { package: program.clone(), program }))
}
