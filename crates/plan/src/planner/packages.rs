//! Treats each package command as a possible restart of the server on its node.

use super::finish;
use super::obstacles::is_member;
use crate::state::{ClusterState, Condition, Node};
use crate::steps::{Downtime, Steps};
use crate::{Action, Step, safety};

/// Completes the steps of `planned` that install packages on hosts, also in branches. Each member gets a step of its own,
/// with the restart that is safe at that point of the plan.
pub(super) fn protect_members(state: &ClusterState, planned: Vec<Step>) -> Vec<Step> {
    let steps = Steps::new(state);
    // The packages of a container are part of its image.
    let installs_on_host = |step: &Step| step.installs.is_some() && steps.platform().is_host();

    let mut result = Vec::new();
    for mut step in planned {
        for inner in step.branches.iter_mut().flat_map(|branch| &mut branch.steps) {
            if installs_on_host(inner) {
                *inner = steps.installing(inner.clone(), Downtime::Unplanned).without_branches();
            }
        }
        if installs_on_host(&step) {
            append_installation(state, step, &mut result);
        } else {
            result.push(step);
        }
    }
    result
}

/// Appends `step` to `result` for its nodes that are out of service, and then for each of the others.
fn append_installation(state: &ClusterState, step: Step, result: &mut Vec<Step>) {
    let steps = Steps::new(state);
    let may_serve = |node: &&Node| is_member(node, result) || node.condition == Condition::Unknown;
    let members = Vec::from_iter(state.nodes.iter().filter(|node| step.nodes.contains(&node.id)).filter(may_serve));

    let mut others = step.nodes.clone();
    others.retain(|id| members.iter().all(|member| member.id != *id));
    if step.nodes.is_empty() {
        result.push(steps.installing(step.clone(), Downtime::Unplanned));
    } else if !others.is_empty() {
        result.push(steps.installing(step.clone().on(step.role, &others), Downtime::None));
    }

    for member in members {
        let placed = step.clone().on(step.role, std::slice::from_ref(&member.id));
        result.push(with_restart(state, placed, member, result));
    }
}

/// Completes the `step` of `member` with a restart if that passes the safety check after the steps `earlier`, and
/// otherwise with a warning.
fn with_restart(state: &ClusterState, step: Step, member: &Node, earlier: &[Step]) -> Step {
    let steps = Steps::new(state);
    let peers = || state.nodes.iter().filter(|node| node.id != member.id);
    let is_stopped = |node: &Node| {
        let is_stop = |step: &Step| step.action == Action::Stop && step.nodes.contains(&node.id);
        node.condition == Condition::Down || earlier.iter().any(is_stop)
    };
    let running = Vec::from_iter(peers().filter(|node| !is_stopped(node)).cloned());

    let downtime = if steps.platform().manager.is_some() || !is_member(member, earlier) {
        Downtime::Unplanned
    } else if peers().any(|node| is_member(node, earlier)) {
        Downtime::OneMember(member)
    } else if state.has_unseen_members || running.iter().any(|node| node.host.is_none()) {
        Downtime::Unplanned
    } else {
        Downtime::WholeCluster(member, &running)
    };

    let restarting = steps.installing(step.clone(), downtime);
    let draft = finish(state, &[], [earlier, std::slice::from_ref(&restarting)].concat());
    if safety::check(state, &draft).is_ok() { restarting } else { steps.installing(step, Downtime::Unplanned) }
}
