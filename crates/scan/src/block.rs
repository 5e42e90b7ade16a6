//! Scans one block of decoded text and returns its matching lines and parsed events. This step can run in parallel.
//!
//! It depends only on the block. The results are the same for any block size, provided that blocks end at record
//! boundaries.

use std::ops::Range;
use std::sync::LazyLock;

use galera_rca_log::damage::{DamageDetector, has_shape_of_record};
use galera_rca_log::decode::Block;
use galera_rca_log::format::LineOrigin;
use galera_rca_log::format::heading::Heading;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::line_prefix::{Level, Producer, parse_line_prefix};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::trigger::{FixedForm, TRIGGERS};
use galera_rca_log::parse::{exit, syscall, tls};
use galera_rca_log::quotation::Quotations;
use galera_rca_rules::grams::LiteralHit;
use memchr::memmem::Finder;
use smallvec::SmallVec;

pub use super::event_matcher::EventSignatureRef;
use super::event_matcher::{EventMatcher, EventSignatureRefs};
use super::line::{LazyLine, is_only_quoted, line_around, line_end};
use super::memo::MemoCache;
use super::scanner::{LiteralTarget, Scanner};

/// Maximum number of lines searched backward or forward for the rest of a multi-line record.
const MAX_RECORD_LINES: usize = 400;
/// Maximum number of bytes searched for the rest of a multi-line record.
const MAX_RECORD_BYTES: usize = 64 << 10;

/// A line that matched a signature or an event, or an error or warning that matched nothing.
#[derive(Clone, Debug, PartialEq)]
pub struct HitLine {
    /// 1-based line number in the input file.
    pub number: u64,
    /// Byte range of the line in the block's text, without the newline.
    pub range: Range<usize>,
    /// The line's own timestamp, or else one inherited from its record or its envelope.
    pub timestamp: Option<Timestamp>,
    /// The line's log level. Continuation lines have none.
    pub level: Option<Level>,
    /// Indexes of the matching signatures in the rule table.
    pub signatures: SmallVec<u32, 4>,
    /// Range of the line's events in [`ScannedBlock::events`]: first the event of its message, then TLS failures, exit
    /// codes and errnos.
    pub events: Range<usize>,
}

/// A line that is no message of the server, or cannot be read as one.
#[derive(Clone, Debug, PartialEq)]
pub struct OtherLine {
    /// 1-based line number in the input file.
    pub number: u64,
    /// The number of lines before it in the block.
    pub index: usize,
    /// Byte range of the line in the block's text, without the newline.
    pub range: Range<usize>,
    /// Whether it begins as a record does.
    pub has_prefix: bool,
}

/// The result of scanning one block.
#[derive(Debug, Default)]
pub struct ScannedBlock {
    pub block: Block,
    pub hits: Vec<HitLine>,
    /// The events of all matching lines.
    pub events: Vec<Event>,
    /// The event signatures that each event matches.
    pub event_matches: EventMatches,
    /// Signature index and line count for the count-only signatures, whose lines are not kept.
    pub count_only_hits: Vec<(u32, u64)>,
    /// The lines that were [not understood](galera_rca_log::damage).
    pub unread: Vec<OtherLine>,
    /// The prompts and the other [`Heading`]s.
    pub headings: Vec<OtherLine>,
    /// Number of lines in the block.
    pub lines: u64,
    /// Number of lines with a database log prefix at the start of an input. Always 0 for later blocks.
    pub prefixed_lines: u64,
    /// The first timestamp. Set only for the first block of an input.
    pub first_timestamp: Option<Timestamp>,
    pub last_timestamp: Option<Timestamp>,
}

impl ScannedBlock {
    /// Returns the indexes of the matching signatures: once per kept line, followed by each count-only signature once.
    pub fn matched_signatures(&self) -> impl Iterator<Item = u32> {
        let kept = self.hits.iter().flat_map(|hit| hit.signatures.iter().copied());
        kept.chain(self.count_only_hits.iter().map(|(signature, _)| *signature))
    }
}

