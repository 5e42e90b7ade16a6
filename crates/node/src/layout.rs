//! Classifies the entries of a directory or archive, and determines which node each belongs to.
//!
//! The input is an entry's `/`-separated path from the root of the collection and its first bytes; no I/O is done. No
//! collection tool is recognized by name: all of them either keep the machine's paths or create one directory per pod.
//! Because a bundle can have thousands of files, a server log is accepted only if its lines identify it as one.

use chrono::NaiveDate;
use galera_rca_log::decode::decode_to_text;
use galera_rca_log::parse::line_prefix::{Producer, has_usual_prefix, parse_line_prefix};
use memchr::memmem;

use super::activity::contains_sessions;
use super::configuration::load::is_misnamed_option_file;
use super::host_facts::HOST_FACTS_FILE;
use super::kind::{InputKind, detect_kind, has_syslog_tag, is_snapshot};
use super::status::parse_snapshots;
use super::supervision::SUPERVISION_FILE;

/// Suffix of a directory whose files all belong to one server, as written by `collect` and `redact`.
pub const NODE_DIR_SUFFIX: &str = ".node";

/// The file in a node directory that states the version of the archive's format, and its content.
pub const FORMAT_FILE: (&str, &str) = ("format.txt", "# galera-rca archive 1\n");

/// The file in a node directory that lists what could not be collected.
pub const NOT_COLLECTED_FILE: &str = "not-collected.txt";

/// The file in a node directory that has the state of the server's systemd unit.
pub const UNIT_FILE: &str = "unit.txt";

/// The file in a node directory that has the time of the collection on that host.
pub const CLOCK_FILE: &str = "clock.txt";

/// The file in a node directory that has the output of `df`, beginning with the data directory in KiB.
pub const DISK_FILE: &str = "disk.txt";

/// The file in a node directory that lists the commands that `collect` has run.
pub const COMMANDS_FILE: &str = "commands.txt";

/// Space-separated words that occur in paths on every machine, and so identify neither a node nor a customer.
const GENERIC_PATH_WORDS: &str = "archive backup bitnami ca cert certs client clients cnf commands conf config containers current d dat data \
    database datadir err error errors etc files format galera grastate gvwstate gz healthcheck hostname innobackup journal json kern kernel kolla lib local log \
    logs mariabackup mariadb mariadbd messages move my mysql mysqld mysqldump namespaces opt out pem percona pods \
    prepare previous pxc safe server sos ssl sst status stderr stdout strings supervisor syslog tailed tls txt unit usr var wsrep xz zst";

/// Space-separated words that people and pt-stalk use in the names of snapshot files.
const SNAPSHOT_NAME_WORDS: &str = "after before df engine first full global host info innodb innodbstatus lock locks mdl metadata \
    mysqladmin open opentables pressure processlist second show ss status tables transactions trx variables vars waits";

/// Paths that mark the root of a copy of a machine's file system.
const MACHINE_ROOT_DIRS: [&str; 6] = ["var/log/", "var/lib/", "etc/", "opt/bitnami/", "sos_commands/", "sos_strings/"];

/// Space-separated extensions of files that are never logs, but may quote one or be large.
const IGNORED_EXTENSIONS: &str = "sql ibd frm cache myd myi mai mad md html toml sh py rs so";

/// The kind of an entry in a directory or archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FileKind {
    /// The log of a server or an arbitrator, in any log format.
    ServerLog,
    /// Output of the backup program, for example during an SST.
    BackupLog,
    /// Syslog, the journal or the kernel log, with lines from all programs on a machine.
    SystemLog,
    /// The log of a proxy in front of the cluster.
    ProxyLog,
    /// Descriptions or events of any number of pods or containers.
    Pods,
    OptionFile,
    /// `grastate.dat` or `gvwstate.dat`.
    StateFile,
    /// Variables of a running server, or load metrics of its host.
    Status,
    /// Connections, transactions or locks of a server. These can contain statements and row data.
    Sessions,
    /// The definitions and accounts of a server, for `compare`.
    Catalog,
    /// The description of the SST account, which a bundle has in place of the catalog.
    SstAccount,
    /// Certificates, a key or their description, or the TLS facts of a collection, which contain certificates.
    Pem,
    /// A file that contains the machine's host name.
    HostName,
    /// The list of what `collect` could not fetch.
    NotCollected,
    /// The state of the systemd unit, as saved by `collect`.
    Unit,
    /// What runs the server on a host, as saved by `collect`.
    Supervision,
    /// The time of the collection.
    Clock,
    /// Versions, disk usage and load, as saved by `collect`.
    HostInfo,
    /// The network, unit, programs and directories of a host, as saved by `collect`.
    HostFacts,
    /// The commands that `collect` has run. They are not analyzed.
    Commands,
}

