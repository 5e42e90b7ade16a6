//! Builds the steps that save, clear, read and compare the data of a node, all from its [`DataLayout`].
//!
//! Each copy or dump follows a check of the free space, has a name of its own, and can be read only by its owner. Outside
//! the data directory, only the node's own files are moved, and never their directory.

mod clear;
mod copy;
mod dump;
mod merge;
mod read;

use std::collections::BTreeSet;
use std::path::Path;

use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;

use super::{Steps, role_of};
use crate::host::usable_directory;
use crate::layout::{DataLayout, FileKind, FileSet};
use crate::script::Script;
use crate::shell::{Shell, paths};
use crate::sizes::SaveTarget;
use crate::state::Node;
use crate::{Action, Command, NodeRole, Outline, Step, Subject};

/// What to do if the copy of data that an SST would replace cannot be made or verified.
const KEEP_ORIGINAL: &str = "If this fails, delete nothing from the original and do not start the server.";

/// What to do if the data cannot be cleared. The save may then have the only copy of the files that were moved.
const KEEP_STOPPED: &str = "If this fails, do not start the server, and delete nothing from the save.";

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
