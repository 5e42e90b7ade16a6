//! Groups the hits (matching lines) of one rule or event into bursts, and keeps a bounded sample of them.
//!
//! A burst ends at a server restart, when any member becomes Synced, or after five minutes without a hit. It therefore
//! never spans two outages.
//!
//! [`Bursts::add`] runs for every matching line, so it and the functions on its usual path are `#[inline(always)]`.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::retain::compaction::{Place, RetentionFactor};
use crate::thresholds::INCIDENT_GAP;
use chrono::NaiveDateTime;
use compact_str::CompactString;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::{Timestamp, seconds_between};

/// Maximum number of bursts kept per match ID and log. The middle of a loop is dropped first, so that a loop displaces
/// neither its own beginning nor earlier incidents. The very first burst is always kept.
const MAX_BURSTS: usize = 20;

/// Number of bursts that are kept at the beginning of a loop.
const LOOP_HEAD: usize = 2;

/// Number of the latest bursts that are always kept.
const LATEST_BURSTS: usize = 8;

/// Maximum number of sample hits kept after the first hit of a burst.
const MAX_SAMPLES: usize = 2;

/// A matching log line, with the text and captured values that a report can show.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Hit {
    /// Index of the file in its log.
    pub file: usize,
    /// 1-based line number in the file.
    pub line: u64,
    /// Timestamp as printed in the log.
    pub time: Option<Timestamp>,
    /// Comparable time: in UTC if the time zone is known, and corrected to cluster time once the clocks are aligned.
    at: Option<NaiveDateTime>,
    /// Text of the line, truncated if it is long.
    pub text: Vec<u8>,
    captures: Option<SharedCaptures>,
    /// How to extract the captures, until [`Bursts::finish`] has done so.
    pending: Option<PendingCaptures>,
}

/// Captured `(name, value)` pairs. They are shared because tens of thousands may be kept, mostly short and equal to
/// earlier ones.
type SharedCaptures = Arc<[(CompactString, CompactString)]>;

/// The source of captures that have not been extracted yet.
///
/// Extraction is deferred because most bursts of a long log are dropped before their captures are needed.
#[derive(Clone, Debug, PartialEq)]
pub enum PendingCaptures {
    /// Run the regex of the signature with this index on the text of the hit.
    Signature(u32),
    /// Read the fields of this event, using the event signature with this index.
    Event(u32, Box<Event>),
}

/// The captures of a new hit, or the way to get them later.
pub enum CaptureSource {
    None,
    /// Already extracted `(name, value)` pairs.
    Ready(Vec<(String, String)>),
    /// To be extracted after the log has been read.
    Deferred(PendingCaptures),
}

/// A hit that borrows its text. The text is copied only if the hit is kept.
#[derive(Clone, Copy, Debug)]
pub struct BorrowedHit<'a> {
    pub file: usize,
    pub line: u64,
    pub time: Option<Timestamp>,
    pub text: &'a [u8],
}

impl BorrowedHit<'_> {
    fn to_hit(self, at: Option<NaiveDateTime>, captures: CaptureSource) -> Hit {
        let mut hit = Hit::default();
        hit.overwrite(self, at, captures);
        hit
    }
}

impl Hit {
    /// Returns the time of the hit in a form that is comparable across logs, or `None` if it has no timestamp.
    pub fn instant(&self) -> Option<NaiveDateTime> {
        self.at
    }

    /// Returns the named regex groups or event fields as `(name, value)` pairs. The last hit of a burst has none.
    pub fn captures(&self) -> &[(CompactString, CompactString)] {
        self.captures.as_deref().unwrap_or_default()
    }

    /// Returns the file index and line number. This orders hits within a log, because its files are in chronological
    /// order.
    pub fn position(&self) -> (usize, u64) {
        (self.file, self.line)
    }

