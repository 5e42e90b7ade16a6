//! The facts about the files in the data directory.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::declaration::{Answer, Content, Fact, FactCommand, Privilege, Rows, Scope, Wait, row};
use super::files::{entries, list_command, parse_entry};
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

/// The engines besides InnoDB that every server has, each with the extension and the size of an empty table's data file.
const OTHER_ENGINES: [(&str, &str, u64); 3] = [("Aria", ".MAD", 8192), ("CSV", ".CSV", 0), ("MyISAM", ".MYD", 0)];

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
        name: "non-innodb-engine",
        commands: |scope| {
            scan(scope, &["find", "-L", DATADIR, "-maxdepth", "2", "-name", "*.[CM][ASY][DV]", "-printf", r"%s %P\n"])
        },
        rows: |_, answers| scan_of_data(answers)?.if_successful().map(engines_with_rows),
        store: |facts, lines| facts.non_innodb_engines = lines.parse(parse_text),
        contents: |_| &[Content::Fixed],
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
    let mut rows = entries(output)?;
    for row in &mut rows {
        row[0] = row[0].rsplit('/').next()?.to_owned();
    }
    let is_server_file = |row: &Vec<String>| SERVER_FILES.contains(&row[0].as_str());
    let is_empty = rows.iter().all(|row| SYSTEM_DIRECTORIES.contains(&row[0].as_str()));
    rows.retain(|row| row[1] == "directory" || is_server_file(row));
    (is_empty || rows.iter().any(is_server_file)).then_some(rows)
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

/// Returns those of the [`OTHER_ENGINES`] with which a table of a user has rows, from lines of the form `SIZE PATH`.
fn engines_with_rows(output: &str) -> Rows {
    let mut engines = BTreeSet::new();
    for (size, path) in output.lines().filter_map(|line| line.split_once(' ')) {
        let is_of_user = path.split_once('/').is_some_and(|(schema, _)| !SYSTEM_DIRECTORIES.contains(&schema));
        for (engine, extension, empty_size) in OTHER_ENGINES {
            if is_of_user && path.ends_with(extension) && size.parse().is_ok_and(|size: u64| size > empty_size) {
                engines.insert(engine);
            }
        }
    }
    engines.into_iter().map(|engine| row([engine])).collect()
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
    fn only_tables_of_users_with_rows_count() {
        let without_rows = "16384 mysql/global_priv.MAD\n8192 shop/a.MAD\n0 shop/b.MYD\n0 shop/c.CSV\n70 export.CSV\n";
        assert_eq!(engines_with_rows(without_rows), Rows::new());
        let with_rows = "16384 shop/a.MAD\n7 shop/b.MYD\n7 test/b#P#p0.MYD\n";
        assert_eq!(engines_with_rows(with_rows), [["Aria"], ["MyISAM"]]);
    }
}
