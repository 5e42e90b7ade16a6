//! Finds all known sensitive values in a text in one pass, and replaces them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input, Match};
use foldhash::fast::RandomState;
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::shape::{Shape, ShapeRange};

use super::common_words::{enclosing_word, is_common_word, is_within_option_name};
use super::pseudonym_map::{MAX_TEXT_BYTES, PseudonymMap, SecretTextKind};

/// Long texts are searched for by this many leading bytes. The rest is compared separately, because a quotation may be
/// truncated.
const TEXT_PREFIX_BYTES: usize = 32;

/// Minimum length of a truncated value that is replaced. A shorter prefix reveals nothing.
const MIN_TRUNCATED_BYTES: usize = 3;

/// No host, schema or table name is longer than this.
pub(super) const MAX_NAME_BYTES: usize = 320;

/// A line of this length may have been truncated without an ellipsis. Evidence, excerpts and the output of checks are cut
/// at this length or later.
const MIN_CUT_LINE_BYTES: usize = 1000;

/// Up to this total length of the literals, they are searched with a DFA. It is several times as fast as the default
/// automaton, but needs up to 256 bytes for each byte of a typical literal.
const MAX_DFA_LITERAL_BYTES: usize = 32 << 10;

/// Windows that are less than this many bytes apart are joined, because starting a search costs as much as reading them.
const MIN_WINDOW_GAP_BYTES: usize = 12;

/// The words that precede a row value in rule text.
const ROW_VALUE_LABELS: &[&str] = &["entry "];

/// A byte range of a text, and the text that replaces it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Replacement<'a> {
    pub start: usize,
    pub end: usize,
    pub text: Cow<'a, str>,
}

/// What a literal of the search automaton stands for.
#[derive(Clone, Debug)]
enum SecretPattern {
    /// A sensitive name. One that is also a common word only matches where it is used as a name of this `kind`.
    Name { name_index: usize, kind: NameKind, is_common_word: bool },
    /// The prefix of one or more SQL statements, row values or passwords.
    Text,
}

/// The positions at which the lines of one shape can contain the values that one [`SecretFinder`] knows.
pub(crate) struct SearchPlan {
    pub finder_id: u64,
    /// The ranges that look like IPv4 addresses.
    addresses: Box<[ShapeRange]>,
    /// The names that all of these lines have, each with its index.
    names: Box<[(ShapeRange, usize)]>,
    /// The ranges in which the numbers decide whether a line has a known name or text.
    windows: Box<[ShapeRange]>,
}

impl SearchPlan {
    /// Returns the number of bytes that the plan has allocated.
    pub(crate) fn size(&self) -> usize {
        size_of_val(&*self.addresses) + size_of_val(&*self.names) + size_of_val(&*self.windows)
    }
}

/// A searcher for the values of a `PseudonymMap`.
#[derive(Clone, Debug)]
pub(crate) struct SecretFinder {
    /// Identifies the set of known values, so that a cached [`SearchPlan`] for another set is not used.
    pub id: u64,
    automaton: AhoCorasick,
    /// A searcher for the shapes of the literals in `automaton`.
    shapes: AhoCorasick,
    /// The meaning of each literal in `automaton`, by pattern id.
    patterns: Vec<SecretPattern>,
    /// The index of each IPv4 address. A log can have a great many, which would make the automaton large and slow.
    addresses: HashMap<Box<[u8]>, usize, RandomState>,
    /// The index of each name that differs only in case from one in `names`.
    other_spellings: HashMap<Box<[u8]>, usize, RandomState>,
    pseudonyms: Vec<String>,
    /// The index of each lower-case name, sorted so that a truncated name can be found by its prefix.
    names: BTreeMap<String, usize>,
    /// The lower-case SQL statements, row values and passwords, sorted because many share a prefix.
    texts: BTreeMap<String, SecretTextKind>,
}

