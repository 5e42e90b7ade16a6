//! Reconstructs inconsistency votes: on which nodes a write-set failed, which side won, and whether the majority may be
//! wrong.
//!
//! A node whose applier fails starts a vote on the error (`gcs/src/gcs_group.cpp`). The majority stays and the minority
//! leaves the cluster, even if it is the majority that has lost data.

use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::{Event, GaleraId, Gtid};

use super::{ClusterModel, Moment};
use crate::ids::LogId;
use crate::log::Log;
use crate::thresholds::VOTE_TRIGGER_WINDOW;

/// One inconsistency vote, merged from all logs.
#[derive(Debug)]
pub struct Ballot<'a> {
    /// The write-set that the vote is about.
    pub gtid: &'a Gtid,
    /// When the first member logged the vote, in cluster time.
    pub at: Option<NaiveDateTime>,
    /// The first line about the vote.
    pub line: Moment,
    /// The error that the nodes voted with.
    pub error: Option<&'a str>,
    /// The table of the row event that failed, if an applier logged it.
    pub table: Option<&'a str>,
    /// Whether each voter applied the write-set, by node name.
    pub votes: BTreeMap<&'a str, bool>,
    /// Whether the nodes that applied the write-set won, or `None` if no log contains the result.
    pub has_success_won: Option<bool>,
    /// The nodes that declared themselves inconsistent and left, sorted by name.
    pub expelled: Vec<&'a str>,
}

impl<'a> Ballot<'a> {
    /// Returns the table of the vote as `schema.table`, if the applier or the error names it. No row event is logged for
    /// a table that does not exist.
    pub fn affected_table(&self) -> Option<&'a str> {
        let quoted = || self.error?.split('\'').nth(1).filter(|name| name.contains('.') && !name.contains(' '));
        self.table.or_else(quoted)
    }

    fn new(gtid: &'a Gtid, line: Moment) -> Self {
        let (at, error, table, votes, has_success_won, expelled) = Default::default();
        Self { gtid, at, line, error, table, votes, has_success_won, expelled }
    }

    /// Records the vote of a node, which `line` reports at the cluster time `at`. Only its first vote counts.
    fn add_vote(&mut self, node: &'a str, hash: &str, error: Option<&'a str>, line: Moment, at: Option<NaiveDateTime>) {
        if self.votes.is_empty() {
            (self.at, self.line) = (at, line);
        }
        self.votes.entry(node).or_insert(is_success(hash));
        if self.error.is_none() {
            self.error = error.map(str::trim);
        }
    }

    /// Records that a node has declared itself inconsistent.
    fn add_expelled(&mut self, node: &'a str) {
        if !self.expelled.contains(&node) {
            self.expelled.push(node);
            self.expelled.sort_unstable();
        }
    }

    /// Returns the names of the nodes that applied the write-set, or of those that failed to.
    pub fn voters(&self, has_applied: bool) -> Vec<&'a str> {
        self.votes.iter().filter(|(_, vote)| **vote == has_applied).map(|(name, _)| *name).collect()
    }

    /// Returns whether success won without a majority, as it does in a vote of one against one. Such a vote proves only
    /// that the nodes differ. An arbitrator neither votes nor is counted.
    pub fn is_tied(&self) -> bool {
        self.has_success_won == Some(true) && (1..=self.voters(false).len()).contains(&self.voters(true).len())
    }
}

/// A write-set that failed to apply, which may have triggered a vote.
struct ApplierError<'a> {
    at: NaiveDateTime,
    table: &'a str,
}

impl<'a> ClusterModel<'a> {
    /// Returns the inconsistency votes in time order.
    pub fn votes(&self) -> Vec<Ballot<'a>> {
        self.votes_of(|_| true)
    }

    /// Works like [`Self::votes`] for the logs that `is_included` accepts.
    pub(super) fn votes_of(&self, is_included: impl Fn(&Log) -> bool) -> Vec<Ballot<'a>> {
        let mut ballots: BTreeMap<(GaleraId, i64), Ballot<'a>> = BTreeMap::new();
        let mut applier_errors: Vec<ApplierError<'a>> = Vec::new();
        let mut last_vote_by_log: BTreeMap<LogId, (GaleraId, i64)> = BTreeMap::new();

        for (log, timed) in self.merged_events_of(is_included, is_about_vote) {
            let line = Moment::new(self.logs, log, timed.position());
            match &timed.event {
                Event::ApplierError { table, .. } => {
                    applier_errors.extend(timed.at.map(|at| ApplierError { at, table: table.as_str() }))
                }
                Event::Vote { name, gtid, hash, error, .. } => {
                    let key = (gtid.uuid, gtid.seqno);
                    let ballot = ballots.entry(key).or_insert_with(|| Ballot::new(gtid, line));
                    ballot.add_vote(name.as_str(), hash, error.as_deref(), line, timed.at);
                    ballot.table = ballot.table.or(table_of_nearby_error(&applier_errors, timed.at));
                    last_vote_by_log.insert(log, key);
                }
                Event::VoteResult { gtid, winner } => {
                    let ballot = ballots.entry((gtid.uuid, gtid.seqno)).or_insert_with(|| Ballot::new(gtid, line));
                    ballot.at = ballot.at.or(timed.at);
                    ballot.has_success_won.get_or_insert(is_success(winner));
                }
                Event::Inconsistent { gtid } => {
                    let key = gtid.as_ref().map(|gtid| (gtid.uuid, gtid.seqno)).or(last_vote_by_log.get(&log).cloned());
                    let Some(ballot) = key.and_then(|key| ballots.get_mut(&key)) else { continue };
                    ballot.add_expelled(self.logs[log].name());
                }
                _ => {}
            }
        }

        // The provider logs the result of the last vote again after each state exchange, so a result alone is not a vote.
        ballots.retain(|_, ballot| !ballot.votes.is_empty() || !ballot.expelled.is_empty());
        let mut votes: Vec<Ballot<'a>> = ballots.into_values().collect();
        votes.sort_by_key(|ballot| (ballot.at, ballot.gtid.uuid, ballot.gtid.seqno));
        votes
    }
}

fn is_about_vote(event: &Event) -> bool {
    matches!(
        event,
        Event::ApplierError { .. } | Event::Vote { .. } | Event::VoteResult { .. } | Event::Inconsistent { .. }
    )
}

fn table_of_nearby_error<'a>(errors: &[ApplierError<'a>], at: Option<NaiveDateTime>) -> Option<&'a str> {
    let at = at?;
    errors.iter().rfind(|error| (at - error.at).abs() <= VOTE_TRIGGER_WINDOW).map(|error| error.table)
}

/// Returns whether a vote hash is all zeros, which means that the write-set was applied successfully.
fn is_success(hash: &str) -> bool {
    hash.bytes().all(|digit| digit == b'0')
}
