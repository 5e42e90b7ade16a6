//! Simulates a cluster. It takes a sequence of actions, tracks the data of each node, and produces the logs and state
//! files that real servers (10.11.19 with provider 26.4.23) would write. `live::simulator` compares it with such servers.
//!
//! Each component is a partition of the network: its members reach each other, and no member of another one. Servers run
//! as under systemd, which recovers the position before each start. The arbitrator has no log.

pub(crate) mod gate;
pub(crate) mod history;
mod log;
pub(crate) mod operator;

use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_text::node_id::NodeId;

/// The state UUID of the simulated cluster.
pub(crate) const CLUSTER_UUID: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";

/// The member index that stands for the arbitrator (`garbd`), which has no data.
pub(crate) const ARBITRATOR: usize = usize::MAX;

/// The default of `pc.wait_prim_timeout`, in seconds.
const WAIT_FOR_PRIMARY: u8 = 30;

/// An action on one member. The first field is [`ARBITRATOR`], or the index of a node modulo the cluster size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClusterAction {
    /// Commits this many writes, if the node is in a primary component.
    Write(usize, u8),
    /// Shuts the server down cleanly.
    Stop(usize),
    Kill(usize),
    /// Kills all members of the node's primary component at once. They lose up to this many of the last writes, as
    /// servers do whose commits are not durable.
    KillAll(usize, u8),
    /// Starts the server if there is a primary component to join, by SST (`true`) or IST (`false`).
    Start(usize, bool),
    /// Starts the server without recovering its position or without its state file, so that it receives an SST.
    StartWithoutPosition(usize),
    /// Starts the server whether or not there is a primary component. If none forms, the start times out, unless the
    /// server has a saved view.
    AttemptStart(usize),
    /// Sets `safe_to_bootstrap` and starts the server with `--wsrep-new-cluster`, even if other nodes are running.
    Bootstrap(usize),
    /// Cuts the member off from the network, until its server ends.
    Isolate(usize),
    /// Sets `pc.bootstrap` on a node in a non-primary component.
    ForcePrimary(usize),
    /// Takes a copy of the node's state file and data, which later actions make stale.
    CopyFiles(usize),
}

/// What a member does, as a client sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerState {
    Down,
    /// The server waits for its first primary component, and accepts no connections.
    Waiting,
    NonPrimary,
    Synced,
}

/// The `seqno` and `safe_to_bootstrap` values of a `grastate.dat` file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SimulatedGrastate {
    pub seqno: i64,
    pub safe: bool,
}

/// An event that consumes a seqno: a write or a membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReplicatedEvent {
    id: u64,
    pub is_write: bool,
}

/// A primary view, as `gvwstate.dat` keeps it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct PrimaryView {
    /// Later views have higher numbers.
    number: u64,
    /// The [`SimulatedServer::identity`] of each member, by its index.
    members: BTreeMap<usize, u64>,
}

/// The data, state files and error log of one simulated member.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedServer {
    /// The events that the node has applied. Their count is its seqno.
    pub data: Vec<ReplicatedEvent>,
    pub state: SimulatedGrastate,
    pub log: String,
    /// Index of the server's component, or `None` if the server is not running.
    pub component: Option<usize>,
    /// The state file and the data at the time of the last [`ClusterAction::CopyFiles`].
    pub copied: Option<(SimulatedGrastate, Vec<ReplicatedEvent>)>,
    pub was_killed: bool,
    /// The writes that the node had before an SST, and did not receive with it.
    pub overwritten: BTreeSet<ReplicatedEvent>,
    /// Its `pc.weight`.
    pub weight: u8,
    /// Its last primary view. A server that closes group communication deletes it.
    saved_view: Option<PrimaryView>,
    /// The part of its member UUID that a start with a saved view keeps.
    identity: u64,
    /// How often the server has been started, which gives each run its own process id and member UUID.
    start_count: u32,
    /// Whether the running server has been in a primary component.
    has_joined: bool,
}

/// A group of members that can reach each other.
#[derive(Clone, Debug)]
struct SimulatedComponent {
    members: Vec<usize>,
    /// The history of the component while it is primary.
    data: Vec<ReplicatedEvent>,
    primary: bool,
    view: u64,
    /// The short UUID that appears in the component's view ids.
    name: String,
}

impl SimulatedComponent {
    /// Returns whether the component is primary and has a member with data.
    fn is_joinable(&self) -> bool {
        self.primary && self.members.iter().any(|member| *member != ARBITRATOR)
    }
}

