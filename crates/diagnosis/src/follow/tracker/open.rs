//! Remembers what the user has been told about one open incident, and reports the rest.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::id::short_hash;
use galera_rca_document::incident::{EventKind, KeyEvent};
use galera_rca_model::thresholds::{MAX_RETRY_TIME, NEXT_STEP_DELAY};
use galera_rca_plan::{Action, OutlineItem};
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use serde::{Deserialize, Serialize};

use super::super::event::{
    Change, FollowEvent, Impact, IncidentEvent, IncidentNotice, IncidentStatus, Repetition, Resolution, SCHEMA,
    event_time,
};
use super::super::observed::{Level, ObservedIncident, describe_absences, instant};
use super::TrackerInput;

/// Limits the events and the causes that are remembered. It is far more than one chain holds.
const MAX_REMEMBERED: usize = 200;

/// A chain gives the events of several nodes within this time the time of the first.
const MAX_EVENT_SHIFT: TimeDelta = TimeDelta::seconds(5);

/// How long the event for a start is held back. If its outcome is known by then, the text output omits the start.
const START_OUTCOME_WAIT: TimeDelta = TimeDelta::seconds(6);

/// The shortest time between two lines that count the failed starts of a node.
const REPETITION_INTERVAL: TimeDelta = TimeDelta::minutes(1);

/// An incident between its `opened` and its `resolved` event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OpenIncident {
    pub status: IncidentStatus,
    /// The number of `updated` events so far.
    updates: u64,
    worst_effect: Impact,
    /// Whether a block has reported a split brain.
    #[serde(default)]
    has_had_split_brain: bool,
    /// The node, kind and time of each event of the chain that has been reported.
    events: Vec<(NodeId, EventKind, Option<NaiveDateTime>)>,
    /// The keys of the causes that have been reported.
    causes: Vec<String>,
    /// The key and the title of the root cause that was reported last.
    #[serde(default)]
    root: Option<(String, String)>,
    /// The remarks that have been made.
    #[serde(default)]
    remarks: Vec<String>,
    /// Whether a followed node served clients at the latest update.
    had_observer: bool,
    /// An outage of the whole cluster that ended by this cluster time is no news.
    outages_known_until: Option<NaiveDateTime>,
    /// The first repair of the latest FIX that was reported, and the number of causes that were known at that time.
    next_step: (String, usize),
    /// The first repair of a different FIX, and since when it has applied.
    pending_step: Option<(String, NaiveDateTime)>,
    /// For each node, the number of failed starts that has been reported, and when.
    #[serde(default)]
    failed_starts: BTreeMap<NodeId, (usize, NaiveDateTime)>,
}

impl OpenIncident {
    /// Opens an incident at `level`. Its events so far count as reported, because its cause sums them up.
    pub(super) fn new(observed: &ObservedIncident, level: Level, number: u64, id: String) -> Self {
        let status = IncidentStatus { number, id, severity: Severity::Warning, ..observed.status.clone() };
        let (updates, events, causes, next_step, pending_step) = Default::default();
        let (worst_effect, had_observer) = (status.effect, observed.has_observer);
        let outages_known_until = observed.restored_at.max(observed.identity.from);
        let mut open = Self {
            status,
            updates,
            worst_effect,
            has_had_split_brain: false,
            events,
            causes,
            root: None,
            remarks: Vec::new(),
            had_observer,
            outages_known_until,
            next_step,
            pending_step,
            failed_starts: BTreeMap::new(),
        };
        open.refresh(observed, level);
        open.record_block(observed);
        for event in &observed.events {
            open.record_event(event);
        }
        open
    }

    /// Returns the `opened` event.
    pub(super) fn opening(&self, observed: &ObservedIncident, now: NaiveDateTime) -> FollowEvent {
        FollowEvent::Opened(self.event("opened", Some(observed), String::new(), now))
    }

