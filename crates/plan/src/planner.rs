//! Decides which steps a cluster needs, and in which order.

mod choice;
mod deployment;
mod evidence;
mod manual_bootstrap;
mod obstacles;
mod platform;
mod quorum;
mod saving;
mod tables;
mod tls;

use std::ops::ControlFlow::{self, Break, Continue};

use galera_rca_model::cluster::history::Reason;
use galera_rca_model::cluster::runs::LastRun;
use galera_rca_readiness::Obstacle;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::prose::capitalized;

pub(crate) use self::evidence::{OpenQuestion, request_for_cause};
use super::bootstrap::NO_NODE_TO_BOOTSTRAP;
use super::fault::{Basis, Check, Fault, Recurrence, RemedyStep, Requirement};
use super::safety::must_stop_arbitrator;
use super::state::{
    ClusterState, Condition, KeepBasis, LastService, LastTransfer, Node, Origin, Position, Side, Suspicion, UniqueData,
};
use super::steps::{Steps, list};
use super::{
    Action, FixOutline, NodeRole, Outline, Plan, Precondition, Repairs, Step, Subject, numbering, placeholders, safety,
};

/// Returns the shortest safe plan for the cluster, or `None` if there is nothing to repair.
///
/// The [`safety`] check reads only `observed`. If a step fails it, the plan ends before that step and says what is missing.
pub fn plan(observed: &ClusterState, repairs: &Repairs) -> Option<Plan> {
    let (mut plan, steps) = (unchecked_plan(repairs)?, Steps::new(&repairs.state));
    if let Err(violation) = safety::check(observed, &plan.steps) {
        tracing::debug!("plan: step {} is not safe: {}", violation.index + 1, violation.missing);
        plan.steps.truncate(violation.index);
        let stage = plan.steps.last().map_or(RunbookStage::Rejoin, |last| last.stage.max(RunbookStage::Rejoin));
        plan.steps.push(Step { stage, ..steps.close_gap() });
        plan.obstacles = vec![violation.missing];
    }
    if let Err(violation) = safety::check_continuation(observed, &plan) {
        tracing::debug!("plan: the manual bootstrap is not safe: {}", violation.missing);
        plan.continuation.clear();
    }
    if plan.continuation.is_empty() {
        plan.steps.iter_mut().for_each(|step| step.offers_continuation = false);
        continue_with_recommendation(&mut plan, observed, repairs);
    }
    if !plan.has_manual_bootstrap() {
        plan.postponed = obstacles::postponed_repairs(repairs, &plan.steps);
    }
    evidence::collect_first(&mut plan, repairs);
    let collect = steps.collect();
    plan.steps.iter_mut().chain(&mut plan.continuation).for_each(|step| step.add_default_branch(&collect));
    plan.placeholders = placeholders::find(&[&plan.steps[..], &plan.continuation].concat(), &steps.cluster_shell());
    numbering::number_plan(&mut plan);
    plan.fix = FixOutline::of_plan(&plan).map(|outline| outline.text);
    Some(plan)
}

/// If `first` ends with a decision that has a usual answer, appends the plan for that answer as its continuation.
fn continue_with_recommendation(first: &mut Plan, observed: &ClusterState, repairs: &Repairs) {
    let Some((decision, earlier)) = first.steps.split_last_mut().filter(|_| observed.choices.keep.is_none()) else {
        return;
    };
    let Some(kept) = decision.recommended.clone() else { return };
    let (mut observed, mut repairs) = (observed.clone(), repairs.clone());
    observed.keep(&kept, KeepBasis::Recommended);
    repairs.state.keep(&kept, KeepBasis::Recommended);
    let before_steps = repairs.state.clone();
    for node in &mut repairs.state.nodes {
        if earlier.iter().any(|step| step.action == Action::Stop && step.nodes.contains(&node.name)) {
            node.condition = Condition::Down;
        }
    }
    let Some(next) = draft_plan(&repairs).filter(|next| next.obstacles.is_empty()) else { return };
    let is_done = |step: &Step| {
        let is_same = |done: &Step| (done.action, &done.nodes, &done.run) == (step.action, &step.nodes, &step.run);
        let is_dump = |done: &Step| done.action == Action::Dump && done.nodes == step.nodes;
        match step.action {
            Action::Stop => earlier.iter().any(|done| done.action == Action::Stop && done.nodes == step.nodes),
            Action::Fix => earlier.iter().any(|done| is_same(done) && done.subject == step.subject),
            _ if step.stage != RunbookStage::Isolate => false,
            _ if step.subject == Some(Subject::Layout) => earlier.iter().any(|done| done.covers(step)),
            Action::Inspect | Action::Dump => earlier.iter().any(is_dump),
            _ => earlier.iter().any(is_same),
        }
    };
    let mut continuation = vec![Steps::introduce_kept_data(&kept)];
    for step in next.steps.into_iter().filter(|step| !is_done(step)) {
        continuation.push(Step { stage: step.stage.max(RunbookStage::Rejoin), ..step });
    }
    let earlier = [earlier, std::slice::from_ref(decision)].concat();
    let continuation = finish(&before_steps, &earlier, continuation);
    match safety::check(&observed, &[&earlier[..], &continuation].concat()) {
        Ok(()) => (decision.offers_continuation, first.continuation) = (true, continuation),
        Err(violation) => tracing::debug!("plan: the continuation for {kept} is not safe: {}", violation.missing),
    }
}

/// Returns the plan as it is before the safety check. It must not be printed.
pub fn unchecked_plan(repairs: &Repairs) -> Option<Plan> {
    let draft = draft_plan(repairs)?;
    let steps = finish(&repairs.state, &[], draft.steps);
    let offer = steps.iter().position(|step| step.offers_continuation).unwrap_or_default();
    let continuation = finish(&repairs.state, &steps[..offer], draft.continuation);
    Some(Plan { steps, continuation, ..draft })
}

/// Adds to `planned`, which follows the steps `earlier`, the safeguards and the temporary pods that it needs.
fn finish(state: &ClusterState, earlier: &[Step], planned: Vec<Step>) -> Vec<Step> {
    let planned = Steps::with_lasting_changes(planned);
    Steps::new(state).with_open_volumes(safety::with_safeguards(state, earlier, planned))
}

/// Returns the plan without the steps that [`finish`] adds.
fn draft_plan(repairs: &Repairs) -> Option<Plan> {
    let Repairs { state, faults, prevention, .. } = repairs;
    if faults.is_empty() && !state.nodes.iter().any(must_rejoin) && !state.arbitrators.iter().any(is_absent) {
        return None;
    }
    let nodes = decide_on_data(state);
    let mut planner = Planner {
        state,
        faults,
        known_obstacles: &repairs.obstacles,
        steps: Steps::new(state),
        situation: Situation::of(state, faults, &nodes),
        nodes,
        arbitrators: state.arbitrators.clone(),
        planned: Vec::new(),
        manual_bootstrap: Vec::new(),
        online_fixes: Vec::new(),
        fixes_after_saving: Vec::new(),
        arbitrator_fixes: Vec::new(),
        offline_fixes: Vec::new(),
        fixes_after_failed_transfer: Vec::new(),
        investigations: Vec::new(),
        obstacles: Vec::new(),
    };
    let presumed_primary = planner.presumed_primary().filter(|_| planner.situation == Situation::PresumedRunning);
    let presumed_primary = presumed_primary.map(|node| node.name.clone());
    planner.isolate();
    planner.check_layouts();
    planner.dump_nodes();
    // Service comes first, so whatever its return does not need waits until the cluster runs again.
    let first = planner.node_that_restores_service();
    let (urgent, later): (Vec<&Fault>, Vec<&Fault>) =
        faults.iter().filter(|fault| !fault.is_corrected).partition(|fault| match &first {
            Some(node) => planner.is_needed_to_bootstrap(fault, node),
            None => !planner.can_wait_for_quorum(fault),
        });
    let is_urgent = |node: &Node| first.as_ref().is_none_or(|first| first.name == node.name);
    let repairs_first = planner.can_repair_before_check(&urgent);
    if !repairs_first {
        planner.check_primary_component(RunbookStage::Confirm);
    }
    for inspection in &repairs.inspections {
        for step in planner.steps.remedy(inspection, RunbookStage::Confirm, Action::Inspect) {
            // The first screen has the leads themselves.
            planner.push(if step.run.is_empty() {
                step.omitted_from_outline()
            } else {
                Step { outline: Outline::Text, ..step }
            });
        }
    }
    planner.confirm(&urgent);
    planner.prepare_containers();
    planner.fix(&urgent, is_urgent);
    planner.dump_after_shortage();
    if repairs_first {
        planner.check_primary_component(RunbookStage::Rejoin);
    }
    planner.restart_only_member(&repairs.obstacles);
    let has_primary_component = planner.restore_primary_component().is_continue();
    if has_primary_component && (first.is_some() || !later.is_empty()) {
        let start = planner.planned.len();
        planner.confirm(&later);
        planner.fix(&later, |node| !is_urgent(node));
        planner.planned[start..].iter_mut().for_each(|step| step.stage = RunbookStage::Rejoin);
    }
    if has_primary_component && planner.rejoin().is_continue() {
        planner.start_arbitrators();
        planner.apply_pending_changes();
        planner.allow_rollouts();
        planner.examine_members_left_behind();
        std::mem::take(&mut planner.investigations).into_iter().for_each(|step| planner.push(step));
        planner.verify();
    }
    planner.respect_manager(presumed_primary.as_ref());
    let headline = faults.first();
    let title = match planner.situation {
        Situation::Running | Situation::PresumedRunning => "Rejoin the nodes that are not in the cluster",
        Situation::Undecided => "Decide which data to keep",
        _ => "Restore the primary component",
    };
    let complete = |planned| tls::repair_together(repairs, obstacles::remove_before_starts(repairs, planned));
    let workplace = planner.steps.describe_workplace().or_else(|| describe_unnamed_nodes(&planner.planned));
    let steps = complete(planner.planned);
    Some(Plan {
        diagnosis: headline.map(|fault| fault.rank),
        title: headline.map_or(title, |fault| &fault.title).to_owned(),
        situation: describe_nodes(&state.nodes),
        positions: state.positions.clone(),
        fix: None,
        evidence_end: state.evidence_end,
        assumption: planner.steps.describe_assumption(),
        workplace,
        obstacles: planner.obstacles,
        placeholders: Vec::new(),
        continuation: manual_bootstrap::own_steps(complete(planner.manual_bootstrap), &steps),
        steps,
        postponed: Vec::new(),
        prevention: prevention.clone(),
    })
}

