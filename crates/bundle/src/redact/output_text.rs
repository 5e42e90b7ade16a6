//! Indexes the text of a report before it is redacted, in order to tell which secrets of the logs can occur in it.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::OnceLock;

use galera_rca_log::format::json_strings::find_strings;
use serde_json::Value;

use super::dictionary::{common_prefix_len, is_inside_word};
use super::texts::MAX_WINDOW_BYTES;
use super::{MAX_NESTING_DEPTH, sensitive_envelope_spans};

/// All strings that will be redacted.
#[derive(Clone, Debug)]
pub(super) struct OutputText {
    strings: BTreeSet<String>,
    /// Built on first use, because few logs have so many secrets that it is needed.
    index: OnceLock<SuffixIndex>,
}

impl OutputText {
    /// Keeps the distinct strings of a JSON value, which take a fraction of its memory.
    pub(super) fn new(data: Value) -> Self {
        let mut strings = BTreeSet::new();
        add_strings(data, &mut strings);
        Self { strings, index: OnceLock::new() }
    }

    /// Returns the length in bytes of the longest prefix of `key` that occurs after a word boundary. `key` must have no
    /// ASCII capitals, and the case of the output is ignored.
    pub(super) fn longest_prefix_len(&self, key: &[u8]) -> usize {
        let SuffixIndex { text, suffixes } = self.index.get_or_init(|| SuffixIndex::new(&self.strings));
        let position = suffixes.partition_point(|suffix| text[suffix.clone()] < *key);

        let neighbors = suffixes.iter().skip(position.saturating_sub(1)).take(2);
        neighbors.map(|suffix| common_prefix_len(&text[suffix.clone()], key)).max().unwrap_or(0)
    }
}

#[derive(Clone, Debug)]
struct SuffixIndex {
    /// The distinct lines in lower case, one after another.
    text: Vec<u8>,
    /// The range from each word boundary to the end of its line, sorted by its bytes.
    suffixes: Vec<Range<usize>>,
}

impl SuffixIndex {
    fn new(strings: &BTreeSet<String>) -> Self {
        let mut lines = BTreeSet::new();
        for string in strings {
            add_lines(string.as_bytes(), MAX_NESTING_DEPTH, &mut lines);
        }

        let (mut text, mut suffixes) = (Vec::new(), Vec::new());
        for line in lines {
            for start in (0..line.len()).filter(|start| !is_inside_word(&line, *start)) {
                let end = line.len().min(start + MAX_WINDOW_BYTES);
                suffixes.push(text.len() + start..text.len() + end);
            }
            text.extend(line);
        }
        suffixes.sort_unstable_by_key(|suffix| &text[suffix.clone()]);
        Self { text, suffixes }
    }
}

fn add_strings(value: Value, strings: &mut BTreeSet<String>) {
    match value {
        Value::String(text) => {
            strings.insert(text);
        }
        Value::Array(list) => list.into_iter().for_each(|item| add_strings(item, strings)),
        Value::Object(fields) => fields.into_values().for_each(|field| add_strings(field, strings)),
        _ => {}
    }
}

/// Adds each line of `text` in all the forms in which redaction searches it: whole, without its envelope, and with up to
/// `depth` levels of quoted strings decoded.
fn add_lines(text: &[u8], depth: usize, lines: &mut BTreeSet<Vec<u8>>) {
    for line in text.split(|byte| *byte == b'\n') {
        let (_, envelope_len) = sensitive_envelope_spans(line);
        let inner = &line[envelope_len..];
        lines.extend([line.to_ascii_lowercase(), inner.to_ascii_lowercase()]);

        for string in find_strings(inner).filter(|_| depth > 0).into_iter().flatten() {
            add_lines(&string.text, depth - 1, lines);
        }
    }
}
