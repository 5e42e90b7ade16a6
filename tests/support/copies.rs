//! Checks that a ticket says what its sender saw. A redacted report is rendered from a copy of the document that has
//! passed through JSON.

use std::io;
use std::sync::LazyLock;

use galera_rca_bundle::gather::redact_ticket;
use galera_rca_bundle::redact::Redactor;
use galera_rca_document::Document;
use galera_rca_report::file_format::ReportFormat;
use galera_rca_report::nagios::{self, PluginState};
use galera_rca_report::text::{self, TextOptions};
use galera_rca_report::ticket::Ticket;
use galera_rca_report::{brief, json, markdown, screen};
use regex::Regex;

use super::join_names;

/// No paragraph is wrapped at this width.
const WIDE: TextOptions = TextOptions { width: 10_000, color: false };

static UNKNOWN_WORD: LazyLock<Regex> = LazyLock::new(|| Regex::new(r".{0,40}\bxxx\b").expect("valid"));

static UNMARKED_ARGUMENT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"--(ssh|keep|without) (node|host)-[0-9]+").expect("valid"));

/// Returns what differs between the reports of `document` and those of its copies. `redactor` knows its names.
pub(crate) fn violations(document: &Document, redactor: &mut Redactor) -> Vec<String> {
    let mut problems = Vec::new();

    // The invocation has the user's paths, and is no result of the analysis.
    let document = Document { invocation: Default::default(), ..document.clone() };
    let ticket = Ticket::new(document, Vec::new(), Vec::new());
    let copy = serde_json::from_slice(&serde_json::to_vec(&ticket).expect("JSON")).expect("a ticket");
    for ((format, original), (_, copied)) in render_all(&ticket).into_iter().zip(render_all(&copy)) {
        if let Some((before, after)) = first_difference(original.lines(), copied.lines()) {
            problems.push(format!("a round trip through JSON changes the format {format}: {before:?} to {after:?}"));
        }
    }

    let redacted = redact_ticket(ticket.clone(), redactor).expect("a redacted ticket");
    if first_screen_labels(&ticket.document) != first_screen_labels(&redacted.document) {
        problems.push("redaction changes which paragraphs the first screen has".to_owned());
    }
    let text = render(|out| text::write(out, &redacted.document, WIDE));
    if let Some(word) = UNKNOWN_WORD.find(&serde_json::json!(statements(&redacted)).to_string()) {
        problems.push(format!("redaction replaces a word of a statement: {}", word.as_str()));
    }
    if let Some(option) = UNMARKED_ARGUMENT.find(&text) {
        problems.push(format!("a pseudonym in a command is no placeholder: {}", option.as_str()));
    }
    let expected = redactor.redact_serializable(&statements(&ticket)).expect("redacted sentences");
    if let Some((before, after)) = first_difference(expected.iter(), statements(&redacted).iter()) {
        problems.push(format!("redaction changes {before:?} to {after:?}"));
    }
    problems
}

/// Returns the labels of the first screen, and the first word of the remark that the last spare node has failed.
fn first_screen_labels(document: &Document) -> Vec<String> {
    let screen = render(|out| screen::write(out, document, WIDE));
    let paragraphs =
        screen.lines().filter(|row| row.starts_with(char::is_uppercase) || row.contains("If one more node"));
    paragraphs.map(|row| row.split_whitespace().next().unwrap_or_default().to_owned()).collect()
}

fn first_difference<T: PartialEq>(
    mut first: impl Iterator<Item = T>,
    mut second: impl Iterator<Item = T>,
) -> Option<(Option<T>, Option<T>)> {
    loop {
        match (first.next(), second.next()) {
            (None, None) => return None,
            (own, other) if own != other => return Some((own, other)),
            _ => {}
        }
    }
}

fn render(write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) -> String {
    let mut out = Vec::new();
    write(&mut out).expect("in memory");
    String::from_utf8(out).expect("text")
}

/// Returns each format with its name. The full text reports begin with the first screen.
fn render_all(ticket: &Ticket) -> Vec<(&'static str, String)> {
    let document = &ticket.document;
    let file = |format: ReportFormat| String::from_utf8(format.render(ticket).expect("in memory")).expect("text");
    vec![
        ("text", render(|out| text::write(out, document, TextOptions { color: true, ..WIDE }))),
        ("Markdown", render(|out| markdown::write(out, document))),
        ("NDJSON", render(|out| json::write_ndjson(out, document))),
        ("assistant", render(|out| brief::write(out, document))),
        ("Nagios", render(|out| nagios::write(out, document))),
        ("HTML ticket", file(ReportFormat::Html)),
        ("Markdown ticket", file(ReportFormat::Markdown)),
        ("text ticket", file(ReportFormat::Text)),
    ]
}

/// Returns the verdict, the states, the times of the causes with their qualifiers, and the actions of a ticket.
fn statements(ticket: &Ticket) -> Vec<String> {
    static CAUSES: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(?m)^CAUSE.*(\n .*)*").expect("valid"));
    static TIME: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?-u)\b(after|at|before|by|from|since|until) [0-9 -]*\d\d:\d\d:\d\d( or earlier)?").expect("valid")
    });

    let document = &ticket.document;
    let mut statements = vec![format!("{:?} {:?}", document.headline.label, PluginState::of(document))];

    let summary = brief::brief(document, 0);
    statements.extend(["now", "cluster_outage"].map(|key| summary[key].as_str().unwrap_or_default().to_owned()));

    // Pseudonyms have other lengths, so a quoted line may be shortened elsewhere.
    let first_screen = render(|out| screen::write(out, document, WIDE));
    let causes = CAUSES.find(&first_screen).map_or("", |section| section.as_str());
    let words = causes.lines().filter(|line| !line.contains("| ")).flat_map(str::split_whitespace);
    statements.extend(TIME.find_iter(&Vec::from_iter(words).join(" ")).map(|time| time.as_str().to_owned()));

    for item in document.fix.iter().flat_map(|fix| &fix.items) {
        statements.push(format!("{} {:?} {}", item.number, item.action, join_names(&item.nodes, ", ")));
    }
    for step in ticket.runbooks.iter().flat_map(|plan| plan.steps.iter().chain(&plan.continuation)) {
        statements.push(format!("{} {:?} {}", step.number, step.action, join_names(&step.nodes, ", ")));
    }

    // The redactor replaces a name of two characters only in a field for names, so these sentences have numbers instead.
    for (number, status) in document.now.iter().enumerate() {
        let name = Regex::new(&format!(r"\b{}\b", regex::escape(status.node.name()))).expect("valid");
        for statement in &mut statements {
            *statement = name.replace_all(statement, format!("#{number}")).into_owned();
        }
    }
    statements
}
