//! Tracks the peers that have stopped responding, and whether their hosts still accept connections.
//!
//! The kernel completes the TCP handshake on behalf of a frozen process. The host of a dead process refuses it, and a
//! partition or a dead host does not answer.

use compact_str::CompactString;
use galera_rca_log::parse::event::Event;

use crate::identity::id::{host_of, is_nil_uuid};
use crate::process::LinePosition;

/// Limits the memory for a log with very many peers, such as pods whose addresses change. The oldest link gives way.
const MAX_LINKS: usize = 64;

/// A timeout recurs every four seconds. In that time, two other peers that are down refuse up to this many connections.
const MAX_FAILURES_BETWEEN_TIMEOUTS: u8 = 6;

/// The connections of one log that have timed out, and have not been established again.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnansweredLinks(Vec<Link>);

#[derive(Clone, Debug)]
struct Link {
    address: CompactString,
    /// The timeout of the latest attempt to reconnect, if the host has accepted that connection.
    accepted: Option<LinePosition>,
    /// The number of failed connections to any peer since then. Those lines do not name the peer.
    later_failures: u8,
}

impl UnansweredLinks {
    pub(crate) fn observe(&mut self, event: &Event, position: LinePosition) {
        match event {
            Event::PeerTimeout { peer, address, is_connected, .. } => {
                if let Some(link) = self.0.iter_mut().find(|link| link.address == *address) {
                    link.accepted = (*is_connected && is_nil_uuid(peer)).then_some(position);
                    link.later_failures = 0;
                } else if !is_nil_uuid(peer) {
                    if self.0.len() == MAX_LINKS {
                        self.0.remove(0);
                    }
                    self.0.push(Link { address: address.clone(), accepted: None, later_failures: 0 });
                }
            }
            Event::ConnectionEstablished { address, .. } => self.0.retain(|link| link.address != *address),
            Event::ConnectFailed { .. } => {
                self.0.iter_mut().for_each(|link| link.later_failures = link.later_failures.saturating_add(1))
            }
            _ => {}
        }
    }

    /// Returns the line that shows that `host` has accepted the latest connection, and has sent nothing on it.
    pub(crate) fn accepted_without_reply(&self, host: &str) -> Option<LinePosition> {
        self.0
            .iter()
            .filter(|link| host_of(&link.address) == host && link.later_failures <= MAX_FAILURES_BETWEEN_TIMEOUTS)
            .find_map(|link| link.accepted)
    }
}
