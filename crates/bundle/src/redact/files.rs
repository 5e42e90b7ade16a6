//! Learns sensitive values from inputs other than logs: option files, server status snapshots and certificates.

use std::path::Path;

use galera_rca_diagnosis::check::compare::Comparison;
use galera_rca_diagnosis::check::stall::sample::NodeSample;
use galera_rca_document::Document;
use galera_rca_document::printable::printable;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::sensitive::{NameKind, secret_kind};
use galera_rca_model::statement::Statement;
use galera_rca_node::activity::Activity;
use galera_rca_node::activity::extract::ActivityRedactor;
use galera_rca_node::activity::host;
use galera_rca_node::host_facts::HOST_FACTS_FILE;
use galera_rca_node::kind::{InputKind, detect_kind};
use galera_rca_node::status::parse_snapshots;
use galera_rca_node::tls_facts::TLS_FACTS_FILE;
use galera_rca_readiness::tls::settings::tls_settings;
use galera_rca_session::ScannedInputs;

use super::common_words::is_shared_node_name;
use super::pseudonym_map::normalize_secret;
use super::scan::FoundSecrets;
use super::{Redactor, SecretTextKind, normalize_host};

impl Redactor {
    /// Learns from the files that were discovered next to the logs, and from the status snapshots.
    pub fn add_discovered_files(&mut self, inputs: &ScannedInputs) {
        self.wording.keep_words_of(&inputs.custom_wording);
        for option in inputs.node_files.configurations.iter().flat_map(|files| &files.configuration.options) {
            self.learn_from_unknown_option(option);
        }
        for discovered in &inputs.discovered {
            discovered.name.iter().for_each(|name| self.add_machine(name));
            for (path, text) in discovered.files() {
                if path.ends_with(HOST_FACTS_FILE) {
                    self.learn_from_host_facts(&String::from_utf8_lossy(text));
                } else if path.ends_with(TLS_FACTS_FILE) || detect_kind(text) == InputKind::Pem {
                    self.add_path(&path);
                    self.learn_from_tls_file(&path, text);
                } else {
                    self.add_path(&path);
                    self.learn_from_file(text);
                }
            }
        }
        // A state file that the user has named may be all that shows the name of its node.
        for saved in &inputs.node_files.state_files {
            self.add_node(&saved.node_name);
            self.add_path(&saved.path);
        }
        // The key is not among the files, and those of an option file that the user has named were not discovered.
        for node in inputs.node_files.configured_nodes(&inputs.logs) {
            for settings in tls_settings(&node) {
                for file in [Some(settings.certificate), settings.key, settings.ca_file].into_iter().flatten() {
                    self.add_tls_path(&file.path);
                    if let Some(copy) = inputs.host_env().tls_file(&node, Path::new(&file.path)) {
                        self.learn_from_tls_file(&copy.input, &copy.content.unwrap_or_default());
                    }
                }
            }
        }
        // A filter that is set on the command line is in no option file.
        for fact in inputs.node_files.catalogs.iter().flat_map(|(_, catalog)| catalog.of_kind("setting")) {
            // These are named like options that take a schema, but have a character set or a switch.
            if !matches!(fact.name.as_str(), "character_set_database" | "collation_database" | "skip_show_database") {
                self.learn_from_variable(&fact.name, &fact.value);
            }
        }
        for (kind, name) in Comparison::of_members(&inputs.node_files, None, 0).sensitive_names() {
            self.add_name(kind, &name);
        }
        // A statement is replaced as a whole, but a diagnosis names its object.
        let event_logs = inputs.logs.iter().map(|log| &log.event_log);
        for timed in event_logs.flat_map(|own| own.local_changes.iter().chain(own.events.iter())) {
            let object = match &timed.event {
                Event::StatementSkipped { query, database, .. } => {
                    Statement::parse(query, database).and_then(|own| own.object)
                }
                Event::TablespaceImported { table } | Event::BackupSkipped { object: table, .. } => {
                    Some(table.to_string())
                }
                _ => None,
            };
            for (name, kind) in
                object.iter().flat_map(|object| object.split('.')).zip([NameKind::Schema, NameKind::Table])
            {
                self.add_name(kind, name);
            }
        }
        for status in &inputs.node_files.statuses {
            self.add_path(&status.input);
            self.learn_from_file(status.text.as_bytes());
        }
        // A container without a log is named in commands too.
        for (_, container) in inputs.node_files.containers() {
            self.add_platform_names(container);
        }
        inputs.node_files.gaps.iter().for_each(|gap| self.learn_from_platform_message(&gap.text));
        NodeSample::from_files(&inputs.node_files).iter().for_each(|node| self.learn_from_node_sample(node));
    }

    /// Learns from the option files and state files that the user named, and from the paths and node names of all
    /// inputs.
    pub fn add_explicit_files(&mut self, inputs: &ScannedInputs, document: &Document) {
        for option in inputs.node_files.configurations.iter().flat_map(|files| &files.configuration.options) {
            self.learn_from_variable(&option.name, option.value.as_deref().unwrap_or_default());
        }
        for files in inputs.node_files.configurations.iter().filter(|files| files.is_local) {
            self.learn_from_host_facts(&files.host.text);
        }
        let saved = inputs.node_files.state_files.iter().map(|state_file| (&state_file.path, &state_file.node_name));
        for (path, node) in document.inputs.iter().map(|input| (&input.name, &input.node)).chain(saved) {
            self.add_node(node);
            self.add_path(path);
        }
    }

