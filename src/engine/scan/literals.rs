//! Finds all literals of the table in a block of text.
//!
//! An automaton over all literals reads every byte, and waits for its table at each. But a literal of eleven bytes or
//! more has, wherever it stands, eight bytes in a row that begin at a multiple of four. So the search looks at every
//! fourth place only, and asks filters whether any literal has the bytes there (four of a short literal): a
//! multiplication and a bit each, with nothing to wait for. At the few places that pass, the literals with those bytes
//! are compared as a whole, so a hit is a proof.

use crate::rules::frequency::STEP;
use crate::rules::grams::{Filters, Grams, LONG, LiteralError, SHORT, TINY, gram, mask, passes};
use crate::rules::load::COMMON;
use crate::rules::packed::number;

/// Places looked at before those that passed are compared.
const TILE: usize = 4 << 10;

/// All literals, ready to be looked for; they are known by their index.
#[derive(Debug)]
pub struct Literals {
    filters: Filters,
    /// Those of the code, then those of the rules, which the build may have indexed.
    grams: [Grams; 2],
    /// The index of the first literal of the rules.
    first_of_rules: u32,
}

/// A place where a literal stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LiteralHit {
    at: u32,
    literal: u32,
}

impl LiteralHit {
    /// Offset of one of the literal's bytes; hits come in the order of this.
    pub fn at(self) -> usize {
        self.at as usize
    }

    /// Index of the literal.
    pub fn literal(self) -> usize {
        self.literal as usize
    }
}

impl Literals {
    /// Prepares the search for the indexed literals of the rules and for some more, each with a number that it stands for.
    ///
    /// # Errors
    /// A literal is too short.
    pub fn new((of_rules, mut filters): (Grams, Filters), more: Vec<(&str, u32)>) -> Result<Self, LiteralError> {
        let more = Grams::new(more, COMMON, &mut filters)?;
        Ok(Self { filters, first_of_rules: more.count(), grams: [more, of_rules] })
    }

    /// Whether the literal of a hit is one of the rules, and what it stands for.
    #[inline(always)]
    pub fn numbers(&self, hit: LiteralHit) -> (bool, impl Iterator<Item = u32>) {
        let of_rules = hit.literal.checked_sub(self.first_of_rules);
        (of_rules.is_some(), self.grams[usize::from(of_rules.is_some())].numbers(of_rules.unwrap_or(hit.literal)))
    }

    /// All places of `text` where literals stand, in order.
    pub fn hits(&self, text: &[u8], out: &mut Vec<LiteralHit>) {
        out.clear();
        let mut places = [0; TILE];
        let (words, _) = text.as_chunks::<STEP>();
        // The last word lacks the four bytes after it, and what follows it is no whole word.
        let whole = words.len().saturating_sub(1);
        for from in (0..whole).step_by(TILE) {
            let tile = &words[from..whole.min(from + TILE) + 1];
            let count = self.pass(&tile[..tile.len() - 1], &mut places);
            let left = self.pass_again(tile, &mut places, count);
            for &place in places.iter().take(left) {
                self.compare(text, (from + place as usize) * STEP, out);
            }
        }
        for at in (whole * STEP..text.len()).step_by(STEP) {
            self.compare(text, at, out);
        }
    }

    /// The hot loop: which words may begin a gram? Puts their places at the front, and gives their number.
    fn pass(&self, words: &[[u8; STEP]], places: &mut [u32; TILE]) -> usize {
        let [filter, ..] = self.filters.all();
        let mut count = 0;
        for (place, word) in (0..).zip(words) {
            // Written in any case and counted only if it passes: no branch can be foretold wrong.
            places[count % TILE] = place;
            count += usize::from(passes(filter, u64::from(u32::from_le_bytes(*word))));
        }
        count
    }

    /// Looks closer at the places that passed: whole grams. Gives the number of those left.
    fn pass_again(&self, words: &[[u8; STEP]], places: &mut [u32; TILE], count: usize) -> usize {
        let [_, long, short] = self.filters.all();
        let mut left = 0;
        for at in 0..count.min(TILE) {
            let place = places[at];
            let Some([low, high]) = words.get(place as usize..).and_then(<[_]>::first_chunk) else { continue };
            let (low, high) = (u64::from(u32::from_le_bytes(*low)), u64::from(u32::from_le_bytes(*high)));
            places[left % TILE] = place;
            left += usize::from(passes(long, low | high << 32) | passes(short, low));
        }
        left
    }

