//! Merges all files about one node into one log: the server's log file, the output of its pod, the system journal and
//! Kubernetes events.
//!
//! The sources can overlap in any way. Their records are ordered by time, and a record that several sources have in the
//! same second is kept once. Each line is still cited by its own file and line number. A line of another program is
//! kept only if a rule matches it, or if it shows how a start has failed before the first line of the server.

use std::collections::{HashMap, VecDeque};
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::LazyLock;

use chrono::{NaiveDateTime, TimeDelta, Timelike as _};
use galera_rca_log::decode::{BLOCK_BYTES, Block};
use galera_rca_log::format::LineOrigin;
use galera_rca_log::parse::line_prefix::{Producer, parse_line_prefix};
use galera_rca_log::parse::server::host_boot;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::unusual::{begins_start, has_failure_word};
use galera_rca_node::layout::mentions_database;
use galera_rca_node::pod::PodEvent;
use galera_rca_scan::block::ScanScratch;
use galera_rca_scan::scanner::Scanner;
use memchr::memmem::Finder;

use super::feed::ReadStep;

/// Limits how many sources are open at once, because each may need a decompression dictionary.
const MAX_OPEN_SOURCES: usize = 10;

/// Limits the records remembered for deduplication within one second. A second can last very long if the clock was set
/// back.
const MAX_RECORDS_PER_SECOND: usize = 50_000;

/// Finds the line with which a server begins its log.
static START_MARKER: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(" as process "));

/// The programs whose lines a source contains.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SourceOrigin {
    /// Only the database server.
    Server,
    /// All programs of the host.
    System,
}

/// One input of the merge: a sequence of consecutive files, with a cursor at the current line.
pub(crate) struct MergeSourceReader<'a> {
    steps: Box<dyn Iterator<Item = ReadStep> + Send + 'a>,
    origin: SourceOrigin,
    file: usize,
    block: Block,
    /// Byte offset of the current line in `block`.
    offset: usize,
    /// Index of the current line in `block`.
    line_index: usize,
    /// The latest second reached. It never decreases, so the lines of one source keep their order.
    second: Option<NaiveDateTime>,
    /// Whether the current record is kept, which also applies to its continuation lines. `None` before the first line.
    keeps_record: Option<bool>,
    /// Whether the last line with a prefix came from another program.
    follows_other_program: bool,
    /// Whether systemd is starting the server, which has not logged anything yet.
    is_starting: bool,
    /// Whether the lines so far show that Pacemaker was stopped, and not started again.
    has_pacemaker_stopped: bool,
    /// How often this source had each record in the current second, keyed by fingerprint.
    record_counts: HashMap<u64, u32>,
    /// Whether no line of the current file has been emitted yet.
    is_new_file: bool,
    /// The UTC offset in seconds of its times without a zone, if they are not by the clock of the server.
    assumed_offset: Option<i32>,
    /// The UTC offset in seconds of the server's local time, into which the times of this source are converted.
    server_offset: Option<i32>,
}

/// The classification of a line for merging.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MergeLineKind {
    /// The first line of a server record, with its timestamp if that is usable.
    Server(Option<Timestamp>),
    OtherProgram,
    /// The line that separates two boots in a journal.
    Boot,
    /// A line without a log prefix, which continues the previous record.
    Continuation,
}

impl<'a> MergeSourceReader<'a> {
    /// Creates a source that reads its blocks from `steps`.
    pub(crate) fn new(steps: impl Iterator<Item = ReadStep> + Send + 'a, origin: SourceOrigin) -> Self {
        let (block, offset, line_index, second, record_counts) = Default::default();
        Self {
            steps: Box::new(steps),
            origin,
            file: 0,
            block,
            offset,
            line_index,
            second,
            keeps_record: None,
            follows_other_program: false,
            is_starting: false,
            has_pacemaker_stopped: false,
            record_counts,
            is_new_file: true,
            assumed_offset: None,
            server_offset: None,
        }
    }

    /// Creates a source with one line for each pod event. `log` and `file` identify the pod description that the events
    /// came from.
    pub(crate) fn from_pod_events(log: usize, file: usize, events: &'a [PodEvent]) -> Self {
        let step = move |event: &PodEvent| {
            let origin = vec![line_origin(event.line, Some(Timestamp::local(event.time)))];
            ReadStep::Block {
                log,
                file,
                block: Block { text: format!("{}\n", event.text).into(), origins: origin, ..Block::default() },
            }
        };
        Self { assumed_offset: Some(0), ..Self::new(events.iter().map(step), SourceOrigin::System) }
    }

