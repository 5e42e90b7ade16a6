//! Builds the individual steps of a plan, with their wording. The planner decides which are needed, and in which order.

mod deployment;
mod platform;
mod positions;
mod repair;
mod saving;
mod tables;

use galera_rca_log::parse::event::Gtid;
use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::runs::LastRun;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_readiness::repair::Change;
use galera_rca_rules::command::platform::{chain, with_refusal};
use galera_rca_rules::schema::{RemedyKind, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Confirm, Isolate, Rejoin, Verify};
use galera_rca_rules::tables::platform::{Manager, Operation};

pub(crate) use self::tables::SstJoiner;
use super::fault::{Check, DataDifference, RemedyStep};
use super::state::{
    ClusterState, Condition, EvidenceGap, LastService, LastTransfer, Node, Origin, Position, Suspicion,
};
use super::{Action, Branch, NodeRole, Outline, Postcondition, Precondition, Question, Step, Subject};
use crate::bootstrap::decision::RECOVERY_FILE_SUFFIX;
use crate::fix::make_conditional;
use crate::host::{BootstrapSetting, BootstrapSettingKind};
use crate::planner::OpenQuestion;
use crate::shell::{Shell, paths};
use crate::sizes::describe_progress;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::node_argument;

/// Formats node names as in `db1, db2 and db3`.
pub(crate) fn list<S: AsRef<str>>(names: &[S]) -> String {
    format_name_list(&names.iter().map(AsRef::as_ref).collect::<Vec<&str>>())
}

impl Step {
    pub(crate) fn new(stage: RunbookStage, action: Action, text: impl Into<String>) -> Self {
        Self {
            number: 0,
            is_purpose: false,
            stage,
            action,
            role: NodeRole::Operator,
            nodes: Vec::new(),
            on: String::new(),
            precondition: Precondition::None,
            text: text.into(),
            run: Vec::new(),
            paste: String::new(),
            example: String::new(),
            risk: Risk::None,
            check: String::new(),
            postcondition: None,
            branches: Vec::new(),
            repair: None,
            outline: action.outline(),
            needs_open_volume: false,
            runs_recovery: action == Action::RecoverPosition,
            removes_bootstrap_setting: false,
            lasting_change: None,
            runs_play: false,
            banned_nodes: Vec::new(),
            question: None,
            subject: None,
            offers_continuation: false,
            recommended: None,
        }
    }

    /// Places the step on `nodes`, or on whichever nodes have `role` if their names are unknown.
    pub(crate) fn on(mut self, role: NodeRole, nodes: &[String]) -> Self {
        self.on = match role {
            NodeRole::Every if nodes.len() != 1 => "every node".to_owned(),
            _ if !nodes.is_empty() => nodes.join(", "),
            NodeRole::Operator => String::new(),
            NodeRole::Peer => "the peer".to_owned(),
            NodeRole::Joiner => "the joiner".to_owned(),
            NodeRole::Donor => "the donor".to_owned(),
            NodeRole::MostAdvanced => "the chosen node".to_owned(),
            NodeRole::Member => "another member".to_owned(),
            _ => "the affected node".to_owned(),
        };
        if let Some(repair) = &mut self.repair {
            repair.nodes = nodes.to_vec();
        }
        Self { role, nodes: nodes.to_vec(), ..self }
    }

    fn on_node(self, role: NodeRole, node: &Node) -> Self {
        self.on(role, std::slice::from_ref(&node.name))
    }

    fn running(self, commands: impl IntoIterator<Item = String>, risk: Risk) -> Self {
        Self { run: commands.into_iter().collect(), risk, ..self }
    }

    /// Adds the commands of an operation, and what a person must know about it on the node's platform.
    fn performing(self, shell: &Shell, operation: Operation, risk: Risk) -> Self {
        self.running(None, risk).then(shell, operation, CommandValues::new())
    }

    /// Appends the commands of an operation like [`Self::performing`], with these values.
    fn then(self, shell: &Shell, operation: Operation, values: CommandValues) -> Self {
        self.then_with(shell, operation, "", values)
    }

    /// Does the same as [`Self::then`] for an operation that takes `arguments`; see [`Shell::commands_with`].
    fn then_with(mut self, shell: &Shell, operation: Operation, arguments: &str, values: CommandValues) -> Self {
        self.run.extend(shell.commands_with(operation, arguments, values));
        self.needs_open_volume |= shell.host.platform.needs_open_volume(operation);
        self.with_note(shell, operation)
    }

    /// Joins the commands into one, so that none of them runs after an earlier one has failed.
    fn chained(self) -> Self {
        if self.run.len() > 1 { Self { run: vec![chain(&self.run)], ..self } } else { self }
    }

    /// Appends the commands of a guard, which ends a [`Self::chained`] command with a message that names `condition`.
    /// That is a clause without quotes or untrusted text.
    fn guarded_by(self, shell: &Shell, guard: Operation, values: CommandValues, condition: &str) -> Self {
        let earlier = self.run.len();
        let mut step = self.then(shell, guard, values);
        if let Some(last) = step.run[earlier..].last_mut() {
            *last = with_refusal(last, condition);
        }
        step
    }

    /// Appends the guard that fails unless the server is stopped.
    fn guarded_by_stop(self, shell: &Shell) -> Self {
        self.guarded_by(shell, Operation::RequireStopped, CommandValues::new(), "the server must be stopped")
    }

    /// Adds the command of an operation on the server's files, which refuses to run unless the server is stopped.
    fn performing_while_stopped(self, shell: &Shell, operation: Operation) -> Self {
        let guard = self.running(None, Risk::Low).guarded_by_stop(shell);
        guard.then(shell, operation, CommandValues::new()).chained()
    }

    /// Requires that an operation prints `word`. Its last command is the postcondition, and the others prepare that.
    fn printing(
        mut self,
        shell: &Shell,
        operation: Operation,
        arguments: &str,
        values: CommandValues,
        word: &str,
    ) -> Self {
        let mut commands = shell.commands_with(operation, arguments, values);
        let Some(run) = commands.pop() else { return self };
        self.run.extend(commands);
        self.needs_open_volume |= shell.host.platform.needs_open_volume(operation);
        self.postcondition =
            Some(Postcondition { run, expected_words: vec![word.to_owned()], forbidden_words: Vec::new() });
        Self { check: format!("this prints '{word}'"), ..self }
    }

    fn with_note(self, shell: &Shell, operation: Operation) -> Self {
        let text = format!("{} {}", self.text, shell.host.platform.note(operation)).trim_end().to_owned();
        Self { text, ..self }
    }

    fn summarized(self, summary: impl Into<String>) -> Self {
        Self { outline: Outline::Sentence(summary.into()), ..self }
    }

    /// Sets the sentence for FIX, in which `{nodes}` stands for the nodes.
    pub(crate) fn outlined(self, phrase: &'static str) -> Self {
        Self { outline: Outline::Phrase(phrase), ..self }
    }

    /// Makes FIX show the step as the condition `clause`; see [`Outline::Safeguard`].
    fn into_safeguard(self, clause: &'static str) -> Self {
        Self { outline: Outline::Safeguard(clause), ..self }
    }

    pub(crate) fn omitted_from_outline(self) -> Self {
        Self { outline: Outline::Omitted, ..self }
    }

    fn about(self, subject: Subject) -> Self {
        Self { subject: Some(subject), ..self }
    }

    fn requiring(self, precondition: Precondition) -> Self {
        Self { precondition, ..self }
    }

    fn until_synced(self, shell: &Shell) -> Self {
        self.asking(shell, Question::IsSynced)
    }

    /// Also requires a cluster of at least `size` members after each join in this step and its branches. A node that has
    /// formed a cluster of its own is Primary and Synced too.
    pub(crate) fn joining(mut self, size: usize) -> Self {
        for branch in &mut self.branches {
            branch.steps = std::mem::take(&mut branch.steps).into_iter().map(|step| step.joining(size)).collect();
        }
        let is_join = matches!(self.action, Action::Start | Action::Restart | Action::Wait | Action::Verify)
            && self.subject != Some(Subject::Tables);
        if let Some(postcondition) = self.postcondition.as_mut().filter(|_| is_join && size > 1) {
            postcondition.forbidden_words = (1..size).map(|smaller| smaller.to_string()).collect();
            self.check = format!("{}, with a cluster size of {size} or more", self.check);
        }
        self
    }

    /// Adds the steps to follow if this one fails.
    pub(crate) fn or_else(self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.or_skip(text, steps, 0)
    }

    /// Adds the steps to follow instead of the next `skips` steps if this one fails.
    fn or_skip(self, text: impl Into<String>, steps: Vec<Step>, skips: usize) -> Self {
        self.with_branch(Branch { text: text.into(), on_failure: true, is_default: false, steps, skips })
    }

    /// Adds an alternative that a person may choose.
    pub(crate) fn unless(self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.with_branch(Branch { text: text.into(), on_failure: false, is_default: false, steps, skips: 0 })
    }

    /// Turns the step into one for a branch. There is only one level of those, so it keeps just the advice of its own
    /// branches, and takes the default branch on failure.
    pub(crate) fn without_branches(mut self) -> Self {
        for inner in std::mem::take(&mut self.branches) {
            if inner.steps.iter().all(|step| step.action == Action::Collect) {
                self.text = format!("{} {}.", self.text, inner.text.trim_end_matches([':', '.']));
            }
        }
        self
    }

