//! Places the open faults on the nodes of the cluster, runs the planner, and writes its plan and FIX into the document.

use std::collections::BTreeMap;

use galera_rca_document::headline::CheckRef;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::recovery::RecoverySummary;
use galera_rca_document::{CheckResult, CommandKind, Diagnosis, DiagnosisCheck, Document, Source};
use galera_rca_plan::bootstrap::answer::objection_of_plan;
use galera_rca_plan::fault::{Check, OpenFault, Requirement};
use galera_rca_plan::state::Node;
use galera_rca_plan::{Action, ClusterState, FixOutline, Repairs, plan, success_check};
use galera_rca_rules::schema::{CheckSubject, RemedyKind, Risk, RunOn, Severity};
use galera_rca_rules::tables::StartupOutcome;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use crate::diagnose::OpenFaults;
use crate::diagnose::data_report::{account_for_damaged_files, account_for_saved_rows};
use crate::group::causes::add_causes;

/// Limits the diagnoses that get a FIX of their own, because each takes time in proportion to the number of nodes.
const MAX_DIAGNOSES_WITH_FIX: usize = 20;

/// Plans the repair of the `open` faults in the `observed` cluster, and adds the result and the list of causes to a
/// document that has its diagnoses and headline.
pub(crate) fn add_plan(document: &mut Document, mut open: OpenFaults, observed: &ClusterState) {
    let nodes_kept_out = std::mem::take(&mut open.nodes_kept_out);
    add_repairs(document, open, observed);
    add_causes(document);
    qualify_forecasts(document, &nodes_kept_out);
}

/// Withdraws the good forecast of each node that one of the causes keeps out, although its files do not show that.
fn qualify_forecasts(document: &mut Document, nodes_kept_out: &BTreeMap<usize, Vec<NodeId>>) {
    let ranks = document.causes.iter().flat_map(|cause| cause.diagnosis.iter().chain(&cause.further_diagnoses));

    for forecast in document.startup.iter_mut().filter(|forecast| forecast.outcome == StartupOutcome::Joins) {
        // A node for which the plan only waits is joining, whatever has kept it out before.
        let mut own_steps =
            document.plan.iter().flat_map(|plan| &plan.steps).filter(|step| step.nodes.contains(&forecast.node));
        if own_steps.clone().any(|step| step.action == Action::Wait) && !own_steps.any(|step| step.action.is_change()) {
            continue;
        }

        let keeps_out = |rank: &&usize| nodes_kept_out.get(rank).is_some_and(|nodes| nodes.contains(&forecast.node));
        let Some(cause) = ranks.clone().find(keeps_out).and_then(|rank| document.diagnoses.get(rank - 1)) else {
            continue;
        };

        let (node, rule) = (&forecast.node, &cause.rule);
        forecast.summary =
            format!("{node} may not join: its files show no obstacle, but the logs show a fault ({rule})");
        (forecast.outcome, forecast.rule) = (StartupOutcome::MayNotJoin, Some(rule.clone()));
    }
}

