//! Takes in the hit lines of one log, in order, and keeps what the diagnosis needs of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use chrono::NaiveDateTime;
use compact_str::CompactString;
use smallvec::SmallVec;

use super::burst::{Captures, Keep, Seen};
use super::identity::{self, id};
use super::log::{File, Log, Unexplained};
use super::process::{Ending, Process, Quote, Spot};
use super::template::template;
use super::track;
use crate::engine::scan::block::{HitLine, Scanned};
use crate::engine::scan::expression::{Reader, read_at_once};
use crate::engine::scan::line::{MATCHED_BYTES, level_is};
use crate::log::parse::event::{Event, Gtid};
use crate::log::parse::head::{Level, Producer, parse_head};
use crate::log::parse::server;
use crate::log::parse::stamp::Stamp;
use crate::log::transport::InnerLine;
use crate::rules::schema::Role;
use crate::rules::table::{EventSignal, Matcher, Signal, Subject, Table};

/// Text kept of a hit line.
const KEPT_BYTES: usize = 2 << 10;

/// Different unexplained messages kept per log; more are counted together.
const MOST_TEMPLATES: usize = 300;

/// Errors whose text names the row: row missing, duplicate key, foreign keys. Two texts there are two states of the data.
const ROW_ERRORS: [u32; 4] = [1032, 1062, 1451, 1452];

/// Warnings of deprecated syntax, which only the node of the client may have beside the error; nothing fails with them.
const WARNINGS: [u32; 5] = [1287, 1681, 3719, 3720, 3778];

/// Addresses for state transfers kept per log; a cluster has a few.
const MOST_ADDRESSES: usize = 1_000;

/// Lines at ERROR kept per log: the latest ones.
const MOST_ERRORS: usize = 200;

/// Server processes kept per log: the latest ones.
const MOST_PROCESSES: usize = 200;

/// The part of time that findings are taken from; names and facts are taken from all lines.
#[derive(Clone, Copy, Debug, Default)]
pub struct Window {
    pub since: Option<NaiveDateTime>,
    pub until: Option<NaiveDateTime>,
}

impl Window {
    fn contains(&self, time: Option<Stamp>) -> bool {
        let Some(time) = time.map(|stamp| stamp.time) else { return true };
        self.since.is_none_or(|since| time >= since) && self.until.is_none_or(|until| time <= until)
    }
}

/// A hit line and what follows it in its block.
#[derive(Clone, Copy, Debug)]
struct Record<'a> {
    text: &'a [u8],
    /// Length of the hit line in bytes.
    line: usize,
    /// What the transport said of these lines; empty for plain text.
    inner: &'a [InnerLine],
}

impl<'a> Record<'a> {
    fn first_line(&self) -> &'a [u8] {
        self.text.get(..self.line).unwrap_or(self.text)
    }
}

/// What the runtimes of C and C++ print before the crash handler does: without a time, often hours after the line before.
const LAST_WORDS: [&[u8]; 3] = [b"terminate called ", b"pure virtual method called", b": Assertion `"];

/// Lines that wait for a time; a crash has a few, and so has a start script.
const MOST_UNDATED: usize = 100;

/// Threads may print a little out of order; more than this many seconds back is a step of the clock.
const SMALLEST_STEP: i64 = 10;

/// A server that is started again so many seconds after its last start did not live long.
const SHORT_LIFE: i64 = 600;

/// What was counted for a line that takes the time of the next one.
#[derive(Clone, Copy, Debug)]
struct Undated {
    subject: Subject,
    line: u64,
    /// A start script says it before the server speaks, not a server that dies.
    of_script: bool,
}

/// The log that is being read.
#[derive(Clone, Debug)]
pub struct Collector<'a> {
    table: &'a Table,
    window: Window,
    /// What is kept for the story.
    pub room: track::Room,
    /// The file that the last line came from.
    file: usize,
    /// The time of the last line that was taken in; a block's own last time would depend on where the block ends.
    last_hit: Option<Stamp>,
    /// The time before the line at hand.
    last_sign: Option<Stamp>,
    /// Write-set, hash and error code of the latest vote that tells an error.
    last_vote: Option<(Gtid, CompactString, Option<u32>)>,
    undated: Vec<Undated>,
    /// The time of the latest line with a level: what systemd and others print goes by another clock.
    last_own: Option<Stamp>,
    /// Seconds by which the line at hand is older than the server's line before it.
    back: i64,
    /// The last line of the block before parts two excerpts.
    ends_excerpt: bool,
    /// Other servers print into the same files.
    pub shares_files: bool,
    pub log: Log,
}

