//! Decodes raw lines into the server's own lines, keeping the state that some log formats need from one line to the
//! next.
//!
//! Decoding never fails: a line that does not match the format is passed through.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::calendar::{Calendar, YearTracker};
use super::container::ContainerExit;
use super::envelope::{BYTE_ORDER_MARK, Envelope, StdStream};
use super::heading::{Headings, is_heading};
use super::journal_export::{self, JournalExportItem};
use super::origin::{DecodedLines, OriginTracker, split_lines};
use super::paste::PasteArtifacts;
use super::prefix::CustomPrefix;
use super::servers::{ServerRegistry, SourceNames, is_server_line, is_server_program, record_name};
use super::table::{DecodeMethod, LogFormat};
use super::word_wrap::{self, WordWrap};
use super::{ansible, color, detect, embedded, hard_wrap, json, no_break_space, syslog};
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::server::host_boot;
use crate::parse::timestamp::Timestamp;
use crate::quotation::is_quoting_program;

/// A split line is rejoined up to this length and then emitted as it is, to bound memory use.
const MAX_JOINED_LINE_BYTES: usize = 1 << 20;

/// Docker and containerd split lines at 16 KiB. A shorter fragment without a newline may instead be the last output of
/// a dying process.
const MIN_SPLIT_LINE_BYTES: usize = 16_000;

/// Limits how many program names are remembered as relaying server lines. A real host has only a few.
const MAX_RELAY_PROGRAMS: usize = 32;

/// How many decoded lines are searched backward for the latest timestamp.
const MAX_LOOKBACK_LINES: usize = 100;

/// Returns whether `chunk` has to go through an [`EnvelopeDecoder`] at all.
///
/// A plain log can be used as it is, unless it has color codes, carriage returns, no-break spaces, a byte order mark, or
/// the NUL bytes that a truncation or a power loss leaves.
#[must_use]
pub(crate) fn needs_decoding(chunk: &[u8], format: LogFormat) -> bool {
    // One search for all three bytes lets a clean log skip the separate searches.
    let has_candidate_byte = || memchr::memchr3(b'\r', color::ESCAPE, color::PASTED_ESCAPE[0], chunk).is_some();
    format != LogFormat::Plain
        || chunk.starts_with(BYTE_ORDER_MARK)
        || memchr::memchr(0, chunk).is_some()
        || no_break_space::is_present(chunk)
        || (has_candidate_byte() && (memchr::memchr(b'\r', chunk).is_some() || color::has_codes(chunk)))
}

/// Removes the envelope from each line of one input, chunk by chunk.
///
/// `Nov 24 07:43:17 db1 mariadbd[812]: 2026-11-24  7:43:17 0 [Note] …` becomes `2026-11-24  7:43:17 0 [Note]
/// …`. Lines of other programs keep the program name: `Nov 24 07:43:17 db1 kernel: Out of memory: …` becomes `kernel:
/// Out of memory: …`.
#[derive(Clone, Debug)]
pub struct EnvelopeDecoder {
    source_names: SourceNames,
    years: YearTracker,
    /// The syslog program names under which server lines have appeared, such as a container ID or a wrapper script.
    relay_programs: Vec<Vec<u8>>,
    tracker: OriginTracker,
    /// The unfinished line of stdout and of stderr.
    partial_lines: [Option<LineFragment>; 2],
    journal: journal_export::JournalExportReader,
    /// The width of the latest syslog header. `journalctl` indents the further lines of a message by this much.
    journal_indent: usize,
    /// The line that announces a new boot, until the next entry gives it a time.
    boot_line: Option<LineFragment>,
    /// The boot ID of the latest journal entry of each server, by server index.
    boot_ids: BTreeMap<u16, u128>,
    prefix: CustomPrefix,
    paste: PasteArtifacts,
    /// Whether some lines contain a whole log with escaped newlines.
    has_embedded_logs: bool,
    /// Whether the input is the output of `ansible -o`, in which each line has the log of one host.
    has_one_line_results: bool,
    /// The state of the headings that show whose log follows, such as shell prompts, if the input has any.
    headings: Option<Headings>,
    /// The column at which lines were hard-wrapped, if they were.
    hard_wrap_width: Option<usize>,
    /// If lines were word-wrapped, the wrap width and the previous raw line.
    word_wrap: Option<(WordWrap, Vec<u8>)>,
    /// Whether lines were broken by hand, with a trailing backslash or after a source location.
    has_manual_breaks: bool,
    servers: ServerRegistry,
}

