//! Brings the remaining nodes and arbitrators back into the primary component.

use std::ops::ControlFlow::{self, Break, Continue};

use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::isolation::stops_writes_for_choice;
use super::situation::Situation;
use super::{Planner, append, ids, is_absent, is_trusted, must_rejoin};
use crate::fault::{Basis, OpenFault, Recurrence, RemedyStep};
use crate::state::{Condition, KeepBasis, LastService, LastTransfer, Node};
use crate::steps::Steps;
use crate::{Action, NodeRole, Outline, Question, Step};

fn needs_start(arbitrator: &Node) -> bool {
    is_absent(arbitrator) || (arbitrator.has_missed_death && arbitrator.condition != Condition::Member)
}

impl<'a> Planner<'a> {
    /// Rejoins the nodes one at a time, those with trusted data first. Ends the plan if one cannot rejoin yet.
    pub(super) fn rejoin(&mut self) -> ControlFlow<()> {
        let steps = self.steps;
        if self.lacks_intact_donor() {
            return self
                .ask_for_source("No member has data that is known to be intact, so there is no donor for an SST.");
        }

        self.check_logged_member();
        self.await_untrusted_joiners()?;
        self.stop_untrusted_nodes();
        self.allow_writes_after_choice();
        self.prepare_cluster_for_joins();
        self.clean_up_after_transfers();

        let mut untrusted = self.select(|node| !is_trusted(node));
        // A StatefulSet creates its pods in its own order, so all volumes must be ready before the first start.
        if !steps.has_stateful_set() {
            self.rejoin_trusted_nodes();
        }

        for node in &untrusted {
            self.examine_if_unexplained(node);
        }
        let unseen = Vec::from_iter(untrusted.extract_if(.., |node| !self.state.has_evidence_of(node)));
        self.nodes.retain(|node| unseen.iter().all(|other| other.id != node.id));
        untrusted.extend(self.excluded_pods());
        if !self.clear_data(&untrusted) {
            return Break(());
        }

        if steps.has_stateful_set() {
            self.start_pods();
        }
        for node in self.select(|node| !is_trusted(node) && !node.has_bootstrap_container) {
            self.push_join(steps.start(&node, Some(&self.known_donors())));
        }
        self.replace_bootstrap_containers();

        self.merge_unique_data(&untrusted);
        self.ask_for_evidence_of(&unseen)
    }

    /// Ends the plan if a node whose data it would replace is in the middle of a join. The evidence cannot show how that
    /// ends, and an IST that completes makes the node a member.
    fn await_untrusted_joiners(&mut self) -> ControlFlow<()> {
        let is_untrusted = |id: &NodeId| self.nodes.iter().any(|node| node.id == *id && !is_trusted(node));
        let joiners = self.state.nodes.iter().filter(|node| node.is_join_under_way() && is_untrusted(&node.id));
        let joiners = Vec::from_iter(joiners.map(|node| node.id.clone()));
        if joiners.is_empty() {
            return Continue(());
        }

        self.obstacles.push(format!("The evidence ends while {} is joining.", format_name_list(&joiners)));
        self.push(self.steps.collect());
        Break(())
    }

    /// Ends the plan if there are `unseen` nodes, whose data may differ although no evidence is from them.
    fn ask_for_evidence_of(&mut self, unseen: &[Node]) -> ControlFlow<()> {
        if unseen.is_empty() {
            return Continue(());
        }

        let names = format_name_list(&ids(unseen));
        self.obstacles.push(format!("No evidence is from {names}, which may have data that the cluster lacks."));
        self.push(Steps::keep_unseen_out(&ids(unseen)));
        self.push(self.steps.collect());
        Break(())
    }

    /// Returns whether a node must rejoin, although all members are damaged and nobody has chosen the data of one.
    fn lacks_intact_donor(&self) -> bool {
        let mut members = self.state.nodes.iter().filter(|node| node.condition.is_member()).peekable();
        let has_no_intact_member = members.peek().is_some() && members.all(|node| node.is_damaged());

        has_no_intact_member && self.state.choices.keep.is_none() && self.nodes.iter().any(must_rejoin)
    }

    /// Checks that a member is still Primary, if only the logs show that and a server is about to be started beside it.
    fn check_logged_member(&mut self) {
        let needs_start = |node: &Node| {
            !is_trusted(node)
                || (must_rejoin(node) && !matches!(node.condition, Condition::Joining | Condition::NonPrimary))
        };
        let is_checked = self.planned.iter().any(|step| step.question == Some(Question::IsSynced));
        let is_any_observed = self.state.nodes.iter().any(|node| node.is_observed);
        if is_checked || is_any_observed || self.state.choices.keep.is_some() || !self.nodes.iter().any(needs_start) {
            return;
        }

        let is_stable_member = |node: &Node| {
            let is_stable = !node.is_refused_by_supervisor && !node.depends_on_crashed_peers;
            node.condition == Condition::Member && is_trusted(node) && is_stable
        };
        if let Some(member) = self.select(is_stable_member).first() {
            append(&mut self.planned, self.steps.check_logged_member(member));
        }
    }

