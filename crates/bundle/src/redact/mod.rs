//! Removes all but the known wording of the server from logs and reports. Each name is replaced by the same pseudonym
//! everywhere.
//!
//! Redaction performs no IO of its own and has two phases. First, a [`Redactor`] learns the sensitive values from all
//! inputs, using parsed facts and the positions at which the log parsers know names to appear. Then it replaces each
//! known value wherever it occurs, and all other text that `wording` does not know. [`Redactor::find_leaks`]
//! checks the finished output once more.

mod command_text;
mod common_words;
mod container;
mod data;
mod dictionary;
mod files;
mod finder;
mod host_facts;
mod leaks;
pub mod line_plan;
pub mod lines;
mod logs;
pub mod map_file;
mod networks;
pub mod normalize;
mod numbering;
mod option_file;
mod output_text;
mod own_text;
mod platform;
pub mod programs;
mod pseudonym_map;
pub mod scan;
mod statement;
mod texts;
mod tls;
mod wording;

use core::net::IpAddr;
use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::io;
use std::sync::OnceLock;

use common_words::{is_generic_name, is_shared_node_name};
use finder::{MAX_NAME_BYTES, Replacement, SecretFinder, apply_replacements};
use foldhash::fast::RandomState;
use galera_rca_document::printable::printable_cow;
use galera_rca_log::format::json_strings::{FieldRole, JsonStringValue, find_strings, rewrite};
use galera_rca_log::format::spans::{EnvelopeSpans, envelope_spans, starts_with_envelope};
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::allowlist::{is_allowlisted, is_placeholder};
use galera_rca_log::parse::sensitive::{SensitiveSpan, SpanKind, heuristics};
use galera_rca_model::identity::id;
use galera_rca_report::ticket::ReplacementCount;
use line_plan::with_plan;
use output_text::OutputText;
pub use pseudonym_map::AmbiguousName;
use pseudonym_map::PseudonymMap;
use scan::{FoundSecrets, ScanState};
pub use statement::OpenStatement;
use texts::{SecretTextKind, SecretTexts};
use wording::LearnedWording;

/// The list of recently learned names is emptied when it has this many entries.
const MAX_RECENT_NAMES: usize = 16 << 10;

/// The number of known names in a line with which each sensitive span is compared.
const MAX_COMPARED_NAMES: usize = 16;

/// Learns sensitive values from inputs and replaces them with pseudonyms.
#[derive(Clone, Debug, Default)]
pub struct Redactor {
    /// Whether UUIDs are redacted too.
    redact_uuids: bool,
    /// Whether names stay visible, so that only SQL statements, row values and passwords are redacted.
    keeps_names: bool,
    map: PseudonymMap,
    texts: SecretTexts,
    wording: LearnedWording,
    /// The addresses of the collected hosts and of the peers that they resolve.
    host_addresses: BTreeSet<IpAddr>,
    /// The TLS files whose names have been learned. Their evidence is a sentence of this program, and not a quoted line.
    described_inputs: BTreeSet<String>,
    /// The kinds under which each recent name has been learned. Nearly all names in a log are repetitions.
    recent_names: HashMap<Box<[u8]>, Vec<NameKind>, RandomState>,
    /// What the lines learned so far imply for the next one.
    pub scan_state: ScanState,
    /// The pseudonyms of the secrets that were still present in the last redacted JSON value.
    ///
    /// A report contains no log text other than that value. Any other match in the report is therefore our own template
    /// text that happens to equal a sensitive name, and not a leak.
    remaining: Option<BTreeSet<String>>,
    /// The searcher for `map`, which is built on first use and discarded when `map` changes.
    finder: OnceLock<SecretFinder>,
}

/// The source of a text, which determines how it is redacted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TextOrigin {
    /// A log line, in which the position of a value can show that it is sensitive.
    Log,
    /// Text that this program wrote, with values filled in. Known values are replaced, but not where they are
    /// words of the program's own text.
    Report,
    /// Like `Report`, but for a command that the user will type. Pseudonyms are written as quoted placeholders, such as
    /// `'<ip-1>'`.
    Command,
    /// Like `Command`, but for a line of an option file, in which a placeholder needs no quotes.
    Setting,
}

