//! Builds the steps for pods that an operator or a chart owns.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::{Isolate, Rejoin};
use galera_rca_rules::tables::platform::{Manager, Operation};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::Steps;
use crate::state::Node;
use crate::{Action, Command, NodeRole, Step, Subject};

impl Steps<'_> {
    /// Protects the rows that only `nodes` may have from the restart that their liveness probe causes.
    pub(crate) fn take_snapshots(nodes: &[NodeId]) -> Step {
        let text = "Take a snapshot of the data volume at once. The liveness probe restarts a server outside the primary \
                    component after about 30 seconds, and an SST then replaces its data. If the pod has restarted since \
                    the evidence ends, that has probably happened.";
        Step::new(Isolate, Action::Protect, text)
            .outlined(
                "Snapshot the volume of {nodes} at once: the liveness probe will restart it, and an SST can follow.",
            )
            .on(NodeRole::Diverged, nodes)
    }

    /// Protects the data of `nodes`, which the owner will start without a guard as soon as they are repaired.
    pub(crate) fn take_snapshots_before_repair(nodes: &[NodeId]) -> Step {
        let text = "Take a snapshot of the data volume. Nothing proves that the cluster has all of its rows, and the next \
                    start can end in an SST.";
        Step::new(Isolate, Action::Protect, text)
            .outlined("Snapshot the volume of {nodes}: its next start can end in an SST.")
            .on(NodeRole::Joiner, nodes)
    }

    /// Keeps the owner from bootstrapping `stale`, which is marked safe but is behind. Returns `None` if it would not.
    pub(crate) fn prevent_bootstrap_by_owner(self, stale: &Node) -> Option<Step> {
        let shell = self.shell(&stale.id);
        let platform = &shell.host.platform;
        let text = format!(
            "The operator will bootstrap {}, which is behind, because it has safe_to_bootstrap: 1. {}",
            stale.id,
            platform.note(Operation::Suspend)
        );
        let step = Step::new(Isolate, Action::Protect, text.clone())
            .summarized(text)
            .about(Subject::BootstrapByOwner)
            .once_for(std::slice::from_ref(stale));
        platform.supports(Operation::Suspend).then(|| step.running(shell.commands(Operation::Suspend), Risk::Low))
    }

    /// Waits until the owner has restarted a pod whose data the cluster has.
    pub(crate) fn await_restart_by_owner(self, pod: &Node) -> Step {
        let text = "Wait for the pod to join. The platform restarts it by itself, after a delay of up to five minutes.";
        let step = self.wait(pod, text).joining(2).about(Subject::RestartByOwner);
        step.performing(&self.shell(&pod.id), Operation::AwaitStart, Risk::None)
    }

    /// Ends a plan because the data of `nodes` must be replaced.
    pub(crate) fn rebuild_through_owner(self, nodes: &[Node]) -> Step {
        let names = format_name_list(&Vec::from_iter(nodes.iter().map(|node| &node.id)));
        let method = match self.platform().manager {
            Some(Manager::UnknownOwner) => {
                " as the documentation of the operator or chart says. Make sure first that an empty pod joins the cluster, \
                 and does not bootstrap a new one"
            }
            _ => ": delete its volume claim and then the pod, one pod at a time. The new pod gets an SST",
        };
        let text = format!(
            "Once a snapshot of its volume exists, rebuild {names}{method}. Rows that only it had are then in the snapshot, \
             and not in the cluster."
        );
        let step = Step { risk: Risk::DataLoss, ..Step::new(Rejoin, Action::Decide, text) };
        step.once_for(nodes).about(Subject::RestartByOwner).unless("When the pod is Ready:", vec![self.collect()])
    }

    /// Shows the position of each pod as its owner sees it.
    pub(crate) fn show_positions(self) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, self.platform().note(Operation::ShowPositions));
        let first = self.state.nodes.get(..1).unwrap_or_default();
        step.once_for(first).running(self.cluster_commands(Operation::ShowPositions), Risk::None)
    }

    /// Ends a plan with the manager's way to bootstrap `node`, or else the one that a person finds.
    pub(crate) fn recover_cluster(self, node: Option<&NodeId>) -> Step {
        let shell = self.shell(node.unwrap_or(&NodeId::default()));
        let commands = shell.commands(Operation::RecoverCluster);
        let choice = match node {
            Some(node) if commands.is_empty() => format!("The pod to bootstrap is {node}."),
            Some(node) => format!("Do this only for {node}."),
            None => {
                "Do this only for the pod with the highest seqno, once the positions of all pods are known.".to_owned()
            }
        };
        let text = format!(
            "{} {choice} Take snapshots of the volumes first, because the data of the other nodes may be replaced.",
            shell.host.platform.note(Operation::RecoverCluster)
        );
        let example = Command::joined(&commands, "\n");
        let step = Step::new(Rejoin, Action::Decide, text).about(Subject::RecoveryByOwner);
        let step = Step { example, risk: Risk::DataLoss, recommended: node.cloned(), ..step };
        step.unless("When the cluster is running again:", vec![self.collect()])
    }
}
