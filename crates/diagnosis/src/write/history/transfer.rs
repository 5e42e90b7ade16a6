//! Describes the state transfers of the cluster model for the document.

use std::collections::BTreeSet;

use std::collections::BTreeMap;

use galera_rca_document::history::{Transfer, TransferFailure, TransferStep};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::exit::{self, code_from_errno_text};
use galera_rca_log::parse::vocabulary::{ProgramKind, SstMethod, TransferKind, TransferOutcome, TransferRole};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::transfers::{StateTransfer, TransferFacts};
use galera_rca_model::log::Log;

use super::common::{confirmations, event_position, log_position, node_name, quote_line};
use galera_rca_text::printable::sanitize;

/// Number of most recent transfers that are reported.
const MAX_TRANSFERS: usize = 300;

/// Only this many steps of a transfer are reported, starting with the first.
const MAX_STEPS_PER_TRANSFER: usize = 40;

/// Returns the most recent state transfers in the order of their requests.
pub(super) fn collect_transfers(model: &ClusterModel<'_>) -> Vec<Transfer> {
    let clusters = BTreeSet::from_iter(model.logs().iter().map(|log| log.cluster));
    let mut all_transfers = Vec::from_iter(clusters.into_iter().flat_map(|cluster| model.transfers(cluster)));
    all_transfers.sort_by_key(|transfer| transfer.requested_at);
    let first = all_transfers.len().saturating_sub(MAX_TRANSFERS);
    let mut transfers: Vec<Transfer> =
        all_transfers[first..].iter().map(|transfer| build_transfer(model, transfer)).collect();
    propagate_reasons(&mut transfers);
    transfers
}

/// Copies the reason for a transfer to its retries. A joiner that finds no donor repeats the request but logs only once
/// why it needs state.
fn propagate_reasons(transfers: &mut [Transfer]) {
    let mut pending_reasons: BTreeMap<NodeId, String> = BTreeMap::new();
    for transfer in transfers {
        if transfer.why.is_none() {
            transfer.why = pending_reasons.get(&transfer.joiner).cloned();
        }
        match &transfer.why {
            Some(why) if transfer.outcome == TransferOutcome::NoDonor => {
                pending_reasons.insert(transfer.joiner.clone(), why.clone())
            }
            _ => pending_reasons.remove(&transfer.joiner),
        };
    }
}

fn build_transfer(model: &ClusterModel<'_>, transfer: &StateTransfer<'_>) -> Transfer {
    let facts = TransferFacts::new(transfer);
    let logs = model.logs();
    let failure = model
        .first_transfer_error(transfer, &facts)
        .map(|error| TransferFailure { side: error.side, line: quote_line(error.log, error.line) });
    // A joiner without any state prepares to receive write-sets from the very first one, which is not a real IST range.
    let range = facts.range.filter(|(first, _)| *first > 0);
    let method = facts.method.map(|method| SstMethod::from(sanitize(method.as_str()).as_str()));
    let outcome = facts.outcome(transfer);
    let ended = facts.ended.filter(|_| outcome != TransferOutcome::Unknown);
    Transfer {
        joiner: NodeId::new(transfer.joiner),
        donor: transfer.donor.map(NodeId::new),
        kind: facts.kind(),
        ask_for: logs_to_request(transfer, outcome, method.as_ref()),
        method,
        why: transfer_reason(&facts),
        first_seqno: range.map(|(first, _)| first),
        last_seqno: range.map(|(_, last)| last),
        requested: transfer.requested_at.map(ReportTimestamp::from),
        ended: ended.map(ReportTimestamp::from),
        seconds: transfer.requested_at.zip(ended).map(|(from, to)| (to - from).num_seconds()),
        outcome,
        first_failure: failure,
        exit_code: describe_exit_code(&facts),
        steps: collect_steps(logs, transfer),
        confirmed_by: confirmations(logs, &transfer.confirmed_by),
    }
}

/// Describes the exit code of the failed SST script. If no script logged one, the donor's code is derived from the error
/// text of the result.
fn describe_exit_code(facts: &TransferFacts<'_>) -> Option<String> {
    let from_error_text = || facts.error.and_then(code_from_errno_text).map(|code| (code, &TransferRole::Donor));
    let (code, role) = facts.script_exit.or_else(from_error_text)?;
    Some(format!("{code} from the {role}'s SST script: {}", exit_code_meaning(code)))
}

fn exit_code_meaning(code: i32) -> &'static str {
    exit::describe_code(ProgramKind::Script, code).map_or("see the preceding WSREP_SST lines", |meaning| meaning.text)
}

