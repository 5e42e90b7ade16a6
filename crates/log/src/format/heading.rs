//! Recognizes headings that show whose log follows: the line that Ansible prints before each host's output, the shell
//! prompt in a pasted session, and the `==> node1.log <==` that `tail` and `head` print before each file.

use crate::file_name::{LogName, is_generic, is_generic_dir};

/// Limits how many files are distinguished in one input.
const MAX_FILES: usize = 256;

/// Tracks which server the headings so far assign the next line to.
#[derive(Clone, Debug, Default)]
pub(super) struct Headings {
    /// The host in the latest prompt or Ansible heading.
    host: Option<Vec<u8>>,
    /// The name of the server whose lines follow.
    current: Option<Vec<u8>>,
    /// The logs that file marks have announced, each with its server's name.
    files: Vec<(MarkedLog, String)>,
}

/// Identifies a log, with its rotated files, among those that file marks announce.
#[derive(Clone, Debug, PartialEq, Eq)]
struct MarkedLog {
    host: Option<Vec<u8>>,
    directory: String,
    base_name: String,
}

impl Headings {
    /// Returns the name of the server whose lines follow, or `None` before the first heading.
    pub(super) fn current(&self) -> Option<&[u8]> {
        self.current.as_deref()
    }

    /// Applies `line` if it is a heading. Returns whether it is the mark of a file.
    pub(super) fn observe(&mut self, line: &[u8]) -> bool {
        if let Some(host) = parse_host(line) {
            self.host = Some(host.to_vec());
            self.current.clone_from(&self.host);
        }
        let Some(path) = parse_file_mark(line) else { return false };
        self.current = Some(self.server_of_file(path));
        true
    }

    /// Returns the name for the server that wrote the file at `path`. Different logs get different names.
    fn server_of_file(&mut self, path: &str) -> Vec<u8> {
        let (directory, file_name) = path.rsplit_once(['/', '\\']).unwrap_or(("", path));
        let name = LogName::parse(file_name);
        let stem = name.split_backup_name().map_or(name.stem(), |(node, _)| node);
        let has_generic_name = stem.is_empty() || stem.split(['-', '_', '.']).all(is_generic);
        let mut parents = directory.rsplit(['/', '\\']);
        let parent = parents.find(|parent| !parent.trim_matches('.').is_empty() && !is_generic_dir(parent));
        let label = match (has_generic_name, parent, &self.host) {
            (true, Some(parent), _) => parent,
            (true, None, Some(host)) => return host.clone(),
            _ if stem.is_empty() => name.stem(),
            _ => stem,
        };
        // A backup log belongs to the server that it is named after.
        if name.split_backup_name().is_some() {
            return label.into();
        }
        let log = MarkedLog { host: self.host.clone(), directory: directory.to_owned(), base_name: name.base.clone() };
        if let Some((_, server)) = self.files.iter().find(|(known, _)| *known == log) {
            return server.clone().into();
        }
        // Servers are distinguished by their host names without the domain.
        let is_address = label.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        let short_label =
            if is_address { label } else { label.split('.').find(|part| !part.is_empty()).unwrap_or(label) };
        let mut server = short_label.to_owned();
        for number in 2.. {
            if self.files.iter().all(|(_, taken)| *taken != server) {
                break;
            }
            server = format!("{}-{number}", short_label.replace('.', "-"));
        }
        if self.files.len() < MAX_FILES {
            self.files.push((log, server.clone()));
        }
        server.into()
    }
}

/// A line that says where the following lines are from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Heading<'a> {
    /// The host, container or pod on which a command has run.
    pub host: Option<&'a str>,
    /// The file that was printed, or else the last word of the command.
    pub path: Option<&'a str>,
}

impl<'a> Heading<'a> {
    /// Parses a heading of any kind, or a command after a prompt that names no host.
    pub fn parse(line: &'a [u8]) -> Option<Self> {
        const PROGRAMS: [&str; 10] =
            ["cat", "sudo", "ssh", "docker", "podman", "kubectl", "mariadb", "mysql", "more", "less"];
        if let Some(path) = parse_file_mark(line) {
            return Some(Self { host: None, path: Some(path) });
        }
        let host = parse_host(line).and_then(|host| str::from_utf8(host).ok());
        if host.is_none() && !matches!(line, [b'$' | b'#', b' ', ..]) {
            return None;
        }

        let command = str::from_utf8(line).ok().and_then(|line| line.split_once(['$', '#'])).unwrap_or_default().1;
        let words = Vec::from_iter(command.split_whitespace().map(|word| word.trim_matches(['"', '\''])));
        // A comment also begins with `#`.
        let is_command = words.first().is_some_and(|program| PROGRAMS.contains(program));
        (host.is_some() || is_command)
            .then(|| Self { host: remote_target(&words).or(host), path: words.last().copied() })
    }
}

/// Returns the host of an `ssh` command, or the container or pod of an `exec` command.
fn remote_target<'a>(words: &[&'a str]) -> Option<&'a str> {
    const OPTIONS_WITH_VALUE: [&str; 11] = ["-n", "--namespace", "-c", "-u", "-e", "-l", "-p", "-o", "-J", "-F", "-w"];
    let program = words.iter().position(|word| matches!(*word, "ssh" | "exec"))?;
    let mut arguments = words[program + 1..].iter();
    while let Some(word) = arguments.next() {
        if OPTIONS_WITH_VALUE.contains(word) || (*word == "-i" && words[program] == "ssh") {
            arguments.next();
        } else if !word.starts_with('-') {
            let name = word.rsplit(['@', '/']).next()?;
            return valid_name_if(name.as_bytes(), true).map(|_| name);
        }
    }
    None
}

