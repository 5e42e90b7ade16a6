//! Builds the individual steps of a plan, with their wording. The planner decides which are needed, and in which order.

use galera_rca_document::DiagnosisCheck;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Confirm, Isolate, Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;

use super::commands::{self, Shell};
use super::state::{Condition, DataState, Node, OperatorChoices, Remedy};
use super::{Action, Branch, NodeRole, Precondition, Step};
use crate::diagnose::quote::{node_argument, shell_word};
use crate::diagnose::title::format_name_list;

/// Formats node names as in `db1, db2 and db3`.
pub(super) fn list<S: AsRef<str>>(names: &[S]) -> String {
    format_name_list(&names.iter().map(AsRef::as_ref).collect::<Vec<&str>>())
}

/// Returns the program of a check if minimal hosts usually lack it.
pub(super) fn optional_program(check: &DiagnosisCheck) -> Option<&'static str> {
    const PROGRAMS: [&str; 9] = ["chronyc", "iostat", "iptables", "last", "nc", "nm", "ping", "readelf", "tcpdump"];
    PROGRAMS.into_iter().find(|program| check.spec.run.split(' ').next() == Some(*program))
}

impl Step {
    pub(super) fn new(stage: RunbookStage, action: Action, text: impl Into<String>) -> Self {
        Self {
            stage,
            action,
            role: NodeRole::Operator,
            nodes: Vec::new(),
            on: String::new(),
            precondition: Precondition::None,
            text: text.into(),
            run: Vec::new(),
            paste: String::new(),
            risk: Risk::None,
            check: String::new(),
            postcondition: None,
            branches: Vec::new(),
        }
    }

    /// Places the step on `nodes`, or on whichever nodes have `role` if their names are unknown.
    pub(super) fn on(mut self, role: NodeRole, nodes: &[String]) -> Self {
        self.on = match role {
            NodeRole::Every if nodes.len() != 1 => "every node".to_owned(),
            _ if !nodes.is_empty() => nodes.join(", "),
            NodeRole::Operator => String::new(),
            NodeRole::Peer => "the peer".to_owned(),
            NodeRole::Joiner => "the joiner".to_owned(),
            NodeRole::Donor => "the donor".to_owned(),
            NodeRole::Member => "another member".to_owned(),
            _ => "the affected node".to_owned(),
        };
        Self { role, nodes: nodes.to_vec(), ..self }
    }

    fn on_node(self, role: NodeRole, node: &Node) -> Self {
        self.on(role, std::slice::from_ref(&node.name))
    }

    fn running(self, commands: impl IntoIterator<Item = String>, risk: Risk) -> Self {
        Self { run: commands.into_iter().collect(), risk, ..self }
    }

    fn requiring(self, precondition: Precondition) -> Self {
        Self { precondition, ..self }
    }

    fn until_synced(self, shell: &Shell) -> Self {
        Self { check: "the status is Primary and Synced".to_owned(), postcondition: Some(shell.is_synced()), ..self }
    }

    /// Adds the steps to follow if this one fails.
    pub(super) fn or_else(mut self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.branches.push(Branch { text: text.into(), on_failure: true, steps });
        self
    }

    /// Adds an alternative that a person may choose.
    pub(super) fn unless(mut self, text: impl Into<String>, steps: Vec<Step>) -> Self {
        self.branches.push(Branch { text: text.into(), on_failure: false, steps });
        self
    }

    /// Adds the steps of a rule's alternative remedy. Their text may start with "Alternatively" for reports, which have
    /// no branches. Here, the label of the branch already says so.
    pub(super) fn with_alternative(self, mut steps: Vec<Step>) -> Self {
        for step in &mut steps {
            if let Some(rest) = step.text.strip_prefix("Alternatively, ") {
                let mut letters = rest.chars();
                let first: String = letters.next().into_iter().flat_map(char::to_uppercase).collect();
                step.text = format!("{first}{}", letters.as_str());
            }
        }
        self.unless("Alternative:", steps)
    }

