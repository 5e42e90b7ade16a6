//! Decodes the bytes of one file into blocks of the servers' own lines, in chronological order. All commands read logs
//! through [`LogDecoder`].
//!
//! The data passes through six steps. A reader removes the *envelopes* that syslog, a container runtime or a log
//! aggregator puts around each line, which leaves the lines as the server wrote them. The reorderer then restores the
//! chronological order. The joiner makes one line of a message that quotes a multi-line statement, and the replay filter
//! removes lines that were sent twice. The mask replaces passwords and keys, so that no later stage sees one. Finally, the
//! splitter separates the logs of servers that were concatenated.
//!
//! Input is fed in chunks, so a growing file is decoded exactly like a complete one. Decoding does not fail; problems
//! are reported by [`LogDecoder::warnings`].

use std::collections::BTreeMap;

use chrono::NaiveDate;

pub use crate::block::Block;
use crate::concat::ConcatSplitter;
use crate::format::aggregator::{ExportReader, GroupingFields, depth_warning, required_sample_bytes};
use crate::format::{Calendar, LogFormat, SourceNames, latest_timestamp};
pub use crate::lines::MAX_LINE_BYTES;
use crate::lines::{LineStreamDecoder, RecordChunker};
use crate::order::BlockReorderer;
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::sensitive::PasswordMask;
use crate::parse::timestamp::Timestamp;
use crate::replay::ReplayFilter;
use crate::spill::Spill;
use crate::statement_lines::StatementJoiner;

/// How many bytes are processed at a time. A block of this size fits in the CPU cache together with the scanner's
/// search filters.
pub const BLOCK_BYTES: usize = 96 << 10;

/// The settings for decoding that cannot be derived from the file itself.
#[derive(Clone, Debug)]
pub struct DecodeOptions {
    /// Completes timestamps that have no year.
    pub calendar: Calendar,
    /// The fields that identify servers and clusters in an export, if the user named any.
    pub grouping: GroupingFields,
    /// The temporary storage for reversing a long newest-first log.
    pub spill: Spill,
}

impl DecodeOptions {
    /// Returns options that infer the grouping fields and keep all lines in memory.
    pub fn new(calendar: Calendar) -> Self {
        Self { calendar, grouping: GroupingFields::default(), spill: Spill::default() }
    }

    /// Like [`Self::new`], with [`Calendar::with_year`].
    pub fn with_year(year: i32) -> Self {
        Self::new(Calendar::with_year(year))
    }
}

/// An incremental decoder for one file. Pass bytes to [`Self::feed`], take the results from [`Self::next_block`], and
/// call [`Self::finish`] at the end of the input.
#[derive(Clone, Debug)]
pub struct LogDecoder {
    options: DecodeOptions,
    first_line: u64,
    stage: DecodeStage,
    reorderer: BlockReorderer,
    /// The steps that keep state for each server, by server index.
    filters: BTreeMap<usize, (StatementJoiner, ReplayFilter, PasswordMask)>,
    splitter: ConcatSplitter,
    /// Why an input that begins like an export is not read as one.
    export_warning: Option<String>,
}

/// The reader for the input, once it is known whether the input is an export.
#[derive(Clone, Debug)]
enum DecodeStage {
    /// Undecided. `head` buffers the input until it has `required_bytes`.
    Sampling { head: Vec<u8>, required_bytes: usize },
    /// A line-oriented log.
    Lines(RecordChunker, Box<LineStreamDecoder>),
    /// An export from a log aggregator.
    Export(Box<ExportReader>),
}

impl LogDecoder {
    /// Creates a decoder whose first input byte belongs to line number `first_line`.
    pub fn new(options: &DecodeOptions, first_line: u64) -> Self {
        let reorderer = BlockReorderer::new(options.spill.clone());
        Self {
            options: options.clone(),
            first_line,
            stage: DecodeStage::Sampling { head: Vec::new(), required_bytes: 0 },
            reorderer,
            filters: BTreeMap::new(),
            splitter: ConcatSplitter::default(),
            export_warning: None,
        }
    }

    /// Decides up front whether the input is an export, for callers that can read ahead. `head` is the start of the
    /// input, as long as `required_sample_bytes` requests. It is only examined and must still be fed.
    ///
    /// Call this before feeding any bytes, because it discards what the decoder has buffered.
    pub fn detect_input_kind(&mut self, head: &[u8]) {
        self.stage = match ExportReader::detect(head, &self.options.grouping, self.first_line) {
            Some(export) => DecodeStage::Export(Box::new(export)),
            None => DecodeStage::Lines(
                RecordChunker::new(self.first_line),
                Box::new(LineStreamDecoder::new(self.options.calendar.clone())),
            ),
        };
        self.reorderer.is_export = self.is_export();
        self.export_warning = if self.is_export() { None } else { depth_warning(head) };
    }

