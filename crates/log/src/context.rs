//! Finds the lines before a time window, and those of them that its analysis depends on, without parsing the text.
//!
//! The scanner searches the text up to [`length_before`] only for events and errors. `collect` has to limit what it copies
//! from another host, and keeps only the lines around the last occurrence of each marker of a [`ContextSearch`].

use chrono::NaiveDateTime;
use memchr::memmem;

use crate::parse::line_prefix::{Producer, parse_line_prefix};
use crate::parse::timestamp::SortableTime;

/// Returns the offset of the last record of the server in `text` if that record and the first one precede the server time
/// `limit`, and 0 otherwise. The lines from that offset on may be later, because a script prints no date of the server.
pub fn length_before(text: &[u8], limit: NaiveDateTime) -> usize {
    let dated_line = |start: usize| {
        // An entrypoint prints the offset of its zone here, which need not be the zone of the server.
        let has_zone = matches!(text.get(start + SortableTime::BYTES), Some(b'+' | b'-'));
        SortableTime::of_line(&text[start..]).filter(|_| !has_zone).map(|time| (start, time))
    };
    let starts = std::iter::once(0).chain(memchr::memchr_iter(b'\n', text).map(|newline| newline + 1));
    let mut dated_lines = starts.filter_map(dated_line);
    let Some(((_, first), (last_start, last))) = dated_lines.next().zip(dated_lines.next_back()) else { return 0 };
    let limit = SortableTime::of_line(limit.format("%F %T").to_string().as_bytes());
    if Some(first.max(last)) < limit { last_start } else { 0 }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_above_an_early_record_precede_the_window() {
        let early = "2026-11-24  7:00:00 0 [Note] a\n\tmore\nscript\n";
        let limit = "2026-11-24T08:00:00".parse().expect("a time");
        for (rest, length) in [
            ("2026-11-24  7:59:59 0 [Note] b\nscript\n", early.len()),
            ("2026-11-24T07:59:59.1Z 0 [Note] b\n2026-11-24 07:00:00+00:00 [Note] [Entrypoint]: c\n", early.len()),
            ("2026-11-24  7:59:59 0 [Note] b\n2026-11-24  8:00:00 0 [Note] c\n", 0),
        ] {
            assert_eq!(length_before(format!("{early}{rest}").as_bytes(), limit), length, "{rest}");
        }
        assert_eq!(length_before(format!("2026-11-25  0:00:00 0 [Note] z\n{early}").as_bytes(), limit), 0);
        assert_eq!(length_before(b"261124  7:00:00 [Note] a\n261124  7:00:01 [Note] b\n", limit), 0);
    }
}