    /// Returns whether `other` adds nothing to this step: it is the same, or makes the same inspection of the same nodes.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let is_same_inspection = [self.action, other.action] == [Action::Inspect; 2]
            && self.run == other.run
            && (!self.run.is_empty() || self.text == other.text);
        let has_nodes = !other.nodes.is_empty() && other.nodes.iter().all(|node| self.nodes.contains(node));
        self == other || (is_same_inspection && has_nodes)
    }

    /// Adds the nodes of `other` if it is the same step on other nodes, and returns whether it is. Starts are never
    /// combined, because nodes must join one at a time.
    pub(super) fn absorb(&mut self, other: &Self) -> bool {
        let is_sequential = self.postcondition.is_some() && matches!(self.action, Action::Start | Action::Restart);
        let is_same = Self { nodes: self.nodes.clone(), on: self.on.clone(), ..other.clone() } == *self;
        if is_sequential || !is_same || self.nodes.is_empty() {
            return false;
        }
        let added: Vec<String> = other.nodes.iter().filter(|node| !self.nodes.contains(node)).cloned().collect();
        *self = self.clone().on(self.role, &[self.nodes.clone(), added].concat());
        true
    }
}

fn role_of(node: &Node) -> NodeRole {
    match node.data {
        DataState::Outvoted { .. } => NodeRole::Outvoted,
        DataState::Diverged => NodeRole::Diverged,
        DataState::Trusted | DataState::Damaged => NodeRole::Joiner,
    }
}

/// Builds steps with the commands for the nodes of one cluster.
#[derive(Clone, Copy)]
pub(super) struct Steps<'a> {
    pub nodes: &'a [Node],
    pub choices: &'a OperatorChoices,
}

