//! Restores the primary component of a stopped cluster, or asks for the evidence that this needs.

use std::ops::ControlFlow::{self, Break, Continue};

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::prose::{capitalized, format_name_list};

use super::situation::Situation;
use super::{Planner, ids, is_trusted};
use crate::bootstrap::NO_NODE_TO_BOOTSTRAP;
use crate::state::{Condition, Node, Position};
use crate::steps::Steps;
use crate::{NodeRole, Step};

impl Planner<'_> {
    /// Restores the primary component, or ends the plan with what is needed for that.
    pub(super) fn restore_primary_component(&mut self) -> ControlFlow<()> {
        match self.situation {
            Situation::Running | Situation::PresumedRunning => Continue(()),
            _ if self.is_left_to_manager() => self.defer_to_manager(),
            Situation::QuorumLost | Situation::Recovering => self.restore_quorum(),
            Situation::HostsMissing => {
                let hosts = ids(&self.select(|node| node.is_host_unreachable));
                self.obstacles.push(format!("The state of the data on {} is unknown.", format_name_list(&hosts)));
                self.ask_for_positions(self.steps.await_hosts(&hosts, &[]))
            }
            Situation::EvidenceMissing => {
                self.obstacles.extend(self.state.describe_unseen_cluster_risk());
                self.ask_for_positions(self.steps.collect_before_joining())
            }
            Situation::Stopped if self.can_use_recovery_play() => self.run_recovery_play(),
            Situation::Stopped => self.bootstrap(),
            Situation::Undecided => self.ask_which_data(),
        }
    }

    /// Ends the plan because no node is known to have usable data.
    pub(super) fn ask_for_source(&mut self, obstacle: &str) -> ControlFlow<()> {
        self.obstacles.push(obstacle.to_owned());
        let is_best = |best: &Node| !self.nodes.iter().any(|node| !node.is_damaged() && node.may_be_ahead_of(best));
        self.push(self.steps.choose_source(self.most_advanced_stopped_node().filter(is_best).as_ref()));
        Break(())
    }

    /// Ends the plan because the files of every node are damaged.
    fn ask_for_backup(&mut self) -> ControlFlow<()> {
        self.obstacles.push("The files of every node are damaged or missing.".to_owned());
        self.push(self.steps.restore_cluster());
        Break(())
    }

    fn has_no_usable_data(&self) -> bool {
        let is_unusable = |node: &Node| node.is_damaged() && !node.condition.accepts_connections();
        !self.state.may_lack_nodes && !self.nodes.is_empty() && self.nodes.iter().all(is_unusable)
    }

    /// Returns the node with the highest known position among those whose data is not known to be wrong. A position that
    /// the logs cannot explain counts, because the last member has one if its log was rotated.
    fn most_advanced_stopped_node(&self) -> Option<Node> {
        let is_usable = |node: &Node| {
            is_trusted(node) || (node.reason() == Some(Reason::UnexplainedPosition) && !node.is_damaged())
        };
        let proven = self.select(|node| is_usable(node) && has_final_position(node));
        proven.into_iter().rev().max_by_key(Node::seqno)
    }

    /// Ends the plan with a step that obtains the positions of all nodes.
    fn ask_for_positions(&mut self, step: Step) -> ControlFlow<()> {
        let step = self.offer_manual_bootstrap(step);
        self.push(step);
        Break(())
    }

    pub(super) fn bootstrap(&mut self) -> ControlFlow<()> {
        let (state, steps) = (self.state, self.steps);
        if self.has_pods_without_claims() {
            self.obstacles.push("The data of the pods is not on volume claims.".to_owned());
            self.push(Steps::protect_ephemeral_data());
            return Break(());
        }
        if self.has_no_usable_data() {
            return self.ask_for_backup();
        }

        let id = state.choices.keep.as_ref().or(state.bootstrap.as_ref());
        let chosen = self.nodes.iter().find(|node| Some(&node.id) == id).cloned();
        self.stop_for_bootstrap(chosen.as_ref());

        let Some(chosen) = chosen else { return self.gather_positions() };
        if !is_trusted(&chosen) {
            let obstacle = format!("{} is the most advanced node, but its data may be wrong.", chosen.id);
            return self.ask_for_source(&obstacle);
        }
        let had_newer_data = |node: &&Node| node.is_replaced_data_on(&chosen) == Some(false);
        if state.choices.keep.is_none()
            && let Some(restored) = state.nodes.iter().find(had_newer_data)
        {
            self.push(steps.choose_without_older_data(restored, Some(&chosen)));
            return Break(());
        }

        self.check_positions(&chosen);
        self.prepare_state_file(&chosen);
        self.push(steps.bootstrap(&chosen));
        self.end_bootstrap(&chosen);
        Continue(())
    }

    /// Makes sure that no server runs. Until a node is `chosen`, the hosts that cannot be reached are left alone.
    fn stop_for_bootstrap(&mut self, chosen: Option<&Node>) {
        let steps = self.steps;
        let is_left_alone = |node: &Node| node.is_host_unreachable && chosen.is_none();
        let running = self.select(|node| node.condition != Condition::Down && !is_left_alone(node));

        // Somebody may have restored the cluster since the evidence was gathered.
        let needs_check = chosen.is_some() || !steps.platform().is_host();
        let is_left_to_platform = self.stops_all_pods() || self.bans_all_nodes() || self.stops_all_units();
        if needs_check && !is_left_to_platform {
            let role = if running.is_empty() { NodeRole::Every } else { NodeRole::Joiner };
            for node in self.select(|node| node.condition == Condition::Down) {
                self.push(steps.check_stopped(&node, role));
            }
        }

        for node in &running {
            let stop = if node.condition == Condition::Joining { Steps::stop_starting } else { Steps::stop };
            self.push(stop(steps, node, RunbookStage::Rejoin, ", because the cluster must be bootstrapped"));
        }
    }

    /// Checks that the positions on which the choice of `chosen` is based have not changed.
    fn check_positions(&mut self, chosen: &Node) {
        let (state, steps) = (self.state, self.steps);
        // If the chosen node moves further ahead, the choice stays the same.
        let is_in_bootstrap_loop = |node: &Node| node.id == chosen.id && node.is_bootstrapped_repeatedly();

        let mut without_position = Vec::new();
        for node in state.nodes.iter().filter(|node| !is_in_bootstrap_loop(node)) {
            match steps.check_position(node) {
                Some(check) => self.push(check),
                None => without_position.push(node),
            }
        }
        if state.is_keep_chosen() {
            return;
        }

        // Their peers have shown that they left earlier, which says nothing about a bootstrap after the collection.
        for node in without_position {
            let has_state_file = node.is_collected && !node.is_new && !node.lacks_state_file;
            if has_state_file && !node.is_marked_safe && is_trusted(node) {
                self.push(steps.check_never_bootstrapped(node));
            }
        }
    }

    /// Edits the `grastate.dat` of the chosen node, if its bootstrap needs that.
    fn prepare_state_file(&mut self, chosen: &Node) {
        let is_proven = self.state.bootstrap.as_ref() == Some(&chosen.id);
        if chosen.has_nil_state_uuid && is_proven && matches!(chosen.position, Position::Recovered(_)) {
            self.push(self.steps.restore_state_uuid(chosen));
        }

        // A server without that file may be bootstrapped as it is.
        if !chosen.is_marked_safe && !chosen.lacks_state_file {
            self.push(self.steps.mark_safe(chosen));
        }
    }

    /// Ends the plan with the steps that let the next one choose a node to bootstrap.
    fn gather_positions(&mut self) -> ControlFlow<()> {
        let steps = self.steps;
        let as_sentence = |doubt: &String| format!("{}.", capitalized(doubt.trim_end_matches('.')));
        let doubts = Vec::from_iter(self.state.bootstrap_doubts.iter().map(as_sentence));
        if !doubts.is_empty() {
            self.obstacles.push(format!("{NO_NODE_TO_BOOTSTRAP} {}", doubts.join(" ")));
        }

        // The recovery of a position fails for the same reason as the start.
        let unproven = self.select(|node| needs_position_recovery(node) && !node.is_damaged());
        if unproven.is_empty() {
            self.push(self.question_about_source());
            return Break(());
        }

        let in_files = self.recover_positions(&unproven);
        let unreachable_hosts = ids(&self.select(|node| node.is_host_unreachable));
        let request = if unreachable_hosts.is_empty() {
            steps.collect_positions(&in_files)
        } else {
            steps.await_hosts(&unreachable_hosts, &in_files)
        };
        self.ask_for_positions(request)
    }

    /// Returns the step that asks a person for what the choice of a node depends on, if no further position can be
    /// recovered.
    fn question_about_source(&self) -> Step {
        let steps = self.steps;
        if self.state.may_lack_nodes {
            return steps.count_nodes();
        }

        let best = self.most_advanced_stopped_node();
        if let Some(restored) = self.nodes.iter().find(|node| has_older_data(node)) {
            return steps.choose_without_older_data(restored, best.as_ref());
        }
        let Some(best) = best else { return steps.choose_source(None) };

        let may_be_ahead = |node: &Node| needs_position_recovery(node) || node.seqno() > best.seqno();
        let damaged = self.select(|node| node.is_damaged() && may_be_ahead(node));
        if damaged.is_empty() {
            steps.choose_source(self.are_other_histories_empty(&best).then_some(&best))
        } else {
            steps.choose_without_damaged_data(&ids(&damaged), &best)
        }
    }

    /// Recovers the positions of the stopped ones among `nodes`, and returns those whose positions are then in files.
    pub(super) fn recover_positions(&mut self, nodes: &[Node]) -> Vec<Node> {
        let mut in_files = Vec::new();
        for node in nodes.iter().filter(|node| node.condition == Condition::Down) {
            // The log of a node that has none among the inputs may already show its position.
            if node.host.is_some() || self.state.platforms.contains_key(&node.id) {
                self.push(self.steps.recover_position(node));
                // `collect` finds the result on a host, but not that of a temporary container.
                in_files.extend((!self.steps.shell(&node.id).is_host()).then(|| node.clone()));
            }
        }
        in_files
    }

    /// Returns whether some nodes have another state UUID than `best`, and nothing was written under any of those.
    fn are_other_histories_empty(&self, best: &Node) -> bool {
        let uuid = best.position.at_stop().map(|own| own.uuid);
        let positions = self.nodes.iter().filter_map(|node| node.position.at_stop());
        // The first view of a new history has the seqno 1.
        positions.filter(|other| Some(other.uuid) != uuid).map(|other| other.seqno).max() == Some(1)
    }
}

fn has_final_position(node: &Node) -> bool {
    node.position.at_stop().is_some()
}

/// Returns whether the data of a node ends before the position that its log shows.
fn has_older_data(node: &Node) -> bool {
    matches!(node.position, Position::OlderThanLog(_))
}

/// Returns whether the final position of a node is unknown, and a recovery could show it.
fn needs_position_recovery(node: &Node) -> bool {
    // Another recovery would report the same position again.
    let is_recovered = node.runs.ends_with_recovery || has_older_data(node);
    !has_final_position(node) && !is_recovered
}
