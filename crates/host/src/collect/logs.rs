//! Collects a node's log files and journal, and later the lines that have been added to them.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use galera_rca_input::open_file;
use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;
use galera_rca_node::layout::{self, is_safe_host_name};
use galera_rca_node::supervision::RECOVERY_UNIT;
use galera_rca_readiness::joining::failed_calls_in;

use super::bundle::{relative_path, temporary_file_error};
use super::connection::RemoteCommand;
use super::node::{MAX_LISTED_FILES, NodeCollector, ShellLocation};
use super::output::{MAX_LOG_BYTES, SavedOutput};
use super::shell::{RemoteOutput, read_text};
use super::window;
use crate::probe::journal::{SERVER_UNITS, journal_matches};

const JOURNAL_FILE: &str = "journal.log";

/// Limits how many logs are collected from one directory, newest first.
const MAX_LOGS_PER_DIR: usize = 30;

/// The length of the end of a copy by which its place in a later output is found.
const OVERLAP_BYTES: u64 = 2 << 10;

/// The length of the end of a log in which failed calls are sought. A start logs about half of that.
const SEARCHED_BYTES: u64 = 96 << 10;

/// The number of the latest journal entries in which the new ones are sought. A change of the view takes about a hundred.
const NEW_JOURNAL_ENTRIES: usize = 1_000;

/// Why a server that is not run by its systemd unit has no log.
const NO_LOG_OUTSIDE_UNIT: &str = "the server is not run by its systemd unit, and neither its command nor its option files \
    name a log file that exists; for a container, use --containers HOST:NAME";

/// The collected logs to which the server may still write.
#[derive(Default)]
pub(super) struct GrowingLogs(Vec<GrowingLog>);

struct GrowingLog {
    /// The path on the node, or the name of the journal's file.
    path: String,
    /// Prints the latest lines, which should include the end of the copy.
    latest: RemoteCommand,
    /// Prints a replacement for the copy. There is none for a file, which may have been rotated.
    whole: Option<RemoteCommand>,
}

/// A log file on the node.
struct LogFile {
    path: String,
    size: u64,
    /// Whether it was modified since `--since`.
    is_recent: bool,
}

