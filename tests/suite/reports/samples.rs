//! Compares the reports for the sample incidents with their snapshots. `incident_table` compares the answers with the truth.
//!
//! Update the snapshots with `INSTA_UPDATE=always cargo test --test integration suite::reports::samples::`, and review the diff before
//! committing.

use serde_json::Value;

use crate::support::incidents::{Incident, subdirectories};
use crate::support::truth::Fault;
use crate::support::{RunOutput, Sandbox, assert_snapshot};

/// Incidents that also have a Markdown snapshot: a warning, a firewall fault with alternative causes, and a certificate
/// fault.
const MARKDOWN_INCIDENTS: [&str; 3] = ["gcache-too-small", "join-4567-rejected", "tls-untrusted-ca"];

/// Incidents whose whole JSON document is a snapshot, to show changes to the format. Between them they contain an
/// inconsistency vote, a failed SST and a fault of a peer. The other incidents only have a summary.
const FULL_JSON_INCIDENTS: [&str; 3] = ["incons-two-node", "sst-user-missing", "tls-untrusted-ca"];

/// Loads the incidents in the subdirectories of `parent`, except `healthy`. Returns each with its path relative to the
/// repository root, sorted by path.
fn load_incidents(parent: &str) -> Vec<(String, Incident)> {
    let mut incidents = Vec::new();
    for directory in subdirectories(parent).into_iter().filter(|directory| !directory.ends_with("healthy")) {
        let incident = Incident::load(&directory);
        let description = [&incident.title, &incident.origin, &incident.server, &incident.provider, &incident.transfer];
        assert!(description.iter().all(|value| value.is_some()), "{directory}: says too little");
        incidents.push((directory, incident));
    }
    incidents
}

fn run_analyze(directory: &str, format: &str) -> RunOutput {
    let options = ["--format", format, "--width", "80", "--color", "never"];
    let output = Sandbox::new().run_at_root(&[&[directory], &options[..]].concat());
    assert_eq!(output.stderr, "", "{directory}");
    output
}

#[test]
fn reports_match_their_snapshots() {
    for (directory, incident) in load_incidents("samples") {
        let is_exact = |fault: &Fault| fault.first && fault.rule.is_some() && !fault.nodes.is_empty();
        let has_cause = incident.truth.faults.iter().flatten().any(is_exact) && incident.expected.because.is_some();
        assert!(has_cause && !incident.must_not.claim.is_empty(), "{directory}: says too little");
        let json = run_analyze(&directory, "json");
        let document = json.json();
        assert_sample_snapshot(&directory, "summary", &summarize(&document, &directory));
        if FULL_JSON_INCIDENTS.iter().any(|name| directory.ends_with(name)) {
            assert_sample_snapshot(&directory, "json", &mask_version_and_rule_count(&json));
        }
        assert_sample_snapshot(&directory, "txt", &run_analyze(&directory, "text").text());
        if MARKDOWN_INCIDENTS.iter().any(|name| directory.ends_with(name)) {
            assert_sample_snapshot(
                &directory,
                "md",
                &mask_version_and_rule_count(&run_analyze(&directory, "markdown")),
            );
        }
    }
}

#[test]
fn healthy_clusters_raise_no_alarm() {
    let healthy = load_incidents("samples/healthy");
    assert!(healthy.len() >= 5);
    for (directory, incident) in healthy {
        assert!(incident.expected.because.is_none() && !incident.must_not.claim.is_empty(), "{directory}");
        let output = run_analyze(&directory, "json");
        let document = output.json();
        assert_eq!(output.code, 0, "{directory}");
        assert_ne!(document["verdict"], "failure", "{directory}");
        for diagnosis in document["diagnoses"].as_array().expect("a list") {
            let severity = diagnosis["severity"].as_str().unwrap_or_default();
            assert!(!["error", "critical"].contains(&severity), "{directory}: {} is {severity}", diagnosis["rule"]);
        }
    }
}

/// Summarizes the conclusions of a JSON document, one per line. The summary omits the rule texts, so it changes only
/// when the analysis does. File names are relative to `directory`.
fn summarize(document: &Value, directory: &str) -> String {
    let mut lines = vec![format_fields(document, "verdict recovered")];
    if document["bootstrap"].is_object() {
        lines.push(format!("bootstrap: {}", document["bootstrap"]["node"].as_str().unwrap_or("no node")));
    }
    for node in items(&document["now"]) {
        lines.push(format!("node: {}", format_fields(node, "node state since")));
    }
    for diagnosis in items(&document["diagnoses"]) {
        let status = if diagnosis["in_service_since"].is_null() { "open" } else { "resolved" };
        lines.push(format!("diagnosis: {}, {status}", format_fields(diagnosis, "rank rule node severity confidence")));
        for evidence in items(&diagnosis["evidence"]) {
            let (file, role) = (format_value(&evidence["input"]), format_value(&evidence["role"]));
            lines.push(format!("  evidence: {file}:{} ({role})", evidence["line"]));
        }
        for symptom in items(&diagnosis["explains"]) {
            lines.push(format!("  folded: {}", format_fields(symptom, "rule node count")));
        }
    }
    for (label, list, fields) in [
        ("incident", &document["incidents"], "from to root diagnoses"),
        ("transfer", &document["history"]["transfers"], "kind donor joiner outcome"),
        ("unexplained", &document["unexplained"], "input line count"),
    ] {
        lines.extend(items(list).iter().map(|item| format!("{label}: {}", format_fields(item, fields))));
    }
    lines.join("\n").replace(&format!("{directory}/"), "")
}

fn items(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

/// Formats the fields with the given space-separated names as `name=value`.
fn format_fields(object: &Value, names: &str) -> String {
    let fields: Vec<String> = names.split(' ').map(|name| format!("{name}={}", format_value(&object[name]))).collect();
    fields.join(" ")
}

/// Formats a value as JSON, but a string without its quotes.
fn format_value(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn assert_sample_snapshot(directory: &str, extension: &str, text: &str) {
    let name = format!("{}.{extension}", directory.trim_start_matches("samples/"));
    assert_snapshot(&name, text);
}

/// Returns the output with placeholders for the version and the number of rules, which would otherwise change the
/// snapshots with every release or new rule.
fn mask_version_and_rule_count(report: &RunOutput) -> String {
    let leading_digits = |text: &str| text.chars().take_while(char::is_ascii_digit).count();
    let mut text = report.text().replace(env!("CARGO_PKG_VERSION"), "[version]");
    for prefix in ["\"rules\": ", "[version] with "] {
        if let Some(start) = text.find(prefix).map(|offset| offset + prefix.len()) {
            let digits = leading_digits(&text[start..]);
            text.replace_range(start..start + digits, "[count]");
        }
    }
    text
}
