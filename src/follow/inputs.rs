//! Opens the logs to follow, which are growing files or streams, chooses where reading starts, and feeds new lines to
//! the session.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result, bail};
use chrono::TimeDelta;
use clap::ValueEnum;
use galera_rca_bundle::gather::needs_normalizing;
use galera_rca_input::tail::{
    Checkpoint, FileId, GapReason, StartPosition, StreamTail, Tail, TailNotice, TailOutput, TailSink, Waker,
};
use galera_rca_input::{
    CompressionFormat, InputProblem, LineStart, STDIN, discover, find_last_line_with, is_stream, open,
};
use galera_rca_session::{JOURNAL, Session, SettledRules, last_date_in_file};

use super::checkpoint::FollowState;
use super::host_log::HostLog;
use super::schedule::{InputChange, RepeatedMessages};
use crate::local_log;
use crate::terminal::print_message;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FollowFrom {
    /// The most recent server startup in the log, or in the journal the most recent successful one.
    LastStart,
    /// The beginning of the file or the journal.
    Start,
    /// The end of the file, so that only new lines are read.
    End,
}

/// Text that identifies the first line of a server process. Together, the patterns cover all versions.
const SERVER_START_MARKERS: [&[u8]; 2] = [b"Starting MariaDB ", b") starting as process "];

/// A log counts as growing for this long after its last line that is not harmless. After that, it is idle and not merely lagging behind the
/// logs of its peers.
const IDLE_AFTER: Duration = Duration::from_secs(5);

/// A notice about an input, such as a rotation: the input's name, the message, and whether lines were lost.
pub(crate) type FollowedLogNotice = (String, String, bool);

/// One followed log and its read position.
pub(crate) struct FollowedLog {
    /// The path as the user gave it.
    pub input: String,
    /// The number of lines read so far.
    pub lines: u64,
    /// Whether the input is a stream that has reached its end.
    pub has_ended: bool,
    /// When the last line was written: initially the file's modification time, and later the time at which new lines
    /// arrived.
    pub last_write: Option<Instant>,
    /// Like `last_write`, but without harmless lines.
    pub last_relevant_write: Option<Instant>,
    /// Whether the next lines may continue a note of InnoDB.
    ends_in_innodb_note: bool,
    /// Whether this is the journal or the error log of a [`HostLog`].
    is_merged: bool,
    /// Where reading started. `None` for streams and when no position could be determined, as with `--from end`.
    pub start_position: Option<Checkpoint>,
    /// How far the file has been read. `None` for streams.
    pub end_position: Option<Checkpoint>,
    reader: FollowReader,
    /// The file and line number at which the next batch should start. Any other position means that the file changed or
    /// lines were skipped.
    expected_next: Option<(FileId, u64)>,
}

/// The source of a followed log. The inner value is `None` after [`FollowedLog::finish`].
enum FollowReader {
    File(Option<Box<Tail>>),
    Stream(Option<StreamTail>),
}

/// Whole lines that were read from an input.
#[derive(Clone, Copy)]
pub(crate) struct NewLines<'a> {
    pub input: &'a str,
    /// The number of the first line, unless the lines continue the previous ones.
    pub first_line: Option<u64>,
    pub bytes: &'a [u8],
}

impl NewLines<'_> {
    /// Feeds the lines to the log that is named after their input.
    pub(crate) fn feed_to(self, session: &mut Session<'_>) {
        if let Some(line) = self.first_line {
            session.begin_file(self.input, line);
        }
        session.feed(self.input, self.bytes);
    }
}

/// All inputs of `follow`, and the session that receives their lines.
pub(crate) struct FollowedLogs<'a> {
    pub session: Session<'a>,
    /// The journal, if it is followed, comes after the error log that was known at the start.
    pub logs: Vec<FollowedLog>,
    host: Option<HostLog<'a>>,
    repeated: RepeatedMessages,
}

