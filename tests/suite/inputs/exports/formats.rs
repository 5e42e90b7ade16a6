//! Renders log entries in the export formats of log aggregators, following their documented fields, and in some
//! invented formats.

use chrono::NaiveDateTime;
use serde_json::{Value, json};

/// One log line as a log aggregator stores it.
#[derive(Clone)]
pub(crate) struct AggregatorEntry {
    pub host: String,
    pub time: NaiveDateTime,
    pub text: String,
    /// How often the server had been started when it wrote this line.
    pub start_count: usize,
}

impl AggregatorEntry {
    /// Returns the time in ISO 8601 format, with milliseconds and a `Z` suffix.
    pub(crate) fn iso_time(&self) -> String {
        self.format_time("%FT%T%.3fZ")
    }

    /// Formats the time with a `strftime` pattern.
    pub(crate) fn format_time(&self, pattern: &str) -> String {
        self.time.format(pattern).to_string()
    }

    fn millis(&self) -> i64 {
        self.time.and_utc().timestamp_millis()
    }

    fn nanos(&self) -> String {
        self.format_time("%s%f")
    }

    fn level(&self) -> &str {
        ["Note", "Warning", "ERROR"].into_iter().find(|level| self.text.contains(level)).unwrap_or("unknown")
    }

    /// Returns a container id that changes with each server start.
    fn container_id(&self) -> String {
        format!("0f3c{:08x}", self.host.bytes().map(usize::from).sum::<usize>() * 100 + self.start_count)
    }

    fn stream_name(&self) -> String {
        format!("mariadb/{}/{}", self.host, self.container_id())
    }

    /// Returns the Kubernetes worker node of the pod. Two of the three pods share one.
    fn worker_node(&self) -> &str {
        if self.host.ends_with('2') { "worker-b" } else { "worker-a" }
    }
}

/// An export in structured form, so that its fields can be renamed before it is rendered.
pub(crate) enum ExportFixture {
    /// One JSON document per line.
    Lines(Vec<Value>),
    /// A single pretty-printed JSON document.
    Pretty(Value),
    /// The separator, and the rows with the header first.
    Csv(&'static str, Vec<Vec<String>>),
    Text(String),
}
use ExportFixture::{Csv, Lines, Pretty, Text};

impl ExportFixture {
    /// Returns the text of the export as the aggregator would write it.
    pub(crate) fn render(&self) -> String {
        let quoted = |value: &String| match value.contains([',', ';', '"', '\n', '\t']) {
            true => format!("\"{}\"", value.replace('"', "\"\"")),
            false => value.clone(),
        };
        match self {
            Lines(documents) => documents.iter().map(|document| format!("{document}\n")).collect(),
            Pretty(document) => format!("{document:#}"),
            Csv(separator, rows) => {
                rows.iter().map(|row| row.iter().map(quoted).collect::<Vec<_>>().join(separator) + "\r\n").collect()
            }
            Text(text) => text.clone(),
        }
    }

