//! Final views that are both primary and disjoint are a split brain, however short the logs are.

use serde_json::Value;

use crate::support::analyze_logs;
use crate::support::incidents::read_incident;

fn fixture(name: &str) -> String {
    read_incident(&format!("split-brain-with-a-dead-half/{name}"))
}

const DB1: &str = "b862ca13-8118";
const DB2: &str = "f398d0a7-b432";
const DB3: &str = "183c882d-8ad7";

fn line(time: &str, message: &str) -> String {
    format!("2026-12-26 {time} 0 [Note] WSREP: {message}\n")
}

fn view(time: &str, id: &str, members: &[&str], partitioned: &[&str]) -> String {
    let rows = |uuids: &[&str]| uuids.iter().map(|uuid| format!("\t{uuid},0\n")).collect::<String>();
    let (members, partitioned) = (rows(members), rows(partitioned));
    line(
        time,
        &format!("view(view_id({id}) memb {{\n{members}}} joined {{\n}} left {{\n}} partitioned {{\n{partitioned}}})"),
    )
}

fn listening(time: &str, uuid: &str) -> String {
    line(time, &format!("({uuid}, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567"))
}

/// The start of a log in which all three nodes are synced.
fn healthy(uuid: &str) -> String {
    listening("10:00:00", uuid)
        + &view("10:00:01", &format!("PRIM,{DB3},3"), &[DB3, DB1, DB2], &[])
        + &line("10:00:02", "Shifting JOINED -> SYNCED (TO: 5)")
}

fn majority() -> String {
    healthy(DB2) + &view("11:00:00", &format!("PRIM,{DB3},4"), &[DB3, DB2], &[DB1])
}

fn bootstrapped_at(time: &str) -> String {
    healthy(DB1)
        + &view("11:00:00", &format!("NON_PRIM,{DB1},4"), &[DB1], &[DB3, DB2])
        + &line("11:00:00", "Shifting SYNCED -> OPEN (TO: 5)")
        + &view(time, &format!("PRIM,{DB1},4"), &[DB1], &[DB3, DB2])
        + &line(time, "Restored state OPEN -> SYNCED (5)")
        + &line(time, "Synchronized with group, ready for connections")
}

fn rules(document: &Value) -> Vec<&str> {
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    diagnoses.iter().filter_map(|diagnosis| diagnosis["rule"].as_str()).collect()
}

#[test]
fn a_forced_bootstrap_next_to_a_silent_majority_is_a_split_brain() {
    for time in ["11:00:02", "11:01:00", "17:00:00"] {
        let document = analyze_logs(&[("db1", bootstrapped_at(time)), ("db2", majority())]);
        assert_eq!(document["verdict"], "failure", "{time}");
        assert_eq!(rules(&document)[0], "two-primary-components", "{time}");
        assert_eq!(document["diagnoses"][0]["node"], "db1", "{time}");
    }
}

#[test]
fn a_bootstrap_after_the_majority_has_shut_down_is_not_a_split_brain() {
    let stopped = majority()
        + "2026-12-26 11:00:10 0 [Note] mariadbd (initiated by: unknown): Normal shutdown\n"
        + "2026-12-26 11:00:12 0 [Note] mariadbd: Shutdown complete\n";
    let document = analyze_logs(&[("db1", bootstrapped_at("11:01:00")), ("db2", stopped)]);
    assert!(!rules(&document).contains(&"two-primary-components"));
}

#[test]
fn a_bootstrap_after_a_power_failure_is_not_a_split_brain() {
    let new_uuid = "5c0ffee1-9a13";
    let restart =
        "2026-12-26 11:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1\n"
            .to_owned()
            + &listening("11:00:01", new_uuid)
            + &view("11:00:01", &format!("PRIM,{new_uuid},1"), &[new_uuid], &[]);
    for db1 in [healthy(DB1) + &restart, restart] {
        let document = analyze_logs(&[("db1", db1), ("db2", healthy(DB2))]);
        assert!(!rules(&document).contains(&"two-primary-components"));
    }
}

#[test]
fn ignore_sb_is_only_a_warning_when_the_other_half_was_dead() {
    let document = analyze_logs(&[("db1", fixture("db1.log")), ("db2", fixture("db2.log"))]);
    assert_eq!(rules(&document), ["node-killed", "split-brain-possible"]);
    assert_eq!(document["verdict"], "warning");

    // Without the log of the other half, a real split brain cannot be ruled out.
    assert_eq!(rules(&analyze_logs(&[("db1", fixture("db1.log"))]))[0], "split-brain-ignored");
}
