//! Finds out how many lines of one log occur in other logs, whatever their formats are.
//!
//! The lines of the first log are hashed, and the others are read once. Of a long log only a sample is hashed, which
//! bounds the memory. That sample has its first and last lines, where two copies of a log differ.

use std::cell::Cell;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::ops::ControlFlow;
use std::path::PathBuf;

use chrono::{NaiveDateTime, Timelike as _};
use galera_rca_input::is_stream;
use galera_rca_log::decode::DecodeOptions;
use galera_rca_log::parse::line_prefix::{Producer, has_usual_prefix, parse_line_prefix};
use galera_rca_model::log::Log;

use super::server_input::{InputLog, ServerInput};
use crate::feed::{BlockReader, ReadStep};

/// Up to this number of lines, all lines of a log are compared.
const MAX_SAMPLED_LINES: u64 = 100_000;

/// This many lines at each end of a long log are always compared.
const LINES_AT_EACH_END: u64 = 2_000;

/// Limits the comparisons for each input, because many short logs without a name could each be compared with all others.
const MAX_COMPARISONS_PER_INPUT: usize = 32;

/// Where the lines of a log are read from.
#[derive(Clone, Copy)]
pub(super) enum Lines<'a> {
    /// Consecutive files of a log.
    Files(InputLog<'a>, &'a [PathBuf]),
    /// The last lines that the scan has kept, for a pipe and for one of several servers in a file.
    Recent(&'a Log),
}

impl<'a> Lines<'a> {
    /// Returns the lines that the server of `input` has written.
    pub(super) fn of_server(input: &ServerInput<'a>) -> Vec<Self> {
        match input.log {
            Some(log) if log.shares_files => vec![Self::Recent(log.summary)],
            _ => Self::including(input),
        }
    }

    /// Returns the lines in which those of `input` are searched. They can include the lines of other servers.
    pub(super) fn including(input: &ServerInput<'a>) -> Vec<Self> {
        let Some(log) = input.log else { return Vec::new() };
        if log.source.files.iter().any(|path| is_stream(path)) {
            return vec![Self::Recent(log.summary)];
        }
        let runs = log.source.runs().into_iter().filter(|(run, _)| run.has_log_files());
        runs.map(|(_, files)| Self::Files(log, files)).collect()
    }

    /// Returns the number of lines, as the scan has counted them.
    fn count(self) -> u64 {
        let Self::Files(log, files) = self else { return 0 };
        let is_listed = |path: &str| files.iter().any(|file| file.as_os_str() == path);
        log.summary.files.iter().filter(|file| is_listed(&file.path)).map(|file| file.lines).sum()
    }
}

/// How the distinct lines of one log relate to other logs.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Overlap {
    /// The lines that the other logs have too.
    pub shared: usize,
    /// The lines of the server that the other logs lack although they cover that time.
    pub conflicting: usize,
    /// The remaining lines: those of another period, and those of other programs.
    pub additional: usize,
}

impl Overlap {
    /// Returns whether the log adds nothing to the others.
    pub(super) fn is_contained(self) -> bool {
        self.shared > 0 && self.conflicting + self.additional == 0
    }
}

/// Compares the lines of logs.
pub(super) struct LineComparer<'a> {
    /// The decoding options of each source.
    options: &'a [DecodeOptions],
    remaining_comparisons: Cell<usize>,
}

/// Receives a decoded line and the time of its envelope.
type LineVisitor<'v> = dyn FnMut(&[u8], Option<NaiveDateTime>) -> ControlFlow<()> + 'v;

/// The lines that have not been found yet.
#[derive(Default)]
struct WantedLines {
    /// The hash of each line, with its time if it is an ordinary line of the server.
    times: HashMap<u64, Option<NaiveDateTime>>,
    /// The hash and the text of the last line. A copy of a growing log can end in the middle of it.
    last: Option<(u64, Vec<u8>)>,
}

impl WantedLines {
    fn remove(&mut self, text: &[u8], envelope_time: Option<NaiveDateTime>) {
        if self.times.remove(&hash(text, None)).is_none() && envelope_time.is_some() {
            self.times.remove(&hash(text, envelope_time));
        }
        if let Some((hash, start)) = &self.last
            && text.len() > start.len()
            && text.starts_with(start)
        {
            self.times.remove(hash);
        }
    }
}

