//! Reads exports from any log aggregator and splits them into one log per server. An export consists of entries with
//! fields. One field holds the log lines, and others (labels) identify the server.
//!
//! No layout belongs to a vendor. The layout's parser turns bytes into rows, the message and timestamp fields are
//! recognized by their content, and each entry is assigned to a server by the labels that are inferred to identify
//! servers. Damaged entries are skipped with a warning.

mod columns;
mod csv;
mod fields;
mod inference;
mod json;
mod label;
mod layout;
mod partial;
mod resolver;
mod roles;
mod rows;
mod split_fields;
mod values;
pub mod yaml;

use layout::ExportLayout;
pub use resolver::{CLUSTER_FIELD, GroupingFields, SERVER_FIELD};
use resolver::{MAX_EXPORT_SERVERS, ServerResolver};
use roles::FieldRoles;
use rows::{MAX_ENTRY_BYTES, RowBatch, RowBuilder};
use split_fields::SplitFields;

use super::envelope::BYTE_ORDER_MARK;
use super::origin::{DecodedLines, OriginTracker};
use super::servers::{self, SourceServer};
use crate::parse::timestamp::Timestamp;

/// How many bytes suffice to rule out an export for most files.
const QUICK_SAMPLE_BYTES: usize = 8 << 10;

/// A file counts as an export only if a server line occurs within this many bytes.
pub const EXPORT_SAMPLE_BYTES: usize = 512 << 10;

/// After a new label value appears, this many rows are buffered to find out whether it stands for a new server.
const INFERENCE_ROWS: usize = 2000;
/// Limits the size of the rows buffered for that purpose.
const MAX_INFERENCE_BYTES: usize = 4 << 20;

/// Returns how many leading bytes of a file are needed to decide whether it is an export, given the bytes `head` read
/// so far. Call it again once that many are available, because the answer can grow.
pub fn required_sample_bytes(head: &[u8], grouping: &GroupingFields) -> usize {
    if head.len() >= QUICK_SAMPLE_BYTES && may_be_export(head, grouping) {
        EXPORT_SAMPLE_BYTES
    } else {
        QUICK_SAMPLE_BYTES
    }
}

fn may_be_export(head: &[u8], grouping: &GroupingFields) -> bool {
    let sample = strip_bom(&head[..head.len().min(QUICK_SAMPLE_BYTES)]);
    !layout::is_plain_log(sample) && (grouping.is_specified() || !layout::is_line_format(sample))
}

/// Returns the warning for a file whose `head` begins a JSON document with too many levels to be read as an export.
pub(crate) fn depth_warning(head: &[u8]) -> Option<String> {
    let sample = strip_bom(&head[..head.len().min(QUICK_SAMPLE_BYTES)]);
    if !json::starts_document(sample) {
        return None;
    }
    let mut table = RowBuilder::for_sample(Default::default());
    json::JsonExportParser::default().read(sample, true, &mut table);
    table.is_too_deep.then(describe_depth_limit)
}

fn describe_depth_limit() -> String {
    format!("the JSON is nested more than {} levels deep, which is the limit; export only the entries", json::MAX_DEPTH)
}

fn strip_bom(head: &[u8]) -> &[u8] {
    head.trim_prefix(BYTE_ORDER_MARK)
}

/// An incremental reader for one export. Its memory use does not grow with the size of the export.
#[derive(Clone, Debug)]
pub struct ExportReader {
    layout: ExportLayout,
    /// The start of an incomplete entry or token. `None` before the first byte has arrived.
    unparsed: Option<Vec<u8>>,
    table: RowBuilder,
    /// Set if the export stores time, level and message in separate fields.
    split_fields: Option<SplitFields>,
    roles: FieldRoles,
    resolver: ServerResolver,
    /// The rows that are buffered until label inference has run.
    pending: Vec<RowBatch>,
    /// How many more rows to buffer before label inference runs.
    rows_needed: usize,
    /// The reason why the export cannot be used. No lines are emitted while it is set.
    fatal_error: Option<String>,
    output: ExportOutput,
}

