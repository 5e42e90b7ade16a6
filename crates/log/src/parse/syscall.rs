//! Recognizes failed system calls by the errno in a message, whatever the wording of the message is.
//!
//! [`FailedCall::read`] takes what one message says about a call. [`parse_failure`] makes an `Event::CallFailed` of it if
//! the errno and the reporting program are certain.

use compact_str::CompactString;

use super::errno::{self, Errno};
use super::event::Event;
use super::line_prefix::{Level, LinePrefix};
use super::vocabulary::{SyscallReporter, SystemOperation};

/// Labels that the server and its storage engines print before an errno. Some omit their first letters so that they
/// match regardless of capitalization.
pub const ERRNO_LABELS: [&str; 9] = [
    "Errcode:",
    "errno: ",
    "errno ",
    "errno=",
    "rror number ",
    "OS error",
    "ating system error",
    "System error: ",
    "(os error ",
];

/// Message prefixes of the file utilities that startup scripts run. The prefix is the same in every locale.
pub const TOOL_PREFIXES: [&str; 14] = [
    "mkdir: ",
    "chown: ",
    "chmod: ",
    "touch: ",
    "install: ",
    "find: ",
    "stat: ",
    "cat: ",
    "sed: ",
    "tee: ",
    "cp: ",
    "mv: ",
    "rm: ",
    "ls: ",
];

/// Parts of the errors of a shell by which they are found if the text of the errno is translated.
pub const SHELL_MARKERS: [&str; 2] = ["/bin/sh: ", ": line "];

/// The words by which a message shows its operation, in lower case. The first entry that matches decides.
const OPERATION_WORDS: [(SystemOperation, &[&str]); 8] = [
    (SystemOperation::Load, &["shared object", "shared librar", "dlopen"]),
    (SystemOperation::Mount, &["mount namespac"]),
    (SystemOperation::Execute, &["step exec", "executable", "execute"]),
    (SystemOperation::Resolve, &["getaddrinfo", "to resolve", "name resolution", "name or service not known"]),
    (SystemOperation::Bind, &["bind on", "bind(", "to bind", "listen(", "to listen", "create a socket"]),
    (SystemOperation::Write, &["creat", "writ", "renam", "delet", "remov", "mkdir", "truncat"]),
    (SystemOperation::Read, &["read "]),
    (SystemOperation::Open, &["open", "not found", "find file"]),
];

/// Precedes the name of the library in an error of the dynamic loader (`elf/dl-catch.c` of glibc).
const LOADER_ERROR: &str = "error while loading shared libraries: ";

/// The directory in which systemd prepares the mounts of a unit (`src/core/namespace.c`).
const UNIT_ROOT: &str = "/run/systemd/unit-root";

/// What one message says about a failed system call. All text is untrusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedCall {
    pub operation: SystemOperation,
    /// The file as it is printed. It may be relative to the data directory, or be only the name of a library.
    pub path: Option<String>,
    /// The address or host name of a socket, with its port if the message has one.
    pub address: Option<String>,
    /// `None` if the message has none. InnoDB prints the errno and the path on separate lines.
    pub errno: Option<Errno>,
}

impl FailedCall {
    /// Reads a message that is known to report a failure.
    pub fn read(message: &[u8]) -> Self {
        let found = errno::find_unambiguous(message);
        let before = found.and_then(|found| message.get(..found.offset)).unwrap_or(message);
        let before = String::from_utf8_lossy(before);

        let operation = identify_operation(&before);
        let library = before.split_once(LOADER_ERROR).and_then(|(_, rest)| rest.split(':').next());
        let path = library.or_else(|| last_path(&before));
        let path = path
            .map(|path| path.strip_prefix(UNIT_ROOT).filter(|rest| rest.starts_with('/')).unwrap_or(path).to_owned());
        let has_address = matches!(operation, SystemOperation::Bind | SystemOperation::Resolve) && path.is_none();
        let address = last_address(&before).filter(|_| has_address).map(str::to_owned);
        Self { operation, path, address, errno: found.map(|found| found.errno) }
    }
}

