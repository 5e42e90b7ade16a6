//! What the inputs show apart from any fault: the files, the states of the nodes, and what is missing.

use galera_rca_document::change::HostChange;
use galera_rca_document::comparison::ComparisonScope;
use galera_rca_document::left_out::LeftOutInput;
use galera_rca_document::node_status::NodeStatus;
use galera_rca_document::startup::StartupForecast;
use galera_rca_document::{
    BenignCount, ClusterInfo, ClusterOutage, InputCoverage, InputSummary, MissingEvidence, OptionFilePatch, RangeEnd,
    TrustTable, UnexplainedSummary,
};

/// The parts of a result that depend on no fault. Most fields are described at those of the same name in
/// [`galera_rca_document::Document`].
#[derive(Default)]
pub(crate) struct Situation {
    /// The number of active rules.
    pub rule_count: usize,
    pub inputs: Vec<InputSummary>,
    pub left_out: Vec<LeftOutInput>,
    pub coverage: InputCoverage,
    pub cluster: ClusterInfo,
    pub now: Vec<NodeStatus>,
    pub range_end: Option<RangeEnd>,
    pub cluster_outage: Option<ClusterOutage>,
    pub changes: Vec<HostChange>,
    pub unexplained: Vec<UnexplainedSummary>,
    pub benign: Vec<BenignCount>,
    pub startup: Vec<StartupForecast>,
    pub tls: Option<TrustTable>,
    pub corrections: Vec<OptionFilePatch>,
    pub comparison: Option<ComparisonScope>,
    /// The missing evidence that matters more than any missing log.
    pub urgent_requests: Vec<MissingEvidence>,
    /// The other missing evidence, apart from logs.
    pub requests: Vec<MissingEvidence>,
}
