//! Parses the messages of Galera's group communication layer (gcomm): connections between nodes, suspected and inactive
//! peers, and the resulting views.
//!
//! Each parser takes a message without its line prefix and returns `None` if the message does not match. gcomm
//! identifies nodes only by short id; node names come from the messages of gcs and the server.

use compact_str::CompactString;
use nom::Parser;
use nom::branch::alt;
use nom::bytes::complete::is_not;
use nom::character::complete::{char, u8 as number8, u32 as number32, u64 as number64};
use nom::combinator::{map, opt, recognize, value, verify};
use nom::multi::many0;
use nom::sequence::{delimited, preceded, separated_pair, terminated};

use super::errno;
use super::event::{Event, GaleraId, ViewMember};
use super::fields::{
    FieldError, FieldResult, address, duration_seconds, gmcast_prefix, keyword, line_text, lossy_text, quoted,
    run_parser, short_id, skip_past, split_first, tag, whitespace, word,
};
use super::vocabulary::ViewStatus;

/// Reads `(…, 'tcp://0.0.0.0:4567') listening at tcp://0.0.0.0:4567` (`gcomm/src/gmcast.cpp`).
pub fn listening(message: &[u8]) -> Option<Event> {
    let (uuid, address) = run_parser(separated_pair(gmcast_prefix, tag("listening at "), address), message)?;
    Some(Event::Listening { uuid, address })
}

/// Reads `gcomm: connecting to group 'prod', peer '10.0.0.1:,10.0.0.2:'` (`gcs/src/gcs_gcomm.cpp`).
pub fn connecting(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("gcomm: connecting to group "), quoted), preceded(tag(", peer "), quoted));
    let (group, peers) = run_parser(parts, message)?;
    Some(Event::Connecting { group: lossy_text(group), peers: lossy_text(peers) })
}

/// Reads `Failed to open channel 'prod' at 'gcomm://10.0.0.1,10.0.0.2?pc.wait_prim=no': …` (`gcs/src/gcs.cpp`).
pub(crate) fn channel_failed(message: &[u8]) -> Option<Event> {
    let parts = (preceded(skip_past("Failed to open channel "), quoted), preceded(tag(" at "), quoted));
    let (group, address) = run_parser(parts, message)?;
    let peers = address.strip_prefix(b"gcomm://")?.split(|byte| *byte == b'?').next()?;
    Some(Event::ChannelFailed { group: lossy_text(group), peers: lossy_text(peers) })
}

/// Reads `gcomm: bootstrapping new group 'prod'` (`gcs/src/gcs_gcomm.cpp`).
pub(crate) fn bootstrapping(message: &[u8]) -> Option<Event> {
    let group = run_parser(preceded(tag("gcomm: bootstrapping new group "), quoted), message)?;
    Some(Event::Bootstrapping { group: lossy_text(group) })
}

/// Reads `gcomm: connected` (`gcs/src/gcs_gcomm.cpp`).
pub fn connected(message: &[u8]) -> Option<Event> {
    (message.trim_ascii() == b"gcomm: connected").then_some(Event::Connected)
}

/// Reads `(…) connection established to bf24f34d-bcef tcp://10.0.0.2:4567` (`gcomm/src/gmcast.cpp`).
///
/// Galera 3 prints the same message when a node connects to itself; that case yields `Event::OwnAddress`.
pub fn connection_established(message: &[u8]) -> Option<Event> {
    let opening = terminated(gmcast_prefix, tag("connection established to "));
    let (own_id, (peer, address)) = run_parser((opening, separated_pair(short_id, char(' '), address)), message)?;
    Some(if own_id == peer { Event::OwnAddress { address } } else { Event::ConnectionEstablished { peer, address } })
}

/// Reads `(…) address 'A' points to own listening address, blacklisting` (`gcomm/src/gmcast.cpp`) and, since 26.4,
/// `(…) Found matching local endpoint for a connection, blacklisting address A` (`gcomm/src/gmcast_proto.cpp`).
pub fn own_address(message: &[u8]) -> Option<Event> {
    let old_format = delimited(tag("address '"), address, tag("' points to own listening address"));
    let new_format = preceded((tag("Found matching local endpoint "), skip_past("blacklisting address ")), address);
    let address = run_parser(preceded(gmcast_prefix, alt((old_format, new_format))), message)?;
    Some(Event::OwnAddress { address })
}

/// Reads `Failed to establish connection: …` and the older messages for a failed TLS handshake: `Handshake failed: …`
/// (26.4.11-26.4.18) and `handshake with remote endpoint A failed: asio.ssl:1: '…' ( 1:
/// '…')` (25.3 to 26.4.6) (`gcomm/src/asio_tcp.cpp`).
pub(crate) fn connect_failed(message: &[u8]) -> Option<Event> {
    let reason = run_parser(alt((connect_failure_reason, legacy_handshake_failure_reason)), message)?;
    Some(Event::ConnectFailed { errno: errno::from_reason(reason.as_bytes()), reason })
}

