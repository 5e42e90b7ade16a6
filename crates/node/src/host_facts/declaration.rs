//! The types with which a fact is declared, and the conversion of the answers of a host to the text of its facts.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use galera_rca_log::parse::sensitive::NameKind;

use super::{Cited, FactList, HEADER, HostFacts, Section, all_facts, format_fact};

/// A fact with more lines than this is left unknown, because a part of it would prove nothing.
const MAX_ROWS: usize = 5_000;

/// The second cell of the line of a subject that could not be examined. The third has the reason.
const UNKNOWN: &str = "unknown";

/// The lines of a fact, each as its cells after the name of the fact.
pub(super) type Rows = Vec<Vec<String>>;

/// Everything about one fact: how it is gathered, saved, parsed and redacted.
pub(super) struct Fact {
    /// The first cell of its lines.
    pub name: &'static str,
    /// Returns its read-only commands. There are none if the scope does not need the fact.
    pub commands: fn(&Scope) -> Vec<FactCommand>,
    /// Converts the answers, which are parallel to those commands. Returns `None` if the fact is unknown.
    pub rows: fn(&Scope, &[&Answer]) -> Option<Rows>,
    /// Parses its lines into its field.
    pub store: fn(&mut HostFacts, &Section<'_>),
    /// Says for the cells of one line what each contains. [`Content::Keyword`] applies to further cells.
    pub contents: fn(&[&str]) -> &'static [Content],
}

/// What a cell contains, which decides how it is redacted.
#[derive(Clone, Copy, Debug)]
pub enum Content {
    /// A word or number of the format, which is always kept.
    Fixed,
    /// Text that is kept only if it is a number or a generic word.
    Keyword,
    /// Names of this kind, separated by spaces.
    Names(NameKind),
    /// Text in which the words that are not generic are names of this kind.
    Text(NameKind),
    /// `SCHEMA` or `SCHEMA/TABLE.isl`.
    Object,
    /// Text of which any part can be the name of a table or a customer. It is masked, because no diagnosis needs it.
    Private,
    /// An option of the server.
    Argument,
    /// A kernel function. An unusual one is masked and not learned, because rules read the same names in kernel logs.
    WaitChannel,
}

impl Content {
    pub(super) const PATH: Self = Self::Text(NameKind::Directory);
    pub(super) const USER: Self = Self::Text(NameKind::User);

