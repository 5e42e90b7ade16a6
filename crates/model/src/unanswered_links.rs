//! Tracks the peers that have stopped responding, and whether their hosts still accept connections.
//!
//! The kernel completes the TCP handshake on behalf of a frozen process. The host of a dead process refuses it, and a
//! partition or a dead host does not answer.

use compact_str::CompactString;
use galera_rca_log::parse::event::Event;

use crate::identity::id::{host_of, is_nil_uuid};
use crate::process::LinePosition;

/// Limits the memory for a log with very many peers.
const MAX_LINKS: usize = 64;

/// The connections of one log that have timed out, and have not been established again.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnansweredLinks(Vec<Link>);

#[derive(Clone, Debug)]
struct Link {
    address: CompactString,
    /// The timeout of the latest attempt to reconnect, if the host has accepted that connection.
    accepted: Option<LinePosition>,
}

impl UnansweredLinks {
    pub(crate) fn observe(&mut self, event: &Event, position: LinePosition) {
        match event {
            Event::PeerTimeout { peer, address, is_connected, .. } => {
                if let Some(link) = self.0.iter_mut().find(|link| link.address == *address) {
                    link.accepted = (*is_connected && is_nil_uuid(peer)).then_some(position);
                } else if !is_nil_uuid(peer) && self.0.len() < MAX_LINKS {
                    self.0.push(Link { address: address.clone(), accepted: None });
                }
            }
            Event::ConnectionEstablished { address, .. } => self.0.retain(|link| link.address != *address),
            // The line does not name the peer.
            Event::ConnectFailed { .. } => self.0.iter_mut().for_each(|link| link.accepted = None),
            _ => {}
        }
    }

    /// Returns the line that shows that `host` has accepted the latest connection, and has sent nothing on it.
    pub(crate) fn accepted_without_reply(&self, host: &str) -> Option<LinePosition> {
        self.0.iter().filter(|link| host_of(&link.address) == host).find_map(|link| link.accepted)
    }
}
