//! Checks that the server reads its options and can enter its data directory, as its unit starts it.

use std::path::Path;

use galera_rca_model::facts::LogFact;
use galera_rca_model::versions::latest_server_version;
use galera_rca_node::configuration::load::is_misnamed_option_file;
use galera_rca_node::host_facts::{Cited, FileEntry, HostFacts};
use galera_rca_rules::schema::CaptureType;

use super::has_lost_its_data;
use super::member::Member;
use crate::CheckFinding;
use crate::access::{Access, HOME_DIRECTORIES};
use crate::node_config::DEFAULT_DATADIR;
use crate::repair::Change;

/// Write permission for the group. An access control list shows in this bit too.
const WRITABLE_BY_GROUP: u32 = 0o020;
const WRITABLE_BY_OTHERS: u32 = 0o002;

pub(super) fn findings(member: &Member<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::from_iter(check_file_name(member));
    let supervision = member.history.and_then(|node| node.live.supervision);
    let uses_unit = supervision.is_none_or(|supervision| supervision.pacemaker.is_none());
    findings.extend(check_unit_arguments(member).filter(|_| uses_unit));
    if !member.is_serving {
        findings.extend(check_sandbox(member).filter(|_| uses_unit));
        findings.extend(check_owner(member));
        findings.extend(check_redo_log(member));
    }
    findings
}

/// Returns the file in an included directory that is named like Galera's options, but lacks the suffix `.cnf`.
pub fn ignored_option_file(host: &HostFacts) -> Option<&Cited<FileEntry>> {
    host.option_entries.as_ref()?.items.iter().find(|item| {
        let is_file = item.value.metadata.as_ref().is_some_and(|metadata| !metadata.is_directory);
        is_file && is_misnamed_option_file(&item.value.path)
    })
}

fn check_file_name(member: &Member<'_>) -> Option<CheckFinding> {
    let config = member.config;
    let entry = ignored_option_file(&config.host).filter(|_| config.server.get("wsrep_cluster_address").is_none())?;
    let from = entry.value.path.clone();
    let mut to = Path::new(&from).with_extension("cnf").to_string_lossy().into_owned();
    if config.host.option_entries.as_ref()?.items.iter().any(|item| item.value.path == to) {
        to = format!("{from}.cnf");
    }
    let finding = member.finding("option-file-suffix").with_line(&entry.line).with_text("file", &from);
    Some(finding.with_repair(Change::RenameFile { from, to }))
}

fn check_unit_arguments(member: &Member<'_>) -> Option<CheckFinding> {
    let arguments = &member.config.host.unit_arguments.as_ref()?.items;
    let item = arguments.iter().find(|item| item.value.argument.replace('_', "-") == "--wsrep-new-cluster")?;
    let (argument, setting) = (item.value.argument.clone(), &item.value.setting);
    let finding = member.finding("new-cluster-in-unit").with_line(&item.line).with_text("setting", setting);
    let is_starting = member.history.and_then(|node| node.live.unit).is_none_or(|(unit, _)| unit.is_starting);
    match item.value.file.clone() {
        Some(file) => Some(finding.with_repair(Change::RemoveUnitArgument { file, argument })),
        // `galera_new_cluster` sets a variable of systemd for as long as it runs.
        None => (!is_starting).then_some(finding),
    }
}

fn check_sandbox(member: &Member<'_>) -> Option<CheckFinding> {
    let (host, setting) = (&member.config.host, member.config.server.get("datadir")?);
    let datadir = Path::new(&setting.value);
    if !HOME_DIRECTORIES.iter().any(|home| datadir.starts_with(home)) || host.unit_property("BindPaths").is_some() {
        return None;
    }
    let last_datadir = member.log.and_then(|log| log.facts.get(LogFact::StateDir));
    let has_served = member.log.and_then(|log| log.last_process()).is_some_and(|process| process.synced);
    let finding = member.finding("datadir-hidden-by-unit").with_settings([setting]).with_text("path", &setting.value);
    let (finding, unit) = match host.unit_property("ProtectHome") {
        Some(property) if matches!(property.value.value.as_str(), "yes" | "tmpfs") => {
            let unit = &host.unit_property("Id")?.value.value;
            (finding.with_line(&property.line).with_text("unit", unit), unit)
        }
        // The units of all packages have the property, so it is assumed until the server has run in that directory.
        None if has_served && last_datadir.is_some_and(|last| Path::new(last) != datadir) => {
            (finding, &member.history?.live.unit?.0.name)
        }
        _ => return None,
    };
    let (unit, paths, despite) = (unit.clone(), vec![setting.value.clone()], "ProtectHome".to_owned());
    let is_plain = !setting.value.contains([' ', ':', '%', '\\', '"', '\'']);
    Some(if is_plain {
        finding.with_repair(Change::AdmitPaths { unit, paths, despite, is_home: true })
    } else {
        finding
    })
}

