//! Finds and replaces the string values in a line of JSON or JSON-like text, for redaction.
//!
//! Values are unescaped when read and escaped again when written. The keys that lead to a value determine whether it is
//! the name of a host, pod or owner.

use std::borrow::Cow;
use std::ops::Range;

use super::json::{CONTAINER_PATHS, HOST_PATHS, POD_PATHS};
use crate::parse::timestamp;

/// A key that contains one of these words holds the name of a host, a pod or their owner. This is in addition to the
/// paths from which the decoder reads the host, pod and container.
const NAME_KEY_PARTS: &[&str] = &[
    "host",
    "pod",
    "node",
    "namespace",
    "container_name",
    "container_tag",
    "computer",
    "instance",
    "cluster",
    "server_name",
    "tenant",
    "project",
    "account",
    "owner",
    "customer",
    "user",
];

/// The fields in which the journal or a container runtime records when and where it has received a message.
const POSITION_FIELDS: &[&str] = &[
    "__CURSOR",
    "__MONOTONIC_TIMESTAMP",
    "__REALTIME_TIMESTAMP",
    "__SEQNUM",
    "_BOOT_ID",
    "_PID",
    "_SOURCE_MONOTONIC_TIMESTAMP",
    "_SOURCE_REALTIME_TIMESTAMP",
    "PRIORITY",
    "SYSLOG_PID",
    "stream",
];

/// What a field of a structured record holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldRole {
    /// A line of the log, or anything that may be one.
    Message,
    /// A time, a number or an identifier that the logging system has assigned.
    Position,
    /// Another property of the record, which continues no statement.
    Property,
}

impl FieldRole {
    /// Returns the role of the text after `envelope`, which may be the start of a field of `journalctl -o export`.
    pub fn of_envelope(envelope: &[u8]) -> Self {
        envelope.strip_suffix(b"=").and_then(|name| str::from_utf8(name).ok()).map_or(Self::Message, Self::of_field)
    }

    fn of_field(name: &str) -> Self {
        let is_of_journal = (name.starts_with('_') || name.starts_with("SYSLOG_")) && name == name.to_ascii_uppercase();
        match name {
            _ if POSITION_FIELDS.contains(&name) => Self::Position,
            _ if is_of_journal => Self::Property,
            _ => Self::Message,
        }
    }
}

/// One string value in a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonStringValue {
    /// The byte range in the line, including the quotes.
    range: Range<usize>,
    /// The innermost key.
    pub key: String,
    /// The unescaped value.
    pub text: Vec<u8>,
    /// Whether its keys indicate the name of a host, pod, owner or similar.
    pub is_name: bool,
    /// Whether it is written as an array of bytes, as the journal does for text that is not UTF-8.
    is_byte_array: bool,
}

impl JsonStringValue {
    /// Returns the byte offset of the opening quote or bracket.
    pub fn start(&self) -> usize {
        self.range.start
    }

    /// Returns what the value holds, judging by its key and its syntax.
    pub fn role(&self) -> FieldRole {
        let is_time = timestamp::parse_iso(&self.text).is_ok_and(|(rest, _)| rest.is_empty());
        match FieldRole::of_field(&self.key) {
            _ if is_time => FieldRole::Position,
            _ if self.is_name => FieldRole::Property,
            role => role,
        }
    }
}

/// Returns whether the value at the path `keys` (outermost first) is the name of a host, a pod or their owner.
pub(crate) fn is_name_key(keys: &[&str]) -> bool {
    let mut known_paths = [HOST_PATHS, POD_PATHS, CONTAINER_PATHS].into_iter().flatten();
    if known_paths.any(|path| keys.ends_with(path)) {
        return true;
    }
    let mut innermost_first = keys.iter().rev().map(|key| key.to_lowercase());
    let last = innermost_first.next().unwrap_or_default();
    let parent = innermost_first.next().unwrap_or_default();
    if suggests_name(&last) || parent.ends_with("labels") {
        return true;
    }
    let is_identifier = matches!(last.as_str(), "name" | "id");
    is_identifier && (suggests_name(&parent) || matches!(parent.as_str(), "container" | "agent"))
}

fn suggests_name(lowercase_key: &str) -> bool {
    NAME_KEY_PARTS.iter().any(|part| lowercase_key.contains(part))
}

