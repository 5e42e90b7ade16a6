//! Parses the list of things that `collect` could not fetch from a node. The list is stored in the archive, so that a
//! later analysis can report it too.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::{Citation, LiveFact, LiveObservation};
use galera_rca_model::state::OperationalState;
use galera_rca_node::gaps::{
    GREETING_TIMEOUT, MISSING_PERMISSION, NO_LOG_LINES, NO_LOG_PREFIX, NO_SERVER_PROCESS, NO_STATUS_PREFIX,
    POD_NOT_CREATED, SERVER_STOPPED, UNREACHABLE_PREFIX,
};
use galera_rca_readiness::joining::UnreachedHost;
use galera_rca_readiness::{CitedFileLine, NodeConfig};
use galera_rca_text::node_id::NodeId;

use super::CheckFinding;
use crate::write::history::log_position;

/// The start of the client's message if nothing listens on the socket (`CR_CONNECTION_ERROR`).
const CONNECTION_ERROR: &str = "ERROR 2002 ";

/// The start of the server's message if it refuses a login.
const ACCESS_DENIED: &str = "Access denied for user ";

/// The start of the line that says that the client has not finished in time. A host that is lost during a collection leaves
/// further lines.
const NO_REPLY_PREFIX: &str = "the server: no response for ";

/// What a line of the list reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GapKind {
    PodNotCreated,
    Unreachable(SshFailure),
    /// Everything could be read, but had no lines of a server.
    NoLogLines,
    NoLog,
    NoServerProcess,
    /// Only a socket unit suggests that the server is stopped.
    ServerStopped,
    /// The server has refused the login. Root was tried too, unless the user lacked the permission for that.
    LoginRefused {
        includes_root: bool,
    },
    NotListening,
    GreetingTimeout,
    NoReply,
    Other,
}

/// Why a host was not reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SshFailure {
    Refused,
    Silent,
    /// As after a failed login, which shows that the host runs.
    Other,
}

impl SshFailure {
    fn parse(line: &str) -> Self {
        if line.contains("Connection refused") {
            Self::Refused
        } else if ["no response for", "timed out", "No route to host"].iter().any(|words| line.contains(words)) {
            Self::Silent
        } else {
            Self::Other
        }
    }
}

impl GapKind {
    fn parse(line: &str) -> Self {
        match (line.strip_prefix(NO_LOG_PREFIX), line.strip_prefix(NO_STATUS_PREFIX)) {
            _ if line.ends_with(POD_NOT_CREATED) => Self::PodNotCreated,
            _ if line.starts_with(UNREACHABLE_PREFIX) => Self::Unreachable(SshFailure::parse(line)),
            (Some(reason), _) if reason.starts_with(NO_LOG_LINES) => Self::NoLogLines,
            (Some(_), _) => Self::NoLog,
            _ if line.contains(SERVER_STOPPED) => Self::ServerStopped,
            _ if line.contains(NO_SERVER_PROCESS) => Self::NoServerProcess,
            (_, Some(error)) if error.contains(ACCESS_DENIED) => {
                Self::LoginRefused { includes_root: !error.contains(MISSING_PERMISSION) }
            }
            (_, Some(error)) if error.starts_with(CONNECTION_ERROR) => Self::NotListening,
            (_, Some(error)) if error.contains(GREETING_TIMEOUT) => Self::GreetingTimeout,
            _ if line.starts_with(NO_REPLY_PREFIX) => Self::NoReply,
            _ => Self::Other,
        }
    }
}

/// Something that could not be collected from a node.
#[derive(Clone, Debug)]
pub struct CollectionGap {
    pub node: String,
    pub(crate) input: String,
    pub(crate) line: u64,
    pub(super) kind: GapKind,
    /// What is missing, and why.
    pub text: String,
}