/// How a node asks for the state of a primary component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transfer {
    Ist,
    Sst,
    /// An SST for a node that has started without a position.
    SstWithoutPosition,
}

/// A node has met a primary component whose data differs from its own.
#[derive(Clone, Debug)]
pub(crate) struct Conflict {
    pub node: usize,
    /// The writes that the node had and the component lacks.
    pub own_writes: BTreeSet<ReplicatedEvent>,
    /// The writes of the component under the seqnos that the node had used otherwise.
    pub other_writes: BTreeSet<ReplicatedEvent>,
    /// Whether an IST has left the node with other writes than the component has.
    pub stays_different: bool,
}

/// The truth about the data nodes from one second on, until the next moment.
#[derive(Clone, Debug)]
pub(crate) struct Moment {
    pub at: NaiveDateTime,
    pub nodes: Vec<NodeAtMoment>,
    /// The members of each primary component.
    pub primary_components: Vec<Vec<usize>>,
    /// See [`SimulatedCluster::has_split`].
    pub has_split: bool,
}

/// One data node in a [`Moment`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeAtMoment {
    pub state: ServerState,
    pub was_killed: bool,
    pub start_count: u32,
    /// The length of its log in bytes.
    pub log_length: usize,
}

/// A simulated cluster with its own clock.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedCluster {
    pub servers: Vec<SimulatedServer>,
    arbitrator: Option<SimulatedServer>,
    components: Vec<SimulatedComponent>,
    /// The UUID and the name of each member of each primary view, by its number.
    views: BTreeMap<u64, Vec<(String, String)>>,
    now: NaiveDateTime,
    /// Counter that makes event ids and member UUIDs unique.
    last_id: u64,
    /// Whether the host of a killed server refuses connections, which the peers log. Otherwise the host is gone too.
    pub are_hosts_up: bool,
    /// Whether the histories of some nodes have diverged at any point. The nodes may still hold the diverged data.
    pub has_split: bool,
    /// Every write that any primary component has committed.
    pub committed: BTreeSet<ReplicatedEvent>,
    pub conflicts: Vec<Conflict>,
    /// The state of the cluster before each advance of its clock.
    pub moments: Vec<Moment>,
}

impl SimulatedServer {
    fn new(data: Vec<ReplicatedEvent>, safe: bool) -> Self {
        Self {
            state: SimulatedGrastate { seqno: data.len() as i64, safe },
            data,
            log: String::new(),
            component: None,
            copied: None,
            was_killed: false,
            overwritten: BTreeSet::new(),
            weight: 1,
            saved_view: None,
            identity: 0,
            start_count: 0,
            has_joined: false,
        }
    }
}

impl SimulatedCluster {
    /// Creates `size` cleanly stopped servers with identical data. The first is marked `safe_to_bootstrap`.
    pub(crate) fn new(size: usize) -> Self {
        let data = Vec::from_iter((0..10).map(|id| ReplicatedEvent { id, is_write: true }));
        Self {
            servers: (0..size).map(|index| SimulatedServer::new(data.clone(), index == 0)).collect(),
            arbitrator: None,
            components: Vec::new(),
            views: BTreeMap::new(),
            now: NaiveDateTime::default() + TimeDelta::days(20_000),
            last_id: 1_000,
            are_hosts_up: false,
            has_split: false,
            committed: BTreeSet::new(),
            conflicts: Vec::new(),
            moments: Vec::new(),
        }
    }

    /// Returns the node name for a member index: `db1`, `db2`, and so on, or `garb` for the arbitrator.
    pub(crate) fn name(index: usize) -> String {
        if index == ARBITRATOR { "garb".to_owned() } else { format!("db{}", index + 1) }
    }

    /// Returns the id by which plans and documents refer to a member.
    pub(crate) fn id(index: usize) -> NodeId {
        NodeId::new(&Self::name(index))
    }

    /// Returns the indexes of the data nodes, followed by that of the arbitrator if there is one.
    pub(crate) fn members(&self) -> Vec<usize> {
        (0..self.servers.len()).chain(self.arbitrator.as_ref().map(|_| ARBITRATOR)).collect()
    }

    pub(crate) fn member(&self, index: usize) -> &SimulatedServer {
        self.servers.get(index).or(self.arbitrator.as_ref()).expect("a member")
    }

