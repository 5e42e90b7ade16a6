//! The one path from the evidence to a ranked document: decide on typed values first, and write the text last.
//!
//! 1. The model takes the logs and the live evidence, and each source produces its [`Finding`]s. An inconsistency
//!    is traced back to its origin ([`inconsistency`]).
//! 2. [`fold`] combines the findings that describe one fault, and [`consequences`] those that another one explains.
//!    [`conditions`] lets the facts about the nodes confirm or refute each fault.
//! 3. [`effect`] determines what each open fault does to the cluster, and adds the effects that nothing explains.
//! 4. [`rank`] orders the faults, and [`open_faults`] chooses those that a plan repairs.
//! 5. [`mod@write`] turns them into diagnoses and incidents, and derives the verdict. The headline is chosen last.
//! 6. [`leads`] adds observations if a failure has no proven cause.
//!
//! Nothing here does IO or can fail.

mod comparison;
mod conditions;
mod consequences;
mod effect;
mod fold;
mod incidents;
mod leads;
mod nodes;
mod open_faults;
mod rank;
mod service;
mod since;
#[cfg(test)]
mod tests;
mod unexplained;
mod write;

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
pub use conditions::Verification;
use effect::ClusterEffects;
use galera_rca_document::headline::Headline;
use galera_rca_document::{ClusterOutage, Document, InputCoverage, InputSummary, RangeEnd, ToolInfo, Verdict};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_model::cluster::incidents::Incidents;
use galera_rca_model::ids::ClusterId;
use galera_rca_model::log::Log;
use galera_rca_plan::from_model::Sources;
use galera_rca_plan::{ClusterState, OperatorChoices};
use galera_rca_readiness::Readiness;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
pub use nodes::NodeEvidence;

use crate::check::NodeConfig;
use crate::check::node_files::{HostEnv, NodeFiles, UnknownHost};
use crate::compare::Comparison;
use crate::diagnose::matching::assemble;
use crate::diagnose::matching::causality::Causality;
use crate::diagnose::matching::finding::Finding;
use crate::diagnose::matching::folding;
use crate::diagnose::matching::rule_match::{LogTopology, RuleMatch, evaluate_rules};
use crate::diagnose::text::coverage;
use crate::diagnose::text::node_state;
use crate::diagnose::text::summary;
use crate::recovery::{OpenFaults, add_plan};
use crate::stall::StallAnalysis;
use crate::{inconsistency, settings};

/// The user's choices that affect which faults count and which are shown.
#[derive(Clone, Debug, Default)]
pub struct AnalysisOptions {
    /// The ids of the rules whose faults are discarded, and do not count toward the verdict.
    pub ignored_rules: Vec<String>,
    /// Faults below this severity are not listed, but still count toward the verdict.
    pub min_severity: Option<Severity>,
    /// The members that were removed on purpose, so that their absence is no failure.
    pub without: Vec<String>,
    /// The number of the only incident to report. If there is no such incident, all are reported.
    pub incident: Option<usize>,
    /// What `galera-rca verify` has gathered, if that is the command.
    pub verification: Option<Verification>,
}

/// What reading the inputs has shown about their completeness.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadSummary {
    /// An input could not be read, or could be read only in part.
    pub is_incomplete: bool,
    /// An input that may contain evidence could not be used at all.
    pub has_unused_evidence: bool,
    /// No log has a line in the requested time range.
    pub is_outside_window: bool,
    /// The start of the requested time range, by the clock of the report. It hides only what was over by then.
    pub since: Option<NaiveDateTime>,
    /// The end of that range. Later changes of a node's state are reported, but do not affect the verdict.
    pub until: Option<NaiveDateTime>,
}

/// How much of the document to write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Everything.
    #[default]
    Full,
    /// No history, chains, answers to checks, highlights or report on the data. These take most of the time, and affect
    /// neither the verdict nor the ranking.
    Brief,
    /// As `Brief`, but the recent incidents are complete, and the others are left out with their diagnoses. An incident is
    /// recent if it is open, or has a line after this cluster time or in the last eleven minutes of the logs.
    Recent(NaiveDateTime),
}

