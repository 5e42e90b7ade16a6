//! Copies the files of a stopped node to a save, and compares the copy with them.

use super::{KEEP_ORIGINAL, KEEP_STOPPED, Replacement, Saver, VERIFIED, list_arguments};
use crate::script::Script;
use crate::shell::paths;
use crate::state::Node;
use crate::steps::{Steps, describe_divergence};
use crate::{Action, Command, Precondition, Step, Subject};
use galera_rca_rules::schema::Risk;
use galera_rca_rules::tables::RunbookStage::Rejoin;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::prose::format_name_list;

impl Saver<'_> {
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
    pub(super) fn describe_save(&self) -> String {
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
    pub(super) fn describe_separate_files(&self, lead_in: &str) -> String {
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
    pub(super) fn comparisons(&self) -> Vec<(&'static str, CommandValues)> {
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

    /// Lists the directories that an SST empties and that no step has saved, or returns `None` if there is none.
    pub(super) fn list_unsaved_directories(&self, includes_datadir: bool) -> Option<Step> {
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
}

impl Steps<'_> {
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
}
