//! Restores the quorum of running nodes: by the return of the missing members, or with `pc.bootstrap`.

use std::ops::ControlFlow::{self, Continue};

use galera_rca_model::cluster::last_view::LastView;
use galera_rca_rules::tables::RunbookStage::Rejoin;

use super::{Planner, Situation, append, is_absent, is_trusted};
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
    (is_beyond_repair || lacks_container || survivors.all(is_outdated_survivor))
        && !state.has_unseen_members
        && !Steps::new(state).has_stateful_set()
}

/// Returns whether a node runs without quorum, and the primary component had continued without it. If the members come back,
/// it can restore its own, older view, and they abort because they are ahead of that.
fn is_outdated_survivor(node: &Node) -> bool {
    node.condition == Condition::NonPrimary && node.last_view == LastView::LeftEarlier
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
        let (state, steps) = (self.state, self.steps);
        let is_recovering = self.situation == Situation::Recovering;
        let is_present = |node: &Node| is_survivor(node) || (is_recovering && node.is_waiting());
        let blockers = state.recovery_blockers.as_deref().filter(|_| is_recovering).unwrap_or_default();
        // A node that had left earlier keeps pc.recovery from completing, or restores its own, older view.
        let is_blocker =
            |node: &Node| blockers.contains(&node.name) || (is_recovering && node.last_view == LastView::LeftEarlier);
        for node in self.select(|node| is_blocker(node) && node.condition != Condition::Down) {
            self.push(steps.stop_starting(&node, Rejoin, ", so that the other nodes can recover without it"));
        }
        let has_old_options =
            |node: &Node| !is_recovering && node.condition == Condition::Joining && node.needs.restart;
        for node in self.select(has_old_options) {
            self.push(steps.stop_starting(&node, Rejoin, ", because the repair takes effect only at a start"));
        }
        let Some(best) = self.select(is_present).into_iter().rev().max_by_key(Node::seqno) else {
            return self.ask_for_source("No running node has data that is known to be right.");
        };
        self.stop_diverged_nodes(Rejoin, Condition::may_connect);
        let has_vote = |node: &Node| is_recovering || node.last_view == LastView::Member;
        let awaited = self.select(|node| is_missing(node) && !is_present(node) && has_vote(node) && !is_blocker(node));
        let can_force = !is_recovering && node_to_force(state, &self.nodes).is_some();
        let lacks_voter = self.nodes.iter().any(|node| !is_trusted(node) && has_vote(node));
        let cannot_recover =
            has_lost_uuid(state) || (awaited.is_empty() && (!state.choices.without.is_empty() || lacks_voter));
        if can_force && cannot_recover {
            self.stop_missing_nodes();
            for step in self.force_steps(&best) {
                let step = if matches!(step.question, Some(Question::IsNotAheadOf(_))) {
                    self.or_full_stop(step, "If not")
                } else {
                    step
                };
                self.push(step);
            }
            return Continue(());
        }
        // The steps of a branch have no branches, so a failed comparison would only lead to this plan again.
        let needs_no_comparison = self.force_steps(&best).iter().all(|step| !step.runs_recovery);
        let force = (can_force && awaited.is_empty() && needs_no_comparison).then(|| {
            self.stop_missing_nodes();
            self.force_steps(&best)
        });
        self.await_members(&best, &awaited, force);
        Continue(())
    }

    /// Starts the `awaited` members, and waits until `best` is Primary. `force` are the steps in case it does not become so.
    fn await_members(&mut self, best: &Node, awaited: &[Node], force: Option<Vec<Step>>) {
        let steps = self.steps;
        let absent = Vec::from_iter(awaited.iter().filter(|node| is_absent(node) || may_be_primary(node)));
        absent.iter().for_each(|node| self.examine_if_unexplained(node));
        let must_stop = |node: &Node| !absent.is_empty() && is_outdated_survivor(node) && !is_outdated_survivor(best);
        for node in self.select(must_stop) {
            self.push(steps.stop(&node, Rejoin, ", so that it cannot restore its own, older view"));
        }
        // Several members without logs may have continued together, and would then be ahead of the view that they restore.
        let is_unseen = |node: &Node| {
            let has_empty_log = node.runs.started_at.is_none() && node.seqno().is_none() && !node.is_collected;
            (node.host.is_none() || has_empty_log) && node.condition != Condition::Down
        };
        let lost_arbitrators =
            self.arbitrators.iter().filter(|node| node.last_view == LastView::Member && is_absent(node));
        let may_be_ahead = absent.iter().copied().chain(lost_arbitrators).filter(|node| is_unseen(node)).count() > 1;
        for node in absent.iter().filter(|node| !(may_be_ahead && is_unseen(node))) {
            self.push(steps.start_for_quorum(node));
        }
        for arbitrator in self.arbitrators.clone().iter().filter(|node| node.last_view == LastView::Member) {
            // With no primary component left, a log that ends in one is that of a garbd that has died.
            if is_absent(arbitrator) || matches!(arbitrator.condition, Condition::PresumedMember | Condition::Unknown) {
                let reason = " The primary component recovers when its members reconnect.";
                self.push(steps.start_arbitrator(arbitrator, reason));
            } else if arbitrator.needs.restart && force.is_some() {
                // Until it has loaded its repaired files, it would split the group again.
                let text = "Restart garbd, so that its repair takes effect. Do not wait for it to join.".to_owned();
                self.push(Step { text, ..steps.restart_arbitrator(arbitrator) });
            }
        }
        let wait = steps.wait_for_quorum(best, absent.first().copied(), force.is_some());
        let wait = match force {
            Some(force) => wait.or_else("If it is still non-Primary after a minute:", force),
            None if self.state.has_unseen_members => {
                let text = "If it is still non-Primary after a minute, do not force a primary component. The cluster may \
                            have members that these logs do not show, and they may still be Primary:";
                wait.or_else(text, vec![steps.collect()])
            }
            None => {
                let condition =
                    "If no node is Primary after two minutes, and no log shows a crash recovery in progress";
                let wait = self.or_full_stop(wait, condition);
                let may_have_lost_uuid = |node: &&Node| node.host.is_none() || node.runs.failed_starts > 0;
                // garbd keeps its UUID only if it can write to its working directory.
                let lacks_arbitrator =
                    self.state.arbitrators.iter().any(|node| node.last_view == LastView::Member && is_absent(node));
                let may_fail = lacks_arbitrator || has_lost_uuid(self.state) || absent.iter().any(may_have_lost_uuid);
                if may_fail {
                    self.offer_manual_bootstrap(Steps::mention_full_stop(wait, self.can_bootstrap_manually()))
                } else {
                    wait
                }
            }
        };
        self.push(wait);
        for node in absent {
            self.push(steps.wait_for_join(node).joining(2).omitted_from_outline());
        }
    }

    /// Stops the servers whose positions no query shows. They would join as soon as there is a primary component.
    fn stop_missing_nodes(&mut self) {
        let steps = self.steps;
        for node in self.select(|node| is_missing(node) && node.condition != Condition::Down) {
            if !node.is_observed {
                self.push(steps.check_not_primary(&node));
            }
            let stop = if node.condition == Condition::Detached { Steps::stop } else { Steps::stop_starting };
            self.push(stop(steps, &node, Rejoin, ", so that its data can be checked before it joins"));
        }
    }

    /// Returns the checks that no node is Primary or ahead of `best`, followed by `pc.bootstrap`.
    fn force_steps(&self, best: &Node) -> Vec<Step> {
        let (steps, mut force) = (self.steps, Vec::new());
        self.select(is_survivor).iter().for_each(|node| append(&mut force, steps.check_still_non_primary(node)));
        let missing = self.select(is_missing);
        missing.iter().for_each(|node| append(&mut force, steps.check_stopped(node, NodeRole::Joiner)));
        for observed in self.state.nodes.iter().filter(|node| missing.iter().any(|own| own.name == node.name)) {
            if !observed.has_stopped_behind(best) && !observed.was_dropped() {
                append(&mut force, steps.check_not_ahead(observed, best.seqno().unwrap_or(-1), &best.name));
            }
        }
        force.push(steps.force_primary(best));
        force
    }

    /// Adds the branch that stops all servers for a bootstrap if `step` fails. `condition` begins its sentence.
    fn or_full_stop(&self, step: Step, condition: &str) -> Step {
        let (steps, mut fallback) = (self.steps, Vec::new());
        let reason = ". Without quorum, it serves no clients";
        fallback.extend(steps.stop_cluster(Rejoin, reason));
        for node in if steps.can_stop_cluster() { &[] } else { &self.state.nodes[..] } {
            let stop = if node.condition.accepts_connections() { Steps::stop } else { Steps::stop_or_kill };
            append(&mut fallback, stop(steps, node, Rejoin, reason));
        }
        fallback.push(steps.collect());
        step.or_else(format!("{condition}, the cluster needs a bootstrap:"), fallback)
    }
}
