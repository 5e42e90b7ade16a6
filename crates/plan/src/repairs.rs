//! Selects the faults that a plan addresses, and derives what they demand of each node.

use chrono::{NaiveDateTime, SubsecRound};
use galera_rca_readiness::Obstacle;
use galera_rca_rules::schema::{FollowUp, RemedyKind, Risk};
use galera_rca_text::node_id::NodeId;

use crate::NodeRole;
use crate::fault::{Basis, DataDifference, OpenFault, Recurrence, RemedyStep, Start};
use crate::state::{ClusterState, Condition, KeepBasis, LastService, LastTransfer, Node, Suspicion};

/// The input of the planner: the faults to repair, and the cluster as they qualify it.
#[derive(Clone, Debug, Default)]
pub struct Repairs {
    /// The observed state with the needs of each node. A fault can also show that a node of which nothing else is known
    /// is out of service.
    pub state: ClusterState,
    /// Most important first.
    pub faults: Vec<OpenFault>,
    /// What the files show to be in the way of a start, whether or not one of the faults reports it.
    pub obstacles: Vec<Obstacle>,
    /// The members that must keep running until the TLS files are repaired.
    pub unsafe_to_restart: Vec<NodeId>,
    /// The read-only steps that belong to no fault, and precede all repairs.
    pub inspections: Vec<RemedyStep>,
    /// Advice for after the recovery.
    pub prevention: Vec<String>,
}

impl Repairs {
    /// Returns the input for a cluster without known faults, whose nodes only have to be started.
    pub fn none(observed: &ClusterState) -> Self {
        Self { state: observed.clone(), ..Self::default() }
    }

    /// Combines the `observed` state with the open `faults`, which must be in rank order.
    pub fn new(observed: &ClusterState, faults: Vec<OpenFault>) -> Self {
        let mut repairs = Self::none(observed);
        let (failures, warnings): (Vec<OpenFault>, Vec<OpenFault>) =
            faults.into_iter().partition(|fault| fault.is_failure);
        for node in &mut repairs.state.nodes {
            assess_start(node, observed, &failures);
        }

        // Warnings must not distract from an outage, but they are worth a plan of their own.
        let is_intact = |node: &Node| node.condition.is_member() || node.condition == Condition::Unknown;
        if failures.is_empty() && repairs.state.nodes.iter().all(is_intact) {
            warnings.into_iter().for_each(|warning| repairs.add(warning));
        }

        for failure in failures {
            // The absence of a node needs no steps of its own beside a cause.
            let is_symptom = failure.basis == Basis::Effect || repairs.concerns_synced_joiner(&failure);
            if !is_symptom || repairs.faults.iter().all(|fault| fault.basis == Basis::Comparison) {
                repairs.add(failure);
            }
        }
        repairs
    }

    /// Returns the nodes whose files are corrupt or missing, so that none of them can be bootstrapped.
    pub fn damaged_nodes(&self) -> Vec<NodeId> {
        self.state.nodes.iter().filter(|node| node.is_damaged()).map(|node| node.id.clone()).collect()
    }

    /// Returns whether the fix for a failed transfer is meant for a joiner that is a member. The transfer was then that of
    /// another node with the same name, or is over.
    fn concerns_synced_joiner(&self, fault: &OpenFault) -> bool {
        let Some(fix) = fault.remedies.iter().find(|remedy| remedy.kind == RemedyKind::Fix) else { return false };
        let is_member =
            |id: &NodeId| self.state.nodes.iter().any(|node| node.id == *id && node.condition == Condition::Member);
        fix.role == NodeRole::Joiner && !fix.nodes.is_empty() && fix.nodes.iter().all(is_member)
    }

    /// Adds a fault, together with its prevention advice and what its remedies demand of the nodes.
    fn add(&mut self, mut fault: OpenFault) {
        self.drop_settled_remedies(&mut fault);
        self.schedule_starts(&mut fault);
        self.schedule_arbitrator_restarts(&fault);

        for advice in &fault.prevention {
            if !self.prevention.contains(advice) {
                self.prevention.push(advice.clone());
            }
        }

        if fault.is_failure {
            self.apply_remedies(&fault);
            if let Some(difference) = &fault.difference {
                self.apply_difference(difference);
            }
        }
        self.faults.push(fault);
    }