impl Redactor {
    /// Creates a redactor that knows no secrets yet. UUIDs identify cluster states and server processes but no people,
    /// so they are only redacted on request.
    pub fn new(redact_uuids: bool) -> Self {
        Self { redact_uuids, ..Self::default() }
    }

    /// Returns whether UUIDs are redacted too.
    pub fn redacts_uuids(&self) -> bool {
        self.redact_uuids
    }

    /// Declares that only the strings in `output`, or the starts of them, will be redacted. Call this before learning from
    /// whole logs. Statements, row values and passwords that cannot occur in those strings need no memory then, and
    /// **may remain in any other text**. Names are not affected.
    pub fn restrict_to(&mut self, output: serde_json::Value) {
        self.texts.output = Some(OutputText::new(output));
    }

    /// Learns the sensitive values in log text, such as the lines of an excerpt.
    pub fn learn_from_text(&mut self, text: &str) {
        self.learn_from_lines(text.as_bytes());
    }

    /// Learns from a line that is taken out of its log, so that it neither continues nor starts a statement.
    pub fn learn_from_single_line(&mut self, line: &[u8]) {
        self.end_log();
        self.learn_from_lines(line);
        self.end_log();
        self.learn_from_pod_events(line);
        self.wording.learn_removed_numbers(line);
        self.map.shared_node_names().for_each(|(name, _)| self.wording.learn_uses_as_word(line, name));
    }

    /// Like [`Self::learn_from_text`], but for raw bytes that need not be UTF-8.
    pub fn learn_from_lines(&mut self, text: &[u8]) {
        let mut found = FoundSecrets::new(self.redact_uuids);
        text.split(|byte| *byte == b'\n').for_each(|line| found.scan_line(line, &mut self.scan_state));
        self.learn(&found);
    }

    /// Marks the end of a log, so that an unfinished SQL statement does not continue into the next one.
    pub fn end_log(&mut self) {
        self.scan_state.statement = OpenStatement::default();
    }

    /// Checks that the values learned so far still fit in memory. Call this regularly while learning from a whole log.
    ///
    /// # Errors
    /// Fails if there are too many. No value that may be needed is forgotten, so the caller must stop instead.
    pub fn check_capacity(&self) -> io::Result<()> {
        if self.texts.is_over_capacity() {
            return Err(io::Error::new(
                io::ErrorKind::OutOfMemory,
                "the logs contain too many distinct SQL statements and values to redact safely; split them into smaller \
                 files and redact each one separately",
            ));
        }
        Ok(())
    }

    /// Learns the values that are recognizable by their syntax alone, such as IP addresses.
    fn learn_from_patterns(&mut self, text: &[u8]) {
        let mut found = FoundSecrets::new(self.redact_uuids);
        found.scan_patterns(text);
        self.learn(&found);
    }

    /// Learns the values that a scan has found. Their order determines the numbers of the pseudonyms.
    pub fn learn(&mut self, found: &FoundSecrets) {
        found.option_names.iter().for_each(|name| self.wording.keep_words_of(name));
        for (kind, value) in found.values() {
            match kind {
                SpanKind::Named(kind) => self.add(kind, value),
                SpanKind::HostList => value.split(|byte| *byte == b',').for_each(|host| self.add(NameKind::Host, host)),
                SpanKind::Sql => self.add_text(SecretTextKind::Sql, value),
                SpanKind::Value => self.add_text(SecretTextKind::Value, value),
                SpanKind::Password => self.add_text(SecretTextKind::Password, value),
            }
        }
    }

    /// Records a sensitive name, unless names are kept.
    fn add(&mut self, kind: NameKind, value: &[u8]) {
        if self.keeps_names || self.is_repetition(kind, value) {
            return;
        }
        let value = printable_cow(value);
        if kind == NameKind::Host
            && let Some((_, interface)) = split_zone(id::host_of(&value))
        {
            self.learn_from_free_text(kind, interface);
        }
        let (kind, value) = normalize_host(kind, &value);
        if !self.map.contains(kind, value) {
            self.map.add(kind, value);
            self.finder.take();
        }
    }

