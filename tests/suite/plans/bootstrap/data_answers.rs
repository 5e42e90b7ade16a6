//! Checks the answers about lost data against the simulator, which knows the real data of each node.

use std::collections::BTreeSet;

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::correlate::correlate;
use galera_rca_model::cluster::data_history::crashes::Durability;
use galera_rca_model::cluster::data_history::{
    DataAnswer, DataHistory, NodeData, Reason, SavedPosition, Standing, Writes,
};
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::retain::{Summarizer, TimeWindow};
use proptest::prelude::*;

use super::timed_action_strategy;
use crate::support::analysis::scanner;
use crate::support::incidents::{incident, plain_logs};
use crate::support::simulator::ClusterAction::{
    Bootstrap, ForcePrimary, Isolate, Kill, KillAll, Start, StartWithoutPosition, Stop, Write,
};
use crate::support::simulator::{CLUSTER_UUID, ClusterAction, ReplicatedEvent, SimulatedCluster, SimulatedServer};

/// Returns the history of each cluster that the state files and the logs of the nodes in `with_log` show, if all commits
/// are known to be durable.
fn histories(world: &SimulatedCluster, with_log: &[bool]) -> Vec<DataHistory> {
    histories_with(world, with_log, |_| vec![LiveFact::Durability(Durability::Durable)])
}

/// Works like [`histories`], but with the `facts` about each server.
fn histories_with(
    world: &SimulatedCluster,
    with_log: &[bool],
    facts: impl Fn(&SimulatedServer) -> Vec<LiveFact>,
) -> Vec<DataHistory> {
    let mut observations = Vec::new();
    let (mut texts, mut saved) = (Vec::new(), Vec::new());
    for (index, server) in world.servers.iter().enumerate() {
        let node = SimulatedCluster::name(index);
        if with_log[index] {
            texts.push((format!("{node}.log"), None, server.log.clone()));
        }
        observations.extend(facts(server).into_iter().map(|fact| LiveObservation {
            node: node.clone(),
            fact,
            citation: None,
        }));
        saved.push(SavedPosition {
            node,
            gtid: Gtid { uuid: CLUSTER_UUID.into(), seqno: server.state.seqno },
            is_marked_safe: false,
            view: None,
            view_sequence: None,
        });
    }
    let logs = scan_logs(&texts);
    let mut model = ClusterModel::new(&scanner().table, &logs, &saved);
    model.observe(&observations);
    model.data_histories().iter().map(|(_, history)| history.clone()).collect()
}

/// Returns the history of three nodes after these actions.
fn history_after(actions: &[ClusterAction], with_log: [bool; 3]) -> DataHistory {
    let mut world = SimulatedCluster::new(3);
    world.start_all(false);
    for &action in actions {
        world.advance_clock(15);
        world.apply(action);
    }
    histories(&world, &with_log).remove(0)
}

fn logs_of_incident(name: &str) -> Vec<Log> {
    scan_logs(&Vec::from_iter(plain_logs(&incident(name)).into_iter().map(|(file, text)| (file, None, text))))
}

#[test]
fn data_node_that_is_left_with_the_arbitrator_is_the_last_member() {
    let logs = logs_of_incident("only-the-arbitrator-is-left");
    let model = ClusterModel::new(&scanner().table, &logs, &[]);
    let last_members = model.nodes().filter(|node| !node.is_arbitrator && model.was_last_member(node));
    assert_eq!(Vec::from_iter(last_members.map(|node| node.name)), ["fra1"]);
}

#[test]
fn backup_client_is_not_a_member_without_a_history() {
    let logs = logs_of_incident("backup-on-a-healthy-cluster");
    let model = ClusterModel::new(&scanner().table, &logs, &[]);
    assert_eq!(logs[0].largest_primary_view(), Some(model.nodes().count() + 1));
    assert!(model.shows_cluster_outages(logs[0].cluster));
}

fn reason(history: &DataHistory, name: &str) -> Option<Reason> {
    Some(history.node(name)?.divergence()?.reason)
}

fn index_of(name: &str) -> usize {
    name.trim_start_matches("db").parse::<usize>().expect("a node name") - 1
}

