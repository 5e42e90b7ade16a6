//! Analyzes all inputs other than logs: option files, status snapshots, state files and TLS files.
//!
//! [`NodeFiles::check`] runs the checks, with the cluster model as context. Files that are not available are listed as
//! missing evidence.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use chrono::{DateTime, TimeDelta, Utc};
use galera_rca_document::printable::printable;
use galera_rca_document::startup::StartupForecast;
use galera_rca_document::{InputSummary, MissingEvidence, OptionFilePatch, Source};
use galera_rca_log::parse::version::Series;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::id::host_of;
use galera_rca_model::ids::logs_with_ids;
use galera_rca_model::log::{Log, UNNAMED_NODE};
use galera_rca_node::catalog::Catalog;
use galera_rca_node::container::{Container, DescriptionLine};
use galera_rca_node::sst_account::SstAccount;
use galera_rca_node::state_file::{NIL_STATE_UUID, SavedView};
pub use galera_rca_node::status::StatusInput;
use galera_rca_node::status::{StatusSnapshot, parse_snapshots};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::tables::stall::StallRuleSet;
use galera_rca_rules::tables::{Release, StartupOutcome};

use super::gaps::{CollectionGap, GapKind};
use super::status::attribution::StatusByNode;
use super::status::names::KnownNode;
use super::status::{self, NodePosition, STATUS_FORMAT};
use super::{
    CheckFinding, CheckedFindings, NodeConfig, container, divergence, durability, layout, live, pacemaker, release,
    settings, startup, to_finding, upgrade,
};
use crate::check::setting_differences::Difference;
use crate::write::history::node_name;
use galera_rca_model::platform::container_platforms;
use galera_rca_plan::bootstrap::Refusal;
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use galera_rca_readiness::configuration::{self, GcacheTargets};
use galera_rca_readiness::corrections::build_patch;
use galera_rca_readiness::tls::{self, CollectedTls, TlsEvidence, TlsFile, TlsFileSet, TrustTable, ValidityWindow};
pub use galera_rca_readiness::{HostEnv, NodeOptionFiles};
use galera_rca_readiness::{Readiness, backup_filter, cluster, joining, volumes, with_hidden_obstacles};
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
    /// Runs all checks. `differences` are the settings that differ and explain no fault, and `operations` are those that
    /// have failed.
    pub(crate) fn check(
        &self,
        evidence: &super::NodeEvidence<'_>,
        differences: &[Difference],
        operations: &[FailedOperation<'_>],
        model: &ClusterModel<'_>,
    ) -> CheckedFindings<'static> {
        let (nodes, by_node, host_env) = (evidence.configurations(), &evidence.statuses, evidence.host_env);
        let (logs, snapshots) = (model.logs(), &by_node.snapshots);
        let write_rate = status::write_rate(snapshots, self.options.interval);
        let targets = GcacheTargets { downtime: self.options.downtime, write_rate };

        let mut findings = self.configuration_findings(nodes, targets, differences, by_node, model);
        let corrections = nodes.iter().filter_map(|node| build_patch(node, targets)).collect();
        let mut report = FileReport { corrections, ..FileReport::default() };

        let mut observed = self.status_findings(nodes, snapshots, model);
        let failures = container::failures(model);
        report.has_server_data = !failures.is_empty() || !snapshots.is_empty();
        observed.extend(self.gap_findings(nodes, model));
        observed.extend(failures);
        observed.extend(pacemaker::findings(model));

        let missing = &mut report.missing;
        missing.extend(self.missing_inputs(nodes, model));
        if let Some(release) = self.options.upgrade_to {
            let (obstacles, unverified) = upgrade::findings(release, nodes, logs, snapshots);
            findings.extend(obstacles);
            missing.extend(unverified);
        }

        let tls_files = self.tls_files(if self.options.only_obstacles { &[] } else { nodes }, host_env, missing);
        let now = self.collection_time().or(self.options.now);
        let (tls_findings, trust) = self.check_tls(&tls_files, nodes, snapshots, now, model, missing);
        findings.extend(tls_findings);
        missing.dedup();
        report.tls = trust.channels.iter().any(|channel| channel.has_refusal()).then(|| trust.clone());

        joining::add_causes_of_errors(&mut findings, nodes, operations, model);
        nodes.iter().for_each(|node| configuration::share_pasted_provider_options(node, &mut findings));
        report.inputs = nodes.iter().flat_map(option_file_inputs).chain(tls_inputs(&tls_files)).collect();
        report.has_server_data |= report.inputs.iter().any(|input| input.lines > 0);
        report.inputs.extend(self.statuses.iter().map(|status| summarize_status(status, by_node)));

        let has_forecasts = self.options.forecasts_startup && self.options.upgrade_to.is_none() && self.tls.is_empty();
        if has_forecasts {
            findings.extend(release::findings(self, nodes, logs, snapshots));
        }
        let platforms = self.container_platforms(logs, snapshots);
        for finding in findings.iter_mut().chain(&mut observed) {
            finding.containers.clone_from(&platforms);
        }

        let readiness = Readiness::evaluate(findings.iter_mut().chain(&mut observed), nodes, trust, model);
        if has_forecasts {
            let has_observations = !logs.is_empty() || !snapshots.is_empty();
            add_forecasts(&mut report, nodes, &[findings.as_slice(), &observed].concat(), has_observations);
        }

        findings.retain(|finding| finding.obstacle.is_some() || finding.prevents_start || !self.options.only_obstacles);
        let configured = findings.into_iter().filter_map(|finding| to_finding(finding, Source::Check));
        let observed = observed.into_iter().filter_map(|finding| to_finding(finding, Source::Status));
        CheckedFindings { findings: configured.chain(observed).collect(), readiness, files: report }
    }

    /// Returns the findings about how the nodes, their volumes and their containers are configured.
    pub(super) fn configuration_findings(
        &self,
        nodes: &[NodeConfig],
        targets: GcacheTargets,
        differences: &[Difference],
        by_node: &StatusByNode,
        model: &ClusterModel<'_>,
    ) -> Vec<CheckFinding> {
        let snapshots = &by_node.snapshots;
        let mut of_members = snapshots.clone();
        for node in model.nodes().filter(|node| model.is_bootstrapped_by_mistake(node)) {
            of_members.retain(|snapshot| snapshot.node != node.name);
        }

        let mut findings =
            with_hidden_obstacles(nodes, |nodes| self.option_findings(nodes, targets, &of_members, model));
        let unreached = Vec::from_iter(self.gaps.iter().filter_map(CollectionGap::unreached_host));
        joining::add_network_fault(&mut findings, nodes, &unreached, model);
        findings.extend(settings::findings(differences));
        findings.extend(volumes::findings(&by_node.activities, nodes, model));

        // Logs and status snapshots also show the members that the address list leaves out.
        if model.logs().is_empty() && snapshots.is_empty() {
            findings.extend(cluster::check_two_nodes(nodes));
        }
        let arbitrators = model.nodes().filter(|node| node.is_arbitrator && node.open_outage().is_none()).count();
        findings.extend(layout::findings(nodes, arbitrators));

        findings.extend(divergence::findings(nodes));
        findings.extend(durability::finding(self, nodes, snapshots));
        findings.extend(container::risks(model, nodes));
        findings
    }

    /// Runs the checks of the options in which one obstacle can hide another.
    fn option_findings(
        &self,
        nodes: &[NodeConfig],
        targets: GcacheTargets,
        member_snapshots: &[StatusSnapshot],
        model: &ClusterModel<'_>,
    ) -> Vec<CheckFinding> {
        let mut findings = Vec::from_iter(nodes.iter().flat_map(|node| configuration::findings(node, targets)));
        findings.extend(cluster::findings(nodes, member_snapshots, model.last_cluster_name()));
        findings.extend(backup_filter::findings(nodes));
        joining::add_findings(&mut findings, nodes, &self.sst_accounts(nodes), model);
        findings
    }

    /// Returns the faults that the status snapshots show.
    fn status_findings(
        &self,
        nodes: &[NodeConfig],
        snapshots: &[StatusSnapshot],
        model: &ClusterModel<'_>,
    ) -> Vec<CheckFinding> {
        let stopped = if snapshots.is_empty() { Vec::new() } else { self.stopped_positions(model) };
        let current = Vec::from_iter(snapshots.iter().filter(|snapshot| !is_outdated(snapshot, model)).cloned());

        let mut findings = status::findings(&current, &stopped);
        findings.retain_mut(|finding| status::qualify_standalone(finding, nodes, model));
        if self.options.forecasts_startup && model.is_before_first_bootstrap() {
            findings.clear();
        }

        // Logs that show this UUID also show whether the nodes have received an SST since, which a snapshot does not.
        if !model.has_view_without_position() {
            findings.extend(status::cluster::check_nil_state_uuid(snapshots));
        }
        findings
    }

    /// Returns the faults that have kept `collect` from fetching something.
    fn gap_findings(&self, nodes: &[NodeConfig], model: &ClusterModel<'_>) -> Vec<CheckFinding> {
        // The state of a container that has never run already says why it has no log.
        let unexplained = self.gaps.iter().filter(|gap| !self.has_never_run(&gap.node));
        let mut findings = Vec::from_iter(unexplained.filter_map(CollectionGap::finding));
        findings.extend(super::gaps::frozen_servers(&self.gaps, nodes, model));
        findings
    }

    /// Returns whether `node` has a stopped container that has never exited.
    fn has_never_run(&self, node: &str) -> bool {
        self.containers()
            .any(|(name, container)| name == node && container.is_stopped() && container.last_exit.is_none())
    }

    /// Lists the files, logs and snapshots that were not provided or could not be collected.
    fn missing_inputs(&self, nodes: &[NodeConfig], model: &ClusterModel<'_>) -> Vec<MissingEvidence> {
        let mut missing = Vec::from_iter(nodes.iter().flat_map(missing_includes));
        missing.extend(nodes.iter().filter_map(missing_networks));
        missing.extend(live::conflicts(model));
        missing.extend(container::unread_logs(model));

        for gap in self.gaps.iter().filter(|gap| gap.finding().is_none() && !gap.is_server_stopped()) {
            missing.push(MissingEvidence {
                what: printable(format!("what could not be collected from {}", gap.node).as_bytes()),
                why: printable(gap.text.as_bytes()),
            });
        }
        missing
    }

    /// Checks the TLS settings and `files` at the time `now`, or else at the end of the logs. If the date is unknown, it is
    /// added to `missing` and the files are skipped.
    pub(super) fn check_tls(
        &self,
        files: &[TlsFileSet],
        nodes: &[NodeConfig],
        snapshots: &[StatusSnapshot],
        now: Option<DateTime<Utc>>,
        model: &ClusterModel<'_>,
        missing: &mut Vec<MissingEvidence>,
    ) -> (Vec<CheckFinding>, TrustTable) {
        let end_of_logs = || Some(model.logs().iter().filter_map(Log::utc_end_time).max()?.and_utc());
        let now = now.or_else(end_of_logs);
        if now.is_none() && !files.is_empty() {
            missing.push(MissingEvidence {
                what: "the current date".to_owned(),
                why: "certificates cannot be checked without it".to_owned(),
            });
        }

        for note in files.iter().flat_map(unchecked_files) {
            if !missing.contains(&note) {
                missing.push(note);
            }
        }

        let (files, collected) = if now.is_some() { (files, &self.collected_tls[..]) } else { Default::default() };
        let evidence = TlsEvidence { files, configurations: nodes, collected, snapshots, model };
        let window = ValidityWindow { now: now.unwrap_or_default(), min_validity: self.options.min_validity };
        tls::nodes::analyze(evidence, window)
    }

    /// Returns the account in the `wsrep_sst_auth` of each node for which a catalog or a description has it.
    fn sst_accounts<'a>(&self, nodes: &'a [NodeConfig]) -> Vec<(&'a str, SstAccount)> {
        let mut accounts = Vec::new();
        for node in nodes {
            let Some(user) = node.sst_user() else { continue };
            let described = self.described_accounts.iter().find(|(name, own)| *name == node.name && own.user == user);
            let account = match self.catalogs.iter().find(|(name, _)| *name == node.name) {
                Some((_, catalog)) => SstAccount::from_catalog(catalog, user),
                None => described.map(|(_, account)| account.clone()),
            };
            accounts.extend(account.map(|account| (node.name.as_str(), account)));
        }
        accounts
    }

    /// Returns the time of the collection. It is the median of the hosts, so that one wrong clock does not matter.
    fn collection_time(&self) -> Option<DateTime<Utc>> {
        let mut times = Vec::new();
        for observation in &self.observations {
            if let LiveFact::Collection(collection) = &observation.fact {
                times.extend(collection.at.map(|time| time.utc_or_local().and_utc()));
            }
        }
        times.sort();
        times.get(times.len() / 2).copied()
    }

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
        container_platforms(logs, &containers, versions.any(|version| !version.contains("MariaDB")))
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
            self.gaps.iter().filter(|gap| matches!(gap.kind, GapKind::Unreachable | GapKind::PodNotCreated));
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

    /// Returns the positions of stopped nodes, from their `grastate.dat` or else from their logs.
    fn stopped_positions(&self, model: &ClusterModel<'_>) -> Vec<NodePosition> {
        let clean = self.state_files.iter().filter(|file| file.state.seqno >= 0 && file.state.uuid != NIL_STATE_UUID);
        let mut positions: Vec<NodePosition> = clean
            .map(|file| NodePosition {
                node: file.node_name.clone(),
                uuid: file.state.uuid.clone(),
                seqno: file.state.seqno,
            })
            .collect();

        for (id, log) in logs_with_ids(model.logs()).filter(|(id, _)| model.server_exit(&[*id]).is_some()) {
            let node = node_name(log);
            if let Some(stored) = model.final_position(&[id]).stored
                && positions.iter().all(|known| known.node != node)
            {
                positions.push(NodePosition { node, uuid: stored.gtid.uuid.to_string(), seqno: stored.gtid.seqno });
            }
        }
        positions
    }
}

