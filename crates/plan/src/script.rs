//! Assembles the operations of one step into a single command, in which none runs after an earlier one has failed.

use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;
use galera_rca_text::fill::CommandValues;

use crate::command::{Command, Line};
use crate::question::seqno_pattern;
use crate::shell::Shell;

/// The lines of one command for one node, and what a step must say and provide for them.
pub(crate) struct Script<'a> {
    pub shell: &'a Shell,
    lines: Vec<Line>,
    /// The sentences that the step adds to its text, each after a space.
    pub notes: String,
    /// Whether a line needs a temporary pod on the volume of the node.
    pub needs_open_volume: bool,
}

impl<'a> Script<'a> {
    pub(crate) fn new(shell: &'a Shell) -> Self {
        Self { shell, lines: Vec::new(), notes: String::new(), needs_open_volume: false }
    }

    /// Appends an operation. Like the other methods, it does nothing if the platform lacks that operation.
    pub(crate) fn run(&mut self, operation: Operation, values: CommandValues) {
        self.run_with(operation, "", values);
    }

    /// Appends an operation that takes `arguments`; see [`Shell::commands_with`].
    pub(crate) fn run_with(&mut self, operation: Operation, arguments: &str, values: CommandValues) {
        let lines = self.lines_of(operation, arguments, values);
        self.extend(lines);
    }

    /// Appends commands that are not those of an operation.
    pub(crate) fn run_commands(&mut self, commands: impl IntoIterator<Item = Command>) {
        self.extend(commands.into_iter().map(Line::Run));
    }

    /// Appends an operation as a guard for `condition`; see [`Line::Require`].
    pub(crate) fn require(&mut self, guard: Operation, values: CommandValues, condition: &str) {
        self.require_with(guard, "", values, condition);
    }

    /// Does the same as [`Self::require`] for an operation that takes `arguments`.
    pub(crate) fn require_with(&mut self, guard: Operation, arguments: &str, values: CommandValues, condition: &str) {
        self.ending_with(guard, arguments, values, |test| Line::Require { test, condition: condition.to_owned() });
    }

    /// Appends the guard that fails unless the server is stopped.
    pub(crate) fn require_stopped(&mut self) {
        self.require(Operation::RequireStopped, CommandValues::new(), "the server must be stopped");
    }

    /// Appends the guard that fails unless each status variable in `expected` has its value there. `condition` says the same
    /// in words.
    pub(crate) fn require_status(&mut self, expected: &[(&'static str, &str)], condition: &str) {
        let names = Vec::from_iter(expected.iter().map(|(name, _)| format!("'{name}'"))).join(",");
        let pattern = Vec::from_iter(expected.iter().map(|(_, value)| *value)).join("|");
        let values = CommandValues::from([
            ("expected".to_owned(), (pattern, CaptureType::Text)),
            ("count".to_owned(), (expected.len().to_string(), CaptureType::Number)),
        ]);
        let arguments = format!("-Ne \"SHOW STATUS WHERE Variable_name IN ({names})\"");
        self.require_with(Operation::RequireStatus, &arguments, values, condition);
    }

    /// Appends the guard that fails unless a recovery prints the position that the plan expects, or that a person inserts.
    pub(crate) fn require_recovered_position(&mut self) {
        let filter = self.shell.find_position();
        self.ending_with(Operation::PrintRecoveredPosition, "", CommandValues::new(), |print| Line::Require {
            test: Command::joined(&[print, filter], " | "),
            condition: "the data must be at the chosen position".to_owned(),
        });
    }

    /// Appends the guard that fails unless `grastate.dat` has this seqno, or else -1 if it `may_be_reset`.
    pub(crate) fn require_saved_seqno(&mut self, seqno: i64, may_be_reset: bool) {
        let (pattern, condition) = (seqno_pattern(seqno, may_be_reset), format!("the data must be at seqno {seqno}"));
        self.require_with(Operation::PrintSavedSeqno, &pattern, CommandValues::new(), &condition);
    }

    /// Stores the output of `operation` in the shell variable `name`. Returns the template with which a later line passes
    /// the words of that output, after a space. That is empty if the platform lacks the operation.
    pub(crate) fn capture(
        &mut self,
        name: &'static str,
        operation: Operation,
        arguments: &str,
        values: CommandValues,
    ) -> String {
        self.ending_with(operation, arguments, values, |command| Line::Capture { name, command });
        if self.shell.supports(operation) { format!(" ${name}") } else { String::new() }
    }

    /// Adds a sentence to the text of the step.
    pub(crate) fn explain(&mut self, sentence: &str) {
        if !sentence.is_empty() {
            self.notes += &format!(" {}", sentence.trim_start());
        }
    }

    /// Returns the command, or `None` if there are no lines.
    pub(crate) fn command(&self) -> Option<Command> {
        match &self.lines[..] {
            [] => None,
            [Line::Run(only)] => Some(only.clone()),
            lines => Some(Command::script(lines)),
        }
    }

    /// Appends an operation whose last command `convert` turns into another kind of line.
    fn ending_with(
        &mut self,
        operation: Operation,
        arguments: &str,
        values: CommandValues,
        convert: impl FnOnce(Command) -> Line,
    ) {
        let mut lines = self.lines_of(operation, arguments, values);
        match lines.pop() {
            Some(Line::Run(last)) => lines.push(convert(last)),
            other => lines.extend(other),
        }
        self.extend(lines);
    }

    /// Returns the lines of an operation, and records what it needs.
    fn lines_of(&mut self, operation: Operation, arguments: &str, values: CommandValues) -> Vec<Line> {
        let platform = &self.shell.host.platform;
        self.needs_open_volume |= platform.needs_open_volume(operation);
        self.explain(&platform.note(operation));

        // Its variables and settings must not reach the later lines.
        let lines = self.shell.lines(operation, arguments, values);
        if platform.is_chained(operation) { vec![Line::Run(Command::script(&lines))] } else { lines }
    }

    /// Appends lines that may be for other nodes.
    pub(crate) fn extend(&mut self, lines: impl IntoIterator<Item = Line>) {
        for line in lines {
            let is_captured = matches!(line, Line::Capture { .. }) && self.lines.contains(&line);
            if !is_captured {
                self.lines.push(line);
            }
        }
    }
}
