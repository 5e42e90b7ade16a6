//! Parses logs with one JSON object per line, as written by Docker's json-file driver, the PXC operator,
//! `journalctl -o json`, log shippers and Go programs.

use std::borrow::Cow;

use serde_json_borrow::Value;

use super::envelope::{Envelope, StdStream};
use super::journald;
use crate::parse::timestamp::{self, Timestamp};

/// The keys that lead to a nested value, outermost first.
pub(super) type KeyPath = &'static [&'static str];

/// Where the message is stored by Go programs, Elastic agents, Kolla's fluentd, Loki, Google Cloud, Azure and
/// OpenTelemetry.
const MESSAGE_PATHS: &[KeyPath] = &[
    &["message"],
    &["msg"],
    &["Payload"],
    &["line"],
    &["textPayload"],
    &["LogMessage"],
    &["body", "stringValue"],
    &["body"],
];

/// The fields in which the operators for Kubernetes say what a message is about.
const OPERATOR_FIELDS: [&str; 10] =
    ["pod", "state", "uuid", "sequence", "maxSeq", "safe-to-bootstrap", "logger", "controller", "namespace", "name"];

/// Where log shippers store the pod name.
pub(super) const POD_PATHS: &[KeyPath] =
    &[&["kubernetes", "pod_name"], &["kubernetes", "pod", "name"], &["resource", "labels", "pod_name"]];

/// Where log shippers store the container name.
pub(super) const CONTAINER_PATHS: &[KeyPath] =
    &[&["kubernetes", "container_name"], &["kubernetes", "container", "name"], &["container_name"]];

/// Where log shippers store the host name. Graylog uses `source`, but Filebeat used that key for the file path.
pub(super) const HOST_PATHS: &[KeyPath] = &[
    &["kubernetes", "host"],
    &["host", "name"],
    &["host", "hostname"],
    &["host"],
    &["hostname"],
    &["Hostname"],
    &["Computer"],
    &["agent", "hostname"],
    &["beat", "hostname"],
    &["labels", "host"],
    &["source"],
];

/// The producer of a JSON line, as inferred from its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum JsonLogKind {
    Journal,
    Docker,
    Other,
}

/// Like [`parse`], but returns only the envelope.
pub(super) fn parse_envelope(line: &[u8]) -> Option<Envelope<'_>> {
    Some(parse(line)?.1)
}

/// Parses a JSON object that contains a log message. Returns `None` for any other line.
///
/// The kind is determined for each line, because the log of a pod can mix all three.
pub(super) fn parse(line: &[u8]) -> Option<(JsonLogKind, Envelope<'static>)> {
    // Parsing JSON takes about a microsecond, so reject other lines, such as shell traces, cheaply.
    if !(line.starts_with(b"{") && line.trim_ascii_end().ends_with(b"}")) {
        return None;
    }
    let document = parse_json(line)?;
    // An Elasticsearch hit has the document under `_source`.
    let fields = member(&document, "_source").unwrap_or(&document);
    if member(fields, "MESSAGE").is_some() || member(fields, "__REALTIME_TIMESTAMP").is_some() {
        return Some((JsonLogKind::Journal, journald::from_json(fields)));
    }
    let text = message(fields)?;
    let text = if is_of_post_processing_server(fields, &text) { Cow::Borrowed("") } else { text };
    let stream = string_field(fields, "stream");
    let kind = if stream.is_some() { JsonLogKind::Docker } else { JsonLogKind::Other };
    let envelope = Envelope {
        // Docker splits lines at 16 KiB, and only the last part keeps its newline. Other producers may always drop the
        // newline.
        is_partial: kind == JsonLogKind::Docker && member(fields, "log").is_some() && !text.ends_with('\n'),
        text: Cow::Owned(text.as_bytes().to_vec()),
        timestamp: ["time", "@timestamp", "timestamp", "ts"]
            .iter()
            .find_map(|key| parse_timestamp(member(fields, key)?)),
        stream: StdStream::from_name(stream.unwrap_or_default().as_bytes()),
        pod: first_name(fields, POD_PATHS),
        container: first_name(fields, CONTAINER_PATHS),
        host: first_name(fields, HOST_PATHS),
        ..Envelope::default()
    };
    Some((kind, envelope))
}

