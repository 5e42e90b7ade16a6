//! Tracks the SQL statements that continue over several lines. In a journal or syslog, each process has its own.

use galera_rca_log::format::sender::{Sender, SystemRecord};
use galera_rca_log::parse::sensitive::statement::SqlContinuation;

use super::option_file::OptionGroup;
use super::programs::EXPORT_ENTRY_START;

/// Limits the processes whose interrupted statements are remembered. The oldest is forgotten first.
const MAX_INTERRUPTED: usize = 64;

/// `journalctl` indents the further lines of a message by the width of its header, which is at least this.
const JOURNAL_INDENT: [u8; 20] = [b' '; 20];

/// Tracks whether a multi-line SQL statement, a dump or a group of options is in progress while the lines of one log are redacted in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OpenStatement {
    pub(super) continuation: SqlContinuation,
    /// Whether the statement's lines have an envelope or are JSON strings.
    is_wrapped: bool,
    /// The process that logs the statement. It is `None` in the server's own log, where a line that looks like a record
    /// of syslog is part of the statement.
    sender: Option<Sender>,
    /// Whether a statement without a sender was open before the current line.
    was_open: bool,
    /// The unfinished statements of other processes, oldest first.
    interrupted: Vec<(Sender, SqlContinuation)>,
    /// The program of the current entry of `journalctl -o export`.
    exported_program: Option<Vec<u8>>,
    /// The index of the last line within its dump, if it belongs to one.
    pub(super) dump: Option<u64>,
    /// Whether the text is the output of a command that measures the host, whose numbers are all harmless.
    pub(super) has_only_measurements: bool,
    /// The current group, if the text is an option file.
    pub(super) option_group: Option<OptionGroup>,
}

impl OpenStatement {
    /// Returns the state at the start of the output of a command that measures the host.
    pub(super) fn of_measurements() -> Self {
        Self { has_only_measurements: true, ..Self::default() }
    }

    /// Returns whether the next line may continue a statement.
    pub(super) fn is_open(&self) -> bool {
        self.continuation != SqlContinuation::default()
    }

    /// Switches to the statement of the process that wrote the raw `line`. Call this before the line is examined.
    pub(super) fn begin_line(&mut self, line: &[u8]) {
        self.was_open = self.is_open() && self.sender.is_none();
        if self.was_open {
            return;
        }
        if line.starts_with(EXPORT_ENTRY_START) && self.sender.as_ref().is_some_and(Sender::quotes_others) {
            self.switch_to(&Sender::default());
        } else if let Some(program) = line.strip_prefix(b"SYSLOG_IDENTIFIER=") {
            self.exported_program = Some(program.to_vec());
            self.switch_to(&Sender { program: program.to_vec(), ..Sender::default() });
        } else if (self.is_open() || !self.interrupted.is_empty())
            && let Some(record) = SystemRecord::parse(line)
        {
            self.switch_to(&record.sender);
        }
    }

    fn switch_to(&mut self, next: &Sender) {
        let continuation = std::mem::take(&mut self.continuation);
        if let Some(previous) = self.sender.take() {
            // The kernel and systemd log a whole message in one record. sudo continues a long command at once.
            let has_ended = matches!(&previous.program[..], b"" | b"kernel" | b"systemd")
                || (previous.quotes_others() && previous != *next);
            if !has_ended {
                self.interrupted.drain(..(self.interrupted.len() + 1).saturating_sub(MAX_INTERRUPTED));
                self.interrupted.push((previous, continuation));
            }
        }
        if let Some(index) = self.interrupted.iter().position(|(sender, _)| sender == next) {
            let (sender, continuation) = self.interrupted.remove(index);
            (self.sender, self.continuation) = (Some(sender), continuation);
        }
        self.is_wrapped = self.is_open();
    }

    /// Records the process of a statement that the raw `line` has opened. Call this after the line is examined.
    pub(super) fn end_line(&mut self, line: &[u8]) {
        if !self.is_open() {
            (self.sender, self.was_open) = (None, false);
        } else if self.sender.is_none() && !self.was_open {
            let record = SystemRecord::parse(line).filter(|record| record.is_certain || !record.sender.host.is_empty());
            self.sender = match (record, &self.exported_program) {
                (Some(record), _) => Some(record.sender),
                (None, Some(program)) => Some(Sender { program: program.clone(), ..Sender::default() }),
                (None, None) => line.starts_with(&JOURNAL_INDENT).then(Sender::default),
            };
        }
    }

    /// Returns whether all of `line` continues the statement, although it may look like a line with an envelope or like
    /// JSON. A row such as `(1, '2026-11-24 8:00:00 1 [Note] …')` does.
    pub(super) fn includes_whole_line(&self, line: &[u8], envelope_len: usize) -> bool {
        let mut continuation = self.continuation;
        (!self.is_wrapped || line[..envelope_len].contains(&b'\'')) && continuation.consume_line(line)
    }

    /// Records whether the last line had an envelope or was JSON, if a statement is open after it.
    pub(super) fn note_wrapping(&mut self, is_wrapped: bool) {
        self.is_wrapped = self.is_open() && (self.is_wrapped || is_wrapped);
    }
}
