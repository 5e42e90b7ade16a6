//! Keeps the events that make up a node's timeline: state changes, views, state transfers, votes, starts and exits.
//!
//! Routine protocol messages are excluded; they are only counted in bursts. A bad network produces thousands of
//! connection events, so these are stored separately and deduplicated, and cannot push out the other events.

use std::collections::VecDeque;
use std::sync::LazyLock;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ViewStatus;

use super::clock::ClockAnchor;
use super::copy_on_write::{CopyOnWrite, PagedQueue};
use super::hash::{HashMap, HashSet, fingerprint};
use super::process::LinePosition;
use crate::retain::compaction::{OmissionKind, Omissions, RetentionFactor, StepNumber};
use crate::thresholds::MAX_DEDUP_GAP_SECONDS;

/// How many events an [`EventLog`] keeps. Each event takes about 400 bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct EventLimits {
    /// Number of events other than connection events above which old incidents are left out; see [`crate::retain::compaction`].
    pub events: usize,
    /// Maximum number of events about connections between two nodes.
    pub connection_events: usize,
    /// How much is kept of the log's other records.
    pub retention: RetentionFactor,
}

/// Limits for the history from which diagnoses and plans are made. They take about one megabyte per log.
pub const DIAGNOSIS_LIMITS: EventLimits =
    EventLimits { events: 1_500, connection_events: 0, retention: RetentionFactor::NORMAL };

/// Limits for a diagnosis from a pipe, which cannot be read again if it turns out to have many incidents.
pub const PIPE_LIMITS: EventLimits =
    EventLimits { events: 5_000, connection_events: 0, retention: RetentionFactor::MEDIUM_HISTORY };

/// Limits for the timeline, where the events are the main output.
pub const TIMELINE_LIMITS: EventLimits =
    EventLimits { events: 20_000, connection_events: 5_000, retention: RetentionFactor::NORMAL };

/// Limits for a post-mortem, which may be about any of hundreds of incidents.
pub const INCIDENT_LIMITS: EventLimits =
    EventLimits { events: 50_000, connection_events: 5_000, retention: RetentionFactor::LONG_HISTORY };

/// Number of the latest connection events that are searched for a duplicate.
const MAX_DEDUP_LOOKBACK: usize = 32;

/// Number of the latest skipped statements and imported tablespaces kept per log. They are stored separately, because a
/// failing migration can log thousands.
const MAX_LOCAL_CHANGES: usize = 300;

/// Number of different objects that are kept of the consecutive lines in which a backup skips them. A filter can match
/// thousands, and each is logged several times.
pub const MAX_SKIPPED_OBJECTS: usize = 4;

/// Number of the latest clock anchors kept per log.
const MAX_ANCHORS: usize = 2_000;

/// Event kinds that are not part of the timeline.
const EXCLUDED_KINDS: &[&str] = &[
    "relay-on",
    "relay-off",
    "node-state",
    "flow-interval",
    "provider-options",
    "state-exchange",
    "status-change",
    "own-uuid",
    "own-address",
    "backup-program",
    "sst-tls-files",
    "channel-failed",
    "tls-failed",
    "call-failed",
    "exited",
    "server-synced",
    "new-tablespace",
    "unused-shutdown",
    "buffer-pool-file",
    "temporary-server",
    "post-processing",
    "async-replication",
    "login-abandoned",
    "arbitrator-start",
    "view-restored",
    "install-timed-out",
    "weight-changed",
    "weight-change-ends-primary",
];

/// Event kinds that describe a connection between two nodes.
const CONNECTION_KINDS: &[&str] = &[
    "connect-failed",
    "connection-established",
    "reconnecting",
    "forgetting",
    "peer-timeout",
    "group-mismatch",
    "identity-changed",
];

/// An event with its position and time in the log.
#[derive(Clone, Debug)]
pub struct TimedEvent {
    /// Index of the file in its log.
    pub file: usize,
    /// 1-based line number in the file.
    pub line: u64,
    /// Index of the server process, counted from the start of the log.
    pub process: usize,
    /// Timestamp as printed.
    pub time: Option<Timestamp>,
    /// Cluster time: in UTC if the time zone is known, and corrected for a wrong clock.
    pub at: Option<NaiveDateTime>,
    pub event: Event,
    /// Number of occurrences. Only connection events can have more than 1.
    pub count: u64,
    /// Timestamp of the last occurrence.
    pub last_seen: Option<Timestamp>,
    pub(crate) step: StepNumber,
    /// For a transfer request, the number of omitted failed requests of its joiner since the previous one that is kept.
    pub(crate) omitted_requests: usize,
}

