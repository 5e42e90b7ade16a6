//! Derives the verdict from the faults and the states of the nodes.

use galera_rca_document::Verdict;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_log::parse::line_prefix::Level;
use galera_rca_rules::schema::Severity;

use super::effect::ClusterEffects;
use super::selection::Selection;
use crate::situation::Situation;

/// The overall result. Each field is described at that of the same name in [`galera_rca_document::Document`].
#[derive(Clone, Copy)]
pub(crate) struct Judgment {
    pub verdict: Verdict,
    pub worst_severity: Option<Severity>,
    pub recovered: bool,
}

impl Judgment {
    /// Judges all selected faults, whatever their severity. A resolved fault counts as a warning at most. The outage of a
    /// refuted one is a fault of its own; see [`super::unexplained`].
    pub(super) fn new(selection: &Selection<'_>, effects: &ClusterEffects<'_>) -> Self {
        let situation = &selection.situation;
        let (mut worst_open, mut worst_resolved) = (None, None);
        for fault in selection.faults.iter().filter(|fault| !fault.is_refuted()) {
            let worst = if fault.root.is_open() { &mut worst_open } else { &mut worst_resolved };
            *worst = Some(fault.root.severity).max(*worst);
        }

        let worst_severity = worst_open.max(worst_resolved.min(Some(Severity::Warning)));
        let verdict = match worst_severity {
            Some(Severity::Error | Severity::Critical) => Verdict::Failure,
            Some(Severity::Warning) => Verdict::Warning,
            // A cluster with unrecognized errors must not be reported as healthy.
            _ if situation.unexplained.iter().any(|message| message.level == Level::Error) => Verdict::Warning,
            _ if is_proven_healthy(situation, effects) => Verdict::Healthy,
            _ => Verdict::Unknown,
        };

        let is_present = !selection.is_past() && situation.range_end.is_none();
        let lacks_member =
            is_present && situation.now.iter().any(|node| situation.cluster.is_member_out_of_service(node));
        let recovered = verdict == Verdict::Warning && worst_resolved >= Some(Severity::Error) && !lacks_member;
        Self { verdict, worst_severity, recovered }
    }
}

fn is_proven_healthy(situation: &Situation, effects: &ClusterEffects<'_>) -> bool {
    let is_in_range = |node: &&NodeStatus| {
        node.since.zip(effects.read.until).is_none_or(|(since, until)| since.truncated_to_second() <= until)
    };
    let coverage = situation.coverage;
    let is_fully_understood = !coverage.is_incomplete && !coverage.has_unused_evidence && !coverage.is_inconclusive;
    let are_nodes_healthy = situation.now.iter().filter(is_in_range).all(NodeStatus::is_healthy);
    coverage.has_server_data && is_fully_understood && (effects.is_preflight || are_nodes_healthy)
}
