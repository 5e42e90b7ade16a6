//! Tests log excerpts of the kind that users submit. Each must get the right diagnosis, and lose it when the decisive
//! evidence is changed.

use crate::support::incidents::{incident, read_incident};
use crate::support::{Sandbox, analyze_as};

/// File names that do not reveal a node name.
const FILES: [&str; 2] = ["one.log", "two.log"];

fn diagnosed_rules(logs: &[&str]) -> Vec<String> {
    let document = analyze_as(&FILES, logs);
    let diagnoses = document["diagnoses"].as_array().expect("a list");
    diagnoses.iter().map(|diagnosis| diagnosis["rule"].as_str().expect("an id").to_owned()).collect()
}

fn first_lines(text: &str, count: usize) -> String {
    text.split_inclusive('\n').take(count).collect()
}

#[test]
fn true_cause_ranks_first_with_captured_values() {
    for (path, rule, expected) in [
        ("endless-connect-failures/refused.log", "connects-refused-without-end", "not connected"),
        ("endless-connect-failures/no-route.log", "connects-unroutable-without-end", "firewall"),
        ("login-probe-refused/db1.log", "probe-login-refused", "user root"),
        ("stop-without-end/db1.log", "stop-waits-for-peer", "10.0.0.2"),
        ("stop-during-transfer/db2.log", "joiner-left-unfinished", "incomplete"),
        ("vote-lost-without-answers/db2.log", "vote-row-missing", "seqno 4661"),
        ("vote-record-of-others/db4.log", "vote-of-others", "4f1a549f113b:9001"),
        ("joiner-gives-up/db1.log", "sst-donor-gave-up", "db2"),
        ("joiner-vanished/db1.log", "joiner-vanished", "10.0.0.3"),
        ("joiner-aborts-after-donor-left/db1.log", "joiner-aborted-after-member-left", "donor"),
        ("nobody-is-primary/db1.log", "nobody-is-primary", "bootstrapped"),
        ("ordered-stop/crash.log", "crash-during-stop", "signal 11"),
        ("old-fault-above-tonight/db3.log", "crash-signal-6", "signal 6"),
    ] {
        let first = &analyze_as(&FILES, &[&read_incident(path)])["diagnoses"][0];
        assert_eq!(first["rule"], rule, "{path}");
        assert!(first["cause"].to_string().contains(expected), "{path}: {}", first["cause"]);
    }
}

#[test]
fn diagnosis_disappears_without_its_evidence() {
    for (path, evidence, replacement) in [
        ("login-probe-refused/db1.log", "by: unknown", "by: root[root] @ localhost []"),
        ("stop-without-end/db1.log", "WSREP: Applier thread exiting ret: 0 thd: 23", "mariadbd: Shutdown complete"),
        ("stop-during-transfer/db2.log", "JOINER", "SYNCED"),
        ("vote-lost-without-answers/db2.log", "0000000000000000", "4c1d8a0be7f23956"),
        ("joiner-vanished/db1.log", "10.0.0.3:4567", "10.0.0.2:4567"),
        ("joiner-aborts-after-donor-left/db1.log", "10:18:55", "10:16:00"),
        ("nobody-is-primary/db1.log", "\tbbbb2222-968d,0\n", ""),
        ("ordered-stop/crash.log", "Normal shutdown", "other words"),
    ] {
        let log = read_incident(path);
        assert!(
            !diagnosed_rules(&[&log.replace(evidence, replacement)]).contains(&diagnosed_rules(&[&log])[0]),
            "{path}"
        );
    }
}

#[test]
fn routine_events_are_not_faults() {
    let refused = read_incident("endless-connect-failures/refused.log");
    for log in [
        read_incident("ordered-stop/stop.log"),
        first_lines(&refused, 7),
        format!("{refused}2026-11-02 10:16:00 0 [Note] WSREP: Member 0.0 (db1) synced with group.\n"),
        first_lines(&read_incident("login-probe-refused/db1.log"), 6),
    ] {
        // The verdict is neither a warning nor a failure. It is not healthy either, because each log ends without a
        // completed shutdown.
        assert_eq!(analyze_as(&FILES, &[&log])["verdict"], "unknown", "{log}");
    }
}

