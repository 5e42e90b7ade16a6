//! The result of an analysis, with the notes and the exit status that follow from it.

use crate::terminal;
use anyhow::{Result, bail, ensure};
use galera_rca_document::Document;
use galera_rca_session::ScannedInputs;
use galera_rca_text::printable::sanitize;
use std::collections::BTreeMap;

/// The scanned inputs of one cluster, and the report built from them.
pub struct Analysis {
    pub document: Document,
    pub scanned: ScannedInputs,
}

impl Analysis {
    /// Fails if `--incident` names an incident that the logs do not have.
    pub(crate) fn ensure_incident_exists(&self) -> Result<()> {
        let Some(number) = self.scanned.options.incident.filter(|_| self.document.selected_incident.is_none()) else {
            return Ok(());
        };
        match self.document.incidents.len() {
            0 => bail!("--incident {number}: the logs show no incident"),
            last => bail!(
                "--incident {number}: the last incident is number {last}; run galera-rca incidents to list all \
                 incidents"
            ),
        }
    }

    /// Fails if a plan could not tell its nodes apart: if several clusters have the same node names, or if two state files
    /// belong to the same node. One of those is probably that of another node.
    pub(crate) fn ensure_nodes_are_distinct(&self) -> Result<()> {
        let mut file_by_cluster = BTreeMap::new();
        for log in &self.scanned.logs {
            file_by_cluster.extend(log.known_cluster.zip(log.files.first().map(|file| sanitize(&file.path))));
        }
        ensure!(
            file_by_cluster.len() < 2,
            "a plan is for one cluster, but these logs are from different ones: {}; pass the evidence of one cluster",
            Vec::from_iter(file_by_cluster.into_values()).join(", ")
        );

        let Some(node) = self.scanned.node_with_several_state_files() else { return Ok(()) };
        bail!("found two state files for node {}; assign each file to its node with --node NAME=FILE", sanitize(node))
    }

    /// Warns if no line falls within the time window, or if diagnoses were ignored.
    pub(super) fn print_notes(&self) {
        if self.scanned.is_outside_window {
            terminal::print_message("the logs have no lines in the time range selected by --since and --until");
        }
        match self.document.ignored {
            0 => {}
            1 => terminal::print_message("ignored 1 diagnosis because of --ignore"),
            count => terminal::print_message(&format!("ignored {count} diagnoses because of --ignore")),
        }
    }

    /// Returns the exit status for a command that decides for itself whether something was `found`.
    pub fn exit_status(&self, found: bool) -> u8 {
        terminal::exit_status(self.document.coverage.outcome(found))
    }
}
