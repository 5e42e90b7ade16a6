//! Recognizes the logs of servers that are not meant to be cluster members: asynchronous sources and replicas. The
//! logs of operators and backup jobs are none either.
//!
//! A member that was started without Galera by mistake logs no Galera messages either, and may be a replica too. A
//! server is therefore considered a member unless it takes part in asynchronous replication and no member refers to it.

use std::collections::BTreeSet;

use crate::facts::LogFact;
use crate::identity::id::short_host;
use crate::ids::ClusterId;
use crate::log::{Log, has_galera_lines};
use crate::signs::is_beside_cluster;

/// Marks the logs of non-members, and moves each to a cluster index of its own so that its lines are not evidence about
/// a member. The logs must already have their names and cluster indexes.
pub(crate) fn separate_non_members(logs: &mut [&mut Log]) {
    for log in logs.iter_mut().filter(|log| is_beside_cluster(log)) {
        log.is_outside_cluster = true;
    }

    let is_candidate = |log: &Log| log.facts.get(LogFact::ReplicationRole).is_some() && !has_galera_lines(log);
    if !logs.iter().any(|log| is_candidate(log)) || !logs.iter().any(|log| has_galera_lines(log)) {
        return;
    }
    let mut view_members = BTreeSet::new();
    let mut known_names = BTreeSet::new();
    for log in logs.iter().filter(|log| has_galera_lines(log)) {
        view_members.extend(log.identity.member_names());
        known_names.insert(log.name());
        known_names.extend(log.identity.target_hosts.iter().map(|(host, _)| short_host(host)));
    }
    let has_own_log = |member: &&str| logs.iter().any(|log| has_galera_lines(log) && log.belongs_to(member));
    let has_all_members = !view_members.is_empty() && view_members.iter().all(has_own_log);
    known_names.extend(view_members);

    let mut non_members = Vec::new();
    for (index, log) in logs.iter().enumerate().filter(|(_, log)| is_candidate(log)) {
        // An idle member logs nothing about Galera after a log rotation, so only a complete startup proves its absence.
        let started_without_galera = log.processes.iter().any(|process| process.start_seen && process.synced);
        let is_known = known_names.contains(log.name()) || known_names.contains(short_host(log.name()));
        if !is_known && (started_without_galera || has_all_members) {
            non_members.push(index);
        }
    }
    let first_free = logs.iter().map(|log| log.cluster.index() + 1).max().unwrap_or_default();
    for (index, cluster) in non_members.into_iter().zip(first_free..) {
        (logs[index].is_outside_cluster, logs[index].cluster) = (true, ClusterId::new(cluster));
    }
}
