//! Hands the open diagnoses to the planner as typed faults, and writes its plan and FIX into the document.

use galera_rca_document::headline::CheckRef;
use galera_rca_document::{CheckResult, CommandKind, Diagnosis, DiagnosisCheck, Document, Source};
use galera_rca_plan::fault::{Basis, Check, Fault, Requirement};
use galera_rca_plan::state::Node;
use galera_rca_plan::{ClusterState, FixOutline, Repairs, plan, success_check};
use galera_rca_rules::schema::{CheckSubject, RemedyKind, Risk, Role, RunOn, Severity};
use galera_rca_rules::tables::procedures_against;

/// Limits the diagnoses that get a FIX of their own, because each takes time in proportion to the number of nodes.
const MAX_DIAGNOSES_WITH_FIX: usize = 20;

/// Programs that minimal hosts usually lack.
const OPTIONAL_PROGRAMS: [&str; 9] =
    ["chronyc", "iostat", "iptables", "last", "nc", "nm", "ping", "readelf", "tcpdump"];

/// Plans the recovery of the `observed` cluster, and adds the result to a document that has its diagnoses and headline.
pub fn add_plan(document: &mut Document, observed: &ClusterState) {
    if document.describes_past() {
        document.fix = document.headline_diagnosis().map(prevention_fix);
        return;
    }
    let repairs = repairs(document, observed);
    let plan = plan(observed, &repairs);
    let damaged = damaged_nodes(&repairs);
    if let Some(advice) = &mut document.bootstrap
        && let Some(name) = advice.node.take_if(|name| damaged.contains(name))
    {
        advice.reasons = vec![format!("{name} is the most advanced node, but its files are damaged")];
    }
    let outline = plan.as_ref().and_then(FixOutline::of_plan);
    let fix_for = |diagnosis: &Diagnosis| {
        if diagnosis.is_resolved() {
            return Some(prevention_fix(diagnosis));
        }
        // A warning has no part in a plan that repairs something else.
        let is_planned =
            diagnosis.severity >= Severity::Error || repairs.faults.iter().any(|fault| fault.rank == diagnosis.rank);
        if is_planned && outline.is_some() {
            return outline.clone();
        }
        if diagnosis.source == Source::Model {
            return diagnosis
                .remedy
                .first()
                .map(|remedy| FixOutline::advice(remedy.step.clone(), remedy.risk, Vec::new()));
        }
        FixOutline::of_fault(&repairs.state, &to_fault(diagnosis, observed))
    };
    for diagnosis in document.diagnoses.iter_mut().take(MAX_DIAGNOSES_WITH_FIX) {
        diagnosis.fix = fix_for(diagnosis);
    }
    document.fix = match document.headline_diagnosis() {
        Some(headline) => headline.fix.clone(),
        None => outline,
    };
    choose_check(document, &repairs.state);
    document.plan = plan;
}

/// Makes the next check of an open failure one that works in the present state and asks for nothing in the input. On a
/// collected node, its result must also be able to change FIX. If there is no such check and only logs were given, the
/// document gets the command that will show that the fix has worked.
fn choose_check(document: &mut Document, state: &ClusterState) {
    let Some(diagnosis) = document.headline_diagnosis().filter(|diagnosis| diagnosis.effect.is_some()) else { return };
    let first = match document.headline.next_check {
        Some(CheckRef::Diagnosis { index }) => index,
        _ => diagnosis.verify.len(),
    };
    let is_confirmed =
        |check: &DiagnosisCheck| check.answer.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
    let mut is_cause_confirmed = diagnosis.verify.iter().any(is_confirmed);
    let (fault, mut chosen) = (to_fault(diagnosis, state), None);
    for (index, check) in diagnosis.verify.iter().enumerate().skip(first) {
        if !check.safe || check.answer.as_ref().is_some_and(|answer| answer.result != CheckResult::NotRun) {
            continue;
        }
        let placed = place_check(check, state);
        let is_target = |node: &&Node| placed.nodes.is_empty() || placed.nodes.contains(&node.name);
        let nodes = Vec::from_iter(state.nodes.iter().filter(is_target));
        let is_collected = match check.spec.reads {
            Some(CheckSubject::Membership) => {
                nodes.iter().any(|node| node.is_observed)
                    && nodes.iter().all(|node| node.is_observed || node.host.is_none())
            }
            Some(CheckSubject::SavedState) => document.bootstrap.is_some(),
            Some(CheckSubject::Tables | CheckSubject::Host) | None => false,
        };
        let can_change_fix =
            |node: &&Node| !node.is_collected || fault.repair_decided_by(&placed, Some(node)).is_some();
        if is_collected {
            is_cause_confirmed = true;
        } else if !nodes.is_empty() && !nodes.iter().any(can_change_fix) {
            continue;
        } else if nodes.is_empty()
            || (placed.nodes.is_empty() && state.has_unseen_members)
            || nodes.iter().any(|node| placed.works_on(node))
        {
            chosen = Some(CheckRef::Diagnosis { index });
            break;
        }
    }
    let at_fault = Vec::from_iter(diagnosis.nodes().map(str::to_owned));
    is_cause_confirmed &= !diagnosis.is_symptom();
    let has_only_logs = state.nodes.iter().all(|node| !node.is_collected);
    let success = success_check(state, &at_fault, is_cause_confirmed)
        .filter(|_| chosen.is_none() && diagnosis.verified.is_none() && has_only_logs);
    (document.headline.next_check, document.success_check) = (chosen, success);
}

