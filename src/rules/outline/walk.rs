//! Backtracking, with a budget.

use std::ops::Range;

use super::super::packed::begins_with;
use super::lead::Lead;
use super::step::{Step, Undecided};

/// Where a way through all steps ends, if one does.
type End = Result<Option<usize>, Undecided>;

/// One search in one line.
pub struct Walk<'a> {
    steps: &'a [Step],
    line: &'a [u8],
    /// Empty where nobody asks for the groups.
    marks: &'a mut [Option<usize>],
    /// Bytes and ways that may still be looked at.
    budget: usize,
}

impl<'a> Walk<'a> {
    /// It may cost about what a sweep would.
    #[inline]
    pub fn new(steps: &'a [Step], line: &'a [u8], marks: &'a mut [Option<usize>]) -> Self {
        Self { steps, line, marks, budget: 1_000 + 2 * line.len() }
    }

    /// It may cost about what compiling would.
    pub fn patiently(self) -> Self {
        Self { budget: self.budget + 100_000, ..self }
    }

    /// The first match.
    #[inline]
    pub fn first(mut self, lead: &Lead) -> Result<Option<Range<usize>>, Undecided> {
        let mut from = 0;
        // What begins within such a run would have matched a byte earlier.
        let open = match self.steps {
            [Step::Run { of, most: u32::MAX, .. }, ..] | [Step::Mark(_), Step::Run { of, most: u32::MAX, .. }, ..] => {
                Some(of)
            }
            _ => None,
        };
        while let Some(starts) = lead.next(self.line, from) {
            from = starts.end;
            for start in starts {
                if self.line.get(start).is_none_or(|byte| lead.first.has(*byte))
                    && open.zip(self.line[..start].last()).is_none_or(|(of, before)| !of.has(*before))
                    && let Some(end) = self.go(0, start)?
                {
                    return Ok(Some(start..end));
                }
            }
            // The search for the lead may go through the line again.
            self.spend(self.line.len() / 32)?;
        }
        Ok(None)
    }

    #[inline]
    fn spend(&mut self, cost: usize) -> Result<(), Undecided> {
        self.budget.checked_sub(cost).map(|left| self.budget = left).ok_or(Undecided)
    }

    #[inline]
    fn go(&mut self, mut index: usize, mut at: usize) -> End {
        self.spend(2)?;
        while let Some(step) = self.steps.get(index) {
            let rest = &self.line[at..];
            index += 1;
            match step {
                Step::Text(text) if begins_with(rest, text) => at += text.len(),
                Step::Border(border) if border.is_at(self.line, at) => {}
                Step::Text(_) | Step::Border(_) => return Ok(None),
                Step::Run { of, least, most, greedy, end } => {
                    let length = of.run(&rest[..rest.len().min(*most as usize)], *end);
                    self.spend(length)?;
                    let places = at.saturating_add(*least as usize)..at + length + 1;
                    // In `[^']*'` nothing but the end of the run can be right.
                    if places.is_empty() || (places.len() > 1 && self.wanted(index).is_none_or(|byte| of.has(*byte))) {
                        return self.go_from_any(index, places, *greedy);
                    }
                    at += length;
                }
                Step::Fork(other) if self.wanted(index).is_some_and(|byte| rest.first() != Some(byte)) => {
                    index = *other
                }
                Step::Fork(other) => match self.go(index, at)? {
                    None => index = *other,
                    end => return Ok(end),
                },
                Step::Jump(to) => index = *to,
                Step::Mark(_) if self.marks.is_empty() => {}
                Step::Mark(mark) => {
                    // Set on the way back, so only the way that matched leaves marks, and of rounds the last.
                    let end = self.go(index, at)?;
                    self.marks[*mark] = self.marks[*mark].or(end.and(Some(at)));
                    return Ok(end);
                }
                Step::Beyond => return Err(Undecided),
            }
        }
        Ok(Some(at))
    }

    /// The byte with which a step begins, where that is plain to see.
    #[inline(always)]
    fn wanted(&self, index: usize) -> Option<&'a u8> {
        match &self.steps[index..] {
            [Step::Text(text), ..] | [Step::Mark(_), Step::Text(text), ..] => text.first(),
            _ => None,
        }
    }

    #[inline(always)]
    fn go_from_any(&mut self, index: usize, mut places: Range<usize>, greedy: bool) -> End {
        let wanted = self.wanted(index).copied();
        while let Some(at) = next_place(self.line, &mut places, wanted, greedy) {
            if let Some(end) = self.go(index, at)? {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }
}

/// Takes the last or the first of the places at which a wanted byte stands.
#[inline(always)]
fn next_place(line: &[u8], places: &mut Range<usize>, wanted: Option<u8>, last: bool) -> Option<usize> {
    if let Some(byte) = wanted {
        let (from, part) = (places.start, line.get(places.start..places.end.min(line.len()))?);
        if last {
            places.end = from + memchr::memrchr(byte, part)? + 1;
        } else {
            places.start += memchr::memchr(byte, part)?;
        }
    }
    if last { places.next_back() } else { places.next() }
}