    /// Records a name that a report mentions without a log line that shows its kind.
    pub fn add_name(&mut self, kind: NameKind, name: &str) {
        self.add(kind, name.as_bytes());
    }

    /// Records a node name that might not appear in any log line.
    pub fn add_node(&mut self, name: &str) {
        self.add(NameKind::Node, name.as_bytes());
    }

    fn learn_from_node_sample(&mut self, node: &NodeSample) {
        self.add_machine(&node.name);
        for session in node.connections.iter().chain(&node.earlier_connections) {
            let process = &session.process;
            self.add_text(SecretTextKind::Sql, process.statement.as_bytes());
            self.add_text(SecretTextKind::Sql, session.statement().as_bytes());
        }
        self.learn_from_activity(&node.activity);
    }

    /// Learns from a snapshot of a server's connections, transactions or locks.
    pub fn learn_from_snapshot(&mut self, text: &str) {
        let (activity, variables) = (Activity::parse("", text), extract_variables(text));
        self.learn_from_file(variables.as_bytes());
        self.learn_from_activity(&activity);
        for line in activity
            .statement_errors
            .iter()
            .chain(activity.connection_failure.iter().map(|(_, reason)| reason))
            .chain([&variables])
        {
            self.learn_from_text(line);
            self.end_log();
        }
        for gauge in &activity.host_metrics {
            if let host::HostMetricValue::TcpConnection { from, to, .. } = &gauge.value {
                [from, to].into_iter().for_each(|end| self.add_host(end));
            }
        }
    }

    /// Returns a redacted version of a snapshot with only the parts that the analysis uses. It is rebuilt from the
    /// parsed data, because SQL statements can have any form and span lines, so copying text is not safe.
    pub fn redact_snapshot(&self, text: &str) -> String {
        let redact_name = |name: &str| {
            let name = printable(name.as_bytes());
            let find_index = |name| self.map.index_of(normalize_secret(NameKind::User, name)?.1);
            let host = normalize_host(NameKind::Host, &name).1;
            find_index(&name)
                .or_else(|| find_index(host))
                .map_or_else(|| host.to_owned(), |index| self.finder().pseudonym(index).to_owned())
        };
        let extract = ActivityRedactor {
            redact_name: &redact_name,
            is_table: &|word| self.map.index_of(word).is_some(),
            redact_text: &|text| self.redact(text),
        };
        self.redact(&extract_variables(text)) + &extract.render(&Activity::parse("", text))
    }

    fn learn_from_activity(&mut self, activity: &Activity) {
        for process in activity.all_processes() {
            if !process.is_system() {
                self.add(NameKind::User, process.user.as_bytes());
            }
            self.add(NameKind::Host, process.host.as_bytes());
        }
        for (schema, table) in activity.tables() {
            self.add(NameKind::Schema, schema.as_bytes());
            self.add(NameKind::Table, table.as_bytes());
        }
    }

    /// Records a host or pod name that might not appear in any log line.
    pub fn add_host(&mut self, name: &str) {
        self.add(NameKind::Host, name.as_bytes());
    }

    /// Records the name under which the files of a node were saved, which is usually that of its host.
    pub fn add_machine(&mut self, name: &str) {
        if is_shared_node_name(name) { self.add_node(name) } else { self.add_host(name) }
    }

    /// Learns from a file that holds name-value pairs, such as an option file or status output.
    pub fn learn_from_file(&mut self, text: &[u8]) {
        for line in String::from_utf8_lossy(text).lines() {
            if let Some((name, value)) = line.trim_matches(['|', '#', ' ']).split_once(['=', '\t', '|']) {
                self.learn_from_variable(
                    &name.trim().to_lowercase().replace('-', "_"),
                    value.trim().trim_matches(['"', '\'']),
                );
            }
        }
    }

    /// Records the value of a server variable or option if its name shows that it is sensitive.
    fn learn_from_variable(&mut self, name: &str, value: &str) {
        let mut found = FoundSecrets::new(self.redact_uuids);
        found.scan_variable(name, value);
        self.learn(&found);
    }
}

/// Extracts the wsrep variables, a few general variables and the relevant counters from a snapshot, as tab-separated
/// rows. `wsrep_sst_auth` is omitted because it holds a password.
fn extract_variables(text: &str) -> String {
    const COUNTER_PREFIXES: [&str; 10] = [
        "aborted_",
        "com_",
        "connection",
        "extra_port",
        "handler_",
        "innodb_",
        "max_",
        "questions",
        "threads_",
        "uptime",
    ];
    let mut out = String::new();
    for snapshot in parse_snapshots(text) {
        out += "Variable_name\tValue\n";
        for (name, value) in snapshot.in_printed_order() {
            let is_number =
                value.parse::<f64>().is_ok() && COUNTER_PREFIXES.iter().any(|start| name.starts_with(start));
            if is_number
                || ["version", "datadir", "tmpdir"].contains(&name)
                || (name.starts_with("wsrep_") && secret_kind(name).is_none())
            {
                out.extend([name, "\t", value, "\n"]);
            }
        }
    }
    out
}
