//! Finds SQL statements anywhere in a log line by their syntax, and tracks statements that continue over several lines.

use std::ops::Range;
use std::sync::LazyLock;

use aho_corasick::AhoCorasick;
use memchr::memmem::Finder;
use regex::bytes::Regex;

use super::span::{SensitiveSpan, SpanKind};
use super::sql_error;
use crate::format::find_server_line_start;
use crate::parse::line_prefix::parse_line_prefix;
use crate::quotation::error_code_start;

/// Matches the start of a statement: a verb followed by enough SQL syntax to rule out an English server message.
static STATEMENT_START: LazyLock<Regex> = LazyLock::new(|| {
    const NAME: &str = r"[\w`.$@]*\w[\w`.$@]*";
    let shapes = [
        format!(r"select\s+(?:\*|distinct\s|sql_|{NAME}\s*(?:[,(]|\s(?:from|as)\s))"),
        format!(r"(?:insert|replace)\s+(?:\w+\s+){{0,3}}into\s+{NAME}\s*(?:\(|values?\b|select\b|set\b)"),
        format!(r"update\s+(?:(?:ignore|low_priority)\s+)*{NAME}(?:\s+(?:as\s+)?\w+)?\s+set\s"),
        format!(r"delete\s+(?:\w+\s+){{0,3}}from\s+{NAME}\s*(?:where\b|using\b|order\b|limit\b|;|$)"),
        format!(
            r"create\s+(?:\w+\s+){{0,3}}(?:table|view)\s+(?:if\s+not\s+exists\s+)?{NAME}\s*(?:\(|like\b|as\b|select\b)"
        ),
        r"(?:create|alter|drop)\s+(?:or\s+replace\s+)?user\s+(?:if\s+(?:not\s+)?exists\s+)?['`]".to_owned(),
        format!(r"alter\s+table\s+{NAME}\s+(?:add|modify|change|rename|drop\s+(?:column|index|key))\b"),
        r"grant\s+[\w\s,()]+\son\s+[\w`.*]+\s+to\s".to_owned(),
        r"change\s+master\s+(?:'[^']*'\s+)?to\s+\w+\s*=".to_owned(),
        format!(r"(?:create|alter)\s+(?:or\s+replace\s+)?(?:user|server)\s+{NAME}\s+(?:identified|foreign|options)\b"),
        r"(?:aes_|des_)(?:en|de)crypt\s*\(".to_owned(),
        r"set\s+password\s*(?:=|for\b)".to_owned(),
        format!(r"call\s+{NAME}\s*\("),
        r"load\s+data\s+(?:\w+\s+){0,2}infile\s".to_owned(),
    ];
    Regex::new(&format!(r"(?i-u)(?:^|[^\w.-])(?P<sql>{})", shapes.join("|"))).expect("shapes are an expression")
});

const SQL_VERBS: [&str; 15] = [
    "select", "insert", "replace", "update", "delete", "create", "alter", "drop", "grant", "change", "set", "call",
    "load", "encrypt", "decrypt",
];

/// Searches for the SQL verbs. Most lines contain none, which avoids running the slower regex.
static VERB_PREFILTER: LazyLock<AhoCorasick> = LazyLock::new(|| {
    AhoCorasick::builder().ascii_case_insensitive(true).build(SQL_VERBS).expect("verbs are a few short texts")
});

/// Matches the text that the server prints after a statement. A column called `error_code` or `gtid` does not match.
static SERVER_SUFFIX: LazyLock<Regex> = LazyLock::new(|| {
    let endings =
        r"internal \S+ error code: [0-9]|error_code: \S|gtid [0-9]+-[0-9]+-[0-9]|has been aborted|rcode:? -?[0-9]";
    Regex::new(&format!(r"(?i-u)['\x22`]?[,.;)]{{0,2}}\s?\b(?:{endings})")).expect("the suffix is a valid regex")
});

/// Matches the operation of a statement: its verb and object type, such as `ALTER TABLE`.
static OPERATION: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?i-u)^(?:insert|replace|update|delete|load\s+data|select|call|set|flush|grant|revoke|(?:create|alter|drop|truncate|rename|optimize|analyze)(?:\s+(?:table|view|index|sequence|database|schema|user|trigger|procedure|function|event))?)\b";
    Regex::new(pattern).expect("an expression")
});

