//! Ends a plan with the checks of its result, and with what to do if one of them fails.

use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::{Planner, append, ids};
use crate::fault::OpenFault;
use crate::state::{Condition, Node};
use crate::steps::Steps;
use crate::{Action, NodeRole, Step};

impl Planner<'_> {
    pub(super) fn verify(&mut self) {
        let steps = self.steps;
        let mut checks = self.checks_of_all_nodes();
        let Some(last) = checks.pop() else { return };

        let last = self.offer_restarts(last);
        let (mut last, decision) = self.offer_rebuilds(last);
        if self.may_leave_differences() {
            last = last.unless(RESOLVE_DIFFERENCES, Vec::new());
        }
        if self.may_leave_node_stopped() {
            last = last.or_else(START_UNKNOWN_NODE, vec![steps.collect()]);
        }
        let comparison = self.compare_tables();
        if comparison.is_empty() && self.has_joiner() {
            last = last.unless(COMPARE_AFTER_SST, Vec::new());
        }
        checks.push(last);

        self.push_with_cluster_size(checks);
        self.planned.extend(steps.verify_roles());
        self.planned.extend(comparison);
        self.check_known_difference();
        self.planned.extend(decision);
    }

    /// Returns the checks that each node is a healthy member. Consecutive nodes with the same check share a step.
    fn checks_of_all_nodes(&self) -> Vec<Step> {
        let mut checks = Vec::new();
        for node in &self.nodes {
            append(&mut checks, self.steps.verify(node));
        }

        if checks.len() > 1 {
            checks = checks.into_iter().map(|step| step.clone().on(NodeRole::Member, &step.nodes)).collect();
        }
        checks
    }

    /// Returns whether nothing suggests that the next start of a node is a bootstrap.
    fn joins_at_start(&self, node: &Node) -> bool {
        let shell = self.steps.shell(&node.id);
        !shell.may_have_bootstrap_flag() && shell.bootstrap_settings().is_empty()
    }

    /// Adds the branch to `check` that restarts the members for which a fault suggests that.
    fn offer_restarts(&self, check: Step) -> Step {
        // A member is restarted only while another one keeps the primary component alive.
        if self.donors().len() <= 1 {
            return check;
        }

        let may_need_restart =
            |node: &Node| node.needs.restart && !node.needs.has_pending_change && node.condition.is_member();
        let members = self.select(|node| may_need_restart(node) && self.joins_at_start(node));
        if members.is_empty() {
            return check;
        }

        let text = format!(
            "If the problem persists on {}, or a changed option needs a restart:",
            format_name_list(&ids(&members))
        );
        check.unless(text, members.iter().flat_map(|node| self.restart(node)).collect())
    }

    /// Adds the branches to `check` that rebuild the members whose data is in doubt. If one is damaged and nobody has
    /// chosen the data to keep, returns a decision in addition to the unchanged `check`.
    fn offer_rebuilds(&self, mut check: Step) -> (Step, Option<Step>) {
        let is_doubtful = |node: &&Node| node.condition.is_member() && (node.is_damaged() || node.may_need_rebuild());
        let doubtful: Vec<&Node> = self.state.nodes.iter().filter(is_doubtful).collect();
        let doubtful_ids: Vec<NodeId> = doubtful.iter().map(|node| node.id.clone()).collect();
        if doubtful.is_empty() {
            return (check, None);
        }

        if self.state.choices.keep.is_some() {
            let is_left = |node: &Node| node.may_need_rebuild() && doubtful_ids.contains(&node.id);
            let can_rebuild = |node: &Node| self.joins_at_start(node) && !self.has_planned(Action::MoveDataAside, node);
            for node in self.select(|node| is_left(node) && can_rebuild(node)) {
                let text = format!("If the problem persists on {}, rebuild it:", node.id);
                check = check.unless(text, self.rebuild(&node));
            }
            return (check, None);
        }

        let donor = self.donors().into_iter().find(|id| !doubtful_ids.contains(id));
        let option = self.steps.describe_rebuild_option(&doubtful_ids, donor.as_ref());
        if doubtful.iter().any(|node| node.is_damaged()) {
            let text =
                format!("Decide whether the damage is confirmed, because the server is still a member. {option}");
            (check, Some(Step::new(RunbookStage::Verify, Action::Decide, text)))
        } else {
            (check.unless(format!("If the fix does not help, an SST does. {option}"), Vec::new()), None)
        }
    }

    /// Returns whether an inconsistency of unknown origin may outlast the plan, because no node is rebuilt.
    fn may_leave_differences(&self) -> bool {
        let has_rebuild = self.planned.iter().any(|step| step.action == Action::MoveDataAside);
        let may_still_differ = |fault: &OpenFault| fault.is_inconsistency && fault.difference.is_none();

        !has_rebuild && !self.state.is_comparison && self.faults.iter().any(may_still_differ)
    }

    /// Returns whether the plan starts no server, and repairs a node whose state or name the evidence does not show. No
    /// step could start such a node.
    fn may_leave_node_stopped(&self) -> bool {
        let has_start =
            self.planned.iter().any(|step| matches!(step.action, Action::Start | Action::Restart | Action::Bootstrap));
        let is_unknown =
            |id: &NodeId| self.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Unknown);
        let is_on_unknown_node = |fix: &Step| {
            fix.action == Action::Fix
                && fix.role != NodeRole::Operator
                && (fix.nodes.is_empty() || fix.nodes.iter().any(is_unknown))
        };

        !has_start && !self.state.is_comparison && self.planned.iter().any(is_on_unknown_node)
    }

    /// Appends the last checks, each with the cluster size that it expects.
    fn push_with_cluster_size(&mut self, checks: Vec<Step>) {
        let size =
            self.nodes.iter().chain(&self.arbitrators).filter(|node| node.condition == Condition::Member).count();
        let is_size_known = size > 1 && size == self.state.nodes.len() + self.arbitrators.len();

        for check in checks {
            let mut step = check.joining(size);
            if !is_size_known {
                "every node reports Primary, Synced and the full cluster size".clone_into(&mut step.check);
            }
            self.planned.push(step);
        }
    }

    /// Compares the nodes for the first difference that a fault describes. If the plan has rebuilt all nodes that had
    /// every change, a person first repeats the skipped ones.
    fn check_known_difference(&mut self) {
        let Some(difference) = self.faults.iter().find_map(|fault| fault.difference.as_ref()) else { return };

        let complete = self.select(|node| difference.complete.contains(&node.id));
        if !complete.is_empty() && complete.iter().all(|node| self.has_planned(Action::MoveDataAside, node)) {
            self.planned.push(Steps::repeat_skipped_changes(difference));
        }
        self.planned.push(Steps::compare_nodes(difference));
    }
}

const RESOLVE_DIFFERENCES: &str = "Synced does not prove that the data is equal. If `galera-rca compare` reports \
                                   differences, repeat it with `--runbook --keep NODE` for the node that is right. It \
                                   then prints the steps that repair the others.";

const COMPARE_AFTER_SST: &str = "If a node has received an SST, run `galera-rca compare` before clients return to it. \
                                 Synced does not prove that it has every table.";

const START_UNKNOWN_NODE: &str = "If a server is not running, do not start it yet, because these logs do not show whether that \
                                  is safe. A plan from the evidence of all nodes starts it:";
