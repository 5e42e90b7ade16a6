//! Builds the steps that keep a node running, keep clients away from it, or stop it.

use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;

use super::{Steps, describe_divergence, name_ways_to_join, offer_to_give_up, role_of};
use crate::host::{BootstrapSetting, BootstrapSettingKind};
use crate::state::{Condition, Node};
use crate::{Action, NodeRole, Postcondition, Precondition, Question, Step, Subject};

impl<'a> Steps<'a> {
    pub(crate) fn keep_running(self, node: &Node) -> Step {
        let text = "Do not stop or restart the server until another node has joined. No other server is in service, and \
                    it cannot start again without a bootstrap.";
        Step::new(Isolate, Action::Protect, text)
            .outlined("Keep {nodes} running.")
            .on_node(NodeRole::Member, node)
            .requiring(Precondition::NodeRunning)
    }

    pub(crate) fn keep_out(self, node: &Node) -> Step {
        let reason = describe_divergence(node);
        let acts = name_ways_to_join(std::iter::once(node));
        let text = format!("Do not {acts} the server, because {reason}. An SST would replace its data.");
        Step::new(Isolate, Action::Protect, text).on_node(role_of(node), node)
    }

    /// Keeps nodes out whose data may differ, and that a plan does not clear because no evidence is from them.
    pub(crate) fn keep_unseen_out(nodes: &[NodeId]) -> Step {
        let text = "Do not start or restart the server, because an SST could erase rows that only it has. A plan from its \
                    own log saves them first.";
        Step::new(Rejoin, Action::Protect, text).outlined("Do not start {nodes} yet.").on(NodeRole::Diverged, nodes)
    }

    /// Asks whether a former member runs without Galera on purpose, before the plan stops it and replaces its data.
    pub(crate) fn ask_whether_standalone_is_intended(node: &Node) -> Step {
        let text = "Find out whether the server runs without Galera on purpose, as during maintenance or after it has been \
                    taken out of the cluster. If so, stop here: the remaining steps make it a member again.";
        let step = Step::new(Isolate, Action::Protect, text).on_node(role_of(node), node);
        step.outlined("Is it intended that Galera is off on {nodes}? If so, stop here; if not, continue.")
    }

    pub(crate) fn give_up(self, lost: &[NodeId]) -> Step {
        let text = "Make sure that the server is stopped or the host is powered off. Transactions that exist only \
                    there will be lost. Before it starts again, move its data aside so that it receives an SST.";
        Step::new(Isolate, Action::Protect, text)
            .outlined("Make sure that {nodes} cannot start.")
            .on(NodeRole::Faulty, lost)
            .running(None, Risk::DataLoss)
    }

    pub(crate) fn stop_writes(self, node: &Node) -> Step {
        let text = "Route all clients away from this node and make it read-only, because its data may differ from that \
                    of other nodes.";
        let role = if node.unique.is_some() { role_of(node) } else { NodeRole::Member };
        let step = Step::new(Isolate, Action::StopWrites, text).on_node(role, node);
        let shell = self.shell(&node.id);
        // Only a restart undoes that statement, so it is for a node whose data is certain to be replaced.
        let tool = shell.host.generated.tool.filter(|_| self.state.kept_node().is_some());
        let command =
            shell.sql(tool.and_then(|tool| tool.leave_load_balancer.as_deref()).unwrap_or("SET GLOBAL read_only=ON"));
        step.running([command], Risk::Low).requiring(Precondition::NodeRunning)
    }

    /// Undoes [`Self::stop_writes`] of the plan that asked which data to keep.
    pub(crate) fn allow_writes(self, node: &Node) -> Step {
        let text = "If you made this node read-only for the decision, allow writes again and route the clients to it.";
        let step = Step::new(Rejoin, Action::Fix, text)
            .outlined("Allow writes on {nodes} again.")
            .on_node(NodeRole::Member, node);
        let command = self.shell(&node.id).sql("SET GLOBAL read_only=OFF");
        step.running([command], Risk::Low).requiring(Precondition::NodeRunning)
    }

    pub(crate) fn stop(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let (shell, stop) = (self.shell(&node.id), self.stop_without_fallback(node, stage, reason));
        if !node.condition.accepts_connections() || !shell.supports(Operation::Kill) {
            return stop;
        }
        // The kill of a member can cost the quorum, so a new plan decides.
        if node.condition.is_member() {
            return stop
                .or_else("If the server has not ended after five minutes, do not kill it.", vec![self.collect()]);
        }
        let text = "Kill the server. Its next start then needs a crash recovery.".to_owned();
        let kill = Step { text, run: shell.commands(Operation::Kill), branches: Vec::new(), ..stop.clone() };
        stop.or_else("If the server still runs, and has logged nothing for five minutes:", vec![kill, self.collect()])
    }

    fn stop_without_fallback(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let shell = self.shell(&node.id);
        let step = Step::new(stage, Action::Stop, format!("Stop the server{reason}.")).on_node(role_of(node), node);
        let step = Step { stops_member: node.condition.is_member(), ..step };
        let step = step.performing(&shell, Operation::Stop, Risk::Restart).asking(&shell, Question::IsStopped);
        let step = match node.condition {
            Condition::Down | Condition::Joining if shell.supports(Operation::Ban) => step.outlined("Ban {nodes} (pcs resource ban)."),
            Condition::Down => step,
            _ if node.may_be_frozen() => step.outlined("Stop {nodes}. If that hangs, resume the frozen server (kill -CONT).").unless(
                "If the command hangs, resume the frozen server with kill -CONT in another shell, so that it shuts down cleanly.",
                Vec::new(),
            ),
            _ => step,
        };
        if node.may_be_held() {
            return step.unless("If Pacemaker is stopped on this node, run pcs on another one.", Vec::new());
        }
        offer_to_give_up(step, node)
    }

