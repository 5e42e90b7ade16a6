//! Renders the top of the HTML report: the verdict, the summary section and the navigation links.

use galera_rca_document::printable::truncate_chars;
use maud::{Html, html};

use super::blocks::HtmlWriter;
use super::limits::limit_text;
use crate::labels::verdict_name;
use crate::sections::{Block, Section, SectionKind};
use crate::ticket::{RedactionSummary, Ticket};

/// Renders the summary, which is the first of `sections`, with links to the most important other ones.
pub(super) fn render_header(writer: &HtmlWriter<'_>, sections: &[Section<'_>]) -> Html {
    let document = &writer.ticket.document;
    // The first block is the headline, which is the heading of the page.
    let blocks = sections.iter().take(1).flat_map(|summary| &summary.blocks).skip(1);
    // The reader of the page has the plan, but may have neither the logs nor this program.
    let has_plan = sections.iter().any(|section| matches!(section.kind, SectionKind::Recovery));
    let is_next_command = |block: &Block<'_>| matches!(block, Block::Field(label, _) if label == "MORE");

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
            @for block in blocks {
                @if has_plan && is_next_command(block) {
                    div.field.field-more { b { "More " } div { p { a href="#recovery" { "The recovery steps" } " have all commands." } } }
                } @else {
                    (writer.block(block))
                }
            }
            (render_navigation(sections))
        }
    }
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
