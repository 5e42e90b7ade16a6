//! Presents the recovery plan as the answer of `galera-rca bootstrap`.

use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::quote::node_argument;
use schemars::JsonSchema;
use serde::Serialize;

use super::Refusal;
use super::decision::BootstrapDecision;
use crate::{Action, Plan, Step};

/// The node to bootstrap or the reasons why no node is safe to bootstrap, with the recovery plan.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BootstrapAnswer {
    #[serde(flatten)]
    pub decision: BootstrapDecision,
    /// The nodes that were in service when their logs ended, with no evidence that they have stopped since.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub appear_running: Vec<String>,
    /// The steps of `plan` that save and compare the data of the sides of a split brain, before any of it is discarded.
    pub compare: Vec<Step>,
    /// The steps of `plan`, in order. Empty if no node can be recommended.
    pub steps: Vec<Step>,
    /// The plan that `galera-rca runbook` prints for the same inputs. Absent if there is nothing to repair.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plan: Option<Plan>,
}

impl BootstrapAnswer {
    /// Combines a decision with the plan for the same inputs. The node of the decision is named only if the plan
    /// bootstraps it without a decision of a person. `damaged` are the nodes whose servers cannot start with their files.
    pub fn new(mut decision: BootstrapDecision, plan: Option<Plan>, damaged: &[NodeId]) -> Self {
        let objection = decision.bootstrap.as_ref().and_then(|node| objection_of_plan(node, plan.as_ref(), damaged));
        if let Some(refusal) = objection {
            decision.refuse(refusal);
        }

        let planned = plan.as_ref().map_or(&[][..], |plan| &plan.steps);
        let (mut compare, mut steps) = (Vec::new(), Vec::new());
        if decision.bootstrap.is_some() {
            steps = planned.to_vec();
        } else if !decision.sides.is_empty() {
            let prepares_choice = |step: &&Step| {
                (step.stage == RunbookStage::Isolate && step.action != Action::Protect)
                    || step.action == Action::Compare
            };
            compare.extend(planned.iter().filter(prepares_choice).cloned());
        }

        Self { decision, appear_running: Vec::new(), compare, steps, plan }
    }

    /// Adds the nodes that appear to be running. `in_service` has those whose last state is available.
    pub fn with_states(mut self, in_service: &[NodeId]) -> Self {
        for node in self.decision.nodes.iter().filter(|node| node.stopped.is_none()) {
            let id = node.id();
            if in_service.contains(&id) {
                self.appear_running.push(id.to_string());
            }
        }
        self
    }
}

/// Returns why `node`, which is the most advanced one, must not be recommended. Returns `None` if `plan` bootstraps it
/// without a decision of a person. `damaged` are the nodes whose servers cannot start with their files.
pub fn objection_of_plan(node: &NodeId, plan: Option<&Plan>, damaged: &[NodeId]) -> Option<Refusal> {
    if damaged.contains(node) {
        let ask = format!(
            "a node with usable data, by excluding this one with --without {}. If there is none, restore a backup with \
             galera-rca runbook restore-cluster",
            node_argument(node.name())
        );
        return Some(Refusal::new(format!("{node} is the most advanced node, but its files are damaged"), ask));
    }

    let Some(plan) = plan else {
        let doubt = format!("{node} has the highest known position, but the logs show no outage");
        return Some(Refusal::new(doubt, "fresh copies of the logs and state files of all nodes"));
    };
    if plan.bootstrapped_node() == Some(node) {
        return None;
    }

    let (reason, ask) = match plan.steps.last().map(|step| step.action) {
        Some(Action::Decide) => ("a person must decide which data to keep", "the decision that the plan asks for"),
        Some(Action::Collect) => ("the recovery plan needs more evidence", "the evidence that the plan asks for"),
        _ => ("the recovery plan restores the cluster in another way", "new evidence if the steps of the plan fail"),
    };
    Some(Refusal::new(format!("{node} has the highest known position, but {reason}"), ask))
}
