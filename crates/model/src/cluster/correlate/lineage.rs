//! Finds the primary components of one cluster that ran at the same time without a common member (split brain).
//!
//! No log line reports this while it lasts, because each side considers itself healthy. Only when the two meet does one
//! abort (`gcomm/src/pc_proto.cpp`, "conflicting prims"; `gcs/src/gcs_group.cpp`, "Reversing history").
//!
//! This module looks only at times and members. The history of the data in the cluster model alone decides whether the data of two nodes has
//! diverged.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_log::parse::event::{Event, GaleraId, Gtid, ViewMember};
use galera_rca_log::parse::vocabulary::{ServerViewStatus, ViewStatus};

use crate::availability::SstDetector;
use crate::event_log::TimedEvent;
use crate::hash::HashMap;
use crate::identity::id::is_same_id;
use crate::identity::past_values::IdentityFact;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::process::{EvidenceLine, ServerProcess};
use crate::retain::compaction::OmissionKind;
use crate::thresholds::{CLOCK_SKEW, MAX_CONNECT_TIME, MIN_SPLIT_OVERLAP};

/// Two nodes that were in different primary components at the same time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SplitBrain {
    /// Index of the log whose component formed later.
    pub log: usize,
    /// Name of the node in the other component.
    pub peer: String,
    /// How long both components are known to have been primary at once.
    pub seconds: i64,
    /// The line at which the node of the later component started or entered it.
    pub proof: EvidenceLine,
}

/// A node's membership in one primary component, and the range of seqnos that it received there. Times are in cluster
/// time.
#[derive(Clone, Debug)]
pub(crate) struct PrimarySpan<'a> {
    pub from: NaiveDateTime,
    pub to: NaiveDateTime,
    /// The view's representative UUID and sequence number.
    view: (Option<&'a str>, Option<u64>),
    pub members: &'a [ViewMember],
    /// The number of members that never got the state of this component.
    joiners: usize,
    pub(crate) process: usize,
    /// No later view or restart has been seen, so the span extends to the end of the log.
    is_open: bool,
    /// The node moved directly from the previous primary component into this one.
    pub(crate) continues_previous: bool,
    /// The cluster state UUID, from the quorum results.
    pub state_uuid: Option<GaleraId>,
    /// The seqno at which the component began.
    pub first_seqno: Option<i64>,
    /// The last seqno that the node is known to have.
    pub last_seqno: Option<i64>,
    /// The view change itself consumes a seqno, as it does since Galera 26.4.
    view_takes_seqno: bool,
}

/// The primary components that one node's data went through, according to its log.
#[derive(Clone, Debug, Default)]
pub(crate) struct DataLineage<'a> {
    /// Spans since the last SST, which make up the node's current data.
    pub spans: Vec<PrimarySpan<'a>>,
    /// Spans before the last SST, whose data has been overwritten.
    replaced: Vec<PrimarySpan<'a>>,
    /// When the node last received an SST, in cluster time.
    pub last_sst: Option<NaiveDateTime>,
    views_take_seqno: bool,
    has_gcomm_view: bool,
    sst_detector: SstDetector,
}

/// A span with the index of its log.
type LogSpan<'l> = (usize, &'l PrimarySpan<'l>);

/// A primary component: the spans of its nodes, from the earliest start to the latest end.
struct PrimaryComponent<'l> {
    from: NaiveDateTime,
    to: NaiveDateTime,
    spans: Vec<LogSpan<'l>>,
}

/// Returns the longest period in which each pair of nodes was in different primary components. `lineages` is parallel
/// to `logs`.
///
/// All members log the same view, so this compares components, of which few exist at a time, instead of all pairs of
/// nodes.
pub(crate) fn find_split_brains(logs: &[&Log], lineages: &[DataLineage<'_>]) -> Vec<SplitBrain> {
    let mut longest: BTreeMap<(usize, usize), (LogSpan<'_>, LogSpan<'_>)> = BTreeMap::new();
    for components in components(logs, lineages).values() {
        let mut running: Vec<&PrimaryComponent<'_>> = Vec::new();
        for component in components {
            running.retain(|other| other.to - component.from >= MIN_SPLIT_OVERLAP);
            for other in running.iter().filter(|other| have_disjoint_members(component.spans[0].1, other.spans[0].1)) {
                for (left, right) in overlapping_pairs(logs, component, other) {
                    let rank =
                        |left: LogSpan<'_>, right: LogSpan<'_>| (overlap(left.1, right.1), left.1.from, right.1.from);
                    let best = longest.entry((left.0, right.0)).or_insert((left, right));
                    if rank(left, right) > rank(best.0, best.1) {
                        *best = (left, right);
                    }
                }
            }
            running.push(component);
        }
    }
    longest.into_values().filter_map(|(left, right)| describe_split(logs, lineages, left, right)).collect()
}

/// Two logs that end in primary components without a common node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OngoingSplit {
    /// Index of the log whose component was formed first.
    pub older: usize,
    /// Index of the log whose component was formed last.
    pub younger: usize,
    /// When the younger component was formed.
    pub since: NaiveDateTime,
}

