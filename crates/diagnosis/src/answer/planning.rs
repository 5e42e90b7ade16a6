//! Stage 9: places the faults of the answer on the nodes of the cluster, runs the planner, and selects FIX and CHECK.

use galera_rca_document::assessment::Assessment;
use galera_rca_document::headline::CheckRef;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::recovery::RecoverySummary;
use galera_rca_document::{CheckResult, CommandKind, Diagnosis, DiagnosisCheck, Source};
use galera_rca_plan::bootstrap::BootstrapAdvice;
use galera_rca_plan::bootstrap::answer::objection_of_plan;
use galera_rca_plan::fault::{Check, OpenFault, Requirement};
use galera_rca_plan::state::Node;
use galera_rca_plan::{ClusterState, FixOutline, Plan, Repairs, SuccessCheck, plan, success_check};
use galera_rca_rules::schema::{CheckSubject, RemedyKind, Risk, RunOn, Severity};
use galera_rca_rules::tag::Tag;

use crate::answer::repairs::{faults_to_repair, open_fault};
use crate::answer::{Answer, Facts};

/// Limits the diagnoses that get a FIX of their own, because each takes time in proportion to the number of nodes.
const MAX_DIAGNOSES_WITH_FIX: usize = 20;

/// What the plan depends on besides the faults. The caller has the state files and the user's choices for it.
#[derive(Debug, Default)]
pub struct PlanInputs {
    /// The state from which the plan starts, or `None` if no plan is wanted.
    pub state: Option<ClusterState>,
    /// The node that the state files select for a bootstrap, or why they select none.
    pub bootstrap: Option<BootstrapAdvice>,
    /// Whether each diagnosis needs a FIX of its own, as in `follow`, which reports each incident by itself.
    pub needs_each_fix: bool,
}

/// What to do about the answer. The fields are described at those of [`galera_rca_document::Document`].
#[derive(Default)]
pub(crate) struct Recovery {
    pub plan: Option<Plan>,
    pub repairs: Repairs,
    pub fix: Option<FixOutline>,
    pub summary: RecoverySummary,
    pub bootstrap: Option<BootstrapAdvice>,
    /// The read-only command to run first.
    pub next_check: Option<CheckRef>,
    pub success_check: Option<SuccessCheck>,
}

impl Recovery {
    /// Plans the repair of the faults in `answer`.
    pub(crate) fn plan(answer: &Answer<'_>, PlanInputs { state, bootstrap, needs_each_fix }: PlanInputs) -> Self {
        let (facts, next_check) = (&answer.facts, answer.headline.next_check.clone());
        let Some(observed) = &state else { return Self { bootstrap, next_check, ..Self::default() } };
        if facts.assessment().describes_past() {
            return Self { fix: answer.first().map(prevention_fix), bootstrap, next_check, ..Self::default() };
        }

        let place = |fault: OpenFault| {
            let checks = facts.diagnoses[fault.rank - 1].verify.iter().filter_map(|check| to_check(check, observed));
            OpenFault { checks: checks.collect(), ..fault.placed(observed) }
        };
        let repairs = Repairs {
            obstacles: facts.obstacles.clone(),
            unsafe_to_restart: facts.situation.tls.iter().flat_map(|table| table.unsafe_to_restart.clone()).collect(),
            inspections: answer.leads.inspections.clone(),
            ..Repairs::new(observed, faults_to_repair(facts).into_iter().map(place).collect())
        };

        // The failures that `--min-severity` hides are ranked after the last diagnosis.
        let plan = plan(observed, &repairs)
            .map(|plan| Plan { diagnosis: plan.diagnosis.filter(|rank| *rank <= facts.listed), ..plan });
        let (next_check, success_check) = match answer.first().filter(|first| first.effect.is_some()) {
            Some(failure) => choose_check(failure, next_check.as_ref(), &repairs, bootstrap.is_some()),
            None => (next_check, None),
        };

        // If a missing or refused bootstrap is the fault, that command is what the reader has come for.
        let is_about_bootstrap = answer.first().is_some_and(|first| {
            first.effect.is_some() && first.source == Source::Log && first.tags.contains(&Tag::Bootstrap)
        });
        let outline = plan.as_ref().and_then(FixOutline::of_plan);
        let outline = if is_about_bootstrap { outline.map(FixOutline::without_pause) } else { outline };
        let selector = FixSelector { facts, outline, repairs: &repairs, observed };
        let with_own_fix =
            facts.assessment().diagnoses.iter().take(if needs_each_fix { MAX_DIAGNOSES_WITH_FIX } else { 0 });
        let fix_by_rank = with_own_fix.filter_map(|own| Some((own.rank, selector.of_diagnosis(own)?))).collect();

        let fix = selector.of_headline(answer.first());
        let remedies_in_fix = fix.as_ref().map(|fix| find_remedies_in(fix, facts)).unwrap_or_default();

        Self {
            fix,
            summary: RecoverySummary { fix_by_rank, remedies_in_fix, ..summarize(&repairs, plan.is_some()) },
            bootstrap: bootstrap.map(|advice| unless_plan_objects(advice, plan.as_ref(), &repairs)),
            next_check,
            success_check,
            plan,
            repairs,
        }
    }
}

/// Returns the ranks and the indexes of the remedies whose repairs the first screen shows in `fix`.
fn find_remedies_in(fix: &FixOutline, facts: &Facts<'_>) -> Vec<(usize, usize)> {
    let shown = || fix.first_items().iter().chain(fix.pause.iter().flat_map(|pause| &pause.outlook));
    let mut found = Vec::new();
    for diagnosis in facts.assessment().diagnoses {
        for (index, remedy) in diagnosis.remedy.iter().enumerate() {
            let Some(repair) = &remedy.repair else { continue };
            let mut on_nodes = shown().filter(|item| repair.nodes.iter().all(|node| item.nodes.contains(node)));
            if on_nodes.any(|item| item.number > 0 && item.changes.contains(&repair.change)) {
                found.push((diagnosis.rank, index));
            }
        }
    }
    found
}

