//! Builds the individual steps of a plan, with their wording. The planner decides which are needed, and in which order.

mod arbitrator;
mod builder;
mod checks;
mod choice;
mod deployment;
mod evidence;
mod isolation;
mod owner;
mod packages;
mod platform;
mod positions;
mod primary;
mod rejoin;
mod remedies;
mod repair;
mod saving;
mod start_guards;
mod tables;

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::quote::node_argument;

pub(crate) use self::packages::Downtime;
pub(crate) use self::start_guards::{ist_test, require_closed_ports};
pub(crate) use self::tables::SstJoiner;
use crate::shell::Shell;
use crate::state::{ClusterState, Condition, Node, Origin};
use crate::{NodeRole, Step};

fn role_of(node: &Node) -> NodeRole {
    match node.reason() {
        Some(Reason::LostVote { .. }) => NodeRole::Outvoted,
        _ if node.unique.is_some() => NodeRole::Diverged,
        _ => NodeRole::Joiner,
    }
}

/// Names the actions that would make one of `nodes` join. A server without quorum joins as soon as its network is repaired.
fn name_ways_to_join<'n>(mut nodes: impl Iterator<Item = &'n Node>) -> &'static str {
    let is_cut_off = nodes.any(|node| node.condition == Condition::NonPrimary);
    if is_cut_off { "reconnect or restart" } else { "start or restart" }
}

/// Says why a node may have writes that the cluster lacks, as in `it ran without Galera`.
fn describe_divergence(node: &Node) -> &'static str {
    let Some(unique) = &node.unique else { return "the cluster's history" };
    let (reason, is_likely) = match unique.origin {
        Origin::History { reason, is_likely } => (reason, is_likely),
        Origin::Comparison => return "its data differs from that of the other members",
        Origin::Fault => return "its history may differ from that of the other nodes",
        Origin::NotKept => return "you chose the data of another node",
    };
    match reason {
        Reason::Standalone => "it ran without Galera",
        Reason::OtherComponent => "it ran in another primary component",
        Reason::OtherUuid => "its data has another state UUID than the cluster",
        Reason::AheadOfBootstrap | Reason::AheadOfCluster if is_likely => {
            "it is ahead of the position from which the cluster was bootstrapped"
        }
        Reason::AheadOfBootstrap | Reason::AheadOfCluster => {
            "the evidence does not prove that the cluster has continued from its position"
        }
        Reason::DiscardedHistory => "it left before the part of the history that could be kept in memory",
        Reason::NoPosition => "it joined without a position or a state transfer",
        Reason::UnexplainedPosition => "its log does not explain where its current data came from",
        Reason::LostVote { is_disputed: false } => "it was found to be inconsistent and left the cluster",
        Reason::LostVote { is_disputed: true } => "its data may be correct even though it lost an inconsistency vote",
    }
}

/// Builds steps with the commands for the nodes of one cluster.
#[derive(Clone, Copy)]
pub(crate) struct Steps<'a> {
    state: &'a ClusterState,
}

impl<'a> Steps<'a> {
    pub(crate) fn new(state: &'a ClusterState) -> Self {
        Self { state }
    }

    pub(crate) fn shell(self, node: &NodeId) -> Shell {
        Shell::for_node(node, self.state)
    }

    /// Returns the commands for the first of `nodes`, or for an unknown node if there is none.
    fn shell_of_first(self, nodes: &[NodeId]) -> Shell {
        self.shell(nodes.first().unwrap_or(&NodeId::default()))
    }

    /// Returns the command that printed this plan, and prints the next one.
    fn command(self) -> &'static str {
        if self.state.is_comparison { "galera-rca compare" } else { "galera-rca runbook" }
    }
}

/// Why one set of data is the one to keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Advantage {
    /// The nodes have no positions, so any will do.
    None,
    /// It has the changes that the other nodes have skipped.
    HasSkippedChanges,
    /// The other sides have lost a vote, have ended, or are single nodes that were bootstrapped beside it.
    StayedPrimary,
    /// It has committed more since a stale bootstrap than the nodes that were ahead of that.
    HasMoreWrites,
    /// It is ahead of the only member, which was bootstrapped.
    HasNewerData,
    IsInService,
}

/// Adds to a start what to do if the server is frozen. With the state of its unit or container, that is a fault of its own.
fn offer_to_resume(start: Step, node: &Node) -> Step {
    if !node.may_be_frozen() {
        return start;
    }
    if node.unit.is_some() || node.supervisor.is_some() || node.are_holds_known {
        return start.outlined("Let {nodes} rejoin. Start it only if its server has exited.");
    }
    let text = "If the server process exists, it is frozen, and the start has no effect. Resume it with kill -CONT.";
    start.outlined("Start {nodes}, or resume a frozen server (kill -CONT).").unless(text, Vec::new())
}

/// Adds the way to continue if the step's node may be on a host that does not come back.
fn offer_to_give_up(step: Step, node: &Node) -> Step {
    if node.condition != Condition::Unreachable {
        return step;
    }
    let argument = node_argument(node.id.name());
    step.unless(
        format!("If the host stays unreachable, run `galera-rca runbook` again with `--without {argument}`."),
        Vec::new(),
    )
}

/// Returns the end of a sentence that says where the steps of a bootstrap are.
fn refer_to_bootstrap(is_in_plan: bool) -> &'static str {
    if is_in_plan { " (see the runbook)" } else { ", with a new plan from the files of all nodes" }
}

/// The nodes that are banned before Pacemaker manages the resource again.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ban<'a> {
    /// Earlier steps have checked that no node is Primary.
    All,
    OutOfService {
        /// The node that the plan presumes to be Primary.
        except: Option<&'a NodeId>,
    },
}

/// Returns the end of a sentence that says how to get a plan without `nodes`.
fn rerun_without(nodes: &[NodeId]) -> String {
    let options = Vec::from_iter(nodes.iter().map(|node| format!("--without {}", node_argument(node.name()))));
    format!("get the runbook with `{}`.", options.join(" "))
}
