//! Clusters that were never there: what happens to them, the data that each node has in the end, and the logs and state files
//! that real servers (10.11.19 with provider 26.4.23) print of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use chrono::{NaiveDateTime, TimeDelta};

pub const HISTORY: &str = "ab4561a0-e7d9-11f1-b1f2-4f1a549f113b";

/// The member without data.
const ARBITRATOR: usize = usize::MAX;

/// What happens, after so many seconds. Numbers of nodes are taken modulo the number there is.
#[derive(Clone, Copy, Debug)]
pub enum Happening {
    Write(usize, u8),
    Stop(usize),
    Kill(usize),
    /// Joins a running cluster, by a full copy or by what it lacks.
    Start(usize, bool),
    /// With `--wsrep-new-cluster`, whoever else runs.
    Bootstrap(usize),
    /// The network of one node is cut.
    Isolate(usize),
    /// `pc.bootstrap` on a node without a majority.
    Force(usize),
    /// Somebody copies the files of a node.
    Copy(usize),
}

/// A `grastate.dat`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct State {
    pub seqno: i64,
    pub safe: bool,
}

/// One event of a history; changes of the members are no writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Change {
    number: u64,
    pub is_write: bool,
}

#[derive(Clone, Debug)]
pub struct Server {
    pub data: Vec<Change>,
    pub state: State,
    pub log: String,
    /// Its component, while it runs.
    pub runs: Option<usize>,
    /// What somebody copied earlier: the file, and the data at that time.
    pub copied: Option<(State, Vec<Change>)>,
    pub was_killed: bool,
    identity: String,
    /// The last server ended with all that it had.
    process: u32,
}

#[derive(Clone, Debug)]
struct Component {
    members: Vec<usize>,
    data: Vec<Change>,
    primary: bool,
    view: u64,
    /// The identity of its first view.
    name: String,
}

impl Component {
    fn is_open(&self) -> bool {
        self.primary && self.members.iter().any(|member| *member != ARBITRATOR)
    }
}

#[derive(Clone, Debug)]
pub struct World {
    pub servers: Vec<Server>,
    components: Vec<Component>,
    now: NaiveDateTime,
    numbers: u64,
    /// Some data went separate ways, and the sides may still have them.
    pub has_split: bool,
}

impl World {
    /// Servers that were stopped one after the other, all with the same data.
    pub fn new(size: usize) -> Self {
        let server = |index: usize| Server {
            data: (0..10).map(|number| Change { number, is_write: true }).collect(),
            state: State { seqno: 10, safe: index == 0 },
            log: String::new(),
            runs: None,
            copied: None,
            was_killed: false,
            identity: String::new(),
            process: 0,
        };
        let now = NaiveDateTime::default() + TimeDelta::days(20_000);
        let servers = (0..size).map(server).collect();
        Self { servers, components: Vec::new(), now, numbers: 1_000, has_split: false }
    }

    pub fn name(index: usize) -> String {
        if index == ARBITRATOR { "garb".to_owned() } else { format!("db{}", index + 1) }
    }

    pub fn pass(&mut self, seconds: u8) {
        self.now += TimeDelta::seconds(i64::from(seconds));
    }

    /// The beginning of most stories: all run, with an arbitrator or without.
    pub fn start_all(&mut self, arbitrator: bool) {
        self.take(Happening::Bootstrap(0));
        for index in 1..self.servers.len() {
            self.pass(5);
            self.take(Happening::Start(index, false));
        }
        if arbitrator {
            self.pass(5);
            self.components[0].members.push(ARBITRATOR);
            self.change_view(0, &[]);
            self.all_say(0, &format!("WSREP: Member {}.0 (garb) synced with group.", self.servers.len()));
        }
    }

    pub fn take(&mut self, happening: Happening) {
        let size = self.servers.len();
        match happening {
            Happening::Write(index, count) => self.write(index % size, count),
            Happening::Stop(index) => self.stop(index % size),
            Happening::Kill(index) => self.kill(index % size),
            Happening::Start(index, full) => self.start(index % size, full),
            Happening::Bootstrap(index) => self.bootstrap(index % size),
            Happening::Isolate(index) => self.isolate(index % size),
            Happening::Force(index) => self.force(index % size),
            Happening::Copy(index) => {
                let server = &mut self.servers[index % size];
                server.copied = Some((server.state, server.data.clone()));
            }
        }
    }

