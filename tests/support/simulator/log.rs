//! Writes the lines that real servers log for each change in the simulated cluster.

use std::fmt::Write as _;

use super::{ARBITRATOR, CLUSTER_UUID, ServerState, SimulatedCluster, SimulatedComponent, Transfer};

/// The position of a server that has none.
const NO_POSITION: &str = "00000000-0000-0000-0000-000000000000:-1";

impl SimulatedCluster {
    /// Returns what `mariadbd --wsrep-recover` prints for a stopped server.
    pub(crate) fn recovery_output(&mut self, index: usize) -> String {
        self.advance_clock(1);
        format!(
            "{time} 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {}\n\
             {time} 0 [Note] WSREP: Recovered position: {}\n",
            7_000 + index,
            self.position(index),
            time = self.time(),
        )
    }

    fn position(&self, index: usize) -> String {
        match self.member(index).data.len() {
            0 => NO_POSITION.to_owned(),
            seqno => format!("{CLUSTER_UUID}:{seqno}"),
        }
    }

    fn time(&self) -> String {
        self.now.format("%Y-%m-%d %k:%M:%S").to_string()
    }

    pub(super) fn uuid(&self, index: usize) -> String {
        let server = self.member(index);
        format!("{0:08x}-e7de-11f1-{1:04x}-{0:012x}", server.identity, 0x8000 + server.start_count)
    }

    pub(super) fn short_uuid(&self, index: usize) -> String {
        let uuid = self.uuid(index);
        format!("{}-{}", &uuid[..8], &uuid[19..23])
    }

    fn address(&self, index: usize) -> String {
        format!("tcp://10.0.0.{}:4567", index.min(self.servers.len()) + 1)
    }

    fn log_line(&mut self, index: usize, level: &str, text: &str) {
        let time = self.time();
        if let Some(server) = self.servers.get_mut(index) {
            let _ = writeln!(server.log, "{time} 0 [{level}] {text}");
        }
    }

    pub(super) fn log_note(&mut self, index: usize, text: &str) {
        self.log_line(index, "Note", text);
    }

    fn log_note_on_members(&mut self, component: usize, text: &str) {
        for index in self.components[component].members.clone() {
            self.log_note(index, text);
        }
    }

    pub(super) fn log_launch(&mut self, index: usize, has_position: bool) {
        let Some(server) = self.servers.get(index) else { return };
        let has_position = has_position && !server.data.is_empty();
        let needs_recovery = server.state.seqno < 0 && has_position;
        let recovered = if needs_recovery { self.position(index) } else { NO_POSITION.to_owned() };
        let saved = if has_position || server.was_killed {
            format!("{CLUSTER_UUID}:{}", server.state.seqno)
        } else {
            NO_POSITION.to_owned()
        };
        let process = 100 * index as u32 + server.start_count;
        let mut lines = vec![
            format!("Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process {process}"),
            format!("WSREP: Loading provider /usr/lib/galera/libgalera_smm.so initial position: {recovered}"),
            format!("WSREP: Found saved state: {saved}, safe_to_bootstrap: {}", u8::from(server.state.safe)),
        ];
        if self.servers.iter().any(|other| other.weight != 1) {
            let options =
                format!("pc.recovery = true; pc.version = 0; pc.weight = {}; protonet.backend = asio;", server.weight);
            lines.push(format!("WSREP: Passing config to GCS: {options}"));
        }
        let outcome = if server.saved_view.is_some() { "successfully" } else { "failed" };
        lines.push(format!("WSREP: restore pc from disk {outcome}"));
        lines.push(format!(
            "WSREP: ({}, 'tcp://0.0.0.0:4567') listening at {}",
            self.short_uuid(index),
            self.address(index)
        ));
        lines.iter().for_each(|line| self.log_note(index, line));
    }

    pub(super) fn log_connecting(&mut self, index: usize) {
        let peers = Vec::from_iter((1..=self.servers.len()).map(|number| format!("10.0.0.{number}:")));
        self.log_note(index, &format!("WSREP: gcomm: connecting to group 'shop', peer '{}'", peers.join(",")));
        if self.member(index).saved_view.is_some() {
            self.log_note(index, "WSREP: Shifting CLOSED -> OPEN (TO: 0)");
        }
    }

    fn gcomm_view(&self, status: &str, component: usize, members: &[usize], lost: &[usize]) -> String {
        let SimulatedComponent { name, view, .. } = &self.components[component];
        let rows =
            |list: &[usize]| String::from_iter(list.iter().map(|&own| format!("\t{},0\n", self.short_uuid(own))));
        format!(
            "WSREP: view(view_id({status},{name},{view}) memb {{\n{}}} joined {{\n}} left {{\n}} partitioned {{\n{}}})",
            rows(members),
            rows(lost)
        )
    }

