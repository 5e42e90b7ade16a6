//! The facts about the files in the data directory.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, Scope, Wait, row};
use super::files::{entries, examine, list_command, parse_entry};
use super::parse_text;

/// The directories in a data directory that are not databases of a user. `test` may have a user's tables.
pub const SYSTEM_DIRECTORIES: [&str; 5] = ["mysql", "performance_schema", "sys", "lost+found", ".sst"];

/// The files of a data directory that are listed. The names of the others, such as binary logs, are up to the user.
const SERVER_FILES: [&str; 8] = [
    "aria_log_control",
    "galera.cache",
    "grastate.dat",
    "gvwstate.dat",
    "ib_logfile0",
    "ibdata1",
    "sst_in_progress",
    "wsrep_sst.pid",
];

/// The files that show a run of the server, even without Galera. A shutdown writes the first, and the second remains after
/// a kill. The other files of InnoDB also change when only the position is recovered.
const RUN_FILES: [&str; 2] = ["ib_buffer_pool", "ibtmp1"];

/// Matches the relative paths of the files that a server or an SST creates in a data directory, and of those that an SST
/// keeps (`cpat` in `wsrep_sst_mariabackup`).
static OWN_FILE: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?x)
        ^[^/]+/[^/]+\.(frm|ibd|isl|opt|par|sdi|M[AY][DI]|MRG|CS[MV]|TR[GN]|AR[MZ])$
        | ^[^/]+(\.(pem|log|err|pid|flag|info|index|state|cache|0[0-9]+|idx)|_info|_history)$
        | ^(ib_|ibdata|ibtmp|undo[0-9_]|aria_log|g(ra|vw)state|gcache\.|auto\.cnf|mysql\.ibd|backup-my\.cnf|RPM_UPGRADE)
        | ^(sst_in_progress|wsrep_|rsync_sst|xtrabackup_|mariadb_backup_|[.\#])";
    Regex::new(pattern).expect("the pattern is valid")
});

/// A few names are enough to make a person look at the directory.
const MAX_FOREIGN_FILES: usize = 20;

/// The extensions of the files of InnoDB's tables, and of those that have only a definition.
const INNODB_EXTENSIONS: [&str; 8] = ["frm", "ibd", "isl", "cfg", "par", "MRG", "TRG", "TRN"];

/// Stands for the data directory in a command.
const DATADIR: &str = "{datadir}";

pub(super) const FACTS: &[Fact] = &[
    Fact {
        name: "data-entry",
        commands: list,
        rows: |_, answers| data_entries(answers[0].if_successful()?),
        store: |facts, lines| facts.data_entries = lines.parse(parse_entry),
        contents: |cells| match cells {
            [name, kind, ..] if *kind == "file" || SYSTEM_DIRECTORIES.contains(name) => {
                &[Content::Fixed, Content::Keyword, Content::USER, Content::USER]
            }
            _ => &[Content::Object, Content::Keyword, Content::USER, Content::USER],
        },
    },
    Fact {
        name: "run-file",
        commands: list_with_pid_file,
        rows: |_, answers| run_files(answers),
        store: |facts, lines| facts.run_files = lines.parse(parse_entry),
        contents: |_| &[Content::Fixed, Content::Keyword, Content::USER, Content::USER],
    },
    Fact {
        name: "linked-table",
        commands: |scope| scan(scope, &["find", "-L", DATADIR, "-maxdepth", "2", "-name", "*.isl", "-printf", r"%P\n"]),
        rows: |_, answers| Some(answers[1].if_successful()?.lines().map(|path| row([path])).collect()),
        store: |facts, lines| facts.linked_tables = lines.parse(parse_text),
        contents: |_| &[Content::Object],
    },
    Fact {
        name: "outside-file",
        commands: |scope| scan(scope, &["grep", "-R", "-h", "--include=*.isl", "^/.*[.]ibd$", DATADIR]),
        rows: |_, answers| outside_files(scan_of_data(answers)?),
        store: |facts, lines| facts.outside_files = lines.parse(parse_text),
        contents: |_| &[Content::Private],
    },
    Fact {
        name: "data-link",
        commands: |scope| scan(scope, &["find", "-H", DATADIR, "-maxdepth", "2", "-type", "l", "-printf", r"%Y:%P\n"]),
        rows: |_, answers| scan_of_data(answers)?.if_successful().map(links),
        store: |facts, lines| facts.data_links = lines.parse(parse_text),
        contents: |_| &[Content::Object],
    },
    Fact {
        name: "other-engine-table",
        commands: |scope| scan(scope, &["find", "-L", DATADIR, "-maxdepth", "2", "-type", "f", "-printf", r"%P\n"]),
        rows: |_, answers| scan_of_data(answers)?.if_successful().map(other_engine_tables),
        store: |facts, lines| facts.other_engine_tables = lines.parse(parse_text),
        contents: |_| &[Content::Private],
    },
    Fact {
        name: "foreign-file",
        commands: |scope| scan(scope, &["find", "-H", DATADIR, "-maxdepth", "4", "-type", "f", "-printf", r"%P\n"]),
        rows: |_, answers| scan_of_data(answers)?.if_successful().map(foreign_files),
        store: |facts, lines| facts.foreign_files = lines.parse(parse_text),
        contents: |_| &[Content::Private],
    },
];

