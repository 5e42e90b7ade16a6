//! Recognizes a fault that keeps returning, although its node has recovered each time.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_model::thresholds::{INCIDENT_GAP, MIN_SERIES_LENGTH};

/// Equal failures of one node that continue until the evidence ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Series {
    pub count: usize,
    /// The time from the start of the first failure to that of the last.
    pub duration: TimeDelta,
}

impl Series {
    /// Returns the series that the last of the failures form, which began at the sorted times `starts`. `quiet` is how long
    /// the evidence continues after the last recovery. A series has ended if that exceeds twice its longest interval.
    pub(crate) fn find(starts: &[NaiveDateTime], quiet: TimeDelta) -> Option<Self> {
        let intervals = starts.windows(2).rev().map(|pair| pair[1] - pair[0]);
        let intervals = Vec::from_iter(intervals.take_while(|interval| *interval <= INCIDENT_GAP));

        let series = Self { count: intervals.len() + 1, duration: intervals.iter().sum() };
        (series.count >= MIN_SERIES_LENGTH && quiet <= *intervals.iter().max()? * 2).then_some(series)
    }
}