/// The event signatures that each event of a block matches.
#[derive(Debug, Default)]
pub struct EventMatches {
    signatures: Vec<EventSignatureRef>,
    /// For each event, its range in `signatures`.
    ranges: Vec<Range<usize>>,
}

impl EventMatches {
    #[inline(always)]
    fn push(&mut self, signatures: &[EventSignatureRef]) {
        self.ranges.push(self.signatures.len()..self.signatures.len() + signatures.len());
        self.signatures.extend(signatures.iter().copied());
    }

    /// Returns the signatures that the event with this index matches.
    pub fn for_event(&self, event: usize) -> &[EventSignatureRef] {
        &self.signatures[self.ranges[event].clone()]
    }
}

/// Buffers and caches that a worker reuses for each block. Use an instance with only one scanner, because the caches
/// depend on its rule table.
#[derive(Debug, Default)]
pub struct ScanScratch {
    literals: Vec<LiteralHit>,
    count_only: CountOnlyCounter,
    /// Parsed events with their signatures, keyed by trigger, level and message.
    event_cache: MemoCache<Option<(Event, EventSignatureRefs)>>,
    event_matcher: EventMatcher,
}

impl Scanner {
    /// Scans `text` as a single block with fresh buffers. Intended for short texts, not for whole logs.
    pub fn scan_text(&self, text: Vec<u8>) -> ScannedBlock {
        self.scan(Block { text, first_line: 1, ..Block::default() }, &mut ScanScratch::default())
    }

    /// Finds the matching lines and events of a block.
    pub fn scan(&self, block: Block, scratch: &mut ScanScratch) -> ScannedBlock {
        self.scan_into(block, scratch, ScannedBlock::default())
    }

    /// Works like `Scanner::scan`, but reuses the allocations of an earlier result.
    pub fn scan_into(&self, block: Block, scratch: &mut ScanScratch, recycled: ScannedBlock) -> ScannedBlock {
        let mut literals = std::mem::take(&mut scratch.literals);
        self.literals.find_all(&block.text, &mut literals);
        let mut scan = BlockScan::new(self, &block, scratch, recycled);
        let (mut candidates, mut remaining) = (LineCandidates::default(), literals.as_slice());
        while scan.lines.advance() {
            while let [literal, rest @ ..] = remaining
                && literal.offset as usize <= scan.lines.line.end
            {
                remaining = rest;
                scan.add_literal(*literal, &mut candidates);
            }
            scan.finish_line(&mut candidates);
        }
        let BlockScan { lines, hits, events, event_matches, unread, headings, .. } = scan;
        let (prefixed_lines, first_timestamp, last_timestamp) = lines.prefix_count_and_time_range();
        let lines = lines.count as u64;
        let count_only_hits = scratch.count_only.take();
        scratch.literals = literals;
        ScannedBlock {
            hits,
            events,
            event_matches,
            count_only_hits,
            unread,
            headings,
            lines,
            prefixed_lines,
            first_timestamp,
            last_timestamp,
            block,
        }
    }
}

/// The state of a scan that is in progress.
struct BlockScan<'a> {
    scanner: &'a Scanner,
    lines: LineCursor<'a>,
    scratch: &'a mut ScanScratch,
    hits: Vec<HitLine>,
    events: Vec<Event>,
    event_matches: EventMatches,
    damage: DamageDetector,
    unread: Vec<OtherLine>,
    headings: Vec<OtherLine>,
}

impl<'a> BlockScan<'a> {
    fn new(scanner: &'a Scanner, block: &'a Block, scratch: &'a mut ScanScratch, recycled: ScannedBlock) -> Self {
        let ScannedBlock { mut hits, mut events, mut event_matches, .. } = recycled;
        hits.clear();
        events.clear();
        event_matches.signatures.clear();
        event_matches.ranges.clear();
        if scratch.count_only.slots.is_empty() {
            scratch.count_only.slots = vec![0; scanner.table.signatures.len()];
        }
        let (damage, unread, headings) = Default::default();
        Self { scanner, lines: LineCursor::new(block), scratch, hits, events, event_matches, damage, unread, headings }
    }

