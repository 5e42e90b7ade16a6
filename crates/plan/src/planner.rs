//! Decides which steps a cluster needs, and in which order.
//!
//! [`plan`] returns none of the drafted steps unless the [`safety`] check has accepted it. That check reads the
//! observed state, and not the planner's view of the nodes, which the faults have changed.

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

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::runs::LastRun;
use galera_rca_readiness::Obstacle;
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::prose::capitalized;

pub(crate) use self::evidence::{OpenQuestion, request_for_cause};
use super::bootstrap::NO_NODE_TO_BOOTSTRAP;
use super::fault::{Basis, Check, OpenFault, Recurrence, RemedyStep, Requirement};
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
    let mut plan = unchecked_plan(repairs)?;
    let steps = Steps::new(&repairs.state);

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
    if observed.choices.keep.is_some() {
        return;
    }
    let Some((decision, earlier)) = first.steps.split_last_mut() else { return };
    let Some(kept) = decision.recommended.clone() else { return };

    let mut observed = observed.clone();
    let mut repairs = repairs.clone();
    observed.keep(&kept, KeepBasis::Recommended);
    repairs.state.keep(&kept, KeepBasis::Recommended);

    let before_steps = repairs.state.clone();
    for node in &mut repairs.state.nodes {
        if earlier.iter().any(|step| step.action == Action::Stop && step.nodes.contains(&node.name)) {
            node.condition = Condition::Down;
        }
    }
    let Some(next) = draft_plan(&repairs).filter(|next| next.obstacles.is_empty()) else { return };

    let mut continuation = vec![Steps::introduce_kept_data(&kept)];
    for step in next.steps.into_iter().filter(|step| !is_done_before_decision(step, earlier)) {
        continuation.push(Step { stage: step.stage.max(RunbookStage::Rejoin), ..step });
    }

    let earlier = [earlier, std::slice::from_ref(decision)].concat();
    let continuation = finish(&before_steps, &earlier, continuation);
    match safety::check(&observed, &[&earlier[..], &continuation].concat()) {
        Ok(()) => {
            decision.offers_continuation = true;
            first.continuation = continuation;
        }
        Err(violation) => tracing::debug!("plan: the continuation for {kept} is not safe: {}", violation.missing),
    }
}

/// Returns whether a step of the continuation would repeat the work of the steps `earlier`, which precede the decision.
fn is_done_before_decision(step: &Step, earlier: &[Step]) -> bool {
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
    let Repairs { state, faults, .. } = repairs;
    if faults.is_empty() && !state.nodes.iter().any(must_rejoin) && !state.arbitrators.iter().any(is_absent) {
        return None;
    }

    let mut planner = Planner::new(repairs);
    let presumed_primary = match planner.situation {
        Situation::PresumedRunning => planner.presumed_primary().map(|node| node.name.clone()),
        _ => None,
    };

    planner.isolate();
    planner.check_layouts();
    planner.dump_nodes();
    if planner.repair_and_restore_service(&repairs.inspections).is_continue() && planner.rejoin().is_continue() {
        planner.complete_recovery();
    }
    planner.respect_manager(presumed_primary.as_ref());

    Some(planner.into_plan(repairs))
}

/// Returns the nodes with the planner's view of their data: a diagnosis may add doubts to those of the model, and
/// `--keep` turns one side into the cluster's history.
fn decide_on_data(state: &ClusterState) -> Vec<Node> {
    let mut nodes = state.nodes.clone();
    let kept = state.kept_node();

    for (index, (node, observed)) in nodes.iter_mut().zip(&state.nodes).enumerate() {
        add_doubts(node, Side::Suspected(index), state);
        // A server that waits for its peers has not failed, unless a fix needs its restart.
        node.needs.is_failing_to_start &= !node.is_waiting() || node.needs.restart;

        if let Some(kept) = kept {
            apply_choice(node, observed, kept, state);
        } else if node.is_damaged() && node.condition.is_member() {
            node.needs.data = Suspicion::None;
        }
    }
    nodes
}

/// Adds the doubts about the data of a node that the model does not have. `side` identifies data that only they set
/// apart.
fn add_doubts(node: &mut Node, side: Side, state: &ClusterState) {
    if node.unique.is_none() && node.needs.data == Suspicion::MayHaveDiverged {
        let origin = if state.is_comparison { Origin::Comparison } else { Origin::Fault };
        node.unique = Some(UniqueData::contested(origin, side));
    }

    // Each start in a loop uses seqnos, so a lower position does not show that the looping node has all data.
    let may_be_ahead = node.host.is_none() && !node.was_dropped() && !node.is_in_bootstrap_loop;
    if may_be_ahead && state.has_bootstrap_loop() {
        let origin = Origin::History { reason: Reason::AheadOfBootstrap, is_likely: false };
        node.unique.get_or_insert(UniqueData { origin, is_contested: false, side, table: None });
    }

    if node.needs.has_local_rows
        && let Some(unique) = &mut node.unique
    {
        unique.table = None;
    }
}

