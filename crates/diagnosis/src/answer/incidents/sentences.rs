//! Writes each event of the model as one plain sentence. The results are not escaped.

use galera_rca_document::incident::EventKind;
use galera_rca_log::parse::vocabulary::TransferKind;
use galera_rca_model::cluster::chain::{ChainEvent, Change, Death, NewComponent, Transfer};
use galera_rca_model::cluster::data_history::{Formation, Loss, LossCause, Writes};
use galera_rca_text::prose::{capitalized, format_name_list};

/// Returns the kind under which reports list a change.
pub(crate) fn kind_of(change: &Change<'_>) -> EventKind {
    match change {
        Change::Stopped => EventKind::Stop,
        Change::Killed { .. } => EventKind::Kill,
        Change::Crashed => EventKind::Crash,
        Change::Aborted => EventKind::Abort,
        Change::Unreachable { .. } => EventKind::Unreachable,
        Change::QuorumLost => EventKind::Partition,
        Change::Left => EventKind::Leave,
        Change::Started => EventKind::Start,
        Change::StartFailed => EventKind::FailedStart,
        Change::Standalone => EventKind::Standalone,
        Change::Formed(component) => match component.point.formation {
            Formation::Bootstrap => EventKind::Bootstrap,
            Formation::Forced => EventKind::ForcedPrimary,
            Formation::Recovery | Formation::Merge => EventKind::Restoration,
            Formation::Split => EventKind::Split,
        },
        Change::Outvoted { .. } => EventKind::Vote,
        Change::TransferFailed(_) => EventKind::FailedTransfer,
        Change::Discarded(_) => EventKind::DataLoss,
        Change::Returned(_) => EventKind::Return,
        Change::SeenAgain => EventKind::SeenAgain,
    }
}

/// Describes an event in the past tense, without a final period. `stopped_by` says how a change has caused a shutdown.
pub(super) fn describe(event: &ChainEvent<'_>, stopped_by: Option<&str>) -> String {
    let names = format_name_list(&event.nodes);
    let (was, its) = if event.nodes.len() == 1 { ("was", "its") } else { ("were", "their") };
    let position = event.seqno.map(|seqno| format!(" at seqno {seqno}")).unwrap_or_default();

    match &event.change {
        Change::Stopped if let Some(clause) = stopped_by => format!("{} {names}{position}", capitalized(clause)),
        Change::Stopped => format!("{names} {was} shut down{position}"),
        Change::Killed { is_time_unknown, manner: Death::WithHost } => {
            let hosts = if event.nodes.len() == 1 { "host" } else { "hosts" };
            let time = if *is_time_unknown { format!(" some time after {its} last line") } else { String::new() };
            format!("The {hosts} of {names} went down{time} (power loss or reset)")
        }
        Change::Killed { manner: Death::AfterSilence, .. } => format!("{names} froze or died, and logged no shutdown"),
        Change::Killed { is_time_unknown: false, .. } => format!("{names} died without a shutdown"),
        Change::Killed { is_time_unknown: true, .. } => format!("{names} died some time after {its} last line"),
        Change::Crashed => format!("{names} crashed"),
        Change::Aborted => format!("{names} aborted{position}"),
        Change::Unreachable { is_port_closed: true } if event.nodes.len() == 1 => {
            format!("{names} closed its connections without a shutdown, so it probably died")
        }
        Change::Unreachable { .. } => format!("{names} became unreachable"),
        Change::QuorumLost => format!("{names} lost quorum{position}"),
        Change::Left => format!("{names} left the cluster{position}"),
        Change::Started => format!("{names} {was} started"),
        Change::StartFailed => format!("{names} failed to start"),
        Change::Standalone => format!("{names} {was} started without Galera"),
        Change::Formed(component) => {
            format!("{}{}", describe_formation(component, &names, was, &position), describe_danger(component))
        }
        Change::Outvoted { had_applied, table } => {
            let action = if *had_applied { "applied" } else { "could not apply" };
            let write_set = event.seqno.map_or("a write-set".to_owned(), |seqno| format!("write-set {seqno}"));
            let table = table.map(|table| format!(" to {table}")).unwrap_or_default();
            format!("{names} {action} {write_set}{table}, and {was} voted out")
        }
        Change::TransferFailed(Transfer { donor: None, .. }) => format!("{names} found no donor"),
        Change::TransferFailed(transfer) => format!("The {} to {names} failed", describe_transfer(*transfer)),
        Change::Discarded(loss) => describe_loss(loss, &names),
        Change::SeenAgain => format!("{names} {was} seen in service"),
        Change::Returned(None) => format!("{names} returned to service"),
        Change::Returned(Some(transfer)) => format!("{names} rejoined by {}", describe_transfer(*transfer)),
    }
}

