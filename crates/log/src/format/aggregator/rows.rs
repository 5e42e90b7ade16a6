//! The common representation that all export layouts are parsed into: batches of rows, each with cells that hold a
//! field and a value.
//!
//! A nested row inherits the cells of its parents, in the way that a log entry inherits the labels of its stream.

use std::ops::Range;

use serde_json::Value;

use super::fields::{FieldId, FieldTree, OVERFLOW, ROOT};
use super::partial::PartialMarks;
use super::values::{contains_server_line, logfmt_pairs, parse_envelope};

/// A batch is finished once it reaches this size.
const BATCH_BYTES: usize = 64 << 10;

/// A group's labels may follow its entries, so a batch stays open for up to this many bytes while waiting for the group
/// to end.
const MAX_LABEL_WAIT_BYTES: usize = 3 << 20;

/// A longer entry is treated as damaged, which bounds memory use.
pub(super) const MAX_ENTRY_BYTES: usize = 4 << 20;
/// Limits the number of cells in the open rows. Further values are discarded.
const MAX_OPEN_CELLS: usize = 4096;

/// One value of a row.
#[derive(Clone, Debug)]
pub(super) struct ExportCell {
    pub(super) field: FieldId,
    /// The position of the value in its batch's buffer.
    value: Range<usize>,
    /// The number of the raw line in which the value starts.
    pub(super) line: u64,
}

/// One entry, or one group of entries.
#[derive(Clone, Debug)]
pub(super) struct ExportRow {
    /// The field of the list that contains the row.
    pub(super) list: FieldId,
    /// The row's position in that list.
    pub(super) index: usize,
    /// The index of the enclosing row in the same batch.
    pub(super) parent: Option<usize>,
    /// Whether the row has child rows and is therefore not an entry itself.
    pub(super) is_group: bool,
    cells: Range<usize>,
}

/// A batch of rows in file order, with the storage for their cells and values.
#[derive(Clone, Debug, Default)]
pub(super) struct RowBatch {
    pub(super) rows: Vec<ExportRow>,
    cells: Vec<ExportCell>,
    values: Vec<u8>,
}

impl RowBatch {
    pub(super) fn direct_cells(&self, row: &ExportRow) -> &[ExportCell] {
        &self.cells[row.cells.clone()]
    }

    /// Returns the row's own cells, followed by those of its enclosing rows.
    pub(super) fn cells<'a>(&'a self, row: &'a ExportRow) -> impl Iterator<Item = &'a ExportCell> {
        std::iter::successors(Some(row), |row| self.rows.get(row.parent?)).flat_map(|row| self.direct_cells(row))
    }

    pub(super) fn value(&self, cell: &ExportCell) -> &[u8] {
        &self.values[cell.value.clone()]
    }

    pub(super) fn get(&self, row: &ExportRow, field: FieldId) -> Option<&[u8]> {
        self.cells(row).find(|cell| cell.field == field).map(|cell| self.value(cell))
    }

    /// Returns the cells that contain server lines, each with its row.
    pub(super) fn server_line_cells(&self) -> impl Iterator<Item = (&ExportRow, &ExportCell)> {
        let cells = self.rows.iter().flat_map(|row| self.direct_cells(row).iter().map(move |cell| (row, cell)));
        cells.filter(|(_, cell)| contains_server_line(self.value(cell)))
    }

    /// Replaces the value of `field` in each row for which `replacement` returns a new one.
    pub(super) fn rewrite(
        &mut self,
        field: FieldId,
        replacement: impl Fn(&Self, &ExportRow, &[u8]) -> Option<Vec<u8>>,
    ) {
        for index in 0..self.rows.len() {
            let row = &self.rows[index];
            let Some(cell) = row.cells.clone().find(|cell| self.cells[*cell].field == field) else { continue };
            if let Some(value) = replacement(self, row, self.value(&self.cells[cell])) {
                self.cells[cell].value = self.push_value(&value);
            }
        }
    }

    pub(super) fn size_bytes(&self) -> usize {
        self.values.len() + size_of_val(&self.cells[..]) + size_of_val(&self.rows[..])
    }

    fn push_value(&mut self, value: &[u8]) -> Range<usize> {
        self.values.extend_from_slice(value);
        self.values.len() - value.len()..self.values.len()
    }
}

/// A row that is still being parsed.
#[derive(Clone, Debug)]
struct OpenRow {
    row: usize,
    first_cell: usize,
    /// The size of the batch when the row was opened. `None` if the row was carried over from an earlier batch, in
    /// which case it accepts no more cells.
    start_bytes: Option<usize>,
}

