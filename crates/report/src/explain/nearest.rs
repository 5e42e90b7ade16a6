//! Finds the known messages that are most similar to an unknown one, by the pairs of letters that they share.
//!
//! Only `explain` shows them. In a report they would be taken for diagnoses.

use galera_rca_document::printable::printable;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::schema::{Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;
use serde::Serialize;
use strsim::sorensen_dice;

const MAX_SIMILAR: usize = 3;

/// Unrelated sentences share about a quarter of their pairs of letters.
const MIN_SIMILARITY: f64 = 0.5;

/// Only the start of a line is compared, because the rest of a long line is usually an SQL statement or a dump.
const MAX_COMPARED_LETTERS: usize = 300;

/// A known message that resembles an unknown one, with the id and title of its rule.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SimilarMessage {
    pub rule: String,
    pub title: String,
    pub text: String,
}

/// Returns the rules most similar to `line`, each with the nearest of its messages.
///
/// A line with its own MySQL error code gets no suggestion, because the code shows that it is a different message. A
/// warning is never compared with a critical fault.
pub(crate) fn find_similar(table: &RuleTable, line: &str) -> Vec<SimilarMessage> {
    let prefix = parse_line_prefix(line.as_bytes());
    if prefix.and_then(|prefix| prefix.error_code).is_some_and(|code| code != b"MY-000000") {
        return Vec::new();
    }
    let is_warning = prefix.is_some_and(|prefix| prefix.level == Some(Level::Warning));
    let letters = letters_of(strip_line_prefix(line));

    let mut similar = Vec::new();
    for rule in table.rules.iter().map(|compiled| &compiled.rule) {
        let is_fault = matches!(rule.role, Role::Cause | Role::Symptom);
        if !is_fault || (is_warning && rule.severity == Severity::Critical) {
            continue;
        }
        let scores = wordings(rule).map(|text| (similarity(&letters, text), text));
        let nearest = scores.max_by(|left, right| left.0.total_cmp(&right.0));
        similar.extend(nearest.filter(|(score, _)| *score >= MIN_SIMILARITY).map(|(score, text)| (score, rule, text)));
    }
    // Of the rules that share a message, the one that needs the least further evidence is the most general.
    similar.sort_by(|left, right| right.0.total_cmp(&left.0).then(left.1.require.len().cmp(&right.1.require.len())));

    let write = |(_, rule, text): (f64, &Rule, &str)| SimilarMessage {
        rule: rule.id.clone(),
        title: generic_title(&rule.title),
        text: printable(text.as_bytes()),
    };
    similar.into_iter().take(MAX_SIMILAR).map(write).collect()
}

/// Returns the messages that a rule knows: the texts that it matches, and the lines of its examples that have one of them.
fn wordings(rule: &Rule) -> impl Iterator<Item = &str> {
    let literals = Vec::from_iter(rule.matches.iter().flat_map(|matcher| matcher.literals()).map(String::as_str));
    let mut lines = Vec::from_iter(rule.examples.iter().flat_map(|example| example.log.lines()));
    // The other lines are context, which many examples share. Without a text for each match, they cannot be told apart.
    if rule.matches.iter().all(|matcher| matcher.literals().next().is_some()) {
        lines.retain(|line| literals.iter().any(|literal| line.contains(literal)));
    }
    lines.into_iter().map(strip_line_prefix).chain(literals)
}

/// Returns the share of the pairs of `letters` that a `known` message has too, from 0 to 1.
fn similarity(letters: &str, known: &str) -> f64 {
    let known = letters_of(known);
    // A text three times as long as the other cannot reach the minimum.
    let is_comparable = 3 * letters.len().min(known.len()) > letters.len().max(known.len());
    if is_comparable { sorensen_dice(letters, &known) } else { 0.0 }
}

/// Returns the letters of a message in lower case, without the words that have a digit, such as ids and addresses.
fn letters_of(message: &str) -> String {
    let words = message.split_whitespace().filter(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
    let letters = words.flat_map(str::chars).filter(char::is_ascii_alphabetic);
    letters.take(MAX_COMPARED_LETTERS).map(|letter| letter.to_ascii_lowercase()).collect()
}

fn strip_line_prefix(line: &str) -> &str {
    parse_line_prefix(line.as_bytes()).and_then(|prefix| std::str::from_utf8(prefix.message).ok()).unwrap_or(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelled_message_finds_the_correct_one() {
        let table = RuleTable::new(galera_rca_builtin::rules(&[]).expect("the embedded rules load"))
            .expect("the embedded rules compile");
        let similar = find_similar(&table, "no nodes coming from a prim vue, no prim");
        assert!(similar.iter().any(|message| message.text.contains("nodes coming from prim")), "{similar:?}");
        assert!(find_similar(&table, "the quick brown fox jumps over lazy dogs").is_empty());
    }
}
