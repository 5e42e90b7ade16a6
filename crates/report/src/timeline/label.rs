//! Describes each event in a few words for the timeline.

use galera_rca_log::parse::event::{Event, ViewMember};
use galera_rca_log::parse::vocabulary::ViewStatus;
use galera_rca_log::parse::vocabulary::{TransferOutcome, TransferRole};
use galera_rca_model::cluster::correlate::resolve::NodeResolver;
use galera_rca_model::log::Log;

use super::row::RowKind;
use super::transfer::{TransferEndpoints, shared_description};

/// Shown in place of a member that has left the cluster, whose name Galera no longer logs.
const DEPARTED_MEMBER: &str = "(left)";

/// Resolves the UUIDs and short ids that appear in one log to member names.
pub(crate) struct MemberNameResolver<'a> {
    pub by_id: &'a NodeResolver<'a>,
    pub log: &'a Log,
}

impl MemberNameResolver<'_> {
    /// Returns the member's name, or `uuid` itself if the name is unknown.
    pub(crate) fn resolve<'a>(&'a self, uuid: &'a str) -> &'a str {
        self.by_id.name_of_id(self.log, uuid).unwrap_or(uuid)
    }
}

/// The context that is needed to describe one event.
pub(crate) struct EventLabeler<'a> {
    pub names: &'a MemberNameResolver<'a>,
    /// The donor and joiner, if the event is part of a state transfer.
    pub endpoints: &'a TransferEndpoints,
    /// The members of the previous view.
    pub previous_members: &'a [ViewMember],
    /// Whether an IST replaces the SST of the current transfer.
    pub is_bypassed: bool,
}

impl EventLabeler<'_> {
    /// Returns the kind and text of the event's row, or `None` if the timeline does not show this event.
    pub(crate) fn label(&self, event: &Event) -> Option<(RowKind, String)> {
        process_label(event)
            .or_else(|| state_label(event))
            .or_else(|| view_label(event, self))
            .or_else(|| transfer_label(event, self.endpoints, self.is_bypassed))
            .or_else(|| vote_or_flow_label(event))
            .or_else(|| connection_label(event, self.names))
    }
}

fn process_label(event: &Event) -> Option<(RowKind, String)> {
    let text = match event {
        Event::ServerStart { version, .. } => format!("start {}", version.split('-').next().unwrap_or(version)),
        Event::ServerReady { .. } => "ready for connections".to_owned(),
        Event::ShutdownStart { by: Some(by) } if by != "unknown" => format!("shutdown by {by}"),
        Event::ShutdownStart { .. } => "shutdown".to_owned(),
        Event::ShutdownComplete => "stopped".to_owned(),
        Event::Crash { signal, .. } => format!("CRASH, signal {signal}"),
        Event::Aborting => "ABORTED".to_owned(),
        Event::Assertion { file, line } => format!("assertion {file}:{line}"),
        Event::ProcessEnded { how, .. } => format!("DIED ({how})"),
        Event::ProviderLoaded { version } => format!("provider {version}"),
        Event::Bootstrapping { group } => format!("BOOTSTRAPPED {group}"),
        Event::SavedState { uuid, seqno, safe } => describe_saved_state(uuid, *seqno, *safe),
        Event::RecoveredPosition { seqno, .. } => format!("recovered seqno {seqno}"),
        Event::LinesSuppressed { lines } => format!("journald dropped {lines} lines"),
        Event::ClockStep { seconds } => format!("clock jumped back {seconds} s"),
        Event::InactiveCheck { seconds } => format!("stalled for {seconds} s"),
        _ => return None,
    };
    Some((RowKind::Process, text))
}