/// What an analysis takes besides the model and the rules.
pub struct AnalysisInputs<'a> {
    pub nodes: &'a NodeEvidence<'a>,
    pub read: ReadSummary,
    /// The inputs that no other step describes, and the problems of any input. Entries are merged by name.
    pub other_inputs: Vec<InputSummary>,
    /// The option files from which commands take the values that the logs lack.
    pub configurations: &'a [NodeConfig],
    pub options: &'a AnalysisOptions,
    /// The node whose data the user has chosen to keep.
    pub keep: Option<&'a str>,
    pub detail: Detail,
}

impl<'a> AnalysisInputs<'a> {
    /// Returns the inputs of a full analysis in which everything could be read.
    fn new(nodes: &'a NodeEvidence<'a>, options: &'a AnalysisOptions) -> Self {
        let (read, other_inputs, detail) = Default::default();
        Self { nodes, read, other_inputs, configurations: &nodes.configurations, options, keep: None, detail }
    }
}

/// Analyzes the logs of `model` together with `inputs`. The model receives the exits that only rules recognize, and the
/// live evidence, so that later queries see all evidence. Returns the document without its plan, and the input of
/// [`add_plan`].
pub fn analyze<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    inputs: &AnalysisInputs<'a>,
) -> (Document, OpenFaults) {
    let (logs, read) = (model.logs(), inputs.read);
    let topology = LogTopology::new(logs);
    let evaluate = |model: &ClusterModel<'_>| {
        let mut matches = evaluate_rules(table, model, &topology);
        matches.retain(|found| {
            let process = found.burst(model).and_then(|burst| logs[found.log].process(burst.process));
            let is_installation = process.is_some_and(|process| model.is_part_of_installation(found.log, process));
            !is_installation && !inputs.nodes.is_own_refused_login(table, model, found)
        });
        remove_unused_arbitrators(&mut matches, table, model);
        matches
    };
    let mut rule_matches = evaluate(model);
    let losses_by_death = (!inputs.nodes.observations.is_empty()).then(|| model.count_quorum_losses_by_death());
    let exits = node_state::collect_exit_evidence(table, model, &rule_matches);
    node_state::record_exits(model, &exits);
    model.observe(&inputs.nodes.observations);
    let has_new_recoveries = model.observe_recoveries();
    // To its peers, a killed container looks like a network partition. Only its own state shows the difference.
    let has_new_deaths = losses_by_death.is_some_and(|count| count < model.count_quorum_losses_by_death());
    let has_new_weights = model.nodes().any(|node| node.live.configured_weight.is_some_and(|weight| weight != 1));
    if has_new_deaths || has_new_recoveries || (has_new_weights && !model.quorum_losses().is_empty()) {
        model.derive_events_again(table);
        rule_matches = evaluate(model);
    }

    let model = &*model;
    let mut incidents = model.incidents();
    let causality = Causality::new(table, model, &rule_matches);
    let findings = assemble::log_findings(&causality, &folding::fold(&causality, &topology), &mut incidents);
    let has_server_data = summary::has_server_lines(logs) && !read.is_outside_window;
    let mut document = summary::describe_logs(table, model);
    document.now = node_state::node_states(model, &exits);
    document.coverage = InputCoverage {
        has_server_data,
        has_error_lines: logs.iter().any(|log| log.errors.last().is_some()),
        is_incomplete: read.is_incomplete,
        has_unused_evidence: read.has_unused_evidence,
        is_outside_window: read.is_outside_window,
        has_discarded_history: model.forgotten_until(table).is_some(),
        ..InputCoverage::default()
    };
    restrict_to_range(&mut document, model, read);
    let has_files = !inputs.nodes.configurations.is_empty() && read.until.is_none();
    let operations = if has_files { FailedOperation::find_all(table, model) } else { Vec::new() };
    let (mut document, mut open) = analyze_nodes(document, findings, &operations, model, &incidents, inputs);
    write::merge_inputs(&mut document.inputs, &inputs.other_inputs);
    write::write_details(&mut document, &mut open.unlisted, table, model, inputs);
    since::hide_history(&mut document, read);
    let mut document = with_headline(document, &open, model);
    if inputs.detail != Detail::Brief {
        leads::add_leads(&mut document, &mut open, table, model, inputs.nodes);
    }
    (document, open)
}