impl<'a> FollowedLogs<'a> {
    /// Opens the inputs where `state` says, or else as `from` specifies. The journal is followed too if one of them is the
    /// error log of this host, or if `needs_journal` is set.
    ///
    /// # Errors
    /// An input is a directory, is given twice, is a file that cannot grow, or is a stream that cannot be read.
    pub(crate) fn open(
        mut session: Session<'a>,
        (paths, nodes): (&[PathBuf], &[(String, PathBuf)]),
        needs_journal: bool,
        from: FollowFrom,
        state: &FollowState,
        waker: &Waker,
    ) -> Result<Self> {
        let files = paths.iter().chain(nodes.iter().map(|(_, path)| path));
        let error_log = local_log::log_with_journal(files.clone());
        register_logs(&mut session, paths, nodes, error_log)?;
        observe_dates(&session, &Vec::from_iter(files.clone()));
        let (checkpoints, mut logs, mut host) = (resume_positions(state, from), Vec::new(), None);
        for path in files {
            let log = FollowedLog::new(path, from, checkpoints.get(path).cloned(), waker)?;
            logs.push(if Some(path) == error_log { log.merged() } else { log });
        }
        if needs_journal || error_log.is_some() {
            print_message("following the server and SST messages in the journal");
            let has_error_log = error_log.is_some_and(|path| path.exists());
            host = Some(HostLog::open(&mut session, from, has_error_log, state.saved_at, waker)?);
        }
        Ok(Self { session, logs, host, repeated: RepeatedMessages::default() })
    }

    /// Reads the new lines of all inputs and appends any notices. Returns what has changed. `settled` is `None` before
    /// the first analysis, when the lines need not be examined.
    ///
    /// # Errors
    /// `journalctl` cannot be started.
    pub(crate) fn read(
        &mut self,
        settled: Option<&SettledRules<'_>>,
        notices: &mut Vec<FollowedLogNotice>,
    ) -> Result<InputChange> {
        let (now, mut change) = (Instant::now(), InputChange::None);
        let Self { session, logs, host, repeated } = self;
        let is_followed = |path: &Path| logs.iter().any(|log| Path::new(&log.input) == path);
        if let Some(log) = host.as_mut().and_then(|host| host.find_new_file(is_followed)) {
            notices.push((log.input.clone(), "the server now logs to this file".to_owned(), false));
            logs.push(log);
        }
        for log in logs.iter_mut() {
            let mut own_change = InputChange::None;
            let (mut merged, is_first_read) =
                (host.as_mut().filter(|_| log.is_merged), log.end_position.is_none() && log.lines == 0);
            let (mut is_in_note, mut is_examined) = (log.ends_in_innodb_note, settled.is_some());
            log.read(now, notices, &mut |lines| {
                let follows_note = is_in_note && lines.first_line.is_none();
                let messages = if is_examined { session.repeatable_messages(lines.bytes, follows_note) } else { None };
                // Once an analysis is certain, the rest of a backlog is not scanned twice.
                is_examined = messages.is_some();
                is_in_note = messages.as_ref().is_some_and(|messages| messages.ends_in_innodb_note);

                let kinds = messages.map(|messages| messages.kinds);
                let is_settled = |rule| settled.is_some_and(|settled| settled.contains(lines.input, rule));
                own_change = own_change.max(repeated.record(lines.input, kinds, is_settled, now));
                match &mut merged {
                    Some(host) => host.push(session, lines),
                    None => lines.feed_to(session),
                }
            });
            log.ends_in_innodb_note = is_in_note;
            // The lines that a file had when it was opened are as old as the file.
            if own_change != InputChange::None && (log.is_stream() || !is_first_read || log.last_write.is_none()) {
                log.last_write = Some(now);
                log.last_relevant_write =
                    log.last_relevant_write.max((own_change > InputChange::Harmless).then_some(now));
            }
            change = change.max(own_change);
        }
        if let Some(host) = host {
            logs.extend(host.complete_history(session)?);
        }
        Ok(if self.update_growth(FollowedLog::is_growing) { InputChange::Relevant } else { change })
    }

    /// Tells the session which logs are growing. Returns whether that has changed.
    fn update_growth(&mut self, is_growing: impl Fn(&FollowedLog) -> bool) -> bool {
        let is_host_growing = self.logs.iter().any(|log| log.is_merged && is_growing(log));
        let mut has_changed = self.session.set_growing(JOURNAL, is_host_growing);
        for log in self.logs.iter().filter(|log| !log.is_merged) {
            has_changed |= self.session.set_growing(&log.input, is_growing(log));
        }
        has_changed
    }

    /// Merges the lines of this host if that is due. Returns whether the session has all lines that were read.
    pub(crate) fn flush_if_due(&mut self) -> bool {
        self.host.as_mut().is_none_or(|host| host.flush_if_due(&mut self.session))
    }

    /// Returns how long the caller may sleep, or `None` if no line is waiting to be merged.
    pub(crate) fn max_sleep(&self) -> Option<Duration> {
        self.host.as_ref()?.max_sleep()
    }