    /// Returns the current line with its newline, or an empty slice at the end of the block.
    fn current_line(&self) -> &[u8] {
        first_line(&self.block.text[self.offset..])
    }

    /// Returns the line number and envelope timestamp of the current line.
    fn current_metadata(&self) -> LineOrigin {
        let plain = || line_origin(self.block.first_line + self.line_index as u64, None);
        let mut origin = self.block.origins.get(self.line_index).cloned().unwrap_or_else(plain);
        if let (Some(server_offset), Some(timestamp)) = (self.server_offset, origin.envelope_time)
            && let Some(own_offset) = timestamp.offset.or(self.assumed_offset)
        {
            let shift = TimeDelta::seconds(i64::from(server_offset) - i64::from(own_offset));
            origin.envelope_time = timestamp.time.checked_add_signed(shift).map(Timestamp::local);
        }
        origin
    }

    /// Returns the UTC offset in seconds that the entrypoint of a container prints in the current block, if the server
    /// logs in that local time. Returns `None` for UTC, and for a system log.
    fn container_offset(&self) -> Option<i32> {
        if self.origin != SourceOrigin::Server {
            return None;
        }
        let mut offset = None;
        for prefix in self.block.text.split(|byte| *byte == b'\n').filter_map(parse_line_prefix) {
            match (prefix.producer, prefix.timestamp) {
                (_, None) => {}
                (Producer::Entrypoint, Some(timestamp)) => offset = timestamp.offset,
                // MySQL logs in UTC, whatever the time zone of its container is.
                (_, Some(timestamp)) if timestamp.offset.is_some() => return None,
                _ if offset.is_some() => break,
                _ => {}
            }
        }
        offset.filter(|seconds| *seconds != 0)
    }

    /// Returns the block's text from its first timestamped record on, with that timestamp. Returns `None` for a system
    /// log.
    fn first_record(&self) -> Option<(&[u8], Timestamp)> {
        let text = &self.block.text;
        let mut rests = std::iter::once(&text[..]).chain(memchr::memchr_iter(b'\n', text).map(|end| &text[end + 1..]));
        rests
            .find_map(|rest| Some((rest, parse_line_prefix(first_line(rest))?.timestamp?)))
            .filter(|_| self.origin == SourceOrigin::Server)
    }

    /// Returns whether this source's first record appears in the current block of `other`, later than that source's
    /// first record.
    fn begins_within(&self, other: &Self) -> bool {
        const COMPARED_BYTES: usize = 300;
        let find_offset = || {
            let (own, other) = (self.first_record()?.0, other.first_record()?.0);
            memchr::memmem::find(other, &own[..own.len().min(COMPARED_BYTES)])
        };
        find_offset().is_some_and(|at| at > 0)
    }

    /// Returns whether the current line of another program begins a start of the server's unit, or is an error of the script
    /// that runs before the server. Its output has no prefix if the unit logs under the name of the server.
    fn is_part_of_start(&mut self) -> bool {
        let line = self.current_line();
        let has_time = self.current_metadata().envelope_time.is_some();
        if !line.starts_with(b"systemd[") {
            let is_of_script = parse_line_prefix(line).is_none() || line.starts_with(b"sh[") || mentions_database(line);
            return self.is_starting && has_time && is_of_script && has_failure_word(line);
        }

        if mentions_database(line) {
            self.is_starting = begins_start(line);
            return self.is_starting && has_time;
        }
        false
    }

