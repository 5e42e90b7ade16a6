//! Restores the node names that a view shows only in part.
//!
//! A view has only the first [`VIEW_NAME_BYTES`] of a name, and all other messages have the whole name. Left as it is, a
//! long name would look like a second server in the log, and names that differ only at the end like duplicates.

use std::collections::BTreeMap;

use compact_str::CompactString;
use galera_rca_log::parse::event::{Event, VIEW_NAME_BYTES};

/// Limits the names that are remembered. Real clusters have fewer members.
const MAX_MEMBERS: u32 = 256;

/// The long names in the latest state exchange, by member index.
#[derive(Clone, Debug, Default)]
pub(crate) struct LongNames(BTreeMap<u32, CompactString>);

impl LongNames {
    /// Learns a name from a state exchange, or completes the names in a view. A name that may be cut and cannot be
    /// completed is removed.
    pub(crate) fn apply(&mut self, event: &mut Event) {
        match event {
            Event::StateExchange { index: Some(index), name: Some(name), .. } if name.len() >= VIEW_NAME_BYTES => {
                if let Ok(index @ ..MAX_MEMBERS) = u32::try_from(*index) {
                    self.0.insert(index, name.clone());
                }
            }
            Event::Component { .. } => self.0.clear(),
            Event::ServerView { members, own_index, .. } => {
                for member in members.iter_mut() {
                    let Some(start) = member.name.take_if(|name| name.len() == VIEW_NAME_BYTES) else { continue };
                    // An IST replays older views, which have other indexes and do not contain this node.
                    let exchanged = member.index.filter(|_| *own_index >= 0).and_then(|index| self.0.get(&index));
                    member.name =
                        exchanged.filter(|name| name.starts_with(start.as_str())).map(|name| name.as_str().into());
                }
            }
            _ => {}
        }
    }
}
