//! Derives the state of each node from the views and messages that its peers logged, and merges it with the node's own
//! states.
//!
//! A node's own log takes precedence wherever it covers the time. Peers add what it cannot show: a server that is
//! killed or frozen logs nothing, and a rotated or copied log covers only part of the history.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::GaleraId;

use super::lost_tails::LostTail;
use super::moment::Moment;
use super::node::{Basis, NodeHistory, StateInterval};
use super::{ClusterModel, NodeKey};
use crate::identity::id::is_same_id;
use crate::ids::logs_with_ids;
use crate::log::Log;
use crate::membership::{Departure, DepartureKind, MembershipChange, MembershipRecord, View};
use crate::process::LinePosition;
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, EvsTimeouts};

/// What a peer logged about a node.
#[derive(Clone, Copy, Debug)]
enum Report<'a> {
    Synced,
    /// The node requested a state transfer.
    Joining,
    /// The node is in a primary view in which some members, possibly others, may need a state transfer.
    Member,
    /// The node is in the view with which the peer lost its quorum.
    LostQuorum,
    /// The node is in the last view of the peer, which is not primary.
    WithoutQuorum,
    /// The node was in the peer's last primary view, and is not in the first one of the peer's next server process.
    LeftOut,
    /// The node is missing from this view of the peer.
    Departed(&'a Departure, &'a View),
}

/// A report about a node, with the line in the peer's log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation<'a> {
    report: Report<'a>,
    moment: Moment,
    at: NaiveDateTime,
    /// The latest time in the peer's log so far, which keeps its lines in order if its clock was set back.
    order: NaiveDateTime,
}

/// Collects what each log shows about other nodes, in chronological order. Lines without a timestamp are skipped.
pub(super) fn collect_observations<'a>(model: &ClusterModel<'a>) -> BTreeMap<NodeKey<'a>, Vec<Observation<'a>>> {
    let mut observations: BTreeMap<NodeKey<'a>, Vec<Observation<'a>>> = BTreeMap::new();
    let other_names = other_names(model.logs);
    for (id, log) in logs_with_ids(model.logs).filter(|(_, log)| !log.is_reversed()) {
        let mut reader = ReportReader::new(model, log, &other_names);
        let mut order = NaiveDateTime::MIN;
        for record in log.membership.records.iter() {
            let moment = Moment::new(model.logs, id, record.position);
            let Some(at) = moment.at else { continue };
            order = order.max(at);

            reader.read(record);
            for (name, report) in reader.reports.drain(..) {
                observations.entry((log.cluster, name)).or_default().push(Observation { report, moment, at, order });
            }
        }
    }

    for history in observations.values_mut() {
        history.sort_by_key(|observation| observation.order);
    }
    observations
}

/// Removes the reports that a bootstrap has left a node out, unless they are all that is known about it: the node has no
/// log, none of the `witnesses` was serving in another component at that time, and any later report is also one of the
/// bootstrapped peer. A node that only other logs show again has not joined that peer.
pub(super) fn remove_contradicted_absences(
    observations: &mut Vec<Observation<'_>>,
    node: &NodeHistory<'_>,
    witnesses: &[&NodeHistory<'_>],
) {
    let mut last_reports = BTreeMap::new();
    for Observation { moment, at, .. } in observations.iter().filter(|known| !matches!(known.report, Report::LeftOut)) {
        let last = last_reports.entry(moment.log).or_insert(*at);
        *last = (*at).max(*last);
    }

    observations.retain(|Observation { report, moment, at, .. }| {
        if !matches!(report, Report::LeftOut) {
            return true;
        }

        let may_see_node = |witness: &&NodeHistory<'_>| {
            witness.log != Some(moment.log) && witness.interval_at(*at).is_some_and(|own| own.state.is_available())
        };
        let is_seen_later = last_reports.values().any(|last| last > at);
        let is_only_seen_elsewhere = is_seen_later && last_reports.get(&moment.log).is_none_or(|last| last < at);
        node.log.is_none() && !witnesses.iter().any(may_see_node) && !is_only_seen_elsewhere
    });
}

