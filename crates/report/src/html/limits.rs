//! Limits the lists and texts of an HTML page that would otherwise be too large.
//!
//! Each limit is divided by a `shrink` factor. With a factor of 1, no limit applies.

use galera_rca_document::printable::truncate_chars;
use maud::{Html, html};

/// Base limit for the number of diagnoses on the page.
pub(crate) const MAX_DIAGNOSES: usize = 480;

/// Base limit for the number of rows in a table.
pub(crate) const MAX_TABLE_ROWS: usize = 600;

/// Base limit for the rows in the table of incidents, which says the most for its size.
pub(crate) const MAX_INCIDENT_ROWS: usize = 6_000;

/// Base limits for the number of incidents with a write-up. The first allows a thousand at any shrink factor. The second
/// is tried before anything else is omitted.
pub(crate) const WRITE_UP_LIMITS: [usize; 2] = [60_000, 100];

/// Base limit for the length of a list inside a diagnosis or a table row.
pub(crate) const MAX_LIST_ITEMS: usize = 240;

/// Base limit for the length of one text.
const MAX_TEXT_CHARS: usize = 24_000;

/// Returns `limit` divided by `shrink`, or no limit if `shrink` is 1, so that a page that fits omits nothing.
pub(crate) fn effective_limit(limit: usize, shrink: usize) -> usize {
    if shrink > 1 { limit / shrink } else { usize::MAX }
}

/// Returns the leading items that fit, and a note that counts the omitted ones (empty if there are none). `noun` names
/// the items in the plural.
pub(crate) fn limit_list<'a, T>(items: &'a [T], limit: usize, shrink: usize, noun: &str) -> (&'a [T], Html) {
    let (shown, rest) = items.split_at(effective_limit(limit, shrink).min(items.len()));
    let note = html! {
        @if !rest.is_empty() {
            p.hint { "Omitted " (rest.len()) " of " (items.len()) " " (noun) ". See the JSON report for the full list." }
        }
    };
    (shown, note)
}

/// Truncates a text that can grow with the cluster, such as one that lists every node.
pub(crate) fn limit_text(text: &str, shrink: usize) -> String {
    truncate_chars(text, effective_limit(MAX_TEXT_CHARS, shrink))
}
