//! Prepares alert events for delivery to other systems by escaping and truncating their text.

use std::collections::BTreeMap;

use galera_rca_document::printable::printable;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Maximum length of one string in an event. A single log line can be a megabyte long.
const MAX_TEXT_BYTES: usize = 4 << 10;

/// The labels of an alert, as a map from name to value.
pub type AlertLabels = BTreeMap<String, String>;

/// An event that is queued for a sink. Times are milliseconds since the Unix epoch by this machine's clock, because log
/// timestamps have no time zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SinkMessage {
    /// The id of the incident.
    pub alert: String,
    pub event_id: String,
    /// The event as JSON text, which takes far less memory than a parsed tree.
    pub event: String,
    /// When the event was queued.
    pub at: i64,
    /// When the incident was opened.
    pub since: i64,
    /// The [`identity_labels`] of the first event. They never change, because a receiver would page again.
    #[serde(default)]
    pub labels: AlertLabels,
}

impl SinkMessage {
    /// Returns the parsed event, or null if it is not valid JSON.
    pub fn fields(&self) -> Value {
        serde_json::from_str(&self.event).unwrap_or_default()
    }
}

/// Escapes the hidden characters and truncates the long strings in the JSON of an event. Redact the event first.
pub fn escape_and_truncate(value: &mut Value) {
    match value {
        Value::String(text) => {
            *text = Vec::from_iter(text.split('\n').map(|line| printable(line.as_bytes()))).join("\n");
            if text.len() > MAX_TEXT_BYTES {
                text.truncate(text.floor_char_boundary(MAX_TEXT_BYTES));
                text.push('…');
            }
        }
        Value::Array(list) => list.iter_mut().for_each(escape_and_truncate),
        Value::Object(fields) => fields.values_mut().for_each(escape_and_truncate),
        _ => {}
    }
}

/// Returns the string at a JSON pointer, or an empty string if there is none.
pub(crate) fn string_at<'a>(fields: &'a Value, pointer: &str) -> &'a str {
    fields.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// Returns the labels by which receivers identify and route the alert of an incident. The severity is that of a page, and
/// not that of the incident, which can rise.
pub(crate) fn identity_labels(fields: &Value) -> AlertLabels {
    let labels =
        [("id", string_at(fields, "/id")), ("cluster", string_at(fields, "/cluster")), ("severity", "critical")];
    let known = labels.into_iter().filter(|(_, value)| !value.is_empty());
    known.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}
