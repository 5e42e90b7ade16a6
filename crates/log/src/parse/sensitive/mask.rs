//! Masks the passwords and keys in the lines of a log, and changes nothing else.
//!
//! The decoder masks all lines before anything reads them, and so does each command that copies raw lines.

use std::collections::HashSet;
use std::ops::Range;

use super::credentials::{can_carry_credential, literal_ranges};
use super::mask_hints::hinted_offsets;
use super::shape::Shape;
use super::statement::{SqlContext, SqlContinuation, error_ending_start, follows_statement};
use super::{SpanKind, find_sensitive_spans, password_spans, secret_kind};
use crate::format::json_strings::{FieldRole, JsonStringValue, find_strings, rewrite};
use crate::format::sender::{Sender, SystemRecord};
use crate::format::spans::envelope_spans;
use crate::parse::line_prefix::parse_line_prefix;

/// What takes the place of a password.
pub const MASK: &str = "***";

/// Limits the memory for the shapes of lines without a password.
const MAX_REMEMBERED_BYTES: usize = 4 << 20;

/// Limits the levels of quoted strings that are decoded. Deeper text is masked as one line.
const MAX_NESTING_DEPTH: usize = 8;

/// Limits the search for the start of the record that has a hint of a password.
const MAX_RECORD_BYTES: usize = 64 << 10;

/// Limits the memory for the lines that wait for the end of a statement. A longer one counts as having a credential.
const MAX_HELD_BYTES: usize = 1 << 20;

/// Masks the consecutive lines of one log. Most lines differ only in their numbers, so each shape is examined once.
#[derive(Clone, Debug, Default)]
pub struct PasswordMask {
    shape: Shape,
    harmless_shapes: HashSet<Box<[u8]>>,
    remembered_bytes: usize,
    statement: Option<UnfinishedStatement>,
    /// The process that wrote the first line of `statement`, if the log is a journal or syslog.
    sender: Option<Sender>,
    held: Option<HeldLines>,
    /// Whether a statement has shown its credential only after its first line. It stays set while that statement's lines
    /// are masked again.
    has_late_credential: bool,
    has_masked: bool,
}

/// A statement that may continue on the next line.
#[derive(Clone, Debug)]
struct UnfinishedStatement {
    context: SqlContext,
    has_credential: bool,
    /// Whether its lines have an envelope. Otherwise, what looks like one is a part of the statement.
    is_wrapped: bool,
    /// The last word so far, which may be the first of two that show a credential.
    last_word: Vec<u8>,
    /// Whether it begins in the current line of the log.
    is_new: bool,
}

/// The lines of a statement that has shown no credential so far, and of the records that interrupt it.
#[derive(Clone, Debug)]
struct HeldLines {
    /// The statement and its sender before the first line.
    state_before: (Option<UnfinishedStatement>, Option<Sender>),
    original: Vec<Vec<u8>>,
    /// What is written if the statement has no credential.
    masked: Vec<u8>,
}

impl PasswordMask {
    /// Appends the next line to `out`, with [`MASK`] in place of each password. The line may have an envelope, and its
    /// line ending is kept.
    ///
    /// The lines of a statement are held back until it ends or shows a credential, so call [`Self::flush`] at the end.
    pub fn push(&mut self, line: &[u8], out: &mut Vec<u8>) {
        let state_before = (self.statement.clone(), self.sender.clone());
        let masked = self.mask_line(line);
        let masked = masked.as_deref().unwrap_or(line);
        let is_new = self.statement.as_mut().is_some_and(|statement| std::mem::take(&mut statement.is_new));
        let is_undecided = self.statement.as_ref().is_some_and(|statement| !statement.has_credential);

        if !self.has_late_credential && (is_new || !is_undecided) {
            self.flush(out);
        }
        if !self.has_late_credential && !is_undecided {
            return out.extend(masked);
        }

        let held =
            self.held.get_or_insert_with(|| HeldLines { state_before, original: Vec::new(), masked: Vec::new() });
        held.original.push(line.to_vec());
        held.masked.extend(masked);
        self.has_late_credential |= held.masked.len() > MAX_HELD_BYTES;
        if let Some(held) = self.held.take_if(|_| self.has_late_credential) {
            (self.statement, self.sender) = held.state_before;
            for line in &held.original {
                out.extend(self.mask_line(line).as_ref().unwrap_or(line));
            }
            self.has_late_credential = false;
        }
    }

    /// Appends the lines that are held back to `out`.
    pub fn flush(&mut self, out: &mut Vec<u8>) {
        if let Some(held) = self.held.take() {
            out.extend(held.masked);
        }
    }

    /// Returns whether any line so far has had a password.
    pub fn has_masked(&self) -> bool {
        self.has_masked
    }

