//! Tests that server versions are read from logs, and that faults of mixed-version clusters, upgrades and downgrades
//! are diagnosed. The fixture logs are excerpts.

use std::fs;

use serde_json::Value;

use crate::support::{RunOutput, Sandbox, repo_root};

/// For each fixture (a directory or a single log): the rule and node of the expected first diagnosis.
const CASES: &[(&str, &str, &str)] = &[
    ("snapshot-from-an-older-donor/rsync.log", "sst-redo-log-of-older-donor", "rsync"),
    ("snapshot-from-an-older-donor/backup.log", "sst-redo-log-of-older-donor", "backup"),
    ("prepare-log-of-an-older-backup", "backup-of-older-series", "prepare"),
    ("killed-then-snapshot-across-series", "sst-backup-of-older-script", "node3"),
    ("killed-105-upgraded-to-118", "sst-backup-of-older-donor", "node3"),
    ("sst-backup-105-from-1011", "sst-backup-of-newer-donor", "node1"),
    ("older-joiner-newer-donor", "sst-info-file-of-newer-donor", "node3"),
    ("schema-change-of-a-newer-member", "schema-change-of-newer-member", "node3"),
    ("unknown-collation", "collation-of-newer-member", "node3"),
    ("versioned-table-105-and-118", "row-missing-on-older-members", "node3"),
    ("unreadable-write-set", "write-set-event-unreadable", "db1"),
    ("downgrade-of-killed-118", "downgrade-after-unclean-stop", "node1"),
    ("downgrade-118-change-buffering", "change-buffer-needed", "node1"),
    ("ok-mysqldump-1011-from-105", "ran-without-galera", "node3"),
    ("provider-path-ends-with-a-blank", "library-path-with-blank", "db1"),
    ("provider-dropped-from-packages", "library-no-longer-shipped", "db1"),
    ("donor-without-a-transfer", "donor-without-transfer", "db1"),
    ("old-arbitrator-joins", "arbitrator-of-older-generation", "garbd"),
    ("only-the-arbitrator-left", "protocol-of-arbitrator", "db1"),
    ("tc-log-fewer-engines/old.log", "recovery-engine-missing", "old"),
    ("tc-log-fewer-engines/new.log", "recovery-with-fewer-engines", "new"),
];

/// Runs `command` on copies of a fixture's logs, each passed through `change` first.
fn run_on_case(command: &[&str], case: &str, change: impl Fn(String) -> String) -> RunOutput {
    let (sandbox, path) = (Sandbox::new(), repo_root().join("tests/incidents/versions").join(case));
    let mut logs =
        fs::read_dir(&path).map_or(vec![path], |entries| entries.map(|entry| entry.expect("a file").path()).collect());
    logs.retain(|log| !log.ends_with("incident.toml"));
    let copies = logs.iter().map(|log| {
        let name = log.file_name().expect("a name").to_string_lossy();
        sandbox.write(&name, change(fs::read_to_string(log).expect("a log"))).display().to_string()
    });
    let copies: Vec<String> = copies.collect();
    sandbox.run(&command.iter().copied().chain(copies.iter().map(String::as_str)).collect::<Vec<_>>())
}

fn analyze_case(case: &str, change: impl Fn(String) -> String) -> Value {
    run_on_case(&["analyze", "--format", "json"], case, change).json()
}

/// Returns whether the rule id appears anywhere in the diagnoses, including as a folded symptom.
fn mentions_rule(document: &Value, rule: &str) -> bool {
    document["diagnoses"].to_string().contains(&format!("\"{rule}\""))
}

#[test]
fn each_case_has_the_expected_first_diagnosis() {
    for &(case, rule, node) in CASES {
        let first = &analyze_case(case, |log| log)["diagnoses"][0];
        assert_eq!((first["rule"].as_str(), first["node"].as_str()), (Some(rule), Some(node)), "{case}");
    }
}

#[test]
fn inconclusive_single_log_has_low_confidence() {
    for case in [
        "schema-change-of-a-newer-member/node3.log",
        "unknown-collation/node3.log",
        "versioned-table-105-and-118/node3.log",
        "sst-backup-105-from-1011/node1.log",
    ] {
        let first = &analyze_case(case, |log| log)["diagnoses"][0];
        assert!(first["confidence"].as_f64().is_some_and(|confidence| confidence <= 0.7), "{case}: {first}");
    }
}

