//! Explains each loss of the primary component with Galera's arithmetic: the last primary view, the weight and the fate
//! of each member, and the components that remained.
//!
//! No view prints a weight. A change at run time is logged by all members and garbd logs its options, but MariaDB
//! truncates the line with its options before `pc.weight`. A weight that no log or option file shows counts as 1. A
//! result that contradicts this is reported as such.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_log::parse::event::GaleraId;
use galera_rca_rules::tables::value::parse_duration_seconds;

use super::{Basis, ClusterModel, Moment, NodeHistory};
use crate::identity::id::is_same_id;
use crate::ids::{ClusterId, LogId, logs_with_ids};
use crate::layout::{Layout, Voter, is_majority};
use crate::log::Log;
use crate::quorum_log::{CitedLine, LossRecord, QuorumOptions, SegmentMember, ViewChange, contains_id};
use crate::state::OperationalState;
use crate::thresholds::{CLOCK_SKEW, SUCCESSIVE_LOSS_GAP};

/// The end of a primary view in which at least one component was left without quorum.
#[derive(Clone, Debug)]
pub struct QuorumLoss<'a> {
    /// Index of the cluster.
    pub cluster: ClusterId,
    /// When the first member logged a non-primary view, in cluster time.
    pub at: Option<NaiveDateTime>,
    /// The members of the last primary view, sorted by name.
    pub members: Vec<Member<'a>>,
    /// The weight of which a component needed more than half. Members that left gracefully do not count.
    pub total_weight: u32,
    pub kind: LossKind<'a>,
    /// The first non-primary view of each member that has a log, in chronological order.
    pub observations: Vec<LossObservation<'a>>,
}

/// A member of the last primary view.
#[derive(Clone, Copy, Debug)]
pub struct Member<'a> {
    pub voter: Voter<'a>,
    pub fate: Fate,
    id: GaleraId,
}

/// What became of a member of the last primary view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Fate {
    /// It remained in the non-primary component with this index. Component 0 has the most weight.
    NonPrimary(usize),
    /// It was in a primary component afterward.
    StayedPrimary,
    /// It announced that it was leaving, so its weight does not count.
    LeftGracefully,
    /// It shut down or disconnected during the view change, and was counted as lost.
    LeftUncounted,
    Killed,
    Crashed,
    Aborted,
    /// Its log ends, but its host refused no connection: it lost power or froze.
    Silent,
    /// No log shows whether it kept running.
    Unreachable,
}

impl Fate {
    /// Returns whether the member is known to have stopped working, as opposed to being cut off.
    pub fn is_down(self) -> bool {
        !matches!(self, Self::NonPrimary(_) | Self::StayedPrimary | Self::Unreachable)
    }
}

/// Why a component had no quorum.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum LossKind<'a> {
    /// It had less than half of the weight, or another component stayed primary.
    Minority,
    /// It had exactly half of the weight, and no component stayed primary.
    EvenSplit,
    /// It had more than half of the members, but not of the weight.
    DecisiveWeight {
        /// Whether the logged weights explain the loss. If not, a lost member must have a weight that no log shows.
        is_logged: bool,
    },
    /// It would have survived the first loss, but further members were lost before the next view was installed.
    SuccessiveLosses {
        /// The members that were lost first.
        first: Vec<&'a str>,
    },
    /// The members that could reach each other had a majority, but did not install a view together.
    Disagreement(Disagreement<'a>),
}

/// Why the members of a majority did not agree on a view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Disagreement<'a> {
    /// They started with different values of a failure detection timeout.
    MixedTimeouts {
        /// `evs.suspect_timeout` or `evs.inactive_timeout`.
        option: &'static str,
        /// Each value as logged with the members that have it, longest first.
        values: Vec<(&'a str, Vec<&'a str>)>,
    },
    /// `pc.weight` was changed during the view change.
    WeightChange,
    /// The link to these nodes failed and returned during the view change, which restarts it each time.
    FlappingLink(Vec<&'a str>),
    /// The install timer expired, and the logs show no reason.
    Unexplained,
}

/// The loss as one member logged it.
#[derive(Clone, Copy, Debug)]
pub struct LossObservation<'a> {
    pub moment: Moment,
    pub view: &'a CitedLine,
    /// The index of the member's component, as in [`Fate::NonPrimary`].
    pub component: usize,
    /// Number of members in its view that had only just connected, and did not count for quorum.
    pub newcomers: usize,
}