/// Assembles rows and cells from a parser's calls, and groups them into batches.
#[derive(Clone, Debug, Default)]
pub(super) struct RowBuilder {
    pub(super) fields: FieldTree,
    /// Whether only a sample is being parsed for detection. A sample stays in one batch.
    pub(super) is_sample: bool,
    /// The number of the raw line being parsed.
    pub(super) line: u64,
    /// The first line in which something could not be parsed or stored.
    pub(super) first_damaged_line: Option<u64>,
    /// Whether a JSON document has more levels than the parser follows.
    pub(super) is_too_deep: bool,
    pub(super) marks: PartialMarks,
    /// The finished batches, for the caller to take.
    pub(super) finished: Vec<RowBatch>,
    pub(super) batch: RowBatch,
    open_rows: Vec<OpenRow>,
    /// The cells of the open rows.
    open_cells: Vec<ExportCell>,
    batch_count: u64,
}

impl RowBuilder {
    pub(super) fn new(fields: FieldTree, line: u64) -> Self {
        Self { fields, line, ..Self::default() }
    }

    pub(super) fn for_sample(fields: FieldTree) -> Self {
        Self { is_sample: true, ..Self::new(fields, 1) }
    }

    /// Starts a row at position `index` of `list`, nested in the currently open row.
    pub(super) fn open_row(&mut self, list: FieldId, index: usize) {
        let parent = self.open_rows.last().map(|open| open.row);
        if let Some(parent) = parent {
            self.batch.rows[parent].is_group = true;
        }
        self.open_rows.push(OpenRow {
            row: self.batch.rows.len(),
            first_cell: self.open_cells.len(),
            start_bytes: Some(self.batch.size_bytes()),
        });
        self.batch.rows.push(ExportRow { list, index, parent, is_group: false, cells: 0..0 });
    }

    /// Adds the path of `field` to the open row as a label named `key`.
    pub(super) fn add_key(&mut self, field: FieldId) {
        let name = self.fields.path(field);
        self.add_named(ROOT, b"key", name.as_bytes());
    }

    /// Ends the innermost open row, and finishes the batch if it is full.
    pub(super) fn close_row(&mut self) {
        let Some(open) = self.open_rows.pop() else { return };
        let start = self.batch.cells.len();
        self.batch.cells.extend(self.open_cells.drain(open.first_cell..));
        self.batch.rows[open.row].cells = start..self.batch.cells.len();
        let bytes = self.batch.size_bytes();
        let awaits_labels = self
            .open_rows
            .last()
            .and_then(|open| open.start_bytes)
            .is_some_and(|start_bytes| bytes - start_bytes < MAX_LABEL_WAIT_BYTES);
        if bytes >= BATCH_BYTES && !awaits_labels && !self.is_sample {
            self.finish_batch();
        }
    }

    /// Records damage and closes all open rows. The incomplete entry is dropped, because it may lack the label that
    /// names its server.
    pub(super) fn abort_entry(&mut self) {
        self.first_damaged_line.get_or_insert(self.line);
        if let Some(incomplete) = self.open_rows.last().filter(|open| !self.batch.rows[open.row].is_group) {
            self.open_cells.truncate(incomplete.first_cell);
        }
        while !self.open_rows.is_empty() {
            self.close_row();
        }
    }

    /// Adds a line that is not an entry. It continues the previous entry.
    pub(super) fn add_continuation(&mut self, line: &[u8]) {
        self.open_row(ROOT, 0);
        self.add_cell(ROOT, line);
        self.close_row();
    }

    /// Adds a value to the open row. If the value contains JSON, a label set or an envelope, its parts are also added
    /// as child fields.
    #[inline]
    pub(super) fn add(&mut self, field: FieldId, value: &[u8]) {
        self.add_cell(field, value);
        if value.first() == Some(&b'{') {
            self.add_braced(field, value);
        } else if self.is_sample || self.fields.0[field].has_envelope {
            self.add_envelope_fields(field, value);
        }
    }

    pub(super) fn add_named(&mut self, parent: FieldId, name: &[u8], value: &[u8]) {
        let field = self.fields.child(parent, name);
        self.add(field, value);
    }

    /// Returns the number of cells in the open rows.
    pub(super) fn open_cell_count(&self) -> usize {
        self.open_cells.len()
    }

