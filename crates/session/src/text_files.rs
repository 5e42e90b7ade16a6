//! Stores the inputs of a session that are not logs, such as option, state and status files and certificates.
//!
//! They are kept in memory, so that a path in one file can be resolved to another. Oversized and damaged files are
//! reported when they are parsed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use galera_rca_diagnosis::check::node_files::{HostEnv, NodeFiles, NodeOptionFiles, StatusInput};
use galera_rca_log::parse::sensitive::PasswordMask;
use galera_rca_node::certificate::description::{Origin, origin};
use galera_rca_node::configuration::load::{
    Configuration, FileAccessError, OptionFileSource, TOO_LARGE, find_copy, load,
};
use galera_rca_node::container::resource::describe_recovering_pods;
use galera_rca_node::kind::{InputKind, MAX_SMALL_FILE_BYTES, detect_kind};
use galera_rca_node::state_file::{self, StateFile};
use galera_rca_plan::bootstrap::evidence::NodeStateFile;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::tls::TlsFile;

/// The reason for which the description of a TLS file, of the TLS facts or of an account is not used.
pub(crate) const DAMAGED_DESCRIPTION: &str =
    "the description is damaged or incomplete, so its checks have no result; create the archive again";

/// Non-log files in the order of their arrival, which matters because the second status snapshot of a node is taken to
/// be the later one.
#[derive(Clone, Debug, Default)]
pub(crate) struct TextFiles {
    files: Vec<(String, Vec<u8>)>,
    /// The directory that corresponds to `/` on the host that the files came from.
    pub root: Option<PathBuf>,
}

impl TextFiles {
    /// Creates an empty set for files copied from a host, with `root` corresponding to its `/`.
    pub(crate) fn with_root(root: PathBuf) -> Self {
        Self { files: Vec::new(), root: Some(root) }
    }

    /// Loads a server configuration from these option files and the files that they include. Returns `None` if `start`
    /// is empty.
    pub(crate) fn load_configuration(&self, start: &[&Path]) -> Option<Configuration> {
        Some(load(&self.resolver_for(start.first()?), start))
    }

    /// Returns the paths of all files in the order of their arrival.
    pub(crate) fn sources(&self) -> Vec<String> {
        self.files.iter().map(|(source, _)| source.clone()).collect()
    }

    /// Returns the bytes received so far for a source, or an empty slice if it is unknown.
    pub(crate) fn content(&self, source: &str) -> &[u8] {
        self.index(source).map_or(&[], |index| &self.files[index].1)
    }

    /// Appends bytes to a source, keeping at most [`MAX_SMALL_FILE_BYTES`] plus one. The extra byte marks the file
    /// as truncated.
    pub(crate) fn add(&mut self, source: &str, bytes: &[u8]) {
        let index = self.index(source).unwrap_or_else(|| {
            self.files.push((source.to_owned(), Vec::new()));
            self.files.len() - 1
        });
        let text = &mut self.files[index].1;
        text.extend_from_slice(&bytes[..bytes.len().min(MAX_SMALL_FILE_BYTES + 1 - text.len())]);
    }

    /// Removes a source and returns its bytes, which are empty if it is unknown.
    pub(crate) fn remove(&mut self, source: &str) -> Vec<u8> {
        self.index(source).map(|index| self.files.remove(index).1).unwrap_or_default()
    }

