//! One log on its way in: unwrapped, scanned, and collected for each server whose lines stand in it.

use std::collections::BTreeMap;

use crate::engine::cluster::collect::{Collector, take_captures};
use crate::engine::cluster::log::{File, Log};
use crate::engine::scan::block::{Scanned, Scratch};
use crate::engine::scan::scanner::Scanner;
use crate::log::unwrap::{Block, Records, Server, Unwrap};

/// Bytes that are scanned at once: they stay in the processor's cache, together with the filters of the search.
pub const BLOCK: usize = 96 << 10;

/// What is complete is collected once and for good; the last record may go on, so it waits.
#[derive(Clone)]
pub struct Intake<'a> {
    rules: &'a Scanner,
    source: String,
    year: i32,
    /// That of the first server, or of the only one.
    first: Collector<'a>,
    others: BTreeMap<String, Collector<'a>>,
    open: Option<Box<OpenFile>>,
}

/// The file that is being fed.
#[derive(Clone)]
struct OpenFile {
    number: usize,
    records: Records,
    unwrap: Unwrap,
    bytes: u64,
}

impl<'a> Intake<'a> {
    /// `year` is that of time stamps without one.
    pub fn new(rules: &'a Scanner, first: Collector<'a>, source: &str, year: i32) -> Self {
        Self { rules, source: source.to_owned(), year, first, others: BTreeMap::new(), open: None }
    }

    /// What follows begins at this line of another file.
    pub fn begin_file(&mut self, line: u64) {
        self.close();
        let (number, file) = (self.first.log.files.len(), File { path: self.source.clone(), ..File::default() });
        self.logs().for_each(|log| log.files.push(file.clone()));
        self.open =
            Some(Box::new(OpenFile { number, records: Records::new(line), unwrap: Unwrap::new(self.year), bytes: 0 }));
    }

    /// Takes raw bytes, cut anywhere.
    pub fn feed(&mut self, bytes: &[u8]) {
        if self.open.is_none() {
            self.begin_file(1);
        }
        let Some(mut open) = self.open.take() else { return };
        open.bytes += bytes.len() as u64;
        for (records, line) in bytes.chunks(BLOCK).filter_map(|piece| open.records.push(piece)) {
            self.scan(open.number, open.unwrap.push(records, line));
        }
        self.open = Some(open);
    }

    /// Takes in one block of the log's file number `file`.
    pub fn take(&mut self, file: usize, scanned: &mut Scanned) {
        let collector = match scanned.block.server.take() {
            None => &mut self.first,
            Some(Server { index: 0, name }) => {
                self.first.log.stem = name;
                self.first.shares_files = true;
                &mut self.first
            }
            Some(Server { name, .. }) => {
                self.others.entry(name).or_insert_with_key(|name| self.first.beside(name.clone()))
            }
        };
        collector.take(file, scanned);
    }

    /// Notes what is known of a file at its end: its length, its transport, and the host that this names.
    pub fn end_file(&mut self, file: usize, bytes: u64, unwrap: &Unwrap) {
        let shared = !self.others.is_empty();
        for log in self.logs() {
            if let Some(entry) = log.files.get_mut(file) {
                (entry.format, entry.host) =
                    (unwrap.format(), if shared { Some(log.stem.clone()) } else { unwrap.host() });
            }
        }
        if let Some(entry) = self.first.log.files.get_mut(file) {
            entry.bytes = bytes;
        }
    }

    /// True when it is news.
    pub fn set_growing(&mut self, growing: bool) -> bool {
        self.logs().fold(false, |is_news, log| is_news | (std::mem::replace(&mut log.growing, growing) != growing))
    }

    /// Does once what each look would do anew.
    pub fn prepare(&mut self) {
        self.collectors().for_each(|one| take_captures(std::slice::from_mut(one)));
    }

    /// What is known of each server, now that nothing more comes.
    pub fn end(mut self) -> impl Iterator<Item = Collector<'a>> {
        self.close();
        std::iter::once(self.first).chain(self.others.into_values())
    }

    fn close(&mut self) {
        let Some(open) = self.open.take() else { return };
        let OpenFile { number, records, mut unwrap, bytes } = *open;
        if let Some((rest, line)) = records.finish() {
            self.scan(number, unwrap.push(rest, line));
        }
        self.scan(number, unwrap.finish());
        self.end_file(number, bytes, &unwrap);
    }

    fn scan(&mut self, file: usize, blocks: Vec<Block>) {
        for block in blocks {
            self.take(file, &mut self.rules.scan(block, &mut Scratch::default()));
        }
    }

    fn collectors(&mut self) -> impl Iterator<Item = &mut Collector<'a>> {
        std::iter::once(&mut self.first).chain(self.others.values_mut())
    }

    fn logs(&mut self) -> impl Iterator<Item = &mut Log> {
        self.collectors().map(|one| &mut one.log)
    }
}
