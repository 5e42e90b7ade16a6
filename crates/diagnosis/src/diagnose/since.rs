//! Applies `--since`, which hides only what was over by then.
//!
//! The model and the faults are those of the whole input, so an open failure has the same cause, data answer and plan with
//! and without the option.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::Source;
use galera_rca_model::thresholds::INCIDENT_GAP;
use galera_rca_rules::schema::{ResolvedBy, Severity};

use super::effect::ClusterEffects;
use super::incidents::ListedIncident;
use crate::finding::Finding;
use crate::group::faults::Fault;
use crate::situation::Situation;
use crate::write::summary::collect_unexplained;

/// Removes the incidents, faults and unknown messages that were over before the time range. An incident that reaches into
/// the range stays complete.
pub(super) fn hide_faults(
    situation: &mut Situation,
    listed: &mut Vec<ListedIncident<'_>>,
    faults: &mut Vec<Fault<'_>>,
    effects: &ClusterEffects<'_>,
) {
    let Some(since) = effects.read.since else { return };
    let has_failure = faults.iter().any(|fault| fault.effect.is_some());
    // A server that is down logs nothing, so a range without lines does not make its failure unknown.
    situation.coverage.has_server_data |= has_failure;

    hide_incidents(listed, faults, since);

    let shown = BTreeSet::from_iter(listed.iter().map(|incident| incident.id));
    faults.retain(|Fault { root, .. }| {
        // The plan for a failure also repairs the open warnings.
        let is_needed = root.is_open() && root.severity >= Severity::Warning && (has_failure || is_lasting(root));
        let is_in_shown_incident = root.scope.incident.is_some_and(|id| shown.contains(&id));
        reaches(root, since) || (situation.coverage.has_server_data && (is_needed || is_in_shown_incident))
    });

    // An unknown error shortly before an open failure may be its cause.
    let open_since = listed.iter().filter(|incident| has_failure && incident.is_open).find_map(|open| open.from);
    let start = open_since.map_or(since, |from| since.min(from - INCIDENT_GAP));
    situation.unexplained = collect_unexplained(effects.model.logs(), Some(start));
}

/// Removes the incidents that were over before `since` and have no fault that reaches it, and numbers the others again.
fn hide_incidents(listed: &mut Vec<ListedIncident<'_>>, faults: &[Fault<'_>], since: NaiveDateTime) {
    let current = faults.iter().filter(|fault| fault.root.severity >= Severity::Warning && reaches(&fault.root, since));
    let current = BTreeSet::from_iter(current.filter_map(|fault| fault.root.scope.incident));

    // The chain of an open incident would take the events of the later ones if those were left out.
    let mut has_open_incident = false;
    listed.retain(|incident| {
        has_open_incident |= incident.is_open;
        has_open_incident || incident.to.is_none_or(|end| end >= since) || current.contains(&incident.id)
    });

    for (incident, number) in listed.iter_mut().zip(1..) {
        incident.number = number;
    }
}

/// Returns whether a finding describes the present, or has a line or its resolution at or after `since`.
fn reaches(finding: &Finding<'_>, since: NaiveDateTime) -> bool {
    let observed = &finding.observed;
    let resolution = observed.resolved.filter(|_| finding.severity >= Severity::Error).map(|resolved| resolved.since);
    let end = observed.last_seen.max(resolution);
    finding.source != Source::Log || end.is_none_or(|end| end.truncated_to_second() >= since)
}

/// Returns whether an open warning holds until somebody acts, although it is logged only once. Any other is over when its
/// lines stop.
fn is_lasting(finding: &Finding<'_>) -> bool {
    let scope = &finding.scope;
    scope.is_standing
        || !scope.nodes_out.is_empty()
        || matches!(scope.resolved_by, Some(ResolvedBy::Restart | ResolvedBy::Replication))
}
