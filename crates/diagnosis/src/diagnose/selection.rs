//! Restricts an analysis to the rules, the time range, the incident and the severities that the user has asked for.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_model::thresholds::INCIDENT_GAP;
use galera_rca_rules::schema::Severity;

use super::effect::ClusterEffects;
use super::incidents::{self, ListedIncident};
use super::since;
use crate::group::faults::Fault;
use crate::inputs::AnalysisOptions;
use crate::situation::Situation;
use crate::write::node_state::node_states_at;

/// The part of an analysis that the user has asked for.
pub(super) struct Selection<'a> {
    pub situation: Situation,
    pub faults: Vec<Fault<'a>>,
    pub incidents: Vec<ListedIncident<'a>>,
    /// The number of the only incident that is left.
    pub selected_incident: Option<usize>,
    /// The number of faults that `--ignore` has removed.
    pub ignored: usize,
}

impl<'a> Selection<'a> {
    /// Applies the options that affect the verdict: `--ignore`, `--since`, `--incident` and `--without`.
    pub(super) fn new(
        mut situation: Situation,
        mut faults: Vec<Fault<'a>>,
        effects: &ClusterEffects<'a>,
        options: &AnalysisOptions,
    ) -> Self {
        let ignored = faults.extract_if(.., |fault| options.ignores(fault.root.rule)).count();
        // A forecast has only its worst reason, so the outcome without that reason is unknown.
        if situation.startup.iter().flat_map(|forecast| &forecast.rule).any(|rule| options.ignores(rule)) {
            situation.startup.clear();
        }

        let mut incidents = incidents::list(effects, &faults);
        since::hide_faults(&mut situation, &mut incidents, &mut faults, effects);

        let mut selection = Self { situation, faults, incidents, selected_incident: None, ignored };
        if let Some(index) = selection.incidents.iter().position(|listed| Some(listed.number) == options.incident) {
            selection.keep_incident(index, effects);
        }
        for status in &mut selection.situation.now {
            status.excluded = effects.without.contains(&status.node);
        }
        selection
    }

    /// Returns whether the user has asked for an incident that is over.
    pub(super) fn is_past(&self) -> bool {
        self.selected_incident.is_some() && self.incidents.iter().all(|incident| !incident.is_open)
    }

    /// Removes what lies outside the incident at `index`. If it is over, the nodes get the states that they had at its end.
    fn keep_incident(&mut self, index: usize, effects: &ClusterEffects<'_>) {
        let id = self.incidents[index].id;
        self.faults.retain(|fault| incidents::incident_of(fault, &self.incidents) == Some(id));
        let incident = self.incidents.swap_remove(index);

        self.situation.range_end = None;
        if let Some(end) = incident.to.filter(|_| !incident.is_open) {
            self.situation.now = node_states_at(effects.model, end);
        }
        let is_within = |time: ReportTimestamp| {
            incident.from <= Some(time.instant()) && (incident.is_open || Some(time.instant()) <= incident.to)
        };
        self.situation.unexplained.retain(|message| message.time.is_some_and(is_within));

        self.selected_incident = Some(incident.number);
        self.incidents = vec![incident];
    }

    /// Removes and returns the faults below `severity`.
    pub(super) fn remove_below(&mut self, severity: Option<Severity>) -> Vec<Fault<'a>> {
        self.faults.extract_if(.., |fault| Some(fault.root.severity) < severity).collect()
    }

    /// Removes the incidents that were over by the cluster time `since` and well before the end of the logs, and their faults.
    pub(super) fn keep_recent(&mut self, since: NaiveDateTime, effects: &ClusterEffects<'_>) {
        let since = effects.model.end_time().map_or(since, |end| since.min(end - INCIDENT_GAP));
        let is_recent = |fault: &&Fault<'_>| fault.root.observed.latest.is_none_or(|(_, last)| last >= since);
        let recurring =
            BTreeSet::from_iter(self.faults.iter().filter(is_recent).filter_map(|fault| fault.root.scope.incident));

        // An open incident would take the events of the later ones if those were left out.
        let is_needed = |incident: &ListedIncident<'_>| {
            incident.is_open || incident.to >= Some(since) || recurring.contains(&incident.id)
        };
        self.incidents.drain(..self.incidents.iter().position(is_needed).unwrap_or(self.incidents.len()));

        let kept = BTreeSet::from_iter(self.incidents.iter().map(|incident| incident.id));
        self.faults
            .retain(|fault| fault.root.scope.incident.is_none_or(|id| kept.contains(&id)) || fault.effect.is_some());
    }
}
