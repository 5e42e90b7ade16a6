//! Tests how crash reports are read and compared, and what is said about the release. The stacks are made up, except in
//! the incidents in which a signal was sent to a real server.

use galera_rca_session::Session;
use serde_json::{Value, json};

use crate::support::analysis::scanner;
use crate::support::incidents::read_incident;
use crate::support::{Sandbox, analyze_as, assert_phrases, read_sample};

const FIND_ROW: &str = "_ZN14Rows_log_event8find_rowEP14rpl_group_info";

fn log_of(incident: &str) -> String {
    read_incident(&format!("{incident}/db2.log"))
}

fn first_diagnosis(log: &str) -> Value {
    analyze_as(&["db2.log"], &[log])["diagnoses"][0].take()
}

/// Returns the output of a command for one log, as a single line.
fn output(command: &[&str], log: &str) -> String {
    let sandbox = Sandbox::new();
    sandbox.write("db2.log", log);
    Vec::from_iter(sandbox.run(&[command, &["db2.log"]].concat()).text().split_whitespace()).join(" ")
}

#[test]
fn ticket_answers_each_field_case() {
    for (incident, wanted, unwanted) in [
        ("crash-without-its-frames", "MariaDB 11.4.12 crashed in Rows_log_event::find_row (applier thread)", "MDEV-"),
        ("same-crash-three-times", "The same crash happened 3 times, so a start alone", "Start the server. MORE"),
        ("defect-fixed-in-a-later-release", "may be MDEV-33589 or MDEV-33850, fixed in 10.11.12", "maintained"),
        ("crash-on-an-unmaintained-release", "10.5 series is no longer maintained", "MDEV-"),
        ("signal-above-its-reason", "may be MDEV-25114, fixed in 10.3.32", "group communication"),
        ("aborting-but-state-unknown", "(aborted)", "state unknown"),
        ("script-error-is-not-a-log", "uses Bash syntax at line 212", "not look like"),
        ("primary-key-advised-for-a-primary-key", "`orders`", "Add a primary key"),
    ] {
        let text = output(&["report", "--redact=off", "-o", "-"], &log_of(incident)).replace('\\', "");
        assert_phrases(&text, &[wanted], &[unwanted]);
    }
}

#[test]
fn real_reports_are_read_from_a_file_and_from_the_journal() {
    for (series, expected) in [
        ("10-11", json!([11, "MariaDB 10.11.19", "applier", "libgalera_smm.so+0x1ce348"])),
        ("11-8", json!([6, "MariaDB 11.8.9", "applier", "libgalera_smm.so+0x217130"])),
    ] {
        let log = read_incident(&format!("signal-sent-to-{series}/db1.log"));
        let journal = String::from_iter(log.lines().map(|line| format!("Dec 29 16:45:47 db1 mariadbd[7]: {line}\n")));
        for text in [&log, &journal, &log[log.find("261229 ").expect("the signal")..]] {
            let crash = &first_diagnosis(text)["crash"];
            assert_eq!(json!([crash["signal"], crash["release"], crash["thread"], crash["frames"][0]]), expected);
            assert_eq!(crash["frames"][5], "wsrep::wsrep_provider_v26::run_applier");
        }
    }
}

#[test]
fn report_gives_what_it_has_wherever_it_is_cut() {
    let log = log_of("crash-without-its-frames");
    let all_frames = ["Rows_log_event::find_row", "wsrep_apply_events", "start_wsrep_THD"].map(String::from);
    for cut in (log.find("Server version").expect("the release")..log.len()).step_by(11) {
        let mut session = Session::new(scanner());
        session.begin_log("db2.log", "db2");
        session.feed("db2.log", &log.as_bytes()[..cut]);
        let crash = session.document().diagnoses.remove(0).crash.expect("a crash");
        assert!(
            all_frames.starts_with(&crash.frames) && crash.release.as_deref() == Some("MariaDB 11.4.12"),
            "{crash:?}"
        );
        session.snapshot();
        session.feed("db2.log", &log.as_bytes()[cut..]);
        assert_eq!(session.document().diagnoses.remove(0).crash.expect("a crash").frames, all_frames);
    }
    let without_signal = &first_diagnosis(&log[log.find("Server version").expect("the release")..])["crash"];
    assert_eq!(json!([without_signal["frames"], without_signal["release"]]), json!([all_frames, "MariaDB 11.4.12"]));
    let without_symbols = regex::Regex::new(r"\(\w+\+").expect("a regex").replace_all(&log, "(+");
    assert_eq!(first_diagnosis(&without_symbols)["crash"]["frames"][0], "mysqld+0x1a");
}

#[test]
fn error_outranks_the_abort_that_it_caused() {
    let log = log_of("signal-above-its-reason");
    let with_error = |error| log.replace("invalid state ROLLED_BACK (FATAL)", error);
    assert_eq!(first_diagnosis(&with_error("Failed to assign read view"))["rule"], "cluster-code-internal-error");
    let unknown = with_error("something new");
    assert_eq!(first_diagnosis(&unknown)["cause"], "The server on db2 aborted after the error \"something new\".");
    assert!(first_diagnosis(&unknown.replace("01 11:20:07 0", "01 11:00:00 0"))["crash"]["error"].is_null());
}

