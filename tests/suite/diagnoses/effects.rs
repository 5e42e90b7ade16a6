//! Tests that the effect on the cluster decides the verdict and the ranking, and that the model takes live evidence.
//!
//! The logs of its incidents are made up after public reports.

use std::fs;

use serde_json::Value;

use super::outages::{ABORT, REFUSED, SHUTDOWN, SHUTDOWN_COMPLETE, START, UNKNOWN_VARIABLE, at, healthy, loss_of_db3};
use crate::support::incidents::{incident, unpack};
use crate::support::{Sandbox, analyze, analyze_logs, repo_root};

const NO_PROCESS: &str = "the server was not queried: no server process is running\n";
const OPTION_FILE: &str = "[mysqld]\nwsrep_on=ON\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nbinlog_format=ROW\n\
                           wsrep_cluster_address=gcomm://db1,db2,db3\n";
const CRASH: &str = "[ERROR] mariadbd got signal 11 ;";

/// Returns the name and text of each log of an incident.
fn case_logs(case: &str) -> Vec<(String, String)> {
    let mut logs = Vec::new();
    for entry in fs::read_dir(repo_root().join(incident(case))).expect("a case") {
        let path = entry.expect("an entry").path();
        if path.extension().is_none_or(|extension| extension != "log") {
            continue;
        }
        let node = path.file_stem().expect("a name").to_string_lossy().into_owned();
        logs.push((node, fs::read_to_string(&path).expect("a log")));
    }
    logs.sort();
    logs
}

/// Writes the files into an empty directory, and analyzes that directory. Returns the exit status and the document.
fn analyze_files(files: &[(&str, String)], options: &[&str]) -> (i32, Value) {
    let sandbox = Sandbox::new();
    for (name, text) in files {
        fs::create_dir_all(sandbox.path(name).parent().expect("a parent")).expect("a directory");
        sandbox.write(name, text);
    }
    let output = sandbox.run(&[&["--json", "."], options].concat());
    (output.code, output.json())
}

fn rules(document: &Value) -> Vec<&str> {
    document["diagnoses"].as_array().expect("a list").iter().filter_map(|found| found["rule"].as_str()).collect()
}

fn status_of<'d>(document: &'d Value, node: &str) -> &'d Value {
    document["now"].as_array().expect("a list").iter().find(|status| status["node"] == node).expect("the node")
}

fn snapshot(node: &str, component: &str, state: &str, seqno: u32, size: u32) -> String {
    format!(
        "Variable_name\tValue\nwsrep_cluster_status\t{component}\nwsrep_local_state_comment\t{state}\nwsrep_last_committed\t{seqno}\n\
         wsrep_cluster_size\t{size}\nwsrep_node_name\t{node}\n"
    )
}

fn stopped_at(time: &str) -> String {
    healthy() + &at(time, &[SHUTDOWN, SHUTDOWN_COMPLETE])
}

#[test]
fn error_inside_a_successful_backup_is_a_note_and_its_client_is_no_node() {
    let document = analyze(&[incident("backup-on-a-healthy-cluster")]);
    assert_eq!((&document["verdict"], &document["diagnoses"][0]["severity"]), (&"unknown".into(), &"info".into()));
    assert!(document["now"].as_array().expect("a list").iter().all(|status| status["node"] != "garb"));
    assert_eq!(document["incidents"], Value::Array(Vec::new()));
}

#[test]
fn backup_is_no_failure_wherever_its_log_is_cut() {
    let [(node, log)] = &case_logs("backup-on-a-healthy-cluster")[..] else { panic!("one log") };
    for marker in ["Streaming the backup", "SST sent", "forgetting"] {
        let line_start = log[..log.find(marker).expect("the line")].rfind('\n').expect("a line before it");
        let document = analyze_logs(&[(node, log[..=line_start].to_owned())]);
        assert_ne!(document["verdict"], "failure", "cut before {marker}");
    }
    // Without its operation, the same line is all that is known.
    let refused = log.lines().find(|line| line.contains("Connection refused")).expect("the error");
    assert_eq!(analyze_logs(&[(node, format!("{refused}\n"))])["verdict"], "failure");
}

#[test]
fn cause_of_an_outage_outranks_an_earlier_harmless_error() {
    let first = &analyze(&[incident("backup-hides-the-outage")])["diagnoses"][0];
    assert_eq!((&first["node"], &first["effect"]), (&"shop-pxc-2".into(), &"member-out".into()));
    assert!(first["rank_reason"].as_str().is_some_and(|reason| reason.contains("an open failure precedes a note")));
}

#[test]
fn primary_view_shows_the_state_in_a_rotated_log() {
    let document = analyze(&[incident("survivors-in-a-rotated-log")]);
    for node in ["ledger-a", "ledger-b"] {
        let status = status_of(&document, node);
        assert!(status["state"] == "synced" || status["last_state"] == "synced", "{status}");
    }
}