/// Returns the timestamp of the last line of `text` that has one, within the lookback limit.
pub(crate) fn latest_timestamp(text: &[u8]) -> Option<Timestamp> {
    text.rsplit(|byte| *byte == b'\n').take(MAX_LOOKBACK_LINES).find_map(|line| parse_line_prefix(line)?.timestamp)
}

/// The start of a line that was split by a container runtime or by wrapping.
#[derive(Clone, Debug)]
struct LineFragment {
    text: Vec<u8>,
    raw_line: u64,
    envelope_time: Option<Timestamp>,
}

impl EnvelopeDecoder {
    /// Creates a decoder for one input. `calendar` provides the year of syslog timestamps such as `Nov 24 07:43:17`,
    /// unless the input has a server line with a full date.
    #[must_use]
    pub fn new(calendar: Calendar) -> Self {
        Self {
            source_names: SourceNames::default(),
            years: YearTracker::new(calendar),
            relay_programs: Vec::new(),
            tracker: OriginTracker::default(),
            partial_lines: [None, None],
            journal: journal_export::JournalExportReader::default(),
            journal_indent: 0,
            boot_line: None,
            boot_ids: BTreeMap::new(),
            prefix: CustomPrefix::default(),
            paste: PasteArtifacts::default(),
            has_embedded_logs: false,
            has_one_line_results: false,
            headings: None,
            hard_wrap_width: None,
            word_wrap: None,
            has_manual_breaks: false,
            servers: ServerRegistry::default(),
        }
    }

    /// Detects from the first lines how pasting into a ticket, an email or a terminal has altered the input.
    pub(crate) fn detect_paste_artifacts(&mut self, sample: &[u8]) {
        self.paste = PasteArtifacts::detect(sample);
    }

    /// Returns `lines` without color codes and without the artifacts found by [`Self::detect_paste_artifacts`], ready
    /// for format detection.
    #[must_use]
    pub(crate) fn clean_sample(&self, lines: &[u8]) -> Vec<u8> {
        self.paste.strip(lines)
    }

    /// Detects what the format alone does not determine: a custom prefix, wrapped lines, embedded logs and host
    /// headings. `sample` is the output of [`Self::clean_sample`] for the first lines.
    ///
    /// Returns `true` if all lines must be decoded, regardless of [`needs_decoding`].
    pub(crate) fn detect_layout(&mut self, sample: &[u8], format: LogFormat) -> bool {
        self.has_one_line_results |= split_lines(sample).any(|line| ansible::parse(line).is_some());
        if self.has_one_line_results {
            self.headings.get_or_insert_default();
            return true;
        }

        let is_plain = format == LogFormat::Plain;
        self.word_wrap = WordWrap::detect(sample).filter(|_| is_plain).map(|wrap| (wrap, Vec::new()));
        let is_plain = is_plain && self.word_wrap.is_none();
        self.hard_wrap_width = hard_wrap::detect_width(sample).filter(|_| is_plain);
        self.has_manual_breaks = is_plain && self.hard_wrap_width.is_none() && hard_wrap::has_manual_breaks(sample);
        self.prefix = CustomPrefix::detect(sample).filter(|_| format == LogFormat::Prefixed).unwrap_or_default();
        let lines = || split_lines(sample);
        self.has_embedded_logs = matches!(format, LogFormat::Plain | LogFormat::Prefixed)
            && lines().any(|line| embedded::parse(line).is_some());
        // A heading must precede the first server line. Otherwise, the lines above it would belong to no host.
        if self.headings.is_none() && lines().take_while(|line| !is_server_line(line)).any(is_heading) {
            self.headings = Some(Headings::default());
        }
        let is_broken = self.hard_wrap_width.is_some() || self.word_wrap.is_some() || self.has_manual_breaks;
        is_broken || self.has_embedded_logs || self.headings.is_some() || !self.paste.is_empty()
    }

