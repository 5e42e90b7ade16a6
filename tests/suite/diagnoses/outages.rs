//! Tests that causes, symptoms and recoveries follow the outages in the cluster model rather than the clock.
//!
//! The logs of its incidents are shortened runs of real servers. Longer histories are tested in `chaos_recording`.

use galera_rca_rules::schema::Role;
use serde_json::{Value, json};

use crate::support::analysis::scanner;
use crate::support::incidents::incident;
use crate::support::{Sandbox, analyze, analyze_as};

pub(super) const START: &str = "[Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1";
const SYNCED: &str = "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)";
pub(super) const SHUTDOWN: &str = "[Note] mariadbd (initiated by: unknown): Normal shutdown";
pub(super) const SHUTDOWN_COMPLETE: &str = "[Note] mariadbd: Shutdown complete";
const PORT_IN_USE: &str = "[ERROR] Can't start server: Bind on TCP/IP port. Got error: 98: Address already in use";
pub(super) const UNKNOWN_VARIABLE: &str = "[ERROR] mariadbd: unknown variable 'max_conections=5'";
pub(super) const ABORT: &str = "[ERROR] Aborting";
pub(super) const REFUSED: &str = "[Note] WSREP: Failed to establish connection: Connection refused";

/// The short IDs of db1, db2 and db3.
const IDS: [&str; 3] = ["11111111-aaaa", "22222222-bbbb", "33333333-cccc"];

/// Formats `lines` as error log lines that share one time of day.
pub(super) fn at(time: &str, lines: &[&str]) -> String {
    lines.iter().map(|line| format!("2026-11-24 {time} 0 {line}\n")).collect()
}

