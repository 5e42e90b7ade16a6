//! Tests that every format of the report gives the same headline, label, verdict, outage and warnings.

use std::fs;

use galera_rca_document::data::DataAnswer;
use galera_rca_document::headline::VerdictLabel;
use galera_rca_document::{Document, Verdict};
use galera_rca_report::text::TextOptions;
use galera_rca_report::ticket::{self, Ticket};
use galera_rca_report::{brief, html, markdown, screen, text};
use galera_rca_rules::schema::Risk;
use regex::Regex;

use crate::support::{analyze, repo_root};

const WIDE: TextOptions = TextOptions { width: 1000, color: false };

fn render(write: impl FnOnce(&mut Vec<u8>) -> std::io::Result<()>) -> String {
    let mut out = Vec::new();
    write(&mut out).expect("writing to memory succeeds");
    String::from_utf8(out).expect("UTF-8")
}

/// Reduces text to its lower-case letters and digits, so that escapes, emphasis and line breaks do not matter.
fn letters(text: &str) -> String {
    let markup = Regex::new(r"(?s)<style>.*?</style>|<title>.*?</title>|&#?\w+;").expect("a valid regex");
    markup.replace_all(text, "").to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect()
}

fn html_element<'a>(page: &'a str, start_tag: &str) -> &'a str {
    let (_, rest) = page.split_once(start_tag).unwrap_or_else(|| panic!("{start_tag} is missing"));
    rest.split('<').next().unwrap_or_default()
}

/// Returns the sentences that no full report may omit.
fn warnings(document: &Document) -> Vec<String> {
    let mut warnings = Vec::from_iter(document.missing_evidence.iter().map(|evidence| evidence.summary()));
    warnings.extend(document.inputs.iter().flat_map(|input| input.problems.clone()));
    for statement in document.data.iter().flat_map(|data| &data.statements) {
        // DATA has a short form of an answer that reports no harm, and the details add its reason.
        let is_harmful = statement.answer < DataAnswer::Unknown;
        let reason = statement.text.split_once(": ").map(|(_, reason)| reason).filter(|_| !is_harmful);
        warnings.push(reason.unwrap_or(&statement.text).to_owned());
    }
    warnings.extend(document.cluster.mixed_versions_note());
    warnings.extend(document.bootstrap.as_ref().map(|advice| advice.sentences().0));
    warnings.extend(document.diagnoses.iter().map(|diagnosis| diagnosis.title.clone()));
    let Some(first) = document.headline_diagnosis() else { return warnings };
    warnings.extend(first.recovery_note());
    warnings.push(format!("{} confidence", first.confidence_level));
    warnings.extend(first.verify.iter().filter(|check| !check.safe).map(|_| "(not read-only)".to_owned()));
    // The plan knows whether a server is running, so its own risks replace those of the remedies that it has.
    let in_fix = Vec::from_iter(document.fix.iter().flat_map(|fix| &fix.items));
    let further = first.remedy.iter().filter(|remedy| {
        !remedy.kind.is_left_to_planner(remedy.risk) && in_fix.iter().all(|item| !item.text.contains(&remedy.step))
    });
    for risk in further.map(|remedy| remedy.risk).chain(in_fix.iter().map(|item| item.risk)) {
        match risk {
            Risk::DataLoss => warnings.push("can lose data".to_owned()),
            Risk::Restart => warnings.push("requires a restart".to_owned()),
            Risk::None | Risk::Low => {}
        }
    }
    warnings
}

fn assert_formats_agree(document: &Document, name: &str) {
    let ticket = Ticket::new(document.clone(), Vec::new(), Vec::new());
    let summary: serde_json::Value = serde_json::from_str(&render(|out| brief::write(out, document))).expect("JSON");
    let first_screen = render(|out| screen::write(out, document, WIDE));
    let page = render(|out| html::write(out, &ticket));
    let reports = [
        ("text", render(|out| text::write(out, document, WIDE))),
        ("Markdown", render(|out| markdown::write(out, document))),
        ("ticket", render(|out| ticket::print::write(out, &ticket))),
    ];

    let label = document.headline.label;
    let headline = letters(&format!("{} {}", label.as_str(), document.headline.text));
    let html_headline = [html_element(&page, "<strong class=\"verdict\">"), html_element(&page, "<h1>")].join(" ");
    // The screen wraps a long headline.
    assert!(letters(&first_screen).starts_with(&headline), "{name} as screen: {first_screen}");
    let others = [("HTML", &*html_headline), ("brief", summary["headline"].as_str().expect("text"))];
    for (format, report) in reports.iter().map(|(format, report)| (*format, report.as_str())).chain(others) {
        assert_eq!(letters(report.lines().next().unwrap_or_default()), headline, "{name} as {format}");
    }

    let verdict = serde_json::json!(document.verdict);
    assert_eq!(summary["verdict"], verdict, "{name}");
    assert!(page.contains(&format!("class=\"first {}\"", verdict.as_str().expect("text"))), "{name}");
    assert_eq!(label == VerdictLabel::Failure, document.verdict == Verdict::Failure, "{name}");

    let outage = summary["cluster_outage"].as_str();
    assert_eq!(outage.is_some(), document.cluster_outage.is_some(), "{name}");
    if let Some(outage) = outage.filter(|outage| outage.contains("unavailable")) {
        assert!(first_screen.contains(outage), "{name}: {first_screen}");
    }
    let sentences = Vec::from_iter(warnings(document).into_iter().chain(outage.map(str::to_owned)));
    for (format, report) in reports.iter().chain([&("HTML", page)]) {
        let report = letters(report);
        for sentence in &sentences {
            assert!(
                report.contains(&letters(&sentence.replace(['<', '>'], ""))),
                "{name} as {format} omits: {sentence}"
            );
        }
    }
}

fn document_of(arguments: &[&str]) -> Document {
    serde_json::from_value(analyze(arguments)).expect("a document")
}

#[test]
fn all_formats_agree_for_every_sample() {
    let mut count = 0;
    for parent in ["samples", "samples/healthy"] {
        for entry in fs::read_dir(repo_root().join(parent)).expect("the samples").flatten() {
            if entry.path().join("incident.toml").exists() {
                let directory = format!("{parent}/{}", entry.file_name().display());
                assert_formats_agree(&document_of(&[&directory]), &directory);
                count += 1;
            }
        }
    }
    assert!(count >= 25, "{count}");
}

#[test]
fn all_formats_warn_about_missing_input_and_a_check_that_changes_something() {
    let mut document = document_of(&["samples/tls-untrusted-ca/node3.log", "samples/no-such.log"]);
    assert!(!document.missing_evidence.is_empty() && !document.is_fully_read());
    document.diagnoses[0].verify.iter_mut().for_each(|check| check.safe = false);
    document.diagnoses[0].remedy[0].risk = Risk::DataLoss;
    assert_formats_agree(&document, "one log");
}

#[test]
fn a_server_without_galera_is_not_called_healthy() {
    let mut document = document_of(&["samples/healthy/ctl-rolling-restart/node1.log"]);
    document.diagnoses.clear();
    document.now.retain(|node| node.own_log);
    document.now[0].state = galera_rca_model::state::OperationalState::Standalone;
    for node in &mut document.cluster.nodes {
        (node.provider_version, node.uuids) = (None, Vec::new());
    }
    document.headline = galera_rca_diagnosis::choose_headline(&document.assessment(), false);
    let expected = "The log of node1 is not from a Galera node, so the state of its group was not assessed";
    assert_eq!((document.headline.label, document.headline.text.as_str()), (VerdictLabel::NoGalera, expected));
    assert_formats_agree(&document, "standalone");
}
