//! Follows incidents from one analysis to the next, so that each is opened once and resolved once.
//!
//! The input is the incidents of the latest analysis and the time, and the output is the events that the user has not
//! had yet. The tracker is saved in the state file, so this also holds across restarts.

mod open;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::InputSummary;
use galera_rca_document::id::short_hash;
use galera_rca_model::thresholds::{
    INCIDENT_GAP, MAX_PLANNED_OPERATION, MAX_STATUS_AGE, SAME_EVENT_WINDOW, SILENT_JOIN,
};
use galera_rca_rules::duration::format_seconds;
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;
use open::OpenIncident;
use serde::{Deserialize, Serialize};

use super::event::{FollowEvent, Impact, IncidentNotice, IncidentStatus, PastIncident, Resolution, SCHEMA, event_time};
use super::observed::{Identity, Level, ObservedIncident, describe_absences, instant};
use super::state::FollowedNodes;
use super::wait::JoinWait;

/// The news of an incident that later lines have refuted.
const REFUTED: &str = "The logs no longer support it.";

/// The latest analysis and the time, against which the incidents are updated.
pub struct TrackerInput<'a> {
    pub incidents: &'a [ObservedIncident],
    /// The inputs of the analysis.
    pub inputs: &'a [InputSummary],
    pub states: &'a FollowedNodes,
    /// The cluster time of the latest line, if there is one.
    pub log_end: Option<NaiveDateTime>,
    /// The current time by the cluster's clock.
    pub now: NaiveDateTime,
    /// An incident is resolved once it has been over for this long.
    pub stable_period: TimeDelta,
    /// Whether the input has ended, so that nothing waits for further lines.
    pub is_final: bool,
}

impl TrackerInput<'_> {
    fn has_lasted(&self, since: NaiveDateTime, wait: TimeDelta) -> bool {
        self.is_final || wait.is_zero() || self.now - since >= wait
    }
}

/// What has been reported about the incidents.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct IncidentTracker {
    /// The incidents that are not over, whether or not they were reported.
    tracked: Vec<Tracked>,
    /// The highest number assigned so far.
    last_number: u64,
    /// An incident that ended by this cluster time has been dealt with. `None` before the first update ever.
    known_until: Option<NaiveDateTime>,
    /// The latest end of an incident so far. Later lines can move that end, so a fault before it is no news.
    last_end: Option<NaiveDateTime>,
    /// The waits of joiners that have been reported and still last.
    #[serde(default)]
    reported_waits: Vec<(NodeId, JoinWait)>,
    /// Whether this process has made an update.
    #[serde(skip)]
    is_running: bool,
}

/// When the lines of an update were written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Period {
    /// Before `follow` ran for the first time.
    History,
    /// While `follow` was stopped.
    Restart,
    Live,
}

/// One incident that is not over.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tracked {
    identity: Identity,
    /// Present from the `opened` event to the `resolved` event.
    open: Option<OpenIncident>,
    level: Level,
    /// When the incident reached `level`.
    since: NaiveDateTime,
    /// The time of its latest fault, and when that line was noticed. The latter is right even if a clock was set back.
    last_fault: (Option<NaiveDateTime>, NaiveDateTime),
    /// The worst level and the latest fault that have been dealt with.
    known: Option<(Level, Option<NaiveDateTime>)>,
    /// The level at which the incident was closed. It stays closed until it gets worse or a fault recurs.
    closed_at: Option<Level>,
    /// The nodes that were out of service when the line about a planned operation was last printed, if it has been.
    #[serde(default)]
    announced: Option<Vec<NodeId>>,
    /// The cluster was already shut down when `follow` first ran, which is no news to anybody.
    was_down_at_start: bool,
    /// The number of seconds without a fault after which the incident is closed.
    expiry_seconds: Option<i64>,
    /// Since when the analysis has not shown the incident, or has shown a loss that the node itself does not confirm.
    doubted_since: Option<NaiveDateTime>,
    /// Since when the open incident has only waited to be resolved.
    inactive_since: Option<NaiveDateTime>,
    /// Whether an analysis of this process has shown the incident.
    #[serde(skip)]
    is_seen: bool,
}