/// Finds the pairs of running nodes whose final views are both primary and disjoint.
///
/// Unlike [`find_split_brains`], this needs no overlap in time, because idle servers log nothing.
/// `lineages` is parallel to `logs`.
pub(crate) fn ongoing_splits(logs: &[&Log], lineages: &[DataLineage<'_>]) -> Vec<OngoingSplit> {
    let mut final_views = Vec::new();
    for (index, (log, lineage)) in logs.iter().zip(lineages).enumerate() {
        let Some(span) = lineage.spans.last() else { continue };
        let may_run = |process: &ServerProcess| !process.has_ended() && !process.stopping;
        if span.is_open && !log.is_reversed() && log.process(span.process).is_some_and(may_run) {
            let formed_at = lineage.settled_span().map_or(span.from, |settled| settled.from);
            final_views.push(FinalView { index, log, lineage, span, formed_at });
        }
    }
    final_views.sort_by_key(|view| formation_order(view.formed_at, view.lineage, view.span));

    let mut splits = Vec::new();
    for (position, younger) in final_views.iter().enumerate() {
        for older in &final_views[..position] {
            if are_separate(older, younger)
                && covers_older_view(logs, older, younger)
                && !have_met_since(older, younger)
                && !has_missed_view(logs, lineages, older)
                && !has_rejoined(logs, older, younger)
            {
                splits.push(OngoingSplit { older: older.index, younger: younger.index, since: younger.formed_at });
            }
        }
    }
    splits
}

/// The primary view in which the log of a running server ends.
struct FinalView<'l> {
    /// Index of the log.
    index: usize,
    log: &'l Log,
    lineage: &'l DataLineage<'l>,
    span: &'l PrimarySpan<'l>,
    /// When the component got its present members.
    formed_at: NaiveDateTime,
}

/// Returns whether the node of `log` is a member in `span`. A restart changes the UUID of a node, so all UUIDs in its
/// log count.
fn includes(span: &PrimarySpan<'_>, log: &Log) -> bool {
    span.members.iter().any(|member| log.identity.is_own_id(&member.uuid))
}

/// Returns whether two views belong to different nodes of one cluster, and have no node in common.
fn are_separate(older: &FinalView<'_>, younger: &FinalView<'_>) -> bool {
    older.log.cluster == younger.log.cluster
        && have_disjoint_members(older.span, younger.span)
        && older.log.name() != younger.log.name()
        && !includes(older.span, younger.log)
        && !includes(younger.span, older.log)
}

/// Returns whether the logs would show it if the node of `younger` were a member of the older view.
fn covers_older_view(logs: &[&Log], older: &FinalView<'_>, younger: &FinalView<'_>) -> bool {
    let start = younger.log.files.iter().filter_map(|file| younger.log.cluster_time(file.first_time)).min();
    if start.is_some_and(|start| start <= older.span.to) {
        return true;
    }

    // A log that starts later lacks the UUID that its node may have had in the older view, unless other logs account
    // for all members of that view.
    let is_other_node = |member: &ViewMember| {
        logs.iter().any(|log| log.name() != younger.log.name() && log.identity.is_own_id(&member.uuid))
    };
    older.span.members.iter().all(is_other_node)
}

/// Returns whether the nodes have met after the older view, so that the older log is only an earlier copy.
fn have_met_since(older: &FinalView<'_>, younger: &FinalView<'_>) -> bool {
    younger.lineage.all_spans().any(|span| span.from > older.span.to && includes(span, older.log))
}

