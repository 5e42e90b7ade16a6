//! Determines whether each node has a commit on disk when it acknowledges it, from its option files, the command of its
//! container and its variables. None of these shows a `SET GLOBAL` that was made before a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use galera_rca_model::cluster::data_history::crashes::Durability;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_node::configuration::ServerSettings;
use galera_rca_node::configuration::getopt::parse_number;
use galera_rca_node::configuration::load::{Configuration, FileLine, OptionLine};
use galera_rca_node::configuration::table::is_mariadb;
use galera_rca_node::container::Container;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_text::prose::format_name_list;

use super::node_files::NodeFiles;
use super::{CheckFinding, NodeConfig};

const FLUSH_LOG: &str = "innodb_flush_log_at_trx_commit";
const LOG_BIN: &str = "log_bin";
const SYNC_BINLOG: &str = "sync_binlog";

/// The names of the option files with which a server begins. Any other file may be only one of those that it includes.
const MAIN_FILES: [&str; 2] = ["my.cnf", "mariadb.cnf"];

/// The settings that decide durability, as far as one source shows them.
#[derive(Clone, Copy, Default)]
struct SyncSettings {
    flush_log: Option<i128>,
    has_binlog: Option<bool>,
    sync_binlog: Option<i128>,
}

impl SyncSettings {
    fn from_options(options: &ServerSettings) -> Self {
        let number = |name| options.value(name).and_then(parse_number);
        let has_binlog = options.get(LOG_BIN).map(|setting| !setting.is_negated);
        Self { flush_log: number(FLUSH_LOG), has_binlog, sync_binlog: number(SYNC_BINLOG) }
    }

    /// Reads the option files of a node. The defaults count only if no file is missing.
    fn from_files(node: &NodeConfig) -> Self {
        let Configuration { files, problems, not_provided, .. } = &node.configuration;
        let has_main_file =
            files.first().is_some_and(|file| MAIN_FILES.iter().any(|name| Path::new(&file.path).ends_with(name)));
        let is_complete = (has_main_file || node.is_local) && problems.is_empty() && not_provided.is_empty();
        let defaults = match node.series() {
            _ if !is_complete => Self::default(),
            // The defaults of the binary log differ between the releases of MySQL.
            Some(series) if !is_mariadb(series) => Self { flush_log: Some(1), ..Self::default() },
            _ => Self { flush_log: Some(1), has_binlog: Some(false), sync_binlog: Some(0) },
        };
        Self::from_options(&node.server).or(defaults)
    }

    fn from_command(container: &Container) -> Self {
        let mut configuration = Configuration::default();
        for word in container.entrypoint.iter().chain(&container.args).filter_map(|word| word.strip_prefix("--")) {
            let (name, value) =
                word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value.to_owned())));
            let (group, name) = ("server".to_owned(), name.replace('-', "_"));
            configuration.options.push(OptionLine {
                group,
                name,
                value,
                position: FileLine::default(),
                raw_line: None,
            });
        }
        Self::from_options(&ServerSettings::new(&configuration, None))
    }

    fn from_snapshot(snapshot: &StatusSnapshot) -> Self {
        let number = |name| snapshot.text(name).and_then(parse_number);
        Self { flush_log: number(FLUSH_LOG), has_binlog: snapshot.is_on(LOG_BIN), sync_binlog: number(SYNC_BINLOG) }
    }

    /// Takes the unknown settings from `other`.
    fn or(self, other: Self) -> Self {
        Self {
            flush_log: self.flush_log.or(other.flush_log),
            has_binlog: self.has_binlog.or(other.has_binlog),
            sync_binlog: self.sync_binlog.or(other.sync_binlog),
        }
    }

    fn durability(self) -> Durability {
        match (self.flush_log, self.has_binlog, self.sync_binlog) {
            (Some(0), ..) => Durability::RedoLogNotSynced(0),
            (Some(2), ..) => Durability::RedoLogNotSynced(2),
            (Some(1..), Some(false), _) | (Some(1..), _, Some(1)) => Durability::Durable,
            (_, Some(true), Some(0 | 2..)) => Durability::BinlogNotSynced,
            _ => Durability::Unknown,
        }
    }
}

