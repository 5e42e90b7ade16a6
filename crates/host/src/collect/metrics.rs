//! Collects the load, the sizes, the versions and the facts of a node's host.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use galera_rca_node::host_facts::{Answer, FactCommand, HOST_FACTS_FILE, HostFacts, Privilege, Wait, merge};
use galera_rca_node::kind::MAX_SMALL_FILE_BYTES;
use galera_rca_node::layout::{CLOCK_FILE, DISK_FILE};

use super::bundle::Extent;
use super::commands::{AFTER_STATUS, BEFORE_STATUS, CLOCK, DATA_SIZE, MetricCommand, SST_MARKERS};
use super::connection::{RemoteCommand, Sudo};
use super::node::{NodeCollector, ShellLocation};
use super::shell::{RemoteOutput, read_text};
use crate::probe::host_facts::FactSelection;

impl NodeCollector<'_> {
    /// Collects the time, the state of the unit and the load, and prepares the first login.
    pub(super) fn collect_load(&mut self) -> io::Result<()> {
        let commands = BEFORE_STATUS.map(|(_, template)| self.fill(template));
        commands.iter().try_for_each(RemoteCommand::check)?;
        let answers = self.send_before_login(commands.to_vec());
        self.save_metrics(&BEFORE_STATUS, &answers)
    }

    /// Makes the present the time of the collection, and prepares a login.
    pub(super) fn update_clock(&mut self) -> io::Result<()> {
        let answers = self.send_before_login(vec![self.fill(CLOCK.1)]);
        // The first time in the file counts.
        let Some(earlier) = self.bundle.files.remove(Path::new(CLOCK_FILE)) else { return Ok(()) };
        self.save_metrics(&[CLOCK], &answers)?;
        self.bundle.append_text(CLOCK_FILE, &read_text(&earlier))
    }

    /// Collects the remaining metrics, the size of the data and the facts of the host in one batch. Returns whether the
    /// size was measured during a state transfer.
    pub(super) fn collect_metrics_and_facts(&mut self) -> io::Result<bool> {
        let mut facts = FactSelection::new(&self.files.node, &self.files.datadir);
        let process = self.supervision.process.as_ref().filter(|process| process.is_in_server_unit());
        match self.location {
            ShellLocation::Host => {
                facts.add_host_facts(process.map(|process| &*process.control_group).filter(|unit| !unit.is_empty()));
                facts.add_paths_of_start(&self.files.node, &self.files.datadir, &self.latest_failed_calls());
                (facts.scope.process_id, facts.scope.needs_operations) = (self.process_id, true);
            }
            ShellLocation::Container => {}
            ShellLocation::ContainerHost => facts.move_to_container_host(),
            // Its programs and files are not those of the server.
            ShellLocation::Sidecar => facts = FactSelection::default(),
        }
        let mut commands = Vec::from(AFTER_STATUS.map(|(_, template)| self.fill(template)));
        // Only root can reach the volumes of a container engine.
        for command in commands.iter_mut().filter(|_| self.location == ShellLocation::ContainerHost) {
            command.sudo = Sudo::Optional;
        }
        if self.options.extent != Extent::Restart {
            commands.extend(self.size_commands());
            for marker in SST_MARKERS {
                commands.push(RemoteCommand::new(&["ls", "-d", &self.files.datadir.join(marker).to_string_lossy()]));
            }
        }

        let answers = self.run_with_facts(commands, &facts)?;
        self.save_metrics(&AFTER_STATUS, &answers)?;
        self.collect_facts_for_drop_ins()?;
        let [size, time, markers @ ..] = &answers[AFTER_STATUS.len()..] else { return Ok(false) };
        Ok(self.save_size(size, time)? && markers.iter().any(RemoteOutput::is_success))
    }

    /// Examines the paths that the drop-ins of the unit name. That takes another round trip, unless there is none.
    fn collect_facts_for_drop_ins(&mut self) -> io::Result<()> {
        let Some(text) = self.bundle.files.get(Path::new(HOST_FACTS_FILE)).map(read_text) else { return Ok(()) };
        let facts = FactSelection::for_drop_ins(&self.files.node, HostFacts::parse(HOST_FACTS_FILE, &text));
        if facts.commands().is_empty() { Ok(()) } else { self.run_with_facts(Vec::new(), &facts).map(drop) }
    }

    /// Runs `commands` in one batch with those for the `facts`, and returns their results. The facts are saved, and replace
    /// earlier ones of the same name.
    pub(super) fn run_with_facts(
        &mut self,
        mut commands: Vec<RemoteCommand>,
        facts: &FactSelection,
    ) -> io::Result<Vec<RemoteOutput>> {
        let (own_count, fact_commands) = (commands.len(), facts.commands());
        commands.extend(fact_commands.iter().map(|command| self.to_remote_command(command)));
        let mut results = self.connection.run_all(&commands)?;

        self.save_facts(facts, fact_commands.into_iter().zip(results.drain(own_count..).map(to_answer)).collect())?;
        Ok(results)
    }

    /// Like [`Self::run_with_facts`], for commands that wait for the network and need no privilege.
    pub(super) fn run_facts_concurrently(&mut self, facts: &FactSelection) -> io::Result<()> {
        let fact_commands = facts.commands();
        let commands = Vec::from_iter(fact_commands.iter().map(|command| self.to_remote_command(command)));
        let results = self.connection.run_concurrently(&commands)?;
        self.save_facts(facts, fact_commands.into_iter().zip(results.into_iter().map(to_answer)).collect())
    }

    fn save_facts(&mut self, facts: &FactSelection, answers: BTreeMap<FactCommand, Answer>) -> io::Result<()> {
        if answers.values().all(|answer| answer.status.is_none()) {
            return Ok(());
        }
        let earlier = self.bundle.files.remove(Path::new(HOST_FACTS_FILE)).as_ref().map(read_text);
        let text = merge(&facts.scope.to_text(&answers), &earlier.unwrap_or_default());
        self.bundle.append_text(HOST_FACTS_FILE, &text)
    }

    fn to_remote_command(&self, command: &FactCommand) -> RemoteCommand {
        let limits = self.options.limits;
        let sudo = match command.privilege {
            Privilege::Never => Sudo::Never,
            Privilege::IfDenied => Sudo::Optional,
            Privilege::Preferred => Sudo::Preferred,
        };
        let time_limit = match command.wait {
            Wait::Nothing => None,
            Wait::Lookup => Some(limits.lookup),
            Wait::Connection => Some(limits.greeting),
            Wait::DirectoryScan => Some(limits.directory_scan),
        };
        RemoteCommand { sudo, time_limit, filter: command.filter, ..RemoteCommand::new(&command.argv) }
    }

    /// Adds a second size of the data, which shows the rate of a state transfer.
    pub(super) fn measure_data_again(&mut self) -> io::Result<()> {
        let [size, time] = self.connection.run_each(self.size_commands())?;
        self.save_size(&size, &time).map(drop)
    }

    /// Returns the commands for the size of the data and for its time. If `du` is repeated with `sudo`, so is `date`.
    fn size_commands(&self) -> [RemoteCommand; 2] {
        let time_limit = Some(self.options.limits.directory_scan);
        let size = RemoteCommand { time_limit, ..self.fill(DATA_SIZE) };
        [size.with_sudo(Sudo::Optional), RemoteCommand::new(&["date", "+%s.%N"]).with_sudo(Sudo::Preferred)]
    }

    /// Saves the results of [`Self::size_commands`]. Returns false if `du` could not measure everything in time.
    fn save_size(&mut self, size: &RemoteOutput, time: &RemoteOutput) -> io::Result<bool> {
        // `du` fails if a file disappears while it runs, but its total is still right.
        if size.is_denied() || size.text.is_empty() {
            return Ok(false);
        }
        let [size_command, time_command] = self.size_commands();
        self.save_output(DISK_FILE, &time_command, time)?;
        self.save_output(DISK_FILE, &size_command, size)?;
        Ok(true)
    }

    fn save_metrics(&mut self, metrics: &[MetricCommand], answers: &[RemoteOutput]) -> io::Result<()> {
        for ((file_name, template), answer) in metrics.iter().zip(answers) {
            self.save_output(file_name, &self.fill(template), answer)?;
        }
        Ok(())
    }

    /// Appends the output of a command that has finished to a file, below the command.
    fn save_output(&mut self, file_name: &str, command: &RemoteCommand, answer: &RemoteOutput) -> io::Result<()> {
        if answer.status.is_none() {
            return Ok(());
        }
        // `mariadb-backup --version` prints to standard error.
        let output = if answer.is_success() && answer.text.is_empty() { &answer.message } else { &answer.text };
        self.bundle.append_text(file_name, &format!("$ {}\n{output}\n", command.argv.join(" ")))
    }

    /// Fills in the placeholders of a [`MetricCommand`]. The result runs without `sudo`.
    fn fill(&self, template: &str) -> RemoteCommand {
        let (node, datadir) = (&self.files.node, &self.files.datadir);
        let cgroup = if self.location == ShellLocation::Host {
            "/sys/fs/cgroup/system.slice/mariadb.service"
        } else {
            "/sys/fs/cgroup"
        };
        // Binary logs are often on a volume of their own. A relative path is within the data directory.
        let binlog = node.server.value("log_bin").map(Path::new).filter(|path| path.is_absolute());
        let binlog_dir = binlog.and_then(Path::parent).map(Path::to_string_lossy).unwrap_or_default();
        let fill = |word: String| {
            let word = word.replace("{cgroup}", cgroup).replace("{binlog_dir}", &binlog_dir);
            let word = word.replace("{parent}", &datadir.parent().unwrap_or(datadir).to_string_lossy());
            word.replace("{datadir}", &datadir.to_string_lossy())
        };
        let argv = Vec::from_iter(shlex::Shlex::new(template).map(fill).filter(|word| !word.is_empty()));
        RemoteCommand::new(&argv).with_sudo(Sudo::Never)
    }
}

/// Converts the result of a command for a fact. An output that may have been truncated proves nothing.
fn to_answer(output: RemoteOutput) -> Answer {
    let status = output.status.filter(|_| output.text.len() < MAX_SMALL_FILE_BYTES).map(i32::from);
    Answer { status, output: output.text, error: output.message }
}
