//! Handles the option, state and status files that were discovered next to the logs in a directory or archive.
//!
//! The user did not select these files, so they are filtered more strictly than explicit inputs. They are parsed only
//! after the logs have provided the node names.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use galera_rca_diagnosis::check::gaps::CollectionGap;
use galera_rca_diagnosis::check::live::{collection_observation, supervision_observation, unit_observation};
use galera_rca_diagnosis::check::node_files::{HostEnv, NodeFiles, NodeOptionFiles};
use galera_rca_input::{NodeDir, open, read_small_file};
use galera_rca_model::cluster::live::Collection;
use galera_rca_model::log::Log;
use galera_rca_node::catalog::{Catalog, MAX_CATALOG_BYTES};
use galera_rca_node::configuration::Configuration;
use galera_rca_node::configuration::option_file::STARTS_WITH_BYTE_ORDER_MARK;
use galera_rca_node::container;
use galera_rca_node::host_facts::{HOST_FACTS_FILE, HostFacts};
use galera_rca_node::layout::{CLOCK_FILE, DISK_FILE, FileKind, NOT_COLLECTED_FILE, UNIT_FILE, parse_node_dir_name};
use galera_rca_node::pod::is_description;
use galera_rca_node::sst_account::{SST_ACCOUNT_FILE, SstAccount};
use galera_rca_node::storage::Storage;
use galera_rca_node::supervision::SUPERVISION_FILE;
use galera_rca_node::tls_facts::TLS_FACTS_FILE;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::joining::{has_broken_option_link, ignored_option_file, replaced_option_file};
use galera_rca_readiness::tls::{CollectedTls, TlsFile};

use super::text_files::{DAMAGED_DESCRIPTION, TextFiles};

const STATE_FILE: &str = "grastate.dat";

/// The non-log files in one node directory.
#[derive(Clone, Debug, Default)]
pub struct DiscoveredFiles {
    /// The node's name, or `None` if it must be derived from the files.
    pub name: Option<String>,
    /// The path of one file of the node's log, which links this directory to that log.
    log: Option<String>,
    texts: TextFiles,
    /// The definitions and running settings of the node, if `collect` has saved them.
    pub catalog: Option<Arc<Catalog>>,
}

impl DiscoveredFiles {
    /// Creates an empty set. `root` is the directory that corresponds to `/` on the node's host.
    pub fn new(root: PathBuf, name: Option<String>, log: Option<String>) -> Self {
        Self { name, log, texts: TextFiles::with_root(root), catalog: None }
    }

    /// Adds the complete content of a file.
    pub fn add(&mut self, path: &str, bytes: &[u8]) {
        self.texts.add(path, bytes);
    }

    /// Returns the path and content of every file, for example to find the secrets that must be redacted.
    pub fn files(&self) -> impl Iterator<Item = (String, &[u8])> {
        self.texts.sources().into_iter().map(|source| (source.clone(), self.texts.content(&source)))
    }

    pub(super) fn line_count(&self, path: &str) -> u64 {
        memchr::memchr_iter(b'\n', self.texts.content(path)).count() as u64
    }

