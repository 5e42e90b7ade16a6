//! Joins the lines of a message that quotes a statement, so that no line of the statement is read as the server's own.
//!
//! An applier logs a failed statement verbatim, including its line breaks, and so do the crash handler and the
//! report of a conflict. An event logs the text of its error in the same way. A client can therefore supply lines with a
//! timestamp and a level. After the join, the statement is one line, in which [`Quotations`] finds it.
//!
//! Lines are joined only if the end of the message is found. A quotation that never closes, as in the output of `grep`,
//! hides nothing.

use std::ops::Range;
use std::sync::LazyLock;

use memchr::memmem;
use regex::bytes::Regex;

use crate::block::Block;
use crate::parse::line_prefix::parse_line_prefix;
use crate::parse::sensitive::statement::count_quoted_lines;
use crate::quotation::{Quotations, error_code_start};

/// The crash handler's label for the running statement (`sql/signal_handler.cc`).
const CRASH_QUERY: &str = "Query (0x";

/// The first words of the messages that can quote several lines (`sql/rpl_reporting.cc`, `sql/wsrep_mysqld.cc`).
const OPENINGS: [&str; 6] =
    ["Slave SQL: ", "Slave SQL for ", "Replica SQL: ", "Replica SQL for ", "Ignoring error '", CRASH_QUERY];

/// What precedes a statement whose message has no ending: in a conflict, an aborted or failed statement, and an unsafe
/// one (`sql/wsrep_mysqld.h`, `sql/sql_class.cc`).
const STATEMENT_LABELS: [&str; 6] = ["  SQL: ", "\tSQL: ", ", SQL: ", " query: ", " QUERY: ", " Statement: "];

/// The start of the messages about an event (`sql/event_scheduler.cc`).
const EVENT_MESSAGE: &str = "Event Scheduler: [";

/// What precedes the errors with which a member begins a vote (`gcs/src/gcs_group.cpp`).
const VOTE_MESSAGE: &str = " initiates vote on ";

/// The record that follows each statement of a conflict.
const CONFLICT_CONTINUATIONS: [&str; 2] = ["] WSREP: Victim thread:", "] WSREP: context: "];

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
    static SEARCHER: LazyLock<Option<Regex>> = LazyLock::new(|| {
        let openings = OPENINGS.iter().chain(&STATEMENT_LABELS).chain([&EVENT_MESSAGE, &VOTE_MESSAGE]);
        Regex::new(&Vec::from_iter(openings.map(|opening| regex::escape(opening))).join("|")).ok()
    });
    let text = &block.text;
    let (mut messages, mut undecided, mut position) = (Vec::new(), None, 0);
    while let Some(opening) = SEARCHER.as_ref()?.find_at(text, position) {
        let start = memchr::memrchr(b'\n', &text[..opening.start()]).map_or(0, |newline| newline + 1);
        let first_line = start..line_end(text, opening.start());
        let line = &text[first_line.clone()];
        position = first_line.end;
        let end = if line.starts_with(CRASH_QUERY.as_bytes()) {
            crash_query_end(text, first_line)
        } else if STATEMENT_LABELS.iter().any(|label| opening.as_bytes() == label.as_bytes()) {
            unterminated_statement_end(text, first_line, opening.end())
        } else if opening.as_bytes() == EVENT_MESSAGE.as_bytes() {
            event_error_end(text, first_line, opening.start())
        } else if opening.as_bytes() == VOTE_MESSAGE.as_bytes() {
            vote_error_end(text, first_line)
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

/// Finds the end of a message that ends with the statement at `statement_start`.
///
/// A line belongs to the statement if it begins inside a string literal or comment that is closed within the server's
/// limit. If the server has cut the message inside one, that limit or the next record of the conflict shows the end.
fn unterminated_statement_end(text: &[u8], first_line: Range<usize>, statement_start: usize) -> MessageEnd {
    let limit = server_limit(text, first_line.start);
    let lines = || lines_after(text, first_line.end).take_while(|line| line.end <= limit);
    let quoted = count_quoted_lines(&text[statement_start..first_line.end], lines().map(|line| &text[line]));
    let continues_conflict = |line: &Range<usize>| {
        CONFLICT_CONTINUATIONS.iter().any(|words| memmem::find(&text[line.clone()], words.as_bytes()).is_some())
    };

    let last_line = lines().last().unwrap_or(first_line.clone());
    let offset = match quoted {
        Some(count) => lines().take(count).last().map_or(first_line.end, |line| line.end),
        None if last_line.end == limit => limit,
        None => {
            let mut nearby = lines_after(text, first_line.end).take_while(|line| line.start <= limit + 1);
            nearby.find(continues_conflict).map_or(first_line.end, |line| line.start - 1)
        }
    };
    // Waiting for more text is needed only if the statement can still be open at the end of the block.
    let has_later_record = lines_after(text, offset).take(1).any(|line| parse_line_prefix(&text[line]).is_some());
    MessageEnd { offset, is_final: limit < text.len() || (quoted.is_some() && has_later_record) }
}

/// Finds the end of `[ERROR] Event Scheduler: [root@localhost][shop.audit] …`, which a note about the same event follows.
fn event_error_end(text: &[u8], first_line: Range<usize>, opening: usize) -> MessageEnd {
    let mut end = MessageEnd { offset: first_line.end, is_final: true };
    if !text[first_line.start..opening].ends_with(b"[ERROR] ") {
        return end;
    }
    let limit = server_limit(text, first_line.start);
    let mut nearby = lines_after(text, first_line.end).take_while(|line| line.start <= limit + 1);
    match nearby.find(|line| memmem::find(&text[line.clone()], EVENT_MESSAGE.as_bytes()).is_some()) {
        Some(next) if memmem::find(&text[next.clone()], b"[Note] ").is_some() => end.offset = next.start - 1,
        Some(_) => {}
        None => end.is_final = limit < text.len(),
    }
    end
}

/// Finds the end of `Member 0(db1) initiates vote on …:  Duplicate entry '…' for key 'name', Error_code: 1062;`.
fn vote_error_end(text: &[u8], first_line: Range<usize>) -> MessageEnd {
    let has = |line: &Range<usize>, words: &str| memmem::find(&text[line.clone()], words.as_bytes()).is_some();
    let is_last =
        |line: &Range<usize>| has(line, "Error_code: ") && text[line.clone()].trim_ascii_end().ends_with(b";");
    let mut end = MessageEnd { offset: first_line.end, is_final: true };
    if is_last(&first_line) || !has(&first_line, " '") {
        return end;
    }

    let limit = server_limit(text, first_line.start);
    match lines_after(text, first_line.end).take_while(|line| line.end <= limit).find(is_last) {
        Some(last) if !has(&last, VOTE_MESSAGE) => end.offset = last.end,
        Some(_) => {}
        None => end.is_final = limit < text.len(),
    }
    end
}

/// Returns the offset at which the server would cut the message that includes the line at `line_start`.
fn server_limit(text: &[u8], line_start: usize) -> usize {
    let earliest = line_start.saturating_sub(SERVER_MESSAGE_LIMIT_BYTES);
    let earlier_starts = memchr::memrchr_iter(b'\n', &text[earliest..line_start]).map(|newline| earliest + newline + 1);
    let mut lines = earlier_starts.chain([earliest]).map(|start| start..line_end(text, start));
    let record = lines.find(|line| parse_line_prefix(&text[line.clone()]).is_some());
    let level_end = record.and_then(|line| Some(line.start + memmem::find(&text[line], b"] ")? + 2));
    level_end.unwrap_or(line_start) + SERVER_MESSAGE_LIMIT_BYTES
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
