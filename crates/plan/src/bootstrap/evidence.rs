//! Combines `grastate.dat` files, `--wsrep-recover` output and error logs into the evidence for a bootstrap decision.
//!
//! A position counts only for the node that it came from, and only if nothing shows that the node kept running
//! afterward. Conflicts are not errors: they are recorded in the result and later become refusals.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Gtid;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::arbitrator;
use galera_rca_model::cluster::data_history::splits::{StoppedNode, split_sides};
use galera_rca_model::cluster::data_history::{DataHistory, SavedPosition};
use galera_rca_model::cluster::sightings::PeerSighting;
use galera_rca_model::ids::{ClusterId, LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_node::container::Container;
use galera_rca_node::state_file::{NIL_STATE_UUID, SavedState};
use galera_rca_rules::command::platform::Platform;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::printable;
use galera_rca_text::timestamp::ReportTimestamp;

use super::candidate::{candidate_from_logs, node_name, proven_position};
use super::split_brain::{
    ahead_of_last_member_refusal, lost_vote_refusal, suspected_split_refusals, unverified_data_refusal,
};
use super::{BootstrapCandidate, BootstrapEvidence, DuplicateInput, ProvenPosition, Refusal};
use galera_rca_model::platform::{detect_platform, platform_of_container};

/// Device and inode number of a file. Two paths with the same ID are the same file.
pub type FileId = (u64, u64);

/// The error logs of each data node, keyed by its escaped name.
type LogsByNode = BTreeMap<String, Vec<LogId>>;

/// The last time at which a peer saw each node as a member, keyed by the node's escaped name.
type LastSightings = BTreeMap<String, PeerSighting>;

/// The inputs of a bootstrap decision other than the logs.
#[derive(Debug, Default)]
pub struct BootstrapInputs<'a> {
    pub state_files: Vec<NodeStateFile>,
    /// Number of nodes, as given by the user or listed in a `gvwstate.dat`.
    pub cluster_size: Option<usize>,
    /// Nodes that the user excluded with `--without` because they are permanently gone.
    pub excluded_nodes: &'a [NodeId],
    /// The file ID of each input, keyed by its path as given.
    pub file_ids: BTreeMap<String, FileId>,
    /// The collected containers, with the names of their nodes.
    pub containers: &'a [(&'a str, &'a Container)],
}

impl BootstrapInputs<'_> {
    fn is_excluded(&self, name: &str) -> bool {
        self.excluded_nodes.contains(&NodeId::new(name))
    }
}

/// The `grastate.dat` of one node.
#[derive(Clone, Debug)]
pub struct NodeStateFile {
    pub node_name: String,
    pub path: String,
    pub state: SavedState,
}

impl NodeStateFile {
    /// Returns the position in the form that the cluster model takes.
    pub fn saved_position(&self) -> SavedPosition {
        let gtid = Gtid { uuid: self.state.uuid.as_str().into(), seqno: self.state.seqno };
        SavedPosition {
            node: self.node_name.clone(),
            gtid,
            is_marked_safe: self.state.safe_to_bootstrap == Some(true),
            view: None,
            view_sequence: None,
        }
    }
}

/// A `grastate.dat` or the output of `--wsrep-recover`: evidence of a node's final position other than its error log.
struct PositionSource {
    /// What this source alone shows about the node.
    node: BootstrapCandidate,
    path: String,
    /// When the recovery ran. `None` for a state file, which has no timestamp.
    recovered_at: Option<NaiveDateTime>,
    /// Process ID of the server that ran the recovery.
    recovery_pid: Option<u64>,
    /// The UUID in a state file. If it is all zeros, the data may be either gone or intact.
    saved_uuid: Option<String>,
}

impl PositionSource {
    fn from_state_file(file: &NodeStateFile) -> Self {
        Self {
            node: BootstrapCandidate::from_state_file(&file.state, printable(file.node_name.as_bytes()), &file.path),
            path: file.path.clone(),
            recovered_at: None,
            recovery_pid: None,
            saved_uuid: Some(file.state.uuid.clone()),
        }
    }

