//! The history of one node: its state intervals and its outages.

use std::borrow::Cow;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::live::LiveEvidence;
use super::lost_tails::LostTail;
use super::moment::Moment;
use crate::ids::{ClusterId, LogId};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, EvsTimeouts};

/// Where the knowledge of a state comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Basis {
    /// The server logged the state itself.
    OwnLog,
    /// Another member logged a view or a message about the node.
    PeerLog,
    /// The host reported the end of the process, as the kernel and systemd do.
    Host,
    /// A status snapshot or a probe showed the state, at an unknown time after the end of the log.
    Live,
}

/// A period in which a node was in one state. It lasts until the next interval starts.
#[derive(Clone, Debug)]
pub struct StateInterval {
    pub state: OperationalState,
    /// The line that proves the state.
    pub start: Moment,
    /// A short description of that line. It may contain log text.
    pub reason: Cow<'static, str>,
    pub basis: Basis,
    /// Index of the node's server process in the log of `start`. `None` unless the basis is the node's own log.
    pub process: Option<usize>,
    /// The earliest time at which the state may have begun. A server that dies silently did so at some time between its
    /// last line and `start`.
    pub not_before: Option<NaiveDateTime>,
}

/// A period in which a node did not serve clients, from a failure, a shutdown or its first start until it was Synced.
#[derive(Clone, Copy, Debug)]
pub struct Outage {
    pub start: Moment,
    /// The earliest time at which the outage may have begun, or `None` if the node was not seen in service before it.
    pub not_before: Option<NaiveDateTime>,
    /// The outage began with a clean shutdown.
    pub is_planned: bool,
    /// The node was in a state other than a clean shutdown or a start at some time during the outage.
    pub has_failure: bool,
    /// The line that shows the node in service again, or `None` if the outage lasts until the logs end.
    pub end: Option<Moment>,
    /// Index of the server process in the log of `end` that returned to service, if that is the node's own log.
    pub end_process: Option<usize>,
    /// Index of its first state in [`NodeHistory::intervals`].
    first_interval: usize,
}

/// Everything that the logs show about the state of one node over time.
#[derive(Clone, Debug)]
pub struct NodeHistory<'a> {
    pub name: &'a str,
    pub cluster: ClusterId,
    /// The node's most recent server log, or `None` if only its peers' logs mention the node.
    pub log: Option<LogId>,
    /// The member is `garbd`, which has no data. See [`super::arbitrator`].
    pub is_arbitrator: bool,
    /// The node has no log, and has not joined a peer that was restarted or bootstrapped without it.
    pub is_awaited: bool,
    /// The states in chronological order. Empty if no log shows any.
    pub intervals: Vec<StateInterval>,
    /// The outages in chronological order.
    pub outages: Vec<Outage>,
    /// The outages end at known times that never go backward, so they can be searched by bisection.
    pub(super) has_sorted_outages: bool,
    /// Whether the clock of the node's log was never set back, so that its records can be bisected by time.
    pub(super) has_chronological_log: bool,
    /// When the node entered a primary component, whether or not it then became Synced.
    pub primary_entries: Vec<Moment>,
    /// When the node received a full SST.
    pub ssts: Vec<Moment>,
    /// The periods in which only peers show the node as a member; see [`Self::lost_tails`].
    pub(super) lost_tails: Vec<LostTail>,
    /// What was observed on the node's host and server.
    pub live: LiveEvidence<'a>,
}

impl<'a> NodeHistory<'a> {
    pub(super) fn new(cluster: ClusterId, name: &'a str, log: Option<LogId>) -> Self {
        let (intervals, outages, primary_entries, ssts) = Default::default();
        Self {
            name,
            cluster,
            log,
            is_arbitrator: false,
            is_awaited: false,
            intervals,
            outages,
            has_sorted_outages: false,
            has_chronological_log: false,
            primary_entries,
            ssts,
            lost_tails: Vec::new(),
            live: LiveEvidence::default(),
        }
    }

