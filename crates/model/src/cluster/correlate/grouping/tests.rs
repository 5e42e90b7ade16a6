use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::event::{Event, Gtid, OptionList, ViewMember};
use galera_rca_log::parse::timestamp::Timestamp;

use super::*;
use crate::cluster::correlate::resolve::{NodeResolver, name_of_host};
use crate::identity::EventLine;
use crate::ids::LogId;
use crate::log::LogFileStats;

fn at(second: i64) -> NaiveDateTime {
    NaiveDateTime::default() + TimeDelta::seconds(second)
}

fn timestamp(second: i64) -> Option<Timestamp> {
    Some(Timestamp::local(at(second)))
}

/// Returns a full UUID whose first group is `number`.
fn uuid(number: u32) -> String {
    format!("{number:08x}-e7dd-11f1-908c-e7479cb312ae")
}

/// Creates a log without events that covers the seconds `from` to `to`.
fn log(stem: &str, from: i64, to: i64) -> Log {
    let file = LogFileStats {
        path: format!("{stem}.log"),
        first_time: timestamp(from),
        last_time: timestamp(to),
        ..LogFileStats::default()
    };
    Log { stem: stem.to_owned(), files: vec![file], last_time: timestamp(to), ..Log::default() }
}

fn observe(log: &mut Log, second: i64, event: &Event) {
    let (time, before) = (timestamp(second), timestamp(second - 1));
    let event_line =
        EventLine { file: 0, line: second.unsigned_abs(), time, previous_time: before, text: b"a line\n", inner: &[] };
    log.identity.observe(event, &event_line);
}

/// Simulates a start followed by a primary view with `members`, of which the first is the node itself.
fn join_cluster(log: &mut Log, second: i64, group: &str, host: &str, members: &[(u32, &str)]) {
    attempt_join(log, second, group, host, "10.9.9.9:");
    let row = |&(number, name): &(u32, &str)| ViewMember {
        index: None,
        uuid: uuid(number).as_str().into(),
        name: Some(name.into()),
        segment: None,
    };
    let gtid = Gtid { uuid: uuid(0).as_str().into(), seqno: 1 };
    let members: Vec<ViewMember> = members.iter().map(row).collect();
    observe(
        log,
        second + 2,
        &Event::ServerView { gtid, status: "primary".into(), is_final: false, own_index: 0, members },
    );
}

/// Simulates a start and a connection attempt to `peers`.
fn attempt_join(log: &mut Log, second: i64, group: &str, host: &str, peers: &str) {
    observe(log, second, &Event::ServerStart { version: "10.11.19".into(), pid: None });
    let options = OptionList(format!("base_host = {host}").into());
    observe(log, second, &Event::ProviderOptions { options });
    observe(log, second + 1, &Event::Connecting { group: group.into(), peers: peers.into() });
}

/// Groups the logs, and returns the cluster index and name of each.
fn clusters_and_names(logs: &mut [Log]) -> Vec<(usize, String)> {
    for log in &mut *logs {
        log.identity.finish(log.last_time);
    }
    group_logs(&mut logs.iter_mut().collect::<Vec<_>>());
    logs.iter().map(|log| (log.cluster.index(), log.name().to_owned())).collect()
}

fn expected(pairs: &[(usize, &str)]) -> Vec<(usize, String)> {
    pairs.iter().map(|&(cluster, name)| (cluster, name.to_owned())).collect()
}

#[test]
fn nodes_with_same_name_get_distinct_labels() {
    let (mut first, mut second) = (log("a", 0, 500), log("b", 0, 500));
    join_cluster(&mut first, 10, "prod", "10.0.0.1", &[(1, "db"), (2, "db")]);
    join_cluster(&mut second, 10, "prod", "10.0.0.2", &[(2, "db"), (1, "db")]);
    let mut logs = [first, second];
    assert_eq!(clusters_and_names(&mut logs), expected(&[(0, "db"), (0, "db (b)")]));
    assert_eq!(NodeResolver::new(&logs).name_of_id(&logs[0], &uuid(2)), Some("db (b)"));
    assert_eq!(
        name_of_host(&NodeResolver::new(&logs), &logs, LogId::new(0), "10.0.0.2", Some(at(100))).as_deref(),
        Some("db (b)")
    );
}

