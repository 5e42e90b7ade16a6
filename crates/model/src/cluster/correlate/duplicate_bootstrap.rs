//! Detects nodes that bootstrapped a second cluster of the same name and remained its only member. Startup scripts
//! cause this when they find no peer.
//!
//! Such logs share nothing but the cluster name, and need not overlap in time, because an idle server logs nothing.

use std::collections::HashMap;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::{Event, GaleraId};

use crate::facts::LogFact;
use crate::identity::id::{host_of, is_specific_host};
use crate::ids::ClusterId;
use crate::log::Log;
use crate::process::EvidenceLine;

/// A node that bootstrapped a cluster while another node was running a bootstrapped cluster of the same name.
pub(crate) struct DuplicateBootstrap {
    /// Index of the log of the node that bootstrapped later.
    pub log: usize,
    /// Index of the log of the node that bootstrapped first.
    pub first: usize,
    /// The `Event::FoundedTwice` to report.
    pub event: Event,
    /// The line in which the later node logs the cluster name.
    pub proof: EvidenceLine,
}

/// The last server process of a log, if it bootstrapped a cluster.
#[derive(Clone, Copy)]
struct LastBootstrap<'a> {
    log: usize,
    group: &'a str,
    /// The cluster has had a second member.
    has_peers: bool,
    state_uuid: GaleraId,
    from: NaiveDateTime,
    to: NaiveDateTime,
}

/// Finds duplicate bootstraps by comparing each one with the earlier bootstrap of the same cluster name that ran the
/// longest.
pub(crate) fn find_duplicate_bootstraps(logs: &[&Log]) -> Vec<DuplicateBootstrap> {
    let mut bootstraps: Vec<_> =
        logs.iter().enumerate().filter_map(|(index, log)| last_bootstrap(index, log)).collect();
    bootstraps.sort_by_key(|bootstrap| bootstrap.from);

    let mut running: HashMap<&str, LastBootstrap<'_>> = HashMap::new();
    let mut duplicates = Vec::new();
    for bootstrap in bootstraps {
        let first = running.entry(bootstrap.group).or_insert(bootstrap);
        let is_related = !first.has_peers || is_listed_outside(logs, logs[bootstrap.log], logs[first.log].cluster);
        if is_related {
            duplicates.extend(describe_duplicate(logs, first, &bootstrap));
        }

        if !bootstrap.has_peers && (bootstrap.to > first.to || !is_related) {
            *first = bootstrap;
        }
    }
    duplicates
}

/// Describes `later` as a duplicate if another node started it with a new history while `first` ran, and stayed alone.
fn describe_duplicate(
    logs: &[&Log],
    first: &LastBootstrap<'_>,
    later: &LastBootstrap<'_>,
) -> Option<DuplicateBootstrap> {
    let log = logs[later.log];
    let peer = logs[first.log].name();
    let is_concurrent = first.to > later.from;
    if !is_concurrent || later.has_peers || first.state_uuid == later.state_uuid || peer == log.name() {
        return None;
    }

    let proof = log.identity.cluster_names().last()?.first_line.clone();
    let event = Event::FoundedTwice {
        peer: peer.into(),
        group: later.group.into(),
        history: later.state_uuid,
        peer_history: first.state_uuid,
    };
    Some(DuplicateBootstrap { log: later.log, first: first.log, event, proof })
}

/// Returns whether the node of `log` has never been in `cluster`, although a member has it in its cluster address.
fn is_listed_outside(logs: &[&Log], log: &Log, cluster: ClusterId) -> bool {
    let members = logs.iter().filter(|member| member.cluster == cluster);
    let addresses = members.filter_map(|member| member.facts.get(LogFact::ClusterAddress));
    let mut hosts = addresses.flat_map(|address| address.split(',')).map(host_of).filter(|host| is_specific_host(host));
    let is_own = |host| host == log.name() || log.identity.addresses.iter().any(|(_, own)| own.value == host);
    log.cluster != cluster && hosts.any(is_own)
}

/// Returns the bootstrap of the log's last process, or `None` if that process did not bootstrap.
fn last_bootstrap(index: usize, log: &Log) -> Option<LastBootstrap<'_>> {
    let process = log.processes.last()?;
    let (mut bootstrapped, mut state_uuid, mut has_peers) = (None, None, false);
    for timed in log.last_process_events() {
        match &timed.event {
            Event::Component { members: 2.., .. } => has_peers = true,
            Event::Bootstrapping { group } => bootstrapped = Some((group, timed.time)),
            Event::Connecting { group, peers } if peers.is_empty() => bootstrapped = Some((group, timed.time)),
            Event::ServerConnected { position, .. } => state_uuid = state_uuid.or(Some(position.uuid)),
            Event::Quorum { group_uuid, .. } => state_uuid = state_uuid.or(Some(*group_uuid)),
            _ => {}
        }
    }

    let (group, time) = bootstrapped?;
    // A log without a node name may be an older log of the other node, so do not assume that its process still runs.
    let is_still_running = process.is_running() && log.identity.own_name().is_some();
    let to = if is_still_running { NaiveDateTime::MAX } else { log.end_time()? };
    Some(LastBootstrap { log: index, group, has_peers, state_uuid: state_uuid?, from: log.cluster_time(time)?, to })
}
