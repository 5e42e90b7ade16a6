//! Decides which steps a cluster needs, and in which order.
//!
//! [`plan`] returns none of the drafted steps unless the [`safety`] check has accepted it. That check reads the
//! observed state, and not the planner's view of the nodes, which the faults have changed.

mod bootstrap;
mod choice;
mod confirmation;
mod deployment;
mod doubts;
mod evidence;
mod failed_starts;
mod fixes;
mod isolation;
mod manual_bootstrap;
mod obstacles;
mod owner;
mod packages;
mod platform;
mod quorum;
mod rejoin;
mod saving;
mod situation;
mod tables;
mod tls;
mod verification;

use std::ops::ControlFlow::{self, Continue};

use galera_rca_model::cluster::data_history::{Reason, SideId};
use galera_rca_readiness::Obstacle;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use self::doubts::decide_on_data;
pub(crate) use self::evidence::{OpenQuestion, request_for_cause};
use self::situation::Situation;
use crate::fault::{OpenFault, RemedyStep};
use crate::safety::must_stop_arbitrator;
use crate::state::{ClusterState, Condition, KeepBasis, LastService, Node, Side, Suspicion};
use crate::steps::Steps;
use crate::{Action, FixOutline, NodeRole, Outline, Plan, Repairs, Step, Subject, numbering, placeholders, safety};

