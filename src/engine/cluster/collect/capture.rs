//! What the expressions of rules read out of lines. Most of it is read late, and only of the lines that were kept.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::engine::cluster::log::Log;
use crate::engine::scan::expression::Reader;
use crate::engine::scan::line::MATCHED_BYTES;
use crate::rules::pattern::read_at_once;
use crate::rules::table::{Matcher, Signal, Subject, Table};

/// Reads the captures that wait in these logs, subject by subject.
pub fn finish(table: &Table, mut all: Vec<&mut Log>) {
    let mut open: BTreeMap<Subject, Vec<usize>> = BTreeMap::new();
    for (index, log) in all.iter().enumerate() {
        for (&subject, _) in log.bursts.iter().filter(|(_, bursts)| !bursts.are_finished()) {
            open.entry(subject).or_default().push(index);
        }
    }
    for (subject, logs) in open {
        // Logs that have seen much have hundreds of expressions with captures, so they are dropped again.
        let mut readers = BTreeMap::new();
        for log in logs {
            let Some(bursts) = all[log].bursts.get_mut(&subject) else { continue };
            Arc::make_mut(bursts).finish(|signal, text| {
                let reader =
                    readers.entry(signal).or_insert_with(|| match &table.signals.get(signal as usize)?.matcher {
                        Matcher::Regex(regex) => Reader::new(&regex.source),
                        Matcher::Text => None,
                    });
                reader.as_ref().map(|reader| reader.read(text)).unwrap_or_default()
            });
        }
    }
}

/// Is the signal found in a text that is no line?
pub fn tells(signal: &Signal, text: &[u8]) -> bool {
    match &signal.matcher {
        Matcher::Regex(regex) => regex.get().is_some_and(|regex| regex.is_match(text)),
        Matcher::Text => signal.literals.iter().any(|literal| memchr::memmem::find(text, literal.as_bytes()).is_some()),
    }
}

/// What the signal's expression reads out of a line.
pub fn captures_of(signal: &Signal, line: &[u8]) -> Vec<(String, String)> {
    match &signal.matcher {
        Matcher::Regex(regex) => captures(regex.get(), line),
        Matcher::Text => Vec::new(),
    }
}

/// The same for an expression.
pub fn captures(regex: Option<&regex::bytes::Regex>, text: &[u8]) -> Vec<(String, String)> {
    read_at_once(regex, &text[..text.len().min(MATCHED_BYTES)])
}