fn connect_failure_reason(input: &[u8]) -> FieldResult<'_, CompactString> {
    preceded(alt((tag("Failed to establish connection: "), tag("Handshake failed: "))), line_text).parse(input)
}

fn legacy_handshake_failure_reason(input: &[u8]) -> FieldResult<'_, CompactString> {
    let opening = (tag("handshake with remote endpoint "), address, tag(" failed: "));
    preceded(opening, alt((map(preceded(is_not("'\n"), quoted), lossy_text), line_text))).parse(input)
}

/// Reads `(…) connection to peer P with addr A timed out, no messages seen in PT3S, socket stats:
/// …` (`gcomm/src/gmcast.cpp`).
///
/// Returns `None` if the peer is the node itself: a node that lists its own address logs this timeout at every startup.
pub fn peer_timeout(message: &[u8]) -> Option<Event> {
    let (own_id, (peer, event)) =
        run_parser((terminated(gmcast_prefix, tag("connection to peer ")), timeout_details), message)?;
    (own_id != peer).then_some(event)
}

fn timeout_details(input: &[u8]) -> FieldResult<'_, (GaleraId, Event)> {
    let (input, peer) = short_id(input)?;
    let (input, address) = preceded(tag(" with addr "), opt(address)).parse(input)?;
    let (input, timeout) =
        preceded(tag(" timed out, no messages seen in "), recognize(duration_seconds)).parse(input)?;
    let address = address.unwrap_or_default();
    let (input, statistics) =
        opt((preceded(skip_past(" rtt: "), number64), preceded(skip_past(" lost: "), number64))).parse(input)?;
    let is_connected = matches!(statistics, Some((1.., 0)));
    Ok((input, (peer, Event::PeerTimeout { peer, address, period: lossy_text(timeout), is_connected })))
}

/// Reads `(…) reconnecting to P (A), attempt 30` (`gcomm/src/gmcast.cpp`).
pub fn reconnecting(message: &[u8]) -> Option<Event> {
    let opening = (gmcast_prefix, tag("reconnecting to "));
    let attempt = preceded(tag(", attempt "), number32);
    let ((peer, address), attempt) = run_parser(preceded(opening, (peer_with_address, attempt)), message)?;
    Some(Event::Reconnecting { peer, address, attempt })
}

/// Parses `bf24f34d-bcef (tcp://10.0.0.2:4567)`. The address may be empty.
fn peer_with_address(input: &[u8]) -> FieldResult<'_, (GaleraId, CompactString)> {
    let parenthesized_address = map(delimited(tag(" ("), opt(address), char(')')), Option::unwrap_or_default);
    (short_id, parenthesized_address).parse(input)
}

/// Reads `(…) turning message relay requesting on, nonlive peers: …` and `… off` (`gcomm/src/gmcast.cpp`).
pub fn relay(message: &[u8]) -> Option<Event> {
    let on = map(preceded(tag("on, nonlive peers:"), optional_line_text), |peers| Event::RelayOn { peers });
    let off = value(Event::RelayOff, tag("off"));
    run_parser(preceded((gmcast_prefix, tag("turning message relay requesting ")), alt((on, off))), message)
}

fn optional_line_text(input: &[u8]) -> FieldResult<'_, CompactString> {
    map(opt(line_text), Option::unwrap_or_default).parse(input)
}

/// Reads `evs::proto(…) suspecting node: P` (`gcomm/src/evs_proto.cpp`).
pub fn suspect(message: &[u8]) -> Option<Event> {
    let peer = run_parser(preceded((tag("evs::proto("), skip_past(" suspecting node: ")), short_id), message)?;
    Some(Event::Suspect { peer })
}

/// Reads the messages that declare a member inactive (`gcomm/src/evs_proto.cpp`): because it was silent, because it
/// never committed the install message, or because other members reported it.
pub fn inactive(message: &[u8]) -> Option<Event> {
    let silent = preceded((tag("evs::proto("), skip_past(" detected inactive node: ")), short_id);
    let uncommitted = delimited(
        (tag("evs::proto("), skip_past(") node ")),
        short_id,
        (tag(" failed to commit for install message"), skip_past("declaring inactive")),
    );
    let peer = run_parser(alt((silent, uncommitted, declared_inactive)), message)?;
    Some(Event::Inactive { peer })
}

fn declared_inactive(input: &[u8]) -> FieldResult<'_, GaleraId> {
    let opening = alt((
        tag("declaring suspected "),
        tag("declaring source "),
        tag("marking operational node "),
        tag("setting source "),
        tag("setting "),
        tag("node "),
    ));
    delimited(opening, short_id, skip_past("inactive")).parse(input)
}

