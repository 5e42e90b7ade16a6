//! Describes where a node keeps its data. The steps that save, clear and read that data all use [`DataLayout`].

use std::collections::BTreeSet;
use std::path::{Component, Path};

use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_model::platform::detect_platform;
use galera_rca_node::catalog::Catalog;
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::host_facts::{FactList, linked_table_name};
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::printable::sanitize;
use galera_rca_text::quote::shell_word;

use crate::host::{ServerOptions, usable_directory};

/// The options that put InnoDB or Aria files into another directory, and the names of those files. The system
/// tablespace has names of its own.
const ENGINE_DIRECTORY_OPTIONS: [(&str, FileKind, &str); 3] = [
    ("innodb_log_group_home_dir", FileKind::RedoLog, "ib_logfile*"),
    ("innodb_undo_directory", FileKind::UndoLog, "undo[0-9_]*"),
    ("aria_log_dir_path", FileKind::AriaLog, "aria_log*"),
];

/// The options that must have the node's values for a server to open its files, apart from `innodb_data_file_path`.
const FORMAT_OPTIONS: [&str; 3] = ["innodb_page_size", "innodb_undo_tablespaces", "lower_case_table_names"];

/// The options with which the key management plugins find their keys.
const KEY_OPTIONS: [&str; 3] =
    ["file_key_management_filename", "hashicorp_key_management_vault_url", "aws_key_management_master_key_id"];

/// Where the server of one node keeps its data. All paths are absolute, and are untrusted text.
#[derive(Clone, Debug, Default)]
pub struct DataLayout {
    /// Whether the evidence has the server's options. If not, a plan checks on the host that this value is complete.
    pub is_known: bool,
    /// The data directory, from the server's command, the option files or the log.
    pub datadir: Option<String>,
    /// The directory with `grastate.dat`, which `wsrep_data_home_dir` can move elsewhere.
    pub state_dir: Option<String>,
    /// The files that the options put into another directory. That can be a subdirectory of `datadir`.
    pub separate_files: Vec<FileSet>,
    /// The binary logs with their index, wherever they are.
    pub binary_logs: Vec<FileSet>,
    /// The escaped names of the tables with a `DATA DIRECTORY`, as `SCHEMA.TABLE`. `None` if `collect` has not listed
    /// them.
    pub outside_tables: Option<BTreeSet<String>>,
    /// The files that their `.isl` files name, as far as they are known.
    pub outside_table_files: Vec<String>,
    /// The escaped names of the databases and files in `datadir` that are symbolic links.
    pub links: Vec<String>,
    /// The escaped names of the files in `datadir` that are not the server's. `None` if `collect` has not listed them.
    pub foreign_files: Option<Vec<String>>,
    /// Shell patterns for the entries of `datadir` that have keys or certificates, without which the server cannot
    /// start. An SST does not transfer them.
    pub key_entries: Vec<String>,
    /// Whether a key management plugin is configured, without which a server cannot read the data.
    pub is_encrypted: bool,
    /// Whether only a server can read the binary logs (`encrypt_binlog`).
    pub has_encrypted_binary_logs: bool,
    /// The options and their values with which a server opens a copy that has all files in one directory.
    pub format_arguments: Vec<(&'static str, String)>,
}

/// The files of one kind in one directory, which may contain other files too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileSet {
    pub kind: FileKind,
    pub directory: String,
    /// Shell patterns for their names.
    pub patterns: Vec<String>,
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

impl FileKind {
    /// Returns the name of their part of a save.
    pub(crate) fn label(self) -> &'static str {
        self.names().0
    }

    /// Returns what to call them in a sentence.
    pub(crate) fn noun(self) -> &'static str {
        self.names().1
    }

    /// Returns whether a server needs them to read its tables. An SST with mariabackup empties their directory.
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