impl NodeCollector<'_> {
    /// Returns the directories that can contain logs, beginning with that of the error log.
    fn log_directories(&self) -> Vec<PathBuf> {
        let datadir = &self.files.datadir;
        let own = self.files.log.as_deref().and_then(Path::parent).filter(|directory| directory != datadir);
        own.map(Path::to_owned).into_iter().chain([datadir.clone(), datadir.join(".sst")]).collect()
    }

    /// Returns the commands that list the log directories, and on a host the units in the journal.
    pub(super) fn log_listing_commands(&self) -> Vec<RemoteCommand> {
        let list = |directory: &PathBuf| RemoteCommand::new(&["ls", "-1", "-t", &directory.to_string_lossy()]);
        let mut commands = Vec::from_iter(self.log_directories().iter().map(list));
        if self.location == ShellLocation::Host {
            commands.push(RemoteCommand::new(&["journalctl", "--no-pager", "-F", "_SYSTEMD_UNIT"]));
        }
        commands
    }

    /// Collects the error log with its rotated files, the SST backup logs and the journal. `listings` are the results of
    /// [`Self::log_listing_commands`].
    pub(super) fn collect_logs(&mut self, mut listings: Vec<RemoteOutput>) -> io::Result<()> {
        let units = listings.pop_if(|_| self.location == ShellLocation::Host);
        let (recent, older): (Vec<_>, Vec<_>) =
            self.find_log_files(&listings)?.into_iter().partition(|log| log.is_recent);
        self.collect_log_files(&recent)?;
        // Always collect the newest server log, however long ago the server stopped.
        for log in older.into_iter().filter(|log| !log.path.contains("backup.")) {
            if !self.bundle.has_log {
                self.collect_log_files(&[log])?;
            }
        }
        // The first error is reported, and that of the log itself says more than that of another directory.
        listings.iter().for_each(|listing| self.record_log_error(listing));
        units.map_or(Ok(()), |units| self.collect_journals(&units.text))
    }

    /// Returns the logs in the listings of the log directories, the newest of each directory first.
    fn find_log_files(&mut self, listings: &[RemoteOutput]) -> io::Result<Vec<LogFile>> {
        let mut commands = Vec::new();
        for (directory, listing) in self.log_directories().iter().zip(listings) {
            let names = listing.text.lines().filter(|name| self.is_log(directory, name)).take(MAX_LISTED_FILES);
            let paths = Vec::from_iter(names.map(|name| directory.join(name).to_string_lossy().into_owned()));
            if !paths.is_empty() {
                let mut command = RemoteCommand::new(&["stat", "-L", "-c", "%Y:%s:%F:%n"]);
                command.argv.extend(paths);
                commands.push(command);
            }
        }
        let mut logs = Vec::new();
        for (command, answer) in commands.iter().zip(self.connection.run_all(&commands)?) {
            self.record_log_error(&answer);
            for line in answer.text.lines().take(MAX_LOGS_PER_DIR) {
                let [modified, size, "regular file", path] = Vec::from_iter(line.splitn(4, ':'))[..] else { continue };
                let is_recent = modified.parse().is_ok_and(|seconds: i64| seconds >= self.options.since.timestamp());
                if path.starts_with('/') && command.argv.iter().any(|requested| requested == path) {
                    logs.push(LogFile { path: path.to_owned(), size: size.parse().unwrap_or_default(), is_recent });
                }
            }
        }
        Ok(logs)
    }

    /// Returns whether a file in one of the log directories has the name of a log.
    fn is_log(&self, directory: &Path, name: &str) -> bool {
        if directory.starts_with(&self.files.datadir) && name.contains("backup.") && name.ends_with(".log") {
            return true;
        }
        let Some(log) = &self.files.log else {
            return directory == self.files.datadir && (name.ends_with(".err") || name.ends_with("error.log"));
        };
        let after = |start: Option<&std::ffi::OsStr>| name.strip_prefix(start?.to_str()?);
        // `mysql-20261124.log` is a rotated file of `mysql.log`, but `mysql-bin.000001` and `mysql-slow.log` are not.
        let is_rotation_suffix =
            |rest: &str| [".log", ".err", "-20", ".20"].iter().any(|start| rest.starts_with(start));
        let is_rotated = after(log.file_stem()).is_some_and(is_rotation_suffix);
        log.parent() == Some(directory) && (after(log.file_name()).is_some() || is_rotated)
    }

    fn collect_log_files(&mut self, logs: &[LogFile]) -> io::Result<()> {
        let mut copies = Vec::new();
        let mut commands = Vec::new();
        for LogFile { path, size, .. } in logs {
            let window = self.fetch_window(path, *size)?;
            if window.is_none() && *size > MAX_LOG_BYTES {
                self.bundle.gaps.push(format!("only the last {} MiB of {path} were collected", MAX_LOG_BYTES >> 20));
                commands.push(RemoteCommand::large(&["tail", "-c", &MAX_LOG_BYTES.to_string(), path]));
            } else if window.is_none() {
                commands.push(RemoteCommand::large(&["cat", path]));
            }
            copies.push(window);
        }
        let mut answers = self.connection.run_all(&commands)?.into_iter();
        for (LogFile { path, size, .. }, window) in logs.iter().zip(copies) {
            let Some(file) = window.or_else(|| Some(self.log_of(answers.next()?)?.file)) else { continue };
            let Some(kind) = detect_log_kind(&file) else { continue };
            if kind == layout::FileKind::ServerLog && self.logs.0.is_empty() {
                let start = format!("+{}", size.saturating_sub(OVERLAP_BYTES) + 1);
                let latest = RemoteCommand::large(&["tail", "-c", &start, path]);
                self.logs.0.push(GrowingLog { path: path.clone(), latest, whole: None });
                self.bundle.has_log = true;
            }
            self.bundle.add_file(Path::new(path), file);
        }
        Ok(())
    }

    /// Fetches a large log without most of its lines before `--since`. Returns `None` if it must be fetched as it is.
    fn fetch_window(&mut self, path: &str, size: u64) -> io::Result<Option<File>> {
        if size <= window::MIN_OMITTED_BYTES {
            return Ok(None);
        }
        let since = self.options.since;
        let file_of =
            |answer: RemoteOutput| answer.saved.filter(|_| answer.status == Some(0)).map(|output| output.file);
        let mut run = |commands: &[Vec<&str>]| {
            let commands = Vec::from_iter(commands.iter().map(|argv| RemoteCommand::large(argv)));
            Ok(self.connection.run_all(&commands)?.into_iter().map(file_of).collect())
        };
        let Some(log) = window::fetch_since(&mut run, path, size, since, MAX_LOG_BYTES)? else { return Ok(None) };
        self.bundle.gaps.push(format!(
            "most lines of {path} before line {} are older than --since and were replaced with empty lines",
            log.first_line
        ));
        Ok(Some(log.file))
    }

    /// Records the failure of a command as the reason for a missing log, unless the file or program does not exist.
    fn record_log_error(&mut self, answer: &RemoteOutput) {
        let has_blocked = answer.status.is_none() && self.connection.is_open();
        if has_blocked || answer.is_denied() || (answer.has_failed() && !answer.is_absent()) {
            self.bundle.log_error.get_or_insert_with(|| answer.message.clone());
        }
    }

    /// Returns the log that a command has printed, or records why there is none.
    fn log_of(&mut self, answer: RemoteOutput) -> Option<SavedOutput> {
        self.record_log_error(&answer);
        answer.saved.filter(|_| answer.status == Some(0))
    }

    /// Collects the journals of the server and the kernel. If the former is the server's only log, it includes the end of
    /// the last run, however old. `units` lists the units in the journal.
    fn collect_journals(&mut self, units: &str) -> io::Result<()> {
        let query = |range: &str, matches: &[String]| {
            // Some fatal messages begin with a BEL character, and would appear as `blob data` without `--all`.
            let mut command = RemoteCommand::large(&["journalctl", "--no-pager", "--all", "-o", "short-iso", range]);
            command.argv.extend_from_slice(matches);
            command
        };
        let (since, matches) =
            (format!("--since=@{}", self.options.since.timestamp()), self.server_journal_matches(units));
        let mut whole = query(&since, &matches);
        let [server, kernel] =
            self.connection.run_each([whole.clone(), query(&since, &["_TRANSPORT=kernel".to_owned()])])?;
        if let Some(mut entries) = self.log_of(server) {
            if !self.bundle.has_log && !self.runs_outside_unit() && window::lacks_last_run(&entries.file)? {
                whole = query(&format!("--lines={}", window::LAST_RUN_LINES), &matches);
                let answer = self.connection.run(whole.clone())?;
                entries = self.log_of(answer).unwrap_or(entries);
            }
            self.add_journal(JOURNAL_FILE, entries);
            let latest = query(&format!("--lines={NEW_JOURNAL_ENTRIES}"), &matches);
            self.logs.0.push(GrowingLog { path: JOURNAL_FILE.to_owned(), latest, whole: Some(whole) });
        }
        if let Some(entries) = self.log_of(kernel) {
            self.add_journal("kernel.log", entries);
        }
        Ok(())
    }

    fn add_journal(&mut self, file_name: &str, entries: SavedOutput) {
        if read_text(&entries.file).lines().any(|line| !line.starts_with("-- ")) {
            self.bundle.has_log |= detect_log_kind(&entries.file).is_some() && !self.runs_outside_unit();
            self.bundle.add_log(file_name, entries);
        }
    }

    /// Returns whether something other than the server's unit runs it, so that its lines are not in the journal.
    fn runs_outside_unit(&self) -> bool {
        match &self.supervision.process {
            Some(process) => !process.is_in_server_unit(),
            None => self.supervision.pacemaker.is_some(),
        }
    }

    /// Returns the journal matches for all server and arbitrator units of the node, such as `mysql@bootstrap.service`.
    /// Matches have no wildcards, so the units are taken from `listed`.
    fn server_journal_matches(&mut self, listed: &str) -> Vec<String> {
        const MAX_UNITS: usize = 16;
        let is_server_unit = |unit: &&str| {
            ["maria", "mysql", "garb"].iter().any(|prefix| unit.starts_with(prefix))
                && unit.chars().all(|c| c.is_ascii_alphanumeric() || "@._-".contains(c))
        };
        let mut units: BTreeSet<&str> =
            listed.lines().filter(is_server_unit).take(MAX_UNITS).chain(SERVER_UNITS).collect();
        // Without the current log, the entries of an earlier time would pass for the present state.
        if self.runs_outside_unit() && !self.bundle.has_log {
            units = BTreeSet::from([RECOVERY_UNIT]);
            self.bundle.log_error.get_or_insert_with(|| NO_LOG_OUTSIDE_UNIT.to_owned());
        }
        let mut matches = journal_matches(&Vec::from_iter(units));
        if let Some(resource) = self.supervision.pacemaker.as_ref().filter(|resource| is_safe_host_name(&resource.name))
        {
            // The controller logs the result of each operation, and the client's error in a failed monitor.
            matches.push(format!("SYSLOG_IDENTIFIER=galera({})", resource.name));
            matches.push("SYSLOG_IDENTIFIER=pacemaker-controld".to_owned());
        }
        matches
    }

    /// Returns the latest failed calls in the collected logs to which the server may still write.
    pub(super) fn latest_failed_calls(&self) -> Vec<FailedCall> {
        let mut text = Vec::new();
        for log in self.logs.0.iter().rev() {
            let Some(mut copy) = self.bundle.files.get(&relative_path(Path::new(&log.path))) else { continue };
            let start = copy.metadata().map_or(0, |metadata| metadata.len().saturating_sub(SEARCHED_BYTES));
            // A copy that cannot be read only gives fewer paths.
            let _ = copy.seek(SeekFrom::Start(start)).and_then(|_| copy.read_to_end(&mut text));
        }
        failed_calls_in(text.split(|byte| *byte == b'\n'))
    }

    /// Adds the lines that the server has logged since its logs were collected.
    pub(super) fn collect_new_lines(&mut self) -> io::Result<()> {
        for log in self.bundle.container_logs.clone() {
            let (Ok(output), Some(copy)) = (log.fetch(self.options), self.bundle.files.get(Path::new(&log.file_name)))
            else {
                continue;
            };
            // After a rotation or a restart, the output lacks the lines of the copy.
            if output.file.metadata()?.len() > copy.metadata()?.len() / 2 {
                self.bundle.add_file(Path::new(&log.file_name), output.file);
            }
        }
        let logs = std::mem::take(&mut self.logs.0);
        let answers = self.connection.run_all(&Vec::from_iter(logs.iter().map(|log| log.latest.clone())))?;
        for (log, answer) in logs.into_iter().zip(answers) {
            let Some(latest) = self.log_of(answer) else { continue };
            if let Some(copy) = self.bundle.files.get(&relative_path(Path::new(&log.path)))
                && append_new_lines(copy, latest.file).map_err(temporary_file_error)?
            {
                continue;
            }
            let Some(whole) = log.whole else {
                self.bundle
                    .gaps
                    .push(format!("{} was rotated during the collection, and lacks its last lines", log.path));
                continue;
            };
            let answer = self.connection.run(whole)?;
            if let Some(entries) = self.log_of(answer) {
                self.add_journal(&log.path, entries);
            }
        }
        Ok(())
    }
}

