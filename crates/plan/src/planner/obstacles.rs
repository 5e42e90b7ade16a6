//! Removes whatever would stop a start before that start, whether or not a log has reported it yet.

use galera_rca_readiness::repair::Change;
use galera_rca_readiness::{Obstacle, Stage};
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::{RunbookStage, TakesEffect, config_check};
use galera_rca_text::node_id::NodeId;

use super::situation::Situation;
use super::{Planner, append, must_rejoin};
use crate::fault::OpenFault;
use crate::state::{Condition, Node};
use crate::steps::Steps;
use crate::{Action, Precondition, Repairs, Step, Subject};

/// Returns `planned` with the repair of each obstacle before the first step that it would make fail, also in branches.
pub(super) fn remove_before_starts(repairs: &Repairs, planned: Vec<Step>) -> Vec<Step> {
    if repairs.obstacles.is_empty() && !repairs.faults.iter().any(|fault| fault.is_corrected) {
        return planned;
    }

    let mut result =
        Vec::from_iter(insert_repairs(repairs, &[], planned).into_iter().map(|step| with_fallback(repairs, step)));

    // Clients must not reach a node before it has passed the last check.
    result.retain(|step| !step.change().is_some_and(admits_clients));
    if let Some(last) = result.iter().rposition(|step| step.action == Action::Verify) {
        let due = repairs.obstacles.iter().filter(|obstacle| admits_clients(&obstacle.repair.change));
        let steps = due.map(|obstacle| Steps::new(&repairs.state).repair(&obstacle.repair, RunbookStage::Verify));
        let rest = result.split_off(last + 1);
        result.extend(steps.chain(rest));
    }
    result
}

fn admits_clients(change: &Change) -> bool {
    matches!(change, Change::OpenClientPort { .. })
}

/// Completes `planned`, which follows the steps `earlier`.
fn insert_repairs(repairs: &Repairs, earlier: &[Step], planned: Vec<Step>) -> Vec<Step> {
    let mut result = earlier.to_vec();
    for mut step in planned {
        // The repair may have been moved before an earlier start.
        if step.repair.is_some() {
            if is_done(&step, &result) {
                continue;
            }
            step = without_repaired_nodes(step, &result);
        }

        for obstacle in &repairs.obstacles {
            let removal = removal_before(&step, obstacle, repairs, &result);
            result.extend(removal);
        }
        for branch in &mut step.branches {
            branch.steps = insert_repairs(repairs, &result, std::mem::take(&mut branch.steps));
        }
        result.push(step);
    }
    result.split_off(earlier.len())
}

/// Returns `repair` without the nodes on which the steps `earlier` have made its change.
fn without_repaired_nodes(repair: Step, earlier: &[Step]) -> Step {
    let is_repaired =
        |node: &NodeId| earlier.iter().any(|step| step.change() == repair.change() && step.nodes.contains(node));
    let remaining = Vec::from_iter(repair.nodes.iter().filter(|node| !is_repaired(node)).cloned());

    let role = repair.role;
    if remaining.len() < repair.nodes.len() { repair.on(role, &remaining) } else { repair }
}

/// Returns the steps that remove `obstacle`, if that is due before `step` and the steps `earlier` have not done it.
fn removal_before(step: &Step, obstacle: &Obstacle, repairs: &Repairs, earlier: &[Step]) -> Vec<Step> {
    let is_serving =
        |node: &&Node| obstacle.is_on(&node.id) && !step.nodes.contains(&node.id) && is_member(node, earlier);
    let members = Vec::from_iter(repairs.state.nodes.iter().filter(is_serving));
    let is_last_chance = step.action == Action::Verify && repeats_fault(obstacle, repairs, earlier);
    if !is_last_chance && !is_in_the_way(obstacle, step, !members.is_empty()) {
        return Vec::new();
    }

    let steps = Steps::new(&repairs.state);
    let repair = steps.repair(&obstacle.repair, step.stage.min(RunbookStage::Rejoin));
    if is_done(&repair, earlier) {
        return Vec::new();
    }

    let installs = repair.installs.clone().or_else(|| config_check(obstacle.check_id)?.installs.clone());
    let mut removal = vec![Step { installs, ..repair }];
    if obstacle.repair.takes_effect == TakesEffect::AfterTlsReload {
        removal.extend(members.into_iter().map(|member| Step { stage: step.stage, ..steps.reload_tls(member) }));
    }
    removal
}

/// Returns whether `obstacle` would make `step` fail. `is_on_member` says whether another node, which serves, has it.
fn is_in_the_way(obstacle: &Obstacle, step: &Step, is_on_member: bool) -> bool {
    let is_own = step.nodes.iter().any(|node| obstacle.is_on(node));
    let is_kept_out = step.nodes.iter().any(|node| obstacle.keeps_out.contains(node));
    let is_mutual = obstacle.fails.condition().is_mutual;
    let needs_restart = obstacle.repair.takes_effect == TakesEffect::AtNextStart;

    let action = if step.subject == Some(Subject::RestartByOwner) { Action::Start } else { step.action };
    match action {
        _ if admits_clients(&obstacle.repair.change) => false,
        // A member does not use an option that was changed after its start, so that does not keep a joiner out.
        Action::Start | Action::Restart => is_own || (is_on_member && (is_kept_out || (is_mutual && !needs_restart))),
        Action::Wait => !needs_restart && !is_mutual && (is_kept_out || (is_own && !obstacle.is_latent)),
        // A person chooses the node, so it can be any.
        Action::Bootstrap if step.nodes.is_empty() => {
            obstacle.blocks == Stage::Start || needs_restart || obstacle.fails.condition().needs_network
        }
        // The first member cannot be restarted until another has joined, so it must be able to accept one.
        Action::Bootstrap => {
            let is_exact_edit = matches!(obstacle.repair.change, Change::SetOption(_));
            let is_due = is_mutual || is_exact_edit || !obstacle.keeps_out.is_empty();
            // Its guard needs an answer from the group port of each peer.
            obstacle.fails.condition().needs_network
                || (is_own && (obstacle.blocks == Stage::Start || (is_due && needs_restart)))
        }
        Action::Fix if step.change().is_some_and(|change| obstacle.repair.change.must_precede(change)) => is_own,
        _ => step.runs_recovery && is_own && obstacle.blocks == Stage::Start,
    }
}