    /// Reads the remaining input, including unterminated last lines. If `will_resume` is set, a later run continues, so a
    /// log may still be growing.
    pub(crate) fn finish(&mut self, will_resume: bool, notices: &mut Vec<FollowedLogNotice>) {
        let Self { session, logs, host, .. } = self;
        for log in logs {
            let mut merged = host.as_mut().filter(|_| log.is_merged);
            log.finish(notices, &mut |lines| match &mut merged {
                Some(host) => host.push(session, lines),
                None => lines.feed_to(session),
            });
        }
        host.iter_mut().for_each(|host| host.flush(session));
        self.update_growth(|log| will_resume && log.is_growing());
    }

    /// Returns whether the journal of this host is among the inputs.
    pub(crate) fn has_journal(&self) -> bool {
        self.host.is_some()
    }

    /// Returns the number of lines read from all inputs.
    pub(crate) fn line_count(&self) -> u64 {
        self.logs.iter().map(|log| log.lines).sum()
    }

    /// Iterates over the pipes that have not ended. They deliver their old lines gradually, unlike files and the journal.
    pub(crate) fn open_pipes(&self) -> impl Iterator<Item = &FollowedLog> {
        self.logs.iter().filter(|log| log.is_stream() && !log.is_merged && !log.has_ended)
    }
}

/// Checks the inputs and registers them with the session, except `merged`, which becomes a part of the [`HostLog`].
fn register_logs(
    session: &mut Session<'_>,
    paths: &[PathBuf],
    nodes: &[(String, PathBuf)],
    merged: Option<&PathBuf>,
) -> Result<()> {
    let named = nodes.iter().map(|(node, path)| (path, Some(node.clone())));
    let inputs: Vec<(&PathBuf, Option<String>)> = paths.iter().map(|path| (path, None)).chain(named).collect();
    for (index, (path, _)) in inputs.iter().enumerate() {
        if path.is_dir() {
            bail!("{} is a directory; pass the path of the log file, even if it does not exist yet", path.display());
        }
        ensure_followable(path)?;
        if inputs[..index].iter().any(|(other, _)| other == path) {
            bail!("{} was specified twice", path.display());
        }
    }
    // Name existing logs the same way as `analyze` does.
    let (discovered, _) = discover(paths, nodes, |_| None);
    for (path, node) in &inputs {
        let source = path.to_string_lossy();
        let stem = discovered.iter().find(|log| log.files.contains(path)).map(|log| log.short_name.as_str());
        let is_merged = Some(*path) == merged;
        if let Some(node) = node {
            session.set_node_name(if is_merged { JOURNAL } else { &source }, node);
        }
        if !is_merged {
            session.begin_log(&source, stem.unwrap_or(&path.file_stem().unwrap_or_default().to_string_lossy()));
        }
    }
    Ok(())
}

/// Tells the session the date that the files have reached, from which a log in syslog format takes its year.
fn observe_dates(session: &Session<'_>, paths: &[&PathBuf]) {
    let last_write =
        |path: &Path| if is_stream(path) { Some(SystemTime::now()) } else { path.metadata().ok()?.modified().ok() };
    let Some(newest_write) = paths.iter().filter_map(|path| last_write(path)).max() else { return };
    for path in paths {
        let Some((date, written)) = last_date_in_file(path).zip(last_write(path)) else { continue };
        // The log of a healthy server can be quiet for months, while the other inputs are still written.
        let quiet = TimeDelta::from_std(newest_write.duration_since(written).unwrap_or_default()).unwrap_or_default();
        session.observe_date(date.checked_add_signed(quiet).unwrap_or(date));
    }
}

/// Rejects an existing file that no server writes to: compressed, UTF-16 or binary. Following it would look like a log
/// in which nothing happens.
fn ensure_followable(path: &Path) -> Result<()> {
    if !path.is_file() {
        return Ok(());
    }
    match open(path) {
        Ok(opened) if opened.compression != CompressionFormat::Plain => {
            bail!("cannot follow {0} because it is compressed; to analyze it, run: galera-rca {0}", path.display())
        }
        Ok(opened) if opened.is_utf16 => {
            bail!(
                "cannot follow {0} because it is a UTF-16 copy of a log; to analyze it, run: galera-rca {0}",
                path.display()
            )
        }
        Err(problem @ (InputProblem::Binary { .. } | InputProblem::WideText { .. })) => bail!(problem),
        _ => Ok(()),
    }
}

