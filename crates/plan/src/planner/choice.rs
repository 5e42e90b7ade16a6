//! Leaves the choice between several sets of data to a person, and decides which of them can be recommended.

use std::ops::ControlFlow::{self, Break};

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::tables::RunbookStage;
use galera_rca_text::prose::format_name_list;

use super::isolation::was_bootstrapped_beside;
use super::{Planner, ids, is_trusted};
use crate::state::{Condition, Node};
use crate::steps::Advantage;

impl Planner<'_> {
    /// Returns one node for each set of data that a person may choose: one that runs, or else the most advanced one.
    pub(super) fn sides(&self) -> Vec<Node> {
        let is_candidate =
            |node: &Node| node.is_contested() || (is_trusted(node) && node.condition != Condition::Unknown);
        let preference = |node: &Node| {
            (!node.needs.lacks_tables, node.condition.is_member(), node.condition.accepts_connections(), node.seqno())
        };

        let mut sides: Vec<Node> = Vec::new();
        for node in self.select(is_candidate) {
            match sides.iter_mut().find(|side| side.side() == node.side()) {
                Some(side) if preference(&node) > preference(side) => *side = node,
                Some(_) => {}
                None => sides.push(node),
            }
        }
        sides
    }

    /// Ends the plan with the choice between the saved sides, or with the request for the positions that it depends on.
    pub(super) fn ask_which_data(&mut self) -> ControlFlow<()> {
        let steps = self.steps;
        let contested = ids(&self.select(Node::is_contested));
        if contested.is_empty() {
            return self.ask_for_source("No member has data that is known to be right.");
        }

        let sides = self.sides();
        let compare = self.compare_sides();
        let mut obstacle = format!("Only you can decide whether to keep the data on {}.", format_name_list(&contested));
        if !compare.is_empty() {
            obstacle.push_str(" If you already know, as after a restore, skip the steps that dump and compare data.");
        }
        self.obstacles.push(obstacle);

        let mut choice = steps.choose_data(&sides);
        let best = self.best_side(&sides).filter(|(best, _)| !best.needs.lacks_tables);
        // Such a node serves no clients, and would rejoin by itself if the network recovered in the meantime.
        self.stop_diverged_nodes(RunbookStage::Rejoin, |condition| condition == Condition::NonPrimary);
        compare.into_iter().for_each(|step| self.push(step));

        if let Some((best, advantage)) = &best {
            // The log of a node shows on which side it is, which is enough unless the seqnos decide.
            let needs_positions = matches!(advantage, Advantage::HasMoreWrites | Advantage::HasNewerData);
            let unknown = self.select(|node| node.may_be_ahead_of(best) && (needs_positions || node.host.is_none()));
            choice = if unknown.is_empty() || self.state.is_comparison {
                steps.recommend(choice, &sides, best, *advantage)
            } else {
                let recovered = self.recover_positions(&unknown);
                steps.collect_before_choice(choice, &ids(&unknown), &recovered)
            };
        }
        self.push(choice);
        Break(())
    }

    /// Returns the side that people keep unless they know better.
    fn best_side(&self, sides: &[Node]) -> Option<(Node, Advantage)> {
        let differences = self.faults.iter().filter_map(|fault| fault.difference.as_ref());
        let mut complete = differences.flat_map(|difference| &difference.complete);
        if let Some(best) = complete.find_map(|id| sides.iter().find(|side| side.id == *id)) {
            return Some((best.clone(), Advantage::HasSkippedChanges));
        }

        if has_reason(sides, Reason::NoPosition) {
            let are_alike = sides.len() > 1 && sides.iter().all(|side| side.reason() == Some(Reason::NoPosition));
            let with_log = sides.iter().find(|side| side.host.is_some())?;
            return are_alike.then(|| (with_log.clone(), Advantage::None));
        }
        if self.state.is_comparison {
            return None;
        }

        let main = sides.iter().find(|side| side.unique.is_none())?;
        if sides.iter().all(|side| side.id == main.id || self.is_superseded(side, main)) {
            let is_fork = has_reason(sides, Reason::AheadOfBootstrap);
            return Some((main.clone(), if is_fork { Advantage::HasMoreWrites } else { Advantage::StayedPrimary }));
        }
        if main.condition.is_member() { self.best_side_beside_member(sides, main) } else { None }
    }

    /// Returns the side to recommend if `member` serves the cluster's own history, which has not superseded all others.
    fn best_side_beside_member(&self, sides: &[Node], member: &Node) -> Option<(Node, Advantage)> {
        let is_ahead = |node: &&Node| node.reason() == Some(Reason::AheadOfBootstrap) && !node.condition.is_member();
        if !has_reason(sides, Reason::OtherComponent)
            && let Some(ahead) = self.nodes.iter().filter(is_ahead).max_by_key(|node| node.seqno())
        {
            let is_only_member = self.nodes.iter().all(|node| node.id == member.id || !node.condition.is_member());
            // Once the member has passed that position, its own writes may matter more.
            let is_newest = member.seqno().is_some() && self.nodes.iter().all(|node| node.seqno() <= ahead.seqno());
            return (is_only_member && is_newest).then(|| (ahead.clone(), Advantage::HasNewerData));
        }

        // Being in service is no advantage over a side that is in service too, and has committed more.
        let is_behind = sides.iter().any(|side| side.condition.is_member() && side.seqno() > member.seqno());
        (!is_behind).then(|| (member.clone(), Advantage::IsInService))
    }

    /// Returns whether `side` has failed to apply a write-set of the cluster's `own` side, is a second component that has
    /// ended or has one bootstrapped node, or has fewer writes of its own.
    fn is_superseded(&self, side: &Node, own: &Node) -> bool {
        let has_ended = match side.reason() {
            _ if side.condition.is_member() => false,
            Some(Reason::LostVote { .. }) => !side.has_outvoted_write,
            Some(Reason::AheadOfBootstrap) => side.has_fewer_own_writes,
            Some(Reason::OtherComponent) if side.condition == Condition::Detached => own.condition.is_member(),
            Some(Reason::OtherComponent) => own.condition == Condition::Member,
            _ => false,
        };
        let is_alone = self.nodes.iter().all(|node| node.id == side.id || node.side() != side.side());
        has_ended || (is_alone && was_bootstrapped_beside(side, own, self.state))
    }
}

/// Returns whether the model's history sets one of the sides apart for this reason.
fn has_reason(sides: &[Node], reason: Reason) -> bool {
    sides.iter().any(|side| side.reason() == Some(reason))
}