    /// Returns whether this name was learned recently, and remembers it.
    fn is_repetition(&mut self, kind: NameKind, value: &[u8]) -> bool {
        if value.len() > MAX_NAME_BYTES {
            return false;
        }
        if self.recent_names.get(value).is_some_and(|kinds| kinds.contains(&kind)) {
            return true;
        }
        if self.recent_names.len() >= MAX_RECENT_NAMES {
            self.recent_names.clear();
        }
        self.recent_names.entry(value.into()).or_default().push(kind);
        false
    }

    /// Records an SQL statement, row value or password.
    fn add_text(&mut self, kind: SecretTextKind, text: &[u8]) {
        self.texts.add(kind, &printable_cow(text));
    }

    /// Returns `text` with all secrets replaced. All inputs must have been learned before the first call.
    pub fn redact(&self, text: &str) -> String {
        self.redact_lines(text, OpenStatement::default())
    }

    /// Like [`Self::redact`], but keeps all numbers. This is for the times, sizes and counters that `collect` saves.
    pub fn redact_measurements(&self, text: &str) -> String {
        self.redact_lines(text, OpenStatement::of_measurements())
    }

    fn redact_lines(&self, text: &str, mut statement: OpenStatement) -> String {
        let lines: Vec<_> = text.split('\n').map(|line| self.redact_line(line.as_bytes(), &mut statement)).collect();
        String::from_utf8_lossy(&lines.join(&b'\n')).into_owned()
    }

