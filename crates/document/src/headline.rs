//! Chooses the headline of a document: the label, the sentence and the next check that every report starts with.
//!
//! The choice depends only on the verdict, the first diagnosis, the node states and the startup forecasts. Renderers lay
//! out the result and decide nothing.

use galera_rca_model::cluster::arbitrator;
use galera_rca_model::state::OperationalState;
use galera_rca_rules::schema::{Role, Severity};
use galera_rca_rules::tables::StartupOutcome;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::incident::{Incident, IncidentKind};
use crate::node_status::{NodeStatus, StateRemark, join_as_prose};
use crate::outcome::EmptyReason;
use crate::startup::StartupForecast;
use crate::{CheckResult, Diagnosis, DiagnosisCheck, Document, InputSummary, STATUS_FORMAT, Source, Verdict};

/// The most lines that count as an excerpt which somebody has picked out to ask about.
const MAX_EXCERPT_LINES: u64 = 100;

/// The first line of every report.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Headline {
    pub label: VerdictLabel,
    /// One sentence without a final period.
    pub text: String,
    /// The rank of the diagnosis whose title is `text`. Absent if the headline is not a diagnosis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub diagnosis: Option<usize>,
    /// The node whose state `text` reports, because no diagnosis explains that state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// The read-only command to run first. Absent if there is none, or if the fix comes next.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_check: Option<CheckRef>,
}

/// The verdict as reports show it. It is more specific than `verdict`: a cleanly stopped server is `stopped`, for
/// example, and not `healthy`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, IntoStaticStr, Serialize, Deserialize, JsonSchema)]
#[strum(serialize_all = "UPPERCASE")]
#[serde(rename_all = "kebab-case")]
pub enum VerdictLabel {
    Failure,
    /// All failures are resolved.
    Recovered,
    Warning,
    Healthy,
    /// No failure is active, but a node was shut down cleanly.
    Stopped,
    /// No problem was found, but logs cannot prove that their servers are still running.
    Info,
    #[default]
    Unknown,
    /// `galera-rca verify` has ruled out the diagnoses, and no member is known to be out of service.
    Refuted,
    /// The node will start and join with its option files.
    Ok,
    /// The log or option file is not from a Galera node.
    #[strum(serialize = "NO GALERA")]
    NoGalera,
}

impl VerdictLabel {
    /// Returns the label in capital letters, such as `FAILURE`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// Identifies a check command in the document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum CheckRef {
    /// The entry at this zero-based index in `verify` of the headline's diagnosis.
    Diagnosis { index: usize },
    /// The command `run` of this node in `now`.
    NodeState { node: NodeId },
}

impl Headline {
    /// Chooses the headline of a ranked document whose verdict is set: the worst startup forecast, or else the result of
    /// [`Self::without_forecast`]. A coming fault, such as an expiry, precedes the forecast that all nodes will join.
    pub fn choose(document: &Document) -> Self {
        let is_coming = |first: &Diagnosis| first.severity > Severity::Info && first.tags.contains(&Tag::ComingFault);
        let has_coming_fault = document.leading_diagnosis().is_some_and(is_coming);

        let worst = document.startup_headlines().first();
        match worst.filter(|worst| worst.outcome != StartupOutcome::Joins || !has_coming_fault) {
            Some(worst) => {
                Self { label: worst.label(document.verdict), text: worst.summary.clone(), ..Self::default() }
            }
            None => Self::without_forecast(document),
        }
    }

