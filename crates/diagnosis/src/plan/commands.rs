//! Selects the operations for the steps of a plan.

use galera_rca_document::command::CommandValues;
use galera_rca_document::recovery::HostFacts;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;

use super::Postcondition;
use super::state::Node;
pub(super) use crate::diagnose::operations::Shell;
use crate::diagnose::platform_detection::is_stateful_set_pod;
use crate::diagnose::quote::shell_word;

const STATUS_QUERY: &str =
    "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_local_state_comment','wsrep_cluster_size')";

impl Shell {
    /// Creates the commands for the node `name`. A node without a log is assumed to run like the first one with a log.
    pub(super) fn for_node(name: &str, nodes: &[Node]) -> Self {
        let own = nodes.iter().find(|node| node.name == name).and_then(|node| node.host.clone());
        let mut host = own.unwrap_or_else(|| {
            let model = nodes.iter().find_map(|node| node.host.as_ref());
            let platform = model.map(|host| host.platform.without_target()).unwrap_or_default();
            HostFacts { node: name.to_owned(), platform, may_have_provider_plugin: true, ..HostFacts::default() }
        });
        if host.platform.supervisor == Supervisor::Kubernetes && is_stateful_set_pod(name) {
            host.platform.target.get_or_insert_with(|| name.to_owned());
        }
        Self { host }
    }

    pub(super) fn supervisor(&self) -> Supervisor {
        self.host.platform.supervisor
    }

    pub(super) fn is_bitnami(&self) -> bool {
        self.host.state_dir.as_deref().is_some_and(|directory| directory.starts_with("/bitnami/"))
    }

    pub(super) fn is_synced(&self) -> Postcondition {
        let expected_words = vec!["Primary".to_owned(), "Synced".to_owned()];
        Postcondition { run: self.sql(STATUS_QUERY), expected_words, forbidden_words: Vec::new() }
    }

    pub(super) fn is_stopped(&self) -> Option<Postcondition> {
        Some(Postcondition {
            run: self.commands(Operation::IsActive).pop()?,
            expected_words: Vec::new(),
            forbidden_words: ["active", "activating", "deactivating"].map(str::to_owned).into(),
        })
    }

    /// Dumps `table`, given as `schema.table`, or else all databases, into a new file.
    pub(super) fn dump(&self, table: Option<&str>, is_member: bool) -> Vec<String> {
        let mut values = CommandValues::new();
        if let Some((schema, table)) = table.and_then(|table| table.split_once('.')) {
            for (name, value) in [("schema", schema), ("table", table)] {
                if shell_word(value, CaptureType::Identifier).is_some() {
                    values.insert(name.to_owned(), (value.to_owned(), CaptureType::Identifier));
                }
            }
        }
        let scope = if values.len() == 2 { "{schema} {table}" } else { "--all-databases" };
        // Nothing writes to a node outside the cluster, and its SAVEPOINT for `--single-transaction` fails (error 1030).
        let locking = if is_member { "--single-transaction" } else { "--skip-lock-tables" };
        self.commands_with(Operation::Dump, &format!("{locking} --skip-extended-insert {scope}"), values)
    }
}

/// Returns the commands that collect new evidence from all nodes and print the next plan. Empty unless the nodes are
/// hosts whose names can be given to `ssh`.
pub(super) fn collect(nodes: &[Node], options: &str) -> Vec<String> {
    let host = |node: &Node| {
        shell_word(&node.name, CaptureType::Host).filter(|_| Shell::for_node(&node.name, nodes).host.platform.is_host())
    };
    match nodes.iter().map(host).collect::<Option<Vec<String>>>() {
        Some(hosts) if !hosts.is_empty() => vec![
            format!("galera-rca collect {} -o cluster.tar.gz", hosts.join(" ")),
            format!("galera-rca runbook{options} cluster.tar.gz"),
        ],
        _ => Vec::new(),
    }
}
