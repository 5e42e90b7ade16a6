//! Finds what has changed on a node since its last good start. Its log has most of that at every start.

use std::collections::BTreeSet;

use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::{GoodStart, Log};
use galera_rca_model::process::ServerProcess;
use galera_rca_readiness::setting_line::is_modified_since_good_start;

use super::differences::{MAX_ITEMS, logged_options};
use super::{Failure, new_lead};
use crate::write::history::log_position;

/// The facts that a start logs, with their names in a sentence.
const LOGGED_FACTS: [(LogFact, &str); 6] = [
    (LogFact::ServerVersion, "the server version"),
    (LogFact::ProviderVersion, "the Galera version"),
    (LogFact::Provider, "wsrep_provider"),
    (LogFact::ClusterName, "wsrep_cluster_name"),
    (LogFact::ClusterAddress, "wsrep_cluster_address"),
    (LogFact::ListenAddress, "the listen address"),
];

/// Returns one lead for each node that takes part in the failure, and on which something has changed.
pub(super) fn find(failure: &Failure<'_>) -> Vec<Lead> {
    let mut leads = Vec::new();
    for node in failure.participants() {
        let Some(log) = failure.model.log_of(node) else { continue };
        let Some(good) = log.good_start.as_deref() else { continue };
        let mut changes = logged_changes(log, good);
        changes.extend(newer_files(failure, node));
        let later_runs = log.processes.iter().filter(|process| process.number >= good.process);
        changes.extend(
            later_runs.into_iter().any(ServerProcess::is_followed_by_boot).then(|| "the host was booted".to_owned()),
        );
        if changes.is_empty() {
            continue;
        }
        changes.truncate(MAX_ITEMS);
        let place = log_position(log, good.line);
        let time =
            place.time.map(|time| format!(" at {}", ReportTimestamp::format_date_time(time))).unwrap_or_default();
        let statement = format!("Since {} last started well{time}: {}.", node.name, changes.join("; "));
        leads.push(new_lead(
            LeadKind::Change,
            node.id(),
            &statement,
            Some((&place.input, place.line, "the last good start")),
        ));
    }
    leads
}

fn logged_changes(log: &Log, good: &GoodStart) -> Vec<String> {
    let mut changes = Vec::new();
    for (fact, name) in LOGGED_FACTS {
        let Some((old, new)) = good.facts.get(fact).zip(log.facts.get(fact)) else { continue };
        // The line with the start of a server has a shorter version than the one with which it is ready.
        if !old.starts_with(new) && !new.starts_with(old) || (old != new && fact == LogFact::ClusterName) {
            changes.push(format!("{name} changed from {old} to {new}"));
        }
    }
    let (old_options, new_options) = (logged_options(&good.facts), logged_options(&log.facts));
    // The server truncates the list, so a missing option shows nothing beyond its end.
    let last_known = old_options.keys().next_back();
    for (key, new) in &new_options {
        match old_options.get(key) {
            Some(old) if old != new => changes.push(format!("{key} changed from {old} to {new}")),
            None if Some(key) < last_known => changes.push(format!("{key} was set to {new}")),
            _ => {}
        }
    }
    changes
}

fn newer_files(failure: &Failure<'_>, node: &NodeHistory<'_>) -> Vec<String> {
    let Some(files) = failure.configuration(node) else { return Vec::new() };
    let included = files.host.option_entries.iter().flat_map(|list| &list.items).map(|entry| &entry.value.path);
    let drop_ins = files.host.directives().map(|directive| &directive.value.file);

    let mut paths = BTreeSet::from_iter(included.filter(|path| path.ends_with(".cnf")).chain(drop_ins));
    paths.retain(|path| is_modified_since_good_start(path, files, node, failure.model) == Some(true));
    paths.into_iter().map(|path| format!("{path} was modified")).collect()
}
