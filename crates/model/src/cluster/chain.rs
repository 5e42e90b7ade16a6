//! Lists what happened to the nodes of a cluster as typed events, from which the chain of each incident is built.
//!
//! The events of one node come from its state intervals. Those of the cluster are the starts of primary components, the
//! inconsistency votes, the failed state transfers and the losses of data. An event has a [`Mechanism`] only if the model
//! knows what brought it about. Events that merely follow each other have none.

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::{MemberState, TransferKind, TransferOutcome};

use super::data_history::{BootstrapPoint, DataHistory, Divergence, Formation, Loss, Reason, Writes};
use super::quorum::{Fate, QuorumLoss};
use super::service::Answer;
use super::transfers::{StateTransfer, TransferFacts};
use super::{Basis, ClusterModel, Moment, NodeHistory, Outage, StateInterval};
use crate::hash::HashMap;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::membership::DepartureKind;
use crate::process::{LinePosition, ServerProcess};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, MAX_LEAVE_AFTER_VOTE};

/// One thing that happened to one or more nodes. Node names are display names and are not escaped.
#[derive(Clone, Debug)]
pub struct ChainEvent<'a> {
    pub nodes: Vec<&'a str>,
    pub change: Change<'a>,
    /// The line that shows the event.
    pub line: Moment,
    /// When a start or a state transfer failed, or the latest time at which a server can have died. In cluster time.
    pub until: Option<NaiveDateTime>,
    /// The position of the node's own data at that moment, or the write-set of a vote.
    pub seqno: Option<i64>,
    /// For a node that left in order, the sequence number of its last primary view. It orders the departures of one second.
    pub last_view: Option<u64>,
    pub mechanism: Option<Mechanism<'a>>,
    /// How often the event happened. It includes the repetitions directly before it that are not kept.
    pub count: usize,
}

/// What happened in an event.
#[derive(Clone, Debug)]
pub enum Change<'a> {
    /// A clean shutdown began.
    Stopped,
    /// The server ended without logging anything.
    Killed {
        /// No peer and no host noticed the death, so it happened at some time after the cited line.
        is_time_unknown: bool,
        manner: Death,
    },
    Crashed,
    Aborted,
    /// The peers dropped the node, and its own log shows nothing.
    Unreachable {
        /// Its host refused their connections, as it does after the end of the process.
        is_port_closed: bool,
    },
    QuorumLost,
    /// The server left the group without a shutdown.
    Left,
    Started,
    /// The server was started, and aborted or crashed before it served clients.
    StartFailed,
    /// The server was started without Galera.
    Standalone,
    /// A primary component began that did not continue a running one.
    Formed(NewComponent<'a>),
    /// The nodes lost an inconsistency vote.
    Outvoted {
        /// They had applied the write-set, on which the winners failed.
        had_applied: bool,
        /// The table of the write-set as `schema.table`, if known.
        table: Option<&'a str>,
    },
    TransferFailed(Transfer<'a>),
    /// Data that the cluster lacks was discarded.
    Discarded(&'a Loss),
    /// The node served clients again, after this state transfer if it needed one.
    Returned(Option<Transfer<'a>>),
    /// A peer that had been out of service itself saw the node in service, which it may never have left.
    SeenAgain,
}

/// What is known about how a server ended without logging it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Death {
    Unspecified,
    /// The journal continues with a new boot, so the whole host went down.
    WithHost,
    /// Its connections had timed out, so it may have been frozen for some time before it ended.
    AfterSilence,
}

impl Change<'_> {
    /// Returns whether the same thing happened in both changes, whatever their nodes and positions are.
    pub fn is_like(&self, other: &Self) -> bool {
        match (self, other) {
            (
                Self::Killed { is_time_unknown, manner },
                Self::Killed { is_time_unknown: is_other_unknown, manner: other_manner },
            ) => (is_time_unknown, manner) == (is_other_unknown, other_manner),
            (Self::TransferFailed(own), Self::TransferFailed(other)) => own.donor.is_some() == other.donor.is_some(),
            (Self::Returned(own), Self::Returned(other)) => own == other,
            (Self::Formed(own), Self::Formed(other)) => own.point.formation == other.point.formation,
            _ => std::mem::discriminant(self) == std::mem::discriminant(other),
        }
    }
}

/// The start of a primary component, and the nodes that it has endangered.
#[derive(Clone, Debug)]
pub struct NewComponent<'a> {
    pub point: &'a BootstrapPoint,
    /// The nodes that went on serving in another primary component. If there are any, this is a split brain.
    pub beside: Vec<&'a str>,
    /// Whether one of those nodes has shown a sign of life since. Otherwise their logs may only be older copies.
    pub is_split_proven: bool,
    /// The nodes that had, or probably had, later transactions than the new component.
    pub behind: Vec<&'a str>,
    /// The server was bootstrapped after a crash without a recovery of its position, and so began a new history.
    pub has_lost_position: bool,
}

