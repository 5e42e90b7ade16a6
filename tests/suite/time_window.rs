//! Tests that `--since` searches the early part of a large log only for events, and that the result is that of a full
//! analysis.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::context::server_time;
use galera_rca_log::decode::Block;
use galera_rca_log::index::InMemoryBlockStore;
use galera_rca_model::collect::TimeWindow;
use galera_rca_scan::block::{HitLine, ScanScratch, ScannedBlock};
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{Session, SessionSettings};
use proptest::prelude::*;
use serde_json::Value;

use crate::support::chaos::{Recording, TrueState};
use crate::support::{Sandbox, read_sample, repo_root};

static SCANNER: LazyLock<Scanner> =
    LazyLock::new(|| Scanner::new(galera_rca_builtin::rule_table(&[]).expect("valid rules")).expect("a scanner"));

const INCIDENTS: [&str; 6] = [
    "kill9-one-restart",
    "tls-untrusted-ca",
    "sst-user-missing",
    "gcache-too-small",
    "foreign-key-parent-missing",
    "port-4567-busy",
];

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
pub(super) fn long_log(incident: &str, node: u8, split_time: NaiveDateTime) -> String {
    let text = sample(incident, node);
    let (startup, rest) = split_at_time(&text, split_time);
    quiet_lines("2026-11-02T00:00:00", 4000) + &on_day(startup, 10) + &quiet_lines("2026-11-12T00:00:00", 4000) + rest
}

/// Returns the JSON document. An index makes the session scan every line in full.
fn read_in_session(paths: &[PathBuf], window: TimeWindow, reads_all: bool) -> Value {
    let mut session = Session::with_settings(&SCANNER, SessionSettings { window, ..SessionSettings::default() });
    if reads_all {
        session.enable_index(Arc::new(InMemoryBlockStore));
    }
    session.read(paths, &[], 1, &|_, _| {});
    serde_json::to_value(session.document()).expect("serializable")
}

#[derive(Clone, Copy, Debug)]
enum Clock {
    Steady,
    /// The clock is set back by an hour, long before the window.
    SetBack,
    /// The clock was in the window by mistake, long before the window.
    Corrected,
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 8, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn diagnoses_are_those_of_a_full_read(
        earlier in prop::sample::select(&INCIDENTS[..]),
        incident in prop::sample::select(&INCIDENTS[..]),
        node in 1..=3_u8,
        split_line in any::<prop::sample::Index>(),
        undated_interval in 20..4000_i64,
        has_undated_start in any::<bool>(),
        clock in prop::sample::select(&[Clock::Steady, Clock::Steady, Clock::Steady, Clock::SetBack, Clock::Corrected][..]),
        rotation in prop::option::of(any::<prop::sample::Index>()),
        has_until in any::<bool>(),
    ) {
        let text = sample(incident, node);
        let times: Vec<_> = text.lines().filter_map(|line| server_time(line.as_bytes())).collect();
        let since = *split_line.get(&times);
        let (startup, rest) = split_at_time(&text, since);
        let second_quiet_period = match clock {
            Clock::Steady => "2026-11-05T00:00:00",
            Clock::SetBack => "2026-11-03T10:00:00",
            Clock::Corrected => "2026-11-25T00:00:00",
        };
        let log = [
            if has_undated_start { "mariadbd: a line without a timestamp\n" } else { "" },
            &on_day(&sample(earlier, node), 1),
            &quiet_lines("2026-11-03T00:00:00", undated_interval),
            &quiet_lines(second_quiet_period, 4000),
            &on_day(startup, 10),
            &quiet_lines("2026-11-12T00:00:00", undated_interval),
            rest,
        ].concat();
        let lines: Vec<&str> = log.split_inclusive('\n').collect();
        let (rotated, current) = lines.split_at(rotation.map_or(0, |line| line.index(lines.len())));
        let sandbox = Sandbox::new();
        let mut paths = vec![sandbox.write("db.log", current.concat())];
        if !rotated.is_empty() {
            paths.push(sandbox.write("db.log.1", rotated.concat()));
        }
        let window = TimeWindow { since: Some(since), until: has_until.then(|| since + TimeDelta::seconds(5)) };
        let (partial, full) = (read_in_session(&paths, window, false), read_in_session(&paths, window, true));
        for field in ["diagnoses", "verdict", "now", "unexplained"] {
            prop_assert_eq!(&partial[field], &full[field], "{}", field);
        }
    }
}

/// Returns harmless warnings of about `kilobytes` in total, in lines that are long so that they are cheap to scan.
fn aborted_connections(at: NaiveDateTime, kilobytes: usize) -> String {
    let (timestamp, user) = (at.format("%F %T"), "x".repeat(880));
    let reason = "Got an error reading communication packets";
    format!("{timestamp} 77 [Warning] Aborted connection 77 to db: 'shop' user: '{user}' host: '10.9.9.9' ({reason})\n")
        .repeat(kilobytes)
}

