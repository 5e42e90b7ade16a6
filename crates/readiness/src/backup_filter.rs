//! Finds the filters with which `mariadb-backup` leaves tables out of an SST.
//!
//! The script on the donor passes the server's option files to the program, so a filter that is meant for a backup job
//! applies to every SST too. The script overrides only `databases-exclude` (`scripts/wsrep_sst_mariabackup.sh`).

use galera_rca_log::parse::vocabulary::SstMethod;
use galera_rca_node::configuration::load::{FileLine, OptionLine};
use galera_rca_node::configuration::option_file::normalize_option_name;

use crate::configuration::sst::{script_option, sst_method};
use crate::repair::Change;
use crate::{CheckFinding, NodeConfig};

/// The options that select tables or databases.
const FILTERS: [&str; 5] = ["tables_exclude", "tables", "tables_file", "databases", "databases_file"];

/// The groups that the program reads in addition to those of the server.
const BACKUP_GROUPS: [&str; 4] = ["mariadb-backup", "mariabackup", "xtrabackup", "client"];

/// A line that gives the backups of a node a filter.
#[derive(Clone, Copy, Debug)]
pub struct BackupFilter<'a> {
    /// The name of the option, with underscores.
    name: &'static str,
    pub position: &'a FileLine,
    /// Whether the line sets nothing else, so that it can be removed.
    is_whole_line: bool,
}

impl BackupFilter<'_> {
    /// Returns the option as the manual spells it, such as `tables-exclude`.
    pub fn option(&self) -> String {
        self.name.replace('_', "-")
    }
}

/// Returns the filters in the option files of a node, in the order in which they are read.
pub fn filters(node: &NodeConfig) -> Vec<BackupFilter<'_>> {
    let is_read = |option: &&OptionLine| {
        let is_for_server = || node.server.get(&option.name).is_some_and(|own| own.position == option.position);
        let is_ignored_by_server = option.name.starts_with("loose_") && is_for_server();
        (BACKUP_GROUPS.contains(&option.group.as_str()) || is_ignored_by_server)
            && option.value.as_ref().is_some_and(|value| !value.is_empty())
    };
    let mut filters = Vec::new();
    for option in node.configuration.options.iter().filter(is_read) {
        let name = filter_named(option.name.trim_start_matches("loose_"));
        filters.extend(name.map(|name| BackupFilter { name, position: &option.position, is_whole_line: true }));
    }

    if let Some(arguments) = script_option(node, "inno_backup_opts") {
        let names = arguments.value.split_whitespace().filter_map(|word| word.strip_prefix("--")?.split('=').next());
        let name = names.filter_map(|name| filter_named(&normalize_option_name(name))).next();
        filters.extend(name.map(|name| BackupFilter { name, position: arguments.location, is_whole_line: false }));
    }
    filters
}

fn filter_named(name: &str) -> Option<&'static str> {
    FILTERS.into_iter().find(|filter| *filter == name)
}

/// Returns a finding for each filter, if any of `nodes` requests its SSTs with mariabackup. Nodes that need the same edit
/// share one finding.
pub fn findings(nodes: &[NodeConfig]) -> Vec<CheckFinding> {
    let members = || nodes.iter().filter(|node| node.is_galera_enabled());
    if !members().any(|node| sst_method(node) == SstMethod::Mariabackup) {
        return Vec::new();
    }

    let mut findings: Vec<CheckFinding> = Vec::new();
    for node in members() {
        for filter in filters(node) {
            let change = match Change::replace_line(node, filter.position, "") {
                Some(Change::SetOption(edit)) if filter.is_whole_line => Some(Change::MoveFilterToBackupJob { edit }),
                _ => None,
            };
            if let Some(same) = findings.iter_mut().find(|other| change.is_some() && other.change == change) {
                same.node.push(node.id());
                *same = std::mem::take(same).with_line(filter.position);
                continue;
            }
            let finding = CheckFinding::new("sst-backup-has-filter", &node.name).with_line(filter.position);
            findings.push(CheckFinding { change, ..finding.with_text("option", filter.option()) });
        }
    }
    findings
}
