//! Tests that text from a log never becomes a command: shell metacharacters in captured values and node names stay
//! inside one quoted word, in every command and option that is printed for the user to copy.

use std::fs;
use std::sync::LazyLock;

use galera_rca_diagnosis::inputs::Detail;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::Session;
use proptest::prelude::*;
use regex::Regex;
use serde_json::{Value, json};

use crate::support::{read_sample, repo_root};

/// Harmless text with a special meaning for a shell, or for code that edits a finished command.
const TOKENS: [&str; 15] =
    ["$(:)", "`:`", "${x}", ";", "|", "&", ">", "*", "\"", "'", "\\", " ./", "; ", "'<datadir>'", "{datadir}"];

/// Surrounds each token, so that it can be told from the command's own syntax.
const MARK: &str = "ZQ";

static SCANNER: LazyLock<Scanner> =
    LazyLock::new(|| Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the rules")).expect("a scanner"));

fn payload(tokens: &[&str]) -> String {
    format!("{MARK}{}{MARK}", tokens.join(MARK))
}

/// Returns the text that a shell interprets, with each single-quoted part replaced by `_`, or `None` if a quote is left
/// open. With `is_one_word`, the text ends at the first space outside quotes.
fn interpreted(command: &str, is_one_word: bool) -> Option<String> {
    let (mut text, mut quote) = (String::new(), None);
    let mut characters = command.chars();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (Some('\''), '\'') | (Some('"'), '"') => quote = None,
            (Some('\''), _) => continue,
            (None, ' ') if is_one_word => break,
            (None, '\'') => {
                quote = Some(character);
                text.push('_');
                continue;
            }
            (None, '"') => quote = Some(character),
            (_, '\\') => {
                text.push('\\');
                text.extend(characters.next());
                continue;
            }
            _ => {}
        }
        text.push(character);
    }
    quote.is_none().then_some(text)
}

/// Returns whether no token is interpreted, neither by the user's shell nor by one that the command starts.
fn is_safe(command: &str, is_one_word: bool) -> bool {
    let Some(text) = interpreted(command, is_one_word) else { return false };
    let words = shlex::split(command).filter(|_| !is_one_word).unwrap_or_default();
    let mut scripts = words.windows(3).filter(|words| words[0].ends_with("sh") && words[1] == "-c");
    !TOKENS.iter().any(|token| text.contains(&payload(&[token]))) && scripts.all(|words| is_safe(&words[2], false))
}

/// Collects the commands in a JSON output that contain a token, and the options in its sentences that do, each with
/// whether it is safe.
fn collect_commands(value: &Value, is_command: bool, found: &mut Vec<(String, bool)>) {
    static OPTION: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("--(node|without|keep|rows|config) ").expect("a regex"));
    match value {
        Value::String(text) if !text.contains(MARK) => {}
        Value::String(text) if is_command => found.push((text.clone(), is_safe(text, false))),
        Value::String(text) => {
            found.extend(OPTION.find_iter(text).map(|option| (text.clone(), is_safe(&text[option.end()..], true))));
        }
        Value::Array(items) => items.iter().for_each(|item| collect_commands(item, is_command, found)),
        // These quote the log.
        Value::Object(fields) if fields.contains_key("line") => {}
        Value::Object(fields) => {
            for (key, field) in fields {
                // The `check` of a step is a sentence, and that of an alternative cause is a command.
                let is_command = matches!(key.as_str(), "run" | "lookup_command" | "lookup")
                    || (key == "check" && fields.contains_key("cause"));
                collect_commands(field, is_command, found);
            }
        }
        _ => {}
    }
}

/// Returns the commands with a token that `analyze`, `runbook` and `bootstrap` print for the logs.
fn printed_commands(logs: &[(String, String)]) -> Vec<(String, bool)> {
    let mut session = Session::new(&SCANNER);
    for (name, text) in logs {
        session.feed(name, text.as_bytes());
    }
    let inputs = session.finish();
    let decide = |document: &_, model: &ClusterModel<'_>| inputs.bootstrap(document, model);
    let (document, answer) = inputs.analyze(&SCANNER.table, inputs.host_env(), Detail::Full, decide);
    let outputs = json!([document.plan, document, answer]);
    let mut found = Vec::new();
    collect_commands(&outputs, false, &mut found);
    found
}

