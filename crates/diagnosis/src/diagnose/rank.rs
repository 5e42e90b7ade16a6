//! Orders the faults. The order of the fields of [`RankKey`] is the whole policy.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use chrono::NaiveDateTime;
use galera_rca_document::node_id::NodeList;
use galera_rca_document::{CheckResult, Effect, Source};
use galera_rca_model::cluster::incidents::IncidentId;
use galera_rca_model::thresholds::{CLOCK_SKEW, INCIDENT_GAP};
use galera_rca_rules::schema::{ResolvedBy, Role, Severity};
use galera_rca_rules::tables::{StartupOutcome, config_check};
use galera_rca_rules::tag::Tag;

use super::effect::ClusterEffects;
use super::kind::has_killed_all_reporters;
use super::outage::{Failures, StatesAndCauses};
use crate::finding::Finding;
use crate::group::faults::Fault;

/// The position of a fault among the others. A smaller key ranks first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RankKey {
    is_refuted: bool,
    urgency: Urgency,
    effect: Reverse<Option<Effect>>,
    /// The number of later incidents that have a fault of the same urgency and effect.
    newer_incidents: usize,
    /// Another open fault of the same incident began long after the last line of this one, or ended its servers.
    is_superseded: bool,
    role: RoleOrder,
    /// The files show that the cause has been removed.
    is_corrected: bool,
    /// The fault is about single members that were shut down cleanly. They need a start, and no repair of this fault.
    is_on_stopped_nodes: bool,
    /// The fault is over, and another cause of its incident began earlier.
    follows_first_cause: bool,
    is_unconfirmed: bool,
    severity: Reverse<Severity>,
    startup: Reverse<Option<StartupOutcome>>,
    /// [`Finding::precedence`] in percent.
    precedence: Reverse<i64>,
    symptoms: Reverse<usize>,
    began: Option<NaiveDateTime>,
    name: (String, NodeList),
}

/// How urgently a fault needs attention, most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    OpenFailure,
    OpenWarning,
    /// A node that is serving would not return from a restart.
    LatentObstacle,
    /// Any other failure that will or may come unless somebody acts, such as an expiry.
    ComingFault,
    /// A change to all nodes is under way, and makes other advice on the same settings obsolete.
    UnfinishedChange,
    ResolvedFailure,
    ResolvedWarning,
    /// A warning that holds for the whole life of a server process and endangers neither data nor service.
    StandingWarning,
    /// Advice on the configuration.
    Advice,
    Note,
    ResolvedNote,
}

/// How close a finding is to the root cause, closest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RoleOrder {
    Cause,
    /// A symptom, a check or the model shows a fault that has led to a resulting state, such as the death of a server.
    FaultBehindState,
    /// The absence of members has led to it, and another diagnosis says why they are absent.
    ResultingState,
    Symptom,
    /// The line only reports that an earlier step failed.
    FollowsError,
    /// A check of files or status variables.
    Check,
    /// The model shows an effect, but no cause.
    Effect,
}

/// Returns the severity with which `galera-rca check` reports a finding, whatever the analysis has made of it.
fn check_severity(finding: &Finding<'_>) -> Option<Severity> {
    config_check(finding.rule).map(|check| check.severity)
}

impl Urgency {
    fn of(finding: &Finding<'_>) -> Self {
        match (finding.severity, finding.is_open()) {
            (_, true) if finding.has_tag(Tag::UnfinishedChange) && check_severity(finding) == Some(Severity::Info) => {
                Self::UnfinishedChange
            }
            (_, true) if finding.scope.is_advice && check_severity(finding) == Some(Severity::Warning) => Self::Advice,
            (Severity::Info, true) => Self::Note,
            (Severity::Info, false) => Self::ResolvedNote,
            (Severity::Warning, true) if finding.source == Source::Check && finding.role.is_none() => {
                let is_certain = finding.scope.obstacle.as_ref().is_some_and(|obstacle| obstacle.is_certain);
                if is_certain { Self::LatentObstacle } else { Self::ComingFault }
            }
            (Severity::Warning, true) if finding.scope.is_standing => Self::StandingWarning,
            (Severity::Warning, true) => Self::OpenWarning,
            (Severity::Warning, false) => Self::ResolvedWarning,
            (_, true) => Self::OpenFailure,
            (_, false) => Self::ResolvedFailure,
        }
    }

    fn describe(self) -> &'static str {
        match self {
            Self::OpenFailure => "an open failure",
            Self::OpenWarning => "an open warning about service",
            Self::ResolvedFailure => "a resolved failure",
            Self::LatentObstacle => "an obstacle to the next start",
            Self::ComingFault => "a fault that is coming",
            Self::ResolvedWarning => "a resolved warning",
            Self::StandingWarning => "a standing condition",
            Self::UnfinishedChange => "an unfinished change",
            Self::Advice => "advice on the configuration",
            Self::Note => "a note",
            Self::ResolvedNote => "a note on something that is over",
        }
    }
}