    /// Removes the remedies that are obsolete because nodes were given up, or because the data to keep is chosen.
    fn drop_settled_remedies(&self, fault: &mut OpenFault) {
        let state = &self.state;
        let is_lost = |id: &NodeId| state.choices.without.contains(id);
        fault.remedies.retain(|remedy| remedy.nodes.is_empty() || !remedy.nodes.iter().all(is_lost));

        let Some(kept) = &state.choices.keep else { return };
        let asks_for_choice = |remedy: &RemedyStep| {
            (remedy.kind, remedy.risk) == (RemedyKind::Fix, Risk::DataLoss)
                && remedy.nodes.len() > 1
                && remedy.nodes.contains(kept)
        };
        fault.remedies.retain(|remedy| !asks_for_choice(remedy));

        // The plan itself keeps the clients away from a node that lacks tables.
        if fault.difference.as_ref().is_some_and(|difference| !difference.incomplete.is_empty()) {
            fault.remedies.retain(|remedy| remedy.kind != RemedyKind::Protect);
        }

        // The files of the hosts show which setting, if any, has caused the second bootstrap, so no guess is needed.
        let is_second_bootstrap = state.keep_basis == KeepBasis::Inferred && fault.has_remedy(RemedyKind::Discard);
        if is_second_bootstrap && state.nodes.iter().all(|node| node.unit.is_some()) {
            fault.remedies.retain(|remedy| remedy.kind != RemedyKind::Fix || remedy.repair.is_some());
        }
    }

    /// Marks the nodes that must be started after the remedies of a fault. A remedy no longer mentions a start that has
    /// a step of its own.
    fn schedule_starts(&mut self, fault: &mut OpenFault) {
        let known_nodes = if fault.are_nodes_known { &fault.nodes[..] } else { &[] };
        for remedy in fault.remedies.iter_mut().filter(|remedy| remedy.kind != RemedyKind::Prevention) {
            if let Some(then) = &remedy.then
                && self.schedule_start(then, remedy, known_nodes, fault.recurrence)
            {
                remedy.step.clone_from(&then.fix_text);
            }
        }
    }

    /// Marks the arbitrators that a remedy of the fault starts or restarts.
    fn schedule_arbitrator_restarts(&mut self, fault: &OpenFault) {
        let has_start = |remedy: &&RemedyStep| remedy.kind == RemedyKind::Restart || remedy.then.is_some();
        for remedy in fault.remedies.iter().filter(has_start) {
            for arbitrator in self.state.arbitrators.iter_mut().filter(|node| remedy.nodes.contains(&node.id)) {
                arbitrator.needs.restart = true;
            }
        }
    }

    /// Marks the nodes that must be started after a remedy. Returns false if the plan will have no step for that,
    /// because they are unknown or are arbitrators.
    fn schedule_start(
        &mut self,
        then: &Start,
        remedy: &RemedyStep,
        nodes_at_fault: &[NodeId],
        recurrence: Recurrence,
    ) -> bool {
        let nodes = &mut self.state.nodes;
        let ids: Vec<NodeId> = match (then.action, remedy.role) {
            (FollowUp::RollingRestart, _) => nodes.iter().map(|node| node.id.clone()).collect(),
            (FollowUp::StartJoiner, _) => then.joiners.clone(),
            (_, NodeRole::Every | NodeRole::Operator) => nodes_at_fault.to_vec(),
            _ => remedy.nodes.clone(),
        };
        if ids.is_empty() {
            return nodes.iter().any(|node| !node.condition.is_member() && node.condition != Condition::Unknown);
        }

        let is_restart = matches!(then.action, FollowUp::Restart | FollowUp::RollingRestart);
        // The fault lasts until a start that completes a fix, unlike one that follows an optional step.
        let completes_fix = remedy.kind == RemedyKind::Fix;
        let mut is_planned = false;
        for node in nodes.iter_mut().filter(|node| ids.contains(&node.id)) {
            // A start in progress may still finish in time.
            node.needs.restart |= recurrence != Recurrence::Timeout || node.condition != Condition::Joining;
            if completes_fix && is_restart {
                node.needs.has_pending_change = true;
            } else if completes_fix {
                presume_out_of_service(node);
            }
            is_planned |= node.condition != Condition::Unknown;
        }
        is_planned
    }

    /// Records which members have wrong rows. As after a comparison, a person must agree before one is rebuilt.
    fn apply_difference(&mut self, difference: &DataDifference) {
        let nodes = &mut self.state.nodes;
        // Otherwise a vote has already made the node with all changes a side of its own.
        let has_complete_member =
            nodes.iter().any(|node| node.condition.is_member() && difference.complete.contains(&node.id));

        for node in nodes {
            node.needs.has_local_rows |= difference.with_local_rows.contains(&node.id);
            if has_complete_member && node.condition.is_member() && difference.outdated.contains(&node.id) {
                node.needs.data = Suspicion::MayHaveDiverged;
            }
        }

        if !difference.incomplete.is_empty() && !difference.complete.is_empty() {
            self.apply_omission(difference);
        }
    }