    /// Creates the source for the log `id`, which has only the output of a position recovery.
    fn from_recovery(model: &ClusterModel<'_>, id: LogId) -> Self {
        let log = &model.logs()[id];
        Self {
            node: BootstrapCandidate { has_log: false, ..state_from_logs(model, &[id]).node },
            path: log.files.first().map_or_else(String::new, |file| file.path.clone()),
            recovered_at: log.last_time.map(|time| time.utc_or_local()),
            recovery_pid: log.processes.last().and_then(|process| process.pid),
            saved_uuid: None,
        }
    }

    fn uuid_and_seqno(&self) -> Option<(&str, i64)> {
        self.node.position.as_ref().map(|position| (position.uuid.as_str(), position.seqno))
    }

    /// Returns whether this source and `other` are the same file on disk.
    fn is_same_file(&self, other: &Self, inputs: &BootstrapInputs<'_>) -> bool {
        let id = inputs.file_ids.get(&self.path);
        id.is_some() && id == inputs.file_ids.get(&other.path)
    }

    /// Returns whether this source has a seqno, and nothing in its contents tells it apart from `other`.
    fn looks_like_copy_of(&self, other: &Self) -> bool {
        let has_seqno = self.node.position.as_ref().is_some_and(|position| position.seqno >= 0);
        let has_same_state =
            self.uuid_and_seqno() == other.uuid_and_seqno() && self.node.marked_safe == other.node.marked_safe;
        let has_same_recovery = self.recovered_at == other.recovered_at && self.recovery_pid == other.recovery_pid;
        // Two files with `safe_to_bootstrap: 1` are reported as a contradiction, not as copies.
        let is_marked_safe = self.node.marked_safe == Some(true);
        has_seqno && has_same_state && has_same_recovery && !is_marked_safe
    }
}

/// The logs of the members, grouped by what wrote them.
#[derive(Default)]
struct GroupedLogs {
    /// The error logs of the data nodes that are not excluded.
    by_name: LogsByNode,
    /// The logs of those nodes that have only the output of a position recovery.
    recoveries: Vec<LogId>,
    /// The names of the arbitrators that have a log.
    arbitrators: BTreeSet<String>,
}

/// What is known about a node from its logs and from the sources that have been merged so far.
#[derive(Default)]
struct NodeEvidence {
    node: BootstrapCandidate,
    /// Whether nothing shows that the last server process has ended.
    may_be_running: bool,
    /// Whether the last process that was a cluster member shut down cleanly, and therefore saved its position.
    shut_down_cleanly: bool,
    /// Whether the log ends with a start that never joined, which resets the seqno in the state file.
    has_failed_start: bool,
    /// Whether the log ends with a position recovery, which reads the data but does not update the state file.
    ends_with_recovery: bool,
    /// Whether the node was the only member of its last view, which makes Galera set `safe_to_bootstrap`.
    was_only_member: bool,
    /// The position that the node logged at its clean shutdown. It is used if no source has a position.
    shutdown_position: Option<ProvenPosition>,
    /// Time of the last log line by the clock of the node's own host.
    end_local_time: Option<NaiveDateTime>,
    /// When the last server process started, by the same clock, if it has never been in a primary component. It has not
    /// changed the data since then.
    waiting_since: Option<NaiveDateTime>,
    /// Whether `collect` has found no server process, or a container that is not running. That is newer than the log.
    was_seen_stopped: bool,
    /// Whether the position of `node` is from the separate output of a recovery.
    has_merged_recovery: bool,
}