impl DataLayout {
    /// Reads the layout from a node's log and from its options, which take precedence. `collected_datadir` is the
    /// directory that `collect` has found, and `tls_files` are the paths of the provider's and the SST's TLS files.
    pub(crate) fn new(
        log: &Log,
        options: ServerOptions<'_>,
        collected_datadir: Option<&str>,
        tls_files: &[&str],
    ) -> Self {
        let state_dir = log.facts.get(LogFact::StateDir).and_then(usable_directory);
        let datadir = find_datadir(log, options, collected_datadir, state_dir.as_deref());

        let binary_logs = binary_logs(options, datadir.as_deref());
        let mut separate_files = engine_files(options, datadir.as_deref());
        separate_files.extend(binary_logs.iter().cloned());
        separate_files.retain(|set| Some(&set.directory) != datadir.as_ref());

        // Option files that somebody has picked by hand may lack the one with the directories.
        let has_options = options.settings.is_some() && (log.is_collected || !separate_files.is_empty());
        // The command of a container says nothing about its option files, which `collect` cannot read in a stopped pod.
        let has_container = options.container.is_some() && (options.settings.is_some() || !separate_files.is_empty());

        if let (Some(state_dir), Some(datadir)) = (&state_dir, &datadir)
            && state_dir != datadir
        {
            add_files(&mut separate_files, FileKind::StateFile, state_dir.clone(), "g*state.dat".to_owned());
        }

        let facts = options.facts;
        let linked_tables = facts.and_then(|facts| facts.linked_tables.as_ref());
        let outside_files = facts.and_then(|facts| facts.outside_files.as_ref());
        let data_links = facts.and_then(|facts| facts.data_links.as_ref());
        let foreign_files = facts.and_then(|facts| facts.foreign_files.as_ref());
        Self {
            is_known: has_options || has_container,
            outside_tables: linked_tables.map(escaped_table_names),
            outside_table_files: outside_files.map(listed_values).unwrap_or_default(),
            links: data_links.map(escaped_values).unwrap_or_default(),
            foreign_files: foreign_files.map(escaped_values),
            key_entries: datadir.as_deref().map(|datadir| key_entries(options, datadir, tls_files)).unwrap_or_default(),
            is_encrypted: KEY_OPTIONS.iter().any(|name| options.value(name).is_some()),
            has_encrypted_binary_logs: options
                .value("encrypt_binlog")
                .is_some_and(|value| parse_bool(value) != Some(false)),
            format_arguments: format_arguments(options),
            datadir,
            state_dir,
            separate_files,
            binary_logs,
        }
    }

    /// Reads the layout from the variables of a running server. The catalogs of earlier releases have only `datadir`.
    pub fn from_catalog(catalog: &Catalog) -> Self {
        let options = ServerOptions { catalog: Some(catalog), ..ServerOptions::default() };
        let is_known = catalog.variable("innodb_data_file_path").is_some();
        Self { is_known, ..Self::new(&Log::default(), options, None, &[]) }
    }

    /// Returns whether commands must look for tables with a `DATA DIRECTORY`. The check of an unknown layout has ruled
    /// them out.
    pub(crate) fn may_have_outside_tables(&self) -> bool {
        self.is_known && self.outside_tables.as_ref().is_none_or(|tables| !tables.is_empty())
    }

    /// Returns whether the evidence shows a table with a `DATA DIRECTORY`.
    pub(crate) fn has_outside_tables(&self) -> bool {
        self.outside_tables.as_ref().is_some_and(|tables| !tables.is_empty())
    }

    /// Returns patterns for the entries of the data directory that must stay when it is cleared: the keys, and the
    /// subdirectories that the options name, without which the server does not start.
    pub(crate) fn kept_entries(&self) -> Vec<String> {
        let datadir = self.datadir.as_deref().unwrap_or_default();
        let subdirectories = self.separate_files.iter().filter_map(|set| entry_of(datadir, &set.directory));
        Vec::from_iter(BTreeSet::from_iter(self.key_entries.iter().cloned().chain(subdirectories)))
    }

