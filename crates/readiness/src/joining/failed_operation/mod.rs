//! Joins the first error of a failed start or transfer with the path, the option or the directive that it is about.
//!
//! Invariant: a difference from the peers is never a cause by itself. The error must name it, or the facts about a path
//! must show a fault that gives the logged errno. Every other difference stays a lead.

mod directives;
mod options;
mod path_fault;
mod path_repair;
mod subjects;

use galera_rca_log::block::file_line_number;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_rules::tables::{StartupOutcome, config_check};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
pub use path_fault::has_broken_option_link;
pub use subjects::{DEBIAN_START_SCRIPT, add_error_subjects, add_start_subjects, add_unit_subjects, failed_calls_in};

use super::member::{Member, possible_donors};
use super::{boot, resources};
use crate::setting_line::{SettingLine, has_options_changed_since, is_modified_since_good_start};
use crate::{CheckFinding, CitedFileLine, NodeConfig};

/// A node with what the service on it can see, and with the settings of its peers.
struct Service<'a> {
    member: &'a Member<'a>,
    model: &'a ClusterModel<'a>,
    /// The user that the server runs as.
    user: &'a str,
    settings: Vec<SettingLine<'a>>,
    /// The other members that are in service, or all of them if none is, with their settings.
    peers: Vec<(&'a Member<'a>, Vec<SettingLine<'a>>)>,
}

