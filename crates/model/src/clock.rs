//! The clock of one log: the events by which it can be compared with other clocks, and the offsets that result.

use chrono::{NaiveDateTime, TimeDelta};

/// An event that several nodes log at the same instant under the same identifier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClockAnchor {
    /// Hash of the identifier.
    pub id: u64,
    /// Time of the event in this log, before correction.
    pub time: NaiveDateTime,
}

/// A period in which a log's clock has a constant offset from cluster time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ClockSegment {
    /// Start of the period, in the log's own time.
    pub from: NaiveDateTime,
    /// Seconds to add to the log's timestamps.
    pub offset_seconds: f64,
    /// Largest deviation of a single anchor from that offset, in seconds.
    pub spread_seconds: f64,
    /// Number of anchors that the offset is based on.
    pub anchor_count: usize,
}

/// The clock offsets of one log, ordered by its own time. Empty if the log shares no anchor with another log.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClockCorrection {
    pub segments: Vec<ClockSegment>,
}

impl ClockCorrection {
    /// Returns the seconds to add to a time of this log. Times before the first segment use that segment's offset.
    pub fn offset_at(&self, time: NaiveDateTime) -> f64 {
        let before = self.segments.iter().rev().find(|segment| segment.from <= time);
        before.or(self.segments.first()).map_or(0.0, |segment| segment.offset_seconds)
    }

    /// Returns whether all offsets are zero, so that no timestamp needs correction.
    pub fn is_zero(&self) -> bool {
        self.segments.iter().all(|segment| segment.offset_seconds == 0.0)
    }

    /// Converts a time of this log to cluster time. Returns it unchanged if the result would overflow.
    pub fn correct(&self, time: NaiveDateTime) -> NaiveDateTime {
        let seconds = self.offset_at(time);
        if seconds == 0.0 {
            return time;
        }
        let milliseconds = (seconds * 1000.0).round() as i64;
        time.checked_add_signed(TimeDelta::milliseconds(milliseconds)).unwrap_or(time)
    }
}
