//! End-to-end tests of `galera-rca follow` on real files and pipes.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use crate::support::follower::{FollowProcess, events_of_type, parse_events};
use crate::support::prerequisites::require_programs;
use crate::support::wait::{TIME_LIMIT, TimedCommand as _, wait_until, within};
use crate::support::{RunOutput, Sandbox, assert_terminal_safe, read_sample_with_shutdown, run_command};

const KILLED_SAMPLE: &str = "kill9-one-restart";

fn append(path: &Path, bytes: &[u8]) {
    let mut file = OpenOptions::new().append(true).create(true).open(path).expect("a file");
    file.write_all(bytes).expect("written");
}

/// Splits a log before the last line that contains `needle`.
fn split_before_last(text: &[u8], needle: &str) -> (Vec<u8>, Vec<u8>) {
    let offset = text.windows(needle.len()).rposition(|window| window == needle.as_bytes()).expect("the words");
    let start = text[..offset].iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
    (text[..start].to_vec(), text[start..].to_vec())
}

/// Splits node3's log into three parts: up to the kill, the restart until it is SYNCED again, and the final shutdown.
fn killed_node_log_parts() -> (Vec<u8>, Vec<u8>, Vec<u8>) {
    let (before, after) =
        split_before_last(&read_sample_with_shutdown(&format!("{KILLED_SAMPLE}/node3.log")), "Starting MariaDB");
    let (restart, rest) = split_before_last(&after, "Normal shutdown");
    (before, restart, rest)
}

#[test]
fn killed_server_alert_is_resolved_after_restart() {
    let sandbox = Sandbox::new();
    let (before, restart, _) = killed_node_log_parts();
    let log = sandbox.write("node3.log", before);
    let follower = FollowProcess::start(&sandbox, &["--format", "ndjson", "--synced-period", "1", "node3.log"]);
    follower.wait_for("\"to\":\"synced\"");
    let (joining, synced) = split_before_last(&restart, "JOINED -> SYNCED");
    append(&log, &joining);
    follower.wait_for("\"type\":\"opened\"");
    append(&log, &synced);
    follower.wait_for("\"type\":\"resolved\"");
    let (_, text) = follower.stop();
    let events = parse_events(&text);
    let opened = events_of_type(&events, "opened");
    assert_eq!(opened.len(), 1, "{text}");
    assert_eq!(opened[0]["rule"], "node-killed");
    assert!(opened[0]["evidence"].as_array().is_some_and(|lines| !lines.is_empty()));
    let resolved = events_of_type(&events, "resolved");
    assert_eq!(resolved.len(), 1, "{text}");
    assert_eq!(resolved[0]["number"], opened[0]["number"]);
    assert!(resolved[0]["resolution"] == "over" && resolved[0]["seconds"].as_i64() > Some(0), "{text}");
    assert_eq!(events_of_type(&events, "summary").len(), 1, "a summary is printed at exit");
    assert!(events_of_type(&events, "gap").is_empty());
}

#[test]
fn a_failure_that_is_already_over_gets_one_row_and_does_not_open() {
    let sandbox = Sandbox::new();
    let (before, restart, _) = killed_node_log_parts();
    let log = sandbox.write("node3.log", before);
    let follower = FollowProcess::start(&sandbox, &["--format", "ndjson", "node3.log"]);
    follower.wait_for("\"to\":\"synced\"");
    // One rename makes all lines appear at once.
    fs::rename(sandbox.write("new.log", restart), log).expect("renamed");
    assert_eq!(follower.wait_for_event("a row", |event| event["type"] == "recovered")["rule"], "node-killed");
    let (_, text) = follower.stop();
    assert!(events_of_type(&parse_events(&text), "opened").is_empty(), "{text}");
}

