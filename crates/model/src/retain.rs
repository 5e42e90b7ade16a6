//! Consumes the scanned blocks of one log in order and accumulates a `Log`: bursts, server processes, events and facts.
//!
//! Nothing here fails. Each collection has a size limit, so memory use does not grow with the input.

mod auxiliary;
mod blocked_host;
mod capture;
pub(crate) mod compaction;
mod inference;
mod lifecycle;
mod long_names;
mod replica;
mod times;
mod vote_outcome;

use auxiliary::ScriptServer;
use blocked_host::BlockedHostDetector;
pub(crate) use capture::matches_text;
pub use capture::{event_captures, line_captures};
use chrono::NaiveDateTime;
use galera_rca_log::format::LineOrigin;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, parse_line_prefix};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::{ProcessEnding, ViewStatus};
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_scan::block::{EventMatches, EventSignatureRef, HitLine, ScannedBlock};
use galera_rca_scan::line::event_matches;
use inference::{GcacheTracker, VoteTracker, detect_duplicate_name, detect_history_mismatch};
use long_names::LongNames;
use replica::ReplicaTracker;
use smallvec::SmallVec;
use times::TimeTracker;
use vote_outcome::VoteOutcome;

use super::burst::{BorrowedHit, Bursts, CaptureSource, PendingCaptures, Phase, RetentionPolicy};
use super::copy_on_write::CopyOnWrite;
use super::event_log;
use super::history_line::{HistoryLine, is_history_line};
use super::identity::{self, id};
use super::log::{Log, LogFileStats};
use super::process::{AbsenceSign, EvidenceLine, LinePosition, ServerProcess, SetupRun};
use super::quorum_log::EventSource;
use super::template::template;
use crate::crash;
use crate::log::GoodStart;
use crate::recent::ClassifiedHit;
use crate::retain::compaction::{Compactor, RetentionFactor};
use crate::thresholds::MAX_BURST_GAP_SECONDS;
use crate::unusual::LineClass;

/// Maximum number of bytes kept of a matching line.
const MAX_LINE_BYTES: usize = 2 << 10;

/// Number of the latest IST receiver addresses kept per log. A real cluster has only a few.
const MAX_ADDRESSES: usize = 1_000;

/// The time range of a report, with inclusive bounds.
///
/// Lines after `until` supply only names, facts and states. Lines before `since` are collected like any other, because
/// only the analysis can tell whether their fault is over.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeWindow {
    pub since: Option<NaiveDateTime>,
    pub until: Option<NaiveDateTime>,
}

impl TimeWindow {
    /// Returns whether a line with this time can be evidence of a fault.
    pub(crate) fn admits(&self, time: Option<Timestamp>) -> bool {
        time.zip(self.until).is_none_or(|(timestamp, until)| timestamp.time <= until)
    }
}

/// A matching line followed by the rest of its block.
#[derive(Clone, Copy, Debug)]
struct EventRecord<'a> {
    text: &'a [u8],
    /// Length of the hit line in bytes.
    first_line_len: usize,
    /// Per-line metadata from the log format's envelope, starting at the matching line. Empty for plain text.
    inner: &'a [LineOrigin],
    /// The event signatures that the current event matches.
    matched_signatures: &'a [EventSignatureRef],
}

impl<'a> EventRecord<'a> {
    fn first_line(&self) -> &'a [u8] {
        self.text.get(..self.first_line_len).unwrap_or(self.text)
    }

    /// Returns the index and the text of the line of a view that repeats the name in an [`Event::DuplicateName`].
    fn line_of_duplicate(&self, event: &Event) -> Option<(usize, &'a [u8])> {
        let Event::DuplicateName { name } = event else { return None };
        let ending = format!(", {name}");
        let lines = self.text.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii);
        lines.enumerate().filter(|(_, line)| line.ends_with(ending.as_bytes())).nth(1)
    }
}

