//! Removes the records of unrelated programs from a journal or syslog. Their formats are unknown, so no redaction could
//! find their secrets.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Chain, Cursor, Read};

use galera_rca_document::Document;
use galera_rca_log::format::LogFormat;
use galera_rca_log::format::sender::{SystemRecord, ends_record, has_syslog_headers, is_server_output};
use galera_rca_node::layout::mentions_database;

/// The programs that rules and events are about, besides those with the database in their name.
const READ_PROGRAMS: [&str; 15] = [
    "apparmor.systemd",
    "crmd",
    "earlyoom",
    "kernel",
    "kubelet",
    "lrmd",
    "pacemaker-controld",
    "pacemaker-execd",
    "rsyncd",
    "socat",
    "stunnel",
    "systemd",
    "systemd-journald",
    "systemd-oomd",
    "systemd-shutdown",
];

/// The programs that serve other applications too. Only their records about the database are read.
const SHARED_PROGRAMS: [&str; 8] =
    ["audit", "bash", "containerd", "dockerd", "haproxy", "install", "sh", "systemd-coredump"];

/// The first field of an entry of `journalctl -o export`.
pub(super) const EXPORT_ENTRY_START: &[u8] = b"__CURSOR=";

const SAMPLE_BYTES: u64 = 64 << 10;

/// A longer line or entry is read in pieces, which share the decision on the first.
const MAX_PIECE_BYTES: u64 = 16 << 20;

/// Limits the names of containers and wrapper scripts that are remembered. A real host has only a few.
const MAX_RELAYS: usize = 1_000;

/// The formats in which all programs of a host log together.
const SYSTEM_FORMATS: [LogFormat; 5] = [
    LogFormat::Syslog,
    LogFormat::JournaldShort,
    LogFormat::JournaldIso,
    LogFormat::JournaldJson,
    LogFormat::JournaldExport,
];

/// Removes the lines that may be those of an unrelated program from the answered checks of `document`. These lines have
/// lost their header, so each must show its program itself.
pub(crate) fn remove_from_checks(document: &mut Document) {
    if !document.inputs.iter().any(|input| SYSTEM_FORMATS.iter().any(|format| input.format.contains(format.name()))) {
        return;
    }
    let is_read = |line: &String| {
        let program = line.split_once(['[', ':']).map_or("", |(program, _)| program);
        is_server_output(line.as_bytes()) || READ_PROGRAMS.contains(&program)
    };
    for diagnosis in &mut document.diagnoses {
        let of_checks = diagnosis.verify.iter_mut().map(|check| &mut check.answer);
        let of_alternatives = diagnosis.alternatives.iter_mut().map(|alternative| &mut alternative.answer);
        of_checks.chain(of_alternatives).flatten().for_each(|answer| answer.output.retain(is_read));
    }
}

/// A reader that replaces each line of an unrelated program with an empty one, so that cited line numbers stay valid. Any
/// other kind of log passes through unchanged.
pub struct ProgramFilter<R> {
    input: BufReader<Chain<Cursor<Vec<u8>>, R>>,
    /// An error in the sample, which is returned after the lines before it.
    sample_error: Option<io::Error>,
    has_syslog_headers: bool,
    is_system_log: bool,
    /// The line that was read to find the end of an exported entry.
    next_line: Vec<u8>,
    output: Cursor<Vec<u8>>,
    /// The program names under which the server's lines have appeared.
    relays: BTreeSet<Vec<u8>>,
    keeps_record: bool,
    /// The number of records that have been removed so far.
    pub removed_records: u64,
}

