//! Reads saves, dumps and binary logs, so that a person can compare them and recover rows.

use super::{Saver, TABLES_PART, name_tests};
use crate::layout::FileSet;
use crate::script::Script;
use crate::shell::paths;
use crate::state::Node;
use crate::steps::Steps;
use crate::{Action, Command, Step};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

impl Saver<'_> {
    /// Returns the commands that open a client on a copy of the save, and stop its server when the client ends.
    pub(crate) fn read_saved_data(&self) -> Vec<Command> {
        let mut lines = Vec::new();
        if let Some(check) = self.check_space_to_read() {
            lines.extend([Command::complete("# Continue only if the next command prints 'enough'."), check]);
        }
        lines.extend(self.copy_to_reader());
        lines.extend(self.start_reader(""));
        lines.extend(self.query_reader());
        lines.extend(self.shell.commands_with(
            Operation::StopCopy,
            "",
            paths([("copy", &self.copy_path("saved", "read"))]),
        ));
        lines
    }

    /// Returns the command that prints `enough` if a copy of the save fits next to it. Only a host makes its copy there.
    pub(super) fn check_space_to_read(&self) -> Option<Command> {
        let values = paths([("save", &self.target.path("saved")), ("target_directory", &self.target.directory)]);
        self.shell.commands_with(Operation::CheckSpace, "{save}", values).pop().filter(|_| self.shell.is_host())
    }

    /// Returns the command that copies the save to where a server can read it.
    pub(super) fn copy_to_reader(&self) -> Option<Command> {
        let copy = self.copy_path("saved", "read");
        let mut parts = vec![self.copy_path("saved", "data")];
        let is_needed = |set: &FileSet| set.kind.belongs_to_engine() || Some(set) == self.logs_for_reader();
        parts.extend(self.separate_files().into_iter().filter(|(set, _)| is_needed(set)).map(|(_, part)| part));
        parts.extend(self.handles_outside_tables().then(|| self.copy_path("saved", TABLES_PART)));

        let mut copying = Script::new(&self.shell);
        copying.run(Operation::CreateReader, paths([("copy", &copy)]));
        for part in parts {
            copying.run(Operation::CopyToReader, paths([("part", &part), ("copy", &copy)]));
        }
        copying.command()
    }

    /// Returns the commands that start a server on the copy of the save. `further_options` is empty or begins with a space.
    pub(super) fn start_reader(&self, further_options: &str) -> Vec<Command> {
        let copy = self.copy_path("saved", "read");
        let Some(logs) = self.logs_for_reader() else { return self.start_on_copy(&copy, further_options) };
        let index = self.shell.commands_with(Operation::IndexBinaryLogs, "", binary_log_values(logs, "copy", &copy));
        [index, self.start_on_copy(&copy, &format!(" --log-bin=copy-bin --log-bin-index=copy.index{further_options}"))]
            .concat()
    }

    /// Returns the commands that show the binary logs that the server on the copy decrypts, and that open a client on it.
    fn query_reader(&self) -> Vec<Command> {
        let (shell, copy) = (&self.shell, self.copy_path("saved", "read"));
        let mut lines = Vec::new();
        if let Some(logs) = self.logs_for_reader() {
            lines.push(Command::complete(
                "# This shows the changes in the saved binary logs, which only a server can decrypt.",
            ));
            let values = binary_log_values(logs, "copy", &copy);
            let read =
                shell.commands_with(Operation::ReadBinaryLogsOfServer, " --no-defaults -S {copy}/copy.sock", values);
            lines.extend(read.into_iter().map(|read| read.between("", " | less")));
        }
        lines.extend(shell.commands_with(Operation::QueryCopy, "", paths([("copy", &copy)])));
        lines
    }

    /// Returns the commands of [`Self::query_reader`], after the one that shows the saved binary logs if they are plaintext.
    pub(super) fn inspect_reader(&self, steps: Steps<'_>) -> Vec<Command> {
        let logs = self.complete_binary_logs().filter(|_| self.encrypted_binary_logs().is_none());
        let read =
            logs.map(|logs| self.read_binary_logs(logs, &self.saved_binary_logs(), steps).between("", " | less"));
        read.into_iter().chain(self.query_reader()).collect()
    }

    /// Returns the binary logs, if the server on a copy must decrypt them.
    fn logs_for_reader(&self) -> Option<&FileSet> {
        self.encrypted_binary_logs().filter(|_| self.shell.supports(Operation::IndexBinaryLogs))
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
