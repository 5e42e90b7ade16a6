//! The operational states of a node, as shown to users.

use galera_rca_log::keyword_enum;

keyword_enum! {
    /// The operational state of a node. It is coarser than Galera's member state and also covers processes that have ended.
    pub enum OperationalState {
        /// The process ended without logging a shutdown or a crash.
        Killed,
        /// The process ended with a fatal signal.
        Crashed,
        /// The server aborted after an error.
        Aborted,
        /// No server process is running, and the logs do not show how it ended.
        Down,
        /// The node went silent and its peers dropped it. It may be dead, frozen or partitioned.
        Unreachable,
        /// The node is in a non-primary component.
        NonPrimary,
        /// The node blocks the commits of the cluster.
        Blocking,
        /// The node's commits make no progress.
        Stalled,
        /// The node's commits are waiting for another node.
        Waiting,
        /// The node left the group. Its process may still be running.
        Disconnected,
        /// The server runs without Galera.
        Standalone,
        /// The node is starting or waiting for a state transfer.
        Joining,
        /// A shutdown is in progress.
        Stopping,
        Unknown,
        /// The server shut down cleanly.
        Stopped,
        /// The node is the donor of a state transfer, or is desynced.
        Donor,
        /// The process is running, but the log shows nothing more specific.
        Running,
        /// The node is synced and serves clients.
        Synced,
    }
}

impl OperationalState {
    /// Returns the state that a server's status variables show. `variable` returns the value for a lowercase name, or
    /// `None` if it is missing or empty. Without `wsrep_local_state_comment`, a member is `Running`.
    pub fn from_status<'v>(variable: impl Fn(&str) -> Option<&'v str>) -> Self {
        let is_off = |name| variable(name).is_some_and(|value| value.eq_ignore_ascii_case("OFF") || value == "0");
        let component = variable("wsrep_cluster_status").unwrap_or("Primary");
        match variable("wsrep_local_state_comment") {
            _ if is_off("wsrep_on") || variable("wsrep_provider") == Some("none") => Self::Standalone,
            Some(state) if state.starts_with("Inconsistent") => Self::Disconnected,
            _ if is_off("wsrep_connected") || component.eq_ignore_ascii_case("Disconnected") => Self::Disconnected,
            Some(state) if is_receiving_state(state) => Self::Joining,
            _ if !component.eq_ignore_ascii_case("Primary") => Self::NonPrimary,
            Some("Synced") => Self::Synced,
            Some(state) if state.starts_with("Donor") => Self::Donor,
            Some(_) => Self::Joining,
            None => Self::Running,
        }
    }

    /// Returns whether the node is part of the cluster and has its data.
    pub fn is_available(self) -> bool {
        matches!(self, Self::Synced | Self::Donor | Self::Running)
    }

    /// Returns whether the node is unavailable because of a failure, as opposed to a planned stop or a startup.
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Killed | Self::Crashed | Self::Aborted | Self::Down | Self::Unreachable | Self::NonPrimary)
    }

    /// Returns whether no server process is running, as far as is known.
    pub fn has_ended(self) -> bool {
        matches!(self, Self::Killed | Self::Crashed | Self::Aborted | Self::Down | Self::Unreachable | Self::Stopped)
    }

    /// Returns the two parts of a phrase like "down since 07:49 (crashed)": the text before "since", and the detail in
    /// parentheses, which may be empty.
    pub fn display_parts(self) -> (&'static str, &'static str) {
        match self {
            Self::Killed => ("down", "killed"),
            Self::Crashed => ("down", "crashed"),
            Self::Aborted => ("down", "aborted"),
            Self::Down => ("down", "not running"),
            Self::Unreachable => ("unreachable", ""),
            Self::NonPrimary => ("non-Primary", "no quorum"),
            Self::Blocking => ("blocking commits", ""),
            Self::Waiting => ("waiting for another node", ""),
            Self::Disconnected => ("disconnected from the cluster", ""),
            Self::Standalone => ("running without Galera", ""),
            Self::Stopping => ("shutting down", ""),
            Self::Unknown => ("state unknown", ""),
            Self::Stopped => ("shut down cleanly", ""),
            Self::Donor => ("Donor/Desynced", ""),
            Self::Synced => ("Synced", ""),
            Self::Stalled | Self::Joining | Self::Running => (self.as_str(), ""),
        }
    }
}

/// Returns whether a value of `wsrep_local_state_comment` shows a joiner whose state transfer is not complete.
///
/// Such a server reports the status and the size of the last view that its IST has replayed. If it was absent from that
/// view, the status is `non-Primary` (seen on MariaDB 10.11.19 and 11.8.9). A node without quorum is `Initialized`.
pub fn is_receiving_state(state_comment: &str) -> bool {
    state_comment.starts_with("Joining")
}