    /// Returns the directories outside the data directory in which an SST with mariabackup deletes every file
    /// (`wsrep_sst_mariabackup`, "Cleaning the existing datadir and innodb-data/log directories").
    pub(crate) fn engine_directories(&self) -> BTreeSet<&str> {
        let datadir = self.datadir.as_deref().unwrap_or_default();
        let sets = self.separate_files.iter().filter(|set| set.kind.belongs_to_engine());
        sets.map(|set| set.directory.as_str()).filter(|directory| entry_of(datadir, directory).is_none()).collect()
    }

    /// Returns whether an SST deletes what is in `directory`.
    pub(crate) fn is_emptied_by_sst(&self, directory: &str) -> bool {
        let mut emptied = self.engine_directories().into_iter().chain(self.datadir.as_deref());
        emptied.any(|parent| Path::new(directory).starts_with(parent))
    }
}

/// Returns the data directory according to the options, or else to the log, or else to `collect`, or else that of
/// the image.
fn find_datadir(
    log: &Log,
    options: ServerOptions<'_>,
    collected_datadir: Option<&str>,
    state_dir: Option<&str>,
) -> Option<String> {
    // `collect` assumes the default if no option file has a directory, but the server's command may have another.
    let collected = collected_datadir.filter(|datadir| state_dir.is_none_or(|state| state == *datadir));

    // The log shows the directory of the buffer pool dump, which `innodb_data_home_dir` moves.
    let engine_home = options.value("innodb_data_home_dir").and_then(usable_directory);
    let logged = log.facts.get(LogFact::TableDir).filter(|directory| usable_directory(directory) != engine_home);

    let of_image = || detect_platform(log).manager_table()?.datadir.as_deref();
    options.value("datadir").or(logged).or(collected).or_else(of_image).and_then(usable_directory)
}

fn listed_values(list: &FactList<String>) -> Vec<String> {
    list.items.iter().map(|item| item.value.clone()).collect()
}

fn escaped_values(list: &FactList<String>) -> Vec<String> {
    list.items.iter().map(|item| sanitize(&item.value)).collect()
}

/// Returns the values for [`DataLayout::outside_tables`].
fn escaped_table_names(linked_tables: &FactList<String>) -> BTreeSet<String> {
    linked_tables.items.iter().map(|item| sanitize(&linked_table_name(&item.value))).collect()
}

/// Adds a pattern to the set of its kind and directory, which is created if necessary.
fn add_files(sets: &mut Vec<FileSet>, kind: FileKind, directory: String, pattern: String) {
    match sets.iter_mut().find(|set| set.kind == kind && set.directory == directory) {
        Some(set) => set.patterns.push(pattern),
        None => sets.push(FileSet { kind, directory, patterns: vec![pattern] }),
    }
}

/// Returns the InnoDB and Aria files for which the options name a directory.
fn engine_files(options: ServerOptions<'_>, datadir: Option<&str>) -> Vec<FileSet> {
    let mut sets = Vec::new();
    let mut add = |kind, directory: Option<&str>, pattern: &str| {
        if let Some(directory) = directory.and_then(|path| resolve_directory(datadir, path)) {
            add_files(&mut sets, kind, directory, pattern.to_owned());
        }
    };

    let home = options.value("innodb_data_home_dir");
    for file in options.value("innodb_data_file_path").unwrap_or("ibdata[0-9]*").split(';') {
        let path = file.split(':').next().unwrap_or_default();
        let (directory, name) = path.rsplit_once('/').map_or((home, path), |(directory, name)| (Some(directory), name));
        add(FileKind::SystemTablespace, directory, name);
    }
    for (option, kind, pattern) in ENGINE_DIRECTORY_OPTIONS {
        add(kind, options.value(option), pattern);
    }
    sets
}

