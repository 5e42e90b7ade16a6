//! Parses one option file (`my.cnf`) line by line, in the same way as the server (`mysys/my_default.c`).

use std::borrow::Cow;

/// Number of bytes of a line that the server reads at once. It treats the rest of a longer line as a separate line.
pub const MAX_LINE_BYTES: usize = 4094;

/// The description of the error in a file that lacks its first group header.
pub const OPTION_WITHOUT_GROUP: &str = "an option before the first [group]";

/// The description of the error in a file that a Windows program has saved. The server takes the mark for an option.
pub const STARTS_WITH_BYTE_ORDER_MARK: &str = "the file begins with a byte order mark; save it as UTF-8 without one";

/// The parsed content of one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OptionFileLine {
    /// `[mysqld]`
    Group(String),
    /// `name = value`, or a `name` without a value.
    Setting { name: String, value: Option<String> },
    /// `!include FILE`
    Include(String),
    /// `!includedir DIRECTORY`
    IncludeDir(String),
    /// A syntax error with its description. The server stops reading the file here.
    Invalid(&'static str),
}

/// A parsed line with its line number and its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NumberedOptionLine {
    /// 1-based line number.
    pub number: u64,
    /// The line without its comment, which often has names or old passwords, and must not reach a report.
    pub text: String,
    pub line: OptionFileLine,
}

/// Parses a whole file. Like the server, it skips empty lines, comments and unknown directives.
pub fn parse_lines(text: &[u8]) -> Vec<NumberedOptionLine> {
    parse_lines_from(text, false)
}

/// Parses a file like [`parse_lines`]. If `in_group` is true, it is read as if a group header preceded it.
pub(super) fn parse_lines_from(text: &[u8], mut in_group: bool) -> Vec<NumberedOptionLine> {
    let mut lines = Vec::new();
    for (number, raw_line) in (1..).zip(text.split(|byte| *byte == b'\n')) {
        for chunk in raw_line.chunks(MAX_LINE_BYTES) {
            let Some(line) = parse_line(chunk, in_group) else { continue };
            in_group |= matches!(line, OptionFileLine::Group(_));
            lines.push(NumberedOptionLine { number, text: lossy(trim_whitespace(strip_comment(chunk))), line });
        }
    }
    lines
}

fn parse_line(chunk: &[u8], in_group: bool) -> Option<OptionFileLine> {
    let chunk = chunk.split(|byte| *byte == 0).next().unwrap_or_default();
    let chunk = chunk.trim_ascii_start();
    match chunk.first()? {
        b'#' | b';' => None,
        b'!' => parse_directive(&chunk[1..]),
        b'[' => Some(parse_group(&chunk[1..])),
        _ if !in_group && matches!(chunk, [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..]) => {
            Some(OptionFileLine::Invalid(STARTS_WITH_BYTE_ORDER_MARK))
        }
        _ if !in_group => Some(OptionFileLine::Invalid(OPTION_WITHOUT_GROUP)),
        _ => Some(parse_setting(strip_comment(chunk))),
    }
}

fn parse_directive(rest: &[u8]) -> Option<OptionFileLine> {
    let rest = rest.trim_ascii_start();
    let (argument, is_directory) = match rest.strip_prefix(b"includedir") {
        Some(argument) => (argument, true),
        None => (rest.strip_prefix(b"include")?, false),
    };
    if !is_space_or_end(argument.first()) {
        return None;
    }
    Some(match trim_whitespace(argument) {
        b"" => OptionFileLine::Invalid("an include without a path"),
        path if is_directory => OptionFileLine::IncludeDir(lossy(path)),
        path => OptionFileLine::Include(lossy(path)),
    })
}

/// Returns whether `byte` is whitespace. The end of the line counts too, because its newline has already been removed.
fn is_space_or_end(byte: Option<&u8>) -> bool {
    byte.is_none_or(u8::is_ascii_whitespace)
}

fn parse_group(rest: &[u8]) -> OptionFileLine {
    match rest.iter().position(|byte| *byte == b']') {
        Some(end) => OptionFileLine::Group(lossy(rest[..end].trim_ascii_end())),
        None => OptionFileLine::Invalid("a [group] without its closing bracket"),
    }
}

/// Returns a line of an option file without its trailing comment and the spaces before that.
pub fn without_comment(line: &str) -> &str {
    line[..strip_comment(line.as_bytes()).len()].trim_end()
}

/// Removes a trailing comment, which starts at the first `#` outside of quotes.
fn strip_comment(line: &[u8]) -> &[u8] {
    let mut quote = None;
    let mut escaped = false;
    for (index, &byte) in line.iter().enumerate() {
        match (byte, quote) {
            (b'\'' | b'"', None) if !escaped => quote = Some(byte),
            (byte, Some(open)) if byte == open && !escaped => quote = None,
            (b'#', None) => return &line[..index],
            _ => {}
        }
        escaped = quote.is_some() && byte == b'\\' && !escaped;
    }
    line
}

fn parse_setting(line: &[u8]) -> OptionFileLine {
    let (name, value) = match line.iter().position(|byte| *byte == b'=') {
        Some(equals) => (&line[..equals], Some(lossy(&unescape(unquote(trim_whitespace(&line[equals + 1..])))))),
        None => (line, None),
    };
    OptionFileLine::Setting { name: lossy(trim_whitespace(name)), value }
}

fn unquote(value: &[u8]) -> &[u8] {
    match value {
        [first @ (b'"' | b'\''), inside @ .., last] if first == last => inside,
        _ => value,
    }
}

fn unescape(value: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(value.len());
    let mut rest = value.iter();
    while let Some(&byte) = rest.next() {
        let next = rest.as_slice().first().filter(|_| byte == b'\\');
        let Some(&next) = next else {
            out.push(byte);
            continue;
        };
        rest.next();
        match next {
            b'n' => out.push(b'\n'),
            b't' => out.push(b'\t'),
            b'r' => out.push(b'\r'),
            b'b' => out.push(8),
            b's' => out.push(b' '),
            b'"' | b'\'' | b'\\' => out.push(next),
            _ => out.extend([b'\\', next]),
        }
    }
    out
}

/// Trims whitespace as C's `isspace` defines it, which includes the vertical tab.
fn trim_whitespace(text: &[u8]) -> &[u8] {
    let is_space = |byte: &u8| byte.is_ascii_whitespace() || *byte == 0x0b;
    let start = text.iter().position(|byte| !is_space(byte)).unwrap_or(text.len());
    let end = text.iter().rposition(|byte| !is_space(byte)).map_or(start, |last| last + 1);
    &text[start..end]
}

fn lossy(text: &[u8]) -> String {
    String::from_utf8_lossy(text).into_owned()
}

/// Replaces dashes with underscores, because the server treats them as equal in option names.
pub fn normalize_option_name(name: &str) -> Cow<'_, str> {
    if name.contains('-') { Cow::Owned(name.replace('-', "_")) } else { Cow::Borrowed(name) }
}
