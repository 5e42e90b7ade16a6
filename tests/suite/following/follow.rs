//! Tests the engine behind `follow`. Logs that are fed while they grow must give the same result as one run over the
//! same bytes.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_diagnosis::follow::event::FollowEvent;
use galera_rca_diagnosis::follow::state::FollowedNodes;
use galera_rca_report::follow::{FollowerHealth, prometheus_metrics};
use galera_rca_session::Session;
use galera_rca_text::node_id::NodeId;
use proptest::prelude::*;

use crate::support::analysis::scanner;
use crate::support::replay::Replay;
use crate::support::{read_sample, repo_root};

/// Creates a session with an open log for each of these nodes.
fn session_following(nodes: &[&str]) -> Session<'static> {
    let mut session = Session::new(scanner());
    nodes.iter().for_each(|node| session.begin_log(node, node));
    session
}

fn document_json(session: &Session<'_>) -> String {
    serde_json::to_string_pretty(&session.document()).expect("JSON")
}

const SAMPLES: [&str; 4] = ["tls-untrusted-ca", "incons-two-node", "sst-user-missing", "second-cluster-bootstrapped"];

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn incremental_feed_gives_same_document_as_whole_run(sample_index in 0..SAMPLES.len(), chunk_size in 40usize..4000, steps_per_poll in 1usize..30) {
        let paths = ["node1", "node2", "node3"].map(|node| repo_root().join(format!("samples/{}/{node}.log", SAMPLES[sample_index])));
        let paths: Vec<_> = paths.into_iter().filter(|path| path.exists()).collect();
        let texts: Vec<_> = paths.iter().map(|path| (path.to_string_lossy(), std::fs::read(path).expect("a log"))).collect();
        let (mut growing, mut whole) = (Session::new(scanner()), Session::new(scanner()));
        texts.iter().zip(1..).for_each(|((source, _), number)| growing.begin_log(source, &format!("node{number}")));
        for step in 0..texts.iter().map(|(_, text)| text.len().div_ceil(chunk_size)).max().unwrap_or(0) {
            for (source, text) in &texts {
                growing.feed(source, text.chunks(chunk_size).nth(step).unwrap_or_default());
            }
            if step % steps_per_poll == 0 {
                // Analyzing a snapshot must not change the session's state.
                growing.snapshot().document_without_details(&scanner().table);
            }
        }
        whole.read(&paths, &[], 1, &|_, _| {}).expect("unambiguous inputs");
        prop_assert_eq!(document_json(&growing), document_json(&whole));
    }
}

#[test]
fn rotation_does_not_change_diagnoses() {
    let text = read_sample("kill9-one-restart/node3.log");
    let mut unrotated = session_following(&["node3"]);
    unrotated.feed("node3", &text);
    let mut rotated = session_following(&["node3"]);
    let half = text.len() / 2 + text[text.len() / 2..].iter().position(|byte| *byte == b'\n').expect("a line") + 1;
    rotated.feed("node3", &text[..half]);
    rotated.begin_file("node3", 1);
    rotated.feed("node3", &text[half..]);
    let rules = |session: Session<'static>| {
        let document = session.document();
        document
            .diagnoses
            .into_iter()
            .map(|diagnosis| (diagnosis.rule, diagnosis.node, diagnosis.count))
            .collect::<Vec<_>>()
    };
    assert_eq!(rules(unrotated), rules(rotated));
}

fn followed_nodes(session: &mut Session<'_>) -> FollowedNodes {
    session.snapshot().follow_analysis(&scanner().table, NaiveDateTime::MAX).states
}

#[test]
fn a_quiet_node_is_down_only_when_its_peers_lose_it() {
    let until = |node: &str, time: &str| {
        let text = read_sample(&format!("kill9-one-restart/{node}.log"));
        let offset = text.windows(time.len()).position(|window| window == time.as_bytes()).expect("the time");
        text[..offset].to_vec()
    };
    let states = |node1_until: &str| {
        let mut session = session_following(&["node1", "node3"]);
        session.feed("node1", &until("node1", node1_until));
        session.feed("node3", &until("node3", "2026-11-24  8:03:56"));
        let nodes = followed_nodes(&mut session);
        let rules: Vec<String> = session.document().diagnoses.into_iter().map(|diagnosis| diagnosis.rule).collect();
        (nodes[&NodeId::new("node3")].state.to_string(), rules.contains(&"node-died-silently".to_owned()))
    };
    assert_eq!(states("2026-11-24  8:03:47"), ("synced".to_owned(), false));
    assert_eq!(states("2026-11-24  8:03:51"), ("unknown".to_owned(), false), "node1 is trying to reconnect");
    assert_eq!(states("2026-11-24  8:03:57"), ("killed".to_owned(), true));
}

