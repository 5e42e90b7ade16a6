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
use galera_rca_document::MissingEvidence;
use galera_rca_document::node_status::NodeStatus;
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

    /// Returns whether any rule holds.
    pub(crate) fn has_stall(&self) -> bool {
        self.matches.iter().any(|matched| !matched.nodes.is_empty())
    }

    pub(crate) fn findings(&'a self) -> impl Iterator<Item = Finding<'a>> {
        self.builders().into_iter().map(StallDiagnosisBuilder::into_finding)
    }

    /// Changes the states of the serving nodes that a stall affects.
    pub(crate) fn mark_stalled_nodes(&'a self, statuses: &mut [NodeStatus]) {
        self.builders().iter().for_each(|builder| builder.mark_stalled_nodes(statuses));
    }

    fn builders(&'a self) -> Vec<StallDiagnosisBuilder<'a>> {
        let is_at_fault =
            |matched: &&StallMatch<'_>| matched.blames_nodes() && matched.rule.holds_up != StallScope::Clients;
        let blamed = self.matches.iter().filter(is_at_fault).flat_map(|matched| &matched.nodes);
        let blamed = BTreeSet::from_iter(blamed.map(|node| node.name.as_str()));
        let builder = |matched| StallDiagnosisBuilder::new(matched, &self.evaluator, &self.containers, &blamed);
        self.matches.iter().filter_map(builder).collect()
    }

    /// Returns the snapshots that a conclusion would need. `has_server_data` says whether any input has data of a server.
    pub(crate) fn missing_snapshots(&self, has_server_data: bool) -> MissingSnapshots {
        let has_only_useless_status = !self.files.statuses.is_empty() && !has_server_data;
        let lacks_status = (self.files.options.needs_snapshots || has_only_useless_status)
            && !self.evaluator.nodes.iter().any(NodeSample::has_counters);
        let mut urgent = Vec::from_iter(lacks_status.then(|| MissingEvidence {
            what: "SHOW GLOBAL STATUS of a Galera node".to_owned(),
            why: "the input does not show whether commits succeed; run galera-rca stall on a node to collect the required data"
                .to_owned(),
        }));

        let lacks_cause = self.is_undecided
            || self.matches.iter().any(|matched| !matched.blames_nodes() || matched.rule.role == Role::Symptom);
        let mut other = missing_snapshots(self.evaluator.nodes, &self.matches, lacks_cause);
        // If no stall was found, the evidence for failures in the logs matters more.
        if !self.matches.is_empty() {
            urgent.append(&mut other);
        }
        MissingSnapshots { urgent, other, is_inconclusive: self.is_undecided || lacks_status }
    }
}

/// The requests for further snapshots.
pub(crate) struct MissingSnapshots {
    /// Those that matter more than any missing log.
    pub urgent: Vec<MissingEvidence>,
    pub other: Vec<MissingEvidence>,
    /// Whether nothing shows that the commits of some sampled node succeed.
    pub is_inconclusive: bool,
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
