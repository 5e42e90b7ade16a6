//! Typed indexes of logs, clusters and bursts, which keep one kind of index from being used as another.

use std::ops::Index;

use galera_rca_rules::table::MatchId;

use super::log::Log;

/// The position of a log among the logs that are analyzed together. `logs[id]` returns that log, and panics if the id
/// belongs to a longer list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId(usize);

impl LogId {
    /// Returns the id of the log at this zero-based index.
    pub const fn new(index: usize) -> Self {
        Self(index)
    }

    /// Returns the zero-based index, for tables that have one entry per log.
    pub const fn index(self) -> usize {
        self.0
    }
}

impl Index<LogId> for [Log] {
    type Output = Log;

    fn index(&self, id: LogId) -> &Log {
        &self[id.0]
    }
}

impl Index<LogId> for Vec<Log> {
    type Output = Log;

    fn index(&self, id: LogId) -> &Log {
        &self[id.0]
    }
}

/// Iterates over the logs with their ids, like [`Iterator::enumerate`].
pub fn logs_with_ids(logs: &[Log]) -> impl DoubleEndedIterator<Item = (LogId, &Log)> {
    logs.iter().enumerate().map(|(index, log)| (LogId(index), log))
}

/// Identifies one of the clusters that the analyzed logs belong to. Larger clusters have lower ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(usize);

impl ClusterId {
    /// The cluster that most logs belong to, and that the verdict is about.
    pub const MAIN: Self = Self(0);

    /// Returns the id of the cluster at this zero-based index.
    pub const fn new(index: usize) -> Self {
        Self(index)
    }

    /// Returns the zero-based index.
    pub const fn index(self) -> usize {
        self.0
    }
}

/// The position of a burst among the bursts that one log has for one match id. Later bursts have greater ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BurstId(pub(crate) usize);

/// Identifies one burst among all analyzed logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BurstRef {
    pub log: LogId,
    /// The rule or event that the lines of the burst matched.
    pub match_id: MatchId,
    pub burst: BurstId,
}
