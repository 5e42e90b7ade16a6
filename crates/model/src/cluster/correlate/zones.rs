//! Compares the time zones of logs: it tells a zone from a wrong clock, and chooses the zone of the report.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};

use crate::clock::ClockSegment;
use crate::facts::LogFact;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::time_zone::{ReportZone, zone_difference};

/// Corrects the zone of each log that shares no anchor with another, if the envelopes of both show their zones. A short
/// log, as after a rotation, would otherwise seem to be hours older or newer than the rest.
pub(crate) fn align_by_zone(logs: &mut [&mut Log]) {
    let with_zone = logs.iter().filter_map(|log| Some((log.clock.segments.last(), local_offset(log)?)));
    let Some((segment, offset)) = with_zone.min_by_key(|(segment, _)| segment.is_none()) else { return };
    let cluster_offset = i64::from(offset) + segment.map_or(0, |segment| zone_difference(segment.offset_seconds));
    for log in logs.iter_mut().filter(|log| log.clock.segments.is_empty()) {
        let Some(offset) = local_offset(log).filter(|offset| i64::from(*offset) != cluster_offset) else { continue };
        let offset_seconds = (cluster_offset - i64::from(offset)) as f64;
        let segment = ClockSegment { from: NaiveDateTime::MIN, offset_seconds, spread_seconds: 0.0, anchor_count: 0 };
        log.clock.segments.push(segment);
    }
}

/// Returns the offset of the server's local time from UTC in seconds. A journal in UTC may have been converted, so it shows
/// the zone only if the error log beside it ends at about the same time.
fn local_offset(log: &Log) -> Option<i32> {
    /// The zones that are nearest to UTC differ from it by an hour.
    const TOLERANCE: TimeDelta = TimeDelta::minutes(30);
    let end_of = |is_journal| {
        let files = log.files.iter().filter(|file| file.host.is_some() == is_journal);
        files.filter_map(|file| Some(file.last_time?.time)).max()
    };
    let do_ends_agree = end_of(true).zip(end_of(false)).is_some_and(|(journal, own)| (journal - own).abs() < TOLERANCE);
    log.local_offset.or((log.has_utc_journal && do_ends_agree).then_some(0))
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