    /// Returns whether words in the raw lines are escaped or wrapped onto other lines.
    #[must_use]
    pub(crate) const fn has_obscured_text(&self) -> bool {
        self.word_wrap.is_some() || self.paste.has_escapes || self.has_one_line_results
    }

    /// Decodes complete raw lines and appends the result to `out`. `first_line` is the number of the first raw line.
    ///
    /// A final line without a newline counts as complete.
    pub fn decode(&mut self, raw: &[u8], first_line: u64, format: LogFormat, out: &mut DecodedLines) {
        if matches!(format.decode_method(), DecodeMethod::JournalExport) {
            self.decode_journal_export(raw, first_line, false, out);
            return;
        }
        self.finish_journal_export(out);
        if self.years.is_at_start()
            && matches!(format.decode_method(), DecodeMethod::SyslogHeader { is_yearless: true, .. })
        {
            let text = if self.paste.is_empty() { Cow::Borrowed(raw) } else { Cow::Owned(self.paste.strip(raw)) };
            self.years.look_ahead(&text);
        }
        self.tracker.line = first_line;
        if let Some(frame) = self.paste.frame {
            for row in frame.lines(raw) {
                self.tracker.advance(row.raw_bytes);
                self.decode_line(&row.text, format, out);
                self.tracker.line += row.raw_lines;
            }
            return;
        }
        let has_nuls = memchr::memchr(0, raw).is_some();
        for mut line in lines_with_newlines(raw) {
            if has_nuls && let Some((unfinished, rest)) = split_at_lost_bytes(line) {
                self.tracker.advance(unfinished.len() as u64);
                self.decode_line(unfinished, format, out);
                line = rest;
            }
            self.tracker.advance(line.len() as u64);
            self.decode_line(line.trim_suffix(b"\n"), format, out);
            self.tracker.line += 1;
        }
    }

    /// Accounts for `bytes` raw bytes that the caller used without decoding (see [`needs_decoding`]), so that later
    /// byte ranges stay correct. Pending lines are flushed to `out` first.
    pub fn skip(&mut self, bytes: u64, out: &mut DecodedLines) {
        self.finish(out);
        self.tracker.skip(bytes);
    }

    /// Flushes partial lines and entries to `out`. Call this at the end of the input.
    pub fn finish(&mut self, out: &mut DecodedLines) {
        self.finish_journal_export(out);
        for part in self.partial_lines.iter_mut().chain([&mut self.boot_line]) {
            if let Some(part) = part.take() {
                self.tracker.emit(&part.text, part.raw_line, part.envelope_time, out);
            }
        }
        if self.tracker.has_unattributed_bytes() {
            let line = self.tracker.line.saturating_sub(1);
            self.tracker.emit(b"", line, None, out);
        }
    }

    /// Returns the host, pod, container and unit names seen so far.
    #[must_use]
    pub const fn source_names(&self) -> &SourceNames {
        &self.source_names
    }

    /// Returns the names of the pods, containers or hosts that run a server, by server index. Tools such as
    /// `docker compose logs` interleave the lines of several servers.
    #[must_use]
    pub(crate) fn server_names(&self) -> &[Vec<u8>] {
        self.servers.names()
    }

    fn decode_line(&mut self, line: &[u8], format: LogFormat, out: &mut DecodedLines) {
        let line = no_break_space::replace(color::strip(strip_bom_and_nuls(line)));
        if self.has_one_line_results
            && let Some((host, output)) = ansible::parse(&line)
        {
            return self.decode_result(host, &ansible::unescape(output), out);
        }
        let line = &*self.paste.strip_line(&line);
        if self.try_join_wrapped(line, out) {
            return;
        }
        let is_file_mark = self.headings.as_mut().is_some_and(|headings| headings.observe(line));
        let heading = self.headings.as_ref().and_then(Headings::current).map(<[u8]>::to_vec);
        // The excerpt of a file may begin in the middle of a record, or have no line that shows a server at all.
        if let Some(name) = heading.as_deref().filter(|_| is_file_mark && format == LogFormat::Plain) {
            self.servers.register(name);
        }
        let embedded = self.has_embedded_logs.then(|| embedded::parse(line)).flatten();
        match (embedded.or_else(|| self.parse_envelope(line, format)), heading) {
            (Some(envelope), None) => self.process_envelope(envelope, self.tracker.line, out),
            (None, None) => self.pass_through(line, format, out),
            (envelope, Some(heading)) => {
                let envelope = envelope.unwrap_or_else(|| Envelope::from_text(line));
                let host = envelope.host.or(Some(Cow::Owned(heading)));
                self.process_envelope(Envelope { host, ..envelope }, self.tracker.line, out);
            }
        }
    }