    #[inline(always)]
    fn set_line(&mut self, hit: BorrowedHit<'_>, at: Option<NaiveDateTime>) {
        (self.file, self.line, self.time) = (hit.file, hit.line, hit.time);
        self.at = at;
        // Reuse the buffer only if it wastes little space, because thousands of hits are kept.
        if !(hit.text.len()..hit.text.len() + 64).contains(&self.text.capacity()) {
            self.text = Vec::with_capacity(hit.text.len().next_multiple_of(8));
        }
        self.text.clear();
        self.text.extend_from_slice(hit.text);
    }

    #[inline(always)]
    fn overwrite(&mut self, hit: BorrowedHit<'_>, at: Option<NaiveDateTime>, captures: CaptureSource) {
        self.set_line(hit, at);
        (self.captures, self.pending) = match captures {
            CaptureSource::None => (None, None),
            CaptureSource::Ready(captures) => (compact_captures(&captures), None),
            CaptureSource::Deferred(pending) => (None, Some(pending)),
        };
    }
}

fn compact_captures(captures: &[(String, String)]) -> Option<SharedCaptures> {
    (!captures.is_empty()).then(|| captures.iter().map(|(name, value)| (name.into(), value.into())).collect())
}

/// A run of hits with the same match ID within one server process.
#[derive(Clone, Debug, Default)]
pub struct Burst {
    /// Index of the server process in its log.
    pub process: usize,
    /// Number of matching lines, including those that are not kept.
    pub count: u64,
    pub first: Hit,
    /// The hits that directly follow the first one, if the retention policy keeps samples.
    pub samples: Vec<Hit>,
    /// The latest hit. While `count` is 1, this may be a leftover from a dropped burst.
    last: Option<Box<Hit>>,
    /// The number of hits reached the rule's threshold within the threshold's time window.
    pub meets_threshold: bool,
    /// A startup script printed the last hit just before the next server start, so the burst also belongs to the next
    /// process.
    pub precedes_next_start: bool,
    /// The place of the first hit, or `None` for an event that the cluster model has derived.
    pub place: Option<Place>,
    /// Number of hits in the bursts that were dropped between the previous one and this one.
    pub dropped_before: u64,
    /// Since the previous burst that is kept, the log has only repeated itself, and the hits have never paused for
    /// longer than [`INCIDENT_GAP`].
    pub is_repetition: bool,
}

impl Burst {
    /// Returns whether the log has only repeated itself between two of its bursts.
    pub fn shares_loop(&self, other: &Self) -> bool {
        self.place.zip(other.place).is_some_and(|(own, other)| own.epoch == other.epoch)
    }

    /// Returns whether both bursts belong to the same server process.
    pub fn shares_process(&self, other: &Self) -> bool {
        let precedes = |burst: &Self, next: &Self| burst.precedes_next_start && burst.process + 1 == next.process;
        self.process == other.process || precedes(self, other) || precedes(other, self)
    }

    /// Returns the kept hits in order: the first, the samples and the last.
    pub fn hits(&self) -> impl Iterator<Item = &Hit> {
        let last = (self.count > 1).then(|| self.last());
        std::iter::once(&self.first).chain(&self.samples).chain(last)
    }

    /// Returns the last hit, which is the first one if the burst has only one.
    pub fn last(&self) -> &Hit {
        self.last.as_deref().filter(|_| self.count > 1).unwrap_or(&self.first)
    }

    /// Returns the comparable times of the first and the last hit, or `None` if either has no timestamp.
    pub fn period(&self) -> Option<(NaiveDateTime, NaiveDateTime)> {
        self.first.instant().zip(self.last().instant())
    }

    /// Returns the comparable times of all kept hits, for clock correction.
    pub(crate) fn times_mut(&mut self) -> impl Iterator<Item = &mut Option<NaiveDateTime>> {
        let hits = std::iter::once(&mut self.first).chain(&mut self.samples).chain(self.last.as_deref_mut());
        hits.map(|hit| &mut hit.at)
    }

