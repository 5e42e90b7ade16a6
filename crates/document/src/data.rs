//! The answer to the question whether transactions were lost, with the positions that it is based on.

pub use galera_rca_model::cluster::data_history::DataAnswer;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::history::LogPosition;
use crate::incident::Incident;
use crate::timestamp::ReportTimestamp;

/// Whether data was lost or is at risk.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataReport {
    /// The most urgent answer among the statements.
    pub answer: DataAnswer,
    /// One statement for each risk or loss, current ones first. If there is none, a single statement either proves that
    /// nothing was lost or names the evidence that would decide.
    pub statements: Vec<DataStatement>,
    /// The position of each node's data at the end of the evidence, sorted by node name.
    pub positions: Vec<DataPosition>,
    /// The most important fact without which a loss cannot be ruled out, such as `the last seqno of db3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missing_fact: Option<String>,
}

/// The state of the data in the incident of the headline, which every format shows as DATA.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataSummary {
    /// The answer for that incident and for the present. Unlike `data.answer`, it leaves out the losses of other incidents.
    pub answer: DataAnswer,
    /// The paragraphs of DATA. Empty if the reader need not know about the data.
    pub remarks: Vec<DataRemark>,
}

/// One paragraph of DATA.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataRemark {
    pub text: String,
    /// False if it only confirms that all is well, so that a full screen may leave it out.
    pub is_essential: bool,
}

/// One finding about lost or diverged data.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataStatement {
    pub answer: DataAnswer,
    /// The nodes whose data it is about. Empty if it is about the whole cluster.
    pub nodes: Vec<NodeId>,
    /// Complete sentences that begin with the answer, such as "Data was lost: db1 had reached seqno 48 when …".
    pub text: String,
    /// The lines that show the bootstrap and the loss, in that order.
    pub evidence: Vec<LogPosition>,
    /// Whether the statement concerns the present state or the latest outage.
    pub is_current: bool,
    /// For a loss, the time at which it showed. Absent for a statement about the present.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub noticed_at: Option<ReportTimestamp>,
    #[serde(default)]
    pub scope: DataScope,
}

/// The changes that a statement about the data concerns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DataScope {
    /// Any transactions of the cluster.
    #[default]
    Transactions,
    /// They include the last commits before a crash of all members.
    LastCommits,
    /// Write-sets that only a gcache has kept in such a crash. The unknown settings decide whether they were acknowledged.
    CachedWriteSets,
    /// Only the changes that a node has made outside replication.
    LocalChanges,
}

/// The position of one node's data.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct DataPosition {
    pub node: NodeId,
    /// The state UUID.
    pub uuid: String,
    /// The highest seqno that the node is known to have. Null if none is known.
    pub seqno: Option<i64>,
    /// False if the seqno is only a lower bound, because the server runs or was killed.
    pub is_exact: bool,
    /// The last log line that shows the position. Null if it comes from a state file alone.
    pub proof: Option<LogPosition>,
}

impl DataReport {
    /// Iterates over the statements about the present state or the latest outage, most urgent first.
    pub fn current(&self) -> impl Iterator<Item = &DataStatement> {
        self.statements.iter().filter(|statement| statement.is_current)
    }

    /// Returns the statements about the present state and about `incident`, most urgent first.
    pub fn about<'a>(&'a self, incident: Option<&'a Incident>) -> Vec<&'a DataStatement> {
        let is_own = |at: ReportTimestamp| incident.is_some_and(|incident| incident.includes(at));
        let statements = Vec::from_iter(self.current().filter(|statement| statement.noticed_at.is_none_or(is_own)));

        // A loss stays part of its incident, although further nodes have failed since.
        let is_harmful = |statement: &&DataStatement| statement.answer < DataAnswer::Unknown;
        match incident.and_then(|incident| incident.data.as_ref()).filter(is_harmful) {
            Some(loss) if !statements.iter().any(is_harmful) => vec![loss],
            _ => statements,
        }
    }
}

/// Returns the words with which a statement begins.
pub fn label_of(answer: DataAnswer) -> &'static str {
    match answer {
        DataAnswer::AboutToBeLost => "Data is about to be lost",
        DataAnswer::MayDiffer => "Data may differ",
        DataAnswer::Lost => "Data was lost",
        DataAnswer::MayBeLost => "Data may have been lost",
        DataAnswer::Unknown => "Unknown",
        DataAnswer::NoneLost => "None lost",
    }
}

impl From<DataStatement> for DataReport {
    fn from(statement: DataStatement) -> Self {
        let statement = DataStatement { is_current: true, ..statement };
        Self { answer: statement.answer, statements: vec![statement], positions: Vec::new(), missing_fact: None }
    }
}

impl DataStatement {
    /// Creates a statement about the present state that cites no line. `text` must be escaped.
    pub fn current(answer: DataAnswer, nodes: Vec<NodeId>, text: String) -> Self {
        let scope = DataScope::Transactions;
        Self { answer, nodes, text, evidence: Vec::new(), is_current: true, noticed_at: None, scope }
    }

    /// Returns whether transactions of the cluster were, or may have been, discarded.
    pub fn is_loss_of_transactions(&self) -> bool {
        matches!(self.answer, DataAnswer::Lost | DataAnswer::MayBeLost) && self.scope != DataScope::LocalChanges
    }

    /// Returns the sentences without the answer with which `text` begins.
    pub fn reason(&self) -> String {
        let reason = self.text.strip_prefix(label_of(self.answer)).and_then(|rest| rest.strip_prefix(": "));
        reason.map_or_else(|| self.text.clone(), |reason| format!("The basis for DATA: {reason}"))
    }

    /// Returns the sentence that cites its evidence, or `None` if it has none.
    pub fn citation(&self) -> Option<String> {
        let lines = Vec::from_iter(self.evidence.iter().map(|line| format!("{}:{}", line.input, line.line)));
        (!lines.is_empty()).then(|| format!("See {}.", lines.join(", ")))
    }
}

impl DataPosition {
    /// Formats the position as `db1: 48`, with `or later` after a lower bound.
    pub fn brief(&self) -> String {
        match (self.seqno, self.is_exact) {
            (None, _) => format!("{}: unknown", self.node),
            (Some(seqno), true) => format!("{}: {seqno}", self.node),
            (Some(seqno), false) => format!("{}: {seqno} or later", self.node),
        }
    }

    /// Formats the position as `db1: UUID:48 (db1.log:335)`, with `or later` after a lower bound.
    pub fn summary(&self) -> String {
        let seqno = match (self.seqno, self.is_exact) {
            (None, _) => ", seqno unknown".to_owned(),
            (Some(seqno), true) => format!(":{seqno}"),
            (Some(seqno), false) => format!(":{seqno} or later"),
        };
        let proof = self.proof.as_ref().map(|proof| format!(" ({}:{})", proof.input, proof.line)).unwrap_or_default();
        format!("{}: {}{seqno}{proof}", self.node, self.uuid)
    }
}