    /// Parses each file according to its kind and adds it to `node_files`. `nodes` maps sources to node names.
    ///
    /// Returns the path and reason for each file that is damaged or truncated.
    pub(crate) fn parse_into(
        &self,
        node_files: &mut NodeFiles,
        nodes: &BTreeMap<String, String>,
    ) -> Vec<(String, &'static str)> {
        let (mut configurations, mut unread) = (Vec::new(), Vec::new());
        for (source, bytes) in &self.files {
            let (path, node, text) = (Path::new(source), nodes.get(source).cloned(), String::from_utf8_lossy(bytes));
            if bytes.len() > MAX_SMALL_FILE_BYTES {
                unread.push((
                    source.clone(),
                    "the file is not a log, so only its first 4 MiB were read; split it into smaller files",
                ));
            }
            let kind = detect_kind(bytes);
            tracing::info!("input {source}: {}", describe_kind(&kind));
            match kind {
                InputKind::Configuration => {
                    let configuration = load(&self.resolver_for(path), &[path]);
                    if configuration.exceeds_limit {
                        unread.push((source.clone(), TOO_LARGE));
                        continue;
                    }
                    configurations.push((
                        source,
                        NodeOptionFiles { node, configuration, is_local: false, host: Default::default() },
                    ));
                }
                InputKind::Status => node_files.statuses.push(StatusInput {
                    node,
                    input: source.clone(),
                    text: PasswordMask::apply_to_text(&text),
                }),
                InputKind::SavedState => match state_file::parse(&text) {
                    Some(StateFile::Saved(state)) => {
                        let name = node.unwrap_or_else(|| state_file::node_name_from_path(path));
                        node_files.state_files.push(NodeStateFile { node_name: name, path: source.clone(), state });
                    }
                    Some(StateFile::View(view)) => {
                        node_files
                            .saved_views
                            .push((node.unwrap_or_else(|| state_file::node_name_from_path(path)), view));
                    }
                    None if text.matches("GALERA saved state").count() > 1 => {
                        unread.push((
                            source.clone(),
                            "this is more than one state file; pass each with --node NAME=FILE",
                        ));
                    }
                    None => unread.push((source.clone(), "the file is corrupt; copy it again from the node")),
                },
                InputKind::RecoveryStatus => {
                    let pods = describe_recovering_pods(source, &text);
                    unread.extend(pods.is_empty().then(|| (source.clone(), "the resource has no position of a pod")));
                    pods.into_iter().for_each(|pod| node_files.add_container(&pod.name.clone(), pod));
                }
                InputKind::Pem if origin(bytes) == Origin::DamagedDescription => {
                    unread.push((source.clone(), DAMAGED_DESCRIPTION))
                }
                // These are read only when an option file refers to them.
                InputKind::Pem | InputKind::Log => {}
            }
        }
        // A file that another one includes is not the configuration of a separate server.
        let mut servers: Vec<NodeOptionFiles> = Vec::new();
        configurations.sort_by_key(|(_, option_files)| std::cmp::Reverse(option_files.configuration.files.len()));
        for (source, option_files) in configurations {
            if !servers.iter().any(|server| self.is_read_by(server, source)) {
                servers.push(option_files);
            }
        }
        node_files.configurations.extend(servers);
        unread
    }

    /// Returns the copy of the TLS file `path`, to which the file `source` refers.
    pub(crate) fn tls_file_named_in(&self, source: &Path, path: &Path) -> Option<TlsFile> {
        let resolver = self.resolver_for(source);
        Some(TlsFile::new(&resolver.resolved(path).ok()?, Ok(resolver.read(path).ok()?)))
    }

    fn is_read_by(&self, server: &NodeOptionFiles, source: &str) -> bool {
        let Some((first, included)) = server.configuration.files.split_first() else { return false };
        let resolver = self.resolver_for(Path::new(&first.path));
        included.iter().any(|file| resolver.resolved(Path::new(&file.path)).is_ok_and(|path| path == Path::new(source)))
    }

    fn index(&self, source: &str) -> Option<usize> {
        self.files.iter().rposition(|(known, _)| known == source)
    }

    fn resolver_for<'t>(&'t self, option_file: &'t Path) -> CopiedFileResolver<'t> {
        CopiedFileResolver { texts: self, directory: option_file.parent().unwrap_or(Path::new("")) }
    }
}

impl HostEnv for TextFiles {
    fn tls_file(&self, node: &NodeConfig, path: &Path) -> Option<TlsFile> {
        self.tls_file_named_in(Path::new(&node.configuration.files.first()?.path), path)
    }
}

/// Resolves paths on a node's host to their stored copies, relative to the root or to the directory of the option file.
struct CopiedFileResolver<'t> {
    texts: &'t TextFiles,
    directory: &'t Path,
}

impl CopiedFileResolver<'_> {
    fn paths(&self) -> impl Iterator<Item = &Path> {
        self.texts.files.iter().map(|(source, _)| Path::new(source))
    }

    fn resolved(&self, path: &Path) -> Result<PathBuf, FileAccessError> {
        let exists = |path: &Path| self.paths().any(|known| known.starts_with(path));
        for directory in self.texts.root.as_deref().into_iter().chain([self.directory]) {
            if let Some(copy) = find_copy(path, directory, exists)
                && exists(&copy)
            {
                return Ok(copy);
            }
        }
        Err(FileAccessError::NotProvided)
    }
}

impl OptionFileSource for CopiedFileResolver<'_> {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        Ok(self.texts.content(&self.resolved(path)?.to_string_lossy()).to_vec())
    }

    fn list(&self, directory: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let directory = self.resolved(directory)?;
        Ok(self.paths().filter(|path| path.parent() == Some(&directory)).map(Path::to_path_buf).collect())
    }
}

/// Returns the name of an input kind for `--verbose`.
fn describe_kind(kind: &InputKind) -> &'static str {
    match kind {
        InputKind::Configuration => "option file",
        InputKind::Status => "status snapshot",
        InputKind::SavedState => "state file",
        InputKind::RecoveryStatus => "recovery status of an operator",
        InputKind::Pem => "PEM file",
        InputKind::Log => "other text, read only if an option file refers to it",
    }
}