/// Builds the evidence about all nodes from the model and the inputs, leaving out excluded nodes and duplicate inputs.
pub fn gather_evidence(model: &ClusterModel<'_>, inputs: &BootstrapInputs<'_>) -> BootstrapEvidence {
    let logs = model.logs();
    let members = member_names(logs);
    let GroupedLogs { mut by_name, recoveries, mut arbitrators } = group_logs(logs, inputs);
    arbitrators.extend(members.get(arbitrator::DEFAULT_NAME).cloned());

    let mut copies = Vec::new();
    remove_duplicate_logs(&mut by_name, logs, inputs, &mut copies);
    for own_logs in by_name.values_mut() {
        own_logs.sort_by_key(|&id| logs[id].end_time());
    }

    let last_sightings = collect_last_sightings(model, &by_name);
    let mut states = initial_states(model, &by_name, &last_sightings);
    merge_containers(&mut states, logs, inputs, &arbitrators, &last_sightings);

    let mut sources = position_sources(model, inputs, &recoveries);
    remove_duplicate_sources(&mut sources, &states, inputs, &mut copies);
    for source in sources {
        let sighting = last_sightings.get(&source.node.name);
        let state = states.entry(source.node.name.clone()).or_insert_with(|| state_from_sighting(sighting));
        merge_source(state, source);
    }

    let nodes: Vec<BootstrapCandidate> = states.into_values().map(final_candidate).collect();
    let mut last_members = last_member_names(model, &nodes, &by_name);

    let histories = model.data_histories_with(&saved_positions(&nodes, &by_name, logs, inputs));
    let candidates = Vec::from_iter(nodes.iter().map(|node| stopped_node(node, &by_name, &histories, logs)));
    let sides = split_sides(&candidates, model, inputs.excluded_nodes);

    let mut divergence_refusals =
        if sides.is_empty() { suspected_split_refusals(&candidates, model, &last_sightings) } else { Vec::new() };
    divergence_refusals.extend(candidates.iter().filter_map(lost_vote_refusal));
    divergence_refusals.extend(unverified_data_refusal(&candidates));
    if sides.is_empty() && divergence_refusals.is_empty() {
        divergence_refusals.extend(ahead_of_last_member_refusal(&candidates, model, &last_members));
    }

    // A restored copy is no longer the data with which the node was the last member.
    last_members.retain(|name| model.nodes().all(|node| node.name != name || model.older_data(node).is_none()));

    let mut exempt_members = arbitrators;
    exempt_members.extend(inputs.excluded_nodes.iter().map(NodeId::to_string));
    exempt_members.retain(|name| nodes.iter().all(|node| node.name != *name));

    BootstrapEvidence {
        exempt_members,
        members: members.into_iter().filter(|name| !inputs.is_excluded(name)).collect(),
        cluster_size: cluster_size(logs, inputs),
        duplicates: copies,
        sides: sides.into_iter().map(Into::into).collect(),
        divergence_refusals,
        last_members,
        nodes,
    }
}

/// Returns the names of all nodes that the logs show as members, with the user's names in place of their aliases.
fn member_names(logs: &[Log]) -> BTreeSet<String> {
    let aliases = node_aliases(logs);
    let resolve_alias = |member: &str| aliases.get(member).cloned().unwrap_or_else(|| member.to_owned());
    logs.iter().flat_map(|log| log.identity.member_names()).map(resolve_alias).collect()
}

/// Separates the logs of arbitrators, position recoveries and data nodes.
fn group_logs(logs: &[Log], inputs: &BootstrapInputs<'_>) -> GroupedLogs {
    let mut groups = GroupedLogs::default();
    for (id, log) in logs_with_ids(logs).filter(|(_, log)| log.is_member() && log.has_events()) {
        let name = node_name(log);
        if log.is_arbitrator() {
            groups.arbitrators.insert(name);
        } else if inputs.is_excluded(&name) {
            continue;
        } else if log.is_only_recovery() {
            groups.recoveries.push(id);
        } else {
            groups.by_name.entry(name).or_default().push(id);
        }
    }
    groups
}

/// Returns when the logs of the data nodes last show each of their peers as a member.
fn collect_last_sightings(model: &ClusterModel<'_>, by_name: &LogsByNode) -> LastSightings {
    let node_logs: Vec<LogId> = by_name.values().flatten().copied().collect();
    let sightings = model.last_sightings(&node_logs).into_iter();
    sightings.map(|(name, sighting)| (printable(name.as_bytes()), sighting)).collect()
}