/// Parses a complete log line as a failed system call. `prefix` is the line's parsed prefix, if it has one.
///
/// `is_already_matched` says that a rule or another event parser matched the line. If none did, an error or warning
/// with an errno is reported even when its format is unknown. Returns `None` if the line has no unambiguous errno or
/// does not look like a failed call.
pub fn parse_failure(line: &[u8], prefix: Option<&LinePrefix<'_>>, is_already_matched: bool) -> Option<Event> {
    let message = prefix.map_or(line, |prefix| prefix.message);
    let errno_match = errno::find_unambiguous(message)?;
    let before = String::from_utf8_lossy(message.get(..errno_match.offset)?);
    let is_error_or_warning = matches!(prefix.and_then(|prefix| prefix.level), Some(Level::Error | Level::Warning));
    let by = identify_caller(&before).or_else(|| {
        (is_error_or_warning && !is_already_matched && !mentions_transfer_or_query(&before))
            .then_some(SyscallReporter::Unknown)
    })?;

    let FailedCall { operation, path, address, .. } = FailedCall::read(message);
    Some(Event::CallFailed {
        by,
        operation,
        errno: errno_match.errno,
        reason: CompactString::const_new(errno_match.errno.text()),
        path: path.map(CompactString::from),
        address: address.map(CompactString::from),
    })
}

/// Identifies the operation from the message text before the errno.
fn identify_operation(before: &str) -> SystemOperation {
    // A path can have any of the words.
    let words = before.split(' ').filter(|word| !word.trim_start_matches(['\'', '"', '‘', '.']).starts_with('/'));
    let text = Vec::from_iter(words).join(" ").to_ascii_lowercase();
    let named = OPERATION_WORDS.iter().find(|(_, words)| words.iter().any(|word| text.contains(word)));

    match named {
        Some((operation, _)) => *operation,
        // A shell names no operation if it cannot run a program. bash says the same about a redirection.
        None if is_of_shell(before) && !before.contains(": line ") => SystemOperation::Execute,
        None => SystemOperation::Access,
    }
}

/// Returns whether a message begins like an error of dash or bash: `PROGRAM: 12: ` or `PROGRAM: line 12: `.
fn is_of_shell(before: &str) -> bool {
    let mut parts = before.splitn(3, ": ");
    let (Some(program), Some(line), Some(_)) = (parts.next(), parts.next(), parts.next()) else { return false };
    let is_program = (program.starts_with('/') || program == "sh") && !program.contains(' ');
    is_program && line.trim_start_matches("line ").parse::<u32>().is_ok()
}

/// Returns whether a message is one of systemd about a unit of the server.
fn is_about_server_unit(before: &str) -> bool {
    let Some((unit, _)) = before.split_once(".service: Failed ") else { return false };
    let unit = unit.rsplit(' ').next().unwrap_or_default();
    unit.starts_with("mariadb") || unit.starts_with("mysql")
}

/// Identifies the component that reports the failure from the message text before the errno. Returns `None` if the
/// format is unknown.
fn identify_caller(before: &str) -> Option<SyscallReporter> {
    // With `lc_messages` the label is translated but the format stays the same: `(Fehler: 28 "…")`.
    let parenthesized_label = before.rsplit_once('(').and_then(|(_, label)| label.strip_suffix(" \""));
    let is_translated =
        parenthesized_label.is_some_and(|label| !label.contains(')') && label.ends_with(char::is_numeric));
    if TOOL_PREFIXES.iter().any(|tool| before.starts_with(tool)) {
        Some(SyscallReporter::Tool)
    } else if is_of_shell(before) {
        Some(SyscallReporter::Script)
    } else if is_about_server_unit(before) {
        Some(SyscallReporter::Systemd)
    } else if before.contains(LOADER_ERROR) {
        Some(SyscallReporter::Loader)
    } else if before.contains("System error: ") {
        Some(SyscallReporter::Provider)
    } else if is_translated || before.contains(": Bind on ") || ERRNO_LABELS.iter().any(|label| before.contains(label))
    {
        Some(SyscallReporter::Server)
    } else {
        (before.ends_with('(') && !mentions_transfer_or_query(before)).then_some(SyscallReporter::Provider)
    }
}

/// Returns whether the text before an errno mentions a state transfer or an SQL statement.
///
/// Such an errno is unreliable: the exit code of an SST script is printed as if it were an errno, and a statement can
/// contain any text.
fn mentions_transfer_or_query(before: &str) -> bool {
    let script_message = before.strip_prefix("WSREP_SST").or_else(|| Some(before.split_once("wsrep-sst-")?.1));
    let before = script_message.unwrap_or(before).to_ascii_lowercase();
    before.split(|c: char| !c.is_ascii_alphabetic()).any(|word| ["sst", "transfer", "sql", "query"].contains(&word))
}