/// Returns `advice`, or the reason for which the plan does not bootstrap its node.
fn unless_plan_objects(advice: BootstrapAdvice, plan: Option<&Plan>, repairs: &Repairs) -> BootstrapAdvice {
    match advice.node.as_ref().and_then(|node| objection_of_plan(node, plan, &repairs.damaged_nodes())) {
        Some(refusal) => BootstrapAdvice { node: None, reasons: vec![refusal.doubt] },
        None => advice,
    }
}

/// Selects FIX from a plan.
struct FixSelector<'a> {
    facts: &'a Facts<'a>,
    /// The outline of the plan, if there is one.
    outline: Option<FixOutline>,
    repairs: &'a Repairs,
    observed: &'a ClusterState,
}

impl FixSelector<'_> {
    /// Returns the FIX of a headline whose diagnosis is `first`.
    fn of_headline(&self, first: Option<&Diagnosis>) -> Option<FixOutline> {
        match first {
            Some(first) if !needs_starts(&self.facts.assessment(), first) => self.of_diagnosis(first),
            Some(first) if self.outline.is_none() && !first.is_resolved() => self.of_diagnosis(first),
            _ => self.outline.clone(),
        }
    }

    fn of_diagnosis(&self, diagnosis: &Diagnosis) -> Option<FixOutline> {
        if diagnosis.is_resolved() {
            return Some(prevention_fix(diagnosis));
        }

        // A warning has no part in a plan that repairs something else.
        let is_repaired = self.repairs.faults.iter().any(|fault| fault.rank == diagnosis.rank);
        if self.outline.is_some() && (diagnosis.severity >= Severity::Error || is_repaired) {
            return self.outline.clone();
        }

        if diagnosis.source == Source::Model {
            let remedy = diagnosis.remedy.first()?;
            return Some(FixOutline::advice(remedy.with_warning(), remedy.risk, Vec::new()));
        }
        let fault = open_fault(self.facts.fault_of(diagnosis), diagnosis);
        FixOutline::of_fault(&self.repairs.state, &fault.placed(self.observed))
    }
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
        ..RecoverySummary::default()
    }
}

/// Returns whether FIX must bring the members back that are out of service, instead of giving the advice of a warning or
/// of a fault that is over.
fn needs_starts(state: &Assessment<'_>, headline: &Diagnosis) -> bool {
    // An open warning about a start or a shutdown in progress has the advice that fits it.
    let needs_steps = |member: &&NodeStatus| headline.is_resolved() || !member.is_in_transition();
    headline.effect.is_none() && state.members_out_of_service().iter().any(needs_steps)
}

/// Returns the check of an open failure, from the `proposed` one on, that works in the present state and asks for nothing in
/// the input. On a collected node, its result must also be able to change FIX. If there is no such check and only logs were
/// given, returns the command that will show that the fix has worked.
fn choose_check(
    diagnosis: &Diagnosis,
    proposed: Option<&CheckRef>,
    repairs: &Repairs,
    has_state_files: bool,
) -> (Option<CheckRef>, Option<SuccessCheck>) {
    let state = &repairs.state;
    let fault = repairs.faults.iter().find(|fault| fault.rank == diagnosis.rank);

    let is_confirmed =
        |check: &DiagnosisCheck| check.answer.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
    let mut is_cause_confirmed = diagnosis.verify.iter().any(is_confirmed);
    for (index, check) in candidate_checks(diagnosis, proposed) {
        let placed = place_check(check, state);
        let is_target = |node: &&Node| placed.nodes.is_empty() || placed.nodes.contains(&node.id);
        let nodes = Vec::from_iter(state.nodes.iter().filter(is_target));

        if is_subject_collected(check, &nodes, has_state_files) {
            is_cause_confirmed = true;
        } else if is_worth_running(&placed, &nodes, fault, state) {
            return (Some(CheckRef::Diagnosis { index }), None);
        }
    }

    let at_fault = Vec::from_iter(diagnosis.nodes().cloned());
    let is_needed = diagnosis.verified.is_none() && state.nodes.iter().all(|node| !node.is_collected);
    (None, success_check(state, &at_fault, is_cause_confirmed && !diagnosis.is_symptom()).filter(|_| is_needed))
}

/// Returns the safe and unanswered checks of `diagnosis` with their indexes, from the `proposed` one on, in the order of
/// preference.
fn candidate_checks<'a>(diagnosis: &'a Diagnosis, proposed: Option<&CheckRef>) -> Vec<(usize, &'a DiagnosisCheck)> {
    let Some(&CheckRef::Diagnosis { index: first }) = proposed else { return Vec::new() };
    let checks = diagnosis.verify.iter().enumerate().skip(first);
    let mut candidates = Vec::from_iter(checks.filter(|(_, check)| check.safe && !check.is_answered()));

    // Only a complete command can be pasted.
    candidates.sort_by_key(|(_, check)| !check.missing.is_empty());
    candidates
}

/// Returns whether the inputs already show what a check would read on `nodes`.
fn is_subject_collected(check: &DiagnosisCheck, nodes: &[&Node], has_state_files: bool) -> bool {
    match check.spec.reads {
        Some(CheckSubject::Membership) => {
            nodes.iter().any(|node| node.is_observed)
                && nodes.iter().all(|node| node.is_observed || node.host.is_none())
        }
        Some(CheckSubject::SavedState) => has_state_files,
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