    fn with_branch(mut self, mut branch: Branch) -> Self {
        branch.steps = branch.steps.into_iter().map(Self::without_branches).collect();
        self.branches.push(branch);
        self
    }

    /// Gives this step the default outcome for a failure, unless it has its own.
    pub(crate) fn add_default_branch(&mut self, collect: &Self) {
        let can_fail =
            |step: &Self| step.action != Action::Collect && (!step.run.is_empty() || step.postcondition.is_some());
        let mut branch_steps = self.branches.iter().flat_map(|branch| &branch.steps);
        let needs_outcome = can_fail(self) && !self.branches.iter().any(|branch| branch.on_failure);
        // Reports refer to the default branch wherever a branch ends with the same collection.
        if needs_outcome || branch_steps.any(|step| can_fail(step) || step.action == Action::Collect) {
            let text = "If a step fails and has no instructions for that case, do not continue:".to_owned();
            let steps = vec![Self { stage: self.stage, ..collect.clone() }];
            self.branches.push(Branch { text, on_failure: true, is_default: true, steps, skips: 0 });
        }
    }

    /// Returns what the step changes on each of its nodes, if it is a repair.
    pub fn change(&self) -> Option<&Change> {
        self.repair.as_ref().map(|repair| &repair.change)
    }

    /// Returns the removed and the added line of an option file, each after `- ` or `+ `. Empty for any other step.
    pub fn diff(&self) -> Vec<String> {
        self.change().map(Change::diff).unwrap_or_default()
    }

    /// Returns whether `other` adds nothing to this step: it is the same, or makes the same inspection or repair.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        // Whether a node is Synced changes in the course of a plan.
        let is_same_question =
            self.question == other.question && !matches!(self.question, None | Some(Question::IsSynced));
        let is_same_subject = self.subject.is_some() && self.subject == other.subject;
        let is_same_inspection = [self.action, other.action] == [Action::Inspect; 2]
            && self.run == other.run
            && (!self.run.is_empty() || is_same_question || is_same_subject);
        let has_nodes = !other.nodes.is_empty() && other.nodes.iter().all(|node| self.nodes.contains(node));
        let is_same_repair = self.repair.is_some() && self.change() == other.change();
        self == other || ((is_same_inspection || is_same_repair) && has_nodes)
    }

    /// Adds the nodes of `other` if it is the same step on other nodes, and returns whether it is. Starts are never
    /// combined, because nodes must join one at a time.
    pub(crate) fn absorb(&mut self, other: &Self) -> bool {
        let is_sequential = self.postcondition.is_some() && matches!(self.action, Action::Start | Action::Restart);
        let has_same_change = self.change() == other.change();
        let placed =
            Self { nodes: self.nodes.clone(), on: self.on.clone(), repair: self.repair.clone(), ..other.clone() };
        let is_same = has_same_change && placed == *self;
        if is_sequential || !is_same || self.nodes.is_empty() {
            return false;
        }
        let added: Vec<String> = other.nodes.iter().filter(|node| !self.nodes.contains(node)).cloned().collect();
        *self = self.clone().on(self.role, &[self.nodes.clone(), added].concat());
        true
    }
}

