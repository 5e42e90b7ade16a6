//! The model of a cluster that every command queries: which node was in which state at which time, and why.
//!
//! [`ClusterModel::new`] builds it in four steps:
//!
//! 1. Each node's own logs give its state intervals, from the provider's state machine ([`crate::availability`]).
//! 2. The views and messages of its peers ([`crate::membership`]) fill in what its own logs cannot show.
//! 3. The intervals in which a node is out of service form its [`Outage`]s. A fault belongs to an outage, and the end
//!    of an outage separates the evidence before it from the evidence after it.
//! 4. The events that follow from all logs together, such as a lost quorum, are matched against the rules.
//!
//! [`ClusterModel::observe`] then adds the [`live`] evidence from hosts and servers.
//!
//! The [`incidents`], [`operations`], [`views`], state [`transfers`], [`votes`], losses of [`quorum`], [`waiting`]
//! nodes, the [`coverage`] of the evidence, the [`data_history`], the [`local_changes`] and the events of each
//! [`chain`] are reconstructed on demand.
//!
//! All durations are in [`thresholds`]. The model borrows the logs, whose size is bounded.

pub mod arbitrator;
pub mod chain;
pub mod correlate;
pub mod coverage;
mod current;
pub mod data_history;
mod derived;
mod events;
pub mod failed_operation;
mod failures;
pub mod incidents;
mod installation;
pub mod last_view;
mod links;
pub mod live;
mod liveness;
pub mod local_changes;
pub(crate) mod lost_tails;
mod member_names;
mod moment;
mod node;
pub mod omissions;
pub mod operations;
mod own_log;
mod peers;
pub mod positions;
pub mod present;
pub mod quorum;
mod removals;
pub mod replaced_data;
pub(crate) mod restart_loops;
pub mod retries;
pub mod runs;
pub mod separate;
pub mod service;
pub mod sightings;
pub(crate) mod silence;
pub mod sizes;
pub mod transfers;
pub mod views;
pub mod votes;
pub mod waiting;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::correlate::lineage::{DataLineage, OngoingSplit, ongoing_splits};
use crate::signs::is_beside_cluster;
use crate::thresholds::{self, EvsTimeouts};
use chrono::NaiveDateTime;
use data_history::{DataHistory, SavedPosition};
pub use events::LoggedEvent;
use galera_rca_log::parse::event::GaleraId;
use galera_rca_rules::table::RuleTable;
use galera_rca_text::node_id::NodeId;
pub use moment::{Moment, Span};
pub use node::{Basis, NodeHistory, Outage, StateInterval};
use silence::SilentEnd;

use crate::cluster::correlate::resolve::NodeResolver;
use crate::hash::HashMap;
use crate::identity::id::first_group;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::membership::DepartureKind;
use crate::state::OperationalState;

/// Identifies a node by its cluster and its display name.
pub type NodeKey<'a> = (ClusterId, &'a str);

/// The state history of all nodes that the logs mention. The logs may belong to several clusters.
#[derive(Debug)]
pub struct ClusterModel<'a> {
    logs: &'a [Log],
    names: NodeResolver<'a>,
    nodes: BTreeMap<NodeKey<'a>, NodeHistory<'a>>,
    /// The display name of each node that has a log, keyed by its `wsrep_node_name`.
    display_names: HashMap<NodeKey<'a>, &'a str>,
    /// Names that no line gives together with the member's UUID, keyed by cluster and the first group of that UUID.
    deduced_names: HashMap<NodeKey<'a>, &'a str>,
    /// The nodes without a log that have joined under the name of another member, with the same keys.
    misnamed_members: HashMap<NodeKey<'a>, &'a str>,
    /// For each cluster, the sorted times at which any of its nodes returned to service.
    recoveries: BTreeMap<ClusterId, Vec<NaiveDateTime>>,
    /// The positions in the `grastate.dat` files.
    saved_positions: &'a [SavedPosition],
    /// Whether an input that may be evidence was not read, or only in part.
    has_unread_input: bool,
    /// The lineage of each log.
    lineages: Vec<DataLineage<'a>>,
    ongoing_splits: Vec<OngoingSplit>,
    /// The members that joined only to take a backup. They are not among `nodes`.
    backup_clients: Vec<NodeKey<'a>>,
    silent_ends: BTreeMap<LogId, SilentEnd>,
    derived_bursts: derived::DerivedBursts,
    /// The result of [`Self::data_histories`]. New evidence about a node's state clears it.
    data_histories: OnceCell<Vec<(ClusterId, DataHistory)>>,
    /// The result of [`Self::present_states`], in the order of `nodes`. New evidence clears it too.
    present_states: OnceCell<Vec<Option<present::PresentState>>>,
    /// The result of [`Self::coverage`]. New evidence clears it too.
    coverage: OnceCell<Vec<coverage::Coverage>>,
    /// The result of [`Self::cluster_outages`] for each cluster whose evidence can show them. New evidence clears it too.
    cluster_outages: OnceCell<BTreeMap<ClusterId, Vec<ClusterOutage>>>,
    view_index: views::ViewIndex<'a>,
    /// The result of [`Self::peers_in_log`] for each log.
    peers_in_logs: Vec<LoggedPeers<'a>>,
}

