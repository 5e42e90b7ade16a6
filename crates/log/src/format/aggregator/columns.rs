//! Parses exports that consist of unquoted text columns: a fixed number of columns, then the server's line, then
//! possibly more columns. Examples, with `⇥` for a tab:
//!
//! - `2026-11-24T07:48:29+00:00 mariadb/db-1/0f3c 2026-11-24  7:48:29 0 [Note] …`
//! - `2026-11-24T07:48:29Z {namespace="prod", pod="db-1"}  2026-11-24  7:48:29 0 [Note] …`
//! - `EVENTS⇥100000⇥1795506509901⇥db-1⇥2026-11-24  7:48:29 0 [Note] …⇥1795506509001`
//!
//! A line that does not have the columns continues the previous entry.

use std::collections::BTreeMap;

use smallvec::SmallVec;

use super::fields::{FieldTree, ROOT};
use super::rows::RowBuilder;
use super::values::{is_column_name, logfmt_pairs, parse_timestamp};
use crate::format::servers::{is_server_line, is_server_program};
use crate::format::{color, syslog};
use crate::parse::line_prefix::parse_line_prefix;

const SEPARATORS: [u8; 6] = *b"\t|;, :";
const MAX_LEADING_COLUMNS: usize = 16;

/// How many server lines vote on the column shape.
const MAX_SAMPLE_LINES: usize = 50;

/// The arrangement of the columns around the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ColumnShape {
    separator: u8,
    /// The number of columns before the message.
    before: usize,
    /// The number of columns after the message.
    after: usize,
    /// The index of the first column with a timestamp. It distinguishes a new entry from the further lines of the
    /// previous one.
    time_column: Option<usize>,
}

/// Parses the lines of an export with a known column shape.
#[derive(Clone, Debug)]
pub(super) struct ColumnParser {
    shape: ColumnShape,
    /// The offset at which the latest record's message started, after the spaces that pad the previous column.
    message_offset: usize,
}

impl ColumnParser {
    /// Detects the shape that most server lines have, and takes field names from the header if there is one. Returns
    /// `None` if plain server lines are the most common.
    pub(super) fn detect(sample: &[u8]) -> Option<(Self, FieldTree)> {
        let sample = color::strip(sample);
        let lines = || sample.split(|byte| *byte == b'\n');
        let header = lines().next()?;
        let mut votes: BTreeMap<Option<ColumnShape>, usize> = BTreeMap::new();
        let mut sampled_lines = 0;
        for line in lines() {
            // A server line without columns votes for no shape.
            let shape = ColumnShape::detect(line, header);
            if shape.is_none() && !is_server_line(line) {
                continue;
            }
            *votes.entry(shape).or_default() += 1;
            sampled_lines += 1;
            if sampled_lines == MAX_SAMPLE_LINES {
                break;
            }
        }
        let shape = votes.into_iter().max_by_key(|(_, count)| *count)?.0?;
        let mut fields = FieldTree::default();
        if shape.is_header(header) {
            fields.name_columns(header.split(|byte| *byte == shape.separator));
        }
        Some((Self { shape, message_offset: 0 }, fields))
    }

    /// Returns whether the shape is typical of a log aggregator, with several extra columns that include a timestamp.
    /// Other shapes count as an export only if they turn out to contain several servers.
    pub(super) fn is_aggregator_format(&self) -> bool {
        let ColumnShape { separator, before, after, time_column: time } = self.shape;
        before + after > 1 && if separator == b' ' { time == Some(0) } else { time.is_some() }
    }

    /// Adds `line` to `table` as a row. A column of the form `name=value` becomes a field with that name.
    pub(super) fn parse_line(&mut self, line: &[u8], table: &mut RowBuilder) {
        let line = color::strip(line);
        let Some(values) = self.split_values(&line) else { return table.add_continuation(&line) };
        table.open_row(ROOT, 0);
        for (index, value) in values.into_iter().enumerate() {
            let field = table.fields.child_at(ROOT, index);
            let is_pair = index != self.shape.before && !value.starts_with(b"{") && value.contains(&b'=');
            match is_pair.then(|| logfmt_pairs(value).next()).flatten() {
                Some((name, value)) => table.add_named(ROOT, name, &value),
                None => table.add(field, value),
            }
        }
        table.close_row();
    }

