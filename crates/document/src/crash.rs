//! Describes the crash that belongs to a diagnosis.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The latest crash of a diagnosis. A part that the crash report lacks is null or empty.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct CrashSummary {
    pub node: String,
    /// Sentences that name the place and the release, and compare the crash with the others.
    pub description: String,
    /// False if the crash is only the consequence of a fault that has its own fix.
    pub is_unexplained: bool,
    /// The error line just before the crash.
    pub error: Option<String>,
    pub signal: Option<u32>,
    /// The source file and line of the failed assertion.
    pub assertion: Option<String>,
    /// The first frames below the signal handler: a demangled function, or else a binary and an offset.
    pub frames: Vec<String>,
    /// The kind of thread: `applier`, `client`, `replica`, `main` or `background`.
    pub thread: Option<String>,
    /// The product and its version, such as `MariaDB 10.11.19`.
    pub release: Option<String>,
    /// How often the node has crashed in this way.
    pub count: usize,
    /// True if the previous run ended in the same way, and this one did not last.
    pub is_loop: bool,
    /// The other nodes that crashed in the same way at the same time.
    pub other_nodes: Vec<String>,
}
