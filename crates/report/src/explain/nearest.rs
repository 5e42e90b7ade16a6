//! Finds the known messages that are most similar to an unknown one.

use galera_rca_document::printable::printable;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::schema::{Rule, Severity};
use galera_rca_rules::similarity::wordings;
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::terms::extract_terms;
use serde::Serialize;

use super::guess;

/// A known message that resembles an unknown one, with the id and title of its rule.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct SimilarMessage {
    pub rule: String,
    pub title: String,
    pub text: String,
}

/// Returns the rules most similar to `line`, each with the message of that rule that shares the most terms with the
/// line.
///
/// A line with its own MySQL error code gets no suggestion, because the code shows that it is a different message. A
/// warning is never compared with a critical fault.
pub(crate) fn find_similar(table: &RuleTable, line: &str) -> Vec<SimilarMessage> {
    let prefix = parse_line_prefix(line.as_bytes());
    if prefix.and_then(|prefix| prefix.error_code).is_some_and(|code| code != b"MY-000000") {
        return Vec::new();
    }
    let is_warning = prefix.is_some_and(|prefix| prefix.level == Some(Level::Warning));
    let line_terms = extract_terms(strip_line_prefix(line));
    let best_match = |rule: &Rule| {
        let text = wordings(rule)
            .map(strip_line_prefix)
            .max_by_key(|known| extract_terms(known).intersection(&line_terms).count());
        let title = generic_title(&rule.title);
        SimilarMessage { rule: rule.id.clone(), title, text: printable(text.unwrap_or_default().as_bytes()) }
    };
    guess::similar_rules(table, line, &[])
        .into_iter()
        .filter(|rule| !is_warning || rule.severity < Severity::Critical)
        .map(best_match)
        .collect()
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
