//! Begins a plan with what prevents further damage: members keep running, and differing data is kept apart.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::RunbookStage;

use super::situation::Situation;
use super::{Planner, append, must_rejoin};
use crate::fault::Basis;
use crate::state::{ClusterState, Condition, LastService, Node, Origin, Position, UniqueData};
use crate::steps::Steps;
use crate::{Action, Outline, Step};

/// Returns whether a member must stop taking writes while a person chooses between two histories. Every further write
/// would have to be merged by hand, but a majority of the nodes stays in service.
pub(super) fn stops_writes_for_choice(node: &Node, state: &ClusterState) -> bool {
    let nodes = &state.nodes;
    let component_size = nodes.iter().filter(|other| other.id == node.id || node.runs_with(other)).count();

    // A side that is no larger is not worth an outage if it has closed its provider, or is the one that has split off.
    let other_side = Vec::from_iter(nodes.iter().filter(|other| has_rival_history(other)));
    let has_prevailed = other_side.len() <= component_size
        && other_side
            .iter()
            .all(|other| other.condition == Condition::Detached || was_bootstrapped_beside(other, node, state));

    node.condition.is_member() && !has_prevailed && 2 * component_size <= nodes.len()
}

/// Returns whether the model shows that a node has a second history, for or against which a person must decide.
fn has_rival_history(node: &Node) -> bool {
    use Reason::{AheadOfBootstrap, AheadOfCluster, NoPosition, OtherComponent, OtherUuid};
    match node.unique {
        Some(UniqueData { origin: Origin::History { reason, is_likely }, is_contested: true, .. }) => match reason {
            OtherComponent | OtherUuid | NoPosition => true,
            AheadOfBootstrap | AheadOfCluster => is_likely,
            _ => false,
        },
        _ => false,
    }
}

/// Returns whether `node` has formed a second primary component by a bootstrap, while `member` kept running in the first.
pub(super) fn was_bootstrapped_beside(node: &Node, member: &Node, state: &ClusterState) -> bool {
    node.reason() == Some(Reason::OtherComponent)
        && node.runs.has_tried_bootstrap
        && member.runs.started_at.is_some_and(|started| Some(started) < node.runs.started_at.min(state.parted_at))
        && member.condition.is_member()
        && member.unique.is_none()
        && !member.has_missed_death
}

