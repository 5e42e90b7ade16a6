//! Determines where a node's data ends in the cluster history, and whether its server has ended.
//!
//! A position counts only if it was logged after the node left a primary component for the last time. The queries take
//! the logs of one node, oldest first, because a node that bootstrapped a second cluster has logs in both clusters.

use galera_rca_log::parse::event::{Event, GaleraId, Gtid};
use galera_rca_log::parse::vocabulary::{ComponentStatus, MemberState, ProcessEnding, ViewStatus};

use super::{Basis, ClusterModel, Moment, NodeHistory};
use crate::identity::id::is_nil_uuid;
use crate::ids::LogId;
use crate::log::Log;
use crate::process::{LinePosition, ServerProcess};
use crate::state::OperationalState;

/// The number of seqnos before a shutdown that may be those of departing members, which a recovery need not report.
const MAX_FINAL_VIEWS: i64 = 16;

/// A position of a node's data, with the line that shows it.
#[derive(Clone, Debug)]
pub struct LoggedPosition {
    pub gtid: Gtid,
    /// The position is from a clean shutdown, as opposed to a recovery.
    pub is_clean: bool,
    pub line: Moment,
}

/// What the logs show about the data of a node at their end.
#[derive(Clone, Debug, Default)]
pub struct FinalPosition {
    /// UUID of the last cluster history that the node belonged to.
    pub history: Option<GaleraId>,
    /// The position that a later start or a recovery read from the data directory.
    pub stored: Option<LoggedPosition>,
    /// The position at which the node left the group in a clean shutdown, with all write-sets applied.
    pub at_shutdown: Option<LoggedPosition>,
    /// The same position, which later starts that never joined do not make void.
    pub(super) last_shutdown: Option<LoggedPosition>,
    /// What the first of those starts read from `grastate.dat`.
    pub(super) first_saved_state: Option<Gtid>,
    /// The highest seqno that a recovery has read from the data since the node was last a member.
    pub(super) recovered: Option<i64>,
    /// A later recovery has read a lower one, or a recovery or Pacemaker's agent has found the data before the last shutdown.
    pub(super) has_moved_back: bool,
    /// The highest seqno that the node logged. It has at least this seqno, except for writes lost in a crash.
    pub at_least: Option<i64>,
    /// The seqno at which the node left the group, or at which the other members continued without it.
    pub at_most: Option<i64>,
    /// The `safe_to_bootstrap` flag that a later start read.
    pub safe_to_bootstrap: Option<bool>,
    /// The last process that was a member shut down cleanly, and therefore saved its position.
    pub left_cleanly: bool,
    /// A later process opened `grastate.dat` without joining. That resets the seqno in the file to -1.
    pub has_failed_start: bool,
    /// The node's last primary component had no other member, not even an arbitrator. Only then does the provider set
    /// `safe_to_bootstrap`. [`ClusterModel::was_last_data_node`] says whether it had the last data.
    pub was_only_member: bool,
    /// The starts since the last shutdown found no state, although the present `grastate.dat` is that of the shutdown.
    has_used_other_directory: bool,
    /// The node is Synced or a donor at the current event, so it receives every write-set of the group.
    is_synced: bool,
}

/// The UUID and sequence number of a view, after the log that contains it.
type LoggedView<'a> = (&'a Log, (GaleraId, u64));

/// Proof that the last server process of a node has ended.
#[derive(Clone, Copy, Debug)]
pub struct ServerExit {
    /// `Shutdown`, `Abort`, `Crash`, `Recovery`, or `Killed` if the node's host refused the connections of a peer.
    pub ending: ProcessEnding,
    /// The line that shows it, which is in the log of that peer for a kill.
    pub line: Option<Moment>,
}