    /// Returns the log of this directory's node, if it is among `logs`.
    pub(super) fn find_log<'l>(&self, logs: &'l [Log]) -> Option<&'l Log> {
        logs.iter().find(|log| log.files.iter().any(|file| Some(&file.path) == self.log.as_ref()))
    }

    /// Returns the directory that has the files.
    pub(super) fn root(&self) -> &Path {
        self.texts.root.as_deref().unwrap_or(Path::new(""))
    }

    /// Returns the index of the cluster that has this directory's log, or else the log that is nearest to it.
    pub(super) fn nearest_cluster(&self, clusters: &[Vec<Log>]) -> usize {
        let has_log_in = |logs: &[Log], directory: &Path| {
            logs.iter().flat_map(|log| &log.files).any(|file| Path::new(&file.path).starts_with(directory))
        };
        let nearest = || {
            self.root().ancestors().find_map(|directory| clusters.iter().position(|logs| has_log_in(logs, directory)))
        };
        clusters.iter().position(|logs| self.find_log(logs).is_some()).or_else(nearest).unwrap_or_default()
    }

    /// Parses the files of these directories again. Unreadable files are ignored, because they have already been
    /// reported.
    pub(super) fn to_node_files(directories: &[Self], logs: &[Log]) -> NodeFiles {
        let mut node_files = NodeFiles::default();
        for directory in directories {
            directory.parse_into(&mut node_files, logs);
        }
        node_files
    }

    /// Parses each file according to its kind and adds it to `node_files`. Returns the path and reason for each file
    /// that cannot be used.
    pub(super) fn parse_into(&self, node_files: &mut NodeFiles, logs: &[Log]) -> Vec<(String, &'static str)> {
        let log = self.find_log(logs);
        let name = log.map(Log::name).or(self.name.as_deref());
        let named = |source| Some((source, name?.to_owned()));
        let nodes: BTreeMap<String, String> = self.texts.sources().into_iter().filter_map(named).collect();
        node_files.catalogs.extend(name.map(str::to_owned).zip(self.catalog.clone()));
        let existing_count = node_files.configurations.len();
        let mut unread = self.texts.parse_into(node_files, &nodes);
        let mut servers = node_files.configurations.split_off(existing_count);
        if name.is_some() {
            servers = self.combine_option_files(&servers).into_iter().collect();
        }
        let (mut user_databases, mut state_file_modified, mut has_other_engines) = (None, None, None);
        let mut last_run_time = None;
        if let Some(source) = self.texts.sources().iter().find(|source| source.ends_with(HOST_FACTS_FILE)) {
            let facts = Arc::new(HostFacts::parse(source, &String::from_utf8_lossy(self.texts.content(source))));
            user_databases = self.user_databases(&facts);
            state_file_modified = facts.data_file(STATE_FILE).map(|metadata| metadata.modified);
            last_run_time = facts.last_run_time();
            if servers.is_empty() && name.is_some() && has_broken_option_link(&facts) {
                let (configuration, host) = Default::default();
                servers.push(NodeOptionFiles { node: name.map(str::to_owned), configuration, is_local: false, host });
            }
            servers.iter_mut().for_each(|server| server.host = Arc::clone(&facts));
            has_other_engines = facts.other_engine_tables.as_ref().map(|tables| !tables.items.is_empty());
        }
        node_files.configurations.extend(servers.into_iter().filter(|server| is_galera_config(server, log)));
        let mut descriptions = Vec::new();
        let has_file = |name: &str| nodes.keys().any(|path| path.ends_with(name));
        for (source, node) in &nodes {
            let content = self.texts.content(source);
            let text = || String::from_utf8_lossy(content);
            if source.ends_with(NOT_COLLECTED_FILE) {
                node_files.gaps.extend(CollectionGap::parse_all(node, source, &text()));
                // No command runs in a stopped container, so only the failed copy shows that the file is missing.
                let is_missing = |line: &str| line.contains(STATE_FILE) && is_missing_in_container(line);
                if text().lines().any(is_missing) && !has_file(CLOCK_FILE) && !has_file(STATE_FILE) {
                    let found = Collection { lacks_state_file: true, ..Collection::default() };
                    node_files.observations.push(collection_observation(node, "", found));
                }
            } else if source.ends_with(UNIT_FILE) {
                node_files.observations.extend(unit_observation(node, source, &text()));
            } else if source.ends_with(SUPERVISION_FILE) {
                node_files.observations.extend(supervision_observation(node, source, &text()));
            } else if source.ends_with(TLS_FACTS_FILE) {
                let read = |path: &str| self.texts.tls_file_named_in(Path::new(source), Path::new(path));
                match CollectedTls::parse(node, source, content, read) {
                    Some(collected) => node_files.collected_tls.push(collected),
                    None => unread.push((source.clone(), DAMAGED_DESCRIPTION)),
                }
            } else if source.ends_with(SST_ACCOUNT_FILE) {
                match SstAccount::parse(content) {
                    Some(account) => node_files.described_accounts.push((node.clone(), account)),
                    None => unread.push((source.clone(), DAMAGED_DESCRIPTION)),
                }
            } else if let Some(directory) = source.strip_suffix(CLOCK_FILE) {
                let disk = String::from_utf8_lossy(self.texts.content(&format!("{directory}{DISK_FILE}")));
                let failures = String::from_utf8_lossy(self.texts.content(&format!("{directory}{NOT_COLLECTED_FILE}")));
                let is_unread = |line: &str| line.contains(STATE_FILE) && !is_missing_in_container(line);
                let may_have_state_file = failures.lines().any(is_unread) || has_file(STATE_FILE);
                let is_container = nodes.keys().any(|path| is_description(self.texts.content(path)));
                let storage = if is_container { Storage::parse(&disk).of_container() } else { Storage::parse(&disk) };
                let found = Collection {
                    at: None,
                    lacks_state_file: !may_have_state_file,
                    state_file_modified,
                    last_run_time,
                    user_databases: user_databases.clone(),
                    has_other_engines,
                    storage,
                };
                node_files.observations.push(collection_observation(node, &text(), found));
            } else if is_description(content) {
                descriptions.push((source.as_str(), text().into_owned()));
            }
        }
        // The directory has the name of the container or pod, which may differ from that of the node.
        let directory = descriptions.first().and_then(|(source, _)| Path::new(source).parent()?.file_name()?.to_str());
        if let Some((node, directory)) = name.zip(directory) {
            let mut container = container::describe(parse_node_dir_name(directory).0, &descriptions);
            if let Some((container, files)) = container.as_mut().zip(node_files.configurations.get(existing_count)) {
                container.infer_bootstrap_flag(&files.configuration);
            }
            container.into_iter().for_each(|container| node_files.add_container(node, container));
        }
        unread
    }

    /// Loads the option files as they would be with `content` at the absolute `path` on the node.
    pub(super) fn configuration_with(&self, path: &Path, content: &[u8]) -> Option<Configuration> {
        let copy = self.root().join(path.strip_prefix("/").ok()?).display().to_string();
        let (mut changed, mut parsed) = (self.clone(), NodeFiles::default());
        changed.texts.remove(&copy);
        changed.add(&copy, content);

        changed.texts.parse_into(&mut parsed, &BTreeMap::new());
        Some(changed.combine_option_files(&parsed.configurations).map(|files| files.configuration).unwrap_or_default())
    }

    /// Returns the databases in the listing, or else in the catalog, because a running server may use another directory.
    fn user_databases(&self, facts: &HostFacts) -> Option<Vec<String>> {
        let listed = Vec::from_iter(facts.user_databases()?.iter().map(|entry| entry.value.path.clone()));
        let served = self.catalog.iter().flat_map(|catalog| catalog.of_kind("schema")).map(|fact| fact.schema.clone());
        Some(if listed.is_empty() { served.collect() } else { listed })
    }

    /// Loads the option files that no other file includes as the configuration of one server.
    ///
    /// If there is a `my.cnf`, the server reads only that. It is often a symbolic link to `mariadb.cnf` and therefore
    /// not usable in an archive, so `mariadb.cnf` is the second choice.
    fn combine_option_files(&self, top_level: &[NodeOptionFiles]) -> Option<NodeOptionFiles> {
        let mut start: Vec<&Path> =
            top_level.iter().filter_map(|top| Some(Path::new(&top.configuration.files.first()?.path))).collect();
        let ignored = Vec::from_iter(top_level.iter().flat_map(|top| &top.configuration.ignored_files));
        start.retain(|path| ignored.iter().all(|file| Path::new(&file.path) != *path));
        start.sort_by_key(|path| (path.components().count(), *path));
        if let Some(main) = ["my.cnf", "mariadb.cnf"].iter().find(|main| start.iter().any(|path| path.ends_with(main)))
        {
            start.retain(|path| path.ends_with(main));
        }
        Some(NodeOptionFiles { configuration: self.texts.load_configuration(&start)?, ..top_level.first()?.clone() })
    }
}

