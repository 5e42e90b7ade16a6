//! Answers what a waiting node waits for: a primary component, the members of its saved view, or a donor.
//!
//! `pc.recovery` restores a primary component only when every member of the saved view is present
//! (`gcomm/src/pc_proto.cpp`). A joiner is given no donor from another segment as long as its own segment has a member
//! that is only busy or desynced (`group_find_node_by_state` in `gcs/src/gcs_group.cpp`).

use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::event::{Event, GaleraId};
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::{Basis, ClusterModel, Moment, NodeHistory, Span};
use crate::identity::id::first_group;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::log::Log;
use crate::process::EvidenceLine;
use crate::quorum_log::{CitedLine, MemberActivity, PrimaryView, RecoveryRecord, RefusalRecord};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, MAX_RETRY_TIME, SAME_REQUEST_WINDOW};

/// A node whose log ends while it waits for the members of the view in its `gvwstate.dat`.
#[derive(Clone, Debug)]
pub struct RecoveryWait<'a> {
    pub log: LogId,
    /// The line at which the node restored the view.
    pub start: &'a CitedLine,
    /// The line of the node's latest view.
    pub view: Option<&'a EvidenceLine>,
    /// The latest connection attempt that timed out, if any did since the node's last view.
    pub timeout: Option<&'a EvidenceLine>,
    /// Whether the host of any peer has refused a connection.
    pub was_refused: bool,
    /// The members of the saved view that are not connected, sorted by name.
    pub missing: Vec<MissingMember<'a>>,
    /// The names of all members of the saved view.
    members: BTreeSet<&'a str>,
    /// The names of the connected nodes that are not in the saved view.
    outsiders: BTreeSet<&'a str>,
}

/// A `pc.recovery` that cannot complete although no member is missing. It needs exactly the members of the newest saved
/// view, so any further node blocks it.
#[derive(Clone, Debug)]
pub struct BlockedRecovery<'a> {
    /// The waits of the members of that view.
    pub waits: Vec<RecoveryWait<'a>>,
    /// The further nodes. Empty if the logs have lost that view, and no `gvwstate.dat` shows it.
    pub outsiders: BTreeSet<&'a str>,
    /// The recovered positions show that none of the further nodes is ahead of the members.
    pub are_outsiders_behind: bool,
}

/// A member of a saved view that a waiting node is not connected to.
#[derive(Clone, Copy, Debug)]
pub struct MissingMember<'a> {
    pub name: &'a str,
    pub is_arbitrator: bool,
    pub absence: Absence,
}

/// Why a member is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Absence {
    /// Its log shows no start since the outage, or its host refuses connections.
    Down,
    /// Its log shows it running after the saved view, but the waiting node cannot reach it.
    Unreachable,
    /// Its log was not given, or only stops.
    Unknown,
}

/// A period in which a joiner was refused a donor.
#[derive(Clone, Debug)]
pub struct DonorWait<'a> {
    /// Index of the cluster.
    pub cluster: ClusterId,
    pub joiner: &'a str,
    /// The first and the last refusal, in the joiner's own log if that was given.
    pub span: Span,
    pub first: &'a CitedLine,
    pub last: &'a EvidenceLine,
    /// The members from which the donor would be chosen, each with what keeps it from donating if a log shows that.
    pub candidates: Vec<(&'a str, Option<MemberActivity>)>,
    /// The data nodes that could donate, but are not considered.
    pub passed_over: Vec<&'a str>,
    /// Why those nodes are not considered.
    pub restriction: Option<DonorRestriction>,
}

/// What limits the members from which a donor is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DonorRestriction {
    /// The joiner's segment has this number, and other data nodes.
    Segment(u32),
    /// `wsrep_sst_donor` names the candidates.
    NamedDonor,
}

impl<'a> DonorWait<'a> {
    /// Returns how long the joiner was refused, or zero if the lines have no timestamps.
    pub fn duration(&self) -> TimeDelta {
        self.span.first.at.zip(self.span.last.at).map_or(TimeDelta::zero(), |(first, last)| last - first)
    }

    /// Returns the names of the candidates with this activity.
    pub fn candidates_with(&self, activity: Option<MemberActivity>) -> Vec<&'a str> {
        self.candidates.iter().filter(|(_, own)| *own == activity).map(|(name, _)| *name).collect()
    }
}