#[test]
fn log_named_after_node_keeps_plain_name() {
    let (mut first, mut second) = (log("a", 0, 500), log("db", 0, 500));
    join_cluster(&mut first, 10, "prod", "10.0.0.1", &[(1, "db")]);
    join_cluster(&mut second, 10, "prod", "10.0.0.2", &[(2, "db"), (1, "db")]);
    assert_eq!(clusters_and_names(&mut [first, second]), expected(&[(0, "db (a)"), (0, "db")]));
}

#[test]
fn separate_logs_of_one_node_share_its_name() {
    let (mut old, mut new, mut copy) = (log("db.old", 0, 100), log("db.new", 101, 300), log("copy", 101, 250));
    join_cluster(&mut old, 10, "prod", "10.0.0.1", &[(1, "db"), (9, "peer")]);
    join_cluster(&mut new, 150, "prod", "10.0.0.1", &[(2, "db"), (9, "peer")]);
    join_cluster(&mut copy, 150, "prod", "10.0.0.1", &[(2, "db"), (9, "peer")]);
    assert_eq!(clusters_and_names(&mut [old, new, copy]), expected(&[(0, "db"), (0, "db"), (0, "db")]));
}

#[test]
fn clusters_with_same_name_are_distinguished_by_views() {
    let node = |stem: &str, own: u32, other: u32| {
        let mut log = log(stem, 0, 500);
        let names = [(own, &stem[1..]), (other, "other")];
        join_cluster(&mut log, 10, "prod", &format!("10.0.0.{own}"), &names);
        log
    };
    let mut logs = [node("anode1", 1, 2), node("anode2", 2, 1), node("bnode1", 11, 12)];
    assert_eq!(clusters_and_names(&mut logs), expected(&[(0, "node1"), (0, "node2"), (1, "node1 (bnode1)")]));
    assert_eq!(NodeResolver::new(&logs).name_of_id(&logs[0], &uuid(11)), None);
    assert_eq!(name_of_host(&NodeResolver::new(&logs), &logs, LogId::new(0), "10.0.0.11", Some(at(100))), None);
    assert_eq!(
        name_of_host(&NodeResolver::new(&logs), &logs, LogId::new(2), "10.0.0.11", Some(at(100))).as_deref(),
        Some("node1 (bnode1)")
    );
}

#[test]
fn full_restart_between_logs_does_not_split_cluster() {
    let (mut monday, mut tuesday) = (log("monday", 0, 100), log("tuesday", 200, 300));
    join_cluster(&mut monday, 10, "prod", "10.0.0.1", &[(1, "node1")]);
    join_cluster(&mut tuesday, 210, "prod", "10.0.0.2", &[(2, "node2")]);
    assert_eq!(clusters_and_names(&mut [monday, tuesday]), expected(&[(0, "node1"), (0, "node2")]));
}

#[test]
fn node_with_wrong_cluster_name_is_grouped_with_its_target() {
    let (mut healthy, mut misconfigured, mut unrelated) =
        (log("node1", 0, 500), log("node3", 0, 500), log("stranger", 0, 500));
    join_cluster(&mut healthy, 10, "prod", "10.0.0.1", &[(1, "node1")]);
    attempt_join(&mut misconfigured, 50, "test", "10.0.0.3", "10.0.0.1:,[fd00::2]:");
    attempt_join(&mut unrelated, 50, "test2", "10.1.0.3", "10.1.0.1:");
    assert_eq!(
        clusters_and_names(&mut [healthy, misconfigured, unrelated]),
        expected(&[(0, "node1"), (0, "node3"), (1, "stranger")])
    );
}

