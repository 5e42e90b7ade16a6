//! Truncates or paginates a JSON value so that an AI assistant can read all of it. Every omission is marked in the
//! output.

use serde_json::{Map, Value};

use super::untrusted::UNTRUSTED_TEXT_KEY;

/// Maximum size of one answer, including its newline. This is about 1,500 tokens.
pub(crate) const MAX_ANSWER_BYTES: usize = 6000;

/// Maximum size of the list entries on one page. The rest of [`MAX_ANSWER_BYTES`] is left for the other fields.
const MAX_PAGE_BYTES: usize = 3600;

/// Keys whose values are commands. A truncated command may do something different, so they are kept whole or omitted.
const COMMAND_KEYS: [&str; 6] = ["run", "lines", "lookup_command", "check", "paste", "diff"];

/// Keys of the answers on the first screen. A part of the causes or of the steps would be another answer, so they stay
/// complete while there is anything else to shorten.
const ANSWER_KEYS: [&str; 6] = ["headline", "now", "service", "causes", "data", "fix"];

/// Keys of the lists that are truncated last, because they hold the caveats of a diagnosis or are already paginated.
const HIGH_PRIORITY_LISTS: [&str; 11] = [
    "story",
    "positions",
    "matches",
    "nodes_of_paths",
    "messages",
    "unproven",
    "missing",
    "refusals",
    "rows",
    "steps",
    "procedures",
];

/// Keys of the lists that are truncated first: they get half the entries of an ordinary list.
const LOW_PRIORITY_LISTS: [&str; 6] = ["items", "explains", "harmless", "settled", "before", "after"];

/// The size limits for one attempt at fitting an answer into the budget.
#[derive(Clone, Copy)]
struct TruncationLimits {
    /// Maximum length of a string.
    max_text_bytes: usize,
    /// Maximum length of an ordinary list.
    max_list_entries: usize,
    /// Maximum length of a list named in [`HIGH_PRIORITY_LISTS`].
    max_priority_entries: usize,
}

/// The fields of [`TruncationLimits`] for each attempt, from the most generous to the strictest.
const TRUNCATION_STEPS: [(usize, usize, usize); 10] = [
    (2000, 99, 99),
    (900, 6, 99),
    (700, 4, 99),
    (700, 3, 99),
    (700, 2, 99),
    (700, 1, 99),
    (400, 1, 30),
    (300, 1, 6),
    (150, 1, 3),
    (60, 0, 1),
];

/// Serializes `answer` as one line, without a newline, that is shorter than [`MAX_ANSWER_BYTES`].
///
/// A truncated string ends in `…`. A truncated list `NAME` gets a sibling field `NAME_left_out` with the number of
/// omitted entries. Returns a JSON error object if even the strictest limits are not enough.
pub fn truncate_to_budget(answer: &Value) -> String {
    for keeps_answers in [true, false] {
        for (max_text_bytes, max_list_entries, max_priority_entries) in TRUNCATION_STEPS {
            let mut fitted =
                truncate("", answer, TruncationLimits { max_text_bytes, max_list_entries, max_priority_entries });
            if keeps_answers {
                restore_answers(&mut fitted, answer);
            }

            let line = fitted.to_string();
            if line.len() < MAX_ANSWER_BYTES {
                return line;
            }
        }
    }

    r#"{"error":"the answer is too long"}"#.to_owned()
}

/// Gives the [`ANSWER_KEYS`] of `fitted` the values that they have in `complete`. Of an object, only the text is restored,
/// because its other fields repeat that.
fn restore_answers(fitted: &mut Value, complete: &Value) {
    let Some(fields) = fitted.as_object_mut() else { return };

    for key in ANSWER_KEYS {
        let (Some(value), Some(original)) = (fields.get_mut(key), complete.get(key)) else { continue };
        if !original.is_object() {
            value.clone_from(original);
            fields.remove(&format!("{key}_left_out"));
        } else if let Some((text, original)) = value.get_mut("text").zip(original.get("text")) {
            text.clone_from(original);
        }
    }
}

/// Splits the list in the field `key` into pages and returns one copy of `answer` per page. Always returns at least one
/// page.
pub fn paginate(mut answer: Value, key: &str) -> Vec<Value> {
    let Some(Value::Array(entries)) = answer.get_mut(key) else { return vec![answer] };
    let (mut parts, mut part, mut used_bytes) = (Vec::new(), Vec::new(), 0);
    for entry in std::mem::take(entries) {
        let bytes = entry.to_string().len() + UNTRUSTED_TEXT_KEY.len();
        if used_bytes > 0 && used_bytes + bytes > MAX_PAGE_BYTES {
            parts.push(std::mem::take(&mut part));
            used_bytes = 0;
        }
        used_bytes += bytes;
        part.push(entry);
    }
    parts.push(part);
    let make_page = |part| {
        let mut page = answer.clone();
        page[key] = Value::Array(part);
        page
    };
    parts.into_iter().map(make_page).collect()
}

/// Applies `limits` recursively to `value`. `key` is the name of the field that holds it, or empty for a list entry.
fn truncate(key: &str, value: &Value, limits: TruncationLimits) -> Value {
    match value {
        _ if COMMAND_KEYS.contains(&key) && value.to_string().len() > 3 * limits.max_text_bytes => {
            "(too long for this answer)".into()
        }
        _ if COMMAND_KEYS.contains(&key) || ["about", "alert", "pseudonyms"].contains(&key) => value.clone(),
        Value::String(text) if text.len() > limits.max_text_bytes => {
            format!("{}…", &text[..text.floor_char_boundary(limits.max_text_bytes)]).into()
        }
        Value::Array(list) => {
            list.iter().take(limits.max_entries(key)).map(|entry| truncate("", entry, limits)).collect()
        }
        Value::Object(fields) => {
            let mut truncated = Map::new();
            for (key, value) in fields {
                let left_out = value.as_array().map_or(0, |list| list.len().saturating_sub(limits.max_entries(key)));
                if left_out > 0 {
                    truncated.insert(format!("{key}_left_out"), left_out.into());
                }
                truncated.insert(key.clone(), truncate(key, value, limits));
            }
            truncated.into()
        }
        scalar => scalar.clone(),
    }
}

impl TruncationLimits {
    /// Returns the maximum number of entries for the list in the field `key`.
    fn max_entries(self, key: &str) -> usize {
        match key {
            _ if COMMAND_KEYS.contains(&key) => usize::MAX,
            _ if HIGH_PRIORITY_LISTS.contains(&key) => self.max_priority_entries,
            _ if LOW_PRIORITY_LISTS.contains(&key) => self.max_list_entries.div_ceil(2),
            _ => self.max_list_entries,
        }
    }
}
