//! `galera-rca follow` beside real servers, which are broken and mended.
//!
//! Without MariaDB on the machine the tests say so and pass; see CONTRIBUTING.md.

mod reading;

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use crate::support::Sandbox;
use crate::support::cluster::{Block, Cluster, EXPIRED, GROUP_PORT, VALID};
use crate::support::follower::{Follower, events, of_type};
use reading::Reading;
use serde_json::Value;

/// `follow` on the logs of all nodes, which run.
struct Watch {
    follower: Follower,
    _sandbox: Sandbox,
}

impl Watch {
    fn new(cluster: &Cluster) -> Self {
        let sandbox = Sandbox::new();
        let logs = cluster.nodes.iter().map(|node| format!("--node={}={}", node.name, node.log().display()));
        let arguments: Vec<String> =
            ["--format=ndjson", "--settled=1"].map(str::to_owned).into_iter().chain(logs).collect();
        let follower = Follower::start(&sandbox, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
        for node in &cluster.nodes {
            follower.wait_for_event("synced node", |event| event["node"] == *node.name && event["to"] == "SYNCED");
        }
        Self { follower, _sandbox: sandbox }
    }

    /// Waits until the cause is told, and gives the number of the alert.
    fn told(&self, rule: &str, node: &str) -> u64 {
        let is_it = |event: &Value| event["type"] != "resolved" && event["rule"] == rule && event["node"] == node;
        self.follower.wait_for_event(rule, is_it)["number"].as_u64().expect("a number")
    }

    /// Waits until the alert is resolved because the node is back.
    fn resolved(&self, number: u64, node: &str) {
        let is_it = |event: &Value| event["type"] == "resolved" && event["number"] == number;
        let event = self.follower.wait_for_event("end of the alert", is_it);
        assert!(event["news"].as_str().is_some_and(|news| news.starts_with(&format!("{node} back after "))), "{event}");
    }

    /// Ends it: nothing was missed, nothing is open, and nothing was said of nodes without a fault.
    fn end(self, broken: &str) {
        let (_, text) = self.follower.stop();
        let events = events(&text);
        let summary = of_type(&events, "summary")[0];
        assert_eq!((&summary["gaps"], &summary["open"]), (&0.into(), &Value::Array(Vec::new())), "{text}");
        for event in of_type(&events, "resolved") {
            assert_eq!(event["node"], broken, "{text}");
        }
    }
}

#[test]
fn rotation_as_debian_does_it_loses_nothing() {
    let Some(mut cluster) = Cluster::new(1) else { return };
    cluster.start();
    let reading = Reading::start(cluster.nodes[0].log());
    let watch = Watch::new(&cluster);
    let node = &cluster.nodes[0];
    let rotated = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !rotated.load(Ordering::Relaxed) {
                // Each is a change of state, which the log tells.
                node.sql("SET GLOBAL wsrep_desync = ON; SET GLOBAL wsrep_desync = OFF");
            }
        });
        (0..5).for_each(|_| node.rotate_log());
        rotated.store(true, Ordering::Relaxed);
    });
    cluster.nodes[0].stop();
    reading.assert_whole();
    watch.end("nobody");
}

#[test]
fn a_crash_is_told_whole_until_the_server_is_back() {
    let Some(mut cluster) = Cluster::new(1) else { return };
    cluster.start();
    let reading = Reading::start(cluster.nodes[0].log());
    let watch = Watch::new(&cluster);
    for (signal, rule) in [("ABRT", "crash-signal-6"), ("SEGV", "crash-signal-11")] {
        cluster.nodes[0].kill(signal);
        let crash = watch.told(rule, "node1");
        cluster.nodes[0].bootstrap();
        watch.resolved(crash, "node1");
        // The provider is synced before InnoDB is up, and a server that crashes in between may never end.
        cluster.nodes[0].wait_until_synced();
    }
    let text = reading.assert_whole();
    for words in ["got signal 6 ;", "got signal 11 ;", "Server version: ", "Attempting backtrace", "Core pattern: "] {
        assert!(text.contains(words), "no {words:?} in {text}");
    }
    watch.end("node1");
}

#[test]
fn an_expired_certificate_is_told_until_it_is_replaced() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    let authority = cluster.use_tls();
    cluster.start();
    let watch = Watch::new(&cluster);
    let node = &mut cluster.nodes[1];
    node.stop();
    node.certify(&authority, EXPIRED);
    node.start_in_vain();
    let expired = watch.told("tls-peer-certificate-expired", "node2");
    node.certify(&authority, VALID);
    node.start();
    watch.resolved(expired, "node2");
    watch.end("node2");
}

#[test]
fn a_killed_peer_is_told_until_it_is_back() {
    let Some(mut cluster) = Cluster::new(3) else { return };
    cluster.start();
    let watch = Watch::new(&cluster);
    cluster.nodes[2].kill("KILL");
    let dead = watch.told("node-died-silently", "node3");
    cluster.nodes[2].start();
    assert_eq!(watch.told("node-killed", "node3"), dead, "it is the same death");
    watch.resolved(dead, "node3");
    watch.end("node3");
}

#[test]
fn a_blocked_port_is_told_until_it_is_open() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    cluster.start();
    let watch = Watch::new(&cluster);
    cluster.nodes[1].stop();
    let block = Block::new(cluster.nodes[0].address, GROUP_PORT);
    cluster.nodes[1].start_in_vain();
    let blocked = watch.told("peers-do-not-answer", "node2");
    assert_eq!(blocked, 1, "the first symptom's alert has got its cause");
    drop(block);
    cluster.nodes[1].start();
    watch.resolved(blocked, "node2");
    watch.end("node2");
}
