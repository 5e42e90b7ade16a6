//! Detects which layout (JSON, YAML, CSV, logfmt or text columns) an export may have, and dispatches to its parser.

use serde_json::{Map, Value};

use super::columns::ColumnParser;
use super::csv::{CsvParser, SEPARATORS};
use super::fields::{FieldTree, ROOT};
use super::json::{self, JsonExportParser};
use super::rows::RowBuilder;
use super::values::{logfmt_pairs, parse_envelope};
use super::yaml;
use crate::format::origin::trim_trailing_cr;
use crate::format::paste::PasteArtifacts;
use crate::format::prefix::{CustomPrefix, find_server_line_start};
use crate::format::servers::{is_server_line, is_server_program};
use crate::format::table::LogFormat;
use crate::format::{color, container, detect::detect, heading};

/// How many lines are searched for the start of a JSON document, because a tool may print a few lines before its
/// export.
const MAX_PREAMBLE_LINES: usize = 5;

/// The layout of an export, with the state of its parser.
#[derive(Clone, Debug)]
pub(super) enum ExportLayout {
    Json(JsonExportParser),
    Yaml,
    Csv(CsvParser),
    /// Lines such as `time=… host=db1 msg="…"`.
    Logfmt,
    Columns(ColumnParser),
}

impl ExportLayout {
    /// Returns the layouts that `sample` may have, most certain first, each with the fields known so far.
    pub(super) fn candidates(sample: &[u8]) -> impl Iterator<Item = (Self, FieldTree)> {
        let json = first_document(sample)
            .map(|_| (Self::Json(JsonExportParser::default()), JsonExportParser::infer_fields(sample)));
        let yaml = yaml::starts_document(sample).then(|| (Self::Yaml, FieldTree::default()));
        let csv = SEPARATORS.into_iter().filter_map(|separator| CsvParser::detect(sample, separator));
        let pairs = (logfmt_pairs(sample).count() > 1).then(|| (Self::Logfmt, FieldTree::default()));
        let columns = std::iter::once(sample).filter_map(ColumnParser::detect);
        let all = json.into_iter().chain(yaml).chain(csv.map(|(csv, fields)| (Self::Csv(csv), fields))).chain(pairs);
        all.chain(columns.map(|(columns, fields)| (Self::Columns(columns), fields)))
    }

    /// Returns the name of the layout as shown in reports.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Json(_) => "json export",
            Self::Yaml => "yaml export",
            Self::Csv(_) => "csv export",
            Self::Logfmt | Self::Columns(_) => "text export",
        }
    }

    /// Returns whether the input could also be the log of a single server with a custom prefix.
    pub(super) fn is_ambiguous(&self) -> bool {
        matches!(self, Self::Columns(columns) if !columns.is_aggregator_format())
    }

    /// Parses the complete entries of `input` into `table`, or everything if `at_eof` is set. Returns the number of
    /// bytes consumed.
    pub(super) fn read(&mut self, input: &[u8], at_eof: bool, table: &mut RowBuilder) -> usize {
        match self {
            Self::Json(json) => json.read(input, at_eof, table),
            Self::Yaml => yaml::read(input, at_eof, table),
            Self::Csv(csv) => csv.read(input, at_eof, table),
            Self::Logfmt => for_each_line(input, at_eof, table, add_logfmt_row),
            Self::Columns(columns) => {
                for_each_line(input, at_eof, table, |line, table| columns.parse_line(line, table))
            }
        }
    }

    /// Abandons an unterminated entry and records the damage in `table`.
    pub(super) fn abort_entry(&mut self, table: &mut RowBuilder) {
        match self {
            Self::Json(json) => json.abort(table),
            _ => table.abort_entry(),
        }
    }
}