impl SecretFinder {
    /// Builds a searcher for the current contents of `map`.
    pub(crate) fn new(map: &PseudonymMap) -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let mut literals: Vec<&str> = Vec::new();
        let mut patterns = Vec::new();
        let names: BTreeMap<String, usize> =
            map.values().map(|(value, name_index)| (value.to_owned(), name_index)).collect();
        let mut addresses = HashMap::default();
        for (value, &name_index) in &names {
            if dotted_quad_end(value.as_bytes(), 0) == Some(value.len()) {
                addresses.insert(value.as_bytes().into(), name_index);
                continue;
            }
            literals.push(value);
            patterns.push(SecretPattern::Name {
                name_index,
                kind: map.kind(name_index),
                is_common_word: is_common_word(value),
            });
        }
        let texts: BTreeMap<String, SecretTextKind> =
            map.texts().map(|(text, kind)| (text.to_ascii_lowercase(), kind)).collect();
        let prefixes: BTreeSet<&str> =
            texts.keys().map(|text| &text[..text.floor_char_boundary(TEXT_PREFIX_BYTES)]).collect();
        for prefix in prefixes {
            literals.push(prefix);
            patterns.push(SecretPattern::Text);
        }
        let is_small = literals.iter().map(|literal| literal.len()).sum::<usize>() <= MAX_DFA_LITERAL_BYTES;
        let kind = is_small.then_some(AhoCorasickKind::DFA);
        let mut shape = Shape::default();
        let shapes = BTreeSet::from_iter(literals.iter().map(|literal| {
            shape.compute(literal.as_bytes());
            shape.text().to_vec()
        }));
        Self {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            automaton: build_automaton(literals, kind),
            shapes: build_automaton(shapes, None),
            patterns,
            addresses,
            other_spellings: map.other_spellings().map(|(value, index)| (value.as_bytes().into(), index)).collect(),
            pseudonyms: map.pseudonyms(),
            names,
            texts,
        }
    }

    /// Returns the pseudonym of the name with this index in the `PseudonymMap`.
    pub(crate) fn pseudonym(&self, name_index: usize) -> &str {
        self.pseudonyms.get(name_index).map_or("", String::as_str)
    }

    /// Plans the search in the lines of one shape.
    pub(crate) fn plan(&self, shape: &Shape) -> SearchPlan {
        let text = shape.text();
        let mut windows: Vec<Range<usize>> = Vec::new();
        // The hits are ordered by their ends.
        self.shapes.find_overlapping_iter(text).for_each(|hit| push_window(&mut windows, hit.range(), 0));
        let (mut names, mut searched) = (Vec::new(), Vec::new());
        for window in windows {
            let hits = || self.automaton.find_overlapping_iter(Input::new(text).span(window.clone()));
            let is_name = |hit: Match| matches!(self.patterns[hit.pattern().as_usize()], SecretPattern::Name { .. });
            // A known text can continue with any number, and a number next to a name can make it part of an option.
            if hits().all(is_name) && !text[enclosing_word(text, window.clone())].contains(&b'0') {
                names.extend(hits().filter_map(|hit| Some((shape.range(hit.range()), self.name_at(text, hit)?))));
            } else {
                push_window(&mut searched, window, MIN_WINDOW_GAP_BYTES);
            }
        }
        SearchPlan {
            finder_id: self.id,
            addresses: dotted_quads(text).map(|quad| shape.range(quad)).collect(),
            names: names.into(),
            windows: searched.into_iter().map(|window| shape.range(window)).collect(),
        }
    }

    /// Returns a replacement for each known value in `text`. They are unordered and may overlap.
    pub(crate) fn find(&self, text: &[u8]) -> Vec<Replacement<'_>> {
        let mut spans = Vec::from_iter(dotted_quads(text).filter_map(|quad| self.match_address(text, quad)));
        self.match_literals(text, 0..text.len(), &mut spans);
        self.match_partial_values(text, &mut spans);
        spans
    }

    /// Finds the same values as [`Self::find`], given the shape of `text` and this finder's plan for it.
    pub(crate) fn find_as_planned(&self, text: &[u8], shape: &Shape, plan: &SearchPlan) -> Vec<Replacement<'_>> {
        let mut spans = Vec::new();
        for &quad in &plan.addresses {
            spans.extend(self.match_address(text, shape.in_line(quad)));
        }
        for &(range, name_index) in &plan.names {
            spans.push(self.replace_name(shape.in_line(range), name_index));
        }
        for &window in &plan.windows {
            self.match_literals(text, shape.in_line(window), &mut spans);
        }
        self.match_partial_values(text, &mut spans);
        spans
    }

    fn replace_name(&self, Range { start, end }: Range<usize>, name_index: usize) -> Replacement<'_> {
        Replacement { start, end, text: self.pseudonym(name_index).into() }
    }

    /// Appends the known names and texts whose literals are within `window`.
    fn match_literals<'a>(&'a self, text: &[u8], window: Range<usize>, spans: &mut Vec<Replacement<'a>>) {
        for hit in self.automaton.find_overlapping_iter(Input::new(text).span(window)) {
            spans.extend(match self.patterns[hit.pattern().as_usize()] {
                SecretPattern::Name { .. } => self.name_at(text, hit).map(|name| self.replace_name(hit.range(), name)),
                SecretPattern::Text => self.match_text_at(text, hit.start()),
            });
        }
    }

    /// Returns the index of the name that `hit` is an occurrence of, if it is used as that name there.
    fn name_at(&self, text: &[u8], hit: Match) -> Option<usize> {
        let SecretPattern::Name { name_index, kind, is_common_word } = self.patterns[hit.pattern().as_usize()] else {
            return None;
        };
        let Range { start, end } = hit.range();
        let is_match = is_at_word_boundaries(text, start, end)
            && (!is_common_word || is_used_as_name(text, start, end, kind))
            && !is_within_option_name(text, start, end);
        is_match.then(|| self.other_spellings.get(&text[start..end]).copied().unwrap_or(name_index))
    }

    /// Appends the names that follow one of `spans` and a dot, and the values that were cut off.
    fn match_partial_values<'a>(&'a self, text: &[u8], spans: &mut Vec<Replacement<'a>>) {
        for index in 0..spans.len() {
            spans.extend(self.match_qualified_name(text, spans[index].end));
        }
        let line_end = (text.len() >= MIN_CUT_LINE_BYTES).then_some(text.len());
        let ellipses =
            memchr::memchr_iter("…".as_bytes()[0], text).filter(|at| text[*at..].starts_with("…".as_bytes()));
        for cut in ellipses.chain(line_end) {
            spans.extend(self.match_truncated_name(&text[..cut]));
            spans.extend(self.match_truncated_text(&text[..cut]));
        }
    }

    /// Matches a known IPv4 address, given one of the [`dotted_quads`] of `text`.
    fn match_address(&self, text: &[u8], quad: Range<usize>) -> Option<Replacement<'_>> {
        let name_index = self.addresses.get(&text[quad.clone()])?;
        is_at_word_boundaries(text, quad.start, quad.end).then(|| self.replace_name(quad, *name_index))
    }

    /// Matches the longest known text at `start`, or the part of it that precedes a truncation.
    fn match_text_at(&self, text: &[u8], start: usize) -> Option<Replacement<'_>> {
        let window = &text[start..text.len().min(start + MAX_TEXT_BYTES + char::MAX.len_utf8())];
        let replacement = |end, known: &str, kind: SecretTextKind| {
            let is_match = is_at_word_boundaries(text, start, end)
                && (!is_common_word(known) || is_marked_as_name(text, start, end, ROW_VALUE_LABELS));
            is_match.then(|| Replacement { start, end, text: kind.placeholder(known.as_bytes()).into() })
        };
        let (length, known, kind) = self.nearest_text(window)?;
        if length >= MAX_TEXT_BYTES {
            // The rest of the text was not remembered.
            return replacement(text.len(), known, kind);
        }
        // A partial match only counts where the quotation was truncated.
        let rest = &text[start + length..];
        if length >= TEXT_PREFIX_BYTES && (rest.is_empty() || rest.starts_with("…".as_bytes())) {
            return replacement(start + length, known, kind);
        }
        // Each known text that is a prefix of the window sorts before it, and is a prefix of all texts in between.
        let mut prefix = String::from_utf8_lossy(&window[..length]).to_ascii_lowercase();
        while !prefix.is_empty() {
            let (known, kind) = self.texts.range(..=prefix.clone()).next_back()?;
            let length = common_prefix_len(prefix.as_bytes(), known);
            if length == known.len()
                && let Some(found) = replacement((start + length).min(text.len()), known, *kind)
            {
                return Some(found);
            }
            prefix.truncate(prefix.floor_char_boundary(length.min(known.len() - 1)));
        }
        None
    }

    /// Returns the known text that shares the longest prefix with `window`, after the length of that prefix. In sorted
    /// order, it is one of the two neighbors of `window`.
    fn nearest_text(&self, window: &[u8]) -> Option<(usize, &str, SecretTextKind)> {
        let here = String::from_utf8_lossy(window).to_ascii_lowercase();
        let before = self.texts.range(..=here.clone()).next_back();
        let after = self.texts.range(here..).next();
        let neighbors = after.into_iter().chain(before);
        let neighbors = neighbors.map(|(known, kind)| (common_prefix_len(window, known), known.as_str(), *kind));
        neighbors.max_by_key(|(length, ..)| *length)
    }

    /// Matches the start of a known text at the end of the truncated `text`, if it is too short for the automaton.
    fn match_truncated_text(&self, text: &[u8]) -> Option<Replacement<'_>> {
        let end = text.len();
        for start in end.saturating_sub(TEXT_PREFIX_BYTES)..=end.checked_sub(MIN_TRUNCATED_BYTES)? {
            let (length, full, kind) = self.nearest_text(&text[start..])?;
            if start + length == end && is_at_word_boundaries(text, start, end) {
                return Some(Replacement { start, end, text: kind.placeholder(full.as_bytes()).into() });
            }
        }
        None
    }

    /// Matches a known name after a secret and a dot, as in `shop.stock`. In that position, even a common word is a
    /// name.
    fn match_qualified_name(&self, text: &[u8], end: usize) -> Option<Replacement<'_>> {
        let start = end + text.get(end..)?.strip_prefix(b".").map(|_| 1)?;
        let length = text[start..].iter().position(|byte| !is_part_of_name(*byte) || *byte == b'.');
        let end = length.map_or(text.len(), |length| start + length);
        let name = std::str::from_utf8(&text[start..end]).ok()?.to_lowercase();
        let name_index = self.other_spellings.get(&text[start..end]).or_else(|| self.names.get(&name))?;
        Some(self.replace_name(start..end, *name_index))
    }

    /// Matches the prefix of a known name at the end of the truncated `text`.
    fn match_truncated_name(&self, text: &[u8]) -> Option<Replacement<'_>> {
        let end = text.len();
        let start = end - text.iter().rev().take(MAX_NAME_BYTES).take_while(|byte| is_part_of_name(**byte)).count();
        let prefix = std::str::from_utf8(&text[start..end]).ok()?.to_lowercase();
        let (value, name_index) = self.names.range(prefix.clone()..).next()?;
        let is_match = prefix.len() >= MIN_TRUNCATED_BYTES && value.starts_with(&prefix);
        is_match.then(|| Replacement { start, end, text: self.pseudonym(*name_index).into() })
    }
}

