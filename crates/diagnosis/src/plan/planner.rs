//! Decides which steps a cluster needs, and in which order.

use galera_rca_document::DiagnosisCheck;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::RunbookStage;

use super::commands::Shell;
use super::state::{ClusterState, Condition, DataState, Fault, Node};
use super::steps::{Steps, list, optional_program};
use super::{Action, NodeRole, Plan, Step};
use crate::diagnose::quote::node_argument;

/// Returns the shortest safe plan for the cluster, or `None` if there is nothing to repair.
pub fn plan(state: &ClusterState) -> Option<Plan> {
    if state.faults.is_empty() && !state.nodes.iter().any(must_rejoin) {
        return None;
    }
    let mut planner = Planner {
        state,
        steps: Steps { nodes: &state.nodes, choices: &state.choices },
        situation: Situation::of(state),
        nodes: state.nodes.clone(),
        planned: Vec::new(),
        online_fixes: Vec::new(),
        arbitrator_fixes: Vec::new(),
        obstacles: Vec::new(),
    };
    planner.isolate();
    planner.confirm();
    planner.fix();
    if planner.restore_primary_component() && planner.rejoin() {
        for fix in std::mem::take(&mut planner.arbitrator_fixes) {
            planner.push(fix);
        }
        planner.apply_pending_changes();
        planner.verify();
    } else {
        // The choice of data announces steps that belong to a later plan.
        planner.planned.retain(|step| (step.stage, step.action) != (RunbookStage::Confirm, Action::Decide));
    }
    let headline = state.faults.first();
    let is_running = planner.situation.has_primary_component();
    let title =
        if is_running { "Rejoin the nodes that are not in the cluster" } else { "Restore the primary component" };
    Some(Plan {
        diagnosis: headline.map(|fault| fault.rank),
        title: headline.map_or(title, |fault| &fault.title).to_owned(),
        situation: describe_nodes(&state.nodes),
        obstacles: planner.obstacles,
        steps: planner.planned,
        prevention: state.prevention.clone(),
    })
}

/// Returns whether a node needs more than a check to be a healthy member.
fn must_rejoin(node: &Node) -> bool {
    node.data != DataState::Trusted || !(node.condition.is_member() || node.condition == Condition::Unknown)
}

/// The state of the primary component, which determines how it is restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Situation {
    /// There is a primary component to join.
    Running,
    /// There probably is one, on nodes whose state is not proven.
    PresumedRunning,
    /// Some servers run, and none has quorum.
    QuorumLost,
    /// The cluster must be bootstrapped.
    Stopped,
    /// There are primary components, and no way to tell which has the right data.
    Undecided,
}

impl Situation {
    fn has_primary_component(self) -> bool {
        matches!(self, Self::Running | Self::PresumedRunning)
    }

    fn of(state: &ClusterState) -> Self {
        let has = |condition| state.nodes.iter().any(|node| node.condition == condition);
        let mut kept_members =
            state.nodes.iter().filter(|node| node.condition.is_member() && !node.data.may_be_unique());
        let kept_outside = |node: &Node| Some(&node.name) == state.choices.keep.as_ref() && !node.condition.is_member();
        // The log of a single node does not show whether there are others.
        let may_have_other_nodes =
            state.nodes.len() <= 1 && state.choices.without.is_empty() && state.choices.size != Some(1);
        // A node whose own log shows that it has failed is not the primary component.
        let is_out_of_sight =
            |node: &Node| node.condition == Condition::Unreachable && !(node.needs_restart && node.host.is_some());
        // A start that shows no problem may have reached a member whose log is missing, or may restore the component.
        let is_starting = |node: &Node| node.condition == Condition::Joining && !node.is_failing_to_start;
        let may_be_joining = state.bootstrap.is_none() && state.nodes.iter().any(is_starting);
        if state.nodes.iter().any(kept_outside) {
            Self::Stopped
        } else if kept_members.clone().any(|node| node.condition == Condition::Member) {
            Self::Running
        } else if kept_members.next().is_some() {
            Self::PresumedRunning
        } else if has(Condition::Member) || has(Condition::PresumedMember) {
            Self::Undecided
        } else if has(Condition::NonPrimary) {
            Self::QuorumLost
        } else if has(Condition::Unknown)
            || state.nodes.iter().any(is_out_of_sight)
            || may_have_other_nodes
            || may_be_joining
        {
            Self::PresumedRunning
        } else {
            Self::Stopped
        }
    }
}