impl ClusterModel<'_> {
    /// Returns the final position of the node that wrote `own_logs`.
    pub fn final_position(&self, own_logs: &[LogId]) -> FinalPosition {
        let (mut position, last_primary_view) = self.own_final_position(own_logs);
        if position.at_most.is_none() {
            position.at_most = last_primary_view.and_then(|(log, view)| self.seqno_at_departure(log, view));
        }
        position
    }

    /// Works like [`Self::final_position`], but does not search the logs of other nodes for `at_most`. Also returns the
    /// node's last primary view.
    pub(super) fn own_final_position(&self, own_logs: &[LogId]) -> (FinalPosition, Option<LoggedView<'_>>) {
        let mut position = FinalPosition::default();
        let mut last_primary_view = None;
        for &id in own_logs {
            let log = &self.logs[id];
            let tail = self.node_of_log(id).and_then(NodeHistory::final_lost_tail).filter(|tail| tail.log == id);

            let mut pending_tail = tail;
            for timed in log.event_log.events.iter() {
                if pending_tail.take_if(|tail| Some(tail.last_seen) <= timed.at).is_some() {
                    position.enter_primary();
                    last_primary_view = None;
                }

                let line = Moment::new(self.logs, id, timed.position());
                position.observe(&timed.event, line, log.process(timed.process));
                if let Event::GcommView { status: ViewStatus::Primary, id: view_id, seq, members, .. } = &timed.event {
                    last_primary_view = view_id.zip(*seq).map(|view| (log, view));
                    position.was_only_member = members.len() == 1;
                }
            }

            if pending_tail.is_some() {
                position.enter_primary();
                last_primary_view = None;
            }
            if let Some(last) = log.processes.iter().rfind(|process| was_member(process)) {
                position.left_cleanly = last.ending == ProcessEnding::Shutdown && tail.is_none();
            }
        }

        let collected = own_logs.last().and_then(|id| self.collected_position(self.node_of_log(*id)?));
        position.discard_runs_on_other_directory(collected);
        (position, last_primary_view)
    }

    /// Returns the state UUID of the cluster that a node was last in, from its status snapshot or else from its own log.
    pub fn state_uuid_of(&self, node: &NodeHistory<'_>) -> Option<String> {
        if let Some(uuid) = node.live.status().and_then(|status| status.state_uuid.clone()) {
            return Some(uuid);
        }

        for timed in self.log_of(node)?.event_log.events.iter().rev() {
            let uuid = match &timed.event {
                Event::Quorum { group_uuid, .. } => group_uuid,
                Event::ServerConnected { position, .. } => &position.uuid,
                _ => continue,
            };
            if !is_nil_uuid(uuid) {
                return Some(uuid.to_string());
            }
        }
        None
    }

    /// Returns the position in the `grastate.dat` that `collect` has read together with the log of a node.
    pub(super) fn collected_position(&self, node: &NodeHistory<'_>) -> Option<&Gtid> {
        node.live.collection?;
        self.saved_positions.iter().find(|saved| saved.node == node.name).map(|saved| &saved.gtid)
    }

    /// Returns the line of a node's last clean shutdown, if all later starts have used another data directory than the
    /// present one, such as the empty mount point of its volume.
    pub fn last_use_of_data_directory(&self, node: &NodeHistory<'_>) -> Option<Moment> {
        self.collected_position(node)?;
        let (position, _) = self.own_final_position(node.log.as_slice());
        position.last_shutdown.filter(|_| position.has_used_other_directory).map(|shutdown| shutdown.line)
    }

    /// Returns whether the node that wrote `own_logs` was the only data node of its last primary component. An
    /// arbitrator may have been a member too.
    pub fn was_last_data_node(&self, own_logs: &[LogId]) -> bool {
        for &id in own_logs.iter().rev() {
            let log = &self.logs[id];
            if self.node_of_log(id).and_then(NodeHistory::final_lost_tail).is_some() {
                let saved = self.saved_positions.iter().find(|saved| saved.node == log.name());
                return saved
                    .is_some_and(|saved| saved.view.as_ref().map_or(saved.is_marked_safe, |view| view.len() == 1));
            }
            let Some((_, view)) = log.membership.views().rfind(|(_, view)| view.is_primary) else {
                // The tail of a log may have only the server's own copy of the view.
                match self.lineage(id).spans.last() {
                    Some(span) => return span.members.len() == 1,
                    None => continue,
                }
            };
            let arbitrators = view.names.iter().filter(|(_, name)| self.is_arbitrator(log.cluster, name));
            return view.members.len() == 1 + arbitrators.count() && !log.has_last_quorum_failed();
        }
        false
    }

    /// Returns the proof that the last server process in `own_logs` has ended, or `None` if it may still be running. A
    /// node that merely stopped responding may be frozen or cut off.
    pub fn server_exit(&self, own_logs: &[LogId]) -> Option<ServerExit> {
        let mut exit = None;
        for &id in own_logs {
            let has_server_run = self.logs[id].processes.iter().any(|process| process.start_seen || process.synced);
            if has_server_run || exit.is_none() {
                exit = self.logged_exit(id);
            }
        }
        exit.or_else(|| {
            let current = self.node_of_log(*own_logs.last()?)?.current()?;
            let is_killed = current.state == OperationalState::Killed && current.basis != Basis::OwnLog;
            // A later line may come from a new process whose start is in another log.
            let is_last = own_logs.iter().all(|&id| self.logs[id].end_time() <= current.start.at);
            (is_killed && is_last).then_some(ServerExit { ending: ProcessEnding::Killed, line: Some(current.start) })
        })
    }

    fn logged_exit(&self, log: LogId) -> Option<ServerExit> {
        use ProcessEnding::{Abort, Crash, Recovery, Shutdown};
        if self
            .node_of_log(log)
            .is_some_and(|node| node.lost_tails().any(|tail| tail.log == log && tail.resumed.is_none()))
        {
            return None;
        }
        let last = self.logs[log].processes.last()?;
        let line = last.ended.map(|position| Moment::new(self.logs, log, position));
        matches!(last.ending, Shutdown | Abort | Crash | Recovery).then_some(ServerExit { ending: last.ending, line })
    }

    /// Returns the seqno at which the primary component `view` continued without the node that wrote `own_log`.
    ///
    /// A write-set is delivered only after all members have received it (safe delivery, `gcomm/src/evs_proto.cpp`), so
    /// the node cannot have a later one.
    fn seqno_at_departure(&self, own_log: &Log, view: (GaleraId, u64)) -> Option<i64> {
        for peer in self.logs.iter().filter(|peer| peer.cluster == own_log.cluster && peer.name() != own_log.name()) {
            let mut views =
                peer.membership.views().skip_while(|(_, known)| !known.is_primary || known.id != Some(view));
            let (Some((shared, _)), Some((record, next))) = (views.next(), views.next()) else { continue };
            let has_departed = next.departures.iter().any(|departure| own_log.identity.is_own_id(&departure.id));
            if !has_departed || !next.is_primary || record.process != shared.process {
                continue;
            }
            if let Some(seqno) = seqno_before_view(peer, record.position) {
                return Some(seqno);
            }
        }
        None
    }
}