/// The state UUID of a node that has no usable state.
const NIL_STATE_UUID: &str = "00000000-0000-0000-0000-000000000000";

/// Explains why the joiner needed this transfer, or returns `None` if the logs show neither a gcache miss nor the two
/// positions.
fn transfer_reason(facts: &TransferFacts<'_>) -> Option<String> {
    if let Some(seqno) = facts.not_in_gcache {
        return Some(format!("the donor's gcache no longer has write-set {seqno}"));
    }
    let (group, local) = facts.group_position.zip(facts.joiner_position)?;
    let text = if local.uuid == *NIL_STATE_UUID {
        "the joiner has no valid state".to_owned()
    } else if local.uuid != group.uuid {
        format!("the joiner has a different history: {} instead of {}", local.uuid, group.uuid)
    } else if facts.kind() == TransferKind::Sst {
        let (local, group) = (local.seqno, group.seqno);
        format!(
            "the joiner is at seqno {local} and the cluster at {group}, but the donor sent an SST instead of an IST"
        )
    } else {
        format!("the joiner is at seqno {} and the cluster at {}", local.seqno, group.seqno)
    };
    Some(sanitize(&text))
}

/// Names the logs of the backup tool that would explain a failed or unfinished transfer.
fn logs_to_request(transfer: &StateTransfer<'_>, outcome: TransferOutcome, method: Option<&SstMethod>) -> Vec<String> {
    if !matches!(outcome, TransferOutcome::Failed | TransferOutcome::Unknown) {
        return Vec::new();
    }
    let donor = transfer.donor.map_or_else(|| "the donor".to_owned(), sanitize);
    let joiner = sanitize(transfer.joiner);
    match method {
        Some(SstMethod::Mariabackup) => vec![
            format!("mariabackup.backup.log in the data directory of {donor}"),
            format!("mariabackup.prepare.log and mariabackup.move.log in the data directory of {joiner}"),
        ],
        Some(method) if method.is_xtrabackup() => vec![
            format!("innobackup.backup.log in the data directory of {donor}"),
            format!("innobackup.prepare.log and innobackup.move.log in the data directory of {joiner}"),
        ],
        _ => Vec::new(),
    }
}

fn collect_steps(logs: &[Log], transfer: &StateTransfer<'_>) -> Vec<TransferStep> {
    let mut steps: Vec<TransferStep> = Vec::new();
    for (log, timed) in &transfer.events {
        let Some(what) = describe_step(&timed.event) else { continue };
        let place = log_position(&logs[*log], event_position(timed));
        let step = TransferStep { node: node_name(&logs[*log]), what: sanitize(&what), place };
        // All members log the result, so it is kept only once.
        let is_result = matches!(timed.event, Event::TransferResult { .. });
        let is_duplicate = steps.iter().any(|known| known.what == step.what && (is_result || known.node == step.node));
        if !is_duplicate && steps.len() < MAX_STEPS_PER_TRANSFER {
            steps.push(step);
        }
    }
    steps
}

fn describe_step(event: &Event) -> Option<String> {
    Some(match event {
        Event::TransferRequired { group, local } => {
            format!("state transfer required: {} to {}", local.seqno, group.seqno)
        }
        Event::SstRun { role, .. } => format!("SST script started on the {role}"),
        Event::SstStage { transfer, step, role, .. } => format!("{transfer} {step} on {role}"),
        Event::SstScriptFailed { role, code, .. } => {
            let code = code.map_or_else(String::new, |code| format!(", exit code {code}"));
            format!("SST script failed on the {role}{code}")
        }
        Event::SstSent { outcome, .. } => format!("sent: {outcome}"),
        Event::SstReceived { position } => format!("state received at {}", position.seqno),
        Event::IstReceiving { count, first, last } => format!("receiving {count} write-sets, {first} to {last}"),
        Event::IstSending { first, last, .. } => format!("sending write-sets {first} to {last}"),
        Event::IstReceived { position } => format!("write-sets received up to {}", position.seqno),
        Event::SstStep { step } => format!("{step} the SST"),
        Event::BackupSkipped { object, .. } => format!("the backup skipped {object}"),
        Event::MoveFailed { .. } => "moving the backup into place failed".to_owned(),
        Event::NeverReceives => "will never receive state".to_owned(),
        Event::IstFailed { error } => format!("IST failed: {error}"),
        Event::IstFirstMissing { seqno } => format!("write-set {seqno} is not in the gcache"),
        Event::TransferResult { outcome, by, error, .. } => {
            let error = error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
            format!("{outcome}, reported by the {by}{error}")
        }
        _ => return None,
    })
}
