//! The one path from the evidence to a ranked document: decide on typed values first, and write the text last.
//!
//! 1. The model takes the logs and the live evidence, and each source produces its [`Finding`]s.
//! 2. [`fold`] combines the findings that describe one fault.
//! 3. [`effect`] determines what each open fault does to the cluster, and adds the effects that nothing explains.
//! 4. [`rank`] orders the faults.
//! 5. [`mod@write`] turns them into diagnoses and incidents, and derives the verdict.
//!
//! Nothing here does IO or can fail.

mod effect;
mod fold;
mod nodes;
mod rank;
#[cfg(test)]
mod tests;
mod unexplained;
mod write;

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use effect::ClusterEffects;
use galera_rca_document::{DiagnosisCheck, Document, InputCoverage, ToolInfo, Verdict};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::incidents::Incidents;
use galera_rca_model::log::Log;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;
pub use nodes::NodeEvidence;

use crate::check::node_files::{HostEnv, NodeFiles, UnknownHost};
use crate::diagnose::causality::Causality;
use crate::diagnose::finding::Finding;
use crate::diagnose::rule_match::{LogTopology, evaluate_rules};
use crate::diagnose::{assemble, coverage, folding, history, node_state, summary};
use crate::stall::StallAnalysis;

/// The user's choices that affect which faults count and which are shown.
#[derive(Clone, Debug, Default)]
pub struct AnalysisOptions {
    /// The ids of the rules whose faults are discarded, and do not count toward the verdict.
    pub ignored_rules: Vec<String>,
    /// Faults below this severity are not listed, but still count toward the verdict.
    pub min_severity: Option<Severity>,
    /// The members that were removed on purpose, so that their absence is no failure.
    pub without: Vec<String>,
    /// The checks that `galera-rca verify` has run, with their answers, keyed by the id of their diagnosis.
    pub executed_checks: BTreeMap<String, Vec<DiagnosisCheck>>,
}

/// What reading the inputs has shown about their completeness.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadSummary {
    /// An input could not be read, or could be read only in part.
    pub is_incomplete: bool,
    /// No log has a line in the requested time range.
    pub is_outside_window: bool,
    /// The start of the requested time range, by the clock of the logs.
    pub since: Option<NaiveDateTime>,
    /// The end of that range. Later changes of a node's state are reported, but do not affect the verdict.
    pub until: Option<NaiveDateTime>,
}

/// Analyzes the logs of `model` together with `nodes`. The model receives the exits that only rules recognize, and the
/// live evidence. The document lacks the cluster history, which takes most of the time and affects no diagnosis.
pub fn analyze<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    nodes: &'a NodeEvidence<'_>,
    read: ReadSummary,
    options: &AnalysisOptions,
) -> Document {
    let logs = model.logs();
    let topology = LogTopology::new(logs);
    let rule_matches = evaluate_rules(table, model, &topology);
    let exits = node_state::collect_exit_evidence(table, logs, &rule_matches);
    node_state::record_exits(model, &exits);
    model.observe(&nodes.observations);

    let model = &*model;
    let mut incidents = model.incidents();
    let causality = Causality::new(table, model, &rule_matches);
    let findings = assemble::log_findings(&causality, &folding::fold(&causality, &topology), &mut incidents);
    let has_server_data = summary::has_server_lines(logs) && !(read.is_outside_window && findings.is_empty());
    let mut document = summary::describe_logs(table, model);
    document.now = node_state::node_states(model, &exits);
    document.coverage =
        InputCoverage { has_server_data, is_incomplete: read.is_incomplete, ..InputCoverage::default() };
    if let Some(until) = read.until {
        document.cluster_outage.take_if(|outage| outage.from.truncated_to_second() > until);
    }
    analyze_nodes(document, findings, model, &incidents, nodes, (read, options))
}

/// Analyzes logs without other inputs, and returns the complete document with the cluster history.
pub fn analyze_logs(table: &RuleTable, logs: &[Log]) -> Document {
    let files = NodeFiles::default();
    let nodes = NodeEvidence::new(&files, logs, &UnknownHost);
    let mut model = ClusterModel::new(logs);
    let document = analyze(table, &mut model, &nodes, ReadSummary::default(), &AnalysisOptions::default());
    Document { history: history::build_history(&model), ..document }
}

/// Analyzes option files, certificates and status snapshots without a log, and therefore without log rules.
pub fn analyze_node_files(files: &NodeFiles, host_env: &dyn HostEnv, options: &AnalysisOptions) -> Document {
    let nodes = NodeEvidence::new(files, &[], host_env);
    let mut model = ClusterModel::new(&[]);
    model.observe(&nodes.observations);
    let mut document = Document::empty(ToolInfo::with_rules(0));
    document.now = node_state::node_states(&model, &BTreeMap::new());
    analyze_nodes(document, Vec::new(), &model, &model.incidents(), &nodes, (ReadSummary::default(), options))
}

/// Ranks findings that need no model, and writes them into `document`, which describes their inputs.
pub(crate) fn conclude(document: Document, findings: Vec<Finding<'_>>, options: &AnalysisOptions) -> Document {
    let model = ClusterModel::new(&[]);
    let incidents = model.incidents();
    let effects = ClusterEffects::new(&model, &incidents, ReadSummary::default(), &options.without);
    decide_and_write(document, findings, &effects, options)
}

/// Adds the findings of the checks and stall rules to those of the logs, and completes `document`.
fn analyze_nodes(
    mut document: Document,
    log_findings: Vec<Finding<'_>>,
    model: &ClusterModel<'_>,
    incidents: &Incidents<'_>,
    nodes: &NodeEvidence<'_>,
    (read, options): (ReadSummary, &AnalysisOptions),
) -> Document {
    let stalls = StallAnalysis::new(nodes.files, &nodes.samples);
    let mut findings = log_findings;
    findings.extend(nodes.files.check(&nodes.configurations, &nodes.statuses, model, nodes.host_env, &mut document));
    findings.extend(stalls.findings(&mut document));

    let mut effects = ClusterEffects::new(model, incidents, read, &options.without);
    effects.judges_configuration = nodes.files.options.forecasts_startup;
    let mut document = decide_and_write(document, findings, &effects, options);

    let mut missing = coverage::missing_log_evidence(model, &document);
    if document.verdict == Verdict::Unknown {
        missing.extend(node_state::unfinished_joins(model));
    }
    missing.append(&mut document.missing_evidence);
    document.missing_evidence = missing;
    stalls.request_snapshots(&mut document);
    document
}

fn decide_and_write(
    document: Document,
    findings: Vec<Finding<'_>>,
    effects: &ClusterEffects<'_>,
    options: &AnalysisOptions,
) -> Document {
    let mut faults = fold::fold(findings, effects.read.until);
    fold::assign_ids(&mut faults, &document.cluster);
    fold::apply_executed_checks(&mut faults, &options.executed_checks);
    effects.assess(&mut faults);
    let mut unexplained =
        if document.coverage.has_server_data { unexplained::faults(effects, &faults, &document) } else { Vec::new() };
    fold::assign_ids(&mut unexplained, &document.cluster);
    faults.extend(unexplained);
    write::write(document, faults, effects, options)
}
