//! Names severities, risks, verdicts and the node at fault, in the same words for every format.

use galera_rca_document::node_id::NodeList;
use galera_rca_document::{Diagnosis, EvidenceRole, Verdict};
use galera_rca_rules::schema::{Risk, Severity};

use crate::sections::DiagnosisLabel;

/// Describes where to run a step, such as "the donor" for `donor`. Node names are returned unchanged.
pub(crate) fn describe_location(on: &str) -> String {
    match on {
        "donor" | "joiner" | "peer" => format!("the {on}"),
        "every" => "every node".to_owned(),
        "client" => "any client".to_owned(),
        _ => on.to_owned(),
    }
}

/// Returns the lower-case name of a severity, which is also its CSS class and its value in JSON.
pub(crate) fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "critical",
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Info => "info",
    }
}

/// Returns the name of a severity in capital letters, for the label column of a terminal.
pub(crate) fn severity_label(severity: Severity) -> String {
    severity_name(severity).to_ascii_uppercase()
}

/// Returns the word that precedes the title of a diagnosis, in capital letters.
pub(crate) fn diagnosis_label(diagnosis: &Diagnosis, label: DiagnosisLabel) -> String {
    match label {
        DiagnosisLabel::Severity => severity_label(diagnosis.severity),
        DiagnosisLabel::Advice => "ADVICE".to_owned(),
        DiagnosisLabel::Refuted => "REFUTED".to_owned(),
    }
}

/// Converts a field label such as `OTHER CAUSES` to `Other causes`.
pub(crate) fn sentence_case(label: &str) -> String {
    let (first, rest) = label.split_at(label.len().min(1));
    format!("{first}{}", rest.to_ascii_lowercase())
}

/// Returns the name of a verdict, which is also its CSS class and its value in JSON.
pub(crate) fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Failure => "failure",
        Verdict::Warning => "warning",
        Verdict::Healthy => "healthy",
        Verdict::Unknown => "unknown",
    }
}

/// Returns how a log line bears on its diagnosis, as one word.
pub(crate) fn role_name(role: EvidenceRole) -> &'static str {
    match role {
        EvidenceRole::Decisive => "decisive",
        EvidenceRole::Supports => "supports",
        EvidenceRole::Contradicts => "contradicts",
    }
}

/// Returns the CSS class and the warning for a risky step, or `None` for a safe one.
pub(crate) fn risk_class_and_label(risk: Risk) -> Option<(&'static str, &'static str)> {
    match risk {
        Risk::None => None,
        Risk::Low => Some(("low", "low risk")),
        Risk::Restart => Some(("restart", "requires a restart")),
        Risk::DataLoss => Some(("data-loss", "can lose data")),
    }
}

/// Describes a faulty node whose name is unknown by the nodes that observed it.
pub(crate) fn describe_unnamed_peer(observers: &str) -> String {
    format!("an unidentified peer of {observers}")
}

/// Returns the name of the node at fault and who observed it, or a description if the name is unknown.
pub(crate) fn describe_faulty_node(diagnosis: &Diagnosis) -> String {
    let observers = NodeList::from_iter(&diagnosis.observed_by);
    if !diagnosis.node_known && diagnosis.stall.is_some() {
        // The node on which a stall shows may itself be the cause, so do not blame "a peer".
        format!("unknown (the stall affects {observers})")
    } else if !diagnosis.node_known && diagnosis.is_comparison() {
        format!("unknown (no majority among {observers})")
    } else if !diagnosis.node_known {
        describe_unnamed_peer(&observers.to_string())
    } else if diagnosis.node == observers {
        observers.to_string()
    } else {
        format!("{} (reported by {observers})", diagnosis.node)
    }
}
