//! Processes one log as it arrives: decodes its format, scans the lines, and collects the results for each server that
//! appears in it.
//!
//! Input that cannot be decoded is recorded as a problem and returned at the end.

use std::collections::BTreeMap;

use galera_rca_log::decode::{BLOCK_BYTES, Block, DecodeOptions, LogDecoder};
use galera_rca_log::format::SourceServer;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_model::recent::MAX_LOGS;
use galera_rca_model::retain::{Summarizer, extract_captures};
use galera_rca_scan::block::{ScanScratch, ScannedBlock};
use galera_rca_scan::scanner::Scanner;

use super::paste::{PasteSplitter, PastedFile};
use super::problem::{ProblemKind, SessionProblem};

/// A log that is being read incrementally. Complete records are collected once; the last record is held back because it
/// may continue.
#[derive(Clone)]
pub(crate) struct LogStream<'a> {
    scanner: &'a Scanner,
    /// The path under which fed lines are cited. Empty for a log read from whole files, until it is resumed.
    source: String,
    options: DecodeOptions,
    /// One summarizer per server. There is always at least one.
    servers: Vec<Summarizer<'a>>,
    /// Maps a file index and a server index within that file to an index into `servers`.
    summarizer_indexes: BTreeMap<(usize, usize), usize>,
    /// Whether a file has already named the server of the first summarizer.
    is_first_named: bool,
    /// The indexes of the servers whose lines another input has too.
    excluded_servers: Vec<usize>,
    pub problems: Vec<SessionProblem>,
    open: Option<Box<OpenFile>>,
    paste: PasteSplitter,
}

/// The file that is currently being fed.
#[derive(Clone)]
struct OpenFile {
    /// Index among the files of the log.
    number: usize,
    decoder: LogDecoder,
    bytes: u64,
}

impl<'a> LogStream<'a> {
    /// Creates a stream whose first server is collected by `first`.
    pub(crate) fn new(scanner: &'a Scanner, first: Summarizer<'a>, source: &str, options: DecodeOptions) -> Self {
        Self {
            scanner,
            source: source.to_owned(),
            options,
            servers: vec![first],
            summarizer_indexes: BTreeMap::new(),
            is_first_named: false,
            excluded_servers: Vec::new(),
            problems: Vec::new(),
            open: None,
            paste: PasteSplitter::default(),
        }
    }

    /// Closes the current file and starts a new one, whose first fed line has the number `line`.
    pub(crate) fn begin_file(&mut self, line: u64) {
        self.close_file();
        let (number, file) =
            (self.servers[0].log.files.len(), LogFileStats { path: self.source.clone(), ..LogFileStats::default() });
        self.logs().for_each(|log| log.files.push(file.clone()));
        self.open = Some(Box::new(OpenFile { number, decoder: LogDecoder::new(&self.options, line), bytes: 0 }));
    }

    /// Adds a file whose lines are merged with those of other files, and returns its index.
    pub(crate) fn add_merged_file(&mut self, path: &str) -> usize {
        let file = LogFileStats { path: path.to_owned(), is_optional: true, ..LogFileStats::default() };
        self.logs().for_each(|log| log.files.push(file.clone()));
        self.servers[0].log.files.len() - 1
    }

    /// Scans and collects a decoded block of the file with index `file`.
    pub(crate) fn scan_block(&mut self, file: usize, block: Block) {
        self.collect_block(file, &mut self.scanner.scan(block, &mut ScanScratch::default()));
    }

    /// Prepares a log that was read from whole files for appended data, which will be cited under the path of its
    /// newest file.
    ///
    /// Returns that file, or `None` if there is none or the stream already has a source path.
    pub(crate) fn resume(&mut self) -> Option<&LogFileStats> {
        let files = self.servers[0].log.files.iter().filter(|file| file.bytes > 0 || !file.is_optional);
        // The journal was read once and cannot be followed like a file.
        let files = files.filter(|file| file.path != super::JOURNAL);
        // A merged log has only optional files, so choose the one with the most lines.
        let newest = files.max_by_key(|file| (file.rotation == 0, file.is_optional.then_some(file.lines)))?;
        if !self.source.is_empty() {
            return None;
        }
        self.source.clone_from(&newest.path);
        Some(newest)
    }

    /// Processes raw bytes, which may be split at any position.
    pub(crate) fn feed(&mut self, bytes: &[u8]) {
        if self.open.is_none() {
            self.begin_file(1);
        }
        let Some(mut open) = self.open.take() else { return };
        open.bytes += bytes.len() as u64;
        let mut scratch = ScanScratch::default();
        for chunk in bytes.chunks(BLOCK_BYTES) {
            open.decoder.feed(chunk);
            self.scan(&mut open, &mut scratch);
        }
        self.open = Some(open);
    }

    /// Passes a scanned block of the file with index `file` to the summarizer of its server.
    pub(crate) fn collect_block(&mut self, file: usize, scanned: &mut ScannedBlock) {
        let server = scanned.block.server.take();
        let key = (file, server.as_ref().map_or(0, |server| server.index));
        let index = match (self.summarizer_indexes.get(&key).copied(), &server) {
            (Some(known), _) => known,
            (None, Some(server)) => self.assign_summarizer(file, server),
            (None, None) => 0,
        };
        self.summarizer_indexes.insert(key, index);
        let summarizer = &mut self.servers[index];
        if let Some(SourceServer { name, cluster, is_certain, .. }) = server {
            (summarizer.shares_files, summarizer.log.cluster_label) = (!is_certain, cluster);
            if !name.is_empty() {
                summarizer.log.stem = name;
                self.is_first_named |= index == 0;
            }
        }
        let segment = summarizer.log.file_entry_for(file);
        if let Some(entry) = summarizer.log.files.get(segment) {
            summarizer.log.index.push(segment, &entry.path, &scanned.block, scanned.last_timestamp);
            // `collect` saves each file of a node under its own name.
            if !summarizer.log.is_collected && !entry.is_optional {
                self.paste.add_block(key, &entry.path, scanned);
            }
        }
        summarizer.add_block(segment, scanned);
    }

