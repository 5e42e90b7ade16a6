//! Parses JSON exports of any size into rows. The input can be one document or a sequence of documents. After a syntax
//! error, parsing resumes on the next line.
//!
//! Nesting is tracked here, because a document may be larger than memory and arrives in chunks, and `serde_json` cannot
//! pause within a value. `serde_json` only unescapes strings.

use std::collections::{BTreeMap, BTreeSet};

use super::fields::{FieldId, FieldTree, ROOT};
use super::partial::PartialMarks;
use super::rows::{RowBatch, RowBuilder};
use super::values::parse_json_string;

/// Limits how deeply objects and arrays may be nested. The replies of log stores have fewer than ten levels.
pub(super) const MAX_DEPTH: usize = 256;

/// How many bytes of an incomplete line are needed to decide whether it starts a document.
const MIN_DOCUMENT_START_BYTES: usize = 32;

/// The state of the incremental JSON parser.
#[derive(Clone, Debug, Default)]
pub(super) struct JsonExportParser {
    /// The open objects and arrays, outermost first.
    stack: Vec<JsonContainer>,
    /// The key whose value is expected next.
    key: Option<FieldId>,
    last_key: FieldId,
    /// Whether every array is treated as a list of entries, in order to find out which ones really are.
    is_sampling: bool,
    /// Whether the rest of the current line is skipped after an error.
    skip_line: bool,
}

/// An open object or array.
#[derive(Clone, Debug)]
struct JsonContainer {
    field: FieldId,
    /// The number of array elements so far, or `None` for an object.
    elements: Option<usize>,
    /// Whether a row was opened for this container.
    is_row: bool,
    /// The number of open cells in the table when this container started.
    first_cell: usize,
}

enum JsonTokenError {
    /// The token continues in bytes that have not arrived yet.
    Incomplete,
    Invalid,
}

impl From<serde_json::Error> for JsonTokenError {
    fn from(error: serde_json::Error) -> Self {
        if error.is_eof() { Self::Incomplete } else { Self::Invalid }
    }
}

/// Returns whether `line` starts a JSON document. A bracket alone is not enough, because log lines can start with
/// `[pod/db-0/pxc]` or `[00]`.
pub(super) fn starts_document(line: &[u8]) -> bool {
    let Some((first, rest)) = line.trim_ascii_start().split_first() else { return false };
    match (first, rest.trim_ascii_start()) {
        (b'{', [] | [b'"', ..]) | (b'[', [] | [b'"' | b'{' | b'[', ..]) => true,
        (b'[', rest) => rest.get(..10).is_some_and(|time| time.iter().all(u8::is_ascii_digit)),
        _ => false,
    }
}

impl JsonExportParser {
    /// Builds the field tree from `sample` and marks the arrays that list entries, which are those on the path to the
    /// server's lines.
    pub(super) fn infer_fields(sample: &[u8]) -> FieldTree {
        let mut table = RowBuilder::for_sample(FieldTree::default());
        Self { is_sampling: true, ..Self::default() }.read(sample, true, &mut table);
        let RowBuilder { mut fields, batch: rows, .. } = table;
        let arrays = ArrayStats::collect(&rows);
        let max_server_lines = arrays.values().map(|array| array.server_lines).max();
        let chosen: Vec<_> = arrays
            .iter()
            .filter(|(_, array)| Some(array.server_lines) == max_server_lines || array.positions.len() > 2)
            .collect();
        for &(&field, array) in &chosen {
            let lists: Vec<FieldId> = fields.ancestors(field).skip(usize::from(array.is_single_entry())).collect();
            lists.iter().take(1).for_each(|list| fields.0[*list].is_keyed = chosen.len() > 1);
            lists.into_iter().for_each(|list| fields.0[list].is_list = true);
        }
        // In `{"db1": "…", "db2": "…"}`, the single object is not one entry: each key holds the log of a server.
        let mut logs: Vec<_> = rows.server_line_cells().collect();
        logs.dedup_by_key(|(_, cell)| rows.value(cell));
        if logs.len() > 1 && logs.iter().all(|(row, _)| std::ptr::eq(*row, logs[0].0)) {
            logs.iter().for_each(|(_, cell)| fields.0[cell.field].is_keyed = true);
        }
        fields
    }