/// Formats a primary view with its state exchange and quorum result. Nodes are numbered from 1.
fn primary_view(time: &str, seq: u32, members: &[usize], departed: &[usize]) -> String {
    let rows = |nodes: &[usize]| nodes.iter().map(|node| format!("\t{},0\n", IDS[node - 1])).collect::<String>();
    let (size, listed, partitioned) = (members.len(), rows(members), rows(departed));
    let mut lines = vec![format!(
        "[Note] WSREP: view(view_id(PRIM,{},{seq}) memb {{\n{listed}}} joined {{\n}} left {{\n}} partitioned {{\n{partitioned}}})",
        IDS[0]
    )];
    for (index, node) in members.iter().enumerate() {
        lines.push(format!(
            "[Note] WSREP: STATE EXCHANGE: got state msg: 0000000{seq}-0000-1111-2222-333333333333 from {index} (db{node})"
        ));
    }
    lines.push(format!(
        "[Note] WSREP: Quorum results:\n\tversion    = 6,\n\tcomponent  = PRIMARY,\n\tconf_id    = {seq},\n\
         \tmembers    = {size}/{size} (joined/total),\n\tact_id     = 5,\n\tlast_appl. = 0,\n\
         \tprotocols  = 5/11/4 (gcs/repl/appl),\n\tvote policy= 0,\n\tgroup UUID = 7c21d0aa-b7c1-11f1-9e02-52d1a04b66e3"
    ));
    at(time, &lines.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Returns the beginning of each log: a start, a view of all three nodes and the state SYNCED.
pub(super) fn healthy() -> String {
    at("07:59:50", &[START])
        + &at("07:59:51", &["[Note] InnoDB: Completed initialization of buffer pool"])
        + &primary_view("08:00:00", 1, &[1, 2, 3], &[])
        + &at("08:00:00", &[SYNCED])
}

/// Returns what db1 and db2 log when they lose db3 in the minute `hh:mm`. `failure` is the line that shows how.
pub(super) fn loss_of_db3(minute: &str, failure: &str) -> String {
    let reconnecting = "[Note] WSREP: (11111111-aaaa, 'tcp://0.0.0.0:4567') reconnecting to 33333333-cccc (tcp://10.0.0.3:4567), attempt 0";
    let suspecting =
        "[Note] WSREP: evs::proto(11111111-aaaa, GATHER, view_id(REG,11111111-aaaa,1)) suspecting node: 33333333-cccc";
    let lines = if failure == REFUSED { [reconnecting, failure] } else { [failure, reconnecting] };
    at(&format!("{minute}:01"), &lines)
        + &at(&format!("{minute}:05"), &[suspecting])
        + &primary_view(&format!("{minute}:06"), 2, &[1, 2], &[3])
}

const TIMED_OUT: &str = "[Note] WSREP: (11111111-aaaa, 'tcp://0.0.0.0:4567') connection to peer 33333333-cccc with addr \
                         tcp://10.0.0.3:4567 timed out, no messages seen in PT3S";

const FILES: [&str; 3] = ["db1.log", "db2.log", "db3.log"];

/// Lists the diagnoses above info as `rule@node`, followed by the resolution if there is one.
fn diagnoses(document: &Value) -> Vec<String> {
    let mut summaries = Vec::new();
    for diagnosis in
        document["diagnoses"].as_array().expect("diagnoses").iter().filter(|item| item["severity"] != "info")
    {
        let text = |field: &str| diagnosis[field].as_str().unwrap_or_default();
        summaries.push(format!("{}@{} {}", text("rule"), text("node"), text("resolution")).trim_end().to_owned());
    }
    summaries
}

fn states(document: &Value) -> Value {
    document["now"].as_array().expect("nodes").iter().map(|node| node["state"].clone()).collect()
}

#[test]
fn every_built_in_cause_and_symptom_declares_what_resolves_it() {
    for compiled in scanner().table.rules.iter() {
        let is_fault = matches!(compiled.rule.role, Role::Cause | Role::Symptom);
        assert_eq!(compiled.rule.resolved_by.is_some(), is_fault, "{}", compiled.rule.id);
    }
}

#[test]
fn nodes_that_shut_down_together_did_not_die() {
    let document = analyze(&[incident("all-stopped-at-once")]);
    assert_eq!(diagnoses(&document), [""; 0]);
    assert_eq!(states(&document), json!(["stopped", "stopped", "stopped"]));
}

#[test]
fn evidence_of_two_starts_is_not_combined() {
    assert_eq!(diagnoses(&analyze(&[incident("first-start-mixed-with-a-later-one")])), [""; 0]);
}

#[test]
fn node_that_never_had_a_primary_component_did_not_lose_it() {
    assert_eq!(diagnoses(&analyze(&[incident("two-joiners-at-once")])), [""; 0]);
}

#[test]
fn ignored_split_brain_with_a_dead_half_is_only_a_warning() {
    let document = analyze(&[incident("split-brain-with-a-dead-half")]);
    assert_eq!(diagnoses(&document), ["node-killed@db2 rejoin", "split-brain-possible@db1"]);
    assert_eq!(document["verdict"], "warning");
}

#[test]
fn safe_to_bootstrap_flag_alone_starts_no_cluster() {
    let document = analyze(&[incident("safe-flag-without-bootstrap")]);
    assert_eq!(diagnoses(&document)[0], "safe-flag-without-bootstrap@db-0");
    assert_eq!(document["verdict"], "failure");
}

#[test]
fn setting_is_resolved_when_a_later_start_fails_for_another_cause() {
    let first = at("08:00:00", &[START, PORT_IN_USE, ABORT]);
    let other_cause = analyze_as(&FILES, &[&(first.clone() + &at("08:01:00", &[START, UNKNOWN_VARIABLE, ABORT]))]);
    assert_eq!(diagnoses(&other_cause), ["server-variable-unknown@db1", "sql-port-in-use@db1 later-start"]);
    let no_cause = analyze_as(&FILES, &[&(first + &at("08:01:00", &[START, ABORT]))]);
    assert_eq!(diagnoses(&no_cause)[0], "sql-port-in-use@db1");
}

#[test]
fn resolved_fault_is_not_merged_with_the_same_open_fault_of_another_node() {
    let failed = at("08:00:00", &[START, UNKNOWN_VARIABLE, ABORT]);
    let document = analyze_as(&FILES, &[&(failed.clone() + &at("08:00:20", &[START, SYNCED])), &failed]);
    assert_eq!(diagnoses(&document), ["server-variable-unknown@db2", "server-variable-unknown@db1 rejoin"]);
}

#[test]
fn recovery_ends_an_incident() {
    let log = at("08:00:00", &[START, PORT_IN_USE, ABORT])
        + &at("08:01:00", &[START, SYNCED])
        + &at("08:02:00", &[SHUTDOWN, SHUTDOWN_COMPLETE, START, UNKNOWN_VARIABLE, ABORT]);
    assert_eq!(analyze_as(&FILES, &[&log])["incidents"].as_array().map(Vec::len), Some(2));
}

#[test]
fn frozen_node_is_unreachable_and_dead_node_is_killed() {
    for (failure, state) in [(TIMED_OUT, "unreachable"), (REFUSED, "killed")] {
        let survivor = healthy() + &loss_of_db3("08:01", failure);
        assert_eq!(analyze_as(&FILES, &[&survivor, &survivor, &healthy()])["now"][2]["state"], state);
    }
}

#[test]
fn death_of_a_long_idle_node_is_one_diagnosis() {
    let survivor = healthy() + &loss_of_db3("17:30", REFUSED);
    let restarted = healthy() + &at("17:40:00", &[START]);
    assert_eq!(diagnoses(&analyze_as(&FILES, &[&survivor, &survivor, &healthy()])), ["node-died-silently@db3"]);
    assert_eq!(diagnoses(&analyze_as(&FILES, &[&survivor, &survivor, &restarted])), ["node-killed@db3"]);
}

#[test]
fn empty_rotated_log_names_the_node_that_died() {
    let survivor = loss_of_db3("08:01", REFUSED);
    let document = analyze_as(&FILES, &[&survivor, &survivor, ""]);
    assert_eq!(diagnoses(&document), ["peer-process-died@db3"]);
    assert_eq!(document["now"][2]["state"], "unreachable");
}

#[test]
fn two_silent_logs_do_not_vouch_for_each_other() {
    let stopped = healthy() + &at("08:01:00", &[SHUTDOWN, SHUTDOWN_COMPLETE]);
    let silent = healthy() + &primary_view("08:01:00", 2, &[1, 2], &[3]);
    assert_eq!(states(&analyze_as(&FILES, &[&silent, &silent, &stopped])), json!(["unknown", "unknown", "stopped"]));
    let active = silent + &at("08:01:30", &["[Note] InnoDB: Buffer pool(s) dump completed"]);
    assert_eq!(states(&analyze_as(&FILES, &[&active, &active, &stopped])), json!(["synced", "synced", "stopped"]));
}

#[test]
fn configured_suspect_timeout_is_followed() {
    let stopped = healthy() + &at("08:01:00", &[SHUTDOWN, SHUTDOWN_COMPLETE]);
    let options =
        "[Note] WSREP: Passing config to GCS: base_port = 4567; evs.suspect_timeout = PT1M; gcache.size = 128M;";
    let patient = healthy()
        + &at("08:00:00", &[options])
        + &primary_view("08:01:00", 2, &[1, 2], &[3])
        + &at("08:01:30", &["[Note] InnoDB: Buffer pool(s) dump completed"]);
    assert_eq!(states(&analyze_as(&FILES, &[&patient, &patient, &stopped])), json!(["unknown", "unknown", "stopped"]));
}

#[test]
fn bootstrap_after_a_full_outage_is_not_a_second_cluster() {
    let stopped = |time| healthy() + &at(time, &[SHUTDOWN, SHUTDOWN_COMPLETE]);
    let bootstrap = at("08:05:00", &[START, "[Note] WSREP: gcomm: bootstrapping new group 'shop'"])
        + &primary_view("08:05:00", 3, &[1], &[])
        + &at("08:05:12", &[SYNCED]);
    let document =
        analyze_as(&FILES, &[&(stopped("08:03:00") + &bootstrap), &stopped("08:02:00"), &stopped("08:01:00")]);
    assert_eq!(diagnoses(&document), [""; 0]);
    let outage = &document["cluster_outage"];
    assert_eq!(json!([outage["from"], outage["seconds"]]), json!(["2026-11-24T08:03:00", 132]));
}

#[test]
fn views_are_read_from_rsyslog_lines_with_whole_seconds() {
    let mut log = String::new();
    for line in primary_view("08:00:00", 1, &[1, 2, 3], &[]).lines() {
        log += &format!("2026-11-24T08:00:00+00:00 db1 mariadbd[31]: {}\n", line.replace('\t', "#011"));
    }
    assert_eq!(analyze_as(&FILES, &[&log])["now"].as_array().map(Vec::len), Some(3));
}

#[test]
fn log_rotated_after_a_death_does_not_vouch_for_the_dead_node() {
    let aborted = "[Warning] Aborted connection 7 to db: 'shop' user: 'app' host: 'web1' (Got an error reading communication packets)";
    let survivor = at("20:00:00", &[SYNCED, aborted]);
    assert_eq!(analyze_as(&FILES, &[&survivor, &survivor, &healthy()])["now"][2]["state"], "unknown");
}

#[test]
fn wrong_clock_does_not_turn_a_death_into_a_recovery() {
    let connected = "[Note] WSREP: ####### My UUID: 33333333-0000-1111-cccc-000000000003";
    let ahead = (healthy() + &at("08:00:00", &[connected])).replace(" 07:", " 09:").replace(" 08:", " 10:");
    let survivor = loss_of_db3("08:01", REFUSED);
    let document = analyze_as(&FILES, &[&survivor, &survivor, &ahead]);
    assert_eq!(json!([document["verdict"], document["now"][2]["state"]]), json!(["failure", "unreachable"]));
}

#[test]
fn one_node_that_stops_is_no_cluster_outage() {
    let leaving = "[Note] WSREP: view(view_id(NON_PRIM,11111111-aaaa,1) memb {\n\t11111111-aaaa,0\n} joined {\n} left {\n\
                   } partitioned {\n\t22222222-bbbb,0\n\t33333333-cccc,0\n})";
    let log = at("08:00:00", &[SYNCED]) + &at("08:01:00", &[SHUTDOWN, leaving, SHUTDOWN_COMPLETE]);
    assert!(analyze_as(&FILES, &[&log])["cluster_outage"].is_null());
}

/// A warning that a starting server prints before its start line.
const EARLY_WARNING: &str = "[Warning] Could not increase number of max_open_files to more than 1024 (request: 32184)";

#[test]
fn kill_is_not_dated_by_the_warnings_of_the_next_start() {
    let log = healthy() + &at("09:00:00", &[EARLY_WARNING]) + &at("09:00:01", &[START]);
    let document = analyze_as(&FILES, &[&log]);
    assert_eq!(diagnoses(&document), ["node-killed@db1"]);
    assert!(document["diagnoses"][0]["last_seen"].to_string().contains("08:00:00"), "{}", document["diagnoses"][0]);
}

/// Returns the diagnoses of the logs of one of MariaDB's own tests, and asserts that they do not count as a failure.
fn recovered_diagnoses(name: &str) -> Vec<String> {
    let document = analyze(&[incident(name)]);
    assert_ne!(document["verdict"], "failure", "{:?}", diagnoses(&document));
    diagnoses(&document)
}

#[test]
fn ignored_split_brain_with_a_non_primary_half_is_only_a_warning() {
    let found = recovered_diagnoses("isolated-half-with-ignore-sb");
    assert_eq!(found[..2], ["gmcast-isolation-switched-on@db2 rejoin", "split-brain-possible@db1"]);
}

#[test]
fn isolated_node_is_blamed_even_if_it_stays_primary() {
    let found = recovered_diagnoses("isolated-node-with-most-weight");
    assert!(found[0].starts_with("gmcast-isolation-switched-on@db1"), "{found:?}");
    assert!(!found.iter().any(|summary| summary.starts_with("quorum-lost")), "{found:?}");
}

#[test]
fn new_history_is_resolved_when_all_other_nodes_have_copied_it() {
    let found = recovered_diagnoses("all-killed-and-state-file-removed");
    assert!(found.contains(&"bootstrapped-without-state@db1 sst".to_owned()), "{found:?}");
    assert!(!found.iter().any(|summary| summary.starts_with("second-group")), "{found:?}");
}

#[test]
fn kill_after_a_lost_vote_is_not_the_root_cause() {
    // The open warning about db1 precedes all resolved faults.
    let found = recovered_diagnoses("killed-after-a-lost-vote");
    assert_eq!(found[..2], ["account-statement-ignored@db1", "consistency-left-by-vote@db2 rejoin"]);
}

#[test]
fn loopback_address_is_correct_for_nodes_on_one_host() {
    assert_eq!(recovered_diagnoses("loopback-blamed-for-another-failure"), ["sst-stunnel-missing@db2 rejoin"]);
}

#[test]
fn setting_in_a_logged_command_line_is_not_a_message() {
    assert_eq!(recovered_diagnoses("correct-setting-on-the-command-line"), [""; 0]);
}

#[test]
fn statement_that_fails_on_all_nodes_is_not_a_failure() {
    for (error, query) in [
        ("Table 'mysql.user' doesn't exist", "TRUNCATE TABLE mysql.user"),
        ("Duplicate entry '1' for key 'PRIMARY'", "INSERT INTO t2 VALUES (6), (1)"),
    ] {
        let details = format!("'{error}' on query. Default database: 'test'. Query: '{query}'");
        let ignored = format!("[Warning] WSREP: Ignoring error {details}, Error_code: 1146");
        let applied = format!("[ERROR] Slave SQL: Error {details}, Internal MariaDB error code: 1146");
        let (origin, applier) = (at("08:10:00", &[&ignored]), at("08:10:00", &[&applied, &ignored]));
        assert_eq!(
            diagnoses(&analyze_as(&FILES, &[&(healthy() + &origin), &(healthy() + &applier)])),
            [""; 0],
            "{query}"
        );
    }
}

#[test]
fn node_that_failed_before_since_and_is_still_down_is_a_failure() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", healthy() + &at("10:00:00", &["[Note] InnoDB: Buffer pool(s) load completed"]));
    sandbox.write("db2.log", healthy() + &at("08:30:00", &["[ERROR] mariadbd got signal 11 ;"]));
    let output = sandbox.run(&["--brief", "--since=2026-11-24T09:00", "db1.log", "db2.log"]);
    let text = output.text().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.starts_with("FAILURE") && text.contains("db2 crashed"), "{text}");
    assert_eq!(output.code, 1);
}

