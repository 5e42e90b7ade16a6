//! Reads the server's entries from the journal of this host.

use std::io::{self, BufRead, BufReader, Split};
use std::iter::Peekable;
use std::path::Path;
use std::process::{Child, ChildStdout};

use chrono::{Local, NaiveDateTime, Timelike};
use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_node::supervision::RECOVERY_UNIT;
use serde_json::Value;

use super::program;

/// The units under which packages run the server, and the one under which a recovery plan recovers its position.
pub(crate) const SERVER_UNITS: [&str; 4] = ["mariadb.service", "mysql.service", "mysqld.service", RECOVERY_UNIT];

/// The syslog identifiers of the SST script and `mariadb-backup` on Debian (`wsrep_sst_mariabackup.sh`). Their messages
/// come from short-lived `logger` processes, which journald often cannot attribute to a unit.
const SST_IDENTIFIERS: [&str; 5] =
    ["-wsrep-sst-joiner", "-wsrep-sst-donor", "-innobackupex-backup", "-innobackupex-apply", "-innobackupex-move"];

/// The syslog identifiers of `mysqld_safe` and of the server that it starts, which runs outside of the units.
const START_SCRIPT_IDENTIFIERS: [&str; 2] = ["mysqld_safe", "mysqld"];

/// The output format. Its times are local, like those of the server.
const TEXT_FORMAT: &str = "--output=short-iso-precise";

/// The length of the date and the time up to the second, with which each entry begins in that format.
const SECOND_BYTES: usize = 19;

/// The ids of systemd's messages "Starting …" and "Started …" (`sd-messages.h`).
const UNIT_STARTING: &str = "7d4958e842da4a758f6c1cdc7b36dcc5";
const UNIT_STARTED: &str = "39f53479d3a045ac8e11786248231fbf";

/// The size at which a portion of a [`Backlog`] ends with its last second, and the size at which it ends in any case.
const PORTION_BYTES: usize = 1 << 20;
const MAX_PORTION_BYTES: usize = 16 << 20;

/// Limits a query that has no start time.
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

/// Where reading of the journal begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Position {
    First,
    /// At the entry with this cursor.
    At(String),
    /// After the entry with this cursor.
    After(String),
    /// At this local time.
    Since(NaiveDateTime),
}

impl Position {
    fn option(&self) -> Option<String> {
        match self {
            Self::First => None,
            Self::At(cursor) => Some(format!("--cursor={cursor}")),
            Self::After(cursor) => Some(format!("--after-cursor={cursor}")),
            Self::Since(time) => {
                Some(format!("--since=@{}.{:06}", unix_seconds(*time), time.nanosecond() / 1000 % 1_000_000))
            }
        }
    }
}

/// The latest start of the server's unit that has succeeded. Both positions are [`Position::First`] if the journal does
/// not reach back to it.
pub struct LastStart {
    pub began: Position,
    pub completed: Position,
}

/// Finds the latest successful start, or with `until` the latest one before that local time. Later starts have failed, and
/// the entries of the last good run explain how the node came to need them.
///
/// # Errors
/// Fails if no trusted `journalctl` is found, or if it cannot be started.
pub fn last_start(until: Option<NaiveDateTime>) -> io::Result<LastStart> {
    let mut arguments = Vec::from(["-q", "--merge", "--reverse", "--output=json", "_PID=1"].map(str::to_owned));
    arguments.extend(until.map(|time| format!("--until=@{}", unix_seconds(time))));
    arguments.extend([UNIT_STARTING, UNIT_STARTED].map(|id| format!("MESSAGE_ID={id}")));
    arguments.extend(SERVER_UNITS.iter().filter(|unit| **unit != RECOVERY_UNIT).map(|unit| format!("UNIT={unit}")));
    let mut journalctl = program::spawn_streaming("journalctl", arguments.iter().map(String::as_str))?;

    let mut start = LastStart { began: Position::First, completed: Position::First };
    for line in journalctl.stdout.take().into_iter().flat_map(|output| BufReader::new(output).split(b'\n')) {
        let entry: Value = serde_json::from_slice(&line?).unwrap_or_default();
        let Some(cursor) = entry["__CURSOR"].as_str() else { continue };
        let is_completed = start.completed != Position::First;
        if entry["MESSAGE_ID"] == UNIT_STARTED && !is_completed {
            start.completed = Position::At(cursor.to_owned());
        } else if entry["MESSAGE_ID"] == UNIT_STARTING && is_completed {
            start.began = Position::At(cursor.to_owned());
            break;
        }
    }

    // `journalctl` exits by itself when its output is closed.
    journalctl.wait()?;
    Ok(start)
}

