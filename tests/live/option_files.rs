//! Starts real servers with the recorded option files, before and after `check --diff` is applied.

use std::process::Command;

use galera_rca_rules::tables::{StartupOutcome, config_check};

use crate::support::option_files::{RECORDED_SERVERS, check_text, patched_text, recorded_cases};
use crate::support::prerequisites::require_root;
use crate::support::wait::{TIME_LIMIT, TimedCommand as _};
use crate::support::{Sandbox, repo_root};

/// Starts the server of `suite` with each option file. Returns a line with the result and the first error for each.
fn start_servers(suite: &str, texts: &[&str]) -> Vec<String> {
    let sandbox = Sandbox::new();
    let files = texts.iter().enumerate().map(|(number, text)| sandbox.write(&format!("{number}.cnf"), text));
    let script = repo_root().join("scripts/servers/server_sandbox.py");
    let output = Command::new(script).arg(suite).args(files).output_within(3 * TIME_LIMIT).expect("the script runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let results: Vec<String> = String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect();
    assert_eq!(results.len(), texts.len());
    results
}

fn may_be_refused(outcome: StartupOutcome) -> bool {
    matches!(outcome, StartupOutcome::DoesNotStart | StartupOutcome::MayNotStart)
}

/// Asserts that the server still does what was recorded, and that it starts with every patched file. The only
/// exception is a file that was refused before, and for which the patch leaves a possible reason to the user. A patch
/// never changes whether a server that started uses Galera.
fn assert_server_agrees(server: usize) {
    require_root();
    let (series, suite) = RECORDED_SERVERS[server];
    let cases = recorded_cases();
    let mut failures = Vec::new();
    let texts: Vec<&str> = cases.iter().map(|case| case.text.as_str()).collect();
    for (case, result) in cases.iter().zip(start_servers(suite, &texts)) {
        if !result.starts_with(case.results[server].to_ascii_lowercase()) {
            failures.push(format!("{}: {result}", case.line));
        }
    }

    let mut patched_files = Vec::new();
    for case in &cases {
        for known_series in [Some(series), None] {
            let document = check_text(&case.text, known_series);
            let Some(patched) = patched_text(&case.text, &document) else { continue };
            let outcome = check_text(&patched, known_series).startup[0].outcome;
            let mut undecided = document.corrections[0].undecided.iter().filter_map(|id| config_check(id)?.startup);
            let is_reported = may_be_refused(outcome) || undecided.any(may_be_refused);
            if case.results[server] != 'R' || !is_reported {
                patched_files.push((case, patched));
            }
        }
    }
    let texts: Vec<&str> = patched_files.iter().map(|(_, text)| text.as_str()).collect();
    for ((case, patched), result) in patched_files.iter().zip(start_servers(suite, &texts)) {
        let is_expected = match case.results[server] {
            'C' => result.starts_with("cluster"),
            'S' => result.starts_with("standalone"),
            _ => result.starts_with("cluster") || result.starts_with("standalone"),
        };
        if !is_expected {
            failures.push(format!("{}: after the patch, {result}\n{patched}", case.line));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "needs root and scripts/servers/debian-root, and takes about ten minutes"]
fn long_running_option_files_on_mariadb_10_11() {
    assert_server_agrees(0);
}

#[test]
#[ignore = "needs root and scripts/servers/debian-root, and takes about ten minutes"]
fn long_running_option_files_on_mariadb_11_8() {
    assert_server_agrees(1);
}
