//! Defines the report for a support ticket: the `Document`, the lines around its evidence, the checksums of the logs
//! and the runbooks.
//!
//! A [`Ticket`] is plain data that can be serialized and read back. Redaction is applied to this data and not to the
//! rendered output.

pub mod crash;
pub mod excerpt;
pub mod print;
pub mod settings;

use crash::CrashReport;
use excerpt::Excerpt;
use galera_rca_document::Document;
use galera_rca_plan::Plan;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use settings::NodeSettings;

/// An analysis result with everything that a reader without access to the logs needs. In JSON, the document's fields
/// are at the top level.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Ticket {
    #[serde(flatten)]
    pub document: Document,
    /// The versions and the main settings of each node.
    #[serde(default)]
    pub settings: Vec<NodeSettings>,
    /// The last and the first crash of each node, up to four in total.
    #[serde(default)]
    pub crashes: Vec<CrashReport>,
    /// The size and checksum of each log file. Standard input has no entry.
    pub files: Vec<StoredFile>,
    /// The lines around the evidence, ordered by input and line number.
    pub excerpts: Vec<Excerpt>,
    /// The recovery plan for the cluster. The list is empty if there is nothing to repair.
    pub runbooks: Vec<Plan>,
    pub redaction: RedactionSummary,
}

impl Ticket {
    /// Returns the ticket as JSON.
    ///
    /// This function and [`Self::from_json`] are not generic, so that the large conversions are compiled once, and not in
    /// the crates that are optimized for speed.
    ///
    /// # Errors
    /// A value has no form in JSON.
    pub fn to_json(&self) -> serde_json::Result<serde_json::Value> {
        serde_json::to_value(self)
    }

    /// Reads what [`Self::to_json`] returns.
    ///
    /// # Errors
    /// `json` is not a ticket.
    pub fn from_json(json: serde_json::Value) -> serde_json::Result<Self> {
        serde_json::from_value(json)
    }

    /// Creates an unredacted ticket.
    pub fn new(document: Document, files: Vec<StoredFile>, excerpts: Vec<Excerpt>) -> Self {
        let runbooks = Vec::from_iter(document.plan.clone());
        Self {
            runbooks,
            document,
            files,
            excerpts,
            settings: Vec::new(),
            crashes: Vec::new(),
            redaction: RedactionSummary::default(),
        }
    }
}

/// The name, size and checksum that identify a log file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StoredFile {
    /// The same name as in `inputs`.
    pub name: String,
    /// The size on disk, before any decompression.
    pub bytes: u64,
    pub sha256: String,
}

/// Whether and how names, addresses and SQL statements were redacted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RedactionSummary {
    /// Whether the ticket was redacted. If not, all values appear as they were logged.
    pub done: bool,
    /// The number of distinct values of each kind that were replaced.
    pub replaced: Vec<ReplacementCount>,
}

/// The number of redacted values of one kind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReplacementCount {
    /// The kind of value, such as `IP addresses` or `node names`.
    pub what: String,
    pub values: usize,
}