impl<'a> LineComparer<'a> {
    pub(super) fn new(options: &'a [DecodeOptions], input_count: usize) -> Self {
        Self { options, remaining_comparisons: Cell::new(MAX_COMPARISONS_PER_INPUT * input_count) }
    }

    /// Searches `others` for `lines`. Beyond the limit on comparisons, no line is found.
    pub(super) fn compare(&self, lines: &[Lines<'_>], others: &[Lines<'_>]) -> Overlap {
        let Some(remaining) = self.remaining_comparisons.get().checked_sub(1) else { return Overlap::default() };
        self.remaining_comparisons.set(remaining);

        // Text around a pasted log has no prefix, and must not count as new lines.
        let mut wanted = self.sample(lines, true);
        if wanted.times.is_empty() {
            wanted = self.sample(lines, false);
        }
        let total = wanted.times.len();

        let (mut first, mut last) = (None, None);
        for other in others {
            self.read(*other, &mut |text, envelope_time| {
                if wanted.times.is_empty() {
                    return ControlFlow::Break(());
                }
                wanted.remove(text, envelope_time);
                if let Some(time) = server_time(text) {
                    (first, last) = (Some(first.map_or(time, |first| time.min(first))), last.max(Some(time)));
                }
                ControlFlow::Continue(())
            });
        }

        // A log can begin and end within a second.
        let conflicting =
            wanted.times.values().filter(|time| time.is_some() && first < **time && **time < last).count();
        Overlap { shared: total - wanted.times.len(), conflicting, additional: wanted.times.len() - conflicting }
    }

    /// Hashes the lines, or an even sample of them. `needs_prefix` skips those that do not begin a record.
    fn sample(&self, runs: &[Lines<'_>], needs_prefix: bool) -> WantedLines {
        let mut wanted = WantedLines::default();
        for run in runs {
            let (count, mut number) = (run.count(), 0);
            let step = count.div_ceil(MAX_SAMPLED_LINES).max(1);
            self.read(*run, &mut |text, envelope_time| {
                number += 1;
                let prefix = parse_line_prefix(text);
                let is_near_end = number <= LINES_AT_EACH_END || number.abs_diff(count) <= LINES_AT_EACH_END;
                // These lines are what a journal adds to a log file.
                let is_of_host = prefix.is_some_and(|prefix| prefix.producer == Producer::Host);
                let has_room = (wanted.times.len() as u64) < 2 * MAX_SAMPLED_LINES;
                let is_sampled = is_near_end || (has_room && (is_of_host || number.is_multiple_of(step)));

                if is_sampled && !text.is_empty() && (prefix.is_some() || !needs_prefix) {
                    // systemd repeats its messages word for word, so only their times tell them apart.
                    let hash = hash(text, envelope_time.filter(|_| is_of_host));
                    wanted.times.insert(hash, server_time(text));
                    if is_near_end {
                        wanted.last = Some((hash, text.to_vec()));
                    }
                }
                ControlFlow::Continue(())
            });
        }
        wanted
    }

    /// Calls `visit` with each decoded line and the time of its envelope, until it breaks.
    fn read(&self, lines: Lines<'_>, visit: &mut LineVisitor<'_>) {
        let (log, files) = match lines {
            Lines::Files(log, files) => (log, files),
            Lines::Recent(log) => {
                let _ = log.recent.lines().try_for_each(|(.., text)| visit(text.trim_ascii(), None));
                return;
            }
        };

        let files = files.iter().enumerate().map(|(index, path)| (log.source_index, index, path));
        for step in BlockReader::new(files.collect(), self.options) {
            let ReadStep::Block { block, .. } = step else { continue };
            for (index, text) in block.text.split_inclusive(|byte| *byte == b'\n').enumerate() {
                let envelope_time = block.origins.get(index).and_then(|origin| origin.envelope_time);
                if visit(text.trim_ascii(), envelope_time.and_then(|time| time.time.with_nanosecond(0))).is_break() {
                    return;
                }
            }
        }
    }
}

fn hash(text: &[u8], time: Option<NaiveDateTime>) -> u64 {
    let mut hasher = DefaultHasher::new();
    (text, time).hash(&mut hasher);
    hasher.finish()
}

/// Returns the time of a line that the server or the arbitrator has written in its usual form.
fn server_time(text: &[u8]) -> Option<NaiveDateTime> {
    let prefix =
        parse_line_prefix(text).filter(|prefix| prefix.producer == Producer::Garbd || has_usual_prefix(text))?;
    Some(prefix.timestamp?.utc_or_local())
}
