//! Simulates a cluster for the bootstrap tests. It takes a sequence of actions, tracks the data of each node, and
//! produces the logs and state files that real servers (10.11.19 with provider 26.4.23) would write.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use chrono::{NaiveDateTime, TimeDelta};

/// The state UUID of the simulated cluster.
pub(crate) const CLUSTER_UUID: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";

/// The position of a server that has none.
const NO_POSITION: &str = "00000000-0000-0000-0000-000000000000:-1";

/// The member index that stands for the arbitrator (`garbd`), which has no data.
const ARBITRATOR: usize = usize::MAX;

/// An action on one node. The first field is the node's index, taken modulo the cluster size.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ClusterAction {
    /// Commits this many writes, if the node is in a primary component.
    Write(usize, u8),
    /// Shuts the server down cleanly.
    Stop(usize),
    Kill(usize),
    /// Kills all members of the node's primary component at once. They lose up to this many of the last writes, as
    /// servers do whose commits are not durable.
    KillAll(usize, u8),
    /// Starts the server and joins a primary component, by SST (`true`) or IST (`false`).
    Start(usize, bool),
    /// Starts the server without recovering its position or without its state file, so that it receives an SST.
    StartWithoutPosition(usize),
    /// Starts the server with `--wsrep-new-cluster`, even if other nodes are running.
    Bootstrap(usize),
    /// Cuts the node off from the network.
    Isolate(usize),
    /// Sets `pc.bootstrap` on a node in a non-primary component.
    ForcePrimary(usize),
    /// Takes a copy of the node's state file and data, which later actions make stale.
    CopyFiles(usize),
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

/// The data, state file and error log of one simulated node.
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
    uuid: String,
    /// How often the server has been started, which gives each run its own process id.
    start_count: u32,
}

/// A group of members that can reach each other.
#[derive(Clone, Debug)]
struct SimulatedComponent {
    members: Vec<usize>,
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

/// What is special about a new primary view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ViewChange {
    Plain,
    /// It results from `pc.bootstrap`.
    Forced,
    /// This node needs a state transfer.
    Joiner(usize),
    /// This node is ahead of the group.
    Rejected(usize),
}

/// A simulated cluster with its own clock.
#[derive(Clone, Debug)]
pub(crate) struct SimulatedCluster {
    pub servers: Vec<SimulatedServer>,
    components: Vec<SimulatedComponent>,
    now: NaiveDateTime,
    /// Counter that makes event ids and member UUIDs unique.
    last_id: u64,
    /// Whether the histories of some nodes have diverged at any point. The nodes may still hold the diverged data.
    pub has_split: bool,
    /// Every write that any primary component has committed.
    pub committed: BTreeSet<ReplicatedEvent>,
}

impl SimulatedCluster {
    /// Creates `size` cleanly stopped servers with identical data. The first is marked `safe_to_bootstrap`.
    pub(crate) fn new(size: usize) -> Self {
        let server = |index: usize| SimulatedServer {
            data: (0..10).map(|number| ReplicatedEvent { id: number, is_write: true }).collect(),
            state: SimulatedGrastate { seqno: 10, safe: index == 0 },
            log: String::new(),
            component: None,
            copied: None,
            was_killed: false,
            overwritten: BTreeSet::new(),
            uuid: String::new(),
            start_count: 0,
        };
        let now = NaiveDateTime::default() + TimeDelta::days(20_000);
        let servers = (0..size).map(server).collect();
        Self { servers, components: Vec::new(), now, last_id: 1_000, has_split: false, committed: BTreeSet::new() }
    }

    /// Returns the node name for a member index: `db1`, `db2`, and so on, or `garb` for the arbitrator.
    pub(crate) fn name(index: usize) -> String {
        if index == ARBITRATOR { "garb".to_owned() } else { format!("db{}", index + 1) }
    }

    /// Advances the clock that supplies the log timestamps.
    pub(crate) fn advance_clock(&mut self, seconds: u8) {
        self.now += TimeDelta::seconds(i64::from(seconds));
    }

    /// Bootstraps the first node and joins all others, plus an arbitrator if requested.
    pub(crate) fn start_all(&mut self, arbitrator: bool) {
        self.apply(ClusterAction::Bootstrap(0));
        for index in 1..self.servers.len() {
            self.advance_clock(5);
            self.apply(ClusterAction::Start(index, false));
        }
        if arbitrator {
            self.advance_clock(5);
            self.components[0].members.push(ARBITRATOR);
            self.change_view(0, &[]);
            self.log_note_on_members(0, &format!("WSREP: Member {}.0 (garb) synced with group.", self.servers.len()));
        }
    }

