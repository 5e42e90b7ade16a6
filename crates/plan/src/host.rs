//! Describes where a node's server runs and keeps its files, which its commands depend on.

use std::collections::BTreeSet;
use std::path::{Component, Path};

use galera_rca_log::parse::version::Version;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_node::configuration::{ProviderOptionSet, ServerSettings};
use galera_rca_node::container::{Container, Mount, MountSource};
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::deployment::kolla;
use galera_rca_rules::tables::platform::Manager;
use galera_rca_text::printable::sanitize;
use galera_rca_text::quote::shell_word;

use crate::GeneratedOptions;

/// The options that put InnoDB or Aria files outside the data directory, and the names of those files. An SST deletes
/// them too. The system tablespace has names of its own.
const ENGINE_DIRECTORY_OPTIONS: [(&str, FileKind, &str); 3] = [
    ("innodb_log_group_home_dir", FileKind::RedoLog, "ib_logfile*"),
    ("innodb_undo_directory", FileKind::UndoLog, "undo*"),
    ("aria_log_dir_path", FileKind::AriaLog, "aria_log*"),
];

/// The placeholders for the TLS files of the provider and of the SST script.
const TLS_FILES: [(&str, LogFact); 6] = [
    ("ssl_cert", LogFact::SslCert),
    ("ssl_key", LogFact::SslKey),
    ("ssl_ca", LogFact::SslCa),
    ("sst_cert", LogFact::SstCert),
    ("sst_key", LogFact::SstKey),
    ("sst_ca", LogFact::SstCa),
];

/// The platform and the paths of one node.
#[derive(Clone, Debug, Default)]
pub struct Host {
    pub platform: Platform,
    /// The absolute path of the data directory, from the container's command, the option files or the log.
    pub datadir: Option<String>,
    /// The absolute path of the directory with `grastate.dat`, which `wsrep_data_home_dir` can move elsewhere.
    pub state_dir: Option<String>,
    /// Whether a `state_dir` that differs from `datadir` may be the real data directory. Without option files, the log
    /// does not tell `wsrep_data_home_dir` from `innodb_data_home_dir`.
    pub may_have_tables_in_state_dir: bool,
    /// The files of the server outside the data directory.
    pub outside_files: Vec<FileSet>,
    /// Shell patterns for the entries of the data directory that have keys or certificates, without which the server
    /// cannot start. An SST does not transfer them.
    pub key_entries: Vec<String>,
    /// The binary logs, if they also have the transactions of the other members.
    pub complete_binary_logs: Option<FileSet>,
    /// The settings that make every start a bootstrap, other than a flag in the container's command.
    pub bootstrap_settings: Vec<BootstrapSetting>,
    /// The path of each TLS file that the evidence shows, with the name of its placeholder.
    pub tls_files: Vec<(&'static str, String)>,
    /// The mounts of its container, if that was collected.
    pub mounts: Vec<Mount>,
    pub generated: GeneratedOptions,
    /// The path of the provider library.
    pub provider: Option<String>,
    /// Whether the server is new enough to have the wsrep provider plugin, or its version is unknown.
    pub may_have_provider_plugin: bool,
}

/// The files of one kind in one directory, which may contain other files too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileSet {
    pub kind: FileKind,
    pub directory: String,
    /// A shell pattern for their names.
    pub pattern: String,
}

/// What the files of a [`FileSet`] are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    SystemTablespace,
    RedoLog,
    UndoLog,
    AriaLog,
    BinaryLog,
    StateFile,
}

/// A setting with which a server forms a new cluster at every start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BootstrapSetting {
    pub kind: BootstrapSettingKind,
    /// The escaped path of the option file on the node. `None` for the container's command.
    pub file: Option<String>,
}

/// The option of a [`BootstrapSetting`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BootstrapSettingKind {
    NewCluster,
    /// `wsrep_cluster_address` is `gcomm://` without any node.
    EmptyAddress,
}