    /// Adds a further hit. `captures` is called only if the hit is kept as a sample.
    #[inline(always)]
    fn append(
        &mut self,
        hit: BorrowedHit<'_>,
        at: Option<NaiveDateTime>,
        keep_samples: bool,
        captures: impl FnOnce() -> CaptureSource,
    ) {
        // Several signatures of one rule can match the same line, each with its own captures. Count the line only once.
        self.count += u64::from(self.last().position() != (hit.file, hit.line));

        if keep_samples && self.samples.len() < MAX_SAMPLES {
            self.samples.reserve_exact(1);
            self.samples.push(hit.to_hit(at, captures()));
        }

        let text = if keep_samples { hit.text } else { &[] };
        self.last.get_or_insert_default().set_line(BorrowedHit { text, ..hit }, at);
    }

    /// Restarts this burst with a single hit, reusing its allocations.
    #[inline(always)]
    fn reset(&mut self, process: usize, hit: BorrowedHit<'_>, at: Option<NaiveDateTime>, captures: CaptureSource) {
        (self.process, self.count, self.meets_threshold, self.precedes_next_start) = (process, 1, false, false);
        self.first.overwrite(hit, at, captures);
        self.samples.clear();
    }
}

/// Appends the time of a hit to `recent`, and returns whether the last `count` hits fall within `window_seconds`.
fn record_and_check_threshold(
    recent: &mut VecDeque<NaiveDateTime>,
    time: Option<NaiveDateTime>,
    (count, window_seconds): (u32, i64),
) -> bool {
    recent.extend(time);
    while recent.len() > count as usize {
        recent.pop_front();
    }
    let span = recent.back().zip(recent.front()).map(|(last, first)| seconds_between(*first, *last));
    recent.len() >= count as usize && span.is_some_and(|span| span <= window_seconds)
}

/// The bursts of one match ID in one log.
#[derive(Clone, Debug, Default)]
pub struct Bursts {
    pub policy: RetentionPolicy,
    /// Hits were added since the last call of [`Bursts::finish`].
    needs_finish: bool,
    /// The kept bursts in chronological order.
    pub list: Vec<Burst>,
    /// Bursts were dropped to limit memory use.
    pub has_dropped: bool,
    /// No burst before this index is in the middle of a loop.
    searched: usize,
    /// The phase of the latest burst.
    latest_phase: Phase,
    /// Times of the latest hits in the current server process, at most as many as the threshold requires.
    recent_times: VecDeque<NaiveDateTime>,
}

/// A part of a log in which the server does not restart and no member returns to service.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Phase {
    /// Index of the server process in its log.
    pub process: usize,
    /// Number of times that a member has become Synced before.
    pub sync_count: u64,
    /// Number of times that a member was lost before. It ends only the bursts of causes without a threshold, so that two
    /// members that fail one after the other are two findings.
    pub loss_count: u64,
    /// Whether the server has begun to shut down. It then logs a view without quorum, which is no part of an earlier fault.
    pub is_stopping: bool,
}

/// Specifies what is kept of the hits of one match ID.
#[derive(Clone, Copy, Debug, Default)]
pub struct RetentionPolicy {
    /// The hits belong to a rule whose role is `cause`.
    pub is_cause: bool,
    /// The rule's threshold, as a number of hits and a time window in seconds.
    pub threshold: Option<(u32, i64)>,
    /// Keep sample hits and the text of the last hit, in addition to the first hit.
    pub keep_samples: bool,
    /// Keep captured values, so that the report can name them.
    pub keep_captures: bool,
    /// Keep the events around each burst, even if they are repetitions.
    pub needs_events: bool,
    /// Multiplies the number of bursts that are kept.
    pub factor: RetentionFactor,
}

impl Bursts {
    /// Creates an empty list of bursts.
    pub fn new(policy: RetentionPolicy) -> Self {
        Self { policy, ..Self::default() }
    }