    /// Performs an action. Does nothing if the action is impossible in the node's current state.
    pub(crate) fn apply(&mut self, action: ClusterAction) {
        let size = self.servers.len();
        match action {
            ClusterAction::Write(index, count) => self.write(index % size, count),
            ClusterAction::Stop(index) => self.stop(index % size),
            ClusterAction::Kill(index) => self.kill(index % size),
            ClusterAction::KillAll(index, unsynced) => self.kill_all(index % size, unsynced),
            ClusterAction::Start(index, full) => self.start(index % size, full, true),
            ClusterAction::StartWithoutPosition(index) => self.start(index % size, true, false),
            ClusterAction::Bootstrap(index) => self.bootstrap(index % size),
            ClusterAction::Isolate(index) => self.isolate(index % size),
            ClusterAction::ForcePrimary(index) => self.force_primary(index % size),
            ClusterAction::CopyFiles(index) => {
                let server = &mut self.servers[index % size];
                server.copied = Some((server.state, server.data.clone()));
            }
        }
    }

    /// Returns what `mariadbd --wsrep-recover` prints for a stopped server.
    pub(crate) fn recovery_output(&mut self, index: usize) -> String {
        self.advance_clock(1);
        let server = &self.servers[index];
        format!(
            "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {}\n\
             {time} 0 [Note] WSREP: Recovered position: {CLUSTER_UUID}:{}\n",
            7_000 + index,
            server.data.len(),
            time = self.time(),
        )
    }

    fn time(&self) -> String {
        self.now.format("%Y-%m-%d %k:%M:%S").to_string()
    }

    fn log_note(&mut self, index: usize, text: &str) {
        let time = self.time();
        if let Some(server) = self.servers.get_mut(index) {
            let _ = writeln!(server.log, "{time} 0 [Note] {text}");
        }
    }

    fn log_note_on_members(&mut self, component: usize, text: &str) {
        for index in self.components[component].members.clone() {
            self.log_note(index, text);
        }
    }

    fn member_uuid(&self, index: usize) -> String {
        if index == ARBITRATOR {
            return "0a50fa82-e7df-11f1-a681-774cacffad19".to_owned();
        }
        self.servers[index].uuid.clone()
    }

    fn short_uuid(uuid: &str) -> String {
        format!("{}-{}", &uuid[..8], &uuid[19..23])
    }

    fn write(&mut self, index: usize, count: u8) {
        let Some(component) = self.servers[index].component.filter(|&component| self.components[component].primary)
        else {
            return;
        };
        for _ in 0..count {
            self.last_id += 1;
            let write = ReplicatedEvent { id: self.last_id, is_write: true };
            self.committed.insert(write);
            self.replicate(component, write, None);
        }
    }

    /// Appends an event to the history of a component and to the data of its members, except for a joiner.
    fn replicate(&mut self, component: usize, event: ReplicatedEvent, joiner: Option<usize>) {
        let SimulatedComponent { members, data, .. } = &mut self.components[component];
        data.push(event);
        for &index in members.iter().filter(|index| **index != ARBITRATOR && Some(**index) != joiner) {
            self.servers[index].data.push(event);
        }
    }

    /// Logs the startup lines of a new server process and resets the state file to seqno -1, as a running server does.
    fn launch(&mut self, index: usize, has_position: bool) {
        self.last_id += 1;
        let (number, time) = (self.last_id, self.time());
        let server = &mut self.servers[index];
        server.start_count += 1;
        server.uuid = format!("{number:08x}-e7de-11f1-{index:04x}-{number:012x}");
        let recovered = if server.was_killed && has_position {
            format!("{CLUSTER_UUID}:{}", server.data.len())
        } else {
            NO_POSITION.to_owned()
        };
        let safe = u8::from(server.state.safe);
        let saved = if has_position || server.was_killed {
            format!("{CLUSTER_UUID}:{}", server.state.seqno)
        } else {
            NO_POSITION.to_owned()
        };
        let short = Self::short_uuid(&server.uuid);
        let _ = write!(
            server.log,
            "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {}\n\
             {time} 0 [Note] WSREP: Loading provider /usr/lib/galera/libgalera_smm.so initial position: {recovered}\n\
             {time} 0 [Note] WSREP: Found saved state: {saved}, safe_to_bootstrap: {safe}\n\
             {time} 0 [Note] WSREP: ({short}, 'tcp://0.0.0.0:4567') listening at tcp://10.0.0.{}:4567\n",
            100 * index as u32 + server.start_count,
            index + 1,
        );
        server.was_killed = false;
        server.state = SimulatedGrastate { seqno: -1, safe: false };
    }

