//! Queries about the result of an analysis: the outcome for the exit status, and the status of each diagnosis.

use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_text::node_id::NodeId;

use super::{CheckResult, Diagnosis, Document, Effect, Evidence, InputCoverage, InputSummary, Source, Verdict};

impl InputCoverage {
    /// Returns the outcome for the exit status. Unreadable or incomplete input takes precedence over findings.
    pub fn outcome(self, has_findings: bool) -> ExitOutcome {
        match (self.is_incomplete || !self.has_server_data, has_findings) {
            (true, _) => ExitOutcome::Incomplete,
            (false, true) => ExitOutcome::Findings,
            (false, false) => ExitOutcome::Clean,
        }
    }
}

/// The result of a run, as reported by the exit status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitOutcome {
    /// Nothing was found at or above the requested severity.
    Clean,
    /// There is a finding at or above the requested severity.
    Findings,
    /// Some of the input could not be analyzed.
    Incomplete,
}

impl Document {
    /// Returns the outcome for the exit status. Diagnoses of severity `fail_on` or higher count as findings, even if
    /// hidden. Evidence that could not be used does not hide a failure, but rules out a clean outcome without one.
    pub fn outcome(&self, fail_on: Severity) -> ExitOutcome {
        match self.coverage.outcome(self.worst_severity >= Some(fail_on)) {
            ExitOutcome::Clean if self.coverage.has_unused_evidence && self.verdict != Verdict::Failure => {
                ExitOutcome::Incomplete
            }
            outcome => outcome,
        }
    }

    /// Returns whether the text of an evidence line is in its input. For a certificate, the description of a container or
    /// a state that the model has derived, it is a summary.
    pub fn is_quotation(&self, diagnosis: &Diagnosis, line: &Evidence) -> bool {
        let has_lines = |input: &InputSummary| input.name == line.input && input.has_lines();
        // A view means nothing without its members, and the last line before a death is an ordinary one.
        let is_view = line.text.contains("view(view_id(") || line.text.contains("New COMPONENT:");
        let is_ordinary = is_view || (diagnosis.source == Source::Log && !line.note.is_empty());
        diagnosis.source != Source::Model && !is_ordinary && self.inputs.iter().any(has_lines)
    }

    /// Returns whether the input is only messages without a time, of a node whose name and state they do not show.
    pub fn is_message_without_context(&self) -> bool {
        matches!(&self.now[..], [only] if only.node == UNNAMED_NODE && only.displayed_state() == OperationalState::Unknown)
            && self.end_time().is_none()
    }
}

impl Diagnosis {
    /// Returns the nodes at fault. One event can affect several nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &NodeId> {
        self.node.iter()
    }

    /// Returns true if `galera-rca verify` found that the fault is not present now. Data that it has put at risk stays so.
    pub fn is_refuted(&self) -> bool {
        self.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Refuted)
            && self.effect != Some(Effect::DataAtRisk)
    }

    /// Returns whether the files show that the fault will keep its nodes from starting or joining, and how to repair it.
    pub fn is_obstacle(&self) -> bool {
        self.role == Some(Role::Cause) && self.remedy.iter().any(|remedy| remedy.repair.is_some())
    }

    /// Returns true if all affected nodes have returned to service.
    pub fn is_resolved(&self) -> bool {
        self.in_service_since.is_some()
    }

    /// Returns true if the diagnosis is resolved and separate from the `headline` diagnosis, so that a report needs
    /// only one line for it.
    pub fn is_historical(&self, headline: &Self) -> bool {
        let is_older = self.in_service_since < headline.first_seen || !headline.is_resolved();
        self.rank != headline.rank && self.is_resolved() && is_older
    }
}