    /// Parses the complete tokens of `input` into `table`, and returns the number of bytes consumed.
    pub(super) fn read(&mut self, input: &[u8], at_eof: bool, table: &mut RowBuilder) -> usize {
        let mut start = 0;
        for end in memchr::memchr_iter(b'\n', input) {
            self.parse_line(&input[start..end], true, table);
            (start, self.skip_line) = (end + 1, false);
            table.line += 1;
        }
        start += self.parse_line(&input[start..], at_eof, table);
        if at_eof && !self.stack.is_empty() {
            self.abort(table);
        }
        start
    }

    /// Abandons the current document and the rest of the current line, and records the damage in `table`.
    pub(super) fn abort(&mut self, table: &mut RowBuilder) {
        *self = Self { skip_line: true, is_sampling: self.is_sampling, ..Self::default() };
        table.abort_entry();
    }

    /// Parses one line, or the start of one unless `is_complete` is set. Returns the number of bytes consumed.
    fn parse_line(&mut self, line: &[u8], is_complete: bool, table: &mut RowBuilder) -> usize {
        let mut at = 0;
        while let Some(byte) = line.get(at).filter(|_| !self.skip_line) {
            if matches!(byte, b' ' | b',' | b':' | b'\t' | b'\r') {
                at += 1;
                continue;
            }
            let rest = &line[at..];
            if self.stack.is_empty()
                && !(starts_document(rest) && (is_complete || rest.len() >= MIN_DOCUMENT_START_BYTES))
            {
                let indented = line[..at].trim_ascii_end().len();
                if !is_complete {
                    return indented;
                }
                table.add_continuation(&line[indented..]);
                break;
            }
            match self.parse_token(rest, is_complete, table) {
                Ok(length) => at += length,
                Err(JsonTokenError::Incomplete) if !is_complete => return at,
                Err(_) => self.abort(table),
            }
        }
        // Between documents, leave trailing spaces unconsumed: they may be the indentation of a line that is not JSON.
        if is_complete || !self.stack.is_empty() { line.len() } else { line.trim_ascii_end().len() }
    }

    /// Parses the token at the start of `rest`, and returns its length.
    #[inline]
    fn parse_token(&mut self, rest: &[u8], is_complete: bool, table: &mut RowBuilder) -> Result<usize, JsonTokenError> {
        match rest[0] {
            b'"' => match self.stack.last() {
                Some(&JsonContainer { field, elements: None, .. }) if self.key.is_none() => {
                    self.parse_key(field, rest, table)
                }
                _ => {
                    let (text, length) = parse_json_string(rest)?;
                    self.add_scalar(Some(&text), table).map(|()| length)
                }
            },
            b'{' | b'[' if self.stack.len() >= MAX_DEPTH => {
                table.is_too_deep = true;
                Err(JsonTokenError::Invalid)
            }
            bracket @ (b'{' | b'[') => {
                if self.stack.is_empty() {
                    table.marks.begin_reply();
                }
                let (field, is_row) = self.begin_value(table)?;
                self.stack.push(JsonContainer {
                    field,
                    elements: (bracket == b'[').then_some(0),
                    is_row,
                    first_cell: table.open_cell_count(),
                });
                Ok(1)
            }
            bracket @ (b'}' | b']') => self.close_container(bracket == b']', table).map(|()| 1),
            b'-' | b'0'..=b'9' | b't' | b'f' | b'n' => {
                let end = rest.iter().position(|byte| matches!(byte, b',' | b'}' | b']' | b' ' | b'\r'));
                let word = &rest[..end.or(is_complete.then_some(rest.len())).ok_or(JsonTokenError::Incomplete)?];
                self.add_scalar(Some(word).filter(|word| *word != b"null"), table).map(|()| word.len())
            }
            _ => Err(JsonTokenError::Invalid),
        }
    }

    #[inline]
    fn parse_key(&mut self, object: FieldId, rest: &[u8], table: &mut RowBuilder) -> Result<usize, JsonTokenError> {
        let (key, length) = match table.fields.predict_key(self.last_key, object, rest) {
            Some(expected) => expected,
            None => {
                let (name, length) = parse_json_string(rest)?;
                let key = table.fields.child(object, &name);
                // A key with escapes differs from its stored name, so it cannot be predicted by comparing bytes.
                table.fields.0[self.last_key].next_key = if length == name.len() + 2 { key } else { ROOT };
                (key, length)
            }
        };
        (self.key, self.last_key) = (Some(key), key);
        Ok(length)
    }

