//! Tracks diagnoses over time as alerts. An alert is opened once, updated when its diagnosis changes, and resolved
//! once.
//!
//! The input is the current document, node states and time, and the output is a list of transitions; the module does no
//! IO. If the cause of a symptom is found later, the symptom's alert is revised: it keeps its number and id and takes
//! on the diagnosis of the cause.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::id::short_hash;
use galera_rca_document::node_names::NodeNames;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Document, Resolution as FaultResolution};
use galera_rca_log::parse::vocabulary::{TransferKind, TransferOutcome};
use galera_rca_model::log::Log;
use galera_rca_model::thresholds::RELATED_DIAGNOSIS_WINDOW;
use galera_rca_rules::schema::Severity;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::state::FollowedNode;
use crate::diagnose::text::history::node_name;

/// The thresholds for opening and resolving alerts.
#[derive(Clone, Copy, Debug)]
pub struct AlertTimeouts {
    /// An alert is resolved once its diagnosis has been resolved for this long.
    pub stable_period: TimeDelta,
    /// An alert below error severity about a working node is resolved after this long without a matching line.
    pub quiet_period: TimeDelta,
    /// Diagnoses below this severity do not open an alert.
    pub min_severity: Severity,
}

/// Smaller changes of confidence do not cause an update, to avoid noise.
const MIN_CONFIDENCE_CHANGE: f64 = 0.05;

/// An alert for an active diagnosis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Alert {
    /// Sequence number, starting at 1 and never reused.
    pub number: u64,
    /// The id of the diagnosis that opened the alert.
    pub id: String,
    /// The id of the alert's current diagnosis.
    pub diagnosis_id: String,
    /// Number of updates so far.
    pub updates: u64,
    pub cluster: Option<String>,
    /// The input name and time of the first evidence line that has a timestamp.
    pub proof: Option<(String, ReportTimestamp)>,
    pub rule: String,
    #[schemars(with = "String")]
    pub node: NodeNames,
    pub title: String,
    pub category: String,
    pub cause: String,
    pub severity: Severity,
    pub confidence: f64,
    pub first_seen: Option<ReportTimestamp>,
    pub last_seen: Option<ReportTimestamp>,
    pub count: u64,
    /// Whether the diagnosis comes from querying running nodes rather than from their logs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stall: bool,
    /// Whether this run has seen the diagnosis. False for an alert restored from an earlier run.
    #[serde(skip)]
    is_seen: bool,
}

/// The kind of change to an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AlertChange {
    Opened,
    Updated,
    Resolved,
}

/// Why an alert was resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Resolution {
    /// The fault was real and has ended.
    Over,
    /// Later lines refuted the diagnosis or showed it to be a consequence of another one.
    Withdrawn,
}

/// One change to an alert, to be reported to the user.
#[derive(Clone, Debug)]
pub struct AlertTransition {
    pub change: AlertChange,
    pub alert: Alert,
    /// What changed or how the alert ended. Empty for a newly opened alert.
    pub reason: String,
    /// Set only if the alert was resolved.
    pub resolution: Option<Resolution>,
    /// The alert's former rule, if this update gives it a different diagnosis.
    pub previous_rule: Option<String>,
    /// The current diagnosis, or `None` if the logs no longer support it.
    pub diagnosis: Option<Box<Diagnosis>>,
}

/// The state of all alerts. It is serialized so that a later run can continue from it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct AlertTracker {
    open: Vec<Alert>,
    /// The highest alert number assigned so far.
    #[serde(rename = "given")]
    last_number: u64,
    /// Diagnoses that were resolved or already over when first seen, keyed by rule and node, with their hit count and
    /// last time. Only newer hits reopen them, unless they are failures that the analysis considers active.
    over: BTreeMap<String, (u64, Option<ReportTimestamp>)>,
    /// For each open alert that the logs no longer support, the time since when. It is not withdrawn at once, because a
    /// poll may fall between two related lines.
    #[serde(default)]
    doubted: BTreeMap<u64, NaiveDateTime>,
    /// The log time up to which an earlier run reported; `None` on the first run.
    #[serde(skip)]
    resumed_after: Option<NaiveDateTime>,
}

