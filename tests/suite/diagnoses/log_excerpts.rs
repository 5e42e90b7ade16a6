//! Tests log excerpts of the kind that users submit. Each must get the right diagnosis, and lose it when the decisive
//! evidence is changed.

use crate::support::incidents::read_incident;
use crate::support::{Sandbox, analyze_as};

/// File names that do not reveal a node name.
const FILES: [&str; 2] = ["one.log", "two.log"];

fn diagnosed_rules(logs: &[&str]) -> Vec<String> {
    let document = analyze_as(&FILES, logs);
    let diagnoses = document["diagnoses"].as_array().expect("a list");
    diagnoses.iter().map(|diagnosis| diagnosis["rule"].as_str().expect("an id").to_owned()).collect()
}

fn first_lines(text: &str, count: usize) -> String {
    text.split_inclusive('\n').take(count).collect()
}

#[test]
fn diagnosis_disappears_without_its_evidence() {
    for (path, evidence, replacement) in [
        ("login-probe-refused/db1.log", "by: unknown", "by: root[root] @ localhost []"),
        ("stop-without-end/db1.log", "WSREP: Applier thread exiting ret: 0 thd: 23", "mariadbd: Shutdown complete"),
        ("stop-during-transfer/db2.log", "JOINER", "SYNCED"),
        ("vote-lost-without-answers/db2.log", "0000000000000000", "4c1d8a0be7f23956"),
        ("joiner-vanished/db1.log", "10.0.0.3:4567", "10.0.0.2:4567"),
        ("joiner-aborts-after-donor-left/db1.log", "10:18:55", "10:16:00"),
        ("nobody-is-primary/db1.log", "\tbbbb2222-968d,0\n", ""),
        ("ordered-stop/crash.log", "Normal shutdown", "other words"),
    ] {
        let log = read_incident(path);
        assert!(
            !diagnosed_rules(&[&log.replace(evidence, replacement)]).contains(&diagnosed_rules(&[&log])[0]),
            "{path}"
        );
    }
}

#[test]
fn routine_events_are_not_faults() {
    let refused = read_incident("endless-connect-failures/refused.log");
    for log in [
        read_incident("ordered-stop/stop.log"),
        first_lines(&refused, 7),
        format!("{refused}2026-11-02 10:16:00 0 [Note] WSREP: Member 0.0 (db1) synced with group.\n"),
        first_lines(&read_incident("login-probe-refused/db1.log"), 6),
    ] {
        // The verdict is neither a warning nor a failure. It is not healthy either, because each log ends without a
        // completed shutdown.
        assert_eq!(analyze_as(&FILES, &[&log])["verdict"], "unknown", "{log}");
    }
}

#[test]
fn two_nodes_bootstrapping_same_cluster_name_are_a_fault() {
    let (db1, db2) =
        (read_incident("every-pod-its-own-cluster/db1.log"), read_incident("every-pod-its-own-cluster/db2.log"));
    assert_eq!(diagnosed_rules(&[&db1, &db2]), ["each-node-its-own-cluster"]);
    assert!(diagnosed_rules(&[&db1, &db2.replace("'galera'", "'other'")]).is_empty());
    assert!(diagnosed_rules(&[&db1, &db2.replace("db2", "db1")]).is_empty());

    // In other cases, different primary views at the same time mean that the logs belong to separate clusters.
    let later = "2026-11-24  9:00:00 2 [Note] WSREP: New cluster view: global state: \
                 d1111111-e7d9-11f1-b1f2-4f1a549f113b:18, view# 1: Primary, number of nodes: 1, my index: 0, \
                 protocol version 3\n";
    let document = analyze_as(&FILES, &[&(db1 + later), &(db2 + &later.replace("d1111111", "d2222222"))]);
    assert_eq!(document["diagnoses"][0]["rule"], "each-node-its-own-cluster");
    assert!(!document["missing_evidence"].to_string().contains("another cluster"));
}

#[test]
fn donor_log_shows_outcome_of_joiner() {
    let (donor, joiner) =
        (read_incident("transfer-told-by-the-donor/donor.log"), read_incident("transfer-told-by-the-donor/joiner.log"));
    assert_eq!(analyze_as(&FILES, &[&donor, &joiner])["verdict"], "healthy");
    assert_eq!(analyze_as(&FILES, &[&donor.replace("(db2) synced", "(db3) synced"), &joiner])["verdict"], "unknown");
    let joiner_only = analyze_as(&FILES, &[&joiner]);
    assert_eq!(joiner_only["verdict"], "unknown");
    assert!(joiner_only["missing_evidence"].to_string().contains("that it received from db1"));
}

#[test]
fn values_in_the_log_are_not_requested() {
    let excerpt = |name| read_incident(&format!("known-values-asked-for/{name}.log"));
    assert!(analyze_as(&FILES, &[&excerpt("peer-address")]).to_string().contains("10.0.0.1:4567"));
    assert_eq!(analyze_as(&FILES, &[&excerpt("own-name")])["diagnoses"][0]["node"], "db2");
    let sandbox = Sandbox::new();
    for file in ["syslog.log", "galera-1.log"] {
        sandbox.write(file, excerpt("syslog"));
        assert_eq!(sandbox.run(&["--format", "json", file]).json()["diagnoses"][0]["node"], "db2");
    }
}

#[test]
fn explain_draws_no_conclusion_that_needs_several_lines() {
    let text = Sandbox::new().run(&["explain", "--full", include_str!("../../explain/single-lines.txt")]).text();
    let concludes = |line: &str| ["CRITICAL", "ERROR", "HARMLESS"].iter().any(|mark| line.starts_with(mark));
    assert!(!text.lines().any(concludes) && text.contains("NEEDS"), "{text}");
    let crash = Sandbox::new().run(&["explain", "--full", "261008  5:32:35 [ERROR] mariadbd got signal 11 ;"]).text();
    assert!(crash.contains("CRITICAL  The server crashed with signal 11"), "{crash}");
}

#[test]
fn each_suggested_line_contains_all_corrections() {
    let (sandbox, file) = (Sandbox::new(), include_str!("../../check/several-fixes.cnf"));
    let suggested_lines = |text: &str| -> Vec<String> {
        sandbox.write("my.cnf", text);
        let answer = sandbox.run(&["check", "my.cnf"]).text();
        answer
            .lines()
            .map(str::trim)
            .filter(|line| line.starts_with("wsrep_provider_options = \"") && line.ends_with('"'))
            .map(str::to_owned)
            .collect()
    };
    let mut lines = suggested_lines(file);
    lines.dedup();
    let [corrected, with_advice] = lines.as_slice() else { panic!("{lines:?}") };
    assert_eq!(corrected.replace("128M", "2G"), *with_advice);
    assert_eq!(suggested_lines(&format!("{}{with_advice}\n", first_lines(file, 12))), Vec::<String>::new());
}

#[test]
fn agent_log_of_another_host_is_not_the_log_of_a_peer() {
    let sandbox = Sandbox::new();
    sandbox.write("db2.log", read_incident("agent-log-beside-the-server-log/db2.log"));
    let agent_log = read_incident("agent-log-beside-the-server-log/pacemaker.log");
    sandbox.write("pacemaker.log", agent_log.replace("db2", "db1"));
    let report = sandbox.run(&["--format=json", "db2.log", "pacemaker.log"]).text();
    assert!(report.contains("pacemaker-start-timed-out") && !report.contains("may have died"), "{report}");
}