/// Reports a redo log that has disappeared from the data directory of a former member.
fn check_redo_log(member: &Member<'_>) -> Option<CheckFinding> {
    let (host, history) = (&member.config.host, member.history?);
    // Earlier releases create the file again after a clean shutdown. A rotated log may have lost the release.
    let logged = member.log.and_then(latest_server_version).map(|version| version.series());
    let needs_file = logged.or(member.config.series())? >= "10.8".parse().ok()?;
    // An SST deletes the file before it sends another.
    if member.log.is_some_and(|log| log.has_interrupted_sst_script()) {
        return None;
    }
    let was_member = history.intervals.iter().any(|interval| interval.state.is_available());
    let has_data = ["ibdata1", "grastate.dat"].iter().all(|name| host.data_file(name).is_some());
    let is_missing =
        host.data_file("ib_logfile0").is_none() && member.config.server.get("innodb_log_group_home_dir").is_none();
    let finding = member.finding("redo-log-not-in-datadir").with_line(&host.data_entries.as_ref()?.line);
    (needs_file && has_data && is_missing && was_member && history.live.is_not_running()).then_some(finding)
}

fn check_owner(member: &Member<'_>) -> Option<CheckFinding> {
    let (host, server) = (&member.config.host, &member.config.server);
    let of_unit = host.unit_property("User").map(|property| property.value.value.as_str());
    let user = of_unit.filter(|user| *user != "root").or(server.value("user")).filter(|user| *user != "root")?;
    // Without the paths, the facts are from the host of a container, which has other accounts.
    host.paths.as_ref()?;
    let datadir = member.config.datadir();
    let is_needed = |entry: &&Cited<FileEntry>| {
        entry.value.path == "mysql" || entry.value.metadata.as_ref().is_some_and(|metadata| !metadata.is_directory)
    };
    let listing = &host.data_entries.as_ref()?.items;
    let entries = Vec::from_iter(listing.iter().filter(is_needed));
    // With other contents than the server's files, the option may name a directory whose owner must not change.
    let is_recreated = listing.is_empty() && Path::new(datadir) == Path::new(DEFAULT_DATADIR);
    let directory = host.path(Path::new(datadir)).filter(|_| is_recreated || !entries.is_empty());
    let is_only_foreign = |entry: &Cited<FileEntry>| {
        let mut others = listing.iter().chain(directory).filter(|other| other.value.path != entry.value.path);
        others.all(|other| {
            other.value.path == "lost+found" || other.value.metadata.as_ref().is_some_and(|own| own.owner == user)
        })
    };
    directory.into_iter().chain(entries).find_map(|entry| {
        let metadata = entry.value.metadata.as_ref()?;
        // The server creates its files with mode 660, which they keep if root takes them over.
        let is_taken_over = !metadata.is_directory && metadata.group == "root";
        let writable = if is_taken_over { WRITABLE_BY_OTHERS } else { WRITABLE_BY_GROUP | WRITABLE_BY_OTHERS };
        if metadata.owner == user || metadata.mode & writable != 0 || user.parse::<u32>().is_ok() {
            return None;
        }
        // The owner of a mount point is root, and a server that may write there fills the file system below it.
        if host.fstab_entries.is_none() && member.history.is_some_and(|node| has_lost_its_data(member.config, node)) {
            let finding = member.finding("datadir-emptied").with_line(&entry.line).with_text("user", user);
            return Some(finding.with_value("path", datadir, CaptureType::Path).with_text("owner", &metadata.owner));
        }
        let finding = member.finding("datadir-wrong-owner").with_line(&entry.line).with_text("user", user);
        let (path, user) = (Path::new(datadir).join(&entry.value.path).display().to_string(), user.to_owned());
        let finding = finding.with_text("path", &path);
        let has_link = host.walk(Path::new(datadir)).is_ok_and(|walk| !walk.links.is_empty());
        let change = if !metadata.is_directory && is_only_foreign(entry) && !has_link {
            Change::GrantAccess {
                path,
                owner: Some(user.clone()),
                user,
                access: Access::Write,
                mode: "u+rw".to_owned(),
            }
        } else {
            Change::SetOwner { path: datadir.to_owned(), user }
        };
        Some(finding.with_text("owner", &metadata.owner).with_repair(change))
    })
}
