//! Clock alignment: computes the offset to add to each log's timestamps so that all logs use one clock ("cluster
//! time").
//!
//! Nodes print local time, possibly in different zones or from a wrong clock. However, some events happen on all nodes
//! within milliseconds and have the same identifier everywhere, such as a state exchange (its UUID) or a view (its ID).
//! These events are the anchors: the difference between their timestamps is the difference between the clocks. A log
//! that shares no anchor with another log is left uncorrected.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use chrono::{NaiveDateTime, SubsecRound, Timelike};
use smallvec::SmallVec;

use super::union_find::UnionFind;
use crate::clock::{ClockAnchor, ClockCorrection, ClockSegment};
use crate::hash::{HashMap, map_with_capacity};
use crate::time_zone::zone_difference;

/// Changes of the offset up to this many seconds are not treated as a clock step, because timestamps have a resolution
/// of one second and a node may log late.
const STEP_TOLERANCE_SECONDS: f64 = 4.0;

/// Maximum number of logs that a log is paired with per anchor, which avoids quadratic work. The first logs with the
/// anchor are used; they connect all the others.
const MAX_PARTNERS: usize = 32;

/// Computes one correction per log from the logs' anchors. The clock that most logs agree on is the reference.
pub(crate) fn align(logs: &[Vec<&ClockAnchor>]) -> Vec<ClockCorrection> {
    let mut clocks = vec![ClockCorrection::default(); logs.len()];
    if logs.len() < 2 {
        return clocks;
    }
    let overlap = AnchorOverlap::new(logs);
    let (mut sets, mut times) = (UnionFind::new(logs.len()), vec![None; overlap.distinct_anchors]);
    join_by_anchors(logs, &mut sets);
    for group in sets.members().into_iter().filter(|group| group.len() > 1) {
        let Some(&reference) = group.iter().max_by_key(|&&log| (overlap.totals[log], Reverse(log))) else { continue };
        propagate_offsets(logs, &overlap, reference, &mut clocks, &mut times);
        rebase_on_majority(&group, &mut clocks);
    }
    clocks
}

/// Joins the sets of logs that share an anchor, since such logs belong to the same cluster.
pub(crate) fn join_by_anchors(logs: &[Vec<&ClockAnchor>], sets: &mut UnionFind) {
    let mut first_log_by_anchor: HashMap<u64, usize> = HashMap::default();
    // Try the latest anchors first: they are usually enough to join the nodes of a single cluster.
    for limit in [64, usize::MAX] {
        if (1..logs.len()).all(|log| sets.are_joined(0, log)) {
            return;
        }
        for (log, anchors) in logs.iter().enumerate() {
            for anchor in anchors.iter().rev().take(limit) {
                sets.join(log, *first_log_by_anchor.entry(anchor.id).or_insert(log));
            }
        }
    }
}

/// The number of anchors that logs have in common.
struct AnchorOverlap {
    /// For each log, pairs of another log's index and the number of anchors that both share.
    partners: Vec<Vec<(usize, usize)>>,
    /// For each log, the number of shared anchors summed over all other logs.
    totals: Vec<usize>,
    /// For each anchor of each log, a dense index below `distinct_anchors`. Equal anchors have equal indexes.
    anchor_indexes: Vec<Vec<u32>>,
    distinct_anchors: usize,
}

impl AnchorOverlap {
    fn new(logs: &[Vec<&ClockAnchor>]) -> Self {
        let (anchor_indexes, distinct_anchors) = index_anchors(logs);

        let mut partners = vec![Vec::new(); logs.len()];
        // For each anchor: the first logs that contain it, and the total number of logs that do.
        let mut holders: Vec<(SmallVec<u32, 4>, usize)> = vec![Default::default(); distinct_anchors];
        let mut counts = vec![0; logs.len()];
        for (log, indexes) in anchor_indexes.iter().enumerate() {
            let mut new_partners = Vec::new();
            for &number in indexes {
                let (first_logs, log_count) = &mut holders[number as usize];
                for other in first_logs.iter().map(|other| *other as usize) {
                    if counts[other] == 0 {
                        new_partners.push(other);
                    }
                    counts[other] += 1;
                }
                if first_logs.len() < MAX_PARTNERS {
                    first_logs.push(log as u32);
                }
                *log_count += 1;
            }

            for other in new_partners {
                let count = std::mem::take(&mut counts[other]);
                partners[log].push((other, count));
                partners[other].push((log, count));
            }
        }

        let totals = anchor_indexes
            .iter()
            .map(|indexes| indexes.iter().map(|number| holders[*number as usize].1 - 1).sum())
            .collect();
        Self { partners, totals, anchor_indexes, distinct_anchors }
    }
}