impl<R: Read> ProgramFilter<R> {
    /// Creates a filter, and samples the start of the input to detect its format.
    pub fn new(mut input: R) -> Self {
        let mut sample = Vec::new();
        let sample_error = (&mut input).take(SAMPLE_BYTES).read_to_end(&mut sample).err();

        let has_syslog_headers = has_syslog_headers(&sample);
        let is_system_log = sample
            .split(|byte| *byte == b'\n')
            .any(|line| line.starts_with(EXPORT_ENTRY_START) || parse_record(line, has_syslog_headers).is_some());

        Self {
            sample_error,
            has_syslog_headers,
            is_system_log,
            input: BufReader::new(Cursor::new(sample).chain(input)),
            next_line: Vec::new(),
            output: Cursor::default(),
            relays: BTreeSet::new(),
            keeps_record: true,
            removed_records: 0,
        }
    }

    /// Returns whether the start of the input has a record of any program.
    pub(crate) fn is_system_log(&self) -> bool {
        self.is_system_log
    }

    /// Reads one line or exported entry into `text`, and filters it. Returns `false` at the end of the input.
    fn filter_next(&mut self, text: &mut Vec<u8>) -> io::Result<bool> {
        text.append(&mut self.next_line);
        if text.is_empty() && (&mut self.input).take(MAX_PIECE_BYTES).read_until(b'\n', text)? == 0 {
            return self.sample_error.take().map_or(Ok(false), Err);
        }

        let record = if text.starts_with(EXPORT_ENTRY_START) {
            Some(self.read_entry(text)?)
        } else {
            parse_record(text, self.has_syslog_headers)
        };
        if let Some(record) = record {
            self.keeps_record = self.admit_record(record);
            self.removed_records += u64::from(!self.keeps_record);
        } else if !self.keeps_record {
            self.keeps_record = ends_record(text.trim_ascii_end());
        }

        if !self.keeps_record {
            text.retain(|byte| *byte == b'\n');
        }
        Ok(true)
    }

    /// Appends the other fields of an exported entry to `text`. They can have any order.
    fn read_entry(&mut self, text: &mut Vec<u8>) -> io::Result<SystemRecord> {
        let mut rest = (&mut self.input).take(MAX_PIECE_BYTES);
        while rest.read_until(b'\n', &mut self.next_line)? > 0 && !self.next_line.starts_with(EXPORT_ENTRY_START) {
            text.append(&mut self.next_line);
        }
        let field = |name: &[u8]| text.split(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(name));
        let mut record =
            SystemRecord { message: field(b"MESSAGE=").unwrap_or_default().to_vec(), ..Default::default() };
        record.sender.program = field(b"SYSLOG_IDENTIFIER=").or_else(|| field(b"_COMM=")).unwrap_or_default().to_vec();
        Ok(record)
    }

    /// Returns whether the analysis reads a record.
    ///
    /// An unknown program that has logged a line of the server is added to `relays`, so that its later records are
    /// read too.
    fn admit_record(&mut self, SystemRecord { sender, message, .. }: SystemRecord) -> bool {
        if sender.quotes_others() {
            return false;
        }

        let name = String::from_utf8_lossy(&sender.program);
        let is_database_program = mentions_database(&sender.program) || name.contains("innobackupex");
        if is_database_program || READ_PROGRAMS.contains(&&*name) || self.relays.contains(&sender.program) {
            return true;
        }

        // systemd puts the name of a program in parentheses until it has executed it.
        if SHARED_PROGRAMS.contains(&&*name) || name.starts_with('(') {
            return mentions_database(&message.to_ascii_lowercase()) || is_server_output(&message);
        }

        let is_relay = is_server_output(&message);
        if is_relay && self.relays.len() < MAX_RELAYS {
            self.relays.insert(sender.program);
        }
        is_relay
    }
}

/// Parses a line of a journal or syslog. An ambiguous header counts only if the input has syslog headers.
fn parse_record(line: &[u8], has_syslog_headers: bool) -> Option<SystemRecord> {
    SystemRecord::parse(line.trim_ascii_end()).filter(|record| record.is_certain || has_syslog_headers)
}

impl<R: Read> Read for ProgramFilter<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.output.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }
            let mut text = std::mem::take(&mut self.output).into_inner();
            text.clear();
            if !self.filter_next(&mut text)? {
                return Ok(0);
            }
            self.output = Cursor::new(text);
        }
    }
}
