//! Stage 8: turns findings into ranked diagnoses. It decides on typed values first, and writes the text last.
//!
//! 1. [`crate::group`] combines the findings that describe one fault.
//! 2. [`conditions`] lets the facts about the nodes confirm or refute each fault.
//! 3. [`effect`] determines what each open fault does to the cluster, and [`unexplained`] adds the effects that nothing
//!    explains.
//! 4. [`rank`] orders the faults, [`explanation`] says, with the [`changes`] on the hosts, why each member is out of service, and [`open_faults`] hands the
//!    independent faults to the planner.
//! 5. [`mod@conclude`] derives the verdict, and writes the diagnoses and the [`incidents`]. The headline is chosen last.
//! 6. [`leads`] adds observations if a failure has no proven cause.
//!
//! Nothing here does IO or can fail.

mod changes;
mod conclude;
mod conditions;
pub(crate) mod data_report;
mod effect;
mod explanation;
mod incidents;
mod leads;
mod open_faults;
mod rank;
mod service;
mod since;
mod unexplained;

use effect::ClusterEffects;
use explanation::IncidentEvents;
use galera_rca_document::headline::Headline;
use galera_rca_document::{ClusterOutage, Document, InputCoverage, RangeEnd, Verdict};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::incidents::Incidents;
use galera_rca_model::ids::ClusterId;
use galera_rca_readiness::Readiness;
use galera_rca_rules::table::RuleTable;
pub(crate) use open_faults::OpenFaults;

use crate::check::CheckedFindings;
use crate::finding::Finding;
use crate::group::faults;
use crate::inputs::{AnalysisInputs, AnalysisOptions, Detail, ReadSummary};
use crate::matching::exits::ExitsByNode;
use crate::write::{coverage, node_state, summary};

/// Begins the document with what depends on no finding: the inputs, the states of the nodes and the last outage.
pub(crate) fn describe_cluster(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    exits: &ExitsByNode<'_>,
    read: ReadSummary,
) -> Document {
    let logs = model.logs();
    let mut document = summary::describe_logs(table, model);

    document.now = node_state::node_states(model, exits);
    document.coverage = InputCoverage {
        has_server_data: summary::has_server_lines(logs) && !read.is_outside_window,
        has_error_lines: logs.iter().any(|log| log.errors.last().is_some()),
        is_incomplete: read.is_incomplete,
        has_unused_evidence: read.has_unused_evidence,
        is_outside_window: read.is_outside_window,
        has_discarded_history: model.forgotten_until(table).is_some(),
        ..InputCoverage::default()
    };

    restrict_to_range(&mut document, model, read);
    document
}

/// Chooses the outage of the cluster from the requested time range, and adds the states at the end of that range.
fn restrict_to_range(document: &mut Document, model: &ClusterModel<'_>, read: ReadSummary) {
    let is_in_range = |outage: &ClusterOutage| {
        let has_begun = read.until.is_none_or(|until| outage.from.truncated_to_second() <= until);
        has_begun && outage.to.zip(read.since).is_none_or(|(end, since)| end.instant() >= since)
    };
    if model.last_cluster_outage(ClusterId::MAIN).is_some() {
        document.cluster_outage = incidents::cluster_outages(model, ClusterId::MAIN).into_iter().rfind(is_in_range);
    }
    if let Some(until) = read.until.filter(|until| Some(*until) < model.end_time()) {
        let nodes = node_state::node_states_at(model, until);
        document.range_end = (!nodes.is_empty()).then(|| RangeEnd { at: until.into(), nodes });
    }
}

/// A document that has its diagnoses and its verdict, with what the later steps need besides.
pub(crate) struct Diagnosed<'a> {
    pub document: Document,
    /// What a plan must repair.
    pub open: OpenFaults,
    /// The events of the document's incidents, from which their chains are written.
    events: IncidentEvents<'a>,
}

