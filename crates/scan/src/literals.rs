//! Searches text for all of a scanner's literals: those of the rules, which are indexed at build time, and the built-in
//! ones.
//!
//! The strategy changes as more text is searched. A few lines are searched for each built-in literal in turn, a short
//! log uses a separate index of them, and a long log uses one combined index.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};

use galera_rca_rules::frequency::slot;
use galera_rca_rules::grams::{GramIndex, LiteralError, LiteralHit};

/// Up to this many bytes, searching for each built-in literal is cheaper than building an index of them.
const MAX_UNINDEXED_BYTES: usize = 2 << 10;

/// After this many bytes, the second pass over the text has cost about as much as building the combined index.
const COMBINE_AFTER_BYTES: usize = 8 << 20;

/// A multi-pattern searcher for the rule literals and the built-in literals.
#[derive(Debug)]
pub(crate) struct LiteralSearcher {
    rule_index: GramIndex,
    /// The built-in literals with the numbers that their hits report.
    builtins: Vec<(&'static str, u32)>,
    /// The gram counts of the rule table.
    gram_counts: &'static [u8],
    /// Index of the built-in literals, built on demand.
    builtin_index: OnceLock<Option<GramIndex>>,
    /// Index of all literals, built on demand.
    combined_index: OnceLock<GramIndex>,
    /// Number of bytes searched without the combined index.
    searched_bytes: AtomicUsize,
}

impl LiteralSearcher {
    /// Creates a searcher from the prebuilt index of the rules and the built-in literals.
    ///
    /// # Errors
    /// Fails if `GramIndex::new` would reject the built-in literals, for example because one is too short.
    pub(crate) fn new(
        rule_index: GramIndex,
        builtins: Vec<(&'static str, u32)>,
        gram_counts: &'static [u8],
    ) -> Result<Self, LiteralError> {
        GramIndex::check(&builtins)?;
        Ok(Self {
            rule_index,
            builtins,
            gram_counts,
            builtin_index: OnceLock::new(),
            combined_index: OnceLock::new(),
            searched_bytes: AtomicUsize::new(0),
        })
    }

    /// Replaces the contents of `out` with all occurrences of literals in `text`. Occurrences that do not overlap are
    /// in text order.
    pub(crate) fn find_all(&self, text: &[u8], out: &mut Vec<LiteralHit>) {
        out.clear();
        if let Some(combined) = self.combined_index.get() {
            return combined.find(text, out);
        }
        let before = self.searched_bytes.fetch_add(text.len(), Ordering::Relaxed);
        let index =
            || self.builtin_index.get_or_init(|| GramIndex::new(self.builtins.clone(), self.gram_counts).ok()).as_ref();
        match (before + text.len() > MAX_UNINDEXED_BYTES).then(index).flatten() {
            Some(index) => index.find(text, out),
            None => {
                for &(literal, number) in &self.builtins {
                    let find_from =
                        |start: usize| Some(start + memchr::memmem::find(&text[start..], literal.as_bytes())?);
                    let offsets = std::iter::successors(find_from(0), |at| find_from(at + 1));
                    out.extend(offsets.map(|at| LiteralHit { offset: at as u32, id: number }));
                }
            }
        }
        self.rule_index.find(text, out);
        out.sort_unstable();
        // Only the thread that crosses the threshold builds the index. The others keep searching meanwhile.
        if (before..before + text.len()).contains(&COMBINE_AFTER_BYTES) {
            self.build_combined_index(text);
        }
    }

    /// Returns the gram counts of ordinary logs plus those of `sample`.
    fn gram_counts_with(&self, sample: &[u8]) -> Vec<u8> {
        let mut counts = self.gram_counts.to_vec();
        sample.array_windows().map(slot).for_each(|slot| counts[slot] = counts[slot].saturating_add(1));
        counts
    }

    /// Builds the combined index, avoiding n-grams that are frequent in `sample`, a part of the current log.
    fn build_combined_index(&self, sample: &[u8]) {
        let frequencies = self.gram_counts_with(sample);
        if let Ok(combined) = GramIndex::new([self.rule_index.to_pairs(), self.builtins.clone()].concat(), &frequencies)
        {
            self.combined_index.get_or_init(|| combined);
        }
    }
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::frequency::STRIDE;
    use galera_rca_rules::literal::MIN_LITERAL_BYTES;

    use super::*;

    /// More positions than the search processes in one batch.
    const TILE: usize = 4 << 10;

    /// Returns the indexes of the matching literals in text order, and asserts that all three strategies agree.
    fn matches_in_text_order(literals: &[&str], text: &str) -> Result<Vec<usize>, LiteralError> {
        let leaked = literals.iter().map(|literal| &*(*literal).to_owned().leak());
        let (rule_literals, builtins) = leaked.zip(0..).partition(|(_, index)| index % 2 == 0);
        let counts = galera_rca_builtin::rule_table(&[]).expect("the built-in rules").gram_counts;
        let search = LiteralSearcher::new(GramIndex::new(rule_literals, counts)?, builtins, counts)?;
        let (mut unindexed, mut separate, mut combined) = (Vec::new(), Vec::new(), Vec::new());
        search.find_all(text.as_bytes(), &mut unindexed);
        search.searched_bytes.store(MAX_UNINDEXED_BYTES, Ordering::Relaxed);
        search.find_all(text.as_bytes(), &mut separate);
        assert_eq!(unindexed, separate);
        search.build_combined_index(text.as_bytes());
        search.find_all(text.as_bytes(), &mut combined);
        assert!(combined.is_sorted_by(|hit, next| hit.offset < next.offset + literals[next.id as usize].len() as u32));
        combined.sort_unstable();
        assert_eq!(separate, combined);
        Ok(separate.iter().map(|hit| hit.id as usize).collect())
    }

    proptest::proptest! {
        #[test]
        fn literals_that_share_their_grams_are_all_found(
            text in r"[ab\x00]{200}",
            parts in proptest::collection::vec((0..110_usize, proptest::prop_oneof![MIN_LITERAL_BYTES..12, 12..90_usize]), 12),
        ) {
            let literals: Vec<&str> = parts.iter().map(|&(from, length)| &text[from..from + length]).collect();
            assert_eq!(sorted_matches(&literals, &text), naive_matches(&literals, &text));
        }
    }

    fn sorted_matches(literals: &[&str], text: &str) -> Vec<usize> {
        let mut matches = matches_in_text_order(literals, text).expect("long enough");
        matches.sort_unstable();
        matches
    }

    fn naive_matches(literals: &[&str], text: &str) -> Vec<usize> {
        let count =
            |literal: &str| (0..text.len()).filter(|&at| text.as_bytes()[at..].starts_with(literal.as_bytes())).count();
        literals.iter().enumerate().flat_map(|(index, literal)| std::iter::repeat_n(index, count(literal))).collect()
    }

    #[test]
    fn literals_of_all_lengths_are_found_at_all_offsets() {
        let whole = "a needle, and needles in a long line";
        let literals: Vec<&str> = (MIN_LITERAL_BYTES..=whole.len()).map(|length| &whole[..length]).collect();
        for before in 0..9 {
            for after in 0..9 {
                let text = format!("{}{whole}{}", "-".repeat(before), "+".repeat(after));
                assert_eq!(sorted_matches(&literals, &text), naive_matches(&literals, &text), "{text}");
            }
        }
    }

    #[test]
    fn overlapping_and_repeated_literals_are_all_found() {
        let literals = ["======", "========", "============", "== x ==", "unknown", "alert unknown ca", "known c"];
        for length in 0..60 {
            let text = format!("{0} x {0}alert unknown caunknown\nalert unknown c", "=".repeat(length));
            assert_eq!(sorted_matches(&literals, &text), naive_matches(&literals, &text), "{text}");
        }
    }

    #[test]
    fn matches_across_tile_boundaries_are_found() {
        let text = "in a line: needle, and the needles of pines\n".repeat(3 * TILE * STRIDE / 40);
        let literals = ["needle", "needles", "in a line", "the needles of pines\nin a line", "pines\ni"];
        assert_eq!(sorted_matches(&literals, &text), naive_matches(&literals, &text));
    }

    #[test]
    fn dense_matches_are_all_found() {
        let text = "abcdefgh".repeat(TILE);
        let literals = ["abcdef", "efghab", "bcdefgha", "cdefghabcdefgh"];
        assert_eq!(sorted_matches(&literals, &text), naive_matches(&literals, &text));
    }

    #[test]
    fn empty_and_short_texts_are_handled() {
        for text in ["", "\n", "need", "needl", "needle", "a needle", "\u{e9}\0needle\0"] {
            assert_eq!(sorted_matches(&["needle", "\0needle"], text), naive_matches(&["needle", "\0needle"], text));
        }
        assert!(sorted_matches(&[], "needle").is_empty());
    }

    #[test]
    fn many_similar_literals_are_distinguished() {
        let literals: Vec<String> = (0..3_000).map(|number| format!("number {number:05} of many")).collect();
        let matches =
            matches_in_text_order(&literals.iter().map(String::as_str).collect::<Vec<_>>(), &literals.join(" "));
        assert_eq!(matches.expect("long enough"), (0..3_000).collect::<Vec<_>>());
    }

    #[test]
    fn short_literals_are_rejected() {
        assert!(matches_in_text_order(&["12345"], "").is_err() && matches_in_text_order(&["123456", ""], "").is_err());
    }
}