/// Returns the input of the planner for a document: its open failures or warnings about servers, and its obstacles.
pub fn repairs(document: &Document, observed: &ClusterState) -> Repairs {
    let diagnoses = &document.diagnoses;
    let is_about_service = |diagnosis: &&Diagnosis| {
        matches!(diagnosis.source, Source::Log | Source::Stall) || diagnosis.role == Some(Role::Cause)
    };
    let mut selected = independent_faults(diagnoses, Severity::Error);
    if selected.is_empty() {
        selected.extend(independent_faults(diagnoses, Severity::Warning).into_iter().filter(is_about_service));
    }
    let has_cause = selected.iter().any(|diagnosis| diagnosis.role == Some(Role::Cause) && !diagnosis.follows_error);
    let mut faults = Vec::new();
    for diagnosis in selected {
        let mut fault = to_fault(diagnosis, observed);
        // The fix of a symptom is a guess at its cause, which would only distract from a known one.
        let is_observed_effect = diagnosis.source == Source::Status
            && diagnosis.role.is_none()
            && diagnosis.remedy.iter().all(|step| step.repair.is_none());
        let is_symptom = diagnosis.role == Some(Role::Symptom) || is_observed_effect;
        let is_explained_by_files = diagnosis
            .nodes()
            .all(|node| document.obstacles.iter().any(|obstacle| obstacle.keeps_out.iter().any(|name| name == node)));
        // Without a cause, one guess for each node is enough.
        let has_guess = faults.iter().any(|earlier: &Fault| {
            earlier.nodes == fault.nodes && earlier.remedies.iter().any(|remedy| remedy.kind == RemedyKind::Fix)
        });
        if (has_cause || has_guess) && is_symptom && diagnosis.rank > 1 {
            fault.remedies.retain(|remedy| {
                !matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Alternative)
                    || (remedy.then.is_some() && !is_explained_by_files)
            });
        }
        faults.push(fault);
    }
    let unsafe_to_restart = document.tls.iter().flat_map(|table| table.unsafe_to_restart.clone()).collect();
    Repairs { obstacles: document.obstacles.clone(), unsafe_to_restart, ..Repairs::new(observed, faults) }
}

/// Returns the names of the nodes whose files are corrupt or missing, so that none of them can be bootstrapped.
pub fn damaged_nodes(repairs: &Repairs) -> Vec<String> {
    repairs.state.nodes.iter().filter(|node| node.is_damaged()).map(|node| node.name.clone()).collect()
}

/// Returns the unresolved diagnoses of at least the given severity, without those that another one covers.
fn independent_faults(diagnoses: &[Diagnosis], min_severity: Severity) -> Vec<&Diagnosis> {
    let is_open = |diagnosis: &&Diagnosis| {
        diagnosis.severity >= min_severity && !diagnosis.is_resolved() && !diagnosis.is_refuted()
    };
    let open: Vec<&Diagnosis> = diagnoses.iter().filter(is_open).collect();
    let has_cause = |node: &str| {
        open.iter().any(|cause| cause.role == Some(Role::Cause) && !cause.follows_error && cause.node.contains(node))
    };
    let is_explained = |diagnosis: &Diagnosis| {
        (diagnosis.role == Some(Role::Symptom) || diagnosis.follows_error) && diagnosis.nodes().all(has_cause)
    };
    open.iter().copied().filter(|diagnosis| !is_explained(diagnosis)).collect()
}

