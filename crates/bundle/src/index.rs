//! Writes the index of a bundle: what it has, what was left out, and why.

use std::collections::BTreeMap;
use std::path::PathBuf;

use galera_rca_document::printable::printable;
use galera_rca_node::layout::{FileKind, NODE_DIR_SUFFIX};
use galera_rca_report::markdown::code_block;
use galera_rca_report::ticket::Ticket;

use crate::redact::Redactor;

/// The name of the index in the bundle. An analysis ignores files with this extension.
pub const FILE_NAME: &str = "INDEX.md";

/// The files that support asks for first.
const EXPECTED_KINDS: [FileKind; 4] =
    [FileKind::ServerLog, FileKind::OptionFile, FileKind::Status, FileKind::StateFile];

const INTRODUCTION: &str = "\
# Support bundle

Start with `report.html` or `report.md`. To repeat the analysis, run `galera-rca` on this archive. If that
finds another cause, rely on the report, which was written from the original files.

- `report.html`, `report.md`, `diagnosis.json`: the diagnosis, the versions and settings, and any crash reports.
- `excerpts/`: the log lines around the evidence.
- `manifest.json`: the size and SHA-256 of each file.
";

const REDACTED: &str = "\
Names and addresses are replaced by pseudonyms, which are the same in all files. Use them in your reply, so that the sender
can translate it. SQL statements, row values, passwords and the comments of option files are removed.

`ip-1` is an IPv4 address and `ip6-1` an IPv6 address. `loopback-1`, `linklocal-1` and `linklocal6-1` have that scope. The
last lines of `host-facts.tsv` list the networks that contain each address.
";

const NOT_REDACTED: &str = "\
**This bundle is not redacted.** Only the passwords and comments of option files are removed.
";

const WHOLE_LOGS: &str = "\
Each log is copied in full, except for the records of other programs in a journal or syslog. `--since`, `--until` and
`--incident` limit only the report, so an analysis of this archive covers all incidents.";

/// What the index is written from.
pub struct Index<'a> {
    pub ticket: &'a Ticket,
    /// The path in the bundle and the kind of each file that comes from the inputs.
    pub files: &'a [(String, FileKind)],
    /// The path of each log that lacks the records of unrelated programs, and their number.
    pub removed_records: &'a [(String, u64)],
    /// The messages about inputs that could not be read completely.
    pub problems: &'a [String],
    /// The original paths of the files that are never shared, each with the reason.
    pub withheld: &'a [(PathBuf, &'static str)],
    pub redactor: Option<&'a Redactor>,
}

/// Teaches `redactor` the paths that the index and the names of the files can show.
pub fn learn_paths(problems: &[String], withheld: &[(PathBuf, &str)], redactor: &mut Redactor) {
    for (path, _) in withheld {
        redactor.add_path(&path.to_string_lossy());
    }
    for problem in problems {
        // A message starts with its path.
        let path = problem.split(": ").next().filter(|path| path.contains(['/', '.']) || !path.contains(' '));
        path.into_iter().for_each(|path| redactor.add_path(path));
    }
}

impl Index<'_> {
    /// Returns the text of the index. Paths and messages are untrusted, so they are in code blocks.
    pub fn to_markdown(&self) -> String {
        let directories = group_by_directory(self.files);
        let redact = |line: String| self.redactor.map_or_else(|| line.clone(), |redactor| redactor.redact(&line));
        let withheld =
            self.withheld.iter().map(|(path, reason)| format!("{}: {reason}", redact(path.display().to_string())));
        let missing_evidence = self.ticket.document.missing_evidence.iter().map(|evidence| evidence.summary());

        [
            INTRODUCTION.to_owned(),
            if self.redactor.is_some() { REDACTED } else { NOT_REDACTED }.to_owned(),
            section("Files of the nodes", WHOLE_LOGS, list_files(&directories)),
            section(
                "Records of other programs",
                "The analysis does not read these records. Each is left out, and empty lines keep the line numbers.",
                self.removed_records.iter().map(|(name, count)| format!("{name}: {count} left out")).collect(),
            ),
            section(
                "Unreadable inputs",
                "All or part of each is missing.",
                self.problems.iter().cloned().map(redact).collect(),
            ),
            section(
                "Left out on purpose",
                "A diagnosis that rests on one of these is only in the report.",
                withheld.collect(),
            ),
            section(
                "Not among the inputs",
                "`galera-rca collect` fetches these from the nodes. A stopped server has no status.",
                list_absent_files(&directories),
            ),
            section("Missing from the analysis", "The report asks for these.", missing_evidence.collect()),
        ]
        .into_iter()
        .filter(|part| !part.is_empty())
        .collect::<Vec<_>>()
        .join("\n")
    }
}