impl FileKind {
    /// Returns whether files of this kind are streamed line by line, without a size limit.
    pub fn is_log(self) -> bool {
        matches!(self, Self::ServerLog | Self::BackupLog | Self::SystemLog | Self::ProxyLog)
    }
}

/// How certain it is that the files under a directory belong to one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Grouping {
    /// The files only happen to be in the same directory.
    Loose,
    /// The files are from one machine or pod, which may run several servers.
    Machine,
    /// The files are from one server.
    Server,
}

/// The report in a bundle, as JSON. It was written from the original files.
pub const DIAGNOSIS_FILE: &str = "diagnosis.json";

/// Returns whether the directory is worth searching. Subdirectories of a node directory always are, because they were
/// collected on purpose.
pub fn should_descend(directory: &str) -> bool {
    // A joiner prepares its SST in `.sst`. `excerpts` is part of the bundles that this tool writes.
    let is_ignored = |part: &str| {
        (part.starts_with('.') && part != ".sst") || ["proc", "sys", "__MACOSX", "excerpts"].contains(&part)
    };
    !directory.split('/').take_while(|part| !part.ends_with(NODE_DIR_SUFFIX)).any(is_ignored)
}

/// Returns whether the entry's path makes it worth reading its first bytes.
pub fn should_sniff(name: &str) -> bool {
    let (directory, file) = split_path(name);
    // The output of other commands in a sosreport may quote the last lines of a log.
    let may_quote_log =
        directory.contains("sos_commands") && !["logs", "mysql", "dmesg"].iter().any(|word| name.contains(word));
    let is_ignored =
        file.starts_with('.') || file.ends_with('~') || is_in_word_list(IGNORED_EXTENSIONS, extension(file));
    should_descend(directory) && !is_ignored && (!may_quote_log || is_system_log(file))
}

/// Classifies an entry by its path and its first decompressed bytes. Returns `None` if it is irrelevant to a cluster.
pub fn classify_entry(name: &str, head: &[u8]) -> Option<FileKind> {
    let file = strip_pt_stalk_prefix(split_path(name).1);
    let is_collected = node_dir(name).1 == Grouping::Server;
    match extension(file) {
        _ if file == "hostname" => Some(FileKind::HostName),
        _ if file == NOT_COLLECTED_FILE && is_collected => Some(FileKind::NotCollected),
        _ if file == UNIT_FILE && is_collected => Some(FileKind::Unit),
        _ if file == SUPERVISION_FILE && is_collected => Some(FileKind::Supervision),
        _ if file == super::tls_facts::TLS_FACTS_FILE && is_collected => Some(FileKind::Pem),
        _ if file == super::sst_account::SST_ACCOUNT_FILE && is_collected => Some(FileKind::SstAccount),
        _ if super::certificate::description::is_description(head) => Some(FileKind::Pem),
        _ if file == CLOCK_FILE && is_collected => Some(FileKind::Clock),
        _ if file == HOST_FACTS_FILE && is_collected => Some(FileKind::HostFacts),
        _ if file == COMMANDS_FILE && is_collected => Some(FileKind::Commands),
        _ if head.starts_with(super::catalog::HEADER.as_bytes()) => Some(FileKind::Catalog),
        _ if is_system_log(file) => Some(FileKind::SystemLog),
        _ if file.starts_with("maxscale.log") || file.starts_with("proxysql.log") => Some(FileKind::ProxyLog),
        "cnf" => Some(FileKind::OptionFile),
        _ if is_collected && is_misnamed_option_file(file) && detect_kind(head) == InputKind::Configuration => {
            Some(FileKind::OptionFile)
        }
        _ if super::pod::is_description(head) => Some(FileKind::Pods),
        "yaml" | "yml" => None,
        // This tool's own JSON reports quote log lines too.
        "json" if contains_any(head, &["\"galera-rca/"]) => None,
        _ if is_snapshot(head) && contains_sessions(&String::from_utf8_lossy(head)) => Some(FileKind::Sessions),
        _ if is_snapshot(head) => Some(FileKind::Status),
        _ => detect_log_kind(head).or_else(|| classify_small_file(head)).or(match extension(file) {
            "log" | "err" if is_collected => Some(FileKind::ServerLog),
            "txt" if is_collected => Some(FileKind::HostInfo),
            _ => None,
        }),
    }
}