const ALL_LOGS: [bool; 3] = [true; 3];

/// db1 stops first and is bootstrapped, although db2 and db3 have five more writes, and db2 has another two.
const STALE_BOOTSTRAP: [ClusterAction; 6] = [Stop(0), Write(1, 5), Stop(2), Write(1, 2), Stop(1), Bootstrap(0)];

#[test]
fn stopped_node_ahead_of_the_bootstrap_is_about_to_be_lost() {
    let history = history_after(&STALE_BOOTSTRAP, ALL_LOGS);
    assert_eq!(history.answer(), DataAnswer::AboutToBeLost);
    let writes = |name| history.node(name).and_then(NodeData::divergence).map(|divergence| divergence.writes);
    // Seqnos 14 and 20 are membership changes.
    assert_eq!(writes("db2"), Some(Writes::Proven { count: 7, first: 15, last: 22 }));
    assert_eq!(writes("db3"), Some(Writes::Proven { count: 5, first: 15, last: 19 }));

    let from_state_files = history_after(&STALE_BOOTSTRAP, [true, false, false]);
    assert_eq!(from_state_files.answer(), DataAnswer::AboutToBeLost);
    assert_eq!(reason(&from_state_files, "db2"), Some(Reason::AheadOfBootstrap));
}

#[test]
fn sst_over_newer_data_is_a_loss_and_names_the_remaining_copy() {
    let history = history_after(&[&STALE_BOOTSTRAP[..], &[StartWithoutPosition(2)]].concat(), ALL_LOGS);
    let [loss] = &history.losses[..] else { panic!("{history:?}") };
    assert_eq!((loss.node.as_str(), loss.answer(), loss.position), ("db3", DataAnswer::Lost, Some(19)));
    assert_eq!(loss.copies, ["db2"]);
}

#[test]
fn ist_over_a_fork_may_differ_until_all_nodes_have_the_data_of_one() {
    let joined = [&STALE_BOOTSTRAP[..], &[Write(0, 20), Start(1, false), Start(2, false)]].concat();
    assert_eq!(history_after(&joined, ALL_LOGS).answer(), DataAnswer::MayDiffer);
    // The donor is the member that joined last.
    let from_forked_donor = [&joined[..], &[Stop(1), Start(1, true)]].concat();
    assert_eq!(history_after(&from_forked_donor, ALL_LOGS).answer(), DataAnswer::MayDiffer);
    let rebuilt = [&joined[..], &[Stop(1), Stop(2), Start(1, true), Start(2, true)]].concat();
    assert_eq!(history_after(&rebuilt, ALL_LOGS).answer(), DataAnswer::Lost);
}

#[test]
fn membership_changes_are_not_lost_transactions() {
    let actions = [Stop(0), Stop(2), Stop(1), Bootstrap(0), StartWithoutPosition(1), StartWithoutPosition(2)];
    assert_eq!(history_after(&actions, ALL_LOGS).answer(), DataAnswer::NoneLost);
}

#[test]
fn unknown_positions_are_never_taken_for_no_loss() {
    let crash = [Write(0, 5), Kill(1), Kill(2), ForcePrimary(0)];
    let history = history_after(&crash, ALL_LOGS);
    assert_eq!((history.answer(), reason(&history, "db3")), (DataAnswer::Unknown, Some(Reason::AheadOfBootstrap)));
    // The primary component continued without db2, so db2 cannot be ahead.
    assert_eq!(reason(&history, "db2"), None);
    let answer = |start: ClusterAction| history_after(&[&crash[..], &[start]].concat(), ALL_LOGS).answer();
    assert_eq!(answer(StartWithoutPosition(2)), DataAnswer::MayBeLost);
    assert_eq!(answer(Start(2, false)), DataAnswer::NoneLost);
}

#[test]
fn sides_of_a_split_begin_with_the_largest() {
    let history = history_after(&[Isolate(0), ForcePrimary(0), Write(0, 3)], ALL_LOGS);
    assert_eq!(history.sides, [vec!["db2", "db3"], vec!["db1"]]);
    assert_eq!((history.answer(), reason(&history, "db1")), (DataAnswer::MayDiffer, Some(Reason::OtherComponent)));
}