/// Describes the state loaded from `grastate.dat`. A node without that file logs an all-zero UUID that is marked safe
/// to bootstrap, which is only true if the whole cluster is new.
fn describe_saved_state(uuid: &str, seqno: i64, safe: Option<u8>) -> String {
    let has_state = uuid.bytes().any(|byte| byte != b'0' && byte != b'-');
    match (has_state, safe) {
        (true, Some(1)) => format!("saved seqno {seqno}, safe to bootstrap"),
        (true, _) => format!("saved seqno {seqno}"),
        (false, Some(safe)) => format!("no saved state, safe_to_bootstrap: {safe}"),
        (false, None) => "no saved state".to_owned(),
    }
}

fn state_label(event: &Event) -> Option<(RowKind, String)> {
    let text = match event {
        Event::Shift { from, to, seqno } => format!("{from} -> {to} ({seqno})"),
        Event::Restored { from, to, seqno } => format!("{from} -> {to} again ({seqno})"),
        Event::NonPrimary => "NON-PRIMARY".to_owned(),
        Event::PrimaryNotReached => "NO PRIMARY COMPONENT reached".to_owned(),
        _ => return None,
    };
    Some((RowKind::State, text))
}

fn view_label(event: &Event, labeler: &EventLabeler) -> Option<(RowKind, String)> {
    let names = labeler.names;
    let text = match event {
        Event::GcommView { status: ViewStatus::Primary | ViewStatus::NonPrimary, .. } => {
            describe_view_members(event, labeler)?
        }
        Event::ClusterView { status, members, number, .. } => format!("view {number} {status}: {members} nodes"),
        Event::Component { bootstrap: true, members, .. } => format!("primary component of {members} BOOTSTRAPPED"),
        Event::NoPrimaryPeers => "no member comes from a primary component".to_owned(),
        Event::Suspect { peer } => format!("suspects {}", names.resolve(peer)),
        Event::Inactive { peer } => format!("declares {} inactive", names.resolve(peer)),
        Event::Evicted { peer, .. } => format!("EVICTS {}", names.resolve(peer)),
        Event::DuplicateName { name } => format!("two members named {}", names.resolve(name)),
        Event::GroupMismatch { peer_group, .. } => format!("rejects cluster {peer_group}"),
        _ => return None,
    };
    Some((RowKind::View, text))
}

/// Describes a view's members and who joined, left or was lost. Galera often logs an empty `joined` list, in which case
/// new members are found by comparing with the previous view.
fn describe_view_members(event: &Event, labeler: &EventLabeler) -> Option<String> {
    let Event::GcommView { status, members, joined, left, partitioned, seq, .. } = event else { return None };
    let list = |members: &[ViewMember]| {
        members.iter().map(|member| labeler.names.resolve(&member.uuid)).collect::<Vec<_>>().join(" ")
    };

    let is_new = |member: &&ViewMember| !labeler.previous_members.iter().any(|known| known.uuid == member.uuid);
    let new: Vec<ViewMember> = if joined.is_empty() && !labeler.previous_members.is_empty() {
        members.iter().filter(is_new).cloned().collect()
    } else {
        joined.clone()
    };

    let number = seq.map_or_else(String::new, |seq| format!(" {seq}"));
    let mut text = format!("view{number} {status}: {}", list(members));
    for (prefix, group) in [(" +", &new), (" -", left), (" lost ", partitioned)] {
        if !group.is_empty() {
            text.push_str(prefix);
            text.push_str(&list(group));
        }
    }
    Some(text)
}

