//! Runs a complete analysis: a [`Session`] takes the bytes of logs and node files and produces a [`Document`].
//!
//! Input arrives either in chunks through [`Session::feed`], or from files, directories and archives through
//! [`Session::read`], which also identifies copies, earlier collections and unrelated files. The session detects the kind of each input, decodes and scans the logs, and parses option, state
//! and status files. [`Session::finish`] returns the [`ScannedInputs`], from which the document or a bootstrap decision
//! is built; [`Session::snapshot`] does the same while the logs keep growing. [`rule_tests`] runs the examples in rule
//! files through the same code.
//!
//! A session does not fail. An input that cannot be used is recorded as a [`SessionProblem`], and the other inputs are
//! still analyzed. Detected formats and node names are reported as `tracing` events.
//!
//! ```
//! use galera_rca_scan::scanner::Scanner;
//! use galera_rca_session::Session;
//!
//! let rules = Scanner::new(galera_rca_builtin::rule_table(&[])?)?;
//! let mut session = Session::new(&rules);
//! session.feed("db1.log", b"2026-11-24  7:57:46 0 [ERROR] mariadbd: unknown variable 'wsrep_nod_name=db1'\n");
//! assert_eq!(session.document().diagnoses[0].node, "db1");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod dates;
mod discovered;
mod feed;
mod identify;
mod live_merge;
mod log_stream;
mod merge;
mod paste;
mod problem;
mod read;
mod repetition;
pub mod rule_tests;
mod scanned_inputs;
mod steps;
mod text_files;
mod workers;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

pub use dates::last_date_in_file;
pub use discovered::{DiscoveredFiles, read_catalog, read_node_files, read_option_files};
use galera_rca_diagnosis::check::node_files::NodeFiles;
use galera_rca_document::Document;
use galera_rca_log::decode::DecodeOptions;
use galera_rca_log::index::BlockStore;
use galera_rca_model::event_log::{self, EventLimits};
use galera_rca_model::log::Log;
use galera_rca_model::recent::MAX_LOGS;
use galera_rca_model::retain::{Summarizer, TimeWindow};
use galera_rca_node::kind::{InputKind, SNIFF_BYTES, detect_kind};
use galera_rca_scan::scanner::Scanner;
pub use identify::AmbiguousInputs;
pub use live_merge::LiveMerger;
use log_stream::LogStream;
pub use problem::{ProblemKind, SessionProblem};
pub use repetition::{MessageKind, RepeatableMessages, SettledRules};
pub use scanned_inputs::{FollowAnalysis, IdentifiedInputs, ScannedInputs};
use text_files::TextFiles;

/// The name by which lines of this host's journal are cited.
pub const JOURNAL: &str = "(journal)";

/// Options for reading logs.
#[derive(Clone, Debug)]
pub struct SessionSettings {
    /// How log formats and timestamps are decoded.
    pub decode_options: DecodeOptions,
    /// The time range to analyze.
    pub window: TimeWindow,
    /// How many events each log retains for the cluster history.
    pub limits: EventLimits,
}

impl Default for SessionSettings {
    fn default() -> Self {
        // The engine cannot read a clock, so assume a leap year, in which every day and month is a valid date.
        Self {
            decode_options: DecodeOptions::with_year(2000),
            window: TimeWindow::default(),
            limits: event_log::DIAGNOSIS_LIMITS,
        }
    }
}