    /// Returns what the cell at `column` of a line contains. Column 0 has the name of the fact.
    pub fn of_cell(cells: &[&str], column: usize) -> Self {
        let is_count = cells[column].strip_suffix(" found").is_some_and(|count| count.parse::<u64>().is_ok());
        match all_facts().find(|fact| fact.name == cells[0]) {
            _ if is_count => Self::Fixed,
            None => Self::Text(NameKind::Host),
            Some(_) if column == 0 => Self::Fixed,
            Some(fact) => match cells {
                [_, _, UNKNOWN, _] if column > 1 => [Self::Fixed, Self::Private][column - 2],
                _ => (fact.contents)(&cells[1..]).get(column - 1).copied().unwrap_or(Self::Keyword),
            },
        }
    }
}

/// What is examined on a host. Each path must be absolute, and no name may begin with a hyphen.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    /// The data directory, whose files are listed.
    pub datadir: Option<PathBuf>,
    /// The directories that the option files include.
    pub option_directories: Vec<String>,
    /// The directory of the error log.
    pub log_directory: Option<String>,
    /// The names of which the first that exists is the server's unit.
    pub units: Vec<String>,
    /// The process of the running server.
    pub process_id: Option<u32>,
    pub needs_addresses: bool,
    /// Whether the interfaces and the table of tracked connections are needed.
    pub needs_links: bool,
    /// The addresses of peers whose routes are needed.
    pub routed: BTreeSet<String>,
    /// The addresses to ping, each with the size of a full packet in bytes, or `None` for small ones.
    pub pings: BTreeSet<(String, Option<u64>)>,
    /// The addresses of peers whose entries in the neighbor table are needed.
    pub neighbors: BTreeSet<String>,
    pub needs_firewall: bool,
    pub needs_mounts: bool,
    /// Whether the states of the packages and the releases of the programs are needed.
    pub needs_packages: bool,
    /// Whether the package operations, boots, mounts and commands of the host are needed.
    pub needs_operations: bool,
    /// Whether the memory, and what a boot would start and load, are needed.
    pub needs_boot: bool,
    /// The directory of the index of the binary logs, and a pattern for its name.
    pub binary_log_index: Option<(PathBuf, String)>,
    /// The programs and libraries whose dependencies are listed. Only root may be able to change them.
    pub libraries: BTreeSet<PathBuf>,
    /// The file with the encryption keys.
    pub key_file: Option<PathBuf>,
    /// The ports whose listeners and firewall rules are kept.
    pub ports: BTreeSet<u16>,
    /// The ports whose connections are listed.
    pub cluster_ports: BTreeSet<u16>,
    /// The names to resolve.
    pub hosts: BTreeSet<String>,
    /// The hosts and group ports to dial.
    pub peers: BTreeSet<(String, u16)>,
    pub programs: BTreeSet<String>,
    /// The paths whose existence, owner and mode are needed.
    pub paths: BTreeSet<PathBuf>,
    /// The files that deployment tools leave. They are recorded only if they exist.
    pub markers: BTreeSet<PathBuf>,
    /// The paths for which every component is examined.
    pub accessed_paths: BTreeSet<PathBuf>,
    /// The paths for which it is needed whether an attribute forbids changing them.
    pub protected_paths: BTreeSet<PathBuf>,
    /// The users whose groups are needed.
    pub users: BTreeSet<String>,
    /// The paths whose file systems are measured. They need not exist.
    pub measured_paths: BTreeSet<PathBuf>,
    /// The paths for which the mode of their file systems is needed.
    pub mounted_paths: BTreeSet<PathBuf>,
    /// The files whose allocated size is needed.
    pub allocated_files: BTreeSet<PathBuf>,
}

impl Scope {
    /// Returns the commands of all facts, each only once. None depends on the output of another.
    pub fn commands(&self) -> Vec<FactCommand> {
        let mut commands = Vec::new();
        for command in all_facts().flat_map(|fact| (fact.commands)(self)) {
            if !commands.contains(&command) {
                commands.push(command);
            }
        }
        commands
    }

    /// Returns the text of the facts. A command that is not in `answers` counts as one that did not run.
    pub fn to_text(&self, answers: &BTreeMap<FactCommand, Answer>) -> String {
        let (mut text, no_answer) = (HEADER.to_owned(), Answer::default());
        for fact in all_facts() {
            let commands = (fact.commands)(self);
            let own = Vec::from_iter(commands.iter().map(|command| answers.get(command).unwrap_or(&no_answer)));
            if own.is_empty() {
                continue;
            }
            let rows = (fact.rows)(self, &own).filter(|rows| rows.len() <= MAX_ROWS);
            text.extend(rows.map(|rows| format_fact(fact.name, &rows)));
        }
        text
    }
}

/// A read-only command. It runs without a shell.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FactCommand {
    pub argv: Vec<String>,
    pub privilege: Privilege,
    pub wait: Wait,
    /// A script for `sed -nE`, through which the output passes on the host. It removes what must not leave the host.
    pub filter: Option<&'static str>,
}

/// When `collect` runs a command with `sudo`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Privilege {
    Never,
    IfDenied,
    /// Whenever it can, because the command succeeds without it but shows less.
    Preferred,
}

/// What a command waits for, which selects its time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    Nothing,
    Lookup,
    Connection,
    /// A pass over all directories of the data.
    DirectoryScan,
}

impl FactCommand {
    /// Returns the words of the command that applies a [`Self::filter`].
    pub fn filter_stage(script: &str) -> Vec<String> {
        row(["sed", "-nE", script])
    }

    pub(super) fn new(words: &[&str]) -> Self {
        let argv = words.iter().map(|word| (*word).to_owned()).collect();
        Self { argv, privilege: Privilege::Never, wait: Wait::Nothing, filter: None }
    }

