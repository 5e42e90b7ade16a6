//! The commands of a plan as values, and the one function that joins several into a script.

use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::fmt;
use std::ops::Deref;
use std::sync::LazyLock;

use galera_rca_text::fill::{CommandValues, bind, fill_with};
use regex::{Captures, Regex};
use serde::{Deserialize, Serialize};

use crate::sizes::UNKNOWN_DATADIR;

/// A shell command that works in a new shell, and the names of the values that it lacks. It is serialized as its text.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Command {
    text: String,
    /// The text has `<name>` for each of these. A plan either asks a person for the value, or ends before the command.
    #[serde(skip)]
    open_values: BTreeSet<String>,
    /// Whether it has `||` or `;` outside any group, so that a script must put it in braces.
    #[serde(skip)]
    is_list: bool,
    #[serde(skip)]
    is_script: bool,
    /// The commands of a script, if it stores no output in a variable. Empty for any other command.
    #[serde(skip)]
    parts: Vec<String>,
}

/// One part of a script. If it fails, no later part is run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Line {
    /// A guard, which ends the script with a message unless `test` succeeds. `condition` is a clause without quotes or
    /// untrusted text. A guard also reports the failure of the other lines before it, so guards come first.
    Require {
        test: Command,
        condition: String,
    },
    /// Stores the output of `command` in the shell variable `name`. Unlike a substitution among the arguments of another
    /// command, an assignment fails if its command does.
    Capture {
        name: &'static str,
        command: Command,
    },
    Run(Command),
}

impl Command {
    /// Creates a command that lacks no value. All untrusted text in it must be quoted already.
    pub fn complete(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    /// Quotes `values` and inserts them into `template`, which must have no untrusted text.
    pub(crate) fn fill(template: &str, values: &CommandValues) -> Self {
        let filled = fill_with(template, values);
        let mut open_values = BTreeSet::from_iter(filled.missing);

        // The paths of a save are derived from that of the data directory.
        let used = bind([&template.to_owned()], &|name| values.get(name).cloned());
        if used.values().any(|(value, _)| value.starts_with(UNKNOWN_DATADIR)) {
            open_values.insert("datadir".to_owned());
        }
        Self { text: filled.text, open_values, ..Self::default() }
    }

    /// Reads a command of a procedure's table, which marks each value as `<name>`. `known` has the shell words for those
    /// values that the evidence shows, and the others stay open.
    pub(crate) fn from_procedure(template: &str, known: &[(&str, String)]) -> Self {
        static PLACEHOLDER: LazyLock<Regex> =
            LazyLock::new(|| Regex::new("'<(?<quoted>[a-z_]+)>'|<(?<bare>[a-z_]+)>").expect("a valid pattern"));

        let mut open_values = BTreeSet::new();
        let text = PLACEHOLDER.replace_all(template, |found: &Captures<'_>| {
            let name = found.name("quoted").or(found.name("bare")).map_or("", |name| name.as_str());
            let Some((_, word)) = known.iter().find(|(own, _)| *own == name) else {
                open_values.insert(name.to_owned());
                return found[0].to_owned();
            };
            // The paths of a save are derived from that of the data directory.
            open_values.extend(word.contains(UNKNOWN_DATADIR).then(|| "datadir".to_owned()));
            word.clone()
        });
        Self { text: text.into_owned(), open_values, ..Self::default() }
    }

    /// Prints `lines` as one command that stops at the first failure.
    ///
    /// The subshell keeps the variables to itself, and makes the last line a syntax error if it is pasted alone.
    pub fn script(lines: &[Line]) -> Self {
        let mut parts = Vec::new();
        if lines.iter().any(|line| matches!(line, Line::Require { .. })) {
            parts.push(Self::complete(r#"refuse() { echo "Not done: $1."; exit 1; }"#));
        }

        for line in lines {
            parts.push(match line {
                Line::Require { test, condition } => test.grouped().between("", &format!(" || refuse '{condition}'")),
                Line::Capture { name, command } => command.between(&format!("{name}=$("), ")"),
                Line::Run(command) => command.grouped(),
            });
        }

        let plain_part = |line: &Line| match line {
            Line::Require { test: command, .. } | Line::Run(command) => Some(command.grouped().text),
            Line::Capture { .. } => None,
        };
        let plain_parts = lines.iter().map(plain_part).collect::<Option<_>>().unwrap_or_default();
        Self { is_script: true, parts: plain_parts, ..Self::joined(&parts, " && ").between("( ", " )") }
    }

    /// Returns one command for each of `lines`, or a script if they depend on each other.
    pub(crate) fn from_lines(lines: &[Line]) -> Vec<Self> {
        let mut commands = Vec::new();
        for line in lines {
            let Line::Run(command) = line else { return vec![Self::script(lines)] };
            commands.push(command.clone());
        }
        commands
    }

    /// Returns whether the command is the result of [`Self::script`].
    pub(crate) fn is_script(&self) -> bool {
        self.is_script
    }

    /// Returns the commands that `&&` can join to one with the same effect, but without the messages of its guards.
    pub(crate) fn plain_parts(&self) -> Vec<String> {
        if self.parts.is_empty() { vec![self.grouped().text] } else { self.parts.clone() }
    }

    /// Joins `commands` with a `separator`, such as a pipe or a line break.
    pub(crate) fn joined(commands: &[Self], separator: &str) -> Self {
        let open_values = commands.iter().flat_map(|command| command.open_values.clone()).collect();
        Self { text: commands.join(separator), open_values, ..Self::default() }
    }

    /// Joins `commands` with `&&`, so that none runs after a failure.
    pub(crate) fn chain(commands: &[Self]) -> Self {
        Self::joined(&Vec::from_iter(commands.iter().map(Self::grouped)), " && ")
    }

    /// Returns a command that runs `fallback` if this one fails.
    #[must_use]
    pub fn or_else(self, fallback: Self) -> Self {
        Self { is_list: true, ..Self::joined(&[self, fallback], " || ") }
    }

    /// Surrounds the command with texts in which all untrusted text is quoted.
    pub(crate) fn between(&self, before: &str, after: &str) -> Self {
        Self { text: format!("{before}{}{after}", self.text), open_values: self.open_values.clone(), ..Self::default() }
    }

    /// Replaces the text with one that runs the same command, for example with `sudo`.
    pub(crate) fn rewritten(self, rewrite: fn(&str) -> String) -> Self {
        Self { text: rewrite(&self.text), parts: Vec::new(), ..self }
    }

    fn grouped(&self) -> Self {
        if self.is_list { self.between("{ ", "; }") } else { self.clone() }
    }

    /// Iterates over the names of the values that the command lacks.
    pub(crate) fn open_values(&self) -> impl Iterator<Item = &str> {
        self.open_values.iter().map(String::as_str)
    }

    /// Returns whether the command works without an inserted value.
    pub(crate) fn is_complete(&self) -> bool {
        self.open_values.is_empty()
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl Deref for Command {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl Borrow<str> for Command {
    fn borrow(&self) -> &str {
        &self.text
    }
}

impl PartialEq<&str> for Command {
    fn eq(&self, other: &&str) -> bool {
        self.text == *other
    }
}

impl fmt::Display for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.text, formatter)
    }
}