/// A state transfer, as far as an event needs it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Transfer<'a> {
    pub kind: TransferKind,
    /// `None` if no donor was available.
    pub donor: Option<&'a str>,
}

/// What brought an event about.
#[derive(Clone, Debug)]
pub enum Mechanism<'a> {
    /// The remaining members had too little weight without these nodes.
    LossOf(Vec<&'a str>),
    /// The data differed from that of the cluster because a primary component began at this line.
    Formation(Moment),
}

/// A state transfer that has ended well.
struct CompletedTransfer<'a> {
    joiner: &'a str,
    requested_at: Option<NaiveDateTime>,
    transfer: Transfer<'a>,
}

/// Counts the transfer requests of each joiner. Each log leaves out other repetitions, so their counts cannot be added.
#[derive(Default)]
struct RequestCounter<'a> {
    totals: HashMap<&'a str, usize>,
    /// The joiner's total at the last request that each log has kept.
    totals_by_log: HashMap<(&'a str, LogId), usize>,
}

impl<'a> RequestCounter<'a> {
    /// Takes the next request, and returns how many requests it stands for.
    fn add(&mut self, request: &StateTransfer<'a>) -> usize {
        if request.donor.is_none() {
            return 1;
        }
        let total = self.totals.entry(request.joiner).or_default();
        let before = *total;
        for (log, timed) in &request.confirmed_by {
            let known = self.totals_by_log.get(&(request.joiner, *log)).unwrap_or(&0);
            *total = (known + timed.omitted_requests).max(*total);
        }
        *total += 1;
        self.totals_by_log.extend(request.confirmed_by.iter().map(|(log, _)| ((request.joiner, *log), *total)));
        *total - before
    }
}

/// The seqno with which a server process left the primary component.
struct Departure {
    process: usize,
    line: Moment,
    /// `None` if the process has begun to receive a state transfer, which makes its earlier position void.
    seqno: Option<i64>,
}

/// One state of a node during an outage, with the states around it.
#[derive(Clone, Copy)]
struct OutageStep<'n> {
    earlier: &'n [StateInterval],
    interval: &'n StateInterval,
    later: &'n [StateInterval],
}

impl OutageStep<'_> {
    /// Returns whether this exit only confirms the state before it.
    fn confirms_exit(self) -> bool {
        // A shutdown may be logged twice, and the host confirms what a peer has noticed.
        let is_known = |before: &StateInterval| is_exit(before) || has_announced_exit(before, self.interval);
        self.earlier.last().is_some_and(is_known) && self.interval.basis != Basis::OwnLog
    }
}

/// The events of one cluster.
pub struct ClusterEvents<'a> {
    model: &'a ClusterModel<'a>,
    /// The events that do not follow from the states of one node, in chronological order.
    shared: Vec<ChainEvent<'a>>,
    completed_transfers: Vec<CompletedTransfer<'a>>,
    quorum_losses: Vec<QuorumLoss<'a>>,
    /// The departures in each log, in log order.
    departures: HashMap<LogId, Vec<Departure>>,
}

impl<'a> ChainEvent<'a> {
    fn new(nodes: Vec<&'a str>, change: Change<'a>, line: Moment) -> Self {
        Self { nodes, change, line, until: None, seqno: None, last_view: None, mechanism: None, count: 1 }
    }

    /// Returns whether the event has split the cluster, passed over newer data or discarded data.
    pub fn endangers_data(&self) -> bool {
        match &self.change {
            Change::Formed(component) => !component.beside.is_empty() || !component.behind.is_empty(),
            Change::Discarded(_) => true,
            _ => false,
        }
    }
}

impl<'a> ClusterEvents<'a> {
    /// Reconstructs the events of the cluster with this id.
    pub fn new(model: &'a ClusterModel<'a>, cluster: ClusterId) -> Self {
        let quorum_losses = model.quorum_losses_of(|log| log.cluster == cluster);
        let (shared, completed_transfers) = Default::default();
        let mut events =
            Self { model, shared, completed_transfers, quorum_losses, departures: departures(model, cluster) };
        if let Some((_, history)) = model.data_histories().iter().find(|(id, _)| *id == cluster) {
            events.add_formations_and_losses(history);
        }
        events.add_votes(cluster);
        events.add_transfers(cluster);
        events.shared.sort_by_key(|event| event.line.at);
        events
    }

    /// Returns the starts of primary components, the votes, the failed state transfers and the losses of data, in
    /// chronological order.
    pub fn shared(&self) -> &[ChainEvent<'a>] {
        &self.shared
    }

