//! Tests `galera-rca follow` on real servers while faults are injected and fixed.
//!
//! If MariaDB is not installed, the tests print a notice and pass; see CONTRIBUTING.md.

mod recorder;

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Instant;

use recorder::TailRecorder;
use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::{EXPIRED, GROUP_PORT, PortBlock, TestCluster, VALID};
use crate::support::follower::{FollowProcess, events_of_type, parse_events};
use crate::support::wait::TIME_LIMIT;

/// A `follow` process that reads the logs of all nodes of a running cluster.
struct ClusterFollower {
    follower: FollowProcess,
    _sandbox: Sandbox,
}

impl ClusterFollower {
    /// Starts `follow` and waits until it has reported every node as SYNCED.
    fn new(cluster: &TestCluster) -> Self {
        let sandbox = Sandbox::new();
        let logs = cluster.nodes.iter().map(|node| format!("--node={}={}", node.name, node.log_path().display()));
        let arguments: Vec<String> =
            ["--format=ndjson", "--synced-period=1"].map(str::to_owned).into_iter().chain(logs).collect();
        let follower = FollowProcess::start(&sandbox, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
        for node in &cluster.nodes {
            follower.wait_for_event("synced node", |event| event["node"] == *node.name && event["to"] == "synced");
        }
        Self { follower, _sandbox: sandbox }
    }

    /// Waits for an incident whose root cause is `rule` on `node`, and returns its number.
    fn wait_for_alert(&self, rule: &str, node: &str) -> u64 {
        let is_cause = |event: &Value| event["pages"] == true && event["rule"] == rule && event["node"] == node;
        self.follower.wait_for_event(rule, is_cause)["number"].as_u64().expect("a number")
    }

    /// Waits until the incident is resolved, and asserts that the reason is the node's return.
    fn wait_for_resolution(&self, number: u64, node: &str) {
        let is_resolution = |event: &Value| event["type"] == "resolved" && event["number"] == number;
        let event = self.follower.wait_for_event("end of the incident", is_resolution);
        assert!(event["resolution"] == "over" && event["effect"] == "none" && event["node"] == node, "{event}");
    }

    /// Stops `follow` and asserts that it saw no gaps, that no alert is open, and that all alerts concerned
    /// `faulty_node`.
    fn stop_and_assert_resolved(self, faulty_node: &str) {
        let (_, text) = self.follower.stop();
        let events = parse_events(&text);
        let summary = events_of_type(&events, "summary")[0];
        assert_eq!(summary["gaps"], 0, "{text}");
        assert!(summary["open"].as_array().is_some_and(Vec::is_empty), "{text}");
        for event in events_of_type(&events, "resolved").into_iter().filter(|event| event["pages"] == true) {
            assert_eq!(event["node"], faulty_node, "{text}");
        }
    }
}

#[test]
#[ignore = "needs root and MariaDB"]
fn debian_log_rotation_loses_no_lines() {
    let mut cluster = TestCluster::new(1);
    cluster.start();
    let recorder = TailRecorder::start(cluster.nodes[0].log_path());
    let follower = ClusterFollower::new(&cluster);
    let node = &cluster.nodes[0];
    let rotated = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            // If a rotation fails, the scope still waits for this thread.
            let started = Instant::now();
            while !rotated.load(Ordering::Relaxed) && started.elapsed() < TIME_LIMIT {
                // Each statement changes the node's state, which writes to the log.
                node.sql("SET GLOBAL wsrep_desync = ON; SET GLOBAL wsrep_desync = OFF");
            }
        });
        (0..5).for_each(|_| node.rotate_log());
        rotated.store(true, Ordering::Relaxed);
    });
    cluster.nodes[0].stop();
    recorder.assert_complete();
    follower.stop_and_assert_resolved("nobody");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn crash_is_read_completely_and_resolved_after_restart() {
    let mut cluster = TestCluster::new(1);
    cluster.start();
    let recorder = TailRecorder::start(cluster.nodes[0].log_path());
    let follower = ClusterFollower::new(&cluster);
    for (signal, rule) in [("ABRT", "crash-signal-6"), ("SEGV", "crash-signal-11")] {
        cluster.nodes[0].kill(signal);
        let crash = follower.wait_for_alert(rule, "node1");
        cluster.nodes[0].bootstrap();
        follower.wait_for_resolution(crash, "node1");
        // The provider reaches SYNCED before InnoDB has started, and a server that crashes in between may never exit.
        cluster.nodes[0].wait_until_synced();
    }
    let text = recorder.assert_complete();
    for expected in ["got signal 6 ;", "got signal 11 ;", "Server version: ", "Attempting backtrace", "Core pattern: "]
    {
        assert!(text.contains(expected), "no {expected:?} in {text}");
    }
    follower.stop_and_assert_resolved("node1");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn expired_certificate_alert_is_resolved_after_replacement() {
    let mut cluster = TestCluster::new(2);
    let ca = cluster.enable_tls();
    cluster.start();
    let follower = ClusterFollower::new(&cluster);
    let node = &mut cluster.nodes[1];
    node.stop();
    node.issue_certificate(&ca, EXPIRED);
    node.start_without_primary();
    let expired = follower.wait_for_alert("tls-peer-certificate-expired", "node2");
    node.issue_certificate(&ca, VALID);
    node.start();
    follower.wait_for_resolution(expired, "node2");
    follower.stop_and_assert_resolved("node2");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn killed_peer_alert_is_resolved_after_restart() {
    let mut cluster = TestCluster::new(3);
    cluster.start();
    let follower = ClusterFollower::new(&cluster);
    cluster.nodes[2].kill("KILL");
    let alert_number = follower.wait_for_alert("node-died-silently", "node3");
    cluster.nodes[2].start();
    assert_eq!(follower.wait_for_alert("node-killed", "node3"), alert_number, "both rules report the same failure");
    follower.wait_for_resolution(alert_number, "node3");
    follower.stop_and_assert_resolved("node3");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn killed_local_server_is_noticed_without_a_peer() {
    let mut cluster = TestCluster::new(1);
    cluster.start();
    let follower = ClusterFollower::new(&cluster);
    cluster.nodes[0].kill("KILL");
    follower.follower.wait_for_event("killed node", |event| event["node"] == "node1" && event["to"] == "killed");
    follower.follower.wait_for_event("an incident", |event| event["type"] == "opened" && event["effect"] == "node-out");
    follower.follower.stop();
}

#[test]
#[ignore = "needs root and MariaDB"]
fn blocked_port_alert_is_resolved_after_unblocking() {
    let mut cluster = TestCluster::new(2);
    cluster.start();
    let follower = ClusterFollower::new(&cluster);
    cluster.nodes[1].stop();
    let block = PortBlock::new(cluster.nodes[0].address, GROUP_PORT);
    cluster.nodes[1].start_without_primary();
    let alert_number = follower.wait_for_alert("peers-do-not-answer", "node2");
    assert_eq!(alert_number, 1, "the cause updates the alert of the first symptom");
    drop(block);
    cluster.nodes[1].start();
    follower.wait_for_resolution(alert_number, "node2");
    follower.stop_and_assert_resolved("node2");
}
