//! Each step of a runbook is placed on the node that it speaks of.

use crate::support::{Sandbox, repo_root};

#[test]
fn the_joiner_is_started_on_the_joiner_when_the_donor_is_at_fault() {
    let donor = "\
2026-12-26 10:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1
2026-12-26 10:00:01 2 [Note] WSREP: Server db1 synced with group
2026-12-26 10:00:01 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)
2026-12-26 10:05:00 0 [Note] WSREP: Member 1.0 (db2) requested state transfer from '*any*'. Selected 0.0 (db1)(SYNCED) as donor.
2026-12-26 10:05:00 0 [Note] WSREP: Shifting SYNCED -> DONOR/DESYNCED (TO: 5)
2026-12-26 10:05:00 0 [Note] WSREP: Running: 'wsrep_sst_rsync --role 'donor' --address '10.0.0.2:4444/rsync_sst''
2026-12-26 10:05:20 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 2
";
    let joiner = "\
2026-12-26 10:04:58 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1
2026-12-26 10:05:00 0 [Note] WSREP: Member 1.0 (db2) requested state transfer from '*any*'. Selected 0.0 (db1)(SYNCED) as donor.
2026-12-26 10:05:00 0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: 5)
2026-12-26 10:05:08 0 [Warning] WSREP: Donor ab4561a0-e7d9-11f1-b1f2-4f1a549f113b is no longer in the group. State transfer cannot be completed, need to abort. Aborting...
";
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", donor);
    sandbox.write("db2.log", joiner);
    let runbook = sandbox.run(&["runbook", "--full", "--width=400", "db1.log", "db2.log"]).text();
    let (stop, start) = (runbook.find("On db2: Stop the server"), runbook.find("On db2: Start the server"));
    assert!(stop.is_some() && stop < start, "{runbook}");
    for wrong_step in ["On db1: Start the joiner", "On db1: Restart the joiner"] {
        assert!(!runbook.contains(wrong_step), "{runbook}");
    }
}

#[test]
fn the_observer_is_not_restarted_in_place_of_an_unknown_peer() {
    let log =
        std::fs::read_to_string(repo_root().join("tests/incidents/consistency/vote-won-by-failing-appliers/db1.log"))
            .expect("a log");
    let (until_result, _) = log.split_once("Winner: ").expect("the log has a vote");
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", format!("{until_result}Winner: c09e28153568091d\n"));
    let runbook = sandbox.run(&["runbook", "--width=400", "db1.log"]).text();
    assert!(runbook.contains("On the peer: "), "{runbook}");
    assert!(!runbook.contains("On db1: Start") && !runbook.contains("On db1: Restart"), "{runbook}");
}

#[test]
fn sql_is_offered_as_an_alternative_only_on_a_running_server() {
    let running = "\
2026-12-26 10:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1
2026-12-26 10:00:01 2 [Note] WSREP: Server db1 synced with group
2026-12-26 10:00:01 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)
2026-12-26 10:05:00 2 [ERROR] InnoDB: preallocating 8388608 bytes for file ./shop/orders.ibd failed with error 28
";
    let crashed = format!("{running}2026-12-26 10:05:01 0 [ERROR] mysqld got signal 6 ;\n");
    for (log, is_running) in [(running, true), (crashed.as_str(), false)] {
        let sandbox = Sandbox::new();
        sandbox.write("db1.log", log);
        let runbook = sandbox.run(&["runbook", "--width=400", "db1.log"]).text();
        assert_eq!(runbook.contains("PURGE BINARY LOGS"), is_running, "{runbook}");
        assert!(runbook.contains("Extend the filesystem"), "{runbook}");
    }
}

/// db3 lost the vote and then received an SST. The first part of the log of db1 does not say which node left.
#[test]
fn the_advice_to_keep_outvoted_data_applies_only_before_an_sst() {
    let case = "tests/incidents/consistency/vote-won-by-failing-appliers";
    let log = std::fs::read_to_string(repo_root().join(case).join("db1.log")).expect("a log");
    let (until_result, _) = log.split_once("Winner: ").expect("the log has a vote");
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", format!("{until_result}Winner: c09e28153568091d\n"));
    let report = sandbox.run_at_root(&["analyze", "--format=json", case]).text();
    let runbook = sandbox.run(&["runbook", "--width=400", "db1.log"]).text();
    for output in [report, runbook] {
        assert!(output.contains("has not received an SST since the vote, do not wipe it"), "{output}");
        assert!(!output.contains("Do not wipe"), "{output}");
    }
}

#[test]
fn every_format_of_a_report_names_the_platform_that_its_plan_assumes() {
    for file in ["report.html", "report.md"] {
        let sandbox = Sandbox::new();
        sandbox.run(&["report", "-o", file, &repo_root().join("samples/incons-two-node").to_string_lossy()]);
        let report = std::fs::read_to_string(sandbox.path(file)).expect("a report");
        assert!(report.contains("The commands assume hosts with systemd"), "{file}");
    }
}
