//! Holds all inputs other than logs: option files, status snapshots, state files and TLS files, and assigns them to nodes.

mod findings;
mod inputs;

use self::inputs::missing_files_note;
pub(super) use inputs::missing_includes;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use chrono::{DateTime, TimeDelta, Utc};
use galera_rca_document::printable::printable;
use galera_rca_document::startup::StartupForecast;
use galera_rca_document::{InputSummary, MissingEvidence, OptionFilePatch};
use galera_rca_log::parse::version::Series;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::id::host_of;
use galera_rca_model::log::{Log, UNNAMED_NODE};
use galera_rca_model::product::{product_of_log, product_of_version};
use galera_rca_node::catalog::Catalog;
use galera_rca_node::container::{Container, ContainerState, DescriptionLine};
use galera_rca_node::sst_account::SstAccount;
use galera_rca_node::state_file::SavedView;
pub use galera_rca_node::status::StatusInput;
use galera_rca_node::status::{StatusSnapshot, parse_snapshots};
use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::tables::Release;
use galera_rca_rules::tables::maintenance::Product;
use galera_rca_rules::tables::stall::StallRuleSet;

use super::gaps::{CollectionGap, GapKind};
use super::status::attribution::StatusByNode;
use super::status::names::KnownNode;
use super::{NodeConfig, live};
use galera_rca_model::platform::container_platforms;
use galera_rca_plan::bootstrap::Refusal;
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use galera_rca_readiness::tls::{self, CollectedTls, TlsFile, TlsFileSet, TrustTable};
pub use galera_rca_readiness::{HostEnv, NodeOptionFiles};
use galera_rca_text::node_id::NodeId;

/// A host about which nothing is known.
pub struct UnknownHost;

impl HostEnv for UnknownHost {
    fn tls_file(&self, _: &NodeConfig, _: &Path) -> Option<TlsFile> {
        None
    }
}

/// User-supplied parameters of the checks.
#[derive(Clone, Debug, Default)]
pub struct CheckOptions {
    /// The time at which certificates must be valid, unless they were collected. `None` means the end of the logs.
    pub now: Option<DateTime<Utc>>,
    /// How long certificates should remain valid after `now`, if not for the default period.
    pub min_validity: Option<TimeDelta>,
    /// Additional host names that certificates must cover.
    pub extra_hosts: Vec<String>,
    /// Seconds that a node may be down and still rejoin by IST instead of SST.
    pub downtime: Option<f64>,
    /// Seconds between two status snapshots of a node, used if the snapshots themselves do not show it.
    pub interval: Option<f64>,
    /// Whether the user asks about blocked commits. Logs cannot rule those out, so status snapshots are required.
    pub needs_snapshots: bool,
    /// The release series that the nodes are about to be upgraded to.
    pub upgrade_to: Option<&'static Release>,
    /// Whether the user asks if the nodes will start and join with their option files.
    pub forecasts_startup: bool,
    /// Whether only obstacles other than TLS files are reported, because the caller tests those files itself.
    pub only_obstacles: bool,
    /// The release series of all nodes, if the user specified it.
    pub server_series: Option<Series>,
    /// The release series of the server on the local host, if known.
    pub installed_series: Option<Series>,
}

/// All inputs other than logs, and the options for checking them.
#[derive(Clone, Debug, Default)]
pub struct NodeFiles {
    /// Whether a directory or archive may contain only option files. Commands that analyze logs report that as an error.
    pub accepts_option_files: bool,
    pub configurations: Vec<NodeOptionFiles>,
    pub statuses: Vec<StatusInput>,
    /// The container in which each of the first `statuses` was queried, where it is known.
    pub queried_containers: Vec<Option<Container>>,
    pub state_files: Vec<NodeStateFile>,
    /// The catalogs that `collect` has saved, each with the name of its node.
    pub catalogs: Vec<(String, Arc<Catalog>)>,
    /// The SST accounts that a bundle describes, each with the name of its node.
    pub described_accounts: Vec<(String, SstAccount)>,
    /// The view in each `gvwstate.dat`, with the name of its node.
    pub saved_views: Vec<(String, SavedView)>,
    /// TLS files that were given directly instead of through an option file.
    pub tls: Vec<TlsFileSet>,
    /// What `collect` has recorded about TLS on each host.
    pub collected_tls: Vec<CollectedTls>,
    /// What `collect` could not fetch.
    pub gaps: Vec<CollectionGap>,
    /// What was observed about processes, units and containers, by `collect` or by probing the local host.
    pub observations: Vec<LiveObservation>,
    /// Stall rules to use instead of the built-in ones.
    pub stalls: Option<Arc<StallRuleSet>>,
    pub options: CheckOptions,
}