    /// Returns the events of `node` from the start of one of its outages to its return, in the order of its log.
    pub fn of_outage(&self, node: &'a NodeHistory<'a>, outage: &Outage) -> Vec<ChainEvent<'a>> {
        let intervals = node.intervals_of(outage);
        let mut events = Vec::from_iter(self.death_before_first_start(node, outage));

        // The index of the start of a server that has not served yet.
        let mut start: Option<usize> = None;
        for (index, interval) in intervals.iter().enumerate() {
            let step = OutageStep { earlier: &intervals[..index], interval, later: &intervals[index + 1..] };
            let start_event = start.and_then(|start| events.get_mut(start));
            let change = match (interval.state, start_event) {
                (OperationalState::Joining, _) if self.is_start(interval) => Some(Change::Started),
                (OperationalState::Aborted | OperationalState::Crashed, Some(started)) => {
                    started.change = Change::StartFailed;
                    started.until = interval.start.at;
                    start = None;
                    continue;
                }
                (OperationalState::Standalone, Some(started)) => {
                    started.change = Change::Standalone;
                    start = None;
                    continue;
                }
                _ if self.is_part_of_start_or_exit(node, step) => None,
                _ => self.change_to(node, outage, interval),
            };
            let Some(change) = change else { continue };
            let Some(mut event) = self.event_of_change(node, outage, step, change) else { continue };

            if matches!(event.change, Change::Started) {
                start = Some(events.len());
            }
            if is_exit(interval) {
                start = None;
                if step.confirms_exit() {
                    continue;
                }
            }

            self.add_process_details(&mut event, interval);
            events.push(event);
        }
        events
    }

    /// Returns the death with which an outage began, if its first known state is the start after that death.
    fn death_before_first_start(&self, node: &NodeHistory<'a>, outage: &Outage) -> Option<ChainEvent<'a>> {
        let first = node.intervals_of(outage).first()?;
        if outage.not_before.is_none() || !self.is_start(first) {
            return None;
        }

        // A rotated log has lost the death, but the next server finds its traces, and no peer has seen a shutdown.
        let process = self.model.process_of(first)?;
        let death = Change::Killed { is_time_unknown: false, manner: Death::Unspecified };
        process.follows_unclean_end.then(|| ChainEvent::new(vec![node.name], death, first.start))
    }

    /// Returns whether a server only passed through a state while it was starting or exiting.
    fn is_part_of_start_or_exit(&self, node: &NodeHistory<'_>, step: OutageStep<'_>) -> bool {
        let is_part_of_start = match step.interval.state {
            // A rotated log has lost the start, whose first view is never primary.
            OperationalState::NonPrimary => {
                step.earlier.last().is_some_and(|before| self.precedes_unlogged_start(node, before))
            }
            // garbd closes its connection after a failed start too.
            OperationalState::Disconnected => node.log.is_some() && has_not_joined_since_exit(node, step.earlier),
            _ => false,
        };
        is_part_of_start || is_step_toward_exit(step.interval, step.later)
    }

    /// Returns whether the node left the group in `interval`, or died then at a time that its log does not cover.
    fn precedes_unlogged_start(&self, node: &NodeHistory<'_>, interval: &StateInterval) -> bool {
        if interval.state == OperationalState::Disconnected {
            return true;
        }
        self.model.is_death_seen_by_peer(node, interval)
            && interval.start.at.is_some_and(|at| self.model.lacks_log_at(node, at))
    }

    /// Returns the event for a change, or `None` if it is a death for which no line can be cited.
    fn event_of_change(
        &self,
        node: &NodeHistory<'a>,
        outage: &Outage,
        step: OutageStep<'_>,
        change: Change<'a>,
    ) -> Option<ChainEvent<'a>> {
        let OutageStep { earlier, interval, later } = step;
        let mut event = ChainEvent::new(vec![node.name], change, interval.start);

        match event.change {
            Change::Left | Change::Unreachable { .. }
                if node.log.is_none()
                    && let Some(before) = earlier.last() =>
            {
                event.count = self.attempts_between(node, before.start, interval.start);
            }
            Change::QuorumLost => event.mechanism = self.lost_members(interval.start),
            // The lines of a later start that failed at once can follow the report of the exit.
            Change::Killed { manner, .. }
                if interval.basis == Basis::Live
                    && let Some(exit) = self.reported_exit(node) =>
            {
                event.change = Change::Killed { is_time_unknown: false, manner };
                event.line = exit;
            }
            Change::Killed { is_time_unknown: true, .. } => {
                let last_line = self.last_line_before(node, interval)?;
                let latest = if earlier.is_empty() { self.model.latest_start(node, outage) } else { None };
                let next_start = later.first().and_then(|next| next.start.at);
                event.line = last_line;
                event.until = latest.filter(|latest| Some(*latest) > last_line.at).or(next_start);
            }
            _ => {}
        }
        Some(event)
    }

    /// Adds the seqno, the last view and the omitted repetitions of the server in `interval` to its event.
    fn add_process_details(&self, event: &mut ChainEvent<'a>, interval: &StateInterval) {
        event.seqno = self.own_seqno(interval);
        if matches!(event.change, Change::Stopped | Change::Left) {
            event.last_view = self.last_view_before(interval);
        }
        if matches!(event.change, Change::Started | Change::Killed { .. }) {
            event.count += self.model.process_of(interval).map_or(0, |process| process.omitted_failed_starts);
        }
    }

    /// Returns the change with which a node entered a state, or `None` if that is no event.
    fn change_to(&self, node: &NodeHistory<'_>, outage: &Outage, interval: &StateInterval) -> Option<Change<'a>> {
        let is_live = interval.basis == Basis::Live;
        Some(match interval.state {
            // The process list was taken between two of the supervisor's starts.
            OperationalState::Down
                if is_live && (node.live.status().is_some() || node.live.is_refused_by_supervisor()) =>
            {
                return None;
            }
            // Pacemaker's record does not show how the server ended.
            OperationalState::Down if is_live && node.log.is_none() && node.live.present.is_none() => return None,
            // The recovery of a position shows that the server is stopped, but not when or how it ended.
            OperationalState::Down if interval.basis == Basis::OwnLog && interval.process.is_none() => return None,
            OperationalState::Killed | OperationalState::Down => {
                let is_reported = self.model.process_of(interval).is_some_and(ServerProcess::has_reported_exit);
                let is_time_unknown = is_live || (interval.basis == Basis::OwnLog && !is_reported);
                Change::Killed { is_time_unknown, manner: self.manner_of_death(node, interval) }
            }
            _ if is_live => return None,
            OperationalState::Stopped | OperationalState::Stopping => Change::Stopped,
            OperationalState::Disconnected if !self.is_outvoted(node, interval.start) => Change::Left,
            OperationalState::Crashed => Change::Crashed,
            OperationalState::Aborted => Change::Aborted,
            OperationalState::Unreachable => {
                Change::Unreachable { is_port_closed: self.model.is_death_seen_by_peer(node, interval) }
            }
            // A node without a log may have been restarted into that view.
            OperationalState::NonPrimary if node.log.is_some() => Change::QuorumLost,
            OperationalState::Standalone => Change::Standalone,
            state if state.is_available() && !self.has_formed_component(node, outage, interval.start) => {
                let transfer = self.transfer_before_return(node, outage, interval.start);
                let is_unseen = transfer.is_none() && self.was_out_of_sight(node, interval.start);
                if is_unseen { Change::SeenAgain } else { Change::Returned(transfer) }
            }
            _ => return None,
        })
    }

    /// Returns whether a node has no log, and no node with a log was serving just before `line`. It may then have been in
    /// service for a long time, and it is the witness that has returned.
    fn was_out_of_sight(&self, node: &NodeHistory<'_>, line: Moment) -> bool {
        let was_serving = |witness: &NodeHistory<'_>| {
            let before = witness.intervals.iter().rfind(|interval| interval.start.at < line.at);
            witness.log.is_some() && before.is_some_and(|interval| interval.state.is_available())
        };
        node.log.is_none() && !self.model.nodes_of(node.cluster).any(was_serving)
    }

    /// Returns the last state transfer that a node completed between the start of an outage and its return at `line`.
    fn transfer_before_return(&self, node: &NodeHistory<'_>, outage: &Outage, line: Moment) -> Option<Transfer<'a>> {
        let is_during_outage = |requested_at: Option<NaiveDateTime>| {
            outage.start.at <= requested_at && requested_at <= line.at.map(|at| at + CLOCK_SKEW)
        };
        let mut received = self.completed_transfers.iter().filter(|completed| completed.joiner == node.name);
        received.rfind(|completed| is_during_outage(completed.requested_at)).map(|completed| completed.transfer)
    }

    /// Returns how the server process ended that ran last before the interval `death`.
    fn manner_of_death(&self, node: &NodeHistory<'_>, death: &StateInterval) -> Death {
        let earlier = node.intervals.iter().take_while(|interval| !std::ptr::eq(*interval, death));
        let last_own = earlier.filter(|interval| interval.basis == Basis::OwnLog).last();
        if last_own.and_then(|interval| self.model.process_of(interval)).is_some_and(ServerProcess::is_followed_by_boot)
        {
            return Death::WithHost;
        }
        match self.model.departure_kind(node, death) {
            Some(DepartureKind::TimedOut) => Death::AfterSilence,
            _ => Death::Unspecified,
        }
    }

    /// Returns whether an interval is the first of a server process whose start is in the log.
    fn is_start(&self, interval: &StateInterval) -> bool {
        let process = self.model.process_of(interval);
        let first =
            process.filter(|process| process.start_seen).and_then(|process| process.availability.changes.first());
        first.is_some_and(|first| first.position == interval.start.position)
    }

    /// Returns the line with which a supervisor has reported the exit of the node's last server, unless peers saw a later one.
    fn reported_exit(&self, node: &NodeHistory<'_>) -> Option<Moment> {
        let process = self.model.log_of(node)?.last_process().filter(|last| last.has_reported_exit())?;
        let exit = Moment::new(self.model.logs, node.log?, process.absence.as_ref()?.line.position);
        let last = node.intervals.iter().rfind(|interval| interval.basis != Basis::Live)?;
        (last.start.at <= exit.at).then_some(exit)
    }

    /// Returns the line to cite for a death at an unknown time, with the time at which the server last logged anything.
    fn last_line_before(&self, node: &NodeHistory<'_>, death: &StateInterval) -> Option<Moment> {
        if !death.start.is_after_log() {
            // The interval begins at the line of the next start.
            let last_output = self.model.process_of(death).and_then(ServerProcess::last_output);
            return Some(Moment {
                position: last_output.map_or(death.start.position, |line| line.position),
                ..death.start
            });
        }

        let last = node.intervals.iter().rfind(|interval| !interval.start.is_after_log())?.start;
        // The lines after a boot or an exit are those of other programs.
        let log_end = self.model.log_of(node).and_then(|log| {
            let absence = log.last_process().and_then(|last| last.absence.as_ref());
            absence.map_or(log.end_time(), |absence| log.cluster_time(absence.last_alive))
        });

        let own_log = self.model.log_of(node).filter(|_| node.log == Some(last.log));
        let position =
            own_log.and_then(|log| log.processes.last()?.last_output()).map_or(last.position, |line| line.position);
        Some(Moment {
            at: last.at.max(log_end).max(node.final_lost_tail().map(|tail| tail.last_seen)),
            position,
            ..last
        })
    }

    /// Returns the seqno with which the server of an interval left the primary component, as its own log shows it.
    fn own_seqno(&self, interval: &StateInterval) -> Option<i64> {
        let (process, departures) = (interval.process?, self.departures.get(&interval.start.log)?);
        let own = &departures[departures.partition_point(|departure| departure.process < process)..];
        let mut own = own[..own.partition_point(|departure| departure.process == process)].iter();
        let departure = match interval.state {
            // The runs of garbd are one process, so its last departure may be that of a later run.
            OperationalState::Stopped if self.model.logs[interval.start.log].is_arbitrator() => {
                own.rfind(|departure| !interval.start.is_above(departure.line))
            }
            OperationalState::Stopped | OperationalState::Stopping | OperationalState::Aborted => own.next_back(),
            OperationalState::NonPrimary | OperationalState::Disconnected => {
                own.find(|departure| !departure.line.is_above(interval.start))
            }
            _ => None,
        };
        departure?.seqno
    }

    /// Returns the sequence number of the last primary view of a node that has left with `departure`.
    fn last_view_before(&self, departure: &StateInterval) -> Option<u64> {
        let membership = &self.model.logs[departure.start.log].membership;
        match departure.process {
            Some(process) => {
                let (_, view) = membership.views_of_processes(process..=process).rfind(|(_, view)| view.is_primary)?;
                Some(view.id?.1)
            }
            None => membership.view_at(departure.start.position).filter(|view| view.is_primary)?.id?.1.checked_sub(1),
        }
    }

    /// Returns the members whose failure took the quorum from the node that logged `line`.
    fn lost_members(&self, line: Moment) -> Option<Mechanism<'a>> {
        let is_own = |loss: &&QuorumLoss<'_>| {
            let mut moments = loss.observations.iter().map(|observation| observation.moment);
            moments.any(|moment| moment.log == line.log && are_simultaneous(moment, line))
        };
        let loss = self.quorum_losses.iter().find(is_own)?;
        let failed = loss.lost_members().filter(|member| member.fate.is_down() && member.fate != Fate::LeftGracefully);
        let names = Vec::from_iter(failed.map(|member| member.voter.name));
        (!names.is_empty() && !loss.has_surviving_primary()).then_some(Mechanism::LossOf(names))
    }

    /// Iterates over the shared events of `node` from `MAX_LEAVE_AFTER_VOTE` before `line` until just after it.
    fn shared_before(&self, node: &NodeHistory<'_>, line: Moment) -> impl Iterator<Item = &ChainEvent<'a>> {
        let (from, to) = (line.at.map(|at| at - MAX_LEAVE_AFTER_VOTE), line.at.map(|at| at + CLOCK_SKEW));
        let first = self.shared.partition_point(|event| event.line.at < from);
        let recent = self.shared[first..].iter().take_while(move |event| event.line.at <= to);
        recent.filter(|event| event.nodes.contains(&node.name))
    }

    /// Returns how many attempts to join the failed transfer of `node` between two lines stands for, or else 1.
    fn attempts_between(&self, node: &NodeHistory<'_>, from: Moment, to: Moment) -> usize {
        let later = &self.shared[self.shared.partition_point(|event| event.line.at < from.at)..];
        let during = later.iter().take_while(|event| event.line.at <= to.at);
        during.filter(|event| event.nodes == [node.name]).map(|event| event.count).max().unwrap_or(1)
    }

    fn is_outvoted(&self, node: &NodeHistory<'_>, line: Moment) -> bool {
        self.shared_before(node, line).any(|event| matches!(event.change, Change::Outvoted { .. }))
    }

    fn has_formed_component(&self, node: &NodeHistory<'_>, outage: &Outage, line: Moment) -> bool {
        let mut during_outage = self.shared_before(node, line).filter(|event| outage.start.at <= event.line.at);
        during_outage.any(|event| matches!(event.change, Change::Formed(_)))
    }

    fn add_formations_and_losses(&mut self, history: &'a DataHistory) {
        for point in &history.formations {
            let founders = point.founders.iter().map(String::as_str).collect();
            let event = ChainEvent::new(founders, Change::Formed(self.new_component(history, point)), point.line);
            self.shared.push(ChainEvent { seqno: point.seqno.filter(|seqno| *seqno >= 0), ..event });
        }

        for loss in &history.losses {
            let mechanism = loss.divergence.point.as_ref().map(|point| Mechanism::Formation(point.line));
            let event = ChainEvent::new(vec![&loss.node], Change::Discarded(loss), loss.line);
            self.shared.push(ChainEvent { seqno: loss.position, mechanism, ..event });
        }
    }

    /// Describes the primary component that began at `point`.
    fn new_component(&self, history: &'a DataHistory, point: &'a BootstrapPoint) -> NewComponent<'a> {
        let beside = self.model.nodes_serving_beside(history, point);
        let mut other_side = beside.iter().filter_map(|name| self.model.node(history.cluster, name));
        let is_split_proven =
            other_side.any(|node| self.has_sign_of_life_since(node, point) || point.formation != Formation::Bootstrap);

        let mut behind = nodes_ahead_of(history, point);
        behind.retain(|name| !beside.contains(name));

        let founder = self.model.node_of_log(point.line.log).zip(point.line.at);
        let process = founder.and_then(|(node, at)| self.model.process_of(node.interval_at(at)?));
        let has_lost_position = point.seqno <= Some(0) && process.is_some_and(|process| process.follows_unclean_end);

        NewComponent { point, beside, is_split_proven, behind, has_lost_position }
    }

    /// Returns whether something shows that a node was running after the primary component of `point` began.
    fn has_sign_of_life_since(&self, node: &NodeHistory<'_>, point: &BootstrapPoint) -> bool {
        let is_logged_later = |state: &StateInterval| state.basis != Basis::Live && state.start.at > point.line.at;
        self.model.service_of(node).serves == Answer::Yes
            || self.model.log_of(node).and_then(Log::end_time) >= point.line.at
            || node.current().is_some_and(is_logged_later)
    }

    fn add_votes(&mut self, cluster: ClusterId) {
        for ballot in self.model.votes_of(|log| log.cluster == cluster) {
            let had_applied = ballot.has_success_won == Some(false);
            let mut losers = ballot.expelled.clone();
            if losers.is_empty() && ballot.has_success_won.is_some() {
                losers = ballot.voters(had_applied).iter().map(|name| self.model.display_name(cluster, name)).collect();
            }

            if !losers.is_empty() {
                let event = ChainEvent::new(losers, Change::Outvoted { had_applied, table: ballot.table }, ballot.line);
                self.shared.push(ChainEvent { seqno: Some(ballot.gtid.seqno), ..event });
            }
        }
    }

    fn add_transfers(&mut self, cluster: ClusterId) {
        let model = self.model;
        let logs = || model.logs.iter().filter(|log| log.cluster == cluster);
        let mut counter = RequestCounter::default();
        for request in model.transfers(cluster) {
            let Some(&(log, timed)) = request.confirmed_by.first() else { continue };
            let facts = TransferFacts::new(&request);
            let (joiner, requested_at) = (model.display_name(cluster, request.joiner), request.requested_at);
            let donor = request.donor.map(|donor| model.display_name(cluster, donor));
            let transfer = Transfer { kind: facts.kind(), donor };
            let count = counter.add(&request);

            match facts.outcome(&request) {
                TransferOutcome::Complete => {
                    self.completed_transfers.push(CompletedTransfer { joiner, requested_at, transfer });
                }
                TransferOutcome::Unknown => {}
                // The real joiner has the `wsrep_node_name` of another node, and its own log has the failed start.
                _ if donor == Some(joiner) || logs().any(|log| has_taken_name(log, joiner)) => {}
                TransferOutcome::Failed | TransferOutcome::NoDonor | TransferOutcome::JoinerLeft => {
                    let line = Moment::new(model.logs, log, timed.position());
                    let joiner = model.node_that_copied_name(&model.logs[log], joiner).unwrap_or(joiner);
                    let event = ChainEvent::new(vec![joiner], Change::TransferFailed(transfer), line);
                    self.shared.push(ChainEvent { until: facts.ended, count, ..event });
                }
            }
        }
    }
}

