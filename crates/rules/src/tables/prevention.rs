//! The lasting measures that a post-mortem proposes, from `rules/tables/prevention.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The measures against causes and effects.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PreventionTable {
    /// The measure against each effect, whatever its cause was.
    pub effect: BTreeMap<PreventedEffect, String>,
    /// The measures against causes. The first one that applies is used.
    pub cause: Vec<CauseMeasure>,
}

/// An effect of an incident that has a measure of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PreventedEffect {
    /// `pc.bootstrap` was set beside a running primary component, or on a node that was behind.
    ForcedPrimary,
    /// A node was bootstrapped beside a running primary component, or although it was behind.
    WrongBootstrap,
    /// Data that the cluster lacked was discarded.
    DataLoss,
    /// No node served clients.
    ClusterDown,
}

/// The measure against a group of causes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CauseMeasure {
    /// It applies to the rules and checks whose id contains one of these texts.
    #[serde(default)]
    pub ids: Vec<String>,
    /// It also applies to all rules and checks in these categories.
    #[serde(default)]
    pub categories: Vec<String>,
    /// Complete sentences in the imperative.
    pub measure: String,
}

impl PreventionTable {
    /// Returns the measure against an effect.
    pub fn against_effect(&self, effect: PreventedEffect) -> Option<&str> {
        self.effect.get(&effect).map(String::as_str)
    }

    /// Returns the measure against the cause that the rule or check with this id and category reports.
    pub fn against_cause(&self, id: &str, category: &str) -> Option<&str> {
        let applies = |entry: &&CauseMeasure| {
            entry.ids.iter().any(|part| id.contains(part)) || entry.categories.iter().any(|own| own == category)
        };
        self.cause.iter().find(applies).map(|entry| entry.measure.as_str())
    }
}
