//! Writes the listed incidents with their chains, the history of the cluster and its data, and the totals.

use std::collections::BTreeMap;

use galera_rca_document::change::HostChange;
use galera_rca_document::data::{DataAnswer, DataReport, DataStatement};
use galera_rca_document::explanation::Explanation;
use galera_rca_document::history::ClusterHistory;
use galera_rca_document::incident::{Incident, IncidentKind, IncidentTotals};
use galera_rca_document::{Diagnosis, Verdict};
use galera_rca_model::cluster::ClusterModel;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::table::RuleTable;

use super::root::DataHazard;
use super::totals::totals;
use super::{ListedIncident, blocked_commits, chain, cluster_outages, incident_of, keep_downtime};
use crate::answer::data;
use crate::answer::diagnosis::FaultDetails;
use crate::answer::explanation::{ExplainedEvent, IncidentEvents};
use crate::diagnose::effect::ClusterEffects;
use crate::group::faults::Fault;
use crate::inputs::{Detail, ReadSummary};
use crate::write::history::build_history;
use crate::write::history::view::quorum_losses;
use galera_rca_document::timestamp::ReportTimestamp;

/// What is decided about an incident before its faults are written.
pub(crate) struct IncidentOutline<'a> {
    listed: ListedIncident<'a>,
    /// The ranks of its faults.
    ranks: Vec<usize>,
    /// Its events in chronological order. A brief analysis has none.
    events: Vec<ExplainedEvent<'a>>,
    pub hazard: Option<DataHazard>,
}

/// Gives each of the `listed` incidents its `events`, its share of the ranked `faults`, and its threat to the data.
pub(crate) fn outline<'a>(
    listed: Vec<ListedIncident<'a>>,
    events: IncidentEvents<'a>,
    faults: &[Fault<'_>],
    model: &ClusterModel<'_>,
) -> Vec<IncidentOutline<'a>> {
    let mut ranks_by_incident: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (fault, rank) in faults.iter().zip(1..).filter(|(fault, _)| fault.root.severity >= Severity::Warning) {
        ranks_by_incident.entry(incident_of(fault, &listed)).or_default().push(rank);
    }

    let (mut events, mut outlines) = (events.into_iter(), Vec::new());
    for listed in listed {
        let ranks = ranks_by_incident.remove(&Some(listed.id)).unwrap_or_default();
        let events = events.next().unwrap_or_default();
        let is_diagnosed_failure = !ranks.is_empty() && listed.kind() == IncidentKind::Failure;
        let hazard = DataHazard::find(model, &events, listed.from, is_diagnosed_failure);
        outlines.push(IncidentOutline { listed, ranks, events, hazard });
    }
    outlines
}

/// What the incidents are written from.
pub(crate) struct Sources<'a> {
    pub effects: &'a ClusterEffects<'a>,
    /// The log rules. Without them, an incident has no chain.
    pub table: Option<&'a RuleTable>,
    /// The listed diagnoses, and the details of each.
    pub diagnoses: &'a [Diagnosis],
    pub details: &'a [FaultDetails],
    pub explanation: &'a Explanation,
    pub changes: &'a [HostChange],
    pub verdict: Verdict,
    /// Whether the user has asked for one incident, which is then the only one.
    pub is_selected: bool,
}

/// What has happened to the cluster. The fields are described at those of [`galera_rca_document::Document`].
#[derive(Default)]
pub(crate) struct IncidentHistory {
    pub incidents: Vec<Incident>,
    pub data: Option<DataReport>,
    pub cluster: ClusterHistory,
    pub totals: Option<IncidentTotals>,
    pub other_totals: Vec<IncidentTotals>,
}

impl IncidentHistory {
    /// Writes as much as the detail of the analysis asks for.
    pub(crate) fn new(outlines: Vec<IncidentOutline<'_>>, sources: &Sources<'_>) -> Self {
        let ClusterEffects { model, read, detail, .. } = *sources.effects;
        let mut outages_by_cluster = BTreeMap::new();
        let mut incidents = Vec::new();
        for IncidentOutline { listed, ranks, .. } in &outlines {
            let diagnoses = Vec::from_iter(ranks.iter().map(|rank| &sources.diagnoses[rank - 1]));
            let outages = outages_by_cluster.entry(listed.cluster);
            incidents.push(listed.write(
                model,
                &diagnoses,
                outages.or_insert_with(|| cluster_outages(model, listed.cluster)),
            ));
        }

        let mut history = Self { incidents, ..Self::default() };
        let Some(table) = sources.table.filter(|_| detail != Detail::Brief) else { return history };
        if detail == Detail::Full || !outlines.is_empty() {
            history.data = data::report(model, &mut history.incidents, sources.details);
        }
        for (incident, IncidentOutline { events, hazard, .. }) in history.incidents.iter_mut().zip(outlines) {
            incident.blocked_commits = blocked_commits(table, model, incident, sources.diagnoses);
            chain::add_chain(incident, events, hazard.as_ref(), sources);
        }

        if detail == Detail::Full {
            history.add_whole_period(table, sources);
        } else if sources.verdict == Verdict::Failure {
            // CAUSE is written from them.
            history.cluster.quorum_losses = quorum_losses(model);
        }
        hide_history(&mut history, sources.verdict, read);
        history
    }

    /// Adds the history of the cluster, with the totals or restricted to the selected incident.
    fn add_whole_period(&mut self, table: &RuleTable, sources: &Sources<'_>) {
        let ClusterEffects { model, read, .. } = *sources.effects;
        self.cluster = build_history(model);
        keep_downtime(model, &mut self.incidents);

        match self.incidents.first().filter(|_| sources.is_selected) {
            Some(selected) if selected.is_open => self.cluster.restrict(selected.from, None),
            Some(selected) => {
                self.cluster.restrict(selected.from, selected.to);
                self.data = selected.data.clone().map(DataReport::from);
            }
            None => (self.totals, self.other_totals) = totals(table, model, &self.incidents, sources.diagnoses, read),
        }
    }
}

/// Removes the history that precedes both the time range and the listed incidents. The losses of data in that period are
/// removed too, unless a failure is open.
fn hide_history(history: &mut IncidentHistory, verdict: Verdict, read: ReadSummary) {
    let Some(since) = read.since.map(ReportTimestamp::from) else { return };
    let start = history.incidents.iter().filter_map(|incident| incident.from).fold(since, Ord::min);
    history.cluster.restrict(Some(start), None);

    let Some(report) = history.data.as_mut().filter(|_| verdict != Verdict::Failure) else { return };
    let is_earlier_loss = |statement: &DataStatement| {
        matches!(statement.answer, DataAnswer::Lost | DataAnswer::MayBeLost)
            && statement.evidence.last().and_then(|line| line.at).is_some_and(|at| at < start)
    };
    report.statements.retain(|statement| !is_earlier_loss(statement));
    match report.statements.iter().map(|statement| statement.answer).min() {
        Some(answer) => report.answer = answer,
        None => history.data = None,
    }
}