/// Returns the length in bytes of the leading operation of a statement, such as `ALTER TABLE`, or 0 if there is none.
/// The operation is not sensitive, and rules match on it.
pub fn operation_len(sql: &[u8]) -> usize {
    OPERATION.find(sql).map_or(0, |operation| operation.end())
}

/// Returns whether a lowercase line contains an SQL verb as a whole word. Every statement that [`find_statement`]
/// recognizes starts with one.
pub(super) fn has_verb(lower: &str) -> bool {
    lower.split(|letter: char| !letter.is_ascii_alphanumeric()).any(|word| SQL_VERBS.contains(&word))
}

/// Returns the first SQL statement in a line, recognized by syntax alone. It extends to the end of the line, or to a
/// suffix that the server is known to print.
pub(crate) fn find_statement(line: &[u8]) -> Option<SensitiveSpan> {
    if !VERB_PREFILTER.is_match(line) {
        return None;
    }
    let mut openings = STATEMENT_START.captures_iter(line).filter_map(|found| found.name("sql"));
    let opening = openings.find(|opening| !is_refused_creation(line, opening.range()))?;
    let start = opening.start();
    // A match that ends the line and directly follows a word is probably English, as in `Cannot delete from parent`.
    let ends_with_word = |before: &[u8]| before.trim_ascii_end().last().is_some_and(u8::is_ascii_alphanumeric);
    if opening.end() == line.len() && ends_with_word(&line[..start]) {
        return None;
    }
    let quote = start.checked_sub(1).map(|offset| line[offset]).filter(|before| matches!(before, b'\'' | b'"' | b'`'));
    let suffix_start = SERVER_SUFFIX.find_at(line, start).map_or(line.len(), |suffix| suffix.start());
    let text = line[start..suffix_start].trim_ascii_end();
    // Strip the closing quote from the end of the text, unless the server's suffix already starts with it.
    let unclosed_quote = quote.filter(|quote| line.get(suffix_start) != Some(quote));
    let text = unclosed_quote.and_then(|quote| text.strip_suffix(&[quote])).unwrap_or(text);
    Some(SensitiveSpan { start, end: start + text.len(), kind: SpanKind::Sql })
}

/// Returns whether the range is a part of error 1005, ``Can't create table `shop`.`stock` (errno: 28 "…")``
/// (`sql/share/errmsg-utf8.txt`), which only resembles a statement.
fn is_refused_creation(line: &[u8], range: Range<usize>) -> bool {
    line[..range.start].ends_with(b"Can't ") && line[range.end..].starts_with(b"errno: ")
}

/// Returns the end of the statement `span`, which is the end of the line if the span ends inside a string literal.
///
/// The text that seemed to follow the statement is then part of a value, unless it is the server's suffix after a
/// truncated statement.
pub(super) fn true_end(line: &[u8], span: SensitiveSpan) -> usize {
    let rest = &line[span.end..];
    if SqlContext::Code.after(&line[span.start..span.end]) == SqlContext::Code || is_only_quote(rest) {
        return span.end;
    }
    let is_truncated =
        SERVER_SUFFIX.find(rest).is_some_and(|suffix| suffix.start() == 0) && has_error_code_ending(rest);
    if is_truncated { span.end } else { line.trim_ascii_end().len().max(span.end) }
}

fn is_only_quote(text: &[u8]) -> bool {
    matches!(text.trim_ascii(), b"" | b"'" | b"\"")
}

/// Returns whether `text` ends like a replication error. The server appends the code even to a truncated message
/// (`sql/rpl_reporting.cc`).
fn has_error_code_ending(text: &[u8]) -> bool {
    static ENDING: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(?i-u)error[ _]code: (?:MY-)?[0-9]+\s*$").expect("the ending is a valid regex"));
    ENDING.is_match(text)
}

/// Returns the offset of the closing quote and the error code with which `line` ends, if it ends a replication error.
pub(super) fn error_ending_start(line: &[u8]) -> Option<usize> {
    let code = error_code_start(line)?;
    Some(memchr::memrchr(b'\'', &line[..code]).unwrap_or(code))
}

/// Returns whether a line is what follows a statement in a crash report, a process list or a list of transactions.
pub(super) fn follows_statement(line: &[u8]) -> bool {
    const LABELS: [&str; 6] = ["Connection ID (thread ID):", "Optimizer switch: ", "Progress: ", "| ", "+--", "*****"];
    let text = line.trim_ascii();
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let is_process = digits > 0 && text[digits..].starts_with(b"\t");
    is_process || LABELS.iter().any(|label| text.starts_with(label.as_bytes())) || is_monitor_row(text)
}

