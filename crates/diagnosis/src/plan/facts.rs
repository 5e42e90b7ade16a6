//! Queries the cluster model for the facts that the planner needs and that are not part of any report.

use std::collections::BTreeSet;

use galera_rca_document::recovery::{Divergence, EvidenceGap, HostFacts, OperatorChoices, RecoveryFacts, UniqueData};
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::version::Version;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::history::DataHistory;
use galera_rca_model::cluster::live::ProcessProbe;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::{ClusterId, LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::STALE_LOG_MARGIN;
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_node::status::{StatusSnapshot, parse_snapshots};

use super::divergence::unique_data;
use super::unlogged::{ClusterEvidence, is_contained, is_serving, was_last_member};
use crate::bootstrap::BootstrapCandidate;
use crate::bootstrap::decision::BootstrapDecision;
use crate::check::NodeConfig;
use crate::check::gaps::UNREACHABLE_PREFIX;
use crate::check::node_files::NodeFiles;
use crate::diagnose::history::sanitize;
use crate::diagnose::operations::usable_directory;
use crate::diagnose::platform_detection::detect_platform;

/// The options that put InnoDB or Aria files outside the data directory. An SST deletes those files too.
const ENGINE_DIRECTORY_OPTIONS: [&str; 4] =
    ["aria_log_dir_path", "innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory"];

/// Everything besides the model that the facts are gathered from.
pub struct FactSources<'a> {
    pub files: &'a NodeFiles,
    pub configurations: &'a [NodeConfig],
    /// The positions in the `grastate.dat` files.
    /// Needed only if no node is serving.
    pub decision: Option<&'a BootstrapDecision>,
    /// Whether `--since` or `--until` has excluded lines.
    pub has_time_window: bool,
}

/// Gathers the facts about the cluster and each of its nodes.
pub fn gather(model: &ClusterModel<'_>, sources: &FactSources<'_>, choices: &OperatorChoices) -> RecoveryFacts {
    let mut facts = RecoveryFacts { choices: choices.clone(), ..RecoveryFacts::default() };
    let histories = model.data_histories();
    for node in model.nodes() {
        let name = sanitize(node.name);
        let data = histories.iter().find(|(cluster, _)| *cluster == node.cluster).map(|(_, history)| history);
        facts.hosts.extend(node.log.map(|log| host_facts(model, node, log, data, sources)));
        facts.containers.extend(node.live.container.map(|container| (name.clone(), container.clone())));
        if node.is_arbitrator {
            facts.arbitrators.push(name);
        } else if model.log_of(node).is_some_and(|log| !log.is_member()) {
            facts.non_members.push(name);
        }
    }
    let unreached = sources.files.gaps.iter().filter(|gap| gap.text.starts_with(UNREACHABLE_PREFIX));
    // The volume of a stopped container can be reached.
    let is_stopped =
        |name: &str| sources.files.containers().any(|(node, container)| node == name && container.is_stopped());
    let unreached = unreached.filter(|gap| !is_stopped(&gap.node));
    facts.unreachable_hosts = unreached.map(|gap| sanitize(&gap.node)).collect();

    let clusters = clusters(model, choices);
    let ballots = if model.nodes().all(is_serving) { Vec::new() } else { model.votes() };
    for (cluster, history) in histories {
        let evidence = ClusterEvidence::new(model, *cluster, history, &ballots, sources.files);
        // A node that has moved on to another cluster is judged there.
        if clusters.is_empty() || clusters.iter().any(|known| known.id == *cluster) {
            facts.unique_data.extend(unique_data(&evidence));
        }
    }
    if clusters.is_empty() {
        // A server that was never part of a cluster has not diverged from one.
        facts.unique_data.retain(|_, unique| unique.reason != Divergence::Standalone);
    }
    if clusters.len() > 1 {
        add_other_clusters(&mut facts, model, &clusters);
    }
    facts.gaps.extend(stale_logs(model, sources.files, choices).map(|node| EvidenceGap::StaleLog { node }));
    facts.gaps.extend(sources.has_time_window.then_some(EvidenceGap::TimeWindow));

    if let Some(decision) = sources.decision {
        let advice = decision.summary();
        facts.bootstrap_doubts = if advice.node.is_none() { advice.reasons } else { Vec::new() };
        (facts.bootstrap, facts.may_lack_nodes) = (advice.node, decision.may_lack_nodes);
    }
    facts
}

