//! Decides when `follow` repeats its analysis, which is where nearly all of its CPU time goes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Each analysis postpones the next by this multiple of its duration, so that a busy log uses at most about a fifth of
/// a CPU.
const THROTTLE_FACTOR: u32 = 5;

/// Up to this much idle time is credited against the throttle. The last lines of a failing server arrive in a rush and
/// must be analyzed without delay.
const MAX_IDLE_CREDIT: Duration = Duration::from_secs(1);

/// The shortest and the longest time for which harmless lines stay unanalyzed.
const MIN_HARMLESS_DELAY: Duration = Duration::from_secs(10);
const MAX_HARMLESS_DELAY: Duration = Duration::from_secs(60);

/// The time for which the repetitions of a reported warning stay unanalyzed. A longer pause ends their burst.
const REPETITION_DELAY: Duration = Duration::from_secs(5);

/// What has changed since the latest analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InputChange {
    None,
    /// The new lines show only that time has passed, which some rules wait for.
    Harmless,
    /// The new lines only extend the burst of a warning that has been reported.
    Repetition,
    Relevant,
}

/// The warnings that one log is repeating: the rule id of each, and when it was last read.
#[derive(Default)]
pub(crate) struct WarningBursts(BTreeMap<String, Instant>);

impl WarningBursts {
    /// Records new lines of the log, and returns what they change. `warnings` is the result of `Session::only_warnings`.
    /// A rule that is not in `reported` may reach its threshold with any line.
    pub(crate) fn record(
        &mut self,
        warnings: Option<BTreeSet<&str>>,
        reported: &BTreeSet<&str>,
        now: Instant,
    ) -> InputChange {
        let Some(warnings) = warnings else {
            self.0.clear();
            return InputChange::Relevant;
        };
        let mut change = InputChange::Harmless;
        for rule in warnings {
            let previous = self.0.insert(rule.to_owned(), now);
            let is_repeated = reported.contains(rule) && previous.is_some_and(|at| now - at <= REPETITION_DELAY);
            change = change.max(if is_repeated { InputChange::Repetition } else { InputChange::Relevant });
        }
        change
    }
}

/// The times of the analyses.
pub(crate) struct AnalysisSchedule {
    change: InputChange,
    /// When the first change after the latest analysis happened.
    changed_at: Instant,
    last_relevant_change: Instant,
    /// The earliest time for the next analysis; see [`THROTTLE_FACTOR`].
    earliest: Instant,
}

impl AnalysisSchedule {
    /// Creates a schedule in which an analysis is due.
    pub(crate) fn new(now: Instant) -> Self {
        Self { change: InputChange::Relevant, changed_at: now, last_relevant_change: now, earliest: now }
    }

    pub(crate) fn record_change(&mut self, change: InputChange, now: Instant) {
        if self.change == InputChange::None {
            self.changed_at = now;
        }
        if change == InputChange::Relevant {
            self.last_relevant_change = now;
        }
        self.change = self.change.max(change);
    }

    /// Returns whether the latest analysis may be wrong, and not merely old.
    pub(crate) fn is_stale(&self) -> bool {
        self.change == InputChange::Relevant
    }

    /// Returns when the next analysis is due, or `None` if nothing has changed. The rules that wait do so for up to a
    /// minute after a relevant line, so the delay for harmless lines grows with the time since then.
    pub(crate) fn due(&self) -> Option<Instant> {
        let quiet = self.changed_at.saturating_duration_since(self.last_relevant_change);
        match self.change {
            InputChange::None => None,
            InputChange::Harmless => {
                Some(self.earliest.max(self.changed_at + quiet.clamp(MIN_HARMLESS_DELAY, MAX_HARMLESS_DELAY)))
            }
            InputChange::Repetition => Some(self.earliest.max(self.changed_at + REPETITION_DELAY)),
            InputChange::Relevant => Some(self.earliest),
        }
    }

    pub(crate) fn record_analysis(&mut self, started: Instant, duration: Duration) {
        let credit_start = started.checked_sub(MAX_IDLE_CREDIT).unwrap_or(started);
        let throttled = self.earliest.max(credit_start) + duration * THROTTLE_FACTOR;
        // On an overloaded host, most of the duration is spent waiting for a CPU, and that must not delay a report further.
        self.earliest = throttled.min(started + duration + duration.max(MAX_IDLE_CREDIT));
        self.change = InputChange::None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn harmless_lines_are_analyzed_on_a_timer_and_other_lines_at_once() {
        let start = Instant::now();
        let mut schedule = AnalysisSchedule::new(start);
        let mut analyses = Vec::new();
        for second in 0..=300 {
            let now = start + Duration::from_secs(second);
            schedule.record_change(if second == 300 { InputChange::Relevant } else { InputChange::Harmless }, now);
            if schedule.due().is_some_and(|due| due <= now) {
                schedule.record_analysis(now, Duration::from_millis(10));
                analyses.push(second);
            }
        }
        assert_eq!(analyses, [0, 11, 24, 50, 102, 163, 224, 285, 300]);
        assert_eq!(schedule.due(), None);
    }

    #[test]
    fn warning_is_analyzed_at_once_until_it_is_reported_and_then_on_a_timer() {
        let start = Instant::now();
        let (mut schedule, mut bursts) = (AnalysisSchedule::new(start), WarningBursts::default());
        let mut analyses = Vec::new();
        // The warning is reported after second 2, a view is logged at second 16, and a new burst begins at second 40.
        for second in (0..=17).chain([40, 41]) {
            let now = start + Duration::from_secs(second);
            let reported = BTreeSet::from_iter((second > 2).then_some("connections-exhausted"));
            let warnings = (second != 16).then(|| BTreeSet::from(["connections-exhausted"]));
            schedule.record_change(bursts.record(warnings, &reported, now), now);
            if schedule.due().is_some_and(|due| due <= now) {
                schedule.record_analysis(now, Duration::from_millis(10));
                analyses.push(second);
            }
        }
        assert_eq!(analyses, [0, 1, 2, 8, 14, 16, 17, 40]);
    }
}
