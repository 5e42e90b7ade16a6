//! Redacts any serializable data by converting it to JSON and redacting each string.

use std::collections::BTreeSet;

use galera_rca_document::id::short_hash;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_node::configuration::option_file::without_comment;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::{Redactor, TextOrigin};

/// Fields that hold our own identifiers and enum values. They are not redacted, because they must deserialize
/// unchanged.
const FIXED_FIELDS: &[&str] = &[
    "schema",
    "rule",
    "category",
    "severity",
    "worst_severity",
    "verdict",
    "role",
    "kind",
    "risk",
    "result",
    "format",
    "level",
    "confidence_level",
    "maturity",
    "ending",
    "last_ending",
    "outcome",
    "stage",
    "action",
    "precondition",
    "expected_words",
    "forbidden_words",
    "side",
    "winner",
    "state",
    "last_state",
    "basis",
    "stopped_by",
    "alive",
    "type",
    "sha256",
    "tool",
    "references",
    "area",
    "method",
    "hash",
    "undecided",
    "resolution",
    "revises",
    "change",
    "effect",
    "takes_effect",
    "direction",
    "channel",
    "tags",
    "serves",
    "because",
];

/// Fields that hold log lines or parts of them.
const LOG_LINE_FIELDS: &[&str] = &["text", "template", "error", "detail", "output"];

/// The field that repeats a part of the log line in `text`. Nothing is learned from it, because it can end inside a name.
const FRAGMENT_FIELD: &str = "deciding";

/// Fields that hold the subjects of certificates.
const SUBJECT_FIELDS: &[&str] = &["issuer", "untrusted_issuer", "added"];

/// An object with one of these fields is a step, a branch of a plan, a check, a headline or a data statement. Its `text` is a sentence of
/// this program and not a log line.
const FIELDS_NEXT_TO_SENTENCES: &[&str] =
    &["stage", "on_failure", "run", "risk", "label", "is_current", "is_essential"];

/// Fields that hold a shell command.
const COMMAND_FIELDS: &[&str] = &["run", "lookup_command"];

/// Fields that hold lines for an option file.
const SETTING_FIELDS: &[&str] = &["paste", "diff"];

impl Redactor {
    /// Returns a copy of `data` in which every string is redacted, except in [`FIXED_FIELDS`].
    ///
    /// # Errors
    /// Returns an error if the data cannot be converted to JSON and back.
    pub fn redact_serializable<T: Serialize + DeserializeOwned>(&mut self, data: &T) -> serde_json::Result<T> {
        serde_json::from_value(self.redact_value(serde_json::to_value(data)?))
    }

    /// Redacts a JSON value, after first learning the sensitive values in it. Also records the secrets that remain, for
    /// the final leak check.
    pub fn redact_value(&mut self, mut value: Value) -> Value {
        self.learn_from_json("", &value);
        self.redact_json("", &mut value);
        self.remaining = None;
        let mut remaining = BTreeSet::new();
        self.collect_remaining("", &value, &mut remaining);
        self.remaining = Some(remaining);
        value
    }

    fn learn_from_json(&mut self, key: &str, value: &Value) {
        match value {
            Value::String(_) if FIXED_FIELDS.contains(&key) || key == FRAGMENT_FIELD => {}
            Value::String(text) if LOG_LINE_FIELDS.contains(&key) || SUBJECT_FIELDS.contains(&key) => {
                self.learn_from_single_line(text.as_bytes())
            }
            Value::String(text) => self.learn_from_patterns(text.as_bytes()),
            Value::Array(list) => list.iter().for_each(|item| self.learn_from_json(key, item)),
            Value::Object(fields) if !is_fixed_object(key, value) => {
                let layout = ObjectLayout::of(fields, &self.described_inputs);
                fields.iter().for_each(|(key, value)| self.learn_from_json(layout.role_of(key), value));
            }
            _ => {}
        }
    }

    fn redact_json(&self, key: &str, value: &mut Value) {
        if FIXED_FIELDS.contains(&key) {
            return;
        }
        match value {
            // A timestamp must still deserialize, even if a node is named like its year.
            Value::String(text) if ReportTimestamp::parse(text).is_some() => {}
            Value::String(text) if LOG_LINE_FIELDS.contains(&key) || key == FRAGMENT_FIELD => *text = self.redact(text),
            Value::String(text) if COMMAND_FIELDS.contains(&key) => {
                *text = self.redact_own_text(text, TextOrigin::Command)
            }
            Value::String(text) if SETTING_FIELDS.contains(&key) => {
                *text = self.redact_own_text(text, TextOrigin::Setting)
            }
            Value::String(text) => *text = self.redact_own_text(text, TextOrigin::Report),
            Value::Array(list) => list.iter_mut().for_each(|item| self.redact_json(key, item)),
            Value::Object(fields) => {
                let layout = ObjectLayout::of(fields, &self.described_inputs);
                if layout.is_patch {
                    remove_comments_from_patch(fields);
                }
                for (key, value) in fields.iter_mut() {
                    self.redact_json(layout.role_of(key), value);
                }
                remove_unmatched_fragment(fields);

                // The id of a diagnosis is a hash of real names and could confirm a guess at them, so it is recomputed
                // from the redacted fields.
                if fields.contains_key("rank") && fields.contains_key("id") {
                    let shown = ["rule", "node", "first_seen", "rank"].map(|name| fields.get(name));
                    fields.insert("id".to_owned(), short_hash(&[&serde_json::json!(shown).to_string()]).into());
                }
            }
            _ => {}
        }
    }