/// Builds a searcher for `literals` that ignores case.
fn build_automaton(literals: impl IntoIterator<Item: AsRef<[u8]>>, kind: Option<AhoCorasickKind>) -> AhoCorasick {
    // Names consist of common letters, so a prefilter would stop at nearly every position.
    let automaton = AhoCorasick::builder().ascii_case_insensitive(true).prefilter(false).kind(kind).build(literals);
    // Panicking is safer than continuing without a searcher, which would leave every secret in the output.
    automaton.expect("known values are fewer than a search can hold")
}

/// Returns the number of leading bytes in which `text` and `known` agree, ignoring case.
fn common_prefix_len(text: &[u8], known: &str) -> usize {
    text.iter().zip(known.as_bytes()).take_while(|(left, right)| left.eq_ignore_ascii_case(right)).count()
}

/// Appends `window` to `windows`, and joins it with the last ones if they are less than `min_gap` bytes away.
fn push_window(windows: &mut Vec<Range<usize>>, mut window: Range<usize>, min_gap: usize) {
    while let Some(earlier) = windows.pop_if(|earlier| earlier.end + min_gap > window.start) {
        window.start = window.start.min(earlier.start);
    }
    windows.push(window);
}

/// Returns the range of each sequence of four dot-separated numbers.
fn dotted_quads(text: &[u8]) -> impl Iterator<Item = Range<usize>> {
    memchr::memchr_iter(b'.', text).filter_map(|dot| {
        let start = dot - text[..dot].iter().rev().take_while(|byte| byte.is_ascii_digit()).count();
        Some(start..dotted_quad_end(text, start)?)
    })
}