/// Returns the logs of the chaos recording up to the checkpoint with the index `last`, and the time at which they end.
/// Each node that can log does so at every checkpoint, and for several megabytes after the last one.
fn padded_chaos_logs(recording: &Recording, last: usize) -> (Vec<(&str, String)>, NaiveDateTime) {
    let mut logs: Vec<(&str, String)> = recording.logs.keys().map(|node| (node.as_str(), String::new())).collect();
    let mut now = NaiveDateTime::MIN;
    for (index, checkpoint) in recording.checkpoints[..=last].iter().enumerate() {
        for (node, log) in &mut logs {
            let start = index.checked_sub(1).map_or(0, |previous| recording.checkpoints[previous].log_lengths[*node]);
            for line in recording.logs[*node].split_inclusive('\n').take(checkpoint.log_lengths[*node]).skip(start) {
                now = now.max(server_time(line.trim_end().as_bytes()).unwrap_or(now));
                log.push_str(line);
            }
        }
        for (node, log) in &mut logs {
            if matches!(checkpoint.states[*node], TrueState::Synced | TrueState::NonPrimary | TrueState::Disconnected) {
                // Only the latest gaps are wide, which keeps the logs small.
                *log += &aborted_connections(now, if index + 6 > last { 550 } else { 1 });
                if index == last {
                    *log += &aborted_connections(now, 2600);
                    *log += &aborted_connections(now + TimeDelta::seconds(1200), 5);
                }
            }
        }
    }
    (logs, now)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn verdict_and_node_states_of_a_chaos_run_are_those_of_a_full_read(
        checkpoint in any::<prop::sample::Index>(),
        since_seconds in prop_oneof![1 => -60..=0_i64, 3 => 600..1260_i64],
        until_seconds in prop::option::of(0..200_i64),
        rotation in prop::option::of(any::<prop::sample::Index>()),
    ) {
        let recording = Recording::load(&repo_root().join("tests/incidents/random/chaos"));
        let (logs, end) = padded_chaos_logs(&recording, checkpoint.index(recording.checkpoints.len()));
        let sandbox = Sandbox::new();
        let mut paths = Vec::new();
        for (node, log) in &logs {
            let cut = rotation.map_or(0, |offset| log[..offset.index(log.len())].rfind("\n20").map_or(0, |end| end + 1));
            paths.push(sandbox.write(&format!("{node}.log"), &log[cut..]));
            if cut > 0 {
                paths.push(sandbox.write(&format!("{node}.log.1"), &log[..cut]));
            }
        }
        let since = end + TimeDelta::seconds(since_seconds);
        let window = TimeWindow { since: Some(since), until: until_seconds.map(|seconds| since + TimeDelta::seconds(seconds)) };
        let (partial, full) = (read_in_session(&paths, window, false), read_in_session(&paths, window, true));
        // The exit status follows from the verdict and the coverage.
        for field in ["verdict", "now", "coverage", "diagnoses", "data"] {
            prop_assert_eq!(&partial[field], &full[field], "{}", field);
        }
    }
}

#[test]
fn no_error_or_lasting_event_is_missed_before_the_window() {
    // These events only serve the findings within the window.
    const PASSING_KINDS: [&str; 5] = ["tls-failed", "call-failed", "exited", "login-abandoned", "flow-interval"];
    let rules = SCANNER.table.rules.iter();
    let mut texts: Vec<String> =
        rules.flat_map(|compiled| compiled.rule.examples.iter().map(|example| example.log.clone())).collect();
    texts.extend(INCIDENTS.iter().flat_map(|incident| (1..=3).map(|node| sample(incident, node))));
    texts.extend(Recording::load(&repo_root().join("tests/incidents/random/chaos")).logs.into_values());
    let mut scratch = ScanScratch::default();
    for text in texts {
        let [early, full] = [text.len(), 0].map(|early_bytes| {
            let block = Block { text: text.clone().into_bytes(), first_line: 1, ..Block::default() };
            let mut scanned = SCANNER.scan_into(block, early_bytes, &mut scratch, ScannedBlock::default());
            scanned.events.retain(|event| !PASSING_KINDS.contains(&event.kind()));
            let is_error = |hit: &&HitLine| hit.level.is_some() && text[hit.range.clone()].contains("[ERROR]");
            let errors = scanned.hits.iter().filter(is_error).map(|hit| hit.number);
            (scanned.events, BTreeSet::from_iter(errors))
        });
        assert_eq!(early.0, full.0, "{text}");
        assert!(early.1.is_superset(&full.1), "{text}");
    }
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
    let paths = [sandbox.write("db.log", log)];
    let window = TimeWindow { since: Some(time("2026-11-12T11:00:00")), until: None };
    let (partial, full) = (read_in_session(&paths, window, false), read_in_session(&paths, window, true));
    assert_eq!(partial["now"][0]["last_state"], "synced");
    for field in ["verdict", "now", "diagnoses"] {
        assert_eq!(partial[field], full[field], "{field}");
    }
}
