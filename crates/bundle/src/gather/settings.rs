//! Gathers the versions and the main settings of each node, which support asks for first.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_diagnosis::check::setting_differences::differing_values;
use galera_rca_document::Document;
use galera_rca_document::printable::{printable, truncate_chars};
use galera_rca_input::read_small_file;
use galera_rca_log::parse::event::{Event, OptionList};
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::layout::{Grouping, node_dir};
use galera_rca_node::status::parse_snapshots;
use galera_rca_readiness::NodeConfig;
use galera_rca_report::ticket::settings::{
    NodeSettings, OPERATING_SYSTEM, PROVIDER_OPTIONS, PROVIDER_VERSION, SERVER_OPTIONS, SERVER_VERSION, names,
};
use galera_rca_session::ScannedInputs;

/// The file of a node directory in which `collect` saves the versions.
pub(crate) const VERSIONS_FILE: &str = "versions.txt";

const MAX_VALUE_CHARS: usize = 300;

/// The values of one node by name. A later source replaces the values of an earlier one.
#[derive(Default)]
struct Values(BTreeMap<&'static str, String>);

impl Values {
    fn set(&mut self, name: &'static str, value: Option<&str>) {
        let Some(value) = value.filter(|value| !value.is_empty()) else { return };
        // Each source spells keywords in its own way, which is no difference between nodes.
        let value = match (name, parse_bool(value)) {
            ("wsrep_gtid_mode", Some(is_on)) => if is_on { "ON" } else { "OFF" }.to_owned(),
            ("binlog_format" | "wsrep_osu_method", _) => value.to_uppercase(),
            ("gcache.recover" | "socket.ssl", Some(is_on)) => if is_on { "yes" } else { "no" }.to_owned(),
            ("gcache.recover" | "socket.ssl", None) => value.to_lowercase(),
            _ => value.to_owned(),
        };
        self.0.insert(name, value);
    }

    /// Adds the server options that `lookup` has, and the provider options among them.
    fn add_options<'a>(&mut self, lookup: impl Fn(&str) -> Option<&'a str>) {
        SERVER_OPTIONS.into_iter().for_each(|name| self.set(name, lookup(name)));
        self.add_provider_options(&OptionList(lookup("wsrep_provider_options").unwrap_or_default().into()));
    }

    fn add_provider_options(&mut self, options: &OptionList) {
        for (key, value) in options.pairs() {
            PROVIDER_OPTIONS.into_iter().filter(|name| *name == key).for_each(|name| self.set(name, Some(value)));
        }
    }

    fn add_log(&mut self, log: &Log) {
        self.set("wsrep_cluster_name", log.facts.get(LogFact::ClusterName));
        if let Some((_, last)) = log.event_log.of_kinds(&["provider-options"]).last()
            && let Event::ProviderOptions { options } = &last.event
        {
            self.add_provider_options(options);
        }
        // A donor uses the method of its joiner, so only the node's own request shows its setting.
        let runs = log.event_log.of_kinds(&["sst-run"]);
        let request = runs.iter().rfind(|(_, run)| run.event.field("role").as_deref() == Some("joiner"));
        if !self.0.contains_key("wsrep_sst_method") {
            self.set("wsrep_sst_method", request.and_then(|(_, run)| run.event.field("method")).as_deref());
        }
    }
}

