//! Decides when `follow` repeats its analysis, which is where nearly all of its CPU time goes.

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

/// What has changed since the latest analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InputChange {
    None,
    /// The new lines show only that time has passed, which some rules wait for.
    Harmless,
    Relevant,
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
}