    /// Returns the next lines with their passwords masked, or `None` if they have none. Only the records with a
    /// hint of a password are examined.
    pub fn apply_to_lines(&mut self, text: &[u8]) -> Option<Vec<u8>> {
        let (mut masked, mut record, mut copied, mut position) = (Vec::new(), Vec::new(), 0, 0);
        let mut hints = hinted_offsets(text).into_iter().peekable();
        while position < text.len() {
            while hints.next_if(|hint| *hint < position).is_some() {}
            let mut last_offset = position;
            if !self.statement.as_ref().is_some_and(|statement| statement.has_credential) {
                self.statement = None;
                let Some(&hint) = hints.peek() else { break };
                (position, last_offset) = (position + record_start(&text[position..], hint - position), hint);
            }

            // The other lines of the record follow, because they may continue its statement.
            let start = position;
            record.clear();
            while position < text.len() && (position <= last_offset || self.statement.is_some()) {
                let end = memchr::memchr(b'\n', &text[position..]).map_or(text.len(), |length| position + length + 1);
                self.push(&text[position..end], &mut record);
                position = end;
            }
            self.flush(&mut record);
            if record != text[start..position] {
                masked.extend([&text[copied..start], &record].concat());
                copied = position;
            }
        }
        (copied > 0).then(|| [&masked, &text[copied..]].concat())
    }

    /// Returns a whole text with its passwords masked.
    pub fn apply_to_text(text: &str) -> String {
        let (mut mask, mut masked) = (Self::default(), Vec::with_capacity(text.len()));
        text.split_inclusive('\n').for_each(|line| mask.push(line.as_bytes(), &mut masked));
        mask.flush(&mut masked);
        String::from_utf8_lossy_owned(masked)
    }

    /// Returns the next line without the passwords that it and the earlier lines show, or `None` if it has none.
    fn mask_line(&mut self, line: &[u8]) -> Option<Vec<u8>> {
        let content = line.trim_ascii_end();
        let sender = || SystemRecord::parse(content).map(|record| record.sender);
        let is_interruption = self.statement.is_some()
            && self.sender.as_ref().is_some_and(|own| sender().is_some_and(|other| other != *own));

        let mut masked = if is_interruption {
            let interrupted = self.statement.take();
            let masked = self.mask_new_line(content);
            self.statement = interrupted;
            masked
        } else {
            let masked = match self.statement {
                Some(_) => self.mask_nested(content, MAX_NESTING_DEPTH),
                None => self.mask_new_line(content),
            };
            let is_wrapped = self.statement.as_ref().is_some_and(|statement| statement.is_wrapped);
            self.sender = is_wrapped.then(|| sender().or(self.sender.take())).flatten();
            masked
        }?;
        masked.extend(&line[content.len()..]);
        self.has_masked = true;
        Some(masked)
    }

    /// Masks a line that continues no statement.
    fn mask_new_line(&mut self, line: &[u8]) -> Option<Vec<u8>> {
        self.shape.compute(line);
        if self.harmless_shapes.contains(self.shape.text()) {
            return None;
        }

        let masked = self.mask_nested(line, MAX_NESTING_DEPTH);
        let is_harmless =
            masked.is_none() && self.statement.is_none() && !self.has_late_credential && self.shape.determines_spans();
        if is_harmless && self.remembered_bytes < MAX_REMEMBERED_BYTES {
            self.remembered_bytes += self.shape.text().len();
            self.harmless_shapes.insert(self.shape.text().into());
        }
        masked
    }

    fn mask_nested(&mut self, line: &[u8], depth: usize) -> Option<Vec<u8>> {
        let is_bare_sql = self.statement.as_ref().is_some_and(|statement| !statement.is_wrapped);
        let mut start = if is_bare_sql { 0 } else { envelope_spans(line).prefix_len };
        if self.statement.is_some() && line[..start].contains(&b'\'') {
            start = 0;
        }
        let (envelope, inner) = line.split_at(start);

        if let Some(strings) = find_strings(inner).filter(|_| depth > 0 && !is_bare_sql) {
            let masked = rewrite(inner, &strings, |string| self.mask_string(string, depth - 1));
            return (*masked != *inner).then(|| [envelope, &masked].concat());
        }

        let mut ranges = Vec::from_iter(password_spans(line).iter().map(|span| span.start..span.end));
        if FieldRole::of_envelope(envelope) == FieldRole::Message {
            let literals = self.credential_literals(inner, start > 0 || depth < MAX_NESTING_DEPTH);
            ranges.extend(literals.into_iter().map(|range| start + range.start..start + range.end));
        }
        Some(replace_with_mask(line, ranges)).filter(|masked| masked != line)
    }

