//! Parses the inputs other than logs once, for the model, the checks and the stall rules.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};

use crate::check::gaps::CollectionGap;
use crate::check::live::status_observations;
use crate::check::node_files::{HostEnv, NodeFiles};
use crate::check::status::attribution::StatusByNode;
use crate::check::{NodeConfig, durability};
use crate::diagnose::text::summary::summarize_cluster;
use crate::stall::sample::NodeSample;

/// The option files, status inputs and observations of all nodes, attributed to the nodes in the logs.
pub struct NodeEvidence<'a> {
    pub(super) files: &'a NodeFiles,
    pub(super) host_env: &'a dyn HostEnv,
    pub(super) configurations: Vec<NodeConfig>,
    pub(super) statuses: StatusByNode,
    pub(super) samples: Vec<NodeSample>,
    /// The live evidence for the model. Status snapshots come last, because `collect` takes them last.
    pub(super) observations: Vec<LiveObservation>,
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
        observations.extend(files.gaps.iter().filter_map(CollectionGap::observation));
        for node in configurations.iter().filter(|node| !node.cluster.members.is_empty()) {
            let fact =
                LiveFact::ClusterAddress(node.cluster.members.iter().map(|member| member.host.clone()).collect());
            let weight = node.provider.get("pc.weight").and_then(|weight| weight.parse().ok());
            for fact in [fact].into_iter().chain(weight.map(LiveFact::Weight)) {
                observations.push(LiveObservation { node: node.name.clone(), fact, citation: None });
            }
        }
        observations.extend(durability::observations(files, &configurations, &statuses.snapshots));
        observations.extend(status_observations(&statuses.snapshots));
        Self { files, host_env, configurations, statuses, samples, observations }
    }

    /// Returns the effective configuration of each node that has option files.
    pub fn configurations(&self) -> &[NodeConfig] {
        &self.configurations
    }
}
