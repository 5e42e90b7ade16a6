//! Empties the data directory of a stopped node, by moving or deleting its own files.

use super::{Saver, TABLES_PART, list_arguments, name_tests, run_on_files};
use crate::layout::{FileKind, FileSet};
use crate::script::Script;
use crate::shell::paths;
use crate::{Action, Precondition, Step};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;

impl Saver<'_> {
    /// Appends the guards that fail if a server uses the data.
    fn require_unused_data(&self, script: &mut Script<'_>) {
        script.require_stopped();
        script.require(Operation::RequireUnused, self.data_values("saved"), "no server may use the data");
    }

    /// Appends the commands that move the files outside the data directory into the save, on a host. They precede those for
    /// the data directory, so that it is empty only if the save is complete.
    fn move_separate_files(&self, script: &mut Script<'_>) {
        if !self.shell.supports(Operation::MoveFiles) {
            return;
        }
        script.explain(&self.describe_separate_files("The command also moves these into the save:"));

        for (set, copy) in self.separate_files() {
            run_on_files(script, Operation::MoveFiles, set, &copy);
        }
        if self.handles_outside_tables() {
            let values = paths([("directory", &self.target.datadir), ("copy", &self.copy_path("saved", TABLES_PART))]);
            script.run_with(Operation::TransferOutsideTables, "mv -b", values);
        }
        self.rename_outside_tables(script, "");
    }

    /// Appends the command that renames the stray files, and those that the template `own_files` stands for.
    fn rename_outside_tables(&self, script: &mut Script<'_>, own_files: &str) {
        let mut values = CommandValues::from([("suffix".to_owned(), (self.target.suffix(), CaptureType::Word))]);
        let files = list_arguments("stray", &self.stray_files, &mut values) + own_files;
        if files.is_empty() || !self.shell.supports(Operation::RenameOutsideTables) {
            return;
        }

        script.explain(
            "An SST cannot replace the old file of a table with a DATA DIRECTORY, so any that is left is renamed.",
        );
        script.run_with(Operation::RenameOutsideTables, files.trim_start(), values);
    }

    /// Deletes the contents of the data directory if the copy still matches it.
    pub(super) fn delete_saved_data(&self) -> Step {
        let mut script = Script::new(&self.shell);
        for (noun, values) in self.comparisons() {
            script.require(Operation::VerifyDirectory, values, &format!("the copy of the {noun} must be identical"));
        }

        // A comparison can take hours, so the test for a server comes after it.
        self.require_unused_data(&mut script);
        self.move_separate_files(&mut script);
        // The SST deletes the binary logs together with their index, which may be elsewhere. A start fails if the index
        // lists a file that is gone.
        for (set, _) in self.archived_files().into_iter().filter(|(set, _)| set.kind != FileKind::BinaryLog) {
            run_on_files(&mut script, Operation::DeleteFiles, set, "");
        }
        self.empty_directory(&mut script, &[]);

        let text = format!(
            "Delete the data, {}. The command refuses if a server uses the data or the copy differs.",
            self.replacement.purpose()
        );
        self.until_cleared(self.deletion(text, script))
    }

    /// Returns the step for a `script` that deletes the data.
    fn deletion(&self, text: String, script: Script<'_>) -> Step {
        let step = self.step(Rejoin, Action::MoveDataAside, text).then_script(script);
        Step { risk: Risk::DataLoss, ..step }.requiring(Precondition::DataExpendable)
    }

    /// Requires that the data directory is empty and that the save exists. A command that has failed midway can leave
    /// only one of them true.
    fn until_cleared(&self, step: Step) -> Step {
        let mut values = self.data_values("saved");
        let exceptions = exceptions(&self.layout().kept_entries(), &mut values);
        step.printing(&self.shell, Operation::VerifyCleared, &exceptions, values, "cleared")
    }

    /// Deletes data that is not worth a copy. `reason` is a sentence that says why, and `proof` is the guard that
    /// tests that it still holds, with its condition.
    pub(super) fn delete_unsaved_data(&self, reason: &str, proof: Option<(Operation, &str)>) -> Step {
        let (mut script, values) = (Script::new(&self.shell), self.deletion_values());
        for (guard, condition) in self.deletion_guards(proof) {
            script.require(guard, values.clone(), condition);
        }
        self.require_unused_data(&mut script);

        let own_files = self.capture_outside_tables(&mut script);
        let kept_logs = self.keep_binary_logs(&mut script);
        self.rename_outside_tables(&mut script, &own_files);
        for set in self.layout().separate_files.iter().filter(|set| set.kind != FileKind::BinaryLog) {
            run_on_files(&mut script, Operation::DeleteFiles, set, "");
        }

        self.empty_directory(&mut script, &kept_logs);
        script.run(Operation::RecordDeletion, values);
        if let Some(files) = self.layout().foreign_files.as_ref().filter(|files| !files.is_empty()) {
            let names = format_name_list(files);
            script.explain(&format!("It also deletes files that are not the server's, so move those first: {names}."));
        }

        let text =
            format!("Delete the data, to force an SST. {reason} The command works only once, and only for this node.");
        self.deletion(text, script).outlined("Clear the data of {nodes} for an SST.")
    }

    /// Returns the values that identify a deletion: the file that records it, and the host on which it must run.
    fn deletion_values(&self) -> CommandValues {
        let login = self.shell.host.platform.ssh_login.as_deref();
        let host_name = login.and_then(|login| login.rsplit('@').next()).unwrap_or(self.node.id.name());

        let mut values = paths([("marker", &self.target.path("deleted"))]);
        values.insert("host_name".to_owned(), (host_name.to_owned(), CaptureType::Node));
        values
    }

    /// Returns the guards of [`Self::delete_unsaved_data`] in their order, each with its condition.
    fn deletion_guards<'c>(&self, proof: Option<(Operation, &'c str)>) -> Vec<(Operation, &'c str)> {
        let mut guards = Vec::new();
        // Elsewhere, the name of the container or pod identifies the node.
        if self.shell.is_host() || self.shell.host.platform.is_remote {
            guards.push((Operation::RequireHost, "this must be the host that the step names"));
        }
        guards.push((Operation::RequireFirstDeletion, "this step must not have been done before"));
        guards.extend(proof);
        guards
    }

    /// Appends the commands that protect the binary logs of data that is not saved. Also returns the patterns for those
    /// that stay in the data directory.
    fn keep_binary_logs(&self, script: &mut Script<'_>) -> Vec<String> {
        let sets = &self.layout().binary_logs;
        let Some(logs) = sets.first() else { return Vec::new() };
        if self.shell.supports(Operation::MoveFiles) {
            self.move_binary_logs(script, logs);
            return Vec::new();
        }

        // A start fails if the index lists a file that is gone, so the SST must delete them together.
        self.archive_binary_logs(script, logs);
        sets.iter().flat_map(|set| set.patterns.clone()).collect()
    }

    /// Appends the line that finds the binary logs `logs`, and the guard that fails unless the target has room for them.
    fn require_room_for(&self, script: &mut Script<'_>, logs: &FileSet) {
        let mut values = paths([("target_directory", &self.target.directory), ("directory", &logs.directory)]);
        let tests = name_tests(&logs.patterns, &mut values);
        let files = script.capture("files", Operation::FindFiles, &tests, values.clone());

        // Without any file, `du` would measure the current directory.
        let condition = "there must be room for the binary logs";
        script.require_with(Operation::CheckSpace, &format!("/dev/null{files}"), values, condition);
    }

    /// Appends the commands that move the binary logs within their own directory, unless an SST empties that.
    fn move_binary_logs(&self, script: &mut Script<'_>, logs: &FileSet) {
        let mut place = format!("{}/{}", logs.directory, self.target.suffix());
        if self.layout().is_emptied_by_sst(&logs.directory) {
            place = self.target.path("binlog");
            self.require_room_for(script, logs);
        }

        script.explain(&format!("It moves the binary logs to {place}."));
        script.run(Operation::CreateSave, paths([("directory", &self.target.datadir), ("save", &place)]));
        for set in &self.layout().binary_logs {
            run_on_files(script, Operation::MoveFiles, set, &place);
        }
    }

    /// Appends the commands that copy the binary logs out of a container, because an SST deletes them wherever they are.
    fn archive_binary_logs(&self, script: &mut Script<'_>, logs: &FileSet) {
        let archive = self.copy_path("saved", FileKind::BinaryLog.label());
        self.require_room_for(script, logs);
        script.explain(&format!("It first copies the binary logs to {archive}, because the SST deletes them."));
        if logs.directory == self.target.datadir {
            script.run(Operation::ArchiveFiles, paths([("copy", &archive)]));
            return;
        }

        // Another directory may be on no volume, and only these operations reach such a directory.
        let values = paths([("directory", &logs.directory), ("copy", &archive)]);
        script.run(Operation::CopyDirectory, values.clone());
        script.run(Operation::VerifyDirectory, values);
    }

    /// Appends the deletion of the contents of the data directory, apart from the entries that must stay and those that
    /// match the patterns `also_kept`.
    fn empty_directory(&self, script: &mut Script<'_>, also_kept: &[String]) {
        let (layout, mut values) = (self.layout(), self.data_values("saved"));
        let exceptions = exceptions(&[&layout.kept_entries()[..], also_kept].concat(), &mut values);
        script.run_with(Operation::EmptyDirectory, &exceptions, values);

        if !layout.key_entries.is_empty() {
            script.explain(
                "The key files stay, because the server needs them. Keep a copy elsewhere: an SST with mariabackup deletes \
                 them unless cpat in the [sst] group matches them.",
            );
        }
        if !layout.links.is_empty() {
            script.explain(&format!(
                "It removes the symbolic links ({}), and leaves their targets. An SST with mariabackup puts that data into \
                 the data directory itself.",
                format_name_list(&layout.links)
            ));
        }

        // With its old state file, the server would claim the position of the data that it no longer has.
        if layout.datadir.is_none() && layout.state_dir.is_some() {
            script.run(Operation::RemoveStateFile, CommandValues::new());
        }
    }

    /// Renames the contents of the data directory, which takes no time at any size.
    pub(super) fn rename(&self) -> Step {
        let (mut script, values) = (Script::new(&self.shell), self.data_values("saved"));
        self.require_unused_data(&mut script);
        // A link in the save would lead to files that an SST with rsync can overwrite.
        script.require(Operation::RequireNoLinks, values.clone(), "the data must have no symbolic link");

        script.run(Operation::CreateSave, values.clone());
        self.move_separate_files(&mut script);
        script.run(Operation::MoveDirectory, values);

        let text = format!(
            "Move the data to {}, {}.{}",
            self.target.path("saved"),
            self.replacement.purpose(),
            self.describe_save()
        );
        let step = self.step(Rejoin, Action::MoveDataAside, text).then_script(script);
        Step { risk: Risk::DataLoss, ..self.until_cleared(step) }.requiring(Precondition::NodeStopped)
    }
}

/// Returns the template of the tests of `find` that exclude `patterns`, each after a space, and adds those to `values`.
fn exceptions(patterns: &[String], values: &mut CommandValues) -> String {
    let mut template = String::new();
    for (index, pattern) in patterns.iter().enumerate() {
        values.insert(format!("kept_{index}"), (pattern.clone(), CaptureType::Text));
        template += &format!(" ! -name {{kept_{index}}}");
    }
    template
}
