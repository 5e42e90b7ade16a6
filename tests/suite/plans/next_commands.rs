//! Tests the way from the first screen to the repair: the suggested commands, the numbers of the steps, and the guards.

use std::path::Path;

use assert_cmd::Command;
use galera_rca_plan::{Command as PlanCommand, Line};
use galera_rca_report::command::wrap_command;
use galera_rca_text::quote::single_quote;
use proptest::prelude::*;
use regex::Regex;

use crate::support::analysis::document_in;
use crate::support::incidents::{incident, subdirectories};
use crate::support::{RunOutput, Sandbox, assert_phrases, read_sample, repo_root, run_command};

/// Returns each `galera-rca` command on a screen with its continuation lines. Some commands need a cluster.
fn suggested_commands(screen: &str) -> Vec<&str> {
    let command = Regex::new(r"galera-rca\s(?:\\\n|[^`\n])*").expect("a regex");
    let needs_cluster = |command: &&str| {
        [" collect", " compare", " verify", " --before-restart"].iter().any(|name| command.contains(name))
    };
    command.find_iter(screen).map(|found| found.as_str()).filter(|command| !needs_cluster(command)).collect()
}

/// Runs a command in a new shell in `directory`, with the program on the `PATH`.
fn paste(command: &str, directory: &Path) -> RunOutput {
    let programs = Path::new(env!("CARGO_BIN_EXE_galera-rca")).parent().expect("a directory");
    let mut shell = Command::new("/bin/sh");
    shell.env_clear().env("GALERA_RCA_CONFIG", "").env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
    run_command(shell.args(["-c", command]).current_dir(directory))
}

#[test]
fn commands_on_the_screens_of_the_samples_work_as_printed() {
    let samples = [subdirectories("samples"), subdirectories("samples/healthy")].concat();
    for sample in samples.iter().filter(|sample| !sample.ends_with("healthy")) {
        let screen = paste(&format!("galera-rca --brief {sample}/*.log"), repo_root()).text();
        let commands = suggested_commands(&screen);
        assert!(!commands.is_empty(), "{screen}");
        for command in commands {
            let output = paste(command, repo_root());
            assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{command}");
            assert!(output.text().contains("node1"), "{command}: {}", output.text());
        }
    }
}

#[test]
fn a_suggested_command_repeats_the_options_and_quotes_the_inputs() {
    let sandbox = Sandbox::new();
    for (file, log) in [("it's $HOME.log", "node1"), ("-2.log", "node2"), ("rotate-ca", "node3")] {
        sandbox.write(file, read_sample(&format!("opt-unknown-key/{log}.log")));
    }
    let arguments = ["--platform=podman", "--node=node1=it's $HOME.log", "--", "-2.log", "rotate-ca"];
    let run = |first: &[&str]| sandbox.run(&[first, &arguments].concat()).text();
    let screen = run(&["--brief", "--since=2026-11-24"]);
    let output = paste(suggested_commands(&screen)[0], &sandbox.path(""));
    assert_eq!((output.text(), output.stderr), (run(&["runbook"]), String::new()));
    assert_eq!(suggested_commands(&run(&["--brief", "--redact"])), ["galera-rca runbook LOG..."]);
}

#[test]
fn a_pipe_must_be_saved_first() {
    let screen = Sandbox::new().run_with_input(&["--brief"], &read_sample("opt-unknown-key/node3.log")).text();
    assert_phrases(&screen, &["Save the input to a FILE first: galera-rca runbook FILE"], &[]);
}

#[test]
fn an_incident_that_is_over_leads_to_its_post_mortem() {
    let screen = paste("galera-rca --brief --incident 1 samples/kill9-one-restart", repo_root()).text();
    let command = suggested_commands(&screen)[0];
    assert!(command.starts_with("galera-rca report --incident 1"), "{screen}");
    assert_eq!(paste(command, repo_root()).code, 0);
}

#[test]
fn a_message_without_context_has_no_node_and_no_status() {
    let screen = Sandbox::new().run_with_input(&["--brief"], b"certificate verify failed\n").text();
    assert_phrases(&screen, &["FAILURE A certificate", "CAUSE"], &["STATUS", " -:", " -.", "galera-rca runbook"]);
}

