//! What all failures of one area have in common on the way out, read from `rules/tables/paths.toml`.

use std::sync::OnceLock;

use serde::Deserialize;

use crate::document::Diagnosis;
use crate::document::step::{Stage, Step};
use crate::rules::schema::Risk;

/// The common steps of some areas.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Path {
    /// Areas of rules; the path without any is for all others.
    #[serde(default)]
    areas: Vec<String>,
    /// The failure itself has put nodes out of the cluster.
    #[serde(default)]
    pub always_rejoin: bool,
    #[serde(default)]
    pub isolate: Vec<Common>,
    #[serde(default)]
    pub rejoin: Vec<Common>,
    #[serde(default)]
    pub verify: Vec<Common>,
}

/// A common step; `{node}` and `{size}` are filled in.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Common {
    text: String,
    /// Empty means the node of the diagnosis.
    #[serde(default)]
    on: String,
    #[serde(default)]
    run: Vec<String>,
    #[serde(default)]
    check: String,
    risk: Risk,
}

#[derive(Deserialize)]
struct Paths {
    path: Vec<Path>,
}

impl Common {
    pub(super) fn of(&self, stage: Stage, diagnosis: &Diagnosis, size: usize) -> Step {
        let size = if size > 1 { size.to_string() } else { "the number of your nodes".to_owned() };
        let fill = |text: &String| text.replace("{node}", &diagnosis.node).replace("{size}", &size);
        Step {
            stage,
            text: fill(&self.text),
            on: if self.on.is_empty() { diagnosis.node.clone() } else { self.on.clone() },
            run: self.run.clone(),
            check: fill(&self.check),
            risk: self.risk,
        }
    }
}

fn paths() -> &'static [Path] {
    static PATHS: OnceLock<Vec<Path>> = OnceLock::new();
    // The file is part of the program, and a test reads it.
    PATHS.get_or_init(|| {
        toml::from_str::<Paths>(include_str!("../../rules/tables/paths.toml")).map(|all| all.path).unwrap_or_default()
    })
}

/// The path of an area.
pub(super) fn path_of(area: &str) -> Path {
    let own = paths().iter().find(|path| path.areas.iter().any(|one| one == area));
    own.or_else(|| paths().iter().find(|path| path.areas.is_empty())).cloned().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_paths_are_right() {
        let all = toml::from_str::<Paths>(include_str!("../../rules/tables/paths.toml")).expect("it can be read").path;
        assert_eq!(all.iter().filter(|path| path.areas.is_empty()).count(), 1, "one for all other areas");
        for path in &all {
            assert!(!path.verify.is_empty(), "{:?} ends with a look at the whole", path.areas);
            let steps = path.isolate.iter().chain(&path.rejoin).chain(&path.verify);
            for step in steps {
                assert!(!step.check.is_empty(), "{} has its check", step.text);
            }
        }
    }
}
