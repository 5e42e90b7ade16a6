//! The one path from the model of a cluster to its document. [`analyze`] lists the stages, whose numbers are those of
//! `ARCHITECTURE.md`. The other functions run the same stages on less evidence. Nothing here does IO or can fail.

mod comparison;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use galera_rca_document::{Document, ToolInfo};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_model::log::Log;
use galera_rca_plan::bootstrap::BootstrapAdvice;
use galera_rca_plan::from_model::Sources;
use galera_rca_plan::{ClusterState, OperatorChoices};
use galera_rca_rules::table::RuleTable;
use galera_rca_text::node_id::NodeId;

use crate::check::node_files::{HostEnv, NodeFiles, UnknownHost};
use crate::check::{NodeChecks, NodeEvidence};
use crate::diagnose::Diagnosed;
use crate::inputs::{AnalysisInputs, AnalysisOptions};
use crate::matching::causality::Causality;
use crate::restart::{self, Objection};
use crate::write::node_state::node_states;
use crate::{diagnose, group, matching, planning};

/// What the plan depends on besides the faults. The caller has the state files and the user's choices for it.
#[derive(Debug, Default)]
pub struct PlanInputs {
    /// The state from which the plan starts, or `None` if no plan is wanted.
    pub state: Option<ClusterState>,
    /// The node that the state files select for a bootstrap, or why they select none.
    pub bootstrap: Option<BootstrapAdvice>,
}

/// Analyzes the logs of `model`, which stages 1 to 5 have built, together with `inputs`. Stage 10 renders the result.
///
/// The model receives the exits that only rules recognize, and the live evidence. `plan_inputs` is called with that
/// complete model and with the diagnosed document.
pub fn analyze<'a>(
    table: &RuleTable,
    model: &mut ClusterModel<'a>,
    inputs: &AnalysisInputs<'a>,
    plan_inputs: impl FnOnce(&Document, &ClusterModel<'_>) -> PlanInputs,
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
    let mut document = diagnose::describe_cluster(table, model, &matched.exits, inputs.read);
    let checks = NodeChecks::new(nodes, model, inputs.keep);
    let checked = checks.add_findings(log_findings, &failed_operations(table, model, inputs), model, &mut document);

    // Stage 8: diagnose.
    let mut diagnosed = diagnose::diagnose(document, checked, model, &incidents, inputs);
    checks.request_snapshots(&mut diagnosed.document);
    let (mut document, open) = diagnose::add_details(diagnosed, table, model, inputs);

    // Stage 9: plan the recovery.
    let PlanInputs { state, bootstrap } = plan_inputs(&document, model);
    document.bootstrap = bootstrap;
    if let Some(state) = state {
        planning::add_plan(&mut document, open, &state);
    }
    document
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
    node: &NodeId,
    options: &'a AnalysisOptions,
) -> Vec<Objection> {
    matching::match_rules(table, model, &nodes.observations, |_, _| false);

    let operations = failed_operations(table, model, &AnalysisInputs::new(nodes, options));
    let mut document = Document::empty(ToolInfo::with_rules(0));
    let (_, readiness) = nodes.files.check(nodes, &[], &operations, model, &mut document);
    restart::objections(model, nodes, &readiness, node, options)
}

/// Analyzes logs without other inputs.
pub fn analyze_logs(table: &RuleTable, logs: &[Log]) -> Document {
    let (files, options) = (NodeFiles::default(), AnalysisOptions::default());
    let mut model = ClusterModel::new(table, logs, &[]);
    let nodes = NodeEvidence::new(&files, &model, &UnknownHost);

    analyze(table, &mut model, &AnalysisInputs::new(&nodes, &options), |_, model| PlanInputs {
        state: Some(state_from_model(model)),
        bootstrap: None,
    })
}

/// Analyzes option files, certificates and status snapshots without a log, and therefore without log rules.
pub fn analyze_node_files(files: &NodeFiles, host_env: &dyn HostEnv, options: &AnalysisOptions) -> Document {
    let mut model = ClusterModel::without_logs();
    let nodes = NodeEvidence::new(files, &model, host_env);
    model.observe(&nodes.observations);

    let mut document = Document::empty(ToolInfo::with_rules(0));
    document.now = node_states(&model, &BTreeMap::new());
    let checks = NodeChecks::new(&nodes, &model, None);
    let checked = checks.add_findings(Vec::new(), &[], &model, &mut document);

    let inputs = AnalysisInputs::new(&nodes, options);
    let incidents = model.incidents();
    let Diagnosed { mut document, open, .. } = diagnose::diagnose(document, checked, &model, &incidents, &inputs);
    checks.request_snapshots(&mut document);
    diagnose::add_headline(&mut document, &open, &model);

    planning::add_plan(&mut document, open, &state_from_model(&model));
    document
}

/// Returns the state that follows from the model alone, without a choice of the node to bootstrap.
fn state_from_model(model: &ClusterModel<'_>) -> ClusterState {
    ClusterState::from_model(model, &Sources::default(), &OperatorChoices::default())
}
