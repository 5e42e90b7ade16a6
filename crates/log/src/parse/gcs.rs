//! Parses the messages of Galera's group communication system (gcs): components, quorum, member states, state transfers
//! and inconsistency votes.
//!
//! Each parser takes a message without its line prefix and returns `None` if the message does not match. All members
//! print these messages with the same member indices and names, so they correlate the logs of different nodes. An index
//! is valid only within one component.

use compact_str::CompactString;
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::{is_not, take_until};
use nom::character::complete::{char, hex_digit1, i32 as signed, u32 as number32};
use nom::combinator::{eof, map, opt, value};
use nom::sequence::{delimited, preceded, separated_pair, terminated};

use super::errno;
use super::event::{Event, Gtid};
use super::fields::{
    FieldError, FieldResult, gtid, key_value_rows, keyword, line_text, lossy_text, member_index, member_name,
    member_prefix, name_before, parse_number, quoted, run_parser, seqno, skip_past, split_first, split_last,
    state_transition, tag, uuid, yes_or_no,
};
use super::vocabulary::{ExchangeStep, MemberState, TransferOutcome, TransferRole, VoteStep};

/// Reads `New COMPONENT: primary = yes, bootstrap = no, my_idx = 0, memb_num = 3` (`gcs/src/gcs_group.cpp`).
pub(crate) fn component(message: &[u8]) -> Option<Event> {
    let parts = (
        preceded(tag("New COMPONENT: primary = "), yes_or_no),
        preceded(tag(", bootstrap = "), yes_or_no),
        preceded(tag(", my_idx = "), signed),
        preceded(tag(", memb_num = "), number32),
    );
    let (primary, bootstrap, index, members) = run_parser(parts, message)?;
    Some(Event::Component { primary, bootstrap, index, members })
}

/// Reads `New SELF-LEAVE.` and, before 26.4, `Received self-leave message.` (`gcs/src/gcs_group.cpp`).
pub(crate) fn self_leave(message: &[u8]) -> Option<Event> {
    let is_self_leave = message.starts_with(b"New SELF-LEAVE") || message.starts_with(b"Received self-leave message");
    is_self_leave.then_some(Event::SelfLeave)
}

/// Reads the steps of a state exchange: `STATE_EXCHANGE: sent state UUID: U`, `STATE EXCHANGE: Waiting for state UUID.`,
/// `… sent state msg: U` (`gcs/src/gcs_core.cpp`), `… got state msg: U from 0 (node1)` (`gcs/src/gcs_group.cpp`).
pub(crate) fn state_exchange(message: &[u8]) -> Option<Event> {
    let opening = alt((tag("STATE EXCHANGE: "), tag("STATE_EXCHANGE: ")));
    run_parser(preceded(opening, alt((exchange_sent, exchange_got, exchange_waiting))), message)
}

fn exchange_sent(input: &[u8]) -> FieldResult<'_, Event> {
    let opening = alt((tag("sent state UUID: "), tag("sent state msg: ")));
    let sent = |uuid| Event::StateExchange { step: ExchangeStep::Sent, uuid: Some(uuid), index: None, name: None };
    map(preceded(opening, uuid), sent).parse(input)
}

fn exchange_got(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, uuid) = preceded(tag("got state msg: "), uuid).parse(input)?;
    let (input, index) = preceded(tag(" from "), member_index).parse(input)?;
    let (input, name) = opt(preceded(tag(" ("), line_text)).parse(input)?;
    let name = name.map(|name| name.strip_suffix(')').unwrap_or(&name).into());
    Ok((input, Event::StateExchange { step: ExchangeStep::Got, uuid: Some(uuid), index: Some(index), name }))
}

fn exchange_waiting(input: &[u8]) -> FieldResult<'_, Event> {
    let waiting = Event::StateExchange { step: ExchangeStep::Waiting, uuid: None, index: None, name: None };
    value(waiting, tag("Waiting for state UUID")).parse(input)
}

/// Reads `Quorum results:` and its rows (`gcs/src/gcs_group.cpp`). Percona may print two `members` rows, of which the
/// later one, marked `(joined/total)`, is used. Returns `None` if the block is truncated before its group UUID.
pub(crate) fn quorum(message: &[u8]) -> Option<Event> {
    let table = message.strip_prefix(b"Quorum results:")?;
    let (mut component, mut conf_id, mut members, mut act_id, mut group_uuid) = (None, None, None, None, None);
    let mut protocols = None;
    for (key, value) in key_value_rows(table, b'=') {
        match key {
            b"component" => component = Some(keyword(value)),
            b"conf_id" => conf_id = parse_number(value),
            b"members" => members = run_parser(joined_of_total, value).or(members),
            b"act_id" => act_id = parse_number(value),
            b"protocols" => protocols = value.split(|&byte| byte == b' ').next().map(lossy_text),
            b"group UUID" => group_uuid = run_parser(uuid, value),
            _ => {}
        }
    }
    let (joined, total) = members?;
    Some(Event::Quorum {
        component: component?,
        conf_id: conf_id?,
        joined,
        total,
        act_id,
        protocols,
        group_uuid: group_uuid?,
    })
}

