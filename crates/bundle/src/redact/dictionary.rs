//! Stores any number of values once each, and finds them at the word boundaries of a text.
//!
//! An automaton searches faster, but takes several times the memory of its values, and must be built again after each
//! addition. Here, a hash table of the first bytes of the values rules out nearly all positions of a text, and the
//! sorted values decide the remaining ones.

use std::collections::{BTreeMap, HashSet};
use std::ops::Bound::{Included, Unbounded};

use foldhash::fast::RandomState;

/// The number of leading bytes of a key that the hash table has.
const HEAD_BYTES: usize = 8;

/// A map from byte strings without ASCII capitals. Every `key` argument must have been converted to that form.
#[derive(Clone, Debug)]
pub(super) struct Dictionary<Value> {
    entries: BTreeMap<Box<[u8]>, Value>,
    /// The first [`HEAD_BYTES`] of each key, or all of a shorter key.
    heads: HashSet<[u8; HEAD_BYTES], RandomState>,
    /// For each byte, bit `n` is set if a head of `n + 1` bytes begins with it in either case.
    head_lengths: [u8; 256],
}

impl<Value> Default for Dictionary<Value> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), heads: HashSet::default(), head_lengths: [0; 256] }
    }
}

impl<Value> Dictionary<Value> {
    /// Returns the number of keys.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the value of `key`.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Value> {
        self.entries.get(key)
    }

    /// Adds an entry, unless its key is empty or already present. Returns whether it was added.
    pub(super) fn insert(&mut self, key: &[u8], value: Value) -> bool {
        let Some(first) = key.first().filter(|_| !self.entries.contains_key(key)) else { return false };
        self.entries.insert(key.into(), value);

        let head = &key[..key.len().min(HEAD_BYTES)];
        self.heads.insert(padded_lowercase(head));
        for byte in [*first, first.to_ascii_uppercase()] {
            self.head_lengths[usize::from(byte)] |= 1 << (head.len() - 1);
        }
        true
    }

    /// Returns the offsets in `text` at which a key may begin, ignoring case. They include the start of every key that
    /// occurs between word boundaries, and of every occurrence of the first [`HEAD_BYTES`] of a key after a boundary.
    pub(super) fn candidate_starts(&self, text: &[u8]) -> impl Iterator<Item = usize> {
        let end = if self.entries.is_empty() { 0 } else { text.len() };
        (0..end).filter(move |&start| self.has_head_at(text, start))
    }

    fn has_head_at(&self, text: &[u8], start: usize) -> bool {
        let lengths = self.head_lengths[usize::from(text[start])];
        if lengths == 0 || is_inside_word(text, start) {
            return false;
        }

        (1..=HEAD_BYTES.min(text.len() - start)).any(|length| {
            let end = start + length;
            lengths & (1 << (length - 1)) != 0
                && (length == HEAD_BYTES || !is_inside_word(text, end))
                && self.heads.contains(&padded_lowercase(&text[start..end]))
        })
    }

    /// Returns the entries whose keys are prefixes of `key`, beginning with the longest.
    pub(super) fn prefixes_of<'a>(&'a self, mut key: &[u8]) -> impl Iterator<Item = (&'a [u8], &'a Value)> {
        // Each prefix sorts before the key, and is also a prefix of all keys in between.
        std::iter::from_fn(move || {
            loop {
                let (known, value) = self.at_or_before(key)?;
                let length = common_prefix_len(key, known);
                key = &key[..length.min(known.len() - 1)];
                if length == known.len() {
                    return Some((known, value));
                }
            }
        })
    }

    /// Returns the entry whose key shares the longest prefix with `key`, after the length of that prefix. In sorted
    /// order, it is one of the two neighbors of `key`.
    pub(super) fn nearest(&self, key: &[u8]) -> Option<(usize, &[u8], &Value)> {
        let neighbors = self.at_or_after(key).into_iter().chain(self.at_or_before(key));
        let neighbors = neighbors.map(|(known, value)| (common_prefix_len(key, known), known, value));
        neighbors.max_by_key(|(length, ..)| *length)
    }

    /// Returns the first entry whose key begins with `prefix`.
    pub(super) fn first_with_prefix(&self, prefix: &[u8]) -> Option<&Value> {
        let (known, value) = self.at_or_after(prefix)?;
        known.starts_with(prefix).then_some(value)
    }

    fn at_or_before(&self, key: &[u8]) -> Option<(&[u8], &Value)> {
        let (known, value) = self.entries.range::<[u8], _>((Unbounded, Included(key))).next_back()?;
        Some((known, value))
    }

    fn at_or_after(&self, key: &[u8]) -> Option<(&[u8], &Value)> {
        let (known, value) = self.entries.range::<[u8], _>((Included(key), Unbounded)).next()?;
        Some((known, value))
    }
}

/// Returns up to [`HEAD_BYTES`] in lower case, followed by zeros.
fn padded_lowercase(bytes: &[u8]) -> [u8; HEAD_BYTES] {
    std::array::from_fn(|index| bytes.get(index).map_or(0, u8::to_ascii_lowercase))
}

/// Returns the number of leading bytes in which `left` and `right` agree.
pub(super) fn common_prefix_len(left: &[u8], right: &[u8]) -> usize {
    left.iter().zip(right).take_while(|(left, right)| left == right).count()
}

/// Returns whether the offset `at` is between two ASCII letters or digits.
pub(super) fn is_inside_word(text: &[u8], at: usize) -> bool {
    let is_word_byte = |index: usize| text.get(index).is_some_and(u8::is_ascii_alphanumeric);
    at > 0 && is_word_byte(at - 1) && is_word_byte(at)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use aho_corasick::AhoCorasick;

    use super::*;

    proptest::proptest! {
        #[test]
        fn finds_the_same_whole_words_as_an_automaton(
            keys in proptest::collection::btree_set("[ab1 .é]{1,3}|a{7,10}[b.]?", 1..12),
            text in "([abAB1 .é]|[aA]{7}){0,30}",
        ) {
            let (text, mut dictionary) = (text.as_bytes(), Dictionary::default());
            keys.iter().for_each(|key| assert!(dictionary.insert(key.as_bytes(), ())));
            let mut found = BTreeSet::new();
            for start in dictionary.candidate_starts(text) {
                let rest = text[start..].to_ascii_lowercase();
                found.extend(dictionary.prefixes_of(&rest).map(|(key, ())| (start, start + key.len())));
            }
            found.retain(|(_, end)| !is_inside_word(text, *end));

            let automaton = AhoCorasick::builder().ascii_case_insensitive(true).build(&keys).expect("an automaton");
            let mut expected = BTreeSet::from_iter(automaton.find_overlapping_iter(text).map(|hit| (hit.start(), hit.end())));
            expected.retain(|(start, end)| !is_inside_word(text, *start) && !is_inside_word(text, *end));
            assert_eq!(found, expected);
        }
    }
}
