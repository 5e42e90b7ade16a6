//! Stage 7: examines the evidence other than logs. [`NodeChecks`] produces all findings of this stage.
//!
//! It runs the checks of `galera_rca_readiness` on the files of each node, and finds problems in status snapshots,
//! containers and planned upgrades. [`stall`] finds what blocks commits, and [`compare`] finds what differs between the
//! catalogs. All of them take parsed inputs, and perform no IO.

pub mod candidate;
pub mod compare;
mod container;
mod divergence;
pub(crate) mod durability;
mod evidence;
pub mod gaps;
mod inconsistency;
mod layout;
pub mod live;
pub mod node_files;
mod operator;
mod pacemaker;
mod release;
pub mod setting_differences;
pub(crate) mod settings;
pub mod stall;
mod startup;
pub(crate) mod status;
mod text;
pub mod upgrade;

use std::collections::BTreeMap;

use compare::Comparison;
pub use evidence::NodeEvidence;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::failed_operation::FailedOperation;
use galera_rca_readiness::Readiness;
pub(crate) use galera_rca_readiness::{CheckFinding, NodeConfig};
use galera_rca_rules::command::platform::Platform;
use galera_rca_text::node_id::NodeId;
use node_files::FileReport;
use stall::StallAnalysis;
pub(crate) use text::to_finding;

use crate::finding::Finding;

/// The checks of all nodes. It owns the data that their findings borrow.
pub(crate) struct NodeChecks<'a> {
    nodes: &'a NodeEvidence<'a>,
    /// The platform of each node, if any node is a container or pod.
    platforms: BTreeMap<NodeId, Platform>,
    pub stalls: StallAnalysis<'a>,
    comparison: Comparison,
}

/// The findings of all sources, and what the files show about the next start of each node.
pub(crate) struct CheckedFindings<'a> {
    /// Those of the logs come first.
    pub findings: Vec<Finding<'a>>,
    pub readiness: Readiness,
    pub files: FileReport,
}

impl<'a> NodeChecks<'a> {
    /// Evaluates the stall rules, and compares the catalogs. `keep` is the node whose data the user has chosen.
    pub(crate) fn new(nodes: &'a NodeEvidence<'a>, model: &ClusterModel<'_>, keep: Option<&NodeId>) -> Self {
        let platforms = nodes.files.container_platforms(model.logs(), &nodes.statuses.snapshots);
        let stalls = StallAnalysis::new(nodes.files, &nodes.samples, platforms.clone());

        let data_nodes = model.nodes().filter(|node| !node.is_arbitrator).count();
        let comparison = Comparison::of_members(nodes.files, keep, data_nodes);
        Self { nodes, platforms, stalls, comparison }
    }

    /// Traces the inconsistencies among the `findings` of the logs to their origin, and adds the findings of all checks.
    /// The first errors of the failed `operations` are joined with the files.
    pub(crate) fn add_findings(
        &'a self,
        mut findings: Vec<Finding<'a>>,
        operations: &[FailedOperation<'_>],
        model: &ClusterModel<'_>,
    ) -> CheckedFindings<'a> {
        let nodes = self.nodes;
        let catalogs = nodes.files.catalogs.iter().map(|(name, catalog)| (name.as_str(), &**catalog));
        let settings = setting_differences::of_nodes(&nodes.configurations, catalogs);
        let mut differences = nodes.differences.clone();

        let sources = inconsistency::Sources { model, nodes: &settings, platforms: self.platforms.clone() };
        inconsistency::trace(&mut findings, &mut differences, &sources);

        let checked = nodes.files.check(nodes, &differences, operations, model);
        findings.extend(checked.findings);
        findings.extend(self.stalls.findings());
        findings.extend(self.comparison.to_findings(&self.platforms));
        CheckedFindings { findings, ..checked }
    }
}
