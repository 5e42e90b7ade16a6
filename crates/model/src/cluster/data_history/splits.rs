//! Groups the nodes of a stopped cluster by the sides of a split brain, from the forks in their histories and from the
//! messages that two sides log when they meet.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::vocabulary::ViewStatus;
use galera_rca_text::node_id::NodeId;

use super::{Fork, NodeData};
use crate::cluster::ClusterModel;
use crate::cluster::correlate::lineage::DataLineage;
use crate::ids::LogId;

/// Placeholder name for a side whose nodes no log names.
const UNKNOWN_SIDE: &str = "another primary component";

/// The period and seqno range in which one node ran separately from other nodes.
#[derive(Clone, Debug, Default)]
struct Separation<'a> {
    diverged_from: BTreeSet<&'a str>,
    last_common_seqno: Option<i64>,
    last_seqno: Option<i64>,
    from: Option<NaiveDateTime>,
    to: Option<NaiveDateTime>,
}

/// A node of a stopped cluster.
#[derive(Debug)]
pub struct StoppedNode<'a> {
    pub name: &'a str,
    /// Its logs, oldest first. A node that bootstrapped a second cluster has logs in both clusters.
    pub logs: &'a [LogId],
    /// The position at which its data ends, if that is proven.
    pub position: Option<Gtid>,
    /// The node in the history of its latest cluster.
    pub data: Option<&'a NodeData>,
}

/// The nodes that have shared one history since a split brain.
#[derive(Debug)]
pub struct Side {
    pub nodes: Vec<String>,
    /// The last seqno that all sides have in common, if the logs show it.
    pub after: Option<i64>,
    /// The last seqno that this side has.
    pub until: Option<i64>,
    /// The cluster time at which this side began to run separately.
    pub from: Option<NaiveDateTime>,
    /// The last cluster time at which this side is known to have run separately.
    pub to: Option<NaiveDateTime>,
}

/// Returns the sides of a split brain, or an empty list if all nodes share one history. Nodes in `excluded` do not form
/// a side.
pub fn split_sides(candidates: &[StoppedNode<'_>], model: &ClusterModel<'_>, excluded: &[NodeId]) -> Vec<Side> {
    let mut separations = BTreeMap::new();
    for candidate in candidates {
        for fork in candidate.data.iter().flat_map(|data| &data.forks) {
            let Some(peer) = candidates.iter().find(|other| other.data.is_some_and(|data| data.name == fork.peer))
            else {
                continue;
            };
            record_fork(&mut separations, model, (candidate, peer), fork);
            record_fork(&mut separations, model, (peer, candidate), fork);
        }
    }

    let mut last_sst: BTreeMap<&str, Option<NaiveDateTime>> = BTreeMap::new();
    for candidate in candidates {
        let lineages = model.current_lineages(candidate.logs);
        last_sst.insert(candidate.name, lineages.iter().filter_map(|lineage| lineage.last_sst).max());
    }

    for candidate in candidates {
        let name = candidate.name;
        for conflict in history_conflicts(candidate, model).into_iter().filter(|conflict| last_sst[name] <= conflict.at)
        {
            for other in conflict.other_side(name, &last_sst, excluded) {
                record_conflict(&mut separations, (name, conflict.own_seqno), other, conflict.at);
                record_conflict(&mut separations, (other, conflict.group_seqno), name, conflict.at);
            }
        }
    }
    group_into_sides(&separations)
}

/// Returns the seqno after which a peer wrote without `node`, and the name of that peer, if `node` has later seqnos and
/// its logs do not show how it got them. A split brain looks like this when the log of one side is missing or was
/// rotated. `last_seen` is the cluster time at which a peer last saw the node as a member.
pub fn unexplained_lead<'a>(
    node: &StoppedNode<'_>,
    all: &[StoppedNode<'_>],
    model: &ClusterModel<'a>,
    last_seen: Option<NaiveDateTime>,
) -> Option<(i64, &'a str)> {
    let position = node.position.as_ref()?;
    let (after, peer) = first_continuation_without(node.name, position, all, model, last_seen)?;

    let explains_position = |lineage: &DataLineage<'_>| {
        let mut first_seqnos = lineage.spans.iter().filter_map(|span| span.first_seqno);
        lineage.last_sst.is_some() || first_seqnos.any(|first| first <= after)
    };
    let is_explained = node.data.is_none_or(|data| !data.is_unexplained)
        && model.current_lineages(node.logs).into_iter().any(explains_position);
    (position.seqno > after && !is_explained).then_some((after, peer))
}

/// Returns the lowest seqno after which a peer continued the history of `position` without the node `name`, and the
/// name of that peer. Only components that began at `last_seen` or later count.
fn first_continuation_without<'a>(
    name: &str,
    position: &Gtid,
    all: &[StoppedNode<'_>],
    model: &ClusterModel<'a>,
    last_seen: Option<NaiveDateTime>,
) -> Option<(i64, &'a str)> {
    let node = NodeId::new(name);
    let mut continuations = Vec::new();
    for &id in all.iter().flat_map(|other| other.logs) {
        let log = &model.logs()[id];
        if log.node_id() == node {
            continue;
        }

        for span in model.lineage(id).spans.iter().rev() {
            let mut members = span.members.iter().filter_map(|member| model.name_of_id(log, &member.uuid));
            if members.any(|member| NodeId::new(member) == node) {
                break;
            }
            if Some(span.from) >= last_seen
                && span.state_uuid == Some(position.uuid)
                && let Some(after) = span.seqno_before_writes()
            {
                continuations.push((after, log.name()));
            }
        }
    }
    continuations.into_iter().min()
}

