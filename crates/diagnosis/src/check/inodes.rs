//! Finds the file systems of a server that have no free inodes, in the output of `df -i`.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_node::activity::Activity;
use galera_rca_node::activity::host::HostMetricValue;
use galera_rca_rules::schema::CaptureType;

use super::{CheckFinding, NodeConfig};

/// Returns a finding for each such file system that holds `/tmp`, the data directory or `tmpdir`. Others are ignored,
/// because mounted images are always full. `activities` are keyed by node name.
pub(crate) fn findings(activities: &BTreeMap<String, Activity>, nodes: &[NodeConfig]) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for (node, activity) in activities {
        let configured = |name| nodes.iter().find(|config| config.name == *node)?.server.value(name);
        let paths = ["/tmp", configured("datadir").unwrap_or("/var/lib/mysql"), configured("tmpdir").unwrap_or("/tmp")];
        // `df` prints a file system once for each path in it.
        let mut by_mount = BTreeMap::new();
        for metric in &activity.host_metrics {
            if let HostMetricValue::InodesFull(mount) = &metric.value
                && paths.iter().any(|path| Path::new(path).starts_with(mount))
            {
                by_mount.insert(mount, metric);
            }
        }
        for (mount, metric) in by_mount {
            let finding = CheckFinding::new("disk-out-of-inodes", node).with_value("path", mount, CaptureType::Path);
            findings.push(finding.with_evidence(&metric.position.input, metric.position.line, &metric.text));
        }
    }
    findings
}