/// The matching line that is being collected.
#[derive(Clone, Copy)]
struct CurrentLine<'a> {
    hit: &'a HitLine,
    /// The position with the resolved time, which can differ from the timestamp of `hit`.
    position: LinePosition,
    text: &'a [u8],
    /// The line can be evidence of a fault; see [`TimeWindow`].
    is_in_window: bool,
}

/// Builds the `Log` of one server from its scanned blocks.
#[derive(Clone, Debug)]
pub struct Summarizer<'a> {
    pub(crate) table: &'a RuleTable,
    /// How many events the event log keeps.
    event_limits: event_log::EventLimits,
    compactor: Compactor,
    /// A longer pause before the next hit starts a new burst.
    max_burst_gap_seconds: i64,
    times: TimeTracker,
    gcache: GcacheTracker,
    votes: VoteTracker,
    vote_outcome: VoteOutcome,
    replica: ReplicaTracker,
    blocked_hosts: BlockedHostDetector,
    script_server: ScriptServer,
    long_names: LongNames,
    /// Other servers write to the same files.
    pub shares_files: bool,
    /// The result so far.
    pub log: Log,
}

impl<'a> Summarizer<'a> {
    /// Creates a summarizer that fills `log`, starting with a placeholder for the process that was running when the log
    /// begins.
    pub fn new(table: &'a RuleTable, window: TimeWindow, mut log: Log) -> Self {
        log.window = window;
        log.processes.push(ServerProcess::before_log());
        Self {
            table,
            event_limits: event_log::DIAGNOSIS_LIMITS,
            compactor: Compactor::default(),
            max_burst_gap_seconds: MAX_BURST_GAP_SECONDS,
            times: TimeTracker::default(),
            gcache: GcacheTracker::default(),
            votes: VoteTracker::default(),
            vote_outcome: VoteOutcome::default(),
            replica: ReplicaTracker::default(),
            blocked_hosts: BlockedHostDetector::default(),
            script_server: ScriptServer::default(),
            long_names: LongNames::default(),
            shares_files: false,
            log,
        }
    }

    /// Sets how much of the log is kept. It must be called before the first line is collected.
    pub fn set_limits(&mut self, limits: event_log::EventLimits) {
        let (log, factor) = (&mut self.log, limits.retention);
        (log.retention, log.quorum.retention) = (factor, factor);
        for facts in [&mut log.identity.names, &mut log.identity.peers, &mut log.identity.own_ids] {
            facts.retention = factor;
        }
        self.event_limits = limits;
    }

    /// Creates an empty summarizer with the same settings for another server that writes to the same files.
    pub fn sibling(&self, stem: String) -> Self {
        let empty_copy = |file: &LogFileStats| LogFileStats {
            path: file.path.clone(),
            rotation: file.rotation,
            format: file.format,
            ..LogFileStats::default()
        };
        let log = Log { stem, files: self.log.files.iter().map(empty_copy).collect(), ..Log::default() };
        let mut sibling = Self { shares_files: true, ..Self::new(self.table, self.log.window, log) };
        sibling.set_limits(self.event_limits);
        sibling
    }

    /// Adds the next scanned block. `file` is the index of its file in the log. Kept events are moved out of `scanned`.
    pub fn add_block(&mut self, file: usize, scanned: &mut ScannedBlock) {
        self.begin_block(file, scanned);
        let last_hit = self.process_hits(file, scanned);
        self.end_block(file, scanned, last_hit.and_then(|index| scanned.hits.get(index)));
    }