/// Parses `2/3 (joined/total)`, `2/3 (primary/total)`, or a plain `2/3` at the end of the input.
fn joined_of_total(input: &[u8]) -> FieldResult<'_, (u32, u32)> {
    let suffix = alt((tag(" (joined/total)"), tag(" (primary/total)"), eof));
    terminated(separated_pair(number32, char('/'), number32), suffix).parse(input)
}

/// Reads `Received NON-PRIMARY.` (`gcs/src/gcs.cpp`).
pub(crate) fn non_primary(message: &[u8]) -> Option<Event> {
    message.starts_with(b"Received NON-PRIMARY").then_some(Event::NonPrimary)
}

/// Reads `Shifting JOINED -> SYNCED (TO: 15)` (`gcs/src/gcs.cpp`); a shift that `is not allowed` did not happen.
pub(crate) fn shift(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("Shifting "), state_transition), preceded(tag(" (TO: "), seqno));
    let ((from, to), seqno) = run_parser(parts, message)?;
    Some(Event::Shift { from, to, seqno })
}

/// Reads `Restored state OPEN -> SYNCED (15)` (`gcs/src/gcs.cpp`).
pub(crate) fn restored(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("Restored state "), state_transition), preceded(tag(" ("), seqno));
    let ((from, to), seqno) = run_parser(parts, message)?;
    Some(Event::Restored { from, to, seqno })
}

/// Reads `Member 0.0 (node1) synced with group.`, `… desyncs itself from group` and `… resyncs itself to group.`
/// (`gcs/src/gcs_group.cpp`).
pub(crate) fn member_state(message: &[u8]) -> Option<Event> {
    let (rest, index) = member_prefix(message).ok()?;
    let name_ending_at = |suffix| run_parser(name_before(suffix), rest);
    if let Some(name) = name_ending_at(") synced with group") {
        return Some(Event::MemberSynced { index, name });
    }
    if let Some(name) = name_ending_at(") desyncs itself from group") {
        return Some(Event::Desync { index, name });
    }
    name_ending_at(") resyncs itself to group").map(|name| Event::Resync { index, name })
}

/// Reads `Member 1.0 (node2) requested state transfer from '*any*'.` and the group's response:
/// `Selected 0.0 (node1)(SYNCED) as donor.` or `, but it is impossible to select State Transfer donor: …`
/// (`gcs/src/gcs_group.cpp`).
pub(crate) fn transfer_request(message: &[u8]) -> Option<Event> {
    let (rest, joiner_index) = member_prefix(message).ok()?;
    let mut request = (name_before(") requested state transfer from "), map(quoted, lossy_text));
    let (rest, (joiner, wanted)) = request.parse(rest).ok()?;
    if let Some(reason) = run_parser(no_donor_reason, rest) {
        return Some(Event::NoDonor { joiner_index, joiner, wanted, reason });
    }
    let (donor_index, donor, donor_state) = selected_donor(rest)?;
    Some(Event::TransferRequested { joiner_index, joiner, wanted, donor_index, donor, donor_state })
}

fn no_donor_reason(input: &[u8]) -> FieldResult<'_, CompactString> {
    preceded(tag(", but it is impossible to select State Transfer donor: "), line_text).parse(input)
}

/// Parses `. Selected 0.0 (node1)(SYNCED) as donor.` into index, name and state. It splits from the right because the
/// name may contain parentheses and the state cannot.
fn selected_donor(input: &[u8]) -> Option<(i32, CompactString, MemberState)> {
    let (rest, index) = delimited(tag(". Selected "), member_index, tag(" (")).parse(input).ok()?;
    let (inside, _) = split_last(rest, b") as donor")?;
    let (donor, state) = split_last(inside, b")(")?;
    Some((index, member_name(donor), member_name(state).as_str().into()))
}

/// Reads `0.0 (node1): State transfer to 1.0 (node2) complete.`, printed for the donor, `1.0 (node2): State transfer
/// from 0.0 (node1) complete.`, printed for the joiner, and `… failed: …` of both (`gcs/src/gcs_group.cpp`).
pub(crate) fn transfer_result(message: &[u8]) -> Option<Event> {
    let (_, (sender, to_joiner, counterpart)) = transfer_parties(message).ok()?;
    let ((donor_index, donor), (joiner_index, joiner)) =
        if to_joiner { (sender, counterpart.0) } else { (counterpart.0, sender) };
    let by = if to_joiner { TransferRole::Donor } else { TransferRole::Joiner };
    let error = counterpart.1;
    let outcome = if error.is_some() { TransferOutcome::Failed } else { TransferOutcome::Complete };
    Some(Event::TransferResult { donor_index, donor, joiner_index, joiner, outcome, error, by })
}

/// A member's index and name.
type IndexedMember = (i32, CompactString);

/// Parses a transfer result into the reporting member, whether that member is the donor, and the other member with the
/// error text, if any.
fn transfer_parties(input: &[u8]) -> FieldResult<'_, (IndexedMember, bool, (IndexedMember, Option<CompactString>))> {
    let (input, sender) = (terminated(member_index, tag(" (")), name_before("): State transfer ")).parse(input)?;
    let (input, to_joiner) = alt((value(true, tag("to ")), value(false, tag("from ")))).parse(input)?;
    let (input, counterpart) = alt((transfer_complete, transfer_failed)).parse(input)?;
    Ok((input, (sender, to_joiner, counterpart)))
}

