//! Tests that the first screen (`--brief`) has the same content at every width, and all sections for every diagnosis.

use std::process::{Command, Stdio};

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Document, Resolution};
use galera_rca_session::Session;

use crate::support::analysis::scanner;
use crate::support::incidents::{is_input_selected, sampled_count};
use crate::support::prerequisites::require_programs;
use crate::support::screen_properties::{incomplete_screen, render, without_whitespace};
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_phrases, read_sample, read_sample_with_shutdown, repo_root};

#[test]
fn every_rule_example_has_a_complete_first_screen() {
    let (mut failures, mut diagnosis_count) = (Vec::new(), 0);
    let rules = galera_rca_builtin::rules(&[]).expect("rules");
    let selected = rules.iter().filter(|loaded| is_input_selected(&loaded.rule.id));
    for example in selected.flat_map(|loaded| &loaded.rule.examples) {
        let mut session = Session::new(scanner());
        session.begin_log("error.log", "mariadb-galera-0");
        session.feed("error.log", example.log.as_bytes());
        let document = session.document();
        diagnosis_count += document.diagnoses.len();
        failures.extend(incomplete_screen(&document));
    }
    assert!(
        diagnosis_count > sampled_count(1_000) as usize && failures.is_empty(),
        "{diagnosis_count} diagnoses, {} flaws: {}",
        failures.len(),
        failures.join("\n")
    );
}

#[test]
fn full_report_orders_its_sections_and_explains_each_term_once() {
    let text = Sandbox::new().run_at_root(&["samples/tls-untrusted-ca"]).text();
    let labels = ["STATUS", "CAUSE", "CHECK", "FIX", "EVIDENCE", "FURTHER STEPS", "WHY", "IMPACT", "OTHER CAUSES"];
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
        let line =
            format!("stty cols 80 rows {rows}; \"$PROGRAM\" samples/tls-untrusted-ca/node3.log --color=never {option}");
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
    assert!(first.lines().count() <= 23 && first.contains("\nMORE"), "{first}");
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
    let mut session = Session::new(scanner());
    session.feed(
        "db1.log",
        b"2026-11-24  8:00:00 0 [ERROR] Can't start server: Bind on TCP/IP port. Got error: 98: Address already in use\n",
    );
    session.document()
}

#[test]
fn decisive_words_are_bold() {
    let text = Sandbox::new()
        .run_at_root(&["samples/tls-untrusted-ca/node1.log", "--brief", "--width=120", "--color=always"])
        .text();
    assert!(text.contains("failed: \x1b[1munable to get local"), "{text}");
}

#[test]
fn cluster_outage_is_shown_with_its_duration() {
    let time = |clock: &str| ReportTimestamp::parse(&format!("2026-11-24T{clock}")).expect("a time");
    let mut document = port_in_use_document();
    // During a failure, an outage that is over is shown only if there is room.
    document.fix = None;
    for (to, expected) in [
        (Some(time("07:53:26")), "The whole cluster was unavailable for 4min 12s (07:49:14 to 07:53:26)."),
        (None, "The whole cluster has been unavailable for at least 4min 12s, since 07:49:14."),
    ] {
        document.cluster_outage = Some(ClusterOutage {
            is_certain: true,
            uncertain_seconds: None,
            may_end_earlier: false,
            from: time("07:49:14"),
            to,
            seconds: 252,
        });
        let text = render(&document, 120, false);
        assert!(without_whitespace(&text).contains(&without_whitespace(expected)), "{text}");
    }
}

#[test]
fn short_ongoing_outage_has_no_duration_and_a_clean_shutdown_is_not_an_outage() {
    let mut document = port_in_use_document();
    let from = ReportTimestamp::parse("2026-11-24T07:49:14").expect("a time");
    document.cluster_outage = Some(ClusterOutage {
        is_certain: true,
        uncertain_seconds: None,
        may_end_earlier: false,
        from,
        to: None,
        seconds: 59,
    });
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
        (Resolution::Sst, "Resolved at"),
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
    document.headline = galera_rca_diagnosis::choose_headline(&document.assessment(), false);
    let text = render(&document, 80, false);
    assert!(!text.contains("\nCHECK ") && text.contains("\nFIX "), "{text}");
}

#[test]
fn error_without_a_rule_is_shown() {
    let text = Sandbox::new().run_with_input(&["--brief"], b"2026-11-24  7:48:40 0 [ERROR] Nobody knows this\n").text();
    assert!(text.starts_with("WARNING") && text.contains("Nobody knows this") && text.contains("leads:"), "{text}");
}

#[test]
fn no_duration_spans_a_clock_that_may_have_jumped_forward() {
    let sandbox = Sandbox::new();
    for node in ["node1", "node2", "node3"] {
        let mut log =
            String::from_utf8(read_sample_with_shutdown(&format!("opt-unknown-key/{node}.log"))).expect("text");
        if node == "node3" {
            let last_start = log.rfind("Starting MariaDB").and_then(|at| log[..at].rfind('\n')).expect("a restart");
            let late_lines = log.split_off(last_start).replace("\n2026-11-24", "\n2027-12-29");
            log.push_str(&late_lines);
        }
        sandbox.write(&format!("{node}.log"), log);
    }
    let run = |command: &[&str]| sandbox.run(&[command, &["node1.log", "node2.log", "node3.log"]].concat()).text();
    assert_phrases(&run(&["--brief"]), &["The whole cluster has been unavailable since 2026-11-24"], &[]);
    let list = run(&["incidents"]);
    assert_phrases(&list, &["its clock may be wrong"], &[]);
    assert!(!list.contains("at least 399d") && !list.contains("down for 399d"), "{list}");
}

#[test]
fn evidence_of_a_duplicate_name_is_the_line_of_that_member() {
    let sandbox = Sandbox::new();
    let view = "2026-11-24  8:09:02 2 [Note] WSREP: ================================================
View:
  id: ce7b9535-e7da-11f1-a359-aace47ddf325:17
  status: primary
  protocol_version: 4
  capabilities: MULTI-MASTER, CERTIFICATION
  final: no
  own_index: 1
  members(2):
\t0: 7054b62b-e7db-11f1-a13e-66e953010978, db2
\t1: 733465e8-e7db-11f1-9740-66e953010978, db2
=================================================
";
    sandbox.write("db.log", view);
    let screen = sandbox.run(&["--brief", "db.log"]).text();
    assert_phrases(&screen, &["db.log:11 08:09:02 1: 733465e8…, db2"], &[]);
}

#[test]
fn evidence_from_a_pipe_has_its_node_and_time() {
    let logs = ["node1", "node2", "node3"].map(|node| read_sample(&format!("opt-unknown-key/{node}.log"))).concat();
    let output = crate::support::run_command(Sandbox::new().command().arg("--brief").write_stdin(logs));
    assert_phrases(&output.text(), &["(node3) 07:57:46 Unrecognized parameter"], &[]);
}