/// Reads the catalog in a node directory. Returns `None` unless there is exactly one and it can be read. The analysis is
/// complete without it.
pub fn read_catalog(directory: &NodeDir) -> Option<Catalog> {
    let mut paths = directory.files.iter().filter(|(_, kind)| *kind == FileKind::Catalog);
    let (path, _) = paths.next().filter(|_| paths.next().is_none())?;
    let mut bytes = Vec::new();
    open(path).ok()?.reader.take(MAX_CATALOG_BYTES as u64).read_to_end(&mut bytes).ok()?;
    Some(Catalog::parse(&path.display().to_string(), &String::from_utf8_lossy(&bytes)))
}

/// Reads the catalogs and the other small files in the node directories. A file that cannot be read is left out.
pub fn read_node_files(directories: &[NodeDir]) -> NodeFiles {
    let mut discovered = Vec::new();
    for directory in directories {
        let mut files = DiscoveredFiles::new(directory.root.clone(), directory.name.clone(), None);
        for path in directory.auxiliary_files() {
            files.add(&path.display().to_string(), &read_small_file(path).unwrap_or_default());
        }
        files.catalog = read_catalog(directory).map(Arc::new);
        discovered.push(files);
    }
    DiscoveredFiles::to_node_files(&discovered, &[])
}