    /// Redacts one raw log line without its line ending. All other bytes are preserved exactly. Pass the same
    /// `statement` for consecutive lines of a log.
    pub fn redact_line<'a>(&self, line: &'a [u8], statement: &mut OpenStatement) -> Cow<'a, [u8]> {
        if !statement.is_open()
            && let Some(redacted) = self.redact_option_line(line, &mut statement.option_group)
        {
            return Cow::Owned(redacted);
        }

        let dump_before = statement.dump;
        statement.begin_line(line);
        let redacted = self.redact_nested(line, statement, MAX_NESTING_DEPTH);
        statement.end_line(line);

        // The further lines of a dump become empty, so that cited line numbers stay valid. In an exported journal, an empty
        // line would end the entry.
        let continues_dump = dump_before.is_some() && statement.dump > dump_before && !line.starts_with(b"MESSAGE=");
        if continues_dump { Cow::Borrowed(b"") } else { redacted }
    }

    fn redact_nested<'a>(&self, line: &'a [u8], statement: &mut OpenStatement, depth: usize) -> Cow<'a, [u8]> {
        let (parts, envelope_len) = sensitive_envelope_spans(line);
        if statement.includes_whole_line(line, envelope_len) {
            return self.redact_server_line(line, statement);
        }
        let (envelope, inner) = line.split_at(envelope_len);
        let placeholder = || Cow::Owned(SecretTextKind::Value.placeholder(inner).into_bytes());
        // What is nested too deeply to be examined is replaced as a whole.
        let inner = match find_strings(inner) {
            None if is_position_field(envelope, inner) => Cow::Borrowed(inner),
            Some(_) if depth == 0 => placeholder(),
            Some(strings) => self.redact_strings(inner, &strings, statement, depth),
            None if envelope_len > 0 && starts_with_envelope(inner) => placeholder(),
            None => self.redact_server_line(inner, statement),
        };
        statement.note_wrapping(envelope_len > 0 || depth < MAX_NESTING_DEPTH);
        if envelope.is_empty() {
            return inner;
        }
        Cow::Owned([self.redact_envelope(envelope, &parts), inner].concat())
    }

    /// Redacts the decoded contents of the quoted `strings` in `line`, and writes them back in place.
    fn redact_strings<'a>(
        &self,
        line: &'a [u8],
        strings: &[JsonStringValue],
        statement: &mut OpenStatement,
        depth: usize,
    ) -> Cow<'a, [u8]> {
        let before = text_before_strings(line, strings);
        let rewritten = rewrite(line, strings, |string| {
            if is_name(string) {
                let host = SensitiveSpan { start: 0, end: string.text.len(), kind: SpanKind::Named(NameKind::Host) };
                return self.redact_envelope(&string.text, &[host]).into_owned();
            }
            if is_position_string(string) {
                return string.text.clone();
            }
            let lines =
                string.text.split(|byte| *byte == b'\n').map(|line| self.redact_nested(line, statement, depth - 1));
            lines.collect::<Vec<_>>().join(&b'\n')
        });
        match self.redact_envelope(before, &[]) {
            Cow::Borrowed(_) => rewritten,
            Cow::Owned(redacted) => Cow::Owned([&redacted, &rewritten[before.len()..]].concat()),
        }
    }

    fn redact_server_line<'a>(&self, line: &'a [u8], statement: &mut OpenStatement) -> Cow<'a, [u8]> {
        if statement.continuation.consume_line(line) && !is_allowlisted(&String::from_utf8_lossy(line.trim_ascii())) {
            let text = line.trim_ascii();
            let start = line.len() - line.trim_ascii_start().len();
            let placeholder = SecretTextKind::Sql.placeholder(text);
            return Cow::Owned(apply_replacements(
                line,
                vec![Replacement { start, end: start + text.len(), text: placeholder.into() }],
            ));
        }
        with_plan(line, |planned| {
            if let Some(open) = planned.opened_statement() {
                statement.continuation = open;
            }
            let mut spans = planned.find_known_values(self.finder(), &self.texts);
            self.add_parts(line, planned.spans, TextOrigin::Log, &mut spans);

            let mut candidates = planned.candidates();
            candidates.retain(|(_, candidate)| !statement.has_only_measurements || candidate.is_word());
            let dump = wording::find_dump(line, &candidates);
            if !line.is_empty() {
                statement.dump = dump.as_ref().map(|_| statement.dump.map_or(0, |lines| lines.wrapping_add(1)));
            }
            spans.retain(|span| dump.as_ref().is_none_or(|dump| span.end <= dump.start));
            spans.extend(dump);
            self.add_unknown_text(line, &candidates, TextOrigin::Log, &mut spans);
            replaced(line, spans)
        })
    }

    /// Replaces the names and the unknown words in an envelope. Its numbers are those of the logging system.
    fn redact_envelope<'a>(&self, envelope: &'a [u8], parts: &[SensitiveSpan]) -> Cow<'a, [u8]> {
        let mut spans = self.finder().find(envelope, &self.texts);
        self.add_parts(envelope, parts, TextOrigin::Log, &mut spans);
        let mut candidates = with_plan(envelope, |planned| planned.candidates());
        candidates.retain(|(_, candidate)| candidate.is_word());
        self.add_unknown_text(envelope, &candidates, TextOrigin::Log, &mut spans);
        replaced(envelope, spans)
    }

    /// Redacts a sentence, a command or a setting that this program wrote.
    fn redact_own_text(&self, text: &str, origin: TextOrigin) -> String {
        let text = text.as_bytes();
        let mut spans = self.finder().find(text, &self.texts);
        let candidates = with_plan(text, |planned| {
            self.add_parts(text, planned.spans, origin, &mut spans);
            planned.candidates()
        });
        spans.retain(|span| !own_text::is_own_wording(text, span.start..span.end));
        spans.extend(self.finder().find_common_node_names(text).into_iter().filter(|span| {
            let range = span.start..span.end;
            !self.wording.is_quoted_word(text, &range) && !own_text::is_own_wording_and_no_node(text, range)
        }));
        self.add_unknown_text(text, &candidates, origin, &mut spans);
        command_text::mark_placeholders(text, origin, &mut spans);
        String::from_utf8_lossy(&replaced(text, spans)).into_owned()
    }

    /// Adds the replacements for the sensitive `parts` of `text` to `spans`, which are those of its known values.
    fn add_parts<'f>(
        &'f self,
        text: &[u8],
        parts: &[SensitiveSpan],
        origin: TextOrigin,
        spans: &mut Vec<Replacement<'f>>,
    ) {
        // The search has usually found a name already, and its replacement would take precedence. A long line can have
        // thousands of names, so only the first are compared.
        let found_count = if origin == TextOrigin::Log { spans.len().min(MAX_COMPARED_NAMES) } else { 0 };
        for part in parts {
            let is_same_range = |found: &Replacement<'_>| (found.start, found.end) == (part.start, part.end);
            if !(matches!(part.kind, SpanKind::Named(_)) && spans[..found_count].iter().any(is_same_range)) {
                self.add_replacements(text, *part, origin, spans);
            }
        }
    }

    /// Adds the replacements for a span that its position in the line shows to be sensitive. This also covers words
    /// that are too common to be replaced elsewhere.
    fn add_replacements<'a>(
        &'a self,
        line: &[u8],
        span: SensitiveSpan,
        origin: TextOrigin,
        replacements: &mut Vec<Replacement<'a>>,
    ) {
        let SensitiveSpan { start, end, kind: part } = span;
        let value = &line[start..end];
        let replace_text = |kind: SecretTextKind| {
            let is_harmless = if kind == SecretTextKind::Password { is_placeholder } else { is_allowlisted };
            let should_replace = origin == TextOrigin::Log && !is_harmless(String::from_utf8_lossy(value).trim());
            should_replace.then(|| Replacement { start, end, text: kind.placeholder(value).into() })
        };
        match part {
            SpanKind::Sql => replacements.extend(replace_text(SecretTextKind::Sql)),
            SpanKind::Value => replacements.extend(replace_text(SecretTextKind::Value)),
            SpanKind::Password => replacements.extend(replace_text(SecretTextKind::Password)),
            SpanKind::Named(kind) => replacements.extend(self.replacement_for_name(line, kind, start, end)),
            SpanKind::HostList => {
                let mut from = start;
                for host in value.split(|byte| *byte == b',') {
                    replacements.extend(self.replacement_for_name(line, NameKind::Host, from, from + host.len()));
                    from += host.len() + 1;
                }
            }
        }
    }

    fn replacement_for_name(&self, line: &[u8], kind: NameKind, start: usize, end: usize) -> Option<Replacement<'_>> {
        let text = printable_cow(&line[start..end]);
        let (kind, value) = normalize_host(kind, &text);
        let (name_index, value) = self.map.name_in(kind, value)?;
        // If escaping changed the length, offsets in `text` do not match those in the line, so the whole span is
        // replaced.
        let offset = if value == text { Some(0) } else { text.find(value) };
        let (start, end) = match offset {
            Some(at) if text.len() == end - start => (start + at, start + at + value.len()),
            _ => (start, end),
        };
        Some(Replacement { start, end, text: self.finder().pseudonym(name_index).into() })
    }

    /// Returns the pseudonym of a name that was learned as `kind`, even if it is a common word. A name that needs none,
    /// such as `localhost`, is returned unchanged.
    pub fn redact_name(&self, kind: NameKind, name: &str) -> String {
        let name = printable_cow(name.as_bytes());
        let (kind, name) = normalize_host(kind, &name);
        self.map.name_in(kind, name).map_or(name, |(index, _)| self.finder().pseudonym(index)).to_owned()
    }

    /// Redacts a text that is all the name of a node or of its host.
    pub fn redact_machine(&self, name: &str) -> String {
        if is_shared_node_name(name) { self.redact_name(NameKind::Node, name) } else { self.redact(name) }
    }

    fn finder(&self) -> &SecretFinder {
        self.finder.get_or_init(|| SecretFinder::new(&self.map))
    }

    /// Continues from an earlier [`Self::mapping`]. Its values keep their pseudonyms, and no other value is given one
    /// of them. Call this after learning from the inputs.
    ///
    /// # Errors
    /// Fails if the inputs have a name that `mapping` uses as the pseudonym of something else. The pseudonyms are reused
    /// nevertheless.
    pub fn reuse_pseudonyms(&mut self, mapping: &[(String, String)]) -> Result<(), AmbiguousName> {
        self.map.reuse_pseudonyms(mapping, self.redact_uuids);
        self.finder.take();
        self.map.check_ambiguity()
    }

    /// Returns the number of known values of each kind that has any.
    pub(crate) fn replacement_counts(&self) -> Vec<ReplacementCount> {
        self.map.counts().chain(self.texts.counts()).filter(|count| count.values > 0).collect()
    }

    /// Returns pairs of a pseudonym and its original value, in the order of discovery, starting with the reused ones. A
    /// node with several names has a pair for each. SQL statements, row values and passwords are not included.
    pub fn mapping(&self) -> Vec<(String, String)> {
        self.map.mapping()
    }
}

