//! Builds the read-only steps that test a state, a position or a cause.

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::last_view::LastView;
use galera_rca_model::cluster::runs::LastRun;
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::{Confirm, Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::{Steps, offer_to_give_up, refer_to_bootstrap};
use crate::fault::{Check, RemedyStep};
use crate::state::{Condition, Node, Position, Suspicion};
use crate::{Action, Command, NodeRole, Precondition, Question, Step};

const COMPONENT_QUERY: &str =
    "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_cluster_size','wsrep_last_committed')";

impl Steps<'_> {
    /// Checks that the cluster is running on `node`, or on any other member if none is known.
    pub(crate) fn check_primary(self, node: Option<&Node>) -> Step {
        self.check_running_cluster(node, node.map(|node| self.warn_of_missing_primary(node)).unwrap_or_default())
    }

    /// Does the same as [`Self::check_primary`], with this `warning` for FIX.
    fn check_running_cluster(self, node: Option<&Node>, warning: String) -> Step {
        let text = "Check that the cluster is running.";
        let nodes = Vec::from_iter(node.map(|node| node.id.clone()));
        let shell = self.shell_of_first(&nodes);
        let step = Step::new(Confirm, Action::Inspect, text).on(NodeRole::Member, &nodes).until_synced(&shell);
        let mut step = Step { warning, ..step.explained("The logs do not prove that it is running now.") }
            .or_else("If no node is Primary, do not continue with this plan:", vec![self.collect()]);
        if let Some(node) = node {
            step = offer_to_give_up(step, node);
        }
        self.offer_single_node(step)
    }

    /// Checks a node that may still be Primary, although the evidence suggests that none is. `has_bootstrap` means that the
    /// plan has the steps for that case.
    pub(crate) fn check_doubtful_primary(self, node: &Node, has_bootstrap: bool) -> Step {
        let id = &node.id;
        let resume = if node.may_be_frozen() { " If it is frozen, first resume it (kill -CONT)." } else { "" };
        let warning = format!(
            "{resume} If no node is Primary, start none: {id} may have the newest data, so bootstrap the highest seqno{}.",
            refer_to_bootstrap(has_bootstrap)
        );
        let check = self.check_running_cluster(Some(node), warning.trim_start().to_owned());
        Step { text: format!("{}{resume}", check.text), ..check }
    }

    /// Says what it means if `node` is not Primary, unless that only calls for a new plan.
    fn warn_of_missing_primary(self, node: &Node) -> String {
        let id = &node.id;
        let others = Vec::from_iter(self.state.nodes.iter().filter(|other| other.id != *id));
        let are_others_out = others.iter().all(|other| other.host.is_some() && !other.condition.is_member());
        let is_in_doubt =
            node.host.is_none() || node.has_missed_death || others.iter().any(|other| other.awaits_primary);

        match node.condition {
            _ if node.may_be_frozen() => {
                "If it is frozen, resume it (kill -CONT). Start no node before that.".to_owned()
            }
            _ if node.is_in_bootstrap_loop => "Run this between its restarts.".to_owned(),
            _ if !are_others_out && !node.has_missed_death => String::new(),
            Condition::Unreachable => "Start no node without it.".to_owned(),
            _ if is_in_doubt => format!("Start no other node without it, because {id} may have the newest data."),
            _ => format!("Keep {id} running."),
        }
    }

    /// Checks that a member whose log ends in a primary component is still in one.
    pub(crate) fn check_logged_member(self, node: &Node) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, "Check that the server is still Primary.");
        step.on_node(NodeRole::Member, node).asking(&self.shell(&node.id), Question::IsPrimary)
    }

    /// Checks that a member still serves clients, before another one is stopped.
    pub(crate) fn check_still_primary(self, node: &Node) -> Step {
        let text = "Check that the server is still Primary, so that the next step does not end the service.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Member, node);
        step.until_synced(&self.shell(&node.id))
    }

    /// Checks that a node has not become Primary after its log ends.
    pub(crate) fn check_not_primary(self, node: &Node) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, "Check that the server is not Primary.");
        let step = step.explained("The evidence may not show its present state.").on_node(NodeRole::Joiner, node);
        let step = step.asking(&self.shell(&node.id), Question::IsNotPrimary);
        step.or_else("If it is Primary, do not continue:", vec![self.collect()])
    }

    /// Checks that no node is Primary that the evidence does not name. It may have been bootstrapped with older data.
    pub(crate) fn check_unnamed_peers(self) -> Step {
        let named = Vec::from_iter(self.state.nodes.iter().map(|node| node.id.clone()));
        let on = format!("each node other than {}", format_name_list(&named));
        let step = Step::new(Rejoin, Action::Inspect, "Check that the server is not Primary.");
        let step = step.explained("The log may not name all nodes in wsrep_cluster_address.").on(NodeRole::Every, &[]);
        let step = Step { on, ..step }.asking(&self.cluster_shell(), Question::IsNoOtherPrimary { named });
        step.or_else("If it is Primary, do not continue:", vec![self.collect()])
    }

    /// Checks that no running server has writes which it would lose by connecting to the others.
    pub(crate) fn check_components(self) -> Step {
        let shell = self.cluster_shell();
        let text = "Compare the running servers, before they can reconnect. A garbd counts as Primary if the last 'New \
                    COMPONENT' line of its log says so.";
        let step = Step::new(Rejoin, Action::Inspect, text);
        let step = step.explained("One log does not show a primary component that somebody has formed elsewhere.");
        // A server that is still starting answers no query.
        let commands = shell.commands(Operation::IsActive).into_iter().chain([shell.sql(COMPONENT_QUERY)]);
        let step = step.on(NodeRole::Member, &[]).running(commands, Risk::None);
        let step = Step { on: "each node".to_owned(), ..step };
        let last_members = self.state.nodes.iter().filter(|node| node.last_view != LastView::LeftEarlier);
        let question =
            Question::CanServersReconnect { last_members: last_members.map(|node| node.id.clone()).collect() };
        step.asking(&shell, question).or_else("If not, do not continue:", vec![self.collect()])
    }

    /// Checks that the only log has named all data nodes, before one of them is made primary.
    pub(crate) fn check_list_of_nodes(self) -> Step {
        let (shell, named) = (self.cluster_shell(), self.state.nodes.iter().map(|node| node.id.clone()).collect());
        let step = Step::new(Rejoin, Action::Inspect, "Read wsrep_cluster_address.");
        let step = step.explained("A node that the log does not name may have the newest data.");
        let step =
            step.on(NodeRole::Member, &[]).running(shell.commands(Operation::PrintBootstrapSettings), Risk::None);
        let step = Step { on: "any node".to_owned(), ..step };
        step.asking(&shell, Question::HasNoOtherNode { named })
            .or_else("If not, do not continue:", vec![self.collect()])
    }

    /// Checks that a node without quorum is where the evidence left it, before one is made primary.
    pub(crate) fn check_still_non_primary(self, node: &Node) -> Step {
        let text = "Check that the server is still without quorum, and has committed nothing since the evidence ended.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Member, node);
        let step = step.asking(&self.shell(&node.id), Question::IsNonPrimary { seqno: observed_seqno(node) });
        step.or_else("If not, do not continue:", vec![self.collect()])
    }

    /// Checks that the data of a stopped node is still at the position on which the choice of the bootstrap node is
    /// based. Returns `None` if it has no such position.
    pub(crate) fn check_position(self, node: &Node) -> Option<Step> {
        Some(self.check_unmoved(node, expected_position(node)?)).filter(|step| step.postcondition.is_some())
    }

    /// Checks with `question` that the data of a stopped node is where the evidence left it.
    pub(crate) fn check_unmoved(self, node: &Node, question: Question) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, "Check that the position of the data has not moved.");
        let step = step.on_node(NodeRole::Joiner, node).requiring(Precondition::NodeStopped);
        step.asking(&self.shell(&node.id), question)
    }

    /// Confirms a cause with `check`, which is run on `node` or, if that is unknown, where the check says. `other_title`
    /// names the fault unless it is the one that the plan is named after, and `fix` is its first repair.
    pub(crate) fn confirm(other_title: Option<&str>, check: &Check, node: Option<&NodeId>, fix: &RemedyStep) -> Step {
        let variant = check.variants.iter().find(|(id, _)| Some(id) == node);
        let command = variant.map_or(&check.run, |(_, run)| run);

        let mut text = match other_title {
            None => "Confirm the cause.".to_owned(),
            Some(title) => format!("Confirm the additional diagnosis \"{title}\"."),
        };
        if let Some(program) = check.optional_program {
            text = format!("{text} Skip this step if {program} is not installed.");
        }

        let step = Step::new(Confirm, Action::Inspect, text).running([Command::complete(command)], Risk::None);
        let step = match node {
            Some(node) => step.on(NodeRole::Faulty, std::slice::from_ref(node)),
            None => Step { on: check.on.clone(), ..step },
        };

        let outcome = format!(
            "{} If the cause is not confirmed, skip the step \"{} …\" and see the other causes in the full report.",
            check.refutation,
            Vec::from_iter(fix.step.split(' ').take(4)).join(" ").trim_end_matches(['.', ','])
        );
        Step { check: check.confirms.clone(), ..step }.or_else(outcome, Vec::new())
    }

    pub(crate) fn check_stopped(self, node: &Node, role: NodeRole) -> Step {
        let shell = self.shell(&node.id);
        let step = Step::new(Rejoin, Action::Inspect, "Check that no server is running.");
        let mut step = step.explained("One may have been started after the evidence ended.").on_node(role, node);
        if role == NodeRole::Every {
            step = step.into_safeguard("all servers are stopped");
        }
        step = Step { check: "no server is running".to_owned(), ..step.asking(&shell, Question::IsStopped) };
        if step.postcondition.is_none() {
            step = step.on_node(NodeRole::Member, node).running(shell.commands(Operation::ServiceStatus), Risk::None);
        }
        step.or_else("If a server is running, do not continue:", vec![self.collect()])
    }

    pub(crate) fn verify(self, node: &Node) -> Step {
        let step = Step::new(Verify, Action::Verify, "Verify the cluster.").on_node(NodeRole::Every, node);
        let check = "every node is Primary and Synced".to_owned();
        Step { check, ..step.until_synced(&self.shell(&node.id)) }
    }
}

/// Returns the seqno of a running server if a status query has shown it. That in a log is only a lower bound.
pub(super) fn observed_seqno(node: &Node) -> Option<i64> {
    node.seqno().filter(|_| node.is_observed && matches!(node.position, Position::Current(_)))
}

/// Returns the question that shows whether the data of a stopped node is where the evidence left it, if there is one.
pub(super) fn expected_position(node: &Node) -> Option<Question> {
    match &node.position {
        // The recovery of a position fails for the same reason as the start.
        Position::Recovered(_) if node.needs.is_failing_to_start && node.needs.data != Suspicion::None => None,
        Position::Recovered(gtid) => Some(Question::IsAtRecoveredPosition(gtid.clone())),
        Position::Saved(Gtid { seqno, .. }) => {
            // Nothing starts such a server but a person, so a later -1 is the trace of a run.
            let is_file_final = node.has_saved_seqno && node.has_inactive_unit();
            let may_be_reset = node.runs.last != LastRun::Stopped && node.host.is_some() && !is_file_final;
            Some(Question::IsAtSavedSeqno { seqno: *seqno, may_be_reset })
        }
        _ => None,
    }
}
