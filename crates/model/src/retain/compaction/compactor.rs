//! Decides which parts of a log to leave out, and removes their records from all collections of the log together.

use std::ops::Range;

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ProcessEnding;

use super::cycles::{find_cycles, find_repetitions};
use super::steps::{Step, StepTracker};
use super::{Omission, OmissionKind, Place, StepNumber};
use crate::copy_on_write::CopyOnWrite;
use crate::event_log::is_timeline_event;
use crate::log::Log;
use crate::process::LinePosition;

/// The least number of steps between two compactions. A shorter log is kept in full.
const MIN_INTERVAL: usize = 500;

/// Number of the latest server processes that are kept even if their events are not.
const RECENT_PROCESSES: usize = 300;

/// Number of the latest membership records that are kept even if their events are not.
const RECENT_MEMBERSHIP_RECORDS: usize = 1_000;

/// Keeps the history of one log within its limits.
#[derive(Clone, Debug, Default)]
pub(crate) struct Compactor {
    tracker: StepTracker,
    /// The steps that the last compaction has kept.
    kept: CopyOnWrite<Vec<Step>>,
    /// The steps since then.
    new: Vec<Step>,
    is_past_window: bool,
}

impl Compactor {
    /// Returns the place of the latest event.
    pub(crate) fn place(&self) -> Place {
        Place { step: self.tracker.number, epoch: self.tracker.epoch }
    }

    /// Records that the log shows something new that is not an event.
    pub(crate) fn begin_epoch(&mut self) {
        self.tracker.epoch += 1;
    }

    /// Takes the next event, after the current process of `log` has observed it. `max_events` is the number of events
    /// above which old incidents are left out.
    pub(crate) fn observe(&mut self, event: &Event, position: LinePosition, log: &mut Log, max_events: usize) {
        if let Event::StateExchange { name: Some(name), .. } = event {
            self.tracker.add_name(name);
        }
        if !is_timeline_event(event) && !matches!(event, Event::ArbitratorStart { .. }) {
            return;
        }
        // What follows the requested time range must not displace it.
        if !self.is_past_window && log.window.until.zip(position.time).is_some_and(|(until, now)| now.time > until) {
            (self.is_past_window, self.kept, self.new) = (true, CopyOnWrite::default(), Vec::new());
        }
        let Some(process) = log.processes.last_mut() else { return };
        let step = self.tracker.next_step(event, position, process);
        process.steps = process.steps.start.min(step.number)..step.number + 1;
        self.new.push(step);
        if self.new.len() >= MIN_INTERVAL.max(self.kept.len() / 2) {
            self.compact(log, max_events);
        }
    }

    #[cold]
    fn compact(&mut self, log: &mut Log, max_events: usize) {
        let mut steps = [&self.kept[..], &self.new].concat();
        let count = steps.len();
        let current = [self.tracker.last_start, self.tracker.last_primary_view];
        let repetitions = find_repetitions(&steps, || required_steps(log, current));
        omit(log, &mut steps, &repetitions, OmissionKind::Repetitions);
        if steps.len() > max_events {
            let old = &steps[..steps.len() - max_events / 2];
            let cycles = find_cycles(old, |index| current.contains(&old[index].number));
            omit(log, &mut steps, &cycles, OmissionKind::Repetitions);
        }
        // Half of the limit is reserved for the latest events, and the older ones that still matter get the full limit.
        let excess = 0..steps.len().saturating_sub(max_events.max(1) + max_events / 2);
        if !excess.is_empty() {
            omit(log, &mut steps, &[excess], OmissionKind::Gap);
        }
        if steps.len() < count {
            remove_records(log);
        }
        self.new.clear();
        self.kept = CopyOnWrite::Owned(steps);
        self.kept.share();
    }
}

/// Returns `current` and the steps of the retained errors, sorted. Their diagnoses need the events around them.
fn required_steps(log: &Log, current: [StepNumber; 2]) -> Vec<StepNumber> {
    let mut required = current.to_vec();
    for bursts in log.bursts.values().filter(|bursts| bursts.policy.needs_events) {
        required.extend(bursts.list.iter().filter_map(|burst| Some(burst.place?.step)));
    }
    required.sort_unstable();
    required
}

/// Replaces the sorted index `ranges` of `steps` with omissions of at least the kind `least`.
fn omit(log: &mut Log, steps: &mut Vec<Step>, ranges: &[Range<usize>], least: OmissionKind) {
    for range in ranges.iter().rev() {
        let (first, next) = (steps[range.start], steps[range.end]);
        let has_outage = steps.drain(range.clone()).any(|step| step.health.serving != first.health.serving);
        log.omissions.add(Omission {
            kind: if has_outage { least.max(OmissionKind::Outages) } else { least },
            steps: first.number..next.number,
            from: first.at,
            to: next.at,
            view_numbers: (first.view_number, next.view_number),
        });
    }
}

fn remove_records(log: &mut Log) {
    let oldest_process = log.processes.iter().nth_back(log.retention.times(RECENT_PROCESSES));
    if let Some(process) = oldest_process.filter(|process| !process.steps.is_empty()) {
        log.omissions.forget_states_before(process.steps.start, process.started.and_then(|start| start.time));
    }
    if let Some(record) = log.membership.records.iter().nth_back(log.retention.times(RECENT_MEMBERSHIP_RECORDS)) {
        log.omissions.forget_states_before(record.step, record.position.time);
    }
    remove_processes(log);
    let omissions = &log.omissions;
    log.event_log.remove_omitted(omissions);
    log.membership.remove_omitted(omissions);
    log.history_lines.retain(|line| omissions.containing(line.step).is_none());
    // These records also come from lines that are not steps, so they have limits of their own as well.
    if omissions.has_repetitions() {
        log.errors.retain(|error| !omissions.repeats_throughout(error.position.time, error.position.time));
        log.quorum.options.retain(|start| !omissions.repeats_throughout(start.position.time, start.position.time));
        for facts in [&mut log.identity.names, &mut log.identity.peers, &mut log.identity.own_ids] {
            facts.retain(|fact| !omissions.repeats_throughout(fact.first_line.position.time, fact.last_seen));
        }
    }
}

/// Removes the processes that lie within one omission, and counts their failed starts under the next process.
fn remove_processes(log: &mut Log) {
    let (omissions, mut failed_starts) = (&log.omissions, 0);
    log.processes.retain(|process| {
        let is_omitted = process.number > 0 && omissions.hides_states_of(process.steps.clone());
        log.dropped_starts += usize::from(is_omitted && process.start_seen);
        if process.is_auxiliary() {
            return !is_omitted;
        }
        process.omitted_failed_starts += std::mem::take(&mut failed_starts);
        let has_failed = matches!(process.ending, ProcessEnding::Abort | ProcessEnding::Crash | ProcessEnding::Killed);
        if is_omitted && has_failed && !process.synced {
            failed_starts = process.omitted_failed_starts + 1;
        }
        !is_omitted
    });
}