    /// Chooses the headline that is about the cluster. During a failure, `check` begins with it too.
    ///
    /// One order decides: an open failure, a member that is out of service, and then the first diagnosis, whose rank puts
    /// open warnings before coming faults, and those before faults that are over. Without any of these, it is the selected
    /// incident, the result of a comparison, the state of a node, a server without Galera, or the reason why nothing was
    /// found. Unless there is a failure, it also names a node that takes writes alone after a bootstrap, because no log
    /// shows whether that is intended.
    pub fn without_forecast(document: &Document) -> Self {
        let mut headline = Self::about_main_subject(document);

        let lone = document.now.iter().find(|node| node.remark == Some(StateRemark::AloneAfterBootstrap));
        let is_about_present = document.verdict != Verdict::Failure && document.range_end.is_none();
        if let Some(NodeStatus { node, .. }) = lone.filter(|_| is_about_present) {
            let remark = format!("{node} is the only member of a cluster that it has bootstrapped");
            let has_no_subject = headline.diagnosis.is_none() && headline.node.is_none();
            headline.text = match headline.label {
                VerdictLabel::Healthy | VerdictLabel::Info if has_no_subject && document.ignored == 0 => {
                    format!("{}, but {remark}", describe_absence_of_faults(document))
                }
                _ => format!("{}; {remark}", headline.text),
            };
        }
        headline
    }

    fn about_main_subject(document: &Document) -> Self {
        let plain = |label, text| Self { label, text, ..Self::default() };
        let label = verdict_label(document);
        let first = document.leading_diagnosis();
        if document.verdict == Verdict::Warning
            && let Some(headline) = Self::about_absence(document, first)
        {
            return headline;
        }

        if let Some(incident) = document.selected_incident().filter(|incident| is_caused_by_action(incident)) {
            return plain(VerdictLabel::Recovered, incident.title.clone());
        }
        if let Some(first) = first {
            let title = describe_diagnosis(document, first);
            let text = if document.leads_with_incidents() {
                let count = document.incidents.len() - document.count_incidents(IncidentKind::Planned);
                format!("{count} incidents, and no failure is open. The latest failure: {title}")
            } else if label == VerdictLabel::Failure && document.has_refuted_cause(first) {
                format!("{title}; the cause is gone or unknown")
            } else {
                title
            };
            return Self::about_diagnosis(label, text, first);
        }
        if let Some(incident) = document.selected_incident() {
            return plain(if incident.is_open { label } else { VerdictLabel::Recovered }, incident.title.clone());
        }
        if let Some(comparison) = document.comparison.as_ref().filter(|_| document.ignored == 0) {
            return plain(label, comparison.headline());
        }
        if document.is_harmless_excerpt() {
            let text =
                "The known messages in these lines are harmless, but the lines do not show the state of the node";
            return plain(label, text.to_owned());
        }
        if let Some(node) = node_needing_attention(document).filter(|node| !is_without_galera(document, node)) {
            return Self::about_node(document, if node.is_healthy() { VerdictLabel::Stopped } else { label }, node);
        }
        if let Some(node) = document.now.iter().find(|node| is_without_galera(document, node)) {
            let text = format!(
                "The log of {} is not from a Galera node, so the state of its group was not assessed",
                node.node
            );
            let has_problem = matches!(document.verdict, Verdict::Warning | Verdict::Failure);
            return plain(if has_problem { label } else { VerdictLabel::NoGalera }, text);
        }
        let unproven = document.nodes_with_unproven_liveness();
        let next_check = unproven.first().filter(|_| label == VerdictLabel::Info).and_then(|node| state_check(node));
        Self { next_check, ..plain(label, empty_report_headline(document)) }
    }

    /// Returns the headline for members that are out of service without a failure, if there are such. The `first` diagnosis
    /// stays on the screen if it may matter for their return, or if the whole cluster was shut down after it.
    fn about_absence(document: &Document, first: Option<&Diagnosis>) -> Option<Self> {
        let absent = document.members_out_of_service();
        let is_past = first.is_some_and(Diagnosis::is_resolved);
        let unknown = || document.now.iter().find(|node| is_past && has_unknown_state(document, node));
        let node =
            absent.iter().copied().min_by_key(|node| (!node.own_log, node.state, node.since)).or_else(unknown)?;

        let label = match node.state {
            _ if absent.is_empty() => VerdictLabel::Unknown,
            _ if absent.iter().all(|node| node.has_left_in_order()) => VerdictLabel::Stopped,
            _ => VerdictLabel::Warning,
        };
        let is_in_open_incident = |first: &Diagnosis| document.incident_of(first).is_some_and(|own| own.is_open);
        let is_current = |first: &&Diagnosis| !is_past || is_in_open_incident(first) || document.has_every_node_left();
        let Some(first) = first.filter(is_current) else {
            let mut headline = Self::about_node(document, label, node);
            headline.text += &describe_loss(document, None);
            // Errors that no rule knows, and hidden faults, have headlines of their own.
            return first.and(Some(headline));
        };

        let title = describe_diagnosis(document, first);
        let text = if document.has_every_node_left() {
            format!("All nodes were shut down. Also found: {title}")
        } else if !is_past && node.is_in_transition() && first.node.contains(&node.node) {
            title
        } else {
            format!("{}. Also found: {title}", describe_absence(node, &absent))
        };
        Some(Self::about_diagnosis(label, text, first))
    }