    /// Counts the lines of a block, and completes what the previous block has left open.
    fn begin_block(&mut self, file: usize, scanned: &ScannedBlock) {
        if let Some(log_file) = self.log.files.get_mut(file) {
            self.log.facts.observe_first_lines(log_file.lines, &scanned.block.text);
            log_file.unread.add_block(log_file.lines, scanned);
            log_file.lines += scanned.lines;
            log_file.prefixed_lines += scanned.prefixed_lines;
            log_file.first_time = log_file.first_time.or(scanned.first_timestamp);
            log_file.last_time = scanned.last_timestamp.or(log_file.last_time);
            log_file.hits += (scanned.hits.len() + scanned.count_only_hits.len()) as u64;
        }
        for &(signature, count) in &scanned.count_only_hits {
            let match_id = self.table.signatures[signature as usize].match_id;
            *self.log.count_only_hits.entry(match_id).or_default() += count;
        }

        let classes = if self.log.recent.is_enabled { self.classify_hits(scanned) } else { Vec::new() };
        self.log.recent.add_block(file, &scanned.block, classes);

        lifecycle::record_first_output(&mut self.log, &scanned.block.text);
        crash::continue_report(&mut self.log, &scanned.block.text);
    }

    /// Processes the matching lines of a block. Returns the index of the last one that does not report a boot.
    fn process_hits(&mut self, file: usize, scanned: &mut ScannedBlock) -> Option<usize> {
        let block = &scanned.block;
        let mut last_hit = None;
        for (index, hit) in scanned.hits.iter().enumerate() {
            let inner_start = block.origins.partition_point(|inner| inner.raw_line < hit.number);
            let preceding_text = &block.text[..hit.range.start];
            let record = EventRecord {
                text: &block.text[hit.range.start..],
                first_line_len: hit.range.len(),
                inner: block.origins.get(inner_start..).unwrap_or_default(),
                matched_signatures: &[],
            };
            if let Some(origin) = record.inner.first() {
                self.times.observe_envelope(hit, origin.envelope_time);
            }

            let events = &mut scanned.events[hit.events.clone()];
            for event in events.iter_mut() {
                lifecycle::complete_agent_position(&self.log, event);
            }
            let sign = events.iter().find_map(AbsenceSign::of);
            if sign.is_some() {
                let preceding_origins = &block.origins[..inner_start];
                lifecycle::record_last_output(&mut self.log, file, preceding_text, preceding_origins, hit.number);
            }

            if sign == Some(AbsenceSign::Boot) {
                self.process_boot(file, hit, record);
            } else {
                last_hit = Some(index);
                self.process_line(file, hit, events, &scanned.event_matches, record, preceding_text);
            }
        }
        last_hit
    }

    /// Records the last lines and times of a block, and what it shows about the time zone.
    fn end_block(&mut self, file: usize, scanned: &ScannedBlock, last_hit: Option<&HitLine>) {
        let next_line = scanned.block.first_line + scanned.lines;
        lifecycle::record_last_output(&mut self.log, file, &scanned.block.text, &scanned.block.origins, next_line);
        self.times.end_block(&scanned.block.text);
        if let Some(hit) = last_hit {
            let text = &scanned.block.text[hit.range.clone()];
            self.log.last_line = Some((file, hit.number, text[..text.len().min(MAX_LINE_BYTES)].to_vec()));
        }

        let in_server_zone = |time: Option<Timestamp>| time.map(|time| self.times.in_server_zone(time));
        let has_only_boots = last_hit.is_none() && scanned.hits.len() as u64 == scanned.lines;
        if !has_only_boots {
            self.log.last_time = in_server_zone(scanned.last_timestamp).or(self.times.last_hit).or(self.log.last_time);
        }
        if let Some(log_file) = self.log.files.get_mut(file) {
            log_file.first_time = in_server_zone(log_file.first_time);
            log_file.last_time = in_server_zone(log_file.last_time);
        }

        // A journal in UTC may have been converted, so it says nothing about the zone of the server.
        let host_offset = scanned.block.host_offset.filter(|offset| *offset != 0);
        self.log.has_utc_journal |= scanned.block.host_offset == Some(0);
        self.log.local_offset = self.times.local_offset.or(host_offset).or(self.log.local_offset);
    }

