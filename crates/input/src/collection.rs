//! Scans a directory or archive, and classifies each file by its name and first bytes. Irrelevant files are only
//! counted; files that look like logs but cannot be read are reported as problems.

use std::hash::{DefaultHasher, Hasher as _};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::stored_format::check_version;
use galera_rca_node::kind::{MAX_SMALL_FILE_BYTES, SNIFF_BYTES};
use galera_rca_node::layout::{self, FileKind, Grouping};
use galera_rca_node::pod::parse_pod_events;

use super::directory::{self, file_name, relative_name};
use super::name_hint::{NameHint, classify_name};
use super::node_dir::ClassifiedFile;
use super::open::{OpenedInput, open, open_stream, read_up_to};
use super::problem::InputProblem;
use super::{archive, content};

/// A line of a system log names its host within this many space-separated fields.
const MAX_HOST_FIELD: usize = 5;

/// Returns the first timestamp in the given bytes, in any unit that sorts chronologically.
pub(super) type FirstTimestampFn<'a> = &'a dyn Fn(&[u8]) -> Option<i64>;

/// Pod descriptions are no longer parsed once a collection has this many pod events and terminations.
const MAX_POD_EVENTS: usize = 20_000;

/// Limits the logs and the other node files of one directory or archive, or among the arguments. One node has a few dozen.
pub(super) const MAX_NODE_FILES: usize = 10_000;

/// Returns the problem of a directory or archive that exceeds [`MAX_NODE_FILES`].
pub(super) fn too_many_node_files(path: &Path) -> InputProblem {
    InputProblem::TooManyFiles { path: path.to_path_buf(), what: "logs and node files", limit: MAX_NODE_FILES }
}

/// Two files that agree in this many bytes at their start are from the same log.
const START_BYTES: usize = 8 << 10;

/// Values derived from the first decompressed bytes of a log, used to group and order rotated files.
#[derive(Debug, Default)]
pub(super) struct HeadSummary {
    pub(super) first_timestamp: Option<i64>,
    /// Hash of those bytes; `None` if they were not read, as for a pipe.
    pub(super) head_hash: Option<u64>,
    /// Hash of the first [`START_BYTES`]; `None` for a shorter file.
    pub(super) start_hash: Option<u64>,
}

impl HeadSummary {
    pub(super) fn new(bytes: &[u8], first_timestamp: FirstTimestampFn<'_>) -> Self {
        Self {
            first_timestamp: first_timestamp(bytes),
            head_hash: Some(hash(bytes)),
            start_hash: bytes.get(..START_BYTES).map(hash),
        }
    }
}

fn hash(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    hasher.finish()
}

/// A relevant file in a directory or archive.
pub(super) struct CollectionFile {
    pub(super) path: PathBuf,
    pub(super) info: ClassifiedFile,
    pub(super) head: HeadSummary,
    /// The content was not recognized as a log. The file was accepted because it is near the top directory and has a
    /// log's name or a line that resembles one of a server.
    is_unconfirmed_log: bool,
    /// The file is in the top directory or directly below it, and not in the directory of a host or pod.
    is_near_top: bool,
}

/// The relevant files of one directory or archive, with counts of what was skipped.
pub(super) struct FileCollection<'a> {
    first_timestamp: FirstTimestampFn<'a>,
    pod_event_count: usize,
    pub(super) items: Vec<CollectionFile>,
    pub(super) own_reports: Vec<PathBuf>,
    pub(super) skipped_files: u64,
    pub(super) skipped_dirs: u64,
    pub(super) problems: Vec<InputProblem>,
}

impl<'a> FileCollection<'a> {
    /// Scans the directory or archive at `root` recursively. An archive in a directory is scanned as if the user had
    /// named it.
    pub(super) fn scan(root: &Path, first_timestamp: FirstTimestampFn<'a>) -> Self {
        let (pod_event_count, items, own_reports, skipped_files, skipped_dirs, problems) = Default::default();
        let mut collection =
            Self { first_timestamp, pod_event_count, items, own_reports, skipped_files, skipped_dirs, problems };
        let mut archives = Vec::new();
        if directory::metadata(root).is_ok_and(|metadata| metadata.is_dir()) {
            archives = collection.add_directory(root);
        } else {
            collection.add_archive(root);
        }
        if !collection.is_over_limit() {
            collection.remove_files_of_collection_tools();
        }

        for archive in archives {
            if collection.is_over_limit() {
                break;
            }
            let inner = Self::scan(&archive, first_timestamp);
            collection.items.extend(inner.items);
            collection.own_reports.extend(inner.own_reports);
            collection.skipped_files += inner.skipped_files;
            collection.problems.extend(inner.problems);
        }
        if collection.is_over_limit() {
            (collection.items, collection.problems) = (Vec::new(), vec![too_many_node_files(root)]);
        }
        collection
    }

