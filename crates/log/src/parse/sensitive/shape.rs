//! Caches the results of searches in a line under its *shape*: the line with each run of digits replaced by one `0`.
//!
//! Most lines of a log differ only in their numbers, and most searches treat all numbers alike. The searches therefore
//! run once for each shape, and their results are mapped back to each line.

use std::cell::{OnceCell, RefCell};
use std::collections::HashMap;
use std::ops::Range;
use std::rc::Rc;
use std::sync::{Arc, LazyLock, Weak};

use aho_corasick::{AhoCorasick, AhoCorasickKind, BuildError, Match};
use foldhash::fast::RandomState;
use regex::bytes::Regex;
use smallvec::SmallVec;

use super::heuristics;
use super::span::SensitiveSpan;

/// Longer lines are not cached. The provider options, the longest line that repeats, take about 3 KiB.
const MAX_LINE_BYTES: usize = 8 << 10;

/// The cache of a thread is emptied when it has reached this size.
const MAX_CACHE_BYTES: usize = 8 << 20;

/// The approximate size of a cache entry without its shape.
const ENTRY_BYTES: usize = 512;

/// Up to this total length, literals are searched with a DFA. It is several times as fast as the default automaton, but
/// needs up to 256 bytes for each byte of a typical literal.
const MAX_DFA_LITERAL_BYTES: usize = 32 << 10;

/// Matches the shapes on which a detector can depend on the value or the length of a number. Extend it when you add a
/// pattern with a literal digit or a counted repetition.
static DEPENDS_ON_DIGITS: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        // The UUID of a member in a view
        r"^\s*-?0: [0a-f]+-",
        // The date and time of the server_audit plugin
        r",0,0,[A-Z_]+,",
        // An object identifier in a certificate subject
        r"0\.0\.0\s?=",
        // The length of an attached password
        r#"(?:^|[\s'"=])-p"#,
        // A match of a binary log name ends after one digit, and the next match starts there.
        r"-bin\.0",
        // `tcp4:` and `Query (0x…)`
        r"(?i:tcp0|query \()",
    ];
    Regex::new(&format!("(?-u){}", alternatives.join("|"))).expect("the alternatives are valid regexes")
});

thread_local! {
    static CACHE: RefCell<ShapeCache> = RefCell::default();
}

/// A line of a log, prepared for several searches for sensitive values.
#[derive(Debug)]
pub struct ShapedLine<'a> {
    text: &'a [u8],
    shape: Rc<Shape>,
    long_numbers: LongNumbers,
}

/// The ends of the numbers with more than one digit in a line, in order.
type LongNumbers = SmallVec<[NumberEnd; 16]>;

/// The offset of the first byte after a number.
#[derive(Clone, Copy, Debug)]
struct NumberEnd {
    in_shape: usize,
    in_line: usize,
}

impl<'a> ShapedLine<'a> {
    /// Computes the shape of `text`, which has no line ending, and looks it up in the cache of this thread.
    pub fn new(text: &'a [u8]) -> Self {
        let mut long_numbers = LongNumbers::new();
        let shape = shape_of(text, &mut long_numbers);
        let shape = if text.len() > MAX_LINE_BYTES {
            Rc::new(Shape::new(shape.into()))
        } else {
            CACHE.with_borrow_mut(|cache| cache.get_or_insert(&shape))
        };
        Self { text, shape, long_numbers }
    }

    /// Returns the line itself.
    pub fn text(&self) -> &'a [u8] {
        self.text
    }

    /// Returns the same spans as [`super::detect_spans`].
    pub fn sensitive_spans(&self) -> Vec<SensitiveSpan> {
        let shape = &self.shape;
        let detect = || (!DEPENDS_ON_DIGITS.is_match(&shape.text)).then(|| super::detect_spans(&shape.text));
        let is_cached = self.text.len() <= MAX_LINE_BYTES;
        let Some(Some(spans)) = is_cached.then(|| shape.spans.get_or_init(detect)) else {
            return super::detect_spans(self.text);
        };
        let in_line = |span: &SensitiveSpan| {
            let Range { start, end } = self.range_in_line(span.start..span.end);
            SensitiveSpan { start, end, kind: span.kind }
        };
        spans.iter().map(in_line).collect()
    }

    /// Returns the same spans as [`heuristics::find_spans`].
    pub fn heuristic_spans(&self, include_uuids: bool) -> Vec<SensitiveSpan> {
        if include_uuids {
            // A UUID is recognized by its number of digits.
            return heuristics::find_spans(self.text, true);
        }
        let words = self.shape.hinted_words.get_or_init(|| heuristics::hinted_words(&self.shape.text, false));
        heuristics::find_spans_in_words(self.text, words.iter().map(|word| self.range_in_line(word.clone())), false)
    }

    /// Calls `visit` with the index of a literal and a byte range for each part of the line that has the shape of that
    /// literal. The ranges may overlap, are ordered by their ends, and include only whole numbers.
    pub fn for_each_match(&self, literals: &ShapeSearcher, mut visit: impl FnMut(usize, Range<usize>)) {
        let mut cached = self.shape.matches.borrow_mut();
        if !std::ptr::eq(cached.automaton.as_ptr(), Arc::as_ptr(&literals.automaton)) {
            cached.automaton = Arc::downgrade(&literals.automaton);
            cached.matches = literals.automaton.find_overlapping_iter(&self.shape.text[..]).collect();
        }
        for found in &cached.matches {
            visit(found.pattern().as_usize(), self.range_in_line(found.range()));
        }
    }

    /// Converts a byte range of the shape to the corresponding range of the line.
    fn range_in_line(&self, range: Range<usize>) -> Range<usize> {
        let in_line = |offset: usize| {
            let preceding = &self.long_numbers[..self.long_numbers.partition_point(|end| end.in_shape <= offset)];
            preceding.last().map_or(offset, |end| end.in_line + (offset - end.in_shape))
        };
        in_line(range.start)..in_line(range.end)
    }
}

