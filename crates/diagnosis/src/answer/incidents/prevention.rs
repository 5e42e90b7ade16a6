//! Chooses the lasting measures against an incident: those against its root cause, its trigger and its worst effect.

use galera_rca_document::Diagnosis;
use galera_rca_document::incident::{EventKind, Incident, IncidentKind};
use galera_rca_rules::schema::RemedyKind;
use galera_rca_rules::tables::{PreventedEffect, prevention};

/// Limits the measures to what a team would act on.
const MAX_MEASURES: usize = 4;

/// Returns the measures for an incident that has its chain and its root cause. `diagnoses` are its own.
/// `has_package_restart` says that an operation on packages has stopped one of its servers.
pub(super) fn measures(incident: &Incident, diagnoses: &[&Diagnosis], has_package_restart: bool) -> Vec<String> {
    let trigger = incident.trigger.and_then(|index| incident.events.get(index)?.diagnosis);
    let effects =
        has_package_restart.then_some(PreventedEffect::PackageRestart).into_iter().chain(effects_of(incident));
    let effects = effects.filter_map(|effect| prevention().against_effect(effect));
    let mut measures = Vec::from_iter(effects.map(str::to_owned));
    // An event that endangered data is the root cause itself, so its measure comes first.
    let mut place = if incident.events.iter().any(|event| event.endangers_data) { measures.len() } else { 0 };
    for rank in [incident.root, trigger].into_iter().flatten() {
        let Some(diagnosis) = diagnoses.iter().find(|diagnosis| diagnosis.rank == rank) else { continue };
        let own = diagnosis.remedy.iter().find(|remedy| remedy.kind == RemedyKind::Prevention);
        let general = prevention().against_cause(&diagnosis.rule, &diagnosis.category);
        for measure in general.into_iter().chain(own.map(|remedy| remedy.step.as_str())) {
            if !measures.iter().any(|known| known == measure) {
                measures.insert(place, measure.to_owned());
                place += 1;
            }
        }
    }
    measures.truncate(MAX_MEASURES);
    measures
}

/// Returns the effects of an incident that have a measure of their own, worst first.
fn effects_of(incident: &Incident) -> Vec<PreventedEffect> {
    let mut effects = Vec::new();
    let is_harmful_start = |kind| incident.events.iter().any(|event| event.endangers_data && event.kind == kind);
    if is_harmful_start(EventKind::ForcedPrimary) {
        effects.push(PreventedEffect::ForcedPrimary);
    }
    if is_harmful_start(EventKind::Bootstrap) {
        effects.push(PreventedEffect::WrongBootstrap);
    }
    if incident.events.iter().any(|event| event.kind == EventKind::DataLoss) {
        effects.push(PreventedEffect::DataLoss);
    }
    if !incident.cluster_outages.is_empty() && incident.kind != IncidentKind::Planned {
        effects.push(PreventedEffect::ClusterDown);
    }
    effects
}
