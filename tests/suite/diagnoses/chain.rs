//! Tests the chain of events of an incident, and that the first screen, the draft and the plan all tell it.

use serde_json::Value;

use crate::support::incidents::incident;
use crate::support::{Sandbox, analyze, assert_phrases};

/// The recording of a cluster with twelve incidents. The tenth is a split brain.
const CHAOS: &str = "tests/incidents/random/chaos";

/// Runs a command on an incident, and returns its output without line breaks in the text.
fn output_of(command: &[&str], name: &str) -> String {
    let text = Sandbox::new().run_at_root(&[command, &[&incident(name)]].concat()).text();
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn latest_incident(name: &str) -> Value {
    let document = analyze(&[incident(name)]);
    document["incidents"].as_array().and_then(|incidents| incidents.last()).expect("an incident").clone()
}

fn events_of(incident: &Value) -> &[Value] {
    incident["events"].as_array().expect("events")
}

#[test]
fn every_format_has_the_same_fix() {
    let risk = regex::Regex::new(r" \[[\w ]+\]| \(\w+: [^)]+\)").expect("a regex");
    for name in ["stale-node-was-bootstrapped", "only-the-arbitrator-is-left", "survivors-in-a-rotated-log"] {
        let outline: galera_rca_plan::FixOutline =
            serde_json::from_value(analyze(&[incident(name)])["fix"].take()).expect("a fix");
        let fix = serde_json::to_string(&outline.text).expect("JSON").replace("  ", " ");
        for command in [&["--brief", "--width=400"], &["--full", "--width=400"]] {
            let output = output_of(command, name);
            let (_, after_label) = output.split_once(" FIX ").expect("the label");
            // Some formats add the risk and the explanation of a term to an item.
            let shown = risk.replace_all(after_label, "").replace(" \\ ", " ");
            let mut remaining = &*shown;
            for item in outline.first_items().iter().chain(outline.pause.iter().flat_map(|pause| &pause.outlook)) {
                for part in [&item.text].into_iter().chain(&item.lines) {
                    let found = remaining.split_once(&*risk.replace_all(part, "").replace("  ", " "));
                    (_, remaining) = found.unwrap_or_else(|| panic!("{command:?} lacks '{part}':\n{output}"));
                }
            }
        }
        assert!(output_of(&["--format=assistant"], name).contains(&fix), "{name}");
        assert!(output_of(&["runbook", "--format=json"], name).contains(&fix), "{name}");
    }
}

#[test]
fn check_asks_for_nothing_that_was_collected() {
    let document = analyze(&[incident("rollout-stops-the-last-member-collected")]);
    assert_eq!(document["headline"]["next_check"], Value::Null);
    assert_eq!(document["success_check"], Value::Null);
}

#[test]
fn split_brain_has_the_forced_bootstrap_as_its_root_cause_and_the_loss_as_its_effect() {
    let document = Sandbox::new().run_at_root(&["--json", "--incident=10", CHAOS]).json();
    let incident = &document["incidents"][0];
    let events = events_of(incident);
    let loss = events.iter().find(|event| event["kind"] == "data-loss").expect("a loss");
    let cause = &events[loss["caused_by"].as_u64().expect("a mechanism") as usize];
    assert!(cause["endangers_data"] == true && cause["nodes"][0] == "node2", "{cause}");
    assert!(incident["title"].as_str().is_some_and(|title| title.starts_with("Split brain: node2 was")), "{incident}");
    assert_eq!(document["headline"]["text"], incident["title"]);
    assert!(incident["prevention"][0].as_str().is_some_and(|measure| measure.contains("galera-rca bootstrap")));
}

#[test]
fn only_a_known_mechanism_makes_an_event_a_cause() {
    let incident = latest_incident("heavy-node-killed");
    let events = events_of(&incident);
    let links = Vec::from_iter(events.iter().map(|event| (event["kind"].as_str(), event["caused_by"].as_u64())));
    assert_eq!(links, [(Some("kill"), None), (Some("partition"), Some(0))]);
    let unrelated = latest_incident("only-the-arbitrator-is-left");
    assert!(events_of(&unrelated).iter().all(|event| event["caused_by"].is_null()), "{unrelated}");
}

#[test]
fn repetitions_are_one_event_with_a_count() {
    let incident = latest_incident("socket-unit-holds-the-port");
    let starts = Vec::from_iter(events_of(&incident).iter().filter(|event| event["kind"] == "failed-start"));
    assert!(matches!(starts[..], [only] if only["count"] == 7), "{incident}");
}

#[test]
fn pipe_gives_the_same_totals_as_files() {
    let mut piped = Vec::new();
    for node in ["node1", "node2", "node3"] {
        let file = std::fs::File::open(crate::support::repo_root().join(format!("{CHAOS}/{node}.log.zst")));
        piped.extend(zstd::decode_all(file.expect("a log")).expect("zstd"));
    }
    let from_pipe = Sandbox::new().run_with_input(&["--json", "-"], &piped).json();
    let from_files = Sandbox::new().run_at_root(&["incidents", "--json", CHAOS]).json();
    assert_eq!(from_pipe["totals"], from_files["totals"]);
}

#[test]
fn blocked_commits_are_not_uptime() {
    let list = output_of(&["incidents"], "freed-binary-log-volume");
    assert_phrases(&list, &["down for 1min in 1 outage", "commits blocked"], &[]);
}

#[test]
fn chart_gives_the_second_primary_component_its_own_color() {
    let sandbox = Sandbox::new();
    let file = sandbox.path("report.html");
    sandbox.run_at_root(&["report", "--redact=off", "--incident=10", "-o", &file.to_string_lossy(), CHAOS]);
    let page = std::fs::read_to_string(file).expect("a page");
    let lanes = Vec::from_iter(page.split("<g class=\"lane\"").skip(1).map(|lane| lane.split("</svg>").next()));
    let has_second = lanes.iter().flatten().map(|lane| lane.contains("<g class=\"second\""));
    assert_eq!(Vec::from_iter(has_second), [false, true, false]);
    assert!(page.contains("lost seqno") && page.matches("class=\"picture\"").count() == 1);
}

#[test]
fn states_of_a_past_incident_have_the_date_of_its_end() {
    let screen = Sandbox::new().run_at_root(&["--incident=10", CHAOS]).text();
    assert_phrases(&screen, &["the states at the end of incident 10", "As of 2026-12-26 08:27:23."], &[]);
}
