//! Builds the steps that use `galera-rca compare --merge-from`: to count how the sides of a choice differ, and to give the
//! cluster the rows that only a save has.

use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::quote::shell_word;

use super::Saver;
use crate::shell::paths;
use crate::state::Node;
use crate::steps::Steps;
use crate::{Action, Command, NodeRole, Precondition, Step};

/// The option with which a server opens files that it cannot recover.
const FORCED_RECOVERY: &str = " --innodb-force-recovery=6";

impl Saver<'_> {
    /// Adds the way to continue if `step` cannot start a server on a damaged copy. `commands` returns those that replace its
    /// own, from the further options of the server.
    pub(super) fn or_force_recovery(step: Step, commands: impl Fn(&str) -> Vec<Command>) -> Step {
        let text = "Open the copy without its redo log. It may then lack the last commits, and have rows of unfinished \
                    transactions. Prefer the data of another node that has the same transactions.";
        let forced = Step { text: text.to_owned(), run: commands(FORCED_RECOVERY), ..step.clone() };
        step.or_else("If the server does not start, because the files are damaged:", vec![forced])
    }

    fn stop_copy(&self, stage: RunbookStage, action: Action, copy: &str, text: &str) -> Step {
        let commands = self.shell.commands_with(Operation::StopCopy, "", paths([("copy", copy)]));
        self.step(stage, action, text.to_owned()).running(commands, Risk::None)
    }
}