    /// Decodes the lines of `text`, which a command has printed on `host`, in their own format.
    fn decode_result(&mut self, host: &[u8], text: &[u8], out: &mut DecodedLines) {
        let format = detect(text);
        if self.years.is_at_start() {
            self.years.look_ahead(text);
        }

        // The output of `tail` may begin in the middle of a record.
        let host = Some(Cow::Borrowed(host));
        if let Some(first) = split_lines(text).find(|line| is_server_line(line)) {
            self.servers.resolve(&Envelope { host: host.clone(), ..Envelope::from_text(first) });
        }

        // The name in the inventory also covers hosts that all have the same name in their journals.
        for line in split_lines(text.trim_suffix(b"\n")) {
            let envelope = self.parse_envelope(line, format).unwrap_or_else(|| Envelope::from_text(line));
            self.process_envelope(Envelope { host: host.clone(), ..envelope }, self.tracker.line, out);
        }
    }

    /// Appends `row` to the pending word-wrapped line and returns `true` if it continues that line. Otherwise, emits
    /// the pending line and returns `false`.
    fn try_join_wrapped(&mut self, row: &[u8], out: &mut DecodedLines) -> bool {
        let Some((wrap, previous_row)) = &mut self.word_wrap else { return false };
        let separator = wrap.separator(previous_row, row).filter(|_| !is_heading(row));
        row.clone_into(previous_row);
        let Some(mut part) = self.partial_line(StdStream::Stdout).take() else { return false };
        let Some(separator) = separator.filter(|_| part.text.len() < MAX_JOINED_LINE_BYTES) else {
            self.tracker.emit_previous(&part.text, part.raw_line, part.envelope_time, out);
            return false;
        };
        part.text.extend(separator.iter().chain(row));
        *self.partial_line(StdStream::Stdout) = Some(part);
        true
    }

    /// Emits a line that does not match the format. An exit notice from Docker Compose is attributed to the server that
    /// exited.
    fn pass_through(&mut self, line: &[u8], format: LogFormat, out: &mut DecodedLines) {
        self.emit_boot_line(None, out);
        if matches!(format.decode_method(), DecodeMethod::SyslogHeader { .. }) && host_boot(line).is_some() {
            self.boot_line =
                Some(LineFragment { text: line.to_vec(), raw_line: self.tracker.line, envelope_time: None });
            return;
        }
        let exit = ContainerExit::parse(line).filter(|_| format == LogFormat::ContainerPrefix);
        let server = exit.and_then(|exit| self.servers.resolve_exited(exit));
        // Date an exit notice by the latest line of any server, because the last line of the exited one may be much
        // older.
        let envelope_time = server.and_then(|_| latest_timestamp(&out.text));
        self.tracker.server = server.unwrap_or(self.tracker.server);
        self.tracker.emit(line, self.tracker.line, envelope_time, out);
    }

    fn emit_boot_line(&mut self, time: Option<Timestamp>, out: &mut DecodedLines) {
        if let Some(line) = self.boot_line.take() {
            self.tracker.emit_previous(&line.text, line.raw_line, time, out);
        }
    }