    fn bootstrap(&mut self, index: usize) {
        if self.servers[index].component.is_some() {
            return;
        }
        self.has_split |= self.would_split(index);
        self.launch(index, true);
        self.log_note(index, "WSREP: gcomm: bootstrapping new group 'shop'");
        let name = Self::short_uuid(&self.servers[index].uuid);
        let data = self.servers[index].data.clone();
        self.components.push(SimulatedComponent { members: vec![index], data, primary: true, view: 0, name });
        let component = self.components.len() - 1;
        self.servers[index].component = Some(component);
        self.change_view(component, &[]);
        self.log_synced(component, index);
    }

    /// Returns whether making this node primary would split the history: a primary component exists already, or another
    /// node has data that this one lacks.
    fn would_split(&self, index: usize) -> bool {
        self.components.iter().any(SimulatedComponent::is_joinable)
            || self.servers.iter().any(|other| other.data.len() > self.servers[index].data.len())
            || (0..self.servers.len()).any(|other| !self.writes(other).is_subset(&self.writes(index)))
    }

    fn start(&mut self, index: usize, full: bool, has_position: bool) {
        let Some(component) = self.components.iter().position(SimulatedComponent::is_joinable) else { return };
        if self.servers[index].component.is_some() {
            return;
        }
        self.launch(index, has_position);
        let peers: Vec<String> = (1..=self.servers.len()).map(|number| format!("10.0.0.{number}:")).collect();
        self.log_note(index, &format!("WSREP: gcomm: connecting to group 'shop', peer '{}'", peers.join(",")));
        let (local_seqno, group_seqno) = (self.servers[index].data.len(), self.components[component].data.len());
        let mut members = self.components[component].members.iter();
        let donor = *members.rfind(|member| **member != ARBITRATOR).expect("a joinable component has a data node");
        self.components[component].members.push(index);
        self.servers[index].component = Some(component);
        if local_seqno > group_seqno && has_position {
            self.has_split = true;
            self.install_view(component, &[], ViewChange::Rejected(index));
            let time = self.time();
            let _ = write!(
                self.servers[index].log,
                "{time} 0 [ERROR] WSREP: ./gcs/src/gcs_group.cpp:group_post_state_exchange():453: Reversing history: {local_seqno} -> \
                 {group_seqno}, this member has applied {} more events than the primary component.Data loss is possible. Must \
                 abort.\n{time} 0 [ERROR] WSREP: /usr/sbin/mariadbd: Terminated.\n",
                local_seqno - group_seqno
            );
            self.leave(index, true);
            self.servers[index].was_killed = true;
            return;
        }
        let before = self.servers[index].data.clone();
        self.install_view(component, &[], ViewChange::Joiner(index));
        // IST assumes that the joiner's data is a prefix of the group's history. Galera does not compare the events
        // themselves.
        let group_now = self.components[component].data.clone();
        let differs = before.iter().zip(&group_now).any(|(local_event, group_event)| {
            local_event != group_event && (local_event.is_write || group_event.is_write)
        });
        self.has_split |= differs && !full;
        let new_seqno = group_now.len();
        let time = self.time();
        let (kind, received) = if full { ("SST", new_seqno) } else { ("IST", local_seqno) };
        let local = if has_position { format!("{CLUSTER_UUID}:{local_seqno}") } else { NO_POSITION.to_owned() };
        let (name, donor_name, donor_data) = (Self::name(index), Self::name(donor), self.servers[donor].data.clone());
        let server = &mut self.servers[index];
        server.data = if full { donor_data } else { [&before[..], &group_now[local_seqno..]].concat() };
        server.overwritten.extend(before.iter().filter(|event| event.is_write && !server.data.contains(event)));
        let _ = write!(
            server.log,
            "{time} 2 [Note] WSREP: State transfer required: \n\tGroup state: {CLUSTER_UUID}:{new_seqno}\n\tLocal state: {local}\n\
             {time} 0 [Note] WSREP: Member 1.0 ({name}) requested state transfer from '*any*'. Selected 0.0 ({donor_name})(SYNCED) as donor.\n\
             {time} 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: {new_seqno})\n\
             WSREP_SST: [INFO] rsync {kind} completed on joiner (20261124 08:07:12.352)\n\
             {time} 3 [Note] WSREP: SST received: {CLUSTER_UUID}:{received}\n\
             {time} 0 [Note] WSREP: Shifting JOINER -> JOINED (TO: {new_seqno})\n"
        );
        self.log_synced(component, index);
    }