    /// Returns the class of each line that the scanner has reported.
    fn classify_hits(&self, scanned: &ScannedBlock) -> Vec<ClassifiedHit> {
        let classify = |hit: &HitLine| {
            let of_text = hit.signatures.iter().map(|index| self.table.signatures[*index as usize].match_id);
            let of_events = hit.events.clone().flat_map(|event| scanned.event_matches.for_event(event));
            let rules = of_text.chain(of_events.map(|event| event.match_id)).filter_map(|id| self.table.rule(id));
            let is_failure = |event: &Event| matches!(event, Event::TlsFailed { .. } | Event::CallFailed { .. });
            let has_error =
                hit.level == Some(Level::Error) || scanned.events[hit.events.clone()].iter().any(is_failure);
            let class = LineClass::of(rules.map(|compiled| &compiled.rule), has_error);
            ClassifiedHit { line: hit.number, time: hit.timestamp, class }
        };
        scanned.hits.iter().map(classify).collect()
    }

    /// Records a new boot of the host. Its line does not extend the period that the server's log covers.
    fn process_boot(&mut self, file: usize, line: &HitLine, record: EventRecord<'_>) {
        // In the journal of several hosts, this line also separates their entries.
        if self.shares_files {
            return;
        }
        let time =
            record.inner.first().and_then(|origin| origin.envelope_time).map(|time| self.times.in_server_zone(time));
        let evidence = EvidenceLine::new(LinePosition { file, line: line.number, time }, record.first_line());
        lifecycle::record_absence(&mut self.log, AbsenceSign::Boot, evidence, self.times.last_hit);
        self.add_inferred_event(&Event::HostBoot, (file, line.number), time, record.first_line());
    }

    /// Updates times, processes and bursts for one matching line and its events.
    fn process_line(
        &mut self,
        file: usize,
        hit: &HitLine,
        events: &mut [Event],
        event_matches: &EventMatches,
        record: EventRecord<'_>,
        preceding_text: &[u8],
    ) {
        let text = record.first_line();
        let time = self.times.resolve_time(hit.timestamp, text);
        let is_server_start = matches!(events, [Event::ServerStart { .. }, ..]);
        self.times.assign_time_to_undated(&mut self.log, hit, time, is_server_start);
        let position = LinePosition { file, line: hit.number, time };
        let line = CurrentLine { hit, position, text, is_in_window: self.log.window.admits(time) };

        let clock_step = self.times.detect_clock_step(&mut self.log, file, hit, preceding_text, self.shares_files);
        if line.is_in_window
            && let Some(step) = &clock_step
        {
            self.match_event_at(&line, step);
        }
        if hit.level == Some(Level::Error) {
            lifecycle::record_error(&mut self.log, position, text);
        }

        // Every member logs the error text of each voter, so a signature found in that text describes another node.
        let vote_error = if let [Event::Vote { error, .. }, ..] = events { error.clone() } else { None };
        self.process_events(&line, events, event_matches, record);

        let unprefixed_line = if hit.level.is_none() { text } else { &[] };
        crash::begin_report(&mut self.log, position, unprefixed_line, record.text, preceding_text);
        if hit.level == Some(Level::Error) {
            lifecycle::record_announced_abort(&mut self.log, position, text);
        }

        if !line.is_in_window {
            return;
        }
        self.add_signature_hits(&line, vote_error.as_deref());
        if hit.signatures.is_empty() && hit.events.is_empty() {
            self.add_unexplained(file, hit, time, text);
        }
    }

