//! Concludes a comparison that is run on its own, without logs.

use std::collections::BTreeMap;

use galera_rca_document::Document;
use galera_rca_model::platform::container_platforms;
use galera_rca_node::container::Container;
use galera_rca_text::node_id::NodeId;

use crate::check::compare::Comparison;
use crate::diagnose::diagnose_without_model;
use crate::inputs::AnalysisOptions;
use crate::planning::add_plan;

impl Comparison {
    /// Returns the result as a document. Its verdict is `unknown` if nothing differs but something was not compared.
    pub fn document(&self) -> Document {
        self.document_with(&AnalysisOptions::default(), &BTreeMap::new())
    }

    /// Returns the result like [`Self::document`], without the rules that `options` ignore. `containers` has the
    /// container or pod of each node that runs in one.
    pub fn document_with(&self, options: &AnalysisOptions, containers: &BTreeMap<NodeId, Container>) -> Document {
        let described = Vec::from_iter(containers.iter().map(|(node, container)| (node.name(), container)));
        let platforms = container_platforms(&[], &described, false);

        let (document, state) = self.describe(&platforms);
        let (mut document, open) = diagnose_without_model(document, self.to_findings(&platforms), options);
        add_plan(&mut document, open, &state);
        document
    }
}