impl RankKey {
    /// Returns why this key precedes `next`, as a clause that names the first field in which they differ.
    fn reason_before(&self, next: &Self) -> String {
        if self.is_refuted == next.is_refuted && self.urgency != next.urgency {
            return format!("{} precedes {}", self.urgency.describe(), next.urgency.describe());
        }

        let reasons = [
            (self.is_refuted != next.is_refuted, "a diagnosis that its checks have refuted comes last"),
            (self.effect != next.effect, "the cause of the worse effect comes first"),
            (self.newer_incidents != next.newer_incidents, "a newer incident precedes an older one"),
            (self.is_superseded != next.is_superseded, "a much later fault of the same incident comes first"),
            (
                self.role != next.role && next.role == RoleOrder::ResultingState,
                "a fault precedes the state that it has led to",
            ),
            (self.role != next.role, "a cause precedes a symptom, and both precede checks and unexplained effects"),
            (self.is_corrected != next.is_corrected, "a cause that has been corrected comes later"),
            (
                self.is_on_stopped_nodes != next.is_on_stopped_nodes,
                "a fault on a node that was then shut down comes later",
            ),
            (
                self.follows_first_cause != next.follows_first_cause,
                "an incident that is over is led by its first cause",
            ),
            (self.is_unconfirmed != next.is_unconfirmed, "a diagnosis that a check has confirmed comes first"),
            (self.severity != next.severity, "the higher severity comes first"),
            (self.startup != next.startup, "the worse effect on startup comes first"),
            (self.precedence != next.precedence, "the rule that fits the evidence better comes first"),
            (self.symptoms != next.symptoms, "the diagnosis that explains more symptoms comes first"),
            (self.began != next.began, "the earlier fault comes first"),
        ];

        let first_difference = reasons.into_iter().find(|(differs, _)| *differs);
        first_difference.map_or("equal diagnoses are ordered by rule and node", |(_, reason)| reason).to_owned()
    }
}

/// What the key of a fault needs to know about the other faults, so that thousands of them are not compared in pairs.
struct RankContext<'f, 'a> {
    faults: &'f [Fault<'a>],
    /// The effect by which each fault ranks.
    effects: Vec<Option<Effect>>,
    outage: StatesAndCauses,
    /// The start of each incident, and the indexes of its faults.
    by_incident: BTreeMap<Option<IncidentId>, (Option<NaiveDateTime>, Vec<usize>)>,
    /// The sorted, distinct starts of the incidents that have a fault of each urgency and effect.
    incident_starts: BTreeMap<(Urgency, Option<Effect>), Vec<NaiveDateTime>>,
    /// The start of the last incident that has an error.
    last_failure: Option<NaiveDateTime>,
}

impl<'f, 'a> RankContext<'f, 'a> {
    fn new(faults: &'f [Fault<'a>], cluster: &ClusterEffects<'_>) -> Self {
        let mut by_incident = BTreeMap::new();
        for (index, fault) in faults.iter().enumerate() {
            let incident = fault.root.scope.incident;
            let start = incident.and_then(|id| cluster.incidents.get(id).from);
            by_incident.entry(incident).or_insert((start, Vec::new())).1.push(index);
        }

        let mut effects = Vec::new();
        for fault in faults {
            let (_, related) = &by_incident[&fault.root.scope.incident];
            effects.push(ranked_effect(fault, related.iter().map(|index| &faults[*index])));
        }

        let outage = Failures::partition(faults).0.states_and_causes(cluster);
        raise_effects_to_state(&mut effects, &outage);

        let mut incident_starts = BTreeMap::<_, Vec<_>>::new();
        let mut last_failure = None;
        for (fault, &effect) in faults.iter().zip(&effects) {
            let (start, _) = &by_incident[&fault.root.scope.incident];
            incident_starts.entry((Urgency::of(&fault.root), effect)).or_default().extend(*start);
            if fault.root.severity >= Severity::Error {
                last_failure = last_failure.max(*start);
            }
        }
        for starts in incident_starts.values_mut() {
            starts.sort();
            starts.dedup();
        }

