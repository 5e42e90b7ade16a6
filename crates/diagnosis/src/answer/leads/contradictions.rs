//! Finds the facts about a node that contradict each other.

use std::path::Path;

use galera_rca_document::RemedyStep;
use galera_rca_document::lead::{Lead, LeadKind};
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::thresholds::CLOCK_SKEW;
use galera_rca_plan::NodeRole;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::joining::has_lost_its_data;
use galera_rca_rules::schema::{CaptureType, RemedyKind, Risk};
use galera_rca_text::fill::bind;

use super::{Failure, new_lead};
use crate::write::history::log_position;

/// Returns the leads, and the read-only checks that they call for.
pub(super) fn find(failure: &Failure<'_>) -> (Vec<Lead>, Vec<RemedyStep>) {
    let (mut leads, mut checks) = (Vec::new(), Vec::new());
    for node in failure.participants() {
        let files = failure.configuration(node);
        if let Some(lead) = log_that_has_stopped(failure.model, node) {
            leads.push(lead);
            let directory = files.and_then(|files| Path::new(files.server.value("log_error")?).parent()?.to_str());
            let directory = directory.filter(|directory| directory.starts_with('/')).unwrap_or("/var/log");
            let text = "Check whether the file system of the error log is full, read-only or frozen.";
            checks.push(inspection(node, text, "df -h {path}", directory));
        }
        if let Some(listing) =
            files.filter(|files| has_lost_its_data(files, node)).and_then(|files| files.host.data_entries.as_ref())
        {
            let statement =
                format!("The data directory of {} is empty, although its log shows it with data.", node.name);
            let source = (listing.line.file.as_str(), listing.line.line, listing.line.text.as_str());
            leads.push(new_lead(LeadKind::Contradiction, node.id(), &statement, Some(source)));
        }
    }
    (leads, checks)
}

/// Returns a check of the mount for each node whose data directory has lost its data, unless its mounts are known. A start
/// would otherwise copy the whole database onto the file system below the mount point.
pub(super) fn mount_checks(model: &ClusterModel<'_>, configurations: &[NodeConfig]) -> Vec<RemedyStep> {
    let mut checks = Vec::new();
    for node in model.nodes() {
        let Some(files) = configurations.iter().find(|files| files.name == node.name) else { continue };
        if has_lost_its_data(files, node) && files.host.fstab_entries.is_none() {
            let text = "The data directory is empty, so check that any volume for it is mounted.";
            checks.push(inspection(node, text, "findmnt -s -T {path}", files.datadir()));
        }
    }
    checks
}

/// Reports a running member whose log lacks a view that a peer has logged with that member in it.
fn log_that_has_stopped(model: &ClusterModel<'_>, node: &NodeHistory<'_>) -> Option<Lead> {
    let log = model.log_of(node).filter(|_| node.live.status().is_some() && node.live.collection.is_some())?;
    let (end, collected) = (log.end_time()?, log.cluster_time(model.coverage()[node.log?.index()].until));
    let (peer, record) = model.logs().iter().find_map(|peer| {
        let (record, _) = peer.membership.views().find(|(record, view)| {
            let is_member = view.members.iter().any(|id| log.identity.is_own_id(id));
            let at = peer.cluster_time(record.position.time);
            let is_before_collection = at.is_some_and(|at| Some(at + CLOCK_SKEW) < collected);
            is_member && is_before_collection && at > Some(end + CLOCK_SKEW)
        })?;
        Some((peer, record))
    })?;
    let place = log_position(peer, record.position);
    let statement = format!(
        "The server on {} is running, but its log has stopped: it lacks a membership change that {} has logged.",
        node.name,
        peer.name()
    );
    Some(new_lead(LeadKind::Contradiction, node.id(), &statement, Some((&place.input, place.line, "a later view"))))
}

/// Returns a read-only step on `node`, whose `command` has the placeholder `{path}`.
pub(super) fn inspection(node: &NodeHistory<'_>, text: &str, command: &str, path: &str) -> RemedyStep {
    let run = vec![command.to_owned()];
    let values = bind(&run, &|_| Some((path.to_owned(), CaptureType::Path)));
    let step = RemedyStep::new(RemedyKind::Investigate, Risk::None, text.to_owned());
    RemedyStep { nodes: vec![node.id()], role: NodeRole::Faulty, run, values, ..step }
}
