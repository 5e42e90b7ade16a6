//! Reads the server's entries from the journal of this host.

use std::io;
use std::path::Path;
use std::process::Child;

use chrono::{Local, NaiveDateTime};
use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_node::supervision::RECOVERY_UNIT;

use super::program;

/// The units under which packages run the server, and the one under which a recovery plan recovers its position.
pub(crate) const SERVER_UNITS: [&str; 4] = ["mariadb.service", "mysql.service", "mysqld.service", RECOVERY_UNIT];

/// The syslog identifiers of the SST script and `mariadb-backup` on Debian (`wsrep_sst_mariabackup.sh`). Their messages
/// come from short-lived `logger` processes, which journald often cannot attribute to a unit.
const SST_IDENTIFIERS: [&str; 5] =
    ["-wsrep-sst-joiner", "-wsrep-sst-donor", "-innobackupex-backup", "-innobackupex-apply", "-innobackupex-move"];

/// The output format. Its times are local, like those of the server.
const TEXT_FORMAT: &str = "--output=short-iso-precise";

/// Limits a query that has no start time. This many entries cover months.
pub const MAX_ENTRIES: usize = 200_000;

/// Returns all server and SST entries from the local time `since` on, preceded by the latest ones before that time, on
/// which the state of the nodes depends. Without `since`, returns the latest entries.
///
/// # Errors
/// Fails if no trusted `journalctl` is found, or if it cannot be started or read.
pub fn read(since: Option<NaiveDateTime>) -> io::Result<Vec<u8>> {
    let query = |options: &[&str]| -> io::Result<Vec<u8>> { Ok(spawn(options)?.wait_with_output()?.stdout) };
    let Some(since) = since.map(unix_seconds) else { return query(&[TEXT_FORMAT, &format!("--lines={MAX_ENTRIES}")]) };
    let newest_first = query(&[TEXT_FORMAT, "-r", "-n", &MAX_ENTRIES.to_string(), &format!("--until=@{since}")])?;
    let mut text = reverse_entries(&newest_first);
    text.append(&mut query(&[TEXT_FORMAT, &format!("--since=@{since}")])?);
    Ok(text)
}

/// Returns whether the result of [`read`] without a start time has reached [`MAX_ENTRIES`].
pub fn is_at_limit(text: &[u8]) -> bool {
    memchr::memchr_iter(b'\n', text).filter(|end| text.get(end + 1) != Some(&b' ')).count() >= MAX_ENTRIES
}

/// Returns the recent entries, and starts a `journalctl` that prints each later one. The caller reads its standard output.
///
/// # Errors
/// Fails if no trusted `journalctl` is found, or if it cannot be started or read.
pub fn follow() -> io::Result<(Vec<u8>, Child)> {
    // Without `--merge`, following is limited to the current boot.
    let spawn_with = |options: &[&str]| spawn(&[&["--merge", TEXT_FORMAT], options].concat());
    let mut recent = spawn_with(&["--show-cursor", "--lines=10000"])?.wait_with_output()?.stdout;
    let last_line = recent.trim_ascii_end().iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
    let start = match recent[last_line..].strip_prefix(b"-- cursor: ") {
        Some(cursor) => format!("--after-cursor={}", String::from_utf8_lossy(cursor).trim()),
        None => return Ok((Vec::new(), spawn_with(&["--follow", "--no-tail"])?)),
    };
    recent.truncate(last_line);
    Ok((recent, spawn_with(&["--follow", "--no-tail", &start])?))
}

/// Returns whether the journal has server entries, or may get them because this systemd host has a server's option files.
pub fn may_have_server_entries() -> bool {
    let is_database_host =
        Path::new("/run/systemd/system").is_dir() && OPTION_FILES.iter().any(|file| Path::new(file).exists());
    is_database_host || spawn(&["-n", "1"]).and_then(Child::wait_with_output).is_ok_and(|last| !last.stdout.is_empty())
}

/// Returns the `journalctl` arguments that select the entries of `units`, the entries about them, and the SST messages.
/// The options `-u` and `-t` cannot be used, because together they select only the entries that match both.
pub(crate) fn journal_matches(units: &[&str]) -> Vec<String> {
    let mut matches = Vec::new();
    for field in ["_SYSTEMD_UNIT", "UNIT", "COREDUMP_UNIT", "OBJECT_SYSTEMD_UNIT"] {
        matches.extend(units.iter().map(|unit| format!("{field}={unit}")));
        matches.push("+".to_owned());
    }
    matches.extend(SST_IDENTIFIERS.iter().map(|identifier| format!("SYSLOG_IDENTIFIER={identifier}")));
    matches
}

/// Reverses the order of entries. The further lines of an entry are indented, and keep their order.
fn reverse_entries(text: &[u8]) -> Vec<u8> {
    let mut reversed = Vec::with_capacity(text.len());
    let (mut start, mut entry_end) = (text.len(), text.len());
    for line in text.split_inclusive(|byte| *byte == b'\n').rev() {
        start -= line.len();
        if !line.starts_with(b" ") {
            reversed.extend_from_slice(&text[start..entry_end]);
            entry_end = start;
        }
    }
    reversed
}

fn spawn(options: &[&str]) -> io::Result<Child> {
    let matches = journal_matches(&SERVER_UNITS);
    // Some fatal messages begin with a BEL character, and would appear as `blob data` without `--all`.
    let arguments =
        ["-q", "--all"].into_iter().chain(options.iter().copied()).chain(matches.iter().map(String::as_str));
    program::spawn_streaming("journalctl", arguments)
}

/// Converts a local time. A time that the change to daylight saving time skips is taken as UTC.
fn unix_seconds(time: NaiveDateTime) -> i64 {
    time.and_local_timezone(Local).earliest().map_or(time.and_utc().timestamp(), |time| time.timestamp()).max(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_reversed_with_their_further_lines() {
        assert_eq!(
            reverse_entries(b"3 synced\n2 view(\n  member\n1 start\n"),
            b"1 start\n2 view(\n  member\n3 synced\n"
        );
    }
}
