//! Answers questions about the server processes of one log, so that no other crate has to search its events.

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::{ComponentStatus, MemberState, SstMethod};

use crate::facts::LogFact;
use crate::log::Log;
use crate::process::LinePosition;

impl Log {
    /// Returns whether the log has any message that the model reads, unlike the log of a backup program.
    pub fn has_events(&self) -> bool {
        !self.event_log.events.is_empty()
    }

    /// Returns whether the log has the start of a server or a change of its state.
    pub fn has_start_or_state(&self) -> bool {
        !self.event_log.of_kinds(&["server-start", "shift"]).is_empty()
    }

    /// Returns whether the log has the result of a position recovery.
    pub fn has_recovered_position(&self) -> bool {
        !self.event_log.of_kinds(&["recovered-position"]).is_empty()
    }

    /// Returns whether the log contains only a position recovery (`mariadbd --wsrep-recover --log-error=FILE`) and no
    /// cluster membership.
    pub fn is_only_recovery(&self) -> bool {
        self.has_recovered_position()
            && self.event_log.of_kinds(&["shift"]).is_empty()
            && self.processes.iter().all(|process| !process.synced && process.connected.is_none())
    }

    /// Returns whether the last start of the server began to connect, and has not reached a primary component.
    pub fn waits_for_peers(&self) -> bool {
        // The timeout shows both, even if a rotation has removed the lines of the start.
        let is_waiting = self.last_process().is_some_and(|process| process.availability.awaits_first_primary);
        self.last_process_events().any(|timed| match timed.event {
            Event::Connecting { .. } => is_waiting,
            Event::PrimaryNotReached => true,
            _ => false,
        })
    }

    /// Iterates over the entries of `wsrep_cluster_address` with which the server was started at any time.
    pub fn configured_peers(&self) -> impl Iterator<Item = &str> {
        let lists = self.event_log.events.iter().filter_map(|timed| match &timed.event {
            Event::Connecting { peers, .. } => Some(peers.split(',')),
            _ => None,
        });
        lists.flatten().filter(|peer| !peer.is_empty())
    }

    /// Returns whether the cluster times of the views and starts never decrease, as they would if the clock was set back.
    pub(crate) fn is_chronological(&self) -> bool {
        self.membership.records.iter().is_sorted_by_key(|record| self.cluster_time(record.position.time))
            && self.quorum.options.iter().is_sorted_by_key(|options| self.cluster_time(options.position.time))
    }

    /// Returns the number of members of the largest primary view, or `None` if the log has no primary view.
    pub fn largest_primary_view(&self) -> Option<usize> {
        self.membership.views().filter(|(_, view)| view.is_primary).map(|(_, view)| view.members.len()).max()
    }

    /// Returns the number of members of the primary component that the server is in when its log ends, if it is in one.
    pub fn primary_component_size(&self) -> Option<usize> {
        self.quorum.current_primary().map(|view| view.members.len())
    }

    /// Returns the number of hosts in the `wsrep_cluster_address` with which the server last connected.
    pub fn configured_member_count(&self) -> Option<usize> {
        Some(self.facts.get(LogFact::ClusterAddress)?.split(',').count())
    }

    /// Returns the method of the last SST script that the server ran.
    pub fn last_sst_method(&self) -> Option<&SstMethod> {
        self.event_log.events.iter().rev().find_map(|timed| match &timed.event {
            Event::SstRun { method, .. } => Some(method),
            _ => None,
        })
    }

    /// Returns the donor of the last process, and whether that donor has reported a complete transfer.
    pub fn current_donor(&self) -> Option<(&str, bool)> {
        self.last_process_events().find_map(|timed| match &timed.event {
            Event::TransferResult { donor, joiner, error: None, .. } if self.belongs_to(joiner) => {
                Some((donor.as_str(), true))
            }
            Event::TransferRequested { donor, joiner, .. } if self.belongs_to(joiner) => Some((donor.as_str(), false)),
            _ => None,
        })
    }

    /// Iterates over the provider states of the process with this number, each with its seqno and its line.
    pub fn provider_states(&self, process: usize) -> impl Iterator<Item = (&MemberState, i64, LinePosition)> {
        let events = self.event_log.of_process(process);
        events.filter_map(|timed| match &timed.event {
            Event::Shift { to, seqno, .. } | Event::Restored { to, seqno, .. } => Some((to, *seqno, timed.position())),
            _ => None,
        })
    }

    /// Returns the file index and line number of the last line that shows the server at work. The report of a crash
    /// and the lines of Pacemaker's agent do not count.
    pub fn last_activity(&self) -> Option<(usize, u64)> {
        let is_after_end = |event: &Event| {
            matches!(event, Event::Assertion { .. } | Event::CrashQuery { .. } | Event::AgentPosition { .. })
        };
        let last_event = self.event_log.events.iter().rfind(|timed| !is_after_end(&timed.event));
        let last_change = self.last_process().and_then(|process| process.availability.last());
        let last_change = last_change.map(|change| (change.position.file, change.position.line));
        last_event.map(|timed| (timed.file, timed.line)).max(last_change)
    }

    /// Returns whether the server has stayed primary after a loss of half of the votes, and has not been Synced after a
    /// restart since.
    pub fn has_allowed_split_brain(&self) -> bool {
        let last = self.event_log.events.iter().rfind(|timed| matches!(timed.event, Event::SplitBrainAllowed));
        last.is_some_and(|timed| !self.was_synced_from(timed.process + 1))
    }

    /// Returns whether the server has not been Synced since it last started an SST script. The script creates its PID
    /// file before the transfer is requested.
    pub fn has_interrupted_sst_script(&self) -> bool {
        let last = self.event_log.events.iter().rfind(|timed| matches!(timed.event, Event::SstRun { .. }));
        last.is_some_and(|script| !self.was_synced_from(script.process))
    }

    /// Returns whether no member of the last primary view had a complete state, as when a donor leaves its joiner behind.
    /// Group communication calls such a view primary, but it takes no writes (`gcs/src/gcs_state_msg.cpp`).
    pub(crate) fn has_last_quorum_failed(&self) -> bool {
        let last = self.event_log.events.iter().rfind(|timed| matches!(timed.event, Event::Quorum { .. }));
        last.is_some_and(|timed| !matches!(timed.event, Event::Quorum { component: ComponentStatus::Primary, .. }))
    }

    /// Returns whether the last start was a bootstrap, or was refused as one.
    pub(crate) fn has_tried_bootstrap(&self) -> bool {
        let last_error = self.last_process().and_then(|process| process.first_error.as_ref());
        let last_connection = self.event_log.events.iter().rev().find_map(|timed| match timed.event {
            Event::Bootstrapping { .. } => Some(true),
            Event::Connecting { .. } => Some(false),
            _ => None,
        });
        last_connection == Some(true)
            || last_error
                .is_some_and(|line| String::from_utf8_lossy(&line.text).contains("may not be safe to bootstrap"))
    }

    /// Returns whether the process with this number, or a later one, became Synced.
    fn was_synced_from(&self, process: usize) -> bool {
        self.processes.iter().any(|later| later.number >= process && later.synced)
    }
}
