//! The types for stall rules, which diagnose blocked commits that no log reports.
//!
//! An *indicator* is a named set of conditions on the snapshots of a running node. A stall
//! rule combines indicators into a diagnosis. See `docs/reference/rules.md`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::stall_condition::{ConnectionColumn, StallCondition};
use crate::schema::{Alternative, Remedy, Role, Severity, Source, Verify};
use crate::tag::Tag;

/// The name of the indicator that holds when a node's commits are blocked.
pub const COMMITS_BLOCKED_INDICATOR: &str = "hangs";

/// The name of the indicator that holds when enough is known about a node to call it healthy.
pub const SUFFICIENT_DATA_INDICATOR: &str = "seen-enough";

/// The placeholders that the text of a stall rule may use.
pub(crate) const PLACEHOLDERS: [&str; 12] = [
    "node",
    "effect",
    "who",
    "connection",
    "user",
    "statement",
    "table",
    "loss",
    "remaining",
    "others",
    "disk",
    "silence",
];

/// The indicators and stall rules of one file, or of several merged files.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StallRuleSet {
    /// The indicators by name.
    #[serde(rename = "indicator")]
    pub indicators: BTreeMap<String, Indicator>,
    /// The rules, in evaluation order.
    pub stall: Vec<StallRule>,
    /// The ids of built-in rules that the user has disabled.
    pub disabled: Vec<String>,
}

impl StallRuleSet {
    /// Merges another file into this set. Indicators and rules replace those with the same name, new rules are
    /// evaluated first, and disabled rules are removed.
    pub fn merge(&mut self, other: Self) {
        self.indicators.extend(other.indicators);
        for rule in other.stall.into_iter().rev() {
            match self.stall.iter_mut().find(|existing| existing.id == rule.id) {
                Some(existing) => *existing = rule,
                None => self.stall.insert(0, rule),
            }
        }
        self.stall.retain(|rule| !other.disabled.contains(&rule.id));
    }
}

/// A named set of conditions on a node or on its connections.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Indicator {
    pub of: IndicatorTarget,
    /// Conditions that must all hold.
    pub all: Vec<StallCondition>,
    /// At least one of these must also hold, unless the list is empty.
    pub any: Vec<StallCondition>,
    /// If several connections match, the one with the lowest value in this column is chosen. The default is the oldest
    /// connection.
    pub least: Option<ConnectionColumn>,
    /// True if the indicator makes the connection a suspect without proving that it is the cause.
    pub is_suspicion: bool,
    /// True if the indicator is only a precondition, whose lines are not cited as evidence.
    pub is_premise: bool,
    /// The justification for the indicator's thresholds.
    pub reason: String,
}

/// What the conditions of an indicator are evaluated on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum IndicatorTarget {
    #[default]
    Node,
    /// A single connection in the latest sample.
    Connection,
    /// The largest group of connections with the same user and statement, in any sample.
    Crowd,
}

/// A rule for one cause of a stall, or a fallback for a stall whose cause is unknown.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct StallRule {
    pub id: String,
    pub title: String,
    pub category: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<Tag>,
    /// A warning is raised to an error while the affected commits are blocked.
    pub severity: Severity,
    pub role: Role,
    pub confidence: f64,
    /// Who is blocked by this cause.
    pub holds_up: StallScope,
    /// True if the rule is reported even when an earlier rule already explains the stall.
    #[serde(default)]
    pub is_independent: bool,
    #[serde(default)]
    pub blame: StallBlame,
    /// Indicators that must all hold on a node.
    pub when: Vec<StallCondition>,
    /// Indicators that identify the responsible connection. The first one that holds is used.
    #[serde(default)]
    pub connection: Vec<String>,
    /// Additional indicators that are cited as evidence if they hold.
    #[serde(default)]
    pub cites: Vec<StallCondition>,
    /// Log rules and configuration checks that describe the same problem in less detail.
    #[serde(default)]
    pub explains: Vec<String>,
    pub cause: String,
    pub why: String,
    /// The first remedy step as a shell command. It is omitted from the report if one of its values is unknown.
    #[serde(default)]
    pub command: String,
    pub remedy: Vec<Remedy>,
    /// A tempting action that would do harm.
    #[serde(default)]
    pub avoid: String,
    #[serde(default)]
    pub verify: Vec<Verify>,
    #[serde(default)]
    pub alternative: Vec<Alternative>,
    #[serde(default)]
    pub source: Vec<Source>,
    /// Test snapshots by node name. This rule must be their top diagnosis, and must blame the first node.
    pub example: BTreeMap<String, String>,
}

impl StallRule {
    /// Returns its own tags and those of its area.
    pub fn known_tags(&self) -> Vec<Tag> {
        Tag::of_area(&self.category).chain(self.tags.iter().copied()).collect()
    }
}

/// Who is blocked by a stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StallScope {
    Cluster,
    Node,
    /// At most some clients.
    Clients,
}

/// Which nodes a stall rule blames.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StallBlame {
    /// Each node on which the indicators hold.
    #[default]
    #[serde(rename = "self")]
    Own,
    /// Those nodes as a group, never a single one of them.
    Together,
    /// The nodes only show the symptom, and the node at fault is unknown.
    Unknown,
}
