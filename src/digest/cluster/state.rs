//! The states of a node as people call them.

use crate::log::words::words;

words! {
    /// What a node does.
    pub enum State {
        /// Its process ended without a word.
        Killed = "killed",
        Crashed = "crashed",
        /// The server ended itself after an error.
        GaveUp = "gave-up",
        /// It fell silent and its peers dropped it: dead, frozen or cut off.
        Lost = "lost",
        NoQuorum = "no-quorum",
        /// It holds up the commits of the cluster.
        Blocking = "blocking",
        /// Its commits stand.
        Stalled = "stalled",
        /// Its commits wait for another node.
        Waiting = "waiting",
        /// It left the group; its process may still run.
        Left = "left",
        /// It runs without Galera.
        Standalone = "standalone",
        /// It starts, or waits for its data.
        Joining = "joining",
        Stopping = "stopping",
        Unknown = "unknown",
        Stopped = "stopped",
        /// It gives its data to a joiner, or was desynced.
        Donor = "donor",
        /// It lives; no line tells more.
        Running = "running",
        Serving = "serving",
    }
}

impl State {
    /// It has the data of the cluster and is part of it.
    pub fn serves(self) -> bool {
        matches!(self, Self::Serving | Self::Donor | Self::Running)
    }

    /// It does not serve, and nobody wanted that.
    pub fn is_broken(self) -> bool {
        matches!(self, Self::Killed | Self::Crashed | Self::GaveUp | Self::Lost | Self::NoQuorum)
    }

    /// No process of it runs, for all that is known.
    pub fn has_ended(self) -> bool {
        matches!(self, Self::Killed | Self::Crashed | Self::GaveUp | Self::Lost | Self::Stopped)
    }

    /// What stands before "since", and what in brackets behind it.
    pub fn words(self) -> (&'static str, &'static str) {
        match self {
            Self::Killed => ("down", "killed"),
            Self::Crashed => ("down", "crashed"),
            Self::GaveUp => ("down", "gave up"),
            Self::Lost => ("gone", "no answer to the peers"),
            Self::NoQuorum => ("without quorum", ""),
            Self::Blocking => ("holding up commits", ""),
            Self::Waiting => ("only waiting", ""),
            Self::Left => ("out of the cluster", ""),
            Self::Standalone => ("running without Galera", ""),
            Self::Stopped => ("stopped in order", ""),
            Self::Donor => ("donor or desynced", ""),
            other => (other.as_str(), ""),
        }
    }
}