#[test]
fn settings_matter_only_if_no_member_survives() {
    let answers = |actions: &[ClusterAction]| {
        let mut world = SimulatedCluster::new(3);
        world.start_all(false);
        for &action in [Write(0, 5)].iter().chain(actions).chain(&[Start(1, false), Start(2, false)]) {
            world.advance_clock(15);
            world.apply(action);
        }
        [Durability::Durable, Durability::Unknown, Durability::BinlogNotSynced]
            .map(|durability| histories_with(&world, &ALL_LOGS, |_| vec![LiveFact::Durability(durability)])[0].answer())
    };
    let by_settings = [DataAnswer::NoneLost, DataAnswer::Unknown, DataAnswer::MayBeLost];
    assert_eq!(answers(&[KillAll(0, 0), Bootstrap(0)]), by_settings);
    assert_eq!(answers(&[Stop(1), Stop(2), Kill(0), Bootstrap(0)]), by_settings);
    assert_eq!(answers(&[Kill(1), Kill(2), ForcePrimary(0)]), [DataAnswer::NoneLost; 3]);
    assert_eq!(answers(&[Kill(1), Stop(2), Stop(0), Bootstrap(0)]), [DataAnswer::NoneLost; 3]);
}

/// No analysis can notice such a death, so the property test accepts that this node counts as a member without having
/// the later writes.
#[test]
fn death_of_the_only_node_with_a_log_leaves_the_evidence_of_a_healthy_cluster() {
    let evidence_after = |actions: &[ClusterAction]| {
        let mut world = SimulatedCluster::new(2);
        world.start_all(false);
        for &action in actions {
            world.advance_clock(1);
            world.apply(action);
        }
        (world.servers[1].log.clone(), Vec::from_iter(world.servers.iter().map(|server| server.state.seqno)))
    };
    assert_eq!(evidence_after(&[Kill(1), Stop(0), Bootstrap(0), Write(0, 2)]), evidence_after(&[]));
}

/// Returns whether a node was killed while others may have continued, and no running server has a log to show that.
fn has_died_unseen(world: &SimulatedCluster, with_log: &[bool], index: usize) -> bool {
    let servers = || world.servers.iter().zip(with_log);
    let is_dead = world.servers[index].was_killed && world.servers[index].component.is_none();
    let is_log_missing = servers().any(|(_, has_log)| !has_log);
    let has_witness = servers().any(|(server, has_log)| *has_log && server.component.is_some());
    is_dead && is_log_missing && !has_witness
}

fn action_strategy() -> impl Strategy<Value = (u8, ClusterAction)> {
    prop_oneof![
        8 => timed_action_strategy(),
        1 => (1_u8..40, 0_usize..4).prop_map(|(seconds, node)| (seconds, StartWithoutPosition(node))),
    ]
}

