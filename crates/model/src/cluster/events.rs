//! Puts the events of all logs in one order.

use galera_rca_log::parse::event::Event;

use super::ClusterModel;
use crate::event_log::TimedEvent;
use crate::ids::{LogId, logs_with_ids};
use crate::log::Log;

/// An event and the log that contains it.
pub type LoggedEvent<'a> = (LogId, &'a TimedEvent);

impl<'a> ClusterModel<'a> {
    /// Returns the events of all logs that `is_wanted` accepts, sorted by cluster time, node name and position.
    pub(super) fn merged_events(&self, is_wanted: impl Fn(&Event) -> bool) -> Vec<LoggedEvent<'a>> {
        self.merged_events_of(|_| true, is_wanted)
    }

    /// Works like [`Self::merged_events`] for the logs that `is_included` accepts.
    pub(super) fn merged_events_of(
        &self,
        is_included: impl Fn(&Log) -> bool,
        is_wanted: impl Fn(&Event) -> bool,
    ) -> Vec<LoggedEvent<'a>> {
        let mut events = Vec::new();
        let mut names = vec![""; self.logs.len()];
        for (id, log) in logs_with_ids(self.logs).filter(|(_, log)| is_included(log)) {
            names[id.index()] = log.name();
            events.extend(log.event_log.events.iter().filter(|timed| is_wanted(&timed.event)).map(|timed| (id, timed)));
        }
        events.sort_by_key(|(log, timed)| (timed.at, names[log.index()], timed.file, timed.line));
        events
    }
}
