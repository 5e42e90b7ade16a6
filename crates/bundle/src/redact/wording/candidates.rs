//! Finds the parts of a line that are not known wording.
//!
//! The result depends neither on the values nor on the lengths of numbers, so it is computed once for each shape of line.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

use super::numbers::MIN_DIGITS;
use super::table;

/// The words of the server, of the programs around it and of this program, and the labels of numbers; see `build.rs`.
static KNOWN: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/wording.bin"));

/// A token with more runs of letters is random text, such as Base64, even if each run happens to be a word.
const MAX_LETTER_RUNS: usize = 3;

/// Matches the parts of a line whose position shows what they are. The groups are in the order of [`FRAME_KINDS`].
static FRAMES: LazyLock<Regex> = LazyLock::new(|| {
    const SOURCE_FILE: &str = r"[\w-]+\.(?:cc?|cpp|h|hpp|ic|inl|S)";
    let alternatives = [
        // An option that the server or the provider rejects
        r"(?:unknown variable|unknown option|Un(?:known|recognized) parameter) '([\w.-]+)(?:=(.*?))?'?\s*$".to_owned(),
        // Pages, records and memory
        r"(\blen [0-9]+; hex .*|\bTUPLE \(info_bits.*)".to_owned(),
        r"(?:^|InnoDB: |\] )\s*([0-9a-f][0-9a-f ]+|[0-9a-f]+: +[0-9a-f]+ [0-9a-f]+ .*)$".to_owned(),
        // Assertions, stack frames, source locations, the identifier of the server and the revision of the provider
        [
            format!(r"((?:{SOURCE_FILE}:[0-9]+: .*)?Assertion [`'].*' failed|Failing assertion: .*"),
            format!(r"(?:{SOURCE_FILE}:[0-9]+)?\([^\[]*\) ?\[0x[0-9a-f]+\]\s*$|\[0x[0-9a-f]+\]\s*$"),
            r"^\s*#[0-9]+ +0x[0-9a-f]+ (?:in )?[\w:~]+".to_owned(),
            format!(r"{SOURCE_FILE}(?::\w+\(\))?(?::| line )[0-9]+|server_uid \S+|[0-9]\(r[0-9a-zA-Z]+\))"),
        ]
        .join("|"),
    ];
    Regex::new(&format!("(?-u){}", alternatives.join("|"))).expect("the alternatives are valid regexes")
});

/// What each group of [`FRAMES`] holds. `None` stands for text that is kept.
const FRAME_KINDS: [Option<Candidate>; 5] =
    [Some(Candidate::OptionName), Some(Candidate::OptionValue), Some(Candidate::Dump), Some(Candidate::Digits), None];

/// A part of a line that may have to be replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Candidate {
    /// A word that no known message has.
    Word,
    /// Such a word in an absolute path. It gets a pseudonym, so that different paths stay different.
    PathWord,
    /// Numbers that are separated by single spaces or dashes, and that no known label precedes.
    Numbers,
    /// The name of an option that the server rejects, which is kept.
    OptionName,
    /// The value of such an option.
    OptionValue,
    /// The contents of a page or a record.
    Dump,
    /// A message that consists of hexadecimal digits, which is a dump if it is long.
    Digits,
}

impl Candidate {
    /// Returns whether this is a single word.
    pub(crate) fn is_word(self) -> bool {
        matches!(self, Self::Word | Self::PathWord)
    }

    /// Returns whether a candidate of this `length` is too short to be replaced. Its line shows that, but not its shape.
    pub(crate) fn is_too_short(self, length: usize) -> bool {
        matches!(self, Self::Numbers | Self::Digits) && length < MIN_DIGITS
    }

    /// Returns whether `text` can have a [`Self::PathWord`] or an [`Self::OptionName`].
    pub(crate) fn may_be_learned_from(text: &[u8]) -> bool {
        ["/", "unknown ", " parameter '"].iter().any(|hint| memchr::memmem::find(text, hint.as_bytes()).is_some())
    }
}

/// Returns the candidates in `text`. Only a [`Candidate::Digits`] overlaps others.
pub(crate) fn find_candidates(text: &[u8]) -> Vec<(Range<usize>, Candidate)> {
    let mut finder = CandidateFinder { text, found: Vec::new(), label: [b"^", b"^"], is_in_path: false };
    let mut position = time_and_thread_length(text);
    for frame in FRAMES.captures_iter(text) {
        for (group, kind) in frame.iter().skip(1).zip(FRAME_KINDS) {
            let Some(group) = group else { continue };
            finder.found.extend(kind.map(|kind| (group.range(), kind)));
            if kind != Some(Candidate::Digits) {
                finder.add_tokens(position.min(group.start())..group.start());
                position = group.end();
            }
        }
    }
    finder.add_tokens(position..text.len());
    finder.found
}