/// Nodes that have shared a view or a history, directly or through other nodes.
struct Cluster<'a> {
    /// The id under which the model lists the nodes. The model also combines strangers with the same cluster name.
    id: ClusterId,
    members: BTreeSet<&'a str>,
    state_uuids: BTreeSet<&'a str>,
}

/// Returns the clusters that have a history. A log counts only if its node has no later one in another cluster.
fn clusters<'a>(model: &ClusterModel<'a>, choices: &OperatorChoices) -> Vec<Cluster<'a>> {
    let logs = model.logs();
    let mut clusters: Vec<Cluster<'a>> = Vec::new();
    for log in logs.iter().filter(|log| log.is_member() && !choices.without.contains(&sanitize(log.name()))) {
        let is_later = |other: &Log| other.name() == log.name() && other.end_time() > log.end_time();
        if logs.iter().any(|other| other.cluster != log.cluster && is_later(other)) {
            continue;
        }
        let mut members: BTreeSet<&'a str> = log.identity.member_names();
        members.insert(log.name());
        members.extend(log.identity.own_name());
        let state_uuids = log.facts.get(LogFact::StateUuid).into_iter().collect();
        let mut own = Cluster { id: log.cluster, members, state_uuids };
        let mut others = Vec::new();
        for other in clusters {
            let is_related =
                !other.members.is_disjoint(&own.members) || !other.state_uuids.is_disjoint(&own.state_uuids);
            if other.id == own.id && is_related {
                own.members.extend(other.members);
                own.state_uuids.extend(other.state_uuids);
            } else {
                others.push(other);
            }
        }
        others.push(own);
        clusters = others;
    }
    clusters.retain(|cluster| cluster.state_uuids.iter().any(|uuid| *uuid != NIL_STATE_UUID));
    clusters
}

/// Records that the logs are from several clusters. If these have the same name, they may be meant to be one, and
/// `--keep` then says which of them the others must join.
fn add_other_clusters(facts: &mut RecoveryFacts, model: &ClusterModel<'_>, clusters: &[Cluster<'_>]) {
    let logs = model.logs().iter().filter(|log| log.is_member());
    let names: BTreeSet<&str> = logs.filter_map(|log| log.facts.get(LogFact::ClusterName)).collect();
    let have_same_name = names.len() <= 1;
    let mut lists: Vec<Vec<String>> = Vec::new();
    for cluster in clusters {
        let nodes = model.nodes_of(cluster.id).filter(|node| cluster.members.contains(node.name));
        lists.push(nodes.map(|node| sanitize(node.name)).collect());
    }
    let Some(keep) = facts.choices.keep.clone().filter(|_| have_same_name) else {
        facts.gaps.push(EvidenceGap::SeveralClusters { clusters: lists, have_same_name });
        return;
    };
    for (side, nodes) in lists.iter().enumerate().filter(|(_, nodes)| !nodes.contains(&keep)) {
        // These numbers must differ from those that the history of a cluster gives to its sides.
        let side = usize::MAX / 2 + side;
        let other = UniqueData { reason: Divergence::OtherHistory, is_contested: true, side, table: None };
        for node in nodes {
            facts.unique_data.entry(node.clone()).or_insert_with(|| other.clone());
        }
    }
}

/// Iterates over the nodes that a peer saw as a member after their logs end. A node on which `collect` has queried the
/// server or its processes has current evidence even so.
fn stale_logs(model: &ClusterModel<'_>, files: &NodeFiles, choices: &OperatorChoices) -> impl Iterator<Item = String> {
    let mut stale = Vec::new();
    let clusters: BTreeSet<ClusterId> = model.logs().iter().map(|log| log.cluster).collect();
    for cluster in clusters {
        let logs: Vec<LogId> =
            logs_with_ids(model.logs()).filter(|(_, log)| log.cluster == cluster).map(|(id, _)| id).collect();
        for (name, sighting) in model.last_sightings(&logs) {
            let own_logs = model.logs().iter().filter(|log| log.name() == name && !log.event_log.events.is_empty());
            let Some(end) = own_logs.filter_map(Log::end_time).max() else { continue };
            let live = model.node(cluster, name).map(|node| &node.live);
            let is_probed = live
                .is_some_and(|live| live.present.is_some() || live.probe == Some(ProcessProbe::WritesLog))
                || files.gaps.iter().any(|gap| gap.node == name);
            let is_relevant = !model.is_arbitrator(cluster, name) && !choices.without.contains(&sanitize(name));
            if sighting.at - end > STALE_LOG_MARGIN && !is_probed && is_relevant {
                stale.push(sanitize(name));
            }
        }
    }
    stale.into_iter()
}

