//! The settings that somebody has written for a server, each with its file and line: options, provider options, arguments
//! of the unit and directives of its drop-ins.

use std::path::{Path, PathBuf};

use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_node::configuration::load::FileLine;
use galera_rca_node::host_facts::{Cited, UnitDirective, join_lexically};
use galera_rca_rules::tables::provider_option_specs;

use crate::NodeConfig;
use crate::access::Access;
use crate::cluster::normalize;
use crate::node_config::collected_path;

/// The parts of the names of the options whose paths the server only reads.
const READ_OPTIONS: [&str; 12] = [
    "basedir",
    "character_sets",
    "dictionary",
    "init_file",
    "key",
    "lc_messages",
    "plugin_dir",
    "secure_file_priv",
    "ssl",
    "stopword",
    "wsrep_provider",
    "wsrep_notify_cmd",
];

/// The beginnings of the names of the options that say where the server keeps data, which it cannot create again.
const DATA_OPTIONS: [&str; 12] = [
    "aria_log_dir",
    "base_dir",
    "datadir",
    "gcache.dir",
    "gcache.name",
    "innodb_data_",
    "innodb_log_group",
    "innodb_undo_dir",
    "log_bin",
    "log_tc",
    "relay_log",
    "wsrep_data_home",
];

/// The parts of the names of the directives whose lines add up (`systemd.exec(5)`, `systemd.unit(5)`).
const LIST_DIRECTIVES: [&str; 10] = [
    "Assert",
    "Condition",
    "Credential",
    "Environment",
    "Exec",
    "Groups",
    "IPAddress",
    "Paths",
    "Requires",
    "Restrict",
];

/// The option that names the file with the keys for data-at-rest encryption.
pub(crate) const KEY_FILE_OPTION: &str = "file_key_management_filename";

/// Where a setting is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingKind {
    Option,
    /// A key of `wsrep_provider_options`.
    ProviderOption,
    /// An option that the unit passes to the server.
    Argument,
    Directive,
}

/// One setting that is in effect. Its text is not escaped.
#[derive(Clone, Debug)]
pub struct SettingLine<'a> {
    pub kind: SettingKind,
    /// An option has its full name with underscores.
    pub name: String,
    pub value: String,
    /// The setting as it may be shown. It lacks a value that can be a secret.
    text: String,
    /// The path of its file on the node.
    pub file: &'a str,
    /// `None` if the facts have only the file.
    line: Option<u64>,
    /// The line of the input that shows it.
    pub cited: &'a FileLine,
    /// The absolute paths that it names.
    pub paths: Vec<PathBuf>,
}

impl<'a> SettingLine<'a> {
    /// Returns the settings of a node.
    pub fn all(node: &'a NodeConfig) -> Vec<Self> {
        let datadir = Path::new(node.datadir());
        let option = |kind, name: &str, value: &str, is_plain: bool, cited: &'a FileLine| {
            let paths = Vec::from_iter(path_in(value).map(|path| join_lexically(datadir, path)));
            let is_shown = is_plain || (!paths.is_empty() && !value.contains(' '));
            let text = if is_shown { format!("{name}={value}") } else { name.to_owned() };
            let (file, line) = (collected_path(&cited.file).unwrap_or(&cited.file), Some(cited.line));
            Self { kind, name: name.to_owned(), value: value.to_owned(), text, file, line, cited, paths }
        };