impl TimedEvent {
    /// Returns the location and time of the event's line.
    pub fn position(&self) -> LinePosition {
        LinePosition { file: self.file, line: self.line, time: self.time }
    }
}

/// The timeline events and clock anchors of one log.
#[derive(Clone, Debug, Default)]
pub struct EventLog {
    /// All kept events except connection events, in log order.
    pub events: PagedQueue<TimedEvent>,
    /// The `Event::number` of each entry of `events`, so that filtering by kind does not have to read the events.
    kinds: VecDeque<u8>,
    /// Events about connections to other nodes. Their `at` is not corrected for clock offsets.
    connection_events: PagedQueue<TimedEvent>,
    /// The skipped statements and imported tablespaces, in log order. Their `at` is not corrected for clock offsets.
    pub local_changes: PagedQueue<TimedEvent>,
    /// Number of events that were left out.
    pub dropped: u64,
    /// The last event that was dropped although it may still matter.
    pub(crate) gap_end: Option<LinePosition>,
    /// Number of lines that journald's rate limit dropped, and the time of its last notice.
    pub(crate) suppressed: (u64, Option<Timestamp>),
    anchors: CopyOnWrite<VecDeque<(StepNumber, ClockAnchor)>>,
    anchor_ids: CopyOnWrite<HashSet<u64>>,
}

impl EventLog {
    /// Records `event` as a clock anchor if it has a cluster-wide ID that has not been seen yet.
    pub(crate) fn record_anchor(&mut self, event: &Event, time: Option<Timestamp>, step: StepNumber) {
        let Some((id, time)) = anchor_id(event).zip(time).filter(|(id, _)| !self.anchor_ids.contains(id)) else {
            return;
        };
        if self.anchors.len() >= MAX_ANCHORS
            && let Some((_, oldest)) = self.anchors.pop_front()
        {
            self.anchor_ids.remove(&oldest.id);
        }
        self.anchor_ids.insert(id);
        self.anchors.push_back((step, ClockAnchor { id, time: time.utc_or_local() }));
    }

    /// Appends an event. If it is stored, it is moved out of `event`, which is left holding a placeholder.
    pub(crate) fn record(
        &mut self,
        event: &mut Event,
        process: usize,
        step: StepNumber,
        position: LinePosition,
        limits: EventLimits,
    ) {
        let storage = storage_of(event);
        if storage == Storage::None || self.is_redundant_skip(event) {
            return;
        }
        if storage == Storage::Connections && (limits.connection_events == 0 || self.merge_repeat(event, position.time))
        {
            return;
        }

        if let Event::LinesSuppressed { lines } = event {
            self.suppressed = (self.suppressed.0.saturating_add(*lines), position.time);
        }

        let LinePosition { file, line, time } = position;
        let event = std::mem::replace(event, Event::NonPrimary);
        let at = time.map(|time| time.utc_or_local());
        let timed =
            TimedEvent { file, line, process, time, at, event, count: 1, last_seen: time, step, omitted_requests: 0 };

        match storage {
            Storage::Timeline => {
                self.kinds.push_back(timed.event.number() as u8);
                self.events.push(timed);
            }
            Storage::Connections => {
                self.connection_events.push(timed);
                self.dropped += self.connection_events.keep_last(limits.connection_events) as u64;
            }
            Storage::LocalChanges => {
                self.local_changes.push(timed);
                self.local_changes.keep_last(MAX_LOCAL_CHANGES);
            }
            Storage::None => {}
        }
    }

    /// Returns whether `event` is about a skipped object, and the latest events have that object or enough others.
    fn is_redundant_skip(&self, event: &Event) -> bool {
        let Event::BackupSkipped { object, .. } = event else { return false };
        for (count, earlier) in (1..).zip(self.events.iter().rev()) {
            let Event::BackupSkipped { object: known, .. } = &earlier.event else { break };
            if known == object || count >= MAX_SKIPPED_OBJECTS {
                return true;
            }
        }
        false
    }

