//! Converts status snapshots and the files of `collect` into live evidence for the cluster model.

use galera_rca_document::MissingEvidence;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::live::{Citation, Collection, LiveFact, LiveObservation, StatusReport, UnitState};
use galera_rca_model::state::{OperationalState, is_receiving_state};
use galera_rca_node::clock::parse_collection_time;
use galera_rca_node::container::{Container, DescriptionLine};
use galera_rca_node::layout::{Grouping, node_dir};
use galera_rca_node::status::StatusSnapshot;
use galera_rca_node::supervision::Supervision;

use super::status::interval::comparison_pair;
use galera_rca_text::printable::sanitize;

/// Returns what the latest snapshot of each node shows. Nodes with only settings, but no status variables, are omitted.
pub(crate) fn status_observations(snapshots: &[StatusSnapshot]) -> Vec<LiveObservation> {
    let mut names = Vec::from_iter(snapshots.iter().map(|snapshot| snapshot.node.as_str()));
    names.sort_unstable();
    names.dedup();

    let mut observations = Vec::new();
    for name in names {
        let of_node = Vec::from_iter(snapshots.iter().filter(|snapshot| snapshot.node == name));
        let (earlier, Some(status)) = comparison_pair(&of_node) else { continue };
        let settings = of_node.iter().copied().rfind(|snapshot| snapshot.has_settings());

        let report = status_report(status, earlier, settings);
        let citation = cite_state(status, report.state);
        observations.push(LiveObservation { node: name.to_owned(), fact: LiveFact::Status(report), citation });
    }
    observations
}

/// Summarizes the latest `status` of a node. `settings` supplies the variables that it lacks.
fn status_report(
    status: &StatusSnapshot,
    earlier: Option<&StatusSnapshot>,
    settings: Option<&StatusSnapshot>,
) -> StatusReport {
    let value = |name: &str| status.text(name).or_else(|| settings?.text(name));
    let seqno = status.seqno("wsrep_last_committed");
    let earlier_seqno = earlier.and_then(|earlier| earlier.seqno("wsrep_last_committed"));
    let addresses = status.text("wsrep_incoming_addresses").unwrap_or_default().split(',');
    let has_present_view = !value("wsrep_local_state_comment").is_some_and(is_receiving_state);

    StatusReport {
        state: OperationalState::from_status(value),
        seqno,
        state_uuid: status.text("wsrep_cluster_state_uuid").map(String::from),
        is_inconsistent: value("wsrep_local_state_comment").is_some_and(|state| state.starts_with("Inconsistent")),
        is_desync_on: value("wsrep_desync").map(|value| matches!(value, "ON" | "1")),
        member_id: status.text("wsrep_gcomm_uuid").map(String::from),
        cluster_size: status.text("wsrep_cluster_size").and_then(|size| size.parse().ok()).filter(|_| has_present_view),
        member_addresses: addresses
            .filter(|address| has_present_view && !address.is_empty())
            .map(String::from)
            .collect(),
        view_count: status.seqno("wsrep_cluster_conf_id").filter(|_| has_present_view),
        follows_logs: node_dir(&status.input).1 == Grouping::Server,
        is_committing: earlier_seqno.is_some_and(|before| seqno > Some(before)),
    }
}

/// Cites the variable of `status` that shows `state`.
fn cite_state(status: &StatusSnapshot, state: OperationalState) -> Option<Citation> {
    let name = if state == OperationalState::NonPrimary { "wsrep_cluster_status" } else { "wsrep_local_state_comment" };
    let variable = status.get(name)?;
    Some(Citation { input: status.input.clone(), line: variable.line, text: variable.text.clone() })
}

/// Reads the output of `systemctl show` for the units that a server may have, as `collect` saves it in the file
/// `input`. Returns the active unit, else a masked one, else the first that exists, or `None` if none exists.
pub fn unit_observation(node: &str, input: &str, text: &str) -> Option<LiveObservation> {
    let lines = Vec::from_iter((1..).zip(text.lines()));
    let mut units = Vec::new();
    for block in lines.split(|(_, line)| line.is_empty()) {
        let property = |name: &str| {
            block.iter().find_map(|&(number, line)| Some((number, line.strip_prefix(name)?.strip_prefix('=')?)))
        };
        let value = |name| property(name).map_or("", |(_, value)| value);
        let Some((line, load_state)) = property("LoadState").filter(|(_, state)| *state != "not-found") else {
            continue;
        };

        let unit = UnitState {
            name: value("Id").to_owned(),
            is_active: !matches!(value("ActiveState"), "inactive" | "failed" | ""),
            is_starting: value("ActiveState") == "activating",
            is_enabled: value("UnitFileState").starts_with("enabled"),
            is_masked: load_state == "masked" || value("UnitFileState").starts_with("masked"),
        };
        units.push((unit, Citation { input: input.to_owned(), line, text: format!("LoadState={load_state}") }));
    }

    let (unit, citation) = units.into_iter().min_by_key(|(unit, _)| (!unit.is_active, !unit.is_masked))?;
    Some(LiveObservation { node: node.to_owned(), fact: LiveFact::Unit(unit), citation: Some(citation) })
}

/// Reads what runs a node's server from `text`, the content of the file `input`. Returns `None` if it is damaged.
pub fn supervision_observation(node: &str, input: &str, text: &str) -> Option<LiveObservation> {
    let fact = LiveFact::Supervision(Box::new(Supervision::parse(input, text)?));
    Some(LiveObservation { node: node.to_owned(), fact, citation: None })
}

/// Describes the collection on a node. `clock` is the content of the file in which `collect` saves the output of `date`.
pub fn collection_observation(node: &str, clock: &str, found: Collection) -> LiveObservation {
    let at = parse_collection_time(clock)
        .map(|time| Timestamp { time: time.naive_local(), offset: Some(time.offset().local_minus_utc()) });
    let collection = Collection { at, ..found };
    LiveObservation { node: node.to_owned(), fact: LiveFact::Collection(collection), citation: None }
}

/// Returns the description of a node's container or pod as an observation that cites the line with its state.
pub fn container_observation(node: &str, container: Container) -> LiveObservation {
    let DescriptionLine { input, line, text } = container.state_line.clone();
    let citation = Some(Citation { input, line, text });
    LiveObservation { node: node.to_owned(), fact: LiveFact::Container(Box::new(container)), citation }
}

/// Reports each node whose snapshot and log disagree on whether it serves clients, unless the snapshot is known to be
/// the newer one.
pub(super) fn conflicts(model: &ClusterModel<'_>) -> Vec<MissingEvidence> {
    let mut requests = Vec::new();
    for node in model.nodes() {
        let Some(conflict) = node.live.conflict else { continue };
        let (reported, logged) = (conflict.reported.display_parts().0, conflict.logged.display_parts().0);
        let newer = if conflict.is_snapshot_newer { "snapshot" } else { "log" };
        requests.push(MissingEvidence {
            what: sanitize(&format!(
                "a status snapshot and a log of {} that were collected at the same time",
                node.name
            )),
            why: format!(
                "the snapshot shows the node as {reported}, but its last logged state is {logged}. This report \
                 assumes that the {newer} is more recent"
            ),
        });
    }
    requests
}