/// A property of the layout without which a loss would not have stopped the whole cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LayoutFlaw<'a> {
    /// Two segments have half of the weight each.
    EqualSites(u32, u32),
    /// The arbitrator shares a segment with data nodes, and was lost together with them.
    ArbitratorInSite { arbitrator: &'a str, segment: u32 },
    /// A lost segment has more than half of the weight.
    HeavySite(u32),
    /// A lost member has at least half of the weight, and more than some other member.
    HeavyMember(Voter<'a>),
    /// The members have different failure detection timeouts.
    MixedTimeouts,
}

impl<'a> QuorumLoss<'a> {
    /// Iterates over the members with this fate.
    pub fn members_with(&self, fate: Fate) -> impl Iterator<Item = &Member<'a>> {
        self.members.iter().filter(move |member| member.fate == fate)
    }

    /// Returns the weight of the members with this fate.
    pub fn weight_of(&self, fate: Fate) -> u32 {
        self.members_with(fate).map(|member| member.voter.weight()).sum()
    }

    /// Iterates over the members outside the largest non-primary component, except those that left gracefully.
    pub fn lost_members(&self) -> impl Iterator<Item = &Member<'a>> {
        self.members.iter().filter(|member| !matches!(member.fate, Fate::NonPrimary(0) | Fate::LeftGracefully))
    }

    /// Returns whether all lost members were down, so that the network is not at fault.
    pub fn are_lost_members_down(&self) -> bool {
        self.lost_members().all(|member| member.fate.is_down())
    }

    /// Returns whether some members are known to have kept the primary component.
    pub fn has_surviving_primary(&self) -> bool {
        self.members_with(Fate::StayedPrimary).next().is_some()
    }

    /// Returns what in the layout turned the loss into an outage of the whole cluster.
    pub fn layout_flaws(&self) -> Vec<LayoutFlaw<'a>> {
        if self.has_surviving_primary() {
            return Vec::new();
        }
        if let LossKind::Disagreement(reason) = &self.kind {
            let has_mixed_timeouts = matches!(reason, Disagreement::MixedTimeouts { .. });
            return Vec::from_iter(has_mixed_timeouts.then_some(LayoutFlaw::MixedTimeouts));
        }

        let counted = self.members.iter().filter(|member| member.fate != Fate::LeftGracefully);
        let layout = Layout { voters: counted.map(|member| member.voter).collect() };
        let is_lost = |voter: &Voter<'a>| self.lost_members().any(|member| member.voter == *voter);

        let mut flaws = Vec::new();
        for voter in layout.decisive_members().filter(|voter| is_lost(voter)) {
            if layout.voters.iter().any(|other| other.weight() < voter.weight()) {
                flaws.push(LayoutFlaw::HeavyMember(*voter));
            }
        }

        let decisive = layout.decisive_segments();
        for &segment in decisive.iter().filter(|&&segment| layout.segment(segment).all(is_lost)) {
            let has_data = layout.segment(segment).any(|voter| !voter.is_arbitrator);
            let arbitrator = layout.segment(segment).find(|voter| voter.is_arbitrator && has_data);
            // Members that are only unreachable and have the majority are probably still primary.
            let is_down = self.are_lost_members_down();
            match (arbitrator, &decisive[..]) {
                (_, &[first, second]) if flaws.is_empty() => flaws.push(LayoutFlaw::EqualSites(first, second)),
                (Some(voter), [_]) => flaws.push(LayoutFlaw::ArbitratorInSite { arbitrator: voter.name, segment }),
                (None, [_]) if is_down && flaws.is_empty() => flaws.push(LayoutFlaw::HeavySite(segment)),
                _ => {}
            }
        }
        flaws
    }
}

/// A record with the log that contains it.
type LoggedLoss<'a> = (LogId, &'a LossRecord);

