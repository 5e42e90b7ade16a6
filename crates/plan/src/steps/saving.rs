//! Builds the steps that save, clear, read and compare the data of a node, all from its [`DataLayout`].
//!
//! Each copy or dump follows a check of the free space, has a name of its own, and can be read only by its owner. Outside
//! the data directory, only the node's own files are moved, and never their directory.

use std::collections::BTreeSet;
use std::path::Path;

use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin, Verify};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;

use super::{Steps, describe_divergence, role_of};
use crate::host::usable_directory;
use crate::layout::{DataLayout, FileKind, FileSet};
use crate::script::Script;
use crate::shell::{DumpScope, Shell, paths};
use crate::sizes::SaveTarget;
use crate::state::Node;
use crate::{Action, Command, NodeRole, Outline, Precondition, Step, Subject};

/// What to do if the copy of data that an SST would replace cannot be made or verified.
const KEEP_ORIGINAL: &str = "If this fails, delete nothing from the original and do not start the server.";

/// What to do if the data cannot be cleared. The save may then have the only copy of the files that were moved.
const KEEP_STOPPED: &str = "If this fails, do not start the server, and delete nothing from the save.";

/// What to do if one side of a choice cannot be dumped.
const DECIDE_WITHOUT_DUMP: &str = "Do not continue, and compare nothing. Decide by the positions and by where the clients \
                                   wrote, and add `--keep NODE` to the next command. Or remove the cause first.";

/// The part of a save that has the files of the tables with a `DATA DIRECTORY`, as `SCHEMA/TABLE.ibd`.
const TABLES_PART: &str = "tables";

/// The commands and the paths for saving the data of one node.
pub(crate) struct Saver<'a> {
    node: &'a Node,
    pub shell: Shell,
    target: SaveTarget,
    /// The files that the `.isl` files of any node name, and that those of this node are not known to name. An earlier
    /// SST can have left them, and the next one fails without an error if they exist.
    stray_files: Vec<String>,
    replacement: Replacement,
    /// The data to keep has been chosen, for which an earlier plan may have dumped this node.
    follows_choice: bool,
}

/// What takes the place of the data that is cleared.
#[derive(Clone, Copy)]
enum Replacement {
    Sst,
    Backup,
}

impl Replacement {
    fn noun(self) -> &'static str {
        match self {
            Self::Sst => "the SST",
            Self::Backup => "the restored data",
        }
    }

    /// Returns why the data is cleared, as the end of a sentence.
    fn purpose(self) -> &'static str {
        match self {
            Self::Sst => "to force an SST",
            Self::Backup => "so that the restored data can replace it",
        }
    }
}