    fn compare(&self, text: &[u8], at: usize, out: &mut Vec<LiteralHit>) {
        let (here, [_, long, short]) = (gram(&text[at..]), self.filters.all());
        if passes(long, here) {
            self.compare_all::<LONG>(here, text, at, out);
        }
        if passes(short, here & mask(SHORT)) {
            self.compare_all::<SHORT>(here, text, at, out);
            self.compare_all::<TINY>(here, text, at, out);
        }
    }

    fn compare_all<const WIDTH: usize>(&self, here: u64, text: &[u8], at: usize, out: &mut Vec<LiteralHit>) {
        let hit = |literal| LiteralHit { at: number(at), literal };
        self.grams[0].find(text, at, here, WIDTH, |literal| out.push(hit(literal)));
        self.grams[1].find(text, at, here, WIDTH, |literal| out.push(hit(self.first_of_rules + literal)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::grams::SHORTEST;

    /// The places of the literals in their list, in the order of the text. Every other one is taken for that of a rule.
    fn in_order(literals: &[&str], text: &str) -> Result<Vec<usize>, LiteralError> {
        let (of_rules, more) = literals.iter().copied().zip(0..).partition(|(_, index)| index % 2 == 0);
        let (mut filters, mut hits) = (Filters::default(), Vec::new());
        let search = Literals::new((Grams::new(of_rules, COMMON, &mut filters)?, filters), more)?;
        search.hits(text.as_bytes(), &mut hits);
        assert!(hits.is_sorted_by_key(|hit| hit.at()));
        Ok(hits.iter().flat_map(|hit| search.numbers(*hit).1).map(|index| index as usize).collect())
    }

    fn found(literals: &[&str], text: &str) -> Vec<usize> {
        let mut found = in_order(literals, text).expect("long enough");
        found.sort_unstable();
        found
    }

    fn searched(literals: &[&str], text: &str) -> Vec<usize> {
        let count =
            |literal: &str| (0..text.len()).filter(|&at| text.as_bytes()[at..].starts_with(literal.as_bytes())).count();
        literals.iter().enumerate().flat_map(|(index, literal)| std::iter::repeat_n(index, count(literal))).collect()
    }

    #[test]
    fn literals_of_all_lengths_are_found_at_all_places() {
        let whole = "a needle, and needles in a long line";
        let literals: Vec<&str> = (SHORTEST..=whole.len()).map(|length| &whole[..length]).collect();
        for before in 0..9 {
            for after in 0..9 {
                let text = format!("{}{whole}{}", "-".repeat(before), "+".repeat(after));
                assert_eq!(found(&literals, &text), searched(&literals, &text), "{text}");
            }
        }
    }

    #[test]
    fn overlapping_and_repeated_literals_are_all_found() {
        let literals = ["======", "========", "============", "== x ==", "unknown", "alert unknown ca", "known c"];
        for length in 0..60 {
            let text = format!("{0} x {0}alert unknown caunknown\nalert unknown c", "=".repeat(length));
            assert_eq!(found(&literals, &text), searched(&literals, &text), "{text}");
        }
    }

    #[test]
    fn tiles_join_without_a_gap() {
        let text = "in a line: needle, and the needles of pines\n".repeat(3 * TILE * STEP / 40);
        let literals = ["needle", "needles", "in a line", "the needles of pines\nin a line", "pines\ni"];
        assert_eq!(found(&literals, &text), searched(&literals, &text));
    }

    #[test]
    fn a_place_may_hold_something_at_each_word() {
        let text = "abcdefgh".repeat(TILE);
        let literals = ["abcdef", "efghab", "bcdefgha", "cdefghabcdefgh"];
        assert_eq!(found(&literals, &text), searched(&literals, &text));
    }

    #[test]
    fn empty_and_tiny_texts_are_fine() {
        for text in ["", "\n", "need", "needl", "needle", "a needle", "\u{e9}\0needle\0"] {
            assert_eq!(found(&["needle", "\0needle"], text), searched(&["needle", "\0needle"], text));
        }
        assert!(found(&[], "needle").is_empty());
    }

    #[test]
    fn many_literals_are_told_apart() {
        let literals: Vec<String> = (0..3_000).map(|number| format!("number {number:05} of many")).collect();
        let found = in_order(&literals.iter().map(String::as_str).collect::<Vec<_>>(), &literals.join(" "));
        assert_eq!(found.expect("long enough"), (0..3_000).collect::<Vec<_>>());
    }

    #[test]
    fn short_literals_are_refused() {
        assert!(in_order(&["12345"], "").is_err());
    }
}