impl FileKind {
    /// Returns the name of their copy.
    pub(crate) fn label(self) -> &'static str {
        self.names().0
    }

    /// Returns what to call them in a sentence.
    pub(crate) fn noun(self) -> &'static str {
        self.names().1
    }

    /// Returns whether a server needs them to read its tables.
    pub(crate) fn belongs_to_engine(self) -> bool {
        !matches!(self, Self::BinaryLog | Self::StateFile)
    }

    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::SystemTablespace => ("innodb", "system tablespace"),
            Self::RedoLog => ("redo", "redo log"),
            Self::UndoLog => ("undo", "undo logs"),
            Self::AriaLog => ("aria", "Aria logs"),
            Self::BinaryLog => ("binlog", "binary logs"),
            Self::StateFile => ("galera", "Galera state files"),
        }
    }
}

/// The options of one server. Those in the command of its container override its option files.
#[derive(Clone, Copy)]
pub(crate) struct ServerOptions<'a> {
    pub settings: Option<&'a ServerSettings>,
    pub container: Option<&'a Container>,
}

impl<'a> ServerOptions<'a> {
    fn value(self, name: &str) -> Option<&'a str> {
        self.container.and_then(|container| container.option(name)).or_else(|| self.settings?.value(name))
    }

    fn bootstrap_settings(self) -> Vec<BootstrapSetting> {
        let file_of = |name| {
            let file = &self.settings?.get(name)?.position.file;
            // `collect` stores the files of a node below NAME.node.
            Some(sanitize(file.rsplit_once(".node/").map_or(file.clone(), |(_, path)| format!("/{path}")).as_str()))
        };
        let mut found = Vec::new();
        if self.settings.is_some_and(|settings| settings.is_on("wsrep_new_cluster")) {
            found.push(BootstrapSetting { kind: BootstrapSettingKind::NewCluster, file: file_of("wsrep_new_cluster") });
        }
        let name = "wsrep_cluster_address";
        if self.value(name).is_some_and(|address| address.split('?').next() == Some("gcomm://")) {
            let is_in_command = self.container.is_some_and(|container| container.option(name).is_some());
            let file = file_of(name).filter(|_| !is_in_command);
            found.push(BootstrapSetting { kind: BootstrapSettingKind::EmptyAddress, file });
        }
        found
    }

    /// Returns the path of each TLS file that the options or else the log show, with the name of its placeholder.
    fn tls_files(self, log: &Log) -> Vec<(&'static str, String)> {
        let provider = ProviderOptionSet::parse(self.value("wsrep_provider_options").unwrap_or_default());
        let mut files = Vec::new();
        for (name, fact) in TLS_FILES {
            let path = provider.get(&format!("socket.{name}")).or(log.facts.get(fact));
            files.extend(path.and_then(usable_directory).map(|path| (name, path)));
        }
        files
    }

    /// Returns the patterns for [`Host::key_entries`]. The `.pem` files at the top are left out, because they are always kept.
    fn key_entries(self, datadir: &str, tls_files: &[(&str, String)]) -> Vec<String> {
        let entry_of = |path: &str| {
            let path = Path::new(datadir).join(path);
            let Component::Normal(name) = path.strip_prefix(datadir).ok()?.components().next()? else { return None };
            name.to_str().filter(|name| shell_word(name, CaptureType::Text).is_some()).map(str::to_owned)
        };
        let mut entries = BTreeSet::from_iter(self.value("file_key_management_filename").and_then(entry_of));
        // The path of the file with the password of the keys is masked like the password itself.
        if !entries.is_empty() && self.value("file_key_management_filekey").is_some() {
            entries.insert("*.key".to_owned());
        }
        let for_clients = ["ssl_ca", "ssl_cert", "ssl_key"].into_iter().filter_map(|name| self.value(name));
        let tls_entries = for_clients.chain(tls_files.iter().map(|(_, path)| path.as_str())).filter_map(entry_of);
        entries.extend(tls_entries.filter(|name| Path::new(name).extension().is_none_or(|suffix| suffix != "pem")));
        Vec::from_iter(entries)
    }

    /// Returns the binary logs with their indexes, wherever they are.
    fn binary_logs(self, datadir: Option<&str>) -> Option<FileSet> {
        let is_off = self.settings.and_then(|settings| settings.get("log_bin")).is_some_and(|log| log.is_negated);
        let path = self.value("log_bin").filter(|_| !is_off)?;
        let (directory, name) = match path.rsplit_once('/') {
            Some((directory, name)) if path.starts_with('/') => (usable_directory(directory)?, name),
            Some((directory, name)) => (
                directory_outside(datadir, directory)
                    .or_else(|| usable_directory(&format!("{}/{directory}", datadir?)))?,
                name,
            ),
            None => (datadir?.to_owned(), path),
        };
        // The server drops an extension, and derives a missing name from that of the host.
        let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
        let pattern = format!("{}.*", if stem.is_empty() { "*-bin" } else { stem });
        Some(FileSet { kind: FileKind::BinaryLog, directory, pattern })
    }

    /// Returns the InnoDB and Aria files outside the data directory.
    fn engine_files(self, datadir: Option<&str>) -> Vec<FileSet> {
        let mut sets = Vec::new();
        let mut add = |kind, directory: Option<&str>, pattern: &str| {
            let directory = directory.and_then(|path| directory_outside(datadir, path));
            sets.extend(directory.map(|directory| FileSet { kind, directory, pattern: pattern.to_owned() }));
        };
        let home = self.value("innodb_data_home_dir");
        for file in self.value("innodb_data_file_path").unwrap_or("ibdata*").split(';') {
            let path = file.split(':').next().unwrap_or_default();
            let (directory, name) =
                path.rsplit_once('/').map_or((home, path), |(directory, name)| (Some(directory), name));
            add(FileKind::SystemTablespace, directory, name);
        }
        for (option, kind, pattern) in ENGINE_DIRECTORY_OPTIONS {
            add(kind, self.value(option), pattern);
        }
        sets
    }
}