    fn about_diagnosis(label: VerdictLabel, text: String, diagnosis: &Diagnosis) -> Self {
        let next_check = diagnosis.next_check_index().map(|index| CheckRef::Diagnosis { index });
        Self { label, text, diagnosis: Some(diagnosis.rank), node: None, next_check }
    }

    fn about_node(document: &Document, label: VerdictLabel, node: &NodeStatus) -> Self {
        let text = describe_unexplained_state(document, node);
        Self { label, text, diagnosis: None, node: Some(node.node.clone()), next_check: state_check(node) }
    }
}

impl Document {
    /// Returns whether `galera-rca verify` has ruled out the cause of a failure, and the `first` diagnosis names no other.
    pub fn has_refuted_cause(&self, first: &Diagnosis) -> bool {
        let is_ruled_out = |diagnosis: &Diagnosis| {
            diagnosis.effect.is_some()
                && diagnosis.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Refuted)
        };
        is_ruled_out(first) || (first.role == Some(Role::Symptom) && self.diagnoses.iter().any(is_ruled_out))
    }

    /// Returns the first diagnosis that is no mere advice, unless all of them are only notes.
    fn leading_diagnosis(&self) -> Option<&Diagnosis> {
        let has_warning = self.diagnoses.iter().any(|diagnosis| diagnosis.severity > Severity::Info);
        self.diagnoses.iter().find(|first| !first.is_suggestion).filter(|first| has_warning || first.is_refuted())
    }

    /// Returns the members that do not serve clients at the end of the evidence. A report on a past time has none, and a
    /// server that has never had Galera is no member.
    pub fn members_out_of_service(&self) -> Vec<&NodeStatus> {
        if !self.describes_present() {
            return Vec::new();
        }
        self.now.iter().filter(|node| node.is_out_of_service() && !is_without_galera(self, node)).collect()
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

    /// Returns whether the input is a few lines with harmless messages, which show no fault and no state of any node.
    pub fn is_harmless_excerpt(&self) -> bool {
        let lines: u64 = self.inputs.iter().map(|input| input.lines).sum();
        let has_no_state = |node: &NodeStatus| node.state == OperationalState::Unknown && node.last_state.is_none();
        let is_short = lines <= MAX_EXCERPT_LINES && self.is_fully_read();
        is_short && self.verdict == Verdict::Unknown && !self.benign.is_empty() && self.now.iter().all(has_no_state)
    }

    /// Returns whether all nodes are Synced, and the headline is only a warning about their configuration.
    pub fn has_only_advice(&self) -> bool {
        self.headline_diagnosis().is_some_and(|first| first.source == Source::Check && first.severity < Severity::Error)
            && self.now.len() > 1
            && self.now.iter().all(|node| node.displayed_state() == OperationalState::Synced)
    }

    /// Returns the diagnosis whose title is the headline.
    pub fn headline_diagnosis(&self) -> Option<&Diagnosis> {
        self.diagnoses.iter().find(|diagnosis| Some(diagnosis.rank) == self.headline.diagnosis)
    }

    /// Returns the members without a log that have left in order, and have not returned.
    pub fn departed_members(&self) -> Vec<&NodeStatus> {
        let has_left =
            |node: &&NodeStatus| !node.own_log && !node.excluded && node.state == OperationalState::Disconnected;
        self.now.iter().filter(has_left).collect()
    }

    /// Returns the node whose state the headline reports.
    pub fn headline_node(&self) -> Option<&NodeStatus> {
        self.now.iter().find(|status| Some(&status.node) == self.headline.node.as_ref())
    }

    /// Returns the next check of the headline if it confirms the headline's diagnosis.
    pub fn next_check(&self) -> Option<&DiagnosisCheck> {
        let Some(CheckRef::Diagnosis { index }) = self.headline.next_check else { return None };
        self.headline_diagnosis()?.verify.get(index)
    }

    /// Returns the node whose command `run` is the next check of the headline.
    pub fn node_to_check(&self) -> Option<&NodeStatus> {
        let Some(CheckRef::NodeState { node }) = &self.headline.next_check else { return None };
        self.now.iter().find(|status| status.node == *node)
    }

    /// Returns the nodes that served clients at the end of their logs, although nothing proves that they still run.
    pub fn nodes_with_unproven_liveness(&self) -> Vec<&NodeStatus> {
        self.now.iter().filter(|node| node.available_state_at_log_end().is_some()).collect()
    }
}

