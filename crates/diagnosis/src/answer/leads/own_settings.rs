//! Finds the settings that somebody has written only for the nodes of a failure, and chooses the one that the plan checks.

use galera_rca_document::RemedyStep;
use galera_rca_model::cluster::NodeHistory;
use galera_rca_model::identity::id::{host_of, looks_like_ip_address};
use galera_rca_node::configuration::address::{is_loopback, is_wildcard};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::setting_line::{SettingKind, SettingLine, is_modified_since_good_start};
use galera_rca_rules::tables::{SettingClass, settings};
use galera_rca_text::printable::sanitize;

use super::Failure;
use super::contradictions::inspection;
use super::differences::SPECIFIC_OPTIONS;

/// The beginnings of the names of the options that identify a node, so that even their absence on a peer says nothing.
const IDENTITY_OPTIONS: [&str; 7] =
    ["auto_increment_", "gtid_domain_id", "log_basename", "report_", "server_id", "wsrep_node_", "wsrep_sst_auth"];

/// The beginnings of the names of the directives that set the priority of a service (`systemd.exec`).
const SCHEDULING_DIRECTIVES: [&str; 6] =
    ["CPUScheduling", "CPUWeight", "IOScheduling", "IOWeight", "Nice", "OOMScoreAdjust"];

/// A setting of one node that none of the collected nodes on the other side of the failure has.
pub(super) struct OwnSetting<'a> {
    pub node: &'a NodeHistory<'a>,
    pub line: SettingLine<'a>,
    /// Whether its file was modified after the last good start of the node, if that is known.
    is_new: Option<bool>,
}

/// Returns the settings of the nodes of a failure and of their partners, the most suspicious first.
pub(super) fn find<'a>(failure: &Failure<'a>) -> Vec<OwnSetting<'a>> {
    let mut settings = Vec::from_iter(failure.participants().flat_map(|node| of_node(failure, node)));
    settings.sort_by_key(|setting| order_of_suspicion(failure, setting));
    settings
}

/// Returns the settings of `node` that no collected node outside its side of the failure has.
fn of_node<'a>(failure: &Failure<'a>, node: &'a NodeHistory<'a>) -> Vec<OwnSetting<'a>> {
    let Some(files) = failure.configuration(node) else { return Vec::new() };

    let side = if failure.has_failed(node) { &failure.nodes } else { &failure.partners };
    let mut others = Vec::from_iter(&failure.evidence.configurations);
    others.retain(|other| side.iter().all(|member| member.name != other.name));
    if others.is_empty() {
        return Vec::new();
    }

    let has_directives = others.iter().all(|other| other.host.unit_directives.is_some());
    let of_others = Vec::from_iter(others.iter().flat_map(|other| SettingLine::all(other)));

    let mut settings = Vec::new();
    // A later line is more likely to be the new one.
    for line in SettingLine::all(files).into_iter().rev() {
        let is_comparable = line.kind != SettingKind::Directive || has_directives;
        if is_comparable
            && !of_others.iter().any(|other| line.is_same(other))
            && !is_meant_to_differ(&line, files, &of_others)
        {
            let is_new = is_modified_since_good_start(line.file, files, node, failure.model);
            settings.push(OwnSetting { node, line, is_new });
        }
    }
    settings
}

/// Returns a key that is smaller for the setting that is more likely to have caused the failure.
fn order_of_suspicion(failure: &Failure<'_>, setting: &OwnSetting<'_>) -> impl Ord + use<> {
    let may_be_old = setting.is_new != Some(true);
    let is_on_partner = !failure.has_failed(setting.node);
    let is_outside_unit = !setting.line.is_in_unit();
    (may_be_old, is_tuning(&setting.line), is_on_partner, is_outside_unit, std::cmp::Reverse(setting.line.cited.line))
}

/// Returns whether a setting only affects the speed of the server.
fn is_tuning(line: &SettingLine<'_>) -> bool {
    match line.kind {
        SettingKind::Directive => SCHEDULING_DIRECTIVES.iter().any(|start| line.name.starts_with(start)),
        _ => matches!(settings().class_of(&line.name), SettingClass::Harmless),
    }
}

/// Returns whether each node has a value of its own for a setting. An address that the host lacks is not its own.
fn is_meant_to_differ(line: &SettingLine<'_>, files: &NodeConfig, of_others: &[SettingLine<'_>]) -> bool {
    if line.name.contains("addr") && !line.is_in_unit() {
        let host = host_of(&line.value);
        let is_specific = looks_like_ip_address(host) && !is_wildcard(host) && !is_loopback(host);
        let is_foreign =
            files.host.addresses.as_ref().is_some_and(|list| list.items.iter().all(|own| own.value.address != host));
        return !(is_specific && is_foreign);
    }
    let is_specific = match line.kind {
        SettingKind::ProviderOption => SPECIFIC_OPTIONS.iter().any(|part| line.name.contains(part)),
        SettingKind::Option | SettingKind::Argument => {
            matches!(settings().class_of(&line.name), SettingClass::Specific)
        }
        SettingKind::Directive => false,
    };
    let is_set_on_peers = of_others.iter().any(|other| other.name == line.name);
    IDENTITY_OPTIONS.iter().any(|start| line.name.starts_with(start))
        || (is_specific && is_set_on_peers && !line.name.starts_with("wsrep_sst_"))
}

/// Returns the step that checks the first of `settings`. One with which a failed node has started well is not worth a step.
pub(super) fn to_check(failure: &Failure<'_>, settings: &[OwnSetting<'_>]) -> Option<RemedyStep> {
    let is_worth_it = |own: &&OwnSetting<'_>| {
        let is_tuning = is_tuning(&own.line);
        match own.is_new {
            Some(false) => !failure.has_failed(own.node) && !is_tuning,
            Some(true) => failure.has_failed(own.node) || !is_tuning,
            None => !is_tuning,
        }
    };
    let OwnSetting { node, line, .. } = settings.iter().find(is_worth_it)?;
    let text = format!("Check whether {} is intended. It is only a lead. {}", line.describe(), line.describe_reload());
    Some(inspection(node, &sanitize(text.trim_end()), "ls -l {path}", line.file))
}
