//! Begins the plan for one log with the collection of the evidence that this log lacks.
//!
//! The repair comes first only if the log proves both the cause and that the repair is safe. Only what prevents an
//! imminent loss precedes the collection. FIX ends there, and the runbook keeps the other steps for a reader who
//! cannot collect.

use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::node_id::NodeId;

use crate::fault::{Basis, OpenFault};
use crate::state::{ClusterState, Condition};
use crate::steps::Steps;
use crate::{Action, NodeRole, Outline, Plan, Repairs, Step, Subject};

/// What the log of one node cannot show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OpenQuestion {
    Cause,
    /// Whether there is a primary component, and from which node to form one.
    PrimaryComponent,
    /// Which node has which transactions.
    Data,
}

/// Returns whether a plan that joins a presumed cluster would contradict the only log. That log says that nobody has
/// bootstrapped the cluster, or its last start has found no cluster and no repair would change the next one.
pub(super) fn denies_running_cluster(state: &ClusterState, faults: &[OpenFault]) -> bool {
    if state.only_log.is_none() {
        return false;
    }

    let has_failed_to_join = state
        .nodes
        .iter()
        .any(|node| node.runs.failed_starts > 0 && !node.runs.has_tried_bootstrap && !node.condition.is_member());
    let needs_bootstrap = faults.iter().any(|fault| fault.has_remedy(RemedyKind::Bootstrap));
    let has_change = faults.iter().any(|fault| fault.is_corrected || fault.has_remedy(RemedyKind::Fix));

    faults.first().is_some_and(|first| first.is_missing_bootstrap)
        || (has_failed_to_join && needs_bootstrap && !has_change)
}

/// Returns the step that collects what the only log cannot show about `fault`, if its cause is in doubt.
pub(crate) fn request_for_cause(state: &ClusterState, fault: &OpenFault) -> Option<Step> {
    let is_open = is_failure_in_only_log(state, fault) && !fault.is_proven;
    is_open.then(|| Steps::new(state).request_evidence(OpenQuestion::Cause))
}

/// Puts the collection before the repairs of `plan`, unless the only log proves that they are right and safe.
pub(super) fn collect_first(plan: &mut Plan, repairs: &Repairs) {
    request_missing_evidence(plan, repairs);

    // The guard of each start may have asked for the same collection.
    let mut has_request = false;
    let is_request = |step: &Step| step.action == Action::Collect && step.subject == Some(Subject::Evidence);
    let last = plan.steps.pop();
    plan.steps.retain(|step| !is_request(step) || !std::mem::replace(&mut has_request, true));
    plan.steps.extend(last);
    plan.continuation.retain(|step| !is_request(step));
}

fn request_missing_evidence(plan: &mut Plan, repairs: &Repairs) {
    let Repairs { state, faults, .. } = repairs;
    let Some(first) = faults.first().filter(|first| is_failure_in_only_log(state, first)) else { return };
    let Some(question) = find_open_question(plan, state, first) else {
        // The repair comes first, and a collection that the plan needs later shows its command there.
        if let Some(last) = plan.steps.last_mut()
            && last.action == Action::Collect
            && !last.offers_continuation
        {
            last.subject = Some(Subject::Evidence);
        }
        return;
    };

    insert_request(plan, Steps::new(state).request_evidence(question));
}

/// Inserts `request` after the urgent steps, or merges it with the plan's own collection if FIX shows that next.
fn insert_request(plan: &mut Plan, mut request: Step) {
    // Whatever can wait for a dump can wait for the collection too.
    let before_dumps = plan.steps.iter().position(|step| step.action == Action::Dump).unwrap_or(plan.steps.len());
    let position = plan.steps[..before_dumps].iter().rposition(is_urgent).map_or(0, |last| last + 1);
    let has_manual_bootstrap = plan.has_manual_bootstrap();
    let Some((last, between)) = plan.steps[position..].split_last_mut() else { return };

    // A summary of its own says more about this situation, unless the manual bootstrap does that.
    let has_own_summary = matches!(last.outline, Outline::Sentence(_)) && !has_manual_bootstrap;
    if last.action == Action::Collect && has_own_summary {
        request.outline = last.outline.clone();
    }
    if last.action == Action::Collect && between.iter().all(|step| step.outline == Outline::Omitted) {
        (last.subject, last.outline) = (request.subject, request.outline);
        return;
    }

    let stage = plan.steps[position].stage.min(RunbookStage::Confirm);
    plan.steps.insert(position, Step { stage, ..request });
}

/// Returns what must be known before the repairs of `plan`, whose most important fault is `first`.
fn find_open_question(plan: &Plan, state: &ClusterState, first: &OpenFault) -> Option<OpenQuestion> {
    let has = |action| plan.steps.iter().any(|step| step.action == action);
    let has_proven_fix = first.is_proven && has(Action::Fix);
    let ends_with_collection = plan.steps.last().is_some_and(|last| last.action == Action::Collect);
    let may_need_bootstrap = ends_with_collection || has(Action::ForcePrimary) || plan.has_manual_bootstrap();
    let lets_nodes_join = has(Action::Start) || has(Action::Restart);
    // Whatever has ended the process, the repair is the same guarded start, until that has failed.
    let is_down = |id: &NodeId| state.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Down);
    let needs_only_start = (first.is_death || (first.basis == Basis::Effect && first.nodes.iter().all(is_down)))
        && has(Action::Start)
        && !has(Action::Fix)
        && !may_need_bootstrap
        && state.nodes.iter().all(|node| node.runs.failed_starts == 0);

    if state.nodes.iter().any(|node| node.unique.is_some()) || has(Action::Merge) {
        Some(OpenQuestion::Data)
    } else if !first.is_proven && !needs_only_start && (lets_nodes_join || !may_need_bootstrap) {
        Some(OpenQuestion::Cause)
    } else if may_need_bootstrap && !has_proven_fix {
        Some(OpenQuestion::PrimaryComponent)
    } else if has(Action::Decide) || has(Action::MoveDataAside) {
        Some(OpenQuestion::Data)
    } else {
        None
    }
}

fn is_failure_in_only_log(state: &ClusterState, fault: &OpenFault) -> bool {
    state.only_log.is_some() && fault.is_failure && matches!(fault.basis, Basis::Finding | Basis::Effect)
}

/// Returns whether a step prevents a loss that could happen during the collection.
fn is_urgent(step: &Step) -> bool {
    let has_own_data = matches!(step.role, NodeRole::Diverged | NodeRole::Outvoted);
    let is_protection = matches!(step.action, Action::Protect | Action::StopWrites);
    step.stage == RunbookStage::Isolate && (is_protection || (step.action == Action::Stop && has_own_data))
}
