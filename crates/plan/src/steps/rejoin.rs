//! Builds the steps that start a server, and wait until it has joined.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;

use super::{Steps, offer_to_give_up, offer_to_resume, role_of};
use crate::sizes::describe_progress;
use crate::state::{Condition, LastTransfer, Node};
use crate::{Action, NodeRole, Precondition, Step};

impl Steps<'_> {
    pub(crate) fn wait(self, node: &Node, text: &str) -> Step {
        Step::new(Rejoin, Action::Wait, text).on_node(NodeRole::Joiner, node).until_synced(&self.shell(&node.id))
    }

    /// Waits for a node that is starting, and says how far its SST is.
    pub(crate) fn wait_for_join(self, node: &Node) -> Step {
        let progress =
            node.transfer.as_ref().and_then(describe_progress).filter(|_| node.condition == Condition::Joining);
        let text = "Wait for the node to join. Do not interrupt a state transfer.";

        let may_be_blocked = matches!(
            node.last_transfer,
            LastTransfer::Unfinished | LastTransfer::Running { has_outlasted_failures: false, .. }
        );
        if node.condition == Condition::Joining && may_be_blocked && !node.is_collected {
            let stall = "If its data directory does not grow, open TCP ports 4444 and 4568 for the donor.";
            return self.wait(node, &format!("{text} {stall}")).outlined(
                "Wait for {nodes} to join. Do not interrupt a state transfer. If no data arrives, open ports 4444 and 4568.",
            );
        }

        let Some(progress) = progress else {
            let in_vain = "If neither its log nor its data directory has changed for five minutes, the wait is in vain: \
                           collect the evidence again, and make a new plan from it.";
            return self.wait(node, &format!("{text} {in_vain}")).outlined(
                "Wait for {nodes} to join. Do not interrupt a state transfer. Expect its log or data to change within 5 minutes.",
            );
        };

        let step = self.wait(node, &format!("{text} {progress} To see how far it is, collect the evidence again."));
        let is_growing = node.transfer.is_some_and(|sizes| sizes.rate.is_some() || sizes.is_making_progress());
        step.summarized(if is_growing { format!("{text} {progress}") } else { text.to_owned() })
    }

    /// Waits until a member is no longer the donor of an aborted transfer. Its script does not notice that the joiner was
    /// stopped, and would send its backup into the next transfer.
    pub(crate) fn wait_for_donor(self, member: &Node) -> Step {
        let text =
            "Wait until any earlier state transfer from this node has ended, because it would disturb the next one.";
        let step = Step::new(Rejoin, Action::Wait, text).omitted_from_outline().on_node(NodeRole::Member, member);
        step.until_synced(&self.shell(&member.id))
    }

    /// Starts a node. `donors` are the members from which it receives an SST, if it is known to need one.
    pub(crate) fn start(self, node: &Node, donors: Option<&[NodeId]>) -> Step {
        let shell = self.shell(&node.id);
        let action = match node.condition {
            Condition::Unreachable => "Start the server if it is not running.",
            _ => "Start the server.",
        };
        let mut text = format!("{action}{}", describe_sst(donors));

        // The members that a comparison leaves in service can still differ from the kept one in other objects.
        let has_other_donors = self.state.is_comparison && donors.is_some_and(|donors| donors.len() > 1);
        if has_other_donors && let Some(kept) = &self.state.choices.keep {
            text +=
                &format!(" Before the start, set wsrep_sst_donor to {kept} in its option file; undo that afterward.");
        }

        let mut step = offer_to_resume(Step::new(Rejoin, Action::Start, text), node).on_node(role_of(node), node);
        step = step.performing(&shell, Operation::Start, Risk::Restart);
        if donors.is_some() && shell.is_host() && self.save_target(node).has_large_data() {
            let text = "If a recent backup is faster to restore than an SST, follow `galera-rca runbook restore-node` instead.";
            step = step.unless(text, Vec::new());
        }

        offer_to_give_up(step.requiring(Precondition::PrimaryComponent).until_synced(&shell), node)
    }

    /// Restarts a server. Unless the cluster is proven to have its data, that is a stop and a start, because only a stopped
    /// server can be checked.
    pub(crate) fn restart(self, node: &Node) -> Vec<Step> {
        let shell = self.shell(&node.id);
        let is_outside_unit = node.condition == Condition::Detached
            && shell.host.platform.manager.is_none()
            && node.unit.as_ref().is_some_and(|unit| !unit.is_active);

        if node.is_data_proven && !is_outside_unit {
            let step = Step::new(Rejoin, Action::Restart, "Restart the server.").on_node(role_of(node), node);
            let step = step.performing(&shell, Operation::Restart, Risk::Restart);
            return vec![step.requiring(Precondition::PrimaryComponent).until_synced(&shell)];
        }

        let mut stop =
            if node.condition.is_member() { self.stop_member(node, Rejoin) } else { self.stop(node, Rejoin, "") };
        if is_outside_unit {
            stop = stop.performing(&shell, Operation::ShutDownByClient, Risk::Restart);
        }
        vec![stop, self.start(&Node { condition: Condition::Down, ..node.clone() }, None)]
    }
}

const KEEP_CLIENTS_AWAY: &str = "Keep clients away from it until you have compared its tables.";

fn describe_sst(donors: Option<&[NodeId]>) -> String {
    match donors {
        None => String::new(),
        Some([donor]) => format!(" An SST replaces its data. The donor is {donor}. {KEEP_CLIENTS_AWAY}"),
        Some(_) => format!(" An SST replaces its data. {KEEP_CLIENTS_AWAY}"),
    }
}
