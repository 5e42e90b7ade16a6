//! Finds the sensitive values in log lines. This needs no [`Redactor`](super::Redactor), so that the blocks of a log can
//! be scanned on several threads and learned in order afterward.

use galera_rca_log::format::json_strings::find_strings;
use galera_rca_log::parse::sensitive::{
    NameKind, SensitiveSpan, SpanKind, find_sensitive_spans, heuristics, secret_kind,
};

use super::line_plan::with_plan;
use super::wording::Candidate;
use super::{
    MAX_NESTING_DEPTH, OpenStatement, is_name, is_position_field, is_position_string, sensitive_envelope_spans,
    text_before_strings,
};

/// Limits the work for a line with thousands of names.
const MAX_COMPARED_SPANS: usize = 256;

/// What the lines scanned so far imply for the next line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScanState {
    /// Whether the next line continues a multi-line SQL statement.
    pub(super) statement: OpenStatement,
    /// The name on the previous line of `SHOW VARIABLES\G` output, whose value is on the next line.
    pending_variable: Option<String>,
}

/// Sensitive values in the order of their discovery, including repetitions.
#[derive(Debug)]
pub struct FoundSecrets {
    includes_uuids: bool,
    /// The values, one after another.
    text: Vec<u8>,
    /// The kind of each value and its range in `text`.
    spans: Vec<SensitiveSpan>,
    /// The names of the options that the server has rejected.
    pub(super) option_names: Vec<String>,
    /// A buffer for the spans of one line.
    line_spans: Vec<SensitiveSpan>,
}

impl FoundSecrets {
    /// Creates an empty list. With `includes_uuids`, UUIDs count as sensitive.
    pub(super) fn new(includes_uuids: bool) -> Self {
        Self { includes_uuids, text: Vec::new(), spans: Vec::new(), option_names: Vec::new(), line_spans: Vec::new() }
    }

    /// Returns the kind and the text of each value.
    pub(super) fn values(&self) -> impl Iterator<Item = (SpanKind, &[u8])> {
        self.spans.iter().map(|span| (span.kind, &self.text[span.start..span.end]))
    }

    /// Scans one raw line without its line ending.
    pub(super) fn scan_line(&mut self, line: &[u8], state: &mut ScanState) {
        state.statement.begin_line(line);
        self.scan_nested(line, state, MAX_NESTING_DEPTH);
        state.statement.end_line(line);
    }

    /// Scans a line, descending through up to `depth` levels of quoted strings, such as those of JSON.
    fn scan_nested(&mut self, line: &[u8], state: &mut ScanState, depth: usize) {
        let (parts, envelope_len) = sensitive_envelope_spans(line);
        if state.statement.includes_whole_line(line, envelope_len) {
            return self.scan_server_line(line, state);
        }
        let (envelope, inner) = line.split_at(envelope_len);
        if !envelope.is_empty() {
            self.add_spans(envelope, &parts);
            self.scan_patterns(envelope);
        }
        let Some(strings) = find_strings(inner).filter(|_| depth > 0) else {
            if !is_position_field(envelope, inner) {
                self.scan_server_line(inner, state);
            }
            return state.statement.note_wrapping(envelope_len > 0 || depth < MAX_NESTING_DEPTH);
        };
        self.scan_patterns(text_before_strings(inner, &strings));
        for string in &strings {
            if is_name(string) {
                self.add(SpanKind::Named(NameKind::Host), &string.text);
            } else if !is_position_string(string) {
                string.text.split(|byte| *byte == b'\n').for_each(|line| self.scan_nested(line, state, depth - 1));
            }
        }
    }

    /// Scans a server line whose envelope has been removed.
    fn scan_server_line(&mut self, line: &[u8], state: &mut ScanState) {
        if line.is_empty() {
            return;
        }
        self.scan_vertical_variable(line, state);
        let mut spans = std::mem::take(&mut self.line_spans);
        spans.clear();
        with_plan(line, |planned| {
            let is_statement = state.statement.continuation.consume_line(line);
            if is_statement {
                self.add(SpanKind::Sql, line);
            } else if let Some(open) = planned.opened_statement() {
                state.statement.continuation = open;
            }
            self.add_spans(line, planned.spans);
            planned.find_by_syntax(self.includes_uuids, &mut spans);

            let candidates = if is_statement { Vec::new() } else { planned.learned_candidates() };
            for (range, candidate) in candidates {
                let overlaps = |span: &SensitiveSpan| span.start < range.end && range.start < span.end;
                match candidate {
                    _ if planned.spans.iter().chain(&spans).take(MAX_COMPARED_SPANS).any(overlaps) => {}
                    Candidate::OptionName => self.option_names.push(String::from_utf8_lossy(&line[range]).into_owned()),
                    _ => self.add(SpanKind::Named(NameKind::Directory), &line[range]),
                }
            }
        });
        self.add_spans(line, &spans);
        self.line_spans = spans;
    }

    fn scan_vertical_variable(&mut self, line: &[u8], state: &mut ScanState) {
        let field = |labels: [&str; 2]| {
            let text = labels.iter().find_map(|label| line.trim_ascii().strip_prefix(label.as_bytes()))?;
            Some(String::from_utf8_lossy(text).into_owned())
        };
        if let Some(name) = state.pending_variable.take()
            && let Some(value) = field(["Value: ", "VARIABLE_VALUE: "])
        {
            self.scan_variable(&name, &value);
        }
        state.pending_variable = field(["Variable_name: ", "VARIABLE_NAME: "]);
    }

    /// Adds the value of a server variable or option if its name shows that it is sensitive.
    pub(super) fn scan_variable(&mut self, name: &str, value: &str) {
        // Reading the variable as a line of an option file applies the same rules to every format.
        let is_harmless = match secret_kind(name) {
            Some(_) => value.contains("***"),
            // Counters such as `Com_create_user` have names like those of settings that take a name.
            None => value.bytes().all(|byte| byte.is_ascii_digit()),
        };
        if !is_harmless {
            let line = format!("{name}={value}");
            self.add_spans(line.as_bytes(), &find_sensitive_spans(line.as_bytes()));
        }
    }

    /// Adds the values that are recognizable by their syntax alone, such as IP addresses.
    pub(super) fn scan_patterns(&mut self, text: &[u8]) {
        self.add_spans(text, &heuristics::find_spans(text, self.includes_uuids));
    }

    fn add_spans(&mut self, line: &[u8], spans: &[SensitiveSpan]) {
        for span in spans {
            self.add(span.kind, &line[span.start..span.end]);
        }
    }

    fn add(&mut self, kind: SpanKind, value: &[u8]) {
        self.spans.push(SensitiveSpan { start: self.text.len(), end: self.text.len() + value.len(), kind });
        self.text.extend_from_slice(value);
    }
}