impl<'a> Collector<'a> {
    pub fn new(table: &'a Table, window: Window, log: Log) -> Self {
        let log = Log { processes: vec![Process::before_log()], ..log };
        Self {
            table,
            window,
            room: track::FOR_DIAGNOSIS,
            file: 0,
            last_hit: None,
            last_sign: None,
            last_vote: None,
            undated: Vec::new(),
            last_own: None,
            back: 0,
            ends_excerpt: false,
            shares_files: false,
            log,
        }
    }

    /// For another server in the same files, of which nothing was read yet.
    pub fn beside(&self, stem: String) -> Self {
        let file = |file: &File| File {
            path: file.path.clone(),
            rotation: file.rotation,
            format: file.format,
            ..File::default()
        };
        let log = Log { stem, files: self.log.files.iter().map(file).collect(), ..Log::default() };
        Self { room: self.room, shares_files: true, ..Self::new(self.table, self.window, log) }
    }

    /// Takes in one block of the log's file number `file`.
    pub fn take(&mut self, file: usize, scanned: &mut Scanned) {
        if let Some(entry) = self.log.files.get_mut(file) {
            entry.lines += scanned.lines;
            entry.heads += scanned.heads;
            entry.first_time = entry.first_time.or(scanned.first_stamp);
            entry.last_time = scanned.last_stamp.or(entry.last_time);
            entry.hits += (scanned.hits.len() + scanned.quiet.len()) as u64;
        }
        for &(signal, count) in &scanned.quiet {
            let subject = self.table.signals[signal as usize].subject;
            *self.log.quiet.entry(subject).or_default() += count;
        }
        self.hear_first_word(&scanned.block.text);
        for hit in &scanned.hits {
            let from = scanned.block.inner.partition_point(|inner| inner.raw_line < hit.number);
            let record = Record {
                text: &scanned.block.text[hit.range.start..],
                line: hit.range.len(),
                inner: scanned.block.inner.get(from..).unwrap_or_default(),
            };
            let above = &scanned.block.text[..hit.range.start];
            self.take_line(file, hit, &mut scanned.events[hit.events.clone()], record, above);
        }
        self.ends_excerpt = parts_excerpts(&scanned.block.text).unwrap_or(self.ends_excerpt);
        if let Some(hit) = scanned.hits.last() {
            let text = &scanned.block.text[hit.range.clone()];
            self.log.last_line = Some((file, hit.number, text[..text.len().min(KEPT_BYTES)].to_vec()));
        }
        self.log.last_time = scanned.last_stamp.or(self.last_hit).or(self.log.last_time);
    }

    fn take_line(&mut self, file: usize, line: &HitLine, events: &mut [Event], record: Record<'_>, above: &[u8]) {
        let text = record.first_line();
        self.last_sign = self.last_hit;
        let time = self.time_of(line.stamp, text);
        let starts = events.iter().any(|event| matches!(event, Event::ServerStart { .. }));
        self.date_undated(line, time, starts);
        let wanted = self.window.contains(time);
        if let Some(step) = self.clock_step(file, line, above).filter(|_| wanted) {
            self.match_event(file, line, &step, time, text);
        }
        if line.level == Some(Level::Error) {
            self.take_error(Spot { file, line: line.number, time }, text);
        }
        // Each member prints the error of each voter: what is found in that alone happened elsewhere.
        let voted = events.iter().find_map(|event| match event {
            Event::Vote { error, .. } => error.clone(),
            _ => None,
        });
        for event in events {
            if self.log.processes.last().is_some_and(|process| process.repeats_shutdown(event, time)) {
                continue;
            }
            self.take_event(file, line, event, time, record, wanted);
            if wanted {
                let spot = Spot { file, line: line.number, time };
                self.log.track.note(event, self.process(), spot, self.room);
            }
        }
        if !wanted {
            return;
        }
        for &index in &line.signals {
            let signal = &self.table.signals[index as usize];
            if voted.as_ref().is_some_and(|error| tells(signal, error.as_bytes())) {
                continue;
            }
            let captures = || match &signal.matcher {
                Matcher::Regex(regex) if !regex.source.contains("(?<") && !regex.source.contains("(?P<") => {
                    Captures::None
                }
                Matcher::Regex(_) if text.len() <= KEPT_BYTES => Captures::Signal(index),
                Matcher::Regex(regex) => Captures::Ready(captures(regex.get(), text)),
                Matcher::Text => Captures::None,
            };
            self.add(signal.subject, file, line.number, time, text, captures);
        }
        if line.signals.is_empty() && line.events.is_empty() {
            self.add_unexplained(file, line, time, text);
        }
    }

