//! Builds the sections about incidents: their list with its totals, their timeline, and the write-up of one of them.

use std::cmp::Reverse;

use galera_rca_document::Document;
use galera_rca_document::incident::{Incident, IncidentKind, KeyEvent};
use galera_rca_document::printable::truncate_chars;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_rules::schema::Severity;

use super::tables::{count, format_time, new_table, text};
use super::{Block, Cell, CellKind, Item, Section, SectionKind, Table, field, text_field};
use crate::incidents::wording;
use crate::summary::describe_rule;

/// Limits the contributing factors in a write-up.
const MAX_FACTORS: usize = 4;

/// Limits the commands and services among the changes in a write-up.
const MAX_ACTIVITIES: usize = 8;

/// Limits the log lines that a write-up quotes.
const MAX_QUOTES: usize = 4;

/// Limits the length of a quoted line.
const MAX_QUOTE_CHARS: usize = 200;

/// The number of incidents that the top of a report on a period names.
const MAX_WORST_INCIDENTS: usize = 3;

/// Returns the totals, followed by a table of all incidents in chronological order.
pub(crate) fn list(document: &Document) -> Section<'_> {
    let mut blocks = Vec::new();
    for (label, sentences) in wording::totals(document) {
        let has_several = sentences.len() > 1;
        blocks.push(field(label, sentences.into_iter().map(if has_several { Item::Entry } else { Item::Text })));
    }

    blocks.push(Block::Table(table(&document.incidents)));

    let title = format!("{}{}", wording::count_incidents(document), document.time_zone_suffix());
    Section::new(SectionKind::Incidents, title, blocks)
}

/// Returns a table with one row for each incident.
pub(crate) fn table<'a>(incidents: impl IntoIterator<Item = &'a Incident>) -> Table<'a> {
    let mut table = new_table("incidents", &["#", "start", "duration", "impact", "data", "root cause"]);
    table.keeps_last_rows = true;
    for incident in incidents {
        table.rows.push(vec![
            count(incident.number),
            Cell(format_time(incident.from), CellKind::Time(incident.from)),
            text(wording::duration(incident)),
            text(wording::impact(incident)),
            text(wording::data(incident)),
            Cell(wording::title(incident), CellKind::Incident(incident.number)),
        ]);
    }
    table
}

/// Lists the worst incidents of a period.
pub(super) fn worst(document: &Document) -> Block<'_> {
    let mut worst = Vec::from_iter(&document.incidents);
    worst.sort_by_key(|incident| Reverse(incident.gravity()));
    let rows = worst
        .iter()
        .take(MAX_WORST_INCIDENTS)
        .map(|incident| format!("Incident {}: {}", incident.number, wording::row(incident)));
    field("WORST", rows.map(Item::Entry))
}

/// Returns the chains of all incidents as one table. Only the latest incident has its routine events, and the changes on the hosts.
pub(super) fn timeline(document: &Document) -> Section<'_> {
    let mut table = Table { keeps_last_rows: true, ..new_table("events", &["time", "event"]) };
    let mut events = Vec::new();
    for incident in &document.incidents {
        let is_latest = document.incidents.last().is_some_and(|last| last.number == incident.number);
        events.extend(incident.events.iter().filter(|event| is_latest || event.importance() > 0));
    }

    // Within one second, a change precedes its effect.
    let changes = document.incidents.last().into_iter().flat_map(|latest| document.changes_around(latest));
    let changes = changes.filter(|(change, host)| !change.is_activity() && host.stopped_at.is_none());
    let mut rows = Vec::from_iter(changes.map(|(change, host)| (Some(host.at), change.describe_on(host))));
    rows.extend(events.into_iter().map(|event| (event.at, event.with_reason())));
    rows.sort_by_key(|(at, _)| at.map(ReportTimestamp::truncated_to_second));

    for (at, description) in rows {
        table.rows.push(vec![Cell(format_time(at), CellKind::Time(at)), text(description)]);
    }
    Section::new(SectionKind::Timeline, format!("Timeline{}", document.time_zone_suffix()), [Block::Table(table)])
}