/// The entries that the journal already has. They are read in portions, so their number is not limited.
pub struct Backlog {
    journalctl: Child,
    lines: Peekable<Split<BufReader<ChildStdout>>>,
    /// Where the entries begin that come after the backlog.
    end: Position,
}

impl Backlog {
    /// Starts to read at `start`.
    ///
    /// # Errors
    /// Fails if no trusted `journalctl` is found, or if it cannot be started.
    pub fn open(start: Position) -> io::Result<Self> {
        let mut journalctl = spawn_from(&start, "--show-cursor")?;
        let output = journalctl.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
        Ok(Self { journalctl, lines: BufReader::new(output).split(b'\n').peekable(), end: start })
    }

    /// Returns the next entries as text, about a mebibyte at a time, and with `until` only those up to that local time. The
    /// result is empty if there are none.
    pub fn read(&mut self, until: Option<NaiveDateTime>) -> Vec<u8> {
        let last_second = until.map(|time| time.format("%Y-%m-%dT%H:%M:%S").to_string());
        let (mut text, mut previous_line) = (Vec::new(), 0);

        while let Some(Ok(line)) = self.lines.peek() {
            if let Some(cursor) = line.strip_prefix(b"-- cursor: ") {
                self.end = Position::After(String::from_utf8_lossy(cursor).trim().to_owned());
            } else {
                let second = line.get(..SECOND_BYTES).filter(|_| !line.starts_with(b" "));
                let is_late = second.zip(last_second.as_ref()).is_some_and(|(second, last)| second > last.as_bytes());
                // A record of the server, such as a view, can consist of several entries of one second.
                let is_new_second = second.is_some_and(|second| !text[previous_line..].starts_with(second));
                if is_late || text.len() > if is_new_second { PORTION_BYTES } else { MAX_PORTION_BYTES } {
                    break;
                }
                previous_line = text.len();
                text.extend_from_slice(line);
                text.push(b'\n');
            }
            self.lines.next();
        }
        text
    }

    /// Starts a `journalctl` that prints each entry after the backlog, which must have been read to its end. It exits when
    /// the returned output is closed.
    ///
    /// # Errors
    /// Fails if `journalctl` cannot be started.
    pub fn follow(mut self) -> io::Result<ChildStdout> {
        drop(self.lines);
        self.journalctl.wait()?;
        spawn_from(&self.end, "--follow")?.stdout.ok_or_else(|| io::ErrorKind::BrokenPipe.into())
    }
}

fn spawn_from(start: &Position, option: &str) -> io::Result<Child> {
    let position = start.option();
    // Without `--merge`, following is limited to the current boot.
    spawn(&Vec::from_iter(["--merge", "--no-tail", TEXT_FORMAT, option].into_iter().chain(position.as_deref())))
}

/// Returns whether the journal has server entries, or may get them because this systemd host has a server's option files.
pub fn may_have_server_entries() -> bool {
    let is_database_host =
        Path::new("/run/systemd/system").is_dir() && OPTION_FILES.iter().any(|file| Path::new(file).exists());
    is_database_host || spawn(&["-n", "1"]).and_then(Child::wait_with_output).is_ok_and(|last| !last.stdout.is_empty())
}

/// Returns the `journalctl` arguments that select the entries of `units`, the entries about them, and the messages of the scripts.
/// The options `-u` and `-t` cannot be used, because together they select only the entries that match both.
pub(crate) fn journal_matches(units: &[&str]) -> Vec<String> {
    let mut matches = Vec::new();
    for field in ["_SYSTEMD_UNIT", "UNIT", "COREDUMP_UNIT", "OBJECT_SYSTEMD_UNIT"] {
        matches.extend(units.iter().map(|unit| format!("{field}={unit}")));
        matches.push("+".to_owned());
    }
    let identifiers = SST_IDENTIFIERS.iter().chain(&START_SCRIPT_IDENTIFIERS);
    matches.extend(identifiers.map(|identifier| format!("SYSLOG_IDENTIFIER={identifier}")));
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
