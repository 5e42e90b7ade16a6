//! Helpers shared by the integration tests: running the real binary in a clean environment, and assertions on its
//! output.

#![cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "some helpers serve only Linux tests"))]

pub(crate) mod agreement;
pub(crate) mod analysis;
pub(crate) mod browser;
pub(crate) mod causes;
pub(crate) mod chaos;
#[cfg(target_os = "linux")]
pub(crate) mod cluster;
pub(crate) mod collected;
pub(crate) mod conditions;
pub(crate) mod copies;
pub(crate) mod episode;
pub(crate) mod explanation_properties;
pub(crate) mod follower;
pub(crate) mod foreign_commands;
pub(crate) mod incidents;
pub(crate) mod known_misses;
pub(crate) mod markers;
pub(crate) mod mcp;
pub(crate) mod network;
pub(crate) mod option_files;
pub(crate) mod pki;
pub(crate) mod plan_properties;
pub(crate) mod prerequisites;
pub(crate) mod printed_commands;
pub(crate) mod replay;
pub(crate) mod screen_properties;
pub(crate) mod seeded;
pub(crate) mod simulator;
pub(crate) mod tmux;
pub(crate) mod truth;
pub(crate) mod wait;

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use assert_cmd::Command;
use galera_rca_text::node_id::NodeId;
use regex::Regex;
use serde_json::Value;
use tempfile::TempDir;
use wait::TimedCommand as _;

/// Returns the repository root. Samples are analyzed from here, so that reports show relative paths.
pub(crate) fn repo_root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Joins the names of `nodes` with `separator`.
pub(crate) fn join_names(nodes: &[NodeId], separator: &str) -> String {
    Vec::from_iter(nodes.iter().map(NodeId::name)).join(separator)
}

/// Reads the file at `path` below `samples/`. Panics if it is missing.
pub(crate) fn read_sample(path: &str) -> Vec<u8> {
    let path = repo_root().join("samples").join(path);
    fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Reads a log like [`read_sample`], with the lines of the final shutdown of its lab, which `tests/shutdowns` has for some.
pub(crate) fn read_sample_with_shutdown(path: &str) -> Vec<u8> {
    let shutdown = fs::read(repo_root().join("tests/shutdowns").join(path)).unwrap_or_default();
    [read_sample(path), shutdown].concat()
}

/// Appends a clean shutdown to a log of the `tls-untrusted-ca` sample, unless its server has already aborted.
pub(crate) fn after_shutdown(tls_sample_log: &str) -> String {
    const SHUTDOWN: &str = "2026-11-24  7:49:18 0 [Note] mariadbd (initiated by: unknown): Normal shutdown\n\
                            2026-11-24  7:49:18 0 [Note] mariadbd: Shutdown complete\n";
    format!("{tls_sample_log}{}", if tls_sample_log.contains("Aborting") { "" } else { SHUTDOWN })
}

/// Analyzes logs, given as pairs of node name and text, and returns the JSON document.
pub(crate) fn analyze_logs(logs: &[(&str, String)]) -> Value {
    let sandbox = Sandbox::new();
    for (node, text) in logs {
        sandbox.write(&format!("{node}.log"), text);
    }
    sandbox.analyze(&["."])
}

/// Writes each log under the name at the same index of `files`, analyzes them and returns the JSON document.
pub(crate) fn analyze_as(files: &[&str], logs: &[&str]) -> Value {
    let (sandbox, files) = (Sandbox::new(), &files[..logs.len()]);
    for (file, log) in files.iter().zip(logs) {
        sandbox.write(file, log);
    }
    sandbox.analyze(files)
}

/// Runs `analyze` in the repository root, and returns the JSON document.
pub(crate) fn analyze(arguments: &[impl AsRef<OsStr>]) -> Value {
    Sandbox::new().analyze_in(repo_root(), arguments)
}

/// An empty temporary working directory and a separate empty home directory, both removed on drop.
pub(crate) struct Sandbox {
    home: TempDir,
    work: TempDir,
}

/// The exit code and output of one run of the binary.
pub(crate) struct RunOutput {
    pub code: i32,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

impl Sandbox {
    /// Creates both temporary directories.
    pub(crate) fn new() -> Self {
        Self { home: TempDir::new().expect("a folder"), work: TempDir::new().expect("a folder") }
    }

    /// Returns the absolute path of `name` in the working directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.work.path().join(name)
    }

    /// Writes a file in the working directory, creating its parent directories, and returns its path.
    pub(crate) fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        write(&self.path(name), bytes.as_ref())
    }

    /// Writes a file below the sandbox's `XDG_CONFIG_HOME` and returns its path.
    pub(crate) fn write_config(&self, name: &str, text: &str) -> PathBuf {
        write(&self.home.path().join("config").join(name), text.as_bytes())
    }

    /// Writes the logs of a sample with the final shutdown of its lab, and returns the absolute path of their directory.
    pub(crate) fn stopped_sample(&self, name: &str) -> String {
        let logs = (1..=3).map(|node| format!("{name}/node{node}.log"));
        for log in logs.filter(|log| repo_root().join("samples").join(log).exists()) {
            self.write(&log, read_sample_with_shutdown(&log));
        }
        self.path(name).display().to_string()
    }

    /// Returns a command for the binary that inherits no environment variables, reads no settings file and uses UTC.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_galera-rca"));
        command
            .env_clear()
            .env("HOME", self.home.path())
            .env("XDG_CONFIG_HOME", self.home.path().join("config"))
            .env("GALERA_RCA_CONFIG", "")
            .env("TZ", "UTC")
            .current_dir(self.work.path());
        command
    }

    /// Runs the binary in the working directory.
    pub(crate) fn run(&self, arguments: &[&str]) -> RunOutput {
        run_command(self.command().args(arguments))
    }

    /// Runs `analyze` in the working directory, and returns the JSON document.
    pub(crate) fn analyze(&self, arguments: &[impl AsRef<OsStr>]) -> Value {
        self.analyze_in(self.work.path(), arguments)
    }

    fn analyze_in(&self, directory: &Path, arguments: &[impl AsRef<OsStr>]) -> Value {
        run_command(self.command().current_dir(directory).args(["analyze", "--format=json"]).args(arguments)).json()
    }

    /// Runs the binary in the repository root, where `samples/` is.
    pub(crate) fn run_at_root(&self, arguments: &[&str]) -> RunOutput {
        run_command(self.command().current_dir(repo_root()).args(arguments))
    }

    /// Runs the binary in the working directory with `input` on stdin.
    pub(crate) fn run_with_input(&self, arguments: &[&str], input: &[u8]) -> RunOutput {
        run_command(self.command().args(arguments).write_stdin(input))
    }
}

