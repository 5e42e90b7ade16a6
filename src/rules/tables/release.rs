//! What changes with a series of the server: the shape of `rules/releases/*.toml`, which `docs/rules.md` explains.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::Deserialize;

use super::step::Step;

/// A series of the server, such as 10.11; ordered by age.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub struct Series(u16, u16);

impl FromStr for Series {
    type Err = String;

    /// Reads it from the beginning of a version, such as `10.11.18-MariaDB`.
    fn from_str(text: &str) -> Result<Self, String> {
        match text.split('.').take(2).map(str::parse).collect::<Vec<_>>()[..] {
            [Ok(major), Ok(minor)] => Ok(Self(major, minor)),
            _ => Err("a series is written like 11.8".to_owned()),
        }
    }
}

impl TryFrom<String> for Series {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl fmt::Display for Series {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}.{}", self.0, self.1)
    }
}

/// What an upgrade meets that reaches or passes one series.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    pub series: Series,
    /// Older series from which an upgrade to this one was run. Without any, too little is known of it to be a target.
    #[serde(default)]
    pub tried_from: Vec<Series>,
    /// Options with which it does not start, each with a sentence on what has taken its place, or none.
    #[serde(default)]
    pub refused: BTreeMap<String, String>,
    /// Options that it takes, and that do nothing.
    #[serde(default)]
    pub ignored: Vec<String>,
    #[serde(default, rename = "change")]
    pub changes: Vec<Obstacle>,
    /// What it adds to the procedure `rolling-upgrade`.
    #[serde(default, rename = "step")]
    pub steps: Vec<Step>,
}

/// A change that concerns some nodes. Conditions are those of `where` in rules, on variables and keys of the provider.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Obstacle {
    /// The practice that tells it.
    pub practice: String,
    /// Only in an upgrade to this series or a later one.
    pub to: Option<Series>,
    /// All of these hold on the old server.
    #[serde(default, rename = "where")]
    pub before: BTreeMap<String, String>,
    /// None of these holds on the new one.
    #[serde(default)]
    pub unless: BTreeMap<String, String>,
}