/// Returns a dense index for each anchor of each log, and the number of distinct anchors.
fn index_anchors(logs: &[Vec<&ClockAnchor>]) -> (Vec<Vec<u32>>, usize) {
    let mut index_by_id: HashMap<u64, u32> = map_with_capacity(logs.first().map_or(0, Vec::len));
    let mut index_of = |anchor: &&ClockAnchor| {
        let next = index_by_id.len() as u32;
        *index_by_id.entry(anchor.id).or_insert(next)
    };
    let indexes: Vec<Vec<u32>> = logs.iter().map(|anchors| anchors.iter().map(&mut index_of).collect()).collect();
    (indexes, index_by_id.len())
}

/// The anchors of a log and their dense indexes, as parallel slices.
type IndexedAnchors<'a> = (&'a [&'a ClockAnchor], &'a [u32]);

/// Scratch space with one slot per dense anchor index. All slots are `None` between uses.
type AnchorTimes = [Option<NaiveDateTime>];

/// Returns `(own time, other time - own time in seconds)` for each shared anchor, sorted by own time. `clock` is
/// applied to the other log's times first.
fn differences(
    own: IndexedAnchors<'_>,
    other: IndexedAnchors<'_>,
    clock: &ClockCorrection,
    times: &mut AnchorTimes,
) -> Vec<(NaiveDateTime, f64)> {
    for (anchor, &number) in other.0.iter().zip(other.1).rev() {
        times[number as usize] = Some(clock.correct(anchor.time));
    }
    let difference = |(anchor, &number): (&&ClockAnchor, &u32)| {
        let (mut own, mut other) = (anchor.time, times[number as usize]?);
        // garbd logs milliseconds and the server does not. The missing digits are no difference between their clocks.
        if own.nanosecond() == 0 || other.nanosecond() == 0 {
            (own, other) = (own.trunc_subsecs(0), other.trunc_subsecs(0));
        }
        Some((own, if own == other { 0.0 } else { other.signed_duration_since(own).as_seconds_f64() }))
    };
    let mut offsets: Vec<_> = own.0.iter().zip(own.1).filter_map(difference).collect();
    other.1.iter().for_each(|&number| times[number as usize] = None);
    offsets.sort_by(|left, right| left.0.cmp(&right.0).then(left.1.total_cmp(&right.1)));
    offsets
}

/// Computes the offsets of all logs connected to `reference`, always following the pair of logs with the most shared
/// anchor_count next.
fn propagate_offsets(
    logs: &[Vec<&ClockAnchor>],
    overlap: &AnchorOverlap,
    reference: usize,
    clocks: &mut [ClockCorrection],
    times: &mut AnchorTimes,
) {
    let anchor_count = overlap.totals[reference];
    clocks[reference] = ClockCorrection {
        segments: vec![ClockSegment {
            from: NaiveDateTime::MIN,
            offset_seconds: 0.0,
            spread_seconds: 0.0,
            anchor_count,
        }],
    };

    let edges =
        |from: usize| overlap.partners[from].iter().map(move |&(to, count)| (count, Reverse(to), Reverse(from)));
    let mut frontier: BinaryHeap<_> = edges(reference).collect();
    while let Some((_, Reverse(next), Reverse(from))) = frontier.pop() {
        // A log without segments has not been visited yet.
        if clocks[next].segments.is_empty() {
            let [own, other] = [next, from].map(|log| (&*logs[log], &*overlap.anchor_indexes[log]));
            clocks[next] = ClockCorrection { segments: split_at_steps(&differences(own, other, &clocks[from], times)) };
            frontier.extend(edges(next));
        }
    }
}

/// The offsets measured between two clock steps.
struct SegmentSamples {
    from: NaiveDateTime,
    /// Offsets in seconds, in ascending order.
    seconds: Vec<f64>,
}

impl SegmentSamples {
    fn add(&mut self, seconds: f64) {
        let is_before = |sample: &f64| sample.total_cmp(&seconds).is_le();
        // Nearly all offsets are equal, so appending is the common case.
        let index = if self.seconds.last().is_some_and(is_before) {
            self.seconds.len()
        } else {
            self.seconds.partition_point(is_before)
        };
        self.seconds.insert(index, seconds);
    }

    fn median(&self) -> f64 {
        self.seconds.get(self.seconds.len() / 2).copied().unwrap_or(0.0)
    }

    fn to_segment(&self) -> ClockSegment {
        // Equal clocks differ by a second if an event falls on the change of a second.
        let (median, zone) = (self.median(), zone_difference(self.median()) as f64);
        let is_rounding = (median - zone).abs() == 1.0 && self.seconds.contains(&zone);
        let offset_seconds = if is_rounding { zone } else { median };
        let spread_seconds = self.seconds.iter().map(|seconds| (seconds - offset_seconds).abs()).fold(0.0, f64::max);
        ClockSegment { from: self.from, offset_seconds, spread_seconds, anchor_count: self.seconds.len() }
    }
}

