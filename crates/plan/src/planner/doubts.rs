//! Adds the planner's doubts about the data of each node to those of the model, and applies the user's choice.

use galera_rca_model::cluster::data_history::Reason;

use super::needs_bootstrap;
use crate::state::{ClusterState, Node, Origin, Side, Suspicion, UniqueData};

/// Returns the nodes with the planner's view of their data: a diagnosis may add doubts to those of the model, and
/// `--keep` turns one side into the cluster's history.
pub(super) fn decide_on_data(state: &ClusterState) -> Vec<Node> {
    let mut nodes = state.nodes.clone();
    let kept = state.kept_node();

    for (index, (node, observed)) in nodes.iter_mut().zip(&state.nodes).enumerate() {
        add_doubts(node, Side::Suspected(index), state);
        // A server that waits for its peers has not failed, unless a fix needs its restart.
        node.needs.is_failing_to_start &= !node.is_waiting() || node.needs.restart;

        if let Some(kept) = kept {
            apply_choice(node, observed, kept, state);
        } else if node.is_damaged() && node.condition.is_member() {
            node.needs.data = Suspicion::None;
        }
    }
    nodes
}

/// Adds the doubts about the data of a node that the model does not have. `side` identifies data that only they set
/// apart.
fn add_doubts(node: &mut Node, side: Side, state: &ClusterState) {
    if node.unique.is_none() && node.needs.data == Suspicion::MayHaveDiverged {
        let origin = if state.is_comparison { Origin::Comparison } else { Origin::Fault };
        node.unique = Some(UniqueData::contested(origin, side));
    }

    // Each start in a loop uses seqnos, so a lower position does not show that the looping node has all data.
    let may_be_ahead = node.host.is_none() && !node.was_dropped() && !node.is_in_bootstrap_loop;
    if may_be_ahead && state.has_bootstrap_loop() {
        let origin = Origin::History { reason: Reason::AheadOfBootstrap, is_likely: false };
        node.unique.get_or_insert(UniqueData { origin, is_contested: false, side, table: None });
    }

    if node.needs.has_local_rows
        && let Some(unique) = &mut node.unique
    {
        unique.table = None;
    }
}

/// Judges the data of a node against that of `kept`. `observed` is the same node without the planner's doubts.
fn apply_choice(node: &mut Node, observed: &Node, kept: &Node, state: &ClusterState) {
    let is_unproven_bootstrap = needs_bootstrap(kept) && state.bootstrap.as_ref() != Some(&kept.id);
    let has_other_history = kept.unique.is_some() || kept.needs.data == Suspicion::MayHaveDiverged;

    if node.id == kept.id {
        node.unique = None;
        node.needs.data = Suspicion::None;
    } else if kept.unique.is_some() && kept.runs_with(observed) {
        node.unique = None;
    } else if node.unique.is_none() && (has_other_history || is_unproven_bootstrap) {
        node.unique = Some(UniqueData::contested(Origin::NotKept, Side::NotKept));
    }
}