    /// Keeps the nodes that lack tables from becoming the source of the data, and those that have them from losing them.
    fn apply_omission(&mut self, DataDifference { complete, incomplete, .. }: &DataDifference) {
        let nodes = &mut self.state.nodes;
        let may_serve = |node: &Node| node.condition.is_member() || node.condition == Condition::Unknown;
        let is_served_by = |ids: &[NodeId]| nodes.iter().any(|node| may_serve(node) && ids.contains(&node.id));
        let (has_complete_member, has_incomplete_member) = (is_served_by(complete), is_served_by(incomplete));

        for node in nodes {
            if incomplete.contains(&node.id) {
                node.needs.lacks_tables = true;
                let suspicion = match node.condition {
                    _ if node.unique.is_some() || node.has_running_transfer() => Suspicion::None,
                    _ if may_serve(node) && has_complete_member => Suspicion::MayHaveDiverged,
                    _ if has_incomplete_member && !has_complete_member => Suspicion::None,
                    _ => Suspicion::Damaged,
                };
                node.needs.data = node.needs.data.max(suspicion);
            } else if complete.contains(&node.id) && has_incomplete_member && !has_complete_member {
                // Its next start can end in an SST from a node without those tables.
                node.needs.data = Suspicion::MayHaveDiverged;
                node.unique.iter_mut().for_each(|unique| unique.is_contested = true);
            }
        }
    }

    /// Records what the remedies of a failure say about the nodes: which need a restart, and whose data must go.
    fn apply_remedies(&mut self, fault: &OpenFault) {
        let nodes = &mut self.state.nodes;
        // Which node has other data follows from votes and views, and not from who logged the error.
        let is_divergence_known = nodes.iter().any(|node| node.unique.is_some());

        // A server that has left after an apply error is inconsistent, even if the lines of the vote are missing.
        for node in nodes.iter_mut().filter(|node| fault.is_inconsistency && fault.nodes.contains(&node.id)) {
            if node.condition == Condition::Detached && node.unique.is_none() {
                node.needs.data = node.needs.data.max(Suspicion::Damaged);
            }
        }

        let mut has_milder_remedy = false;
        for remedy in &fault.remedies {
            let needs_restart = remedy.kind == RemedyKind::Restart
                || (remedy.kind == RemedyKind::Fix && remedy.risk >= Risk::Restart && remedy.then.is_none());
            let is_targeted = |node: &&mut Node| remedy.role != NodeRole::Every && remedy.nodes.contains(&node.id);

            for node in nodes.iter_mut().filter(is_targeted) {
                node.needs.restart |= needs_restart;
                if remedy.kind == RemedyKind::Restart {
                    presume_out_of_service(node);
                }

                // A healthy start is in progress, which may already be the SST that the remedy asks for.
                if node.condition == Condition::Joining && !node.needs.is_failing_to_start {
                    continue;
                }
                let suspicion = suspicion_of(node, remedy.kind, fault, is_divergence_known, has_milder_remedy);
                node.needs.data = node.needs.data.max(suspicion);
            }
            has_milder_remedy |= matches!(remedy.kind, RemedyKind::Fix | RemedyKind::Restart);
        }
    }
}

/// Returns what a remedy of this kind says about the data of its node. `has_milder_remedy` says whether a fix or a
/// restart precedes it in `fault`.
fn suspicion_of(
    node: &Node,
    kind: RemedyKind,
    fault: &OpenFault,
    is_divergence_known: bool,
    has_milder_remedy: bool,
) -> Suspicion {
    let is_comparison = fault.basis == Basis::Comparison;
    let has_won_vote = fault.is_inconsistency && node.condition.is_member();

    match kind {
        RemedyKind::Discard if node.is_new || is_divergence_known || has_won_vote => Suspicion::None,
        RemedyKind::Discard => Suspicion::MayHaveDiverged,
        RemedyKind::Rebuild if is_comparison && has_milder_remedy => Suspicion::MayNeedRebuild,
        RemedyKind::Rebuild if is_comparison => Suspicion::MayHaveDiverged,
        RemedyKind::Rebuild if has_won_vote => Suspicion::None,
        RemedyKind::Rebuild if fault.is_inconsistency || has_milder_remedy => Suspicion::MayNeedRebuild,
        RemedyKind::Rebuild => Suspicion::Damaged,
        _ => Suspicion::None,
    }
}