    /// Classifies the current line and advances the source's time to it.
    fn classify_line(&mut self) -> MergeLineKind {
        let text = self.current_line().trim_ascii_end();
        let (line, timestamp) = match parse_line_prefix(text) {
            Some(prefix) if prefix.producer == Producer::Host => {
                (MergeLineKind::OtherProgram, self.current_metadata().envelope_time)
            }
            // SST scripts log local time even if the server logs UTC, so their own timestamps are ignored. In a system
            // log, the line above may be from before the start of the server.
            Some(prefix) if prefix.producer == Producer::SstScript && self.second.is_some() => {
                let is_system_log = self.origin != SourceOrigin::Server;
                (MergeLineKind::Server(None), self.current_metadata().envelope_time.filter(|_| is_system_log))
            }
            Some(prefix) => (MergeLineKind::Server(prefix.timestamp), prefix.timestamp),
            None if host_boot(text).is_some() => (MergeLineKind::Boot, self.current_metadata().envelope_time),
            // A startup script and the agent of Pacemaker write no prefix, and can log long after the program that ran them.
            None if self.follows_other_program => (MergeLineKind::OtherProgram, self.current_metadata().envelope_time),
            None => (MergeLineKind::Continuation, None),
        };
        self.second = self.second.max(timestamp.and_then(|timestamp| timestamp.time.with_nanosecond(0)));
        line
    }
}

fn first_line(text: &[u8]) -> &[u8] {
    &text[..memchr::memchr(b'\n', text).map_or(text.len(), |end| end + 1)]
}

/// The first record of the latest second in a block.
struct LatestSecond {
    second: NaiveDateTime,
    /// Byte offset of the record.
    offset: usize,
    lines_before: u64,
}

/// Finds the latest second in whole lines of a server, which is not the last one if the clock was set back. Returns `None`
/// if a line has its time in another form than `2026-11-24  9:05:00` or `2026-11-24T09:05:00`.
fn find_latest_second(text: &[u8]) -> Option<LatestSecond> {
    let own_time = |line: &[u8]| {
        let prefix = parse_line_prefix(line.trim_ascii_end())?;
        prefix.timestamp.filter(|_| !matches!(prefix.producer, Producer::Host | Producer::SstScript))
    };

    // Times in these forms are ordered like their text, so only the latest has to be parsed.
    let mut latest = None;
    let (mut offset, mut lines_before) = (0, 0);
    while offset < text.len() {
        let line = first_line(&text[offset..]);
        match line.first_chunk::<19>() {
            Some(time) if time[0].is_ascii_digit() && matches!(time[10], b' ' | b'T') && time[16] == b':' => {
                let time = (&time[..10], &time[11..]);
                if latest.is_none_or(|(known, _, _)| time > known) {
                    latest = Some((time, offset, lines_before));
                }
            }
            _ if own_time(line).is_some() => return None,
            _ => {}
        }
        offset += line.len();
        lines_before += 1;
    }

    let (_, offset, lines_before) = latest?;
    let second = own_time(first_line(&text[offset..]))?.time.with_nanosecond(0)?;
    Some(LatestSecond { second, offset, lines_before })
}

/// Hashes a line without its surrounding whitespace, for deduplication.
fn fingerprint(line: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(line.trim_ascii());
    hasher.finish()
}

fn line_origin(raw_line: u64, timestamp: Option<Timestamp>) -> LineOrigin {
    LineOrigin { raw_line, raw_range: 0..0, envelope_time: timestamp, server: 0 }
}

/// An iterator that merges several sources into the blocks of one log.
pub(crate) struct LogMerger<'a> {
    log: usize,
    scanner: &'a Scanner,
    scratch: ScanScratch,
    /// Sources that are not open yet because of [`MAX_OPEN_SOURCES`].
    waiting: VecDeque<MergeSourceReader<'a>>,
    open: Vec<MergeSourceReader<'a>>,
    /// The second to which `emitted_counts` applies.
    second: Option<NaiveDateTime>,
    /// How often each record of the current second was emitted, keyed by fingerprint.
    emitted_counts: HashMap<u64, u32>,
    /// The timestamp of the server's latest line.
    last_server_time: Option<Timestamp>,
    /// The second of the latest start line in the server's own files.
    started: Option<NaiveDateTime>,
    /// The sources that have been read to their end, if [`Self::append`] may continue them.
    exhausted: Option<Vec<MergeSourceReader<'a>>>,
    /// Whether the iterator pauses at the end of the server's lines, because earlier ones than those of the other sources
    /// may follow.
    pub waits_for_server: bool,
}

