//! What the evidence shows about a cluster and its faults, and the questions that both the answer and the reports ask of it.

use galera_rca_log::parse::line_prefix::Level;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::tables::StartupOutcome;
use galera_rca_rules::tag::Tag;

use crate::change::HostChange;
use crate::comparison::ComparisonScope;
use crate::data::DataReport;
use crate::explanation::Explanation;
use crate::history::ClusterHistory;
use crate::incident::{Incident, IncidentKind, KeyEvent};
use crate::node_status::{Liveness, NodeStatus};
use crate::startup::StartupForecast;
use crate::timestamp::ReportTimestamp;
use crate::{
    BenignCount, ClusterInfo, ClusterOutage, Diagnosis, Document, InputCoverage, InputSummary, RangeEnd, Source,
    UnexplainedSummary, Verdict,
};

/// The most lines that count as an excerpt which somebody has picked out to ask about.
const MAX_EXCERPT_LINES: u64 = 100;

/// With this many failures, all of which are over, the list of incidents says more than the latest diagnosis.
const MIN_FAILURES_FOR_LIST: usize = 3;

/// The parts of a result from which its headline, its causes and its plan are derived. Each field is described at the
/// field of [`Document`] with the same name.
#[derive(Clone, Copy)]
pub struct Assessment<'a> {
    pub verdict: Verdict,
    pub recovered: bool,
    pub inputs: &'a [InputSummary],
    pub coverage: InputCoverage,
    pub cluster: &'a ClusterInfo,
    pub now: &'a [NodeStatus],
    pub range_end: Option<&'a RangeEnd>,
    pub cluster_outage: Option<ClusterOutage>,
    pub changes: &'a [HostChange],
    pub unexplained: &'a [UnexplainedSummary],
    pub benign: &'a [BenignCount],
    pub startup: &'a [StartupForecast],
    pub comparison: Option<&'a ComparisonScope>,
    pub diagnoses: &'a [Diagnosis],
    pub ignored: usize,
    pub explanation: &'a Explanation,
    pub incidents: &'a [Incident],
    pub selected_incident: Option<usize>,
    pub data: Option<&'a DataReport>,
    pub history: &'a ClusterHistory,
}

impl<'a> Assessment<'a> {
    /// Returns the latest timestamp in any input, or `None` if no input has timestamps.
    pub fn end_time(&self) -> Option<ReportTimestamp> {
        InputSummary::latest_time(self.inputs)
    }

    /// Returns false if any input, or part of one, could not be read.
    pub fn is_fully_read(&self) -> bool {
        self.inputs.iter().all(|input| input.problems.is_empty())
    }

    /// Returns whether the input has neither the status nor the unit of any server.
    pub fn has_only_logs(&self) -> bool {
        self.now.iter().all(|node| node.unit.is_none() && node.alive != Some(Liveness::Status))
    }

    /// Returns true if the logs contain errors that no rule recognizes.
    pub fn has_unknown_errors(&self) -> bool {
        self.unexplained.iter().any(|message| message.level == Level::Error)
    }

    /// Returns whether the input is a few lines with harmless messages, which show no fault and no state of any node.
    pub fn is_harmless_excerpt(&self) -> bool {
        let lines: u64 = self.inputs.iter().map(|input| input.lines).sum();
        let has_no_state = |node: &NodeStatus| node.state == OperationalState::Unknown && node.last_state.is_none();
        let is_short = lines <= MAX_EXCERPT_LINES && self.is_fully_read();
        is_short && self.verdict == Verdict::Unknown && !self.benign.is_empty() && self.now.iter().all(has_no_state)
    }

    /// Returns whether the subject is an incident that is over, so that the node states are not the present ones. No plan
    /// may be based on them.
    pub fn describes_past(&self) -> bool {
        self.selected_incident().is_some_and(|incident| !incident.is_open)
    }

    /// Returns whether the node states are those at the end of the evidence, and not those of a past incident or time range.
    pub fn describes_present(&self) -> bool {
        !self.describes_past() && self.range_end.is_none()
    }

    /// Returns whether the subject is a failure that lasts to the end of the evidence.
    pub fn is_open_failure(&self) -> bool {
        self.verdict == Verdict::Failure && self.describes_present() && !self.now.is_empty()
    }

