//! Unescapes lines that were extracted from JSON with a tool such as `cut -d'"' -f4` and still contain its escapes:
//! `\ta1111111-bc21,0\n`.

use std::borrow::Cow;

use super::origin::{split_lines, trim_trailing_cr};
use super::python;

/// Returns whether `text` still has JSON escapes. Either most lines end in a literal `\n`, or (for aggregators that
/// drop line endings) some line starts with a literal `\t` and there is no real tab.
pub(super) fn has_escapes(text: &[u8]) -> bool {
    let mut lines = 0;
    let mut escaped_newlines = 0;
    let mut has_escaped_tab = false;
    for line in split_lines(text).map(trim_trailing_cr).filter(|line| !line.is_empty()) {
        lines += 1;
        escaped_newlines += usize::from(line.ends_with(br"\n"));
        has_escaped_tab |= line.starts_with(br"\t");
    }
    2 * escaped_newlines > lines || (has_escaped_tab && !text.contains(&b'\t'))
}

/// Unescapes one line and drops its trailing literal `\n`.
pub(super) fn unescape(line: &[u8]) -> Cow<'_, [u8]> {
    let line = line.trim_suffix(br"\n");
    if !line.contains(&b'\\') {
        return Cow::Borrowed(line);
    }
    // A line that was cut at an escaped quote ends in a lone backslash.
    let text = serde_json::from_slice(&[b"\"", line.trim_suffix(b"\\"), b"\""].concat());
    Cow::Owned(text.map_or_else(|_| python::unescape(line), String::into_bytes))
}