    /// Processes and stores the events of a line, except for those of an auxiliary server and repeated shutdowns.
    #[inline(always)]
    fn process_events(
        &mut self,
        line: &CurrentLine<'_>,
        events: &mut [Event],
        event_matches: &EventMatches,
        record: EventRecord<'_>,
    ) {
        let is_server_start = matches!(events, [Event::ServerStart { .. }, ..]);
        let is_serving = |process: &ServerProcess| process.synced && process.is_running() && process.absence.is_none();

        for (index, event) in events.iter_mut().enumerate() {
            if is_server_start
                && self.log.processes.last().is_some_and(is_serving)
                && auxiliary::is_locked_out(record.text)
            {
                self.script_server = ScriptServer::LockedOut;
                continue;
            }
            let time = line.position.time;
            if self.script_server.skips(event)
                || self.log.processes.last().is_some_and(|process| process.is_duplicate_shutdown(event, time))
            {
                continue;
            }

            self.long_names.apply(event);
            let matched_signatures = event_matches.for_event(line.hit.events.start + index);
            self.process_event(line, event, EventRecord { matched_signatures, ..record });

            if line.is_in_window {
                let step = self.compactor.place().step;
                self.log.event_log.record(event, self.current_process(), step, line.position, self.event_limits);
            }
        }
    }

    /// Records a hit for each signature that matches a line, unless it also matches the error text of a vote.
    #[inline(always)]
    fn add_signature_hits(&mut self, line: &CurrentLine<'_>, vote_error: Option<&str>) {
        let CurrentLine { hit, position, text, .. } = *line;
        for &index in &hit.signatures {
            let signature = &self.table.signatures[index as usize];
            if vote_error.is_some_and(|error| matches_text(signature, error.as_bytes())) {
                continue;
            }

            let captures = || match text.len() {
                ..=MAX_LINE_BYTES => CaptureSource::Deferred(PendingCaptures::Signature(index)),
                _ => CaptureSource::Ready(line_captures(signature, text)),
            };
            self.add_hit(signature.match_id, position.file, position.line, position.time, text, captures);
        }
    }

    /// Removes the bursts of clock steps if the log is in newest-first order, where time goes backward without any
    /// clock change.
    pub(crate) fn discard_clock_steps_if_reversed(&mut self) {
        let table = self.table;
        let steps = table.events_by_kind.get("clock-step").filter(|_| self.log.is_reversed());
        for &index in steps.into_iter().flatten() {
            self.log.bursts.remove(&table.events[index].match_id);
        }
    }

    /// Passes an event to everything that follows the state of the log, and records its hits.
    fn process_event(&mut self, line: &CurrentLine<'_>, event: &Event, record: EventRecord<'_>) {
        let CurrentLine { position, text, is_in_window, .. } = *line;
        self.update_processes(line, event, record);
        self.compactor.observe(event, position, &mut self.log, self.event_limits.events);

        let step = self.compactor.place().step;
        let process_index = self.current_process();
        let phase = self.log.current_phase();
        if let Some(process) = self.log.processes.last() {
            self.log.membership.observe(event, position, process, step);
            self.log.quorum.observe(event, EventSource { position, text, phase, process, is_in_window });
        }
        self.log.event_log.record_anchor(event, position.time, step);
        self.log.facts.observe(event);
        self.log.refusals.observe(event, position, text);
        self.update_latest_lines(line, event, phase);

        let event_line = identity::EventLine {
            file: position.file,
            line: position.line,
            time: position.time,
            previous_time: self.times.previous_time,
            text: record.text,
            inner: record.inner,
        };
        self.log.identity.observe(event, &event_line);

        if is_in_window && is_history_line(event, self.log.processes.last()) {
            let line = EvidenceLine::new(position, text);
            self.log.history_lines.push(HistoryLine { process: process_index, line, step });
        }
        self.track_faults(line, event);
        if is_in_window {
            self.add_event_hits(line, event, record);
        }

        if let Event::IstReceiver { address, .. } = event {
            self.add_advertised_host(address, EvidenceLine::new(position, text));
        }
    }

