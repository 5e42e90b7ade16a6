//! Learns sensitive values from analyzed logs: the names of nodes, hosts and clusters, file paths, retained lines and
//! event fields.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path};

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::allowlist::is_system_schema;
use galera_rca_log::parse::sensitive::name_kind_for_field;
use galera_rca_model::log::Log;
use galera_rca_node::layout::{NODE_DIR_SUFFIX, is_generic_path};

use super::Redactor;
use super::common_words::is_generic_name;

impl Redactor {
    /// Collects the node names, addresses and cluster names known from `logs`, and the sensitive values in their
    /// retained lines. With `uuids`, UUIDs are redacted too.
    pub fn from_logs<'a>(logs: impl IntoIterator<Item = &'a Log>, uuids: bool) -> Self {
        let logs: Vec<&Log> = logs.into_iter().collect();
        let mut secrets = Self::new(uuids);
        secrets.add_own_names(&logs);
        logs.iter().for_each(|log| secrets.add_names(log));
        logs.iter().for_each(|log| secrets.add_hosts_and_paths(log));
        logs.iter().for_each(|log| secrets.add_node_addresses(log));
        logs.iter().for_each(|log| secrets.add_retained_lines(log));
        logs.iter().for_each(|log| secrets.add_events(log));
        secrets
    }

    /// Collects only SQL statements, row values and passwords. Names stay visible, for readers who must know which node
    /// is meant.
    pub fn from_logs_keeping_names(logs: &[Log]) -> Self {
        let mut secrets = Self { keeps_names: true, ..Self::default() };
        logs.iter().for_each(|log| secrets.add_retained_lines(log));
        logs.iter().for_each(|log| secrets.add_events(log));
        secrets
    }

    /// Records each node's own name. This runs first and in log order, so that nodes get the lowest pseudonym numbers.
    ///
    /// If the user or platform calls a node by a different name, both names share a pseudonym. Otherwise, a reader
    /// would count two nodes.
    fn add_own_names(&mut self, logs: &[&Log]) {
        let mut labels_by_name: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for log in logs {
            let Some(own_name) = log.identity.own_name() else { continue };
            self.add(NameKind::Node, own_name.as_bytes());
            labels_by_name.entry(own_name).or_default().insert(log.name());
        }
        // Different nodes that were given the same name by mistake must keep separate pseudonyms.
        for (own_name, names) in labels_by_name.iter().filter(|(_, names)| names.len() == 1) {
            names.iter().for_each(|name| self.map.add_alias(name, own_name));
        }
        self.finder.take();
    }

    fn add_names(&mut self, log: &Log) {
        // The name of a file such as `syslog` or `stdin` stands for no node if that is called something else.
        let stem = Some(&*log.stem).filter(|stem| log.name().starts_with(stem) || !is_generic_name(stem));
        let name = log.identity.own_name().or(log.assigned_name.as_deref()).or(stem);
        for name in [name, log.assigned_name.as_deref(), log.label.as_deref()].into_iter().flatten() {
            self.add_node(name);
        }
        for fact in log.identity.own_names().chain(log.identity.names.iter().map(|(_, fact)| fact)) {
            self.add(NameKind::Node, fact.value.as_bytes());
        }
        if let Some(label) = &log.cluster_label {
            self.add(NameKind::Cluster, label.as_bytes());
        }
        for fact in log.identity.cluster_names() {
            self.add(NameKind::Cluster, fact.value.as_bytes());
        }
    }

    fn add_hosts_and_paths(&mut self, log: &Log) {
        let identity = &log.identity;
        let hosts = identity.peers.iter().chain(identity.target_hosts.iter()).map(|(host, _)| host);
        let addresses = identity.addresses.iter().map(|(_, fact)| fact.value.as_str());
        for host in hosts.chain(addresses).chain(log.advertised_hosts.keys().map(String::as_str)) {
            self.add(NameKind::Host, host.as_bytes());
        }
        // The names that the platform uses appear in the commands of a plan.
        if let Some(platform) = &log.platform {
            let names = [&platform.target, &platform.namespace, &platform.resource, &platform.compose_service];
            let clone = platform
                .clone_id
                .iter()
                .filter(|id| platform.resource.as_ref().is_none_or(|name| !id.starts_with(name)));
            let login = platform.ssh_login.iter().flat_map(|login| login.split('@'));
            let names = names
                .into_iter()
                .flatten()
                .chain(platform.claims.iter().flatten())
                .chain(clone)
                .map(String::as_str)
                .chain(login);
            for name in names.chain(platform.stateful_set().map(|(set, _)| set)).filter(|name| !is_generic_name(name)) {
                self.add(NameKind::Host, name.as_bytes());
            }
        }
        for file in &log.files {
            if let Some(host) = &file.host {
                self.add(NameKind::Host, host.as_bytes());
            }
            // Pod and container names appear in the suggested commands.
            let pod_names = file.pod_from_path().into_iter().flat_map(<[&str; 2]>::from);
            for name in pod_names
                .chain(file.container.as_deref().filter(|_| !file.is_from_pod))
                .filter(|name| !is_generic_name(name))
            {
                self.add(NameKind::Host, name.as_bytes());
            }
            self.add_path(&file.path);
        }
    }

    /// Records which address belongs to which node, so that `node-3` has the address `ip-3`.
    fn add_node_addresses(&mut self, log: &Log) {
        for (_, address) in log.identity.addresses.iter() {
            self.map.add_node_address(&address.value, log.name());
        }
        for (address, peer) in log.identity.peers.iter() {
            for (_, name) in log.identity.names_for_id(&peer.value) {
                self.map.add_node_address(address, &name.value);
            }
        }
    }

    /// Records the directory and file names in an input path, because they often name customers and machines.
    pub fn add_path(&mut self, path: &str) {
        self.learn_from_patterns(path.as_bytes());
        let path = Path::new(path);
        let directories = path.parent().into_iter().flat_map(Path::components);
        for directory in directories.filter_map(|component| match component {
            Component::Normal(name) => name.to_str(),
            _ => None,
        }) {
            // A report then cites the directory under the name that it has in a bundle.
            let directory = directory.trim_suffix(NODE_DIR_SUFFIX);
            if !is_generic_name(directory) && !is_generic_path(directory) {
                self.add(NameKind::Directory, directory.as_bytes());
            }
        }
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        // A suffix can name a host, as in `error.log.db1`. Rotation numbers and `gz` reveal nothing.
        let suffixes = name.split('.').skip_while(|part| !matches!(*part, "log" | "err")).skip(1);
        let is_identifying =
            |part: &&str| part.starts_with(char::is_alphabetic) && (part.len() > 4 || part.contains(char::is_numeric));
        // A log is often named after its host, as in `db1.example.com.log`.
        let host = [".log", ".err", ".txt"].iter().find_map(|extension| Some(name.split_once(extension)?.0));
        let domain = host.and_then(|host| Some(host.split_once('.')?.1)).filter(|domain| domain.contains('.'));
        let domain = domain.filter(|domain| domain.ends_with(char::is_alphabetic));
        for part in name.split('.').take(1).chain(domain).chain(suffixes.filter(is_identifying)) {
            if !is_generic_name(part) && !is_generic_path(part.trim_start_matches(|c: char| c.is_ascii_digit())) {
                self.add(NameKind::File, part.as_bytes());
            }
        }
    }

    fn add_retained_lines(&mut self, log: &Log) {
        let hits =
            log.match_ids().into_iter().flat_map(|subject| log.bursts_of(subject)).flat_map(|burst| burst.hits());
        for hit in hits {
            self.learn_from_single_line(&hit.text);
            for (name, value) in hit.captures() {
                self.add_field(name, value);
            }
        }
        let quotes = log.errors.iter().map(|quote| &quote.text);
        let unexplained = log.unexplained.groups().map(|(.., group)| &group.text);
        let last = log.last_line.iter().map(|(_, _, text)| text);
        quotes.chain(unexplained).chain(last).for_each(|text| self.learn_from_single_line(text));
        for user in log.processes.iter().filter_map(|process| process.stopped_by.as_deref()) {
            self.learn_from_text(&format!("initiated by user '{user}'"));
        }
    }

    fn add_events(&mut self, log: &Log) {
        for event in log.event_log.events.iter().map(|tracked| &tracked.event) {
            for name in event.field_names() {
                if let Some(value) = event.field(name) {
                    self.add_field(name, &value);
                }
            }
        }
    }

    /// Records the value of a rule capture or event field, if the field name shows that it is sensitive.
    fn add_field(&mut self, name: &str, value: &str) {
        match name {
            "table" => {
                let value = value.replace('`', "");
                let (schema, table) = value.split_once(['.', '/']).unwrap_or(("", &value));
                if !is_system_schema(schema.as_bytes()) {
                    self.add(NameKind::Schema, schema.as_bytes());
                    self.add(NameKind::Table, table.as_bytes());
                }
            }
            "query" | "sql" => self.add_text(super::SecretTextKind::Sql, value.as_bytes()),
            "error" | "command" | "reason" | "peers" | "subject" => self.learn_from_single_line(value.as_bytes()),
            "address" | "peer_address" => value.split(',').for_each(|host| self.add(NameKind::Host, host.as_bytes())),
            _ => {
                if let Some(kind) = name_kind_for_field(name) {
                    self.add(kind, value.as_bytes());
                }
            }
        }
    }
}