    fn member_mut(&mut self, index: usize) -> &mut SimulatedServer {
        self.servers.get_mut(index).or(self.arbitrator.as_mut()).expect("a member")
    }

    pub(crate) fn state(&self, index: usize) -> ServerState {
        match self.member(index).component {
            None => ServerState::Down,
            Some(component) if self.components[component].primary => ServerState::Synced,
            Some(_) if self.member(index).has_joined => ServerState::NonPrimary,
            Some(_) => ServerState::Waiting,
        }
    }

    /// Returns the members of each primary component, oldest first.
    pub(crate) fn primary_components(&self) -> Vec<Vec<usize>> {
        self.components.iter().filter(|component| component.primary).map(|own| own.members.clone()).collect()
    }

    /// Advances the clock that supplies the log timestamps.
    pub(crate) fn advance_clock(&mut self, seconds: u8) {
        let describe = |(index, server): (usize, &SimulatedServer)| NodeAtMoment {
            state: self.state(index),
            was_killed: server.was_killed,
            start_count: server.start_count,
            log_length: server.log.len(),
        };
        self.moments.push(Moment {
            at: self.now,
            nodes: self.servers.iter().enumerate().map(describe).collect(),
            primary_components: self.primary_components(),
            has_split: self.has_split,
        });
        self.now += TimeDelta::seconds(i64::from(seconds));
    }

    /// Bootstraps the first node and joins all others, plus an arbitrator if requested.
    pub(crate) fn start_all(&mut self, arbitrator: bool) {
        self.arbitrator = arbitrator.then(|| SimulatedServer::new(Vec::new(), false));
        self.apply(ClusterAction::Bootstrap(0));
        for index in self.members().into_iter().skip(1) {
            self.advance_clock(5);
            self.apply(ClusterAction::Start(index, false));
        }
    }

