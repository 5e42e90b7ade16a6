//! Determines which of the logged nodes run on this host, and loads their current configuration.

use std::net::{IpAddr, UdpSocket};
use std::path::{Path, PathBuf, absolute};

use chrono::{DateTime, FixedOffset};
use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_model::facts::{LogFact, LogFacts};
use galera_rca_model::identity::address_source;
use galera_rca_model::identity::id::host_of;
use galera_rca_model::log::Log;
use galera_rca_node::configuration::load;
use galera_rca_node::configuration::load::OPTION_FILES;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::joining::failed_calls_in;

use super::file::{self, LocalFiles};
use super::process::{self, ProcessInfo};
use super::trust::ensure_trusted;
use super::{kolla, local_log};

/// Returns the default data directory. Newer packages use `/var/lib/mariadb` and older ones `/var/lib/mysql`.
pub(super) fn default_datadir() -> &'static str {
    if Path::new("/var/lib/mariadb").is_dir() { "/var/lib/mariadb" } else { "/var/lib/mysql" }
}

/// A cluster node that runs on this host.
#[derive(Clone, Debug, Default)]
pub struct LocalNode {
    pub name: String,
    /// The most recent facts from the node's log.
    pub facts: LogFacts,
    /// The latest failed calls in that log.
    pub failed_calls: Vec<FailedCall>,
    /// The current configuration, or `None` if it was not found.
    pub settings: Option<LocalSettings>,
}

/// A node's current configuration, as read from its option files.
#[derive(Clone, Debug, Default)]
pub struct LocalSettings {
    /// The top-level option file to name in messages; the last one if there are several.
    pub file: PathBuf,
    /// Whether the user, the running server or the log has named `file`, which need not be in a default location then.
    is_named: bool,
    /// Whether only root and the caller can modify the option files.
    is_trusted: bool,
    config: NodeConfig,
}

/// What the user specified about the nodes.
#[derive(Clone, Debug, Default)]
pub struct NodeHints {
    /// The names of the nodes on this host. If any are given, all other nodes count as remote.
    pub local_names: Vec<String>,
    /// Option files, each with the name of its node, or with `None` if it applies to any node.
    pub option_files: Vec<(Option<String>, PathBuf)>,
}

/// Returns the nodes that run on this host, with their configuration. Each log must belong to a single node.
pub fn find_local_nodes(logs: &[Log], hints: &NodeHints) -> Vec<LocalNode> {
    let servers = process::trusted_servers();
    let to_local_node = |log: &Log| {
        let matches_name = |name: &String| log.belongs_to(name) || log.name() == name;
        let explicit_file = hints
            .option_files
            .iter()
            .find(|(name, _)| name.as_ref().is_none_or(matches_name))
            .map(|(_, file)| file.as_path());
        let settings = load_settings(log, explicit_file, &servers);
        let is_local = match hints.local_names.as_slice() {
            [] => explicit_file.is_some() || is_local_log(log, settings.as_ref()),
            names => names.iter().any(matches_name),
        };
        let failed_calls = || failed_calls_in(Vec::from_iter(log.recent.lines().map(|(_, _, text)| text)).into_iter());
        is_local.then(|| LocalNode {
            name: log.name().to_owned(),
            facts: log.facts.clone(),
            failed_calls: failed_calls(),
            settings,
        })
    };
    logs.iter().filter_map(to_local_node).collect()
}

/// Returns one unnamed node for each running server that the current user can inspect, with its configuration.
pub fn running_nodes() -> Vec<LocalNode> {
    let to_local_node = |server: ProcessInfo| {
        let defaults_file = server.arguments.iter().find_map(|word| word.strip_prefix("--defaults-file="));
        let files = defaults_file.map_or_else(|| OPTION_FILES.to_vec(), |file| vec![file]);
        let files: Vec<&Path> = files.into_iter().map(Path::new).filter(|file| file.is_file()).collect();
        LocalNode { settings: Some(LocalSettings::read(&files)), ..LocalNode::default() }
    };
    process::trusted_servers().into_iter().map(to_local_node).collect()
}