    /// Adds a hit to the latest burst, or starts a new burst. `captures` is called only if the captures are kept.
    ///
    /// `time` is the comparable time of the hit, which is the cluster time once the clocks have been aligned. A pause of
    /// more than `max_gap_seconds` starts a new burst.
    #[inline(always)]
    pub(crate) fn add(
        &mut self,
        phase: Phase,
        place: Option<Place>,
        hit: BorrowedHit<'_>,
        time: Option<NaiveDateTime>,
        max_gap_seconds: i64,
        captures: impl FnOnce() -> CaptureSource,
    ) {
        let policy = self.policy;
        self.needs_finish = true;
        let captures = || if policy.keep_captures { captures() } else { CaptureSource::None };

        let is_split_by_losses = policy.is_cause && policy.threshold.is_none();
        let phase = if is_split_by_losses { phase } else { Phase { loss_count: 0, ..phase } };
        let previous_phase = std::mem::replace(&mut self.latest_phase, phase);

        let meets_threshold = match self.latest_mut() {
            Some(burst) if previous_phase == phase && is_within_gap(burst, time, max_gap_seconds) => {
                burst.append(hit, time, policy.keep_samples, captures);
                burst.meets_threshold
            }
            _ => {
                // A threshold window can span gaps between bursts, but not a restart.
                if previous_phase.process != phase.process {
                    self.recent_times.clear();
                }
                self.begin_burst(phase.process, place, hit, time, captures());
                false
            }
        };

        if let Some(threshold) = policy.threshold
            && !meets_threshold
            && record_and_check_threshold(&mut self.recent_times, time, threshold)
            && let Some(burst) = self.latest_mut()
        {
            burst.meets_threshold = true;
        }
    }

    /// Starts a new burst with `hit` in the server process with this index.
    #[inline(always)]
    fn begin_burst(
        &mut self,
        process: usize,
        place: Option<Place>,
        hit: BorrowedHit<'_>,
        time: Option<NaiveDateTime>,
        captures: CaptureSource,
    ) {
        let is_repetition = self.list.last().is_some_and(|last| {
            last.place.zip(place).is_some_and(|(old, new)| old.epoch == new.epoch)
                && is_within_gap(last, time, INCIDENT_GAP.num_seconds())
        });

        let burst = self.allocate_burst();
        burst.reset(process, hit, time, captures);
        burst.place = place;
        burst.is_repetition = is_repetition;
        burst.dropped_before = 0;
    }

    /// Returns whether bursts were dropped from the period in which `other`, a burst of the same log, began.
    pub fn has_dropped_around(&self, other: &Burst) -> bool {
        let began = other.first.instant();
        self.has_dropped
            && self.list.array_windows().any(|[before, after]| {
                after.dropped_before > 0 && before.last().instant() < began && began < after.first.instant()
            })
    }

    /// Sets the time of the latest burst's hits on line `line`. Used for a line without a timestamp that takes the time
    /// of a later line.
    pub(crate) fn set_latest_time(&mut self, line: u64, time: Timestamp) {
        let Some(burst) = self.latest_mut() else { return };
        let hits = std::iter::once(&mut burst.first).chain(&mut burst.samples).chain(burst.last.as_deref_mut());
        for hit in hits.filter(|hit| hit.line == line) {
            (hit.time, hit.at) = (Some(time), Some(time.utc_or_local()));
        }
    }

    /// Marks the latest burst as also belonging to the server process that is starting now.
    pub(crate) fn mark_precedes_next_start(&mut self) {
        if let Some(burst) = self.latest_mut() {
            burst.precedes_next_start = true;
        }
    }

    #[inline(always)]
    pub(crate) fn latest_mut(&mut self) -> Option<&mut Burst> {
        self.list.last_mut()
    }

