//! Translates the data history of the cluster model into what a plan must do with each node's data.

use std::collections::BTreeMap;

use galera_rca_document::recovery::{Divergence, UniqueData};
use galera_rca_model::cluster::history::{self, DataHistory, Formation, NodeData, Reason};
use galera_rca_model::cluster::votes::Ballot;

use super::unlogged::{ClusterEvidence, is_serving};
use crate::diagnose::history::sanitize;

/// Returns the nodes of one cluster that may have writes that its main primary component lacks, by escaped name.
pub(super) fn unique_data(evidence: &ClusterEvidence<'_>) -> BTreeMap<String, UniqueData> {
    let ClusterEvidence { model, cluster, history, ballots, .. } = *evidence;
    let mut unique = BTreeMap::new();
    for node in &history.nodes {
        let Some(divergence) = node.divergence() else { continue };
        let has_lost_vote = matches!(divergence.reason, Reason::LostVote { .. });
        let ballot = ballots.iter().rfind(|ballot| has_lost_vote && ballot.expelled.contains(&node.name.as_str()));
        let reason = describe(divergence, ballot);
        // The history loses track of a member whose log begins after its last view.
        if reason == Divergence::MayBeAhead
            && !node.is_member
            && model.node(cluster, &node.name).is_some_and(is_serving)
        {
            continue;
        }
        let data = UniqueData {
            reason,
            is_contested: reason == Divergence::DisputedVote || is_contested(history, node, divergence),
            side: side(history, node),
            table: ballot.and_then(|ballot| ballot.table).map(sanitize),
        };
        unique.insert(sanitize(&node.name), data);
    }
    for (index, node) in model.data_nodes_of(cluster).enumerate() {
        let Some(reason) = evidence.unlogged_divergence(node) else { continue };
        let is_contested = matches!(reason, Divergence::DisputedVote | Divergence::OtherHistory | Divergence::Ahead);
        // Nothing shows which of these nodes share a history, so each has a number that `side` does not return.
        let side = history.sides.len() + history.nodes.len() + index;
        unique.entry(sanitize(node.name)).or_insert(UniqueData { reason, is_contested, side, table: None });
    }
    unique
}

fn describe(divergence: &history::Divergence, ballot: Option<&Ballot<'_>>) -> Divergence {
    match divergence.reason {
        Reason::Standalone => Divergence::Standalone,
        Reason::OtherComponent => Divergence::OtherComponent,
        Reason::LostVote { may_be_right } if may_be_right || ballot.is_some_and(Ballot::is_tied) => {
            Divergence::DisputedVote
        }
        Reason::LostVote { .. } => Divergence::Outvoted,
        Reason::OtherUuid => Divergence::OtherHistory,
        Reason::AheadOfBootstrap | Reason::AheadOfCluster if divergence.is_likely => Divergence::Ahead,
        Reason::AheadOfBootstrap | Reason::AheadOfCluster => Divergence::MayBeAhead,
        Reason::NoPosition => Divergence::UnknownHistory,
        Reason::UnexplainedPosition => Divergence::Unexplained,
    }
}

/// Returns whether the node's data competes with that of the main component, as opposed to only needing a backup.
fn is_contested(history: &DataHistory, node: &NodeData, divergence: &history::Divergence) -> bool {
    if node.is_member || history.is_in_other_component(&node.name) {
        return true;
    }
    // Whoever sets pc.bootstrap has already chosen that component over the absent nodes.
    let was_chosen = divergence.reason == Reason::AheadOfBootstrap
        && divergence.point.as_ref().is_some_and(|point| point.formation == Formation::Forced);
    divergence.is_likely && !was_chosen
}

/// Returns a number that nodes share if they have the same history.
fn side(history: &DataHistory, node: &NodeData) -> usize {
    if let Some(side) = history.sides.iter().skip(1).position(|side| side.contains(&node.name)) {
        return side;
    }
    // Stopped nodes that a bootstrap has passed over differ only in how far they got.
    let passed_over_at = |node: &NodeData| {
        let divergence = node.divergence().filter(|divergence| divergence.reason == Reason::AheadOfBootstrap);
        divergence.filter(|_| !node.is_member).and_then(|divergence| divergence.point.clone())
    };
    let point = passed_over_at(node);
    let is_alike = |other: &NodeData| other.name == node.name || (point.is_some() && passed_over_at(other) == point);
    history.sides.len() + history.nodes.iter().position(is_alike).unwrap_or_default()
}
