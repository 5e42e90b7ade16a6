//! Computes one lane per node for the timeline picture: its states as bands, and markers where its server process
//! exited.

use galera_rca_document::Document;
use galera_rca_document::history::{LogPosition, NodeHistory, QuotedLine, ServerRun};
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_model::state::OperationalState;

use super::axis::TimeAxis;
use super::layout::{FIRST_LANE_TOP, LANE_HEIGHT, RIGHT};
use super::time::to_millis;

/// Maximum number of node lanes, since more cannot be compared by eye. A note below the picture says how many nodes
/// there are.
pub(crate) const MAX_LANES: usize = 40;

/// Server exits that are closer than this many pixels share one marker.
const MIN_EXIT_DISTANCE: f64 = 9.0;

/// The horizontal strip of the picture that belongs to one node.
#[derive(Clone, Debug)]
pub(crate) struct NodeLane<'a> {
    pub name: &'a str,
    /// The y coordinate of the upper edge.
    pub top: f64,
    /// The node's server runs, or `None` if the node only appears in the logs of other nodes.
    pub history: Option<&'a NodeHistory>,
}

impl NodeLane<'_> {
    /// Returns the y coordinate of the top of the state bands. The space above them is for diagnosis markers.
    pub(crate) fn band_top(&self) -> f64 {
        self.top + 22.0
    }
}

/// Returns up to [`MAX_LANES`] lanes: first the nodes that have a log, then those that only transfers or diagnoses
/// mention.
pub(crate) fn node_lanes(document: &Document) -> Vec<NodeLane<'_>> {
    let mut nodes: Vec<(&str, Option<&NodeHistory>)> =
        document.history.nodes.iter().map(|history| (history.node.as_str(), Some(history))).collect();
    let mut others: Vec<&str> = Vec::new();
    for transfer in &document.history.transfers {
        others.push(transfer.joiner.as_str());
        others.extend(transfer.donor.as_deref());
    }
    for diagnosis in &document.diagnoses {
        if diagnosis.node_known {
            others.extend(diagnosis.nodes());
        }
    }
    others.sort();
    others.dedup();
    others.retain(|name| !name.is_empty() && !nodes.iter().any(|(known, _)| known == name));
    nodes.extend(others.into_iter().map(|name| (name, None)));
    let mut lanes = Vec::new();
    for (index, (name, history)) in nodes.into_iter().take(MAX_LANES).enumerate() {
        lanes.push(NodeLane { name, top: FIRST_LANE_TOP + LANE_HEIGHT * index as f64, history });
    }
    lanes
}

/// Returns the index of the lane for node `name`. Logs of several clusters may contain nodes of the same name, so a
/// node that was running at `at` (in milliseconds) is preferred.
pub(crate) fn find_lane(lanes: &[NodeLane<'_>], name: &str, at: i64) -> Option<usize> {
    let mut first_with_name = None;
    for (index, lane) in lanes.iter().enumerate() {
        if lane.name != name {
            continue;
        }
        if let Some(history) = lane.history
            && history.lifetimes.iter().any(|lifetime| was_running_at(lifetime, at))
        {
            return Some(index);
        }
        first_with_name.get_or_insert(index);
    }
    first_with_name
}

fn was_running_at(run: &ServerRun, at: i64) -> bool {
    let time = |position: Option<&LogPosition>| position.and_then(|position| to_millis(position.at));
    let has_started = time(run.started.as_ref()).is_none_or(|start| start <= at);
    has_started && (run.ending == ProcessEnding::Running || time(last_known_position(run)).is_some_and(|end| at <= end))
}

/// A period in one state, or several short periods that were merged.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct StateBand<'a> {
    pub left: f64,
    pub right: f64,
    /// The state, or the last one if several were merged.
    pub state: OperationalState,
    /// The log line at which `state` begins.
    pub from: &'a QuotedLine,
    /// The number of states that this band represents.
    pub merged_states: usize,
}

