//! Decides the root cause of an incident, which is what explains its worst effect. While a failure is in force, that is the
//! fault with the highest rank. Afterward, it is the act that endangered data, or else the failure that stopped the whole
//! cluster, or else again the fault with the highest rank. The headline follows this choice.

use chrono::NaiveDateTime;
use galera_rca_document::explanation::Absence;
use galera_rca_document::incident::{EventKind, Incident, IncidentKind, KeyEvent};
use galera_rca_document::{Diagnosis, Effect};
use galera_rca_model::cluster::chain::{ChainEvent, Change, Mechanism};
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_rules::tag::Tag;
use galera_rca_text::printable::sanitize;

use super::history::Sources;
use super::{chain, sentences};
use crate::answer::explanation::ExplainedEvent;

/// The event of an incident that has endangered or discarded data.
pub(crate) struct DataHazard {
    kind: EventKind,
    line: Moment,
    /// The rank of the fault that explains it.
    pub diagnosis: Option<usize>,
    pub title: String,
    /// One sentence for the event, and one for each loss that it has led to.
    pub cause: String,
    /// Whether the only sign of a split brain is that the logs of one side end.
    pub is_split_unproven: bool,
}

impl DataHazard {
    /// Finds the hazard among the `events` of an incident that began at `start`. A loss whose origin is unknown counts only
    /// if the incident has no diagnosed failure.
    pub(super) fn find(
        model: &ClusterModel<'_>,
        events: &[ExplainedEvent<'_>],
        start: Option<NaiveDateTime>,
        is_diagnosed_failure: bool,
    ) -> Option<Self> {
        let is_formation = |own: &&ExplainedEvent<'_>| own.event.endangers_data() && !is_loss(&own.event);
        let loss = events.iter().find(|own| chain::lost_seqnos(&own.event.change).is_some());
        let cause_of_loss =
            events.iter().filter(is_formation).rfind(|own| loss.is_some_and(|loss| leads_to(own, loss)));
        let root = cause_of_loss.or(events.iter().find(is_formation)).or(loss.filter(|_| !is_diagnosed_failure))?;

        let written = chain::write_without_reason(model, &root.event);
        let (title, request) = match &root.event.change {
            Change::Formed(component) => (
                sanitize(&sentences::title_of_formation(&root.event, component)),
                sentences::request_newer_logs(component),
            ),
            _ => (written.description.clone(), None),
        };

        let mut sentences = vec![written.sentence(start.map(Into::into))];
        for effect in events.iter().filter(|other| leads_to(root, other)) {
            sentences.push(chain::write_without_reason(model, &effect.event).sentence(start.map(Into::into)));
        }
        let is_split_unproven = request.is_some();
        sentences.extend(request);

        let diagnosis = root.fault.map(|index| index + 1);
        Some(Self {
            kind: written.kind,
            line: root.event.line,
            diagnosis,
            title,
            cause: sentences.join(" "),
            is_split_unproven,
        })
    }

    /// Returns whether `event` is this hazard.
    pub(super) fn is(&self, event: &ChainEvent<'_>) -> bool {
        event.line == self.line && sentences::kind_of(&event.change) == self.kind
    }
}

fn is_loss(event: &ChainEvent<'_>) -> bool {
    matches!(event.change, Change::Discarded(_))
}

/// Returns whether `formation` is the start of the primary component that has brought `effect` about.
fn leads_to(formation: &ExplainedEvent<'_>, effect: &ExplainedEvent<'_>) -> bool {
    matches!(formation.event.change, Change::Formed(_))
        && matches!(effect.event.mechanism, Some(Mechanism::Formation(line)) if line == formation.event.line)
}

/// The root cause of an incident.
pub(super) enum Root<'a> {
    /// The event, and the rank of the diagnosis that describes it.
    Hazard(&'a DataHazard, Option<usize>),
    /// Nothing but these clean shutdowns has stopped the cluster. A start that failed later did not cause that.
    Shutdown(&'a [KeyEvent]),
    Fault(&'a Diagnosis),
}

impl<'a> Root<'a> {
    /// Chooses the root of an `incident` whose chain has these `events`. So far, it has the root that the ranking gives it.
    pub(super) fn choose(
        incident: &Incident,
        events: &'a [KeyEvent],
        hazard: Option<&'a DataHazard>,
        sources: &Sources<'a>,
    ) -> Option<Self> {
        let ranked = incident.root.and_then(|rank| sources.diagnoses.get(rank - 1));
        let in_force = ranked.filter(|fault| incident.is_open && fault.effect.is_some());
        let is_about_hazard = |fault: &Diagnosis| {
            let is_about_members = fault.tags.iter().any(|tag| matches!(tag, Tag::SplitBrain | Tag::Bootstrap));
            is_about_members && fault.effect == Some(Effect::DataAtRisk)
        };
        match (hazard, in_force) {
            (Some(hazard), None) => return Some(Self::Hazard(hazard, hazard.diagnosis)),
            (Some(hazard), Some(fault)) if hazard.diagnosis == Some(fault.rank) => {
                return Some(Self::Hazard(hazard, hazard.diagnosis));
            }
            (Some(hazard), Some(fault)) if hazard.diagnosis.is_none() && is_about_hazard(fault) => {
                return Some(Self::Hazard(hazard, Some(fault.rank)));
            }
            _ => {}
        }

        // The ranking has already put the cause of an open incident's worst effect first.
        let outage_cause = cause_of_cluster_outage(incident, events).filter(|_| !incident.is_open);
        if let Some(last) = outage_cause
            && incident.kind == IncidentKind::Failure
            && events[..=last].iter().all(|event| event.kind == EventKind::Stop)
        {
            return Some(Self::Shutdown(&events[..=last]));
        }

        let still_out = incident.outages.iter().filter(|outage| incident.is_open && outage.to.is_none());
        let absences = still_out.filter_map(|outage| sources.explanation.absence_of(&outage.node));
        // The last event before the outage is only the effect of a fault that its node already had.
        let is_effect_of_ranked = |rank: &usize| {
            let last = &sources.diagnoses[rank - 1];
            ranked.is_some_and(|first| {
                first.began.is_some() && first.began <= last.began && first.nodes().any(|node| last.node.contains(node))
            })
        };
        let of_outage =
            outage_cause.and_then(|index| events[index].diagnosis).filter(|rank| !is_effect_of_ranked(rank));
        let rank = of_outage.or(incident.root).or_else(|| absences.flat_map(Absence::faults).min())?;
        sources.diagnoses.get(rank - 1).map(Self::Fault)
    }

    /// Returns the rank of the diagnosis, the title and the sentences of the root of an incident that began at `start`.
    pub(super) fn write(&self, incident: &Incident) -> (Option<usize>, String, Option<String>) {
        match self {
            Self::Hazard(hazard, diagnosis) => (*diagnosis, hazard.title.clone(), Some(hazard.cause.clone())),
            Self::Shutdown(stops) => {
                let sentences = Vec::from_iter(stops.iter().map(|stop| stop.sentence(incident.from)));
                (None, "All nodes were shut down".to_owned(), Some(sentences.join(" ")))
            }
            Self::Fault(fault) => (Some(fault.rank), fault.title.clone(), Some(fault.cause.clone())),
        }
    }
}

/// Returns the index of the first important event that precedes the root event and is no part of the same fault.
pub(super) fn find_trigger(events: &[KeyEvent], root_index: usize) -> Option<usize> {
    let root = events.get(root_index)?;
    let earlier = events.get(..root_index)?;

    earlier.iter().position(|event| {
        let is_same_fault = event.diagnosis.is_some() && event.diagnosis == root.diagnosis;
        // The shutdown with which a failed restart begins is a part of that fault.
        let is_restart =
            event.kind == EventKind::Stop && event.nodes == root.nodes && !root.endangers_data && earlier.len() == 1;
        event.importance() > 1 && !is_same_fault && !is_restart
    })
}

/// Returns the index of that one of `events` with which the whole cluster first went down in `incident`.
fn cause_of_cluster_outage(incident: &Incident, events: &[KeyEvent]) -> Option<usize> {
    use EventKind::{Abort, Crash, Kill, Leave, Partition, Stop, Unreachable, Vote};
    let start = incident.cluster_outages.first()?.from.instant();
    let is_departure = |event: &KeyEvent| {
        matches!(event.kind, Stop | Kill | Crash | Abort | Unreachable | Partition | Leave | Vote)
            && event.at.is_some_and(|at| at.instant() <= start)
    };
    let last = events.iter().rposition(is_departure)?;
    Some(events[last].caused_by.unwrap_or(last))
}
