//! Formats labels, times, sizes and counts for the HTML report.

use std::ops::Range;

use galera_rca_document::outcome::EmptyReason;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Evidence, EvidenceRole, Verdict};
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_rules::schema::{Risk, Severity};
use galera_rca_rules::tables::RunbookStage;

use crate::highlight::decisive_range;

/// Returns the name of a verdict, which is also its CSS class.
pub(crate) fn verdict_name(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Failure => "failure",
        Verdict::Warning => "warning",
        Verdict::Healthy => "healthy",
        Verdict::Unknown => "unknown",
    }
}

/// Returns the name of a severity, which is also its CSS class.
pub(crate) fn severity_name(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "critical",
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Info => "info",
    }
}

/// Returns the note of an evidence line, or the name of its role if it has no note.
pub fn evidence_label(evidence: &Evidence) -> &str {
    if evidence.note.is_empty() { role_name(evidence.role) } else { &evidence.note }
}

/// Returns the byte range of `line` to highlight. That is the matched words of a decisive line, or its whole message if
/// it has neither matched words nor a note. In all other cases the range is empty.
pub fn highlight_range(line: &str, evidence: &Evidence) -> Range<usize> {
    let message = || str::from_utf8(parse_line_prefix(line.as_bytes())?.message).ok();
    match evidence.role {
        EvidenceRole::Decisive if !evidence.deciding.is_empty() => decisive_range(line, &evidence.deciding),
        EvidenceRole::Decisive if evidence.note.is_empty() => decisive_range(line, message().unwrap_or_default()),
        _ => 0..0,
    }
}

fn role_name(role: EvidenceRole) -> &'static str {
    match role {
        EvidenceRole::Decisive => "decisive",
        EvidenceRole::Supports => "supports",
        EvidenceRole::Contradicts => "contradicts",
    }
}

/// Returns the CSS class and the label of a risk, or `None` if there is no risk.
pub(crate) fn risk_class_and_label(risk: Risk) -> Option<(&'static str, &'static str)> {
    match risk {
        Risk::None => None,
        Risk::Low => Some(("low", "low risk")),
        Risk::Restart => Some(("restart", "requires a restart")),
        Risk::DataLoss => Some(("data-loss", "can lose data")),
    }
}

/// Returns the heading of a runbook stage.
pub(crate) fn stage_heading(stage: RunbookStage) -> &'static str {
    match stage {
        RunbookStage::Isolate => "Contain the problem",
        RunbookStage::Confirm => "Confirm the cause",
        RunbookStage::Fix => "Apply the fix",
        RunbookStage::Rejoin => "Rejoin the nodes",
        RunbookStage::Verify => "Verify the cluster",
    }
}

/// Returns the title of a report without diagnoses, which says why there are none.
pub(crate) fn empty_report_title(document: &Document) -> &'static str {
    match document.empty_reason() {
        EmptyReason::InsufficientInput => "The cluster's state is unknown, because some input is missing or unreadable",
        EmptyReason::NoProblems => "No problems found in these logs",
        EmptyReason::UnknownErrors => "No rule matches the errors in these logs, so the cause is unknown",
        EmptyReason::BelowSeverity => "All findings are below --min-severity and are hidden",
    }
}

/// Returns the name of the node at fault, or a description if its name is unknown.
pub(crate) fn describe_faulty_node(diagnosis: &Diagnosis) -> String {
    crate::text::describe_faulty_node(diagnosis)
}

/// Formats a timestamp without fractional seconds, or returns `unknown`.
pub fn format_time(time: Option<ReportTimestamp>) -> String {
    time.map_or_else(|| "unknown".to_owned(), ReportTimestamp::format_date_time)
}

/// Formats a time range. The date is shown once if both ends fall on the same day.
pub(crate) fn format_time_span(from: Option<ReportTimestamp>, to: Option<ReportTimestamp>) -> String {
    match (from, to) {
        (Some(from), _) => from.format_range(to),
        (None, Some(_)) => format!("{} to {}", format_time(from), format_time(to)),
        (None, None) => format_time(None),
    }
}

/// Formats a byte count in decimal units (kB, MB or GB).
pub fn format_size(bytes: u64) -> String {
    let units = [(1_000_000_000, "GB"), (1_000_000, "MB"), (1_000, "kB")];
    match units.into_iter().find(|(size, _)| bytes >= *size) {
        Some((size, unit)) => format!("{:.1} {unit}", bytes as f64 / size as f64),
        None => format!("{bytes} B"),
    }
}

/// Formats a count with its noun, adding `s` for the plural.
pub fn count_with_noun(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}

/// Truncates `text` to `max_chars` characters, including a final `…`.
pub(crate) fn truncate_chars(text: &str, max_chars: usize) -> String {
    if text.chars().count() <= max_chars {
        return text.to_owned();
    }
    text.chars().take(max_chars.saturating_sub(1)).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_span_shows_the_date_once() {
        let day = "2026-11-24T07:48:40.123";
        assert_eq!(
            format_time_span(ReportTimestamp::parse(day), ReportTimestamp::parse("2026-11-24T07:49:13")),
            "2026-11-24 07:48:40 to 07:49:13"
        );
        assert_eq!(
            format_time_span(ReportTimestamp::parse(day), ReportTimestamp::parse("2026-11-25T07:49:13")),
            "2026-11-24 07:48:40 to 2026-11-25 07:49:13"
        );
        assert_eq!(format_time_span(ReportTimestamp::parse(day), None), "2026-11-24 07:48:40");
        assert_eq!(format_time_span(None, None), "unknown");
    }

    #[test]
    fn sizes_use_decimal_units() {
        assert_eq!([format_size(12), format_size(1_500), format_size(104_857_600)], ["12 B", "1.5 kB", "104.9 MB"]);
    }
}