/// Returns the last file path in the text before an errno. A single-quoted path takes precedence over an unquoted one.
fn last_path(before: &str) -> Option<&str> {
    // The provider options contain paths, but their list is not one.
    let before = before.split_once(" with options '").map_or(before, |(subject, _)| subject);

    if let Some((preceding, rest)) = before.rsplit_once(" '")
        && let Some((quoted, _)) = rest.split_once('\'')
    {
        // Matches both `File` and `file`.
        let is_labeled_as_file = preceding.trim_end_matches(':').ends_with("ile");
        if (quoted.contains('/') || is_labeled_as_file) && !quoted.contains("://") {
            return Some(quoted);
        }
    }
    // Skip the first word, which may be the path of the program itself.
    let words = before.split(|c: char| c.is_whitespace() || "'\"`(),;‘’„“”«»".contains(c)).skip(1);
    let is_path = |word: &&str| ["/", "./", "../"].iter().any(|start| word.starts_with(start));
    let path = words.filter(is_path).filter(|word| !word.contains(".cpp:") && !word.contains(".cc:")).last()?;
    Some(path.trim_end_matches(':'))
}

/// Returns the last URL, `ADDRESS:PORT` or quoted word in the text before an errno, without a scheme.
fn last_address(before: &str) -> Option<&str> {
    let has_port =
        |word: &&str| word.rsplit_once(':').is_some_and(|(host, port)| !host.is_empty() && port.parse::<u16>().is_ok());
    let words = before.split(|c: char| c.is_whitespace() || "'{}(),".contains(c));
    let address =
        words.map(|word| word.trim_end_matches(':')).rfind(has_port).or_else(|| before.rsplit('\'').nth(1))?;
    address.rsplit("://").next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_operation_the_subject_and_the_errno_are_read() {
        let cases = [
            (
                r#"mariadbd: Can't create/write to file '/srv/read/x' (Errcode: 13 "Permission denied")"#,
                "write /srv/read/x EACCES",
            ),
            (
                r#"mariadbd: File './multi-master.info' not found (Errcode: 21 "Is a directory")"#,
                "open ./multi-master.info EISDIR",
            ),
            ("File ../mnt/t1 was not found", "open ../mnt/t1 -"),
            ("Operating system error number 13 in a file operation.", "access - EACCES"),
            ("/bin/sh: 1: /usr/bin/galera_recovery: Permission denied", "execute /usr/bin/galera_recovery EACCES"),
            ("/usr/bin/wsrep_sst_rsync: line 9: /run/x.pid: Read-only file system", "access /run/x.pid EROFS"),
            (
                "/usr/sbin/mariadbd: error while loading shared libraries: libaio.so.1: cannot open shared object file: No such file or directory",
                "load libaio.so.1 ENOENT",
            ),
            (
                "mariadb.service: Failed to set up mount namespacing: /run/systemd/unit-root/data: No such file or directory",
                "mount /data ENOENT",
            ),
            (
                "Failed to create a new provider '/lib/galera.so' with options 'socket.ssl=YES; socket.ssl_ca=/ca.pem'",
                "write /lib/galera.so -",
            ),
            ("bind(6, {AF=2 0.0.0.0:4444}, 16): Address already in use", "bind 0.0.0.0:4444 EADDRINUSE"),
            ("Failed to resolve tcp://db1:4567", "resolve db1:4567 -"),
            ("getaddrinfo() failed on 'db2.example': -3", "resolve db2.example -"),
        ];
        for (message, expected) in cases {
            let FailedCall { operation, path, address, errno } = FailedCall::read(message.as_bytes());
            let subject = path.or(address).unwrap_or_else(|| "-".to_owned());
            assert_eq!(format!("{operation} {subject} {}", errno.map_or("-", Errno::as_str)), expected);
        }
    }

    #[test]
    fn scripts_the_loader_and_systemd_are_told_apart() {
        let reporter = |line: &str| match parse_failure(line.as_bytes(), None, false) {
            Some(Event::CallFailed { by, .. }) => by.as_str(),
            _ => "none",
        };
        assert_eq!(reporter("/bin/sh: 0: cannot open /usr/bin/galera_recovery: Permission denied"), "script");
        assert_eq!(reporter("mariadbd: error while loading shared libraries: x: y: Permission denied"), "loader");
        assert_eq!(reporter("mariadb.service: Failed to set up standard output: Permission denied"), "systemd");
        assert_eq!(reporter("nginx.service: Failed to set up standard output: Permission denied"), "none");
    }
}