        Self { faults, effects, outage, by_incident, incident_starts, last_failure }
    }

    /// Returns the urgency by which a finding ranks.
    fn ranked_urgency(&self, finding: &Finding<'_>) -> Urgency {
        let precedes_failure = finding.observed.latest.is_some_and(|(_, end)| self.last_failure > Some(end));
        let is_event = finding.scope.resolved_by == Some(ResolvedBy::Time);
        match Urgency::of(finding) {
            // A warning about a single event stays open for a day, but must not hide an incident that has followed it.
            Urgency::OpenWarning if is_event && precedes_failure => Urgency::ResolvedWarning,
            urgency => urgency,
        }
    }

    /// Counts the incidents that began after that of `finding`, and have a fault of this urgency and effect.
    fn count_newer_incidents(&self, finding: &Finding<'_>, urgency: Urgency, effect: Option<Effect>) -> usize {
        // A finding without an incident applies now, so no incident is newer.
        let Some((Some(start), _)) = self.by_incident.get(&finding.scope.incident) else { return 0 };
        let Some(starts) = self.incident_starts.get(&(urgency, effect)) else { return 0 };
        starts.len() - starts.partition_point(|other| other <= start)
    }

    /// Returns the faults of this urgency and effect in the incident of `finding`, which may be among them. There are
    /// none unless that incident has a start.
    fn competitors(&self, finding: &Finding<'_>, urgency: Urgency, effect: Option<Effect>) -> Vec<Competitor<'f, 'a>> {
        let Some((Some(_), related)) = self.by_incident.get(&finding.scope.incident) else { return Vec::new() };

        let mut competitors = Vec::new();
        for &index in related {
            let root = &self.faults[index].root;
            if self.effects[index] == effect
                && Urgency::of(root) == urgency
                && let Some((began, _)) = root.observed.latest
            {
                competitors.push(Competitor { root, began, is_behind_state: self.outage.causes.contains(&index) });
            }
        }
        competitors
    }
}

/// A fault that has the same incident, urgency and effect as the one whose key is computed.
struct Competitor<'f, 'a> {
    root: &'f Finding<'a>,
    /// The start of its most recent occurrence.
    began: NaiveDateTime,
    is_behind_state: bool,
}

/// Gives the faults behind a resulting state the effect of that state, if it is worse than all of theirs. If each fault
/// has only taken a member out of service, they have that effect together.
fn raise_effects_to_state(effects: &mut [Option<Effect>], outage: &StatesAndCauses) {
    let [of_causes, of_states] =
        [&outage.causes, &outage.states].map(|indexes| indexes.iter().filter_map(|index| effects[*index]).max());
    for index in outage.causes.iter().filter(|_| of_causes < of_states) {
        effects[*index] = of_states;
    }
}

/// Returns the faults in rank order, and a sentence for each that says why it has its rank.
pub(super) fn rank<'a>(faults: Vec<Fault<'a>>, cluster: &ClusterEffects<'_>) -> (Vec<Fault<'a>>, Vec<String>) {
    let context = RankContext::new(&faults, cluster);
    let keys = Vec::from_iter((0..faults.len()).map(|index| rank_key(index, &context)));
    let mut ranked = Vec::from_iter(keys.into_iter().zip(faults));
    ranked.sort_by(|(left, _), (right, _)| left.cmp(right));
    let reasons = explain_ranks(&ranked);
    (ranked.into_iter().map(|(_, fault)| fault).collect(), reasons)
}

fn explain_ranks(ranked: &[(RankKey, Fault<'_>)]) -> Vec<String> {
    if ranked.len() == 1 {
        return vec!["It is the only diagnosis.".to_owned()];
    }

    let mut reasons = Vec::new();
    for (pair, rank) in ranked.windows(2).zip(1..) {
        let [(key, fault), (next_key, next)] = pair else { continue };
        let (rule, next_rule) = (fault.root.rule, next.root.rule);
        let reason = key.reason_before(next_key);
        tracing::info!("rank {rank} {rule} precedes rank {} {next_rule}: {reason}", rank + 1);

        if rank == 1 {
            reasons.push(format!("It ranks above {next_rule} because {reason}."));
        }
        reasons.push(format!("It ranks below {rule} because {reason}."));
    }
    reasons
}

/// Returns the effect by which a fault ranks. A symptom in the logs does not overtake the causes that precede it in its
/// incident, because a member that was already out of service has contributed to the later loss of quorum.
fn ranked_effect<'f, 'a: 'f>(fault: &Fault<'_>, of_incident: impl Iterator<Item = &'f Fault<'a>>) -> Option<Effect> {
    let symptom = &fault.root;
    // A difference between members may be months old, so it must not hide why a member or the cluster is down now.
    if symptom.source == Source::Compare {
        return fault.effect.min(Some(Effect::ClientsFailing));
    }

    let is_earlier_cause = |other: &&Fault<'_>| {
        let cause = &other.root;
        let is_earlier = cause.observed.began <= symptom.observed.began;
        // Restoring the contact with a server would not help after it has died with the others.
        let is_ended_by_death = symptom.scope.tags.contains(&Tag::ServerDeath)
            && cause.scope.resolved_by == Some(ResolvedBy::Reconnect)
            && cause.nodes().all(|node| symptom.nodes().any(|dead| dead == node));
        !is_ended_by_death && cause.role == Some(Role::Cause) && is_earlier
    };
    if symptom.source != Source::Log || (symptom.role == Some(Role::Cause) && !symptom.observed.follows_error) {
        return fault.effect;
    }
    let causes = of_incident.filter(|other| !other.root.observed.follows_error).filter(is_earlier_cause);
    causes.filter_map(|cause| cause.effect).max().map_or(fault.effect, |worst| fault.effect.min(Some(worst)))
}