    /// Returns the field of the value that starts here, and whether a row was opened for it.
    #[inline]
    fn begin_value(&mut self, table: &mut RowBuilder) -> Result<(FieldId, bool), JsonTokenError> {
        let (list, index) = match self.stack.last_mut() {
            None => (ROOT, 0),
            Some(JsonContainer { elements: None, .. }) => {
                return Ok((self.key.take().ok_or(JsonTokenError::Invalid)?, false));
            }
            Some(JsonContainer { field, elements: Some(count), .. }) => (*field, std::mem::replace(count, *count + 1)),
        };
        if list != ROOT && !self.is_sampling && !table.fields.0[list].is_list {
            return Ok((table.fields.child_at(list, index), false));
        }
        table.open_row(list, index);
        if table.fields.0[list].is_keyed {
            table.add_key(list);
        }
        Ok((table.fields.child(list, b""), true))
    }

    #[inline]
    fn add_scalar(&mut self, value: Option<&[u8]>, table: &mut RowBuilder) -> Result<(), JsonTokenError> {
        let (field, mut is_row) = self.begin_value(table)?;
        if !is_row && table.fields.0[field].is_keyed {
            table.open_row(field, 0);
            table.add_key(field);
            is_row = true;
        }
        if let Some(value) = value {
            if self.stack.len() <= PartialMarks::MAX_DEPTH {
                table.observe_mark(field, value);
            }
            if let Some(array) = self.current_array().filter(|_| !is_row)
                && let Some((name, value)) = split_tag(value)
            {
                table.add_named(array, name, value);
            }
            table.add(field, value);
        }
        if is_row {
            table.close_row();
        }
        Ok(())
    }

    fn close_container(&mut self, is_array: bool, table: &mut RowBuilder) -> Result<(), JsonTokenError> {
        let fits = |container: &JsonContainer| container.elements.is_some() == is_array && self.key.is_none();
        let container = self.stack.pop().filter(fits).ok_or(JsonTokenError::Invalid)?;
        if container.is_row {
            table.close_row();
        } else if let Some(array) = self.current_array() {
            table.collapse_key_value(array, container.first_cell);
        }
        Ok(())
    }

    fn current_array(&self) -> Option<FieldId> {
        self.stack.last().filter(|container| container.elements.is_some()).map(|container| container.field)
    }
}

/// Splits a tag such as `pod_name:db-0` into name and value. Tags are stored by name, because their order in an array
/// varies.
fn split_tag(value: &[u8]) -> Option<(&[u8], &[u8])> {
    let length = value.iter().position(|byte| !byte.is_ascii_lowercase() && !b"_-.".contains(byte))?;
    let (name, rest) = value.split_at(length);
    Some((name, rest.strip_prefix(b":").filter(|value| !name.is_empty() && !value.contains(&b' '))?))
}

/// Statistics on where server lines occur in the arrays of one field.
#[derive(Default)]
struct ArrayStats {
    server_lines: usize,
    /// The array indexes at which server lines occur.
    positions: BTreeSet<usize>,
    /// The number of arrays that have more elements than there are `positions`.
    longer: usize,
    /// The rows that contain such an array with a server line.
    parent_rows: BTreeSet<Option<usize>>,
}

impl ArrayStats {
    fn collect(rows: &RowBatch) -> BTreeMap<FieldId, Self> {
        let mut arrays: BTreeMap<FieldId, Self> = BTreeMap::new();
        for (row, _) in rows.server_line_cells() {
            let array = arrays.entry(row.list).or_default();
            array.server_lines += 1;
            array.positions.insert(row.index);
            array.parent_rows.insert(row.parent);
        }
        for row in &rows.rows {
            arrays.entry(row.list).and_modify(|array| array.longer += usize::from(row.index == array.positions.len()));
        }
        arrays
    }

    /// Returns whether each array is a single entry rather than a list, as in
    /// `["1795506509001000000", "2026-11-24 …"]`, where the server line always has the same position among other
    /// values.
    fn is_single_entry(&self) -> bool {
        self.positions.len() <= 2
            && self.longer + 1 >= self.parent_rows.len()
            && self.longer > 1
            && self.parent_rows.len() > self.positions.len()
    }
}