    /// Returns the slot for a new burst, which reuses the buffers of a dropped one if there is one.
    #[inline(always)]
    fn allocate_burst(&mut self) -> &mut Burst {
        let count = self.list.len();
        let max_bursts = self.policy.factor.times(MAX_BURSTS);
        // A loop keeps no more than the normal number of bursts, even if the list has room.
        let is_long_loop =
            count > MAX_BURSTS && self.list[count - MAX_BURSTS..].iter().all(|burst| burst.is_repetition);

        let burst = if is_long_loop {
            self.remove_burst(count - MAX_BURSTS + LOOP_HEAD)
        } else if count < max_bursts {
            self.reserve_slot(max_bursts);
            Burst::default()
        } else if let Some(index) = self.find_middle_of_loop() {
            self.remove_burst(index)
        } else {
            self.remove_oldest_bursts()
        };

        let index = self.list.len();
        self.list.push(burst);
        &mut self.list[index]
    }

    /// Makes room for another burst in a list that has fewer than `max_bursts`.
    ///
    /// Spare capacity would add up over hundreds of match IDs, so only a short list doubles. A longer one grows by
    /// [`MAX_BURSTS`] or by a quarter, whichever is more.
    #[inline(always)]
    fn reserve_slot(&mut self, max_bursts: usize) {
        let count = self.list.len();
        if count == self.list.capacity() {
            let growth = if count < MAX_BURSTS { count.max(1) } else { MAX_BURSTS.max(count / 4) };
            self.list.reserve_exact(growth.min(max_bursts - count));
        }
    }

    /// Removes the oldest bursts after the very first, counts their hits, and returns one of them for reuse.
    #[inline(always)]
    fn remove_oldest_bursts(&mut self) -> Burst {
        // The burst at index 0 is always kept.
        const OLDEST: usize = 1;

        // A long list drops several bursts at once, because all others have to be moved.
        let batch_size = self.policy.factor.times(1);
        let rest_of_batch = OLDEST + 1..OLDEST + batch_size;
        self.searched = self.searched.saturating_sub(rest_of_batch.len());
        let hits: u64 = self.list.drain(rest_of_batch).map(|burst| burst.dropped_before + burst.count).sum();

        // `remove_burst` passes both values on to the next burst that is kept.
        self.list[OLDEST].dropped_before += hits;
        self.list[OLDEST].is_repetition = false;
        self.remove_burst(OLDEST)
    }

    /// Returns the index of the oldest burst that is neither among the first of its loop nor the last.
    fn find_middle_of_loop(&mut self) -> Option<usize> {
        let end = self.list.len() - LATEST_BURSTS;
        let is_in_middle = |index: &usize| self.list[index - LOOP_HEAD].shares_loop(&self.list[index + 1]);
        let found = (self.searched.max(LOOP_HEAD)..end).find(is_in_middle);
        self.searched = found.unwrap_or(end);
        found
    }

    /// Removes a burst other than the last, and counts its hits.
    fn remove_burst(&mut self, index: usize) -> Burst {
        let burst = self.list.remove(index);
        self.has_dropped = true;
        self.searched -= usize::from(index < self.searched);
        self.list[index].dropped_before += burst.dropped_before + burst.count;
        self.list[index].is_repetition &= burst.is_repetition;
        burst
    }

    /// Returns whether no hit was added since the last call of [`Bursts::finish`].
    pub fn is_finished(&self) -> bool {
        !self.needs_finish
    }

    /// Extracts deferred captures by calling `captures` with the text of each hit.
    pub fn finish(&mut self, mut captures: impl FnMut(PendingCaptures, &[u8]) -> Vec<(String, String)>) {
        self.needs_finish = false;
        let mut interned: Vec<Option<SharedCaptures>> = Vec::new();
        for burst in &mut self.list {
            // Free buffers that were kept only for reuse, to lower memory use during the analysis.
            burst.last.take_if(|_| burst.count < 2);
            burst.samples.shrink_to_fit();
            for hit in std::iter::once(&mut burst.first).chain(&mut burst.samples) {
                let Some(pending) = hit.pending.take() else { continue };
                let values = compact_captures(&captures(pending, &hit.text));
                hit.captures = interned.iter().find(|existing| **existing == values).cloned().unwrap_or(values);
                interned.push(hit.captures.clone());
            }
        }
    }
}

