//! Tests that input which is only partly understood gets no all-clear.

use std::fmt::Write as _;
use std::time::SystemTime;

use galera_rca_document::outcome::ExitOutcome;
use galera_rca_document::{Document, Verdict};
use galera_rca_rules::schema::Severity;
use serde_json::{Value, json};

use crate::support::analysis::document_in;
use crate::support::incidents::{
    Incident, check_each, describe_failures, is_input_selected, plain_logs, subdirectories,
};
use crate::support::seeded::SeededChoices;
use crate::support::{Sandbox, assert_phrases, read_sample};

/// Alters one line, which is given without its newline. The number is a width between 30 and 130.
type Alteration = fn(&str, usize) -> Vec<u8>;

/// Ways in which programs wrap, cut, prefix, escape and encode lines.
const ALTERATIONS: [(&str, Alteration); 23] = [
    ("hard wrap", |line, width| rows(line, width, "")),
    ("soft line breaks", |line, width| rows(line, width, "=")),
    ("frame", |line, width| rows(&format!("{line:width$}"), width, "\u{2502}")),
    ("pager", |line, width| match line.floor_char_boundary(width.min(100) / 2 + 30) {
        end if end < line.len() => format!("{}>\n", &line[..end]).into(),
        _ => format!("{line}\n").into(),
    }),
    ("word wrap", |line, width| word_wrapped(line, width).into()),
    ("quotation", |line, _| format!("> {line}\n").into()),
    ("label", |line, _| format!("stderr: {line}\n").into()),
    ("markup", |line, _| format!("<p>{}</p>\n", line.replace('>', "&gt;").replace('\t', "&#9;")).into()),
    ("markup in one line", |line, _| format!("{}<br>", line.replace('>', "&gt;")).into()),
    ("trailing backslash", |line, _| format!("{}\\\n", line.replace('{', "\\{").replace('}', "\\}")).into()),
    ("spreadsheet", |line, _| {
        if line.contains(',') { format!("\"{line}\"\r\n") } else { format!("{line}\r\n") }.into()
    }),
    ("json strings", |line, _| format!("{}\n", json!(line)).into()),
    ("escaped newlines", |line, _| format!("{line}\\n").into()),
    ("escaped brackets", |line, _| format!("{}\n", line.replace('[', "\\[").replace(']', "\\]")).into()),
    ("color without escape", |line, _| format!("{}\n", line.replace("WSREP", "[01;31m[KWSREP[m[K")).into()),
    ("capital letters", |line, _| format!("{}\n", line.to_uppercase()).into()),
    ("small letters", |line, _| format!("{}\n", line.to_lowercase()).into()),
    ("carriage returns", |line, _| format!("{line}\r").into()),
    ("percent encoding", |line, _| encoded(line, |byte| !byte.is_ascii_alphanumeric(), "%")),
    ("hexadecimal", |line, _| encoded(line, |_| true, "")),
    ("utf-16", |line, _| format!("{line}\n").encode_utf16().flat_map(u16::to_le_bytes).collect()),
    ("no-break spaces in latin-1", |line, _| with_latin_1_spaces(line)),
    ("reversed bits", |line, _| line.bytes().map(|byte| !byte).chain(*b"\n").collect()),
];

fn rows(line: &str, width: usize, ending: &str) -> Vec<u8> {
    let characters = Vec::from_iter(line.chars());
    let rows = Vec::from_iter(characters.chunks(width).map(String::from_iter));
    let last_ending = if ending == "=" { "" } else { ending };
    format!("{}{last_ending}\n", rows.join(&format!("{ending}\n"))).into()
}

fn word_wrapped(line: &str, width: usize) -> String {
    let (mut text, mut column) = (String::new(), 0);
    for word in line.split_inclusive(' ') {
        if column > 0 && column + word.len() > width {
            (text, column) = (text + "\n", 0);
        }
        (text, column) = (text + word, column + word.len());
    }
    text + "\n"
}

fn encoded(line: &str, is_encoded: fn(u8) -> bool, mark: &str) -> Vec<u8> {
    let mut text = String::new();
    for byte in line.bytes() {
        if is_encoded(byte) { write!(text, "{mark}{byte:02X}").expect("in memory") } else { text.push(byte.into()) }
    }
    (text + "\n").into()
}