impl<'a> ClusterModel<'a> {
    /// Returns whether the node that logged `line` had then been waiting for a primary component or a donor for at least
    /// [`MAX_RETRY_TIME`]. The line may be in the log of its host.
    pub fn was_waiting_at(&self, line: Moment) -> bool {
        let Some((log, at)) = self.node_of_log(line.log).and_then(|node| self.log_of(node)).zip(line.at) else {
            return false;
        };
        let is_long_ago = |time| log.cluster_time(time).is_some_and(|time| at - time >= MAX_RETRY_TIME);
        let is_recent = |time| log.cluster_time(time).is_some_and(|time| at - time <= SAME_REQUEST_WINDOW);

        let waits_for_donor = log.quorum.refusals.iter().any(|record| {
            log.belongs_to(&record.joiner)
                && is_long_ago(record.first.line.position.time)
                && is_recent(record.last.position.time)
        });

        let connections = log.event_log.of_kinds(&["connecting", "server-start"]);
        let Some((_, last)) = connections.iter().rfind(|(_, timed)| timed.at < line.at) else { return waits_for_donor };
        let is_outside = log.process(last.process).is_some_and(|process| {
            let mut entries = process.availability.changes.iter().filter(|change| change.in_primary);
            entries.all(|entry| log.cluster_time(entry.position.time) > line.at)
                && process.ended.is_none_or(|end| is_recent(end.time) || process.ending == ProcessEnding::Killed)
        });
        waits_for_donor || (is_outside && matches!(last.event, Event::Connecting { .. }) && is_long_ago(last.time))
    }