    fn mask_string(&mut self, string: &JsonStringValue, depth: usize) -> Vec<u8> {
        if secret_kind(&string.key).is_some() {
            return MASK.into();
        }
        let is_message = string.role() == FieldRole::Message;
        let interrupted = (!is_message).then(|| self.statement.take());

        let mut lines = Vec::new();
        for line in string.text.split(|byte| *byte == b'\n') {
            lines.push(self.mask_nested(line, depth).unwrap_or_else(|| line.to_vec()));
        }
        if let Some(interrupted) = interrupted {
            self.statement = interrupted;
        }
        lines.join(&b'\n')
    }

    /// Returns the literals to mask in a line without its envelope, and advances the statement.
    fn credential_literals(&mut self, line: &[u8], is_wrapped: bool) -> Vec<Range<usize>> {
        let prefix = parse_line_prefix(line);
        let starts_record = prefix.is_some_and(|prefix| prefix.timestamp.is_some());
        self.statement.take_if(|open| starts_record || (open.context == SqlContext::Code && follows_statement(line)));
        // Another program has interrupted the statement.
        if self.statement.is_some() && prefix.is_some() {
            return Vec::new();
        }
        match self.statement.take() {
            Some(open) => self.continue_statement(line, open),
            None => self.begin_statements(line, is_wrapped),
        }
    }

    fn continue_statement(&mut self, line: &[u8], open: UnfinishedStatement) -> Vec<Range<usize>> {
        let ending = error_ending_start(line);
        let sql = &line[..ending.unwrap_or(line.len())];
        let words = [&open.last_word[..], b" ", sql].concat();
        let has_credential = open.has_credential || can_carry_credential(&words);
        self.has_late_credential |= has_credential && !open.has_credential;

        let (context, last_word) = (open.context.after(sql), last_word(&words));
        self.statement = ending.is_none().then_some(UnfinishedStatement { context, has_credential, last_word, ..open });
        if has_credential { literal_ranges(sql, open.context) } else { Vec::new() }
    }

    fn begin_statements(&mut self, line: &[u8], is_wrapped: bool) -> Vec<Range<usize>> {
        let spans = find_sensitive_spans(line);
        let statements = spans.iter().filter(|span| span.kind == SpanKind::Sql);
        let start = statements.clone().map(|span| span.start).min().unwrap_or(line.len());
        let end = statements.map(|span| span.end).max().unwrap_or(line.len());
        let has_credential = self.has_late_credential || (start < end && can_carry_credential(&line[start..end]));
        if SqlContinuation::after_line(line, &spans).is_some() {
            let (context, last_word) = (SqlContext::Code.after(&line[start..]), last_word(&line[start..]));
            self.statement = Some(UnfinishedStatement { context, has_credential, is_wrapped, last_word, is_new: true });
        }
        if !has_credential {
            return Vec::new();
        }

        // The error before the statement can repeat a part of it.
        let values =
            spans.iter().filter(|span| span.kind == SpanKind::Value && line[..span.start].ends_with(b"near '"));
        let literals = literal_ranges(&line[start..end], SqlContext::Code).into_iter();
        let literals = literals.map(|range| start + range.start..start + range.end);
        literals.chain(values.map(|span| span.start..span.end)).collect()
    }
}

fn last_word(sql: &[u8]) -> Vec<u8> {
    sql.trim_ascii_end().rsplit(u8::is_ascii_whitespace).next().unwrap_or_default().to_vec()
}

/// Returns the start of the record that contains the byte at `offset`.
fn record_start(text: &[u8], offset: usize) -> usize {
    for newline in memchr::memrchr_iter(b'\n', &text[..offset]) {
        let line = text[newline + 1..].split(|byte| *byte == b'\n').next().unwrap_or_default();
        if offset - newline > MAX_RECORD_BYTES || parse_line_prefix(line).is_some() {
            return newline + 1;
        }
    }
    0
}

