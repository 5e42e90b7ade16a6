//! Finds the changes that happened on only some nodes, and follows them through later SSTs.
//!
//! Each node runs DDL itself, and by default stays Synced if that fails (`wsrep_ignore_apply_errors`). An import of a
//! tablespace is not replicated at all. An SST gives the joiner the donor's data, with or without the change.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::version::Version;
use galera_rca_log::parse::vocabulary::{TransferKind, TransferOutcome};

use super::transfers::TransferFacts;
use super::{ClusterModel, Moment, NodeHistory};
use crate::facts::LogFact;
use crate::ids::{ClusterId, logs_with_ids};
use crate::statement::Statement;

/// The nodes have failed on the same statement if they logged it within this time. A long `ALTER TABLE` can fail on one
/// node minutes after another.
const SAME_STATEMENT_WINDOW: TimeDelta = TimeDelta::minutes(5);

/// An operator imports a table on one node after another within this time.
const SAME_IMPORT_WINDOW: TimeDelta = TimeDelta::hours(24);

/// Before this release, the node whose client sent a failed statement did not log it.
const ORIGIN_LOGS_ERRORS_SINCE: Version = Version(10, 5, 0);

/// A statement that only some nodes skipped, or a tablespace that only some imported. Names are not escaped.
#[derive(Clone, Debug)]
pub struct LocalChange<'a> {
    pub kind: LocalChangeKind<'a>,
    /// The first line that shows it.
    pub line: Moment,
    /// The nodes that logged it.
    pub logged_by: Vec<&'a str>,
    /// The members whose logs cover that time without it. Never empty.
    pub unaffected: Vec<&'a str>,
    /// The SSTs that have passed its result on to a node that did not have it.
    pub copies: Vec<Sst<'a>>,
    /// The nodes whose data has its result at the end of the evidence. Never empty.
    pub affected_now: Vec<&'a str>,
    /// The nodes whose data does not. Never empty.
    pub unaffected_now: Vec<&'a str>,
}

/// What happened on only some nodes.
#[derive(Clone, Debug)]
pub enum LocalChangeKind<'a> {
    Skipped {
        statement: Statement,
        error: &'a str,
        code: Option<u32>,
    },
    /// `table` is the exported table as `schema.table`.
    Imported {
        table: &'a str,
    },
}

/// An SST that has completed.
#[derive(Clone, Copy, Debug)]
pub struct Sst<'a> {
    pub donor: &'a str,
    pub joiner: &'a str,
    /// The line of the request.
    pub line: Moment,
}

/// One line about a change that may be local.
struct Sighting<'a> {
    node: &'a str,
    line: Moment,
    at: NaiveDateTime,
    event: &'a Event,
}

impl<'a> LocalChange<'a> {
    /// Gives the joiner of an SST the donor's data, with or without the change.
    fn follow_sst(&mut self, sst: Sst<'a>) {
        let was_affected = self.affected_now.contains(&sst.joiner);
        self.affected_now.retain(|node| *node != sst.joiner);
        self.unaffected_now.retain(|node| *node != sst.joiner);

        if self.affected_now.contains(&sst.donor) {
            self.affected_now.push(sst.joiner);
            if !was_affected {
                self.copies.push(sst);
            }
        } else if self.unaffected_now.contains(&sst.donor) {
            self.unaffected_now.push(sst.joiner);
        }
    }
}

impl<'a> LocalChangeKind<'a> {
    /// Returns the change that an event reports, or `None` if it reports none or its statement is not recognized.
    fn of_event(event: &'a Event) -> Option<Self> {
        match event {
            Event::StatementSkipped { error, database, query, code } => {
                let statement = Statement::parse(query, database)?.with_table_of_error(error);
                Some(Self::Skipped { statement, error, code: *code })
            }
            Event::TablespaceImported { table } => Some(Self::Imported { table }),
            _ => None,
        }
    }
}

impl<'a> ClusterModel<'a> {
    /// Returns the changes of the main cluster in which its nodes still differ, oldest first. A statement that failed on
    /// every node is not among them.
    pub fn local_changes(&self) -> Vec<LocalChange<'a>> {
        let mut by_subject: BTreeMap<(&str, &str), Vec<Sighting<'a>>> = BTreeMap::new();
        for (id, log) in logs_with_ids(self.logs).filter(|(_, log)| log.cluster == ClusterId::MAIN) {
            for timed in log.event_log.local_changes.iter() {
                let subject = match &timed.event {
                    Event::StatementSkipped { database, query, .. } => (database.as_str(), query.as_str()),
                    Event::TablespaceImported { table } => ("", table.as_str()),
                    _ => continue,
                };
                let line = Moment::new(self.logs, id, timed.position());
                let sighting = line.at.map(|at| Sighting { node: log.name(), line, at, event: &timed.event });
                by_subject.entry(subject).or_default().extend(sighting);
            }
        }
        if by_subject.is_empty() {
            return Vec::new();
        }