/// The nodes that one log names at any time.
#[derive(Clone, Debug)]
pub struct LoggedPeers<'a> {
    /// The entries of `wsrep_cluster_address`.
    pub configured: BTreeSet<&'a str>,
    /// The names of the members of all views.
    pub members: BTreeSet<&'a str>,
}

impl<'a> LoggedPeers<'a> {
    fn of(log: &'a Log) -> Self {
        Self { configured: log.configured_peers().collect(), members: log.identity.member_names() }
    }
}

/// A period in which no node of a cluster served clients.
#[derive(Clone, Copy, Debug)]
pub struct ClusterOutage {
    /// When the last node went out of service.
    pub start: Moment,
    /// The cluster time of the last sign that a node was in service. It precedes `start` if that is only a restart or an
    /// observation.
    pub earliest_start: Option<NaiveDateTime>,
    /// The cluster time of the first sign of the failure, unless that directly follows `earliest_start`.
    pub latest_start: Option<NaiveDateTime>,
    /// When the first node returned to service, or `None` if none did.
    pub end: Option<Moment>,
    /// Only a peer shows the return, so the node may have been back before `end`.
    pub may_end_earlier: bool,
}

impl<'a> ClusterModel<'a> {
    /// Builds the model from logs whose clusters and clocks [`crate::cluster::correlate::correlate`] has determined, and from
    /// the positions in the `grastate.dat` files. `table` must be the one with which the logs were collected.
    pub fn new(table: &RuleTable, logs: &'a [Log], saved_positions: &'a [SavedPosition]) -> Self {
        tracing::debug!("building the cluster model from {} logs", logs.len());
        let mut model = Self::with_node_histories(logs, saved_positions);
        model.silent_ends = model.find_silent_ends();
        model.derived_bursts = model.match_derived_events(table);
        model
    }

    /// Records that an input which may be evidence was not read, or only in part.
    pub fn add_unread_input(&mut self) {
        self.has_unread_input = true;
        self.data_histories.take();
    }

