//! Assigns a time to each matching line of a log, including lines without a timestamp, and detects backward clock
//! steps.

use chrono::TimeDelta;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::find_short;
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::timestamp::{Timestamp, seconds_between};
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_rules::table::MatchId;
use galera_rca_scan::block::HitLine;

use crate::log::Log;
use crate::process::ServerProcess;
use crate::thresholds::MIN_CLOCK_STEP_SECONDS;
use crate::time_zone::zone_offset;

/// Messages that the C and C++ runtimes print before the crash handler runs. They have no timestamp and often come
/// hours after the preceding line.
const RUNTIME_ABORT_MESSAGES: [&[u8]; 3] = [b"terminate called ", b"pure virtual method called", b": Assertion `"];

/// Maximum number of hits that wait for the time of a later line. A crash or a startup script produces only a few.
const MAX_UNDATED_HITS: usize = 100;

/// A hit without a timestamp that takes the time of the next server line.
#[derive(Clone, Copy, Debug)]
struct UndatedHit {
    match_id: MatchId,
    line: u64,
    /// The line comes from a startup script, not from a crashing server.
    is_from_script: bool,
    /// The journal has dated the line of the script, so it only needs to be tied to the next start.
    has_own_time: bool,
}

/// Tracks the timestamps seen so far in one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimeTracker {
    /// Index of the file that the last server line came from.
    file: usize,
    /// Time of the latest matching line. Unlike the last time of a block, it does not depend on block boundaries.
    pub last_hit: Option<Timestamp>,
    /// Time of the matching line before the current one.
    pub previous_time: Option<Timestamp>,
    /// Whether `last_hit` is the timestamp of the latest matching line itself.
    has_own_time: bool,

    undated: Vec<UndatedHit>,
    /// Time of the latest line with a log level. Lines of systemd and similar sources are excluded because they use
    /// another clock.
    last_server_time: Option<Timestamp>,
    /// Seconds by which the current line is older than the previous server line. Negative if time moved forward.
    pub seconds_back: i64,
    /// The previous block ended with a line that separates two pasted excerpts.
    ends_with_separator: bool,
    /// Whether the server prints local time without a zone, as MariaDB does. `None` before its first line.
    is_server_time_local: Option<bool>,
    /// The offset of that local time from UTC in seconds, if an envelope has shown it.
    pub local_offset: Option<i32>,
}

impl TimeTracker {
    /// Returns the time to use for a line: its `printed` timestamp, or else the time of the previous matching line.
    ///
    /// Scripts print local time even if the server prints UTC, so a script line without a zone keeps the previous zoned
    /// time. A server line always uses its own timestamp, because the previous time may come from a container engine.
    #[inline(always)]
    pub(crate) fn resolve_time(&mut self, printed: Option<Timestamp>, text: &[u8]) -> Option<Timestamp> {
        let last = self.last_hit;
        self.previous_time = last;
        let is_from_server = text.first().is_some_and(u8::is_ascii_digit);
        let printed = match printed {
            Some(zoned) if zoned.offset.is_some() => Some(self.resolve_zoned_time(zoned, text)),
            Some(_) if is_from_server => {
                self.is_server_time_local = Some(true);
                printed
            }
            _ => printed,
        };

        let time = match (printed, last) {
            (Some(printed), Some(last)) if printed.offset.is_none() && last.offset.is_some() && !is_from_server => {
                Some(last)
            }
            (Some(printed), _) => Some(printed),
            (None, last) => last,
        };
        (self.last_hit, self.has_own_time) = (time.or(last), printed.is_some() && time == printed);
        time
    }

    /// Returns the time to use for a line whose own timestamp, or that of its envelope, has a zone.
    fn resolve_zoned_time(&mut self, zoned: Timestamp, text: &[u8]) -> Timestamp {
        match parse_line_prefix(text).filter(|prefix| prefix.timestamp.is_some()).map(|prefix| prefix.producer) {
            Some(Producer::Server) => self.is_server_time_local = Some(false),
            // The entrypoint runs before the server, which is far more often MariaDB than MySQL.
            Some(Producer::Entrypoint) => self.is_server_time_local = self.is_server_time_local.or(Some(true)),
            _ => {}
        }
        self.in_server_zone(zoned)
    }

    /// Converts a time with a zone to the server's local time, if that is what the server prints. The lines of systemd
    /// and of an entrypoint would otherwise be hours away from the server's lines next to them.
    pub(crate) fn in_server_zone(&self, time: Timestamp) -> Timestamp {
        let Some(own_offset) = time.offset.filter(|_| self.is_server_time_local == Some(true)) else { return time };
        let offset = self.local_offset.unwrap_or(own_offset);
        let local = time.utc_or_local().checked_add_signed(TimeDelta::seconds(offset.into()));
        local.filter(|_| offset != 0).map_or(time, Timestamp::local)
    }

    /// Learns the zone of the server's local time from the envelope of one of its lines.
    pub(crate) fn observe_envelope(&mut self, line: &HitLine, envelope_time: Option<Timestamp>) {
        let Some(envelope) = envelope_time.filter(|time| time.offset.is_some() && line.level.is_some()) else { return };
        if let Some(printed) = line.timestamp.filter(|time| time.offset.is_none()) {
            let seconds = seconds_between(envelope.utc_or_local(), printed.time);
            self.local_offset = zone_offset(seconds).or(self.local_offset);
        }
    }

