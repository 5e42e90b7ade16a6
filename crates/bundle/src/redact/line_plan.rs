//! Caches a plan for each [`Shape`] of line: which parts of such a line are sensitive, and which must still be searched.
//!
//! A plan changes no result. Whatever the shape does not determine is searched for in the line itself.

use std::cell::RefCell;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};

use foldhash::fast::RandomState;
use galera_rca_log::parse::sensitive::shape::{Shape, ShapeRange};
use galera_rca_log::parse::sensitive::statement::SqlContinuation;
use galera_rca_log::parse::sensitive::{SensitiveSpan, SpanKind, find_sensitive_spans, heuristics};

use super::finder::{Replacement, SearchPlan, SecretFinder};
use super::texts::SecretTexts;
use super::wording::{Candidate, find_candidates};

/// Longer lines have no plan. The provider options, the longest line that repeats, take about 3 KiB.
const MAX_LINE_BYTES: usize = 8 << 10;

/// The cache of a thread is reduced when it has reached this size.
const MAX_CACHE_BYTES: usize = 6 << 20;

/// The approximate size of a cache entry without its shape and its ranges.
const ENTRY_BYTES: usize = 256;

thread_local! {
    static CACHE: RefCell<ThreadCache> = RefCell::new(ThreadCache(spare_caches().pop().unwrap_or_default()));
}

/// Returns the caches of the threads that have ended. Each pass over each log has new threads, which continue with them.
fn spare_caches() -> MutexGuard<'static, Vec<PlanCache>> {
    static SPARE: Mutex<Vec<PlanCache>> = Mutex::new(Vec::new());
    SPARE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A cache that becomes a spare one when its thread ends.
struct ThreadCache(PlanCache);

impl Drop for ThreadCache {
    fn drop(&mut self) {
        spare_caches().push(std::mem::take(&mut self.0));
    }
}

#[derive(Default)]
struct PlanCache {
    plans: HashMap<Box<[u8]>, LinePlan, RandomState>,
    bytes: usize,
    /// The shape of the current line.
    shape: Shape,
    /// The sensitive spans of the current line.
    spans: Vec<SensitiveSpan>,
}

/// What all lines of one shape have in common.
struct LinePlan {
    /// The sensitive spans, or `None` if they depend on the digits.
    spans: Option<Box<[(ShapeRange, SpanKind)]>>,
    may_open_statement: bool,
    hinted_words: Box<[ShapeRange]>,
    /// The result of [`find_candidates`], once it has been needed.
    candidates: Option<Box<[(ShapeRange, Candidate)]>>,
    may_have_learned_candidates: bool,
    /// The plan of the last finder that searched such a line.
    search: Option<SearchPlan>,
    is_used_again: bool,
}

/// A line together with the plan for its shape.
pub struct PlannedLine<'a> {
    text: &'a [u8],
    /// The result of [`find_sensitive_spans`].
    pub spans: &'a [SensitiveSpan],
    plan: Option<(&'a Shape, &'a mut LinePlan)>,
}

