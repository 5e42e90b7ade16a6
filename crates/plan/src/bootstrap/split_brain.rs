//! Writes the refusals for data that may have diverged. The model's history of the data decides whether it has.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::data_history::splits::{StoppedNode, unexplained_lead};
use galera_rca_model::cluster::data_history::{NodeData, Reason, Standing};
use galera_rca_model::cluster::positions::FinalPosition;
use galera_rca_model::cluster::sightings::PeerSighting;
use galera_rca_text::quote::node_argument;

use super::{NAME_KEPT_NODE, Refusal};

/// Returns a refusal for each node that has seqnos which its peers assigned after they last saw it, while its logs do
/// not show how it got them.
pub(crate) fn suspected_split_refusals(
    candidates: &[StoppedNode<'_>],
    model: &ClusterModel<'_>,
    sightings: &BTreeMap<String, PeerSighting>,
) -> Vec<Refusal> {
    let mut refusals = Vec::new();
    for candidate @ StoppedNode { name, position, .. } in candidates {
        let last_seen = sightings.get(*name).map(|sighting| sighting.at);
        let Some(position) = position else { continue };
        let Some((after, peer)) = unexplained_lead(candidate, candidates, model, last_seen) else { continue };
        refusals.push(Refusal::new(
            format!(
                "{name} is at seqno {}, but {peer} continued without it from {after}, so the cluster may have split",
                position.seqno
            ),
            format!(
                "the log of {name} since then, including rotated files. To discard its data, use --without {}",
                node_argument(name)
            ),
        ));
    }
    refusals
}

/// Returns a refusal if a node is ahead of the last member of a primary component, and no log shows how it got there. It
/// must have run in another component, so its higher seqno does not include the transactions of that member.
pub(crate) fn ahead_of_last_member_refusal(
    candidates: &[StoppedNode<'_>],
    model: &ClusterModel<'_>,
    last_members: &BTreeSet<String>,
) -> Option<Refusal> {
    let is_unexplained =
        |node: &&StoppedNode<'_>| node.data.is_none_or(|data| matches!(data.standing, Standing::Unknown));
    for last in candidates.iter().filter(|candidate| last_members.contains(candidate.name)) {
        let (FinalPosition { at_shutdown: Some(stop), .. }, name) = (model.final_position(last.logs), last.name) else {
            continue;
        };
        let is_ahead = |node: &&StoppedNode<'_>| {
            node.position.as_ref().is_some_and(|own| own.uuid == stop.gtid.uuid && own.seqno > stop.gtid.seqno)
        };
        let others = candidates.iter().filter(|node| node.name != name);
        if let Some(StoppedNode { name: ahead, .. }) = others.filter(is_unexplained).find(is_ahead) {
            return Some(Refusal::new(
                format!("{ahead} is ahead of {name}, which was the last member, so the cluster may have split"),
                format!("the complete logs of {ahead} and {name}, including rotated files"),
            ));
        }
    }
    None
}

/// Returns a refusal if several nodes were members under the all-zero UUID, and have not received an SST from one node
/// since. Their seqnos then say nothing about their data.
pub(crate) fn unverified_data_refusal(candidates: &[StoppedNode<'_>]) -> Option<Refusal> {
    let is_unverified = |candidate: &&StoppedNode<'_>| {
        candidate.data.and_then(NodeData::divergence).is_some_and(|divergence| divergence.reason == Reason::NoPosition)
    };
    let names: Vec<&str> = candidates.iter().filter(is_unverified).map(|candidate| candidate.name).collect();
    (names.len() > 1).then(|| {
        Refusal::new(
            format!("{} formed a cluster without a position, so their data may differ", names.join(", ")),
            format!("a decision on which data to keep. Compare the rows. {NAME_KEPT_NODE}"),
        )
    })
}

/// Returns a refusal if the node lost an inconsistency vote on a write-set that the majority failed to apply. The node
/// then has a write that no other node has. A later SST clears this.
pub(crate) fn lost_vote_refusal(candidate: &StoppedNode<'_>) -> Option<Refusal> {
    let name = candidate.name;
    Some(Refusal::new(
        format!(
            "{name} was outvoted at seqno {}, which the others could not apply, so its data differs and may be \
             the correct version",
            candidate.data?.outvoted_at?
        ),
        format!(
            "a decision on which data to keep. Compare the table on both sides (galera-rca analyze shows which \
             one). {NAME_KEPT_NODE}"
        ),
    ))
}
