//! Backtracking, with a budget.

use std::ops::Range;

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
                Step::Text(text) if rest.first() == text.first() && rest.starts_with(text) => at += text.len(),
                Step::Border(border) if border.is_at(self.line, at) => {}
                Step::Text(_) | Step::Border(_) => return Ok(None),
                Step::Run { of, least, most, greedy } => {
                    let length = of.run(&rest[..rest.len().min(*most as usize)]);
                    self.spend(length)?;
                    return self.go_from_any(index, at.saturating_add(*least as usize)..at + length + 1, *greedy);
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
        let wanted = self.wanted(index);
        while let Some(at) = if greedy { places.next_back() } else { places.next() } {
            if (wanted.is_none() || self.line.get(at) == wanted)
                && let Some(end) = self.go(index, at)?
            {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }
}
