//! Tests that redaction leaks nothing at its limits or inside long statements, and that it keeps the program's own words.

use galera_rca_bundle::redact::Redactor;
use serde_json::json;

use crate::support::{Sandbox, read_sample};

const PREFIX: &str = "2026-11-24  8:17:55 6";

/// A record that follows the tested lines, and must stay readable.
const NEXT_RECORD: &str = "2026-11-24  8:17:56 0 [Note] WSREP: Flow-control interval: [28, 28]";

/// Asserts that `redact` leaves no `MARKER` in `lines`, and that it keeps the record after them.
#[track_caller]
fn assert_redacted(lines: &str) {
    let output = Sandbox::new().run_with_input(&["redact"], format!("{lines}\n{NEXT_RECORD}\n").as_bytes());
    let text = output.text();
    let end = &text[text.ceil_char_boundary(text.len().saturating_sub(600))..];
    assert_eq!(output.code, 0, "{}", output.stderr);
    assert!(!text.contains("MARKER") && text.contains(NEXT_RECORD), "{end}");
}

fn failed_statement(statement: &str) -> String {
    format!(
        "{PREFIX} [ERROR] Slave SQL: Error 'The table 't' is full' on query. Default database: ''. \
         Query: '{statement}', Internal MariaDB error code: 1114"
    )
}

#[test]
fn passwords_are_learned_after_any_number_of_statements() {
    let rows: String = (0..10_100).map(|row| format!("({row}, 'some text'),\n")).collect();
    let statement = failed_statement(&format!("INSERT INTO t VALUES\n{rows}(0, 'the end')"));
    assert_redacted(&format!(
        "{statement}\n{PREFIX} [Note] backup --password=MARKER\n{PREFIX} [Note] it printed MARKER"
    ));
}

#[test]
fn no_text_inside_a_statement_ends_it() {
    let long_row = format!("('{}'),\n", "x".repeat(2000));
    for statement in [
        "INSERT INTO t VALUES ('first\n2026-11-24 08:00:00 1 [Note] MARKER paid\nMARKER')",
        "INSERT INTO t VALUES ('\n2026-11-24 08:00:00 1 [Note] MARKER')",
        "INSERT INTO t VALUES ('it''s \\' \"\n2026-11-24 08:00:00 1 [Note] MARKER')",
        "INSERT INTO t VALUES\n(1, '2026-11-24 08:00:00 1 [Note] MARKER'),\n(2, 'MARKER')",
        "INSERT INTO t VALUES ('\n{\"MARKER\": 1}\nMARKER: 2026-11-24 08:00:00 1 [Note] x')",
        "INSERT INTO t /*\n2026-11-24 08:00:00 1 [Note] MARKER */ VALUES (1)",
        "CREATE TABLE t AS SELECT * FROM u WHERE a='x' FOR UPDATE -- MARKER\nMARKER",
        &format!("INSERT INTO t VALUES {long_row}('first\n2026-11-24 08:00:00 1 [Note] MARKER')"),
    ] {
        assert_redacted(&failed_statement(statement));
    }
    for statement in [
        "UPDATE mail SET body='Hello\n--- original message ---\n*** MARKER\n\nMARKER' WHERE id=2",
        "UPDATE mail\n\nSET body='MARKER',\nTRANSACTION_ID='MARKER'",
    ] {
        assert_redacted(&format!(
            "MariaDB thread id 9, OS thread handle 1, query id 5 localhost root Updating\n{statement}"
        ));
    }
    assert_redacted("Query (0x7f): UPDATE t SET a='x\nStatus: MARKER'\n\nConnection ID (thread ID): 7");
    assert_redacted(&format!("{PREFIX} [Note] ran insert into log (error_code, gtid , text) values (1, 2, 'MARKER')"));
}

