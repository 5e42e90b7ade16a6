//! Builds the steps that save, compare and delete data.
//!
//! Each copy or dump follows a check of the free space, has a name of its own, and can be read only by its owner.

use galera_rca_model::cluster::history::Reason;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::{self, Isolate, Rejoin};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;
use galera_rca_text::quote::shell_word;

use super::{Steps, describe_divergence, role_of};
use crate::host::{FileKind, FileSet};
use crate::shell::{DumpScope, Shell, paths};
use crate::sizes::SaveTarget;
use crate::state::Node;
use crate::{Action, NodeRole, Precondition, Step};

/// What to do if the copy of data that an SST would replace cannot be made or verified.
const KEEP_ORIGINAL: &str = "If this fails, delete nothing from the original and do not start the server.";

/// The commands and the paths for saving the data of one node.
struct Saver<'a> {
    node: &'a Node,
    shell: Shell,
    target: SaveTarget,
}

impl Saver<'_> {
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
    fn data_values(&self, label: &str) -> CommandValues {
        let (save, copy) = (self.target.path(label), self.copy_path(label, "data"));
        paths([("directory", &self.target.datadir), ("save", &save), ("copy", &copy)])
    }

    /// Returns each set of files outside the data directory, with the values for an operation on it.
    fn outside_files(&self, label: &str) -> Vec<(&FileSet, CommandValues)> {
        let (all, mut sets) = (&self.shell.host.outside_files, Vec::new());
        for (index, set) in all.iter().enumerate() {
            let is_repeated = all[..index].iter().any(|earlier| earlier.kind == set.kind);
            let number = if is_repeated { (index + 1).to_string() } else { String::new() };
            let copy = self.copy_path(label, &format!("{}{number}", set.kind.label()));
            sets.push((set, file_values(set, &copy)));
        }
        sets
    }

    /// Returns `for_files` if the platform can select the files of `set` and nothing else there may matter, and
    /// otherwise `for_directory`.
    fn operation_on(&self, set: &FileSet, for_files: Operation, for_directory: Operation) -> Operation {
        let may_have_tables = set.kind == FileKind::StateFile && self.shell.host.may_have_tables_in_state_dir;
        if self.shell.supports(for_files) && !may_have_tables { for_files } else { for_directory }
    }

    /// Checks that the target has room for `copies` times the data. `text` is the first sentence.
    fn check_space(&self, stage: RunbookStage, operation: Operation, text: &str, copies: usize) -> Step {
        let mut values = paths([("target_directory", &self.target.directory), ("directory", &self.target.datadir)]);
        // `du` counts a file once, however often it is named, unless it is told otherwise.
        let mut arguments =
            if copies > 1 { format!("-l{}", " {directory}".repeat(copies)) } else { "{directory}".to_owned() };
        let has_copy_of_files = operation == Operation::CheckSpace;
        for (index, set) in self.shell.host.outside_files.iter().enumerate() {
            if values.values().any(|(path, _)| *path == set.directory) && set.directory != self.target.directory {
                continue;
            }
            if set.kind != FileKind::BinaryLog || (has_copy_of_files && stage != Isolate) {
                values.insert(format!("other_{index}"), (set.directory.clone(), CaptureType::Path));
                arguments = format!("{arguments} {{other_{index}}}");
            }
        }
        let step = self.step(stage, Action::Inspect, format!("{text}{}", self.target.describe_sizes()));
        step.printing(&self.shell, operation, &arguments, values, "enough")
    }

    /// Copies the data directory and the other files.
    fn copy(&self) -> Step {
        let (shell, data) = (&self.shell, self.data_values("saved"));
        let place = if shell.is_host() { self.target.path("saved") } else { self.copy_path("saved", "data") };
        let mut text = format!("Copy the data to {place}.");
        let sets = self.outside_files("saved");
        if !sets.is_empty() {
            let mut kinds = Vec::from_iter(sets.iter().map(|(set, _)| set.kind.noun()));
            kinds.dedup();
            text = format!("{text} That includes these files from outside the data directory: {}.", kinds.join(", "));
        }
        text = match self.node.unique {
            Some(_) => format!(
                "{text} Keep the copy. The node may have rows that no other node has: {}.",
                describe_divergence(self.node)
            ),
            None => format!("{text} Keep the copy until the cluster is verified."),
        };
        let mut step = self.step(Rejoin, Action::CopyData, text);
        step =
            step.then(shell, Operation::CreateSave, data.clone()).then(shell, Operation::CopyDirectory, data.clone());
        for (set, values) in sets {
            step = step.then(shell, self.operation_on(set, Operation::CopyFiles, Operation::CopyDirectory), values);
        }
        Step { risk: Risk::Low, ..step.then(shell, Operation::CopyRemoteTablespaces, data).chained() }
    }

    /// Returns the name of each part of the copy, and the operation that compares it with the original.
    fn comparisons(&self) -> Vec<(&'static str, Operation, CommandValues)> {
        let mut parts = vec![("data directory", Operation::VerifyDirectory, self.data_values("saved"))];
        for (set, values) in self.outside_files("saved") {
            let operation = self.operation_on(set, Operation::VerifyFiles, Operation::VerifyDirectory);
            parts.push((set.kind.noun(), operation, values));
        }
        parts
    }

    /// Returns one step for each part of the copy, which compares that part with the original.
    fn verify(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (noun, operation, values) in self.comparisons() {
            let step = self.step(Rejoin, Action::VerifyCopy, format!("Verify the copy of the {noun}."));
            steps.push(step.printing(&self.shell, operation, "", values, VERIFIED));
        }
        steps
    }

    /// Appends the guards that fail if a server uses the data.
    fn requiring_unused_data(&self, step: Step) -> Step {
        let (shell, values) = (&self.shell, self.data_values("saved"));
        step.guarded_by_stop(shell).guarded_by(shell, Operation::RequireUnused, values, "no server may use the data")
    }

    /// Deletes the data of the server if the copy still matches it.
    fn delete_saved_data(&self) -> Step {
        let text =
            "Delete the data, to force an SST. The command refuses if a server uses the data or the copy differs.";
        let mut step = self.step(Rejoin, Action::MoveDataAside, text.to_owned());
        for (noun, operation, values) in self.comparisons() {
            step =
                step.guarded_by(&self.shell, operation, values, &format!("the copy of the {noun} must be identical"));
        }
        self.deleting(step).chained()
    }

    /// Deletes data that is not worth a copy. `reason` is a sentence that says why, and `proof` is the guard that
    /// tests that it still holds, with its condition.
    fn delete_unsaved_data(&self, reason: &str, proof: Option<(Operation, &str)>) -> Step {
        let (shell, platform) = (&self.shell, &self.shell.host.platform);
        let text =
            format!("Delete the data, to force an SST. {reason} The command works only once, and only for this node.");
        let host_name = platform.ssh_login.as_deref().and_then(|login| login.rsplit('@').next());
        let mut values = paths([("marker", &self.target.path("deleted"))]);
        values.insert("host_name".to_owned(), (host_name.unwrap_or(&self.node.name).to_owned(), CaptureType::Node));
        // Elsewhere, the name of the container or pod identifies the node.
        let host_guard = (shell.is_host() || platform.is_remote)
            .then_some((Operation::RequireHost, "this must be the host that the step names"));
        let first_time = (Operation::RequireFirstDeletion, "this step must not have been done before");
        let mut step = self.step(Rejoin, Action::MoveDataAside, text);
        for (guard, condition) in [host_guard, Some(first_time), proof].into_iter().flatten() {
            step = step.guarded_by(shell, guard, values.clone(), condition);
        }
        let step = self.deleting(step).then(shell, Operation::RecordDeletion, values);
        let step = step.outlined("Clear the data of {nodes} for an SST.");
        step.chained()
    }

    /// Appends the deletion of the data. A comparison can take hours, so the test for a server comes directly before it.
    fn deleting(&self, step: Step) -> Step {
        let shell = &self.shell;
        let mut step = self.requiring_unused_data(step);
        let (mut exceptions, mut values) = (String::new(), self.data_values("saved"));
        for (index, pattern) in shell.host.key_entries.iter().enumerate() {
            values.insert(format!("kept_{index}"), (pattern.clone(), CaptureType::Text));
            exceptions = format!("{exceptions} ! -name {{kept_{index}}}");
        }
        step = step.then_with(shell, Operation::EmptyDirectory, &exceptions, values);
        if !exceptions.is_empty() {
            step.text.push_str(
                " The key files stay, because the server needs them. Keep a copy elsewhere: an SST with mariabackup deletes \
                 them unless cpat in the [sst] group matches them.",
            );
        }
        // The SST deletes the binary logs together with their index, which may be elsewhere. A start fails if the index
        // lists a file that is gone.
        for (_, values) in self.outside_files("saved").into_iter().filter(|(set, _)| set.kind != FileKind::BinaryLog) {
            step = step.then(shell, Operation::DeleteFiles, values);
        }
        // With its old state file, the server would claim the position of the data that it no longer has.
        if shell.host.datadir.is_none() && shell.host.state_dir.is_some() {
            step = step.then(shell, Operation::RemoveStateFile, CommandValues::new());
        }
        Step { risk: Risk::DataLoss, ..step }.requiring(Precondition::DataExpendable)
    }

    /// Renames the contents of the data directory, which takes no time at any size.
    fn rename(&self) -> Step {
        let (shell, values, save) = (&self.shell, self.data_values("saved"), self.target.path("saved"));
        let advice = match self.node.unique {
            Some(_) => format!(
                "Keep that directory. The node may have rows that no other node has: {}.",
                describe_divergence(self.node)
            ),
            None => "Keep that directory until the cluster is verified.".to_owned(),
        };
        let mut step =
            self.step(Rejoin, Action::MoveDataAside, format!("Move the data to {save}, to force an SST. {advice}"));
        step = self.requiring_unused_data(step);
        for operation in [Operation::CreateSave, Operation::MoveDirectory, Operation::CopyRemoteTablespaces] {
            step = step.then(shell, operation, values.clone());
        }
        let step = step.chained();
        let step = Step { risk: Risk::DataLoss, ..step.printing(shell, Operation::VerifyMove, "", values, VERIFIED) };
        step.requiring(Precondition::NodeStopped)
    }

    /// Returns the file into which the node is dumped.
    fn dump_file(&self) -> String {
        let name = self.shell.unique_file_name("dump");
        // Dumps are copied to one host, so the node's name must be part of each.
        let is_named = !self.target.path("").starts_with(&format!("{}.", self.target.datadir));
        match self.node.condition.accepts_connections() {
            true => format!("{}.sql", self.target.path(if is_named { "dump" } else { &name })),
            false => format!("{}/{name}.sql", self.target.path("copy")),
        }
    }

    /// Returns the commands that open a client on a copy of the saved data, or none if the save has several parts or is
    /// an archive.
    fn read_saved_data(&self) -> Vec<String> {
        let shell = &self.shell;
        if !shell.supports(Operation::StartOnCopy)
            || shell.host.outside_files.iter().any(|set| set.kind.belongs_to_engine())
        {
            return Vec::new();
        }
        let (saved, copy) = (self.copy_path("saved", "data"), self.copy_path("saved", "read"));
        let values = paths([("directory", &saved), ("copy", &copy), ("target_directory", &self.target.directory)]);
        let mut lines = vec!["# Continue only if the next command prints 'enough'.".to_owned()];
        for operation in [Operation::CheckSpace, Operation::CopyDirectory, Operation::StartOnCopy, Operation::QueryCopy]
        {
            lines.extend(shell.commands_with(operation, "{directory}", values.clone()));
        }
        lines
    }

    /// Returns the pipeline that prints the binary logs `set` from the time at which the nodes parted, if that is known.
    fn read_binary_logs(&self, set: &FileSet, steps: Steps<'_>) -> String {
        let since = steps.state.parted_at.map(|at| at.format(" --start-datetime='%Y-%m-%d %H:%M:%S'").to_string());
        self.shell.commands_with(Operation::ReadBinaryLogs, &since.unwrap_or_default(), file_values(set, "")).concat()
    }
}

