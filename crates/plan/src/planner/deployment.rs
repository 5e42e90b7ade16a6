//! Decides when a plan uses the plays of Kolla-Ansible, and stops the units that would restart its containers.

use std::ops::ControlFlow::{self, Continue};

use galera_rca_rules::tables::RunbookStage;
use galera_rca_rules::tables::platform::Operation;

use super::situation::Situation;
use super::{Planner, is_trusted};
use crate::Action;
use crate::Step;
use crate::fault::RemedyStep;
use crate::state::{Condition, Node};
use crate::steps::Steps;

impl Planner<'_> {
    /// Returns whether a unit may start the node's container at any time, although the evidence shows it as exited.
    pub(super) fn is_restarted_by_unit(&self, node: &Node) -> bool {
        self.steps.shell(&node.id).host.platform.is_kolla() && !node.is_host_unreachable
    }

    /// Returns whether the plan stops all such units in order to bootstrap the cluster.
    pub(super) fn stops_all_units(&self) -> bool {
        self.situation == Situation::Stopped && self.steps.platform().is_kolla()
    }

    /// Checks that no node is Primary, and then stops the units. `mariadb-recovery` does not stop one that is between
    /// two starts.
    pub(super) fn stop_all_units(&mut self) {
        let steps = self.steps;
        let nodes = self.select(|node| self.is_restarted_by_unit(node) && !self.has_planned(Action::Stop, node));
        if !self.state.is_keep_chosen() {
            for node in &nodes {
                self.push(Step { stage: RunbookStage::Confirm, ..steps.check_not_primary(node) });
            }
        }
        for node in &nodes {
            let stop = if node.condition.accepts_connections() { Steps::stop } else { Steps::stop_starting };
            let stop = stop(steps, node, RunbookStage::Fix, ", so that nothing restarts it during the bootstrap");
            self.push(stop.outlined("Stop {nodes}."));
        }
    }

    /// Returns whether the recovery play is safe and works. It needs every host, starts every node with the data that it
    /// has, and takes the highest seqno whatever its state UUID is.
    pub(super) fn can_use_recovery_play(&self) -> bool {
        let state = self.state;
        let Some(uuid) = state.state_uuid.as_deref() else { return false };
        let takes_part = |node: &Node| {
            is_trusted(node)
                && node.host.is_some()
                && !(node.is_host_unreachable || node.is_new || node.lacks_state_file || node.has_nil_state_uuid)
                && node.seqno_before_restore.is_none()
                && node.position.at_stop().is_none_or(|position| &*position.uuid == uuid)
        };
        self.steps.platform().supports(Operation::BootstrapHighest)
            && state.choices.without.is_empty()
            && !state.may_lack_nodes
            && self.does_highest_seqno_decide()
            && self.nodes.iter().all(takes_part)
    }

    /// Restores the stopped cluster with the recovery play.
    pub(super) fn run_recovery_play(&mut self) -> ControlFlow<()> {
        let (steps, nodes) = (self.steps, self.nodes.clone());
        self.clean_up_after_transfers();
        nodes.iter().for_each(|node| self.push(steps.check_state_uuid(node)));
        self.record(steps.run_recovery_play());
        for node in &nodes {
            self.push(steps.wait(node, "Wait for the node to join.").joining(nodes.len()).omitted_from_outline());
        }
        // The play has created each container anew.
        for node in &mut self.nodes {
            (node.has_bootstrap_container, node.needs.has_pending_change) = (false, false);
        }
        Continue(())
    }

    /// Replaces the containers that an interrupted recovery has left. The play starts every node that is stopped, so all
    /// others must have joined.
    pub(super) fn replace_bootstrap_containers(&mut self) {
        let steps = self.steps;
        for node in self.select(|node| node.has_bootstrap_container) {
            // The play refuses to run while a server answers without being Synced.
            let must_stop = !node.condition.is_member() && node.condition != Condition::Down;
            if must_stop {
                self.push(steps.stop_starting(&node, RunbookStage::Rejoin, ""));
            }
            self.push(steps.replace_bootstrap_container(&node));
            self.push_join(steps.wait(&node, "Wait for the node to join.").omitted_from_outline());
        }
    }

    /// Returns whether a remedy only guesses at the bootstrap setting of a container that the plan replaces.
    pub(super) fn is_settled_by_replacement(&self, remedy: &RemedyStep) -> bool {
        let is_replaced = |node: &Node| node.has_bootstrap_container && remedy.nodes.contains(&node.id);
        remedy.repair.is_none()
            && remedy.option.as_deref() == Some("wsrep_cluster_address")
            && self.nodes.iter().any(is_replaced)
    }
}