/// Turns the membership records of one log, which it takes in log order, into reports about nodes.
struct ReportReader<'m, 'a> {
    model: &'m ClusterModel<'a>,
    log: &'a Log,
    /// The result of [`other_names`].
    other_names: &'m BTreeSet<(&'a str, &'a str)>,
    /// The line of the last view in the log.
    last_view: Option<LinePosition>,
    /// The log has state changes, which say more than its messages about its own node.
    has_own_states: bool,
    /// The members of the latest view so far.
    members: &'a [GaleraId],
    /// The process that logged that view, if it is primary.
    process_with_quorum: Option<usize>,
    /// The members of the latest primary view so far, and the process that logged it.
    last_primary: Option<(&'a [GaleraId], usize)>,
    /// The reports that have not been taken yet, each with the display name of its node.
    reports: Vec<(&'a str, Report<'a>)>,
}

impl<'m, 'a> ReportReader<'m, 'a> {
    fn new(model: &'m ClusterModel<'a>, log: &'a Log, other_names: &'m BTreeSet<(&'a str, &'a str)>) -> Self {
        Self {
            model,
            log,
            other_names,
            last_view: log.membership.views().next_back().map(|(record, _)| record.position),
            has_own_states: !log.event_log.of_kinds(&["shift"]).is_empty(),
            members: &[],
            process_with_quorum: None,
            last_primary: None,
            reports: Vec::new(),
        }
    }

    /// Adds the reports of the next record.
    fn read(&mut self, record: &'a MembershipRecord) {
        let log = self.log;
        match &record.change {
            // A shortened log of the joiner itself may have no other line about the end of its transfer.
            MembershipChange::Synced(name) if log.belongs_to(name) && !self.has_own_states => {
                self.reports.push((log.name(), Report::Synced));
            }
            MembershipChange::Synced(name) => {
                self.report_name(self.sender(name), Report::Synced);
                if let Some(namesake) = self.model.lasting_namesake(log, self.members, name) {
                    self.report_name(namesake, Report::Synced);
                }
            }
            MembershipChange::Joining(name) => self.report_name(self.sender(name), Report::Joining),
            MembershipChange::View(view) => self.read_view(record, view),
        }
    }

    /// Adds the reports about the nodes that have departed from a view, and about its members.
    fn read_view(&mut self, record: &MembershipRecord, view: &'a View) {
        let had_quorum = self.process_with_quorum == Some(record.process);
        self.process_with_quorum = view.is_primary.then_some(record.process);
        self.members = &view.members;

        for departure in &view.departures {
            self.report_id(&departure.id, Report::Departed(departure, view));
        }

        if view.is_primary {
            let previous = self.last_primary.replace((&view.members, record.process));
            if let Some((expected, _)) = previous.filter(|(_, process)| *process != record.process) {
                self.report_left_out(expected, view);
            }

            // After a short partition a member returns without a message, so only the quorum result shows it.
            let report = if view.joiners == Some(0) { Report::Synced } else { Report::Member };
            self.report_members(view, report);
            return;
        }
        if Some(record.position) == self.last_view {
            self.report_members(view, Report::WithoutQuorum);
        }
        if had_quorum {
            self.report_members(view, Report::LostQuorum);
        }
    }