    fn log_synced(&mut self, component: usize, index: usize) {
        let position =
            self.components[component].members.iter().position(|member| *member == index).unwrap_or_default();
        self.log_note_on_members(
            component,
            &format!("WSREP: Member {position}.0 ({}) synced with group.", Self::name(index)),
        );
        let seqno = self.servers[index].data.len();
        self.log_note(index, &format!("WSREP: Shifting JOINED -> SYNCED (TO: {seqno})"));
        self.log_note(index, "WSREP: Synchronized with group, ready for connections");
    }

    fn isolate(&mut self, index: usize) {
        let Some(component) = self.servers[index].component else { return };
        if !self.components[component].primary || self.components[component].members.len() < 3 {
            return;
        }
        self.leave(index, false);
        let (data, uuid) = (self.servers[index].data.clone(), self.servers[index].uuid.clone());
        let name = Self::short_uuid(&uuid);
        self.components.push(SimulatedComponent {
            members: vec![index],
            data,
            primary: false,
            view: 1,
            name: name.clone(),
        });
        self.servers[index].component = Some(self.components.len() - 1);
        self.log_note(index, &gcomm_view("NON_PRIM", &name, 1, std::slice::from_ref(&name), &[]));
        self.log_note(index, "WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1");
        let seqno = self.servers[index].data.len();
        self.log_note(index, &format!("WSREP: Shifting SYNCED -> OPEN (TO: {seqno})"));
    }

    fn force_primary(&mut self, index: usize) {
        let Some(component) = self.servers[index].component.filter(|&component| !self.components[component].primary)
        else {
            return;
        };
        self.has_split |= self.would_split(index);
        self.components[component].primary = true;
        self.install_view(component, &[], ViewChange::Forced);
        self.log_synced(component, index);
    }

    fn stop(&mut self, index: usize) {
        let Some(component) = self.servers[index].component else { return };
        let SimulatedComponent { primary, members, .. } = &self.components[component];
        let (primary, alone) = (*primary, members.len() == 1);
        let seqno = self.servers[index].data.len();
        self.log_note(index, "/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown");
        self.log_note(index, "WSREP: view((empty))");
        let from = if primary { "SYNCED" } else { "OPEN" };
        self.log_note(index, &format!("WSREP: Shifting {from} -> CLOSED (TO: {seqno})"));
        self.log_note(index, "/usr/sbin/mariadbd: Shutdown complete");
        self.servers[index].state = SimulatedGrastate { seqno: seqno as i64, safe: primary && alone };
        self.leave(index, true);
    }

    fn kill(&mut self, index: usize) {
        if self.servers[index].component.is_some() {
            self.leave(index, false);
            self.servers[index].was_killed = true;
        }
    }

    fn kill_all(&mut self, index: usize, unsynced: u8) {
        let Some(component) = self.servers[index].component.filter(|&own| self.components[own].primary) else { return };
        self.components[component].primary = false;
        self.components[component].members.clear();
        for server in self.servers.iter_mut().filter(|server| server.component == Some(component)) {
            (server.component, server.was_killed) = (None, true);
            for _ in 0..unsynced {
                server.data.pop_if(|event| event.is_write);
            }
        }
    }

    /// Removes the node from its component. The others stay primary if it left gracefully or if they are the majority.
    fn leave(&mut self, index: usize, is_graceful: bool) {
        let Some(component) = self.servers[index].component.take() else { return };
        let lost = Self::short_uuid(&self.servers[index].uuid);
        let members = &mut self.components[component].members;
        let before = members.len();
        members.retain(|member| *member != index);
        if members.is_empty() || !self.components[component].primary {
            self.components[component].primary &= !self.components[component].members.is_empty();
        } else if is_graceful || self.components[component].members.len() * 2 > before {
            self.change_view(component, &[lost]);
        } else {
            self.lose_quorum(component, &lost);
        }
    }

