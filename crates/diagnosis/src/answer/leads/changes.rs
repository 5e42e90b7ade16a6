//! Finds what has changed on a node since its last good start. Its log has most of that at every start.

use galera_rca_document::change::{ChangeKind, ChangedHost, HostChange, SHORTLY_BEFORE};
use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::{GoodStart, Log};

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

/// Returns one lead for each node that takes part in the failure, and on which something has changed, according to
/// its log or to the `listed` changes of the hosts.
pub(super) fn find(failure: &Failure<'_>, listed: &[HostChange]) -> Vec<Lead> {
    let mut leads = Vec::new();
    for node in failure.participants() {
        let Some(log) = failure.model.log_of(node) else { continue };
        let Some(good) = log.good_start.as_deref() else { continue };
        let mut changes = logged_changes(log, good);
        let started = log.cluster_time(good.line.time);
        let is_later = |host: &ChangedHost| host.node == node.id() && started.is_some_and(|at| host.at.instant() > at);
        for change in listed.iter().filter(|change| !change.is_activity() && change.hosts.iter().any(is_later)) {
            // The logged facts have the new version.
            if change.kind != ChangeKind::Version && !changes.contains(&change.description) {
                changes.push(change.description.clone());
            }
        }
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

/// Returns one lead for each failed node on which somebody or some service was active from shortly before its outage to its
/// last start.
pub(super) fn find_activity(failure: &Failure<'_>, changes: &[HostChange]) -> Vec<Lead> {
    let mut leads = Vec::new();
    for node in &failure.nodes {
        let Some(began) = node.open_outage().and_then(|outage| outage.start.at) else { continue };
        let last_start =
            failure.model.log_of(node).and_then(|log| log.cluster_time(log.processes.last()?.started?.time));
        let period = began - SHORTLY_BEFORE..=last_start.unwrap_or(began).max(began);

        let mut clauses = Vec::new();
        for change in changes.iter().filter(|change| matches!(change.kind, ChangeKind::Command | ChangeKind::Service)) {
            let own = change.hosts.iter().find(|host| host.node == node.id() && period.contains(&host.at.instant()));
            clauses.extend(own.map(|host| format!("{} at {}", change.description, host.at.format_time())));
        }
        clauses.drain(..clauses.len().saturating_sub(MAX_ITEMS));
        if !clauses.is_empty() {
            let statement = format!("Shortly before {} failed, {}.", node.name, clauses.join("; "));
            leads.push(new_lead(LeadKind::Change, node.id(), &statement, None));
        }
    }
    leads
}