fn transfer_complete(input: &[u8]) -> FieldResult<'_, (IndexedMember, Option<CompactString>)> {
    let counterpart = (terminated(member_index, tag(" (")), name_before(") complete"));
    map(counterpart, |member| (member, None)).parse(input)
}

fn transfer_failed(input: &[u8]) -> FieldResult<'_, (IndexedMember, Option<CompactString>)> {
    let counterpart = (terminated(member_index, tag(" (")), name_before(") failed: "));
    map((counterpart, line_text), |(member, error)| (member, Some(error))).parse(input)
}

/// Reads `Member 0(node1) initiates vote on <gtid>,<hash>:  <error>` and `… responds to vote on …: Success`
/// (`gcs/src/gcs_group.cpp`).
pub(crate) fn vote(message: &[u8]) -> Option<Event> {
    let initiates = vote_parser(VoteStep::Initiates, ") initiates vote on ");
    let responds = vote_parser(VoteStep::Responds, ") responds to vote on ");
    // Rules recognize a vote only through this event, so skip whatever is left of a line prefix that was damaged by
    // pasting.
    let line = message.split(|byte| *byte == b'\n').next()?;
    run_parser(preceded(take_until("Member "), alt((initiates, responds))), line)
}

/// Returns a parser for a vote message in which `phrase` follows the voter's name.
fn vote_parser<'a>(
    step: VoteStep,
    phrase: &'static str,
) -> impl Parser<&'a [u8], Output = Event, Error = FieldError<'a>> {
    let voter = (delimited(tag("Member "), member_index, (opt(char(' ')), char('('))), name_before(phrase));
    // Accept any text as the UUID, because people shorten or mask it before sharing a log.
    let gtid = map(separated_pair(is_not(": "), char(':'), seqno), |(uuid, seqno)| Gtid {
        uuid: lossy_text(uuid).as_str().into(),
        seqno,
    });
    let vote = (terminated(gtid, char(',')), map(hex_digit1, lossy_text), opt(preceded(char(':'), line_text)));
    map((voter, vote), move |((index, name), (gtid, hash, error))| {
        let error = error.filter(|error| !matches!(error.as_str(), "" | "Success" | "(null)"));
        let errno = error
            .as_ref()
            .and_then(|error| errno::find_unambiguous(error.as_bytes()))
            .map(|errno_match| errno_match.errno);
        Event::Vote { index, name, gtid, hash, error, errno, step }
    })
}

/// Reads `Votes over <gtid>:` followed by `Winner: <hash>` (`gcs/src/gcs_group.cpp`). Returns `None` for the same block
/// without a winner, which the group prints while it waits for more votes.
pub(crate) fn vote_result(message: &[u8]) -> Option<Event> {
    let winner = preceded(skip_past("\nWinner: "), map(hex_digit1, lossy_text));
    let (gtid, winner) = run_parser((preceded(tag("Votes over "), gtid), winner), message)?;
    Some(Event::VoteResult { gtid, winner })
}

/// Reads `Reversing history: 3494 -> 18, this member has applied 3476 more events than
/// …` (`gcs/src/gcs_group.cpp`) and `Local state seqno (3494) is greater than group seqno (18): states
/// diverged.` (`galera/src/replicator_smm.cpp` in 25.3).
///
/// Old providers print `0 -> 0` with a meaningless count; the event then carries no numbers.
pub(crate) fn history_reversed(message: &[u8]) -> Option<Event> {
    let parse_new_format = |text| {
        let numbers = (seqno, preceded(tag(" -> "), seqno));
        run_parser((numbers, preceded(tag(", this member has applied "), opt(seqno))), text)
    };
    let parse_old_format = |text| {
        let local = preceded(skip_past("Local state seqno ("), seqno);
        run_parser((local, preceded(tag(") is greater than group seqno ("), seqno)), text)
    };
    let ((local_seqno, group), events) = match split_first(message, b"Reversing history: ") {
        Some((_, numbers)) => parse_new_format(numbers)?,
        None => (parse_old_format(message)?, None),
    };
    let is_meaningful = local_seqno > 0 && group >= 0;
    let if_meaningful = |number| is_meaningful.then_some(number);
    Some(Event::HistoryReversed {
        own_seqno: if_meaningful(local_seqno),
        group_seqno: if_meaningful(group),
        events: events.filter(|_| is_meaningful),
    })
}

/// Reads `Flow-control interval: [16, 16]` (`gcs/src/gcs.cpp`).
pub(crate) fn flow_interval(message: &[u8]) -> Option<Event> {
    let limits = separated_pair(number32, (char(','), opt(is_not("0123456789]"))), number32);
    let (low, high) = run_parser(delimited(tag("Flow-control interval: ["), limits, char(']')), message)?;
    Some(Event::FlowInterval { low, high })
}

#[cfg(test)]
mod tests;
