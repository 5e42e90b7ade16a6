//! Decides which open faults are only consequences of another one, by relations that name no rule.
//!
//! - The first error of an operation explains its later errors, on both sides.
//! - While a node lacks a resource, that explains the errors that need this resource, and their effects on other nodes.
//! - A fault of the network explains why commits wait.
//! - A fault that keeps a server from answering explains why the queries of this program got no answer.
//!
//! A fault that the files or its own line prove is a consequence only if that line names the missing resource.
//! `diagnose::effect` decides whether a node has survived an error, and [`super::faults`] whether present facts have ended one.

use galera_rca_document::Source;
use galera_rca_document::node_id::NodeId;
use galera_rca_model::thresholds::{INCIDENT_GAP, MIN_ATTEMPTS_PER_START, SAME_EVENT_WINDOW};
use galera_rca_rules::schema::{ResolvedBy, Role};
use galera_rca_rules::tables::NodeCondition;
use galera_rca_rules::tag::Tag;

use super::faults::Fault;
use crate::finding::Finding;

/// What a node must do in order to be in service.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Start,
    Connection,
    Transfer,
}

/// Folds each consequence under its cause. One that reports differing data stays a diagnosis, because the repair of its
/// cause does not restore that data.
pub(super) fn fold_consequences(faults: &mut Vec<Fault<'_>>) {
    let mut index = 0;
    while index < faults.len() {
        let effect = &faults[index];
        let causes = (0..faults.len()).filter(|other| *other != index && explains(&faults[*other], effect));
        let Some(cause) = causes.max_by_key(|other| faults[*other].currency()) else {
            index += 1;
            continue;
        };

        if effect.root.scope.difference.is_some() || effect.root.has_tag(Tag::Inconsistency) {
            faults[cause].root.scope.difference = effect.root.scope.difference.clone();
            faults[index].is_consequence = true;
            index += 1;
        } else {
            let effect = faults.remove(index);
            let cause = &mut faults[cause - usize::from(cause > index)];
            // A check of the host reports only a risk, until it has explained a failure.
            cause.root.role.get_or_insert(Role::Cause);
            cause.root.scope.prevents_bootstrap |= effect.root.scope.prevents_bootstrap;
            if is_unanswered_query(&effect.root) {
                cause.root.scope.nodes_out.extend(effect.root.nodes().cloned());
            }
            cause.add_symptom(effect);
        }
    }
}

fn explains(cause: &Fault<'_>, effect: &Fault<'_>) -> bool {
    if !effect.root.is_open() || !cause.root.is_open() || cause.is_consequence {
        return false;
    }
    if effect.root.source != Source::Log {
        return (is_unanswered_query(&effect.root) && keeps_from_answering(cause, &effect.root))
            || (cause.obstacle_has_tag(Tag::NetworkFault) && is_delay_by_network(&effect.root));
    }
    is_other_end(cause, effect)
        || reads_same_line_better(&cause.root, effect)
        || (cause.root.is_open_error() && (lacks_resource_for(cause, effect) || fails_operation_of(cause, effect)))
}

/// Returns whether a finding says that commits wait, and blames the network or nothing.
fn is_delay_by_network(finding: &Finding<'_>) -> bool {
    finding.source == Source::Stall && (finding.role == Some(Role::Symptom) || finding.has_tag(Tag::NetworkFault))
}

/// Returns whether a finding reports only that a running server has not answered this program.
fn is_unanswered_query(finding: &Finding<'_>) -> bool {
    finding.source == Source::Status && finding.has_tag(Tag::Unresponsive)
}

/// Returns whether `fault` can keep the server of `query` from answering, and its lines are recent or facts confirm it.
fn keeps_from_answering(fault: &Fault<'_>, query: &Finding<'_>) -> bool {
    let cause = &fault.root;
    let quiet = cause.scope.observed_until.zip(cause.observed.latest).map(|(end, (_, last_line))| end - last_line);
    let is_current = !fault.confirmations.is_empty() || quiet.is_none_or(|quiet| quiet <= INCIDENT_GAP);

    (cause.has_tag(Tag::Shortage) || cause.has_tag(Tag::Unresponsive))
        && is_current
        && query.nodes().all(|node| cause.nodes().any(|own| own == node))
}