    /// Removes the events and anchors in `omissions`, and counts failed transfer requests under the next one.
    pub(crate) fn remove_omitted(&mut self, omissions: &Omissions) {
        let count = self.events.len() + self.connection_events.len();
        let mut requests = HashMap::default();
        self.kinds.clear();
        self.events.retain(|timed| {
            let omitted_as = omissions.containing(timed.step).map(|omission| omission.kind);
            if let Event::TransferRequested { joiner, .. } = &timed.event {
                timed.omitted_requests += requests.remove(joiner).unwrap_or(0);
                if omitted_as == Some(OmissionKind::Repetitions) {
                    requests.insert(joiner.clone(), timed.omitted_requests + 1);
                }
            }
            match omitted_as {
                None => self.kinds.push_back(timed.event.number() as u8),
                Some(OmissionKind::Gap) => self.gap_end = Some(timed.position()),
                Some(_) => {}
            }
            omitted_as.is_none()
        });

        self.connection_events.retain(|timed| omissions.containing(timed.step).is_none());
        self.dropped += (count - self.events.len() - self.connection_events.len()) as u64;

        self.anchors.retain(|(step, anchor)| {
            let is_omitted = omissions.hides_states_of(*step..step + 1);
            if is_omitted {
                self.anchor_ids.remove(&anchor.id);
            }
            !is_omitted
        });
    }

    /// Returns whether [`Self::local_changes`] may lack older entries.
    pub fn may_have_dropped_local_changes(&self) -> bool {
        self.local_changes.len() >= MAX_LOCAL_CHANGES
    }

    /// Merges a connection event into a recent equal one, and returns whether there was one.
    fn merge_repeat(&mut self, event: &Event, time: Option<Timestamp>) -> bool {
        let is_repeat_of = |earlier: &TimedEvent| {
            let gap = earlier
                .last_seen
                .zip(time)
                .map(|(last, now)| (now.utc_or_local() - last.utc_or_local()).num_seconds().abs());
            earlier.event.kind() == event.kind()
                && ["peer", "reason", "peer_group"].iter().all(|name| earlier.event.field(name) == event.field(name))
                && gap.is_none_or(|seconds| seconds <= MAX_DEDUP_GAP_SECONDS)
        };
        let Some(index) = (0..self.connection_events.len())
            .rev()
            .take(MAX_DEDUP_LOOKBACK)
            .find(|index| is_repeat_of(&self.connection_events[*index]))
        else {
            return false;
        };
        let earlier = &mut self.connection_events[index];
        earlier.count += 1;
        earlier.last_seen = time;
        true
    }

    /// Returns the events of the given kinds, each with its index in `events`. Connection events are not included.
    ///
    /// # Panics
    ///
    /// Panics if a kind is repeated or is not in [`Event::KINDS`], so `kinds` must not come from input.
    pub fn of_kinds(&self, kinds: &[&str]) -> Vec<(usize, &TimedEvent)> {
        let wanted: Vec<bool> = Event::KINDS.iter().map(|(kind, _)| kinds.contains(kind)).collect();
        assert_eq!(wanted.iter().filter(|is_wanted| **is_wanted).count(), kinds.len(), "{kinds:?}");
        let matching = self.kinds.iter().enumerate().filter(|(_, kind)| wanted[usize::from(**kind)]);
        matching.map(|(index, _)| (index, &self.events[index])).collect()
    }

    /// Returns the events of the server process with this index, in log order. Connection events are not included.
    pub fn of_process(&self, process: usize) -> impl DoubleEndedIterator<Item = &TimedEvent> {
        let start = self.events.partition_point(|timed| timed.process < process);
        self.events.range(start..self.events.partition_point(|timed| timed.process <= process))
    }

    /// Returns all events, including connection events, in log order.
    pub fn all_in_order(&self) -> Vec<&TimedEvent> {
        let mut events: Vec<&TimedEvent> = self.events.iter().chain(self.connection_events.iter()).collect();
        events.sort_by_key(|timed| (timed.file, timed.line));
        events
    }

