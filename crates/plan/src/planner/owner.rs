//! Plans for pods that an operator or a chart owns. The owner starts, stops and bootstraps their servers by itself, and reverts
//! changes to their StatefulSet, so a plan protects the volumes, names the repairs and leaves the rest to it.

use super::situation::Situation;
use super::{Planner, ids, is_trusted, must_rejoin};
use crate::fault::RemedyStep;
use crate::state::ClusterState;
use crate::steps::Steps;
use crate::{Action, Precondition, Step};

impl Planner<'_> {
    /// Plans the whole recovery of a cluster whose pods have an owner.
    pub(super) fn recover_with_owner(&mut self, inspections: &[RemedyStep]) {
        let steps = self.steps;
        let at_risk = self.select(|node| node.unique.is_some());
        if !at_risk.is_empty() {
            self.push(Steps::take_snapshots(&ids(&at_risk)));
        }
        let unproven = self.select(|node| must_rejoin(node) && node.unique.is_none() && !node.is_data_proven);
        if self.situation.has_primary_component() && !unproven.is_empty() {
            self.push(Steps::take_snapshots_before_repair(&ids(&unproven)));
        }
        if !self.situation.has_primary_component() && self.situation != Situation::Undecided {
            let stale = self.select(|node| self.has_stale_safe_flag(node));
            self.planned.extend(stale.first().and_then(|node| steps.prevent_bootstrap_by_owner(node)));
        }
        self.isolate();

        if self.repair_and_restore_service(inspections).is_break() {
            return;
        }

        for node in self.select(|node| must_rejoin(node) && is_trusted(node)) {
            self.push(steps.await_restart_by_owner(&node));
        }
        let untrusted = self.select(|node| !is_trusted(node));
        if untrusted.is_empty() {
            self.verify();
        } else {
            self.push(steps.rebuild_through_owner(&untrusted));
        }
    }
}

/// Returns `planned` without the steps that would work against the owner of the pods, if they have one. A repair that needs a
/// stopped server keeps only its text.
pub(super) fn without_changes_to_pods(state: &ClusterState, mut planned: Vec<Step>) -> Vec<Step> {
    if !Steps::new(state).platform().has_owner() {
        return planned;
    }

    planned.retain(|step| !operates_pod(step.action));
    for step in &mut planned {
        if step.needs_open_volume || step.precondition == Precondition::NodeStopped {
            (step.run, step.postcondition, step.guard) = (Vec::new(), None, None);
            (step.needs_open_volume, step.precondition) = (false, Precondition::None);
        }
        for branch in &mut step.branches {
            branch.steps = without_changes_to_pods(state, std::mem::take(&mut branch.steps));
        }
    }
    planned
}

/// Returns whether an action starts or stops a server, or belongs to the steps that save and replace its data.
fn operates_pod(action: Action) -> bool {
    use Action::{
        Bootstrap, CloseVolume, Collect, Compare, CopyData, Decide, Dump, Fix, ForcePrimary, Inspect, MarkSafe, Merge,
        MoveDataAside, OpenVolume, Protect, RecoverPosition, ReloadTls, Restart, Start, Stop, StopWrites, Verify,
        VerifyCopy, Wait,
    };
    match action {
        Stop | Start | Restart | Bootstrap | ForcePrimary | MarkSafe | RecoverPosition => true,
        Dump | Compare | CopyData | VerifyCopy | OpenVolume | CloseVolume | MoveDataAside | Merge => true,
        Protect | StopWrites | Inspect | Decide | Fix | ReloadTls | Wait | Verify | Collect => false,
    }
}
