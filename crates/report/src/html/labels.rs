//! Formats evidence, sizes and counts for the HTML report.

use std::ops::Range;

use galera_rca_document::{Evidence, EvidenceRole};
use galera_rca_log::parse::line_prefix::parse_line_prefix;

use crate::highlight::decisive_range;
use crate::labels::role_name;

/// Returns the note of an evidence line, or the name of its role if it has no note.
pub fn evidence_label(evidence: &Evidence) -> &str {
    if evidence.note.is_empty() { role_name(evidence.role) } else { &evidence.note }
}

/// Returns the byte range of `line` to highlight. That is the matched words of a decisive line, or its whole message if
/// it has neither matched words nor a note. In all other cases the range is empty.
pub fn highlight_range(line: &str, evidence: &Evidence) -> Range<usize> {
    let message = || str::from_utf8(parse_line_prefix(line.as_bytes())?.message).ok();
    match evidence.role {
        EvidenceRole::Decisive if !evidence.deciding.is_empty() => decisive_range(line, &evidence.deciding),
        EvidenceRole::Decisive if evidence.note.is_empty() => decisive_range(line, message().unwrap_or_default()),
        _ => 0..0,
    }
}

/// Formats a count with its noun, adding `s` for the plural.
pub fn count_with_noun(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