#[test]
fn server_without_galera_is_never_synced() {
    assert_eq!(status_of(&analyze(&[incident("server-without-galera")]), "inv1")["state"], "standalone");
}

#[test]
fn logged_crash_is_certain() {
    assert_eq!(analyze(&[incident("advice-after-recovery")])["diagnoses"][0]["confidence_level"], "high");
}

#[test]
fn clean_shutdown_is_a_failure_only_if_the_member_is_known_to_be_down_now() {
    let mut files = vec![("db1.node/error.log", healthy()), ("db2.node/error.log", stopped_at("09:00:00"))];
    files.push(("db2.node/etc/my.cnf", OPTION_FILE.to_owned()));
    assert_eq!(analyze_files(&files, &[]).0, 0);

    let with_snapshot = [&files[..], &[("db1.node/status-1.txt", snapshot("db1", "Primary", "Synced", 9, 2))]].concat();
    files.push(("db2.node/not-collected.txt", NO_PROCESS.to_owned()));
    for files in [&files, &with_snapshot] {
        let (code, document) = analyze_files(files, &[]);
        assert_eq!((code, rules(&document)[0]), (1, "member-out-of-service"));
        let (code, document) = analyze_files(files, &["--without=db2"]);
        assert_eq!((code, &status_of(&document, "db2")["excluded"]), (0, &true.into()));
    }
}

#[test]
fn masked_unit_is_the_headline() {
    let unit = "$ systemctl show\nId=mariadb.service\nLoadState=masked\nActiveState=inactive\nUnitFileState=masked\n\n\
                Id=mysql.service\nLoadState=not-found\nActiveState=inactive\nUnitFileState=\n";
    let (code, document) = analyze_files(
        &[
            ("db1.node/error.log", healthy()),
            ("db2.node/error.log", stopped_at("09:00:00")),
            ("db2.node/not-collected.txt", NO_PROCESS.to_owned()),
            ("db2.node/unit.txt", unit.to_owned()),
        ],
        &[],
    );
    assert_eq!((code, rules(&document)), (1, vec!["member-unit-masked"]));
    assert_eq!(status_of(&document, "db2")["unit"]["is_masked"], true);
}

#[test]
fn exited_container_is_down() {
    let container = r#"{"Name": "db2", "State": {"ExitCode": 0, "OOMKilled": false, "Status": "exited"}}"#;
    let files = [("db2.node/error.log", healthy()), ("db2.node/container.json", container.to_owned())];
    let (code, document) = analyze_files(&files, &[]);
    assert_eq!((code, &status_of(&document, "db2")["state"]), (1, &"down".into()));
}

#[test]
fn cluster_outage_outranks_the_typo_of_one_node() {
    let typo = stopped_at("09:00:00") + &at("09:30:00", &[START, UNKNOWN_VARIABLE, ABORT]);
    let mut files = vec![
        ("db1.node/error.log", stopped_at("09:02:00")),
        ("db2.node/error.log", stopped_at("09:01:00")),
        ("db3.node/error.log", typo),
    ];
    for name in ["db1.node/not-collected.txt", "db2.node/not-collected.txt", "db3.node/not-collected.txt"] {
        files.push((name, NO_PROCESS.to_owned()));
    }
    assert_eq!(rules(&analyze_files(&files, &[]).1), ["cluster-out-of-service", "server-variable-unknown"]);
}

#[test]
fn no_state_contradicts_a_newer_snapshot() {
    let files = [("db1.log", healthy()), ("db1-status.txt", snapshot("db1", "non-Primary", "Initialized", 100, 1))];
    let (code, document) = analyze_files(&files, &[]);
    assert_eq!((code, &status_of(&document, "db1")["state"]), (1, &"non-primary".into()));
    assert!(document["missing_evidence"].to_string().contains("assumes that the snapshot is more recent"));
}

#[test]
fn no_check_reports_a_snapshot_that_is_older_than_the_log() {
    let log = healthy() + &at("08:30:00", &["[Note] WSREP: Shifting JOINED -> SYNCED (TO: 500)"]);
    let files = [("db1.log", log), ("db1-status.txt", snapshot("db1", "non-Primary", "Initialized", 1, 1))];
    let (_, document) = analyze_files(&files, &[]);
    assert!(document["missing_evidence"].to_string().contains("assumes that the log is more recent"));
    assert_ne!(document["verdict"], "failure");
    assert!(!document["diagnoses"].to_string().contains("status-non-primary"), "{}", document["diagnoses"]);
}

