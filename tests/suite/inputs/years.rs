//! Tests the year of syslog timestamps that have none. The logs are from 2019 and 2020, so that a year taken from
//! today's date is always wrong.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write as _;
use std::process::Command;

use chrono::{NaiveDate, NaiveDateTime, TimeDelta, Utc};
use regex::Regex;
use serde_json::Value;

use crate::support::follower::FollowProcess;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, read_sample};

/// The days on which the moved sample ends. It begins on the day before.
const MIDNIGHTS: [&str; 3] = ["2020-01-01", "2020-02-29", "2020-03-01"];

/// Returns the time and the message of each line of `node`, moved so that the incident spans the start of `day`.
fn moved_lines(node: &str, day: &str) -> Vec<(NaiveDateTime, String)> {
    let parse = |text: &str| NaiveDateTime::parse_from_str(text, "%F %T").ok();
    let shift = parse(&format!("{day} 00:00:00")).expect("a day") - parse("2026-11-24 08:03:50").expect("a time");
    let log = String::from_utf8(read_sample(&format!("kill9-one-restart/{node}.log"))).expect("UTF-8");
    let (mut time, mut lines) = (None, Vec::new());
    // The SST script states the date too.
    for line in log.lines().filter(|line| !line.starts_with("WSREP_SST")) {
        let own_time = line.get(..19).and_then(parse);
        time = own_time.or(time);
        let message = if own_time.is_some() { &line[19..] } else { line };
        lines.push((time.expect("a first timestamp") + shift, message.to_owned()));
    }
    lines
}

/// Returns the error log of `node`, as the server writes it.
fn error_log(node: &str, day: &str) -> String {
    let prefix = Regex::new(r"^ \d+ \[").expect("a valid regex");
    let line = |(time, message): (NaiveDateTime, String)| match prefix.is_match(&message) {
        true => format!("{time}{message}\n"),
        false => format!("{message}\n"),
    };
    moved_lines(node, day).into_iter().map(line).collect()
}

/// Returns the log of node3 in syslog format, without the server's own timestamps.
fn syslog(day: &str) -> String {
    let thread = Regex::new(r"^ \d+ ").expect("a valid regex");
    let line = |(time, message): (NaiveDateTime, String)| {
        format!("{} node3 mariadbd[812]: {}\n", time.format("%b %e %T"), thread.replace(&message, ""))
    };
    moved_lines("node3", day).into_iter().map(line).collect()
}

/// Returns a syslog in which the kernel kills the server on `day`.
fn killed_on(day: NaiveDate) -> String {
    let day = day.format("%b %e");
    format!(
        "{day} 00:00:16 db1 mariadbd[812]: WSREP: x\n\
         {day} 00:00:17 db1 kernel: [91.5] Out of memory: Killed process 812 (mariadbd) total-vm:1kB, anon-rss:1kB\n\
         {day} 00:00:18 db1 systemd[1]: mariadb.service: Main process exited, code=killed, status=9/KILL\n"
    )
}

fn date(text: &str) -> NaiveDate {
    text.parse().expect("a date")
}

