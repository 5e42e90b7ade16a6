//! Tracks the events that a sink has not yet received, and the alerts that are open from its point of view.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use galera_rca_document::id::short_hash;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::message::{SinkMessage, identity_labels, string_at};

/// The fields that a `resolved` event takes from the end of the incident. They quote no log line.
const RESOLUTION_FIELDS: [&str; 17] = [
    "type",
    "event_id",
    "diagnosis_id",
    "at",
    "news",
    "resolution",
    "from",
    "first_seen",
    "last_seen",
    "count",
    "effect",
    "impact",
    "nodes_out",
    "seconds",
    "down_seconds",
    "split_brain",
    "data",
];

/// The outbound queue of one sink.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SinkQueue {
    /// The undelivered events, the oldest first.
    pub waiting: VecDeque<SinkMessage>,
    /// The latest message of each open alert, by alert id.
    pub open: BTreeMap<String, SinkMessage>,
    /// The number of events that were discarded without delivery.
    pub dropped: u64,
}

impl SinkQueue {
    /// Queues a sanitized event at the time `now` (milliseconds since the Unix epoch). The first event of an alert is
    /// always sent as `opened`, and the resolution of an alert that was never opened is ignored.
    pub fn push(&mut self, mut fields: Value, now: i64) {
        let alert = string_at(&fields, "/id").to_owned();
        let previous = self.open.remove(&alert);
        let is_resolved = fields["type"] == "resolved";
        match &previous {
            None if is_resolved => return,
            None => fields["type"] = "opened".into(),
            Some(previous) if is_resolved => fields = resolution_event(previous.fields(), &fields),
            Some(_) => {}
        }
        let message = SinkMessage {
            alert: alert.clone(),
            event_id: string_at(&fields, "/event_id").to_owned(),
            event: fields.to_string(),
            at: now,
            since: previous.as_ref().map_or(now, |previous| previous.since),
            labels: previous.map_or_else(|| identity_labels(&fields), |previous| previous.labels),
        };
        if !is_resolved {
            self.open.insert(alert, message.clone());
        }
        self.waiting.push_back(message);
    }

    /// Queues a withdrawal for each open alert whose id `is_kept` rejects. Returns whether there was one.
    pub fn withdraw_unless(&mut self, is_kept: impl Fn(&str) -> bool, now: i64) -> bool {
        let ids = Vec::from_iter(self.open.keys().filter(|id| !is_kept(id)).cloned());
        for id in &ids {
            let event_id = short_hash(&[id, "withdrawn"]);
            self.push(
                json!({ "type": "resolved", "id": id, "event_id": event_id, "resolution": "withdrawn", "news": "" }),
                now,
            );
        }
        !ids.is_empty()
    }

    /// Discards events until the queue holds at most `max_bytes`. Events that a later one for the same alert supersedes
    /// go first, then the oldest. Returns whether any event was discarded.
    pub fn trim(&mut self, max_bytes: usize) -> bool {
        let dropped_before = self.dropped;
        while self.waiting.iter().map(|message| message.event.len()).sum::<usize>() > max_bytes {
            let mut later_alerts = BTreeSet::new();
            let superseded =
                (0..self.waiting.len()).rev().filter(|at| !later_alerts.insert(&self.waiting[*at].alert)).min();
            self.waiting.remove(superseded.unwrap_or(0));
            self.dropped = self.dropped.saturating_add(1);
        }
        self.dropped > dropped_before
    }
}

/// Builds a resolution event that reuses the texts of the `last` event. Their log lines may be gone by now, so the
/// secrets in them could no longer be recognized and redacted.
fn resolution_event(last: Value, resolution: &Value) -> Value {
    let mut fields = if let Value::Object(fields) = last { fields } else { Default::default() };
    fields.retain(|name, _| !["revises", "change"].contains(&name.as_str()));
    for (name, value) in resolution.as_object().into_iter().flatten() {
        if RESOLUTION_FIELDS.contains(&name.as_str()) {
            fields.insert(name.clone(), value.clone());
        }
    }
    fields.into()
}
