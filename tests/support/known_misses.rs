//! Reads a list of accepted misses with their reasons. No update of the snapshots changes such a list.

use std::collections::BTreeSet;
use std::fs;

use serde::Deserialize;

use super::incidents::describe_failures;
use super::repo_root;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct KnownMisses {
    known: Vec<MissesWithReason>,
    #[serde(skip)]
    path: &'static str,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct MissesWithReason {
    reason: String,
    misses: Vec<String>,
}

impl KnownMisses {
    /// Reads the file at `path` in the repository. Panics if a group has no reason.
    pub(crate) fn read(path: &'static str) -> Self {
        let text = fs::read_to_string(repo_root().join(path)).expect("the list");
        let list: Self = toml::from_str(&text).unwrap_or_else(|error| panic!("{path}: {error}"));
        assert!(list.known.iter().all(|group| !group.reason.is_empty()), "{path}: each known miss needs a reason");
        Self { path, ..list }
    }

    pub(crate) fn retain(&mut self, is_kept: impl Fn(&str) -> bool) {
        for group in &mut self.known {
            group.misses.retain(|miss| is_kept(miss));
        }
    }

    /// Panics if one of the `actual` misses is not listed, or a listed one no longer occurs.
    pub(crate) fn assert_exactly<'a>(&self, actual: impl IntoIterator<Item = &'a String>) {
        let known = BTreeSet::from_iter(self.known.iter().flat_map(|group| &group.misses));
        let actual = BTreeSet::from_iter(actual);
        let mut failures = Vec::from_iter(actual.difference(&known).map(|miss| format!("new miss: {miss}")));
        failures.extend(known.difference(&actual).map(|miss| format!("remove from {}: {miss}", self.path)));
        assert!(failures.is_empty(), "{}", describe_failures(&failures));
    }

    /// Lists each reason with its misses.
    pub(crate) fn describe(&self) -> String {
        String::from_iter(
            self.known.iter().map(|group| format!("\n{}\n  {}\n", group.reason, group.misses.join("\n  "))),
        )
    }
}
