//! Renders the explanation of log messages as an HTML fragment.

use galera_rca_rules::tables::Normality;
use maud::{Html, html};

use super::blocks::{command_block, risk_badge};
use crate::explain::print::describe_normality;
use crate::explain::{ExplainedCheck, ExplainedMessage, Explanation, MessageMeaning, ReferenceEntry, RelatedMessage};
use crate::labels::severity_name;

/// Renders the glossary entry, the reference entries and the explained messages under `h3` headings.
pub fn render_explanation(explanation: &Explanation) -> Html {
    html! {
        @if let Some(concept) = explanation.concept {
            div.message {
                h3 { (concept.names.join(", ")) }
                p { (concept.means) } (labeled_paragraph("In MySQL", &concept.in_mysql)) (labeled_paragraph("Note", &concept.caution))
                (command_block(&concept.check))
            }
        } @else if explanation.is_empty() && explanation.not_found.is_empty() {
            p { "This line contains no message." }
        }
        @for entry in &explanation.entries { div.message { (render_entry(entry)) } }
        @for explained in &explanation.messages { div.message { (render_message(explained)) } }
        @for sentence in &explanation.not_found { (labeled_paragraph("Unknown", sentence)) }
    }
}

fn render_entry(entry: &ReferenceEntry) -> Html {
    html! {
        h3 { span.rank.info { (entry.kind.label()) } " " (entry.title) }
        @if !entry.value.is_empty() { p { code { (entry.value) } " " (entry.value_meaning) } }
        p { (entry.meaning) }
        (labeled_paragraph("Default", &entry.default))
        (labeled_paragraph("Allowed values", &entry.allowed))
        (labeled_paragraph("Dynamic", &entry.dynamic))
        (labeled_paragraph("What to watch for", &entry.watch))
        (labeled_paragraph("Note", &entry.notes.join(" ")))
        @if !entry.check.is_empty() { (command_block(&entry.check)) }
        (render_related_rules(&entry.rules))
        @for (index, cause) in entry.causes.iter().enumerate() {
            h4 { "Cause" @if entry.causes.len() > 1 { " " (index + 1) } }
            p { (cause.cause) }
            @if !cause.check.is_empty() { (command_block(&cause.check)) p { (cause.confirms) } }
            (labeled_paragraph("Fix", &cause.fix))
            (render_related_rules(&cause.rules))
        }
    }
}

fn render_related_rules(rules: &[RelatedMessage]) -> Html {
    html! {
        @if !rules.is_empty() {
            p.source { "Related rules:" @for related in rules { " " code { (related.rule) } } }
        }
    }
}

fn render_message(message: &ExplainedMessage) -> Html {
    let (standalone, conditional): (Vec<_>, Vec<_>) =
        message.meanings.iter().partition(|meaning| !meaning.needs_more || message.text.is_empty());
    html! {
        p.hint {
            @if !message.text.is_empty() { code { (message.text) } br; }
            b { "Normal? " } (describe_normality(message.normal)) ". " b { "Logged by: " } (message.printed_by) "."
        }
        @for meaning in &standalone { (render_meaning(meaning)) }
        @if !conditional.is_empty() {
            details open[standalone.is_empty()] {
                summary { "Possible meanings, depending on other lines" }
                @for meaning in conditional { (render_meaning(meaning)) }
            }
        }
        @if !message.nearest.is_empty() {
            h3 { "Unknown message; closest matches" }
            ul { @for similar in &message.nearest { li { (similar.title) " " code { (similar.rule) } } } }
        }
    }
}

fn render_meaning(meaning: &MessageMeaning) -> Html {
    let (class, label) = match meaning.severity.map(severity_name) {
        Some(_) if meaning.normal == Normality::Yes => ("harmless", "harmless"),
        Some(name) => (name, name),
        None => ("info", "event"),
    };
    let has_related = !meaning.before.is_empty() || !meaning.after.is_empty();
    let has_advice = !meaning.verify.is_empty() || !meaning.alternatives.is_empty() || !meaning.remedy.is_empty();
    let details = html! {
        (render_related("Related messages before it", &meaning.before)) (render_related("Related messages after it", &meaning.after))
        (render_commands("Checks", &meaning.verify)) (render_commands("Other possible causes", &meaning.alternatives))
        @if !meaning.remedy.is_empty() {
            h4 { "Fix" }
            ol.steps { @for step in &meaning.remedy { li { (step.step) (risk_badge(step.risk)) } } }
        }
    };
    html! {
        h3 { span.rank.(class) { (label) } " " (meaning.title) }
        p { (meaning.description) } (labeled_paragraph("Requires", &meaning.needs.join("; "))) (labeled_paragraph("Explanation", &meaning.why)) (labeled_paragraph("Impact", &meaning.impact))
        @if has_related || has_advice { details { summary { "Checks and fixes" } (details) } }
        @if let Some(rule) = &meaning.rule { p.source { "Rule " code { (rule) } } }
        @if let Some(event) = &meaning.event { p.source { "Event " code { (event) } } }
    }
}

/// Renders a paragraph with a bold label, or nothing if `text` is empty.
fn labeled_paragraph(label: &str, text: &str) -> Html {
    html! { @if !text.is_empty() { p { b { (label) ". " } (text) } } }
}

fn render_related(heading: &str, messages: &[RelatedMessage]) -> Html {
    html! { @if !messages.is_empty() { h4 { (heading) } ul { @for message in messages { li { (message.title) } } } } }
}

fn render_commands(heading: &str, checks: &[ExplainedCheck]) -> Html {
    html! {
        @if !checks.is_empty() { h4 { (heading) } }
        @for check in checks {
            p { (check.text) @if !check.run.is_empty() { span.hint { " (on " (check.on) ")" } } }
            @if !check.run.is_empty() { (command_block(&check.run)) }
        }
    }
}