fn with_latin_1_spaces(line: &str) -> Vec<u8> {
    let text = line.replace("  ", "\u{a0} ").replace('\t', "\u{a0}\u{a0}\u{a0} ") + "\n";
    text.chars().map(|character| u8::try_from(character).unwrap_or(b'?')).collect()
}

/// Returns `log` with the lines from index `first` on altered.
fn altered(log: &str, first: usize, alter: Alteration, width: usize) -> Vec<u8> {
    let lines = log.lines().enumerate();
    lines
        .flat_map(|(index, line)| if index < first { format!("{line}\n").into() } else { alter(line, width) })
        .collect()
}

fn analyze_directory(sandbox: &Sandbox, names: impl Iterator<Item = String>) -> Document {
    document_in(&sandbox.path(""), &Vec::from_iter(names))
}

/// Returns the alterations of a failing sample that get a clean outcome, or an incomplete one without a message.
fn harmless_looking_alterations(incident: &Incident, seed: u64) -> Vec<String> {
    let logs = plain_logs(&format!("samples/{}", incident.name()));
    if incident.analyze(&incident.inputs(), None).outcome(Severity::Error) != ExitOutcome::Findings {
        return Vec::new();
    }

    let mut choices = SeededChoices::new(seed + incident.name().bytes().map(u64::from).sum::<u64>());
    let mut misses = Vec::new();
    for (name, alter) in
        ALTERATIONS.into_iter().filter(|(name, _)| is_input_selected(&format!("{}{name}", incident.name())))
    {
        for percent in [0, 1 + choices.below(95)] {
            let (sandbox, width) = (Sandbox::new(), 30 + choices.below(101));
            for (file, log) in &logs {
                sandbox.write(file, altered(log, log.lines().count() * percent / 100, alter, width));
            }

            let run = sandbox.run(&[&["--json"][..], &Vec::from_iter(logs.keys().map(String::as_str))].concat());
            if run.code == 0 || (run.code == 2 && run.stderr.is_empty()) {
                misses.push(format!("{name} from {percent}% at width {width} has the status {}", run.code));
            }
        }
    }
    misses
}

fn assert_no_alteration_looks_harmless(seed: u64) {
    let mut samples = subdirectories("samples");
    samples.retain(|directory| !directory.ends_with("healthy"));
    let incidents = Vec::from_iter(samples.iter().map(|directory| Incident::load(directory)));
    let (_, failures) = check_each(&incidents, |incident| {
        let misses = harmless_looking_alterations(incident, seed);
        assert!(misses.is_empty(), "seed {seed}: {}", misses.join("; "));
    });
    assert!(failures.is_empty(), "{}", describe_failures(&failures));
}

#[test]
fn alterations_of_a_failing_sample_never_have_the_status_0() {
    assert_no_alteration_looks_harmless(0);
}

#[test]
#[ignore = "its seed changes every day"]
fn long_running_alterations_with_a_new_seed() {
    let seconds = SystemTime::UNIX_EPOCH.elapsed().expect("a clock").as_secs();
    assert_no_alteration_looks_harmless(
        std::env::var("GALERA_RCA_SEED").map_or(seconds / 86_400, |seed| seed.parse().expect("a number")),
    );
}

fn split_brain_as_rich_text() -> (Sandbox, Vec<String>) {
    let (sandbox, logs) = (Sandbox::new(), plain_logs("samples/second-cluster-bootstrapped"));
    for (file, log) in &logs {
        sandbox.write(
            file,
            format!("{{\\rtf1\\ansi\n{}}}", log.replace('{', "\\{").replace('}', "\\}").replace('\n', "\\\n")),
        );
    }
    (sandbox, logs.into_keys().collect())
}

