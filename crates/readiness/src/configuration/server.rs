//! Checks the server variables that Galera depends on.

use galera_rca_node::configuration::getopt::parse_number;
use galera_rca_node::configuration::load::OptionLine;
use galera_rca_node::configuration::server::parse_bool;
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_rules::schema::CaptureType;

use crate::finding::CheckFinding;
use crate::node_config::{NodeConfig, collected_path};
use crate::repair::Change;

/// Variables that are set only on a server that is meant to be part of a cluster.
const CLUSTER_VARIABLES: [&str; 3] = ["wsrep_cluster_address", "wsrep_cluster_name", "wsrep_node_address"];

/// The lowest `innodb_force_recovery` at which InnoDB is read-only.
const READ_ONLY_RECOVERY_LEVEL: i128 = 5;

/// Runs all server variable checks on one node.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings = Vec::from_iter(check_wsrep_on_value(node));
    findings.extend(check_standalone(node));
    if node.is_galera_enabled() {
        findings.extend(check_wsrep_on_skips_recovery(node));
        findings.extend(check_new_cluster(node));
        findings.extend(check_binlog_format(node));
        findings.extend(check_autoinc_lock_mode(node));
        findings.extend(check_storage_engine(node));
        findings.extend(check_log_slave_updates(node));
        findings.extend(check_force_recovery(node));
        findings.extend(check_max_ws_rows(node));
    }
    findings
}

fn check_wsrep_on_value(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_on").filter(|setting| parse_bool(&setting.value).is_none())?;
    Some(
        CheckFinding::new("wsrep-on-not-understood", &node.name)
            .with_settings([setting])
            .with_text("value", &setting.value),
    )
}

/// Reports spellings of `wsrep_on` (`true`, or with the `loose` prefix) with which position recovery is skipped at
/// startup.
fn check_wsrep_on_skips_recovery(node: &NodeConfig) -> Option<CheckFinding> {
    let setting =
        node.server.get("wsrep_on").filter(|setting| setting.loose || setting.value.eq_ignore_ascii_case("true"))?;
    Some(CheckFinding::new("wsrep-on-skips-recovery", &node.name).with_settings([setting]))
}

/// Reports a missing `wsrep_on` or `wsrep_provider`. Without either, the server runs standalone and logs no warning.
fn check_standalone(node: &NodeConfig) -> Option<CheckFinding> {
    let wsrep_on = node.server.get("wsrep_on");
    if wsrep_on.is_some_and(|setting| parse_bool(&setting.value).is_none()) {
        return None;
    }
    let cluster_setting =
        CLUSTER_VARIABLES.iter().filter_map(|name| node.server.get(name)).find(|setting| !setting.value.is_empty());
    let evidence = [wsrep_on, node.server.get("wsrep_provider"), cluster_setting];
    let finding = |check_id| CheckFinding::new(check_id, &node.name).with_settings(evidence.into_iter().flatten());
    match (node.is_wsrep_on(), node.has_provider(), cluster_setting) {
        (true, true, _) => None,
        (true, false, Some(_)) => Some(finding("provider-not-named")),
        (true, false, None) => Some(finding("cluster-not-configured")),
        // Another file may have a single cluster setting, while those that enable Galera are not read.
        (false, false, Some(_))
            if let Some(unread) = check_unread_group(node).or_else(|| check_missing_header(node)) =>
        {
            Some(unread)
        }
        (false, _, Some(_)) => {
            let change = Change::set_option(node, "wsrep_on", "wsrep_on = ON");
            Some(CheckFinding { change, ..finding("wsrep-off") })
        }
        (false, _, None) => check_unread_group(node).or_else(|| check_missing_header(node)),
    }
}

/// Returns the last line with the cluster address, or else the last one that names a provider.
fn galera_line(options: &[OptionLine]) -> Option<&OptionLine> {
    let is_provider = |option: &&OptionLine| option.name == "wsrep_provider" && option.value.as_deref() != Some("none");
    options.iter().rfind(|option| option.name == "wsrep_cluster_address").or_else(|| options.iter().rfind(is_provider))
}

/// Reports an included file that has Galera's options before its first group header.
fn check_missing_header(node: &NodeConfig) -> Option<CheckFinding> {
    let mut included = node.configuration.ignored_files.iter().filter(|file| file.path.ends_with(".cnf"));
    let line = included.find_map(|file| galera_line(&file.options).filter(|line| line.group.is_empty()))?;
    let file = collected_path(&line.position.file).or(node.is_local.then_some(&line.position.file))?;
    let finding = CheckFinding::new("galera-header-missing", &node.name).with_line(&line.position);
    Some(finding.with_text("file", file).with_repair(Change::AddGroupHeader { file: file.to_owned() }))
}