    /// Stops a member cleanly while another one keeps the primary component alive.
    pub(crate) fn stop_member(self, node: &Node, stage: RunbookStage) -> Step {
        let step = self.stop(node, stage, ", but only while another node is Synced");
        step.on_node(NodeRole::Member, node).requiring(Precondition::PrimaryComponent)
    }

    /// Stops the only running server, so that it can be bootstrapped with other options.
    pub(crate) fn stop_only_member(self, node: &Node) -> Step {
        let reason = ", because no node can join it with its present options. The cluster is down until the next step";
        let outline = "No node can join {nodes} until it restarts. When a short outage is acceptable, take a backup, and \
                       stop it.";
        let step = self.stop(node, Rejoin, reason).outlined(outline);
        step.on_node(NodeRole::Member, node).requiring(Precondition::OnlyMember)
    }

    /// Stops a server that may be starting. While it waits for a primary component, or after a failed SST, a server can
    /// ignore SIGTERM (seen on 10.11 and 11.8). `systemctl stop` then blocks for 15 minutes and leaves it running.
    pub(crate) fn stop_starting(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let shell = self.shell(&node.id);
        let stop = self.stop_without_fallback(node, stage, reason);
        let run = shell.commands(Operation::StopWithTimeout);
        if run.is_empty() {
            return stop;
        }
        if !shell.supports(Operation::Kill) {
            return Step { run, ..stop };
        }

        let mut text = "Kill the server. It has accepted no writes since it started, so no data is lost.".to_owned();
        if let Some(only) = self.member_at_risk_from_kill() {
            text += &format!(
                " First wait until wsrep_cluster_size is 1 on {}, which would lose its quorum if its only peer died.",
                only.id
            );
        }

        let kill = Step { text, run: shell.commands(Operation::Kill), branches: Vec::new(), ..stop.clone() };
        Step { run, ..stop }.or_else("If the command times out and the server never finished starting:", vec![kill])
    }

    /// Returns the only member of the primary component, if it is a data node that a killed peer could cost its quorum.
    fn member_at_risk_from_kill(self) -> Option<&'a Node> {
        let voters = self.state.nodes.iter().chain(&self.state.arbitrators);
        let members = Vec::from_iter(voters.filter(|node| node.condition.is_member()));
        let [only] = members[..] else { return None };

        let is_credible = only.condition == Condition::Member || !only.has_missed_death;
        let has_evidence = |node: &Node| node.host.is_some() || node.condition == Condition::Member;
        let is_known_data_node = self.state.nodes.iter().any(|node| node.id == only.id && has_evidence(node));
        (is_credible && is_known_data_node).then_some(only)
    }

    /// Stops a server that may be starting like [`Self::stop_starting`], in one step that can be part of a branch.
    pub(crate) fn stop_or_kill(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let (shell, mut stop) = (self.shell(&node.id), self.stop_starting(node, stage, reason));
        if let Some(kill) = shell.commands(Operation::Kill).pop().filter(|_| shell.supports(Operation::StopWithTimeout))
        {
            stop.run.last_mut().into_iter().for_each(|last| *last = last.clone().or_else(kill.clone()));
            stop.text.push_str(" A server that is still starting can ignore the stop, and is then killed.");
        }
        stop
    }

    /// Removes a setting with which the next start of `node` would form a new cluster.
    pub(crate) fn remove_bootstrap_setting(self, node: &Node, setting: &BootstrapSetting, stage: RunbookStage) -> Step {
        let shell = self.shell(&node.id);
        let place = setting.file.as_deref().unwrap_or("the container's command");
        let change = match setting.kind {
            BootstrapSettingKind::NewCluster => format!("Remove wsrep_new_cluster from {place}"),
            BootstrapSettingKind::EmptyAddress => {
                let names = format_name_list(&Vec::from_iter(self.state.nodes.iter().map(|node| &node.id)));
                let id = &node.id;
                format!("List the addresses of {names} after gcomm:// in wsrep_cluster_address of {id}, in {place}")
            }
        };

        let text = format!("{change}, because a start would otherwise form a new cluster.");
        let mut step = Step::new(stage, Action::Fix, text)
            .summarized(format!("{change}."))
            .about(Subject::BootstrapSetting(setting.clone()))
            .on_node(NodeRole::Faulty, node);
        step.removes_bootstrap_setting = true;
        step.lasting_change = shell.host.generated.describe_lasting_change(Some(place));

        if shell.host.platform.is_bootstrap_file(place) {
            return step.performing(&shell, Operation::EndBootstrap, Risk::Low);
        }

        if let Some(run) = shell.commands(Operation::PrintBootstrapSettings).pop() {
            let (word, check) = match setting.kind {
                BootstrapSettingKind::NewCluster => ("TRUE", "wsrep-new-cluster is FALSE"),
                BootstrapSettingKind::EmptyAddress => ("gcomm://", "wsrep-cluster-address lists the nodes"),
            };
            step.postcondition =
                Some(Postcondition { run, expected_words: Vec::new(), forbidden_words: vec![word.to_owned()] });
            check.clone_into(&mut step.check);
        }
        Step { risk: Risk::Low, ..step }
    }
}