/// Returns when the latest occurrence of a fault first showed, in its own lines or in those of the peers.
fn first_sign_of(finding: &Finding<'_>) -> Option<NaiveDateTime> {
    let (began, _) = finding.observed.latest?;
    Some(finding.observed.first_lost_contact.map_or(began, |lost| lost.min(began)))
}

/// Returns the key of the fault at `index` in `context`.
fn rank_key(index: usize, context: &RankContext<'_, '_>) -> RankKey {
    let (fault, effect, outage) = (&context.faults[index], context.effects[index], &context.outage);
    let root = &fault.root;
    let urgency = context.ranked_urgency(root);
    let competitors = context.competitors(root, urgency, effect);

    let check = if root.source == Source::Check { config_check(root.rule) } else { None };
    let logged_symptoms = root.observed.explains.iter().filter(|symptom| symptom.count > 0).count();

    RankKey {
        is_refuted: fault.is_refuted(),
        urgency,
        effect: Reverse(effect),
        newer_incidents: context.count_newer_incidents(root, urgency, effect),
        is_superseded: is_superseded(root, outage.causes.contains(&index), &competitors),
        role: match role_order(fault) {
            role if outage.causes.contains(&index) => role.min(RoleOrder::FaultBehindState),
            role if outage.states.contains(&index) => role.max(RoleOrder::ResultingState),
            role => role,
        },
        is_corrected: fault.is_corrected,
        is_on_stopped_nodes: root.scope.is_on_stopped_nodes && effect == Some(Effect::MemberOut),
        follows_first_cause: follows_first_cause(root, &competitors),
        is_unconfirmed: !fault.has_check_result(CheckResult::Confirmed),
        severity: Reverse(root.severity),
        startup: Reverse(check.and_then(|check| check.startup)),
        precedence: Reverse((root.precedence * 100.0).round() as i64),
        symptoms: Reverse(logged_symptoms + fault.symptoms.len()),
        began: root.observed.began,
        name: (root.rule.to_owned(), root.nodes().collect()),
    }
}

/// Returns whether a finding is open, and one of its competitors began long after its last line or ended its servers.
fn is_superseded(finding: &Finding<'_>, is_behind_state: bool, competitors: &[Competitor<'_, '_>]) -> bool {
    if !finding.is_open() {
        return false;
    }
    let Some((_, end)) = finding.observed.latest else { return false };

    competitors.iter().any(|other| {
        // However long after a fault somebody starts a server, its wait and its symptoms are no new fault.
        let is_much_later = other.began - end > INCIDENT_GAP && (!is_behind_state || other.is_behind_state);
        is_much_later || has_killed_all_reporters(other.root, finding)
    })
}

/// Returns whether a finding is over, and a cause among its competitors showed earlier.
fn follows_first_cause(finding: &Finding<'_>, competitors: &[Competitor<'_, '_>]) -> bool {
    if finding.is_open() {
        return false;
    }
    let Some(mut first_sign) = first_sign_of(finding) else { return false };

    let mut first_other_cause: Option<NaiveDateTime> = None;
    for competitor in competitors {
        let other = competitor.root;
        // The loss of contact with a node is often only the first sign of a fault that a later finding names,
        // and several losses of contact are stages of one network fault.
        let is_lost_contact = other.scope.resolved_by == Some(ResolvedBy::Reconnect);
        let is_same_fault = finding.scope.resolved_by == Some(ResolvedBy::Reconnect)
            || other.nodes().any(|node| finding.nodes().any(|own| own == node));

        if is_lost_contact && is_same_fault {
            first_sign = first_sign.min(competitor.began);
        } else if other.role == Some(Role::Cause) && !other.observed.follows_error {
            first_other_cause = first_other_cause.into_iter().chain(first_sign_of(other)).min();
        }
    }

    first_other_cause.is_some_and(|other| first_sign - other > CLOCK_SKEW)
}

/// Returns how close a fault is to the root cause.
fn role_order(fault: &Fault<'_>) -> RoleOrder {
    let root = &fault.root;
    match root.role {
        _ if root.source == Source::Model => RoleOrder::Effect,
        Some(_) if root.observed.follows_error || fault.is_consequence => RoleOrder::FollowsError,
        Some(Role::Cause) => RoleOrder::Cause,
        Some(_) => RoleOrder::Symptom,
        None => RoleOrder::Check,
    }
}