    /// Parses the envelope of `line`. Returns `None` if the line does not match `format`.
    fn parse_envelope<'a>(&mut self, line: &'a [u8], format: LogFormat) -> Option<Envelope<'a>> {
        match format.decode_method() {
            DecodeMethod::PerLine(parse) => parse(line).map(unwrap_nested_json),
            DecodeMethod::NoEnvelope if self.word_wrap.is_some() => {
                Some(Envelope { is_partial: word_wrap::may_be_wrapped(line), ..Envelope::from_text(line) })
            }
            DecodeMethod::NoEnvelope if self.has_manual_breaks => Some(hard_wrap::parse_manual_break(line)),
            DecodeMethod::NoEnvelope => Some(Envelope {
                is_partial: hard_wrap::display_width(line) == self.hard_wrap_width?,
                ..Envelope::from_text(line)
            }),
            DecodeMethod::SyslogHeader { is_journal, .. } => self.parse_syslog(line, is_journal),
            DecodeMethod::CustomPrefix => self.prefix.parse(line),
            DecodeMethod::JournalExport => None,
        }
    }

    fn parse_syslog<'a>(&mut self, line: &'a [u8], is_journal: bool) -> Option<Envelope<'a>> {
        let Some((_, envelope)) = syslog::parse(line) else {
            // `journalctl` indents the further lines of a message by the width of its header.
            let width = Some(self.journal_indent).filter(|width| *width > 0 && is_journal)?;
            let (indent, text) = line.split_at_checked(width)?;
            return indent.iter().all(|byte| *byte == b' ').then(|| Envelope::from_text(text));
        };
        self.journal_indent = line.len() - envelope.text.len();
        // rsyslog writes whole seconds for some forwarded lines, which then look like those of `journalctl`.
        if !is_journal || envelope.text.starts_with(b"#011") {
            return Some(Envelope { text: syslog::unescape(envelope.text), ..envelope });
        }
        Some(envelope)
    }

    /// Records the envelope's names and time, joins its text to any partial line, and emits the line once it is
    /// complete.
    fn process_envelope(&mut self, mut envelope: Envelope<'_>, raw_line: u64, out: &mut DecodedLines) {
        record_name(&mut self.source_names.host, envelope.host.as_deref());
        record_name(&mut self.source_names.pod, envelope.pod.as_deref());
        record_name(&mut self.source_names.container, envelope.container.as_deref());
        record_name(&mut self.source_names.unit, envelope.unit.as_deref());
        if let Some(months) = envelope.yearless_months {
            envelope.timestamp = envelope.timestamp.map(|outer| self.years.apply_year(outer, months, &envelope.text));
        }
        self.tracker.server = self.servers.resolve(&envelope);
        self.emit_boot_line(envelope.timestamp, out);
        // The JSON and export formats of the journal show a new boot only by its ID.
        if let Some(id) = envelope.boot_id
            && self.boot_ids.insert(self.tracker.server, id).is_some_and(|previous| previous != id)
        {
            self.tracker.emit_previous(b"-- Reboot --", raw_line, envelope.timestamp, out);
        }
        let waiting = self.partial_line(envelope.stream).take();
        let part = match waiting {
            Some(part) if part.text.len() < MIN_SPLIT_LINE_BYTES && self.starts_new_line(&envelope.text) => {
                self.tracker.emit_previous(&part.text, part.raw_line, part.envelope_time, out);
                None
            }
            other => other,
        };
        let envelope_time = envelope.timestamp;
        let part = match part {
            Some(mut part) => {
                let text = &envelope.text[..];
                // People indent the continuation of a line that they break by hand.
                part.text.extend_from_slice(if self.has_manual_breaks { text.trim_ascii_start() } else { text });
                part
            }
            None if envelope.is_partial => {
                LineFragment { text: self.text_with_program(&envelope).into_owned(), raw_line, envelope_time }
            }
            None => {
                let text = self.text_with_program(&envelope);
                self.tracker.emit(&text, raw_line, envelope_time, out);
                return;
            }
        };
        if envelope.is_partial && part.text.len() < MAX_JOINED_LINE_BYTES {
            *self.partial_line(envelope.stream) = Some(part);
        } else {
            self.tracker.emit(&part.text, part.raw_line, part.envelope_time, out);
        }
    }

    /// Returns whether `text` starts a new line, so that it cannot be the rest of a split one.
    fn starts_new_line(&self, text: &[u8]) -> bool {
        if self.hard_wrap_width.is_some() {
            !hard_wrap::can_be_continuation(text)
        } else {
            parse_line_prefix(text).is_some()
        }
    }

    const fn partial_line(&mut self, stream: StdStream) -> &mut Option<LineFragment> {
        let [out, err] = &mut self.partial_lines;
        match stream {
            StdStream::Stdout => out,
            StdStream::Stderr => err,
        }
    }

    /// Returns the envelope's text, prefixed with the program name unless that program is the server or relays its
    /// lines.
    fn text_with_program<'a>(&mut self, envelope: &'a Envelope<'_>) -> Cow<'a, [u8]> {
        let text = &envelope.text[..];
        let Some(program) = envelope.program.as_deref() else {
            return Cow::Borrowed(text);
        };
        if is_server_program(program) {
            return Cow::Borrowed(text);
        }
        if is_quoting_program(program) {
            return envelope.text_with_program();
        }
        if self.relay_programs.iter().any(|known| known == program) {
            return Cow::Borrowed(text);
        }
        if parse_line_prefix(text).is_some() {
            // This is a container or wrapper script. Remember it, because continuation lines arrive under the same
            // name.
            if self.relay_programs.len() < MAX_RELAY_PROGRAMS && !is_helper_script(program) {
                self.relay_programs.push(program.to_vec());
            }
            return Cow::Borrowed(text);
        }
        envelope.text_with_program()
    }

    /// Decodes a chunk of `journalctl -o export` output.
    fn decode_journal_export(&mut self, raw: &[u8], first_line: u64, at_eof: bool, out: &mut DecodedLines) {
        let input = self.journal.begin_chunk(raw, first_line, &mut self.tracker);
        let mut rest = &input[..];
        while let Some(outcome) = self.journal.next_item(&mut rest, at_eof, &mut self.tracker) {
            match outcome {
                JournalExportItem::Entry(line, envelope) => self.process_envelope(envelope, line, out),
                JournalExportItem::Unrecognized(line, text) => self.tracker.emit(text, line, None, out),
            }
        }
        self.journal.save_remainder(rest);
    }

    fn finish_journal_export(&mut self, out: &mut DecodedLines) {
        if !self.journal.is_idle() {
            self.decode_journal_export(b"", self.tracker.line, true, out);
        }
    }
}

