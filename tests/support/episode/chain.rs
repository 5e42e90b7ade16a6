//! Compares the chains of all incidents in an answer with the actions that were performed.

use galera_rca_document::timestamp::ReportTimestamp;
use serde::Deserialize;

use super::oracle::Outcome;
use super::{Episode, TracedAction};

/// An event must be this many seconds or fewer from the script of its action.
const TOLERANCE: i64 = 10;

/// The clocks of all time zones differ by a multiple of this many seconds.
const ZONE_STEP: i64 = 900;

/// A stop script kills a server that has not ended after this many seconds.
const STOP_TIMEOUT: i64 = 30;

/// The kinds of event that only an action brings about. The others also follow from faults and from supervisors.
const DELIBERATE_KINDS: [&str; 7] = ["stop", "kill", "crash", "bootstrap", "forced-primary", "standalone", "vote"];

/// Those of the deliberate kinds that Pacemaker also brings about.
const KINDS_OF_PACEMAKER: [&str; 3] = ["stop", "kill", "bootstrap"];

/// The part of an incident that is checked.
#[derive(Deserialize)]
pub(super) struct ReportedIncident {
    events: Vec<ReportedEvent>,
}

#[derive(Deserialize)]
struct ReportedEvent {
    #[serde(default)]
    kind: String,
    at: Option<ReportTimestamp>,
    until: Option<ReportTimestamp>,
    #[serde(default)]
    nodes: Vec<String>,
    description: String,
}

/// An event with the earliest and the latest time that it claims, in seconds since the Unix epoch.
struct PlacedEvent<'a> {
    event: &'a ReportedEvent,
    from: i64,
    to: i64,
}

impl PlacedEvent<'_> {
    fn is_near(&self, action: &TracedAction) -> bool {
        self.from <= action.seconds.1 + TOLERANCE && action.seconds.0 - TOLERANCE <= self.to
    }
}

/// Passes if every action is in a chain, on its node and at its time, and no chain has a deliberate event without an
/// action. `logs_end` is the end of the evidence in the time zone of the events.
pub(super) fn check(episode: &Episode, incidents: &[ReportedIncident], logs_end: Option<ReportTimestamp>) -> Outcome {
    let (Some(first), Some(last)) = (episode.trace.first(), episode.trace.last()) else {
        return Outcome::NotApplicable;
    };
    // Such an action draws its own restarts, so the trace lacks them.
    if episode.trace.iter().any(|action| action.nodes.is_empty() && action.start.is_empty()) {
        return Outcome::NotApplicable;
    }
    let seconds = |time: ReportTimestamp| time.instant().and_utc().timestamp();
    let Some(logs_end) = logs_end else { return Outcome::NotShown };
    let zone = (seconds(logs_end) - last.seconds.1 + ZONE_STEP / 2).div_euclid(ZONE_STEP) * ZONE_STEP;
    let mut events = Vec::new();
    for event in incidents.iter().flat_map(|incident| &incident.events) {
        let Some(from) = event.at.map(|at| seconds(at) - zone) else { continue };
        // A death that nobody noticed is dated from the last line, and has no end unless the server was started again.
        let open_end = if event.kind == "kill" && event.description.contains("some time") { i64::MAX } else { from };
        events.push(PlacedEvent { event, from, to: event.until.map_or(open_end, |until| seconds(until) - zone) });
    }
    let has_pacemaker = episode.cluster.get("site").is_some_and(|site| site.starts_with("pacemaker"));
    // The logs also contain the earlier episodes and the creation of the cluster.
    for placed in events.iter().filter(|placed| placed.from >= first.seconds.0) {
        let kind = placed.event.kind.as_str();
        let is_automatic = has_pacemaker && KINDS_OF_PACEMAKER.contains(&kind);
        if DELIBERATE_KINDS.contains(&kind) && !is_automatic && !has_happened(placed, episode) {
            return Outcome::Failed(format!("no action explains \"{}\"", placed.event.description));
        }
    }
    let mut outcome = Outcome::NotApplicable;
    for (index, action) in episode.trace.iter().enumerate() {
        let departures = action.serving.iter().map(|node| (node, &action.departure));
        let expected = departures.chain(action.nodes.iter().map(|node| (node, &action.start)));
        for (node, kinds) in expected.filter(|(_, kinds)| !kinds.is_empty()) {
            let shows = |placed: &PlacedEvent<'_>| {
                kinds.contains(&placed.event.kind) && placed.event.nodes.contains(node) && placed.is_near(action)
            };
            if events.iter().any(shows) {
                outcome = Outcome::Passed;
            } else if !episode.damaged_logs.contains(node) && !is_overtaken(episode, index, node) {
                return Outcome::Failed(format!("no {} of {node} for {}", kinds.join(" or "), action.name));
            } else if outcome == Outcome::NotApplicable {
                outcome = Outcome::NotShown;
            }
        }
    }
    outcome
}

/// Returns whether another action hit the same node before the one with this index could have an effect.
fn is_overtaken(episode: &Episode, index: usize, node: &String) -> bool {
    let deadline = episode.trace[index].seconds.1 + TOLERANCE;
    let mut later = episode.trace[index + 1..].iter().filter(|later| !later.departure.is_empty());
    later.any(|later| later.nodes.contains(node) && later.seconds.0 <= deadline)
}

/// Returns whether actions at that time account for the event on each of its nodes.
fn has_happened(placed: &PlacedEvent<'_>, episode: &Episode) -> bool {
    let kind = &placed.event.kind;
    let explains = |action: &TracedAction, node: &String| {
        // All members of a component log its pc.bootstrap, and either side of a vote can lose it.
        let is_own = action.nodes.contains(node) || kind == "forced-primary" || kind == "vote";
        let may_have_hung = !action.serving.contains(node) || action.seconds.1 - action.seconds.0 >= STOP_TIMEOUT;
        let is_forced_stop = kind == "kill" && action.departure.iter().any(|own| own == "stop") && may_have_hung;
        is_own
            && placed.is_near(action)
            && (action.departure.contains(kind) || action.start.contains(kind) || is_forced_stop)
    };
    placed.event.nodes.iter().all(|node| episode.trace.iter().any(|action| explains(action, node)))
}