/// Returns whether the log of a member shows a later view change, which the server of `view` would have logged if it
/// were still running.
fn has_missed_view(logs: &[&Log], lineages: &[DataLineage<'_>], view: &FinalView<'_>) -> bool {
    let end = view.span.to + CLOCK_SKEW;
    let lacks_node = |span: &PrimarySpan<'_>| span.continues_previous && span.from > end && !includes(span, view.log);

    for (log, lineage) in logs.iter().zip(lineages).filter(|(log, _)| includes(view.span, log)) {
        // A running server logs a new view when a member restarts, so this one has died with that member. It also logs
        // the view in which the others continue without it.
        let started = log.processes.last().and_then(|process| log.cluster_time(process.started?.time));
        if started > Some(end) || lineage.spans.iter().any(lacks_node) {
            return true;
        }
    }
    false
}

/// Returns whether the node of `older` has joined the younger component after a restart. It then has a UUID that no log
/// owns, so only its name shows that.
fn has_rejoined(logs: &[&Log], older: &FinalView<'_>, younger: &FinalView<'_>) -> bool {
    let is_restarted_node = |member: &ViewMember| {
        let mut names = younger.log.identity.names_for_id(&member.uuid);
        names.any(|(_, name)| older.log.identity.own_name() == Some(name.value.as_str()))
            && !logs.iter().any(|log| log.identity.is_own_id(&member.uuid))
    };
    younger.span.from > older.span.to && younger.span.members.iter().any(is_restarted_node)
}

/// Groups the spans into primary components, keyed by cluster and sorted by start time.
fn components<'l>(logs: &[&Log], lineages: &'l [DataLineage<'l>]) -> BTreeMap<ClusterId, Vec<PrimaryComponent<'l>>> {
    let mut by_view: HashMap<_, Vec<LogSpan<'_>>> = HashMap::default();
    for (log, lineage) in lineages.iter().enumerate() {
        for span in lineage.all_spans() {
            let members: Vec<&str> = span.members.iter().map(|member| &*member.uuid).collect();
            by_view.entry((logs[log].cluster, span.view, members)).or_default().push((log, span));
        }
    }
    let mut clusters: BTreeMap<ClusterId, Vec<PrimaryComponent<'_>>> = BTreeMap::new();
    for ((cluster, ..), spans) in by_view {
        let from = spans.iter().map(|(_, span)| span.from).min().unwrap_or_default();
        let to = spans.iter().map(|(_, span)| span.to).max().unwrap_or_default();
        clusters.entry(cluster).or_default().push(PrimaryComponent { from, to, spans });
    }
    clusters.values_mut().for_each(|components| components.sort_by_key(|component| component.from));
    clusters
}

/// Returns the pairs of spans of different nodes, one from each component, that overlap by at least [`MIN_SPLIT_OVERLAP`].
/// The lower log index comes first.
fn overlapping_pairs<'l>(
    logs: &[&Log],
    first: &PrimaryComponent<'l>,
    second: &PrimaryComponent<'l>,
) -> impl Iterator<Item = (LogSpan<'l>, LogSpan<'l>)> {
    let pairs = first.spans.iter().flat_map(|&left| second.spans.iter().map(move |&right| (left, right)));
    let overlapping = pairs.filter(|(left, right)| {
        overlap(left.1, right.1) >= MIN_SPLIT_OVERLAP && logs[left.0].name() != logs[right.0].name()
    });
    overlapping.map(|(left, right)| if left.0 < right.0 { (left, right) } else { (right, left) })
}

/// Returns a key that is greater for the component that split off.
///
/// Both sides of a partition can form their component in the same second. The order of the logs must not decide then, so
/// the side that split off is the one whose data an SST has replaced, or else the smaller one.
fn formation_order<'l>(since: NaiveDateTime, lineage: &DataLineage<'_>, span: &PrimarySpan<'l>) -> impl Ord + use<'l> {
    let is_replaced = lineage.last_sst > Some(span.to);
    (since, is_replaced, Reverse(span.members.len()), span.members.first().map(|member| &*member.uuid))
}

fn describe_split<'l>(
    logs: &[&Log],
    lineages: &[DataLineage<'_>],
    left: LogSpan<'l>,
    right: LogSpan<'l>,
) -> Option<SplitBrain> {
    let order = |(log, span): LogSpan<'l>| formation_order(span.from, &lineages[log], span);
    let (older, younger) = if order(left) <= order(right) { (left, right) } else { (right, left) };
    let (peer, proof) = (logs[older.0].name().to_owned(), formation_line(logs[younger.0], younger.1)?);
    Some(SplitBrain { log: younger.0, peer, seconds: overlap(left.1, right.1).num_seconds(), proof })
}

/// Returns the line to cite for a component that the node entered with `span`. After a start, that is the line with the
/// cluster name. For a server that was already running, it is the line with the new component.
fn formation_line(log: &Log, span: &PrimarySpan<'_>) -> Option<EvidenceLine> {
    let since = span.from;
    let name_fact =
        log.identity.cluster_names().filter(|fact| first_seen_at(log, fact).is_some_and(|from| from <= since)).last();
    let name_fact = name_fact.or_else(|| log.identity.cluster_names().next())?;
    let is_start =
        !span.continues_previous && first_seen_at(log, name_fact).is_none_or(|at| since - at <= MAX_CONNECT_TIME);
    let is_component = |line: &&EvidenceLine| {
        log.cluster_time(line.position.time).is_some_and(|at| since <= at && at - since <= CLOCK_SKEW)
    };
    let component = log.history_lines.iter().map(|kept| &kept.line).find(is_component);
    Some(component.filter(|_| !is_start).unwrap_or(&name_fact.first_line).clone())
}

fn first_seen_at(log: &Log, fact: &IdentityFact) -> Option<NaiveDateTime> {
    fact.first_seen_at(&log.clock)
}

fn overlap(left: &PrimarySpan<'_>, right: &PrimarySpan<'_>) -> TimeDelta {
    left.to.min(right.to) - left.from.max(right.from)
}

/// Returns whether the two components have no member in common.
fn have_disjoint_members(left: &PrimarySpan<'_>, right: &PrimarySpan<'_>) -> bool {
    !left.members.iter().any(|member| right.members.iter().any(|peer| is_same_id(&member.uuid, &peer.uuid)))
}

impl PrimarySpan<'_> {
    /// Returns whether only the server logged the view. It does so once it has applied all earlier write-sets, which
    /// can be long after the view was formed.
    pub(crate) fn is_dated_late(&self) -> bool {
        self.view == (None, None)
    }

    /// Returns the seqno before the first write-set of this component, if it is known.
    pub(crate) fn seqno_before_writes(&self) -> Option<i64> {
        Some(self.first_seqno?.saturating_add(i64::from(self.view_takes_seqno)))
    }

    fn extend_to_seqno(&mut self, seqno: i64) {
        self.last_seqno = self.last_seqno.max(Some(seqno));
    }
}