/// Returns `line` with one [`MASK`] in place of each run of overlapping `ranges`.
fn replace_with_mask(line: &[u8], mut ranges: Vec<Range<usize>>) -> Vec<u8> {
    ranges.sort_by_key(|range| range.start);
    let (mut masked, mut copied) = (Vec::new(), 0);
    for range in ranges {
        if range.start >= copied {
            masked.extend([&line[copied..range.start], MASK.as_bytes()].concat());
        }
        copied = copied.max(range.end);
    }
    masked.extend(&line[copied..]);
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    const ERROR: &str = "2026-11-24  8:00:00 2 [ERROR] Slave SQL: Error 'x' on query. Default database: 'a'. Query: '";
    const ENDING: &str =
        "', Internal MariaDB error code: 1396\n2026-11-24  8:00:01 0 [Note] WSREP: at 'tcp://b:4567'\n";

    #[test]
    fn statement_with_a_credential_loses_its_literals() {
        for (statement, expected) in [
            // The closing quotes of the password and of the statement read as an escaped quote, so one is masked too.
            ("CREATE USER 'a'@'%' IDENTIFIED BY 'it''s'", "CREATE USER '***'@'***' IDENTIFIED BY '***"),
            ("CREATE USER a\n IDENTIFIED BY\n 'one\ntwo'", "CREATE USER a\n IDENTIFIED BY\n '***\n***'"),
            ("SET PASSWORD FOR a = '*FF11'", "SET PASSWORD FOR a = '***'"),
            ("UPDATE t1 SET\na = AES_ENCRYPT(b, 0x5a51)", "UPDATE t1 SET\na = AES_ENCRYPT(b, ***)"),
            ("CREATE TABLE `t` (a INT) COMMENT='\npassword \"x\"'", "CREATE TABLE `t` (a INT) COMMENT='\n***'"),
            ("ALTER SERVER s /* it's */ OPTIONS (PASSWORD 'x')", "ALTER SERVER s /*****/ OPTIONS (PASSWORD '***')"),
            ("DO @k := 'one',\n2,\nAES_ENCRYPT(b, @k)", "DO @k := '***',\n***,\nAES_ENCRYPT(b, @k)"),
            ("DO 'one', AES_ENCRYPT\n\n(b, 'two')", "DO '***', AES_ENCRYPT\n\n(b, '***')"),
            ("CREATE\nUSER 'a' ACCOUNT LOCK", "CREATE\nUSER '***' ACCOUNT LOCK"),
            ("INSERT INTO t VALUES (1,\n'plain')", "INSERT INTO t VALUES (1,\n'plain')"),
        ] {
            let (text, expected) = (format!("{ERROR}{statement}{ENDING}"), format!("{ERROR}{expected}{ENDING}"));
            assert_eq!(PasswordMask::apply_to_text(&text), expected);
            let by_hints = PasswordMask::default().apply_to_lines(text.as_bytes()).unwrap_or(text.into_bytes());
            assert_eq!(String::from_utf8_lossy(&by_hints), expected);
        }
    }

    #[test]
    fn records_of_other_programs_do_not_continue_a_statement() {
        let log = |password: &str| {
            format!(
                "Nov 24 08:00:00 db1 mariadbd[8]: {ERROR}CREATE USER a IDENTIFIED BY\n\
                 Nov 24 08:00:00 db1 haproxy[1]: server 'db1' is down after 3 checks\n\
                 Nov 24 08:00:00 db1 mariadbd[8]: '{password}'{ENDING}"
            )
        };
        assert_eq!(PasswordMask::apply_to_text(&log("one")), log(MASK));
    }

    #[test]
    fn late_keyword_masks_only_the_earlier_lines_of_its_own_statement() {
        let log = |key: &str| {
            format!(
                "Nov 24 08:00:00 db1 mariadbd[8]: 2026-11-24  8:00:00 2 [Note] WSREP: query: DO 'plain'\n\
                 Nov 24 08:00:00 db1 mariadbd[8]: {ERROR}DO @k := '{key}',\n\
                 Nov 24 08:00:00 db1 haproxy[1]: server 'db1' is down after 3 checks\n\
                 Nov 24 08:00:00 db1 mariadbd[8]: AES_ENCRYPT(a, @k){ENDING}\
                 {{\"MESSAGE\":\"{ERROR}DO @k := '{key}',\\nAES_ENCRYPT(a, @k)', Error_code: 1\"}}\n\
                 2026-11-24  8:00:02 2 [Note] WSREP: query: DO 'last',\n'plain'"
            )
        };
        assert_eq!(PasswordMask::apply_to_text(&log("one")), log(MASK));
    }

    #[test]
    fn statement_that_is_too_long_to_hold_loses_its_literals() {
        let row = format!("'{}',\n", "a".repeat(1000));
        let log = format!("{ERROR}DO 'one',\n{}", row.repeat(MAX_HELD_BYTES / 1000));
        assert_eq!(
            PasswordMask::apply_to_text(&log),
            format!("{ERROR}DO '***',\n{}", "'***',\n".repeat(MAX_HELD_BYTES / 1000))
        );
    }

    #[test]
    fn password_is_masked_even_if_it_is_a_name_of_every_server() {
        for password in ["root", "mariadb", "galera", "wsrep_2026", "255.x"] {
            let line = |password: &str| format!("run --auth 'sst:{password}' --password={password} --backup");
            assert_eq!(PasswordMask::apply_to_text(&line(password)), line(MASK));
        }
    }

    #[test]
    fn truncated_statement_hides_no_later_record() {
        let log = |password: &str| {
            format!("{ERROR}CREATE USER a IDENTIFIED BY '{password}\n2026-11-24  8:00:01 0 [ERROR] Aborting 'x' 1\n")
        };
        assert_eq!(PasswordMask::apply_to_text(&log("one")), log(MASK));
    }
}
