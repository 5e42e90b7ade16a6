//! Concludes a comparison that is run on its own, without logs.

use std::collections::BTreeMap;

use galera_rca_document::Document;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::platform::container_platforms;
use galera_rca_node::container::Container;
use galera_rca_readiness::Readiness;
use galera_rca_text::node_id::NodeId;

use super::conclude_without_logs;
use crate::check::compare::Comparison;
use crate::diagnose::effect::ClusterEffects;
use crate::inputs::{AnalysisOptions, ReadSummary};

impl Comparison {
    /// Returns the result as a document. Its verdict is `unknown` if nothing differs but something was not compared.
    pub fn document(&self) -> Document {
        self.document_with(&AnalysisOptions::default(), &BTreeMap::new())
    }

    /// Returns the result like [`Self::document`], without the rules that `options` ignore. `containers` has the
    /// container or pod of each node that runs in one.
    pub fn document_with(&self, options: &AnalysisOptions, containers: &BTreeMap<NodeId, Container>) -> Document {
        let described = Vec::from_iter(containers.iter().map(|(node, container)| (node.name(), container)));
        let platforms = container_platforms(&[], &described, Default::default());
        let (situation, state) = self.describe(&platforms);

        let model = ClusterModel::without_logs();
        let incidents = model.incidents();
        let effects = ClusterEffects::new(&model, &incidents, ReadSummary::default(), &options.without);
        conclude_without_logs(self.to_findings(&platforms), &Readiness::default(), situation, &effects, options, state)
    }
}
