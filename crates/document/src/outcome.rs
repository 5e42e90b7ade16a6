//! Queries about the result of an analysis: the outcome for the exit status, and the status of each diagnosis.

use galera_rca_log::parse::line_prefix::Level;
use galera_rca_rules::schema::Severity;

use super::{CheckResult, Diagnosis, Document, InputCoverage, Verdict};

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

/// The reason why a document has no diagnosis to show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EmptyReason {
    /// No problem was found.
    NoProblems,
    /// The input is not sufficient for a verdict.
    InsufficientInput,
    /// The logs contain errors that no rule recognizes.
    UnknownErrors,
    /// All diagnoses are below the requested severity.
    BelowSeverity,
}

impl Document {
    /// Returns the reason why there is no diagnosis to show. Meaningful only if `diagnoses` is empty.
    pub fn empty_reason(&self) -> EmptyReason {
        match self.verdict {
            Verdict::Healthy => EmptyReason::NoProblems,
            Verdict::Unknown => EmptyReason::InsufficientInput,
            Verdict::Warning if self.has_unknown_errors() => EmptyReason::UnknownErrors,
            Verdict::Warning | Verdict::Failure => EmptyReason::BelowSeverity,
        }
    }

    /// Returns the outcome for the exit status. Diagnoses of severity `fail_on` or higher count as findings, even if
    /// hidden.
    pub fn outcome(&self, fail_on: Severity) -> ExitOutcome {
        self.coverage.outcome(self.worst_severity >= Some(fail_on))
    }

    /// Returns true if the logs contain errors that no rule recognizes.
    pub fn has_unknown_errors(&self) -> bool {
        self.unexplained.iter().any(|message| message.level == Level::Error)
    }
}

impl Diagnosis {
    /// Returns the names of the nodes at fault. One event can affect several nodes.
    pub fn nodes(&self) -> impl Iterator<Item = &str> {
        self.node.iter()
    }

    /// Returns true if `galera-rca verify` found that the fault is not present now.
    pub fn is_refuted(&self) -> bool {
        self.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Refuted)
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
