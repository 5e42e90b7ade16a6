//! Blame follows the result of an inconsistency vote, also when the members that failed win it.

use serde_json::Value;

use crate::support::incidents::{incident, read_incident};
use crate::support::{analyze, analyze_logs};

fn fixture(name: &str) -> String {
    read_incident(&format!("vote-won-by-failing-appliers/{name}"))
}

const DUPLICATE_KEY: &str = "Duplicate entry '1' for key 'PRIMARY', Error_code: 1062";

/// The error text, the name of the handler error and its number.
const APPLY_ERRORS: [(&str, &str, &str); 6] = [
    (DUPLICATE_KEY, "HA_ERR_FOUND_DUPP_KEY", "121"),
    ("Can't find record in 't1', Error_code: 1032", "HA_ERR_KEY_NOT_FOUND", "120"),
    (
        "Cannot add or update a child row: a foreign key constraint fails (`test`.`t1`, CONSTRAINT `fk`), Error_code: 1452",
        "HA_ERR_NO_REFERENCED_ROW",
        "151",
    ),
    ("Lock wait timeout exceeded; try restarting transaction, Error_code: 1205", "HA_ERR_LOCK_WAIT_TIMEOUT", "146"),
    ("Column count doesn't match value count at row 1, Error_code: 1136", "HA_ERR_GENERIC", "168"),
    ("An error that no rule knows, Error_code: 4999", "HA_ERR_GENERIC", "168"),
];

fn failures(document: &Value) -> Vec<&Value> {
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    diagnoses.iter().filter(|diagnosis| matches!(diagnosis["severity"].as_str(), Some("error" | "critical"))).collect()
}

#[test]
fn the_outvoted_node_is_blamed_for_every_apply_error_and_every_subset_of_logs() {
    let subsets: [&[&str]; 5] = [&["db1", "db2", "db3"], &["db1", "db2"], &["db2", "db3"], &["db1"], &["db3"]];
    for (error, handler_error, number) in APPLY_ERRORS {
        for nodes in subsets {
            let mut logs = Vec::new();
            for &node in nodes {
                let text = fixture(&format!("{node}.log"))
                    .replace(DUPLICATE_KEY, error)
                    .replace("HA_ERR_FOUND_DUPP_KEY", handler_error)
                    .replace("apply failed: 121", &format!("apply failed: {number}"));
                logs.push((node, text));
            }
            let document = analyze_logs(&logs);
            let [diagnosis] = failures(&document)[..] else {
                panic!("{nodes:?}, {error}: expected one failure, got {:#}", document["diagnoses"]);
            };
            assert!(diagnosis["rule"].to_string().contains("outvoted"), "{nodes:?}, {error}: {}", diagnosis["rule"]);
            assert!(diagnosis["cause"].to_string().contains(error), "{nodes:?}: {}", diagnosis["cause"]);
            assert_eq!(diagnosis["node"], "db3", "{nodes:?}, {error}");
        }
    }
}

#[test]
fn the_failure_is_over_once_the_outvoted_node_has_rejoined() {
    let logs = ["db1", "db2", "db3"].map(|node| (node, fixture(&format!("{node}.log"))));
    assert_eq!(analyze_logs(&logs)["diagnoses"][0]["in_service_since"], "2026-12-26T02:26:43");
}

#[test]
fn a_winner_is_not_blamed_when_its_log_ends_with_the_vote() {
    let log = fixture("db1.log");
    let result = "Winner: c09e28153568091d\n";
    let end = log.find(result).expect("the log has a vote") + result.len();
    let document = analyze_logs(&[("db1", log[..end].to_owned())]);
    let [diagnosis] = failures(&document)[..] else { panic!("{:#}", document["diagnoses"]) };
    assert_eq!(diagnosis["rule"], "vote-member-outvoted");
    assert_eq!(diagnosis["node_known"], false);
}

#[test]
fn nobody_is_outvoted_when_a_statement_fails_on_all_members() {
    let log = fixture("db1.log").replace("Event 3 Write_rows_v1 apply failed: 121", "Event 1 Query apply failed: 1");
    let log: String = log.split_inclusive('\n').filter(|line| !line.contains("Could not execute")).collect();
    let document = analyze_logs(&[("db1", log)]);
    assert!(failures(&document).is_empty(), "{:#}", document["diagnoses"]);
}

/// The order of the votes depends on timing, so the first vote in a log may be that of another winner.
#[test]
fn a_winner_is_not_blamed_for_its_vote_in_the_log_of_another_winner() {
    let document = analyze(&named_logs("vote-of-another-winner-first", &["node1", "node2", "node3"]));
    assert_eq!(blamed_for_votes(&document), ["node3"], "{:#}", document["diagnoses"]);
}

/// Without `wsrep_node_name`, both servers on one host have its name.
#[test]
fn a_shared_node_name_does_not_make_the_winner_the_loser() {
    let document = analyze(&named_logs("vote-between-namesakes", &["node1", "node2"]));
    assert_eq!(blamed_for_votes(&document), ["node2"], "{:#}", document["diagnoses"]);
}

/// Returns the arguments for the logs of `nodes` in an incident, which name each node after its file.
fn named_logs(name: &str, nodes: &[&str]) -> Vec<String> {
    nodes.iter().map(|node| format!("--node={node}={}/{node}.log", incident(name))).collect()
}

/// Returns the node of each failure in the category `consistency`.
fn blamed_for_votes(document: &Value) -> Vec<&str> {
    let votes = failures(document).into_iter().filter(|diagnosis| diagnosis["category"] == "consistency");
    votes.filter_map(|diagnosis| diagnosis["node"].as_str()).collect()
}