/// The current knowledge against which alerts are updated.
pub struct AlertInput<'a> {
    pub document: &'a Document,
    /// The logs from which the document was built.
    pub logs: &'a [Log],
    /// The current state of each node, by name.
    pub states: &'a BTreeMap<String, FollowedNode>,
    /// The current time by the cluster's clock.
    pub now: NaiveDateTime,
    /// Returns, for a rule id, how many seconds to wait before alerting. A rule that requires a line to be absent must
    /// first give that line time to appear.
    pub hold_seconds: &'a dyn Fn(&str) -> i64,
    /// Whether the input has ended, so that no waiting periods apply.
    pub is_final: bool,
}

impl AlertTracker {
    /// Returns the open alerts, ordered by number.
    pub fn open_alerts(&self) -> &[Alert] {
        &self.open
    }

    /// Returns whether the exit status must report a failure. `final_document` is the analysis of the complete input, or
    /// `None` if a later run continues. It can show a failure without an alert: a node that is still down after its
    /// fault was resolved.
    pub fn has_failure(&self, final_document: Option<&Document>) -> bool {
        let worst_alert = self.open.iter().map(|alert| alert.severity).max();
        worst_alert.max(final_document.and_then(|document| document.worst_severity)) >= Some(Severity::Error)
    }

    /// Declares that an earlier run read the logs up to `last_line`, or read no line at all. A fault after that time
    /// is opened and resolved even if it is already over, whereas a first run skips such history.
    pub fn resume_after(&mut self, last_line: Option<NaiveDateTime>) {
        self.resumed_after = Some(last_line.unwrap_or(NaiveDateTime::MIN));
    }

    /// Opens, updates and resolves alerts according to the current diagnoses, and returns the resulting transitions.
    pub fn update(&mut self, input: &AlertInput<'_>, timeouts: AlertTimeouts) -> Vec<AlertTransition> {
        let mut transitions = Vec::new();
        let is_severe_enough = |diagnosis: &&Diagnosis| diagnosis.severity >= timeouts.min_severity;
        let mut handled = BTreeSet::new();
        for diagnosis in input.document.diagnoses.iter().filter(is_severe_enough) {
            // Diagnoses with the same rule and node share an alert, which follows the one that ranks first.
            if !handled.insert(resolved_key(&diagnosis.rule, &diagnosis.node)) {
                continue;
            }
            if self.was_missed(diagnosis, input, timeouts) {
                transitions.push(self.open_alert(diagnosis));
            }
            transitions.extend(self.apply_diagnosis(diagnosis, input, timeouts));
        }
        for index in (0..self.open.len()).rev() {
            if let Some((resolution, why)) = self.resolve_if_unsupported(index, input, timeouts) {
                let alert = self.open.remove(index);
                self.doubted.remove(&alert.number);
                if resolution == Resolution::Over && !alert.is_stall {
                    self.over.insert(resolved_key(&alert.rule, &alert.node), (alert.count, alert.last_seen));
                }
                let resolution = Some(resolution);
                transitions.push(AlertTransition {
                    change: AlertChange::Resolved,
                    alert,
                    reason: why,
                    resolution,
                    previous_rule: None,
                    diagnosis: None,
                });
            }
        }
        self.open.sort_by_key(|alert| alert.number);
        transitions
    }

