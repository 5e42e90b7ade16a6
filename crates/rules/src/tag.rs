//! The tags on which the analysis decides. Any other tag of a rule only names a group for other rules.

use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

/// A property of a rule, a configuration check or a stall rule. Files spell it in kebab case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Tag {
    /// It reports that a server process was killed or died.
    ServerDeath,
    /// It says why a node lost its place in the primary component.
    Departure,
    /// The weights of the members are its cause, and not only a detail.
    QuorumArithmetic,
    /// It reports two primary components at the same time.
    SplitBrain,
    /// It reports automatic restarts by systemd.
    RestartLoop,
    /// Only the resource agent of Pacemaker writes its lines.
    PacemakerAgent,
    /// A backup, a schema change or a batch job causes this stall for as long as it runs.
    RoutineStall,
}

impl Tag {
    /// Returns the tags among the `tags` of a log rule that the analysis knows.
    pub fn among(names: &[String]) -> Vec<Self> {
        names.iter().filter_map(|name| Self::deserialize(StrDeserializer::<Error>::new(name)).ok()).collect()
    }
}
