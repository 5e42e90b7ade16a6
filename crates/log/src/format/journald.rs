//! Converts the fields of a journal entry (see `systemd.journal-fields(7)`) to an envelope, for both the JSON and the
//! export format.

use std::borrow::Cow;

use serde_json_borrow::Value;

use super::envelope::Envelope;
use super::json::member;
use crate::parse::timestamp::Timestamp;

/// The fields that [`JournalEntry::set_field`] stores. `_PID` follows `SYSLOG_PID`, so that it takes precedence.
const RELEVANT_FIELDS: [&str; 11] = [
    "MESSAGE",
    "__REALTIME_TIMESTAMP",
    "_BOOT_ID",
    "_HOSTNAME",
    "_SYSTEMD_UNIT",
    "SYSLOG_IDENTIFIER",
    "_COMM",
    "SYSLOG_PID",
    "_PID",
    "CONTAINER_NAME",
    "CONTAINER_PARTIAL_MESSAGE",
];

/// Collects the relevant fields of one journal entry.
#[derive(Clone, Debug, Default)]
pub(super) struct JournalEntry {
    message: Option<Vec<u8>>,
    envelope: Envelope<'static>,
    /// The `_COMM` field, which serves as the program name if there is no `SYSLOG_IDENTIFIER`.
    command: Option<Vec<u8>>,
}

impl JournalEntry {
    /// Stores a field if it is one of [`RELEVANT_FIELDS`].
    pub(super) fn set_field(&mut self, name: &[u8], value: &[u8]) {
        let owned = || Some(Cow::Owned(value.to_vec()));
        match name {
            b"MESSAGE" => self.message = Some(value.to_vec()),
            b"__REALTIME_TIMESTAMP" => self.envelope.timestamp = parse_realtime_timestamp(value),
            b"_BOOT_ID" => {
                self.envelope.boot_id = str::from_utf8(value).ok().and_then(|id| u128::from_str_radix(id, 16).ok())
            }
            b"_HOSTNAME" => self.envelope.host = owned(),
            b"_SYSTEMD_UNIT" => self.envelope.unit = owned(),
            b"SYSLOG_IDENTIFIER" => self.envelope.program = owned(),
            b"_COMM" => self.command = Some(value.to_vec()),
            b"_PID" | b"SYSLOG_PID" => self.envelope.pid = owned(),
            b"CONTAINER_NAME" => self.envelope.container = owned(),
            // Docker's journald driver splits lines at 16 KiB and flags the partial ones.
            b"CONTAINER_PARTIAL_MESSAGE" => self.envelope.is_partial = value == b"true",
            _ => {}
        }
    }

    /// Returns the entry as an envelope, or `None` if it has no message.
    pub(super) fn into_envelope(self) -> Option<Envelope<'static>> {
        let program = self.envelope.program.or(self.command.map(Cow::Owned));
        Some(Envelope { text: Cow::Owned(self.message?), program, ..self.envelope })
    }
}

/// Converts one object of `journalctl -o json`. The journal writes a non-UTF-8 value as an array of bytes and an
/// oversized one as null. A null message becomes an empty line.
pub(super) fn from_json(fields: &Value<'_>) -> Envelope<'static> {
    let mut entry = JournalEntry { message: Some(Vec::new()), ..JournalEntry::default() };
    for name in RELEVANT_FIELDS {
        if let Some(bytes) = member(fields, name).and_then(field_bytes) {
            entry.set_field(name.as_bytes(), &bytes);
        }
    }
    entry.into_envelope().unwrap_or_default()
}

fn field_bytes<'a>(value: &'a Value<'_>) -> Option<Cow<'a, [u8]>> {
    match value {
        Value::Str(text) => Some(Cow::Borrowed(text.as_bytes())),
        Value::Array(items) => {
            let numbers = items.iter().map(|item| u8::try_from(item.as_u64()?).ok());
            numbers.collect::<Option<Vec<u8>>>().map(Cow::Owned)
        }
        _ => None,
    }
}

/// Parses a number of microseconds since the Unix epoch, such as `1790000000123456`.
fn parse_realtime_timestamp(value: &[u8]) -> Option<Timestamp> {
    let micros: u64 = std::str::from_utf8(value).ok()?.parse().ok()?;
    let nanos = u32::try_from(micros % 1_000_000).ok()? * 1000;
    Timestamp::from_unix(i64::try_from(micros / 1_000_000).ok()?, nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Envelope<'static> {
        from_json(&crate::format::json::parse_json(line.as_bytes()).unwrap())
    }

    #[test]
    fn the_pid_from_the_kernel_takes_precedence_in_any_order() {
        for (line, expected) in [
            (r#"{"_PID":"1","SYSLOG_PID":"2"}"#, "1"),
            (r#"{"SYSLOG_PID":"2","_PID":"1"}"#, "1"),
            (r#"{"SYSLOG_PID":"2","_PID":["1","3"]}"#, "2"),
        ] {
            assert_eq!(parse(line).pid.as_deref(), Some(expected.as_bytes()), "{line}");
        }
    }

    #[test]
    fn the_last_value_of_a_repeated_key_counts() {
        assert_eq!(*parse(r#"{"MESSAGE":"a","MESSAGE":[98,255]}"#).text, *b"b\xff");
        assert!(parse(r#"{"MESSAGE":"a","MESSAGE":null}"#).text.is_empty());
    }
}