/// A set of logs and other node files that are analyzed together.
#[derive(Clone)]
pub struct Session<'a> {
    scanner: &'a Scanner,
    settings: SessionSettings,
    logs: Vec<LogStream<'a>>,
    /// The index in `logs` of each source that is known to be a log.
    log_by_source: BTreeMap<String, usize>,
    /// Sources that are not logs, or that are still too short to classify.
    texts: TextFiles,
    /// The node names that the user assigned to sources.
    node_by_source: BTreeMap<String, String>,
    problems: Vec<SessionProblem>,
    identified: IdentifiedInputs,
    block_store: Option<Arc<dyn BlockStore>>,
    /// Parsed node files and the expectations that they are checked against. Callers that have parsed such files
    /// themselves add them here.
    pub node_files: NodeFiles,
    /// The files that were discovered next to the logs in directories and archives.
    pub discovered: Vec<DiscoveredFiles>,
    /// The server's lines from this host's journal. The next `read` merges them with the log that it reads.
    pub journal: Option<Vec<u8>>,
}

impl<'a> Session<'a> {
    /// Creates an empty session with default settings.
    pub fn new(scanner: &'a Scanner) -> Self {
        Self::with_settings(scanner, SessionSettings::default())
    }

    /// Creates an empty session with the given settings.
    pub fn with_settings(scanner: &'a Scanner, settings: SessionSettings) -> Self {
        Self {
            scanner,
            settings,
            logs: Vec::new(),
            log_by_source: BTreeMap::new(),
            texts: TextFiles::default(),
            node_by_source: BTreeMap::new(),
            problems: Vec::new(),
            identified: IdentifiedInputs::default(),
            block_store: None,
            node_files: NodeFiles::default(),
            discovered: Vec::new(),
            journal: None,
        }
    }

    /// Adds the next bytes of a source, which may be split at any position. `source` is the path under which it is
    /// cited.
    ///
    /// The kind is detected from the content: a log in any supported format, an option file or a file that it refers
    /// to, a state file, or status output.
    pub fn feed(&mut self, source: &str, bytes: &[u8]) {
        if let Some(log) = self.log_mut(source) {
            return log.feed(bytes);
        }
        let (head, rest) =
            bytes.split_at(SNIFF_BYTES.saturating_sub(self.texts.content(source).len()).min(bytes.len()));
        self.texts.add(source, head);
        if !head.is_empty() && self.texts.content(source).len() == SNIFF_BYTES && self.promote_if_log(source) {
            self.feed(source, rest);
        } else {
            self.texts.add(source, rest);
        }
    }

    /// Records a date from an input that is fed later. Timestamps without a year take it from such dates.
    pub fn observe_date(&self, date: chrono::NaiveDate) {
        self.settings.decode_options.calendar.observe(date);
    }

    /// Returns the time range to analyze.
    pub fn window(&self) -> TimeWindow {
        self.settings.window
    }

    /// Analyzes everything fed so far. The session can still be fed afterward.
    pub fn document(&self) -> Document {
        let inputs = self.clone().finish();
        inputs.document(&self.scanner.table, &inputs.texts)
    }

    /// Enables a line index for each log that is added from now on, so that its lines can be retrieved for display.
    pub fn enable_index(&mut self, block_store: Arc<dyn BlockStore>) {
        self.block_store = Some(block_store);
    }

    /// Prepares the logs that were read as whole files to be fed with appended data. Returns the source path of each
    /// and the number of bytes already read.
    pub fn resume(&mut self) -> Vec<(String, u64)> {
        let mut sources = Vec::new();
        for (index, log) in self.logs.iter_mut().enumerate() {
            let Some(file) = log.resume() else { continue };
            self.log_by_source.insert(file.path.clone(), index);
            sources.push((file.path.clone(), file.bytes));
        }
        sources
    }

    /// Assigns a source to a node. Call this before feeding the source; otherwise the node name comes from its content
    /// or file name.
    pub fn set_node_name(&mut self, source: &str, node: &str) {
        self.node_by_source.insert(source.to_owned(), node.to_owned());
    }

    /// Declares a source to be a log regardless of its content. Its node is called `stem` until a better name is found.
    pub fn begin_log(&mut self, source: &str, stem: &str) {
        self.log_by_source.insert(source.to_owned(), self.logs.len());
        self.add_log(
            Log { stem: stem.to_owned(), assigned_name: self.node_by_source.get(source).cloned(), ..Log::default() },
            source,
        );
    }