impl FollowedLog {
    /// Opens a log at the position in `checkpoints`, or else as `from` specifies.
    pub(crate) fn new(
        path: &Path,
        from: FollowFrom,
        checkpoints: Option<StartPosition>,
        waker: &Waker,
    ) -> Result<Self> {
        let mut start_position = None;
        let reader = if path == Path::new(STDIN) {
            FollowReader::Stream(Some(StreamTail::stdin(Some(waker.clone())).context("cannot read standard input")?))
        } else if is_stream(path) {
            let pipe = StreamTail::pipe(path.to_path_buf(), Some(waker.clone()));
            FollowReader::Stream(Some(pipe.with_context(|| format!("cannot read {}", path.display()))?))
        } else {
            let start =
                match (checkpoints.or_else(|| initial_checkpoint(path, from).map(StartPosition::Checkpoint)), from) {
                    (Some(start), _) => start,
                    (None, FollowFrom::End) => StartPosition::End,
                    (None, FollowFrom::Start | FollowFrom::LastStart) => StartPosition::Beginning,
                };
            if let StartPosition::Checkpoint(checkpoint) = &start {
                start_position = Some(checkpoint.clone());
            }
            FollowReader::File(Some(Box::new(Tail::new(path.to_path_buf(), start))))
        };
        Ok(Self { start_position, ..Self::with_reader(path.display().to_string(), reader, modified_at(path)) })
    }

    /// Follows the output of `journalctl` as a part of the [`HostLog`].
    pub(super) fn journal(output: impl Read + Send + 'static, waker: &Waker) -> Result<Self> {
        let stream = StreamTail::new(output, Some(waker.clone())).context("cannot read the journal")?;
        Ok(Self::with_reader(JOURNAL.to_owned(), FollowReader::Stream(Some(stream)), None).merged())
    }

    fn with_reader(input: String, reader: FollowReader, last_write: Option<Instant>) -> Self {
        Self {
            input,
            lines: 0,
            has_ended: false,
            last_write,
            last_relevant_write: last_write,
            ends_in_innodb_note: false,
            is_merged: false,
            start_position: None,
            end_position: None,
            reader,
            expected_next: None,
        }
    }

    /// Makes the log a part of the [`HostLog`].
    pub(super) fn merged(self) -> Self {
        Self { is_merged: true, ..self }
    }

    /// Returns whether the input is standard input or a named pipe.
    pub(crate) fn is_stream(&self) -> bool {
        matches!(self.reader, FollowReader::Stream(_))
    }