#[test]
fn the_full_report_begins_with_the_first_screen_and_has_each_advice_once() {
    let archive = incident("three-mistakes");
    let run = |arguments: &[&str]| Sandbox::new().run_at_root(&[arguments, &[&archive]].concat()).text();
    assert!(run(&["--full"]).starts_with(&run(&["--brief"])));
    for report in [run(&["--full"]), run(&["--format=markdown"]), run(&["report", "--format=markdown"])] {
        let (summary, _) = report.split_once("galera-rca runbook").expect("the end of the first screen");
        assert_phrases(summary, &["3 faults", "xtrabackup-v2", "socat", "No sign of a loss", "PERMISSIVE"], &[]);
        assert_eq!(report.matches("Cluster traffic is not encrypted").count(), 1, "{report}");
    }
}

#[test]
fn a_typo_takes_four_steps_and_a_rebuild_seven() {
    for (name, limit) in [("typo-on-a-node-marked-safe", 4), ("binlog-filter-loses-a-vote", 7)] {
        let plan = document_in(repo_root(), &[incident(name)]).plan.expect("a plan");
        assert!(
            plan.obstacles.is_empty() && plan.steps.iter().all(|step| step.number <= limit),
            "{name}: {:?}",
            plan.fix
        );
    }
}

fn run_line(command: &str) -> Line {
    Line::Run(PlanCommand::complete(command))
}

#[test]
fn no_line_of_a_script_runs_after_a_failure() {
    let output = |lines: &[Line]| paste(&PlanCommand::script(lines), repo_root()).text();
    let capture = |command| Line::Capture { name: "files", command: PlanCommand::complete(command) };
    assert_eq!(output(&[capture("echo a"), run_line("echo deleted $files")]), "deleted a\n");
    assert_eq!(output(&[capture("false"), run_line("echo deleted $files")]), "");

    let either = PlanCommand::complete("echo first").or_else(PlanCommand::complete("echo second"));
    assert_eq!(output(&[run_line("false"), Line::Run(either)]), "");
}

#[test]
fn a_refusal_names_the_condition_that_failed() {
    let sandbox = Sandbox::new();
    let guard = |file| Line::Require {
        test: PlanCommand::complete(format!("test -e {file}")),
        condition: format!("{file} must exist"),
    };
    let lines = wrap_command(&PlanCommand::script(&[guard("a"), guard("b"), run_line("echo done")]), 80);
    for (expected, file) in
        [((1, "Not done: a must exist.\n"), "a"), ((1, "Not done: b must exist.\n"), "b"), ((0, "done\n"), "c")]
    {
        let output = paste(&lines.join("\n"), &sandbox.path(""));
        assert_eq!((output.code, output.text().as_str()), expected);
        sandbox.write(file, "");
    }
    for first in 1..lines.len() {
        assert_eq!(paste(&lines[first..].join("\n"), &sandbox.path("")).text(), "", "a part of the block has run");
    }
}

proptest! {
    #[test]
    fn wrapping_changes_no_argument(values in prop::collection::vec(r#"[a '"\\#$()&|;,`]{1,12}"#, 1..6), width in 10..60usize) {
        let words = Vec::from_iter(values.iter().map(|value| single_quote(value))).join(" ");
        let print = format!("printf '[%s]' {words}");
        let lines = [format!("all=\"$({print} | cat)\""), format!("sh -c 'true; printf \"( %s )\" \"$@\"' sh \"$all\" {words}")];
        let command = PlanCommand::script(&lines.map(|line| run_line(&line)));
        let (original, wrapped) = (paste(&command, repo_root()), paste(&wrap_command(&command, width).join("\n"), repo_root()));
        prop_assert_eq!((wrapped.code, wrapped.text()), (0, original.text()));
    }
}

#[test]
fn the_name_of_a_file_is_not_taken_for_a_host() {
    let sandbox = Sandbox::new();
    sandbox.write(
        "paste.log",
        "2026-04-15  7:03:12 0 [ERROR] WSREP: Could not open state file for writing: '/var/lib/mysql//grastate.dat'. \
         Check permissions and/or disk space.: 13 (Permission denied)\n\
         2026-04-15  7:03:12 0 [ERROR] Aborting\n",
    );

    let runbook = sandbox.run(&["runbook", "--width=400", "paste.log"]).text();

    assert!(runbook.contains("galera-rca collect HOST1 HOST2 HOST3"), "{runbook}");
    assert!(!runbook.contains("hosts other than paste"), "{runbook}");
}
