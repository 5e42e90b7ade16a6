//! Checks that the programs needed by tests with real servers are installed, and runs them.

use std::ffi::OsStr;
use std::path::Path;
use std::process::Command;

use super::release::ServerRelease;
use crate::support::prerequisites::{require_programs, require_root};
use crate::support::wait::TimedCommand as _;

/// Shell code that makes `sudo` keep the environment, through which the tests select a node. They already run as root.
pub(crate) const WITHOUT_SUDO: &str = r#"sudo() { "$@"; }"#;

/// The system user and group that servers run as.
const SERVER_USER: &str = "mysql";

/// Path of the Galera provider library.
pub(crate) const PROVIDER_LIBRARY: &str = "/usr/lib/galera/libgalera_smm.so";

/// Path of the logrotate configuration that the server package installs.
pub(crate) const LOGROTATE_CONFIG: &str = "/etc/logrotate.d/mariadb";

/// Programs needed to run a cluster.
const CLUSTER_PROGRAMS: [&str; 7] =
    ["mariadbd", "mariadb-install-db", "mariadb", "rsync", "openssl", "nft", "logrotate"];

/// Additional programs that the confirming commands of the rules call.
pub(crate) const CHECK_PROGRAMS: [&str; 8] =
    ["nc", "ping", "iptables", "iostat", "tcpdump", "fuser", "last", "journalctl"];

/// Panics unless this machine can run real servers. That includes being root, to change users and block ports.
pub(crate) fn require_server() {
    require_programs(&CLUSTER_PROGRAMS);
    for file in [PROVIDER_LIBRARY, LOGROTATE_CONFIG] {
        assert!(Path::new(file).exists(), "this test needs {file}; see CONTRIBUTING.md");
    }
    require_root();
}

/// Runs a program and returns its stdout. Panics unless it succeeds.
pub(crate) fn run<S: AsRef<OsStr>>(program: &str, arguments: impl IntoIterator<Item = S>) -> String {
    run_checked(Command::new(program).args(arguments))
}

/// Runs a prepared command and returns its stdout. Panics unless it succeeds.
pub(crate) fn run_checked(command: &mut Command) -> String {
    let output = command.timed_output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{command:?}: {}\n{out}{err}", output.status);
    out
}

/// Makes the server's user the owner of `path` and everything below it.
pub(crate) fn chown_to_server(path: &Path) {
    run("chown", [OsStr::new("-R"), OsStr::new(&format!("{SERVER_USER}:{SERVER_USER}")), path.as_os_str()]);
}

/// Returns a command that runs `program` as the server's user in a new session. The process is killed when the thread
/// that spawned it ends.
pub(crate) fn command_as_server(release: &ServerRelease, program: &str) -> Command {
    let mut command = release.command("setsid");
    command.args([
        "setpriv",
        "--reuid",
        SERVER_USER,
        "--regid",
        SERVER_USER,
        "--init-groups",
        "--pdeathsig",
        "KILL",
        program,
    ]);
    command
}
