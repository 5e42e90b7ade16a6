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
    /// An upgrade or needrestart has stopped a server.
    PackageRestart,
    /// No node served clients.
    ClusterDown,
}

/// The measure against a group of causes.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CauseMeasure {
    /// The ids of the rules and checks to which it applies.
    #[serde(default)]
    pub rules: Vec<String>,
    /// It also applies to all rules and checks in these areas.
    #[serde(default)]
    pub areas: Vec<String>,
    /// Complete sentences in the imperative.
    pub measure: String,
}

impl PreventionTable {
    /// Returns the measure against an effect.
    pub fn against_effect(&self, effect: PreventedEffect) -> Option<&str> {
        self.effect.get(&effect).map(String::as_str)
    }

    /// Returns the measure against the cause that the rule or check with this id and area reports.
    pub fn against_cause(&self, id: &str, area: &str) -> Option<&str> {
        let applies = |entry: &&CauseMeasure| {
            entry.rules.iter().any(|rule| rule == id) || entry.areas.iter().any(|own| own == area)
        };
        self.cause.iter().find(applies).map(|entry| entry.measure.as_str())
    }
}
