//! Collects the evidence of this host for `galera-rca verify`, and analyzes it together with the inputs.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use galera_rca_document::node_status::StateRemark;
use galera_rca_host::probe::examine::ProbeContext;
use galera_rca_host::probe::local_node::{LocalNode, host_name};
use galera_rca_input::is_stream;
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_session::SessionProblem;
use galera_rca_text::node_id::NodeId;

use super::{VerifyArgs, archive_path};
use crate::collect::CollectArgs;
use crate::logs::{Analysis, AnalysisArgs, InputArgs};
use crate::output::create_directory;

/// The collection that adds the present state of a node to its saved log.
pub(super) struct LocalCollection<'a> {
    node: &'a LocalNode,
    /// The name of the node in the archive.
    pub name: String,
    pub archive: PathBuf,
}

impl<'a> LocalCollection<'a> {
    /// Plans the collection of the only node on this host. `first` is the analysis of the inputs alone.
    ///
    /// Returns `None` if the report ends at an earlier time, if the node is alone after a bootstrap, if the option files are missing or other users can change
    /// them, or if a pipe has the logs of other nodes, because those cannot be read again.
    pub(super) fn plan(options: &VerifyArgs, first: &Analysis, context: &'a ProbeContext) -> Option<Self> {
        let [node] = &context.local_nodes[..] else { return None };
        let would_lose_logs = options.analysis.logs.has_stream() && first.scanned.logs.len() > 1;
        // Its status would look healthy, although the other members may be a second cluster.
        let is_alone = first.document.now.iter().any(|status| status.remark == Some(StateRemark::AloneAfterBootstrap));
        if options.analysis.until.is_some() || is_alone || !node.can_be_collected() || would_lose_logs {
            return None;
        }

        // A log that was found on this host may be named after its file.
        let has_own_name = is_safe_host_name(&node.name) && !options.analysis.logs.is_empty();
        let name = if has_own_name { node.name.clone() } else { host_name() };
        Some(Self { node, name, archive: archive_path().ok()? })
    }

    /// Writes the archive, and analyzes it with the inputs that can be read again. `first` is their analysis without it.
    pub(super) fn analyze(&self, options: &VerifyArgs, first: &Analysis, context: &ProbeContext) -> Result<Analysis> {
        self.archive.parent().map(create_directory).transpose()?;
        let collect = CollectArgs::for_this_host(self.node.named_option_file().map(Path::to_owned), options.timeout)?;
        // The plan of a local run lists each of its probes, so the collection must add none.
        CollectArgs { no_port_probes: true, ..collect }
            .archive_this_host(&self.name, &context.client, &self.archive)
            .context("cannot collect from this host")?;

        let mut logs: InputArgs = options.analysis.logs.clone();
        logs.inputs.retain(|path| !is_stream(path) && *path != self.archive);
        logs.nodes.retain(|(_, path)| !is_stream(path));
        logs.inputs.push(self.archive.clone());
        let mut present = AnalysisArgs { logs, ..options.analysis.clone() }.analyze()?;
        present.scanned.problems.extend(self.note_change_of_state(first, &present));
        Ok(present)
    }

    /// Returns a note if the node has entered or left service since the end of the logs in `first`.
    fn note_change_of_state(&self, first: &Analysis, present: &Analysis) -> Option<SessionProblem> {
        let node = NodeId::new(&self.node.name);
        let is_serving = |analysis: &Analysis| {
            let status = analysis.document.now.iter().find(|status| status.node == node)?;
            Some(status.displayed_state().is_available())
        };

        let text = format!("The logs are older than the present state of {node}, which was collected from this host.");
        (is_serving(first)? != is_serving(present)?)
            .then(|| SessionProblem::note(&self.archive.display().to_string(), text))
    }
}
