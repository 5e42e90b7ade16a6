//! Guesses from its name whether a file found in a directory is a log. Files that the user names explicitly are not
//! subject to this check.

use galera_rca_log::file_name::{LogName, is_generic, strip_suffix_ignore_case};

/// Extensions of files that are found next to logs and may contain text or timestamps, but are not logs.
const NON_LOG_EXTENSIONS: &[&str] = &[
    ".sql", ".cnf", ".conf", ".ini", ".pem", ".crt", ".key", ".dat", ".cache", ".ibd", ".frm", ".par", ".myd", ".myi",
    ".mai", ".mad", ".trg", ".trn", ".opt", ".pid", ".sock", ".index", ".info", ".md", ".html", ".toml", ".yaml",
    ".yml", ".json", ".tsv", ".csv", ".sh", ".py", ".service",
];

/// What a file name suggests about the file. The variants are ordered from most to least likely to be a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum NameHint {
    /// The name is typical of a log.
    Log,
    /// The name is inconclusive, so the content must decide.
    Unknown,
    /// The name indicates another kind of file, a hidden file or an editor backup.
    NotLog,
}

/// Classifies a file name, ignoring rotation and compression suffixes.
pub(super) fn classify_name(file_name: &str) -> NameHint {
    if file_name.starts_with('.') || file_name.ends_with('~') {
        return NameHint::NotLog;
    }
    let base = LogName::parse(file_name).base;
    let has_extension = |extension: &str| strip_suffix_ignore_case(&base, extension).is_some();
    let has_prefix = |start: &str| file_name.get(..start.len()).is_some_and(|head| head.eq_ignore_ascii_case(start));
    let ends_as_log =
        has_extension(".log") || has_extension(".err") || (has_prefix("journal") && has_extension(".json"));
    let starts_as_log = ["mysqld.log", "mariadb.log", "error.log"].into_iter().any(has_prefix);
    if ends_as_log || starts_as_log || is_generic(&base) {
        NameHint::Log
    } else if NON_LOG_EXTENSIONS.iter().any(|extension| has_extension(extension)) {
        NameHint::NotLog
    } else {
        NameHint::Unknown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_names_are_recognized() {
        let logs = [
            "node1.log",
            "NODE1.LOG",
            "host.err",
            "error.log.1",
            "x.log-20241124.gz",
            "x.log.3.zst",
            "mysqld.log.saved",
            "error.log.broken",
            "syslog",
            "syslog.1",
            "messages-20241124",
            "journal-node2.json",
            "4f5c-json.log",
            "mysqld",
        ];
        for name in logs {
            assert_eq!(classify_name(name), NameHint::Log, "{name}");
        }
    }

    #[test]
    fn other_names_are_rejected_or_unknown() {
        for name in ["my.cnf", "case.json", "t1.ibd", ".hidden.log", "a.log~", "dump.sql.gz"] {
            assert_eq!(classify_name(name), NameHint::NotLog, "{name}");
        }
        for name in ["node1.txt", "node1", "192.168.1.11", "ibdata1", "mysql-bin.000001", "out"] {
            assert_eq!(classify_name(name), NameHint::Unknown, "{name}");
        }
    }
}