impl Diagnosis {
    /// Returns the first read-only check that has not been run. Returns `None` if there is none or the cause is already
    /// certain, so that the remedy comes next.
    pub fn next_check(&self) -> Option<&DiagnosisCheck> {
        self.verify.get(self.next_check_index()?)
    }

    fn next_check_index(&self) -> Option<usize> {
        let is_confirmed = self.verified.as_ref().is_some_and(|answer| answer.result == CheckResult::Confirmed);
        let has_fix_to_paste = self.remedy.first().is_some_and(|remedy| !remedy.paste.is_empty());
        if is_confirmed || has_fix_to_paste {
            return None;
        }
        // The present state of a host says nothing about a fault that is over.
        let can_show_fault = |check: &DiagnosisCheck| !self.is_resolved() || check.spec.source.template.reads_history;
        self.verify.iter().position(|check| check.safe && !check.is_answered() && can_show_fault(check))
    }
}

impl StartupForecast {
    /// Returns the label of the forecast in a document with this verdict.
    pub fn label(&self, verdict: Verdict) -> VerdictLabel {
        match self.outcome {
            StartupOutcome::Joins => VerdictLabel::Ok,
            StartupOutcome::NotGalera => VerdictLabel::NoGalera,
            StartupOutcome::MayNotJoin | StartupOutcome::MayNotStart if verdict != Verdict::Failure => {
                VerdictLabel::Warning
            }
            _ => VerdictLabel::Failure,
        }
    }
}

fn verdict_label(document: &Document) -> VerdictLabel {
    let first = document.diagnoses.iter().find(|first| !first.is_suggestion);
    match document.verdict {
        Verdict::Failure => VerdictLabel::Failure,
        _ if first.is_some_and(Diagnosis::is_refuted) => VerdictLabel::Refuted,
        Verdict::Warning if first.is_some_and(Diagnosis::is_resolved) && !document.has_unknown_errors() => {
            VerdictLabel::Recovered
        }
        Verdict::Warning if document.recovered && first.is_none_or(Diagnosis::is_resolved) => VerdictLabel::Recovered,
        Verdict::Warning => VerdictLabel::Warning,
        Verdict::Healthy => VerdictLabel::Healthy,
        // This is how the log of every running server ends, so it must not look like a problem.
        Verdict::Unknown if has_only_unproven_liveness(document) => VerdictLabel::Info,
        Verdict::Unknown => VerdictLabel::Unknown,
    }
}

/// Returns whether an incident is over, and no diagnosis says what a person did to cause its worst effect.
fn is_caused_by_action(incident: &Incident) -> bool {
    !incident.is_open && incident.root.is_none() && incident.cause.is_some()
}

