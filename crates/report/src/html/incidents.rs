//! Renders the incidents of the HTML report: the totals, the chart, the table and each write-up.

use galera_rca_document::incident::{Incident, IncidentKind};
use maud::{Html, html};

use super::blocks::HtmlWriter;
use super::limits::{MAX_INCIDENT_ROWS, effective_limit, limit_text};
use super::{MAX_SHRINK, picture};
use crate::sections::{Block, Section, incidents};

/// Returns the incidents whose write-up is on the page. These are the latest ones.
pub(super) fn with_write_up<'a>(writer: &HtmlWriter<'a>) -> &'a [Incident] {
    let document = &writer.ticket.document;
    let incidents = &document.incidents;
    if document.count_incidents(IncidentKind::Planned) == incidents.len() && document.selected_incident.is_none() {
        return &[];
    }
    &incidents[incidents.len().saturating_sub(effective_limit(writer.max_write_ups, writer.shrink))..]
}

/// Renders `list`, which is the section with the totals and the table, and the write-ups that its rows link to. A report
/// on one incident has no list.
pub(super) fn render(writer: &HtmlWriter<'_>, list: Option<&Section<'_>>) -> Html {
    let document = &writer.ticket.document;
    let shown = with_write_up(writer);
    let chart = if writer.shrink < MAX_SHRINK {
        picture::render(writer).unwrap_or_default()
    } else {
        html! { p.hint { "The chart was omitted to limit the page size." } }
    };

    html! {
        @if let Some(list) = list {
            @let (totals, table) = list.blocks.split_at(list.blocks.len() - 1);
            h2 #incidents { (list.title) }
            (writer.blocks(totals))
            div #timeline { (chart) }
            @if let [Block::Table(table)] = table { (writer.table(table, MAX_INCIDENT_ROWS.max(writer.max_write_ups))) }
        } @else {
            h2 #timeline { "Timeline" (document.time_zone_suffix()) }
            (chart)
            @if !shown.is_empty() { h2 #incidents { "Post-mortem" } }
        }
        @if list.is_some() && shown.len() < document.incidents.len() {
            p.hint { "Only the latest " (shown.len()) " incidents have a write-up here. For any other, use galera-rca report --incident NUMBER." }
        }
        div.write-ups.single[list.is_none()] {
            @for incident in shown { (render_write_up(writer, incident)) }
        }
    }
}

/// Renders the write-up of one incident, with a link to the diagnosis of its root cause.
fn render_write_up(writer: &HtmlWriter<'_>, incident: &Incident) -> Html {
    let section = incidents::write_up(&writer.ticket.document, incident);
    html! {
        section.write-up #(format!("incident-{}", incident.number)) {
            h3 { (limit_text(&section.title, writer.shrink)) }
            (writer.blocks(&section.blocks))
            @if let Some(rank) = incident.root {
                p { a href=(writer.anchors.diagnosis_link(rank)) { "Evidence and checks for the root cause" } }
            }
        }
    }
}
