//! Tests that the first screen (`--brief`) has the same content at every width, and all sections for every diagnosis.
//!
//! `GALERA_RCA_CASES=DIR:DIR cargo test --test integration suite::screen::` also checks each subdirectory of logs in the given
//! directories.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Document, Resolution};
use galera_rca_report::{screen, text::TextOptions};
use galera_rca_rules::schema::Severity;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;

use crate::support::incidents::incident_directories;
use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_snapshot, assert_terminal_safe, repo_root};

static SCANNER: LazyLock<Scanner> =
    LazyLock::new(|| Scanner::new(galera_rca_builtin::rule_table(&[]).expect("rules")).expect("a search"));

fn render(document: &Document, width: usize, color: bool) -> String {
    let mut out = Vec::new();
    screen::write(&mut out, document, TextOptions { width, color }).expect("in memory");
    String::from_utf8(out).expect("text")
}

/// Removes all whitespace and shell line continuations, so that text can be compared regardless of wrapping.
fn without_whitespace(text: &str) -> String {
    text.replace(" \\\n", "").split_whitespace().collect()
}

/// Returns the section of `screen` that starts with `label`, without whitespace.
fn section(screen: &str, label: &str) -> String {
    let lines = screen.lines().skip_while(|line| !line.starts_with(label));
    lines.take_while(|line| line.starts_with(label) || line.starts_with(' ')).map(without_whitespace).collect()
}

/// Returns the first screen if its content depends on the width, or if it lacks a section, the decisive evidence, the check
/// or the fix.
fn invalid_screens(document: &Document) -> Option<String> {
    let text = render(document, 80, false);
    assert_terminal_safe(text.as_bytes(), "the screen");
    let is_same = |width: usize| without_whitespace(&render(document, width, false)) == without_whitespace(&text);
    let has_section = |label: &str| text.lines().any(|line| line.starts_with(label));
    let first = document.diagnoses.first().filter(|first| first.severity > Severity::Info);
    let is_complete = first.is_none_or(|first| {
        let shows = |part: &str| without_whitespace(&text).contains(&without_whitespace(part));
        let last_word = first.evidence[0].deciding.split_whitespace().last();
        let last_word = last_word.filter(|word| word.chars().all(char::is_alphabetic)).unwrap_or_default();
        let check = document.next_check().map(|check| &check.run);
        let success_check = document.success_check.as_ref().map(|check| &check.run);
        // A message that names no cause has a check and a repair for each likely one.
        let has_check_and_fix =
            if first.alternatives.iter().any(|likely| !likely.repair.is_empty()) && !first.is_resolved() {
                first.alternatives.iter().all(|likely| shows(&likely.check) && shows(&likely.repair))
            } else {
                check.or(success_check.filter(|_| has_section("CHECK"))).map_or(!has_section("CHECK"), |run| shows(run))
                    && document.fix.as_ref().is_none_or(|fix| {
                        fix.numbered().all(|(number, item)| {
                            section(&text, "FIX").contains(&without_whitespace(&(number + &item.text)))
                        })
                    })
            };
        ["STATUS", "CAUSE"].into_iter().all(has_section)
            && shows(&format!("{}, {} confidence", first.rule, first.confidence_level))
            && section(&text, "CAUSE").contains(last_word)
            && has_check_and_fix
            && !text.contains(['»', '«'])
    });
    (!is_same(60) || !is_same(120) || !has_section("MORE") || !is_complete).then_some(text)
}

/// Returns the paths in `directory`, or none if it is not a readable directory.
fn entries(directory: PathBuf) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().map(|entry| entry.expect("an entry").path())
}