    /// Begins a new server process if the event shows one, and otherwise passes the event to the current process.
    #[inline(always)]
    fn update_processes(&mut self, line: &CurrentLine<'_>, event: &Event, record: EventRecord<'_>) {
        let CurrentLine { position, text, .. } = *line;
        if let Some(sign) = AbsenceSign::of(event) {
            lifecycle::record_absence(&mut self.log, sign, EvidenceLine::new(position, text), self.times.previous_time);
        }
        lifecycle::resume_earlier_server(&mut self.log, event);

        if matches!(event, Event::ServerStart { .. }) {
            self.start_process(line, event, record);
        } else if matches!(event, Event::ArbitratorStart { .. }) {
            lifecycle::restart_arbitrator(&mut self.log);
        } else if matches!(event, Event::ProviderLoad { .. }) && lifecycle::lacks_start_lines(&self.log) {
            lifecycle::restart_without_start_line(&mut self.log, event, position);
        } else if let Some(process) = self.log.processes.last_mut() {
            process.observe(event, position);
        }
    }

    /// Remembers the latest primary view, successful start and connection attempt.
    #[inline(always)]
    fn update_latest_lines(&mut self, line: &CurrentLine<'_>, event: &Event, phase: Phase) {
        let evidence = || EvidenceLine::new(line.position, line.text);
        match event {
            Event::GcommView { status: ViewStatus::Primary, .. } => self.log.last_primary_view = Some(evidence()),
            Event::Synchronized if let Some(start) = self.log.processes.last().and_then(|process| process.started) => {
                let process = self.current_process();
                let facts = self.log.facts.clone();
                self.log.good_start = Some(Box::new(GoodStart { process, line: start, facts }));
            }
            Event::Connecting { .. } => self.log.last_connection_attempt = Some((phase, evidence())),
            Event::GroupMismatch { .. } => {
                self.log.last_connection_attempt.get_or_insert_with(|| (phase, evidence()));
            }
            _ => {}
        }
    }

    /// Passes an event to the trackers that also need the lines outside the time window, and records the faults that
    /// they infer within it.
    #[inline(always)]
    fn track_faults(&mut self, line: &CurrentLine<'_>, event: &Event) {
        let replica_fault = self.replica.observe(event, line.position, line.text);
        self.log.replica_resumed = self.replica.resumed;
        let blocked_host = self.blocked_hosts.observe(event, line.position.time.map(|time| time.time));
        let lost_gcache = self.gcache.observe(event);
        if !line.is_in_window {
            return;
        }

        if let Some(inferred) = replica_fault.or(blocked_host) {
            self.match_event_at(line, &inferred);
        }
        if let Some(seqno) = lost_gcache {
            self.match_event_at(line, &Event::GcacheLost { seqno });
        }
    }

    /// Records the hits of an event within the time window, and those of the events that follow from it.
    #[inline(always)]
    fn add_event_hits(&mut self, line: &CurrentLine<'_>, event: &Event, record: EventRecord<'_>) {
        let CurrentLine { hit, position, text, .. } = *line;
        for &signature in record.matched_signatures {
            self.add_event(signature, event, position, text);
        }

        if let Some(inferred) = detect_duplicate_name(event) {
            let (offset, member) = record.line_of_duplicate(&inferred).unwrap_or((0, text));
            let number = record.inner.get(offset).map_or(hit.number + offset as u64, |origin| origin.raw_line);
            self.match_event(position.file, &HitLine { number, ..hit.clone() }, &inferred, position.time, member);
        }
        if let Some(inferred) = detect_history_mismatch(event) {
            self.match_event_at(line, &inferred);
        }

        if let Some(outcome) = self.vote_outcome.observe(event, position.time, text) {
            self.match_event_at(line, &outcome);
        }
        if let Some(inferred) = self.votes.detect_split(event) {
            self.match_event_at(line, &inferred);
        }
    }

