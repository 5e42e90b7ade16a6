//! Derives the verdict from the faults, and writes them into the document as ranked diagnoses and incidents.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    CheckResult, Diagnosis, Document, Evidence, EvidenceRole, FoldedSymptom, Incident, InputSummary, Source, Verdict,
};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::incidents::{IncidentId, Incidents};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;

use super::effect::ClusterEffects;
use super::fold::Fault;
use super::rank::rank;
use super::{AnalysisInputs, AnalysisOptions, Detail};
use crate::data_report::data_report;
use crate::diagnose::answers::answer_checks;
use crate::diagnose::finding::Finding;
use crate::diagnose::highlight::highlight_matches;
use crate::diagnose::history::build_history;
use crate::diagnose::history::transfer::collect_transfers;
use crate::diagnose::runnable::make_commands_runnable;

/// Completes `document`, which describes the inputs and the nodes.
pub(super) fn write(
    mut document: Document,
    mut faults: Vec<Fault<'_>>,
    effects: &ClusterEffects<'_>,
    options: &AnalysisOptions,
) -> Document {
    let is_ignored = |rule: &str| options.ignored_rules.iter().any(|ignored| ignored == rule);
    document.ignored = faults.extract_if(.., |fault| is_ignored(fault.root.rule)).count();
    // A forecast has only its worst reason, so the outcome without that reason is unknown.
    if document.startup.iter().any(|forecast| forecast.rule.as_deref().is_some_and(is_ignored)) {
        document.startup.clear();
    }
    for status in &mut document.now {
        status.excluded = options.without.contains(&status.node);
    }
    set_verdict(&mut document, &faults, effects);
    document.hidden = faults.extract_if(.., |fault| Some(fault.root.severity) < options.min_severity).count();

    let ranked = rank(faults, effects.incidents);
    let mut reasons = Vec::new();
    for (pair, rank) in ranked.windows(2).zip(1..) {
        let [(key, fault), (next_key, next)] = pair else { continue };
        let (rule, next_rule, reason) = (fault.root.rule, next.root.rule, key.reason_before(next_key));
        tracing::info!("rank {rank} {rule} precedes rank {} {next_rule}: {reason}", rank + 1);
        if rank == 1 {
            reasons.push(format!("It ranks above {next_rule} because {reason}."));
        }
        reasons.push(format!("It ranks below {rule} because {reason}."));
    }
    let mut reasons = reasons.into_iter();
    let mut ranks_by_incident: BTreeMap<IncidentId, Vec<usize>> = BTreeMap::new();
    for ((_, fault), rank) in ranked.into_iter().zip(1..) {
        if let Some(incident) = fault.root.scope.incident.filter(|_| fault.root.severity >= Severity::Warning) {
            ranks_by_incident.entry(incident).or_default().push(rank);
        }
        let rank_reason = reasons.next().unwrap_or_else(|| "It is the only diagnosis.".to_owned());
        document.diagnoses.push(Diagnosis { rank, rank_reason, ..write_fault(fault) });
    }
    document.incidents = write_incidents(ranks_by_incident, effects.incidents, &document.diagnoses);
    document
}

/// Writes the parts that only an analysis of logs has: commands that work as printed, the answers to checks, the
/// highlights, and the history of the cluster and its data.
pub(super) fn write_details(
    document: &mut Document,
    table: &RuleTable,
    model: &ClusterModel<'_>,
    inputs: &AnalysisInputs<'_>,
) {
    make_commands_runnable(document, inputs.configurations);
    if inputs.detail == Detail::Brief {
        document.history.transfers = collect_transfers(model);
        return;
    }
    document.history = build_history(model);
    document.data = data_report(model, inputs.saved_positions);
    answer_checks(&mut document.diagnoses, model.logs());
    highlight_matches(table, &mut document.diagnoses);
    for diagnosis in &mut document.diagnoses {
        if let Some(checks) = inputs.options.executed_checks.get(&diagnosis.id) {
            diagnosis.verify.clone_from(checks);
        }
    }
}

/// Adds `others` to `inputs`, which are sorted by name and stay sorted. An input that is already listed receives only
/// the problems.
pub(super) fn merge_inputs(inputs: &mut Vec<InputSummary>, others: &[InputSummary]) {
    for other in others {
        let place = inputs.partition_point(|input| input.name < other.name);
        match inputs.get_mut(place).filter(|input| input.name == other.name) {
            Some(input) => input.problems.extend_from_slice(&other.problems),
            None => inputs.insert(place, other.clone()),
        }
    }
}