impl<'a> ClusterModel<'a> {
    /// Returns the losses of the primary component in chronological order. Nodes that leave the group lose nothing.
    pub fn quorum_losses(&self) -> Vec<QuorumLoss<'a>> {
        self.quorum_losses_of(|_| true)
    }

    /// Works like [`Self::quorum_losses`] for the logs that `is_included` accepts.
    pub(super) fn quorum_losses_of(&self, is_included: impl Fn(&Log) -> bool) -> Vec<QuorumLoss<'a>> {
        // A view is identified by its sequence number and its lowest member ID, which is the representative.
        let mut by_view: BTreeMap<(ClusterId, u64, Option<GaleraId>), Vec<LoggedLoss<'a>>> = BTreeMap::new();
        for (id, log) in logs_with_ids(self.logs).filter(|(_, log)| is_included(log) && !log.is_reversed()) {
            for record in log.quorum.losses.iter().filter(|record| !record.component.is_empty()) {
                let representative = record.primary.members.iter().map(|member| member.id).min();
                by_view.entry((log.cluster, record.primary.sequence, representative)).or_default().push((id, record));
            }
        }
        let mut losses: Vec<_> = by_view.into_values().filter_map(|records| self.explain_loss(records)).collect();
        losses.sort_by_key(|loss| loss.at);
        losses
    }

    /// Returns the display name of the member with this ID, or the ID if no log names the member.
    pub(super) fn member_name(&self, log: &'a Log, id: &'a GaleraId) -> &'a str {
        match self.name_of_id(log, id) {
            Some(name) => self.display_name(log.cluster, name),
            None if log.identity.is_own_id(id) => log.name(),
            None => id,
        }
    }

    /// Combines the records of all members about the end of one primary view.
    fn explain_loss(&self, mut records: Vec<LoggedLoss<'a>>) -> Option<QuorumLoss<'a>> {
        let moment = |(log, record): &LoggedLoss<'a>| Moment::new(self.logs, *log, record.view.line.position);
        records.sort_by_key(|record| (moment(record).at, self.logs[record.0].name()));

        let &(log_id, first) = records.iter().min_by_key(|(_, record)| record.primary.position.is_none())?;
        let log = &self.logs[log_id];
        let change = ViewEnd {
            model: self,
            log,
            records: &records,
            installed: first.primary.position.and_then(|position| log.cluster_time(position.time)),
            lost: moment(records.first()?).at,
            noticed: moment(records.last()?).at,
        };

        let mut members: Vec<Member<'a>> = first.primary.members.iter().map(|seat| change.member(seat)).collect();
        members.sort_by_key(|member| member.voter.name);
        let (disagreement, majority) = change.find_disagreement(&members).unzip();
        assign_components(&mut members, &records, majority.as_deref());

        let mut loss = QuorumLoss {
            cluster: log.cluster,
            at: change.lost,
            total_weight: counted_weight(&members),
            kind: LossKind::Minority,
            observations: change.observations(&members),
            members,
        };
        if disagreement.is_none() {
            reconcile_weights(&mut loss);
        }
        loss.kind = disagreement.map_or_else(|| change.classify(&loss), LossKind::Disagreement);
        (!loss.observations.is_empty()).then_some(loss)
    }
}

/// The evidence about the end of one primary view. All times are in cluster time.
struct ViewEnd<'m, 'a> {
    model: &'m ClusterModel<'a>,
    /// One of the logs that contain the loss.
    log: &'a Log,
    records: &'m [LoggedLoss<'a>],
    /// When the primary view was installed, if a log contains it.
    installed: Option<NaiveDateTime>,
    /// When the first member logged a non-primary view.
    lost: Option<NaiveDateTime>,
    /// When the last member did.
    noticed: Option<NaiveDateTime>,
}