/// What the checks say about the inputs other than logs, apart from their findings.
#[derive(Default)]
pub(crate) struct FileReport {
    pub inputs: Vec<InputSummary>,
    /// Whether any of them has data of a server.
    pub has_server_data: bool,
    /// Whether too little of some node was checked to call it healthy.
    pub is_inconclusive: bool,
    pub missing: Vec<MissingEvidence>,
    pub startup: Vec<StartupForecast>,
    /// Present only if some member would refuse another.
    pub tls: Option<TrustTable>,
    pub corrections: Vec<OptionFilePatch>,
}

impl NodeFiles {
    /// Iterates over the nodes that have the description of a container or pod.
    pub fn containers(&self) -> impl Iterator<Item = (&str, &Container)> {
        self.observations.iter().filter_map(|observation| match &observation.fact {
            LiveFact::Container(container) => Some((observation.node.as_str(), &**container)),
            _ => None,
        })
    }

    /// Returns the platform of each node, or nothing if all nodes are hosts.
    pub(crate) fn container_platforms(&self, logs: &[Log], snapshots: &[StatusSnapshot]) -> BTreeMap<NodeId, Platform> {
        let mut containers = Vec::from_iter(self.containers());
        for (status, container) in self.statuses.iter().zip(&self.queried_containers) {
            containers.extend(status.node.as_deref().zip(container.as_ref()));
        }
        let mut versions = snapshots.iter().filter_map(|snapshot| snapshot.text("version"));
        container_platforms(logs, &containers, versions.find_map(Dialect::of_version).unwrap_or_default())
    }

    /// Adds the container of `node`, unless another input has described it. The position that its operator reports stands
    /// for a state file that is missing, and completes one that has no seqno.
    pub fn add_container(&mut self, node: &str, container: Container) {
        let operator = container.pod().and_then(|pod| pod.operator.as_ref());
        if let Some(state) = operator.and_then(|operator| operator.status.saved_state()) {
            let path = container.state_line.input.clone();
            match self.state_files.iter_mut().find(|file| file.node_name == node) {
                Some(file) if file.state.uuid == state.uuid && file.state.seqno < 0 => file.state.seqno = state.seqno,
                Some(_) => {}
                None => self.state_files.push(NodeStateFile {
                    node_name: node.to_owned(),
                    path: format!("{path} ({node})"),
                    state,
                }),
            }
        }
        if container.state != ContainerState::Unknown || self.containers().all(|(other, _)| other != node) {
            self.observations.push(live::container_observation(node, container));
        }
    }

    /// Returns the number of pods that the resource of a recovering operator has.
    pub fn size_in_resource(&self) -> Option<usize> {
        self.containers().filter_map(|(_, container)| container.pod()?.operator.as_ref()?.status.replicas).max()
    }

    /// Describes each pod that does not exist by another pod of its StatefulSet, unless the archive has the template.
    pub fn add_pods_without_description(&mut self) {
        let mut added = Vec::new();
        for gap in self.gaps.iter().filter(|gap| gap.kind == GapKind::PodNotCreated) {
            if self.containers().all(|(node, _)| node != gap.node) {
                let line = DescriptionLine { input: gap.input.clone(), line: gap.line, text: gap.text.clone() };
                let pod = self.containers().find_map(|(_, other)| other.missing_sibling(&gap.node, &line));
                added.extend(pod.map(|pod| live::container_observation(&gap.node, pod)));
            }
        }
        self.observations.extend(added);
    }