struct Planner<'a> {
    state: &'a ClusterState,
    steps: Steps<'a>,
    situation: Situation,
    /// The nodes as they are after the steps planned so far.
    nodes: Vec<Node>,
    planned: Vec<Step>,
    /// The fixes that must wait until there is a primary component.
    online_fixes: Vec<Step>,
    /// The fixes on stopped arbitrators, which must wait until the data nodes have rejoined.
    arbitrator_fixes: Vec<Step>,
    obstacles: Vec<String>,
}

impl Planner<'_> {
    /// Appends a step unless it is already planned, and records its effect on the nodes.
    fn push(&mut self, step: Step) {
        for node in self.nodes.iter_mut().filter(|node| step.nodes.contains(&node.name)) {
            match step.action {
                Action::Stop => node.condition = Condition::Down,
                Action::Start | Action::Restart | Action::Bootstrap | Action::ForcePrimary | Action::Wait => {
                    (node.condition, node.data, node.needs_restart) = (Condition::Member, DataState::Trusted, false);
                    node.has_pending_change &= matches!(step.action, Action::ForcePrimary | Action::Wait);
                }
                _ => {}
            }
        }
        if !self.planned.iter().any(|earlier| earlier.covers(&step)) {
            append(&mut self.planned, step);
        }
    }

    fn select(&self, is_wanted: impl Fn(&Node) -> bool) -> Vec<Node> {
        self.nodes.iter().filter(|node| is_wanted(node)).cloned().collect()
    }

    /// Returns the names of the members whose data is trusted.
    fn donors(&self) -> Vec<String> {
        names(&self.select(|node| node.condition.is_member() && node.data == DataState::Trusted))
    }

    /// Returns whether there is a primary component, and none of the named nodes is known to be outside it.
    fn can_run_sql(&self, names: &[String]) -> bool {
        let is_outside = |node: &Node| !node.condition.is_member() && node.condition != Condition::Unknown;
        self.situation.has_primary_component()
            && !self.nodes.iter().any(|node| names.contains(&node.name) && is_outside(node))
    }

    /// Stops further damage: a restart of the last member, a restart loop, and writes to data that will be replaced.
    fn isolate(&mut self) {
        let (state, steps) = (self.state, self.steps);
        if let [last] = self.select(|node| node.condition.is_member()).as_slice()
            && last.condition == Condition::Member
            && self.situation != Situation::Stopped
            && self.nodes.iter().any(must_rejoin)
            && !self.nodes.iter().any(|node| node.condition == Condition::Unknown)
        {
            self.push(steps.keep_running(last));
        }
        if self.situation != Situation::Stopped {
            for remedy in state.faults.iter().flat_map(|fault| &fault.remedies) {
                if remedy.kind == RemedyKind::Protect {
                    self.push(Step::new(RunbookStage::Isolate, Action::Protect, remedy.text.clone()));
                }
            }
        }
        if !state.choices.without.is_empty() {
            self.push(steps.give_up(&state.choices.without));
        }
        for node in self.select(|node| node.is_failing_to_start && !node.condition.is_member()) {
            let reason = ", because its startup fails and it may be restarted automatically";
            let mut step = steps.stop_starting(&node, RunbookStage::Isolate, reason);
            if node.condition == Condition::Joining {
                step = step
                    .unless("If you have already fixed the cause, let the current start finish instead.", Vec::new());
            }
            self.push(step);
        }
        for node in self.select(|node| node.data.may_be_unique() && node.condition.is_member()) {
            self.push(steps.stop_writes(&node));
        }
        for node in self.select(|node| node.data.may_be_unique() && node.condition.accepts_connections()) {
            self.push(steps.dump(&node));
        }
    }

    fn confirm(&mut self) {
        let (state, steps) = (self.state, self.steps);
        if self.situation == Situation::PresumedRunning && self.nodes.iter().any(must_rejoin) {
            let candidates = [Condition::PresumedMember, Condition::Unknown, Condition::Unreachable];
            let with_condition = |condition: &Condition| {
                self.nodes
                    .iter()
                    .find(|node| node.condition == *condition && !node.data.may_be_unique() && !node.needs_restart)
            };
            self.push(steps.check_primary(candidates.iter().find_map(with_condition)));
        }
        for fault in &state.faults {
            // The plan itself compares the positions, which is all that the checks of such a fault ask for.
            let asks_for_bootstrap = fault.remedies.iter().any(|remedy| remedy.kind == RemedyKind::Bootstrap);
            let has_fix = fault.remedies.iter().any(|remedy| remedy.kind == RemedyKind::Fix);
            if self.situation == Situation::Stopped && asks_for_bootstrap && !has_fix {
                continue;
            }
            let mut checks: Vec<&DiagnosisCheck> = fault.checks.iter().collect();
            checks.sort_by_key(|check| optional_program(check).is_some());
            let confirmation =
                checks.into_iter().map(|check| self.confirmation(fault, check)).find(|steps| !steps.is_empty());
            confirmation.into_iter().flatten().for_each(|step| self.push(step));
            for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Investigate) {
                // There is no member to run the step on, and the plan does not wait for its result.
                if remedy.is_online && !self.situation.has_primary_component() {
                    continue;
                }
                steps
                    .remedy(remedy, RunbookStage::Confirm, Action::Inspect)
                    .into_iter()
                    .for_each(|step| self.push(step));
            }
        }
        let contested = names(&self.select(|node| node.data.is_contested()));
        if !contested.is_empty() && state.choices.keep.is_none() && self.situation != Situation::Undecided {
            self.push(steps.compare(&contested));
        }
    }

    /// Returns the steps that run `check` on the nodes where it works as printed.
    fn confirmation(&self, fault: &Fault, check: &DiagnosisCheck) -> Vec<Step> {
        if !check.safe || !check.missing.is_empty() || check.answer.is_some() || check.spec.reads_log {
            return Vec::new();
        }
        let is_query = ["mariadb ", "mysql "].iter().any(|client| check.spec.run.starts_with(client));
        let needs_quorum = is_query && check.run.contains("SELECT") && !check.run.contains("wsrep_dirty_reads");
        let works_on = |name: &&String| {
            let Some(node) = self.nodes.iter().find(|node| node.name == **name) else { return true };
            let is_in_container =
                Shell::for_node(name, &self.nodes).supervisor() != Supervisor::Systemd && check.run.contains(" exec ");
            match node.condition {
                Condition::Down | Condition::Unreachable => !is_query && !is_in_container,
                Condition::Joining => !is_query,
                Condition::NonPrimary | Condition::Detached => !needs_quorum,
                Condition::Member | Condition::PresumedMember | Condition::Unknown => true,
            }
        };
        if check.spec.nodes.is_empty() {
            let works = (!is_query && !check.run.contains(" exec ")) || !self.donors().is_empty();
            return Vec::from_iter(works.then(|| self.steps.confirm(&fault.title, check, None)));
        }
        check
            .spec
            .nodes
            .iter()
            .filter(works_on)
            .map(|node| self.steps.confirm(&fault.title, check, Some(node)))
            .collect()
    }

    fn fix(&mut self) {
        let (state, steps) = (self.state, self.steps);
        for fault in &state.faults {
            let mut fixes: Vec<Step> = Vec::new();
            for remedy in &fault.remedies {
                // The planner cannot generate steps for a node that the logs do not name.
                let is_for_unnamed_node = remedy.nodes.is_empty()
                    && matches!(remedy.kind, RemedyKind::Restart | RemedyKind::Rebuild | RemedyKind::Discard)
                    && !self.nodes.iter().any(must_rejoin);
                let as_steps = || steps.remedy(remedy, RunbookStage::Fix, Action::Fix);
                if remedy.is_online && remedy.kind == RemedyKind::Fix && !self.situation.has_primary_component() {
                    self.online_fixes.extend(steps.remedy(remedy, RunbookStage::Rejoin, Action::Fix));
                    continue;
                }
                // An alternative cannot be postponed, because the node may not start until the cause is fixed.
                if remedy.is_online && remedy.kind == RemedyKind::Alternative && !self.can_run_sql(&remedy.nodes) {
                    continue;
                }
                match (remedy.kind, fixes.pop()) {
                    (RemedyKind::Alternative, Some(fix)) => fixes.push(fix.with_alternative(as_steps())),
                    (kind, previous) => {
                        fixes.extend(previous);
                        if is_for_unnamed_node || matches!(kind, RemedyKind::Fix | RemedyKind::Alternative) {
                            fixes.extend(as_steps());
                        }
                    }
                }
            }
            let changed: Vec<String> = fixes.iter().flat_map(|fix| fix.nodes.clone()).collect();
            for fix in fixes {
                // Such a fix includes the start of garbd, which has no cluster to join before the bootstrap.
                let is_on_arbitrator =
                    !fix.nodes.is_empty() && fix.nodes.iter().all(|name| state.stopped_arbitrators.contains(name));
                if is_on_arbitrator && self.situation == Situation::Stopped {
                    self.arbitrator_fixes.push(Step { stage: RunbookStage::Rejoin, ..fix });
                } else {
                    self.push(fix);
                }
            }
            if fault.remedies.iter().any(|remedy| remedy.kind == RemedyKind::ReloadTls) {
                let keeps_running = |node: &Node| node.condition.is_member() || node.condition == Condition::NonPrimary;
                for node in self.select(|node| keeps_running(node) && changed.contains(&node.name)) {
                    self.push(steps.reload_tls(&node));
                }
            }
        }
    }

    /// Returns whether there is a primary component after the planned steps.
    fn restore_primary_component(&mut self) -> bool {
        match self.situation {
            Situation::Running | Situation::PresumedRunning => true,
            Situation::QuorumLost => self.restore_quorum(),
            Situation::Stopped => self.bootstrap(),
            Situation::Undecided => {
                self.ask_which_data("The running nodes have different data, and neither side is larger.")
            }
        }
    }

    /// Ends the plan with a decision that only a person can make. Always returns false.
    fn ask_which_data(&mut self, obstacle: &str) -> bool {
        self.obstacles.push(obstacle.to_owned());
        self.push(self.steps.choose_data());
        false
    }

    /// Brings back the missing members, which loses nothing. `pc.bootstrap` is used only if all other nodes are known
    /// to be non-primary or to have unusable data.
    fn restore_quorum(&mut self) -> bool {
        let steps = self.steps;
        let is_trusted = |node: &Node| node.data == DataState::Trusted;
        let survivors = self.select(|node| node.condition == Condition::NonPrimary && is_trusted(node));
        let missing = self.select(|node| node.condition != Condition::NonPrimary && is_trusted(node));
        let seqno = |node: &Node| node.host.as_ref().and_then(|host| host.seqno);
        let Some(best) = survivors.iter().rev().max_by_key(|node| seqno(node)) else {
            return self.ask_which_data("No running node has data that is known to be right.");
        };
        let may_be_primary = |node: &Node| matches!(node.condition, Condition::Unknown | Condition::Unreachable);
        let can_force = missing.is_empty()
            && !self.nodes.iter().any(may_be_primary)
            && (survivors.len() == 1 || survivors.iter().all(|node| seqno(node).is_some()));
        let has_lost_votes = !self.state.choices.without.is_empty() || !self.nodes.iter().all(is_trusted);
        if can_force && has_lost_votes {
            self.push(steps.force_primary(best));
            return true;
        }
        let absent: Vec<&Node> =
            missing.iter().filter(|node| node.condition == Condition::Down || may_be_primary(node)).collect();
        absent.iter().for_each(|node| self.push(steps.start_for_quorum(node)));
        let wait = steps.wait(best, "Wait for the primary component to recover.");
        let mut wait = if can_force {
            wait.or_else("If it is still non-Primary after a minute:", vec![steps.force_primary(best)])
        } else {
            let mut fallback = Vec::new();
            let reason = ", unless a node has become Primary";
            for node in &self.nodes {
                let is_starting =
                    missing.iter().any(|other| other.name == node.name && other.condition != Condition::Detached);
                let stop = if is_starting { Steps::stop_starting } else { Steps::stop };
                append(&mut fallback, stop(steps, node, RunbookStage::Rejoin, reason));
            }
            fallback.push(steps.collect());
            wait.or_else("If no node is Primary after two minutes, the cluster needs a bootstrap:", fallback)
        };
        if let Some(first) = absent.first() {
            let name = node_argument(&first.name);
            let text = format!(
                "If a node is permanently lost, run `galera-rca runbook` again with, for example, `--without {name}`."
            );
            wait = wait.unless(text, Vec::new());
        }
        self.push(wait);
        for node in absent {
            self.push(steps.wait(node, WAIT_FOR_JOIN));
        }
        true
    }

    fn bootstrap(&mut self) -> bool {
        let (state, steps) = (self.state, self.steps);
        let kept = self.nodes.iter().find(|node| Some(&node.name) == state.choices.keep.as_ref());
        let chosen =
            kept.or_else(|| self.nodes.iter().find(|node| Some(&node.name) == state.bootstrap.as_ref())).cloned();
        let running = self.select(|node| node.condition != Condition::Down);
        for node in &running {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            self.push(stop(steps, node, RunbookStage::Rejoin, ", because the cluster must be bootstrapped"));
        }
        let Some(chosen) = chosen else { return self.gather_positions() };
        if chosen.data != DataState::Trusted {
            return self
                .ask_which_data(&format!("{} is the most advanced node, but its data may be wrong.", chosen.name));
        }
        if running.is_empty() {
            state.nodes.iter().for_each(|node| self.push(steps.check_stopped(node)));
        }
        if !chosen.host.as_ref().is_some_and(|host| host.is_marked_safe) {
            self.push(steps.mark_safe(&chosen));
        }
        self.push(steps.bootstrap(&chosen));
        true
    }

    /// Ends the plan with the steps that let the next one choose a node to bootstrap. Always returns false.
    fn gather_positions(&mut self) -> bool {
        let steps = self.steps;
        let doubts: Vec<&str> = self.state.bootstrap_doubts.iter().map(|doubt| doubt.trim_end_matches('.')).collect();
        if !doubts.is_empty() {
            self.obstacles.push(format!("No node can be bootstrapped yet: {}.", doubts.join("; ")));
        }
        // No position settles whether contested data is right.
        let is_proven = |node: &Node| node.host.as_ref().is_some_and(|host| host.has_final_position);
        let unproven = self.select(|node| !is_proven(node) && !node.data.is_contested());
        if unproven.is_empty() {
            self.push(if self.state.may_lack_nodes { steps.count_nodes() } else { steps.choose_data() });
            return false;
        }
        // The log of a node that has none among the inputs may already show its position.
        for node in unproven.iter().filter(|node| node.host.is_some()) {
            self.push(steps.recover_position(node));
        }
        self.push(steps.collect());
        false
    }

    /// Rejoins the nodes one at a time, those with trusted data first. Returns whether all are members afterward.
    fn rejoin(&mut self) -> bool {
        let steps = self.steps;
        // A member whose data is wrong must not become a donor.
        self.stop_untrusted_members();
        for fix in std::mem::take(&mut self.online_fixes) {
            let member = Vec::from_iter(self.donors().into_iter().take(1));
            self.push(fix.on(NodeRole::Member, &member));
        }
        let mut joiners = self.select(|node| must_rejoin(node) && node.data == DataState::Trusted);
        // Nodes that are already joining come first, and those whose start may fail again come last.
        joiners.sort_by_key(|node| {
            (!matches!(node.condition, Condition::Joining | Condition::NonPrimary), node.needs_restart)
        });
        if joiners.iter().any(|node| node.is_failing_to_start && node.has_unfinished_transfer) {
            for member in self.select(|node| node.condition == Condition::Member && node.data == DataState::Trusted) {
                // `push` would treat the wait as a rejoin, and forget that the member needs a restart.
                append(&mut self.planned, steps.wait_for_donor(&member));
            }
        }
        for node in &joiners {
            let step = match node.condition {
                Condition::Joining if node.needs_restart => steps
                    .wait(node, WAIT_FOR_JOIN)
                    .or_else("If the server has exited, or its transfer has failed:", vec![steps.restart(node, None)]),
                Condition::Joining => steps.wait(node, WAIT_FOR_JOIN),
                Condition::NonPrimary if !node.needs_restart => steps
                    .wait(node, "Wait for the node to reconnect to the primary component.")
                    .or_else("If it is still non-Primary after a minute:", vec![steps.restart(node, None)]),
                Condition::NonPrimary | Condition::Detached => steps.restart(node, None),
                _ => self.start_with_fallback(node),
            };
            self.push(step);
        }
        self.stop_untrusted_members();
        let untrusted = self.select(|node| node.data != DataState::Trusted);
        if self.donors().is_empty() && self.nodes.iter().any(|node| node.condition.is_member()) {
            return self
                .ask_which_data("No member has data that is known to be intact, so there is no donor for an SST.");
        }
        for node in &untrusted {
            let donors = self.donors();
            let donors = Some(if self.nodes.iter().any(|node| node.condition == Condition::Unknown) {
                &[]
            } else {
                &donors[..]
            });
            if node.condition == Condition::Detached && matches!(node.data, DataState::Outvoted { .. }) {
                self.push(steps.restart(node, donors));
                continue;
            }
            if node.condition != Condition::Down {
                self.push(steps.stop(node, RunbookStage::Rejoin, ""));
            }
            self.push(steps.move_data_aside(node));
            self.push(steps.start(node, donors));
        }
        for node in untrusted.iter().filter(|node| node.data.may_be_unique()) {
            self.push(steps.merge(node));
        }
        true
    }

    fn stop_untrusted_members(&mut self) {
        if self.donors().is_empty() {
            return;
        }
        for node in self.select(|node| node.condition.is_member() && node.data != DataState::Trusted) {
            self.push(self.steps.stop(&node, RunbookStage::Rejoin, ", so that it cannot become a donor"));
        }
    }

    fn start_with_fallback(&self, node: &Node) -> Step {
        let steps = self.steps;
        let start = steps.start(node, None);
        if !node.may_need_rebuild {
            return start;
        }
        let stop = steps.stop(node, RunbookStage::Rejoin, "");
        let rebuild = vec![stop, steps.move_data_aside(node), steps.start(node, Some(&self.donors()))];
        start.or_else("If the start fails with the same error, rebuild the node:", rebuild)
    }

    /// Restarts the members on which a fix has not taken effect yet, each while another member is known to run.
    fn apply_pending_changes(&mut self) {
        let steps = self.steps;
        for node in self.select(|node| node.has_pending_change && node.condition.is_member()) {
            let has_other_member =
                self.nodes.iter().any(|other| other.name != node.name && other.condition == Condition::Member);
            self.push(if has_other_member { steps.restart(&node, None) } else { Steps::restart_later(&node) });
        }
    }

    fn verify(&mut self) {
        let steps = self.steps;
        let mut checks = Vec::new();
        for node in &self.nodes {
            append(&mut checks, steps.verify(node));
        }
        if checks.len() > 1 {
            checks = checks.into_iter().map(|step| step.clone().on(NodeRole::Member, &step.nodes)).collect();
        }
        let Some(mut last) = checks.pop() else { return };
        // A member is restarted only while another one keeps the primary component alive.
        if self.donors().len() > 1 {
            let members =
                self.select(|node| node.needs_restart && !node.has_pending_change && node.condition.is_member());
            if !members.is_empty() {
                let text = format!(
                    "If the problem persists on {}, or a changed option needs a restart:",
                    list(&names(&members))
                );
                last = last.unless(text, members.iter().map(|node| steps.restart(node, None)).collect());
            }
        }
        self.planned.extend(checks);
        self.planned.push(last);
    }
}