/// Places the checks and remedies of a diagnosis on the nodes of a cluster.
fn to_fault(diagnosis: &Diagnosis, cluster: &ClusterState) -> Fault {
    let basis = match diagnosis.source {
        Source::Model => Basis::Effect,
        Source::Stall => Basis::Stall,
        Source::Log | Source::Check | Source::Status | Source::Compare => Basis::Finding,
    };
    // An outage without a known cause has no remedy besides the steps that the planner derives from the states.
    let steps = if basis == Basis::Effect { &[] } else { &diagnosis.remedy[..] };
    let nodes = Vec::from_iter(diagnosis.nodes().map(str::to_owned));
    let remedies =
        Vec::from_iter(steps.iter().map(|step| step.placed(diagnosis.node_known.then_some(&nodes), cluster)));
    let needs_restart = remedies.iter().any(|fix| fix.kind == RemedyKind::Fix && fix.risk >= Risk::Restart);
    let changes_tls_files = match remedies.iter().find_map(|remedy| remedy.repair.as_ref()) {
        Some(repair) => repair.takes_effect == galera_rca_rules::tables::TakesEffect::AfterTlsReload,
        None => {
            remedies.iter().any(|remedy| remedy.kind == RemedyKind::ReloadTls)
                || (diagnosis.category == "tls" && !needs_restart)
        }
    };
    Fault {
        rank: diagnosis.rank,
        title: diagnosis.title.clone(),
        basis,
        is_corrected: diagnosis.is_corrected,
        is_failure: diagnosis.severity >= Severity::Error,
        is_inconsistency: diagnosis.category == "consistency",
        nodes,
        are_nodes_known: diagnosis.node_known,
        observed_by: diagnosis.observed_by.clone(),
        last_seen: diagnosis.latest.map(|(_, end)| end),
        checks: diagnosis.verify.iter().filter_map(|check| to_check(check, cluster)).collect(),
        remedies,
        changes_tls_files,
        prevention: prevention(diagnosis),
        difference: diagnosis.origin.as_ref().map(|origin| origin.difference.clone()),
    }
}

/// Returns `None` for a check that changes something, lacks a value, or asks for what the inputs already show.
fn to_check(check: &DiagnosisCheck, cluster: &ClusterState) -> Option<Check> {
    let is_useful = check.safe && check.missing.is_empty() && check.answer.is_none() && !check.spec.reads_log;
    is_useful.then(|| place_check(check, cluster))
}

/// Returns a check with the nodes on which it runs, and with what it needs there.
fn place_check(check: &DiagnosisCheck, cluster: &ClusterState) -> Check {
    let spec = &check.spec;
    let (program, template) = (spec.run.split(' ').next().unwrap_or_default(), &spec.source.template);
    let requires = match check.kind {
        CommandKind::Sql if spec.reads == Some(CheckSubject::Tables) => Requirement::Quorum,
        CommandKind::Sql => Requirement::Connection,
        _ if template.needs_running_server => Requirement::Process,
        _ if template.is_in_container && template.when_stopped.is_none() => Requirement::Process,
        _ if template.is_in_container => Requirement::Container,
        _ => Requirement::Host,
    };
    // A check of option files misses an option on the command line of a container.
    let refutation =
        if template.misses_arguments { String::new() } else { check.refutation_with("The cause is ruled out if") };
    let is_collected = spec.reads_log || spec.reads.is_some_and(|subject| subject != CheckSubject::Tables);
    let every_node = || cluster.nodes.iter().map(|node| node.name.clone()).collect();
    let nodes = match spec.target {
        // The output of one node says nothing if it must be compared with that of the others.
        RunOn::Every if cluster.nodes.len() == 1 && cluster.has_unseen_members && requires == Requirement::Host => {
            Vec::new()
        }
        RunOn::Every => every_node(),
        _ => spec.nodes.clone(),
    };
    Check {
        nodes,
        on: check.on.clone(),
        run: check.run.clone(),
        variants: check.node_variants.iter().map(|variant| (variant.on.clone(), variant.run.clone())).collect(),
        requires,
        optional_program: OPTIONAL_PROGRAMS.into_iter().find(|optional| *optional == program),
        // What a rule concludes after a semicolon is for readers without a plan.
        confirms: check.confirms.split("; ").next().unwrap_or_default().to_owned(),
        refutation,
        is_collected,
    }
}

/// Returns the prevention advice of a diagnosis, and the built-in procedures that cover it.
fn prevention(diagnosis: &Diagnosis) -> Vec<String> {
    let remedies = diagnosis.remedy.iter().filter(|remedy| remedy.kind == RemedyKind::Prevention);
    let related = procedures_against(&diagnosis.rule);
    let related = related.map(|procedure| format!("{}: see `galera-rca runbook {}`.", procedure.title, procedure.id));
    remedies.map(|remedy| remedy.step.clone()).chain(related).collect()
}

/// Returns what keeps a resolved fault from recurring. No step that restores service is needed any more.
fn prevention_fix(diagnosis: &Diagnosis) -> FixOutline {
    let of_kind = |kind| diagnosis.remedy.iter().find(|remedy| remedy.kind == kind && remedy.risk != Risk::DataLoss);
    if let Some(remedy) = of_kind(RemedyKind::Prevention).or_else(|| of_kind(RemedyKind::Investigate)) {
        let lines = remedy.paste.lines().map(str::to_owned).collect();
        return FixOutline::advice(remedy.step.clone(), remedy.risk, lines);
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
