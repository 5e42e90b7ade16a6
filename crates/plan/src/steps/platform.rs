//! Builds the steps that only containers, StatefulSets and cluster managers need.

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_node::supervision::Hold;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Confirm, Isolate, Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::node_id::NodeId;

use super::{Ban, Steps, role_of};
use crate::script::Script;
use crate::shell::Shell;
use crate::state::{Condition, Node, OnlyLog};
use crate::{Action, Command, NodeRole, Postcondition, Precondition, Question, Step, Subject};
use galera_rca_text::quote::shell_word;

/// The end of the name of the file that keeps the log of a container that is recreated.
const OLD_LOG_SUFFIX: &str = "before.log";

/// The holds that keep Pacemaker from acting on the resource, each with the operation that ends it and its wording.
const RESOURCE_RELEASES: [(Hold, Operation, &str); 4] = [
    (Hold::ClusterMaintenance, Operation::EndClusterMaintenance, "end maintenance mode (maintenance-mode=false)"),
    (Hold::NodeMaintenance, Operation::EndNodeMaintenance, "end maintenance mode (pcs node unmaintenance)"),
    (Hold::Unmanaged, Operation::ManageResource, "manage the resource (pcs resource manage)"),
    (Hold::Disabled, Operation::EnableResource, "enable the resource (pcs resource enable)"),
];

impl Step {
    /// Marks a step whose commands affect `nodes`, but are run once and not for each of them.
    pub(super) fn once_for(self, nodes: &[Node]) -> Self {
        Self { role: NodeRole::Operator, nodes: nodes.iter().map(|node| node.id.clone()).collect(), ..self }
    }
}

