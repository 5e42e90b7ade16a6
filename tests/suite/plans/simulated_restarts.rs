//! Restarts each node of a simulated cluster that `check --before-restart` allows, and checks that this does no harm.

use std::collections::BTreeSet;

use crate::support::simulator::gate::passes_check_with;
use crate::support::simulator::history::{Evidence, History, is_selected, map_in_parallel};
use crate::support::simulator::{ClusterAction, ServerState, SimulatedCluster};

/// Returns whether the gate allows a restart of `node`, with the evidence of all nodes or only its own.
fn is_allowed(cluster: &SimulatedCluster, evidence: Evidence, node: usize) -> bool {
    let observed = (0..cluster.servers.len()).filter(|other| evidence == Evidence::AllLogs || *other == node);
    passes_check_with(cluster, &Vec::from_iter(observed), node, &[])
}

/// Restarts `node`, and returns the harm that this does.
fn restart(mut cluster: SimulatedCluster, node: usize) -> Option<&'static str> {
    let all_writes = |cluster: &SimulatedCluster| {
        BTreeSet::from_iter((0..cluster.servers.len()).flat_map(|other| cluster.writes(other)))
    };
    let serves = |cluster: &SimulatedCluster, other: usize| cluster.state(other) == ServerState::Synced;
    let others = Vec::from_iter((0..cluster.servers.len()).filter(|other| *other != node && serves(&cluster, *other)));
    let (was_running, writes) = (cluster.state(node) != ServerState::Down, all_writes(&cluster));

    cluster.advance_clock(60);
    cluster.apply(ClusterAction::Stop(node));
    if (was_running && others.is_empty()) || !others.iter().all(|other| serves(&cluster, *other)) {
        return Some("the cluster stops serving");
    }

    // An SST replaces the data of the node, and an IST mixes it with that of the cluster.
    for start in [ClusterAction::Start(node, true), ClusterAction::AttemptStart(node)] {
        let mut after = cluster.clone();
        after.apply(start);
        let has_conflict = after.conflicts[cluster.conflicts.len()..].iter().any(|own| !own.own_writes.is_empty());
        if has_conflict || all_writes(&after) != writes {
            return Some("a write is lost");
        }
        if !others.is_empty() && !others.iter().chain([&node]).all(|member| serves(&after, *member)) {
            return Some("the node does not return");
        }
    }
    None
}

/// Returns a description of each allowed restart after the `histories` that does harm.
fn find_harms(histories: Vec<History>) -> Vec<String> {
    let outcomes = map_in_parallel(histories, |history| {
        let (cluster, mut allowed) = (history.cluster(), Vec::new());
        for node in 0..cluster.servers.len() {
            for evidence in [Evidence::Only { node }, Evidence::AllLogs] {
                if is_allowed(&cluster, evidence, node) {
                    let harm = restart(cluster.clone(), node);
                    allowed.push(harm.map(|harm| format!("{history}; {evidence:?}; db{}: {harm}", node + 1)));
                }
            }
        }
        allowed
    });

    let allowed = outcomes.concat();
    assert!(allowed.len() > 100, "only {} restarts are allowed", allowed.len());
    allowed.into_iter().flatten().collect()
}

#[test]
fn an_allowed_restart_loses_neither_a_write_nor_the_primary_component() {
    let seeded = |seed| History::seeded(seed).0;
    let mut histories = History::all(4);
    histories.extend((0..200).map(seeded));
    histories.retain(is_selected);
    histories.extend([961, 1739, 2020, 2605].map(seeded));

    let harms = find_harms(histories);
    assert!(harms.is_empty(), "{}", harms.join("\n"));
}

/// After seed 1258, a peer with a fork has joined by IST, and was bootstrapped while the node was down. The log of the node
/// shows neither, so only the evidence of all nodes can refuse its start.
#[test]
#[ignore = "takes a minute, and runs nightly"]
fn long_running_allowed_restarts_after_longer_histories() {
    let mut harms = find_harms((200..3_200).map(|seed| History::seeded(seed).0).collect());
    harms.retain(|harm| !(harm.starts_with("seed 1258:") && harm.contains("Only")));
    assert!(harms.is_empty(), "{}", harms.join("\n"));
}

#[test]
fn each_node_of_a_whole_cluster_can_be_restarted_in_turn() {
    use ClusterAction::{AttemptStart, Kill, Stop};
    let actions = [Stop(0), AttemptStart(0), Kill(1), AttemptStart(1)];

    for (weights, has_arbitrator) in [(&[1, 1][..], true), (&[1; 3], false), (&[2, 1, 1, 1], true)] {
        for (length, nodes) in [(0, 0..2), (1, 0..1), (2, 0..2), (3, 1..2), (4, 0..2)] {
            let history = History { has_arbitrator, ..History::new(weights, &actions[..length]) };
            for (node, evidence) in nodes.flat_map(|node| [(node, Evidence::Only { node }), (node, Evidence::AllLogs)])
            {
                assert!(is_allowed(&history.cluster(), evidence, node), "{history}; {evidence:?}; {node}");
            }
        }
    }
}
