//! Stores the SQL statements, row values and passwords of the inputs, and finds them in a text.
//!
//! A log with deadlock dumps has millions of them, and a report quotes a few. If the output is known in advance, a text
//! is kept only if it changes what is replaced there. The invariant is that, at each word boundary of the output, the
//! kept texts have the same whole matches and the same length of the longest partial match as all texts would have.

use std::collections::HashSet;
use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use galera_rca_log::parse::sensitive::allowlist::is_allowlisted;
use galera_rca_log::parse::sensitive::statement::operation_len;
use galera_rca_report::ticket::ReplacementCount;

use super::common_words::is_common_word;
use super::dictionary::Dictionary;
use super::finder::{MIN_TRUNCATED_BYTES, Replacement, is_at_word_boundaries, is_marked_as_name};
use super::output_text::OutputText;

/// The number and the total length of the kept texts above which redaction fails instead of exhausting the memory.
/// Counting also stops at this number.
const MAX_TEXTS: usize = 2_000_000;
const MAX_TOTAL_TEXT_BYTES: usize = 512 << 20;

/// Up to this number, keeping every text costs less than indexing the output.
const MAX_UNFILTERED_TEXTS: usize = 10_000;

/// Only this many leading bytes of each text are remembered. Where they occur, the rest of the line is replaced too.
const MAX_TEXT_BYTES: usize = 4 << 10;

/// The greatest length of a remembered text, which ends with a whole character.
pub(super) const MAX_WINDOW_BYTES: usize = MAX_TEXT_BYTES + char::MAX.len_utf8();

/// A part of a text that has at least this length is replaced at the end of any line, even without an ellipsis.
const MIN_PARTIAL_BYTES: usize = 32;

/// The words that precede a row value in rule text.
const ROW_VALUE_LABELS: &[&str] = &["entry "];

/// A kind of sensitive text that is replaced by a placeholder instead of a pseudonym.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SecretTextKind {
    /// An SQL statement.
    Sql,
    /// A value from a table row.
    Value,
    Password,
}

impl SecretTextKind {
    /// The plural of each kind, in the order of the variants.
    const PLURALS: [&str; 3] = ["statements", "row values", "passwords"];

    /// Returns the replacement for `text`, such as `insert <SQL, 57 characters>`. The placeholder of a password does
    /// not even reveal its length.
    pub(crate) fn placeholder(self, text: &[u8]) -> String {
        let characters = String::from_utf8_lossy(text).chars().count();
        match self {
            Self::Sql => {
                let verb = String::from_utf8_lossy(&text[..operation_len(text)]).to_lowercase();
                format!("{verb}{}<SQL, {characters} characters>", if verb.is_empty() { "" } else { " " })
            }
            Self::Value => format!("<value, {characters} characters>"),
            Self::Password => "<secret>".to_owned(),
        }
    }
}

/// The known SQL statements, row values and passwords. Their case is ignored when they are searched for.
#[derive(Clone, Debug, Default)]
pub(super) struct SecretTexts {
    kept: Dictionary<SecretTextKind>,
    /// The total length of the kept texts.
    kept_bytes: usize,
    /// The only text that will be searched, if it is known.
    pub output: Option<OutputText>,
    /// A hash of each distinct text, whether it is kept or not. It serves only for `counts`.
    counted: HashSet<u64, RandomState>,
    /// The number of distinct texts of each kind.
    counts: [usize; SecretTextKind::PLURALS.len()],
}

impl SecretTexts {
    /// Records a text, unless it is a placeholder or a word that every server prints.
    pub(super) fn add(&mut self, kind: SecretTextKind, text: &str) {
        let text = text.trim();
        if is_allowlisted(text) {
            return;
        }

        let remembered = &text.as_bytes()[..text.ceil_char_boundary(MAX_TEXT_BYTES)];
        let hash = self.counted.hasher().hash_one(remembered);
        if self.counted.len() < MAX_TEXTS && self.counted.insert(hash) {
            self.counts[kind as usize] += 1;
        }

        let key = remembered.to_ascii_lowercase();
        if (self.kept.len() < MAX_UNFILTERED_TEXTS || self.is_needed(&key)) && self.kept.insert(&key, kind) {
            self.kept_bytes += key.len();
        }
    }

    /// Returns whether the output has all of `key`, or a start of it with which no kept text begins. A quotation may be
    /// truncated anywhere.
    fn is_needed(&self, key: &[u8]) -> bool {
        let Some(output) = &self.output else { return true };
        let length = output.longest_prefix_len(key);
        length == key.len() || self.kept.first_with_prefix(&key[..length]).is_none()
    }

    /// Returns whether more texts are kept than redaction is designed for.
    pub(super) fn is_over_capacity(&self) -> bool {
        self.kept.len() > MAX_TEXTS || self.kept_bytes > MAX_TOTAL_TEXT_BYTES
    }

    /// Returns the number of distinct texts of each kind.
    pub(super) fn counts(&self) -> impl Iterator<Item = ReplacementCount> {
        let counts = SecretTextKind::PLURALS.into_iter().zip(self.counts);
        counts.map(|(what, values)| ReplacementCount { what: what.to_owned(), values })
    }

