//! Tests that the means that make redaction of large inputs fast do not change its result, and the limits of bundles.

use std::fs;

use assert_cmd::Command;
use galera_rca_bundle::redact::Redactor;
use galera_rca_bundle::redact::line_plan::with_plan;
use galera_rca_log::parse::sensitive::statement::SqlContinuation;
use galera_rca_log::parse::sensitive::{find_sensitive_spans, heuristics};
use proptest::prelude::*;
use regex::{Captures, Regex};

use crate::support::{RunOutput, Sandbox, read_sample, repo_root, run_command};

/// Lines in which the value or the length of a number decides what is sensitive.
const DIGIT_DEPENDENT_LINES: &str = "\t0: 12345678-1234-1234-1234-123456789012, db1
20261124 07:43:17,db1,app,10.0.0.7,12,345,QUERY,shop,'SELECT 1',0
subject: 2.5.4.97=Firm, 7.5.4=other
backup -p123 -p12 -p'123' -print0
db1-bin.000001,db2-bin.000002
socat TCP4:db1:4444 tcp5:db2:4444
Query (0x7f12): SELECT 1
grant select (c1) on shop.t1 to app
7:48:40 10.0.0.7:4567 10.0.0.256 [fd00::2] version 5.7.44.1 ip-10-0-3-4 db1.example.com 12345678-1234";

fn assert_cache_is_exact(line: &str) {
    with_plan(line.as_bytes(), |planned| {
        let spans = find_sensitive_spans(line.as_bytes());
        assert_eq!(planned.spans, spans, "{line}");
        assert_eq!(planned.opened_statement(), SqlContinuation::after_line(line.as_bytes(), &spans), "{line}");
        let mut by_syntax = Vec::new();
        planned.find_by_syntax(false, &mut by_syntax);
        assert_eq!(by_syntax, heuristics::find_spans(line.as_bytes(), false), "{line}");
    });
}

#[test]
fn cached_spans_are_exact_for_the_examples_of_all_rules() {
    let areas = fs::read_dir(repo_root().join("rules")).expect("readable").flatten();
    for file in areas.filter_map(|area| fs::read_dir(area.path()).ok()).flatten().flatten() {
        let text = fs::read_to_string(file.path()).unwrap_or_default();
        text.lines()
            .filter(|line| line.starts_with(|first: char| first.is_ascii_digit()))
            .for_each(assert_cache_is_exact);
    }
    DIGIT_DEPENDENT_LINES.lines().for_each(assert_cache_is_exact);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn cached_spans_are_exact_for_any_numbers(numbers in prop::collection::vec(prop::option::of("[0-9]{1,9}"), 1..20)) {
        let mut numbers = numbers.iter().cycle();
        let change = |old: &Captures<'_>| numbers.next().cloned().flatten().unwrap_or_else(|| old[0].to_owned());
        let text = Regex::new("[0-9]+").expect("a valid regex").replace_all(DIGIT_DEPENDENT_LINES, change);
        text.lines().for_each(assert_cache_is_exact);
    }
}

#[test]
fn lines_of_one_shape_lose_only_the_values_that_are_known() {
    let mut redactor = Redactor::new(false);
    redactor.learn_from_text("[Warning] Access denied for user 'batch17'@'10.0.0.7'");
    assert_eq!(redactor.redact("seen: BATCH17 10.0.0.7"), "seen: user-1 ip-1");
    for unknown in ["seen: BATCH1 10.0.0.70", "seen: BATCH170 110.0.0.7", "seen: BATCH18 10.0.0.8"] {
        assert_eq!(redactor.redact(unknown), unknown);
    }
    // A value that is learned later is also replaced in a line that was seen before.
    assert_eq!(redactor.redact("seen: report5"), "seen: report5");
    redactor.learn_from_text("[Warning] Access denied for user 'report5'@'10.0.0.7'");
    assert_eq!(redactor.redact("seen: report5"), "seen: user-2");
}

#[test]
fn a_known_statement_is_found_wherever_its_numbers_are() {
    // For some of the lengths, the prefix by which the statement is searched ends inside the number.
    for length in 1..24 {
        let statement = format!("UPDATE {} SET a = 1234567890 WHERE b", "t".repeat(length));
        let mut redactor = Redactor::new(false);
        redactor.learn_from_text(&format!("2026-11-24  7:43:17 9 [Note] WSREP: query: {statement}"));
        for padding in [0, 10_000] {
            let redacted = redactor.redact(&format!("{} 2026 x{{{statement}}}", "-".repeat(padding)));
            assert!(!redacted.contains("1234567890"), "{length}: {}", &redacted[padding..]);
        }
    }
}

