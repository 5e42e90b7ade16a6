//! Tests shell completions. The packaging checks also load them into real shells.

use regex::Regex;

use super::command_line::all_commands;
use crate::support::{Sandbox, read_sample};

/// Returns the completion candidates for `line`, the text typed after `galera-rca`, without their descriptions.
fn completions(sandbox: &Sandbox, line: &str) -> Vec<String> {
    let output = sandbox.run(&["complete", "--", &format!("galera-rca {line}")]);
    assert_eq!(output.code, 0, "{line}: {}", output.stderr);
    output.text().lines().filter_map(|line| line.split('\t').next()).map(str::to_owned).collect()
}

#[test]
fn every_option_is_completed() {
    let sandbox = Sandbox::new();
    let options = Regex::new(r"(?m)^  (?:-\w, |    )(--[a-z-]+)").expect("a form");
    for command in all_commands().into_iter().map(|(name, _)| name).chain([String::new()]) {
        let help = sandbox.run(&command.split_whitespace().chain(["--help"]).collect::<Vec<_>>()).text();
        let candidates = completions(&sandbox, &format!("{command} --"));
        for option in options.captures_iter(&help).map(|captures| captures[1].to_owned()) {
            assert!(candidates.iter().any(|candidate| candidate.trim_end_matches('=') == option), "{command} {option}");
        }
    }
}

#[test]
fn log_paths_nodes_and_rule_ids_are_completed() {
    let sandbox = Sandbox::new();
    sandbox.write("logs/my error.log", read_sample("tls-untrusted-ca/node1.log"));
    sandbox.write("logs/my \x1b[2J.log", "");
    for (line, expected) in [
        ("timel", "timeline"),
        ("--color n", "never"),
        ("lo", "logs/"),
        (r"logs/my\ ", "logs/my error.log"),
        ("follow 'logs/my", "logs/my error.log"),
        ("--node db1=logs/", "db1=logs/my error.log"),
        ("--rules=l", "--rules=logs/"),
        ("timeline 'logs/my error.log' --only ", "node1"),
        ("rules show tls-peer-certificate-untr", "tls-peer-certificate-untrusted"),
        ("explain tls-peer-certificate-untr", "tls-peer-certificate-untrusted"),
        ("follow --exit-on stall-table-l", "stall-table-lock"),
        ("follow --exit-on synce", "synced"),
        ("timeline --kind tr", "transfer"),
        ("--ignore tls-peer-certificate-untr", "tls-peer-certificate-untrusted"),
        ("rules list --area tl", "tls"),
    ] {
        assert_eq!(completions(&sandbox, line), [expected], "{line}");
    }
    for malformed in ["\\", "# ", "-- -", "--since -3h -ä", "--=", "'\""] {
        completions(&sandbox, malformed);
    }
}