/// Calls `process` with `text` and its plan from the cache of this thread. Calls must not be nested.
pub fn with_plan<Output>(text: &[u8], process: impl FnOnce(&mut PlannedLine<'_>) -> Output) -> Output {
    if text.len() > MAX_LINE_BYTES {
        return process(&mut PlannedLine { text, spans: &find_sensitive_spans(text), plan: None });
    }
    CACHE.with_borrow_mut(|ThreadCache(cache)| {
        cache.make_room();
        let PlanCache { plans, bytes, shape, spans } = cache;
        shape.compute(text);
        let (plan, old_bytes) = match plans.get_mut(shape.text()) {
            Some(plan) => {
                plan.is_used_again = true;
                let old_bytes = plan.size(shape.text());
                (plan, old_bytes)
            }
            None => (plans.entry(shape.text().into()).or_insert(LinePlan::new(shape)), 0),
        };
        spans.clear();
        match &plan.spans {
            Some(planned) => spans.extend(planned.iter().map(|&(range, kind)| {
                let Range { start, end } = shape.in_line(range);
                SensitiveSpan { start, end, kind }
            })),
            None => spans.extend(find_sensitive_spans(text)),
        }
        let output = process(&mut PlannedLine { text, spans, plan: Some((shape, plan)) });
        *bytes = *bytes + plan.size(shape.text()) - old_bytes;
        output
    })
}

impl PlanCache {
    /// Drops the plans that have not been used again if the cache is full. Drops all plans if that frees too little.
    fn make_room(&mut self) {
        if self.bytes < MAX_CACHE_BYTES {
            return;
        }
        self.plans.retain(|_, plan| std::mem::take(&mut plan.is_used_again));
        self.bytes = self.plans.iter().map(|(shape, plan)| plan.size(shape)).sum();
        if self.bytes > MAX_CACHE_BYTES / 4 * 3 {
            self.plans.clear();
            self.bytes = 0;
        }
    }
}

impl LinePlan {
    fn new(shape: &Shape) -> Self {
        let text = shape.text();
        let spans = shape.determines_spans().then(|| find_sensitive_spans(text));
        let planned = |span: &SensitiveSpan| (shape.range(span.start..span.end), span.kind);
        Self {
            may_open_statement: spans.as_ref().is_none_or(|spans| SqlContinuation::after_line(text, spans).is_some()),
            spans: spans.map(|spans| spans.iter().map(planned).collect()),
            hinted_words: heuristics::hinted_words(text, false).map(|word| shape.range(word)).collect(),
            candidates: None,
            may_have_learned_candidates: Candidate::may_be_learned_from(text),
            search: None,
            is_used_again: false,
        }
    }

    /// Returns the approximate number of bytes of the cache entry for `shape`.
    fn size(&self, shape: &[u8]) -> usize {
        let spans = self.spans.as_deref().map_or(0, size_of_val);
        let search = self.search.as_ref().map_or(0, SearchPlan::size);
        let candidates = self.candidates.as_deref().map_or(0, size_of_val);
        ENTRY_BYTES + shape.len() + spans + candidates + search + size_of_val(&*self.hinted_words)
    }
}

impl PlannedLine<'_> {
    /// Returns the result of [`SqlContinuation::after_line`].
    pub fn opened_statement(&self) -> Option<SqlContinuation> {
        let may_open = self.plan.as_ref().is_none_or(|(_, plan)| plan.may_open_statement);
        may_open.then(|| SqlContinuation::after_line(self.text, self.spans))?
    }

    /// Appends the result of [`heuristics::find_spans`] to `spans`.
    pub fn find_by_syntax(&self, include_uuids: bool, spans: &mut Vec<SensitiveSpan>) {
        let Some((shape, plan)) = self.plan.as_ref().filter(|_| !include_uuids) else {
            return spans.extend(heuristics::find_spans(self.text, include_uuids));
        };
        let words = plan.hinted_words.iter().map(|word| shape.in_line(*word));
        heuristics::find_spans_in_words(self.text, words, false, spans);
    }

    /// Returns the result of [`find_candidates`], but perhaps without those that are too short.
    pub(super) fn candidates(&mut self) -> Vec<(Range<usize>, Candidate)> {
        let Some((shape, plan)) = &mut self.plan else { return find_candidates(self.text) };
        let in_shape = |(range, candidate)| (shape.range(range), candidate);
        let planned =
            plan.candidates.get_or_insert_with(|| find_candidates(shape.text()).into_iter().map(in_shape).collect());

        let mut candidates = Vec::new();
        for &(range, candidate) in &**planned {
            let range = shape.in_line(range);
            if !candidate.is_too_short(range.len()) {
                candidates.push((range, candidate));
            }
        }
        candidates
    }

    /// Returns the candidates that the first pass learns.
    pub(super) fn learned_candidates(&mut self) -> Vec<(Range<usize>, Candidate)> {
        if self.plan.as_ref().is_some_and(|(_, plan)| !plan.may_have_learned_candidates) {
            return Vec::new();
        }
        let mut candidates = self.candidates();
        candidates.retain(|(_, candidate)| matches!(candidate, Candidate::PathWord | Candidate::OptionName));
        if let Some((_, plan)) = &mut self.plan {
            plan.may_have_learned_candidates = !candidates.is_empty();
        }
        candidates
    }

    /// Finds the same values as [`SecretFinder::find`].
    pub(super) fn find_known_values<'f>(
        &mut self,
        finder: &'f SecretFinder,
        texts: &SecretTexts,
    ) -> Vec<Replacement<'f>> {
        let Some((shape, plan)) = &mut self.plan else { return finder.find(self.text, texts) };
        plan.search.take_if(|search| search.finder_id != finder.id);
        finder.find_as_planned(self.text, texts, shape, plan.search.get_or_insert_with(|| finder.plan(shape)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::redact::Redactor;
    use crate::redact::finder::apply_replacements;

    proptest::proptest! {
        #[test]
        fn planned_search_finds_all_known_values(
            values in proptest::collection::vec("[abA12._-]{1,6}", 1..8),
            lines in proptest::collection::vec("([abA12._' -]{0,9}( and some other words )?){0,5}", 1..12),
        ) {
            let mut redactor = Redactor::new(false);
            for value in values {
                redactor.learn_from_text(&format!("user: '{value}'\nDuplicate entry '{value}b2' for key 'k'"));
                for line in lines.iter().map(String::as_bytes) {
                    let (finder, texts) = (redactor.finder(), &redactor.texts);
                    let planned = with_plan(line, |planned| planned.find_known_values(finder, texts));
                    assert_eq!(apply_replacements(line, planned), apply_replacements(line, finder.find(line, texts)));
                }
            }
        }
    }
}