impl IncidentTracker {
    /// Returns the open incidents, ordered by number.
    pub fn open_incidents(&self) -> Vec<&IncidentStatus> {
        let mut open = Vec::from_iter(self.tracked.iter().filter_map(|tracked| Some(&tracked.open.as_ref()?.status)));
        open.sort_by_key(|status| status.number);
        open
    }

    /// Returns whether an open incident has a fault that `analyze` counts as a failure.
    pub fn has_failure(&self) -> bool {
        let mut diagnoses = self.open_incidents().into_iter().flat_map(|status| &status.diagnoses);
        diagnoses.any(|diagnosis| diagnosis.severity >= Severity::Error)
    }

    /// Returns the cluster time before which no incident that is over is of interest.
    pub fn horizon(&self) -> NaiveDateTime {
        let pending = self.tracked.iter().filter(|tracked| tracked.closed_at.is_none());
        let Some(known_until) = self.known_until else { return NaiveDateTime::MAX };
        let earliest = pending.filter_map(|tracked| tracked.identity.from).fold(known_until, NaiveDateTime::min);
        earliest.checked_sub_signed(SAME_EVENT_WINDOW).unwrap_or(earliest)
    }

    /// Returns the `opened` event of each open incident for which `is_wanted` holds, for a listener that joined later.
    pub fn replay_openings(
        &self,
        input: &TrackerInput<'_>,
        is_wanted: impl Fn(&IncidentStatus) -> bool,
    ) -> Vec<FollowEvent> {
        let mut events = Vec::new();
        for tracked in &self.tracked {
            let Some(open) = tracked.open.as_ref().filter(|open| is_wanted(&open.status)) else { continue };
            events
                .extend(tracked.find_in(input.incidents).map(|index| open.opening(&input.incidents[index], input.now)));
        }
        events
    }

    /// Compares the incidents of an analysis with what has been reported, and returns the news.
    pub fn update(&mut self, input: &TrackerInput<'_>) -> Vec<FollowEvent> {
        let period = match self.known_until {
            None => Period::History,
            Some(_) if self.is_running => Period::Live,
            Some(_) => Period::Restart,
        };
        let known_until = self.known_until.or(input.log_end).unwrap_or_default();
        let last_end = self.last_end;

        let mut events = Vec::new();
        let matched = self.match_tracked(input, &mut events);
        let mut ids = Vec::from_iter(matched.iter().flatten().chain(&self.tracked).filter_map(Tracked::id));

        for (observed, tracked) in input.incidents.iter().zip(matched) {
            let mut tracked = tracked.unwrap_or_else(|| Tracked::new(observed, input, period, (known_until, last_end)));
            if tracked.observe(observed, input) {
                if let Some(level) = tracked.level_to_open(observed, input, period, &mut events) {
                    let open = self.open_incident(observed, level, &mut ids);
                    events.push(open.opening(observed, input.now));
                    tracked.open = Some(open);
                    tracked.closed_at = None;
                }
                tracked.report_changes(observed, input, &mut events);
            }

            if observed.level == Level::Over {
                self.last_end = self.last_end.max(observed.to);
            }
            if observed.level != Level::Over || tracked.open.is_some() {
                self.tracked.push(tracked);
            }
        }

        events.extend(self.report_waits(input));
        self.known_until = Some(known_until).max(self.last_end).max(input.log_end.map(|end| end - INCIDENT_GAP));
        self.is_running = true;
        events
    }