/// Returns the nodes with the planner's view of their data: a diagnosis may add doubts to those of the model, and
/// `--keep` turns one side into the cluster's history.
fn decide_on_data(state: &ClusterState) -> Vec<Node> {
    let mut nodes = state.nodes.clone();
    let kept = state.kept_node();
    for (index, node) in nodes.iter_mut().enumerate() {
        if node.unique.is_none() && node.needs.data == Suspicion::MayHaveDiverged {
            let origin = if state.is_comparison { Origin::Comparison } else { Origin::Fault };
            node.unique = Some(UniqueData::contested(origin, Side::Suspected(index)));
        }
        // Each start in a loop uses seqnos, so a lower position does not show that the looping node has all data.
        let may_be_ahead = node.host.is_none() && !node.was_dropped() && !node.is_in_bootstrap_loop;
        if may_be_ahead && state.has_bootstrap_loop() {
            let origin = Origin::History { reason: Reason::AheadOfBootstrap, is_likely: false };
            node.unique.get_or_insert(UniqueData {
                origin,
                is_contested: false,
                side: Side::Suspected(index),
                table: None,
            });
        }
        if let Some(unique) = node.unique.as_mut().filter(|_| node.needs.has_local_rows) {
            unique.table = None;
        }
        // A server that waits for its peers has not failed, unless a fix needs its restart.
        node.needs.is_failing_to_start &= !node.is_waiting() || node.needs.restart;
        let Some(kept) = kept else {
            if node.is_damaged() && node.condition.is_member() {
                node.needs.data = Suspicion::None;
            }
            continue;
        };
        let is_unproven_bootstrap = needs_bootstrap(kept) && state.bootstrap.as_ref() != Some(&kept.name);
        let has_other_history = kept.unique.is_some() || kept.needs.data == Suspicion::MayHaveDiverged;
        if node.name == kept.name {
            (node.unique, node.needs.data) = (None, Suspicion::None);
        } else if kept.unique.is_some() && kept.runs_with(&state.nodes[index]) {
            node.unique = None;
        } else if node.unique.is_none() && (has_other_history || is_unproven_bootstrap) {
            node.unique = Some(UniqueData::contested(Origin::NotKept, Side::NotKept));
        }
    }
    nodes
}

/// Returns whether the cluster must be bootstrapped to continue with the data of `kept`. A component without a state
/// UUID would not give an SST to an empty node.
fn needs_bootstrap(kept: &Node) -> bool {
    !kept.condition.is_member() || kept.reason() == Some(Reason::NoPosition)
}

/// Returns whether a node can rejoin with the data that it has.
fn is_trusted(node: &Node) -> bool {
    node.unique.is_none() && !node.is_damaged()
}

/// Returns whether a node needs more than a check to be a healthy member.
fn must_rejoin(node: &Node) -> bool {
    !is_trusted(node) || !(node.condition.is_member() || node.condition == Condition::Unknown)
}

fn is_absent(node: &Node) -> bool {
    matches!(node.condition, Condition::Down | Condition::Unreachable)
}

fn needs_start(arbitrator: &Node) -> bool {
    is_absent(arbitrator) || (arbitrator.has_missed_death && arbitrator.condition != Condition::Member)
}

/// Returns whether a member must stop taking writes while a person chooses between two histories. Every further write
/// would have to be merged by hand, but a majority of the nodes stays in service.
fn stops_writes_for_choice(node: &Node, state: &ClusterState) -> bool {
    use Reason::{AheadOfBootstrap, AheadOfCluster, NoPosition, OtherComponent, OtherUuid};
    let nodes = &state.nodes;
    let is_split = |other: &Node| match other.unique {
        Some(UniqueData { origin: Origin::History { reason, is_likely }, is_contested: true, .. }) => match reason {
            OtherComponent | OtherUuid | NoPosition => true,
            AheadOfBootstrap | AheadOfCluster => is_likely,
            _ => false,
        },
        _ => false,
    };
    let component_size = nodes.iter().filter(|other| other.name == node.name || node.runs_with(other)).count();
    // A side that is no larger is not worth an outage if it has closed its provider, or is the one that has split off.
    let other_side = Vec::from_iter(nodes.iter().filter(|other| is_split(other)));
    let has_prevailed = other_side.len() <= component_size
        && other_side
            .iter()
            .all(|other| other.condition == Condition::Detached || was_bootstrapped_beside(other, node, state));
    node.condition.is_member() && !has_prevailed && 2 * component_size <= nodes.len()
}

/// Returns whether `node` has formed a second primary component by a bootstrap, while `member` kept running in the first.
fn was_bootstrapped_beside(node: &Node, member: &Node, state: &ClusterState) -> bool {
    node.reason() == Some(Reason::OtherComponent)
        && node.runs.has_tried_bootstrap
        && member.runs.started_at.is_some_and(|started| Some(started) < node.runs.started_at.min(state.parted_at))
        && member.condition.is_member()
        && member.unique.is_none()
        && !member.has_missed_death
}

/// The state of the primary component, which determines how it is restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Situation {
    /// There is a primary component to join.
    Running,
    /// There probably is one, on nodes whose state is not proven.
    PresumedRunning,
    /// Some members run, and none has quorum.
    QuorumLost,
    /// All nodes crashed, and pc.recovery restores the primary component once all are back.
    Recovering,
    /// No node serves, and a host that may have the newest data cannot be reached.
    HostsMissing,
    /// There may be a primary component that the evidence does not show, and it would lack the writes of some node.
    EvidenceMissing,
    /// The cluster must be bootstrapped.
    Stopped,
    /// There are several sets of data, and a person must choose one.
    Undecided,
}

impl Situation {
    fn has_primary_component(self) -> bool {
        matches!(self, Self::Running | Self::PresumedRunning)
    }

    fn of(state: &ClusterState, faults: &[Fault], nodes: &[Node]) -> Self {
        let has = |condition| nodes.iter().any(|node| node.condition == condition);
        let has_trusted = |condition| nodes.iter().any(|node| node.condition == condition && node.unique.is_none());
        // The log of a single node does not show whether there are others.
        let may_have_other_nodes =
            nodes.len() <= 1 && state.choices.without.is_empty() && state.choices.size != Some(1);
        // A node whose own log shows that it has failed is not the primary component.
        let is_out_of_sight =
            |node: &Node| node.condition == Condition::Unreachable && !(node.needs.restart && node.host.is_some());
        // A start that shows no problem may have reached a member whose log is missing.
        let mut remedies = faults.iter().flat_map(|fault| &fault.remedies);
        let is_seen =
            |node: &Node| node.host.is_some() || (node.supervisor.is_some() && node.condition == Condition::Down);
        let is_known_to_be_down =
            nodes.iter().all(is_seen) && remedies.any(|remedy| remedy.kind == RemedyKind::Bootstrap);
        let are_others_down = |starting: &Node| {
            let mut others = nodes.iter().filter(|other| other.name != starting.name);
            !state.has_unseen_members
                && others.all(|other| {
                    let has_logged_end = other.runs.last == LastRun::Stopped || other.runs.failed_starts > 0;
                    other.condition == Condition::Down && (other.is_observed || has_logged_end)
                })
        };
        let is_starting = |node: &Node| {
            let waits_in_vain = node.awaits_primary && are_others_down(node);
            node.condition == Condition::Joining
                && !node.needs.is_failing_to_start
                && !node.is_waiting()
                && !is_known_to_be_down
                && !waits_in_vain
        };
        let may_be_running =
            state.bootstrap.is_none() && nodes.iter().any(|node| is_out_of_sight(node) || is_starting(node));
        // Such a manager does not let a server wait for quorum.
        let is_restarted = Steps::new(state).platform().restarts_servers();
        let is_in_last_view = |node: &Node| node.condition == Condition::PresumedMember && !node.has_left_earlier();
        let is_cluster_denied = evidence::denies_running_cluster(state, faults);
        let may_join_unseen = state.describe_unseen_cluster_risk().is_none() && !is_cluster_denied;
        let unseen_cluster = if may_join_unseen { Self::PresumedRunning } else { Self::EvidenceMissing };
        if state.kept_node().is_some_and(needs_bootstrap) {
            Self::Stopped
        } else if state.choices.keep.is_none() && nodes.iter().any(Node::is_contested) {
            Self::Undecided
        } else if has_trusted(Condition::Member) {
            Self::Running
        } else if has_trusted(Condition::PresumedMember) {
            if nodes.iter().any(is_in_last_view) && !is_cluster_denied { Self::PresumedRunning } else { unseen_cluster }
        } else if has(Condition::Member) || has(Condition::PresumedMember) {
            Self::Undecided
        } else if has(Condition::NonPrimary) && !is_restarted {
            if quorum::needs_full_stop(state, nodes) { Self::Stopped } else { Self::QuorumLost }
        } else if has_stopped_after_unseen_nodes(state, nodes) || state.has_bootstrap_loop() {
            Self::Stopped
        } else if nodes.iter().any(|node| node.is_host_unreachable) {
            Self::HostsMissing
        } else if can_recover(state, nodes) && !is_restarted {
            Self::Recovering
        } else if nodes.iter().any(|node| node.has_met_all) {
            Self::Stopped
        } else if has(Condition::Unknown) || may_have_other_nodes || may_be_running {
            unseen_cluster
        } else {
            Self::Stopped
        }
    }
}

