//! Runs the `xtask` binary in a temporary directory, and asserts on its output.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use assert_cmd::Command;
use serde_json::Value;
use tempfile::TempDir;

/// An empty temporary directory that serves as working and home directory. It is removed on drop.
pub(crate) struct Sandbox {
    directory: TempDir,
}

/// The exit code and output of one run of the binary.
pub(crate) struct RunOutput {
    pub code: i32,
    stdout: Vec<u8>,
    pub stderr: String,
}

impl Sandbox {
    pub(crate) fn new() -> Self {
        Self { directory: TempDir::new().expect("create a temporary directory") }
    }

    /// Returns the absolute path of `name` in the sandbox.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Writes a file in the sandbox, creating its parent directories.
    pub(crate) fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().expect("the path has a parent")).expect("create the directory");
        fs::write(path, contents).expect("write the file");
    }

    /// Runs the binary in the sandbox.
    pub(crate) fn run(&self, arguments: &[&str]) -> RunOutput {
        self.run_in(self.directory.path(), arguments)
    }

    /// Runs the binary in the repository root, where `samples/` is.
    pub(crate) fn run_at_root(&self, arguments: &[&str]) -> RunOutput {
        self.run_in(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."), arguments)
    }

    fn run_in(&self, working_directory: &Path, arguments: &[&str]) -> RunOutput {
        let output = Command::new(env!("CARGO_BIN_EXE_xtask"))
            .args(arguments)
            .current_dir(working_directory)
            .env("HOME", self.directory.path())
            .env("XDG_CONFIG_HOME", self.path("config"))
            .env("GALERA_RCA_CONFIG", "")
            .timeout(Duration::from_secs(600))
            .output()
            .expect("the binary runs");
        RunOutput {
            code: output.status.code().expect("the binary ends in time and without a signal"),
            stdout: output.stdout,
            stderr: String::from_utf8(output.stderr).expect("messages are UTF-8"),
        }
    }
}

impl RunOutput {
    /// Returns stdout as text. Panics if it is not UTF-8.
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.stdout.clone()).expect("output is UTF-8")
    }

    /// Parses stdout as one JSON document. Panics if it is invalid.
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.stdout).unwrap_or_else(|error| panic!("{error}: {}{}", self.text(), self.stderr))
    }
}

/// Compares `text` with the named snapshot. Run with `INSTA_UPDATE=always` to update the snapshot.
pub(crate) fn assert_snapshot(name: &str, text: &str) {
    let mut settings = insta::Settings::clone_current();
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| insta::assert_snapshot!(name, text));
}
