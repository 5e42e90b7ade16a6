//! What a text is about: the stems of its words, their pairs, and what the field's vocabulary makes of both.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use serde::Deserialize;

use crate::tables::read::table_text;

/// Words that are too common to carry meaning.
const STOP_WORDS: [&str; 23] = [
    "the", "an", "of", "to", "is", "in", "for", "on", "at", "by", "be", "it", "or", "and", "with", "from", "this",
    "that", "was", "has", "have", "are", "wsrep",
];

/// Stems are truncated to this length.
const MAX_STEM_BYTES: usize = 6;

/// A search term, identified by its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term {
    pub hash: u32,
    pub kind: TermKind,
}

/// What a term represents.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TermKind {
    /// The stem of one word.
    Word,
    /// The stems of two adjacent words.
    Pair,
    /// A group of words or phrases with the same meaning.
    Synonym,
}

/// Returns the terms of a text. Numbers, ids and stop words are skipped.
pub fn extract_terms(text: &str) -> BTreeSet<Term> {
    let literal_terms = words_and_pairs(text);
    let synonyms: Vec<Term> = literal_terms.iter().filter_map(|term| VOCABULARY.synonyms.get(term).copied()).collect();
    literal_terms.into_iter().chain(synonyms).collect()
}

/// Returns the rule area that a term indicates, or `None` if it indicates none.
pub(crate) fn area_of(term: &Term) -> Option<&'static str> {
    VOCABULARY.areas.get(term).map(String::as_str)
}

/// Returns true if the messages of this area nearly always contain a term that indicates it.
pub(crate) fn is_area_usually_named(area: &str) -> bool {
    VOCABULARY.usually_named_areas.contains(area)
}

/// Returns the terms for the single words of a text, followed by those for adjacent pairs.
fn words_and_pairs(text: &str) -> Vec<Term> {
    let text = text.to_ascii_lowercase();
    let words = text.split(|c: char| !c.is_ascii_alphanumeric()).map(|word| word.trim_end_matches(char::is_numeric));
    let is_significant = |word: &&str| word.len() > 1 && !word.contains(char::is_numeric) && !STOP_WORDS.contains(word);
    let stems: Vec<&str> = words.filter(is_significant).map(stem).collect();
    let pairs = stems.windows(2).map(|pair| hash_term(TermKind::Pair, pair));
    stems.iter().map(|stem| hash_term(TermKind::Word, &[stem])).chain(pairs).collect()
}

/// Removes a common English ending from a word longer than four letters, and truncates the result.
fn stem(word: &str) -> &str {
    let stripped = ["ing", "ed", "es", "s", "e"].iter().find_map(|ending| word.strip_suffix(ending));
    let stripped = stripped.filter(|_| word.len() > 4).unwrap_or(word);
    stripped.get(..MAX_STEM_BYTES).unwrap_or(stripped)
}

/// Hashes stems into a term with FNV-1a. The hash must be the same on the build machine and on the target platform.
fn hash_term(kind: TermKind, stems: &[&str]) -> Term {
    let bytes = stems.iter().flat_map(|stem| stem.bytes().chain([kind as u8]));
    Term { hash: bytes.fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)), kind }
}

/// The vocabulary file, indexed by term.
#[derive(Default)]
struct Vocabulary {
    /// Maps a word or pair to the term of its synonym group.
    synonyms: BTreeMap<Term, Term>,
    usually_named_areas: BTreeSet<String>,
    /// Maps a word or pair to the rule area that it indicates.
    areas: BTreeMap<Term, String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct VocabularyFile {
    alike: Vec<Vec<String>>,
    named: BTreeSet<String>,
    areas: BTreeMap<String, Vec<String>>,
}

/// The parsed vocabulary. The build script evaluates it first, so an error in the file fails the build instead of
/// causing a panic at run time.
static VOCABULARY: LazyLock<Vocabulary> = LazyLock::new(|| {
    let file: VocabularyFile =
        toml::from_str(table_text("rules/tables/vocabulary.toml")).expect("rules/tables/vocabulary.toml");
    let phrase_term = |phrase: &String| match words_and_pairs(phrase)[..] {
        [term] | [_, _, term] => term,
        _ => panic!("rules/tables/vocabulary.toml: '{phrase}' must have one or two significant words"),
    };
    let mut vocabulary = Vocabulary { usually_named_areas: file.named, ..Vocabulary::default() };
    for phrases in &file.alike {
        let synonym = hash_term(TermKind::Synonym, &[&phrases.concat()]);
        vocabulary.synonyms.extend(phrases.iter().map(|phrase| (phrase_term(phrase), synonym)));
    }
    for (area, phrases) in &file.areas {
        vocabulary.areas.extend(phrases.iter().map(|phrase| (phrase_term(phrase), area.clone())));
    }
    vocabulary
});
