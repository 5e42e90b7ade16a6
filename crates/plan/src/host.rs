//! Describes where a node's server runs and keeps its files, which its commands depend on.

use std::path::Path;

use galera_rca_log::parse::version::Version;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_node::catalog::Catalog;
use galera_rca_node::configuration::{ProviderOptionSet, ServerSettings};
use galera_rca_node::container::command::option_value;
use galera_rca_node::container::{Container, Mount, MountSource};
use galera_rca_node::host_facts::HostFacts;
use galera_rca_rules::command::platform::Platform;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::deployment::kolla;
use galera_rca_rules::tables::platform::Manager;
use galera_rca_text::printable::sanitize;
use galera_rca_text::quote::shell_word;

use crate::GeneratedOptions;
use crate::layout::DataLayout;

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
    pub layout: DataLayout,
    /// Whether its binary logs also have the transactions of the other members.
    pub logs_write_sets: bool,
    /// Whether it requests an SST with another method than rsync, which is the default.
    pub avoids_rsync: bool,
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

/// The options of one server. Those in the command of its container or unit override its option files.
#[derive(Clone, Copy, Default)]
pub(crate) struct ServerOptions<'a> {
    pub settings: Option<&'a ServerSettings>,
    pub container: Option<&'a Container>,
    pub facts: Option<&'a HostFacts>,
    /// The variables of the running server, which a comparison has instead of all the above.
    pub catalog: Option<&'a Catalog>,
}

impl<'a> ServerOptions<'a> {
    pub(crate) fn value(self, name: &str) -> Option<&'a str> {
        if let Some(catalog) = self.catalog {
            // The variable `log_bin` is only ON or OFF.
            let value = catalog.value(if name == "log_bin" { "log_bin_basename" } else { name });
            return Some(value).filter(|value| !["", "NULL"].contains(value));
        }

        let of_unit = || {
            let arguments = &self.facts?.unit_arguments.as_ref()?.items;
            arguments.iter().rev().find_map(|item| option_value(&item.value.argument, name))
        };
        self.container
            .and_then(|container| container.option(name))
            .or_else(of_unit)
            .or_else(|| self.settings?.value(name))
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
        let platform = detect_platform(log);
        let bootstrap_settings = effective_bootstrap_settings(options, &platform);

        let tls_files = options.tls_files(log);
        let tls_paths = Vec::from_iter(tls_files.iter().map(|(_, path)| path.as_str()));
        let sst_method = options.value("wsrep_sst_method").or(log.facts.get(LogFact::SstMethod));
        let version = log.facts.get(LogFact::ServerVersion).and_then(Version::parse);

        Self {
            platform,
            layout: DataLayout::new(log, options, collected_datadir, &tls_paths),
            logs_write_sets: options.settings.is_some_and(|settings| settings.is_on("log_slave_updates")),
            avoids_rsync: sst_method.is_some_and(|method| !method.starts_with("rsync")),
            bootstrap_settings,
            tls_files,
            generated: GeneratedOptions::default(),
            mounts: options.container.map(|container| container.mounts.clone()).unwrap_or_default(),
            provider: log.facts.get(LogFact::Provider).and_then(usable_directory),
            may_have_provider_plugin: version.is_none_or(|version| version >= Version(11, 0, 0)),
        }
    }
}

/// Returns the bootstrap settings that the manager of `platform` leaves in effect, each with the file to edit.
fn effective_bootstrap_settings(options: ServerOptions<'_>, platform: &Platform) -> Vec<BootstrapSetting> {
    let mut settings = options.bootstrap_settings();
    match platform.manager {
        None | Some(Manager::Unknown) => {}
        // The agent passes its own wsrep_cluster_address.
        Some(Manager::Pacemaker) => settings.retain(|setting| setting.kind == BootstrapSettingKind::NewCluster),
        Some(Manager::Kolla) => {
            for file in settings.iter_mut().flat_map(|setting| &mut setting.file) {
                *file = kolla().source_of(file).to_owned();
            }
        }
        // The managers of containers write the options again at each start.
        Some(_) => settings.clear(),
    }
    settings
}

/// Returns `path` without a trailing slash if commands can use it as a directory: it must be absolute, printable, not
/// `/`, and free of `.` and `..`.
pub fn usable_directory(path: &str) -> Option<String> {
    let path = path.trim_end_matches('/');
    let is_usable = path.starts_with('/') && !path.contains("/.") && shell_word(path, CaptureType::Path).is_some();
    is_usable.then(|| path.to_owned())
}