fn replaced<'a>(text: &'a [u8], spans: Vec<Replacement<'_>>) -> Cow<'a, [u8]> {
    if spans.is_empty() { Cow::Borrowed(text) } else { Cow::Owned(apply_replacements(text, spans)) }
}

/// Strips the scheme and port from a host. A node that a message names by its address is treated as a host, so that it
/// does not count as an additional node.
fn normalize_host(kind: NameKind, value: &str) -> (NameKind, &str) {
    match kind {
        NameKind::Host => (kind, bare_address(id::host_of(value))),
        NameKind::Address => (kind, bare_address(value)),
        NameKind::Node if heuristics::is_ip_address(id::host_of(value)) => (NameKind::Host, id::host_of(value)),
        _ => (kind, value),
    }
}

/// Removes the zone from `fe80::1%eth0` and the prefix from `::ffff:10.0.0.1`, so that an address has one pseudonym.
fn bare_address(host: &str) -> &str {
    let mapped = host.strip_prefix("::ffff:").filter(|rest| heuristics::is_ip_address(rest));
    mapped.or(split_zone(host).map(|(address, _)| address)).unwrap_or(host)
}

fn split_zone(host: &str) -> Option<(&str, &str)> {
    host.split_once('%').filter(|(address, _)| heuristics::is_ip_address(address))
}

