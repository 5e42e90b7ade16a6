//! The headline of a document: the label, the sentence and the next check that every report starts with.

use galera_rca_rules::tables::StartupOutcome;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::node_status::NodeStatus;
use crate::startup::StartupForecast;
use crate::{CheckResult, Diagnosis, DiagnosisCheck, Document, Verdict};

/// The first line of every report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Headline {
    pub label: VerdictLabel,
    /// One sentence without a final period.
    pub text: String,
    /// The rank of the diagnosis whose title is `text`. Absent if the headline is not a diagnosis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<usize>,
    /// The node whose state `text` reports, because no diagnosis explains that state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// The read-only command to run first. Absent if there is none, or if the fix comes next.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_check: Option<CheckRef>,
}

/// The verdict as reports show it. It is more specific than `verdict`: a cleanly stopped server is `stopped`, for
/// example, and not `healthy`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize, JsonSchema)]
#[strum(serialize_all = "UPPERCASE")]
#[serde(rename_all = "kebab-case")]
pub enum VerdictLabel {
    Failure,
    /// All failures are resolved.
    Recovered,
    Warning,
    Healthy,
    /// No failure is active, but a node was shut down cleanly.
    Stopped,
    /// No problem was found, but logs cannot prove that their servers are still running.
    Info,
    #[default]
    Unknown,
    /// `galera-rca verify` has ruled out the diagnoses, and no member is known to be out of service.
    Refuted,
    /// The node will start and join with its option files.
    Ok,
    /// The log or option file is not from a Galera node.
    #[strum(serialize = "NO GALERA")]
    NoGalera,
}

impl VerdictLabel {
    /// Returns the label in capital letters, such as `FAILURE`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Identifies a check command in the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum CheckRef {
    /// The entry at this zero-based index in `verify` of the headline's diagnosis.
    Diagnosis { index: usize },
    /// The command `run` of this node in `now`.
    NodeState { node: NodeId },
}

impl Document {
    /// Returns whether all nodes are Synced, and the headline is only a warning about their configuration.
    pub fn has_only_advice(&self) -> bool {
        self.assessment().is_only_advice(self.headline_diagnosis())
    }

    /// Returns the diagnosis whose title is the headline.
    pub fn headline_diagnosis(&self) -> Option<&Diagnosis> {
        self.diagnosis_with_rank(self.headline.diagnosis?)
    }

    /// Returns the node whose state the headline reports.
    pub fn headline_node(&self) -> Option<&NodeStatus> {
        self.now.iter().find(|status| Some(&status.node) == self.headline.node.as_ref())
    }

    /// Returns the next check of the headline if it confirms the headline's diagnosis.
    pub fn next_check(&self) -> Option<&DiagnosisCheck> {
        let Some(CheckRef::Diagnosis { index }) = self.headline.next_check else { return None };
        self.headline_diagnosis()?.verify.get(index)
    }

    /// Returns the node whose command `run` is the next check of the headline.
    pub fn node_to_check(&self) -> Option<&NodeStatus> {
        let Some(CheckRef::NodeState { node }) = &self.headline.next_check else { return None };
        self.now.iter().find(|status| status.node == *node)
    }
}

impl Diagnosis {
    /// Returns the first read-only check that has not been run. Returns `None` if there is none or the cause is already
    /// certain, so that the remedy comes next.
    pub fn next_check(&self) -> Option<&DiagnosisCheck> {
        self.verify.get(self.next_check_index()?)
    }

    /// Returns the index of [`Self::next_check`] in `verify`.
    pub fn next_check_index(&self) -> Option<usize> {
        let is_confirmed = self.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
        let has_fix_to_paste = self.remedy.first().is_some_and(|remedy| !remedy.paste.is_empty());
        if is_confirmed || has_fix_to_paste {
            return None;
        }
        // The present state of a host says nothing about a fault that is over.
        let can_show_fault = |check: &DiagnosisCheck| !self.is_resolved() || check.spec.source.template.reads_history;
        self.verify.iter().position(|check| check.safe && !check.is_answered() && can_show_fault(check))
    }
}

impl StartupForecast {
    /// Returns the label of the forecast in a document with this verdict.
    pub fn label(&self, verdict: Verdict) -> VerdictLabel {
        match self.outcome {
            StartupOutcome::Joins => VerdictLabel::Ok,
            StartupOutcome::NotGalera => VerdictLabel::NoGalera,
            StartupOutcome::MayNotJoin | StartupOutcome::MayNotStart if verdict != Verdict::Failure => {
                VerdictLabel::Warning
            }
            _ => VerdictLabel::Failure,
        }
    }
}