    /// Splits `line` into its columns, including the message. Returns `None` if it does not have the shape.
    fn split_values<'a>(&mut self, line: &'a [u8]) -> Option<SmallVec<&'a [u8], 8>> {
        let ColumnShape { separator, before, after, time_column } = self.shape;
        let (mut values, mut rest, mut from_last_column) = (SmallVec::<&[u8], 8>::new(), line, line);
        for _ in 0..before {
            let (value, more) = split_column(rest, separator)?;
            values.push(value);
            (from_last_column, rest) = (rest, more);
        }
        if time_column.map_or(before > 0 && values[0].is_empty(), |index| parse_timestamp(values[index]).is_none()) {
            return None;
        }
        let mut trailing: SmallVec<&[u8], 4> = rest.rsplitn(after + 1, |byte| *byte == separator).collect();
        let text = self.strip_padding(trailing.pop()?, line.len() - rest.len());
        let text = if after > 0 { text.trim_ascii_end() } else { text };
        values.push(if before > 1 && starts_with_other_program(from_last_column) { from_last_column } else { text });
        values.extend(trailing.into_iter().rev().map(<[u8]>::trim_ascii));
        Some(values)
    }

    /// Strips column padding from `text`, which begins at offset `start` of its line. Spaces before a log line or JSON
    /// object are all padding. A continuation line keeps any indentation beyond that padding.
    fn strip_padding<'a>(&mut self, text: &'a [u8], start: usize) -> &'a [u8] {
        let spaces = text.iter().take_while(|byte| **byte == b' ').count();
        if spaces == 0 || text[spaces..].starts_with(b"{\"") || parse_line_prefix(&text[spaces..]).is_some() {
            self.message_offset = start + spaces;
        }
        &text[spaces.min(self.message_offset.saturating_sub(start))..]
    }
}

impl ColumnShape {
    fn detect(line: &[u8], header: &[u8]) -> Option<Self> {
        let mut shapes = SEPARATORS.into_iter().filter_map(|separator| Self::with_separator(line, separator));
        // Without leading columns, only a header distinguishes an entry from a plain log line.
        shapes.find(|shape| shape.before > 0 || (shape.after > 0 && shape.is_header(header)))
    }

    /// Returns the shape of `line` when split at `separator`, or `None` if no column starts a message.
    fn with_separator(line: &[u8], separator: u8) -> Option<Self> {
        let (mut rest, mut time_column) = (line, None);
        for before in 0..MAX_LEADING_COLUMNS {
            if is_message(rest.trim_ascii_start()) && !rest.starts_with(b"\t") {
                // The other separators are common within messages, so they cannot delimit trailing columns.
                let is_rare = matches!(separator, b'\t' | b'|');
                let after = if is_rare { memchr::memchr_iter(separator, rest).count() } else { 0 };
                return Some(Self { separator, before, after, time_column });
            }
            // Splitting `tag: [time, {…}]` at the comma would leave the tag and the time in one column.
            let has_unclosed_bracket =
                |value: &[u8]| separator == b',' && value.contains(&b'[') && !value.contains(&b']');
            let (value, more) = split_column(rest, separator).filter(|(value, _)| !has_unclosed_bracket(value))?;
            (rest, time_column) = (more, time_column.or(parse_timestamp(value).map(|_| before)));
        }
        None
    }

    fn is_header(self, line: &[u8]) -> bool {
        let mut titles = line.split(|byte| *byte == self.separator);
        self.separator != b' ' && titles.clone().count() == self.before + 1 + self.after && titles.all(is_column_name)
    }
}

/// Returns whether `text` is a server line, or a log shipper's JSON object that contains one.
fn is_message(text: &[u8]) -> bool {
    let mut strings = text.split(|byte| *byte == b'"');
    is_server_line(text) || (text.starts_with(b"{\"") && strings.any(is_server_line))
}

/// Returns whether `text` starts with the name of another program, as in `systemd[1]: …`. That name is part of the
/// message, not a column.
fn starts_with_other_program(text: &[u8]) -> bool {
    let is_other = |(rest, (program, _))| !is_server_program(program) && parse_line_prefix(rest).is_none();
    syslog::parse_program(text).is_ok_and(is_other) && parse_line_prefix(text).is_some()
}

/// Splits `line` into its first column and the text after the separator. A label set in braces counts as one column.
fn split_column(line: &[u8], separator: u8) -> Option<(&[u8], &[u8])> {
    let line = &line[line.iter().position(|byte| *byte != b' ')?..];
    let from = if line.starts_with(b"{") { memchr::memchr(b'}', line)? } else { 0 };
    match memchr::memchr(separator, &line[from..]) {
        Some(at) => Some((line[..from + at].trim_ascii_end(), &line[from + at + 1..])),
        // The space before an empty message is often trimmed.
        None => (separator == b' ').then_some((line, b"")),
    }
}
