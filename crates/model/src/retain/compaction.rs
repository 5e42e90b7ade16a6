//! Bounds the memory for the history of a log without dropping what is still true.
//!
//! Records are not dropped by age. What is left out is a cycle: a part of the log that ends in the state in which it
//! began, and in which the history of the data neither forks nor merges. Only a log with too many forks has a gap. See
//! `docs/internals/model.md`.

mod compactor;
mod cycles;
mod steps;

use std::ops::Range;

use chrono::NaiveDateTime;
pub(crate) use compactor::Compactor;
use galera_rca_log::parse::timestamp::Timestamp;

/// The number of a timeline event in its log, counted from 1. It includes the events that are not kept.
pub(crate) type StepNumber = u64;

/// Where in the history of its log a line is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The latest timeline event up to the line.
    pub step: StepNumber,
    /// Two lines have the same epoch if the log has only repeated itself between them.
    pub epoch: u64,
}

/// What an [`Omission`] contains, in the order of how much is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum OmissionKind {
    /// Cycles in which no member entered or left service, such as failed starts, failed transfers and backups.
    Repetitions,
    /// Outages that are over, and after which the same members continued the same history.
    Outages,
    /// Anything may have happened.
    Gap,
}

/// A part of a log whose events are not kept.
#[derive(Clone, Debug)]
pub(crate) struct Omission {
    pub kind: OmissionKind,
    pub steps: Range<StepNumber>,
    /// The time of the first omitted event, by the log's own clock.
    pub from: Option<NaiveDateTime>,
    /// The time of the next event that is kept.
    pub to: Option<NaiveDateTime>,
    /// The `conf_id` of the node's latest primary view at both ends.
    pub view_numbers: (i64, i64),
}

/// The parts of one log that are not kept.
#[derive(Clone, Debug, Default)]
pub struct Omissions {
    /// Sorted, and never adjacent.
    list: Vec<Omission>,
    /// The step and the time from which omitted outages keep their processes and views. These are much smaller than the
    /// events, and suffice to list the incidents.
    states_from: (StepNumber, Option<NaiveDateTime>),
}

impl Omissions {
    /// Adds an omission, and merges it with those that it contains or touches.
    pub(crate) fn add(&mut self, mut new: Omission) {
        let start = self.list.partition_point(|old| old.steps.end < new.steps.start);
        let end = self.list.partition_point(|old| old.steps.start <= new.steps.end);
        for old in self.list.drain(start..end) {
            new.kind = new.kind.max(old.kind);
            if old.steps.start < new.steps.start {
                (new.steps.start, new.from, new.view_numbers.0) = (old.steps.start, old.from, old.view_numbers.0);
            }
            if old.steps.end > new.steps.end {
                (new.steps.end, new.to, new.view_numbers.1) = (old.steps.end, old.to, old.view_numbers.1);
            }
        }
        self.list.insert(start, new);
    }

    fn forget_states_before(&mut self, step: StepNumber, time: Option<Timestamp>) {
        self.states_from = self.states_from.max((step, time.map(|time| time.utc_or_local())));
    }

    fn has_repetitions(&self) -> bool {
        self.list.iter().any(|omission| omission.kind == OmissionKind::Repetitions)
    }

    /// Returns whether a period of the log lies strictly within omitted repetitions.
    fn repeats_throughout(&self, first: Option<Timestamp>, last: Option<Timestamp>) -> bool {
        self.at(first.map(|time| time.utc_or_local())).is_some_and(|omission| {
            omission.kind == OmissionKind::Repetitions && last.map(|time| time.utc_or_local()) < omission.to
        })
    }

    fn at(&self, time: Option<NaiveDateTime>) -> Option<&Omission> {
        self.list.iter().find(|omission| omission.from.is_some() && omission.from < time && time < omission.to)
    }

    /// Returns whether the log is kept in full.
    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the omission that contains a step.
    #[inline]
    pub(crate) fn containing(&self, step: StepNumber) -> Option<&Omission> {
        let index = self.list.partition_point(|omission| omission.steps.end <= step);
        self.list.get(index).filter(|omission| omission.steps.start <= step)
    }

    /// Returns the omission that ends directly before a step that is kept.
    pub(crate) fn before(&self, step: StepNumber) -> Option<&Omission> {
        self.containing(step.saturating_sub(1))
    }

    /// Returns whether these steps are within one omission that does not keep their processes and views.
    #[inline]
    pub(crate) fn hides_states_of(&self, steps: Range<StepNumber>) -> bool {
        self.containing(steps.start).is_some_and(|omission| {
            steps.end <= omission.steps.end
                && (omission.kind == OmissionKind::Repetitions || steps.end <= self.states_from.0)
        })
    }

    /// Returns whether server processes may have been left out at a time of this log.
    pub(crate) fn may_hide_process_at(&self, time: Option<Timestamp>) -> bool {
        !self.is_empty() && time.is_none_or(|time| self.at(Some(time.utc_or_local())).is_some())
    }

    /// Iterates over the periods whose outages are not kept, by the log's own clock.
    pub(crate) fn periods_without_states(&self) -> impl Iterator<Item = Range<NaiveDateTime>> {
        let (step, time) = self.states_from;
        let old = self.list.iter().take_while(move |omission| omission.steps.start < step);
        old.filter(|omission| omission.kind != OmissionKind::Repetitions)
            .filter_map(move |omission| Some(omission.from?..omission.to.min(time)?))
    }
}

/// The factor by which the limits on bursts, server processes, views and identities are multiplied. The default is 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetentionFactor(usize);

impl RetentionFactor {
    /// Enough for the latest incidents.
    pub const NORMAL: Self = Self(1);
    /// Enough for about a hundred incidents.
    pub const MEDIUM_HISTORY: Self = Self(5);
    /// Enough for about a thousand incidents.
    pub const LONG_HISTORY: Self = Self(50);

    /// Returns the number of records to keep in place of the normal `limit`.
    pub(crate) const fn times(self, limit: usize) -> usize {
        self.0 * limit
    }
}

impl Default for RetentionFactor {
    fn default() -> Self {
        Self::NORMAL
    }
}
