//! What the expressions of rules read out of lines. Most of it is read late, and only of the lines that were kept.

use std::collections::BTreeMap;

use crate::engine::cluster::burst::Pending;
use crate::engine::cluster::log::Log;
use crate::engine::scan::expression::Reader;
use crate::engine::scan::line::Line;
use crate::log::parse::event::Event;
use crate::rules::pattern::read_at_once;
use crate::rules::table::{EventSignal, Matcher, Signal, Subject, Table};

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
            bursts.finish(|pending, text| {
                let index = match pending {
                    Pending::Signal(index) => index,
                    Pending::Event(index, event) => return event_captures(&table.events[index as usize], &event),
                };
                let Some(signal) = table.signals.get(index as usize).filter(|signal| has_captures(signal)) else {
                    return Vec::new();
                };
                let reader = readers.entry(index).or_insert_with(|| match &signal.matcher {
                    Matcher::Regex(regex) if regex.has_names() => Reader::new(&regex.source),
                    Matcher::Regex(_) | Matcher::Text => None,
                });
                with_reason(reader.as_ref().map(|reader| reader.read(text)).unwrap_or_default(), signal, text)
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

/// Is there anything that the signal reads out of a line?
pub fn has_captures(signal: &Signal) -> bool {
    signal.errno.is_some() || matches!(&signal.matcher, Matcher::Regex(regex) if regex.has_names())
}

/// What the signal reads out of a line.
pub fn captures_of(signal: &Signal, line: &[u8]) -> Vec<(String, String)> {
    let groups = match &signal.matcher {
        Matcher::Regex(regex) => read_at_once(regex.get(), Line::new(line).matched()),
        Matcher::Text => Vec::new(),
    };
    with_reason(groups, signal, line)
}

/// Adds the English words for the errno that the signal asks for.
fn with_reason(mut groups: Vec<(String, String)>, signal: &Signal, line: &[u8]) -> Vec<(String, String)> {
    let errno = signal.errno.as_ref().and_then(|symbols| Line::new(line).errno_among(symbols));
    groups.extend(errno.map(|errno| ("reason".to_owned(), errno.text().to_owned())));
    groups
}

/// What the signal reads out of an event: the named groups of its `where`, else all fields that the event has.
pub fn event_captures(signal: &EventSignal, event: &Event) -> Vec<(String, String)> {
    let mut groups = signal.fields.iter().filter(|(_, wanted)| wanted.captures()).peekable();
    if groups.peek().is_some() {
        return groups.filter_map(|(name, wanted)| wanted.read(&event.field(name)?)).flatten().collect();
    }
    let value = |name: &&str| Some(((*name).to_owned(), event.field(name)?.into_owned()));
    event.field_names().iter().filter_map(value).collect()
}
