//! Derives the verdict from the faults, and writes them as ranked diagnoses, incidents and input of the planner.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_document::Source;
use galera_rca_document::data::{DataAnswer, DataReport};
use galera_rca_document::node_id::{NodeId, NodeList};
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{
    ConfidenceLevel, Diagnosis, Document, Effect, Evidence, EvidenceRole, FoldedSymptom, InputSummary, RemedyStep,
    UndecidedCondition, Verdict,
};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_model::thresholds::INCIDENT_GAP;
use galera_rca_readiness::repair::Change;
use galera_rca_readiness::{MissingFact, NodeConfig, Readiness, Requirement};
use galera_rca_rules::schema::{RemedyKind, Risk, Severity};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
use galera_rca_text::prose::format_name_list;

use super::effect::ClusterEffects;
use super::explanation::{IncidentEvents, explain, kind_of};
use super::incidents::totals::totals;
use super::incidents::{self, ListedIncident};
use super::rank::{RankKey, rank};
use super::unexplained::UNEXPLAINED_CONFIDENCE;
use super::{open_faults, since};
use crate::diagnose::data_report::data_report;
use crate::diagnose::{Diagnosed, OpenFaults};
use crate::finding::Finding;
use crate::group::faults::Fault;
use crate::inputs::{AnalysisInputs, AnalysisOptions, Detail};
use crate::write::commands::answers::answer_checks;
use crate::write::commands::runnable::make_commands_runnable;
use crate::write::highlight::highlight_matches;
use crate::write::history::build_history;
use crate::write::history::view::quorum_losses;
use crate::write::node_state::node_states_at;

/// Maximum confidence of a fault that its checks have refuted.
const REFUTED_CONFIDENCE: f64 = 0.01;

/// Completes `document`, which describes the inputs and the nodes.
pub(super) fn conclude<'a>(
    mut document: Document,
    mut faults: Vec<Fault<'_>>,
    readiness: &Readiness,
    effects: &ClusterEffects<'a>,
    options: &AnalysisOptions,
) -> Diagnosed<'a> {
    let is_ignored = |rule: &str| options.ignored_rules.iter().any(|ignored| ignored == rule);
    document.ignored = faults.extract_if(.., |fault| is_ignored(fault.root.rule)).count();
    // A forecast has only its worst reason, so the outcome without that reason is unknown.
    if document.startup.iter().any(|forecast| forecast.rule.as_deref().is_some_and(is_ignored)) {
        document.startup.clear();
    }

    let mut listed = incidents::list(effects, &faults);
    since::hide_faults(&mut document, &mut listed, &mut faults, effects);
    if let Some(index) = listed.iter().position(|incident| Some(incident.number) == options.incident) {
        faults.retain(|fault| incidents::incident_of(fault, &listed) == Some(listed[index].id));
        let selected = listed.swap_remove(index);
        restrict_to_incident(&mut document, &selected, effects.model);
        listed = vec![selected];
    }

    for status in &mut document.now {
        status.excluded = effects.without.contains(&status.node);
    }
    set_verdict(&mut document, &faults, effects);

    let mut hidden = Vec::from_iter(faults.extract_if(.., |fault| Some(fault.root.severity) < options.min_severity));
    document.hidden = hidden.len();
    // A failure keeps its node from starting whether or not the report lists it.
    hidden.retain(|fault| fault.root.is_open_error());

    if let Detail::Recent(since) = effects.detail {
        let since = effects.model.end_time().map_or(since, |end| since.min(end - INCIDENT_GAP));
        keep_recent(&mut listed, &mut faults, since);
    }

    let mut open = OpenFaults {
        obstacles: readiness.obstacles.iter().filter(|obstacle| !is_ignored(obstacle.check_id)).cloned().collect(),
        unsafe_to_restart: document.tls.iter().flat_map(|table| table.unsafe_to_restart.clone()).collect(),
        ..OpenFaults::default()
    };

    let ranked = rank(faults, effects);
    let rank_reasons = explain_ranks(&ranked);
    let mut ranked = Vec::from_iter(ranked.into_iter().map(|(_, fault)| fault));

    let (explanation, events) = explain(&document, &ranked, &listed, effects);
    document.explanation = explanation;

    ranked.extend(rank(hidden, effects).into_iter().map(|(_, fault)| fault));
    let ranks_by_incident = write_diagnoses(&mut document, &mut open, ranked, rank_reasons, &listed, effects);
    write_incidents(&mut document, &listed, &ranks_by_incident, effects.model);
    Diagnosed { document, open, events }
}

