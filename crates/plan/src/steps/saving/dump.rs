//! Dumps the rows of a node, from its running server or from a copy of its files.

use super::{Saver, run_on_files};
use crate::script::Script;
use crate::shell::{DumpScope, paths};
use crate::state::Node;
use crate::steps::Steps;
use crate::{Action, Command, Precondition, Step};
use galera_rca_model::cluster::data_history::Reason;
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::RunbookStage::Isolate;
use galera_rca_rules::tables::platform::Operation;

/// What to do if one side of a choice cannot be dumped.
const DECIDE_WITHOUT_DUMP: &str = "Do not continue, and compare nothing. Decide by the positions and by where the clients \
                                   wrote, and add `--keep NODE` to the next command. Or remove the cause first.";

impl Saver<'_> {
    /// Returns the file into which the node is dumped.
    pub(super) fn dump_file(&self) -> String {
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

        let commands = |further_options: &str| {
            let start = self.start_on_copy(&self.copy_path("copy", "data"), further_options);
            let [dump, stop] = [Operation::DumpCopy, Operation::StopCopy]
                .map(|operation| self.shell.commands_with(operation, &arguments, values.clone()));
            [start, dump, stop].concat()
        };

        let text = "Dump the copy. The commands start a temporary server on it, and stop that server again.".to_owned();
        Self::or_force_recovery(self.step(Isolate, Action::Dump, text).running(commands(""), Risk::Low), commands)
    }

    /// Returns the commands that start a temporary server on `copy`, which has all files in one directory.
    /// `further_options` begins with a space.
    pub(super) fn start_on_copy(&self, copy: &str, further_options: &str) -> Vec<Command> {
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
}

impl Steps<'_> {
    /// Returns whether the node's data can be dumped, if need be from a copy.
    pub(crate) fn can_dump(self, node: &Node) -> bool {
        let Saver { shell, target, .. } = self.saver(node);
        (node.condition.accepts_connections() || shell.supports(Operation::DumpCopy)) && !target.rules_out_dump()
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
            let text = "Dump all databases, so that this node's data is saved.".to_owned();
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
    fn dump_running(self, node: &Node, table: Option<&str>, mut text: String, consolation: &str) -> (Step, Step) {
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
            text += " First keep clients away from it, because an administrator can write from then on.";
            // PXC has no global `wsrep_on`.
            let setting = if saver.shell.host.platform.is_mysql() { "wsrep_dirty_reads=ON" } else { "wsrep_on=OFF" };
            allow_queries.run_commands([saver.shell.sql(&format!("SET GLOBAL read_only=ON, GLOBAL {setting}"))]);
        }

        let dump = saver.shell.commands_with(Operation::Dump, &arguments, values);
        let commands = allow_queries.command().into_iter().chain(dump);
        let dump =
            saver.step(Isolate, Action::Dump, text).running(commands, Risk::Low).requiring(Precondition::NodeRunning);
        (check, dump)
    }
}