    /// Stops the servers whose data an SST must replace.
    fn stop_untrusted_nodes(&mut self) {
        let steps = self.steps;
        let must_stop = |node: &Node| !is_trusted(node) && node.condition != Condition::Down;
        for node in self.select(|node| must_stop(node) && self.state.may_stop(node)) {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            let reason = if node.condition.is_member() { ", so that it cannot become a donor" } else { "" };
            self.push(stop(steps, &node, RunbookStage::Rejoin, reason));
        }
    }

    /// Lets the remaining members take writes again, if they were read-only while a person chose the data.
    fn allow_writes_after_choice(&mut self) {
        let state = self.state;
        let was_person_asked = state.choices.keep.is_some() && state.keep_basis != KeepBasis::Inferred;
        if !was_person_asked || self.situation == Situation::Stopped {
            return;
        }

        for node in &state.nodes {
            let was_read_only = stops_writes_for_choice(node, state);
            if was_read_only && self.donors().contains(&node.id) {
                self.push(self.steps.allow_writes(node));
            }
        }
    }

    /// Makes the fixes that had to wait for a primary component, and restarts the arbitrators that need it.
    fn prepare_cluster_for_joins(&mut self) {
        for fix in std::mem::take(&mut self.online_fixes) {
            let member = Vec::from_iter(self.donors().into_iter().take(1));
            self.push(fix.on(NodeRole::Member, &member));
        }

        // A joiner that garbd refuses can cost the members their quorum.
        for arbitrator in self.arbitrators.clone().iter().filter(|node| node.needs.restart && !needs_start(node)) {
            self.push(self.steps.restart_arbitrator(arbitrator));
        }
    }

    /// Has a person look for what keeps a node out, if no input is from it and no step repairs or examines it.
    pub(super) fn examine_if_unexplained(&mut self, node: &Node) {
        let is_unseen = self.state.nodes.iter().any(|observed| observed.id == node.id && observed.is_unseen_and_out());

        // A death does not explain why the server has not come back.
        let is_diagnosed = self.faults.iter().any(|fault| {
            let is_only_start = |remedy: &RemedyStep| {
                matches!(remedy.kind, RemedyKind::Investigate | RemedyKind::Start | RemedyKind::Prevention)
            };
            !matches!(fault.basis, Basis::Effect | Basis::Comparison)
                && fault.nodes.contains(&node.id)
                && !fault.remedies.iter().all(is_only_start)
        });
        let is_repaired = self.planned.iter().any(|step| {
            step.action == Action::Fix && step.repair.is_some() && step.nodes == std::slice::from_ref(&node.id)
        });

        if !is_unseen || is_diagnosed || is_repaired || !node.holds.is_empty() {
            return;
        }

        match self.fault_of_observer().filter(|_| node.condition == Condition::Unreachable) {
            Some(fault) => self.investigate_now(fault),
            None => self.push(Steps::examine_unseen(node)),
        }
    }

