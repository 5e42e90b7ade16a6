//! Decides on the steps that only containers, StatefulSets and cluster managers need.

use std::ops::ControlFlow::{self, Break};

use galera_rca_node::supervision::Hold;
use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::{RunbookStage, TakesEffect};
use galera_rca_text::node_id::NodeId;

use super::situation::Situation;
use super::{Planner, is_trusted, must_rejoin};
use crate::state::{Condition, LastTransfer, Node, Origin, Side, UniqueData};
use crate::steps::{Ban, Steps};
use crate::{Action, NodeRole, Question, Step, Subject};

impl Planner<'_> {
    /// Returns whether the primary component must be restored by the procedure of an operator or a chart.
    pub(super) fn is_left_to_manager(&self) -> bool {
        use Situation::{HostsMissing, QuorumLost, Recovering, Stopped};
        matches!(self.situation, Stopped | QuorumLost | Recovering | HostsMissing) && self.steps.platform().has_owner()
    }

    /// Returns whether the plan scales a StatefulSet down in order to bootstrap it.
    pub(super) fn stops_all_pods(&self) -> bool {
        self.situation == Situation::Stopped && self.steps.can_stop_cluster()
    }

    /// Returns whether the plan keeps a manager from starting any server, in order to choose the bootstrap node itself.
    /// The agent of Pacemaker does not compare UUIDs, and trusts an outdated `safe_to_bootstrap`.
    pub(super) fn bans_all_nodes(&self) -> bool {
        self.situation == Situation::Stopped && self.steps.platform().restarts_servers()
    }

    /// Stops the servers that a manager would restart, although their data must be saved first.
    pub(super) fn stop_before_manager_restarts(&mut self) {
        // Pacemaker starts no joiner during a bootstrap loop, and all nodes are banned after a check that none is Primary.
        let is_at_risk = |node: &Node| {
            node.unique.is_some()
                && !node.condition.is_member()
                && !(self.bans_all_nodes() && self.state.has_bootstrap_loop())
        };
        for node in self.select(|node| is_at_risk(node) && !self.has_planned(Action::Stop, node)) {
            if self.is_restarted_by_manager(&node) {
                let reason = " at once, or keep it stopped. If Pacemaker restarts it, an SST can replace its data";
                self.push(self.steps.stop_starting(&node, RunbookStage::Isolate, reason));
            } else if node.condition == Condition::Down && self.is_restarted_by_unit(&node) {
                let reason = " at once. If its unit restarts it, an SST can replace its data";
                self.push(self.steps.stop_starting(&node, RunbookStage::Isolate, reason));
            }
        }
    }

    pub(super) fn is_restarted_by_manager(&self, node: &Node) -> bool {
        self.steps.shell(&node.id).host.platform.restarts_servers()
            && !node.holds.contains(&Hold::PacemakerStopped)
            && !node.is_host_unreachable
    }

    /// Adds the commands without which Pacemaker would not start the server of a step, or could not stop it. They are
    /// not steps of their own, because they start the server, and the safety check must treat them so.
    pub(super) fn with_holds_released(&self, step: Step) -> Step {
        match self.nodes.iter().find(|node| step.nodes == std::slice::from_ref(&node.id)) {
            Some(node) => self.steps.releasing_holds(step, node),
            None => step,
        }
    }

    /// Returns whether deleting a pod is known to delete its data.
    pub(super) fn has_pods_without_claims(&self) -> bool {
        self.steps.platform().claims.is_some_and(|claims| claims.is_empty())
    }

    /// Ends the plan with the manager's own procedure.
    pub(super) fn defer_to_manager(&mut self) -> ControlFlow<()> {
        let id = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref()).or(self.state.most_advanced_node());
        self.push(self.steps.show_positions());
        self.push(self.steps.recover_cluster(id));
        Break(())
    }

    /// Does what must precede any fix: a fix must not touch the volume of another container, and a change to the
    /// template must not restart the pods of a cluster that is about to be bootstrapped.
    pub(super) fn prepare_containers(&mut self) {
        if self.situation.has_primary_component() {
            self.check_own_volumes();
        }

        if self.stops_all_units() {
            self.stop_all_units();
        }
        if self.bans_all_nodes() {
            self.ban_all_nodes();
        }
        if self.stops_all_pods() {
            self.stop_all_pods();
        }
    }

    /// Checks that each container that must rejoin has a volume of its own.
    fn check_own_volumes(&mut self) {
        for node in self.select(|node| must_rejoin(node) && !node.condition.is_member()) {
            let Some(check) = self.steps.check_own_volume(&node) else { continue };

            // The check has a repair as its branch, during which no other diverged node may rejoin.
            if self.nodes.iter().any(|other| other.id != node.id && other.unique.is_some()) {
                self.stop_diverged_nodes(RunbookStage::Confirm, Condition::may_connect);
            }
            self.push(check);
        }
    }

    /// Stops the servers under Pacemaker. Unless the operator has chosen the data, checks first that none is Primary.
    fn ban_all_nodes(&mut self) {
        let steps = self.steps;
        // Pacemaker may have restored the cluster since the evidence was gathered.
        if !self.state.is_keep_chosen() {
            for node in self.nodes.clone() {
                let mut check = Step { stage: RunbookStage::Confirm, ..steps.check_not_primary(&node) };
                if self.state.has_bootstrap_loop() {
                    check.text +=
                        " A server in the loop is Primary only for seconds, so repeat the check for a minute.";
                    check.warning = "Repeat this for a minute.".to_owned();
                }
                self.push(check);
            }
        }

        // A frozen server cannot shut down, so it is stopped after the repair that resumes it.
        let can_stop = |node: &Node| self.is_restarted_by_manager(node) && !node.may_be_frozen();
        for node in self.select(|node| can_stop(node) && !self.has_planned(Action::Stop, node)) {
            let stop = if node.condition.is_member() { Steps::stop } else { Steps::stop_starting };
            let reason = ", so that Pacemaker does not bootstrap a node by itself";
            self.push(stop(steps, &node, RunbookStage::Fix, reason));
        }
    }

    /// Scales the StatefulSet down. Unless the operator has chosen the data, checks first that no pod is in service.
    fn stop_all_pods(&mut self) {
        let steps = self.steps;
        let reason = ", because the cluster must be bootstrapped";
        let Some(stop) = steps.stop_cluster(RunbookStage::Fix, reason) else { return };

        // Somebody may have restored the cluster since the evidence was gathered.
        if !self.state.is_keep_chosen() {
            for node in self.nodes.clone() {
                let is_down = node.condition == Condition::Down;
                let check = if is_down { steps.check_not_ready(&node) } else { steps.check_not_primary(&node) };
                self.push(Step { stage: RunbookStage::Confirm, ..check });
            }
        }
        self.push(stop);
    }

    /// Removes what would make a start of the selected nodes a bootstrap: a flag of the container, or an option.
    pub(super) fn remove_bootstrap_settings(&mut self, is_selected: impl Fn(&Node) -> bool) {
        let steps = self.steps;
        let chosen = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref());
        let will_start = |node: &Node| must_rejoin(node) || self.situation == Situation::Stopped;
        for node in self.select(|node| will_start(node) && is_selected(node)) {
            let has_flag = steps.shell(&node.id).may_have_bootstrap_flag();
            match self.situation {
                Situation::Undecided if has_flag => self.push(steps.warn_of_bootstrap_flag(&node)),
                // Until there is a node to bootstrap, nothing is started.
                Situation::Undecided | Situation::HostsMissing | Situation::EvidenceMissing => {}
                Situation::Stopped if chosen.is_none() || self.has_pods_without_claims() => {}
                // The flag does no harm until the next start after the bootstrap.
                Situation::Stopped if chosen == Some(&node.id) && !steps.has_stateful_set() => {
                    self.remove_bootstrap_options(&node, RunbookStage::Fix);
                }
                _ => self.remove_bootstrap_flag(&node, RunbookStage::Fix),
            }
        }
    }

    /// Removes the bootstrap settings from the options of a node, unless that is already planned.
    fn remove_bootstrap_options(&mut self, node: &Node, stage: RunbookStage) {
        let shell = self.steps.shell(&node.id);
        // These platforms write the option files at each start.
        if shell.host.platform.has_owner() || shell.host.platform.forced_bootstrap().is_some() {
            return;
        }
        for setting in shell.bootstrap_settings() {
            self.push_removal(self.steps.remove_bootstrap_setting(node, setting, stage), node);
        }
    }

    /// Appends the removal of a bootstrap setting. Returns false if it is already planned.
    fn push_removal(&mut self, step: Step, node: &Node) -> bool {
        // The pods of a StatefulSet share their template.
        let is_same = |earlier: &Step| {
            earlier.subject == step.subject && (self.steps.has_stateful_set() || earlier.nodes.contains(&node.id))
        };
        let is_new = !self.planned.iter().any(is_same);
        match step.stage {
            _ if !is_new => {}
            RunbookStage::Fix => self.push_fix(step),
            _ => self.push(step),
        }
        is_new
    }

    /// Removes the flag from the definition of a node's container and the settings from its options, unless it has none
    /// or that is already planned.
    pub(super) fn remove_bootstrap_flag(&mut self, node: &Node, stage: RunbookStage) {
        let steps = self.steps;
        self.remove_bootstrap_options(node, stage);
        if let Some(step) = steps.look_for_bootstrap_setting(node, stage) {
            self.push_removal(step, node);
        }

        let has_flag = steps.shell(&node.id).may_have_bootstrap_flag();
        if !has_flag || !self.push_removal(steps.remove_bootstrap_flag(node, stage), node) {
            return;
        }

        // Each pod keeps the flag until it is deleted.
        for pod in self.nodes.iter_mut().filter(|_| steps.has_stateful_set()) {
            pod.needs.has_pending_change |= steps.shell(&pod.id).may_have_bootstrap_flag();
        }
    }

    /// Keeps the next start of the bootstrapped container from being a bootstrap too.
    pub(super) fn end_bootstrap(&mut self, chosen: &Node) {
        let steps = self.steps;
        let Some(step) = steps.end_bootstrap(chosen) else { return };
        self.push(step);

        let keeps_flag =
            steps.has_stateful_set() || steps.shell(&chosen.id).host.platform.has_bootstrap_flag == Some(true);
        for node in self.nodes.iter_mut().filter(|node| node.id == chosen.id) {
            node.needs.has_pending_change |= keeps_flag;
        }
    }

    /// Makes sure that a server that was down stays so while its files are used. Kubernetes or Pacemaker would start
    /// it again.
    pub(super) fn ensure_stopped(&mut self, node: &Node, stage: RunbookStage) {
        if self.has_planned(Action::Stop, node) || self.stops_all_pods() {
            return;
        }

        // The next step needs access to the host anyway.
        let reached = Node { is_host_unreachable: false, ..node.clone() };
        let is_restarted = self.is_restarted_by_manager(&reached) || self.is_restarted_by_unit(&reached);
        self.push(match self.steps.has_stateful_set() || is_restarted {
            true => self.steps.stop(node, stage, ", so that it is not restarted automatically"),
            false => Step { stage, ..self.steps.check_stopped(node, NodeRole::Joiner) },
        });
    }

    /// Removes what an interrupted SST has left behind, and what the next SST script would take for a running one.
    pub(super) fn clean_up_after_transfers(&mut self) {
        let steps = self.steps;
        let is_affected = |node: &Node| {
            let was_interrupted = node.last_transfer != LastTransfer::Complete || node.runs.has_interrupted_sst_script;
            node.condition == Condition::Down && was_interrupted
        };
        for node in self.select(is_affected) {
            // The file is deleted along with any data that is not trusted.
            let removal = steps.remove_sst_pid_file(&node).filter(|_| is_trusted(&node));
            if let Some(step) = removal.or_else(|| steps.stop_sst_scripts(&node)) {
                self.ensure_stopped(&node, RunbookStage::Rejoin);
                self.push(step);
            }
        }
    }

    /// Returns the pods that the operator gave up, if the plan creates them again by scaling. Their data is not kept.
    pub(super) fn excluded_pods(&self) -> Vec<Node> {
        let unique = Some(UniqueData::contested(Origin::NotKept, Side::NotKept));
        let pod = |id: &NodeId| Node {
            id: id.clone(),
            condition: Condition::Down,
            unique: unique.clone(),
            ..Node::default()
        };
        self.state.excluded_pods().filter(|_| self.stops_all_pods()).map(pod).collect()
    }

    /// Starts the pods that are not members, in the order in which their StatefulSet creates them.
    pub(super) fn start_pods(&mut self) {
        let steps = self.steps;
        let mut pods = self.select(must_rejoin);
        pods.extend(self.excluded_pods());
        pods.sort_by_key(|pod| steps.shell(&pod.id).host.platform.stateful_set().map(|(_, ordinal)| ordinal));

        if !self.stops_all_pods() {
            self.rejoin_in_order(&pods);
        } else if !pods.is_empty() {
            self.push(steps.start_cluster(&pods, pods.iter().any(|pod| !is_trusted(pod))));
            pods.iter().for_each(|pod| self.push(steps.await_start(pod)));
        }
    }

    /// Turns rollouts on again if the plan has turned them off.
    pub(super) fn allow_rollouts(&mut self) {
        let steps = self.steps;
        let removes_flag = |node: &Node| must_rejoin(node) && steps.shell(&node.id).may_have_bootstrap_flag();
        let has_held_rollouts = self.stops_all_pods() || self.state.nodes.iter().any(removes_flag);
        if let Some(step) = steps.allow_rollouts().filter(|_| has_held_rollouts) {
            self.push(step);
        }
    }

    /// Adds the commands that make a container use its changed definition, if a person may have changed it before this
    /// start.
    pub(super) fn with_changes_applied(&self, step: Step) -> Step {
        let is_start = matches!(step.action, Action::Start | Action::Restart | Action::Bootstrap);
        let Some(node) = self.nodes.iter().find(|node| is_start && step.nodes == std::slice::from_ref(&node.id)) else {
            return step;
        };
        if self.has_unapplied_changes(node) { self.steps.applying_changes(step, node) } else { step }
    }

    /// Returns whether a person may have changed the definition of the node's container.
    pub(super) fn has_unapplied_changes(&self, node: &Node) -> bool {
        self.planned.iter().any(|earlier| {
            let is_on_node = earlier.nodes.is_empty() || earlier.nodes.contains(&node.id);
            earlier.action == Action::Fix && earlier.run.is_empty() && is_on_node
        })
    }

    /// Names the manager at the beginning of the plan, and ends what keeps it from starting servers.
    /// `presumed_primary` is the node on which the plan checks that the cluster is running.
    pub(super) fn respect_manager(&mut self, presumed_primary: Option<&NodeId>) {
        if !self.planned.iter().any(needs_manager_notice) {
            return;
        }
        let Some(notice) = self.steps.manager_notice() else { return };

        let mut opening = vec![notice];
        let needs_repair = self.faults.iter().any(|fault| fault.has_remedy(RemedyKind::Fix));
        if self.state.may_pacemaker_recover() && !needs_repair {
            opening.push(Steps::let_pacemaker_recover());
        }

        let needs_release = self.planned.iter().any(|step| starts_or_stops(step) || step.stage == RunbookStage::Verify);
        if needs_release
            && let Some(release) = self.steps.release_resource(Ban::OutOfService { except: presumed_primary })
        {
            self.resume_frozen_servers_first(&mut opening);
            self.check_before_bans(&release.banned_nodes, &mut opening);
            opening.push(release);
        }

        self.planned.splice(0..0, opening);
    }

    /// Moves the repairs that resume frozen servers to `opening`, unless a node may have writes that the cluster lacks.
    /// Pacemaker kills a server that does not stop in time.
    fn resume_frozen_servers_first(&mut self, opening: &mut Vec<Step>) {
        let state = self.state;
        if state.nodes.iter().any(|node| node.unique.is_some()) {
            return;
        }

        let is_frozen = |id: &NodeId| state.nodes.iter().any(|node| node.id == *id && node.may_be_frozen());
        let resumes = self.planned.extract_if(.., |step| {
            let acts_at_once = step.repair.as_ref().is_some_and(|repair| repair.takes_effect == TakesEffect::AtOnce);
            acts_at_once && step.stage == RunbookStage::Fix && step.nodes.iter().any(is_frozen)
        });
        for resume in resumes {
            let text = format!("{} Then wait a minute, because the quorum may return.", resume.text);
            opening.push(Step { stage: RunbookStage::Isolate, text, ..resume });
        }
    }

    /// Puts the checks that nodes are not Primary into `opening`, because a ban would stop one that has become so.
    fn check_before_bans(&mut self, banned: &[NodeId], opening: &mut Vec<Step>) {
        let checks = self.planned.extract_if(.., |step| step.question == Some(Question::IsNotPrimary));
        opening.extend(checks.map(|check| Step { stage: RunbookStage::Isolate, ..check }));

        let nodes = &self.state.nodes;
        if nodes.iter().any(|node| node.condition == Condition::Member) {
            return;
        }
        for node in nodes.iter().filter(|node| node.condition == Condition::Unreachable && banned.contains(&node.id)) {
            let check = Step { stage: RunbookStage::Isolate, ..self.steps.check_not_primary(node) };
            if !opening.iter().any(|earlier| earlier.covers(&check)) {
                opening.push(check);
            }
        }
    }
}

fn needs_manager_notice(step: &Step) -> bool {
    step.action.is_change()
        || step.action == Action::Decide
        || starts_or_stops(step)
        || step.subject == Some(Subject::RestartByOwner)
}

/// Returns whether a step or one of its branches starts or stops a server.
fn starts_or_stops(step: &Step) -> bool {
    matches!(step.action, Action::Stop | Action::Start | Action::Restart | Action::Bootstrap)
        || step.branches.iter().flat_map(|branch| &branch.steps).any(starts_or_stops)
}
