//! Tests the answer about lost data on recordings of real clusters (MariaDB 10.11.19 and 11.8.9), from which unrelated
//! lines were removed.

use serde_json::Value;

use crate::support::incidents::{incident, read_incident};
use crate::support::{Sandbox, analyze, analyze_logs, read_sample};

const NODES: [&str; 3] = ["db1", "db2", "db3"];

fn recording(case: &str, node: &str) -> String {
    read_incident(&format!("{case}/{node}.log"))
}

fn logs(case: &str, nodes: &[&str]) -> Vec<String> {
    nodes.iter().map(|node| incident(&format!("{case}/{node}.log"))).collect()
}

/// Returns the verdict, the first rule and the answer about data.
fn outcome(document: &Value) -> [&str; 3] {
    [&document["verdict"], &document["diagnoses"][0]["rule"], &document["data"]["answer"]]
        .map(|value| value.as_str().unwrap_or_default())
}

fn statements(document: &Value) -> Vec<&str> {
    let statements = document["data"]["statements"].as_array().expect("a list of statements");
    statements.iter().filter_map(|statement| statement["text"].as_str()).collect()
}

#[test]
fn state_file_alone_shows_that_a_node_is_ahead() {
    let sandbox = Sandbox::new();
    sandbox.write("cluster/db1/error.log", recording("stale-bootstrap", "db1"));
    let outcome_with = |uuid: &str, seqno: i64| {
        sandbox.write(
            "cluster/db2/grastate.dat",
            format!("# GALERA saved state\nversion: 2.1\nuuid: {uuid}\nseqno: {seqno}\n"),
        );
        let document = sandbox.run(&["--format", "json", "cluster"]).json();
        outcome(&document).map(str::to_owned)
    };
    let uuid = "465cbac5-014f-11f2-9b3e-b640989a7285";
    assert_eq!(outcome_with(uuid, 53), ["failure", "history-forked", "about-to-be-lost"]);
    assert_eq!(outcome_with(uuid, 22)[2], "unknown");
    assert_eq!(outcome_with(&uuid.replace('4', "7"), 9), ["failure", "node-has-other-history", "about-to-be-lost"]);
}

#[test]
fn fork_by_pc_bootstrap_explains_the_errors_of_the_returning_node() {
    let document = analyze(&logs("pc-bootstrap", &["fra1", "nyc1"]));
    assert_eq!(outcome(&document), ["failure", "history-forked", "about-to-be-lost"]);
    assert!(document["diagnoses"][0]["explains"].to_string().contains("consistency-duplicate-key"));
}

#[test]
fn healed_split_is_over_although_the_arbitrator_is_still_gone() {
    let document = analyze(&logs("healed-split", &["fra1", "nyc1"]));
    assert_eq!(document["diagnoses"][0]["node"], "garb", "{}", document["diagnoses"][0]);
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    let splits = diagnoses.iter().filter(|diagnosis| diagnosis["rule"] == "quorum-lost-even-split");
    assert!(splits.clone().count() > 0 && splits.clone().all(|split| !split["in_service_since"].is_null()));
}

#[test]
fn first_screen_warns_of_the_loss_before_any_fix() {
    let sandbox = Sandbox::new();
    for node in NODES {
        sandbox.write(&format!("{node}.log"), recording("stale-bootstrap", node));
    }
    let text = sandbox.run(&["--brief", "db1.log", "db2.log", "db3.log"]).text();
    let warning = text.find("Data is about to be lost").unwrap_or_else(|| panic!("{text}"));
    assert!(text.find("FIX").is_some_and(|fix| warning < fix), "{text}");
    for format in [&["--full"][..], &["--format", "markdown"]] {
        let text = sandbox.run(&[format, &["db1.log", "db2.log", "db3.log"]].concat()).text();
        assert!(text.contains("Data is about to be lost") && text.contains("b640989a7285:53"), "{text}");
    }
}

#[test]
fn none_lost_needs_the_log_of_every_member() {
    let log = |node| {
        (node, String::from_utf8_lossy(&read_sample(&format!("healthy/ctl-rolling-restart/{node}.log"))).into_owned())
    };
    let logs = ["node1", "node2", "node3"].map(log);
    assert_eq!(analyze_logs(&logs)["data"]["answer"], "none-lost");
    let partial = analyze_logs(&logs[..2]);
    assert_eq!(partial["data"]["answer"], "unknown");
    assert!(statements(&partial)[0].contains("log of node3"), "{:?}", statements(&partial));
}

#[test]
fn bootstrap_names_no_node_after_a_cluster_without_history() {
    let sandbox = Sandbox::new();
    for node in NODES {
        sandbox.write(&format!("{node}.log"), recording("all-zero-uuid", node));
    }
    let ran = sandbox.run(&["bootstrap", "--format", "json", "db1.log", "db2.log", "db3.log"]);
    assert!(ran.json()["refusals"].to_string().contains("so their data may differ"), "{}", ran.text());
}
