//! Restores the spaces that a web page has turned into no-break spaces, as it does in indentation and runs of spaces.
//!
//! The first lines of a log may have no such run, so this applies to every line without being detected first.

use std::borrow::Cow;

use memchr::memmem;

const NO_BREAK_SPACE: &[u8] = "\u{a0}".as_bytes();

/// Returns whether `text` contains a no-break space.
pub(super) fn is_present(text: &[u8]) -> bool {
    memmem::find(text, NO_BREAK_SPACE).is_some()
}

/// Replaces the no-break spaces in one or more lines. A single one between quotes is kept, because it can be user data.
pub(super) fn replace(text: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    if memchr::memchr(NO_BREAK_SPACE[0], &text).is_none() {
        return text;
    }
    let (mut plain, mut rest, mut is_quoted) = (Vec::with_capacity(text.len()), &text[..], false);
    while let Some((&byte, after_byte)) = rest.split_first() {
        if let Some(after) = rest.strip_prefix(NO_BREAK_SPACE) {
            let is_in_run = plain.ends_with(b" ") || after.starts_with(b" ") || after.starts_with(NO_BREAK_SPACE);
            if is_in_run || !is_quoted {
                plain.push(b' ');
                rest = after;
                continue;
            }
        }
        is_quoted = byte != b'\n' && (is_quoted != (byte == b'\''));
        plain.push(byte);
        rest = after_byte;
    }
    Cow::Owned(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spaces_are_restored_except_in_quoted_data() {
        for (text, expected) in [
            ("2026-11-24\u{a0} 7:43:17 0 [Note] x", "2026-11-24  7:43:17 0 [Note] x"),
            ("Can't\n\u{a0}\u{a0}id:\u{a0}1", "Can't\n  id: 1"),
            ("Duplicate entry '1\u{a0}000' for key", "Duplicate entry '1\u{a0}000' for key"),
            ("caf\u{e9} \u{a9}", "caf\u{e9} \u{a9}"),
        ] {
            assert_eq!(replace(Cow::Borrowed(text.as_bytes())), expected.as_bytes(), "{text:?}");
        }
    }
}