/// Returns the title of the `first` diagnosis or of the latest incident, and mentions any loss of data.
fn describe_diagnosis(document: &Document, first: &Diagnosis) -> String {
    let latest = document.incidents.last().filter(|last| document.leads_with_incidents() && is_caused_by_action(last));
    let title = latest.map_or(&first.title, |incident| &incident.title);
    format!("{title}{}", describe_loss(document, Some(first)))
}

/// Returns the end of a headline that reports a loss of data which `first` does not, or else an empty string.
fn describe_loss(document: &Document, first: Option<&Diagnosis>) -> String {
    let note = document.data.as_ref().and_then(|data| data.loss_note(first));
    note.map(|note| format!("; {note}")).unwrap_or_default()
}

/// Says in which state `node` is, and with it the other `absent` members in that state.
fn describe_absence(node: &NodeStatus, absent: &[&NodeStatus]) -> String {
    let state = node.describe_briefly();
    let mut alike = Vec::from_iter(absent.iter().copied().filter(|other| other.describe_briefly() == state));
    if alike.is_empty() {
        alike.push(node);
    }

    let (names, is_single) = (join_as_prose(&alike), alike.len() == 1);
    match node.state {
        OperationalState::Stopped => format!("{names} {} shut down", if is_single { "was" } else { "were" }),
        _ if node.has_left_in_order() => format!("{names} left the cluster"),
        _ if absent.is_empty() => format!("The state of {names} is unknown"),
        _ => format!("{names} {} {state}", if is_single { "is" } else { "are" }),
    }
}

/// Returns whether a node has a log, but nothing shows its state at the end of that log.
fn has_unknown_state(document: &Document, node: &NodeStatus) -> bool {
    let is_unknown = node.state == OperationalState::Unknown && node.available_state_at_log_end().is_none();
    node.own_log && is_unknown && !node.excluded && document.describes_present()
}

fn state_check(node: &NodeStatus) -> Option<CheckRef> {
    (!node.run.is_empty()).then(|| CheckRef::NodeState { node: node.node.clone() })
}

/// Returns whether the node runs standalone and its log shows no earlier run with Galera either.
fn is_without_galera(document: &Document, node: &NodeStatus) -> bool {
    let info = document.cluster.nodes.iter().find(|info| info.name == node.node);
    node.own_log
        && [Some(node.state), node.last_state].contains(&Some(OperationalState::Standalone))
        && info.is_some_and(|info| info.provider_version.is_none() && info.uuids.is_empty())
}

/// Returns the node to report on when no fault was found: the one in the worst state, and among those the earliest.
/// Returns `None` if there is a fault or no node stands out.
fn node_needing_attention(document: &Document) -> Option<&NodeStatus> {
    let needs_attention = |node: &&NodeStatus| match document.verdict {
        Verdict::Healthy | Verdict::Unknown if node.is_healthy() => {
            let is_data_node = !node.excluded && node.node != arbitrator::DEFAULT_NAME;
            (node.own_log || (is_data_node && document.verdict == Verdict::Healthy))
                && matches!(node.state, OperationalState::Stopped | OperationalState::Disconnected)
                && (document.verdict == Verdict::Healthy || has_only_unproven_liveness(document))
        }
        Verdict::Unknown => document.is_fully_read() && node.available_state_at_log_end().is_none(),
        Verdict::Healthy | Verdict::Warning | Verdict::Failure => false,
    };
    document.now.iter().filter(needs_attention).min_by_key(|node| (node.is_healthy(), node.state, node.since))
}

/// Returns whether the verdict is unknown only because a log cannot prove that its server is still running.
fn has_only_unproven_liveness(document: &Document) -> bool {
    let is_fine = |node: &NodeStatus| node.is_healthy() || node.available_state_at_log_end().is_some();
    document.verdict == Verdict::Unknown
        && document.is_fully_read()
        && !document.coverage.is_incomplete
        && !document.coverage.has_unused_evidence
        && document.now.iter().all(is_fine)
        && !document.nodes_with_unproven_liveness().is_empty()
}

