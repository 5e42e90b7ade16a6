//! Reads the report of a crashed server into one record, and compares such records. A truncated report, or one without
//! symbols, gives the parts that it has.

use chrono::TimeDelta;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_log::parse::stack::Frame;
use galera_rca_log::parse::{find_short, server};
use memchr::memmem;

use crate::log::Log;
use crate::process::{EvidenceLine, LinePosition, ServerProcess};
use crate::template::template;
use crate::thresholds::{MAX_CRASH_LOOP_UPTIME, MAX_ERROR_TO_CRASH, SAME_EVENT_WINDOW};

const MAX_FRAMES: usize = 8;

/// Two crashes are in the same place if this many of their first frames are equal.
const COMPARED_FRAMES: usize = 3;

/// The stack trace ends within this many lines. Other threads keep logging during a crash.
const MAX_REPORT_LINES: usize = 400;

/// An error or assertion that is more lines than this before the signal is not its cause.
const MAX_CAUSE_DISTANCE: u64 = 60;

/// The release precedes the stack trace by less than this.
const MAX_HEADER_BYTES: usize = 4 << 10;

const RELEASE_LABEL: &[u8] = b"Server version: ";

/// The lines that follow the stack trace (`sql/signal_handler.cc`). Nothing after them is read, because a client chooses the
/// text of the query.
const END_MARKERS: [&str; 4] =
    ["Connection ID (thread ID)", "Query (", "Trying to get some variables", "Writing a core file"];

const SIGABRT: u32 = 6;

/// What the crashed thread was for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThreadKind {
    /// It applies the write-sets of other nodes.
    Applier,
    Client,
    /// It applies the binary log of an asynchronous source.
    Replica,
    /// It starts and stops the server, and accepts connections.
    Main,
    /// It has no session, like the threads of InnoDB and of the provider.
    Background,
}

impl ThreadKind {
    fn of_function(name: &str) -> Option<Self> {
        Some(match name.rsplit("::").next()? {
            "wsrep_apply_events" | "wsrep_apply_cb" | "run_applier" | "wsrep_replication_process" | "async_recv" => {
                Self::Applier
            }
            "do_command" | "do_handle_one_connection" | "handle_one_connection" | "tp_callback" => Self::Client,
            "handle_slave_sql" | "handle_rpl_parallel_thread" | "handle_slave_worker" => Self::Replica,
            "mysqld_main" => Self::Main,
            _ => return None,
        })
    }
}

/// What a server has logged about its crash. Its texts are untrusted.
#[derive(Clone, Debug)]
pub struct Crash {
    /// The line of the assertion, or else of the signal, or else of the first frame.
    pub position: LinePosition,
    /// The last error, if it came just before the crash.
    pub error: Option<EvidenceLine>,
    /// The number of the signal, and the line that reports it.
    pub signal: Option<(u32, LinePosition)>,
    /// The source file and line of a failed assertion.
    pub assertion: Option<String>,
    /// The first frames below the signal handler, without those of the runtime libraries.
    pub frames: Vec<Frame>,
    pub thread: Option<ThreadKind>,
    /// The version of the server as printed, such as `10.11.19-MariaDB-log`.
    pub release: Option<String>,
    /// The first line of the statement that was running.
    pub query: Option<String>,
    /// The report is that of the backup program, which has the same handler.
    pub is_of_backup: bool,
    /// The frames of the signal handler have been read.
    is_below_handler: bool,
    /// The number of lines that may still belong to the stack trace. `None` before the first is read.
    lines_left: Option<usize>,
}

impl Crash {
    fn new(position: LinePosition, release: Option<String>) -> Self {
        let (error, signal, assertion, frames, thread, query, is_of_backup, lines_left) = Default::default();
        Self {
            position,
            error,
            signal,
            assertion,
            frames,
            thread,
            release,
            query,
            is_of_backup,
            is_below_handler: false,
            lines_left,
        }
    }

    /// Returns whether the server ended itself because of [`Self::error`]. Any other error may be a coincidence.
    pub fn is_caused_by_error(&self) -> bool {
        let is_abort = matches!(self.signal, Some((SIGABRT, _)));
        self.error.as_ref().is_some_and(|error| is_abort || memmem::find(&error.text, b"FATAL").is_some())
    }