/// Returns whether a minority of the nodes has no evidence, but had left before all others went down. The cluster is then
/// down unless somebody has bootstrapped one of them, which the plan checks. No node is chosen without their positions.
fn has_stopped_after_unseen_nodes(state: &ClusterState, nodes: &[Node]) -> bool {
    let (unseen, seen): (Vec<&Node>, Vec<&Node>) =
        nodes.iter().partition(|node| node.host.is_none() && node.has_left_earlier());
    let is_out = |node: &&Node| {
        !node.is_host_unreachable && (node.condition == Condition::Down || (node.awaits_primary && !node.is_waiting()))
    };
    // After an orderly shutdown, only a start that has found no cluster suggests that nobody has done so.
    let may_be_bootstrapped = nodes.iter().any(|node| node.reason_not_to_join_unseen_cluster().is_some())
        && !unseen.iter().any(|node| node.is_host_unreachable)
        && !seen.iter().all(|node| node.runs.failed_starts > 0 || node.awaits_primary);
    // Under Pacemaker, such a plan bans every node, which would stop one that is Primary.
    let would_ban_unchecked =
        Steps::new(state).platform().restarts_servers() && unseen.iter().any(|node| node.is_host_unreachable);
    (1..seen.len()).contains(&unseen.len())
        && !may_be_bootstrapped
        && !would_ban_unchecked
        && seen.iter().all(is_out)
        && state.bootstrap.is_none()
        && !state.has_unseen_members
        && !Steps::new(state).has_stateful_set()
}

/// Returns whether pc.recovery is under way and can safely complete: every node still has its saved view, and comes up
/// with its position.
fn can_recover(state: &ClusterState, nodes: &[Node]) -> bool {
    let takes_part = |node: &Node| {
        let can_return = (is_absent(node) || node.condition == Condition::Unknown) && node.has_saved_view;
        let is_ready =
            if node.is_waiting() { !node.needs.restart } else { can_return && !node.needs.is_failing_to_start };
        is_ready && is_trusted(node) && !node.has_bootstrap_container && node.starts_with_position(node.condition)
    };
    // A StatefulSet cannot keep a single pod stopped.
    let can_unblock = |blockers: &Vec<String>| !blockers.is_empty() && !Steps::new(state).has_stateful_set();
    state.choices.without.is_empty()
        && state.recovery_blockers.as_ref().is_none_or(can_unblock)
        && nodes.len() + state.arbitrators.len() > 1
        && nodes.iter().any(Node::is_waiting)
        && nodes.iter().all(takes_part)
}

#[derive(Clone)]
struct Planner<'a> {
    state: &'a ClusterState,
    faults: &'a [Fault],
    /// What the files show to be in the way of a start. The repairs are inserted after the planner has finished.
    known_obstacles: &'a [Obstacle],
    steps: Steps<'a>,
    situation: Situation,
    /// The nodes as they are after the steps planned so far.
    nodes: Vec<Node>,
    arbitrators: Vec<Node>,
    planned: Vec<Step>,
    /// The whole plan as it is if a person bootstraps the cluster. Empty unless a step offers that.
    manual_bootstrap: Vec<Step>,
    /// The fixes that must wait until there is a primary component.
    online_fixes: Vec<Step>,
    /// The fixes that can lose data, which must wait until the data of their nodes has been moved aside.
    fixes_after_saving: Vec<Step>,
    /// The fixes on arbitrators, which must wait until the data nodes have rejoined.
    arbitrator_fixes: Vec<Step>,
    /// The fixes for which a member must be stopped, each on one node. They wait until the other nodes have rejoined.
    offline_fixes: Vec<Step>,
    /// The fixes for which a joiner must be stopped, each on one node. They are made only if its running transfer fails.
    fixes_after_failed_transfer: Vec<Step>,
    /// The searches for a cause that no start depends on. They wait until the service is back.
    investigations: Vec<Step>,
    obstacles: Vec<String>,
}