/// Returns the last seqno before the primary view that `log` has at `line`, if the result of its state exchange follows.
pub(super) fn seqno_before_view(log: &Log, line: LinePosition) -> Option<i64> {
    let events = log.event_log.of_kinds(&["gcomm-view", "quorum"]);
    let (_, following) =
        events.iter().skip_while(|(_, timed)| (timed.file, timed.line) != (line.file, line.line)).nth(1)?;
    match following.event {
        Event::Quorum { component: ComponentStatus::Primary, act_id: Some(seqno @ 0..), .. } => Some(seqno),
        _ => None,
    }
}

impl FinalPosition {
    /// Updates the position from an event that `process` logged at `line`.
    fn observe(&mut self, event: &Event, line: Moment, process: Option<&ServerProcess>) {
        match event {
            Event::ServerStart { .. } => self.is_synced = false,
            Event::SavedState { uuid, seqno, safe } => {
                self.safe_to_bootstrap = safe.map(|safe| safe == 1);
                self.observe_saved_state(*uuid, *seqno, line);
            }
            Event::RecoveredPosition { uuid, seqno } if *seqno >= 0 || is_nil_uuid(uuid) => {
                self.observe_recovery(*uuid, *seqno, line);
            }
            // The agent reads the seqno that the shutdown has saved, unless the files have been replaced.
            Event::AgentPosition { seqno: seqno @ 1.. } => {
                if let Some(shutdown) = self.at_shutdown.take_if(|shutdown| *seqno < shutdown.gtid.seqno) {
                    self.stored = Some(recovered_position(shutdown.gtid.uuid, *seqno, line));
                    self.has_moved_back = true;
                }
            }
            Event::ProviderLoad { position: Some(gtid), .. } if gtid.seqno >= 0 => {
                self.stored = Some(recovered_position(gtid.uuid, gtid.seqno, line));
            }
            Event::Component { primary: true, .. } => self.enter_primary(),
            Event::Quorum { group_uuid, act_id, joined, total, .. } if !is_nil_uuid(group_uuid) => {
                if self.history.is_some_and(|history| history != *group_uuid) {
                    self.at_least = None;
                }
                if self.is_synced || joined == total {
                    self.at_least = self.at_least.max(*act_id);
                }
                self.history = Some(*group_uuid);
            }
            // A rotated log may have no quorum result. Its shutdown logs the UUID just after the seqno.
            Event::ServerView { gtid, .. } if self.history.is_none() && !is_nil_uuid(&gtid.uuid) => {
                self.history = Some(gtid.uuid);
                if self.at_most == Some(gtid.seqno) && process.is_some_and(has_applied_everything) {
                    self.at_shutdown = Some(clean_position(gtid.uuid, gtid.seqno, line));
                }
            }
            Event::SstReceived { position } => self.at_least = Some(position.seqno),
            Event::Shift { to, seqno, .. } => self.observe_shift(to, *seqno, line, process),
            _ => {}
        }
    }