/// Removes the failed starts of a garbd that has no configuration and is in no view, on the host of a server. Debian's
/// package enables that service when it is installed. It is no member, and its failure is not one of the server.
fn remove_unused_arbitrators(matches: &mut Vec<RuleMatch>, table: &RuleTable, model: &ClusterModel<'_>) {
    let role_in_setup = |found: &RuleMatch| {
        let rule = &table.rule(found.rule)?.rule;
        rule.has_tag(Tag::ArbitratorSetup).then_some(rule.role)
    };
    let unconfigured = matches.iter().filter(|found| role_in_setup(found) == Some(Role::Cause));
    let mut unused = BTreeSet::from_iter(unconfigured.map(|found| found.log));
    unused.retain(|log| model.is_server_of_cluster_without_arbitrator(*log));

    matches.retain(|found| !unused.contains(&found.log) || role_in_setup(found).is_none());
}

/// Chooses the outage of the cluster from the requested time range, and adds the states at the end of that range.
fn restrict_to_range(document: &mut Document, model: &ClusterModel<'_>, read: ReadSummary) {
    let is_in_range = |outage: &ClusterOutage| {
        let has_begun = read.until.is_none_or(|until| outage.from.truncated_to_second() <= until);
        has_begun && outage.to.zip(read.since).is_none_or(|(end, since)| end.instant() >= since)
    };
    if model.last_cluster_outage(ClusterId::MAIN).is_some() {
        document.cluster_outage = incidents::cluster_outages(model).into_iter().rfind(is_in_range);
    }
    if let Some(until) = read.until.filter(|until| Some(*until) < model.end_time()) {
        let nodes = node_state::node_states_at(model, until);
        document.range_end = (!nodes.is_empty()).then(|| RangeEnd { at: until.into(), nodes });
    }
}

/// Analyzes logs without other inputs.
pub fn analyze_logs(table: &RuleTable, logs: &[Log]) -> Document {
    let (files, options) = (NodeFiles::default(), AnalysisOptions::default());
    let mut model = ClusterModel::new(table, logs, &[]);
    let nodes = NodeEvidence::new(&files, &model, &UnknownHost);
    let (document, open) = analyze(table, &mut model, &AnalysisInputs::new(&nodes, &options));
    with_plan(document, open, &model)
}

/// Analyzes option files, certificates and status snapshots without a log, and therefore without log rules.
pub fn analyze_node_files(files: &NodeFiles, host_env: &dyn HostEnv, options: &AnalysisOptions) -> Document {
    let mut model = ClusterModel::without_logs();
    let nodes = NodeEvidence::new(files, &model, host_env);
    model.observe(&nodes.observations);
    let mut document = Document::empty(ToolInfo::with_rules(0));
    document.now = node_state::node_states(&model, &BTreeMap::new());
    let inputs = AnalysisInputs::new(&nodes, options);
    let (document, open) = analyze_nodes(document, Vec::new(), &[], &model, &model.incidents(), &inputs);
    let document = with_headline(document, &open, &model);
    with_plan(document, open, &model)
}

/// Adds the plan that follows from the model alone, without a choice of the node to bootstrap.
fn with_plan(mut document: Document, open: OpenFaults, model: &ClusterModel<'_>) -> Document {
    add_plan(&mut document, open, &ClusterState::from_model(model, &Sources::default(), &OperatorChoices::default()));
    document
}

/// Ranks findings that need no model, and writes them into `document`, which describes their inputs, together with the
/// plan for the `observed` cluster.
fn conclude(
    document: Document,
    findings: Vec<Finding<'_>>,
    options: &AnalysisOptions,
    observed: &ClusterState,
) -> Document {
    let model = ClusterModel::without_logs();
    let incidents = model.incidents();
    let effects = ClusterEffects::new(&model, &incidents, ReadSummary::default(), &options.without);
    let (document, open) = decide_and_write(document, findings, &Readiness::default(), &effects, options);
    let mut document = with_headline(document, &open, &model);
    add_plan(&mut document, open, observed);
    document
}