    /// If the cells from `first_cell` on form a pair such as `{"key": "host", "value": "db1"}`, replaces them with one
    /// cell for the field `host` of `array`.
    pub(super) fn collapse_key_value(&mut self, array: FieldId, first_cell: usize) {
        let Some([first, second]) = self.open_cells.get(first_cell..) else { return };
        let is_key = |cell: &ExportCell| matches!(&self.fields.0[cell.field].name[..], b"key" | b"field" | b"name");
        let Some((key, value)) = [(first, second), (second, first)].into_iter().find(|(key, _)| is_key(key)) else {
            return;
        };
        let cell = ExportCell { field: self.fields.child(array, self.batch.value(key)), ..value.clone() };
        self.open_cells.splice(first_cell.., [cell]);
    }

    /// Finishes the current batch and carries the open rows over to the next one. The innermost open row gets the batch
    /// number as the label `#`, which stands in for labels that arrive too late.
    pub(super) fn finish_batch(&mut self) {
        self.batch_count += 1;
        if let Some(open) = self.open_rows.last() {
            self.add_named(self.batch.rows[open.row].list, b"#", self.batch_count.to_string().as_bytes());
        }
        let rows = BATCH_BYTES / 128;
        let mut next = RowBatch {
            values: Vec::with_capacity(BATCH_BYTES),
            cells: Vec::with_capacity(2 * rows),
            rows: Vec::with_capacity(rows),
        };
        let start = self.batch.cells.len();
        self.batch.cells.extend_from_slice(&self.open_cells);
        self.open_cells.iter_mut().for_each(|cell| cell.value = next.push_value(self.batch.value(cell)));
        let ends: Vec<usize> =
            self.open_rows.iter().skip(1).map(|open| open.first_cell).chain([self.open_cells.len()]).collect();
        for (depth, (open, end)) in self.open_rows.iter_mut().zip(ends).enumerate() {
            let row = &mut self.batch.rows[open.row];
            next.rows.push(ExportRow { parent: depth.checked_sub(1), ..row.clone() });
            row.cells = start + open.first_cell..start + end;
            (open.row, open.start_bytes) = (depth, None);
        }
        self.finished.push(std::mem::replace(&mut self.batch, next));
    }

    #[inline]
    fn add_cell(&mut self, field: FieldId, value: &[u8]) {
        let has_capacity = self.open_cells.len() < MAX_OPEN_CELLS && self.batch.values.len() < 4 * MAX_ENTRY_BYTES;
        if field != OVERFLOW && has_capacity && self.open_rows.last().is_some_and(|open| open.start_bytes.is_some()) {
            self.open_cells.push(ExportCell { field, value: self.batch.push_value(value), line: self.line });
        } else if contains_server_line(value) {
            self.first_damaged_line.get_or_insert(self.line);
        }
    }

    /// Adds the members of a value in braces as child fields. The value is a log shipper's JSON object, or a label set
    /// such as `{pod="db-0", container="mariadb"}`.
    fn add_braced(&mut self, field: FieldId, value: &[u8]) {
        // A value from `tag: [time, {…}]` still has the closing bracket.
        let value = value.trim_suffix(b"]");
        let Some(inner) = value[1..].trim_ascii().strip_suffix(b"}").filter(|_| value.len() < 4 * BATCH_BYTES) else {
            return;
        };
        if inner.starts_with(b"\"") {
            self.add_json(field, &serde_json::from_slice(value).unwrap_or_default());
        } else {
            for (name, value) in logfmt_pairs(inner) {
                let field = self.fields.child(field, name);
                self.add_cell(field, &value);
            }
        }
    }

    fn add_json(&mut self, field: FieldId, value: &Value) {
        match value {
            Value::String(text) => self.add(field, text.as_bytes()),
            Value::Object(members) => {
                for (name, value) in members {
                    let field = self.fields.child(field, name.as_bytes());
                    self.add_json(field, value);
                }
            }
            _ => {}
        }
    }

    /// If `value` has a syslog or container envelope, adds its text, host and pod as child fields.
    fn add_envelope_fields(&mut self, field: FieldId, value: &[u8]) {
        let Some(envelope) = parse_envelope(value) else { return };
        let node = &mut self.fields.0[field];
        node.has_envelope = node.has_envelope || contains_server_line(&envelope.text);
        for (name, value) in [("text", Some(envelope.text)), ("host", envelope.host), ("pod", envelope.pod)] {
            let Some(value) = value.filter(|_| self.fields.0[field].has_envelope) else { continue };
            let field = self.fields.child(field, name.as_bytes());
            self.add_cell(field, &value);
            if value.starts_with(b"{") {
                self.add_braced(field, &value);
            }
        }
    }
}
