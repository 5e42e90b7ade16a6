//! Tests that the verdict describes the cluster at the end of the logs: the state of each node, which faults have
//! recovered, which diagnosis ranks first, and that an event seen by several nodes is reported once.

use std::fs;
use std::io::Write;
#[cfg(target_os = "linux")]
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};

use crate::support::wait::TimedChild as _;
use crate::support::{RunOutput, Sandbox, read_sample, repo_root};

const START: &str = "[Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1";
const SYNCED: &str = "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)";
const SHUTDOWN: &str = "[Note] mariadbd (initiated by: unknown): Normal shutdown";
const SHUTDOWN_COMPLETE: &str = "[Note] mariadbd: Shutdown complete";
const PORT_IN_USE: &str = "[ERROR] Can't start server: Bind on TCP/IP port. Got error: 98: Address already in use";
const ABORT: &str = "[ERROR] Aborting";
const CRASH: &str = "[ERROR] mariadbd got signal 6 ;";

/// Formats `lines` as error log lines that share one timestamp. `time` is `MM-DD HH:MM:SS` in the year 2026.
fn lines_at(time: &str, lines: &[&str]) -> String {
    lines.iter().map(|line| format!("2026-{time} 0 {line}\n")).collect()
}

/// Writes the logs as `db1.log`, `db2.log` and so on, and analyzes them with one extra command-line option.
fn run(logs: &[&str], option: &str) -> RunOutput {
    let sandbox = Sandbox::new();
    for (log, number) in logs.iter().zip(1..) {
        sandbox.write(&format!("db{number}.log"), log);
    }
    sandbox.run(&[".", option, "--width=120", "--year=2026"])
}

/// Analyzes the logs of nodes `db1`, `db2` and so on, and returns the JSON document.
fn analyze_json(logs: &[&str]) -> Value {
    run(logs, "--format=json").json()
}

/// Returns a JSON array with the value of `field` from each object in `list`.
fn field_values(list: &Value, field: &str) -> Value {
    list.as_array().expect("a list").iter().map(|item| item[field].clone()).collect()
}

/// Returns the log of a server that fails to start because its port is in use, and starts successfully five minutes
/// later.
fn recovered_log() -> String {
    lines_at("10-24 08:15:00", &[START, PORT_IN_USE, ABORT]) + &lines_at("10-24 08:20:00", &[START, SYNCED])
}