/// Adds the diagnoses, the verdict and the missing evidence to `document`.
pub(crate) fn diagnose<'a>(
    mut document: Document,
    checked: CheckedFindings<'_>,
    model: &'a ClusterModel<'a>,
    incidents: &'a Incidents<'a>,
    inputs: &'a AnalysisInputs<'a>,
) -> Diagnosed<'a> {
    let mut effects = ClusterEffects::new(model, incidents, inputs.read, &inputs.options.without);
    effects.detail = inputs.detail;
    effects.configurations = &inputs.nodes.configurations;
    effects.is_configuration_check = inputs.nodes.files.options.forecasts_startup;
    if effects.is_configuration_check && model.is_before_first_bootstrap() {
        (effects.is_preflight, effects.last_of_down_cluster) = (true, None);
        effects.failing.clear();
    }

    if inputs.detail != Detail::Brief {
        document.changes = changes::list_changes(model, &inputs.nodes.configurations);
    }
    let mut diagnosed = decide(document, checked.findings, &checked.readiness, &effects, inputs.options);

    let document = &mut diagnosed.document;
    let mut missing = coverage::missing_log_evidence(model, document);
    if document.verdict == Verdict::Unknown {
        missing.extend(node_state::unfinished_joins(model));
    }
    missing.append(&mut document.missing_evidence);
    document.missing_evidence = missing;
    diagnosed
}

/// Diagnoses findings that need neither a log nor the files of a node, and chooses the headline.
pub(crate) fn diagnose_without_model(
    document: Document,
    findings: Vec<Finding<'_>>,
    options: &AnalysisOptions,
) -> (Document, OpenFaults) {
    let model = ClusterModel::without_logs();
    let incidents = model.incidents();
    let effects = ClusterEffects::new(&model, &incidents, ReadSummary::default(), &options.without);

    let Diagnosed { mut document, open, .. } = decide(document, findings, &Readiness::default(), &effects, options);
    add_headline(&mut document, &open, &model);
    (document, open)
}

fn decide<'a>(
    document: Document,
    findings: Vec<Finding<'_>>,
    readiness: &Readiness,
    effects: &ClusterEffects<'a>,
    options: &AnalysisOptions,
) -> Diagnosed<'a> {
    let verification = options.verification.as_ref();
    let mut faults = faults::fold(findings, readiness, effects.read.until);
    faults::assign_ids(&mut faults, &document.cluster);
    conditions::decide(&mut faults, readiness, effects, verification);
    let is_cluster_failure = effects.assess(&mut faults);

    let has_states = document.coverage.has_server_data || effects.read.is_outside_window;
    if has_states {
        let mut unexplained = unexplained::faults(effects, &faults, &document);
        faults::assign_ids(&mut unexplained, &document.cluster);
        conditions::decide(&mut unexplained, readiness, effects, verification);
        faults.extend(unexplained);
    }

    let mut diagnosed = conclude::conclude(document, faults, readiness, effects, options);
    diagnosed.open.is_cluster_failure = is_cluster_failure;
    diagnosed
}

/// Completes the diagnoses with what only an analysis of logs has, such as the history of the data and the leads, and
/// chooses the headline. Returns the document with what a plan must repair.
pub(crate) fn add_details(
    diagnosed: Diagnosed<'_>,
    table: &RuleTable,
    model: &ClusterModel<'_>,
    inputs: &AnalysisInputs<'_>,
) -> (Document, OpenFaults) {
    let Diagnosed { mut document, mut open, events } = diagnosed;
    conclude::merge_inputs(&mut document.inputs, &inputs.other_inputs);
    conclude::write_details(&mut document, &mut open.unlisted, events, table, model, inputs);
    since::hide_history(&mut document, inputs.read);

    add_headline(&mut document, &open, model);
    if inputs.detail != Detail::Brief {
        leads::add_leads(&mut document, &mut open, table, model, inputs.nodes);
    }
    (document, open)
}

/// Adds whether clients can write, and chooses the headline of a document that has its diagnoses.
pub(crate) fn add_headline(document: &mut Document, open: &OpenFaults, model: &ClusterModel<'_>) {
    service::add_service(model, document);
    document.headline =
        if open.is_cluster_failure { Headline::without_forecast(document) } else { Headline::choose(document) };

    // Most logs are from hosts, so only the recovery plan mentions that assumption.
    let platform = document.headline_diagnosis().map(|diagnosis| &diagnosis.platform);
    document.assumption = platform.filter(|platform| !platform.is_host()).and_then(|platform| platform.assumption());
}