impl Saver<'_> {
    pub(crate) fn layout(&self) -> &DataLayout {
        &self.shell.host.layout
    }

    /// Returns whether the commands include the files of the tables with a `DATA DIRECTORY`.
    fn handles_outside_tables(&self) -> bool {
        self.layout().may_have_outside_tables() && self.shell.supports(Operation::TransferOutsideTables)
    }

    fn step(&self, stage: RunbookStage, action: Action, text: String) -> Step {
        let is_member = self.node.unique.is_none() && self.node.condition.is_member();
        let role = if is_member && stage == Isolate { NodeRole::Member } else { role_of(self.node) };
        Step::new(stage, action, text).on_node(role, self.node)
    }

    /// Returns the path of the copy of one part of the data: a directory on a host, and otherwise an archive.
    fn copy_path(&self, label: &str, part: &str) -> String {
        let save = self.target.path(label);
        if self.shell.supports(Operation::CreateSave) { format!("{save}/{part}") } else { format!("{save}-{part}.tar") }
    }

    /// Returns the values for an operation on the data directory.
    pub(super) fn data_values(&self, label: &str) -> CommandValues {
        let (save, copy) = (self.target.path(label), self.copy_path(label, "data"));
        paths([("directory", &self.target.datadir), ("save", &save), ("copy", &copy)])
    }

    /// Returns each set of files that is not at the top of the data directory, with the path of its part of the save.
    fn separate_files(&self) -> Vec<(&FileSet, String)> {
        let (all, mut sets) = (&self.layout().separate_files, Vec::new());
        for (index, set) in all.iter().enumerate() {
            let is_repeated = all[..index].iter().any(|earlier| earlier.kind == set.kind);
            let number = if is_repeated { (index + 1).to_string() } else { String::new() };
            sets.push((set, self.copy_path("saved", &format!("{}{number}", set.kind.label()))));
        }
        sets
    }

    /// Returns the sets of which the whole directory is archived, because the platform cannot move single files.
    fn archived_files(&self) -> Vec<(&FileSet, String)> {
        if self.shell.supports(Operation::MoveFiles) { Vec::new() } else { self.separate_files() }
    }

    /// Appends the line that finds the files of the tables with a `DATA DIRECTORY`, if the commands include those. Returns
    /// the template of their paths; see [`Script::capture`].
    fn capture_outside_tables(&self, script: &mut Script<'_>) -> String {
        if !self.handles_outside_tables() {
            return String::new();
        }
        script.capture("tables", Operation::ListOutsideTables, "", paths([("directory", &self.target.datadir)]))
    }

    /// Returns the step of [`Steps::check_layout`] without its branch for a failure.
    pub(crate) fn check_layout(&self, stage: RunbookStage) -> Option<Step> {
        let (operation, text) = if !self.layout().is_known {
            let text =
                "Check that all data is in the data directory. The evidence does not have the options of this node.";
            (Operation::CheckLayout, text)
        } else if self.shell.supports(Operation::CheckOutsideTables) {
            (Operation::CheckOutsideTables, "Check that no table has a DATA DIRECTORY.")
        } else {
            return None;
        };

        let step = self.step(stage, Action::Inspect, text.to_owned()).about(Subject::Layout);
        Some(step.printing(&self.shell, operation, "", self.data_values("saved"), "complete"))
    }

    /// Checks that the target has room for `copies` times the data. `text` is the first sentence.
    fn check_space(&self, stage: RunbookStage, operation: Operation, text: &str, copies: usize) -> Step {
        let mut values = paths([("target_directory", &self.target.directory), ("directory", &self.target.datadir)]);
        let mut directories = vec![&self.target.datadir];
        for set in &self.layout().separate_files {
            // Neither a dump nor the copy from which one is made has the binary logs.
            let is_saved = set.kind.belongs_to_engine() || stage != Isolate;
            directories.extend((is_saved && !directories.contains(&&set.directory)).then_some(&set.directory));
        }

        let mut script = Script::new(&self.shell);
        let others = list_arguments("other", &directories[1..], &mut values);
        let data = format!("{{directory}}{others}{}", self.capture_outside_tables(&mut script));
        // `du` counts a file once, however often it is named, unless it is told otherwise.
        let arguments = if copies > 1 { format!("-l{}", format!(" {data}").repeat(copies)) } else { data };
        script.run_with(operation, &arguments, values);

        let step = self.step(stage, Action::Inspect, format!("{text}{}", self.target.describe_sizes()));
        let step = Step { needs_open_volume: script.needs_open_volume, ..step };
        step.until_printed(script.command().unwrap_or_default(), "enough")
    }

    /// Checks that there is room for both the save and the data that replaces it.
    fn check_space_for_save(&self) -> Step {
        let mut text = match self.target.can_rename {
            true => format!("Check that {} will fit next to the old data.", self.replacement.noun()),
            false => format!("Check that {} has room for a copy of the data.", self.target.place()),
        };
        if self.target.is_on_own_volume {
            text.push_str(
                " The data directory is a volume of its own, which the SST empties, so the copy cannot stay there.",
            );
        }
        self.check_space(Rejoin, Operation::CheckSpace, &text, 1)
    }

    /// Returns the sentences that say what a save has beyond the databases, and how long to keep it.
    fn describe_save(&self) -> String {
        let mut text = String::new();
        if let Some(files) = self.layout().foreign_files.as_ref().filter(|files| !files.is_empty()) {
            text = format!(
                " It includes files that are not the server's, and that an SST deletes: {}.",
                format_name_list(files)
            );
        }
        match self.node.unique {
            Some(_) => format!(
                "{text} Keep the save. The node may have rows that no other node has: {}.",
                describe_divergence(self.node)
            ),
            None => format!("{text} Keep the save until you have a new backup of the cluster."),
        }
    }

    /// Returns a sentence after a space that names the files which are not in the data directory, or nothing.
    fn describe_separate_files(&self, lead_in: &str) -> String {
        let mut nouns =
            Vec::from_iter(self.layout().separate_files.iter().map(|set| format!("the {}", set.kind.noun())));
        nouns.dedup();
        if self.handles_outside_tables() {
            let names = Vec::from_iter(self.layout().outside_tables.iter().flatten());
            nouns.push(match names.is_empty() {
                true => "any tables with a DATA DIRECTORY".to_owned(),
                false => format!("the files that DATA DIRECTORY names for {}", format_name_list(&names)),
            });
        }
        if nouns.is_empty() { String::new() } else { format!(" {lead_in} {}.", nouns.join(", ")) }
    }

    /// Copies the data directory, and for a container also the other directories.
    fn copy(&self) -> Step {
        let (shell, data) = (&self.shell, self.data_values("saved"));
        let mut text = match shell.is_host() {
            true => format!("Copy the data to {}.", self.target.path("saved")),
            false => {
                let others = self.describe_separate_files("Further archives have");
                format!("Copy the data to {}.{others}", self.copy_path("saved", "data"))
            }
        };
        text += &self.describe_save();

        let mut script = Script::new(shell);
        script.run(Operation::CreateSave, data.clone());
        script.run(Operation::CopyDirectory, data);
        for (set, copy) in self.archived_files() {
            script.run(Operation::CopyDirectory, paths([("directory", &set.directory), ("copy", &copy)]));
        }
        Step { risk: Risk::Low, ..self.step(Rejoin, Action::CopyData, text).then_script(script) }
    }

    /// Returns the name of each part of the copy, and the values with which it is compared with the original.
    fn comparisons(&self) -> Vec<(&'static str, CommandValues)> {
        let mut parts = vec![("data directory", self.data_values("saved"))];
        for (set, copy) in self.archived_files() {
            parts.push((set.kind.noun(), paths([("directory", &set.directory), ("copy", &copy)])));
        }
        parts
    }

    /// Returns one step for each part of the copy, which compares that part with the original.
    fn verify(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (noun, values) in self.comparisons() {
            let step = self.step(Rejoin, Action::VerifyCopy, format!("Verify the copy of the {noun}."));
            steps.push(step.printing(&self.shell, Operation::VerifyDirectory, "", values, VERIFIED));
        }
        steps
    }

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
    fn delete_saved_data(&self) -> Step {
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
    fn delete_unsaved_data(&self, reason: &str, proof: Option<(Operation, &str)>) -> Step {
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
    fn rename(&self) -> Step {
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

    /// Lists the directories that an SST empties and that no step has saved, or returns `None` if there is none.
    fn list_unsaved_directories(&self, includes_datadir: bool) -> Option<Step> {
        let mut directories = Vec::from_iter(self.layout().engine_directories());
        directories.extend(self.layout().datadir.as_deref().filter(|_| includes_datadir));
        if directories.is_empty() || !self.shell.supports(Operation::ListDirectories) {
            return None;
        }

        let mut values = CommandValues::new();
        let arguments = list_arguments("listed", &directories, &mut values);
        let text =
            "Look for files that are not the server's, such as dumps, and move them elsewhere. An SST deletes them.";
        let commands = self.shell.commands_with(Operation::ListDirectories, arguments.trim_start(), values);
        let step = self.step(Rejoin, Action::Inspect, text.to_owned()).running(commands, Risk::None);
        Some(step.about(Subject::ForeignFiles))
    }

    /// Returns the file into which the node is dumped.
    fn dump_file(&self) -> String {
        // Clients may have written since the dump that preceded a choice, so that one must not be taken for this one.
        let stem = if self.follows_choice { "last-dump" } else { "dump" };
        let name = self.shell.unique_file_name(stem);
        // Dumps are copied to one host, so the node's name must be part of each.
        let is_named = !self.target.path("").starts_with(&format!("{}.", self.target.datadir));
        match self.node.condition.accepts_connections() {
            true => format!("{}.sql", self.target.path(if is_named { stem } else { &name })),
            false => format!("{}/{name}.sql", self.target.path("copy")),
        }
    }

    /// Copies the files that a temporary server needs into one directory, for [`Self::dump_copy`].
    fn copy_for_dump(&self) -> Step {
        let (mut script, values) = (Script::new(&self.shell), self.data_values("copy"));
        script.run(Operation::CreateSave, values.clone());
        script.run(Operation::CopyDirectory, values.clone());

        // A server without option files looks for all of these in its data directory.
        let data = self.copy_path("copy", "data");
        for set in self.layout().separate_files.iter().filter(|set| set.kind.belongs_to_engine()) {
            run_on_files(&mut script, Operation::CopyFiles, set, &data);
        }
        if self.handles_outside_tables() {
            script.run_with(Operation::TransferOutsideTables, "cp -a", values);
        }

        let save = self.target.path("copy");
        let text = format!("Copy the data to {save}, so that it can be read without changing the original.");
        let step = self.step(Isolate, Action::CopyData, text).requiring(Precondition::NodeStopped);
        Step { risk: Risk::Low, ..step.then_script(script) }
    }

    /// Dumps all databases of the copy that [`Self::copy_for_dump`] has made.
    fn dump_copy(&self) -> Step {
        let mut values = self.data_values("copy");
        values.extend(paths([("file", &self.dump_file())]));
        let (arguments, _) = DumpScope { table: None, is_serving: false }.arguments();

        let mut commands = self.start_on_copy(&self.copy_path("copy", "data"), "");
        commands.extend(self.shell.commands_with(Operation::DumpCopy, &arguments, values));

        let text = "Dump the copy. The commands start a temporary server on it, and stop that server again.".to_owned();
        self.step(Isolate, Action::Dump, text).running(commands, Risk::Low)
    }

    /// Returns the commands that start a temporary server on `copy`, which has all files in one directory.
    /// `further_options` begins with a space.
    fn start_on_copy(&self, copy: &str, further_options: &str) -> Vec<Command> {
        let (shell, layout, mut values) = (&self.shell, self.layout(), paths([("copy", copy)]));

        // The option files can name the files of the live node, so the server gets only what it needs of them.
        let needs_options = (!layout.is_known || layout.is_encrypted) && shell.supports(Operation::WriteCopyOptions);
        let mut arguments = if needs_options { "--defaults-file={copy}/copy.cnf" } else { "--no-defaults" }.to_owned();
        for (name, value) in layout.format_arguments.iter().filter(|_| layout.is_known) {
            values.insert((*name).to_owned(), (value.clone(), CaptureType::Text));
            arguments += &format!(" --{name}={{{name}}}");
        }
        arguments += further_options;

        let operation = if self.handles_outside_tables() {
            Operation::StartOnCopyWithOutsideTables
        } else {
            Operation::StartOnCopy
        };
        let start = shell.commands_with(operation, &arguments, values.clone());
        if !needs_options {
            return start;
        }
        let [write, remove] = [Operation::WriteCopyOptions, Operation::RemoveCopyOptions]
            .map(|operation| shell.commands_with(operation, "", values.clone()));
        [write, start, remove].concat()
    }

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

    /// Returns the commands that give all files of the layout to the server's user, after root has restored them.
    pub(crate) fn set_owner(&self) -> Vec<Command> {
        let mut values = paths([("directory", &self.target.datadir)]);
        let mut commands = Vec::new();
        for set in self.layout().separate_files.iter().filter(|set| set.kind != FileKind::BinaryLog) {
            let mut values = paths([("directory", &set.directory)]);
            commands.extend(self.shell.commands_with(
                Operation::SetOwnerOfFiles,
                &name_tests(&set.patterns, &mut values),
                values,
            ));
        }
        if self.handles_outside_tables() {
            commands.extend(self.shell.commands_with(Operation::SetOwnerOfOutsideTables, "", values.clone()));
        }

        values.extend(paths([("path", &self.target.datadir), ("user", "mysql")]));
        [self.shell.commands_with(Operation::SetOwner, "", values), commands].concat()
    }

    /// Returns the binary logs, if they also have the transactions of the other members and the platform can read them.
    fn complete_binary_logs(&self) -> Option<&FileSet> {
        let is_readable = self.shell.host.logs_write_sets && self.shell.supports(Operation::ReadBinaryLogs);
        let is_decrypted = self.encrypted_binary_logs().is_none() || self.node.is_serving();
        self.layout().binary_logs.first().filter(|_| is_readable && is_decrypted)
    }

    /// Returns the binary logs, if `mariadb-binlog` cannot read their files.
    fn encrypted_binary_logs(&self) -> Option<&FileSet> {
        self.layout().binary_logs.first().filter(|_| self.layout().has_encrypted_binary_logs)
    }

    /// Returns the step that copies the key files out of the data directory of an encrypted node, where an SST deletes them.
    fn copy_keys(&self) -> Option<Step> {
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

/// Returns the pattern for the files of the binary logs `set`, and the path of the `directory` under its `name`.
fn binary_log_values(set: &FileSet, name: &str, directory: &str) -> CommandValues {
    let mut values = paths([(name, directory)]);
    // Since 11.4, each binary log has an .idx file next to it.
    values.extend(set.patterns.first().map(|logs| ("pattern".to_owned(), (format!("{logs}[0-9]"), CaptureType::Text))));
    values
}

/// What the check of a save prints. A failed check prints the path of the save, so this word must not be part of it.
const VERIFIED: &str = "verified";

/// Appends an operation on the files of `set`, whose target is `copy`.
fn run_on_files(script: &mut Script<'_>, operation: Operation, set: &FileSet, copy: &str) {
    let mut values = paths([("directory", &set.directory), ("copy", copy)]);
    script.run_with(operation, &name_tests(&set.patterns, &mut values), values);
}

/// Returns the template of one argument for each path, each after a space, and adds the paths to `values`.
fn list_arguments(name: &str, paths: &[impl AsRef<str>], values: &mut CommandValues) -> String {
    let mut template = String::new();
    for (index, path) in paths.iter().enumerate() {
        values.insert(format!("{name}_{index}"), (path.as_ref().to_owned(), CaptureType::Path));
        template += &format!(" {{{name}_{index}}}");
    }
    template
}

/// Returns the template of the tests of `find` that select the names with these `patterns`, and adds those to `values`.
fn name_tests(patterns: &[String], values: &mut CommandValues) -> String {
    let mut tests = Vec::new();
    for (index, pattern) in patterns.iter().enumerate() {
        // As a path, `ibdata*` would be completed with the data directory.
        values.insert(format!("pattern_{index}"), (pattern.clone(), CaptureType::Text));
        tests.push(format!("-name {{pattern_{index}}}"));
    }
    if tests.len() > 1 { format!(r"\( {} \)", tests.join(" -o ")) } else { tests.concat() }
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

impl<'a> Steps<'a> {
    pub(crate) fn saver<'n>(self, node: &'n Node) -> Saver<'n> {
        let shell = self.shell(&node.id);
        let files = BTreeSet::from_iter(self.layouts().flat_map(|layout| &layout.outside_table_files));
        let is_stray = |file: &&String| {
            let is_usable =
                usable_directory(file).is_some() && Path::new(file).extension().is_some_and(|own| own == "ibd");
            is_usable && !shell.host.layout.outside_table_files.contains(file)
        };
        let stray_files = files.into_iter().filter(is_stray).cloned().collect();
        Saver {
            node,
            target: SaveTarget::new(&shell, self.state),
            stray_files,
            shell,
            replacement: Replacement::Sst,
            follows_choice: self.state.choices.keep.is_some(),
        }
    }

    /// Iterates over the layouts of the nodes that have a log.
    pub(super) fn layouts(self) -> impl Iterator<Item = &'a DataLayout> {
        self.state.nodes.iter().flat_map(|node| &node.host).map(|host| &host.layout)
    }

    /// Returns whether the files of outside tables must be moved before the node can receive a complete SST.
    pub(crate) fn has_outside_tables(self, node: &Node) -> bool {
        let saver = self.saver(node);
        saver.shell.is_host() && (saver.layout().has_outside_tables() || !saver.stray_files.is_empty())
    }

    /// Checks on the node that it has no data where the plan would not save it. Returns `None` if the evidence shows its
    /// layout, and the plan handles all of it.
    pub(crate) fn check_layout(self, node: &Node, stage: RunbookStage) -> Option<Step> {
        let saver = self.saver(node);
        let mut outcome =
            "Otherwise, do not continue. This plan would not save the files that it lists, and an SST would \
                           delete them or fail on them."
                .to_owned();
        if !saver.layout().is_known {
            outcome += " A plan from collected evidence handles other directories. If you cannot get one, move the files \
                        into the save by hand.";
        }
        if saver.shell.supports(Operation::CheckOutsideTables) {
            outcome += " For each .isl file, copy the table file that it names next to it, and remove the .isl file. The \
                        server must be stopped, and must not start again until the next plan has saved those tables.";
        }

        Some(saver.check_layout(stage)?.or_else(outcome, vec![self.collect()]))
    }

    /// Names the files that are not the server's, before a start that may end in an SST and that no save precedes. If
    /// `collect` has not looked for them, a person does so where an SST is expected.
    pub(crate) fn warn_of_foreign_files(self, node: &Node) -> Vec<Step> {
        let saver = self.saver(node);
        let mut steps = Vec::from_iter(saver.copy_keys());
        let known = saver.layout().foreign_files.as_ref();
        if let Some(files) = known.filter(|files| !files.is_empty()) {
            let text = format!(
                "Move the files that you need out of the data directory of {}, because an SST deletes them: {}.",
                node.id,
                format_name_list(files)
            );
            steps.push(Step { outline: Outline::Text, ..saver.step(Rejoin, Action::Protect, text) });
        }

        steps.extend(saver.list_unsaved_directories(known.is_none()).filter(|_| node.expects_sst()));
        steps
    }

    pub(crate) fn save_target(self, node: &Node) -> SaveTarget {
        self.saver(node).target
    }

    /// Returns whether a plan can read every transaction of the node from its binary logs.
    pub(crate) fn has_binary_logs(self, node: &Node) -> bool {
        self.saver(node).complete_binary_logs().is_some()
    }

    /// Returns whether the node's data can be dumped, if need be from a copy.
    pub(crate) fn can_dump(self, node: &Node) -> bool {
        let Saver { shell, target, .. } = self.saver(node);
        (node.condition.accepts_connections() || shell.supports(Operation::DumpCopy)) && !target.rules_out_dump()
    }

    /// Returns the steps that leave a stopped node without data, so that it receives an SST. Its data is saved first,
    /// unless it is only a part of an SST. With `may_skip_save`, so is data that the cluster has and that does not fit.
    pub(crate) fn clear_data(self, node: &Node, may_skip_save: bool) -> Vec<Step> {
        let saver = self.saver(node);
        let last_look = saver.list_unsaved_directories(false);
        if node.has_only_partial_sst() {
            let reason = "The failed SST has left only incomplete files, with which no start can succeed.";
            let proof = (Operation::RequireNoState, "grastate.dat must have no state UUID");
            return saver
                .copy_keys()
                .into_iter()
                .chain([saver.delete_unsaved_data(reason, Some(proof))])
                .chain(last_look)
                .collect();
        }

        // Only the options show which files are binary logs, and those are never deleted.
        let may_skip_save = may_skip_save && node.is_expendable() && saver.layout().is_known;
        saver.copy_keys().into_iter().chain(self.save_and_clear(&saver, may_skip_save)).chain(last_look).collect()
    }

    /// Returns the steps that save and clear the data of a stopped node, before a backup replaces it.
    pub(crate) fn clear_for_backup(self, node: &Node) -> Vec<Step> {
        let saver = Saver { replacement: Replacement::Backup, ..self.saver(node) };
        self.save_and_clear(&saver, false).into_iter().chain(saver.list_unsaved_directories(false)).collect()
    }

    /// Returns the check of the free space, and the steps that save and clear the data. With `may_skip_save`, the data is
    /// deleted without a copy if that check fails.
    fn save_and_clear(self, saver: &Saver<'_>, may_skip_save: bool) -> Vec<Step> {
        let mut steps = if saver.target.can_rename {
            vec![saver.rename().or_else(KEEP_STOPPED, vec![self.collect()])]
        } else {
            self.copy_and_delete(saver)
        };

        let check = saver.check_space_for_save();
        let check = if may_skip_save {
            let outcome = "If it prints nothing, do without a copy, because the cluster has all of this data.";
            // A flag that the evidence already shows is known to be outdated.
            let proof = (!saver.node.is_marked_safe)
                .then_some((Operation::RequireNotLastMember, "grastate.dat must have safe_to_bootstrap: 0"));
            let instead = vec![saver.delete_unsaved_data("The cluster has all of it.", proof)];
            check.or_skip(outcome, instead, steps.len())
        } else {
            check.or_else(self.describe_other_target(), vec![self.collect()])
        };

        steps.insert(0, check);
        steps
    }

    /// Returns the steps that copy the data, verify each part of the copy, and only then delete the original.
    fn copy_and_delete(self, saver: &Saver<'_>) -> Vec<Step> {
        let outcome = format!("{KEEP_ORIGINAL} If the disk is full, delete the incomplete copy.");
        let copy = saver.copy().requiring(Precondition::NodeStopped).or_else(outcome, vec![self.collect()]);

        let mut steps = vec![copy];
        for verification in saver.verify() {
            steps.push(verification.or_else(KEEP_ORIGINAL, vec![self.collect()]));
        }
        steps.push(saver.delete_saved_data().or_else(KEEP_STOPPED, vec![self.collect()]));
        steps
    }

    fn describe_other_target(self) -> &'static str {
        if self.state.is_comparison {
            return "If it prints nothing, do not continue until you have freed up or added space.";
        }
        "If it prints nothing, do not continue. Free up space, or find another file system with `df -h` and add \
         `--save-to DIRECTORY` to the next `galera-rca runbook` command."
    }

    /// Ends a plan because the data of `node` is known not to fit where it would be saved.
    pub(crate) fn choose_save_target(self, node: &Node) -> Step {
        let saver = self.saver(node);
        let (place, sizes) = (saver.target.place(), saver.target.describe_sizes());
        let text = format!(
            "Choose where to save the data of this node. It does not fit into {place}.{sizes} The place must be outside \
             the data directory, which an SST empties. This command lists the free space:"
        );
        let step = saver.step(Rejoin, Action::Decide, text).running([Command::complete("df -h")], Risk::None);
        let step = step
            .outlined("Find room for a copy of the data of {nodes}, and get the runbook with `--save-to DIRECTORY`.");
        let keep = self.state.choices.keep.as_ref().map_or("", |_| ", and keep your other options");
        step.unless(format!("Then run `galera-rca runbook` again with `--save-to DIRECTORY`{keep}."), Vec::new())
            .unless(format!("If you make room in {place} instead:"), vec![self.collect()])
    }

    /// Dumps a running node whose data directory is saved later. The dump is easier to read than that directory, but it
    /// fails on a corrupt table. Returns no steps if binary logs show the same, or if the dump would be too large.
    pub(crate) fn dump_before_rebuild(self, node: &Node) -> Vec<Step> {
        let is_outvoted = node.reason() == Some(Reason::LostVote { is_disputed: false });
        let table = node.unique.as_ref().and_then(|unique| unique.table.as_deref()).filter(|_| is_outvoted);
        let is_plaintext = self.saver(node).encrypted_binary_logs().is_none();
        let has_logged_writes = self.has_binary_logs(node) && is_plaintext && !node.has_unlogged_difference();
        if has_logged_writes || !self.can_dump(node) {
            return Vec::new();
        }
        let objects = table.unwrap_or("all databases");
        let text = format!("Dump {objects}, because this node may have the only copy of some rows.");
        let (check, dump) = self.dump_running(node, table, text, "A later step saves the whole data directory.");

        // A corrupt table would fail the dump of every later plan too, as long as the server runs.
        let outcome = "If the dump fails, delete its .part file, and do not continue.";
        if node.is_serving() {
            let advice =
                "The next plan does without a dump if you stop this server, which needs another node in service:";
            return vec![check, dump.or_else(format!("{outcome} {advice}"), vec![self.collect()])];
        }
        let instead = vec![self.stop(node, Isolate, ""), self.collect()];
        vec![check, dump.or_else(format!("{outcome} The next plan saves the files without a dump:"), instead)]
    }

    /// Dumps one side of a choice, without changing its data.
    pub(crate) fn dump_for_comparison(self, node: &Node) -> Vec<Step> {
        let consolation = "The next plan saves the data before it replaces any.";
        if node.condition.accepts_connections() {
            let text = "Dump all databases, so that this node's data is saved and can be compared.".to_owned();
            let (check, dump) = self.dump_running(node, None, text, consolation);
            let outcome = format!("If the dump fails, delete its .part file. {DECIDE_WITHOUT_DUMP}");
            return vec![check, dump.or_else(outcome, vec![self.collect()])];
        }

        let saver = self.saver(node);
        let text = format!("Check that {} has room for a copy of the data and its dump.", saver.target.place());
        let check = saver.check_space(Isolate, Operation::CheckSpace, &text, 2);
        let check = check.or_skip(format!("If it prints nothing, do without this dump. {consolation}"), Vec::new(), 2);

        let outcome = format!("If the copy fails, delete it. {DECIDE_WITHOUT_DUMP}");
        let copy = saver.copy_for_dump().or_else(outcome, vec![self.collect()]);

        let outcome = format!("If the dump fails, run the last command. {DECIDE_WITHOUT_DUMP}");
        let dump = saver.dump_copy().or_else(outcome, vec![self.collect()]);

        self.check_layout(node, Isolate).into_iter().chain([check, copy, dump]).collect()
    }

    /// Returns the check of the free space, and the dump without its branch for a failure.
    fn dump_running(self, node: &Node, table: Option<&str>, text: String, consolation: &str) -> (Step, Step) {
        let saver = self.saver(node);
        let room = format!("Check that {} has room for a dump.", saver.target.place());
        let check = saver.check_space(Isolate, Operation::CheckSpaceWhileRunning, &room, 1);
        let check = check.or_skip(format!("If it prints nothing, do without the dump. {consolation}"), Vec::new(), 1);

        let (arguments, mut values) = DumpScope { table, is_serving: node.is_serving() }.arguments();
        values.extend(paths([("file", &saver.dump_file())]));

        // A node outside the primary component refuses queries while replication is on.
        let mut allow_queries = Script::new(&saver.shell);
        if !node.is_serving() {
            allow_queries.require_status(&[("wsrep_ready", "OFF")], "the server must be out of service");
            allow_queries.run_commands([saver.shell.sql("SET GLOBAL read_only=ON, GLOBAL wsrep_on=OFF")]);
        }

        let dump = saver.shell.commands_with(Operation::Dump, &arguments, values);
        let commands = allow_queries.command().into_iter().chain(dump);
        let dump =
            saver.step(Isolate, Action::Dump, text).running(commands, Risk::Low).requiring(Precondition::NodeRunning);
        (check, dump)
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
    pub(super) fn read_missing_tables(self, node: &Node) -> Step {
        let saver = self.saver(node);
        let step = saver.step(Verify, Action::Merge, "Open a client on a copy of the save.".to_owned());
        Step { example: Command::joined(&saver.read_saved_data(), "\n"), ..step }.running(None, Risk::Low)
    }
}
