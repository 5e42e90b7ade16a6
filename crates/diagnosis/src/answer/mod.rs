//! The second half of stage 8: the one answer that the planner and every format read.
//!
//! 1. [`explanation`] says why each member has left and what keeps it out, and finds the fault behind each event.
//! 2. Each fault is written as a diagnosis, and [`incidents`] gives each incident its chain and its root.
//! 3. [`data`] says whether transactions were lost, and [`service`] whether clients can write.
//! 4. [`headline`] chooses the first line, and [`leads`] adds observations if a failure has no proven cause.
//! 5. [`planning`] hands the [`repairs`] to the planner, and [`causes`] lists the faults with those that hinder its plan.
//! 6. [`document`] writes the result.
//!
//! Each step returns a value, and changes no result of an earlier one. Nothing here does IO or can fail.

pub(crate) mod causes;
pub(crate) mod data;
pub(crate) mod diagnosis;
pub(crate) mod document;
mod explanation;
pub(crate) mod headline;
pub(crate) mod incidents;
pub(crate) mod leads;
mod missing_logs;
pub(crate) mod planning;
pub(crate) mod repairs;
mod service;

use std::collections::BTreeMap;

use galera_rca_document::assessment::Assessment;
use galera_rca_document::explanation::Explanation;
use galera_rca_document::headline::Headline;
use galera_rca_document::incident::Incident;
use galera_rca_document::{Diagnosis, MissingEvidence};
use galera_rca_readiness::Obstacle;
use galera_rca_rules::table::RuleTable;
use incidents::IncidentHistory;
use leads::Leads;
use service::Service;

use crate::answer::diagnosis::{DiagnosisWriter, FaultDetails};
use crate::diagnose::SettledFaults;
use crate::diagnose::effect::ClusterEffects;
use crate::diagnose::verdict::Judgment;
use crate::group::faults::Fault;
use crate::inputs::{AnalysisInputs, Detail};
use crate::situation::Situation;

/// What only an analysis of logs has.
#[derive(Clone, Copy)]
pub(crate) struct LogAnalysis<'a> {
    pub table: &'a RuleTable,
    pub inputs: &'a AnalysisInputs<'a>,
}

/// What is broken, why, and what that means for the clients and the data.
pub(crate) struct Answer<'a> {
    pub facts: Facts<'a>,
    /// The subject of the first line. The number of faults and a missing cause are added when it is written.
    pub headline: Headline,
    pub service: Service,
    pub leads: Leads,
    /// The logs that could change the answer.
    pub missing_logs: Vec<MissingEvidence>,
}

/// The faults and incidents, from which the rest of the answer follows.
pub(crate) struct Facts<'a> {
    pub situation: Situation,
    pub judgment: Judgment,
    /// All faults in rank order. The following two have an entry for each.
    pub faults: Vec<Fault<'a>>,
    pub diagnoses: Vec<Diagnosis>,
    pub details: Vec<FaultDetails>,
    /// The number of faults that reports list. `--min-severity` hides the others.
    pub listed: usize,
    pub hidden: usize,
    pub ignored: usize,
    pub obstacles: Vec<Obstacle>,
    pub explanation: Explanation,
    pub history: IncidentHistory,
    pub selected_incident: Option<usize>,
}

