//! The facts about programs and single files.

use std::path::Path;

use galera_rca_log::parse::sensitive::NameKind;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, Scope, row, unless_empty};

/// The cell of a program or file that does not exist.
pub const MISSING: &str = "missing";

/// The cell of a program that exists.
pub const INSTALLED: &str = "installed";

/// Makes `stat` print the same columns as [`list_command`]. Both begin the type of a directory with `d`.
const STAT_FORMAT: &str = "%F:%U:%G:%a:%Y:%n";

/// The cells of a [`FileEntry`]: its path, and either [`MISSING`] or its type, owner, group, octal mode and time.
const ENTRY: &[Content] = &[Content::PATH, Content::Keyword, Content::USER, Content::USER];

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "program",
        commands: |scope| scope.programs.iter().map(|name| FactCommand::new(&["command", "-v", name])).collect(),
        rows: programs,
        store: |facts, lines| facts.programs = lines.parse(parse_program),
        contents: |_| &[Content::Text(NameKind::File)],
    },
    Fact {
        name: "path",
        commands: examine_paths,
        rows: paths,
        store: |facts, lines| facts.paths = lines.parse(parse_entry),
        contents: |_| ENTRY,
    },
    Fact {
        name: "option-entry",
        commands: |scope| {
            let directories = Vec::from_iter(scope.option_directories.iter().map(String::as_str));
            list_command(&directories).only_if(!directories.is_empty())
        },
        rows: |_, answers| entries(answers[0].if_successful()?),
        store: |facts, lines| facts.option_entries = lines.parse(parse_entry),
        contents: |_| ENTRY,
    },
];

/// Whether a program is in the `PATH` of the user who gathered the facts, or in an `sbin` directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    pub name: String,
    pub is_installed: bool,
}

/// A file or directory. Symbolic links are followed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileEntry {
    pub path: String,
    /// `None` if it does not exist.
    pub metadata: Option<FileMetadata>,
}

/// The type, owner, mode and time of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileMetadata {
    pub is_directory: bool,
    pub owner: String,
    pub group: String,
    /// The permission bits.
    pub mode: u32,
    /// Seconds since 1970 on the host's clock.
    pub modified: i64,
}

fn programs(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    let answered = scope.programs.iter().zip(answers).filter(|(_, answer)| answer.status.is_some());
    unless_empty(
        answered.map(|(name, answer)| row([name, answer.if_successful().map_or(MISSING, |_| INSTALLED)])).collect(),
    )
}

/// Returns the command that describes one path, in the form of [`list_command`].
pub(super) fn examine(path: &Path) -> FactCommand {
    FactCommand::on_paths(&["stat", "-L", "-c", STAT_FORMAT], [path])
}

fn examine_paths(scope: &Scope) -> Vec<FactCommand> {
    let markers = scope.markers.iter().map(|marker| examine(marker).privileged(Privilege::Never));
    scope.paths.iter().map(|path| examine(path)).chain(markers).collect()
}

/// Returns the lines for the results of `stat`. There is none for a path of which it is unknown whether it exists.
fn paths(scope: &Scope, answers: &[&Answer]) -> Option<Rows> {
    let mut rows = Rows::new();
    for (path, answer) in scope.paths.iter().chain(&scope.markers).zip(answers) {
        if let Some(output) = answer.if_successful() {
            rows.extend(output.lines().next().and_then(entry));
        } else if answer.status == Some(1) && answer.error.contains("No such file") && scope.paths.contains(path) {
            rows.push(row([&path.to_string_lossy(), MISSING]));
        }
    }
    unless_empty(rows)
}

/// Returns the command that lists the entries of directories, whose paths must be absolute.
pub(super) fn list_command(directories: &[&str]) -> FactCommand {
    let options = ["-mindepth", "1", "-maxdepth", "1", "-printf", r"%y:%u:%g:%m:%Ts:%p\n"];
    FactCommand::new(&[&["find", "-L"], directories, &options].concat())
}

/// Returns the lines for the output of [`list_command`], sorted by path.
pub(super) fn entries(output: &str) -> Option<Rows> {
    let mut rows = output.lines().map(entry).collect::<Option<Rows>>()?;
    rows.sort();
    Some(rows)
}

fn entry(line: &str) -> Option<Vec<String>> {
    let [kind, owner, group, mode, modified, path] = Vec::from_iter(line.splitn(6, ':'))[..] else { return None };
    // `find -L` shows a link only if its target is missing, which may be a database on a volume that is not mounted.
    let kind = if kind.starts_with(['d', 'l']) { "directory" } else { "file" };
    Some(row([path, kind, owner, group, mode, modified]))
}

fn parse_program(cells: &[&str]) -> Option<Program> {
    let [name, state @ (INSTALLED | MISSING)] = *cells else { return None };
    Some(Program { name: name.into(), is_installed: state == INSTALLED })
}

pub(super) fn parse_entry(cells: &[&str]) -> Option<FileEntry> {
    let metadata = match *cells {
        [_, MISSING] => None,
        [_, kind @ ("directory" | "file"), owner, group, mode, modified] => Some(FileMetadata {
            is_directory: kind == "directory",
            owner: owner.into(),
            group: group.into(),
            mode: u32::from_str_radix(mode, 8).ok()?,
            modified: modified.parse().ok()?,
        }),
        _ => return None,
    };
    Some(FileEntry { path: cells[0].into(), metadata })
}
