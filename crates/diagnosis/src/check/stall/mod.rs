//! Diagnoses blocked or slow commits, which leave no trace in the error log, from snapshots of running nodes.
//!
//! The data of each node is combined into a `NodeSample`, metrics are computed from it, and `StallEvaluator` tests them
//! against the stall rules. `StallDiagnosisBuilder` turns each match into a finding. Snapshots that would be needed
//! for a conclusion are listed as missing evidence.

mod builder;
mod evaluator;
pub mod metric;
pub mod sample;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use builder::{StallDiagnosisBuilder, escape, unsampled_hosts};
use evaluator::{StallEvaluator, StallMatch};
use galera_rca_document::{Document, MissingEvidence};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::Role;
use galera_rca_rules::tables::stall::{SUFFICIENT_DATA_INDICATOR, StallRuleSet, StallScope};
use galera_rca_rules::tables::stalls;
use sample::NodeSample;

use crate::check::node_files::NodeFiles;
use crate::finding::Finding;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

/// The stall rules that hold on the sampled nodes.
pub(crate) struct StallAnalysis<'a> {
    files: &'a NodeFiles,
    evaluator: StallEvaluator<'a>,
    matches: Vec<StallMatch<'a>>,
    /// A sampled node lacks the data that would show whether its commits succeed.
    is_undecided: bool,
    /// The platform of each node, if any node is a container or pod.
    containers: BTreeMap<NodeId, Platform>,
}

impl<'a> StallAnalysis<'a> {
    /// Evaluates the stall rules of `files` on the samples that were taken from them.
    pub(crate) fn new(files: &'a NodeFiles, nodes: &'a [NodeSample], containers: BTreeMap<NodeId, Platform>) -> Self {
        // Parsing the built-in rules takes longer than analyzing a short log, and without samples none can match.
        static NO_RULES: LazyLock<StallRuleSet> = LazyLock::new(StallRuleSet::default);
        let rules = match files.stalls.as_deref() {
            Some(customized) => customized,
            None if nodes.is_empty() => &NO_RULES,
            None => stalls(),
        };
        let evaluator = StallEvaluator::new(rules, nodes);
        let matches = evaluator.matching_rules();
        let mut sampled = nodes.iter().filter(|node| node.has_counters() || node.activity.has_server_data());
        let is_undecided = sampled.any(|node| evaluator.evaluate_indicator(SUFFICIENT_DATA_INDICATOR, node).is_none());
        Self { files, evaluator, matches, is_undecided, containers }
    }