    /// Records the host of an IST receiver address, and forgets the oldest host if there are too many.
    fn add_advertised_host(&mut self, address: &str, line: EvidenceLine) {
        let hosts = &mut self.log.advertised_hosts;
        hosts.insert(id::host_of(address).to_owned(), line);

        if hosts.len() > MAX_ADDRESSES {
            let place = |evidence: &EvidenceLine| (evidence.position.file, evidence.position.line);
            let oldest = hosts.values().map(place).min();
            hosts.retain(|_, evidence| Some(place(evidence)) != oldest);
        }
    }

    /// Ends the current server process at a start line, reports an unclean end as an event, and begins the next
    /// process.
    fn start_process(&mut self, line: &CurrentLine<'_>, event: &Event, record: EventRecord<'_>) {
        let CurrentLine { hit, position, text, is_in_window } = *line;
        // A start line that is older than the lines above it is out of order, so it does not prove that the previous
        // process ended.
        let is_in_order = self.times.seconds_back <= 0;
        let ending = lifecycle::end_previous_process(&mut self.log, position, is_in_order);

        if is_in_window
            && ending == Some(ProcessEnding::Killed)
            && let Some(last) = self.log.processes.last()
        {
            let killed_at = last.ended.and_then(|end| end.time).or(self.times.previous_time).or(position.time);
            self.match_event(position.file, hit, &last.end_event(ProcessEnding::Killed), killed_at, text);
        }
        if is_in_window
            && is_in_order
            && lifecycle::is_restart_loop(&self.log, position.time)
            && let Some(last) = self.log.processes.last()
        {
            self.match_event_at(line, &last.end_event(ProcessEnding::Unknown));
        }

        let rest = record.text.get(record.first_line_len..).unwrap_or_default();
        lifecycle::begin_process(&mut self.log, event, position, rest);
        if self.script_server == ScriptServer::Temporary
            && let Some(process) = self.log.processes.last_mut()
        {
            process.setup = Some(SetupRun::Temporary);
        }
    }

    /// Returns the index of the current server process, counted from the start of the log.
    fn current_process(&self) -> usize {
        self.log.process_count() - 1
    }

    /// Records that a source has accepted a GTID position that it had refused. Call it once, at the end of the log.
    pub(crate) fn add_accepted_replica_retry(&mut self) {
        let Some((event, lines)) = self.replica.accepted_retry() else { return };
        for EvidenceLine { position, text } in lines {
            self.add_inferred_event(&event, (position.file, position.line), position.time, &text);
        }
    }

    /// Records an event that was inferred by comparing logs, unless it is outside the time window. `position` is the
    /// file index and line number of the line to cite.
    pub(crate) fn add_inferred_event(
        &mut self,
        event: &Event,
        position: (usize, u64),
        time: Option<Timestamp>,
        text: &[u8],
    ) {
        let line = HitLine {
            number: position.1,
            range: 0..0,
            timestamp: time,
            level: None,
            signatures: SmallVec::new(),
            events: 0..0,
        };
        if self.log.window.admits(time) {
            self.match_event(position.0, &line, event, time, text);
        }
    }

    /// Records a state that lasts from `first_line` to the last line of the log as one burst, however long that is.
    pub(crate) fn add_lasting_event(&mut self, event: &Event, first_line: Option<&EvidenceLine>) {
        if let Some(EvidenceLine { position, text }) = first_line {
            self.add_inferred_event(event, (position.file, position.line), position.time, text);
            self.max_burst_gap_seconds = i64::MAX;
        }
        if let Some((file, line, text)) = self.log.last_line.clone() {
            self.add_inferred_event(event, (file, line), self.log.last_time, &text);
        }
        self.max_burst_gap_seconds = MAX_BURST_GAP_SECONDS;
    }

    /// Records an inferred event with the position, time and text of `line`.
    fn match_event_at(&mut self, line: &CurrentLine<'_>, event: &Event) {
        self.match_event(line.position.file, line.hit, event, line.position.time, line.text);
    }