    /// Returns the status inputs whose last snapshot shows a primary component.
    pub fn primary_statuses(&self) -> impl Iterator<Item = &StatusInput> {
        let is_primary = |last: &StatusSnapshot| last.text("wsrep_cluster_status") == Some("Primary");
        self.statuses.iter().filter(move |status| parse_snapshots(&status.text).last().is_some_and(is_primary))
    }

    /// Returns the nodes that `collect` could not reach. The volume of a stopped container can be reached.
    pub fn unreachable_hosts(&self) -> Vec<&str> {
        let is_stopped = |name: &str| self.containers().any(|(node, container)| node == name && container.is_stopped());
        let unreached =
            self.gaps.iter().filter(|gap| matches!(gap.kind, GapKind::Unreachable(_) | GapKind::PodNotCreated));
        unreached.map(|gap| gap.node.as_str()).filter(|name| !is_stopped(name)).collect()
    }

    /// Returns refusals that apply whatever the logs and state files show: the log of a node outside `excluded` was not
    /// collected, or a primary component is still running.
    pub fn bootstrap_refusals(&self, excluded: &[NodeId]) -> impl Iterator<Item = Refusal> {
        // A pod that does not exist has no log. The decision asks for the position of its volume instead.
        let is_stopped = |name: &str| self.containers().any(|(node, container)| node == name && container.is_stopped());
        let uncollected = self
            .gaps
            .iter()
            .filter(move |gap| !excluded.contains(&NodeId::new(&gap.node)))
            .filter(move |gap| gap.finding().is_some() && !is_stopped(&gap.node))
            .map(|gap| {
                Refusal::new(
                    format!("the log of {} was not collected, so the node may be running or have more data", gap.node),
                    "its log and its grastate.dat",
                )
            });
        let still_running = self.primary_statuses().take(1).map(|status| {
            Refusal::new(
                format!("{} shows a primary component, which the other nodes can join", status.input),
                "fresh copies of the files",
            )
        });
        uncollected.chain(still_running)
    }

    /// Builds the effective configuration of each node from its option files. The returned names are made distinct.
    pub fn configured_nodes(&self, logs: &[Log]) -> Vec<NodeConfig> {
        let mut nodes = Vec::from_iter(self.configurations.iter().map(|files| self.configured_node(files, logs)));
        nodes.sort_by(|left, right| left.name.cmp(&right.name));
        disambiguate_names(nodes)
    }

    /// Builds the effective configuration of one node.
    pub(super) fn configured_node(&self, files: &NodeOptionFiles, logs: &[Log]) -> NodeConfig {
        let for_series =
            |series: Option<&str>| NodeConfig::new(files.node.as_deref(), files.configuration.clone(), series);
        let mut node = for_series(None);
        // The series determines the valid options, and which option groups, such as `[mariadb-10.11]`, apply.
        let installed = self.options.installed_series.filter(|_| files.is_local);
        if let Some(series) =
            self.options.server_series.or(installed).or_else(|| self.observed_series(&node.name, logs))
        {
            node = for_series(Some(&series.to_string()));
        }
        if self.options.server_series.or(installed).is_none() {
            node.product = self.observed_product(&node.name, logs).or(node.product);
        }
        node.is_local = files.is_local;
        node.host = Arc::clone(&files.host);
        node.with_group_suffix()
    }

    /// Returns the release series of a node according to its log. Without one, returns the series of the other logs and
    /// the status snapshots if they agree.
    fn observed_series(&self, name: &str, logs: &[Log]) -> Option<Series> {
        let series_of = |log: &Log| log.facts.get(LogFact::ServerVersion)?.parse::<Series>().ok();
        if let Some(own) = logs.iter().filter(|log| log.name() == name).find_map(series_of) {
            return Some(own);
        }
        let mut observed: BTreeSet<Series> = logs.iter().filter_map(series_of).collect();
        for snapshot in self.statuses.iter().flat_map(|status| parse_snapshots(&status.text)) {
            observed.extend(snapshot.text("version").and_then(|version| version.parse::<Series>().ok()));
        }
        observed.first().copied().filter(|_| observed.len() == 1)
    }