/// Returns the state of each node with a log, according to that log and to what its peers saw later.
fn initial_states(
    model: &ClusterModel<'_>,
    by_name: &LogsByNode,
    last_sightings: &LastSightings,
) -> BTreeMap<String, NodeEvidence> {
    let mut states = BTreeMap::new();
    for (name, own_logs) in by_name {
        let mut state = state_from_logs(model, own_logs);
        let has_lost_tail =
            own_logs.iter().any(|&id| model.node_of_log(id).is_some_and(|node| node.final_lost_tail().is_some()));
        match last_sightings.get(name) {
            Some(sighting) if has_lost_tail => state.node.at_least = state.node.at_least.max(sighting.seqno),
            Some(sighting) => invalidate_if_stale(&mut state, sighting, own_logs, model.logs()),
            None => {}
        }
        states.insert(name.clone(), state);
    }
    states
}

/// Records the platform of each data node whose container was collected, and whether that container is stopped.
fn merge_containers(
    states: &mut BTreeMap<String, NodeEvidence>,
    logs: &[Log],
    inputs: &BootstrapInputs<'_>,
    arbitrators: &BTreeSet<String>,
    last_sightings: &LastSightings,
) {
    let inferred = logs.first().map(|log| detect_platform(log).without_target()).unwrap_or_default();
    for &(node, container) in inputs.containers {
        if inputs.is_excluded(node) || arbitrators.contains(node) {
            continue;
        }

        let name = printable(node.as_bytes());
        let state = states.entry(name.clone()).or_insert_with(|| state_from_sighting(last_sightings.get(&name)));
        state.node.name = name;
        state.node.platform =
            platform_of_container(container, inputs.containers.iter().map(|(_, other)| *other), &inferred);

        if container.is_stopped() {
            state.node.stopped.get_or_insert_with(|| "its container is not running".to_owned());
            state.was_seen_stopped = true;
            state.may_be_running = false;
        }
    }
}

/// Returns the sources of all nodes that are not excluded. The state files of a node precede its recoveries, which are
/// ordered oldest first.
fn position_sources(
    model: &ClusterModel<'_>,
    inputs: &BootstrapInputs<'_>,
    recoveries: &[LogId],
) -> Vec<PositionSource> {
    let state_files = inputs.state_files.iter().filter(|file| !inputs.is_excluded(&file.node_name));
    let mut sources: Vec<PositionSource> = state_files.map(PositionSource::from_state_file).collect();
    sources.extend(recoveries.iter().map(|&id| PositionSource::from_recovery(model, id)));

    sources.sort_by(|left, right| {
        (&left.node.name, left.recovered_at, &left.path).cmp(&(&right.node.name, right.recovered_at, &right.path))
    });
    sources
}

/// Returns the node once all sources are merged. A stopped node that has neither a position nor a contradiction gets
/// the position that it logged at its shutdown.
fn final_candidate(state: NodeEvidence) -> BootstrapCandidate {
    let NodeEvidence { mut node, shutdown_position, .. } = state;
    if node.position.is_none() && node.contradiction.is_none() && node.stopped.is_some() {
        node.position = shutdown_position;
    }
    node
}

/// Returns the names of the nodes that were the only data node of their last primary component.
fn last_member_names(model: &ClusterModel<'_>, nodes: &[BootstrapCandidate], by_name: &LogsByNode) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for node in nodes {
        if by_name.get(&node.name).is_some_and(|own_logs| model.was_last_data_node(own_logs)) {
            names.insert(node.name.clone());
        }
    }
    names
}

/// Returns the positions of all state files and the proven positions of `nodes`, in the form that the model takes.
fn saved_positions(
    nodes: &[BootstrapCandidate],
    by_name: &LogsByNode,
    logs: &[Log],
    inputs: &BootstrapInputs<'_>,
) -> Vec<SavedPosition> {
    let mut saved: Vec<SavedPosition> = inputs.state_files.iter().map(NodeStateFile::saved_position).collect();

    // The output of a position recovery may not be among the logs that the history attributes to its node.
    for node in nodes {
        let Some(position) = &node.position else { continue };
        let last_log = by_name.get(&node.name).and_then(|own_logs| own_logs.last());
        let name = last_log.map_or(node.name.as_str(), |&id| logs[id].name());
        saved.push(SavedPosition {
            node: name.to_owned(),
            gtid: position.gtid(),
            is_marked_safe: false,
            view: None,
            view_sequence: None,
        });
    }
    saved
}