    /// Returns the findings. The nodes that they block, and the completeness of the samples, are set in `document`.
    pub(crate) fn findings(&'a self, document: &mut Document) -> Vec<Finding<'a>> {
        let at_fault = self
            .matches
            .iter()
            .filter(|matched| matched.blames_nodes() && matched.rule.holds_up != StallScope::Clients);
        let blamed_nodes: BTreeSet<&str> =
            at_fault.flat_map(|matched| &matched.nodes).map(|node| node.name.as_str()).collect();
        let mut findings = Vec::new();
        for matched in &self.matches {
            let Some(builder) = StallDiagnosisBuilder::new(matched, &self.evaluator, &self.containers, &blamed_nodes)
            else {
                continue;
            };
            builder.mark_stalled_nodes(&mut document.now);
            findings.push(builder.into_finding());
        }
        document.coverage.has_server_data |= !findings.is_empty();
        document.coverage.is_inconclusive |= self.is_undecided || self.lacks_status(document);
        findings
    }

    /// Adds the snapshots that a conclusion would need to the missing evidence of `document`.
    pub(crate) fn request_snapshots(&self, document: &mut Document) {
        let is_inconclusive = self.is_undecided
            || self.matches.iter().any(|matched| !matched.blames_nodes() || matched.rule.role == Role::Symptom);
        let missing = missing_snapshots(self.evaluator.nodes, &self.matches, is_inconclusive);
        // If no stall was found, the evidence missing for failures in the logs is more urgent and stays first.
        let insert_at = if self.matches.is_empty() { document.missing_evidence.len() } else { 0 };
        document.missing_evidence.splice(insert_at..insert_at, missing);
        if self.lacks_status(document) {
            let what = "SHOW GLOBAL STATUS of a Galera node".to_owned();
            let why = "the input does not show whether commits succeed; run galera-rca stall on a node to collect the \
                       required data";
            document.missing_evidence.insert(0, MissingEvidence { what, why: why.to_owned() });
        }
    }

    /// Returns whether status counters are needed, but no node has them. Nothing then shows whether commits succeed.
    fn lacks_status(&self, document: &Document) -> bool {
        let has_only_useless_status = !self.files.statuses.is_empty() && !document.coverage.has_server_data;
        (self.files.options.needs_snapshots || has_only_useless_status)
            && !self.evaluator.nodes.iter().any(NodeSample::has_counters)
    }
}

/// Lists the snapshots that are missing. Process lists and host metrics are requested only if the analysis
/// `is_inconclusive`.
fn missing_snapshots(nodes: &[NodeSample], matches: &[StallMatch<'_>], is_inconclusive: bool) -> Vec<MissingEvidence> {
    let mut missing = Vec::new();

    let reporter =
        nodes.iter().find(|node| node.has_counters() && metric::unsampled_member_count(node, nodes) > Some(0.0));
    let unsampled = reporter.map(|node| unsampled_hosts(node, nodes)).unwrap_or_default();
    let why = "each node shows only its own locks and pauses, so run galera-rca stall there";
    missing.extend(request("snapshots", &unsampled, why));

    for node in nodes {
        if let Some(error) = node.activity.statement_errors.first() {
            missing.extend(request("the tables that could not be read", &[node.name.as_str()], error));
        }
    }

    let sampled_once = nodes_without(nodes, |node| node.interval_secs.is_some());
    let why = "the counters accumulate from startup, so only samples taken about 10 s apart show the current rates";
    missing.extend(request("two samples of SHOW GLOBAL STATUS", &sampled_once, why));

    if is_inconclusive {
        let without_processes = nodes_without(nodes, |node| !node.activity.processes.is_empty());
        let why = "it shows which sessions are waiting, and for what";
        missing.extend(request("SHOW FULL PROCESSLIST", &without_processes, why));

        let without_metrics = nodes_without(nodes, |node| !node.activity.host_metrics.is_empty());
        let why = "status counters cannot distinguish slow storage from CPU starvation or a bad network link; run \
             galera-rca stall on that node";
        missing.extend(request("the host metrics", &without_metrics, why));
    }

    let why = "they show which session holds a lock. For next time, add plugin_load_add = metadata_lock_info to the \
         option file; INSTALL SONAME would hang now";
    missing.extend(request("METADATA_LOCK_INFO and INNODB_LOCK_WAITS", &nodes_with_unproven_culprit(matches), why));
    missing
}

/// Returns a request for `what` from the named nodes, or `None` if there are none.
fn request(what: &str, node_names: &[&str], why: &str) -> Option<MissingEvidence> {
    if node_names.is_empty() {
        return None;
    }
    Some(MissingEvidence { what: escape(&format!("{what} from {}", format_name_list(node_names))), why: escape(why) })
}

/// Returns the names of the nodes that could be queried, but for which `has_data` is false.
fn nodes_without(nodes: &[NodeSample], has_data: fn(&NodeSample) -> bool) -> Vec<&str> {
    let reachable = nodes.iter().filter(|node| node.activity.connection_failure.is_none());
    reachable.filter(|node| !has_data(node)).map(|node| node.name.as_str()).collect()
}

/// Returns the nodes of the matches whose command needs a connection that is unknown or only suspected.
fn nodes_with_unproven_culprit<'a>(matches: &[StallMatch<'a>]) -> Vec<&'a str> {
    let mut names = Vec::new();
    for matched in matches {
        let is_unproven = matched.culprit.as_ref().is_none_or(|(indicator, _)| indicator.is_suspicion);
        if is_unproven && matched.rule.command.contains("{connection}") {
            names.extend(matched.nodes.iter().map(|&node| node.name.as_str()));
        }
    }
    names
}