impl Steps<'_> {
    /// Returns the steps that give the cluster the rows that only the save of `node` has. `member` is a node of the cluster, if
    /// one is known.
    pub(crate) fn merge(self, node: &Node, member: Option<&Node>) -> Vec<Step> {
        let saver = self.saver(node);
        let mut introduction = "Recover the rows that only this node had.".to_owned();
        if node.lacks_state_file || node.was_emptied_by_sst {
            introduction.push_str(" If an earlier plan has cleared this node, they are in the save of that plan.");
        }

        let mut steps = self.merge_steps(&saver, member).unwrap_or_else(|| {
            let text = "If the cluster is missing rows that you need, insert them on one node. These commands open a client on \
                        a copy of the save.";
            let example = Command::joined(&saver.read_saved_data(), "\n");
            vec![Step { example, ..saver.step(Rejoin, Action::Merge, text.to_owned()) }]
        });
        for (index, step) in steps.iter_mut().enumerate() {
            *step = match index {
                0 => Step { text: format!("{introduction} {}", step.text), risk: Risk::Low, ..step.clone() },
                _ => step.clone().omitted_from_outline(),
            }
            .requiring(Precondition::PrimaryComponent);
        }
        steps
    }

    /// Returns the steps that read the save, write the file, apply it and stop the separate server. Returns `None` if `compare`
    /// cannot reach both sides.
    fn merge_steps(self, saver: &Saver<'_>, member: Option<&Node>) -> Option<Vec<Step>> {
        let (node, shell, copy) = (saver.node, &saver.shell, saver.copy_path("saved", "read"));
        let file = shell.unique_file_name("merge.sql");
        let values = paths([("copy", &copy), ("file", &file)]);
        let (cluster, side) = (self.select_server(member)?, self.name_copy(node)?);
        let step = |text: &str| saver.step(Rejoin, Action::Merge, text.to_owned());

        let mut steps = Vec::new();
        if let Some(check) = saver.check_space_to_read() {
            let step = step("Check that there is room for a copy of its save.").until_printed(check, "enough");
            steps.push(step.or_else("If it prints nothing, make room before you continue.", Vec::new()));
        }
        steps.push(step("Copy the save, which stays unchanged.").running(saver.copy_to_reader(), Risk::Low));

        let start = step("Start a separate server on the copy.").running(saver.start_reader(""), Risk::Low);
        steps.push(Saver::or_force_recovery(start, |options| saver.start_reader(options)));

        let write = Command::fill(&format!("galera-rca compare {cluster} --merge-from {side} -o {{file}}"), &values);
        let text = format!("Write the rows that the cluster lacks to {file}. Run this where you collect the evidence.");
        steps.push(
            Step::new(Rejoin, Action::Merge, text).once_for(std::slice::from_ref(node)).running([write], Risk::None),
        );

        let text = format!(
            "Review {file}. Remove the lines of the rows that the cluster has deleted on purpose, and decide on the conflicts \
             at its end."
        );
        let review = Step { example: Command::joined(&saver.inspect_reader(self), "\n"), ..step(&text) };
        steps.push(review.explained("These commands show more of the save."));

        steps.extend(self.apply_file(node, member, &file)?);
        let text = "Dump what you need of the tables that were not merged. The file has the commands. Then stop the separate \
                    server.";
        steps.push(saver.stop_copy(Rejoin, Action::Merge, &copy, text));
        Some(steps)
    }

    /// Returns the steps that run the statements in `file` on `member`. They are run where the file was written.
    fn apply_file(self, node: &Node, member: Option<&Node>, file: &str) -> Option<Vec<Step>> {
        let text = "Apply the file. It prints each row that it could not insert, and you can run it again.";
        let step = Step::new(Rejoin, Action::Merge, text).once_for(std::slice::from_ref(node));
        let (shell, values) =
            (member.map_or_else(|| self.cluster_shell(), |member| self.shell(&member.id)), paths([("file", file)]));

        if shell.is_host() {
            let apply = shell.commands_with(Operation::ApplyFile, &self.name_member(member)?, values);
            return Some(vec![step.running(apply, Risk::Low)]);
        }
        let apply = step.clone().running(shell.commands_with(Operation::ApplyFile, "", values.clone()), Risk::Low);
        let Some(login) = self.ssh_login(member?) else { return Some(vec![apply]) };

        let send = Command::fill(&format!("scp -p {{file}} {login}:"), &values);
        let send =
            Step { text: "Copy the file to the host of a member.".to_owned(), ..step }.running([send], Risk::None);
        Some(vec![send, apply.on_node(NodeRole::Member, member?)])
    }

    /// Returns the steps that count in which rows the other `sides` differ from the first. `dumped` says whether an earlier step
    /// has made a copy of the data of a stopped node. Returns no steps unless two sides can be read.
    pub(crate) fn count_differences(self, sides: &[Node], dumped: impl Fn(&Node) -> bool) -> Vec<Step> {
        let is_running = |node: &Node| node.condition.accepts_connections();
        let sides = Vec::from_iter(sides.iter().filter(|node| is_running(node) || dumped(node)));
        let Some((first, others)) = sides.split_first().filter(|(_, others)| !others.is_empty()) else {
            return Vec::new();
        };

        let name = |node: &Node| if is_running(node) { self.name_server(node) } else { self.name_copy(node) };
        let on_copy = |template: &str, node: &Node| {
            Command::fill(template, &paths([("copy", &self.saver(node).copy_path("copy", "data"))]))
        };
        let reference = match is_running(first) {
            true => self.select_server(Some(first)),
            false => self.name_copy(first).map(|copy| format!("--ssh {copy}")),
        };
        let Some(reference) = reference else { return Vec::new() };

        let mut commands = Vec::new();
        for other in others {
            let Some(side) = name(other) else { continue };
            let compare = on_copy(&format!("galera-rca compare {reference}"), first);
            commands
                .push(Command::joined(&[compare, on_copy(&format!("--merge-from {side} -o /dev/null"), other)], " "));
        }

        let text = format!(
            "Count the rows in which the sides differ. Those \"to insert\" are the ones that {} lacks. Run this where you \
             collect the evidence.",
            first.id
        );
        let outcome = "If it fails, decide by the positions and by where the clients wrote.";
        let nodes = Vec::from_iter(sides.iter().copied().cloned());
        let count = Step::new(Rejoin, Action::Compare, text).once_for(&nodes).running(commands, Risk::None);

        let (mut steps, mut stops) = (Vec::new(), Vec::new());
        for saver in sides.iter().filter(|node| !is_running(node)).map(|node| self.saver(node)) {
            let copy = saver.copy_path("copy", "data");
            let start = saver.step(Isolate, Action::Compare, "Start a separate server on the copy.".to_owned());
            let start = Step { stage: Rejoin, ..start }.running(saver.start_on_copy(&copy, ""), Risk::Low);
            steps.push(Saver::or_force_recovery(start, |options| saver.start_on_copy(&copy, options)));
            stops.push(saver.stop_copy(Rejoin, Action::Compare, &copy, "Stop the separate server."));
        }
        steps.push(count.or_else(outcome, Vec::new()));
        [steps, stops].concat()
    }

    /// Returns the template of the arguments with which `compare` reaches `member`, as `collect` has reached it.
    fn select_server(self, member: Option<&Node>) -> Option<String> {
        let platform = self.platform();
        match platform.supervisor {
            Supervisor::Systemd => Some(format!("--ssh {}", self.name_member(member)?)),
            Supervisor::Docker => Some(format!(
                "--containers{} {}",
                if platform.is_podman { "=podman" } else { "" },
                self.name_server(member?)?
            )),
            Supervisor::Kubernetes => {
                self.select_known_nodes().filter(Command::is_complete).map(|arguments| arguments.to_string())
            }
        }
    }

    fn name_member(self, member: Option<&Node>) -> Option<String> {
        member
            .filter(|member| !member.has_placeholder_name)
            .map_or(Some("{member}".to_owned()), |member| self.name_server(member))
    }

    /// Returns the template of the name of the host, container or pod of `node`. Returns `None` if it is unknown, and under
    /// Kolla, whose containers have no account that may read the rows.
    fn name_server(self, node: &Node) -> Option<String> {
        let platform = self.shell(&node.id).host.platform;
        match platform.supervisor {
            _ if platform.is_kolla() => None,
            Supervisor::Systemd => {
                let host = shell_word(node.id.name(), CaptureType::Host).filter(|_| !node.has_placeholder_name);
                Some(host.unwrap_or_else(|| "{host}".to_owned()))
            }
            Supervisor::Docker if platform.is_remote => Some(format!("{}:{}", self.ssh_login(node)?, platform.target?)),
            Supervisor::Docker | Supervisor::Kubernetes => platform.target,
        }
    }

    /// Returns the template of the name of the server that runs on `{copy}`.
    fn name_copy(self, node: &Node) -> Option<String> {
        Some(self.name_server(node)? + &self.shell(&node.id).host.platform.insert_names("{copy_suffix}"))
    }
}
