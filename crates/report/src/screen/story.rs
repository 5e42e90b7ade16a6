//! Chooses the events that the first screen tells under STORY.

use galera_rca_document::incident::{EventKind, KeyEvent, select_events};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document};
use galera_rca_model::thresholds::SAME_EVENT_WINDOW;

use super::layout::wrap_truncated;

/// The most events that the screen shows.
pub(super) const MAX_EVENTS: usize = 5;

/// The chain of the incident that the headline is about, without the steps that go without saying.
pub(super) struct Story {
    events: Vec<KeyEvent>,
    /// The rank of the headline's diagnosis, if it has one.
    headline: Option<usize>,
    logs_end: Option<ReportTimestamp>,
}

impl Story {
    /// Returns the story of the headline's incident, or `None` if that is a single fault, whose cause says everything.
    pub(super) fn of(document: &Document) -> Option<Self> {
        let diagnosis = document.headline_diagnosis();
        let (headline, is_failure) =
            (document.headline.diagnosis, diagnosis.is_some_and(|first| first.effect.is_some()));
        // A check of the files has no time, and explains the incident that is open.
        let open = || document.incidents.iter().rfind(|incident| incident.is_open && is_failure);
        let chain = &diagnosis
            .and_then(|first| document.incident_of(first))
            .or(document.selected_incident())
            .or_else(open)?
            .events;
        let is_explained = |event: &KeyEvent| headline.is_some() && event.diagnosis == headline;
        let mut events = Vec::new();
        let mut has_other_event = false;
        for (index, event) in chain.iter().enumerate().filter(|(index, _)| !begins_failed_restart(chain, *index)) {
            let cause = event.caused_by.and_then(|cause| chain.get(cause));
            let is_part_of_fault = is_explained(event) || cause.is_some_and(is_explained);
            has_other_event |= event.importance() > 1 && !is_part_of_fault;
            // CAUSE already gives the start of the headline's fault, and the origin of an inconsistency.
            let is_in_cause =
                matches!(event.kind, EventKind::Fault | EventKind::Setting | EventKind::LocalChange | EventKind::Copy);
            let is_headline = is_in_cause && is_explained(event);
            if !is_headline && !is_followed_by_return(chain, index) {
                events.push(event.clone());
            }
        }
        (has_other_event && !events.is_empty()).then(|| Self {
            events: combine_shutdowns(events),
            headline,
            logs_end: document.end_time(),
        })
    }

    /// Returns whether the story already says what a diagnosis would, even at its shortest.
    pub(super) fn tells(&self, diagnosis: &Diagnosis) -> bool {
        let mut shown = select_events(&self.events, 3).into_iter().map(|index| &self.events[index]);
        shown.any(|event| event.diagnosis == Some(diagnosis.rank))
    }

    /// Returns the rows for at most `count` events, each of which begins with its time.
    pub(super) fn rows(&self, count: usize, width: usize) -> Vec<String> {
        let mut rows = Vec::new();
        for event in select_events(&self.events, count).into_iter().map(|index| &self.events[index]) {
            let time = event.at.map(|at| format!("{} ", at.format_relative_to(self.logs_end.unwrap_or(at))));
            let is_headline = event.diagnosis == self.headline;
            let sentence = if is_headline { event.description.clone() } else { event.with_reason() };
            let lines = wrap_truncated(&format!("{}{sentence}", time.unwrap_or_default()), width.saturating_sub(2), 3);
            rows.extend(
                lines.into_iter().enumerate().map(|(row, line)| if row == 0 { line } else { format!("  {line}") }),
            );
        }
        rows
    }
}

/// Tells shutdowns that follow each other closely in one event, which keeps their order and their positions.
fn combine_shutdowns(events: Vec<KeyEvent>) -> Vec<KeyEvent> {
    let are_in_turn = |earlier: &KeyEvent, later: &KeyEvent| {
        let gap = earlier.at.zip(later.at).map(|(earlier, later)| later.instant() - earlier.instant());
        (earlier.kind, later.kind) == (EventKind::Stop, EventKind::Stop)
            && gap.is_some_and(|gap| gap <= SAME_EVENT_WINDOW)
    };
    let mut combined = Vec::new();
    for run in events.chunk_by(are_in_turn) {
        let mut event = run[0].clone();
        if run.len() > 1 {
            let with_position = |stop: &KeyEvent| {
                let position = stop.seqno.map(|seqno| format!(" (at {seqno})")).unwrap_or_default();
                format!("{}{position}", stop.nodes.join(", "))
            };
            let names = Vec::from_iter(run.iter().map(with_position));
            event.description = format!("{} were shut down", names.join(", then "));
            event.nodes = run.iter().flat_map(|stop| stop.nodes.clone()).collect();
        }
        combined.push(event);
    }
    combined
}

/// Returns the next event of the nodes of the event with this index.
fn next_of_node(chain: &[KeyEvent], index: usize) -> Option<&KeyEvent> {
    chain[index + 1..].iter().find(|later| chain[index].nodes.iter().all(|node| later.nodes.contains(node)))
}

/// Returns whether an event is a shutdown that a failed start or another fault of the same node follows directly.
fn begins_failed_restart(chain: &[KeyEvent], index: usize) -> bool {
    let is_restart = |next: &KeyEvent| {
        matches!(next.kind, EventKind::FailedStart | EventKind::Fault) && next.nodes == chain[index].nodes
    };
    chain[index].kind == EventKind::Stop && chain.get(index + 1).is_some_and(is_restart)
}

/// Returns whether an event is a start that the return of its nodes implies.
fn is_followed_by_return(chain: &[KeyEvent], index: usize) -> bool {
    chain[index].kind == EventKind::Start
        && next_of_node(chain, index).is_some_and(|next| next.kind == EventKind::Return)
}
