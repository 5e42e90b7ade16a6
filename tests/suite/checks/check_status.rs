//! Tests `check` on status variables as the `mariadb` client printed them.
//!
//! The fixtures come from a real cluster, once idle and once while a session on node3 held `LOCK TABLES … READ` and
//! node1 was writing. Each node's file uses a different output format of the client.

use std::path::PathBuf;

use assert_cmd::Command;
use serde_json::Value;

use crate::support::wait::TimedCommand as _;

fn fixture_path(name: &str) -> PathBuf {
    crate::support::repo_root().join("tests/status").join(name)
}

fn check(arguments: &[&str], files: &[&str]) -> (Value, i32) {
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .args(["check", "--format", "json"])
        .args(arguments)
        .args(files.iter().map(|name| fixture_path(name)))
        .timed_output()
        .expect("it runs");
    (serde_json::from_slice(&output.stdout).expect("a document"), output.status.code().expect("an exit code"))
}

fn rules_and_nodes(document: &Value) -> Vec<(String, String)> {
    let text = |diagnosis: &Value, key: &str| diagnosis[key].as_str().expect("a text").to_owned();
    document["diagnoses"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|diagnosis| (text(diagnosis, "rule"), text(diagnosis, "node")))
        .collect()
}

#[test]
fn an_idle_cluster_is_healthy() {
    let (document, status) = check(&[], &["healthy-node1.txt", "healthy-node2.txt", "healthy-node3.txt"]);
    assert_eq!(rules_and_nodes(&document), []);
    assert_eq!((document["verdict"].as_str(), status), (Some("healthy"), 0));
}

#[test]
fn small_views_prove_a_split_only_if_they_share_no_member() {
    let is_split = |views: [&str; 3]| {
        let (sandbox, files) = (crate::support::Sandbox::new(), ["db1.txt", "db2.txt", "db3.txt"]);
        for (file, view) in files.into_iter().zip(views) {
            let size = view.split(',').count();
            let state = "wsrep_cluster_status\tPrimary\nwsrep_local_state_comment\tSynced\nwsrep_ready\tON";
            sandbox.write(file, format!("{state}\nwsrep_cluster_size\t{size}\nwsrep_incoming_addresses\t{view}\n"));
        }
        let document = sandbox.run(&[&["check", "--format=json"][..], &files].concat()).json();
        rules_and_nodes(&document).iter().any(|(rule, _)| rule == "status-too-small")
    };
    assert!(!is_split(["db1:0,db2:0", "db1:0,db2:0", "db1:0,db3:0"]), "a rolling restart");
    assert!(is_split(["db1:0,db2:0", "db1:0,db2:0", "db3:0"]));
    assert!(is_split(["proxy:0,proxy:0", "proxy:0,proxy:0", "proxy:0"]));
}

#[test]
fn the_node_that_pauses_all_others_is_named() {
    let (document, status) =
        check(&["--fail-on", "warning"], &["paused-node1.txt", "paused-node2.txt", "paused-node3.txt"]);
    assert_eq!(rules_and_nodes(&document), [("status-slow-node".to_owned(), "paused-node3".to_owned())]);
    let evidence = &document["diagnoses"][0]["evidence"][0];
    assert_eq!(
        (evidence["line"].as_u64(), evidence["text"].as_str()),
        (Some(99), Some("wsrep_flow_control_requested  true"))
    );
    assert_eq!(status, 1);
}

#[test]
fn two_snapshots_show_flow_control_between_them() {
    let node = |name: &str| format!("node3={}", fixture_path(name).display());
    let (document, _) = check(&["--node", &node("healthy-node3.txt"), "--node", &node("paused-node3.txt")], &[]);
    let titles: Vec<&str> = document["diagnoses"]
        .as_array()
        .expect("a list")
        .iter()
        .filter_map(|diagnosis| diagnosis["title"].as_str())
        .collect();
    assert_eq!(titles, ["All commits are blocked: node3 is triggering flow control"]);
    let evidence = document["diagnoses"][0]["evidence"].to_string();
    assert!(evidence.contains("% of the time") && evidence.contains("wsrep_local_recv_queue  32"), "{evidence}");
}

#[test]
fn impossible_ist_is_reported_before_node_starts() {
    let directory = tempfile::tempdir().expect("a folder");
    let status = std::fs::read_to_string(fixture_path("paused-node2.txt")).expect("a file");
    let changed_status = status.replace("wsrep_local_cached_downto\t2\n", "wsrep_local_cached_downto\t40\n");
    assert!(changed_status.contains("cached_downto\t40"), "the oldest cached seqno was replaced");
    std::fs::write(directory.path().join("db2.txt"), changed_status).expect("it is written");
    let state_uuid =
        status.lines().find_map(|line| line.strip_prefix("wsrep_cluster_state_uuid\t")).expect("a state UUID");
    for (seqno, rules) in [(38, vec!["status-ist-impossible"]), (39, vec![])] {
        let saved = directory.path().join("db3-grastate.dat");
        let text = format!("# GALERA saved state\nversion: 2.1\nuuid:    {state_uuid}\nseqno:   {seqno}\n");
        std::fs::write(&saved, text).expect("it is written");
        let output = Command::cargo_bin("galera-rca")
            .expect("it is built")
            .args(["check", "--format", "json"])
            .args([directory.path().join("db2.txt"), saved])
            .timed_output()
            .expect("it runs");
        let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
        let db3_rules: Vec<String> =
            rules_and_nodes(&document).into_iter().filter(|(_, node)| node == "db3").map(|(rule, _)| rule).collect();
        assert_eq!(db3_rules, rules, "{seqno}");
    }
}

#[test]
fn status_is_read_from_stdin() {
    let text = "wsrep_cluster_status\tnon-Primary\nwsrep_cluster_size\t1\nwsrep_connected\tON\nwsrep_ready\tOFF\n";
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .args(["check", "--format", "json", "--node", "db1=-"])
        .write_stdin(text)
        .timed_output()
        .expect("it runs");
    let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
    assert_eq!(rules_and_nodes(&document), [("status-non-primary".to_owned(), "db1".to_owned())]);
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn status_symptom_is_folded_under_cause_from_log() {
    let sandbox = crate::support::Sandbox::new();
    let status = sandbox
        .write("node3.txt", "wsrep_node_name\tnode3\nwsrep_connected\tOFF\nwsrep_cluster_status\tDisconnected\n");
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .current_dir(crate::support::repo_root())
        // The sample's series reaches its end of life one day.
        .args(["check", "--format", "json", "--ignore=release-unmaintained", "samples/opt-unknown-key"])
        .arg(status)
        .timed_output()
        .expect("it runs");
    let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
    assert_eq!(rules_and_nodes(&document), [("provider-option-unknown".to_owned(), "node3".to_owned())]);
    let folded = document["diagnoses"][0]["explains"].as_array().expect("a list");
    assert!(folded.iter().any(|symptom| symptom["rule"] == "status-disconnected"), "{folded:?}");
}

#[test]
fn unreadable_input_is_not_healthy() {
    let sandbox = crate::support::Sandbox::new();
    for (name, bytes) in [("empty.cnf", &b""[..]), ("binary.cnf", &[0, 159, 146, 150, 0, 1, 2, 3][..])] {
        let output =
            sandbox.command().args(["check", "--format", "json"]).arg(sandbox.write(name, bytes)).timed_output();
        let output = output.expect("it runs");
        let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
        assert_eq!((document["verdict"].as_str(), output.status.code()), (Some("unknown"), Some(2)), "{name}");
    }
}