fn write(path: &Path, bytes: &[u8]) -> PathBuf {
    if let Some(parent) = path.parent() {
        fs::create_dir_all(parent).expect("a folder");
    }
    fs::write(path, bytes).expect("a file");
    path.to_path_buf()
}

/// Runs a prepared command to completion. Panics if a signal kills it or its stderr is not UTF-8.
pub(crate) fn run_command(command: &mut Command) -> RunOutput {
    let output = command.timed_output().expect("the binary runs");
    RunOutput {
        code: output.status.code().expect("no signal"),
        stdout: output.stdout,
        stderr: String::from_utf8(output.stderr).expect("messages are UTF-8"),
    }
}

impl RunOutput {
    /// Returns stdout as text. Panics if it is not UTF-8, which the binary must never print.
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.stdout.clone()).expect("output is UTF-8")
    }

    /// Parses stdout as one JSON document. Panics if it is invalid.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.stdout).unwrap_or_else(|error| panic!("{error}: {}{}", self.text(), self.stderr))
    }

    /// Returns the rule id of the first diagnosis in JSON output, or `None` if there is no diagnosis.
    pub(crate) fn first_rule(&self) -> Option<String> {
        self.json()["diagnoses"][0]["rule"].as_str().map(str::to_owned)
    }
}

/// Compares `text` with the snapshot `NAME` or `DIRECTORY/NAME` in `tests/snapshots`. Run with `INSTA_UPDATE=always` to update
/// the snapshot.
pub(crate) fn assert_snapshot(name: &str, text: &str) {
    let (directory, name) = name.split_once('/').unwrap_or(("", name));
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path(Path::new("../snapshots").join(directory));
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| insta::assert_snapshot!(name, text));
}

/// Asserts that `text` has the phrases of `expected` in this order, and none of `forbidden`, wherever its lines are wrapped.
///
/// This is for messages, commands and altered evidence. The wording for a labeled incident belongs in its snapshot.
#[track_caller]
pub(crate) fn assert_phrases(text: &str, expected: &[&str], forbidden: &[&str]) {
    let words = String::from_iter(text.split_whitespace().flat_map(|word| [word, " "]));
    let mut rest = words.as_str();
    for phrase in expected {
        let Some((_, after)) = rest.split_once(phrase) else {
            panic!("{phrase:?} is missing or too early in:\n{text}")
        };
        rest = after;
    }
    for phrase in forbidden {
        assert!(!words.contains(phrase), "{phrase:?} is in:\n{text}");
    }
}

/// Regex class of the characters that control a terminal, change the text direction or are invisible, except the line
/// feed.
pub(crate) const UNSAFE_CHARACTERS: &str =
    r"[[\p{Cc}\p{Cf}\p{Co}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}]--\n]";

/// Panics if `output` is not UTF-8 or contains one of [`UNSAFE_CHARACTERS`]. `context` labels the panic message.
pub(crate) fn assert_terminal_safe(output: &[u8], context: &str) {
    static UNSAFE_CHARACTER: LazyLock<Regex> = LazyLock::new(|| Regex::new(UNSAFE_CHARACTERS).expect("a class"));
    let text = std::str::from_utf8(output).unwrap_or_else(|error| panic!("{context}: {error}"));
    if let Some(unsafe_match) = UNSAFE_CHARACTER.find(text) {
        let line_start = text[..unsafe_match.start()].rfind('\n').map_or(0, |newline| newline + 1);
        panic!("{context}: {:?} in {:?}", unsafe_match.as_str(), text[line_start..].lines().next().unwrap_or_default());
    }
}

/// Returns the lines outside fenced code blocks, where Markdown syntax is interpreted. Panics if a block is not closed.
pub(crate) fn lines_outside_code_blocks(markdown: &str) -> Vec<&str> {
    let mut fence = None;
    let mut lines = Vec::new();
    for line in markdown.lines() {
        let trimmed = line.trim_start();
        let ticks = trimmed.len() - trimmed.trim_start_matches('`').len();
        match fence {
            None if ticks >= 3 => fence = Some(ticks),
            None => lines.push(line),
            Some(open) if ticks >= open && trimmed.len() == ticks => fence = None,
            Some(_) => {}
        }
    }
    assert_eq!(fence, None, "a code block is left open");
    lines
}