/// The path and the kind of the files in each top-level directory of the bundle.
type Directories<'a> = BTreeMap<&'a str, Vec<(&'a str, FileKind)>>;

/// Groups `files` by their top-level directory, each with the kind that the index shows.
fn group_by_directory(files: &[(String, FileKind)]) -> Directories<'_> {
    let mut directories = Directories::new();
    for (name, kind) in files {
        let directory = name.split('/').next().unwrap_or_default();
        directories.entry(directory).or_default().push((name.as_str(), displayed_kind(name, *kind)));
    }
    directories
}

/// Returns the kind under which a file is listed.
fn displayed_kind(name: &str, kind: FileKind) -> FileKind {
    // Disk usage and load are analyzed with the status, but are not the status of the server.
    if name.ends_with("/disk.txt") || name.ends_with("/host.txt") { FileKind::HostInfo } else { kind }
}

/// Returns a line for each file, with the descriptions aligned.
fn list_files(directories: &Directories<'_>) -> Vec<String> {
    let files = directories.values().flatten();
    let width = files.clone().map(|(name, _)| name.len()).max().unwrap_or_default();
    files.map(|(name, kind)| format!("{name:width$}  {}", describe(*kind))).collect()
}

/// Returns a line for each directory of a node that lacks any of the [`EXPECTED_KINDS`].
fn list_absent_files(directories: &Directories<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for (directory, files) in directories {
        // A journal can be the only log of a server.
        let has = |expected: FileKind| {
            files.iter().any(|(_, kind)| *kind == expected || (kind.is_log() && expected.is_log()))
        };
        let missing = Vec::from_iter(EXPECTED_KINDS.into_iter().filter(|kind| !has(*kind)).map(describe));
        if directory.ends_with(NODE_DIR_SUFFIX) && !missing.is_empty() {
            lines.push(format!("{directory}: {}", missing.join(", ")));
        }
    }
    lines
}

/// Formats a section, or returns an empty string if it has no lines.
fn section(title: &str, explanation: &str, lines: Vec<String>) -> String {
    if lines.is_empty() {
        return String::new();
    }
    let lines = Vec::from_iter(lines.iter().map(|line| printable(line.as_bytes())));
    format!("## {title}\n\n{explanation}\n\n{}\n", code_block(&lines.join("\n")))
}

fn describe(kind: FileKind) -> &'static str {
    match kind {
        FileKind::ServerLog => "server log",
        FileKind::BackupLog => "log of the backup program",
        FileKind::SystemLog => "system log",
        FileKind::ProxyLog => "proxy log",
        FileKind::Pods => "description of the container",
        FileKind::OptionFile => "option file",
        FileKind::StateFile => "state file (grastate.dat or gvwstate.dat)",
        FileKind::Status => "status",
        FileKind::Sessions => "connections, transactions and locks",
        FileKind::Catalog => "catalog",
        FileKind::Pem => "description of TLS files; certificates and keys are never shared",
        FileKind::SstAccount => "whether the SST account exists, and its privileges",
        FileKind::HostName | FileKind::Clock | FileKind::HostInfo | FileKind::HostFacts => {
            "versions or other facts of the host"
        }
        FileKind::Commands => "commands of the collection",
        FileKind::NotCollected => "what could not be collected, and why",
        FileKind::Supervision => "what runs the server",
        FileKind::Unit => "state of the systemd unit",
    }
}
