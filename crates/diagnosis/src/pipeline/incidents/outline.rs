//! Writes the parts of a post-mortem that the logs supply: the key events, the return to service and the prevention.

use galera_rca_document::history::{LogPosition, Transfer};
use galera_rca_document::incident::{Incident, KeyEvent};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, EvidenceRole};
use galera_rca_log::parse::vocabulary::{TransferKind, TransferOutcome};
use galera_rca_model::cluster::{Basis, ClusterModel, NodeHistory, Outage, StateInterval};
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::CLOCK_SKEW;
use galera_rca_rules::schema::{RemedyKind, Risk, Severity};

use crate::diagnose::text::history::log_position;
use galera_rca_text::printable::sanitize;

/// A reader takes in this many events at a glance.
const MAX_KEY_EVENTS: usize = 10;

/// Limits the diagnoses among the key events, which leaves room for the outages.
const MAX_CITED_DIAGNOSES: usize = 4;

/// Limits the advice on prevention to what a team would act on.
const MAX_PREVENTION_STEPS: usize = 3;

/// Returns the events that outline an incident: its causes, then the start and end of each outage, and then the states
/// in between, as far as there is room.
pub(super) fn key_events(
    model: &ClusterModel<'_>,
    outages: &[(&NodeHistory<'_>, &Outage)],
    diagnoses: &[&Diagnosis],
) -> Vec<KeyEvent> {
    let is_cited =
        |diagnosis: &&&Diagnosis| diagnosis.severity >= Severity::Error || diagnosis.rank == diagnoses[0].rank;
    let cited = diagnoses.iter().filter(is_cited).take(MAX_CITED_DIAGNOSES);
    let mut events = Vec::from_iter(cited.filter_map(|diagnosis| diagnosis_event(diagnosis)));
    let mut intermediate = Vec::new();
    for (node, outage) in outages {
        let mut intervals = node.intervals_of(outage).iter().filter(|interval| interval.basis != Basis::Live);
        events.extend(intervals.next().and_then(|first| state_event(model, node, first)));
        if outage.end.is_some() {
            events.extend(intervals.next_back().and_then(|last| state_event(model, node, last)));
        }
        intermediate.extend(intervals.filter_map(|interval| state_event(model, node, interval)));
    }
    events.append(&mut intermediate);
    events.truncate(MAX_KEY_EVENTS);
    events.sort_by(|left, right| (left.at, &left.input, left.line).cmp(&(right.at, &right.input, right.line)));
    events
}

fn diagnosis_event(diagnosis: &Diagnosis) -> Option<KeyEvent> {
    let line = diagnosis.evidence.iter().find(|line| line.role == EvidenceRole::Decisive)?;
    // The line has the time of its own log, whose offset from cluster time is that of the first line.
    let correction = diagnosis.began.zip(diagnosis.first_seen).map(|(began, logged)| began - logged.instant());
    let at = line.time.and_then(|time| time.instant().checked_add_signed(correction.unwrap_or_default()));
    let (description, input) = (diagnosis.title.clone(), line.input.clone());
    Some(KeyEvent { at: at.map(ReportTimestamp::from), description, input, line: line.line })
}

fn state_event(model: &ClusterModel<'_>, node: &NodeHistory<'_>, interval: &StateInterval) -> Option<KeyEvent> {
    let predicate = match interval.state {
        OperationalState::Killed => "went down without a clean shutdown",
        OperationalState::Crashed => "crashed",
        OperationalState::Aborted => "aborted after an error",
        OperationalState::Unreachable => "became unreachable",
        OperationalState::NonPrimary => "lost the primary component",
        OperationalState::Disconnected => "left the cluster",
        OperationalState::Standalone => "started without Galera",
        OperationalState::Joining => "started joining the cluster",
        OperationalState::Stopping => "began to shut down",
        OperationalState::Stopped => "completed its shutdown",
        state if state.is_available() => "returned to service",
        _ => return None,
    };
    let LogPosition { input, line, .. } = log_position(&model.logs()[interval.start.log], interval.start.position);
    let description = format!("{} {predicate}", sanitize(node.name));
    Some(KeyEvent { at: interval.start.at.map(ReportTimestamp::from), description, input, line })
}

/// Returns the advice on prevention in the rules of `diagnoses`. If there is none, it returns the fix for the root cause.
pub(super) fn prevention(diagnoses: &[&Diagnosis]) -> Vec<String> {
    let mut steps = Vec::new();
    for remedy in diagnoses.iter().flat_map(|diagnosis| &diagnosis.remedy) {
        if remedy.detail.kind == RemedyKind::Prevention && !steps.contains(&remedy.step) {
            steps.push(remedy.step.clone());
        }
    }
    steps.truncate(MAX_PREVENTION_STEPS);
    let mut own_remedies = diagnoses.iter().take(1).flat_map(|root| &root.remedy);
    if steps.is_empty()
        && let Some(fix) = own_remedies.find(|fix| fix.detail.kind == RemedyKind::Fix && fix.risk != Risk::DataLoss)
    {
        steps.push(fix.detail.then.as_ref().map_or(&fix.step, |then| &then.fix_text).clone());
    }
    steps
}

/// Adds a sentence for each node that returned to service, with the state transfer that it needed.
pub(in crate::pipeline) fn add_recovery(incident: &mut Incident, transfers: &[Transfer]) {
    let mut ended = Vec::from_iter(incident.outages.iter().filter(|outage| outage.to.is_some()));
    ended.sort_by_key(|outage| outage.to);
    for outage in ended {
        let Some((from, to)) = outage.from.zip(outage.to) else { continue };
        let is_own = |transfer: &&Transfer| {
            let is_within =
                |at: ReportTimestamp| from.instant() <= at.instant() && at.instant() - to.instant() <= CLOCK_SKEW;
            transfer.joiner == outage.node
                && transfer.outcome == TransferOutcome::Complete
                && transfer.requested.is_some_and(is_within)
        };
        let means = match transfers.iter().rfind(is_own) {
            Some(Transfer { kind: kind @ (TransferKind::Sst | TransferKind::Ist), donor: Some(donor), .. }) => {
                format!(", after an {kind} from {donor}")
            }
            Some(_) => ", after a state transfer".to_owned(),
            None => String::new(),
        };
        incident.recovery.push(format!(
            "{} returned to service at {}{means}.",
            outage.node,
            to.format_relative_to(from)
        ));
    }
}