#[test]
fn private_addresses_do_not_join_two_clusters() {
    let node = |stem: &str, own: u32, other: u32, host: &str, peer: &str| {
        let mut log = log(stem, 0, 500);
        join_cluster(&mut log, 10, "prod", host, &[(own, &stem[1..]), (other, "other")]);
        observe(
            &mut log,
            13,
            &Event::ConnectionEstablished {
                peer: uuid(other).as_str().into(),
                address: format!("tcp://{peer}:4567").into(),
            },
        );
        log
    };
    let mut logs = [
        node("anode1", 1, 2, "172.18.0.2", "172.18.0.3"),
        node("anode2", 2, 1, "172.18.0.3", "172.18.0.2"),
        node("bnode1", 11, 12, "172.18.0.2", "172.18.0.3"),
    ];
    let clusters: Vec<usize> = clusters_and_names(&mut logs).into_iter().map(|(cluster, _)| cluster).collect();
    assert_eq!(clusters, [0, 0, 1]);
}

#[test]
fn empty_log_joins_largest_cluster_and_backup_log_joins_its_node() {
    let (mut node1, mut node2) = (log("node1", 0, 500), log("node2", 0, 500));
    join_cluster(&mut node1, 10, "prod", "10.0.0.1", &[(1, "node1"), (2, "node2")]);
    join_cluster(&mut node2, 10, "prod", "10.0.0.2", &[(2, "node2"), (1, "node1")]);
    let mut far = log("far", 0, 500);
    join_cluster(&mut far, 10, "test", "10.1.0.1", &[(11, "far")]);
    let side = Log { assigned_name: Some("far".to_owned()), ..log("far.mariabackup.backup", 0, 500) };
    let clusters: Vec<usize> = clusters_and_names(&mut [far, side, node1, node2, log("node3", 0, 500)])
        .into_iter()
        .map(|(cluster, _)| cluster)
        .collect();
    assert_eq!(clusters, [1, 1, 0, 0, 0]);
}

#[test]
fn address_resolves_to_its_owner_at_that_time() {
    let (mut old, mut new) = (log("node2", 0, 100), log("node4", 200, 300));
    join_cluster(&mut old, 10, "prod", "10.0.0.2", &[(1, "node2")]);
    join_cluster(&mut new, 210, "prod", "10.0.0.2", &[(2, "node4")]);
    let mut logs = [old, new];
    clusters_and_names(&mut logs);
    for (second, name) in [(5, "node2"), (50, "node2"), (150, "node2"), (250, "node4")] {
        assert_eq!(
            name_of_host(&NodeResolver::new(&logs), &logs, LogId::new(0), "10.0.0.2", Some(at(second))).as_deref(),
            Some(name),
            "second {second}"
        );
    }
}

#[test]
fn replayed_views_do_not_merge_cloned_clusters() {
    let old = [(90, "node1"), (91, "node2")];
    let node = |stem: &str, group: &str, own: u32, host: &str| {
        let mut log = log(stem, 0, 500);
        join_cluster(&mut log, 10, group, host, &[(own, stem)]);
        let members = old.map(|(number, name)| ViewMember {
            index: None,
            uuid: uuid(number).as_str().into(),
            name: Some(name.into()),
            segment: None,
        });
        let gtid = Gtid { uuid: uuid(0).as_str().into(), seqno: 1 };
        let (status, members) = ("primary".into(), members.to_vec());
        observe(&mut log, 13, &Event::ServerView { gtid, status, is_final: false, own_index: -1, members });
        log
    };
    let mut logs = [node("prod1", "prod", 1, "10.0.0.1"), node("stage1", "stage", 2, "10.1.0.1")];
    assert_eq!(clusters_and_names(&mut logs), expected(&[(0, "prod1"), (1, "stage1")]));
}

#[test]
fn address_of_node_without_log_does_not_merge_clusters() {
    let node = |stem: &str, group: &str, own: u32, host: &str| {
        let mut log = log(stem, 0, 500);
        join_cluster(&mut log, 10, group, host, &[(own, stem)]);
        observe(&mut log, 13, &Event::Connecting { group: group.into(), peers: "172.18.0.2:,172.18.0.3:".into() });
        log
    };
    let mut logs = [node("prod2", "prod", 1, "172.18.0.2"), node("stage3", "stage", 2, "172.18.0.3")];
    assert_eq!(clusters_and_names(&mut logs), expected(&[(0, "prod2"), (1, "stage3")]));
}