impl<'a> DataLineage<'a> {
    /// Builds one span per primary view. A span lasts until the next view, or for as long as its process is known to
    /// have run.
    pub(crate) fn from_log(log: &'a Log) -> Self {
        let mut lineage = Self::default();
        // An arbitrator has no data, so it cannot be one side of a split brain by itself.
        if log.is_arbitrator() {
            return lineage;
        }

        for timed in log.event_log.events.iter() {
            let at = log.cluster_time(timed.time);
            if log.omissions.before(timed.step).is_some_and(|omission| omission.kind != OmissionKind::Repetitions)
                && let Some(span) = lineage.spans.last_mut()
            {
                span.is_open = false;
            }
            if let Some(at) = at {
                lineage.update_times(timed, at);
            }
            lineage.count_joiners(&timed.event);
            lineage.update_seqnos(&timed.event, timed.process);
            if lineage.sst_detector.observe(&timed.event) {
                lineage.record_sst(at);
            }
        }

        // The lines of the host continue after its server has died.
        let running = log.processes.last().filter(|last| !last.is_followed_by_boot()).map(|last| last.number);
        if let Some(span) = lineage.spans.last_mut().filter(|span| span.is_open && Some(span.process) == running) {
            span.to = log.end_time().unwrap_or(span.to).max(span.to);
        }
        lineage
    }

