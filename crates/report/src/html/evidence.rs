//! Renders the evidence of a diagnosis as HTML, with the surrounding log lines.

use galera_rca_document::printable::truncate_chars;
use galera_rca_document::{Diagnosis, Evidence, EvidenceRole};
use maud::{Html, html};

use super::anchors::Anchors;
use super::labels::{count_with_noun, evidence_label, highlight_range};
use super::limits::{MAX_LIST_ITEMS, limit_list};
use crate::ticket::excerpt::{Excerpt, ExcerptLine};

/// Maximum length of an evidence line that is cited without an excerpt.
const MAX_CITATION_CHARS: usize = 400;

/// Renders the evidence of a diagnosis. Each excerpt appears once, under the first diagnosis that cites it. Other
/// diagnoses quote the single line and link to the excerpt.
pub(super) fn render_evidence(diagnosis: &Diagnosis, anchors: &Anchors<'_>, shrink: usize) -> Html {
    let excerpts = anchors.excerpts_for(diagnosis.rank);
    let is_in_excerpt = |evidence: &Evidence| excerpts.iter().any(|excerpt| contains_evidence(excerpt, evidence));
    let cited: Vec<&Evidence> = diagnosis.evidence.iter().filter(|evidence| !is_in_excerpt(evidence)).collect();
    let (cited, omitted_note) = limit_list(&cited, MAX_LIST_ITEMS, shrink, "cited lines");

    let logs = excerpts.chunk_by(|left, right| left.input == right.input);
    let (decisive_logs, supporting_logs): (Vec<_>, Vec<_>) = logs.partition(|log| has_decisive_line(log, diagnosis));

    html! {
        @for log in &decisive_logs { (render_excerpts(log, diagnosis, anchors)) }
        @if decisive_logs.is_empty() {
            @for log in &supporting_logs { (render_excerpts(log, diagnosis, anchors)) }
        } @else if !supporting_logs.is_empty() {
            details {
                summary { "Supporting lines from " (count_with_noun(supporting_logs.len(), "more log")) }
                @for log in &supporting_logs { (render_excerpts(log, diagnosis, anchors)) }
            }
        }
        @if !cited.is_empty() {
            ul.cited { @for evidence in cited { (render_citation(evidence, anchors)) } }
            (omitted_note)
        }
    }
}

/// Returns whether the excerpts of one log contain a decisive line of `diagnosis`.
fn has_decisive_line(log: &[&Excerpt], diagnosis: &Diagnosis) -> bool {
    let mut decisive = diagnosis.evidence.iter().filter(|evidence| evidence.role == EvidenceRole::Decisive);
    decisive.any(|evidence| log.iter().any(|excerpt| contains_evidence(excerpt, evidence)))
}

/// Renders a single line as a list item, with a link to its excerpt if the page has one.
fn render_citation(evidence: &Evidence, anchors: &Anchors<'_>) -> Html {
    let source = format!("{}:{}", evidence.input, evidence.line);
    html! {
        li data-node=(evidence.node) data-input=(evidence.input) data-line=(evidence.line) {
            @match anchors.line_link(&evidence.input, evidence.line) {
                Some(link) => a href=(link) { (source) },
                None => span.place { (source) },
            }
            " " span.role { (evidence_label(evidence)) }
            (render_highlighted(&truncate_chars(&evidence.text, MAX_CITATION_CHARS), Some(evidence)))
        }
    }
}

/// Renders a log line and highlights the part that makes it evidence.
fn render_highlighted(text: &str, evidence: Option<&Evidence>) -> Html {
    let range = evidence.map_or(0..0, |evidence| highlight_range(text, evidence));
    html! { code { (text[..range.start]) @if !range.is_empty() { mark { (text[range.clone()]) } } (text[range.end..]) } }
}

fn contains_evidence(excerpt: &Excerpt, evidence: &Evidence) -> bool {
    excerpt.input == evidence.input && excerpt.lines.iter().any(|line| line.line == evidence.line)
}

/// Renders excerpts that all come from the same log.
fn render_excerpts(log: &[&Excerpt], diagnosis: &Diagnosis, anchors: &Anchors<'_>) -> Html {
    html! {
        figure.excerpt data-input=[log.first().map(|first| &first.input)] {
            @if let Some(first) = log.first() { figcaption { b { (first.node) } " " (first.input) } }
            @for excerpt in log {
                ol {
                    @for line in &excerpt.lines {
                        @let line_evidence = diagnosis.evidence.iter().find(|evidence| evidence.line == line.line && evidence.input == excerpt.input);
                        li id=[anchors.line_id(&excerpt.input, line.line)] data-line=(line.line) .proof[!line.proves.is_empty()] {
                            span.number { (line.line) }
                            (render_highlighted(&line.text, line_evidence))
                            (render_line_roles(line_evidence, line, diagnosis, anchors))
                        }
                    }
                }
            }
        }
    }
}

/// Renders the role of a line in this diagnosis, and links to the other diagnoses that cite it.
fn render_line_roles(
    line_evidence: Option<&Evidence>,
    line: &ExcerptLine,
    diagnosis: &Diagnosis,
    anchors: &Anchors<'_>,
) -> Html {
    html! {
        @if !line.proves.is_empty() {
            span.role {
                @if let Some(evidence) = line_evidence { (evidence_label(evidence)) }
                @for other in line.proves.iter().filter(|rank| **rank != diagnosis.rank) {
                    " " a href=(anchors.diagnosis_link(*other)) { "also " (other) }
                }
            }
        }
    }
}
