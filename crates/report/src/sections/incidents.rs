//! Builds the sections about incidents: their list with its totals, and the write-up of one of them.

use galera_rca_document::Document;
use galera_rca_document::incident::{Incident, IncidentKind};
use galera_rca_rules::schema::Severity;

use super::tables::{count, format_time, new_table, text};
use super::{Block, Cell, CellKind, Item, Section, SectionKind, field, text_field};
use crate::incidents::wording;
use crate::summary::{describe_rule, short_file_name};

/// Limits the contributing factors in a write-up.
const MAX_FACTORS: usize = 4;

/// Returns the totals, followed by a table of all incidents in chronological order.
pub(crate) fn list(document: &Document) -> Section<'_> {
    let mut blocks = Vec::new();
    for (label, sentences) in wording::totals(document) {
        let has_several = sentences.len() > 1;
        blocks.push(field(label, sentences.into_iter().map(if has_several { Item::Entry } else { Item::Text })));
    }
    let mut table = new_table("incidents", &["#", "start", "duration", "impact", "data", "root cause"]);
    table.keeps_last_rows = true;
    for incident in &document.incidents {
        table.rows.push(vec![
            count(incident.number),
            Cell(format_time(incident.from), CellKind::Time(incident.from)),
            text(wording::duration(incident)),
            text(wording::impact(incident)),
            text(wording::data(incident)),
            Cell(wording::title(incident), CellKind::Incident(incident.number)),
        ]);
    }
    blocks.push(Block::Table(table));
    let title = format!("{}{}", wording::count_incidents(document), document.time_zone_suffix());
    Section::new(SectionKind::Incidents, title, blocks)
}

/// Returns the draft of a post-mortem. It leaves out what the logs cannot know.
pub(crate) fn write_up<'a>(document: &'a Document, incident: &'a Incident) -> Section<'a> {
    let mut events = new_table("events", &["time", "event", "source"]);
    for event in &incident.events {
        let time = event.at.zip(incident.from).map(|(at, from)| at.format_relative_to(from));
        let source = format!("{}:{}", short_file_name(document, &event.input), event.line);
        events.rows.push(vec![
            Cell(time.unwrap_or_else(|| "-".to_owned()), CellKind::Time(event.at)),
            text(&event.description),
            Cell(source, CellKind::Line(&event.input, event.line)),
        ]);
    }
    let cause = match document.root_cause_of(incident) {
        Some(root) => Some(format!("{} (Diagnosis: {}.)", root.cause, describe_rule(root))),
        None => (incident.kind == IncidentKind::Failure).then(|| "No diagnosis explains this incident.".to_owned()),
    };
    let mut factors = Vec::from_iter(document.diagnoses.iter());
    factors.retain(|other| incident.diagnoses.contains(&other.rank) && Some(other.rank) != incident.root);
    factors.sort_by_key(|other| other.severity < Severity::Error);
    let factors = factors.into_iter().take(MAX_FACTORS).map(|other| Item::Entry(format!("{}.", other.title)));
    let blocks = [
        text_field("SUMMARY", Some(wording::summary(document, incident))),
        text_field("IMPACT", Some(wording::describe_impact(incident))),
        text_field("DATA", Some(incident.data.as_ref().map_or(wording::NO_POSITIONS, |statement| &statement.text))),
        Block::Table(events),
        text_field("ROOT CAUSE", cause),
        field("CONTRIBUTING FACTORS", factors),
        field("RETURN TO SERVICE", incident.recovery.iter().cloned().map(Item::Entry)),
        field("PREVENTION", incident.prevention.iter().cloned().map(Item::Entry)),
    ];
    let title = format!("Incident {}: {}", incident.number, incident.title);
    Section::new(SectionKind::WriteUp, title, blocks)
}
