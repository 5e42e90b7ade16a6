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
fn synced_nodes_with_the_all_zero_uuid_may_differ() {
    for nodes in [&NODES[..], &NODES[2..]] {
        let document = analyze(&logs("all-zero-uuid", nodes));
        assert_eq!(outcome(&document), ["failure", "cluster-without-history", "may-differ"], "{nodes:?}");
    }
}

#[test]
fn sst_from_a_paused_node_may_have_lost_transactions() {
    let document = analyze(&logs("paused-donor", &NODES));
    assert_eq!(outcome(&document), ["failure", "transactions-may-be-lost", "may-be-lost"]);
    assert_eq!(document["diagnoses"][0]["node"], "db3");
    let expected = "Data may have been lost: db1 and db2 had an unknown position when an SST from db3 overwrote them. \
                    Before that, pc.recovery restored the cluster from db3 at seqno 92, where it had been paused.";
    assert!(statements(&document)[0].starts_with(expected), "{:?}", statements(&document));
}

#[test]
fn stopped_nodes_ahead_of_the_bootstrap_are_about_to_be_lost() {
    let document = analyze(&logs("stale-bootstrap", &NODES));
    assert_eq!(outcome(&document), ["failure", "history-forked", "about-to-be-lost"]);
    assert_eq!(document["diagnoses"][0]["node"], "db1");
    // Seqnos 23 and 47 are membership changes.
    assert!(statements(&document)[0].contains("29 transactions (seqnos 24 to 53)"), "{:?}", statements(&document));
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
fn loss_is_reported_together_with_the_node_that_has_the_last_copy() {
    let document = analyze(&logs("newer-node-overwritten", &NODES));
    assert_eq!(outcome(&document), ["failure", "history-forked", "about-to-be-lost"]);
    assert!(document["headline"]["text"].to_string().contains("transactions were lost"), "{}", document["headline"]);
    let [at_risk, lost] = statements(&document)[..] else { panic!("{}", document["data"]) };
    assert!(at_risk.contains("db2 (seqno 53) is ahead"), "{at_risk}");
    assert!(lost.starts_with("Data was lost: db1 had reached seqno 48 when an SST from db3 overwrote it"), "{lost}");
    assert!(lost.ends_with("A copy may still exist on db2."), "{lost}");

    for nodes in [&["db1", "db3"][..], &["db1"]] {
        assert_eq!(outcome(&analyze(&logs("newer-node-overwritten", nodes))), ["failure", "transactions-lost", "lost"]);
    }
}

#[test]
fn fork_by_pc_bootstrap_explains_the_errors_of_the_returning_node() {
    let document = analyze(&logs("pc-bootstrap", &["fra1", "nyc1"]));
    assert_eq!(outcome(&document), ["failure", "history-forked", "about-to-be-lost"]);
    assert!(document["diagnoses"][0]["explains"].to_string().contains("consistency-duplicate-key"));
    assert!(statements(&document)[0].contains("1 transaction (seqno 401)"), "{:?}", statements(&document));
}

#[test]
fn bootstrap_beside_an_idle_component_is_a_split_brain() {
    let document = analyze(&logs("split-with-one-uuid", &NODES));
    assert_eq!(outcome(&document), ["failure", "two-primary-components", "may-differ"]);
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