/// Adds the findings of the checks, the stall rules and the catalogs to those of the logs, and writes all of them into `document`.
fn analyze_nodes(
    mut document: Document,
    log_findings: Vec<Finding<'_>>,
    operations: &[FailedOperation<'_>],
    model: &ClusterModel<'_>,
    incidents: &Incidents<'_>,
    inputs: &AnalysisInputs<'_>,
) -> (Document, OpenFaults) {
    let (nodes, options) = (inputs.nodes, inputs.options);
    let stalls = StallAnalysis::new(
        nodes.files,
        &nodes.samples,
        nodes.files.container_platforms(model.logs(), &nodes.statuses.snapshots),
    );
    let data_nodes = model.nodes().filter(|node| !node.is_arbitrator).count();
    let comparison = Comparison::of_members(nodes.files, inputs.keep, data_nodes);
    let platforms = nodes.files.container_platforms(model.logs(), &nodes.statuses.snapshots);
    let mut findings = log_findings;
    let catalogs = nodes.files.catalogs.iter().map(|(name, catalog)| (name.as_str(), &**catalog));
    let node_settings = settings::of_nodes(&nodes.configurations, catalogs);
    let mut differences = settings::compare(&node_settings);
    inconsistency::trace(
        &mut findings,
        &mut differences,
        &inconsistency::Sources { model, nodes: &node_settings, platforms: platforms.clone() },
    );
    let (checked, readiness) = nodes.files.check(
        &nodes.configurations,
        (&differences, operations),
        &nodes.statuses,
        model,
        nodes.host_env,
        &mut document,
    );
    findings.extend(checked);
    findings.extend(stalls.findings(&mut document));
    findings.extend(comparison.to_findings(&platforms));

    let mut effects = ClusterEffects::new(model, incidents, inputs.read, &options.without);
    effects.is_configuration_check = nodes.files.options.forecasts_startup;
    if effects.is_configuration_check && model.is_before_first_bootstrap() {
        (effects.is_preflight, effects.last_of_down_cluster) = (true, None);
        effects.failing.clear();
    }
    (effects.detail, effects.configurations) = (inputs.detail, &nodes.configurations);
    let (mut document, open) = decide_and_write(document, findings, &readiness, &effects, options);

    let mut missing = coverage::missing_log_evidence(model, &document);
    if document.verdict == Verdict::Unknown {
        missing.extend(node_state::unfinished_joins(model));
    }
    missing.append(&mut document.missing_evidence);
    document.missing_evidence = missing;
    stalls.request_snapshots(&mut document);
    (document, open)
}

fn with_headline(mut document: Document, open: &OpenFaults, model: &ClusterModel<'_>) -> Document {
    service::add_service(model, &mut document);
    document.headline =
        if open.is_cluster_failure { Headline::without_forecast(&document) } else { Headline::choose(&document) };

    // Most logs are from hosts, so only the recovery plan mentions that assumption.
    let platform = document.headline_diagnosis().map(|diagnosis| &diagnosis.platform);
    document.assumption = platform.filter(|platform| !platform.is_host()).and_then(|platform| platform.assumption());
    document
}

fn decide_and_write(
    document: Document,
    findings: Vec<Finding<'_>>,
    readiness: &Readiness,
    effects: &ClusterEffects<'_>,
    options: &AnalysisOptions,
) -> (Document, OpenFaults) {
    let mut faults = fold::fold(findings, readiness, effects.read.until);
    fold::assign_ids(&mut faults, &document.cluster);
    conditions::decide(&mut faults, readiness, effects, options.verification.as_ref());
    let is_cluster_failure = effects.assess(&mut faults);
    let has_states = document.coverage.has_server_data || effects.read.is_outside_window;
    let mut unexplained = if has_states { unexplained::faults(effects, &faults, &document) } else { Vec::new() };
    fold::assign_ids(&mut unexplained, &document.cluster);
    conditions::decide(&mut unexplained, readiness, effects, options.verification.as_ref());
    faults.extend(unexplained);
    let (document, open) = write::write(document, faults, readiness, effects, options);
    (document, OpenFaults { is_cluster_failure, ..open })
}