impl Planner<'_> {
    /// Appends a step like [`Self::record`], with the check and the commands that must precede it.
    fn push(&mut self, step: Step) {
        if matches!(step.action, Action::Stop | Action::Restart) {
            let takes_writes =
                |node: &Node| node.last_service == LastService::Standalone && node.condition == Condition::Detached;
            let is_empty_side = |node: &Node| {
                let is_inferred = self.state.keep_basis == KeepBasis::Inferred && self.state.kept_node().is_some();
                is_inferred && node.unique.is_some() && node.is_serving()
            };
            let must_be_empty = |node: &Node| (node.is_new && takes_writes(node)) || is_empty_side(node);
            for node in self.select(|node| step.nodes.contains(&node.name) && must_be_empty(node)) {
                self.record(Step { stage: step.stage, ..self.steps.check_still_empty(&node) });
            }
        }
        self.record(self.with_holds_released(self.with_changes_applied(step)));
    }

    /// Appends a step unless it is already planned, and records its effect on the nodes.
    fn record(&mut self, step: Step) {
        // The later steps start them again.
        let has_member = self.nodes.iter().any(|node| node.condition.is_member());
        let must_stop = |node: &&Node| must_stop_arbitrator(&step, node, node.condition, has_member);
        for arbitrator in self.arbitrators.clone().iter().filter(must_stop) {
            self.record(self.steps.stop_arbitrator(arbitrator));
        }
        for node in self.nodes.iter_mut().chain(&mut self.arbitrators).filter(|node| step.nodes.contains(&node.name)) {
            match step.action {
                Action::Stop => node.condition = Condition::Down,
                Action::Start | Action::Restart | Action::Bootstrap | Action::ForcePrimary | Action::Wait => {
                    (node.condition, node.needs.restart) = (Condition::Member, false);
                    node.unique = None;
                    if node.is_damaged() {
                        node.needs.data = Suspicion::None;
                    }
                    node.needs.has_pending_change &= matches!(step.action, Action::ForcePrimary | Action::Wait);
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
        names(&self.select(|node| node.condition.is_member() && is_trusted(node)))
    }

    /// Returns whether a primary component serves clients when the plan begins.
    fn has_primary_component(&self) -> bool {
        self.situation.has_primary_component() || (self.situation == Situation::Undecided && !self.donors().is_empty())
    }

    /// Returns whether there is a primary component, and none of the named nodes is known to be outside it.
    fn can_run_sql(&self, names: &[String]) -> bool {
        let is_outside = |node: &Node| !node.condition.is_member() && node.condition != Condition::Unknown;
        self.has_primary_component() && !self.nodes.iter().any(|node| names.contains(&node.name) && is_outside(node))
    }

    /// Stops further damage: a restart of the last member, a restart loop, and writes to data that will be replaced.
    fn isolate(&mut self) {
        let (state, steps) = (self.state, self.steps);
        let has_left_galera = |node: &Node| {
            node.last_service == LastService::Standalone && node.condition == Condition::Detached && node.was_member
        };
        for node in self.select(has_left_galera) {
            self.push(Steps::ask_whether_standalone_is_intended(&node));
        }
        self.rule_out_old_component();
        if let [last] = self.select(|node| node.condition.is_member()).as_slice()
            && last.condition == Condition::Member
            && !last.is_refused_by_supervisor
            && self.situation != Situation::Stopped
            && self.nodes.iter().any(must_rejoin)
            && !self.nodes.iter().any(|node| node.condition == Condition::Unknown)
        {
            self.push(steps.keep_running(last));
        }
        // In a stopped cluster, only the data that the plan would clear needs protection.
        let is_stopped = self.situation == Situation::Stopped;
        for fault in self.faults.iter().filter(|fault| !is_stopped || fault.has_remedy(RemedyKind::Rebuild)) {
            for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Protect) {
                // What to avoid in a stall has a section of its own.
                let outline = if fault.basis == Basis::Stall { Outline::Omitted } else { Outline::Text };
                self.push(Step { outline, ..Step::new(RunbookStage::Isolate, Action::Protect, remedy.step.clone()) });
            }
        }
        for node in self.select(|node| self.has_stale_safe_flag(node)) {
            self.push(Steps::distrust_safe_flag(&node));
        }
        if !state.choices.without.is_empty() {
            self.push(steps.give_up(&state.choices.without));
        }
        let is_undecided = self.situation == Situation::Undecided;
        for node in self.select(|node| is_undecided && node.unique.is_some() && !node.condition.is_member()) {
            self.push(steps.keep_out(&node));
        }
        for node in self.select(|node| node.unique.is_some() && node.condition == Condition::Joining) {
            self.push(steps.stop_starting(&node, RunbookStage::Isolate, " at once, before an SST replaces its data"));
        }
        self.stop_before_manager_restarts();
        // Pods are then stopped all at once, or not at all.
        let is_left_to_platform =
            self.stops_all_pods() || self.bans_all_nodes() || self.stops_all_units() || self.is_left_to_manager();
        let dependent_member = self.member_that_depends_on_crash_loop();
        let is_looping = |node: &Node| {
            // The bootstrap stops a waiting server, after a check that it has not become Primary.
            let is_stopped_later = node.is_waiting() && self.situation == Situation::Stopped;
            (node.needs.is_failing_to_start || dependent_member.is_some())
                && !node.condition.is_member()
                && !is_stopped_later
                && !node.has_inactive_unit()
                && !is_left_to_platform
        };
        let looping: Vec<Node> = self.select(|node| is_looping(node) && !self.has_planned(Action::Stop, node));
        // However current the evidence was, somebody may have repaired and bootstrapped one of them since.
        if matches!(self.situation, Situation::Stopped | Situation::HostsMissing | Situation::EvidenceMissing) {
            for node in &looping {
                self.push(Step { stage: RunbookStage::Isolate, ..steps.check_not_primary(node) });
            }
        }
        for node in looping {
            let reason = ", so that no further start fails during the repair";
            let mut step = steps.stop_starting(&node, RunbookStage::Isolate, reason);
            if node.condition == Condition::Joining {
                step = step
                    .unless("If you have already fixed the cause, let the current start finish instead.", Vec::new());
            }
            self.push(step);
        }
        if let Some(member) = dependent_member {
            let peers = self.select(|node| node.name != member.name);
            // `push` would treat the wait as a rejoin.
            append(&mut self.planned, steps.keep_quorum(&member, &peers));
        }
        let must_stop_writes = |node: &Node| match is_undecided {
            true if node.condition.is_member() => stops_writes_for_choice(node, state),
            _ => node.unique.is_some() && node.is_serving(),
        };
        for node in self.select(must_stop_writes) {
            self.push(steps.stop_writes(&node));
        }
    }

    /// Checks that the nodes whose logs end in an earlier primary component are no longer in it, and then stops them.
    fn rule_out_old_component(&mut self) {
        let is_left_behind = |node: &Node| {
            node.condition == Condition::PresumedMember
                && node.has_missed_death
                && node.unique.is_some()
                && !node.is_contested()
        };
        let nodes = self.select(is_left_behind);
        for node in &nodes {
            self.push(Step { stage: RunbookStage::Isolate, ..self.steps.check_not_primary(node) });
        }
        for node in nodes {
            let absent = Node { condition: Condition::Unreachable, ..node };
            self.push(self.steps.stop(
                &absent,
                RunbookStage::Isolate,
                ", so that it cannot rejoin before its data is saved",
            ));
        }
    }

    /// Returns whether a stopped node has `safe_to_bootstrap: 1`, although another node is running or has newer data.
    fn has_stale_safe_flag(&self, node: &Node) -> bool {
        // A seqno that was logged before an unclean end is only a lower bound.
        let own = node.seqno().filter(|_| !matches!(node.position, Position::AtLeast(_)));
        let is_ahead = |other: &Node| {
            other.condition == Condition::Member || other.seqno().zip(own).is_some_and(|(other, own)| other > own)
        };
        let is_chosen = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref()) == Some(&node.name);
        let is_flagged = node.is_marked_safe && node.condition == Condition::Down && node.unique.is_none();
        is_flagged && !is_chosen && self.nodes.iter().any(is_ahead)
    }

    fn has_planned(&self, action: Action, node: &Node) -> bool {
        self.planned.iter().any(|step| step.action == action && step.nodes.contains(&node.name))
    }

    /// Returns the node that the plan bootstraps, if the repairs of other nodes can wait until then. The pods of a
    /// StatefulSet share their definition, so their repairs cannot.
    fn node_that_restores_service(&self) -> Option<Node> {
        let name = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref());
        let can_wait = self.situation == Situation::Stopped
            && !self.steps.has_stateful_set()
            && !self.is_left_to_manager()
            && !self.can_use_recovery_play();
        self.nodes.iter().find(|node| can_wait && Some(&node.name) == name && is_trusted(node)).cloned()
    }

    /// Returns whether the plan restores the quorum, and a fault asks only for an investigation.
    fn can_wait_for_quorum(&self, fault: &Fault) -> bool {
        let has_kind = |kind| fault.remedies.iter().any(|remedy| remedy.kind == kind);
        matches!(self.situation, Situation::QuorumLost | Situation::Recovering)
            && !self.is_left_to_manager()
            && has_kind(RemedyKind::Investigate)
            && ![RemedyKind::Fix, RemedyKind::Alternative, RemedyKind::Bootstrap].into_iter().any(has_kind)
    }

    /// Returns whether a fault may keep `first` from starting, or keep another node's position from being checked.
    fn is_needed_to_bootstrap(&self, fault: &Fault, first: &Node) -> bool {
        let runs_server = |name: &String| {
            let repeats_recovery =
                |node: &Node| matches!(node.position, Position::Recovered(_)) && !node.runs.ends_with_recovery;
            // A frozen server must be resumed before it can be shut down.
            let is_affected = |node: &Node| repeats_recovery(node) || node.condition == Condition::Unreachable;
            *name == first.name || self.nodes.iter().any(|node| node.name == *name && is_affected(node))
        };
        let is_on_first = fault.nodes.is_empty() || fault.nodes.contains(&first.name);
        let mut fixes = fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Fix && !remedy.is_online);
        fixes.any(|fix| if fix.nodes.is_empty() { is_on_first } else { fix.nodes.iter().any(runs_server) })
            || (is_on_first && first.runs.failed_starts > 0)
            // Its checks show that the cluster is down.
            || fault.basis == Basis::Effect
    }

    /// Returns the node on which the plan checks that the cluster is running.
    fn presumed_primary(&self) -> Option<&Node> {
        let (earlier, latest): (Vec<&Node>, Vec<&Node>) = self.nodes.iter().partition(|node| node.has_left_earlier());
        let trusted = || latest.iter().chain(&earlier).copied().filter(|node| node.unique.is_none());
        let conditions = [Condition::PresumedMember, Condition::Unknown, Condition::Unreachable];
        let without_fault = conditions.into_iter().find_map(|condition| {
            trusted().find(|node| node.condition == condition && (condition.is_member() || !node.needs.restart))
        });
        // If the cluster has no other member, a node without a log is the only candidate, although it is at fault.
        let is_unseen = |node: &&Node| node.condition == Condition::Unreachable && node.host.is_none();
        without_fault.or_else(|| trusted().find(is_unseen).filter(|_| !self.state.has_unseen_members))
    }

    /// Returns that node if the evidence suggests that neither it nor any other one is Primary.
    fn doubtful_primary(&self) -> Option<&Node> {
        let node = self.presumed_primary().filter(|_| self.situation == Situation::PresumedRunning)?;
        let mut others = self.nodes.iter().filter(|other| other.name != node.name);
        let is_out = |other: &Node| match other.host {
            Some(_) => {
                is_absent(other)
                    || other.condition == Condition::NonPrimary
                    || other.awaits_primary
                    || other.has_missed_death
            }
            None => node.has_missed_death,
        };
        let is_in_doubt = node.host.is_none() || node.has_missed_death || node.may_be_frozen();
        let is_whole_cluster = self.nodes.len() > 1 && !self.state.has_unseen_members;
        (is_in_doubt && is_whole_cluster && others.all(is_out) && !self.steps.has_stateful_set()).then_some(node)
    }

    /// Returns whether the repairs precede the check of a doubtful primary component, which may well fail. They are needed
    /// whatever its result, but must not let a node join a cluster that may lack its data.
    fn can_repair_before_check(&self, faults: &[&Fault]) -> bool {
        let Some(doubtful) = self.doubtful_primary() else { return false };
        let needs_cluster =
            |fix: &RemedyStep| fix.kind == RemedyKind::Fix && (fix.is_online || fix.risk == Risk::DataLoss);
        self.nodes.iter().all(|node| node.name == doubtful.name || node.condition == Condition::Down)
            && !faults.iter().flat_map(|fault| &fault.remedies).any(needs_cluster)
    }

    fn check_primary_component(&mut self, stage: RunbookStage) {
        if self.situation != Situation::PresumedRunning || !self.nodes.iter().any(must_rejoin) {
            return;
        }
        let check = match self.doubtful_primary() {
            Some(node) => {
                self.offer_manual_bootstrap(self.steps.check_doubtful_primary(node, self.can_bootstrap_manually()))
            }
            None => self.steps.check_primary(self.presumed_primary()),
        };
        self.push(Step { stage, ..check });
    }

    fn confirm(&mut self, faults: &[&Fault]) {
        let steps = self.steps;
        let mut investigated: Vec<&String> = Vec::new();
        for fault in faults {
            // The plan itself compares the positions or the data, which is all that the checks of such a fault ask for.
            let has_kind = |kind| fault.remedies.iter().any(|remedy| remedy.kind == kind);
            let is_settled_by_plan = match self.situation {
                Situation::Stopped | Situation::HostsMissing => has_kind(RemedyKind::Bootstrap),
                _ => false,
            };
            let is_proven_by_files =
                fault.remedies.iter().any(|remedy| remedy.repair.is_some() || self.is_settled_by_replacement(remedy));
            if is_proven_by_files || (is_settled_by_plan && !has_kind(RemedyKind::Fix)) {
                continue;
            }
            let mut checks: Vec<&Check> = fault.checks.iter().collect();
            checks.sort_by_key(|check| check.optional_program.is_some());
            let confirmation =
                checks.into_iter().map(|check| self.confirmation(fault, check)).find(|steps| !steps.is_empty());
            confirmation.into_iter().flatten().for_each(|step| self.push(step));
            let earlier = investigated.clone();
            for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Investigate) {
                // Several faults of one node tend to ask for the same examination in other words.
                let is_repeated = !remedy.nodes.is_empty() && remedy.nodes.iter().all(|node| earlier.contains(&node));
                // The model has read the vote already, and the plan is based on its result.
                let has_lost_vote = |name: &String| {
                    self.nodes
                        .iter()
                        .any(|node| node.name == *name && matches!(node.reason(), Some(Reason::LostVote { .. })))
                };
                let is_settled = fault.is_inconsistency && !remedy.is_online && remedy.nodes.iter().any(has_lost_vote);
                // Without a member there is nowhere to run an online step, and the plan does not wait for its result.
                let lacks_member = !self.has_primary_component() || self.doubtful_primary().is_some();
                if is_repeated || is_settled || (remedy.is_online && lacks_member) {
                    continue;
                }
                investigated.extend(&remedy.nodes);
                let can_simply_start = |name: &String| {
                    let node = self.state.nodes.iter().find(|node| node.name == *name);
                    node.is_some_and(|node| !node.needs.is_failing_to_start && node.needs.data == Suspicion::None)
                };
                let needs_only_start =
                    !has_kind(RemedyKind::Fix) && !fault.is_inconsistency && fault.nodes.iter().all(can_simply_start);
                if self.can_wait_for_quorum(fault)
                    || (needs_only_start && self.select(|node| fault.nodes.contains(&node.name)).iter().any(is_absent))
                {
                    self.investigations.extend(steps.remedy(remedy, RunbookStage::Verify, Action::Inspect));
                    continue;
                }
                for step in steps.remedy(remedy, RunbookStage::Confirm, Action::Inspect) {
                    self.push(step);
                }
            }
        }
    }

    /// Returns the steps that run `check` on the nodes where it works as printed, and where its result can change the plan.
    fn confirmation(&self, fault: &Fault, check: &Check) -> Vec<Step> {
        // The first fault is the title of the plan.
        let other_title = (self.faults.first().map(|first| first.rank) != Some(fault.rank)).then_some(&*fault.title);
        let confirm = |name: Option<&str>| {
            let node = self.nodes.iter().find(|node| Some(node.name.as_str()) == name);
            fault.repair_decided_by(check, node).map(|fix| Steps::confirm(other_title, check, name, fix))
        };
        // A check for several nodes is written for a server, and not for garbd.
        let is_for_servers = self.nodes.iter().any(|node| check.nodes.contains(&node.name));
        let works_on = |name: &&String| {
            let Some(node) = self.nodes.iter().find(|node| node.name == **name) else {
                return !(is_for_servers && self.arbitrators.iter().any(|node| node.name == **name));
            };
            check.works_on(node)
        };
        if check.nodes.is_empty() {
            let works = check.requires == Requirement::Host || !self.donors().is_empty();
            return Vec::from_iter(confirm(None).filter(|_| works));
        }
        check.nodes.iter().filter(works_on).filter_map(|name| confirm(Some(name))).collect()
    }

    /// Repairs `faults`, and removes what keeps the selected nodes from joining.
    fn fix(&mut self, faults: &[&Fault], is_selected: impl Fn(&Node) -> bool) {
        let (state, steps) = (self.state, self.steps);
        self.remove_bootstrap_settings(&is_selected);
        // A repair could bring the two sides together, and the server would then make the choice.
        if self.situation == Situation::Undecided && !state.is_comparison {
            // The correction of a setting starts no server, and is needed whichever data is kept. The same is true of space
            // on a node that has left the cluster.
            let has_left = |name: &String| {
                state.nodes.iter().any(|node| node.name == *name && node.condition == Condition::Detached)
            };
            let is_needed =
                |fault: &&Fault| fault.difference.is_some() || (fault.is_shortage && fault.nodes.iter().all(has_left));
            for fault in self.faults.iter().filter(is_needed) {
                let fixes =
                    self.fixes_of(fault).into_iter().filter(|fix| fix.precondition != Precondition::NodeStopped);
                fixes.for_each(|fix| self.push(fix));
            }
            return;
        }
        for fault in faults {
            let fixes = self.fixes_of(fault);
            let changed: Vec<String> = fixes.iter().flat_map(|fix| fix.nodes.clone()).collect();
            for fix in fixes {
                let is_arbitrator = |name: &String| state.arbitrators.iter().any(|node| node.name == *name);
                let repairs_arbitrator =
                    fix.action == Action::Fix && !fix.nodes.is_empty() && fix.nodes.iter().all(is_arbitrator);
                // garbd has no cluster to join before the bootstrap.
                if repairs_arbitrator && self.situation == Situation::Stopped {
                    self.arbitrator_fixes.push(Step { stage: RunbookStage::Rejoin, ..fix });
                } else if self.endangers_unique_data(fix.risk, &fix.nodes) || self.changes_files_to_save(&fix) {
                    self.fixes_after_saving.push(Step { stage: RunbookStage::Rejoin, ..fix });
                } else if fix.precondition == Precondition::NodeStopped {
                    self.push_offline_fix(fix);
                } else {
                    self.push_fix(fix);
                }
            }
            if fault.changes_tls_files {
                let keeps_running = |node: &Node| node.condition.is_member() || node.condition == Condition::NonPrimary;
                for node in self.select(|node| keeps_running(node) && changed.contains(&node.name)) {
                    self.push_fix(steps.reload_tls(&node));
                }
                // The reloads after a typed repair are planned together with all others.
                if fault.remedies.iter().all(|remedy| remedy.repair.is_none()) {
                    self.arbitrators.iter_mut().for_each(|node| node.needs.restart |= changed.contains(&node.name));
                }
            }
        }
        self.reset_desync().into_iter().for_each(|step| self.push_fix(step));
        for node in self.select(|node| node.is_masked() && is_selected(node)) {
            self.push_fix(steps.unmask(&node));
        }
    }

    /// Appends a repair. It may let nodes reconnect, so those whose data must be saved are stopped first.
    fn push_fix(&mut self, fix: Step) {
        // The nodes of a comparison are connected already.
        if !self.state.is_comparison {
            self.stop_diverged_nodes(RunbookStage::Fix, Condition::may_connect);
        }
        self.push(fix);
    }

    /// Appends a repair of files that a server uses, after the stop of that server. On a member, it is postponed.
    fn push_offline_fix(&mut self, fix: Step) {
        let mut remaining = fix.nodes.clone();
        for node in self.select(|node| fix.nodes.contains(&node.name)) {
            match node.condition {
                Condition::Member | Condition::PresumedMember if is_trusted(&node) => {
                    remaining.retain(|name| *name != node.name);
                    self.offline_fixes
                        .push(Step { stage: RunbookStage::Rejoin, ..fix.clone() }.on(fix.role, &[node.name]));
                }
                Condition::Joining if node.has_running_transfer() && is_trusted(&node) => {
                    remaining.retain(|name| *name != node.name);
                    self.fixes_after_failed_transfer
                        .push(Step { stage: RunbookStage::Rejoin, ..fix.clone() }.on(fix.role, &[node.name]));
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
    fn stop_diverged_nodes(&mut self, stage: RunbookStage, is_affected: fn(Condition) -> bool) {
        for node in self.select(|node| node.unique.is_some() && is_affected(node.condition)) {
            self.push(self.steps.stop(&node, stage, ", so that it cannot rejoin before its data is saved"));
        }
    }

    /// Returns the steps that reset `wsrep_desync` on the members that still have it.
    fn reset_desync(&mut self) -> Vec<Step> {
        let (can_reset, mut resets) = (self.situation.has_primary_component(), Vec::new());
        for node in self.nodes.iter_mut().filter(|node| can_reset && node.is_desynced && is_trusted(node)) {
            node.is_desynced = false;
            append(&mut resets, self.steps.reset_desync(node));
        }
        resets
    }

    /// Returns whether a fix changes the files of nodes that lack tables, and whose data the plan saves as it is.
    fn changes_files_to_save(&self, fix: &Step) -> bool {
        let is_rebuilt = |name: &String| {
            self.nodes.iter().any(|node| node.name == *name && node.needs.lacks_tables && !is_trusted(node))
        };
        fix.precondition == Precondition::NodeStopped && !fix.nodes.is_empty() && fix.nodes.iter().all(is_rebuilt)
    }

    fn endangers_unique_data(&self, risk: Risk, names: &[String]) -> bool {
        risk == Risk::DataLoss && self.nodes.iter().any(|node| node.unique.is_some() && names.contains(&node.name))
    }

    /// Returns the fixes of a fault, with their alternatives as branches. Those that need a primary component are
    /// postponed if there is none.
    fn fixes_of(&mut self, fault: &Fault) -> Vec<Step> {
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
                RemedyKind::Alternative => match fixes.pop() {
                    Some(fix) => fixes.push(fix.unless("Alternative:", as_steps())),
                    None => fixes.extend(as_steps()),
                },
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
                    match fixes.pop() {
                        Some(fix) => fixes.push(fix.unless("If that does not help:", vec![last_resort])),
                        None => fixes.push(last_resort),
                    }
                }
                _ if self.lacks_nodes_for(remedy) => fixes.extend(as_steps()),
                RemedyKind::ResetDesync => fixes.extend(self.reset_desync()),
                _ => {}
            }
        }
        fixes
    }

    /// Returns the stop of the only node in `names`, if it is a member and the primary component has another one.
    fn stop_of_member(&self, names: &[String]) -> Option<Step> {
        let donors = self.donors();
        let node = self.nodes.iter().find(|node| names == [node.name.as_str()] && donors.contains(&node.name))?;
        (donors.len() > 1).then(|| self.steps.stop_member(node, RunbookStage::Fix))
    }

    /// Returns whether the planner cannot generate the steps for a remedy, because the evidence does not name its nodes
    /// or, for a rebuild, does not show their state.
    fn lacks_nodes_for(&self, remedy: &RemedyStep) -> bool {
        let is_unknown = |name: &String| {
            self.nodes
                .iter()
                .any(|node| node.name == *name && node.condition == Condition::Unknown && !must_rejoin(node))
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

    /// Restores the primary component, or ends the plan with what is needed for that.
    fn restore_primary_component(&mut self) -> ControlFlow<()> {
        match self.situation {
            Situation::Running | Situation::PresumedRunning => Continue(()),
            _ if self.is_left_to_manager() => self.defer_to_manager(),
            Situation::QuorumLost | Situation::Recovering => self.restore_quorum(),
            Situation::HostsMissing => {
                let hosts = names(&self.select(|node| node.is_host_unreachable));
                self.obstacles.push(format!("The state of the data on {} is unknown.", list(&hosts)));
                self.ask_for_positions(self.steps.await_hosts(&hosts, &[]))
            }
            Situation::EvidenceMissing => {
                self.obstacles.extend(self.state.describe_unseen_cluster_risk());
                self.ask_for_positions(self.steps.collect_before_joining())
            }
            Situation::Stopped if self.can_use_recovery_play() => self.run_recovery_play(),
            Situation::Stopped => self.bootstrap(),
            Situation::Undecided => self.ask_which_data(),
        }
    }

    /// Ends the plan because no node is known to have usable data.
    fn ask_for_source(&mut self, obstacle: &str) -> ControlFlow<()> {
        self.obstacles.push(obstacle.to_owned());
        let is_best = |best: &Node| !self.nodes.iter().any(|node| !node.is_damaged() && node.may_be_ahead_of(best));
        self.push(self.steps.choose_source(self.most_advanced_stopped_node().filter(is_best).as_ref()));
        Break(())
    }

    /// Ends the plan because the files of every node are damaged.
    fn ask_for_backup(&mut self) -> ControlFlow<()> {
        self.obstacles.push("The files of every node are damaged or missing.".to_owned());
        self.push(self.steps.restore_cluster());
        Break(())
    }

    fn has_no_usable_data(&self) -> bool {
        let is_unusable = |node: &Node| node.is_damaged() && !node.condition.accepts_connections();
        !self.state.may_lack_nodes && !self.nodes.is_empty() && self.nodes.iter().all(is_unusable)
    }

    /// Returns the node with the highest known position among those whose data is not known to be wrong. A position that
    /// the logs cannot explain counts, because the last member has one if its log was rotated.
    fn most_advanced_stopped_node(&self) -> Option<Node> {
        let is_usable = |node: &Node| {
            is_trusted(node) || (node.reason() == Some(Reason::UnexplainedPosition) && !node.is_damaged())
        };
        let proven = self.select(|node| is_usable(node) && has_final_position(node));
        proven.into_iter().rev().max_by_key(Node::seqno)
    }

    /// Ends the plan with a step that obtains the positions of all nodes.
    fn ask_for_positions(&mut self, step: Step) -> ControlFlow<()> {
        let step = self.offer_manual_bootstrap(step);
        self.push(step);
        Break(())
    }

    fn bootstrap(&mut self) -> ControlFlow<()> {
        let (state, steps) = (self.state, self.steps);
        let name = state.choices.keep.as_ref().or(state.bootstrap.as_ref());
        let chosen = self.nodes.iter().find(|node| Some(&node.name) == name).cloned();
        if self.has_pods_without_claims() {
            self.obstacles.push("The data of the pods is not on volume claims.".to_owned());
            self.push(Steps::protect_ephemeral_data());
            return Break(());
        }
        if self.has_no_usable_data() {
            return self.ask_for_backup();
        }
        let is_left_alone = |node: &Node| node.is_host_unreachable && chosen.is_none();
        let running = self.select(|node| node.condition != Condition::Down && !is_left_alone(node));
        // Somebody may have restored the cluster since the evidence was gathered.
        if (chosen.is_some() || !steps.platform().is_host())
            && !self.stops_all_pods()
            && !self.bans_all_nodes()
            && !self.stops_all_units()
        {
            let role = if running.is_empty() { NodeRole::Every } else { NodeRole::Joiner };
            for node in self.select(|node| node.condition == Condition::Down) {
                self.push(steps.check_stopped(&node, role));
            }
        }
        for node in &running {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            self.push(stop(steps, node, RunbookStage::Rejoin, ", because the cluster must be bootstrapped"));
        }
        let Some(chosen) = chosen else { return self.gather_positions() };
        if !is_trusted(&chosen) {
            return self
                .ask_for_source(&format!("{} is the most advanced node, but its data may be wrong.", chosen.name));
        }
        let had_newer_data =
            |node: &&Node| node.name != chosen.name && node.is_replaced_data_on(&chosen) == Some(false);
        if let Some(restored) = state.nodes.iter().find(had_newer_data).filter(|_| state.choices.keep.is_none()) {
            self.push(steps.choose_without_older_data(restored, Some(&chosen)));
            return Break(());
        }
        // Each attempt of a manager to bootstrap the chosen node moves it further ahead, which does not change the choice.
        let is_in_bootstrap_loop = |node: &Node| {
            node.name == chosen.name
                && (node.is_in_bootstrap_loop || (node.runs.has_tried_bootstrap && node.is_refused_by_supervisor))
        };
        let (mut unplaced, is_chosen) = (Vec::new(), state.is_keep_chosen());
        for node in state.nodes.iter().filter(|node| !is_in_bootstrap_loop(node)) {
            match steps.check_position(node) {
                Some(check) => self.push(check),
                None => unplaced.extend((!is_chosen && !node.is_marked_safe && is_trusted(node)).then_some(node)),
            }
        }
        // Their peers have shown that they left earlier, which says nothing about a bootstrap after the collection.
        for node in unplaced.into_iter().filter(|node| node.is_collected && !node.is_new && !node.lacks_state_file) {
            self.push(steps.check_never_bootstrapped(node));
        }
        let is_proven = state.bootstrap.as_ref() == Some(&chosen.name);
        if chosen.has_nil_state_uuid && is_proven && matches!(chosen.position, Position::Recovered(_)) {
            self.push(steps.restore_state_uuid(&chosen));
        }
        // A server without that file may be bootstrapped as it is.
        if !chosen.is_marked_safe && !chosen.lacks_state_file {
            self.push(steps.mark_safe(&chosen));
        }
        self.push(steps.bootstrap(&chosen));
        self.end_bootstrap(&chosen);
        Continue(())
    }

    /// Ends the plan with the steps that let the next one choose a node to bootstrap.
    fn gather_positions(&mut self) -> ControlFlow<()> {
        let steps = self.steps;
        let as_sentence = |doubt: &String| format!("{}.", capitalized(doubt.trim_end_matches('.')));
        let doubts = Vec::from_iter(self.state.bootstrap_doubts.iter().map(as_sentence));
        if !doubts.is_empty() {
            self.obstacles.push(format!("{NO_NODE_TO_BOOTSTRAP} {}", doubts.join(" ")));
        }
        // Another recovery would report the same position again.
        let has_older_data = |node: &Node| matches!(node.position, Position::OlderThanLog(_));
        let is_unproven =
            |node: &Node| !has_final_position(node) && !node.runs.ends_with_recovery && !has_older_data(node);
        // The recovery of a position fails for the same reason as the start.
        let unproven = self.select(|node| is_unproven(node) && !node.is_damaged());
        if unproven.is_empty() {
            let best = self.most_advanced_stopped_node();
            let may_be_ahead = |node: &Node| is_unproven(node) || node.seqno() > best.as_ref().and_then(Node::seqno);
            let damaged = self.select(|node| node.is_damaged() && may_be_ahead(node));
            let older = self.select(has_older_data);
            self.push(match older.first() {
                _ if self.state.may_lack_nodes => steps.count_nodes(),
                Some(node) => steps.choose_without_older_data(node, best.as_ref()),
                None => match best {
                    Some(best) if !damaged.is_empty() => steps.choose_without_damaged_data(&names(&damaged), &best),
                    best => steps.choose_source(best.as_ref().filter(|best| self.are_other_histories_empty(best))),
                },
            });
            return Break(());
        }
        let in_files = self.recover_positions(&unproven);
        self.ask_for_positions(match &names(&self.select(|node| node.is_host_unreachable))[..] {
            [] => steps.collect_positions(&in_files),
            hosts => steps.await_hosts(hosts, &in_files),
        })
    }

    /// Recovers the positions of the stopped ones among `nodes`, and returns those whose positions are then in files.
    fn recover_positions(&mut self, nodes: &[Node]) -> Vec<Node> {
        let mut in_files = Vec::new();
        for node in nodes.iter().filter(|node| node.condition == Condition::Down) {
            // The log of a node that has none among the inputs may already show its position.
            if node.host.is_some() || self.state.platforms.contains_key(&node.name) {
                self.push(self.steps.recover_position(node));
                // `collect` finds the result on a host, but not that of a temporary container.
                in_files.extend((!self.steps.shell(&node.name).is_host()).then(|| node.clone()));
            }
        }
        in_files
    }

    /// Returns whether some nodes have another state UUID than `best`, and nothing was written under any of those.
    fn are_other_histories_empty(&self, best: &Node) -> bool {
        let uuid = best.position.at_stop().map(|own| own.uuid);
        let positions = self.nodes.iter().filter_map(|node| node.position.at_stop());
        // The first view of a new history has the seqno 1.
        positions.filter(|other| Some(other.uuid) != uuid).map(|other| other.seqno).max() == Some(1)
    }

    /// Rejoins the nodes one at a time, those with trusted data first. Ends the plan if one cannot rejoin yet.
    fn rejoin(&mut self) -> ControlFlow<()> {
        let (state, steps) = (self.state, self.steps);
        let mut members = state.nodes.iter().filter(|node| node.condition.is_member()).peekable();
        let has_no_intact_member = members.peek().is_some() && members.all(|node| node.is_damaged());
        if has_no_intact_member && state.choices.keep.is_none() && self.nodes.iter().any(must_rejoin) {
            return self
                .ask_for_source("No member has data that is known to be intact, so there is no donor for an SST.");
        }
        for node in self.select(|node| !is_trusted(node) && node.condition != Condition::Down) {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            let reason = if node.condition.is_member() { ", so that it cannot become a donor" } else { "" };
            self.push(stop(steps, &node, RunbookStage::Rejoin, reason));
        }
        if state.choices.keep.is_some()
            && state.keep_basis != KeepBasis::Inferred
            && self.situation != Situation::Stopped
        {
            let was_read_only = |node: &&Node| stops_writes_for_choice(node, state);
            for node in state.nodes.iter().filter(was_read_only) {
                if self.donors().contains(&node.name) {
                    self.push(steps.allow_writes(node));
                }
            }
        }
        for fix in std::mem::take(&mut self.online_fixes) {
            let member = Vec::from_iter(self.donors().into_iter().take(1));
            self.push(fix.on(NodeRole::Member, &member));
        }
        // A joiner that garbd refuses can cost the members their quorum.
        for arbitrator in self.arbitrators.clone().iter().filter(|node| node.needs.restart && !needs_start(node)) {
            self.push(steps.restart_arbitrator(arbitrator));
        }
        self.clean_up_after_transfers();
        let untrusted = self.select(|node| !is_trusted(node));
        // A StatefulSet creates its pods in its own order, so all volumes must be ready before the first start.
        if !steps.has_stateful_set() {
            self.rejoin_trusted_nodes();
        }
        untrusted.iter().for_each(|node| self.examine_if_unexplained(node));
        let untrusted = [untrusted, self.excluded_pods()].concat();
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
        for node in untrusted.iter().filter(|node| node.unique.is_some()) {
            // The name of a dump depends on the state in which it was taken.
            let observed = state.nodes.iter().find(|observed| observed.name == node.name);
            let dumped = Node { condition: observed.map_or(node.condition, |own| own.condition), ..node.clone() };
            self.push(steps.merge(&dumped, self.has_planned(Action::Dump, node)));
        }
        Continue(())
    }

    /// Has a person look for what keeps a node out, if no input is from it and no step repairs or examines it.
    fn examine_if_unexplained(&mut self, node: &Node) {
        let is_unseen =
            self.state.nodes.iter().any(|observed| observed.name == node.name && observed.is_unseen_and_out());
        // A death does not explain why the server has not come back.
        let is_diagnosed = self.faults.iter().any(|fault| {
            let is_only_start = |remedy: &RemedyStep| {
                matches!(remedy.kind, RemedyKind::Investigate | RemedyKind::Start | RemedyKind::Prevention)
            };
            !matches!(fault.basis, Basis::Effect | Basis::Comparison)
                && fault.nodes.contains(&node.name)
                && !fault.remedies.iter().all(is_only_start)
        });
        let is_repaired = self
            .planned
            .iter()
            .any(|step| step.action == Action::Fix && step.repair.is_some() && step.nodes == [&*node.name]);
        if is_unseen && !is_diagnosed && !is_repaired && node.holds.is_empty() {
            self.push(Steps::examine_unseen(node));
        }
    }

    /// Asks for the files of the nodes without a log that are not known to be in the component that runs now.
    fn examine_members_left_behind(&mut self) {
        let has_member = self.state.nodes.iter().any(|node| node.condition.is_member() && node.host.is_some());
        let is_left_behind = |node: &Node| has_member && node.condition == Condition::Unknown && node.host.is_none();
        for node in self.select(is_left_behind) {
            // The plan does not bring the node back, so its last check must not wait for that.
            self.nodes.retain(|other| other.name != node.name);
            let text = format!(
                "Check {}, whose state no evidence shows. Unless it is Primary, keep it stopped: \
                 a runbook with its files checks for newer data, and plans its rejoin.",
                node.name
            );
            let step = Step::new(RunbookStage::Rejoin, Action::Protect, text).on(NodeRole::Joiner, &[node.name]);
            self.push(Step { outline: Outline::Text, ..step });
        }
    }

    /// Appends a step after which its node must be in one cluster with all members so far.
    fn push_join(&mut self, step: Step) {
        let is_other_member = |node: &Node| node.condition == Condition::Member && !step.nodes.contains(&node.name);
        let others = self.nodes.iter().filter(|node| is_other_member(node) && is_trusted(node)).count();
        // A node that is already starting may be the only one.
        let size = if step.action == Action::Wait { others + 1 } else { others.max(1) + 1 };
        self.push(step.joining(size));
    }

    /// Returns the donors, or none if a node in an unknown state may be one too.
    fn known_donors(&self) -> Vec<String> {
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

    fn rejoin_in_order(&mut self, joiners: &[Node]) {
        let steps = self.steps;
        if joiners.iter().any(|node| node.needs.is_failing_to_start && node.last_transfer != LastTransfer::Complete) {
            let was_running = |node: &Node| !self.has_planned(Action::Bootstrap, node);
            for member in
                self.select(|node| node.condition == Condition::Member && is_trusted(node) && was_running(node))
            {
                // `push` would treat the wait as a rejoin, and forget that the member needs a restart.
                append(&mut self.planned, steps.wait_for_donor(&member));
            }
        }
        for node in joiners.iter().filter(|node| node.may_lack_galera_options && node.condition == Condition::Down) {
            self.push(Steps::check_galera_options(node));
        }
        for node in joiners {
            self.examine_if_unexplained(node);
            self.stop_unseen_start(node);
            if self.prepare_for_sst(node) {
                self.push_join(steps.start(node, Some(&self.known_donors())));
                continue;
            }
            let keeps_data = node.condition == Condition::Down && is_trusted(node) && !node.may_need_rebuild();
            if let Some(start) = steps.start_at_position(node).filter(|_| keeps_data) {
                start.into_iter().for_each(|step| self.push_join(step));
                continue;
            }
            let step = match node.condition {
                _ if !is_trusted(node) => steps.start(node, Some(&self.known_donors())),
                Condition::Joining => self.wait_for_start(node),
                Condition::NonPrimary if !node.needs.restart => steps
                    .wait(node, "Wait for the node to reconnect to the primary component.")
                    .outlined("Wait for {nodes} to join, or restart after a minute.")
                    .or_else("If it is still non-Primary after a minute:", vec![steps.restart(node)]),
                Condition::NonPrimary | Condition::Detached if node.may_need_rebuild() => {
                    steps.restart(node).or_else(REBUILD_IF_START_FAILS, self.rebuild(node))
                }
                Condition::NonPrimary | Condition::Detached => steps.restart(node),
                _ if node.may_need_rebuild() => {
                    steps.start(node, None).or_else(REBUILD_IF_START_FAILS, self.rebuild(node))
                }
                _ => steps.start(node, None),
            };
            self.push_join(step);
        }
    }

    /// Returns the wait for a start in progress. If a repair asks for a start, another one follows in case this one fails.
    fn wait_for_start(&mut self, node: &Node) -> Step {
        let (steps, name) = (self.steps, &node.name);
        let fixes = Vec::from_iter(self.fixes_after_failed_transfer.extract_if(.., |fix| fix.nodes.contains(name)));
        let asks_for_start = |fault: &Fault| {
            fault.edits_options_of(name) || (fault.recurrence == Recurrence::Timeout && fault.nodes.contains(name))
        };
        if fixes.is_empty() && !node.needs.restart && !self.faults.iter().any(asks_for_start) {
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
        if may_be_starting && self.faults.iter().any(|fault| fault.needs_new_start_of(&node.name)) {
            let reason = ", because a start that is still running does not read the corrected files";
            self.push(self.steps.stop_or_kill(node, RunbookStage::Rejoin, reason));
        }
    }

    /// Returns the steps of a branch that replaces the data of one node by an SST.
    fn rebuild(&self, node: &Node) -> Vec<Step> {
        let steps = self.steps;
        let mut donors = self.donors();
        donors.retain(|donor| *donor != node.name);
        let mut rebuild = Vec::from_iter(steps.check_layout(node, RunbookStage::Rejoin));
        rebuild.push(steps.stop(node, RunbookStage::Rejoin, ""));
        rebuild.extend(steps.clear_data(node, false));
        rebuild.push(steps.start(node, Some(&donors)));
        rebuild.extend(self.compare_tables_of(&[self.as_sst_joiner(node, true)]));
        rebuild
    }

    fn start_arbitrators(&mut self) {
        for fix in std::mem::take(&mut self.arbitrator_fixes) {
            self.push(fix);
        }
        for arbitrator in self.arbitrators.clone().iter().filter(|node| needs_start(node)) {
            self.push(self.steps.start_arbitrator(arbitrator, ""));
        }
    }

    /// Restarts the members on which a fix has not taken effect yet, each while another member is known to run.
    fn apply_pending_changes(&mut self) {
        let steps = self.steps;
        for node in self.select(|node| node.condition.is_member()) {
            let fixes = Vec::from_iter(self.offline_fixes.extract_if(.., |fix| fix.nodes.contains(&node.name)));
            if fixes.is_empty() && !node.needs.has_pending_change {
                // The flag becomes a danger once other nodes have joined.
                let has_flag = match steps.shell(&node.name).host.platform.has_bootstrap_flag {
                    Some(has_flag) => has_flag,
                    None => {
                        node.last_service == LastService::LastMember
                            && steps.shell(&node.name).may_have_bootstrap_flag()
                    }
                };
                let has_joiners = self.state.nodes.iter().any(must_rejoin);
                if has_flag && has_joiners && !steps.has_stateful_set() {
                    self.remove_bootstrap_flag(&node, RunbookStage::Rejoin);
                }
                continue;
            }
            if self.nodes.iter().all(|other| other.name == node.name || other.condition != Condition::Member) {
                let later = Steps::restart_later(&node);
                self.push(if fixes.is_empty() { later } else { later.unless("During that restart:", fixes) });
                continue;
            }
            self.remove_bootstrap_flag(&node, RunbookStage::Rejoin);
            if fixes.is_empty() {
                self.push_join(steps.restart(&node));
            } else {
                self.push(steps.stop_member(&node, RunbookStage::Rejoin));
                fixes.into_iter().for_each(|fix| self.push(fix));
                self.push_join(steps.start(&node, None));
            }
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
        let joins_at_start = |node: &Node| {
            let shell = steps.shell(&node.name);
            !shell.may_have_bootstrap_flag() && shell.bootstrap_settings().is_empty()
        };
        if self.donors().len() > 1 {
            let members = self.select(|node| {
                node.needs.restart
                    && !node.needs.has_pending_change
                    && node.condition.is_member()
                    && joins_at_start(node)
            });
            if !members.is_empty() {
                let text = format!(
                    "If the problem persists on {}, or a changed option needs a restart:",
                    list(&names(&members))
                );
                last = last.unless(text, members.iter().map(|node| steps.restart(node)).collect());
            }
        }
        let (state, donors) = (self.state, self.donors());
        let is_doubtful = |node: &&Node| node.condition.is_member() && (node.is_damaged() || node.may_need_rebuild());
        let doubtful: Vec<&Node> = state.nodes.iter().filter(is_doubtful).collect();
        let doubtful_names: Vec<String> = doubtful.iter().map(|node| node.name.clone()).collect();
        let option =
            steps.describe_rebuild_option(&doubtful_names, donors.iter().find(|name| !doubtful_names.contains(name)));
        let mut decision = None;
        if state.choices.keep.is_some() {
            let is_left = |node: &Node| node.may_need_rebuild() && doubtful_names.contains(&node.name);
            for node in self
                .select(|node| is_left(node) && joins_at_start(node) && !self.has_planned(Action::MoveDataAside, node))
            {
                last =
                    last.unless(format!("If the problem persists on {}, rebuild it:", node.name), self.rebuild(&node));
            }
        } else if doubtful.iter().any(|node| node.is_damaged()) {
            let text =
                format!("Decide whether the damage is confirmed, because the server is still a member. {option}");
            decision = Some(Step::new(RunbookStage::Verify, Action::Decide, text));
        } else if !doubtful.is_empty() {
            last = last.unless(format!("If the fix does not help, an SST does. {option}"), Vec::new());
        }
        let size =
            self.nodes.iter().chain(&self.arbitrators).filter(|node| node.condition == Condition::Member).count();
        let has_rebuild = self.planned.iter().any(|step| step.action == Action::MoveDataAside);
        let may_still_differ = |fault: &Fault| fault.is_inconsistency && fault.difference.is_none();
        if !has_rebuild && !state.is_comparison && self.faults.iter().any(may_still_differ) {
            last = last.unless(RESOLVE_DIFFERENCES, Vec::new());
        }
        // No step could start a node whose state or name the evidence does not show.
        let has_start =
            self.planned.iter().any(|step| matches!(step.action, Action::Start | Action::Restart | Action::Bootstrap));
        let is_unknown =
            |name: &String| self.nodes.iter().any(|node| node.name == *name && node.condition == Condition::Unknown);
        let is_on_unknown_node = |fix: &Step| {
            fix.action == Action::Fix
                && fix.role != NodeRole::Operator
                && (fix.nodes.is_empty() || fix.nodes.iter().any(is_unknown))
        };
        if !has_start && !state.is_comparison && self.planned.iter().any(is_on_unknown_node) {
            last = last.or_else(START_UNKNOWN_NODE, vec![steps.collect()]);
        }
        let comparison = self.compare_tables();
        if comparison.is_empty() && self.has_joiner() {
            last = last.unless(COMPARE_AFTER_SST, Vec::new());
        }
        let is_size_known = size > 1 && size == state.nodes.len() + self.arbitrators.len();
        for mut step in checks.into_iter().chain([last]).map(|check| check.joining(size)) {
            if !is_size_known {
                "every node reports Primary, Synced and the full cluster size".clone_into(&mut step.check);
            }
            self.planned.push(step);
        }
        self.planned.extend(steps.verify_roles());
        self.planned.extend(comparison);
        let mut differences = self.faults.iter().filter_map(|fault| fault.difference.as_ref());
        if let Some(difference) = differences.next() {
            let complete = self.select(|node| difference.complete.contains(&node.name));
            if !complete.is_empty() && complete.iter().all(|node| self.has_planned(Action::MoveDataAside, node)) {
                self.planned.push(Steps::repeat_skipped_changes(difference));
            }
            self.planned.push(Steps::compare_nodes(difference));
        }
        self.planned.extend(decision);
    }
}

const RESOLVE_DIFFERENCES: &str = "Synced does not prove that the data is equal. If `galera-rca compare` reports \
                                   differences, repeat it with `--runbook --keep NODE` for the node that is right. It \
                                   then prints the steps that repair the others.";

const COMPARE_AFTER_SST: &str = "If a node has received an SST, run `galera-rca compare` before clients return to it. \
                                 Synced does not prove that it has every table.";

const START_UNKNOWN_NODE: &str = "If a server is not running, do not start it yet, because these logs do not show whether that \
                                  is safe. A plan from the evidence of all nodes starts it:";

const CONTINUE_WITHOUT_MEMBER: &str = "If that takes too long, the other members can continue without this node:";

const REBUILD_IF_START_FAILS: &str = "If the start fails with the same error, rebuild the node:";

fn has_final_position(node: &Node) -> bool {
    node.position.at_stop().is_some()
}

/// Appends a step, or adds its nodes to the last one if that is the same step.
pub(crate) fn append(steps: &mut Vec<Step>, step: Step) {
    if !steps.last_mut().is_some_and(|last| last.absorb(&step)) {
        steps.push(step);
    }
}

fn names(nodes: &[Node]) -> Vec<String> {
    nodes.iter().map(|node| node.name.clone()).collect()
}

/// Says how to find the nodes that the steps name only by their role. Returns `None` if there are none.
fn describe_unnamed_nodes(steps: &[Step]) -> Option<String> {
    const DESCRIPTIONS: [(NodeRole, &str); 3] = [
        (
            NodeRole::Peer,
            "The peer is the other end of the failing connection. For a member, that is the node that is missing from wsrep_incoming_addresses.",
        ),
        (NodeRole::Joiner, "The joiner is the node in the last line 'requested state transfer' of any member's log."),
        (NodeRole::Donor, "The donor is the node that follows 'Selected' in the last line 'requested state transfer'."),
    ];
    let is_unnamed = |role: NodeRole| steps.iter().any(|step| step.role == role && step.nodes.is_empty());
    let sentences =
        Vec::from_iter(DESCRIPTIONS.into_iter().filter(|(role, _)| is_unnamed(*role)).map(|(_, text)| text));
    (!sentences.is_empty()).then(|| format!("The logs do not show the node for every step. {}", sentences.join(" ")))
}

/// Describes the state of the nodes, as in `db1 and db2 are in a primary component. db3 is down.`
fn describe_nodes(nodes: &[Node]) -> String {
    const DESCRIPTIONS: [(Condition, &str); 8] = [
        (Condition::Member, "in a primary component"),
        (Condition::PresumedMember, "in an unconfirmed state, last seen in a primary component"),
        (Condition::NonPrimary, "running without quorum"),
        (Condition::Detached, "running outside the cluster"),
        (Condition::Joining, "starting"),
        (Condition::Down, "down"),
        (Condition::Unreachable, "not known to be in the cluster"),
        (Condition::Unknown, "in an unknown state"),
    ];
    let members = Vec::from_iter(nodes.iter().filter(|node| node.condition == Condition::Member));
    let is_on_other_side = |node: &&Node| matches!(node.reason(), Some(Reason::OtherComponent | Reason::OtherUuid));
    let is_split = members.iter().any(is_on_other_side) && members.iter().any(|node| !node.runs_with(members[0]));
    let mut sentences = Vec::new();
    for (condition, description) in DESCRIPTIONS {
        let names: Vec<&str> =
            nodes.iter().filter(|node| node.condition == condition).map(|node| &*node.name).collect();
        if !names.is_empty() {
            let description =
                if condition == Condition::Member && is_split { "in separate primary components" } else { description };
            sentences.push(format!("{} {} {description}.", list(&names), if names.len() == 1 { "is" } else { "are" }));
        }
    }
    sentences.join(" ")
}