/// Returns whether `sample` starts with server lines that have no envelope.
pub(super) fn is_plain_log(sample: &[u8]) -> bool {
    let lines = sample.split(|byte| *byte == b'\n');
    let first_line = lines.clone().next().unwrap_or_default();
    let may_be_header = first_line.iter().any(|byte| SEPARATORS.contains(byte));
    let mut bare = lines.take_while(|line| find_server_line_start(line).is_none());
    is_server_line(first_line) || (!may_be_header && !json::starts_document(first_line) && bare.any(is_server_line))
}

/// Returns whether `sample` is in a format that the line decoder handles better than the export reader. Such a format
/// names the server itself, or conveys more than fields do, such as which lines were split or which program wrote them.
pub(super) fn is_line_format(sample: &[u8]) -> bool {
    if yaml::starts_document(sample) {
        return false;
    }
    if let Some(line) = first_document(sample) {
        return is_journal_or_runtime_record(line);
    }
    let sample = PasteArtifacts::detect(sample).strip(&color::strip(sample));
    let mut lines = sample.split(|byte| *byte == b'\n');
    match detect(&sample) {
        LogFormat::Plain => lines.any(heading::is_heading),
        LogFormat::Prefixed => {
            let Some(mut prefix) = CustomPrefix::detect(&sample) else { return false };
            lines.any(|line| prefix.parse(line).is_some_and(|inner| inner.pod.is_some()))
        }
        LogFormat::ContainerPrefix => {
            lines.filter_map(container::parse_prefixed).any(|inner| is_server_line(&inner.text))
        }
        // After a timestamp and a stream name, `Version: 2` looks like a syslog program name and message.
        LogFormat::Syslog | LogFormat::JournaldIso => {
            !ColumnParser::detect(&sample).is_some_and(|(columns, _)| columns.is_aggregator_format())
                || lines.any(is_syslog)
        }
        _ => true,
    }
}

/// Returns whether `line` is a JSON record as journald or a container runtime writes it.
fn is_journal_or_runtime_record(line: &[u8]) -> bool {
    let Ok(object) = serde_json::from_slice::<Map<String, Value>>(line) else { return false };
    if object.contains_key("__REALTIME_TIMESTAMP") && object.contains_key("MESSAGE") {
        return true;
    }
    let is_runtime_field = |(key, value): (&String, &Value)| {
        matches!(key.as_str(), "log" | "time" | "file") || value == "stdout" || value == "stderr"
    };
    object.contains_key("log") && object.iter().all(is_runtime_field)
}

/// Returns whether `line` is a server line in a real syslog envelope. In `TIME db1: …`, the name is a column rather
/// than a program.
fn is_syslog(line: &[u8]) -> bool {
    parse_envelope(line).filter(|inner| is_server_line(&inner.text)).is_some_and(|inner| {
        inner.host.is_some() || inner.pid.is_some() || inner.program.is_none_or(|program| is_server_program(&program))
    })
}

/// Returns the line that starts the first JSON document, if it is near the top of `sample`.
fn first_document(sample: &[u8]) -> Option<&[u8]> {
    sample.split(|byte| *byte == b'\n').take(MAX_PREAMBLE_LINES).find(|line| json::starts_document(line))
}

/// Calls `add` for each complete line, and returns the number of bytes consumed.
fn for_each_line(
    input: &[u8],
    at_eof: bool,
    table: &mut RowBuilder,
    mut add: impl FnMut(&[u8], &mut RowBuilder),
) -> usize {
    let unterminated = (at_eof && !input.is_empty() && !input.ends_with(b"\n")).then_some(input.len());
    let mut start = 0;
    for end in memchr::memchr_iter(b'\n', input).chain(unterminated) {
        add(trim_trailing_cr(&input[start..end]), table);
        table.line += 1;
        start = input.len().min(end + 1);
    }
    start
}

fn add_logfmt_row(line: &[u8], table: &mut RowBuilder) {
    let mut pairs = logfmt_pairs(line).peekable();
    if pairs.peek().is_none() {
        return table.add_continuation(line);
    }
    table.open_row(ROOT, 0);
    pairs.for_each(|(name, value)| table.add_named(ROOT, name, &value));
    table.close_row();
}
