//! Detects diverged histories in the logs of a stopped cluster.
//!
//! [`split_sides`] groups the nodes by side of a split brain and gives the seqnos that only each side has. The other
//! public functions return refusals for divergence that is only suspected, or that a lost inconsistency vote or a start
//! without positions caused. They take the model's history of the data, on which the diagnoses are based too.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ViewStatus;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::history::{Fork, NodeData, Reason};
use galera_rca_model::cluster::sightings::PeerSighting;
use galera_rca_model::compare::lineage::DataLineage;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;

use super::{BootstrapCandidate, Refusal, SplitSide};
use crate::diagnose::quote::node_argument;

/// Placeholder name for a side whose nodes no log names.
const UNKNOWN_SIDE: &str = "another primary component";

/// The period and seqno range in which one node ran separately from other nodes.
#[derive(Clone, Debug, Default)]
struct Divergence<'a> {
    diverged_from: BTreeSet<&'a str>,
    last_common_seqno: Option<i64>,
    last_seqno: Option<i64>,
    from: Option<NaiveDateTime>,
    to: Option<NaiveDateTime>,
}

/// A node together with its logs, oldest first.
pub(crate) struct CandidateLogs<'a> {
    pub node: &'a BootstrapCandidate,
    pub logs: &'a [LogId],
    /// The node in the model's history of the data.
    pub data: Option<&'a NodeData>,
}

/// Returns the sides of a split brain, or an empty list if all nodes share one history. Nodes in `excluded` do not form
/// a side.
pub(crate) fn split_sides(
    candidates: &[CandidateLogs<'_>],
    model: &ClusterModel<'_>,
    excluded: &[String],
) -> Vec<SplitSide> {
    let mut divergences = BTreeMap::new();
    for candidate in candidates {
        for fork in candidate.data.iter().flat_map(|data| &data.forks) {
            let Some(peer) = candidates.iter().find(|other| other.data.is_some_and(|data| data.name == fork.peer))
            else {
                continue;
            };
            record_fork(&mut divergences, model, (candidate, peer), fork);
            record_fork(&mut divergences, model, (peer, candidate), fork);
        }
    }
    let mut last_sst: BTreeMap<&str, Option<NaiveDateTime>> = BTreeMap::new();
    for candidate in candidates {
        let lineages = model.current_lineages(candidate.logs);
        last_sst.insert(&candidate.node.name, lineages.iter().filter_map(|lineage| lineage.last_sst).max());
    }
    for candidate in candidates {
        let name = candidate.node.name.as_str();
        for conflict in history_conflicts(candidate, model).into_iter().filter(|conflict| last_sst[name] <= conflict.at)
        {
            for other in conflict.other_side(name, &last_sst, excluded) {
                record_conflict(&mut divergences, (name, conflict.own_seqno), other, conflict.at);
                record_conflict(&mut divergences, (other, conflict.group_seqno), name, conflict.at);
            }
        }
    }
    group_into_sides(&divergences)
}

/// Returns a refusal if several nodes were members under the all-zero UUID, and have not received an SST from one node
/// since. Their seqnos then say nothing about their data.
pub(crate) fn unverified_data_refusal(candidates: &[CandidateLogs<'_>]) -> Option<Refusal> {
    let is_unverified = |candidate: &&CandidateLogs<'_>| {
        candidate.data.and_then(NodeData::divergence).is_some_and(|divergence| divergence.reason == Reason::NoPosition)
    };
    let names: Vec<&str> = candidates.iter().filter(is_unverified).map(|candidate| &*candidate.node.name).collect();
    (names.len() > 1).then(|| {
        Refusal::new(
            format!("{} formed a cluster without a position, so their data may differ", names.join(", ")),
            "a decision on which data to keep. Save the data directories and compare the rows. Then exclude the other \
             nodes with --without NAME",
        )
    })
}

/// Returns a refusal for each node that has seqnos which its peers assigned after they last saw it, while its logs do
/// not show how it got them. A split brain looks like this when the log of one side is missing or was rotated.
pub(crate) fn suspected_split_refusals(
    candidates: &[CandidateLogs<'_>],
    model: &ClusterModel<'_>,
    sightings: &BTreeMap<String, PeerSighting>,
) -> Vec<Refusal> {
    let logs: Vec<(&Log, &DataLineage<'_>)> = candidates
        .iter()
        .flat_map(|candidate| candidate.logs)
        .map(|log| (&model.logs()[*log], model.lineage(*log)))
        .collect();
    let mut refusals = Vec::new();
    for candidate in candidates {
        let name = &candidate.node.name;
        let Some(position) = &candidate.node.position else { continue };
        let last_seen = sightings.get(name).map(|sighting| sighting.at);

        // Each entry is a seqno after which a peer wrote without this node, with the peer's name.
        let mut continuations = Vec::new();
        for (log, lineage) in &logs {
            if log.name() == name {
                continue;
            }
            for span in lineage.spans.iter().rev() {
                if span.members.iter().any(|member| model.name_of_id(log, &member.uuid) == Some(name)) {
                    break;
                }
                let is_same_history = span.state_uuid.is_some_and(|uuid| uuid == *position.uuid);
                if Some(span.from) >= last_seen
                    && is_same_history
                    && let Some(after) = span.seqno_before_writes()
                {
                    continuations.push((after, log.name()));
                }
            }
        }
        let Some((after, peer)) = continuations.into_iter().min() else { continue };

        let explains_position = |lineage: &DataLineage<'_>| {
            let mut first_seqnos = lineage.spans.iter().filter_map(|span| span.first_seqno);
            lineage.last_sst.is_some() || first_seqnos.any(|first| first <= after)
        };
        let is_explained = candidate.data.is_none_or(|data| !data.is_unexplained)
            && model.current_lineages(candidate.logs).into_iter().any(explains_position);
        if position.seqno > after && !is_explained {
            refusals.push(Refusal::new(
                format!(
                    "{name} is at seqno {}, but {peer} continued without it from {after}, so the cluster may have \
                     split",
                    position.seqno
                ),
                format!(
                    "the log of {name} since then, including rotated files. To discard its data, use --without {}",
                    node_argument(name)
                ),
            ));
        }
    }
    refusals
}

/// Returns a refusal if the node lost an inconsistency vote on a write-set that the majority failed to apply. The node
/// then has a write that no other node has. A later SST clears this.
pub(crate) fn lost_vote_refusal(candidate: &CandidateLogs<'_>) -> Option<Refusal> {
    let name = &candidate.node.name;
    Some(Refusal::new(
        format!(
            "{name} was outvoted at seqno {}, which the others could not apply, so its data differs and may be \
             the correct version",
            candidate.data?.outvoted_at?
        ),
        format!(
            "a decision on which data to keep. Compare the table on both sides (galera-rca analyze shows which \
             one). To discard this node's data, use --without {}",
            node_argument(name)
        ),
    ))
}

/// Records that the data of `candidate` diverged from that of `peer` at `fork`.
fn record_fork<'a>(
    divergences: &mut BTreeMap<&'a str, Divergence<'a>>,
    model: &ClusterModel<'_>,
    (candidate, peer): (&CandidateLogs<'a>, &CandidateLogs<'a>),
    fork: &Fork,
) {
    let divergence = divergences.entry(&candidate.node.name).or_default();
    divergence.diverged_from.insert(&peer.node.name);
    divergence.last_common_seqno = divergence.last_common_seqno.into_iter().chain([fork.common_seqno]).min();
    let logged = || Some(candidate.data?.position.as_ref()?.seqno);
    let last_seqno = candidate.node.position.as_ref().map(|position| position.seqno).or_else(logged);
    divergence.last_seqno = divergence.last_seqno.max(last_seqno);

    let lineages = model.current_lineages(candidate.logs);
    let to = lineages.iter().filter_map(|lineage| Some(lineage.spans.last()?.to)).max();
    // A node that had stopped before the other side began has no period in which both ran.
    let from = fork.line.and_then(|line| line.at).filter(|from| Some(*from) <= to);
    divergence.from = divergence.from.into_iter().chain(from).min();
    divergence.to = divergence.to.max(to);
}

/// Records that the history of `name`, which reached seqno `until`, conflicted with that of `peer` at time `at`.
fn record_conflict<'a>(
    divergences: &mut BTreeMap<&'a str, Divergence<'a>>,
    (name, until): (&'a str, Option<i64>),
    peer: &'a str,
    at: Option<NaiveDateTime>,
) {
    let divergence = divergences.entry(name).or_default();
    divergence.diverged_from.insert(peer);
    divergence.last_seqno = divergence.last_seqno.max(until);
    divergence.to = divergence.to.max(at);
}

/// A log message which shows that a node encountered a history that differs from its own.
struct HistoryConflict {
    at: Option<NaiveDateTime>,
    /// The nodes of the other side, if the log identifies them.
    peers: Option<BTreeSet<String>>,
    /// The nodes of the logging node's side. Used only if `peers` is `None`.
    own_side: BTreeSet<String>,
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
        excluded: &[String],
    ) -> Vec<&'a str> {
        let is_other = |name: &str| match &self.peers {
            Some(peers) => peers.contains(name),
            None => !self.own_side.contains(name),
        };
        let others: Vec<&str> = last_sst.keys().copied().filter(|name| *name != own_name && is_other(name)).collect();
        let is_excluded = excluded.iter().any(|name| is_other(name));
        if others.is_empty() && !is_excluded {
            return vec![UNKNOWN_SIDE];
        }
        others.into_iter().filter(|name| last_sst[name] <= self.at).collect()
    }
}