impl<'a> LogMerger<'a> {
    /// Creates a merger for the log with index `log`. The server's sources must be ordered oldest first.
    pub(crate) fn new(log: usize, sources: Vec<MergeSourceReader<'a>>, scanner: &'a Scanner) -> Self {
        let (system, server): (Vec<_>, Vec<_>) =
            sources.into_iter().partition(|source| source.origin != SourceOrigin::Server);
        let (scratch, open, second, emitted_counts, last_server_time) = Default::default();
        let waiting = system.into_iter().chain(server).collect();
        let (started, exhausted, waits_for_server) = Default::default();
        Self {
            log,
            scanner,
            scratch,
            waiting,
            open,
            second,
            emitted_counts,
            last_server_time,
            started,
            exhausted,
            waits_for_server,
        }
    }

    /// Creates a merger without sources, whose iterator can be resumed after [`Self::append`].
    pub(crate) fn resumable(scanner: &'a Scanner) -> Self {
        Self { exhausted: Some(Vec::new()), ..Self::new(0, Vec::new(), scanner) }
    }

    /// Adds steps to the end of the only source with this origin.
    pub(crate) fn append(&mut self, origin: SourceOrigin, steps: Vec<ReadStep>) {
        if steps.is_empty() {
            return;
        }
        self.open
            .extend(self.exhausted.iter_mut().flat_map(|known| known.extract_if(.., |source| source.origin == origin)));
        match self.open.iter_mut().find(|source| source.origin == origin) {
            Some(source) => source.steps = Box::new(Vec::from_iter(source.steps.by_ref().chain(steps)).into_iter()),
            None => self.open.push(MergeSourceReader::new(steps.into_iter(), origin)),
        }
    }

    /// Reads until every open source has a current line. Returns early with any step that must be passed through
    /// unmerged, such as the end of a file.
    fn refill(&mut self) -> Option<ReadStep> {
        loop {
            let free_slots = (MAX_OPEN_SOURCES - self.open.len()).min(self.waiting.len());
            self.open.extend(self.waiting.drain(..free_slots));
            let index = self.open.iter().position(|source| source.current_line().is_empty())?;
            let source = &mut self.open[index];
            match source.steps.next() {
                None => {
                    let source = self.open.remove(index);
                    if let Some(exhausted) = &mut self.exhausted {
                        exhausted.push(source);
                    }
                }
                Some(ReadStep::Block { file, block, .. }) if block.server_index() == 0 => {
                    source.is_new_file |= file != source.file;
                    (source.file, source.block, source.offset, source.line_index) = (file, block, 0, 0);
                    source.classify_line();
                    source.second = source.second.or_else(|| source.first_record()?.1.time.with_nanosecond(0));
                }
                other => return other,
            }
        }
    }

    /// Converts the times of the platform, which are in UTC, into the local time of a container that has a time zone.
    fn adopt_container_time_zone(&mut self) {
        let Some(offset) = self.open.iter().find_map(MergeSourceReader::container_offset) else { return };
        for source in self.open.iter_mut().filter(|source| source.origin != SourceOrigin::Server) {
            (source.server_offset, source.second) = (Some(offset), None);
            source.classify_line();
        }
    }

    /// Orders the open sources by where they begin. A starting server logs hundreds of lines in one second, so ties are
    /// broken by content.
    fn sort_sources(&mut self) {
        let count_earlier =
            |source: &MergeSourceReader<'_>| self.open.iter().filter(|other| source.begins_within(other)).count();
        let keys: Vec<_> = self.open.iter().map(|source| (source.second, count_earlier(source))).collect();
        let mut keyed: Vec<_> = keys.into_iter().zip(self.open.drain(..)).collect();
        keyed.sort_by_key(|(key, _)| *key);
        self.open.extend(keyed.into_iter().map(|(_, source)| source));
    }

    /// Returns the key that decides which source is read next. Within a second the server comes first, because other
    /// programs report its end after its last lines. Only a boot of the host precedes it.
    fn merge_key(&self, index: usize) -> impl Ord + Copy + use<> {
        let source = &self.open[index];
        let is_at_boot = host_boot(&source.block.text[source.offset..]).is_some();
        (source.second, !is_at_boot, source.origin != SourceOrigin::Server, index)
    }