#[test]
fn threads_do_not_change_the_output() {
    // Most blocks begin inside a statement, whose further lines are sensitive only because of its first line.
    let record = |number: usize| {
        let continuation = "  AND customer LIKE marker\n".repeat(number % 40);
        format!(
            "2026-11-24  7:43:17 {number} [Warning] Access denied for user 'app{}'@'10.0.{}.7'\n\
             2026-11-24  7:43:17 {number} [Note] WSREP: query: UPDATE t SET a = {number}\n{continuation}",
            number / 7,
            number % 200,
        )
    };
    let log: String = (0..1200).map(record).collect();
    let mut redactor = Redactor::new(false);
    redactor.add_path("error.log");
    redactor.learn_from_text(&log);
    let expected = redactor.redact(&log);
    assert!(!expected.contains("marker"));
    let sandbox = Sandbox::new();
    sandbox.write("error.log", &log);
    for threads in ["1", "3"] {
        assert!(sandbox.run(&["redact", "--threads", threads, "error.log"]).text() == expected, "{threads} threads");
    }
}

#[test]
fn a_value_among_many_is_replaced_where_the_output_quotes_it() {
    // Only the first of these lines show that the words in the error are row values. More precede them than are always kept.
    let row = |value: &str| format!("2026-11-24  7:43:17 9 [Note] Duplicate entry '{value}' for key 'PRIMARY'\n");
    let mut log = String::from_iter((0..12_000).map(|number| row(&format!("customer {number}"))));
    log += &row("quillfeather marrowgate");
    log.extend((12_000..12_500).map(|number| row(&format!("customer {number}"))));
    log += "2026-11-24  7:43:18 9 [ERROR] Plugin has skipped quillfeather marrowgate\n";
    let sandbox = Sandbox::new();
    sandbox.write("error.log", &log);

    for arguments in [&["report", "--format", "markdown"][..], &["analyze", "--redact", "--json"]] {
        let output = sandbox.run(&[arguments, &["error.log"]].concat());
        let text = output.text();
        assert!(text.contains("23 characters") && !text.contains("marrowgate"), "{text}{}", output.stderr);
        assert!(arguments[0] != "report" || text.contains("row values: 12501"), "{text}");
    }
}

/// Writes `ticket.zip` from the directory `logs`, after the shell commands in `limits`.
fn write_bundle_with_limits(sandbox: &Sandbox, limits: &str) -> RunOutput {
    let script = format!("{limits}; exec \"$0\" report --bundle ticket.zip logs");
    let mut command = Command::new("sh");
    command.args(["-c", &script, env!("CARGO_BIN_EXE_galera-rca")]).env("GALERA_RCA_CONFIG", "");
    run_command(command.current_dir(sandbox.path("")))
}

#[test]
fn a_bundle_has_more_logs_than_can_be_open() {
    let sandbox = Sandbox::new();
    let today = chrono::NaiveDate::from_ymd_opt(2026, 11, 24).expect("a date");
    for node in ["db1", "db2", "db3"] {
        for age in 0..365 {
            let (day, suffix) =
                (today - chrono::Days::new(age), if age > 0 { format!(".{age}") } else { String::new() });
            let line = format!("{day}  7:43:17 0 [Note] WSREP: Server {node} synced with group\n");
            sandbox.write(&format!("logs/{node}/error.log{suffix}"), line);
        }
    }

    let output = write_bundle_with_limits(&sandbox, "ulimit -n 256");
    assert_eq!(output.code, 0, "{}", output.stderr);
    let inputs = sandbox.analyze(&["ticket.zip"])["inputs"].take();
    let lines = inputs.as_array().expect("a list").iter().filter_map(|input| input["lines"].as_u64());
    assert_eq!(lines.sum::<u64>(), 3 * 365);
}

#[test]
fn a_full_temporary_directory_leaves_no_bundle() {
    let sandbox = Sandbox::new();
    sandbox.write("logs/node1.log", read_sample("tls-untrusted-ca/node1.log"));

    // A limit on the file size makes writes fail as a full disk does, and needs no privileges.
    let output = write_bundle_with_limits(&sandbox, "trap '' XFSZ; ulimit -f 8");
    assert_eq!(output.code, 2);
    assert!(output.stderr.contains("set TMPDIR") && output.stderr.contains("omit --bundle"), "{}", output.stderr);
    assert_eq!(fs::read_dir(sandbox.path("")).expect("a directory").count(), 1, "only the logs remain");
}
