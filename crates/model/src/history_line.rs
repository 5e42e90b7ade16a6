//! Selects the lines about positions, primary components and SSTs, which the events about a node's data cite.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::{ScriptStep, TransferRole};

use crate::process::{EvidenceLine, ServerProcess};
use crate::retain::compaction::StepNumber;

/// A line that a derived event can cite. The event log keeps no text.
#[derive(Clone, Debug)]
pub struct HistoryLine {
    /// Index of the server process, counted from the start of the log.
    pub process: usize,
    pub line: EvidenceLine,
    pub(crate) step: StepNumber,
}

/// Returns whether the line of an event of `process` must be kept as a [`HistoryLine`].
#[inline(always)]
pub(crate) fn is_history_line(event: &Event, process: Option<&ServerProcess>) -> bool {
    if matches!(event, Event::ServerReady { .. }) {
        return process.is_some_and(|process| process.start_seen && process.provider_loaded.is_none());
    }
    matches!(
        event,
        Event::SavedState { .. }
            | Event::Bootstrapping { .. }
            | Event::Component { primary: true, .. }
            | Event::SstReceived { .. }
            | Event::SstStage { role: TransferRole::Joiner, step: ScriptStep::Completed, .. }
    )
}