/// Searches lines for many literals at once, ignoring ASCII case and the values of numbers.
#[derive(Clone, Debug)]
pub struct ShapeSearcher {
    automaton: Arc<AhoCorasick>,
}

impl ShapeSearcher {
    /// Returns the shape of `literal`. Literals with the same shape have the same matches, so one of them is enough.
    pub fn shape(literal: &str) -> Vec<u8> {
        shape_of(literal.as_bytes(), &mut LongNumbers::new())
    }

    /// Builds a searcher for results of [`Self::shape`].
    ///
    /// # Errors
    /// The shapes exceed the capacity of an automaton, which is about two billion bytes.
    pub fn new(shapes: &[&[u8]]) -> Result<Self, BuildError> {
        let is_small = shapes.iter().map(|shape| shape.len()).sum::<usize>() <= MAX_DFA_LITERAL_BYTES;
        let kind = is_small.then_some(AhoCorasickKind::DFA);
        // Names consist of common letters, so a prefilter would stop at nearly every position.
        let automaton =
            AhoCorasick::builder().ascii_case_insensitive(true).prefilter(false).kind(kind).build(shapes)?;
        Ok(Self { automaton: Arc::new(automaton) })
    }
}

/// A shape, and the results of the searches that have run on it. All offsets refer to the shape.
#[derive(Debug)]
struct Shape {
    text: Rc<[u8]>,
    /// The sensitive spans, or `None` if they depend on the digits.
    spans: OnceCell<Option<Vec<SensitiveSpan>>>,
    hinted_words: OnceCell<Vec<Range<usize>>>,
    matches: RefCell<LiteralMatches>,
}

impl Shape {
    fn new(text: Rc<[u8]>) -> Self {
        Self { text, spans: OnceCell::new(), hinted_words: OnceCell::new(), matches: RefCell::default() }
    }
}

/// The matches of the [`ShapeSearcher`] that searched a shape last.
#[derive(Debug, Default)]
struct LiteralMatches {
    /// Identifies the searcher. The weak reference prevents a later one from having the same address.
    automaton: Weak<AhoCorasick>,
    matches: Vec<Match>,
}

#[derive(Default)]
struct ShapeCache {
    shapes: HashMap<Rc<[u8]>, Rc<Shape>, RandomState>,
    bytes: usize,
}

impl ShapeCache {
    fn get_or_insert(&mut self, text: &[u8]) -> Rc<Shape> {
        if let Some(shape) = self.shapes.get(text) {
            return Rc::clone(shape);
        }
        if self.bytes > MAX_CACHE_BYTES {
            self.shapes.clear();
            self.bytes = 0;
        }
        self.bytes += text.len() + ENTRY_BYTES;
        let shape = Rc::new(Shape::new(text.into()));
        self.shapes.insert(Rc::clone(&shape.text), Rc::clone(&shape));
        shape
    }
}

/// Returns the shape of `line`, and appends the ends of its numbers to `long_numbers`.
fn shape_of(line: &[u8], long_numbers: &mut LongNumbers) -> Vec<u8> {
    let mut shape = Vec::with_capacity(line.len());
    let mut rest = line;
    while let Some(start) = rest.iter().position(u8::is_ascii_digit) {
        shape.extend_from_slice(&rest[..start]);
        shape.push(b'0');
        let digits = rest[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        rest = &rest[start + digits..];
        if digits > 1 {
            long_numbers.push(NumberEnd { in_shape: shape.len(), in_line: line.len() - rest.len() });
        }
    }
    shape.extend_from_slice(rest);
    shape
}