/// Returns the path prefix, without a trailing `/`, that the entry shares with the other files of its node, and how
/// reliable that grouping is.
pub fn node_dir(name: &str) -> (&str, Grouping) {
    let (directory, file) = split_path(name);
    let parts: Vec<&str> = directory.split('/').collect();
    let prefix = |count: usize| &name[..prefix_len(&parts[..count]).saturating_sub(1)];
    if let Some(index) = parts.iter().rposition(|part| part.ends_with(NODE_DIR_SUFFIX)) {
        return (prefix(index + 1), Grouping::Server);
    }
    if pt_stalk_prefix(file).is_some() || file == "logs.txt" {
        return (directory, Grouping::Machine);
    }
    for index in 0..parts.len() {
        match parts[index..] {
            ["pods", "logs", _namespace, _pod, ..] => return (prefix(index + 4), Grouping::Machine),
            ["pods", _pod, ..] => return (prefix(index + 2), Grouping::Machine),
            _ => {}
        }
    }
    for index in 0..parts.len() {
        let rest = &name[prefix_len(&parts[..index])..];
        if MACHINE_ROOT_DIRS.iter().any(|root| rest.starts_with(root)) {
            return (prefix(index), Grouping::Machine);
        }
    }
    let last_specific = parts.iter().rposition(|part| !is_generic_path(part));
    (prefix(last_specific.map_or(0, |index| index + 1)), Grouping::Loose)
}

/// Returns the length in bytes of these path components, each with its trailing slash.
fn prefix_len(parts: &[&str]) -> usize {
    parts.iter().map(|part| part.len() + 1).sum()
}

/// Returns the namespace and name of the pod whose directory contains `path`, if there is one.
pub fn pod_from_path(path: &str) -> Option<(&str, &str)> {
    let parts: Vec<&str> = path.split('/').collect();
    (0..parts.len()).find_map(|index| match parts[index..] {
        ["namespaces", namespace, "pods", pod, _, ..]
        | ["pods", "logs", namespace, pod, _, ..]
        | ["cluster-dump", namespace, pod, _, ..] => Some((namespace, parse_node_dir_name(pod).0)),
        _ => None,
    })
}

/// Returns the name of the Compose container whose directory contains `path`, if there is one.
pub fn container_from_path(path: &str) -> Option<&str> {
    path.split_once("containers/")?.1.split_once('/')?.0.strip_suffix(NODE_DIR_SUFFIX)
}

/// Returns the host or pod name in the name of a node's directory or archive and, for a sosreport, the date of
/// collection.
pub fn parse_node_dir_name(directory: &str) -> (&str, Option<NaiveDate>) {
    let strip = |name, suffix| str::strip_suffix(name, suffix).unwrap_or(name);
    let name =
        [".gz", ".xz", ".zst", ".tar", ".tgz", ".txz", ".zip", NODE_DIR_SUFFIX].into_iter().fold(directory, strip);
    let Some(name) = name.strip_prefix("sosreport-") else { return (name, None) };
    let dated = name.match_indices("-2").find_map(|(offset, _)| {
        let day = NaiveDate::parse_from_str(name.get(offset + 1..offset + 11)?, "%Y-%m-%d").ok()?;
        Some((&name[..offset], Some(day)))
    });
    dated.unwrap_or((name, None))
}

/// Returns whether the path consists only of generic words and so identifies no node. `var/log/mysql/error.log` is
/// generic; `mysql-2.log` may belong to a second server.
pub fn is_generic_path(path: &str) -> bool {
    let mut words = path.split('/').flat_map(|part| strip_pt_stalk_prefix(part).split(['-', '_', '.']));
    words.all(|word| word.is_empty() || is_in_word_list(GENERIC_PATH_WORDS, word))
}