impl Host {
    /// Returns the escaped path on the container's host of a `file` in the container, if a bind mount contains it.
    pub(crate) fn bind_mount_source(&self, file: &str) -> Option<String> {
        let containing = self.mounts.iter().filter(|mount| Path::new(file).starts_with(&mount.destination));
        let mount = containing.max_by_key(|mount| mount.destination.len()).filter(|mount| mount.sub_path.is_none())?;
        let MountSource::HostPath(source) = &mount.source else { return None };
        let rest = file.strip_prefix(mount.destination.trim_end_matches('/'))?;
        Some(sanitize(&format!("{}{rest}", source.trim_end_matches('/'))))
    }

    /// Reads the paths from a node's log and from its options, which take precedence. `collected_datadir` is the
    /// directory that `collect` has found.
    pub(crate) fn from_log(log: &Log, options: ServerOptions<'_>, collected_datadir: Option<&str>) -> Self {
        let state_dir = log.facts.get(LogFact::StateDir).and_then(usable_directory);
        // `collect` assumes the default if no option file has a directory, but the server's command may have another.
        let collected = collected_datadir.filter(|datadir| state_dir.as_deref().is_none_or(|state| state == *datadir));
        // The log shows the directory of the buffer pool dump, which `innodb_data_home_dir` moves.
        let engine_home = options.value("innodb_data_home_dir").and_then(usable_directory);
        let logged = log.facts.get(LogFact::TableDir).filter(|directory| usable_directory(directory) != engine_home);
        let named = options.value("datadir").or(logged);
        let datadir = named.or(collected).and_then(usable_directory);
        let mut outside_files = options.engine_files(datadir.as_deref());
        let is_outside =
            |directory: &str| directory_outside(datadir.as_deref(), directory).is_some() || directory.contains("/../");
        let binary_logs = options.binary_logs(datadir.as_deref());
        outside_files.extend(binary_logs.clone().filter(|logs| is_outside(&logs.directory)));
        if let Some(directory) = state_dir.clone().filter(|directory| datadir.is_some() && is_outside(directory)) {
            outside_files.push(FileSet { kind: FileKind::StateFile, directory, pattern: "g*state.dat".to_owned() });
        }
        let logs_write_sets = options.settings.is_some_and(|settings| settings.is_on("log_slave_updates"));
        // Since 11.4, each binary log has an .idx file next to it.
        let without_indexes = |logs: FileSet| FileSet { pattern: format!("{}[0-9]", logs.pattern), ..logs };
        let version = log.facts.get(LogFact::ServerVersion).and_then(Version::parse);
        let (platform, mut bootstrap_settings) = (detect_platform(log), options.bootstrap_settings());
        match platform.manager {
            None | Some(Manager::Unknown) => {}
            // The agent passes its own wsrep_cluster_address.
            Some(Manager::Pacemaker) => bootstrap_settings.retain(|own| own.kind == BootstrapSettingKind::NewCluster),
            Some(Manager::Kolla) => {
                for file in bootstrap_settings.iter_mut().flat_map(|setting| &mut setting.file) {
                    *file = kolla().source_of(file).to_owned();
                }
            }
            // The managers of containers write the options again at each start.
            Some(_) => bootstrap_settings.clear(),
        }
        let tls_files = options.tls_files(log);
        Self {
            key_entries: datadir.as_deref().map(|datadir| options.key_entries(datadir, &tls_files)).unwrap_or_default(),
            platform,
            may_have_tables_in_state_dir: options.settings.is_none() && options.value("datadir").is_none(),
            datadir,
            state_dir,
            outside_files,
            complete_binary_logs: binary_logs.filter(|_| logs_write_sets).map(without_indexes),
            bootstrap_settings,
            tls_files,
            generated: GeneratedOptions::default(),
            mounts: options.container.map(|container| container.mounts.clone()).unwrap_or_default(),
            provider: log.facts.get(LogFact::Provider).and_then(usable_directory),
            may_have_provider_plugin: version.is_none_or(|version| version >= Version(11, 0, 0)),
        }
    }

