//! The facts about one node from which conditions are decided.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use chrono::{DateTime, FixedOffset, Utc};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::facts::{LogFact, LogFacts};
use galera_rca_model::state::OperationalState;
use galera_rca_node::configuration::address::split_host_port;
use galera_rca_node::host_facts::{PeerPort, PortState, Scope};
use galera_rca_node::storage::FileSystem;
use galera_rca_text::quote::node_argument;
use galera_rca_text::timestamp::ReportTimestamp;

use super::{Argument, BoundCondition, Decision};
use crate::NodeConfig;
use crate::configuration::listening_ports;
use crate::tls::{TlsFile, TlsFileSet};

/// The setting that each logged path comes from. A path that is configured now takes precedence over the logged one.
const PATH_SETTINGS: [(LogFact, &str); 5] = [
    (LogFact::SslCert, "socket.ssl_cert"),
    (LogFact::SslKey, "socket.ssl_key"),
    (LogFact::SslCa, "socket.ssl_ca"),
    (LogFact::Datadir, "datadir"),
    (LogFact::Provider, "wsrep_provider"),
];

/// What must be examined on a node, beyond the facts that `collect` always gathers. All of it is untrusted text.
#[derive(Clone, Debug, Default)]
pub struct Subjects {
    /// The subjects of host facts.
    pub facts: Scope,
    /// The hosts and group ports to connect to.
    pub peers: BTreeSet<(String, u16)>,
    /// The certificates and keys to read.
    pub tls_files: BTreeSet<PathBuf>,
    /// Whether the TLS files for group communication must be read.
    pub needs_group_files: bool,
    /// Whether the server must be asked for its component.
    pub needs_status: bool,
}

/// Whether a server runs, and whether it is in a primary component.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServerState {
    Stopped,
    /// It is in a primary component with so many members.
    Primary(usize),
    /// It runs, and this describes it instead, as in `non-Primary`.
    Outside(String),
    /// It runs, but its component is unknown for this reason.
    Running(String),
    /// Even its process could not be examined, for this reason.
    Unknown(String),
}

/// The TLS files of a node on this host.
#[derive(Clone, Debug)]
pub struct TlsProbe {
    /// The time at which the certificates must be valid.
    pub at: DateTime<Utc>,
    /// The files of [`Subjects::tls_files`].
    pub files: BTreeMap<PathBuf, TlsFile>,
    /// The files for group communication, if the node has a certificate.
    pub group: Option<TlsFileSet>,
    /// Those of the other nodes on the same host.
    pub neighbors: Vec<TlsFileSet>,
    /// The address of a member on another host, if there is one.
    pub remote_member: Option<String>,
    /// When the certificate was changed, if the server has run since before that.
    pub certificate_changed: Option<DateTime<FixedOffset>>,
    /// The same for the CA file.
    pub ca_file_changed: Option<DateTime<FixedOffset>>,
}

/// A node with the present facts about its host.
#[derive(Clone, Debug)]
pub struct ExaminedNode {
    /// Its name, its option files and its host facts. It has no files if they were not found.
    pub config: NodeConfig,
    /// The values that its log has shown last.
    pub logged: LogFacts,
    /// The data directory on the host.
    pub datadir: PathBuf,
    /// The name of the host, if it is known.
    pub host_name: Option<String>,
    /// The latest ctime of the option files and their directories, if it is known.
    pub options_changed: Option<DateTime<FixedOffset>>,
    /// The ports whose listeners the host facts have.
    pub listed_ports: BTreeSet<u16>,
    /// The file system of the data directory, as `collect` has measured it.
    pub data_volume: Option<FileSystem>,
    /// The results for [`Subjects::peers`].
    pub peers: BTreeMap<(String, u16), PortState>,
    pub server: ServerState,
    pub tls: Option<TlsProbe>,
}

impl ExaminedNode {
    /// Creates a node about which only the option files and the log are known.
    pub fn new(config: NodeConfig, logged: LogFacts, datadir: PathBuf) -> Self {
        Self {
            listed_ports: listening_ports(&config).into_iter().collect(),
            server: ServerState::Unknown(format!("the server on {} was not examined", config.name)),
            config,
            logged,
            datadir,
            host_name: None,
            options_changed: None,
            data_volume: None,
            peers: BTreeMap::new(),
            tls: None,
        }
    }

    /// Returns the facts that a collection has about a node. Returns `None` for a loose copy of option files, which may
    /// be of any age, and for a container, whose command can override them.
    pub fn of_collected(config: &NodeConfig, model: &ClusterModel<'_>) -> Option<Self> {
        let history = model.nodes().find(|node| node.name == config.name)?;
        if config.configuration.files.is_empty() || !config.is_collected() || history.live.container.is_some() {
            return None;
        }

        let logged = model.log_of(history).map(|log| log.facts.clone()).unwrap_or_default();
        let mut node = Self::new(config.clone(), logged, PathBuf::from("/").join(config.datadir()));
        node.data_volume = history.storage().and_then(|storage| storage.volume.clone());
        for PeerPort { peer, state } in
            config.host.peer_ports.iter().flat_map(|list| &list.items).map(|item| &item.value)
        {
            node.peers.insert((peer.address.clone(), peer.port), state.clone());
        }
        match history.live.status().map(|status| (status.state, status.cluster_size)) {
            Some((OperationalState::NonPrimary, _)) => node.server = ServerState::Outside("non-Primary".to_owned()),
            Some((state, Some(size))) if state.is_available() => node.server = ServerState::Primary(size),
            Some(_) => node.server = ServerState::Running(format!("the component of {} is unknown", config.name)),
            None if history.live.is_not_running() => node.server = ServerState::Stopped,
            None => {}
        }
        Some(node)
    }