fn add_repairs(document: &mut Document, open: OpenFaults, observed: &ClusterState) {
    if document.describes_past() {
        document.fix = document.headline_diagnosis().map(prevention_fix);
        return;
    }

    let OpenFaults { all, planned, unlisted, obstacles, unsafe_to_restart, inspections, .. } = open;
    let mut faults = Vec::new();
    for fault in planned {
        let diagnosis = document.diagnoses.iter().chain(&unlisted).nth(fault.rank - 1);
        faults.push(place_fault(fault, diagnosis, observed));
    }
    let repairs = Repairs { obstacles, unsafe_to_restart, inspections, ..Repairs::new(observed, faults) };

    let mut plan = plan(observed, &repairs);
    if let Some(plan) = &mut plan {
        // The failures that `--min-severity` hides are ranked after the last diagnosis.
        plan.diagnosis.take_if(|rank| *rank > document.diagnoses.len());
    }

    if let Some(advice) = &mut document.bootstrap
        && let Some(node) = &advice.node
        && let Some(refusal) = objection_of_plan(node, plan.as_ref(), &repairs.damaged_nodes())
    {
        advice.node = None;
        advice.reasons = vec![refusal.doubt];
    }
    account_for_damaged_files(document, &repairs.state);

    let outline = plan.as_ref().and_then(FixOutline::of_plan);
    for diagnosis in document.diagnoses.iter_mut().take(MAX_DIAGNOSES_WITH_FIX) {
        diagnosis.fix = fix_for(diagnosis, outline.as_ref(), &repairs, &all, observed);
    }
    document.fix = match document.headline_diagnosis() {
        Some(headline) if needs_starts(document, headline) => {
            outline.or_else(|| headline.fix.clone().filter(|_| !headline.is_resolved()))
        }
        Some(headline) => headline.fix.clone(),
        None => outline,
    };
    account_for_saved_rows(document);

    choose_check(document, &repairs);
    document.recovery = summarize(&repairs, plan.is_some());
    document.plan = plan;
    document.repairs = repairs;
}

/// Places a fault on the `observed` cluster, and gives it the checks and the title of its diagnosis.
fn place_fault(fault: OpenFault, diagnosis: Option<&Diagnosis>, observed: &ClusterState) -> OpenFault {
    // Only the diagnosis knows which of its checks the inputs have answered.
    let checks = diagnosis.into_iter().flat_map(|diagnosis| &diagnosis.verify);
    let checks = checks.filter_map(|check| to_check(check, observed)).collect();

    // The chain of the incident may have given it a more exact title.
    let title = diagnosis.map_or(&fault.title, |diagnosis| &diagnosis.title).clone();
    OpenFault { checks, title, ..fault.placed(observed) }
}

/// Returns the FIX of one diagnosis. `outline` is that of the plan, if there is one.
fn fix_for(
    diagnosis: &Diagnosis,
    outline: Option<&FixOutline>,
    repairs: &Repairs,
    open_faults: &[OpenFault],
    observed: &ClusterState,
) -> Option<FixOutline> {
    if diagnosis.is_resolved() {
        return Some(prevention_fix(diagnosis));
    }

    // A warning has no part in a plan that repairs something else.
    let is_planned =
        diagnosis.severity >= Severity::Error || repairs.faults.iter().any(|fault| fault.rank == diagnosis.rank);
    if is_planned && outline.is_some() {
        return outline.cloned();
    }

    if diagnosis.source == Source::Model {
        let remedy = diagnosis.remedy.first()?;
        return Some(FixOutline::advice(remedy.with_warning(), remedy.risk, Vec::new()));
    }

    let fault = open_faults.iter().find(|fault| fault.rank == diagnosis.rank)?;
    FixOutline::of_fault(&repairs.state, &fault.clone().placed(observed))
}

/// Returns the conclusions from `repairs` that reports show.
fn summarize(repairs: &Repairs, has_plan: bool) -> RecoverySummary {
    let nodes = &repairs.state.nodes;

    // Beside a member with a log, an emptied joiner is only a detail of a failed join.
    let has_logged_member = nodes.iter().any(|node| node.condition.is_member() && node.host.is_some());
    let emptied = nodes.iter().filter(|node| node.was_emptied_by_sst && !has_logged_member);

    RecoverySummary {
        has_plan,
        has_obstacles: !repairs.obstacles.is_empty(),
        last_member: repairs.state.last_member.clone(),
        in_bootstrap_loop: nodes.iter().find(|node| node.is_in_bootstrap_loop).map(|node| node.id.clone()),
        emptied_by_sst: emptied.map(|node| node.id.clone()).collect(),
    }
}