/// Splits the measured offsets at each clock step, and returns one segment per part with the median as its offset.
fn split_at_steps(differences: &[(NaiveDateTime, f64)]) -> Vec<ClockSegment> {
    let mut parts: Vec<SegmentSamples> = Vec::new();
    for &(from, seconds) in differences {
        match parts.last_mut() {
            Some(part) if (part.median() - seconds).abs() <= STEP_TOLERANCE_SECONDS => part.add(seconds),
            _ => parts.push(SegmentSamples { from, seconds: vec![seconds] }),
        }
    }
    parts.iter().map(SegmentSamples::to_segment).collect()
}

/// Shifts the group's offsets so that the clock most logs agree on has offset zero, because the reference log may be
/// the one with the wrong clock. In a tie, the clock closest to the reference wins.
fn rebase_on_majority(group: &[usize], clocks: &mut [ClockCorrection]) {
    let last_offset = |log: usize| clocks[log].segments.last().map(|segment| segment.offset_seconds);
    let mut offsets: Vec<f64> = group.iter().filter_map(|&log| last_offset(log)).collect();
    offsets.sort_by(f64::total_cmp);

    let count_agreeing = |offset: f64| {
        offsets.partition_point(|other| other - offset <= STEP_TOLERANCE_SECONDS)
            - offsets.partition_point(|other| other - offset < -STEP_TOLERANCE_SECONDS)
    };
    let best = offsets.iter().map(|&offset| (count_agreeing(offset), offset)).max_by(
        |(left_count, left), (right_count, right)| {
            left_count.cmp(right_count).then(right.abs().total_cmp(&left.abs())).then(right.total_cmp(left))
        },
    );

    let Some((_, majority_offset)) = best else { return };
    for &log in group {
        for segment in &mut clocks[log].segments {
            segment.offset_seconds -= majority_offset;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> NaiveDateTime {
        NaiveDateTime::default() + chrono::TimeDelta::seconds(second)
    }

    fn log(anchors: &[(&str, i64)]) -> Vec<ClockAnchor> {
        anchors
            .iter()
            .map(|&(name, second)| ClockAnchor { id: crate::hash::fingerprint(name), time: at(second) })
            .collect()
    }

    fn aligned(logs: &[Vec<ClockAnchor>]) -> Vec<ClockCorrection> {
        align(&logs.iter().map(|log| log.iter().collect()).collect::<Vec<_>>())
    }

    #[test]
    fn outlier_clock_is_corrected() {
        let right = log(&[("a", 100), ("b", 200), ("c", 300)]);
        let ahead = log(&[("a", 3700), ("b", 3801), ("c", 3900)]);
        let clocks = aligned(&[right.clone(), ahead, right]);
        assert!(clocks[0].segments.iter().all(|segment| segment.offset_seconds == 0.0));
        assert_eq!(clocks[1].correct(at(3750)), at(150));
        assert!(clocks[1].segments[0].spread_seconds <= 1.0);
    }

    #[test]
    fn milliseconds_of_one_log_are_no_offset() {
        let server = log(&[("a", 100), ("b", 200)]);
        let mut arbitrator = server.clone();
        arbitrator.iter_mut().for_each(|anchor| anchor.time += chrono::TimeDelta::milliseconds(600));
        assert!(aligned(&[server.clone(), server, arbitrator]).iter().all(ClockCorrection::is_zero));
    }

    #[test]
    fn clock_step_starts_new_segment() {
        let right = log(&[("a", 100), ("b", 200), ("c", 300), ("d", 400)]);
        let stepped = log(&[("a", 100), ("b", 200), ("c", 3900), ("d", 4000)]);
        let clocks = aligned(&[right.clone(), stepped, right]);
        assert_eq!(clocks[1].segments.len(), 2);
        assert_eq!(clocks[1].correct(at(150)), at(150));
        assert_eq!(clocks[1].correct(at(3950)), at(350));
    }

    #[test]
    fn logs_without_common_anchors_are_not_corrected() {
        let clocks = aligned(&[log(&[("a", 100)]), log(&[("b", 5000)])]);
        assert!(clocks.iter().all(|clock| clock.segments.is_empty()));
    }

    #[test]
    fn constant_offset_of_any_size_is_corrected() {
        let names = ["a", "b", "c", "d"];
        for shift in [-40_000_000, -7200, -3, 3, 86_400] {
            let right = log(&names.map(|name| (name, i64::from(name.as_bytes()[0]) * 60)));
            let wrong = log(&names.map(|name| (name, i64::from(name.as_bytes()[0]) * 60 + shift)));
            let clocks = aligned(&[right.clone(), right, wrong]);
            assert_eq!(clocks[2].correct(at(6000 + shift)), at(6000));
        }
    }
}
