//! Finds all known sensitive values in a text in one pass, and replaces them.

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use aho_corasick::{AhoCorasick, AhoCorasickKind, Input};
use foldhash::fast::RandomState;
use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::shape::{Shape, ShapeRange};
use galera_rca_node::layout::NODE_DIR_SUFFIX;

use super::common_words::{enclosing_word, is_common_word, is_kind_of_log, is_within_option_name};
use super::dictionary::{Dictionary, is_inside_word};
use super::pseudonym_map::PseudonymMap;
use super::texts::SecretTexts;

/// Minimum length of a truncated value that is replaced. A shorter prefix reveals nothing.
pub(super) const MIN_TRUNCATED_BYTES: usize = 3;

/// No host, schema or table name is longer than this.
pub(super) const MAX_NAME_BYTES: usize = 320;

/// A line of this length may have been truncated without an ellipsis. Evidence, excerpts and the output of checks are cut
/// at this length or later.
const MIN_CUT_LINE_BYTES: usize = 1000;

/// Up to this total length, the names are searched with a DFA. It is several times as fast as a [`Dictionary`], but needs
/// up to 256 bytes for each byte of a typical name.
const MAX_AUTOMATON_BYTES: usize = 32 << 10;

/// Windows that are less than this many bytes apart are joined, because starting a search costs as much as reading them.
const MIN_WINDOW_GAP_BYTES: usize = 12;

/// A byte range of a text, and the text that replaces it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Replacement<'a> {
    pub start: usize,
    pub end: usize,
    pub text: Cow<'a, str>,
}

/// A sensitive name. One that is also a common word only matches where it is used as a name of its `kind`.
#[derive(Clone, Copy, Debug)]
struct KnownName {
    /// The index in the `PseudonymMap`.
    index: usize,
    kind: NameKind,
    is_common_word: bool,
}

/// The positions at which the lines of one shape can contain the names that one [`SecretFinder`] knows.
pub(crate) struct SearchPlan {
    pub finder_id: u64,
    /// The ranges that look like IPv4 addresses.
    addresses: Box<[ShapeRange]>,
    /// The names that all of these lines have, each with its index.
    names: Box<[(ShapeRange, usize)]>,
    /// The ranges in which the numbers decide whether a line has a known name.
    windows: Box<[ShapeRange]>,
}

impl SearchPlan {
    /// Returns the number of bytes that the plan has allocated.
    pub(crate) fn size(&self) -> usize {
        size_of_val(&*self.addresses) + size_of_val(&*self.names) + size_of_val(&*self.windows)
    }
}

/// The searchers for a small set of names.
#[derive(Clone, Debug)]
struct Automata {
    names: AhoCorasick,
    /// A searcher for the shapes of the names.
    shapes: AhoCorasick,
    /// The meaning of each pattern of `names`, by its id.
    patterns: Vec<KnownName>,
}

impl Automata {
    /// Builds the searchers for these lower-case names. Returns `None` if they would be too large.
    fn new<'a>(names: impl Iterator<Item = (&'a str, KnownName)>) -> Option<Self> {
        let (mut literals, mut bytes) = (Vec::new(), 0);
        for (literal, name) in names {
            bytes += literal.len();
            if bytes > MAX_AUTOMATON_BYTES {
                return None;
            }
            literals.push((literal, name));
        }

        let mut shape = Shape::default();
        let shapes = BTreeSet::from_iter(literals.iter().map(|(literal, _)| {
            shape.compute(literal.as_bytes());
            shape.text().to_vec()
        }));
        // Names consist of common letters, so a prefilter would stop at nearly every position.
        let mut builder = AhoCorasick::builder();
        builder.ascii_case_insensitive(true).prefilter(false);
        let shapes = builder.build(shapes).ok()?;
        let names = builder.kind(Some(AhoCorasickKind::DFA)).build(literals.iter().map(|(literal, _)| literal)).ok()?;
        Some(Self { names, shapes, patterns: literals.iter().map(|(_, name)| *name).collect() })
    }

    /// Returns every occurrence of a name within `window`, whatever surrounds it.
    fn find(&self, text: &[u8], window: Range<usize>) -> impl Iterator<Item = (Range<usize>, KnownName)> {
        let hits = self.names.find_overlapping_iter(Input::new(text).span(window));
        hits.map(|hit| (hit.range(), self.patterns[hit.pattern().as_usize()]))
    }
}

