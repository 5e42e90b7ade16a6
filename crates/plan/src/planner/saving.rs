//! Decides how the sides of a choice are compared, and saves the data that an SST will replace.

use galera_rca_rules::tables::RunbookStage;

use super::isolation::stops_writes_for_choice;
use super::situation::Situation;
use super::{Planner, append, is_trusted};
use crate::state::{Condition, Node};
use crate::{Action, Step, Subject};

/// How a person finds out what each side of a choice has, from the cheapest way to the most expensive one that fits.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Comparison {
    BinaryLogs,
    /// `galera-rca compare --merge-from` after a dump of each side, for which a stopped one is copied.
    Dumps,
    /// The same without dumps and copies, and so only for running sides.
    Rows,
}

impl Planner<'_> {
    fn comparison(&self, sides: &[Node]) -> Comparison {
        let steps = self.steps;
        // The binary log of a node that lost a vote does not show how its rows came to differ.
        let differs_by_writes = |node: &Node| steps.has_binary_logs(node) && !node.has_unlogged_difference();
        if !self.state.is_comparison && sides.iter().all(differs_by_writes) {
            Comparison::BinaryLogs
        } else if sides.iter().any(|node| steps.save_target(node).rules_out_dump()) {
            Comparison::Rows
        } else {
            Comparison::Dumps
        }
    }

    /// Checks the layouts of the nodes that will be rebuilt, so that a refusal precedes every change to them. Without a
    /// primary component, the checks wait until the service is back.
    pub(super) fn check_layouts(&mut self) {
        // A temporary container needs free space and a correct definition, so its check may have to wait for a fix.
        let is_short =
            |node: &Node| self.faults.iter().any(|fault| fault.is_shortage && fault.nodes.contains(&node.id));
        let is_host = self.steps.platform().is_host();
        let can_be_checked = |node: &Node| is_host || (node.condition.accepts_connections() && !is_short(node));
        let is_early = self.situation.has_primary_component();
        for node in self
            .select(|node| is_early && !is_trusted(node) && self.state.has_evidence_of(node) && can_be_checked(node))
        {
            self.check_layout(&node, RunbookStage::Isolate);
        }
    }

    fn check_layout(&mut self, node: &Node, stage: RunbookStage) {
        let is_check = |step: &Step| step.subject == Some(Subject::Layout) && step.nodes.contains(&node.id);
        if let Some(check) = self.steps.check_layout(node, stage).filter(|_| !self.planned.iter().any(is_check)) {
            self.push(check);
        }
    }

    /// Prepares the start of a node with trusted data, which may end in an SST. Returns whether its data is cleared.
    pub(super) fn prepare_for_sst(&mut self, node: &Node) -> bool {
        if node.condition == Condition::Joining || !is_trusted(node) {
            return false;
        }

        // The SST would report success, although the old file of an outside table keeps it from moving the new files.
        if node.condition == Condition::Down && node.needs_sst() && self.steps.has_outside_tables(node) {
            self.ensure_stopped(node, RunbookStage::Rejoin);
            self.push_sequence(self.steps.clear_data(node, true));
            return true;
        }
        for step in self.steps.warn_of_foreign_files(node) {
            self.push(step);
        }
        false
    }

    /// Dumps each side of a choice, or else the running nodes whose data the plan replaces.
    pub(super) fn dump_nodes(&mut self) {
        if self.situation == Situation::Undecided {
            self.dump_sides();
        } else {
            self.dump_nodes_to_rebuild();
        }
    }

    /// Dumps the running nodes whose data the plan replaces. One dump is enough for a primary component.
    fn dump_nodes_to_rebuild(&mut self) {
        let running = self.select(|node| {
            node.unique.is_some() && node.condition.accepts_connections() && !node.differs_by_omission()
        });

        for (index, node) in running.iter().enumerate() {
            let has_earlier_peer = running.iter().take(index).any(|earlier| earlier.runs_with(node));
            if !has_earlier_peer && !self.is_blocked_by_shortage(node) {
                self.push_sequence(self.steps.dump_before_rebuild(node));
            }
        }
    }

    /// Keeps the data of each side from changing, and dumps it if the sides are compared by their dumps.
    fn dump_sides(&mut self) {
        let steps = self.steps;
        let sides = self.sides_to_compare();
        let has_dumps = self.comparison(&sides) == Comparison::Dumps;

        for node in sides {
            let is_down = node.condition == Condition::Down;
            if !is_down && !node.condition.accepts_connections() {
                self.push(steps.stop(&node, RunbookStage::Isolate, ", so that nothing changes its data"));
            }
            if is_down && node.unique.is_some() && steps.has_stateful_set() {
                self.ensure_stopped(&node, RunbookStage::Isolate);
            }

            if has_dumps && steps.can_dump(&node) {
                if is_down {
                    self.ensure_stopped(&node, RunbookStage::Isolate);
                }
                self.push_sequence(steps.dump_for_comparison(&node));
            }
        }
    }

    /// Returns whether the dump of a node outside a running cluster must wait for a repair. An applier that waits for disk
    /// space blocks the statement that prepares the dump.
    fn is_blocked_by_shortage(&self, node: &Node) -> bool {
        self.situation.has_primary_component()
            && node.condition == Condition::Detached
            && self.faults.iter().any(|fault| fault.is_shortage && fault.nodes.contains(&node.id))
    }

    /// Makes the dumps that had to wait for the repairs.
    pub(super) fn dump_after_shortage(&mut self) {
        for node in self.select(|node| node.unique.is_some() && self.is_blocked_by_shortage(node)) {
            let mut dump = self.steps.dump_before_rebuild(&node);
            for step in dump.iter_mut().filter(|step| step.action == Action::Dump) {
                step.text.push_str(" If the first command has not returned after two minutes, the dump has failed.");
            }
            self.planned.extend(dump.into_iter().map(|step| Step { stage: RunbookStage::Fix, ..step }));
        }
    }

    /// Returns the steps that show how the sides differ.
    pub(super) fn compare_sides(&self) -> Vec<Step> {
        let steps = self.steps;
        let mut sides = self.sides_to_compare();
        match self.comparison(&sides) {
            // A comparison has already shown the differences.
            _ if self.state.is_comparison => Vec::new(),
            Comparison::BinaryLogs => {
                let mut compare = Vec::new();
                sides
                    .iter()
                    .filter_map(|node| steps.compare_binary_logs(node))
                    .for_each(|step| append(&mut compare, step));
                compare
            }
            Comparison::Dumps | Comparison::Rows => {
                // Only the first side may still take writes.
                sides.sort_by_key(|node| (!node.condition.is_member(), stops_writes_for_choice(node, self.state)));
                steps.count_differences(&sides, |node| self.has_planned(Action::CopyData, node))
            }
        }
    }

    /// Gives the cluster the rows that only one of the `rebuilt` nodes had.
    pub(super) fn merge_unique_data(&mut self, rebuilt: &[Node]) {
        let is_member = |node: &Node| node.condition.is_member() && rebuilt.iter().all(|other| other.id != node.id);
        let member = self.select(is_member).into_iter().next();
        for node in rebuilt.iter().filter(|node| node.unique.is_some()) {
            self.push_sequence(self.steps.merge(node, member.as_ref()));
        }
    }

    /// Returns the sides that can be read without stopping a node whose data is not in doubt.
    fn sides_to_compare(&self) -> Vec<Node> {
        let contested = self.select(Node::is_contested);
        if !contested.is_empty() && contested.iter().all(Node::differs_by_omission) {
            return Vec::new();
        }

        let mut sides = self.sides();
        sides.retain(|node| {
            node.unique.is_some() || node.condition == Condition::Down || node.condition.accepts_connections()
        });
        sides
    }

    /// Appends steps that must stay together, because one may skip the others.
    fn push_sequence(&mut self, steps: Vec<Step>) {
        self.planned.extend(steps);
    }

    /// Saves and deletes the data of stopped nodes, and then makes the fixes that had to wait for that. Returns false if
    /// the plan ends, because some data is known not to fit.
    pub(super) fn clear_data(&mut self, nodes: &[Node]) -> bool {
        let steps = self.steps;
        let lacks_room = |node: &&Node| {
            !node.is_expendable() && !node.has_only_partial_sst() && steps.save_target(node).is_too_small()
        };
        if let Some(node) = nodes.iter().find(lacks_room) {
            self.obstacles.push(format!("A place with enough room for the data of {}.", node.id));
            self.push(steps.choose_save_target(node));
            return false;
        }

        for node in nodes {
            self.ensure_stopped(node, RunbookStage::Rejoin);
        }
        for node in nodes {
            self.check_layout(node, RunbookStage::Rejoin);
        }

        self.push_sequence(self.clearing_steps(nodes));
        for fix in std::mem::take(&mut self.fixes_after_saving) {
            self.push(fix);
        }
        true
    }

    /// Returns the steps that save and delete the data of `nodes`. The same commands on several hosts are listed once.
    fn clearing_steps(&self, nodes: &[Node]) -> Vec<Step> {
        let mut sequences: Vec<Vec<Step>> = Vec::new();
        for node in nodes {
            let sequence = self.steps.clear_data(node, true);
            if let Some(last) = sequences.last_mut()
                && let Some(combined) = combine_sequences(last, &sequence)
            {
                *last = combined;
            } else {
                sequences.push(sequence);
            }
        }
        sequences.concat()
    }
}

/// Returns one sequence for the nodes of both, if they have the same steps and the host of `next` may skip none of
/// them.
fn combine_sequences(earlier: &[Step], next: &[Step]) -> Option<Vec<Step>> {
    let can_skip = next.iter().flat_map(|step| &step.branches).any(|branch| branch.skips > 0);
    if can_skip || earlier.len() != next.len() {
        return None;
    }

    let mut combined = earlier.to_vec();
    let are_all_absorbed = combined.iter_mut().zip(next).all(|(step, other)| step.absorb(other));
    are_all_absorbed.then_some(combined)
}