        let mut lines = Vec::new();
        for setting in node.server.iter().filter(|setting| setting.name != "wsrep_provider_options") {
            let is_plain = node.is_plain_value(&setting.name, &setting.value);
            lines.push(option(SettingKind::Option, &setting.name, &setting.value, is_plain, &setting.position));
        }
        if let Some(setting) = node.provider_options_setting() {
            for own in &node.provider.options {
                let is_plain = provider_option_specs().get(&own.key).is_some_and(|spec| spec.default.is_some());
                lines.push(option(SettingKind::ProviderOption, &own.key, &own.value, is_plain, &setting.position));
            }
        }
        for item in node.host.unit_arguments.iter().flat_map(|list| &list.items) {
            let ((name, value), Some(file)) = (item.value.option(), &item.value.file) else { continue };
            let sets_it = |own: &&Cited<UnitDirective>| {
                own.value.file == *file
                    && [Some(&own.value.name), own.value.value.as_ref()].contains(&Some(&item.value.setting))
            };
            let line = node.host.directives().rfind(sets_it).map(|own| own.value.line);
            let passed = option(SettingKind::Argument, &name, value.unwrap_or_default(), false, &item.line);
            let text = format!("{} --{}", item.value.setting, passed.text.replacen(&name, &name.replace('_', "-"), 1));
            lines.push(Self { text, file, line, ..passed });
        }
        for directive in node.host.directives().map(Self::of_directive) {
            // An empty value resets a list, and any other directive has only its last value.
            let is_reset = directive.text.ends_with('=');
            if is_reset || !LIST_DIRECTIVES.iter().any(|part| directive.name.contains(part)) {
                lines.retain(|earlier| earlier.kind != SettingKind::Directive || earlier.name != directive.name);
            }
            lines.extend((!is_reset).then_some(directive));
        }
        lines
    }

    /// Returns the paths of the certificates, the TLS keys and the encryption keys that the options of a node name.
    pub fn key_and_certificate_paths(node: &NodeConfig) -> Vec<PathBuf> {
        let is_of_keys = |setting: &SettingLine<'_>| setting.name.contains("ssl_") || setting.name == KEY_FILE_OPTION;
        SettingLine::all(node).into_iter().filter(is_of_keys).flat_map(|setting| setting.paths).collect()
    }

    fn of_directive(Cited { value: directive, line: cited }: &'a Cited<UnitDirective>) -> Self {
        let UnitDirective { name, value, file, line } = directive;
        Self {
            kind: SettingKind::Directive,
            name: name.clone(),
            value: value.clone().unwrap_or_default(),
            text: value.as_ref().map_or_else(|| name.clone(), |value| format!("{name}={value}")),
            file,
            line: Some(*line),
            cited,
            paths: directive.paths().map(|path| join_lexically(Path::new("/"), path)).collect(),
        }
    }

    /// Returns `FILE:LINE`.
    pub fn place(&self) -> String {
        self.line.map_or_else(|| self.file.to_owned(), |line| format!("{}:{line}", self.file))
    }

    /// Returns the setting with its place, as in `` `tmpdir=/srv` in /etc/my.cnf:5 ``.
    pub fn describe(&self) -> String {
        format!("`{}` in {}", self.text, self.place())
    }

    /// Returns its value, unless that can be a secret.
    pub fn shown_value(&self) -> Option<&str> {
        self.text.contains('=').then_some(&self.value)
    }

    /// Returns whether `other`, the setting of another node, is the same.
    pub fn is_same(&self, other: &SettingLine<'_>) -> bool {
        self.name == other.name && normalize(&self.value) == normalize(&other.value)
    }

    /// Returns whether a change of it takes effect only after `systemctl daemon-reload`.
    pub fn is_in_unit(&self) -> bool {
        matches!(self.kind, SettingKind::Argument | SettingKind::Directive)
    }

    /// Returns the sentence that says how an edit takes effect, or an empty string if a start is enough.
    pub fn describe_reload(&self) -> &'static str {
        if self.is_in_unit() { "After an edit, run sudo systemctl daemon-reload." } else { "" }
    }

    /// Returns whether it says where the server keeps data.
    pub(crate) fn locates_data(&self) -> bool {
        self.name == "BindPaths" || DATA_OPTIONS.iter().any(|start| self.name.starts_with(start))
    }

    /// Returns what is done with its paths.
    pub(crate) fn access(&self) -> Access {
        match self.kind {
            SettingKind::Directive if self.name.starts_with("Exec") => Access::Execute,
            SettingKind::Directive if self.value.starts_with("TMPDIR=") || self.name.starts_with("Standard") => {
                Access::Write
            }
            SettingKind::Directive => Access::Read,
            _ if READ_OPTIONS.iter().any(|part| self.name.contains(part)) => Access::Read,
            _ => Access::Write,
        }
    }
}

/// Returns whether an included option file or a drop-in of a node was modified after the last start that brought the node
/// into the cluster, or `None` if one of those times is unknown.
pub fn is_modified_since_good_start(
    file: &str,
    files: &NodeConfig,
    node: &NodeHistory<'_>,
    model: &ClusterModel<'_>,
) -> Option<bool> {
    let started = unix_time(model.log_of(node)?.good_start.as_ref()?.line.time?, node)?;
    Some(modification_time(file, files)? > started)
}

/// Returns whether an option file of a node, or a directory of those, is known to have been modified after a `logged` time.
pub fn has_options_changed_since(logged: Timestamp, files: &NodeConfig, node: &NodeHistory<'_>) -> bool {
    let Some(logged) = unix_time(logged, node) else { return false };
    let configuration = &files.configuration;
    let mut paths = configuration.files.iter().map(|file| &file.path).chain(&configuration.directories);
    paths.any(|path| modification_time(collected_path(path).unwrap_or(path), files) > Some(logged))
}

/// Converts a time in the log of `node` to seconds since 1970. A server that logs no time zone uses that of its host.
pub fn unix_time(logged: Timestamp, node: &NodeHistory<'_>) -> Option<i64> {
    let offset = logged.offset.or_else(|| node.live.collection?.at?.offset)?;
    Some(logged.time.and_utc().timestamp() - i64::from(offset))
}

/// Returns when a path on the host of a node was modified, in seconds since 1970.
pub fn modification_time(path: &str, files: &NodeConfig) -> Option<i64> {
    let mut entries = files.host.option_entries.iter().chain(&files.host.paths).flat_map(|list| &list.items);
    Some(entries.find(|entry| Path::new(&entry.value.path) == Path::new(path))?.value.metadata.as_ref()?.modified)
}

/// Returns the path with which the value of an option begins. A size or a further path may follow it.
fn path_in(value: &str) -> Option<&str> {
    let path = value.split([':', ';', ' ']).next()?;
    ["/", "./", "../"].iter().any(|start| path.starts_with(start)).then_some(path)
}