/// A searcher for the names of a `PseudonymMap`, and for the texts that are passed to it.
#[derive(Clone, Debug)]
pub(crate) struct SecretFinder {
    /// Identifies the set of known names, so that a cached [`SearchPlan`] for another set is not used.
    pub id: u64,
    /// All names in lower case.
    names: Dictionary<KnownName>,
    /// The length of the longest name.
    max_name_bytes: usize,
    /// Faster searchers for the names other than `addresses`, unless there are too many.
    automata: Option<Automata>,
    /// The index of each IPv4 address. A log can have a great many, which would leave no room for the automata.
    addresses: HashMap<Box<[u8]>, usize, RandomState>,
    /// The index of each name that differs only in case from one in `names`.
    other_spellings: HashMap<Box<[u8]>, usize, RandomState>,
    /// The names of nodes that are common words, each with its index.
    common_node_names: Vec<(String, usize)>,
    /// The names of nodes that other things have too, each with its index. They are not among `names`.
    shared_node_names: Vec<(String, usize)>,
    pseudonyms: Vec<String>,
}

impl SecretFinder {
    /// Builds a searcher for the current contents of `map`.
    pub(crate) fn new(map: &PseudonymMap) -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let known_names = || {
            let describe =
                |value, index| KnownName { index, kind: map.kind(index), is_common_word: is_common_word(value) };
            map.values().map(move |(value, index)| (value, describe(value, index)))
        };
        let is_address = |value: &str| dotted_quad_end(value.as_bytes(), 0) == Some(value.len());

        let (mut names, mut addresses) = (Dictionary::default(), HashMap::default());
        for (value, name) in known_names() {
            names.insert(value.as_bytes(), name);
            if is_address(value) {
                addresses.insert(value.as_bytes().into(), name.index);
            }
        }

