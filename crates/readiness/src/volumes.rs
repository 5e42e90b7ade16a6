//! Finds the file systems of a server that have no free inodes or no free space, or are too small for an SST.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::activity::Activity;
use galera_rca_node::activity::host::HostMetricValue;
use galera_rca_rules::schema::CaptureType;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_bytes;

use super::repair::Change;
use super::{CheckFinding, NodeConfig};

/// The space to ask for on a joiner, as a multiple of the data. The gcache and the writes during the SST need the rest.
const JOINER_SPACE_FACTOR: f64 = 1.5;

/// Returns a finding for each such file system that holds `/tmp`, the data directory or `tmpdir`. Others are ignored,
/// because mounted images are always full. A lack of space is reported only for the data directory of a server that is not
/// running, because a running server logs it. `activities` are keyed by node name.
pub fn findings(
    activities: &BTreeMap<String, Activity>,
    nodes: &[NodeConfig],
    model: &ClusterModel<'_>,
) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for (node, activity) in activities {
        let configured = |name| nodes.iter().find(|config| config.name == *node)?.server.value(name);
        let datadir = configured("datadir").unwrap_or("/var/lib/mysql");
        let is_down = model.nodes().any(|known| known.name == node && known.live.is_not_running());
        if let Some(finding) = check_capacity(node, activity, model) {
            findings.push(finding);
            continue;
        }
        let paths = ["/tmp", datadir, configured("tmpdir").unwrap_or("/tmp")];
        let volume = model.nodes().find(|known| known.name == node).and_then(|known| known.storage()?.volume.as_ref());
        let holds_data = |mount: &str| match volume {
            Some(volume) => volume.mount_point == mount,
            // The root file system is a prefix of every path, and may be listed only for /tmp.
            None => mount != "/" && Path::new(datadir).starts_with(mount),
        };
        // `df` prints a file system once for each path in it.
        let mut by_mount = BTreeMap::new();
        for metric in &activity.host_metrics {
            let (check_id, mount) = match &metric.value {
                HostMetricValue::InodesFull(mount) if paths.iter().any(|path| Path::new(path).starts_with(mount)) => {
                    ("disk-out-of-inodes", mount)
                }
                HostMetricValue::DiskFull(mount) if is_down && holds_data(mount) => ("data-volume-full", mount),
                _ => continue,
            };
            by_mount.insert(mount, (check_id, metric));
        }
        for (mount, (check_id, metric)) in by_mount {
            let mut finding = CheckFinding::new(check_id, node).with_value("path", mount, CaptureType::Path);
            let lacks_space = matches!(metric.value, HostMetricValue::DiskFull(_));
            finding.change = lacks_space.then(|| Change::FreeSpace { path: sanitize(mount) });
            findings.push(finding.with_evidence(&metric.position.input, metric.position.line, &metric.text));
        }
    }
    findings
}

/// Returns a finding if the node needs an SST, and the data of its donor is larger than its file system.
fn check_capacity(name: &str, activity: &Activity, model: &ClusterModel<'_>) -> Option<CheckFinding> {
    let node = model.nodes().find(|node| node.name == name)?;
    let sizes = model.transfer_sizes(node)?;
    let (capacity, total) = (sizes.insufficient_capacity? as f64, sizes.total? as f64);
    let mount = &node.storage()?.volume.as_ref()?.mount_point;
    let mut finding = CheckFinding::new("data-volume-too-small", name)
        .with_value("path", mount, CaptureType::Path)
        .with_text("capacity", format_bytes(capacity))
        .with_text("size", format_bytes(total))
        .with_text("needed", format_bytes(total * JOINER_SPACE_FACTOR));
    finding.prevents_start = true;
    let is_full = |value: &HostMetricValue| matches!(value, HostMetricValue::DiskFull(full) if full == mount);
    if let Some(metric) = activity.host_metrics.iter().find(|metric| is_full(&metric.value)) {
        finding = finding.with_evidence(&metric.position.input, metric.position.line, &metric.text);
    }
    Some(finding)
}