/// Reads the option files and host facts in a node directory. Returns `None` if they do not configure one Galera node. A
/// file that cannot be read is left out.
pub fn read_option_files(directory: &NodeDir) -> Option<NodeConfig> {
    let mut files = DiscoveredFiles::new(directory.root.clone(), directory.name.clone(), None);
    for (path, _) in
        directory.files.iter().filter(|(_, kind)| matches!(kind, FileKind::OptionFile | FileKind::HostFacts))
    {
        files.add(&path.display().to_string(), &read_small_file(path).unwrap_or_default());
    }
    let mut nodes = DiscoveredFiles::to_node_files(&[files], &[]).configured_nodes(&[]);
    nodes.pop().filter(|_| nodes.is_empty())
}

/// Returns whether option files are the configuration of a Galera node. Clients, proxies and OpenSSL have `.cnf` files
/// too.
///
/// If the log shows a cluster member but the files do not configure one, the options come from elsewhere, such as a
/// container's command line, and the files are rejected.
fn is_galera_config(files: &NodeOptionFiles, log: Option<&Log>) -> bool {
    let node = NodeConfig::new(None, files.configuration.clone(), None);
    let was_member = log.is_some_and(Log::has_last_run_used_galera);
    let ignored = node.configuration.ignored_files.iter().flat_map(|file| &file.options);
    let mentions_galera =
        node.configuration.options.iter().chain(ignored).any(|option| option.name.starts_with("wsrep"));
    let lacks_file = ignored_option_file(&files.host).is_some()
        || replaced_option_file(&files.host).is_some()
        || has_broken_option_link(&files.host);
    // The server has read nothing of such a file, so its options cannot show what it is for.
    let is_refused = node.configuration.problems.iter().any(|problem| problem.message == STARTS_WITH_BYTE_ORDER_MARK);
    node.is_galera_enabled() || is_refused || (!was_member && (mentions_galera || lacks_file))
}

/// A host environment in which a discovered configuration refers to files in its own node directory, never to files on
/// this host.
pub(super) struct DiscoveredFilesEnv<'a> {
    pub discovered: &'a [DiscoveredFiles],
    /// Answers for all other configurations, and all questions that are not about TLS files.
    pub fallback: &'a dyn HostEnv,
}

impl HostEnv for DiscoveredFilesEnv<'_> {
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile> {
        let first = &node.configuration.files.first()?.path;
        match self.discovered.iter().find(|directory| !node.is_local && !directory.texts.content(first).is_empty()) {
            Some(directory) => directory.texts.tls_file(node, path),
            None => self.fallback.tls_file(node, path),
        }
    }

    fn host_name(&self, node: &NodeConfig) -> Option<String> {
        self.fallback.host_name(node)
    }
}

/// Returns whether a line of [`NOT_COLLECTED_FILE`] is a container engine's answer that the file to copy does not exist.
fn is_missing_in_container(line: &str) -> bool {
    let answer = line.split_once("Error response from daemon: ").map_or("", |(_, answer)| answer);
    answer == "no such file or directory" || answer.starts_with("Could not find the file")
}
