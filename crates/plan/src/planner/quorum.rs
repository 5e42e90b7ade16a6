//! Restores the quorum of running nodes: by the return of the missing members, or with `pc.bootstrap`.

use std::ops::ControlFlow::{self, Continue};

use galera_rca_model::cluster::last_view::LastView;
use galera_rca_rules::tables::RunbookStage::{self, Rejoin};
use galera_rca_text::node_id::NodeId;

use super::situation::Situation;
use super::{Planner, append, is_absent, is_trusted};
use crate::state::{ClusterState, Condition, Node};
use crate::steps::Steps;
use crate::{NodeRole, Question, Step};

/// Returns whether the running nodes can get their quorum back neither by waiting nor by `pc.bootstrap`, so that all servers
/// must be stopped.
pub(super) fn needs_full_stop(state: &ClusterState, nodes: &[Node]) -> bool {
    let is_beyond_repair = has_lost_uuid(state)
        && !nodes.iter().any(|node| may_be_primary(node) || node.unique.is_some())
        && node_to_force(state, nodes).is_none();
    let mut survivors = nodes.iter().filter(|node| node.condition == Condition::NonPrimary);
    // Such a node cannot be started in order to restore the quorum.
    let lacks_container = nodes.iter().any(|node| node.has_bootstrap_container && node.condition == Condition::Down);
    (is_beyond_repair || lacks_container || survivors.all(Node::is_outdated_survivor))
        && !state.has_unseen_members
        && !Steps::new(state).has_stateful_set()
}

fn has_lost_uuid(state: &ClusterState) -> bool {
    state.nodes.iter().chain(&state.arbitrators).any(|node| node.last_view == LastView::LostUuid)
}

fn may_be_primary(node: &Node) -> bool {
    matches!(node.condition, Condition::Unknown | Condition::Unreachable)
}

fn is_survivor(node: &Node) -> bool {
    node.condition == Condition::NonPrimary && is_trusted(node)
}

/// Returns whether a node is neither running without quorum nor to be rebuilt, and has data of the cluster.
fn is_missing(node: &Node) -> bool {
    is_trusted(node) && !is_survivor(node) && !(node.is_new && node.condition == Condition::Detached)
}

/// Returns whether a node was in the last primary view, and is now down or unreachable.
fn is_lost_voter(node: &Node) -> bool {
    node.last_view == LastView::Member && is_absent(node)
}

/// Returns whether the server of a node may be running, and no log shows what it has done.
fn is_unseen(node: &Node) -> bool {
    let has_empty_log = node.runs.started_at.is_none() && node.seqno().is_none() && !node.is_collected;
    (node.host.is_none() || has_empty_log) && node.condition != Condition::Down
}

/// Returns the most advanced running node, if the evidence or a check can show that no other node is Primary or ahead of it.
fn node_to_force<'n>(state: &ClusterState, nodes: &'n [Node]) -> Option<&'n Node> {
    let survivors = Vec::from_iter(nodes.iter().filter(|node| is_survivor(node)));
    let best = *survivors.iter().rev().max_by_key(|node| node.seqno())?;

    let can_check = best.last_view == LastView::Member
        && best.seqno().is_some()
        && state.state_uuid.is_some()
        && !state.has_unexplained_last_member()
        && !Steps::new(state).has_stateful_set();
    let can_be_ruled_out = |node: &Node| match may_be_primary(node) {
        true => can_check && is_trusted(node) && node.was_dropped() && !node.is_host_unreachable,
        false => !is_missing(node) || node.has_stopped_behind(best) || (can_check && node.seqno() <= best.seqno()),
    };

    let are_comparable = survivors.len() == 1 || survivors.iter().all(|node| node.seqno().is_some());
    (are_comparable && !state.has_unseen_members && nodes.iter().all(can_be_ruled_out)).then_some(best)
}