    /// Opens, updates or resolves the alert for one diagnosis. Returns `None` if there is nothing to report.
    fn apply_diagnosis(
        &mut self,
        diagnosis: &Diagnosis,
        input: &AlertInput<'_>,
        timeouts: AlertTimeouts,
    ) -> Option<AlertTransition> {
        let key = resolved_key(&diagnosis.rule, &diagnosis.node);
        let end = detect_end(diagnosis, input, timeouts);
        if let Some(index) = self.open.iter().position(|alert| alert.matches(diagnosis)) {
            if let Some(end) = end {
                let why = end.describe(diagnosis, input);
                let alert = self.open.remove(index).with_diagnosis(diagnosis);
                self.over.insert(key, (diagnosis.count, diagnosis.last_seen));
                return Some(transition(AlertChange::Resolved, alert, why, diagnosis));
            }
            let why = self.open[index].refresh(diagnosis);
            if input.is_final {
                self.open[index] = self.open[index].with_diagnosis(diagnosis);
            }
            return Some(self.revise(index, diagnosis, why?));
        }
        // A failure that the analysis considers active again reopens its alert, even without a new line of its own.
        let is_active_failure = diagnosis.severity >= Severity::Error && !diagnosis.is_resolved();
        if self.is_known_to_be_over(diagnosis) && !is_active_failure {
            return None;
        }
        if end.is_some() {
            self.over.insert(key, (diagnosis.count, diagnosis.last_seen));
            return None;
        }
        let revised = self.open.iter().position(|alert| alert.is_revised_by(diagnosis, input.document));
        // The wait prevents false alerts. A failure of this node that is already reported would be withdrawn meanwhile.
        let continues_failure = revised.map(|index| &self.open[index]).is_some_and(|alert| {
            is_active_failure
                && alert.severity >= Severity::Error
                && alert.node == diagnosis.node
                && !explains(diagnosis, alert)
        });
        if is_on_hold(diagnosis, input) && !continues_failure {
            return None;
        }
        if let Some(index) = revised {
            if self.open[index].is_stall_aftermath(diagnosis) {
                self.doubted.remove(&self.open[index].number);
                return None;
            }
            let why = format!("replaces the less specific '{}'", self.open[index].title);
            let revises = Some(self.open[index].rule.clone());
            return Some(AlertTransition { previous_rule: revises, ..self.revise(index, diagnosis, why) });
        }
        Some(self.open_alert(diagnosis))
    }

    fn is_known_to_be_over(&self, diagnosis: &Diagnosis) -> bool {
        // After a restart, fewer of the old lines may be read, so the count alone does not show whether a hit is new.
        let known = self.over.get(&resolved_key(&diagnosis.rule, &diagnosis.node));
        known.is_some_and(|(count, last)| diagnosis.count <= *count && diagnosis.last_seen <= *last)
    }

    /// Returns whether the fault began and ended while no follower was running.
    fn was_missed(&self, diagnosis: &Diagnosis, input: &AlertInput<'_>, timeouts: AlertTimeouts) -> bool {
        let times = self.resumed_after.zip(diagnosis.last_seen);
        times.is_some_and(|(resumed_after, last_seen)| last_seen.instant() >= resumed_after)
            && !self.is_known_to_be_over(diagnosis)
            && !self.open.iter().any(|alert| alert.matches(diagnosis))
            && detect_end(diagnosis, input, timeouts).is_some()
    }

    fn open_alert(&mut self, diagnosis: &Diagnosis) -> AlertTransition {
        self.last_number += 1;
        let mut alert = Alert { number: self.last_number, ..Alert::from_diagnosis(diagnosis) };
        // A symptom can reappear on its own while the alert that it opened continues with the cause. The new alert
        // needs a distinct id.
        if self.open.iter().any(|open| open.id == alert.id) {
            alert.id = short_hash(&[&alert.id, "again", &alert.number.to_string()]);
        }
        self.open.push(alert.clone());
        transition(AlertChange::Opened, alert, String::new(), diagnosis)
    }

    fn revise(&mut self, index: usize, diagnosis: &Diagnosis, why: String) -> AlertTransition {
        let alert = Alert { updates: self.open[index].updates + 1, ..self.open[index].with_diagnosis(diagnosis) };
        self.open[index] = alert.clone();
        transition(AlertChange::Updated, alert, why, diagnosis)
    }

    /// Returns the resolution and reason for an open alert whose diagnosis has disappeared, or `None` if the alert
    /// stays open.
    ///
    /// The alert ends if another diagnosis explains it or nothing has supported it for a while. If its cause is still
    /// on hold, it stays open to be revised later.
    fn resolve_if_unsupported(
        &mut self,
        index: usize,
        input: &AlertInput<'_>,
        timeouts: AlertTimeouts,
    ) -> Option<(Resolution, String)> {
        let alert = &self.open[index];
        if alert.is_diagnosed_in(input.document) {
            self.doubted.remove(&alert.number);
            return None;
        }
        let causes: Vec<_> = input.document.diagnoses.iter().filter(|diagnosis| explains(diagnosis, alert)).collect();
        if let Some(open) = self.open.iter().find(|open| causes.iter().any(|cause| open.matches(cause))) {
            return Some((Resolution::Withdrawn, format!("a consequence of #{}", open.number)));
        }
        if causes.iter().any(|cause| is_on_hold(cause, input)) {
            return None;
        }
        if let Some(cause) = causes.first() {
            return Some((Resolution::Withdrawn, format!("a consequence of '{}'", cause.title)));
        }
        if alert.has_unread_evidence(input.document) {
            // A server that simply keeps running logs no state, so a mere warning also ends after the quiet period.
            let quiet = alert.last_seen.map(|last| input.now - last.instant());
            let quiet = quiet.filter(|span| alert.severity < Severity::Error && *span >= timeouts.quiet_period);
            let recovered = alert.have_nodes_recovered(input, timeouts).then(|| "back in service".to_owned());
            return Some((Resolution::Over, recovered.or(quiet.map(describe_quiet_period))?));
        }
        let since = *self.doubted.entry(alert.number).or_insert(input.now);
        let (resolution, why) = if alert.is_stall {
            (Resolution::Over, "the node status no longer shows the problem")
        } else {
            (Resolution::Withdrawn, "the logs no longer support this diagnosis")
        };
        (input.is_final || input.now - since >= timeouts.stable_period).then(|| (resolution, why.to_owned()))
    }
}