/// Judges the data of a node against that of `kept`. `observed` is the same node without the planner's doubts.
fn apply_choice(node: &mut Node, observed: &Node, kept: &Node, state: &ClusterState) {
    let is_unproven_bootstrap = needs_bootstrap(kept) && state.bootstrap.as_ref() != Some(&kept.name);
    let has_other_history = kept.unique.is_some() || kept.needs.data == Suspicion::MayHaveDiverged;

    if node.name == kept.name {
        node.unique = None;
        node.needs.data = Suspicion::None;
    } else if kept.unique.is_some() && kept.runs_with(observed) {
        node.unique = None;
    } else if node.unique.is_none() && (has_other_history || is_unproven_bootstrap) {
        node.unique = Some(UniqueData::contested(Origin::NotKept, Side::NotKept));
    }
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
    let nodes = &state.nodes;
    let component_size = nodes.iter().filter(|other| other.name == node.name || node.runs_with(other)).count();

    // A side that is no larger is not worth an outage if it has closed its provider, or is the one that has split off.
    let other_side = Vec::from_iter(nodes.iter().filter(|other| has_rival_history(other)));
    let has_prevailed = other_side.len() <= component_size
        && other_side
            .iter()
            .all(|other| other.condition == Condition::Detached || was_bootstrapped_beside(other, node, state));

    node.condition.is_member() && !has_prevailed && 2 * component_size <= nodes.len()
}

/// Returns whether the model shows that a node has a second history, for or against which a person must decide.
fn has_rival_history(node: &Node) -> bool {
    use Reason::{AheadOfBootstrap, AheadOfCluster, NoPosition, OtherComponent, OtherUuid};
    match node.unique {
        Some(UniqueData { origin: Origin::History { reason, is_likely }, is_contested: true, .. }) => match reason {
            OtherComponent | OtherUuid | NoPosition => true,
            AheadOfBootstrap | AheadOfCluster => is_likely,
            _ => false,
        },
        _ => false,
    }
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

    fn of(state: &ClusterState, faults: &[OpenFault], nodes: &[Node]) -> Self {
        let has = |condition| nodes.iter().any(|node| node.condition == condition);
        let has_trusted = |condition| nodes.iter().any(|node| node.condition == condition && node.unique.is_none());
        let is_in_last_view = |node: &Node| node.condition == Condition::PresumedMember && !node.has_left_earlier();

        // The log of a single node does not show whether there are others.
        let may_have_other_nodes =
            nodes.len() <= 1 && state.choices.without.is_empty() && state.choices.size != Some(1);
        // Such a manager does not let a server wait for quorum.
        let is_restarted = Steps::new(state).platform().restarts_servers();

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
        } else if has(Condition::Unknown) || may_have_other_nodes || may_be_running(state, faults, nodes) {
            unseen_cluster
        } else {
            Self::Stopped
        }
    }
}

/// Returns whether a node that is unreachable or starting suggests a primary component that the evidence does not show.
fn may_be_running(state: &ClusterState, faults: &[OpenFault], nodes: &[Node]) -> bool {
    // A node whose own log shows that it has failed is not the primary component.
    let is_out_of_sight =
        |node: &Node| node.condition == Condition::Unreachable && !(node.needs.restart && node.host.is_some());

    let is_seen = |node: &Node| node.host.is_some() || (node.supervisor.is_some() && node.condition == Condition::Down);
    let is_known_to_be_down =
        nodes.iter().all(is_seen) && faults.iter().any(|fault| fault.has_remedy(RemedyKind::Bootstrap));
    // A start that shows no problem may have reached a member whose log is missing.
    let is_starting = |node: &Node| !is_known_to_be_down && has_healthy_start(node, state, nodes);

    state.bootstrap.is_none() && nodes.iter().any(|node| is_out_of_sight(node) || is_starting(node))
}

/// Returns whether a node is starting, and nothing suggests that its start fails or finds no primary component.
fn has_healthy_start(node: &Node, state: &ClusterState, nodes: &[Node]) -> bool {
    let mut others = nodes.iter().filter(|other| other.name != node.name);
    let waits_in_vain = node.awaits_primary && !state.has_unseen_members && others.all(is_proven_down);

    node.condition == Condition::Joining && !node.needs.is_failing_to_start && !node.is_waiting() && !waits_in_vain
}