/// Returns the shortest safe plan for the cluster, or `None` if there is nothing to repair.
///
/// The [`safety`] check reads only `observed`. If a step fails it, the plan ends before that step and says what is missing.
pub fn plan(observed: &ClusterState, repairs: &Repairs) -> Option<Plan> {
    let mut plan = unchecked_plan(repairs)?;
    let steps = Steps::new(&repairs.state);

    let violations = [safety::check(observed, &plan.steps).err(), placeholders::check(&plan.steps).err()];
    if let Some(violation) = violations.into_iter().flatten().min_by_key(|violation| violation.index) {
        tracing::debug!("plan: step {} is not safe: {}", violation.index + 1, violation.missing);
        plan.steps.truncate(violation.index);
        let stage = plan.steps.last().map_or(RunbookStage::Rejoin, |last| last.stage.max(RunbookStage::Rejoin));
        plan.steps.push(Step { stage, ..steps.close_gap() });
        plan.obstacles = vec![violation.missing];
    }

    if let Err(violation) = safety::check_continuation(observed, &plan).and(placeholders::check(&plan.continuation)) {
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
    plan.unreached_hosts =
        observed.nodes.iter().filter(|node| node.is_host_unreachable).map(|node| node.id.clone()).collect();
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
        if earlier.iter().any(|step| step.action == Action::Stop && step.nodes.contains(&node.id)) {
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
    match safety::check(&observed, &[&earlier[..], &continuation].concat()).and(placeholders::check(&continuation)) {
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

/// Adds to `planned`, which follows the steps `earlier`, the guards, the safeguards and the temporary pods that it needs.
fn finish(state: &ClusterState, earlier: &[Step], planned: Vec<Step>) -> Vec<Step> {
    let planned = safety::with_start_guards(state, earlier, Steps::with_lasting_changes(planned));
    let planned = owner::without_changes_to_pods(state, safety::with_safeguards(state, earlier, planned));
    Steps::new(state).with_open_volumes(planned)
}

/// Returns the plan without the steps that [`finish`] adds.
fn draft_plan(repairs: &Repairs) -> Option<Plan> {
    let Repairs { state, faults, .. } = repairs;
    if faults.is_empty() && !state.nodes.iter().any(must_rejoin) && !state.arbitrators.iter().any(is_absent) {
        return None;
    }

    let mut planner = Planner::new(repairs);
    let presumed_primary = match planner.situation {
        Situation::PresumedRunning => planner.presumed_primary().map(|node| node.id.clone()),
        _ => None,
    };

    if planner.steps.platform().has_owner() {
        planner.recover_with_owner(&repairs.inspections);
    } else {
        planner.recover(&repairs.inspections);
    }
    planner.respect_manager(presumed_primary.as_ref());

    Some(planner.into_plan(repairs))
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

    /// Plans the whole recovery of a cluster whose servers a person operates.
    fn recover(&mut self, inspections: &[RemedyStep]) {
        self.isolate();
        self.check_layouts();
        self.dump_nodes();
        if self.repair_and_restore_service(inspections).is_continue() && self.rejoin().is_continue() {
            self.complete_recovery();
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
        let is_urgent = |node: &Node| first.as_ref().is_none_or(|first| first.id == node.id);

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

        let complete = |planned| {
            let repaired = tls::repair_together(repairs, obstacles::remove_before_starts(repairs, planned));
            owner::without_changes_to_pods(&repairs.state, packages::protect_members(&repairs.state, repaired))
        };
        let steps = failed_starts::examine_before_repeating(repairs, complete(self.planned));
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
            unreached_hosts: Vec::new(),
            is_short: false,
        }
    }

    /// Appends a step like [`Self::record`], with the check and the commands that must precede it.
    fn push(&mut self, step: Step) {
        if matches!(step.action, Action::Stop | Action::Restart) {
            for node in self.select(|node| step.nodes.contains(&node.id) && self.is_presumed_empty(node)) {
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

        for node in self.nodes.iter_mut().chain(&mut self.arbitrators).filter(|node| step.nodes.contains(&node.id)) {
            match step.action {
                Action::Stop => node.condition = Condition::Down,
                Action::Start | Action::Restart | Action::Bootstrap | Action::ForcePrimary | Action::Wait => {
                    node.condition = Condition::Member;
                    node.needs.restart = false;
                    node.unique = None;
                    node.is_data_proven = true;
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

    /// Returns the members whose data is trusted.
    fn donors(&self) -> Vec<NodeId> {
        ids(&self.select(|node| node.condition.is_member() && is_trusted(node)))
    }

    /// Returns whether a primary component serves clients when the plan begins.
    fn has_primary_component(&self) -> bool {
        self.situation.has_primary_component() || (self.situation == Situation::Undecided && !self.donors().is_empty())
    }

    /// Returns whether there is a primary component, and none of the given nodes is known to be outside it.
    fn can_run_sql(&self, ids: &[NodeId]) -> bool {
        let is_outside = |node: &Node| !node.condition.is_member() && node.condition != Condition::Unknown;
        self.has_primary_component() && !self.nodes.iter().any(|node| ids.contains(&node.id) && is_outside(node))
    }

    fn has_planned(&self, action: Action, node: &Node) -> bool {
        self.planned.iter().any(|step| step.action == action && step.nodes.contains(&node.id))
    }
}

/// Appends a step, or adds its nodes to the last one if that is the same step.
pub(crate) fn append(steps: &mut Vec<Step>, step: Step) {
    if !steps.last_mut().is_some_and(|last| last.absorb(&step)) {
        steps.push(step);
    }
}

fn ids(nodes: &[Node]) -> Vec<NodeId> {
    nodes.iter().map(|node| node.id.clone()).collect()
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
    // A node that has left its own component can have joined the main one by IST.
    let has_rejoined = |node: &Node| matches!(node.side(), Some(Side::History(SideId::Node(..))));
    let split = match members.iter().copied().filter(is_on_other_side).all(has_rejoined) {
        true => "in service, with different data",
        false => "in separate primary components",
    };

    let mut sentences = Vec::new();
    for (condition, description) in DESCRIPTIONS {
        let ids = Vec::from_iter(nodes.iter().filter(|node| node.condition == condition).map(|node| &node.id));
        if !ids.is_empty() {
            let description = if condition == Condition::Member && is_split { split } else { description };
            sentences.push(format!(
                "{} {} {description}.",
                format_name_list(&ids),
                if ids.len() == 1 { "is" } else { "are" }
            ));
        }
    }
    sentences.join(" ")
}