    /// Returns the id by which findings, plans and documents refer to this node.
    pub fn id(&self) -> NodeId {
        NodeId::new(self.name)
    }

    /// Returns the state at the end of the evidence. Unlike [`Self::current`], it covers a node that only a status
    /// snapshot shows.
    pub fn present_state(&self) -> Option<OperationalState> {
        let absence = self.live.is_not_running().then_some(OperationalState::Down);
        self.current().map(|current| current.state).or(self.live.status().map(|status| status.state)).or(absence)
    }

    /// Returns whether the node is in a primary component and has its data, as far as the evidence shows.
    pub fn is_serving(&self) -> bool {
        self.present_state().is_some_and(OperationalState::is_available)
    }

    /// Returns the last known state.
    pub fn current(&self) -> Option<&StateInterval> {
        self.intervals.last()
    }

    /// Returns the states up to the last one that began at or before a cluster time.
    pub(super) fn intervals_until(&self, time: NaiveDateTime) -> &[StateInterval] {
        let has_begun = |interval: &StateInterval| interval.start.at <= Some(time);
        let count = match self.has_chronological_log {
            true => self.intervals.partition_point(has_begun),
            false => self.intervals.iter().rposition(has_begun).map_or(0, |last| last + 1),
        };
        &self.intervals[..count]
    }

    /// Returns the state at a cluster time, or `None` if it is before the first known state.
    pub fn interval_at(&self, time: NaiveDateTime) -> Option<&StateInterval> {
        let count = self.intervals.partition_point(|interval| interval.start.at <= Some(time));
        self.intervals[..count].last()
    }

    /// Returns the outage that lasts until the logs end, if there is one.
    pub fn open_outage(&self) -> Option<&Outage> {
        self.outages.last().filter(|outage| outage.end.is_none())
    }

    /// Iterates over the outages that had not ended at `moment`, including all later ones.
    pub fn outages_from(&self, moment: Moment) -> impl Iterator<Item = &Outage> {
        let earliest = moment.at.filter(|_| self.has_sorted_outages).map(|at| at - CLOCK_SKEW);
        let first = self.outages.partition_point(|outage| outage.end.is_some_and(|end| end.at < earliest));
        // A line after a lost tail follows everything that the peers saw in it, however close their times are.
        let tail = self.lost_tails.iter().rfind(|tail| tail.log == moment.log && Some(tail.last_seen) <= moment.at);
        let is_past =
            move |end: Moment| !moment.may_precede(end) || tail.is_some_and(|tail| end.at <= Some(tail.last_seen));
        self.outages[first..].iter().skip_while(move |outage| outage.end.is_some_and(is_past))
    }

    /// Returns the outage that a line belongs to: the one in progress, or a failure that follows within `impact_window`.
    pub fn outage_of(&self, moment: Moment, impact_window: TimeDelta) -> Option<&Outage> {
        let mut outages = self.outages_from(moment);
        let first = outages.next()?;

        // The clocks leave open whether a line of another log precedes the end of the first outage. If it is not dated
        // earlier, and the next outage may have begun with it, it belongs to that one.
        let may_follow_first = first.end.is_some_and(|end| end.at <= moment.at && !moment.is_above(end));
        let outage = outages.next().filter(|next| may_follow_first && next.start.may_precede(moment)).unwrap_or(first);

        let Some((not_before, at)) = outage.not_before.zip(moment.at) else { return Some(outage) };
        let belongs =
            if outage.is_planned { outage.start.may_precede(moment) } else { not_before - at <= impact_window };
        (belongs || outage.start.is_above(moment)).then_some(outage)
    }

    /// Appends an interval, unless it only repeats the current state of the same process.
    pub(super) fn push(&mut self, interval: StateInterval) {
        let is_repeat = self.current().is_some_and(|current| {
            current.state == interval.state && (current.process == interval.process || interval.process.is_none())
        });
        if !is_repeat {
            self.intervals.push(interval);
        }
    }

