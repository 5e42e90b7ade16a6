//! Finds the lines before a time window that its analysis depends on, without parsing the text around them.
//!
//! A reader of a local file keeps all text for which [`may_affect_state`] holds. `collect` has to limit what it copies
//! from another host, and keeps only the lines around the last occurrence of each marker of a [`ContextSearch`].

use std::sync::LazyLock;

use aho_corasick::{AhoCorasick, MatchKind};
use chrono::NaiveDateTime;
use memchr::memmem;

use crate::parse::line_prefix::{Producer, parse_line_prefix};

/// Texts of which at least one occurs in every record that can change the state or identity of a node.
/// `tests/suite/time_window.rs` checks this against the examples of all rules and against all samples.
const STATE_MARKERS: [&str; 27] = [
    // Everything from the provider, its scripts and `garbd`, and all errors.
    "WSREP",
    "[Galera]",
    " INFO: ",
    " WARN: ",
    "ERROR",
    "FATAL",
    // The start and end of a server.
    SERVER_START,
    SERVER_READY,
    "Normal shutdown",
    "Received SHUTDOWN",
    "Received shutdown",
    "Shutdown complete",
    " got signal ",
    "Assertion ",
    "Query (",
    "did not exist",
    "buffer pool(s) ",
    "[Entrypoint]",
    " ==> ",
    "for post-processing",
    "based on MariaDB",
    "Suppressed ",
    // A change that is not replicated.
    "Importing tablespace",
    // Asynchronous replication.
    "Slave ",
    "Replica ",
    "binlog_dump",
    "connecting slave",
];

/// Returns whether `text` may contain a record that the state of a node depends on. Other text, such as warnings about
/// client connections, matters only within the time window.
pub fn may_affect_state(text: &[u8]) -> bool {
    static SEARCHER: LazyLock<Option<AhoCorasick>> =
        LazyLock::new(|| AhoCorasick::builder().match_kind(MatchKind::LeftmostFirst).build(STATE_MARKERS).ok());
    SEARCHER.as_ref().is_none_or(|searcher| searcher.is_match(text))
}

/// Occurs in `Starting MariaDB … as process 812` and `mysqld (…) starting as process 812`.
const SERVER_START: &str = " as process ";

const SERVER_READY: &str = ": ready for connections.";

const VIEW: &str = "(view_id(";

/// A peer that joined in the last view may log this hours later, after its SST.
const MEMBER_SYNCED: &str = "synced with group";

/// The command line of an SST script names the option file, and its output names the SST certificates.
const SST_COMMAND: &str = "Running: 'wsrep_sst_";

/// The last server start, view, state change, completed startup, completed join and SST.
const MARKERS: [&str; 6] = [SERVER_START, VIEW, "Shifting ", SERVER_READY, MEMBER_SYNCED, SST_COMMAND];

/// The markers that a backward search has not found yet.
#[derive(Clone, Debug)]
pub struct ContextSearch {
    missing: Vec<&'static str>,
}

impl Default for ContextSearch {
    fn default() -> Self {
        Self { missing: MARKERS.to_vec() }
    }
}

impl ContextSearch {
    /// Returns the literal text of each missing marker.
    pub fn missing_markers(&self) -> &[&'static str] {
        &self.missing
    }

    /// Searches the whole lines that precede those searched so far. Returns whether they contain a missing marker.
    pub fn search(&mut self, text: &[u8]) -> bool {
        let missing_before = self.missing.len();
        self.missing.retain(|marker| memmem::find(text, marker.as_bytes()).is_none());
        let has_found = self.missing.len() < missing_before;
        // These lines matter only if they follow the last server start or view.
        for (outdated, boundary) in [(SERVER_READY, SERVER_START), (MEMBER_SYNCED, VIEW)] {
            if !self.missing.contains(&boundary) {
                self.missing.retain(|marker| *marker != outdated);
            }
        }
        has_found
    }
}

/// Returns the time that a line of the server itself shows. Scripts are ignored, because they may use another zone.
pub fn server_time(line: &[u8]) -> Option<NaiveDateTime> {
    let prefix =
        parse_line_prefix(line).filter(|prefix| matches!(prefix.producer, Producer::Server | Producer::Garbd))?;
    Some(prefix.timestamp?.time)
}

/// Returns the offset and time of the first server line in `text`. The first line is ignored, because it may be
/// incomplete.
pub fn next_server_line(text: &[u8]) -> Option<(usize, NaiveDateTime)> {
    let mut start = memchr::memchr(b'\n', text)? + 1;
    loop {
        let end = start + memchr::memchr(b'\n', &text[start..])?;
        if let Some(time) = server_time(&text[start..end]) {
            return Some((start, time));
        }
        start = end + 1;
    }
}

/// Returns the time of the last server line in `text`, which must start at the beginning of a line.
pub fn last_server_time(text: &[u8]) -> Option<NaiveDateTime> {
    text.rsplit(|byte| *byte == b'\n').find_map(server_time)
}