impl<'a> ViewEnd<'_, 'a> {
    /// Describes a member of the primary view. [`assign_components`] later sets the fate of those that kept running
    /// without quorum.
    fn member(&self, seat: &'a SegmentMember) -> Member<'a> {
        let name = self.model.member_name(self.log, &seat.id);
        let logged_weight = self.changed_weight(&seat.id).or_else(|| self.options_of(name)?.weight);
        let voter = Voter {
            name,
            known_weight: logged_weight.or_else(|| self.node(name)?.live.configured_weight),
            segment: Some(seat.segment),
            is_arbitrator: self.model.is_arbitrator(self.log.cluster, name),
        };
        Member { voter, fate: self.fate(name, &seat.id), id: seat.id }
    }

    /// Returns the loss as each member logged it. The `members` must have been assigned to their components.
    fn observations(&self, members: &[Member<'a>]) -> Vec<LossObservation<'a>> {
        let mut observations = Vec::new();
        for &(log, record) in self.records {
            let in_view = || members.iter().filter(|member| contains_id(&record.component, &member.id));
            let Some(Fate::NonPrimary(component)) = in_view().map(|member| member.fate).min() else { continue };
            let newcomers = record.component.len().saturating_sub(in_view().count());
            let moment = Moment::new(self.model.logs, log, record.view.line.position);
            observations.push(LossObservation { moment, view: &record.view, component, newcomers });
        }
        observations
    }

    fn cluster_logs(&self) -> impl Iterator<Item = &'a Log> {
        self.model.logs.iter().filter(|log| log.cluster == self.log.cluster)
    }

    fn node(&self, name: &'a str) -> Option<&NodeHistory<'a>> {
        self.model.nodes.get(&(self.log.cluster, name))
    }

    /// Returns the weight that the server process with this ID was last given at run time.
    fn changed_weight(&self, id: &GaleraId) -> Option<u32> {
        let mut latest = None;
        for log in self.cluster_logs() {
            for change in log.quorum.weight_changes.iter().filter(|change| is_same_id(&change.member, id)) {
                let at = log.cluster_time(change.position.time);
                let deadline = if change.is_transitional { self.installed } else { self.lost };
                if at <= deadline && latest.is_none_or(|(latest_at, _)| at >= latest_at) {
                    latest = Some((at, change.weight));
                }
            }
        }
        latest.map(|(_, weight)| weight)
    }

    /// Returns the options with which the member was running in the primary view.
    fn options_of(&self, name: &'a str) -> Option<&'a QuorumOptions> {
        let node = self.node(name)?;
        let log = self.model.log_of(node)?;
        let deadline = self.installed.map(|at| at + CLOCK_SKEW).or(self.lost);
        let is_earlier = |options: &QuorumOptions| log.cluster_time(options.position.time) <= deadline;
        let logged = &log.quorum.options;
        let end = if node.has_chronological_log { logged.partition_point(is_earlier) } else { logged.len() };
        logged.range(0..end).rfind(|options| is_earlier(options))
    }

    fn fate(&self, name: &'a str, id: &GaleraId) -> Fate {
        if self.records.iter().any(|(_, record)| contains_id(&record.left, id)) {
            return Fate::LeftGracefully;
        }
        if self.has_stayed_primary(id) {
            return Fate::StayedPrimary;
        }
        let own_fate = self.node(name).and_then(|node| self.fate_in_history(node));
        match own_fate {
            Some(fate) => fate,
            None if self.was_seen_dead(id) => Fate::Killed,
            None if self.node(name).is_some_and(|node| self.is_still_frozen(node)) => Fate::Silent,
            None => Fate::Unreachable,
        }
    }

    /// Returns whether a node was lost with this view, and has accepted connections without answering them since.
    fn is_still_frozen(&self, node: &NodeHistory<'_>) -> bool {
        let lost = node.current().and_then(|current| current.start.at);
        lost <= self.noticed.map(|at| at + CLOCK_SKEW) && self.model.sign_of_freeze(node).is_some()
    }

    /// Returns whether some log has a primary view with this member directly after the view that ended.
    fn has_stayed_primary(&self, id: &GaleraId) -> bool {
        let Some((_, record)) = self.records.first() else { return false };
        let successors = self.model.view_index.primary_successors.get(&(self.log.cluster, record.primary.sequence));
        successors.into_iter().flatten().any(|(representative, next)| {
            let is_ended_view = record.primary.members.iter().any(|member| is_same_id(&member.id, representative));
            is_ended_view && contains_id(&next.members, id)
        })
    }

    /// Returns how the node's server ended during the primary view, if its own log shows that.
    fn fate_in_history(&self, node: &NodeHistory<'_>) -> Option<Fate> {
        let (log, deadline) = (self.model.log_of(node)?, self.noticed? + CLOCK_SKEW);
        let earlier = node.intervals_until(deadline).iter().rev();
        let mut fate = None;
        for interval in earlier.take_while(|interval| !interval.state.is_available()) {
            if interval.start.at < self.installed.map(|at| at - CLOCK_SKEW) {
                break;
            }
            // This start is that of the member of the view, so an earlier end is that of another process.
            if fate.is_some() && interval.state == OperationalState::Joining && interval.start.at <= self.installed {
                break;
            }
            fate = match interval.state {
                OperationalState::Killed => Some(Fate::Killed),
                OperationalState::Crashed => Some(Fate::Crashed),
                OperationalState::Aborted => Some(Fate::Aborted),
                OperationalState::Stopped | OperationalState::Stopping => Some(Fate::LeftGracefully),
                OperationalState::Disconnected if interval.basis == Basis::OwnLog => fate.or(Some(Fate::LeftUncounted)),
                OperationalState::Unreachable if log.end_time() <= Some(deadline) => Some(Fate::Silent),
                _ => fate,
            };
        }
        fate
    }

    /// Returns whether the connections of a peer show that the member's process had ended before it was removed.
    fn was_seen_dead(&self, id: &GaleraId) -> bool {
        self.records.iter().any(|(log, record)| {
            let view = self.model.logs[*log].membership.view_at(record.view.line.position);
            let departures = view.map_or(&[][..], |view| &view.departures);
            departures
                .iter()
                .any(|departure| is_same_id(&departure.id, id) && departure.kind.shows_death(&self.model.logs[*log]))
        })
    }

    /// Returns why the members that could reach each other did not keep quorum, and who they are, if they had a majority.
    fn find_disagreement(&self, members: &[Member<'a>]) -> Option<(Disagreement<'a>, Vec<GaleraId>)> {
        if members.iter().any(|member| member.fate == Fate::StayedPrimary) {
            return None;
        }

        let groups = self.records.iter().map(|(_, record)| (*record, self.connected_members(record, members)));
        let weight = |group: &[&Member<'a>]| -> u32 { group.iter().map(|member| member.voter.weight()).sum() };
        let (record, majority) =
            groups.max_by_key(|(record, group)| (weight(group), record.view_change.returned_peers.len()))?;
        if !is_majority(weight(&majority), counted_weight(members)) {
            return None;
        }

        let ids = majority.iter().map(|member| member.id).collect();
        if self.records.iter().any(|(_, record)| record.view_change.has_weight_change) {
            return Some((Disagreement::WeightChange, ids));
        }
        if !self.records.iter().any(|(_, record)| record.view_change.has_timed_out) {
            return None;
        }

        let names: Vec<&'a str> = majority.iter().map(|member| member.voter.name).collect();
        let suspect = self.mixed_timeout("evs.suspect_timeout", &names, |options| options.suspect_timeout.as_deref());
        let inactive =
            || self.mixed_timeout("evs.inactive_timeout", &names, |options| options.inactive_timeout.as_deref());
        let returned: Vec<&'a str> =
            record.view_change.returned_peers.iter().map(|id| self.model.member_name(self.log, id)).collect();
        let flapping = (!returned.is_empty()).then_some(Disagreement::FlappingLink(returned));
        Some((suspect.or_else(inactive).or(flapping).unwrap_or(Disagreement::Unexplained), ids))
    }

    /// Returns the members that the node of `record` could reach when it lost quorum.
    ///
    /// They usually form a non-primary view soon afterward. While the link to another node is flapping, they may not get
    /// that far, so the members that also lost quorum count if their connections did not time out.
    fn connected_members<'v>(&self, record: &LossRecord, members: &'v [Member<'a>]) -> Vec<&'v Member<'a>> {
        let ViewChange { silent_peers, returned_peers, has_timed_out, .. } = &record.view_change;
        let is_flapping = *has_timed_out && !returned_peers.is_empty();
        let has_lost_quorum =
            |member: &Member<'a>| self.records.iter().any(|(log, _)| self.model.logs[*log].name() == member.voter.name);
        let is_connected = |member: &&Member<'a>| {
            if is_flapping && contains_id(silent_peers, &member.id) {
                return false;
            }
            contains_id(&record.regrouped, &member.id) || (is_flapping && has_lost_quorum(member))
        };
        members.iter().filter(is_connected).collect()
    }

    /// Compares one timeout among the members that logged it. Returns `None` if they all have the same duration.
    fn mixed_timeout(
        &self,
        option: &'static str,
        names: &[&'a str],
        value_of: fn(&QuorumOptions) -> Option<&str>,
    ) -> Option<Disagreement<'a>> {
        let mut by_milliseconds: BTreeMap<Reverse<i64>, (&'a str, Vec<&'a str>)> = BTreeMap::new();
        for &name in names {
            let Some(value) = self.options_of(name).and_then(value_of) else { continue };
            let Some(seconds) = parse_duration_seconds(value) else { continue };
            by_milliseconds.entry(Reverse((seconds * 1000.0) as i64)).or_insert((value, Vec::new())).1.push(name);
        }
        let values: Vec<_> = by_milliseconds.into_values().collect();
        (values.len() > 1).then_some(Disagreement::MixedTimeouts { option, values })
    }

    /// Classifies a loss by the weight of its largest non-primary component.
    fn classify(&self, loss: &QuorumLoss<'a>) -> LossKind<'a> {
        let weight = loss.weight_of(Fate::NonPrimary(0));
        let size = loss.members_with(Fate::NonPrimary(0)).count();
        if is_majority(weight, loss.total_weight) {
            return LossKind::DecisiveWeight { is_logged: false };
        }
        if size > loss.lost_members().count() {
            return LossKind::DecisiveWeight { is_logged: true };
        }
        if loss.has_surviving_primary() {
            return LossKind::Minority;
        }
        if let Some(first) = self.first_of_successive_losses(loss) {
            return LossKind::SuccessiveLosses { first };
        }
        if weight * 2 == loss.total_weight { LossKind::EvenSplit } else { LossKind::Minority }
    }

    /// Returns the members that were suspected well before the others, if their loss alone would have left a majority.
    fn first_of_successive_losses(&self, loss: &QuorumLoss<'a>) -> Option<Vec<&'a str>> {
        let observer = loss.observations.iter().find(|observation| observation.component == 0)?;
        let (_, record) = self.records.iter().find(|(log, _)| *log == observer.moment.log)?;
        let mut suspected = Vec::new();
        for member in loss.lost_members() {
            let suspicion = record.view_change.suspicions.iter().find(|(id, _)| is_same_id(id, &member.id));
            suspected.push((suspicion?.1?.utc_or_local(), member.voter));
        }

        let earliest = suspected.iter().map(|(at, _)| *at).min()?;
        suspected.retain(|(at, _)| *at - earliest < SUCCESSIVE_LOSS_GAP);
        let first_weight: u32 = suspected.iter().map(|(_, voter)| voter.weight()).sum();
        is_majority(loss.total_weight.saturating_sub(first_weight), loss.total_weight)
            .then(|| suspected.iter().map(|(_, voter)| voter.name).collect())
    }
}

/// Sets the fate of the members that remained in a non-primary component, and numbers the components by descending
/// weight. `majority` lists the members that were connected but disagreed. They count as one component.
fn assign_components(members: &mut [Member<'_>], records: &[LoggedLoss<'_>], majority: Option<&[GaleraId]>) {
    let mut components = Vec::from_iter(majority);
    for (_, record) in records {
        components.push(if majority.is_some() { &record.regrouped } else { &record.component });
    }
    components.sort_by_cached_key(|component| {
        let present = || members.iter().filter(|member| contains_id(component, &member.id));
        let weight: u32 = present().map(|member| member.voter.weight()).sum();
        (Reverse(weight), Reverse(present().count()), present().map(|member| member.voter.name.to_owned()).min())
    });

    let mut index = 0;
    for component in components {
        let mut is_used = false;
        for member in members.iter_mut().filter(|member| contains_id(component, &member.id)) {
            if !matches!(member.fate, Fate::NonPrimary(_)) {
                (member.fate, is_used) = (Fate::NonPrimary(index), true);
            }
        }
        index += usize::from(is_used);
    }
}

/// Corrects the fates and weights according to which the largest component would have kept its quorum.
fn reconcile_weights(loss: &mut QuorumLoss<'_>) {
    if is_majority(loss.weight_of(Fate::NonPrimary(0)), loss.total_weight) {
        // With those members discounted there would have been quorum, so their announcement came too late.
        for member in loss.members.iter_mut().filter(|member| member.fate == Fate::LeftGracefully) {
            member.fate = Fate::LeftUncounted;
        }
        loss.total_weight = counted_weight(&loss.members);
    }

    let is_minority = loss.members_with(Fate::NonPrimary(0)).count() <= loss.lost_members().count();
    if is_minority && is_majority(loss.weight_of(Fate::NonPrimary(0)), loss.total_weight) {
        // These weights would have kept the quorum, so the option files have been changed since.
        for member in &mut loss.members {
            member.voter.known_weight = None;
        }
        loss.total_weight = counted_weight(&loss.members);
    }
}

fn counted_weight(members: &[Member<'_>]) -> u32 {
    members.iter().filter(|member| member.fate != Fate::LeftGracefully).map(|member| member.voter.weight()).sum()
}