/// Adds the `ranked` faults to `open`, and those that have one of the `rank_reasons` to `document`. The others are hidden.
/// Returns the ranks of the diagnoses of each incident.
fn write_diagnoses(
    document: &mut Document,
    open: &mut OpenFaults,
    ranked: Vec<Fault<'_>>,
    rank_reasons: Vec<String>,
    listed: &[ListedIncident<'_>],
    effects: &ClusterEffects<'_>,
) -> BTreeMap<IncidentId, Vec<usize>> {
    let mut rank_reasons = rank_reasons.into_iter();
    let parts = open_faults::choose_parts(&ranked, &open.obstacles);

    let mut ranks_by_incident: BTreeMap<IncidentId, Vec<usize>> = BTreeMap::new();
    for ((fault, part), rank) in ranked.into_iter().zip(parts).zip(1..) {
        let incident = incidents::incident_of(&fault, listed).filter(|_| fault.root.severity >= Severity::Warning);
        if fault.effect.is_some() && fault.root.source == Source::Log && !fault.is_corrected {
            open.nodes_kept_out.insert(rank, fault.root.scope.nodes_out.clone());
        }

        let to_repair = open_faults::describe(&fault, rank);
        let (kind, is_suggestion) = (kind_of(&fault, effects.model), effects.is_only_suggestion(&fault));
        let mut diagnosis = Diagnosis { kind, is_suggestion, ..write_fault(fault) };
        replace_refuted_repairs(&mut diagnosis, effects.configurations);
        if let Some(to_repair) = to_repair {
            open_faults::add(open, to_repair, part, &diagnosis);
        }

        let Some(rank_reason) = rank_reasons.next() else {
            open.unlisted.push(diagnosis);
            continue;
        };

        if let Some(incident) = incident {
            ranks_by_incident.entry(incident).or_default().push(rank);
        }
        document.diagnoses.push(Diagnosis { rank, rank_reason, ..diagnosis });
    }
    ranks_by_incident
}

/// Returns a sentence for each of the `ranked` faults that says why it has its rank.
fn explain_ranks(ranked: &[(RankKey, Fault<'_>)]) -> Vec<String> {
    if ranked.len() == 1 {
        return vec!["It is the only diagnosis.".to_owned()];
    }

    let mut reasons = Vec::new();
    for (pair, rank) in ranked.windows(2).zip(1..) {
        let [(key, fault), (next_key, next)] = pair else { continue };
        let (rule, next_rule) = (fault.root.rule, next.root.rule);
        let reason = key.reason_before(next_key);
        tracing::info!("rank {rank} {rule} precedes rank {} {next_rule}: {reason}", rank + 1);

        if rank == 1 {
            reasons.push(format!("It ranks above {next_rule} because {reason}."));
        }
        reasons.push(format!("It ranks below {rule} because {reason}."));
    }
    reasons
}

/// Adds the `listed` incidents to a document that has its diagnoses.
fn write_incidents(
    document: &mut Document,
    listed: &[ListedIncident<'_>],
    ranks_by_incident: &BTreeMap<IncidentId, Vec<usize>>,
    model: &ClusterModel<'_>,
) {
    let mut outages_by_cluster = BTreeMap::new();
    for incident in listed {
        let ranks = ranks_by_incident.get(&incident.id).map_or(&[][..], Vec::as_slice);
        let diagnoses = Vec::from_iter(ranks.iter().map(|rank| &document.diagnoses[rank - 1]));
        let cluster = incident.cluster;
        let outages = outages_by_cluster.entry(cluster).or_insert_with(|| incidents::cluster_outages(model, cluster));
        document.incidents.push(incident.write(model, &diagnoses, outages));
    }

    if let Some(selected) = document.selected_incident() {
        document.cluster_outage = selected.cluster_outages.last().copied();
    }
}

/// Replaces each repair that would set an option to its present value by the fact that refutes it. A restart that the
/// repair needs remains, because the running server may not have read the file.
fn replace_refuted_repairs(diagnosis: &mut Diagnosis, configurations: &[NodeConfig]) {
    let nodes = &diagnosis.node;
    for remedy in diagnosis.remedy.iter_mut().filter(|remedy| remedy.repair.is_none()) {
        let Some((option, value)) = remedy.sets.clone() else { continue };
        let has_value = |node: &NodeId| {
            configurations.iter().any(|files| NodeId::new(&files.name) == *node && files.has_value(&option, &value))
        };
        if !nodes.iter().all(has_value) {
            continue;
        }

        let fact = format!(
            "The option files of {nodes} already have {option}={value}, so the known repair applies only if the running \
             server has another value."
        );
        match &mut remedy.then {
            Some(then) => (remedy.step, then.fix_text) = (format!("{fact} {}", then.action.describe()), fact),
            None => *remedy = RemedyStep::new(RemedyKind::Investigate, Risk::None, fact),
        }
    }
}

/// Removes what lies outside an incident. If it is over, the nodes get the states that they had at its end.
fn restrict_to_incident(document: &mut Document, incident: &ListedIncident<'_>, model: &ClusterModel<'_>) {
    document.selected_incident = Some(incident.number);
    document.range_end = None;
    if let Some(end) = incident.to.filter(|_| !incident.is_open) {
        document.now = node_states_at(model, end);
    }
    let is_within = |time: ReportTimestamp| {
        incident.from <= Some(time.instant()) && (incident.is_open || Some(time.instant()) <= incident.to)
    };
    document.unexplained.retain(|message| message.time.is_some_and(is_within));
}

/// Writes the parts that only an analysis of logs has: commands that work as printed, the answers to checks, the
/// highlights, and the history of the cluster and its data. The plan also needs the checks of the `unlisted` failures.
pub(super) fn write_details(
    document: &mut Document,
    unlisted: &mut [Diagnosis],
    events: IncidentEvents<'_>,
    table: &RuleTable,
    model: &ClusterModel<'_>,
    inputs: &AnalysisInputs<'_>,
) {
    make_commands_runnable(document, unlisted, inputs.configurations);
    match inputs.detail {
        Detail::Brief => return,
        Detail::Recent(_) => return write_recent_details(document, events, table, model),
        Detail::Full => {}
    }

    document.history = build_history(model);
    complete_incidents(document, events, table, model);
    incidents::keep_downtime(model, &mut document.incidents);
    match document.incidents.first().filter(|_| document.selected_incident.is_some()) {
        Some(selected) if selected.is_open => document.history.restrict(selected.from, None),
        Some(selected) => {
            document.history.restrict(selected.from, selected.to);
            document.data = selected.data.clone().map(DataReport::from);
        }
        None => (document.totals, document.other_totals) = totals(table, model, document, inputs.read),
    }

    answer_checks(&mut document.diagnoses, model.logs());
    answer_checks(unlisted, model.logs());
    highlight_matches(table, &mut document.diagnoses);
}

/// Adds to the answer about the data what the origin of an inconsistency shows. The positions of the nodes are equal even
/// if their rows differ.
fn add_differing_data(document: &mut Document) {
    for diagnosis in &document.diagnoses {
        let Some(statement) = diagnosis.origin.as_ref().and_then(|origin| origin.data.clone()) else { continue };
        for incident in document.incidents.iter_mut().filter(|incident| incident.diagnoses.contains(&diagnosis.rank)) {
            if incident.data.as_ref().is_none_or(|known| statement.answer < known.answer) {
                incident.data = Some(statement.clone());
            }
        }
        let Some(report) = document.data.as_mut() else { continue };
        if statement.answer < report.answer {
            report.statements.retain(|known| known.answer < DataAnswer::Unknown);
            report.answer = statement.answer;
            report.statements.insert(0, statement);
        }
    }
}

/// Adds the answer about the data, the blocked commits and the chain to each incident.
fn complete_incidents(
    document: &mut Document,
    events: IncidentEvents<'_>,
    table: &RuleTable,
    model: &ClusterModel<'_>,
) {
    document.data = data_report(model, &mut document.incidents);
    add_differing_data(document);
    for incident in &mut document.incidents {
        incident.blocked_commits = incidents::blocked_commits(table, model, incident, &document.diagnoses);
    }
    incidents::add_chains(model, document, events);
    explain_split_brains(document);
}

/// Gives the diagnosis of each split brain the title and the cause of its incident. A rule knows only that there are two
/// primary components, whereas the chain shows how the second one began.
fn explain_split_brains(document: &mut Document) {
    for incident in &document.incidents {
        let Some(diagnosis) = incident.root.and_then(|rank| document.diagnoses.get_mut(rank - 1)) else { continue };
        if let Some(cause) = incident.cause.as_ref().filter(|_| diagnosis.tags.contains(&Tag::SplitBrain)) {
            diagnosis.title = incident.title.clone();
            // An incident without a root event has only copied the cause of this diagnosis.
            if diagnosis.cause != *cause {
                (diagnosis.cause, diagnosis.plain_cause) = (cause.clone(), None);
            }
            if incident.is_split_unproven {
                diagnosis.confidence = diagnosis.confidence.min(UNEXPLAINED_CONFIDENCE);
                diagnosis.confidence_level = ConfidenceLevel::from_confidence(diagnosis.confidence);
            }
        }
    }
}

/// Writes the details of [`Detail::Recent`].
fn write_recent_details(
    document: &mut Document,
    events: IncidentEvents<'_>,
    table: &RuleTable,
    model: &ClusterModel<'_>,
) {
    if document.verdict == Verdict::Failure {
        // CAUSE is written from them.
        document.history.quorum_losses = quorum_losses(model);
    }
    if !document.incidents.is_empty() {
        complete_incidents(document, events, table, model);
    }
    let open_count = document.diagnoses.iter().take_while(|diagnosis| !diagnosis.is_resolved()).count();
    let open = &mut document.diagnoses[..open_count];
    open.iter_mut().for_each(|diagnosis| diagnosis.alternatives.clear());
    answer_checks(open, model.logs());
}

/// Removes the incidents that were over by the cluster time `since`, and their faults.
fn keep_recent(listed: &mut Vec<ListedIncident<'_>>, faults: &mut Vec<Fault<'_>>, since: NaiveDateTime) {
    let is_recent = |fault: &Fault<'_>| fault.root.observed.latest.is_none_or(|(_, last)| last >= since);
    let recurring = BTreeSet::from_iter(
        faults.iter().filter(|fault| is_recent(fault)).filter_map(|fault| fault.root.scope.incident),
    );

    // An open incident would take the events of the later ones if those were left out.
    let is_needed = |incident: &ListedIncident<'_>| {
        incident.is_open || incident.to >= Some(since) || recurring.contains(&incident.id)
    };
    listed.drain(..listed.iter().position(is_needed).unwrap_or(listed.len()));

    let kept = BTreeSet::from_iter(listed.iter().map(|incident| incident.id));
    faults.retain(|fault| fault.root.scope.incident.is_none_or(|id| kept.contains(&id)) || fault.effect.is_some());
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

/// Sets the verdict, which covers hidden faults too. A resolved fault counts as a warning at most. The outage of a refuted
/// one is a fault of its own; see [`super::unexplained`].
fn set_verdict(document: &mut Document, faults: &[Fault<'_>], effects: &ClusterEffects<'_>) {
    let (mut worst_open, mut worst_resolved) = (None, None);
    for fault in faults.iter().filter(|fault| !fault.is_refuted()) {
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
        && !coverage.has_unused_evidence
        && !coverage.is_inconclusive
        && (effects.is_preflight || document.now.iter().filter(is_in_range).all(NodeStatus::is_healthy));

    document.verdict = match document.worst_severity {
        Some(Severity::Error | Severity::Critical) => Verdict::Failure,
        Some(Severity::Warning) => Verdict::Warning,
        // A cluster with unrecognized errors must not be reported as healthy.
        _ if document.has_unknown_errors() => Verdict::Warning,
        _ if is_proven_healthy => Verdict::Healthy,
        _ => Verdict::Unknown,
    };
    document.recovered = document.verdict == Verdict::Warning
        && worst_resolved >= Some(Severity::Error)
        && document.members_out_of_service().is_empty();
}

/// Writes the root of a fault, and adds the evidence of its confirmations and symptoms. The fix of a confirming check
/// is more specific than that of a log rule, so it becomes the first remedy. A check that has found a deeper cause
/// also replaces the explanation, the checks and the nodes at fault, and the remedies for the symptom are dropped.
fn write_fault(mut fault: Fault<'_>) -> Diagnosis {
    if fault.is_refuted() {
        fault.root.observed.confidence = fault.root.observed.confidence.min(REFUTED_CONFIDENCE);
    }

    let adopted_nodes = fault.adopted_cause().map(|_| fault.nodes());
    let fails = fault.obstacle().map(|obstacle| &obstacle.fails).or(fault.root.scope.fails.as_ref()).cloned();
    let undecided = undecided_condition(&fault);
    let intended = fault.root.scope.fails.as_ref().and_then(Requirement::intended_option);
    // An obstacle has no effect only while its nodes are in service.
    let awaits_restart =
        fault.effect.is_none() && fault.root.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.is_certain);

    let Fault { id, effect, verified, is_corrected, .. } = fault;
    let rule = fault.root.rule.to_owned();
    let mut diagnosis =
        Diagnosis { id, rule, fails, effect, verified, is_corrected, undecided, ..write_finding(fault.root) };

    if let Some(name) = intended.filter(|_| diagnosis.source == Source::Log) {
        diagnosis.append_to_cause(&format!("It is probably a misspelling of {name}."));
    }
    if awaits_restart && diagnosis.severity == Severity::Warning {
        diagnosis.title = format!("{} will not rejoin after a restart: {}", diagnosis.node, diagnosis.title);
    }
    if is_corrected {
        let introduction =
            format!("The current files of {} no longer have the fault that the log reports:", diagnosis.node);
        diagnosis.prepend_to_cause(&introduction);
        diagnosis.verify.clear();
    }

    let checks = write_confirmations(&mut diagnosis, fault.confirmations, adopted_nodes);
    fault.answers.write(&mut diagnosis);
    for check in checks {
        add_check(&mut diagnosis, check);
    }

    for symptom in fault.symptoms {
        add_symptom(&mut diagnosis, write_fault(symptom));
    }
    diagnosis
}

/// Returns the condition of a fault that the input leaves open, if a command would decide it.
fn undecided_condition(fault: &Fault<'_>) -> Option<UndecidedCondition> {
    let command = fault.missing_fact.and_then(MissingFact::command)?;
    let failed = fault.root.scope.fails.as_ref()?;
    Some(UndecidedCondition { requirement: failed.condition().requirement.clone(), run: command.to_owned() })
}

/// Writes and returns the `confirmations` of a diagnosis, and lets them complete or replace its cause. `adopted_nodes`
/// are the nodes at fault if a confirmation has overruled the log rule.
fn write_confirmations(
    diagnosis: &mut Diagnosis,
    confirmations: Vec<Finding<'_>>,
    adopted_nodes: Option<NodeList>,
) -> Vec<Diagnosis> {
    let is_failure = diagnosis.effect.is_some();
    let is_proof = |check: &Finding<'_>| check.source == Source::Check && is_failure;

    let is_confirmed_on = |node: &NodeId| confirmations.iter().any(|check| check.nodes().any(|own| own == node));
    let are_all_obstacles = confirmations.iter().all(|check| is_proof(check) && check.scope.obstacle.is_some());
    let is_only_one = confirmations.len() == 1 && diagnosis.nodes().count() == 1;
    let has_obstacle_on_each_node = are_all_obstacles && (is_only_one || diagnosis.nodes().all(is_confirmed_on));

    let concerns_data = diagnosis.effect == Some(Effect::DataAtRisk) || diagnosis.tags.contains(&Tag::Bootstrap);
    let setting = confirmations.iter().position(|check| is_proof(check) && concerns_data);

    let mut checks = Vec::from_iter(confirmations.into_iter().map(write_finding));
    if let Some(nodes) = adopted_nodes {
        adopt_cause(diagnosis, &mut checks, nodes);
    } else if let Some(index) = setting {
        diagnosis.cause_in_files = Some(checks[index].cause.clone());
    } else if has_obstacle_on_each_node && !checks.is_empty() {
        // The rule lists what may be wrong, whereas the check has seen what is.
        let mut causes = Vec::from_iter(checks.iter().map(|check| check.cause.as_str()));
        causes.dedup();
        diagnosis.replace_cause(causes.join(" "));
    }
    checks
}

/// Adds the evidence and the fixes of a confirming check to a diagnosis.
fn add_check(diagnosis: &mut Diagnosis, check: Diagnosis) {
    diagnosis.tags.extend(check.tags.iter().filter(|tag| **tag == Tag::CopiedIdentity));
    add_supporting_lines(diagnosis, check.evidence);
    for fix in check.remedy {
        prefer_fix(&mut diagnosis.remedy, fix);
    }
}

/// Lists a symptom and its own symptoms under a diagnosis, and adds its evidence.
fn add_symptom(diagnosis: &mut Diagnosis, symptom: Diagnosis) {
    let Diagnosis { rule, tags, title, node, count, evidence, explains, .. } = symptom;
    add_supporting_lines(diagnosis, evidence);
    diagnosis.explains.push(FoldedSymptom { rule, tags, title, node, count, first: None });
    diagnosis.explains.extend(explains);
}

/// Replaces what a log rule has concluded by the first of `checks` that is an error. All `nodes` fail that check.
fn adopt_cause(diagnosis: &mut Diagnosis, checks: &mut [Diagnosis], nodes: NodeList) {
    checks.sort_by_key(|check| check.severity < Severity::Error);
    let Some(first) = checks.first().cloned() else { return };
    let others = Vec::from_iter(nodes.iter().filter(|node| !first.node.contains(node)));
    let listed = NodeList::from_iter(others.iter().copied());
    let also_on = if others.is_empty() { String::new() } else { format!(" (also on {listed})") };
    (diagnosis.title, diagnosis.why) = (first.title + &also_on, first.why);
    diagnosis.replace_cause(first.cause);
    if others.iter().any(|node| !diagnosis.cause.contains(node.name())) {
        diagnosis.append_to_cause(&format!("The same fault is on {}.", format_name_list(&others)));
    }
    (diagnosis.impact, diagnosis.verify, diagnosis.maturity) = (first.impact, first.verify, first.maturity);
    (diagnosis.node, diagnosis.node_known) = (nodes, true);
    diagnosis.alternatives.clear();
    diagnosis.remedy.clear();
}

/// Puts the `fix` of a check before the `remedies` of a log rule. The repair of an obstacle replaces the rule's fix, which
/// was written without the files.
fn prefer_fix(remedies: &mut Vec<RemedyStep>, mut fix: RemedyStep) {
    let is_guess = |remedy: &RemedyStep| {
        remedy.repair.is_none() && matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Alternative)
    };
    // The rule knows whether the server has run in a way that makes this change a risk to its data.
    if fix.repair.is_some()
        && remedies.iter().find(|remedy| is_guess(remedy)).is_some_and(|guess| guess.risk == Risk::DataLoss)
    {
        fix.risk = Risk::DataLoss;
    }

    let has_repair = remedies.iter().any(|remedy| remedy.repair.is_some());
    match (fix.repair.as_ref().map(|repair| &repair.change), remedies.iter().position(is_guess)) {
        (None | Some(Change::Manual { .. }), Some(index))
            if !has_repair && (fix.repair.is_some() || fix.paste.is_empty()) =>
        {
            let RemedyStep { run, example, values, .. } = remedies.remove(index);
            (fix.run, fix.example, fix.values) = (run, example, values);
        }
        (Some(Change::Manual { .. }), _) | (None, None) => {}
        (Some(_), _) => remedies.retain(|remedy| !is_guess(remedy)),
        (None, Some(_)) if fix.paste.is_empty() => {}
        (None, Some(index)) => remedies[index].kind = RemedyKind::Alternative,
    }

    if fix.repair.is_none() || remedies.iter().all(|other| other.repair != fix.repair) {
        remedies.insert(remedies.iter().take_while(|other| other.repair.is_some()).count(), fix);
    }
}

fn write_finding(finding: Finding<'_>) -> Diagnosis {
    let Finding { source, role, severity, observed, text, .. } = finding;
    let mut diagnosis = Diagnosis { source, role, severity, ..text.write(observed) };
    // A known defect only adds to a failure.
    diagnosis.release_advice.take_if(|_| severity < Severity::Error);
    diagnosis
}

fn add_supporting_lines(diagnosis: &mut Diagnosis, mut lines: Vec<Evidence>) {
    lines.retain(|line| !diagnosis.evidence.contains(line));
    diagnosis.evidence.extend(lines.into_iter().map(|line| Evidence { role: EvidenceRole::Supports, ..line }));
}
