//! Decides whether a fault is over, from what its rule declares in `resolved_by`, from the outages in the cluster model,
//! and from later lines that contradict it.
//!
//! A fault belongs to the outage of the node at fault. If that node stayed in service, as a donor does, the fault
//! belongs to the outages of the nodes that it affected. A clean shutdown neither resolves a fault nor reopens one.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::Resolution;
use galera_rca_model::cluster::incidents::{IncidentId, Incidents};
use galera_rca_model::cluster::retries::RetriedTransfer;
use galera_rca_model::cluster::{Basis, ClusterModel, Moment, NodeHistory, NodeKey, Outage, StateInterval};
use galera_rca_model::ids::{ClusterId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::membership::MembershipChange;
use galera_rca_model::process::ServerProcess;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{EARLY_SYMPTOM, EvsTimeouts, MAX_RETRY_TIME, QUIET_PERIOD};
use galera_rca_rules::schema::{Blame, ResolvedBy, Role, Rule, Severity};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;

use crate::finding::Resolved;

/// One occurrence of a fault, with the nodes that it concerns.
pub(crate) struct FaultScope<'a> {
    pub rule: &'a Rule,
    pub table: &'a RuleTable,
    /// Index of the cluster.
    pub cluster: ClusterId,
    /// The nodes at fault. Empty if they are unknown.
    pub at_fault: Vec<&'a NodeHistory<'a>>,
    /// The node that the line names as its `peer`, such as the other side of a split brain.
    pub named_peer: Option<&'a NodeHistory<'a>>,
    /// The last line of the fault.
    pub last: Moment,
    /// Index of the server process that logged `last`.
    pub process: usize,
    /// The nodes that logged the fault or an error that it caused, or that such a line is about.
    pub involved: Vec<Involvement<'a>>,
    /// The fault has ended a transfer that only took a backup. No joiner waits for it, and nothing retries it.
    pub is_failed_backup: bool,
}

/// A node and a line that shows its part in a fault.
pub(crate) struct Involvement<'a> {
    pub node: &'a NodeHistory<'a>,
    pub line: Moment,
}

/// An outage that a fault belongs to.
#[derive(Clone, Copy)]
struct NodeOutage<'a> {
    node: &'a NodeHistory<'a>,
    outage: &'a Outage,
}

impl NodeOutage<'_> {
    /// Returns whether nothing shows that the node has failed. To its peers, a joiner that aborts seems to leave in order,
    /// so a node without a log has failed if it tried to join.
    fn is_intended(&self) -> bool {
        let mut states = self.node.intervals_of(self.outage).iter().map(|interval| interval.state);
        !self.outage.has_failure && (self.node.log.is_some() || states.all(|state| state != OperationalState::Joining))
    }
}

/// Returns the resolution of each fault, or `None` for a fault that may still be active.
///
/// A fault whose own node has recovered stays open while a node that it took down is still out of service, unless
/// another open fault accounts for that node.
pub(crate) fn resolve_all(model: &ClusterModel<'_>, faults: &[FaultScope<'_>]) -> Vec<Option<Resolved>> {
    let mut resolutions: Vec<_> = faults.iter().map(|fault| fault.resolve(model, faults)).collect();

    let mut accounted_for = BTreeSet::new();
    for (fault, resolved) in faults.iter().zip(&resolutions) {
        if resolved.is_none() && fault.rule.severity >= Severity::Error {
            accounted_for.extend(fault.at_fault.iter().map(|node| (node.cluster, node.name)));
            accounted_for.extend(fault.nodes_still_down(model, None));
        }
    }
    for (fault, resolved) in faults.iter().zip(&mut resolutions) {
        let is_at_fault = |(_, name): NodeKey<'_>| fault.at_fault.iter().any(|node| node.name == name);
        let end = resolved.as_ref().map(|resolved| resolved.at);
        if fault.nodes_still_down(model, end).any(|node| !is_at_fault(node) && !accounted_for.contains(&node)) {
            *resolved = None;
        }
    }

    for retry in model.retried_transfers() {
        resolve_failed_attempt(model, &retry, faults, &mut resolutions);
    }
    resolutions
}