    /// Returns whether the report shows where the server crashed.
    pub fn has_place(&self) -> bool {
        self.assertion.is_some() || !self.frames.is_empty()
    }

    /// Returns whether nothing tells two crashes apart. The assertion decides, or else the stack, or else the error.
    pub fn is_same_as(&self, other: &Self) -> bool {
        let signal = |crash: &Self| crash.signal.map(|(number, _)| number);
        if self.assertion.is_some() || other.assertion.is_some() {
            return self.assertion == other.assertion;
        }
        if signal(self) != signal(other) || self.has_place() != other.has_place() {
            return false;
        }
        let message = |crash: &Self| Some(template(parse_line_prefix(&crash.error.as_ref()?.text)?.message));
        let mut pairs = self.frames.iter().zip(&other.frames).take(COMPARED_FRAMES);
        if self.has_place() {
            pairs.all(|(own, other)| own.to_string() == other.to_string())
        } else {
            message(self) == message(other)
        }
    }

    /// Reads the lines at the start of `text` that belong to the report.
    fn read(&mut self, text: &[u8]) {
        let mut lines_left = self.lines_left.unwrap_or(MAX_REPORT_LINES);
        for line in text.split_inclusive(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).take(lines_left) {
            let message = parse_line_prefix(line).map_or(line, |prefix| prefix.message);
            let is_next_run =
                server::start(message).is_some() || (!self.frames.is_empty() && server::crash(message).is_some());
            if is_next_run || END_MARKERS.iter().any(|marker| line.starts_with(marker.as_bytes())) {
                lines_left = 0;
                break;
            }
            lines_left -= 1;
            if let Some(release) = parse_release(line) {
                self.release = Some(release);
            } else if line == b"Thread pointer: 0x0" {
                self.thread = Some(ThreadKind::Background);
            } else if let Some(frame) = Frame::parse(line) {
                self.add_frame(frame);
            }
        }
        self.lines_left = Some(lines_left);
    }

    fn add_frame(&mut self, frame: Frame) {
        // The outermost function decides, because a client that replays its transaction runs the code of an applier.
        self.thread = frame.function.as_deref().and_then(ThreadKind::of_function).or(self.thread);
        // The signal returns through the C library, so without symbols the two frames above that are the handler.
        let follows_unnamed_handler = frame.is_runtime
            && !self.is_below_handler
            && self.frames.len() <= 2
            && self.frames.iter().all(|known| known.function.is_none());
        if frame.is_signal_handler() || follows_unnamed_handler {
            self.frames.clear();
            self.is_below_handler = true;
        } else if !frame.is_runtime && self.frames.len() < MAX_FRAMES {
            self.frames.push(frame);
        }
    }
}

/// Reads `Server version: 10.11.19-MariaDB-log source revision: …`. Percona's server capitalizes both words.
fn parse_release(line: &[u8]) -> Option<String> {
    let (label, rest) = line.split_at_checked(RELEASE_LABEL.len())?;
    let version = rest.split(u8::is_ascii_whitespace).next().filter(|_| label.eq_ignore_ascii_case(RELEASE_LABEL))?;
    // A version without a suffix may be the start of a longer one in a truncated report.
    version.contains(&b'-').then(|| String::from_utf8_lossy(version).into_owned())
}

/// Returns whether `cause` is at most [`MAX_CAUSE_DISTANCE`] lines before `effect`.
fn is_shortly_above(cause: LinePosition, effect: LinePosition) -> bool {
    cause.file == effect.file && cause.line < effect.line && effect.line - cause.line <= MAX_CAUSE_DISTANCE
}

fn time_between(from: LinePosition, to: LinePosition) -> Option<TimeDelta> {
    Some(to.time?.utc_or_local() - from.time?.utc_or_local())
}

/// Adds an assertion or a signal to the crash of `process`, or begins a new record with it.
pub(crate) fn observe(process: &mut ServerProcess, event: &Event, position: LinePosition) {
    process.crash.take_if(|crash| crash.position != position && !is_shortly_above(crash.position, position));
    let crash = process.crash.get_or_insert_with(|| Box::new(Crash::new(position, process.version.clone())));
    match event {
        Event::Assertion { file, line } => crash.assertion = Some(format!("{file}:{line}")),
        Event::Crash { signal, program } => {
            (crash.signal, crash.is_of_backup) = (Some((*signal, position)), program.contains("backup"));
        }
        _ => {}
    }
}