/// Returns whether a hit at `time` is within `seconds` of the burst's last hit. A missing time counts as close.
#[inline(always)]
fn is_within_gap(burst: &Burst, time: Option<NaiveDateTime>, seconds: i64) -> bool {
    burst.last().instant().zip(time).is_none_or(|(before, now)| seconds_between(before, now).abs() <= seconds)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hit_at(line: u64, kiloseconds: i64) -> BorrowedHit<'static> {
        let time = NaiveDateTime::default() + chrono::TimeDelta::seconds(kiloseconds * 1_000);
        BorrowedHit { file: 0, line, time: Some(Timestamp::local(time)), text: b"text" }
    }

    /// Builds finished bursts from `(line number, time in thousands of seconds)` pairs.
    fn bursts_from(hits: impl IntoIterator<Item = (u64, i64)>, samples: bool) -> Bursts {
        let mut bursts = Bursts::new(RetentionPolicy {
            keep_samples: samples,
            keep_captures: samples,
            ..RetentionPolicy::default()
        });
        for (line, kiloseconds) in hits {
            let hit = hit_at(line, kiloseconds);
            bursts.add(
                Phase::default(),
                Some(Place { step: line, epoch: line }),
                hit,
                hit.time.map(|time| time.time),
                300,
                || CaptureSource::Deferred(PendingCaptures::Signature(7)),
            );
        }
        bursts.finish(|signal, text| vec![(format!("{signal:?}"), String::from_utf8_lossy(text).into_owned())]);
        bursts
    }

    #[test]
    fn first_and_latest_bursts_are_kept_in_order() {
        let max = MAX_BURSTS as u64;
        for hits in [1, 2, max - 1, max, max + 1, 2 * max - 2, 2 * max - 1, 2 * max, 150] {
            let bursts = bursts_from((1..=hits).zip(1..), true);
            let lines: Vec<u64> = bursts.list.iter().map(|burst| burst.first.line).collect();
            let kept = hits.min(max);
            assert_eq!(lines, std::iter::once(1).chain(hits - kept + 2..=hits).collect::<Vec<_>>());
            assert_eq!(bursts.list.iter().map(|burst| burst.dropped_before).sum::<u64>(), hits - kept);
        }
    }

    #[test]
    fn loops_keep_their_ends_and_displace_no_earlier_burst() {
        let mut bursts = Bursts::default();
        for line in 1..=900 {
            let epoch = if line <= 5 { line } else { 6 + line / 500 };
            let (hit, place) = (hit_at(line, line as i64), Some(Place { step: line, epoch }));
            bursts.add(Phase::default(), place, hit, hit.time.map(|time| time.time), 300, || CaptureSource::None);
        }
        let lines = Vec::from_iter(bursts.list.iter().map(|burst| burst.first.line));
        assert_eq!(lines, Vec::from_iter((1..=7).chain(499..=501).chain(891..=900)));
    }

    #[test]
    fn hits_without_gap_form_one_burst() {
        let bursts = bursts_from([(1, 1), (2, 1), (3, 1), (4, 1), (9, 9)], true);
        let counts: Vec<u64> = bursts.list.iter().map(|burst| burst.count).collect();
        assert_eq!(counts, [4, 1]);
        assert_eq!(bursts.list[0].hits().count(), 4);
    }

    #[test]
    fn line_matched_twice_counts_once_and_keeps_all_captures() {
        let bursts = bursts_from([(1, 1), (1, 1), (2, 1)], true);
        assert_eq!(bursts.list[0].count, 2);
        assert_eq!(bursts.list[0].samples.iter().map(|hit| hit.captures().len()).collect::<Vec<_>>(), [1, 1]);
    }

    #[test]
    fn finish_extracts_captures_only_for_reported_hits() {
        let captures = |samples| {
            bursts_from((1..=4).zip([1; 4]), samples).list[0].hits().map(|hit| hit.captures().len()).collect::<Vec<_>>()
        };
        assert_eq!(captures(true), [1, 1, 1, 0]);
        assert_eq!(captures(false), [0, 0]);
    }
}