    /// Derives the outages from the intervals.
    pub(super) fn update_outages(&mut self) {
        self.outages.clear();
        for (index, interval) in self.intervals.iter().enumerate() {
            let open = self.outages.last_mut().filter(|outage| outage.end.is_none());
            match (open, interval.state) {
                // A gap in the evidence neither starts nor ends an outage.
                (_, OperationalState::Unknown) if !interval.is_left_out() => {}
                (Some(outage), state) if state.is_available() => {
                    (outage.end, outage.end_process) = (Some(interval.start), interval.process);
                }
                (None, state) if state.is_available() => {}
                (Some(outage), _) => outage.has_failure |= interval.is_failure(),
                (None, state) => self.outages.push(Outage {
                    start: interval.start,
                    not_before: interval.not_before.filter(|_| index > 0 || state != OperationalState::Joining),
                    is_planned: state != OperationalState::Joining && !interval.is_failure() && !interval.is_left_out(),
                    has_failure: interval.is_failure(),
                    end: None,
                    end_process: None,
                    first_interval: index,
                }),
            }
        }

        self.move_ends_before_next_starts();

        let ends = || self.outages.iter().filter_map(|outage| Some(outage.end?.at));
        self.has_sorted_outages = ends().all(|end| end.is_some()) && ends().is_sorted();
    }

    /// Dates back the end of each outage that seems to follow the start of the next one.
    fn move_ends_before_next_starts(&mut self) {
        // After a clock was set back, the lines of an outage must not appear to precede the end of an earlier one.
        for index in (1..self.outages.len()).rev() {
            let Some(start) = self.outages[index].start.at else { continue };
            let previous_end = self.outages[index - 1].end.as_mut();
            if let Some(end) = previous_end.filter(|end| end.at > Some(start + CLOCK_SKEW)) {
                end.at = Some(start - EvsTimeouts::DEFAULT.inactive);
            }
        }
    }

    /// Returns the states during an outage of this node, followed by the one with which it ended.
    pub fn intervals_of(&self, outage: &Outage) -> &[StateInterval] {
        let rest = self.intervals.get(outage.first_interval..).unwrap_or_default();
        let end = rest.iter().position(|interval| interval.state.is_available());
        &rest[..end.map_or(rest.len(), |end| end + 1)]
    }

    /// Returns whether an outage of this node is only one successful start, before which no log shows the node.
    pub fn is_first_start(&self, outage: &Outage) -> bool {
        let is_start = |state: OperationalState| state == OperationalState::Joining || state.is_available();
        let mut states = self.intervals_of(outage).iter().map(|interval| interval.state);

        outage.not_before.is_none() && outage.end.is_some() && states.all(is_start)
    }

    /// Returns whether the times of the states go backward, because a clock was set back.
    pub fn has_clock_step(&self) -> bool {
        goes_backward(&self.intervals)
    }

    /// Returns whether a clock was set back during an outage of this node.
    pub fn has_clock_step_in(&self, outage: &Outage) -> bool {
        goes_backward(self.intervals_of(outage))
    }
}

fn goes_backward(intervals: &[StateInterval]) -> bool {
    let times = || intervals.iter().filter_map(|interval| interval.start.at);
    times().zip(times().skip(1)).any(|(earlier, later)| earlier - later > CLOCK_SKEW)
}

impl StateInterval {
    /// Returns whether a peer was bootstrapped without the node, which has joined it later. Nothing else is known.
    pub(super) fn is_left_out(&self) -> bool {
        (self.state, self.basis) == (OperationalState::Unknown, Basis::PeerLog)
    }

    /// Returns whether the state results from a failure. A server that disconnects without a shutdown request has
    /// failed, whereas its peers cannot distinguish that from a shutdown.
    fn is_failure(&self) -> bool {
        self.state.has_failed() || (self.state == OperationalState::Disconnected && self.basis != Basis::PeerLog)
    }
}