    fn is_over_limit(&self) -> bool {
        self.items.len() > MAX_NODE_FILES
    }

    /// Removes the files that only resemble server logs, next to the real ones that a tool has collected.
    fn remove_files_of_collection_tools(&mut self) {
        // If a host or pod directory has a confirmed log, the unconfirmed ones are probably logs of the tool itself.
        // `collect` has none, so a log next to its directories is one that the user has added.
        let is_collected_log = |item: &CollectionFile| {
            item.info.grouping == Grouping::Machine && item.info.kind.is_log() && !item.is_unconfirmed_log
        };
        if self.items.iter().any(is_collected_log) {
            self.skipped_files += self.items.extract_if(.., |item| item.is_unconfirmed_log).count() as u64;
        }

        // Next to an ordinary server log, JSON and CSV files quote it. Only one near the top may be an export.
        let is_structured = |item: &CollectionFile| {
            item.info.kind == FileKind::ServerLog && classify_name(&file_name(&item.path)) == NameHint::NotLog
        };
        if self.items.iter().any(|item| item.info.kind == FileKind::ServerLog && !is_structured(item)) {
            let quoting = self.items.extract_if(.., |item| is_structured(item) && !item.is_near_top);
            self.skipped_files += quoting.count() as u64;
        }
    }

    /// Adds the files in a directory, and returns its archives.
    fn add_directory(&mut self, root: &Path) -> Vec<PathBuf> {
        let listing = directory::list(root);
        (self.skipped_files, self.skipped_dirs) = (listing.skipped_files, listing.skipped_dirs);
        self.problems = listing.problems;

        let mut archives = Vec::new();
        for path in listing.files {
            if self.is_over_limit() {
                break;
            }
            // A download can lose its extension, but examining every file of a deep directory twice is too slow.
            let may_be_archive = archive::has_archive_name(&file_name(&path)) || path.parent() == Some(root);
            if !layout::should_sniff(&relative_name(root, &path)) {
                self.skipped_files += 1;
            } else if may_be_archive && archive::is_archive(&path) {
                archives.push(path);
            } else if !self.add_file(root, &path, open(&path)) {
                self.skipped_files += 1;
            }
        }
        archives
    }

    fn add_archive(&mut self, root: &Path) {
        let (skipped, problems) = archive::walk(root, &mut |name, bytes| {
            let path = root.join(name);
            // The report of a bundle is no input, but stays readable so that its cause can be compared.
            self.add_file(root, &path, open_stream(bytes, &path, None)) || name == layout::DIAGNOSIS_FILE
        });
        self.skipped_files += skipped;
        self.problems.extend(problems);
    }