/// Returns whether an observation or the node's own log shows that its server is down.
fn is_proven_down(node: &Node) -> bool {
    let has_logged_end = node.runs.last == LastRun::Stopped || node.runs.failed_starts > 0;
    node.condition == Condition::Down && (node.is_observed || has_logged_end)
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
    faults: &'a [OpenFault],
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

impl<'a> Planner<'a> {
    /// Creates a planner that has planned no step yet.
    fn new(repairs: &'a Repairs) -> Self {
        let Repairs { state, faults, .. } = repairs;
        let nodes = decide_on_data(state);

        Self {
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
        }
    }

    /// Confirms and repairs the faults, and restores the primary component. Ends the plan if that is not possible yet.
    fn repair_and_restore_service(&mut self, inspections: &[RemedyStep]) -> ControlFlow<()> {
        // Service comes first, so whatever its return does not need waits until the cluster runs again.
        let first = self.node_that_restores_service();
        let open_faults = self.faults.iter().filter(|fault| !fault.is_corrected);
        let (urgent, later): (Vec<&OpenFault>, Vec<&OpenFault>) = open_faults.partition(|fault| match &first {
            Some(node) => self.is_needed_to_bootstrap(fault, node),
            None => !self.can_wait_for_quorum(fault),
        });
        let is_urgent = |node: &Node| first.as_ref().is_none_or(|first| first.name == node.name);

        let repairs_first = self.can_repair_before_check(&urgent);
        if !repairs_first {
            self.check_primary_component(RunbookStage::Confirm);
        }
        self.inspect(inspections);
        self.confirm(&urgent);
        self.prepare_containers();
        self.fix(&urgent, is_urgent);
        self.dump_after_shortage();
        if repairs_first {
            self.check_primary_component(RunbookStage::Rejoin);
        }

        self.restart_only_member(self.known_obstacles);
        self.restore_primary_component()?;

        if first.is_some() || !later.is_empty() {
            let start = self.planned.len();
            self.confirm(&later);
            self.fix(&later, |node| !is_urgent(node));
            self.planned[start..].iter_mut().for_each(|step| step.stage = RunbookStage::Rejoin);
        }
        Continue(())
    }

    /// Appends the read-only steps that belong to no fault.
    fn inspect(&mut self, inspections: &[RemedyStep]) {
        for inspection in inspections {
            for step in self.steps.remedy(inspection, RunbookStage::Confirm, Action::Inspect) {
                // The first screen has the leads themselves.
                if step.run.is_empty() {
                    self.push(step.omitted_from_outline());
                } else {
                    self.push(Step { outline: Outline::Text, ..step });
                }
            }
        }
    }

    /// Appends the steps that had to wait until the data nodes have rejoined, and the last checks.
    fn complete_recovery(&mut self) {
        self.start_arbitrators();
        self.apply_pending_changes();
        self.allow_rollouts();

        self.examine_members_left_behind();
        for step in std::mem::take(&mut self.investigations) {
            self.push(step);
        }
        self.verify();
    }

    /// Returns the planned steps as a plan, with the repairs of the known obstacles inserted.
    fn into_plan(self, repairs: &Repairs) -> Plan {
        let headline = self.faults.first();
        let default_title = match self.situation {
            Situation::Running | Situation::PresumedRunning => "Rejoin the nodes that are not in the cluster",
            Situation::Undecided => "Decide which data to keep",
            _ => "Restore the primary component",
        };
        let workplace = self.steps.describe_workplace().or_else(|| describe_unnamed_nodes(&self.planned));

        let complete = |planned| tls::repair_together(repairs, obstacles::remove_before_starts(repairs, planned));
        let steps = complete(self.planned);
        let continuation = manual_bootstrap::own_steps(complete(self.manual_bootstrap), &steps);

        Plan {
            diagnosis: headline.map(|fault| fault.rank),
            title: headline.map_or(default_title, |fault| &fault.title).to_owned(),
            situation: describe_nodes(&self.state.nodes),
            positions: self.state.positions.clone(),
            fix: None,
            evidence_end: self.state.evidence_end,
            assumption: self.steps.describe_assumption(),
            workplace,
            obstacles: self.obstacles,
            placeholders: Vec::new(),
            continuation,
            steps,
            postponed: Vec::new(),
            prevention: repairs.prevention.clone(),
        }
    }

    /// Appends a step like [`Self::record`], with the check and the commands that must precede it.
    fn push(&mut self, step: Step) {
        if matches!(step.action, Action::Stop | Action::Restart) {
            for node in self.select(|node| step.nodes.contains(&node.name) && self.is_presumed_empty(node)) {
                self.record(Step { stage: step.stage, ..self.steps.check_still_empty(&node) });
            }
        }
        self.record(self.with_holds_released(self.with_changes_applied(step)));
    }

    /// Returns whether the plan relies on a server being empty, although clients can write to it.
    fn is_presumed_empty(&self, node: &Node) -> bool {
        let takes_writes = node.last_service == LastService::Standalone && node.condition == Condition::Detached;
        let is_choice_inferred = self.state.keep_basis == KeepBasis::Inferred && self.state.kept_node().is_some();
        let is_empty_side = is_choice_inferred && node.unique.is_some() && node.is_serving();

        (node.is_new && takes_writes) || is_empty_side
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
                    node.condition = Condition::Member;
                    node.needs.restart = false;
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
        let has_left_galera = |node: &Node| {
            node.last_service == LastService::Standalone && node.condition == Condition::Detached && node.was_member
        };
        for node in self.select(has_left_galera) {
            self.push(Steps::ask_whether_standalone_is_intended(&node));
        }

        self.rule_out_old_component();
        self.keep_last_member_running();
        self.add_protections_of_faults();

        for node in self.select(|node| self.has_stale_safe_flag(node)) {
            self.push(Steps::distrust_safe_flag(&node));
        }
        if !self.state.choices.without.is_empty() {
            self.push(self.steps.give_up(&self.state.choices.without));
        }

        self.keep_unique_data_out();
        self.stop_before_manager_restarts();
        self.stop_restart_loops();

        for node in self.select(|node| self.must_stop_writes(node)) {
            self.push(self.steps.stop_writes(&node));
        }
    }

    /// Warns against a restart of the only member while other nodes must rejoin.
    fn keep_last_member_running(&mut self) {
        if let [last] = self.select(|node| node.condition.is_member()).as_slice()
            && last.condition == Condition::Member
            && !last.is_refused_by_supervisor
            && self.situation != Situation::Stopped
            && self.nodes.iter().any(must_rejoin)
            && !self.nodes.iter().any(|node| node.condition == Condition::Unknown)
        {
            self.push(self.steps.keep_running(last));
        }
    }

    /// Appends the remedies of the faults that say what to avoid.
    fn add_protections_of_faults(&mut self) {
        // In a stopped cluster, only the data that the plan would clear needs protection.
        let is_stopped = self.situation == Situation::Stopped;
        for fault in self.faults.iter().filter(|fault| !is_stopped || fault.has_remedy(RemedyKind::Rebuild)) {
            for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Protect) {
                // What to avoid in a stall has a section of its own.
                let outline = if fault.basis == Basis::Stall { Outline::Omitted } else { Outline::Text };
                self.push(Step { outline, ..Step::new(RunbookStage::Isolate, Action::Protect, remedy.step.clone()) });
            }
        }
    }

    /// Keeps the nodes that may have writes that the cluster lacks from joining it.
    fn keep_unique_data_out(&mut self) {
        let steps = self.steps;
        if self.situation == Situation::Undecided {
            for node in self.select(|node| node.unique.is_some() && !node.condition.is_member()) {
                self.push(steps.keep_out(&node));
            }
        }

        for node in self.select(|node| node.unique.is_some() && node.condition == Condition::Joining) {
            self.push(steps.stop_starting(&node, RunbookStage::Isolate, " at once, before an SST replaces its data"));
        }
    }

    /// Stops the servers whose starts keep failing, and keeps the quorum of a member that depends on them.
    fn stop_restart_loops(&mut self) {
        let steps = self.steps;
        let dependent_member = self.member_that_depends_on_crash_loop();
        let may_loop = |node: &Node| node.needs.is_failing_to_start || dependent_member.is_some();
        let looping = self.select(|node| may_loop(node) && self.needs_stop_to_end_loop(node));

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
    }

    /// Returns whether a node outside the cluster can be started again automatically, and no other step prevents that.
    fn needs_stop_to_end_loop(&self, node: &Node) -> bool {
        if node.condition.is_member() || node.has_inactive_unit() || self.has_planned(Action::Stop, node) {
            return false;
        }

        // The bootstrap stops a waiting server, after a check that it has not become Primary.
        let is_stopped_later = node.is_waiting() && self.situation == Situation::Stopped;
        // Pods are then stopped all at once, or not at all.
        let is_left_to_platform =
            self.stops_all_pods() || self.bans_all_nodes() || self.stops_all_units() || self.is_left_to_manager();
        !is_stopped_later && !is_left_to_platform
    }

    /// Returns whether a node takes writes that the plan may have to discard or to merge.
    fn must_stop_writes(&self, node: &Node) -> bool {
        if self.situation == Situation::Undecided && node.condition.is_member() {
            stops_writes_for_choice(node, self.state)
        } else {
            node.unique.is_some() && node.is_serving()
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
        let exact_seqno = node.seqno().filter(|_| !matches!(node.position, Position::AtLeast(_)));
        let is_ahead = |other: &Node| {
            other.condition == Condition::Member || exact_seqno.is_some_and(|seqno| other.seqno() > Some(seqno))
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
    fn can_wait_for_quorum(&self, fault: &OpenFault) -> bool {
        let has_kind = |kind| fault.remedies.iter().any(|remedy| remedy.kind == kind);
        matches!(self.situation, Situation::QuorumLost | Situation::Recovering)
            && !self.is_left_to_manager()
            && has_kind(RemedyKind::Investigate)
            && ![RemedyKind::Fix, RemedyKind::Alternative, RemedyKind::Bootstrap].into_iter().any(has_kind)
    }

    /// Returns whether a fault may keep `first` from starting, or keep another node's position from being checked.
    fn is_needed_to_bootstrap(&self, fault: &OpenFault, first: &Node) -> bool {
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
    fn can_repair_before_check(&self, faults: &[&OpenFault]) -> bool {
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

    fn confirm(&mut self, faults: &[&OpenFault]) {
        let mut investigated: Vec<String> = Vec::new();
        for fault in faults {
            if !self.needs_confirmation(fault) {
                continue;
            }

            for step in self.best_confirmation(fault) {
                self.push(step);
            }
            let examined = self.investigate(fault, &investigated);
            investigated.extend(examined);
        }
    }

    /// Returns whether the checks and investigations of a fault can show more than the files and the plan do.
    fn needs_confirmation(&self, fault: &OpenFault) -> bool {
        // The plan itself compares the positions or the data, which is all that the checks of such a fault ask for.
        let is_settled_by_plan = matches!(self.situation, Situation::Stopped | Situation::HostsMissing)
            && fault.has_remedy(RemedyKind::Bootstrap)
            && !fault.has_remedy(RemedyKind::Fix);
        let is_proven_by_files =
            fault.remedies.iter().any(|remedy| remedy.repair.is_some() || self.is_settled_by_replacement(remedy));

        !is_proven_by_files && !is_settled_by_plan
    }

    /// Returns the steps of the first usable check of a fault. Checks that need an optional program come last.
    fn best_confirmation(&self, fault: &OpenFault) -> Vec<Step> {
        let mut checks: Vec<&Check> = fault.checks.iter().collect();
        checks.sort_by_key(|check| check.optional_program.is_some());

        let mut confirmations = checks.into_iter().map(|check| self.confirmation(fault, check));
        confirmations.find(|steps| !steps.is_empty()).unwrap_or_default()
    }

    /// Plans the searches for the cause of a fault, and returns the nodes that they examine. `investigated` are the
    /// nodes that are examined for earlier faults.
    fn investigate(&mut self, fault: &OpenFault, investigated: &[String]) -> Vec<String> {
        let steps = self.steps;
        let mut examined = Vec::new();

        for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Investigate) {
            // Several faults of one node tend to ask for the same examination in other words.
            let is_repeated = !remedy.nodes.is_empty() && remedy.nodes.iter().all(|node| investigated.contains(node));
            // Without a member there is nowhere to run an online step, and the plan does not wait for its result.
            let lacks_member = !self.has_primary_component() || self.doubtful_primary().is_some();
            if is_repeated || self.is_settled_by_vote(fault, remedy) || (remedy.is_online && lacks_member) {
                continue;
            }

            examined.extend_from_slice(&remedy.nodes);
            if self.can_wait_for_quorum(fault) || self.needs_only_start(fault) {
                self.investigations.extend(steps.remedy(remedy, RunbookStage::Verify, Action::Inspect));
            } else {
                for step in steps.remedy(remedy, RunbookStage::Confirm, Action::Inspect) {
                    self.push(step);
                }
            }
        }
        examined
    }

    /// Returns whether an investigation concerns the loser of a vote. The model has read the vote already, and the plan
    /// is based on its result.
    fn is_settled_by_vote(&self, fault: &OpenFault, investigation: &RemedyStep) -> bool {
        let has_lost_vote = |node: &Node| matches!(node.reason(), Some(Reason::LostVote { .. }));
        let is_on_loser = self.nodes.iter().any(|node| investigation.nodes.contains(&node.name) && has_lost_vote(node));

        fault.is_inconsistency && !investigation.is_online && is_on_loser
    }

    /// Returns whether a node of a fault is absent, and a start is all that the nodes of that fault need.
    fn needs_only_start(&self, fault: &OpenFault) -> bool {
        if fault.has_remedy(RemedyKind::Fix) || fault.is_inconsistency {
            return false;
        }

        let can_simply_start = |name: &String| {
            let node = self.state.nodes.iter().find(|node| node.name == *name);
            node.is_some_and(|node| !node.needs.is_failing_to_start && node.needs.data == Suspicion::None)
        };
        let has_absent_node = self.nodes.iter().any(|node| fault.nodes.contains(&node.name) && is_absent(node));
        has_absent_node && fault.nodes.iter().all(can_simply_start)
    }

    /// Returns the steps that run `check` on the nodes where it works as printed, and where its result can change the plan.
    fn confirmation(&self, fault: &OpenFault, check: &Check) -> Vec<Step> {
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
    fn fix(&mut self, faults: &[&OpenFault], is_selected: impl Fn(&Node) -> bool) {
        self.remove_bootstrap_settings(&is_selected);
        // A repair could bring the two sides together, and the server would then make the choice.
        if self.situation == Situation::Undecided && !self.state.is_comparison {
            self.fix_before_choice();
            return;
        }

        for fault in faults {
            let fixes = self.fixes_of(fault);
            let changed: Vec<String> = fixes.iter().flat_map(|fix| fix.nodes.clone()).collect();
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
            |name: &String| state.nodes.iter().any(|node| node.name == *name && node.condition == Condition::Detached);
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
        let is_arbitrator = |name: &String| self.state.arbitrators.iter().any(|node| node.name == *name);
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

    /// Makes the running servers among `changed` load the TLS files that the fixes of `fault` have replaced.
    fn reload_tls_files(&mut self, fault: &OpenFault, changed: &[String]) {
        let keeps_running = |node: &Node| node.condition.is_member() || node.condition == Condition::NonPrimary;
        for node in self.select(|node| keeps_running(node) && changed.contains(&node.name)) {
            self.push_fix(self.steps.reload_tls(&node));
        }

        // The reloads after a typed repair are planned together with all others.
        if fault.remedies.iter().all(|remedy| remedy.repair.is_none()) {
            for arbitrator in &mut self.arbitrators {
                arbitrator.needs.restart |= changed.contains(&arbitrator.name);
            }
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
        if self.has_pods_without_claims() {
            self.obstacles.push("The data of the pods is not on volume claims.".to_owned());
            self.push(Steps::protect_ephemeral_data());
            return Break(());
        }
        if self.has_no_usable_data() {
            return self.ask_for_backup();
        }

        let name = state.choices.keep.as_ref().or(state.bootstrap.as_ref());
        let chosen = self.nodes.iter().find(|node| Some(&node.name) == name).cloned();
        self.stop_for_bootstrap(chosen.as_ref());

        let Some(chosen) = chosen else { return self.gather_positions() };
        if !is_trusted(&chosen) {
            let obstacle = format!("{} is the most advanced node, but its data may be wrong.", chosen.name);
            return self.ask_for_source(&obstacle);
        }
        let had_newer_data =
            |node: &&Node| node.name != chosen.name && node.is_replaced_data_on(&chosen) == Some(false);
        if state.choices.keep.is_none()
            && let Some(restored) = state.nodes.iter().find(had_newer_data)
        {
            self.push(steps.choose_without_older_data(restored, Some(&chosen)));
            return Break(());
        }

        self.check_positions(&chosen);
        self.prepare_state_file(&chosen);
        self.push(steps.bootstrap(&chosen));
        self.end_bootstrap(&chosen);
        Continue(())
    }

    /// Makes sure that no server runs. Until a node is `chosen`, the hosts that cannot be reached are left alone.
    fn stop_for_bootstrap(&mut self, chosen: Option<&Node>) {
        let steps = self.steps;
        let is_left_alone = |node: &Node| node.is_host_unreachable && chosen.is_none();
        let running = self.select(|node| node.condition != Condition::Down && !is_left_alone(node));

        // Somebody may have restored the cluster since the evidence was gathered.
        let needs_check = chosen.is_some() || !steps.platform().is_host();
        let is_left_to_platform = self.stops_all_pods() || self.bans_all_nodes() || self.stops_all_units();
        if needs_check && !is_left_to_platform {
            let role = if running.is_empty() { NodeRole::Every } else { NodeRole::Joiner };
            for node in self.select(|node| node.condition == Condition::Down) {
                self.push(steps.check_stopped(&node, role));
            }
        }

        for node in &running {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            self.push(stop(steps, node, RunbookStage::Rejoin, ", because the cluster must be bootstrapped"));
        }
    }

    /// Checks that the positions on which the choice of `chosen` is based have not changed.
    fn check_positions(&mut self, chosen: &Node) {
        let (state, steps) = (self.state, self.steps);
        // Each attempt of a manager to bootstrap the chosen node moves it further ahead, which does not change the choice.
        let is_in_bootstrap_loop = |node: &Node| {
            node.name == chosen.name
                && (node.is_in_bootstrap_loop || (node.runs.has_tried_bootstrap && node.is_refused_by_supervisor))
        };

        let mut without_position = Vec::new();
        for node in state.nodes.iter().filter(|node| !is_in_bootstrap_loop(node)) {
            match steps.check_position(node) {
                Some(check) => self.push(check),
                None => without_position.push(node),
            }
        }
        if state.is_keep_chosen() {
            return;
        }

        // Their peers have shown that they left earlier, which says nothing about a bootstrap after the collection.
        for node in without_position {
            let has_state_file = node.is_collected && !node.is_new && !node.lacks_state_file;
            if has_state_file && !node.is_marked_safe && is_trusted(node) {
                self.push(steps.check_never_bootstrapped(node));
            }
        }
    }

    /// Edits the `grastate.dat` of the chosen node, if its bootstrap needs that.
    fn prepare_state_file(&mut self, chosen: &Node) {
        let is_proven = self.state.bootstrap.as_ref() == Some(&chosen.name);
        if chosen.has_nil_state_uuid && is_proven && matches!(chosen.position, Position::Recovered(_)) {
            self.push(self.steps.restore_state_uuid(chosen));
        }

        // A server without that file may be bootstrapped as it is.
        if !chosen.is_marked_safe && !chosen.lacks_state_file {
            self.push(self.steps.mark_safe(chosen));
        }
    }

    /// Ends the plan with the steps that let the next one choose a node to bootstrap.
    fn gather_positions(&mut self) -> ControlFlow<()> {
        let steps = self.steps;
        let as_sentence = |doubt: &String| format!("{}.", capitalized(doubt.trim_end_matches('.')));
        let doubts = Vec::from_iter(self.state.bootstrap_doubts.iter().map(as_sentence));
        if !doubts.is_empty() {
            self.obstacles.push(format!("{NO_NODE_TO_BOOTSTRAP} {}", doubts.join(" ")));
        }

        // The recovery of a position fails for the same reason as the start.
        let unproven = self.select(|node| needs_position_recovery(node) && !node.is_damaged());
        if unproven.is_empty() {
            self.push(self.question_about_source());
            return Break(());
        }

        let in_files = self.recover_positions(&unproven);
        let unreachable_hosts = names(&self.select(|node| node.is_host_unreachable));
        let request = if unreachable_hosts.is_empty() {
            steps.collect_positions(&in_files)
        } else {
            steps.await_hosts(&unreachable_hosts, &in_files)
        };
        self.ask_for_positions(request)
    }

    /// Returns the step that asks a person for what the choice of a node depends on, if no further position can be
    /// recovered.
    fn question_about_source(&self) -> Step {
        let steps = self.steps;
        if self.state.may_lack_nodes {
            return steps.count_nodes();
        }

        let best = self.most_advanced_stopped_node();
        if let Some(restored) = self.nodes.iter().find(|node| has_older_data(node)) {
            return steps.choose_without_older_data(restored, best.as_ref());
        }
        let Some(best) = best else { return steps.choose_source(None) };

        let may_be_ahead = |node: &Node| needs_position_recovery(node) || node.seqno() > best.seqno();
        let damaged = self.select(|node| node.is_damaged() && may_be_ahead(node));
        if damaged.is_empty() {
            steps.choose_source(self.are_other_histories_empty(&best).then_some(&best))
        } else {
            steps.choose_without_damaged_data(&names(&damaged), &best)
        }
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
        let steps = self.steps;
        if self.lacks_intact_donor() {
            return self
                .ask_for_source("No member has data that is known to be intact, so there is no donor for an SST.");
        }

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
        Continue(())
    }

    /// Returns whether a node must rejoin, although all members are damaged and nobody has chosen the data of one.
    fn lacks_intact_donor(&self) -> bool {
        let mut members = self.state.nodes.iter().filter(|node| node.condition.is_member()).peekable();
        let has_no_intact_member = members.peek().is_some() && members.all(|node| node.is_damaged());

        has_no_intact_member && self.state.choices.keep.is_none() && self.nodes.iter().any(must_rejoin)
    }

    /// Stops the servers whose data an SST must replace.
    fn stop_untrusted_nodes(&mut self) {
        let steps = self.steps;
        for node in self.select(|node| !is_trusted(node) && node.condition != Condition::Down) {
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
            if was_read_only && self.donors().contains(&node.name) {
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

    /// Has a person recover the rows that only one of the `rebuilt` nodes had.
    fn merge_unique_data(&mut self, rebuilt: &[Node]) {
        for node in rebuilt.iter().filter(|node| node.unique.is_some()) {
            // The name of a dump depends on the state in which it was taken.
            let observed = self.state.nodes.iter().find(|observed| observed.name == node.name);
            let dumped = Node { condition: observed.unwrap_or(node).condition, ..node.clone() };
            self.push(self.steps.merge(&dumped, self.has_planned(Action::Dump, node)));
        }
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

        let step = match node.condition {
            Condition::Joining => self.wait_for_start(node),
            Condition::NonPrimary if !node.needs.restart => steps
                .wait(node, "Wait for the node to reconnect to the primary component.")
                .outlined("Wait for {nodes} to join, or restart after a minute.")
                .or_else("If it is still non-Primary after a minute:", vec![steps.restart(node)]),
            Condition::NonPrimary | Condition::Detached if node.may_need_rebuild() => {
                steps.restart(node).or_else(REBUILD_IF_START_FAILS, self.rebuild(node))
            }
            Condition::NonPrimary | Condition::Detached => steps.restart(node),
            _ if node.may_need_rebuild() => steps.start(node, None).or_else(REBUILD_IF_START_FAILS, self.rebuild(node)),
            _ => steps.start(node, None),
        };
        self.push_join(step);
    }

    /// Returns the wait for a start in progress. If a repair asks for a start, another one follows in case this one fails.
    fn wait_for_start(&mut self, node: &Node) -> Step {
        let (steps, name) = (self.steps, &node.name);
        let fixes = Vec::from_iter(self.fixes_after_failed_transfer.extract_if(.., |fix| fix.nodes.contains(name)));
        let asks_for_start = |fault: &OpenFault| {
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
        for node in self.select(|node| node.condition.is_member()) {
            let fixes = Vec::from_iter(self.offline_fixes.extract_if(.., |fix| fix.nodes.contains(&node.name)));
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
        let is_only_member =
            self.nodes.iter().all(|other| other.name == node.name || other.condition != Condition::Member);
        if is_only_member {
            let later = Steps::restart_later(node);
            self.push(if fixes.is_empty() { later } else { later.unless("During that restart:", fixes) });
            return;
        }

        self.remove_bootstrap_flag(node, RunbookStage::Rejoin);
        if fixes.is_empty() {
            self.push_join(steps.restart(node));
        } else {
            self.push(steps.stop_member(node, RunbookStage::Rejoin));
            fixes.into_iter().for_each(|fix| self.push(fix));
            self.push_join(steps.start(node, None));
        }
    }

    /// Returns whether a member has or probably has a bootstrap flag, which becomes a danger once other nodes have
    /// joined.
    fn has_dangerous_bootstrap_flag(&self, member: &Node) -> bool {
        let shell = self.steps.shell(&member.name);
        let has_flag = match shell.host.platform.has_bootstrap_flag {
            Some(has_flag) => has_flag,
            None => member.last_service == LastService::LastMember && shell.may_have_bootstrap_flag(),
        };
        let has_joiners = self.state.nodes.iter().any(must_rejoin);

        has_flag && has_joiners && !self.steps.has_stateful_set()
    }

    fn verify(&mut self) {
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
        let shell = self.steps.shell(&node.name);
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

        let text =
            format!("If the problem persists on {}, or a changed option needs a restart:", list(&names(&members)));
        check.unless(text, members.iter().map(|node| self.steps.restart(node)).collect())
    }

    /// Adds the branches to `check` that rebuild the members whose data is in doubt. If one is damaged and nobody has
    /// chosen the data to keep, returns a decision in addition to the unchanged `check`.
    fn offer_rebuilds(&self, mut check: Step) -> (Step, Option<Step>) {
        let is_doubtful = |node: &&Node| node.condition.is_member() && (node.is_damaged() || node.may_need_rebuild());
        let doubtful: Vec<&Node> = self.state.nodes.iter().filter(is_doubtful).collect();
        let doubtful_names: Vec<String> = doubtful.iter().map(|node| node.name.clone()).collect();
        if doubtful.is_empty() {
            return (check, None);
        }

        if self.state.choices.keep.is_some() {
            let is_left = |node: &Node| node.may_need_rebuild() && doubtful_names.contains(&node.name);
            let can_rebuild = |node: &Node| self.joins_at_start(node) && !self.has_planned(Action::MoveDataAside, node);
            for node in self.select(|node| is_left(node) && can_rebuild(node)) {
                let text = format!("If the problem persists on {}, rebuild it:", node.name);
                check = check.unless(text, self.rebuild(&node));
            }
            return (check, None);
        }

        let donor = self.donors().into_iter().find(|name| !doubtful_names.contains(name));
        let option = self.steps.describe_rebuild_option(&doubtful_names, donor.as_ref());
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
            |name: &String| self.nodes.iter().any(|node| node.name == *name && node.condition == Condition::Unknown);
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

        let complete = self.select(|node| difference.complete.contains(&node.name));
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

const CONTINUE_WITHOUT_MEMBER: &str = "If that takes too long, the other members can continue without this node:";

const REBUILD_IF_START_FAILS: &str = "If the start fails with the same error, rebuild the node:";

fn has_final_position(node: &Node) -> bool {
    node.position.at_stop().is_some()
}

/// Returns whether the data of a node ends before the position that its log shows.
fn has_older_data(node: &Node) -> bool {
    matches!(node.position, Position::OlderThanLog(_))
}

/// Returns whether the final position of a node is unknown, and a recovery could show it.
fn needs_position_recovery(node: &Node) -> bool {
    // Another recovery would report the same position again.
    let is_recovered = node.runs.ends_with_recovery || has_older_data(node);
    !has_final_position(node) && !is_recovered
}

/// Appends a step, or adds its nodes to the last one if that is the same step.
pub(crate) fn append(steps: &mut Vec<Step>, step: Step) {
    if !steps.last_mut().is_some_and(|last| last.absorb(&step)) {
        steps.push(step);
    }
}

/// Adds `alternative` as a branch of the last fix, with `text` as its condition. Appends it if there is no fix.
fn append_alternative(fixes: &mut Vec<Step>, text: &str, alternative: Vec<Step>) {
    match fixes.pop() {
        Some(fix) => fixes.push(fix.unless(text, alternative)),
        None => fixes.extend(alternative),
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