/// Combines a node with its logs, and with its data in the history of its latest cluster.
fn stopped_node<'a>(
    node: &'a BootstrapCandidate,
    by_name: &'a LogsByNode,
    histories: &'a [(ClusterId, DataHistory)],
    logs: &'a [Log],
) -> StoppedNode<'a> {
    let own_logs: &[LogId] = by_name.get(&node.name).map(Vec::as_slice).unwrap_or_default();
    let data = histories.iter().find_map(|(cluster, history)| match own_logs.last() {
        Some(&id) => history.node(logs[id].name()).filter(|_| logs[id].cluster == *cluster),
        None => history.node(&node.name),
    });
    let position = node.position.as_ref().map(ProvenPosition::gtid);
    StoppedNode { name: &node.name, logs: own_logs, position, data }
}

/// Returns the number of nodes according to the first input that shows it.
fn cluster_size(logs: &[Log], inputs: &BootstrapInputs<'_>) -> Option<usize> {
    inputs
        .cluster_size
        // A rotated log may name fewer members than its views have, or only its own node.
        .or_else(|| logs.iter().filter_map(Log::largest_primary_view).max())
        .or_else(|| configured_pod_count(logs, inputs.containers))
        // Without any view of a running cluster, a node that only the others' addresses name may be the newest.
        .or_else(|| logs.iter().filter_map(Log::configured_member_count).max().filter(|count| *count > 1))
}

/// Returns the number of collected pods if the logs show a `wsrep_cluster_address` with several peers, and none but
/// these pods. The log of a new pod has no view of the cluster.
fn configured_pod_count(logs: &[Log], containers: &[(&str, &Container)]) -> Option<usize> {
    let pods = Vec::from_iter(containers.iter().map(|(_, container)| *container).filter(|pod| pod.pod().is_some()));
    let addresses = BTreeSet::from_iter(logs.iter().flat_map(Log::configured_peers));
    let names = BTreeSet::from_iter(addresses.iter().filter_map(|address| address.split(['.', ':']).next()));
    // Two addresses with one pod name may be in different namespaces.
    let are_collected =
        names.len() == addresses.len() && names.iter().all(|name| pods.iter().any(|pod| pod.name == *name));
    (names.len() > 1 && are_collected).then_some(pods.len())
}

/// Returns the initial state of the node that wrote `own_logs`, which must be ordered oldest first.
fn state_from_logs(model: &ClusterModel<'_>, own_logs: &[LogId]) -> NodeEvidence {
    let position = model.final_position(own_logs);
    let mut node = candidate_from_logs(model, own_logs, &position);
    let ends_with_recovery = model.server_exit(own_logs).is_some_and(|exit| exit.ending == ProcessEnding::Recovery);
    let mut shutdown_position = position.at_shutdown.as_ref().map(|logged| proven_position(model, logged));

    let histories = || own_logs.iter().filter_map(|&id| model.node_of_log(id));
    if histories().any(|history| model.has_lost_state_file(history)) {
        // Only a recovery shows the position of the data that is there now.
        if !ends_with_recovery {
            node.position = None;
        }
        shutdown_position = None;
        node.marked_safe = None;
        node.at_most = None;
        node.has_lost_state_file = true;
    }

    let latest_history = own_logs.last().and_then(|&id| model.node_of_log(id));
    let older_data = latest_history.and_then(|history| model.older_data(history));
    let was_seen_stopped = histories().any(|history| history.live.is_not_running());
    if let Some(older) = older_data.filter(|_| !ends_with_recovery) {
        if older.seqno.is_none() || was_seen_stopped {
            node.position = None;
            shutdown_position = None;
        }
        // `collect` has read the log and the state file of a stopped server together, so the file is not outdated.
        if was_seen_stopped && older.seqno.is_some() {
            node.at_least = older.seqno;
        }
    }

    if was_seen_stopped {
        node.stopped.get_or_insert_with(|| "no server was running when the evidence was collected".to_owned());
    }

    let end_times = own_logs.iter().filter_map(|&id| model.logs()[id].last_time);
    NodeEvidence {
        waiting_since: own_logs.last().and_then(|&id| waiting_since(model, id)),
        was_seen_stopped,
        has_merged_recovery: false,
        may_be_running: node.stopped.is_none(),
        shut_down_cleanly: position.left_cleanly,
        has_failed_start: position.has_failed_start,
        ends_with_recovery,
        was_only_member: position.was_only_member,
        shutdown_position,
        end_local_time: end_times.map(|time| time.utc_or_local()).max(),
        node,
    }
}