    /// Records an inferred event under every match ID whose event signature it matches.
    fn match_event(&mut self, file: usize, line: &HitLine, event: &Event, time: Option<Timestamp>, text: &[u8]) {
        let table = self.table;
        let Some(indexes) = table.events_by_kind.get(event.kind()) else { return };
        for &index in indexes.iter().filter(|index| event_matches(&table.events[**index], event, line.level)) {
            self.add_event(
                EventSignatureRef::new(table, index),
                event,
                LinePosition { file, line: line.number, time },
                text,
            );
        }
    }

    /// Records a hit for an event that matches the given event signature.
    fn add_event(
        &mut self,
        EventSignatureRef { index, match_id }: EventSignatureRef,
        event: &Event,
        position: LinePosition,
        text: &[u8],
    ) {
        let table = self.table;
        self.add_hit(match_id, position.file, position.line, position.time, text, || match text.len() {
            _ if event.field_names().is_empty() => CaptureSource::None,
            ..=MAX_LINE_BYTES => CaptureSource::Deferred(PendingCaptures::Event(index, Box::new(event.clone()))),
            _ => CaptureSource::Ready(event_captures(&table.events[index as usize], event)),
        });
    }

    fn add_hit(
        &mut self,
        match_id: MatchId,
        file: usize,
        line: u64,
        time: Option<Timestamp>,
        text: &[u8],
        captures: impl FnOnce() -> CaptureSource,
    ) {
        let phase = self.log.current_phase();
        let awaits_primary = self.log.processes.last().is_some_and(|last| last.availability.awaits_first_primary);
        if awaits_primary && self.table.rule(match_id).is_some_and(|compiled| compiled.rule.members_only) {
            return;
        }

        let hit = BorrowedHit { file, line, time, text: &text[..text.len().min(MAX_LINE_BYTES)] };
        let bursts = self.log.bursts.entry(match_id).or_insert_with(|| {
            self.log.facts.observe_signs(hit.text);
            CopyOnWrite::Owned(Box::new(empty_bursts(self.table, match_id, self.log.retention)))
        });
        let is_cause = bursts.policy.is_cause;
        if is_cause && bursts.list.is_empty() {
            self.compactor.begin_epoch();
        }

        let at = time.map(|time| time.utc_or_local());
        bursts.add(phase, Some(self.compactor.place()), hit, at, self.max_burst_gap_seconds, captures);
        self.times.record_undated(&self.log, match_id, line, text, is_cause);
    }

    /// Counts an error or warning that no rule or event matched, grouped by message template.
    fn add_unexplained(&mut self, file: usize, line: &HitLine, time: Option<Timestamp>, text: &[u8]) {
        let message = parse_line_prefix(text).map_or(text, |prefix| prefix.message);
        let level = if line.level == Some(Level::Error) { Level::Error } else { Level::Warning };
        let position = LinePosition { file, line: line.number, time };
        self.log.unexplained.add(level, template(message), position, &text[..text.len().min(MAX_LINE_BYTES)]);
    }
}

/// Creates an empty burst list whose retention policy follows from the rule of `match_id`.
#[cold]
pub(crate) fn empty_bursts(table: &RuleTable, match_id: MatchId, factor: RetentionFactor) -> Bursts {
    let policy = table.rule(match_id).map(|compiled| RetentionPolicy {
        is_cause: compiled.rule.role == Role::Cause,
        threshold: compiled.threshold,
        keep_samples: matches!(compiled.rule.role, Role::Cause | Role::Symptom),
        keep_captures: true,
        needs_events: compiled.rule.severity >= Severity::Error || compiled.rule.transfer,
        factor,
    });
    Bursts::new(policy.unwrap_or(RetentionPolicy { factor, ..RetentionPolicy::default() }))
}

/// Extracts all deferred captures and orders the bursts. More blocks can be added afterward.
pub fn extract_captures(summarizers: &mut [Summarizer<'_>]) {
    summarizers.iter_mut().for_each(|summarizer| capture::extract_pending(summarizer.table, &mut summarizer.log));
}