/// Returns the table of an entry of [`super::HostFacts::linked_tables`] as `SCHEMA.TABLE`, in the encoding of file names. The
/// link of a partition is named `SCHEMA/TABLE#P#PARTITION.isl`, and stands for its table.
pub fn linked_table_name(path: &str) -> String {
    let stem = path.trim_end_matches(".isl");
    stem.split_once('#').map_or(stem, |(table, _)| table).replace('/', ".")
}

fn list(scope: &Scope) -> Vec<FactCommand> {
    let datadir = scope.datadir.iter().map(|datadir| datadir.to_string_lossy());
    datadir.map(|datadir| list_command(&[&datadir]).privileged(Privilege::IfDenied)).collect()
}

/// Returns the listing of the data directory, followed by a command that reads all directories in it.
fn scan(scope: &Scope, words: &[&str]) -> Vec<FactCommand> {
    let Some(datadir) = scope.datadir.as_ref().map(|datadir| datadir.to_string_lossy()) else { return Vec::new() };
    let words = Vec::from_iter(words.iter().map(|word| if *word == DATADIR { &*datadir } else { *word }));
    let mut commands = list(scope);
    commands.push(FactCommand::new(&words).privileged(Privilege::IfDenied).waiting_for(Wait::DirectoryScan));
    commands
}

/// Returns the second answer to [`scan`]. Nothing is recorded of a directory that does not look like a data directory.
fn scan_of_data<'a>(answers: &[&'a Answer]) -> Option<&'a Answer> {
    data_entries(answers[0].if_successful()?).map(|_| answers[1])
}

/// Returns the subdirectories and the server's files in a data directory. Returns `None` for a directory that has only
/// other entries, because an option file could otherwise have any directory listed through `sudo`.
fn data_entries(output: &str) -> Option<Rows> {
    let mut rows = entries_by_name(output)?;
    let is_server_file = |row: &Vec<String>| SERVER_FILES.contains(&row[0].as_str());
    let is_empty = rows.iter().all(|row| SYSTEM_DIRECTORIES.contains(&row[0].as_str()));
    rows.retain(|row| row[1] == "directory" || is_server_file(row));
    (is_empty || rows.iter().any(is_server_file)).then_some(rows)
}

/// Returns the listing of the data directory, followed by a command that examines the pid file.
fn list_with_pid_file(scope: &Scope) -> Vec<FactCommand> {
    let mut commands = list(scope);
    let pid_file = scope.accessed_paths.iter().find(|path| path.extension() == Some("pid".as_ref()));
    commands.extend(pid_file.filter(|_| scope.datadir.is_some()).map(|path| examine(path)));
    commands
}

