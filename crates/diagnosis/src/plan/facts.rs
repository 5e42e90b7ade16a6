//! Gathers the facts that the planner needs and that are not part of any report.

use galera_rca_document::recovery::{HostFacts, RecoveryFacts};
use galera_rca_log::parse::version::Version;
use galera_rca_model::cluster::server_logs;
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_node::status::{StatusSnapshot, parse_snapshots};

use crate::bootstrap::decision::BootstrapDecision;
use crate::check::NodeConfig;
use crate::check::gaps::NO_SERVER_PROCESS;
use crate::check::node_files::NodeFiles;
use crate::diagnose::history::node_name;
use crate::diagnose::operations::usable_directory;
use crate::diagnose::platform_detection::detect_platform;

/// Gathers the facts about each node that has a log. `decision` is needed only if no node is serving.
pub fn gather(
    logs: &[Log],
    files: &NodeFiles,
    configurations: &[NodeConfig],
    decision: Option<&BootstrapDecision>,
) -> RecoveryFacts {
    let mut hosts = Vec::new();
    for log in server_logs(logs) {
        let node = node_name(log);
        let configuration = configurations.iter().find(|configuration| configuration.name == log.name());
        let datadir = configuration.and_then(|files| files.server.value("datadir")).or(log.facts.get("table_dir"));
        let candidate = decision.and_then(|decision| decision.nodes.iter().find(|candidate| candidate.name == node));
        let status = latest_status(files, log.name());
        let has_no_process =
            files.gaps.iter().any(|gap| gap.node == log.name() && gap.text.contains(NO_SERVER_PROCESS));
        let version = log.facts.get("server_version").and_then(Version::parse);
        let stopped = candidate.filter(|candidate| candidate.stopped.is_some());
        let stored_seqno = stopped.and_then(|candidate| candidate.position.as_ref()).map(|position| position.seqno);
        let logged_seqno = || log.facts.get("seqno")?.parse().ok();
        hosts.push(HostFacts {
            platform: detect_platform(log),
            datadir: datadir.and_then(usable_directory),
            state_dir: log.facts.get("state_dir").and_then(usable_directory),
            may_have_provider_plugin: version.is_none_or(|version| version >= Version(11, 0, 0)),
            is_arbitrator: log.is_arbitrator(),
            live_state: if has_no_process {
                Some(OperationalState::Stopped)
            } else {
                status.as_ref().map(|status| OperationalState::from_status(|name| status.text(name)))
            },
            seqno: status
                .and_then(|status| status.seqno("wsrep_last_committed"))
                .or(stored_seqno)
                .or_else(logged_seqno),
            has_final_position: candidate.is_some_and(|candidate| {
                candidate.position.is_some() && candidate.stopped.is_some() && candidate.contradiction.is_none()
            }),
            is_marked_safe: candidate.is_some_and(|candidate| candidate.marked_safe == Some(true)),
            node,
        });
    }
    let advice = decision.map(BootstrapDecision::summary);
    let (bootstrap, reasons) = advice.map(|advice| (advice.node, advice.reasons)).unwrap_or_default();
    let bootstrap_doubts = if bootstrap.is_none() { reasons } else { Vec::new() };
    let may_lack_nodes = decision.is_some_and(|decision| decision.may_lack_nodes);
    RecoveryFacts { hosts, bootstrap, bootstrap_doubts, may_lack_nodes }
}

fn latest_status(files: &NodeFiles, node: &str) -> Option<StatusSnapshot> {
    let inputs = files.statuses.iter().filter(|status| status.node.as_deref() == Some(node));
    let mut snapshots = inputs.flat_map(|status| parse_snapshots(&status.text));
    snapshots.rfind(|snapshot| snapshot.text("wsrep_cluster_status").is_some())
}