impl Steps<'_> {
    /// Returns the commands for the cluster as a whole, which are those of its first node.
    pub(crate) fn cluster_shell(self) -> Shell {
        self.shell(self.state.nodes.first().map_or(&NodeId::default(), |node| &node.id))
    }

    pub(crate) fn platform(self) -> Platform {
        self.cluster_shell().host.platform
    }

    /// Says where the commands for containers and pods are run. Returns `None` for hosts.
    pub(crate) fn describe_workplace(self) -> Option<String> {
        let place = match self.platform().supervisor {
            Supervisor::Systemd => return None,
            Supervisor::Docker if self.platform().is_remote => return Some(self.describe_container_hosts()),
            Supervisor::Docker => "on the host of the containers",
            Supervisor::Kubernetes => "where you run kubectl",
        };
        Some(format!("Run all commands {place}, in one directory. Each step names the node that it concerns."))
    }

    /// Says where the commands are run if each container has a host of its own.
    fn describe_container_hosts(self) -> String {
        let mut text =
            "Run the commands of a step on the host of the node that it names, in your home directory.".to_owned();
        for node in &self.state.nodes {
            let login = self.ssh_login(node).filter(|login| login.rsplit('@').next() != Some(node.id.name()));
            text.extend(login.map(|login| format!(" {} runs on {login}.", node.id)));
        }
        text
    }

    /// Returns the SSH host of a node's container as a shell word. A host that was not reached gives its name to its node.
    pub(super) fn ssh_login(self, node: &Node) -> Option<String> {
        let platform = self.shell(&node.id).host.platform;
        // Kolla names each node after its host.
        let is_host_name = node.is_host_unreachable || (platform.is_kolla() && !node.has_placeholder_name);
        let by_name = || shell_word(node.id.name(), CaptureType::Host).filter(|_| is_host_name);
        platform.ssh_login.or_else(by_name).filter(|_| platform.is_remote)
    }

    pub(crate) fn has_stateful_set(self) -> bool {
        self.cluster_shell().supports(Operation::StartCluster)
    }

    /// Returns whether a plan may scale the StatefulSet down: no operator owns it, and its pods may have claims.
    pub(crate) fn can_stop_cluster(self) -> bool {
        let platform = self.platform();
        self.has_stateful_set() && platform.manager.is_none() && platform.claims.is_none_or(|claims| !claims.is_empty())
    }

    /// Returns the names of all containers or pods as shell words, or `None` if one is unknown.
    fn targets(self) -> Option<String> {
        let ids = self.state.nodes.iter().map(|node| &node.id).chain(self.state.excluded_pods());
        let targets = ids.map(|id| self.shell(id).host.platform.target);
        Some(targets.collect::<Option<Vec<String>>>()?.join(" "))
    }

    /// Returns the commands of an operation on all pods.
    pub(super) fn cluster_commands(self, operation: Operation) -> Vec<Command> {
        let pods = self.targets().unwrap_or_else(|| "{pods}".to_owned());
        self.cluster_shell().commands_with(operation, &pods, CommandValues::new())
    }

    /// Returns the arguments with which `collect` selects the nodes, if they are known.
    pub(super) fn collect_arguments(self) -> Option<Command> {
        let Some(log) = &self.state.only_log else { return self.select_known_nodes() };

        // The name of a node need not be that of its host, whereas the listed hosts are what the servers dial.
        let hosts: Option<Vec<String>> =
            log.listed_hosts.iter().map(|host| shell_word(host, CaptureType::Host)).collect();
        let hosts = hosts.filter(|hosts| hosts.len() > 1);
        let has_all_names = hosts.as_ref().map_or(2, Vec::len) <= self.state.nodes.len()
            || (hosts.is_none() && !self.platform().is_host());
        let by_name = self.select_known_nodes().filter(|_| has_all_names);

        let platform = self.platform();
        let by_address = || match platform.supervisor {
            Supervisor::Systemd => {
                Command::complete(hosts.map_or("HOST1 HOST2 HOST3".to_owned(), |hosts| hosts.join(" ")))
            }
            Supervisor::Docker => Command::complete(self.select_containers_by_name(log)),
            Supervisor::Kubernetes => {
                let set = platform.stateful_set().map(|(name, _)| (name.to_owned(), CaptureType::Host));
                let values = CommandValues::from_iter(set.map(|set| ("stateful_set".to_owned(), set)));
                Command::fill("-n {namespace} {stateful_set}", &values)
            }
        };
        Some(by_name.unwrap_or_else(by_address))
    }

    /// Returns the arguments that select the containers of the listed hosts. Compose adds its project and a number to the name
    /// of each service, so the engine must look them up.
    fn select_containers_by_name(self, log: &OnlyLog) -> String {
        let (option, engine) =
            if self.platform().is_podman { ("--containers=podman", "podman") } else { ("--containers", "docker") };
        let is_name = |host: &String| {
            host.starts_with(|letter: char| letter.is_ascii_alphabetic())
                && host.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter))
        };
        if log.listed_hosts.len() < 2 || !log.listed_hosts.iter().all(is_name) {
            return format!("{option} CONTAINER1 CONTAINER2 CONTAINER3");
        }

        format!("{option} $({engine} ps -a --format '{{{{.Names}}}}' -f 'name={}')", log.listed_hosts.join("|"))
    }

    /// Returns the arguments with which `collect` selects the nodes of the plan by their names.
    pub(super) fn select_known_nodes(self) -> Option<Command> {
        let platform = self.platform();
        if self.state.nodes.is_empty() {
            let namespace = platform.namespace.as_deref().unwrap_or("{namespace}");
            let is_in_pods = platform.supervisor == Supervisor::Kubernetes;
            return is_in_pods.then(|| Command::fill(&format!("-n {namespace}"), &CommandValues::new()));
        }

        let engine = if platform.is_podman { "=podman" } else { "" };
        match platform.supervisor {
            Supervisor::Systemd => self.known_hosts().map(Command::complete),
            Supervisor::Docker if self.state.platforms.is_empty() && !platform.is_kolla() => None,
            Supervisor::Docker if platform.is_remote => {
                Some(Command::complete(format!("--containers{engine} {}", self.remote_containers()?)))
            }
            // `--compose` would select the project of the current directory.
            Supervisor::Docker => Some(Command::complete(format!("--containers{engine} {}", self.local_containers()?))),
            Supervisor::Kubernetes if platform.namespace.is_none() => None,
            Supervisor::Kubernetes => {
                let options = platform.kubectl_options();
                let (stateful_set, _) = platform.stateful_set()?;
                let arguments = format!("{} {stateful_set}", options.trim_start());
                Some(Command::fill(&arguments, &CommandValues::new()))
            }
        }
    }

    /// Returns the hosts of the nodes and arbitrators as shell words, or `None` if that of a data node is unknown.
    fn known_hosts(self) -> Option<String> {
        let host = |node: &Node| {
            let is_host = self.shell(&node.id).is_host() && !node.has_placeholder_name;
            shell_word(node.id.name(), CaptureType::Host).filter(|_| is_host)
        };
        let mut hosts = self.state.nodes.iter().map(host).collect::<Option<Vec<String>>>()?;

        // An arbitrator's name is often just garb. It is known to be a host only if its log was collected.
        hosts.extend(self.state.arbitrators.iter().filter(|node| node.host.is_some()).filter_map(host));
        Some(hosts.join(" "))
    }

    /// Returns `HOST:CONTAINER` for each data node, or `None` if one is unknown.
    fn remote_containers(self) -> Option<String> {
        let mut addresses = Vec::new();
        for node in &self.state.nodes {
            let login = self.ssh_login(node)?;
            let container = self.shell(&node.id).host.platform.target?;
            addresses.push(format!("{login}:{container}"));
        }
        Some(addresses.join(" "))
    }

    /// Returns the containers of the nodes and arbitrators as shell words, or `None` if that of a data node is unknown.
    fn local_containers(self) -> Option<String> {
        let mut containers = self.targets()?;
        for arbitrator in &self.state.arbitrators {
            let platform = self.state.platforms.get(&arbitrator.id);
            if let Some(name) = platform.and_then(|platform| platform.target.as_ref()) {
                containers += &format!(" {name}");
            }
        }
        Some(containers)
    }

    /// Scales the StatefulSet down. Returns `None` if there is none that a plan may change.
    pub(crate) fn stop_cluster(self, stage: RunbookStage, reason: &str) -> Option<Step> {
        if !self.can_stop_cluster() {
            return None;
        }
        let step = Step::new(stage, Action::Stop, format!("Scale the StatefulSet to zero{reason}."))
            .outlined("Scale the StatefulSet to zero.");
        let step = step.once_for(&self.state.nodes).with_note(&self.cluster_shell(), Operation::StopCluster);
        Some(step.running(self.cluster_commands(Operation::StopCluster), Risk::Restart))
    }

    /// Checks that a pod that was down has not come back.
    pub(crate) fn check_not_ready(self, pod: &Node) -> Step {
        let text = "Check that the pod has not become Ready since the logs were collected.";
        let run = self.shell(&pod.id).commands(Operation::IsReady).pop().unwrap_or_default();
        let postcondition = Postcondition { run, expected_words: Vec::new(), forbidden_words: vec!["True".to_owned()] };
        let step = Step::new(Confirm, Action::Inspect, text).on_node(NodeRole::Joiner, pod);
        let step = Step {
            check: "the command prints 'False' or nothing".to_owned(),
            postcondition: Some(postcondition),
            question: Some(Question::IsNotPrimary),
            ..step.into_safeguard("no pod is Ready")
        };
        step.or_else("If it is Ready, do not continue:", vec![self.collect()])
    }

    /// Scales the StatefulSet up after a bootstrap, which creates `pods`.
    pub(crate) fn start_cluster(self, pods: &[Node], needs_sst: bool) -> Step {
        let ids = self.state.nodes.iter().map(|node| &node.id).chain(self.state.excluded_pods());
        let ordinal = |id: &NodeId| self.shell(id).host.platform.stateful_set().map(|(_, ordinal)| ordinal);
        let ordinals: Vec<usize> = ids.filter_map(ordinal).map(usize::from).collect();
        let mut values = CommandValues::new();
        if let Some((first, last)) = ordinals.iter().min().zip(ordinals.iter().max()) {
            for (name, number) in [("first_ordinal", *first), ("replicas", last - first + 1)] {
                values.insert(name.to_owned(), (number.to_string(), CaptureType::Number));
            }
        }

        let warning = if needs_sst { " Where a volume was emptied, an SST replaces its data." } else { "" };
        let step = Step::new(
            Rejoin,
            Action::Start,
            format!("Scale the StatefulSet up, so that the other pods join.{warning}"),
        )
        .outlined("Scale the StatefulSet up.");
        let commands = self.cluster_shell().commands_with(Operation::StartCluster, "", values);
        step.once_for(pods).running(commands, Risk::Restart).requiring(Precondition::PrimaryComponent)
    }

    pub(crate) fn await_start(self, pod: &Node) -> Step {
        let step = self.wait(pod, "Wait for the pod to join. Do not interrupt its state transfer.").joining(2);
        step.performing(&self.shell(&pod.id), Operation::AwaitStart, Risk::None)
    }

    /// Returns `None` if the StatefulSet had no rollouts before the plan.
    pub(crate) fn allow_rollouts(self) -> Option<Step> {
        let shell = self.cluster_shell();
        let step = Step::new(Rejoin, Action::Fix, "Turn rollouts on again.")
            .omitted_from_outline()
            .once_for(self.state.nodes.get(..1)?);
        let is_needed = shell.supports(Operation::AllowRollouts) && !shell.host.platform.updates_on_delete;
        is_needed.then(|| step.performing(&shell, Operation::AllowRollouts, Risk::Low))
    }

    /// Ends a plan that would have to delete pods whose data does not outlive them.
    pub(crate) fn protect_ephemeral_data() -> Step {
        let text = "Do not delete any pod or scale the StatefulSet down, because that may delete the data. Copy each \
                    data directory to a persistent volume claim first, and then collect the evidence again.";
        Step::new(Rejoin, Action::Decide, text)
    }

    /// Returns `None` on a platform where a bootstrap affects only one start.
    pub(crate) fn end_bootstrap(self, node: &Node) -> Option<Step> {
        let shell = self.shell(&node.id);
        let text = "Remove the bootstrap setting immediately; otherwise, a later start would form a second cluster.";
        let step = Step::new(Rejoin, Action::Fix, text).omitted_from_outline().on_node(NodeRole::MostAdvanced, node);
        shell.supports(Operation::EndBootstrap).then(|| step.performing(&shell, Operation::EndBootstrap, Risk::Low))
    }

    /// Returns the steps that start a container at the position that has just been recovered, and then remove that
    /// setting. Returns `None` if there is no such position, or if the platform or a manager passes it by itself.
    pub(crate) fn start_at_position(self, node: &Node) -> Option<[Step; 2]> {
        let shell = self.shell(&node.id);
        if !shell.can_pass_position() {
            return None;
        }
        let text = "Remove the position at once, or a later start would apply transactions a second time.";
        let remove = Step::new(Rejoin, Action::Fix, text).omitted_from_outline().on_node(NodeRole::Joiner, node);
        let remove = remove.performing(&shell, Operation::EndBootstrap, Risk::Low);
        let start = self.start(node, None).performing(&shell, Operation::StartAtPosition, Risk::Restart);
        Some([start.or_else("If the start fails, undo it:", vec![remove.clone(), self.collect()]), remove])
    }

    pub(crate) fn remove_bootstrap_flag(self, node: &Node, stage: RunbookStage) -> Step {
        let shell = self.shell(&node.id);
        let is_trusted_member = |observed: &Node| observed.condition.is_member() && observed.unique.is_none();
        let keeps_running =
            self.state.nodes.iter().any(|observed| observed.id == node.id && is_trusted_member(observed))
                && node.condition.is_member()
                && !node.needs.has_pending_change;

        let (text, outline) = match shell.host.platform.has_bootstrap_flag {
            Some(_) if keeps_running && stage == Rejoin && !self.has_stateful_set() => (
                "Remove --wsrep-new-cluster from the container's command, because it makes every start a bootstrap. The \
                 running container keeps it, so recreate that with the same volume while another node is Synced.",
                "Remove --wsrep-new-cluster from the command of {nodes}, and recreate it later.",
            ),
            Some(_) => (
                "Remove --wsrep-new-cluster from the container's command, because it makes every start a bootstrap.",
                "Remove --wsrep-new-cluster from the command of {nodes}.",
            ),
            None => (
                "If the container's command includes --wsrep-new-cluster, remove it. The last start was a bootstrap.",
                "Make sure that the command of {nodes} has no --wsrep-new-cluster.",
            ),
        };

        let step = match shell.host.platform.forced_bootstrap() {
            Some(setting) => {
                let verb = if shell.host.platform.has_bootstrap_flag.is_some() { "Remove" } else { "If set, remove" };
                let text = format!("{verb} {setting}, because every start is then a bootstrap.");
                Step::new(stage, Action::Fix, text.clone()).summarized(text)
            }
            None => Step::new(stage, Action::Fix, text).outlined(outline),
        };

        let step = step.about(Subject::BootstrapFlag).on_node(NodeRole::Faulty, node);
        Step { removes_bootstrap_setting: true, ..step.performing(&shell, Operation::RemoveBootstrapFlag, Risk::Low) }
    }

    pub(crate) fn warn_of_bootstrap_flag(self, node: &Node) -> Step {
        let text = "Do not restart this container. As long as its command includes --wsrep-new-cluster, every start \
                    bootstraps a new cluster. When you run `galera-rca runbook` again, the new plan will remove that \
                    flag and recreate the container.";
        Step::new(Confirm, Action::Protect, text)
            .outlined("Do not restart {nodes} with --wsrep-new-cluster.")
            .on_node(role_of(node), node)
    }

    /// Returns `None` if the container is known to have a volume of its own, or the platform has no such check.
    pub(crate) fn check_own_volume(self, node: &Node) -> Option<Step> {
        let shell = self.shell(&node.id);
        if shell.host.platform.has_own_volume || !shell.supports(Operation::CheckOwnVolume) {
            return None;
        }

        let text = "Check that no other container uses the same volume, because these steps would also change that \
                    container's files.";
        let step = Step::new(Confirm, Action::Inspect, text).on_node(role_of(node), node);
        let step = step.outlined("Make sure that no other container uses the volume of {nodes}.");
        let step = step.printing(&shell, Operation::CheckOwnVolume, "", CommandValues::new(), "1");

        let own_volume = Step::new(RunbookStage::Fix, Action::Fix, "Give this container a new volume of its own.");
        let own_volume = own_volume.on_node(role_of(node), node);
        let recreate = Step { text: "Apply that change.".to_owned(), ..own_volume.clone() };
        let stop = self.stop_starting(node, RunbookStage::Fix, "");
        let steps = vec![stop, own_volume, self.applying_changes(recreate, node), self.collect()];
        Some(step.or_else(
            "If the command prints more than 1, leave the files on that volume alone, and do this instead:",
            steps,
        ))
    }

    /// Returns `None` on a host, where a leftover script may really be running.
    pub(crate) fn remove_sst_pid_file(self, node: &Node) -> Option<Step> {
        let shell = self.shell(&node.id);
        let text = "Remove wsrep_sst.pid, which an interrupted SST leaves behind. Process IDs are reused in a \
                    container, so the next SST script could mistake itself for the interrupted one and wait forever.";
        let step = Step::new(Rejoin, Action::Fix, text)
            .outlined("Remove wsrep_sst.pid on {nodes}.")
            .on_node(NodeRole::Joiner, node)
            .requiring(Precondition::NodeStopped);

        let mut script = Script::new(&shell);
        script.require_stopped();
        script.run(Operation::RemoveSstPidFile, CommandValues::new());
        shell.supports(Operation::RemoveSstPidFile).then(|| step.running(None, Risk::Low).then_script(script))
    }

    /// Recreates the node's container without starting it. Returns `None` on other platforms.
    pub(crate) fn apply_changes(self, node: &Node) -> Option<Step> {
        let step = Step::new(Rejoin, Action::Fix, "Apply the changes to the container.").omitted_from_outline();
        let step = step.on_node(role_of(node), node);
        Some(self.applying_changes(step.clone(), node)).filter(|applying| *applying != step)
    }

    /// Makes a step recreate the node's container before it starts it. On other platforms, every start applies changes.
    pub(crate) fn applying_changes(self, step: Step, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        if shell.host.platform.is_outside_compose {
            return step.with_note(&shell, Operation::ApplyChangesByHand);
        }

        let platform = &shell.host.platform;
        let is_known = platform.compose_options.is_some() && platform.compose_service.is_some();
        let operation = if is_known { Operation::ApplyChanges } else { Operation::ApplyChangesByLabels };
        let apply = shell.commands_to_file(operation, OLD_LOG_SUFFIX);

        let run = match step.action {
            _ if apply.is_empty() => return step,
            Action::Restart => {
                let stop =
                    if node.condition == Condition::Joining { Operation::StopWithTimeout } else { Operation::Stop };
                [shell.commands(stop), apply, shell.commands(Operation::Start)].concat()
            }
            _ => [apply, step.run.clone()].concat(),
        };
        let mut script = Script::new(&shell);
        script.run_commands(run);
        Step { run: Vec::new(), ..step }.then_script(script).with_note(&shell, operation)
    }

    /// Surrounds the steps that use the volume of a stopped pod with those that start and delete a temporary pod on it.
    /// That pod is deleted before any server starts, and before the plan ends.
    pub(crate) fn with_open_volumes(self, steps: Vec<Step>) -> Vec<Step> {
        let (mut result, mut open): (Vec<Step>, Vec<NodeId>) = Default::default();
        for mut step in steps {
            for branch in &mut step.branches {
                branch.steps = self.with_open_volumes(std::mem::take(&mut branch.steps));
            }
            use Action::{Bootstrap, Collect, Decide, Restart, Start, Verify};
            if matches!(step.action, Start | Restart | Bootstrap | Collect | Decide | Verify) {
                self.close_volumes(std::mem::take(&mut open), &mut result);
            }
            if let Some(id) = step.nodes.first().filter(|id| step.needs_open_volume && !open.contains(id)) {
                let start = Step::new(step.stage, Action::OpenVolume, "Start a temporary pod on the volume.");
                let start = start.on(step.role, std::slice::from_ref(id));
                result.push(start.performing(&self.shell(id), Operation::OpenVolume, Risk::Low));
                open.push(id.clone());
            }
            result.push(step);
        }
        self.close_volumes(open, &mut result);
        result
    }

    fn close_volumes(self, nodes: Vec<NodeId>, steps: &mut Vec<Step>) {
        let Some(last) = steps.last().filter(|_| !nodes.is_empty()) else { return };
        let commands = nodes.iter().flat_map(|id| self.shell(id).commands(Operation::CloseVolume));
        let text = if nodes.len() == 1 { "Delete the temporary pod." } else { "Delete the temporary pods." };
        let close = Step::new(last.stage, Action::CloseVolume, text).running(commands, Risk::Low);
        steps.push(Step { nodes, ..close });
    }

    pub(crate) fn manager_notice(self) -> Option<Step> {
        let manager = self.state.nodes.iter().find_map(|node| self.shell(&node.id).host.platform.manager_table())?;
        let mut text = self.platform().insert_names(&manager.notice);
        if manager.is_untested {
            text.push_str(" These steps follow its documentation, and we have not tested them.");
        }
        Some(Step::new(Isolate, Action::Protect, text))
    }

    /// Keeps the reader from interrupting a bootstrap that Pacemaker has begun.
    pub(crate) fn let_pacemaker_recover() -> Step {
        let text = "Wait two minutes: Pacemaker has recovered positions, and bootstraps the highest seqno by itself. \
                    Continue only if pcs status then shows no node as Promoted.";
        Step::new(Isolate, Action::Protect, text).summarized(text.to_owned())
    }

    /// Puts the commands that undo the holds of `node` before those that start it. A stop also ends a server that somebody
    /// has started with its unit.
    pub(crate) fn releasing_holds(self, step: Step, node: &Node) -> Step {
        let shell = self.shell(&node.id);
        let run = [release_commands(&shell, step.action, node), step.run.clone()].concat();
        let mut step = Step { run, ..step };
        if step.action != Action::Start {
            return step;
        }

        let outlines = [
            (Hold::PacemakerStopped, "Start Pacemaker on {nodes} (pcs cluster start), which starts the server."),
            (Hold::Standby, "End the standby (pcs node unstandby) to start {nodes}."),
            (Hold::Banned, "Clear the ban (pcs resource clear) to start {nodes}."),
        ];
        if let Some((_, outline)) = outlines.into_iter().find(|(hold, _)| node.holds.contains(hold)) {
            step = step.outlined(outline);
        }

        if node.are_holds_known { step } else { self.offer_to_release_unseen_holds(step, &shell, node) }
    }

    /// Adds to the start of `node` how to undo the holds that the logs do not show, if the platform has such holds.
    fn offer_to_release_unseen_holds(self, mut step: Step, shell: &Shell, node: &Node) -> Step {
        let start = shell.commands(Operation::StartManager).concat();
        if start.is_empty() {
            return step;
        }

        let is_state_known = self.state.nodes.iter().any(|other| other.are_holds_known);
        if !node.may_be_frozen() && !is_state_known {
            step = step.outlined("Start {nodes}. End any forgotten ban or maintenance.");
        }

        let end_standby = shell.commands(Operation::EndStandby).concat();
        let end_maintenance = shell.commands(Operation::EndClusterMaintenance).concat();
        let text = format!(
            "If pcs cannot connect, Pacemaker is stopped there: run `{start}` first. If the node is in standby, \
             run `{end_standby}`. If pcs status shows maintenance mode, and nobody is working on the cluster, run \
             `{end_maintenance}`."
        );
        step.unless(text, Vec::new())
    }

    /// Returns the step that removes the setting with which a host has bootstrapped a second cluster, or was refused a
    /// bootstrap. Returns `None` if neither has happened, or if its unit and its option files were collected, because they show that setting.
    pub(crate) fn look_for_bootstrap_setting(self, node: &Node, stage: RunbookStage) -> Option<Step> {
        let shell = self.shell(&node.id);
        let is_second_cluster = matches!(node.reason(), Some(Reason::OtherUuid | Reason::OtherComponent));
        let is_unexamined = shell.is_host()
            && shell.host.platform.manager.is_none()
            && node.unit.is_none()
            && shell.bootstrap_settings().is_empty();
        let text = "Make sure that the next start is no bootstrap, as the last one was. `systemctl cat mariadb` must not \
                    show --wsrep-new-cluster, and wsrep_cluster_address must list the other nodes.";
        let step = Step::new(stage, Action::Fix, text)
            .about(Subject::UnknownBootstrapSetting)
            .outlined("Remove any --wsrep-new-cluster or empty gcomm:// on {nodes}.");
        ((is_second_cluster || node.runs.failed_starts > 0) && is_unexamined && node.runs.has_tried_bootstrap)
            .then(|| step.on_node(NodeRole::Faulty, node))
    }

    /// Bans some nodes, so that only a later step starts their servers, and then lets Pacemaker act on the resource again.
    /// Returns `None` if nothing keeps it from acting.
    pub(crate) fn release_resource(self, ban: Ban<'_>) -> Option<Step> {
        // The logs do not show why Pacemaker runs no server, and ending a state that does not exist does no harm.
        let is_unexplained = self.is_pacemaker_idle_without_reason(ban);

        let mut releases = Vec::new();
        let mut changes = Vec::new();
        let mut first_held = None;
        for (hold, operation, change) in RESOURCE_RELEASES {
            let is_assumed = is_unexplained && matches!(hold, Hold::Disabled | Hold::ClusterMaintenance);
            for node in &self.state.nodes {
                if node.holds.contains(&hold) || (is_assumed && node.host.is_some()) {
                    first_held.get_or_insert(node);
                    releases.extend(self.shell(&node.id).commands(operation));
                    changes.push(change);
                }
            }
        }
        let first_held = first_held?;
        releases.dedup();
        changes.dedup();

        let changes = if is_unexplained {
            "undo any maintenance mode or pcs resource disable".to_owned()
        } else {
            changes.join(" and ")
        };
        let text = "Let Pacemaker manage the resource again, unless somebody is still working on the cluster. Bans \
                    keep the servers that are out of service stopped until their own steps.";
        let step = Step::new(Isolate, Action::Fix, text)
            .summarized(format!("Ban the stopped servers, and then {changes}."))
            .on_node(NodeRole::Member, first_held);

        let banned_nodes = self.nodes_to_ban(ban);
        let shell = self.shell(&first_held.id);
        let mut script = Script::new(&shell);
        for id in &banned_nodes {
            script.run_commands(self.shell(id).commands(Operation::Ban));
        }
        script.run_commands(releases);
        Some(Step { banned_nodes, ..step }.running(script.command(), Risk::Low))
    }

    /// Returns whether Pacemaker leaves a server down while none is in service, and no input shows its state.
    fn is_pacemaker_idle_without_reason(self, ban: Ban<'_>) -> bool {
        let nodes = &self.state.nodes;
        let is_out = |node: &Node| {
            matches!(node.condition, Condition::Down | Condition::NonPrimary)
                || node.was_dropped()
                || node.may_be_frozen()
        };

        let is_any_down = nodes.iter().any(|node| node.condition == Condition::Down);
        let are_all_out = ban == Ban::All || nodes.iter().all(is_out);
        let is_state_shown = nodes.iter().any(|node| node.are_holds_known || node.is_in_bootstrap_loop);
        self.platform().restarts_servers() && is_any_down && are_all_out && !is_state_shown
    }

    /// Returns the data nodes that `ban` selects.
    fn nodes_to_ban(self, ban: Ban<'_>) -> Vec<NodeId> {
        let mut banned = Vec::new();
        for node in &self.state.nodes {
            let is_outside = !node.condition.is_member() && node.condition != Condition::Unknown;
            let is_banned = match ban {
                Ban::All => true,
                Ban::OutOfService { except } => is_outside && except != Some(&node.id),
            };
            if is_banned {
                banned.push(node.id.clone());
            }
        }
        banned
    }

    /// Checks that a manager runs and monitors every server. Returns `None` if the platform cannot show that.
    pub(crate) fn verify_roles(self) -> Option<Step> {
        let first = self.state.nodes.first()?;
        let run = self.shell(&first.id).commands(Operation::ShowRoles).pop()?;
        let mut forbidden =
            vec!["Unpromoted:", "FAILED", "(unmanaged)", "(unmanaged):", "(maintenance)", "(maintenance):"];
        // A server is Synced a few seconds before the agent ends its promotion, and nothing monitors it until then.
        forbidden.extend(["Starting", "Promoting"]);
        // The instance for a host that was given up stays stopped.
        forbidden.extend(self.state.choices.without.is_empty().then_some("Stopped:"));
        let forbidden_words = forbidden.into_iter().map(str::to_owned).collect();
        let step = Step::new(Verify, Action::Verify, "Verify that Pacemaker monitors the servers.");
        Some(Step {
            check: "every node is Promoted, and the resource is not unmanaged".to_owned(),
            postcondition: Some(Postcondition { run, expected_words: Vec::new(), forbidden_words }),
            ..step.on_node(NodeRole::Member, first)
        })
    }

    /// Returns `None` on a platform that ends these programs together with their server.
    pub(crate) fn stop_sst_scripts(self, node: &Node) -> Option<Step> {
        let shell = self.shell(&node.id);
        let text =
            "End any script that is left of the last SST. It can outlive the server, and would block the next one.";
        let step = Step::new(Rejoin, Action::Fix, text)
            .outlined("End any leftover SST script on {nodes}.")
            .on_node(NodeRole::Joiner, node);
        let step = step.requiring(Precondition::NodeStopped).performing(&shell, Operation::StopSstScripts, Risk::Low);
        shell.supports(Operation::StopSstScripts).then_some(step)
    }
}

/// Returns the commands that must precede those of `action` on `node`; see [`Steps::releasing_holds`].
fn release_commands(shell: &Shell, action: Action, node: &Node) -> Vec<Command> {
    let mut commands = Vec::new();
    let has_active_unit = node.unit.as_ref().is_some_and(|unit| unit.is_active);
    if matches!(action, Action::Stop | Action::Restart) && has_active_unit {
        commands.extend(shell.commands(Operation::StopUnit));
    }

    if matches!(action, Action::Start | Action::Bootstrap) {
        let releases = [(Hold::PacemakerStopped, Operation::StartManager), (Hold::Standby, Operation::EndStandby)];
        for (hold, operation) in releases {
            if node.holds.contains(&hold) {
                commands.extend(shell.commands(operation));
            }
        }
    }
    commands
}