/// Returns the operation whose failure a fault reports, if neither the files nor its line show why that has failed.
fn unexplained_operation(fault: &Fault<'_>) -> Option<Operation> {
    let root = &fault.root;
    let is_lost_contact = root.scope.resolved_by == Some(ResolvedBy::Reconnect)
        && (root.has_tag(Tag::Departure) || root.has_tag(Tag::QuorumArithmetic));
    let is_wait = root.has_tag(Tag::WaitsForSavedView) || root.has_tag(Tag::WaitsForPrimary);
    let is_crash_loop = root.has_tag(Tag::Crash) && root.observed.count > 1;
    let has_no_reason = root.role == Some(Role::Symptom) || root.observed.follows_error || root.has_tag(Tag::Timeout);

    if fault.obstacle().is_some() || root.has_tag(Tag::RestartLoop) {
        None
    } else if is_lost_contact || is_wait || is_crash_loop {
        Some(Operation::Connection)
    } else if root.scope.is_transfer && has_no_reason {
        Some(Operation::Transfer)
    } else {
        root.has_tag(Tag::SupervisorReaction).then_some(Operation::Start)
    }
}

/// Returns whether `cause` makes the operation fail of which `effect` reports only the failure.
fn fails_operation_of(cause: &Fault<'_>, effect: &Fault<'_>) -> bool {
    match unexplained_operation(effect) {
        None => false,
        Some(Operation::Start) => fails_start(&cause.root, &effect.root),
        Some(Operation::Connection) => fails_connection(&cause.root, &effect.root),
        Some(Operation::Transfer) => fails_transfer(cause, &effect.root),
    }
}

/// Returns whether `cause` explains the failed starts that a supervisor reports in `effect`.
fn fails_start(cause: &Finding<'_>, effect: &Finding<'_>) -> bool {
    if cause.has_tag(Tag::SupervisorReaction) {
        // After each failed promotion of a peer, the agents wait for all positions again.
        return effect.scope.prevents_bootstrap && cause.observed.follows_error && has_lasted_until(cause, effect);
    }

    // A supervisor starts a server again after its death or its loss of contact.
    let is_passing = cause.has_tag(Tag::ServerDeath) || cause.scope.resolved_by == Some(ResolvedBy::Reconnect);
    cause.scope.prevents_start || (is_proven_cause(cause) && !is_passing)
}

/// Returns whether `cause` blocks the connection whose failure `effect` reports.
fn fails_connection(cause: &Finding<'_>, effect: &Finding<'_>) -> bool {
    let is_refused = failed_condition(cause).is_some_and(|failed| failed.is_mutual && !failed.is_for_transfer);
    let is_blocked = is_refused || (cause.has_tag(Tag::UnansweredStart) && !effect.has_tag(Tag::Crash));
    if !is_blocked {
        return false;
    }
    let Some(blamed) = &cause.observed.node else { return false };

    let do_all_take_part = cause.nodes().all(|node| takes_part(effect, node));
    if effect.has_tag(Tag::QuorumArithmetic) {
        // Two members that refuse each other can cost all others their quorum.
        do_all_take_part || (is_refused && cause.observed.began <= effect.observed.began)
    } else if effect.has_tag(Tag::Departure) {
        do_all_take_part
    } else {
        effect.nodes().any(|node| blamed.contains(node))
            && effect.nodes().all(|node| blamed.contains(node) || keeps_out(cause, node))
    }
}

/// Returns whether `fault` is a proven cause of the failed state transfer that `effect` reports.
fn fails_transfer(fault: &Fault<'_>, effect: &Finding<'_>) -> bool {
    let cause = &fault.root;
    let is_about_transfer =
        cause.scope.is_transfer || failed_condition(cause).is_some_and(|failed| failed.is_for_transfer);
    let has_same_joiner = effect.scope.nodes_out.iter().all(|node| keeps_out(cause, node));

    is_proven_cause(cause)
        && unexplained_operation(fault).is_none()
        && is_about_transfer
        && has_same_joiner
        && cause.nodes().any(|node| takes_part(effect, node))
}

/// Returns whether a finding names a cause, and does not only follow an earlier error.
fn is_proven_cause(finding: &Finding<'_>) -> bool {
    finding.role == Some(Role::Cause) && !finding.observed.follows_error
}