/// Returns the name and the durability of each node for which it is known.
fn of_nodes<'a>(
    files: &'a NodeFiles,
    nodes: &'a [NodeConfig],
    snapshots: &'a [StatusSnapshot],
) -> Vec<(&'a str, Durability)> {
    let mut names =
        BTreeSet::from_iter(nodes.iter().filter(|node| node.is_galera_enabled()).map(|node| node.name.as_str()));
    names.extend(snapshots.iter().map(|snapshot| snapshot.node.as_str()));
    names.extend(files.containers().map(|(name, _)| name));
    let mut known = Vec::new();
    for name in names {
        let in_files = nodes.iter().find(|node| node.name == name).map(SyncSettings::from_files);
        let in_command =
            files.containers().find(|(node, _)| *node == name).map(|(_, own)| SyncSettings::from_command(own));
        let configured = in_command.unwrap_or_default().or(in_files.unwrap_or_default());
        let mut running = configured;
        for snapshot in snapshots.iter().filter(|snapshot| snapshot.node == name) {
            running = SyncSettings::from_snapshot(snapshot).or(running);
        }
        // Either source may have been corrected since a crash, so a relaxed setting in one of them counts.
        let durability =
            if configured.durability().is_relaxed() { configured.durability() } else { running.durability() };
        if durability != Durability::Unknown {
            known.push((name, durability));
        }
    }
    known
}

/// Returns the durability of the nodes as evidence for the cluster model.
pub(crate) fn observations(
    files: &NodeFiles,
    nodes: &[NodeConfig],
    snapshots: &[StatusSnapshot],
) -> Vec<LiveObservation> {
    let observe = |(node, durability): (&str, _)| LiveObservation {
        node: node.to_owned(),
        fact: LiveFact::Durability(durability),
        citation: None,
    };
    of_nodes(files, nodes, snapshots).into_iter().map(observe).collect()
}

/// Returns one note about the nodes whose commits are not durable, if there are any.
pub(super) fn finding(files: &NodeFiles, nodes: &[NodeConfig], snapshots: &[StatusSnapshot]) -> Option<CheckFinding> {
    let mut relaxed = of_nodes(files, nodes, snapshots);
    relaxed.retain(|(_, durability)| durability.is_relaxed());
    let names = Vec::from_iter(relaxed.iter().map(|(name, _)| *name));
    let mut finding =
        CheckFinding::for_nodes("commits-not-durable", &names).with_text("settings", describe(relaxed.iter().copied()));
    for &(name, durability) in &relaxed {
        let variable = if durability == Durability::BinlogNotSynced { LOG_BIN } else { FLUSH_LOG };
        let setting = nodes.iter().find(|node| node.name == name).and_then(|node| node.server.get(variable));
        finding = finding.with_settings(setting);
        for snapshot in snapshots.iter().filter(|snapshot| snapshot.node == name) {
            if let Some(line) = snapshot.get(variable) {
                finding = finding.with_evidence(&snapshot.input, line.line, &line.text);
            }
        }
    }
    (!names.is_empty()).then_some(finding)
}

/// Names the relaxed settings among `nodes` as a noun phrase, such as `innodb_flush_log_at_trx_commit=0`. A setting that
/// only some of them have is followed by their names.
pub(crate) fn describe<'a>(nodes: impl Iterator<Item = (&'a str, Durability)>) -> String {
    let mut groups: BTreeMap<Durability, Vec<&str>> = BTreeMap::new();
    for (name, durability) in nodes {
        groups.entry(durability).or_default().push(name);
    }
    let mut phrases = Vec::new();
    for (durability, names) in &groups {
        let setting = match durability {
            Durability::RedoLogNotSynced(value) => format!("{FLUSH_LOG}={value}"),
            Durability::BinlogNotSynced => format!("{LOG_BIN} but not {SYNC_BINLOG}=1"),
            Durability::Unknown | Durability::KeptByHost | Durability::Durable => continue,
        };
        phrases.push(if groups.len() == 1 { setting } else { format!("{setting} on {}", format_name_list(names)) });
    }
    phrases.join(", and ")
}
