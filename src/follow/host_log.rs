//! The log of the server on this host: its error log and the journal, read together.
//!
//! With `log_error` set, systemd's verdict, the messages of the SST scripts and everything that fails in
//! `galera_recovery` are only in the journal. Without it, the server's own lines are there too.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use chrono::{DateTime, Local, NaiveDateTime};
use galera_rca_host::probe::journal::{self, Backlog, LastStart, Position};
use galera_rca_host::probe::local_log;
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

const CANNOT_READ: &str = "cannot read the journal with journalctl";

/// How much of the entries that the journal had at the start has been read.
enum History {
    /// Reading begins here, unless the error log has lines. Its first line then decides.
    Unread(Position),
    Reading(Box<Backlog>),
    Read,
}

/// The merged log, and the timing of its lines.
pub(crate) struct HostLog<'a> {
    merger: LiveMerger<'a>,
    history: History,
    /// The number of lines of the history so far.
    history_lines: u64,
    /// When the first and the last of the buffered lines arrived.
    arrivals: Option<(Instant, Instant)>,
    /// When to search for a new error log, because the journal shows that the unit is active.
    next_search: Option<Instant>,
    waker: Waker,
}

impl<'a> HostLog<'a> {
    /// Creates the merged log, and finds the position in the journal that `from` means. `saved_at` is the Unix time at which
    /// an earlier run saved its state.
    ///
    /// # Errors
    /// `journalctl` cannot be started.
    pub(crate) fn open(
        session: &mut Session<'a>,
        from: FollowFrom,
        has_error_log: bool,
        saved_at: Option<Duration>,
        waker: &Waker,
    ) -> Result<Self> {
        let saved_at = saved_at.and_then(|time| DateTime::from_timestamp(time.as_secs().try_into().ok()?, 0));
        let saved_at = saved_at.map(|time| time.with_timezone(&Local).naive_local());
        let LastStart { began, completed } = journal::last_start(saved_at).context(CANNOT_READ)?;

        let start = match from {
            FollowFrom::End => Position::Since(saved_at.unwrap_or_else(|| Local::now().naive_local())),
            // An error log without lines has been rotated. Earlier failures would look open without the lines that ended them.
            _ if has_error_log => completed,
            FollowFrom::LastStart => began,
            FollowFrom::Start => Position::First,
        };
        Ok(Self {
            merger: LiveMerger::new(session, "localhost"),
            history: History::Unread(start),
            history_lines: 0,
            arrivals: None,
            next_search: None,
            waker: waker.clone(),
        })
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
        if let History::Unread(Position::First | Position::At(_)) = self.history
            && let Some(start) = time_of(lines.bytes)
            && let Ok(backlog) = Backlog::open(Position::Since(start - EARLY_SYMPTOM))
        {
            self.history = History::Reading(Box::new(backlog));
        }
        if let History::Reading(backlog) = &mut self.history
            && let Some(end) = last_time_of(lines.bytes)
        {
            for entries in portions(backlog, Some(end), &mut self.history_lines) {
                self.merger.push_journal(&entries);
            }
        }
        self.merger.push_error_log(session, lines.input, lines.first_line, lines.bytes);
    }

    /// Merges the past entries of the journal that remain after the first reading of the error log. Returns the reader of
    /// the later entries, or `None` if an earlier call has done so.
    ///
    /// # Errors
    /// `journalctl` cannot be started.
    pub(crate) fn complete_history(&mut self, session: &mut Session<'a>) -> Result<Option<FollowedLog>> {
        let mut backlog = match std::mem::replace(&mut self.history, History::Read) {
            History::Unread(start) => Backlog::open(start).context(CANNOT_READ)?,
            History::Reading(backlog) => *backlog,
            History::Read => return Ok(None),
        };
        for entries in portions(&mut backlog, None, &mut self.history_lines) {
            self.merger.push_journal(&entries);
            self.merger.flush(session);
        }

        let mut log = FollowedLog::journal(backlog.follow().context(CANNOT_READ)?, &self.waker)?;
        log.lines = self.history_lines;
        Ok(Some(log))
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

/// Iterates over the portions of `backlog` up to a local time, and adds their lines to `line_count`.
fn portions(
    backlog: &mut Backlog,
    until: Option<NaiveDateTime>,
    line_count: &mut u64,
) -> impl Iterator<Item = Vec<u8>> {
    std::iter::from_fn(move || {
        let entries = backlog.read(until);
        *line_count += memchr::memchr_iter(b'\n', &entries).count() as u64;
        (!entries.is_empty()).then_some(entries)
    })
}

/// Returns the local time of the first of `lines` that has one.
fn time_of(lines: &[u8]) -> Option<NaiveDateTime> {
    Some(DateTime::from_timestamp_millis(first_timestamp_millis(lines)?)?.naive_utc())
}

/// Returns the local time of the last of `lines` that has one.
fn last_time_of(lines: &[u8]) -> Option<NaiveDateTime> {
    // Text without a timestamp is tried in every export format, which is too slow for the empty end of each batch.
    lines.trim_ascii_end().rsplit(|byte| *byte == b'\n').find_map(time_of)
}
