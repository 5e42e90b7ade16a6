//! Decides the conditions that the checks of a rule name, from the facts about its nodes.
//!
//! [`BoundCondition::add_subjects`] says which facts a condition needs, the `host` crate gathers them into an
//! [`ExaminedNode`], and [`Readiness::decide`] returns the [`Decision`]. A collected node has some of these facts too. A
//! condition is met only if all facts are known, so a missing privilege, program or host leaves it unknown.

mod cluster;
mod files;
mod network;
mod node;
mod options;
mod tls;

pub use files::{add_access_subjects, decide_readable};
use galera_rca_rules::tables::{Decider, NodeCondition, node_conditions};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::timestamp::ReportTimestamp;
pub use node::{ExaminedNode, ServerState, Subjects, TlsProbe};

use crate::access::Access;
use crate::{Readiness, Requirement, Status};

/// Whether a condition is met, with the observation or the missing fact as a clause. The clause is not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    Met(String),
    Unmet(String),
    Unknown(String),
}

impl Decision {
    fn new(is_met: bool, observation: String) -> Self {
        if is_met { Self::Met(observation) } else { Self::Unmet(observation) }
    }

    /// Turns a condition that is met into an unknown one if there is a `doubt`, which is a clause.
    fn unless(self, doubt: Option<String>) -> Self {
        match (self, doubt) {
            (Self::Met(observation), Some(doubt)) => Self::Unknown(format!("{observation}, but {doubt}")),
            (decision, _) => decision,
        }
    }
}

/// A missing fact ends a decision early, so that `?` can be used on the accessors of facts.
impl From<String> for Decision {
    fn from(missing_fact: String) -> Self {
        Self::Unknown(missing_fact)
    }
}

/// The result of a function that decides. An error is a decision that was made early.
type Outcome = Result<Decision, Decision>;

/// A condition of the catalog with the arguments that a log has given it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BoundCondition {
    pub id: &'static str,
    pub arguments: Vec<Argument>,
    /// The option that the log names next to the value of an argument, if any.
    pub option: Option<String>,
}

/// An argument of a condition. It is untrusted text, and is not quoted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Argument {
    /// The name of the placeholder that supplied the value. Empty for literal text.
    pub name: String,
    /// `None` if the log does not contain the value.
    pub value: Option<String>,
}

/// The nodes for which a condition is decided, and what the log says about the fault.
#[derive(Clone, Copy)]
pub struct Circumstances<'a> {
    /// Those of the nodes concerned about which there are facts.
    pub nodes: &'a [&'a ExaminedNode],
    /// Whether no other node is concerned.
    pub has_all_nodes: bool,
    /// The members that are known to have a running server.
    pub running: &'a [&'a str],
    /// The number of all members.
    pub member_count: usize,
    /// When the log last showed the fault.
    pub last_seen: Option<ReportTimestamp>,
    /// Whether the logs show that the fault is over.
    pub is_over: bool,
    /// Whether the fault has ended a state transfer.
    pub is_transfer: bool,
}