    /// Returns the proven fault through which the nodes without quorum have lost their peers. To such a node, healthy peers
    /// seem unreachable.
    fn fault_of_observer(&self) -> Option<&'a OpenFault> {
        let is_non_primary =
            |id: &NodeId| self.state.nodes.iter().any(|node| node.id == *id && node.condition == Condition::NonPrimary);
        let faults = self.faults;
        faults
            .iter()
            .find(|fault| fault.is_proven && fault.explains_lost_contact && fault.nodes.iter().all(is_non_primary))
    }

    /// Appends the searches for the cause of a fault, and shows them in FIX.
    fn investigate_now(&mut self, fault: &OpenFault) {
        for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Investigate) {
            for step in self.steps.remedy(remedy, RunbookStage::Rejoin, Action::Inspect) {
                self.push(Step { outline: Outline::Text, ..step });
            }
        }
    }

    /// Asks for the files of the nodes without a log that are not known to be in the component that runs now.
    pub(super) fn examine_members_left_behind(&mut self) {
        let has_member = self.state.nodes.iter().any(|node| node.condition.is_member() && node.host.is_some());
        let is_left_behind = |node: &Node| has_member && node.condition == Condition::Unknown && node.host.is_none();
        for node in self.select(is_left_behind) {
            // The plan does not bring the node back, so its last check must not wait for that.
            self.nodes.retain(|other| other.id != node.id);
            let text = format!(
                "Check {}, whose state no evidence shows. Unless it is Primary, keep it stopped: \
                 a runbook with its files checks for newer data, and plans its rejoin.",
                node.id
            );
            let step = Step::new(RunbookStage::Rejoin, Action::Protect, text).on(NodeRole::Joiner, &[node.id]);
            self.push(Step { outline: Outline::Text, ..step });
        }
    }

    /// Appends a step after which its node must be in one cluster with all members so far.
    pub(super) fn push_join(&mut self, step: Step) {
        let is_other_member = |node: &Node| node.condition == Condition::Member && !step.nodes.contains(&node.id);
        let others = self.nodes.iter().filter(|node| is_other_member(node) && is_trusted(node)).count();
        // A node that is already starting may be the only one. Beside another member, it would be a second cluster.
        let has_other = self.nodes.iter().any(|node| node.condition.is_member() && !step.nodes.contains(&node.id));
        let size = if step.action == Action::Wait && !has_other { 1 } else { others.max(1) + 1 };
        self.push(step.joining(size));
    }

    /// Returns the donors, or none if a node in an unknown state may be one too.
    fn known_donors(&self) -> Vec<NodeId> {
        let has_unknown_nodes = self.nodes.iter().any(|node| node.condition == Condition::Unknown);
        if has_unknown_nodes { Vec::new() } else { self.donors() }
    }

    fn rejoin_trusted_nodes(&mut self) {
        let mut joiners = self.select(|node| must_rejoin(node) && is_trusted(node) && !node.has_bootstrap_container);
        // Nodes that are already joining come first, and those whose start may fail again come last.
        joiners.sort_by_key(|node| {
            (
                !matches!(node.condition, Condition::Joining | Condition::NonPrimary),
                node.is_unseen_and_out(),
                node.needs.restart,
                node.is_host_unreachable,
            )
        });
        self.rejoin_in_order(&joiners);
    }

    pub(super) fn rejoin_in_order(&mut self, joiners: &[Node]) {
        if joiners.iter().any(|node| node.needs.is_failing_to_start && node.last_transfer != LastTransfer::Complete) {
            self.wait_for_donors();
        }
        for node in joiners.iter().filter(|node| node.may_lack_galera_options && node.condition == Condition::Down) {
            self.push(Steps::check_galera_options(node));
        }

        for node in joiners {
            self.rejoin_node(node);
        }
    }

    /// Waits for the members that may still be working on a transfer that has failed.
    fn wait_for_donors(&mut self) {
        let was_running = |node: &Node| !self.has_planned(Action::Bootstrap, node);
        let members = self.select(|node| node.condition == Condition::Member && is_trusted(node) && was_running(node));

        for member in members {
            // `push` would treat the wait as a rejoin, and forget that the member needs a restart.
            append(&mut self.planned, self.steps.wait_for_donor(&member));
        }
    }

    /// Appends the steps after which one node is a member.
    fn rejoin_node(&mut self, node: &Node) {
        let steps = self.steps;
        self.examine_if_unexplained(node);
        self.stop_unseen_start(node);

        let is_cleared = self.prepare_for_sst(node);
        if is_cleared || !is_trusted(node) {
            self.push_join(steps.start(node, Some(&self.known_donors())));
            return;
        }

        let keeps_data = node.condition == Condition::Down && !node.may_need_rebuild();
        if keeps_data && let Some(start) = steps.start_at_position(node) {
            start.into_iter().for_each(|step| self.push_join(step));
            return;
        }

        let mut join = match node.condition {
            Condition::Joining => vec![self.wait_for_start(node)],
            Condition::NonPrimary if !node.needs.restart => vec![
                steps
                    .wait(node, "Wait for the node to reconnect to the primary component.")
                    .outlined("Wait for {nodes} to join, or restart after a minute.")
                    .or_else("If it is still non-Primary after a minute:", self.restart(node)),
            ],
            Condition::NonPrimary | Condition::Detached => steps.restart(node),
            _ => vec![steps.start(node, None)],
        };

        let may_rebuild = node.may_need_rebuild() && self.state.has_evidence_of(node);
        if let Some(start) = join.pop_if(|last| may_rebuild && last.action != Action::Wait) {
            join.push(start.or_else(REBUILD_IF_START_FAILS, self.rebuild(node)));
        }
        join.into_iter().for_each(|step| self.push_join(step));
    }

    /// Returns the steps of a branch that restarts a server. The log of another node allows only a new plan.
    pub(super) fn restart(&self, node: &Node) -> Vec<Step> {
        if self.state.may_stop(node) { self.steps.restart(node) } else { vec![self.steps.collect()] }
    }

    /// Returns the wait for a start in progress. If a repair asks for a start, another one follows in case this one fails.
    fn wait_for_start(&mut self, node: &Node) -> Step {
        let (steps, id) = (self.steps, &node.id);
        let fixes = Vec::from_iter(self.fixes_after_failed_transfer.extract_if(.., |fix| fix.nodes.contains(id)));
        let asks_for_start = |fault: &OpenFault| {
            fault.edits_options_of(id) || (fault.recurrence == Recurrence::Timeout && fault.nodes.contains(id))
        };
        let needs_retry = !fixes.is_empty() || node.needs.restart || self.faults.iter().any(asks_for_start);
        if !needs_retry || !self.state.may_stop(node) {
            return steps.wait_for_join(node);
        }

        // The supervisor may already have begun another start, for which a start command would only wait.
        let mut retry = vec![steps.stop_or_kill(node, RunbookStage::Rejoin, "")];
        retry.extend(fixes);
        retry.push(steps.start(node, None));
        steps.wait_for_join(node).or_else("If the server has exited, or its transfer has failed:", retry)
    }

    /// Stops a server that may still be starting unseen, if it has read files that the plan has changed since.
    fn stop_unseen_start(&mut self, node: &Node) {
        let may_be_starting = node.condition == Condition::Unreachable && node.host.is_none() && !node.is_observed;
        if may_be_starting
            && self.state.may_stop(node)
            && self.faults.iter().any(|fault| fault.needs_new_start_of(&node.id))
        {
            let reason = ", because a start that is still running does not read the corrected files";
            self.push(self.steps.stop_or_kill(node, RunbookStage::Rejoin, reason));
        }
    }

    /// Returns the steps of a branch that replaces the data of one node by an SST.
    pub(super) fn rebuild(&self, node: &Node) -> Vec<Step> {
        let steps = self.steps;
        let mut donors = self.donors();
        donors.retain(|donor| *donor != node.id);

        let mut rebuild = Vec::from_iter(steps.check_layout(node, RunbookStage::Rejoin));
        rebuild.push(steps.stop(node, RunbookStage::Rejoin, ""));
        rebuild.extend(steps.clear_data(node, false));
        rebuild.push(steps.start(node, Some(&donors)));
        rebuild.extend(self.compare_tables_of(&[self.as_sst_joiner(node, true)]));
        rebuild
    }

    pub(super) fn start_arbitrators(&mut self) {
        for fix in std::mem::take(&mut self.arbitrator_fixes) {
            self.push(fix);
        }
        for arbitrator in self.arbitrators.clone().iter().filter(|node| needs_start(node)) {
            self.push(self.steps.start_arbitrator(arbitrator, ""));
        }
    }

    /// Restarts the members on which a fix has not taken effect yet, each while another member is known to run.
    pub(super) fn apply_pending_changes(&mut self) {
        for node in self.select(|node| node.condition.is_member()) {
            let fixes = Vec::from_iter(self.offline_fixes.extract_if(.., |fix| fix.nodes.contains(&node.id)));
            if !fixes.is_empty() || node.needs.has_pending_change {
                self.restart_member(&node, fixes);
            } else if self.has_dangerous_bootstrap_flag(&node) {
                self.remove_bootstrap_flag(&node, RunbookStage::Rejoin);
            }
        }
    }

    /// Restarts a member, and makes `fixes` while it is stopped. Postpones both if no other member is known to run.
    fn restart_member(&mut self, node: &Node, fixes: Vec<Step>) {
        let steps = self.steps;
        let is_only_member = self.nodes.iter().all(|other| other.id == node.id || other.condition != Condition::Member);
        if is_only_member {
            let later = Steps::restart_later(node);
            self.push(if fixes.is_empty() { later } else { later.unless("During that restart:", fixes) });
            return;
        }

        self.remove_bootstrap_flag(node, RunbookStage::Rejoin);
        if fixes.is_empty() {
            steps.restart(node).into_iter().for_each(|step| self.push_join(step));
        } else {
            self.push(steps.stop_member(node, RunbookStage::Rejoin));
            fixes.into_iter().for_each(|fix| self.push(fix));
            self.push_join(steps.start(node, None));
        }
    }

    /// Returns whether a member has or probably has a bootstrap flag, which becomes a danger once other nodes have
    /// joined.
    fn has_dangerous_bootstrap_flag(&self, member: &Node) -> bool {
        let shell = self.steps.shell(&member.id);
        let has_flag = match shell.host.platform.has_bootstrap_flag {
            Some(has_flag) => has_flag,
            None => member.last_service == LastService::LastMember && shell.may_have_bootstrap_flag(),
        };
        let has_joiners = self.state.nodes.iter().any(must_rejoin);

        has_flag && has_joiners && !self.steps.has_stateful_set()
    }
}

const REBUILD_IF_START_FAILS: &str = "If the start fails with the same error, rebuild the node:";
