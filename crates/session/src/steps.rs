//! Determines the order in which the files of all logs are read, and reports progress.

use std::path::PathBuf;

use galera_rca_input::{LogSource, MergeSource, is_stream, uncached_entry_position};
use galera_rca_log::decode::DecodeOptions;
use galera_rca_scan::scanner::Scanner;

use super::feed::{BlockReader, ReadStep};
use super::merge::{self, LogMerger, SourceOrigin};

/// Log index, file index within that log, and path.
type IndexedFile<'a> = (usize, usize, &'a PathBuf);

/// An iterator over the read steps of all logs: first the logs made of consecutive files, then those whose overlapping
/// sources must be merged.
pub(crate) struct ReadSteps<'a> {
    sequential: BlockReader<'a>,
    merged: std::iter::Flatten<std::vec::IntoIter<LogMerger<'a>>>,
    /// The number of decoded bytes so far.
    bytes_read: u64,
    progress: &'a (dyn Fn(u64) + Sync),
}

impl<'a> ReadSteps<'a> {
    /// Creates the iterator for sources, each with the index of its log and of its `options`. `progress` is called after each block with the
    /// total number of decoded bytes.
    pub(crate) fn new(
        sources: Vec<(usize, &'a LogSource)>,
        scanner: &'a Scanner,
        options: &'a [DecodeOptions],
        progress: &'a (dyn Fn(u64) + Sync),
    ) -> Self {
        let (overlapping, sequential): (Vec<_>, Vec<_>) = sources.into_iter().partition(|(_, log)| log.needs_merge());
        let merger = |(log, source)| LogMerger::new(log, merge_sources(log, source, options), scanner);
        let merged = overlapping.into_iter().map(merger).collect::<Vec<_>>().into_iter().flatten();
        Self {
            sequential: BlockReader::new(order_by_archive_pass(sequential), options),
            merged,
            bytes_read: 0,
            progress,
        }
    }

    /// Accepts the buffer of a processed block for reuse.
    pub(crate) fn recycle(&mut self, text: Vec<u8>) {
        self.sequential.recycle(text);
    }
}

impl Iterator for ReadSteps<'_> {
    type Item = ReadStep;

    fn next(&mut self) -> Option<ReadStep> {
        let step = self.sequential.next().or_else(|| self.merged.next())?;
        if let ReadStep::Block { block, .. } = &step {
            self.bytes_read += block.text.len() as u64;
            (self.progress)(self.bytes_read);
        }
        Some(step)
    }
}

fn indexed_files(log: usize, source: &LogSource) -> impl Iterator<Item = IndexedFile<'_>> {
    source.files.iter().enumerate().map(move |(file, path)| (log, file, path))
}

/// Orders the files so that each archive is traversed as few times as possible, while each log keeps its own file
/// order. Seeking backward in an archive means decompressing it again. Pipes come first, because only reading them shows
/// their dates, from which the other logs may take their year.
fn order_by_archive_pass(logs: Vec<(usize, &LogSource)>) -> Vec<IndexedFile<'_>> {
    let mut ordered = Vec::new();
    for (log, source) in logs {
        let (mut pass, mut last) = (0, None);
        for file in indexed_files(log, source) {
            let position = uncached_entry_position(file.2).or(last.clone());
            pass += usize::from(position < last);
            last.clone_from(&position);
            ordered.push((!is_stream(file.2), pass, position, file));
        }
    }
    ordered.sort();
    ordered.into_iter().map(|(.., file)| file).collect()
}

/// Creates a merge source for each group of consecutive files in a log.
fn merge_sources<'a>(
    log: usize,
    source: &'a LogSource,
    options: &'a [DecodeOptions],
) -> Vec<merge::MergeSourceReader<'a>> {
    let mut rest = indexed_files(log, source);
    let mut sources = Vec::new();
    for group in &source.merge_sources {
        let mut feed = |files| BlockReader::new(rest.by_ref().take(files).collect(), options);
        match *group {
            MergeSource::Server { files } => {
                sources.push(merge::MergeSourceReader::new(feed(files), SourceOrigin::Server))
            }
            MergeSource::System { files } => {
                sources.push(merge::MergeSourceReader::new(feed(files), SourceOrigin::System))
            }
            MergeSource::Journal(ref journal) => {
                let feed = rest.next().map(|file| BlockReader::of_bytes(file, journal.clone(), options));
                sources.extend(feed.map(|feed| merge::MergeSourceReader::new(feed, SourceOrigin::System)));
            }
            MergeSource::PodEvents(ref events) => sources
                .extend(rest.next().map(|(_, file, _)| merge::MergeSourceReader::from_pod_events(log, file, events))),
        }
    }
    sources
}
