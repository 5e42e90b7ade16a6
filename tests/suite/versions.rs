//! Releases as facts, and what goes wrong where they meet. The logs in `tests/versions` are excerpts.

use std::fs;

use serde_json::Value;

use crate::support::{Ran, Sandbox, root};

/// A folder or a log, the first diagnosis, and its node.
const FIRST: &[(&str, &str, &str)] = &[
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

/// Runs a command on the logs of a case, each changed first.
fn ran(command: &[&str], case: &str, change: impl Fn(String) -> String) -> Ran {
    let (sandbox, path) = (Sandbox::new(), root().join("tests/versions").join(case));
    let logs = fs::read_dir(&path).map_or(vec![path], |all| all.map(|one| one.expect("a file").path()).collect());
    let copies = logs.iter().map(|log| {
        let name = log.file_name().expect("a name").to_string_lossy();
        sandbox.write(&name, change(fs::read_to_string(log).expect("a log"))).display().to_string()
    });
    let copies: Vec<String> = copies.collect();
    sandbox.run(&command.iter().copied().chain(copies.iter().map(String::as_str)).collect::<Vec<_>>())
}

fn judged(case: &str, change: impl Fn(String) -> String) -> Value {
    ran(&["analyze", "--format", "json"], case, change).json()
}

fn tells(document: &Value, rule: &str) -> bool {
    document["diagnoses"].to_string().contains(&format!("\"{rule}\""))
}

#[test]
fn each_fault_is_named_by_its_mechanism() {
    for &(case, rule, node) in FIRST {
        let first = &judged(case, |log| log)["diagnoses"][0];
        assert_eq!((first["rule"].as_str(), first["node"].as_str()), (Some(rule), Some(node)), "{case}");
    }
}

#[test]
fn one_log_that_cannot_tell_the_cause_is_not_sure() {
    for case in [
        "schema-change-of-a-newer-member/node3.log",
        "unknown-collation/node3.log",
        "versioned-table-105-and-118/node3.log",
        "sst-backup-105-from-1011/node1.log",
    ] {
        let first = &judged(case, |log| log)["diagnoses"][0];
        assert!(first["confidence"].as_f64().is_some_and(|sure| sure <= 0.7), "{case}: {first}");
    }
}

#[test]
fn what_did_not_happen_is_not_told() {
    for (case, rule) in [
        ("snapshot-from-an-older-donor", "upgrade-after-unclean-stop"),
        ("prepare-log-of-an-older-backup", "innodb-redo-log-size-mismatch"),
        ("donor-role-long-over", "sst-donor-stopped"),
        ("unknown-collation", "server-variable-bad-value"),
        ("gave-up-then-started", "unclean-shutdown-before-start"),
        ("ok-mysqldump-1011-from-105", "runs-without-galera"),
    ] {
        assert!(!tells(&judged(case, |log| log), rule), "{case}");
    }
    let stopped = |log: String| log + "2026-12-22 14:36:00 0 [Note] mariadbd: Shutdown complete\n";
    assert_eq!(judged("change-buffer-line-but-synced", stopped)["verdict"], "healthy");
}

#[test]
fn among_equals_the_releases_are_not_blamed() {
    let equal =
        |log: String| log.replace("10.5.23", "10.11.9").replace("11.8.9", "10.11.8").replace("12.3.1", "10.11.7");
    for (case, rule) in [
        ("killed-105-upgraded-to-118", "sst-backup-of-older-donor"),
        ("sst-backup-105-from-1011", "sst-backup-of-newer-donor"),
        ("schema-change-of-a-newer-member", "schema-change-of-newer-member"),
        ("versioned-table-105-and-118", "row-missing-on-older-members"),
        ("provider-dropped-from-packages", "library-no-longer-shipped"),
    ] {
        assert!(!tells(&judged(case, equal), rule), "{case}");
    }
}

#[test]
fn the_release_of_that_time_counts() {
    let upgraded = |log: String| {
        log + "2026-12-23 10:00:00 0 [Note] Starting MariaDB 11.8.9-MariaDB source revision b as process 7\n"
    };
    let document = judged("sst-backup-105-from-1011", upgraded);
    assert!(tells(&document, "sst-backup-of-newer-donor"));
}

#[test]
fn the_releases_tell_it_where_the_script_writes_elsewhere() {
    let server_only = |log: String| log.split_inclusive('\n').filter(|line| line.starts_with("2026")).collect();
    for (case, rule) in [
        ("older-joiner-newer-donor", "sst-script-of-newer-donor"),
        ("killed-105-upgraded-to-118", "sst-backup-of-older-donor"),
    ] {
        assert_eq!(judged(case, server_only)["diagnoses"][0]["rule"], rule);
    }
}

#[test]
fn versions_are_told() {
    let cluster = |case| judged(case, |log| log)["cluster"].clone();
    assert_eq!(cluster("unknown-collation")["mixed"], true);
    assert_eq!(cluster("only-the-arbitrator-left")["nodes"][0]["protocols"], "5/127/127");
    assert_eq!(cluster("prepare-log-of-an-older-backup")["nodes"][0]["backup_version"], "11.8.9-MariaDB");
    let sandbox = Sandbox::new();
    let page = sandbox.path("page.html").display().to_string();
    ran(&["report", "-o", &page], "unknown-collation", |log| log);
    assert!(fs::read_to_string(page).expect("a page").contains("node2 10.5.23, node3 11.8.9."));
    for format in ["text", "markdown"] {
        let report = ran(&["analyze", "--format", format], "unknown-collation", |log| log).text();
        assert!(report.contains("The releases are mixed"), "{format}");
    }
}

#[test]
fn the_donor_line_is_read_in_both_wordings() {
    let newer =
        |log: String| log.replace("Running: '", "Initiating SST/IST transfer on DONOR side (").replace("'\n", ")\n");
    assert!(ran(&["timeline"], "donor-role-long-over", newer).text().contains("as donor"));
}

#[test]
fn a_start_that_gave_up_is_over_with_the_next() {
    assert!(judged("gave-up-then-started", |log| log)["diagnoses"][0]["in_service_since"].is_string());
}

#[test]
fn the_emergency_command_fits_the_server() {
    for (release, by_plugin) in [("10.11.18", false), ("11.8.9", true)] {
        let lost = "2026-12-22 15:00:00 0 [Note] WSREP: view(view_id(NON_PRIM,aaaa1111-9ddf,6) memb {\n";
        let document = judged("change-buffer-line-but-synced", |log| log.replace("10.11.18", release) + lost);
        let remedy = document["diagnoses"][0]["remedy"].to_string();
        assert!(remedy.contains("pc.bootstrap=1"), "{remedy}");
        assert_eq!(remedy.contains("SET GLOBAL wsrep_provider_pc_bootstrap=ON"), by_plugin, "{remedy}");
    }
}