    /// Last words are of the moment at which the crash handler speaks, and what a start script complains of just before
    /// a server starts is of that start.
    fn date_undated(&mut self, line: &HitLine, time: Option<Stamp>, starts: bool) {
        let Some(time) = time.filter(|_| line.level.is_some() && !self.undated.is_empty()) else { return };
        for Undated { subject, line, of_script } in std::mem::take(&mut self.undated) {
            let Some(bursts) = self.log.bursts.get_mut(&subject).filter(|_| starts || !of_script) else { continue };
            let bursts = Arc::make_mut(bursts);
            bursts.date_latest(line, time);
            if of_script {
                bursts.lead_on();
            }
        }
    }

    /// Does no server live whose line this could be? Then it is a start script that speaks.
    fn is_of_script(&self, text: &[u8]) -> bool {
        let ended = |last: &Process| matches!(last.ending, Ending::Shutdown | Ending::Abort | Ending::Recovery);
        (self.last_own.is_none() || self.log.processes.last().is_some_and(ended)) && parse_head(text).is_none()
    }

    /// Notes when the server at hand speaks for the first time after its start line. Most of its lines hit nothing, so
    /// the text has to be asked, from behind the start line or the beginning of a block on.
    fn hear_first_word(&mut self, text: &[u8]) {
        let Some(process) = self.log.processes.last_mut().filter(|last| last.start_seen && last.spoke.is_none()) else {
            return;
        };
        let around = |producer| matches!(producer, Producer::Host | Producer::Entrypoint | Producer::Safe);
        let mut heads = text.split(|byte| *byte == b'\n').filter_map(parse_head);
        let first = heads.find(|head| !around(head.producer)).filter(|head| server::start(head.message).is_none());
        process.spoke = first.and_then(|head| head.stamp.or(process.started?.time));
    }

    fn take_error(&mut self, spot: Spot, text: &[u8]) {
        let quote = Quote::new(spot, text);
        if let Some(process) = self.log.processes.last_mut() {
            process.observe_error(&quote);
        }
        if self.log.errors.len() >= MOST_ERRORS {
            self.log.errors.pop_front();
        }
        self.log.errors.push_back(quote);
    }

    /// Stamps of the server's own lines that go back within one file: the clock was set, or summer time ended.
    /// Where several servers write at once, tools mix up whose line it is, and so whose clock.
    fn clock_step(&mut self, file: usize, line: &HitLine, above: &[u8]) -> Option<Event> {
        self.back = 0;
        let now = line.stamp.filter(|_| line.level.is_some())?;
        let before = self.last_own.replace(now)?;
        let same_file = std::mem::replace(&mut self.file, file) == file;
        if before.offset != now.offset {
            return None;
        }
        let seconds = (before.instant() - now.instant()).num_seconds();
        self.back = seconds;
        if let Some(file) = self.log.files.get_mut(file).filter(|_| same_file) {
            file.later += u64::from(seconds < 0);
            file.earlier += u64::from(seconds > 0);
        }
        if !same_file || self.shares_files || seconds < SMALLEST_STEP {
            return None;
        }
        // What goes back to the beginning of the file, or stands under a caption, is another excerpt, pasted behind the
        // first.
        let begins = self.log.files.get(file).and_then(|file| file.first_time);
        let begins_anew =
            begins.is_some_and(|begins| (now.instant() - begins.instant()).num_seconds().abs() < SMALLEST_STEP);
        let is_excerpt = begins_anew || parts_excerpts(above).unwrap_or(self.ends_excerpt);
        (!is_excerpt).then_some(Event::ClockStep { seconds })
    }

    /// In a log whose newest line stands first the time goes back with each line, and no clock was set.
    pub fn judge_order(&mut self) {
        let table = self.table;
        let steps = table.events_by_kind.get("clock-step").filter(|_| self.log.is_reversed());
        for &index in steps.into_iter().flatten() {
            self.log.bursts.remove(&table.events[index].subject);
        }
    }