/// Returns the length of the `2026-11-24  7:43:17 0 ` with which nearly all lines begin, or 0.
fn time_and_thread_length(text: &[u8]) -> usize {
    let start = &text[..text.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b':' | b' ')).count()];
    let separators = start.iter().filter(|byte| matches!(byte, b'-' | b':'));
    if separators.eq(b"--::") && text[start.len()..].starts_with(b"[") { start.len() } else { 0 }
}

struct CandidateFinder<'a> {
    text: &'a [u8],
    found: Vec<(Range<usize>, Candidate)>,
    /// The last two words. `^` stands for the start of the line, and `?` for an unknown word.
    label: [&'a [u8]; 2],
    is_in_path: bool,
}

impl CandidateFinder<'_> {
    fn add_tokens(&mut self, range: Range<usize>) {
        let (text, mut position) = (&self.text[..range.end], range.start);
        while position < text.len() {
            let length = token_length(&text[position..]);
            if length > 0 {
                self.add_token(position..position + length);
                position += length;
                continue;
            }

            let starts_word = position == 0 || b" \t'\"`=(,[".contains(&text[position - 1]);
            match text[position] {
                b'/' if starts_word => self.is_in_path = true,
                b'/' | b'.' | b'-' | b'_' => {}
                _ => self.is_in_path = false,
            }
            position += separator_length(&text[position..]);
        }
    }

    fn add_token(&mut self, range: Range<usize>) {
        let token = &self.text[range.clone()];
        let is_word = !token.iter().any(u8::is_ascii_digit);
        if is_word && is_known_word(token) {
            self.label = [self.label[1], token];
        } else if is_hexadecimal(token) || (!is_word && has_only_known_words(token)) {
            self.add_number(range);
        } else {
            self.found.push((range, if self.is_in_path { Candidate::PathWord } else { Candidate::Word }));
            if is_word {
                self.label = [self.label[1], b"?"];
            }
        }
    }

    fn add_number(&mut self, range: Range<usize>) {
        let token = &self.text[range.clone()];
        let has_letter_digits = is_hexadecimal(token) && !token.iter().all(u8::is_ascii_digit);
        let label = [self.label[0], self.label[1], if has_letter_digits { b"x" } else { b"0" }].join(&b' ');
        if table::contains(KNOWN, &label) {
            return;
        }
        match self.found.last_mut() {
            Some((last, Candidate::Numbers)) if matches!(&self.text[last.end..range.start], b" " | b"-") => {
                last.end = range.end;
            }
            _ => self.found.push((range, Candidate::Numbers)),
        }
    }
}

fn is_known_word(word: &[u8]) -> bool {
    word.len() < 2 || table::contains(KNOWN, word)
}

fn has_only_known_words(token: &[u8]) -> bool {
    let mut runs = token.split(u8::is_ascii_digit).filter(|run| !run.is_empty());
    token.is_ascii() && runs.by_ref().take(MAX_LETTER_RUNS).all(is_known_word) && runs.next().is_none()
}

/// Returns whether a token is a decimal or hexadecimal number.
pub(super) fn is_hexadecimal(token: &[u8]) -> bool {
    token.trim_prefix(b"0x").iter().all(u8::is_ascii_hexdigit)
}

/// Returns the length of the letters and digits at the start of `text`. A byte that is not UTF-8 counts as a letter of
/// another encoding.
fn token_length(text: &[u8]) -> usize {
    let mut length = 0;
    while length < text.len() {
        length += match text[length] {
            b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' => 1,
            ..0x80 => break,
            _ => match first_character(&text[length..]) {
                Some(character) if !character.is_alphanumeric() => break,
                character => character.map_or(1, char::len_utf8),
            },
        };
    }
    length
}

/// Returns the length of the character, escape sequence or color code at the start of `text`.
fn separator_length(text: &[u8]) -> usize {
    match text {
        [b'\\', b'n' | b'r' | b't', ..] => 2,
        [b'[', rest @ ..] => {
            let parameters = rest.iter().take_while(|byte| byte.is_ascii_digit() || **byte == b';').count();
            if parameters > 0 && rest.get(parameters) == Some(&b'm') { parameters + 2 } else { 1 }
        }
        [..0x80, ..] => 1,
        _ => first_character(text).map_or(1, char::len_utf8),
    }
}

fn first_character(text: &[u8]) -> Option<char> {
    text[..text.len().min(char::MAX.len_utf8())].utf8_chunks().next()?.valid().chars().next()
}
