//! The answer to the question whether transactions were lost, with the positions that it is based on.

pub use galera_rca_model::cluster::data_history::DataAnswer;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::history::LogPosition;
use crate::timestamp::ReportTimestamp;
use crate::{Diagnosis, Source};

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
    /// Whether the statement concerns the present state or the latest outage. The first screen shows only these.
    pub is_current: bool,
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

    /// Returns the latest proven or likely loss of transactions in the day before `end`, with its time.
    pub fn recent_loss(&self, end: ReportTimestamp) -> Option<(ReportTimestamp, &DataStatement)> {
        let losses = self
            .statements
            .iter()
            .filter(|statement| statement.is_loss_of_transactions() || statement.scope == DataScope::CachedWriteSets);
        let (at, loss) = losses.filter_map(|loss| Some((loss.evidence.last()?.at?, loss))).max_by_key(|(at, _)| *at)?;
        ((end.instant() - at.instant()).num_days() == 0).then_some((at, loss))
    }

    /// Returns the clause that the headline needs if the latest incident lost data, unless `diagnosis` is about that loss.
    pub fn loss_note(&self, diagnosis: Option<&Diagnosis>) -> Option<&'static str> {
        let loss = self.current().find(|statement| statement.is_loss_of_transactions())?;
        let line = loss.evidence.last()?;
        let note = if loss.answer == DataAnswer::Lost { "transactions were lost" } else { "transactions may be lost" };
        let Some(diagnosis) = diagnosis else { return Some(note) };

        // A doubt about the overwritten data of another node would read as a consequence of this fault.
        let is_elsewhere = !loss.nodes.is_empty() && loss.nodes.iter().all(|node| !diagnosis.node.contains(node));
        let is_unrelated = loss.answer == DataAnswer::MayBeLost
            && is_elsewhere
            && diagnosis.source == Source::Check
            && diagnosis.effect.is_some();
        let is_cited = diagnosis.evidence.iter().any(|cited| cited.input == line.input && cited.line == line.line);
        (!is_cited && !is_unrelated).then_some(note)
    }
}

impl From<DataStatement> for DataReport {
    fn from(statement: DataStatement) -> Self {
        let statement = DataStatement { is_current: true, ..statement };
        Self { answer: statement.answer, statements: vec![statement], positions: Vec::new(), missing_fact: None }
    }
}

impl DataStatement {
    fn is_loss_of_transactions(&self) -> bool {
        matches!(self.answer, DataAnswer::Lost | DataAnswer::MayBeLost) && self.scope != DataScope::LocalChanges
    }

    /// Returns the text, followed by the locations of its evidence.
    pub fn with_evidence(&self) -> String {
        let lines: Vec<String> = self.evidence.iter().map(|line| format!("{}:{}", line.input, line.line)).collect();
        if lines.is_empty() { self.text.clone() } else { format!("{} See {}.", self.text, lines.join(", ")) }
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