/// Appends to each capture of `regex` in `log` as many of the tokens as the capture accepts.
fn inject(regex: &Regex, log: &str, tokens: &[&str]) -> String {
    let mut log = log.to_owned();
    for name in regex.capture_names().flatten() {
        for token in tokens {
            let Some(capture) = regex.captures(&log).and_then(|captures| captures.name(name)) else { break };
            let inserted = payload(&[token]);
            let changed = format!("{}{inserted}{}", &log[..capture.end()], &log[capture.end()..]);
            let captured = regex.captures(&changed).and_then(|captures| captures.name(name));
            if captured.is_some_and(|captured| captured.as_str().ends_with(&inserted)) {
                log = changed;
            }
        }
    }
    log
}

fn assert_all_safe(found: &[(String, bool)], at_least: usize) {
    let unsafe_commands: Vec<&String> = found.iter().filter(|(_, is_safe)| !is_safe).map(|(text, _)| text).collect();
    assert!(unsafe_commands.is_empty(), "{unsafe_commands:#?}");
    assert!(found.len() >= at_least, "only {} commands contain a token", found.len());
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_captured_value_stays_one_word(tokens in Just(TOKENS.to_vec()).prop_shuffle()) {
        let state_dir = payload(&["$(:)", "'", " ./"]);
        let options = format!("2020-01-01  8:00:00 0 [Note] WSREP: Passing config to GCS: base_dir = /srv/{state_dir}/; \n\
                               2020-01-01  8:00:00 0 [Note] InnoDB: Loading buffer pool(s) from /srv/{state_dir}/ib_buffer_pool\n");
        let mut found = Vec::new();
        for loaded in galera_rca_builtin::rules(&[]).expect("the rules") {
            let rule = &loaded.rule;
            let patterns = rule.matches.iter().filter_map(|signature| signature.regex.as_ref());
            let regexes: Vec<Regex> =
                patterns.filter(|pattern| pattern.contains("(?<")).filter_map(|pattern| Regex::new(pattern).ok()).collect();
            for example in &rule.examples {
                let log = regexes.iter().fold(example.log.clone(), |log, regex| inject(regex, &log, &tokens));
                if log != example.log {
                    found.extend(printed_commands(&[("db1.log".to_owned(), format!("{options}{log}\n"))]));
                }
            }
        }
        assert_all_safe(&found, 200);
    }

    #[test]
    fn node_names_and_paths_stay_one_word(tokens in Just(TOKENS.to_vec()).prop_shuffle()) {
        let mut found = Vec::new();
        let cases = fs::read_dir(repo_root().join("samples")).expect("the samples").flatten();
        for (index, case) in cases.enumerate() {
            // With all tokens at once, most lines would no longer be recognized.
            let hostile = payload(&["$(:)", tokens[index % tokens.len()]]);
            let mut logs = Vec::new();
            for file in fs::read_dir(case.path()).into_iter().flatten().flatten() {
                let name = file.file_name().to_string_lossy().into_owned();
                if file.path().extension().is_some_and(|extension| extension == "log") {
                    let mut text = String::from_utf8_lossy(&fs::read(file.path()).expect("a log")).into_owned();
                    for word in ["node1", "node2", "node3", "/var/lib/mysql", "/etc/mysql", "shop."] {
                        text = text.replace(word, &format!("{word}{hostile}"));
                    }
                    logs.push((name, text));
                }
            }
            found.extend(printed_commands(&logs));
            logs.truncate(1);
            found.extend(printed_commands(&logs));
        }
        assert_all_safe(&found, 100);
    }
}

#[test]
fn the_test_recognizes_an_unsafe_command() {
    assert!(is_safe(r"ls 'ZQ$(:)ZQ'\''ZQ' | wc", false));
    for command in ["ls ZQ$(:)ZQ", "ls \"ZQ`:`ZQ\"", "ls 'a'ZQ;ZQ''", "sudo sh -c 'ls ZQ|ZQ'", "ls 'ZQ'ZQ'"] {
        assert!(!is_safe(command, false), "{command}");
    }
}

#[test]
fn a_path_that_looks_relative_inside_is_not_edited() {
    let hostile = |node| {
        let log = String::from_utf8(read_sample(&format!("tls-untrusted-ca/{node}.log"))).expect("text");
        let directory = "2026-11-24  7:49:14 0 [Note] InnoDB: Loading buffer pool(s) from /srv/ZQ$(:)ZQ/ib_buffer_pool";
        let error = "2026-11-24  7:49:14 0 [ERROR] WSREP: Bad value '/etc/aZQ ./ZQkey.pem' for SSL parameter \
                     'socket.ssl_key': 33558541: 'error:0200100D:system library:fopen:Permission denied'";
        (format!("{node}.log"), format!("{log}{directory}\n{error}\n"))
    };
    assert_all_safe(&printed_commands(&[hostile("node3")]), 1);
}
