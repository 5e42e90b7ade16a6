//! Reports servers whose release is withdrawn or no longer maintained.

use std::collections::BTreeMap;

use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_node::status::StatusSnapshot;
use galera_rca_rules::tables::maintenance::ProductRelease;

use super::node_files::NodeFiles;
use super::{CheckFinding, NodeConfig};

/// Returns the findings for each node. A snapshot takes precedence over a log, and that over the series for which the
/// option files are checked.
pub(super) fn findings(
    files: &NodeFiles,
    nodes: &[NodeConfig],
    logs: &[Log],
    snapshots: &[StatusSnapshot],
) -> Vec<CheckFinding> {
    let is_local = files.configurations.iter().all(|configuration| configuration.is_local);
    let series = files.options.server_series.or(files.options.installed_series.filter(|_| is_local));
    let series = series.map(|series| series.to_string());
    let mut versions = BTreeMap::new();
    versions.extend(nodes.iter().filter_map(|node| Some((node.name.as_str(), series.as_deref()?))));
    versions.extend(logs.iter().filter_map(|log| Some((log.name(), log.facts.get(LogFact::ServerVersion)?))));
    versions.extend(snapshots.iter().filter_map(|snapshot| Some((snapshot.node.as_str(), snapshot.text("version")?))));
    let mut findings = Vec::new();
    for (node, version) in versions {
        let Some(release) = ProductRelease::of_server(version) else { continue };
        if release.is_withdrawn() {
            findings.push(CheckFinding::new("release-withdrawn", node).with_text("release", release));
        }
        if let Some(end) = release.unmaintained_since(files.options.now.map(|now| now.date_naive())) {
            let finding = CheckFinding::new("release-unmaintained", node);
            findings.push(finding.with_text("series", release.version.series()).with_text("date", end));
        }
    }
    findings
}