impl<'a> ClusterModel<'a> {
    /// Returns the data nodes that went on serving in another primary component when the one of `point` began.
    pub fn nodes_serving_beside(&self, history: &DataHistory, point: &BootstrapPoint) -> Vec<&'a str> {
        let Some(at) = point.line.at.filter(|_| point.formation != Formation::Merge) else { return Vec::new() };

        // The founders lack a member whose log does not cover that time.
        let first_members = self.members_of_primary_view_near(&self.logs[point.line.log], at);
        let is_restored = |name: &str| point.formation == Formation::Recovery && first_members.contains(&name);

        let mut names = Vec::new();
        for node in self.data_nodes_of(history.cluster).filter(|node| !is_restored(node.name)) {
            let is_founder = point.founders.iter().any(|founder| founder == node.name);
            let is_serving = |time| node.interval_at(time).is_some_and(|interval| interval.state.is_available());
            let has_kept_serving = is_serving(at - CLOCK_SKEW) && is_serving(at + CLOCK_SKEW);
            if !is_founder && has_kept_serving && self.has_kept_running_after(history, node, at) {
                names.push(node.name);
            }
        }
        names
    }

    /// Returns the named members of the first primary view that `log` has at about the cluster time `at`.
    fn members_of_primary_view_near(&self, log: &Log, at: NaiveDateTime) -> Vec<&'a str> {
        let is_near = |position: LinePosition| {
            log.cluster_time(position.time).is_some_and(|time| (time - at).abs() <= CLOCK_SKEW)
        };
        let first_view = log.membership.views().find(|(record, view)| view.is_primary && is_near(record.position));
        let Some((_, view)) = first_view else { return Vec::new() };
        view.members.iter().filter_map(|id| self.name_of_id(log, id)).collect()
    }

    /// Returns whether something shows that the server that a node had at the cluster time `at` kept running.
    fn has_kept_running_after(&self, history: &DataHistory, node: &NodeHistory<'_>, at: NaiveDateTime) -> bool {
        if history.sides.iter().flatten().any(|name| name == node.name) {
            return true;
        }

        // A server that has died unnoticed looks like an idle one, so something must show that it lived on.
        let log = self.log_of(node);
        let has_lived_on =
            log.is_some_and(|log| log.end_time() >= Some(at)) || (node.live.status().is_some() && node.is_serving());

        // A log that begins later may be that of another server process.
        let log_start = log.and_then(|log| log.cluster_time(log.files.iter().find_map(|file| file.first_time)));
        let begins_later = log_start.is_none_or(|start| start > at);
        let first_own = node.intervals.iter().find(|interval| interval.basis == Basis::OwnLog);
        let begins_mid_run = first_own.map_or(node.is_serving(), |first| first.state != OperationalState::Joining);
        let is_other_process = history.node(node.name).is_some_and(|data| data.is_member) || !begins_mid_run;

        has_lived_on && !(begins_later && is_other_process)
    }
}

