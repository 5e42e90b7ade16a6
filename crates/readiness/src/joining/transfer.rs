//! Checks that the SST method of each joiner works on the joiner and on its possible donors. The joiner chooses the method.

use std::path::Path;

use galera_rca_log::parse::vocabulary::SstMethod;
use galera_rca_node::configuration::address::{HostAndPort, is_ipv6};
use galera_rca_node::host_facts::linked_table_name;
use galera_rca_rules::tables::StartupOutcome;

use super::member::{Member, possible_donors, resolve};
use super::packages::find_removed_server;
use crate::CheckFinding;
use crate::configuration::sst::{required_programs, script_option, sst_method};
use crate::repair::Change;

/// The privileges without which `mariadb-backup` fails.
const REQUIRED_PRIVILEGES: [&str; 2] = ["RELOAD", "PROCESS"];

/// So many consecutive retransmission timeouts take several seconds, in which nothing has arrived.
const MIN_STALLED_BACKOFF: u64 = 5;

pub(super) fn findings(member: &Member<'_>, members: &[Member<'_>]) -> Vec<CheckFinding> {
    if !member.config.is_galera_enabled() {
        return Vec::new();
    }
    let may_donate_to = |peer: &&Member<'_>| {
        let is_donor = possible_donors(peer, members).iter().any(|donor| donor.name() == member.name());
        is_donor && !peer.is_serving && peer.config.is_galera_enabled()
    };
    let joiners = Vec::from_iter(member.peers(members).filter(may_donate_to));
    let mut findings = check_programs(member, &joiners);
    findings.extend(check_account(member, &joiners, members));
    findings.extend(check_ipv6_listener(member));
    findings.extend(check_files_outside_datadir(member, members).or_else(|| check_linked_tables(member, members)));
    findings.extend(check_stalled_connection(member, members));
    findings
}

fn check_programs(member: &Member<'_>, joiners: &[&Member<'_>]) -> Vec<CheckFinding> {
    let (config, mut findings) = (member.config, Vec::new());
    // The scripts also search the directories of their own installation.
    if config.server.value("basedir").is_some_and(|basedir| Path::new(basedir) != Path::new("/usr")) {
        return findings;
    }
    // The package of the server depends on these, and so installs them again.
    let is_in_server_package = |name| matches!(name, "socat" | "rsync") && find_removed_server(member).is_some();
    let is_installed = |name| config.host.program(name).is_some_and(|item| item.value.is_installed);
    for item in config.host.programs.iter().flat_map(|list| &list.items).filter(|item| !item.value.is_installed) {
        let program = item.value.name.as_str();
        let (package, has_substitute) = match program {
            _ if is_in_server_package(program) => continue,
            "mariadb-backup" => (program, is_installed("mariabackup")),
            "mariadb-dump" => ("mariadb-client", false),
            "socat" => (program, script_option(config, "transferfmt").is_some_and(|option| option.value == "nc")),
            _ => (program, false),
        };
        let needs_it = |node: &&Member<'_>| required_programs(node.config).contains(&program) && !has_substitute;
        let Some(user) = [member].iter().chain(joiners).copied().find(needs_it) else { continue };
        let mut finding = member.finding("sst-program-missing").with_line(&item.line).with_text("program", program);
        finding.keeps_out = joiners.iter().copied().filter(needs_it).map(|joiner| joiner.config.id()).collect();
        finding.startup = (!needs_it(&member)).then_some(StartupOutcome::Joins);
        let change = Change::Install { program: program.to_owned(), package: package.to_owned() };
        findings.push(finding.with_text("method", sst_method(user.config).as_str()).with_repair(change));
    }
    findings
}

/// Checks the account with which `mariadb-backup` logs in on a donor. Its password cannot be checked.
fn check_account(donor: &Member<'_>, joiners: &[&Member<'_>], members: &[Member<'_>]) -> Option<CheckFinding> {
    let uses_backup = |node: &Member<'_>| sst_method(node.config) == SstMethod::Mariabackup;
    let account = donor.sst_account.filter(|_| members.iter().any(uses_backup))?;
    let user = account.user.as_str();
    // Accounts are replicated, so one donor stands for all.
    let first =
        members.iter().find(|other| other.is_serving && other.sst_account.is_some_and(|own| own.user == user))?;
    if first.name() != donor.name() {
        return None;
    }
    let kept_out = joiners.iter().filter(|joiner| uses_backup(joiner) && joiner.needs_sst);
    let finding = |check_id| CheckFinding {
        keeps_out: kept_out.clone().map(|joiner| joiner.config.id()).collect(),
        ..donor.finding(check_id).with_settings(donor.config.server.get("wsrep_sst_auth")).with_text("user", user)
    };
    if !account.exists {
        return Some(finding("sst-account-missing").with_repair(Change::CreateSstAccount { user: user.to_owned() }));
    }
    let granted = account.privileges.as_ref()?;
    let missing = Vec::from_iter(REQUIRED_PRIVILEGES.into_iter().filter(|name| granted.iter().all(|own| own != name)));
    if missing.is_empty() || account.has_role {
        return None;
    }
    let finding = finding("sst-account-lacks-privileges").with_text("privileges", missing.join(" and "));
    Some(finding.with_repair(Change::GrantSstPrivileges { user: user.to_owned() }))
}