/// Returns the end of the four dot-separated numbers that begin at `start`, or `None` if there are none.
fn dotted_quad_end(text: &[u8], start: usize) -> Option<usize> {
    let number_end = |from: usize| {
        let digits = text[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        (digits > 0).then_some(from + digits)
    };
    let mut end = number_end(start)?;
    for _ in 0..3 {
        if text.get(end) != Some(&b'.') {
            return None;
        }
        end = number_end(end + 1)?;
    }
    Some(end)
}

fn is_part_of_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte >= 0x80 || matches!(byte, b'_' | b'-' | b'.')
}

/// Returns whether the range neither starts nor ends in the middle of a word.
fn is_at_word_boundaries(text: &[u8], start: usize, end: usize) -> bool {
    let is_word_byte = |byte: Option<&u8>| byte.is_some_and(|byte| byte.is_ascii_alphanumeric());
    let is_inside_word = |at: usize| at > 0 && is_word_byte(text.get(at - 1)) && is_word_byte(text.get(at));
    !is_inside_word(start) && !is_inside_word(end)
}

/// Returns whether a common word or a number is used as a name of this `kind`. This is for messages of unknown format; in
/// the others, the position of a name decides.
fn is_used_as_name(text: &[u8], start: usize, end: usize, kind: NameKind) -> bool {
    // The server counts in quotes and parentheses, and after any label: `members(1)`, `table 1`.
    if text[start..end].iter().all(u8::is_ascii_digit) {
        return end - start == text.len() && kind == NameKind::Node;
    }
    match &text[..start] {
        // The server prints only the names of machines in parentheses, and `pool(s)` has none.
        [before @ .., b'('] if kind > NameKind::Host || before.last().is_some_and(u8::is_ascii_alphanumeric) => false,
        // If a setting takes a name, its position has shown that. The others take keywords: `--role 'donor'`.
        [before @ .., b'\'' | b'"'] if ends_with_setting(before) => false,
        before if kind == NameKind::User && before.ends_with(b"SST account ") => true,
        _ => is_marked_as_name(text, start, end, kind.context_labels()),
    }
}

