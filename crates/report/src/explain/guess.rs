//! Suggests the most similar rules for a log message that no rule matches.
//!
//! Only `explain` shows these guesses. In a report they would be taken for diagnoses, and they are often wrong.

use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_rules::schema::Rule;
use galera_rca_rules::table::RuleTable;

const MAX_GUESSES: usize = 3;

/// Only the start of a line is compared, because the rest of a long line is usually an SQL statement or a dump.
const MAX_MESSAGE_BYTES: usize = 400;

/// Returns up to three enabled built-in rules that resemble a log line, most similar first.
///
/// The example wordings of `ignored_rules` are not used, so that tests can treat a known line as new.
pub fn similar_rules<'a>(table: &'a RuleTable, line: &str, ignored_rules: &[&str]) -> Vec<&'a Rule> {
    let ids = galera_rca_builtin::similarity_index()
        .map(|index| index.similar_rules(&similarity_query(line), ignored_rules))
        .unwrap_or_default();
    let enabled_rule = |id: &str| table.rule_by_id(id).map(|compiled| &compiled.rule);
    ids.into_iter().filter_map(enabled_rule).take(MAX_GUESSES).collect()
}

/// Reduces a line to `subsystem: message`. Output of state transfer scripts and tools gets the subsystem `SST`.
fn similarity_query(line: &str) -> String {
    let line = &line[..line.floor_char_boundary(MAX_MESSAGE_BYTES)];
    let Some(prefix) = parse_line_prefix(line.as_bytes()) else { return line.to_owned() };
    let subsystem = match prefix.producer {
        Producer::SstScript | Producer::Socat | Producer::Backup | Producer::Stunnel | Producer::Rsync => b"SST",
        _ => prefix.subsystem.unwrap_or_default(),
    };
    String::from_utf8_lossy(&[subsystem, b": ", prefix.message].concat()).into_owned()
}