impl Alert {
    fn from_diagnosis(diagnosis: &Diagnosis) -> Self {
        Self {
            number: 0,
            id: diagnosis.id.clone(),
            diagnosis_id: diagnosis.id.clone(),
            updates: 0,
            cluster: diagnosis.cluster.clone().filter(|name| !name.is_empty()),
            proof: diagnosis.evidence.iter().find_map(|line| Some((line.input.clone(), line.time?))),
            is_seen: true,
            rule: diagnosis.rule.clone(),
            node: diagnosis.node.clone(),
            title: diagnosis.title.clone(),
            category: diagnosis.category.clone(),
            cause: diagnosis.cause.clone(),
            severity: diagnosis.severity,
            confidence: diagnosis.confidence,
            first_seen: diagnosis.first_seen,
            last_seen: diagnosis.last_seen,
            count: diagnosis.count,
            is_stall: diagnosis.stall.is_some(),
        }
    }

    /// Returns this alert with the content of `diagnosis`, keeping its number, id and update count.
    fn with_diagnosis(&self, diagnosis: &Diagnosis) -> Self {
        Self { number: self.number, id: self.id.clone(), updates: self.updates, ..Self::from_diagnosis(diagnosis) }
    }

    /// Returns an `Opened` transition for a listener that joined later, or `None` if the document lacks the alert's
    /// diagnosis.
    pub fn replay_opening(&self, document: &Document) -> Option<AlertTransition> {
        let diagnosis = document.diagnoses.iter().find(|diagnosis| self.matches(diagnosis))?;
        Some(transition(AlertChange::Opened, self.with_diagnosis(diagnosis), String::new(), diagnosis))
    }

    /// Returns whether an earlier run opened the alert for lines that this run has not read, because they were rotated
    /// away or came through a pipe. The lack of a diagnosis then does not refute the alert.
    fn has_unread_evidence(&self, document: &Document) -> bool {
        let is_read = |(name, time): &(String, ReportTimestamp)| {
            // Lines may be missing from the second in which reading began, so that second does not count.
            let mut inputs = document.inputs.iter().filter(|input| input.name == *name);
            inputs.any(|input| input.first_time < Some(*time) && Some(*time) <= input.last_time)
        };
        !self.is_seen && !self.is_stall && !self.proof.as_ref().is_some_and(is_read)
    }

    /// Returns whether the alert's nodes have been working for the stable period. Without the original lines the nodes
    /// may have different names, in which case all nodes must be working.
    fn have_nodes_recovered(&self, input: &AlertInput<'_>, timeouts: AlertTimeouts) -> bool {
        let named: Option<Vec<_>> = self.node.iter().map(|node| input.states.get(node)).collect();
        let states = named.unwrap_or_else(|| input.states.values().collect());
        let has_passed = |since: Option<NaiveDateTime>, span| since.is_some_and(|since| input.now - since >= span);
        !states.is_empty()
            && states.iter().all(|state| state.is_working() && has_passed(state.since, timeouts.stable_period))
    }

    /// Returns whether a diagnosis has this alert's rule and node.
    fn matches(&self, diagnosis: &Diagnosis) -> bool {
        self.rule == diagnosis.rule && self.node == diagnosis.node
    }

    fn is_diagnosed_in(&self, document: &Document) -> bool {
        document.diagnoses.iter().any(|diagnosis| self.matches(diagnosis))
    }

