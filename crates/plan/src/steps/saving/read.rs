//! Reads saves, dumps and binary logs, so that a person can compare them and recover rows.

use super::{Saver, TABLES_PART, name_tests};
use crate::layout::FileSet;
use crate::script::Script;
use crate::shell::paths;
use crate::state::Node;
use crate::steps::Steps;
use crate::{Action, Command, Precondition, Step};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

impl Saver<'_> {
    /// Returns the commands that open a client on a copy of the save.
    pub(crate) fn read_saved_data(&self) -> Vec<Command> {
        let (shell, copy) = (&self.shell, self.copy_path("saved", "read"));
        let mut parts = vec![self.copy_path("saved", "data")];
        let encrypted_logs = self.encrypted_binary_logs().filter(|_| shell.supports(Operation::IndexBinaryLogs));
        let is_needed = |set: &FileSet| set.kind.belongs_to_engine() || Some(set) == encrypted_logs;
        parts.extend(self.separate_files().into_iter().filter(|(set, _)| is_needed(set)).map(|(_, part)| part));
        parts.extend(self.handles_outside_tables().then(|| self.copy_path("saved", TABLES_PART)));

        let mut lines = Vec::new();
        if shell.is_host() {
            let values = paths([("save", &self.target.path("saved")), ("target_directory", &self.target.directory)]);
            lines.push(Command::complete("# Continue only if the next command prints 'enough'."));
            lines.extend(shell.commands_with(Operation::CheckSpace, "{save}", values));
        }

        let mut copying = Script::new(shell);
        copying.run(Operation::CreateReader, paths([("copy", &copy)]));
        for part in parts {
            copying.run(Operation::CopyToReader, paths([("part", &part), ("copy", &copy)]));
        }
        lines.extend(copying.command());

        if let Some(logs) = encrypted_logs {
            let values = binary_log_values(logs, "copy", &copy);
            lines.extend(shell.commands_with(Operation::IndexBinaryLogs, "", values.clone()));
            lines.extend(self.start_on_copy(&copy, " --log-bin=copy-bin --log-bin-index=copy.index"));

            lines.push(Command::complete(
                "# This shows the changes in the saved binary logs, which only a server can decrypt.",
            ));
            let read =
                shell.commands_with(Operation::ReadBinaryLogsOfServer, " --no-defaults -S {copy}/copy.sock", values);
            lines.extend(read.into_iter().map(|read| read.between("", " | less")));
        } else {
            lines.extend(self.start_on_copy(&copy, ""));
        }
        lines.extend(shell.commands_with(Operation::QueryCopy, "", paths([("copy", &copy)])));
        lines
    }

    /// Returns the part of the save that has the binary logs.
    pub(crate) fn saved_binary_logs(&self) -> String {
        let logs = self.layout().binary_logs.first();
        let part = self.separate_files().into_iter().find(|(set, _)| Some(*set) == logs);
        part.map_or_else(|| self.copy_path("saved", "data"), |(_, part)| part)
    }

    /// Returns the binary logs, if they also have the transactions of the other members and the platform can read them.
    fn complete_binary_logs(&self) -> Option<&FileSet> {
        let is_readable = self.shell.host.logs_write_sets && self.shell.supports(Operation::ReadBinaryLogs);
        let is_decrypted = self.encrypted_binary_logs().is_none() || self.node.is_serving();
        self.layout().binary_logs.first().filter(|_| is_readable && is_decrypted)
    }

    /// Returns the binary logs, if `mariadb-binlog` cannot read their files.
    pub(super) fn encrypted_binary_logs(&self) -> Option<&FileSet> {
        self.layout().binary_logs.first().filter(|_| self.layout().has_encrypted_binary_logs)
    }

    /// Returns the step that copies the key files out of the data directory of an encrypted node, where an SST deletes them.
    pub(super) fn copy_keys(&self) -> Option<Step> {
        let layout = self.layout();
        if !layout.is_encrypted || layout.key_entries.is_empty() || !self.shell.supports(Operation::CreateSave) {
            return None;
        }

        let (mut script, save) = (Script::new(&self.shell), self.target.path("keys"));
        let mut values = paths([("directory", &self.target.datadir), ("save", &save)]);
        script.run(Operation::CreateSave, values.clone());
        let tests = name_tests(&layout.key_entries, &mut values);
        script.run_with(Operation::CopyEntries, &tests, values);

        let text = format!("Copy the keys from the data directory to {save}, because an SST can delete them.");
        Some(Step { risk: Risk::Low, ..self.step(Rejoin, Action::Protect, text).then_script(script) })
    }

    /// Returns the pipeline that prints the binary logs `set` in `directory`, from the time at which the nodes parted if
    /// that is known.
    fn read_binary_logs(&self, set: &FileSet, directory: &str, steps: Steps<'_>) -> Command {
        let since = steps.state.parted_at.map(|at| at.format(" --start-datetime='%Y-%m-%d %H:%M:%S'").to_string());
        let operation = if self.encrypted_binary_logs().is_some() {
            Operation::ReadBinaryLogsOfServer
        } else {
            Operation::ReadBinaryLogs
        };
        let values = binary_log_values(set, "directory", directory);
        self.shell.commands_with(operation, &since.unwrap_or_default(), values).pop().unwrap_or_default()
    }
}

