//! Builds the request body for OpenTelemetry's `POST /v1/logs` in the OTLP JSON encoding. Each event becomes a log
//! record with an event name.

use galera_rca_rules::schema::Severity;
use serde_json::{Value, json};

use super::alert::{AlertEvent, AlertKind};
use super::message::{AlertLabels, SinkMessage};
use crate::labels::severity_name;

const NAME: &str = "galera-rca";
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns an `ExportLogsServiceRequest` for one message. The `user_labels` become resource attributes.
pub fn request_body(message: &SinkMessage, user_labels: &AlertLabels) -> Value {
    let user_attributes = user_labels.iter().map(|(name, value)| attribute(name, value));
    let resource =
        Vec::from_iter(user_attributes.chain([attribute("service.name", NAME), attribute("service.version", VERSION)]));
    json!({ "resourceLogs": [{
        "resource": { "attributes": resource },
        "scopeLogs": [{ "scope": { "name": NAME, "version": VERSION }, "logRecords": [log_record(message)] }],
    }] })
}

fn log_record(message: &SinkMessage) -> Value {
    let event = AlertEvent::of(message);
    let kind: &str = event.kind.into();
    let severity = event.severity.filter(|_| event.kind != AlertKind::Resolved).unwrap_or(Severity::Info);

    let namespaced = |name: &str, value: &str| attribute(&format!("galera_rca.{name}"), value);
    let mut attributes = vec![
        attribute("log.record.uid", &message.event_id),
        attribute("db.system.name", "mariadb"),
        // The type is repeated as an attribute, because older receivers drop `eventName`.
        namespaced("type", kind),
        json!({ "key": "galera_rca.confidence", "value": { "doubleValue": event.confidence } }),
    ];
    attributes.extend(
        message.labels.iter().filter(|(name, _)| *name != "severity").map(|(name, value)| namespaced(name, value)),
    );
    attributes.push(namespaced("severity", event.severity.map_or("", severity_name)));
    attributes.extend(event.details().into_iter().map(|(name, value)| namespaced(name, value)));

    let nanoseconds = format!("{}000000", message.at);
    json!({
        "timeUnixNano": nanoseconds,
        "observedTimeUnixNano": nanoseconds,
        "eventName": format!("galera_rca.alert.{kind}"),
        "severityNumber": severity_number(severity),
        "severityText": severity_name(severity),
        "body": { "stringValue": event.summary() },
        "attributes": attributes,
    })
}

/// Maps a severity to the first number of OpenTelemetry's range FATAL, ERROR, WARN or INFO.
fn severity_number(severity: Severity) -> u8 {
    match severity {
        Severity::Critical => 21,
        Severity::Error => 17,
        Severity::Warning => 13,
        Severity::Info => 9,
    }
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

/// Returns whether a response body reports rejected records. A receiver can do that even with HTTP status 200.
pub fn is_rejected(response: &[u8]) -> bool {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    let count = &response["partialSuccess"]["rejectedLogRecords"];
    count.as_u64().or_else(|| count.as_str()?.parse().ok()).is_some_and(|count| count > 0)
}
