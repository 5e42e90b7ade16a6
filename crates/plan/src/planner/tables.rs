//! Decides whose tables are compared at the end of a plan, and with which member.

use galera_rca_readiness::repair::Change;

use super::Planner;
use crate::state::{Condition, Node};
use crate::steps::SstJoiner;
use crate::{Action, Step};

impl Planner<'_> {
    /// Returns the steps that compare the tables of each node that is known or expected to receive an SST.
    pub(super) fn compare_tables(&self) -> Vec<Step> {
        let mut joiners = Vec::new();
        for (observed, node) in self.state.nodes.iter().filter_map(|own| Some((own, self.planned_node(own)?))) {
            let is_cleared = self.has_planned(Action::MoveDataAside, node);
            let has_data = self.has_planned(Action::Bootstrap, node) || self.has_planned(Action::ForcePrimary, node);
            if is_cleared || (observed.expects_sst() && !has_data && node.condition == Condition::Member) {
                joiners.push(self.as_sst_joiner(observed, is_cleared));
            }
        }
        joiners.extend(self.excluded_pods().iter().map(|pod| self.as_sst_joiner(pod, true)));
        self.compare_tables_of(&joiners)
    }

    /// Returns the steps that compare the tables of `joiners` with those of a member that has kept its data.
    pub(super) fn compare_tables_of(&self, joiners: &[SstJoiner]) -> Vec<Step> {
        if joiners.is_empty() {
            return Vec::new();
        }

        let is_joiner = |node: &Node| joiners.iter().any(|joiner| joiner.node.id == node.id);
        let others = || self.nodes.iter().filter(|node| !is_joiner(node));
        // A node that has joined in the course of the plan may have received an SST too.
        let has_stayed = |node: &&Node| node.condition.is_member() && !self.has_planned(Action::Start, node);
        let presumed = || self.presumed_primary().filter(|node| !is_joiner(node));
        let donor = others().find(has_stayed).or_else(|| others().find(|node| node.condition.is_member()));
        self.steps.compare_tables(joiners, donor.or_else(presumed))
    }

    pub(super) fn as_sst_joiner(&self, node: &Node, is_cleared: bool) -> SstJoiner {
        let repairs = self.known_obstacles.iter().map(|obstacle| &obstacle.repair);
        let mut repairs = repairs.chain(self.planned.iter().flat_map(|step| &step.repair));
        let gets_other_method = repairs.any(|repair| {
            let Change::SetOption(edit) = &repair.change else { return false };
            repair.nodes.contains(&node.id) && edit.new.starts_with("wsrep_sst_method") && !edit.new.contains("rsync")
        });

        let may_use_rsync = !gets_other_method && !self.steps.shell(&node.id).host.avoids_rsync;
        SstJoiner { node: node.clone(), is_cleared, may_use_rsync, has_merge: self.has_planned(Action::Merge, node) }
    }

    /// Returns whether a data node joins in the course of the plan.
    pub(super) fn has_joiner(&self) -> bool {
        let has_joined = |node: &Node| self.planned_node(node).is_some_and(|own| own.condition == Condition::Member);
        let is_joiner = |node: &&Node| !node.condition.is_member() && !self.has_planned(Action::Bootstrap, node);
        self.state.nodes.iter().filter(is_joiner).any(has_joined)
    }

    /// Returns the `observed` node as it is after the steps so far.
    fn planned_node(&self, observed: &Node) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == observed.id)
    }
}
