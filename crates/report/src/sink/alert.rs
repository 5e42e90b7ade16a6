//! Reads the fields of a queued event that alerts and log records show.

use galera_rca_diagnosis::follow::event::{Change, Resolution};
use galera_rca_rules::schema::Severity;
use serde::Deserialize;

use super::message::SinkMessage;

/// The types of the events that a sink receives.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub(super) enum AlertKind {
    #[default]
    Opened,
    Updated,
    Resolved,
}

/// A part of an `IncidentEvent` after redaction. Any field may be missing, because an earlier version may have queued
/// the event. Values that are only passed on remain strings.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct AlertEvent {
    #[serde(rename = "type")]
    pub kind: AlertKind,
    pub severity: Option<Severity>,
    pub confidence: Option<f64>,
    pub number: u64,
    pub cluster: Option<String>,
    pub title: String,
    effect: String,
    impact: String,
    node: String,
    rule: String,
    category: String,
    cause: String,
    evidence: Vec<EvidenceLine>,
    check: Option<Check>,
    fix: Option<Fix>,
    first_seen: Option<String>,
    diagnosis_id: String,
    pub news: String,
    pub resolution: Option<Resolution>,
    pub change: Option<Change>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct EvidenceLine {
    text: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Check {
    run: String,
    on: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Fix {
    text: String,
    risk: String,
}

impl AlertEvent {
    /// Returns the event of a message, or an empty one if it cannot be read.
    pub(super) fn of(message: &SinkMessage) -> Self {
        serde_json::from_str(&message.event).unwrap_or_default()
    }

    /// Returns the effect of the incident, followed by its title.
    pub(super) fn summary(&self) -> String {
        if self.impact.is_empty() { self.title.clone() } else { format!("{} Cause: {}", self.impact, self.title) }
    }

    /// Returns the details that an on-call engineer needs, as flat pairs of name and value. Empty values are omitted.
    pub(super) fn details(&self) -> Vec<(&'static str, &str)> {
        let (check, fix) = (self.check.as_ref(), self.fix.as_ref());
        let mut details = vec![
            ("effect", self.effect.as_str()),
            ("impact", self.impact.as_str()),
            ("node", self.node.as_str()),
            ("rule", self.rule.as_str()),
            ("category", self.category.as_str()),
            ("description", self.cause.as_str()),
            ("proof", self.evidence.first().map_or("", |line| line.text.as_str())),
            ("check", check.map_or("", |check| check.run.as_str())),
            ("check_on", check.map_or("", |check| check.on.as_str())),
            ("fix", fix.map_or("", |fix| fix.text.as_str())),
            ("fix_risk", fix.map_or("", |fix| fix.risk.as_str())),
            ("first_seen", self.first_seen.as_deref().unwrap_or_default()),
            ("diagnosis_id", self.diagnosis_id.as_str()),
            ("news", self.news.as_str()),
            ("resolution", self.resolution.map_or("", Resolution::as_str)),
        ];
        details.retain(|(_, value)| !value.is_empty());
        details
    }
}
