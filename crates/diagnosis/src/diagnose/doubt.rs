//! Lowers the confidence in a failure if its node has also logged an error that no rule knows.

use chrono::NaiveDateTime;
use galera_rca_document::{ConfidenceLevel, Effect, Source};
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::process::ServerProcess;
use galera_rca_model::thresholds::SAME_EVENT_WINDOW;
use galera_rca_model::unusual::{LineClass, UnusualLines};
use galera_rca_rules::schema::Role;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

use crate::group::faults::Fault;

/// The number of starts whose lines count. The last one of a loop may not have failed yet.
const LAST_ATTEMPTS: usize = 2;

/// Marks each failure that only the logs show, if the failed operation of one of its nodes has an error that no rule knows.
/// That error may be the cause. A rule that is sure of its own line is not affected.
pub(super) fn doubt_failures_beside_unknown_errors(
    faults: &mut [Fault<'_>],
    model: &ClusterModel<'_>,
    unusual: &UnusualLines<'_>,
) {
    let absent = model.nodes().filter(|node| !node.is_serving());
    let with_unknown_error =
        Vec::from_iter(absent.filter(|node| has_unexplained_error(faults, model, node, unusual)).map(NodeHistory::id));

    for fault in faults.iter_mut().filter(|fault| fault.root.source == Source::Log) {
        let is_outage = fault.effect.is_some_and(|effect| effect != Effect::DataAtRisk);
        let is_affected = |node: &NodeId| fault.nodes().contains(node) || fault.root.observed.peers.contains(node);
        let is_obstacle = fault.root.role == Some(Role::Cause) && fault.obstacle().is_some();
        let is_sure = ConfidenceLevel::from_confidence(fault.confidence()) == ConfidenceLevel::High
            && !fault.root.has_tag(Tag::ServerDeath);

        fault.is_beside_unknown_error =
            is_outage && with_unknown_error.iter().any(is_affected) && !is_obstacle && !is_sure;
    }
}

/// Returns whether the first error during the failure of a node is unknown to the rules, or whether the node has an
/// error or a crash although no fault says more than that it has died.
fn has_unexplained_error(
    faults: &[Fault<'_>],
    model: &ClusterModel<'_>,
    node: &NodeHistory<'_>,
    unusual: &UnusualLines<'_>,
) -> bool {
    let Some(log) = model.log_of(node) else { return false };
    let lines = unusual.of(log, start_of_failure(model, node, faults));
    let first_error =
        lines.iter().find(|line| line.level == Some(Level::Error) && line.class != LineClass::FollowsError);
    let has_crashed = log.last_process().is_some_and(|last| last.crash.is_some());

    // That a server has died does not explain the errors in its own log.
    let is_only_dead = failures_of(node, faults).all(|fault| fault.root.has_tag(Tag::ServerDeath));
    first_error.is_some_and(|line| line.class == LineClass::Unknown || is_only_dead) || (is_only_dead && has_crashed)
}

/// Returns the cluster time from which lines can belong to the failure of a node, or `None` if all lines can.
pub(crate) fn start_of_failure(
    model: &ClusterModel<'_>,
    node: &NodeHistory<'_>,
    faults: &[Fault<'_>],
) -> Option<NaiveDateTime> {
    let first_line = failures_of(node, faults).filter_map(|fault| Some(fault.root.observed.latest?.0)).min();
    let began = node.open_outage().map_or(first_line, |outage| outage.start.at).map(|at| at - SAME_EVENT_WINDOW);

    let Some(log) = model.log_of(node) else { return began };
    let starts = log.processes.iter().rev().filter(|process| !process.is_auxiliary());
    // The run before these attempts ends where their scripts begin to log.
    let is_earlier = |(index, process): &(usize, &ServerProcess)| {
        *index >= LAST_ATTEMPTS || (*index > 0 && process.synced && process.ending == ProcessEnding::Shutdown)
    };
    let earlier_run = starts.enumerate().filter(is_earlier).find_map(|(_, process)| process.ended);
    began.max(earlier_run.and_then(|end| log.cluster_time(end.time)))
}

fn failures_of<'f, 'a>(node: &NodeHistory<'_>, faults: &'f [Fault<'a>]) -> impl Iterator<Item = &'f Fault<'a>> {
    let id = node.id();
    faults.iter().filter(move |fault| fault.effect.is_some() && fault.nodes().contains(&id))
}