impl<'a> Answer<'a> {
    /// Answers the `settled` faults.
    pub(crate) fn new(settled: SettledFaults<'a>, effects: &ClusterEffects<'a>, logs: Option<LogAnalysis<'a>>) -> Self {
        let SettledFaults { mut situation, faults, rank_reasons, incidents: listed, judgment, .. } = settled;
        let (model, table, listed_count) = (effects.model, logs.map(|logs| logs.table), rank_reasons.len());
        let (explanation, chains) = explanation::explain(&situation, &faults[..listed_count], &listed, effects);
        let outlines = incidents::outline(listed, chains, &faults[..listed_count], model);

        let configurations = logs.map_or(&[][..], |logs| logs.inputs.configurations);
        let writer = DiagnosisWriter::new(&situation, effects, table, configurations);
        let hazards = outlines.iter().flat_map(|outline| &outline.hazard);
        let hazards = BTreeMap::from_iter(hazards.filter_map(|hazard| Some((hazard.diagnosis?, hazard))));
        let (mut rank_reasons, mut written) = (rank_reasons.into_iter(), (Vec::new(), Vec::new()));
        for (fault, rank) in faults.iter().zip(1..) {
            written.extend([writer.write(fault, rank, rank_reasons.next(), hazards.get(&rank).copied())]);
        }
        let (diagnoses, details): (Vec<Diagnosis>, Vec<FaultDetails>) = written;

        let sources = incidents::Sources {
            effects,
            table,
            diagnoses: &diagnoses[..listed_count],
            details: &details[..listed_count],
            explanation: &explanation,
            changes: &situation.changes,
            verdict: judgment.verdict,
            is_selected: settled.selected_incident.is_some(),
        };
        let history = IncidentHistory::new(outlines, &sources);
        if let Some(selected) = history.incidents.first().filter(|_| settled.selected_incident.is_some()) {
            situation.cluster_outage = selected.cluster_outages.last().copied();
        }

        let mut facts = Facts {
            situation,
            judgment,
            faults,
            diagnoses,
            details,
            listed: listed_count,
            hidden: settled.hidden,
            ignored: settled.ignored,
            obstacles: settled.obstacles,
            explanation,
            history,
            selected_incident: settled.selected_incident,
        };
        let limit = service::Limit::new(&facts.assessment());
        limit.apply(&mut facts.situation.now);

        let state = facts.assessment();
        let headline = headline::choose(&state, settled.is_cluster_failure);
        let leads = match logs.filter(|_| effects.detail != Detail::Brief) {
            Some(logs) => Leads::find(&facts, &headline, model, logs.inputs.nodes, settled.unusual.as_ref()),
            None => Leads::default(),
        };
        let (service, missing_logs) = (Service::new(model, &state, &limit), missing_logs::missing_logs(model, &facts));
        Self { facts, headline, service, leads, missing_logs }
    }

    /// Returns the diagnosis whose title is the headline.
    pub(crate) fn first(&self) -> Option<&Diagnosis> {
        self.facts.diagnosis_of(&self.headline)
    }

    /// Returns the incident that the headline is about.
    pub(crate) fn incident(&self) -> Option<&Incident> {
        self.facts.assessment().leading_incident(self.first())
    }
}

impl<'a> Facts<'a> {
    /// Returns the view through which reports ask the same questions.
    pub(crate) fn assessment(&self) -> Assessment<'_> {
        let situation = &self.situation;
        Assessment {
            verdict: self.judgment.verdict,
            recovered: self.judgment.recovered,
            inputs: &situation.inputs,
            coverage: situation.coverage,
            cluster: &situation.cluster,
            now: &situation.now,
            range_end: situation.range_end.as_ref(),
            cluster_outage: situation.cluster_outage,
            changes: &situation.changes,
            unexplained: &situation.unexplained,
            benign: &situation.benign,
            startup: &situation.startup,
            comparison: situation.comparison.as_ref(),
            diagnoses: &self.diagnoses[..self.listed],
            ignored: self.ignored,
            explanation: &self.explanation,
            incidents: &self.history.incidents,
            selected_incident: self.selected_incident,
            data: self.history.data.as_ref(),
            history: &self.history.cluster,
        }
    }

    /// Returns the diagnosis whose title is `headline`.
    pub(crate) fn diagnosis_of(&self, headline: &Headline) -> Option<&Diagnosis> {
        self.assessment().diagnosis_with_rank(headline.diagnosis?)
    }

    /// Returns the fault that one of the diagnoses describes.
    pub(crate) fn fault_of(&self, diagnosis: &Diagnosis) -> &Fault<'a> {
        &self.faults[diagnosis.rank - 1]
    }

    /// Returns the details of one of the diagnoses.
    pub(crate) fn details_of(&self, diagnosis: &Diagnosis) -> &FaultDetails {
        &self.details[diagnosis.rank - 1]
    }
}