/// Sets the verdict, which covers hidden faults too. A resolved fault counts as a warning at most.
fn set_verdict(document: &mut Document, faults: &[Fault<'_>], effects: &ClusterEffects<'_>) {
    let (mut worst_open, mut worst_resolved) = (None, None);
    for fault in faults.iter().filter(|fault| !fault.has_check_result(CheckResult::Refuted)) {
        let worst = if fault.root.is_open() { &mut worst_open } else { &mut worst_resolved };
        *worst = Some(fault.root.severity).max(*worst);
    }
    document.worst_severity = worst_open.max(worst_resolved.min(Some(Severity::Warning)));
    let is_in_range = |node: &&NodeStatus| {
        node.since.zip(effects.read.until).is_none_or(|(since, until)| since.truncated_to_second() <= until)
    };
    let coverage = document.coverage;
    let is_proven_healthy = coverage.has_server_data
        && !coverage.is_incomplete
        && !coverage.is_inconclusive
        && document.now.iter().filter(is_in_range).all(NodeStatus::is_healthy);
    document.verdict = match document.worst_severity {
        Some(Severity::Error | Severity::Critical) => Verdict::Failure,
        Some(Severity::Warning) => Verdict::Warning,
        // A cluster with unrecognized errors must not be reported as healthy.
        _ if document.has_unknown_errors() => Verdict::Warning,
        _ if is_proven_healthy => Verdict::Healthy,
        _ => Verdict::Unknown,
    };
    document.recovered = document.verdict == Verdict::Warning && worst_resolved >= Some(Severity::Error);
}

/// Writes the root of a fault, and adds the evidence of its confirmations and symptoms. The fix of a confirming check
/// is more specific than that of a log rule, so it becomes the first remedy. A check that has found a deeper cause
/// also replaces the explanation and the checks, and the remedies for the symptom are dropped.
fn write_fault(fault: Fault<'_>) -> Diagnosis {
    let mut diagnosis =
        Diagnosis { id: fault.id, effect: fault.effect, verified: fault.verified, ..write_finding(fault.root) };
    for finding in fault.confirmations {
        let is_root_cause = finding.scope.is_root_cause;
        let check = write_finding(finding);
        add_supporting_lines(&mut diagnosis, check.evidence);
        if is_root_cause {
            (diagnosis.title, diagnosis.cause, diagnosis.why) = (check.title, check.cause, check.why);
            (diagnosis.impact, diagnosis.verify) = (check.impact, check.verify);
            diagnosis.alternatives.clear();
            diagnosis.remedy.clear();
        }
        diagnosis.remedy.splice(0..0, check.remedy);
    }
    for symptom in fault.symptoms.into_iter().map(write_fault) {
        let Diagnosis { rule, title, node, count, evidence, explains, .. } = symptom;
        add_supporting_lines(&mut diagnosis, evidence);
        diagnosis.explains.push(FoldedSymptom { rule, title, node: node.to_string(), count, first: None });
        diagnosis.explains.extend(explains);
    }
    diagnosis
}

fn write_finding(finding: Finding<'_>) -> Diagnosis {
    let Finding { source, role, severity, observed, text, .. } = finding;
    Diagnosis { source, role, severity, ..text.write(observed) }
}

fn add_supporting_lines(diagnosis: &mut Diagnosis, mut lines: Vec<Evidence>) {
    lines.retain(|line| !diagnosis.evidence.contains(line));
    diagnosis.evidence.extend(lines.into_iter().map(|line| Evidence { role: EvidenceRole::Supports, ..line }));
}

/// Lists the incidents that have a diagnosis, in the order of their start. The best rank in each is its root cause.
fn write_incidents(
    ranks_by_incident: BTreeMap<IncidentId, Vec<usize>>,
    incidents: &Incidents<'_>,
    diagnoses: &[Diagnosis],
) -> Vec<Incident> {
    let mut listed = Vec::new();
    for (id, ranks) in ranks_by_incident {
        let (incident, root) = (incidents.get(id), &diagnoses[ranks[0] - 1]);
        let (mut from, mut to, mut nodes, mut symptoms) = (incident.from, incident.to, BTreeSet::new(), 0);
        for diagnosis in ranks.iter().map(|rank| &diagnoses[rank - 1]) {
            // A cause precedes its outage, and the lines of an open fault continue after the outage has begun.
            if let Some((first, last)) = diagnosis.latest.filter(|_| diagnosis.severity >= Severity::Error) {
                from = from.min(Some(first).max(diagnosis.began));
                to = to.max(Some(last));
            }
            nodes.extend(diagnosis.observed_by.iter().chain(diagnosis.explains.iter().map(|symptom| &symptom.node)));
            if diagnosis.source == Source::Log {
                symptoms += diagnosis.explains.iter().map(|symptom| symptom.count).sum::<u64>();
            }
        }
        listed.push(Incident {
            number: 0,
            from: from.map(ReportTimestamp::from),
            to: to.map(ReportTimestamp::from),
            root: root.rank,
            title: root.title.clone(),
            diagnoses: ranks,
            nodes: nodes.into_iter().cloned().collect(),
            symptoms,
        });
    }
    listed.sort_by_key(|incident| (incident.from, incident.to, incident.root));
    for (incident, number) in listed.iter_mut().zip(1..) {
        incident.number = number;
    }
    listed
}
