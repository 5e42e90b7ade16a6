//! Decides which guard the start of each joiner needs, from what the evidence and the earlier steps have proven.

use super::{SimulatedNode, Simulation};
use crate::state::{ClusterState, Condition, LastService, LastTransfer, Node};
use crate::steps::Steps;
use crate::{Action, ExpectedState, NodeRole, Precondition, StartGuard, Step};

/// Returns `planned` with a guard for each start of a data node, also in branches. It follows the steps `earlier`.
pub(crate) fn with_start_guards(state: &ClusterState, earlier: &[Step], planned: Vec<Step>) -> Vec<Step> {
    let mut cluster = Simulation::new(state, &[]);
    earlier.iter().for_each(|step| cluster.record(step));
    cluster.guard_starts(planned)
}

impl<'a> Simulation<'a> {
    fn guard_starts(&mut self, planned: Vec<Step>) -> Vec<Step> {
        let mut result = Vec::new();
        for mut step in planned {
            for index in 0..step.branches.len() {
                let own_steps = std::mem::take(&mut step.branches[index].steps);
                let guarded = self.before_branch(&step).guard_starts(own_steps);
                step.branches[index].steps = Step::for_branch(guarded);
            }

            for guarded in self.guard_start(step) {
                self.record(&guarded);
                result.push(guarded);
            }
        }
        result
    }

    /// Returns the steps that replace `step`. Only the start of a data node changes.
    fn guard_start(&self, step: Step) -> Vec<Step> {
        let Some(joiner) = self.unguarded_joiner(&step) else { return vec![step] };
        if step.role == NodeRole::Operator {
            return vec![Step { start_guard: Some(StartGuard::None), ..step }];
        }

        let guard = self.guard_for(joiner);
        // The other guards judge a stopped server. The safety check refuses the restart that stays without one.
        if step.action == Action::Restart && !matches!(guard, StartGuard::StateFile(_)) {
            return vec![step];
        }

        let is_running = |node: &&SimulatedNode<'_>| node.condition.accepts_connections() && !node.has_unique_writes;
        let members = self.nodes.iter().filter(is_running).filter(|node| node.node.id != joiner.node.id);
        let member = members.min_by_key(|node| node.condition != Condition::Member).map(|node| &node.node.id);
        let current = Node { condition: joiner.condition, ..joiner.node.clone() };
        let steps = Steps::new(self.state);
        // A server that restores the quorum would lose its vote in a shutdown.
        let may_stop = !joiner.is_held && step.precondition == Precondition::PrimaryComponent;
        let stop = steps.keep_stopped(&current).filter(|_| may_stop);
        steps.guarded_start(step, &current, guard, member, stop)
    }

    /// Returns the data node that `step` starts or restarts without a guard.
    pub(super) fn unguarded_joiner(&self, step: &Step) -> Option<&SimulatedNode<'a>> {
        let is_unguarded = matches!(step.action, Action::Start | Action::Restart) && step.start_guard.is_none();
        self.nodes.iter().find(|node| is_unguarded && step.nodes.contains(&node.node.id))
    }

    fn guard_for(&self, joiner: &SimulatedNode<'_>) -> StartGuard {
        let node = joiner.node;
        match joiner.data {
            DataState::Cleared => return StartGuard::StateFile(ExpectedState::Cleared),
            DataState::Joined => return StartGuard::StateFile(ExpectedState::of_any_member()),
            DataState::AsObserved => {}
        }

        if node.has_unreplicated_rows {
            return StartGuard::IstTest;
        }

        // The check would refuse, and ask for the evidence that `collect` has already found to prove nothing.
        let has_collected_member = self.state.nodes.iter().any(|peer| peer.is_collected && peer.condition.is_member());
        let is_refusal_certain = node.is_collected && (!node.has_own_history || has_collected_member);
        let is_check_useful = Steps::new(self.state).shell(&node.id).can_run_own_check() && !is_refusal_certain;
        let is_compared = self.has_bootstrapped && (node.has_own_history || joiner.doubts.is_position_known());
        // Positions that a person has compared do not show a fork among the nodes without a log.
        let is_history_known = is_compared && self.state.only_log.is_none();

        // No position shows a run without Galera, so after a comparison the check still adds the node's log.
        if node.is_data_proven || (is_compared && node.has_own_history) || (is_history_known && !is_check_useful) {
            StartGuard::StateFile(expected_state(node))
        } else if is_check_useful {
            let peers = self.state.nodes.iter().filter(|peer| is_history_known && peer.id != node.id);
            let without = peers.map(|peer| &peer.id).chain(&self.state.choices.without);
            StartGuard::OwnCheck {
                without: without.cloned().collect(),
                compared_state: is_history_known.then(|| expected_state(node)),
            }
        } else {
            StartGuard::IstTest
        }
    }
}

/// What the steps so far have done to the data directory of a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum DataState {
    AsObserved,
    Cleared,
    /// The node has become a member, so it has the data of the cluster.
    Joined,
}

/// Returns the state that the evidence leads one to expect.
fn expected_state(node: &Node) -> ExpectedState {
    // The provider resets the file when it requests a transfer.
    let has_requested_transfer = node.last_transfer != LastTransfer::Complete || node.runs.has_interrupted_sst_script;
    ExpectedState::Member {
        uuid: node.state_uuid.clone(),
        may_be_marked_safe: node.is_marked_safe || node.last_service == LastService::LastMember,
        may_lack_state: node.expects_sst() || (has_requested_transfer && !node.condition.is_member()),
        // A member that is restarted at once joins by IST, and an interrupted SST has left files of the donor.
        may_have_local_rows: !node.are_engines_known
            && !node.condition.is_member()
            && !node.runs.has_interrupted_sst_script,
        unused_since: node.evidence_end,
    }
}