/// Returns when the last server process of the log `id` started, if it still awaits its first primary component.
fn waiting_since(model: &ClusterModel<'_>, id: LogId) -> Option<NaiveDateTime> {
    let process = model.logs()[id].last_process()?;
    let is_silent = model.silent_end(id).is_some();
    if is_silent || !process.is_running() || !process.availability.awaits_first_primary {
        return None;
    }
    Some(process.started.as_ref()?.time?.utc_or_local())
}

/// Maps the names that nodes use for themselves in their logs to the names that the user gave them.
fn node_aliases(logs: &[Log]) -> BTreeMap<String, String> {
    let aliases_of = |log: &'_ Log| {
        let display_name = node_name(log);
        log.identity.own_names().map(|fact| (fact.value.clone(), display_name.clone())).collect::<Vec<_>>()
    };
    logs.iter().rev().flat_map(aliases_of).collect()
}

/// Removes nodes whose log is also given under an alphabetically earlier name, and records them in `copies`.
fn remove_duplicate_logs(
    by_name: &mut LogsByNode,
    logs: &[Log],
    inputs: &BootstrapInputs<'_>,
    copies: &mut Vec<DuplicateInput>,
) {
    let names: Vec<String> = by_name.keys().cloned().collect();
    for (index, name) in names.iter().enumerate() {
        let is_copy = |other: &&String| {
            let pairs = by_name[*other]
                .iter()
                .flat_map(|other_log| by_name[name].iter().map(move |log| (&logs[*other_log], &logs[*log])));
            pairs
                .into_iter()
                .any(|(other_log, log)| share_a_file(other_log, log, inputs) || share_identity_line(other_log, log))
        };
        if let Some(first) = names[..index].iter().filter(|other| by_name.contains_key(*other)).find(is_copy) {
            let doubt = Refusal::new(
                format!("the logs of {first} and {name} are from the same node"),
                format!("the actual log of {name}. If there is no such node, omit the file"),
            );
            copies.push(DuplicateInput { original_node: first.clone(), refusal: doubt });
            by_name.remove(name);
        }
    }
}

fn share_a_file(log: &Log, other: &Log, inputs: &BootstrapInputs<'_>) -> bool {
    let ids = |source: &Log| {
        source.files.iter().filter_map(|file| inputs.file_ids.get(&file.path)).copied().collect::<Vec<_>>()
    };
    let other_ids = ids(other);
    ids(log).iter().any(|id| other_ids.contains(id))
}

/// Returns whether both logs contain the same line, timestamp included, in which a server prints its own UUID.
fn share_identity_line(log: &Log, other: &Log) -> bool {
    let lines = BTreeSet::from_iter(log.identity.own_ids().map(|fact| &fact.first_line.text));
    other.identity.own_ids().any(|fact| lines.contains(&fact.first_line.text))
}