    /// Returns a line for each wait of a joiner that has lasted long enough, and has not been reported.
    fn report_waits(&mut self, input: &TrackerInput<'_>) -> Vec<FollowEvent> {
        self.reported_waits
            .retain(|(id, wait)| input.states.get(id).is_some_and(|node| node.wait.as_ref() == Some(wait)));

        let mut events = Vec::new();
        for (id, node) in input.states {
            let Some(wait) = node.wait.as_ref().filter(|wait| input.now - wait.since >= SILENT_JOIN) else { continue };
            if self.reported_waits.iter().any(|(reported, _)| reported == id) {
                continue;
            }
            self.reported_waits.push((id.clone(), wait.clone()));

            let incident = self.open_incidents().into_iter().find(|open| open.nodes_out.contains(id));
            let (at, incident, text) = (event_time(input.now), incident.map(|open| open.number), wait.describe(id));
            let nodes = vec![id.clone()];
            events.push(FollowEvent::Waiting(IncidentNotice::new(at, incident, nodes, text)));
        }
        events
    }

    /// Takes out the tracked incident that each incident of `input` continues. Of the others, only those that stay open
    /// remain in the tracker. The resolutions are added to `events`.
    fn match_tracked(&mut self, input: &TrackerInput<'_>, events: &mut Vec<FollowEvent>) -> Vec<Option<Tracked>> {
        let mut earlier = std::mem::take(&mut self.tracked);
        // If two incidents turn out to be one, the one that has paged goes on.
        earlier.sort_by_key(|tracked| {
            tracked.open.as_ref().map_or((true, u64::MAX), |open| (!open.status.pages, open.status.number))
        });

        let mut matched: Vec<Option<Tracked>> = vec![None; input.incidents.len()];
        for mut tracked in earlier {
            match tracked.find_in(input.incidents).map(|index| &mut matched[index]) {
                Some(Some(first)) => events.extend(tracked.resolve_as_part_of(first, input.now)),
                Some(free) => *free = Some(tracked),
                None => {
                    events.extend(tracked.resolve_if_gone(input));
                    self.tracked.extend(tracked.open.is_some().then_some(tracked));
                }
            }
        }
        matched
    }

    /// Opens an incident with the next number, and with an id that it adds to `taken_ids`.
    fn open_incident(
        &mut self,
        observed: &ObservedIncident,
        level: Level,
        taken_ids: &mut Vec<String>,
    ) -> OpenIncident {
        self.last_number += 1;
        let id = new_id(observed, self.last_number, taken_ids);
        taken_ids.push(id.clone());
        OpenIncident::new(observed, level, self.last_number, id)
    }
}

/// Returns the id of the root cause, unless there is none or an open incident already has that id.
fn new_id(observed: &ObservedIncident, number: u64, taken: &[String]) -> String {
    let IncidentStatus { diagnosis_id, cluster, node, from, .. } = &observed.status;
    let id = if diagnosis_id.is_empty() {
        let start = from.map(|time| time.format_date_time()).unwrap_or_default();
        short_hash(&[cluster.as_deref().unwrap_or_default(), "", &node.to_string(), &start])
    } else {
        diagnosis_id.clone()
    };
    if taken.contains(&id) { short_hash(&[&id, "again", &number.to_string()]) } else { id }
}

impl Tracked {
    /// Starts to track an incident. `known_until` and `last_end` are those of the [`IncidentTracker`].
    fn new(
        observed: &ObservedIncident,
        input: &TrackerInput<'_>,
        period: Period,
        (known_until, last_end): (NaiveDateTime, Option<NaiveDateTime>),
    ) -> Self {
        let is_old = match observed.level {
            _ if period == Period::History => true,
            Level::Over => observed.to <= Some(known_until) || observed.last_fault < last_end,
            _ => observed.last_fault < Some(known_until),
        };
        let is_quiet = observed.last_fault.is_some_and(|last| input.now - last >= INCIDENT_GAP);
        Self {
            identity: Identity::default(),
            open: None,
            level: Level::Over,
            since: input.now,
            last_fault: (observed.last_fault, input.now),
            known: is_old.then_some((observed.worst_level, observed.last_fault)),
            closed_at: (is_old && is_quiet && observed.level == Level::Warning).then_some(Level::Warning),
            announced: None,
            was_down_at_start: period == Period::History,
            expiry_seconds: None,
            doubted_since: None,
            inactive_since: None,
            is_seen: true,
        }
    }