    /// Returns whether the reader of a headline whose diagnosis is `first` is about to change the cluster, and so must know
    /// about its service and its data.
    pub fn needs_repair(&self, first: Option<&Diagnosis>) -> bool {
        let is_unfinished = first.is_some_and(|first| first.tags.contains(&Tag::UnfinishedChange));
        self.is_open_failure() || self.has_unlogged_deaths() || is_unfinished
    }

    /// Returns the members that do not serve clients at the end of the evidence. A report on a past time has none.
    pub fn members_out_of_service(&self) -> Vec<&'a NodeStatus> {
        let is_present = self.describes_present();
        self.now.iter().filter(|node| is_present && self.cluster.is_member_out_of_service(node)).collect()
    }

    /// Returns the members without a log that have left in order, and have not returned.
    pub fn departed_members(&self) -> Vec<&'a NodeStatus> {
        let has_left =
            |node: &&NodeStatus| !node.own_log && !node.excluded && node.state == OperationalState::Disconnected;
        self.now.iter().filter(has_left).collect()
    }

    /// Returns the nodes that served clients at the end of their logs, although nothing proves that they still run.
    pub fn nodes_with_unproven_liveness(&self) -> Vec<&'a NodeStatus> {
        self.now.iter().filter(|node| node.available_state_at_log_end().is_some()).collect()
    }

    /// Returns whether a node has probably died, because its log ends without the loss of another member.
    pub fn has_unlogged_deaths(&self) -> bool {
        self.now.iter().any(|node| node.missed_loss().is_some())
    }

    /// Returns whether an outage of the whole cluster lasts until the end of the evidence.
    pub fn is_cluster_down(&self) -> bool {
        self.cluster_outage.is_some_and(|outage| outage.to.is_none())
    }

    /// Returns whether there are several nodes and all of them were shut down cleanly at the end of the evidence.
    pub fn is_cluster_stopped(&self) -> bool {
        self.now.len() > 1 && self.now.iter().all(|node| node.state == OperationalState::Stopped)
    }

    /// Works like [`Self::is_cluster_stopped`], but also accepts members without a log that have left in order.
    pub fn has_every_node_left(&self) -> bool {
        let stopped = self.now.iter().filter(|node| node.state == OperationalState::Stopped).count();
        self.now.len() > 1 && stopped > 0 && stopped + self.departed_members().len() == self.now.len()
    }

    /// Returns the forecasts that a report starts with, worst first. Returns none if they are all good although the
    /// verdict is not, because they would hide the real problem.
    pub fn startup_headlines(&self) -> &'a [StartupForecast] {
        let is_all_good = self.startup.iter().all(|forecast| forecast.outcome == StartupOutcome::Joins);
        if is_all_good && matches!(self.verdict, Verdict::Failure | Verdict::Unknown) { &[] } else { self.startup }
    }

    /// Returns the diagnosis with this rank.
    pub fn diagnosis_with_rank(&self, rank: usize) -> Option<&'a Diagnosis> {
        self.diagnoses.get(rank.checked_sub(1)?)
    }

    /// Returns whether all nodes are Synced, and the diagnosis of the headline, `first`, is only a warning about their
    /// configuration.
    pub fn is_only_advice(&self, first: Option<&Diagnosis>) -> bool {
        first.is_some_and(|first| first.source == Source::Check && first.severity < Severity::Error)
            && self.now.len() > 1
            && self.now.iter().all(|node| node.displayed_state() == OperationalState::Synced)
    }

    /// Returns the number of incidents of one kind.
    pub fn count_incidents(&self, kind: IncidentKind) -> usize {
        self.incidents.iter().filter(|incident| incident.kind == kind).count()
    }

    /// Returns the incident that a diagnosis belongs to.
    pub fn incident_of(&self, diagnosis: &Diagnosis) -> Option<&'a Incident> {
        self.incidents.iter().find(|incident| incident.diagnoses.contains(&diagnosis.rank))
    }

    /// Returns the incident that `--incident` has restricted the result to.
    pub fn selected_incident(&self) -> Option<&'a Incident> {
        self.incidents.iter().find(|incident| Some(incident.number) == self.selected_incident)
    }

    /// Returns the incident of a headline whose diagnosis is `first`. A fault in the files has no time, and belongs to the
    /// open incident.
    pub fn leading_incident(&self, first: Option<&Diagnosis>) -> Option<&'a Incident> {
        let own = first.and_then(|diagnosis| self.incident_of(diagnosis));
        let open = || self.incidents.iter().rfind(|incident| incident.is_open && self.is_open_failure());
        own.or(self.selected_incident()).or_else(open)
    }

    /// Returns whether reports lead with the list of incidents, because there are several failures and none is open. A
    /// member that is out of service comes first, unless the whole cluster was shut down.
    pub fn leads_with_incidents(&self) -> bool {
        let is_open_failure = |incident: &Incident| incident.is_open && incident.kind == IncidentKind::Failure;
        let has_many_past_failures = self.count_incidents(IncidentKind::Failure) >= MIN_FAILURES_FOR_LIST
            && !self.incidents.iter().any(is_open_failure)
            && self.diagnoses.first().is_some_and(Diagnosis::is_resolved);
        has_many_past_failures && (self.members_out_of_service().is_empty() || self.has_every_node_left())
    }

    /// Iterates over the events that a diagnosis explains, oldest first.
    pub fn events_of(&self, diagnosis: &Diagnosis) -> impl Iterator<Item = &'a KeyEvent> + use<'a> {
        let (events, rank) = (self.incident_of(diagnosis).into_iter().flat_map(|found| &found.events), diagnosis.rank);
        events.filter(move |event| event.diagnosis == Some(rank))
    }

    /// Returns the first sign of a fault in its incident, in cluster time. Returns `None` if no log shows one.
    pub fn start_of(&self, diagnosis: &Diagnosis) -> Option<ReportTimestamp> {
        let Some(effect) = self.events_of(diagnosis).find_map(|event| event.at) else {
            return diagnosis.first_seen.filter(|_| diagnosis.source == Source::Log);
        };
        // The first line of a cause can precede its effect. That of a death is the last sign of life.
        let is_logged_cause = diagnosis.role == Some(Role::Cause) && !diagnosis.tags.contains(&Tag::ServerDeath);
        let logged = diagnosis.began.filter(|first| is_logged_cause && first.instant() < effect.instant());
        logged.or(Some(effect))
    }
}

