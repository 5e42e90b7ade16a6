//! A point in the history of a cluster, given by a log line.

use chrono::NaiveDateTime;
use galera_rca_log::parse::timestamp::Timestamp;

use crate::burst::{Burst, Hit};
use crate::ids::LogId;
use crate::log::Log;
use crate::process::LinePosition;
use crate::thresholds::CLOCK_SKEW;

/// A log line and its time. Many lines share one second, so lines of the same log are ordered by their position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    pub log: LogId,
    pub position: LinePosition,
    /// The cluster time, or `None` if the line has no timestamp.
    pub at: Option<NaiveDateTime>,
}

/// The first and the last line of a run of lines in one log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    pub first: Moment,
    pub last: Moment,
}

impl Span {
    /// Returns the span of a burst in the log `log`.
    pub fn of_burst(log: LogId, burst: &Burst) -> Self {
        Self { first: Moment::of_hit(log, &burst.first), last: Moment::of_hit(log, burst.last()) }
    }
}

impl Moment {
    /// Returns the moment of a line in `logs[log]`.
    pub fn new(logs: &[Log], log: LogId, position: LinePosition) -> Self {
        Self { log, position, at: logs[log].cluster_time(position.time) }
    }

    /// Returns the moment of a matching line in the log `log`.
    pub fn of_hit(log: LogId, hit: &Hit) -> Self {
        Self { log, position: LinePosition { file: hit.file, line: hit.line, time: hit.time }, at: hit.instant() }
    }

    /// Returns a moment that follows every line of `log`, for a fact that the log does not contain. `at` is the end of
    /// the evidence in cluster time.
    pub(super) fn after_log(log: LogId, at: Option<NaiveDateTime>) -> Self {
        Self { log, position: LinePosition { file: usize::MAX, line: 0, time: None }, at }
    }

    /// Returns whether this moment stands for live evidence rather than a line.
    pub fn is_after_log(self) -> bool {
        self.position.file == usize::MAX
    }

    /// Returns the time of the line as a report shows it. See [`Log::report_time`].
    pub fn report_time(self, logs: &[Log]) -> Option<Timestamp> {
        Some(logs[self.log].report_time(self.position.time?))
    }

    /// Returns whether this line was logged before `other`, or so close to it in another log that the order is unknown.
    /// Lines of different logs without timestamps have no order.
    pub fn may_precede(self, other: Self) -> bool {
        let by_time = self.at.zip(other.at).map(|(own, other)| own - other <= CLOCK_SKEW);
        if self.log != other.log {
            return by_time == Some(true);
        }
        // A log that is embedded in one line of another program's output has a single position.
        if (self.position.file, self.position.line) == (other.position.file, other.position.line) {
            return self.at < other.at;
        }
        // The time matters too, because pasted excerpts can be in any order.
        self.is_above(other) && by_time != Some(false)
    }

    /// Returns whether this line comes before `other` in the same log, whatever their timestamps are.
    pub fn is_above(self, other: Self) -> bool {
        self.log == other.log && (self.position.file, self.position.line) < (other.position.file, other.position.line)
    }
}