#[test]
fn a_statement_that_the_server_truncated_inside_a_literal_ends_at_the_next_record() {
    let start = format!("INSERT INTO t VALUES ('{}MARKER", "x".repeat(950));
    assert_redacted(&format!("{PREFIX} [Note] WSREP: Victim thread:\n   SQL: {start}"));
    assert_redacted(&failed_statement(&start).replace("', Internal", ", Internal"));
}

#[test]
fn row_values_in_error_texts_are_replaced() {
    for error in [
        "Truncated incorrect DOUBLE value: 'MARKER'",
        "Truncated incorrect DOUBLE value: 'a' in MARKER'",
        "Truncated incorrect DOUBLE value: 'MARKER\nMARKER'",
        "Invalid utf8mb4 character string: 'MARKER'",
        "BIGINT value is out of range in 'MARKER + 1'",
        "Got overflow when converting 'MARKER' to INT. Value truncated",
        "Table has no partition for value MARKER",
        "Duplicate entry 'MARKER\nMARKER' for key 'PRIMARY'",
    ] {
        assert_redacted(&failed_statement("alter table t modify a double").replace("The table 't' is full", error));
    }
}

#[test]
fn text_beyond_a_limit_is_replaced_as_a_whole() {
    let long_password = format!("{}MARKER", "a-b ".repeat(1100));
    assert_redacted(&format!(
        "{PREFIX} [Note] --password='{long_password}'\n{PREFIX} [Note] it printed {long_password}"
    ));
    assert_redacted(&format!("{PREFIX} [Note] cannot reach {}MARKER.example.com", "label.".repeat(60)));
    assert_redacted(&format!("{PREFIX} [Note] ran grant {}usage on MARKER.* to MARKER", "create view, ".repeat(20)));
    let innermost = format!("{PREFIX} [Note] password=\"MARKER\"");
    assert_redacted(&(0..10).fold(innermost, |line, _| json!({ "log": line }).to_string()));
}

#[test]
fn an_overlong_line_is_replaced() {
    assert_redacted(&format!("{PREFIX} [Note] {} password= MARKER", " ".repeat((16 << 20) - 40)));
}

#[test]
fn a_password_that_is_a_prefix_of_another_is_replaced() {
    assert_redacted(&format!("{PREFIX} [Note] token=MARKER token=MARKER2\n{PREFIX} [Note] it printed MARKER; twice"));
}

#[test]
fn the_start_of_a_shortened_value_is_replaced() {
    let mut redactor = Redactor::new(false);
    redactor.learn_from_text("backup --password=MARKERsecret --host=MARKERhost");
    let cut_line = format!("{} MARKERsec", "x".repeat(2000));
    let value = json!({ "cause": "It printed MARKERsec… and MARKERho… again.", "text": cut_line });
    assert!(!redactor.redact_value(value).to_string().contains("MARKER"));
}

#[test]
fn redaction_replaces_values_and_keeps_the_words_of_rules() {
    // These users are called like words in the title and the fix of the diagnosis.
    let logins = ["mismatch", "wsrep-cluster"]
        .map(|user| format!("{PREFIX} [Warning] Access denied for user '{user}'@'localhost' (using password: YES)\n"));
    for extra_lines in [String::new(), logins.concat()] {
        let sandbox = Sandbox::new();
        for node in ["node1", "node2", "node3"] {
            let log = read_sample(&format!("addr-cluster-name-mismatch/{node}.log"));
            sandbox.write(&format!("logs/{node}.log"), [&log, extra_lines.as_bytes()].concat());
        }
        let output = sandbox.run(&["report", "-o", "report.md", "--redact-map", "map", "logs"]);
        let report = std::fs::read_to_string(sandbox.path("report.md")).expect(&output.stderr);
        assert!(report.contains("name mismatch with node-"), "{report}");
        assert!(!report.contains("prod_galera") && !report.contains("'mismatch'"), "{report}");
        let map = std::fs::read_to_string(sandbox.path("map")).expect("the map");
        assert_eq!(map.lines().filter(|line| line.starts_with("cluster-")).count(), 2, "{map}");
    }
}
