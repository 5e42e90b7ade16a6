//! Describes what the inputs show apart from any fault.

use crate::answer::incidents::cluster_outages;
use crate::check::node_files::FileReport;
use crate::check::stall::StallAnalysis;
use crate::diagnose::changes::list_changes;
use crate::inputs::{AnalysisInputs, Detail, ReadSummary};
use crate::matching::exits::ExitsByNode;
use crate::situation::Situation;
use crate::write::node_state::{node_states, node_states_at};
use crate::write::summary;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::{ClusterOutage, InputCoverage, InputSummary, RangeEnd};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::ids::ClusterId;
use galera_rca_rules::table::RuleTable;
use galera_rca_text::sudo::with_sudo;
use std::collections::BTreeMap;

impl Situation {
    /// Describes the logs of `model`.
    pub(crate) fn of_logs(
        table: &RuleTable,
        model: &ClusterModel<'_>,
        exits: &ExitsByNode<'_>,
        inputs: &AnalysisInputs<'_>,
    ) -> Self {
        let (logs, read) = (model.logs(), inputs.read);
        let runnable = |status: NodeStatus| NodeStatus { run: with_sudo(&status.run), ..status };
        let has_changes = inputs.detail != Detail::Brief;

        Self {
            rule_count: table.rules.len(),
            inputs: summary::summarize_inputs(logs),
            left_out: inputs.left_out.to_vec(),
            coverage: InputCoverage {
                has_server_data: summary::has_server_lines(logs) && !read.is_outside_window,
                has_error_lines: logs.iter().any(|log| log.errors.last().is_some()),
                is_incomplete: read.is_incomplete,
                has_unused_evidence: read.has_unused_evidence,
                is_outside_window: read.is_outside_window,
                has_discarded_history: model.forgotten_until(table).is_some(),
                is_inconclusive: false,
            },
            cluster: summary::summarize_cluster(model),
            now: node_states(model, exits).into_iter().map(runnable).collect(),
            range_end: end_of_range(model, read),
            cluster_outage: last_outage_in_range(model, read),
            changes: if has_changes { list_changes(model, &inputs.nodes.configurations) } else { Vec::new() },
            unexplained: summary::collect_unexplained(logs, None),
            benign: summary::count_benign(table, logs),
            ..Self::default()
        }
    }

    /// Describes the nodes of a model that has no logs.
    pub(crate) fn without_logs(model: &ClusterModel<'_>) -> Self {
        Self { now: node_states(model, &BTreeMap::new()), ..Self::default() }
    }

    /// Returns the situation with what stage 7 has found about the other inputs.
    pub(crate) fn with_checks<'a>(
        mut self,
        files: FileReport,
        stalls: &'a StallAnalysis<'a>,
        inputs: &AnalysisInputs<'_>,
    ) -> Self {
        self.inputs.extend(files.inputs);
        self.inputs.sort_by(|left, right| left.name.cmp(&right.name));
        merge_inputs(&mut self.inputs, &inputs.other_inputs);

        stalls.mark_stalled_nodes(&mut self.now);
        self.coverage.has_server_data |= files.has_server_data || stalls.has_stall();
        let snapshots = stalls.missing_snapshots(self.coverage.has_server_data);
        self.coverage.is_inconclusive = files.is_inconclusive || snapshots.is_inconclusive;

        Self {
            startup: files.startup,
            tls: files.tls,
            corrections: if inputs.has_collected_files { Vec::new() } else { files.corrections },
            urgent_requests: snapshots.urgent,
            requests: [files.missing, snapshots.other].concat(),
            ..self
        }
    }
}

/// Returns the latest outage of the cluster in the requested time range.
fn last_outage_in_range(model: &ClusterModel<'_>, read: ReadSummary) -> Option<ClusterOutage> {
    let is_in_range = |outage: &ClusterOutage| {
        let has_begun = read.until.is_none_or(|until| outage.from.truncated_to_second() <= until);
        has_begun && outage.to.zip(read.since).is_none_or(|(end, since)| end.instant() >= since)
    };
    model.last_cluster_outage(ClusterId::MAIN)?;
    cluster_outages(model, ClusterId::MAIN).into_iter().rfind(is_in_range)
}

/// Returns the states at the end of the requested time range, if the logs continue after it.
fn end_of_range(model: &ClusterModel<'_>, read: ReadSummary) -> Option<RangeEnd> {
    let until = read.until.filter(|until| Some(*until) < model.end_time())?;
    let nodes = node_states_at(model, until);
    (!nodes.is_empty()).then(|| RangeEnd { at: until.into(), nodes })
}

/// Adds `others` to `inputs`, which are sorted by name and stay sorted. An input that is already listed receives only
/// the problems.
fn merge_inputs(inputs: &mut Vec<InputSummary>, others: &[InputSummary]) {
    for other in others {
        let place = inputs.partition_point(|input| input.name < other.name);
        match inputs.get_mut(place).filter(|input| input.name == other.name) {
            Some(input) => input.problems.extend_from_slice(&other.problems),
            None => inputs.insert(place, other.clone()),
        }
    }
}