/// Gathers the facts about a node, whose most recent server log is `id`. `data` is the history of its cluster's data.
fn host_facts(
    model: &ClusterModel<'_>,
    history: &NodeHistory<'_>,
    id: LogId,
    data: Option<&DataHistory>,
    sources: &FactSources<'_>,
) -> HostFacts {
    let log = &model.logs()[id];
    let node = sanitize(log.name());
    let options = sources.configurations.iter().find(|configuration| configuration.name == log.name());
    let option = |name: &str| options?.server.value(name);
    let datadir = option("datadir").or(log.facts.get(LogFact::TableDir)).and_then(usable_directory);
    let mut other_directories = Vec::new();
    for path in ENGINE_DIRECTORY_OPTIONS.into_iter().filter_map(option) {
        other_directories.extend(directory_outside(datadir.as_deref(), path));
    }
    other_directories.dedup();

    let candidate =
        sources.decision.and_then(|decision| decision.nodes.iter().find(|candidate| candidate.name == node));
    let stopped = candidate.filter(|candidate| candidate.stopped.is_some());
    let stored_seqno = stopped.and_then(|candidate| candidate.position.as_ref()).map(|position| position.seqno);
    let saved_seqno = || {
        let saved = model.saved_positions().iter().find(|saved| saved.node == log.name())?;
        Some(saved.gtid.seqno).filter(|seqno| *seqno >= 0)
    };
    let final_seqno = history.live.status().and_then(|status| status.seqno).or(stored_seqno).or_else(saved_seqno);
    let logged_seqno = || log.facts.get(LogFact::Seqno)?.parse().ok();
    // Of the snapshots that `collect` takes, only the first has the variables.
    let variables = latest_snapshot_with(sources.files, log.name(), "wsrep_desync");
    let live_state = match history.live.status().map(|status| status.state) {
        _ if history.live.is_not_running() => Some(OperationalState::Down),
        // The answer to a query proves the membership that `Running` in a log only suggests.
        Some(OperationalState::Running) => Some(OperationalState::Synced),
        state => state,
    };

    let mut runs = log.processes.iter().rev().filter(|process| !process.is_auxiliary());
    let (last_run, previous_run) = (runs.next(), runs.next());
    let is_silent = history.log.is_some_and(|id| model.silent_end(id).is_some());
    let current_start =
        last_run.filter(|run| run.start_seen && !run.synced && run.ending == ProcessEnding::Running && !is_silent);
    let has_crashed = |ending| !matches!(ending, ProcessEnding::Shutdown | ProcessEnding::Abort);
    // Lines before the first start line, such as those of an entrypoint, do not show that a member ran.
    let has_restored_view = log.last_process_events().any(|timed| matches!(timed.event, Event::ViewRestored));
    let waits_for_saved_view = current_start.is_some_and(|run| run.availability.awaits_first_primary)
        && previous_run
            .is_some_and(|run| has_crashed(run.ending) && (run.synced || (!run.start_seen && has_restored_view)));
    let version = log.facts.get(LogFact::ServerVersion).and_then(Version::parse);
    HostFacts {
        platform: detect_platform(log),
        datadir,
        state_dir: log.facts.get(LogFact::StateDir).and_then(usable_directory),
        other_directories,
        may_have_provider_plugin: version.is_none_or(|version| version >= Version(11, 0, 0)),
        live_state,
        is_desync_on: variables
            .as_ref()
            .and_then(|status| status.text("wsrep_desync"))
            .map(|value| matches!(value, "ON" | "1")),
        seqno: final_seqno.or_else(logged_seqno),
        is_seqno_current: final_seqno.is_some(),
        is_data_in_cluster: data.is_some_and(|data| is_contained(data, history.name)),
        was_last_member: was_last_member(model, history, sources.files),
        runs_standalone: history.present_state() == Some(OperationalState::Standalone),
        is_unit_inactive: history.live.unit.is_some_and(|(unit, _)| !unit.is_active),
        position: candidate.and_then(BootstrapCandidate::final_position),
        provider: log.facts.get(LogFact::Provider).and_then(usable_directory),
        has_tried_bootstrap: has_tried_bootstrap(log),
        has_interrupted_sst_script: has_interrupted_sst_script(log),
        has_final_position: stopped
            .is_some_and(|candidate| candidate.position.is_some() && candidate.contradiction.is_none()),
        has_older_data_than_log: stopped.is_some_and(|candidate| {
            candidate.contradiction.is_some() && stored_seqno.is_some() && stored_seqno < candidate.at_least
        }),
        is_position_recovered: stopped
            .and_then(|candidate| candidate.position.as_ref())
            .is_some_and(|position| !position.clean),
        ends_with_recovery: log.processes.last().is_some_and(|process| process.ending == ProcessEnding::Recovery),
        is_marked_safe: candidate.is_some_and(|candidate| candidate.marked_safe == Some(true)),
        has_left_cleanly: last_run.is_some_and(|run| run.ending == ProcessEnding::Shutdown),
        is_starting: current_start.is_some(),
        waits_for_saved_view,
        started_with_position: waits_for_saved_view && model.final_position(&[id]).stored.is_some(),
        node,
    }
}