    /// Returns the `resolved` event. `observed` is `None` if the analysis no longer shows the incident.
    pub(super) fn resolve(
        mut self,
        observed: Option<&ObservedIncident>,
        resolution: Resolution,
        news: String,
        now: NaiveDateTime,
    ) -> FollowEvent {
        if observed.is_none() {
            (self.status.effect, self.status.diagnoses) = (Impact::None, Vec::new());
            (self.status.nodes_out, self.status.nodes_missing) = (Vec::new(), Vec::new());
        }

        let is_revised = |observed: &&ObservedIncident| {
            resolution == Resolution::Over
                && self.root.as_ref().is_some_and(|(_, title)| *title != observed.status.title)
        };
        let correction = observed.filter(is_revised).and_then(|observed| self.describe_correction(observed));
        let news = format!("{} {news}", correction.unwrap_or_default()).trim().to_owned();
        let mut event = self.event("resolved", observed, news, now);
        event.resolution = Some(resolution);
        FollowEvent::Resolved(event)
    }

    /// Adds what has changed to `events`. `is_active` is false if the incident only waits to be resolved.
    pub(super) fn update(
        &mut self,
        observed: &ObservedIncident,
        level: Level,
        is_active: bool,
        input: &TrackerInput<'_>,
        events: &mut Vec<FollowEvent>,
    ) {
        let before = self.status.clone();
        self.refresh(observed, level);

        let is_worse = self.is_worse_than(&before, observed);
        self.had_observer = observed.has_observer;
        self.worst_effect = self.worst_effect.max(self.status.effect);
        let earlier_root = self.root.clone();
        if is_worse {
            self.record_block(observed);
        }
        let is_root_known = earlier_root.is_some() && earlier_root == self.root;

        for (index, event) in observed.events.iter().enumerate() {
            let is_start = event.kind == EventKind::Start;
            if is_start && has_outcome(event, &observed.events[index + 1..]) {
                events.extend(self.report_event(event, Repetition::All, input.now));
            } else if !is_start || instant(event.at).is_none_or(|at| input.has_lasted(at, START_OUTCOME_WAIT)) {
                events.extend(self.report_event(event, Repetition::None, input.now));
            }
        }

        if let Some(remark) = observed.remark.clone().filter(|remark| remember(&mut self.remarks, remark.clone())) {
            events.push(self.notice(Vec::new(), remark, input.now));
        }
        for node in &observed.status.nodes_out {
            events.extend(self.report_failed_starts(node, observed, input.now));
        }

        let mut changes = Vec::new();
        changes.extend(self.effect_news(&before, observed, is_worse).map(|news| (Change::Effect, news)));
        let is_routine = self.has_only_returns(&before) && observed.restored_at <= self.outages_known_until;
        self.outages_known_until = self.outages_known_until.max(observed.restored_at);
        if is_worse {
            changes.push((Change::Worse, observed.details.impact.clone()));
        }
        if is_active {
            changes.extend(self.report_causes(observed, input).into_iter().map(|news| (Change::Cause, news)));
            changes.extend(self.report_step(observed, level, input).map(|news| (Change::NextStep, news)));
        }

        let is_revised = before.rule != self.status.rule && !before.rule.is_empty();
        for (change, news) in changes {
            self.updates += 1;
            let mut event = self.event("updated", Some(observed), news, input.now);
            event.change = Some(change);
            event.repetition = match change {
                Change::Effect if is_routine => Repetition::All,
                Change::Worse if is_root_known => Repetition::Cause,
                _ => Repetition::None,
            };
            event.revises = is_revised.then(|| before.rule.clone());
            events.push(FollowEvent::Updated(event));
        }
    }

    /// Returns whether the refreshed status is worse than `before`. `had_observer` and `worst_effect` must still be
    /// those of the previous update.
    fn is_worse_than(&self, before: &IncidentStatus, observed: &ObservedIncident) -> bool {
        let effect = self.status.effect;
        // With the last followed node, the user loses sight of the cluster.
        let is_last_out = self.had_observer && !observed.has_observer && effect == Impact::NodeOut;
        let has_worse_effect = effect != before.effect && (effect > self.worst_effect || effect >= Impact::SplitBrain);
        self.status.pages != before.pages || (self.status.pages && (is_last_out || has_worse_effect))
    }

