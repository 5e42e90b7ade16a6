//! Finds the part of an evidence line that made its rule match, so that reports can highlight it.

use galera_rca_document::printable::printable;
use galera_rca_document::{Evidence, EvidenceRole};
use galera_rca_model::burst::Hit;
use galera_rca_rules::table::{RuleTable, Signature, SignatureMatcher};

/// Names of the event fields that quote the reason for a failure.
const REASON_FIELDS: [&str; 3] = ["words", "reason", "error"];

/// Returns the failure reason that a parsed event quotes from the line `text`. An empty string means that the whole
/// message is relevant.
pub(crate) fn event_reason(hit: &Hit, text: &str) -> String {
    let values = REASON_FIELDS.iter().filter_map(|reason| hit.captures().iter().find(|(name, _)| name == reason));
    values.map(|(_, value)| printable(value.as_bytes())).find(|value| text.contains(value)).unwrap_or_default()
}

/// Stores in each decisive line of `evidence` the text that a literal or regex of the rule with this id matched.
pub(crate) fn highlight_matches(table: &RuleTable, id: &str, evidence: &mut [Evidence]) {
    let Some(rule) = table.rule_by_id(id) else { return };
    // Iterate in reverse, so that the rule's first pattern overwrites the later ones.
    for signal in table.signatures_of(rule).rev() {
        for line in evidence.iter_mut().filter(|line| line.role == EvidenceRole::Decisive) {
            let Some(fragment) = matched_text(signal, &line.text) else { continue };
            // The reason follows the description of what failed, so include it in the highlight.
            let reason_follows = signal.errno.is_some() || fragment.trim_end().ends_with(':');
            line.deciding = if reason_follows {
                extend_to_reason(&line.text, &fragment, &line.deciding).to_owned()
            } else {
                fragment
            };
        }
    }
}

/// Returns `text` from the start of `fragment` to the end of `reason`, or to the end of the line if `reason` is empty
/// or does not appear there.
fn extend_to_reason<'a>(text: &'a str, fragment: &str, reason: &str) -> &'a str {
    let rest = &text[text.find(fragment).unwrap_or_default()..];
    let end = rest.find(reason).filter(|_| !reason.is_empty()).map(|at| (at + reason.len()).max(fragment.len()));
    end.and_then(|end| rest.get(..end)).unwrap_or(rest)
}

/// Returns the part of `text` that a pattern of a rule matches, if any.
fn matched_text(signal: &Signature, text: &str) -> Option<String> {
    let literal = signal.literals.iter().find(|literal| text.contains(*literal))?;
    let SignatureMatcher::Regex(regex) = &signal.matcher else { return Some(literal.clone()) };
    let matched = regex.compiled()?.find(text.as_bytes())?;
    Some(String::from_utf8_lossy(matched.as_bytes()).into_owned())
}
