//! Undoes the changes that forum software makes to pasted text: HTML entities, typographic quotes and Markdown.

use std::borrow::Cow;

use memchr::{memchr, memchr_iter, memchr2, memchr2_iter, memmem};

use super::markdown;

/// A pair of the text in the file and the text that the server originally printed.
type CharSubstitution = (&'static str, &'static str);

const ENTITIES: [CharSubstitution; 8] = [
    ("&lt;", "<"),
    ("&gt;", ">"),
    ("&quot;", "\""),
    ("&#39;", "'"),
    ("&#039;", "'"),
    ("&#x27;", "'"),
    ("&nbsp;", " "),
    ("&amp;", "&"),
];

const QUOTES: [CharSubstitution; 4] = [("‘", "'"), ("’", "'"), ("“", "\""), ("”", "\"")];

/// The first UTF-8 byte of every typographic quote.
const QUOTE_LEAD_BYTE: u8 = 0xe2;

/// The kinds of typesetting that were applied to one input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct TypesetArtifacts {
    has_entities: bool,
    has_typographic_quotes: bool,
    has_markdown: bool,
}

impl TypesetArtifacts {
    /// Detects the typesetting of `text`. Messages can quote arbitrary data, so entities and typographic quotes only
    /// count if more lines were converted than were left alone. If `expects_entities`, it suffices that none was left
    /// alone.
    pub(super) fn detect(text: &[u8], expects_entities: bool) -> Self {
        let has_entities = (expects_entities && memchr2(b'<', b'>', text).is_none())
            || (memchr(b'&', text).is_some() && is_majority(text, vote_entities));
        let has_typographic_quotes = memmem::find(text, b"\xe2\x80").is_some() && is_majority(text, vote_typographic);
        Self { has_entities, has_typographic_quotes, has_markdown: markdown::is_present(text) }
    }

    pub(super) fn is_plain(self) -> bool {
        self == Self::default()
    }

    /// Returns `text` as the server printed it.
    pub(super) fn undo(self, text: &[u8]) -> Cow<'_, [u8]> {
        let plain = self.undo_substitutions(text);
        if self.has_markdown { Cow::Owned(markdown::strip(&plain)) } else { plain }
    }

    fn undo_substitutions(self, text: &[u8]) -> Cow<'_, [u8]> {
        if !(self.has_entities || self.has_typographic_quotes) || split_at_candidate(text).is_none() {
            return Cow::Borrowed(text);
        }
        let mut plain = Vec::with_capacity(text.len());
        let mut rest = text;
        while let Some((before, candidate)) = split_at_candidate(rest) {
            plain.extend_from_slice(before);
            let known = self
                .substitutions()
                .find_map(|(written, original)| Some((candidate.strip_prefix(written.as_bytes())?, original)));
            rest = match (known, candidate) {
                (Some((after, original)), _) => {
                    plain.extend_from_slice(original.as_bytes());
                    after
                }
                (None, [first, after @ ..]) => {
                    plain.push(*first);
                    after
                }
                (None, []) => candidate,
            };
        }
        plain.extend_from_slice(rest);
        Cow::Owned(plain)
    }

    fn substitutions(self) -> impl Iterator<Item = &'static CharSubstitution> {
        let enabled = |substitutions: &'static [CharSubstitution], used| substitutions.iter().filter(move |_| used);
        enabled(&ENTITIES, self.has_entities).chain(enabled(&QUOTES, self.has_typographic_quotes))
    }
}

/// Splits `text` before the next byte that may start an entity or a typographic quote.
fn split_at_candidate(text: &[u8]) -> Option<(&[u8], &[u8])> {
    text.split_at_checked(memchr2(b'&', QUOTE_LEAD_BYTE, text)?)
}

/// Returns whether more lines vote `true` than `false`. Lines for which `is_changed` returns `None` abstain.
fn is_majority(text: &[u8], is_changed: impl Fn(&[u8]) -> Option<bool>) -> bool {
    let votes = text.split(|byte| *byte == b'\n').filter_map(is_changed);
    votes.map(|changed| if changed { 1 } else { -1 }).sum::<i64>() > 0
}

/// Returns `true` if `line` has HTML entities and no raw angle brackets, `false` if it has raw angle brackets, and
/// `None` if it has neither.
fn vote_entities(line: &[u8]) -> Option<bool> {
    let has_raw_brackets = memchr2(b'<', b'>', line).is_some();
    let entity = || ENTITIES.iter().any(|(written, _)| memmem::find(line, written.as_bytes()).is_some());
    (has_raw_brackets || entity()).then_some(!has_raw_brackets)
}

/// Returns `false` if `line` has balanced ASCII quotes, as the server prints them. Otherwise, returns `true` if it has
/// a typographic quote, and `None` if not.
fn vote_typographic(line: &[u8]) -> Option<bool> {
    let ascii_quotes = memchr2_iter(b'\'', b'"', line).filter(|at| is_quote(line, *at, 1)).count();
    if ascii_quotes > 0 && ascii_quotes % 2 == 0 {
        return Some(false);
    }
    let is_typographic_quote = |at: usize| {
        line.get(at..).is_some_and(|rest| QUOTES.iter().any(|(quote, _)| rest.starts_with(quote.as_bytes())))
    };
    memchr_iter(QUOTE_LEAD_BYTE, line).any(|at| is_typographic_quote(at) && is_quote(line, at, 3)).then_some(true)
}

/// Returns whether the `length`-byte mark at offset `at` is a quote. Between two letters, as in `Can't`, it is an
/// apostrophe.
fn is_quote(line: &[u8], at: usize, length: usize) -> bool {
    let is_letter = |at: Option<usize>| at.and_then(|at| line.get(at)).is_some_and(u8::is_ascii_alphabetic);
    !(is_letter(at.checked_sub(1)) && is_letter(at.checked_add(length)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn undo_typesetting(text: &str) -> String {
        let lines = text.as_bytes();
        String::from_utf8_lossy(&TypesetArtifacts::detect(lines, false).undo(lines)).into_owned()
    }

    #[test]
    fn original_characters_are_restored() {
        for (text, expected) in [
            (
                "Shifting OPEN -&gt; PRIMARY\nfrom &#39;a &amp;lt; b&#39;\n",
                "Shifting OPEN -> PRIMARY\nfrom 'a &lt; b'\n",
            ),
            ("from ’tcp://a’\nCan’t say “b”\n", "from 'tcp://a'\nCan't say \"b\"\n"),
            ("Can't find record in 'a’, the event's\n", "Can't find record in 'a', the event's\n"),
        ] {
            assert_eq!(undo_typesetting(text), expected);
        }
    }

    #[test]
    fn quoted_user_data_is_preserved() {
        for text in [
            "Shifting OPEN -> PRIMARY\nDuplicate entry 'a &gt; b' for key\n",
            "Duplicate entry 'l’été' for key 'x'\n",
            "near '“b”' at line 1\n",
            "it’s\n",
            "a & b\n",
        ] {
            assert_eq!(undo_typesetting(text), text);
        }
    }
}