/// Returns whether the model has found a snapshot to be older than the log, so that it does not show a present fault.
fn is_outdated(snapshot: &StatusSnapshot, model: &ClusterModel<'_>) -> bool {
    let mut conflicts = model.nodes().filter(|node| node.name == snapshot.node).filter_map(|node| node.live.conflict);
    conflicts.any(|conflict| !conflict.is_snapshot_newer)
}

/// Adds the startup forecast of each node to `report`. If the input shows what the servers really do
/// (`has_observations`), that is the better headline, so only a certain failure is added, except for a collection.
fn add_forecasts(report: &mut FileReport, nodes: &[NodeConfig], findings: &[CheckFinding], has_observations: bool) {
    for node in nodes {
        let forecast = startup::forecast(node, nodes, findings);
        // Almost nothing was checked on a server without Galera, so it must not be called healthy.
        let is_unchecked = !node.is_galera_enabled()
            && forecast.as_ref().is_none_or(|forecast| forecast.outcome != StartupOutcome::Standalone);
        report.is_inconclusive |= is_unchecked;

        let forecast = forecast.filter(|forecast| {
            !has_observations || node.is_collected() || forecast.outcome >= StartupOutcome::Standalone
        });
        let is_malformed = node.configuration.problems.iter().any(|problem| problem.fatal);
        let is_not_galera = forecast.as_ref().is_some_and(|forecast| forecast.outcome == StartupOutcome::NotGalera);
        if is_unchecked && !is_malformed && !is_not_galera {
            report.missing.push(MissingEvidence {
                what: printable(format!("the Galera settings of {}", node.name).as_bytes()),
                why: "these files do not enable Galera, so the cluster settings were not checked".to_owned(),
            });
        }
        report.startup.extend(forecast);
    }
    report.startup.sort_by_key(|forecast| Reverse(forecast.outcome));
}

