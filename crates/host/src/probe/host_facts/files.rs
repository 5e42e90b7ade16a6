//! Converts the output of `stat` and `find` to the lines of host facts.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use galera_rca_node::host_facts::{MISSING, SYSTEM_DIRECTORIES};
use regex::Regex;

use super::{Answer, Rows, row};

/// Makes `stat` print the same columns as [`list_command`]. Both begin the type of a directory with `d`.
pub(super) const STAT_FORMAT: &str = "%F:%U:%G:%a:%Y:%n";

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

/// Returns the command that lists the entries of directories, whose paths must be absolute.
pub(super) fn list_command<'a>(directories: &[&'a str]) -> Vec<&'a str> {
    [&["find", "-L"], directories, &["-mindepth", "1", "-maxdepth", "1", "-printf", r"%y:%u:%g:%m:%Ts:%p\n"]].concat()
}

/// Returns the line for the result of `stat`, or `None` if it is unknown whether the path exists.
pub(super) fn path(path: &str, answer: &Answer) -> Option<Vec<String>> {
    match answer.if_successful() {
        Some(output) => entry(output.lines().next()?),
        None => (answer.status == Some(1) && answer.error.contains("No such file")).then(|| row([path, MISSING])),
    }
}

/// Returns the lines for the output of [`list_command`], sorted by path.
pub(super) fn entries(output: &str) -> Option<Rows> {
    let mut rows = output.lines().map(entry).collect::<Option<Rows>>()?;
    rows.sort();
    Some(rows)
}

/// Returns the subdirectories and the server's files in a data directory. Returns `None` for a directory that has only
/// other entries, because an option file could otherwise have any directory listed through `sudo`.
pub(super) fn data_entries(output: &str) -> Option<Rows> {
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
pub(super) fn outside_files(answer: &Answer) -> Option<Rows> {
    let paths = BTreeSet::from_iter(answer.output.lines());
    matches!(answer.status, Some(0 | 1)).then(|| paths.into_iter().map(|path| row([path])).collect())
}

/// Returns the links to a directory or a file among lines of the form `TYPE:PATH`.
pub(super) fn links(output: &str) -> Rows {
    let paths = output.lines().filter_map(|line| line.strip_prefix("d:").or(line.strip_prefix("f:")));
    BTreeSet::from_iter(paths).into_iter().map(|path| row([path])).collect()
}

/// Returns the first of the relative paths in `output` that an SST deletes although they are not the server's.
pub(super) fn foreign_files(output: &str) -> Rows {
    let paths = BTreeSet::from_iter(output.lines().filter(|path| !OWN_FILE.is_match(path)));
    paths.into_iter().take(MAX_FOREIGN_FILES).map(|path| row([path])).collect()
}

fn entry(line: &str) -> Option<Vec<String>> {
    let [kind, owner, group, mode, modified, path] = Vec::from_iter(line.splitn(6, ':'))[..] else { return None };
    // `find -L` shows a link only if its target is missing, which may be a database on a volume that is not mounted.
    let kind = if kind.starts_with(['d', 'l']) { "directory" } else { "file" };
    Some(row([path, kind, owner, group, mode, modified]))
}
