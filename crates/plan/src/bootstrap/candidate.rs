//! Describes a node as a candidate for bootstrapping, from what the cluster model knows about it.

use galera_rca_log::block::file_line_number;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::cluster::positions::{FinalPosition, LoggedPosition, ServerExit};
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_model::facts::LogFact;
use galera_rca_model::ids::LogId;
use galera_rca_model::log::Log;
use galera_rca_text::printable::sanitize;

use super::{BootstrapCandidate, ProvenPosition};
use galera_rca_model::platform::detect_platform;

/// Returns what the logs show about the node that wrote `own_logs`, which must be ordered oldest first. `position` is
/// the model's final position for these logs.
pub(super) fn candidate_from_logs(
    model: &ClusterModel<'_>,
    own_logs: &[LogId],
    position: &FinalPosition,
) -> BootstrapCandidate {
    let logs = own_logs.iter().map(|&id| &model.logs()[id]);
    let latest = logs.clone().next_back();
    BootstrapCandidate {
        name: latest.map(node_name).unwrap_or_default(),
        position: position.stored.as_ref().map(|stored| proven_position(model, stored)),
        at_least: position.at_least,
        at_most: position.at_most,
        history: position.history.map(|uuid| uuid.to_string()),
        marked_safe: position.safe_to_bootstrap,
        stopped: model.server_exit(own_logs).map(|exit| describe_exit(model, exit)),
        awaits_primary: own_logs
            .last()
            .and_then(|&id| model.node_of_log(id))
            .is_some_and(|node| model.awaits_primary(node)),
        contradiction: None,
        has_nil_state_uuid: false,
        datadir: logs.clone().rev().find_map(|log| log.facts.get(LogFact::TableDir)).map(str::to_owned),
        state_dir: logs.rev().find_map(|log| log.facts.get(LogFact::StateDir)).map(str::to_owned),
        platform: latest.map(detect_platform).unwrap_or_default(),
        has_log: true,
        has_lost_state_file: false,
    }
}

/// Converts a position in the model to its form in the output.
pub(super) fn proven_position(model: &ClusterModel<'_>, position: &LoggedPosition) -> ProvenPosition {
    ProvenPosition {
        uuid: position.gtid.uuid.to_string(),
        seqno: position.gtid.seqno,
        clean: position.is_clean,
        proof: citation(model, position.line),
    }
}

/// Describes how the last server process ended, with file and line if known.
fn describe_exit(model: &ClusterModel<'_>, exit: ServerExit) -> String {
    let how = match exit.ending {
        ProcessEnding::Shutdown => "was shut down",
        ProcessEnding::Abort => "aborted",
        ProcessEnding::Crash => "crashed",
        ProcessEnding::Recovery => "only reported its position",
        _ => "died, and its host refused connections",
    };
    let location = exit.line.map(|line| format!("{}: ", citation(model, line))).unwrap_or_default();
    format!("{location}its last process {how}")
}

/// Returns the location of a line as `file:line`.
fn citation(model: &ClusterModel<'_>, line: Moment) -> String {
    let path = model.logs()[line.log].files.get(line.position.file).map_or("", |file| &file.path);
    format!("{}:{}", sanitize(path), file_line_number(line.position.line))
}

/// Returns the escaped name of the node that wrote a log.
pub(super) fn node_name(log: &Log) -> String {
    sanitize(log.name())
}
