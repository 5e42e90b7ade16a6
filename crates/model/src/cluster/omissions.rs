//! Follows the tables that an SST has left out through the later SSTs.
//!
//! A joiner becomes Synced whether or not it has every table. It then passes the gap on as a donor, and only an SST from a
//! node that has the tables closes it.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::{SstMethod, TransferKind};

use super::local_changes::Sst;
use super::transfers::{StateTransfer, TransferFacts};
use super::{ClusterModel, Moment};
use crate::ids::ClusterId;

/// An SST that has reported success, with what its logs say about its completeness. Nothing is escaped.
#[derive(Clone, Debug)]
pub struct ReceivedSst<'a> {
    pub sst: Sst<'a>,
    pub method: Option<&'a SstMethod>,
    /// The first lines in which the donor's backup has skipped an object, one for each `schema.table` or `schema`.
    pub skipped: BTreeMap<&'a str, LoggedMessage<'a>>,
    /// The error with which the joiner has stopped moving the files into place.
    pub move_error: Option<LoggedMessage<'a>>,
    /// The file that was in the way of that move.
    pub existing_file: Option<&'a str>,
}

/// A log line without its prefix.
#[derive(Clone, Copy, Debug)]
pub struct LoggedMessage<'a> {
    pub line: Moment,
    pub text: &'a str,
}

/// What an SST has left out, and who lacks that at the end of the evidence. `Cause` is chosen by the caller.
#[derive(Debug)]
pub struct Omission<'a, Cause> {
    pub cause: Cause,
    pub origin: ReceivedSst<'a>,
    /// The joiner, unless it has been rebuilt, and the nodes to which it has passed on its data. Never empty.
    pub lacking: Vec<&'a str>,
}

/// The omissions that are in force in the main cluster.
#[derive(Debug)]
pub struct Omissions<'a, Cause> {
    /// Oldest first.
    pub open: Vec<Omission<'a, Cause>>,
    /// The data nodes that have none of them, and have received no transfer of an unknown kind since the first one.
    pub complete: Vec<&'a str>,
}

impl<'a> ClusterModel<'a> {
    /// Returns the omissions that the nodes still have. `causes_of` says why an SST was incomplete, if it was.
    pub fn omissions<Cause>(&self, causes_of: impl Fn(&ReceivedSst<'a>) -> Vec<Cause>) -> Omissions<'a, Cause> {
        let mut open: Vec<Omission<'a, Cause>> = Vec::new();
        let mut in_doubt = BTreeSet::new();
        for (received, kind) in self.received_transfers() {
            let Sst { donor, joiner, .. } = received.sst;
            if kind != TransferKind::Sst {
                in_doubt.extend((!open.is_empty()).then_some(joiner));
                continue;
            }

            in_doubt.remove(joiner);
            in_doubt.extend(in_doubt.contains(donor).then_some(joiner));
            for omission in &mut open {
                omission.lacking.retain(|node| *node != joiner);
                omission.lacking.extend(omission.lacking.contains(&donor).then_some(joiner));
            }
            open.retain(|omission| !omission.lacking.is_empty());
            for cause in causes_of(&received) {
                open.push(Omission { cause, origin: received.clone(), lacking: vec![joiner] });
            }
        }

        let mut complete = Vec::from_iter(self.data_nodes_of(ClusterId::MAIN).map(|node| node.name));
        complete.retain(|node| !in_doubt.contains(node) && open.iter().all(|own| !own.lacking.contains(node)));
        Omissions { open, complete }
    }

    /// Returns the transfers of the main cluster that have arrived and may have been SSTs, oldest first.
    fn received_transfers(&self) -> Vec<(ReceivedSst<'a>, TransferKind)> {
        let mut transfers = Vec::new();
        for transfer in self.transfers(ClusterId::MAIN) {
            let Some((&(log, request), donor)) = transfer.confirmed_by.first().zip(transfer.donor) else { continue };
            let facts = TransferFacts::new(&transfer);
            if !facts.has_arrived() || facts.kind() == TransferKind::Ist {
                continue;
            }

            let [donor, joiner] = [donor, transfer.joiner].map(|name| self.display_name(ClusterId::MAIN, name));
            // garbd requests a transfer only in order to take a backup.
            if self.node(ClusterId::MAIN, joiner).is_none_or(|node| node.is_arbitrator) {
                continue;
            }

            let sst = Sst { donor, joiner, line: Moment::new(self.logs, log, request.position()) };
            transfers.push((self.describe_received_sst(sst, facts.method, &transfer), facts.kind()));
        }
        transfers
    }

    /// Collects what the events of `transfer` say about the completeness of its SST.
    fn describe_received_sst(
        &self,
        sst: Sst<'a>,
        method: Option<&'a SstMethod>,
        transfer: &StateTransfer<'a>,
    ) -> ReceivedSst<'a> {
        let mut received = ReceivedSst { sst, method, skipped: BTreeMap::new(), move_error: None, existing_file: None };
        for &(log, timed) in &transfer.events {
            let line = Moment::new(self.logs, log, timed.position());
            match &timed.event {
                Event::BackupSkipped { object, message } => {
                    received.skipped.entry(object).or_insert(LoggedMessage { line, text: message });
                }
                Event::MoveFailed { existing_file, message } if received.move_error.is_none() => {
                    received.move_error = Some(LoggedMessage { line, text: message });
                    received.existing_file = existing_file.as_deref();
                }
                _ => {}
            }
        }
        received
    }
}
