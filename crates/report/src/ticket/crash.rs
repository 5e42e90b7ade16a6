//! The crash reports of a ticket.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a server has logged about one crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CrashReport {
    pub node: String,
    /// A sentence that names the release and the place of the crash.
    #[serde(default)]
    pub description: String,
    pub input: String,
    /// The number of the first line.
    pub line: u64,
    /// The server's lines without their envelope, separated by line breaks. Other control characters are escaped, and
    /// long lines are truncated.
    pub text: String,
}