    /// Removes and returns the lines of a server's block that precede its latest second, if [`Self::read_run`] would keep
    /// all of them in one run. That saves most of the work for a large error log beside a short journal.
    fn take_unmerged_lines(&mut self, index: usize) -> Option<Block> {
        let source = &self.open[index];
        let is_plain_block =
            source.origin == SourceOrigin::Server && source.offset == 0 && source.block.origins.is_empty();
        let continues_file =
            !source.is_new_file && source.keeps_record == Some(true) && self.last_server_time.is_some();
        // Otherwise, another source has supplied records of the present second, which this block may repeat.
        let has_no_duplicates = source.record_counts == self.emitted_counts;
        if !is_plain_block || !continues_file || !has_no_duplicates || START_MARKER.find(&source.block.text).is_some() {
            return None;
        }

        let latest = find_latest_second(&source.block.text)?;
        let second = Some(latest.second);
        let mut others = self.open.iter().enumerate().filter(|(other, _)| *other != index);
        if second <= source.second.max(self.second) || others.any(|(_, other)| other.second < second) {
            return None;
        }

        // The latest second stays behind, because another source may repeat its records.
        let source = &mut self.open[index];
        let first_line = source.block.first_line;
        let rest = source.block.text.split_off(latest.offset);
        let text = std::mem::replace(&mut source.block.text, rest);
        source.block.first_line += latest.lines_before;
        source.second = second;
        Some(Block { text, first_line, ..Block::default() })
    }

    /// Returns the kept lines of one source, up to the point where another source is due or the block is full.
    fn read_run(&mut self, index: usize) -> Block {
        let next = (0..self.open.len()).filter(|other| *other != index).map(|other| self.merge_key(other)).min();
        let mut out = Block::default();
        while !self.open[index].current_line().is_empty() {
            let line = self.open[index].classify_line();
            if line != MergeLineKind::Continuation
                && (next.is_some_and(|next| next < self.merge_key(index)) || out.text.len() > 2 * BLOCK_BYTES)
            {
                break;
            }
            let is_kept = self.should_keep(index, line);
            let source = &mut self.open[index];
            if is_kept {
                let mut origin = source.current_metadata();
                // Both logs use the same host's clock, and times with and without a zone cannot be compared, so drop
                // the zone. A line with its own timestamp keeps it, because the difference shows the server's zone.
                if source.origin != SourceOrigin::Server
                    && !matches!(line, MergeLineKind::Server(Some(_)))
                    && self.last_server_time.is_none_or(|latest| latest.offset.is_none())
                {
                    out.host_offset = origin.envelope_time.and_then(|timestamp| timestamp.offset);
                    origin.envelope_time = origin.envelope_time.map(|timestamp| Timestamp::local(timestamp.time));
                }
                out.text.extend_from_slice(source.current_line());
                out.origins.push(origin);
            }
            (source.offset, source.line_index) = (source.offset + source.current_line().len(), source.line_index + 1);
        }
        out
    }

    /// Decides whether the current line of a source goes into the merged log, and updates the deduplication state.
    fn should_keep(&mut self, index: usize, line: MergeLineKind) -> bool {
        let is_system_log = self.open[index].origin != SourceOrigin::Server;
        if let MergeLineKind::Server(Some(timestamp)) = line {
            self.last_server_time = Some(timestamp);
        }
        let source = &self.open[index];
        if !is_system_log && START_MARKER.find(source.current_line()).is_some() {
            self.started = source.second;
        }
        // `galera_recovery` ran before the start in the same second. Placed after that start, its result would mark the
        // server itself as a finished recovery run.
        if is_system_log
            && source.current_line().starts_with(b"WSREP: Recovered position")
            && source.second.is_some_and(|second| Some(second) <= self.started)
        {
            return false;
        }
        if line != MergeLineKind::Continuation {
            self.open[index].follows_other_program = is_system_log && line == MergeLineKind::OtherProgram;
        }
        match line {
            MergeLineKind::Boot => return self.last_server_time.is_some(),
            MergeLineKind::Continuation if self.open[index].keeps_record.is_none() => {
                // The tail of a log can begin in the middle of a record. It is a duplicate if the following record is
                // one.
                let next = self.open[index].first_record().map(|(rest, _)| fingerprint(first_line(rest)));
                self.open[index].keeps_record =
                    Some(!is_system_log && next.is_none_or(|next| !self.emitted_counts.contains_key(&next)));
            }
            MergeLineKind::Continuation => {}
            MergeLineKind::OtherProgram if is_system_log => {
                self.open[index].keeps_record = Some(false);
                let is_part_of_start = self.open[index].is_part_of_start();
                return !self.is_long_before_server_log(index)
                    && (self.matches_rule(index) || is_part_of_start)
                    && self.record_if_new(index);
            }
            _ => {
                self.open[index].is_starting = false;
                self.open[index].keeps_record = Some(self.record_if_new(index));
            }
        }
        self.open[index].keeps_record == Some(true)
    }