    /// Starts a new file in a log, as after a rotation. The next line fed has the number `line`. Does nothing if
    /// `source` is not a log.
    pub fn begin_file(&mut self, source: &str, line: u64) {
        if let Some(log) = self.log_mut(source) {
            log.begin_file(line);
        }
    }

    /// Marks whether a log has recently received lines, which affects what may be concluded from the absence of a line.
    /// Returns `true` if that is a change.
    pub fn set_growing(&mut self, source: &str, growing: bool) -> bool {
        self.log_mut(source).is_some_and(|log| log.set_growing(growing))
    }

    /// Records that an input could not be fed, or only in part.
    pub fn add_problem(&mut self, problem: SessionProblem) {
        self.problems.push(problem);
    }

    /// Returns the results so far as if all inputs ended now. This copies the retained data of the logs, which takes
    /// about a millisecond.
    pub fn snapshot(&mut self) -> ScannedInputs {
        self.logs.iter_mut().for_each(LogStream::prepare_snapshot);
        self.clone().finish()
    }

    /// Ends all inputs and returns the results.
    pub fn finish(mut self) -> ScannedInputs {
        for source in self.texts.sources() {
            self.promote_if_log(&source);
        }
        let Self {
            scanner,
            settings,
            logs,
            mut texts,
            mut node_by_source,
            mut problems,
            mut node_files,
            discovered,
            identified,
            ..
        } = self;
        let (mut summarizers, mut pasted) = (Vec::new(), Vec::new());
        for log in logs {
            summarizers.extend(log.finish(&mut problems, &mut pasted));
        }
        for file in pasted {
            let source = file.source();
            if file.is_option_file() && !node_files.accepts_option_files {
                let reason = "this is an option file and not a log; pass it to galera-rca check";
                problems.push(SessionProblem::new(ProblemKind::Unrelated, &source, reason));
            } else {
                texts.add(&source, &file.text);
                node_by_source.extend(file.node.map(|node| (source, node)));
            }
        }
        for (input, reason) in texts.parse_into(&mut node_files, &node_by_source) {
            problems.push(SessionProblem::unreadable(&input, reason));
        }
        let mut inputs = ScannedInputs::new(summarizers, settings.window, node_files, texts, problems, identified);
        inputs.custom_wording.clone_from(&self.scanner.table.custom_wording);
        inputs.with_discovered(discovered).with_platforms(&scanner.table)
    }

    fn log_mut(&mut self, source: &str) -> Option<&mut LogStream<'a>> {
        self.logs.get_mut(*self.log_by_source.get(source)?)
    }

    fn add_log(&mut self, log: Log, source: &str) {
        self.logs.push(self.new_stream(log, source, self.logs.len()));
    }

    /// Creates the stream of the log that will have this index among all logs.
    fn new_stream(&self, log: Log, source: &str, index: usize) -> LogStream<'a> {
        let mut summarizer = Summarizer::new(&self.scanner.table, self.settings.window, log);
        summarizer.log.index.store.clone_from(&self.block_store);
        summarizer.set_limits(self.settings.limits);
        summarizer.log.recent.is_enabled = index < MAX_LOGS;
        LogStream::new(self.scanner, summarizer, source, self.settings.decode_options.clone())
    }

    /// Turns a buffered source into a log if its content looks like one, and returns whether it did.
    fn promote_if_log(&mut self, source: &str) -> bool {
        // An included option file may contain only comments, so its content alone does not identify it.
        let is_log = detect_kind(self.texts.content(source)) == InputKind::Log && !source.ends_with(".cnf");
        if is_log {
            let head = self.texts.remove(source);
            self.begin_log(source, &Path::new(source).file_prefix().unwrap_or_default().to_string_lossy());
            self.feed(source, &head);
        }
        is_log
    }
}

#[cfg(test)]
mod tests;
