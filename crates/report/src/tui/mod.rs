//! Implements the interactive viewer of `galera-rca open`, which shows the diagnoses next to the logs, positioned at
//! their evidence.
//!
//! The caller passes key presses to a [`Viewer`], which draws itself into a buffer of cells. The viewer never accesses
//! the terminal itself.

mod draw;
mod keys;
mod list;
mod overlay;
mod paint;
mod pane;
mod prompt;
mod topic;

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::printable::printable;
use galera_rca_document::{Document, Evidence};
use galera_rca_model::log::Log;
use galera_rca_scan::scanner::Scanner;
pub use keys::TerminalRequest;
use overlay::TextOverlay;
use prompt::{InputPrompt, RunningSearch};
use regex::bytes::Regex;
use topic::{ListTopic, build_topics};

use super::line_reader::{DisplayLine, IndexedLineReader};

/// The state of the interactive viewer: a document, its logs and the user's position in them.
pub struct Viewer<'a> {
    scanner: &'a Scanner,
    document: Document,
    /// The entries of the list. Never empty.
    topics: Vec<ListTopic>,
    /// One reader for each log. Never empty.
    logs: Vec<IndexedLineReader>,
    /// The index of the selected entry in `topics`.
    selected: usize,
    citation: CitationIndex,
    /// The current evidence, if it is not in any log. It is then shown instead of the log panes.
    external_evidence: Option<Evidence>,
    cursor: LogCursor,
    /// The indices of the logs that the user has hidden.
    hidden_logs: BTreeSet<usize>,
    line_format: pane::LineFormat,
    /// The number of log lines that the main pane showed when it was last drawn.
    page_height: usize,
    log_has_focus: bool,
    /// Whether the cursor stays on the last line as the log grows.
    is_following: bool,
    /// Whether any key has been pressed. Until then, each update selects the top entry.
    has_received_key: bool,
    /// The most recent search pattern, whose matches are highlighted.
    pattern: Option<Regex>,
    /// The search that is still running, if any.
    search: Option<RunningSearch>,
    prompt: Option<InputPrompt>,
    overlay: Option<TextOverlay>,
    /// A message that is shown in the bottom row until the next key press.
    notice: String,
}

/// The cited line of the selected topic that was visited last, as an index into its evidence or its consequences.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CitationIndex {
    Evidence(usize),
    Consequence(usize),
}

/// The position of the cursor: the index of a log and a row in it.
#[derive(Clone, Copy, Default)]
struct LogCursor {
    log: usize,
    row: usize,
    /// The number of screen rows above the cursor in its pane, or `None` to center it.
    rows_above: Option<usize>,
}

impl<'a> Viewer<'a> {
    /// Creates a viewer that is positioned at the decisive line of the first diagnosis. The logs must have been read
    /// with an index.
    pub fn new(scanner: &'a Scanner, document: Document, logs: Vec<Log>) -> Self {
        let mut viewer = Self {
            scanner,
            topics: build_topics(&document),
            document,
            logs: line_readers(logs),
            selected: 0,
            citation: CitationIndex::Evidence(0),
            external_evidence: None,
            cursor: LogCursor::default(),
            hidden_logs: BTreeSet::new(),
            line_format: pane::LineFormat::default(),
            page_height: 1,
            log_has_focus: false,
            is_following: false,
            has_received_key: false,
            pattern: None,
            search: None,
            prompt: None,
            overlay: None,
            notice: String::new(),
        };
        viewer.select(0);
        viewer
    }

