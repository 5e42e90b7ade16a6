//! Selects the platform of a node for the steps of a plan, and builds the commands that several steps share.

use galera_rca_document::command::CommandValues;
use galera_rca_document::recovery::HostFacts;
use galera_rca_rules::command::platform::Supervisor;
use galera_rca_rules::schema::CaptureType;
use galera_rca_rules::tables::platform::Operation;

use super::Postcondition;
use super::state::ClusterState;
use crate::diagnose::operations::Shell;
use crate::diagnose::platform_detection::is_stateful_set_pod;
use crate::diagnose::quote::shell_word;

const STATUS_QUERY: &str =
    "SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_local_state_comment','wsrep_cluster_size')";

impl Shell {
    /// Creates the commands for the node `name`. A node without a log is assumed to run like the first one with a log.
    pub(super) fn for_node(name: &str, state: &ClusterState) -> Self {
        let own = state.nodes.iter().chain(&state.arbitrators).find(|node| node.name == name);
        let mut host = own.and_then(|node| node.host.clone()).unwrap_or_else(|| {
            let model = state.nodes.iter().find_map(|node| node.host.as_ref());
            let platform = state.platforms.get(name).cloned();
            let platform = platform.or_else(|| Some(model?.platform.without_target())).unwrap_or_default();
            HostFacts { node: name.to_owned(), platform, may_have_provider_plugin: true, ..HostFacts::default() }
        });
        host.platform.is_arbitrator |= state.arbitrators.iter().any(|node| node.name == name);
        if host.platform.supervisor == Supervisor::Kubernetes && is_stateful_set_pod(name) {
            host.platform.target.get_or_insert_with(|| name.to_owned());
        }
        Self { host }
    }

    pub(super) fn is_host(&self) -> bool {
        self.host.platform.is_host()
    }

    pub(super) fn supports(&self, operation: Operation) -> bool {
        self.host.platform.supports(operation)
    }

    /// Returns whether a start of the container may be a bootstrap. If its command is unknown, its last start decides,
    /// unless a manager made that one.
    pub(super) fn may_have_bootstrap_flag(&self) -> bool {
        let platform = &self.host.platform;
        !self.is_host()
            && platform.manager.is_none()
            && platform.has_bootstrap_flag.unwrap_or(self.host.has_tried_bootstrap)
    }

    pub(super) fn is_synced(&self) -> Postcondition {
        let expected_words = vec!["Primary".to_owned(), "Synced".to_owned()];
        Postcondition { run: self.sql(STATUS_QUERY), expected_words, forbidden_words: Vec::new() }
    }

    pub(super) fn is_stopped(&self) -> Option<Postcondition> {
        let running_states =
            if self.is_host() { ["active", "activating", "deactivating"] } else { ["running", "restarting", "paused"] };
        Some(Postcondition {
            run: self.commands(Operation::IsActive).pop()?,
            expected_words: Vec::new(),
            forbidden_words: running_states.map(str::to_owned).into(),
        })
    }

    /// Returns the postcondition that `operation` prints `word`, if the platform has that operation.
    pub(super) fn prints(&self, operation: Operation, word: &str) -> Option<Postcondition> {
        let run = self.commands(operation).pop()?;
        Some(Postcondition { run, expected_words: vec![word.to_owned()], forbidden_words: Vec::new() })
    }
}

/// What a dump contains, and how it is made consistent.
pub(super) struct DumpScope<'a> {
    /// One table as `schema.table`, or `None` for all databases.
    pub table: Option<&'a str>,
    /// Whether clients may write during the dump.
    pub is_serving: bool,
}

impl DumpScope<'_> {
    /// Returns the template of the dump's options, and its values. The rows are sorted and have one line each, so that
    /// `diff` can compare two dumps.
    pub(super) fn arguments(&self) -> (String, CommandValues) {
        let mut values = CommandValues::new();
        if let Some((schema, table)) = self.table.and_then(|table| table.split_once('.')) {
            for (name, value) in [("schema", schema), ("table", table)] {
                if shell_word(value, CaptureType::Identifier).is_some() {
                    values.insert(name.to_owned(), (value.to_owned(), CaptureType::Identifier));
                }
            }
        }
        let objects = if values.len() == 2 { "{schema} {table}" } else { "--all-databases" };
        // On a node outside the cluster, the SAVEPOINT of `--single-transaction` fails (error 1030).
        let locking = if self.is_serving { "--single-transaction" } else { "--skip-lock-tables" };
        (format!("{locking} --order-by-primary --skip-extended-insert {objects}"), values)
    }
}
