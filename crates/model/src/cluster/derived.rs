//! Matches the events that the model derives against the rules, and gives rules one view of all bursts.
//!
//! A derived event, such as a lost quorum or a forked history, is not in any log. It cites a logged line, and the
//! model keeps its bursts next to those of that log. The logs themselves are never changed.

mod addresses;
mod data;
mod quorum;

use std::collections::BTreeSet;
use std::ops::Range;

use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_rules::table::{MatchId, RuleTable};
use galera_rca_scan::line::event_matches;

use super::ClusterModel;
use crate::burst::{BorrowedHit, Burst, Bursts, CaptureSource, Phase};
use crate::hash::HashMap;
use crate::ids::{BurstId, BurstRef, LogId, logs_with_ids};
use crate::process::EvidenceLine;
use crate::retain::{empty_bursts, event_captures};
use crate::thresholds::MAX_BURST_GAP_SECONDS;

/// An event that the model has derived, with the line to cite for it.
struct DerivedEvent {
    log: LogId,
    phase: Phase,
    line: EvidenceLine,
    event: Event,
    occurrence: Occurrence,
}

/// How a derived event relates to the line that it cites.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Occurrence {
    /// The event happened at that line, and may continue the burst of an earlier event.
    AtLine,
    /// The state of the previous event has lasted until that line, however much later it is.
    Continuation,
    /// The event is one of possibly several conclusions from that line, each of which has a burst of its own.
    Conclusion,
}

/// For each log, the bursts of the match IDs that have a derived event. They include the bursts of the log itself.
pub(super) type DerivedBursts = Vec<HashMap<MatchId, Bursts>>;