/// Removes sources that are, or may be, copies of another node's source, so that a copy does not count as a second
/// node. The removed ones are recorded in `copies`.
fn remove_duplicate_sources(
    sources: &mut Vec<PositionSource>,
    states: &BTreeMap<String, NodeEvidence>,
    inputs: &BootstrapInputs<'_>,
    copies: &mut Vec<DuplicateInput>,
) {
    let has_log = |source: &PositionSource| states.contains_key(&source.node.name);
    // A node with its own log or container certainly exists, so its sources take precedence.
    sources.sort_by_key(|source| !has_log(source));

    let mut distinct: Vec<PositionSource> = Vec::new();
    for source in std::mem::take(sources) {
        let is_copy = |other: &&PositionSource| {
            let may_be_copy = !has_log(&source) && source.looks_like_copy_of(other);
            other.node.name != source.node.name && (source.is_same_file(other, inputs) || may_be_copy)
        };
        let Some(first) = distinct.iter().find(is_copy) else {
            distinct.push(source);
            continue;
        };

        let (name, other) = (&source.node.name, &first.node.name);
        let doubt = Refusal::new(
            format!(
                "{} and {} are identical, so both may be from the same node, {other} or {name}",
                first.path, source.path
            ),
            format!("the log of {name}, to confirm that it is a separate node. If the file is a copy, omit it"),
        );
        copies.push(DuplicateInput { original_node: other.clone(), refusal: doubt });
    }
    *sources = distinct;
}

/// Returns the initial state of a node that has no log of its own, based on what its peers logged.
fn state_from_sighting(sighting: Option<&PeerSighting>) -> NodeEvidence {
    let Some(sighting) = sighting else { return NodeEvidence::default() };
    NodeEvidence {
        node: BootstrapCandidate { at_least: sighting.seqno, ..BootstrapCandidate::default() },
        may_be_running: true,
        shut_down_cleanly: true,
        end_local_time: Some(sighting.at),
        ..NodeEvidence::default()
    }
}

/// Discards what `own_logs` show, and records a contradiction, if a peer saw the node as a member after they end.
fn invalidate_if_stale(state: &mut NodeEvidence, sighting: &PeerSighting, own_logs: &[LogId], logs: &[Log]) {
    let end = own_logs.iter().filter_map(|&id| logs[id].end_time()).max();
    let Some(end) = end.filter(|end| sighting.outdates(*end)) else { return };

    let peer_log = &logs[sighting.log];
    let mut node = std::mem::take(&mut state.node);
    node.contradiction = Some(format!(
        "its log ends at {}, but {} saw it as a member at {}",
        ReportTimestamp::format_or(Some(ReportTimestamp::from(end)), ""),
        peer_log.files.first().map_or(&peer_log.stem, |file| &file.path),
        ReportTimestamp::format_or(Some(ReportTimestamp::from(sighting.at)), "")
    ));

    (node.position, node.marked_safe, node.at_most, node.stopped) = (None, None, None, None);
    node.at_least = node.at_least.max(sighting.seqno);
    *state = NodeEvidence { node, ..state_from_sighting(Some(sighting)) };
}

/// Applies the position from `source` if it is newer than everything known about the node. Otherwise records a
/// contradiction.
fn merge_source(state: &mut NodeEvidence, source: PositionSource) {
    let PositionSource { node: source_node, path, recovered_at, saved_uuid, .. } = source;

    let node = &mut state.node;
    node.name = source_node.name;
    node.has_nil_state_uuid |= saved_uuid.as_deref() == Some(NIL_STATE_UUID);
    if !node.has_log && node.platform == Platform::default() {
        node.platform = source_node.platform;
    }
    node.datadir = node.datadir.take().or(source_node.datadir);
    node.state_dir = node.state_dir.take().or(source_node.state_dir);

    let Some(position) = source_node.position else {
        merge_source_without_position(state, saved_uuid.as_deref(), source_node.marked_safe);
        return;
    };
    if !is_position_current(state, &position, recovered_at) {
        state.node.contradiction = Some(describe_stale_position(state, &position, &path));
        return;
    }

    let node = &mut state.node;
    let conflict = node.position.as_ref().and_then(|previous| describe_position_conflict(previous, &position));
    // A current position settles an earlier contradiction, unless it only repeats the recovery that has caused it.
    if conflict.is_some() || !state.has_merged_recovery {
        node.contradiction = conflict;
    }
    node.stopped = node.stopped.take().or(source_node.stopped);
    node.marked_safe = source_node.marked_safe.or(node.marked_safe);
    node.position = Some(position);

    state.may_be_running = node.stopped.is_none();
    state.end_local_time = recovered_at.or(state.end_local_time);
    state.has_merged_recovery = saved_uuid.is_none();
}