/// Returns the sorted names of the nodes that had, or probably had, later transactions than the component of `point`.
fn nodes_ahead_of<'a>(history: &'a DataHistory, point: &BootstrapPoint) -> Vec<&'a str> {
    let began_here = |divergence: &Divergence| has_writes_after(divergence, point);
    let ahead = history.nodes.iter().filter(|node| node.divergence().is_some_and(began_here));
    let overwritten = history.losses.iter().filter(|loss| began_here(&loss.divergence));

    let mut names = Vec::from_iter(ahead.map(|node| &*node.name).chain(overwritten.map(|loss| &*loss.node)));
    names.extend(restart_from_newer_data(history, point).iter().flat_map(|later| &later.founders).map(String::as_str));
    names.sort_unstable();
    names.dedup();
    names
}

/// Returns the bootstrap that has given up the component of `point` and its writes, for data that it had passed over.
fn restart_from_newer_data<'a>(history: &'a DataHistory, point: &BootstrapPoint) -> Option<&'a BootstrapPoint> {
    let is_own = |divergence: &Divergence| {
        divergence.point.as_ref() == Some(point) && divergence.reason == Reason::OtherComponent
    };
    history.losses.iter().find(|loss| is_own(&loss.divergence))?;

    let next = history.formations.iter().skip_while(|other| *other != point).nth(1)?;
    let is_other_node = next.founders.iter().all(|founder| !point.founders.contains(founder));
    (next.formation == Formation::Bootstrap && is_other_node && next.seqno > point.seqno).then_some(next)
}

