//! Decides whether a command needs `sudo`.

use super::quote::single_quote;

/// Programs that an ordinary user can run with the arguments that rules use.
#[rustfmt::skip]
const UNPRIVILEGED_PROGRAMS: [&str; 28] = [
    "", "chronyc", "command", "date", "docker", "dpkg", "free", "galera-rca", "getent", "id", "iostat", "ip", "kubectl",
    "lsblk", "lscpu", "nc", "pgrep", "ping", "podman", "ps", "rpm", "rsync", "socat", "sudo", "timedatectl", "uptime",
    "vmstat", "whereis",
];

/// Programs that need privileges only for the files that they read.
#[rustfmt::skip]
const FILE_READERS: [&str; 17] = [
    "cat", "df", "du", "findmnt", "grep", "head", "ldd", "ls", "namei", "nm", "openssl", "readelf", "sha256sum", "stat",
    "tail", "wc", "zgrep",
];

/// The `systemctl` commands that change nothing.
const SYSTEMCTL_QUERIES: [&str; 5] = ["cat", "is-", "list-", "show", "status"];

/// Returns the command as an ordinary user must type it on a host: with `sudo`, unless it needs no privileges.
///
/// The arguments are not edited: the command gets a prefix, or is quoted as a whole.
pub fn with_sudo(command: &str) -> String {
    // The user's shell cannot expand a pattern in a directory that only the server can read.
    let has_pattern = command.split(' ').any(|word| word.starts_with('/') && word.contains('*'));
    match command.strip_prefix("mysql ") {
        _ if !needs_root(command) => command.to_owned(),
        // Unlike MariaDB, MySQL packages give root a password.
        Some(arguments) => format!("sudo mysql -p {arguments}"),
        None if has_pattern && !command.contains("'<") => format!("sudo sh -c {}", single_quote(command)),
        None => format!("sudo {command}"),
    }
}

fn needs_root(command: &str) -> bool {
    let mut words = command.split(' ');
    match words.next().unwrap_or_default() {
        "systemctl" => !words.any(|word| SYSTEMCTL_QUERIES.iter().any(|query| word.starts_with(query))),
        // Only root sees which process has a socket of another user.
        "ss" => words.any(|word| word.starts_with('-') && word.contains('p')),
        program if FILE_READERS.contains(&program) => {
            words.any(|word| word.trim_start_matches(['\'', '"']).starts_with(['/', '<', '$']))
        }
        program => !UNPRIVILEGED_PROGRAMS.contains(&program),
    }
}
