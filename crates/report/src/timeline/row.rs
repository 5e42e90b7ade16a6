//! Defines the rows of the timeline.

use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::keyword_enum;
use galera_rca_model::state::OperationalState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

keyword_enum! {
    /// The category of a timeline row.
    pub enum RowKind {
        Process,
        State,
        View,
        Transfer,
        Vote,
        Link,
        Flow,
        Diagnosis,
        /// Something has changed on the host.
        Change,
    }
}

/// What a row shows of a state transfer, which decides how its arrow is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TransferPhase {
    Requested,
    /// Data is being sent, or has been.
    #[default]
    Sending,
    Failed,
}

/// One event on one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TimelineRow {
    /// The time on the common clock, without a time zone. It is never earlier than that of the previous row.
    pub at: Option<ReportTimestamp>,
    /// The time as it appears in the log.
    pub printed: Option<ReportTimestamp>,
    pub node: String,
    /// `process`, `state`, `view`, `transfer`, `vote`, `link`, `flow`, `diagnosis` or `change`.
    pub kind: RowKind,
    pub text: String,
    /// The donor of a state transfer, if the log names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The joiner of a state transfer, if the log names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Meaningful only if `from` and `to` are present. Not serialized.
    #[serde(skip)]
    pub phase: TransferPhase,
    /// The other nodes that also logged this event.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub confirmed_by: Vec<String>,
    /// The node's state after this event, such as `synced`, `donor` or `killed`.
    pub state: Option<OperationalState>,
    /// The number of consecutive occurrences.
    pub count: u64,
    /// The time of the last occurrence on the common clock, if there are several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<ReportTimestamp>,
    pub input: String,
    pub line: u64,
}

impl TimelineRow {
    pub(super) fn is_same_event(&self, other: &Self) -> bool {
        (self.kind, &self.text, &self.from, &self.to) == (other.kind, &other.text, &other.from, &other.to)
    }

    /// Merges a later occurrence of the same event into this row.
    pub(super) fn add_repetition(&mut self, repetition: Self) {
        self.count += repetition.count;
        self.last = repetition.last.or(repetition.at).or(self.last.take());
        for name in repetition.confirmed_by {
            if let Err(index) = self.confirmed_by.binary_search(&name) {
                self.confirmed_by.insert(index, name);
            }
        }
    }
}