/// Adds the obstacle that each of the `operations` has met, and those of the option files that a stopped or standalone
/// server cannot read. An obstacle that the other `findings` have shown already takes precedence, and explains the error if
/// it has the same line or path. Then adds the resources that the next start could not open.
pub fn add_causes_of_errors(
    findings: &mut Vec<CheckFinding>,
    nodes: &[NodeConfig],
    operations: &[FailedOperation<'_>],
    model: &ClusterModel<'_>,
) {
    let members = Member::all(nodes, &[], model);
    for member in &members {
        let service = Service::new(member, &members, model);
        if let Some(finding) = path_fault::check_option_files(&service).filter(|_| !member.is_serving) {
            findings.retain(|other| !finding.supersedes(other));
            findings.push(finding);
        }

        let Some(operation) = operations.iter().find(|operation| operation.node == member.name()) else { continue };
        let Some(mut finding) = service.explain(operation) else { continue };
        finding.first_error = operation.began.map(|began| (cite_first_error(operation), began));
        finding.keeps_out.extend(operation.joiner.map(NodeId::new));
        finding.startup = operation.joiner.map(|_| StartupOutcome::MayNotJoin);

        let is_in_transfer =
            !finding.keeps_out.is_empty() || member.history.is_some_and(|node| model.has_requested_transfer(node));
        let id = member.config.id();
        let is_better = |other: &CheckFinding| {
            let is_on_node = other.node.contains(&id) || other.keeps_out.contains(&id);
            let is_obstacle = other.is_error() && other.condition().is_some() && !finding.supersedes(other);
            is_on_node && is_obstacle && (is_in_transfer || other.prevents_galera_start())
        };
        let Some(better) = findings.iter_mut().find(|other| is_better(other)) else {
            findings.retain(|other| !finding.supersedes(other));
            findings.push(finding);
            continue;
        };
        let has_same_line = better.evidence.iter().any(|line| finding.evidence.contains(line));
        if has_same_line
            || finding.value("path").is_some_and(|(path, _)| better.value("path").is_some_and(|own| own.0 == path))
        {
            better.first_error = finding.first_error;
        }
    }
    for member in &members {
        add_unusable_resources(findings, &Service::new(member, &members, model));
    }
}

/// Adds the faults of the resources of a start. One with an obstacle of the same category on the node is left out, because
/// that obstacle usually is the same fault.
fn add_unusable_resources(findings: &mut Vec<CheckFinding>, service: &Service<'_>) {
    let group = |finding: &CheckFinding| match config_check(finding.check_id)?.category.as_str() {
        _ if finding.condition() == Some("paths-usable") => Some("storage"),
        _ if matches!(finding.condition(), Some("cluster-address" | "distinct-ports")) => Some("connectivity"),
        "permissions" => Some("storage"),
        category => Some(category),
    };
    let known = findings.iter().filter(|other| other.is_error() && other.node.contains(&service.config().id()));
    let known = Vec::from_iter(known.filter_map(group));

    for finding in path_fault::check_paths_of_start(service).into_iter().chain(resources::findings(service.member)) {
        if group(&finding).is_none_or(|own| !known.contains(&own)) {
            findings.push(CheckFinding { awaits_start: true, ..finding });
        }
    }
}

/// Returns the user that the unit or else the option files give to the server.
pub(super) fn service_user(node: &NodeConfig) -> &str {
    let of_unit = node.host.unit_property("User").map(|property| property.value.value.as_str());
    of_unit.filter(|user| *user != "root").or(node.server.value("user")).unwrap_or("mysql")
}

fn cite_first_error(operation: &FailedOperation<'_>) -> CitedFileLine {
    let line = &operation.first_error().line;
    let input = operation.log.files.get(line.position.file).map(|file| file.path.clone()).unwrap_or_default();
    let text = String::from_utf8_lossy(&line.text).into_owned();
    CitedFileLine { input, line: file_line_number(line.position.line), text }
}

impl<'a> Service<'a> {
    fn new(member: &'a Member<'a>, members: &'a [Member<'a>], model: &'a ClusterModel<'a>) -> Self {
        let peers = possible_donors(member, members).into_iter();
        let peers = peers.map(|peer| (peer, SettingLine::all(peer.config))).collect();
        Self { member, model, user: service_user(member.config), settings: SettingLine::all(member.config), peers }
    }

    /// Returns the finding for what the first error of an operation is about. The settings of a donor have let it start.
    fn explain(&self, operation: &FailedOperation<'_>) -> Option<CheckFinding> {
        if operation.joiner.is_some() {
            return path_fault::check_failed_call(self, operation);
        }
        let is_port_taken = operation.failed_call().errno.is_some_and(|errno| errno.matches_any("EADDRINUSE"));
        boot::check_socket_unit(self.config())
            .filter(|_| is_port_taken)
            .or_else(|| directives::check(self, operation))
            .or_else(|| path_fault::check_failed_call(self, operation))
            .or_else(|| path_fault::check_late_mount(self, operation))
            .or_else(|| path_fault::check_resolver(self, operation))
            .or_else(|| options::check(self, operation))
    }

    fn config(&self) -> &'a NodeConfig {
        self.member.config
    }

    /// Returns whether the server is run by its unit as the facts show it.
    fn uses_unit(&self) -> bool {
        let supervision = self.member.history.and_then(|node| node.live.supervision);
        let is_outdated =
            self.config().host.unit_property("NeedDaemonReload").is_some_and(|own| own.value.value == "yes");
        !is_outdated && supervision.is_none_or(|supervision| supervision.pacemaker.is_none())
    }

    /// Returns whether an option file is known to have been changed, added or removed since the first error of `operation`.
    fn has_options_newer_than(&self, operation: &FailedOperation<'_>) -> bool {
        let failed = self.member.history.zip(operation.first_error().line.position.time);
        failed.is_some_and(|(node, time)| has_options_changed_since(time, self.config(), node))
    }

    /// Returns whether the value of a setting may be what has gone wrong: no peer has it, and the node is not known to
    /// have started well with it. Without a peer in service, it must be known to be new.
    fn is_suspect(&self, setting: &SettingLine<'_>) -> bool {
        let is_new = |node| is_modified_since_good_start(setting.file, self.config(), node, self.model);
        match self.member.history.and_then(is_new) {
            Some(false) => false,
            is_new => {
                !self.is_shared(setting)
                    && (is_new.is_some() || self.comparable_peers(setting).any(|peer| peer.is_serving))
            }
        }
    }

    /// Iterates over the peers whose settings of the same kind as `setting` are known.
    fn comparable_peers(&self, setting: &SettingLine<'_>) -> impl Iterator<Item = &Member<'a>> {
        let peers = self.peers.iter().map(|(peer, _)| *peer);
        peers.filter(|peer| !setting.is_in_unit() || peer.config.host.unit_directives.is_some())
    }

    fn is_shared(&self, setting: &SettingLine<'_>) -> bool {
        self.peers.iter().flat_map(|(_, settings)| settings).any(|other| setting.is_same(other))
    }

    /// Adds a setting to a finding, with a sentence on whether the peers have it.
    fn with_setting(&self, finding: CheckFinding, setting: &SettingLine<'_>) -> CheckFinding {
        let peers = Vec::from_iter(self.comparable_peers(setting).map(Member::name));
        let names = format_name_list(&peers);
        let comparison = match peers.len() {
            0 => String::new(),
            _ if self.is_shared(setting) => "Another member has the same setting.".to_owned(),
            1 => format!("{names} does not have this setting."),
            _ => format!("{names} do not have this setting."),
        };
        let reload = setting.describe_reload();

        let finding = finding.with_text("name", &setting.name).with_text("setting", setting.describe());
        finding.with_text("comparison", comparison).with_text("reload", reload).with_line(setting.cited)
    }
}
