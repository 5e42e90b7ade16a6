//! Replaces the text that is not known to be the wording of the server or of this program.
//!
//! A word is kept if one of their messages has it. A long number is kept if the two words before it precede a number in
//! such a message. `scripts/tables/wording.py` writes both lists.

mod candidates;
mod numbers;
mod table;

use std::collections::HashSet;
use std::ops::Range;

pub(super) use candidates::{Candidate, find_candidates};
use galera_rca_log::parse::sensitive::SensitiveSpan;
use galera_rca_log::parse::sensitive::allowlist::is_allowlisted;
use numbers::long_numbers;

use super::finder::Replacement;
use super::line_plan::with_plan;
use super::texts::SecretTextKind;
use super::{Redactor, TextOrigin};

/// What replaces an unknown word or number. It is a word itself, so that a path stays a path and the rules still match.
const UNKNOWN: &str = "xxx";

const DUMP: &str = "<dump of a page, a record or memory left out>";

/// The least length of a message of hexadecimal digits that is a part of a dump.
const MIN_DUMP_BYTES: usize = 32;

/// Limits the memory for what is learned. Further words are replaced.
const MAX_KEPT_WORDS: usize = 100_000;

/// The number of bytes before a number that show a sentence to quote its line.
const QUOTED_CONTEXT_BYTES: usize = 3;

/// The number of bytes on one side of a word that show the same.
const NEIGHBOR_BYTES: usize = 7;

/// Limits the work for a line that repeats a word thousands of times.
const MAX_USES_IN_LINE: usize = 16;

/// What the inputs add to the built-in wording.
#[derive(Clone, Debug, Default)]
pub(super) struct LearnedWording {
    /// The words of the user's own rules and of the names of unknown options, in lower case.
    kept_words: HashSet<Vec<u8>>,
    /// The numbers that are replaced in the lines that the analysis has retained, each with the bytes before it.
    removed_numbers: HashSet<Vec<u8>>,
    /// The places at which those lines have the shared name of a node as a word of the server, each with its context.
    quoted_words: HashSet<Vec<u8>>,
}

impl LearnedWording {
    /// Keeps the words of `text` wherever they occur.
    pub(super) fn keep_words_of(&mut self, text: &str) {
        for word in text.split(|character: char| !character.is_alphanumeric()) {
            if self.kept_words.len() < MAX_KEPT_WORDS {
                self.kept_words.insert(word.as_bytes().to_ascii_lowercase());
            }
        }
    }

    /// Remembers the numbers that are replaced in `line`. The labels of numbers do not apply to the sentences of this
    /// program, but a sentence may quote the line.
    pub(super) fn learn_removed_numbers(&mut self, line: &[u8]) {
        for (range, candidate) in with_plan(line, |planned| planned.candidates()) {
            if candidate == Candidate::Numbers {
                let numbers = long_numbers(line, range, |_| false);
                self.removed_numbers.extend(numbers.iter().map(|number| with_context(line, number).to_vec()));
            }
        }
    }

    /// Remembers where `line` has the `name` of a node although it does not mean that node, as in `System error: 98`.
    pub(super) fn learn_uses_as_word(&mut self, line: &[u8], name: &str) {
        for range in memchr::memmem::find_iter(line, name).map(|start| start..start + name.len()).take(MAX_USES_IN_LINE)
        {
            let is_name = |span: &SensitiveSpan| span.start <= range.start && range.end <= span.end;
            if !with_plan(line, |planned| planned.spans.iter().any(is_name)) {
                self.quoted_words.extend(with_neighbors(line, &range).map(<[u8]>::to_vec));
            }
        }
    }

    /// Returns whether a sentence has the word at `range` because it quotes a line.
    pub(super) fn is_quoted_word(&self, text: &[u8], range: &Range<usize>) -> bool {
        with_neighbors(text, range).any(|context| self.quoted_words.contains(context))
    }
}