/// Returns the [`RUN_FILES`] and the pid file, which remains after a kill even if a recovery then deletes `ibtmp1`.
fn run_files(answers: &[&Answer]) -> Option<Rows> {
    let mut rows = entries_by_name(answers[0].if_successful()?)?;
    rows.retain(|row| RUN_FILES.contains(&row[0].as_str()));

    let pid_file = answers.get(1).and_then(|answer| entries(answer.if_successful()?));
    for mut row in pid_file.into_iter().flatten() {
        // Its real name can be that of the host.
        "pid".clone_into(&mut row[0]);
        rows.push(row);
    }
    Some(rows)
}

/// Returns the entries in the listing of one directory, each with its name instead of its path.
fn entries_by_name(output: &str) -> Option<Rows> {
    let mut rows = entries(output)?;
    for row in &mut rows {
        row[0] = row[0].rsplit('/').next()?.to_owned();
    }
    Some(rows)
}

/// Returns the paths that `grep` has found in the `.isl` files, or `None` if it failed. It exits with 1 if there is none.
fn outside_files(answer: &Answer) -> Option<Rows> {
    let paths = BTreeSet::from_iter(answer.output.lines());
    matches!(answer.status, Some(0 | 1)).then(|| paths.into_iter().map(|path| row([path])).collect())
}

/// Returns the links to a directory or a file among lines of the form `TYPE:PATH`.
fn links(output: &str) -> Rows {
    let paths = output.lines().filter_map(|line| line.strip_prefix("d:").or(line.strip_prefix("f:")));
    BTreeSet::from_iter(paths).into_iter().map(|path| row([path])).collect()
}

/// Returns the first tables of users that have a file of an unknown kind among the relative paths in `output`. The size of
/// such a file proves nothing, because Aria can have rows only in its log.
fn other_engine_tables(output: &str) -> Rows {
    let files = Vec::from_iter(output.lines().filter_map(|path| path.rsplit_once('.')));
    let defined = BTreeSet::from_iter(files.iter().filter(|(_, extension)| *extension == "frm").map(|(stem, _)| *stem));

    let mut tables = BTreeSet::new();
    for (stem, extension) in files.into_iter().filter(|(_, extension)| !INNODB_EXTENSIONS.contains(extension)) {
        let table = stem.split_once("#P#").map_or(stem, |(table, _)| table);
        let is_of_user = table.split_once('/').is_some_and(|(schema, _)| !SYSTEM_DIRECTORIES.contains(&schema));
        // MySQL 8 has no `.frm` files.
        if is_of_user && (defined.contains(table) || extension == "MYD") {
            tables.insert(table);
        }
    }
    tables.into_iter().take(MAX_FOREIGN_FILES).map(|table| row([table])).collect()
}

/// Returns the first of the relative paths in `output` that an SST deletes although they are not the server's.
fn foreign_files(output: &str) -> Rows {
    let paths = BTreeSet::from_iter(output.lines().filter(|path| !OWN_FILE.is_match(path)));
    paths.into_iter().take(MAX_FOREIGN_FILES).map(|path| row([path])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_tables_of_users_with_another_engine_count() {
        let tables = |paths: &str| other_engine_tables(&paths.replace(' ', "\n")).concat();
        let harmless =
            "mysql/db.frm mysql/db.MAD shop/a.frm shop/a.ibd shop/a.TRG shop/db.opt shop/notes.txt export.CSV";
        assert_eq!(tables(harmless), Vec::<String>::new());
        let others = "shop/a.frm shop/a.ARZ shop/b.frm shop/b#P#p0.MAD shop/b#P#p0.MAI test/c.MYD";
        assert_eq!(tables(others), ["shop/a", "shop/b", "test/c"]);
    }
}
