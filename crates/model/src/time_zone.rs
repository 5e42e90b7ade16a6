//! Tells time zones from wrong clocks, and converts the times that a report shows to one zone.
//!
//! MariaDB and garbd print local time without a zone, so a node in another zone looks like a node with a wrong clock.
//! All zones differ by whole quarter hours, and a clock is rarely wrong by just such an amount.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::timestamp::Timestamp;

use super::clock::ClockSegment;
use super::cluster::thresholds::{MAX_ZONE_DIFFERENCE, MAX_ZONE_SKEW, ZONE_STEP};
use super::log::Log;
use crate::facts::LogFact;
use crate::ids::ClusterId;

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

    fn utc_offset(&self) -> Option<i32> {
        self.last_time?.offset
    }

    /// Returns whether the log uses the zone of cluster time at its end.
    fn is_in_reference_zone(&self) -> bool {
        self.clock.segments.last().is_some_and(|segment| zone_difference(segment.offset_seconds) == 0)
    }
}

/// Returns the part of a clock offset that a time zone can explain, or 0 if there is none. Both are in seconds.
fn zone_difference(offset_seconds: f64) -> i64 {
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

/// Corrects the zone of each log that shares no anchor with another, if the envelopes of both show their zones. A short
/// log, as after a rotation, would otherwise seem to be hours older or newer than the rest.
pub(crate) fn align_by_zone(logs: &mut [&mut Log]) {
    let with_zone = logs.iter().filter_map(|log| Some((log.clock.segments.last(), log.local_offset?)));
    let Some((segment, offset)) = with_zone.min_by_key(|(segment, _)| segment.is_none()) else { return };
    let cluster_offset = i64::from(offset) + segment.map_or(0, |segment| zone_difference(segment.offset_seconds));
    for log in logs.iter_mut().filter(|log| log.clock.segments.is_empty()) {
        let Some(offset) = log.local_offset.filter(|offset| i64::from(*offset) != cluster_offset) else { continue };
        let offset_seconds = (cluster_offset - i64::from(offset)) as f64;
        let segment = ClockSegment { from: NaiveDateTime::MIN, offset_seconds, spread_seconds: 0.0, anchor_count: 0 };
        log.clock.segments.push(segment);
    }
}

/// Returns the offsets of a log's clock that its time zone does not explain. `logs` holds all aligned logs, and
/// `has_clock_step` tells whether the timestamps of `log` jump backward.
pub(crate) fn clock_errors(log: &Log, logs: &[&Log], has_clock_step: bool) -> Vec<ClockSegment> {
    let mut segments = log.clock.segments.clone();
    let Some(zone) = segments.first().map(|first| zone_difference(first.offset_seconds)) else { return segments };
    let is_constant = segments.iter().all(|segment| zone_difference(segment.offset_seconds) == zone);
    // Timestamps with a UTC offset have been converted already, so no zone can explain a difference between them.
    let are_both_utc = log.utc_offset().is_some()
        && logs.iter().any(|other| other.is_in_reference_zone() && other.utc_offset().is_some());
    let is_behind_certificate = zone > 0 && log.facts.get(LogFact::RejectedFutureCertificate).is_some();
    if is_constant && !are_both_utc && !has_clock_step && !is_behind_certificate {
        for segment in &mut segments {
            segment.offset_seconds -= zone as f64;
        }
    }
    segments
}

/// Returns the zone of the report for each cluster whose aligned logs use several zones, by cluster index.
pub(crate) fn report_zones(logs: &[Log]) -> BTreeMap<ClusterId, ReportZone> {
    let mut clusters: BTreeMap<ClusterId, Vec<&Log>> = BTreeMap::new();
    for log in logs {
        clusters.entry(log.cluster).or_default().push(log);
    }
    clusters.into_iter().filter_map(|(cluster, logs)| Some((cluster, report_zone(&logs)?))).collect()
}

fn report_zone(logs: &[&Log]) -> Option<ReportZone> {
    let mut segments = logs.iter().flat_map(|log| &log.clock.segments);
    let has_shifted_log = segments.any(|segment| zone_difference(segment.offset_seconds) != 0);
    let mut offsets = logs.iter().filter_map(|log| log.utc_offset());
    let first_offset = offsets.next();
    if !has_shifted_log {
        return offsets.any(|offset| Some(offset) != first_offset).then_some(ReportZone::Utc);
    }
    let references = || logs.iter().filter(|log| log.is_in_reference_zone());
    if references().any(|log| log.utc_offset().is_some()) {
        return Some(ReportZone::Utc);
    }
    references().map(|log| log.name()).min().map(|name| ReportZone::LocalTimeOf(name.to_owned()))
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