    /// Records a literal found in the current line.
    #[inline(always)]
    fn add_literal(&mut self, literal: LiteralHit, candidates: &mut LineCandidates) {
        let lowest = |current: Option<u32>, index: u32| Some(index.min(current.unwrap_or(index)));
        match self.scanner.target(literal) {
            LiteralTarget::CountOnly(index) => {
                candidates.is_explained = true;
                return self.scratch.count_only.count(index, self.lines.line.end);
            }
            LiteralTarget::Level => return candidates.has_level_marker = true,
            LiteralTarget::Signature(index) => candidates.add_signature(index),
            LiteralTarget::Trigger(index) => candidates.add_trigger(literal.offset, index),
            LiteralTarget::Tls(index) => candidates.tls_pattern = lowest(candidates.tls_pattern, index),
            LiteralTarget::Exit(index) => candidates.exit_pattern = lowest(candidates.exit_pattern, index),
            LiteralTarget::Errno => candidates.has_errno_marker = true,
        }
        candidates.needs_evaluation = true;
    }

    /// Evaluates the current line if necessary, and resets `candidates`. Most lines with a literal only need to be
    /// counted.
    #[inline(always)]
    fn finish_line(&mut self, candidates: &mut LineCandidates) {
        if candidates.needs_evaluation || !candidates.is_explained {
            if !has_shape_of_record(self.lines.text()) {
                self.examine_other_line();
            } else if self.damage.is_cut(self.lines.text()) {
                self.add_unread_line();
            }
            candidates.has_level_marker = candidates.has_level_marker || self.lines.has_warning();
            if candidates.needs_evaluation || candidates.has_level_marker {
                self.evaluate_line(candidates);
                candidates.clear();
            }
        }
        (candidates.has_level_marker, candidates.is_explained) = (false, false);
    }

    /// Records the current line, which does not begin as the server's records do, if it is a heading or was not understood.
    #[inline(never)]
    fn examine_other_line(&mut self) {
        let text = self.lines.text();
        if Heading::parse(text).is_some() {
            self.headings.push(self.lines.to_other_line());
        } else if self.damage.is_unread(self.lines.count - 1, self.lines.previous_text(), text)
            && !is_shell_trace(text)
            && !Quotations::find(text).is_whole_line()
        {
            self.add_unread_line();
        }
    }

    fn add_unread_line(&mut self) {
        if self.unread.last().is_none_or(|last| last.range != self.lines.line) {
            self.unread.push(self.lines.to_other_line());
        }
    }

