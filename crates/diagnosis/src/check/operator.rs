//! Checks what the resource of an operator says: whether the operator will recover the cluster, and from which pod.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_node::container::DescriptionLine;
use galera_rca_node::container::resource::{ReportedPosition, ResourceStatus};
use galera_rca_node::state_file::NIL_STATE_UUID;
use galera_rca_text::node_id::NodeId;

use super::CheckFinding;

/// A node, and what the resource of its operator says about its pod.
type OwnedPod<'a> = (&'a str, &'a ResourceStatus);

/// Returns the findings about the settings and the recovery status of the operator's resource.
pub(super) fn findings(model: &ClusterModel<'_>) -> Vec<CheckFinding> {
    let mut pods: Vec<OwnedPod<'_>> = Vec::new();
    for node in model.nodes() {
        let operator = node.live.container.and_then(|container| container.pod()?.operator.as_ref());
        pods.extend(operator.map(|operator| (node.name, &operator.status)));
    }

    let mut findings = Vec::from_iter(recovery(&pods));
    if let Some(line) = pods.iter().find_map(|(_, status)| status.suspension.as_ref()) {
        let node = pods.iter().map(|(name, _)| NodeId::new(name)).collect();
        findings.push(CheckFinding { node, ..citing(CheckFinding::for_nodes("operator-suspended", &[]), line) });
    }
    for (name, status) in &pods {
        let forced = status.forced_bootstrap.iter();
        findings.extend(forced.map(|line| citing(CheckFinding::new("operator-bootstrap-forced", name), line)));
    }
    findings
}

/// Reports a recovery that is in progress, or that has chosen a pod whose data another pod is ahead of.
fn recovery(pods: &[OwnedPod<'_>]) -> Option<CheckFinding> {
    let positions = Vec::from_iter(pods.iter().filter_map(|(name, status)| Some((*name, status.position.as_ref()?))));
    let chosen =
        pods.iter().find_map(|(name, status)| Some((*name, status.choice.as_ref()?, status.position.as_ref()?)));

    let Some((name, choice, own)) = chosen else {
        let mut finding = CheckFinding::for_nodes("operator-recovery-in-progress", &[]);
        finding.node = positions.iter().map(|(name, _)| NodeId::new(name)).collect();
        for (_, position) in &positions {
            finding = citing(finding, &position.line);
        }
        return (!positions.is_empty()).then_some(CheckFinding { prevents_start: true, ..finding });
    };

    let ahead = positions.iter().filter(|(_, other)| is_ahead(other, own));
    let (ahead_name, ahead) = ahead.max_by_key(|(_, position)| position.seqno)?;
    let finding = citing(citing(CheckFinding::new("operator-chose-stale-pod", name), choice), &ahead.line);
    Some(finding.with_text("ahead", ahead_name))
}

/// Returns whether `position` has transactions that `other` lacks.
fn is_ahead(position: &ReportedPosition, other: &ReportedPosition) -> bool {
    let has_data = position.uuid != NIL_STATE_UUID;
    has_data
        && (other.uuid == NIL_STATE_UUID || (other.uuid == position.uuid && (0..position.seqno).contains(&other.seqno)))
}

fn citing(finding: CheckFinding, line: &DescriptionLine) -> CheckFinding {
    finding.with_evidence(&line.input, line.line, &line.text)
}