impl Steps<'_> {
    /// Returns whether a plan can read every transaction of the node from its binary logs.
    pub(crate) fn has_binary_logs(self, node: &Node) -> bool {
        self.saver(node).complete_binary_logs().is_some()
    }

    /// Shows how the dumps of [`Self::dump_for_comparison`] differ. Returns `None` for fewer than two nodes.
    pub(crate) fn compare_dumps(self, nodes: &[Node]) -> Option<Step> {
        let base_name = |node| self.saver(node).dump_file().rsplit('/').next().map(str::to_owned);
        let files = Vec::from_iter(nodes.iter().filter_map(base_name));
        let (first, others) = files.split_first().filter(|(_, others)| !others.is_empty())?;
        let text = "Compare the dumps. Copy them into one directory first. Lines with < or > are rows that only one side \
                    has. Ignore the mysql.wsrep_* tables, which always differ.";
        let commands = others
            .iter()
            .map(|other| Command::fill("diff {first} {other}", &paths([("first", first), ("other", other)])));
        let outcome =
            "If a dump is missing or too large for diff, decide by the positions and by where the clients wrote.";
        Some(Step::new(Rejoin, Action::Compare, text).running(commands, Risk::None).or_else(outcome, Vec::new()))
    }

    /// Shows from its binary logs what one side of a choice has written. This reads no table and writes no file.
    pub(crate) fn compare_binary_logs(self, node: &Node) -> Option<Step> {
        let saver = self.saver(node);
        let logs = saver.complete_binary_logs()?;
        let read = saver.read_binary_logs(logs, &logs.directory, self);
        let (text, filter) = match self.state.parted_at {
            Some(_) => (
                "Count the rows that this side has changed since the nodes parted. The binary log shows them for each \
                 table. To see the rows themselves, replace everything from grep onward with less.",
                "grep -aE '^### (INSERT|UPDATE|DELETE)' | sort | uniq -c",
            ),
            None => (
                "Show the last changes on this side. They are in its binary log.",
                "grep -aE '^###|Xid =' | tail -n 100",
            ),
        };
        let step = saver
            .step(Rejoin, Action::Compare, text.to_owned())
            .running([read.between("", &format!(" | {filter}"))], Risk::None);
        Some(step.or_else("If it fails, decide by the positions and by where the clients wrote.", Vec::new()))
    }

    /// Compares the rows of running sides in place. Returns `None` unless there are two or more.
    pub(crate) fn compare_rows(self, nodes: &[Node]) -> Option<Step> {
        let hosts = self.collect_arguments().filter(|_| nodes.iter().filter(|node| node.is_serving()).count() > 1)?;
        let text =
            "Compare the rows of each database. The data is too large for dumps, and this command writes no file.";
        // On a host, root logs in only through the socket. A container has its password in the environment.
        let login = if self.platform().is_host() { " --defaults-file {account_file}" } else { "" };
        let compare = Command::fill(&format!("galera-rca compare{login} --rows {{database}}"), &CommandValues::new());
        let command = Command::joined(&[compare, hosts], " ");
        let step = Step::new(Rejoin, Action::Compare, text).running([command], Risk::None);
        Some(step.or_else("If it cannot log in, decide by the positions and by where the clients wrote.", Vec::new()))
    }

    /// Asks for the rows that only the saved data of `node` has. `has_dump` says whether the plan has dumped it.
    pub(crate) fn merge(self, node: &Node, has_dump: bool) -> Step {
        let saver = self.saver(node);
        let mut text =
            "Recover the rows that only this node had. If the cluster is missing rows that you need, insert \
                        them on one node."
                .to_owned();
        let (mut commands, mut reading) = (Vec::new(), String::new());
        if has_dump {
            let dump = saver.dump_file();
            text += &format!(
                " {dump} has one INSERT statement for each row of the dumped tables. The save has all tables."
            );
        } else if let Some(logs) = saver.complete_binary_logs().filter(|_| saver.encrypted_binary_logs().is_none()) {
            commands.push(saver.read_binary_logs(logs, &saver.saved_binary_logs(), self).between("", " | less"));
            reading.push_str(" The first command shows its changes, from the saved binary logs.");
        }
        reading.push_str(if commands.is_empty() { " These commands" } else { " The others" });
        reading.push_str(" open a client on a copy of the save, and leave the save unchanged.");
        if node.lacks_state_file || node.was_emptied_by_sst {
            text.push_str(" If an earlier plan has cleared this node, the rows are in the save of that plan.");
        }

        commands.extend(saver.read_saved_data());
        let step = Step { example: Command::joined(&commands, "\n"), ..saver.step(Rejoin, Action::Merge, text) };
        step.explained(&reading).running(None, Risk::Low).requiring(Precondition::PrimaryComponent)
    }

    /// Shows how to read the tables that only the save of `node` has.
    pub(in crate::steps) fn read_missing_tables(self, node: &Node) -> Step {
        let saver = self.saver(node);
        let step = saver.step(Verify, Action::Merge, "Open a client on a copy of the save.".to_owned());
        Step { example: Command::joined(&saver.read_saved_data(), "\n"), ..step }.running(None, Risk::Low)
    }
}

/// Returns the pattern for the files of the binary logs `set`, and the path of the `directory` under its `name`.
fn binary_log_values(set: &FileSet, name: &str, directory: &str) -> CommandValues {
    let mut values = paths([(name, directory)]);
    // Since 11.4, each binary log has an .idx file next to it.
    values.extend(set.patterns.first().map(|logs| ("pattern".to_owned(), (format!("{logs}[0-9]"), CaptureType::Text))));
    values
}
