//! Selects the MariaDB and Galera packages that a test node runs.

use std::env;
use std::path::PathBuf;
use std::process::Command;

/// A set of MariaDB and Galera binaries.
#[derive(Clone, Debug)]
pub(crate) enum ServerRelease {
    /// The packages installed on this machine.
    Installed,
    /// The packages of a Debian suite, unpacked into this directory by the `debian-root` script.
    Unpacked(PathBuf),
}

impl ServerRelease {
    /// Returns the unpacked packages of a Debian suite, below `GALERA_RCA_ROOTS` or `/var/cache/galera-rca`. Panics
    /// if they are missing, because a test must not download 500 MB on its own.
    pub(crate) fn for_suite(suite: &str) -> Self {
        let root = PathBuf::from(env::var_os("GALERA_RCA_ROOTS").unwrap_or("/var/cache/galera-rca".into())).join(suite);
        assert!(
            root.join("ready").exists(),
            "this test needs Debian {suite}: run `scripts/servers/debian-root {suite}`"
        );
        Self::Unpacked(root)
    }

    /// Returns a command that runs `program` from this release. For an unpacked release, its `/usr` is mounted in a
    /// private mount namespace; users, addresses and node directories remain those of this machine.
    pub(crate) fn command(&self, program: &str) -> Command {
        let Self::Unpacked(root) = self else { return Command::new(program) };
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-c", r#"mount --bind "$0/usr" /usr && exec "$@""#]).arg(root).arg(program);
        command
    }
}