/// Returns whether the log names an address or the host name of this host, or is its configured error log. The logged
/// data directory must also exist, because private addresses are not unique.
fn is_local_log(log: &Log, settings: Option<&LocalSettings>) -> bool {
    let has_volume = settings.and_then(LocalSettings::volume).is_some();
    if !has_volume && log.facts.get(LogFact::Datadir).is_some_and(|datadir| !Path::new(datadir).exists()) {
        return false;
    }
    let mut known_hosts: Vec<&str> = log.files.iter().filter_map(|file| file.host.as_deref()).collect();
    for source in address_source::ALL.iter() {
        if let Some(latest) = log.identity.addresses.facts_for(source).next_back() {
            known_hosts.push(latest.value.as_str());
        }
    }
    for fact in [LogFact::NodeAddress, LogFact::ListenAddress, LogFact::IstAddress] {
        known_hosts.extend(log.facts.get(fact).map(host_of));
    }
    if known_hosts.into_iter().any(is_local_host) {
        return true;
    }
    let Some(error_log) = settings.and_then(|settings| settings.get("log_error")) else { return false };
    log.files.iter().any(|file| Path::new(&file.path) == Path::new(error_log))
}

/// Returns whether `host` is the name or an address of this host. An address is local if a socket can be bound to it.
pub(crate) fn is_local_host(host: &str) -> bool {
    let host = host.trim_matches(['[', ']']);
    match host.parse::<IpAddr>() {
        Ok(address) => !address.is_unspecified() && UdpSocket::bind((address, 0)).is_ok(),
        Err(_) => !host.is_empty() && host == host_name(),
    }
}

/// Returns the name of this host, or an empty string if it cannot be read.
pub fn host_name() -> String {
    let name = file::read(Path::new("/proc/sys/kernel/hostname")).unwrap_or_default();
    String::from_utf8_lossy(&name).trim().to_owned()
}

/// Loads the option file named by the user, the running server or the log, in that order, or else the default option
/// files if their data directory matches. A file named only by the log must be trusted, because anyone who can reach a
/// server port can inject log text.
fn load_settings(log: &Log, explicit_file: Option<&Path>, servers: &[ProcessInfo]) -> Option<LocalSettings> {
    let datadir = log.facts.get(LogFact::Datadir).map(|dir| Path::new(dir.trim_end_matches('/')));
    let running = servers.iter().find(|server| datadir.is_some() && server.working_dir.as_deref() == datadir);
    let from_process = running.and_then(|server| {
        server.arguments.iter().find_map(|word| word.strip_prefix("--defaults-file=")).map(Path::new)
    });
    let from_log = log.facts.get(LogFact::ConfigFile).map(Path::new).filter(|file| ensure_trusted(file).is_ok());
    let option_file = explicit_file.or(from_process).or(from_log);
    if let Some(file) = option_file.filter(|file| explicit_file.is_some() || file.is_file()) {
        return Some(LocalSettings { is_named: true, ..LocalSettings::read(&[file]) });
    }
    let default_files: Vec<&Path> = local_log::option_files().into_iter().filter(|file| file.is_file()).collect();
    let settings = (!default_files.is_empty()).then(|| LocalSettings::read(&default_files))?;
    let configured = settings.get("datadir").unwrap_or(default_datadir()).trim_end_matches('/');
    datadir.is_none_or(|logged| logged == Path::new(configured)).then_some(settings)
}

impl LocalSettings {
    pub(super) fn read(files: &[&Path]) -> Self {
        let configuration = load(&LocalFiles, files);
        let to_absolute = |path: &Path| absolute(path).unwrap_or_else(|_| path.to_path_buf());
        let is_trusted =
            configuration.files.iter().all(|file| ensure_trusted(&to_absolute(Path::new(&file.path))).is_ok());
        let file = files.last().map_or_else(PathBuf::new, |file| to_absolute(file));
        Self { file, is_named: false, is_trusted, config: NodeConfig::new(None, configuration, None) }
    }