/// Returns whether a finding belongs to the open outage of `node`.
fn keeps_out(finding: &Finding<'_>, node: &NodeId) -> bool {
    finding.scope.nodes_out.contains(node)
}

/// Returns whether `node` is at fault in a finding, has observed it, or is mentioned in its lines.
fn takes_part(finding: &Finding<'_>, node: &NodeId) -> bool {
    finding.involves(node) || finding.observed.peers.contains(node)
}

/// Returns whether `cause` is the lack of a resource that the failed operation or call of `effect` needs.
fn lacks_resource_for(cause: &Fault<'_>, effect: &Fault<'_>) -> bool {
    let (shortage, error) = (&cause.root, &effect.root);
    if !shortage.has_tag(Tag::Shortage) || error.has_tag(Tag::Shortage) || effect.obstacle().is_some() {
        return false;
    }

    let last_line = error.observed.latest.map(|(_, last)| last + SAME_EVENT_WINDOW);
    if shortage.observed.began.zip(last_line).is_some_and(|(began, last_line)| last_line < began) {
        return false;
    }

    let lacks_resource = |node: &NodeId| shortage.nodes().any(|own| own == node);
    let is_transfer_of_node = unexplained_operation(effect) == Some(Operation::Transfer)
        && error.nodes().chain(&error.observed.peers).any(lacks_resource);
    let has_same_errno = error.scope.errors.iter().any(|errno| shortage.scope.errors.contains(errno));
    let has_no_reason = error.role == Some(Role::Symptom) || error.observed.follows_error;
    is_transfer_of_node || (error.nodes().all(lacks_resource) && (has_same_errno || has_no_reason))
}

/// Returns whether `complaint` is about an unknown peer, and comes from the node on which the files or several peers have
/// placed the same mismatch. Both ends of a connection log it.
fn is_other_end(decided: &Fault<'_>, complaint: &Fault<'_>) -> bool {
    let (Some(failed), Some(known)) = (&complaint.root.scope.fails, &decided.root.scope.fails) else { return false };
    let (None, Some(at_fault)) = (&complaint.root.observed.node, &decided.root.observed.node) else { return false };

    let is_blamed_by_several = decided.root.observed.observed_by.len() > 1;
    // A node dials its own address once per start, but a peer again and again.
    let is_about_itself = complaint.root.observed.count * MIN_ATTEMPTS_PER_START <= decided.root.observed.count;
    let is_decided =
        decided.is_corrected || !decided.confirmations.is_empty() || is_blamed_by_several || is_about_itself;

    let is_same = failed.condition().is_mutual && failed.overlaps(known) && complaint.confirmations.is_empty();
    is_decided && is_same && complaint.root.nodes().all(|node| at_fault.contains(node))
}

/// Returns whether two rules report the same line as a failure, and the rule of `first` fits it better.
fn reads_same_line_better(first: &Finding<'_>, other: &Fault<'_>) -> bool {
    let (own, its) = (first.observed.evidence.first(), other.root.observed.evidence.first());
    let is_same_line = own.zip(its).is_some_and(|(own, its)| (&own.input, own.line) == (&its.input, its.line));
    // The end of a log, and a view, are evidence for several faults.
    let is_message = |finding: &Finding<'_>| {
        finding.is_open_error()
            && finding.role == Some(Role::Cause)
            && !finding.has_tag(Tag::Membership)
            && !finding.has_tag(Tag::Bootstrap)
    };
    is_same_line
        && is_message(first)
        && is_message(&other.root)
        && other.confirmations.is_empty()
        && first.precedence > other.root.precedence
        && first.nodes().eq(other.root.nodes())
}

/// Returns whether the last lines of `first` are about as recent as those of `later`.
fn has_lasted_until(first: &Finding<'_>, later: &Finding<'_>) -> bool {
    let ends = first.observed.latest.zip(later.observed.latest);
    ends.is_some_and(|((_, first), (_, later))| later - first <= SAME_EVENT_WINDOW)
}

/// Returns the condition that a finding shows to have failed, whether it comes from a log or from the files.
pub(super) fn failed_condition(finding: &Finding<'_>) -> Option<&'static NodeCondition> {
    let of_files = finding.scope.obstacle.as_ref().map(|obstacle| &obstacle.fails);
    Some(finding.scope.fails.as_ref().or(of_files)?.condition())
}