    /// Decodes the next bytes, which may be split at any position.
    pub fn feed(&mut self, bytes: &[u8]) {
        bytes.chunks(BLOCK_BYTES).for_each(|chunk| self.feed_chunk(chunk));
    }

    /// Like [`Self::feed`], but avoids a copy. `bytes` must be complete lines that end at a record boundary, starting
    /// with line number `first_line`. Do not mix the two methods on one file.
    ///
    /// Unless the input is already known to be a line-oriented log, this is the same as [`Self::feed`], and
    /// `first_line` is ignored.
    pub fn feed_lines(&mut self, bytes: Vec<u8>, first_line: u64) {
        match &mut self.stage {
            DecodeStage::Lines(_, decoder) => self.reorderer.extend(decoder.push(bytes, first_line)),
            _ => self.feed(&bytes),
        }
    }

    /// Marks the end of the input, which releases all buffered lines to [`Self::next_block`].
    pub fn finish(&mut self) {
        self.finish_sampling();
        match &mut self.stage {
            DecodeStage::Sampling { .. } => {}
            DecodeStage::Lines(chunker, decoder) => {
                self.reorderer.extend(chunker.finish().into_iter().flat_map(|(rest, line)| decoder.push(rest, line)));
                self.reorderer.extend(decoder.finish());
            }
            DecodeStage::Export(export) => {
                export.finish();
                self.reorderer.extend(take_export_blocks(export, true));
            }
        }
        self.reorderer.finish();
    }

    /// Returns the next block that is ready for analysis, or `None` if there is none at the moment.
    pub fn next_block(&mut self) -> Option<Block> {
        loop {
            if let Some(block) = self.splitter.next_block() {
                return Some(block);
            }
            let Some(block) = self.reorderer.next_block() else { break };
            if let Some(date) = last_stated_date(&block) {
                self.options.calendar.observe(date);
            }
            let (joiner, replay_filter, mask) = self.filters.entry(block.server_index()).or_default();
            if let Some(block) = joiner.push(block).and_then(|block| replay_filter.push(block)) {
                self.splitter.push(block.masked(mask));
            }
        }
        if self.reorderer.has_ended {
            for (joiner, mut replay_filter, mut mask) in std::mem::take(&mut self.filters).into_values() {
                if let Some(block) = joiner.finish().and_then(|block| replay_filter.push(block)) {
                    self.splitter.push(block.masked(&mut mask));
                }
            }
            // The splitter holds back the last segment, and no further input will arrive to complete it.
            self.splitter.assign_segment();
        }
        self.splitter.next_block()
    }

    /// Returns whether the file is a concatenation of several servers' logs, without envelopes that name the servers.
    pub fn is_concatenated(&self) -> bool {
        self.splitter.has_several_servers()
    }

    /// Returns whether the input is an export from a log aggregator. An export may be a single line of any length.
    pub fn is_export(&self) -> bool {
        matches!(self.stage, DecodeStage::Export(_))
    }

    /// Returns whether the raw lines cannot be interpreted one by one from the top, because the input is an export,
    /// newest first, word-wrapped or escaped.
    pub fn needs_context(&self) -> bool {
        let is_wrapped_or_escaped =
            matches!(&self.stage, DecodeStage::Lines(_, decoder) if decoder.has_obscured_text());
        is_wrapped_or_escaped || self.is_export() || self.reorderer.is_reversed()
    }

