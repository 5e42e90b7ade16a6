//! Extracts the values that rule signatures capture from lines and events.
//!
//! Extraction is usually deferred until the log has been read, so it runs only on the lines that were kept.

use galera_rca_log::parse::event::Event;
use galera_rca_rules::table::{EventSignature, RuleTable, Signature, SignatureMatcher};
use galera_rca_scan::line::LazyLine;

use crate::burst::PendingCaptures;
use crate::log::Log;

/// Extracts all deferred captures in the bursts of `log`.
pub(crate) fn extract_pending(table: &RuleTable, log: &mut Log) {
    for bursts in log.bursts.values_mut().filter(|bursts| !bursts.is_finished()) {
        bursts.finish(|pending, text| match pending {
            PendingCaptures::Signature(index) => line_captures(&table.signatures[index as usize], text),
            PendingCaptures::Event(index, event) => event_captures(&table.events[index as usize], &event),
        });
    }
}

/// Returns whether the signature's text or regex occurs in `text`. Level and errno conditions are ignored, because
/// `text` is only a part of a line.
pub(crate) fn matches_text(signature: &Signature, text: &[u8]) -> bool {
    match &signature.matcher {
        SignatureMatcher::Regex(regex) => regex.is_match(text),
        SignatureMatcher::Text => {
            signature.literals.iter().any(|literal| memchr::memmem::find(text, literal.as_bytes()).is_some())
        }
    }
}

/// Returns the signature's named groups in `line` as `(name, value)` pairs, plus `reason` if it matches an errno.
pub fn line_captures(signature: &Signature, line: &[u8]) -> Vec<(String, String)> {
    let groups = match &signature.matcher {
        SignatureMatcher::Regex(regex) if regex.has_named_groups() => {
            regex.captures(LazyLine::new(line).searchable_text())
        }
        SignatureMatcher::Regex(_) | SignatureMatcher::Text => Vec::new(),
    };
    with_reason(groups, signature, line)
}

/// Appends a `reason` capture with the English message of the errno that the signature matches, if any.
fn with_reason(mut groups: Vec<(String, String)>, signature: &Signature, line: &[u8]) -> Vec<(String, String)> {
    let errno = signature.errno.as_ref().and_then(|symbols| LazyLine::new(line).find_errno(symbols));
    groups.extend(errno.map(|errno| ("reason".to_owned(), errno.text().to_owned())));
    groups
}

/// Returns the named groups of the signature's `where` conditions, or all fields of the event if the conditions capture
/// nothing.
pub fn event_captures(signature: &EventSignature, event: &Event) -> Vec<(String, String)> {
    let mut groups = signature.fields.iter().filter(|(_, condition)| condition.has_captures()).peekable();
    if groups.peek().is_some() {
        return groups
            .filter_map(|(name, condition)| Some(condition.captures(&event.field(name)?)))
            .flatten()
            .collect();
    }
    let value = |name: &&str| Some(((*name).to_owned(), event.field(name)?.into_owned()));
    event.field_names().iter().filter_map(value).collect()
}
