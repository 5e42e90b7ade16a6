//! Finds out when each node was last a member of a primary component, according to the logs of its peers.
//!
//! A state file has no timestamp and a log may be an old copy, so only the peers can show that either is out of date.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;

use super::Basis;
use super::ClusterModel;
use super::live::ProcessProbe;
use crate::cluster::correlate::lineage::PrimarySpan;
use crate::identity::id::is_same_id;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::membership::MembershipChange;
use crate::state::OperationalState;
use crate::thresholds::CLOCK_SKEW;
use crate::thresholds::STALE_LOG_MARGIN;

/// The latest evidence in the logs of its peers that a node was a member.
#[derive(Clone, Copy, Debug)]
pub struct PeerSighting {
    /// Cluster time of the last primary view that includes the node, or of the last message that it synced.
    pub at: NaiveDateTime,
    /// The log that contains that line.
    pub log: LogId,
    /// The group's seqno when the node was last a synced member. The node has at least this seqno unless it crashed.
    pub seqno: Option<i64>,
}

impl PeerSighting {
    /// Returns whether the node was seen so long after the cluster time `log_end` that its log is an old copy.
    pub fn outdates(&self, log_end: NaiveDateTime) -> bool {
        self.at - log_end > STALE_LOG_MARGIN
    }
}

impl<'a> ClusterModel<'a> {
    /// Returns the data nodes that a peer saw as a member after their logs end. A node whose server or processes were
    /// queried has current evidence even so.
    pub(super) fn nodes_with_stale_logs(&self) -> Vec<&'a str> {
        let mut stale = Vec::new();
        let clusters: BTreeSet<ClusterId> = self.logs.iter().map(|log| log.cluster).collect();
        for cluster in clusters {
            let logs = logs_with_ids(self.logs).filter(|(_, log)| log.cluster == cluster);
            for (name, sighting) in self.last_sightings(&Vec::from_iter(logs.map(|(id, _)| id))) {
                let own_logs = self.logs.iter().filter(|log| log.name() == name && log.has_events());
                let Some(end) = own_logs.filter_map(Log::end_time).max() else { continue };
                let is_probed = self.node(cluster, name).is_some_and(|node| {
                    node.live.present.is_some() || node.live.probe == Some(ProcessProbe::WritesLog)
                });
                // A server logs its own graceful leave, so a log without that line ends too early.
                let lacks_leave = self.node(cluster, name).and_then(|node| node.current()).is_some_and(|current| {
                    (current.state, current.basis) == (OperationalState::Disconnected, Basis::PeerLog)
                        && current.start.at > Some(end + CLOCK_SKEW)
                });
                if (sighting.outdates(end) || lacks_leave) && !is_probed && !self.is_arbitrator(cluster, name) {
                    stale.push(name);
                }
            }
        }
        stale
    }

    /// Returns the latest sighting of each node in the logs `observers`, keyed by its display name.
    pub fn last_sightings(&self, observers: &[LogId]) -> BTreeMap<&'a str, PeerSighting> {
        let mut latest: BTreeMap<&'a str, PeerSighting> = BTreeMap::new();
        for &id in observers {
            for (name, sighting) in self.sightings_in_log(id) {
                if self.logs[id].belongs_to(name) {
                    continue;
                }

                let last = latest.entry(name).or_insert(sighting);
                if sighting.at > last.at {
                    (last.at, last.log) = (sighting.at, sighting.log);
                }
                last.seqno = last.seqno.max(sighting.seqno);
            }
        }
        latest
    }

    /// Returns each message that a node has synced and each membership in a primary view, with the node's display name.
    fn sightings_in_log(&self, id: LogId) -> Vec<(&'a str, PeerSighting)> {
        let logs = self.logs;
        let log = &logs[id];
        let mut sightings = Vec::new();

        let mut first_synced = BTreeMap::new();
        for record in log.membership.records.iter() {
            if let MembershipChange::Synced(name) = &record.change
                && let Some(at) = log.cluster_time(record.position.time)
            {
                let name = self.display_name(log.cluster, name);
                first_synced.entry((record.process, name)).or_insert(at);
                sightings.push((name, PeerSighting { at, log: id, seqno: None }));
            }
        }

        let mut spans = self.lineage(id).all_spans().filter(|span| !span.is_dated_late()).peekable();
        while let Some(span) = spans.next() {
            for member in span.members {
                let Some(name) = self.name_of_id(log, &member.uuid) else { continue };
                let name = self.display_name(log.cluster, name);
                let is_synced = first_synced.get(&(span.process, name)).is_some_and(|at| *at <= span.to);
                // A member that the next view lacks may have missed any of the write-sets of this one.
                let is_lost = spans.peek().is_some_and(|next| continues_without(next, &member.uuid));
                let seqno = if is_lost { span.first_seqno } else { span.last_seqno };
                sightings.push((name, PeerSighting { at: span.from, log: id, seqno: seqno.filter(|_| is_synced) }));
            }
        }
        sightings
    }
}

fn continues_without(next: &PrimarySpan<'_>, id: &str) -> bool {
    next.continues_previous && !next.members.iter().any(|member| is_same_id(&member.uuid, id))
}