    /// Adds to `remaining` the pseudonyms of the known secrets that still appear in the redacted `value`.
    fn collect_remaining(&self, key: &str, value: &Value, remaining: &mut BTreeSet<String>) {
        match value {
            Value::String(_) if key == FRAGMENT_FIELD => {}
            Value::String(text) if !FIXED_FIELDS.contains(&key) && ReportTimestamp::parse(text).is_none() => {
                let origin = if LOG_LINE_FIELDS.contains(&key) { TextOrigin::Log } else { TextOrigin::Report };
                remaining.extend(self.secrets_in(text, origin));
            }
            Value::Array(list) => list.iter().for_each(|item| self.collect_remaining(key, item, remaining)),
            Value::Object(fields) if !is_fixed_object(key, value) => {
                let layout = ObjectLayout::of(fields, &self.described_inputs);
                fields.iter().for_each(|(key, value)| self.collect_remaining(layout.role_of(key), value, remaining));
            }
            _ => {}
        }
    }
}

/// Removes the decisive words of a redacted line unless the line still has them. Without its context, a part of a statement
/// or of a name may not be recognized.
fn remove_unmatched_fragment(fields: &mut Map<String, Value>) {
    let Some(fragment) = fields.get(FRAGMENT_FIELD).and_then(Value::as_str) else { return };
    let line = fields.get("text").and_then(Value::as_str).unwrap_or_default();
    if !line.contains(fragment) {
        fields.remove(FRAGMENT_FIELD);
    }
}

/// Removes the comments from the lines of a patch for option files. No other text of a report has them: `patch` needs
/// the complete line.
fn remove_comments_from_patch(patch: &mut Map<String, Value>) {
    for line in patch.get_mut("diff").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Value::String(text) = line {
            *text = without_comment(text).to_owned();
        }
    }
}

/// What the ambiguous field names mean in one JSON object.
#[derive(Clone, Copy)]
struct ObjectLayout {
    /// In an alternative cause, `check` is a command. In a runbook step, it is a sentence.
    check_is_command: bool,
    text_is_sentence: bool,
    /// About lost data, `answer` and `scope` are enum values. In a check, `answer` is an object with names and log lines.
    answer_is_enum: bool,
    /// In a repair, `change` is an object with paths, names and option lines. Elsewhere it is an enum value.
    change_is_object: bool,
    /// In a patch, `diff` has the complete lines of option files.
    is_patch: bool,
}

impl ObjectLayout {
    fn of(fields: &Map<String, Value>, described_inputs: &BTreeSet<String>) -> Self {
        let is_described =
            fields.get("input").and_then(Value::as_str).is_some_and(|input| described_inputs.contains(input));
        // A row of the timeline can hold the title of a diagnosis.
        let is_diagnosis_row = fields.get("kind").is_some_and(|kind| kind == "diagnosis");
        Self {
            answer_is_enum: fields.get("answer").is_some_and(Value::is_string),
            change_is_object: fields.get("change").is_some_and(Value::is_object),
            is_patch: fields.contains_key("diff") && fields.contains_key("undecided"),
            check_is_command: fields.contains_key("cause"),
            text_is_sentence: fields.contains_key("text")
                && (is_diagnosis_row
                    || is_described
                    || FIELDS_NEXT_TO_SENTENCES.iter().any(|key| fields.contains_key(*key))),
        }
    }

    /// Returns the name of an unambiguous field that is redacted like the field `key` of this object.
    fn role_of(self, key: &str) -> &str {
        match key {
            "answer" | "scope" if self.answer_is_enum => "kind",
            "change" if self.change_is_object => "repair",
            "check" if self.check_is_command => "run",
            "text" if self.text_is_sentence => "title",
            "lines" if self.text_is_sentence => "run",
            "label" if self.text_is_sentence => "verdict",
            _ => key,
        }
    }
}

/// Returns whether the field is an object that must not be redacted, such as the tool's name and version.
fn is_fixed_object(key: &str, value: &Value) -> bool {
    FIXED_FIELDS.contains(&key) && value.is_object()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pseudonym_in_a_command_becomes_a_placeholder() {
        let mut secrets = Redactor::new(false);
        let data = serde_json::json!({
            "run": ["ping -c5 10.0.0.7", "mariadb -e 'SELECT \"10.0.0.7\"'"],
            "paste": "wsrep_node_address = 10.0.0.7",
            "text": "at 10.0.0.7",
            "title": "Run `galera-rca runbook --keep 10.0.0.7` for 10.0.0.7.",
            "alternatives": [{ "cause": "x", "check": "nc -z 10.0.0.7 4567" }],
        });
        let expected = serde_json::json!({
            "run": ["ping -c5 '<ip-1>'", "mariadb -e 'SELECT \"<ip-1>\"'"],
            "paste": "wsrep_node_address = <ip-1>",
            "text": "at ip-1",
            "title": "Run `galera-rca runbook --keep '<ip-1>'` for ip-1.",
            "alternatives": [{ "cause": "x", "check": "nc -z '<ip-1>' 4567" }],
        });
        assert_eq!(secrets.redact_value(data), expected);
    }
}