/// Returns the draft of a post-mortem. It leaves out what the logs cannot know.
pub(crate) fn write_up<'a>(document: &'a Document, incident: &'a Incident) -> Section<'a> {
    let data = incident.data.as_ref().map_or(wording::NO_POSITIONS, |statement| &statement.text);
    let trigger = incident.trigger.and_then(|index| incident.events.get(index));

    let blocks = [
        text_field("SUMMARY", Some(wording::summary(incident))),
        text_field("CLUSTER", Some(wording::describe_cluster(document))),
        text_field("IMPACT", wording::describe_impact(incident)),
        text_field("DATA", Some(data)),
        text_field("TRIGGER", trigger.map(|event| event.sentence(incident.from))),
        text_field("ROOT CAUSE", describe_root_cause(document, incident)),
        Block::Table(event_table(document, incident)),
        field("CHANGES", changes(document, incident)),
        field("LOG LINES", quoted_lines(document, incident)),
        field("OTHER FACTORS", other_factors(document, incident)),
        field("PREVENTION", incident.prevention.iter().cloned().map(Item::Entry)),
    ];

    let title = format!("Incident {}: {}", incident.number, incident.title);
    Section::new(SectionKind::WriteUp, title, blocks)
}

/// States the root cause with its diagnosis. Returns `None` if there is none and the incident is not a failure.
fn describe_root_cause(document: &Document, incident: &Incident) -> Option<String> {
    match (wording::describe_cause(incident), document.root_cause_of(incident)) {
        (Some(cause), Some(root)) => Some(format!("{cause} (Diagnosis: {}.)", describe_rule(root))),
        (Some(cause), None) => Some(cause),
        (None, _) if incident.kind == IncidentKind::Failure => Some("No diagnosis explains this incident.".to_owned()),
        (None, _) => None,
    }
}

/// Returns a row for each event of an incident, with the time of the event that caused it.
fn event_table<'a>(document: &Document, incident: &'a Incident) -> Table<'a> {
    let time_of = |event: &KeyEvent| event.at.zip(incident.from).map(|(at, from)| at.format_relative_to(from));
    let mut table = new_table("events", &["time", "event", "source"]);

    for event in &incident.events {
        let cause_time = event.caused_by.and_then(|index| time_of(incident.events.get(index)?));
        let cause = cause_time.map(|time| format!(", as a result of the event at {time}")).unwrap_or_default();
        table.rows.push(vec![
            Cell(time_of(event).unwrap_or_else(|| "-".to_owned()), CellKind::Time(event.at)),
            text(format!("{}{cause}", event.with_reason())),
            Cell(wording::cite(document, event), CellKind::Line(&event.input, event.line)),
        ]);
    }
    table
}

/// Returns what has changed on the hosts around an incident. Of the commands and services, it has those nearest to its start.
fn changes<'a>(document: &Document, incident: &Incident) -> Vec<Item<'a>> {
    let Some(from) = incident.from else { return Vec::new() };
    let (mut activities, mut changes): (Vec<_>, Vec<_>) =
        document.changes_around(incident).into_iter().partition(|(change, _)| change.is_activity());
    activities.sort_by_key(|(_, host)| (host.at.instant() - from.instant()).abs());
    changes.extend(activities.into_iter().take(MAX_ACTIVITIES));
    changes.sort_by_key(|(_, host)| host.at);

    let mut lines = Vec::new();
    for (change, host) in changes {
        lines.push(format!("{}  {}.", host.at.format_relative_to(from), change.describe_on(host)));
    }
    lines.dedup();
    lines.into_iter().map(Item::Entry).collect()
}

/// Returns the first log lines that the events of an incident quote, each after its place.
fn quoted_lines<'a>(document: &Document, incident: &Incident) -> Vec<Item<'a>> {
    let mut quotes = Vec::new();
    for event in &incident.events {
        if let Some(quote) = &event.quote {
            quotes.push(format!("{}  {}", wording::cite(document, event), truncate_chars(quote, MAX_QUOTE_CHARS)));
        }
    }

    quotes.dedup();
    quotes.into_iter().take(MAX_QUOTES).map(Item::Entry).collect()
}

/// Returns the diagnoses of an incident that are neither its root cause nor one of its events, with the errors first.
fn other_factors<'a>(document: &Document, incident: &Incident) -> Vec<Item<'a>> {
    let is_in_chain = |rank| incident.events.iter().any(|event| event.diagnosis == Some(rank));
    let mut factors = Vec::from_iter(incident.diagnoses.iter().filter_map(|rank| document.diagnosis_with_rank(*rank)));
    factors.retain(|other| Some(other.rank) != incident.root && !is_in_chain(other.rank));

    factors.sort_by_key(|other| other.severity < Severity::Error);
    factors.into_iter().take(MAX_FACTORS).map(|other| Item::Entry(format!("{}.", other.title))).collect()
}
