//! Caches the sensitive spans of a line under its *shape*: the line with each run of digits replaced by one `0`.
//!
//! Most lines of a log differ only in their numbers, and most detectors treat all numbers alike. The regular
//! expressions therefore run once for each shape, and the spans are mapped back to each line.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::LazyLock;

use foldhash::fast::RandomState;
use regex::bytes::Regex;

use super::span::SensitiveSpan;

/// Longer lines are not cached. The provider options, the longest line that repeats, take about 3 KiB.
const MAX_LINE_BYTES: usize = 8 << 10;

/// The cache of a thread is emptied when it has reached this size.
const MAX_CACHE_BYTES: usize = 2 << 20;

/// The approximate size of a cache entry without its shape.
const ENTRY_BYTES: usize = 128;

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

/// Returns the same spans as [`super::detect_spans`], from the cache of this thread if possible.
pub(super) fn find_spans(line: &[u8]) -> Vec<SensitiveSpan> {
    let cached = CACHE.with_borrow_mut(|cache| cache.find_spans(line));
    cached.unwrap_or_else(|| super::detect_spans(line))
}

#[derive(Default)]
struct ShapeCache {
    /// The spans of each shape as offsets in that shape, or `None` if they depend on the digits.
    spans_by_shape: HashMap<Box<[u8]>, Option<Vec<SensitiveSpan>>, RandomState>,
    bytes: usize,
    /// A buffer for the shape of the current line.
    shape: Vec<u8>,
    /// The offset in the current line of each byte of its shape, followed by the length of the line.
    offsets: Vec<usize>,
}

impl ShapeCache {
    /// Returns the spans of `line`, or `None` if its shape does not determine them.
    fn find_spans(&mut self, line: &[u8]) -> Option<Vec<SensitiveSpan>> {
        if line.len() > MAX_LINE_BYTES {
            return None;
        }
        let length = self.compute_shape(line);
        let (shape, offsets) = (&self.shape[..length], &self.offsets);
        let to_line =
            |span: &SensitiveSpan| SensitiveSpan { start: offsets[span.start], end: offsets[span.end], ..*span };
        if let Some(spans) = self.spans_by_shape.get(shape) {
            return Some(spans.as_ref()?.iter().map(to_line).collect());
        }
        if self.bytes > MAX_CACHE_BYTES {
            self.spans_by_shape.clear();
            self.bytes = 0;
        }
        self.bytes += shape.len() + ENTRY_BYTES;
        let spans = (!DEPENDS_ON_DIGITS.is_match(shape)).then(|| super::detect_spans(shape));
        let spans = self.spans_by_shape.entry(shape.into()).or_insert(spans);
        Some(spans.as_ref()?.iter().map(to_line).collect())
    }

    /// Fills `shape` and `offsets` for `line`, and returns the length of the shape.
    fn compute_shape(&mut self, line: &[u8]) -> usize {
        self.shape.resize(MAX_LINE_BYTES, 0);
        self.offsets.resize(MAX_LINE_BYTES + 1, 0);
        let (shape, offsets) = (&mut self.shape[..MAX_LINE_BYTES], &mut self.offsets[..MAX_LINE_BYTES]);
        let (mut length, mut follows_digit) = (0, false);
        // A further digit is written too, and then overwritten. That is faster than an unpredictable branch.
        for (offset, &byte) in line.iter().enumerate() {
            let is_digit = byte.is_ascii_digit();
            shape[length] = if is_digit { b'0' } else { byte };
            offsets[length] = offset;
            length += usize::from(!(is_digit & follows_digit));
            follows_digit = is_digit;
        }
        self.offsets[length] = line.len();
        length
    }
}
