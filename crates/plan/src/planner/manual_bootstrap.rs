//! Plans a bootstrap for which a person compares the positions, because the evidence does not have all of them.
//!
//! A new plan from new evidence checks more, and stays the first choice. These steps are for a reader who cannot get one, as
//! with a plan in a ticket, and they let FIX show the whole way to a running cluster.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;

use super::situation::Situation;
use super::{Planner, is_trusted};
use crate::state::{Condition, LastService, Node};
use crate::steps::{Ban, Steps};
use crate::{Action, NodeRole, Step};

impl Planner<'_> {
    /// Returns whether a person can choose the node by its seqno, and the commands are the same for every choice.
    pub(super) fn can_bootstrap_manually(&self) -> bool {
        // The bootstrap would pass over a node with other data, which cannot be saved without its evidence.
        let can_save = |node| is_trusted(node) || self.state.has_evidence_of(node);
        self.does_highest_seqno_decide()
            && self.nodes.iter().all(|node| can_save(node) && !node.has_bootstrap_container)
    }

    /// Returns whether the highest seqno is all that decides: the nodes are known, none is chosen, and nothing suggests
    /// a second history.
    pub(super) fn does_highest_seqno_decide(&self) -> bool {
        let state = self.state;
        let platform = self.steps.platform();

        self.nodes.len() > 1
            && state.choices.keep.is_none()
            && self.nodes.iter().all(is_comparable)
            && self.nodes.iter().any(is_trusted)
            && !state.has_unexplained_last_member()
            && !(state.has_unseen_members || state.may_have_split)
            && !(self.steps.has_stateful_set() || platform.supports(Operation::RecoverCluster))
    }

    /// Plans the manual bootstrap as an alternative to `step`, which is the next one. Returns `step` unchanged if there is no
    /// such alternative.
    pub(super) fn offer_manual_bootstrap(&mut self, step: Step) -> Step {
        if !self.can_bootstrap_manually() {
            return step;
        }
        if self.manual_bootstrap.is_empty() {
            let is_fallback = !matches!(step.action, Action::Collect | Action::Decide);
            self.manual_bootstrap = self.clone().bootstrap_manually(is_fallback);
        }
        Step { offers_continuation: true, ..step }
    }

    /// Returns the steps so far, a collection as a separator, and the steps of the manual bootstrap.
    fn bootstrap_manually(mut self, is_fallback: bool) -> Vec<Step> {
        let steps = self.steps;
        self.situation = Situation::Stopped;
        self.planned.extend([steps.collect(), Steps::introduce_manual_bootstrap(is_fallback)]);
        self.nodes.iter_mut().for_each(|node| node.is_host_unreachable = false);
        self.stop_all_servers();

        // The repairs that are already planned are not repeated.
        (self.online_fixes, self.arbitrator_fixes, self.fixes_after_saving, self.offline_fixes) = Default::default();
        let open_faults = Vec::from_iter(self.faults.iter().filter(|fault| !fault.is_corrected));
        self.fix(&open_faults, |_| true);

        let candidates = self.select(is_trusted);
        self.prepare_all_starts();
        self.bootstrap_most_advanced(&candidates);

        if self.rejoin().is_continue() {
            self.start_arbitrators();
            self.verify();
        }
        self.planned
    }

    /// Removes the bootstrap settings of every node, and makes its container use a changed definition.
    fn prepare_all_starts(&mut self) {
        for node in self.nodes.clone() {
            self.remove_bootstrap_flag(&node, Rejoin);
            if self.has_unapplied_changes(&node) {
                self.planned.extend(self.steps.apply_changes(&node));
            }
        }
    }

    /// Has a person compare the positions of `candidates`, bootstrap the most advanced one, and start the others.
    fn bootstrap_most_advanced(&mut self, candidates: &[Node]) {
        let steps = self.steps;
        for node in candidates {
            self.examine_if_unexplained(node);
        }
        for node in candidates {
            self.push(steps.show_position(node, self.has_planned(Action::RecoverPosition, node)));
        }
        self.clean_up_after_transfers();

        for step in steps.bootstrap_highest(candidates) {
            self.record(step);
        }
        for fix in std::mem::take(&mut self.online_fixes) {
            self.planned.push(fix.on(NodeRole::MostAdvanced, &[]));
        }

        let are_all_candidates = candidates.len() == self.nodes.len();
        for node in candidates {
            let start = self.with_holds_released(steps.start(node, None).joining(2));
            self.record(Steps::unless_bootstrapped(start, node, are_all_candidates));
        }
    }

    /// Stops every server that runs, or that a manager may start, after a check that none is Primary.
    fn stop_all_servers(&mut self) {
        let steps = self.steps;
        let is_managed = steps.platform().restarts_servers();
        let may_run = self.select(|node| {
            node.condition != Condition::Down
                || ((self.is_restarted_by_manager(node) || self.is_restarted_by_unit(node))
                    && !self.has_planned(Action::Stop, node))
        });

        may_run.iter().for_each(|node| self.push(steps.check_not_primary(node)));
        self.planned.extend(steps.release_resource(Ban::All));
        for node in &may_run {
            let node = self.state.nodes.iter().find(|observed| observed.id == node.id).unwrap_or(node);
            let stop = if node.condition.accepts_connections() { Steps::stop } else { Steps::stop_starting };
            self.push(stop(steps, node, Rejoin, ", so that its position is final"));
        }

        for node in self.select(|node| !is_managed && !self.has_planned(Action::Stop, node)) {
            self.push(steps.check_stopped(&node, NodeRole::Joiner));
        }
    }
}

/// Returns whether nothing about the data of a node speaks against a choice by seqno.
fn is_comparable(node: &Node) -> bool {
    // The cluster has continued without such a node, so it is no candidate, and its data is saved.
    let is_superseded = !node.is_contested()
        && match node.reason() {
            Some(Reason::LostVote { .. }) => true,
            // Without its log, it may have been in a second primary component.
            Some(Reason::AheadOfBootstrap) => node.has_own_history,
            Some(Reason::AheadOfCluster) => node.last_view == LastView::LeftEarlier,
            _ => false,
        };
    let may_be_only_copy = node.is_damaged() && node.last_service == LastService::LastMember;

    (node.unique.is_none() || is_superseded) && node.last_service != LastService::Standalone && !may_be_only_copy
}

/// Returns the steps of the manual bootstrap among `all`, which is the result of [`Planner::bootstrap_manually`] with the
/// repairs of obstacles. `main` are the steps of the plan.
pub(super) fn own_steps(all: Vec<Step>, main: &[Step]) -> Vec<Step> {
    let earlier = Vec::from_iter(main.iter().take_while(|step| !step.offers_continuation));
    let own = all.into_iter().skip_while(|step| step.action != Action::Collect).skip(1);
    let remaining = own.filter(|step| step.action != Action::Fix || !earlier.contains(&step));
    remaining.map(|step| Step { stage: step.stage.max(Rejoin), ..step }).collect()
}
