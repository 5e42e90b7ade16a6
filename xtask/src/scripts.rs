//! The tasks that are scripts. Each one receives its arguments unchanged and runs in the caller's working directory.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Error, anyhow};

/// The task name, the path from the repository root, and the description of each script.
pub(crate) const SCRIPTS: &[(&str, &str, &str)] = &[
    // Checks
    ("ci", ".ci/run", "Run all CI steps, or the named ones (--list)"),
    ("calibrate", "scripts/calibrate.py", "Measure how often each confidence level is right"),
    ("check-site", "scripts/site", "Build the site in target/site and check it"),
    ("compare-documents", "scripts/compare_documents.py", "Check that two builds produce identical output"),
    ("compare-rules", "scripts/compare_rules.py", "Compare the expanded rules of two builds"),
    ("deny", "scripts/deny", "Check licenses and advisories of the dependencies"),
    ("release-watch", "scripts/release-watch", "Report how a new release changes log messages"),
    ("reproducible", "scripts/reproducible", "Check that the packaged binary is reproducible"),
    ("score-stall", "scripts/score_stall.py", "Score `stall` on snapshots with known faults"),
    ("test-assistants", "scripts/assistants", "Test the MCP server and the HolmesGPT toolset"),
    ("test-page", "tests/page/run", "Test the browser page in Chromium"),
    ("test-sinks", "scripts/test-sinks", "Test the sinks of `follow` with real receivers"),
    ("test-spark", "scripts/spark", "Test contrib/spark on a real Spark"),
    ("upstream-suite", "scripts/upstream_suite.py", "Run and score MariaDB's own Galera tests (as root)"),
    // Benchmarks
    ("bench", "scripts/bench.py", "Measure time and memory, or compare two builds"),
    ("bench-archive", "scripts/bench_archive.py", "Measure the analysis of a large archive"),
    ("bench-exports", "scripts/bench_exports.py", "Compare exported logs with plain text"),
    ("bench-follow", "scripts/bench_follow.py", "Measure the latency and cost of `follow`"),
    ("bench-growth", "scripts/bench_growth.py", "Look for quadratic growth of CPU time"),
    ("bench-open", "scripts/bench_open.py", "Measure the response times of `open`"),
    ("bench-stall", "scripts/bench_stall.py", "Measure the overhead of `stall --watch`"),
    // Builds
    ("page", "scripts/page", "Build the browser page, galera-rca.html"),
    ("program", "packaging/program", "Build the binary for the packages"),
    ("package", "packaging/build", "Build the archive, packages and image"),
    ("check-packages", "packaging/check", "Lint, install and test the packages (as root)"),
    ("wasm", "scripts/wasm", "Run Cargo for the WebAssembly target"),
    ("debian-root", "scripts/debian-root", "Unpack a Debian suite's server for the live tests"),
    ("systemd-root", "scripts/systemd-root", "Build a bootable root for the live tests (as root)"),
    ("container-tools", "scripts/container-tools", "Install Compose or Kubernetes for the live tests (as root)"),
    // Generators
    ("command-reference", "scripts/command-reference", "Generate docs/reference/commands.md"),
    ("picture-answer", "scripts/first-answer", "Render the screenshot of the first screen"),
    ("picture-open", "scripts/open-picture", "Render the README's screenshot of `open`"),
    ("decisive-lines", "scripts/decisive_lines.py", "Generate tests/wordings/decisive.tsv"),
    ("respell-tls", "scripts/respell_tls.py", "Rewrite TLS messages as other releases print them"),
    ("signatures", "scripts/signatures.py", "Generate tests/signatures/packaged.tsv"),
    ("server-options", "scripts/server_options.py", "Generate the table of server options (as root)"),
    ("option-file-cases", "scripts/option_file_cases.py", "Record what servers do with option files (as root)"),
    ("system-reasons", "scripts/system_reasons.py", "Generate the errno and exit code tables"),
    ("tls-reasons", "scripts/tls_reasons.py", "Generate the table of TLS failure reasons"),
];

/// Returns the section of `--help` that lists the scripts.
pub(crate) fn help_text() -> String {
    let mut lines = vec!["Scripts (all further arguments are passed on):".to_owned()];
    for (name, _, description) in SCRIPTS {
        lines.push(format!("  {name:18} {description}"));
    }
    lines.join("\n")
}

/// Replaces this process with the script that the first word of `command_line` names. Returns only if that fails.
pub(crate) fn exec(command_line: &[OsString]) -> Error {
    let Some((task, arguments)) = command_line.split_first() else { return anyhow!("no task was given") };
    let Some((_, path, _)) = SCRIPTS.iter().find(|(name, ..)| task == name) else {
        return anyhow!("unknown task '{}'; `cargo xtask --help` lists the tasks", task.display());
    };
    let mut command = Command::new(script_path(path));
    command.args(arguments);
    // `cargo run` describes this package in these variables. The build script of `ring` watches them, so a nested Cargo
    // that inherited them would rebuild it and everything that depends on it.
    for (variable, _) in std::env::vars_os() {
        let name = variable.to_string_lossy();
        if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&variable);
        }
    }
    Error::new(command.exec()).context(format!("cannot run {path}"))
}

fn script_path(relative_path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name(relative_path)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn every_script_exists_and_is_executable() {
        for (_, path, _) in SCRIPTS {
            let metadata = script_path(path).metadata().expect(path);
            assert_ne!(metadata.permissions().mode() & 0o100, 0, "{path}");
        }
    }
}
