//! What the integration tests share: the real binary in a clean environment, and checks of its output.

#![allow(dead_code, reason = "each of the two test binaries uses its own part")]

pub mod authority;
pub mod browser;
#[cfg(target_os = "linux")]
pub mod cluster;
pub mod collected;
pub mod follower;
pub mod tmux;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use assert_cmd::Command;
use regex::Regex;
use serde_json::Value;
use tempfile::TempDir;

/// The folder of the crate; reports of samples are made from here, so that their paths are relative.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// A sample's log.
pub fn sample(path: &str) -> Vec<u8> {
    let path = root().join("samples").join(path);
    fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// An empty folder to work in, with an empty home of its own.
pub struct Sandbox {
    home: TempDir,
    work: TempDir,
}

/// What one run of the binary gave.
pub struct Ran {
    pub code: i32,
    pub out: Vec<u8>,
    pub err: String,
}

impl Sandbox {
    pub fn new() -> Self {
        Self { home: TempDir::new().expect("a folder"), work: TempDir::new().expect("a folder") }
    }

    /// The full path of a file in the folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.work.path().join(name)
    }

    /// Writes a file into the folder, with the folders on its way.
    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) -> PathBuf {
        write(&self.path(name), bytes.as_ref())
    }

    /// Writes a file below the configuration folder.
    pub fn configure(&self, name: &str, text: &str) -> PathBuf {
        write(&self.home.path().join("config").join(name), text.as_bytes())
    }

    /// The binary, with nothing of the environment of whoever runs the tests.
    pub fn command(&self) -> Command {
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

    /// Runs the binary in the folder.
    pub fn run(&self, arguments: &[&str]) -> Ran {
        ran(self.command().args(arguments))
    }

    /// Runs the binary in the crate's folder, where `samples/` is.
    pub fn run_at_root(&self, arguments: &[&str]) -> Ran {
        ran(self.command().current_dir(root()).args(arguments))
    }

    /// Runs the binary with this on its standard input.
    pub fn run_with_input(&self, arguments: &[&str], input: &[u8]) -> Ran {
        ran(self.command().args(arguments).write_stdin(input))
    }
}

fn write(path: &Path, bytes: &[u8]) -> PathBuf {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder).expect("a folder");
    }
    fs::write(path, bytes).expect("a file");
    path.to_path_buf()
}

/// Runs a command that is all set.
pub fn ran(command: &mut Command) -> Ran {
    let output = command.output().expect("the binary runs");
    Ran {
        code: output.status.code().expect("no signal"),
        out: output.stdout,
        err: String::from_utf8(output.stderr).expect("messages are UTF-8"),
    }
}

impl Ran {
    /// Standard output, which is always UTF-8.
    pub fn text(&self) -> String {
        String::from_utf8(self.out.clone()).expect("output is UTF-8")
    }

    /// Standard output as one JSON document.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.out).unwrap_or_else(|error| panic!("{error}: {}{}", self.text(), self.err))
    }

    /// The rule of the first diagnosis in a JSON document.
    pub fn first_rule(&self) -> Option<String> {
        self.json()["diagnoses"][0]["rule"].as_str().map(str::to_owned)
    }
}

/// Compares with `tests/snapshots`; `INSTA_UPDATE=always` records anew.
pub fn assert_recorded(name: &str, text: &str) {
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path("../snapshots");
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| insta::assert_snapshot!(name, text));
}

/// Panics where a terminal would be told to do something, or text to turn its direction.
/// All that a terminal acts upon or nobody sees, except line feeds.
pub const HIDDEN: &str =
    r"[[\p{Cc}\p{Cf}\p{Co}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}]--\n]";

/// Panics where a terminal would be told to do something, text to turn its direction, or a reader doesn't see all.
pub fn assert_harmless(output: &[u8], what: &str) {
    static HIDDEN_CHARACTER: LazyLock<Regex> = LazyLock::new(|| Regex::new(HIDDEN).expect("a class"));
    let text = std::str::from_utf8(output).unwrap_or_else(|error| panic!("{what}: {error}"));
    if let Some(found) = HIDDEN_CHARACTER.find(text) {
        let from = text[..found.start()].rfind('\n').map_or(0, |newline| newline + 1);
        panic!("{what}: {:?} in {:?}", found.as_str(), text[from..].lines().next().unwrap_or_default());
    }
}

/// Text outside of code blocks, where Markdown gives a meaning to marks.
pub fn outside_of_code(markdown: &str) -> Vec<&str> {
    let mut fence = None;
    let mut lines = Vec::new();
    for line in markdown.lines() {
        let inner = line.trim_start();
        let ticks = inner.len() - inner.trim_start_matches('`').len();
        match fence {
            None if ticks >= 3 => fence = Some(ticks),
            None => lines.push(line),
            Some(open) if ticks >= open && inner.len() == ticks => fence = None,
            Some(_) => {}
        }
    }
    assert_eq!(fence, None, "a code block is left open");
    lines
}