/// Returns whether `program` is the start script or an SST script. In syslog, only the program name identifies their
/// lines, so it must be kept.
fn is_helper_script(program: &[u8]) -> bool {
    program.starts_with(b"mysqld_safe")
        || program.starts_with(b"mariadbd-safe")
        || memchr::memmem::find(program, b"wsrep-sst").is_some()
}

/// Removes a second, JSON envelope if there is one. On a Kubernetes node, the log of a PXC operator pod is wrapped
/// twice: `… stdout F {"log":"…","file":"…"}`.
fn unwrap_nested_json(outer: Envelope<'_>) -> Envelope<'_> {
    if outer.is_partial || !outer.text.starts_with(b"{\"log\":") {
        return outer;
    }
    match json::parse(outer.text.trim_ascii_end()) {
        Some((_, inner)) => Envelope {
            timestamp: inner.timestamp.or(outer.timestamp),
            stream: outer.stream,
            host: inner.host.or(outer.host),
            pod: inner.pod.or(outer.pod),
            container: inner.container.or(outer.container),
            ..inner
        },
        None => outer,
    }
}

/// Returns the lines of `text` with their newlines. On long lines, this is much faster than `split_inclusive`.
fn lines_with_newlines(mut text: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let length = memchr::memchr(b'\n', text).map_or(text.len(), |end| end + 1);
        let (line, rest) = text.split_at(length);
        text = rest;
        (!line.is_empty()).then_some(line)
    })
}

/// Splits a line before a run of NUL bytes that a new line of the server follows. After a power loss, a file has such a
/// run in place of the bytes that were not on disk, and the next server appends to it.
fn split_at_lost_bytes(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let (unfinished, rest) = line.split_at(memchr::memchr(0, line).filter(|start| *start > 0)?);
    parse_line_prefix(strip_bom_and_nuls(rest)).map(|_| (unfinished, rest))
}

/// Strips a byte order mark, and the NUL bytes at the start of a log that was truncated while the server was writing to
/// it.
fn strip_bom_and_nuls(line: &[u8]) -> &[u8] {
    let line = line.trim_prefix(BYTE_ORDER_MARK);
    let zeros = line.iter().take_while(|byte| **byte == 0).count();
    line.get(zeros..).unwrap_or_default()
}