/// Maximum number of levels of quoted strings that are decoded, such as Docker's JSON inside the JSON of a log shipper.
const MAX_NESTING_DEPTH: usize = 8;

/// Returns the sensitive spans in the envelope that precedes the server's own line, and the envelope's length in bytes.
fn sensitive_envelope_spans(line: &[u8]) -> (Vec<SensitiveSpan>, usize) {
    let EnvelopeSpans { prefix_len: length, names } = envelope_spans(line);
    // The start of a certificate subject, such as `CN=`, looks like a field of an exported journal.
    let is_subject = |span: &SensitiveSpan| span.start == length && span.kind == SpanKind::Named(NameKind::CertSubject);
    if length == 0 || (length <= "UID=".len() && with_plan(line, |whole| whole.spans.iter().any(is_subject))) {
        return (Vec::new(), 0);
    }
    let mut parts = with_plan(&line[..length], |envelope| envelope.spans.to_vec());
    // A sentence that ends with a time, such as `Buffer pool(s) load completed at 261226 16:40:54`, is no envelope.
    let rest = line[length..].trim_ascii();
    let is_sentence = rest.contains(&b':') && rest.iter().all(|byte| byte.is_ascii_digit() || b" :-".contains(byte));
    let is_secret = |text: &[u8]| !is_sentence && std::str::from_utf8(text).is_ok_and(|text| !is_generic_name(text));
    let names = names.into_iter().filter(|name| name.is_certain || is_secret(&line[name.range.clone()]));
    parts.extend(names.map(|name| SensitiveSpan {
        start: name.range.start,
        end: name.range.end,
        kind: SpanKind::Named(NameKind::Host),
    }));
    (parts, length)
}

/// Returns the part of `line` before its first quoted string, or nothing if it has none.
fn text_before_strings<'a>(line: &'a [u8], strings: &[JsonStringValue]) -> &'a [u8] {
    &line[..strings.first().map_or(0, JsonStringValue::start)]
}

/// Returns whether a string is a host name. A path or sentence never is, even in a field that usually holds names.
fn is_name(string: &JsonStringValue) -> bool {
    string.is_name && !string.text.iter().any(|byte| matches!(byte, b'/' | b' ' | b'\n'))
}

/// Returns whether a string is a time or an identifier of the envelope, which must neither be replaced nor be mistaken
/// for the continuation of an SQL statement.
fn is_position_string(string: &JsonStringValue) -> bool {
    string.role() == FieldRole::Position && is_position(&string.text)
}

/// Like [`is_position_string`], for the `value` after the name of a field in an exported journal.
fn is_position_field(envelope: &[u8], value: &[u8]) -> bool {
    FieldRole::of_envelope(envelope) == FieldRole::Position && is_position(value)
}

/// Returns whether `text` has the syntax of a time, a number, a cursor of the journal or the name of a stream.
fn is_position(text: &[u8]) -> bool {
    matches!(text, b"stdout" | b"stderr")
        || text.iter().all(|byte| byte.is_ascii_hexdigit() || b"TZimstx=;:.,+- ".contains(byte))
}

#[cfg(test)]
mod tests;