/// Returns a node's state intervals as bands. A node that is down or in an unknown state has none. Adjacent bands are
/// merged while together they are narrower than `min_width` pixels.
pub(crate) fn state_bands<'a>(node: &'a NodeHistory, axis: &TimeAxis, min_width: f64) -> Vec<StateBand<'a>> {
    let starts: Vec<_> =
        node.intervals.iter().filter_map(|period| Some((axis.x(to_millis(period.proof.place.at)?), period))).collect();
    let mut bands: Vec<StateBand<'_>> = Vec::new();
    for (index, &(left, period)) in starts.iter().enumerate() {
        if band_class(period.state).is_none() {
            continue;
        }
        let right = starts.get(index + 1).map_or(RIGHT, |(next, _)| *next).max(left);
        let band = StateBand { left, right, state: period.state, from: &period.proof, merged_states: 1 };
        match bands.last_mut() {
            Some(last) if band.right - last.left < min_width => {
                *last = StateBand { left: last.left, merged_states: last.merged_states + 1, ..band };
            }
            _ => bands.push(band),
        }
    }
    bands
}

/// Returns the line that reports the end of a server run. If there is none, as for a killed server, returns the last
/// known line of the run.
pub(crate) fn last_known_position(run: &ServerRun) -> Option<&LogPosition> {
    let errors = run.last_error.iter().map(|error| &error.place);
    let steps = [&run.started, &run.provider_loaded, &run.connected, &run.synced].into_iter().flatten();
    let known = steps.chain(run.states.iter().map(|state| &state.from)).chain(errors);
    run.ended.as_ref().or_else(|| known.max_by_key(|position| to_millis(position.at)))
}

/// One or more server exits at nearly the same x coordinate.
#[derive(Clone, Debug)]
pub(crate) struct ExitMarker<'a> {
    pub x: f64,
    /// The last of the server runs that ended here.
    pub run: &'a ServerRun,
    pub count: usize,
    /// The x coordinate of the next server start, or the right edge of the picture. The label must end before it.
    pub until: f64,
}

/// Returns the exit markers of a node's server runs.
pub(crate) fn exit_markers<'a>(node: &'a NodeHistory, axis: &TimeAxis) -> Vec<ExitMarker<'a>> {
    let mut markers: Vec<ExitMarker<'_>> = Vec::new();
    for (index, run) in node.lifetimes.iter().enumerate() {
        let position = last_known_position(run)
            .filter(|_| !matches!(run.ending, ProcessEnding::Running | ProcessEnding::Recovery));
        let Some(at) = position.and_then(|position| to_millis(position.at)) else { continue };
        let next = node.lifetimes.get(index + 1).and_then(|next| next.started.as_ref());
        let until = next.and_then(|next| to_millis(next.at)).map_or(RIGHT, |at| axis.x(at));
        let x = axis.x(at);
        match markers.last_mut().filter(|last| x - last.x < MIN_EXIT_DISTANCE) {
            Some(last) => *last = ExitMarker { x: last.x, run, count: last.count + 1, until },
            None => markers.push(ExitMarker { x, run, count: 1, until }),
        }
    }
    markers
}

/// Returns the label for the way a server run ended.
pub(crate) fn ending_label(ending: ProcessEnding) -> &'static str {
    match ending {
        ProcessEnding::Shutdown => "stopped",
        ProcessEnding::Abort => "aborted",
        ProcessEnding::Crash => "crashed",
        other => other.as_str(),
    }
}

/// Returns the CSS class of the band for a state, or `None` if the state is drawn as a gap.
pub(crate) fn band_class(state: OperationalState) -> Option<&'static str> {
    use OperationalState as State;
    match state {
        State::Synced => Some("synced"),
        State::Donor => Some("donor"),
        State::Joining => Some("joiner"),
        State::Running | State::Blocking | State::Stalled | State::Waiting => Some("up"),
        State::NonPrimary | State::Unreachable => Some("lost"),
        State::Disconnected | State::Standalone | State::Stopping => Some("out"),
        State::Killed | State::Crashed | State::Aborted | State::Down | State::Stopped | State::Unknown => None,
    }
}