    pub(crate) fn all_spans(&self) -> impl Iterator<Item = &PrimarySpan<'a>> {
        self.replaced.iter().chain(&self.spans)
    }

    /// Returns the span since which the last component has had its members, apart from joiners that failed.
    pub(crate) fn settled_span(&self) -> Option<&PrimarySpan<'a>> {
        let mut settled = self.spans.last()?;
        for [earlier, later] in self.spans.array_windows().rev() {
            if !later.continues_previous
                || earlier.members.len().saturating_sub(earlier.joiners) != settled.members.len()
            {
                break;
            }
            if earlier.members == settled.members {
                settled = earlier;
            }
        }
        Some(settled)
    }

    fn count_joiners(&mut self, event: &Event) {
        let Some(span) = self.spans.last_mut().filter(|span| span.is_open) else { return };
        match event {
            Event::Quorum { joined, total, .. } => span.joiners = total.saturating_sub(*joined) as usize,
            Event::TransferResult { error: None, .. } => span.joiners = 0,
            _ => {}
        }
    }

    /// Extends or closes the open span, and starts a new one at a primary view.
    fn update_times(&mut self, timed: &'a TimedEvent, at: NaiveDateTime) {
        let continues_previous = self.extend_open_span(timed, at);

        let (is_primary, view, members) = match &timed.event {
            Event::GcommView { status, id, seq, members, .. } => {
                self.has_gcomm_view = true;
                (*status == ViewStatus::Primary, (id.as_deref(), *seq), members)
            }
            // The server logs each view again some lines later, which may be all that is left in the tail of a log.
            Event::ServerView { status, own_index, members, .. } if !self.has_gcomm_view && !members.is_empty() => {
                (*status == ServerViewStatus::Primary && *own_index >= 0, (None, None), members)
            }
            _ => return,
        };

        if let Some(span) = self.spans.last_mut() {
            span.is_open = false;
        }
        if is_primary {
            self.spans.push(PrimarySpan {
                from: at,
                to: at,
                view,
                members,
                joiners: 0,
                process: timed.process,
                is_open: true,
                continues_previous,
                state_uuid: None,
                first_seqno: None,
                last_seqno: None,
                view_takes_seqno: self.views_take_seqno,
            });
        }
    }

    /// Extends the open span to `at` if the event shows that its server still runs, and otherwise closes it. Returns
    /// whether a span was extended.
    fn extend_open_span(&mut self, timed: &TimedEvent, at: NaiveDateTime) -> bool {
        let Some(span) = self.spans.last_mut().filter(|span| span.is_open) else { return false };

        // These lines precede the next start, and may have been written long after a crash.
        let is_after_death = matches!(timed.event, Event::RecoveredPosition { .. } | Event::HostBoot);
        let is_alive = span.process == timed.process && !is_after_death;
        if is_alive {
            span.to = at;
        } else {
            span.is_open = false;
        }
        is_alive
    }

    /// Updates the seqno ranges from an event that reports a position.
    fn update_seqnos(&mut self, event: &Event, process: usize) {
        match event {
            Event::ServerView { .. } if !self.views_take_seqno => {
                self.views_take_seqno = true;
                self.spans.iter_mut().for_each(|span| span.view_takes_seqno = true);
            }
            Event::Quorum { act_id: Some(seqno), group_uuid, .. } if *seqno >= 0 => {
                let Some((span, before)) = self.spans.split_last_mut().filter(|(span, _)| span.first_seqno.is_none())
                else {
                    return;
                };
                (span.state_uuid, span.first_seqno) = (Some(*group_uuid), Some(*seqno));
                span.extend_to_seqno(*seqno);
                if let Some(before) = before.last_mut().filter(|_| span.continues_previous) {
                    before.extend_to_seqno(*seqno);
                }
            }
            Event::Shift { seqno, .. } | Event::Restored { seqno, .. } => {
                if let Some(span) = self.spans.last_mut().filter(|span| span.process == process) {
                    span.extend_to_seqno(*seqno);
                }
            }
            Event::SavedState { uuid, seqno, .. } | Event::RecoveredPosition { uuid, seqno } => {
                self.set_position(uuid, *seqno);
            }
            Event::ProviderLoad { position: Some(Gtid { uuid, seqno }), .. } => self.set_position(uuid, *seqno),
            _ => {}
        }
    }

    /// Records that the node's data ends exactly at `seqno` in the history `state_uuid`; later write-sets were lost in
    /// a crash or never applied. A negative seqno is ignored.
    fn set_position(&mut self, state_uuid: &str, seqno: i64) {
        if seqno < 0 {
            return;
        }
        let mut matching =
            self.spans.iter_mut().rev().filter(|span| span.state_uuid.is_some_and(|uuid| uuid == *state_uuid));
        if let Some(latest) = matching.next() {
            latest.last_seqno = Some(seqno);
        }
        for span in matching {
            span.last_seqno = span.last_seqno.min(Some(seqno));
        }
    }

    /// Records an SST, which replaces all data with that of a donor in the current component.
    fn record_sst(&mut self, at: Option<NaiveDateTime>) {
        let current = self.spans.pop_if(|span| span.is_open);
        self.replaced.append(&mut self.spans);
        self.spans.extend(current);
        self.last_sst = at.or(self.last_sst);
    }
}
