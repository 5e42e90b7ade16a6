//! Planned work on a cluster, read from `rules/tables/procedures.toml`: new certificates, a new CA, TLS in a running cluster.

use std::sync::OnceLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::document::step::Step;

/// One procedure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Procedure {
    /// What it is called by on the command line.
    pub id: String,
    pub title: String,
    /// When it is the right one.
    pub when: String,
    /// Rules and practices whose diagnosis it mends.
    pub rules: Vec<String>,
    #[serde(rename = "step")]
    pub steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Procedures {
    procedure: Vec<Procedure>,
}

/// All procedures.
pub fn procedures() -> &'static [Procedure] {
    static ALL: OnceLock<Vec<Procedure>> = OnceLock::new();
    let read =
        || toml::from_str::<Procedures>(include_str!("../../rules/tables/procedures.toml")).map(|all| all.procedure);
    // The file is part of the program, and a test reads it.
    ALL.get_or_init(|| read().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::engine::check::practice::practice;
    use crate::rules::load::embedded;

    #[test]
    fn the_procedures_are_right() {
        let all = toml::from_str::<Procedures>(include_str!("../../rules/tables/procedures.toml"))
            .expect("it can be read")
            .procedure;
        let rules: BTreeSet<String> = embedded().expect("rules").into_iter().map(|one| one.rule.id).collect();
        for procedure in &all {
            for rule in &procedure.rules {
                assert!(rules.contains(rule) || practice(rule).is_some(), "{}: there is no rule {rule}", procedure.id);
            }
            for step in &procedure.steps {
                assert!(!step.check.is_empty(), "{}: {} has its check", procedure.id, step.text);
            }
            assert!(procedure.steps.is_sorted_by_key(|step| step.stage), "{}: stages are in order", procedure.id);
        }
    }
}