/// Says that nothing was diagnosed. That does not mean that the logs have no errors, because some are harmless.
fn describe_absence_of_faults(document: &Document) -> &'static str {
    match document.verdict {
        Verdict::Warning => "No new errors found",
        _ if document.coverage.has_error_lines => "No fault found",
        _ => "No errors found",
    }
}

/// Describes in one sentence the state of a node that no fault explains.
fn describe_unexplained_state(document: &Document, node: &NodeStatus) -> String {
    let no_errors = describe_absence_of_faults(document);
    let (name, state) = (&node.node, node.describe(document.end_time()));
    match node.state {
        OperationalState::Stopped if document.is_cluster_stopped() => {
            format!("{no_errors}; all nodes were shut down cleanly")
        }
        OperationalState::Stopped => format!("{no_errors}; {name} was {state}"),
        OperationalState::Unknown if let Some(lines) = node.suppressed_lines => {
            format!("The state of {name} is unknown because journald's rate limit suppressed {lines} log lines")
        }
        OperationalState::Unknown if node.alive.is_some() => {
            format!("{no_errors}; {name} is running, but its log does not prove that it is still Synced")
        }
        OperationalState::Unknown => format!("{no_errors}, but the log does not show the state of {name}"),
        // A state transfer or a shutdown can run for hours without logging anything.
        OperationalState::Joining | OperationalState::Stopping if node.may_be_dead() => {
            format!("{no_errors}; {name} was still {} at the end of the log", node.describe_briefly())
        }
        _ if node.may_be_dead() => format!("{name} was {} at the end of the log", node.describe_briefly()),
        _ if node.is_healthy() => format!("{no_errors}; {name} has been {state}"),
        _ if document.ignored > 0 => format!("{name} has been {state}; the cause may be hidden by --ignore"),
        _ => format!("{name} has been {state}, but the logs do not show why"),
    }
}

/// Returns the headline of a report that has no diagnosis to show.
fn empty_report_headline(document: &Document) -> String {
    match document.empty_reason() {
        EmptyReason::InsufficientInput if document.coverage.is_outside_window => {
            let end = document.end_time().map(|end| format!("; they end at {}", end.format_date_time()));
            format!("The logs have no lines in the selected time range{}", end.unwrap_or_default())
        }
        EmptyReason::InsufficientInput if has_only_unproven_liveness(document) => no_problems_headline(document),
        EmptyReason::InsufficientInput if document.is_fully_read() => {
            "There is not enough data to assess the cluster".to_owned()
        }
        EmptyReason::InsufficientInput => "Cannot assess the cluster because some input could not be read".to_owned(),
        EmptyReason::NoProblems => no_problems_headline(document),
        EmptyReason::UnknownErrors => "The logs contain errors that no rule recognizes".to_owned(),
        EmptyReason::BelowSeverity => "All problems found are below --min-severity and are not shown".to_owned(),
    }
}

/// States that no problems were found, and which nodes were synced at the end of their logs.
fn no_problems_headline(document: &Document) -> String {
    if document.ignored > 0 {
        return "No problems found, other than those excluded by --ignore".to_owned();
    }
    let is_snapshot = |input: &InputSummary| input.format == STATUS_FORMAT;
    if document.inputs.iter().all(is_snapshot) {
        return "No problems found in the status snapshots".to_owned();
    }
    if document.cluster.nodes.is_empty() {
        return "No problems found in these files".to_owned();
    }
    let is_synced = |node: &&NodeStatus| node.own_log && node.displayed_state() == OperationalState::Synced;
    let synced: Vec<&NodeStatus> = document.now.iter().filter(is_synced).collect();
    let departed = document.departed_members();
    match synced.len() {
        1.. if !departed.is_empty() => {
            format!("{}, but {} left the cluster", describe_absence_of_faults(document), join_as_prose(&departed))
        }
        0 => "No problems found in these logs".to_owned(),
        1 => format!("No problems found; {} was Synced at the end of the log", join_as_prose(&synced)),
        _ => format!("No problems found; {} were Synced at the end of the logs", join_as_prose(&synced)),
    }
}
