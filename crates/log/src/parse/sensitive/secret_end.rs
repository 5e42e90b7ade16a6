//! Decides where a secret ends. The detectors only find where one begins.
//!
//! Programs log a value with or without quotes, and often without escaping it, so its end can be ambiguous. The later end
//! is then taken, because a part of a passphrase gives away much of it.

use super::secrets::is_key_byte;

/// Limits the search for a quote that opens the word of a secret, as in `'--password=…'`.
const MAX_NAME_BYTES: usize = 128;

const QUOTES: &[u8] = b"\"'`";

/// What ends a secret that is not in quotes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unquoted {
    /// A space that is not escaped, as in a shell.
    Word,
    /// The next option or command, as in the arguments of a process.
    Option,
    /// Also the next `name=`.
    Setting,
    /// Only the end of the line, as in an option file.
    Line,
}

/// Returns the offset at which the secret ends whose first byte is at `start`, after any opening quote.
pub(super) fn secret_end(line: &[u8], start: usize, unquoted: Unquoted) -> usize {
    let before = &line[start.saturating_sub(MAX_NAME_BYTES)..start];
    let name_length =
        before.iter().rev().take_while(|byte| !byte.is_ascii_whitespace() && !QUOTES.contains(byte)).count();
    let (before_name, name) = before.split_at(before.len() - name_length);

    if let [before_quote @ .., quote] = before_name
        && QUOTES.contains(quote)
    {
        // Inside another string, such as one of JSON, backslashes belong to the quote.
        let escapes = before_quote.iter().rev().take_while(|byte| **byte == b'\\').count();
        let (before_quote, quote) = before_name.split_at(before_quote.len() - escapes);
        if name.is_empty() || before_quote.last().is_none_or(precedes_opening_quote) {
            return quoted_end(line, start, quote, name.starts_with(b"--"));
        }
    }
    start + unquoted_length(&line[start..], unquoted)
}

/// Returns the offset of the closing quote, or the line length if there is none.
///
/// mariadb-backup prints a whole option in quotes without escaping it, so such an option lasts until the next one.
fn quoted_end(line: &[u8], start: usize, quote: &[u8], is_whole_option: bool) -> usize {
    let mut end = None;
    for offset in memchr::memmem::find_iter(&line[start..], quote).map(|offset| start + offset) {
        let (before, after) = (&line[start..offset], &line[offset + quote.len()..]);
        let is_opening = before.last().is_some_and(precedes_opening_quote);
        if let Some(end) = end.filter(|_| is_opening && (!is_whole_option || after.starts_with(b"-"))) {
            return end;
        }

        // The shell's `'one'\''two'` and SQL's `'one''two'` continue after a quote.
        let is_escaped = quote.len() == 1 && before.iter().rev().take_while(|byte| **byte == b'\\').count() % 2 == 1;
        let continues = after.first().is_some_and(|byte| byte.is_ascii_alphanumeric() || b"'\"\\`_$".contains(byte));
        if !is_escaped && !continues {
            end = Some(offset);
        }
    }
    end.unwrap_or(line.len())
}

fn precedes_opening_quote(byte: &u8) -> bool {
    byte.is_ascii_whitespace() || b"=:,([{".contains(byte)
}

/// Returns the length of the secret at the start of `rest`.
fn unquoted_length(rest: &[u8], unquoted: Unquoted) -> usize {
    let is_end = |offset: &usize| match (unquoted, &rest[*offset..]) {
        (Unquoted::Line, _) => false,
        (Unquoted::Word, [byte, ..]) => byte.is_ascii_whitespace() && !rest[..*offset].ends_with(b"\\"),
        (_, [b' ', b'-', b'-', letter, ..] | [b' ', b'-', letter, ..]) => letter.is_ascii_alphabetic(),
        (_, [b' ', b'|', b' ', ..]) => true,
        (_, [b':', b' ', after @ ..]) => starts_with_error_number(after),
        (Unquoted::Setting, [b' ', after @ ..]) => starts_with_assignment(after),
        _ => false,
    };
    let value = rest[..(0..rest.len()).find(is_end).unwrap_or(rest.len())].trim_ascii_end();

    // Punctuation after the value belongs to the message, as in `(using password: YES)`.
    let punctuation: &[u8] = match unquoted {
        Unquoted::Line => b"",
        Unquoted::Word => b"),.'\"",
        Unquoted::Option | Unquoted::Setting => b"),.",
    };
    value.len() - value.iter().rev().take_while(|byte| punctuation.contains(byte)).count()
}

/// Recognizes the `32 (Broken pipe)` that the server appends to the command of a failed SST script.
fn starts_with_error_number(text: &[u8]) -> bool {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    digits > 0 && text[digits..].starts_with(b" (")
}

fn starts_with_assignment(text: &[u8]) -> bool {
    let length = text.iter().take_while(|byte| is_key_byte(byte) || **byte == b'.').count();
    length > 0 && (text[length..].starts_with(b"=") || text[length..].starts_with(b" = "))
}