    fn lose_quorum(&mut self, component: usize, lost: &str) {
        self.components[component].primary = false;
        let SimulatedComponent { members, name, view, data, .. } = self.components[component].clone();
        let rows: Vec<String> = members.iter().map(|&member| Self::short_uuid(&self.member_uuid(member))).collect();
        self.log_note_on_members(component, &gcomm_view("NON_PRIM", &name, view, &rows, &[lost.to_owned()]));
        self.log_note_on_members(
            component,
            "WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1",
        );
        self.log_note_on_members(component, &format!("WSREP: Shifting SYNCED -> OPEN (TO: {})", data.len()));
    }

    fn change_view(&mut self, component: usize, lost: &[String]) {
        self.install_view(component, lost, ViewChange::Plain);
    }

    /// Installs a new primary view, which consumes a seqno and is logged by all members.
    fn install_view(&mut self, component: usize, lost: &[String], change: ViewChange) {
        let joiner = match change {
            ViewChange::Joiner(index) | ViewChange::Rejected(index) => Some(index),
            ViewChange::Plain | ViewChange::Forced => None,
        };
        let forced = if change == ViewChange::Forced { "yes" } else { "no" };
        self.last_id += 1;
        let number = self.last_id;
        let current = &mut self.components[component];
        current.view += 1;
        let before = current.data.len();
        let SimulatedComponent { members, name, view, .. } = current.clone();
        let uuids: Vec<String> = members.iter().map(|&member| self.member_uuid(member)).collect();
        let rows: Vec<String> = uuids.iter().map(|uuid| Self::short_uuid(uuid)).collect();
        self.log_note_on_members(component, &gcomm_view("PRIM", &name, view, &rows, lost));
        self.replicate(component, ReplicatedEvent { id: number, is_write: false }, joiner);
        for (position, &index) in members.iter().enumerate() {
            let count = members.len();
            let joined = count - usize::from(joiner.is_some());
            self.log_note(
                index,
                &format!(
                    "WSREP: New COMPONENT: primary = yes, bootstrap = {forced}, my_idx = {position}, memb_num = {count}"
                ),
            );
            // A node that is ahead of the group aborts before it logs the quorum result.
            if change == ViewChange::Rejected(index) {
                continue;
            }
            self.log_note(
                index,
                &format!(
                    "WSREP: Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = {view},\n\tmembers    = \
                     {joined}/{count} (joined/total),\n\tact_id     = {before},\n\tlast_appl. = 0,\n\tprotocols  = 5/11/4 \
                     (gcs/repl/appl),\n\tvote policy= 0,\n\tgroup UUID = {CLUSTER_UUID}"
                ),
            );
            let rows: Vec<String> = uuids
                .iter()
                .zip(&members)
                .enumerate()
                .map(|(row, (uuid, &member))| format!("\t{row}: {uuid}, {}\n", Self::name(member)))
                .collect();
            let frame = "=".repeat(48);
            self.log_note(
                index,
                &format!(
                    "WSREP: {frame}\nView:\n  id: {CLUSTER_UUID}:{}\n  status: primary\n  protocol_version: 4\n  capabilities: \
                     MULTI-MASTER\n  final: no\n  own_index: {position}\n  members({count}):\n{}{frame}=",
                    before + 1,
                    rows.concat()
                ),
            );
            if let Some(server) = self.servers.get_mut(index) {
                server.state.safe = count == 1;
            }
        }
    }

    /// Returns the writes that the node has applied, without membership changes.
    pub(crate) fn writes(&self, index: usize) -> BTreeSet<ReplicatedEvent> {
        self.servers[index].data.iter().copied().filter(|change| change.is_write).collect()
    }

    /// Returns each node's seqno, state file and whether it is running, for failure messages.
    pub(crate) fn summary(&self) -> BTreeMap<String, (usize, SimulatedGrastate, bool)> {
        let describe = |(index, server): (usize, &SimulatedServer)| {
            (Self::name(index), (server.data.len(), server.state, server.component.is_some()))
        };
        self.servers.iter().enumerate().map(describe).collect()
    }
}

fn gcomm_view(status: &str, id: &str, view: u64, members: &[String], lost: &[String]) -> String {
    let rows = |list: &[String]| list.iter().map(|member| format!("\t{member},0\n")).collect::<String>();
    format!(
        "WSREP: view(view_id({status},{id},{view}) memb {{\n{}}} joined {{\n}} left {{\n}} partitioned {{\n{}}})",
        rows(members),
        rows(lost)
    )
}