#[test]
fn only_the_same_crash_soon_after_a_start_is_a_loop() {
    let log = log_of("same-crash-three-times");
    for (log, count, is_loop) in [
        (log.clone(), 3, true),
        (log.replacen(FIND_ROW, "other_function", 2), 1, false),
        (log.replace("261201 11:22:09", "261209 11:22:09"), 3, false),
    ] {
        let document = analyze_as(&["db2.log"], &[&log]);
        let crash = &document["diagnoses"][0]["crash"];
        assert_eq!(json!([crash["count"], crash["is_loop"]]), json!([count, is_loop]));
        assert_eq!(document["fix"]["text"].to_string().contains("Pause the job"), is_loop, "{}", document["fix"]);
    }
}

#[test]
fn same_crash_on_two_nodes_at_once_suggests_a_statement() {
    let log = log_of("crash-without-its-frames");
    let peer = log.replace("my_idx = 1", "my_idx = 0").replace("process 811", "process 9");
    for (peer, is_shared) in [
        (peer.replace("0x55d0c", "0x5611a"), true),
        (peer.replace(FIND_ROW, "other_function"), false),
        (peer.replace("11:20:07", "12:20:07"), false),
    ] {
        let first = analyze_as(&["db1.log", "db2.log"], &[&peer, &log])["diagnoses"][0].to_string();
        assert_eq!(first.contains("suggests a replicated statement"), is_shared, "{first}");
        assert!(first.contains("Send the vendor"));
    }
}

#[test]
fn known_defect_needs_the_product_and_an_older_release_of_a_listed_series() {
    let log = log_of("defect-fixed-in-a-later-release");
    for (release, is_named) in
        [("10.11.11-MariaDB", true), ("10.11.12-MariaDB", false), ("10.4.20-MariaDB", false), ("8.0.36-28.1", false)]
    {
        let advice = first_diagnosis(&log.replace("10.11.6-MariaDB", release))["release_advice"].to_string();
        assert_eq!(advice.contains("may be"), is_named, "{release}: {advice}");
    }
    let in_frame = log_of("crash-without-its-frames").replace(FIND_ROW, "_Z20wsrep_check_sequenceP3THD");
    let advice = first_diagnosis(&in_frame.replace("11.4.12", "11.4.7"))["release_advice"].to_string();
    assert!(advice.contains("may be MDEV-37056, fixed in 11.4.9."), "{advice}");
}

#[test]
fn old_release_is_mentioned_by_check_and_in_a_ticket_but_not_beside_another_fault() {
    let log = String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node3.log")).replace("10.11.19", "10.5.14");
    for (command, is_mentioned) in [(&["--full"][..], false), (&["check"], true), (&["report", "-o", "-"], true)] {
        let text = output(command, &log);
        assert_eq!([text.contains("no longer maintained"), text.contains("withdrawn")], [is_mentioned; 2], "{text}");
    }
}

#[test]
fn any_message_of_an_sst_script_is_accepted_as_input() {
    for line in ["/usr/bin/wsrep_sst_rsync: line 7: something new\n", "WSREP_SST: [INFO] new (20261124 07:41:08.123)\n"]
    {
        let ran = Sandbox::new().run_with_input(&["--brief"], line.as_bytes());
        assert!(ran.code != 2 && ran.stderr.is_empty(), "{}", ran.stderr);
    }
}

#[test]
fn no_example_of_a_rule_has_the_statement_of_a_crash() {
    for example in scanner().table.rules.iter().flat_map(|compiled| &compiled.rule.examples) {
        let mut queries = example.log.lines().filter(|line| line.starts_with("Query ("));
        assert!(queries.all(|line| line.ends_with("(null)") || line.ends_with("invalid pointer")), "{}", example.log);
    }
}

#[test]
fn an_uncaught_exception_shows_its_message_its_release_and_its_frames() {
    let log = "\
2026-05-06  6:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 100
2026-05-06  6:00:02 2 [Note] WSREP: Synchronized with group, ready for connections
terminate called after throwing an instance of 'std::out_of_range'
  what():  example message
260506  7:00:00 [ERROR] mysqld got signal 6 ;
Server version: 10.11.19-MariaDB source revision: 0
/usr/lib/galera/libgalera_smm.so(example_function+0x10)[0x7fc3e2577ebc]
";
    let screen = crate::support::Sandbox::new().run_with_input(&["--brief", "--width=120", "-"], log.as_bytes()).text();
    for part in ["std::out_of_range", "example message", "example_function"] {
        assert!(screen.contains(part), "{part} is missing from\n{screen}");
    }
    assert!(!screen.contains("what() line") && !screen.contains("If the log shows"), "{screen}");
}
