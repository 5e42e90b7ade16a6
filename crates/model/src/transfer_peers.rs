//! Determines which nodes were donor and joiner when a line was logged.

use crate::burst::Burst;
use crate::log::Log;
use galera_rca_log::parse::event::Event;

/// The donor and joiner of a state transfer. Each is `None` if the log does not name it.
#[derive(Clone, Copy, Debug, Default)]
pub struct TransferPeers<'a> {
    pub donor: Option<&'a str>,
    pub joiner: Option<&'a str>,
}

impl<'a> TransferPeers<'a> {
    /// Returns the peers of the last transfer that the burst's server process logged up to the end of the burst.
    ///
    /// A transfer that involves this node is preferred while it is unfinished. Otherwise the most recent transfer is
    /// used.
    pub fn at_burst(log: &'a Log, burst: &Burst) -> Self {
        let display_name = |member: &'a str| Some(if log.belongs_to(member) { log.name() } else { member });
        let events = log.event_log.of_process(burst.process).rev();
        let (mut other_transfer, mut is_over) = (None, false);
        for timed in events.filter(|timed| (timed.file, timed.line) <= burst.last().position()) {
            let peers = match &timed.event {
                Event::TransferRequested { joiner, donor, .. } => {
                    Self { donor: display_name(donor), joiner: display_name(joiner) }
                }
                Event::NoDonor { joiner, .. } => Self { donor: None, joiner: display_name(joiner) },
                // The joiner's SST script starts before a donor is selected.
                event @ Event::SstRun { .. } if event.field("role").is_some_and(|role| role == "joiner") => {
                    Self { donor: None, joiner: Some(log.name()) }
                }
                event => {
                    is_over |= event.kind() == "synchronized";
                    continue;
                }
            };
            if [peers.donor, peers.joiner].contains(&Some(log.name())) {
                return other_transfer.filter(|_| is_over).unwrap_or(peers);
            }
            other_transfer = other_transfer.or(Some(peers));
        }
        other_transfer.unwrap_or_default()
    }

    /// Returns the other side of the transfer, or `None` if it is unknown or `node` is neither donor nor joiner.
    pub fn counterpart(self, node: &str) -> Option<&'a str> {
        self.joiner.filter(|_| self.donor == Some(node)).or(self.donor.filter(|_| self.joiner == Some(node)))
    }
}
