//! Tests the conventions that all commands share: the size of the help, one name and one syntax for each option, and
//! errors for unknown filter values.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Arg, Command};
use serde_json::Value;

use crate::support::{Sandbox, repo_root, run_command};

const SAMPLE: &str = "samples/tls-untrusted-ca";
const SAMPLE_RULE: &str = "tls-peer-certificate-untrusted";

/// Returns every visible command, including nested ones, with its full name, such as `rules show`.
pub(crate) fn all_commands() -> Vec<(String, Command)> {
    let mut commands = Vec::new();
    for command in galera_rca::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        commands.push((command.get_name().to_owned(), command.clone()));
        for nested in command.get_subcommands() {
            commands.push((format!("{} {}", command.get_name(), nested.get_name()), nested.clone()));
        }
    }
    commands
}

/// Returns the visible options of a command, by long name.
fn options_of(command: &Command) -> BTreeMap<&str, &Arg> {
    command.get_arguments().filter(|arg| !arg.is_hide_set()).filter_map(|arg| Some((arg.get_long()?, arg))).collect()
}

fn value_name(arg: &Arg) -> &str {
    arg.get_value_names().filter(|_| arg.get_action().takes_values()).map_or("", |names| names[0].as_str())
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

#[test]
fn short_help_of_every_command_fits_one_screen() {
    let sandbox = Sandbox::new();
    for name in all_commands().into_iter().map(|(name, _)| name).chain([String::new()]) {
        let output = sandbox.run(&words(&format!("{name} -h")));
        let help = output.text();
        assert_eq!(output.code, 0, "{name}: {}", output.stderr);
        // The 24th row is for the shell's prompt.
        assert!(help.lines().count() < 24, "{name}: {} lines\n{help}", help.lines().count());
        assert!(help.lines().all(|line| line.chars().count() <= 80), "{name}:\n{help}");
    }
}

#[test]
fn help_has_every_command_and_three_examples_on_one_screen() {
    for option in ["-h", "--help"] {
        let help = Sandbox::new().run(&[option]).text();
        assert!(help.lines().count() < 24 && help.lines().all(|line| line.len() <= 80), "{help}");
        for (name, _) in all_commands().iter().filter(|(name, _)| !name.contains(' ')) {
            assert!(words(&help).contains(&name.as_str()), "{name}: {help}");
        }
        assert_eq!(help.lines().filter(|line| line.starts_with("  ") && line.contains("galera-rca")).count(), 3);
    }
}

#[test]
fn guessed_commands_get_a_hint() {
    for (line, hint) in [
        ("-f LOG", "galera-rca follow"),
        ("--follow LOG", "galera-rca follow"),
        ("status", "collect"),
        ("version", "--version"),
        ("postmortem LOG", "report --incident"),
        ("db1 db2 db3", "galera-rca collect db1 db2 db3"),
        ("explain LOG", "galera-rca analyze"),
        ("compare LOG LOG", "galera-rca analyze"),
    ] {
        let output = Sandbox::new().run_at_root(&words(&line.replace("LOG", &format!("{SAMPLE}/node1.log"))));
        assert!(output.code == 2 && output.stderr.contains(hint), "{line}: {}", output.stderr);
    }
}

#[test]
fn definitions_pass_the_checks_of_clap() {
    galera_rca::command().debug_assert();
}

#[test]
fn an_option_has_the_same_short_form_and_value_in_every_command() {
    // `--output` is a directory for `redact`, which writes several files. `--config` is a remote path for `collect`.
    let may_differ_in_value = ["output", "config"];
    let commands = all_commands();
    let (mut by_long, mut by_short) = (BTreeMap::new(), BTreeMap::new());
    for (name, command) in &commands {
        for (long, arg) in options_of(command) {
            let value = if may_differ_in_value.contains(&long) { "" } else { value_name(arg) };
            let syntax = (arg.get_short(), value);
            assert_eq!(*by_long.entry(long).or_insert(syntax), syntax, "{name} --{long}");
            if let Some(short) = arg.get_short() {
                assert_eq!(*by_short.entry(short).or_insert(long), long, "{name} -{short}");
            }
            assert!(arg.get_help().is_some(), "{name} --{long} has no description");
            assert_ne!(value, "SECONDS", "{name} --{long} must take a DURATION");
        }
    }
    for (short, long) in [('o', "output"), ('y', "yes"), ('u', "user"), ('S', "socket")] {
        assert_eq!(by_short[&short], long);
    }
}

#[test]
fn related_options_appear_together() {
    for (name, command) in all_commands() {
        let options = options_of(&command);
        for (option, companions) in [
            ("format", "json"),
            ("redact", "redact-map redact-uuids"),
            ("defaults-file", "user socket timeout"),
            ("fail-on", "ignore"),
            ("min-severity", "ignore"),
        ] {
            let is_complete = words(companions).iter().all(|companion| options.contains_key(companion));
            assert!(is_complete || !options.contains_key(option), "{name} has --{option} without {companions}");
        }
    }
}

#[test]
fn every_duration_option_accepts_the_same_forms() {
    let mut checked = BTreeSet::new();
    for (name, command) in all_commands() {
        for (long, _) in options_of(&command).into_iter().filter(|(_, arg)| value_name(arg) == "DURATION") {
            let required = match (name.as_str(), long) {
                ("collect", _) => Some("db1".to_owned()),
                ("check", "wait") => Some("--before-restart".to_owned()),
                _ => None,
            };
            let arguments = |value| [name.clone(), format!("--{long}={value}")].into_iter().chain(required.clone());
            let parses = |value| command.clone().try_get_matches_from(arguments(value)).is_ok();
            assert!(["5s", "3h", "90", "2 minutes"].into_iter().all(parses), "{name} --{long}");
            assert!(!["soon", "-5s", "99999999999d"].into_iter().any(parses), "{name} --{long}");
            checked.insert(long.to_owned());
        }
    }
    assert!(checked.contains("timeout") && checked.contains("interval"), "{checked:?}");
}

#[test]
fn since_accepts_a_duration_in_every_spelling() {
    let sandbox = Sandbox::new();
    let time = |hours| (chrono::Utc::now() - chrono::TimeDelta::hours(hours)).format("%F %T");
    sandbox.write("db.log", format!("{} 0 [ERROR] first oddity\n{} 0 [ERROR] second oddity\n", time(5), time(1)));
    for since in ["3h", "-3h", "10800", "3 hours ago"] {
        let unexplained = sandbox.run(&["--json", "--since", since, "db.log"]).json()["unexplained"].to_string();
        assert!(unexplained.contains("second oddity") && !unexplained.contains("first oddity"), "{since}");
    }
}

#[test]
fn unknown_values_and_common_mistakes_are_errors_with_advice() {
    let sandbox = Sandbox::new();
    for (line, advice) in [
        ("analyse", "unknown command or file 'analyse'; did you mean 'analyze'?"),
        ("timeline --only node9", "node1, node2, node3"),
        ("timeline --kind votes", "transfer"),
        ("--ignore tls-peer-certificate-untrustd", SAMPLE_RULE),
        ("timeline --ignore tls-peer-certificate-untrustd", SAMPLE_RULE),
        ("follow --ignore tls-peer-certificate-untrustd", SAMPLE_RULE),
        ("stall --ignore stall-table-lok", "stall-table-lock"),
        ("collect --ignore node-kiled", "node-killed"),
        ("--format brief", "--format assistant"),
        ("--json --format markdown", "cannot be used with"),
        ("-o report.txt", "galera-rca report -o"),
        ("stall -phunter2", "--defaults-file"),
        ("stall --password=hunter2", "--defaults-file"),
    ] {
        let output = sandbox.run_at_root(&words(&format!("{line} {SAMPLE}")));
        assert_eq!((output.code, output.text().as_str()), (2, ""), "{line}");
        assert!(output.stderr.contains(advice) && !output.stderr.contains("hunter2"), "{line}: {}", output.stderr);
    }
}

#[test]
fn ignored_rule_affects_neither_verdict_nor_exit_status() {
    let sandbox = Sandbox::new();
    for (command, input) in [("analyze", SAMPLE), ("stall", "tests/incidents/stall/lock-tables-write")] {
        let before = sandbox.run_at_root(&[command, "--json", input]);
        assert_eq!((before.code, &before.json()["verdict"]), (1, &Value::from("failure")), "{command}");
        let rule = before.first_rule().expect("a diagnosis");
        let after = sandbox.run_at_root(&[command, "--json", "--ignore", &rule, input]);
        assert_ne!(after.json()["verdict"], "failure", "{command}");
        assert_eq!(after.json()["ignored"], 1, "{command}");
        assert_eq!(after.code, 0, "{command}: {}", after.text());
        assert!(!after.text().contains(&rule) && after.stderr.contains("because of --ignore"), "{}", after.stderr);
    }
}

#[test]
fn redacted_timeline_has_the_same_rows_without_names_or_addresses() {
    let sandbox = Sandbox::new();
    let row_kinds = |timeline: Value| -> Vec<Value> {
        timeline["rows"].as_array().expect("a list").iter().map(|row| row["kind"].clone()).collect()
    };
    let directories = repo_root().join("samples").read_dir().expect("shipped").flatten().map(|entry| entry.path());
    for directory in directories.filter(|path| path.join("incident.toml").exists()) {
        let run = |options: &str| {
            run_command(sandbox.command().current_dir(&directory).args(words(&format!("timeline --all {options} ."))))
        };
        let (text, json) = (run("--redact"), run("--redact --json"));
        assert_eq!((text.code, json.code), (0, 0), "{}: {}", directory.display(), text.stderr);
        // In some samples, node3 fails before it logs its name, and a generic file name is not a secret.
        for secret in ["node1", "node2", "10.77.", "127.0.1."] {
            assert!(!(text.text() + &json.text()).contains(secret), "{}: {secret}", directory.display());
        }
        assert_eq!(row_kinds(json.json()), row_kinds(run("--json").json()), "{}", directory.display());
    }
}