    fn id(&self) -> Option<String> {
        Some(self.open.as_ref()?.status.id.clone())
    }

    /// Returns the index of the incident that continues this one. An outage identifies it best, then a diagnosis, and
    /// then its start. If the incident has been divided, the part that is not over continues it.
    fn find_in(&self, incidents: &[ObservedIncident]) -> Option<usize> {
        let Identity { from, outages, diagnoses, .. } = &self.identity;
        let with_outage = |(node, start): &(NodeId, Option<NaiveDateTime>)| {
            // The start of an outage moves when a peer or the next start dates a silent death.
            incidents.iter().position(|incident| {
                let mut own = incident.outages.iter().filter(|outage| outage.node == *node);
                own.any(|outage| outage.to.is_none() || instant(outage.to) > *start || instant(outage.from) == *start)
            })
        };
        let mut candidates = Vec::from_iter(outages.iter().filter_map(with_outage));

        if candidates.is_empty() {
            let has_diagnosis = |incident: &ObservedIncident| {
                let is_current = incident.level != Level::Over || incident.to >= *from;
                is_current && incident.identity.diagnoses.iter().any(|key| diagnoses.contains(key))
            };
            let is_near = |incident: &ObservedIncident| {
                let starts = incident.identity.from.zip(*from);
                incident.level != Level::Over && starts.is_some_and(|(new, old)| (new - old).abs() <= SAME_EVENT_WINDOW)
            };
            let same_start = || incidents.iter().position(|found| has_diagnosis(found) && found.identity.from == *from);
            candidates.extend(same_start().or_else(|| incidents.iter().position(has_diagnosis)));
            candidates.extend(incidents.iter().position(is_near).filter(|_| candidates.is_empty()));
        }

        candidates.into_iter().max_by_key(|index| (incidents[*index].level, *index))
    }

    /// Records the present state of the incident. Returns whether it is certain enough to be reported.
    fn observe(&mut self, observed: &ObservedIncident, input: &TrackerInput<'_>) -> bool {
        let is_down = observed.status.effect == Impact::ClusterDown;
        self.was_down_at_start &= is_down;
        self.announced.iter_mut().for_each(|nodes| nodes.retain(|node| !observed.serving.contains(node)));
        // A clean shutdown is no failure for `analyze`, but one that leaves no node in service needs a person.
        let level = if is_down && !self.was_down_at_start { Level::Failure } else { observed.level };
        if level != self.level {
            (self.level, self.since) = (level, input.now);
        }
        if observed.last_fault != self.last_fault.0 {
            self.last_fault = (observed.last_fault, input.now);
        }
        // The cluster's clock may have been set back.
        (self.since, self.last_fault.1) = (self.since.min(input.now), self.last_fault.1.min(input.now));

        // After a rotation, the logs may show the recovery without the failure.
        if observed.worst_level == Level::Failure || !self.has_unread_evidence(input) {
            (self.identity, self.is_seen) = (observed.identity.clone(), true);
        }
        self.expiry_seconds = observed.expiry.filter(|_| !is_down).map(|expiry| expiry.num_seconds());
        self.doubted_since = observed.confirmation_wait.map(|_| self.doubted_since.unwrap_or(input.now).min(input.now));

        let began = observed.last_fault.map_or(self.since, |last| last.min(self.since));
        let is_reported = self.open.as_ref().is_some_and(|open| open.status.pages || level < Level::Failure);
        self.doubted_since.zip(observed.confirmation_wait).is_none_or(|(since, wait)| input.has_lasted(since, wait))
            && (is_reported || input.has_lasted(began, observed.wait))
    }

