//! Escapes untrusted text for display, so that it cannot move the cursor, set a window title, change the reading
//! direction, or carry content that a reader cannot see.

use std::borrow::Cow;
use std::fmt::Write as _;

/// Converts bytes to text that is safe to display. Characters for which [`is_invisible`] is true become escapes such as
/// `\x1b` or `\u{202e}`, invalid UTF-8 bytes become `\xNN`, and a tab becomes a space.
///
/// ```
/// use galera_rca_text::printable::printable;
/// assert_eq!(printable(b"a\x1b[2Jb\tc\xff"), r"a\x1b[2Jb c\xff");
/// ```
pub fn printable(bytes: &[u8]) -> String {
    printable_cow(bytes).into_owned()
}

/// Works like [`printable`], for text that is valid UTF-8.
pub fn sanitize(text: &str) -> String {
    printable(text.as_bytes())
}

/// Like [`printable`], but borrows text that needs no escaping.
pub fn printable_cow(bytes: &[u8]) -> Cow<'_, str> {
    // Fast path for printable ASCII. Unlike `all`, `fold` has no early exit, so the compiler can vectorize it.
    if bytes.iter().fold(true, |is_plain, byte| is_plain & (b' '..=b'~').contains(byte))
        && let Ok(text) = str::from_utf8(bytes)
    {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '\t' => out.push(' '),
                c if is_invisible(c) => escape(&mut out, c),
                c => out.push(c),
            }
        }
        for byte in chunk.invalid() {
            let _ = write!(out, "\\x{byte:02x}");
        }
    }
    Cow::Owned(out)
}

/// Returns `text` if it has at most `max_chars` characters. Otherwise returns that many, of which the last is `…`.
pub fn truncate_chars(text: &str, max_chars: usize) -> String {
    if text.chars().nth(max_chars).is_none() {
        return text.to_owned();
    }
    text.chars().take(max_chars.saturating_sub(1)).chain(['…']).collect()
}

fn escape(out: &mut String, c: char) {
    let _ = match u32::from(c) {
        code @ 0..=0xff => write!(out, "\\x{code:02x}"),
        code => write!(out, "\\u{{{code:04x}}}"),
    };
}

/// Returns true for characters that people cannot see but that terminals, browsers or language models act on: controls
/// (C0, DEL, C1), format characters such as direction marks, joiners and tags, fillers, variation selectors and line
/// separators. Private-use characters are included because each font renders them differently.
///
/// This is the project's only definition of such characters. Letters, marks, digits and symbols of all scripts are
/// visible.
pub fn is_invisible(c: char) -> bool {
    if c.is_ascii() {
        return c.is_ascii_control();
    }
    let index = INVISIBLE_RANGES.partition_point(|(_, last)| *last < c);
    INVISIBLE_RANGES.get(index).is_some_and(|(first, _)| *first <= c)
}

/// Sorted, inclusive ranges of the non-ASCII characters in the general categories Cc, Cf, Co, Zl and Zp, plus default
/// ignorable code points and noncharacters. A test compares them with the Unicode tables.
#[rustfmt::skip]
const INVISIBLE_RANGES: &[(char, char)] = &[
    ('\u{80}', '\u{9f}'), ('\u{ad}', '\u{ad}'), ('\u{34f}', '\u{34f}'), ('\u{600}', '\u{605}'), ('\u{61c}', '\u{61c}'),
    ('\u{6dd}', '\u{6dd}'), ('\u{70f}', '\u{70f}'), ('\u{890}', '\u{891}'), ('\u{8e2}', '\u{8e2}'),
    ('\u{115f}', '\u{1160}'), ('\u{17b4}', '\u{17b5}'), ('\u{180b}', '\u{180f}'), ('\u{200b}', '\u{200f}'),
    ('\u{2028}', '\u{202e}'), ('\u{2060}', '\u{206f}'), ('\u{3164}', '\u{3164}'), ('\u{e000}', '\u{f8ff}'),
    ('\u{fdd0}', '\u{fdef}'), ('\u{fe00}', '\u{fe0f}'), ('\u{feff}', '\u{feff}'), ('\u{ffa0}', '\u{ffa0}'),
    ('\u{fff0}', '\u{fffb}'), ('\u{fffe}', '\u{ffff}'), ('\u{110bd}', '\u{110bd}'), ('\u{110cd}', '\u{110cd}'),
    ('\u{13430}', '\u{1343f}'), ('\u{1bca0}', '\u{1bca3}'), ('\u{1d173}', '\u{1d17a}'), ('\u{1fffe}', '\u{1ffff}'),
    ('\u{2fffe}', '\u{2ffff}'), ('\u{3fffe}', '\u{3ffff}'), ('\u{4fffe}', '\u{4ffff}'), ('\u{5fffe}', '\u{5ffff}'),
    ('\u{6fffe}', '\u{6ffff}'), ('\u{7fffe}', '\u{7ffff}'), ('\u{8fffe}', '\u{8ffff}'), ('\u{9fffe}', '\u{9ffff}'),
    ('\u{afffe}', '\u{affff}'), ('\u{bfffe}', '\u{bffff}'), ('\u{cfffe}', '\u{cffff}'), ('\u{dfffe}', '\u{e0fff}'),
    ('\u{efffe}', '\u{10ffff}'),
];

#[cfg(test)]
mod tests {
    use regex::Regex;

    use super::*;

    #[test]
    fn terminal_sequences_are_escaped() {
        assert_eq!(printable(b"\x1b]52;c;aGk=\x07"), r"\x1b]52;c;aGk=\x07");
        assert_eq!(printable("\u{9b}2J".as_bytes()), r"\x9b2J");
        assert_eq!(printable("\u{202e}txt".as_bytes()), r"\u{202e}txt");
        assert_eq!(printable(b"\x7f\x00"), r"\x7f\x00");
    }

    #[test]
    fn text_in_any_script_is_unchanged() {
        for text in ["Größe 大", "שלום", "قاعدة البيانات", "हिन्दी", "ไทย", "한국어", "ḡ", "🙂 → ✓"]
        {
            assert_eq!(printable(text.as_bytes()), text);
        }
    }

    #[test]
    fn invisible_ranges_match_unicode_tables() {
        let class = r"\A[\p{Cc}\p{Cf}\p{Co}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}]";
        let class = Regex::new(class).expect("a class");
        for c in '\0'..=char::MAX {
            assert_eq!(is_invisible(c), class.is_match(c.encode_utf8(&mut [0; 4])), "{c:?}");
        }
    }
}