impl Planner<'_> {
    /// Stops further damage: a restart of the last member, a restart loop, and writes to data that will be replaced.
    pub(super) fn isolate(&mut self) {
        let has_left_galera = |node: &Node| {
            node.last_service == LastService::Standalone && node.condition == Condition::Detached && node.was_member
        };
        for node in self.select(has_left_galera) {
            self.push(Steps::ask_whether_standalone_is_intended(&node));
        }

        self.rule_out_old_component();
        self.keep_last_member_running();
        self.add_protections_of_faults();

        for node in self.select(|node| self.has_stale_safe_flag(node)) {
            self.push(Steps::distrust_safe_flag(&node));
        }
        if !self.state.choices.without.is_empty() {
            self.push(self.steps.give_up(&self.state.choices.without));
        }

        self.keep_unique_data_out();
        self.stop_before_manager_restarts();
        self.stop_restart_loops();

        for node in self.select(|node| self.must_stop_writes(node)) {
            self.push(self.steps.stop_writes(&node));
        }
    }

    /// Warns against a restart of the only member while other nodes must rejoin.
    fn keep_last_member_running(&mut self) {
        if let [last] = self.select(|node| node.condition.is_member()).as_slice()
            && last.condition == Condition::Member
            && !last.is_refused_by_supervisor
            && self.situation != Situation::Stopped
            && self.nodes.iter().any(must_rejoin)
            && !self.nodes.iter().any(|node| node.condition == Condition::Unknown)
        {
            self.push(self.steps.keep_running(last));
        }
    }

    /// Appends the remedies of the faults that say what to avoid.
    fn add_protections_of_faults(&mut self) {
        // In a stopped cluster, only the data that the plan would clear needs protection.
        let is_stopped = self.situation == Situation::Stopped;
        for fault in self.faults.iter().filter(|fault| !is_stopped || fault.has_remedy(RemedyKind::Rebuild)) {
            for remedy in fault.remedies.iter().filter(|remedy| remedy.kind == RemedyKind::Protect) {
                // What to avoid in a stall has a section of its own.
                let outline = if fault.basis == Basis::Stall { Outline::Omitted } else { Outline::Text };
                self.push(Step { outline, ..Step::new(RunbookStage::Isolate, Action::Protect, remedy.step.clone()) });
            }
        }
    }

    /// Keeps the nodes that may have writes that the cluster lacks from joining it.
    fn keep_unique_data_out(&mut self) {
        let steps = self.steps;
        if self.situation == Situation::Undecided {
            for node in self.select(|node| node.unique.is_some() && !node.condition.is_member()) {
                self.push(steps.keep_out(&node));
            }
        }

        for node in self.select(|node| node.unique.is_some() && node.condition == Condition::Joining) {
            self.push(steps.stop_starting(&node, RunbookStage::Isolate, " at once, before an SST replaces its data"));
        }
    }

    /// Stops the servers whose starts keep failing, and keeps the quorum of a member that depends on them.
    fn stop_restart_loops(&mut self) {
        let steps = self.steps;
        let dependent_member = self.member_that_depends_on_crash_loop();
        let may_loop = |node: &Node| node.needs.is_failing_to_start || dependent_member.is_some();
        let looping = self.select(|node| may_loop(node) && self.needs_stop_to_end_loop(node));

        // However current the evidence was, somebody may have repaired and bootstrapped one of them since.
        if matches!(self.situation, Situation::Stopped | Situation::HostsMissing | Situation::EvidenceMissing) {
            for node in &looping {
                self.push(Step { stage: RunbookStage::Isolate, ..steps.check_not_primary(node) });
            }
        }

        for node in looping {
            let reason = ", so that no further start fails during the repair";
            let mut step = steps.stop_starting(&node, RunbookStage::Isolate, reason);
            if node.condition == Condition::Joining {
                step = step
                    .unless("If you have already fixed the cause, let the current start finish instead.", Vec::new());
            }
            self.push(step);
        }

        if let Some(member) = dependent_member {
            let peers = self.select(|node| node.id != member.id);
            // `push` would treat the wait as a rejoin.
            append(&mut self.planned, steps.keep_quorum(&member, &peers));
        }
    }

    /// Returns whether a node outside the cluster can be started again automatically, and no other step prevents that.
    fn needs_stop_to_end_loop(&self, node: &Node) -> bool {
        if node.condition.is_member() || node.has_inactive_unit() || self.has_planned(Action::Stop, node) {
            return false;
        }

        // The bootstrap stops a waiting server, after a check that it has not become Primary.
        let is_stopped_later = node.is_waiting() && self.situation == Situation::Stopped;
        // Pods are then stopped all at once, or not at all.
        let is_left_to_platform =
            self.stops_all_pods() || self.bans_all_nodes() || self.stops_all_units() || self.is_left_to_manager();
        !is_stopped_later && !is_left_to_platform
    }

    /// Returns whether a node takes writes that the plan may have to discard or to merge.
    fn must_stop_writes(&self, node: &Node) -> bool {
        if self.situation == Situation::Undecided && node.condition.is_member() {
            stops_writes_for_choice(node, self.state)
        } else {
            node.unique.is_some() && node.is_serving()
        }
    }

    /// Checks that the nodes whose logs end in an earlier primary component are no longer in it, and then stops them.
    fn rule_out_old_component(&mut self) {
        let is_left_behind = |node: &Node| {
            node.condition == Condition::PresumedMember
                && node.has_missed_death
                && node.unique.is_some()
                && !node.is_contested()
        };
        let nodes = self.select(is_left_behind);

        for node in &nodes {
            self.push(Step { stage: RunbookStage::Isolate, ..self.steps.check_not_primary(node) });
        }
        for node in nodes {
            let absent = Node { condition: Condition::Unreachable, ..node };
            self.push(self.steps.stop(
                &absent,
                RunbookStage::Isolate,
                ", so that it cannot rejoin before its data is saved",
            ));
        }
    }

    /// Returns whether a stopped node has `safe_to_bootstrap: 1`, although another node is running or has newer data.
    pub(super) fn has_stale_safe_flag(&self, node: &Node) -> bool {
        // A seqno that was logged before an unclean end is only a lower bound.
        let exact_seqno = node.seqno().filter(|_| !matches!(node.position, Position::AtLeast(_)));
        let is_ahead = |other: &Node| {
            other.condition == Condition::Member || exact_seqno.is_some_and(|seqno| other.seqno() > Some(seqno))
        };

        let is_chosen = self.state.choices.keep.as_ref().or(self.state.bootstrap.as_ref()) == Some(&node.id);
        let is_flagged = node.is_marked_safe && node.condition == Condition::Down && node.unique.is_none();
        is_flagged && !is_chosen && self.nodes.iter().any(is_ahead)
    }
}