#[test]
fn two_nodes_bootstrapping_same_cluster_name_are_a_fault() {
    let (db1, db2) =
        (read_incident("every-pod-its-own-cluster/db1.log"), read_incident("every-pod-its-own-cluster/db2.log"));
    assert_eq!(diagnosed_rules(&[&db1, &db2]), ["each-node-its-own-cluster"]);
    assert!(diagnosed_rules(&[&db1, &db2.replace("'galera'", "'other'")]).is_empty());
    assert!(diagnosed_rules(&[&db1, &db2.replace("db2", "db1")]).is_empty());

    // In other cases, different primary views at the same time mean that the logs belong to separate clusters.
    let later = "2026-11-24  9:00:00 2 [Note] WSREP: New cluster view: global state: \
                 d1111111-e7d9-11f1-b1f2-4f1a549f113b:18, view# 1: Primary, number of nodes: 1, my index: 0, \
                 protocol version 3\n";
    let document = analyze_as(&FILES, &[&(db1 + later), &(db2 + &later.replace("d1111111", "d2222222"))]);
    assert_eq!(document["diagnoses"][0]["rule"], "each-node-its-own-cluster");
    assert!(!document["missing_evidence"].to_string().contains("another cluster"));
}

#[test]
fn donor_log_shows_outcome_of_joiner() {
    let (donor, joiner) =
        (read_incident("transfer-told-by-the-donor/donor.log"), read_incident("transfer-told-by-the-donor/joiner.log"));
    assert_eq!(analyze_as(&FILES, &[&donor, &joiner])["verdict"], "healthy");
    assert_eq!(analyze_as(&FILES, &[&donor.replace("(db2) synced", "(db3) synced"), &joiner])["verdict"], "unknown");
    let joiner_only = analyze_as(&FILES, &[&joiner]);
    assert_eq!(joiner_only["verdict"], "unknown");
    assert!(joiner_only["missing_evidence"].to_string().contains("that it received from db1"));
}

#[test]
fn values_in_the_log_are_not_requested() {
    let excerpt = |name| read_incident(&format!("known-values-asked-for/{name}.log"));
    assert!(analyze_as(&FILES, &[&excerpt("peer-address")]).to_string().contains("10.0.0.1 4567"));
    assert_eq!(analyze_as(&FILES, &[&excerpt("own-name")])["diagnoses"][0]["node"], "db2");
    let sandbox = Sandbox::new();
    for file in ["syslog.log", "galera-1.log"] {
        sandbox.write(file, excerpt("syslog"));
        assert_eq!(sandbox.run(&["--format", "json", file]).json()["diagnoses"][0]["node"], "db2");
    }
}

#[test]
fn explain_draws_no_conclusion_that_needs_several_lines() {
    let text = Sandbox::new().run(&["explain", "--full", include_str!("../explain/single-lines.txt")]).text();
    let concludes = |line: &str| ["CRITICAL", "ERROR", "HARMLESS"].iter().any(|mark| line.starts_with(mark));
    assert!(!text.lines().any(concludes) && text.contains("NEEDS"), "{text}");
    let crash = Sandbox::new().run(&["explain", "--full", "261008  5:32:35 [ERROR] mariadbd got signal 11 ;"]).text();
    assert!(crash.contains("CRITICAL  The server crashed with signal 11"), "{crash}");
}

