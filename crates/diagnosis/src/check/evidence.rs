//! Parses the inputs other than logs once, for the model, the checks and the stall rules.

use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::burst::Hit;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation, ProcessProbe};
use galera_rca_readiness::joining;
use galera_rca_rules::table::RuleTable;
use galera_rca_text::node_id::NodeId;

use crate::check::gaps::{CollectionGap, GapKind};
use crate::check::live::status_observations;
use crate::check::node_files::{HostEnv, NodeFiles};
use crate::check::setting_differences::{self, Difference};
use crate::check::stall::sample::NodeSample;
use crate::check::status::attribution::StatusByNode;
use crate::check::{NodeConfig, durability};
use crate::matching::rule_match::RuleMatch;
use crate::write::summary::summarize_cluster;

/// The option files, status inputs and observations of all nodes, attributed to the nodes in the logs.
pub struct NodeEvidence<'a> {
    pub(crate) files: &'a NodeFiles,
    pub(crate) host_env: &'a dyn HostEnv,
    pub(crate) configurations: Vec<NodeConfig>,
    /// The settings that differ between the nodes, or are harmful on all of them.
    pub(crate) differences: Vec<Difference>,
    pub(crate) statuses: StatusByNode,
    pub(crate) samples: Vec<NodeSample>,
    /// The live evidence for the model. Status snapshots come last, because `collect` takes them last.
    pub(crate) observations: Vec<LiveObservation>,
}

impl<'a> NodeEvidence<'a> {
    /// Parses `files`. `host_env` supplies what the checks need from the host.
    pub fn new(files: &'a NodeFiles, model: &ClusterModel<'_>, host_env: &'a dyn HostEnv) -> Self {
        let configurations = files.configured_nodes(model.logs());
        let logged_nodes = if files.statuses.is_empty() { Vec::new() } else { summarize_cluster(model).nodes };
        let mut statuses = files.status_by_node(&logged_nodes, &configurations);

        let mut samples = NodeSample::take_all(&mut statuses, files.options.interval);
        for sample in &mut samples {
            sample.has_logged_sst = model.logs().iter().any(|log| log.name() == sample.name && log.ends_during_sst());
        }

        let mut observations = files.observations.clone();
        observations.extend(files.gaps.iter().filter_map(|gap| observation_of_gap(gap, &configurations)));
        for node in configurations.iter().filter(|node| refuses_clients(node, &configurations, &samples)) {
            observations.push(uncited_observation(node, LiveFact::ClientPortClosed));
        }
        observations.extend(configurations.iter().flat_map(membership_observations));
        let catalogs = files.catalogs.iter().map(|(name, catalog)| (name.as_str(), &**catalog));
        let differences = setting_differences::compare(&setting_differences::of_nodes(&configurations, catalogs));
        for node in setting_differences::nodes_with_row_filter(&differences) {
            observations.push(LiveObservation { node, fact: LiveFact::RowFilter, citation: None });
        }
        observations.extend(durability::observations(files, &configurations, &statuses.snapshots));
        observations.extend(status_observations(&statuses.snapshots));

        Self { files, host_env, configurations, differences, statuses, samples, observations }
    }

    /// Marks `node` as about to be restarted.
    #[must_use]
    pub fn before_restart(mut self, node: &NodeId) -> Self {
        for configuration in &mut self.configurations {
            configuration.is_restarting = configuration.id() == *node;
        }
        self
    }

    /// Returns whether the lines of a rule match are refusals of the very login that `collect` has tried on that node. An
    /// SST can use the same account, and its rules require a failed transfer too.
    pub(crate) fn is_own_refused_login(&self, table: &RuleTable, model: &ClusterModel<'_>, found: &RuleMatch) -> bool {
        let gaps = self.files.gaps.iter().filter(|gap| gap.node == model.logs()[found.log].name());
        let Some(refusal) = gaps.filter_map(CollectionGap::refused_login).next() else { return false };
        let is_refusal =
            |hit: &Hit| parse_line_prefix(&hit.text).is_some_and(|line| line.message == refusal.as_bytes());
        table.rule(found.rule).is_some_and(|compiled| !compiled.rule.transfer)
            && found.burst(model).is_some_and(|burst| burst.hits().all(is_refusal))
    }

    /// Returns the effective configuration of each node that has option files.
    pub fn configurations(&self) -> &[NodeConfig] {
        &self.configurations
    }
}

/// Returns what a gap in a collection shows about the server of its node.
fn observation_of_gap(gap: &CollectionGap, configurations: &[NodeConfig]) -> Option<LiveObservation> {
    let mut observation = gap.observation()?;

    // The listener was seen, whereas a socket unit only suggests that the server is stopped.
    let is_listening = |node: &NodeConfig| node.name == observation.node && joining::is_server_listening(node);
    if gap.kind == GapKind::ServerStopped && configurations.iter().any(is_listening) {
        observation.fact = LiveFact::Probe(ProcessProbe::WritesLog);
    }
    Some(observation)
}

/// Returns whether clients cannot reach the port of a node.
fn refuses_clients(node: &NodeConfig, configurations: &[NodeConfig], samples: &[NodeSample]) -> bool {
    // A server that is still starting when its ports are listed has not answered the status query before that.
    let has_answered = samples.iter().any(|sample| sample.name == node.name && sample.has_counters());
    joining::is_client_port_closed(node, configurations)
        || (has_answered && joining::lacks_client_listener(node, configurations))
}

/// Returns the cluster address and the weight that a node is configured with, unless that address lists no member.
fn membership_observations(node: &NodeConfig) -> Vec<LiveObservation> {
    if node.cluster.members.is_empty() {
        return Vec::new();
    }

    let hosts = node.cluster.members.iter().map(|member| member.host.clone()).collect();
    let mut observations = vec![uncited_observation(node, LiveFact::ClusterAddress(hosts))];
    if let Some(weight) = node.provider.get("pc.weight").and_then(|weight| weight.parse().ok()) {
        observations.push(uncited_observation(node, LiveFact::Weight(weight)));
    }
    observations
}

/// Creates an observation about `node` that cites no line.
fn uncited_observation(node: &NodeConfig, fact: LiveFact) -> LiveObservation {
    LiveObservation { node: node.name.clone(), fact, citation: None }
}
