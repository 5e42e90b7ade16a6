//! Decides whether the evidence proves that the cluster has all data of a node.
//!
//! The replay reports what the lines show, and an excerpt can lack the vote or the run without Galera that matters. A proof
//! therefore needs the node's own history since it was last a member, and that of a member since then.

use std::collections::BTreeSet;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::{BootstrapPoint, DataHistory, Formation, Standing};
use crate::cluster::{ClusterModel, Moment, NodeHistory};
use crate::facts::LogFact;
use crate::identity::id::is_same_id;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::membership::{DepartureKind, MembershipRecord, View};
use crate::process::{AbsenceSign, LinePosition, ServerProcess};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, EvsTimeouts};

impl<'a> ClusterModel<'a> {
    /// Returns the history of the data in a cluster, if it has a member's log.
    pub fn data_history_of(&self, cluster: ClusterId) -> Option<&DataHistory> {
        self.data_histories().iter().find(|(id, _)| *id == cluster).map(|(_, history)| history)
    }

    /// Returns whether the node's own log reaches back to a time at which it was a member with the data of its cluster, and
    /// lacks no line since.
    pub fn has_own_history(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node) else { return false };
        last_membership(log)
            .is_some_and(|(record, _)| self.is_complete_since(node, log.cluster_time(record.position.time)))
    }

    /// Returns whether the server with the member UUID `id` was a data node of the last view in which `node` was a member.
    /// Every start changes that UUID, so a server that still has it also has all writes of that view.
    pub fn was_in_last_view(&self, id: &str, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node) else { return false };
        let Some((_, view)) = last_membership(log) else { return false };
        let is_arbitrator = self.name_of_id(log, id).is_some_and(|name| self.is_arbitrator(node.cluster, name));
        !is_arbitrator && view.members.iter().any(|member| is_same_id(member, id))
    }

    /// Returns whether the node has joined by IST after a bootstrap that no log shows and that may have been behind it, and
    /// has not received an SST since.
    pub fn may_have_joined_fork(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node) else { return false };
        let Some(join) = log.membership.view_sequence.last_break else { return false };

        let mut ssts = log.processes.iter().filter(|process| process.availability.sst_received.is_some());
        let bootstrap = self.data_history_of(node.cluster).and_then(|history| history.bootstraps.last());
        let is_replayed = bootstrap.is_some_and(|point| point.line.at > log.cluster_time(join.after));
        !is_replayed && !ssts.any(|process| process.number >= join.process)
    }

    /// Returns whether the node may have rows that never got a seqno, although it has been a member with them.
    pub fn may_have_unreplicated_rows(&self, node: &NodeHistory<'_>) -> bool {
        let data = self.data_history_of(node.cluster).and_then(|history| history.node(node.name));
        node.live.collection.is_some_and(|collection| collection.has_other_engines == Some(true))
            || node.live.has_row_filter
            || data.is_some_and(|data| data.has_kept_local_run && !data.is_member)
            || self.has_own_import(node)
            || self.has_unlogged_run(node)
    }

    /// Returns whether the files of the node show a server at a time at which its log shows none, and no SST has replaced
    /// them since. That server may have run without Galera.
    pub(super) fn has_unlogged_run(&self, node: &NodeHistory<'_>) -> bool {
        let Some((collection, log)) = node.live.collection.zip(self.log_of(node)) else { return false };
        let Some(last_run) = collection.last_run_time.filter(|_| node.has_user_databases() != Some(false)) else {
            return false;
        };
        let age_at = |line: LinePosition| collection.age_at(last_run, line.time?);
        let is_later = |line: LinePosition| age_at(line).is_some_and(|age| age > TimeDelta::zero());

        let has_begun = |process: &&ServerProcess| !process.started.is_some_and(is_later);
        let logged_end = servers(log).rfind(has_begun).and_then(proven_end);
        logged_end.and_then(age_at).is_some_and(|age| age < -CLOCK_SKEW)
            && !node.ssts.iter().any(|sst| is_later(sst.position))
    }

    /// Returns whether the node has imported a tablespace since its last SST, and no peer is known to have imported it too.
    fn has_own_import(&self, node: &NodeHistory<'_>) -> bool {
        let peers = || self.data_nodes_of(node.cluster).filter(|peer| peer.name != node.name);
        self.imported_tables(node).iter().any(|table| !peers().any(|peer| self.imported_tables(peer).contains(table)))
    }

    /// Returns the tables whose tablespaces the node has imported since its last SST.
    fn imported_tables(&self, node: &NodeHistory<'_>) -> Vec<&str> {
        let Some((id, log)) = node.log.zip(self.log_of(node)) else { return Vec::new() };
        let mut tables = Vec::new();
        for timed in log.event_log.local_changes.iter() {
            let Event::TablespaceImported { table } = &timed.event else { continue };
            let line = Moment::new(self.logs(), id, timed.position());
            if !node.ssts.iter().any(|sst| line.is_above(*sst)) {
                tables.push(table.as_str());
            }
        }
        tables
    }

    /// Returns the time on the node's own clock at which its evidence ends, for a node that is out of service.
    pub fn end_of_own_evidence(&self, node: &NodeHistory<'_>) -> Option<Timestamp> {
        let (log, outage) = (self.log_of(node)?, node.open_outage()?);
        if let Some(own) = node.live.collection.and_then(|collection| collection.at) {
            // One time for the nodes of one collection gives them the same command.
            let all = self.nodes_of(node.cluster).filter_map(|other| other.live.collection?.at);
            let near = all.filter(|time| own.utc_or_local() - time.utc_or_local() <= CLOCK_SKEW);
            return near.min_by_key(Timestamp::utc_or_local);
        }

        // The later lines of systemd can be those of a run whose server has logged to another file.
        let shut_down = servers(log).next_back().filter(|last| last.ending == ProcessEnding::Shutdown);
        if let Some(end) = shut_down.and_then(|last| last.ended?.time) {
            return Some(end);
        }

        // A server that dies logs nothing, so its last line can be that of its start.
        let last = log.files.iter().filter_map(|file| file.last_time).max_by_key(Timestamp::utc_or_local)?;
        let silence = outage.start.at? - log.cluster_time(Some(last))?;
        Some(Timestamp { time: last.time.checked_add_signed(silence.max(TimeDelta::zero()))?, ..last })
    }

    /// Returns whether nothing suggests that the node's log lacks a line after the cluster time `since`.
    fn is_complete_since(&self, node: &NodeHistory<'_>, since: Option<NaiveDateTime>) -> bool {
        let Some((id, log)) = node.log.zip(self.log_of(node)) else { return false };
        let coverage = &self.coverage()[id.index()];
        let has_dropped_lines =
            coverage.last_suppression.is_some() && log.cluster_time(coverage.last_suppression) >= since;
        let lacks_lines = has_dropped_lines || log.files.iter().any(|file| file.is_partly_read) || may_be_filtered(log);
        !coverage.is_outdated && !lacks_lines && coverage.missing_rotations.is_empty()
    }

    /// Returns whether the log of a node begins before it left the cluster, and `peer` has run without interruption since it
    /// logged that departure. The logs of a stable cluster have no earlier view.
    fn is_departure_witnessed(&self, node: &NodeHistory<'_>, peer: &NodeHistory<'_>) -> bool {
        let (Some(own_log), Some(log), [outage]) = (self.log_of(node), self.log_of(peer), &node.outages[..]) else {
            return false;
        };
        let Some(left) = outage.start.at.filter(|_| outage.end.is_none()) else { return false };
        let first_line = own_log.cluster_time(own_log.files.iter().find_map(|file| file.first_time));
        let was_member = own_log.processes.first().is_some_and(|first| !first.start_seen && had_state(first));
        if !was_member || first_line.is_none_or(|begins| begins > left) || !self.is_complete_since(node, Some(left)) {
            return false;
        }

        let tolerance = EvsTimeouts::of(log).inactive;
        let has_lost_member = log.membership.views().any(|(record, view)| {
            let is_near = log.cluster_time(record.position.time).is_some_and(|at| (at - left).abs() <= tolerance);
            let may_be_node =
                |id| self.name_of_id(log, id).is_none_or(|name| self.display_name(log.cluster, name) == node.name);
            let is_of_present_run = log.last_process().is_some_and(|last| last.number == record.process);
            is_near && is_of_present_run && view.departures.iter().any(|lost| may_be_node(&lost.id))
        });
        let has_rejoined = peer.outages.iter().any(|own| own.end.is_some_and(|end| end.at >= Some(left)));
        let is_running = peer.is_serving() || peer.present_state() == Some(OperationalState::NonPrimary);
        has_lost_member && is_running && !has_rejoined && self.is_complete_since(peer, Some(left))
    }

    /// Returns whether the evidence proves that an SST would erase no data that only this node has.
    pub fn is_data_proven(&self, node: &NodeHistory<'_>) -> bool {
        if node.has_user_databases() == Some(false) {
            return true;
        }
        let Some(history) = self.data_history_of(node.cluster) else { return false };
        let peers = Vec::from_iter(self.data_nodes_of(node.cluster).filter(|peer| peer.name != node.name));
        let standing = history.node(node.name).map_or(&Standing::Unknown, |data| &data.standing);
        if matches!(standing, Standing::Unique(_))
            || self.may_have_joined_fork(node)
            || self.may_have_unreplicated_rows(node)
        {
            return false;
        }

        let has_stayed_member = |peer: &NodeHistory<'_>| {
            let id = peer.live.status().and_then(|status| status.member_id.as_deref());
            peer.is_serving() && id.is_some_and(|id| self.was_in_last_view(id, node)) && self.has_own_history(node)
        };
        if peers.iter().any(|peer| has_stayed_member(peer) || self.is_departure_witnessed(node, peer)) {
            return true;
        }

        // Without a primary component, the running nodes are those that will restore the last one.
        let is_in_cluster = |peer: &NodeHistory<'_>| match history.is_running {
            true => history.node(peer.name).is_some_and(|data| data.is_member),
            false => peer.present_state() == Some(OperationalState::NonPrimary) || self.awaits_primary(peer),
        };
        matches!(standing, Standing::Contained)
            && self.has_own_history(node)
            && peers.iter().any(|peer| is_in_cluster(peer) && self.has_own_history(peer))
    }

    /// Returns the `pc.bootstrap` that has formed the running component, and the names or IDs of the nodes that it has left
    /// out, if no evidence is from any of those. They may be a second primary component.
    pub fn unseen_side_of_forced_primary(&self, cluster: ClusterId) -> Option<(&BootstrapPoint, Vec<String>)> {
        let history = self.data_history_of(cluster).filter(|history| history.is_running)?;
        let point = history.formations.last().filter(|point| point.formation == Formation::Forced)?;

        // The last state of a node that was lost can still be that of a member, so only the views count.
        let log = &self.logs()[point.line.log];
        let (_, last_view) = log.membership.views().rfind(|(_, view)| view.is_primary)?;
        let members = Vec::from_iter(last_view.members.iter().filter_map(|id| self.name_of_id(log, id)));
        let is_left_out = |node: &&NodeHistory<'_>| {
            let has_returned = node.primary_entries.iter().any(|entry| entry.at >= point.line.at);
            let is_member = members.iter().any(|name| self.display_name(cluster, name) == node.name);
            !is_member && !has_returned && !point.founders.iter().any(|founder| founder == node.name)
        };
        let mut left_out = Vec::from_iter(self.data_nodes_of(cluster).filter(is_left_out));
        if left_out.iter().any(|node| node.log.is_some() || node.live.present.is_some()) {
            return None;
        }

        // A node that has left in good order was no part of the partition.
        left_out.retain(|node| node.present_state() != Some(OperationalState::Disconnected));
        let mut names = Vec::from_iter(left_out.iter().map(|node| node.name.to_owned()));
        if names.is_empty() {
            names = self.unnamed_members_before(point, last_view);
        }
        (!names.is_empty()).then_some((point, names))
    }

    /// Returns the IDs of the members that `point` has left out and that no line names, unless the `last` view is as
    /// large again.
    fn unnamed_members_before(&self, point: &BootstrapPoint, last: &View) -> Vec<String> {
        let log = &self.logs()[point.line.log];
        let is_earlier = |record: &MembershipRecord| record.position.time < point.line.position.time;
        let views = Vec::from_iter(log.membership.views());
        let forced = views.iter().position(|(record, view)| view.is_primary && !is_earlier(record));
        let (earlier, later) = views.split_at(forced.unwrap_or(0));

        let mut lost = BTreeSet::new();
        for (_, view) in earlier.iter().rev().take_while(|(_, view)| !view.is_primary) {
            let partitioned = view.departures.iter().filter(|departure| departure.kind != DepartureKind::Graceful);
            lost.extend(partitioned.map(|departure| departure.id.to_string()));
        }
        let size_before = later.first().map_or(0, |(_, view)| view.members.len()) + lost.len();
        lost.retain(|id| last.members.len() < size_before && self.name_of_id(log, id).is_none());
        lost.into_iter().filter(|id| last.members.iter().all(|member| **member != **id)).collect()
    }
}