#[test]
fn message_names_the_first_line_that_is_not_plain_text() {
    let (sandbox, files) = split_brain_as_rich_text();
    let run = |options: &[&str]| sandbox.run(&[options, &Vec::from_iter(files.iter().map(String::as_str))].concat());

    let screen = run(&["--brief"]);
    assert_eq!(screen.code, 2, "{}", screen.text());
    assert_phrases(&screen.text(), &["UNKNOWN"], &["No problems", "None lost", "No sign of a loss"]);
    let line = 1 + std::fs::read_to_string(sandbox.path("node1.log"))
        .expect("a log")
        .lines()
        .position(|line| line.contains("view(view_id("))
        .expect("a view");
    assert_phrases(
        &screen.stderr,
        &[&format!("node1.log:{line} is not plain text: 'view(view_id("), "Save the log as text"],
        &[],
    );

    let plugin = run(&["--format=nagios"]);
    assert_eq!(plugin.code, 3);
    assert_phrases(&plugin.text(), &["GALERA UNKNOWN", "is not plain text"], &[]);
    assert_eq!(run(&["bootstrap"]).code, 2);
}

#[test]
fn partly_understood_log_keeps_its_failure_and_proves_nothing_for_a_start() {
    let (sandbox, logs) = (Sandbox::new(), plain_logs("samples/opt-unknown-key"));
    let start_of = |document: Document| document.fix.expect("a FIX").text;
    for (file, log) in &logs {
        sandbox.write(file, log);
    }
    assert_phrases(
        &start_of(analyze_directory(&sandbox, logs.keys().cloned())),
        &["grastate.dat"],
        &["--before-restart"],
    );

    let quoted = "\"2026-11-24  7:57:40 0 [Note] WSREP: a, b\"\n".repeat(2);
    sandbox.write("node3.log", logs["node3.log"].replacen('\n', &format!("\n{quoted}"), 1));
    let document = analyze_directory(&sandbox, logs.keys().cloned());
    assert_eq!(document.outcome(Severity::Error), ExitOutcome::Findings);
    assert_ne!(json!(document.data)["answer"], "none-lost");
    assert_phrases(&start_of(document), &["--before-restart"], &["grastate.dat"]);
}

#[test]
fn no_report_quotes_a_line_that_was_not_understood() {
    let (sandbox, logs) = (Sandbox::new(), plain_logs("samples/opt-unknown-key"));
    sandbox.write("node1.log", logs["node1.log"].clone() + &"card 4111111111111111 (TO: 5)\n".repeat(3));
    let report = sandbox.run(&["report", "--format=json", "node1.log"]);
    assert_phrases(&report.text(), &["is not plain text"], &["4111111111111111"]);
}

#[test]
fn lines_that_real_servers_have_joined_are_plain_text() {
    // Real servers print a record after a dump without a line break, and two writers can cut each other's lines.
    for name in ["bootstrap/second-component-has-closed", "openstack/interrupted-recovery-has-no-unit"] {
        let screen = Sandbox::new().run_at_root(&["--brief", &format!("tests/incidents/{name}/evidence.tar.xz")]);
        assert_phrases(&(screen.text() + &screen.stderr), &["FAILURE"], &["not plain text"]);
    }
}

#[test]
fn ordinary_irregularities_keep_the_all_clear() {
    let (sandbox, logs) = (Sandbox::new(), plain_logs("samples/healthy/ctl-rolling-restart"));
    let verdict_with = |change: &dyn Fn(&str) -> String| {
        for (file, log) in &logs {
            sandbox.write(&format!("logs/{file}"), change(log));
        }
        let document = analyze_directory(&sandbox, ["logs".to_owned()].into_iter());
        (document.verdict, document.outcome(Severity::Error))
    };
    let clean = verdict_with(&|log| log.to_owned());
    assert_eq!(clean.1, ExitOutcome::Clean);

    sandbox.write(
        "logs/notes.txt",
        "We saw this:\n\n> \"2026-11-24  7:57:40 0 [Note] WSREP: gcomm: connected\"\n\nand restarted.\n",
    );
    let mixed_line = "\nsocat: x 2026-11-24  7:57:40 0 [Note] WSREP: Shifting CLOS\n";
    assert_eq!(
        verdict_with(&|log| format!("11-24  7:57:40 0 [Note] WSREP: Shifting CLOSED -> OPEN (TO: 0)\n{log}")),
        clean
    );
    assert_eq!(verdict_with(&|log| log.replacen('\n', mixed_line, 1)), clean);
    assert_eq!(
        verdict_with(&|log| format!("root@db:~# cat error.log\n{log}root@db:~# uptime\n 07:57:40 up 3 days\n")),
        clean
    );
    let last_time = |log: &str| log.lines().rfind(|line| line.starts_with("20")).expect("a line")[..19].to_owned();
    assert_eq!(verdict_with(&|log| format!("{log}{} 0 [Note] WSREP: Shifting SY", last_time(log))), clean);
    assert_eq!(verdict_with(&|log| format!("{log}{} 0 [Note] WSREP: Some future wording\n", last_time(log))), clean);
}

