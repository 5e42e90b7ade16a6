//! Runs the checks of the files, with the cluster model as context.

use super::inputs::option_file_inputs;
use super::inputs::summarize_status;
use super::inputs::tls_inputs;
use super::inputs::unchecked_files;
use super::{FileReport, NodeFiles, is_outdated};
use crate::check::gaps::CollectionGap;
use crate::check::setting_differences::Difference;
use crate::check::status::attribution::StatusByNode;
use crate::check::status::{self, NodePosition};
use crate::check::{
    CheckFinding, CheckedFindings, NodeConfig, container, divergence, durability, layout, pacemaker, release, settings,
    startup, to_finding, upgrade,
};
use crate::write::history::node_name;
use chrono::{DateTime, Utc};
use galera_rca_document::printable::printable;
use galera_rca_document::{MissingEvidence, Source};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_model::cluster::live::LiveFact;
use galera_rca_model::ids::logs_with_ids;
use galera_rca_model::log::Log;
use galera_rca_node::sst_account::SstAccount;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_readiness::configuration::{self, GcacheTargets};
use galera_rca_readiness::corrections::build_patch;
use galera_rca_readiness::product::retain_applicable;
use galera_rca_readiness::tls::{self, TlsEvidence, TlsFileSet, TrustTable, ValidityWindow};
use galera_rca_readiness::{Readiness, backup_filter, cluster, joining, volumes, with_hidden_obstacles};
use galera_rca_rules::tables::StartupOutcome;
use std::cmp::Reverse;

impl NodeFiles {
    /// Runs all checks. `differences` are the settings that differ and explain no fault, and `operations` are those that
    /// have failed.
    pub(crate) fn check(
        &self,
        evidence: &crate::check::NodeEvidence<'_>,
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
        retain_applicable(&mut findings, nodes);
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
    pub(in crate::check) fn configuration_findings(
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
        retain_applicable(&mut findings, nodes);
        container::remove_generated_settings(&mut findings, model);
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
        findings.extend(crate::check::gaps::frozen_servers(&self.gaps, nodes, model));
        findings
    }

    /// Returns whether `node` has a stopped container that has never exited.
    fn has_never_run(&self, node: &str) -> bool {
        self.containers()
            .any(|(name, container)| name == node && container.is_stopped() && container.last_exit.is_none())
    }

    /// Checks the TLS settings and `files` at the time `now`, or else at the end of the logs. If the date is unknown, it is
    /// added to `missing` and the files are skipped.
    pub(in crate::check) fn check_tls(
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
            let has_own_scope = node.is_collected() || node.other_product().is_some();
            !has_observations || has_own_scope || forecast.outcome >= StartupOutcome::Standalone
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