    /// Returns whether the cluster served `before`, and no further node is absent now.
    fn has_only_returns(&self, before: &IncidentStatus) -> bool {
        let was_absent = |node| before.nodes_out.contains(node) || before.nodes_missing.contains(node);
        // The event that ends a risk to the data, such as an SST, has a line of its own.
        (before.effect <= Impact::NodeOut || (before.effect == Impact::DataAtRisk && !before.nodes_out.is_empty()))
            && matches!(self.status.effect, Impact::None | Impact::NodeOut)
            && self.status.nodes_out.iter().chain(&self.status.nodes_missing).all(was_absent)
    }

    /// Returns a line with the number of failed starts of `node`, if that has grown and the last such line is old enough.
    fn report_failed_starts(
        &mut self,
        node: &NodeId,
        observed: &ObservedIncident,
        now: NaiveDateTime,
    ) -> Option<FollowEvent> {
        let is_own = |event: &&KeyEvent| event.kind == EventKind::FailedStart && event.nodes.contains(node);
        let first = observed.events.iter().find(is_own)?;
        let count = observed.events.iter().filter(is_own).map(|event| event.count).sum();
        let (reported, reported_at) = *self.failed_starts.entry(node.clone()).or_insert((count, now));
        if count <= reported || (now - reported_at).abs() < REPETITION_INTERVAL {
            return None;
        }

        self.failed_starts.insert(node.clone(), (count, now));
        let since = first.at.map(|at| format!(" since {}", at.format_time())).unwrap_or_default();
        Some(self.notice(vec![node.clone()], format!("{node} has failed to start {count} times{since}"), now))
    }

    /// Returns a line about this incident that is no event of its chain.
    fn notice(&self, nodes: Vec<NodeId>, text: String, now: NaiveDateTime) -> FollowEvent {
        FollowEvent::Event(IncidentNotice::new(event_time(now), Some(self.status.number), nodes, text))
    }

    /// Describes restored service, or a change since `earlier` that is not for the worse.
    fn effect_news(&self, earlier: &IncidentStatus, observed: &ObservedIncident, is_worse: bool) -> Option<String> {
        let before = earlier.effect;
        let has_other_members = before <= Impact::NodeOut && earlier.nodes_missing != self.status.nodes_missing;
        let has_changed =
            self.status.pages && (self.status.effect != before || (has_other_members && !observed.serving.is_empty()));
        let was_down = before == Impact::ClusterDown;
        // If the last node dies silently, only its restart shows the outage, which can be over by the next analysis.
        let has_outage_ended = (has_changed && was_down) || observed.restored_at > self.outages_known_until;

        if has_outage_ended && !observed.serving.is_empty() {
            let outage = if was_down { "" } else { "The cluster was down. " };
            let rest = if is_worse { String::new() } else { describe_effect(observed) };
            let news = format!("{outage}Service is restored on {}. {rest}", format_name_list(&observed.serving));
            Some(news.trim_end().to_owned())
        } else if has_changed && !is_worse {
            let end = if before == Impact::SplitBrain { "The split brain has ended. " } else { "" };
            Some(format!("{end}{}", describe_effect(observed)))
        } else {
            None
        }
    }

    /// Records the causes that are new and can no longer be refuted, and returns a line for each.
    fn report_causes(&mut self, observed: &ObservedIncident, input: &TrackerInput<'_>) -> Vec<String> {
        let mut lines = Vec::new();
        for cause in &observed.causes {
            // What the model finds after a split brain is its consequence, which the events of the chain tell.
            let is_consequence = cause.is_inferred && self.has_had_split_brain;
            let is_told = self.root.as_ref().is_some_and(|(_, title)| *title == cause.title);
            let is_minor = (cause.is_warning && self.status.pages) || is_consequence || is_told;
            let is_certain = input.is_final || cause.doubtful_until <= Some(input.now);
            if !is_minor && is_certain && remember(&mut self.causes, cause.key.clone()) {
                if !cause.is_root {
                    lines.push(format!("Also: {}", cause.title));
                    continue;
                }
                let correction = self.describe_correction(observed).map(|sentence| format!(". {sentence}"));
                lines.push(format!("Cause: {}{}", cause.title, correction.unwrap_or_default()));
                self.root = Some((cause.key.clone(), cause.title.clone()));
            }
        }
        lines
    }