/// Returns whether a record is an ordinary line of the server that Percona's SST script runs beside the joiner. The operator's
/// log collector sends that file late and between the lines of the node, where it would look like a second server.
fn is_of_post_processing_server(fields: &Value<'_>, text: &str) -> bool {
    string_field(fields, "file").is_some_and(|file| file.ends_with("/mysqld.post.processing.log"))
        && !text.starts_with("---- ")
        && !text.contains(" [ERROR] ")
}

/// Returns the log message. Go loggers put the cause in a separate field, which is appended:
/// `"msg":"error getting SQL client","error":"Error 1045: …"`.
fn message<'a>(fields: &'a Value<'a>) -> Option<Cow<'a, str>> {
    if let Some(line) = string_field(fields, "log") {
        return Some(Cow::Borrowed(line));
    }
    let message = strings_at(fields, MESSAGE_PATHS).next()?;
    let message = match string_field(fields, "error") {
        Some(reason) => Cow::Owned(format!("{message}: {reason}")),
        None => Cow::Borrowed(message),
    };
    let is_of_operator = member(fields, "msg").and(member(fields, "logger").or(member(fields, "controller"))).is_some();
    Some(if is_of_operator { Cow::Owned(with_operator_fields(&message, fields)) } else { message })
}

/// Returns the message of an operator on one line, followed by its [`OPERATOR_FIELDS`] as `pod=db-0`.
fn with_operator_fields(message: &str, fields: &Value<'_>) -> String {
    let mut text = Vec::from_iter(message.split_whitespace()).join(" ");
    for key in OPERATOR_FIELDS {
        let value = match member(fields, key) {
            Some(Value::Str(value)) => value.replace(char::is_whitespace, " "),
            Some(Value::Number(value)) => value.to_string(),
            Some(Value::Bool(value)) => value.to_string(),
            _ => continue,
        };
        text.extend([" ", key, "=", &value]);
    }
    text
}

/// Returns the first string at one of `paths` that can be a name, skipping file paths and sentences.
fn first_name(fields: &Value<'_>, paths: &'static [KeyPath]) -> Option<Cow<'static, [u8]>> {
    let name = strings_at(fields, paths).find(|text| !text.contains(['/', ' ']))?;
    Some(Cow::Owned(name.as_bytes().to_vec()))
}

fn strings_at<'a>(fields: &'a Value<'a>, paths: &'static [KeyPath]) -> impl Iterator<Item = &'a str> {
    paths.iter().filter_map(|path| {
        let (first, inner) = path.split_first()?;
        inner.iter().try_fold(member(fields, first)?, |value, key| member(value, key))?.as_str()
    })
}

/// Parses a line into a value that borrows its strings. Returns `None` if it is not valid JSON.
pub(super) fn parse_json(line: &[u8]) -> Option<Value<'_>> {
    // Validating the whole line is faster than letting the parser validate each string.
    serde_json::from_str(str::from_utf8(line).ok()?).ok()
}

/// Returns the value of the member `key` of an object. Of several, it is the last one, as in most JSON parsers.
pub(super) fn member<'v>(object: &'v Value<'_>, key: &str) -> Option<&'v Value<'v>> {
    object.as_object()?.as_vec().iter().rfind(|(name, _)| **name == *key).map(|(_, value)| value)
}

fn string_field<'a>(fields: &'a Value<'a>, key: &str) -> Option<&'a str> {
    member(fields, key)?.as_str()
}

/// Parses an ISO 8601 string such as `"2026-11-24T07:43:17.1Z"`, or a Unix time. A number counts as seconds unless it
/// is implausibly large, in which case it counts as milliseconds.
fn parse_timestamp(value: &Value<'_>) -> Option<Timestamp> {
    if let Some(text) = value.as_str() {
        return timestamp::parse_iso(text.as_bytes()).ok().map(|(_, timestamp)| timestamp);
    }
    let number = value.as_f64()?;
    let milliseconds = (if number < 1e11 { number * 1000.0 } else { number }).round() as i64;
    let nanos = u32::try_from(milliseconds.rem_euclid(1000)).ok()? * 1_000_000;
    Timestamp::from_unix(milliseconds.div_euclid(1000), nanos)
}