    /// Returns the level at which the incident must be opened now. Adds the line of one that is not opened to `events`.
    fn level_to_open(
        &mut self,
        observed: &ObservedIncident,
        input: &TrackerInput<'_>,
        period: Period,
        events: &mut Vec<FollowEvent>,
    ) -> Option<Level> {
        let known = self.known.replace((observed.worst_level, observed.last_fault));
        let is_news = known.is_none_or(|(level, last)| observed.worst_level > level || observed.last_fault > last);
        let is_new_operation = self.level == Level::Planned && self.has_unannounced_node(observed);
        if self.open.is_some() || (!is_news && !is_new_operation && self.closed_at >= Some(self.level)) {
            return None;
        }

        let at = event_time(input.now);
        match self.level {
            Level::Failure => return Some(Level::Failure),
            _ if is_news && period == Period::Restart && observed.worst_level >= Level::Warning => {
                return Some(observed.worst_level);
            }
            Level::Warning => return Some(Level::Warning),
            Level::Planned if observed.awaits_operator && self.has_overrun(input) => return Some(Level::Warning),
            Level::Planned if is_new_operation && !observed.operation.is_empty() => {
                self.announced = Some(observed.status.nodes_out.clone());
                let (nodes, text) = (observed.status.nodes_out.clone(), observed.operation.clone());
                events.push(FollowEvent::Planned(IncidentNotice::new(at, None, nodes, text)));
            }
            Level::Over if is_news && observed.worst_level == Level::Failure => {
                let IncidentStatus { from, title, rule, node, .. } = observed.status.clone();
                let past =
                    PastIncident { schema: SCHEMA, at, from, title, rule, node, details: observed.details.clone() };
                events.push(FollowEvent::Recovered(Box::new(past)));
            }
            Level::Planned | Level::Over => {}
        }
        None
    }

    fn has_unannounced_node(&self, observed: &ObservedIncident) -> bool {
        self.announced.as_ref().is_none_or(|known| observed.status.nodes_out.iter().any(|node| !known.contains(node)))
    }

    /// Returns whether the present level has lasted longer than a planned operation may.
    fn has_overrun(&self, input: &TrackerInput<'_>) -> bool {
        input.now - self.since >= MAX_PLANNED_OPERATION
    }

    /// Adds the changes of an open incident to `events`, and its resolution if it has ended.
    fn report_changes(&mut self, observed: &ObservedIncident, input: &TrackerInput<'_>, events: &mut Vec<FollowEvent>) {
        let has_overrun = self.has_overrun(input);
        let Some(open) = &mut self.open else { return };

        let is_refuted = open.status.pages && self.is_seen && observed.worst_level <= Level::Planned;
        let is_active = match self.level {
            Level::Failure => true,
            _ if is_refuted => false,
            _ if observed.has_standalone_node => true,
            // A node that stays away may have been removed, so it keeps a failure open only for a while.
            _ if open.status.pages => observed.is_recovering || (observed.awaits_return && !has_overrun),
            Level::Over => false,
            Level::Warning => true,
            Level::Planned => has_overrun,
        };
        open.update(observed, self.level, is_active, input, events);
        self.inactive_since = (!is_active).then(|| self.inactive_since.unwrap_or(input.now).min(input.now));

        let Some((resolution, news)) = self.resolution(observed, input, is_refuted) else { return };
        events.extend(self.open.take().map(|open| open.resolve(Some(observed), resolution, news, input.now)));
        self.closed_at = Some(self.level);
        self.announced = Some(observed.status.nodes_out.clone());
    }