    /// Returns the clock anchors in log order, each with the time of its first occurrence.
    pub fn anchors(&self) -> Vec<&ClockAnchor> {
        self.anchors.iter().map(|(_, anchor)| anchor).collect()
    }

    /// Makes clones cheap by switching to shared storage.
    pub fn share(&mut self) {
        self.events.share();
        self.connection_events.share();
        self.local_changes.share();
        self.anchors.share();
        self.anchor_ids.share();
    }
}

/// The collection of an [`EventLog`] that keeps the events of one kind.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Storage {
    Timeline,
    Connections,
    LocalChanges,
    None,
}

#[inline]
fn storage_of(event: &Event) -> Storage {
    static BY_NUMBER: LazyLock<Vec<Storage>> = LazyLock::new(|| {
        let storage = |kind: &str| match kind {
            "statement-skipped" | "tablespace-imported" => Storage::LocalChanges,
            _ if CONNECTION_KINDS.contains(&kind) => Storage::Connections,
            _ if EXCLUDED_KINDS.contains(&kind) => Storage::None,
            _ => Storage::Timeline,
        };
        Event::KINDS.iter().map(|(kind, _)| storage(kind)).collect()
    });
    BY_NUMBER[event.number()]
}

/// Returns whether an event belongs in [`EventLog::events`].
#[inline]
pub(crate) fn is_timeline_event(event: &Event) -> bool {
    storage_of(event) == Storage::Timeline
}

/// Returns a hash of the ID under which every participating node logs the event, or `None` if it has no such ID.
#[inline(always)]
fn anchor_id(event: &Event) -> Option<u64> {
    match event {
        Event::StateExchange { uuid: Some(uuid), .. } => Some(fingerprint(uuid)),
        Event::GcommView { status: ViewStatus::Primary, id: Some(id), seq: Some(seq), .. } => {
            Some(fingerprint((id, seq)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::retain::compaction::Omission;

    fn timestamp(second: i64) -> Option<Timestamp> {
        let time = NaiveDateTime::default() + chrono::TimeDelta::seconds(second);
        Some(Timestamp { time, offset: None })
    }

    fn timeout(peer: usize) -> Event {
        Event::PeerTimeout {
            peer: format!("peer{peer}").as_str().into(),
            address: "".into(),
            period: "PT3S".into(),
            is_connected: false,
        }
    }

    fn record(track: &mut EventLog, mut event: Event, line: u64, second: i64) {
        track.record(&mut event, 0, line, LinePosition { file: 0, line, time: timestamp(second) }, TIMELINE_LIMITS);
    }

    #[test]
    fn lookup_by_kind_works_after_events_are_dropped() {
        let mut track = EventLog::default();
        for line in 1..=100 {
            record(&mut track, [Event::Connected, Event::SelfLeave, timeout(line)][line % 3].clone(), line as u64, 0);
        }
        let mut omissions = Omissions::default();
        omissions.add(Omission { kind: OmissionKind::Gap, steps: 1..94, from: None, to: None, view_numbers: (0, 0) });
        track.remove_omitted(&omissions);
        let connected = track.of_kinds(&["connected"]);
        assert_eq!(Vec::from_iter(connected.iter().map(|(index, timed)| (*index, timed.line))), [(1, 96), (3, 99)]);
    }

    #[test]
    fn connection_events_are_merged_and_do_not_displace_others() {
        let mut track = EventLog::default();
        record(&mut track, Event::Connected, 1, 0);
        for second in 0..50 {
            record(&mut track, timeout(1), 2 + 2 * second as u64, second);
            record(&mut track, timeout(2), 3 + 2 * second as u64, second);
        }
        record(&mut track, timeout(1), 200, 500);
        let counts: Vec<u64> = track.all_in_order().iter().map(|timed| timed.count).collect();
        assert_eq!(counts, [1, 50, 50, 1]);

        for peer in 0..3 * TIMELINE_LIMITS.connection_events {
            record(&mut track, timeout(peer), 300 + peer as u64, 600);
        }
        assert_eq!(track.connection_events.len(), TIMELINE_LIMITS.connection_events);
        assert_eq!(track.all_in_order().first().map(|timed| timed.event.kind()), Some("connected"));
    }
}