/// Defines methods of [`Document`] that ask its [`Assessment`].
macro_rules! from_assessment {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {$(
        #[doc = concat!("See [`Assessment::", stringify!($name), "`].")]
        pub fn $name(&self $(, $argument: $type)*) -> $result {
            self.assessment().$name($($argument),*)
        }
    )*};
}

impl Document {
    /// Returns the parts from which the headline, the causes and the plan were derived.
    pub fn assessment(&self) -> Assessment<'_> {
        Assessment {
            verdict: self.verdict,
            recovered: self.recovered,
            inputs: &self.inputs,
            coverage: self.coverage,
            cluster: &self.cluster,
            now: &self.now,
            range_end: self.range_end.as_ref(),
            cluster_outage: self.cluster_outage,
            changes: &self.changes,
            unexplained: &self.unexplained,
            benign: &self.benign,
            startup: &self.startup,
            comparison: self.comparison.as_ref(),
            diagnoses: &self.diagnoses,
            ignored: self.ignored,
            explanation: &self.explanation,
            incidents: &self.incidents,
            selected_incident: self.selected_incident,
            data: self.data.as_ref(),
            history: &self.history,
        }
    }

    from_assessment! {
        end_time() -> Option<ReportTimestamp>;
        is_fully_read() -> bool;
        has_only_logs() -> bool;
        has_unknown_errors() -> bool;
        is_harmless_excerpt() -> bool;
        describes_past() -> bool;
        describes_present() -> bool;
        is_open_failure() -> bool;
        members_out_of_service() -> Vec<&NodeStatus>;
        departed_members() -> Vec<&NodeStatus>;
        nodes_with_unproven_liveness() -> Vec<&NodeStatus>;
        has_unlogged_deaths() -> bool;
        is_cluster_down() -> bool;
        is_cluster_stopped() -> bool;
        has_every_node_left() -> bool;
        startup_headlines() -> &[StartupForecast];
        diagnosis_with_rank(rank: usize) -> Option<&Diagnosis>;
        count_incidents(kind: IncidentKind) -> usize;
        incident_of(diagnosis: &Diagnosis) -> Option<&Incident>;
        selected_incident() -> Option<&Incident>;
        leads_with_incidents() -> bool;
        events_of(diagnosis: &Diagnosis) -> impl Iterator<Item = &KeyEvent>;
        start_of(diagnosis: &Diagnosis) -> Option<ReportTimestamp>;
    }
}