/// Returns whether FIX must bring the members back that are out of service, instead of giving the advice of a warning or
/// of a fault that is over.
fn needs_starts(document: &Document, headline: &Diagnosis) -> bool {
    // An open warning about a start or a shutdown in progress has the advice that fits it.
    let needs_steps = |member: &&NodeStatus| headline.is_resolved() || !member.is_in_transition();
    headline.effect.is_none() && document.members_out_of_service().iter().any(needs_steps)
}

/// Makes the next check of an open failure one that works in the present state and asks for nothing in the input. On a
/// collected node, its result must also be able to change FIX. If there is no such check and only logs were given, the
/// document gets the command that will show that the fix has worked.
fn choose_check(document: &mut Document, repairs: &Repairs) {
    let state = &repairs.state;
    let Some(diagnosis) = document.headline_diagnosis().filter(|diagnosis| diagnosis.effect.is_some()) else { return };
    let fault = repairs.faults.iter().find(|fault| fault.rank == diagnosis.rank);

    let is_confirmed =
        |check: &DiagnosisCheck| check.answer.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
    let mut is_cause_confirmed = diagnosis.verify.iter().any(is_confirmed);
    let mut chosen = None;
    for (index, check) in candidate_checks(document, diagnosis) {
        let placed = place_check(check, state);
        let is_target = |node: &&Node| placed.nodes.is_empty() || placed.nodes.contains(&node.id);
        let nodes = Vec::from_iter(state.nodes.iter().filter(is_target));

        if is_subject_collected(check, &nodes, document) {
            is_cause_confirmed = true;
        } else if is_worth_running(&placed, &nodes, fault, state) {
            chosen = Some(CheckRef::Diagnosis { index });
            break;
        }
    }
    is_cause_confirmed &= !diagnosis.is_symptom();

    let at_fault = Vec::from_iter(diagnosis.nodes().cloned());
    let has_only_logs = state.nodes.iter().all(|node| !node.is_collected);
    let needs_success_check = chosen.is_none() && diagnosis.verified.is_none() && has_only_logs;

    document.success_check = success_check(state, &at_fault, is_cause_confirmed).filter(|_| needs_success_check);
    document.headline.next_check = chosen;
}

/// Returns the safe and unanswered checks of `diagnosis` with their indexes, from the headline's next check on, in the
/// order of preference.
fn candidate_checks<'a>(document: &Document, diagnosis: &'a Diagnosis) -> Vec<(usize, &'a DiagnosisCheck)> {
    let Some(CheckRef::Diagnosis { index: first }) = document.headline.next_check else { return Vec::new() };
    let checks = diagnosis.verify.iter().enumerate().skip(first);
    let mut candidates = Vec::from_iter(checks.filter(|(_, check)| check.safe && !check.is_answered()));

    // Only a complete command can be pasted.
    candidates.sort_by_key(|(_, check)| !check.missing.is_empty());
    candidates
}

/// Returns whether the inputs already show what a check would read on `nodes`.
fn is_subject_collected(check: &DiagnosisCheck, nodes: &[&Node], document: &Document) -> bool {
    match check.spec.reads {
        Some(CheckSubject::Membership) => {
            nodes.iter().any(|node| node.is_observed)
                && nodes.iter().all(|node| node.is_observed || node.host.is_none())
        }
        Some(CheckSubject::SavedState) => document.bootstrap.is_some(),
        Some(CheckSubject::Tables | CheckSubject::Host) | None => false,
    }
}

/// Returns whether a check may work on its `nodes`, and its result may change the FIX of `fault`.
fn is_worth_running(check: &Check, nodes: &[&Node], fault: Option<&OpenFault>, state: &ClusterState) -> bool {
    if nodes.is_empty() {
        return true;
    }

    let can_change_fix = |node: &&Node| {
        !node.is_collected || fault.is_some_and(|fault| fault.repair_decided_by(check, Some(node)).is_some())
    };
    let may_run_on_unseen_member = check.nodes.is_empty() && state.has_unseen_members;
    nodes.iter().any(can_change_fix) && (may_run_on_unseen_member || nodes.iter().any(|node| check.works_on(node)))
}