#[test]
fn recovery_after_until_does_not_resolve_a_fault() {
    let sandbox = Sandbox::new();
    let log = at("08:00:00", &[START, PORT_IN_USE, ABORT]) + &at("09:00:00", &[START]) + &at("09:00:05", &[SYNCED]);
    sandbox.write("db1.log", log);
    assert_eq!(sandbox.run(&["--until=2026-11-24T08:30", "db1.log"]).code, 1);
    assert_eq!(sandbox.run(&["--until=2026-11-24T09:30", "db1.log"]).code, 0);
}

#[test]
fn first_bootstrap_is_not_combined_with_the_gcache_of_the_next_start() {
    let no_state = "[Note] WSREP: Found saved state: 00000000-0000-0000-0000-000000000000:-1, safe_to_bootstrap: 1";
    let bootstrap = "[Note] WSREP: gcomm: bootstrapping new group 'shop'";
    let gcache = "[Note] WSREP: Recovering GCache ring buffer: version: 2, UUID: 45e04e09-0118-11f2-9856-ce920373267c, offset: 1280";
    let log = at("08:00:00", &[START, no_state, bootstrap, SYNCED, SHUTDOWN, SHUTDOWN_COMPLETE])
        + &at("08:00:04", &[START, gcache, bootstrap, SYNCED]);
    assert_eq!(diagnoses(&analyze_as(&FILES, &[&log])), [""; 0]);
}

#[test]
fn missing_row_is_only_a_warning_while_the_applier_ignores_it() {
    let missing = "[ERROR] mariadbd: Can't find record in 't1'";
    let ignored =
        "[Warning] WSREP: Ignoring error 'Can't find record in 't1'' on Delete_rows_v1 event. Error_code: 1032";
    let log = healthy() + &at("08:10:00", &[missing, ignored]);
    assert_eq!(diagnoses(&analyze_as(&FILES, &[&log])), ["missing-row-ignored@db1"]);

    let left =
        "[ERROR] WSREP: Inconsistency detected: Inconsistent by consensus on 7c21d0aa-b7c1-11f1-9e02-52d1a04b66e3:9";
    assert_eq!(analyze_as(&FILES, &[&(log + &at("08:12:00", &[missing, left]))])["verdict"], "failure");
}
