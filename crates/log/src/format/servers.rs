//! Attributes the lines of an interleaved stream to servers by pod, container or host name, and records the names that
//! appear in envelopes.

use std::borrow::Cow;

use super::container::ContainerExit;
use super::envelope::Envelope;
use crate::parse::line_prefix::parse_line_prefix;

/// Limits how many servers are distinguished in one stream. Real clusters have fewer nodes.
const MAX_SERVERS: usize = 64;

/// One of the servers whose lines are in a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceServer {
    /// The zero-based index, in order of first appearance.
    pub index: usize,
    /// The name of the server's pod, container, host or node. May be empty.
    pub name: String,
    /// The name that the file gives to the server's cluster, such as a Kubernetes namespace.
    pub cluster: Option<String>,
    /// Whether lines are attributed reliably, as in an export from a log aggregator. Tools that print several logs at
    /// once can mix them up.
    pub is_certain: bool,
}

/// The names of the servers in one stream, in order of first appearance.
#[derive(Clone, Debug, Default)]
pub(super) struct ServerRegistry(Vec<Vec<u8>>);

impl ServerRegistry {
    pub(super) fn names(&self) -> &[Vec<u8>] {
        &self.0
    }

    /// Returns the index of the server that wrote the line, registering the server if it is new. Lines from other
    /// sources go to server 0.
    pub(super) fn resolve(&mut self, envelope: &Envelope<'_>) -> u16 {
        let name = envelope.pod.as_deref().or(envelope.container.as_deref()).or(short_host_name(envelope));
        // Ignore a name whose start was missed by the selection: `.0.k2v9q0w7x1aa@host-a    | …`.
        let Some(name) = name.filter(|name| !name.starts_with(b".")).map(stable_swarm_name) else { return 0 };
        let known = self.0.iter().position(|known| *known == *name);
        let index = known.unwrap_or_else(|| {
            if self.0.len() >= MAX_SERVERS || !indicates_server(envelope) {
                return 0;
            }
            self.0.push(name.into_owned());
            self.0.len() - 1
        });
        u16::try_from(index).unwrap_or_default()
    }

    /// Adds a server that a heading announces, unless it is known.
    pub(super) fn register(&mut self, name: &[u8]) {
        if self.0.len() < MAX_SERVERS && self.0.iter().all(|known| known != name) {
            self.0.push(name.to_vec());
        }
    }

    /// Returns the index of the server whose container has exited, or `None` if the container is not a server. A killed
    /// server that has not logged anything is registered here.
    ///
    /// Older Compose versions include the project name only in the exit notice: `shop_db_1` instead of `db_1`.
    pub(super) fn resolve_exited(&mut self, exit: ContainerExit<'_>) -> Option<u16> {
        let is_match = |known: &[u8]| {
            let project = exit.container.strip_suffix(known);
            project.is_some_and(|project| matches!(project.last(), None | Some(b'_' | b'-')))
        };
        let known = self.0.iter().enumerate().filter(|(_, known)| is_match(known));
        let mut index = known.max_by_key(|(_, known)| known.len()).map(|(index, _)| index);
        if index.is_none() && exit.is_killed_server() && (1..MAX_SERVERS).contains(&self.0.len()) {
            index = Some(self.0.len());
            self.0.push(exit.container.to_vec());
        }
        u16::try_from(index?).ok()
    }
}

/// Returns a name for a Docker Swarm container that survives restarts. Other names are returned unchanged.
///
/// Swarm names containers `service.slot.task@host`, and each restart creates a new task, so the result is
/// `service.slot`. A global service uses slot 0 on every host, so its result is `service@host`.
fn stable_swarm_name(container: &[u8]) -> Cow<'_, [u8]> {
    let parts = || {
        let (task, host) = container.split_at_checked(memchr::memchr(b'@', container)?)?;
        let slot = task.get(..memchr::memrchr(b'.', task)?)?;
        slot.contains(&b'.').then_some((slot, host))
    };
    match parts() {
        Some((slot, host)) => match slot.strip_suffix(b".0") {
            Some(service) => Cow::Owned([service, host].concat()),
            None => Cow::Borrowed(slot),
        },
        None => Cow::Borrowed(container),
    }
}