fn transfer_label(event: &Event, endpoints: &TransferEndpoints, is_bypassed: bool) -> Option<(RowKind, String)> {
    let name = |end: &Option<String>| end.clone().unwrap_or_else(|| DEPARTED_MEMBER.to_owned());
    let (from, to) = (name(&endpoints.donor), name(&endpoints.joiner));

    let text = match event {
        Event::TransferRequired { group, local } => format!("needs transfer: {} -> {}", local.seqno, group.seqno),
        Event::TransferRequested { .. } | Event::TransferResult { .. } => {
            format!("{to} <= {from} {}", shared_description(event)?)
        }
        Event::NoDonor { .. } => format!("{to}: {}", shared_description(event)?),
        Event::SstRun { .. } if is_bypassed => "IST as donor".to_owned(),
        Event::SstReceived { .. } | Event::SstSent { outcome: TransferOutcome::Complete, .. } if is_bypassed => {
            return None;
        }
        // The joiner's script starts before it is known whether the transfer will be an SST or an IST.
        Event::SstRun { role: TransferRole::Joiner, method, .. } => format!("ready to receive ({method})"),
        Event::SstRun { role, method, .. } => format!("SST {method} as {role}"),
        Event::SstScriptFailed { method, role, code, .. } => {
            let exit = code.map_or_else(String::new, |code| format!(", exit {code}"));
            format!("SST {method} as {role} FAILED{exit}")
        }
        Event::SstReceived { position } => format!("SST received {}", position.seqno),
        Event::SstSent { outcome, .. } => format!("SST sent: {outcome}"),
        Event::IstReceiving { count, first, last } => format!("IST of {count} write-sets {first}-{last}"),
        Event::IstSending { first, last, .. } => format!("{to} <= {from} IST {first}-{last}"),
        Event::IstReceived { position } => format!("IST received {}", position.seqno),
        Event::NeverReceives => "will never receive state".to_owned(),
        Event::SstStep { step } => format!("{step} the SST"),
        Event::BackupSkipped { object, .. } => format!("backup SKIPPED {object}"),
        Event::MoveFailed { .. } => "moving the backup FAILED".to_owned(),
        Event::IstFailed { error } => format!("IST FAILED: {error}"),
        Event::IstFirstMissing { seqno } => format!("IST impossible: {seqno} not in gcache"),
        _ => return None,
    };
    Some((RowKind::Transfer, text))
}

fn vote_or_flow_label(event: &Event) -> Option<(RowKind, String)> {
    let (kind, text) = match event {
        Event::Vote { name, error, step, .. } => {
            (RowKind::Vote, format!("{name} {step} vote: {}", error.as_deref().unwrap_or_default().trim()))
        }
        Event::VoteResult { winner, .. } => (RowKind::Vote, format!("vote won by {winner}")),
        Event::Inconsistent { gtid } => (
            RowKind::Vote,
            gtid.as_ref().map_or_else(|| "INCONSISTENT".to_owned(), |gtid| format!("INCONSISTENT at {}", gtid.seqno)),
        ),
        Event::ApplierError { error, .. } => {
            (RowKind::Vote, format!("applier: {}", error.as_deref().unwrap_or("failed")))
        }
        Event::Desync { name, .. } => (RowKind::Flow, format!("{name} desyncs")),
        Event::Resync { name, .. } => (RowKind::Flow, format!("{name} resyncs")),
        Event::ProviderPaused { .. } => (RowKind::Flow, "provider paused".to_owned()),
        Event::ProviderResumed => (RowKind::Flow, "provider resumed".to_owned()),
        _ => return None,
    };
    Some((kind, text))
}

/// Describes connection events between two nodes. They have their own row kind because they are frequent and usually
/// matter less than their outcome.
fn connection_label(event: &Event, names: &MemberNameResolver<'_>) -> Option<(RowKind, String)> {
    let text = match event {
        Event::ConnectionEstablished { peer, address } => format!("connected to {} at {address}", names.resolve(peer)),
        Event::ConnectFailed { reason, .. } => format!("cannot connect: {reason}"),
        Event::PeerTimeout { peer, address, period, .. } => {
            format!("no response from {} at {address} for {period}", names.resolve(peer))
        }
        Event::Reconnecting { peer, address, .. } => format!("reconnects to {} at {address}", names.resolve(peer)),
        Event::IdentityChanged { peer, address, .. } => {
            format!("{} has a new identity at {address}", names.resolve(peer))
        }
        Event::Forgetting { peer, .. } => format!("forgets {}", names.resolve(peer)),
        Event::IstReceiver { address, first: Some(first), last: Some(last) } => {
            format!("IST receiver for {first}-{last} at {address}")
        }
        _ => return None,
    };
    Some((RowKind::Link, text))
}