/// Returns whether the server has not been Synced since it last started an SST script. The script creates its PID file
/// before the transfer is requested.
fn has_interrupted_sst_script(log: &Log) -> bool {
    let last_script = log.event_log.events.iter().rev().find(|timed| matches!(timed.event, Event::SstRun { .. }));
    let Some(script) = last_script else { return false };
    !log.processes.iter().skip(script.process.saturating_sub(log.dropped_processes)).any(|process| process.synced)
}

/// Returns whether the last start in a log was a bootstrap, or was refused as one.
fn has_tried_bootstrap(log: &Log) -> bool {
    let last_error = log.last_process().and_then(|process| process.first_error.as_ref());
    let last_connection = log.event_log.events.iter().rev().find_map(|timed| match timed.event {
        Event::Bootstrapping { .. } => Some(true),
        Event::Connecting { .. } => Some(false),
        _ => None,
    });
    last_connection == Some(true)
        || last_error.is_some_and(|line| String::from_utf8_lossy(&line.text).contains("may not be safe to bootstrap"))
}

/// Returns the last snapshot of a node that shows its Galera status.
pub(super) fn latest_status(files: &NodeFiles, node: &str) -> Option<StatusSnapshot> {
    latest_snapshot_with(files, node, "wsrep_cluster_status")
}

/// Returns the last snapshot of a node that has the variable `name`.
fn latest_snapshot_with(files: &NodeFiles, node: &str, name: &str) -> Option<StatusSnapshot> {
    let inputs = files.statuses.iter().filter(|status| status.node.as_deref() == Some(node));
    let mut snapshots = inputs.flat_map(|status| parse_snapshots(&status.text));
    snapshots.rfind(|snapshot| snapshot.text(name).is_some())
}

/// Returns the absolute form of the directory `path`, unless it is in the data directory, to which it may be relative.
fn directory_outside(datadir: Option<&str>, path: &str) -> Option<String> {
    let Some(datadir) = datadir else { return usable_directory(path) };
    if path.starts_with("../") {
        // The parent is left to the kernel to resolve, because the data directory may be a symbolic link.
        usable_directory(&format!("/{}", path.trim_start_matches("../")))?;
        return Some(format!("{datadir}/{}", path.trim_end_matches('/')));
    }
    usable_directory(path).filter(|other| !format!("{other}/").starts_with(&format!("{datadir}/")))
}

#[cfg(test)]
mod tests {
    use super::directory_outside;

    #[test]
    fn relative_directories_can_be_outside_the_data_directory() {
        let outside = |path| directory_outside(Some("/srv/mysql"), path);
        assert_eq!(outside("../innodb").as_deref(), Some("/srv/mysql/../innodb"));
        assert_eq!(outside("/srv/mysql-logs/").as_deref(), Some("/srv/mysql-logs"));
        assert_eq!([outside("./"), outside("/srv/mysql/undo")], [None, None]);
    }
}