#[test]
fn snapshot_resolves_a_crash_only_if_it_is_known_to_be_newer() {
    let (log, status) = (healthy() + &at("08:30:00", &[CRASH]), snapshot("db1", "Primary", "Synced", 100, 3));
    let (code, document) = analyze_files(&[("db1.log", log.clone()), ("db1-status.txt", status.clone())], &[]);
    assert_eq!((code, &status_of(&document, "db1")["state"]), (1, &"crashed".into()));
    assert!(document["missing_evidence"].to_string().contains("assumes that the log is more recent"));

    let (code, document) = analyze_files(&[("db1.node/error.log", log), ("db1.node/status-1.txt", status)], &[]);
    assert_eq!((code, &document["diagnoses"][0]["resolution"]), (0, &"status".into()));
}

#[test]
fn joiner_that_is_refused_a_donor_fails_after_30_seconds() {
    let refusal = "[Warning] WSREP: Member 1.0 (db2) requested state transfer from '*any*', but it is impossible to select \
                   State Transfer donor: Resource temporarily unavailable";
    let refused_for = |seconds: u32| {
        let mut log = at("08:59:58", &[START, "[Note] WSREP: Shifting OPEN -> PRIMARY (TO: 5)"]);
        log.extend((0..=seconds).map(|second| at(&format!("09:00:{second:02}"), &[refusal])));
        analyze_logs(&[("db2", log)])
    };
    assert_ne!(refused_for(20)["verdict"], "failure");
    assert_eq!(refused_for(31)["verdict"], "failure");
}

#[test]
fn member_that_never_returns_does_not_absorb_later_incidents() {
    let survivor = healthy() + &loss_of_db3("08:10", REFUSED);
    let restart =
        at("12:00:00", &[CRASH]) + &at("12:01:00", &[START, "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 9)"]);
    let document = analyze_logs(&[("db1", survivor.clone()), ("db2", survivor + &restart)]);
    let incidents = document["incidents"].as_array().expect("a list");
    assert_eq!(Vec::from_iter(incidents.iter().map(|incident| incident["root"].as_u64())), [Some(1), Some(2)]);
    assert_eq!((&document["verdict"], &document["diagnoses"][0]["node"]), (&"failure".into(), &"db3".into()));
}

#[test]
fn fatal_line_changes_the_state_of_the_node() {
    let document = analyze_logs(&[("db1", at("08:00:00", &[START, UNKNOWN_VARIABLE]))]);
    assert_eq!((&document["verdict"], &status_of(&document, "db1")["state"]), (&"failure".into(), &"aborted".into()));
}

#[test]
fn missing_peer_log_lowers_the_confidence_but_not_the_rank() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path("rules")).expect("a directory");
    let peer_condition = "[[require]]\nrule = \"crash-signal-6\"\nnode = \"peer\"\nwithin = \"5s\"\nabsent = true\n";
    for (id, confidence, condition) in [("first-fault", 0.9, peer_condition), ("second-fault", 0.88, "")] {
        let rule = format!(
            "title = \"Fault on {{node}}\"\nseverity = \"error\"\nrole = \"cause\"\nconfidence = {confidence}\n\
             [[match]]\ntext = \"{id} happened\"\n{condition}[diagnosis]\ncause = \"It failed.\"\nwhy = \"It is a test.\"\n\
             impact = \"None.\"\n"
        );
        sandbox.write(&format!("rules/{id}.toml"), rule);
    }
    // This log names two further members.
    let log = case_logs("advice-after-recovery").remove(0).1;
    let faults = ["first", "second"].map(|id| format!("2026-06-02T18:00:00.000000Z 0 [ERROR] {id}-fault happened\n"));
    sandbox.write("db1.log", log + &faults.concat());
    let document = sandbox.run(&["--json", "--rules=rules", "db1.log"]).json();
    assert_eq!(rules(&document)[..2], ["first-fault", "second-fault"]);
    assert!(document["diagnoses"][0]["confidence"].as_f64() < document["diagnoses"][1]["confidence"].as_f64());
    assert_eq!(document["incidents"][1]["root"], 1);
}

#[test]
fn the_log_of_a_stopped_server_does_not_show_that_its_peers_are_still_unreachable() {
    let sandbox = unpack(&repo_root().join(incident("three-members-lost-and-recovered")));
    let log = fs::read_to_string(sandbox.path("case/nyc1.log")).expect("a log");
    let shutdown = format!("2026-12-26 18:00:00 0 {SHUTDOWN}\n2026-12-26 18:00:02 0 {SHUTDOWN_COMPLETE}\n");

    for (end, state) in [("", "are still unreachable"), (&*shutdown, "had not returned when the log ended")] {
        let document = analyze_logs(&[("nyc1", log.clone() + end)]);
        assert!(document["diagnoses"].to_string().contains(&format!("fra1, fra2 and garb {state}")), "{document:#}");
    }
}