fn history_conflicts(candidate: &CandidateLogs<'_>, model: &ClusterModel<'_>) -> Vec<HistoryConflict> {
    let mut conflicts = Vec::new();
    for log in candidate.logs.iter().map(|&log| &model.logs()[log]) {
        let mut view = BTreeSet::new();
        for timed in log.event_log.events.iter() {
            let at = log.cluster_time(timed.time);
            match &timed.event {
                Event::GcommView { status: ViewStatus::Primary, members, .. } => {
                    view = members
                        .iter()
                        .filter_map(|member| model.name_of_id(log, &member.uuid).map(str::to_owned))
                        .collect();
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
fn group_into_sides(divergences: &BTreeMap<&str, Divergence<'_>>) -> Vec<SplitSide> {
    let mut sides: Vec<Vec<&str>> = Vec::new();
    for (name, divergence) in divergences {
        match sides.iter_mut().find(|side| !side.iter().any(|other| divergence.diverged_from.contains(other))) {
            Some(side) => side.push(name),
            None => sides.push(vec![name]),
        }
    }
    let after = divergences.values().filter_map(|divergence| divergence.last_common_seqno).min();
    let side = |names: Vec<&str>| {
        let of_side = || names.iter().map(|name| &divergences[name]);
        SplitSide {
            after,
            until: of_side().filter_map(|divergence| divergence.last_seqno).max(),
            from: of_side().filter_map(|divergence| divergence.from).min().map(ReportTimestamp::from),
            to: of_side().filter_map(|divergence| divergence.to).max().map(ReportTimestamp::from),
            nodes: names.iter().map(|name| (*name).to_owned()).collect(),
        }
    };
    sides.into_iter().map(side).collect()
}
