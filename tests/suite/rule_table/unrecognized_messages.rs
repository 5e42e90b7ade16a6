//! Measures how well the tool guesses the area and rule of a line that no rule matches.
//! `cargo test unrecognized_messages -- --nocapture` prints the accuracy figures.

use std::sync::LazyLock;

use galera_rca_report::explain::explain_text;
use galera_rca_report::explain::guess::similar_rules;
use galera_rca_rules::schema::{Role, Rule};
use galera_rca_rules::similarity::wordings;
use galera_rca_rules::terms::extract_terms;
use galera_rca_scan::scanner::Scanner;

use crate::support::{Sandbox, read_sample};

/// Tab-separated rule ids and their decisive log lines, for the rules that were reproduced on real clusters.
const DECISIVE_LINES: &str = include_str!("../../wordings/decisive.tsv");

static SCANNER: LazyLock<Scanner> = LazyLock::new(|| {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("a search")
});

fn rules() -> impl Iterator<Item = &'static Rule> {
    SCANNER.table.rules.iter().map(|compiled| &compiled.rule)
}

/// Returns each rule of [`DECISIVE_LINES`] with its line.
fn reproduced_cases() -> impl Iterator<Item = (&'static Rule, &'static str)> {
    let rows = DECISIVE_LINES.lines().filter_map(|row| row.split_once('\t'));
    rows.map(|(id, line)| (rules().find(|rule| rule.id == id).expect(id), line))
}

/// Returns the cause rules outside [`DECISIVE_LINES`] whose first example is a single line, each with that line.
fn other_cause_cases() -> impl Iterator<Item = (&'static Rule, &'static str)> {
    let causes = rules().filter(|rule| rule.role == Role::Cause && !DECISIVE_LINES.contains(&format!("{}\t", rule.id)));
    causes.filter_map(|rule| Some((rule, rule.examples.first()?.log.trim()))).filter(|(_, log)| !log.contains('\n'))
}

/// Returns `rule` and the guesses for `line` as if the line were unknown. Excludes the patterns and examples of every
/// rule that matches the line or its event, or has it in an example. Event triggers and reason tables are never used
/// for guessing.
fn guess_as_if_unknown((rule, line): (&'static Rule, &str)) -> (&'static Rule, Vec<&'static Rule>) {
    static KNOWN_WORDINGS: LazyLock<Vec<(&str, Vec<u32>)>> =
        LazyLock::new(|| rules().flat_map(|rule| wordings(rule).map(|text| (&*rule.id, term_hashes(text)))).collect());
    let (explanation, line_terms) = (explain_text(&SCANNER, line.as_bytes()), term_hashes(line));
    let matching =
        explanation.messages.iter().flat_map(|message| &message.meanings).filter_map(|meaning| meaning.rule.as_deref());
    let quoting = KNOWN_WORDINGS.iter().filter(|(_, known)| *known == line_terms).map(|(id, _)| *id);
    let excluded: Vec<&str> = matching.chain(quoting).chain([&*rule.id]).collect();
    (rule, similar_rules(&SCANNER.table, line, &excluded))
}

/// Returns the hashes of the search terms in `text`, by which two wordings are recognized as the same.
fn term_hashes(text: &str) -> Vec<u32> {
    extract_terms(text).iter().map(|term| term.hash).collect()
}

/// Prints accuracy figures under `label` and returns two percentages: cases whose first guess has the right area, and
/// cases whose guesses include the right rule.
fn accuracy(label: &str, cases: impl Iterator<Item = (&'static Rule, Vec<&'static Rule>)>) -> (f64, f64) {
    let cases: Vec<_> = cases.collect();
    let percentage = |is_correct: fn(&Rule, &[&Rule]) -> bool| {
        100.0 * cases.iter().filter(|(rule, guesses)| is_correct(rule, guesses)).count() as f64 / cases.len() as f64
    };
    let area = percentage(|rule, guesses| guesses.first().is_some_and(|guess| guess.area == rule.area));
    let first = percentage(|rule, guesses| guesses.first().is_some_and(|guess| guess.id == rule.id));
    let top_three = percentage(|rule, guesses| guesses.iter().any(|guess| guess.id == rule.id));
    #[allow(clippy::print_stdout, reason = "prints the accuracy figures")]
    {
        for (rule, guess) in cases.iter().filter_map(|(rule, guesses)| Some((rule, guesses.first()?))) {
            if rule.area != guess.area {
                println!("  {label}: {}/{} is taken for {}/{}", rule.area, rule.id, guess.area, guess.id);
            }
        }
        println!("{label} ({}): area {area:.1} %, first {first:.1} %, among three {top_three:.1} %", cases.len());
    }
    (area, top_three)
}

#[test]
fn unknown_lines_are_guessed_accurately() {
    let causes = accuracy(
        "proven causes",
        reproduced_cases().filter(|(rule, _)| rule.role == Role::Cause).map(guess_as_if_unknown),
    );
    let all = accuracy("proven causes and symptoms", reproduced_cases().map(guess_as_if_unknown));
    let others = accuracy("other causes", other_cause_cases().map(guess_as_if_unknown));
    assert!(causes.0 >= 85.0 && causes.1 >= 60.0);
    assert!(all.0 >= 80.0 && others.0 >= 70.0 && others.1 >= 55.0);
}

#[test]
fn reworded_line_is_guessed_as_its_rule() {
    let reworded = other_cause_cases().map(|(rule, line)| {
        let mut words: Vec<&str> = line.split(' ').collect();
        let changed = words.len() * 3 / 4;
        words[changed] = "presently";
        (rule, similar_rules(&SCANNER.table, &words.join(" "), &[]))
    });
    assert!(accuracy("one word changed", reworded).1 >= 90.0);
}

#[test]
fn common_error_phrases_get_the_right_area() {
    for (phrase, area) in [
        ("certificate verify failed", "tls"),
        ("certificate has expired", "tls"),
        ("handshake failure", "tls"),
        ("failed to load private key", "tls"),
        ("SST failed", "sst"),
        ("lost quorum", "membership"),
    ] {
        let line = format!("2026-11-24  7:48:40 0 [ERROR] WSREP: {phrase}\n");
        let document = Sandbox::new().run_with_input(&["--format", "json"], line.as_bytes()).json();
        let guess = similar_rules(&SCANNER.table, &line, &[]).first().map(|rule| rule.area.as_str());
        assert!(document["diagnoses"][0]["category"] == area || guess == Some(area), "{phrase}: {guess:?}");
    }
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
        let line = format!("2026-09-08T08:30:01.115393Z 0 [ERROR] [{code}] [Galera] we might have lost quorum");
        let explanation = Sandbox::new().run(&["explain", "--format=json", &line]).json();
        explanation["messages"][0]["nearest"].as_array().map_or(0, Vec::len)
    };
    assert!(similar("MY-000000") > 0);
    assert_eq!(similar("MY-019999"), 0);
}