/// What the check of a save prints. A failed check prints the path of the save, so this word must not be part of it.
const VERIFIED: &str = "verified";

fn file_values(set: &FileSet, copy: &str) -> CommandValues {
    let mut values = paths([("directory", &set.directory), ("copy", copy)]);
    // As a path, `ibdata*` would be completed with the data directory.
    values.insert("pattern".to_owned(), (set.pattern.clone(), CaptureType::Text));
    values
}

impl<'a> Steps<'a> {
    fn saver<'n>(self, node: &'n Node) -> Saver<'n> {
        let shell = self.shell(&node.name);
        Saver { node, target: SaveTarget::new(&shell, self.state), shell }
    }

    pub(crate) fn save_target(self, node: &Node) -> SaveTarget {
        self.saver(node).target
    }

    /// Returns whether a plan can read every transaction of the node from its binary logs.
    pub(crate) fn has_binary_logs(self, node: &Node) -> bool {
        let shell = self.shell(&node.name);
        shell.host.complete_binary_logs.is_some() && shell.supports(Operation::ReadBinaryLogs)
    }

    /// Returns whether the node's data can be dumped, if need be from a copy.
    pub(crate) fn can_dump(self, node: &Node) -> bool {
        let Saver { shell, target, .. } = self.saver(node);
        (node.condition.accepts_connections() || shell.supports(Operation::StartOnCopy)) && !target.rules_out_dump()
    }

    /// Returns the steps that leave a stopped node without data, so that it receives an SST. Its data is saved first,
    /// unless it is only a part of an SST. With `may_skip_save`, so is data that the cluster has and that does not fit.
    pub(crate) fn clear_data(self, node: &Node, may_skip_save: bool) -> Vec<Step> {
        let saver = self.saver(node);
        if node.has_only_partial_sst() {
            let reason = "The failed SST has left only incomplete files, with which no start can succeed.";
            return vec![saver.delete_unsaved_data(
                reason,
                Some((Operation::RequireNoState, "grastate.dat must have no state UUID")),
            )];
        }
        let target = &saver.target;
        let mut text = match target.can_rename {
            true => "Check that the SST will fit next to the old data.".to_owned(),
            false => format!("Check that {} has room for a copy of the data.", target.place()),
        };
        if target.is_on_own_volume {
            text.push_str(
                " The data directory is a volume of its own, which the SST empties, so the copy cannot stay there.",
            );
        }
        let check = saver.check_space(Rejoin, Operation::CheckSpace, &text, 1);
        let keep_original = |step: Step| step.or_else(KEEP_ORIGINAL, vec![self.collect()]);
        let mut steps = if target.can_rename {
            vec![saver.rename().or_else("If this fails, do not start the server.", vec![self.collect()])]
        } else {
            let outcome = format!("{KEEP_ORIGINAL} If the disk is full, delete the incomplete copy.");
            let copy = saver.copy().requiring(Precondition::NodeStopped).or_else(outcome, vec![self.collect()]);
            let verifications = saver.verify().into_iter().map(keep_original);
            [copy].into_iter().chain(verifications).chain([saver.delete_saved_data()]).collect()
        };
        let check = if may_skip_save && node.is_expendable() {
            let outcome = "If it prints nothing, do without a copy, because the cluster has all of this data.";
            // A flag that the evidence already shows is known to be outdated.
            let proof = (!node.is_marked_safe)
                .then_some((Operation::RequireNotLastMember, "grastate.dat must have safe_to_bootstrap: 0"));
            let instead = vec![saver.delete_unsaved_data("The cluster has all of it.", proof)];
            check.or_skip(outcome, instead, steps.len())
        } else {
            check.or_else(self.describe_other_target(), vec![self.collect()])
        };
        steps.insert(0, check);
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
        let step = saver.step(Rejoin, Action::Decide, text).running(["df -h".to_owned()], Risk::None);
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
        let has_logged_writes = self.has_binary_logs(node) && !node.has_unlogged_difference();
        if has_logged_writes || !self.can_dump(node) {
            return Vec::new();
        }
        let objects = table.unwrap_or("all databases");
        let text = format!("Dump {objects}, because this node may have the only copy of some rows.");
        self.dump_running(node, table, text, "A later step saves the whole data directory.")
    }

    /// Dumps one side of a choice, without changing its data.
    pub(crate) fn dump_for_comparison(self, node: &Node) -> Vec<Step> {
        let consolation = "The next plan saves the data before it replaces any.";
        if node.condition.accepts_connections() {
            let text = "Dump all databases, so that this node's data is saved and can be compared.".to_owned();
            return self.dump_running(node, None, text, consolation);
        }
        let saver = self.saver(node);
        let (shell, mut values) = (&saver.shell, saver.data_values("copy"));
        let text = format!("Check that {} has room for a copy of the data and its dump.", saver.target.place());
        let check = saver.check_space(Isolate, Operation::CheckSpace, &text, 2);

        let save = saver.target.path("copy");
        let text = format!("Copy the data to {save}, so that it can be read without changing the original.");
        let mut copy = saver.step(Isolate, Action::CopyData, text).requiring(Precondition::NodeStopped);
        copy = copy.then(shell, Operation::CreateSave, values.clone()).then(
            shell,
            Operation::CopyDirectory,
            values.clone(),
        );
        // A server without option files looks for all of these in its data directory.
        for set in shell.host.outside_files.iter().filter(|set| set.kind.belongs_to_engine()) {
            copy = copy.then(shell, Operation::CopyFiles, file_values(set, &saver.copy_path("copy", "data")));
        }
        let outcome =
            format!("If the disk is full, delete the incomplete copy. After any failure, skip the dump. {consolation}");
        let copy = Step { risk: Risk::Low, ..copy.chained() }.or_skip(outcome, Vec::new(), 1);

        let text = "Dump the copy. The commands start a temporary server on it, and stop that server again.".to_owned();
        let mut dump = saver.step(Isolate, Action::Dump, text).then(shell, Operation::StartOnCopy, values.clone());
        values.extend(paths([("file", &saver.dump_file())]));
        let (arguments, _) = DumpScope { table: None, is_serving: false }.arguments();
        dump.run.extend(shell.commands_with(Operation::DumpCopy, &arguments, values));
        let outcome = "If the dump fails, run the last command and continue. It cannot read encrypted tables.";
        let dump = Step { risk: Risk::Low, ..dump }.or_else(outcome, Vec::new());
        vec![
            check.or_skip(format!("If it prints nothing, do without this dump. {consolation}"), Vec::new(), 2),
            copy,
            dump,
        ]
    }

    fn dump_running(self, node: &Node, table: Option<&str>, text: String, consolation: &str) -> Vec<Step> {
        let saver = self.saver(node);
        let room = format!("Check that {} has room for a dump.", saver.target.place());
        let check = saver.check_space(Isolate, Operation::CheckSpaceWhileRunning, &room, 1);
        let check = check.or_skip(format!("If it prints nothing, do without the dump. {consolation}"), Vec::new(), 1);

        let (arguments, mut values) = DumpScope { table, is_serving: node.is_serving() }.arguments();
        values.extend(paths([("file", &saver.dump_file())]));
        // A node outside the primary component refuses queries while replication is on.
        let allow_queries =
            (!node.is_serving()).then(|| saver.shell.sql("SET GLOBAL read_only=ON, GLOBAL wsrep_on=OFF"));
        let commands = allow_queries.into_iter().chain(saver.shell.commands_with(Operation::Dump, &arguments, values));
        let dump =
            saver.step(Isolate, Action::Dump, text).running(commands, Risk::Low).requiring(Precondition::NodeRunning);
        let outcome =
            format!("If the dump fails, continue, but first delete its file if the disk is full. {consolation}");
        vec![check, dump.or_else(outcome, Vec::new())]
    }

    /// Shows how the dumps of [`Self::dump_for_comparison`] differ. Returns `None` for fewer than two nodes.
    pub(crate) fn compare_dumps(self, nodes: &[Node]) -> Option<Step> {
        let base_name = |node| {
            let file = self.saver(node).dump_file();
            shell_word(file.rsplit('/').next()?, CaptureType::Path)
        };
        let files = Vec::from_iter(nodes.iter().filter_map(base_name));
        let (first, others) = files.split_first().filter(|(_, others)| !others.is_empty())?;
        let text = "Compare the dumps. Copy them into one directory first. Lines with < or > are rows that only one side \
                    has. Ignore the mysql.wsrep_* tables, which always differ.";
        let commands = others.iter().map(|other| format!("diff {first} {other}"));
        let outcome =
            "If a dump is missing or too large for diff, decide by the positions and by where the clients wrote.";
        Some(Step::new(Rejoin, Action::Compare, text).running(commands, Risk::None).or_else(outcome, Vec::new()))
    }

    /// Shows from its binary logs what one side of a choice has written. This reads no table and writes no file.
    pub(crate) fn compare_binary_logs(self, node: &Node) -> Option<Step> {
        let saver = self.saver(node);
        let read = saver.read_binary_logs(saver.shell.host.complete_binary_logs.as_ref()?, self);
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
        let step =
            saver.step(Rejoin, Action::Compare, text.to_owned()).running([format!("{read} | {filter}")], Risk::None);
        Some(step.or_else("If it fails, decide by the positions and by where the clients wrote.", Vec::new()))
    }

    /// Compares the rows of running sides in place. Returns `None` unless there are two or more.
    pub(crate) fn compare_rows(self, nodes: &[Node]) -> Option<Step> {
        let hosts = self.collect_arguments().filter(|_| nodes.iter().filter(|node| node.is_serving()).count() > 1)?;
        let text =
            "Compare the rows of each database. The data is too large for dumps, and this command writes no file.";
        let step = Step::new(Rejoin, Action::Compare, text);
        let step = step.running([format!("galera-rca compare --rows '<database>' {hosts}")], Risk::None);
        Some(step.or_else("If it cannot log in, decide by the positions and by where the clients wrote.", Vec::new()))
    }

    /// Asks for the rows that only the saved data of `node` has. `has_dump` says whether the plan has dumped it.
    pub(crate) fn merge(self, node: &Node, has_dump: bool) -> Step {
        let saver = self.saver(node);
        let mut text =
            "Recover the rows that only this node had. If the cluster is missing rows that you need, insert \
                        them on one node."
                .to_owned();
        let (mut paste, mut example) = (String::new(), Vec::new());
        let logs = saver.shell.host.complete_binary_logs.as_ref().filter(|_| self.has_binary_logs(node));
        if has_dump {
            text = format!("{text} They are in {}, with one INSERT statement for each row.", saver.dump_file());
        } else if let Some(logs) = logs {
            let is_outside = saver.shell.host.outside_files.iter().any(|set| set.kind == logs.kind);
            let part = if is_outside { logs.kind.label() } else { "data" };
            let saved = FileSet { directory: saver.copy_path("saved", part), ..logs.clone() };
            paste = format!("{} | less", saver.read_binary_logs(&saved, self));
            text.push_str(" This command shows its changes, from the saved binary logs:");
        } else {
            let copy = saver.copy_path("saved", "data");
            text = format!("{text} They are in {copy}. To read them, start a server without Galera on a copy of it.");
            example = saver.read_saved_data();
        }
        let step = Step { paste, example: example.join("\n"), ..saver.step(Rejoin, Action::Merge, text) };
        step.running(None, Risk::Low).requiring(Precondition::PrimaryComponent)
    }
}