/// Returns the versions and settings of each node for which the inputs show any.
pub(crate) fn gather(document: &Document, inputs: &ScannedInputs) -> Vec<NodeSettings> {
    let mut nodes: BTreeMap<String, Values> = BTreeMap::new();
    let configurations = inputs.node_files.configured_nodes(&inputs.logs);
    add_option_files(&mut nodes, &configurations);
    let with_option_files = Vec::from_iter(nodes.keys().cloned());
    let set_somewhere = Vec::from_iter(names().filter(|name| nodes.values().any(|values| values.0.contains_key(name))));
    for (node, container) in inputs.node_files.containers() {
        nodes.entry(printable(node.as_bytes())).or_default().add_options(|name| container.option(name));
    }
    for log in inputs.logs.iter().filter(|log| !log.is_outside_cluster) {
        nodes.entry(printable(log.name().as_bytes())).or_default().add_log(log);
    }
    for node in document.cluster.nodes.iter().filter(|node| node.starts > 0 || node.provider_version.is_some()) {
        let values = nodes.entry(node.name.to_string()).or_default();
        values.set(SERVER_VERSION, node.server_version.as_deref());
        values.set(PROVIDER_VERSION, node.provider_version.as_deref());
    }
    for input in document.inputs.iter().filter(|input| !input.node.is_empty()) {
        let statuses = inputs.node_files.statuses.iter();
        let own = statuses.filter(|status| printable(status.input.as_bytes()) == input.name);
        for snapshot in own.flat_map(|status| parse_snapshots(&status.text)) {
            let node = snapshot.text("wsrep_node_name").map(|name| printable(name.as_bytes()));
            let node = node.filter(|name| nodes.contains_key(name) && !nodes.contains_key(&input.node));
            let values = nodes.entry(node.unwrap_or_else(|| input.node.clone())).or_default();
            values.add_options(|name| snapshot.text(name));
            for (name, variable) in [(SERVER_VERSION, "version"), (PROVIDER_VERSION, "wsrep_provider_version")] {
                if !values.0.contains_key(name) {
                    values.set(name, snapshot.text(variable).map(|version| version.trim_end_matches("-log")));
                }
            }
        }
        if let Some(values) = nodes.get_mut(&input.node).filter(|values| !values.0.contains_key(OPERATING_SYSTEM)) {
            values.set(OPERATING_SYSTEM, read_operating_system(&input.name).as_deref());
        }
    }
    let mut settings = Vec::new();
    for (node, Values(values)) in nodes {
        let is_unset = |name: &&str| with_option_files.contains(&node) && !values.contains_key(name);
        let not_set = Vec::from_iter(set_somewhere.iter().copied().filter(is_unset).map(str::to_owned));
        if values.is_empty() && not_set.is_empty() {
            continue;
        }
        let line = |name| {
            Some(format!("{name} = {}", truncate_chars(&printable(values.get(name)?.as_bytes()), MAX_VALUE_CHARS)))
        };
        settings.push(NodeSettings { node, text: names().filter_map(line).collect(), not_set });
    }
    add_other_differences(&mut settings, &configurations, inputs);
    settings
}

/// Adds the settings that differ between the nodes and are not among the main ones.
fn add_other_differences(nodes: &mut [NodeSettings], configurations: &[NodeConfig], inputs: &ScannedInputs) {
    let catalogs = inputs.node_files.catalogs.iter().map(|(name, catalog)| (name.as_str(), &**catalog));
    for found in differing_values(configurations, catalogs) {
        let node = nodes.iter_mut().find(|known| known.node == printable(found.node.as_bytes()));
        let Some(node) = node.filter(|_| names().all(|name| name != found.setting)) else { continue };
        let Some(value) = found.value else {
            node.not_set.push(printable(found.setting.as_bytes()));
            continue;
        };
        let line = format!("{} = {value}", found.setting);
        node.text.push(truncate_chars(&printable(line.as_bytes()), MAX_VALUE_CHARS));
    }
}

fn add_option_files(nodes: &mut BTreeMap<String, Values>, configurations: &[NodeConfig]) {
    for configuration in configurations {
        let values = nodes.entry(printable(configuration.name.as_bytes())).or_default();
        values.add_options(|name| configuration.server.value(name));
    }
}

/// Reads the distribution and the kernel release that `collect` has saved in the node directory of `input`.
fn read_operating_system(input: &str) -> Option<String> {
    let (directory, Grouping::Server) = node_dir(input) else { return None };
    let bytes = read_small_file(&Path::new(directory).join(VERSIONS_FILE)).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let mut lines = text.lines().skip_while(|line| !line.starts_with("PRETTY_NAME="));
    let distribution = lines.next()?.trim_start_matches("PRETTY_NAME=").trim_matches('"');
    Some(match lines.next().filter(|line| line.starts_with(|c: char| c.is_ascii_digit())) {
        Some(kernel) => format!("{distribution}, kernel {kernel}"),
        None => distribution.to_owned(),
    })
}