/// Reports a cluster address or a provider in an option group that the server does not read.
fn check_unread_group(node: &NodeConfig) -> Option<CheckFinding> {
    let line = galera_line(&node.configuration.options)?;
    let finding = CheckFinding::new("galera-group-not-read", &node.name).with_line(&line.position);
    // The group may belong to another program or to another server on the host.
    let is_shared = ["client", "mysql", "mariadb", "sst", "backup"].iter().any(|word| line.group.contains(word));
    let file = collected_path(&line.position.file).or(node.is_local.then_some(&line.position.file));
    let finding = match file.filter(|_| !is_shared && is_safe_host_name(&line.group)) {
        Some(file) => finding.with_repair(Change::RenameGroup { file: file.to_owned(), group: line.group.clone() }),
        None => finding,
    };
    node.server.get(&line.name).is_none().then(|| finding.with_text("group", &line.group))
}

fn check_new_cluster(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_new_cluster").filter(|_| node.server.is_on("wsrep_new_cluster"))?;
    Some(CheckFinding::new("new-cluster-in-option-file", &node.name).with_settings([setting]))
}

fn check_binlog_format(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("binlog_format");
    let default = if node.other_product().is_some() { "ROW" } else { "MIXED" };
    let value = setting.map_or(default, |setting| &setting.value);
    // `flashback` forces the row format.
    if value == "ROW" || node.server.is_on("flashback") {
        return None;
    }
    Some(
        CheckFinding::new("binlog-format-not-row", &node.name)
            .with_settings(setting.or(node.server.get("wsrep_on")))
            .with_text("value", value),
    )
}

fn check_autoinc_lock_mode(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("innodb_autoinc_lock_mode");
    // MySQL's default depends on its release.
    let value = setting.map(|setting| setting.value.as_str()).or(node.other_product().is_none().then_some("1"))?;
    if parse_number(value).is_none_or(|mode| mode >= 2) {
        return None;
    }
    Some(
        CheckFinding::new("autoinc-lock-mode", &node.name)
            .with_settings(setting.or(node.server.get("wsrep_on")))
            .with_text("value", value),
    )
}

fn check_storage_engine(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("default_storage_engine")?;
    let is_innodb = ["innodb", "innobase"].iter().any(|name| setting.value.eq_ignore_ascii_case(name));
    (!is_innodb).then(|| {
        CheckFinding::new("storage-engine-not-replicated", &node.name)
            .with_settings([setting])
            .with_text("value", &setting.value)
    })
}

fn check_log_slave_updates(node: &NodeConfig) -> Option<CheckFinding> {
    let is_on = |name| node.server.is_on(name);
    let binlog = node.server.get("log_bin").filter(|setting| !setting.is_negated)?;
    let mode =
        node.server.get("wsrep_gtid_mode").filter(|_| is_on("wsrep_gtid_mode") && !is_on("log_slave_updates"))?;
    Some(CheckFinding::new("log-slave-updates-needed", &node.name).with_settings([mode, binlog]))
}

fn check_force_recovery(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("innodb_force_recovery")?;
    let level = parse_number(&setting.value).filter(|level| *level > 0)?;
    let check_id = if level >= READ_ONLY_RECOVERY_LEVEL { "force-recovery-left" } else { "force-recovery-enabled" };
    Some(CheckFinding::new(check_id, &node.name).with_settings([setting]).with_text("value", &setting.value))
}

fn check_max_ws_rows(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_max_ws_rows").filter(|setting| setting.value != "0")?;
    Some(CheckFinding::new("row-limit-set", &node.name).with_settings([setting]).with_text("value", &setting.value))
}

/// Reports a provider library or notification command that is known to be missing on the node's host.
pub(crate) fn check_missing_files(node: &NodeConfig) -> Vec<CheckFinding> {
    let checks = [("wsrep_provider", "library-missing"), ("wsrep_notify_cmd", "notification-command-failed")];
    let findings = checks.into_iter().filter_map(|(variable, check_id)| {
        let setting = node.server.get(variable)?;
        let path = setting.value.split_whitespace().next()?;
        node.host.path(path.as_ref()).filter(|entry| entry.value.metadata.is_none())?;
        Some(CheckFinding::new(check_id, &node.name).with_settings([setting]).with_value(
            "path",
            path,
            CaptureType::Path,
        ))
    });
    findings.collect()
}