#[test]
fn every_case_has_a_complete_first_screen() {
    let mut cases = Vec::from_iter(incident_directories().iter().map(|directory| repo_root().join(directory)));
    cases.extend(std::env::var_os("GALERA_RCA_CASES").iter().flat_map(std::env::split_paths).flat_map(entries));
    let mut failures = Vec::new();
    for case in cases {
        let mut session = Session::new(&SCANNER);
        for log in entries(case).filter(|file| file.extension().is_some_and(|extension| extension == "log")) {
            session.feed(&log.to_string_lossy(), &fs::read(&log).expect("a log"));
        }
        let document = session.document();
        failures.extend(invalid_screens(&document));
        assert_eq!(
            anstream::adapter::strip_str(&render(&document, 80, true)).to_string(),
            render(&document, 80, false)
        );
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_rule_example_has_a_complete_first_screen() {
    let (mut failures, mut diagnosis_count) = (Vec::new(), 0);
    for example in galera_rca_builtin::rules(&[]).expect("rules").iter().flat_map(|loaded| &loaded.rule.examples) {
        let mut session = Session::new(&SCANNER);
        session.begin_log("error.log", "mariadb-galera-0");
        session.feed("error.log", example.log.as_bytes());
        let document = session.document();
        diagnosis_count += document.diagnoses.len();
        failures.extend(invalid_screens(&document));
    }
    assert!(
        diagnosis_count > 1_000 && failures.is_empty(),
        "{diagnosis_count} diagnoses, {} flaws: {}",
        failures.len(),
        failures.join("\n")
    );
}

#[test]
fn first_screens_match_snapshot() {
    let cases = [
        "tls-untrusted-ca",
        "kill9-one-restart",
        "sst-user-missing",
        "nobody-bootstrapped",
        "healthy/ctl-rolling-restart",
    ];
    let screens = cases.map(|case| Sandbox::new().run_at_root(&[&format!("samples/{case}"), "--brief"]).text());
    assert_snapshot("screens.txt", &screens.join("\n"));
}

#[test]
fn full_report_orders_its_sections_and_explains_each_term_once() {
    let text = Sandbox::new().run_at_root(&["samples/tls-untrusted-ca"]).text();
    let labels = ["STATUS", "CAUSE", "EVIDENCE", "CHECK", "FIX", "WHY", "IMPACT", "OTHER CAUSES"];
    let positions = labels.map(|label| text.find(&format!("\n{label}")).expect(label));
    assert!(positions.is_sorted(), "{text}");
    let text = Sandbox::new().run_at_root(&["samples/sst-user-missing", "--width=1000"]).text();
    assert_eq!(["SST: a full copy", "donor: the node"].map(|term| text.matches(term).count()), [1, 1], "{text}");
}

#[test]
#[ignore = "needs script from util-linux"]
fn terminal_gets_the_first_screen_and_long_output_is_paged() {
    require_programs(&["script"]);
    let on_terminal = |rows: u16, pager: &str, option: &str| {
        let line = format!("stty cols 80 rows {rows}; \"$PROGRAM\" samples/tls-untrusted-ca --color=never {option}");
        let mut script = Command::new("script");
        script.args(["-qec", &line, "/dev/null"]).current_dir(repo_root()).stdin(Stdio::null());
        script.envs([
            ("PROGRAM", env!("CARGO_BIN_EXE_galera-rca")),
            ("GALERA_RCA_PAGER", pager),
            ("TERM", "xterm"),
            ("SHELL", "/bin/sh"),
        ]);
        let output = script.timed_output().expect("script of util-linux");
        assert_eq!(output.status.code(), Some(1));
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    let pager = "sed s/^/paged:/";
    let first = on_terminal(24, pager, "");
    assert!(first.lines().count() <= 22 && first.contains("\nMORE"), "{first}");
    assert!(on_terminal(24, pager, "--full").contains("paged:WHY"));
    assert!(on_terminal(24, pager, "--full --no-pager").contains("\nWHY"));
    assert!(on_terminal(500, pager, "--full").contains("\nWHY"));
    assert!(on_terminal(24, "no-such-pager", "--full").contains("\nWHY"));
}

#[test]
fn reason_at_the_end_of_a_long_line_is_shown_even_if_redacted() {
    let line = format!(
        "2026-11-24  8:00:00 0 [ERROR] WSREP: {}error while trying to listen 'tcp://10.1.2.3:4567?socket.non_blocking=1', \
         asio error 'bind: Address already in use'\n",
        "at ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:16 ".repeat(9)
    );
    for option in ["--redact=off", "--redact"] {
        let text = without_whitespace(
            &Sandbox::new().run_with_input(&["--brief", "--width=60", option], line.as_bytes()).text(),
        );
        assert!(text.contains("errorwhile") && text.contains("alreadyinuse'") && !text.contains("-11f1-"), "{text}");
    }
}

/// Analyzes the log of a server that cannot start because its port is in use.
fn port_in_use_document() -> Document {
    let mut session = Session::new(&SCANNER);
    session.feed(
        "db1.log",
        b"2026-11-24  8:00:00 0 [ERROR] Can't start server: Bind on TCP/IP port. Got error: 98: Address already in use\n",
    );
    session.document()
}

#[test]
fn decisive_words_are_bold() {
    let text =
        Sandbox::new().run_at_root(&["samples/tls-untrusted-ca", "--brief", "--width=120", "--color=always"]).text();
    assert!(text.contains("failed: \x1b[1munable to get local"), "{text}");
}

#[test]
fn cluster_outage_is_shown_with_its_duration() {
    let time = |clock: &str| ReportTimestamp::parse(&format!("2026-11-24T{clock}")).expect("a time");
    let mut document = port_in_use_document();
    for (to, expected) in [
        (Some(time("07:53:26")), "The whole cluster was unavailable for 4min 12s (07:49:14 to 07:53:26)."),
        (None, "The whole cluster has been unavailable for at least 4min 12s, since 07:49:14."),
    ] {
        document.cluster_outage =
            Some(ClusterOutage { uncertain_seconds: None, from: time("07:49:14"), to, seconds: 252 });
        let text = render(&document, 120, false);
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn short_ongoing_outage_has_no_duration_and_a_clean_shutdown_is_not_an_outage() {
    let mut document = port_in_use_document();
    let from = ReportTimestamp::parse("2026-11-24T07:49:14").expect("a time");
    document.cluster_outage = Some(ClusterOutage { uncertain_seconds: None, from, to: None, seconds: 59 });
    let text = render(&document, 120, false);
    assert!(text.contains("The whole cluster has been unavailable since 07:49:14."), "{text}");
    for node in &mut document.now {
        node.state = galera_rca_model::state::OperationalState::Stopped;
    }
    let text = render(&document, 120, false);
    assert!(!text.contains("The whole cluster"), "{text}");
}

#[test]
fn resolved_diagnosis_is_worded_by_its_resolution() {
    let mut document = port_in_use_document();
    document.diagnoses[0].in_service_since = ReportTimestamp::parse("2026-11-24T08:05:00");
    for (resolution, expected) in [
        (Resolution::Sst, "This problem was resolved at"),
        (Resolution::LaterStart, "This problem did not recur when the server was started at"),
        (Resolution::QuietPeriod, "This problem has not recurred since"),
    ] {
        document.diagnoses[0].resolution = Some(resolution);
        let text = render(&document, 120, false);
        assert!(text.contains(&format!("{expected} 2026-11-24 08:05:00.")), "{text}");
    }
}

#[test]
fn confidence_is_shown_as_a_level() {
    let mut document = port_in_use_document();
    for (confidence, level) in [(0.9, "high"), (0.89, "medium"), (0.7, "medium"), (0.69, "low")] {
        document.diagnoses[0].confidence = confidence;
        document.diagnoses[0].confidence_level = galera_rca_document::ConfidenceLevel::from_confidence(confidence);
        assert!(render(&document, 120, false).contains(&format!(", {level} confidence\n")), "{confidence}");
        assert_eq!(serde_json::json!(document.diagnoses[0])["confidence_level"], level);
    }
}

#[test]
fn command_that_changes_something_is_never_shown_as_a_check() {
    let mut document = port_in_use_document();
    assert!(render(&document, 80, false).contains("\nCHECK "));
    document.diagnoses[0].verify.iter_mut().for_each(|check| check.safe = false);
    document.headline = galera_rca_document::headline::Headline::choose(&document);
    let text = render(&document, 80, false);
    assert!(!text.contains("\nCHECK ") && text.contains("\nFIX "), "{text}");
}

#[test]
fn error_without_a_rule_is_shown() {
    let text = Sandbox::new().run_with_input(&["--brief"], b"2026-11-24  7:48:40 0 [ERROR] Nobody knows this\n").text();
    assert!(text.starts_with("WARNING") && text.contains("Nobody knows this") && text.contains("\nCHECK "), "{text}");
}