/// Returns whether a divergence consists of proven or likely writes that the bootstrap at `point` left out.
fn has_writes_after(divergence: &Divergence, point: &BootstrapPoint) -> bool {
    divergence.point.as_ref() == Some(point)
        && divergence.reason == Reason::AheadOfBootstrap
        && divergence.writes != Writes::None
        && (divergence.is_likely || matches!(divergence.writes, Writes::Proven { .. }))
}

/// Returns for each log of `cluster` the seqnos with which its servers left the primary component.
fn departures(model: &ClusterModel<'_>, cluster: ClusterId) -> HashMap<LogId, Vec<Departure>> {
    use MemberState::{Closed, Donor, DonorOrDesynced, Joined, Joiner, Open, Primary, Synced};
    let mut by_log = HashMap::default();
    for (id, log) in logs_with_ids(model.logs).filter(|(_, log)| log.cluster == cluster) {
        let mut own = Vec::new();
        for (_, timed) in log.event_log.of_kinds(&["shift"]) {
            let Event::Shift { from, to, seqno } = &timed.event else { continue };
            // A joiner logs the seqno of the group, and not that of its own data.
            let seqno = match (from, to) {
                (Synced | Donor | DonorOrDesynced | Joined, Open | Closed) => Some(*seqno),
                (Primary | Joiner, Open | Closed) => None,
                // A node that is back in service has moved past the seqno of its last departure.
                (_, Synced) => None,
                _ => continue,
            };
            own.push(Departure { process: timed.process, line: Moment::new(model.logs, id, timed.position()), seqno });
        }
        by_log.insert(id, own);
    }
    by_log
}