#[test]
fn a_warning_reaches_neither_the_program_nor_a_sink() {
    let sandbox = Sandbox::new();
    let line = "2026-11-24 10:05:00 2 [Warning] WSREP: Ignoring error 'Duplicate column name 'note'' on query. Default \
                database: 'shop'. Query: 'ALTER TABLE t ADD note INT', Error_code: 1060\n";
    let arguments = "follow --format ndjson --state state --on-diagnosis /nowhere/x --otlp http://127.0.0.1:1 -";
    let text = sandbox.run_with_input(&Vec::from_iter(arguments.split(' ')), line.as_bytes()).text();
    let events = parse_events(&text);
    assert_eq!(
        Vec::from_iter(events_of_type(&events, "opened").iter().map(|event| &event["pages"])),
        [false],
        "{text}"
    );
    assert!(
        !text.contains("/nowhere/x")
            && !fs::read_to_string(sandbox.path("state")).expect("a state").contains("event_id")
    );
}

#[test]
fn delayed_log_is_not_taken_for_silent_node() {
    const EXPIRING: &str = "tls-cert-expires-while-running";
    let sandbox = Sandbox::new();
    let rest = ["node1", "node3"].map(|node| {
        let text = read_sample_with_shutdown(&format!("{EXPIRING}/{node}.log"));
        let (before, rest) = text.split_at(text.len() / 2);
        (sandbox.write(&format!("{node}.log"), before), rest.to_vec())
    });
    let follower = FollowProcess::start(&sandbox, &["--format", "ndjson", "node1.log", "node3.log"]);
    follower.wait_for("\"type\":\"state\"");
    for (log, lines) in &rest {
        append(log, lines);
        std::thread::sleep(Duration::from_millis(300));
    }
    follower.wait_for("\"type\":\"opened\"");
    let (_, text) = follower.stop();
    for opened in events_of_type(&parse_events(&text), "opened") {
        assert_eq!(opened["category"], "tls", "{text}");
    }
}

#[test]
fn a_rotation_between_the_lines_changes_nothing() {
    let sandbox = Sandbox::new();
    let (before, restart, _) = killed_node_log_parts();
    let log = sandbox.write("node3.log", before);
    let follower = FollowProcess::start(&sandbox, &["--format", "ndjson", "--synced-period", "1", "node3.log"]);
    follower.wait_for("\"to\":\"synced\"");
    let (joining, synced) = split_before_last(&restart, "JOINED -> SYNCED");
    let half = joining.len() / 2;
    append(&log, &joining[..half]);
    fs::rename(&log, sandbox.path("node3.log.1")).expect("renamed");
    append(&log, &joining[half..]);
    follower.wait_for("\"type\":\"opened\"");
    append(&log, &synced);
    follower.wait_for("\"type\":\"resolved\"");
    let (_, text) = follower.stop();
    let events = parse_events(&text);
    assert_eq!(events_of_type(&events, "opened").len(), 1, "{text}");
    assert!(events_of_type(&events, "gap").is_empty(), "{text}");
    assert!(
        events_of_type(&events, "note")
            .iter()
            .any(|note| note["text"].as_str().is_some_and(|text| text.contains("replaced")))
    );
}