/// Returns the title of an incident whose worst effect comes from the start of a primary component.
pub(super) fn title_of_formation(event: &ChainEvent<'_>, component: &NewComponent<'_>) -> String {
    let (names, was) = (format_name_list(&event.nodes), if event.nodes.len() == 1 { "was" } else { "were" });
    let sentence = format!("{}{}", describe_formation(component, &names, was, ""), describe_danger(component));
    match component.is_split_proven {
        _ if component.beside.is_empty() => sentence,
        true => format!("Split brain: {sentence}"),
        false => format!("Possible split brain: {sentence}"),
    }
}

/// Returns an escaped sentence that asks for newer copies of the logs whose silence is the only sign of a split brain.
pub(super) fn request_newer_logs(component: &NewComponent<'_>) -> Option<String> {
    let names = galera_rca_text::printable::sanitize(&format_name_list(&component.beside));
    (!component.beside.is_empty() && !component.is_split_proven)
        .then(|| format!("No line of {names} is that recent, so copy the older logs again."))
}

fn describe_formation(component: &NewComponent<'_>, names: &str, was: &str, position: &str) -> String {
    match component.point.formation {
        Formation::Bootstrap if component.has_lost_position => {
            format!("{names} {was} bootstrapped without its position (seqno -1), as a new history")
        }
        Formation::Bootstrap => format!("{names} {was} bootstrapped{position}"),
        Formation::Forced => format!("{names} {was} made primary with pc.bootstrap{position}"),
        Formation::Recovery => format!("pc.recovery restored the cluster on {names}{position}"),
        Formation::Merge => format!("{names} regained quorum{position}"),
        Formation::Split => format!("{names} stayed primary without quorum{position}"),
    }
}

/// Returns the clause that says whose data a new component has endangered. It is empty if there is no such node.
fn describe_danger(component: &NewComponent<'_>) -> String {
    match (&component.beside[..], &component.behind[..]) {
        ([], []) => String::new(),
        ([], behind) => format!(", behind {}", format_name_list(behind)),
        (beside, _) if !component.is_split_proven => {
            format!(" while {} may still have been Primary", format_name_list(beside))
        }
        ([only], _) => format!(" while {only} was Primary"),
        (beside, _) => format!(" while {} were Primary", format_name_list(beside)),
    }
}

fn describe_transfer(transfer: Transfer<'_>) -> String {
    let kind = if transfer.kind == TransferKind::Unknown { "state transfer" } else { transfer.kind.as_str() };
    transfer.donor.map_or_else(|| kind.to_owned(), |donor| format!("{kind} from {donor}"))
}

fn describe_loss(loss: &Loss, names: &str) -> String {
    let action = match &loss.cause {
        LossCause::Sst { donor: Some(donor) } => format!("An SST from {donor} overwrote {names}"),
        LossCause::Sst { donor: None } => format!("An SST overwrote {names}"),
        LossCause::Removal => format!("The data directory of {names} was initialized again"),
        LossCause::Rollback => format!("{names} restarted at a lower seqno than it had logged"),
    };
    match loss.divergence.writes {
        Writes::Proven { count: 1, first, .. } => format!("{action}, and discarded 1 transaction (seqno {first})"),
        Writes::Proven { count, first, last } => {
            format!("{action}, and discarded {count} transactions (seqnos {first} to {last})")
        }
        Writes::None | Writes::Possible => format!("{action}, and may have discarded transactions"),
    }
}