/// Appends the part of `latest` that follows the end of `copy`. Returns false if `latest` does not contain that end.
fn append_new_lines(mut copy: &File, mut latest: File) -> io::Result<bool> {
    let (mut end, mut start) = (Vec::new(), Vec::new());
    copy.seek(SeekFrom::Start(copy.metadata()?.len().saturating_sub(OVERLAP_BYTES)))?;
    copy.read_to_end(&mut end)?;
    (&latest).take(MAX_SMALL_FILE_BYTES as u64).read_to_end(&mut start)?;
    let Some(offset) = memchr::memmem::find(&start, &end) else { return Ok(false) };
    latest.seek(SeekFrom::Start((offset + end.len()) as u64))?;
    io::copy(&mut latest, &mut copy)?;
    Ok(true)
}

/// Classifies a file as a server log or backup log by its content. Returns `None` if it is neither.
pub(super) fn detect_log_kind(mut file: &File) -> Option<layout::FileKind> {
    file.rewind().ok()?;
    let mut head = Vec::new();
    // Ignore read errors. Damage later in the file is reported during analysis.
    let _ = open_file(file.try_clone().ok()?, Path::new(""))
        .ok()?
        .reader
        .take(MAX_SMALL_FILE_BYTES as u64)
        .read_to_end(&mut head);
    layout::detect_log_kind(&head)
}
