//! Every duration that the cluster model and the analysis of causes depend on, each with its source.

use chrono::TimeDelta;
use galera_rca_rules::tables::value::parse_duration_seconds;

use crate::facts::LogFact;
use crate::log::Log;

/// An error that is logged at most this long before a crash may be its cause. The provider closes its connections first.
pub(crate) const MAX_ERROR_TO_CRASH: TimeDelta = TimeDelta::seconds(5);

/// A server that repeats its last crash within this time after its start is in a crash loop. It allows for crash recovery
/// and an IST.
pub(crate) const MAX_CRASH_LOOP_UPTIME: TimeDelta = TimeDelta::minutes(15);

/// Timestamps of one event may differ by this much between logs whose clocks have been aligned. MariaDB prints whole
/// seconds, and each of the two threads may log late.
pub const CLOCK_SKEW: TimeDelta = TimeDelta::seconds(2);

/// The lines of all members about one event, such as a new view, lie within this time: [`CLOCK_SKEW`], and one second
/// for the message to reach every member.
pub const SHARED_EVENT_WINDOW: TimeDelta = TimeDelta::seconds(CLOCK_SKEW.num_seconds() + 1);

/// The sender of a stop signal logs it within this time of the shutdown. It is the default
/// `terminationGracePeriodSeconds` of Kubernetes; systemd logs the signal immediately.
pub const STOP_SIGNAL_WINDOW: TimeDelta = TimeDelta::seconds(30);

/// A fault that took no node out of service is resolved after this time without a recurrence. It covers one cycle of
/// daily jobs and load.
pub const QUIET_PERIOD: TimeDelta = TimeDelta::hours(24);

/// Errors outside any outage are separate incidents if they are further apart than this. It exceeds ten minutes because
/// a server that waits for disk space repeats its message at that interval (`wait_for_free_space` in
/// `mysys/errors.c`).
pub const INCIDENT_GAP: TimeDelta = TimeDelta::seconds(660);

/// This many equal failures of one node, each within [`INCIDENT_GAP`] of the previous one, are a series. Two can be a fault
/// and a failed attempt to repair it.
pub const MIN_SERIES_LENGTH: usize = 3;

/// A symptom may be logged up to this long before its cause, because different threads and scripts write them. It is
/// twice the default `evs.suspect_timeout`.
pub const EARLY_SYMPTOM: TimeDelta = TimeDelta::seconds(10);

/// The same fault on several nodes within this time is one event. It is twice the default `evs.inactive_timeout`, by
/// which every member has reacted to a change.
pub const SAME_EVENT_WINDOW: TimeDelta = TimeDelta::seconds(30);

/// Two primary components must overlap for this long to prove a split brain, because clocks that share no event cannot
/// be aligned. It is twice the default `evs.suspect_timeout`.
pub const MIN_SPLIT_OVERLAP: TimeDelta = TimeDelta::seconds(10);

/// A server logs the name of its cluster at most this long before its first primary view. It is twice the default
/// `pc.wait_prim_timeout`.
pub const MAX_CONNECT_TIME: TimeDelta = TimeDelta::seconds(60);

/// A refused connection is tried again every 1.5 seconds, so a start makes at least this many attempts to reach a peer. It
/// dials its own address only once.
pub const MIN_ATTEMPTS_PER_START: u64 = 5;

/// The crashes of a loop are counted within this time. One cycle took 8 to 22 seconds on real servers under systemd.
pub const CRASH_LOOP_WINDOW: TimeDelta = TimeDelta::seconds(120);

/// An operation whose error keeps recurring for this long makes no progress, and counts as a failure. It is the default
/// `pc.wait_prim_timeout`, after which the provider itself stops waiting for its peers.
pub const MAX_RETRY_TIME: TimeDelta = TimeDelta::seconds(30);

/// A failure in a log is taken as the cause of a stall only if its last line is within this time of the stall's start.
/// It is the default time window of a rule's conditions.
pub const MAX_CAUSE_TO_STALL_GAP: TimeDelta = TimeDelta::seconds(120);