/// Returns whether `text` ends with `NAME=` or `--NAME `.
fn ends_with_setting(text: &[u8]) -> bool {
    let last_word = text.trim_ascii_end().rsplit(|byte| *byte == b' ').next().unwrap_or_default();
    last_word.ends_with(b"=") || last_word.starts_with(b"--")
}

/// Returns whether the range is the entire text, is enclosed in quotes or parentheses, or follows one of the `labels`.
fn is_marked_as_name(text: &[u8], start: usize, end: usize, labels: &[&str]) -> bool {
    if labels.iter().any(|label| text[..start].ends_with(label.as_bytes())) {
        return true;
    }
    let before = start.checked_sub(1).map(|at| text[at]);
    let after = text.get(end).copied();
    match (before, after) {
        (None, None) => true,
        (Some(before), Some(after)) => {
            before == after && matches!(before, b'\'' | b'"' | b'`') || (before, after) == (b'(', b')')
        }
        _ => false,
    }
}

/// Returns `text` with the replacements applied. Overlapping ranges are merged, and get the replacement of the longest
/// one.
pub(crate) fn apply_replacements(text: &[u8], mut spans: Vec<Replacement<'_>>) -> Vec<u8> {
    spans.sort_by(|left, right| (left.start, right.end).cmp(&(right.start, left.end)));
    let mut out = Vec::with_capacity(text.len() + spans.iter().map(|span| span.text.len()).sum::<usize>());
    let mut from = 0;
    let mut spans = spans.into_iter().peekable();
    while let Some(mut span) = spans.next() {
        let mut longest = span.end - span.start;
        while let Some(next) = spans.next_if(|next| next.start < span.end) {
            if next.end - next.start > longest {
                longest = next.end - next.start;
                span.text = next.text;
            }
            span.end = span.end.max(next.end);
        }
        out.extend_from_slice(&text[from..span.start]);
        out.extend_from_slice(span.text.as_bytes());
        from = span.end;
    }
    out.extend_from_slice(&text[from..]);
    out
}
