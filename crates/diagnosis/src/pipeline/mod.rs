//! The one path from the model of a cluster to its document. [`analyze`] lists the stages, whose numbers are those of
//! `ARCHITECTURE.md`. The other functions run the same stages on less evidence. Nothing here does IO or can fail.

mod comparison;
mod situation;
#[cfg(test)]
mod tests;

use galera_rca_document::Document;
use galera_rca_document::assessment::Assessment;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_model::log::Log;
use galera_rca_plan::from_model::Sources;
use galera_rca_plan::{ClusterState, OperatorChoices};
use galera_rca_readiness::Readiness;
use galera_rca_rules::table::RuleTable;
use galera_rca_text::node_id::NodeId;

use crate::answer::document;
pub use crate::answer::planning::PlanInputs;
use crate::answer::planning::Recovery;
use crate::answer::{Answer, LogAnalysis};
use crate::check::node_files::{HostEnv, NodeFiles, UnknownHost};
use crate::check::{NodeChecks, NodeEvidence};
use crate::diagnose::effect::ClusterEffects;
use crate::diagnose::settle;
use crate::finding::Finding;
use crate::inputs::{AnalysisInputs, AnalysisOptions};
use crate::matching::causality::Causality;
use crate::restart::{self, Restart};
use crate::situation::Situation;
use crate::{group, matching};

/// Analyzes the logs of `model`, which stages 1 to 5 have built, together with `inputs`. Stage 10 renders the result.
///
/// The model receives the exits that only rules recognize, and the live evidence. `plan_inputs` is called with that
/// complete model and with the faults that were found.
pub fn analyze<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    inputs: &AnalysisInputs<'a>,
    plan_inputs: impl FnOnce(&Assessment<'_>, &ClusterModel<'_>) -> PlanInputs,
) -> Document {
    let nodes = inputs.nodes;

    // Stage 6: match the rules.
    let matched = matching::match_rules(table, model, &nodes.observations, |model, found| {
        nodes.is_own_refused_login(table, model, found)
    });
    let model = &*model;
    let causality = Causality::new(table, model, &matched.matches);
    let mut incidents = model.incidents();
    let log_findings = group::group_matches(&causality, &matched.topology, &mut incidents);

    // Stage 7: check the nodes.
    let checks = NodeChecks::new(nodes, model, inputs.keep);
    let checked = checks.add_findings(log_findings, &failed_operations(table, model, inputs), model);
    let situation =
        Situation::of_logs(table, model, &matched.exits, inputs).with_checks(checked.files, &checks.stalls, inputs);

    // Stage 8: diagnose.
    let effects = ClusterEffects::of_inputs(model, &incidents, inputs);
    let faults = settle(checked.findings, &checked.readiness, situation, &effects, Some(table), inputs.options);
    let answer = Answer::new(faults, &effects, Some(LogAnalysis { table, inputs }));

    // Stage 9: plan the recovery.
    let recovery = Recovery::plan(&answer, plan_inputs(&answer.facts.assessment(), model));
    document::write(answer, recovery)
}

/// Runs stages 8 and 9 on findings that no log rule has produced. `state` is that from which the plan starts.
fn conclude_without_logs<'a>(
    findings: Vec<Finding<'a>>,
    readiness: &Readiness,
    situation: Situation,
    effects: &ClusterEffects<'a>,
    options: &AnalysisOptions,
    state: ClusterState,
) -> Document {
    let answer = Answer::new(settle(findings, readiness, situation, effects, None, options), effects, None);
    let recovery = Recovery::plan(&answer, PlanInputs { state: Some(state), ..PlanInputs::default() });
    document::write(answer, recovery)
}

/// Returns the failed starts and transfers whose errors can be joined with option files. Those describe the present, so
/// they say nothing about a time range that has an end.
fn failed_operations<'m>(
    table: &'m RuleTable,
    model: &'m ClusterModel<'_>,
    inputs: &AnalysisInputs<'_>,
) -> Vec<FailedOperation<'m>> {
    let has_files = !inputs.nodes.configurations.is_empty() && inputs.read.until.is_none();
    if has_files { FailedOperation::find_all(table, model) } else { Vec::new() }
}

/// Runs stages 6 and 7 for a node that is about to be restarted, and returns the objections to that. `nodes` must be the
/// result of [`NodeEvidence::before_restart`].
pub fn judge_restart<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    nodes: &'a NodeEvidence<'a>,
    request: (&NodeId, Restart),
    options: &'a AnalysisOptions,
) -> restart::Answer {
    matching::match_rules(table, model, &nodes.observations, |_, _| false);

    let operations = failed_operations(table, model, &AnalysisInputs::new(nodes, options));
    let checked = nodes.files.check(nodes, &[], &operations, model);
    restart::judge(model, nodes, &checked.readiness, request, options)
}

/// Analyzes logs without other inputs.
pub fn analyze_logs(table: &RuleTable, logs: &[Log]) -> Document {
    let (files, options) = (NodeFiles::default(), AnalysisOptions::default());
    let mut model = ClusterModel::new(table, logs, &[]);
    let nodes = NodeEvidence::new(&files, &model, &UnknownHost);

    analyze(table, &mut model, &AnalysisInputs::new(&nodes, &options), |_, model| PlanInputs {
        state: Some(state_from_model(model)),
        ..PlanInputs::default()
    })
}

/// Analyzes option files, certificates and status snapshots without a log, and therefore without log rules.
pub fn analyze_node_files(files: &NodeFiles, host_env: &dyn HostEnv, options: &AnalysisOptions) -> Document {
    let mut model = ClusterModel::without_logs();
    let nodes = NodeEvidence::new(files, &model, host_env);
    model.observe(&nodes.observations);

    let (inputs, incidents) = (AnalysisInputs::new(&nodes, options), model.incidents());
    let checks = NodeChecks::new(&nodes, &model, None);
    let checked = checks.add_findings(Vec::new(), &[], &model);
    let situation = Situation::without_logs(&model).with_checks(checked.files, &checks.stalls, &inputs);

    let effects = ClusterEffects::of_inputs(&model, &incidents, &inputs);
    conclude_without_logs(checked.findings, &checked.readiness, situation, &effects, options, state_from_model(&model))
}

/// Returns the state that follows from the model alone, without a choice of the node to bootstrap.
fn state_from_model(model: &ClusterModel<'_>) -> ClusterState {
    ClusterState::from_model(model, &Sources::default(), &OperatorChoices::default())
}
