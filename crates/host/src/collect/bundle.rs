//! The options of a collection run, and the bundle of files collected from one node.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Component, Path, PathBuf};

use chrono::{DateTime, Utc};
use galera_rca_diagnosis::check::gaps::{NO_LOG_LINES, NO_LOG_PREFIX, UNREACHABLE_PREFIX};
use galera_rca_node::container::{CONTAINER_FILE, SavedContainer};
use galera_rca_node::layout::NOT_COLLECTED_FILE;

use super::error::ToolError;

/// Receives progress reports during collection, from several threads.
pub trait CollectObserver: Sync {
    /// Called before `command` runs on `node`. An empty `node` means the local host.
    fn on_command(&self, node: &str, command: &str);

    /// Called when another `bytes` bytes of output have been received.
    fn on_bytes_received(&self, bytes: u64);
}

/// Options that apply to all nodes of a collection run.
#[derive(Clone, Copy)]
pub struct CollectOptions<'a> {
    /// Older log files and journal entries are not collected.
    pub since: DateTime<Utc>,
    /// The servers' option file, if it is not in a default location.
    pub option_file: Option<&'a Path>,
    pub observer: &'a dyn CollectObserver,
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
}

impl NodeBundle {
    pub(super) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    /// Creates a bundle that only records why the node could not be reached.
    pub(super) fn unreachable(name: &str, reason: &str) -> io::Result<Self> {
        Self { gaps: vec![format!("{UNREACHABLE_PREFIX}{reason}")], ..Self::new(name) }.write_gaps()
    }

    /// Adds a file under `path`, with root and `..` components removed so that it stays inside the node directory.
    pub(super) fn add_file(&mut self, path: &Path, file: File) {
        self.files.insert(path.components().filter(|part| matches!(part, Component::Normal(_))).collect(), file);
    }

    /// Appends text to a file of the bundle, creating the file if necessary.
    pub(super) fn append_text(&mut self, path: impl AsRef<Path>, text: &str) -> io::Result<()> {
        let mut file =
            self.files.remove(path.as_ref()).map_or_else(tempfile::tempfile, Ok).map_err(temporary_file_error)?;
        file.write_all(text.as_bytes()).map_err(temporary_file_error)?;
        self.add_file(path.as_ref(), file);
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
    pub(super) fn add_output(&mut self, name: &str, output: Result<File, ToolError>) {
        match output {
            Ok(file) if file.metadata().is_ok_and(|metadata| metadata.len() == 0) => {}
            Ok(file) => {
                self.has_log = true;
                self.add_file(Path::new(name), file);
            }
            Err(error) => {
                self.log_error.get_or_insert(error.to_string());
            }
        }
    }

    /// Completes the bundle: records whether a log is missing, and writes the file that lists all gaps.
    pub(super) fn finish(mut self) -> io::Result<Self> {
        let not_found = format!("{NO_LOG_LINES}; specify the server's option file with --config");
        match self.log_error.take() {
            why if self.has_log => self.gaps.extend(why),
            why => self.gaps.insert(0, format!("{NO_LOG_PREFIX}{}", why.as_deref().unwrap_or(&not_found))),
        }
        self.write_gaps()
    }

    fn write_gaps(mut self) -> io::Result<Self> {
        self.gaps.dedup();
        self.gaps.clone().iter().try_for_each(|gap| self.append_text(NOT_COLLECTED_FILE, &format!("{gap}\n")))?;
        Ok(self)
    }
}

/// Explains that an error concerns the local temporary directory. A bare "No space left on device" next to the name of
/// a node reads as a full disk on that node.
pub(crate) fn temporary_file_error(error: io::Error) -> io::Error {
    let message = format!(
        "cannot write to the local temporary directory: {error}; set TMPDIR to a writable directory with free space"
    );
    io::Error::new(error.kind(), message)
}
