//! Determines the donor and joiner of state transfer events, using the names of the timeline columns.
//! Also describes the transfer events that every member logs, so that their copies can be merged.

use std::collections::BTreeMap;

use galera_rca_document::printable::printable;
use galera_rca_log::parse::event::{Event, Gtid};
use galera_rca_log::parse::vocabulary::TransferRole;
use galera_rca_model::log::Log;

/// The two nodes of a state transfer, as far as an event names them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TransferEndpoints {
    /// The column name of the node that sends its state.
    pub donor: Option<String>,
    /// The column name of the node that receives the state.
    pub joiner: Option<String>,
}

impl TransferEndpoints {
    /// Returns whether `self` and `other` agree on each endpoint that both of them know.
    pub(crate) fn is_compatible_with(&self, other: &Self) -> bool {
        let agree = |left: &Option<String>, right: &Option<String>| left.is_none() || right.is_none() || left == right;
        agree(&self.donor, &other.donor) && agree(&self.joiner, &other.joiner)
    }

    /// Fills in the unknown endpoints from `other`.
    pub(crate) fn fill_from(&mut self, other: &Self) {
        self.donor = self.donor.take().or_else(|| other.donor.clone());
        self.joiner = self.joiner.take().or_else(|| other.joiner.clone());
    }

    /// Returns how many of the two endpoints are known.
    pub(crate) fn known_count(&self) -> usize {
        usize::from(self.donor.is_some()) + usize::from(self.joiner.is_some())
    }
}

/// Maps Galera member names to column names. They differ if the user gave a log a different name.
pub(crate) struct ColumnNames<'a> {
    by_member: BTreeMap<&'a str, &'a str>,
}

impl<'a> ColumnNames<'a> {
    pub(crate) fn new(logs: &[&'a Log]) -> Self {
        let mut by_member: BTreeMap<&str, &str> = BTreeMap::new();
        for log in logs {
            let Some(own_name) = log.identity.own_name() else { continue };
            // If two logs have the same member name, take the smaller log name, so that the result does not depend on
            // argument order.
            by_member.entry(own_name).and_modify(|name| *name = (*name).min(log.name())).or_insert(log.name());
        }
        Self { by_member }
    }

    /// Returns the column name for a member that `log` mentions.
    fn column_for(&self, log: &Log, member: &str) -> String {
        let is_own_name = log.identity.own_name() == Some(member);
        let name = if is_own_name { log.name() } else { self.by_member.get(member).copied().unwrap_or(member) };
        printable(name.as_bytes())
    }
}

/// Follows the state transfers in one log, event by event.
pub(crate) struct TransferTracker<'a> {
    log: &'a Log,
    columns: &'a ColumnNames<'a>,
    /// The joiner for which this node was last selected as donor. A donor serves one joiner at a time.
    current_joiner: Option<String>,
    /// Whether the SST script of the latest transfer sent no data, because an IST replaces the SST.
    pub is_bypassed: bool,
    /// The node's own position when it last needed a transfer.
    own_position: Option<Gtid>,
}

impl<'a> TransferTracker<'a> {
    pub(crate) fn new(log: &'a Log, columns: &'a ColumnNames<'a>) -> Self {
        Self { log, columns, current_joiner: None, is_bypassed: false, own_position: None }
    }

    /// Advances the tracker by `event` and returns its donor and joiner. Both are `None` if it is not part of a
    /// transfer. Events must be passed in log order.
    pub(crate) fn track(&mut self, event: &Event) -> TransferEndpoints {
        self.track_bypass(event);

        let own_column = || Some(printable(self.log.name().as_bytes()));
        let column = |member: &str| Some(self.columns.column_for(self.log, member));
        // A member that has left the cluster is logged with a negative index and without its name.
        let column_if_member = |index: i32, member: &str| if index < 0 { None } else { column(member) };

        match event {
            Event::TransferRequested { joiner, donor, .. } => {
                let endpoints = TransferEndpoints { donor: column(donor), joiner: column(joiner) };
                if endpoints.donor == own_column() {
                    self.current_joiner.clone_from(&endpoints.joiner);
                }
                endpoints
            }
            Event::NoDonor { joiner, .. } => TransferEndpoints { donor: None, joiner: column(joiner) },
            Event::TransferResult { donor_index, donor, joiner_index, joiner, .. } => TransferEndpoints {
                donor: column_if_member(*donor_index, donor),
                joiner: column_if_member(*joiner_index, joiner),
            },
            Event::SstRun { role: TransferRole::Donor, .. } => {
                TransferEndpoints { donor: own_column(), joiner: self.current_joiner.clone() }
            }
            Event::IstSending { .. } => TransferEndpoints { donor: own_column(), joiner: self.current_joiner.clone() },
            Event::SstRun { role: TransferRole::Joiner, .. } => TransferEndpoints { donor: None, joiner: own_column() },
            _ => TransferEndpoints::default(),
        }
    }

    /// Records whether an IST replaces the SST of the latest transfer.
    fn track_bypass(&mut self, event: &Event) {
        match event {
            Event::TransferRequired { local, .. } => self.own_position = Some(local.clone()),
            Event::SstRun { command, .. } => self.is_bypassed = command.contains("--bypass"),
            Event::SstReceived { position } => self.is_bypassed = self.own_position.as_ref() == Some(position),
            _ => {}
        }
    }
}

/// Returns the description, without node names, of a state transfer event that every cluster member logs. Returns
/// `None` for all other events.
pub(crate) fn shared_description(event: &Event) -> Option<String> {
    match event {
        Event::TransferRequested { .. } => Some("requested".to_owned()),
        Event::NoDonor { reason, .. } => Some(format!("no donor, {reason}")),
        Event::TransferResult { outcome, error, .. } => {
            Some(format!("{outcome}{}", error.as_deref().map_or_else(String::new, |error| format!(": {error}"))))
        }
        _ => None,
    }
}