/// Returns the entry for the document's list of inputs.
fn summarize_status(status: &StatusInput, by_node: &StatusByNode) -> InputSummary {
    let nodes: Vec<&str> =
        by_node.nodes_by_input.get(&status.input).into_iter().flatten().map(String::as_str).collect();
    InputSummary {
        node: printable(nodes.join(", ").as_bytes()),
        name: printable(status.input.as_bytes()),
        format: STATUS_FORMAT.to_owned(),
        lines: status.text.lines().count() as u64,
        bytes: status.text.len() as u64,
        ..InputSummary::default()
    }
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

/// Lists the included option files that were not provided, and whose settings are therefore unknown.
pub(super) fn missing_includes(node: &NodeConfig) -> impl Iterator<Item = MissingEvidence> {
    node.configuration.not_provided.iter().map(|path| {
        if node.is_local {
            return missing_privilege(path);
        }
        MissingEvidence {
            what: printable(format!("all files in {path} on {}", node.name).as_bytes()),
            why: "an option file loads them, so they may override the settings found so far".to_owned(),
        }
    })
}

fn missing_privilege(path: &str) -> MissingEvidence {
    MissingEvidence {
        what: printable(format!("access to {path}").as_bytes()),
        why: "you may not read it, so it was not checked; run the command with sudo".to_owned(),
    }
}

/// Returns a note if the firewall of a node cannot be checked, as in a bundle of version 0.6.0.
fn missing_networks(node: &NodeConfig) -> Option<MissingEvidence> {
    node.host.lacks_address_networks().then(|| MissingEvidence {
        what: printable(format!("a new bundle with the host facts of {}", node.name).as_bytes()),
        why: "the description of its redacted addresses is missing or damaged, so its firewall was not checked"
            .to_owned(),
    })
}

/// Lists what cannot be checked in a set of TLS files, for lack of a privilege or of the CA file.
fn unchecked_files(files: &TlsFileSet) -> Vec<MissingEvidence> {
    let all = [&files.certificate].into_iter().chain(&files.key).chain(&files.ca_file);
    let mut notes = Vec::from_iter(all.filter(|file| file.needs_privilege()).map(|file| missing_privilege(&file.path)));
    if files.is_ca_omitted {
        notes.push(MissingEvidence {
            what: printable(format!("the CA file for {}", files.certificate.path).as_bytes()),
            why: "without --ca, the chain was not checked".to_owned(),
        });
    }
    notes
}

fn missing_files_note(node: &NodeConfig, certificate: &str) -> MissingEvidence {
    let what = format!("the TLS files of {}", node.name);
    let why = format!(
        "{certificate} is not on this host; copy it next to the option file, or run galera-rca check on the node"
    );
    MissingEvidence { what: printable(what.as_bytes()), why: printable(why.as_bytes()) }
}

/// Returns the readable TLS files, each once, as entries for the document's list of inputs.
fn tls_inputs(files: &[TlsFileSet]) -> Vec<InputSummary> {
    let mut inputs: Vec<InputSummary> = Vec::new();
    for set in files {
        for file in [Some(&set.certificate), set.key.as_ref(), set.ca_file.as_ref()].into_iter().flatten() {
            let name = printable(file.input.as_bytes());
            let Some(text) = file.content.as_ref().ok().filter(|_| !inputs.iter().any(|input| input.name == name))
            else {
                continue;
            };
            inputs.push(InputSummary {
                name,
                node: printable(set.node.as_bytes()),
                format: galera_rca_document::PEM_FORMAT.to_owned(),
                lines: text.iter().filter(|byte| **byte == b'\n').count() as u64,
                bytes: text.len() as u64,
                ..InputSummary::default()
            });
        }
    }
    inputs
}

/// Returns the option files of a node as entries for the document's list of inputs.
fn option_file_inputs(node: &NodeConfig) -> impl Iterator<Item = InputSummary> {
    node.configuration.files.iter().map(|file| InputSummary {
        name: printable(file.path.as_bytes()),
        node: printable(node.name.as_bytes()),
        format: "option file".to_owned(),
        lines: file.lines,
        bytes: file.bytes,
        ..InputSummary::default()
    })
}
