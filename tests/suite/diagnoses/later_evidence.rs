//! Tests that later evidence closes a fault, and that a series keeps it open. Each test changes where the logs of a labeled
//! incident end.

use std::fs;

use serde_json::{Value, json};

use super::outages::at;
use crate::support::incidents::{incident, unpack};
use crate::support::{analyze, analyze_as, repo_root};

/// Returns a file from the archive of an incident.
fn read(name: &str, file: &str) -> String {
    let sandbox = unpack(&repo_root().join(incident(name)));
    fs::read_to_string(sandbox.path("case").join(file)).expect("a file of the incident")
}

/// Returns `log` without the last line that contains `text`, and without all later lines.
fn before_last<'a>(log: &'a str, text: &str) -> &'a str {
    let found = log.rfind(text).expect("a line with the text");
    &log[..=log[..found].rfind('\n').expect("an earlier line")]
}

/// Returns whether a diagnosis of `rule` is above the severity `info` and not resolved.
fn is_open(document: &Value, rule: &str) -> bool {
    let mut diagnoses = document["diagnoses"].as_array().expect("diagnoses").iter();
    diagnoses.any(|found| found["rule"] == rule && found["severity"] != "info" && found["resolution"].is_null())
}

#[test]
fn link_is_broken_until_it_carries_a_connection_and_needs_no_relay() {
    let log = read("healed-links-called-broken", "db1.log");
    let is_broken = |log: &str| is_open(&analyze_as(&["db1.log"], &[log]), "link-to-one-peer-broken");

    assert!(!is_broken(&log));
    assert!(is_broken(before_last(&log, "relay requesting off")));

    let end_of_relay = &log[before_last(&log, "relay requesting off").len()..];
    let before_connections = before_last(before_last(&log, "connection established"), "connection established");
    assert!(is_broken(&format!("{before_connections}{end_of_relay}")));
}

#[test]
fn network_fault_is_over_when_the_node_has_reached_its_peers() {
    let name = "network-fault-that-is-over";
    assert!(!is_open(&analyze(&[incident(name)]), "network-unreachable"));

    let log = read(name, "db1.node/journal.log");
    assert!(is_open(&analyze_as(&["db1.log"], &[before_last(&log, "Starting MariaDB")]), "network-unreachable"));
}

#[test]
fn queries_are_rejected_until_they_are_allowed() {
    let log = read("sst-after-a-run-without-galera", "db2.log");
    let rejects = |log: &str| is_open(&analyze_as(&["db2.log"], &[log]), "queries-rejected");

    assert!(!rejects(&log));
    assert!(rejects(before_last(&log, "Allowing client queries")));

    let again = "2027-01-04 17:48:20 13 [Note] WSREP: Rejecting client queries due to manual setting\n";
    assert!(rejects(&format!("{log}{again}")));
}

#[test]
fn series_needs_three_failures_and_ends_after_a_quiet_period() {
    let log = read("flapping-link-gets-no-advice", "db3.node/journal.log");
    let recurs = |log: &str| is_open(&analyze_as(&["db3.log"], &[log]), "node-cut-off");
    assert!(recurs(&log));

    let third_failure = log.find("2027-01-04T15:45:2").expect("the third failure");
    assert!(!recurs(&log[..third_failure]));

    let later = at("15:50:00", &["[Note] InnoDB: Buffer pool(s) dump completed"]).replace("2026-11-24", "2027-01-04");
    assert!(!recurs(&format!("{log}2027-01-04T15:50:00+0000 db3 mariadbd[43]: {later}")));
}

#[test]
fn bootstrap_closes_a_run_without_galera_until_a_peer_joins_by_ist() {
    let [db1, db2] = ["db1.log", "db2.log"].map(|file| read("ist-from-a-node-that-ran-without-galera", file));
    let may_differ = |logs: [&str; 2]| is_open(&analyze_as(&["db1.log", "db2.log"], &logs), "standalone-data-kept");

    assert!(may_differ([&db1, &db2]));
    assert!(!may_differ([before_last(&db1, "connection established"), before_last(&db2, "Starting MariaDB")]));
}

#[test]
fn run_without_galera_and_without_networking_leaves_no_warning() {
    let log = read("ist-after-a-run-without-galera", "db2.log");
    let may_differ = |log: &str| is_open(&analyze_as(&["db2.log"], &[log]), "standalone-data-kept");

    assert!(may_differ(&log));
    assert!(!may_differ(&log.replace("port: 3302", "port: 0")));
}

#[test]
fn outage_lasts_from_a_bootstrap_until_the_last_member_has_joined() {
    let log = read("rejoin-after-a-bootstrap-is-an-outage", "db1.log");
    let failures = |log: &str| {
        let document = analyze_as(&["db1.log"], &[log]);
        let incidents = document["incidents"].as_array().expect("incidents").iter();
        let failures = incidents.filter(|incident| incident["kind"] == "failure");
        Value::from_iter(failures.map(|incident| json!([incident["nodes"], incident["is_open"] == true])))
    };

    assert_eq!(failures(&log), json!([[["db1", "db2", "db3"], false]]));
    assert_eq!(failures(before_last(&log, "view(view_id(PRIM")), json!([[["db1", "db2"], false]]));
}
