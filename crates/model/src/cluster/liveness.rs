//! Decides whether a node whose log ends in service is still running.
//!
//! A log can prove that its server ended, but never that it still runs, because neither an idle nor a killed server
//! logs anything. Another member would log the loss of the node, but only if that member is still running itself.

use std::collections::BTreeSet;

use chrono::TimeDelta;
use galera_rca_log::parse::event::GaleraId;

use super::node::NodeHistory;
use super::{Basis, ClusterModel, Moment, StateInterval};
use crate::identity::id::{first_group, is_same_id};
use crate::ids::ClusterId;
use crate::log::Log;
use crate::membership::{DepartureKind, MembershipRecord, View};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, EvsTimeouts, INCIDENT_GAP};

impl<'a> ClusterModel<'a> {
    /// Returns the nodes of which a running peer would have logged the loss.
    pub fn confirmed_by_peers(&self) -> BTreeSet<(ClusterId, &'a str)> {
        let incomplete_clusters: BTreeSet<ClusterId> =
            self.nodes().filter(|node| node.open_outage().is_some()).map(|node| node.cluster).collect();
        let mut witnesses = Vec::new();
        let mut missed_ids: Vec<&GaleraId> = Vec::new();
        for node in self.nodes() {
            let Some(log) = self.log_of(node) else { continue };
            let may_have_died = self.has_missed_death(log) || log.membership.misses_unnamed_peer();
            // Once a member has gone, silence may be the next step of an outage. Two silent logs then prove nothing.
            let has_lost_member = last_view(log).is_some_and(|(_, view)| !view.departures.is_empty());
            let is_complete = !has_lost_member && !incomplete_clusters.contains(&node.cluster);
            let is_credible = is_complete || has_activity_after_last_view(log);
            if is_in_service(node, log) && is_credible && !may_have_died {
                witnesses.push(log);
                missed_ids.extend(log.membership.failing_peers());
            }
        }
        let mut confirmed = BTreeSet::new();
        for node in self.nodes() {
            let Some(log) = self.log_of(node).filter(|log| !log.is_reversed()) else { continue };
            let is_missed = missed_ids.iter().any(|id| self.name_of_id(log, id) == Some(node.name));
            if !is_missed && witnesses.iter().any(|witness| self.is_watching(witness, log, node)) {
                confirmed.insert((node.cluster, node.name));
            }
        }
        confirmed
    }

    /// Returns whether a member was killed in the last view of a log, and the log has no view without it. Its own server
    /// may then have died at the same time.
    pub fn has_missed_death(&self, log: &Log) -> bool {
        let view_id = last_view(log).and_then(|(_, view)| view.id);
        view_id.is_some_and(|id| self.view_index.last_before_kill.contains(&id)) || self.missed_loss(log).is_some()
    }

    /// Returns whether the log of an arbitrator ends in a primary component, and has missed no death of a member.
    pub fn has_serving_arbitrator(&self) -> bool {
        let is_current = |node| self.log_of(node).is_some_and(|log| !self.has_missed_death(log));
        self.nodes().any(|node| node.is_arbitrator && node.is_serving() && is_current(node))
    }

