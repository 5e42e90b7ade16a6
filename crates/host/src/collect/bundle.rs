//! The options of a collection run, and the bundle of files collected from one node.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Seek as _, Write as _};
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use chrono::{DateTime, Utc};
use galera_rca_node::container::{CONTAINER_FILE, SavedContainer};
use galera_rca_node::gaps::{NO_LOG_LINES, NO_LOG_PREFIX, UNREACHABLE_PREFIX};
use galera_rca_node::layout::{FORMAT_FILE, NOT_COLLECTED_FILE};

use super::error::ToolError;
use super::output::SavedOutput;
use super::passwords::mask_passwords;
use super::shell::{self, StderrMode};

/// Receives the progress of one node, or of the selection of the nodes, and provides its clock.
pub trait CollectObserver: Sync {
    /// Called before `command` runs on the local host.
    fn on_local_command(&self, _command: &str) {}

    /// Called before `commands` are sent to the node together, which takes one round trip.
    fn on_batch(&self, _commands: &[String]) {}

    /// Called when the collection begins to wait for `subject`, such as the name of a program.
    fn on_waiting(&self, _subject: &str) {}

    /// Called when another `bytes` bytes of output have been received.
    fn on_bytes_received(&self, _bytes: u64) {}

    /// Returns the time since any fixed moment, without the time at a password prompt. All time limits use this clock.
    fn elapsed(&self) -> Duration;

    /// Returns whether the user has asked to stop.
    fn is_interrupted(&self) -> bool {
        false
    }

    /// Returns whether a node is done, and all others are done or have not received any output yet.
    fn are_others_done(&self) -> bool {
        false
    }
}

/// How long a collection waits for a sign of life. No limit ends a command that keeps printing.
#[derive(Clone, Copy, Debug)]
pub struct TimeLimits {
    /// For a host to accept the connection.
    pub(super) connection: Duration,
    /// The same, once the other nodes are done.
    pub(super) last_connection: Duration,
    /// For a server to greet the client.
    pub(super) greeting: Duration,
    /// For a name to be resolved.
    pub(super) lookup: Duration,
    /// For a command that reads all directories of the data, whose time grows with the number of tables.
    pub(super) directory_scan: Duration,
    /// For a command that normally responds at once.
    pub(super) command: Duration,
    /// For a login, and for a command that searches a log or reads the catalog.
    pub(super) slow_command: Duration,
}

impl TimeLimits {
    /// Returns the limits for the value of `--timeout`.
    pub fn new(timeout: Option<Duration>) -> Self {
        let limit = |default| timeout.unwrap_or(Duration::from_secs(default));
        Self {
            connection: limit(20),
            last_connection: limit(8),
            greeting: limit(5),
            lookup: limit(2),
            directory_scan: limit(5),
            command: limit(10),
            slow_command: limit(0).max(Duration::from_secs(90)),
        }
    }
}

/// How much is collected from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extent {
    /// What decides whether the node can be restarted. It has one status sample and a test of the group port of each peer,
    /// but no sessions, table definitions or size of the data.
    Restart,
    /// What a diagnosis needs.
    Diagnosis,
    /// The same, with the definitions of the tables however many there are.
    AllDefinitions,
}

/// The options for collecting from a node.
#[derive(Clone, Copy)]
pub struct CollectOptions<'a> {
    /// Older log files and journal entries are not collected.
    pub since: DateTime<Utc>,
    /// The servers' option file, if it is not in a default location.
    pub option_file: Option<&'a Path>,
    pub extent: Extent,
    pub limits: TimeLimits,
    pub observer: &'a dyn CollectObserver,
}

/// The local command that has printed a log of a container.
#[derive(Clone)]
pub(super) struct ContainerLog {
    pub(super) file_name: String,
    pub(super) argv: Vec<String>,
    pub(super) stderr_mode: StderrMode,
}

impl ContainerLog {
    pub(super) fn fetch(&self, options: CollectOptions<'_>) -> Result<SavedOutput, ToolError> {
        shell::run_for_log(&self.argv, self.stderr_mode, options.limits, options.observer)
    }
}

/// Everything collected from one node.
#[derive(Default)]
pub struct NodeBundle {
    /// The name of the host, pod or container.
    pub name: String,
    /// The archive directories above the node directory, such as `containers/`. They show how the node is reached.
    pub path_prefix: String,
    /// The collected data in temporary files, keyed by path within the node directory.
    pub files: BTreeMap<PathBuf, File>,
    /// One message for each item that could not be collected, with the reason.
    pub gaps: Vec<String>,
    /// Messages about omissions that do not affect the analysis.
    pub notices: Vec<String>,
    /// The host names of the other nodes, as reported by this node. They are untrusted input.
    pub peers: Vec<String>,
    /// Host name, boot ID and data directory, used to detect that two names refer to the same server.
    pub server_identity: String,
    /// Whether the server of this host runs in a container, or the host has no option file of a server.
    pub(super) may_have_container: bool,
    /// Whether any log of the server was collected.
    pub(super) has_log: bool,
    /// The first error that prevented a log from being collected.
    pub(super) log_error: Option<String>,
    /// Why the node was not reached, or why its connection ended early.
    pub(super) connection_error: Option<String>,
    /// Whether a time limit has expired, so that the files of the other nodes are at least that old.
    pub(super) has_timed_out: bool,
    pub(super) container_logs: Vec<ContainerLog>,
    /// The keys of the files that are still as the node has sent them.
    pub(super) unmasked: BTreeSet<PathBuf>,
}

