//! What one source says about its finding, before it becomes part of a diagnosis.

use galera_rca_document::crash::CrashSummary;
use galera_rca_document::data::DataStatement;
use galera_rca_document::incident::KeyEvent;
use galera_rca_document::stall::{BlockingConnection, StallDetails};
use galera_rca_document::{AlternativeCause, DiagnosisCheck, Evidence, RemedyStep};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::Maturity;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

/// Limits the evidence lines of one diagnosis, to keep it readable.
pub(crate) const MAX_EVIDENCE_LINES: usize = 16;

/// What one source says about its finding. Most fields are described at those of the same name in
/// [`galera_rca_document::Diagnosis`].
pub(crate) struct Description {
    pub title: String,
    pub category: String,
    pub tags: Vec<Tag>,
    pub cause: CauseText,
    pub observer: Option<NodeId>,
    pub why: String,
    pub impact: String,
    pub evidence: Vec<Evidence>,
    pub alternatives: Vec<AlternativeCause>,
    pub verify: Vec<DiagnosisCheck>,
    pub remedy: Vec<RemedyStep>,
    pub references: Vec<String>,
    pub maturity: Option<Maturity>,
    pub connection: Option<BlockingConnection>,
    pub stall: Option<StallDetails>,
    pub crash: Option<Box<CrashSummary>>,
    pub release_advice: Option<String>,
    /// The platform that the node at fault runs on.
    pub platform: Platform,
    /// How the nodes came to differ, if the finding is an inconsistency whose origin is known.
    pub origin: Option<InconsistencyOrigin>,
}

/// What made the nodes differ, for the chain and the answer about the data.
#[derive(Clone, Debug, Default)]
pub(crate) struct InconsistencyOrigin {
    /// The events with which the chain begins. Each is the cause of the next, and the last one that of a vote.
    pub events: Vec<KeyEvent>,
    /// What is at risk, if the positions of the nodes cannot show that.
    pub data: Option<DataStatement>,
}

/// The sentences that state a cause.
#[derive(Clone, Default)]
pub(crate) struct CauseText {
    pub statement: String,
    /// The arithmetic of a loss of quorum, which follows the statement. CAUSE has it only where the weights matter.
    pub quorum_reason: Option<String>,
    /// The sentences that follow both.
    pub remarks: Vec<String>,
}

impl From<String> for CauseText {
    fn from(statement: String) -> Self {
        Self { statement, ..Self::default() }
    }
}

impl CauseText {
    /// Returns all sentences.
    pub(crate) fn complete(&self) -> String {
        self.join(self.quorum_reason.as_ref())
    }

    /// Returns the sentences without the arithmetic of a loss of quorum.
    pub(crate) fn without_quorum_reason(&self) -> String {
        self.join(None)
    }

    fn join(&self, quorum_reason: Option<&String>) -> String {
        let sentences = [&self.statement].into_iter().chain(quorum_reason).chain(&self.remarks);
        Vec::from_iter(sentences.map(String::as_str)).join(" ")
    }

    /// Makes `reason` the arithmetic of a loss of quorum, after the present sentences.
    pub(crate) fn add_quorum_reason(&mut self, reason: String) {
        *self = Self { quorum_reason: Some(reason), ..self.complete().into() };
    }
}