    /// Logs the address of each other member, as a server does before a view.
    fn log_stable_peers(&mut self, members: &[usize]) {
        for &peer in members {
            let line = format!("WSREP: declaring {} at {} stable", self.short_uuid(peer), self.address(peer));
            members.iter().filter(|own| **own != peer).for_each(|&own| self.log_note(own, &line));
        }
    }

    pub(super) fn log_primary_view(
        &mut self,
        (component, number): (usize, u64),
        lost: &[usize],
        joiners: &[usize],
        rejected: &[usize],
        is_forced: bool,
    ) {
        let SimulatedComponent { members, view, data, .. } = self.components[component].clone();
        self.log_stable_peers(&members);
        self.log_note_on_members(component, &self.gcomm_view("PRIM", component, &members, lost));
        let (count, seqno, forced) = (members.len(), data.len(), if is_forced { "yes" } else { "no" });
        self.views.insert(number, members.iter().map(|&member| (self.uuid(member), Self::name(member))).collect());
        for (position, &index) in members.iter().enumerate() {
            let line =
                format!("New COMPONENT: primary = yes, bootstrap = {forced}, my_idx = {position}, memb_num = {count}");
            self.log_note(index, &format!("WSREP: {line}"));
            if rejected.contains(&index) {
                continue;
            }
            let quorum = format!(
                "WSREP: Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = {view},\n\tmembers    = \
                 {}/{count} (joined/total),\n\tact_id     = {seqno},\n\tlast_appl. = 0,\n\tprotocols  = 5/11/4 \
                 (gcs/repl/appl),\n\tvote policy= 0,\n\tgroup UUID = {CLUSTER_UUID}",
                count - joiners.len()
            );
            self.log_note(index, &quorum);
            if !joiners.contains(&index) {
                self.log_applied_view(index, seqno + 1, number);
            }
        }
    }

    /// Logs that the server has applied the view with this number. A joiner does so for each view in its IST.
    fn log_applied_view(&mut self, index: usize, seqno: usize, number: u64) {
        let (members, frame) = (&self.views[&number], "=".repeat(48));
        let position = members.iter().position(|(uuid, _)| *uuid == self.uuid(index)).map_or(-1, |own| own as i64);
        let rows = members.iter().enumerate().map(|(row, (uuid, name))| format!("\t{row}: {uuid}, {name}\n"));
        let view = format!(
            "WSREP: {frame}\nView:\n  id: {CLUSTER_UUID}:{seqno}\n  status: primary\n  protocol_version: 4\n  capabilities: \
             MULTI-MASTER\n  final: no\n  own_index: {position}\n  members({}):\n{}{frame}=",
            members.len(),
            String::from_iter(rows)
        );
        self.log_note(index, &view);
    }

    pub(super) fn log_non_primary_view(&mut self, component: usize, lost: &[usize]) {
        let members = self.components[component].members.clone();
        self.log_stable_peers(&members);
        // The view that reports a loss still has the number of the one before it.
        self.components[component].view += u64::from(lost.is_empty());
        self.log_note_on_members(component, &self.gcomm_view("NON_PRIM", component, &members, lost));
        for (position, &index) in members.iter().enumerate() {
            // Until it has a primary view, a server without a saved one is still opening the group channel.
            if self.member(index).saved_view.is_some() {
                let line = format!("primary = no, bootstrap = no, my_idx = {position}, memb_num = {}", members.len());
                self.log_note(index, &format!("WSREP: New COMPONENT: {line}"));
            }
        }
    }

    pub(super) fn log_loss_of_quorum(&mut self, component: usize) {
        let seqno = self.components[component].data.len();
        self.log_note_on_members(component, &format!("WSREP: Shifting SYNCED -> OPEN (TO: {seqno})"));
    }

    pub(super) fn log_restoration(&mut self, component: usize, is_recovery: bool) {
        let line = if is_recovery {
            "promote to primary component"
        } else {
            "re-bootstrapping prim from partitioned components"
        };
        self.log_note_on_members(component, &format!("WSREP: {line}"));
    }

    /// Logs how the members of a component notice that the `lost` ones are gone.
    pub(super) fn log_departure(&mut self, component: usize, lost: &[usize], is_graceful: bool) {
        let SimulatedComponent { members, name, view, .. } = self.components[component].clone();
        for &peer in lost {
            let (peer_id, address) = (self.short_uuid(peer), self.address(peer));
            for &index in &members {
                let state = format!("{}, OPERATIONAL, view_id(REG,{name},{view})", self.short_uuid(index));
                let line = match is_graceful {
                    true => format!("WSREP: forgetting {peer_id} ({address})"),
                    false => format!("WSREP: evs::proto({state}) suspecting node: {peer_id}"),
                };
                self.log_note(index, &line);
            }
        }
    }

    pub(super) fn log_refused_connections(&mut self, component: usize, dead: usize) {
        let attempt = format!("reconnecting to {} ({}), attempt 0", self.short_uuid(dead), self.address(dead));
        for index in self.components[component].members.clone().into_iter().filter(|member| *member != dead) {
            self.log_note(index, &format!("WSREP: ({}, 'tcp://0.0.0.0:4567') {attempt}", self.short_uuid(index)));
            self.log_note(index, "WSREP: Failed to establish connection: Connection refused");
        }
        // This is the default of `evs.suspect_timeout`.
        self.advance_clock(5);
    }