/// Returns the writes that any of the nodes has.
fn writes_of<'a>(world: &SimulatedCluster, nodes: impl Iterator<Item = &'a NodeData>) -> BTreeSet<ReplicatedEvent> {
    nodes.flat_map(|node| world.writes(index_of(&node.name))).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20_000, ..ProptestConfig::default() })]

    /// "None lost" is never wrong, whichever logs are given. With all logs, "lost" is never wrong, and a node that is
    /// said to have nothing of its own has no write that the members lack.
    #[test]
    fn answers_agree_with_the_real_data(
        size in 2_usize..5,
        arbitrator in prop::bool::weighted(0.3),
        actions in prop::collection::vec(action_strategy(), 0..30),
        with_log in prop::collection::vec(prop::bool::weighted(0.9), 4),
    ) {
        let mut world = SimulatedCluster::new(size);
        world.start_all(arbitrator);
        for (seconds, action) in actions {
            world.advance_clock(seconds);
            world.apply(action);
        }
        let has_all_logs = with_log[..size].iter().all(|has_log| *has_log);
        for history in histories(&world, &with_log) {
            let members = || history.nodes.iter().filter(|node| node.is_member);
            if history.answer() == DataAnswer::NoneLost {
                let is_complete = |index: usize| world.committed.is_subset(&world.writes(index));
                prop_assert!((0..size).any(is_complete), "{history:#?}");
                for index in members().map(|node| index_of(&node.name)) {
                    prop_assert!(is_complete(index) || has_died_unseen(&world, &with_log, index), "{history:#?}");
                }
            }
            if !has_all_logs {
                continue;
            }
            let contained = || history.nodes.iter().filter(|node| matches!(node.standing, Standing::Contained));
            let in_cluster = writes_of(&world, contained());
            for loss in history.losses.iter().filter(|loss| loss.answer() == DataAnswer::Lost) {
                prop_assert!(!world.servers[index_of(&loss.node)].overwritten.is_subset(&in_cluster), "{history:#?}");
            }
            for node in &history.nodes {
                if let Some(Writes::Proven { count, .. }) = node.divergence().map(|divergence| divergence.writes) {
                    let unique = world.writes(index_of(&node.name)).difference(&in_cluster).count();
                    prop_assert!(count <= unique as u64, "{history:#?}");
                }
            }
            if members().next().is_some() {
                prop_assert!(in_cluster.is_subset(&writes_of(&world, members())), "{history:#?}");
            }
        }
    }

    /// Without the settings, "none lost" is never wrong even if crashes of all members lose their last writes.
    #[test]
    fn unsynced_writes_are_never_taken_for_no_loss(
        size in 2_usize..5,
        before in prop::collection::vec(action_strategy(), 0..8),
        node in 0_usize..4,
        after in prop::collection::vec(action_strategy(), 0..8),
        with_log in prop::collection::vec(prop::bool::weighted(0.9), 4),
    ) {
        let mut world = SimulatedCluster::new(size);
        world.start_all(false);
        let crash = [Write(node, 5), KillAll(node, 2), Bootstrap(node)].map(|action| (15, action));
        let returns = (0..size).map(|index| (15, Start(index, false)));
        for (seconds, action) in before.into_iter().chain(crash).chain(after).chain(returns) {
            world.advance_clock(seconds);
            world.apply(action);
        }
        let is_complete = (0..size).any(|index| world.committed.is_subset(&world.writes(index)));
        let facts = |server: &SimulatedServer| Vec::from_iter(server.component.is_none().then_some(LiveFact::NotRunning));
        for history in histories_with(&world, &with_log, facts) {
            prop_assert!(is_complete || history.answer() != DataAnswer::NoneLost, "{history:#?}");
        }
    }

    /// If no bootstrap ignores a newer node and every start has a position, nothing is reported as lost or at risk.
    #[test]
    fn careful_operation_raises_no_alarm(
        size in 2_usize..5,
        actions in prop::collection::vec(timed_action_strategy(), 0..30),
    ) {
        let mut world = SimulatedCluster::new(size);
        world.start_all(false);
        for (seconds, action) in actions {
            let mut next = world.clone();
            next.advance_clock(seconds);
            next.apply(action);
            if !next.has_split {
                world = next;
            }
        }
        // Until a killed node returns, its log does not differ from that of an idle server.
        for index in 0..size {
            world.advance_clock(15);
            world.apply(Start(index, false));
        }
        prop_assume!(!world.has_split && world.servers.iter().all(|server| !server.was_killed));
        for history in histories(&world, &[true; 4]) {
            prop_assert_eq!(history.answer(), DataAnswer::NoneLost, "{:#?}", history);
        }
    }
}

/// Scans logs, given as `(path, node name, text)`, the same way as the program.
fn scan_logs(texts: &[(String, Option<String>, String)]) -> Vec<Log> {
    let read = |(path, node_name, text): &(String, Option<String>, String)| {
        let file = LogFileStats { path: path.clone(), ..LogFileStats::default() };
        let stem = path.trim_end_matches(".log").to_owned();
        let log = Log { stem, assigned_name: node_name.clone(), files: vec![file], ..Log::default() };
        let mut summarizer = Summarizer::new(&scanner().table, TimeWindow::default(), log);
        summarizer.add_block(0, &mut scanner().scan_text(text.clone().into_bytes()));
        summarizer
    };
    let summarizers: Vec<_> = texts.iter().map(read).collect();
    correlate(summarizers)
}
