//! Joins the lines of a message that quotes a statement, so that no line of the statement is read as the server's own.
//!
//! An applier logs a failed statement verbatim, including its line breaks, and so does the crash handler. A client can
//! therefore supply lines with a timestamp and a level. After the join, the message is one line, in which
//! [`Quotations`] finds the statement.
//!
//! Lines are joined only if the end of the message is found. A quotation that never closes, as in the output of `grep`,
//! hides nothing.

use std::ops::Range;
use std::sync::LazyLock;

use memchr::memmem;
use regex::bytes::Regex;

use crate::block::Block;
use crate::parse::line_prefix::parse_line_prefix;
use crate::quotation::{Quotations, error_code_start};

/// The crash handler's label for the running statement (`sql/signal_handler.cc`).
const CRASH_QUERY: &str = "Query (0x";

/// The first words of the messages that can quote several lines (`sql/rpl_reporting.cc`, `sql/wsrep_mysqld.cc`).
const OPENINGS: [&str; 6] =
    ["Slave SQL: ", "Slave SQL for ", "Replica SQL: ", "Replica SQL for ", "Ignoring error '", CRASH_QUERY];

/// Words that show a line to be a replication message, whose error code is its own.
const REPLICATION_WORDS: [&str; 3] = ["Slave", "Replica", "Ignoring error '"];

/// MariaDB cuts a message after this many bytes, counted from behind the level, and then prints no closing quote
/// (`vprint_msg_to_log` in `sql/log.cc`; seen on 10.11.19).
const SERVER_MESSAGE_LIMIT_BYTES: usize = 1023;

/// How far the end of a message is searched for. Crash reports and other servers have a higher limit than MariaDB's log.
const MAX_MESSAGE_BYTES: usize = 64 << 10;

/// A block is not split this close to its start, because the first block of a log must contain its first timestamp.
const MIN_SPLIT_OFFSET: usize = 4 << 10;

/// Joins the multi-line messages in the blocks of one server.
#[derive(Clone, Debug, Default)]
pub(super) struct StatementJoiner {
    /// The last lines, if they contain a message whose end may be in the next block.
    held: Option<Block>,
}

/// The result of the search for the end of a message.
struct MessageEnd {
    /// The offset of the end of the message's last line, as far as the available text shows.
    offset: usize,
    /// Whether further text cannot change `offset`.
    is_final: bool,
}

impl StatementJoiner {
    /// Adds the next block, and returns the lines that are ready.
    pub(super) fn push(&mut self, block: Block) -> Option<Block> {
        let mut block = block.appended_to(self.held.take());
        let Some(undecided) = join_messages(&mut block, false) else { return Some(block) };
        if undecided < MIN_SPLIT_OFFSET {
            self.held = Some(block);
            return None;
        }
        self.held = Some(block.split_off(undecided));
        Some(block)
    }

    /// Returns the lines that were still held back. Call this at the end of the input.
    pub(super) fn finish(self) -> Option<Block> {
        let mut block = self.held?;
        join_messages(&mut block, true);
        Some(block)
    }
}

/// Joins the lines of each message in `block`. Stops at the first message that may continue behind the block, and
/// returns its offset.
fn join_messages(block: &mut Block, at_eof: bool) -> Option<usize> {
    // For these words, `regex` chooses a vectorized search, whereas `aho_corasick` would stop at two common letters.
    static SEARCHER: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(&OPENINGS.map(regex::escape).join("|")).ok());
    let text = &block.text;
    let (mut messages, mut undecided, mut position) = (Vec::new(), None, 0);
    while let Some(opening) = SEARCHER.as_ref()?.find_at(text, position) {
        let start = memchr::memrchr(b'\n', &text[..opening.start()]).map_or(0, |newline| newline + 1);
        let first_line = start..line_end(text, opening.start());
        let line = &text[first_line.clone()];
        position = first_line.end;
        let end = if line.starts_with(CRASH_QUERY.as_bytes()) {
            crash_query_end(text, first_line)
        } else if parse_line_prefix(line).is_some() && !Quotations::find(line).contains(opening.start() - start) {
            replication_error_end(text, first_line)
        } else {
            continue;
        };
        if !end.is_final && !at_eof {
            undecided = Some(start);
            break;
        }
        if end.offset > position {
            messages.push(start..end.offset);
            position = end.offset;
        }
    }
    block.join_lines(&messages);
    undecided
}