    /// Returns a member of the last view of a log whose server is gone, or was started again after that log ends and has not
    /// joined its node since. A running server would have logged the loss of that member, unless its log is an old copy.
    pub fn missed_loss(&self, log: &Log) -> Option<&NodeHistory<'_>> {
        let (_, view) = last_view(log).filter(|(_, view)| view.is_primary && !log.is_growing)?;
        let noticed_by = log.end_time()? + EvsTimeouts::of(log).suspect;
        let mut members = view.members.iter().filter_map(|id| self.node(log.cluster, self.name_of_id(log, id)?));
        members.find(|member| {
            let Some(own) = self.log_of(member) else { return false };
            let Some(outage) = member.open_outage() else {
                let started = own.last_start().and_then(|start| own.cluster_time(start.time));
                return started > Some(noticed_by) && self.is_in_last_view(own, log.name()) == Some(false);
            };
            let is_gone = member.departure() == Some(OperationalState::Down) && !std::ptr::eq(own, log);
            let is_last_view = last_view(own).is_some_and(|(_, last)| last.id == view.id);
            if is_gone && is_last_view && log.membership.failing_peers().next().is_none() {
                return true;
            }
            // A rotated log may have lost the start line of a server that is still starting.
            let waiting = member.current().filter(|_| self.awaits_primary(member)).and_then(|current| current.start.at);
            // A start that fails in its check of the options logs no start line.
            let aborted = member.current().filter(|current| current.state == OperationalState::Aborted);
            let started = own.last_start().and_then(|start| own.cluster_time(start.time)).or(waiting);
            let started = started.max(aborted.filter(|_| is_last_view).and_then(|current| current.start.at));
            let has_had_peers = member.primary_entries.last().is_some_and(|entry| entry.at > Some(noticed_by));
            let has_died = waiting.is_some()
                || member.departure() == Some(OperationalState::Killed)
                || own.last_process().is_some_and(|last| last.follows_unclean_end);
            started > Some(noticed_by) && has_died && !outage.is_planned && !has_had_peers
        })
    }

    /// Returns whether the evidence of another data node proves that it was a running member, with or without quorum, when
    /// a node logged `line`.
    pub fn has_running_member(&self, line: Moment) -> bool {
        let (own_log, Some(at)) = (&self.logs[line.log], line.at) else { return false };
        // A newly installed node has seen no outage, so nothing suggests that a silent member has died.
        let has_never_joined =
            !own_log.identity.was_in_primary && own_log.processes.iter().any(|process| process.is_unused);
        let is_member = |state: OperationalState| state.is_available() || state == OperationalState::NonPrimary;
        self.data_nodes_of(own_log.cluster).filter(|node| node.name != own_log.name()).any(|node| {
            let Some(current) = node.interval_at(at).filter(|current| current.basis == Basis::OwnLog) else {
                return false;
            };
            // A dead server looks like an idle one, so the same server must show a later sign of life.
            let later = Some(at + CLOCK_SKEW);
            let has_lived_on = match node.intervals.iter().find(|interval| interval.start.at > later) {
                Some(next) => next.process == current.process && next.state != OperationalState::Killed,
                None => {
                    node.current().is_some_and(|last| last.process == current.process && is_member(last.state))
                        && (has_never_joined
                            || node.live.status().is_some()
                            || self.log_of(node).and_then(Log::end_time) > later)
                }
            };
            is_member(current.state) && has_lived_on
        })
    }

    /// Returns whether another node with a log may have been serving clients when a node logged `line`.
    pub fn may_have_running_peer(&self, line: Moment) -> bool {
        let own_log = &self.logs[line.log];
        self.data_nodes_of(own_log.cluster).any(|node| {
            let Some(log) = self.log_of(node).filter(|log| log.name() != own_log.name()) else { return false };
            let has_missed_own_death = own_log.last_process().is_some_and(|last| last.follows_unclean_end)
                && log.end_time().map(|end| end + EvsTimeouts::of(log).suspect) < line.at
                && self.is_in_last_view(log, own_log.name()) != Some(false);
            let died_unnoticed = log.end_time() < line.at && (self.has_missed_death(log) || has_missed_own_death);
            let is_out = node
                .outage_of(line, TimeDelta::zero())
                .is_some_and(|outage| outage.start.at <= line.at || outage.has_failure);
            !died_unnoticed && !is_out && !may_have_ended_unlogged(node, line)
        })
    }

    /// Returns whether the logs of all other data nodes show that none of them could accept a connection from the node
    /// that logged `line`.
    pub fn are_peers_down(&self, line: Moment) -> bool {
        let own_log = &self.logs[line.log];
        let Some(at) = line.at.filter(|_| self.shows_cluster_outages(own_log.cluster)) else { return false };
        let peers = Vec::from_iter(self.data_nodes_of(own_log.cluster).filter(|node| node.name != own_log.name()));
        let is_listening = |node: &NodeHistory<'_>| {
            let state = node.interval_at(at).map(|interval| interval.state);
            matches!(state, None | Some(OperationalState::Joining | OperationalState::NonPrimary))
        };
        // The peers see the departure, death or freeze of a member, so no log of its own is needed to show that.
        let has_left = |node: &NodeHistory<'_>| {
            node.interval_at(at).is_some_and(|interval| {
                interval.state == OperationalState::Disconnected
                    || self.is_death_seen_by_peer(node, interval)
                    || (interval.state == OperationalState::Unreachable && self.sign_of_freeze(node).is_some())
            })
        };
        let has_log = |node: &NodeHistory<'_>| node.log.is_some() && !may_have_ended_unlogged(node, line);
        !peers.is_empty()
            && peers.iter().all(|node| (has_log(node) || has_left(node)) && !is_listening(node))
            && !self.may_have_running_peer(line)
    }

    /// Returns how a peer has lost the node, if `interval` begins with the view that shows it.
    pub(super) fn departure_kind(&self, node: &NodeHistory<'_>, interval: &StateInterval) -> Option<DepartureKind> {
        let log = (interval.basis == Basis::PeerLog).then_some(&self.logs[interval.start.log])?;
        let mut departures = log.membership.view_at(interval.start.position)?.departures.iter();
        Some(departures.find(|departure| self.name_of_id(log, &departure.id) == Some(node.name))?.kind)
    }

    /// Returns whether `interval` begins with the view of a peer whose connections show that the node's server has ended.
    pub(super) fn is_death_seen_by_peer(&self, node: &NodeHistory<'_>, interval: &StateInterval) -> bool {
        self.departure_kind(node, interval).is_some_and(|kind| kind.shows_death(&self.logs[interval.start.log]))
    }

    /// Returns whether the last view of a log has the node `name`. Returns `None` if there is no view, or if the node may be
    /// one of its unnamed members.
    pub(super) fn is_in_last_view(&self, log: &Log, name: &str) -> Option<bool> {
        let names = last_view(log)?.1.members.iter().map(|id| self.name_of_id(log, id));
        let names = Vec::from_iter(names.map(|logged| Some(self.display_name(log.cluster, logged?))));
        let is_listed = names.contains(&Some(name));
        (is_listed || !names.contains(&None)).then_some(is_listed)
    }

    /// Returns the members of the last view of a server process that have also ended without a shutdown by the next primary
    /// view of its log. A server that restores its UUID from `gvwstate.dat` increments the incarnation in its fourth group
    /// (`gcomm/src/pc.cpp`), and a shutdown deletes that file.
    pub fn members_restarted_with(&self, log: &Log, process: usize) -> Vec<&'a str> {
        let before = log.membership.views_of_processes(process..=process).next_back();
        let after = log.membership.views_of_processes(process + 1..=usize::MAX).find(|(_, view)| view.is_primary);
        let Some(((_, before), (_, after))) = before.zip(after) else { return Vec::new() };
        let has_restarted = |old: &&GaleraId| {
            after.members.iter().any(|new| first_group(new) == first_group(old) && !is_same_id(new, old))
        };
        let names = before.members.iter().filter(has_restarted).filter_map(|id| self.name_of_id(log, id));
        names.map(|name| self.display_name(log.cluster, name)).collect()
    }

    /// Returns whether the server of `witness` is in the same component as `node`, whose log is `log`.
    fn is_watching(&self, witness: &Log, log: &Log, node: &NodeHistory<'_>) -> bool {
        if std::ptr::eq(witness, log) || witness.cluster != log.cluster {
            return false;
        }
        let view_id = |log| last_view(log).and_then(|(_, view)| view.id);
        if let Some((own, other)) = view_id(log).zip(view_id(witness)) {
            // The own log may be an earlier copy, but then the witness must have the node in its view.
            let is_listed = || {
                let members = last_view(witness).map_or(&[][..], |(_, view)| &view.members);
                members.iter().any(|member| self.name_of_id(witness, member).is_some_and(|name| log.belongs_to(name)))
            };
            return own == other || (witness.end_time() > log.end_time() && is_listed());
        }
        // An idle member logs nothing for days, but it does log every change of another member.
        let last_change = node.current().filter(|current| current.state != OperationalState::Unknown);
        let end = witness.end_time().map(|end| end + CLOCK_SKEW);
        let last_change = last_change.and_then(|current| current.start.at);
        // A log that was rotated after the node's last line may have lost the view without the node.
        let start = witness.files.iter().find_map(|file| witness.cluster_time(file.first_time));
        let covers_silence = start.map(|start| start - CLOCK_SKEW) <= log.end_time().max(last_change);
        end.is_some() && end >= last_change && covers_silence
    }
}