#[test]
fn each_suggested_line_contains_all_corrections() {
    let (sandbox, file) = (Sandbox::new(), include_str!("../check/several-fixes.cnf"));
    let suggested_lines = |text: &str| -> Vec<String> {
        sandbox.write("my.cnf", text);
        let answer = sandbox.run(&["check", "my.cnf"]).text();
        answer
            .lines()
            .map(str::trim)
            .filter(|line| line.starts_with("wsrep_provider_options = \"") && line.ends_with('"'))
            .map(str::to_owned)
            .collect()
    };
    let mut lines = suggested_lines(file);
    lines.dedup();
    let [corrected, with_advice] = lines.as_slice() else { panic!("{lines:?}") };
    assert_eq!(corrected.replace("128M", "2G"), *with_advice);
    assert_eq!(suggested_lines(&format!("{}{with_advice}\n", first_lines(file, 12))), Vec::<String>::new());
}

/// Returns the exit status and the first screen for an incident, with line breaks removed.
fn first_screen(case: &str) -> (i32, String) {
    let output = Sandbox::new().run_at_root(&["--brief", &incident(case)]);
    (output.code, output.text().split_whitespace().collect::<Vec<_>>().join(" "))
}

#[test]
fn first_screen_states_what_the_logs_prove() {
    // Each row has a case, its exit status, a text that must appear and a text that must not.
    for (case, code, expected, wrong) in [
        ("agent-log-beside-the-server-log", 1, "promote operation timed out on db2", "Cannot assess"),
        ("agent-log-beside-the-server-log", 1, "db2: joining", "may have died"),
        ("allowlist-one-refusal", 1, "10.7.0.13 is not in its allowlist", "firewall"),
        ("allowlist-one-refusal/db1.log", 0, "rejected a connection from 10.7.0.13", "firewall"),
        ("damaged-write-set-from-the-donor", 1, "The donor db1 sent a corrupt write-set", "ALSO"),
        ("first-start-before-system-tables", 0, "No errors found", "ALSO"),
        ("host-in-the-journal", 1, "sql-b: The write-set cache is corrupt", "(no log)"),
        ("post-processing-server", 0, "shop-pxc-2 was still joining", "bootstrap"),
        ("post-processing-server", 0, "after 2026-12-05 07:33:52: it ends", "07:33:52.2"),
        ("post-processing-server", 0, "applying the SST data that it received", "starting or joining"),
        ("post-processing-server", 0, "Starting the MySQL server used for post-processing", "not yet SYNCED"),
        ("post-processing-server", 0, "joining since 07:30:02", "since 07:33"),
        ("rsync-cannot-create-files", 1, "the joiner db2 cannot create files", "interrupted"),
        ("signal-while-preparing", 1, "db3 was stopped by a signal while preparing", "exit code unknown"),
        ("strict-mode-warning-no-key", 0, "Add a primary key to shop.visit_log", "killed"),
        ("synced-at-the-end", 0, "No problems found; db2 was Synced", "killed"),
    ] {
        let (actual_code, screen) = first_screen(case);
        assert!(screen.contains(expected) && !screen.contains(wrong), "{case}: {screen}");
        assert_eq!(actual_code, code, "{case}");
    }
}

#[test]
fn agent_log_of_another_host_is_not_the_log_of_a_peer() {
    let sandbox = Sandbox::new();
    sandbox.write("db2.log", read_incident("agent-log-beside-the-server-log/db2.log"));
    let agent_log = read_incident("agent-log-beside-the-server-log/pacemaker.log");
    sandbox.write("pacemaker.log", agent_log.replace("db2", "db1"));
    let report = sandbox.run(&["--format=json", "db2.log", "pacemaker.log"]).text();
    assert!(report.contains("pacemaker-start-timed-out") && !report.contains("may have died"), "{report}");
}

#[test]
fn symptom_is_reported_with_its_possible_causes_and_the_deciding_log() {
    let (_, screen) = first_screen("transfer-failed-without-the-donor-log");
    for expected in ["(symptom only)", "POSSIBLE - ", "MISSING Provide the error log of db2"] {
        assert!(screen.contains(expected), "{expected}: {screen}");
    }
}
