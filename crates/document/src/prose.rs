//! Turns clauses into sentences.

/// The words with which our own clauses begin. Any other first word may be a path or a name, whose case must not change.
const FIRST_WORDS: [&str; 10] = ["a", "all", "an", "logs", "more", "no", "snapshots", "the", "there", "two"];

/// Returns `clause` with a capital first letter, unless it begins with a name.
pub fn capitalized(clause: &str) -> String {
    let is_prose = clause.split_once(' ').is_some_and(|(word, _)| FIRST_WORDS.contains(&word));
    let (first, rest) = clause.split_at(usize::from(is_prose));
    format!("{}{rest}", first.to_ascii_uppercase())
}