    /// Updates the position from what a start has read in `grastate.dat`.
    fn observe_saved_state(&mut self, uuid: GaleraId, seqno: i64, line: Moment) {
        self.first_saved_state.get_or_insert(Gtid { uuid, seqno });
        self.at_shutdown = None;
        self.has_failed_start = true;

        // Seqno -1 at startup proves nothing: the server may have crashed before, or been given a start position.
        if is_nil_uuid(&uuid) {
            // The loss of the state file does not undo what a recovery has found in the data.
            let recovered = self.stored.take().filter(|stored| Some(stored.gtid.uuid) == self.history);
            self.at_least = self.at_least.max(recovered.map(|stored| stored.gtid.seqno));
        } else if seqno >= 0 {
            self.stored = Some(clean_position(uuid, seqno, line));
        }
    }

    /// Updates the position from what a recovery has read in the data.
    fn observe_recovery(&mut self, uuid: GaleraId, seqno: i64, line: Moment) {
        let shutdown = self.last_shutdown.as_ref().filter(|shutdown| shutdown.gtid.uuid == uuid);
        let committed = shutdown.map(|shutdown| shutdown.gtid.seqno.saturating_sub(MAX_FINAL_VIEWS));
        self.has_moved_back |= seqno >= 0 && Some(seqno) < self.recovered.max(committed);

        self.stored = Some(recovered_position(uuid, seqno, line));
        self.recovered = self.recovered.max(Some(seqno));
    }

    /// Updates the position from a change of the provider's state to `to` at `seqno`.
    fn observe_shift(&mut self, to: &MemberState, seqno: i64, line: Moment, process: Option<&ServerProcess>) {
        use MemberState::{Closed, DonorOrDesynced, Joined, Joiner, Primary, Synced};
        if matches!(to, Synced | Joined | Joiner | DonorOrDesynced | Primary) {
            self.enter_primary();
        }
        self.is_synced = matches!(to, Synced | DonorOrDesynced);
        self.at_least = self.at_least.max(Some(seqno));
        if *to != Closed {
            return;
        }

        // A start that never joins closes too, which says nothing about the writes before a crash.
        if process.is_none_or(|process| !process.availability.awaits_first_primary) {
            self.at_most = self.at_least;
        }
        if self.at_least == Some(seqno) && process.is_some_and(has_applied_everything) {
            self.at_shutdown = self.history.map(|uuid| clean_position(uuid, seqno, line));
            self.last_shutdown.clone_from(&self.at_shutdown);
        }
    }

    /// Returns to the last shutdown if the `collected` state file is still the one that it wrote, whereas the next start
    /// found none. A start resets the seqno in the file that it opens.
    fn discard_runs_on_other_directory(&mut self, collected: Option<&Gtid>) {
        let has_found_no_state = self.first_saved_state.as_ref().is_some_and(|saved| is_nil_uuid(&saved.uuid));
        if has_found_no_state && self.last_shutdown.as_ref().is_some_and(|shutdown| Some(&shutdown.gtid) == collected) {
            self.at_shutdown.clone_from(&self.last_shutdown);
            (self.stored, self.first_saved_state, self.recovered, self.safe_to_bootstrap) = (None, None, None, None);
            (self.has_failed_start, self.has_used_other_directory) = (false, true);
        }
    }

    /// Discards the earlier positions, because a member of a primary component can apply more writes.
    fn enter_primary(&mut self) {
        (self.stored, self.at_shutdown, self.at_most, self.safe_to_bootstrap) = (None, None, None, None);
        (self.last_shutdown, self.first_saved_state, self.has_failed_start) = (None, None, false);
        (self.recovered, self.has_moved_back) = (None, false);
    }
}

/// Creates a position that is from a clean shutdown.
fn clean_position(uuid: GaleraId, seqno: i64, line: Moment) -> LoggedPosition {
    LoggedPosition { gtid: Gtid { uuid, seqno }, is_clean: true, line }
}

/// Creates a position that is not known to be from a clean shutdown.
fn recovered_position(uuid: GaleraId, seqno: i64, line: Moment) -> LoggedPosition {
    LoggedPosition { gtid: Gtid { uuid, seqno }, is_clean: false, line }
}

/// Returns whether the process joined the group. A rotated log may contain nothing but the shutdown of a member.
fn was_member(process: &ServerProcess) -> bool {
    process.synced || process.connected.is_some() || (!process.start_seen && process.ending == ProcessEnding::Shutdown)
}

/// Returns whether the process shut down cleanly while it was in service, and so applied every write-set that it
/// received. A joiner logs the seqno of the group without having the data.
fn has_applied_everything(process: &ServerProcess) -> bool {
    let mut states = process.availability.changes.iter().map(|change| change.state);
    let state = states.rfind(|state| *state != OperationalState::NonPrimary);
    let was_in_service = state.map_or(!process.start_seen, OperationalState::is_available);
    // If the shutdown did not complete, `ended` is still the line that requested it.
    was_in_service && process.ending == ProcessEnding::Shutdown && process.ended != process.shutdown_requested
}