/// Returns whether the last server in `log` calls itself by the name of another node.
fn has_taken_name(log: &Log, name: &str) -> bool {
    log.name() != name && log.identity.own_names().last().is_some_and(|own| own.value == name)
}

fn is_exit(interval: &StateInterval) -> bool {
    interval.state.has_ended() || interval.state == OperationalState::Stopping
}

/// Returns whether `intervals` end with an exit, or with a later start that has never reached a primary component.
fn has_not_joined_since_exit(node: &NodeHistory<'_>, intervals: &[StateInterval]) -> bool {
    let last_entry = node.primary_entries.iter().filter_map(|entry| entry.at).max();
    intervals.last().is_some_and(is_exit)
        || intervals.iter().any(|interval| is_exit(interval) && interval.start.at > last_entry)
}

/// Returns whether the peers saw a node leave gracefully before its server was found not to run. It has then not died.
fn has_announced_exit(before: &StateInterval, absence: &StateInterval) -> bool {
    (before.state, before.basis) == (OperationalState::Disconnected, Basis::PeerLog) && absence.basis == Basis::Live
}

/// Returns whether a server passed through a state only because it was leaving the group or exiting. `later` holds the
/// states that follow.
fn is_step_toward_exit(interval: &StateInterval, later: &[StateInterval]) -> bool {
    let Some(next) = later.first() else { return false };
    let follows_within = |limit| interval.start.at.zip(next.start.at).is_none_or(|(own, next)| next - own <= limit);

    // The peers may notice a partition a moment before the node does.
    if (interval.state, next.state) == (OperationalState::Unreachable, OperationalState::NonPrimary) {
        return follows_within(CLOCK_SKEW) || next.basis == Basis::Live;
    }

    if next.process != interval.process {
        return false;
    }
    let is_logged_exit = is_exit(next) && next.state != OperationalState::Killed && next.basis != Basis::Live;
    match interval.state {
        OperationalState::NonPrimary => {
            (is_logged_exit || next.state == OperationalState::Disconnected) && follows_within(CLOCK_SKEW)
        }
        OperationalState::Disconnected => is_logged_exit && follows_within(MAX_LEAVE_AFTER_VOTE),
        _ => false,
    }
}

fn are_simultaneous(left: Moment, right: Moment) -> bool {
    left.at.zip(right.at).is_none_or(|(left, right)| (left - right).abs() <= CLOCK_SKEW)
}