/// Returns whether `line` is a heading that names a host or a file.
pub(super) fn is_heading(line: &[u8]) -> bool {
    parse_host(line).is_some() || parse_file_mark(line).is_some()
}

/// Parses `==> logs/node1.log <==`, and returns the path.
fn parse_file_mark(line: &[u8]) -> Option<&str> {
    let path = line.trim_ascii_end().strip_circumfix(b"==> ", b" <==")?;
    std::str::from_utf8(path).ok().filter(|path| !path.is_empty())
}

/// Returns the host name in a prompt or Ansible heading, or `None` if `line` is neither.
pub(super) fn parse_host(line: &[u8]) -> Option<&[u8]> {
    parse_ansible_host(line).or_else(|| parse_prompt_host(line))
}

/// Parses `db1 | CHANGED | rc=0 >>` from an ad hoc command, and `ok: [db1] => {` or `fatal: [db1]: FAILED! => {` from a
/// task.
fn parse_ansible_host(line: &[u8]) -> Option<&[u8]> {
    const AD_HOC_STATUSES: [&[u8]; 4] = [b"CHANGED", b"SUCCESS", b"FAILED", b"UNREACHABLE!"];
    const TASK_RESULTS: [&[u8]; 4] = [b"ok: [", b"changed: [", b"fatal: [", b"failed: ["];
    if let Some(rest) = TASK_RESULTS.iter().find_map(|result| line.strip_prefix(*result)) {
        let (name, rest) = rest.split_at_checked(memchr::memchr(b']', rest)?)?;
        return valid_name_if(name, memchr::memmem::find(rest, b"=> ").is_some());
    }
    let (name, rest) = line.split_at_checked(memchr::memchr(b' ', line)?)?;
    let rest = rest.strip_prefix(b" | ")?;
    valid_name_if(name, AD_HOC_STATUSES.iter().any(|word| rest.starts_with(word)))
}

/// Parses a shell prompt such as `[root@db1 ~]# tail …`, `root@db1:/var/log/mysql# tail …` or `dba@db1:~$ tail …`.
fn parse_prompt_host(line: &[u8]) -> Option<&[u8]> {
    let (user, rest) = line.split_at_checked(memchr::memchr(b'@', line)?)?;
    let (has_bracket, user) = user.strip_prefix(b"[").map_or((false, user), |user| (true, user));
    valid_name_if(user, true)?;
    let rest = rest.get(1..)?;
    let (name, rest) = rest.split_at_checked(memchr::memchr2(b' ', b':', rest)?)?;
    // The directory ends at the prompt character. Requiring one rules out an email address in a sentence.
    let end = memchr::memchr2(b'#', b'$', rest)?;
    let directory = rest.get(1..end)?;
    let is_prompt = if has_bracket { directory.ends_with(b"]") } else { rest.first() == Some(&b':') };
    valid_name_if(name, is_prompt && !directory.trim_ascii().contains(&b' '))
}

/// Returns `name` if `condition` holds and `name` is a plausible host or user name.
fn valid_name_if(name: &[u8], condition: bool) -> Option<&[u8]> {
    let is_name_byte = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    (condition && !name.is_empty() && name.iter().all(is_name_byte)).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_marked_log_gets_its_own_name() {
        let mut headings = Headings::default();
        for (line, server) in [
            ("==> node1.log <==", "node1"),
            ("==> node2.example.com.err <==", "node2"),
            ("==> node1.log.1 <==", "node1"),
            ("==> old/node1.log <==", "node1-2"),
            ("==> db3/var/log/mysql/error.log <==", "db3"),
            ("==> 10.0.0.4.log <==", "10.0.0.4"),
            ("root@db5:~# tail /var/log/mysql/*", "db5"),
            ("==> /var/log/mysql/mariadb-error.log <==", "db5"),
        ] {
            headings.observe(line.as_bytes());
            assert_eq!(headings.current(), Some(server.as_bytes()), "{line}");
        }
    }

    #[test]
    fn command_that_runs_elsewhere_names_that_host() {
        for (line, host) in [
            ("root@db1:~# cat /var/lib/mysql/grastate.dat", Some("db1")),
            ("me@laptop:~$ ssh -i key.pem root@db2 'cat /var/lib/mysql/grastate.dat'", Some("db2")),
            ("$ kubectl exec -it -n prod pod/db-0 -c mariadb -- cat /var/lib/mysql/grastate.dat", Some("db-0")),
            ("# cat /var/lib/mysql/grastate.dat", None),
        ] {
            let path = Some("/var/lib/mysql/grastate.dat");
            assert_eq!(Heading::parse(line.as_bytes()), Some(Heading { host, path }), "{line}");
        }
        assert_eq!(Heading::parse(b"# GALERA saved state"), None);
    }

    #[test]
    fn host_is_parsed_from_headings() {
        for line in [
            "db1 | CHANGED | rc=0 >>",
            "db1 | FAILED! => {",
            "ok: [db1] => {",
            "fatal: [db1]: FAILED! => {\"rc\": 1}",
            "[root@db1 ~]# tail -n 50 /var/log/mysql/error.log",
            "[root@db1 mysql]#",
            "root@db1:/var/log/mysql# tail error.log",
            "dba@db1:~$ sudo journalctl -u mariadb",
        ] {
            assert_eq!(parse_host(line.as_bytes()), Some(&b"db1"[..]), "{line}");
        }
        for line in [
            "2026-11-24  7:43:17 0 [Note] WSREP: Galera 4.23 by Codership Oy <info@codership.com> loaded",
            "ask me@example.com about # 5",
            "a | b | c",
            "ok: [note] this is fine",
        ] {
            assert_eq!(parse_host(line.as_bytes()), None, "{line}");
        }
    }
}