/// Returns the host name from the envelope without its domain. It identifies the server in a central log that has the
/// lines of all nodes.
///
/// `localhost` is ignored, because a host uses that name until it has learned its real one.
fn short_host_name<'a>(envelope: &'a Envelope<'_>) -> Option<&'a [u8]> {
    let host = envelope.host.as_deref()?;
    let is_address = host.iter().all(|byte| byte.is_ascii_digit() || matches!(byte, b'.' | b':'));
    let name = if is_address { host } else { host.split(|byte| *byte == b'.').next()? };
    (!name.is_empty() && name != b"localhost").then_some(name)
}

/// Returns whether `program` is the name or path of a database server or of `garbd`.
pub(super) fn is_server_program(program: &[u8]) -> bool {
    const NAMES: [&[u8]; 8] =
        [b"mariadbd", b"mysqld", b"mariadb", b"mysql", b"garbd", b"mysqld-debug", b"(mariadbd)", b"(mysqld)"];
    let name = program.rsplit(|byte| *byte == b'/').next().unwrap_or(program);
    NAMES.contains(&name)
}

/// Returns whether the line shows that its source runs a server. In a journal of several hosts, the first line of a
/// host may be a continuation line, or a systemd or kernel message about the server.
fn indicates_server(envelope: &Envelope<'_>) -> bool {
    const NAMES: [&[u8]; 5] = [b"MariaDB", b"mariadb.service", b"mysql.service", b"(mariadbd)", b"(mysqld)"];
    let mentions_server = || NAMES.iter().any(|name| memchr::memmem::find(&envelope.text, name).is_some());
    let is_relevant =
        |program: &[u8]| is_server_program(program) || (matches!(program, b"systemd" | b"kernel") && mentions_server());
    is_server_line(&envelope.text) || envelope.program.as_deref().is_some_and(is_relevant)
}

/// Returns whether `text` starts with a timestamp and a log level.
pub(super) fn is_server_line(text: &[u8]) -> bool {
    parse_line_prefix(text).is_some_and(|prefix| prefix.level.is_some() && prefix.timestamp.is_some())
}

/// The first and the latest value of a name in the envelopes. They differ if a file covers several hosts or a pod was
/// replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceName {
    /// The value in the first line that had one.
    pub first: String,
    /// The value in the latest line that had one.
    pub last: String,
}

/// The names that appear in the envelopes of one input.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SourceNames {
    /// The host: `db1` in `Nov 24 07:43:17 db1 mariadbd[812]: …`, the journal's `_HOSTNAME`, or the Kubernetes node of
    /// a pod.
    pub host: Option<SourceName>,
    /// The pod: `cluster1-pxc-0` in `[pod/cluster1-pxc-0/pxc] …`.
    pub pod: Option<SourceName>,
    /// The container: `db-1` in `db-1  | …`, `pxc` in `[pod/cluster1-pxc-0/pxc] …`, or the journal's `CONTAINER_NAME`.
    pub container: Option<SourceName>,
    /// The journal's `_SYSTEMD_UNIT`, such as `mariadb.service`.
    pub unit: Option<SourceName>,
}

/// Stores a non-empty `value` in `slot`. Nearly every line repeats the previous value, so that case is checked first
/// and does not allocate.
pub(super) fn record_name(slot: &mut Option<SourceName>, value: Option<&[u8]>) {
    let Some(value) = value.filter(|value| !value.is_empty()) else {
        return;
    };
    match slot {
        Some(name) if name.last.as_bytes() == value => {}
        Some(name) => name.last = String::from_utf8_lossy(value).into_owned(),
        None => {
            let first = String::from_utf8_lossy(value).into_owned();
            *slot = Some(SourceName { last: first.clone(), first });
        }
    }
}