/// Resolves the errors of a failed transfer that is being retried. They stay open if a cause is among them, because a
/// blocked port or a small volume will end the running transfer too. So will a timeout, unless the start has outlasted it.
fn resolve_failed_attempt(
    model: &ClusterModel<'_>,
    retry: &RetriedTransfer<'_>,
    faults: &[FaultScope<'_>],
    resolutions: &mut [Option<Resolved>],
) {
    let mut errors = Vec::new();
    for (fault, resolved) in faults.iter().zip(resolutions) {
        let is_open_error = resolved.is_none() && fault.rule.severity >= Severity::Error;
        let is_about_joiner = || fault.nodes_out(model).iter().any(|node| node.name == retry.joiner.name);
        if !is_open_error || fault.last.at < retry.first_requested_at() || !is_about_joiner() {
            continue;
        }

        let is_outlasted = retry.has_outlasted_failures && fault.rule.has_tag(Tag::StartTimeout);
        if (fault.rule.role == Role::Cause && !is_outlasted) || !retry.is_during_failure(fault.last.at) {
            return;
        }
        errors.push(resolved);
    }

    for resolved in errors {
        *resolved = resolved_at(model, retry.restart, Resolution::LaterStart);
    }
}

impl<'a> FaultScope<'a> {
    /// Returns the incident of the outages that the fault belongs to, or `None` if it belongs to none.
    pub(crate) fn incident(&self, model: &'a ClusterModel<'a>, incidents: &Incidents<'_>) -> Option<IncidentId> {
        // The latest outage is the one that the fault has caused. An earlier one was already in progress.
        let own = self.own_outages(model);
        let outages = if own.is_empty() { self.involved_outages(model) } else { own };
        let tied = outages.into_iter().max_by_key(|tied| tied.outage.start.at)?;
        incidents.of_outage(tied.node, tied.outage)
    }

    /// Returns the nodes that are still in an outage that the fault belongs to.
    pub(crate) fn nodes_out(&self, model: &'a ClusterModel<'a>) -> Vec<&'a NodeHistory<'a>> {
        self.outages(model).into_iter().filter(|tied| tied.outage.end.is_none()).map(|tied| tied.node).collect()
    }

    /// Returns the outages that the fault belongs to.
    fn outages(&self, model: &'a ClusterModel<'a>) -> Vec<NodeOutage<'a>> {
        let mut outages = self.own_outages(model);
        outages.extend(self.involved_outages(model));
        if outages.is_empty() && self.may_concern_any_node() {
            outages = outages_at(model, model.nodes_of(self.cluster), self.last);
        }
        outages
    }

    /// Returns when a node at fault failed because of this occurrence, if its server kept running and all of them are in
    /// service at the end of the evidence. The model recognizes the restart loops of servers that exit.
    pub(crate) fn start_of_past_failure(&self, model: &ClusterModel<'_>) -> Option<NaiveDateTime> {
        let is_exit =
            |interval: &StateInterval| interval.state.has_ended() && interval.state != OperationalState::Unreachable;
        let is_interruption =
            |tied: &NodeOutage<'_>| tied.outage.has_failure && !tied.node.intervals_of(tied.outage).iter().any(is_exit);

        let failures = self.own_outages(model).into_iter().filter(is_interruption);
        let start = failures.filter_map(|tied| tied.outage.start.at).min();
        start.filter(|_| self.at_fault.iter().all(|node| node.is_serving()))
    }

    /// Returns whether the fault is a warning that a node is outside the primary component, although that node has not
    /// failed. Every joiner rejects queries, and Debian's start script sends some before the node is Synced.
    pub(crate) fn is_part_of_join(&self, model: &ClusterModel<'_>) -> bool {
        let is_healthy = |node: &NodeHistory<'_>| {
            let is_member = matches!(node.present_state(), Some(OperationalState::Joining | OperationalState::Synced));
            let is_start = match model.outage_of(node, self.last) {
                Some(outage) => !outage.has_failure,
                None => node.outages.iter().any(|outage| self.directly_follows(outage)),
            };
            is_member && is_start && !model.is_failing(node)
        };
        self.reports_state_of_node()
            && self.rule.severity < Severity::Error
            && self.subject(model).is_some_and(is_healthy)
    }

    /// Returns whether the last line may have been written by a client of the server before the end of `outage`.
    fn directly_follows(&self, outage: &Outage) -> bool {
        let delay = self.last.at.zip(outage.end.and_then(|end| end.at)).map(|(line, end)| line - end);
        delay.is_some_and(|delay| delay.abs() <= EARLY_SYMPTOM)
    }

    /// Returns whether the fault says only that its node is outside the primary component.
    fn reports_state_of_node(&self) -> bool {
        self.rule.has_tag(Tag::NonPrimary)
            && self.rule.role == Role::Symptom
            && self.rule.resolved_by != Some(ResolvedBy::Replication)
    }

    /// Returns the resolution of the fault, or `None` if it may be active. `faults` holds all faults of the analysis.
    pub(crate) fn resolve(&self, model: &ClusterModel<'_>, faults: &[FaultScope<'_>]) -> Option<Resolved> {
        let (line, how) = match (self.declared_end(model, faults), self.contrary_evidence(model)) {
            // A fault that has taken a node out of service lasts until that node is back.
            (Some(declared), Some(_)) if self.outages(model).iter().any(|tied| !tied.is_intended()) => declared,
            (Some(declared), Some(contrary)) if declared.0.at < contrary.0.at => declared,
            (declared, contrary) => contrary.or(declared)?,
        };
        resolved_at(model, line, how)
    }

    /// Returns the later line which shows that what the fault reports is no longer so, whatever has become of its nodes.
    fn contrary_evidence(&self, model: &ClusterModel<'_>) -> Option<(Moment, Resolution)> {
        if let Some(rule) = &self.rule.undone_by {
            let bursts = model.bursts_with_ids(self.last.log, self.table.match_id(rule)?);
            let mut lines = bursts.flat_map(|(_, burst)| burst.hits()).map(|hit| Moment::of_hit(self.last.log, hit));
            Some((lines.find(|line| self.last.is_above(*line))?, Resolution::Rejoin))
        } else if self.rule.has_tag(Tag::BrokenLink) {
            Some((self.restored_links(model)?, Resolution::Reconnect))
        } else if self.reports_state_of_node() {
            let node = self.subject(model).filter(|node| node.present_state() == Some(OperationalState::Synced))?;
            let since = node.current()?.start;
            Some((if since.at > self.last.at { since } else { self.last }, Resolution::Rejoin))
        } else {
            None
        }
    }

    /// Returns the line at which the connections of the observer worked again.
    fn restored_links(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        // A rule that counts its lines reports a series, in which each new connection is lost again.
        let window = self.table.rule_by_id(&self.rule.id).and_then(|compiled| compiled.threshold);
        let quiet = model.observed_until(self.last).zip(self.last.at).map(|(end, last)| (end - last).num_seconds());
        if self.rule.resolved_by == Some(ResolvedBy::Time) && quiet < window.map(|(_, seconds)| seconds) {
            return None;
        }

        // Relaying also ends when a lost member is removed from the view.
        let lacks_member = self.outages(model).iter().any(|tied| tied.outage.end.is_none() && !tied.is_intended());
        let is_starting = self.own_outages(model).iter().any(|tied| tied.outage.end.is_none());
        if lacks_member || is_starting { model.reunion_after(self.last) } else { model.reconnection_after(self.last) }
    }

    /// Returns the line that resolves the fault according to the `resolved_by` of its rule.
    fn declared_end(&self, model: &ClusterModel<'_>, faults: &[FaultScope<'_>]) -> Option<(Moment, Resolution)> {
        Some(match self.rule.resolved_by.unwrap_or_default() {
            _ if self.is_about_other_directory(model) => (self.last, Resolution::OtherDirectory),
            ResolvedBy::Restart => (self.next_restart(model)?, Resolution::Restart),
            ResolvedBy::Sst | ResolvedBy::SharedHistory => match self.recovery_by_sst(model) {
                Some(recovery) => (recovery, Resolution::Sst),
                None => (self.next_restart(model).filter(|&restart| is_long_ago(model, restart))?, Resolution::Restart),
            },
            ResolvedBy::Resync => (self.recovery_by_sst(model)?, Resolution::Sst),
            ResolvedBy::History => return None,
            ResolvedBy::Replication => (self.resumed_replication(model)?, Resolution::Replication),
            ResolvedBy::Time => self.end_of_event(model)?,
            ResolvedBy::Resume => (self.end_of_pause(model)?, Resolution::Rejoin),
            ResolvedBy::Rejoin | ResolvedBy::Reconnect | ResolvedBy::Setting => self.end_of_outage(model, faults)?,
        })
    }

    /// Returns whether a server has logged the fault while it used another data directory than its present one.
    fn is_about_other_directory(&self, model: &ClusterModel<'_>) -> bool {
        let shutdown = model.node_of_log(self.last.log).and_then(|node| model.last_use_of_data_directory(node));
        self.rule.blame != Blame::Peer && shutdown.is_some_and(|shutdown| shutdown.is_above(self.last))
    }

    /// Resolves a fault that takes nodes out of service or keeps them from joining.
    fn end_of_outage(&self, model: &ClusterModel<'_>, faults: &[FaultScope<'_>]) -> Option<(Moment, Resolution)> {
        let own_outages = self.own_outages(model);
        if self.is_failed_backup && own_outages.is_empty() {
            return Some((self.last, Resolution::Rejoin));
        }
        if let Some(bootstrap) = self.end_of_wait_for_bootstrap(model) {
            return Some((bootstrap, Resolution::Rejoin));
        }
        if own_outages.is_empty() {
            return self.end_for_affected_nodes(model, faults);
        }

        if let Some(rejoin) = self.rejoin_without_donor(model)
            && own_outages.iter().all(NodeOutage::is_intended)
        {
            return Some((rejoin, Resolution::Rejoin));
        }

        let ends: Option<Vec<_>> = own_outages.iter().map(|&tied| self.end_for_node(model, tied, faults)).collect();
        ends?.into_iter().max_by_key(|(line, _)| line.at)
    }

    /// Resolves a fault that belongs to no outage of a node at fault, from the outages of the nodes that it affected.
    fn end_for_affected_nodes(
        &self,
        model: &ClusterModel<'_>,
        faults: &[FaultScope<'_>],
    ) -> Option<(Moment, Resolution)> {
        let mut outages = self.involved_outages(model);
        if outages.is_empty() && self.may_concern_any_node() {
            outages = outages_at(model, model.nodes_of(self.cluster), self.last);
        }

        let ends = outages.iter().filter_map(|&tied| self.end_for_node(model, tied, faults));
        if let Some(end) = ends.max_by_key(|(line, _)| line.at) {
            return Some(end);
        }

        if outages.is_empty() {
            if self.is_abandoned_transfer() {
                return Some((self.last, Resolution::Rejoin));
            }
            if let Some(restart) = self.next_restart(model) {
                return Some((restart, Resolution::Restart));
            }
            if let Some(snapshot) = self.resumed_commits(model) {
                return Some((snapshot, Resolution::Status));
            }
        }

        let may_expire = outages.iter().all(|tied| tied.is_intended() || model.was_removed(tied.node));
        self.expiry(model).filter(|_| may_expire && self.was_logged_in_service(model))
    }

    /// Returns the line at which a joiner that blames its donor was in service all the same.
    fn rejoin_without_donor(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        let joiner =
            model.node_of_log(self.last.log).filter(|_| self.rule.transfer && self.rule.blame == Blame::Peer)?;
        model.outage_of(joiner, self.last)?.end
    }

    /// Returns the first return of any node to service, if the fault is that a supervisor does not bootstrap the cluster.
    fn end_of_wait_for_bootstrap(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        if !self.rule.prevents_bootstrap || !self.rule.has_tag(Tag::SupervisorReaction) {
            return None;
        }
        let returns = model.data_nodes_of(self.cluster).flat_map(|node| &node.outages).filter_map(|outage| outage.end);
        returns.filter(|end| end.at > self.last.at).min_by_key(|end| end.at)
    }

    /// Returns whether a peer has taken a node for dead, although that node's own log shows that it only lost its quorum.
    pub(crate) fn is_false_death(&self, model: &ClusterModel<'_>) -> bool {
        let has_survived = |tied: &NodeOutage<'_>| {
            let intervals = tied.node.intervals_of(tied.outage);
            let is_running =
                |own: &StateInterval| own.state == OperationalState::NonPrimary && own.basis == Basis::OwnLog;
            !intervals.is_empty() && intervals.iter().all(is_running) && tied.node.live.status().is_some()
        };
        self.rule.blame == Blame::Peer
            && self.rule.has_tag(Tag::ServerDeath)
            && matches!(&self.own_outages(model)[..], [only] if has_survived(only))
    }

    /// Returns whether a donor blames a joiner that had already rejoined. The donor's script does not notice that its
    /// joiner has restarted and used another donor, and fails when it next connects.
    fn is_abandoned_transfer(&self) -> bool {
        let has_rejoined = |node: &&NodeHistory<'_>| {
            node.log != Some(self.last.log) && node.outages.iter().any(|outage| outage.end.is_some())
        };
        self.rule.transfer && !self.at_fault.is_empty() && self.at_fault.iter().all(has_rejoined)
    }

    /// Returns the line that shows that the fault no longer keeps one node out of service.
    fn end_for_node(
        &self,
        model: &ClusterModel<'_>,
        tied: NodeOutage<'_>,
        faults: &[FaultScope<'_>],
    ) -> Option<(Moment, Resolution)> {
        if let Some(end) = tied.outage.end {
            let persists =
                self.is_refusal() && (self.is_refused_after(model, end) || self.has_only_outlasted_joiner(model, tied));
            return (!persists).then_some((end, Resolution::Rejoin));
        }

        match self.rule.resolved_by {
            Some(ResolvedBy::Reconnect) => {
                let is_later =
                    |entry: &&Moment| self.last.may_precede(**entry) && tied.outage.start.may_precede(**entry);
                let entry = tied.node.primary_entries.iter().find(is_later).copied();
                let contact = entry.or_else(|| self.next_contact(model, tied));
                Some((contact.or_else(|| self.next_refusal(tied.node, faults))?, Resolution::Reconnect))
            }
            Some(ResolvedBy::Setting) => {
                Some((self.superseding_start(model, tied.node, faults)?, Resolution::LaterStart))
            }
            _ => None,
        }
    }

    /// Returns whether TLS handshakes have gone on failing after a node's return, until the evidence ends. The node then
    /// reaches that peer only through the other members.
    fn is_refused_after(&self, model: &ClusterModel<'_>, rejoin: Moment) -> bool {
        let (Some(last), Some(rejoin), Some(until)) = (self.last.at, rejoin.at, model.observed_until(self.last)) else {
            return false;
        };
        last - rejoin > EvsTimeouts::DEFAULT.suspect && until - last < MAX_RETRY_TIME
    }

    /// Returns whether the fault is a refused TLS handshake of group communication.
    fn is_refusal(&self) -> bool {
        self.rule.has_tag(Tag::Tls) && self.rule.resolved_by == Some(ResolvedBy::Setting) && !self.rule.transfer
    }

    /// Returns whether a running server has regained its quorum, but a node that was starting meanwhile has never joined.
    fn has_only_outlasted_joiner(&self, model: &ClusterModel<'_>, tied: NodeOutage<'_>) -> bool {
        let has_given_up = |other: &NodeOutage<'_>| {
            other.outage.end.is_none() && other.node.log.is_some_and(|log| model.failed_starts(log) > 0)
        };
        let first = tied.node.intervals_of(tied.outage).first();
        first.is_some_and(|first| {
            first.state == OperationalState::NonPrimary && first.process == tied.outage.end_process
        }) && outages_at(model, model.nodes_of(self.cluster), self.last).iter().any(has_given_up)
    }

    /// Returns the first view in which the observer of a lost peer is connected to that peer again.
    fn next_contact(&self, model: &ClusterModel<'_>, tied: NodeOutage<'_>) -> Option<Moment> {
        let (peer, lost) = (tied.node, self.last.at.max(tied.outage.start.at));
        // The views of the loss itself can still have the peer.
        let settled = lost.map(|at| at + EvsTimeouts::DEFAULT.inactive);
        let log = (self.rule.blame == Blame::Peer).then_some(&model.logs()[self.last.log])?;
        let mut later = log
            .membership
            .views()
            .filter(|(record, _)| record.process > self.process || log.cluster_time(record.position.time) > settled);
        let (record, _) =
            later.find(|(_, view)| view.members.iter().any(|id| model.name_of_id(log, id) == Some(peer.name)))?;
        Some(Moment::new(model.logs(), self.last.log, record.position))
    }

    /// Returns the line in which a member has later rejected the settings of a lost peer. That peer runs and reaches it.
    fn next_refusal(&self, peer: &NodeHistory<'_>, faults: &[FaultScope<'_>]) -> Option<Moment> {
        let settled = self.last.at.filter(|_| self.rule.blame == Blame::Peer)? + EvsTimeouts::DEFAULT.suspect;
        let is_refusal = |fault: &&FaultScope<'_>| {
            (fault.rule.blame, fault.rule.resolved_by) == (Blame::Peer, Some(ResolvedBy::Setting))
                && !fault.rule.transfer
                && fault.at_fault.iter().any(|node| node.name == peer.name)
        };
        faults.iter().filter(is_refusal).map(|fault| fault.last).find(|line| line.at > Some(settled))
    }

    /// Resolves an event on a running node.
    fn end_of_event(&self, model: &ClusterModel<'_>) -> Option<(Moment, Resolution)> {
        let node = self.subject(model)?;
        match node.outages_from(self.last).next().and_then(|outage| outage.end) {
            Some(end) => Some((end, Resolution::Rejoin)),
            None if model.outage_of(node, self.last).is_some_and(|outage| outage.has_failure) => None,
            None => self.expiry(model),
        }
    }

    /// Returns the line at which the server resumed its provider, or else the evidence that it was Synced again.
    fn end_of_pause(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        let node = self.subject(model)?;
        let mut synced = node.intervals.iter().filter(|interval| interval.state == OperationalState::Synced);
        let is_later = |line: &Moment| self.last.is_above(*line) || line.at > self.last.at;
        let logged = model
            .resumption_after(self.last)
            .or_else(|| synced.find_map(|interval| Some(interval.start).filter(is_later)));
        logged.or_else(|| model.later_snapshot(node, |status| status.state == OperationalState::Synced))
    }

    /// Returns the snapshot that shows commits on a server on which the fault had blocked them.
    fn resumed_commits(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        model.later_snapshot(self.subject(model)?, |status| status.is_committing && self.rule.blocks_commits)
    }

    /// Returns the line at which a later server process of the node was in service.
    fn next_restart(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        let is_later_process = |outage: &&Outage| {
            let is_same_log = outage.end.is_some_and(|end| end.log == self.last.log);
            !is_same_log || outage.end_process.is_none_or(|process| process > self.process)
        };
        let node = self.subject(model)?;

        // In a restart loop, each server is Synced for a moment before its supervisor stops it.
        let is_in_loop = node.live.is_refused_by_supervisor() && !is_long_ago(model, self.last);
        // Without the supervisor's own state, only a server that outlasts the next check shows that the loop has ended.
        let is_of_agent = self.rule.has_tag(Tag::PacemakerAgent);
        let is_checked = |end: &Moment| {
            let next_stop = node.outages.iter().filter_map(|outage| outage.start.at).find(|at| Some(*at) >= end.at);
            let until = next_stop.or_else(|| model.observed_until(*end).filter(|_| node.live.supervision.is_none()));
            until.zip(end.at).is_none_or(|(until, at)| until - at >= MAX_RETRY_TIME)
        };

        let mut returns = node.outages_from(self.last).filter(is_later_process).map_while(|outage| outage.end);
        returns.find(|end| !is_in_loop && (!is_of_agent || is_checked(end)))
    }

    /// Returns the line at which the node at fault, or the other side of a split, was in service after a full SST.
    /// For a new history, it may also be the line at which the last of the other nodes was.
    fn recovery_by_sst(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        let recovery = |node: &&NodeHistory<'_>| {
            let sst = node.ssts.iter().find(|sst| self.last.may_precede(**sst))?;
            node.outages_from(*sst).next()?.end
        };
        let own_recovery = self.at_fault.iter().chain(&self.named_peer).find_map(recovery);
        if own_recovery.is_some() || self.rule.resolved_by != Some(ResolvedBy::SharedHistory) {
            return own_recovery;
        }

        let data_nodes = model.nodes_of(self.cluster).filter(|node| !node.is_arbitrator);
        let others = data_nodes.filter(|node| self.at_fault.iter().all(|own| own.name != node.name));
        // A node can join a cluster with another history only by SST, which only its own log would show.
        let rejoin = |node: &NodeHistory<'_>| node.outages_from(self.last).find_map(|outage| outage.end);
        // A rotated log may have lost that SST, but the bootstrapped node has seen its end.
        let seen_synced = |node: &NodeHistory<'_>| {
            let mut records = model.logs()[self.last.log].membership.records.iter();
            let record = records
                .rfind(|record| matches!(&record.change, MembershipChange::Synced(name) if name == node.name))?;
            Some(Moment::new(model.logs(), self.last.log, record.position)).filter(|line| self.last.is_above(*line))
        };

        let recoveries: Option<Vec<Moment>> = others
            .map(|node| if node.log.is_some() { recovery(&node).or_else(|| seen_synced(node)) } else { rejoin(node) })
            .collect();
        recoveries?.into_iter().max_by_key(|line| line.at)
    }

    /// Returns the line at which a replica started after the fault. Another member may have taken over that role.
    fn resumed_replication(&self, model: &ClusterModel<'_>) -> Option<Moment> {
        let logs = logs_with_ids(model.logs()).filter(|(_, log)| log.cluster == self.cluster);
        let mut starts = logs.filter_map(|(id, log)| Some(Moment::new(model.logs(), id, log.replica_resumed?)));
        starts.find(|start| self.last.is_above(*start) || (start.log != self.last.log && start.at > self.last.at))
    }

    /// Returns the start line of a later process of `node` that got further than the one that failed, or that failed for
    /// another cause. It did not log this fault, because `self.last` is the fault's last line.
    fn superseding_start(
        &self,
        model: &ClusterModel<'_>,
        node: &NodeHistory<'_>,
        faults: &[FaultScope<'_>],
    ) -> Option<Moment> {
        // Each start logs its cluster name, even if it fails before a peer can reject that. Collected files decide on their own.
        let is_name_refused = self.rule.blame == Blame::Peer && self.rule.subject == "wsrep_cluster_name";
        if is_name_refused && model.saved_positions().is_empty() && model.wrong_cluster_name(node).is_some() {
            return None;
        }

        let (log_id, log) = node.log.zip(model.log_of(node))?;
        let stage =
            |process: &ServerProcess| (process.provider_loaded.is_some(), !process.availability.awaits_first_primary);

        let mut failed_stage = None;
        for process in log.processes.iter() {
            let started = process.started.filter(|_| !process.is_auxiliary());
            let Some(start) = started.map(|position| Moment::new(model.logs(), log_id, position)) else { continue };
            if !self.is_later_start(log, process, start) {
                failed_stage = Some(stage(process));
                continue;
            }
            if self.rule.has_tag(Tag::CheckedAfterJoin) && !process.synced {
                continue;
            }

            let got_further = failed_stage.is_some_and(|failed| stage(process) > failed);
            let ends_before_provider =
                failed_stage.is_some_and(|(had_provider, _)| had_provider) && process.provider_loaded.is_none();
            let could_recur = self.could_recur_in(process) && !ends_before_provider;
            if got_further || (could_recur && faults.iter().any(|other| self.is_other_cause(other, node, start))) {
                return Some(start);
            }
        }
        None
    }

    /// Returns whether `process` was started after the fault. `start` is its start line in `log`.
    fn is_later_start(&self, log: &Log, process: &ServerProcess, start: Moment) -> bool {
        if start.log != self.last.log {
            return start.at > self.last.at;
        }

        // A server logs some errors just before its start line.
        let is_same_second = start.at.zip(self.last.at).is_some_and(|(start, last)| (start - last).num_seconds() == 0);
        let is_own_start =
            is_same_second && log.process(self.process).is_none_or(|failed| !failed.start_seen || failed.synced);
        process.number > self.process && !is_own_start
    }

    /// Returns whether `process` got far enough for the fault to recur.
    fn could_recur_in(&self, process: &ServerProcess) -> bool {
        // Only a server that dials its peers can show that they accept it, and only a member requests a transfer.
        if self.rule.transfer {
            !process.availability.awaits_first_primary
        } else {
            self.rule.blame != Blame::Peer || process.availability.has_dialed_peers
        }
    }

    /// Returns whether `other` is a different cause for which `node` has failed since the `start` of its server.
    fn is_other_cause(&self, other: &FaultScope<'_>, node: &NodeHistory<'_>, start: Moment) -> bool {
        let is_cause = other.rule.role == Role::Cause && other.rule.severity >= Severity::Error;
        let is_later = other.last.at >= start.at && start.may_precede(other.last) && other.rule.id != self.rule.id;

        // A joiner that fails before its transfer shows nothing about a fault of its donor.
        let is_on_donor = self.rule.transfer && self.at_fault.iter().all(|blamed| blamed.name != node.name);
        let is_same_stage = other.rule.transfer || !is_on_donor || self.at_fault.is_empty();

        is_cause && is_later && is_same_stage && other.at_fault.iter().any(|blamed| blamed.name == node.name)
    }

    fn expiry(&self, model: &ClusterModel<'_>) -> Option<(Moment, Resolution)> {
        is_long_ago(model, self.last).then_some((self.last, Resolution::QuietPeriod))
    }

    /// Returns whether the server had been in service before it logged the last line. A problem that is detected during
    /// startup does not recur, so silence does not show that it is gone.
    fn was_logged_in_service(&self, model: &ClusterModel<'_>) -> bool {
        let Some(process) = model.logs()[self.last.log].process(self.process) else { return true };
        let line = self.last.position;
        !process.start_seen
            || process.synced_at.is_some_and(|synced| (synced.file, synced.line) < (line.file, line.line))
    }

    /// Returns whether the fault can be about a node that its lines do not name, such as a joiner that never got in.
    fn may_concern_any_node(&self) -> bool {
        let Rule { role, transfer, resolved_by, .. } = self.rule;
        let lacks_node = self.at_fault.is_empty() || *role == Role::Symptom;
        !self.is_failed_backup && (lacks_node || *transfer || *resolved_by == Some(ResolvedBy::Setting))
    }

    /// Returns the node at fault, or else the node that logged the last line.
    fn subject<'m>(&'m self, model: &'m ClusterModel<'_>) -> Option<&'m NodeHistory<'m>> {
        self.at_fault.first().copied().or_else(|| model.node_of_log(self.last.log))
    }

    fn own_outages(&self, model: &ClusterModel<'_>) -> Vec<NodeOutage<'a>> {
        outages_at(model, self.at_fault.iter().copied(), self.last)
    }

    fn involved_outages(&self, model: &ClusterModel<'_>) -> Vec<NodeOutage<'a>> {
        let outages = self.involved.iter().flat_map(|part| outages_at(model, [part.node], part.line));
        outages.collect()
    }

    /// Returns the involved nodes that failed and have not returned.
    /// A server that has died without a line is not among them if it was still alive at the `end` of the fault.
    fn nodes_still_down(
        &self,
        model: &ClusterModel<'_>,
        end: Option<NaiveDateTime>,
    ) -> impl Iterator<Item = NodeKey<'a>> + use<'a> {
        let mut outages = self.involved_outages(model);
        outages.retain(|tied| {
            let is_silent =
                matches!(tied.node.intervals_of(tied.outage), [only] if only.state == OperationalState::Down);
            let has_outlived = is_silent && end.is_some() && model.earliest_start(tied.node, tied.outage) >= end;
            tied.outage.end.is_none() && tied.outage.has_failure && !has_outlived
        });
        outages.into_iter().map(|tied| (tied.node.cluster, tied.node.name))
    }
}

/// Returns the outages of `nodes` that `line` belongs to.
fn outages_at<'a>(
    model: &ClusterModel<'_>,
    nodes: impl IntoIterator<Item = &'a NodeHistory<'a>>,
    line: Moment,
) -> Vec<NodeOutage<'a>> {
    nodes.into_iter().filter_map(|node| Some(NodeOutage { node, outage: model.outage_of(node, line)? })).collect()
}

/// Returns whether the evidence continues for at least the quiet period after `line`.
fn is_long_ago(model: &ClusterModel<'_>, line: Moment) -> bool {
    model.observed_until(line).zip(line.at).is_some_and(|(end, at)| end - at >= QUIET_PERIOD)
}

/// Returns the resolution that a line shows, or `None` if the line has no timestamp.
pub(crate) fn resolved_at(model: &ClusterModel<'_>, line: Moment, how: Resolution) -> Option<Resolved> {
    let at = line.at?;
    if line.is_after_log() {
        return Some(Resolved { since: at.into(), at, how: Resolution::Status });
    }
    Some(Resolved { since: line.report_time(model.logs())?.into(), at, how })
}