    /// Returns the name of the detected log format or export layout.
    pub fn format_name(&self) -> &'static str {
        match &self.stage {
            DecodeStage::Sampling { .. } => LogFormat::Plain.name(),
            DecodeStage::Lines(_, decoder) => decoder.format_name(),
            DecodeStage::Export(export) => export.format_name(),
        }
    }

    /// Returns the host, pod, container and unit names found in the envelopes or labels so far.
    pub fn source_names(&self) -> SourceNames {
        match &self.stage {
            DecodeStage::Lines(_, decoder) => decoder.source_names().clone(),
            DecodeStage::Export(export) => export.source_names(),
            DecodeStage::Sampling { .. } => SourceNames::default(),
        }
    }

    /// Returns the pod, host or container name that the envelopes or labels give to the log, if any.
    pub fn host(&self) -> Option<String> {
        match &self.stage {
            DecodeStage::Sampling { .. } => None,
            DecodeStage::Lines(_, decoder) => decoder.host(),
            DecodeStage::Export(export) => export.host(),
        }
    }

    /// Returns messages that explain why lines are missing or out of order, and what to do. Each is worded to follow
    /// the file name.
    pub fn warnings(&self) -> Vec<String> {
        let export_warnings =
            if let DecodeStage::Export(export) = &self.stage { export.warnings() } else { Vec::new() };
        export_warnings.into_iter().chain(self.export_warning.clone()).chain(self.reorderer.warning.clone()).collect()
    }

    /// Returns a message like those of [`Self::warnings`] if the input is an export that says that it lacks entries.
    pub fn partial_notice(&self) -> Option<String> {
        if let DecodeStage::Export(export) = &self.stage { export.partial_notice() } else { None }
    }

    fn feed_chunk(&mut self, chunk: &[u8]) {
        match &mut self.stage {
            DecodeStage::Sampling { head, required_bytes } => {
                head.extend_from_slice(chunk);
                // A longer sample can show that still more is needed, so update the requirement before testing it
                // again.
                if head.len() >= *required_bytes {
                    *required_bytes = required_sample_bytes(head, &self.options.grouping);
                }
                if head.len() >= *required_bytes {
                    self.finish_sampling();
                }
            }
            DecodeStage::Lines(chunker, decoder) => {
                self.reorderer
                    .extend(chunker.push(chunk).into_iter().flat_map(|(records, line)| decoder.push(records, line)));
            }
            DecodeStage::Export(export) => {
                export.push(chunk);
                self.reorderer.extend(take_export_blocks(export, false));
            }
        }
    }

    /// Decides the kind of input from the buffered sample, if that is still open, and then decodes the sample.
    fn finish_sampling(&mut self) {
        if let DecodeStage::Sampling { head, .. } = &mut self.stage {
            let head = std::mem::take(head);
            self.detect_input_kind(&head);
            self.feed(&head);
        }
    }
}

fn take_export_blocks(export: &mut ExportReader, at_eof: bool) -> impl Iterator<Item = Block> {
    // Each block costs the scanner a pass over all signatures, so small blocks wait until they have grown or the input
    // ends.
    let ready = export.servers().filter(move |(_, pending)| at_eof || pending.text.len() >= BLOCK_BYTES / 2);
    ready.filter_map(move |(server, pending)| {
        let block = Block::take_from(pending, at_eof)?;
        Some(Block { server: Some(server.clone()), ..block })
    })
}

/// Feeds all of `text` to a new decoder and returns it finished, ready for [`LogDecoder::next_block`]. Meant for a
/// short input or the start of a long one.
pub fn decode_all(text: &[u8], options: &DecodeOptions) -> LogDecoder {
    let mut decoder = LogDecoder::new(options, 1);
    decoder.feed(text);
    decoder.finish();
    decoder
}

/// Returns the first server timestamp in the raw `bytes` as milliseconds since the Unix epoch, or `None` if there is
/// none. Used to order rotated files and to distinguish logs from other files.
pub fn first_timestamp_millis(bytes: &[u8]) -> Option<i64> {
    let timestamp = first_line_timestamp(bytes).or_else(|| first_line_timestamp(&decode_to_text(bytes)))?;
    Some(timestamp.utc_or_local().and_utc().timestamp_millis())
}

/// Returns the timestamp of the first line that has one in its prefix.
fn first_line_timestamp(text: &[u8]) -> Option<Timestamp> {
    let mut lines = text.split(|byte| *byte == b'\n');
    lines.find_map(|line| parse_line_prefix(line)?.timestamp)
}

/// Returns the latest date that the raw `bytes` of a log state with its year, or `None` if they state none.
pub fn latest_date(bytes: &[u8]) -> Option<NaiveDate> {
    blocks_without_year(bytes).filter_map(|block| last_stated_date(&block)).max()
}

/// Returns the last date near the end of `block` whose year was not inferred.
fn last_stated_date(block: &Block) -> Option<NaiveDate> {
    // A timestamp without a year has no time zone either.
    let envelope_time = block.origins.last().and_then(|line| line.envelope_time).filter(|time| time.offset.is_some());
    Some(envelope_time.or_else(|| latest_timestamp(&block.text))?.time.date())
}

/// Decodes a short input and returns the server's own lines.
pub fn decode_to_text(text: &[u8]) -> Vec<u8> {
    blocks_without_year(text).flat_map(|block| block.text).collect()
}

/// Decodes a short input for a caller that does not use inferred years.
fn blocks_without_year(text: &[u8]) -> impl Iterator<Item = Block> + use<> {
    let mut decoder = decode_all(text, &DecodeOptions::with_year(crate::format::syslog::LEAP_YEAR));
    std::iter::from_fn(move || decoder.next_block())
}