const WAIT_FOR_JOIN: &str = "Wait for the node to join. Do not interrupt its state transfer.";

/// Appends a step, or adds its nodes to the last one if that is the same step.
fn append(steps: &mut Vec<Step>, step: Step) {
    if !steps.last_mut().is_some_and(|last| last.absorb(&step)) {
        steps.push(step);
    }
}

fn names(nodes: &[Node]) -> Vec<String> {
    nodes.iter().map(|node| node.name.clone()).collect()
}

/// Describes the state of the nodes, as in `db1 and db2 are in a primary component. db3 is down.`
fn describe_nodes(nodes: &[Node]) -> String {
    const DESCRIPTIONS: [(Condition, &str); 8] = [
        (Condition::Member, "in a primary component"),
        (Condition::PresumedMember, "presumably still in a primary component"),
        (Condition::NonPrimary, "running without quorum"),
        (Condition::Detached, "running outside the cluster"),
        (Condition::Joining, "starting"),
        (Condition::Down, "down"),
        (Condition::Unreachable, "not in the cluster"),
        (Condition::Unknown, "in an unknown state"),
    ];
    let mut sentences = Vec::new();
    for (condition, description) in DESCRIPTIONS {
        let names: Vec<&str> =
            nodes.iter().filter(|node| node.condition == condition).map(|node| &*node.name).collect();
        if !names.is_empty() {
            sentences.push(format!("{} {} {description}.", list(&names), if names.len() == 1 { "is" } else { "are" }));
        }
    }
    sentences.join(" ")
}