    /// The members vote with a hash of the whole error text, so the same error in two wordings counts as two results.
    fn split_vote(&mut self, event: &Event) -> Option<Event> {
        let Event::Vote { gtid, hash, error: Some(error), .. } = event else { return None };
        let code = error_code(error);
        let (before, other, other_code) = self.last_vote.replace((gtid.clone(), hash.clone(), code))?;
        if before != *gtid || other == *hash {
            return None;
        }
        let seqno = gtid.seqno;
        let same = code.filter(|code| other_code == Some(*code) && !ROW_ERRORS.contains(code));
        Some(same.map_or(Event::VoteSplit { seqno }, |code| Event::VoteOverWords { seqno, code }))
    }

    /// Script lines carry local time even where the server prints UTC: then the server's last time stands.
    /// A line of the server itself always has its own: the time before it can be that of a container engine.
    fn time_of(&mut self, own: Option<Stamp>, text: &[u8]) -> Option<Stamp> {
        let last = self.last_hit;
        let of_server = text.first().is_some_and(u8::is_ascii_digit);
        let time = match (own, last) {
            (Some(own), Some(last)) if own.offset.is_none() && last.offset.is_some() && !of_server => Some(last),
            (Some(own), _) => Some(own),
            (None, last) => last,
        };
        self.last_hit = time.or(last);
        time
    }

    fn take_event(
        &mut self,
        file: usize,
        line: &HitLine,
        event: &Event,
        time: Option<Stamp>,
        record: Record<'_>,
        wanted: bool,
    ) {
        let text = record.first_line();
        let spot = Spot { file, line: line.number, time };
        if matches!(event, Event::ServerStart { .. }) {
            self.start_process(file, line, event, time, record, wanted);
        } else if let Some(process) = self.log.processes.last_mut() {
            process.observe(event, spot);
        }
        self.log.track.note_anchor_of(event, time);
        self.log.facts.observe(event);
        let before = self.last_sign;
        let place = identity::Place { file, line: line.number, time, before, text: record.text, inner: record.inner };
        self.log.identity.observe(event, &place);
        if wanted {
            self.match_event(file, line, event, time, text);
            if let Some(conclusion) = name_given_twice(event).or_else(|| history_differs(event)) {
                self.match_event(file, line, &conclusion, time, text);
            }
            if let Some(conclusion) = self.split_vote(event) {
                self.match_event(file, line, &conclusion, time, text);
            }
        }
        if let Event::IstReceiver { address, .. } = event
            && self.log.advertised.len() < MOST_ADDRESSES
        {
            self.log.advertised.insert(id::host_of(address).to_owned(), Quote::new(spot, text));
        }
    }

    fn start_process(
        &mut self,
        file: usize,
        line: &HitLine,
        event: &Event,
        time: Option<Stamp>,
        record: Record<'_>,
        wanted: bool,
    ) {
        let text = record.first_line();
        let rest = record.text.get(record.line..).unwrap_or_default();
        let last_sign = self.last_sign.or(time);
        // A start that is older than the lines above it is not the next one, so it proves no end.
        let is_next = self.back <= 0;
        let ended = self.log.processes.last_mut().map(|last| {
            last.ending = match last.ending_at_next_start(time) {
                Ending::Killed if !is_next => Ending::Unknown,
                ending => ending,
            };
            if last.ending == Ending::Killed {
                last.ended = last.ended.or(Some(Spot { file, line: line.number, time: last_sign }));
            }
            last.ending
        });
        if let Some(file) = self.log.files.get_mut(file) {
            file.out_of_order |= !is_next && ended == Some(Ending::Unknown);
        }
        if wanted && ended == Some(Ending::Killed) {
            self.match_event(file, line, &Event::ProcessEnded { how: "killed".into() }, last_sign, text);
        }
        if wanted && is_next && self.starts_again(time) {
            self.match_event(file, line, &Event::ProcessEnded { how: "unknown".into() }, time, text);
        }
        if self.log.processes.len() >= 2 * MOST_PROCESSES {
            let old = self.log.processes.drain(..MOST_PROCESSES);
            self.log.forgotten_processes += MOST_PROCESSES;
            self.log.earlier_starts += old.filter(|process| process.start_seen).count();
        }
        self.log.processes.push(Process::starting(event, Spot { file, line: line.number, time }));
        self.hear_first_word(rest);
    }

