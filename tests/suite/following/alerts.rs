//! Tests the ids of incidents, how incidents are opened and resolved, and restarts of `follow` from a saved state. Alert sinks have
//! their own tests.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::time::{Duration, SystemTime};

use serde_json::Value;

use crate::support::follower::{events_of_type, parse_events};
use crate::support::{Sandbox, read_sample_with_shutdown, repo_root, run_command};

const TLS_FAILURE_LINE: &str =
    "0 [Note] WSREP: Failed to establish connection: certificate verify failed: unable to get local issuer certificate";

fn tls_failure_log(times: &[&str]) -> String {
    times.iter().map(|time| format!("2026-11-24 {time} {TLS_FAILURE_LINE}\n")).collect()
}

/// Returns the log of a killed node up to just before it is SYNCED again, and separately the lines in which it reaches
/// SYNCED.
fn killed_node_log() -> (String, String) {
    let text = String::from_utf8(read_sample_with_shutdown("kill9-one-restart/node3.log")).expect("UTF-8");
    let last_line_start = |needle| text[..text.rfind(needle).expect("the words")].rfind('\n').expect("a line") + 1;
    let (synced, end) = (last_line_start("JOINED -> SYNCED"), last_line_start("Normal shutdown"));
    (text[..synced].to_owned(), text[synced..end].to_owned())
}

/// Runs `follow` with a state file until it has read the logs once, and returns its events without notes and the
/// summary.
fn follow_once(sandbox: &Sandbox, logs: &[&str]) -> Vec<Value> {
    // Backdate the logs, because a diagnosis that depends on a missing line is held back while the log is fresh.
    for log in logs {
        let earlier = SystemTime::now() - Duration::from_secs(60);
        fs::File::open(sandbox.path(log)).and_then(|file| file.set_modified(earlier)).expect("the test owns the file");
    }
    let base_args = "follow --from start --format ndjson --state state --synced-period 0 --timeout 0";
    let mut reported = parse_events(&run_command(sandbox.command().args(base_args.split(' ')).args(logs)).text());
    reported.retain(|event| event["type"] != "note" && event["type"] != "summary");
    reported
}

fn diagnosis_ids(sandbox: &Sandbox, logs: &[&str]) -> Vec<Value> {
    let document = sandbox.run(&[&["--format", "json"], logs].concat()).json();
    document["diagnoses"].as_array().expect("a list").iter().map(|diagnosis| diagnosis["id"].clone()).collect()
}

#[test]
fn analyze_and_follow_give_same_ids_regardless_of_log_paths() {
    let mut alert_ids = BTreeSet::new();
    for directory in fs::read_dir(repo_root().join("samples")).expect("samples").flatten() {
        let mut logs = vec!["node3.log", "node2.log", "node1.log"];
        logs.retain(|log| directory.path().join(log).exists());
        if logs.is_empty() {
            continue;
        }
        let paths: Vec<_> = logs.iter().rev().map(|log| directory.path().join(log).display().to_string()).collect();
        let sandbox = Sandbox::new();
        logs.iter().for_each(|log| drop(sandbox.write(log, fs::read(directory.path().join(log)).expect("a log"))));
        let ids = diagnosis_ids(&sandbox, &Vec::from_iter(paths.iter().map(String::as_str)));
        for opened in events_of_type(&follow_once(&sandbox, &logs), "opened") {
            assert!(ids.contains(&opened["id"]) && alert_ids.insert(opened["id"].to_string()), "{opened} {ids:?}");
        }
    }
    assert!(alert_ids.len() >= 15, "{alert_ids:?}");
}