/// Reads the messages about an eviction: the decision (`gcomm/src/evs_proto.cpp`), its execution
/// (`gcomm/src/gmcast.cpp`), and each connection that is rejected afterward (`gcomm/src/gmcast_proto.cpp`).
pub(crate) fn evicted(message: &[u8]) -> Option<Event> {
    let decided = (
        preceded(tag("evicting member "), short_id),
        delimited(tag(" at "), opt(address), tag(" permanently from group")),
    );
    let refused = (preceded(tag("peer "), short_id), delimited(tag(" from "), opt(address), tag(" has been evicted")));
    let closed =
        map(preceded(alt((tag("Closing connection to evicted node "), tag("Evicting node "))), short_id), |peer| {
            (peer, None)
        });
    let (peer, address) = run_parser(alt((decided, refused, closed)), message)?;
    Some(Event::Evicted { peer, address })
}

/// Reads `forgetting P (A)` (`gcomm/src/gmcast.cpp`).
pub(crate) fn forgetting(message: &[u8]) -> Option<Event> {
    let (peer, address) = run_parser(preceded(tag("forgetting "), peer_with_address), message)?;
    Some(Event::Forgetting { peer, address })
}

/// Reads `remote endpoint A changed identity U -> U` (`gcomm/src/gmcast.cpp`).
pub(crate) fn identity_changed(message: &[u8]) -> Option<Event> {
    let identities = separated_pair(short_id, tag(" -> "), short_id);
    let parts = (preceded(tag("remote endpoint "), address), preceded(tag(" changed identity "), identities));
    let (address, (old, peer)) = run_parser(parts, message)?;
    Some(Event::IdentityChanged { address, old, peer })
}

/// Reads `handshake failed, my group: 'prod', peer group: 'test'` (`gcomm/src/gmcast_proto.cpp`). This is Galera's own
/// handshake, not the TLS one.
pub(crate) fn group_mismatch(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("handshake failed, my group: "), quoted), preceded(tag(", peer group: "), quoted));
    let (mine, peer_group) = run_parser(parts, message)?;
    Some(Event::GroupMismatch { mine: lossy_text(mine), peer_group: lossy_text(peer_group) })
}

/// Reads `last inactive check more than PT1.5S ago (PT10.1S), skipping check` (`gcomm/src/evs_proto.cpp`). Percona
/// prints the name of the option between the two durations.
pub(crate) fn inactive_check(message: &[u8]) -> Option<Event> {
    let opening = (tag("last inactive check more than "), duration_seconds, skip_past(" ago ("));
    let seconds = run_parser(preceded(opening, duration_seconds), message)?;
    Some(Event::InactiveCheck { seconds })
}

/// Reads `Node P state prim` (`gcomm/src/pc_proto.cpp`) and Percona's `Node P state primary`.
pub fn node_state(message: &[u8]) -> Option<Event> {
    let parts = (preceded(tag("Node "), short_id), preceded(tag(" state "), word));
    let (peer, state) = run_parser(parts, message)?;
    Some(Event::NodeState { peer, state: keyword(state) })
}

/// Reads `evs::proto(…) install timer expired` (`gcomm/src/evs_proto.cpp`).
pub(crate) fn install_timed_out(message: &[u8]) -> Option<Event> {
    run_parser((tag("evs::proto("), skip_past(") install timer expired")), message).map(|_| Event::InstallTimedOut)
}

/// Reads `P changing node P weight (reg) 1 -> 5` and the same with `(trans)` (`gcomm/src/pc_proto.cpp`).
pub(crate) fn weight_changed(message: &[u8]) -> Option<Event> {
    let peer = preceded((short_id, tag(" changing node ")), short_id);
    let is_transitional = alt((value(false, tag(" weight (reg) ")), value(true, tag(" weight (trans) "))));
    let weight = preceded(skip_past(" -> "), number8);
    let (peer, is_transitional, weight) = run_parser((peer, is_transitional, weight), message)?;
    Some(Event::WeightChanged { peer, weight: weight.into(), is_transitional })
}

/// Reads `Weight changing trans install leads to non-prim` (`gcomm/src/pc_proto.cpp`).
pub(crate) fn weight_change_ends_primary(message: &[u8]) -> Option<Event> {
    message.starts_with(b"Weight changing trans install leads to non-prim").then_some(Event::WeightChangeEndsPrimary)
}

/// Reads `restore pc from disk successfully` (`gcomm/src/pc.cpp`) and Percona's `Restoring primary-component from disk
/// successful`.
pub(crate) fn view_restored(message: &[u8]) -> Option<Event> {
    let wordings = (tag("restore pc from disk successful"), tag("Restoring primary-component from disk successful"));
    run_parser(alt(wordings), message).map(|_| Event::ViewRestored)
}

