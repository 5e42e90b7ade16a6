//! Tests that `--since` hides only what is over.

use std::fmt::Write as _;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::context::server_time;
use serde_json::{Value, json};

use crate::support::incidents::{DiagnosingCommand, check_variations};
use crate::support::{RunOutput, Sandbox, read_sample, repo_root, run_command};

/// The day of all sample logs.
const SAMPLE_DAY: &str = "2026-11-24";

fn time(text: &str) -> NaiveDateTime {
    text.parse().expect("a time")
}

fn sample(incident: &str, node: u8) -> String {
    String::from_utf8_lossy(&read_sample(&format!("{incident}/node{node}.log"))).into_owned()
}

/// Moves the lines of a sample to another day of the same month.
fn on_day(text: &str, day: u8) -> String {
    let text = text.replace(SAMPLE_DAY, &format!("2026-11-{day:02}")).replace("20261124", &format!("202611{day:02}"));
    text.replace("261124 ", &format!("2611{day:02} "))
}

/// Returns about 4 MB of harmless records, one every ten seconds. Every `undated_interval`-th has 300 further lines.
fn quiet_lines(start: &str, undated_interval: i64) -> String {
    let (start, mut text) = (time(start), String::new());
    let padding = "x".repeat(900);
    for number in 0..4000 {
        let timestamp = (start + TimeDelta::seconds(10 * number)).format("%F %T");
        writeln!(text, "{timestamp} 0 [Note] InnoDB: log sequence number {number}; {padding}").expect("in memory");
        if number % undated_interval == 1 {
            text += &"\ta line without a timestamp\n".repeat(300);
        }
    }
    text
}

/// Splits a log before its first server line at or after `at`.
fn split_at_time(text: &str, at: NaiveDateTime) -> (&str, &str) {
    let is_earlier = |line: &&str| server_time(line.trim_end().as_bytes()).is_none_or(|time| time < at);
    text.split_at(text.split_inclusive('\n').take_while(is_earlier).map(str::len).sum())
}

/// Returns a log in which the server starts days before the rest of `incident`, which happens on [`SAMPLE_DAY`].
pub(crate) fn long_log(incident: &str, node: u8, split_time: NaiveDateTime) -> String {
    let text = sample(incident, node);
    let (startup, rest) = split_at_time(&text, split_time);
    quiet_lines("2026-11-02T00:00:00", 4000) + &on_day(startup, 10) + &quiet_lines("2026-11-12T00:00:00", 4000) + rest
}

/// Returns the parts of an answer that `--since` must not change while a failure is open.
fn answer(ran: &RunOutput) -> [(&'static str, Value); 5] {
    let report = ran.json();
    let first = &report["diagnoses"][0];
    [
        ("exit status", ran.code.into()),
        ("headline", report["headline"]["text"].clone()),
        ("cause", json!([first["rule"], first["node"], first["cause"], first["evidence"], first["fix"]])),
        ("data answer", report["data"].clone()),
        ("plan", report["runbooks"].clone()),
    ]
}

#[test]
fn open_failure_of_an_incident_has_the_answer_of_the_full_input() {
    check_variations(50, |incident| {
        if incident.command != DiagnosingCommand::Analyze {
            return false;
        }
        // Only the JSON of a report has the plan.
        let report = |options: &[String]| {
            let sandbox = Sandbox::new();
            let (mut command, path) = (sandbox.command(), sandbox.path("report.json"));
            command.current_dir(repo_root().join(&incident.directory));
            command.args(["report", "--redact=off", "--fail-on=error", "--year=2026", "-o"]).arg(&path);
            let ran = run_command(command.args(options).args(incident.inputs()));
            RunOutput { stdout: std::fs::read(path).expect("a report"), ..ran }
        };
        let full = report(&[]);
        let document = full.json();
        if document["verdict"] != "failure" {
            return false;
        }
        let logs = document["inputs"].as_array().expect("a list");
        let last_second = logs.iter().filter_map(|input| input["last_time"].as_str()?.get(..19)).max();
        let expected = answer(&full);
        for since in last_second.into_iter().chain(["2099-01-01"]) {
            let limited = answer(&report(&[format!("--since={since}")]));
            for ((part, expected), (_, actual)) in expected.iter().zip(&limited) {
                assert!(actual == expected, "--since={since} changes the {part}");
            }
        }
        true
    });
}

#[test]
fn incident_that_is_over_is_hidden() {
    let sandbox = Sandbox::new();
    for node in 1..=3 {
        let later = "2026-11-24  9:00:00 0 [ERROR] An unknown fault\n2026-11-25  9:00:00 0 [Note] A later line\n";
        let log = sample("kill9-one-restart", node);
        let (before_shutdown, _) = split_at_time(&log, time("2026-11-24T08:04:05"));
        sandbox.write(&format!("in/node{node}.log"), [before_shutdown, later].concat());
    }
    let (full, limited) = (sandbox.analyze(&["in"]), sandbox.analyze(&["--since=2026-11-25", "in"]));
    for list in ["/diagnoses", "/incidents", "/unexplained", "/history/views"] {
        let is_empty = |document: &Value| document.pointer(list).is_none_or(|items| items[0].is_null());
        assert!(!is_empty(&full) && is_empty(&limited), "{list}: {:?}", limited.pointer(list));
    }
    assert_ne!(limited["verdict"], "warning");
    assert_eq!(sandbox.run(&["timeline", "--json", "--since=2026-11-25", "in"]).json()["rows"], json!([]));
}

#[test]
fn line_numbers_are_those_of_the_file() {
    let sandbox = Sandbox::new();
    let log = long_log("kill9-one-restart", 3, time("2026-11-24T08:03:43"));
    sandbox.write("db.log", &log);
    sandbox.write("db.log.1", quiet_lines("2026-10-01T00:00:00", 4000));
    let document = sandbox.run(&["analyze", "--format=json", "--since", SAMPLE_DAY, "db.log", "db.log.1"]).json();
    assert_eq!(document["inputs"].as_array().map(Vec::len), Some(2));
    let input = &document["inputs"][0];
    assert_eq!((&input["lines"], &input["bytes"]), (&log.lines().count().into(), &log.len().into()));
    assert_eq!(input["node"], "node3");
    let evidence = &document["diagnoses"][0]["evidence"][0];
    let number = evidence["line"].as_u64().expect("a line number") as usize;
    assert_eq!(log.lines().nth(number - 1), evidence["text"].as_str());
}

#[test]
fn quoted_and_repeated_lines_before_the_window_change_no_state() {
    let text = on_day(split_at_time(&sample("kill9-one-restart", 1), time("2026-11-24T08:03:43")).0, 10);
    let quotation = "2026-11-11 10:00:00 2 [Warning] WSREP: Ignoring error 'Table 't' already exists' on query. Default \
                     database: 'shop'. Query: 'CREATE TABLE t (a INT) /*\n\
                     2026-11-11 10:00:00 0 [Note] WSREP: Shifting SYNCED -> DONOR/DESYNCED (TO: 99)\n\
                     */', Error_code: 1050\n";
    let quiet = |start| quiet_lines(start, 4000);
    let log = [&*quiet("2026-11-02T00:00:00"), &text, quotation, &text, &quiet("2026-11-12T00:00:00")].concat();
    let sandbox = Sandbox::new();
    sandbox.write("db.log", log);
    assert_eq!(sandbox.analyze(&["--since=2026-11-12T11:00", "db.log"])["now"][0]["last_state"], "synced");
}