/// Returns whether the node's log ends in service. A node that logs no state is a member if it logs group messages.
fn is_in_service(node: &NodeHistory<'_>, log: &Log) -> bool {
    node.current().map_or(!log.membership.records.is_empty(), |current| current.state.is_available())
}

fn last_view(log: &Log) -> Option<(&MembershipRecord, &View)> {
    log.membership.views().next_back()
}

/// Returns whether something shows that the server outlived the view change that it logged last.
fn has_activity_after_last_view(log: &Log) -> bool {
    // The journal would contain systemd's report of the end of the process.
    let is_journal = log.files.last().is_some_and(|file| file.host.is_some() && !file.is_from_pod);
    let view_time = last_view(log).and_then(|(record, _)| log.cluster_time(record.position.time));
    let continues = view_time.zip(log.end_time()).is_none_or(|(view, end)| end - view >= EvsTimeouts::of(log).suspect);
    log.is_growing || is_journal || continues
}

/// Returns whether the server of a node has ended in the lines that its rotated log lacks, before or after `line`.
fn may_have_ended_unlogged(node: &NodeHistory<'_>, line: Moment) -> bool {
    let Some(first) = node.intervals.iter().find(|interval| interval.basis == Basis::OwnLog) else {
        return node.live.is_not_running();
    };
    let is_soon = first.start.at.zip(line.at).is_some_and(|(start, at)| at < start && start - at < INCIDENT_GAP);
    is_soon && first.state == OperationalState::Joining
}
