//! How log stores hand out entries, after the fields that they document, and shapes that no store has.

use chrono::NaiveDateTime;
use serde_json::{Value, json};

/// One line as a store keeps it.
#[derive(Clone)]
pub struct Entry {
    pub host: String,
    pub time: NaiveDateTime,
    pub text: String,
    /// Counts the starts of its server.
    pub life: usize,
}

impl Entry {
    pub fn iso(&self) -> String {
        self.at("%FT%T%.3fZ")
    }

    pub fn at(&self, form: &str) -> String {
        self.time.format(form).to_string()
    }

    fn millis(&self) -> i64 {
        self.time.and_utc().timestamp_millis()
    }

    fn nanos(&self) -> String {
        self.at("%s%f")
    }

    fn level(&self) -> &str {
        ["Note", "Warning", "ERROR"].into_iter().find(|level| self.text.contains(level)).unwrap_or("unknown")
    }

    /// A new one with each start.
    fn container(&self) -> String {
        format!("0f3c{:08x}", self.host.bytes().map(usize::from).sum::<usize>() * 100 + self.life)
    }

    fn stream(&self) -> String {
        format!("mariadb/{}/{}", self.host, self.container())
    }

    /// Two of three pods share a machine.
    fn worker(&self) -> &str {
        if self.host.ends_with('2') { "worker-b" } else { "worker-a" }
    }
}

pub enum Export {
    /// A document in each line.
    Lines(Vec<Value>),
    Pretty(Value),
    /// Separator, and the header with the rows.
    Csv(&'static str, Vec<Vec<String>>),
    Text(String),
}
use Export::{Csv, Lines, Pretty, Text};

impl Export {
    pub fn written(&self) -> String {
        let quoted = |value: &String| match value.contains([',', ';', '"', '\n', '\t']) {
            true => format!("\"{}\"", value.replace('"', "\"\"")),
            false => value.clone(),
        };
        match self {
            Lines(all) => all.iter().map(|one| format!("{one}\n")).collect(),
            Pretty(one) => format!("{one:#}"),
            Csv(by, rows) => {
                rows.iter().map(|row| row.iter().map(quoted).collect::<Vec<_>>().join(by) + "\r\n").collect()
            }
            Text(text) => text.clone(),
        }
    }