    /// Returns the sentence that takes back the reported root cause, if the incident no longer has it.
    fn describe_correction(&self, observed: &ObservedIncident) -> Option<String> {
        let (key, title) = self.root.as_ref()?;
        let is_kept =
            observed.identity.diagnoses.contains(key) || observed.causes.iter().any(|cause| cause.key == *key);
        (!is_kept).then(|| format!("This replaces \"{title}\"."))
    }

    /// Records a new FIX that is due to be reported, and returns its text.
    fn report_step(&mut self, observed: &ObservedIncident, level: Level, input: &TrackerInput<'_>) -> Option<String> {
        // The advice on a warning or on an unrelated shutdown can wait until a failure is over.
        let is_advice =
            self.status.pages && level < Level::Failure && !(level == Level::Planned && observed.awaits_return);
        if is_advice || !self.has_new_step(observed, input) {
            return None;
        }
        self.record_step(observed);
        describe_next_step(observed)
    }

    /// Takes the present status. An incident that has paged stays a failure, and its severity never falls.
    fn refresh(&mut self, observed: &ObservedIncident, level: Level) {
        let pages = self.status.pages || level == Level::Failure;
        let severity = if pages { observed.status.severity.max(Severity::Error) } else { Severity::Warning };
        self.status = IncidentStatus {
            number: self.status.number,
            id: std::mem::take(&mut self.status.id),
            pages,
            severity: severity.max(self.status.severity),
            ..observed.status.clone()
        };
    }

    /// Records that the effect, the root cause and FIX are being reported.
    fn record_block(&mut self, observed: &ObservedIncident) {
        self.has_had_split_brain |= observed.status.effect == Impact::SplitBrain;
        if let Some(root) = observed.causes.iter().find(|cause| cause.is_root) {
            remember(&mut self.causes, root.key.clone());
            self.root = Some((root.key.clone(), root.title.clone()));
        }
        self.record_step(observed);
    }

    /// Records that CHECK and FIX are being reported.
    fn record_step(&mut self, observed: &ObservedIncident) {
        let step = first_step(observed).unwrap_or_default();
        (self.next_step, self.pending_step) = ((step, self.causes.len()), None);
    }

    /// Returns whether another FIX has applied for long enough to be reported. The plan changes with every state of a
    /// starting node, and a start that fails again leads back to the step that is already on the screen.
    fn has_new_step(&mut self, observed: &ObservedIncident, input: &TrackerInput<'_>) -> bool {
        let (shown, cause_count) = &self.next_step;
        let Some(step) = first_step(observed).filter(|step| step != shown) else {
            self.pending_step = None;
            return false;
        };
        let since = self
            .pending_step
            .take()
            .filter(|(pending, _)| *pending == step)
            .map_or(input.now, |(_, since)| since.min(input.now));
        self.pending_step = Some((step, since));
        let is_retry = observed.is_recovering && *cause_count == self.causes.len();
        input.has_lasted(since, if is_retry { MAX_RETRY_TIME } else { NEXT_STEP_DELAY })
    }

    /// Returns the line for an event of the chain, unless it has been reported or says nothing new.
    fn report_event(&mut self, event: &KeyEvent, repetition: Repetition, now: NaiveDateTime) -> Option<FollowEvent> {
        // The chain counts the attempts of a restart loop under the first one, so their starts are left out too.
        let has_failed =
            |node: &NodeId| self.events.iter().any(|(id, kind, _)| id == node && *kind == EventKind::FailedStart);
        let is_retry = event.kind == EventKind::Start && event.nodes.iter().all(has_failed);
        // A fault is reported as a cause.
        if !self.record_event(event) || is_retry || event.kind == EventKind::Fault {
            return None;
        }
        let at = event_time(instant(event.until.filter(|_| event.count == 1).or(event.at)).unwrap_or(now));
        let notice = IncidentNotice::new(at, Some(self.status.number), event.nodes.clone(), event.description.clone());
        Some(FollowEvent::Event(IncidentNotice { kind: Some(event.kind), repetition, ..notice }))
    }