#[test]
fn similar_rules_do_not_fire() {
    for (case, rule) in [
        ("snapshot-from-an-older-donor", "upgrade-after-unclean-stop"),
        ("prepare-log-of-an-older-backup", "innodb-redo-log-size-mismatch"),
        ("donor-role-long-over", "sst-donor-stopped"),
        ("unknown-collation", "server-variable-bad-value"),
        ("gave-up-then-started", "unclean-shutdown-before-start"),
        ("ok-mysqldump-1011-from-105", "runs-without-galera"),
    ] {
        assert!(!mentions_rule(&analyze_case(case, |log| log), rule), "{case}");
    }
    let stopped = |log: String| log + "2026-12-22 14:36:00 0 [Note] mariadbd: Shutdown complete\n";
    assert_eq!(analyze_case("change-buffer-line-but-synced", stopped)["verdict"], "healthy");
}

#[test]
fn version_rules_do_not_fire_within_one_series() {
    let same_series =
        |log: String| log.replace("10.5.23", "10.11.9").replace("11.8.9", "10.11.8").replace("12.3.1", "10.11.7");
    for (case, rule) in [
        ("killed-105-upgraded-to-118", "sst-backup-of-older-donor"),
        ("sst-backup-105-from-1011", "sst-backup-of-newer-donor"),
        ("schema-change-of-a-newer-member", "schema-change-of-newer-member"),
        ("versioned-table-105-and-118", "row-missing-on-older-members"),
        ("provider-dropped-from-packages", "library-no-longer-shipped"),
    ] {
        assert!(!mentions_rule(&analyze_case(case, same_series), rule), "{case}");
    }
}

#[test]
fn version_at_the_time_of_the_fault_is_used() {
    let upgraded = |log: String| {
        log + "2026-12-23 10:00:00 0 [Note] Starting MariaDB 11.8.9-MariaDB source revision b as process 7\n"
    };
    let document = analyze_case("sst-backup-105-from-1011", upgraded);
    assert!(mentions_rule(&document, "sst-backup-of-newer-donor"));
}

#[test]
fn versions_identify_the_cause_without_sst_script_output() {
    let server_only = |log: String| log.split_inclusive('\n').filter(|line| line.starts_with("2026")).collect();
    for (case, rule) in [
        ("older-joiner-newer-donor", "sst-script-of-newer-donor"),
        ("killed-105-upgraded-to-118", "sst-backup-of-older-donor"),
    ] {
        assert_eq!(analyze_case(case, server_only)["diagnoses"][0]["rule"], rule);
    }
}

#[test]
fn versions_are_reported() {
    let cluster = |case| analyze_case(case, |log| log)["cluster"].clone();
    assert_eq!(cluster("unknown-collation")["mixed"], true);
    assert_eq!(cluster("only-the-arbitrator-left")["nodes"][0]["protocols"], "5/127/127");
    assert_eq!(cluster("prepare-log-of-an-older-backup")["nodes"][0]["backup_version"], "11.8.9-MariaDB");
    let sandbox = Sandbox::new();
    let page = sandbox.path("page.html").display().to_string();
    run_on_case(&["report", "-o", &page], "unknown-collation", |log| log);
    assert!(fs::read_to_string(page).expect("a page").contains("node-2 10.5.23, node-3 11.8.9."));
    for format in ["text", "markdown"] {
        let report = run_on_case(&["analyze", "--format", format], "unknown-collation", |log| log).text();
        assert!(report.contains("The nodes run different versions"), "{format}");
    }
}

#[test]
fn donor_line_is_parsed_in_the_newer_wording() {
    let newer =
        |log: String| log.replace("Running: '", "Initiating SST/IST transfer on DONOR side (").replace("'\n", ")\n");
    assert!(run_on_case(&["timeline", "--all"], "donor-role-long-over", newer).text().contains("as donor"));
}

#[test]
fn aborted_start_is_recovered_by_the_next_start() {
    assert!(analyze_case("gave-up-then-started", |log| log)["diagnoses"][0]["in_service_since"].is_string());
}

#[test]
fn statement_of_a_remedy_matches_the_server_version() {
    for (release, by_plugin) in [("10.11.18", false), ("11.8.9", true)] {
        let failure = "2026-12-22 15:00:00 0 [Warning] WSREP: Setting parameter 'socket.ssl_reload' to '1' failed: Bad value '/etc/mysql/ssl/server-key.pem' for SSL parameter 'socket.ssl_key': 92274804: 'error:05800074:x509 certificate routines::key values mismatch'\n";
        let document = analyze_case("change-buffer-line-but-synced", |log| log.replace("10.11.18", release) + failure);
        let remedy = document["diagnoses"][0]["remedy"].to_string();
        assert!(remedy.contains("socket.ssl_reload=1"), "{remedy}");
        assert_eq!(remedy.contains("SET GLOBAL wsrep_provider_socket_ssl_reload=1"), by_plugin, "{remedy}");
    }
}
