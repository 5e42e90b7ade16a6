//! Describes the nodes that the user excluded with `--without`, so that the answer shows what is given up.

use std::collections::BTreeSet;

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::log::Log;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::Serialize;

use super::evidence::{BootstrapInputs, gather_evidence};
use super::{BootstrapCandidate, ProvenPosition};

/// A node that was excluded from the decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ExcludedNode {
    pub name: NodeId,
    /// Its last proven position, if the inputs contain one.
    pub position: Option<ProvenPosition>,
    /// The highest seqno that any log shows for it.
    pub at_least: Option<i64>,
    /// How far its seqno exceeds that of the node to bootstrap. Absent if it is not ahead, if it has another cluster
    /// UUID, or if no node is named.
    pub ahead_by: Option<i64>,
}

impl ExcludedNode {
    /// Says in a clause what is lost by a bootstrap without the node.
    pub fn describe_loss(&self) -> String {
        match self.ahead_by {
            // After a fork, the node has more transactions of its own than its lead.
            Some(count) => {
                format!(
                    "it is AHEAD of the node to bootstrap by {count}, and all transactions that only it has will be lost"
                )
            }
            None => "any transactions that only this node has will be lost".to_owned(),
        }
    }
}

/// Returns each node of `inputs.excluded_nodes` with its position, sorted by name. `chosen` is the position of the node to
/// bootstrap, if there is one.
pub fn excluded_nodes(
    model: &ClusterModel<'_>,
    inputs: &BootstrapInputs<'_>,
    chosen: Option<&ProvenPosition>,
) -> Vec<ExcludedNode> {
    let ids: BTreeSet<&NodeId> = inputs.excluded_nodes.iter().collect();
    let mut excluded = Vec::new();
    for id in ids {
        let node = describe(model, inputs, id);
        let ahead_by = chosen.and_then(|chosen| lead_over(&node, chosen));
        excluded.push(ExcludedNode { name: id.clone(), position: node.position, at_least: node.at_least, ahead_by });
    }
    excluded
}

/// Gathers the evidence about one node, as if it had not been excluded.
fn describe(model: &ClusterModel<'_>, inputs: &BootstrapInputs<'_>, id: &NodeId) -> BootstrapCandidate {
    let gather = |without: &[NodeId]| {
        let saved = inputs.state_files.iter().filter(|saved| NodeId::new(&saved.node_name) == *id).cloned().collect();
        let node_inputs = BootstrapInputs {
            state_files: saved,
            cluster_size: None,
            excluded_nodes: without,
            file_ids: inputs.file_ids.clone(),
            containers: inputs.containers,
        };
        gather_evidence(model, &node_inputs).nodes.into_iter().find(|node| node.id() == *id)
    };
    // The logs of the other nodes can show that this node went on, but they can also make its files look like copies.
    let others: Vec<NodeId> = model.logs().iter().map(Log::node_id).filter(|other| other != id).collect();
    gather(&[]).or_else(|| gather(&others)).unwrap_or_default()
}

fn lead_over(node: &BootstrapCandidate, chosen: &ProvenPosition) -> Option<i64> {
    let (uuid, seqno) = match &node.position {
        Some(position) => (&position.uuid, position.seqno),
        None => (node.history.as_ref()?, node.at_least?),
    };
    (*uuid == chosen.uuid && seqno > chosen.seqno).then(|| seqno.saturating_sub(chosen.seqno))
}