/// Applies the state UUID and the `safe_to_bootstrap` flag of a source that has no position, such as a state file with
/// the seqno -1. Discards what the log shows if the source casts doubt on it.
fn merge_source_without_position(state: &mut NodeEvidence, saved_uuid: Option<&str>, marked_safe: Option<bool>) {
    let node = &mut state.node;

    // A failed start leaves the UUID and the flag as it found them, and only resets the seqno.
    let has_same_uuid = node.position.as_ref().is_some_and(|position| Some(position.uuid.as_str()) == saved_uuid);
    let is_from_failed_start = state.has_failed_start && has_same_uuid && node.marked_safe == marked_safe;
    // The provider sets the flag only in a primary component with one member, which the log would have to show.
    let is_newly_marked = marked_safe == Some(true) && node.marked_safe != Some(true) && !state.was_only_member;

    // An all-zero UUID may mean that the data was replaced after the position was logged. A recovery settles that.
    if saved_uuid == Some(NIL_STATE_UUID) && !state.ends_with_recovery {
        node.position = None;
    }
    node.marked_safe = marked_safe.or(node.marked_safe);
    state.shutdown_position = None;

    // A node that was bootstrapped without logging it can have passed the position at which its peers dropped it.
    if is_newly_marked {
        node.at_most = None;
    }

    // The log does not explain the contents of the file, so the server may have been started again.
    let may_have_restarted = is_newly_marked || (state.shut_down_cleanly && !is_from_failed_start);
    if !may_have_restarted {
        return;
    }
    if state.was_seen_stopped {
        // A recovery at the end of the log has read the data as it is now.
        if !state.ends_with_recovery {
            node.position = None;
        }
    } else {
        node.stopped = None;
        state.may_be_running = true;
    }
}

/// Returns whether the `position` of a source is at least as recent as everything that is known about the node.
fn is_position_current(state: &NodeEvidence, position: &ProvenPosition, recovered_at: Option<NaiveDateTime>) -> bool {
    let reached = state.node.at_least;
    match (recovered_at, state.end_local_time) {
        (Some(at), Some(ends)) => at >= ends || state.waiting_since.is_some_and(|start| at > start),
        _ if position.seqno < 0 => !state.may_be_running,
        // A clean shutdown saves the seqno that was reached, and a restart begins with it, so an equal seqno is not
        // stale.
        _ if state.shut_down_cleanly && (!state.may_be_running || !state.node.has_log) => {
            reached.is_none_or(|reached| position.seqno >= reached)
        }
        _ => reached.map_or(!state.may_be_running, |reached| position.seqno > reached),
    }
}

/// Says what shows that the `position` in the file `path` is out of date.
fn describe_stale_position(state: &NodeEvidence, position: &ProvenPosition, path: &str) -> String {
    let conflict = match state.node.at_least {
        Some(reached) if reached != position.seqno => format!("it had reached {reached}"),
        _ if state.may_be_running => "its log shows that the server is running".to_owned(),
        _ => "the node's log records later activity".to_owned(),
    };
    format!("{path} shows {}:{}, but {conflict}", position.uuid, position.seqno)
}

/// Describes two positions of one node, or returns `None` if they are the same.
fn describe_position_conflict(previous: &ProvenPosition, position: &ProvenPosition) -> Option<String> {
    if previous.uuid == position.uuid && previous.seqno == position.seqno {
        return None;
    }
    Some(format!(
        "{} shows {}:{}, but {} shows {}:{}",
        previous.proof, previous.uuid, previous.seqno, position.proof, position.uuid, position.seqno
    ))
}