    /// Returns the command with `paths` as its last arguments. It uses `sudo` if access is denied.
    pub(super) fn on_paths<'a>(words: &[&str], paths: impl IntoIterator<Item = &'a Path>) -> Self {
        let mut command = Self::new(words).privileged(Privilege::IfDenied);
        command.argv.extend(paths.into_iter().map(|path| path.to_string_lossy().into_owned()));
        command
    }

    pub(super) fn privileged(self, privilege: Privilege) -> Self {
        Self { privilege, ..self }
    }

    pub(super) fn waiting_for(self, wait: Wait) -> Self {
        Self { wait, ..self }
    }

    /// Returns a list with only this command, or an empty one.
    pub(super) fn only_if(self, is_needed: bool) -> Vec<Self> {
        Vec::from_iter(is_needed.then_some(self))
    }
}

/// The result of one command on a host.
#[derive(Clone, Debug, Default)]
pub struct Answer {
    /// `None` if the command did not run to its end, or if its output is incomplete.
    pub status: Option<i32>,
    pub output: String,
    /// Its standard error, or why it did not run.
    pub error: String,
}

impl Answer {
    /// Returns the output if the command has exited with status 0.
    pub fn if_successful(&self) -> Option<&str> {
        (self.status == Some(0)).then_some(&self.output)
    }

    /// Returns the line that says best why the command has failed.
    pub(super) fn describe_failure(&self) -> &str {
        let mut lines = self.error.lines().chain(self.output.lines());
        let reason = lines.clone().find(|line| line.contains("Permission denied")).or_else(|| lines.next());
        reason.unwrap_or("the command that examines this printed nothing").trim()
    }
}

/// What was found out about a path or a user, or why nothing was.
#[derive(Clone, Debug)]
pub struct Examined<T> {
    pub subject: String,
    pub result: Result<T, String>,
}

impl<T> Examined<T> {
    /// Parses a line of [`subject_row`]. `parse_value` gets the cells after the subject.
    pub(super) fn parse(cells: &[&str], parse_value: fn(&[&str]) -> Option<T>) -> Option<Self> {
        let (subject, cells) = cells.split_first()?;
        let result = if let [UNKNOWN, reason] = cells { Err((*reason).to_owned()) } else { Ok(parse_value(cells)?) };
        Some(Self { subject: (*subject).to_owned(), result })
    }

    /// Iterates over the results for `subject`.
    pub(super) fn all<'a>(
        fact: &'a Option<FactList<Self>>,
        subject: &Path,
    ) -> impl Iterator<Item = &'a Result<T, String>> {
        let items = fact.iter().flat_map(|list| &list.items).map(|Cited { value, .. }| value);
        items.filter(move |item| Path::new(&item.subject) == subject).map(|item| &item.result)
    }

    /// Returns the result for `subject`. The error is a clause that says why it is unknown.
    pub(super) fn find<'a>(fact: &'a Option<FactList<Self>>, subject: &Path) -> Result<&'a T, String> {
        let result =
            Self::all(fact, subject).next().ok_or_else(|| format!("{} was not examined", subject.display()))?;
        result.as_ref().map_err(String::clone)
    }
}

/// Returns a line for each of the `paths`, whose `answers` are in the same order. `cells` converts one answer.
pub(super) fn rows_by_path(
    paths: &BTreeSet<PathBuf>,
    answers: &[&Answer],
    cells: fn(&Path, &Answer) -> Option<Vec<String>>,
) -> Option<Rows> {
    Some(paths.iter().zip(answers).map(|(path, answer)| subject_row(path, cells(path, answer), answer)).collect())
}

/// Returns the line of a `subject` with these further `cells`. Without them, it has the reason in `answer`.
pub(super) fn subject_row(subject: &Path, cells: Option<Vec<String>>, answer: &Answer) -> Vec<String> {
    let cells = cells.filter(|_| answer.status.is_some());
    let mut line = row([&subject.to_string_lossy()]);
    line.extend(cells.unwrap_or_else(|| row([UNKNOWN, answer.describe_failure()])));
    line
}

pub(super) fn row<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.map(str::to_owned).to_vec()
}

pub(super) fn unless_empty(rows: Rows) -> Option<Rows> {
    (!rows.is_empty()).then_some(rows)
}
