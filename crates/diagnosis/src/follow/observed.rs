//! Describes each incident of one analysis as it is at present: its effect, its cause so far, and the next step.

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::id::cluster_key;
use galera_rca_document::incident::{EventKind, Incident, IncidentKind, KeyEvent, NodeOutage};
use galera_rca_document::node_status::{Answer, NodeStatus, Sign, join_as_prose};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{ClusterOutage, Diagnosis, Document, Effect, Source};
use galera_rca_model::cluster::data_history::Formation;
use galera_rca_model::cluster::{Basis, ClusterModel, NodeHistory};
use galera_rca_model::ids::ClusterId;
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::{
    INCIDENT_GAP, MAX_ABSENCE_WAIT, MAX_PLANNED_OPERATION, MAX_ROUTINE_STALL, NEXT_STEP_DELAY, QUIET_PERIOD,
    TRANSIENT_WARNING,
};
use galera_rca_plan::{FixOutline, collect_command};
use galera_rca_rules::schema::{ResolvedBy, Severity, TimeRelation};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::prose::format_name_list;
use galera_rca_text::quote::node_argument;
use serde::{Deserialize, Serialize};

use super::event::{Impact, IncidentDetails, IncidentStatus, OpenDiagnosis};

/// Limits the evidence lines in an event, to keep notifications short.
const MAX_EVIDENCE_LINES: usize = 6;

/// The key that all failures without a log line share, because their rule changes from one poll to the next.
const LIVE_FAILURE_KEY: &str = "live failure";

/// How much attention an incident needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// Every node is back, and every fault is resolved.
    #[default]
    Over,
    /// A node is out of service or paused, and nothing is failing.
    Planned,
    Warning,
    Failure,
}

/// What identifies an incident in a later analysis, in which its start, its nodes and its cause can all differ.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Identity {
    pub from: Option<NaiveDateTime>,
    /// The node and the start of each outage.
    pub outages: Vec<(NodeId, Option<NaiveDateTime>)>,
    /// The rule and the node of each diagnosis.
    pub diagnoses: Vec<String>,
    /// The input and the time of a line of the evidence. `None` if the incident does not come from a log.
    pub proof: Option<(String, ReportTimestamp)>,
}

/// A cause that the user should hear of once.
#[derive(Clone, Debug)]
pub(super) struct ReportedCause {
    pub key: String,
    pub title: String,
    pub is_root: bool,
    /// It is only a warning, which is no news during a failure.
    pub is_warning: bool,
    /// The model has inferred it from the events, and no rule has matched it.
    pub is_inferred: bool,
    /// Until this cluster time, a later line can still refute the cause.
    pub doubtful_until: Option<NaiveDateTime>,
}

/// One incident at the end of the lines read so far.
#[derive(Clone, Debug)]
pub struct ObservedIncident {
    pub level: Level,
    /// The highest level that the incident has had.
    pub worst_level: Level,
    /// The status without a number and an id, which only the tracker knows.
    pub status: IncidentStatus,
    pub details: IncidentDetails,
    pub(super) identity: Identity,
    pub(super) outages: Vec<NodeOutage>,
    pub(super) events: Vec<KeyEvent>,
    /// The root cause first, and then the other entries of CAUSE.
    pub(super) causes: Vec<ReportedCause>,
    /// The sentence for a planned operation. Empty if a node is only on its way back.
    pub(super) operation: String,
    /// The nodes that serve clients.
    pub(super) serving: Vec<NodeId>,
    /// One of them has a log that is followed.
    pub(super) has_observer: bool,
    /// What the user should be told once, although it is no fault.
    pub(super) remark: Option<String>,
    /// The end of the incident, or its latest change, in cluster time.
    pub(super) to: Option<NaiveDateTime>,
    /// The cluster time of the latest line of a fault or of a failing node.
    pub(super) last_fault: Option<NaiveDateTime>,
    /// The cluster time at which the latest outage of the whole cluster ended. `None` if there was none or it continues.
    pub(super) restored_at: Option<NaiveDateTime>,
    /// How long the incident must last to be reported, because the next lines may show it to be harmless.
    pub(super) wait: TimeDelta,
    /// The time without a new line after which the incident is closed, because no line would show its end.
    pub(super) expiry: Option<TimeDelta>,
    /// How long to wait for the log of a node that only its peers show as lost. `None` if there is no such node.
    pub(super) confirmation_wait: Option<TimeDelta>,
    /// A node that is out of service is starting or receiving a state transfer.
    pub(super) is_recovering: bool,
    /// A member is out of service or missing. One that was shut down on purpose before the failure is not expected, unless
    /// the whole cluster or a side of it has gone down.
    pub(super) awaits_return: bool,
    /// A member runs without Galera, and so takes writes that the cluster does not get.
    pub(super) has_standalone_node: bool,
    /// A followed node is shut down or paused, which lasts until somebody acts.
    pub(super) awaits_operator: bool,
    /// The status of the servers shows commits, although the last line says that they are blocked.
    pub(super) is_committing: bool,
}

