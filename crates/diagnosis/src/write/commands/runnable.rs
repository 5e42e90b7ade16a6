//! Writes the commands of the diagnoses so that they work as printed: with values from the option files, in the
//! form for a stopped server where needed, and with `sudo`.
//!
//! Each command is written anew from its template and its values. `galera-rca verify` does not run these forms. It uses
//! the unchanged [`CheckSpec`].

use galera_rca_document::check::{CheckSpec, NodeCommand};
use galera_rca_document::command::PendingCommand;
use galera_rca_document::node_id::NodeId;
use galera_rca_document::{AlternativeCause, DiagnosisCheck};
use galera_rca_rules::command::platform::{AdaptedCommand, Platform};
use galera_rca_rules::schema::{CaptureType, RunOn};
use galera_rca_text::fill::CommandValues;

use galera_rca_readiness::NodeConfig;
use galera_rca_text::fill::fill_with;
use galera_rca_text::sudo::with_sudo;

use crate::finding::Finding;
use crate::situation::Situation;

/// Where the copy of a pod is offered for a check.
const IN_COPY_OF_POD: &str = "a copy of the pod, if the container is not running (delete the copy afterward)";

/// The logs of `mariadb-backup` in the data directory, and the tag that each has in the journal instead if the SST script
/// logs to syslog, as it does with Debian's option files (`wsrep_sst_mariabackup`).
const BACKUP_LOGS: [(&str, &str); 3] = [
    ("/mariabackup.backup.log", "-innobackupex-backup"),
    ("/mariabackup.prepare.log", "-innobackupex-apply"),
    ("/mariabackup.move.log", "-innobackupex-move"),
];

/// Writes the checks of one analysis.
pub(crate) struct CommandWriter<'a> {
    /// The nodes whose server is not running.
    stopped: Vec<&'a NodeId>,
    /// The inputs that are copies of logs, which the user who supplied them can read.
    copies: Vec<&'a String>,
    /// The option files of the nodes.
    configurations: &'a [NodeConfig],
}

impl<'a> CommandWriter<'a> {
    pub(crate) fn new(situation: &'a Situation, configurations: &'a [NodeConfig]) -> Self {
        Self {
            stopped: situation.now.iter().filter(|node| node.state.has_ended()).map(|node| &node.node).collect(),
            copies: situation
                .inputs
                .iter()
                .map(|input| &input.name)
                .filter(|name| !name.starts_with("/var/"))
                .collect(),
            configurations,
        }
    }

    /// Writes the `checks` of a finding on `platform`, and moves those that must wait for a running server to the end.
    pub(crate) fn write_checks(&self, checks: &mut [DiagnosisCheck], finding: &Finding<'_>, platform: &Platform) {
        let is_mariadb_on_host = platform.is_host() && !platform.is_mysql() && !platform.is_arbitrator;
        let is_open = finding.is_open();
        let must_wait = |check: &DiagnosisCheck| {
            is_open && self.are_targets_stopped(&check.spec) && check.spec.source.template.needs_running_server
        };

        for check in checks.iter_mut() {
            add_configured_values(check, self.configurations);

            let node = node_to_write_for(&check.spec, &finding.observed.observed_by);
            check.run = self.write(&check.spec.source, &check.spec, node);
            check.lookup_command = self.write_lookups(&check.spec, node);
            for variant in &mut check.node_variants {
                variant.run = self.write(&variant.source, &check.spec, variant.node.as_ref());
            }

            if is_mariadb_on_host {
                add_journal_fallback(check);
            }

            if must_wait(check) {
                check.on.push_str(" (once the server is running)");
            } else if self.are_targets_stopped(&check.spec) {
                check.node_variants.extend(in_copy_of_pod(&check.spec.source));
            }
        }

        checks.sort_by_key(must_wait);
    }

    /// Writes the checks of those alternative causes of a finding that have one.
    pub(crate) fn write_alternatives(&self, alternatives: &mut [AlternativeCause], finding: &Finding<'_>) {
        for alternative in alternatives {
            let spec = &alternative.spec;
            if spec.source.template.run.is_empty() {
                continue;
            }

            let node = node_to_write_for(spec, &finding.observed.observed_by);
            alternative.check = self.write(&spec.source, spec, node);
            alternative.lookup_command = self.write_lookups(spec, node);
        }
    }

    /// Returns whether the nodes of a check are known, and none of their servers is running.
    fn are_targets_stopped(&self, spec: &CheckSpec) -> bool {
        !spec.nodes.is_empty() && spec.nodes.iter().all(|node| self.stopped.contains(&node))
    }

