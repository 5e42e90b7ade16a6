//! The inputs that were recognized as copies, as outdated or as unrelated, and were therefore not analyzed in full.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A file, directory or archive that was left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LeftOutInput {
    /// The path as the user specified it.
    pub name: String,
    pub reason: LeftOutReason,
    /// The input that was used in its place. Absent if there is none, or if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<String>,
}

/// Why an input was left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LeftOutReason {
    /// It is a report of galera-rca.
    OwnReport,
    /// It is the log of a program that is not part of the cluster or its platform.
    OtherProgram,
    /// Other inputs have the same evidence, perhaps in another format or without redaction.
    Copy,
    /// Other inputs show a later state of its nodes. Its log lines are still used if no other input has them.
    Earlier,
}

impl LeftOutInput {
    /// Returns a sentence that names the input and the reason.
    pub fn explanation(&self) -> String {
        let Self { name, reason, other } = self;
        let other = other.as_deref().unwrap_or("the other inputs");
        match reason {
            LeftOutReason::OwnReport => format!("{name} is a report of galera-rca."),
            LeftOutReason::OtherProgram => format!("{name} has no message of a database server."),
            LeftOutReason::Copy => format!("{name} only repeats {other}."),
            LeftOutReason::Earlier => {
                format!("{name} is earlier than {other}, so it does not show the present state of its nodes.")
            }
        }
    }
}
