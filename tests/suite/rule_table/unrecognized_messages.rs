//! Tests what the program says about a line that no rule matches.

use galera_rca_report::explain::explain_text;
use galera_rca_scan::scanner::Scanner;

use crate::support::{Sandbox, read_sample};

/// Tab-separated rule ids and their decisive log lines, for the rules that were reproduced on real clusters.
const DECISIVE_LINES: &str = include_str!("../../wordings/decisive.tsv");

/// Replaces or drops every third plain word, or swaps the halves of the message, as a later release may reword it.
fn reword(line: &str, case: usize) -> String {
    let (prefix, message) = line.split_at(line.find("] ").map_or(0, |end| end + 2));
    let mut words = Vec::from_iter(message.split(' '));
    let plain = words.iter_mut().filter(|word| word.len() > 2 && word.chars().all(char::is_alphabetic));
    for word in plain.skip(1).step_by(3) {
        *word = if case % 3 == 1 { "" } else { "problem" };
    }
    if case % 3 == 2 {
        let half = words.len() / 2;
        words.rotate_left(half);
    }
    format!("{prefix}{}", words.join(" "))
}

#[test]
fn a_reworded_line_is_similar_to_its_rule() {
    let scanner =
        Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("a search");
    let (mut unknown, mut misses) = (0, Vec::new());
    for (case, (rule, line)) in DECISIVE_LINES.lines().filter_map(|row| row.split_once('\t')).enumerate() {
        // A warning is not compared with critical rules.
        let explanation = explain_text(&scanner, reword(&line.replace("[Warning]", "[ERROR]"), case).as_bytes());
        let Some(message) = explanation.messages.first().filter(|message| message.meanings.is_empty()) else {
            continue;
        };
        unknown += 1;
        if message.nearest.iter().all(|similar| similar.rule != rule) {
            misses.push(rule);
        }
    }
    // The decisive line of some rules is an ordinary one, such as a start, that only its context makes a fault.
    assert!(unknown >= 100 && 5 * misses.len() <= unknown, "of {unknown} lines, these lack their rule: {misses:?}");
}

#[test]
fn unknown_warning_gets_no_guess_and_does_not_change_the_verdict() {
    let sandbox = Sandbox::new();
    let unknown_line = b"2026-11-24  7:48:40 0 [Warning] WSREP: we might have lost quorum\n";
    for log in
        [read_sample("tls-untrusted-ca/node3.log"), b"2026-11-24  7:48:39 0 [Note] InnoDB: Using liburing\n".to_vec()]
    {
        let extended = [&log[..], unknown_line].concat();
        let [before, after] = [&log, &extended].map(|log| sandbox.run_with_input(&["--format", "json"], log));
        assert_eq!((before.code, before.first_rule()), (after.code, after.first_rule()));
        assert_eq!(before.json()["verdict"], after.json()["verdict"]);
        for format in ["text", "markdown", "json"] {
            let page = sandbox.run_with_input(&["--format", format], &extended).text();
            assert!(
                page.contains("we might have") && !page.contains("guess") && !page.contains("most_likely"),
                "{page}"
            );
        }
    }
}

#[test]
fn routine_warnings_of_mysql_8_do_not_suggest_a_fault() {
    let lines = [
        "[MY-010097] [Server] Insecure configuration for --secure-log-path: Current value does not restrict location of generated files.",
        "[MY-011810] [Server] Insecure configuration for --pid-file: Location '/var/run/mysqld' in the path is accessible to all OS users.",
        "[MY-014084] [InnoDB] Threads are unable to reserve space in redo log which can't be reclaimed due to the 'log_checkpointer' consumer still lagging behind at LSN = 7.",
    ];
    let log = lines.map(|line| format!("2026-09-08T08:30:01.115393Z 0 [Warning] {line}\n")).concat();
    let output = Sandbox::new().run_with_input(&["--full"], log.as_bytes());
    let report = output.text();
    assert!(output.code == 0 && report.contains("innodb_redo_log_capacity"), "{report}");
    assert!(!report.contains("corrupt") && !report.contains("Insecure"), "{report}");
}

#[test]
fn explain_does_not_guess_at_a_line_with_an_unknown_error_code() {
    let similar = |code: &str| {
        let line =
            format!("2026-09-08T08:30:01.115393Z 0 [ERROR] [{code}] [Galera] no nodes coming from a prim vue, no prim");
        let explanation = Sandbox::new().run(&["explain", "--format=json", &line]).json();
        explanation["messages"][0]["nearest"].as_array().map_or(0, Vec::len)
    };
    assert!(similar("MY-000000") > 0);
    assert_eq!(similar("MY-019999"), 0);
}
