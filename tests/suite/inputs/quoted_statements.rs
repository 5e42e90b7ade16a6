//! The lines of a statement that the server quotes are data, even if they look like lines of the log.

use galera_rca_log::decode::{DecodeOptions, LogDecoder, decode_to_text};
use proptest::prelude::*;

use crate::support::{Sandbox, analyze_logs};

const SYNCED: &str = "2026-11-24  8:17:50 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)\n";

const FATAL_LINES: &str = "2026-11-24  8:17:55 0 [ERROR] WSREP: Bad value '/etc/MARKER' for SSL parameter 'socket.ssl_key': \
    -2147483635: 'error:FFFFFFFF8000000D:system library::Permission denied'\n2026-11-24  8:17:55 0 [ERROR] Aborting\n";

/// The level, first words and last words of the messages with which an applier reports a failed statement.
const MESSAGES: [(&str, &str, &str); 3] = [
    ("ERROR", "Slave SQL: Error", "', Internal MariaDB error code: 1050"),
    ("ERROR", "Slave SQL: Error", "', Gtid 0-1-5, Internal MariaDB error code: 1050"),
    ("Warning", "WSREP: Ignoring error", "', Error_code: 1050"),
];

/// Returns a message as MariaDB 10.11.19 logs it, which cuts it after 1023 bytes.
fn message((level, opening, closing): (&str, &str, &str), comment: &str) -> String {
    let mut text = format!(
        "{opening} 'Table 'stock' already exists' on query. Default database: 'shop'. \
         Query: 'create table stock (a int) /*{comment}*/{closing}"
    );
    text.truncate(1023);
    format!("2026-11-24  8:17:55 6 [{level}] {text}\n")
}

/// Returns the verdict, the node state and the rules.
fn outcome(log: &str) -> (String, String, Vec<String>) {
    let document = analyze_logs(&[("db1", format!("{SYNCED}{log}"))]);
    let rules = document["diagnoses"].as_array().expect("a list").iter().map(|found| found["rule"].to_string());
    (document["verdict"].to_string(), document["now"][0]["state"].to_string(), rules.collect())
}

#[test]
fn lines_of_a_statement_change_nothing() {
    let inner_message = message(MESSAGES[2], "");
    for form in MESSAGES {
        let expected = outcome(&message(form, " "));
        for comment in [
            format!("\n{FATAL_LINES}"),
            format!("\n\n{}", FATAL_LINES.trim_end()),
            format!("{}\n{FATAL_LINES}", form.2),
            format!("\n{FATAL_LINES}{inner_message}{FATAL_LINES}"),
        ] {
            assert_eq!(outcome(&message(form, &comment)), expected, "{comment}");
        }
        let cut = message(form, &format!("\n{}", FATAL_LINES.repeat(20)));
        assert_eq!(outcome(&cut), outcome(&message(form, &" ".repeat(2000))), "{cut}");
    }
}

#[test]
fn lines_of_a_statement_are_data_in_a_journal_too() {
    let log = format!("{SYNCED}{}", message(MESSAGES[0], &format!("\n{FATAL_LINES}")));
    let journal: String = log.lines().flat_map(|line| ["Nov 24 08:17:55 db1 mariadbd[7]: ", line, "\n"]).collect();
    let ran = Sandbox::new().run_with_input(&["runbook", "--width=200"], journal.as_bytes());
    assert!(!ran.text().contains("MARKER"), "{}", ran.text());
    assert_eq!(Sandbox::new().run_with_input(&["--brief"], journal.as_bytes()).code, 0);
}

#[test]
fn statement_in_a_crash_report_is_data() {
    let report = |statement: &str| {
        format!(
            "261124  8:17:55 [ERROR] mysqld got signal 11 ;\nQuery (0x7f95d27ff5c3): {statement}\n\nOptimizer switch: a=on\n"
        )
    };
    assert_eq!(outcome(&report(&format!("SELECT 1 /*\n{FATAL_LINES}*/"))), outcome(&report("SELECT 1")));
}

#[test]
fn errors_after_a_quotation_are_found_with_their_line_numbers() {
    for form in MESSAGES {
        let closed = message(form, "\nsecond line\n");
        let unclosed = closed.split_inclusive('\n').next().expect("a line").to_owned();
        let cut = message(form, &"a line\n".repeat(200));
        let apply_error = "2026-11-24  8:17:56 6 [ERROR] Slave SQL: Error executing row event: 'Table 'shop.c' doesn't \
                           exist', Internal MariaDB error code: 1146\n";
        for before in [&closed, &unclosed, &cut, &message(form, "")] {
            for after in ["", &closed, &message(form, ""), apply_error] {
                let log = format!("{SYNCED}{before}{FATAL_LINES}{after}");
                let document = analyze_logs(&[("db1", log)]);
                let diagnoses = document["diagnoses"].as_array().expect("a list");
                let mut evidence = diagnoses.iter().flat_map(|found| found["evidence"].as_array().expect("a list"));
                let found = evidence.find(|line| line["text"].as_str() == FATAL_LINES.lines().next());
                assert_eq!(
                    found.map(|line| &line["line"]),
                    Some(&(before.lines().count() + 2).into()),
                    "{before}{after}"
                );
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn joined_lines_do_not_depend_on_how_the_input_arrives(chunk_bytes in 1..3000_usize, repeats in 0..8_usize) {
        let quoting = message(MESSAGES[0], &format!("\n{}", FATAL_LINES.repeat(repeats)));
        let log = format!("{SYNCED}{}", quoting.repeat(600));
        let mut decoder = LogDecoder::new(&DecodeOptions::with_year(2026), 1);
        let mut text = Vec::new();
        for chunk in log.as_bytes().chunks(chunk_bytes) {
            decoder.feed(chunk);
            text.extend(std::iter::from_fn(|| decoder.next_block()).flat_map(|block| block.text));
        }
        decoder.finish();
        text.extend(std::iter::from_fn(|| decoder.next_block()).flat_map(|block| block.text));
        prop_assert_eq!(text.iter().filter(|byte| **byte == b'\n').count(), 601);
        prop_assert!(text == decode_to_text(log.as_bytes()));
    }
}