    /// What a recovery of a stopped server prints.
    pub fn recovery(&mut self, index: usize) -> String {
        self.pass(1);
        let server = &self.servers[index];
        format!(
            "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {}\n\
             {time} 0 [Note] WSREP: Recovered position: {HISTORY}:{}\n",
            7_000 + index,
            server.data.len(),
            time = self.time(),
        )
    }

    fn time(&self) -> String {
        self.now.format("%Y-%m-%d %k:%M:%S").to_string()
    }

    fn say(&mut self, index: usize, text: &str) {
        let time = self.time();
        if let Some(server) = self.servers.get_mut(index) {
            let _ = writeln!(server.log, "{time} 0 [Note] {text}");
        }
    }

    fn all_say(&mut self, component: usize, text: &str) {
        for index in self.components[component].members.clone() {
            self.say(index, text);
        }
    }

    fn identity(&self, index: usize) -> String {
        if index == ARBITRATOR {
            return "0a50fa82-e7df-11f1-a681-774cacffad19".to_owned();
        }
        self.servers[index].identity.clone()
    }

    fn short(identity: &str) -> String {
        format!("{}-{}", &identity[..8], &identity[19..23])
    }

    fn write(&mut self, index: usize, count: u8) {
        let Some(component) = self.servers[index].runs.filter(|&one| self.components[one].primary) else { return };
        for _ in 0..count {
            self.numbers += 1;
            self.components[component].data.push(Change { number: self.numbers, is_write: true });
        }
        self.replicate(component);
    }

    fn replicate(&mut self, component: usize) {
        let Component { members, data, .. } = &self.components[component];
        for &index in members.iter().filter(|index| **index != ARBITRATOR) {
            self.servers[index].data.clone_from(data);
        }
    }

    fn launch(&mut self, index: usize) {
        self.numbers += 1;
        let (number, time) = (self.numbers, self.time());
        let server = &mut self.servers[index];
        server.process += 1;
        server.identity = format!("{number:08x}-e7de-11f1-{index:04x}-{number:012x}");
        let recovered = if server.was_killed {
            format!("{HISTORY}:{}", server.data.len())
        } else {
            "00000000-0000-0000-0000-000000000000:-1".to_owned()
        };
        let (seqno, safe) = (server.state.seqno, u8::from(server.state.safe));
        let short = Self::short(&server.identity);
        let _ = write!(
            server.log,
            "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {}\n\
             {time} 0 [Note] WSREP: Loading provider /usr/lib/galera/libgalera_smm.so initial position: {recovered}\n\
             {time} 0 [Note] WSREP: Found saved state: {HISTORY}:{seqno}, safe_to_bootstrap: {safe}\n\
             {time} 0 [Note] WSREP: ({short}, 'tcp://0.0.0.0:4567') listening at tcp://10.0.0.{}:4567\n",
            100 * index as u32 + server.process,
            index + 1,
        );
        server.was_killed = false;
        server.state = State { seqno: -1, safe: false };
    }

    fn bootstrap(&mut self, index: usize) {
        if self.servers[index].runs.is_some() {
            return;
        }
        self.has_split |= self.is_beside(index);
        self.launch(index);
        self.say(index, "WSREP: gcomm: bootstrapping new group 'shop'");
        let name = Self::short(&self.servers[index].identity);
        let data = self.servers[index].data.clone();
        self.components.push(Component { members: vec![index], data, primary: true, view: 0, name });
        let component = self.components.len() - 1;
        self.servers[index].runs = Some(component);
        self.change_view(component, &[]);
        self.becomes_synced(component, index);
    }

    /// Is there another primary component, or does the node lack what another one has?
    fn is_beside(&self, index: usize) -> bool {
        self.components.iter().any(Component::is_open)
            || self.servers.iter().any(|other| other.data.len() > self.servers[index].data.len())
            || (0..self.servers.len()).any(|other| !self.writes(other).is_subset(&self.writes(index)))
    }

