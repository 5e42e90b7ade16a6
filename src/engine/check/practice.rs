//! Practices as data: what is wrong, why it matters, and the line that mends it.

use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

use crate::rules::schema::{Risk, Severity, Source, Verify};

/// One practice. `{name}` in its texts is filled from the values of a finding.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Practice {
    /// Becomes `rule` in the document. Where a rule finds the same cause in a log, it is the id of that rule.
    pub id: String,
    pub title: String,
    /// An area of the rules, such as `tls` or `config`.
    pub category: String,
    pub severity: Severity,
    /// 0 to 1. What stands in a file is certain; what follows from it may not be.
    #[serde(default = "nearly_certain")]
    pub confidence: f64,
    pub cause: String,
    pub why: String,
    pub impact: String,
    /// What to do, as a sentence.
    pub step: String,
    /// What that step can cost.
    pub risk: Risk,
    /// The line to paste into an option file.
    #[serde(default)]
    pub fix: String,
    /// The line to paste into a shell, where that is what mends it. Values stand in it as quoted words.
    #[serde(default)]
    pub command: String,
    #[serde(default)]
    pub verify: Vec<Verify>,
    #[serde(default, rename = "source")]
    pub sources: Vec<Source>,
    /// It follows from something else: where a log tells a failure of the node, it belongs to that.
    #[serde(default)]
    pub is_symptom: bool,
    /// Rules whose diagnosis from a log this finding explains.
    #[serde(default)]
    pub explains: Vec<String>,
}

fn nearly_certain() -> f64 {
    0.95
}

#[derive(Deserialize)]
struct File {
    practice: Vec<Practice>,
}

/// The files with the practices, one per topic.
const FILES: [(&str, &str); 8] = [
    ("server.toml", include_str!("../../rules/tables/practices/server.toml")),
    ("address.toml", include_str!("../../rules/tables/practices/address.toml")),
    ("provider.toml", include_str!("../../rules/tables/practices/provider.toml")),
    ("tls.toml", include_str!("../../rules/tables/practices/tls.toml")),
    ("transfer.toml", include_str!("../../rules/tables/practices/transfer.toml")),
    ("cluster.toml", include_str!("../../rules/tables/practices/cluster.toml")),
    ("status.toml", include_str!("../../rules/tables/practices/status.toml")),
    ("certificates.toml", include_str!("../../rules/tables/practices/certificates.toml")),
];

/// All practices.
pub fn practices() -> &'static [Practice] {
    static ALL: OnceLock<Vec<Practice>> = OnceLock::new();
    // The files are part of the program, and a test reads each.
    ALL.get_or_init(|| {
        FILES.iter().filter_map(|(_, text)| toml::from_str::<File>(text).ok()).flat_map(|file| file.practice).collect()
    })
}

/// The practice with this id.
pub fn practice(id: &str) -> Option<&'static Practice> {
    practices().iter().find(|practice| practice.id == id)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn is_rule(id: &str) -> bool {
        let areas = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/rules")).expect("the rules");
        areas.flatten().any(|area| area.path().join(format!("{id}.toml")).is_file())
    }

    #[test]
    fn the_practices_are_right() {
        let mut ids = BTreeSet::new();
        for (name, text) in FILES {
            let file = toml::from_str::<File>(text).unwrap_or_else(|error| panic!("{name}: {error}"));
            for one in file.practice {
                assert!(ids.insert(one.id.clone()), "{} is there twice", one.id);
                assert!(!one.sources.is_empty(), "{} names its source", one.id);
                let unknown = one.explains.iter().find(|id| !is_rule(id));
                assert!(unknown.is_none(), "{} explains {unknown:?}, which is no rule", one.id);
            }
        }
    }
}