    /// Returns how an open incident has ended and the news about that, or `None` if it cannot be resolved yet.
    fn resolution(
        &self,
        observed: &ObservedIncident,
        input: &TrackerInput<'_>,
        is_refuted: bool,
    ) -> Option<(Resolution, String)> {
        let Some(inactive_since) = self.inactive_since else {
            if observed.is_committing && input.now - self.last_fault.1 >= MAX_STATUS_AGE {
                return Some((Resolution::Over, "The server commits again.".to_owned()));
            }
            return self.expired(input);
        };

        let ended = match observed.to {
            Some(to) if observed.status.nodes_out.is_empty() && observed.status.nodes_missing.is_empty() => {
                to.min(inactive_since)
            }
            _ => inactive_since,
        };
        if !input.has_lasted(ended, input.stable_period) {
            return None;
        }

        Some(match self.expired(input) {
            Some(expired) => expired,
            None if is_refuted => (Resolution::Withdrawn, REFUTED.to_owned()),
            None => (Resolution::Over, describe_absences(&observed.status)),
        })
    }

    /// Returns the resolution of an incident whose end no line would show, once its faults have stopped recurring.
    fn expired(&self, input: &TrackerInput<'_>) -> Option<(Resolution, String)> {
        let seconds =
            self.expiry_seconds.filter(|seconds| (input.now - self.last_fault.1).num_seconds() >= *seconds)?;
        let news = format!("The end cannot be seen in the logs; nothing was logged for {}.", format_seconds(seconds));
        Some((Resolution::Unobserved, news))
    }

    /// Withdraws this incident because it is a part of `whole`. Returns `None` unless both are open.
    fn resolve_as_part_of(self, whole: &Self, now: NaiveDateTime) -> Option<FollowEvent> {
        let news = format!("It is a part of #{}.", whole.open.as_ref()?.status.number);
        Some(self.open?.resolve(None, Resolution::Withdrawn, news, now))
    }

    /// Resolves an open incident that the analysis no longer shows.
    fn resolve_if_gone(&mut self, input: &TrackerInput<'_>) -> Option<FollowEvent> {
        let open = self.open.as_ref()?;
        let (resolution, news) = if self.has_unread_evidence(input) {
            let has_recovered = have_recovered(&open.status, input);
            has_recovered.then(|| (Resolution::Over, "The nodes are in service.".to_owned())).or(self.expired(input))?
        } else {
            // A poll may fall between two related lines.
            let since = *self.doubted_since.get_or_insert(input.now);
            let (resolution, news) = match self.identity.proof {
                // A warning becomes a mere note when its operation ends well.
                Some(_) if !open.status.pages => (Resolution::Over, "The logs no longer show it."),
                Some(_) => (Resolution::Withdrawn, REFUTED),
                None => (Resolution::Over, "The servers no longer show it."),
            };
            input.has_lasted(since, input.stable_period).then(|| (resolution, news.to_owned()))?
        };
        Some(self.open.take()?.resolve(None, resolution, news, input.now))
    }

    /// Returns whether an earlier run opened the incident for lines that this run has not read, because they were rotated
    /// away or came through a pipe. The lack of the incident then does not refute it.
    fn has_unread_evidence(&self, input: &TrackerInput<'_>) -> bool {
        let Some((name, time)) = self.identity.proof.as_ref().filter(|_| !self.is_seen) else { return false };
        // Lines may be missing from the second in which reading began, so that second does not count.
        let has_line = |read: &InputSummary| {
            read.name == *name && read.first_time.is_some_and(|first| first < *time) && Some(*time) <= read.last_time
        };
        !input.inputs.iter().any(has_line)
    }
}

/// Returns whether the nodes of an incident have been working for the stable period. Without the original lines the nodes
/// may have different names, in which case all nodes must be working.
fn have_recovered(status: &IncidentStatus, input: &TrackerInput<'_>) -> bool {
    let nodes = status.node.iter().chain(&status.nodes_out);
    let named: Option<Vec<_>> = nodes.map(|node| input.states.get(node)).collect();
    let states = named.unwrap_or_else(|| input.states.values().collect());
    let is_stable =
        |since: Option<NaiveDateTime>| since.is_some_and(|since| input.has_lasted(since, input.stable_period));
    !states.is_empty() && states.iter().all(|state| state.is_working() && is_stable(state.since))
}
