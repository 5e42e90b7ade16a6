//! Converts the times of one log to the zone that a report shows.
//!
//! MariaDB and garbd print local time without a zone, so a node in another zone looks like a node with a wrong clock.
//! All zones differ by whole quarter hours, and a clock is rarely wrong by just such an amount.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::timestamp::Timestamp;

use super::log::Log;
use crate::thresholds::{MAX_ZONE_DIFFERENCE, MAX_ZONE_SKEW, ZONE_STEP};

/// The zone in which a report shows the times of logs that were written in several zones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReportZone {
    Utc,
    /// The local time of the node with this name. Its log does not say which zone that is.
    LocalTimeOf(String),
}

impl Log {
    /// Converts a timestamp of this log to the zone of the report. It is returned as printed if all logs of the cluster
    /// use one zone. Unlike [`Self::cluster_time`], this does not correct a wrong clock.
    pub fn report_time(&self, printed: Timestamp) -> Timestamp {
        let Some(zone) = &self.report_zone else { return printed };
        let time = printed.utc_or_local();
        let shift = TimeDelta::seconds(zone_difference(self.clock.offset_at(time)));
        let offset = (*zone == ReportZone::Utc).then_some(0);
        Timestamp { time: time.checked_add_signed(shift).unwrap_or(time), offset }
    }

    /// Returns the time of the last line in UTC, or in cluster time if the log does not show its zone.
    pub fn utc_end_time(&self) -> Option<NaiveDateTime> {
        let last = self.last_time?;
        match last.offset.or(self.local_offset) {
            Some(offset) => Some(Timestamp { offset: Some(offset), ..last }.utc_or_local()),
            None => self.end_time(),
        }
    }

    pub(crate) fn utc_offset(&self) -> Option<i32> {
        self.last_time?.offset
    }

    /// Returns whether the log uses the zone of cluster time at its end.
    pub(crate) fn is_in_reference_zone(&self) -> bool {
        self.clock.segments.last().is_some_and(|segment| zone_difference(segment.offset_seconds) == 0)
    }
}

/// Returns the part of a clock offset that a time zone can explain, or 0 if there is none. Both are in seconds.
pub(crate) fn zone_difference(offset_seconds: f64) -> i64 {
    let step = ZONE_STEP.as_seconds_f64();
    let nearest = (offset_seconds / step).round() * step;
    let is_zone = nearest.abs() <= MAX_ZONE_DIFFERENCE.as_seconds_f64()
        && (offset_seconds - nearest).abs() <= MAX_ZONE_SKEW.as_seconds_f64();
    if is_zone { nearest as i64 } else { 0 }
}

/// Returns the UTC offset of a zone whose local time is about this many seconds ahead of UTC, if there is such a zone.
pub(crate) fn zone_offset(seconds: i64) -> Option<i32> {
    let zone = zone_difference(seconds as f64);
    i32::try_from(zone).ok().filter(|_| (seconds - zone).abs() <= MAX_ZONE_SKEW.num_seconds())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_quarter_hours_up_to_26_hours_are_zones() {
        for (offset, zone) in [(3600.0, 3600), (-20_700.6, -20_700), (93_600.0, 93_600), (907.0, 900)] {
            assert_eq!(zone_difference(offset), zone);
        }
        for offset in [0.4, 300.0, 4000.0, 94_500.0, -34_560_000.0] {
            assert_eq!(zone_difference(offset), 0);
        }
    }
}