/// Returns a word with the text before it, and with the text after it. A quotation can begin or end with that word.
fn with_neighbors<'a>(text: &'a [u8], word: &Range<usize>) -> impl Iterator<Item = &'a [u8]> {
    let with_previous = word.start.checked_sub(NEIGHBOR_BYTES).map(|start| &text[start..word.end]);
    with_previous.into_iter().chain(text.get(word.start..word.end + NEIGHBOR_BYTES))
}

fn with_context<'a>(text: &'a [u8], number: &Range<usize>) -> &'a [u8] {
    &text[number.start.saturating_sub(QUOTED_CONTEXT_BYTES)..number.end]
}

/// Returns the replacement for the dump in `line`, if it has one.
pub(super) fn find_dump(line: &[u8], candidates: &[(Range<usize>, Candidate)]) -> Option<Replacement<'static>> {
    let (range, _) = candidates.iter().find(|(range, candidate)| match candidate {
        Candidate::Dump => true,
        Candidate::Digits => line[range.clone()].trim_ascii().len() >= MIN_DUMP_BYTES,
        _ => false,
    })?;
    Some(Replacement { start: range.start, end: range.end, text: DUMP.into() })
}

/// Returns the replacement for the value of an unknown option, or `None` if it only turns the option on or off.
pub(super) fn unknown_value_placeholder(value: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(value);
    let is_harmless = matches!(value, b"0" | b"1") || is_allowlisted(text.trim_matches(['"', '\'']));
    (!is_harmless).then(|| SecretTextKind::Value.placeholder(value))
}

impl Redactor {
    /// Adds the replacements for those `candidates` of `text` that `spans` do not replace yet.
    pub(super) fn add_unknown_text(
        &self,
        text: &[u8],
        candidates: &[(Range<usize>, Candidate)],
        origin: TextOrigin,
        spans: &mut Vec<Replacement<'_>>,
    ) {
        // A name that nothing has recognized is an unknown word.
        if self.keeps_names || candidates.is_empty() {
            return;
        }
        let replaced = merged_ranges(spans);
        let is_replaced = |range: &Range<usize>| {
            let next = replaced.get(replaced.partition_point(|own| own.end < range.end));
            next.is_some_and(|own| own.start <= range.start)
        };
        let unknown = |Range { start, end }| Replacement { start, end, text: UNKNOWN.into() };

        for (range, candidate) in candidates.iter().filter(|(range, _)| !is_replaced(range)).cloned() {
            let part = &text[range.clone()];
            match candidate {
                Candidate::Word | Candidate::PathWord
                    if !self.wording.kept_words.contains(&part.to_ascii_lowercase()) =>
                {
                    spans.push(unknown(range));
                }
                Candidate::Numbers if origin == TextOrigin::Log => {
                    spans.extend(long_numbers(text, range, is_replaced).into_iter().map(unknown));
                }
                Candidate::Numbers if !self.wording.removed_numbers.is_empty() => {
                    let mut numbers = long_numbers(text, range, is_replaced);
                    numbers.retain(|number| self.wording.removed_numbers.contains(with_context(text, number)));
                    spans.extend(numbers.into_iter().map(unknown));
                }
                Candidate::OptionValue => {
                    let Range { start, end } = range;
                    spans.extend(unknown_value_placeholder(part).map(|text| Replacement {
                        start,
                        end,
                        text: text.into(),
                    }));
                }
                Candidate::Dump => spans.push(Replacement { text: DUMP.into(), ..unknown(range) }),
                _ => {}
            }
        }
    }
}

/// Returns the ascending, disjoint ranges that `spans` replace.
fn merged_ranges(spans: &[Replacement<'_>]) -> Vec<Range<usize>> {
    let mut ranges = Vec::from_iter(spans.iter().map(|span| span.start..span.end));
    ranges.sort_unstable_by_key(|range| range.start);
    ranges.dedup_by(|later, earlier| {
        let overlaps = later.start <= earlier.end;
        if overlaps {
            earlier.end = earlier.end.max(later.end);
        }
        overlaps
    });
    ranges
}