    fn start(&mut self, index: usize, full: bool) {
        let Some(component) = self.components.iter().position(Component::is_open) else { return };
        if self.servers[index].runs.is_some() {
            return;
        }
        self.launch(index);
        self.say(index, "WSREP: gcomm: connecting to group 'shop', peer '10.0.0.1:,10.0.0.2:,10.0.0.3:'");
        let (own, group) = (self.servers[index].data.len(), self.components[component].data.len());
        self.components[component].members.push(index);
        self.servers[index].runs = Some(component);
        if own > group {
            self.has_split = true;
            let kept = self.servers[index].data.clone();
            self.change_view(component, &[]);
            self.servers[index].data = kept;
            let time = self.time();
            let _ = write!(
                self.servers[index].log,
                "{time} 0 [ERROR] WSREP: ./gcs/src/gcs_group.cpp:group_post_state_exchange():453: Reversing history: {own} -> \
                 {group}, this member has applied {} more events than the primary component.Data loss is possible. Must \
                 abort.\n{time} 0 [ERROR] WSREP: /usr/sbin/mariadbd: Terminated.\n",
                own - group
            );
            self.leave(index, true);
            self.servers[index].was_killed = true;
            return;
        }
        let before = self.servers[index].data.clone();
        self.change_view(component, &[]);
        // What it has is taken for a part of the group's history: nobody compares the events themselves.
        let group_now = self.components[component].data.clone();
        let differs =
            before.iter().zip(&group_now).any(|(one, other)| one != other && (one.is_write || other.is_write));
        self.has_split |= differs && !full;
        let now = group_now.len();
        let time = self.time();
        let (kind, received) = if full { ("SST", now) } else { ("IST", own) };
        let server = &mut self.servers[index];
        server.data = if full { group_now } else { [&before[..], &group_now[own..]].concat() };
        let _ = write!(
            server.log,
            "{time} 2 [Note] WSREP: State transfer required: \n\tGroup state: {HISTORY}:{now}\n\tLocal state: {HISTORY}:{own}\n\
             {time} 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: {now})\n\
             WSREP_SST: [INFO] rsync {kind} completed on joiner (20261124 08:07:12.352)\n\
             {time} 3 [Note] WSREP: SST received: {HISTORY}:{received}\n\
             {time} 0 [Note] WSREP: Shifting JOINER -> JOINED (TO: {now})\n"
        );
        self.becomes_synced(component, index);
    }

    fn becomes_synced(&mut self, component: usize, index: usize) {
        let place = self.components[component].members.iter().position(|one| *one == index).unwrap_or_default();
        self.all_say(component, &format!("WSREP: Member {place}.0 ({}) synced with group.", Self::name(index)));
        let seqno = self.servers[index].data.len();
        self.say(index, &format!("WSREP: Shifting JOINED -> SYNCED (TO: {seqno})"));
        self.say(index, "WSREP: Synchronized with group, ready for connections");
    }

    fn isolate(&mut self, index: usize) {
        let Some(component) = self.servers[index].runs else { return };
        if !self.components[component].primary || self.components[component].members.len() < 3 {
            return;
        }
        self.leave(index, false);
        let (data, identity) = (self.servers[index].data.clone(), self.servers[index].identity.clone());
        let name = Self::short(&identity);
        self.components.push(Component { members: vec![index], data, primary: false, view: 1, name: name.clone() });
        self.servers[index].runs = Some(self.components.len() - 1);
        self.say(index, &gcomm_view("NON_PRIM", &name, 1, std::slice::from_ref(&name), &[]));
        self.say(index, "WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1");
        let seqno = self.servers[index].data.len();
        self.say(index, &format!("WSREP: Shifting SYNCED -> OPEN (TO: {seqno})"));
    }

    fn force(&mut self, index: usize) {
        let Some(component) = self.servers[index].runs.filter(|&one| !self.components[one].primary) else { return };
        self.has_split |= self.is_beside(index);
        self.components[component].primary = true;
        self.change_view(component, &[]);
        self.becomes_synced(component, index);
    }

    fn stop(&mut self, index: usize) {
        let Some(component) = self.servers[index].runs else { return };
        let Component { primary, members, .. } = &self.components[component];
        let (primary, alone) = (*primary, members.len() == 1);
        let seqno = self.servers[index].data.len();
        self.say(index, "/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown");
        self.say(index, "WSREP: view((empty))");
        let from = if primary { "SYNCED" } else { "OPEN" };
        self.say(index, &format!("WSREP: Shifting {from} -> CLOSED (TO: {seqno})"));
        self.say(index, "/usr/sbin/mariadbd: Shutdown complete");
        self.servers[index].state = State { seqno: seqno as i64, safe: primary && alone };
        self.leave(index, true);
    }