/// Returns the string values of a line that is JSON, ends in a JSON object from Ansible, or is a Fluent Bit record.
/// Returns `None` for any other line, or if a string is unterminated.
pub fn find_strings(line: &[u8]) -> Option<Vec<JsonStringValue>> {
    memchr::memchr(b'{', line)?;
    let trimmed = line.trim_ascii_start();
    let is_json = trimmed.starts_with(b"{") && trimmed.ends_with(b"}") || trimmed.starts_with(b"{\"");
    let start = if is_json {
        0
    } else {
        let inner = || memchr::memmem::find(line, b"=> {\"").map(|at| at + 3);
        memchr::memmem::find(line, b"{\"log\"=>\"").or_else(inner)?
    };
    let mut values: Vec<JsonStringValue> = Vec::new();
    let mut keys: Vec<String> = Vec::new();
    let mut key = String::new();
    let mut at = start;
    while let Some(byte) = line.get(at).copied() {
        match byte {
            b'"' => {
                let end = string_end(line, at + 1)?;
                let text = unescape(&line[at..end]);
                let next = line[end..].trim_ascii_start();
                if next.starts_with(b":") || next.starts_with(b"=>") {
                    key = String::from_utf8_lossy(&text).into_owned();
                } else {
                    let path: Vec<&str> = keys.iter().map(String::as_str).chain([key.as_str()]).collect();
                    values.push(JsonStringValue {
                        range: at..end,
                        key: key.clone(),
                        text,
                        is_name: is_name_key(&path),
                        is_byte_array: false,
                    });
                }
                at = end;
                continue;
            }
            b'[' => {
                if let Some((end, text)) = parse_byte_array(line, at) {
                    values.push(JsonStringValue {
                        range: at..end,
                        key: key.clone(),
                        text,
                        is_name: false,
                        is_byte_array: true,
                    });
                    at = end;
                    continue;
                }
            }
            b'{' => keys.push(std::mem::take(&mut key)),
            b'}' => drop(keys.pop()),
            _ => {}
        }
        at += 1;
    }
    Some(values)
}

/// Parses text written as a byte array, such as `[50,48,50,54,…]`, at offset `start`. Returns the end offset and the
/// bytes. Short arrays are taken for ordinary numbers and give `None`.
fn parse_byte_array(line: &[u8], start: usize) -> Option<(usize, Vec<u8>)> {
    const MIN_TEXT_BYTES: usize = 8;
    let is_inside = |byte: &u8| byte.is_ascii_digit() || matches!(byte, b',' | b' ');
    let length = line[start + 1..].iter().position(|byte| !is_inside(byte))?;
    let end = start + 1 + length + 1;
    if line[end - 1] != b']' {
        return None;
    }
    let items = line[start + 1..end - 1].split(|byte| *byte == b',');
    let text: Option<Vec<u8>> = items.map(|item| std::str::from_utf8(item.trim_ascii()).ok()?.parse().ok()).collect();
    text.filter(|text| text.len() >= MIN_TEXT_BYTES).map(|text| (end, text))
}

/// Returns the offset just past the closing quote of the string whose content starts at `at`.
fn string_end(line: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += memchr::memchr2(b'"', b'\\', line.get(at..)?)?;
        if line[at] == b'"' {
            return Some(at + 1);
        }
        at += 2;
    }
}

fn unescape(quoted: &[u8]) -> Vec<u8> {
    let plain = || quoted[1..quoted.len() - 1].to_vec();
    if memchr::memchr(b'\\', quoted).is_none() {
        return plain();
    }
    serde_json::from_slice::<String>(quoted).map_or_else(|_| plain(), String::into_bytes)
}

/// Returns `line` with each of `strings` replaced by the result of `replacement`. Unchanged strings and all other bytes
/// are preserved exactly.
pub fn rewrite<'a>(
    line: &'a [u8],
    strings: &[JsonStringValue],
    mut replacement: impl FnMut(&JsonStringValue) -> Vec<u8>,
) -> Cow<'a, [u8]> {
    let mut out = Vec::new();
    let mut from = 0;
    for string in strings {
        let text = replacement(string);
        if text == string.text {
            continue;
        }
        let encoded = if string.is_byte_array {
            serde_json::to_vec(&text).unwrap_or_default()
        } else {
            serde_json::to_vec(&String::from_utf8_lossy(&text)).unwrap_or_default()
        };
        out.extend_from_slice(&line[from..string.range.start]);
        out.extend_from_slice(&encoded);
        from = string.range.end;
    }
    if from == 0 {
        return Cow::Borrowed(line);
    }
    out.extend_from_slice(&line[from..]);
    Cow::Owned(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_recognized_by_key() {
        for line in [
            r#"{"message":"x","host":{"name":"db1"}}"#,
            r#"{"LogMessage":"x","Computer":"db1"}"#,
            r#"{"log":"x","kubernetes":{"labels":{"app":"db1"}}}"#,
            r#"{"MESSAGE":"x","_HOSTNAME":"db1"}"#,
            r#"fatal: [x]: FAILED! => {"hostname":"db1","x":"y"}"#,
        ] {
            let strings = find_strings(line.as_bytes()).expect("JSON");
            let names: Vec<&[u8]> = strings.iter().filter(|value| value.is_name).map(|value| &*value.text).collect();
            assert_eq!(names, [b"db1"], "{line}");
        }
    }

    #[test]
    fn byte_array_is_treated_as_string() {
        let line = br#"{"MESSAGE":[100,98,49,32,105,115,32,117,112],"n":[1,2]}"#;
        let strings = find_strings(line).expect("JSON");
        assert_eq!(strings[0].text, b"db1 is up");
        let out = rewrite(line, &strings, |_| b"abc".to_vec());
        assert_eq!(out.as_ref(), br#"{"MESSAGE":[97,98,99],"n":[1,2]}"#);
    }
}