    /// Records an event, and returns whether it is new for one of its nodes. Later lines can move an event by a few
    /// seconds, and can show that an unreachable node has died.
    fn record_event(&mut self, event: &KeyEvent) -> bool {
        let kind = if event.kind == EventKind::Kill { EventKind::Unreachable } else { event.kind };
        let (at, mut is_new) = (instant(event.at), false);
        for node in &event.nodes {
            let is_known = self.events.iter().any(|(id, known, time)| {
                id == node
                    && *known == kind
                    && time.zip(at).is_none_or(|(old, new)| (new - old).abs() <= MAX_EVENT_SHIFT)
            });
            is_new |= !is_known && remember(&mut self.events, (node.clone(), kind, at));
        }
        is_new
    }

    fn event(
        &self,
        kind: &str,
        observed: Option<&ObservedIncident>,
        news: String,
        now: NaiveDateTime,
    ) -> Box<IncidentEvent> {
        let IncidentStatus { id, number, .. } = &self.status;
        Box::new(IncidentEvent {
            schema: SCHEMA,
            at: event_time(now),
            event_id: short_hash(&[id, &format!("{number} {} {kind}", self.updates)]),
            status: self.status.clone(),
            change: None,
            resolution: None,
            revises: None,
            news,
            repetition: Repetition::None,
            details: observed.map(|observed| observed.details.clone()).unwrap_or_default(),
        })
    }
}

/// Returns whether the `later` events of a chain tell what became of each node of a `start`.
fn has_outcome(start: &KeyEvent, later: &[KeyEvent]) -> bool {
    let outcomes = later.iter().filter(|event| !matches!(event.kind, EventKind::Start | EventKind::Fault));
    start.nodes.iter().all(|node| outcomes.clone().any(|event| event.nodes.contains(node)))
}

/// Identifies what the reader must do first, or returns `None` if that is only to wait. The precautions around a repair
/// change with every state of a node, and so do its wording and the nodes that are left to start.
fn first_step(observed: &ObservedIncident) -> Option<String> {
    let item = observed.details.fix.as_ref()?.first_repair()?;
    match item.action {
        Action::Wait | Action::Verify => None,
        Action::Start => Some("join".to_owned()),
        Action::Collect => Some("collect".to_owned()),
        // Only the text tells two repairs on one node apart.
        Action::Fix => Some(item.text.clone()),
        action => Some(format!("{action:?} {}", format_name_list(&item.nodes))),
    }
}

/// Tells FIX up to its first repair, which must not be done without the checks that precede it.
fn describe_next_step(observed: &ObservedIncident) -> Option<String> {
    let fix = observed.details.fix.as_ref()?;
    let repair = fix.first_repair()?;
    let earlier = fix.items.iter().take_while(|item| *item != repair).filter(|item| item.action != Action::Collect);
    let sentences = Vec::from_iter(earlier.chain([repair]).map(OutlineItem::summary));
    Some(format!("Next: {}", sentences.join(" ")))
}

/// Describes an effect that is no worse than an earlier one.
fn describe_effect(observed: &ObservedIncident) -> String {
    match observed.status.effect {
        Impact::None if observed.status.nodes_missing.is_empty() => "All nodes are in service.".to_owned(),
        Impact::None | Impact::NodeOut => describe_absences(&observed.status),
        _ => observed.details.impact.clone(),
    }
}

/// Appends an item to a bounded list, and returns whether it is new.
fn remember<T: PartialEq>(list: &mut Vec<T>, item: T) -> bool {
    if list.contains(&item) {
        return false;
    }
    if list.len() >= MAX_REMEMBERED {
        list.remove(0);
    }
    list.push(item);
    true
}