#[test]
fn incidents_open_and_resolve_in_pairs() {
    for sample in ["kill9-one-restart", "tls-untrusted-ca", "sst-user-missing", "incons-two-node"] {
        let read = |node| {
            Some((node, std::fs::read_to_string(repo_root().join(format!("samples/{sample}/{node}.log"))).ok()?))
        };
        let texts = Vec::from_iter(["node1", "node2", "node3"].into_iter().filter_map(read));
        let mut replay =
            Replay::of(scanner(), &Vec::from_iter(texts.iter().map(|(node, text)| (*node, text.as_str()))));
        replay.wait(20);
        let mut is_open = BTreeMap::new();
        for (_, event) in &replay.events {
            let Some(incident) = event.as_incident() else { continue };
            let was_open = is_open.insert(incident.status.number, incident.resolution.is_none());
            assert_eq!(was_open, (!matches!(event, FollowEvent::Opened(_))).then_some(true), "{}", replay.text());
        }
        assert!(!is_open.is_empty(), "{sample}");
    }
}

/// Returns the start of the log of a member of a synced three-node cluster. The UUID of node N is `NNNNNNNN-aaaa`.
pub(crate) fn synced_member_log(number: usize) -> String {
    let id = number.to_string().repeat(8);
    format!(
        "2026-11-24 10:00:00 0 [Note] WSREP: ({id}-aaaa, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567\n\
         2026-11-24 10:00:00 0 [Note] WSREP: My UUID: {id}-0000-11f1-aaaa-000000000000\n\
         2026-11-24 10:00:01 0 [Note] WSREP: view(view_id(PRIM,11111111-aaaa,3) memb {{\n\
         \t11111111-aaaa,0\n\t22222222-aaaa,0\n\t33333333-aaaa,0\n}} joined {{\n}} left {{\n}} partitioned {{\n}})\n\
         2026-11-24 10:00:02 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 7)\n"
    )
}

#[test]
fn killed_or_frozen_node_is_not_exported_as_synced() {
    let link = "2026-11-24 10:05:00 0 [Note] WSREP: (11111111-aaaa, 'tcp://0.0.0.0:4567')";
    let killed = format!(
        "{link} reconnecting to 33333333-aaaa (tcp://10.0.0.3:4567), attempt 0\n\
         2026-11-24 10:05:00 0 [Note] WSREP: Failed to establish connection: Connection refused\n"
    );
    let frozen = format!(
        "{link} connection to peer 33333333-aaaa with addr tcp://10.0.0.3:4567 timed out, no messages seen in PT3S\n"
    );
    let removal = "2026-11-24 10:05:06 0 [Note] WSREP: view(view_id(PRIM,11111111-aaaa,4) memb {\n\
                   \t11111111-aaaa,0\n\t22222222-aaaa,0\n} joined {\n} left {\n} partitioned {\n\t33333333-aaaa,0\n})\n";
    for (first_sign, final_state) in [(killed, "killed"), (frozen, "unreachable")] {
        let mut session = session_following(&["node1", "node3"]);
        session.feed("node3", synced_member_log(3).as_bytes());
        let steps =
            [(&*synced_member_log(1), "synced", 1, 3), (&*first_sign, "unknown", 0, 3), (removal, final_state, 0, 0)];
        for (lines, state, synced, members) in steps {
            session.feed("node1", lines.as_bytes());
            let nodes = followed_nodes(&mut session);
            let metrics =
                prometheus_metrics(&nodes, &[], &FollowerHealth { lines: 0, gaps: 0, now: 0, sinks: Vec::new() });
            assert_eq!(nodes[&NodeId::new("node3")].state.as_str(), state, "{nodes:#?}");
            for expected in [
                "galera_rca_node_synced{node=\"node1\"} 1\n".to_owned(),
                format!("galera_rca_node_synced{{node=\"node3\"}} {synced}\n"),
                format!("galera_rca_node_members{{node=\"node3\"}} {members}\n"),
            ] {
                assert!(metrics.contains(&expected), "{state}: no {expected} in {metrics}");
            }
        }
    }
}