fn role_of(node: &Node) -> NodeRole {
    match node.reason() {
        Some(Reason::LostVote { .. }) => NodeRole::Outvoted,
        _ if node.unique.is_some() => NodeRole::Diverged,
        _ => NodeRole::Joiner,
    }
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

    pub(crate) fn shell(self, name: &str) -> Shell {
        Shell::for_node(name, self.state)
    }

    /// Returns the command that printed this plan, and prints the next one.
    fn command(self) -> &'static str {
        if self.state.is_comparison { "galera-rca compare" } else { "galera-rca runbook" }
    }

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
        let text = format!("Do not start or restart the server, because {reason}. An SST would replace its data.");
        Step::new(Isolate, Action::Protect, text).on_node(role_of(node), node)
    }

    /// Asks whether a former member runs without Galera on purpose, before the plan stops it and replaces its data.
    pub(crate) fn ask_whether_standalone_is_intended(node: &Node) -> Step {
        let text = "Find out whether the server runs without Galera on purpose, as during maintenance or after it has been \
                    taken out of the cluster. If so, stop here: the remaining steps make it a member again.";
        let step = Step::new(Isolate, Action::Protect, text).on_node(role_of(node), node);
        step.outlined("Is it intended that Galera is off on {nodes}? If so, stop here; if not, continue.")
    }

    pub(crate) fn give_up(self, lost: &[String]) -> Step {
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
        let shell = self.shell(&node.name);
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
        let command = self.shell(&node.name).sql("SET GLOBAL read_only=OFF");
        step.running([command], Risk::Low).requiring(Precondition::NodeRunning)
    }

    pub(crate) fn stop(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let shell = self.shell(&node.name);
        let step = Step::new(stage, Action::Stop, format!("Stop the server{reason}.")).on_node(role_of(node), node);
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
        let shell = self.shell(&node.name);
        let stop = self.stop(node, stage, reason);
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
                only.name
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
        let is_known_data_node = self.state.nodes.iter().any(|node| node.name == only.name && has_evidence(node));
        (is_credible && is_known_data_node).then_some(only)
    }

    /// Stops a server that may be starting like [`Self::stop_starting`], in one step that can be part of a branch.
    pub(crate) fn stop_or_kill(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let (shell, mut stop) = (self.shell(&node.name), self.stop_starting(node, stage, reason));
        if let Some(kill) = shell.commands(Operation::Kill).pop().filter(|_| shell.supports(Operation::StopWithTimeout))
        {
            stop.run.last_mut().into_iter().for_each(|last| *last = format!("{last} || {kill}"));
            stop.text.push_str(" A server that is still starting can ignore the stop, and is then killed.");
        }
        stop
    }

    /// Removes a setting with which the next start of `node` would form a new cluster.
    pub(crate) fn remove_bootstrap_setting(self, node: &Node, setting: &BootstrapSetting, stage: RunbookStage) -> Step {
        let shell = self.shell(&node.name);
        let place = setting.file.as_deref().unwrap_or("the container's command");
        let change = match setting.kind {
            BootstrapSettingKind::NewCluster => format!("Remove wsrep_new_cluster from {place}"),
            BootstrapSettingKind::EmptyAddress => {
                let names = list(&Vec::from_iter(self.state.nodes.iter().map(|node| node.name.as_str())));
                let name = &node.name;
                format!("List the addresses of {names} after gcomm:// in wsrep_cluster_address of {name}, in {place}")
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

    pub(crate) fn stop_arbitrator(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let text = "Stop garbd. If it runs, it could stay in the old component, and never join the new one.";
        let step =
            Step::new(Rejoin, Action::Stop, text).outlined("Stop garbd on {nodes}.").on_node(NodeRole::Member, node);
        let step = step.performing(&shell, Operation::Stop, Risk::Low);
        let step = Step { check: "garbd is not running".to_owned(), ..step.asking(&shell, Question::IsStopped) };
        if node.condition == Condition::Unreachable {
            step.unless("If its host is down, continue.", Vec::new())
        } else {
            step
        }
    }

    /// Asks for the files that garbd needs after the other members have loaded new ones, because no evidence shows its own.
    pub(crate) fn renew_arbitrator_files(node: &Node) -> Step {
        let text = "If the CA has changed, give garbd a CA file with the old and the new CA, and a certificate that the \
                    members trust. It would otherwise refuse them, and the quorum may depend on its vote.";
        let step = Step::new(Rejoin, Action::Fix, text)
            .outlined("If the CA has changed, update the TLS files of garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).running(None, Risk::Low)
    }

    /// Stops a garbd whose host the evidence does not show.
    pub(crate) fn stop_unknown_arbitrator() -> Step {
        let text = "Stop garbd on its host, and start it again only when the servers are Synced.";
        Step::new(RunbookStage::Fix, Action::Stop, text).outlined("Stop garbd.").running(None, Risk::Low)
    }

    pub(crate) fn restart_arbitrator(self, node: &Node) -> Step {
        let step = Step::new(Rejoin, Action::Restart, "Restart garbd, so that it joins the running cluster.")
            .outlined("Restart garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).performing(&self.shell(&node.name), Operation::Restart, Risk::Low)
    }

    /// Starts garbd. `reason` is a further sentence, or empty.
    pub(crate) fn start_arbitrator(self, node: &Node, reason: &str) -> Step {
        let step = Step::new(Rejoin, Action::Start, format!("Start garbd if it is not running.{reason}"))
            .outlined("Start garbd on {nodes}.");
        step.on_node(NodeRole::Member, node).performing(&self.shell(&node.name), Operation::Start, Risk::Low)
    }

    /// Checks that the cluster is running on `node`, or on any other member if none is known.
    pub(crate) fn check_primary(self, node: Option<&Node>) -> Step {
        let summary = match node {
            Some(node) => self.summarize_primary_check(node),
            None => self.require_running_cluster("a peer is Primary"),
        };
        self.check_running_cluster(node, summary)
    }

    /// Does the same as [`Self::check_primary`], with this `summary` for FIX.
    fn check_running_cluster(self, node: Option<&Node>, summary: String) -> Step {
        let mut text = "Check that the cluster is running. The logs do not prove that it is running now.".to_owned();
        if let Some(bootstrap) = self.describe_unseen_bootstrap("was") {
            text += &format!(
                " If the cluster {bootstrap}, do not continue, because it may be missing some writes. If you do not know, \
                 get a new plan from the logs of all nodes."
            );
        }

        let nodes = Vec::from_iter(node.map(|node| node.name.clone()));
        let shell = self.shell(nodes.first().map_or("", String::as_str));
        let step = Step::new(Confirm, Action::Inspect, text).on(NodeRole::Member, &nodes).until_synced(&shell);
        let mut step = step
            .summarized(summary)
            .or_else("If no node is Primary, do not continue with this plan:", vec![self.collect()]);
        if let Some(node) = node {
            step = offer_to_give_up(step, node);
        }
        self.offer_single_node(step)
    }

    /// Returns a predicate such as `was bootstrapped after db1 left`, if no evidence shows that a running cluster has the
    /// data of the nodes that are outside it. `verb` is its beginning.
    fn describe_unseen_bootstrap(self, verb: &str) -> Option<String> {
        let is_unproven = |node: &&Node| {
            let is_outside = !node.condition.is_member() && node.condition != Condition::Unknown;
            is_outside
                && node.unique.is_none()
                && node.host.is_some()
                && !node.is_data_in_cluster
                && !node.may_lack_galera_options
                && !node.has_never_joined
        };
        let unproven = Vec::from_iter(self.state.nodes.iter().filter(is_unproven).map(|node| &node.name));

        // Pacemaker's agent compares the positions of all nodes before it bootstraps.
        let how = if self.platform().manager == Some(Manager::Pacemaker) { " by hand" } else { "" };
        (!unproven.is_empty()).then(|| format!("{verb} bootstrapped{how} after {} left", list(&unproven)))
    }

    /// Returns the sentence with which FIX requires `clause`, and a cluster that has the data of the nodes outside it.
    fn require_running_cluster(self, clause: &str) -> String {
        let mut clauses = vec![clause.to_owned()];
        clauses.extend(self.describe_unseen_bootstrap("no node was"));
        make_conditional("Continue", &clauses)
    }

    /// Appends to a `summary` for FIX that an unseen bootstrap ends the plan, if there may have been one.
    fn warn_of_unseen_bootstrap(self, summary: String) -> String {
        match self.describe_unseen_bootstrap("was") {
            Some(bootstrap) => format!("{summary} If the cluster {bootstrap}, collect again."),
            None => summary,
        }
    }

    /// Checks a node that may still be Primary, although the evidence suggests that none is. `has_bootstrap` means that the
    /// plan has the steps for that case.
    pub(crate) fn check_doubtful_primary(self, node: &Node, has_bootstrap: bool) -> Step {
        let name = &node.name;
        let resume = if node.may_be_frozen() { " If it is frozen, first resume it (kill -CONT)." } else { "" };
        let summary = format!(
            "Check that {name} is Primary.{resume} If no node is, start none: {name} may have the newest data, so bootstrap \
             the highest seqno{}.",
            refer_to_bootstrap(has_bootstrap)
        );
        let check = self.check_running_cluster(Some(node), self.warn_of_unseen_bootstrap(summary));
        Step { text: format!("{}{resume}", check.text), ..check }
    }

    /// Says in brief how to check that the cluster is running on `node`, and what it means if it is not.
    fn summarize_primary_check(self, node: &Node) -> String {
        const NEXT_PLAN: &str = "Then get a new plan with its files.";
        let name = &node.name;
        let others = Vec::from_iter(self.state.nodes.iter().filter(|other| other.name != *name));
        let are_others_out = others.iter().all(|other| other.host.is_some() && !other.condition.is_member());
        let is_in_doubt =
            node.host.is_none() || node.has_missed_death || others.iter().any(|other| other.awaits_primary);

        let summary = match node.condition {
            _ if node.may_be_frozen() => format!(
                "Check whether {name} is Primary. If it is frozen, resume it (kill -CONT). If no node is Primary, start none. {NEXT_PLAN}"
            ),
            _ if node.is_in_bootstrap_loop => {
                return self.require_running_cluster(&format!("{name} is Primary between its restarts"));
            }
            _ if !are_others_out && !node.has_missed_death => {
                return self.require_running_cluster(&format!("{name} is Primary"));
            }
            Condition::Unreachable => format!("Check whether {name} is Primary. If not, start no node. {NEXT_PLAN}"),
            _ if is_in_doubt => format!(
                "Check that {name} is Primary. If it is down too, start no other node, because {name} may have the newest \
                 data. {NEXT_PLAN}"
            ),
            _ => return format!("Keep {name} running. {}", self.require_running_cluster("it is Primary")),
        };
        self.warn_of_unseen_bootstrap(summary)
    }

    /// Checks that a member still serves clients, before another one is stopped.
    pub(crate) fn check_still_primary(self, node: &Node) -> Step {
        let text = "Check that the server is still Primary, so that the next step does not end the service.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Member, node);
        step.until_synced(&self.shell(&node.name))
    }

    /// Checks that a node has not become Primary after its log ends.
    pub(crate) fn check_not_primary(self, node: &Node) -> Step {
        let text = "Check that the server is not Primary. The evidence may not show its present state.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        let step = step.asking(&self.shell(&node.name), Question::IsNotPrimary);
        step.or_else("If it is Primary, do not continue:", vec![self.collect()])
    }

    /// Checks that a node without quorum is where the evidence left it, before one is made primary.
    pub(crate) fn check_still_non_primary(self, node: &Node) -> Step {
        let text = "Check that the server is still without quorum, and has committed nothing since the evidence ended.";
        // The seqno in a log is only a lower bound.
        let seqno = node.seqno().filter(|_| node.is_observed && matches!(node.position, Position::Current(_)));
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Member, node);
        let step = step.asking(&self.shell(&node.name), Question::IsNonPrimary { seqno });
        step.or_else("If not, do not continue:", vec![self.collect()])
    }

    /// Checks that the data of a stopped node is still at the position on which the choice of the bootstrap node is
    /// based. Returns `None` if it has no such position.
    pub(crate) fn check_position(self, node: &Node) -> Option<Step> {
        // Nothing starts such a server but a person, so a later -1 is the trace of a run.
        let is_file_final = node.has_saved_seqno && node.has_inactive_unit();
        let question = match &node.position {
            // The recovery of a position fails for the same reason as the start.
            Position::Recovered(_) if node.needs.is_failing_to_start && node.needs.data != Suspicion::None => {
                return None;
            }
            Position::Recovered(gtid) => Question::IsAtRecoveredPosition(gtid.clone()),
            Position::Saved(Gtid { seqno, .. }) => {
                let may_be_reset = node.runs.last != LastRun::Stopped && node.host.is_some() && !is_file_final;
                Question::IsAtSavedSeqno { seqno: *seqno, may_be_reset }
            }
            _ => return None,
        };
        Some(self.check_unmoved(node, question)).filter(|step| step.postcondition.is_some())
    }

    /// Checks with `question` that the data of a stopped node is where the evidence left it.
    pub(crate) fn check_unmoved(self, node: &Node, question: Question) -> Step {
        let step = Step::new(Rejoin, Action::Inspect, "Check that the position of the data has not moved.");
        let step = step.on_node(NodeRole::Joiner, node).requiring(Precondition::NodeStopped);
        step.asking(&self.shell(&node.name), question)
    }

    /// Replaces the restart or rebuild of a node whose name or state the evidence does not show. Only a plan for that
    /// node checks for a primary component and saves the data first.
    pub(crate) fn defer_to_complete_plan(remedy: &RemedyStep) -> Step {
        let need = match remedy.kind {
            RemedyKind::Restart => "The server needs a restart, but these logs do not show whether that is safe.",
            RemedyKind::Rebuild | RemedyKind::Discard => {
                "The node needs a full SST, which replaces its data. Do not empty a data directory by hand."
            }
            _ => "These logs do not show which server can safely be started or stopped.",
        };
        let text = format!(
            "{need} A runbook from the logs of all nodes checks that another node is Primary and saves the \
             data first."
        );
        Step::new(RunbookStage::Fix, Action::Decide, text).on(remedy.role, &remedy.nodes)
    }

    /// Ends a plan whose nodes would otherwise join a cluster of which nothing is known.
    pub(crate) fn collect_before_joining(self) -> Step {
        let collect = self.collect();
        let text = format!("Do not start or restart any server yet. {}", collect.text);

        let mut summary = "Do not start any server yet. Get a new plan from the logs of all nodes.".to_owned();
        if let Some(node) = self.state.nodes.iter().find(|node| node.last_service == LastService::Standalone) {
            summary = format!("{summary} Save the data on {} before it joins a cluster.", node.name);
        }
        let last_members = self.state.nodes.iter().filter(|node| node.last_service == LastService::LastMember);
        if let [last] = Vec::from_iter(last_members)[..]
            && last.seqno_before_restore.is_none()
            && self.state.nodes.len() > 1
        {
            summary = format!("{summary} {} was the last member, so it is probably the one to bootstrap.", last.name);
        }

        self.offer_single_node(Step { text, ..collect }.summarized(summary))
    }

    /// Adds the way to continue if the evidence shows a single node, which may be the whole cluster.
    fn offer_single_node(self, step: Step) -> Step {
        let [only] = &self.state.nodes[..] else { return step };
        let (name, argument) = (&only.name, node_argument(&only.name));
        if name == UNNAMED_NODE {
            return step
                .unless("If there is no other node, run `galera-rca runbook` again with `--size 1`.", Vec::new());
        }
        step.unless(
            format!("If {name} is the only node, run `galera-rca runbook` again with `--keep {argument}`."),
            Vec::new(),
        )
    }

    /// Confirms a cause with `check`, which is run on `node` or, if that is unknown, where the check says. `other_title`
    /// names the fault unless it is the one that the plan is named after, and `fix` is its first repair.
    pub(crate) fn confirm(other_title: Option<&str>, check: &Check, node: Option<&str>, fix: &RemedyStep) -> Step {
        let variant = check.variants.iter().find(|(name, _)| Some(name.as_str()) == node);
        let command = variant.map_or(&check.run, |(_, run)| run);

        let mut text = match other_title {
            None => "Confirm the cause.".to_owned(),
            Some(title) => format!("Confirm the additional diagnosis \"{title}\"."),
        };
        if let Some(program) = check.optional_program {
            text = format!("{text} Skip this step if {program} is not installed.");
        }

        let step = Step::new(Confirm, Action::Inspect, text).running([command.clone()], Risk::None);
        let step = match node {
            Some(node) => step.on(NodeRole::Faulty, &[node.to_owned()]),
            None => Step { on: check.on.clone(), ..step },
        };

        let outcome = format!(
            "{} If the cause is not confirmed, skip the step \"{} …\" and see the other causes in `galera-rca --full`.",
            check.refutation,
            Vec::from_iter(fix.step.split(' ').take(4)).join(" ").trim_end_matches(['.', ','])
        );
        Step { check: check.confirms.clone(), ..step }.or_else(outcome, Vec::new())
    }

    /// Returns a rule's remedy as one step for each node, or as a single step if the nodes are unknown.
    pub(crate) fn remedy(self, remedy: &RemedyStep, stage: RunbookStage, action: Action) -> Vec<Step> {
        if let Some(repair) = remedy.repair.as_ref().filter(|repair| !matches!(repair.change, Change::Manual { .. })) {
            let risk = if remedy.risk == Risk::DataLoss { Risk::DataLoss } else { Risk::Low };
            return vec![Step { risk, ..self.repair(repair, stage) }];
        }

        let repair = (action == Action::Fix).then(|| remedy.as_repair());
        // The restart is a step of its own.
        let risk = if remedy.risk == Risk::Restart && action == Action::Fix { Risk::Low } else { remedy.risk };
        let precondition = if remedy.is_offline { Precondition::NodeStopped } else { Precondition::None };
        let unplaced =
            Step { paste: remedy.paste.clone(), precondition, repair, ..Step::new(stage, action, remedy.step.clone()) };
        let unplaced = self.naming_generated_file(unplaced, remedy).about(Subject::Remedy(remedy.as_repair().change));

        let has_commands = !remedy.run.is_empty() || !remedy.example.is_empty();
        if !has_commands || remedy.nodes.is_empty() {
            return vec![self.place_remedy(unplaced, remedy, &remedy.nodes, risk)];
        }

        let mut steps: Vec<Step> = Vec::new();
        for node in &remedy.nodes {
            let step = self.place_remedy(unplaced.clone(), remedy, std::slice::from_ref(node), risk);
            let is_absorbed = remedy.run.is_empty() && steps.last_mut().is_some_and(|last| last.absorb(&step));
            if !is_absorbed {
                steps.push(step);
            }
        }
        steps
    }

    /// Places the `step` of a remedy on `nodes`, with the commands and the example for the first of them.
    fn place_remedy(self, step: Step, remedy: &RemedyStep, nodes: &[String], risk: Risk) -> Step {
        let shell = self.shell(nodes.first().map_or("", String::as_str));
        let mut step = step.on(remedy.role, nodes).running(shell.remedy(&remedy.run, &remedy.values), risk);
        step.example =
            if step.paste.is_empty() { shell.example(&remedy.example, &remedy.values) } else { String::new() };

        // The text to paste is the same command, without `sudo` or the container.
        if !step.run.is_empty() {
            step.paste.clear();
        }

        let is_harmless_search = remedy.kind == RemedyKind::Investigate && remedy.risk == Risk::None;
        if is_harmless_search && remedy.example.is_empty() && !nodes.is_empty() {
            step = step.unless("If you find nothing, continue with the next step.", Vec::new());
        }
        step
    }

    pub(crate) fn reload_tls(self, node: &Node) -> Step {
        let text = "Reload the TLS files without a restart (Galera 26.4.8 and later).";
        let step = Step::new(RunbookStage::Fix, Action::ReloadTls, text).on_node(NodeRole::Member, node);
        let outcome = "If the server rejects this, it keeps its old files. Correct the file that its log names, and repeat \
                       the statement. An older provider loads the files only at its next start.";
        let step = step.running([self.shell(&node.name).reload_tls(node.condition == Condition::Member)], Risk::Low);
        step.requiring(Precondition::NodeRunning).unless(outcome, Vec::new())
    }

    pub(crate) fn reload_arbitrator(self, node: &Node) -> Step {
        let text = "Restart garbd, which reads its TLS files only when it starts.".to_owned();
        Step { text, ..self.restart_arbitrator(node) }
    }

    pub(crate) fn reset_desync(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let text = "Unless a backup is running, reset wsrep_desync. A desynced node cannot be a donor.";
        let step = Step::new(RunbookStage::Fix, Action::Fix, text).on_node(NodeRole::Member, node);
        let step = step.running([shell.sql("SET GLOBAL wsrep_desync=OFF")], Risk::Low);
        step.requiring(Precondition::NodeRunning).unless(
            "If the node stays desynced, a session holds a backup lock, and `galera-rca stall` shows which one.",
            Vec::new(),
        )
    }

    pub(crate) fn unmask(self, node: &Node) -> Step {
        let text = "The service is masked, which is usually done for maintenance. If that is over, unmask it.";
        let step = Step::new(RunbookStage::Fix, Action::Fix, text).on_node(NodeRole::Joiner, node);
        let alternative = format!(
            "If the node must stay down, run `galera-rca runbook` again with `--without {}`.",
            node_argument(&node.name)
        );
        step.performing(&self.shell(&node.name), Operation::Unmask, Risk::Low).unless(alternative, Vec::new())
    }

    /// Ends a plan with the choice between the data of `sides`, which has one node for each set of data.
    pub(crate) fn choose_data(self, sides: &[Node]) -> Step {
        let text = format!(
            "Decide which data to keep, and run `{}` again with the matching option. The next plan saves the other \
             data before an SST replaces it.",
            self.command()
        );
        let mut step = Step::new(Rejoin, Action::Decide, text);
        for node in sides {
            step = step.unless(describe_keep_option(node), Vec::new());
        }

        if let Some(advice) = advise_on_foreign_node(sides) {
            step = step.unless(advice, Vec::new());
        }
        if has_side_without_position(sides) {
            step =
                step.unless("`galera-rca compare --rows DB` shows which node has the most complete data.", Vec::new());
        }
        if let [only] = sides {
            let text = format!("To keep the data of the nodes other than {}, run it with their logs too.", only.name);
            step = step.unless(text, vec![self.collect()]);
        }

        step.summarized(self.summarize_choice(sides))
    }

    /// Returns the sentences with which FIX asks for the choice between the data of `sides`.
    fn summarize_choice(self, sides: &[Node]) -> String {
        if self.state.is_comparison {
            let names = list(&Vec::from_iter(sides.iter().filter(|node| node.unique.is_some()).map(|node| &node.name)));
            return format!(
                "Decide whether the data on {names} or on the other nodes is right, and run the comparison again with \
                 --keep NODE."
            );
        }
        if has_side_without_position(sides) {
            return COMPARE_UNVERIFIED_DATA.to_owned();
        }

        let warning = warn_against_starts(&list(&self.nodes_at_risk(sides)));
        let options = Vec::from_iter(sides.iter().map(|node| format!("`--keep {}`", node_argument(&node.name))));
        let options = options.join(" or ");
        let otherwise = advise_on_foreign_node(sides).map(|advice| format!(" {advice}")).unwrap_or_default();
        format!("{warning} Back up both sides, and get the runbook with {options}.{otherwise}")
    }

    /// Returns the nodes that may have data of their own. One of the `sides` can have further nodes, whose data is at risk
    /// as well.
    fn nodes_at_risk(self, sides: &[Node]) -> Vec<String> {
        let is_at_risk = |name: &str| sides.iter().any(|side| side.name == name && side.unique.is_some());
        let nodes = self.state.nodes.iter().filter(|node| node.unique.is_some() || is_at_risk(&node.name));
        nodes.map(|node| node.name.clone()).collect()
    }

    /// Adds to a `choice` between `sides` that the data of `best` is the one to keep, unless a person knows better.
    pub(crate) fn recommend(self, choice: Step, sides: &[Node], best: &Node, advantage: Advantage) -> Step {
        /// The winners of a vote go on committing, so the node that they have expelled does not have everything either.
        const LATER_WRITES_ARE_SET_ASIDE: &str =
            "Writes that the others have committed since it left then remain only in their saved data.";

        let name = &best.name;
        let option = format!("`--keep {}`", node_argument(name));
        let at_risk = list(&self.nodes_at_risk(sides));
        let warning = warn_against_starts(&at_risk);

        let (advice, summary) = match advantage {
            Advantage::HasSkippedChanges if best.is_contested() => (
                format!(
                    "We recommend {name}, because it has the changes that the other side lacks. {LATER_WRITES_ARE_SET_ASIDE}"
                ),
                format!(
                    "{name} has the good copy, so do not restart it yet. Run the runbook with {option}. {LATER_WRITES_ARE_SET_ASIDE}"
                ),
            ),
            Advantage::HasSkippedChanges => (
                format!("We recommend {name}, because it has the changes that the other side lacks."),
                format!(
                    "Run the runbook with {option}. It saves the data of the other side, and then rebuilds that side by SST."
                ),
            ),
            Advantage::None => {
                let advice = "If the rows are equal, keep any node.".to_owned();
                (advice.clone(), format!("{COMPARE_UNVERIFIED_DATA} {advice}"))
            }
            Advantage::StayedPrimary | Advantage::HasMoreWrites => {
                let reason =
                    if advantage == Advantage::StayedPrimary { "stayed Primary" } else { "has more writes of its own" };
                let advice = format!("Keep the data of {name}, whose side {reason}, unless you know it to be wrong.");
                (advice.clone(), format!("{warning} {advice}"))
            }
            Advantage::HasNewerData => {
                let members = self.state.nodes.iter().filter(|node| node.condition.is_member());
                let members = list(&Vec::from_iter(members.map(|node| &node.name)));
                let advice = format!("Unless clients have written on {members}, keep the newer data of {name}");
                (format!("{advice}."), format!("{warning} {advice}. Otherwise back up both sides first."))
            }
            Advantage::IsInService => {
                let advice =
                    format!("The usual choice is {name}, whose side is in service; that plan rebuilds {at_risk}.");
                let Outline::Sentence(summary) = &choice.outline else { return choice };
                (advice.clone(), format!("{summary} {advice}"))
            }
        };

        // These two leave too much to weigh for the plan to go on.
        let is_usual = !matches!(advantage, Advantage::HasSkippedChanges | Advantage::IsInService);
        let recommended = is_usual.then(|| name.clone());
        let text = format!("{} {advice}", choice.text);
        Step { text, recommended, ..choice }.summarized(summary)
    }

    /// Ends a plan with the request for the positions of the `unknown` nodes, without which no side of `choice` can be
    /// recommended. The positions of `recovered` are in files.
    pub(crate) fn collect_before_choice(self, choice: Step, unknown: &[String], recovered: &[Node]) -> Step {
        let (names, collect) = (list(unknown), self.collect_with(recovered));
        let lost = format!("If the files of {names} are lost, {}", rerun_without(unknown));
        let doubt = format!("Choose no data yet, and start no server: newer data may be on {names}.");
        let step = Step { text: format!("{doubt} {}", collect.text), ..collect }.unless(lost.clone(), Vec::new());
        let step = step.summarized(format!("{doubt} Get a new plan from current files of all nodes. {lost}"));
        Step { branches: [step.branches.clone(), choice.branches].concat(), ..step }
    }

    /// Says that the following steps are those for the decision to keep the data of the node `name`.
    pub(crate) fn introduce_kept_data(name: &str) -> Step {
        let condition = format!("Continue only if you have decided to keep the data of {name}.");
        let text = format!("{condition} The remaining steps are the plan for `--keep {}`.", node_argument(name));
        Step::new(Rejoin, Action::Protect, text).summarized(condition)
    }

    /// Asks for the comparison that shows whether an inconsistency has left anything behind.
    pub(crate) fn compare_nodes(difference: &DataDifference) -> Step {
        let option = difference.rows_to_compare.as_ref().map(|rows| format!(" --rows {}", node_argument(rows)));
        let text = format!(
            "Run `galera-rca compare{}` on a member. If anything still differs, repeat it with `--runbook --keep NODE` \
             for the node that is right, and follow the steps that it prints.",
            option.unwrap_or_default()
        );
        Step::new(Verify, Action::Compare, text).outlined("Run `galera-rca compare`.")
    }

    /// Says how to obtain the steps that rebuild Synced members from `donor`. Only `--keep` allows that.
    pub(crate) fn describe_rebuild_option(self, members: &[String], donor: Option<&String>) -> String {
        let argument = donor.map_or_else(|| "NODE".to_owned(), |name| node_argument(name));
        format!(
            "To replace the data on {} by an SST, run `{}` again with `--keep {argument}`.",
            list(members),
            self.command()
        )
    }

    /// Ends a plan that cannot continue, because no node has data that is known to be usable.
    pub(crate) fn choose_source(self, best: Option<&Node>) -> Step {
        let text = "Decide which node has the right data. Do not bootstrap or restart any node until then. The `bootstrap` \
                    command shows the positions of the stopped nodes, and what is missing.";
        let mut step = Step::new(Rejoin, Action::Decide, text);
        let mut keep = "If one node has the right data, run `galera-rca runbook` again with `--keep NODE`.".to_owned();
        if let Some(Node { name, .. }) = best {
            let argument = node_argument(name);
            step.recommended = Some(name.clone());
            keep = format!(
                "With `--keep {argument}`, the plan bootstraps {name}, which has the highest known position. {keep}"
            );
            step = step.summarized(format!(
                "Decide which node has the right data, and start none until then. This plan saves the data of the others, \
                 and bootstraps {name}, which has the highest usable position:"
));
        }
        step = step.unless(keep, Vec::new());
        step.unless("If a node is lost or damaged, exclude it with `--without NODE`.", Vec::new()).unless(
            "If no node has usable data, restore a backup with `galera-rca runbook restore-cluster`.",
            Vec::new(),
        )
    }

    /// Ends a plan with the procedure for a cluster in which the files of every node are damaged.
    pub(crate) fn restore_cluster(self) -> Step {
        let text = "Restore the cluster from a backup, because no node has usable data. Do not start or bootstrap any \
                    node, and delete nothing. The procedure saves what is left, restores one node with mariadb-backup \
                    --copy-back, bootstraps it, replays the binary logs, and lets the others join. This command prints it:";
        let step = Step::new(Rejoin, Action::Decide, text);
        let step = Step { paste: "galera-rca runbook restore-cluster".to_owned(), ..step };
        let summary = "No node has usable data, so do not bootstrap any. Unless you can put the files of one node back, \
                       restore a backup with galera-rca runbook restore-cluster.";
        let repaired =
            "If you have repaired the files of one node instead, run `galera-rca runbook` again with `--keep NODE`.";
        step.summarized(summary).unless(repaired, Vec::new())
    }

    /// Ends a plan because the data of `node` is older than its log, which no further recovery changes.
    pub(crate) fn choose_without_older_data(self, node: &Node, best: Option<&Node>) -> Step {
        let (name, argument) = (&node.name, node_argument(&node.name));
        let question = match best.filter(|best| node.is_replaced_data_on(best) == Some(true)) {
            Some(Node { name: best, .. }) => {
                format!("{best} has its later transactions. Decide whether to continue with the data of {best}.")
            }
            None => "Decide whether to continue without its later transactions.".to_owned(),
        };
        let text = format!(
            "Do not bootstrap {name}. Its data is older than its log indicates, for example after a restore from a \
             snapshot. {question}"
        );

        let mut step = Step::new(Rejoin, Action::Decide, text);
        if let Some(Node { name: best, .. }) = best {
            step.recommended = Some(best.clone());
            let option = format!(
                "With `--keep {}`, the plan bootstraps {best}, which has the highest remaining position, and rebuilds \
                 the other nodes from it.",
                node_argument(best)
            );
            step = step.unless(option, Vec::new());
        }

        let option = format!("`--without {argument}` restores the cluster without {name}.");
        step.unless(option, Vec::new())
            .unless(format!("If the newer data of {name} still exists, put it back first:"), vec![self.collect()])
    }

    /// Ends a plan because the `damaged` nodes cannot report their positions. `best` is the most advanced of the others.
    pub(crate) fn choose_without_damaged_data(self, damaged: &[String], best: &Node) -> Step {
        let (names, name) = (list(damaged), &best.name);
        let text = format!(
            "No position can be recovered from the damaged files of {names}. Decide whether you can put them back, because \
             they may have later commits."
        );
        let keep = format!(
            "get the plan for `--keep {}`, which bootstraps {name}, saves the other data, and rebuilds {names} by SST.",
            node_argument(name)
        );
        Step { recommended: Some(name.clone()), ..Step::new(Rejoin, Action::Decide, text) }
            .summarized(format!(
                "Unless you can put back the files of {names}, which may have later commits, keep the data of {name}."
            ))
            .unless(format!("If you cannot, {keep}"), Vec::new())
            .unless("If you have put them back:", vec![self.collect()])
    }

    /// Asks why a node is out of the cluster, because no input is from it.
    pub(crate) fn examine_unseen(node: &Node) -> Step {
        let text = "Find out what keeps this node out. Check that the host is up and that no firewall \
                    blocks TCP ports 4567, 4568 and 4444. Run `galera-rca` on its error log, and repair what that reports.";
        Step::new(Rejoin, Action::Inspect, text)
            .about(Subject::Absence)
            .outlined("Check the host, firewall and log of {nodes}, and repair them.")
            .on_node(NodeRole::Joiner, node)
    }

    /// Checks that a server that had no database of a user at the collection still has none.
    pub(crate) fn check_still_empty(self, node: &Node) -> Step {
        let text = "Check that no client has created a table on this server, because an SST would delete it.";
        let query = "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema NOT IN \
                     ('mysql','sys','performance_schema','information_schema')";
        let (run, expected_words) = (self.shell(&node.name).sql(query), vec!["0".to_owned()]);
        let postcondition = Some(Postcondition { run, expected_words, forbidden_words: Vec::new() });
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        Step { check: "it prints 0".to_owned(), postcondition, ..step.into_safeguard("no user table is on {nodes}") }
    }

    /// Ends a plan that depends on hosts that could not be reached.
    pub(crate) fn await_hosts(self, hosts: &[String], recovered: &[Node]) -> Step {
        let (names, lost) =
            (list(hosts), format!("If {} cannot be brought back, {}", list(hosts), rerun_without(hosts)));
        let nodes = &self.state.nodes;
        let has_other_last_member = self.state.last_member.as_ref().is_some_and(|last| !hosts.contains(last));
        let text = if has_other_last_member
            || nodes.iter().all(|node| node.was_dropped() || !hosts.contains(&node.name))
        {
            format!("Restore access to {names}, whose files were not collected.")
        } else {
            format!(
                "Bring back {names}, which could not be reached and may have the newest data. Leave the other servers as \
                 they are until then."
            )
        };

        let when_back = match nodes.iter().any(Node::is_waiting) {
            true => "When the host is back, start its server:",
            false => "Otherwise, wait until the host is back:",
        };
        let step = Step::new(Rejoin, Action::Decide, text.clone()).summarized(format!("{text} {lost}"));
        step.unless(lost, Vec::new()).unless(when_back, vec![self.collect_with(recovered)])
    }

    /// Ends a plan that cannot choose a node to bootstrap, because there may be nodes that the inputs do not show.
    pub(crate) fn count_nodes(self) -> Step {
        let names: Vec<&str> = self.state.nodes.iter().map(|node| node.name.as_str()).collect();
        let text = format!(
            "Do not bootstrap any node yet. Check whether wsrep_cluster_address lists nodes other than {}.",
            list(&names)
        );
        let more = "If it does, run `galera-rca runbook` again with the logs and grastate.dat of those nodes as well.";
        let same = format!("If it does not, run `galera-rca runbook` again with `--size {}`.", names.len());
        Step::new(Rejoin, Action::Decide, text).unless(more, Vec::new()).unless(same, Vec::new())
    }

    /// Describes a restart that cannot be planned, because no other member is known to run.
    pub(crate) fn restart_later(node: &Node) -> Step {
        let text = "The fix takes effect at the next restart. Restart the server only while another node is Synced, \
                    because the last member cannot start again without a bootstrap.";
        Step::new(Rejoin, Action::Decide, text).on_node(NodeRole::Member, node)
    }

    pub(crate) fn recover_position(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let step = Step::new(Rejoin, Action::RecoverPosition, "Recover the position of the data.");
        let file = paths([("file", &shell.file_name(RECOVERY_FILE_SUFFIX))]);
        let step = step.on_node(NodeRole::Joiner, node).running(None, Risk::Low);
        let outcome = "If recovery fails because the data is corrupt, add `--without NODE` to the next `galera-rca \
                       runbook` command.";
        step.then(&shell, Operation::RecoverPosition, file)
            .requiring(Precondition::NodeStopped)
            .or_else(outcome, Vec::new())
    }

    /// Returns the check that keeps a new node from coming up as a standalone server.
    pub(crate) fn check_galera_options(node: &Node) -> Step {
        let text = "Make sure that `sudo my_print_defaults --mysqld` lists wsrep_on=ON, and wsrep_provider, \
                    wsrep_cluster_name and wsrep_cluster_address as on a member. No logged start has loaded \
                    Galera. If somebody has stored data on this node, save it first, because the SST deletes it.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Joiner, node);
        step.outlined("Make sure that wsrep_on=ON and the other wsrep options are set on {nodes}.")
    }

    /// Returns the step that ends a plan whose next step is not safe.
    pub(crate) fn close_gap(self) -> Step {
        match self.state.gaps.first() {
            Some(EvidenceGap::SeveralClusters { recommended: Some(name), .. }) => Self::recommend_cluster(name),
            Some(EvidenceGap::SeveralClusters { clusters, may_be_one, .. }) => {
                let text = "Collect the logs of one cluster at a time, and run `galera-rca runbook` on them.";
                let step = Step::new(Rejoin, Action::Collect, text);
                if *may_be_one { self.offer_to_merge_clusters(step, clusters) } else { step }
            }
            Some(EvidenceGap::TimeWindow) => {
                Step::new(Rejoin, Action::Collect, "Get the runbook for the remaining steps.")
            }
            _ => self.collect(),
        }
    }

    /// Ends a plan with the choice among several clusters, of which that of the node `name` was in service first.
    fn recommend_cluster(name: &str) -> Step {
        let text = format!(
            "If these nodes are meant to be one cluster, find out which side has your data (SHOW DATABASES). If it is \
             on no other side, keep the data of {name}, whose side was in service first. Otherwise, name another \
             node with `--keep`."
        );
        let step = Step::new(Rejoin, Action::Decide, text.clone()).summarized(text);
        Step { recommended: Some(name.to_owned()), ..step }
    }

    /// Adds the way to continue if the nodes of `clusters` are meant to be one cluster.
    fn offer_to_merge_clusters(self, step: Step, clusters: &[Vec<String>]) -> Step {
        // A node that has left one cluster and founded another is listed in both.
        let is_unique = |name: &String| clusters.iter().filter(|nodes| nodes.contains(name)).count() == 1;
        // A node that is out of service may be a joiner that has never received the data of its cluster.
        let is_member =
            |name: &String| self.state.nodes.iter().any(|node| node.name == *name && node.condition.is_member());

        let mut options = Vec::new();
        for names in clusters {
            if let Some(name) = names.iter().min_by_key(|&name| (!is_unique(name), !is_member(name))) {
                options.push(format!("`--keep {}`", node_argument(name)));
            }
        }

        let merge = "If these nodes are meant to be one cluster, run the command with `--keep NODE` for the \
                     node with the correct data. That plan backs up the data of the other clusters before \
                     replacing it.";
        let summary = format!(
            "If these nodes are meant to be one cluster, send all clients to the side with the right data, and get \
             the runbook with {}, which saves the other data. Otherwise, analyze one cluster at a time.",
            options.join(" or ")
        );
        step.unless(merge, Vec::new()).summarized(summary)
    }

    pub(crate) fn collect(self) -> Step {
        self.collect_with(&[])
    }

    /// Collects new evidence. The next plan also reads the files into which the positions of `recovered` were written.
    pub(crate) fn collect_with(self, recovered: &[Node]) -> Step {
        if self.state.is_comparison {
            return Step::new(Rejoin, Action::Collect, "Run `galera-rca compare` again for the remaining steps.");
        }

        let selection = self.collect_arguments();
        let mut text = self.describe_collection(selection.as_deref());

        let mut files = String::new();
        let mut downloads = Vec::new();
        for node in recovered {
            let file = self.shell(&node.name).file_name(RECOVERY_FILE_SUFFIX);
            files += &format!(" --node {}={file}", node_argument(&node.name));
            if let Some(login) = self.ssh_login(node) {
                downloads.push(format!("ssh {login} cat {file} > {file}.new && mv {file}.new {file}"));
            }
        }

        let mut commands = Vec::new();
        if let Some(selection) = selection {
            // Without `--output`, the archive gets a new name. An earlier one may have the only copy of some logs.
            let archive = r#""$(ls -t galera-*.tar.gz | head -1)""#;
            let options = self.options_for_next_plan(recovered);
            commands.extend(downloads);
            commands.push(format!("galera-rca collect {selection}"));
            commands.push(format!("galera-rca runbook{options} {archive}{files}"));
        } else if !files.is_empty() {
            text = format!("{text} Add these options for the recovered positions: `{}`.", files.trim_start());
        }

        let step = Step::new(Rejoin, Action::Collect, text).running(commands, Risk::None);
        step.outlined("Get a new plan from current logs of all nodes.")
    }

    /// Says what to collect, and where. `selection` has the arguments that select the nodes, if they are known.
    fn describe_collection(self, selection: Option<&str>) -> String {
        let mut text = "Collect the logs and grastate.dat of all nodes, and run `galera-rca runbook` on them for the \
                        remaining steps."
            .to_owned();

        let names = data_node_names(self.state);
        let has_placeholder_name = self.state.nodes.iter().any(|node| node.has_placeholder_name);
        if has_placeholder_name && self.platform().is_host() && selection.is_none() {
            text = format!("{text} For hosts, the command is `galera-rca collect HOST1 HOST2 HOST3`.");
        } else if !names.is_empty() && self.may_have_more_nodes_than(names.len()) {
            text =
                format!("{text} If wsrep_cluster_address lists hosts other than {}, include them too.", list(&names));
        }

        if self.platform().is_remote {
            text.push_str(" Run these commands on your workstation.");
        }
        text
    }

    /// Returns whether the cluster may have more nodes than the `known_count` that have a name. A log need not name
    /// every member, and collecting only from the known nodes could lead to this plan again.
    fn may_have_more_nodes_than(self, known_count: usize) -> bool {
        match self.state.choices.size {
            Some(size) => known_count < size,
            None if !self.state.platforms.is_empty() => known_count == 1 && !self.has_stateful_set(),
            None => {
                let lacks_log = self.state.nodes.iter().any(|node| node.host.is_none() && !node.is_host_unreachable);
                known_count == 1 || self.state.has_unseen_members || lacks_log
            }
        }
    }

    /// Returns the options that pass the operator's choices and the cluster size to the next plan, each after a space.
    fn options_for_next_plan(self, recovered: &[Node]) -> String {
        let choices = &self.state.choices;
        let mut options = String::new();
        if let Some(name) = &choices.keep
            && self.state.is_keep_chosen()
        {
            options += &format!(" --keep {}", node_argument(name));
        }
        for name in &choices.without {
            options += &format!(" --without {}", node_argument(name));
        }

        // The logs that show the size of the cluster are deleted with their pods.
        let loses_size = !recovered.is_empty() && self.has_stateful_set() && !self.state.may_lack_nodes;
        let known_size = data_node_names(self.state).len() + self.state.arbitrators.len();
        if let Some(size) = choices.size.or(loses_size.then_some(known_size)) {
            options += &format!(" --size {size}");
        }

        if let Some(directory) = &choices.save_to {
            options += &format!(" --save-to {}", node_argument(directory));
        }
        options
    }

    /// Collects the evidence of all nodes, because the only log leaves `question` open.
    pub(crate) fn request_evidence(self, question: OpenQuestion) -> Step {
        let (gap, summary) = match question {
            OpenQuestion::Cause => ("the cause", "Collect all nodes to find the cause, and follow that new plan:"),
            OpenQuestion::PrimaryComponent => (
                "whether a node is Primary, or which one has the highest seqno and must be bootstrapped",
                "Collect all nodes to find the one to bootstrap, if none is Primary:",
            ),
            OpenQuestion::Data => (
                "which node has which transactions",
                "Collect all nodes to compare their data, and follow that new plan:",
            ),
        };

        let collect = self.collect();
        let text = format!("One log cannot show {gap}. {} Continue with this plan only if you cannot.", collect.text);
        Step { text, ..collect }.about(Subject::Evidence).outlined(summary)
    }

    /// Collects the positions from which the next plan chooses the node to bootstrap; see [`Self::collect_with`].
    pub(crate) fn collect_positions(self, recovered: &[Node]) -> Step {
        let (step, next) = (self.collect_with(recovered), self.describe_next_plan());
        let step = Step { text: format!("{} {next}", step.text), ..step };

        let is_unseen = |node: &&Node| node.host.is_none() && !self.state.platforms.contains_key(&node.name);
        let unseen = Vec::from_iter(self.state.nodes.iter().filter(is_unseen).map(|node| node.name.clone()));
        if unseen.is_empty() {
            return step.summarized(format!("Get a new plan from the positions. {next}"));
        }

        let names = list(&unseen);
        let lost = format!("If the files of {names} are lost, {}", rerun_without(&unseen));
        let summary = format!("Add the files of {names}, and get a new plan. {next} {lost}");
        step.summarized(summary).unless(lost, Vec::new())
    }

    /// Describes the next plan, which will have the positions of all nodes, and names the node that it will probably choose.
    fn describe_next_plan(self) -> String {
        let nodes = &self.state.nodes;
        let likely_node = self.describe_likely_bootstrap_node();
        let damaged = Vec::from_iter(nodes.iter().filter(|node| node.is_damaged()).map(|node| &node.name));
        let rebuild = if damaged.is_empty() { String::new() } else { format!(", with an SST for {}", list(&damaged)) };
        format!("That plan bootstraps the one with the highest seqno.{likely_node} It then starts the others{rebuild}.")
    }

    /// Warns of a stopped node that `galera_new_cluster` would accept, although another node has newer data.
    pub(crate) fn distrust_safe_flag(node: &Node) -> Step {
        let text = "Do not bootstrap this node. It is behind, although it has safe_to_bootstrap: 1.";
        let step = Step::new(Isolate, Action::Protect, text).on_node(NodeRole::Joiner, node);
        step.outlined("Do not bootstrap {nodes}: it is behind, although it has safe_to_bootstrap: 1.")
    }

    /// Waits on `survivor` for the quorum, which may depend on the `absent` node. `can_force` says whether the plan falls
    /// back to `pc.bootstrap`.
    pub(crate) fn wait_for_quorum(self, survivor: &Node, absent: Option<&Node>, can_force: bool) -> Step {
        let mut step = self.wait(survivor, "Wait for the primary component to recover.");
        let mut summary = format!("Wait until {} is Primary.", survivor.name);
        if can_force {
            summary.push_str(" If it stays non-Primary, use pc.bootstrap (see the runbook).");
        } else if let Some(Node { name, .. }) = absent {
            let is_only_one =
                self.state.nodes.iter().all(|node| node.name == *name || node.condition == Condition::NonPrimary);
            let exclusion = format!(
                "If a node is permanently lost, run `galera-rca runbook` again and exclude it, as in `--without {}`.",
                node_argument(name)
            );
            step = step.unless(exclusion, Vec::new());
            let outcome = if is_only_one { " for pc.bootstrap" } else { "" };
            summary = format!(
                "{summary} If {name} is lost, get the runbook with `--without {}`{outcome}.",
                node_argument(name)
            );
        }
        step.summarized(summary)
    }

    /// Makes FIX say what follows if a `wait` for the quorum fails.
    pub(crate) fn mention_full_stop(wait: Step, has_bootstrap: bool) -> Step {
        let summary = format!(
            "Wait until {} is Primary. If no node is after two minutes, and none is in crash recovery, stop all servers and \
             bootstrap the highest seqno{}.",
            wait.on,
            refer_to_bootstrap(has_bootstrap)
        );
        wait.summarized(summary)
    }

    pub(crate) fn check_stopped(self, node: &Node, role: NodeRole) -> Step {
        let shell = self.shell(&node.name);
        let text = "Check that no server is running. One may have been started after the evidence ended.";
        let mut step = Step::new(Rejoin, Action::Inspect, text).on_node(role, node);
        if role == NodeRole::Every {
            step = step.into_safeguard("all servers are stopped");
        }
        step = Step { check: "no server is running".to_owned(), ..step.asking(&shell, Question::IsStopped) };
        if step.postcondition.is_none() {
            step = step.on_node(NodeRole::Member, node).running(shell.commands(Operation::ServiceStatus), Risk::None);
        }
        step.or_else("If a server is running, do not continue:", vec![self.collect()])
    }

    pub(crate) fn mark_safe(self, node: &Node) -> Step {
        let text = "Set safe_to_bootstrap: 1 in grastate.dat, on this node only.";
        let step = Step::new(Rejoin, Action::MarkSafe, text).on_node(NodeRole::MostAdvanced, node);
        step.performing_while_stopped(&self.shell(&node.name), Operation::MarkSafe).requiring(Precondition::AllStopped)
    }

    /// Writes the recovered UUID into a state file that has lost it. A bootstrap would otherwise begin a new history, and
    /// every other node would need an SST.
    pub(crate) fn restore_state_uuid(self, node: &Node) -> Step {
        let text = "Write the recovered UUID into grastate.dat, so that the other nodes can join without an SST.";
        let step = Step::new(Rejoin, Action::MarkSafe, text).on_node(NodeRole::MostAdvanced, node);
        step.performing_while_stopped(&self.shell(&node.name), Operation::SetStateUuid)
            .requiring(Precondition::AllStopped)
    }

    pub(crate) fn bootstrap(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let is_kept = self.state.choices.keep.is_some();
        let reason = if is_kept { "You chose to keep its data" } else { "No other node has newer data" };
        let text = format!("Bootstrap the cluster from this node. {reason}.");
        let step = Step::new(Rejoin, Action::Bootstrap, text).on_node(NodeRole::MostAdvanced, node);
        let mut step = step.performing(&shell, Operation::Bootstrap, Risk::Restart);
        if let Some(seqno) = node.position.at_stop().and(node.seqno()).filter(|seqno| !is_kept && *seqno > 0) {
            let name = &node.name;
            step = step.summarized(format!("Bootstrap {name} (seqno {seqno})."));
        }
        if let Some(end) = self.end_bootstrap(node) {
            step = step.or_else("If the bootstrap fails, undo it:", vec![end, self.collect()]);
        }
        step.requiring(Precondition::AllStopped).until_synced(&shell)
    }

    /// Asks for the changes that only the `rebuilt` nodes had. No comparison of the members shows them any more.
    pub(crate) fn repeat_skipped_changes(difference: &DataDifference) -> Step {
        let rebuilt = list(&difference.complete);
        let text = if difference.incomplete.is_empty() {
            format!(
                "All members now lack the skipped statements, whose result is in the saved data of {rebuilt}. Dump the \
                 affected tables, and repeat the statements on one node. Leave out any that would remove later writes, such \
                 as TRUNCATE or DROP."
            )
        } else {
            format!(
                "All members now lack the tables that the SST had left out. Dump them from the saved data of {rebuilt}, \
                 and load them on one node."
            )
        };
        Step { outline: Outline::Text, risk: Risk::DataLoss, ..Step::new(Verify, Action::Protect, text) }
    }

    /// Checks that `member` still has quorum after the crashing servers were stopped, and otherwise restores the quorum.
    /// `peers` are all other data nodes.
    pub(crate) fn keep_quorum(self, member: &Node, peers: &[Node]) -> Step {
        let text = "Wait until the server has noticed that the others are gone, and check that it is still Primary. Its \
                    quorum may have depended on the servers that crashed.";

        let mut force = Vec::new();
        for peer in peers {
            force.push(match peer.condition.is_member() {
                true => Step { branches: Vec::new(), ..self.check_not_primary(peer) },
                false => self.check_stopped(peer, NodeRole::Joiner),
            });
        }
        force.push(self.force_primary(member));

        // The server reports Primary until `evs.suspect_timeout` has passed, but with the size of its old view.
        let size = 1 + peers.iter().chain(&self.state.arbitrators).filter(|peer| peer.condition.is_member()).count();
        let mut wait = Step::new(Isolate, Action::Wait, text).until_synced(&self.shell(&member.name));
        wait.postcondition.iter_mut().for_each(|output| output.expected_words.push(size.to_string()));
        Step { check: format!("{}, with a cluster size of {size}", wait.check), ..wait }
            .outlined("If {nodes} then becomes non-Primary, and no other node is Primary, set pc.bootstrap on it.")
            .on_node(NodeRole::Member, member)
            .or_else("If it becomes non-Primary:", force)
    }

    pub(crate) fn force_primary(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let text = "Make this node's component primary. It is the most advanced of the running nodes. Check first that \
                    no node is Primary, because two primary components are a split brain and lose data.";
        let step = Step::new(Rejoin, Action::ForcePrimary, text).on_node(NodeRole::MostAdvanced, node);
        let step = step.running([shell.set_provider_option("pc.bootstrap", "ON")], Risk::DataLoss);
        step.requiring(Precondition::NoPrimaryComponent).until_synced(&shell)
    }

    pub(crate) fn start_for_quorum(self, node: &Node) -> Step {
        let text = "Start the server, but do not wait for the startup to finish. The primary component recovers when \
                    its members reconnect.";
        let outline = match node.host {
            Some(_) => Outline::Start { instruction: "Start {nodes} to restore the quorum", condition: None },
            None => Outline::Phrase("Start {nodes}, unless the server is running."),
        };

        let step = Step { outline, ..Step::new(Rejoin, Action::Start, text) }.on_node(NodeRole::Joiner, node);
        let step = offer_to_resume(step, node).performing(
            &self.shell(&node.name),
            Operation::StartInBackground,
            Risk::Restart,
        );
        step.requiring(Precondition::NoPrimaryComponent)
    }

    pub(crate) fn wait(self, node: &Node, text: &str) -> Step {
        Step::new(Rejoin, Action::Wait, text).on_node(NodeRole::Joiner, node).until_synced(&self.shell(&node.name))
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
                           run `galera-rca collect`, and make a new plan from its archive.";
            return self.wait(node, &format!("{text} {in_vain}")).outlined(
                "Wait for {nodes} to join. Do not interrupt a state transfer. If no log or data changes for 5 minutes, collect again.",
            );
        };

        let step = self.wait(node, &format!("{text} {progress} To see how far it is, run `galera-rca collect` again."));
        let is_growing = node.transfer.is_some_and(|sizes| sizes.rate.is_some() || sizes.is_making_progress());
        step.summarized(if is_growing { format!("{text} {progress}") } else { text.to_owned() })
    }

    /// Waits until a member is no longer the donor of an aborted transfer. Its script does not notice that the joiner was
    /// stopped, and would send its backup into the next transfer.
    pub(crate) fn wait_for_donor(self, member: &Node) -> Step {
        let text =
            "Wait until any earlier state transfer from this node has ended, because it would disturb the next one.";
        let step = Step::new(Rejoin, Action::Wait, text).omitted_from_outline().on_node(NodeRole::Member, member);
        step.until_synced(&self.shell(&member.name))
    }

    /// Starts a node. `donors` are the members from which it receives an SST, if it is known to need one.
    pub(crate) fn start(self, node: &Node, donors: Option<&[String]>) -> Step {
        let shell = self.shell(&node.name);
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

        let mut step = Step::new(Rejoin, Action::Start, text);
        if self.relies_on_logged_member() {
            step.outline = Outline::Start { instruction: "Start {nodes}", condition: Some("a peer is still Primary") };
        }
        if node.host.is_none() && donors.is_none() {
            step.text = format!("{action} {SAVE_UNSEEN_DATA}");
            step = step.outlined("Start {nodes}. If a server has run there without Galera, save its data first.");
        }

        step = offer_to_resume(step, node).on_node(role_of(node), node);
        step = step.performing(&shell, Operation::Start, Risk::Restart);
        if donors.is_some() && shell.is_host() && self.save_target(node).has_large_data() {
            let text = "If a recent backup is faster to restore than an SST, follow `galera-rca runbook restore-node` instead.";
            step = step.unless(text, Vec::new());
        }

        offer_to_give_up(step.requiring(Precondition::PrimaryComponent).until_synced(&shell), node)
    }

    /// Returns whether only the logs show a stable member for a node to join, and no data was named to keep.
    fn relies_on_logged_member(self) -> bool {
        let is_stable_member = |node: &Node| {
            node.condition == Condition::Member && !node.is_refused_by_supervisor && !node.depends_on_crashed_peers
        };
        let is_any_observed = self.state.nodes.iter().any(|node| node.is_observed);
        self.state.choices.keep.is_none() && !is_any_observed && self.state.nodes.iter().any(is_stable_member)
    }

    pub(crate) fn restart(self, node: &Node) -> Step {
        let shell = self.shell(&node.name);
        let action = "Restart the server.";
        let mut step = Step::new(Rejoin, Action::Restart, action).on_node(role_of(node), node);
        if node.host.is_none() && !node.condition.is_member() {
            step.text = format!("{action} {SAVE_UNSEEN_DATA}");
        }

        let is_outside_unit = node.condition == Condition::Detached
            && shell.host.platform.manager.is_none()
            && node.unit.as_ref().is_some_and(|unit| !unit.is_active);
        let step = if is_outside_unit {
            let stopped = step.performing(&shell, Operation::ShutDownByClient, Risk::Restart);
            stopped.then(&shell, Operation::Start, CommandValues::new())
        } else {
            step.performing(&shell, Operation::Restart, Risk::Restart)
        };
        step.requiring(Precondition::PrimaryComponent).until_synced(&shell)
    }

    pub(crate) fn verify(self, node: &Node) -> Step {
        let step = Step::new(Verify, Action::Verify, "Verify the cluster.").on_node(NodeRole::Every, node);
        let check = "every node is Primary and Synced".to_owned();
        Step { check, ..step.until_synced(&self.shell(&node.name)) }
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

const COMPARE_UNVERIFIED_DATA: &str = "Do not restart any node yet. Run `galera-rca compare --rows` to find the node with the \
                                       most complete data, and name it with `--keep`.";

fn warn_against_starts(nodes: &str) -> String {
    format!("Do not start or restart {nodes} yet: an SST would erase unique data.")
}

/// Says which option keeps the data of `node`, and what to know about that data.
fn describe_keep_option(node: &Node) -> String {
    let seqno = if matches!(node.position, Position::AtLeast(_)) { None } else { node.seqno() };
    let position = seqno.map(|seqno| format!(" (seqno {seqno})")).unwrap_or_default();
    let name = &node.name;
    let argument = node_argument(name);
    let text = format!("Use `--keep {argument}` to keep the data on {name}{position}.");

    if node.needs.lacks_tables {
        format!("{text} Note that an SST has left it without some tables.")
    } else if node.unique.is_some() {
        format!("{text} Note that {}.", describe_divergence(node))
    } else {
        text
    }
}

/// Returns the alternative to a choice if one of its `sides` has another state UUID than the cluster.
fn advise_on_foreign_node(sides: &[Node]) -> Option<String> {
    let name = &sides.iter().find(|node| node.reason() == Some(Reason::OtherUuid))?.name;
    Some(format!("If {name} belongs to another cluster, correct its wsrep_cluster_address instead."))
}

/// Returns whether one of the `sides` has joined without a position or a state transfer.
fn has_side_without_position(sides: &[Node]) -> bool {
    sides.iter().any(|node| node.reason() == Some(Reason::NoPosition))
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
    let argument = node_argument(&node.name);
    step.unless(
        format!("If the host stays unreachable, run `galera-rca runbook` again with `--without {argument}`."),
        Vec::new(),
    )
}

/// Returns the end of a sentence that says how to get a plan without the named nodes.
fn rerun_without(names: &[String]) -> String {
    let options = Vec::from_iter(names.iter().map(|name| format!("--without {}", node_argument(name))));
    format!("get the runbook with `{}`.", options.join(" "))
}

/// Returns the names of the data nodes, and then of those that the operator gave up.
fn data_node_names(state: &ClusterState) -> Vec<&String> {
    state.nodes.iter().map(|node| &node.name).chain(&state.choices.without).collect()
}

/// The warning for the start of a node without a log. No file shows that a server has run without Galera.
const SAVE_UNSEEN_DATA: &str = "Its log is missing. If the server has run without Galera, save its data first.";

const KEEP_CLIENTS_AWAY: &str = "Keep clients away from it until you have compared its tables.";

fn describe_sst(donors: Option<&[String]>) -> String {
    match donors {
        None => String::new(),
        Some([donor]) => format!(" An SST replaces its data. The donor is {donor}. {KEEP_CLIENTS_AWAY}"),
        Some(_) => format!(" An SST replaces its data. {KEEP_CLIENTS_AWAY}"),
    }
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
        except: Option<&'a String>,
    },
}