    /// Logs a state transfer, before it changes the data of the joiner `index`.
    pub(super) fn log_transfer(&mut self, index: usize, donor: usize, transfer: Transfer) {
        let (time, seqno) = (self.time(), self.servers[donor].data.len());
        let (kind, local, received) = match transfer {
            Transfer::Ist => ("IST", self.position(index), self.servers[index].data.len()),
            Transfer::Sst => ("SST", self.position(index), seqno),
            Transfer::SstWithoutPosition => ("SST", NO_POSITION.to_owned(), seqno),
        };
        let script_time = self.now.format("%Y%m%d %H:%M:%S.000");
        let (name, donor_name) = (Self::name(index), Self::name(donor));
        let _ = write!(
            self.servers[index].log,
            "{time} 2 [Note] WSREP: State transfer required: \n\tGroup state: {CLUSTER_UUID}:{seqno}\n\tLocal state: {local}\n\
             {time} 0 [Note] WSREP: Member 1.0 ({name}) requested state transfer from '*any*'. Selected 0.0 ({donor_name})(SYNCED) as donor.\n\
             {time} 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: {seqno})\n\
             WSREP_SST: [INFO] rsync {kind} completed on joiner ({script_time})\n\
             {time} 3 [Note] WSREP: SST received: {CLUSTER_UUID}:{received}\n"
        );
        // After an SST, the server applies only the view in which it has joined.
        for (position, event) in self.servers[donor].data.clone().iter().enumerate().skip(received.min(seqno - 1)) {
            if !event.is_write {
                self.log_applied_view(index, position + 1, event.id);
            }
        }
        self.log_note(index, &format!("WSREP: Shifting JOINER -> JOINED (TO: {seqno})"));
        let component = self.servers[donor].component.expect("a running donor");
        self.log_note_on_members(component, &format!("WSREP: Member 0.0 ({donor_name}) synced with group."));
    }

    pub(super) fn log_synced(&mut self, component: usize, index: usize) {
        let position =
            self.components[component].members.iter().position(|member| *member == index).unwrap_or_default();
        let line = format!("WSREP: Member {position}.0 ({}) synced with group.", Self::name(index));
        self.log_note_on_members(component, &line);
        self.log_note(index, &format!("WSREP: Shifting JOINED -> SYNCED (TO: {})", self.member(index).data.len()));
        self.log_note(index, "WSREP: Synchronized with group, ready for connections");
    }

    pub(super) fn log_reversed_history(&mut self, index: usize, group_seqno: usize) {
        let seqno = self.servers[index].data.len();
        let error = format!(
            "WSREP: ./gcs/src/gcs_group.cpp:group_post_state_exchange():453: Reversing history: {seqno} -> {group_seqno}, \
             this member has applied {} more events than the primary component.Data loss is possible. Must abort.",
            seqno - group_seqno
        );
        self.log_line(index, "ERROR", &error);
        self.log_line(index, "ERROR", "WSREP: /usr/sbin/mariadbd: Terminated.");
    }

    pub(super) fn log_missing_donor(&mut self, index: usize) {
        let warning = format!(
            "WSREP: Member 1.0 ({}) requested state transfer from '*any*', but it is impossible to select State Transfer \
             donor: Resource temporarily unavailable",
            Self::name(index)
        );
        self.log_line(index, "Warning", &warning);
        self.log_line(index, "ERROR", "Aborting");
    }

    pub(super) fn log_start_timeout(&mut self, index: usize) {
        let error = "WSREP: failed to open gcomm backend connection: 110: failed to reach primary view";
        self.log_line(index, "ERROR", error);
        self.log_line(index, "ERROR", "WSREP: gcs connect failed: Operation timed out");
        self.log_line(index, "ERROR", "Aborting");
    }

    pub(super) fn log_shutdown(&mut self, index: usize) {
        let Some(component) = self.member(index).component.filter(|_| index != ARBITRATOR) else { return };
        let others = Vec::from_iter(self.components[component].members.iter().copied().filter(|own| *own != index));
        let server = &self.servers[index];
        let seqno = if server.has_joined { server.data.len() } else { 0 };
        self.log_note(index, "/usr/sbin/mariadbd (initiated by: unknown): Normal shutdown");
        if !others.is_empty() {
            self.log_note(index, &self.gcomm_view("NON_PRIM", component, &[index], &others));
        }
        self.log_note(index, "WSREP: view((empty))");
        let from = if self.state(index) == ServerState::Synced { "SYNCED" } else { "OPEN" };
        self.log_note(index, &format!("WSREP: Shifting {from} -> CLOSED (TO: {seqno})"));
        self.log_note(index, "/usr/sbin/mariadbd: Shutdown complete");
    }
}