/// The decoded lines of each server, by server index.
#[derive(Clone, Debug, Default)]
struct ExportOutput {
    servers: Vec<SourceServer>,
    lines: Vec<DecodedLines>,
    tracker: OriginTracker,
    /// The number of elements in the lists of entries, whether or not they have a line.
    entries: u64,
    /// The server index and timestamp of the latest entry, which its continuation lines inherit.
    latest: (Option<usize>, Option<Timestamp>),
}

impl ExportReader {
    /// Returns a reader if `head`, the start of a file, is an export. `first_line` is the number of its first line.
    /// `head` is only examined and must still be passed to [`Self::push`].
    pub fn detect(head: &[u8], grouping: &GroupingFields, first_line: u64) -> Option<Self> {
        let sample = may_be_export(head, grouping).then(|| strip_bom(&head[..head.len().min(EXPORT_SAMPLE_BYTES)]))?;
        ExportLayout::candidates(sample).find_map(|(layout, fields)| {
            let mut sample_table = RowBuilder::for_sample(fields);
            layout.clone().read(sample, true, &mut sample_table);
            let split_fields = SplitFields::detect(&sample_table.batch);
            split_fields.iter().for_each(|split_fields| split_fields.reassemble(&mut sample_table.batch));
            let roles = FieldRoles::detect(&sample_table.batch, &sample_table.fields)?;
            let (table, resolver) =
                (RowBuilder::new(sample_table.fields, first_line), ServerResolver::new(grouping.clone()));
            let (unparsed, pending, rows_needed, fatal_error, output) = Default::default();
            let export = Self {
                layout,
                unparsed,
                table,
                split_fields,
                roles,
                resolver,
                pending,
                rows_needed,
                fatal_error,
                output,
            };
            (!export.layout.is_ambiguous() || export.clone().splits_into_servers(sample_table.batch)).then_some(export)
        })
    }

    /// Parses the next bytes, which may be split at any position.
    pub fn push(&mut self, bytes: &[u8]) {
        let bytes = if self.unparsed.is_none() { strip_bom(bytes) } else { bytes };
        let unparsed = self.unparsed.get_or_insert_default();
        unparsed.extend_from_slice(bytes);
        let consumed = self.layout.read(unparsed, false, &mut self.table);
        unparsed.drain(..consumed);
        if unparsed.len() > MAX_ENTRY_BYTES {
            self.layout.abort_entry(&mut self.table);
            self.table.line += memchr::memchr_iter(b'\n', &std::mem::take(unparsed)).count() as u64;
        }
        std::mem::take(&mut self.table.finished).into_iter().for_each(|rows| self.process_batch(rows));
    }

    /// Processes all buffered input. Call this at the end of the input.
    pub fn finish(&mut self) {
        self.layout.read(&self.unparsed.take().unwrap_or_default(), true, &mut self.table);
        self.table.finish_batch();
        std::mem::take(&mut self.table.finished).into_iter().for_each(|rows| self.process_batch(rows));
        self.infer_and_flush();
    }

    /// Returns each server with its buffer of decoded lines, which the caller should drain.
    pub fn servers(&mut self) -> impl Iterator<Item = (&SourceServer, &mut DecodedLines)> {
        self.output.servers.iter().zip(&mut self.output.lines)
    }