    /// Returns the summarizer index for a server that is new in this file: that of the same server in an earlier file,
    /// else the first summarizer if it is unnamed, else a new one.
    fn assign_summarizer(&mut self, file: usize, server: &SourceServer) -> usize {
        let is_free =
            |index: &usize| self.summarizer_indexes.range((file, 0)..(file + 1, 0)).all(|(_, taken)| taken != index);
        let is_same = |log: &Log| log.stem == server.name && log.cluster_label == server.cluster;
        let same = (0..self.servers.len()).filter(|index| is_same(&self.servers[*index].log));
        let unnamed = (!self.is_first_named).then_some(0);
        same.chain(unnamed).find(is_free).unwrap_or_else(|| {
            let mut new = self.servers[0].sibling(format!("server-{}", self.servers.len() + 1));
            new.log.recent.is_enabled = self.servers[0].log.recent.is_enabled && self.servers.len() < MAX_LOGS;
            new.log.index.store.clone_from(&self.servers[0].log.index.store);
            self.servers.push(new);
            self.servers.len() - 1
        })
    }

    /// Records what is known at the end of a file: its size, log format, host, container and decoding problems.
    pub(crate) fn end_file(&mut self, file: usize, bytes: u64, decoder: &LogDecoder) {
        let shared = self.servers.len() > 1 && !decoder.is_concatenated();
        self.paste.end_file(file);
        for log in self.servers.iter_mut().map(|summarizer| &mut summarizer.log) {
            if let Some(entry) = log.files.get_mut(file) {
                entry.has_pasted_file = self.paste.files.iter().any(|pasted| pasted.input == entry.path);
                (entry.format, entry.host) =
                    (decoder.format_name(), if shared { Some(log.stem.clone()) } else { decoder.host() });
                let senders = decoder.source_names();
                entry.is_from_pod = senders.pod.is_some();
                // Without pods, the container name is what distinguishes the servers in one file.
                let own_name = (shared && !entry.is_from_pod).then_some(&log.stem);
                entry.container = senders.container.as_ref().map(|name| own_name.unwrap_or(&name.last).clone());
            }
        }
        if let Some(entry) = self.servers[0].log.files.get_mut(file) {
            entry.bytes = bytes;
            tracing::info!("input {}: log format {}", entry.path, entry.format);
            for warning in decoder.warnings().iter() {
                self.problems.push(SessionProblem::unreadable(&entry.path, warning));
            }
            if let Some(notice) = decoder.partial_notice() {
                self.problems.push(SessionProblem::new(ProblemKind::PartlyUnderstood, &entry.path, &notice));
            }
        }
    }

    /// Marks whether the log is currently growing. Returns `true` if that is a change.
    pub(crate) fn set_growing(&mut self, growing: bool) -> bool {
        let mut has_changed = false;
        for log in self.logs() {
            has_changed |= log.is_growing != growing;
            log.is_growing = growing;
        }
        has_changed
    }

    /// Returns what has been collected for each server.
    pub(crate) fn summaries(&self) -> Vec<&Log> {
        self.servers.iter().map(|summarizer| &summarizer.log).collect()
    }

    /// Sets [`Log::known_cluster`] for all servers.
    pub(crate) fn set_known_cluster(&mut self, cluster: Option<usize>) {
        self.logs().for_each(|log| log.known_cluster = cluster);
    }

    /// Omits servers from the result, by their index in [`Self::summaries`].
    pub(crate) fn exclude_servers(&mut self, is_excluded: impl Fn(usize) -> bool) {
        self.excluded_servers = (0..self.servers.len()).filter(|index| is_excluded(*index)).collect();
    }

    /// Does work in advance that every snapshot would otherwise repeat on its own copy.
    pub(crate) fn prepare_snapshot(&mut self) {
        extract_captures(&mut self.servers);
        self.logs().for_each(Log::share);
    }

    /// Ends the input, appends its problems and the files in it to the lists, and returns one summarizer per server.
    pub(crate) fn finish(
        mut self,
        problems: &mut Vec<SessionProblem>,
        pasted: &mut Vec<PastedFile>,
    ) -> Vec<Summarizer<'a>> {
        self.logs().for_each(|log| log.index.switch_to_memory());
        self.close_file();
        problems.append(&mut self.problems);
        let assigned_name = &self.servers[0].log.assigned_name;
        pasted.extend(
            self.paste.files.into_iter().map(|file| PastedFile { node: assigned_name.clone().or(file.node), ..file }),
        );
        for index in self.excluded_servers.iter().rev() {
            self.servers.remove(*index);
        }
        // Sort by name, as separate files would be, regardless of which server logged first.
        self.servers.sort_by(|left, right| left.log.stem.cmp(&right.log.stem));
        self.servers
    }

    fn close_file(&mut self) {
        let Some(mut open) = self.open.take() else { return };
        open.decoder.finish();
        self.scan(&mut open, &mut ScanScratch::default());
        self.end_file(open.number, open.bytes, &open.decoder);
    }

    fn scan(&mut self, open: &mut OpenFile, scratch: &mut ScanScratch) {
        while let Some(block) = open.decoder.next_block() {
            self.collect_block(open.number, &mut self.scanner.scan(block, scratch));
        }
    }

    fn logs(&mut self) -> impl Iterator<Item = &mut Log> {
        self.servers.iter_mut().map(|summarizer| &mut summarizer.log)
    }
}