#[test]
fn missing_file_is_waited_for() {
    let sandbox = Sandbox::new();
    let follower = FollowProcess::start(&sandbox, &["node3.log"]);
    follower.wait_for("no such file yet");
    sandbox.write("node3.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    follower.wait_for("CAUSE");
    let (output, text) = follower.stop();
    assert_eq!(output.status.code(), Some(1), "an alert is open: {text}");
    assert_terminal_safe(text.as_bytes(), "follow");
}

#[test]
fn a_pipe_is_followed_to_its_end() {
    let sandbox = Sandbox::new();
    let text = read_sample_with_shutdown("opt-unknown-key/node3.log");
    let ran = sandbox.run_with_input(&["follow", "--format", "ndjson"], &text);
    assert_eq!(ran.code, 1, "{}", ran.stderr);
    let events = parse_events(&ran.text());
    assert_eq!(events_of_type(&events, "opened").len(), 1, "{}", ran.text());
    assert_eq!(events.last().map(|event| event["type"].clone()), Some("summary".into()));
}

#[test]
fn scripts_can_wait_for_a_state_or_a_cause() {
    let sandbox = Sandbox::new();
    let (before, restart, _) = killed_node_log_parts();
    let log = sandbox.write("node3.log", before);
    append(&log, &restart);
    let run = |exit_on: &str, log: &str| {
        run_command(sandbox.command().args(["follow", "--exit-on", exit_on, "--timeout", "5", log])).code
    };
    assert_eq!(run("synced", "node3.log"), 0);
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    assert_eq!(run("critical", "bad.log"), 1);
    assert_eq!(run("synced", "bad.log"), 3, "it never gets there");
    let wrong = sandbox.run(&["follow", "--exit-on", "node-kiled", "bad.log"]);
    assert_eq!(wrong.code, 2);
    assert!(wrong.stderr.contains("node-killed"), "{}", wrong.stderr);
}

#[test]
fn restart_neither_repeats_nor_misses_alerts() {
    let sandbox = Sandbox::new();
    let (before, restart, _) = killed_node_log_parts();
    let log = sandbox.write("node3.log", before);
    append(&log, &restart);
    let (killed, rest) = split_before_last(&fs::read(&log).expect("a file"), "JOINED -> SYNCED");
    fs::write(&log, &killed).expect("a file");
    let arguments =
        ["follow", "--from", "start", "--format", "ndjson", "--state", "state.json", "--timeout", "2", "node3.log"];
    // Use a long settling time, so that the alert stays open however slowly the program starts.
    let unsettled = ["--synced-period", "600"];
    let first = parse_events(&run_command(sandbox.command().args(arguments).args(unsettled)).text());
    assert_eq!(events_of_type(&first, "opened").len(), 1, "{first:#?}");
    let second = parse_events(&run_command(sandbox.command().args(arguments).args(unsettled)).text());
    assert!(events_of_type(&second, "opened").is_empty(), "{second:#?}");
    append(&log, &rest);
    let third = parse_events(&run_command(sandbox.command().args(arguments).args(["--synced-period", "1"])).text());
    let resolved = events_of_type(&third, "resolved");
    assert_eq!(resolved.len(), 1, "{third:#?}");
    assert_eq!(resolved[0]["number"], events_of_type(&first, "opened")[0]["number"]);
}

#[test]
fn damaged_or_unwritable_state_file_causes_one_note() {
    let sandbox = Sandbox::new();
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let follow =
        |state: &str| sandbox.run(&["follow", "--format", "ndjson", "--timeout", "1", "--state", state, "bad.log"]);
    let notes = |run: &RunOutput, needle: &str| {
        let events = parse_events(&run.text());
        assert_eq!(events_of_type(&events, "opened").len(), 1, "{}", run.text());
        events_of_type(&events, "note")
            .iter()
            .filter(|note| note["text"].as_str().is_some_and(|text| text.contains(needle)))
            .count()
    };
    let first = follow("state.json");
    assert_eq!((first.code, notes(&first, "state.json")), (1, 0), "{}", first.stderr);
    let whole = fs::read(sandbox.path("state.json")).expect("a state");
    for damaged in [&[][..], b"{", &whole[..whole.len() / 2], &[0; 100]] {
        sandbox.write("state.json", damaged);
        let run = follow("state.json");
        assert_eq!((run.code, notes(&run, "starting over")), (1, 1), "{}", run.text());
        let saved = fs::read(sandbox.path("state.json")).expect("a state");
        assert!(serde_json::from_slice::<serde_json::Value>(&saved).is_ok_and(|state| state["incidents"].is_object()));
    }
    // A state that cannot be saved, as on a full disk, is reported once, although saving is tried at startup and at
    // exit.
    let nowhere = follow("nowhere/state.json");
    assert_eq!((nowhere.code, notes(&nowhere, "cannot write nowhere/state.json")), (1, 1), "{}", nowhere.text());
    assert_eq!(nowhere.stderr, "");
    // A file that is not a state file is rejected, because saving would overwrite it.
    let other = follow("bad.log");
    assert_eq!(other.code, 2);
    assert!(other.stderr.contains("bad.log is not a galera-rca state file"), "{}", other.stderr);
}

#[test]
fn sighup_exits_with_state_saved() {
    let sandbox = Sandbox::new();
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let state = sandbox.path("state.json");
    let follower = FollowProcess::start(&sandbox, &["--state", "state.json", "bad.log"]);
    follower.wait_for("CAUSE");
    wait_until("the state is saved", || state.exists());
    fs::remove_file(&state).expect("removed");
    let (output, text) = follower.stop_with_signal("HUP");
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(state.metadata().is_ok_and(|metadata| metadata.len() > 0));
}

#[test]
fn timeout_applies_to_fifo_without_writer() {
    let sandbox = Sandbox::new();
    let pipe = sandbox.path("pipe");
    assert!(Command::new("mkfifo").arg(&pipe).timed_status().expect("mkfifo").success());
    let without_writer = sandbox.run(&["follow", "--timeout", "1", "pipe"]);
    assert_eq!(without_writer.code, 0, "{}", without_writer.stderr);
    let writer = std::thread::spawn(move || fs::write(pipe, read_sample_with_shutdown("opt-unknown-key/node3.log")));
    let read = sandbox.run(&["follow", "--format", "ndjson", "pipe"]);
    within(TIME_LIMIT, || writer.join()).expect("the pipe is read").expect("a writer").expect("written");
    assert_eq!(read.code, 1, "{}", read.stderr);
    assert_eq!(events_of_type(&parse_events(&read.text()), "opened").len(), 1, "{}", read.text());
}

fn systemd_unit() -> String {
    fs::read_to_string(crate::support::repo_root().join("contrib/galera-rca-follow.service")).expect("a unit")
}

#[test]
fn open_alert_is_not_a_failure_of_the_systemd_unit() {
    assert!(systemd_unit().contains("\nSuccessExitStatus=1\n"));
}

#[test]
#[ignore = "needs systemd-analyze"]
fn systemd_unit_is_valid_and_sandboxed() {
    require_programs(&["systemd-analyze"]);
    let sandbox = Sandbox::new();
    let unit = systemd_unit().replace("/usr/bin/galera-rca", env!("CARGO_BIN_EXE_galera-rca"));
    let unit = sandbox.write("galera-rca-follow.service", unit).display().to_string();
    // The threshold is on systemd's exposure scale, where 100 is the worst.
    for check in [&["verify", "--man=no"][..], &["security", "--offline=true", "--no-pager", "--threshold=10"]] {
        let output =
            Command::new("systemd-analyze").args(check).arg(&unit).timed_output().expect("systemd-analyze runs");
        let bytes = [output.stdout, output.stderr].concat();
        let report = String::from_utf8_lossy(&bytes);
        assert!(output.status.success(), "{report}");
        assert!(check[0] != "verify" || !report.contains("galera-rca-follow.service"), "{report}");
    }
}

#[cfg(unix)]
#[test]
fn a_program_is_started_for_each_diagnosis() {
    use std::os::unix::fs::PermissionsExt;
    let sandbox = Sandbox::new();
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let program = sandbox
        .write("hook.sh", "#!/bin/sh\ncat >> hook.json\necho \"$GALERA_RCA_RULE $GALERA_RCA_NODE\" >> hook.txt\n");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).expect("executable");
    let program = program.display().to_string();
    let run = run_command(sandbox.command().args(["follow", "--timeout", "2", "--on-diagnosis", &program, "bad.log"]));
    assert_eq!(run.code, 1, "{}", run.stderr);
    let hook_input = fs::read_to_string(sandbox.path("hook.json")).expect("it was started");
    assert_eq!(parse_events(&hook_input)[0]["type"], "opened");
    assert!(fs::read_to_string(sandbox.path("hook.txt")).expect("fields").contains(" bad"));
    let missing =
        run_command(sandbox.command().args(["follow", "--timeout", "2", "--on-diagnosis", "/nowhere/x", "bad.log"]));
    assert!(missing.stderr.contains("/nowhere/x") || missing.text().contains("/nowhere/x"), "{}", missing.stderr);
}