    /// Returns the name of the export's layout.
    pub fn format_name(&self) -> &'static str {
        self.layout.name()
    }

    /// Returns the name of the first server, if it has one.
    pub fn host(&self) -> Option<String> {
        self.output.servers.first().map(|server| server.name.clone()).filter(|name| !name.is_empty())
    }

    /// Returns the pod and container names from fields that are named accordingly. They indicate the platform.
    pub fn source_names(&self) -> servers::SourceNames {
        self.resolver.source_names(&self.table.fields)
    }

    /// Returns messages for the user that explain why lines were skipped and what to do about it.
    pub fn warnings(&self) -> Vec<String> {
        let damaged = self.table.first_damaged_line.map(|line| {
            format!(
                "this {} is truncated or corrupt at line {line}, so entries are missing; export the logs again",
                self.format_name()
            )
        });
        let too_many_servers = self.resolver.is_over_limit.then(|| {
            format!(
                "the file contains more than {MAX_EXPORT_SERVERS} servers, and the rest were skipped; export one \
                 cluster, or use --by FIELD"
            )
        });
        let damaged = self.table.is_too_deep.then(describe_depth_limit).or(damaged);
        [self.fatal_error.clone(), damaged, too_many_servers].into_iter().flatten().collect()
    }

    /// Returns a message for the user if the export itself says that it lacks entries.
    pub fn partial_notice(&self) -> Option<String> {
        let mark = self.table.marks.describe(self.output.entries)?;
        Some(format!("the export says that it is incomplete ({mark}); export all entries of the period"))
    }

    /// Returns whether `rows` come from several servers, or have the grouping fields that the user named.
    fn splits_into_servers(mut self, rows: RowBatch) -> bool {
        self.process_batch(rows);
        self.infer_and_flush();
        self.output.servers.len() > 1 || (self.resolver.grouping.is_specified() && self.fatal_error.is_none())
    }

    /// Emits `rows`, or buffers them if a new label value requires label inference first.
    fn process_batch(&mut self, mut rows: RowBatch) {
        self.split_fields.iter().for_each(|split_fields| split_fields.reassemble(&mut rows));
        self.roles.learn_text_fields(&rows);
        let observe = |is_new, entry| is_new | self.resolver.observe_labels(entry, &self.table.fields);
        let is_new = self.roles.entries(&rows).fold(self.output.servers.is_empty() && self.pending.is_empty(), observe);
        if !is_new && self.pending.is_empty() {
            return self.emit(&rows);
        }
        self.rows_needed = if is_new { INFERENCE_ROWS } else { self.rows_needed.saturating_sub(rows.rows.len()) };
        self.pending.push(rows);
        // Allow a larger buffer right after a new value, which needs some following rows to be evaluated.
        let max_bytes = if is_new { 2 * MAX_INFERENCE_BYTES } else { MAX_INFERENCE_BYTES };
        if self.rows_needed == 0 || self.pending.iter().map(RowBatch::size_bytes).sum::<usize>() > max_bytes {
            self.infer_and_flush();
        }
    }

    /// Infers from the buffered rows which labels identify servers, then emits those rows.
    fn infer_and_flush(&mut self) {
        let pending = std::mem::take(&mut self.pending);
        if !pending.is_empty() {
            self.resolver.infer_key(pending.iter().flat_map(|rows| self.roles.entries(rows)), &self.table.fields);
            self.fatal_error = self
                .split_fields
                .and_then(SplitFields::missing_field_error)
                .or_else(|| self.resolver.missing_field_error(&self.table.fields));
            pending.iter().for_each(|rows| self.emit(rows));
            self.output.servers = self.resolver.servers();
        }
    }

    /// Appends the text of each entry to the buffer of its server.
    fn emit(&mut self, rows: &RowBatch) {
        let ExportOutput { servers, lines, tracker, entries, latest } = &mut self.output;
        *entries += rows.rows.iter().filter(|row| !row.is_group && row.parent.is_some()).count() as u64;
        for entry in self.roles.entries(rows).filter(|_| self.fatal_error.is_none()) {
            if !entry.is_continuation() {
                *latest = (self.resolver.resolve(entry), self.roles.timestamp(entry).or(latest.1));
                // Give only the first line of an entry a non-empty raw range. Reordering uses that to keep the lines of
                // an entry together.
                tracker.advance(1);
            }
            let Some(server) = latest.0 else { continue };
            if server >= lines.len() {
                lines.resize_with(server + 1, DecodedLines::default);
            }
            tracker.emit(entry.text(), entry.text_cell.line, latest.1, &mut lines[server]);
        }
        if servers.len() < lines.len() {
            *servers = self.resolver.servers();
        }
    }
}