impl BoundCondition {
    /// Returns its entry in the catalog.
    pub fn definition(&self) -> &'static NodeCondition {
        &node_conditions()[self.id]
    }

    /// Returns whether it concerns the state of the servers, which shows a failure but not its cause.
    pub fn is_about_state(&self) -> bool {
        self.definition().decided_by.is_some_and(Decider::is_about_state)
    }

    /// Adds what must be examined on `node` in order to decide the condition.
    pub fn add_subjects(&self, node: &ExaminedNode, subjects: &mut Subjects) {
        use Decider::*;
        match self.definition().decided_by {
            Some(
                decider @ (FileExists | FileReadable | FileWritable | FileSystemWritable | Space | Inodes | GcacheFits
                | ProgramInstalled | SstScriptInstalled),
            ) => files::add_subjects(decider, self, node, &mut subjects.facts),
            Some(decider @ (AddressLocal | NameResolves | PortFree | GroupPortOpen | GroupPortAnswers)) => {
                network::add_subjects(decider, self, node, subjects);
            }
            Some(Tls(aspect)) => tls::add_subjects(aspect, self, node, subjects),
            Some(PrimaryExists | SinglePrimary | ClusterComplete) => subjects.needs_status = true,
            // The option files, the unit and the processes are always examined.
            Some(PathVisible | OptionUnset | ProviderValue | SameClusterName | ServerRunning) | None => {}
        }
    }

    /// Returns the value that the log gave for the argument at `index`, if any.
    fn value(&self, index: usize) -> Option<&str> {
        self.arguments.get(index)?.value.as_deref()
    }

    /// Like [`Self::value`], for an argument without which nothing can be decided.
    fn required_value(&self, index: usize) -> Result<&str, Decision> {
        let name = self.definition().arguments.get(index).map_or("value", |name| name.trim_matches(['[', ']']));
        self.value(index).ok_or_else(|| format!("the log does not show the {}", name.to_lowercase()).into())
    }

    /// Decides a condition that each node meets by itself.
    fn decide_on(&self, decider: Decider, node: &ExaminedNode, circumstances: Circumstances<'_>) -> Decision {
        let last_seen = circumstances.last_seen;
        let outcome = match decider {
            Decider::FileExists => files::exists(self, node),
            Decider::FileReadable => files::is_accessible(self, node, Access::Read, last_seen),
            Decider::FileWritable => files::is_accessible(self, node, Access::Write, last_seen),
            Decider::FileSystemWritable => files::is_mounted_writable(self, node),
            Decider::PathVisible => files::is_visible(self, node),
            Decider::Space => files::has_space(self, node, circumstances.is_transfer),
            Decider::Inodes => files::has_inodes(self, node),
            Decider::GcacheFits => files::has_space_for_gcache(self, node),
            Decider::ProgramInstalled | Decider::SstScriptInstalled => files::is_installed(decider, self, node),
            Decider::OptionUnset => options::is_unset(self, node, last_seen),
            Decider::ProviderValue => options::lacks_provider_value(self, node, last_seen),
            Decider::AddressLocal => network::is_local_address(self, node),
            Decider::NameResolves => network::resolves(self, node),
            Decider::PortFree => network::is_port_free(self, node),
            Decider::GroupPortOpen | Decider::GroupPortAnswers => {
                network::reaches_peers(decider, self, node, circumstances)
            }
            Decider::Tls(aspect) => tls::decide(aspect, self, node, last_seen),
            Decider::SameClusterName
            | Decider::PrimaryExists
            | Decider::SinglePrimary
            | Decider::ClusterComplete
            | Decider::ServerRunning => Err(Decision::Unknown("one node does not decide this".to_owned())),
        };

        // Most conditions take a path, a name or a value from the option files.
        let needs_options = !matches!(decider, Decider::PortFree | Decider::ProgramInstalled);
        match outcome.unwrap_or_else(|early| early) {
            // A wrong address or path stays wrong after the option has been corrected.
            Decision::Unmet(observation) if circumstances.is_over && !node.uses_arguments_of(self) => {
                Decision::Unknown(format!("{observation}, but the fault is over, and no option names this"))
            }
            decision => decision.unless(node.find_other_options().filter(|_| needs_options)),
        }
    }
}

impl Readiness {
    /// Decides a condition. It is unmet if it is unmet on one node, and met only if it is met on all nodes concerned.
    pub fn decide(&self, condition: &BoundCondition, circumstances: Circumstances<'_>) -> Decision {
        let Circumstances { nodes, has_all_nodes, .. } = circumstances;
        match condition.definition().decided_by {
            Some(Decider::SameClusterName) => return options::have_same_cluster_name(condition, nodes, has_all_nodes),
            Some(Decider::PrimaryExists) => return cluster::has_primary(nodes, has_all_nodes),
            Some(Decider::SinglePrimary) => return cluster::has_single_primary(nodes, has_all_nodes),
            Some(Decider::ClusterComplete) => return cluster::is_complete(nodes, has_all_nodes),
            Some(Decider::ServerRunning) => return cluster::has_running_server(nodes, has_all_nodes),
            _ => {}
        }

        let decisions = nodes.iter().map(|node| self.decide_for_node(condition, node, circumstances));
        let worst = decisions.min_by_key(|decision| match decision {
            Decision::Unmet(_) => 0,
            Decision::Unknown(_) => 1,
            Decision::Met(_) => 2,
        });
        let worst = worst.unwrap_or_else(|| Decision::Unknown("none of its nodes was examined".to_owned()));
        worst.unless((!has_all_nodes).then(|| OTHER_NODES.to_owned()))
    }

    /// Asks the condition's own function and the checks of the node's files, which also compare it with its peers.
    fn decide_for_node(
        &self,
        condition: &BoundCondition,
        node: &ExaminedNode,
        circumstances: Circumstances<'_>,
    ) -> Decision {
        let definition = condition.definition();
        let own = definition.decided_by.map(|decider| condition.decide_on(decider, node, circumstances));
        let names_option = definition.arguments.first().is_some_and(|name| name == "OPTION");
        let subject = condition.value(0).filter(|_| names_option).unwrap_or_default();
        let id = NodeId::new(node.name());
        let status = Requirement::new(condition.id, subject).map(|needed| self.status(&id, &needed));

        match (own, status) {
            (Some(Decision::Unmet(observation)), _) => Decision::Unmet(observation),
            (_, Some(Status::Unmet(obstacles))) if obstacles.iter().any(|obstacle| !obstacle.is_latent) => {
                let in_force = obstacles.iter().find(|obstacle| !obstacle.is_latent);
                Decision::Unmet(in_force.map_or("", |obstacle| obstacle.cause.trim_end_matches('.')).to_owned())
            }
            (Some(Decision::Met(observation)), _) => Decision::Met(observation),
            (_, Some(Status::Met)) => Decision::Met(format!("the files of {} no longer have this fault", node.name())),
            (Some(unknown), _) => unknown,
            (None, _) => Decision::Unknown(format!("the files of {} show no such fault, but may miss it", node.name())),
        }
    }
}

/// Why the examined nodes are not enough.
const OTHER_NODES: &str = "the other nodes were not examined";
