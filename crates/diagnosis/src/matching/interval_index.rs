//! An index of time intervals that finds those overlapping a period without scanning all of them.

use chrono::NaiveDateTime;

/// Values with time intervals, sorted by start. Values can be removed during a visit.
pub(crate) struct IntervalIndex<T> {
    intervals: Vec<IndexedInterval<T>>,
    /// Union-find links for skipping removed intervals. Entry `n` equals `n` if interval `n - 1` is still present, and
    /// otherwise points to a shorter prefix length.
    live_prefix: Vec<usize>,
}

struct IndexedInterval<T> {
    from: NaiveDateTime,
    to: NaiveDateTime,
    /// The latest end of this and all preceding intervals, which lets a backward search stop early.
    max_end: NaiveDateTime,
    value: T,
}

impl<T: Copy + Ord> IntervalIndex<T> {
    /// Builds the index from tuples of start, end and value. Both bounds are inclusive.
    pub(crate) fn new(items: impl Iterator<Item = (NaiveDateTime, NaiveDateTime, T)>) -> Self {
        let mut intervals: Vec<IndexedInterval<T>> =
            items.map(|(from, to, value)| IndexedInterval { from, to, max_end: to, value }).collect();
        intervals.sort_by_key(|interval| (interval.from, interval.value));
        let mut max_end = NaiveDateTime::MIN;
        for interval in &mut intervals {
            max_end = max_end.max(interval.to);
            interval.max_end = max_end;
        }
        Self { live_prefix: (0..=intervals.len()).collect(), intervals }
    }

    /// Calls `visit` for each value whose interval overlaps `since..=until`, latest start first, until it returns
    /// [`VisitAction::Stop`].
    pub(crate) fn visit(
        &mut self,
        since: NaiveDateTime,
        until: NaiveDateTime,
        mut visit: impl FnMut(T) -> VisitAction,
    ) {
        let mut count = self.skip_removed(self.intervals.partition_point(|interval| interval.from <= until));
        while let Some(interval) = count.checked_sub(1).and_then(|last| self.intervals.get(last)) {
            if interval.max_end < since {
                return;
            }
            if interval.to >= since {
                match visit(interval.value) {
                    VisitAction::Keep => {}
                    VisitAction::Remove => self.live_prefix[count] = count - 1,
                    VisitAction::Stop => return,
                }
            }
            count = self.skip_removed(count - 1);
        }
    }

    /// Shortens a prefix of `count` intervals until it is empty or ends with an interval that has not been removed.
    fn skip_removed(&mut self, mut count: usize) -> usize {
        while self.live_prefix[count] != count {
            // Path halving speeds up later searches.
            self.live_prefix[count] = self.live_prefix[self.live_prefix[count]];
            count = self.live_prefix[count];
        }
        count
    }
}

/// What to do after a value has been visited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VisitAction {
    /// Keep the value in the index and continue.
    Keep,
    /// Remove the value from the index and continue.
    Remove,
    /// Keep the value and end the search.
    Stop,
}

#[cfg(test)]
mod tests {
    use chrono::TimeDelta;

    use super::*;

    fn at(second: i64) -> NaiveDateTime {
        NaiveDateTime::default() + TimeDelta::seconds(second)
    }

    fn visited(index: &mut IntervalIndex<u8>, since: i64, until: i64, action: VisitAction) -> Vec<u8> {
        let mut values = Vec::new();
        index.visit(at(since), at(until), |value| {
            values.push(value);
            action
        });
        values
    }

    #[test]
    fn overlapping_intervals_are_visited_until_removed() {
        let intervals = [(10, 20, 1), (0, 90, 2), (30, 40, 3), (50, 60, 4)];
        let mut index = IntervalIndex::new(intervals.into_iter().map(|(from, to, value)| (at(from), at(to), value)));
        assert_eq!(visited(&mut index, 20, 30, VisitAction::Keep), [3, 1, 2]);
        assert_eq!(visited(&mut index, 41, 49, VisitAction::Remove), [2]);
        assert_eq!(visited(&mut index, 0, 99, VisitAction::Remove), [4, 3, 1]);
        assert!(visited(&mut index, 0, 99, VisitAction::Keep).is_empty());
    }
}
