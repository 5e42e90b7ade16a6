//! Compares every output that the pages for users quote with that of the program.
//!
//! In a `console` block, the lines below a line that starts with `$ ` are the output of that command. A `text` block is
//! an excerpt of the golden file that the comment above it names. A line with only `…` stands for any number of lines.

use std::fs;
use std::path::{Path, PathBuf};

use assert_cmd::Command;
use regex::Regex;

use super::manual::user_pages;
use crate::support::{Sandbox, repo_root, run_command};

/// The directory in which the tutorial runs its commands.
const SAMPLE: &str = "samples/tls-untrusted-ca";

fn documents() -> Vec<PathBuf> {
    let mut paths = user_pages();
    // The command reference is generated, and has a test of its own.
    paths.retain(|path| !path.ends_with("reference/commands.md"));
    paths
}

/// Runs a shell command as in a terminal of 80 columns.
fn run(command: &str) -> String {
    let sandbox = Sandbox::new();
    let program = sandbox.command();
    // The one-screen summary is the default only on a terminal.
    let function = r#"galera_rca() { case $1 in *.log) set -- --brief "$@";; esac; "$0" "$@" --width 80; }"#;
    let mut shell = Command::new("sh");
    shell
        .arg("-c")
        .arg(format!("{function}\n{}", command.replace("galera-rca ", "galera_rca ")))
        .arg(program.get_program());
    shell.envs(program.get_envs().filter_map(|(name, value)| Some((name, value?))));
    shell.current_dir(repo_root().join(if command.contains(" node1.log") { SAMPLE } else { "" }));
    run_command(&mut shell).text()
}

fn assert_is_quoted(path: &Path, quotation: &str, output: &str) {
    let pattern_of_line = |line: &str| if line == "…" { "(?:.*\n)*".to_owned() } else { regex::escape(line) + "\n" };
    let pattern = format!(r"\A{}\z", String::from_iter(quotation.lines().map(pattern_of_line)));
    let is_quoted = Regex::new(&pattern).expect("a regex").is_match(output);
    assert!(is_quoted, "{} quotes\n{quotation}\nbut the output is\n{output}", path.display());
}

#[test]
fn quoted_output_is_that_of_the_program() {
    let code_block = Regex::new(r"(?ms)^(?:<!-- from (\S+) -->\n)?```(\w*)\n(.*?)^```\n").expect("a regex");
    let mut compared = 0;
    for path in documents() {
        for block in code_block.captures_iter(&fs::read_to_string(&path).expect("UTF-8")) {
            match (&block[2], block.get(1)) {
                ("console", _) => {
                    for session in format!("\n{}", &block[3]).split("\n$ ").skip(1) {
                        let (command, quotation) = session.split_once('\n').unwrap_or((session, ""));
                        if !quotation.is_empty() {
                            assert_is_quoted(&path, quotation, &run(command));
                            compared += 1;
                        }
                    }
                }
                (_, Some(golden)) => {
                    let output = fs::read_to_string(repo_root().join(golden.as_str())).expect("a golden file");
                    assert_is_quoted(&path, &format!("…\n{}…\n", &block[3]), &output);
                    compared += 1;
                }
                ("text" | "", None) => panic!("{} does not name the source of\n{}", path.display(), &block[3]),
                _ => {}
            }
        }
    }
    assert!(compared >= 10, "only {compared} quotations were found");
}

#[test]
fn tail_suggests_follow() {
    let ran = Sandbox::new().run(&["tail", "error.log"]);
    assert!(ran.stderr.contains("did you mean 'follow'?"), "{}", ran.stderr);
}