    /// Returns the nodes that a log names.
    pub fn peers_in_log(&self, id: LogId) -> &LoggedPeers<'a> {
        &self.peers_in_logs[id.index()]
    }

    /// Returns the number of losses of quorum in which all lost members are known to have been down.
    pub fn count_quorum_losses_by_death(&self) -> usize {
        self.quorum_losses().iter().filter(|loss| loss.are_lost_members_down()).count()
    }

    /// Matches the rules against the derived events again, after exits and observations have changed them.
    pub fn derive_events_again(&mut self, table: &RuleTable) {
        self.derived_bursts = self.match_derived_events(table);
    }

    /// Creates a model without nodes, for an analysis that has no logs.
    pub fn without_logs() -> Self {
        Self::with_node_histories(&[], &[])
    }

    fn with_node_histories(logs: &'a [Log], saved_positions: &'a [SavedPosition]) -> Self {
        let lineages: Vec<DataLineage<'a>> = logs.iter().map(DataLineage::from_log).collect();
        let display_names = logs.iter().filter_map(|log| Some(((log.cluster, log.identity.own_name()?), log.name())));
        let mut model = Self {
            logs,
            names: NodeResolver::new(logs),
            nodes: BTreeMap::new(),
            display_names: display_names.collect(),
            deduced_names: HashMap::default(),
            misnamed_members: HashMap::default(),
            recoveries: BTreeMap::new(),
            saved_positions,
            has_unread_input: false,
            ongoing_splits: ongoing_splits(&Vec::from_iter(logs), &lineages),
            lineages,
            backup_clients: Vec::new(),
            silent_ends: BTreeMap::new(),
            derived_bursts: Vec::new(),
            data_histories: OnceCell::new(),
            present_states: OnceCell::new(),
            coverage: OnceCell::new(),
            cluster_outages: OnceCell::new(),
            view_index: views::ViewIndex::new(logs),
            peers_in_logs: logs.iter().map(LoggedPeers::of).collect(),
        };

        let own_intervals = model.add_nodes_with_logs();
        model.deduce_names(&own_intervals);

        // A file that a rotation has emptied can name a member. Otherwise it shows no more than a missing one, unless it is
        // known to be current.
        let is_evidence = |log: &Log| has_lines(log) || log.is_collected || log.is_growing;
        let is_of_node = |log: &Log| is_evidence(log) && (log.is_member() || !is_beside_cluster(log));
        model.nodes.retain(|_, node| node.log.is_some_and(|log| is_of_node(&logs[log])));

        model.merge_peer_observations(own_intervals);
        model.remove_backup_clients();
        model.index_recoveries();

        // Even a current file says nothing if it is empty, unless it stands for a node that the other logs show.
        model.nodes.retain(|_, node| !node.intervals.is_empty() || node.log.is_some_and(|log| has_lines(&logs[log])));
        model.forget_answers();
        model
    }

    /// Adds each node that has a log, still without states, and returns the states that its own logs show.
    fn add_nodes_with_logs(&mut self) -> BTreeMap<NodeKey<'a>, Vec<StateInterval>> {
        let logs = self.logs;
        let mut own_intervals = BTreeMap::new();
        for (key @ (cluster, name), own_logs) in logs_by_node(logs) {
            let mut node = NodeHistory::new(cluster, name, own_logs.last().copied());
            node.has_chronological_log = own_logs.iter().all(|log| logs[*log].is_chronological());
            own_intervals.insert(key, own_log::own_intervals(logs, &own_logs, &mut node));
            self.nodes.insert(key, node);
        }
        own_intervals
    }

    /// Adds the nodes that only their peers mention, and gives every node its states and outages.
    fn merge_peer_observations(&mut self, mut own_intervals: BTreeMap<NodeKey<'a>, Vec<StateInterval>>) {
        let logs = self.logs;
        let mut observations = peers::collect_observations(self);
        for &(cluster, name) in observations.keys() {
            self.nodes.entry((cluster, name)).or_insert_with(|| NodeHistory::new(cluster, name, None));
        }

        // What a report means for a node without a log depends on the states of those that have one.
        let mut nodes = Vec::from_iter(std::mem::take(&mut self.nodes));
        nodes.sort_by_key(|(_, node)| node.log.is_none());
        for (key, mut node) in nodes {
            let mut reports = observations.remove(&key).unwrap_or_default();
            let witnesses = Vec::from_iter(self.nodes_of(node.cluster).filter(|other| other.log.is_some()));
            peers::remove_contradicted_absences(&mut reports, &node, &witnesses);

            node.is_arbitrator = arbitrator::is_arbitrator(node.name, node.log.map(|log| &logs[log]));
            peers::merge(logs, &mut node, own_intervals.remove(&key).unwrap_or_default(), &reports);
            node.update_outages();
            self.nodes.insert(key, node);
        }
    }

    /// Moves the members that joined only to take a backup from `nodes` to `backup_clients`.
    fn remove_backup_clients(&mut self) {
        let clients = self.nodes.iter().filter(|(_, node)| self.is_departed_backup_client(node));
        let keys = Vec::from_iter(clients.map(|(key, _)| *key));
        for key in keys {
            self.nodes.remove(&key);
            self.backup_clients.push(key);
        }
    }

    /// Fills `recoveries` from the outages of all nodes.
    fn index_recoveries(&mut self) {
        for node in self.nodes.values() {
            let returns = node.outages.iter().filter_map(|outage| outage.end?.at);
            self.recoveries.entry(node.cluster).or_default().extend(returns);
        }
        for times in self.recoveries.values_mut() {
            times.sort();
        }
    }

    /// Returns the logs from which the model was built.
    pub fn logs(&self) -> &'a [Log] {
        self.logs
    }

    /// Returns the positions in the `grastate.dat` files with which the model was built.
    pub fn saved_positions(&self) -> &'a [SavedPosition] {
        self.saved_positions
    }

    /// Returns the primary components that the node's data went through according to one log.
    pub(crate) fn lineage(&self, log: LogId) -> &DataLineage<'a> {
        &self.lineages[log.index()]
    }

    /// Returns the lineage of each of a node's logs, which must be ordered oldest first. The logs before its last SST
    /// are left out, because the SST replaced their data.
    pub(crate) fn current_lineages(&self, own_logs: &[LogId]) -> Vec<&DataLineage<'a>> {
        let mut lineages = Vec::new();
        for &log in own_logs {
            let lineage = self.lineage(log);
            if lineage.last_sst.is_some() {
                lineages.clear();
            }
            lineages.push(lineage);
        }
        lineages
    }

    /// Returns the index of node names, IDs and addresses.
    pub fn names(&self) -> &NodeResolver<'a> {
        &self.names
    }

    /// Iterates over all nodes, ordered by cluster and name.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeHistory<'a>> {
        self.nodes.values()
    }

    /// Iterates over the nodes of one cluster, ordered by name.
    pub fn nodes_of(&self, cluster: ClusterId) -> impl Iterator<Item = &NodeHistory<'a>> {
        self.nodes.range((cluster, "")..(ClusterId::new(cluster.index() + 1), "")).map(|(_, node)| node)
    }

    /// Returns the node with this display name or `wsrep_node_name`.
    pub fn node<'s>(&'s self, cluster: ClusterId, name: &'s str) -> Option<&'s NodeHistory<'s>> {
        let nodes: &BTreeMap<NodeKey<'s>, NodeHistory<'s>> = &self.nodes;
        let display_names: &HashMap<NodeKey<'s>, &str> = &self.display_names;
        nodes.get(&(cluster, name)).or_else(|| nodes.get(&(cluster, *display_names.get(&(cluster, name))?)))
    }

    /// Returns the node to which a finding, a plan or a document refers.
    pub fn node_by_id<'s>(&'s self, cluster: ClusterId, id: &'s NodeId) -> Option<&'s NodeHistory<'s>> {
        // An id differs from the name only if the name needs escaping, so the search is rarely necessary.
        if let Some(node) = self.node(cluster, id.name()) {
            return Some(node);
        }
        self.nodes_of(cluster).find(|node| node.id() == *id)
    }

    /// Returns the node that wrote a log.
    pub fn node_of_log(&self, log: LogId) -> Option<&NodeHistory<'a>> {
        self.nodes.get(&(self.logs[log].cluster, self.logs[log].name()))
    }

    /// Returns the most recent server log of a node.
    pub fn log_of(&self, node: &NodeHistory<'_>) -> Option<&'a Log> {
        node.log.map(|log| &self.logs[log])
    }

    /// Returns the name of the member with this UUID or short ID in the cluster of `log`.
    pub fn name_of_id(&self, log: &Log, id: &str) -> Option<&'a str> {
        let find = |names: &HashMap<NodeKey<'_>, &'a str>| names.get(&(log.cluster, first_group(id))).copied();
        find(&self.misnamed_members).or_else(|| self.names.name_of_id(log, id)).or_else(|| find(&self.deduced_names))
    }

    /// Returns the latest time in any log.
    pub fn end_time(&self) -> Option<NaiveDateTime> {
        self.logs.iter().filter_map(Log::end_time).max()
    }

    /// Returns the end of all other logs if the last server of the latest log started long after that. No shared event
    /// confirms that server's clock, so no duration may be computed across this time.
    pub fn end_of_confirmed_time(&self, cluster: ClusterId) -> Option<NaiveDateTime> {
        let mut logs = Vec::from_iter(self.nodes_of(cluster).filter_map(|node| self.log_of(node)));
        logs.sort_by_key(|log| log.end_time());
        let [.., other, latest] = logs[..] else { return None };
        let (others_end, started) = (other.end_time()?, latest.cluster_time(latest.last_process()?.started?.time)?);
        (started - others_end > thresholds::MAX_UNCONFIRMED_GAP).then_some(others_end)
    }

    /// Returns the time up to which a period that began at `from` and has not ended is known to have lasted.
    pub fn end_of_open_period(&self, cluster: ClusterId, from: NaiveDateTime) -> Option<NaiveDateTime> {
        self.end_of_confirmed_time(cluster).filter(|confirmed| from <= *confirmed).or(self.end_time_of(cluster))
    }

    /// Returns the latest time in any log of one cluster.
    pub fn end_time_of(&self, cluster: ClusterId) -> Option<NaiveDateTime> {
        self.logs.iter().filter(|log| log.cluster == cluster).filter_map(Log::end_time).max()
    }

    /// Returns the outage of `node` that a line belongs to: the one in progress, or a failure that follows the line
    /// within the time that the node's `evs.*` timeouts allow, before any node returns to service.
    pub fn outage_of<'n>(&self, node: &'n NodeHistory<'_>, line: Moment) -> Option<&'n Outage> {
        let outage = node.outage_of(line, EvsTimeouts::of(&self.logs[node.log.unwrap_or(line.log)]).impact_window())?;
        let is_separate =
            line.at.zip(outage.not_before).is_some_and(|(from, to)| self.has_recovery_between(node.cluster, from, to));
        (outage.start.is_above(line) || !is_separate).then_some(outage)
    }

    /// Returns the names of the members that a node lost to a failure in the first view at or after one of its lines,
    /// provided that the view follows within the failure detection time.
    pub fn members_lost_after(&self, line: Moment) -> Vec<&'a str> {
        let log = &self.logs[line.log];
        let deadline = line.at.map(|at| at + EvsTimeouts::of(log).inactive * 2);
        let mut views =
            log.membership.views().skip_while(|(record, _)| log.cluster_time(record.position.time) < line.at);
        let Some((record, view)) = views.next() else { return Vec::new() };
        if log.cluster_time(record.position.time) > deadline {
            return Vec::new();
        }
        let failures = view.departures.iter().filter(|departure| departure.kind != DepartureKind::Graceful);
        failures.filter_map(|departure| self.name_of_id(log, &departure.id)).collect()
    }

    /// Returns whether the log of a node is missing, or begins after the cluster time `at`.
    fn lacks_log_at(&self, node: &NodeHistory<'_>, at: NaiveDateTime) -> bool {
        self.log_of(node).is_none_or(|log| {
            log.files.iter().all(|file| log.cluster_time(file.first_time).is_none_or(|first| first > at))
        })
    }

    /// Returns the name of the only member that has no log for the time of a line, if it or the node of that line was out
    /// of service. The two were then trying to connect. `attempts` is how often that server has logged the line.
    pub fn only_unlogged_peer(&self, line: Moment, attempts: u64) -> Option<&'a str> {
        let (at, observer) = line.at.zip(self.node_of_log(line.log))?;
        let unlogged = Vec::from_iter(self.nodes_of(observer.cluster).filter(|node| self.lacks_log_at(node, at)));
        let [peer] = unlogged[..] else { return None };
        let is_observer_out = observer.interval_at(at).is_some_and(|own| !own.state.is_available());
        let has_just_left = peer
            .interval_at(at + thresholds::CLOCK_SKEW)
            .is_some_and(|seen| !seen.state.is_available() && seen.start.at >= Some(at - thresholds::INCIDENT_GAP));
        let is_connecting =
            if is_observer_out { attempts >= thresholds::MIN_ATTEMPTS_PER_START } else { has_just_left };
        is_connecting.then_some(peer.name)
    }

    /// Returns the name of the only member whose log is missing or begins later, if it left shortly before a line and all
    /// others were in service or down. A log of that time would show whether it was trying to return.
    pub fn only_absent_member(&self, line: Moment) -> Option<&'a str> {
        let at = line.at?;
        let lacks_log = |node: &NodeHistory<'_>| self.lacks_log_at(node, at);

        let mut candidates = Vec::new();
        for node in self.nodes_of(self.logs[line.log].cluster) {
            // The peers can log the departure of a restarted node just after its first new connection.
            let latest = if lacks_log(node) { at + thresholds::CLOCK_SKEW } else { at };
            let left = node.outages_from(line).next().and_then(|outage| outage.start.at).filter(|left| *left <= latest);
            // A server that its own log shows to be stopped connects to nobody.
            let is_stopped = self.log_of(node).zip(node.interval_at(at)).is_some_and(|(log, own)| {
                let has_stayed_down =
                    (node.live.is_not_running() || own.state == OperationalState::Killed) && log.end_time() <= left;
                own.state == OperationalState::Stopped || has_stayed_down
            });
            if (left.is_some() && !is_stopped) || node.log.is_none() {
                candidates.push((node, left));
            }
        }

        let [(node, Some(left))] = candidates[..] else { return None };
        (lacks_log(node) && at - left <= thresholds::INCIDENT_GAP).then_some(node.name)
    }

    /// Returns whether two runs of lines belong to different outages, because a node returned to service between them.
    ///
    /// Lines that one node logged during its own outage stay together, whatever happens to other nodes. The runs may be
    /// given in any order, and are never separated if they overlap or have no timestamps.
    pub fn are_separated(&self, first: Span, second: Span) -> bool {
        let (earlier, later) =
            if first.last.at <= second.first.at { (first.last, second.first) } else { (second.last, first.first) };
        let Some((from, to)) = earlier.at.zip(later.at) else { return false };
        let (earlier_log, later_log) = (&self.logs[earlier.log], &self.logs[later.log]);
        if !self.has_recovery_between(earlier_log.cluster, from, to) {
            return false;
        }

        let Some(outage) = self.node_of_log(earlier.log).and_then(|node| self.outage_of(node, earlier)) else {
            return true;
        };
        if earlier_log.name() == later_log.name() {
            return outage.end.is_some_and(|end| end.at < later.at);
        }

        // A clock that was set back dates a line before the start of the outage in which it was logged.
        let outage_start = outage.start.at.filter(|_| outage.start.is_above(earlier));
        self.has_recovery_between(earlier_log.cluster, outage_start.map_or(from, |start| start.max(from)), to)
    }

    /// Returns the latest period in which every data node of the cluster was out of service after one had served.
    /// Returns `None` if there is none, if the state of a node at that time is unknown, or if a clock was set back.
    pub fn last_cluster_outage(&self, cluster: ClusterId) -> Option<ClusterOutage> {
        self.cluster_outages(cluster).last().copied().filter(|outage| !outage.may_end_earlier)
    }

    /// Returns whether the evidence can show an outage of the whole cluster: every member has a history, and no clock
    /// was set back.
    pub fn shows_cluster_outages(&self, cluster: ClusterId) -> bool {
        self.outages_by_cluster().contains_key(&cluster)
    }

    fn outages_by_cluster(&self) -> &BTreeMap<ClusterId, Vec<ClusterOutage>> {
        self.cluster_outages.get_or_init(|| {
            let mut clusters = Vec::from_iter(self.nodes().map(|node| node.cluster));
            clusters.dedup();
            clusters.retain(|cluster| self.has_all_histories(*cluster));
            clusters.into_iter().map(|cluster| (cluster, self.find_cluster_outages(cluster))).collect()
        })
    }

    fn has_all_histories(&self, cluster: ClusterId) -> bool {
        let logs = self.data_nodes_of(cluster).filter_map(|node| self.log_of(node));
        let largest_view = logs.filter_map(|log| self.largest_view_of_nodes(log)).max();
        // Without a history for every member, an unnamed one may have kept serving.
        largest_view.is_some_and(|size| size <= self.nodes_of(cluster).count())
            && !self.data_nodes_of(cluster).any(NodeHistory::has_clock_step)
    }

    /// Returns the size of the largest primary view in a log, without the members that only took a backup.
    fn largest_view_of_nodes(&self, log: &Log) -> Option<usize> {
        if self.backup_clients.is_empty() {
            return log.largest_primary_view();
        }
        let is_node = |id: &&GaleraId| {
            self.name_of_id(log, id).is_none_or(|name| !self.backup_clients.contains(&(log.cluster, name)))
        };
        let views = log.membership.views().filter(|(_, view)| view.is_primary);
        views.map(|(_, view)| view.members.iter().filter(is_node).count()).max()
    }

    /// Returns the periods in which every data node of the cluster is known to have been out of service after one had
    /// served, oldest first.
    pub fn cluster_outages(&self, cluster: ClusterId) -> &[ClusterOutage] {
        self.outages_by_cluster().get(&cluster).map_or(&[], Vec::as_slice)
    }

    fn find_cluster_outages(&self, cluster: ClusterId) -> Vec<ClusterOutage> {
        let nodes: Vec<_> = self.data_nodes_of(cluster).collect();
        let mut candidates: Vec<&Outage> = nodes.iter().flat_map(|node| &node.outages).collect();
        candidates.retain(|outage| outage.not_before.is_some());
        candidates.sort_by_key(|outage| std::cmp::Reverse(outage.start.at));

        let mut outages: Vec<ClusterOutage> =
            candidates.iter().filter_map(|candidate| self.cluster_outage_from(&nodes, candidate.start)).collect();
        // Several nodes can leave in the same second.
        outages.dedup_by_key(|outage| outage.start.at);
        outages.reverse();
        outages
    }

    /// Returns the outage of the cluster that begins at `start`, if all its data `nodes` were then out of service.
    fn cluster_outage_from(&self, nodes: &[&NodeHistory<'a>], start: Moment) -> Option<ClusterOutage> {
        let mut ends = Vec::new();
        let mut departures = Vec::new();
        for &node in nodes {
            let outage = proven_outage_at(node, start)?;
            if outage.not_before.is_some() {
                departures.push((node, outage));
            }
            ends.extend(outage.end.map(|end| (end, outage.end_process.is_some())));
        }

        let first_return = ends.into_iter().min_by_key(|(end, _)| end.at);
        let may_end_earlier = first_return.is_some_and(|(_, is_own_line)| !is_own_line);
        let end = first_return.map(|(end, _)| end);

        let earliest_start = departures.iter().filter_map(|(node, outage)| self.earliest_start(node, outage)).max();
        let latest = departures.iter().filter_map(|(node, outage)| self.latest_start(node, outage)).max();

        // A server that has found no primary component has seen the outage too.
        let waits = nodes.iter().filter(|node| self.awaits_primary(node)).filter_map(|node| node.current()?.start.at);
        let signs = waits.filter(|at| Some(*at) > earliest_start).chain(end.and_then(|end| end.at));
        let first_sign = latest.map(|latest| signs.fold(latest, NaiveDateTime::min));
        let latest_start = first_sign.filter(|at| Some(*at - thresholds::CLOCK_SKEW) > earliest_start);

        Some(ClusterOutage { start, earliest_start, latest_start, end, may_end_earlier })
    }

    /// Returns the earliest time at which a server can have died, if a peer noticed its death at the start of `outage`.
    /// An idle server can die long after its last line, but a peer excludes it once its suspect timeout has passed.
    pub fn earliest_death(&self, node: &NodeHistory<'_>, outage: &Outage) -> Option<NaiveDateTime> {
        let noticed = outage.start.at.filter(|_| node.log != Some(outage.start.log))?;
        Some(noticed - EvsTimeouts::of(&self.logs[outage.start.log]).suspect)
    }

    /// Records that the host or a message reported the end of a node's last server process at `line`, which must follow
    /// everything that the server logged about its state. `reason` is the text of that line.
    pub fn record_exit(&mut self, node: NodeKey<'a>, state: OperationalState, line: Moment, reason: String) {
        self.forget_answers();
        let Some(node) = self.nodes.get_mut(&node) else { return };

        // After a reboot, a supervisor may report the absence of the server much later.
        let process = self.logs[line.log].last_process().filter(|last| last.is_followed_by_boot());
        let boot =
            process.and_then(|last| Some(Moment::new(self.logs, line.log, last.absence.as_ref()?.line.position)));
        let line = boot
            .filter(|boot| state == OperationalState::Killed && boot.at.is_some() && boot.at < line.at)
            .unwrap_or(line);

        // The peers only noticed what this line explains.
        let noticed = node.intervals.pop_if(|current| current.basis == Basis::PeerLog && !current.state.is_available());
        let not_before = noticed.as_ref().and_then(|interval| interval.not_before).or(line.at).min(line.at);
        let exit =
            StateInterval { state, start: line, reason: reason.into(), basis: Basis::Host, process: None, not_before };

        // A supervisor may report a death long after the peers have lost the server.
        let is_earlier = |noticed: &StateInterval| noticed.start.at.map(|at| at + thresholds::CLOCK_SKEW) < line.at;
        node.intervals.push(match noticed.filter(|noticed| state == OperationalState::Killed && is_earlier(noticed)) {
            Some(noticed) => StateInterval { state, ..noticed },
            None => exit,
        });
        node.update_outages();
    }

    /// Records a start that was refused at `line` before a server ran. The previous server has logged no end, so it had died.
    pub fn record_refused_start(&mut self, key: NodeKey<'a>, line: Moment, reason: String) {
        self.record_exit(key, OperationalState::Killed, line, "started again without a shutdown".to_owned());
        let Some(node) = self.nodes.get_mut(&key) else { return };
        let (state, basis, reason) = (OperationalState::Aborted, Basis::Host, reason.into());
        node.intervals.push(StateInterval { state, start: line, reason, basis, process: None, not_before: line.at });
        node.update_outages();
    }

    /// Clears the cached answers that new evidence about a node can change.
    fn forget_answers(&mut self) {
        self.data_histories.take();
        self.present_states.take();
        self.coverage.take();
        self.cluster_outages.take();
    }

    /// Returns whether a node of the cluster returned to service after `from` and before `to`.
    fn has_recovery_between(&self, cluster: ClusterId, from: NaiveDateTime, to: NaiveDateTime) -> bool {
        let recoveries = self.recoveries.get(&cluster).map_or(&[][..], Vec::as_slice);
        recoveries.get(recoveries.partition_point(|recovery| *recovery <= from)).is_some_and(|recovery| *recovery < to)
    }

    /// Returns the display name of the node that the logs call `name`.
    pub fn display_name(&self, cluster: ClusterId, name: &'a str) -> &'a str {
        self.display_names.get(&(cluster, name)).copied().unwrap_or(name)
    }
}

/// Returns the most recent server log of each node.
pub fn server_logs(logs: &[Log]) -> impl Iterator<Item = &Log> {
    logs_by_node(logs).into_values().filter_map(|ids| Some(&logs[*ids.last()?]))
}

/// Groups the logs by node. The most recent server log of a node comes last; the others may be older logs, or logs of
/// its backup program or host.
fn logs_by_node(logs: &[Log]) -> BTreeMap<NodeKey<'_>, Vec<LogId>> {
    let mut ordered: Vec<(LogId, &Log)> = logs_with_ids(logs).collect();
    ordered.sort_by_key(|(_, log)| {
        (has_lines(log), log.last_process().is_some(), !log.event_log.events.is_empty(), log.end_time())
    });
    let mut nodes: BTreeMap<NodeKey<'_>, Vec<LogId>> = BTreeMap::new();
    for (id, log) in ordered {
        nodes.entry((log.cluster, log.name())).or_default().push(id);
    }
    nodes
}

/// Returns the outage in which a node is known to have been at `moment`.
fn proven_outage_at<'n>(node: &'n NodeHistory<'_>, moment: Moment) -> Option<&'n Outage> {
    let index = node.outages.partition_point(|outage| outage.end.is_some_and(|end| end.at <= moment.at));
    let outage = node.outages.get(index)?;

    let has_begun = outage.not_before.is_none() || outage.start.at <= moment.at;
    // A node without a log that only a minority has lost may well be in the primary component.
    let is_proven = node.log.is_some() || outage.is_planned;
    (has_begun && is_proven).then_some(outage)
}

fn has_lines(log: &Log) -> bool {
    log.files.iter().any(|file| file.lines > 0)
}