    /// Returns whether an SST deletes what is in `directory` on a host.
    pub fn is_emptied_by_sst(&self, directory: &str) -> bool {
        let engine_files = self.outside_files.iter().filter(|set| set.kind.belongs_to_engine());
        let mut emptied = self.datadir.iter().chain(engine_files.map(|set| &set.directory));
        self.platform.is_host() && emptied.any(|parent| Path::new(directory).starts_with(parent))
    }
}

/// Returns `path` without a trailing slash if commands can use it as a directory: it must be absolute, printable, not
/// `/`, and free of `.` and `..`.
pub fn usable_directory(path: &str) -> Option<String> {
    let path = path.trim_end_matches('/');
    let is_usable = path.starts_with('/') && !path.contains("/.") && shell_word(path, CaptureType::Path).is_some();
    is_usable.then(|| path.to_owned())
}

/// Returns the absolute form of the directory `path`, unless it is in the data directory, to which it may be relative.
fn directory_outside(datadir: Option<&str>, path: &str) -> Option<String> {
    let Some(datadir) = datadir else { return usable_directory(path) };
    if path.starts_with("../") {
        // The parent is left to the kernel to resolve, because the data directory may be a symbolic link.
        usable_directory(&format!("/{}", path.trim_start_matches("../")))?;
        return Some(format!("{datadir}/{}", path.trim_end_matches('/')));
    }
    usable_directory(path).filter(|other| !format!("{other}/").starts_with(&format!("{datadir}/")))
}

#[cfg(test)]
mod tests {
    use super::directory_outside;

    #[test]
    fn relative_directories_can_be_outside_the_data_directory() {
        let outside = |path| directory_outside(Some("/srv/mysql"), path);
        assert_eq!(outside("../innodb").as_deref(), Some("/srv/mysql/../innodb"));
        assert_eq!(outside("/srv/mysql-logs/").as_deref(), Some("/srv/mysql-logs"));
        assert_eq!([outside("./"), outside("/srv/mysql/undo")], [None, None]);
    }
}