    /// Returns the product that the log or the status of a node shows.
    fn observed_product(&self, name: &str, logs: &[Log]) -> Option<Product> {
        if let Some(product) = logs.iter().filter(|log| log.name() == name).find_map(product_of_log) {
            return Some(product);
        }
        let own = self.statuses.iter().filter(|status| status.node.as_deref() == Some(name));
        own.flat_map(|status| parse_snapshots(&status.text))
            .find_map(|snapshot| product_of_version(snapshot.text("version")?))
    }

    /// Returns all host names and addresses that the certificate of `node` should cover.
    pub fn certificate_hosts(&self, node: &NodeConfig, host_env: &dyn HostEnv) -> Vec<String> {
        tls::nodes::all_hosts(node, self.options.extra_hosts.iter().cloned().chain(host_env.host_name(node)))
    }

    /// Returns the TLS files of all nodes, and adds those that are on another host to `missing`.
    pub(super) fn tls_files(
        &self,
        nodes: &[NodeConfig],
        host_env: &dyn HostEnv,
        missing: &mut Vec<MissingEvidence>,
    ) -> Vec<TlsFileSet> {
        let mut tls_files = self.tls.clone();
        for node in nodes {
            for files in tls::nodes::load_file_sets(node, &self.certificate_hosts(node, host_env), |path| {
                host_env.tls_file(node, Path::new(path))
            }) {
                match files {
                    Ok(files) => tls_files.push(files),
                    Err(certificate) => missing.push(missing_files_note(node, &certificate)),
                }
            }
        }

        for (node, reason) in tls::nodes::remove_unusable_descriptions(&mut tls_files) {
            let what = printable(format!("a new bundle with the TLS files of {node}").as_bytes());
            missing.push(MissingEvidence { what, why: format!("{reason}, so its certificates were not checked") });
        }
        tls_files
    }

    /// Parses the status inputs and assigns them to nodes, using the names, addresses and UUIDs from logs and option
    /// files.
    pub(crate) fn status_by_node(
        &self,
        logged_nodes: &[galera_rca_document::NodeInfo],
        nodes: &[NodeConfig],
    ) -> StatusByNode {
        let from_logs = logged_nodes.iter().map(|node| KnownNode {
            name: node.name.to_string(),
            host: node.address.as_deref().map(|address| host_of(address).to_owned()),
            uuids: node.uuids.clone(),
        });
        let from_files = nodes.iter().map(|node| KnownNode {
            name: node.name.clone(),
            host: node.address().map(|member| member.host),
            uuids: Vec::new(),
        });
        let known: Vec<KnownNode> = from_logs.chain(from_files).collect();
        StatusByNode::new(&self.statuses, &known)
    }
}

/// Returns whether the model has found a snapshot to be older than the log, so that it does not show a present fault.
fn is_outdated(snapshot: &StatusSnapshot, model: &ClusterModel<'_>) -> bool {
    let mut conflicts = model.nodes().filter(|node| node.name == snapshot.node).filter_map(|node| node.live.conflict);
    conflicts.any(|conflict| !conflict.is_snapshot_newer)
}

/// Appends the path of the first option file to the names of nodes that share a name.
fn disambiguate_names(mut nodes: Vec<NodeConfig>) -> Vec<NodeConfig> {
    let names: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
    for node in &mut nodes {
        let is_duplicate = names.iter().filter(|name| **name == node.name).count() > 1;
        let is_unnamed_among_others = node.name == UNNAMED_NODE && names.len() > 1;
        if let Some(file) = node.configuration.files.first().filter(|_| is_duplicate || is_unnamed_among_others) {
            node.name = format!("{} ({})", node.name, file.path);
        }
    }
    nodes
}