/// Describes the incidents of `document`, which must be the analysis of `model`. `next_step` is the first step of the
/// recovery plan, whatever the faults are.
pub fn observe(
    table: &RuleTable,
    model: &ClusterModel<'_>,
    document: &Document,
    next_step: Option<&FixOutline>,
) -> Vec<ObservedIncident> {
    let observer = Observer { table, model, document, next_step };
    // The findings of `--live` belong to no incident of the logs.
    let mut live = Vec::from_iter(document.diagnoses.iter().filter(|found| {
        let is_open = found.severity >= Severity::Warning && !found.is_resolved();
        let is_about_cluster = !found.tags.contains(&Tag::OwnLoginRefused);
        is_open && is_about_cluster && document.incident_of(found).is_none() && !observer.is_about_planned_outage(found)
    }));
    let mut live_failures = Vec::from_iter(live.extract_if(.., |found| found.effect.is_some()));

    let mut observed = Vec::new();
    for incident in document.incidents.iter().rev() {
        let mut own = Vec::from_iter(incident.diagnoses.iter().filter_map(|rank| document.diagnosis_with_rank(*rank)));
        own.retain(|found| !observer.is_about_planned_outage(found));
        if own.iter().any(|found| found.effect.is_some()) {
            own.append(&mut live_failures);
        }
        observed.push(observer.describe(Some(incident), own));
    }
    observed.reverse();

    if !live_failures.is_empty() {
        observed.push(observer.describe(None, live_failures));
    }
    observed.extend(live.into_iter().map(|warning| observer.describe(None, vec![warning])));
    observed
}

struct Observer<'a> {
    table: &'a RuleTable,
    model: &'a ClusterModel<'a>,
    document: &'a Document,
    next_step: Option<&'a FixOutline>,
}

impl<'a> Observer<'a> {
    /// Describes an incident with its `diagnoses`. Without an incident, they come from the status of running servers.
    fn describe(&self, incident: Option<&Incident>, mut diagnoses: Vec<&'a Diagnosis>) -> ObservedIncident {
        diagnoses.sort_by_key(|diagnosis| diagnosis.rank);
        let open = Vec::from_iter(diagnoses.iter().copied().filter(|diagnosis| !diagnosis.is_resolved()));
        let lead = open.iter().copied().min_by_key(|diagnosis| std::cmp::Reverse(self.level_of(diagnosis)));
        let headline = open.iter().copied().find(|diagnosis| self.is_headline_of_failure(diagnosis));
        // If an event explains the incident, as a wrong bootstrap does, none of its resolved diagnoses is the cause.
        let first = diagnoses.first().copied().filter(|_| incident.is_none_or(|incident| incident.cause.is_none()));
        let root = headline.or_else(|| self.document.root_cause_of(incident?)).or(lead).or(first);

        let out = incident.map(|incident| self.nodes_out(incident)).unwrap_or_default();
        let impact = self.impact(incident, &open, &out);

        let nodes_out = Vec::from_iter(out.iter().map(|node| node.id()));
        let missing = incident.map(|incident| self.nodes_missing(incident, &out)).unwrap_or_default();
        let nodes_missing = Vec::from_iter(missing.iter().map(|node| node.id()));
        let mut status = IncidentStatus { nodes_missing, ..self.status(incident, root, &open, impact, nodes_out) };
        let mut level = self.present_level(incident, lead, impact, &out);
        let mut remark = incident.and_then(|incident| self.describe_unproven_bootstrap(incident));
        // Nothing has failed, but the members that have not joined may be running as a cluster of their own.
        if incident.is_some_and(|incident| incident.kind == IncidentKind::Planned)
            && !missing.is_empty()
            && let Some(doubt) = remark.take()
        {
            (status.cause, level) = (doubt, level.max(Level::Warning));
        }
        let details = self.details(incident, root, lead, &status, level);
        let outages = incident.map(|incident| incident.outages.clone()).unwrap_or_default();

        let is_shared = details.down_seconds.is_some() || details.split_brain;
        let is_paused = open.iter().any(|diagnosis| self.resolved_by(diagnosis) == Some(ResolvedBy::Resume));
        ObservedIncident {
            level,
            worst_level: level.max(self.past_level(incident, &diagnoses)),
            identity: identity(incident, &diagnoses, &outages),
            events: incident.map(|incident| incident.events.clone()).unwrap_or_default(),
            causes: self.causes(&status, root, &open),
            operation: describe_operation(lead, &out, &status, &details),
            serving: self.serving(incident).map(NodeHistory::id).collect(),
            has_observer: self.serving(incident).any(|node| node.log.is_some()),
            remark,
            to: incident.and_then(|incident| instant(incident.to)),
            last_fault: self.last_fault(incident, &diagnoses),
            restored_at: incident.and_then(|incident| instant(self.cluster_outages(incident).last()?.to)),
            wait: self.wait_before_report(lead, level, impact, &out),
            expiry: self.expiry(level, &open, &out),
            confirmation_wait: out.iter().filter_map(|node| self.wait_for_own_log(node)).max(),
            is_recovering: out.iter().any(|node| is_joining(node)),
            awaits_return: out
                .iter()
                .chain(&missing)
                .any(|node| is_shared || ran_standalone(incident) || !self.was_shut_down_earlier(node, incident)),
            has_standalone_node: has_standalone_node(&out),
            awaits_operator: is_paused || out.iter().any(|node| node.log.is_some() && !is_joining(node)),
            is_committing: impact == Impact::CommitsBlocked && open.iter().all(|found| self.is_committing(found)),
            outages,
            status,
            details,
        }
    }