/// Iterates over the processes of a log, without those that only recover the position.
fn servers(log: &Log) -> impl DoubleEndedIterator<Item = &ServerProcess> {
    log.processes.iter().filter(|process| process.ending != ProcessEnding::Recovery)
}

/// Returns the line that shows the end of a process, or `None` if only the start of the next one shows it.
fn proven_end(process: &ServerProcess) -> Option<LinePosition> {
    if matches!(process.ending, ProcessEnding::Shutdown | ProcessEnding::Abort | ProcessEnding::Crash) {
        return process.ended;
    }
    let absence = process.absence.as_ref().filter(|absence| absence.sign != AbsenceSign::Start)?;
    Some(absence.line.position)
}

/// Returns the last primary view in which the server of a log had the data of its cluster.
fn last_membership(log: &Log) -> Option<(&MembershipRecord, &View)> {
    let was_member_in = |process: usize| log.process(process).is_some_and(had_state);
    log.membership.views().rfind(|(record, view)| view.is_primary && was_member_in(record.process))
}

/// Returns whether a server that was in a primary view also had the data of that cluster. A joiner is in the view first.
fn had_state(process: &ServerProcess) -> bool {
    let has = |state| process.availability.changes.iter().any(|change| change.state == state);
    has(OperationalState::Synced) || !(process.start_seen || has(OperationalState::Joining))
}

/// Returns whether somebody may have kept only the lines of Galera, among which a run without it leaves no trace.
fn may_be_filtered(log: &Log) -> bool {
    !log.is_collected && log.facts.get(LogFact::ServerVersion).is_none()
}