#[test]
fn metrics_are_written_and_served() {
    let sandbox = Sandbox::new();
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let run = run_command(sandbox.command().args(["follow", "--timeout", "1", "--metrics", "m.prom", "bad.log"]));
    assert_eq!(run.code, 1, "{}", run.stderr);
    let metrics = fs::read_to_string(sandbox.path("m.prom")).expect("a file");
    assert!(metrics.contains("galera_rca_node_synced{node=\"bad\"} 0"), "{metrics}");
    assert!(metrics.contains("\",kind=\"failure\"} 1") && metrics.contains("galera_rca_cluster_down 0"), "{metrics}");
    assert!(metrics.contains("effect=\"node-out\",node=\"bad\",rule=\"provider-option-unknown\""), "{metrics}");
    let open = sandbox.run(&["follow", "--metrics-listen", "0.0.0.0:9105", "bad.log"]);
    assert_eq!(open.code, 2);
    assert!(open.stderr.contains("127.0.0.1"), "{}", open.stderr);
}

#[cfg(target_os = "linux")]
#[test]
fn metrics_are_written_even_if_stdout_is_on_a_full_disk() {
    let sandbox = Sandbox::new();
    sandbox.write("bad.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    let full =
        format!("{} follow --timeout 1 --metrics full.prom bad.log > /dev/full", env!("CARGO_BIN_EXE_galera-rca"));
    let shell = Command::new("sh").args(["-c", &full]).current_dir(sandbox.path("")).timed_status().expect("a shell");
    assert_eq!(shell.code(), Some(1));
    assert!(sandbox.path("full.prom").exists());
}

#[test]
fn wrong_usage_is_reported() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path("folder")).expect("a folder");
    let directory = sandbox.run(&["follow", "folder"]);
    assert_eq!(directory.code, 2);
    assert!(directory.stderr.contains("is a directory"), "{}", directory.stderr);
    let twice = sandbox.run(&["follow", "a.log", "a.log"]);
    assert!(twice.stderr.contains("specified twice"), "{}", twice.stderr);
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(b"2026-11-24  7:48:40 0 [Note] WSREP: gcomm: connected\n").expect("packed");
    fs::write(sandbox.path("error.log.1.gz"), encoder.finish().expect("packed")).expect("written");
    let compressed = sandbox.run(&["follow", "error.log.1.gz"]);
    assert_eq!(compressed.code, 2);
    assert!(compressed.stderr.contains("is compressed"), "{}", compressed.stderr);
}