    /// Returns whether `diagnosis` replaces this alert's vanished diagnosis, either because it explains it or because
    /// it concerns the same node or problem.
    fn is_revised_by(&self, diagnosis: &Diagnosis, document: &Document) -> bool {
        let is_orphaned =
            || !self.has_unread_evidence(document) && !document.diagnoses.iter().any(|other| explains(other, self));
        let is_related =
            || diagnosis.node == self.node || (diagnosis.category == self.category && self.started_near(diagnosis));
        !self.is_diagnosed_in(document) && (explains(diagnosis, self) || (is_orphaned() && is_related()))
    }

    /// Returns whether `diagnosis` is only the aftermath of this stall. The first poll after a stall still counts its
    /// pauses but no longer sees their cause.
    fn is_stall_aftermath(&self, diagnosis: &Diagnosis) -> bool {
        let passed = self.last_seen.zip(diagnosis.last_seen).map(|(own, other)| other.instant() - own.instant());
        let is_less_severe = diagnosis.stall.is_some() && diagnosis.severity < self.severity;
        self.is_stall && is_less_severe && passed.is_some_and(|passed| passed <= TimeDelta::seconds(20))
    }

    fn started_near(&self, diagnosis: &Diagnosis) -> bool {
        let apart =
            self.first_seen.zip(diagnosis.first_seen).map(|(own, other)| (own.instant() - other.instant()).abs());
        apart.is_some_and(|apart| apart <= RELATED_DIAGNOSIS_WINDOW)
    }

    /// Describes what changed if the diagnosis differs enough to notify the user again. Otherwise updates the alert
    /// silently and returns `None`.
    fn refresh(&mut self, diagnosis: &Diagnosis) -> Option<String> {
        let confidence_changed = (self.confidence - diagnosis.confidence).abs() >= MIN_CONFIDENCE_CHANGE;
        let percent = |confidence: f64| format!("{:.0}%", confidence * 100.0);
        if self.severity != diagnosis.severity || self.cause != diagnosis.cause {
            Some("the cause has been narrowed down".to_owned())
        } else if confidence_changed {
            Some(format!("confidence is now {}, was {}", percent(diagnosis.confidence), percent(self.confidence)))
        } else {
            // Keep the last reported confidence, so that small changes add up until they reach the threshold.
            *self = Self { confidence: self.confidence, ..self.with_diagnosis(diagnosis) };
            None
        }
    }
}

fn transition(change: AlertChange, alert: Alert, why: String, diagnosis: &Diagnosis) -> AlertTransition {
    let resolution = (change == AlertChange::Resolved).then_some(Resolution::Over);
    AlertTransition {
        change,
        alert,
        reason: why,
        resolution,
        previous_rule: None,
        diagnosis: Some(Box::new(diagnosis.clone())),
    }
}

fn resolved_key(rule: &str, node: &NodeNames) -> String {
    format!("{rule} {node}")
}

/// Returns whether a diagnosis includes the alert's fault, either as a consequence or as part of an event on several
/// nodes.
fn explains(diagnosis: &Diagnosis, alert: &Alert) -> bool {
    // An alert about one node may turn out to be part of an event on several nodes.
    alert.node.iter().any(|node| {
        let is_part = diagnosis.rule == alert.rule && diagnosis.node.contains(node);
        is_part
            || diagnosis.explains.iter().any(|consequence| consequence.rule == alert.rule && consequence.node == node)
    })
}

/// Returns whether a diagnosis must still wait, because its rule requires the absence of a line that could yet appear.
fn is_on_hold(diagnosis: &Diagnosis, input: &AlertInput<'_>) -> bool {
    let Some(last) = diagnosis.last_seen.map(ReportTimestamp::instant) else { return false };
    !input.is_final && input.now - last < TimeDelta::seconds((input.hold_seconds)(&diagnosis.rule))
}

/// How the fault behind an alert ended.
enum AlertEnd {
    /// The analysis shows that the fault has been resolved since this cluster time.
    Resolved(NaiveDateTime),
    /// No matching line has appeared for this long.
    Quiet(TimeDelta),
}