    /// Confirms the candidate signatures, parses events, and records the current line if it is a hit.
    #[inline(never)]
    fn evaluate_line(&mut self, candidates: &LineCandidates) {
        let range = self.lines.line.clone();
        let mut line = LazyLine::new(&self.lines.block.text[range.clone()]);
        let quotations = Quotations::find(line.text);
        if is_shell_trace(line.text) || quotations.is_whole_line() {
            return;
        }
        let mut signatures: SmallVec<u32, 4> = SmallVec::new();
        let mut explained = candidates.is_explained;
        for &signature in &candidates.signatures {
            let index = signature as usize;
            if !self.scanner.signature_matches(index, &mut line)
                || is_only_quoted(&self.scanner.table.signatures[index], &quotations)
            {
                continue;
            }
            explained = true;
            if self.scanner.table.signatures[index].is_count_only {
                self.scratch.count_only.count(signature, range.end);
            } else {
                signatures.push(signature);
            }
        }
        let first_event = self.events.len();
        let parsed_trigger = self.add_event(&candidates.triggers, &quotations, &mut line);
        if self.has_altered_message(&candidates.triggers, parsed_trigger, &quotations) {
            self.add_unread_line();
        }
        // TLS errors, errnos and exit codes are found anywhere in a line, so their parsers must not see quotations.
        let unquoted_text;
        let is_explained = explained || self.events.len() > first_event;
        let has_failure_marker = candidates.tls_pattern.is_some() || candidates.exit_pattern.is_some();
        if !quotations.is_empty() && (has_failure_marker || candidates.may_have_errno(&mut line, is_explained)) {
            unquoted_text = quotations.unquoted_text();
            line = LazyLine::new(&unquoted_text);
        }
        if let Some(pattern) = candidates.tls_pattern {
            // A signature that only reports a failed start or handshake does not explain the TLS reason that follows it
            // on the line.
            let lacks_reason = !signatures.is_empty()
                && signatures.iter().all(|&signature| self.scanner.is_generic_failure(signature));
            let is_explained = (explained && !lacks_reason) || self.events.len() > first_event;
            self.events.extend(tls::parse_failure(line.searchable_text(), pattern as usize, is_explained));
        }
        // Every member logs the error text of each voter, so an exit code or errno in a vote describes another machine.
        if !matches!(self.events.get(first_event), Some(Event::Vote { .. })) {
            self.add_exit_and_errno_events(candidates, &mut line, explained || self.events.len() > first_event);
        }
        let events = first_event..self.events.len();
        let must_explain =
            candidates.has_level_marker && !explained && events.is_empty() && is_error_or_warning(&mut line);
        if signatures.is_empty() && events.is_empty() && !must_explain {
            return;
        }
        for event in &self.events[self.event_matches.ranges.len()..] {
            self.event_matches.push(&self.scratch.event_matcher.matching_signatures(
                &self.scanner.table,
                event,
                line.level(),
            ));
        }
        let (number, envelope_time) = self.lines.number_and_envelope_time();
        let printed = line.prefix().and_then(|prefix| prefix.timestamp);
        // The line of another program continues no record. Its time is preferred if it is in the form of the server's.
        let is_of_host = line.prefix().is_some_and(|prefix| prefix.producer == Producer::Host);
        let own_time = printed.or(envelope_time.filter(|time| is_of_host && time.offset.is_none()));
        let timestamp = own_time.or_else(|| self.lines.inherited_timestamp(range.start, envelope_time));
        self.lines.last_hit = Some((range.start, timestamp));
        self.hits.push(HitLine { number, range, timestamp, level: line.level(), signatures, events });
    }

    /// Parses the current line with each trigger in turn. A line holds one message, so the first event found is the
    /// only one. Returns the index of its trigger.
    fn add_event(
        &mut self,
        triggers: &[(u32, u32)],
        quotations: &Quotations<'_>,
        line: &mut LazyLine<'_>,
    ) -> Option<u32> {
        let (text, line_text, Range { start, end }) = (&self.lines.block.text, line.text, self.lines.line.clone());
        for &(at, index) in triggers {
            if quotations.contains((at as usize).saturating_sub(start)) {
                continue;
            }
            let trigger = &TRIGGERS[index as usize];
            let message = match line.prefix() {
                Some(prefix) if prefix.producer == Producer::SstScript => prefix.message,
                Some(prefix) => &text[start + offset_in(line_text, prefix.message)..record_end(text, end)],
                None if trigger.matches_any_line => &text[start..record_end(text, end)],
                None => continue,
            };
            let level = line.level();
            let ScanScratch { event_cache, event_matcher, .. } = &mut *self.scratch;
            let with_signatures = |event| {
                let signatures = event_matcher.matching_signatures(&self.scanner.table, &event, level);
                (event, signatures)
            };
            let cache_key = index << 8 | level.map_or(0xff, |level| level as u32);
            if let Some((event, signatures)) =
                event_cache.get_or_compute(cache_key, message, || (trigger.parse)(message).map(with_signatures))
            {
                self.event_matches.push(&signatures);
                self.events.push(event);
                return Some(index);
            }
        }
        None
    }

    /// Returns whether one of the `triggers` of the current line belongs to a message of a fixed form that it does not have.
    fn has_altered_message(&self, triggers: &[(u32, u32)], parsed: Option<u32>, quotations: &Quotations<'_>) -> bool {
        let (text, Range { start, end }) = (&self.lines.block.text, self.lines.line.clone());
        let record = || &text[start..record_end(text, end)];
        triggers.iter().any(|&(at, index)| {
            let Some(form) = TRIGGERS[index as usize].form else { return false };
            // Other messages quote a view.
            let is_parsed = parsed == Some(index) || (parsed.is_some() && matches!(form, FixedForm::Lines(_)));
            form.is_violated_by(self.lines.text(), record, is_parsed)
                && !quotations.contains((at as usize).saturating_sub(start))
        })
    }