/// Returns the node name in the file name of a snapshot: `db1` for `db1-status-2.txt`, and an empty string for
/// `processlist1.txt`.
pub fn snapshot_node_name(path: &str) -> String {
    let (directory, file) = split_path(path);
    if pt_stalk_prefix(file).is_some() || directory.contains("sos_commands") {
        return String::new();
    }
    let stem = file
        .rsplit_once('.')
        .filter(|(_, suffix)| suffix.chars().all(char::is_alphabetic))
        .map_or(file, |(stem, _)| stem);
    let (mut node_name, mut is_generic) = (String::new(), false);
    for part in stem.split_inclusive(['-', '_', '.']) {
        let word = part.trim_end_matches(|c: char| !c.is_alphabetic());
        // A number is classified like the word before it. `host2` is a node name, although `host` is generic.
        is_generic = if word.is_empty() {
            is_generic
        } else {
            is_in_word_list(SNAPSHOT_NAME_WORDS, word) && (word != "host" || !part[4..].starts_with(char::is_numeric))
        };
        node_name.extend((!is_generic).then_some(part));
    }
    node_name.trim_end_matches(['-', '_', '.']).to_owned()
}

/// Returns the timestamp prefix, such as `2026_11_24_07_49_20-`, that pt-stalk gives to all files of one sample.
pub fn pt_stalk_prefix(file: &str) -> Option<&str> {
    const PATTERN: &str = "0000_00_00_00_00_00-";
    let fits = |(expected, byte): (u8, u8)| expected == byte || (expected == b'0' && byte.is_ascii_digit());
    file.get(..PATTERN.len()).filter(|start| PATTERN.bytes().zip(start.bytes()).all(fits))
}

/// Returns whether `name` is a plain host name or address that cannot be mistaken for a command-line option or shell
/// syntax.
pub fn is_safe_host_name(name: &str) -> bool {
    name.len() < 256
        && name.starts_with(|first: char| first.is_ascii_alphanumeric() || first == ':')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c))
}

/// Returns whether a line, or the name of a systemd unit or container image, mentions the database.
pub fn mentions_database(text: &[u8]) -> bool {
    contains_any(
        text,
        &["mariadb", "MariaDB", "mariabackup", "mysql", "MySQL", "galera", "wsrep", "garb", "pxc", "xtradb"],
    )
}

/// Returns whether `head` starts a server log or a backup log, or `None` if neither. A database-specific word or
/// the server's thread id is required, because other programs print similar timestamps and levels.
pub fn detect_log_kind(head: &[u8]) -> Option<FileKind> {
    const MARKERS: [&str; 10] =
        ["WSREP", "[Note]", "[Warning]", "InnoDB:", "mariadbd", "mysqld", "gcomm", "[MY-0", "[00] ", "[Entrypoint]"];
    // The prefix of Bitnami's startup script, whose lines may be a pod's only output.
    const BITNAMI_PREFIX: &str = "mariadb ";
    let classify_lines = |text: &[u8]| {
        let lines = text.split(|byte| *byte == b'\n').filter(|line| {
            contains_any(line, &MARKERS) || has_usual_prefix(line) || line.starts_with(BITNAMI_PREFIX.as_bytes())
        });
        let prefix = lines
            .filter_map(parse_line_prefix)
            .find(|prefix| prefix.timestamp.is_some() || prefix.producer == Producer::Entrypoint)?;
        let is_backup = prefix.producer == Producer::Backup || contains_any(text, &["backup based on ", "\n[00] "]);
        Some(if is_backup && !contains_any(text, &["WSREP: ", "[Galera]"]) {
            FileKind::BackupLog
        } else {
            FileKind::ServerLog
        })
    };
    (contains_any(head, &MARKERS) || contains_any(head, &[BITNAMI_PREFIX, "[ERROR]"]))
        .then(|| classify_lines(head).or_else(|| classify_lines(&decode_to_text(head))))?
}

/// Returns whether a file is named like `grastate.dat`, as a copy called `db1-grastate.dat` is.
pub fn is_state_file_name(file: &str) -> bool {
    file.ends_with("grastate.dat")
}

