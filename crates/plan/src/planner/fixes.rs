//! Places the repair of each fault: now, while its server is stopped, or after the data has been saved.

use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;

use super::situation::Situation;
use super::{Planner, append, is_trusted, must_rejoin};
use crate::fault::{OpenFault, RemedyStep};
use crate::state::{Condition, Node};
use crate::steps::Steps;
use crate::{Action, Precondition, Step};

impl Planner<'_> {
    /// Repairs `faults`, and removes what keeps the selected nodes from joining.
    pub(super) fn fix(&mut self, faults: &[&OpenFault], is_selected: impl Fn(&Node) -> bool) {
        self.remove_bootstrap_settings(&is_selected);
        // A repair could bring the two sides together, and the server would then make the choice.
        if self.situation == Situation::Undecided && !self.state.is_comparison {
            self.fix_before_choice();
            return;
        }

        for fault in faults {
            let fixes = self.fixes_of(fault);
            let changed: Vec<NodeId> = fixes.iter().flat_map(|fix| fix.nodes.clone()).collect();
            for fix in fixes {
                self.schedule_fix(fix);
            }
            if fault.changes_tls_files {
                self.reload_tls_files(fault, &changed);
            }
        }

        for step in self.reset_desync() {
            self.push_fix(step);
        }
        for node in self.select(|node| node.is_masked() && is_selected(node)) {
            self.push_fix(self.steps.unmask(&node));
        }
    }

    /// Appends the fixes that are safe while a person has not chosen the data to keep.
    fn fix_before_choice(&mut self) {
        let state = self.state;
        // The correction of a setting starts no server, and is needed whichever data is kept. The same is true of space
        // on a node that has left the cluster.
        let has_left =
            |id: &NodeId| state.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Detached);
        let is_needed =
            |fault: &&OpenFault| fault.difference.is_some() || (fault.is_shortage && fault.nodes.iter().all(has_left));

        for fault in self.faults.iter().filter(is_needed) {
            for fix in self.fixes_of(fault) {
                if fix.precondition != Precondition::NodeStopped {
                    self.push(fix);
                }
            }
        }
    }

    /// Appends a fix, or postpones it to the part of the plan in which it is safe and can work.
    fn schedule_fix(&mut self, fix: Step) {
        let is_arbitrator = |id: &NodeId| self.state.arbitrators.iter().any(|node| node.id == *id);
        let repairs_arbitrator =
            fix.action == Action::Fix && !fix.nodes.is_empty() && fix.nodes.iter().all(is_arbitrator);

        // garbd has no cluster to join before the bootstrap.
        if repairs_arbitrator && self.situation == Situation::Stopped {
            self.arbitrator_fixes.push(Step { stage: RunbookStage::Rejoin, ..fix });
        } else if self.endangers_unique_data(fix.risk, &fix.nodes)
            || self.changes_files_to_save(&fix)
            || self.may_start_unsaved_node(&fix)
        {
            self.fixes_after_saving.push(Step { stage: RunbookStage::Rejoin, ..fix });
        } else if fix.precondition == Precondition::NodeStopped {
            self.push_offline_fix(fix);
        } else {
            self.push_fix(fix);
        }
    }

    /// Makes the running servers among `changed` load the TLS files that the fixes of `fault` have replaced.
    fn reload_tls_files(&mut self, fault: &OpenFault, changed: &[NodeId]) {
        let keeps_running = |node: &Node| node.condition.is_member() || node.condition == Condition::NonPrimary;
        for node in self.select(|node| keeps_running(node) && changed.contains(&node.id)) {
            self.push_fix(self.steps.reload_tls(&node));
        }

        // The reloads after a typed repair are planned together with all others.
        if fault.remedies.iter().all(|remedy| remedy.repair.is_none()) {
            for arbitrator in &mut self.arbitrators {
                arbitrator.needs.restart |= changed.contains(&arbitrator.id);
            }
        }
    }

    /// Appends a repair. It may let nodes reconnect, so those whose data must be saved are stopped first, and so are
    /// those that would form a primary component with older data.
    pub(super) fn push_fix(&mut self, fix: Step) {
        // The nodes of a comparison are connected already.
        if !self.state.is_comparison {
            self.stop_diverged_nodes(RunbookStage::Fix, Condition::may_connect);
        }
        let has_member = self.nodes.iter().any(|node| node.condition.is_member());
        if !has_member && self.nodes.iter().any(Node::may_have_restarted_since_last_view) {
            self.stop_outdated_survivors(RunbookStage::Fix);
        }
        self.push(fix);
    }

    /// Appends a repair of files that a server uses, after the stop of that server. On a member, it is postponed.
    fn push_offline_fix(&mut self, fix: Step) {
        let mut remaining = fix.nodes.clone();
        for node in self.select(|node| fix.nodes.contains(&node.id)) {
            match node.condition {
                Condition::Member | Condition::PresumedMember if is_trusted(&node) => {
                    remaining.retain(|id| *id != node.id);
                    self.offline_fixes
                        .push(Step { stage: RunbookStage::Rejoin, ..fix.clone() }.on(fix.role, &[node.id]));
                }
                Condition::Joining if node.has_running_transfer() && is_trusted(&node) => {
                    remaining.retain(|id| *id != node.id);
                    self.fixes_after_failed_transfer
                        .push(Step { stage: RunbookStage::Rejoin, ..fix.clone() }.on(fix.role, &[node.id]));
                }
                Condition::Unknown => {}
                Condition::Down => self.ensure_stopped(&node, RunbookStage::Fix),
                Condition::Joining => self.push(self.steps.stop_starting(&node, RunbookStage::Fix, "")),
                _ => self.push(self.steps.stop(&node, RunbookStage::Fix, "")),
            }
        }

        if fix.nodes.is_empty() || !remaining.is_empty() {
            self.push_fix(fix.clone().on(fix.role, &remaining));
        }
    }

    /// Stops the nodes in the given conditions that may have writes that the cluster lacks.
    pub(super) fn stop_diverged_nodes(&mut self, stage: RunbookStage, is_affected: fn(Condition) -> bool) {
        for node in self.select(|node| node.unique.is_some() && is_affected(node.condition)) {
            self.push(self.steps.stop(&node, stage, ", so that it cannot rejoin before its data is saved"));
        }
    }

    /// Returns the steps that reset `wsrep_desync` on the members that still have it.
    fn reset_desync(&mut self) -> Vec<Step> {
        let can_reset = self.situation.has_primary_component();
        let mut resets = Vec::new();
        for node in self.nodes.iter_mut().filter(|node| can_reset && node.is_desynced && is_trusted(node)) {
            node.is_desynced = false;
            append(&mut resets, self.steps.reset_desync(node));
        }
        resets
    }

    /// Returns whether a fix changes the files of nodes that lack tables, and whose data the plan saves as it is.
    fn changes_files_to_save(&self, fix: &Step) -> bool {
        let is_rebuilt =
            |id: &NodeId| self.nodes.iter().any(|node| node.id == *id && node.needs.lacks_tables && !is_trusted(node));
        fix.precondition == Precondition::NodeStopped && !fix.nodes.is_empty() && fix.nodes.iter().all(is_rebuilt)
    }

    /// Returns whether a fix installs packages, whose scripts can start a server, on nodes whose data must be saved first.
    fn may_start_unsaved_node(&self, fix: &Step) -> bool {
        fix.installs.is_some() && self.endangers_unique_data(Risk::DataLoss, &fix.nodes)
    }

    fn endangers_unique_data(&self, risk: Risk, ids: &[NodeId]) -> bool {
        risk == Risk::DataLoss && self.nodes.iter().any(|node| node.unique.is_some() && ids.contains(&node.id))
    }

    /// Returns the fixes of a fault, with their alternatives as branches. Those that need a primary component are
    /// postponed if there is none.
    fn fixes_of(&mut self, fault: &OpenFault) -> Vec<Step> {
        let steps = self.steps;
        let mut fixes: Vec<Step> = Vec::new();

        for remedy in &fault.remedies {
            let as_steps = || steps.remedy(remedy, RunbookStage::Fix, Action::Fix);
            match remedy.kind {
                RemedyKind::Fix if self.is_settled_by_replacement(remedy) => {}
                RemedyKind::Fix if remedy.is_online && !self.has_primary_component() => {
                    self.online_fixes.extend(steps.remedy(remedy, RunbookStage::Rejoin, Action::Fix));
                }
                RemedyKind::Fix => fixes.extend(as_steps()),
                // An alternative cannot be postponed, because the node may not start until the cause is fixed.
                RemedyKind::Alternative if remedy.is_online && !self.can_run_sql(&remedy.nodes) => {}
                RemedyKind::Alternative if self.endangers_unique_data(remedy.risk, &remedy.nodes) => {}
                RemedyKind::Alternative => append_alternative(&mut fixes, "Alternative:", as_steps()),
                RemedyKind::Stop => {
                    if let Some(stop) = self.stop_of_member(&remedy.nodes)
                        && let Some(fix) = fixes.pop()
                    {
                        fixes.push(fix.unless(CONTINUE_WITHOUT_MEMBER, vec![stop, steps.collect()]));
                    }
                }
                RemedyKind::StopArbitrator if self.arbitrators.is_empty() => {
                    fixes.push(Steps::stop_unknown_arbitrator())
                }
                RemedyKind::StopArbitrator => {
                    let running = self.arbitrators.iter().filter(|node| node.condition != Condition::Down);
                    fixes.extend(running.map(|node| Step { stage: RunbookStage::Fix, ..steps.stop_arbitrator(node) }));
                }
                _ if self.lacks_nodes_for(remedy) && remedy.kind.is_left_to_planner(remedy.risk) => {
                    let last_resort = Steps::defer_to_complete_plan(remedy);
                    append_alternative(&mut fixes, "If that does not help:", vec![last_resort]);
                }
                _ if self.lacks_nodes_for(remedy) => fixes.extend(as_steps()),
                RemedyKind::ResetDesync => fixes.extend(self.reset_desync()),
                _ => {}
            }
        }
        fixes
    }

    /// Returns the stop of the only node in `ids`, if it is a member and the primary component has another one.
    fn stop_of_member(&self, ids: &[NodeId]) -> Option<Step> {
        let donors = self.donors();
        let node = self.nodes.iter().find(|node| ids == std::slice::from_ref(&node.id) && donors.contains(&node.id))?;
        (donors.len() > 1).then(|| self.steps.stop_member(node, RunbookStage::Fix))
    }

    /// Returns whether the planner cannot generate the steps for a remedy, because the evidence does not name its nodes
    /// or, for a rebuild, does not show their state.
    fn lacks_nodes_for(&self, remedy: &RemedyStep) -> bool {
        let is_unknown = |id: &NodeId| {
            self.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Unknown && !must_rejoin(node))
        };
        match remedy.kind {
            RemedyKind::Rebuild if !remedy.nodes.is_empty() => remedy.nodes.iter().all(is_unknown),
            RemedyKind::Restart | RemedyKind::Rebuild | RemedyKind::Discard => {
                remedy.nodes.is_empty() && !self.nodes.iter().any(must_rejoin)
            }
            RemedyKind::ResetDesync => !self.state.nodes.iter().any(|node| node.is_desynced),
            _ => false,
        }
    }
}

const CONTINUE_WITHOUT_MEMBER: &str = "If that takes too long, the other members can continue without this node:";

/// Adds `alternative` as a branch of the last fix, with `text` as its condition. Appends it if there is no fix.
fn append_alternative(fixes: &mut Vec<Step>, text: &str, alternative: Vec<Step>) {
    match fixes.pop() {
        Some(fix) => fixes.push(fix.unless(text, alternative)),
        None => fixes.extend(alternative),
    }
}
