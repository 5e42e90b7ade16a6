//! Presents the node states of an analysis as `follow` reports them, with each node's seqno and view.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::Document;
use galera_rca_document::node_status::{Liveness, NodeStatus};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::state::OperationalState;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::Serialize;

use super::wait::JoinWait;

/// The current state of each node.
pub type FollowedNodes = BTreeMap<NodeId, FollowedNode>;

/// The current state of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct FollowedNode {
    /// The state that `analyze` reports. A node whose log is merely idle keeps its last state, unless its peers are
    /// failing to reach it.
    pub state: OperationalState,
    /// When the node entered this state, by the cluster's clock.
    #[schemars(with = "Option<String>")]
    pub since: Option<NaiveDateTime>,
    /// The seqno at the last state change, if the log shows one.
    pub seqno: Option<i64>,
    /// Number of members in the node's current view, or 0 if it has none.
    pub members: usize,
    /// Whether that view is a primary component.
    pub primary: bool,
    /// Whether the node's own log is followed. If not, the state comes from the logs of its peers.
    pub own_log: bool,
    /// What the node waits for, if it is joining. Not serialized.
    #[serde(skip)]
    pub wait: Option<JoinWait>,
}

impl FollowedNode {
    /// Creates a node without a seqno or a view.
    pub fn new(state: OperationalState, own_log: bool) -> Self {
        Self { state, since: None, seqno: None, members: 0, primary: false, own_log, wait: None }
    }

    /// Returns whether the node is Synced.
    pub fn is_synced(&self) -> bool {
        self.state == OperationalState::Synced
    }

    /// Returns whether the node is Synced or, if the logs show no more than that, a member of the primary component.
    pub fn is_working(&self) -> bool {
        self.is_synced() || self.state == OperationalState::Running
    }
}

/// Returns the state of every node in `document`, which must be the analysis of `model`.
pub fn followed_nodes(document: &Document, model: &ClusterModel<'_>) -> FollowedNodes {
    let histories: BTreeMap<NodeId, &NodeHistory<'_>> = model.nodes().map(|node| (node.id(), node)).collect();
    let has_observer =
        document.now.iter().any(|status| status.own_log && status.last_state.unwrap_or(status.state).is_available());
    let mut nodes = FollowedNodes::new();
    for status in &document.now {
        let node = match histories.get(&status.node) {
            Some(history) => describe_node(model, history, status, has_observer),
            // Only a status query has reached this node.
            None => FollowedNode::new(status.state, false),
        };
        // A node that has formed a cluster of its own is listed twice. It is still missing from the other one.
        if nodes.get(&status.node).is_none_or(FollowedNode::is_working) {
            nodes.insert(status.node.clone(), node);
        }
    }
    nodes
}

/// Combines the status of a node with its history. `has_observer` means that a followed node is in service, and would
/// log a change of this node.
fn describe_node(
    model: &ClusterModel<'_>,
    history: &NodeHistory<'_>,
    status: &NodeStatus,
    has_observer: bool,
) -> FollowedNode {
    let state = match status.last_state {
        // `analyze` cannot know whether a log that ends is current, whereas `follow` would have read further lines.
        Some(last_state) if has_observer && !model.is_suspected(history) => last_state,
        // Otherwise every line of a log that shows no state would cause two state changes.
        None if status.alive == Some(Liveness::GrowingLog) && history.current().is_none() => OperationalState::Unknown,
        // `follow` has seen the process run, and then disappear without a line.
        None if status.state == OperationalState::Down && history.live.is_not_running() => OperationalState::Killed,
        _ => status.state,
    };
    let interval = history.current().filter(|interval| interval.state == state);
    let has_left = state.has_ended() || matches!(state, OperationalState::Disconnected | OperationalState::Stopping);
    let view = model.current_view(history).filter(|_| !has_left);
    FollowedNode {
        state,
        since: interval.map_or(status.since.map(ReportTimestamp::instant), |interval| interval.start.at),
        seqno: model.current_seqno(history),
        members: view.map_or(0, |view| view.members.len()),
        primary: view.is_some_and(|view| view.is_primary),
        own_log: history.log.is_some(),
        wait: (state == OperationalState::Joining).then(|| JoinWait::of(model, history)).flatten(),
    }
}