    /// Passes all available lines to `deliver` and appends any notices. Returns whether there were new lines.
    pub(crate) fn read(
        &mut self,
        now: Instant,
        notices: &mut Vec<FollowedLogNotice>,
        deliver: &mut dyn FnMut(NewLines<'_>),
    ) -> bool {
        let lines_before = self.lines;
        self.forward_output(notices, deliver, |reader, sink| match reader {
            FollowReader::File(tail) => tail.iter_mut().for_each(|tail| tail.poll(now, sink)),
            FollowReader::Stream(stream) => stream.iter_mut().for_each(|stream| stream.poll(now, sink)),
        });
        if let FollowReader::File(Some(tail)) = &self.reader {
            self.end_position = tail.checkpoint().or(self.end_position.take());
        }
        self.lines > lines_before
    }

    /// Returns whether the log got a line that is not harmless within [`IDLE_AFTER`].
    pub(crate) fn is_growing(&self) -> bool {
        !self.has_ended && self.last_relevant_write.is_some_and(|written| written.elapsed() < IDLE_AFTER)
    }

    /// Passes the remaining input to `deliver`, including an unterminated last line, and closes the reader.
    fn finish(&mut self, notices: &mut Vec<FollowedLogNotice>, deliver: &mut dyn FnMut(NewLines<'_>)) {
        let now = Instant::now();
        self.forward_output(notices, deliver, |reader, sink| match reader {
            FollowReader::File(tail) => tail.take().into_iter().for_each(|tail| tail.finish(now, sink)),
            FollowReader::Stream(stream) => stream.take().into_iter().for_each(|stream| stream.finish(now, sink)),
        });
    }

    /// Calls `read` and forwards its output: lines to `deliver` and notices to `notices`.
    fn forward_output(
        &mut self,
        notices: &mut Vec<FollowedLogNotice>,
        deliver: &mut dyn FnMut(NewLines<'_>),
        read: impl FnOnce(&mut FollowReader, &mut TailSink<'_>),
    ) {
        let Self { input, lines, has_ended, reader, expected_next, start_position, .. } = self;
        let mut sink = |output| match output {
            TailOutput::Lines(batch) => {
                let count = memchr::memchr_iter(b'\n', &batch.bytes).count() as u64;
                let expected = expected_next.replace((batch.file, batch.first_line + count));
                let first_line = (expected != Some((batch.file, batch.first_line))).then_some(batch.first_line);
                *lines += count;
                deliver(NewLines { input, first_line, bytes: &batch.bytes });
            }
            TailOutput::Notice(note) => {
                // The current file is read from its start instead. Record that, or the next run would report the same
                // gap.
                if matches!(note, TailNotice::Gap { reason: GapReason::CheckpointLost, .. }) {
                    *start_position =
                        start_position.take().and_then(|lost| initial_checkpoint(&lost.path, FollowFrom::Start));
                }
                *has_ended |= matches!(note, TailNotice::Ended);
                notices.push((input.clone(), note.to_string(), matches!(note, TailNotice::Gap { .. })));
            }
        };
        read(reader, &mut sink);
    }
}

/// Returns the position at which each log resumes after a restart. The earlier run's start position is preferred, so
/// that the whole analysis is repeated. Its end position is used if rotation has removed the start, or if `--from end`
/// recorded none.
fn resume_positions(state: &FollowState, from: FollowFrom) -> BTreeMap<PathBuf, StartPosition> {
    let mut starts = BTreeMap::new();
    let Some(saved_at) = state.saved_at else { return starts };
    for path in &state.absent {
        starts.insert(path.clone(), StartPosition::ModifiedSince(saved_at));
    }
    for begin in &state.logs {
        starts.insert(begin.path.clone(), StartPosition::Checkpoint(begin.clone()));
    }
    for end in &state.reached {
        let begin = state.logs.iter().find(|begin| begin.path == end.path);
        starts.insert(end.path.clone(), resume_point(begin, end, from, saved_at));
    }
    starts
}

/// Chooses where to resume one log so that no line after `end` is skipped.
///
/// A position is recognized by the bytes before it. Offset 0 has none, so it also matches a file that was truncated or
/// that reuses the inode, and must not be trusted without other evidence.
fn resume_point(begin: Option<&Checkpoint>, end: &Checkpoint, from: FollowFrom, saved_at: Duration) -> StartPosition {
    if let Some(begin) = begin.filter(|begin| begin.newest.offset > 0 && begin.is_resumable()) {
        return StartPosition::Checkpoint(begin.clone());
    }
    if end.newest.offset == 0
        && let Some(start) = StartPosition::if_rotated_since(&end.path, saved_at)
    {
        return start;
    }
    StartPosition::Checkpoint(match begin {
        Some(begin) if begin.is_resumable() && end.is_at_path() => begin.clone(),
        None if from == FollowFrom::End => end.clone(),
        _ => rewind_to_file_start(end.clone()),
    })
}

/// Moves a checkpoint back to the start of its file, provided that the file has not been rotated away.
fn rewind_to_file_start(end: Checkpoint) -> Checkpoint {
    match initial_checkpoint(&end.path, FollowFrom::Start) {
        Some(start) if end.is_at_path() => Checkpoint { newest: start.newest, ..end },
        _ => end,
    }
}

/// Returns the position at which to start in an existing file. Returns `None` for `--from end` and for a compressed or
/// unreadable file, which leaves the choice to the tail reader.
fn initial_checkpoint(path: &Path, from: FollowFrom) -> Option<Checkpoint> {
    let line = match from {
        FollowFrom::End => return None,
        FollowFrom::Start => None,
        // An export from a log aggregator can only be parsed from its header or opening bracket.
        FollowFrom::LastStart if needs_normalizing(path) => None,
        FollowFrom::LastStart => find_last_line_with(path, &SERVER_START_MARKERS).ok()?,
    };
    Checkpoint::at_line(path, line.unwrap_or(LineStart { offset: 0, number: 1 })).ok()
}

/// Returns the modification time of a file on the monotonic clock.
fn modified_at(path: &Path) -> Option<Instant> {
    let age = SystemTime::now().duration_since(path.metadata().ok()?.modified().ok()?).unwrap_or(Duration::ZERO);
    Instant::now().checked_sub(age)
}