    /// Returns the level that an incident has now. `lead` is its open diagnosis with the highest level.
    fn present_level(
        &self,
        incident: Option<&Incident>,
        lead: Option<&Diagnosis>,
        impact: Impact,
        out: &[&NodeHistory<'_>],
    ) -> Level {
        match lead {
            _ if impact == Impact::SplitBrain => Level::Failure,
            Some(lead) => self.level_of(lead),
            None if has_standalone_node(out) => Level::Warning,
            None if incident.is_some_and(|incident| incident.is_open) => Level::Planned,
            None => Level::Over,
        }
    }

    /// Returns how long an incident must last to be reported. `out` are the nodes that are out of service.
    fn wait_before_report(
        &self,
        lead: Option<&Diagnosis>,
        level: Level,
        impact: Impact,
        out: &[&NodeHistory<'_>],
    ) -> TimeDelta {
        let has_failed_node =
            level == Level::Failure && out.iter().any(|node| !is_joining(node) || has_failure_in_outage(node));
        match lead {
            _ if impact >= Impact::SplitBrain || has_failed_node => TimeDelta::zero(),
            // Such an error often precedes the exit of its server by a second.
            Some(lead) if impact == Impact::ClientsFailing => self.wait_for(lead).max(NEXT_STEP_DELAY),
            Some(lead) => self.wait_for(lead),
            None => TimeDelta::zero(),
        }
    }

    /// Returns whether the first screen reports an open failure with this diagnosis.
    fn is_headline_of_failure(&self, diagnosis: &Diagnosis) -> bool {
        self.document.is_open_failure() && self.document.headline.diagnosis == Some(diagnosis.rank)
    }

    /// Returns the level of a diagnosis while it is open.
    fn level_of(&self, diagnosis: &Diagnosis) -> Level {
        if diagnosis.severity >= Severity::Error && !self.is_unconfirmed_skip(diagnosis) {
            Level::Failure
        } else if self.resolved_by(diagnosis) == Some(ResolvedBy::Resume) {
            Level::Planned
        } else {
            Level::Warning
        }
    }

    /// Returns the level that an incident had at its worst.
    fn past_level(&self, incident: Option<&Incident>, diagnoses: &[&Diagnosis]) -> Level {
        let diagnosed = diagnoses.iter().map(|found| self.level_of(found)).max().unwrap_or(Level::Planned);
        let has_failed = incident.is_some_and(|incident| {
            let has_lost_node = incident.kind == IncidentKind::Failure && !incident.outages.is_empty();
            has_lost_node || !self.cluster_outages(incident).is_empty()
        });
        // The diagnosis of a standalone server ends with that server, but its writes remain.
        match () {
            () if has_failed => Level::Failure,
            () if ran_standalone(incident) => diagnosed.max(Level::Warning),
            () => diagnosed,
        }
    }

    /// Returns whether a diagnosis is about a skipped statement, and no other log can show that it failed everywhere.
    fn is_unconfirmed_skip(&self, diagnosis: &Diagnosis) -> bool {
        let mut rules = [&diagnosis.rule].into_iter().chain(diagnosis.explains.iter().map(|symptom| &symptom.rule));
        let is_skip =
            |id: &String| self.table.rule_by_id(id).is_some_and(|known| known.rule.has_tag(Tag::IgnoredError));
        let mut followed = self.model.nodes().filter(|node| node.log.is_some());
        let is_alone = followed.next().is_some_and(|node| node.open_outage().is_none()) && followed.next().is_none();
        is_alone && rules.any(is_skip)
    }

    /// Returns whether a diagnosis only says that a poll has missed nodes which were shut down on purpose.
    fn is_about_planned_outage(&self, diagnosis: &Diagnosis) -> bool {
        let is_planned = |id: &NodeId| {
            let outage = self.history(ClusterId::MAIN, id).and_then(NodeHistory::open_outage);
            outage.is_some_and(|outage| outage.is_planned && !outage.has_failure)
        };
        is_live(diagnosis) && diagnosis.nodes().next().is_some() && diagnosis.nodes().all(is_planned)
    }

    /// Returns what the model knows about a node of the document.
    fn history<'s>(&'s self, cluster: ClusterId, id: &'s NodeId) -> Option<&'s NodeHistory<'s>> {
        self.model.node_by_id(cluster, id)
    }

    fn resolved_by(&self, diagnosis: &Diagnosis) -> Option<ResolvedBy> {
        Some(self.table.rule_by_id(&diagnosis.rule)?.rule.resolved_by.unwrap_or_default())
    }

    /// Returns the outages of the whole cluster in an incident. The outage of the only known node is not one.
    fn cluster_outages<'i>(&self, incident: &'i Incident) -> &'i [ClusterOutage] {
        let has_peers = self.model.nodes_of(incident.cluster).nth(1).is_some();
        if has_peers { &incident.cluster_outages } else { &[] }
    }

    fn serving(&self, incident: Option<&Incident>) -> impl Iterator<Item = &'a NodeHistory<'a>> + use<'a> {
        let cluster = incident.map_or(ClusterId::MAIN, |incident| incident.cluster);
        let model = self.model;
        model.data_nodes_of(cluster).filter(move |node| model.service_of(node).serves >= Answer::Probably)
    }

    /// Returns the nodes that are still out of service. A node that is out itself cannot tell what its peers do.
    fn nodes_out(&self, incident: &Incident) -> Vec<&'a NodeHistory<'a>> {
        let has_observer = self.serving(Some(incident)).any(|node| node.log.is_some());
        let is_out = |node: &&NodeHistory<'_>| {
            let id = node.id();
            (node.log.is_some() || has_observer)
                && incident.outages.iter().any(|outage| outage.to.is_none() && outage.node == id)
                && node.open_outage().is_some()
        };
        self.model.nodes_of(incident.cluster).filter(is_out).collect()
    }

    /// Returns the data nodes other than `out` that are not in service with a followed node. A peer that is out of sight is not
    /// among them, unless a followed node has returned without it.
    fn nodes_missing(&self, incident: &Incident, out: &[&NodeHistory<'_>]) -> Vec<&'a NodeHistory<'a>> {
        if self.is_superseded(incident) {
            return Vec::new();
        }
        let has_observer = self.serving(Some(incident)).any(|node| node.log.is_some());
        let is_missing = |node: &&NodeHistory<'_>| {
            let is_listed = out.iter().any(|other| other.name == node.name);
            let is_out = node.open_outage().is_some() && (node.log.is_some() || has_observer);
            (node.is_awaited || is_out) && !is_listed && !self.model.was_removed(node)
        };
        let has_left_since = |node: &&NodeHistory<'_>| {
            node.open_outage().is_some_and(|outage| {
                !incident.is_open && (outage.is_planned || outage.has_failure) && outage.start.at > instant(incident.to)
            })
        };
        let missing = Vec::from_iter(self.model.data_nodes_of(incident.cluster).filter(is_missing));
        // If the cluster was whole at the end of this incident, those that have left since belong to the next one.
        if missing.iter().all(has_left_since) { Vec::new() } else { missing }
    }

    /// Returns whether an incident had long been over when a node left again. Whoever is absent now belongs to the later one.
    fn is_superseded(&self, incident: &Incident) -> bool {
        let Some(end) = instant(incident.to).filter(|_| !incident.is_open) else { return false };
        let later = self.document.incidents.iter().rev().take_while(|other| other.number > incident.number);
        let mut outages = later.filter(|other| other.cluster == incident.cluster).flat_map(|other| &other.outages);
        outages.any(|outage| instant(outage.from).is_some_and(|from| from - end > MAX_PLANNED_OPERATION))
    }

    /// Returns whether a node was shut down on purpose before any node of an incident failed, and has not been started since.
    fn was_shut_down_earlier(&self, node: &NodeHistory<'_>, incident: Option<&Incident>) -> bool {
        let Some((own, incident)) = node.open_outage().filter(|own| !own.has_failure).zip(incident) else {
            return false;
        };
        let known =
            |outage: &NodeOutage| self.history(incident.cluster, &outage.node)?.outages.get(outage.index).copied();
        let mut failures = incident.outages.iter().filter_map(known).filter(|outage| outage.has_failure);
        own.is_planned && failures.all(|failure| own.start.at < failure.start.at)
    }

    /// Says so if the followed logs cannot show that a bootstrap during an incident was made from the newest data.
    fn describe_unproven_bootstrap(&self, incident: &Incident) -> Option<String> {
        let node = self.model.unproven_bootstrap(incident.cluster, &incident.nodes, (instant(incident.from), None))?;

        let collect = self.document.plan.as_ref().and_then(|plan| collect_command(&plan.steps)).unwrap_or_else(|| {
            let names = Vec::from_iter(self.model.data_nodes_of(incident.cluster).map(|node| node_argument(node.name)));
            format!("galera-rca collect {}", names.join(" "))
        });
        Some(format!("This log cannot show that {node} had the newest data. To find out, run `{collect}`."))
    }

    /// Returns how long the log of a node may take to refute its loss. Both sides of a partition list each other as lost, and
    /// the side without quorum can notice that first.
    fn wait_for_own_log(&self, node: &NodeHistory<'_>) -> Option<TimeDelta> {
        let lost = node.current().filter(|current| current.basis == Basis::PeerLog && current.state.has_failed())?;
        let has_quorum = self.model.node_of_log(lost.start.log).is_some_and(NodeHistory::is_serving);
        if self.model.log_of(node)?.is_growing {
            Some(MAX_ABSENCE_WAIT)
        } else {
            (!has_quorum).then_some(NEXT_STEP_DELAY)
        }
    }

    fn is_committing(&self, diagnosis: &Diagnosis) -> bool {
        let status = |id| self.history(ClusterId::MAIN, id)?.live.status();
        !is_live(diagnosis) && diagnosis.nodes().all(|id| status(id).is_some_and(|status| status.is_committing))
    }

    fn impact(&self, incident: Option<&Incident>, open: &[&Diagnosis], out: &[&NodeHistory<'_>]) -> Impact {
        use OperationalState::{Blocking, Stalled, Waiting};
        let failures = open.iter().filter(|found| self.level_of(found) == Level::Failure);
        let effect = failures.filter_map(|found| found.effect).max();

        let is_down =
            incident.is_some_and(|incident| self.cluster_outages(incident).iter().any(|outage| outage.to.is_none()));
        let is_split = incident
            .is_some_and(|incident| incident.split_brain && incident.is_open && self.count_serving_sides(incident) > 1);
        let is_blocked =
            incident.iter().flat_map(|incident| &incident.blocked_commits).any(|period| period.to.is_none())
                || (open.iter().any(|found| found.stall.is_some())
                    && self.document.now.iter().any(|node| matches!(node.state, Blocking | Stalled | Waiting)));

        match effect {
            _ if is_down => Impact::ClusterDown,
            _ if is_split => Impact::SplitBrain,
            Some(Effect::DataAtRisk) if out.is_empty() || !self.is_split_only_possible(open) => Impact::DataAtRisk,
            Some(_) if is_blocked => Impact::CommitsBlocked,
            _ if !out.is_empty() => Impact::NodeOut,
            Some(_) => Impact::ClientsFailing,
            None => Impact::None,
        }
    }

    /// Returns whether the only sign of a risk to the data is a `pc.bootstrap` without peers, which may all be dead.
    fn is_split_only_possible(&self, open: &[&Diagnosis]) -> bool {
        let mut risks = open.iter().filter(|found| found.effect == Some(Effect::DataAtRisk));
        if !risks.all(|found| found.tags.contains(&Tag::Bootstrap)) {
            return false;
        }

        self.model.data_histories().iter().any(|(cluster, history)| {
            let is_risk_shown = history.nodes.iter().any(|node| history.risk(node).is_some());
            let is_forced = history.formations.last().is_some_and(|point| point.formation == Formation::Forced);
            is_forced && !is_risk_shown && self.model.data_nodes_of(*cluster).any(|node| node.log.is_none())
        })
    }

    /// Returns how many sides of a split cluster have a node that is in a primary component.
    fn count_serving_sides(&self, incident: &Incident) -> usize {
        let serves = |name: &String| self.model.node(incident.cluster, name).is_some_and(NodeHistory::is_serving);
        let histories = self.model.data_histories().iter().filter(|(cluster, _)| *cluster == incident.cluster);
        histories.flat_map(|(_, history)| &history.sides).filter(|side| side.iter().any(serves)).count()
    }

    /// Returns how long a diagnosis that has taken no node out of service must last to be reported.
    fn wait_for(&self, diagnosis: &Diagnosis) -> TimeDelta {
        let is_failure = self.level_of(diagnosis) == Level::Failure;
        let is_routine = diagnosis.tags.contains(&Tag::RoutineStall);
        if is_live(diagnosis) && (is_routine || !is_failure) {
            MAX_ROUTINE_STALL
        } else if is_failure {
            self.absence_wait(diagnosis)
        } else {
            self.absence_wait(diagnosis).max(TRANSIENT_WARNING)
        }
    }

    /// Returns the time in which a line can still appear whose absence the rule requires.
    fn absence_wait(&self, diagnosis: &Diagnosis) -> TimeDelta {
        let mut wait = TimeDelta::zero();
        for condition in self.table.rule_by_id(&diagnosis.rule).into_iter().flat_map(|known| &known.require) {
            if condition.absent && !matches!(condition.when, TimeRelation::Before | TimeRelation::SinceStart) {
                wait = wait.max(condition.within.and_then(TimeDelta::try_seconds).unwrap_or(MAX_ABSENCE_WAIT));
            }
        }
        wait.min(MAX_ABSENCE_WAIT)
    }

    fn expiry(&self, level: Level, open: &[&Diagnosis], out: &[&NodeHistory<'_>]) -> Option<TimeDelta> {
        let failures = || open.iter().filter(|found| self.level_of(found) == Level::Failure);
        match level {
            _ if open.iter().any(|found| is_live(found)) => None,
            Level::Over => None,
            Level::Planned => Some(QUIET_PERIOD),
            // The log of the node would show its return.
            Level::Warning if has_standalone_node(out) => None,
            Level::Warning => Some(INCIDENT_GAP),
            Level::Failure if failures().next().is_none() => None,
            Level::Failure if failures().all(|found| self.ends_silently(found)) => Some(INCIDENT_GAP),
            Level::Failure => None,
        }
    }

    /// Returns whether a failure of a serving node can end without a restart, a transfer or any other logged step.
    fn ends_silently(&self, diagnosis: &Diagnosis) -> bool {
        use ResolvedBy::{Reconnect, Rejoin, Setting, Time};
        let is_out = |id| self.history(ClusterId::MAIN, id).is_some_and(|node| node.open_outage().is_some());
        diagnosis.effect == Some(Effect::ClientsFailing)
            && !diagnosis.nodes().any(is_out)
            && matches!(self.resolved_by(diagnosis), Some(Rejoin | Reconnect | Setting | Time))
    }

    fn last_fault(&self, incident: Option<&Incident>, diagnoses: &[&Diagnosis]) -> Option<NaiveDateTime> {
        let mut latest = None;
        for diagnosis in diagnoses.iter().filter(|found| !is_live(found)) {
            // The period of a resolved fault ends with its resolution, and not with a line of its own.
            latest = latest
                .max(diagnosis.latest.map(|own| if diagnosis.is_resolved() { own.from } else { own.to }.instant()));
        }
        let Some(incident) = incident else { return latest };
        for outage in &incident.outages {
            let known = self.history(incident.cluster, &outage.node).and_then(|node| node.outages.get(outage.index));
            latest = latest.max(instant(outage.from).filter(|_| known.is_none_or(|known| !known.is_planned)));
        }
        latest.max(incident.cluster_outages.last().map(|outage| outage.from.instant()))
    }

    fn causes(&self, status: &IncidentStatus, root: Option<&Diagnosis>, open: &[&Diagnosis]) -> Vec<ReportedCause> {
        let cause_of = |found: &Diagnosis, is_root| ReportedCause {
            key: key_of(found),
            title: found.title.clone(),
            is_root,
            is_warning: found.severity < Severity::Error,
            is_inferred: found.source == Source::Model,
            // The wait counts from the first occurrence, because a loop of starts repeats a fault before its wait has passed.
            doubtful_until: instant(found.first_seen.max(status.from)).map(|first| first + self.absence_wait(found)),
        };

        let mut causes = Vec::new();
        match root {
            Some(root) if root.title == status.title => causes.push(cause_of(root, true)),
            // The chain has found what a person did, which says more than any diagnosis.
            _ if !status.cause.is_empty() => causes.push(ReportedCause {
                key: status.title.clone(),
                title: status.title.clone(),
                is_root: true,
                is_warning: false,
                is_inferred: true,
                doubtful_until: None,
            }),
            _ => {}
        }

        for rank in self.document.causes.iter().filter_map(|cause| cause.diagnosis) {
            let found = open.iter().find(|found| found.rank == rank && root.is_none_or(|root| root.rank != rank));
            // The events of the chain tell what the model has found.
            causes.extend(found.filter(|found| found.source != Source::Model).map(|found| cause_of(found, false)));
        }
        causes
    }

    fn status(
        &self,
        incident: Option<&Incident>,
        root: Option<&Diagnosis>,
        open: &[&Diagnosis],
        effect: Impact,
        nodes_out: Vec<NodeId>,
    ) -> IncidentStatus {
        // During a failure, the title and the cause are those of the first screen.
        let headline = root.filter(|root| self.is_headline_of_failure(root));
        let summarized = incident.filter(|_| headline.is_none());
        let on_screen =
            headline.and_then(|root| self.document.causes.iter().find(|cause| cause.diagnosis == Some(root.rank)));
        let cause = on_screen.map(|cause| cause.statement.clone()).or_else(|| summarized?.cause.clone());

        let cluster = cluster_key(self.document.cluster.label.as_deref(), self.document.cluster.name.as_deref());
        let text = |field: fn(&Diagnosis) -> &String| root.map(field).cloned().unwrap_or_default();
        let incident_nodes = || incident.iter().flat_map(|incident| incident.nodes.clone()).collect();

        IncidentStatus {
            number: 0,
            id: String::new(),
            pages: false,
            severity: self.severity(root, open, effect),
            effect,
            nodes_out,
            nodes_missing: Vec::new(),
            cluster: root.map(|root| root.cluster.clone()).or(Some(cluster)).filter(|name| !name.is_empty()),
            title: summarized.map_or_else(|| text(|root| &root.title), |incident| incident.title.clone()),
            cause: cause.unwrap_or_else(|| text(|root| &root.cause)),
            diagnosis_id: text(|root| &root.id),
            rule: text(|root| &root.rule),
            category: text(|root| &root.category),
            node: root.map_or_else(incident_nodes, |root| root.node.clone()),
            node_known: root.is_none_or(|root| root.node_known),
            confidence: root.map_or(1.0, |root| root.confidence),
            first_seen: root.and_then(|root| root.first_seen),
            from: incident.and_then(|incident| incident.from).or(root.and_then(|root| root.first_seen)),
            last_seen: root.and_then(|root| root.last_seen),
            count: root.map_or(0, |root| root.count),
            diagnoses: open.iter().copied().map(to_open_diagnosis).collect(),
        }
    }

    /// Returns the severity of an incident: that of its worst open failure, or of its root cause once nothing is open.
    fn severity(&self, root: Option<&Diagnosis>, open: &[&Diagnosis], effect: Impact) -> Severity {
        if effect >= Impact::SplitBrain {
            return Severity::Critical;
        }
        if open.is_empty() {
            return root.map_or(Severity::Warning, |root| root.severity);
        }
        let failures = open.iter().filter(|diagnosis| self.level_of(diagnosis) == Level::Failure);
        failures.map(|diagnosis| diagnosis.severity).max().unwrap_or(Severity::Warning)
    }

    fn details(
        &self,
        incident: Option<&Incident>,
        root: Option<&Diagnosis>,
        lead: Option<&Diagnosis>,
        status: &IncidentStatus,
        level: Level,
    ) -> IncidentDetails {
        let is_headline = lead.is_some_and(|lead| self.document.headline.diagnosis == Some(lead.rank));
        let check = if is_headline { self.document.next_check() } else { lead.and_then(Diagnosis::next_check) };
        let fix = match lead {
            Some(_) if is_headline && level == Level::Failure => self.document.fix.as_ref(),
            Some(lead) if level == Level::Failure || status.effect != Impact::ClusterDown => {
                self.document.recovery.fix_by_rank.get(&lead.rank)
            }
            _ => self.next_step.filter(|_| status.effect >= Impact::NodeOut),
        };

        let outages = incident.map_or(&[][..], |incident| &incident.cluster_outages);
        IncidentDetails {
            impact: self.describe_impact(incident, status),
            evidence: root.iter().flat_map(|root| &root.evidence).take(MAX_EVIDENCE_LINES).cloned().collect(),
            verify: root.map(|root| root.verify.clone()).unwrap_or_default(),
            remedy: root.map(|root| root.remedy.clone()).unwrap_or_default(),
            leads: if is_headline { self.document.leads.clone() } else { Vec::new() },
            check: check.cloned(),
            success_check: self.document.success_check.clone().filter(|_| is_headline),
            fix: fix.cloned(),
            is_end_unlogged: level == Level::Failure && lead.is_some_and(|lead| self.ends_silently(lead)),
            seconds: incident.and_then(|incident| incident.seconds),
            uncertain_seconds: incident.and_then(|incident| incident.uncertain_seconds),
            uncertain_down_seconds: outages
                .iter()
                .filter_map(ClusterOutage::possible_excess)
                .reduce(i64::saturating_add),
            down_seconds: outages.iter().map(|outage| outage.seconds).reduce(i64::saturating_add),
            split_brain: incident.is_some_and(|incident| incident.split_brain),
            data: incident.map(Incident::data_answer),
        }
    }

    /// Says whether clients can write, and asks for a check if only the silence of the followed logs supports that.
    fn describe_service(&self) -> String {
        let service = self.document.service.clone().unwrap_or_default();
        let is_silent = |node: &&NodeStatus| node.serves == Answer::Probably && node.because == Sign::OwnLog;
        let silent = Vec::from_iter(self.document.now.iter().filter(is_silent));
        match silent.iter().filter_map(|node| node.as_of).max().filter(|_| self.document.serves == Answer::Probably) {
            Some(last) => format!("{service} Check {}: no line since {}.", join_as_prose(&silent), last.format_time()),
            None => service,
        }
    }

    /// Says what clients feel, as far as the followed logs can show it.
    fn describe_impact(&self, incident: Option<&Incident>, status: &IncidentStatus) -> String {
        let nodes = || self.model.nodes_of(incident.map_or(ClusterId::MAIN, |incident| incident.cluster));
        let followed_count = nodes().filter(|node| node.log.is_some()).count();
        let is_complete = nodes().all(|node| node.log.is_some() || node.is_arbitrator);
        let has_observer = self.serving(incident).any(|node| node.log.is_some());
        let out = describe_absences(status);
        let sentences = match status.effect {
            Impact::ClusterDown if self.document.serves == Answer::No => {
                vec!["The cluster is down: no node serves clients.".to_owned()]
            }
            Impact::ClusterDown => vec!["The cluster is down, as far as the followed logs show.".to_owned()],
            Impact::SplitBrain => vec!["Split brain: two primary components accept writes.".to_owned()],
            Impact::DataAtRisk => vec!["Data is at risk.".to_owned(), out],
            Impact::CommitsBlocked if is_complete => vec!["Commits are blocked.".to_owned(), out],
            Impact::CommitsBlocked => vec!["Commits are blocked, as far as the followed logs show.".to_owned(), out],
            Impact::NodeOut if has_observer => vec![out, self.describe_service()],
            Impact::NodeOut if is_complete && followed_count > 1 => vec![out],
            Impact::NodeOut => vec![out, "No followed log shows the other nodes now.".to_owned()],
            Impact::ClientsFailing => vec!["Clients or peers are getting errors.".to_owned()],
            Impact::None => Vec::new(),
        };
        sentences.join(" ").trim_end().to_owned()
    }
}

/// Returns whether a node is joining the cluster at present.
fn is_joining(node: &NodeHistory<'_>) -> bool {
    node.present_state() == Some(OperationalState::Joining)
}

/// Returns whether a server was started without Galera during an incident.
fn ran_standalone(incident: Option<&Incident>) -> bool {
    incident.iter().flat_map(|own| &own.events).any(|event| event.kind == EventKind::Standalone)
}

/// Returns whether one of `nodes` runs without Galera at present.
fn has_standalone_node(nodes: &[&NodeHistory<'_>]) -> bool {
    nodes.iter().any(|node| node.present_state() == Some(OperationalState::Standalone))
}

/// Returns whether a node is in an outage that includes a failure.
fn has_failure_in_outage(node: &NodeHistory<'_>) -> bool {
    node.open_outage().is_some_and(|outage| outage.has_failure)
}

fn to_open_diagnosis(diagnosis: &Diagnosis) -> OpenDiagnosis {
    OpenDiagnosis { rule: diagnosis.rule.clone(), node: diagnosis.node.clone(), severity: diagnosis.severity }
}

/// Returns the sentence that announces an incident as a planned operation, or an empty string if there is none.
fn describe_operation(
    lead: Option<&Diagnosis>,
    out: &[&NodeHistory<'_>],
    status: &IncidentStatus,
    details: &IncidentDetails,
) -> String {
    let is_planned = |node: &&NodeHistory<'_>| node.open_outage().is_some_and(|outage| outage.is_planned);
    match lead {
        Some(lead) => lead.title.clone(),
        None if status.effect == Impact::NodeOut && out.iter().all(is_planned) => {
            format!("Planned shutdown of {}", format_name_list(&status.nodes_out))
        }
        None if status.effect == Impact::ClusterDown => format!("{} All nodes were shut down.", details.impact),
        None => String::new(),
    }
}

/// Returns a sentence such as `db1 and db2 are out of service.`, or an empty string if there are no nodes.
fn describe_nodes_out(nodes: &[NodeId]) -> String {
    match nodes {
        [] => String::new(),
        [only] => format!("{only} is out of service."),
        _ => format!("{} are out of service.", format_name_list(nodes)),
    }
}

/// Names the nodes that are out of service and those that are missing. Returns an empty string if there are none.
pub(super) fn describe_absences(status: &IncidentStatus) -> String {
    let out = describe_nodes_out(&status.nodes_out);
    if status.nodes_missing.is_empty() {
        return out;
    }
    format!("{out} The cluster is still without {}.", format_name_list(&status.nodes_missing)).trim_start().to_owned()
}

fn identity(incident: Option<&Incident>, diagnoses: &[&Diagnosis], outages: &[NodeOutage]) -> Identity {
    let key = |found: &&Diagnosis| match found.effect {
        Some(_) if is_live(found) => LIVE_FAILURE_KEY.to_owned(),
        _ => key_of(found),
    };
    let lines = diagnoses.iter().filter(|found| !is_live(found)).flat_map(|found| &found.evidence);
    let lines = lines.map(|line| (&line.input, line.time));
    let events = incident.iter().flat_map(|incident| &incident.events).map(|event| (&event.input, event.at));
    Identity {
        from: incident.and_then(|incident| instant(incident.from)),
        outages: outages.iter().map(|outage| (outage.node.clone(), instant(outage.from))).collect(),
        diagnoses: diagnoses.iter().map(key).collect(),
        proof: lines.chain(events).find_map(|(input, time)| Some((input.clone(), time?))),
    }
}

fn key_of(diagnosis: &Diagnosis) -> String {
    format!("{} {}", diagnosis.rule, diagnosis.node)
}

/// Returns whether a diagnosis comes from a poll of the running servers.
fn is_live(diagnosis: &Diagnosis) -> bool {
    !matches!(diagnosis.source, Source::Log | Source::Model)
}

pub(super) fn instant(time: Option<ReportTimestamp>) -> Option<NaiveDateTime> {
    time.map(ReportTimestamp::instant)
}