    /// All fields have other names, and stand in the opposite order.
    pub fn disguised(self) -> Self {
        match self {
            Lines(all) => Lines(all.iter().map(renamed).collect()),
            Pretty(one) => Pretty(renamed(&one)),
            Csv(by, mut rows) => {
                rows[0].iter_mut().for_each(|name| *name = mirrored(name));
                rows.iter_mut().for_each(|row| row.reverse());
                Csv(by, rows)
            }
            Text(text) => Text(text.replace("pod=", "klw=").replace("pod_name:", "klw:")),
        }
    }
}

/// `a` becomes `z`, which turns the order of an object's keys round, too.
fn mirrored(name: &str) -> String {
    let mirror = |byte: u8| if byte.is_ascii_lowercase() { b'z' - (byte - b'a') } else { byte };
    name.to_lowercase().bytes().map(mirror).map(char::from).collect()
}

fn renamed(value: &Value) -> Value {
    match value {
        Value::Object(fields) => fields.iter().map(|(name, value)| (mirrored(name), renamed(value))).collect(),
        Value::Array(all) => all.iter().map(renamed).collect(),
        other => other.clone(),
    }
}

pub fn each(all: &[Entry], one: impl Fn(&Entry) -> Value) -> Vec<Value> {
    all.iter().map(one).collect()
}

pub fn text(all: &[Entry], one: impl Fn(&Entry) -> String) -> Export {
    Text(all.iter().map(|entry| one(entry) + "\n").collect())
}

fn csv<const N: usize>(by: &'static str, header: [&str; N], all: &[Entry], one: fn(Entry) -> [String; N]) -> Export {
    let rows = all.iter().cloned().map(one);
    Csv(by, std::iter::once(header.map(str::to_owned)).chain(rows).map(Vec::from).collect())
}

fn grouped(all: &[Entry], by: fn(&Entry) -> String, group: fn(&[Entry]) -> Value) -> Vec<Value> {
    let mut all = all.to_vec();
    all.sort_by_cached_key(by);
    all.chunk_by(|one, other| by(one) == by(other)).map(group).collect()
}

fn loki(all: &[Entry], by: fn(&Entry) -> String) -> Export {
    let streams = grouped(all, by, |own| {
        let labels = json!({"namespace": "prod", "pod": own[0].host, "level": own[0].level()});
        json!({"stream": labels, "values": each(own, |e| json!([e.nanos(), e.text]))})
    });
    Lines(vec![json!({"status": "success", "data": {"resultType": "streams", "result": streams}})])
}

fn otlp(batch: &[Entry]) -> Value {
    let resources = grouped(
        batch,
        |e| e.host.clone(),
        |own| {
            let pair = |key: &str, value: &str| json!({"key": key, "value": {"stringValue": value}});
            let records = each(own, |e| json!({"timeUnixNano": e.nanos(), "body": {"stringValue": e.text}}));
            let attributes = [pair("service.name", "mariadb"), pair("host.name", &own[0].host)];
            json!({"resource": {"attributes": attributes}, "scopeLogs": [{"scope": {}, "logRecords": records}]})
        },
    );
    json!({ "resourceLogs": resources })
}

fn hit(e: &Entry) -> Value {
    let source = json!({"@timestamp": e.iso(), "message": e.text, "host": {"name": e.host, "ip": ["::1"]}});
    json!({"_index": e.at("logs-%H.%M"), "_id": e.nanos() + &e.host, "_score": null, "_source": source, "sort": [e.millis()]})
}

fn fluent_bit(e: &Entry) -> Value {
    let pod = json!({"pod_name": e.host, "host": e.worker(), "docker_id": e.container(), "container_name": "mariadb"});
    json!({"date": e.millis() as f64 / 1000.0, "log": e.text, "stream": "stderr", "kubernetes": pod})
}

fn syslog(e: &Entry) -> String {
    format!("{} {} mariadbd[812]: {}", e.at("%b %d %T"), e.host, e.text)
}

pub type Shape = fn(&[Entry]) -> Export;

#[rustfmt::skip]
pub const SHAPES: &[(&str, Shape)] = &[
    ("logcli", |all| text(all, |e| {
        format!("{} {:48} {}", e.at("%FT%TZ"), format!("{{level={:?}, pod={:?}}}", e.level(), e.host), e.text)
    })),
    ("logcli jsonl", |all| Lines(each(all, |e| json!({"labels": {"pod": e.host}, "line": e.text, "timestamp": e.iso()})))),
    ("loki", |all| loki(all, |e| e.host.clone())),
    ("loki, a stream for each level", |all| loki(all, |e| format!("{}{}", e.level(), e.host))),
    ("grafana text", |all| {
        let lines = text(all, |e| format!("{}\t{}\t{}", e.millis(), e.iso(), fluent_bit(e))).written();
        Text(format!("Common labels: {{\"app\":\"db\"}}\nLine limit: 5000\n\n\n{lines}"))
    }),
    ("grafana csv", |all| csv(",", ["labels", "Time", "tsNs", "Line"], all, |e| {
        [json!({"level": e.level(), "pod": e.host}).to_string(), e.at("%F %T"), e.nanos(), e.text]
    })),
    ("grafana json", |all| Lines(vec![each(all, |e| json!({"line": e.text, "timestamp": e.nanos(), "fields": {"pod": e.host}})).into()])),
    ("aws logs tail", |all| text(all, |e| format!("{} {} {}", e.at("%FT%T%.6f+00:00"), e.stream(), e.text))),
    ("filter-log-events text", |all| text(all, |e| {
        format!("EVENTS\t3{}\t{}\t{}\t{}\t{}", e.nanos(), e.millis() + 900, e.host, e.text, e.millis())
    })),
    ("filter-log-events", |all| Pretty(json!({"searchedLogStreams": [], "events": each(all, |e| {
        json!({"logStreamName": e.stream(), "timestamp": e.millis(), "message": e.text, "ingestionTime": e.millis() + 900})
    })}))),
    ("insights", |all| Pretty(json!({"status": "Complete", "results": each(all, |e| {
        let pairs = [("@timestamp", &e.at("%F %T%.3f")), ("@logStream", &e.host), ("@message", &e.text)];
        pairs.iter().map(|(field, value)| json!({"field": field, "value": value})).collect()
    })}))),
    ("gcloud", |all| Pretty(each(all, |e| json!({
        "resource": {"labels": {"pod_name": e.host}}, "severity": e.level(), "textPayload": e.text, "timestamp": e.iso()
    })).into())),
    ("gcloud yaml", |all| text(all, |e| {
        let folded = json!(e.text).to_string().replace("] WSREP", "]\n  WSREP");
        format!("---\nresource:\n  labels:\n    pod_name: {}\ntextPayload: {folded}\ntimestamp: '{}'", e.host, e.iso())
    })),
    ("azure", |all| Pretty(each(all, |e| json!({
        "TimeGenerated": e.iso(), "Computer": e.worker(), "PodName": e.host, "ContainerId": e.container(), "LogMessage": e.text
    })).into())),
    ("azure api", |all| Lines(vec![json!({"tables": [{
        "columns": [{"name": "TimeGenerated"}, {"name": "Computer"}, {"name": "RawData"}],
        "rows": each(all, |e| json!([e.iso(), e.host, e.text])),
    }]})])),
    ("azure csv", |all| csv(",", ["TimeGenerated [UTC]", "Computer", "RawData"], all, |e| [e.at("%m/%d/%Y, %-I:%M:%S%.3f %p"), e.host, e.text])),
    ("_search", |all| Lines(vec![json!({"took": 3, "hits": {"total": {"value": all.len()}, "hits": each(all, hit)}})])),
    ("hits", |all| Lines(each(all, hit))),
    ("kibana", |all| csv(",", ["@timestamp", "host.name", "message"], all, |e| [e.at("%b %d, %Y @ %T%.3f"), e.host, e.text])),
    ("graylog csv", |all| csv(",", ["timestamp", "source", "message"], all, |e| [e.iso(), e.host, e.text])),
    ("graylog", |all| Pretty(json!({"messages": each(all, |e| json!({"index": "graylog_0", "message": {
        "timestamp": e.iso(), "source": e.host, "message": e.text, "gl2_source_node": format!("gl-{}", e.millis() % 2)
    }}))}))),
    ("splunk csv", |all| csv(",", ["_time", "host", "source", "_raw"], all, |e| [e.at("%FT%T%.3f+0000"), e.host, "/e.log".into(), e.text])),
    ("splunk of a relay", |all| Lines(each(all, |e| json!({"preview": false, "result": {"_raw": syslog(e), "_time": e.iso(), "host": "relay"}})))),
    ("datadog", |all| Lines(vec![json!({"data": each(all, |e| {
        let mut tags = ["env:prod".to_owned(), format!("pod_name:{}", e.host)];
        tags.rotate_left(e.text.len() % 2);
        json!({"type": "log", "attributes": {"host": e.worker(), "message": e.text, "tags": tags, "timestamp": e.iso()}})
    })})])),
    ("victorialogs", |all| Lines(each(all, |e| json!({"_time": e.iso(), "_stream": format!("{{host={:?}}}", e.host), "_msg": e.text})))),
    ("otlp", |all| Lines(all.chunks(100).map(otlp).collect())),
    ("otlp, one by one", |all| Lines(all.chunks(1).map(otlp).collect())),
    ("vector", |all| Lines(each(all, |e| json!({"file": "/e.log", "host": e.host, "message": e.text, "timestamp": e.iso()})))),
    ("fluent bit", |all| Lines(each(all, fluent_bit))),
    ("kafka", |all| Lines(each(all, |e| json!({"partition": e.millis() % 3, "ts": e.millis(), "payload": fluent_bit(e).to_string()})))),
    ("journalctl -m", |all| text(all, syslog)),
    ("journalctl -m -o json", |all| Lines(each(all, |e| json!({
        "__REALTIME_TIMESTAMP": e.at("%s%6f"), "_HOSTNAME": e.host, "SYSLOG_IDENTIFIER": "mariadbd", "MESSAGE": e.text
    })))),
    ("arrays", |all| Lines(each(all, |e| json!([e.text, e.millis(), e.host])))),
    ("lists of lines", |all| Pretty(grouped(all, |e| e.host.clone(), |own| json!({"who": own[0].host, "said": each(own, |e| json!(e.text))})).into())),
    ("lines by name", |all| Pretty(grouped(all, |e| e.host.clone(), |own| json!([own[0].host, each(own, |e| json!(e.text))]))
        .iter().map(|pair| (pair[0].as_str().unwrap_or_default(), pair[1].clone())).collect())),
    ("fluent bit's file", |all| text(all, |e| format!("kube.db: [{}, {}]", e.at("%s.%f"), fluent_bit(e)))),
    ("markdown", |all| text(all, |e| format!("| {} | {} | {} |", e.iso(), e.host, e.text))),
    ("time and name", |all| text(all, |e| format!("{} {}: {}", e.iso(), e.host, e.text))),
    ("semicolons", |all| csv(";", ["wer", "was"], all, |e| [e.host, e.text])),
    ("tabs", |all| csv("\t", ["wann", "was", "wer"], all, |e| [e.iso(), e.text, e.host])),
    ("bars", |all| text(all, |e| format!("{}|{}|{}", e.host, e.iso(), e.text))),
    ("logfmt", |all| text(all, |e| format!("ts={} msg={} pod={}", e.iso(), json!(e.text), e.host))),
    ("pdsh", |all| text(all, |e| format!("{}: {}", e.host, e.text))),
    ("grep", |all| text(all, |e| format!("{}/error.log:{}", e.host, e.text))),
];