    /// Returns whether the current line is more than an hour older than the start of the server's log, and so cannot be
    /// the cause of anything in it.
    fn is_long_before_server_log(&self, index: usize) -> bool {
        let servers =
            self.open.iter().filter(|source| source.origin == SourceOrigin::Server && self.last_server_time.is_none());
        let begins = servers.filter_map(|source| source.second).min();
        begins.zip(self.open[index].second).is_some_and(|(begins, now)| begins - now > TimeDelta::hours(1))
    }

    /// Returns whether a system log line concerns the database, the kernel or a supervisor, has a timestamp, and matches a
    /// rule or event.
    ///
    /// The full disk of another program is not a database fault, and a line without a timestamp may be months old.
    fn matches_rule(&mut self, index: usize) -> bool {
        let (text, time) = (self.open[index].current_line(), self.open[index].current_metadata().envelope_time);
        // Pacemaker names only the resource, which can have any name.
        let is_of_pacemaker =
            |part: &str| text.starts_with(b"pacemaker-") && memchr::memmem::find(text, part.as_bytes()).is_some();
        let is_stop = is_of_pacemaker("Disconnected from Corosync");
        // Any other start of Pacemaker follows a boot, and would look like a sign of life of the server that has died.
        let ends_stop = self.open[index].has_pacemaker_stopped && is_of_pacemaker("Starting Pacemaker controller");
        let is_operation = is_stop
            || ends_stop
            || ["Result of promote ", "Result of monitor ", "_promote_0 on "].into_iter().any(is_of_pacemaker);
        let is_relevant =
            is_operation || mentions_database(text) || text.starts_with(b"kernel: ") || text.starts_with(b"kubelet: ");
        let block = || Block { text: text.to_vec(), ..Block::default() };
        let is_match = is_relevant && time.is_some() && !self.scanner.scan(block(), &mut self.scratch).hits.is_empty();
        if is_stop || ends_stop {
            self.open[index].has_pacemaker_stopped = is_stop;
        }
        is_match
    }

    /// Counts the current record and returns whether no other source has supplied it yet. A record that the server
    /// logged twice is kept twice.
    fn record_if_new(&mut self, index: usize) -> bool {
        if self.open[index].second > self.second || self.emitted_counts.len() > MAX_RECORDS_PER_SECOND {
            self.second = self.open[index].second;
            self.emitted_counts.clear();
            self.open.iter_mut().for_each(|source| source.record_counts.clear());
        }
        let hash = fingerprint(self.open[index].current_line());
        let in_source = self.open[index].record_counts.entry(hash).or_default();
        let emitted = self.emitted_counts.entry(hash).or_default();
        *in_source += 1;
        let is_first = in_source > emitted;
        *emitted += u32::from(is_first);
        is_first
    }
}

impl Iterator for LogMerger<'_> {
    type Item = ReadStep;

    fn next(&mut self) -> Option<ReadStep> {
        loop {
            if let Some(step) = self.refill() {
                return Some(step);
            }
            if self.waits_for_server && self.open.iter().all(|source| source.origin != SourceOrigin::Server) {
                return None;
            }
            if self.open.iter().all(|source| source.keeps_record.is_none()) {
                self.adopt_container_time_zone();
                self.sort_sources();
            }
            let index = (0..self.open.len()).min_by_key(|index| self.merge_key(*index))?;
            if let Some(block) = self.take_unmerged_lines(index) {
                return Some(ReadStep::Block { log: self.log, file: self.open[index].file, block });
            }

            let block = self.read_run(index);
            if let Some(first) = block.origins.first() {
                let source = &mut self.open[index];
                // The first block of a file is marked as line 1, because the file's start time is taken from it.
                let first_line = if std::mem::take(&mut source.is_new_file) { 1 } else { first.raw_line };
                return Some(ReadStep::Block {
                    log: self.log,
                    file: source.file,
                    block: Block { first_line, ..block },
                });
            }
        }
    }
}

#[cfg(test)]
mod tests;
