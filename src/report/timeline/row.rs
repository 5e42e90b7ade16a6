//! One row of the timeline.

use schemars::JsonSchema;
use serde::Serialize;

use crate::document::moment::Moment;
use crate::log::parse::vocabulary::MemberState;
use crate::log::words::words;

words! {
    /// What a row is about.
    pub enum RowKind {
        Process = "process",
        State = "state",
        View = "view",
        Transfer = "transfer",
        Vote = "vote",
        Link = "link",
        Flow = "flow",
        Diagnosis = "diagnosis",
    }
}

words! {
    /// A node's state: as its log writes it, or before and after the time in which it writes one.
    pub enum Phase {
        Starting = "STARTING",
        Down = "DOWN",
        _ => Logged(MemberState),
    }
}

/// One thing that happened on one node.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Row {
    /// Corrected time, without zone; never earlier than that of the row before.
    pub at: Option<Moment>,
    /// The time as the log prints it.
    pub printed: Option<Moment>,
    pub node: String,
    /// `process`, `state`, `view`, `transfer`, `vote`, `link`, `flow` or `diagnosis`.
    pub kind: RowKind,
    pub text: String,
    /// The donor of a transfer, where the log names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The joiner of a transfer, where the log names it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// The other nodes whose logs have this moment too.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub confirmed_by: Vec<String>,
    /// The node's state after this row, as the log writes it: `SYNCED`, `DONOR/DESYNCED`, `DOWN`…
    pub state: Option<Phase>,
    /// How often it happened in a row.
    pub count: u64,
    /// Corrected time of the last of several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<Moment>,
    pub input: String,
    pub line: u64,
}

impl Row {
    pub(super) fn says_the_same(&self, other: &Self) -> bool {
        (self.kind, &self.text, &self.from, &self.to) == (other.kind, &other.text, &other.from, &other.to)
    }

    pub(super) fn repeat(&mut self, again: Self) {
        self.count += again.count;
        self.last = again.last.or(again.at).or(self.last.take());
        for name in again.confirmed_by {
            if let Err(place) = self.confirmed_by.binary_search(&name) {
                self.confirmed_by.insert(place, name);
            }
        }
    }
}