/// Reads the report that begins with the matching line at `position`, if one does. `text` is the block from that line on,
/// and `preceding_text` the block before it. `unprefixed_line` is that line if it has no level, as a frame has none.
pub(crate) fn begin_report(
    log: &mut Log,
    position: LinePosition,
    unprefixed_line: &[u8],
    text: &[u8],
    preceding_text: &[u8],
) {
    let begins = log.processes.last().is_some_and(|process| match &process.crash {
        Some(crash) => crash.lines_left.is_none(),
        None => {
            find_short(unprefixed_line, b"handle_fatal_signal").is_some()
                && Frame::parse(unprefixed_line).is_some_and(|frame| frame.is_signal_handler())
        }
    });
    let Some(process) = begins.then(|| log.processes.last_mut()).flatten() else { return };
    let crash = process.crash.get_or_insert_with(|| {
        let header = &preceding_text[preceding_text.len().saturating_sub(MAX_HEADER_BYTES)..];
        let release = process.version.clone().or_else(|| header.rsplit(|byte| *byte == b'\n').find_map(parse_release));
        Box::new(Crash::new(position, release))
    });
    let is_cause = |error: &&EvidenceLine| {
        is_shortly_above(error.position, position)
            && process.started.is_none_or(|start| !is_shortly_above(error.position, start))
            && time_between(error.position, position).is_none_or(|gap| gap <= MAX_ERROR_TO_CRASH)
            && !error.text.trim_ascii_end().ends_with(b"] Aborting")
    };
    crash.error = log.errors.iter().rev().find(is_cause).cloned();
    crash.read(text);
}

/// Reads the rest of a report at the start of the next block.
pub(crate) fn continue_report(log: &mut Log, text: &[u8]) {
    let is_unfinished = log.processes.last().and_then(|process| process.crash.as_ref()?.lines_left) > Some(0);
    if is_unfinished && let Some(crash) = log.processes.last_mut().and_then(|process| process.crash.as_mut()) {
        crash.read(text);
    }
}

/// How a crash relates to the other crashes in the logs.
#[derive(Clone, Debug)]
pub struct Recurrence<'a> {
    /// How often the node has crashed in this way up to this crash, as far as its processes are retained.
    pub count: usize,
    /// The previous run ended in the same way, and this one did not last.
    pub is_loop: bool,
    /// The other nodes that crashed in the same way at the same time.
    pub other_nodes: Vec<&'a str>,
}

impl<'a> Recurrence<'a> {
    /// Compares `crash`, which ended the process with this `number` in `log`, with the other crashes in `logs`.
    pub fn of(crash: &Crash, log: &Log, number: usize, logs: &'a [Log]) -> Self {
        let is_same = |process: &&ServerProcess| process.crash.as_ref().is_some_and(|other| crash.is_same_as(other));
        let earlier = || log.processes.iter().rev().skip_while(|process| process.number >= number);
        let uptime = log.process(number).and_then(|process| time_between(process.started?, crash.position));
        let is_loop = earlier().find(|process| !process.is_auxiliary()).filter(is_same).is_some()
            && uptime.is_some_and(|uptime| uptime <= MAX_CRASH_LOOP_UPTIME);
        let mut other_nodes = Vec::new();
        for peer in logs.iter().filter(|peer| peer.cluster == log.cluster && peer.name() != log.name()) {
            let is_simultaneous = |other: &Crash| {
                let times = peer.cluster_time(other.position.time).zip(log.cluster_time(crash.position.time));
                times.is_some_and(|(other, own)| (other - own).abs() <= SAME_EVENT_WINDOW)
            };
            let mut crashes = peer.processes.iter().filter_map(|process| process.crash.as_deref());
            other_nodes
                .extend(crashes.any(|other| is_simultaneous(other) && crash.is_same_as(other)).then(|| peer.name()));
        }
        Self { count: 1 + earlier().filter(is_same).count(), is_loop, other_nodes }
    }
}
