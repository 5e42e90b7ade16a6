//! Tests the chain of events of an incident, and that the first screen, the draft and the plan all tell it.

use serde_json::Value;

use crate::support::incidents::incident;
use crate::support::{Sandbox, analyze};

/// The recording of a cluster with twelve incidents. The tenth is a split brain.
const CHAOS: &str = "tests/incidents/random/chaos";

/// Runs a command on an incident, and returns its output without line breaks in the text.
fn output_of(command: &[&str], name: &str) -> String {
    let text = Sandbox::new().run_at_root(&[command, &[&incident(name)]].concat()).text();
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn first_screen(name: &str) -> String {
    output_of(&["--brief", "--width=80"], name)
}

#[track_caller]
fn assert_in_order(text: &str, phrases: &[&str]) {
    let mut rest = text;
    for phrase in phrases {
        let Some((_, after)) = rest.split_once(phrase) else { panic!("no '{phrase}' at its place in:\n{text}") };
        rest = after;
    }
}

fn latest_incident(name: &str) -> Value {
    let document = analyze(&[incident(name)]);
    document["incidents"].as_array().and_then(|incidents| incidents.last()).expect("an incident").clone()
}

fn events_of(incident: &Value) -> &[Value] {
    incident["events"].as_array().expect("events")
}

#[test]
fn stale_bootstrap_is_told_with_the_stops_and_their_positions() {
    let phrases = [
        "Clients can write on db1",
        "CAUSE 1. from 17:12:25 db1 (at 22), then db3 (at 46), then db2 (at 53) were shut down",
        "2. db1 was bootstrapped (--wsrep-new-cluster) at seqno 22, behind db2, db3",
        "Logged at 17:12:54.",
        "FIX 1. Keep db1 running. 2. Keep clients away from db1.",
        "3. Do not start or restart db2 and db3",
        "`galera-rca runbook --keep db2`",
    ];
    assert_in_order(&first_screen("stale-node-was-bootstrapped"), &phrases);
}

#[test]
fn single_fault_has_a_time_and_no_story() {
    let screen = Sandbox::new().run_at_root(&["--brief", "--width=120", "samples/tls-untrusted-ca"]).text();
    assert!(screen.contains("Logged at 07:48:") && !screen.contains("STORY"), "{screen}");
    assert!(screen.contains("write on node1 and node2. Another loss can stop writes."), "{screen}");
}

#[test]
fn fix_begins_with_the_step_that_must_come_first() {
    let phrases =
        ["nyc1 and nyc2 became unreachable", "fra1 (at 1075)", "FIX", "2. Stop garbd on garb. 3. Bootstrap fra1"];
    assert_in_order(&first_screen("only-the-arbitrator-is-left"), &phrases);
}

#[test]
fn fix_for_synced_nodes_without_a_position_is_a_comparison() {
    let screen = first_screen("all-zero-uuid");
    assert_in_order(
        &screen,
        &["FIX 1. Keep clients away", "2. Do not restart any node yet. Run `galera-rca compare --rows`"],
    );
    assert!(!screen.contains("both sides"), "{screen}");
}

#[test]
fn every_format_has_the_same_fix() {
    let risk = regex::Regex::new(r" \[[\w ]+\]| \(\w+: [^)]+\)").expect("a regex");
    for name in ["stale-node-was-bootstrapped", "only-the-arbitrator-is-left", "survivors-in-a-rotated-log"] {
        let outline: galera_rca_plan::FixOutline =
            serde_json::from_value(analyze(&[incident(name)])["fix"].take()).expect("a fix");
        let fix = outline.text;
        for command in [&["--brief", "--width=400"], &["--full", "--width=400"]] {
            let output = output_of(command, name);
            let (_, after_label) = output.split_once(" FIX ").expect("the label");
            // Some formats add the command, the risk and the explanation of a term to an item.
            let mut items = risk.replace_all(after_label, "").into_owned();
            for line in &outline.lines {
                items = items.replace(&format!(" {line}"), "");
            }
            assert!(items.starts_with(&fix), "{command:?} lacks '{fix}':\n{output}");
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
    assert_in_order(&list, &["down for 1min in 1 outage", "commits blocked"]);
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
fn server_that_does_not_answer_is_not_writable_when_no_peer_could_report_it() {
    let screen = first_screen("last-member-is-frozen");
    assert_in_order(&screen, &["Clients cannot write", "db3: unreachable", "FIX"]);
    assert!(output_of(&["runbook"], "last-member-is-frozen").contains("kill -CONT"));
}

#[test]
fn starting_unit_outdates_a_log_that_ends_in_service() {
    let screen = first_screen("start-after-power-cut-is-not-logged");
    assert_in_order(&screen, &["The cluster is down", "between 00:59:55 and 01:01:43", "db4: joining"]);
    assert!(!screen.contains("may still be running"), "{screen}");
}

#[test]
fn fix_starts_a_node_only_after_all_of_its_repairs() {
    let screen = first_screen("two-typos-and-a-bootstrap-flag");
    assert_in_order(&screen, &["FIX", "Remove --wsrep-new-cluster", "max_conections", "gcache.sise", "Start db1"]);
    assert_eq!(screen.matches(". Start ").count(), 1, "{screen}");
}

#[test]
fn fix_warns_of_a_stale_flag_beside_a_running_cluster() {
    let screen = first_screen("typo-on-a-node-marked-safe");
    assert_in_order(&screen, &["FIX", "Do not bootstrap db1", "safe_to_bootstrap: 1", "gcache.sise"]);
}

#[test]
fn difference_without_an_error_names_the_object_and_its_repair() {
    let screen = first_screen("definitions-differ-without-an-error");
    assert_in_order(&screen, &["mysql56_temporal_format=OFF", "first.plain", "FIX", "galera-rca compare"]);
    let plan = output_of(&["runbook"], "definitions-differ-without-an-error");
    assert!(!plan.contains("deadlock_search_depth_long"), "{plan}");
}