    /// Returns the name of the node, which is not escaped.
    pub fn name(&self) -> &str {
        &self.config.name
    }

    /// Returns the user that the server runs as.
    pub fn user(&self) -> &str {
        self.config.server.value("user").unwrap_or("mysql")
    }

    pub(super) fn has_option_files(&self) -> bool {
        !self.config.configuration.files.is_empty()
    }

    /// Fails unless the option files were found.
    pub(super) fn require_option_files(&self) -> Result<(), Decision> {
        let (name, argument) = (self.name(), node_argument(self.name()));
        match self.has_option_files() {
            true => Ok(()),
            false => Err(format!("the configuration of {name} was not found; pass --config {argument}=FILE").into()),
        }
    }

    /// Returns the value of a server variable or, if `name` contains a dot, of a provider option.
    pub(super) fn setting(&self, name: &str) -> Option<&str> {
        if name.contains('.') {
            self.config.provider.get(name)
        } else {
            self.config.server.value(&name.replace('-', "_"))
        }
    }

    /// Returns the present value of a setting, or else the logged one.
    pub(super) fn setting_or_logged(&self, name: &str, fact: LogFact) -> Option<&str> {
        self.setting(name).or_else(|| self.logged.get(fact))
    }

    /// Returns why the option files may not show the options with which the server starts, as a clause.
    pub(super) fn find_other_options(&self) -> Option<String> {
        let (host, configuration) = (&self.config.host, &self.config.configuration);
        if let Some(path) = configuration.not_provided.first().or(configuration.unreadable.first()) {
            return Some(format!("{path} could not be read"));
        }
        if self.config.has_unreadable_file() {
            return Some("the server cannot read one of its option files".to_owned());
        }
        if let Some(file) = host.environment_file() {
            return Some(format!("the unit can pass further options from {file}"));
        }

        let is_used_here = |name: &str| name.starts_with("wsrep") || matches!(name, "datadir" | "user");
        let passed = host.unit_options().find(|passed| is_used_here(&passed.option().0))?;
        Some(format!("{} overrides {}", passed.describe_place(), passed.option().0))
    }

    /// Returns the absolute path for the argument at `index`. The error is the decision if its option is no longer set,
    /// or if the path is unknown.
    pub(super) fn path_of(&self, condition: &BoundCondition, index: usize) -> Result<PathBuf, Decision> {
        let Some(argument) = condition.arguments.get(index) else { return Err("no path is named".to_owned().into()) };
        let is_datadir = argument.name == "datadir" || (argument.name == "write_directory" && argument.value.is_none());
        if is_datadir && (self.has_option_files() || argument.value.is_some()) {
            return Ok(self.datadir.clone());
        }

        let setting = self.setting_behind(argument, condition).filter(|_| self.has_option_files());
        let configured = setting.and_then(|name| match (name, self.setting(name)) {
            // Without a CA file, the provider uses the certificate file.
            ("socket.ssl_ca", None) => self.setting("socket.ssl_cert"),
            (_, value) => value,
        });
        match (configured, setting, &argument.value) {
            (Some(path), _, _) => Ok(self.resolve(path)),
            (None, Some(name), _) if name.contains('.') => {
                Err(Decision::Met(format!("the option files of {} no longer set {name}", self.name())))
            }
            (None, _, Some(logged)) => Ok(self.resolve(logged)),
            (None, _, None) => {
                self.require_option_files()?;
                Err(format!("the log does not show the {}", argument.name).into())
            }
        }
    }

    /// Returns the absolute form of a path that the server uses, without `./`.
    fn resolve(&self, path: &str) -> PathBuf {
        self.datadir.join(path).components().collect()
    }

    /// Returns whether the present options have each value that a condition has taken from a log line.
    pub(super) fn uses_arguments_of(&self, condition: &BoundCondition) -> bool {
        let values =
            Vec::from_iter(self.config.configuration.options.iter().filter_map(|option| option.value.as_deref()));
        condition.arguments.iter().all(|argument| {
            let Some(logged) = argument.value.as_deref().filter(|_| !argument.name.is_empty()) else { return true };
            let is_path = logged.starts_with(['/', '.']);
            let is_in_datadir = is_path && self.datadir.join(logged).starts_with(&self.datadir);
            let subject = if is_path { logged } else { split_host_port(logged).0 };
            is_in_datadir
                || self.setting_behind(argument, condition).is_some()
                || values.iter().any(|value| value.contains(subject))
        })
    }

    /// Finds the setting that an argument came from: the option of the condition, else by the name of its fact, else by the
    /// option named in the log line, else by a fact with the same value.
    fn setting_behind<'a>(&self, argument: &Argument, condition: &'a BoundCondition) -> Option<&'a str> {
        let by_name = PATH_SETTINGS.iter().find(|(fact, _)| fact.as_str() == argument.name);
        let by_value = argument
            .value
            .as_deref()
            .and_then(|value| PATH_SETTINGS.iter().find(|(fact, _)| self.logged.get(*fact) == Some(value)));
        let in_line = condition.option.as_deref().filter(|option| option.starts_with("socket.ssl_"));
        condition
            .definition()
            .option
            .as_deref()
            .or(by_name.map(|(_, name)| *name))
            .or(in_line)
            .or(by_value.map(|(_, name)| *name))
    }
}

/// Returns whether a host's `time` is not before a `logged` time. A log without a time zone has the local time of its host.
pub(super) fn is_since(time: DateTime<FixedOffset>, logged: ReportTimestamp) -> bool {
    let time = if logged.offset().is_some() { time.naive_utc() } else { time.naive_local() };
    time.and_utc().timestamp() >= logged.instant().and_utc().timestamp()
}
