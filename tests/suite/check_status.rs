//! `check` on the status of running nodes, as a client printed it. The files are of a real cluster: once idle, once while
//! a session on node3 held LOCK TABLES … READ and node1 wrote. Each node's is in another format of the client.

use std::path::PathBuf;

use assert_cmd::Command;
use serde_json::Value;

fn file(name: &str) -> PathBuf {
    crate::support::root().join("tests/status").join(name)
}

fn check(arguments: &[&str], files: &[&str]) -> (Value, i32) {
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .args(["check", "--format", "json"])
        .args(arguments)
        .args(files.iter().map(|name| file(name)))
        .output()
        .expect("it runs");
    (serde_json::from_slice(&output.stdout).expect("a document"), output.status.code().expect("an end"))
}

fn told(document: &Value) -> Vec<(String, String)> {
    let text = |one: &Value, key: &str| one[key].as_str().expect("a text").to_owned();
    document["diagnoses"].as_array().expect("a list").iter().map(|one| (text(one, "rule"), text(one, "node"))).collect()
}

#[test]
fn an_idle_cluster_is_healthy() {
    let (document, status) = check(&[], &["healthy-node1.txt", "healthy-node2.txt", "healthy-node3.txt"]);
    assert_eq!(told(&document), []);
    assert_eq!((document["verdict"].as_str(), status), (Some("healthy"), 0));
}

#[test]
fn the_node_that_pauses_all_others_is_named() {
    let (document, status) =
        check(&["--fail-on", "warning"], &["paused-node1.txt", "paused-node2.txt", "paused-node3.txt"]);
    assert_eq!(told(&document), [("status-slow-node".to_owned(), "paused-node3".to_owned())]);
    let proof = &document["diagnoses"][0]["evidence"][0];
    assert_eq!(
        (proof["line"].as_u64(), proof["text"].as_str()),
        (Some(99), Some("wsrep_flow_control_requested  true"))
    );
    assert_eq!(status, 1);
}

#[test]
fn two_snapshots_of_a_node_tell_what_happened_between_them() {
    let node = |name: &str| format!("node3={}", file(name).display());
    let (document, _) = check(&["--node", &node("healthy-node3.txt"), "--node", &node("paused-node3.txt")], &[]);
    let titles: Vec<&str> =
        document["diagnoses"].as_array().expect("a list").iter().filter_map(|one| one["title"].as_str()).collect();
    assert_eq!(titles, ["All commits hang: node3 asks for the pauses of flow control"]);
    let proof = document["diagnoses"][0]["evidence"].to_string();
    assert!(proof.contains("% of the time") && proof.contains("wsrep_local_recv_queue  32"), "{proof}");
}

#[test]
fn a_node_that_was_away_too_long_is_told_before_it_starts() {
    let folder = tempfile::tempdir().expect("a folder");
    let status = std::fs::read_to_string(file("paused-node2.txt")).expect("a file");
    let kept = status.replace("wsrep_local_cached_downto\t2\n", "wsrep_local_cached_downto\t40\n");
    assert!(kept.contains("cached_downto\t40"), "the oldest kept write-set is another one now");
    std::fs::write(folder.path().join("db2.txt"), kept).expect("it is written");
    let history = status.lines().find_map(|line| line.strip_prefix("wsrep_cluster_state_uuid\t")).expect("a history");
    for (seqno, rules) in [(38, vec!["status-ist-impossible"]), (39, vec![])] {
        let saved = folder.path().join("db3-grastate.dat");
        let text = format!("# GALERA saved state\nversion: 2.1\nuuid:    {history}\nseqno:   {seqno}\n");
        std::fs::write(&saved, text).expect("it is written");
        let output = Command::cargo_bin("galera-rca")
            .expect("it is built")
            .args(["check", "--format", "json"])
            .args([folder.path().join("db2.txt"), saved])
            .output()
            .expect("it runs");
        let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
        let about: Vec<String> =
            told(&document).into_iter().filter(|(_, node)| node == "db3").map(|(rule, _)| rule).collect();
        assert_eq!(about, rules, "{seqno}");
    }
}

#[test]
fn a_pasted_status_comes_by_a_pipe() {
    let text = "wsrep_cluster_status\tnon-Primary\nwsrep_cluster_size\t1\nwsrep_connected\tON\nwsrep_ready\tOFF\n";
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .args(["check", "--format", "json", "--node", "db1=-"])
        .write_stdin(text)
        .output()
        .expect("it runs");
    let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
    assert_eq!(told(&document), [("status-non-primary".to_owned(), "db1".to_owned())]);
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn with_a_log_the_state_belongs_to_its_cause() {
    let state = crate::support::Sandbox::new();
    let status =
        state.write("node3.txt", "wsrep_node_name\tnode3\nwsrep_connected\tOFF\nwsrep_cluster_status\tDisconnected\n");
    let output = Command::cargo_bin("galera-rca")
        .expect("it is built")
        .current_dir(crate::support::root())
        .args(["check", "--format", "json", "samples/opt-unknown-key"])
        .arg(status)
        .output()
        .expect("it runs");
    let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
    assert_eq!(told(&document), [("provider-option-unknown".to_owned(), "node3".to_owned())]);
    let folded = document["diagnoses"][0]["explains"].as_array().expect("a list");
    assert!(folded.iter().any(|one| one["rule"] == "status-disconnected"), "{folded:?}");
}

#[test]
fn what_can_t_be_read_is_not_healthy() {
    let state = crate::support::Sandbox::new();
    for (name, bytes) in [("empty.cnf", &b""[..]), ("binary.cnf", &[0, 159, 146, 150, 0, 1, 2, 3][..])] {
        let output = state.command().args(["check", "--format", "json"]).arg(state.write(name, bytes)).output();
        let output = output.expect("it runs");
        let document: Value = serde_json::from_slice(&output.stdout).expect("a document");
        assert_eq!((document["verdict"].as_str(), output.status.code()), (Some("unknown"), Some(2)), "{name}");
    }
}