    /// Renames all fields and reverses their order, so that only their values can identify them.
    pub(crate) fn disguised(self) -> Self {
        match self {
            Lines(documents) => Lines(documents.iter().map(mirror_keys).collect()),
            Pretty(document) => Pretty(mirror_keys(&document)),
            Csv(separator, mut rows) => {
                rows[0].iter_mut().for_each(|name| *name = mirrored(name));
                rows.iter_mut().for_each(|row| row.reverse());
                Csv(separator, rows)
            }
            Text(text) => Text(text.replace("pod=", "klw=").replace("pod_name:", "klw:")),
        }
    }
}

/// Mirrors the alphabet (`a` becomes `z`), which also reverses the sort order of an object's keys.
fn mirrored(name: &str) -> String {
    let mirror = |byte: u8| if byte.is_ascii_lowercase() { b'z' - (byte - b'a') } else { byte };
    name.to_lowercase().bytes().map(mirror).map(char::from).collect()
}

fn mirror_keys(value: &Value) -> Value {
    match value {
        Value::Object(fields) => fields.iter().map(|(name, value)| (mirrored(name), mirror_keys(value))).collect(),
        Value::Array(items) => items.iter().map(mirror_keys).collect(),
        other => other.clone(),
    }
}

/// Converts each entry to a JSON value.
pub(crate) fn map_entries(entries: &[AggregatorEntry], to_json: impl Fn(&AggregatorEntry) -> Value) -> Vec<Value> {
    entries.iter().map(to_json).collect()
}

/// Builds a plain-text export with one line per entry.
pub(crate) fn text_export(entries: &[AggregatorEntry], to_line: impl Fn(&AggregatorEntry) -> String) -> ExportFixture {
    Text(entries.iter().map(|entry| to_line(entry) + "\n").collect())
}

fn csv<const N: usize>(
    separator: &'static str,
    header: [&str; N],
    entries: &[AggregatorEntry],
    to_row: fn(AggregatorEntry) -> [String; N],
) -> ExportFixture {
    let rows = entries.iter().cloned().map(to_row);
    Csv(separator, std::iter::once(header.map(str::to_owned)).chain(rows).map(Vec::from).collect())
}

fn grouped(
    entries: &[AggregatorEntry],
    key: fn(&AggregatorEntry) -> String,
    group_to_json: fn(&[AggregatorEntry]) -> Value,
) -> Vec<Value> {
    let mut sorted = entries.to_vec();
    sorted.sort_by_cached_key(key);
    sorted.chunk_by(|left, right| key(left) == key(right)).map(group_to_json).collect()
}

fn loki(entries: &[AggregatorEntry], stream_key: fn(&AggregatorEntry) -> String) -> ExportFixture {
    let streams = grouped(entries, stream_key, |group| {
        let labels = json!({"namespace": "prod", "pod": group[0].host, "level": group[0].level()});
        json!({"stream": labels, "values": map_entries(group, |e| json!([e.nanos(), e.text]))})
    });
    Lines(vec![json!({"status": "success", "data": {"resultType": "streams", "result": streams}})])
}

fn otlp(batch: &[AggregatorEntry]) -> Value {
    let resources = grouped(
        batch,
        |e| e.host.clone(),
        |group| {
            let pair = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
            let records = map_entries(group, |e| json!({"timeUnixNano": e.nanos(), "body": {"stringValue": e.text}}));
            let attributes = [pair("service.name", "mariadb"), pair("host.name", &group[0].host)];
            json!({"resource": {"attributes": attributes}, "scopeLogs": [{"scope": {}, "logRecords": records}]})
        },
    );
    json!({ "resourceLogs": resources })
}

fn elasticsearch_hit(e: &AggregatorEntry) -> Value {
    let source = json!({"@timestamp": e.iso_time(), "message": e.text, "host": {"name": e.host, "ip": ["::1"]}});
    json!({"_index": e.format_time("logs-%H.%M"), "_id": e.nanos() + &e.host, "_score": null, "_source": source, "sort": [e.millis()]})
}

fn fluent_bit(e: &AggregatorEntry) -> Value {
    let pod = json!({"pod_name": e.host, "host": e.worker_node(), "docker_id": e.container_id(), "container_name": "mariadb"});
    json!({"date": e.millis() as f64 / 1000.0, "log": e.text, "stream": "stderr", "kubernetes": pod})
}

fn syslog(e: &AggregatorEntry) -> String {
    format!("{} {} mariadbd[812]: {}", e.format_time("%b %d %T"), e.host, e.text)
}

/// A function that converts entries to one export format.
pub(crate) type ExportFormat = fn(&[AggregatorEntry]) -> ExportFixture;

/// All tested export formats, by name.
#[rustfmt::skip]
pub(crate) const EXPORT_FORMATS: &[(&str, ExportFormat)] = &[
    ("logcli", |entries| text_export(entries, |e| {
        format!("{} {:48} {}", e.format_time("%FT%TZ"), format!("{{level={:?}, pod={:?}}}", e.level(), e.host), e.text)
    })),
    ("logcli jsonl", |entries| Lines(map_entries(entries, |e| json!({"labels": {"pod": e.host}, "line": e.text, "timestamp": e.iso_time()})))),
    ("loki", |entries| loki(entries, |e| e.host.clone())),
    ("loki, a stream for each level", |entries| loki(entries, |e| format!("{}{}", e.level(), e.host))),
    ("grafana text", |entries| {
        let lines = text_export(entries, |e| format!("{}\t{}\t{}", e.millis(), e.iso_time(), fluent_bit(e))).render();
        Text(format!("Common labels: {{\"app\":\"db\"}}\nLine limit: 5000\n\n\n{lines}"))
    }),
    ("grafana csv", |entries| csv(",", ["labels", "Time", "tsNs", "Line"], entries, |e| {
        [json!({"level": e.level(), "pod": e.host}).to_string(), e.format_time("%F %T"), e.nanos(), e.text]
    })),
    ("grafana json", |entries| Lines(vec![map_entries(entries, |e| json!({"line": e.text, "timestamp": e.nanos(), "fields": {"pod": e.host}})).into()])),
    ("aws logs tail", |entries| text_export(entries, |e| format!("{} {} {}", e.format_time("%FT%T%.6f+00:00"), e.stream_name(), e.text))),
    ("filter-log-events text", |entries| text_export(entries, |e| {
        format!("EVENTS\t3{}\t{}\t{}\t{}\t{}", e.nanos(), e.millis() + 900, e.host, e.text, e.millis())
    })),
    ("filter-log-events", |entries| Pretty(json!({"searchedLogStreams": [], "events": map_entries(entries, |e| {
        json!({"logStreamName": e.stream_name(), "timestamp": e.millis(), "message": e.text, "ingestionTime": e.millis() + 900})
    })}))),
    ("insights", |entries| Pretty(json!({"status": "Complete", "results": map_entries(entries, |e| {
        let pairs = [("@timestamp", &e.format_time("%F %T%.3f")), ("@logStream", &e.host), ("@message", &e.text)];
        pairs.iter().map(|(field, value)| json!({"field": field, "value": value})).collect()
    })}))),
    ("gcloud", |entries| Pretty(map_entries(entries, |e| json!({
        "resource": {"labels": {"pod_name": e.host}}, "severity": e.level(), "textPayload": e.text, "timestamp": e.iso_time()
    })).into())),
    ("gcloud yaml", |entries| text_export(entries, |e| {
        let folded = json!(e.text).to_string().replace("] WSREP", "]\n  WSREP");
        format!("---\nresource:\n  labels:\n    pod_name: {}\ntextPayload: {folded}\ntimestamp: '{}'", e.host, e.iso_time())
    })),
    ("azure", |entries| Pretty(map_entries(entries, |e| json!({
        "TimeGenerated": e.iso_time(), "Computer": e.worker_node(), "PodName": e.host, "ContainerId": e.container_id(), "LogMessage": e.text
    })).into())),
    ("azure api", |entries| Lines(vec![json!({"tables": [{
        "columns": [{"name": "TimeGenerated"}, {"name": "Computer"}, {"name": "RawData"}],
        "rows": map_entries(entries, |e| json!([e.iso_time(), e.host, e.text])),
    }]})])),
    ("azure csv", |entries| csv(",", ["TimeGenerated [UTC]", "Computer", "RawData"], entries, |e| [e.format_time("%m/%d/%Y, %-I:%M:%S%.3f %p"), e.host, e.text])),
    ("_search", |entries| Lines(vec![json!({"took": 3, "hits": {"total": {"value": entries.len()}, "hits": map_entries(entries, elasticsearch_hit)}})])),
    ("hits", |entries| Lines(map_entries(entries, elasticsearch_hit))),
    ("kibana", |entries| csv(",", ["@timestamp", "host.name", "message"], entries, |e| [e.format_time("%b %d, %Y @ %T%.3f"), e.host, e.text])),
    ("graylog csv", |entries| csv(",", ["timestamp", "source", "message"], entries, |e| [e.iso_time(), e.host, e.text])),
    ("graylog", |entries| Pretty(json!({"messages": map_entries(entries, |e| json!({"index": "graylog_0", "message": {
        "timestamp": e.iso_time(), "source": e.host, "message": e.text, "gl2_source_node": format!("gl-{}", e.millis() % 2)
    }}))}))),
    ("splunk csv", |entries| csv(",", ["_time", "host", "source", "_raw"], entries, |e| [e.format_time("%FT%T%.3f+0000"), e.host, "/e.log".into(), e.text])),
    ("splunk of a relay", |entries| Lines(map_entries(entries, |e| json!({"preview": false, "result": {"_raw": syslog(e), "_time": e.iso_time(), "host": "relay"}})))),
    ("datadog", |entries| Lines(vec![json!({"data": map_entries(entries, |e| {
        let mut tags = ["env:prod".to_owned(), format!("pod_name:{}", e.host)];
        tags.rotate_left(e.text.len() % 2);
        json!({"type": "log", "attributes": {"host": e.worker_node(), "message": e.text, "tags": tags, "timestamp": e.iso_time()}})
    })})])),
    ("victorialogs", |entries| Lines(map_entries(entries, |e| json!({"_time": e.iso_time(), "_stream": format!("{{host={:?}}}", e.host), "_msg": e.text})))),
    ("otlp", |entries| Lines(entries.chunks(100).map(otlp).collect())),
    ("otlp, one by one", |entries| Lines(entries.chunks(1).map(otlp).collect())),
    ("vector", |entries| Lines(map_entries(entries, |e| json!({"file": "/e.log", "host": e.host, "message": e.text, "timestamp": e.iso_time()})))),
    ("fluent bit", |entries| Lines(map_entries(entries, fluent_bit))),
    ("kafka", |entries| Lines(map_entries(entries, |e| json!({"partition": e.millis() % 3, "ts": e.millis(), "payload": fluent_bit(e).to_string()})))),
    ("journalctl -m", |entries| text_export(entries, syslog)),
    ("journalctl -m -o json", |entries| Lines(map_entries(entries, |e| json!({
        "__REALTIME_TIMESTAMP": e.format_time("%s%6f"), "_HOSTNAME": e.host, "SYSLOG_IDENTIFIER": "mariadbd", "MESSAGE": e.text
    })))),
    ("arrays", |entries| Lines(map_entries(entries, |e| json!([e.text, e.millis(), e.host])))),
    ("lists of lines", |entries| Pretty(grouped(entries, |e| e.host.clone(), |group| json!({"who": group[0].host, "said": map_entries(group, |e| json!(e.text))})).into())),
    ("lines by name", |entries| Pretty(grouped(entries, |e| e.host.clone(), |group| json!([group[0].host, map_entries(group, |e| json!(e.text))]))
        .iter().map(|pair| (pair[0].as_str().unwrap_or_default(), pair[1].clone())).collect())),
    ("fluent bit's file", |entries| text_export(entries, |e| format!("kube.db: [{}, {}]", e.format_time("%s.%f"), fluent_bit(e)))),
    ("markdown", |entries| text_export(entries, |e| format!("| {} | {} | {} |", e.iso_time(), e.host, e.text))),
    ("time and name", |entries| text_export(entries, |e| format!("{} {}: {}", e.iso_time(), e.host, e.text))),
    ("semicolons", |entries| csv(";", ["wer", "was"], entries, |e| [e.host, e.text])),
    ("tabs", |entries| csv("\t", ["wann", "was", "wer"], entries, |e| [e.iso_time(), e.text, e.host])),
    ("bars", |entries| text_export(entries, |e| format!("{}|{}|{}", e.host, e.iso_time(), e.text))),
    ("logfmt", |entries| text_export(entries, |e| format!("ts={} msg={} pod={}", e.iso_time(), json!(e.text), e.host))),
    ("pdsh", |entries| text_export(entries, |e| format!("{}: {}", e.host, e.text))),
    ("grep", |entries| text_export(entries, |e| format!("{}/error.log:{}", e.host, e.text))),
];
