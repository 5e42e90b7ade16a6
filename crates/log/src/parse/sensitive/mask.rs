//! Masks the passwords in the lines of a log, and changes nothing else.

use std::collections::HashSet;

use super::password_spans;
use super::shape::Shape;

/// Limits the memory for the shapes of lines without a password.
const MAX_REMEMBERED_BYTES: usize = 4 << 20;

/// Masks passwords line by line. Most lines differ only in their numbers, so each shape is examined once.
#[derive(Debug, Default)]
pub struct PasswordMask {
    shape: Shape,
    harmless_shapes: HashSet<Box<[u8]>>,
    remembered_bytes: usize,
}

impl PasswordMask {
    /// Returns the line with `***` in place of each password, or `None` if it has none. A line ending is kept.
    pub fn apply(&mut self, line: &[u8]) -> Option<Vec<u8>> {
        let content = line.trim_ascii_end();
        self.shape.compute(content);
        if self.harmless_shapes.contains(self.shape.text()) {
            return None;
        }

        let mut passwords = password_spans(content);
        if passwords.is_empty() {
            if self.remembered_bytes < MAX_REMEMBERED_BYTES && self.shape.determines_spans() {
                self.remembered_bytes += self.shape.text().len();
                self.harmless_shapes.insert(self.shape.text().into());
            }
            return None;
        }

        passwords.sort_by_key(|span| span.start);
        let (mut masked, mut copied) = (Vec::new(), 0);
        for span in passwords {
            if span.start >= copied {
                masked.extend([&line[copied..span.start], b"***"].concat());
            }
            copied = copied.max(span.end);
        }
        masked.extend(&line[copied..]);
        Some(masked)
    }
}