    /// Are there two servers in a row of which the log has the start line only, and did the latter not live long?
    fn starts_again(&self, now: Option<Stamp>) -> bool {
        let [.., before, last] = self.log.processes.as_slice() else { return false };
        let started = last.started.and_then(|spot| spot.time);
        let lived = started.zip(now).map(|(started, now)| (now.instant() - started.instant()).num_seconds());
        let unseen = before.ending == Ending::Unknown && last.ending == Ending::Unknown;
        unseen && lived.is_some_and(|seconds| seconds <= SHORT_LIFE)
    }

    /// The number of the process at hand, from the log's beginning.
    fn process(&self) -> usize {
        self.log.forgotten_processes + self.log.processes.len() - 1
    }

    /// Counts an event that was concluded after all logs were read.
    pub fn conclude(&mut self, event: &Event, place: (usize, u64), time: Option<Stamp>, text: &[u8]) {
        let line =
            HitLine { number: place.1, range: 0..0, stamp: time, level: None, signals: SmallVec::new(), events: 0..0 };
        if self.window.contains(time) {
            self.match_event(place.0, &line, event, time, text);
        }
    }

    /// Counts an event under all subjects that ask for it.
    fn match_event(&mut self, file: usize, line: &HitLine, event: &Event, time: Option<Stamp>, text: &[u8]) {
        let table = self.table;
        let Some(indexes) = table.events_by_kind.get(event.kind()) else { return };
        for signal in indexes.iter().map(|&index| &table.events[index]) {
            if event_matches(signal, event, line.level) {
                self.add(signal.subject, file, line.number, time, text, || {
                    Captures::Ready(event_captures(signal, event))
                });
            }
        }
    }

    fn add(
        &mut self,
        subject: Subject,
        file: usize,
        line: u64,
        time: Option<Stamp>,
        text: &[u8],
        captures: impl FnOnce() -> Captures,
    ) {
        let process = self.process();
        let rule = self.table.rule(subject);
        let samples = rule.is_some_and(|rule| matches!(rule.rule.role, Role::Cause | Role::Symptom));
        let keep = Keep { threshold: rule.and_then(|rule| rule.threshold), samples, captures: rule.is_some() };
        let seen = Seen { file, line, time, text: &text[..text.len().min(KEPT_BYTES)] };
        Arc::make_mut(self.log.bursts.entry(subject).or_default()).add(process, keep, seen, captures);
        let is_cause = rule.is_some_and(|rule| rule.rule.role == Role::Cause);
        let is_last_word = is_last_word(text);
        let of_script = is_cause && !is_last_word && self.is_of_script(text);
        if self.undated.len() < MOST_UNDATED && (of_script || is_last_word) {
            self.undated.push(Undated { subject, line, of_script });
        }
    }

    fn add_unexplained(&mut self, file: usize, line: &HitLine, time: Option<Stamp>, text: &[u8]) {
        let message = parse_head(text).map_or(text, |head| head.message);
        let mut shape = template(message);
        let full = self.log.unexplained.len() >= MOST_TEMPLATES;
        if full && !self.log.unexplained.contains_key(&shape) {
            "(other messages)".clone_into(&mut shape);
        }
        let level = if line.level == Some(Level::Error) { "ERROR" } else { "Warning" };
        let text = &text[..text.len().min(KEPT_BYTES)];
        let new = || Unexplained { level, count: 0, file, line: line.number, time, text: text.to_vec() };
        self.log.unexplained.entry(shape).or_insert_with(new).count += 1;
    }
}

