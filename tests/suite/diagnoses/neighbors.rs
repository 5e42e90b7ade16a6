//! Tests faults that involve a cluster's neighbors (replicas, backups, proxies and Pacemaker), or that leave every node
//! Synced. The incidents in `tests/incidents/neighbors` have the logs of real clusters.

use serde_json::Value;

use crate::support::incidents::incident;
use crate::support::{Sandbox, analyze, analyze_logs};

const STARTED: &str = "11 [Note] Slave SQL thread initialized, starting replication in log 'FIRST' at position 4, relay \
                       log './relay.000001' position: 4; GTID position";
const STOPPED: &str = "11 [Note] Slave SQL thread exiting, replication stopped in log 'bin.000001' at position 57; GTID \
                       position '9-100-22,3-7-5', master: 10.0.0.9:3306";
const SST: &str = "3 [Note] WSREP: SST received: 25abdd6d-00d3-11f2-9e92-8e9e44b8ea5b:33";

/// Analyzes one log whose lines are `step` seconds apart, and returns the diagnosis of `rule`, or null.
fn diagnose(lines: &[&str], step: usize, rule: &str) -> Value {
    let mut log = String::new();
    for (line, seconds) in lines.iter().zip((0..).step_by(step)) {
        log += &format!(
            "2026-12-{} {:02}:{:02}:{:02} {line}\n",
            20 + seconds / 86_400,
            seconds / 3600 % 24,
            seconds / 60 % 60,
            seconds % 60
        );
    }
    let document = analyze_logs(&[("db1", log)]);
    let mut diagnoses = document["diagnoses"].as_array().expect("a list").iter();
    diagnoses.find(|diagnosis| diagnosis["rule"] == rule).cloned().unwrap_or_default()
}

#[test]
fn any_earlier_position_after_an_sst_is_a_replay_until_it_is_restored() {
    const RULE: &str = "replica-replays-after-sst";
    let start_at = |position: &str| format!("{STARTED} '{position}'");
    let (stale, partial, right) = (start_at("9-100-10,3-7-5"), start_at("9-100-22"), start_at("3-7-5,9-100-22"));
    for rewound in [&stale, &partial] {
        let diagnosis = diagnose(&[STOPPED, SST, rewound], 5, RULE);
        assert!(diagnosis["remedy"].to_string().contains("gtid_slave_pos='9-100-22,3-7-5'"), "{diagnosis:#}");
    }
    assert!(diagnose(&[STOPPED, SST, &right], 5, RULE).is_null());
    assert!(diagnose(&[STOPPED, &stale], 5, RULE).is_null(), "without an SST, the operator has chosen the position");
    assert_eq!(diagnose(&[STOPPED, SST, &stale, &right], 5, RULE)["resolution"], "replication");

    // After a crash, the last logged position is too old to resume from.
    let after_crash = diagnose(&[&right, SST, &start_at("")], 5, RULE);
    assert!(after_crash["remedy"].to_string().contains("gtid_slave_pos='<position>'"), "{after_crash:#}");
}

#[test]
fn an_ignored_error_outlasts_time_and_restarts() {
    let lines = [
        "2 [Warning] WSREP: Ignoring error 'Duplicate key name 'k'' on query. Default database: ''. Query: 'CREATE INDEX k \
         ON shop.t(v)', Error_code: 1061",
        "0 [Note] /usr/sbin/mariadbd: Shutdown complete",
        "0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 2",
        "0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 33)",
        "0 [Note] WSREP: Member 1.0 (db2) synced with group.",
    ];
    let diagnosis = diagnose(&lines, 100_000, "schema-drift-ddl-error");
    assert!(diagnosis.is_object() && diagnosis["in_service_since"].is_null(), "{diagnosis:#}");
}

/// Returns the state of each node of an incident, as `name=state`.
fn node_states(name: &str) -> Vec<String> {
    let document = analyze(&[incident(name)]);
    let nodes = document["now"].as_array().expect("a list").iter();
    nodes.map(|node| format!("{}={}", node["node"], node["state"]).replace('"', "")).collect()
}

#[test]
fn coordinator_is_not_blamed_for_the_failures_that_it_repeats() {
    let states = node_states("pacemaker-coordinator-repeats-a-failure");
    assert!(states.iter().any(|state| state == "db2=synced" || state == "db2=unknown"), "{states:?}");
}

#[test]
fn stop_of_pacemaker_ends_with_its_next_start() {
    let stop = "2027-01-01T05:39:51+0000 db3 galera(shop)[2392]: INFO: attempting to detect last commit version\n\
                2027-01-01T05:39:51+0000 db3 pacemaker-controld[908]:  notice: Disconnected from Corosync\n";
    let start = "2027-01-01T05:42:10+0000 db3 pacemaker-controld[2690]:  notice: Starting Pacemaker controller\n";
    for (journal, rule) in [(stop.to_owned(), Some("pacemaker-was-stopped")), (format!("{stop}{start}"), None)] {
        let sandbox = Sandbox::new();
        let path = sandbox.write("journal.log", journal).display().to_string();
        assert_eq!(sandbox.run_at_root(&["--json", &path]).first_rule().as_deref(), rule);
    }
}