/// What a position in an SQL statement is inside of.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SqlContext {
    #[default]
    Code,
    /// A string or identifier that this quote character opened.
    Quote(u8),
    /// A `/* … */` comment.
    Comment,
}

impl SqlContext {
    /// Returns the context at the end of one line of SQL that starts in this context.
    pub(super) fn after(mut self, mut text: &[u8]) -> Self {
        loop {
            (self, text) = match (self, text) {
                (_, []) | (Self::Code, [b'#', ..] | [b'-', b'-', b' ' | b'\t', ..]) => return self,
                (Self::Code, [b'/', b'*', rest @ ..]) => (Self::Comment, rest),
                (Self::Comment, [b'*', b'/', rest @ ..]) => (Self::Code, rest),
                (Self::Code | Self::Quote(b'\'' | b'"'), [b'\\', _, rest @ ..]) => (self, rest),
                (Self::Code, [quote @ (b'\'' | b'"' | b'`'), rest @ ..]) => (Self::Quote(*quote), rest),
                (Self::Quote(quote), [byte, rest @ ..]) if *byte == quote => (Self::Code, rest),
                (_, [_, rest @ ..]) => (self, rest),
            };
        }
    }
}

/// The server truncates no log message that is shorter than this. Its smallest buffer has 1024 bytes, including the
/// prefix (`sql/log.cc`).
const MIN_TRUNCATED_BYTES: usize = 900;

/// How the server prints a statement, which determines how its end is recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StatementLayout {
    /// Verbatim in a crash report, followed by the connection details.
    CrashReport,
    /// In a replication error, which ends with its error code.
    ReplicationError,
    /// In quotes, or as a quoted value of an error message.
    Quoted,
    /// Up to the next record, or the next row of a transaction or lock listing.
    Unquoted,
}

/// Tracks whether the next log line may continue an SQL statement. The default value has no open statement.
///
/// A value in a statement can contain anything, including the lines of another log. String literals and comments are
/// therefore tracked, and what looks like the end of the statement inside one is not believed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SqlContinuation {
    layout: Option<StatementLayout>,
    context: SqlContext,
    /// The length of the message so far.
    bytes: usize,
}

impl SqlContinuation {
    /// Returns the state after a line with these sensitive spans, or `None` if the line opens no statement.
    ///
    /// A statement or quoted value that reaches the end of its line may continue. A thread listing also prints each
    /// thread's statement below its row.
    pub fn after_line(line: &[u8], spans: &[SensitiveSpan]) -> Option<Self> {
        let open = |layout| Self { layout: Some(layout), context: SqlContext::Code, bytes: line.len() };
        let unfinished = spans.iter().filter(|span| span.kind == SpanKind::Sql && is_only_quote(&line[span.end..]));
        if let Some(start) = unfinished.map(|span| span.start).min() {
            let mut statement = open(layout_of_first_line(line));
            statement.track_quotes(&line[start..]);
            return Some(statement);
        }
        let is_open_value = |span: &SensitiveSpan| {
            span.kind == SpanKind::Value && span.end == line.len() && line[..span.start].ends_with(b"'")
        };
        if spans.iter().any(is_open_value) {
            return Some(open(StatementLayout::Quoted));
        }
        if sql_error::is_unfinished(line) {
            return Some(open(StatementLayout::Unquoted));
        }
        static THREAD_ROW: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("OS thread handle"));
        let is_thread_row = THREAD_ROW.find(line).is_some() && memchr::memmem::find(line, b"query id ").is_some();
        is_thread_row.then(|| open(StatementLayout::Unquoted))
    }

    /// Advances past the next line and returns whether all of it belongs to the open statement.
    ///
    /// Resets the state when the statement ends. An empty line returns `false` but leaves the statement open.
    pub fn consume_line(&mut self, line: &[u8]) -> bool {
        let Some(layout) = self.layout else { return false };
        let text = line.trim_ascii();
        if text.is_empty() {
            return false;
        }
        let has_ended = match (layout, self.context) {
            (StatementLayout::CrashReport, _) if text.starts_with(b"Connection ID (thread ID):") => true,
            (StatementLayout::Unquoted, SqlContext::Code) if is_monitor_row(text) => true,
            (_, SqlContext::Code) => starts_record(line),
            (StatementLayout::CrashReport | StatementLayout::ReplicationError, _) => false,
            // Nothing marks the end of these statements if the server has truncated them inside a literal.
            (StatementLayout::Quoted | StatementLayout::Unquoted, _) => {
                self.bytes >= MIN_TRUNCATED_BYTES && starts_record(line)
            }
        };
        if has_ended {
            *self = Self::default();
            return false;
        }
        self.bytes = self.bytes.saturating_add(line.len() + 1);
        self.track_quotes(text);
        true
    }

    fn track_quotes(&mut self, text: &[u8]) {
        // After the server's own ending, an open literal is only its closing quote or the result of truncation.
        let may_be_complete = match self.layout {
            Some(StatementLayout::ReplicationError) => has_error_code_ending(text),
            Some(StatementLayout::Quoted) => has_error_code_ending(text) || text.trim_ascii_end().ends_with(b"'"),
            _ => false,
        };
        self.context = if may_be_complete { SqlContext::Code } else { self.context.after(text) };
    }
}