#[test]
fn exit_with_state_file_opens_no_alert_that_later_lines_could_refute() {
    let sandbox = Sandbox::new();
    let write = |lines: [usize; 3]| {
        for (node, lines) in ["node1.log", "node2.log", "node3.log"].into_iter().zip(lines) {
            let text =
                String::from_utf8(read_sample_with_shutdown(&format!("kill9-one-restart/{node}"))).expect("UTF-8");
            sandbox.write(node, text.split_inclusive('\n').take(lines).collect::<String>());
        }
    };
    let opened_rules = |options: &str| {
        let line = format!("follow --from start --format ndjson --timeout 0 {options} node1.log node2.log node3.log");
        let reported = parse_events(&run_command(sandbox.command().args(line.split_whitespace())).text());
        Vec::from_iter(events_of_type(&reported, "opened").iter().map(|event| event["rule"].to_string()))
    };
    // The peers have just lost a node, which is about to return.
    write([330, 370, 260]);
    assert!(!opened_rules("").is_empty(), "without a state file, pending alerts are reported at exit");
    assert!(opened_rules("--state state").is_empty());
    // Two nodes are about to shut down cleanly, and their peer's log is further along than theirs.
    write([524, 432, 459]);
    assert!(!opened_rules("").concat().contains("died"), "the peer has seen them leave in order");
    assert!(!opened_rules("--state state").concat().contains("died"));
    write([usize::MAX; 3]);
    assert!(!opened_rules("--state state").concat().contains("died"));
}

#[test]
fn id_is_computed_as_documented_and_differs_for_later_incident() {
    let sandbox = Sandbox::new();
    let id = |times: &[&str], options: &[&str]| {
        sandbox.write("db1.log", tls_failure_log(times));
        diagnosis_ids(&sandbox, &[&["db1.log"], options].concat()).remove(0)
    };
    // The expected id is the start of the output of `printf '%s\n' '' tls-peer-certificate-untrusted db1 '2026-11-24
    // 10:00:00' | sha256sum`.
    let first = "8d178a025e859213";
    assert_eq!(id(&["10:00:00"], &[]), first);
    assert_eq!(id(&["10:00:00", "10:08:00"], &[]), first);
    assert_ne!(id(&["10:00:00"], &["--redact"]), first, "an unchanged id would confirm a guessed node name");
    assert_ne!(id(&["12:00:00"], &[]), first);
    assert_eq!(id(&["10:00:00", "12:00:00"], &[]), id(&["12:00:00"], &[]));
}

#[test]
fn an_open_alert_keeps_its_id_when_earlier_lines_arrive() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", tls_failure_log(&["10:01:00"]));
    let id = events_of_type(&follow_once(&sandbox, &["db1.log"]), "opened")[0]["id"].clone();
    sandbox.write("db1.log", tls_failure_log(&["10:00:00", "10:01:00"]));
    assert!(follow_once(&sandbox, &["db1.log"]).iter().all(|event| event["type"] == "updated" && event["id"] == id));
    let state: Value = serde_json::from_slice(&fs::read(sandbox.path("state")).expect("a state")).expect("JSON");
    let (alert, current_id) =
        (&state["incidents"]["tracked"][0]["open"]["status"], &diagnosis_ids(&sandbox, &["db1.log"])[0]);
    assert_eq!((&alert["id"], &alert["diagnosis_id"]), (&id, current_id));
    assert_ne!(&id, current_id);
}

#[test]
fn alert_refuted_by_late_lines_is_withdrawn() {
    let sandbox = Sandbox::new();
    let (log, _) = killed_node_log();
    sandbox.write("node3.log", &log);
    let id = events_of_type(&follow_once(&sandbox, &["node3.log"]), "opened")[0]["id"].clone();
    let (before, after) = log.split_at(log.find("2026-11-24  8:03:56").expect("the second start"));
    let end = ["mariadbd (initiated by: unknown): Normal shutdown", "mariadbd: Shutdown complete"];
    let end = end.map(|message| format!("2026-11-24  8:03:50 0 [Note] {message}\n")).concat();
    sandbox.write("node3.log", [before, &end, &after.replace("113b:-1", "113b:20")].concat());
    let reported = follow_once(&sandbox, &["node3.log"]);
    assert!(reported.iter().any(|event| event["id"] == id && event["resolution"] == "withdrawn"), "{reported:#?}");
}

#[test]
fn truncated_log_neither_resolves_alert_nor_hides_new_fault() {
    let sandbox = Sandbox::new();
    let (log, recovery_lines) = killed_node_log();
    let events_after = |text: &str| {
        sandbox.write("node3.log", text);
        Vec::from_iter(follow_once(&sandbox, &["node3.log"]).into_iter().filter(|event| event["id"].is_string()))
    };
    let id = events_after(&log)[0]["id"].clone();
    assert_eq!(events_after(""), Vec::<Value>::new());
    let end = events_after(&recovery_lines.replace("11-24", "11-25"));
    assert_eq!((&end[0]["id"], end[0]["resolution"].as_str()), (&id, Some("over")));
    let again = events_after(&log.replace("2026-11-24", "2026-11-26"));
    assert!(again[0]["type"] == "opened" && again[0]["id"] != id, "{again:#?}");
}