#[test]
fn node_that_never_joined_has_seqno_metric() {
    let sandbox = Sandbox::new();
    sandbox.write("node3.log", read_sample_with_shutdown("tls-untrusted-ca/node3.log"));
    sandbox.write("quiet.log", "2026-11-24  7:49:00 0 [Note] WSREP: nothing happens\n");
    sandbox.run(&["follow", "--timeout", "1", "--metrics", "m.prom", "node3.log", "quiet.log"]);
    let metrics = std::fs::read_to_string(sandbox.path("m.prom")).expect("written");
    let seqnos = Vec::from_iter(metrics.lines().filter(|line| line.starts_with("galera_rca_node_seqno")));
    assert_eq!(seqnos, ["galera_rca_node_seqno{node=\"node3\"} -1"]);
}

#[test]
fn single_incident_uses_singular() {
    let text = Sandbox::new()
        .run_with_input(&["follow", "-"], &read_sample_with_shutdown("tls-untrusted-ca/node3.log"))
        .text();
    assert!(text.contains(" 1 incident open"), "{text}");
}

/// Returns the log of a healthy server, and the lines of its next start, which fails.
fn healthy_then_failed() -> (Vec<u8>, Vec<u8>) {
    let log = read_sample_with_shutdown("opt-unknown-key/node3.log");
    let healthy_length = log.split_inclusive(|byte| *byte == b'\n').take(266).map(<[u8]>::len).sum();
    (log[..healthy_length].to_vec(), log[healthy_length..].to_vec())
}