/// Records that the data of `candidate` diverged from that of `peer` at `fork`.
fn record_fork<'a>(
    separations: &mut BTreeMap<&'a str, Separation<'a>>,
    model: &ClusterModel<'_>,
    (candidate, peer): (&StoppedNode<'a>, &StoppedNode<'a>),
    fork: &Fork,
) {
    let separation = separations.entry(candidate.name).or_default();
    separation.diverged_from.insert(peer.name);
    separation.last_common_seqno = separation.last_common_seqno.into_iter().chain([fork.common_seqno]).min();
    let logged = || Some(candidate.data?.position.as_ref()?.seqno);
    let last_seqno = candidate.position.as_ref().map(|position| position.seqno).or_else(logged);
    separation.last_seqno = separation.last_seqno.max(last_seqno);

    let lineages = model.current_lineages(candidate.logs);
    let to = lineages.iter().filter_map(|lineage| Some(lineage.spans.last()?.to)).max();
    // A node that had stopped before the other side began has no period in which both ran.
    let from = fork.line.and_then(|line| line.at).filter(|from| Some(*from) <= to);
    separation.from = separation.from.into_iter().chain(from).min();
    separation.to = separation.to.max(to);
}

/// Records that the history of `name`, which reached seqno `until`, conflicted with that of `peer` at time `at`.
fn record_conflict<'a>(
    separations: &mut BTreeMap<&'a str, Separation<'a>>,
    (name, until): (&'a str, Option<i64>),
    peer: &'a str,
    at: Option<NaiveDateTime>,
) {
    let separation = separations.entry(name).or_default();
    separation.diverged_from.insert(peer);
    separation.last_seqno = separation.last_seqno.max(until);
    separation.to = separation.to.max(at);
}

/// A log message which shows that a node encountered a history that differs from its own.
struct HistoryConflict {
    at: Option<NaiveDateTime>,
    /// The nodes of the other side, if the log identifies them.
    peers: Option<BTreeSet<NodeId>>,
    /// The nodes of the logging node's side. Used only if `peers` is `None`.
    own_side: BTreeSet<NodeId>,
    own_seqno: Option<i64>,
    group_seqno: Option<i64>,
}

impl HistoryConflict {
    /// Returns the nodes of the other side whose data has not been replaced by an SST since the conflict.
    ///
    /// `last_sst` gives the time of each node's last SST. If no known or excluded node is on the other side, the result
    /// is [`UNKNOWN_SIDE`].
    fn other_side<'a>(
        &self,
        own_name: &str,
        last_sst: &BTreeMap<&'a str, Option<NaiveDateTime>>,
        excluded: &[NodeId],
    ) -> Vec<&'a str> {
        let is_other = |node: &NodeId| match &self.peers {
            Some(peers) => peers.contains(node),
            None => !self.own_side.contains(node),
        };
        let others: Vec<&str> =
            last_sst.keys().copied().filter(|name| *name != own_name && is_other(&NodeId::new(name))).collect();
        let is_excluded = excluded.iter().any(is_other);
        if others.is_empty() && !is_excluded {
            return vec![UNKNOWN_SIDE];
        }
        others.into_iter().filter(|name| last_sst[name] <= self.at).collect()
    }
}

/// Returns the conflicts that the logs of a node report, each with the members of the primary view before it.
fn history_conflicts(candidate: &StoppedNode<'_>, model: &ClusterModel<'_>) -> Vec<HistoryConflict> {
    let mut conflicts = Vec::new();
    for log in candidate.logs.iter().map(|&log| &model.logs()[log]) {
        let mut view = BTreeSet::new();
        for timed in log.event_log.events.iter() {
            let at = log.cluster_time(timed.time);
            match &timed.event {
                Event::GcommView { status: ViewStatus::Primary, members, .. } => {
                    let names = members.iter().filter_map(|member| model.name_of_id(log, &member.uuid));
                    view = names.map(NodeId::new).collect();
                }
                Event::HistoryReversed { own_seqno, group_seqno, .. } => conflicts.push(HistoryConflict {
                    at,
                    peers: Some(std::mem::take(&mut view)),
                    own_side: BTreeSet::new(),
                    own_seqno: *own_seqno,
                    group_seqno: *group_seqno,
                }),
                Event::PrimariesMet => {
                    conflicts.push(HistoryConflict {
                        at,
                        peers: None,
                        own_side: view.clone(),
                        own_seqno: None,
                        group_seqno: None,
                    });
                }
                _ => {}
            }
        }
    }
    conflicts
}

/// Groups the nodes into sides so that no two nodes of one side have diverged from each other.
fn group_into_sides(separations: &BTreeMap<&str, Separation<'_>>) -> Vec<Side> {
    let mut sides: Vec<Vec<&str>> = Vec::new();
    for (name, separation) in separations {
        match sides.iter_mut().find(|side| !side.iter().any(|other| separation.diverged_from.contains(other))) {
            Some(side) => side.push(name),
            None => sides.push(vec![name]),
        }
    }
    let after = separations.values().filter_map(|separation| separation.last_common_seqno).min();
    let side = |names: Vec<&str>| {
        let of_side = || names.iter().map(|name| &separations[name]);
        Side {
            after,
            until: of_side().filter_map(|separation| separation.last_seqno).max(),
            from: of_side().filter_map(|separation| separation.from).min(),
            to: of_side().filter_map(|separation| separation.to).max(),
            nodes: names.iter().map(|name| (*name).to_owned()).collect(),
        }
    };
    sides.into_iter().map(side).collect()
}