/// Returns a finding for each server that has accepted a connection of `collect` or of a peer, and has not
/// answered it. A server that is starting does not greet clients either, but its peers are in contact with it.
pub(super) fn frozen_servers(
    gaps: &[CollectionGap],
    nodes: &[NodeConfig],
    model: &ClusterModel<'_>,
) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for gap in gaps.iter().filter(|gap| matches!(gap.kind, GapKind::NoReply | GapKind::GreetingTimeout)) {
        if model.nodes().any(|node| node.name == gap.node && node.live.is_not_responding) {
            let finding = CheckFinding::new("server-not-responding", &gap.node);
            findings.push(finding.with_evidence(&gap.input, gap.line, &gap.text));
        }
    }
    for node in model.nodes().filter(|node| node.present_state() == Some(OperationalState::Unreachable)) {
        if let Some(gap) = gaps.iter().find(|gap| gap.kind == GapKind::GreetingTimeout && gap.node == node.name) {
            findings.push(CheckFinding::new("server-frozen", node.name).with_evidence(&gap.input, gap.line, &gap.text));
        } else if let Some(line) = model.sign_of_freeze(node).filter(|_| node.live.container.is_none()) {
            let place = log_position(&model.logs()[line.log], line.position);
            let finding = CheckFinding::new("server-probably-frozen", node.name);
            findings.push(finding.with_evidence(&place.input, place.line, "timed out, no messages seen"));
        }
    }
    for finding in &mut findings {
        let host = nodes.iter().find(|node| finding.node.contains(&NodeId::new(&node.name))).map(|node| &node.host);
        if let Some(line) = host.and_then(|host| host.frozen_file_system()) {
            *finding = CheckFinding { node: finding.node.clone(), ..CheckFinding::new("file-system-frozen", "") }
                .with_line(line);
        }
    }
    findings
}

impl CollectionGap {
    /// Returns one gap for each of the first 20 lines of `text`, the content of the file `input`.
    pub fn parse_all(node: &str, input: &str, text: &str) -> Vec<Self> {
        const MAX_GAPS: u64 = 20;
        let gap = |(line, text): (u64, &str)| Self {
            node: node.into(),
            input: input.into(),
            line,
            kind: GapKind::parse(text),
            text: text.into(),
        };
        (1..=MAX_GAPS).zip(text.lines()).map(gap).collect()
    }

    /// Returns whether the server was not queried because it is not running.
    pub fn is_server_stopped(&self) -> bool {
        matches!(self.kind, GapKind::NoServerProcess | GapKind::ServerStopped)
    }

    /// Returns the server's message if it has refused the login, in the words that it also writes to its log.
    pub fn refused_login(&self) -> Option<&str> {
        let start = self.text.find(ACCESS_DENIED).filter(|_| matches!(self.kind, GapKind::LoginRefused { .. }))?;
        self.text[start..].split(';').next()
    }

    /// Returns whether the server has refused every login, including that of root through the socket.
    pub fn has_refused_root(&self) -> bool {
        self.kind == GapKind::LoginRefused { includes_root: true }
    }

    /// Returns the observation that the node's server is not running, listening or answering, if that is why it was not queried.
    pub fn observation(&self) -> Option<LiveObservation> {
        let fact = match self.kind {
            GapKind::NoServerProcess | GapKind::ServerStopped => LiveFact::NotRunning,
            GapKind::NotListening => LiveFact::NotListening,
            GapKind::GreetingTimeout => LiveFact::NotAnswering,
            GapKind::NoReply => LiveFact::NoReply,
            _ => return None,
        };
        let citation = Citation { input: self.input.clone(), line: self.line, text: self.text.clone() };
        Some(LiveObservation { node: self.node.clone(), fact, citation: Some(citation) })
    }

    /// Returns the host if its SSH port was silent or refused the connection.
    pub(super) fn unreached_host(&self) -> Option<UnreachedHost> {
        let GapKind::Unreachable(failure @ (SshFailure::Refused | SshFailure::Silent)) = self.kind else { return None };
        let line = CitedFileLine { input: self.input.clone(), line: self.line, text: self.text.clone() };
        Some(UnreachedHost { name: self.node.clone(), is_refused: failure == SshFailure::Refused, line })
    }

    /// Returns a finding if the node was unreachable or its log is missing. Other gaps return `None` and are reported
    /// only as missing evidence.
    pub fn finding(&self) -> Option<CheckFinding> {
        let check_id = match self.kind {
            GapKind::PodNotCreated | GapKind::Unreachable(_) => "node-not-reached",
            GapKind::NoLogLines => "log-not-found",
            GapKind::NoLog => "log-not-collected",
            _ => return None,
        };
        let (_, reason) = self.text.split_once(": ")?;
        let finding = CheckFinding::new(check_id, &self.node).with_evidence(&self.input, self.line, &self.text);
        Some(finding.with_text("reason", reason.trim_end_matches('.')))
    }
}
