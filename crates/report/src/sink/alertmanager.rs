//! Builds the request body for Alertmanager's `POST /api/v2/alerts`.

use chrono::{DateTime, SecondsFormat};
use serde_json::{Value, json};

use super::alert::{AlertEvent, AlertKind};
use super::message::{AlertLabels, SinkMessage};

/// Interval at which open alerts are sent again, as Prometheus does, because Alertmanager keeps alerts only in memory.
pub const RESEND_INTERVAL_SECS: u64 = 60;

/// Time after which an alert expires unless it is sent again.
const ALERT_LIFETIME_MS: i64 = 4 * 1000 * RESEND_INTERVAL_SECS as i64;

/// Returns the JSON array of alerts for `messages`, with `user_labels` added to each. `now` is the sending time in
/// milliseconds since the Unix epoch.
pub fn request_body(messages: &[&SinkMessage], user_labels: &AlertLabels, now: i64) -> Value {
    messages.iter().map(|message| alert(message, user_labels, now)).collect()
}

/// Returns the alert for one message. Alertmanager identifies an alert by its labels, so everything that can change is an
/// annotation.
fn alert(message: &SinkMessage, user_labels: &AlertLabels, now: i64) -> Value {
    let event = AlertEvent::of(message);
    let mut labels = message.labels.clone();
    labels.insert("alertname".to_owned(), "GaleraIncident".to_owned());
    labels.extend(user_labels.clone());
    let (summary, confidence) = (event.summary(), json!(event.confidence).to_string());
    let annotations: Value =
        event.details().into_iter().chain([("summary", &*summary), ("confidence", &confidence)]).collect();
    let end = if event.kind == AlertKind::Resolved { message.at } else { now + ALERT_LIFETIME_MS };
    // Alertmanager rejects an alert that ends before it starts, which can happen when the clock is set back.
    let (start, end) = (format_rfc3339(message.since.min(end)), format_rfc3339(end));
    json!({ "labels": labels, "annotations": annotations, "startsAt": start, "endsAt": end })
}

fn format_rfc3339(milliseconds: i64) -> String {
    DateTime::from_timestamp_millis(milliseconds).unwrap_or_default().to_rfc3339_opts(SecondsFormat::Millis, true)
}