    /// Writes one form of the check `spec` for `node`.
    fn write(&self, command: &PendingCommand, spec: &CheckSpec, node: Option<&NodeId>) -> String {
        let text = fill_with(self.template_for(&command.template, node), &command.values).text;
        let reads_copy = spec.reads_log && command.values.get("log").is_some_and(|(log, _)| self.copies.contains(&log));
        let needs_no_sudo = spec.target == RunOn::Client || reads_copy;
        Vec::from_iter(text.lines().map(|line| if needs_no_sudo { line.to_owned() } else { with_sudo(line) }))
            .join("; ")
    }

    /// Writes the commands that print the missing values of a check, joined by semicolons.
    fn write_lookups(&self, spec: &CheckSpec, node: Option<&NodeId>) -> String {
        let mut commands = Vec::new();
        for (_, template) in &spec.lookups {
            commands.push(with_sudo(&fill_with(self.template_for(template, node), &CommandValues::new()).text));
        }
        commands.join("; ")
    }

    fn template_for<'t>(&self, template: &'t AdaptedCommand, node: Option<&NodeId>) -> &'t str {
        let is_stopped = node.is_some_and(|node| self.stopped.contains(&node));
        template.when_stopped.as_ref().filter(|_| is_stopped).unwrap_or(&template.run)
    }
}

/// Returns the node for which a check is written. A command for every node is written for the node that logged the
/// fault.
fn node_to_write_for<'a>(spec: &'a CheckSpec, observed_by: &'a [NodeId]) -> Option<&'a NodeId> {
    let observer = observed_by.first().filter(|_| spec.target == RunOn::Every);
    spec.nodes.first().or(observer)
}

/// Lets a check that shows the end of a log of `mariadb-backup` read the journal if that file does not exist.
fn add_journal_fallback(check: &mut DiagnosisCheck) {
    let template = &check.spec.source.template.run;
    if let Some((_, tag)) =
        BACKUP_LOGS.iter().find(|(file, _)| template.starts_with("tail ") && template.contains(file))
    {
        check.run += &format!(" || sudo journalctl --no-pager -n 40 --identifier={tag}");
    }
}

/// Returns the form of a check for a pod whose container keeps exiting. Kubernetes restarts a container, so the original
/// command may work, and it creates nothing.
fn in_copy_of_pod(command: &PendingCommand) -> Option<NodeCommand> {
    let run = fill_with(&command.template.in_copy.as_ref()?.replace('\n', "; "), &command.values).text;
    Some(NodeCommand { on: IN_COPY_OF_POD.to_owned(), node: None, run, source: PendingCommand::default() })
}

/// Takes the values that a check lacks from the option files of its nodes, if all of those have the same.
fn add_configured_values(check: &mut DiagnosisCheck, configurations: &[NodeConfig]) {
    let is_target = |config: &&NodeConfig| {
        let node = NodeId::new(&config.name);
        check.spec.shown_on.as_ref() == Some(&node)
            || check.spec.nodes.contains(&node)
            || check.spec.target == RunOn::Every
    };
    let nodes = Vec::from_iter(configurations.iter().filter(is_target));
    let Some((first, others)) = nodes.split_first().filter(|_| nodes.len() >= check.spec.nodes.len()) else { return };

    let source = &mut check.spec.source;
    for name in &check.missing {
        let is_common = |value: &&str| others.iter().all(|other| option_value(name, other) == Some(value));
        if let Some(value) = option_value(name, first).filter(is_common) {
            source.values.insert(name.clone(), (value.to_owned(), CaptureType::Path));
        }
    }

    check.missing = fill_with(&source.template.run, &source.values).missing;
    let missing = &check.missing;
    check.spec.lookups.retain(|(prefix, _)| missing.iter().any(|name| name.starts_with(prefix)));
}

/// Returns the configured value for a placeholder. A relative path is not returned, because commands run elsewhere.
fn option_value<'a>(placeholder: &str, node: &'a NodeConfig) -> Option<&'a str> {
    let sst_option = |names: [&str; 2]| {
        let mut options = node.configuration.options.iter();
        let line = options.rfind(|option| option.group == "sst" && names.contains(&option.name.as_str()));
        line.and_then(|line| line.value.as_deref()).or_else(|| node.server.value(names[1]))
    };
    let path = match placeholder {
        "ssl_cipher" | "cipher" => return node.provider.get("socket.ssl_cipher"),
        "node_address" => return node.server.value("wsrep_node_address").filter(|address| !address.contains(':')),
        "method" => return node.server.value("wsrep_sst_method"),
        "ssl_cert" | "ssl_key" | "ssl_ca" => node.provider.get(&format!("socket.{placeholder}")),
        "sst_cert" => sst_option(["tcert", "ssl_cert"]),
        "sst_key" => sst_option(["tkey", "ssl_key"]),
        "sst_ca" => sst_option(["tca", "ssl_ca"]),
        "datadir" => node.server.value("datadir").or(Some("/var/lib/mysql")),
        "provider" => node.server.value("wsrep_provider"),
        "log" => node.server.value("log_error"),
        _ => None,
    };
    path.filter(|path| path.starts_with('/'))
}