        let is_common_node = |(value, name): &(&str, KnownName)| {
            name.is_common_word && name.kind == NameKind::Node && value.starts_with(char::is_alphabetic)
        };
        Self {
            common_node_names: known_names()
                .filter(is_common_node)
                .map(|(value, name)| (value.to_owned(), name.index))
                .collect(),
            shared_node_names: map.shared_node_names().map(|(name, index)| (name.to_owned(), index)).collect(),
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            names,
            max_name_bytes: map.values().map(|(value, _)| value.len()).max().unwrap_or(0),
            automata: Automata::new(known_names().filter(|(value, _)| !is_address(value))),
            addresses,
            other_spellings: map.other_spellings().map(|(value, index)| (value.as_bytes().into(), index)).collect(),
            pseudonyms: map.pseudonyms(),
        }
    }

    /// Returns the pseudonym of the name with this index in the `PseudonymMap`.
    pub(crate) fn pseudonym(&self, name_index: usize) -> &str {
        self.pseudonyms.get(name_index).map_or("", String::as_str)
    }

    /// Plans the search in the lines of one shape.
    pub(crate) fn plan(&self, shape: &Shape) -> SearchPlan {
        let text = shape.text();
        let addresses = dotted_quads(text).map(|quad| shape.range(quad)).collect();
        let Some(automata) = &self.automata else {
            let windows = [shape.range(0..text.len())].into();
            return SearchPlan { finder_id: self.id, addresses, names: Box::default(), windows };
        };

        let mut windows: Vec<Range<usize>> = Vec::new();
        // The hits are ordered by their ends.
        automata.shapes.find_overlapping_iter(text).for_each(|hit| push_window(&mut windows, hit.range(), 0));

        let (mut names, mut searched) = (Vec::new(), Vec::new());
        for window in windows {
            // A number next to a name can make it part of an option.
            if text[enclosing_word(text, window.clone())].contains(&b'0') {
                push_window(&mut searched, window, MIN_WINDOW_GAP_BYTES);
                continue;
            }
            for (range, name) in automata.find(text, window) {
                names.extend(self.name_at(text, range.clone(), name).map(|index| (shape.range(range), index)));
            }
        }

        let windows = searched.into_iter().map(|window| shape.range(window)).collect();
        SearchPlan { finder_id: self.id, addresses, names: names.into(), windows }
    }

    /// Returns a replacement for each known name and each of `texts` in `text`. They are unordered and may overlap.
    pub(super) fn find(&self, text: &[u8], texts: &SecretTexts) -> Vec<Replacement<'_>> {
        let mut spans = Vec::from_iter(dotted_quads(text).filter_map(|quad| self.match_address(text, quad)));
        self.match_names(text, 0..text.len(), &mut spans);
        self.match_other_values(text, texts, &mut spans);
        spans
    }

    /// Returns a replacement for each whole word that is both a common word and the name of a node. In a sentence of this
    /// program, its neighbors show which of the two it is.
    pub(super) fn find_common_node_names(&self, text: &[u8]) -> Vec<Replacement<'_>> {
        let mut spans = Vec::new();
        for (name, index) in &self.common_node_names {
            for start in 0..text.len() {
                let range = start..start + name.len();
                let is_name = text.get(range.clone()).is_some_and(|word| word.eq_ignore_ascii_case(name.as_bytes()));
                if is_name && enclosing_word(text, range.clone()) == range {
                    spans.push(self.replace_name(range, *index));
                }
            }
        }
        // `error.log` and `/etc/galera/` are no nodes.
        spans.extend(self.find_shared_node_names(text, |_, before, after| {
            !before.ends_with(b"/") && !before.ends_with(b".") && !matches!(after, [b'/', ..] | [b'.', b'a'..=b'z', ..])
        }));
        spans
    }

    /// Returns a replacement for each whole word that is the shared name of a node, if `is_node` accepts that name with
    /// the text before and after it.
    fn find_shared_node_names(&self, text: &[u8], is_node: fn(&str, &[u8], &[u8]) -> bool) -> Vec<Replacement<'_>> {
        let mut spans = Vec::new();
        for (name, index) in &self.shared_node_names {
            for range in memchr::memmem::find_iter(text, name).map(|start| start..start + name.len()) {
                if enclosing_word(text, range.clone()) == range
                    && is_node(name, &text[..range.start], &text[range.end..])
                {
                    spans.push(self.replace_name(range, *index));
                }
            }
        }
        spans
    }

    /// Finds the same values as [`Self::find`], given the shape of `text` and this finder's plan for it.
    pub(super) fn find_as_planned(
        &self,
        text: &[u8],
        texts: &SecretTexts,
        shape: &Shape,
        plan: &SearchPlan,
    ) -> Vec<Replacement<'_>> {
        let mut spans = Vec::new();
        for &quad in &plan.addresses {
            spans.extend(self.match_address(text, shape.in_line(quad)));
        }
        for &(range, name_index) in &plan.names {
            spans.push(self.replace_name(shape.in_line(range), name_index));
        }
        for &window in &plan.windows {
            self.match_names(text, shape.in_line(window), &mut spans);
        }
        self.match_other_values(text, texts, &mut spans);
        spans
    }

    fn replace_name(&self, Range { start, end }: Range<usize>, name_index: usize) -> Replacement<'_> {
        Replacement { start, end, text: self.pseudonym(name_index).into() }
    }

    /// Appends the known names within `window`. Without automata, the window is always the whole text.
    fn match_names<'a>(&'a self, text: &[u8], window: Range<usize>, spans: &mut Vec<Replacement<'a>>) {
        let mut add = |range: Range<usize>, name: KnownName| {
            spans.extend(self.name_at(text, range.clone(), name).map(|index| self.replace_name(range, index)));
        };
        if let Some(automata) = &self.automata {
            return automata.find(text, window).for_each(|(range, name)| add(range, name));
        }

        for start in self.names.candidate_starts(text) {
            let rest = text[start..text.len().min(start + self.max_name_bytes)].to_ascii_lowercase();
            self.names.prefixes_of(&rest).for_each(|(literal, name)| add(start..start + literal.len(), *name));
        }
    }

    /// Returns the index of the spelling of `name` that occurs at this range, if it is used as that name there.
    fn name_at(&self, text: &[u8], Range { start, end }: Range<usize>, name: KnownName) -> Option<usize> {
        let is_match = is_at_word_boundaries(text, start, end)
            && (!name.is_common_word || is_used_as_name(text, start, end, name.kind))
            && !is_within_option_name(text, start, end);
        is_match.then(|| self.other_spellings.get(&text[start..end]).copied().unwrap_or(name.index))
    }

    /// Appends the known `texts`, the names that follow a secret and a dot, the files of nodes with shared names, and the
    /// values that were cut off.
    fn match_other_values<'a>(&'a self, text: &[u8], texts: &SecretTexts, spans: &mut Vec<Replacement<'a>>) {
        for span in texts.find(text) {
            spans.push(span);
        }
        for index in 0..spans.len() {
            spans.extend(self.match_qualified_name(text, spans[index].end));
        }
        spans.extend(self.find_shared_node_names(text, |name, _, after| {
            after.starts_with(NODE_DIR_SUFFIX.as_bytes()) || (starts_with_extension(after) && !is_kind_of_log(name))
        }));

        let line_end = (text.len() >= MIN_CUT_LINE_BYTES).then_some(text.len());
        let ellipses =
            memchr::memchr_iter("…".as_bytes()[0], text).filter(|at| text[*at..].starts_with("…".as_bytes()));
        for cut in ellipses.chain(line_end) {
            spans.extend(self.match_truncated_name(&text[..cut]));
            spans.extend(texts.match_truncated(&text[..cut]));
        }
    }

    /// Matches a known IPv4 address, given one of the [`dotted_quads`] of `text`.
    fn match_address(&self, text: &[u8], quad: Range<usize>) -> Option<Replacement<'_>> {
        let name_index = self.addresses.get(&text[quad.clone()])?;
        is_at_word_boundaries(text, quad.start, quad.end).then(|| self.replace_name(quad, *name_index))
    }

    /// Matches a known name after a secret and a dot, as in `shop.stock`. In that position, even a common word is a
    /// name.
    fn match_qualified_name(&self, text: &[u8], end: usize) -> Option<Replacement<'_>> {
        let start = end + text.get(end..)?.strip_prefix(b".").map(|_| 1)?;
        let length = text[start..].iter().position(|byte| !is_part_of_name(*byte) || *byte == b'.');
        let end = length.map_or(text.len(), |length| start + length);
        let name = std::str::from_utf8(&text[start..end]).ok()?.to_lowercase();
        let other_spelling = self.other_spellings.get(&text[start..end]);
        let name_index = other_spelling.or_else(|| Some(&self.names.get(name.as_bytes())?.index))?;
        Some(self.replace_name(start..end, *name_index))
    }

    /// Matches the prefix of a known name at the end of the truncated `text`.
    fn match_truncated_name(&self, text: &[u8]) -> Option<Replacement<'_>> {
        let end = text.len();
        let start = end - text.iter().rev().take(MAX_NAME_BYTES).take_while(|byte| is_part_of_name(**byte)).count();
        let prefix = std::str::from_utf8(&text[start..end]).ok()?.to_lowercase();
        let name = self.names.first_with_prefix(prefix.as_bytes())?;
        (prefix.len() >= MIN_TRUNCATED_BYTES).then(|| self.replace_name(start..end, name.index))
    }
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
pub(super) fn is_at_word_boundaries(text: &[u8], start: usize, end: usize) -> bool {
    !is_inside_word(text, start) && !is_inside_word(text, end)
}