/// A log is an outdated copy if a peer saw its node as a member more than this long after its last line. It is twice the
/// default `evs.suspect_timeout`, because clocks that share no event cannot be aligned.
pub const STALE_LOG_MARGIN: TimeDelta = TimeDelta::seconds(10);

/// All members log the same state transfer request within this time. It is twice the default `evs.suspect_timeout`, after
/// which a member that lags would have been removed.
pub const SAME_REQUEST_WINDOW: TimeDelta = TimeDelta::seconds(10);

/// A joiner logs its preparations, such as why it needs state, at most this long before its request. The provider has no
/// limit for this; the value is an estimate that leaves room for a slow start of the SST script.
pub const TRANSFER_PREPARATION: TimeDelta = TimeDelta::seconds(120);

/// The members of a component log the same view change within this time. It is the default `evs.inactive_timeout`.
pub const SAME_VIEW_CHANGE_WINDOW: TimeDelta = TimeDelta::seconds(15);

/// An applier error within this time of a vote is its trigger. The applier starts the vote immediately, so this only has
/// to cover a delivery, which takes less than the default `evs.suspect_timeout`.
pub const VOTE_TRIGGER_WINDOW: TimeDelta = TimeDelta::seconds(5);

/// A log that begins more than this long after a fault was first seen may lack the cause. It is the default
/// `evs.suspect_timeout`.
pub const LATE_LOG_START: TimeDelta = TimeDelta::seconds(5);

/// A line within this time of a fault is considered related to it.
pub const RELATED_LINE_WINDOW: TimeDelta = TimeDelta::seconds(60);

/// A line further than this from a fault is considered unrelated. A line between the two limits decides nothing.
pub const UNRELATED_LINE_DISTANCE: TimeDelta = TimeDelta::minutes(30);

/// How long after a cause its effects may appear in the same log, unless the rule specifies a window.
pub const SAME_LOG_WINDOW_SECONDS: i64 = 1_800;

/// A requested log should cover this much time before and after the top diagnosis.
pub const LOG_REQUEST_MARGIN_MINUTES: i64 = 5;

/// Time window for matching lines across nodes when a rule does not specify one.
pub const DEFAULT_WINDOW_SECONDS: i64 = 120;

/// `follow` reports a warning once it has lasted this long. It is the default `evs.suspect_timeout`, within which a lost
/// connection is either restored or followed by a new view.
pub const TRANSIENT_WARNING: TimeDelta = TimeDelta::seconds(5);

/// `follow` waits at most this long for a line that could refute a diagnosis, so that its report is still timely.
pub const MAX_ABSENCE_WAIT: TimeDelta = TimeDelta::seconds(10);

/// `follow` reports a new next step once it has applied for this long, which is longer than a server takes to exit.
pub const NEXT_STEP_DELAY: TimeDelta = TimeDelta::seconds(3);

/// A backup, a schema change or a batch job may block commits for this long before `follow` reports it.
pub const MAX_ROUTINE_STALL: TimeDelta = TimeDelta::seconds(30);

/// `follow` says what a joiner waits for once its start or its state transfer has lasted this long.
pub const SILENT_JOIN: TimeDelta = TimeDelta::minutes(1);

/// A node may be shut down or paused on purpose for this long before `follow` warns. It leaves time for a reboot.
pub const MAX_PLANNED_OPERATION: TimeDelta = TimeDelta::minutes(5);

/// After this time, both status snapshots of `follow --live` are newer than a line. It is three default intervals.
pub const MAX_STATUS_AGE: TimeDelta = TimeDelta::seconds(15);

/// A gap of more than this many seconds between two hits starts a new burst.
pub const MAX_BURST_GAP_SECONDS: i64 = 300;

/// A server that is restarted within this many seconds of its previous start counts as short-lived.
pub const MAX_SHORT_RUN_SECONDS: i64 = 600;

