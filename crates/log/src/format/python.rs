//! Decodes lines that a Python program has logged as bytes literals: `b'2026-11-24  7:43:17 0 [Note] …'`, `b"\t0: …"`.

use std::borrow::Cow;

/// Returns the value of a bytes literal, or `text` unchanged if it is not one.
pub(super) fn unquote(text: &[u8]) -> Cow<'_, [u8]> {
    let quoted = |quote: &[u8]| text.strip_prefix(b"b")?.strip_circumfix(quote, quote);
    match quoted(b"'").or_else(|| quoted(b"\"")) {
        Some(inner) => Cow::Owned(unescape(inner)),
        None => Cow::Borrowed(text),
    }
}

/// Resolves backslash escapes and trims trailing whitespace. This also works for the common JSON escapes, but not for
/// `\u`.
pub(super) fn unescape(mut rest: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(rest.len());
    while let Some((&first, more)) = rest.split_first() {
        let (byte, after) = if first == b'\\' { parse_escape(more) } else { (first, more) };
        out.push(byte);
        rest = after;
    }
    out.truncate(out.trim_ascii_end().len());
    out
}

/// Decodes the escape that follows a backslash, and returns its byte and the remaining input. `\n` and `\r` become a
/// space, so that the result stays on one line.
fn parse_escape(rest: &[u8]) -> (u8, &[u8]) {
    let hexadecimal = || {
        let digits = std::str::from_utf8(rest.get(1..3)?).ok()?;
        Some((u8::from_str_radix(digits, 16).ok().filter(|byte| *byte != b'\n')?, rest.get(3..)?))
    };
    match rest.split_first() {
        Some((b't', after)) => (b'\t', after),
        Some((b'n' | b'r', after)) => (b' ', after),
        Some((b'x', _)) => hexadecimal().unwrap_or((b'\\', rest)),
        Some((&byte, after)) => (byte, after),
        None => (b'\\', rest),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_literals_are_decoded() {
        for (text, expected) in [
            (&br"b'\t0: 3395c0a1, db-2\n'"[..], &b"\t0: 3395c0a1, db-2"[..]),
            (br#"b"it's \xc3\xa9 \\ \"x\"""#, b"it's \xc3\xa9 \\ \"x\""),
            (br"b'a\nb\xz\x0a'", br"a b\xz\x0a"),
            (b"b''", b""),
            (b"b'", b"b'"),
            (b"begin 'x'", b"begin 'x'"),
        ] {
            assert_eq!(*unquote(text), *expected);
        }
    }
}