/// Returns whether a member has a mistake with an exact edit for its next start, and the same one keeps another node
/// out, or may do so unseen.
fn repeats_fault(obstacle: &Obstacle, repairs: &Repairs, earlier: &[Step]) -> bool {
    let is_repaired = |other: &Obstacle| {
        (obstacle.is_latent && !other.is_latent)
            || earlier.iter().any(|step| step.change() == Some(&other.repair.change))
    };
    repairs.state.nodes.iter().any(|node| obstacle.is_on(&node.id) && node.condition.accepts_connections())
        && matches!(obstacle.repair.change, Change::SetOption(_))
        && (repairs.obstacles.iter().any(|other| other.check_id == obstacle.check_id && is_repaired(other))
            || repairs.state.nodes.iter().any(Node::is_unseen_and_out))
}

/// Returns whether a node is in the primary component after the steps `earlier`.
pub(super) fn is_member(node: &Node, earlier: &[Step]) -> bool {
    for step in earlier.iter().rev().filter(|step| step.nodes.contains(&node.id)) {
        match step.action {
            Action::Stop => return false,
            Action::Start | Action::Restart | Action::Bootstrap | Action::ForcePrimary | Action::Wait => return true,
            _ => {}
        }
    }
    node.condition.is_member()
}

/// Returns whether the steps `earlier` make the change of `repair` on all of its nodes.
fn is_done(repair: &Step, earlier: &[Step]) -> bool {
    let same = Vec::from_iter(earlier.iter().filter(|step| step.change() == repair.change()));
    !same.is_empty() && repair.nodes.iter().all(|node| same.iter().any(|step| step.nodes.contains(node)))
}

fn fixes_of(repairs: &Repairs, fault: &OpenFault, stage: RunbookStage) -> Vec<Step> {
    let fixes = fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Fix && remedy.risk != Risk::DataLoss);
    fixes.flat_map(|fix| Steps::new(&repairs.state).remedy(fix, stage, Action::Fix)).collect()
}

/// Offers the fixes of the faults that seem to be corrected, in case the start of their node fails after all.
fn with_fallback(repairs: &Repairs, step: Step) -> Step {
    let is_start = matches!(step.action, Action::Start | Action::Restart | Action::Bootstrap);
    let is_own =
        |fault: &&OpenFault| is_start && fault.is_corrected && fault.nodes.iter().any(|node| step.nodes.contains(node));
    let fixes =
        Vec::from_iter(repairs.faults.iter().filter(is_own).flat_map(|fault| fixes_of(repairs, fault, step.stage)));
    if fixes.is_empty() {
        return step;
    }
    step.unless("If the start fails with the same error, do this and repeat it:", fixes)
}

/// Returns the repairs that `planned` leaves undone because it ends early, without their commands.
pub(super) fn postponed_repairs(repairs: &Repairs, planned: &[Step]) -> Vec<Step> {
    if planned.iter().any(|step| step.action == Action::Verify) {
        return Vec::new();
    }

    let steps = Steps::new(&repairs.state);
    let stage = RunbookStage::Fix;
    let open = repairs.faults.iter().filter(|fault| !fault.is_corrected);
    let is_needed =
        |obstacle: &&Obstacle| repairs.state.nodes.iter().any(|node| obstacle.is_on(&node.id) && must_rejoin(node));
    let removals = repairs.obstacles.iter().filter(is_needed).map(|obstacle| steps.repair(&obstacle.repair, stage));

    let mut postponed = Vec::new();
    for step in open.flat_map(|fault| fixes_of(repairs, fault, stage)).chain(removals) {
        if !is_done(&step, planned) && !is_done(&step, &postponed) {
            let (run, example, check) = Default::default();
            append(&mut postponed, Step { run, example, check, postcondition: None, ..step });
        }
    }
    postponed
}

impl Planner<'_> {
    /// Stops and bootstraps the only member, if it runs with options under which no node can join it.
    pub(super) fn restart_only_member(&mut self, obstacles: &[Obstacle]) {
        let steps = self.steps;
        let [member] = &self.select(|node| node.condition.is_member())[..] else { return };
        let needs_restart = |obstacle: &Obstacle| {
            obstacle.is_on(&member.id)
                && !obstacle.keeps_out.is_empty()
                && obstacle.repair.takes_effect == TakesEffect::AtNextStart
        };
        if self.situation != Situation::Running || self.state.has_unseen_members || !obstacles.iter().any(needs_restart)
        {
            return;
        }

        self.planned.retain(|step| (step.action, step.precondition) != (Action::Protect, Precondition::NodeRunning));
        for node in self.select(|node| node.id != member.id && node.condition != Condition::Down) {
            self.push(steps.stop_starting(&node, RunbookStage::Rejoin, ""));
        }
        self.push(steps.stop_only_member(member));
        self.push(steps.bootstrap(member));
    }
}