        let (ssts, mut changes) = (self.completed_ssts(), Vec::new());
        for mut sightings in by_subject.into_values() {
            // A joiner replays in its IST what the others have failed on long before.
            let has_serving = sightings.iter().any(|sighting| self.was_serving(sighting));
            sightings.retain(|sighting| !has_serving || self.was_serving(sighting));
            sightings.sort_by_key(|sighting| sighting.at);
            let executions = group_by_execution(sightings, &ssts);
            changes.extend(executions.iter().filter_map(|group| self.local_change(group, &ssts)));
        }
        changes.sort_by_key(|change| (change.line.at, change.line.log, change.line.position.line));
        changes
    }

    /// Returns the SSTs of the main cluster that have completed, oldest first.
    pub fn completed_ssts(&self) -> Vec<Sst<'a>> {
        let mut ssts = Vec::new();
        for request in self.transfers(ClusterId::MAIN) {
            let Some((&(log, timed), donor)) = request.confirmed_by.first().zip(request.donor) else { continue };
            let facts = TransferFacts::new(&request);
            let is_complete_sst =
                facts.kind() == TransferKind::Sst && facts.outcome(&request) == TransferOutcome::Complete;
            if is_complete_sst {
                let [donor, joiner] = [donor, request.joiner].map(|name| self.display_name(ClusterId::MAIN, name));
                ssts.push(Sst { donor, joiner, line: Moment::new(self.logs, log, timed.position()) });
            }
        }
        ssts
    }

    fn was_serving(&self, sighting: &Sighting<'_>) -> bool {
        self.node_of_log(sighting.line.log).is_some_and(|node| is_serving_at(node, sighting.at))
    }

    /// Returns the change that `sightings` show, or `None` if no node differs in it.
    fn local_change(&self, sightings: &[Sighting<'a>], ssts: &[Sst<'a>]) -> Option<LocalChange<'a>> {
        let first = sightings.first()?;
        let kind = LocalChangeKind::of_event(first.event)?;

        let mut logged_by = Vec::from_iter(sightings.iter().map(|sighting| sighting.node));
        logged_by.sort_unstable();
        logged_by.dedup();
        let peers = self.data_nodes_of(ClusterId::MAIN).filter(|node| !logged_by.contains(&node.name));
        let unaffected =
            Vec::from_iter(peers.filter(|node| self.would_have_logged(node, first.at)).map(|node| node.name));

        let mut change = LocalChange {
            kind,
            line: first.line,
            copies: Vec::new(),
            affected_now: logged_by.clone(),
            unaffected_now: unaffected.clone(),
            logged_by,
            unaffected,
        };

        // The donor's data is copied after the request, so a request in the same second may have the change. The joiner of
        // that request cannot be among the nodes that were serving afterward.
        let is_later = |sst: &&Sst<'_>| sst.line.at > Some(first.at) || first.line.is_above(sst.line);
        for sst in ssts.iter().filter(is_later) {
            change.follow_sst(*sst);
        }
        change.affected_now.sort_unstable();
        change.unaffected_now.sort_unstable();

        let still_differs = !change.affected_now.is_empty() && !change.unaffected_now.is_empty();
        still_differs.then_some(change)
    }

    /// Returns whether a node was a member at the cluster time `at`, and its log would show a failed statement then.
    fn would_have_logged(&self, node: &NodeHistory<'_>, at: NaiveDateTime) -> bool {
        let Some((id, log)) = node.log.zip(self.log_of(node)) else { return false };
        let coverage = &self.coverage()[id.index()];
        let begins = log.cluster_time(log.files.iter().find_map(|file| file.first_time));
        let oldest_kept = log.event_log.local_changes.iter().next().and_then(|oldest| log.cluster_time(oldest.time));
        let has_dropped_lines = log.event_log.may_have_dropped_local_changes() && oldest_kept > Some(at);
        let version = log.facts.get(LogFact::ServerVersion).and_then(Version::parse);
        is_serving_at(node, at)
            && begins.is_some_and(|begins| begins <= at)
            && (!coverage.is_outdated || log.cluster_time(coverage.until) >= Some(at))
            && log.cluster_time(coverage.last_suppression) < Some(at)
            && !has_dropped_lines
            && version.is_none_or(|version| version >= ORIGIN_LOGS_ERRORS_SINCE)
    }
}

/// Groups the sightings of one statement or table, which are in time order, by the execution that they report. Each node
/// logs an execution once, so its line belongs to the nearest execution that lacks one of that node.
fn group_by_execution<'a>(sightings: Vec<Sighting<'a>>, ssts: &[Sst<'_>]) -> Vec<Vec<Sighting<'a>>> {
    let mut groups: Vec<Vec<Sighting<'_>>> = Vec::new();
    for sighting in sightings {
        let is_import = matches!(sighting.event, Event::TablespaceImported { .. });
        let window = if is_import { SAME_IMPORT_WINDOW } else { SAME_STATEMENT_WINDOW };
        let is_open = |group: &&mut Vec<Sighting<'_>>| {
            // A node that is still running a statement stalls the cluster, so nobody rebuilds another node meanwhile.
            let is_between = |sst: &Sst<'_>| sst.line.at.is_some_and(|at| group[0].at < at && at < sighting.at);
            sighting.at - group[0].at <= window
                && group.iter().all(|other| other.node != sighting.node)
                && (is_import || !ssts.iter().any(is_between))
        };
        match groups.iter_mut().filter(is_open).min_by_key(|group| sighting.at - group[0].at) {
            Some(group) => group.push(sighting),
            None => groups.push(vec![sighting]),
        }
    }
    groups
}

/// Returns whether a node served clients at some time within the second that begins at `at`.
fn is_serving_at(node: &NodeHistory<'_>, at: NaiveDateTime) -> bool {
    // A vote can follow a skipped statement within the same second.
    let around = [at - TimeDelta::seconds(1), at];
    let is_available = |interval: &super::StateInterval| interval.state.is_available();
    around.into_iter().any(|time| node.interval_at(time).is_some_and(is_available))
        || node.intervals.iter().any(|interval| interval.start.at == Some(at) && is_available(interval))
}