    /// Adds events for an exit code or an errno, which can appear in any line. They are dropped unless a rule matches
    /// them.
    fn add_exit_and_errno_events(&mut self, candidates: &LineCandidates, line: &mut LazyLine<'_>, is_explained: bool) {
        let text = line.searchable_text();
        if let Some(event) = candidates.exit_pattern.and_then(|pattern| exit::parse_exit(text, pattern as usize))
            && self.scanner.has_matching_rule(&event, line)
        {
            self.events.push(event);
        }
        if candidates.may_have_errno(line, is_explained)
            && let Some(event) = syscall::parse_failure(text, line.prefix(), is_explained)
            && self.scanner.has_matching_rule(&event, line)
        {
            self.events.push(event);
        }
    }
}

/// Returns whether two timestamps could be the same instant in different time zones. Zone offsets are multiples of 15
/// minutes.
fn is_same_instant_in_any_zone(left: Timestamp, right: Timestamp) -> bool {
    const QUARTER_HOUR_SECONDS: i64 = 15 * 60;
    const TOLERANCE_SECONDS: i64 = 5;
    let remainder = (left.time - right.time).num_seconds().rem_euclid(QUARTER_HOUR_SECONDS);
    remainder <= TOLERANCE_SECONDS || remainder >= QUARTER_HOUR_SECONDS - TOLERANCE_SECONDS
}

/// Returns whether the line is `set -x` output of a script. A line like `+ grep 'some message' log` only quotes a
/// message, so it neither matches a rule nor is a lead.
pub fn is_shell_trace(line: &[u8]) -> bool {
    let pluses = line.iter().take_while(|byte| **byte == b'+').count();
    pluses > 0 && line.get(pluses) == Some(&b' ')
}

fn is_error_or_warning(line: &mut LazyLine<'_>) -> bool {
    matches!(line.level(), Some(Level::Error | Level::Warning))
}

/// Returns the byte offset of the subslice `part` in `line`. It cannot be derived from the lengths, because prefix
/// parsing may trim the end of the message.
fn offset_in(line: &[u8], part: &[u8]) -> usize {
    line.subslice_range(part).map_or(0, |range| range.start)
}

/// Returns the end offset of the record that contains the line ending at `line_end`, which is just before the next
/// record begins.
fn record_end(text: &[u8], line_end: usize) -> usize {
    let limit = text.len().min(line_end.saturating_add(MAX_RECORD_BYTES));
    let mut end = line_end;
    for _ in 0..MAX_RECORD_LINES {
        if end + 1 >= limit || begins_record(&text[end + 1..limit]) {
            break;
        }
        end = match memchr::memchr(b'\n', &text[end + 1..limit]) {
            Some(newline) => end + 1 + newline,
            None if limit == text.len() => limit,
            // A line that the limit cuts would give a parser only the start of a value.
            None => break,
        };
    }
    end
}

/// Returns whether the line starts a record. This approximates `parse_line_prefix` cheaply: continuation lines start with a
/// tab, a space, a brace or a word.
fn begins_record(line: &[u8]) -> bool {
    // A copy from a web page has lost the tab before a member of a view, such as `7c20e9b1,0` or `7c20e9b1-8a10,0`.
    let is_view_member = matches!(line.get(8..14).or(line.get(8..9)), Some([b',', ..] | [b'-', _, _, _, _, b',']));
    (line.first().is_some_and(u8::is_ascii_digit) && !is_view_member) || line.starts_with(b"WSREP_SST: ")
}

/// Counts the lines of a block that match count-only signatures.
#[derive(Debug, Default)]
struct CountOnlyCounter {
    /// For each signature, its 1-based position in `counts`, or 0 if it has not matched.
    slots: Vec<u32>,
    /// Signature index, line count and end offset of the last counted line. The offset ensures that a line is counted
    /// only once.
    counts: Vec<(u32, u64, usize)>,
}