    /// Returns a replacement for the longest known text at each word boundary of `text`.
    pub(super) fn find(&self, text: &[u8]) -> impl Iterator<Item = Replacement<'static>> {
        self.kept.candidate_starts(text).filter_map(move |start| self.match_at(text, start))
    }

    /// Matches the longest known text at `start`, or the part of it that precedes a truncation.
    fn match_at(&self, text: &[u8], start: usize) -> Option<Replacement<'static>> {
        let window = text[start..text.len().min(start + MAX_WINDOW_BYTES)].to_ascii_lowercase();
        let replacement = |end, known: &[u8], kind: &SecretTextKind| {
            let is_common = is_common_word(&String::from_utf8_lossy(known));
            let is_match = is_at_word_boundaries(text, start, end)
                && (!is_common || is_marked_as_name(text, start, end, ROW_VALUE_LABELS));
            is_match.then(|| Replacement { start, end, text: kind.placeholder(known).into() })
        };

        let (length, known, kind) = self.kept.nearest(&window)?;
        if length >= MAX_TEXT_BYTES {
            // The rest of the text was not remembered.
            return replacement(text.len(), known, kind);
        }
        // A partial match only counts where the quotation was truncated.
        let rest = &text[start + length..];
        if length >= MIN_PARTIAL_BYTES && (rest.is_empty() || rest.starts_with("…".as_bytes())) {
            return replacement(start + length, known, kind);
        }
        self.kept.prefixes_of(&window[..length]).find_map(|(known, kind)| replacement(start + known.len(), known, kind))
    }

    /// Matches the start of a known text at the end of the truncated `text`, if it is too short for [`Self::find`].
    pub(super) fn match_truncated(&self, text: &[u8]) -> Option<Replacement<'static>> {
        let end = text.len();
        for start in end.saturating_sub(MIN_PARTIAL_BYTES)..=end.checked_sub(MIN_TRUNCATED_BYTES)? {
            let (length, known, kind) = self.kept.nearest(&text[start..].to_ascii_lowercase())?;
            if start + length == end && is_at_word_boundaries(text, start, end) {
                return Some(Replacement { start, end, text: kind.placeholder(known).into() });
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::ops::Range;

    use aho_corasick::AhoCorasick;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::redact::finder::{SecretFinder, apply_replacements};
    use crate::redact::pseudonym_map::PseudonymMap;

    /// Short texts, and long ones that have more than [`MIN_PARTIAL_BYTES`] in common.
    const TEXT: &str = "(UPDATE orders SET email = 'same start )?[abA1' .é…]{1,6}";

    fn lines() -> impl Strategy<Value = Vec<String>> {
        let line = prop::collection::vec(TEXT, 1..5).prop_map(|parts| parts.concat());
        prop::collection::vec(line, 1..6)
    }

    /// Returns the ranges of `line` that are replaced.
    fn replaced_ranges(texts: &SecretTexts, line: &str) -> Vec<Range<usize>> {
        let finder = SecretFinder::new(&PseudonymMap::default());
        finder.find(line.as_bytes(), texts).into_iter().map(|span| span.start..span.end).collect()
    }

    proptest! {
        #[test]
        fn search_agrees_with_an_automaton_of_the_prefixes(known in prop::collection::vec(TEXT, 1..20), lines in lines()) {
            let mut texts = SecretTexts::default();
            known.iter().for_each(|text| texts.add(SecretTextKind::Sql, text));
            let trimmed = known.iter().map(|text| text.trim()).filter(|text| !text.is_empty());
            let prefixes = trimmed.map(|text| &text[..text.floor_char_boundary(MIN_PARTIAL_BYTES)]);
            let automaton = AhoCorasick::builder().ascii_case_insensitive(true).build(prefixes).expect("an automaton");

            for line in lines.iter().map(String::as_bytes) {
                let starts = BTreeSet::from_iter(automaton.find_overlapping_iter(line).map(|hit| hit.start()));
                let expected = starts.into_iter().filter_map(|start| texts.match_at(line, start)).collect();
                let found = texts.find(line).collect();
                prop_assert_eq!(apply_replacements(line, found), apply_replacements(line, expected));
            }
        }

        #[test]
        fn dropped_texts_change_no_replaced_range(known in prop::collection::vec(TEXT, 1..60), lines in lines()) {
            let mut all = SecretTexts::default();
            let mut filtered = SecretTexts { output: Some(OutputText::new(json!(lines))), ..SecretTexts::default() };
            for text in &known {
                all.add(SecretTextKind::Sql, text);
                if filtered.is_needed(text.trim().to_ascii_lowercase().as_bytes()) {
                    filtered.add(SecretTextKind::Sql, text);
                }
            }

            for line in &lines {
                prop_assert_eq!(replaced_ranges(&filtered, line), replaced_ranges(&all, line), "{}", line);
            }
        }
    }

    #[test]
    fn texts_that_the_output_lacks_are_counted_and_not_kept() {
        let statement = |number: usize| format!("UPDATE orders SET state = 'sent to the customer' WHERE id = {number}");
        let output = json!([statement(15_000), r#"{"log":"it has Jos\u00e9 Marrowgate\n","stream":"stderr"}"#]);
        let mut texts = SecretTexts { output: Some(OutputText::new(output)), ..SecretTexts::default() };
        (0..20_000).for_each(|number| texts.add(SecretTextKind::Sql, &statement(number)));
        ["Josephine", "José Marrowgate"].iter().for_each(|name| texts.add(SecretTextKind::Value, name));

        assert!(texts.kept.len() < MAX_UNFILTERED_TEXTS + 10, "{}", texts.kept.len());
        assert_eq!(Vec::from_iter(texts.counts().map(|count| count.values)), [20_000, 2, 0]);
        for text in [&statement(15_000), "José Marrowgate"] {
            assert_eq!(replaced_ranges(&texts, text).first(), Some(&(0..text.len())), "{text}");
        }
    }
}