impl ClusterModel<'_> {
    /// Returns the logged and derived bursts of a match ID in one log, or `None` if there are none.
    pub fn bursts(&self, log: LogId, match_id: MatchId) -> Option<&Bursts> {
        match self.derived_bursts.get(log.index())?.get(&match_id) {
            Some(bursts) => Some(bursts),
            None => self.logs[log].bursts.get(&match_id).map(|bursts| &***bursts),
        }
    }

    /// Iterates over the bursts of a match ID in one log, oldest first, with their ids.
    pub fn bursts_with_ids(&self, log: LogId, match_id: MatchId) -> impl Iterator<Item = (BurstId, &Burst)> {
        self.bursts_in_range(log, match_id, 0..usize::MAX)
    }

    /// Iterates like [`Self::bursts_with_ids`], but only over the bursts with these indexes.
    pub fn bursts_in_range(
        &self,
        log: LogId,
        match_id: MatchId,
        indexes: Range<usize>,
    ) -> impl Iterator<Item = (BurstId, &Burst)> {
        let list = self.bursts(log, match_id).map_or(&[][..], |bursts| &bursts.list);
        indexes.map_while(|index| Some((BurstId(index), list.get(index)?)))
    }

    /// Returns one burst, or `None` if the reference belongs to another model.
    pub fn burst(&self, burst: BurstRef) -> Option<&Burst> {
        self.bursts(burst.log, burst.match_id)?.list.get(burst.burst.0)
    }

    /// Returns the match IDs that have bursts in one log.
    pub fn match_ids(&self, log: LogId) -> BTreeSet<MatchId> {
        self.logs[log].bursts.keys().chain(self.derived_bursts[log.index()].keys()).copied().collect()
    }

    /// Derives all events, and records each under the match IDs whose signatures it matches.
    pub(super) fn match_derived_events(&self, table: &RuleTable) -> DerivedBursts {
        let mut events = quorum::derive_events(self);
        events.extend(addresses::derive_events(self));
        events.extend(self.unlogged_death_events());
        events.extend(self.silent_death_events());
        events.retain(|event| self.logs[event.log].window.admits(event.line.position.time));
        // These cite only lines that were kept, which are within the time window.
        events.extend(data::derive_events(self));

        let mut derived: DerivedBursts = vec![HashMap::default(); self.logs.len()];
        for event in &events {
            self.add_derived_event(table, event, &mut derived[event.log.index()]);
        }
        for bursts in derived.iter_mut().flat_map(HashMap::values_mut) {
            // The captures of a derived event are never deferred.
            bursts.finish(|_, _| Vec::new());
        }
        self.date_ends_by_peers(table, &mut derived);
        derived
    }

    /// Gives the end of each idle server the time at which its peers noticed it, so that rules find the lines of the
    /// peers near it. The printed time of the evidence stays that of the server's last line.
    fn date_ends_by_peers(&self, table: &RuleTable, derived: &mut DerivedBursts) {
        for death in self.idle_deaths() {
            let bursts_by_id = &mut derived[death.log.index()];
            for signature in table.event_signatures("process-ended") {
                if let Some(logged) = self.logs[death.log].bursts.get(&signature.match_id) {
                    bursts_by_id.entry(signature.match_id).or_insert_with(|| Bursts::clone(logged));
                }
                let Some(bursts) = bursts_by_id.get_mut(&signature.match_id) else { continue };
                for at in bursts.list.iter_mut().flat_map(Burst::times_mut) {
                    if *at == Some(death.last_line) {
                        *at = Some(death.noticed);
                    }
                }
            }
        }
    }

    fn add_derived_event(
        &self,
        table: &RuleTable,
        derived: &DerivedEvent,
        bursts_by_id: &mut HashMap<MatchId, Bursts>,
    ) {
        let DerivedEvent { log, phase, line, event, occurrence } = derived;
        let log = &self.logs[*log];
        let position = line.position;
        let at = log.cluster_time(position.time);
        let max_gap = if *occurrence == Occurrence::Continuation { i64::MAX } else { MAX_BURST_GAP_SECONDS };

        let awaits_primary =
            log.process(phase.process).is_some_and(|process| process.availability.awaits_first_primary);
        let is_end_of_non_member = awaits_primary && matches!(event, Event::ProcessEnded { .. });

        for signature in table.event_signatures(event.kind()) {
            let match_id = signature.match_id;
            let is_for_members = table.rule(match_id).is_some_and(|compiled| compiled.rule.members_only);
            if !event_matches(signature, event, None) || (is_for_members && is_end_of_non_member) {
                continue;
            }

            let bursts = bursts_by_id.entry(match_id).or_insert_with(|| match log.bursts.get(&match_id) {
                Some(logged) => Bursts::clone(logged),
                None => empty_bursts(table, match_id, log.retention),
            });
            let latest_line = bursts.latest_mut().map(|burst| burst.first.position());
            let hit = BorrowedHit { file: position.file, line: position.line, time: position.time, text: &line.text };
            bursts.add(*phase, None, hit, at, max_gap, || CaptureSource::Ready(event_captures(signature, event)));

            if *occurrence == Occurrence::Conclusion
                && latest_line == Some((position.file, position.line))
                && let Some(burst) = bursts.latest_mut()
            {
                // Several conclusions can cite one line, which still occurred only once.
                burst.count = 0;
            }
        }
    }

    /// Returns an event for each server whose whole run was lost from its log.
    fn unlogged_death_events(&self) -> Vec<DerivedEvent> {
        let mut events = Vec::new();
        for tail in self.nodes().flat_map(|node| &node.lost_tails) {
            let log = &self.logs[tail.log];
            let Some(process) = log.process(tail.process).filter(|process| process.ending == ProcessEnding::Shutdown)
            else {
                continue;
            };
            let Some((absence, death)) = process.absence.as_ref().zip(tail.death(self.logs)) else { continue };
            events.push(DerivedEvent {
                log: tail.log,
                phase: Phase { process: tail.process, ..Phase::default() },
                line: EvidenceLine { position: death.position, text: absence.line.text.clone() },
                event: process.end_event(ProcessEnding::Killed),
                occurrence: Occurrence::AtLine,
            });
        }
        events
    }

    /// Returns the event for a server that its peers have lost, and whose log goes on only with a new boot of its host.
    fn host_death_event(&self, id: LogId) -> Option<DerivedEvent> {
        let log = &self.logs[id];
        let process = log.processes.last().filter(|last| last.is_running() && last.is_followed_by_boot())?;
        self.node_of_log(id)?.current().filter(|current| current.state.has_ended() && current.start.log != id)?;
        Some(DerivedEvent {
            log: id,
            phase: log.current_phase(),
            line: process.absence.as_ref()?.line.clone(),
            event: process.end_event(ProcessEnding::Silent),
            occurrence: Occurrence::AtLine,
        })
    }

    /// Returns an event for each server whose log stops without a shutdown, and that its peers then lost.
    fn silent_death_events(&self) -> Vec<DerivedEvent> {
        let mut events = Vec::new();
        for (id, log) in logs_with_ids(self.logs) {
            let Some(end) = self.silent_end(id).filter(|end| end.is_lost_by_peers) else {
                events.extend(self.host_death_event(id));
                continue;
            };
            let Some((_, _, text)) = &log.last_line else { continue };
            let Some(process) = log.processes.last() else { continue };
            events.push(DerivedEvent {
                log: id,
                phase: log.current_phase(),
                line: EvidenceLine { position: end.last_line, text: text.clone() },
                event: process.end_event(ProcessEnding::Silent),
                occurrence: Occurrence::AtLine,
            });
        }
        events
    }
}