/// Returns whether `head` starts a report of this program, in any format. A text report has a verdict and other labels
/// at the start of its lines. A file that also has the lines of a log, outside the code blocks of Markdown, is none.
pub fn is_own_report(head: &[u8]) -> bool {
    const VERDICTS: &str = "FAILURE RECOVERED WARNING HEALTHY STOPPED INFO UNKNOWN REFUTED RUNBOOK";
    const LABELS: &str = "STATUS CAUSE DATA WHY EVIDENCE CHECK FIX NOTE MISSING MORE NEXT";
    const MAX_LEADING_LINES: usize = 5;
    const MAX_SCREEN_LINES: usize = 60;
    let is_listed = |words: &str, word: &str| words.split(' ').any(|listed| listed == word);
    let text = String::from_utf8_lossy(head);

    let start = text.trim_start();
    if start.starts_with(['{', '['])
        && start.lines().take(MAX_LEADING_LINES).any(|line| line.contains(": \"galera-rca/"))
    {
        return true;
    }
    if start.starts_with("<!DOCTYPE html") {
        return text.contains("galera-rca");
    }

    let mut lines = text.lines().take(MAX_SCREEN_LINES);
    let is_headline = |line: &str| {
        let verdict = line.strip_prefix("# ").map_or(line.split_once("  "), |title| title.split_once(": "));
        verdict.is_some_and(|(verdict, _)| is_listed(VERDICTS, verdict)) || line.starts_with("RECOVERED ")
    };
    let has_label = |line: &str| match line.strip_prefix("**").and_then(|bold| bold.split_once(".**")) {
        Some((label, _)) => is_listed(LABELS, &label.to_uppercase()),
        None => line.split_once("  ").is_some_and(|(label, _)| is_listed(LABELS, label)),
    };
    lines.by_ref().take(MAX_LEADING_LINES).any(is_headline) && lines.any(has_label) && !has_unquoted_log_line(&text)
}

/// Returns whether a dated line of a log begins at the margin, outside a code block.
fn has_unquoted_log_line(text: &str) -> bool {
    let mut is_in_code_block = false;
    for line in text.lines() {
        is_in_code_block ^= line.trim_start().starts_with("```");
        let is_dated = parse_line_prefix(line.as_bytes()).is_some_and(|prefix| prefix.timestamp.is_some());
        if !is_in_code_block && (is_dated || (has_syslog_tag(line) && begins_with_date(line))) && !line.starts_with(' ')
        {
            return true;
        }
    }
    false
}

/// Returns whether the line begins like `2026-11-24` or `Nov 24`, and so not with a label of a report.
fn begins_with_date(line: &str) -> bool {
    matches!(line.as_bytes(), [b'0'..=b'9', ..] | [b'A'..=b'Z', b'a'..=b'z', b'a'..=b'z', b' ', ..])
}

/// Returns whether the journal or syslog in `head` has a line of systemd or the kernel about the database.
pub fn has_host_line_about_database(head: &[u8]) -> bool {
    head.split(|byte| *byte == b'\n')
        .any(|line| contains_any(line, &[" systemd[1]: ", " kernel: "]) && mentions_database(line))
}

/// Recognizes state files, PEM files and status output.
pub fn classify_small_file(head: &[u8]) -> Option<FileKind> {
    // Summary reports also list the counter names, but with daily totals instead of the values.
    let is_client_output = || {
        let parsed = parse_snapshots(&String::from_utf8_lossy(head));
        parsed.iter().any(|snapshot| {
            ["wsrep_ready", "wsrep_on"].iter().any(|name| matches!(snapshot.text(name), Some("ON" | "OFF")))
        })
    };
    match contains_any(head, &["# GALERA", "my_uuid:", "-----BEGIN ", "wsrep_", "WSREP_"]).then(|| detect_kind(head))? {
        InputKind::SavedState => Some(FileKind::StateFile),
        InputKind::Pem => Some(FileKind::Pem),
        InputKind::Status if is_snapshot(head) || is_client_output() => Some(FileKind::Status),
        _ => None,
    }
}

fn is_system_log(file: &str) -> bool {
    let file = file.trim_prefix("var.log.");
    let first = file.split(['-', '_', '.']).next().unwrap_or_default();
    let is_unrelated = (file.contains("--unit") && !mentions_database(file.as_bytes()))
        || ["--list", "--disk", "verbose", ".conf", ".service"].iter().any(|word| file.contains(word));
    is_in_word_list("messages syslog journal journalctl kern kernel dmesg daemon", first) && !is_unrelated
}

fn strip_pt_stalk_prefix(file: &str) -> &str {
    &file[pt_stalk_prefix(file).map_or(0, str::len)..]
}

fn split_path(name: &str) -> (&str, &str) {
    name.rsplit_once('/').unwrap_or(("", name))
}

fn extension(file: &str) -> &str {
    file.rsplit_once('.').map_or("", |(_, suffix)| suffix)
}

fn is_in_word_list(words: &str, word: &str) -> bool {
    words.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

fn contains_any(text: &[u8], words: &[&str]) -> bool {
    words.iter().any(|word| memmem::find(text, word.as_bytes()).is_some())
}