/// Runs a Bash command, in which `analyze` and `timeline` run those commands with JSON output, and returns its output.
fn run_in_bash(sandbox: &Sandbox, line: &str) -> String {
    let mut bash = Command::new("bash");
    let script = format!(r#"analyze() {{ "$0" --json "$@"; }}; timeline() {{ "$0" timeline --json "$@"; }}; {line}"#);
    bash.args(["-c", &script, env!("CARGO_BIN_EXE_galera-rca")]).env("GALERA_RCA_CONFIG", "");
    let output = bash.current_dir(sandbox.path("")).timed_output().expect("bash");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Returns the days of all timestamps in JSON output.
fn days_in(json: &str) -> BTreeSet<NaiveDate> {
    let timestamp = Regex::new(r#""(\d{4}-\d\d-\d\d)T"#).expect("a valid regex");
    timestamp.captures_iter(json).map(|found| date(&found[1])).collect()
}

fn days_around(midnight: &str) -> BTreeSet<NaiveDate> {
    BTreeSet::from([date(midnight) - TimeDelta::days(1), date(midnight)])
}

fn first_seen(document: &Value) -> &str {
    document["diagnoses"][0]["first_seen"].as_str().unwrap_or_else(|| panic!("no diagnosis in {document}"))
}

#[test]
fn a_syslog_takes_its_year_from_the_other_inputs_in_any_order() {
    for day in MIDNIGHTS {
        let sandbox = Sandbox::new();
        sandbox.write("logs/node1.log", error_log("node1", day));
        sandbox.write("logs/node3.log", syslog(day));
        for line in [
            "timeline logs",
            "timeline --node a=logs/node3.log --node b=logs/node1.log",
            "tar -czf logs.tgz logs; timeline logs.tgz",
            "gzip <logs/node1.log >z.log.gz; timeline logs/node3.log z.log.gz",
            "cat logs/node3.log | timeline - logs/node1.log",
            "cat logs/node1.log | timeline logs/node3.log -",
            "timeline <(cat logs/node1.log) <(cat logs/node3.log)",
            "timeline <(cat logs/node3.log) <(cat logs/node1.log)",
        ] {
            let json = run_in_bash(&sandbox, line);
            assert!(json.contains("node3.log") || line.contains("cat logs/node3.log"), "{line}: {json}");
            assert_eq!(days_in(&json), days_around(day), "{line}");
        }
    }
}

#[test]
fn the_end_of_a_long_log_gives_the_year() {
    let sandbox = Sandbox::new();
    let old_lines = String::from_iter((0..4000).map(|number| format!("2017-03-01 10:00:00 0 [Note] line {number}\n")));
    sandbox.write("node1.log", old_lines + &error_log("node1", "2020-01-01"));
    sandbox.write("db1.log", killed_on(date("2020-01-02")));
    for line in ["analyze db1.log node1.log", "gzip node1.log; analyze db1.log node1.log.gz"] {
        assert!(run_in_bash(&sandbox, line).contains("2020-01-02T00:00:17"), "{line}");
    }
}

#[test]
fn concatenated_logs_share_their_year() {
    let (system, server) = (killed_on(date("2019-12-31")), "2020-01-01  0:00:00 0 [Note] WSREP: x\n");
    for input in [format!("{system}{server}"), format!("{server}{system}")] {
        let document = Sandbox::new().run_with_input(&["--json"], input.as_bytes()).json();
        assert_eq!(first_seen(&document), "2019-12-31T00:00:17", "{input}");
    }
}

#[test]
fn a_collected_syslog_ends_before_the_time_of_collection() {
    for (day, expected) in [("2019-04-01", "2019-04-01T00:00:17"), ("2020-01-03", "2020-01-03T00:00:17")] {
        let sandbox = Sandbox::new();
        sandbox.write("sos/sosreport-db1-2020-01-02-abcdefg/var/log/messages", killed_on(date(day)));
        sandbox.write("collected/db1.node/journal.log", killed_on(date(day)));
        sandbox.write("collected/db1.node/clock.txt", "2020-01-02T09:00:00+0000\n");
        for input in ["sos", "collected"] {
            assert_eq!(first_seen(&sandbox.analyze(&[input])), expected, "{input}");
        }
    }
}

#[test]
fn a_syslog_alone_is_not_in_the_future() {
    for days_ago in [-1, 0, 40, 300] {
        let day = Utc::now().date_naive() - TimeDelta::days(days_ago);
        let document = Sandbox::new().run_with_input(&["--json"], killed_on(day).as_bytes()).json();
        assert_eq!(first_seen(&document), format!("{day}T00:00:17"));
    }
}

#[test]
fn follow_takes_the_year_from_the_other_inputs() {
    for day in MIDNIGHTS {
        let sandbox = Sandbox::new();
        sandbox.write("node1.log", error_log("node1", day));
        let eve = (date(day) - TimeDelta::days(1)).format("%b %e");
        let log = sandbox.write("db1.log", format!("{eve} 23:59:58 db1 mariadbd[812]: WSREP: x\n"));
        let mut log = fs::File::options().append(true).open(log).expect("a log");
        let follower = FollowProcess::start(&sandbox, &["--format=ndjson", "--from=start", "db1.log", "node1.log"]);
        follower.wait_for("\n");
        log.write_all(killed_on(date(day)).as_bytes()).expect("written");
        follower.wait_for(&format!("{day}T00:00:17"));
        let (_, events) = follower.stop();
        assert!(days_in(&events).is_subset(&days_around(day)), "{events}");
    }
}

#[test]
fn follow_dates_a_new_syslog_line_by_the_clock_if_the_other_log_is_quiet() {
    let (sandbox, now) = (Sandbox::new(), Utc::now());
    let last_write = now - TimeDelta::days(250);
    let quiet = sandbox.write("node1.log", format!("{} 0 [Note] WSREP: x\n", last_write.format("%F %T")));
    fs::File::options().append(true).open(quiet).and_then(|file| file.set_modified(last_write.into())).expect("a log");
    sandbox.write("db1.log", killed_on(now.date_naive()));
    let follower = FollowProcess::start(&sandbox, &["--format=ndjson", "db1.log", "node1.log"]);
    follower.wait_for(&format!("{}T00:00:17", now.date_naive()));
}