#[test]
fn log_without_shutdown_is_healthy_only_if_a_peer_confirms_it() {
    for entry in fs::read_dir(repo_root().join("samples/healthy")).expect("samples") {
        let directory = entry.expect("a folder").path();
        let complete = ["node1.log", "node2.log"].map(|name| fs::read_to_string(directory.join(name)).expect("a log"));
        let truncated = complete.each_ref().map(|log| {
            let stop = log.rfind("Normal shutdown").expect("a shutdown");
            &log[..=log[..stop].rfind('\n').expect("a line")]
        });
        for (node, peer) in [(0, 1), (1, 0)] {
            assert_eq!(analyze_json(&[&complete[node]])["verdict"], "healthy", "{directory:?}");
            assert_eq!(analyze_json(&[truncated[node]])["verdict"], "unknown", "{directory:?}");
            // Node2 stops first, so node1 sees it leave. Nobody is left to report the loss of node1.
            let verdict = &analyze_json(&[truncated[node], &complete[peer]])["verdict"];
            assert_eq!(verdict, ["unknown", "healthy"][node], "{directory:?} {node}");
        }
        // With both logs truncated, node1 may outlive every peer that could confirm it is alive. Node2 never does.
        assert_eq!(analyze_json(&truncated)["now"][1]["alive"], "peer", "{directory:?}");
        let text = run(&[truncated[0]], "--brief").text();
        assert!(text.starts_with("INFO      No errors found, but node2 and node3 left the cluster\n"), "{text}");
        assert!(text.contains(" node1: Synced at the end of the log\n"), "{text}");
        assert!(text.contains("\nNOTE      The logs cannot confirm that node1 is still running."), "{text}");
        assert!(!text.contains("killed") && !text.contains("HEALTHY"), "{text}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn server_process_with_the_log_open_proves_liveness() {
    let sandbox = Sandbox::new();
    let log = sandbox.write("db1.log", lines_at("11-24 08:00:00", &[START, SYNCED]));
    fs::copy(&log, sandbox.path("copy.log")).expect("a copy");
    std::os::unix::fs::symlink("/bin/sh", sandbox.path("mariadbd")).expect("a link");
    let mut server = Command::new(sandbox.path("mariadbd"));
    server.current_dir(sandbox.path("")).stdin(Stdio::piped());
    let mut server = server.stderr(fs::File::options().append(true).open(log).expect("the log")).spawn().expect("sh");
    let analyze = |name| sandbox.run(&[name, "--format=json"]).json();
    let (original, copy) = (analyze("db1.log"), analyze("copy.log"));
    server.timed_wait().expect("the shell exits when its stdin is closed");
    assert_eq!(
        json!([original["verdict"], original["now"][0]["alive"], copy["verdict"]]),
        json!(["healthy", "process", "unknown"])
    );
    assert_eq!(analyze("db1.log")["verdict"], "unknown");
}

#[test]
fn growing_log_proves_liveness() {
    let sandbox = Sandbox::new();
    let now = || chrono::Utc::now().format("%F %T");
    let log = sandbox.write("db1.log", format!("{} 0 {SYNCED}\n", now()));
    let mut log = fs::File::options().append(true).open(log).expect("the log");
    let document = std::thread::scope(|scope| {
        let reader = scope.spawn(|| sandbox.run(&["db1.log", "--format=json"]).json());
        while !reader.is_finished() {
            log.write_all(format!("{} 0 [Note] at work\n", now()).as_bytes()).expect("a line");
            std::thread::sleep(Duration::from_millis(10));
        }
        reader.join().expect("an answer")
    });
    assert_eq!(json!([document["verdict"], document["now"][0]["alive"]]), json!(["healthy", "growing-log"]));
}

#[test]
fn shutdown_is_reported_with_its_initiator() {
    let by_root = SHUTDOWN.replace("unknown", "root[root] @ localhost []");
    let systemd = "Nov 24 08:15:52 db1 systemd[1]: Stopping MariaDB 10.11.19 database server...\n";
    let probe = lines_at("11-24 08:15:51", &["[Note] Container mariadb failed liveness probe, will be restarted"]);
    for (before, stop, initiator) in [
        ("", SHUTDOWN, "signal"),
        ("", &by_root, "operator"),
        (systemd, SHUTDOWN, "systemd"),
        (&probe, SHUTDOWN, "probe"),
    ] {
        let log = lines_at("11-24 08:00:00", &[START, SYNCED])
            + before
            + &lines_at("11-24 08:15:52", &[stop, SHUTDOWN_COMPLETE]);
        let log = log.replace("2026-", "Nov 24 08:15:52 db1 mariadbd[1]: 2026-");
        let node = &analyze_json(&[&log])["now"][0];
        assert_eq!(
            json!([node["state"], node["stopped_by"], node["since"]]),
            json!(["stopped", initiator, "2026-11-24T08:15:52"])
        );
        let text = run(&[&log], "--brief").text();
        assert!(
            initiator == "probe"
                || text.starts_with("STOPPED   No errors found; db1 was shut down cleanly at 08:15:52"),
            "{text}"
        );
    }
}

#[test]
fn recovered_fault_is_a_warning_and_shutdown_is_not_recovery() {
    let stop = lines_at("11-24 08:00:00", &[SHUTDOWN, SHUTDOWN_COMPLETE]);
    for (log, is_in_service) in [(recovered_log(), true), (recovered_log() + &stop, false)] {
        let output = run(&[&log], "--format=json");
        assert_eq!(
            json!([output.json()["verdict"], output.json()["recovered"], output.code]),
            json!(["warning", is_in_service, 0])
        );
        assert_eq!(run(&[&log], "--fail-on=warning").code, 1);
    }
    let never_synced =
        lines_at("10-24 08:15:00", &[START, PORT_IN_USE, ABORT]) + &lines_at("10-24 08:20:00", &[START]) + &stop;
    let output = run(&[&never_synced], "--format=json");
    assert_eq!(
        json!([output.json()["verdict"], output.json()["recovered"], output.code]),
        json!(["failure", false, 1])
    );
}

#[test]
fn second_cluster_or_surviving_donor_is_not_recovery() {
    for logs in ["second-cluster-bootstrapped", "sst-user-missing", "tls-untrusted-ca/node1.log"] {
        let document = Sandbox::new().run_at_root(&[&format!("samples/{logs}"), "--format=json"]).json();
        assert_eq!(document["verdict"], "failure", "{logs}");
    }
}

#[test]
fn newest_open_incident_ranks_first() {
    let recent_crash = recovered_log() + &lines_at("11-24 08:18:11", &[CRASH]);
    assert_eq!(analyze_json(&[&recent_crash])["diagnoses"][0]["rule"], "crash-signal-6");
    assert!(run(&[&recent_crash], "--full").text().contains("2026-10-24 08:15:00"));
    assert!(!run(&[&recent_crash], "--brief").text().contains("[resolved]"), "it is no part of this incident");
    // It also ranks above an older, unresolved incident with higher confidence.
    let old = lines_at("10-24 08:15:00", &[START, PORT_IN_USE, ABORT]);
    let crash = lines_at("10-01 08:00:00", &[START, SYNCED]) + &lines_at("11-24 08:18:11", &[CRASH]);
    assert_eq!(field_values(&analyze_json(&[&old, &crash])["diagnoses"], "node"), json!(["db2", "db1"]));
    // A recurring fault cites the lines of its latest occurrence.
    let recurring =
        recovered_log() + &lines_at("11-24 08:00:00", &[SHUTDOWN, SHUTDOWN_COMPLETE, START, PORT_IN_USE, ABORT]);
    assert_eq!(analyze_json(&[&recurring])["diagnoses"][0]["evidence"][0]["time"], "2026-11-24T08:00:00");
}

#[test]
fn generic_abort_never_ranks_above_the_preceding_error() {
    let failed_starts =
        lines_at("11-24 08:15:00", &[START, PORT_IN_USE, ABORT]) + &lines_at("11-24 09:15:00", &[START, ABORT]);
    assert_eq!(analyze_json(&[&failed_starts])["diagnoses"][1]["rule"], "server-aborting");
    for error in ["-22 (Invalid argument)", "-125 (Operation canceled)", "-255 (Unknown error 255)"] {
        let failed = format!("[Warning] WSREP: 1.0 (db2): State transfer to 0.0 (db1) failed: {error}");
        let log = lines_at("11-24 08:15:00", &[&failed, "[Note] WSREP: mysqld: Terminated."]);
        assert_eq!(analyze_json(&[&log])["diagnoses"][0]["evidence"][0]["line"], 1, "{error}");
    }
}

#[test]
fn simultaneous_server_deaths_are_one_diagnosis() {
    let killed_log = |name: &str, time: &str| {
        let last = format!("[Note] the last word of {name}");
        lines_at("11-24 07:00:00", &[START]) + &lines_at(time, &[SYNCED, &last]) + &lines_at("11-24 09:00:00", &[START])
    };
    let [db1, db2, db3] = ["one", "two", "three"].map(|name| killed_log(name, "11-24 08:00:00"));
    let diagnoses = &analyze_json(&[&db1, &db2, &db3])["diagnoses"];
    assert_eq!(
        field_values(diagnoses, "title"),
        json!(["db1, db2 and db3 died simultaneously: power loss, host failure or manual kill"])
    );
    let text = run(&[&db1], "--brief").text();
    assert!(text.contains("(db1.log:3)"), "{text}");
    let apart = analyze_json(&[&db1, &killed_log("two", "11-24 08:02:00")]);
    assert_eq!(field_values(&apart["diagnoses"], "node"), json!(["db1", "db2"]));
}

#[test]
fn only_identical_faults_are_merged_across_nodes() {
    let unknown_variable_log =
        |time, option| lines_at(time, &[START, &format!("[ERROR] mariadbd: unknown variable '{option}=1'"), ABORT]);
    let logs = [
        unknown_variable_log("11-24 08:00:00", "abc"),
        unknown_variable_log("11-24 08:00:01", "abc"),
        unknown_variable_log("11-24 08:00:02", "xyz"),
    ];
    assert_eq!(
        field_values(&analyze_json(&logs.each_ref().map(String::as_str))["diagnoses"], "node"),
        json!(["db1, db2", "db3"])
    );
}

#[test]
fn every_output_format_reports_node_states() {
    let sandbox = Sandbox::new();
    let log = read_sample("tls-untrusted-ca/node3.log");
    let node_state = "node3: down since 07:48:39 (startup failed)";
    for (arguments, expected) in [
        (&["--brief"][..], node_state),
        (&["--full"], node_state),
        (&["--format=markdown"], node_state),
        (&["--format=ndjson"], "\"aborted\""),
        (&["follow", "-"], node_state),
        (&["follow", "-", "--format=ndjson"], "\"aborted\""),
    ] {
        let text = sandbox.run_with_input(arguments, &log).text();
        assert!(text.contains(expected), "{arguments:?}: {text}");
    }
    sandbox.write("node3.log", log);
    sandbox.run(&["report", "--redact=off", "-o", "page.html", "node3.log"]);
    assert!(fs::read_to_string(sandbox.path("page.html")).expect("a page").contains(node_state));
}

#[test]
fn node_that_missed_a_peer_death_does_not_confirm_liveness() {
    let view = "[Note] WSREP: view(view_id(PRIM,b63c1f5a-9f1a,4) memb {\n\tb63c1f5a-9f1a,0\n} joined {\n} left {\n} partitioned {\n})";
    let [db1, db2, db3] = ["00", "01", "02"].map(|second| {
        lines_at(&format!("11-24 07:00:{second}"), &[START]) + &lines_at("11-24 08:00:00", &[view, SYNCED])
    });
    let db1 = db1 + &lines_at("11-24 09:00:00", &[START]);
    assert_eq!(
        field_values(&analyze_json(&[&db1, &db2, &db3])["now"], "state"),
        json!(["joining", "unknown", "unknown"])
    );
}

#[test]
fn peer_logs_show_that_a_silent_node_was_killed() {
    let logs = [1, 2, 3]
        .map(|node| String::from_utf8(read_sample(&format!("kill9-one-restart/node{node}.log"))).expect("text"));
    let before_restart = logs.each_ref().map(|log| {
        &log[..["56", "57"]
            .iter()
            .find_map(|second| log.find(&format!("2026-11-24  8:03:{second}")))
            .expect("the restart")]
    });
    let document = analyze_json(&before_restart);
    // The survivors' logs end right after the view change, so they cannot vouch for each other.
    assert_eq!(field_values(&document["now"], "state"), json!(["unknown", "unknown", "killed"]));
    assert_eq!(field_values(&document["now"], "last_state"), json!(["synced", "synced", null]));
    assert_eq!(analyze_json(&before_restart[..2])["now"][2]["state"], "unreachable");
    // The peers' logs alone also show that the node rejoined.
    assert_eq!(analyze_json(&[&logs[0], &logs[1]])["recovered"], true);
}

#[test]
fn log_of_the_killed_node_shows_all_nodes_last_serving() {
    let log = String::from_utf8(read_sample("kill9-one-restart/node3.log")).expect("text");
    let document = analyze_json(&[&log[..log.find("2026-11-24  8:03:56").expect("the restart")]]);
    assert_eq!(field_values(&document["now"], "last_state"), json!(["synced", "synced", "synced"]));
}

/// Returns the three logs of the sample in which node3 is killed at 8:03:47, truncated after 8:03:`second`.
fn kill_sample_until(second: u32) -> [String; 3] {
    [1, 2, 3].map(|node| {
        let log = String::from_utf8(read_sample(&format!("kill9-one-restart/node{node}.log"))).expect("text");
        let later = (second + 1..60).find_map(|second| log.find(&format!("2026-11-24  8:03:{second}")));
        log[..later.expect("later lines")].to_owned()
    })
}

/// Formats a primary view with one member and one partitioned node, both given as short UUIDs.
fn view(member: &str, partitioned: &str) -> String {
    format!(
        "[Note] WSREP: view(view_id(PRIM,{member},9) memb {{\n\t{member},0\n}} joined {{\n}} left {{\n}} partitioned {{\n\t{partitioned},0\n}})"
    )
}

#[test]
fn unreachable_node_is_not_reported_as_serving() {
    let document = analyze_json(&kill_sample_until(49).each_ref().map(String::as_str));
    assert_eq!(field_values(&document["now"], "state"), json!(["synced", "synced", "unknown"]));
}

#[test]
fn dropped_node_stays_lost_until_it_logs_its_own_view() {
    let [node1, node2, node3] = kill_sample_until(55);
    let state =
        |appended: String| analyze_json(&[&node1, &node2, &(node3.clone() + &appended)])["now"][2]["state"].clone();
    assert_eq!(state(lines_at("11-24 08:03:55", &["[Note] awake again"])), "unreachable");
    assert_ne!(state(lines_at("11-24 08:03:52", &[&view("8e1cfbbc-88c2", "8b4fb202-ac86")])), "unreachable");
}

#[test]
fn node_that_leaves_soon_after_a_peer_dies_is_not_lost() {
    let [node1, ..] = kill_sample_until(55);
    let log = node1 + &lines_at("11-24 08:03:58", &[&view("8afb33db-b2a6", "8b4fb202-ac86")]);
    assert_eq!(field_values(&analyze_json(&[&log])["now"], "state"), json!(["unknown", "disconnected", "unreachable"]));
}

#[test]
fn old_fault_does_not_hide_how_the_log_ends() {
    for (last_lines, headline) in [
        (&[SHUTDOWN, SHUTDOWN_COMPLETE][..], "STOPPED   No new errors found; db1 was shut down cleanly at 08:00:00"),
        (
            &[SHUTDOWN, SHUTDOWN_COMPLETE, START],
            "WARNING   No new errors found; db1 was still joining at the end of the log",
        ),
    ] {
        let text = run(&[&(recovered_log() + &lines_at("11-24 08:00:00", last_lines))], "--brief").text();
        assert!(text.starts_with(headline) && text.contains("ALSO      2026-10-24 08:15:00 [resolved] "), "{text}");
    }
    for log in [recovered_log(), recovered_log() + &lines_at("11-24 08:00:00", &["[Note] at work"])] {
        let text = run(&[&log], "--brief").text();
        assert!(
            text.starts_with("RECOVERED") && text.contains("The logs cannot confirm that db1 is still running."),
            "{text}"
        );
    }
}

#[test]
fn brief_output_describes_each_node_correctly() {
    let port_in_use_log = |time| lines_at(time, &[START, PORT_IN_USE, ABORT]);
    let killed_log = |start| {
        lines_at(start, &[START]) + &lines_at("11-24 08:00:00", &[SYNCED]) + &lines_at("11-24 09:00:00", &[START])
    };
    let failed = "[ERROR] WSREP: Application state transfer failed. This is unrecoverable condition, restart required.";
    for (logs, expected) in [
        (
            vec![port_in_use_log("11-24 03:00:00"), port_in_use_log("11-24 08:00:00")],
            "db1: down since 03:00:00 or earlier (startup failed)\n          db2: down since 08",
        ),
        (vec![killed_log("11-24 07:00:00"), killed_log("11-24 07:00:01")], "On db1, db2: sudo journalctl --list-boots"),
        (vec![lines_at("11-24 08:00:00", &[START])], "db1 was still joining"),
        (vec![lines_at("11-24 08:00:00", &[START, failed])], "db1: down since 08:00:00 or earlier (startup failed)"),
        (vec![lines_at("11-24 08:00:00", &[START, SYNCED, ABORT])], "db1: down since 08:00:00 (aborted)"),
        (vec!["2026-11-24 08:14:19.100  INFO: Shifting JOINED -> SYNCED (TO: 5)\n".to_owned()], "pgrep -a garbd"),
    ] {
        let text = run(&logs.iter().map(String::as_str).collect::<Vec<_>>(), "--brief").text();
        assert!(text.contains(expected), "{text}");
    }
}

/// Formats server lines as `journalctl -o short-iso` prints them on the host db1.
fn in_journal(time: &str, lines: &[&str]) -> String {
    let prefix = format!("2026-{}+0000 db1 mariadbd[812]:", time.replace(' ', "T"));
    lines_at(time, lines).lines().map(|line| format!("{prefix} {line}\n")).collect()
}

fn suppression_notice(unit: &str) -> String {
    format!("2026-11-24T08:05:00+0000 db1 systemd-journald[18]: Suppressed 22580 messages from {unit}\n")
}

#[test]
fn lines_dropped_by_journald_hide_the_state_until_the_next_state_change() {
    let synced = in_journal("11-24 08:00:00", &[START, SYNCED]);
    for unit in ["mariadb.service", "mysql@bootstrap.service", "/system.slice/mariadb.service"] {
        let log = synced.clone() + &suppression_notice(unit);
        let document = analyze_json(&[&log]);
        assert_eq!(json!([document["verdict"], document["now"][0]["suppressed_lines"]]), json!(["unknown", 22580]));
        let missing = &document["missing_evidence"][0];
        assert_eq!(missing["what"], "another log of db1, such as a syslog file");
        assert_eq!(missing["why"], "journald's rate limit suppressed 22580 lines before 2026-11-24 08:05:00");
        let text = run(&[&log], "--brief").text();
        assert!(text.contains("suppressed 22580") && !text.contains("killed"), "{text}");
    }
    let other_unit = synced.clone() + &suppression_notice("mysqld_exporter.service");
    assert!(analyze_json(&[&other_unit])["now"][0]["suppressed_lines"].is_null());

    let gap = synced + &suppression_notice("mariadb.service");
    let synced_again = gap.clone() + &in_journal("11-24 08:06:00", &[SYNCED]);
    assert_eq!(analyze_json(&[&synced_again])["now"][0]["last_state"], "synced");
    // The shutdown may be among the dropped lines.
    let restarted = gap.clone() + &in_journal("11-24 08:06:00", &[START, SYNCED]);
    assert_eq!(analyze_json(&[&restarted])["diagnoses"], json!([]));
    let followed = Sandbox::new().run_with_input(&["follow", "--format=ndjson", "-"], gap.as_bytes()).text();
    assert_eq!(followed.matches(r#""type":"gap""#).count(), 1, "{followed}");
}

#[cfg(target_os = "linux")]
#[test]
fn a_running_process_does_not_prove_the_last_state_in_a_journal() {
    let sandbox = Sandbox::new();
    std::os::unix::fs::symlink("/bin/sh", sandbox.path("mariadbd")).expect("a link");
    let mut server = Command::new(sandbox.path("mariadbd"));
    let mut server = server.current_dir(sandbox.path("")).stdin(Stdio::piped()).spawn().expect("sh");
    let host = fs::read_to_string("/proc/sys/kernel/hostname").expect("a host name");
    let start = START.replace("process 1", &format!("process {}", server.id()));
    sandbox.write("db1.log", in_journal("11-24 08:00:00", &[&start, SYNCED]).replace("db1", host.trim()));
    let document = sandbox.run(&["db1.log", "--format=json"]).json();
    server.timed_wait().expect("it ends with its input");
    let node = &document["now"][0];
    assert_eq!(json!([document["verdict"], node["state"], node["alive"]]), json!(["unknown", "unknown", "process"]));
    assert!(node["run"].as_str().is_some_and(|command| command.contains("wsrep_local_state_comment")));
}