/// Reports a name that has only IPv6 addresses. The script makes socat listen on IPv6 only for a literal in brackets.
fn check_ipv6_listener(joiner: &Member<'_>) -> Option<CheckFinding> {
    let config = joiner.config;
    let setting = config.server.get("wsrep_sst_receive_address").or(config.server.get("wsrep_node_address"))?;
    let HostAndPort { host, port } = HostAndPort::parse(&setting.value)?;
    let addresses = resolve(config, &host).filter(|addresses| addresses.iter().all(|address| is_ipv6(address)))?;
    let has_option = script_option(config, "sockopt").is_some_and(|option| option.value.contains("pf=ip6"));
    if sst_method(config) != SstMethod::Mariabackup || is_ipv6(&host) || has_option || joiner.has_joined() {
        return None;
    }
    let line = format!("{} = {}", setting.name, super::member::format_address(addresses.first()?, port));
    let finding = joiner.finding("sst-listens-on-ipv4").with_settings([setting]).with_text("value", &host);
    Some(CheckFinding { change: Change::set_option(config, &setting.name, &line), ..finding })
}

/// Reports files that an SST with rsync leaves out, on a node that needs one.
fn check_files_outside_datadir(joiner: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let config = joiner.config;
    if !sst_method(config).is_rsync() || !joiner.needs_sst || joiner.is_serving {
        return None;
    }
    let change = Change::set_option(config, "wsrep_sst_method", "wsrep_sst_method = mariabackup");
    let finding = CheckFinding { change, ..joiner.finding("rsync-leaves-out-files") };
    let donors = possible_donors(joiner, members);
    if let Some(table) = donors.iter().find_map(|donor| donor.config.host.linked_tables.as_ref()?.items.first()) {
        let what = format!("the table {}, which has a DATA DIRECTORY", linked_table_name(&table.value));
        return Some(finding.with_line(&table.line).with_text("what", what));
    }
    let redo_log = donors.into_iter().chain([joiner]).find_map(|node| {
        let server = &node.config.server;
        let datadir = Path::new(server.value("datadir").unwrap_or("/var/lib/mysql"));
        let has_worked = node.has_joined() && node.history.is_some_and(|history| !history.ssts.is_empty());
        let is_proven = has_worked && sst_method(node.config).is_rsync();
        server.get("innodb_log_group_home_dir").filter(|setting| datadir.join(&setting.value) != datadir && !is_proven)
    })?;
    Some(finding.with_settings([redo_log]).with_text("what", format!("the redo log in {}", redo_log.value)))
}

/// Warns of a table with a `DATA DIRECTORY` on any member, if the next SST to `joiner` would use rsync.
fn check_linked_tables(joiner: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let config = joiner.config;
    if !sst_method(config).is_rsync() {
        return None;
    }
    let table = members.iter().find_map(|member| member.config.host.linked_tables.as_ref()?.items.first())?;

    // The edit alone would make the next SST fail on a host that lacks a program.
    let lacks_program = |member: &Member<'_>| {
        let is_missing = |name| member.config.host.program(name).is_some_and(|item| !item.value.is_installed);
        is_missing("socat") || (is_missing("mariadb-backup") && is_missing("mariabackup"))
    };
    let change = Change::set_option(config, "wsrep_sst_method", "wsrep_sst_method = mariabackup")
        .filter(|_| !members.iter().any(lacks_program));
    let finding = CheckFinding { change, ..joiner.finding("rsync-would-omit-table") };
    Some(finding.with_line(&table.line).with_text("table", linked_table_name(&table.value)))
}

/// Reports a transfer whose connection is open, while none of its full-size packets arrives.
fn check_stalled_connection(joiner: &Member<'_>, members: &[Member<'_>]) -> Option<CheckFinding> {
    let address = joiner.address_for_peers().filter(|_| !joiner.is_serving)?;
    joiner.peers(members).find_map(|donor| {
        let stalled = donor.config.host.connections.as_ref()?.items.iter().find(|item| {
            let connection = &item.value;
            let is_transfer = connection.peer.address == address && joiner.ports()[1..].contains(&connection.peer.port);
            let is_stalled = connection.backoff >= MIN_STALLED_BACKOFF && connection.unacked > 0;
            is_transfer && is_stalled && connection.state == "ESTAB"
        })?;
        let finding = joiner.finding("transfer-packets-lost").with_line(&stalled.line);
        Some(finding.with_text("donor", donor.name()).with_text("size", stalled.value.mss))
    })
}