/// Returns the lines of a healthy node as entries of an export.
fn entries(entry: fn(&str) -> Value) -> Vec<Value> {
    String::from_utf8_lossy(&read_sample("healthy/ctl-rolling-restart/node1.log")).lines().map(entry).collect()
}

#[test]
fn export_that_says_that_it_is_incomplete_gets_no_all_clear() {
    let hits = entries(|line| json!({"_source": {"message": line}}));
    let rows = entries(|line| json!([{"field": "@message", "value": line}, {"field": "@logStream", "value": "db1"}]));
    let (events, count) = (entries(|line| json!({"message": line})), hits.len());
    let search = |timed_out: bool, failed: u8, total: usize| {
        json!({"timed_out": timed_out, "_shards": {"failed": failed}, "hits": {"total": {"value": total}, "hits": hits}}).to_string()
    };
    let query = |status: &str, matched: usize| {
        json!({"results": rows, "statistics": {"recordsMatched": matched as f64}, "status": status}).to_string()
    };
    let (first, second) = events.split_at(count / 2);
    let first_page = json!({"events": first, "nextToken": "Bxkq"}).to_string();

    for (export, mark) in [
        (search(false, 0, count), ""),
        (search(true, 0, count), "timed_out is true"),
        (search(false, 1, count), "_shards.failed is 1"),
        (search(false, 0, count + 1), "hits.total.value is"),
        (query("Complete", count), ""),
        (query("Running", count), "status is Running"),
        (query("Complete", count + 1), "statistics.recordsMatched is"),
        (format!("{first_page}\n{}", json!({"events": second})), ""),
        (first_page, "nextToken refers to a further page"),
    ] {
        let run = Sandbox::new().run_with_input(&["--json"], export.as_bytes());
        assert_eq!(run.code, if mark.is_empty() { 0 } else { 2 }, "{mark}: {}", run.stderr);
        assert!(run.stderr.contains(mark) && run.stderr.is_empty() == mark.is_empty(), "{mark}: {}", run.stderr);
    }
}

#[test]
fn journal_that_ends_with_a_kill_shows_a_server_that_is_down() {
    let log = String::from_utf8_lossy(&read_sample("healthy/ctl-rolling-restart/node1.log")).into_owned();
    let running = &log[..log.find("Normal shutdown").and_then(|end| log[..end].rfind('\n')).unwrap_or(log.len())];
    let journal = String::from_iter(running.lines().map(|line| format!("Nov 24 23:00:00 db1 mariadbd[43]: {line}\n")));
    for action in [
        "Sent signal SIGKILL to main process 43 (mariadbd) on client request.",
        "Sending signal SIGKILL to process 127 (mariadbd) on client request.",
        "Killing process 43 (mariadbd) with signal SIGKILL.",
    ] {
        let sandbox = Sandbox::new();
        sandbox.write("db1.log", format!("{journal}Nov 24 23:00:05 db1 systemd[1]: mariadb.service: {action}\n"));
        assert_eq!(
            analyze_directory(&sandbox, ["db1.log".to_owned()].into_iter()).verdict,
            Verdict::Failure,
            "{action}"
        );
    }
}

#[test]
fn bootstrap_does_not_call_unread_input_empty() {
    let run = Sandbox::new().run_with_input(&["bootstrap", "-"], b"Some text\nthat is no log\n");
    assert_eq!(run.code, 2);
    assert_phrases(&run.text(), &[], &["no node has any data", "backup"]);
}
