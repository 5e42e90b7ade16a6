//! The log of the server on this host: its error log and the journal, read together.
//!
//! With `log_error` set, systemd's verdict, the messages of the SST scripts and everything that fails in
//! `galera_recovery` are only in the journal. Without it, the server's own lines are there too.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use chrono::{DateTime, Local, NaiveDateTime};
use galera_rca_host::probe::{journal, local_log};
use galera_rca_input::tail::Waker;
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_model::thresholds::EARLY_SYMPTOM;
use galera_rca_session::{JOURNAL, LiveMerger, Session};

use super::inputs::{FollowFrom, FollowedLog, NewLines};

/// The buffered lines are merged once both sources have paused for this long, which is enough for journald to deliver
/// what was written at the same time as a line of the file.
const PAUSE: Duration = Duration::from_millis(200);

/// After lines have waited for a second, a pause of this length is enough.
const SHORT_PAUSE: Duration = Duration::from_millis(30);

/// The longest time for which a line waits.
const MAX_DELAY: Duration = Duration::from_secs(3);

/// The shortest time between two searches for a new error log.
const SEARCH_INTERVAL: Duration = Duration::from_secs(2);

/// How systemd reports that the server is ready.
const STARTED: &[u8] = b" systemd[1]: Started ";

/// The merged log, and the timing of its lines.
pub(crate) struct HostLog<'a> {
    merger: LiveMerger<'a>,
    /// The entries that the journal had at the start, until it is known which of them the error log covers.
    history: Option<Vec<u8>>,
    /// When the state file was last saved, in local time.
    saved_at: Option<NaiveDateTime>,
    /// When the first and the last of the buffered lines arrived.
    arrivals: Option<(Instant, Instant)>,
    /// When to search for a new error log, because the journal shows that the unit is active.
    next_search: Option<Instant>,
    waker: Waker,
}

impl<'a> HostLog<'a> {
    /// Reads the recent entries of the journal, and returns the merged log with the reader of the later entries.
    /// `saved_at` is the Unix time at which an earlier run saved its state.
    ///
    /// # Errors
    /// `journalctl` cannot be started.
    pub(crate) fn open(
        session: &mut Session<'a>,
        from: FollowFrom,
        saved_at: Option<Duration>,
        waker: &Waker,
    ) -> Result<(Self, FollowedLog)> {
        // `journalctl` exits by itself when its output is closed.
        let (mut history, journalctl) = journal::follow().context("cannot start journalctl")?;
        let output = journalctl.stdout.context("cannot read the output of journalctl")?;
        let saved_at = saved_at.and_then(|time| DateTime::from_timestamp(time.as_secs().try_into().ok()?, 0));
        let saved_at = saved_at.map(|time| time.with_timezone(&Local).naive_local());
        if from == FollowFrom::End {
            history.drain(..saved_at.map_or(history.len(), |time| offset_at(&history, time)));
        }
        let merger = LiveMerger::new(session, "localhost");
        let log =
            Self { merger, history: Some(history), saved_at, arrivals: None, next_search: None, waker: waker.clone() };
        Ok((log, FollowedLog::journal(output, waker)?))
    }

    /// Buffers new lines of the journal or the error log.
    pub(crate) fn push(&mut self, session: &mut Session<'a>, lines: NewLines<'_>) {
        let now = Instant::now();
        self.arrivals = Some((self.arrivals.map_or(now, |(first, _)| first), now));
        if lines.input == JOURNAL {
            self.next_search.get_or_insert(now + SEARCH_INTERVAL);
            return self.merger.push_journal(lines.bytes);
        }
        // A failure in the journal would look open if the start that ended it were in an unread part of the file.
        let start = first_timestamp_millis(lines.bytes).and_then(DateTime::from_timestamp_millis);
        self.add_history(|history| start.map_or(0, |start| offset_at(history, start.naive_utc() - EARLY_SYMPTOM)));
        self.merger.push_error_log(session, lines.input, lines.first_line, lines.bytes);
    }

    /// Adds the past entries of the journal, if the error log had no lines. If it exists, it has been rotated, so only
    /// the entries since the last successful start and those that no earlier run has read are of use.
    pub(crate) fn complete_history(&mut self, has_error_log: bool) {
        let saved_at = self.saved_at;
        self.add_history(|history| {
            let started = memchr::memmem::rfind(history, STARTED).filter(|_| has_error_log);
            let start = started.and_then(|at| memchr::memrchr(b'\n', &history[..at])).map_or(0, |newline| newline + 1);
            saved_at.map_or(start, |time| start.min(offset_at(history, time)))
        });
    }

    /// Buffers the past entries from the byte offset that `start` returns, unless that has been done.
    fn add_history(&mut self, start: impl FnOnce(&[u8]) -> usize) {
        if let Some(history) = self.history.take() {
            self.merger.push_journal(&history[start(&history)..]);
        }
    }

    /// Merges the buffered lines if the sources have paused. Returns whether the session has all lines.
    pub(crate) fn flush_if_due(&mut self, session: &mut Session<'a>) -> bool {
        let is_due = self.arrivals.is_none_or(|(first, last)| {
            let pause = if first.elapsed() >= Duration::from_secs(1) { SHORT_PAUSE } else { PAUSE };
            last.elapsed() >= pause || first.elapsed() >= MAX_DELAY
        });
        if is_due {
            self.flush(session);
        }
        is_due
    }

    /// Merges the buffered lines.
    pub(crate) fn flush(&mut self, session: &mut Session<'a>) {
        self.arrivals = None;
        if self.merger.has_buffered_lines() {
            self.merger.flush(session);
        }
    }

    /// Returns how long the caller may sleep, or `None` if no line is waiting.
    pub(crate) fn max_sleep(&self) -> Option<Duration> {
        self.arrivals.map(|_| SHORT_PAUSE)
    }

    /// Opens the error log if a restarted server uses one that `is_followed` does not know.
    pub(crate) fn find_new_file(&mut self, is_followed: impl Fn(&Path) -> bool) -> Option<FollowedLog> {
        self.next_search.take_if(|due| *due <= Instant::now())?;
        let [log] = &local_log::find_error_logs_to_follow()[..] else { return None };
        if is_followed(&log.path) {
            return None;
        }
        FollowedLog::new(&log.path, FollowFrom::LastStart, None, &self.waker).ok().map(FollowedLog::merged)
    }
}

/// Returns the byte offset of the first journal entry at or after a local time.
fn offset_at(entries: &[u8], time: NaiveDateTime) -> usize {
    let wanted = time.format("%Y-%m-%dT%H:%M:%S").to_string();
    let is_earlier = |line: &&[u8]| line.starts_with(b" ") || *line < wanted.as_bytes();
    entries.split_inclusive(|byte| *byte == b'\n').take_while(is_earlier).map(<[u8]>::len).sum()
}