impl AlertEnd {
    fn describe(&self, diagnosis: &Diagnosis, input: &AlertInput<'_>) -> String {
        match (self, diagnosis.resolution) {
            (Self::Quiet(span), _) => describe_quiet_period(*span),
            (Self::Resolved(since), Some(FaultResolution::QuietPeriod)) => describe_quiet_period(input.now - *since),
            (Self::Resolved(_), Some(FaultResolution::LaterStart)) => "did not recur at a later start".to_owned(),
            (Self::Resolved(_), Some(FaultResolution::Reconnect)) => {
                format!("{} reconnected to the primary component", diagnosis.node)
            }
            (Self::Resolved(since), _) => {
                describe_recovery(last_recovered_node(diagnosis, input), diagnosis, input.document, *since)
            }
        }
    }
}

/// Returns how a fault ended, or `None` if it may still be active.
fn detect_end(diagnosis: &Diagnosis, input: &AlertInput<'_>, timeouts: AlertTimeouts) -> Option<AlertEnd> {
    if let Some(printed) = diagnosis.in_service_since.map(ReportTimestamp::instant) {
        let mut names = diagnosis.nodes().chain(diagnosis.observed_by.iter().map(String::as_str));
        let log = names.find_map(|name| input.logs.iter().find(|log| node_name(log) == name));
        let since = log.map_or(printed, |log| log.clock.correct(printed));
        let is_stable = input.is_final || input.now - since >= timeouts.stable_period;
        return is_stable.then_some(AlertEnd::Resolved(since));
    }
    // Only the analysis resolves a failure, so that `follow` and `analyze` agree. A stall ends with its diagnosis.
    if diagnosis.severity >= Severity::Error || diagnosis.stall.is_some() {
        return None;
    }
    let quiet = input.now - diagnosis.last_seen?.instant();
    let mut states = affected_nodes(diagnosis).filter_map(|node| input.states.get(node)).peekable();
    let are_working = states.peek().is_some() && states.all(FollowedNode::is_working);
    (are_working && quiet >= timeouts.quiet_period).then_some(AlertEnd::Quiet(quiet))
}

/// Iterates over the nodes at fault and the nodes that logged a consequence.
fn affected_nodes(diagnosis: &Diagnosis) -> impl Iterator<Item = &str> {
    diagnosis.nodes().chain(diagnosis.explains.iter().map(|consequence| consequence.node.as_str()))
}

/// Returns the node to name in the message about a recovery: the affected node that returned to service last.
fn last_recovered_node<'a>(diagnosis: &'a Diagnosis, input: &AlertInput<'_>) -> &'a str {
    let working_since = |node: &str| input.states.get(node).filter(|state| state.is_working())?.since;
    let first_seen = diagnosis.first_seen.map(ReportTimestamp::instant);
    let recovered = affected_nodes(diagnosis).filter(|node| working_since(node) >= first_seen);
    recovered.max_by_key(|node| working_since(node)).or_else(|| diagnosis.nodes().next()).unwrap_or_default()
}

/// Describes a node's recovery, for example `node2 back after 14 s, IST of 12 write-sets`.
fn describe_recovery(node: &str, diagnosis: &Diagnosis, document: &Document, recovered_at: NaiveDateTime) -> String {
    let first = diagnosis.first_seen.map(ReportTimestamp::instant);
    let after = first.map_or_else(String::new, |first| format!(" after {}", format_duration(recovered_at - first)));
    let is_later = |at: Option<ReportTimestamp>| {
        at.map(ReportTimestamp::instant).zip(first).is_some_and(|(at, first)| at >= first)
    };
    let transfers = document.history.transfers.iter();
    let complete =
        transfers.filter(|transfer| transfer.joiner == node && transfer.outcome == TransferOutcome::Complete);
    let transfer = complete.rev().find(|transfer| is_later(transfer.requested));
    let transfer_text = transfer.map_or_else(String::new, |transfer| {
        match (transfer.kind, transfer.first_seqno, transfer.last_seqno) {
            (TransferKind::Ist, Some(first), Some(last)) => {
                format!(", IST of {} write-sets", (last - first + 1).max(0))
            }
            (kind, _, _) => format!(", {kind}"),
        }
    });
    format!("{node} recovered{after}{transfer_text}")
}

fn describe_quiet_period(span: TimeDelta) -> String {
    format!("no recurrence for {}", format_duration(span))
}

fn format_duration(span: TimeDelta) -> String {
    galera_rca_rules::duration::format_seconds(span.num_seconds())
}