/// The warnings of a starting server precede its start line by milliseconds, which may cross into the next second.
pub const MAX_EARLY_WARNING_SECONDS: i64 = 1;

/// Time must go back by at least this many seconds to count as a clock step, because threads can log slightly out of
/// order.
pub const MIN_CLOCK_STEP_SECONDS: i64 = 10;

/// If a server starts this long after all other logs have ended, its clock may just as well have jumped.
pub const MAX_UNCONFIRMED_GAP: TimeDelta = TimeDelta::days(7);

/// A loser closes its connections as soon as it has the result. A member that leaves later has another reason.
pub const MAX_LEAVE_AFTER_VOTE: TimeDelta = TimeDelta::seconds(10);

/// A repeated connection event gets a new entry after a gap of more than this many seconds.
pub const MAX_DEDUP_GAP_SECONDS: i64 = 60;

/// Periods must overlap by more than this many seconds to count as concurrent. A shorter overlap can be a restart.
pub const OVERLAP_TOLERANCE_SECONDS: i64 = 10;

/// Two shutdown messages within this many seconds refer to the same shutdown.
pub const DUPLICATE_SHUTDOWN_SECONDS: i64 = 2;

/// Members that are suspected at least this far apart were lost one after the other. Members that fail together are
/// suspected within `evs.keepalive_period` and `evs.inactive_check_period`, and timestamps have whole seconds.
pub const SUCCESSIVE_LOSS_GAP: TimeDelta = TimeDelta::seconds(4);

/// The offsets of all time zones are multiples of this.
pub const ZONE_STEP: TimeDelta = TimeDelta::minutes(15);

/// The difference between the zones that are furthest apart, UTC-12 and UTC+14.
pub const MAX_ZONE_DIFFERENCE: TimeDelta = TimeDelta::hours(26);

/// A clock offset within this of a multiple of [`ZONE_STEP`] is a time zone, and the rest is skew. The value is an
/// estimate of how far a clock drifts without synchronization before anyone notices.
pub const MAX_ZONE_SKEW: TimeDelta = TimeDelta::seconds(30);

/// The failure detection timeouts of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EvsTimeouts {
    /// `evs.suspect_timeout`: a member is removed after this much silence if all others agree.
    pub suspect: TimeDelta,
    /// `evs.inactive_timeout`: a member is removed after this much silence in any case.
    pub inactive: TimeDelta,
}

impl EvsTimeouts {
    /// The provider's defaults (`gcomm/src/defaults.cpp`).
    pub const DEFAULT: Self = Self { suspect: TimeDelta::seconds(5), inactive: TimeDelta::seconds(15) };

    /// Returns the timeouts that the node logged at its latest start, or the defaults if the log does not show them.
    pub fn of(log: &Log) -> Self {
        let configured = |fact: LogFact| {
            let seconds = parse_duration_seconds(log.facts.get(fact)?)?;
            // The upper limit keeps date arithmetic from overflowing on hostile input.
            Some(TimeDelta::milliseconds((seconds * 1000.0) as i64).clamp(TimeDelta::zero(), QUIET_PERIOD))
        };
        Self {
            suspect: configured(LogFact::SuspectTimeout).unwrap_or(Self::DEFAULT.suspect),
            inactive: configured(LogFact::InactiveTimeout).unwrap_or(Self::DEFAULT.inactive),
        }
    }

    /// Returns how long after the last line of a fault a node may fail because of it. A failure takes up to three
    /// rounds of view installation (`evs.max_install_timeouts`) after its detection, each within `inactive`.
    pub fn impact_window(self) -> TimeDelta {
        self.inactive.max(Self::DEFAULT.inactive) * 4
    }
}

/// A server that finds its disk full tries again after this time, and blocks commits until then, even if space is freed
/// earlier (`MY_WAIT_FOR_USER_TO_FIX_PANIC` in `include/my_sys.h`).
pub const DISK_FULL_RETRY: TimeDelta = TimeDelta::seconds(60);