    /// Returns `Event::ClockStep` if the server's timestamps go backward within one file, because the clock was set or
    /// daylight saving time ended.
    ///
    /// Nothing is reported for files shared by several servers, where tools can attribute a line, and so its clock, to
    /// the wrong server.
    #[inline(always)]
    pub(crate) fn detect_clock_step(
        &mut self,
        log: &mut Log,
        file: usize,
        line: &HitLine,
        preceding_text: &[u8],
        shares_files: bool,
    ) -> Option<Event> {
        self.seconds_back = 0;
        let now = line.timestamp.filter(|_| line.level.is_some())?;
        let before = self.last_server_time.replace(now)?;
        let same_file = std::mem::replace(&mut self.file, file) == file;
        if before.offset != now.offset {
            return None;
        }

        let seconds = seconds_between(now.utc_or_local(), before.utc_or_local());
        self.seconds_back = seconds;
        if same_file && let Some(file) = log.files.get_mut(file) {
            file.forward_steps += u64::from(seconds < 0);
            file.backward_steps += u64::from(seconds > 0);
        }
        if !same_file || shares_files || seconds < MIN_CLOCK_STEP_SECONDS {
            return None;
        }

        // If time goes back to the start of the file, or the line follows a caption, another excerpt was pasted after
        // the first one. That is not a clock step.
        let file_start = log.files.get(file).and_then(|file| file.first_time);
        let is_at_file_start = file_start.is_some_and(|file_start| {
            (now.utc_or_local() - file_start.utc_or_local()).num_seconds().abs() < MIN_CLOCK_STEP_SECONDS
        });
        let is_excerpt =
            is_at_file_start || ends_with_excerpt_separator(preceding_text).unwrap_or(self.ends_with_separator);
        (!is_excerpt).then_some(Event::ClockStep { seconds })
    }

    /// Remembers whether the block ends with an excerpt separator, which matters for the first line of the next block.
    pub(crate) fn end_block(&mut self, text: &[u8]) {
        self.ends_with_separator = ends_with_excerpt_separator(text).unwrap_or(self.ends_with_separator);
    }

    /// Remembers a hit that must take the time of a later line: a runtime abort message, or a cause printed by a
    /// startup script.
    #[inline(always)]
    pub(crate) fn record_undated(&mut self, log: &Log, match_id: MatchId, line: u64, text: &[u8], is_cause: bool) {
        let is_abort = is_runtime_abort(text);
        let is_from_script = is_cause && !is_abort && self.is_script_line(log, text);
        if self.undated.len() < MAX_UNDATED_HITS && (is_from_script || is_abort) {
            let has_own_time = is_from_script && self.has_own_time;
            self.undated.push(UndatedHit { match_id, line, is_from_script, has_own_time });
        }
    }

    /// Assigns `time` to the waiting hits once a line with a log level arrives.
    ///
    /// Runtime abort messages get the time of the crash handler's output. Script errors get it only if this line is a
    /// server start, and then also belong to that start.
    #[inline(always)]
    pub(crate) fn assign_time_to_undated(
        &mut self,
        log: &mut Log,
        line: &HitLine,
        time: Option<Timestamp>,
        is_server_start: bool,
    ) {
        let Some(time) = time.filter(|_| line.level.is_some() && !self.undated.is_empty()) else { return };
        for UndatedHit { match_id: subject, line, is_from_script, has_own_time } in std::mem::take(&mut self.undated) {
            let Some(bursts) = log.bursts.get_mut(&subject).filter(|_| is_server_start || !is_from_script) else {
                continue;
            };
            if !has_own_time {
                bursts.set_latest_time(line, time);
            }
            if is_from_script {
                bursts.mark_precedes_next_start();
            }
        }
    }

    /// Returns whether the line must come from a startup script: it has no log prefix, and no server is running.
    fn is_script_line(&self, log: &Log, text: &[u8]) -> bool {
        let has_ended = |last: &ServerProcess| {
            matches!(last.ending, ProcessEnding::Shutdown | ProcessEnding::Abort | ProcessEnding::Recovery)
        };
        (self.last_server_time.is_none() || log.processes.last().is_some_and(has_ended))
            && parse_line_prefix(text).is_none()
    }
}

#[inline(always)]
fn is_runtime_abort(line: &[u8]) -> bool {
    let has_no_timestamp = !line.first().is_some_and(u8::is_ascii_digit);
    has_no_timestamp && RUNTIME_ABORT_MESSAGES.iter().any(|message| find_short(line, message).is_some())
}

/// Returns whether the last line of `text` is something a person puts between two excerpts: an empty line, a caption or
/// a shell command. Returns `None` for empty text.
///
/// Continuation lines of a record do not count; they are indented or start with punctuation.
fn ends_with_excerpt_separator(text: &[u8]) -> Option<bool> {
    let lines = text.strip_suffix(b"\n").or((!text.is_empty()).then_some(text))?;
    let line = lines.rsplit(|byte| *byte == b'\n').next()?;
    let is_continuation =
        line.first().is_some_and(|first| b" \t{})=".contains(first)) || line.starts_with(b"Version: '");
    Some(!is_continuation && parse_line_prefix(line).is_none())
}