/// Returns `None` for a check that changes something, lacks a value, or asks for what the inputs already show.
fn to_check(check: &DiagnosisCheck, cluster: &ClusterState) -> Option<Check> {
    let is_useful = check.safe && check.missing.is_empty() && check.answer.is_none() && !check.spec.reads_log;
    is_useful.then(|| place_check(check, cluster))
}

/// Returns a check with the nodes on which it runs, and with what it needs there.
fn place_check(check: &DiagnosisCheck, cluster: &ClusterState) -> Check {
    let spec = &check.spec;
    let template = &spec.source.template;
    let requires = requirement_of(check);

    // A check of option files misses an option on the command line of a container.
    let refutation =
        if template.misses_arguments { String::new() } else { check.refutation_with("The cause is ruled out if") };
    let is_collected = spec.reads_log || spec.reads.is_some_and(|subject| subject != CheckSubject::Tables);

    let every_node = || cluster.nodes.iter().map(|node| node.id.clone()).collect();
    let nodes = match spec.target {
        // The output of one node says nothing if it must be compared with that of the others.
        RunOn::Every if cluster.nodes.len() == 1 && cluster.has_unseen_members && requires == Requirement::Host => {
            Vec::new()
        }
        RunOn::Every => every_node(),
        _ => spec.nodes.clone(),
    };

    let variants = check.node_variants.iter().filter_map(|variant| Some((variant.node.clone()?, variant.run.clone())));

    Check {
        nodes,
        on: check.on.clone(),
        run: check.run.clone(),
        variants: variants.collect(),
        requires,
        needs_stopped_server: template.recovers_position(),
        optional_program: template.optional_program,
        confirms: check.confirms.clone(),
        refutation,
        is_collected,
    }
}

/// Returns what must be available on a node for a check to run there.
fn requirement_of(check: &DiagnosisCheck) -> Requirement {
    let spec = &check.spec;
    let template = &spec.source.template;
    match check.kind {
        CommandKind::Sql if spec.reads == Some(CheckSubject::Tables) => Requirement::Quorum,
        CommandKind::Sql => Requirement::Connection,
        _ if template.needs_running_server => Requirement::Process,
        _ if template.is_in_container && template.when_stopped.is_none() => Requirement::Process,
        _ if template.is_in_container => Requirement::Container,
        _ => Requirement::Host,
    }
}

/// Returns what keeps a resolved fault from recurring. No step that restores service is needed any more.
fn prevention_fix(diagnosis: &Diagnosis) -> FixOutline {
    let of_kind = |kind| diagnosis.remedy.iter().find(|remedy| remedy.kind == kind && remedy.risk != Risk::DataLoss);
    // What was missing for a start needs no search after one has succeeded.
    let investigation = of_kind(RemedyKind::Investigate)
        .filter(|_| diagnosis.remedy.iter().all(|remedy| remedy.kind != RemedyKind::Rebuild));

    if let Some(remedy) = of_kind(RemedyKind::Prevention).or(investigation) {
        let lines = remedy.paste.lines().map(str::to_owned).collect();
        // After a death, the advice would read as a step that is needed now.
        let is_death = diagnosis.is_resolved() && diagnosis.tags.contains(&Tag::ServerDeath);
        let lead_in = if is_death && remedy.risk == Risk::Restart {
            "This needs no repair. The kernel log may show the cause. "
        } else {
            ""
        };
        return FixOutline::advice(format!("{lead_in}{}", remedy.step), remedy.risk, lines);
    }

    let text = match of_kind(RemedyKind::Fix) {
        Some(fix) => {
            let step = fix.then.as_ref().map_or(&fix.step, |then| &then.fix_text);
            format!("If the cause has not been fixed yet: {step}")
        }
        None => "Nothing is left to repair.".to_owned(),
    };
    FixOutline::advice(text, Risk::None, Vec::new())
}
