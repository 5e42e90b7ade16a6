//! Decides whether the lines of a fault are only errors that a start, a state transfer or a backup has retried.

use galera_rca_document::Resolution;
use galera_rca_log::parse::line_prefix::{Level, Producer, parse_line_prefix};
use galera_rca_model::burst::{Burst, Hit};
use galera_rca_model::cluster::operations::{Operation, OperationKind, OperationOutcome};
use galera_rca_model::cluster::{ClusterModel, Moment, Span};
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::MAX_RETRY_TIME;
use galera_rca_rules::schema::{ResolvedBy, Severity};
use galera_rca_rules::table::RuleTable;

use super::resolution::{FaultScope, resolved_at};
use super::rule_match::RuleMatch;
use crate::finding::Resolved;

/// The state of the operation during which a fault was logged.
#[derive(Clone, Copy)]
pub(crate) enum Progress {
    /// The fault belongs to no operation, or to one that has failed or makes no progress.
    None,
    /// The operation is still in progress.
    Retrying,
    /// The operation has succeeded.
    Succeeded(Option<Resolved>),
}

/// Returns the progress of the fault whose latest occurrence consists of `roots` and their `consequences`.
pub(crate) fn progress<'m>(
    model: &ClusterModel<'_>,
    table: &RuleTable,
    scope: &FaultScope<'_>,
    roots: &[&'m RuleMatch],
    consequences: impl Iterator<Item = &'m RuleMatch>,
) -> Progress {
    // Other faults, such as a corrupt table, outlast the operation in which they are logged.
    let resolved_by = scope.rule.resolved_by.unwrap_or_default();
    let ends_with_operation = matches!(resolved_by, ResolvedBy::Rejoin | ResolvedBy::Reconnect | ResolvedBy::Setting);
    if scope.rule.severity < Severity::Error || !ends_with_operation || scope.rule.ends.is_some() {
        return Progress::None;
    }

    let is_error = |rule_match: &&RuleMatch| {
        table.rule(rule_match.rule).is_some_and(|compiled| compiled.rule.severity >= Severity::Error)
    };
    let mut succeeded_at = None::<Moment>;
    let mut is_in_progress = false;
    let mut has_fatal_line = false;
    for rule_match in roots.iter().copied().chain(consequences.filter(is_error)) {
        let Some((burst, span)) = rule_match.burst(model).zip(rule_match.span(model)) else { continue };
        let Some(operation) = retrying_operation(model, scope, burst, span) else { return Progress::None };

        has_fatal_line |= burst.hits().any(is_fatal);
        match operation.outcome {
            OperationOutcome::Failed => return Progress::None,
            OperationOutcome::InProgress => is_in_progress = true,
            OperationOutcome::Succeeded(end) => succeeded_at = Some(end),
        }
    }

    let nodes_out = scope.nodes_out(model);
    if nodes_out.iter().any(|node| node.present_state() != Some(OperationalState::Joining)) {
        return Progress::None;
    }

    if is_in_progress {
        // Waiting does not make a primary component appear, and a node that has failed is a failure until it is back.
        let follows_crash = nodes_out.iter().any(|node| node.open_outage().is_some_and(|outage| outage.has_failure));
        let is_failure = scope.rule.prevents_bootstrap || (follows_crash && !scope.rule.transfer);
        return if is_failure || has_fatal_line { Progress::None } else { Progress::Retrying };
    }

    match succeeded_at {
        Some(end) if !blames_failed_peer(model, scope) => {
            Progress::Succeeded(resolved_at(model, end, Resolution::Rejoin))
        }
        _ => Progress::None,
    }
}

/// Returns the operation whose retries a burst may be. The burst must lie within that operation, and be shorter than
/// [`MAX_RETRY_TIME`].
fn retrying_operation(
    model: &ClusterModel<'_>,
    scope: &FaultScope<'_>,
    burst: &Burst,
    span: Span,
) -> Option<Operation> {
    let operation = model.operation_at(span.last, burst.process)?;

    let has_lasted = burst.period().is_some_and(|(from, to)| to - from >= MAX_RETRY_TIME);
    // A pause has no joiner, so an error of a transfer is left over from an earlier one.
    let is_foreign = operation.kind == OperationKind::Pause && scope.rule.transfer;
    if has_lasted || is_foreign || burst.precedes_next_start || !operation.start.is_above(span.first) {
        return None;
    }
    Some(operation)
}

/// Returns whether the fault is the failure of another node, which the logging node only noticed during its operation.
fn blames_failed_peer(model: &ClusterModel<'_>, scope: &FaultScope<'_>) -> bool {
    let mut peers = scope.at_fault.iter().filter(|node| node.log != Some(scope.last.log) && !scope.rule.transfer);
    peers.any(|node| model.outage_of(node, scope.last).is_some_and(|outage| outage.has_failure))
}

/// Returns whether a line reports that its program gives up. The server and the SST scripts log what they retry as a
/// warning or a note. socat marks each failed attempt as an error, and its script logs the final result.
pub(crate) fn is_fatal(hit: &Hit) -> bool {
    let Some(prefix) = parse_line_prefix(&hit.text) else { return true };
    prefix.producer != Producer::Socat && prefix.level.is_none_or(|level| level == Level::Error)
}