    /// Returns the node that a message calls `logged`.
    fn sender(&self, logged: &'a str) -> &'a str {
        let is_member = |name: &str| self.members.iter().any(|id| self.model.name_of_id(self.log, id) == Some(name));
        // A message names a member by its `wsrep_node_name`, which it may have got from another node's option file.
        // If the server of this log shares that name, the message is no news about the other node.
        match self.other_names.iter().find(|(name, node)| *name == logged && is_member(node)) {
            Some(&(_, node)) if !is_member(logged) || node == self.log.name() => node,
            _ => logged,
        }
    }

    /// Reports the `expected` members that `view` lacks. A member without a known name may be any of them.
    fn report_left_out(&mut self, expected: &[GaleraId], view: &View) {
        let name_of = |id: &GaleraId| self.model.name_of_id(self.log, id);
        let present = Vec::from_iter(view.members.iter().map(name_of));
        if view.members.len() > 1 && present.contains(&None) {
            return;
        }
        for name in Vec::from_iter(expected.iter().filter_map(name_of).filter(|name| !present.contains(&Some(name)))) {
            self.report_name(name, Report::LeftOut);
        }
    }

    /// Adds the same report about each member of a view.
    fn report_members(&mut self, view: &View, report: Report<'a>) {
        for member in &view.members {
            self.report_id(member, report);
        }
    }

    /// Adds a report about the member with this ID, if its name is known.
    fn report_id(&mut self, id: &GaleraId, report: Report<'a>) {
        if let Some(name) = self.model.name_of_id(self.log, id) {
            self.report_name(name, report);
        }
    }

    /// Adds a report about a node, unless that node wrote the log.
    fn report_name(&mut self, name: &'a str, report: Report<'a>) {
        if !self.log.belongs_to(name) {
            self.reports.push((self.model.display_name(self.log.cluster, name), report));
        }
    }
}

/// Returns the names that servers have logged for themselves although their nodes have another one, each with that node.
fn other_names(logs: &[Log]) -> BTreeSet<(&str, &str)> {
    let mut names = BTreeSet::new();
    for log in logs {
        let logged = log.identity.own_names().map(|fact| fact.value.as_str());
        names.extend(logged.filter(|name| *name != log.name()).map(|name| (name, log.name())));
    }
    names
}

/// Fills the intervals of `node` from its own states and the observations of its peers. Both are in chronological order.
pub(super) fn merge(
    logs: &[Log],
    node: &mut NodeHistory<'_>,
    mut own: Vec<StateInterval>,
    observations: &[Observation<'_>],
) {
    if let Some(log) = node.log.filter(|&log| !node.is_arbitrator && !logs[log].is_reversed()) {
        let candidates = LostTail::candidates(logs, log).into_iter();
        node.lost_tails = candidates.filter_map(|tail| confirm_lost_tail(logs, tail, observations)).collect();
    }
    for tail in &node.lost_tails {
        add_death_in_tail(logs, tail, &mut own);
    }
    bound_initial_outage(&mut own, observations);

    let mut own = own.into_iter().peekable();
    for observation in observations {
        if node.log.is_some_and(|log| logs[log].omits_states_at(observation.at)) {
            continue;
        }

        let is_in_tail = is_sighting_in_lost_tail(node, observation);
        // The death follows the last sighting, although it has the same time.
        let is_due = |at| if is_in_tail { at < Some(observation.at) } else { at <= Some(observation.at) };
        while let Some(interval) = own.next_if(|interval| is_due(interval.start.at)) {
            node.push(interval);
        }

        if let Some(log) = node.log.map(|log| &logs[log]).filter(|log| ends_before_departure(log, observation)) {
            // The views show that the rest of the node's log comes first, so its clock must be wrong.
            let latest = Some(observation.at - EvsTimeouts::of(log).inactive);
            for mut interval in own.by_ref() {
                (interval.start.at, interval.not_before) = (latest, latest);
                node.push(interval);
            }
        }

        let next_own = own.peek().and_then(|interval| interval.start.at);
        match observation.report {
            Report::Departed(departure, view) => {
                apply_departure(logs, node, observation, departure.kind, view, next_own)
            }
            Report::LeftOut if node.is_serving() => {
                node.push(observed_interval(
                    observation,
                    OperationalState::Unknown,
                    "missing from a bootstrapped view",
                ));
            }
            Report::LeftOut => {}
            Report::LostQuorum | Report::WithoutQuorum => apply_non_primary_view(logs, node, observation, next_own),
            _ if is_in_tail || is_outside_own_log(logs, node, observation, next_own) => {
                apply_presence(node, observation)
            }
            _ => {}
        }
    }

    own.for_each(|interval| node.push(interval));

    // Only its return shows that the node was out of service. Until then, it may be serving in another component.
    node.is_awaited = node.intervals.pop_if(|last| last.is_left_out()).is_some();
}

/// Sets the earliest beginning of the first of the `own` states, if that is a failed start or a recovery.
fn bound_initial_outage(own: &mut [StateInterval], observations: &[Observation<'_>]) {
    let Some(first) = own.first_mut() else { return };
    if matches!(first.state, OperationalState::Aborted | OperationalState::Down) {
        // The node has left at some time since its peers last reported it.
        let last_report = of_members(observations).rfind(|observation| Some(observation.at) < first.start.at);
        first.not_before = last_report.map(|observation| observation.at).or(first.not_before);
    }
}

/// Returns whether an observation shows the node as a member during a lost tail, after which its log resumes.
fn is_sighting_in_lost_tail(node: &NodeHistory<'_>, observation: &Observation<'_>) -> bool {
    if matches!(observation.report, Report::Departed(..) | Report::LostQuorum | Report::WithoutQuorum) {
        return false;
    }
    let at = observation.at;
    node.lost_tails.iter().any(|tail| tail.resumed.is_some() && tail.contains(at) && at <= tail.last_seen)
}

/// Records that a peer saw the node in a non-primary view, unless the node's own log covers that time.
fn apply_non_primary_view(
    logs: &[Log],
    node: &mut NodeHistory<'_>,
    observation: &Observation<'_>,
    next_own: Option<NaiveDateTime>,
) {
    // A node without any log may have regained its quorum unseen, so only the last view counts for it. One with a stale
    // log may have been restarted into that view.
    let is_conclusive = node.log.is_some() == matches!(observation.report, Report::LostQuorum);
    let was_in_service = node.current().is_some_and(|current| current.state.is_available());
    let is_back = node.log.is_none() && was_lost_before(node, observation);

    if is_conclusive && (was_in_service || is_back) && is_outside_own_log(logs, node, observation, next_own) {
        node.push(observed_interval(observation, OperationalState::NonPrimary, "member of a non-primary view"));
    } else if next_own.is_none() && has_reconnected_unlogged(logs, node, observation) {
        node.push(observed_interval(observation, OperationalState::Joining, "back in a non-primary view"));
    }
}

fn was_lost_before(node: &NodeHistory<'_>, observation: &Observation<'_>) -> bool {
    let lost = node.current().filter(|current| current.state == OperationalState::Unreachable);
    lost.is_some_and(|lost| lost.start.at < Some(observation.at - CLOCK_SKEW))
}

/// Returns whether a lost node is in the view of `observation` again, and keeps writing a log that has none of its states.
fn has_reconnected_unlogged(logs: &[Log], node: &NodeHistory<'_>, observation: &Observation<'_>) -> bool {
    was_lost_before(node, observation)
        && node.intervals.iter().all(|interval| interval.basis == Basis::PeerLog)
        && node.log.is_some_and(|log| logs[log].end_time() > Some(observation.at))
}

/// Iterates over the observations that say whether the node is a member of a primary component.
fn of_members<'o, 'a>(observations: &'o [Observation<'a>]) -> impl DoubleEndedIterator<Item = &'o Observation<'a>> {
    observations.iter().filter(|observation| !matches!(observation.report, Report::LostQuorum | Report::WithoutQuorum))
}

/// Returns `tail` with its last sighting, if a peer saw the node as a member well within it, and did not then see it
/// leave gracefully.
fn confirm_lost_tail(logs: &[Log], tail: LostTail, observations: &[Observation<'_>]) -> Option<LostTail> {
    let first = observations.partition_point(|observation| observation.order <= tail.from + CLOCK_SKEW);
    let (mut last_seen, mut witnesses) = (None, BTreeMap::new());
    for observation in of_members(&observations[first..]).take_while(|observation| tail.contains(observation.at)) {
        if let Report::Departed(departure, _) = observation.report {
            last_seen.take_if(|_| departure.kind == DepartureKind::Graceful);
            witnesses.clear();
        } else if tail.contains(observation.at + CLOCK_SKEW) {
            last_seen = Some(observation.at);
            witnesses.insert(observation.moment.log, observation.at);
        }
    }

    // A peer that is shut down without having lost the node has seen it until then.
    for (id, seen) in witnesses {
        let time_of = |line: Option<LinePosition>| logs[id].cluster_time(line?.time);
        let process = logs[id].processes.iter().rfind(|process| time_of(process.started) <= Some(seen));
        let stopped = process.and_then(|process| time_of(process.shutdown_requested));
        last_seen = last_seen.max(stopped.filter(|at| tail.contains(*at)));
    }
    Some(LostTail { last_seen: last_seen?, ..tail })
}

/// Places the death of a server after its last sighting in `tail`, instead of at its last line.
fn add_death_in_tail(logs: &[Log], tail: &LostTail, own: &mut Vec<StateInterval>) {
    let Some(start) = tail.death(logs) else { return };
    let (state, process) = (OperationalState::Killed, Some(tail.process));
    own.retain(|interval| (interval.state, interval.process, interval.start.log) != (state, process, tail.log));
    let reason = "started again without a shutdown".into();
    let index = own.partition_point(|interval| interval.start.at <= start.at);
    own.insert(index, StateInterval { state, start, reason, basis: Basis::OwnLog, process, not_before: start.at });
}

/// Returns whether the observation reports the failure of the last process in `log`, in a view that the process did not
/// live to see. Views are numbered, so this does not depend on any clock.
fn ends_before_departure(log: &Log, observation: &Observation<'_>) -> bool {
    let Report::Departed(departure, view) = observation.report else { return false };
    let Some((record, own_view)) = log.membership.views().next_back() else { return false };
    let is_last_process = record.process + 1 == log.process_count()
        && log.processes.last().is_some_and(|process| !process.has_ended() && !process.stopping)
        && log.identity.own_ids().last().is_some_and(|id| is_same_id(&id.value, &departure.id));
    let is_earlier = own_view.id.zip(view.id).is_some_and(|((_, own), (_, peer))| own < peer);
    departure.kind != DepartureKind::Graceful && view.is_primary && own_view.is_primary && is_last_process && is_earlier
}

/// Returns whether an observation was made before the first or after the last thing that the node's own log shows.
/// `next_own` is the time of the node's next own state.
fn is_outside_own_log(
    logs: &[Log],
    node: &NodeHistory<'_>,
    observation: &Observation<'_>,
    next_own: Option<NaiveDateTime>,
) -> bool {
    let is_before_log = || node.intervals.iter().all(|interval| interval.basis == Basis::PeerLog);
    match (node.current(), next_own) {
        (_, Some(next)) => next - observation.at > CLOCK_SKEW && is_before_log(),
        (Some(current), None) if current.basis == Basis::OwnLog => {
            // The last line is not the latest one if the clock was set back.
            let latest_state = node.intervals.iter().map(|interval| interval.start.at).max().flatten();
            let Some(log_end) = logs[current.start.log].end_time().max(latest_state) else { return false };
            let completes_join =
                current.state == OperationalState::Joining && matches!(observation.report, Report::Synced);
            observation.at - log_end > CLOCK_SKEW || (completes_join && observation.at >= log_end)
        }
        (_, None) => true,
    }
}

/// Records that a peer saw the node in its primary component.
fn apply_presence(node: &mut NodeHistory<'_>, observation: &Observation<'_>) {
    let before = node.current().map(|current| current.state);
    let (state, reason) = match observation.report {
        Report::Synced => (OperationalState::Synced, "synced with group"),
        Report::Joining => (OperationalState::Joining, "requested a state transfer"),
        _ if before.is_some_and(OperationalState::is_available) => return,
        _ if before.is_none() || node.is_arbitrator => (OperationalState::Running, "member of a primary view"),
        _ => (OperationalState::Joining, "member of a primary view with joiners"),
    };

    // Within one second, the lines of one peer about a whole join can precede those of another.
    if let [.., joining, synced] = &node.intervals[..]
        && (joining.state, synced.state, synced.basis) == (state, OperationalState::Synced, Basis::PeerLog)
        && synced.start.log != observation.moment.log
        && synced.start.at == Some(observation.at)
    {
        return;
    }

    // The request shows that this member was the joiner of the view before it.
    if before == Some(OperationalState::Running) && state == OperationalState::Joining {
        node.intervals.pop_if(|interval| interval.basis == Basis::PeerLog);
    }
    if before != Some(state) {
        node.primary_entries.push(observation.moment);
        node.push(observed_interval(observation, state, reason));
    }
}

/// Records that a peer lost the node, unless the node's own log accounts for that.
fn apply_departure(
    logs: &[Log],
    node: &mut NodeHistory<'_>,
    observation: &Observation<'_>,
    kind: DepartureKind,
    view: &View,
    next_own: Option<NaiveDateTime>,
) {
    let is_graceful = kind == DepartureKind::Graceful;
    let state = if is_graceful { OperationalState::Disconnected } else { OperationalState::Unreachable };
    let mut interval = observed_interval(observation, state, "missing from a peer's view");

    let Some(log_id) = node.log else {
        if departure_changes_state(node, view) {
            node.push(interval);
        }
        return;
    };
    let log = &logs[log_id];

    match node.intervals.last_mut() {
        // The last line of an idle server may be hours older than its death, so the peer has the better time.
        Some(current) if current.state == OperationalState::Killed && current.basis == Basis::OwnLog => {
            if !has_outlived_partition(log, observation, view) {
                *current = StateInterval { state: current.state, not_before: current.not_before, ..interval };
            }
            return;
        }
        Some(current) if current.state.has_ended() || current.state == OperationalState::Stopping => return,
        Some(current) if current.state == OperationalState::Disconnected && current.basis == Basis::OwnLog => return,
        _ => {}
    }

    let is_silent = log.end_time().is_none_or(|end| end <= observation.at);
    // After a quick restart, the peers notice the loss of the old process while the new one is already connecting.
    let process = node.current().and_then(|current| log.process(current.process?));
    if !is_silent && process.is_some_and(|process| process.start_seen && process.availability.awaits_first_primary) {
        return;
    }

    let applies = if is_graceful {
        // A node logs its own shutdown, so this adds something only if its log does not cover that time.
        let was_in_service = node
            .current()
            .is_some_and(|current| current.state.is_available() && current.start.at < Some(observation.at));
        (is_silent && was_in_service) || is_outside_own_log(logs, node, observation, next_own)
    } else {
        ends_before_departure(log, observation) || !has_reacted(node, log, observation, view, is_silent)
    };
    if !applies {
        return;
    }

    if is_silent && !is_graceful {
        interval.not_before = log.end_time().or(interval.not_before);
        // A frozen process still accepts connections.
        if kind.shows_death(&logs[observation.moment.log]) && log.end_time().is_some() {
            interval.state = OperationalState::Killed;
        }
    }
    node.push(interval);
}

/// Returns whether `log` has a primary view at the time at which a peer lost its quorum in `view`. It was then the peer that
/// had left.
fn has_outlived_partition(log: &Log, observation: &Observation<'_>, view: &View) -> bool {
    let Some((record, own_view)) = log
        .membership
        .views()
        .rfind(|(record, _)| log.cluster_time(record.position.time) <= Some(observation.at + CLOCK_SKEW))
    else {
        return false;
    };
    let is_next = own_view.id.zip(view.id).is_some_and(|((_, own), (_, peer))| own >= peer);
    !view.is_primary
        && own_view.is_primary
        && is_next
        && log.cluster_time(record.position.time) >= Some(observation.at - CLOCK_SKEW)
}

/// Returns whether the departure from a peer's `view` changes the state of a node that has no log.
fn departure_changes_state(node: &NodeHistory<'_>, view: &View) -> bool {
    match node.current().map(|current| current.state) {
        // The first peer that notices a failure decides, because the others may not have timed out yet.
        Some(OperationalState::Unreachable) => false,
        // A server that gives up its wait for quorum leaves without an announcement.
        Some(OperationalState::NonPrimary) => view.is_primary,
        _ => true,
    }
}

/// Returns whether `node`, whose log is `log`, was running when a peer lost it in `peer_view`. Both sides of a partition list
/// each other as lost, whereas a dead or frozen node logs no view of its own.
fn has_reacted(
    node: &NodeHistory<'_>,
    log: &Log,
    observation: &Observation<'_>,
    peer_view: &View,
    is_silent: bool,
) -> bool {
    let timeouts = EvsTimeouts::of(log);
    let (before, after) = views_around(node, log, observation.at);
    // In an old copy of the log, that view precedes a return that only the peers show.
    let seen_since = node.current().filter(|current| current.basis == Basis::PeerLog && current.state.is_available());
    let is_latest =
        |before: &TimedView<'_>| seen_since.is_none_or(|seen| seen.start.at <= Some(before.at + CLOCK_SKEW));
    if before.filter(is_latest).is_some_and(|before| has_parted_from_peer(before.view, peer_view)) {
        return true;
    }

    // A log without any view may have been filtered, so then only its silence counts. One that was rotated after the
    // loss shows nothing about it.
    let Some(after) = after else {
        let deadline = Some(observation.at + timeouts.impact_window());
        let begins = log.cluster_time(log.files.iter().find_map(|file| file.first_time));
        return before.is_none() && !is_silent && log.end_time() > deadline && begins <= deadline;
    };

    let start = log.process(after.process).and_then(|process| process.started);
    let is_recent_start =
        start.is_some_and(|start| log.cluster_time(start.time) >= Some(observation.at - timeouts.inactive));
    let has_restarted = is_recent_start && before.is_none_or(|before| before.process != after.process);
    if has_restarted {
        return false;
    }

    // A primary view proves that the node was excluded, even if it noticed that a moment later.
    after.view.is_primary || (!peer_view.is_primary && after.at - observation.at <= timeouts.inactive)
}

/// A view with the process that logged it and its cluster time.
#[derive(Clone, Copy)]
struct TimedView<'a> {
    process: usize,
    view: &'a View,
    at: NaiveDateTime,
}

/// Returns the last view in the `log` of `node` up to the cluster time `at`, and the first one after it.
fn views_around<'a>(
    node: &NodeHistory<'_>,
    log: &'a Log,
    at: NaiveDateTime,
) -> (Option<TimedView<'a>>, Option<TimedView<'a>>) {
    let records = &log.membership.records;
    let is_earlier = |record: &MembershipRecord| log.cluster_time(record.position.time) <= Some(at);
    let earlier_count = match node.has_chronological_log {
        true => records.partition_point(is_earlier),
        false => records.iter().take_while(|record| is_earlier(record)).count(),
    };

    let before = records.range(0..earlier_count).rev().find_map(|record| timed_view(log, record));
    let after = records.range(earlier_count..records.len()).find_map(|record| timed_view(log, record));
    (before, after)
}

/// Returns the view in a record of `log`, or `None` if the record is no view or has no timestamp.
fn timed_view<'a>(log: &Log, record: &'a MembershipRecord) -> Option<TimedView<'a>> {
    let (_, view) = record.with_view()?;
    Some(TimedView { process: record.process, view, at: log.cluster_time(record.position.time)? })
}

/// Returns whether a node's `view` has none of the members of `peer_view`, or is later than it.
fn has_parted_from_peer(view: &View, peer_view: &View) -> bool {
    let includes_peer = view.members.iter().any(|own| peer_view.members.iter().any(|peer| is_same_id(own, peer)));
    let is_later = view.id.zip(peer_view.id).is_some_and(|((_, own), (_, peer))| own > peer);
    !includes_peer || is_later
}

fn observed_interval(observation: &Observation<'_>, state: OperationalState, reason: &'static str) -> StateInterval {
    let (start, not_before) = (observation.moment, Some(observation.at));
    StateInterval { state, start, reason: reason.into(), basis: Basis::PeerLog, process: None, not_before }
}
