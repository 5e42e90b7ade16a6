//! Finds the steps of a log that can be left out because they lead back to the state in which they began.

use std::ops::Range;

use super::StepNumber;
use super::steps::Step;
use crate::hash::{HashMap, HashSet};

/// A shorter period without a change of service is kept in full.
const MIN_LOOP_STEPS: usize = 200;

/// Returns the index ranges of the cycles that only repeat what precedes and follows them, and in which no member enters
/// or leaves service. `required` returns the sorted numbers of the steps that must remain, and is called only if needed.
pub(super) fn find_repetitions(steps: &[Step], required: impl Fn() -> Vec<StepNumber>) -> Vec<Range<usize>> {
    let required = std::cell::LazyCell::new(required);
    let (mut found, mut offset) = (Vec::new(), 0);
    for period in steps.chunk_by(|left, right| left.health.serving == right.health.serving) {
        if period.len() >= MIN_LOOP_STEPS {
            let mut later_shapes = HashSet::default();
            let mut is_kept = vec![false; period.len()];
            for (index, step) in period.iter().enumerate().rev() {
                let is_last = later_shapes.insert(step.shape);
                is_kept[index] = step.is_first || is_last || required.binary_search(&step.number).is_ok();
            }
            let cycles = find_cycles(period, |index| is_kept[index]);
            found.extend(cycles.into_iter().map(|cycle| cycle.start + offset..cycle.end + offset));
        }
        offset += period.len();
    }
    found
}

/// Returns the sorted index ranges of all cycles without a step that affects the data or for whose index `is_kept` is
/// true. The first and the last of consecutive cycles are not included.
pub(super) fn find_cycles(steps: &[Step], is_kept: impl Fn(usize) -> bool) -> Vec<Range<usize>> {
    let (mut found, mut start) = (Vec::new(), 0);
    for end in 0..=steps.len() {
        if steps.get(end).is_none_or(|step| step.affects_data || is_kept(end)) {
            add_inner_cycles(steps, start..end, &mut found);
            start = end + 1;
        }
    }
    found.sort_by_key(|cycle| cycle.start);
    found
}

/// Adds the cycles within `range`. A cycle begins and ends at its healthiest state, because that state then appears to
/// have lasted: leaving out cycles may hide outages that are over, but never invents or prolongs one.
fn add_inner_cycles(steps: &[Step], range: Range<usize>, found: &mut Vec<Range<usize>>) {
    let candidates = Vec::from_iter(range.filter(|index| steps[*index].state.is_some()));
    let (count, step) = (candidates.len(), |candidate: usize| &steps[candidates[candidate]]);
    let (mut next_equal, mut next_healthier) = (vec![count; count], vec![count; count]);
    let mut by_state = HashMap::with_capacity_and_hasher(count, Default::default());
    for candidate in (0..count).rev() {
        next_equal[candidate] = by_state.insert(step(candidate).state, candidate).unwrap_or(count);
        let mut next = candidate + 1;
        while next < count && step(next).health <= step(candidate).health {
            next = next_healthier[next];
        }
        next_healthier[candidate] = next;
    }
    // The first and the last cycle may contain shorter ones.
    let mut pending = vec![(0, count)];
    while let Some((start, end)) = pending.pop() {
        for first in start..end {
            let limit = end.min(next_healthier[first]);
            let (second, mut before_last, mut last) = (next_equal[first], first, first);
            while next_equal[last] < limit {
                (before_last, last) = (last, next_equal[last]);
            }
            if second < before_last {
                found.push(candidates[second]..candidates[before_last]);
                pending.extend([(first + 1, second), (before_last, end)]);
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::steps::Health;
    use super::*;

    /// Builds one step for each digit, which is both its state and its health. 0 affects the data.
    fn steps_of(digits: &str) -> Vec<Step> {
        let step = |(digit, number): (u8, StepNumber)| Step {
            number,
            at: None,
            state: Some(digit.into()),
            shape: digit.into(),
            health: Health { serving: 1, idleness: digit.into() },
            view_number: 0,
            is_first: false,
            affects_data: digit == b'0',
        };
        digits.bytes().zip(1..).map(step).collect()
    }

    fn remainder(digits: &str) -> String {
        let cycles = find_cycles(&steps_of(digits), |_| false);
        let is_kept = |(index, _): &(usize, char)| !cycles.iter().any(|cycle| cycle.contains(index));
        digits.char_indices().filter(is_kept).map(|(_, digit)| digit).collect()
    }

    #[test]
    fn first_and_last_cycle_remain() {
        assert_eq!(remainder("91929394959"), "91959");
        assert_eq!(remainder("9111111192939"), "9111939");
        assert_eq!(remainder("91929093949"), "91929093949");
    }

    proptest::proptest! {
        #[test]
        fn cycles_return_to_their_healthiest_state(digits in "([1-4]{0,60}0){1,3}") {
            let steps = steps_of(&digits);
            let cycles = find_cycles(&steps, |_| false);
            assert!(cycles.is_sorted_by(|left, right| left.end <= right.start));
            for cycle in cycles {
                let next = steps[cycle.end];
                assert_eq!(steps[cycle.start].state, next.state);
                assert!(steps[cycle].iter().all(|step| !step.affects_data && step.health <= next.health));
            }
        }
    }
}