    /// Returns the value of a server variable or, if `name` contains a dot, of a provider option.
    pub fn get(&self, name: &str) -> Option<&str> {
        if name.contains('.') {
            self.config.provider.get(name)
        } else {
            self.config.server.value(&name.replace('-', "_"))
        }
    }

    /// Returns the data directory on this host, if the server runs in a container of Kolla.
    fn volume(&self) -> Option<&'static Path> {
        kolla::is_own(&self.config.configuration).then(kolla::datadir)?
    }

    /// Returns the latest ctime of the option files and the included directories.
    pub(super) fn last_change(&self) -> Option<DateTime<FixedOffset>> {
        let configuration = &self.config.configuration;
        let paths = configuration.files.iter().map(|file| &file.path).chain(&configuration.directories);
        paths.filter_map(|path| file::change_time(Path::new(path))).max()
    }
}

impl LocalNode {
    /// Returns the option files under the name of the node. There are none if they were not found.
    pub(super) fn config(&self) -> NodeConfig {
        let config = self.settings.as_ref().map(|settings| settings.config.clone()).unwrap_or_default();
        NodeConfig { name: self.name.clone(), is_local: true, ..config }
    }

    /// Returns whether the option files enable Galera, and only root and the caller can change them. Only then do they
    /// select what is examined, and get the configuration checks.
    pub fn has_checkable_config(&self) -> bool {
        self.settings.as_ref().is_some_and(|settings| settings.is_trusted && settings.config.is_galera_enabled())
    }

    /// Returns whether a collection may follow the option files: only root and the caller can change them, and their paths
    /// are those of this host, and not those of a container.
    pub fn can_be_collected(&self) -> bool {
        self.settings.as_ref().is_some_and(|settings| settings.is_trusted && settings.volume().is_none())
    }

    /// Returns the option file of the server, unless it has the default ones.
    pub fn named_option_file(&self) -> Option<&Path> {
        self.settings.as_ref().filter(|settings| settings.is_named).map(|settings| settings.file.as_path())
    }

    /// Returns the value of a setting in the node's option files.
    pub(crate) fn setting(&self, setting: &str) -> Option<&str> {
        self.settings.as_ref()?.get(setting)
    }

    /// Returns the current value of `setting`, or else the logged value of `fact`.
    pub(crate) fn setting_or_fact(&self, setting: &str, fact: LogFact) -> Option<&str> {
        self.setting(setting).or_else(|| self.facts.get(fact))
    }

    /// Returns the data directory: the configured one, else the logged one, else the default.
    pub fn datadir(&self) -> PathBuf {
        if let Some(volume) = self.settings.as_ref().and_then(LocalSettings::volume) {
            return volume.to_owned();
        }
        PathBuf::from(self.setting_or_fact("datadir", LogFact::Datadir).unwrap_or(default_datadir()))
    }

    /// Returns the configured or default data directory, ignoring the untrusted log.
    pub(crate) fn configured_datadir(&self) -> PathBuf {
        PathBuf::from(self.settings.as_ref().and_then(|settings| settings.get("datadir")).unwrap_or(default_datadir()))
    }

    /// Returns the path of the server's Unix socket, if one is configured.
    pub fn socket(&self) -> Option<PathBuf> {
        Some(self.resolve_path(self.settings.as_ref()?.get("socket")?))
    }

    /// Returns whether the configuration was found and only root and the caller can modify it.
    pub(crate) fn has_trusted_config(&self) -> bool {
        self.settings.as_ref().is_some_and(|settings| settings.is_trusted)
    }

    /// Returns the running server whose working directory is this node's data directory.
    pub(crate) fn server_process(&self) -> Option<ProcessInfo> {
        let datadir = self.datadir().canonicalize().ok()?;
        process::trusted_servers().into_iter().find(|server| server.working_dir.as_deref() == Some(&datadir))
    }

    /// Resolves a path relative to the data directory, as the server does.
    pub fn resolve_path(&self, name: &str) -> PathBuf {
        self.datadir().join(name)
    }
}