/// Returns whether a common word or a number is used as a name of this `kind`. This is for messages of unknown format; in
/// the others, the position of a name decides.
fn is_used_as_name(text: &[u8], start: usize, end: usize, kind: NameKind) -> bool {
    // The server counts in quotes and parentheses, and after any label: `members(1)`, `table 1`.
    if text[start..end].iter().all(u8::is_ascii_digit) {
        return end - start == text.len() && kind == NameKind::Node;
    }
    match &text[..start] {
        [] | [.., b'/' | b' '] if kind == NameKind::Node && starts_with_extension(&text[end..]) => true,
        // The server prints only the names of machines in parentheses, and `pool(s)` has none.
        [before @ .., b'('] if kind > NameKind::Host || before.last().is_some_and(u8::is_ascii_alphanumeric) => false,
        // If a setting takes a name, its position has shown that. The others take keywords: `--role 'donor'`.
        [before @ .., b'\'' | b'"'] if ends_with_setting(before) => false,
        before if kind == NameKind::User && before.ends_with(b"SST account ") => true,
        _ => is_marked_as_name(text, start, end, kind.context_labels()),
    }
}

/// Returns whether `text` starts with the extension of a file or directory that may be named after its node.
pub(super) fn starts_with_extension(text: &[u8]) -> bool {
    [".err", ".log", NODE_DIR_SUFFIX, ".txt"].iter().any(|extension| text.starts_with(extension.as_bytes()))
}

/// Returns whether `text` ends with `NAME=` or `--NAME `.
fn ends_with_setting(text: &[u8]) -> bool {
    let last_word = text.trim_ascii_end().rsplit(|byte| *byte == b' ').next().unwrap_or_default();
    last_word.ends_with(b"=") || last_word.starts_with(b"--")
}

/// Returns whether the range is the entire text, is enclosed in quotes or parentheses, or follows one of the `labels`.
pub(super) fn is_marked_as_name(text: &[u8], start: usize, end: usize, labels: &[&str]) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn names_are_replaced_in_the_same_way_without_automata(
            names in proptest::collection::vec("[abA1._-]{1,10}|1\\.1\\.1\\.1", 1..12),
            line in "([abA1._' -]{1,4}|1\\.1\\.1\\.1){0,20}",
        ) {
            let mut map = PseudonymMap::default();
            names.iter().for_each(|name| map.add(NameKind::Table, name));
            let small = SecretFinder::new(&map);
            let large = SecretFinder { automata: None, ..small.clone() };

            let (line, texts) = (format!("{line} {}", names.join(".")).into_bytes(), SecretTexts::default());
            let redact = |finder: &SecretFinder| apply_replacements(&line, finder.find(&line, &texts));
            assert_eq!(redact(&large), redact(&small));
        }
    }
}