    /// Performs an action. Does nothing if the action is impossible in the member's current state.
    pub(crate) fn apply(&mut self, action: ClusterAction) {
        let size = self.servers.len();
        let member = |index: usize| if index == ARBITRATOR { index } else { index % size };
        let can_join = self.components.iter().any(SimulatedComponent::is_joinable);
        match action {
            ClusterAction::Write(index, count) => self.write(member(index), count),
            ClusterAction::Stop(index) => self.stop(member(index)),
            ClusterAction::Kill(index) => self.kill(member(index)),
            ClusterAction::KillAll(index, unsynced) => self.kill_all(member(index), unsynced),
            ClusterAction::Start(..) | ClusterAction::StartWithoutPosition(_) if !can_join => {}
            ClusterAction::Start(index, true) => self.start(member(index), Transfer::Sst),
            ClusterAction::Start(index, false) => self.start(member(index), Transfer::Ist),
            ClusterAction::StartWithoutPosition(index) => self.start(member(index), Transfer::SstWithoutPosition),
            ClusterAction::AttemptStart(index) => {
                self.start(member(index), Transfer::Ist);
                self.time_out_starts();
            }
            ClusterAction::Bootstrap(index) => self.bootstrap(member(index)),
            ClusterAction::Isolate(index) => self.isolate(member(index)),
            ClusterAction::ForcePrimary(index) => self.force_primary(member(index)),
            ClusterAction::CopyFiles(index) => {
                let server = self.member_mut(member(index));
                server.copied = Some((server.state, server.data.clone()));
            }
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn write(&mut self, index: usize, count: u8) {
        let Some(component) = self.member(index).component.filter(|&own| self.components[own].is_joinable()) else {
            return;
        };
        for _ in 0..count {
            let write = ReplicatedEvent { id: self.next_id(), is_write: true };
            self.committed.insert(write);
            self.replicate(component, write, &[]);
        }
    }

    /// Appends an event to the history of a component and to the data of its members, except for the `joiners`.
    fn replicate(&mut self, component: usize, event: ReplicatedEvent, joiners: &[usize]) {
        let SimulatedComponent { members, data, .. } = &mut self.components[component];
        data.push(event);
        for &index in members.iter().filter(|index| **index != ARBITRATOR && !joiners.contains(index)) {
            self.servers[index].data.push(event);
        }
    }

    /// Starts a server process in a component of its own, and returns that component.
    fn launch(&mut self, index: usize, has_position: bool) -> usize {
        let (identity, component) = (self.next_id(), self.components.len());
        let server = self.member_mut(index);
        server.start_count += 1;
        if server.saved_view.is_none() {
            server.identity = identity;
        }
        self.log_launch(index, has_position);
        let server = self.member_mut(index);
        (server.component, server.was_killed, server.has_joined) = (Some(component), false, false);
        server.state.seqno = -1;
        let (members, name) = (vec![index], self.short_uuid(index));
        self.components.push(SimulatedComponent { members, data: Vec::new(), primary: false, view: 0, name });
        component
    }

    fn bootstrap(&mut self, index: usize) {
        if self.member(index).component.is_some() || index == ARBITRATOR {
            return;
        }
        self.has_split |= self.would_split(index);
        self.servers[index].state.safe = true;
        let component = self.launch(index, true);
        self.log_note(index, "WSREP: gcomm: bootstrapping new group 'shop'");
        self.promote(component, index, false);
    }

    /// Returns whether making this node primary would split the history: a primary component exists already, or another
    /// node has data that this one lacks.
    fn would_split(&self, index: usize) -> bool {
        self.components.iter().any(SimulatedComponent::is_joinable)
            || self.servers.iter().any(|other| other.data.len() > self.servers[index].data.len())
            || (0..self.servers.len()).any(|other| !self.writes(other).is_subset(&self.writes(index)))
    }

    /// Returns the component that a starting server reaches: the oldest primary one with data, or else the oldest one.
    pub(crate) fn reachable_component(&self) -> Option<usize> {
        let joinable = self.components.iter().position(SimulatedComponent::is_joinable);
        joinable.or_else(|| self.components.iter().position(|component| !component.members.is_empty()))
    }

    fn start(&mut self, index: usize, transfer: Transfer) {
        if self.member(index).component.is_some() {
            return;
        }
        let target = self.reachable_component();
        let own = self.launch(index, transfer != Transfer::SstWithoutPosition);
        self.log_connecting(index);
        self.merge(own, target.unwrap_or(own), transfer);
    }

    /// Connects the members of the non-primary component `from` with those of `into`, which may be the same.
    fn merge(&mut self, from: usize, into: usize, transfer: Transfer) {
        let arrivals = std::mem::take(&mut self.components[from].members);
        for &index in &arrivals {
            self.member_mut(index).component = Some(into);
        }
        self.components[into].view = self.components[into].view.max(self.components[from].view);
        self.components[into].members.extend(&arrivals);
        if self.components[into].primary {
            self.admit(into, &arrivals, transfer, false);
        } else if let Some((source, is_recovery)) = self.source_of_restored_quorum(into) {
            self.has_split |= self.would_split(source);
            self.log_restoration(into, is_recovery);
            self.promote(into, source, is_recovery);
        } else {
            self.log_non_primary_view(into, &[]);
        }
    }

    /// Returns the node with whose data a non-primary component becomes primary by itself, and whether pc.recovery does
    /// that. Running members need all members of their last primary view, and restarted ones exactly those.
    fn source_of_restored_quorum(&self, component: usize) -> Option<(usize, bool)> {
        let members = &self.components[component].members;
        let present = BTreeMap::from_iter(members.iter().map(|&index| (index, self.member(index).identity)));
        let survivors = Vec::from_iter(members.iter().copied().filter(|&index| self.member(index).has_joined));
        let view_of = |index: usize| self.member(index).saved_view.as_ref();
        let most_advanced = |nodes: &[usize]| {
            nodes.iter().copied().filter(|&index| index != ARBITRATOR).max_by_key(|&own| self.servers[own].data.len())
        };
        let Some(last) = survivors.iter().filter_map(|&index| view_of(index)).max_by_key(|view| view.number) else {
            let is_complete = members.iter().filter_map(|&index| view_of(index)).any(|view| view.members == present);
            return most_advanced(members).filter(|_| is_complete).map(|source| (source, true));
        };
        let is_complete = last.members.iter().all(|(index, identity)| present.get(index) == Some(identity));
        let holders = Vec::from_iter(survivors.iter().copied().filter(|&index| view_of(index) == Some(last)));
        let source = most_advanced(&holders).or_else(|| most_advanced(members));
        source.filter(|_| is_complete).map(|source| (source, false))
    }

    /// Makes a component primary with the data of `source`.
    fn promote(&mut self, component: usize, source: usize, is_forced: bool) {
        self.components[component].primary = true;
        self.components[component].data = self.servers[source].data.clone();
        let members = self.components[component].members.clone();
        self.admit(component, &members, Transfer::Ist, is_forced);
    }

    /// Installs the view in which the `arrivals` enter a primary component, and gives them its state.
    fn admit(&mut self, component: usize, arrivals: &[usize], transfer: Transfer, is_forced: bool) {
        let group = self.components[component].data.clone();
        let is_new = |index: &usize| self.components[component].members.len() > arrivals.len() && *index != ARBITRATOR;
        let differs = |index: &usize| *index != ARBITRATOR && self.servers[*index].data != group;
        let joiners = Vec::from_iter(arrivals.iter().copied().filter(|index| is_new(index) || differs(index)));
        let is_ahead = |index: &usize| self.servers[*index].data.len() > group.len();
        let rejected = Vec::from_iter(
            joiners.iter().copied().filter(|_| transfer != Transfer::SstWithoutPosition).filter(is_ahead),
        );
        self.install_view(component, &[], &joiners, &rejected, is_forced);
        let members = self.components[component].members.clone();
        let donor = members.into_iter().rfind(|member| *member != ARBITRATOR && !joiners.contains(member));
        for &index in arrivals.iter().filter(|index| !rejected.contains(index)) {
            if joiners.contains(&index) {
                // Without a donor, the joiner would wait forever. That ends like a start without a primary component.
                let Some(donor) = donor else {
                    self.log_missing_donor(index);
                    self.end(index, true);
                    continue;
                };
                self.transfer_state(index, donor, transfer);
            }
            self.log_synced(component, index);
            self.member_mut(index).has_joined = true;
        }
        for index in rejected {
            self.has_split = true;
            self.record_conflict(index, &group, false);
            self.log_reversed_history(index, group.len());
            self.end(index, true);
            self.servers[index].was_killed = true;
        }
    }

    fn transfer_state(&mut self, index: usize, donor: usize, transfer: Transfer) {
        let component = self.servers[donor].component.expect("a running donor");
        let (group, before) = (self.components[component].data.clone(), self.servers[index].data.clone());
        let transfer = if before.is_empty() { Transfer::SstWithoutPosition } else { transfer };
        // IST assumes that the joiner's data is a prefix of the group's history. Galera does not compare the events
        // themselves.
        let is_forked = before.iter().zip(&group).any(|(own, other)| own != other && (own.is_write || other.is_write));
        let stays_different = is_forked && transfer == Transfer::Ist;
        self.has_split |= stays_different;
        self.record_conflict(index, &group, stays_different);
        self.log_transfer(index, donor, transfer);
        let after = match transfer {
            Transfer::Ist => [&before[..], &group[before.len()..]].concat(),
            Transfer::Sst | Transfer::SstWithoutPosition => self.servers[donor].data.clone(),
        };
        let server = &mut self.servers[index];
        server.overwritten.extend(before.iter().filter(|event| event.is_write && !after.contains(event)));
        server.data = after;
    }

    fn record_conflict(&mut self, node: usize, group: &[ReplicatedEvent], stays_different: bool) {
        let own_writes = BTreeSet::from_iter(self.writes(node).into_iter().filter(|write| !group.contains(write)));
        if stays_different || !own_writes.is_empty() {
            let own = &self.servers[node].data;
            let skipped = group.iter().take(own.len()).filter(|event| event.is_write && !own.contains(event));
            self.conflicts.push(Conflict {
                node,
                own_writes,
                other_writes: skipped.copied().collect(),
                stays_different,
            });
        }
    }

    /// Ends the servers that wait for a primary component without a saved view, as `pc.wait_prim_timeout` does.
    fn time_out_starts(&mut self) {
        for index in self.members() {
            if self.state(index) == ServerState::Waiting && self.member(index).saved_view.is_none() {
                self.advance_clock(WAIT_FOR_PRIMARY);
                self.log_start_timeout(index);
                self.end(index, false);
            }
        }
    }

    fn isolate(&mut self, index: usize) {
        let Some(component) = self.member(index).component else { return };
        let before = self.components[component].clone();
        let others = Vec::from_iter(before.members.iter().copied().filter(|member| *member != index));
        if others.is_empty() {
            return;
        }
        self.leave(index, false);
        self.member_mut(index).component = Some(self.components.len());
        self.components.push(SimulatedComponent { members: vec![index], name: self.short_uuid(index), ..before });
        self.continue_without(self.components.len() - 1, &others, false);
    }

    fn force_primary(&mut self, index: usize) {
        if self.state(index) != ServerState::NonPrimary || index == ARBITRATOR {
            return;
        }
        let component = self.servers[index].component.expect("a running server");
        let nodes = self.components[component].members.iter().copied().filter(|member| *member != ARBITRATOR);
        let source = nodes.max_by_key(|&member| (self.servers[member].data.len(), member == index)).unwrap_or(index);
        self.has_split |= self.would_split(source);
        self.promote(component, source, true);
    }

    fn stop(&mut self, index: usize) {
        if self.member(index).component.is_none() {
            return;
        }
        self.log_shutdown(index);
        let server = self.member_mut(index);
        // A server that never had a state has none to save.
        if server.has_joined {
            server.state.seqno = server.data.len() as i64;
        }
        self.end(index, true);
    }

    /// Ends a server that closes group communication, and therefore gets a new UUID at its next start.
    fn end(&mut self, index: usize, is_graceful: bool) {
        self.leave(index, is_graceful);
        self.member_mut(index).saved_view = None;
    }

    fn kill(&mut self, index: usize) {
        let Some(component) = self.member(index).component else { return };
        if self.are_hosts_up {
            self.log_refused_connections(component, index);
        }
        self.leave(index, false);
        self.member_mut(index).was_killed = true;
    }

    fn kill_all(&mut self, index: usize, unsynced: u8) {
        let Some(component) = self.member(index).component.filter(|&own| self.components[own].primary) else { return };
        self.components[component].primary = false;
        for member in std::mem::take(&mut self.components[component].members) {
            let server = self.member_mut(member);
            (server.component, server.was_killed) = (None, true);
            for _ in 0..unsynced {
                server.data.pop_if(|event| event.is_write);
            }
        }
    }

    /// Removes a member from its component.
    fn leave(&mut self, index: usize, is_graceful: bool) {
        let Some(component) = self.member_mut(index).component.take() else { return };
        self.components[component].members.retain(|member| *member != index);
        self.continue_without(component, &[index], is_graceful);
    }

    /// Gives a component a view without the `lost` members. It stays primary if they have left gracefully, or if it has
    /// more than half of the weight.
    fn continue_without(&mut self, component: usize, lost: &[usize], is_graceful: bool) {
        let weight = |members: &[usize]| members.iter().map(|&own| u32::from(self.member(own).weight)).sum::<u32>();
        let SimulatedComponent { members, primary, .. } = self.components[component].clone();
        let has_quorum = weight(&members) > if is_graceful { 0 } else { weight(lost) };
        self.log_departure(component, lost, is_graceful);
        if primary && has_quorum {
            return self.install_view(component, lost, &[], &[], false);
        }
        self.components[component].primary = false;
        self.log_non_primary_view(component, lost);
        if primary {
            self.log_loss_of_quorum(component);
        }
    }

    /// Installs a new primary view, which consumes a seqno. The `joiners` need a state transfer, and the `rejected` ones
    /// among them abort before they process the view.
    fn install_view(
        &mut self,
        component: usize,
        lost: &[usize],
        joiners: &[usize],
        rejected: &[usize],
        is_forced: bool,
    ) {
        let number = self.next_id();
        self.components[component].view += 1;
        // A view is named after the member with the lowest UUID, so the two sides of a partition have different names.
        let names = self.components[component].members.iter().map(|&member| self.short_uuid(member));
        self.components[component].name = names.min().unwrap_or_default();
        self.log_primary_view((component, number), lost, joiners, rejected, is_forced);
        self.replicate(component, ReplicatedEvent { id: number, is_write: false }, joiners);
        let indexes = self.components[component].members.clone();
        let members = BTreeMap::from_iter(indexes.iter().map(|&index| (index, self.member(index).identity)));
        for &index in indexes.iter().filter(|index| !rejected.contains(index)) {
            let server = self.member_mut(index);
            server.state.safe = indexes.len() == 1;
            server.saved_view = Some(PrimaryView { number, members: members.clone() });
        }
    }

    /// Returns the writes that the node has applied, without membership changes.
    pub(crate) fn writes(&self, index: usize) -> BTreeSet<ReplicatedEvent> {
        self.member(index).data.iter().copied().filter(|change| change.is_write).collect()
    }

    /// Returns each member's seqno, state file and state, for failure messages.
    pub(crate) fn summary(&self) -> BTreeMap<String, (usize, SimulatedGrastate, ServerState)> {
        let describe = |index: usize| {
            (Self::name(index), (self.member(index).data.len(), self.member(index).state, self.state(index)))
        };
        self.members().into_iter().map(describe).collect()
    }
}
