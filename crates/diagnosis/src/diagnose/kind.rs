//! Decides what each fault says about its failure, and which open faults no other one explains.

use galera_rca_document::Source;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::quorum::{Disagreement, LossKind};
use galera_rca_rules::schema::{ResolvedBy, Role, Severity};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use crate::finding::Finding;
use crate::group::faults::{Fault, FaultKind};

/// Returns what a fault says about its failure.
pub(crate) fn kind_of(fault: &Fault<'_>, model: &ClusterModel<'_>) -> FaultKind {
    let root = &fault.root;
    let is_shown_by_files = fault.is_overruled || fault.obstacle().is_some();
    let is_state = match root.source {
        Source::Model => root.role != Some(Role::Cause),
        _ => root.has_tag(Tag::MembersAbsent) || (root.role == Some(Role::Symptom) && root.has_tag(Tag::NonPrimary)),
    };
    let is_observed_effect = root.source == Source::Status && root.role.is_none();

    if is_shown_by_files {
        FaultKind::Cause
    } else if root.has_tag(Tag::ServerDeath) {
        FaultKind::Death
    } else if root.has_tag(Tag::QuorumLost) && root.is_open() && has_known_disagreement(model) {
        // A majority survives the loss of a member, so the reason for which it has not is a fault of its own.
        FaultKind::Cause
    } else if is_state {
        FaultKind::State
    } else if root.role == Some(Role::Symptom) || root.observed.follows_error || is_observed_effect {
        FaultKind::Symptom
    } else {
        FaultKind::Cause
    }
}

/// Returns whether the last loss of quorum was that of a majority, and the logs show why its members did not agree.
fn has_known_disagreement(model: &ClusterModel<'_>) -> bool {
    let last = model.quorum_losses().pop();
    last.is_some_and(|loss| matches!(loss.kind, LossKind::Disagreement(reason) if reason != Disagreement::Unexplained))
}

/// Returns whether a fault can be the cause of the symptoms on its nodes.
pub(crate) fn is_cause(fault: &Fault<'_>) -> bool {
    let Finding { role, source, observed, .. } = &fault.root;
    *role == Some(Role::Cause) && !observed.follows_error && *source != Source::Compare
}

/// Returns the open faults of at least `min_severity` with their indexes, without those that another one explains.
pub(crate) fn independent_faults<'f, 'a>(
    faults: &'f [Fault<'a>],
    min_severity: Severity,
) -> Vec<(usize, &'f Fault<'a>)> {
    let mut open = Vec::from_iter(faults.iter().enumerate());
    open.retain(|(_, fault)| fault.root.severity >= min_severity && fault.root.is_open() && !fault.is_refuted());

    let causes = open.iter().filter(|(_, fault)| is_cause(fault));
    let causes = Vec::from_iter(causes.map(|(_, fault)| (fault.nodes(), fault.root.has_tag(Tag::SilentDeath))));
    let unanswered = open.iter().filter(|(_, fault)| fault.root.has_tag(Tag::UnansweredStart));
    let unanswered = Vec::from_iter(unanswered.map(|(_, fault)| fault.nodes()));

    open.retain(|(_, fault)| {
        let Finding { role, observed, scope, .. } = &fault.root;
        let is_consequence = *role == Some(Role::Symptom) || observed.follows_error;
        // The peers cannot tell a partition from a frozen server, but the log of that server can.
        let is_guess_of_peers = scope.resolved_by == Some(ResolvedBy::Reconnect)
            && !fault.root.has_tag(Tag::UnansweredStart)
            && unanswered.contains(&fault.nodes())
            && observed.observed_by.iter().all(|observer| !fault.nodes().contains(observer));
        // A transfer that a death has interrupted is folded under it, so any other one has failed for a reason of its own.
        let has_cause = |node: &NodeId| {
            causes.iter().any(|(nodes, is_death)| nodes.contains(node) && !(*is_death && scope.is_transfer))
        };
        let is_explained = is_consequence && fault.nodes().iter().all(has_cause);
        // Whatever these servers have seen, their own deaths are what the plan must repair.
        let is_outdated =
            faults.iter().any(|death| death.root.is_open() && has_killed_all_reporters(&death.root, &fault.root));
        !(is_guess_of_peers || is_explained || is_outdated)
    });
    open
}

/// Returns whether `death` has ended all servers that had logged `symptom` about a peer.
pub(crate) fn has_killed_all_reporters(death: &Finding<'_>, symptom: &Finding<'_>) -> bool {
    death.has_tag(Tag::ServerDeath)
        && symptom.role == Some(Role::Symptom)
        && symptom.has_tag(Tag::PeerLost)
        && symptom.observed.began < death.observed.began
        && symptom.nodes().all(|node| death.involves(node))
}
