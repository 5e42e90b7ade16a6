//! The types for `rules/releases/*.toml`, which describe what changes in each server release series. `docs/reference/rules.md`
//! explains the format.

use std::collections::BTreeMap;

use galera_rca_log::parse::version::Series;
use serde::Deserialize;

use super::step::RunbookStep;

/// The changes that affect an upgrade to or past one release series.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    pub series: Series,
    /// The older series from which an upgrade to this one has been tested.
    #[serde(default)]
    pub tried_from: Vec<Series>,
    /// The older series from which an upgrade is known only from the vendor's documentation.
    #[serde(default)]
    pub read_from: Vec<Series>,
    #[serde(default, rename = "change")]
    pub changes: Vec<UpgradeObstacle>,
    /// The steps that this series adds to the `rolling-upgrade` procedure.
    #[serde(default, rename = "step")]
    pub steps: Vec<RunbookStep>,
}

impl Release {
    /// Returns the newest series from which an upgrade to this one is described, or `None` if this series is not
    /// supported as an upgrade target.
    pub fn newest_origin(&self) -> Option<Series> {
        self.tried_from.iter().chain(&self.read_from).copied().max()
    }
}

/// A change that affects only nodes with certain settings. The conditions use the `where` syntax of rules, and apply to
/// server variables and provider options.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UpgradeObstacle {
    /// The id of the configuration check that reports the change.
    pub check: String,
    /// If set, the change applies only to upgrades to this series or a later one.
    pub to: Option<Series>,
    /// If set, the change applies only to upgrades from an older series than this, which may be one of another product.
    pub from_before: Option<Series>,
    /// Conditions that must all hold on the old server.
    #[serde(default, rename = "where")]
    pub before: BTreeMap<String, String>,
    /// Conditions of which none may hold on the new server.
    #[serde(default)]
    pub unless: BTreeMap<String, String>,
}