impl NodeBundle {
    /// Returns whether the host, container or pod has answered.
    pub fn was_reached(&self) -> bool {
        !self.gaps.iter().any(|gap| gap.starts_with(UNREACHABLE_PREFIX))
    }

    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    /// Creates a bundle that only records why the node could not be reached.
    pub(super) fn unreachable(name: &str, reason: &str) -> Self {
        Self { connection_error: Some(reason.to_owned()), ..Self::new(name) }
    }

    /// Adds a file under `path`, with root and `..` components removed so that it stays inside the node directory.
    /// [`Self::finish`] masks its passwords.
    pub(super) fn add_file(&mut self, path: &Path, file: File) {
        self.unmasked.insert(relative_path(path));
        self.files.insert(relative_path(path), file);
    }

    /// Appends text to a file of the bundle, creating the file if necessary.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn append_text(&mut self, path: impl AsRef<Path>, text: &str) -> io::Result<()> {
        let mut file =
            self.files.remove(path.as_ref()).map_or_else(tempfile::tempfile, Ok).map_err(temporary_file_error)?;
        file.seek(io::SeekFrom::End(0))?;
        file.write_all(text.as_bytes()).map_err(temporary_file_error)?;
        self.files.insert(relative_path(path.as_ref()), file);
        Ok(())
    }

    /// Records an included directory whose `entries` have no option file. An archive has only files, so the directory
    /// would otherwise count as not collected.
    pub(super) fn add_option_directory(&mut self, directory: &Path, entries: &[PathBuf]) -> io::Result<()> {
        let placeholder = directory.join("none.cnf");
        let has_option_file = entries.iter().any(|entry| entry.extension().is_some_and(|suffix| suffix == "cnf"));
        if has_option_file || self.files.keys().any(|path| Path::new("/").join(path) == placeholder) {
            return Ok(());
        }
        self.append_text(placeholder, "# Written by galera-rca collect: this directory has no option files.\n")
    }

    /// Adds the description of a container or pod.
    pub(super) fn add_description(&mut self, description: &SavedContainer) -> io::Result<()> {
        self.append_text(CONTAINER_FILE, &description.to_json())
    }

    /// Adds a container's output as a log unless it is empty, or records why it is unavailable.
    pub(super) fn add_output(&mut self, log: ContainerLog, output: Result<SavedOutput, ToolError>) {
        match output {
            Ok(output) if output.file.metadata().is_ok_and(|metadata| metadata.len() == 0) => {}
            Ok(output) => {
                self.has_log = true;
                self.add_log(&log.file_name, output);
                self.container_logs.push(log);
            }
            Err(ToolError::Io(error))
                if matches!(error.kind(), io::ErrorKind::TimedOut | io::ErrorKind::Interrupted) =>
            {
                self.has_timed_out = true;
                self.connection_error = Some(error.to_string());
            }
            Err(error) => {
                self.log_error.get_or_insert(error.to_string());
            }
        }
    }

    /// Adds a log, and records it if its oldest part is missing.
    pub(super) fn add_log(&mut self, path: &str, output: SavedOutput) {
        if output.omitted_bytes > 0 {
            self.gaps.push(format!(
                "only the newest part of {path} was collected, without its first {} MiB; select a shorter period with --since",
                output.omitted_bytes >> 20
            ));
        }
        self.add_file(Path::new(path), output.file);
    }

    /// Replaces each log that has a password with a masked copy, which is not compressed.
    fn mask_logs(&mut self) -> io::Result<()> {
        for mut path in std::mem::take(&mut self.unmasked) {
            let Some(log) = self.files.get(&path) else { continue };
            let Some(masked) = mask_passwords(log).map_err(temporary_file_error)? else { continue };
            if !masked.is_complete {
                self.gaps.push(format!("the end of {} is missing, because it is damaged or too long", path.display()));
            }

            self.files.remove(&path);
            let has_suffix =
                path.extension().is_some_and(|suffix| ["gz", "xz", "zst"].iter().any(|own| suffix == *own));
            if has_suffix && !self.files.contains_key(&path.with_extension("")) {
                path.set_extension("");
            }
            self.files.insert(path, masked.file);
        }
        Ok(())
    }

    /// Completes the bundle: masks the passwords in its logs, records whether a log is missing, and writes the file that
    /// lists all gaps.
    pub(super) fn finish(mut self) -> io::Result<Self> {
        self.mask_logs()?;

        let not_found = format!("{NO_LOG_LINES}; specify the server's option file with --config");
        match (self.connection_error.take(), self.log_error.take()) {
            (ended, why) if self.has_log => {
                self.gaps.extend(why.filter(|why| !self.gaps.contains(why)));
                self.gaps.extend(ended.map(|reason| format!("the remaining files were not collected: {reason}")));
            }
            (Some(reason), _) => self.gaps.insert(0, format!("{UNREACHABLE_PREFIX}{reason}")),
            (None, why) => self.gaps.insert(0, format!("{NO_LOG_PREFIX}{}", why.unwrap_or(not_found))),
        }
        self.gaps.dedup();
        self.append_text(FORMAT_FILE.0, FORMAT_FILE.1)?;
        self.gaps.clone().iter().try_for_each(|gap| self.append_text(NOT_COLLECTED_FILE, &format!("{gap}\n")))?;
        Ok(self)
    }
}

/// Returns the key in [`NodeBundle::files`] for a path on the node.
pub(super) fn relative_path(path: &Path) -> PathBuf {
    path.components().filter(|part| matches!(part, Component::Normal(_))).collect()
}

/// Explains that an error concerns the local temporary directory. A bare "No space left on device" next to the name of
/// a node reads as a full disk on that node.
pub(crate) fn temporary_file_error(error: io::Error) -> io::Error {
    let message = format!(
        "cannot write to the local temporary directory: {error}; set TMPDIR to a writable directory with free space"
    );
    io::Error::new(error.kind(), message)
}