impl Steps<'_> {
    fn shell(self, node: &Node) -> Shell {
        Shell::for_node(&node.name, self.nodes)
    }

    pub(super) fn keep_running(self, node: &Node) -> Step {
        let text = "Do not stop or restart the server until another node has joined. It is the last running member, and \
                    it cannot start again without a bootstrap.";
        Step::new(Isolate, Action::Protect, text).on_node(NodeRole::Member, node).requiring(Precondition::NodeRunning)
    }

    pub(super) fn give_up(self, lost: &[String]) -> Step {
        let text = "Make sure that the server is stopped or the host is powered off. Transactions that exist only \
                    there will be lost. Before it starts again, move its data aside so that it receives an SST.";
        Step::new(Isolate, Action::Protect, text).on(NodeRole::Faulty, lost).running(None, Risk::DataLoss)
    }

    pub(super) fn stop_writes(self, node: &Node) -> Step {
        let text = "Route all clients away from this node and make it read-only, because its data differs from that \
                    of other nodes.";
        let step = Step::new(Isolate, Action::StopWrites, text).on_node(role_of(node), node);
        step.running([self.shell(node).sql("SET GLOBAL read_only=ON")], Risk::Low).requiring(Precondition::NodeRunning)
    }

    pub(super) fn dump(self, node: &Node) -> Step {
        let shell = self.shell(node);
        let table = match &node.data {
            DataState::Outvoted { table, may_be_right: false } => table.as_deref(),
            _ => None,
        };
        // A node outside the primary component refuses queries while replication is on.
        let allow_queries =
            (!node.condition.is_member()).then(|| shell.sql("SET GLOBAL read_only=ON, GLOBAL wsrep_on=OFF"));
        let text = format!(
            "Dump {}, because this node may have the only copy of some rows.",
            table.unwrap_or("all databases")
        );
        let step = Step::new(Isolate, Action::Dump, text).on_node(role_of(node), node);
        let step =
            step.running(allow_queries.into_iter().chain(shell.dump(table, node.condition.is_member())), Risk::Low);
        Step { check: "the dump has completed without an error".to_owned(), ..step }
            .requiring(Precondition::NodeRunning)
    }

    pub(super) fn stop(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let shell = self.shell(node);
        let how = match shell.supervisor() {
            Supervisor::Kubernetes => " Pause the operator and scale down the StatefulSet, keeping its volumes.",
            Supervisor::Systemd | Supervisor::Docker => "",
        };
        let step =
            Step::new(stage, Action::Stop, format!("Stop the server{reason}.{how}")).on_node(role_of(node), node);
        let step = step.running(shell.commands(Operation::Stop), Risk::Restart);
        Step { check: "the server is not running".to_owned(), postcondition: shell.is_stopped(), ..step }
    }

    /// Stops a server that may be starting. While it waits for a primary component, or after a failed SST, a server can
    /// ignore SIGTERM (seen on 10.11 and 11.8). `systemctl stop` then blocks for 15 minutes and leaves it running.
    pub(super) fn stop_starting(self, node: &Node, stage: RunbookStage, reason: &str) -> Step {
        let (shell, stop) = (self.shell(node), self.stop(node, stage, reason));
        if shell.supervisor() != Supervisor::Systemd {
            return stop;
        }
        let text = "Kill the server. It has accepted no writes since it started, so no data is lost.".to_owned();
        let kill = Step { text, run: shell.commands(Operation::Kill), ..stop.clone() };
        Step { run: shell.commands(Operation::StopWithTimeout), ..stop }
            .or_else("If the command times out and the server never finished starting:", vec![kill])
    }

    /// Checks that the cluster is running on `node`, or on any other member if none is known.
    pub(super) fn check_primary(self, node: Option<&Node>) -> Step {
        let text = "Check that the cluster is running. The logs do not confirm this.";
        let nodes = Vec::from_iter(node.map(|node| node.name.clone()));
        let shell = Shell::for_node(nodes.first().map_or("", String::as_str), self.nodes);
        let step = Step::new(Confirm, Action::Inspect, text).on(NodeRole::Member, &nodes).until_synced(&shell);
        let step = step.or_else("If no node is Primary, do not continue with this plan:", vec![self.collect()]);
        let [only] = self.nodes else { return step };
        let name = &only.name;
        step.unless(
            format!(
                "If {name} is the only node, run `galera-rca runbook` again with `--keep {}`.",
                node_argument(name)
            ),
            Vec::new(),
        )
    }

    /// Confirms a cause with `check`, which is run on `node` or, if that is unknown, where the check says.
    pub(super) fn confirm(self, title: &str, check: &DiagnosisCheck, node: Option<&str>) -> Step {
        let variant = check.node_variants.iter().find(|variant| Some(variant.on.as_str()) == node);
        let command = variant.map_or(&check.run, |variant| &variant.run);
        let text = match optional_program(check) {
            Some(program) => format!("Confirm the cause ({title}). Skip this step if {program} is not installed."),
            None => format!("Confirm the cause ({title})."),
        };
        let step = Step::new(Confirm, Action::Inspect, text).running([command.clone()], Risk::None);
        let mut step = match node {
            Some(node) => step.on(NodeRole::Faulty, &[node.to_owned()]),
            None => Step { on: check.on.clone(), ..step },
        };
        // What a rule concludes after a semicolon is for readers without a plan.
        let condition = check.confirms.split("; ").next().unwrap_or_default();
        condition.clone_into(&mut step.check);
        if check.refutes.is_empty() {
            return step;
        }
        step.unless(format!("The cause is not confirmed if {}.", check.refutes), Vec::new())
    }

    /// Returns a rule's remedy as one step for each node, or as a single step if the nodes are unknown.
    pub(super) fn remedy(self, remedy: &Remedy, stage: RunbookStage, action: Action) -> Vec<Step> {
        // The restart is a step of its own.
        let risk = if remedy.risk == Risk::Restart && action == Action::Fix { Risk::Low } else { remedy.risk };
        let step = Step { paste: remedy.paste.clone(), ..Step::new(stage, action, remedy.text.clone()) };
        let step_on = |nodes: &[String]| {
            let shell = Shell::for_node(nodes.first().map_or("", String::as_str), self.nodes);
            step.clone().on(remedy.role, nodes).running(shell.remedy(&remedy.run, &remedy.values), risk)
        };
        if remedy.run.is_empty() || remedy.nodes.is_empty() {
            return vec![step_on(&remedy.nodes)];
        }
        remedy.nodes.chunks(1).map(step_on).collect()
    }

    pub(super) fn reload_tls(self, node: &Node) -> Step {
        let text = "Load the new TLS files without a restart (Galera 26.4.8 and later).";
        let command = self.shell(node).set_provider_option("socket.ssl_reload", "1");
        let step = Step::new(RunbookStage::Fix, Action::ReloadTls, text).on_node(NodeRole::Member, node);
        step.running([command], Risk::Low).requiring(Precondition::NodeRunning)
    }

    pub(super) fn compare(self, contested: &[String]) -> Step {
        let names = list(contested);
        let text = format!(
            "Decide which data is right. The following steps replace the data on {names}, which may include committed \
             transactions that no other node has."
        );
        let first = contested.first().map_or("NODE", String::as_str);
        let alternative = format!(
            "If the data on {names} is the right one, stop here and run `galera-rca runbook` again with `--keep \
             {}`. That plan makes {first} the donor for the other nodes.",
            node_argument(first)
        );
        Step::new(Confirm, Action::Decide, text).unless(alternative, Vec::new())
    }

    /// Ends a plan that cannot continue until a person has chosen which data to keep.
    pub(super) fn choose_data(self) -> Step {
        let text = "Do not bootstrap or restart any node yet. Compare the data of the nodes; for stopped nodes, \
                    `galera-rca bootstrap` shows their positions and what else it needs. Then run `galera-rca runbook` \
                    again with `--keep NODE` for the node whose data is right, or with `--without NODE` for a node \
                    that is lost or damaged. If no node has usable data, restore a backup.";
        let mut step = Step::new(Rejoin, Action::Decide, text);
        let contested: Vec<&Node> = self.nodes.iter().filter(|node| node.data.is_contested()).collect();
        for Node { name, .. } in &contested {
            step = step
                .unless(format!("If the data on {name} is right, use `--keep {}`.", node_argument(name)), Vec::new());
        }
        let trusted = self.nodes.iter().filter(|node| node.data == DataState::Trusted);
        let positions: Option<Vec<(i64, &String)>> =
            trusted.map(|node| Some((node.host.as_ref()?.seqno?, &node.name))).collect();
        match positions.into_iter().flatten().max() {
            Some((_, name)) if !contested.is_empty() => step.unless(
                format!("Otherwise use `--keep {}`, the most advanced of the other nodes.", node_argument(name)),
                Vec::new(),
            ),
            _ => step,
        }
    }

    /// Ends a plan that cannot choose a node to bootstrap, because there may be nodes that the inputs do not show.
    pub(super) fn count_nodes(self) -> Step {
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        let text = format!(
            "Do not bootstrap any node yet. Check whether wsrep_cluster_address lists nodes other than {}.",
            list(&names)
        );
        let more = "If it does, run `galera-rca runbook` again with the logs and grastate.dat of those nodes as well.";
        let same = format!("If it does not, run `galera-rca runbook` again with `--size {}`.", names.len());
        Step::new(Rejoin, Action::Decide, text).unless(more, Vec::new()).unless(same, Vec::new())
    }

    /// Describes a restart that cannot be planned, because no other member is known to run.
    pub(super) fn restart_later(node: &Node) -> Step {
        let text = "The fix takes effect at the next restart. Restart the server only while another node is Synced, \
                    because the last member cannot start again without a bootstrap.";
        Step::new(Rejoin, Action::Decide, text).on_node(NodeRole::Member, node)
    }

    pub(super) fn recover_position(self, node: &Node) -> Step {
        let shell = self.shell(node);
        let text = match shell.supervisor() {
            Supervisor::Systemd => "Recover the position of the data. The result is written to the journal.",
            Supervisor::Docker | Supervisor::Kubernetes => {
                "Recover the position of the data. In a temporary container with the same image and volume, run the \
                 server with --wsrep-recover and save its output."
            }
        };
        let step = Step::new(Rejoin, Action::RecoverPosition, text).on_node(NodeRole::Joiner, node);
        let alternative = "If recovery fails because the data is corrupt, add `--without NODE` to the next runbook.";
        step.running(shell.commands_to_file(Operation::RecoverPosition, "", "recovered.log"), Risk::Low)
            .requiring(Precondition::NodeStopped)
            .unless(alternative, Vec::new())
    }

    pub(super) fn collect(self) -> Step {
        let mut text = "Collect the logs and grastate.dat of all nodes, and run `galera-rca runbook` on them for the \
                        remaining steps."
            .to_owned();
        let known: Vec<&String> = self.nodes.iter().map(|node| &node.name).chain(&self.choices.without).collect();
        // A log need not name every member, and collecting only from the known nodes could lead to this plan again.
        let may_lack_nodes = match self.choices.size {
            Some(size) => known.len() < size,
            None => known.len() == 1 || self.nodes.iter().any(|node| node.host.is_none()),
        };
        if may_lack_nodes && !known.is_empty() {
            text = format!("{text} Add any hosts other than {} that wsrep_cluster_address lists.", list(&known));
        }
        let keep = self.choices.keep.iter().map(|node| ("keep", node));
        let mut options = String::new();
        for (option, node) in keep.chain(self.choices.without.iter().map(|node| ("without", node))) {
            options.extend(shell_word(node, CaptureType::Node).map(|node| format!(" --{option} {node}")));
        }
        options.extend(self.choices.size.map(|size| format!(" --size {size}")));
        Step::new(Rejoin, Action::Collect, text).running(commands::collect(self.nodes, &options), Risk::None)
    }

    pub(super) fn check_stopped(self, node: &Node) -> Step {
        let text = "Check that no server has been started since the logs were collected.";
        let step = Step::new(Rejoin, Action::Inspect, text).on_node(NodeRole::Every, node);
        let step =
            Step { check: "no server is running".to_owned(), postcondition: self.shell(node).is_stopped(), ..step };
        step.or_else("If a server is running, do not bootstrap:", vec![self.collect()])
    }

    pub(super) fn mark_safe(self, node: &Node) -> Step {
        let text = "Set safe_to_bootstrap: 1 in grastate.dat, on this node only.";
        let step = Step::new(Rejoin, Action::MarkSafe, text).on_node(NodeRole::MostAdvanced, node);
        step.running(self.shell(node).commands(Operation::MarkSafe), Risk::Low).requiring(Precondition::AllStopped)
    }

    pub(super) fn bootstrap(self, node: &Node) -> Step {
        let shell = self.shell(node);
        let reason =
            if self.choices.keep.is_some() { "You chose to keep its data" } else { "No other node has newer data" };
        let how = match shell.supervisor() {
            Supervisor::Systemd => "",
            _ if shell.is_bitnami() => {
                " Start it once with MARIADB_GALERA_CLUSTER_BOOTSTRAP=yes (Helm: galera.bootstrap.forceBootstrap and \
                 galera.bootstrap.bootstrapFromNode), and remove that setting afterward."
            }
            Supervisor::Docker | Supervisor::Kubernetes => {
                " Use the bootstrap setting of its image or operator, or --wsrep-new-cluster, for one start only."
            }
        };
        let step =
            Step::new(Rejoin, Action::Bootstrap, format!("Bootstrap the cluster from this node. {reason}.{how}"));
        let step =
            step.on_node(NodeRole::MostAdvanced, node).running(shell.commands(Operation::Bootstrap), Risk::Restart);
        step.requiring(Precondition::AllStopped).until_synced(&shell)
    }

    pub(super) fn force_primary(self, node: &Node) -> Step {
        let shell = self.shell(node);
        let text = "Make this node's component primary. It is the most advanced of the running nodes. Check first that \
                    no node is Primary, because two primary components are a split brain and lose data.";
        let step = Step::new(Rejoin, Action::ForcePrimary, text).on_node(NodeRole::MostAdvanced, node);
        let step = step.running([shell.set_provider_option("pc.bootstrap", "ON")], Risk::DataLoss);
        step.requiring(Precondition::NoPrimaryComponent).until_synced(&shell)
    }

    pub(super) fn start_for_quorum(self, node: &Node) -> Step {
        let text =
            "Start the server without waiting for it. The primary component recovers when its members reconnect.";
        let step = Step::new(Rejoin, Action::Start, text).on_node(NodeRole::Joiner, node);
        step.running(self.shell(node).commands(Operation::StartInBackground), Risk::Restart)
            .requiring(Precondition::NoPrimaryComponent)
    }

    pub(super) fn wait(self, node: &Node, text: &str) -> Step {
        Step::new(Rejoin, Action::Wait, text).on_node(NodeRole::Joiner, node).until_synced(&self.shell(node))
    }

    /// Waits until a member is no longer the donor of an aborted transfer. Its script does not notice that the joiner was
    /// stopped, and would send its backup into the next transfer.
    pub(super) fn wait_for_donor(self, member: &Node) -> Step {
        let text = "Wait until any SST from a failed start has ended, because it would disrupt the next one.";
        Step::new(Rejoin, Action::Wait, text).on_node(NodeRole::Member, member).until_synced(&self.shell(member))
    }

    pub(super) fn move_data_aside(self, node: &Node) -> Step {
        let warning = if node.data.may_be_unique() {
            "Keep that backup, because it may contain the only copy of some transactions."
        } else {
            "Keep that backup until the cluster is verified."
        };
        let text = format!(
            "Move the contents of the data directory to a backup directory next to it, to force an SST. {warning} The \
             disk needs space for both copies. Put back any TLS or key files."
        );
        let step = Step::new(Rejoin, Action::MoveDataAside, text).on_node(role_of(node), node);
        step.running(self.shell(node).commands(Operation::MoveDataAside), Risk::DataLoss)
            .requiring(Precondition::NodeStopped)
    }

    /// Starts a node. `donors` are the members from which it receives an SST, if it is known to need one.
    pub(super) fn start(self, node: &Node, donors: Option<&[String]>) -> Step {
        let shell = self.shell(node);
        let action = match shell.supervisor() {
            Supervisor::Kubernetes => "Let Kubernetes start the server, and wait for the pod.",
            _ if node.condition == Condition::Unreachable => "Start the server if it is not running.",
            _ => "Start the server.",
        };
        let step = Step::new(Rejoin, Action::Start, format!("{action}{}", describe_sst(donors)));
        let step = step.on_node(role_of(node), node).running(shell.commands(Operation::Start), Risk::Restart);
        step.requiring(Precondition::PrimaryComponent).until_synced(&shell)
    }

    /// Restarts a running node. `donors` are the members whose data replaces the node's, if an SST is certain.
    pub(super) fn restart(self, node: &Node, donors: Option<&[String]>) -> Step {
        let shell = self.shell(node);
        let (text, risk) = match donors {
            Some(_) => {
                let text = "Restart the server, which is still running although it has left the cluster.";
                let warning = "Any rows unique to this node will remain only in the dump.";
                (format!("{text}{} {warning}", describe_sst(donors)), Risk::DataLoss)
            }
            None => ("Restart the server.".to_owned(), Risk::Restart),
        };
        let step = Step::new(Rejoin, Action::Restart, text)
            .on_node(role_of(node), node)
            .running(shell.commands(Operation::Restart), risk);
        step.requiring(Precondition::PrimaryComponent).until_synced(&shell)
    }

    pub(super) fn merge(self, node: &Node) -> Step {
        let text = "Compare the saved data with the cluster. Apply any rows that are needed but missing \
                    from the cluster by running their statements on one node.";
        let step = Step::new(Rejoin, Action::Merge, text).on_node(role_of(node), node);
        step.running(None, Risk::Low).requiring(Precondition::PrimaryComponent)
    }

    pub(super) fn verify(self, node: &Node) -> Step {
        let step = Step::new(Verify, Action::Verify, "Verify the cluster.").on_node(NodeRole::Every, node);
        let check = "every node reports Primary, Synced and the full cluster size".to_owned();
        Step { check, ..step.until_synced(&self.shell(node)) }
    }
}

fn describe_sst(donors: Option<&[String]>) -> String {
    match donors {
        None => String::new(),
        Some([donor]) => {
            format!(" An SST replaces its data. The donor is {donor}, the only member whose data is kept.")
        }
        Some(_) => " An SST replaces its data.".to_owned(),
    }
}
