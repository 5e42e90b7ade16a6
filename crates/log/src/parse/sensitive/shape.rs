//! Computes the *shape* of a line, which is the line with each run of digits replaced by one `0`.
//!
//! Most lines of a log differ only in their numbers, and most detectors treat all numbers alike. Redaction therefore
//! examines each shape once, and maps the results back to each line.

use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::Regex;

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
        // `tcp4:`, `Query (0x…)` and `s3://`
        r"(?i:tcp0|query \(|s0a?://)",
    ];
    Regex::new(&format!("(?-u){}", alternatives.join("|"))).expect("the alternatives are valid regexes")
});

/// The shape of one line. Reuse the value, because it keeps its buffers.
#[derive(Clone, Debug, Default)]
pub struct Shape {
    /// The line, followed by a word of spaces.
    padded_line: Vec<u8>,
    /// Starts with the shape, which has `length` bytes.
    buffer: Vec<u8>,
    length: usize,
    /// At index `n`, how many digits the first `n` numbers of the line have lost.
    shifts: Vec<usize>,
}

/// A byte range of a shape, which stands for a range in every line of that shape.
#[derive(Clone, Copy, Debug)]
pub struct ShapeRange([ShapeOffset; 2]);

#[derive(Clone, Copy, Debug)]
struct ShapeOffset {
    offset: u32,
    numbers_before: u32,
}

impl Shape {
    /// Makes this the shape of `line`.
    pub fn compute(&mut self, line: &[u8]) {
        self.padded_line.clear();
        self.padded_line.extend_from_slice(line);
        self.padded_line.extend_from_slice(&[b' '; 8]);
        self.buffer.resize(self.buffer.len().max(self.padded_line.len()), 0);
        self.shifts.clear();
        self.shifts.push(0);
        let (padded_line, buffer) = (&self.padded_line[..], &mut self.buffer[..]);
        let (mut rest, mut length) = (padded_line, 0);
        while let Some(&word) = rest.first_chunk::<8>() {
            // A whole word is copied, and what follows its first digit is overwritten later.
            buffer[length..][..8].copy_from_slice(&word);
            let before_digit = leading_non_digits(word);
            (rest, length) = (&rest[before_digit..], length + before_digit);
            if before_digit < 8 {
                buffer[length] = b'0';
                length += 1;
                while let [b'0'..=b'9', after @ ..] = rest {
                    rest = after;
                }
                self.shifts.push(padded_line.len() - rest.len() - length);
            }
        }
        self.length = length + rest.len() - 8;
    }

    /// Returns the line with each run of digits replaced by one `0`.
    pub fn text(&self) -> &[u8] {
        &self.buffer[..self.length]
    }

    /// Returns whether [`find_sensitive_spans`](super::find_sensitive_spans) finds the same spans in all lines of this
    /// shape.
    pub fn determines_spans(&self) -> bool {
        !DEPENDS_ON_DIGITS.is_match(self.text())
    }

    /// Converts a byte range of [`Self::text`], which must be shorter than 4 GiB.
    pub fn range(&self, range: Range<usize>) -> ShapeRange {
        let convert = |offset: usize| ShapeOffset {
            offset: offset as u32,
            numbers_before: memchr::memchr_iter(b'0', &self.text()[..offset]).count() as u32,
        };
        ShapeRange([convert(range.start), convert(range.end)])
    }

    /// Returns the bytes of the current line that `range` stands for. It must come from an equal shape.
    #[inline]
    pub fn in_line(&self, range: ShapeRange) -> Range<usize> {
        let [start, end] = range.0.map(|at| at.offset as usize + self.shifts[at.numbers_before as usize]);
        start..end
    }
}

/// Returns the number of bytes before the first digit of `word`, which is 8 if it has none.
#[inline]
fn leading_non_digits(word: [u8; 8]) -> usize {
    const EACH_BYTE: u64 = u64::MAX / 0xff;
    // A digit becomes a value below 10. Only the subtraction from such a value sets a high bit that was clear, and its
    // borrow changes only later bytes.
    let values = u64::from_le_bytes(word) ^ (EACH_BYTE * u64::from(b'0'));
    let digits = values.wrapping_sub(EACH_BYTE * 10) & !values & (EACH_BYTE * 0x80);
    digits.trailing_zeros() as usize / 8
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn each_byte_of_a_shape_stands_for_a_number_or_for_itself(line in "[0-9/:a é°\\x00]{0,40}") {
            let (line, mut shape) = (line.as_bytes(), Shape::default());
            shape.compute(line);
            let parts = Vec::from_iter(line.chunk_by(|left, right| left.is_ascii_digit() && right.is_ascii_digit()));
            assert_eq!(shape.text().len(), parts.len());
            for (index, part) in parts.into_iter().enumerate() {
                assert_eq!(shape.text()[index], if part[0].is_ascii_digit() { b'0' } else { part[0] });
                assert_eq!(&line[shape.in_line(shape.range(index..index + 1))], part);
            }
        }
    }
}