/// Reads `failed to open gcomm backend connection: 110: failed to reach primary view` (`gcomm/src/pc.cpp`).
pub(crate) fn primary_not_reached(message: &[u8]) -> Option<Event> {
    split_first(message, b"failed to reach primary view").map(|_| Event::PrimaryNotReached)
}

/// Reads `No nodes coming from primary view, …` and the older `no nodes coming from prim view, …`
/// (`gcomm/src/pc_proto.cpp`).
pub(crate) fn no_primary_peers(message: &[u8]) -> Option<Event> {
    let new = message.starts_with(b"No nodes coming from primary view");
    let old = message.starts_with(b"no nodes coming from prim view");
    (new || old).then_some(Event::NoPrimaryPeers)
}

/// Reads the messages that a node prints when two primary components connect (`gcomm/src/pc_proto.cpp`):
/// `… conflicting prims: my prim: …`, `aborting due to conflicting prims: newer overrides` and
/// `discarding other prim view: older overrides`.
pub(crate) fn primaries_met(message: &[u8]) -> Option<Event> {
    let conflict_phrases =
        [&b"conflicting prims: my prim: "[..], b"conflicting prims: newer", b"conflicting prims: older"];
    let discard_phrases = [&b"other prim view: newer"[..], b"other prim view: older"];
    let contains_phrase = |phrase: &&[u8]| memchr::memmem::find(message, phrase).is_some();
    conflict_phrases.iter().chain(&discard_phrases).any(contains_phrase).then_some(Event::PrimariesMet)
}

/// Reads a gcomm view (`gcomm/src/view.cpp`), printed on several lines, on one line (before 25.3), or after Percona's
/// introductory sentence.
///
/// Returns `None` for a truncated view, because a member missing from the text would look like a member that left the
/// group.
pub fn view(message: &[u8]) -> Option<Event> {
    let opening =
        (opt((tag("Current view of cluster as seen by this node"), whitespace)), tag("view"), whitespace, tag("("));
    run_parser(preceded(opening, alt((empty_view, full_view))), message)
}

fn empty_view(input: &[u8]) -> FieldResult<'_, Event> {
    let event = Event::GcommView {
        status: ViewStatus::Empty,
        id: None,
        seq: None,
        members: Vec::new(),
        joined: Vec::new(),
        left: Vec::new(),
        partitioned: Vec::new(),
    };
    value(event, tag("(empty))")).parse(input)
}

fn full_view(input: &[u8]) -> FieldResult<'_, Event> {
    let (input, (status, id, seq)) = view_id(input)?;
    let (input, members) = member_list("memb").parse(input)?;
    let (input, joined) = member_list("joined").parse(input)?;
    let (input, left) = member_list("left").parse(input)?;
    let (input, partitioned) = member_list("partitioned").parse(input)?;
    let (input, _) = (whitespace, char(')')).parse(input)?;
    Ok((input, Event::GcommView { status, id: Some(id), seq: Some(seq), members, joined, left, partitioned }))
}

/// Parses `view_id(PRIM,b63c1f5a-9f1a,4)` into the status, the representative's id and the sequence number.
fn view_id(input: &[u8]) -> FieldResult<'_, (ViewStatus, GaleraId, u64)> {
    let status = verify(is_not(",)\n"), |word: &[u8]| word.iter().all(|b| b.is_ascii_uppercase() || *b == b'_'));
    let inside = (terminated(map(status, keyword), char(',')), terminated(short_id, char(',')), number64);
    delimited(tag("view_id("), inside, char(')')).parse(input)
}

/// Returns a parser for one titled member list of a view, such as `partitioned { b63c1f5a-9f1a,0 }`.
fn member_list<'a>(title: &'static str) -> impl Parser<&'a [u8], Output = Vec<ViewMember>, Error = FieldError<'a>> {
    let opening = (whitespace, tag(title), whitespace, char('{'));
    delimited(opening, many0(preceded(whitespace, view_member)), (whitespace, char('}')))
}

fn view_member(input: &[u8]) -> FieldResult<'_, ViewMember> {
    let (input, uuid) = short_id(input)?;
    let (input, segment) = preceded(opt(char(',')), opt(number32)).parse(input)?;
    Ok((input, ViewMember { index: None, uuid, name: None, segment }))
}

#[cfg(test)]
mod tests;

/// Reads `Ignoring possible split-brain (allowed by configuration) from view:` (`gcomm/src/pc_proto.cpp`).
pub(crate) fn split_brain_allowed(message: &[u8]) -> Option<Event> {
    message.starts_with(b"Ignoring possible split-brain (allowed by configuration)").then_some(Event::SplitBrainAllowed)
}
