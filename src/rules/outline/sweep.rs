//! All ways at once: each step turns the places where it may begin into those where it may end, so none is tried twice.

use std::ops::Range;

use super::step::{Step, Undecided};

/// Offsets in a line, its end included: ascending, and each once.
type Places = Vec<Range<usize>>;

/// Does any way lead through all steps?
pub fn matches(steps: &[Step], line: &[u8]) -> Result<bool, Undecided> {
    let mut waiting = vec![Places::new(); steps.len() + 1];
    waiting[0].push(0..line.len() + 1);
    for (index, step) in steps.iter().enumerate() {
        let starts = std::mem::take(&mut waiting[index]);
        let (each, mut ends) = (starts.iter().cloned().flatten(), Places::new());
        match step {
            _ if starts.is_empty() => continue,
            Step::Text(text) => {
                for Range { start, end } in starts.iter().cloned() {
                    let near = memchr::memchr_iter(text[0], &line[start..end.min(line.len())]).map(|at| start + at);
                    let found = near.filter(|&at| line[at..].starts_with(text));
                    found.for_each(|at| add(&mut ends, at + text.len()..at + text.len() + 1));
                }
            }
            Step::Run { of, least, most, .. } => {
                let mut end = 0;
                for at in each {
                    let limit = at.saturating_add(*most as usize).min(line.len());
                    end = at.max(end);
                    while end < limit && of.has(line[end]) {
                        end += 1;
                    }
                    add(&mut ends, at.saturating_add(*least as usize)..end + 1);
                }
            }
            Step::Border(border) => each.filter(|&at| border.is_at(line, at)).for_each(|at| add(&mut ends, at..at + 1)),
            Step::Fork(other) => {
                join(&mut waiting[*other], starts.clone());
                ends = starts;
            }
            Step::Jump(to) => join(&mut waiting[*to], starts),
            Step::Mark(_) => ends = starts,
            Step::Beyond => return Err(Undecided),
        }
        join(&mut waiting[index + 1], ends);
    }
    Ok(!waiting[steps.len()].is_empty())
}

/// Adds places that begin no earlier than the last ones.
#[inline(always)]
fn add(places: &mut Places, more: Range<usize>) {
    match places.last_mut() {
        _ if more.is_empty() => {}
        Some(last) if more.start <= last.end => last.end = last.end.max(more.end),
        _ => places.push(more),
    }
}

fn join(places: &mut Places, mut more: Places) {
    more.append(places);
    more.sort_unstable_by_key(|range| range.start);
    more.into_iter().for_each(|range| add(places, range));
}