#[test]
fn a_restart_repeats_no_alert_no_state_and_no_gap() {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    assert_eq!(sandbox.run(&["follow", "--state", "state", "--timeout", "0", "node3.log"]).code, 1);
    assert_eq!(follow_once(&sandbox, &["node3.log"]), Vec::<Value>::new());
    sandbox.write("node3.log", "");
    assert_eq!([1, 0], [(); 2].map(|()| events_of_type(&follow_once(&sandbox, &["node3.log"]), "gap").len()));
}

#[test]
fn state_file_with_earlier_state_names_keeps_its_alerts() {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    follow_once(&sandbox, &["node3.log"]);
    let saved = fs::read_to_string(sandbox.path("state")).expect("a state");
    let state: Value = serde_json::from_str(&saved).expect("JSON");
    let current = format!("\"node3\": {}", state["progress"]["nodes"]["node3"]);
    assert!(saved.contains(&current), "{saved}");
    sandbox.write("state", saved.replace(&current, "\"node3\": \"DONOR/DESYNCED\""));
    let reported = follow_once(&sandbox, &["node3.log"]);
    assert_eq!(Vec::from_iter(reported.iter().map(|event| &event["type"])), ["state"], "{reported:#?}");
}

#[test]
fn state_file_of_the_previous_version_keeps_its_positions_and_ends_its_alerts() {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let follow = || sandbox.run(&["follow", "--state=state", "--timeout=0", "--otlp=http://127.0.0.1:1", "node3.log"]);
    let read_state =
        || serde_json::from_slice::<Value>(&fs::read(sandbox.path("state")).expect("a state")).expect("JSON");
    follow();
    let mut state = read_state();
    state["alerts"] = state.as_object_mut().and_then(|fields| fields.remove("incidents")).expect("incidents");
    let queue = &mut state["outbox"]["queues"]["otlp"];
    queue["open"] = serde_json::json!({ "old": queue["waiting"][0] });
    sandbox.write(
        "state",
        format!(
            r#"{{"schema":{},{}"#,
            state["schema"].take(),
            &state.to_string().replace(r#","schema":null"#, "")[1..]
        ),
    );
    assert!(!follow().text().contains("starting over"));
    let open = read_state()["outbox"]["queues"]["otlp"]["open"].take();
    assert!(open["old"].is_null() && open.as_object().is_some_and(|open| open.len() == 1), "{open}");
}

#[test]
fn a_restart_after_a_compressing_rotation_has_no_gap_and_misses_nothing() {
    let sandbox = Sandbox::new();
    let already_read = "2026-11-24  7:00:00 0 [Note] InnoDB: Buffer pool(s) load completed\n";
    let log = sandbox.write("node3.log", already_read);
    follow_once(&sandbox, &["node3.log"]);
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(already_read.as_bytes()).expect("in memory");
    encoder.write_all(&read_sample_with_shutdown("opt-unknown-key/node3.log")).expect("in memory");
    sandbox.write("node3.log.1.gz", encoder.finish().expect("in memory"));
    fs::rename(sandbox.write("new", ""), log).expect("the test owns the file");
    let reported = follow_once(&sandbox, &["node3.log"]);
    assert!(
        events_of_type(&reported, "gap").is_empty() && !events_of_type(&reported, "opened").is_empty(),
        "{reported:#?}"
    );
}

#[test]
fn a_restart_from_the_end_reads_what_was_written_meanwhile() {
    let sandbox = Sandbox::new();
    let line = ["follow", "--from", "end", "--state", "state", "--timeout", "0", "node3.log"];
    sandbox.write("node3.log", "");
    assert_eq!(sandbox.run(&line).code, 0);
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    assert_eq!(sandbox.run(&line).code, 1);
}

#[test]
fn longest_timeout_works_and_an_overflowing_one_is_rejected() {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    for (timeout, code) in [("3650d", 1), ("18446744073709551615", 2)] {
        assert_eq!(sandbox.run(&["follow", "--exit-on", "error", "--timeout", timeout, "node3.log"]).code, code);
    }
}
