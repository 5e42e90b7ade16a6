//! Adds the planner's steps to the decision of `galera-rca bootstrap`.

use galera_rca_model::cluster::history::Reason;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::printable::printable;
use schemars::JsonSchema;
use serde::Serialize;

use super::decision::BootstrapDecision;
use crate::state::{ClusterState, Condition, Node, Origin, Position, Side, UniqueData};
use crate::{Action, Repairs, Step, plan};

/// The node to bootstrap and the steps to follow, or the reasons why no node is safe to bootstrap.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BootstrapAnswer {
    #[serde(flatten)]
    pub decision: BootstrapDecision,
    /// The nodes that were in service when their logs ended, with no evidence that they have stopped since.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub appear_running: Vec<String>,
    /// Steps for saving and comparing the data of the sides of a split brain, before any of it is discarded.
    pub compare: Vec<Step>,
    /// Steps for restarting the cluster, in order. Empty if no node can be recommended.
    pub steps: Vec<Step>,
}

impl BootstrapAnswer {
    /// Plans the steps that follow from a decision.
    pub fn new(decision: BootstrapDecision) -> Self {
        let state = stopped_cluster(&decision);
        let mut steps = plan(&state, &Repairs::none(&state)).map(|plan| plan.steps).unwrap_or_default();
        if decision.bootstrap.is_some() {
            return Self { decision, appear_running: Vec::new(), compare: Vec::new(), steps };
        }
        // The refusals say how to continue.
        steps.retain(|step| {
            step.stage == RunbookStage::Isolate && step.action != Action::Protect || step.action == Action::Compare
        });
        Self { decision, appear_running: Vec::new(), compare: steps, steps: Vec::new() }
    }

    /// Adds the nodes that appear to be running. `in_service` has the escaped names of those whose last state is available.
    pub fn with_states(mut self, in_service: &[&str]) -> Self {
        for node in self.decision.nodes.iter().filter(|node| node.stopped.is_none()) {
            let name = printable(node.name.as_bytes());
            if in_service.contains(&name.as_str()) {
                self.appear_running.push(name);
            }
        }
        self
    }
}

/// Describes the cluster as `bootstrap` sees it: all data nodes are down, and an arbitrator may still be running.
fn stopped_cluster(decision: &BootstrapDecision) -> ClusterState {
    let escape = |name: &String| printable(name.as_bytes());
    let mut nodes = Vec::new();
    for candidate in &decision.nodes {
        let side = decision.sides.iter().position(|side| side.nodes.contains(&candidate.name));
        let origin = Origin::History { reason: Reason::OtherComponent, is_likely: true };
        let unproven = candidate.position.as_ref().map(|position| Position::Current(position.seqno));
        nodes.push(Node {
            name: escape(&candidate.name),
            condition: Condition::Down,
            unique: side.map(|side| UniqueData::contested(origin, Side::Group(side))),
            position: candidate.stopped_position().or(unproven).unwrap_or_default(),
            is_marked_safe: candidate.marked_safe == Some(true),
            has_nil_state_uuid: candidate.has_nil_state_uuid,
            host: Some(candidate.host()),
            ..Node::default()
        });
    }
    let arbitrators = decision.arbitrators.iter().map(|name| Node { name: escape(name), ..Node::default() }).collect();
    ClusterState { nodes, arbitrators, bootstrap: decision.bootstrap.as_ref().map(escape), ..ClusterState::default() }
}