    fn kill(&mut self, index: usize) {
        if self.servers[index].runs.is_some() {
            self.leave(index, false);
            self.servers[index].was_killed = true;
        }
    }

    /// The others go on, if they are the majority, or if the node has said that it leaves.
    fn leave(&mut self, index: usize, in_order: bool) {
        let Some(component) = self.servers[index].runs.take() else { return };
        let lost = Self::short(&self.servers[index].identity);
        let members = &mut self.components[component].members;
        let before = members.len();
        members.retain(|one| *one != index);
        if members.is_empty() || !self.components[component].primary {
            self.components[component].primary &= !self.components[component].members.is_empty();
        } else if in_order || self.components[component].members.len() * 2 > before {
            self.change_view(component, &[lost]);
        } else {
            self.lose_quorum(component, &lost);
        }
    }

    fn lose_quorum(&mut self, component: usize, lost: &str) {
        self.components[component].primary = false;
        let Component { members, name, view, data, .. } = self.components[component].clone();
        let rows: Vec<String> = members.iter().map(|&one| Self::short(&self.identity(one))).collect();
        self.all_say(component, &gcomm_view("NON_PRIM", &name, view, &rows, &[lost.to_owned()]));
        self.all_say(component, "WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1");
        self.all_say(component, &format!("WSREP: Shifting SYNCED -> OPEN (TO: {})", data.len()));
    }

    /// A primary view: it takes a seqno, and all members print it.
    fn change_view(&mut self, component: usize, lost: &[String]) {
        self.numbers += 1;
        let number = self.numbers;
        let one = &mut self.components[component];
        one.view += 1;
        let before = one.data.len();
        one.data.push(Change { number, is_write: false });
        let Component { members, name, view, .. } = one.clone();
        let identities: Vec<String> = members.iter().map(|&one| self.identity(one)).collect();
        let rows: Vec<String> = identities.iter().map(|one| Self::short(one)).collect();
        self.all_say(component, &gcomm_view("PRIM", &name, view, &rows, lost));
        self.replicate(component);
        for (place, &index) in members.iter().enumerate() {
            let count = members.len();
            self.say(
                index,
                &format!("WSREP: New COMPONENT: primary = yes, bootstrap = no, my_idx = {place}, memb_num = {count}"),
            );
            self.say(
                index,
                &format!(
                    "WSREP: Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = {view},\n\tmembers    = \
                     {count}/{count} (joined/total),\n\tact_id     = {before},\n\tlast_appl. = 0,\n\tprotocols  = 5/11/4 \
                     (gcs/repl/appl),\n\tvote policy= 0,\n\tgroup UUID = {HISTORY}"
                ),
            );
            let rows: Vec<String> = identities
                .iter()
                .zip(&members)
                .enumerate()
                .map(|(row, (identity, &one))| format!("\t{row}: {identity}, {}\n", Self::name(one)))
                .collect();
            let frame = "=".repeat(48);
            self.say(
                index,
                &format!(
                    "WSREP: {frame}\nView:\n  id: {HISTORY}:{}\n  status: primary\n  protocol_version: 4\n  capabilities: \
                     MULTI-MASTER\n  final: no\n  own_index: {place}\n  members({count}):\n{}{frame}=",
                    before + 1,
                    rows.concat()
                ),
            );
            if let Some(server) = self.servers.get_mut(index) {
                server.state.safe = count == 1;
            }
        }
    }

    /// The writes that a node has.
    pub fn writes(&self, index: usize) -> BTreeSet<Change> {
        self.servers[index].data.iter().copied().filter(|change| change.is_write).collect()
    }

    /// All nodes by their number of events, for the message of a failed test.
    pub fn summary(&self) -> BTreeMap<String, (usize, State, bool)> {
        let one = |(index, server): (usize, &Server)| {
            (Self::name(index), (server.data.len(), server.state, server.runs.is_some()))
        };
        self.servers.iter().enumerate().map(one).collect()
    }
}

fn gcomm_view(status: &str, id: &str, view: u64, members: &[String], lost: &[String]) -> String {
    let rows = |list: &[String]| list.iter().map(|one| format!("\t{one},0\n")).collect::<String>();
    format!(
        "WSREP: view(view_id({status},{id},{view}) memb {{\n{}}} joined {{\n}} left {{\n}} partitioned {{\n{}}})",
        rows(members),
        rows(lost)
    )
}