    /// Replaces the document and logs after the logs have grown. The user's position is preserved, and a notice
    /// announces a new diagnosis.
    pub fn update(&mut self, document: Document, logs: Vec<Log>) {
        let old_topics = std::mem::replace(&mut self.topics, build_topics(&document));
        let old_logs = std::mem::replace(&mut self.logs, line_readers(logs));
        self.document = document;
        let new_index = |log: usize| {
            let old = &old_logs[log];
            self.logs.iter().position(|new| new.log.stem == old.log.stem && new.file_name(0) == old.file_name(0))
        };
        self.hidden_logs = self.hidden_logs.iter().filter_map(|log| new_index(*log)).collect();
        self.cursor.log = new_index(self.cursor.log).unwrap_or(0);
        self.cursor.row = if self.is_following {
            self.current_log().last_row()
        } else {
            self.cursor.row.min(self.current_log().last_row())
        };
        if !self.has_received_key {
            return self.select(0);
        }
        match self.topics.iter().position(|new| new.key == old_topics[self.selected].key) {
            Some(same) => self.selected = same,
            None => (self.selected, self.citation) = (0, CitationIndex::Evidence(0)),
        }
        let is_new = |new: &&ListTopic| new.rank.is_some() && old_topics.iter().all(|old| old.key != new.key);
        if let Some(new) = self.topics.iter().find(is_new) {
            self.notice = format!("new: {}", new.title);
        }
    }

    /// Shows a message in the bottom row until the next key press.
    pub fn show_notice(&mut self, text: &str) {
        self.notice = printable(text.as_bytes());
    }

    /// Returns the document that is currently shown.
    pub fn document(&self) -> &Document {
        &self.document
    }

    fn selected_topic(&self) -> &ListTopic {
        &self.topics[self.selected]
    }

    fn current_log(&self) -> &IndexedLineReader {
        &self.logs[self.cursor.log]
    }

    fn current_line(&self) -> DisplayLine {
        self.current_log().get(self.cursor.row).unwrap_or_default()
    }

    fn select(&mut self, topic: usize) {
        self.selected = topic.min(self.topics.len() - 1);
        self.go_to_citation(CitationIndex::Evidence(0));
    }

    fn go_to_citation(&mut self, citation: CitationIndex) {
        self.citation = citation;
        let Some(evidence) = self.selected_topic().citation(citation).cloned() else {
            return self.jump(self.cursor.log, usize::MAX);
        };
        // Logs from the same export share an input name and may share line numbers, so try the evidence's own node
        // first.
        let (same_node, others): (Vec<_>, Vec<_>) =
            (0..self.logs.len()).partition(|log| evidence.node.is_only(&self.logs[*log].log.node_id()));
        match same_node
            .into_iter()
            .chain(others)
            .find_map(|log| Some((log, self.logs[log].row_of_evidence(&evidence)?)))
        {
            Some((log, row)) => self.jump(log, row),
            None => self.external_evidence = Some(evidence),
        }
    }

    fn jump(&mut self, log: usize, row: usize) {
        self.cursor = LogCursor { log, row: row.min(self.logs[log].last_row()), rows_above: None };
        (self.external_evidence, self.is_following) = (None, false);
        self.hidden_logs.remove(&log);
    }

    /// Returns the other logs that are not hidden, in cyclic order starting after the current one.
    fn visible_peers(&self) -> Vec<usize> {
        let cyclic = (self.cursor.log + 1..self.logs.len()).chain(0..self.cursor.log);
        cyclic.filter(|log| !self.hidden_logs.contains(log)).collect()
    }

    /// Returns the row of another log that corresponds to the given second. Among the lines of that second, a cited one
    /// is preferred.
    fn aligned_row(&self, log: usize, second: Option<NaiveDateTime>) -> usize {
        let lines = &self.logs[log];
        if self.is_following {
            return lines.last_row();
        }
        let Some(second) = second else { return 0 };
        let is_same_second = |evidence: &&Evidence| {
            let at = evidence.time.map(|time| lines.log.clock.correct(time.instant()));
            evidence.node.is_only(&lines.log.node_id()) && at.is_some_and(|at| (at - second).num_seconds() == 0)
        };
        self.selected_topic()
            .citations()
            .filter(is_same_second)
            .find_map(|evidence| lines.row_of_evidence(evidence))
            .unwrap_or_else(|| lines.row_at_time(second))
    }
}

/// Returns a reader for each log, sorted by cluster and node name. Without logs, it returns one empty reader.
fn line_readers(mut logs: Vec<Log>) -> Vec<IndexedLineReader> {
    if logs.is_empty() {
        logs.push(Log::default());
    }
    logs.sort_by_cached_key(|log| (log.cluster, log.name().to_owned()));
    logs.into_iter().map(IndexedLineReader::new).collect()
}
