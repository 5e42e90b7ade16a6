//! Tests that every rule records where it comes from, and that this reaches its diagnoses.

use serde_json::{Value, json};

use crate::support::Sandbox;

const LOG: &str = "2026-11-24  7:48:40 0 [ERROR] WIDGET: the motor has stopped\n";
const NEVER_SEEN_NOTE: &str = "never seen in a real log";

/// Adds a rule for [`LOG`] to the directory `widget`, with one example for each of `origins`.
fn write_rule(sandbox: &Sandbox, id: &str, confidence: f64, origins: &[&str]) {
    let examples: Vec<String> = origins.iter().map(|origin| format!("{{ log = 'a line', {origin} }}")).collect();
    let rule = format!(
        "title = 'The widget failed'\nseverity = 'error'\nrole = 'cause'\nconfidence = {confidence}\n\
         match = [{{ text = 'WIDGET: the motor has stopped' }}]\nexample = [{}]\ndiagnosis.cause = 'It failed.'\n",
        examples.join(", ")
    );
    sandbox.write(&format!("widget/{id}.toml"), rule);
    sandbox.write("db1.log", LOG);
}

#[test]
fn every_builtin_example_has_an_origin() {
    let mut incomplete = Vec::new();
    for loaded in galera_rca_builtin::rules(&[]).expect("the built-in rules load") {
        let examples = &loaded.rule.examples;
        if examples.is_empty() || examples.iter().any(|example| example.origin.is_none()) {
            incomplete.push(loaded.file);
        }
    }
    assert!(incomplete.is_empty(), "these rules need examples with origins: {incomplete:#?}");
}

#[test]
fn best_origin_decides_maturity_and_confidence() {
    let (source, report, lab) = ("origin.source = 'widget.c'", "origin.report = 'a/b#1'", "origin.lab = 'Widget 1.0'");
    let cases: [(&[&str], Value, f64, &str); 4] = [
        (&[source], json!("never-seen"), 0.89, "medium"),
        (&[source, report], json!("reported"), 0.99, "high"),
        (&[report, lab, source], json!("reproduced"), 0.99, "high"),
        (&["from = 'an older rule file'"], Value::Null, 0.99, "high"),
    ];
    for (origins, maturity, confidence, level) in cases {
        let sandbox = Sandbox::new();
        write_rule(&sandbox, "motor-stopped", 0.99, origins);
        let run = |format: &str| sandbox.run(&["--rules", "widget", "--format", format, "db1.log"]);
        let first = run("json").json()["diagnoses"][0].clone();
        assert_eq!(
            json!([first["maturity"], first["confidence"], first["confidence_level"]]),
            json!([maturity, confidence, level])
        );
        for format in ["text", "markdown", "assistant"] {
            assert_eq!(run(format).text().contains(NEVER_SEEN_NOTE), maturity == "never-seen", "{format} {origins:?}");
        }
    }
}

#[test]
fn maturity_does_not_change_the_ranking() {
    let sandbox = Sandbox::new();
    write_rule(&sandbox, "general", 0.85, &["origin.lab = 'Widget 1.0'"]);
    write_rule(&sandbox, "specific", 0.9, &["origin.source = 'widget.c'"]);
    let document = sandbox.run(&["--rules", "widget", "--format", "json", "db1.log"]).json();
    assert_eq!(document["diagnoses"][0]["rule"], "specific");
}