/// Takes the captures that are still to be taken. More may come after it.
pub fn take_captures(collectors: &mut [Collector<'_>]) {
    let Some(table) = collectors.first().map(|one| one.table) else { return };
    let mut open: BTreeMap<Subject, Vec<usize>> = BTreeMap::new();
    for (index, collector) in collectors.iter().enumerate() {
        for (&subject, _) in collector.log.bursts.iter().filter(|(_, bursts)| !bursts.are_finished()) {
            open.entry(subject).or_default().push(index);
        }
    }
    for (subject, logs) in open {
        // Logs that have seen much have hundreds of expressions with captures, so they are dropped again.
        let mut readers = BTreeMap::new();
        for log in logs {
            let Some(bursts) = collectors[log].log.bursts.get_mut(&subject) else { continue };
            Arc::make_mut(bursts).finish(|signal, text| {
                let reader =
                    readers.entry(signal).or_insert_with(|| match &table.signals.get(signal as usize)?.matcher {
                        Matcher::Regex(regex) => Reader::new(&regex.source),
                        Matcher::Text => None,
                    });
                reader.as_mut().map(|reader| reader.read(text)).unwrap_or_default()
            });
        }
    }
}

/// Is the signal found in a text that is no line?
fn tells(signal: &Signal, text: &[u8]) -> bool {
    match &signal.matcher {
        Matcher::Regex(regex) => regex.get().is_some_and(|regex| regex.is_match(text)),
        Matcher::Text => signal.literals.iter().any(|literal| memchr::memmem::find(text, literal.as_bytes()).is_some()),
    }
}

fn is_last_word(line: &[u8]) -> bool {
    let begins = !line.first().is_some_and(u8::is_ascii_digit);
    begins && LAST_WORDS.iter().any(|words| memchr::memmem::find(line, words).is_some())
}

/// Is the last line of the text what a person puts between two excerpts: a blank line, a caption, the next command?
/// Rows of a record are indented, or begin with a sign. `None` for no text.
fn parts_excerpts(text: &[u8]) -> Option<bool> {
    let lines = text.strip_suffix(b"\n").or((!text.is_empty()).then_some(text))?;
    let line = lines.rsplit(|byte| *byte == b'\n').next()?;
    let is_row = line.first().is_some_and(|first| b" \t{})=".contains(first)) || line.starts_with(b"Version: '");
    Some(!is_row && parse_head(line).is_none())
}

/// What the signal's expression reads out of a line.
pub fn captures_of(signal: &Signal, line: &[u8]) -> Vec<(String, String)> {
    match &signal.matcher {
        Matcher::Regex(regex) => captures(regex.get(), line),
        Matcher::Text => Vec::new(),
    }
}

fn captures(regex: Option<&regex::bytes::Regex>, text: &[u8]) -> Vec<(String, String)> {
    read_at_once(regex, &text[..text.len().min(MATCHED_BYTES)])
}

/// What the signal reads out of an event: the named groups of its `where`, else all fields that the event has.
pub fn event_captures(signal: &EventSignal, event: &Event) -> Vec<(String, String)> {
    let mut groups =
        signal.fields.iter().filter_map(|(name, wanted)| Some((wanted.capturing()?, event.field(name)?))).peekable();
    if groups.peek().is_some() {
        return groups.flat_map(|(regex, value)| captures(Some(regex), value.as_bytes())).collect();
    }
    let value = |name: &&str| Some(((*name).to_owned(), event.field(name)?.into_owned()));
    event.field_names().iter().filter_map(value).collect()
}

/// Does the event fulfil the signal's conditions?
pub fn event_matches(signal: &EventSignal, event: &Event, level: Option<Level>) -> bool {
    level_is(&signal.levels, level)
        && signal.fields.iter().all(|(name, wanted)| event.field(name).is_some_and(|value| wanted.fits(&value)))
}

/// The first code of `There is no such grant defined for user 'app' on host 'db1', Error_code: 1141; …` that is an error.
fn error_code(error: &str) -> Option<u32> {
    let digits = |rest: &str| rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok();
    error.split("Error_code: ").skip(1).filter_map(digits).find(|code| !WARNINGS.contains(code))
}

/// A node without a history prints zeros; one that has data and no position keeps its history.
fn history_differs(event: &Event) -> Option<Event> {
    let Event::TransferRequired { group, local } = event else { return None };
    let has_history = |position: &Gtid| position.uuid.bytes().any(|byte| !matches!(byte, b'0' | b'-'));
    let differs = has_history(group) && has_history(local) && group.uuid != local.uuid;
    differs.then(|| Event::HistoryDiffers { own: local.clone(), group: group.clone() })
}

fn name_given_twice(event: &Event) -> Option<Event> {
    let Event::ServerView { members, status, .. } = event else { return None };
    let names = || members.iter().filter_map(|member| member.name.as_deref()).filter(|name| id::is_name(name));
    let twice = names().find(|name| names().filter(|other| other == name).count() > 1)?;
    (status == "primary").then(|| Event::DuplicateName { name: twice.into() })
}