impl CountOnlyCounter {
    #[inline(always)]
    fn count(&mut self, signature: u32, line_end: usize) {
        let slot = &mut self.slots[signature as usize];
        if *slot == 0 {
            self.counts.push((signature, 0, 0));
            *slot = self.counts.len() as u32;
        }
        let (_, lines, last) = &mut self.counts[*slot as usize - 1];
        *lines += u64::from(std::mem::replace(last, line_end) != line_end);
    }

    /// Returns the counts sorted by signature, and resets the counter for the next block.
    fn take(&mut self) -> Vec<(u32, u64)> {
        let mut counts: Vec<_> = self.counts.drain(..).map(|(signature, lines, _)| (signature, lines)).collect();
        for (signature, _) in &counts {
            self.slots[*signature as usize] = 0;
        }
        counts.sort_unstable();
        counts
    }
}

/// The possible matches of one line, based on the literals found in it.
#[derive(Debug, Default)]
struct LineCandidates {
    /// Signature indexes in rule order, regardless of their position in the line.
    signatures: Vec<u32>,
    /// Pairs of byte offset and trigger index, in line order.
    triggers: Vec<(u32, u32)>,
    /// The lowest index among the TLS failure patterns found.
    tls_pattern: Option<u32>,
    /// The lowest index among the exit code patterns found.
    exit_pattern: Option<u32>,
    has_errno_marker: bool,
    /// At least one of the fields above is set.
    needs_evaluation: bool,
    /// The line may be an error or a warning.
    has_level_marker: bool,
    /// A count-only signature matched, so the line is not reported as an unexplained error or warning.
    is_explained: bool,
}

impl LineCandidates {
    /// Returns whether the line must be searched for a failed system call.
    fn may_have_errno(&self, line: &mut LazyLine<'_>, is_explained: bool) -> bool {
        self.has_errno_marker || (self.has_level_marker && (!is_explained || line.level() == Some(Level::Error)))
    }

    fn add_signature(&mut self, index: u32) {
        if let Err(position) = self.signatures.binary_search(&index) {
            self.signatures.insert(position, index);
        }
    }

    fn add_trigger(&mut self, offset: u32, index: u32) {
        if self.triggers.iter().all(|(_, existing)| *existing != index) {
            self.triggers
                .insert(self.triggers.partition_point(|existing| *existing < (offset, index)), (offset, index));
        }
    }

    fn clear(&mut self) {
        self.signatures.clear();
        self.triggers.clear();
        (self.tls_pattern, self.exit_pattern, self.has_errno_marker, self.needs_evaluation) =
            (None, None, false, false);
    }
}

/// Moves forward through the lines of a block and provides their numbers and timestamps.
struct LineCursor<'a> {
    block: &'a Block,
    /// Byte range of the current line.
    line: Range<usize>,
    /// The offset of the line before it.
    previous_start: usize,
    /// 1-based index of the current line in the block.
    count: usize,
    /// Cached offset of the next warning marker, or the length of the text if there is none.
    next_warning: Option<usize>,
    /// Start offset and timestamp of the last matching line.
    last_hit: Option<(usize, Option<Timestamp>)>,
}

impl<'a> LineCursor<'a> {
    fn new(block: &'a Block) -> Self {
        Self { block, line: 0..0, previous_start: 0, count: 0, next_warning: None, last_hit: None }
    }

    /// Moves to the next line. Returns `false` at the end of the block.
    #[inline(always)]
    fn advance(&mut self) -> bool {
        let start = self.line.end + usize::from(self.count > 0);
        if start >= self.block.text.len() {
            return false;
        }
        self.previous_start = self.line.start;
        (self.line, self.count) = (start..line_end(&self.block.text, start), self.count + 1);
        true
    }