/// Runs a follower with a state file over the lines that exist now.
fn follow_once(sandbox: &Sandbox) -> Vec<serde_json::Value> {
    let arguments = "follow --format ndjson --state state.json --synced-period 0 --timeout 0 error.log";
    parse_events(&run_command(sandbox.command().args(arguments.split(' '))).text())
}

#[test]
fn a_fault_that_was_rotated_during_a_restart_is_reported_once() {
    let (healthy, failed) = healthy_then_failed();
    for initial in [Some(&healthy[..]), Some(&[]), None] {
        for rotation in ["rename", "copy", "compress"] {
            let sandbox = Sandbox::new();
            if let Some(lines) = initial {
                sandbox.write("error.log", lines);
            }
            follow_once(&sandbox);
            append(&sandbox.path("error.log"), &healthy[initial.map_or(0, <[u8]>::len)..]);
            append(&sandbox.path("error.log"), &failed);
            let (log, rotated) = (sandbox.path("error.log"), sandbox.path("error.log.1"));
            match rotation {
                "rename" => fs::rename(log, rotated).expect("renamed"),
                "copy" => drop(fs::copy(log, rotated).expect("copied")),
                _ => {
                    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
                    gzip.write_all(&fs::read(log).expect("the log")).expect("compressed");
                    sandbox.write("error.log.1.gz", gzip.finish().expect("compressed"));
                }
            }
            sandbox.write("error.log", "");
            let case = format!("{rotation}, initial length {:?}", initial.map(<[u8]>::len));
            let second = follow_once(&sandbox);
            let rules: Vec<_> = events_of_type(&second, "opened").iter().map(|event| &event["rule"]).collect();
            assert_eq!(rules, ["provider-option-unknown"], "{case}: {second:#?}");
            let third = follow_once(&sandbox);
            assert!(third.iter().all(|event| event["rule"].is_null()), "{case}: {third:#?}");
        }
    }
}

#[test]
fn a_log_that_was_truncated_without_a_copy_is_a_gap() {
    let sandbox = Sandbox::new();
    sandbox.write("error.log", healthy_then_failed().0);
    follow_once(&sandbox);
    sandbox.write("error.log", "");
    assert_eq!(events_of_type(&follow_once(&sandbox), "gap").len(), 1);
    assert!(events_of_type(&follow_once(&sandbox), "gap").is_empty());
}

#[test]
fn an_outage_that_ended_during_a_restart_is_opened_and_resolved_once() {
    let sandbox = Sandbox::new();
    let (healthy, failed) = healthy_then_failed();
    let log = sandbox.write("error.log", &healthy);
    follow_once(&sandbox);
    append(&log, &failed);
    append(&log, String::from_utf8_lossy(&healthy).replace(" 7:57:", " 8:57:").as_bytes());
    let changes = |events: Vec<serde_json::Value>| -> Vec<_> {
        let alerts = events.into_iter().filter(|event| event["rule"] == "provider-option-unknown");
        alerts.map(|event| event["type"].clone()).collect()
    };
    assert_eq!(changes(follow_once(&sandbox)), ["opened", "resolved"]);
    assert!(changes(follow_once(&sandbox)).is_empty());
}

#[test]
fn a_second_follower_cannot_use_the_same_state_file() {
    let sandbox = Sandbox::new();
    sandbox.write("error.log", read_sample_with_shutdown("opt-unknown-key/node3.log"));
    std::os::unix::fs::symlink("state.json", sandbox.path("link.json")).expect("a link");
    let first = FollowProcess::start(&sandbox, &["--state", "state.json", "error.log"]);
    first.wait_for("CAUSE");
    let follow = |state| sandbox.run(&["follow", "--state", state, "--timeout", "0", "error.log"]);
    for second in [follow("state.json"), follow("link.json")] {
        assert!(second.code == 2 && second.stderr.contains("in use by another"), "{}", second.stderr);
    }
    first.stop();
    assert_eq!(follow("state.json").code, 1);
}
