//! Renders the top of the HTML report: the verdict, the summary section and the navigation links.

use galera_rca_document::printable::truncate_chars;
use maud::{Html, html};

use super::blocks::HtmlWriter;
use super::limits::{MAX_TABLE_ROWS, limit_text};
use crate::labels::verdict_name;
use crate::screen;
use crate::sections::{Block, Section, SectionKind, incidents};
use crate::ticket::{RedactionSummary, Ticket};

/// Renders the summary, with links to the most important `sections`.
pub(super) fn render_header(writer: &HtmlWriter<'_>, sections: &[Section<'_>]) -> Html {
    let document = &writer.ticket.document;

    html! {
        header.first.(verdict_name(document.verdict)) {
            p.status {
                strong.verdict { (document.headline.label.as_str()) }
                span {
                    "Galera diagnosis"
                    @if let Some(name) = &document.cluster.name { " for cluster " b { (name) } }
                }
                (redaction_badge(&writer.ticket.redaction))
            }
            h1 { (limit_text(&document.headline.text, writer.shrink)) }
            @for block in screen::page_fields(writer.ticket) {
                @match &block {
                    // It has the commands that print other parts of this page, to which the navigation links.
                    Block::Field(label, _) if label == "MORE" => {}
                    Block::Field(label, _) if label == "LATEST" => (render_latest_incidents(writer)),
                    _ => (writer.block(&block)),
                }
            }
            (render_navigation(sections))
        }
    }
}

/// Renders the latest incidents as a table, which keeps its columns in any font.
fn render_latest_incidents(writer: &HtmlWriter<'_>) -> Html {
    let table = incidents::table(screen::latest_incidents(&writer.ticket.document));
    html! { div.field.field-latest { b { "Latest " } div { (writer.table(&table, MAX_TABLE_ROWS)) } } }
}

/// Renders the links to the most important sections.
fn render_navigation(sections: &[Section<'_>]) -> Html {
    html! {
        nav.parts aria-label="Report sections" {
            @if sections.iter().any(|section| matches!(section.kind, SectionKind::Incidents)) {
                a href="#incidents" { "Incidents" }
            }
            a href="#timeline" { "Timeline" }
            @for section in sections {
                @match section.kind {
                    SectionKind::Diagnosis(diagnosis, _) if diagnosis.rank == 1 => a href="#diagnosis-1" { "Evidence" },
                    SectionKind::Recovery => a href="#recovery" { (section.title) },
                    SectionKind::Crashes => a href="#crashes" { (section.title) },
                    SectionKind::Nodes => a href="#nodes" { (section.title) },
                    SectionKind::Inputs => a href="#logs" { (section.title) },
                    _ => {}
                }
            }
        }
    }
}

/// Renders only the truncated headline and cause. This is the fallback when no fuller page fits the size limit.
pub(super) fn render_minimal_page(ticket: &Ticket) -> Html {
    let document = &ticket.document;
    html! {
        header.first.(verdict_name(document.verdict)) {
            p.status { strong.verdict { (document.headline.label.as_str()) } (redaction_badge(&ticket.redaction)) }
            h1 { (truncate_chars(&document.headline.text, 400)) }
            @if let Some(diagnosis) = document.headline_diagnosis() { p { (truncate_chars(&diagnosis.cause, 4_000)) } }
            p.hint { "The details are too long for this page. See the JSON report." }
        }
    }
}

/// Lists how many values of each kind were redacted, separated by commas.
pub(crate) fn describe_replacements(redaction: &RedactionSummary) -> String {
    let counts: Vec<String> =
        redaction.replaced.iter().map(|count| format!("{} {}", count.values, count.what)).collect();
    counts.join(", ")
}

fn redaction_badge(redaction: &RedactionSummary) -> Html {
    html! {
        @if redaction.done {
            span.redaction.done title=(describe_replacements(redaction)) { "Redacted: names and addresses are replaced" }
        } @else {
            span.redaction.off { "Not redacted: contains names, addresses and SQL statements" }
        }
    }
}