    /// Classifies a file, and adds it or reports why it cannot be read. Returns `false` if it is skipped silently.
    fn add_file(&mut self, top: &Path, path: &Path, opened: Result<OpenedInput, InputProblem>) -> bool {
        // The given directory may itself be a node directory, whose name must then be part of the relative path.
        let is_node_dir = file_name(top).ends_with(layout::NODE_DIR_SUFFIX);
        let top = top.parent().filter(|_| is_node_dir).unwrap_or(top);
        let name = relative_name(top, path);
        let (root, grouping) = layout::node_dir(&name);
        let is_near_top = grouping == Grouping::Loose && name.matches('/').count() <= 1;
        let name_hint = classify_name(&file_name(path));
        // A collected state file is damaged on its host too, and the analysis reports that as a fault.
        let is_loose_state_file = grouping == Grouping::Loose && layout::is_state_file_name(&file_name(path));
        let mut reader = match opened {
            Ok(opened) => opened.reader,
            Err(_) if is_loose_state_file => {
                self.problems.push(InputProblem::DamagedStateFile { path: path.to_path_buf() });
                return true;
            }
            Err(problem) => {
                let is_reported = is_worth_reporting(&problem, &name, is_near_top);
                self.problems.extend(is_reported.then_some(problem));
                return is_reported;
            }
        };
        let (mut bytes, _) = read_up_to(&mut reader, SNIFF_BYTES);
        if check_version(&bytes).is_err() {
            self.problems.push(InputProblem::LaterVersion { path: path.to_path_buf() });
            return true;
        }
        if grouping == Grouping::Loose && layout::is_own_report(&bytes) {
            // A bundle has its report next to its evidence, and the user has passed them as one input.
            if path.ends_with(layout::DIAGNOSIS_FILE) {
                return false;
            }
            self.own_reports.push(path.to_path_buf());
            return true;
        }

        let detected_kind = layout::classify_entry(&name, &bytes);
        if is_loose_state_file && detected_kind.is_none() {
            self.problems.push(InputProblem::DamagedStateFile { path: path.to_path_buf() });
            return true;
        }
        let resembles_log = || {
            let has_server_line = (self.first_timestamp)(&bytes).is_some()
                || has_line_with_level(&bytes)
                || layout::has_host_line_about_database(&bytes);
            name_hint == NameHint::Unknown && has_server_line && !is_innodb_status(&bytes)
        };
        let kind = match detected_kind {
            // Nothing ties this system log to the host of a neighboring log, so treat it as a separate server's log.
            Some(FileKind::SystemLog) if grouping == Grouping::Loose && layout::detect_log_kind(&bytes).is_some() => {
                FileKind::ServerLog
            }
            Some(kind) => kind,
            None if is_near_top && (name_hint == NameHint::Log || resembles_log()) => FileKind::ServerLog,
            None => return false,
        };
        let head = if kind.is_log() { HeadSummary::new(&bytes, self.first_timestamp) } else { HeadSummary::default() };
        let host = match detected_kind {
            Some(FileKind::HostName) => parse_host_name(&bytes),
            Some(FileKind::SystemLog) if grouping == Grouping::Loose => {
                let directory = path.parent().map(file_name).filter(|name| !name.is_empty());
                directory.filter(|name| {
                    String::from_utf8_lossy(&bytes).split(' ').take(MAX_HOST_FIELD).any(|field| field == name)
                })
            }
            _ => None,
        };
        let root = top.join(root).components().collect();
        let mut info = ClassifiedFile {
            kind,
            node_dir: root,
            grouping,
            node: None,
            first_timestamp: head.first_timestamp,
            host,
            pod_events: Vec::new(),
        };
        if kind == FileKind::Pods && self.pod_event_count < MAX_POD_EVENTS {
            // On a read error, use the events in the part that was read.
            let _ = reader.take(MAX_SMALL_FILE_BYTES as u64).read_to_end(&mut bytes);
            info.pod_events = parse_pod_events(&String::from_utf8_lossy(&bytes));
            self.pod_event_count += info.pod_events.len();
        }
        // The description that `collect` saves for a node also shows whether its container is running.
        if kind == FileKind::Pods && info.pod_events.is_empty() && info.grouping != Grouping::Server {
            return false;
        }
        self.items.push(CollectionFile {
            path: path.to_path_buf(),
            info,
            head,
            is_unconfirmed_log: detected_kind.is_none() && !layout::has_host_line_about_database(&bytes),
            is_near_top,
        });
        true
    }
}

/// Returns whether a file that cannot be opened is one that the user expects to be analyzed. `name` is its path from
/// the top directory.
fn is_worth_reporting(problem: &InputProblem, name: &str, is_near_top: bool) -> bool {
    let file = file_name(Path::new(name));
    if archive::has_archive_name(&file) {
        return is_near_top;
    }
    match (classify_name(&file), problem) {
        (NameHint::Log, InputProblem::Binary { .. }) => is_near_top && problem.may_hide_evidence(),
        (NameHint::Log, _) => is_near_top || (problem.is_fatal() && layout::mentions_database(name.as_bytes())),
        (NameHint::Unknown, InputProblem::Binary { advice, .. }) => is_near_top && content::is_container_format(advice),
        _ => false,
    }
}

/// Returns whether a line begins with a level such as `[ERROR]`, as one does that was pasted without its time.
fn has_line_with_level(head: &[u8]) -> bool {
    head.split(|byte| *byte == b'\n').filter_map(parse_line_prefix).any(|prefix| prefix.level.is_some())
}

/// Detects the output of `SHOW ENGINE INNODB STATUS`, whose timestamps would otherwise make it look like a log.
fn is_innodb_status(head: &[u8]) -> bool {
    memchr::memmem::find(head, b"INNODB MONITOR OUTPUT").is_some()
}

/// Parses a `hostname` file. Returns `None` for an invalid name and for `localhost`, which identifies no node.
fn parse_host_name(text: &[u8]) -> Option<String> {
    let name = std::str::from_utf8(text).ok()?.trim();
    (layout::is_safe_host_name(name) && !name.starts_with("localhost")).then(|| name.to_owned())
}