impl Planner<'_> {
    /// Returns one of the members, if they can lose their quorum for good when the plan stops the servers that keep crashing.
    pub(super) fn member_that_depends_on_crash_loop(&self) -> Option<Node> {
        // Pacemaker restarts a server without quorum, and a StatefulSet cannot keep single pods stopped.
        let is_managed = self.steps.platform().restarts_servers() || self.steps.has_stateful_set();
        let member = self.nodes.iter().find(|node| node.depends_on_crashed_peers && node.condition.is_member())?;
        (self.situation.has_primary_component()
            && !self.state.has_unseen_members
            && !is_managed
            && !member.has_missed_death)
            .then(|| member.clone())
    }

    /// Brings back the members of the last primary view, which loses nothing. Uses `pc.bootstrap` if that cannot succeed.
    pub(super) fn restore_quorum(&mut self) -> ControlFlow<()> {
        self.stop_hindering_starts();
        let present = self.select(|node| self.is_present(node));
        let Some(best) = present.into_iter().rev().max_by_key(Node::seqno) else {
            return self.ask_for_source("No running node has data that is known to be right.");
        };
        self.stop_diverged_nodes(Rejoin, Condition::may_connect);

        let awaited = self.select(|node| self.is_awaited(node));
        let can_force = !self.is_recovering() && node_to_force(self.state, &self.nodes).is_some();
        if can_force && self.is_waiting_futile(&awaited) {
            self.force_quorum(&best);
            return Continue(());
        }

        // The steps of a branch have no branches, so a failed comparison would only lead to this plan again.
        let needs_no_comparison = self.force_steps(&best).iter().all(|step| !step.runs_recovery);
        let force = if can_force && awaited.is_empty() && needs_no_comparison {
            self.stop_missing_nodes();
            Some(self.force_steps(&best))
        } else {
            None
        };
        self.await_members(&best, &awaited, force);
        Continue(())
    }

    /// Returns whether pc.recovery is to restore the primary component.
    fn is_recovering(&self) -> bool {
        self.situation == Situation::Recovering
    }

    /// Returns whether a node is running, and waits for the other members of its last view.
    fn is_present(&self, node: &Node) -> bool {
        is_survivor(node) || (self.is_recovering() && node.is_waiting())
    }

    /// Returns whether a node counts toward the quorum that is to be restored.
    fn has_vote(&self, node: &Node) -> bool {
        self.is_recovering() || node.last_view == LastView::Member
    }

    /// Returns whether a node must stay stopped during pc.recovery.
    fn blocks_recovery(&self, node: &Node) -> bool {
        let blockers = self.state.recovery_blockers.as_deref().unwrap_or_default();
        // A node that had left earlier keeps pc.recovery from completing, or restores its own, older view.
        self.is_recovering() && (blockers.contains(&node.id) || node.last_view == LastView::LeftEarlier)
    }

    /// Returns whether the plan brings a node back in order to restore the quorum.
    fn is_awaited(&self, node: &Node) -> bool {
        is_missing(node) && !self.is_present(node) && self.has_vote(node) && !self.blocks_recovery(node)
    }

    /// Returns whether the quorum cannot return by itself, even if the `awaited` members do.
    fn is_waiting_futile(&self, awaited: &[Node]) -> bool {
        let has_lost_nodes = !self.state.choices.without.is_empty();
        let lacks_voter = self.nodes.iter().any(|node| !is_trusted(node) && self.has_vote(node));

        has_lost_uuid(self.state) || (awaited.is_empty() && (has_lost_nodes || lacks_voter))
    }

    /// Stops the servers that block pc.recovery, or that are starting with options that the plan has repaired.
    fn stop_hindering_starts(&mut self) {
        let steps = self.steps;
        if self.is_recovering() {
            for node in self.select(|node| self.blocks_recovery(node) && node.condition != Condition::Down) {
                self.push(steps.stop_starting(&node, Rejoin, ", so that the other nodes can recover without it"));
            }
        } else {
            for node in self.select(|node| node.condition == Condition::Joining && node.needs.restart) {
                self.push(steps.stop_starting(&node, Rejoin, ", because the repair takes effect only at a start"));
            }
        }
    }

    /// Makes `best` Primary with `pc.bootstrap`. If another node turns out to be ahead, all servers are stopped
    /// instead.
    fn force_quorum(&mut self, best: &Node) {
        self.stop_missing_nodes();
        for mut step in self.force_steps(best) {
            if matches!(step.question, Some(Question::IsNotAheadOf(_))) {
                step = self.or_full_stop(step, "If not");
            }
            self.push(step);
        }
    }

    /// Starts the `awaited` members, and waits until `best` is Primary. `force` are the steps in case it does not become so.
    fn await_members(&mut self, best: &Node, awaited: &[Node], force: Option<Vec<Step>>) {
        let steps = self.steps;
        let can_force = force.is_some();
        let absent = Vec::from_iter(awaited.iter().filter(|node| is_absent(node) || may_be_primary(node)));
        for node in &absent {
            self.examine_if_unexplained(node);
        }

        if !absent.is_empty() && !best.is_outdated_survivor() {
            self.stop_outdated_survivors(Rejoin);
        }
        let withheld = self.voters_that_may_be_ahead(&absent);
        for node in absent.iter().filter(|node| !withheld.contains(&node.id)) {
            self.push(steps.start_for_quorum(node));
        }
        self.start_arbitrators_for_quorum(&withheld, can_force);

        let wait = steps.wait_for_quorum(best, absent.first().copied(), can_force);
        let wait = match force {
            Some(force) => wait.or_else("If it is still non-Primary after a minute:", force),
            None => self.with_fallback_of_wait(wait, &absent),
        };
        self.push(wait);

        for node in absent {
            self.push(steps.wait_for_join(node).joining(2).omitted_from_outline());
        }
    }

    /// Stops the nodes without quorum that could restore an older view than the last primary one.
    pub(super) fn stop_outdated_survivors(&mut self, stage: RunbookStage) {
        for node in self.select(Node::is_outdated_survivor) {
            self.push(self.steps.stop(&node, stage, ", so that it cannot restore its own, older view"));
        }
    }

    /// Returns those of the `absent` members and the lost arbitrators that may have continued together unseen. They would
    /// be ahead of the view that their starts restore, and `safe_to_bootstrap` would not show that.
    fn voters_that_may_be_ahead(&self, absent: &[&Node]) -> Vec<NodeId> {
        let arbitrators =
            self.arbitrators.iter().filter(|node| node.last_view == LastView::Member && may_be_primary(node));
        let voters = Vec::from_iter(absent.iter().copied().chain(arbitrators));
        // A log that shows no end of its server may be an old copy. The logs of the other voters would reveal that.
        let may_be_old = |node: &Node| node.may_be_frozen() && !node.has_current_evidence();

        let suspects = Vec::from_iter(voters.iter().filter(|node| is_unseen(node) || may_be_old(node)));
        if suspects.len() < 2 || !suspects.iter().any(|node| is_unseen(node)) {
            return Vec::new();
        }
        suspects.into_iter().map(|node| node.id.clone()).collect()
    }

    /// Starts the arbitrators of the last primary view, except the `withheld` ones. If the plan `can_force` the quorum,
    /// also restarts the repaired ones.
    fn start_arbitrators_for_quorum(&mut self, withheld: &[NodeId], can_force: bool) {
        let steps = self.steps;
        let is_wanted = |node: &&Node| node.last_view == LastView::Member && !withheld.contains(&node.id);
        for arbitrator in self.arbitrators.clone().iter().filter(is_wanted) {
            // With no primary component left, a log that ends in one is that of a garbd that has died.
            if is_absent(arbitrator) || matches!(arbitrator.condition, Condition::PresumedMember | Condition::Unknown) {
                let reason = " The primary component recovers when its members reconnect.";
                self.push(steps.start_arbitrator(arbitrator, reason));
            } else if arbitrator.needs.restart && can_force {
                // Until it has loaded its repaired files, it would split the group again.
                let text = "Restart garbd, so that its repair takes effect. Do not wait for it to join.".to_owned();
                self.push(Step { text, ..steps.restart_arbitrator(arbitrator) });
            }
        }
    }

    /// Adds to `wait` what to do if the quorum does not return with the `absent` members, and cannot be forced.
    fn with_fallback_of_wait(&mut self, wait: Step, absent: &[&Node]) -> Step {
        if self.state.has_unseen_members {
            let text = "If it is still non-Primary after a minute, do not force a primary component. The cluster may \
                        have members that these logs do not show, and they may still be Primary:";
            return wait.or_else(text, vec![self.steps.collect()]);
        }

        let condition = "If no node is Primary after two minutes, and no log shows a crash recovery in progress";
        let wait = self.or_full_stop(wait, condition);

        let may_have_lost_uuid = |node: &&Node| node.host.is_none() || node.runs.failed_starts > 0;
        // garbd keeps its UUID only if it can write to its working directory.
        let lacks_arbitrator = self.state.arbitrators.iter().any(is_lost_voter);
        let may_fail = lacks_arbitrator || has_lost_uuid(self.state) || absent.iter().any(may_have_lost_uuid);
        if may_fail {
            self.offer_manual_bootstrap(Steps::mention_full_stop(wait, self.can_bootstrap_manually()))
        } else {
            wait
        }
    }

    /// Stops the servers whose positions no query shows. They would join as soon as there is a primary component.
    fn stop_missing_nodes(&mut self) {
        let steps = self.steps;
        for node in
            self.select(|node| is_missing(node) && node.condition != Condition::Down && self.state.may_stop(node))
        {
            if !node.is_observed {
                self.push(steps.check_not_primary(&node));
            }
            let stop = if node.condition == Condition::Detached { Steps::stop } else { Steps::stop_starting };
            self.push(stop(steps, &node, Rejoin, ", so that its data can be checked before it joins"));
        }
    }

    /// Returns the checks that no node is Primary or ahead of `best`, followed by `pc.bootstrap`.
    fn force_steps(&self, best: &Node) -> Vec<Step> {
        let steps = self.steps;
        let mut force = Vec::new();
        self.select(is_survivor).iter().for_each(|node| append(&mut force, steps.check_still_non_primary(node)));

        let missing = self.select(is_missing);
        missing.iter().for_each(|node| append(&mut force, steps.check_stopped(node, NodeRole::Joiner)));
        for observed in self.state.nodes.iter().filter(|node| missing.iter().any(|own| own.id == node.id)) {
            if !observed.has_stopped_behind(best) && !observed.was_dropped() {
                append(&mut force, steps.check_not_ahead(observed, best.seqno().unwrap_or(-1), best.id.name()));
            }
        }

        force.push(steps.force_primary(best));
        force
    }

    /// Adds the branch that stops all servers for a bootstrap if `step` fails. `condition` begins its sentence.
    fn or_full_stop(&self, step: Step, condition: &str) -> Step {
        let steps = self.steps;
        let mut fallback = Vec::new();
        let reason = ". Without quorum, it serves no clients";
        let may_stop_all = self.state.nodes.iter().all(|node| self.state.may_stop(node));
        fallback.extend(steps.stop_cluster(Rejoin, reason).filter(|_| may_stop_all));
        for node in if steps.can_stop_cluster() || !may_stop_all { &[] } else { &self.state.nodes[..] } {
            let stop = if node.condition.accepts_connections() { Steps::stop } else { Steps::stop_or_kill };
            append(&mut fallback, stop(steps, node, Rejoin, reason));
        }
        fallback.push(steps.collect());

        step.or_else(format!("{condition}, the cluster needs a bootstrap:"), fallback)
    }
}
