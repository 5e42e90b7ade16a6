//! Finds the lines before a period that its analysis depends on, without parsing the text.
//!
//! `collect` has to limit what it copies from another host, and keeps only the lines around the last occurrence of each
//! marker of a [`ContextSearch`].

use chrono::NaiveDateTime;
use memchr::memmem;

use crate::parse::line_prefix::{Producer, parse_line_prefix};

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