/// Records whether the start of a node fails, must be repeated, or cannot succeed with the files that it has.
fn assess_start(node: &mut Node, observed: &ClusterState, failures: &[OpenFault]) {
    let is_at_fault = node.unique.is_some() || failures.iter().any(|fault| fault.nodes.contains(&node.id));
    // A server may run without Galera on purpose.
    if node.last_service == LastService::Standalone && !is_at_fault {
        node.condition = Condition::Unknown;
    }

    node.needs.is_failing_to_start = is_failing_to_start(node, is_at_fault, failures);
    // A server that is still starting accepts no statement that would reload its TLS files.
    node.needs.restart |= node.is_waiting() && failures.iter().any(|fault| fault.replaces_tls_files_of(&node.id));

    let has_unusable_sst = node.has_sst_filled_volume() || observed.lacks_redo_log(node);
    if has_unusable_sst && (node.condition == Condition::Down || node.needs.is_failing_to_start) {
        node.needs.data = Suspicion::Damaged;
    }
}

/// Records that a node which a remedy starts is not in the cluster, if nothing else is known about it.
fn presume_out_of_service(node: &mut Node) {
    if node.host.is_none() && node.condition == Condition::Unknown {
        node.condition = Condition::Unreachable;
    }
}

/// Returns whether the start of a node fails and may be repeated. The time that a start has taken is never a reason.
fn is_failing_to_start(node: &Node, is_at_fault: bool, failures: &[OpenFault]) -> bool {
    let failed_starts = node.runs.failed_starts;
    match node.condition {
        // A live probe may fall into the pause before the first automatic restart. A start that is requested during
        // that attempt would only wait for it, and it has the old configuration.
        Condition::Down => {
            let may_restart = failed_starts == 1 || node.unit.as_ref().is_some_and(|unit| unit.is_active);
            failed_starts >= 2 || (may_restart && node.is_observed && is_at_fault)
        }
        Condition::Joining => will_current_start_fail(node, failures),
        _ => false,
    }
}

/// Returns whether the start that is in progress on a node will fail.
fn will_current_start_fail(node: &Node, failures: &[OpenFault]) -> bool {
    if node.is_volume_too_small() {
        return true;
    }
    // Whatever has failed before, a stop would discard what has arrived.
    if node.transfer.is_some_and(|sizes| sizes.is_making_progress()) {
        return false;
    }

    let has_no_transfer = node.transfer.is_none() || failures.iter().any(|fault| fault.opens_ports_of(&node.id));
    if has_no_transfer && failures.iter().any(|fault| fault.edits_options_of(&node.id)) {
        return true;
    }

    let mut causes = failures.iter().filter(|fault| !matches!(fault.basis, Basis::Effect | Basis::Comparison));
    causes.any(|fault| ends_start(fault, node))
}

/// Returns whether a fault shows that the start that is in progress on `node` will fail.
fn ends_start(fault: &OpenFault, node: &Node) -> bool {
    let is_related = fault.nodes.contains(&node.id) || fault.observed_by.contains(&node.id);
    let is_of_this_start =
        is_related && node.runs.started_at.is_some_and(|start| fault.last_seen >= Some(start.trunc_subsecs(0)));

    if node.has_running_transfer() {
        ends_transfer(fault, node)
    } else if node.runs.failed_starts >= 2 {
        fault.recurrence != Recurrence::Timeout || is_of_this_start
    } else if node.awaits_primary && node.runs.started_at.is_none() {
        // A rotated log has lost the start line of this server, which still waits with the settings that it had then.
        fault.replaces_tls_files_of(&node.id)
            || fault.remedies.iter().any(|remedy| remedy.then.is_some() && remedy.nodes.contains(&node.id))
    } else if node.last_transfer == LastTransfer::WithoutDonor {
        // A joiner keeps asking for a donor until one is free, but only with the options that it has read at its start.
        is_of_this_start && fault.needs_new_start_of(&node.id)
    } else {
        is_of_this_start
    }
}

/// Returns whether a fault shows that the running transfer to `joiner` will fail. That takes a line about this attempt, or
/// an earlier failure that is certain to recur and that this attempt has not got past.
fn ends_transfer(fault: &OpenFault, joiner: &Node) -> bool {
    let LastTransfer::Running { requested_at, has_outlasted_failures } = joiner.last_transfer else { return false };
    let is_logged_by = |id: &NodeId, since: Option<NaiveDateTime>| {
        fault.observed_by.contains(id) && since.is_some_and(|since| fault.last_own_line >= Some(since.trunc_subsecs(0)))
    };

    let is_logged_by_donor = joiner.donor.as_ref().is_some_and(|donor| is_logged_by(donor, requested_at));
    let will_recur =
        fault.recurrence == Recurrence::Certain && joiner.runs.failed_starts >= 2 && !has_outlasted_failures;
    is_logged_by(&joiner.id, joiner.runs.started_at)
        || (is_logged_by_donor && (fault.nodes.contains(&joiner.id) || fault.recurrence == Recurrence::Certain))
        || will_recur
}