/// Finds the end of `Slave SQL: Error '…' on query. … Query: '…', Internal MariaDB error code: 1050` and similar messages.
///
/// The statement can imitate the error code, so the last code that belongs to no other message counts.
fn replication_error_end(text: &[u8], first_line: Range<usize>) -> MessageEnd {
    let line = &text[first_line.clone()];
    let level_end = memmem::find(line, b"] ").map_or(0, |bracket| bracket + 2);
    let server_limit = first_line.start + level_end + SERVER_MESSAGE_LIMIT_BYTES;
    let mut closed_at = error_code_start(line).map(|_| first_line.end);
    let mut is_final = false;
    for next in lines_after(text, first_line.end) {
        let line = &text[next.clone()];
        let is_beyond_server_limit = next.end > server_limit;
        if (is_beyond_server_limit && closed_at.is_some()) || next.end > first_line.start + MAX_MESSAGE_BYTES {
            is_final = true;
            break;
        }
        let code = error_code_start(line);
        let has_prefix = parse_line_prefix(line).is_some();
        let markers: &[&str] = if code.is_some() { &REPLICATION_WORDS } else { &OPENINGS };
        if has_prefix && markers.iter().any(|marker| memmem::find(line, marker.as_bytes()).is_some()) {
            // A complete message within an open quotation may be part of the statement. In all other cases, later
            // error codes belong to the new message.
            if code.is_none() || closed_at.is_some() || is_beyond_server_limit {
                is_final = true;
                break;
            }
        } else if code.is_some_and(|code| !(has_prefix && Quotations::find(line).contains(code))) {
            closed_at = Some(next.end);
        }
    }
    if let Some(offset) = closed_at {
        return MessageEnd { offset, is_final };
    }
    let is_cut_by_server = text.get(server_limit) == Some(&b'\n')
        && memmem::find(&text[first_line.start..server_limit], b" Query: '").is_some();
    MessageEnd {
        offset: if is_cut_by_server { server_limit } else { first_line.end },
        is_final: is_final && server_limit < text.len(),
    }
}

/// Finds the end of `Query (0x7f2a3c010c38): …`, which an empty line and `Optimizer switch: …` follow.
fn crash_query_end(text: &[u8], first_line: Range<usize>) -> MessageEnd {
    let mut statement_end = first_line.end;
    for next in lines_after(text, first_line.end) {
        let line = &text[next.clone()];
        if line.starts_with(b"Optimizer switch: ") {
            return MessageEnd { offset: statement_end, is_final: true };
        }
        let is_next_crash = line.starts_with(CRASH_QUERY.as_bytes()) || memmem::find(line, b" got signal ").is_some();
        if is_next_crash || next.end > first_line.start + MAX_MESSAGE_BYTES {
            return MessageEnd { offset: first_line.end, is_final: true };
        }
        if !line.is_empty() {
            statement_end = next.end;
        }
    }
    MessageEnd { offset: first_line.end, is_final: false }
}

/// Returns the byte range of each line behind the one that ends at `end`, without its newline.
fn lines_after(text: &[u8], mut end: usize) -> impl Iterator<Item = Range<usize>> {
    std::iter::from_fn(move || {
        let start = Some(end + 1).filter(|start| *start < text.len())?;
        end = line_end(text, start);
        Some(start..end)
    })
}

fn line_end(text: &[u8], offset: usize) -> usize {
    memchr::memchr(b'\n', &text[offset..]).map_or(text.len(), |newline| offset + newline)
}