fn layout_of_first_line(line: &[u8]) -> StatementLayout {
    let line = line.trim_ascii_start().to_ascii_lowercase();
    let contains = |text: &str| memchr::memmem::find(&line, text.as_bytes()).is_some();
    if line.starts_with(b"query (") {
        StatementLayout::CrashReport
    } else if contains("' on query. ") && contains("query: '") {
        StatementLayout::ReplicationError
    } else if contains("query: '") || contains("statement: '") {
        StatementLayout::Quoted
    } else {
        StatementLayout::Unquoted
    }
}

/// Returns how many of `lines` continue a string literal or comment of the statement that begins with `first`. That is
/// `None` if one is still open after the last line.
pub(crate) fn count_quoted_lines<'a>(first: &[u8], lines: impl Iterator<Item = &'a [u8]>) -> Option<usize> {
    let (mut context, mut count) = (SqlContext::Code.after(first), 0);
    for (index, line) in lines.enumerate() {
        if context != SqlContext::Code {
            count = index + 1;
        } else if parse_line_prefix(line).is_some() {
            break;
        }
        context = context.after(line);
    }
    (context == SqlContext::Code).then_some(count)
}

/// Returns whether a line starts a log record. A record that is quoted in a string literal does not count.
fn starts_record(line: &[u8]) -> bool {
    parse_line_prefix(line).is_some_and(|prefix| prefix.timestamp.is_some())
        || find_server_line_start(line).is_some_and(|start| SqlContext::Code.after(&line[..start]) == SqlContext::Code)
}

/// Returns whether a line is one of the rows that follow a statement in transaction and lock listings.
fn is_monitor_row(text: &[u8]) -> bool {
    static ROW: LazyLock<Regex> = LazyLock::new(|| {
        let rows = r"\*\*\* |---TRANSACTION |-{7} TRX |-{8,}$|TABLE LOCK table|RECORD LOCKS |Record lock, |Trx (?:read view|#rec)|THD: |WSREP(?::|_SST:)|TRANSACTION [0-9]|mysql tables in use";
        Regex::new(&format!("(?-u)^(?:{rows})")).expect("the rows are a valid regex")
    });
    ROW.is_match(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statements_are_distinguished_from_sentences() {
        let statement_in =
            |line: &str| find_statement(line.as_bytes()).map(|span| line[span.start..span.end].to_owned());
        for (line, expected) in [
            ("Statement: UPDATE orders SET name='x' LIMIT 1", "UPDATE orders SET name='x' LIMIT 1"),
            ("x 'select * from t where a='b'', Error_code: 1", "select * from t where a='b'"),
            ("ran insert into shop.orders (a) values (1)", "insert into shop.orders (a) values (1)"),
            ("CHANGE MASTER TO MASTER_USER='x'", "CHANGE MASTER TO MASTER_USER='x'"),
            ("delete from t", "delete from t"),
            ("Can't create table `a`.`b` (errno: 28) in CREATE TABLE b (c INT)", "CREATE TABLE b (c INT)"),
        ] {
            assert_eq!(statement_in(line).as_deref(), Some(expected), "{line}");
        }
        for line in [
            "Failed to update table from master",
            "Please select a different port and start the server from the beginning",
            "Cannot delete from parent",
            "InnoDB: trying to insert into a full page",
            "use ALTER TABLE ... FORCE to rebuild it",
            "create table failed",
        ] {
            assert_eq!(statement_in(line), None, "{line}");
        }
    }
}
