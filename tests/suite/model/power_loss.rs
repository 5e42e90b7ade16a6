//! Tests the answers after real power losses, which drop the unsynced end of the data, the gcache and the logs.

use std::fs::{self, File};

use flate2::read::GzDecoder;
use serde_json::json;

use crate::support::incidents::incident;
use crate::support::{Sandbox, assert_phrases, repo_root};

const NODES: [&str; 3] = ["db1", "db2", "db3"];
const SITE_OPTIONS: &str = "etc/mysql/mariadb.conf.d/70-site.cnf";
const ERROR_LOG: &str = "var/log/mysql/error.log";

/// Returns a sandbox with the unpacked evidence of an incident.
fn unpack(name: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    let archive =
        File::open(repo_root().join(incident(&format!("{name}/evidence.tar.gz")))).expect("the archive exists");
    tar::Archive::new(GzDecoder::new(archive)).unpack(sandbox.path(".")).expect("the archive is valid");
    sandbox
}

/// Returns a sandbox that has only one log of each node of an incident.
fn logs_alone(name: &str, log: &str) -> Sandbox {
    let (source, sandbox) = (unpack(name), Sandbox::new());
    for node in NODES {
        sandbox.write(
            &format!("{node}.log"),
            fs::read(source.path(&format!("{node}.node/{log}"))).expect("the log exists"),
        );
    }
    sandbox
}

fn screen_of(sandbox: &Sandbox) -> String {
    sandbox.run(&["--brief", "--width=400", "."]).text()
}

#[test]
fn gcache_ahead_of_the_data_is_a_loss_only_with_relaxed_settings() {
    let sandbox = unpack("cache-ahead-of-data");
    for node in NODES {
        sandbox.write(&format!("{node}.node/{SITE_OPTIONS}"), "[mariadbd]\n");
    }
    assert_phrases(&screen_of(&sandbox), &["None lost", "if the storage honors syncs"], &[]);
    let known = "Unknown: the cluster continued from its most advanced node, db3 (seqno 515).";
    assert_phrases(&screen_of(&logs_alone("cache-ahead-of-data", ERROR_LOG)), &[known, "about the last second"], &[]);
}

#[test]
fn answer_follows_the_settings_of_every_node() {
    let sandbox = unpack("outage-begins-at-restart");
    for (options, answer) in [
        ("innodb_flush_log_at_trx_commit = 3", "none-lost"),
        ("innodb-flush-log-at-trx-commit = 2", "may-be-lost"),
        ("log_bin", "may-be-lost"),
        ("log_bin\nsync_binlog = 100", "may-be-lost"),
        ("log_bin\nsync_binlog = 1", "none-lost"),
        ("log_bin\nskip_log_bin", "none-lost"),
        ("!include /srv/not-collected.cnf", "unknown"),
    ] {
        sandbox.write(&format!("db2.node/{SITE_OPTIONS}"), format!("[mariadbd]\n{options}\n"));
        let document = sandbox.analyze(&["."]);
        let incident = document["incidents"].as_array().unwrap().last().unwrap();
        assert_eq!([&document["data"]["answer"], &incident["data"]["answer"]], [answer; 2], "{options}");
        assert_eq!(document["verdict"], "warning", "{options}");
    }
    // The variables of the running server stand in for the missing file.
    let status = fs::read_to_string(sandbox.path("db2.node/status-1.txt")).unwrap();
    let variables = "innodb_flush_log_at_trx_commit\t1\nlog_bin\tOFF\nsync_binlog\t0\nmax_connections\t";
    sandbox.write("db2.node/status-1.txt", status.replacen("max_connections\t", variables, 1));
    assert_eq!(sandbox.analyze(&["."])["data"]["answer"], "none-lost");
}

#[test]
fn relaxed_setting_is_only_a_note() {
    let sandbox = unpack("commits-not-flushed");
    let document = sandbox.run(&["check", "--format=json", "."]).json();
    let note = document["diagnoses"].as_array().unwrap().iter().find(|found| found["rule"] == "commits-not-durable");
    assert_eq!(note.unwrap()["severity"], "info");
    for variable in ["innodb_flush_log_at_trx_commit", "log_bin", "sync_binlog"] {
        assert_phrases(&sandbox.run(&["explain", variable]).text(), &["acknowledged commits"], &[]);
    }
}

#[test]
fn rolled_back_commit_adds_no_step() {
    let sandbox = unpack("prepared-commit-rolled-back");
    let steps = || sandbox.run(&["runbook", "--format=json", "."]).json()[0]["steps"].clone();
    let with_loss = steps();
    for node in NODES {
        let journal = format!("{node}.node/journal.log");
        let text = fs::read_to_string(sandbox.path(&journal)).unwrap();
        sandbox.write(&journal, text.replace("to be recovered 357", "to be recovered 356"));
        sandbox.write(&format!("{node}.node/etc/mysql/conf.d/sync.cnf"), "[mariadbd]\nsync_binlog = 1\n");
    }
    assert_phrases(&screen_of(&sandbox), &["None lost"], &[]);
    assert_eq!(steps(), with_loss);
}

#[test]
fn outage_after_a_silent_death_is_a_range() {
    let sandbox = unpack("outage-begins-at-restart");
    assert_phrases(&sandbox.run(&["incidents", "."]).text(), &["cluster down 6s to 21s"], &[]);
    assert_phrases(
        &screen_of(&logs_alone("outage-begins-at-restart", ERROR_LOG)),
        &["between 14:01:06 and 14:01:25"],
        &[],
    );
}

#[test]
fn sst_after_a_reset_gcache_belongs_to_the_outage() {
    let document = unpack("sst-hides-power-loss").analyze(&["."]);
    let symptoms = document["diagnoses"][0]["explains"].as_array().unwrap();
    assert!(symptoms.iter().any(|symptom| symptom["rule"] == "ist-after-gcache-reset"), "{symptoms:?}");
}

#[test]
fn logs_alone_show_that_the_saved_views_differ() {
    assert_phrases(&screen_of(&logs_alone("saved-views-differ", "journal.log")), &["The saved views differ"], &[]);
}

const SYNCED: &str = "2026-12-29 13:00:00 2 [Note] WSREP: Synchronized with group, ready for connections";
const START: &str = "2026-12-29 13:03:05 0 [Note] Starting MariaDB 11.8.9-MariaDB source revision bf91 as process 144";

#[test]
fn start_after_a_run_of_nul_bytes_is_read() {
    let sandbox = Sandbox::new();
    for unfinished in ["", "2026-12-29 13:00:01 0 [Note] InnoDB: Buf"] {
        sandbox.write("db1.log", format!("{SYNCED}\n{unfinished}{}{START}\n", "\0".repeat(3_000)));
        assert_eq!(sandbox.analyze(&["db1.log"])["diagnoses"][0]["rule"], "node-killed");
    }
}

#[test]
fn new_boot_id_in_a_json_journal_shows_that_the_host_went_down() {
    let sandbox = Sandbox::new();
    let entry = |seconds: u64, boot: &str, message| {
        let time = format!("{}000000", 1_798_549_200 + seconds);
        json!({"__CURSOR": time, "__REALTIME_TIMESTAMP": time, "_BOOT_ID": boot, "_COMM": "mariadbd", "MESSAGE": message})
    };
    for (boot, rule) in [("a1", "node-killed"), ("b2", "node-died-with-host")] {
        sandbox.write("db1.json", format!("{}\n{}\n", entry(0, "a1", SYNCED), entry(185, boot, START)));
        assert_eq!(sandbox.analyze(&["db1.json"])["diagnoses"][0]["rule"], rule);
    }
}