    /// Returns whether the node's log ends during a wait for a primary component, which would have timed out before the
    /// other logs end. A server that has restored its saved view waits without a limit.
    pub fn has_missed_end_of_wait(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node).filter(|_| node.live.collection.is_none()) else {
            return false;
        };
        let Some((waited, end)) = log.primary_component_wait().zip(log.end_time()) else { return false };
        let timeout = end - waited + MAX_RETRY_TIME + CLOCK_SKEW;
        end < timeout && Some(timeout) < self.end_time() && log.quorum.recovery.is_none()
    }

    /// Returns whether the node's server is starting, and has found only nodes without quorum, or none at all.
    pub fn awaits_primary(&self, node: &NodeHistory<'_>) -> bool {
        let starting = node.current().filter(|current| current.state == OperationalState::Joining);
        let Some(process) = starting.and_then(|current| self.process_of(current)) else { return false };
        process.availability.awaits_first_primary && process.availability.has_non_primary_view
    }

    /// Returns whether a starting node is connected to all hosts of its `wsrep_cluster_address`, and none of them is in a
    /// primary component. Waiting cannot create one.
    pub fn has_met_all_without_primary(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node).filter(|_| self.awaits_primary(node)) else { return false };
        let Some((_, view)) = log.membership.views().next_back() else { return false };

        let has_failed_exchange = log.last_process().is_some_and(|last| last.availability.has_failed_state_exchange);
        let listed = self.count_listed_hosts(node.cluster);
        (!view.is_primary || has_failed_exchange) && listed > 1 && view.members.len() >= listed
    }

    /// Returns whether a joiner has been refused a donor more than once, and still waits for one.
    pub fn is_refused_a_donor(&self, node: &NodeHistory<'_>) -> bool {
        node.present_state() == Some(OperationalState::Joining) && self.current_donor_wait(node) > Some(CLOCK_SKEW)
    }

    /// Returns whether a node has requested a state transfer during its open outage.
    pub fn has_requested_transfer(&self, node: &NodeHistory<'_>) -> bool {
        let Some((log, outage)) = self.log_of(node).zip(node.open_outage()) else { return false };
        log.event_log.of_kinds(&["sst-run"]).last().is_some_and(|(_, timed)| timed.at >= outage.start.at)
    }

    /// Returns how long a joiner has been refused a donor in its present state, or `None` if its latest request was not
    /// refused.
    pub(super) fn current_donor_wait(&self, node: &NodeHistory<'_>) -> Option<TimeDelta> {
        let since = node.current().and_then(|current| current.start.at);
        let is_node = |name: &str| name == node.name || self.log_of(node).is_some_and(|log| log.belongs_to(name));
        let wait_in = |log: &Log| {
            let record = log.quorum.refusals.iter().rfind(|record| is_node(&record.joiner))?;
            let first = log.cluster_time(record.first.line.position.time).max(since)?;
            let last = log.cluster_time(record.last.position.time)?;
            (!record.was_granted && last >= first).then(|| last - first)
        };
        self.logs.iter().filter(|log| log.cluster == node.cluster).filter_map(wait_in).max()
    }

    /// Returns whether the snapshots that were taken after the logs show that waiting will not give the joiner a donor.
    /// Each candidate is either still desynced, or was passed over although it has been Synced all the time. Unlike a
    /// transfer to another joiner, neither ends by itself.
    pub(super) fn is_donor_wait_endless(&self, node: &NodeHistory<'_>) -> bool {
        let waits = self.donor_waits();
        let Some(wait) = waits.iter().rfind(|wait| wait.cluster == node.cluster && wait.joiner == node.name) else {
            return false;
        };
        let stays_unavailable = |(name, activity): &(&str, Option<MemberActivity>)| {
            let Some(candidate) = self.node(node.cluster, name) else { return false };
            let Some(status) = candidate.live.status().filter(|status| status.follows_logs) else { return false };
            match (activity, status.state) {
                (Some(MemberActivity::Desynced), OperationalState::Donor) => true,
                (None, OperationalState::Synced) => {
                    let logged = candidate.intervals.iter().rfind(|interval| interval.basis == Basis::OwnLog);
                    let synced = logged.filter(|interval| interval.state == OperationalState::Synced);
                    self.is_refused_a_donor(node) && synced.is_some_and(|since| since.start.at <= wait.span.first.at)
                }
                _ => false,
            }
        };
        !wait.candidates.is_empty() && wait.candidates.iter().all(stays_unavailable)
    }

    /// Returns the nodes that are waiting for `pc.recovery` when their logs end, if the logs show the saved view.
    pub fn recovery_waits(&self) -> Vec<RecoveryWait<'a>> {
        logs_with_ids(self.logs).filter_map(|(id, log)| self.recovery_wait_in_log(id, log)).collect()
    }

    /// Returns the wait for `pc.recovery` with which a log ends, if the logs show the saved view.
    fn recovery_wait_in_log(&self, id: LogId, log: &'a Log) -> Option<RecoveryWait<'a>> {
        let record = log.quorum.recovery.as_ref().filter(|record| !record.present.is_empty())?;
        let (source, saved) = self.saved_view(log, record)?;
        let saved_at = saved.position.and_then(|position| source.cluster_time(position.time));

        let mut missing = Vec::new();
        let mut members = BTreeSet::new();
        let mut unmatched = Vec::from_iter(&record.present);
        for member in self.saved_member_ids(log, saved) {
            let name = self.member_name(source, member);
            members.insert(name);

            // A restored UUID keeps its first group, whereas a member that lost its state file has a new one.
            let is_member =
                |id: &'a GaleraId| first_group(id) == first_group(member) || self.member_name(log, id) == name;
            let is_present = record.present.iter().any(is_member);
            unmatched.retain(|id| !is_member(id));

            if !is_present && name != log.name() {
                let absence = self.absence(log, record, self.nodes.get(&(log.cluster, name)), saved_at);
                missing.push(MissingMember { name, is_arbitrator: self.is_arbitrator(log.cluster, name), absence });
            }
        }
        missing.sort_by_key(|member| member.name);

        Some(RecoveryWait {
            log: id,
            start: &record.start,
            view: record.view.as_ref(),
            timeout: record.timeout.as_ref(),
            was_refused: record.was_refused,
            missing,
            members,
            outsiders: unmatched.into_iter().map(|id| self.member_name(log, id)).collect(),
        })
    }

    /// Returns the members in the `gvwstate.dat` of the node that wrote `log`, or else those of the `logged` view.
    fn saved_member_ids(&self, log: &Log, logged: &'a PrimaryView) -> Vec<&'a GaleraId> {
        // A power loss can take the last views from the log, but not from the file.
        let file = self.saved_positions.iter().find(|file| file.node == log.name());
        match file.and_then(|file| file.view.as_ref()) {
            Some(ids) => Vec::from_iter(ids),
            None => Vec::from_iter(logged.members.iter().map(|member| &member.id)),
        }
    }

    /// Returns the `pc.recovery` that is blocked at the end of the logs, if all members of a saved view wait for it.
    pub fn blocked_recovery(&self) -> Option<BlockedRecovery<'a>> {
        let mut waits = self.recovery_waits();
        waits.retain(|wait| {
            wait.missing.is_empty() && self.logs[wait.log].processes.last().is_some_and(|last| last.is_running())
        });

        let RecoveryWait { log, members, outsiders, .. } =
            waits.iter().max_by_key(|wait| wait.outsiders.len())?.clone();
        let cluster = self.logs[log].cluster;
        waits.retain(|wait| {
            self.logs[wait.log].cluster == cluster
                && (wait.members == members || members.contains(self.logs[wait.log].name()))
        });

        let is_waiting = |name: &&str| {
            let has_no_log = self.node(cluster, name).is_none_or(|node| node.log.is_none());
            waits.iter().any(|wait| self.logs[wait.log].name() == *name) || (has_no_log && !outsiders.is_empty())
        };
        if members.len() + outsiders.len() < 2 || !members.iter().all(is_waiting) {
            return None;
        }

        let position = |name: &&str| Some(self.final_position(&[self.node(cluster, name)?.log?]).stored?.gtid);
        let best = members.iter().filter_map(position).max_by_key(|gtid| gtid.seqno);
        let is_behind = |name| {
            position(name)
                .zip(best.as_ref())
                .is_some_and(|(own, best)| own.uuid == best.uuid && own.seqno <= best.seqno)
        };
        let are_outsiders_behind = !outsiders.is_empty() && outsiders.iter().all(is_behind);
        Some(BlockedRecovery { waits, outsiders, are_outsiders_behind })
    }

    /// Returns the view that a node restored and the log that contains it. If the node's own log begins later, it is the
    /// one that another waiting member has restored.
    fn saved_view(&self, log: &'a Log, record: &'a RecoveryRecord) -> Option<(&'a Log, &'a PrimaryView)> {
        if let Some(saved) = &record.saved {
            return Some((log, saved));
        }
        self.logs.iter().filter(|peer| peer.cluster == log.cluster).find_map(|peer| {
            let saved = peer.quorum.recovery.as_ref()?.saved.as_ref()?;
            saved.members.iter().any(|member| self.member_name(peer, &member.id) == log.name()).then_some((peer, saved))
        })
    }

    /// Decides why `node` is not connected to the waiting node, whose log is `log`.
    fn absence(
        &self,
        log: &Log,
        record: &RecoveryRecord,
        node: Option<&NodeHistory<'a>>,
        saved_at: Option<NaiveDateTime>,
    ) -> Absence {
        let has_timeouts = record.timeout.is_some();
        let Some((current, own_log)) = node.and_then(|node| node.current().zip(self.log_of(node))) else {
            return if record.was_refused && !has_timeouts { Absence::Down } else { Absence::Unknown };
        };
        let wait_start = log.cluster_time(record.start.line.position.time);
        let after_saved_view = saved_at.map(|at| at + CLOCK_SKEW);

        // A member that went on serving was cut off, even if it has ended since.
        if has_timeouts && let Some((node, from)) = node.zip(wait_start) {
            let until = from + MAX_RETRY_TIME;
            let is_serving = |at| node.interval_at(at).is_some_and(|interval| interval.state.is_available());
            let do_both_logs_continue = own_log.end_time().min(log.end_time()) > Some(until);
            let has_later_primary = node.primary_entries.iter().any(|entry| entry.at > after_saved_view);
            if is_serving(from) && is_serving(until) && do_both_logs_continue && has_later_primary {
                return Absence::Unreachable;
            }
        }

        // `collect` has found a process that does not answer, so the refusals are those of another member.
        let has_process = current.basis == Basis::Live;
        if current.state == OperationalState::Unreachable && (has_process || !record.was_refused) {
            return Absence::Unknown;
        }
        if current.state.has_ended() || current.state == OperationalState::Stopping {
            return Absence::Down;
        }

        // A server that lost power also ends its log in service, so it must have logged something later.
        let last_view = own_log.membership.views().next_back().map(|(record, _)| record.position.time);
        let has_later_view = own_log.cluster_time(last_view.flatten()) > after_saved_view;
        let has_outlived_start = own_log.end_time() > wait_start;
        if has_outlived_start || (has_later_view && has_timeouts) { Absence::Unreachable } else { Absence::Down }
    }

    /// Returns the periods in which a joiner was refused a donor because none was Synced, in chronological order.
    pub fn donor_waits(&self) -> Vec<DonorWait<'a>> {
        let mut records: Vec<(Span, &'a RefusalRecord)> = Vec::new();
        for (id, log) in logs_with_ids(self.logs) {
            let moment = |line: &EvidenceLine| Moment::new(self.logs, id, line.position);
            let spans = log
                .quorum
                .refusals
                .iter()
                .map(|record| (Span { first: moment(&record.first.line), last: moment(&record.last) }, record));
            records.extend(spans);
        }
        records.sort_by_key(|(span, _)| (span.first.at, self.logs[span.first.log].name()));

        // All members log each refusal.
        let mut groups: Vec<Vec<(Span, &'a RefusalRecord)>> = Vec::new();
        for (span, record) in records {
            let is_same_wait = |(other_span, other): &(Span, &RefusalRecord)| {
                other.joiner == record.joiner
                    && self.logs[other_span.first.log].cluster == self.logs[span.first.log].cluster
                    && span.first.at <= other_span.last.at.map(|at| at + SAME_REQUEST_WINDOW)
            };
            match groups.iter_mut().rfind(|group| group.iter().any(is_same_wait)) {
                Some(group) => group.push((span, record)),
                None => groups.push(vec![(span, record)]),
            }
        }

        groups.iter().filter_map(|group| self.explain_donor_wait(group)).collect()
    }

    /// Combines the records that all members have of one wait.
    fn explain_donor_wait(&self, group: &[(Span, &'a RefusalRecord)]) -> Option<DonorWait<'a>> {
        let is_own = |(span, record): &&(Span, &RefusalRecord)| self.logs[span.first.log].belongs_to(&record.joiner);
        let &(span, record) = group.iter().find(is_own).or(group.first())?;
        let log = &self.logs[span.first.log];
        let joiner = self.display_name(log.cluster, &record.joiner);

        // The joiner was not a member when the others became busy.
        let mut activities: BTreeMap<&'a str, MemberActivity> = BTreeMap::new();
        for (name, activity) in group.iter().flat_map(|(_, record)| &record.activities) {
            activities.entry(self.display_name(log.cluster, name)).or_insert(*activity);
        }

        let mut segments: BTreeMap<&'a str, u32> =
            record.members.iter().map(|member| (self.member_name(log, &member.id), member.segment)).collect();
        let own_segment = segments.remove(joiner);
        segments.retain(|name, _| !self.is_arbitrator(log.cluster, name));

        let is_named =
            |name: &str| record.wanted.split(',').any(|wanted| self.display_name(log.cluster, wanted.trim()) == name);
        let restriction = if segments.keys().any(|name| is_named(name)) {
            Some(DonorRestriction::NamedDonor)
        } else {
            own_segment.filter(|own| segments.values().any(|segment| segment == own)).map(DonorRestriction::Segment)
        };

        let (mut candidates, mut passed_over) = (Vec::new(), Vec::new());
        for (name, segment) in segments {
            let is_candidate = match restriction {
                Some(DonorRestriction::NamedDonor) => is_named(name),
                Some(DonorRestriction::Segment(own)) => segment == own,
                None => true,
            };
            match activities.get(name) {
                activity if is_candidate => candidates.push((name, activity.copied())),
                None => passed_over.push(name),
                Some(_) => {}
            }
        }

        Some(DonorWait {
            cluster: log.cluster,
            joiner,
            span,
            first: &record.first,
            last: &record.last,
            restriction: restriction.filter(|_| !passed_over.is_empty()),
            candidates,
            passed_over,
        })
    }
}