    #[inline(always)]
    fn text(&self) -> &'a [u8] {
        &self.block.text[self.line.clone()]
    }

    fn previous_text(&self) -> &'a [u8] {
        &self.block.text[self.previous_start..self.line.start.saturating_sub(1)]
    }

    fn to_other_line(&self) -> OtherLine {
        let (number, has_prefix) = (self.number_and_envelope_time().0, parse_line_prefix(self.text()).is_some());
        OtherLine { number, index: self.count - 1, range: self.line.clone(), has_prefix }
    }

    /// Returns the offset of the first warning marker from `start` on, or else the length of the text.
    fn find_warning(&self, start: usize) -> usize {
        static MARKER: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("[Warning]"));
        MARKER.find(&self.block.text[start..]).map_or(self.block.text.len(), |at| start + at)
    }

    /// Returns whether the current line contains `[Warning]`.
    ///
    /// This marker is not among the scanner's literals, because most lines of a busy server contain it and are already
    /// classified as harmless by another literal.
    #[inline(always)]
    fn has_warning(&mut self) -> bool {
        let Range { start, end } = self.line;
        if self.next_warning < Some(start) {
            self.next_warning = Some(self.find_warning(start));
        }
        self.next_warning < Some(end)
    }

    fn number_and_envelope_time(&self) -> (u64, Option<Timestamp>) {
        match self.block.origins.get(self.count - 1) {
            Some(origin) => (origin.raw_line, origin.envelope_time),
            None => (self.block.first_line + (self.count - 1) as u64, None),
        }
    }

    /// Returns the timestamp for a line that has none: its record's, unless the envelope gives a different instant.
    ///
    /// The record's is preferred because servers print local time and container engines UTC, and one log must not mix
    /// the two.
    fn inherited_timestamp(&self, start: usize, envelope_time: Option<Timestamp>) -> Option<Timestamp> {
        match (self.record_timestamp(start), envelope_time) {
            (Some(record), Some(envelope)) if !is_same_instant_in_any_zone(record, envelope) => Some(envelope),
            (record, envelope) => record.or(envelope),
        }
    }

    /// Returns the timestamp of the record that contains the continuation line at offset `start`, if it is found
    /// nearby.
    fn record_timestamp(&self, start: usize) -> Option<Timestamp> {
        let text = &self.block.text;
        let mut end = start.checked_sub(1)?;
        for _ in 0..MAX_RECORD_LINES {
            let line = line_around(text, end.checked_sub(1)?);
            if let Some((hit_start, timestamp)) = self.last_hit
                && line.start <= hit_start
            {
                return timestamp;
            }
            if let Some(timestamp) = parse_line_prefix(&text[line.clone()]).and_then(|prefix| prefix.timestamp) {
                return Some(timestamp);
            }
            if start - line.start > MAX_RECORD_BYTES {
                return None;
            }
            end = line.start.checked_sub(1)?;
        }
        None
    }

    /// Returns the number of lines with a database log prefix at the start of the input, the first timestamp and the
    /// last timestamp. For later blocks, the first two are 0 and `None`.
    fn prefix_count_and_time_range(&self) -> (u64, Option<Timestamp>, Option<Timestamp>) {
        let text = &self.block.text;
        let envelope_time = |origin: Option<&LineOrigin>| origin.and_then(|origin| origin.envelope_time);
        let last = text
            .rsplit(|byte| *byte == b'\n')
            .take(MAX_RECORD_LINES)
            .find_map(|line| parse_line_prefix(line)?.timestamp);
        let last = last.or(envelope_time(self.block.origins.last()));
        let is_continuation = self.block.server.as_ref().is_none_or(|server| server.index == 0);
        if self.block.first_line > 1 && is_continuation {
            return (0, None, last);
        }
        let prefixes: Vec<_> =
            text.split(|byte| *byte == b'\n').take(MAX_RECORD_LINES).filter_map(parse_line_prefix).collect();
        let first = prefixes.iter().find_map(|prefix| prefix.timestamp).or(envelope_time(self.block.origins.first()));
        // Lines from systemd or the kernel do not show that this is a database log.
        let database_lines = prefixes.iter().filter(|prefix| prefix.producer != Producer::Host).count();
        (database_lines as u64, first, last)
    }
}
