//! Tests that no limit on what is kept of a log lets old lines hide a new one.

use galera_rca_document::{Document, Verdict};
use galera_rca_log::parse::line_prefix::Level;

use crate::support::Sandbox;
use crate::support::analysis::document_in;

const HEALTHY_START: &str = "\
2026-11-24  6:00:00 0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 0 as process 100
2026-11-24  6:00:02 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)
2026-11-24  6:00:02 2 [Note] WSREP: Synchronized with group, ready for connections
";

const NEW_ERROR: &str = "example failure that no rule will ever match";

/// Returns a line that follows those of [`analyze_after_healthy_log`].
fn line(level: &str, message: &str) -> String {
    format!("2026-11-24  9:00:00 0 [{level}] {message}\n")
}

/// Returns a word that differs for each number. The template of a message has no digits.
fn word(number: usize) -> String {
    number.to_string().bytes().map(|digit| char::from(digit - b'0' + b'k')).collect()
}

fn distinct_messages(level: &str, count: usize) -> String {
    (0..count).map(|number| line(level, &format!("example message of the kind {}", word(number)))).collect()
}

fn analyze_after_healthy_log(lines: &str) -> Document {
    let sandbox = Sandbox::new();
    sandbox.write("node1.log", format!("{HEALTHY_START}{lines}"));
    document_in(&sandbox.path(""), &["node1.log".to_owned()])
}

fn quotes_new_error(document: &Document) -> bool {
    document.unexplained.iter().any(|message| message.level == Level::Error && message.text.contains(NEW_ERROR))
}

#[test]
fn a_new_error_is_reported_among_any_number_of_unknown_messages() {
    let error = line("ERROR", NEW_ERROR);
    for lines in [
        distinct_messages("Warning", 1_000) + &error,
        distinct_messages("ERROR", 1_000) + &error,
        error.clone() + &distinct_messages("Warning", 1_000),
        line("Warning", NEW_ERROR) + &error,
    ] {
        let document = analyze_after_healthy_log(&lines);
        assert!(quotes_new_error(&document));
        assert_eq!(document.verdict, Verdict::Warning);

        let count: u64 = document.unexplained.iter().map(|message| message.count).sum();
        assert_eq!(count, lines.lines().count() as u64, "the merged messages are still counted");
    }
}

#[test]
fn a_warning_at_the_end_of_a_large_log_can_be_a_lead() {
    let filler = line("Note", &"x".repeat(4_000)).repeat(4_500);
    let start = line("Note", "Starting MariaDB 10.11.19-MariaDB source revision 0 as process 200");
    let end = line("Warning", NEW_ERROR) + &line("ERROR", "Aborting");

    let sandbox = Sandbox::new();
    sandbox.write("db1.log", [filler, start, end].concat());
    let document = document_in(&sandbox.path(""), &["db1.log".to_owned()]);
    assert!(document.leads.iter().any(|lead| lead.summary().contains(NEW_ERROR)));
}

#[test]
fn a_blocked_proxy_is_found_after_many_other_clients() {
    let abandoned = |second: usize, host: &str| {
        format!(
            "2026-11-24  9:{:02}:{:02} 7 [Warning] Aborted connection 7 to db: 'unconnected' user: 'unauthenticated' host: \
             '{host}' (This connection closed normally without authentication)\n",
            second / 60,
            second % 60
        )
    };
    let mut lines = String::new();
    for client in 0..100 {
        lines += &(abandoned(0, &format!("client-{}", word(client))) + &abandoned(0, &format!("10.1.0.{client}")));
    }
    for second in 1..200 {
        lines += &abandoned(second, if second < 100 { "proxy" } else { "10.0.0.9" });
    }

    let document = analyze_after_healthy_log(&lines);
    assert!(document.diagnoses.iter().any(|diagnosis| diagnosis.rule.contains("blocked")));
}
