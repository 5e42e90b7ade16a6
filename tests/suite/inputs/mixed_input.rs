//! Tests inputs that are not one log from start to end: the output of `tail` for several files, and logs of which a
//! shipper has sent a part twice.

use std::fmt::Write as _;

use galera_rca_log::decode::decode_to_text;
use serde_json::Value;

use crate::support::{Sandbox, analyze_logs, read_sample_with_shutdown};

/// Samples in which node3 fails to start.
const INCIDENTS: [&str; 3] = ["opt-unknown-key", "tls-untrusted-ca", "port-4567-busy"];

fn sample(incident: &str, node: u8) -> String {
    String::from_utf8_lossy(&read_sample_with_shutdown(&format!("{incident}/node{node}.log"))).into_owned()
}

fn tail(text: &str, count: usize) -> String {
    text.split_inclusive('\n').skip(text.lines().count().saturating_sub(count)).collect()
}

fn analyze_pipe(input: &str) -> Value {
    Sandbox::new().run_with_input(&["analyze", "--format=json"], input.as_bytes()).json()
}

/// Returns the verdict, the first diagnosis with its node, and the state of each node.
fn outcome(document: &Value) -> Vec<String> {
    let first = &document["diagnoses"][0];
    let mut outcome = vec![format!("{} {} {}", document["verdict"], first["rule"], first["node"])];
    outcome.extend(
        document["now"].as_array().expect("a list").iter().map(|now| format!("{} {}", now["node"], now["state"])),
    );
    outcome
}

#[test]
fn marked_tails_are_analyzed_like_separate_files() {
    for incident in INCIDENTS {
        for count in [12, 30, 60, 100] {
            let tails = [("node1", 1), ("node2", 2), ("node3", 3)]
                .map(|(name, node)| (name, tail(&sample(incident, node), count)));
            let expected = outcome(&analyze_logs(&tails));
            for path in ["NODE.log", "NODE/var/log/mysql/error.log"] {
                let parts = tails.iter().map(|(name, text)| format!("==> {} <==\n{text}", path.replace("NODE", name)));
                let piped = parts.collect::<Vec<_>>().join("\n");
                assert_eq!(outcome(&analyze_pipe(&piped)), expected, "{incident}, {count} lines of {path}");
            }
        }
    }
}

/// Without marks, a log is recognized only if time goes backward before it and it has a name or a server start.
#[test]
fn failed_start_after_unmarked_tails_is_not_blamed_on_a_healthy_node() {
    for incident in ["opt-unknown-key", "port-4567-busy"] {
        for count in [30, 60, 100] {
            for order in [[1, 2, 3], [2, 1, 3]] {
                let document = analyze_pipe(&order.map(|node| tail(&sample(incident, node), count)).concat());
                let node = document["diagnoses"][0]["node"].to_string();
                assert!(
                    !node.contains("node1") && !node.contains("node2"),
                    "{incident}, {count} lines, {order:?}: {node}"
                );
            }
        }
    }
}

#[test]
fn replayed_lines_change_nothing() {
    for incident in INCIDENTS {
        let log = sample(incident, 3);
        let expected = analyze_logs(&[("node3", log.clone())]);
        let lines: Vec<&str> = log.split_inclusive('\n').collect();
        let synced = lines.iter().position(|line| line.contains("JOINED -> SYNCED")).unwrap_or(lines.len() / 2);
        for range in [0..20, 0..synced + 1, 0..lines.len(), synced / 2..synced + 1, synced..synced + 1] {
            for copies in [1, 3] {
                let replayed = analyze_logs(&[("node3", log.clone() + &lines[range.clone()].concat().repeat(copies))]);
                for field in ["verdict", "diagnoses", "now"] {
                    assert_eq!(replayed[field], expected[field], "{incident}, lines {range:?}: {field}");
                }
            }
        }
    }
}

#[test]
fn new_lines_after_a_replay_are_kept() {
    let line = |second: u32, text: &str| format!("2026-11-24  8:00:{second:02} 0 [Note] {text}\n");
    let log = [line(1, "a"), line(2, "b"), line(3, "c"), line(4, "d"), line(5, "e")].concat();
    let replay = [line(1, "a"), line(2, "b")].concat();
    for new in [line(5, "f"), line(9, "a"), "terminate called after throwing an instance\n".to_owned()] {
        assert_eq!(decode_to_text(format!("{log}{replay}{new}").as_bytes()), format!("{log}{new}").as_bytes());
    }
    // Another server logged the same two lines, and then one of its own.
    let concatenated = format!("{log}{replay}{}", line(3, "x"));
    assert_eq!(decode_to_text(concatenated.as_bytes()), concatenated.as_bytes());
}

#[test]
fn replay_of_more_lines_than_are_remembered_is_removed() {
    let mut log = String::new();
    for second in 0..80_000 {
        let (hour, minute) = (second / 3600, second / 60 % 60);
        writeln!(log, "2026-11-24 {hour:2}:{minute:02}:{:02} 0 [Note] line", second % 60).expect("in memory");
    }
    let new = "2026-11-25  0:00:00 0 [Note] new\n";
    for replay in [&log[..], &log[..log.len() / 8 * 3]] {
        assert!(decode_to_text(format!("{log}{replay}{new}").as_bytes()) == format!("{log}{new}").as_bytes());
    }
}

#[test]
fn name_that_a_view_cuts_is_not_a_second_server() {
    const PREFIX: &str = "galera-production-eu-central-1a-";
    // The server prints only the first 31 bytes of a name in the rows of a view.
    let rename = |line: &str| match line.split_once(", node").filter(|_| line.starts_with('\t')) {
        Some((start, _)) => format!("{start}, {}\n", &PREFIX[..31]),
        None => {
            line.replace("node1", "@node1").replace("node2", "@node2").replace("node3", "@node3").replace('@', PREFIX)
        }
    };
    for incident in ["kill9-one-restart", "opt-unknown-key"] {
        for nodes in [1..=3, 1..=1] {
            let names = ["node1", "node2", "node3"];
            let logs: Vec<_> = nodes.map(|node| (names[usize::from(node) - 1], sample(incident, node))).collect();
            let renamed: Vec<(&str, String)> =
                logs.iter().map(|(name, log)| (*name, log.split_inclusive('\n').map(rename).collect())).collect();
            let outcome_with_long_names = outcome(&analyze_logs(&renamed)).join("\n").replace(PREFIX, "");
            assert_eq!(outcome_with_long_names, outcome(&analyze_logs(&logs)).join("\n"), "{incident}");
        }
    }
}

#[test]
fn follow_accepts_a_name_that_is_longer_than_a_record() {
    let sandbox = Sandbox::new();
    sandbox.write("long.log", sample("tls-untrusted-ca", 1).replace("node1", &"n".repeat(70_000)));
    let ran = sandbox.run(&["follow", "--from=start", "--timeout=1", "long.log"]);
    assert!(!format!("{}{}", ran.text(), ran.stderr).contains("interleaved"), "{}", ran.stderr);
}