/// Returns the binary logs and then their index, which may be in another directory.
fn binary_logs(options: ServerOptions<'_>, datadir: Option<&str>) -> Vec<FileSet> {
    let locate = |path: &str| {
        let (directory, name) = path.rsplit_once('/').unwrap_or((".", path));
        // The server drops an extension, and derives a missing name from that of the host.
        let stem = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
        Some((resolve_directory(datadir, directory)?, if stem.is_empty() { "*-bin" } else { stem }.to_owned()))
    };
    let is_off = options.settings.and_then(|settings| settings.get("log_bin")).is_some_and(|log| log.is_negated);
    let Some((directory, stem)) = options.value("log_bin").filter(|_| !is_off).and_then(locate) else {
        return Vec::new();
    };

    let mut sets = Vec::new();
    add_files(&mut sets, FileKind::BinaryLog, directory.clone(), format!("{stem}.[0-9]*"));
    let (directory, stem) = options.value("log_bin_index").and_then(locate).unwrap_or((directory, stem));
    add_files(&mut sets, FileKind::BinaryLog, directory, format!("{stem}.index"));
    sets
}

/// Returns the patterns for [`DataLayout::key_entries`]. The `.pem` files at the top are left out, because they are
/// always kept.
fn key_entries(options: ServerOptions<'_>, datadir: &str, tls_files: &[&str]) -> Vec<String> {
    let key_file = options.value("file_key_management_filename");
    let mut entries = BTreeSet::from_iter(key_file.and_then(|path| entry_of(datadir, path)));
    // The path of the file with the password of the keys is masked like the password itself.
    if !entries.is_empty() && options.value("file_key_management_filekey").is_some() {
        entries.insert("*.key".to_owned());
    }

    let for_clients = ["ssl_ca", "ssl_cert", "ssl_key"].into_iter().filter_map(|name| options.value(name));
    let tls_entries = for_clients.chain(tls_files.iter().copied()).filter_map(|path| entry_of(datadir, path));
    entries.extend(tls_entries.filter(|name| Path::new(name).extension().is_none_or(|suffix| suffix != "pem")));
    Vec::from_iter(entries)
}

/// Returns the values for [`DataLayout::format_arguments`].
fn format_arguments(options: ServerOptions<'_>) -> Vec<(&'static str, String)> {
    let mut arguments = Vec::new();
    for name in FORMAT_OPTIONS {
        arguments.extend(options.value(name).map(|value| (name, value.to_owned())));
    }

    // With its directory, a file would be that of the live node.
    if let Some(files) = options.value("innodb_data_file_path") {
        let names = Vec::from_iter(files.split(';').filter_map(|file| file.rsplit('/').next()));
        arguments.push(("innodb_data_file_path", names.join(";")));
    }
    arguments
}

/// Returns the name of the entry of `datadir` that contains `path`, which may be relative to `datadir`.
fn entry_of(datadir: &str, path: &str) -> Option<String> {
    let path = Path::new(datadir).join(path);
    let Component::Normal(name) = path.strip_prefix(datadir).ok()?.components().next()? else { return None };
    name.to_str().filter(|name| shell_word(name, CaptureType::Text).is_some()).map(str::to_owned)
}

/// Returns the absolute form of the directory `path`, which may be relative to the data directory.
fn resolve_directory(datadir: Option<&str>, path: &str) -> Option<String> {
    if path.starts_with('/') {
        return usable_directory(path);
    }
    let (datadir, path) = (datadir?, path.trim_start_matches("./").trim_end_matches('/'));
    if path.is_empty() || path == "." {
        return Some(datadir.to_owned());
    }

    // A parent is left to the kernel to resolve, because the data directory may be a symbolic link.
    usable_directory(&format!("/{}", path.trim_start_matches("../")))?;
    Some(format!("{datadir}/{path}"))
}

#[cfg(test)]
mod tests {
    use super::resolve_directory;

    #[test]
    fn directories_can_be_relative_to_the_data_directory() {
        let resolve = |path| resolve_directory(Some("/srv/mysql"), path).unwrap_or_default();
        assert_eq!([resolve("../innodb"), resolve("/srv/mysql-logs/")], ["/srv/mysql/../innodb", "/srv/mysql-logs"]);
        assert_eq!([resolve("./"), resolve("./undo/")], ["/srv/mysql", "/srv/mysql/undo"]);
    }
}
