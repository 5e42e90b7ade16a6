//! Decides when `follow` repeats its analysis, which is where nearly all of its CPU time goes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use galera_rca_rules::table::MatchId;
use galera_rca_session::MessageKind;

/// Each analysis postpones the next by this multiple of its duration, so that a busy log uses at most about a fifth of
/// a CPU.
const THROTTLE_FACTOR: u32 = 5;

/// Up to this much idle time is credited against the throttle. The last lines of a failing server arrive in a rush and
/// must be analyzed without delay.
const MAX_IDLE_CREDIT: Duration = Duration::from_secs(1);

/// The shortest and the longest time for which harmless lines stay unanalyzed.
const MIN_HARMLESS_DELAY: Duration = Duration::from_secs(10);
const MAX_HARMLESS_DELAY: Duration = Duration::from_secs(60);

/// The time for which the repetitions of a settled rule stay unanalyzed. A longer pause ends their burst.
const REPETITION_DELAY: Duration = Duration::from_secs(5);

/// What has changed since the latest analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum InputChange {
    None,
    /// The new lines show only that time has passed, which some rules wait for.
    Harmless,
    /// The new lines only extend the bursts of settled rules; see `SettledRules`.
    Repetition,
    Relevant,
}

/// The messages that the inputs are repeating.
#[derive(Default)]
pub(crate) struct RepeatedMessages {
    /// When each input last had a message of each kind, if that was within [`REPETITION_DELAY`].
    last_reads: BTreeMap<(String, MessageKind), Instant>,
    /// When any input last had a line that was neither harmless nor a repetition.
    last_new_message: Option<Instant>,
}

impl RepeatedMessages {
    /// Records new lines of `input`, and returns what they change. `kinds` comes from `Session::repeatable_messages`. A
    /// rule that is not settled may reach its threshold with any line.
    pub(crate) fn record(
        &mut self,
        input: &str,
        kinds: Option<BTreeSet<MessageKind>>,
        is_settled: impl Fn(MatchId) -> bool,
        now: Instant,
    ) -> InputChange {
        let Some(kinds) = kinds else {
            self.last_new_message = Some(now);
            return InputChange::Relevant;
        };
        self.last_reads.retain(|_, read| now - *read <= REPETITION_DELAY);

        let mut change = InputChange::Harmless;
        for kind in kinds {
            let rule = kind.rule;
            let previous = self.last_reads.insert((input.to_owned(), kind), now);
            if previous.is_none() {
                self.last_new_message = Some(now);
            }

            // The first repetition after a new message can meet a condition of that message's rule, or show that a fault
            // has outlasted a recovery.
            let can_wait = previous > self.last_new_message && is_settled(rule);
            change = change.max(if can_wait { InputChange::Repetition } else { InputChange::Relevant });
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

    /// Returns the result for lines that match one rule and name `node`.
    fn message(rule: usize, node: &str) -> Option<BTreeSet<MessageKind>> {
        Some(BTreeSet::from([MessageKind { rule: MatchId::new(rule), named_nodes: vec![node.to_owned()] }]))
    }

    #[test]
    fn message_is_analyzed_at_once_until_it_is_reported_and_then_on_a_timer() {
        let start = Instant::now();
        let (mut schedule, mut repeated) = (AnalysisSchedule::new(start), RepeatedMessages::default());
        let mut analyses = Vec::new();
        // The message is reported after second 2, a view is logged at second 16, and a new burst begins at second 40.
        for second in (0..=17).chain(40..=42) {
            let now = start + Duration::from_secs(second);
            let kinds = if second == 16 { None } else { message(0, "db2") };
            schedule.record_change(repeated.record("db1.log", kinds, |_| second > 2, now), now);
            if schedule.due().is_some_and(|due| due <= now) {
                schedule.record_analysis(now, Duration::from_millis(10));
                analyses.push(second);
            }
        }
        assert_eq!(analyses, [0, 1, 2, 8, 14, 16, 17, 40, 41]);
    }

    #[test]
    fn new_message_and_the_next_repetition_are_analyzed_at_once() {
        use InputChange::{Relevant, Repetition};

        for (case, input, kinds) in [
            ("another rule", "db1.log", message(1, "db2")),
            ("another named node", "db1.log", message(0, "db3")),
            ("another log", "db3.log", message(0, "db2")),
            ("a view in another log", "db3.log", None),
        ] {
            let (start, mut repeated) = (Instant::now(), RepeatedMessages::default());
            let mut read = |second, input: &str, kinds| {
                repeated.record(input, kinds, |_| true, start + Duration::from_secs(second))
            };

            let before = [0, 1, 2].map(|second| read(second, "db1.log", message(0, "db2")));
            assert_eq!(before, [Relevant, Relevant, Repetition], "{case}");
            assert_eq!(read(3, input, kinds), Relevant, "{case}");
            let after = [4, 5].map(|second| read(second, "db1.log", message(0, "db2")));
            assert_eq!(after, [Relevant, Repetition], "{case}");
        }
    }

    #[test]
    fn two_logs_with_repetitions_are_analyzed_on_one_timer() {
        let start = Instant::now();
        let (mut schedule, mut repeated) = (AnalysisSchedule::new(start), RepeatedMessages::default());
        let mut analyses = Vec::new();
        for second in 0..=20 {
            let now = start + Duration::from_secs(second);
            for (rule, input) in ["db1.log", "db2.log"].into_iter().enumerate() {
                schedule.record_change(repeated.record(input, message(rule, "db3"), |_| true, now), now);
            }
            if schedule.due().is_some_and(|due| due <= now) {
                schedule.record_analysis(now, Duration::from_millis(10));
                analyses.push(second);
            }
        }
        assert_eq!(analyses, [0, 1, 7, 13, 19]);
    }
}
