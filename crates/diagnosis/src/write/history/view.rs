//! Describes the views and quorum losses of the cluster model for the document.

use galera_rca_document::history::{NodeLogPosition, QuorumLoss, QuorumMember, View};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::quorum::{self, Fate, Member};
use galera_rca_model::cluster::views::ClusterView;

use super::common::{confirmations, log_position, node_name, sanitize_all};
use crate::write::quorum::sentences;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

/// Number of most recent views that are reported.
const MAX_VIEWS: usize = 500;

/// Returns the most recent primary and non-primary views, sorted by time and then by sequence number.
pub(crate) fn collect_views(model: &ClusterModel<'_>) -> Vec<View> {
    let describe = |view: &ClusterView<'_>| View {
        id: sanitize(&format!("{},{}", view.id, view.sequence)),
        primary: view.is_primary,
        members: sanitize_all(&view.members),
        joined: sanitize_all(&view.joined),
        left: sanitize_all(&view.left),
        partitioned: sanitize_all(&view.partitioned),
        at: view.at.map(ReportTimestamp::from),
        confirmed_by: confirmations(model.logs(), &view.confirmed_by),
    };
    let views = model.views();
    views[views.len().saturating_sub(MAX_VIEWS)..].iter().map(describe).collect()
}

/// Returns the quorum losses in time order.
pub(crate) fn quorum_losses(model: &ClusterModel<'_>) -> Vec<QuorumLoss> {
    model.quorum_losses().iter().map(|loss| describe_quorum_loss(model, loss)).collect()
}

fn describe_quorum_loss(model: &ClusterModel<'_>, loss: &quorum::QuorumLoss<'_>) -> QuorumLoss {
    let mut nodes = Vec::new();
    for observation in &loss.observations {
        let log = &model.logs()[observation.moment.log];
        nodes.push(NodeLogPosition { node: node_name(log), place: log_position(log, observation.moment.position) });
    }
    nodes.sort_by(|left, right| left.node.cmp(&right.node));
    let describe = |member: &Member<'_>| QuorumMember {
        node: sanitize(member.voter.name),
        weight: member.voter.known_weight,
        segment: member.voter.segment,
        arbitrator: member.voter.is_arbitrator,
        fate: <&str>::from(member.fate).to_owned(),
        component: if let Fate::NonPrimary(index) = member.fate { Some(index) } else { None },
    };
    QuorumLoss {
        at: loss.at.map(ReportTimestamp::from),
        nodes,
        of: loss.members.len(),
        remained: loss.members_with(Fate::NonPrimary(0)).count(),
        lost: loss.lost_members().map(|member| NodeId::new(member.voter.name)).collect(),
        kind: <&str>::from(&loss.kind).to_owned(),
        weight: loss.weight_of(Fate::NonPrimary(0)),
        total_weight: loss.total_weight,
        members: loss.members.iter().map(describe).collect(),
        reason: sentences::quorum_loss(loss),
    }
}
