//! Writes the chain of each incident from the events to which [`crate::answer::explanation`] has given their reasons.

use std::collections::BTreeMap;

use chrono::{NaiveDateTime, TimeDelta};
use galera_rca_document::change::HostChange;
use galera_rca_document::incident::{EventKind, Incident, IncidentKind, KeyEvent, select_events};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Evidence, EvidenceRole, Source};
use galera_rca_log::parse::line_prefix::parse_line_prefix;
use galera_rca_model::cluster::chain::{ChainEvent, Change, Death, Mechanism, Transfer};
use galera_rca_model::cluster::data_history::{Formation, Reason, Writes};
use galera_rca_model::cluster::{ClusterModel, Moment};
use galera_rca_model::thresholds::CLOCK_SKEW;
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;

use super::history::Sources;
use super::root::{DataHazard, Root, find_trigger};
use super::{prevention, sentences};
use crate::answer::explanation::ExplainedEvent;
use crate::description::InconsistencyOrigin;
use crate::write::history::log_position;

/// Limits a chain to what fits on a page of a post-mortem. The least important events are left out.
const MAX_EVENTS: usize = 20;

/// The same thing happened to several nodes at once if it happened to them within this time.
const SIMULTANEOUS: TimeDelta = TimeDelta::seconds(5);

const NO_BOOTSTRAP: &str = "no primary component was found, and a start without a bootstrap creates none";

/// An event of a chain before it is written.
#[derive(Clone)]
struct Link<'a> {
    event: ChainEvent<'a>,
    diagnosis: Option<&'a Diagnosis>,
    /// The change that has caused a shutdown, after its index in the document.
    change: Option<(usize, &'a HostChange)>,
    lacks_bootstrap: bool,
    count: usize,
}

/// Adds to `incident` its chain of `events`, and the root cause, the trigger, the recovery and the prevention that follow
/// from that.
pub(super) fn add_chain(
    incident: &mut Incident,
    events: Vec<ExplainedEvent<'_>>,
    hazard: Option<&DataHazard>,
    sources: &Sources<'_>,
) {
    let mut links = Vec::new();
    for ExplainedEvent { event, fault, change, lacks_bootstrap } in events {
        let diagnosis = fault.and_then(|index| sources.diagnoses.get(index));
        let change = change.and_then(|index| Some((index, sources.changes.get(index)?)));
        links.push(Link { count: event.count, event, diagnosis, change, lacks_bootstrap });
    }
    let explaining = Vec::from_iter(links.iter().filter_map(|link| Some(link.diagnosis?.rank)));
    let links = merge_simultaneous(fold_repetitions(drop_implied_starts(links)));

    let own = Vec::from_iter(incident.diagnoses.iter().map(|rank| &sources.diagnoses[rank - 1]));
    let origin_of = |diagnosis: &Diagnosis| sources.details[diagnosis.rank - 1].origin.as_ref();
    let unused = own.iter().filter(|fault| !explaining.contains(&fault.rank));
    let fault_events = unused.filter(|fault| needs_fault_event(fault, origin_of(fault), incident));
    let fault_events = Vec::from_iter(fault_events.filter_map(|fault| fault_event(fault, incident)));
    let (events, links) = write_events(sources.effects.model, &links, fault_events);

    incident.split_brain |= links.iter().flatten().any(|link| is_split_brain(&link.event));
    if let Some(hazard) = hazard {
        (incident.kind, incident.is_split_unproven) = (IncidentKind::Failure, hazard.is_split_unproven);
    }
    if let Some(root) = Root::choose(incident, &events, hazard, sources) {
        (incident.root, incident.title, incident.cause) = root.write(incident);
        let root_event = match root {
            Root::Hazard(hazard, _) => links.iter().position(|link| link.is_some_and(|link| hazard.is(&link.event))),
            Root::Shutdown(_) => None,
            Root::Fault(fault) => events.iter().position(|event| event.diagnosis == Some(fault.rank)),
        };
        incident.trigger = root_event.and_then(|index| find_trigger(&events, index));
    }
    incident.diagnoses.sort_by_key(|rank| Some(*rank) != incident.root);

    incident.events = events;
    for diagnosis in &own {
        if let Some(origin) = origin_of(diagnosis).filter(|origin| !origin.events.is_empty()) {
            add_origin(incident, diagnosis, origin);
        }
    }

    let recoveries = incident.events.iter().filter(|event| event.is_recovery());
    incident.recovery = recoveries.map(|event| event.sentence(incident.from)).collect();
    let has_package_restart =
        links.iter().flatten().flat_map(|link| link.change).any(|(_, change)| change.is_of_packages());
    incident.prevention = prevention::measures(incident, &own, has_package_restart);
}

/// Returns the most important events among `links` and `fault_events` in their order, and the link of each.
fn write_events<'l, 'a>(
    model: &ClusterModel<'_>,
    links: &'l [Link<'a>],
    fault_events: Vec<KeyEvent>,
) -> (Vec<KeyEvent>, Vec<Option<&'l Link<'a>>>) {
    let (mut events, mut sources): (Vec<_>, Vec<_>) = links.iter().map(|link| (write(model, link), Some(link))).unzip();
    for event in fault_events {
        let index = events.partition_point(|other| precedes_fault(other, &event));
        events.insert(index, event);
        sources.insert(index, None);
    }

    let kept = select_events(&events, MAX_EVENTS);
    let sources = Vec::from_iter(kept.iter().map(|&index| sources[index]));
    let with_cause = |(&index, link): (&usize, &Option<&Link<'_>>)| KeyEvent {
        caused_by: link.and_then(|link| find_cause(link, &sources)),
        ..events[index].clone()
    };
    (kept.iter().zip(&sources).map(with_cause).collect(), sources)
}

/// Writes an event without the fault or the change that explains it.
pub(super) fn write_without_reason(model: &ClusterModel<'_>, event: &ChainEvent<'_>) -> KeyEvent {
    write(
        model,
        &Link { event: event.clone(), diagnosis: None, change: None, lacks_bootstrap: false, count: event.count },
    )
}

/// Returns whether a diagnosis that explains no event is important enough to appear in the chain by itself.
fn needs_fault_event(diagnosis: &Diagnosis, origin: Option<&InconsistencyOrigin>, incident: &Incident) -> bool {
    let is_cause = diagnosis.severity >= Severity::Error && !diagnosis.is_symptom() && !diagnosis.follows_error;
    let is_notable = is_cause || Some(diagnosis.rank) == incident.root;
    let has_own_events = origin.is_some_and(|origin| origin.events.iter().any(|event| event.at.is_some()));
    is_notable && diagnosis.source != Source::Model && !has_own_events
}

/// Returns whether `event` comes before the start of a `fault` in a chain.
fn precedes_fault(event: &KeyEvent, fault: &KeyEvent) -> bool {
    let second = |event: &KeyEvent| event.at.map(ReportTimestamp::truncated_to_second);
    // Within one second, a fault follows what people did and precedes the recovery.
    (second(event), event.is_recovery()) <= (second(fault), false)
}

/// Begins the chain with the events that made the nodes differ, and makes the last of them the cause of the vote.
fn add_origin(incident: &mut Incident, diagnosis: &Diagnosis, origin: &InconsistencyOrigin) {
    let count = origin.events.len();
    for event in &mut incident.events {
        let is_effect =
            matches!(event.kind, EventKind::Vote | EventKind::Fault) && event.diagnosis == Some(diagnosis.rank);
        event.caused_by = if is_effect { Some(count - 1) } else { event.caused_by.map(|cause| cause + count) };
    }
    incident.trigger = incident.trigger.map(|trigger| trigger + count);
    let events = origin.events.iter().enumerate().map(|(index, event)| KeyEvent {
        caused_by: index.checked_sub(1),
        diagnosis: Some(diagnosis.rank),
        ..event.clone()
    });
    incident.events.splice(0..0, events);
}

/// Removes the starts that the bootstrap of the same server already implies.
fn drop_implied_starts(mut links: Vec<Link<'_>>) -> Vec<Link<'_>> {
    for index in (0..links.len()).rev() {
        let start = &links[index].event;
        let mut later = links[index + 1..].iter().map(|link| &link.event);
        let next = later.find(|event| event.nodes.contains(&start.nodes[0])).map(|event| &event.change);
        let is_bootstrap = matches!(next, Some(Change::Formed(new)) if new.point.formation == Formation::Bootstrap);
        if is_bootstrap && matches!(start.change, Change::Started) {
            links.remove(index);
        }
    }
    links
}

/// Counts an event under its first occurrence if the node has only repeated the same failures in between.
fn fold_repetitions(links: Vec<Link<'_>>) -> Vec<Link<'_>> {
    // A node that keeps failing and returning would crowd out everything else.
    let is_crowded = links.len() > MAX_EVENTS;
    let mut last_of_node: BTreeMap<Vec<&str>, usize> = BTreeMap::new();
    last_of_node.extend(links.iter().enumerate().map(|(index, link)| (link.event.nodes.clone(), index)));

    let mut folded: Vec<Link<'_>> = Vec::new();
    for (index, link) in links.into_iter().enumerate() {
        let is_last = last_of_node.get(&link.event.nodes) == Some(&index);
        let may_skip_others = is_crowded && !is_last && !link.event.endangers_data();

        match find_first_occurrence(&mut folded, &link, may_skip_others) {
            Some(first) => {
                first.count += link.count;
                first.event.until = link.event.until.or(link.event.line.at);
            }
            None => folded.push(link),
        }
    }
    folded
}

/// Returns the one of `folded` that `link` repeats. Unless it `may_skip_others`, only a retry is a repetition, and the
/// search ends at a new primary component or at another kind of event of the same nodes.
fn find_first_occurrence<'f, 'a>(
    folded: &'f mut [Link<'a>],
    link: &Link<'_>,
    may_skip_others: bool,
) -> Option<&'f mut Link<'a>> {
    let is_retry = |link: &Link<'_>| matches!(link.event.change, Change::StartFailed | Change::TransferFailed(_));
    if !is_retry(link) && !may_skip_others {
        return None;
    }

    for earlier in folded.iter_mut().rev() {
        let has_same_nodes = earlier.event.nodes == link.event.nodes;
        if has_same_nodes && is_alike(earlier, link) {
            return Some(earlier);
        }

        let is_interruption =
            matches!(earlier.event.change, Change::Formed(_)) || (has_same_nodes && !is_retry(earlier));
        if is_interruption && !may_skip_others {
            break;
        }
    }
    None
}

/// Combines the same event on several nodes. Nodes that were shut down at different positions stay apart, because their
/// order decides which one to bootstrap.
fn merge_simultaneous(links: Vec<Link<'_>>) -> Vec<Link<'_>> {
    let mut merged: Vec<Link<'_>> = Vec::new();
    for link in links {
        let is_recent = |earlier: &&mut Link<'_>| {
            earlier.event.line.at.zip(link.event.line.at).is_none_or(|(first, at)| at - first <= SIMULTANEOUS)
        };
        let is_mergeable =
            !matches!(link.event.change, Change::Formed(_) | Change::Discarded(_) | Change::Outvoted { .. });

        let mut same = None;
        for earlier in merged.iter_mut().rev().take_while(is_recent).filter(|_| is_mergeable) {
            if earlier.event.nodes.contains(&link.event.nodes[0]) || matches!(earlier.event.change, Change::Formed(_)) {
                break;
            }
            if is_alike(earlier, &link) && earlier.count == link.count && earlier.event.seqno == link.event.seqno {
                same = Some(earlier);
                break;
            }
        }

        let Some(earlier) = same else {
            merged.push(link);
            continue;
        };
        earlier.event.nodes.extend(link.event.nodes);
        earlier.event.nodes.sort_unstable();
        earlier.event.until = earlier.event.until.max(link.event.until.or(link.event.line.at));
    }
    merged
}

/// Returns whether two events differ only in their nodes, times and positions.
fn is_alike(left: &Link<'_>, right: &Link<'_>) -> bool {
    let rank = |link: &Link<'_>| link.diagnosis.map(|diagnosis| diagnosis.rank);
    let reason = |link: &Link<'_>| (rank(link), link.change.map(|(index, _)| index), link.lacks_bootstrap);
    left.event.change.is_like(&right.event.change) && reason(left) == reason(right)
}

fn is_split_brain(event: &ChainEvent<'_>) -> bool {
    match &event.change {
        Change::Formed(component) => !component.beside.is_empty(),
        Change::Discarded(loss) => loss.divergence.reason == Reason::OtherComponent,
        _ => false,
    }
}

/// Writes a link as an event without its cause. It cites the decisive line of the diagnosis that gives its reason, or
/// else its own line.
fn write(model: &ClusterModel<'_>, link: &Link<'_>) -> KeyEvent {
    let Link { event, diagnosis, change, lacks_bootstrap, count } = link;

    let explanation = diagnosis.filter(|diagnosis| !only_restates(diagnosis, event));
    let reason = match explanation {
        Some(diagnosis) => Some(diagnosis.title.clone()),
        None => lacks_bootstrap.then(|| NO_BOOTSTRAP.to_owned()),
    };

    let place = log_position(&model.logs()[event.line.log], event.line.position);
    let decisive = explanation.and_then(decisive_line);
    let (input, line) = decisive.map_or((place.input, place.line), |line| (line.input.clone(), line.line));

    let times = describe_repetitions(event, *count);
    let stopped_by = change.and_then(|(_, change)| change.stop_description.as_deref());
    KeyEvent {
        kind: sentences::kind_of(&event.change),
        at: event.line.at.map(Into::into),
        until: event.until.map(Into::into),
        nodes: event.nodes.iter().copied().map(NodeId::new).collect(),
        seqno: event.seqno,
        lost_seqnos: lost_seqnos(&event.change),
        count: *count,
        description: sanitize(&format!("{}{times}", sentences::describe(event, stopped_by))),
        caused_by: None,
        diagnosis: diagnosis.map(|diagnosis| diagnosis.rank),
        change: change.map(|(index, _)| index),
        reason,
        endangers_data: event.endangers_data(),
        is_noticed_death: matches!(event.change, Change::Killed { is_time_unknown: false, .. }),
        is_host_failure: matches!(event.change, Change::Killed { manner: Death::WithHost, .. }),
        input,
        line,
        quote: decisive.map(message_of).or_else(|| quote_formation(model, event)),
    }
}

/// Returns the end of the description of an event that has happened `count` times. It is empty for a single one.
fn describe_repetitions(event: &ChainEvent<'_>, count: usize) -> String {
    match (count, &event.change) {
        (0 | 1, _) => String::new(),
        // A repetition can have another donor or position, and the last one may be an event of its own.
        (_, Change::TransferFailed(Transfer { donor: Some(_), .. })) => {
            format!(" (the first of {count}+ failed transfers)")
        }
        _ if event.seqno.is_some() => format!(" (the first of {count}+ times)"),
        // The departures of a node without a log are only estimated from its transfers.
        (_, Change::Left) => " (repeatedly)".to_owned(),
        // Further ones may be told as failed starts.
        (_, Change::Crashed | Change::Unreachable { .. }) => format!(" ({count}+ times)"),
        _ => format!(" ({count} times)"),
    }
}

/// Returns the first and the last seqno that a change is proven to have discarded.
pub(super) fn lost_seqnos(change: &Change<'_>) -> Option<(i64, i64)> {
    let Change::Discarded(loss) = change else { return None };
    let Writes::Proven { first, last, .. } = loss.divergence.writes else { return None };
    Some((first, last))
}

/// Returns whether a diagnosis only restates its event, and gives no reason for it.
fn only_restates(diagnosis: &Diagnosis, event: &ChainEvent<'_>) -> bool {
    let explains_failed_start =
        matches!(event.change, Change::StartFailed) && diagnosis.tags.contains(&Tag::FoundNoPrimary);
    diagnosis.tags.contains(&Tag::Membership)
        || (diagnosis.is_symptom() && !explains_failed_start)
        || diagnosis.source == Source::Model
        || event.endangers_data()
}

/// Returns the words of the line with which a person started a primary component.
fn quote_formation(model: &ClusterModel<'_>, event: &ChainEvent<'_>) -> Option<String> {
    let Change::Formed(component) = &event.change else { return None };
    let is_cited = |line: Moment| {
        let announcements = model.logs()[line.log].event_log.of_kinds(&["bootstrapping"]);
        announcements.iter().any(|(_, timed)| timed.position() == line.position)
    };
    match component.point.formation {
        Formation::Forced => Some("New COMPONENT: primary = yes, bootstrap = yes".to_owned()),
        Formation::Bootstrap if is_cited(event.line) => Some("gcomm: bootstrapping new group".to_owned()),
        _ => None,
    }
}

fn decisive_line(diagnosis: &Diagnosis) -> Option<&Evidence> {
    diagnosis.evidence.iter().find(|line| line.role == EvidenceRole::Decisive)
}

/// Returns a line without its timestamp, thread and level.
fn message_of(line: &Evidence) -> String {
    let message = parse_line_prefix(line.text.as_bytes()).map(|prefix| prefix.message);
    message.map_or_else(|| line.text.clone(), |message| String::from_utf8_lossy(message).into_owned())
}

/// Returns the event for the start of a fault that explains no other event. Returns `None` if it has no line with a time.
fn fault_event(diagnosis: &Diagnosis, incident: &Incident) -> Option<KeyEvent> {
    let line = decisive_line(diagnosis).filter(|_| diagnosis.source == Source::Log)?;
    let at: Option<NaiveDateTime> =
        diagnosis.latest.map(|latest| latest.from.instant()).max(incident.from.map(ReportTimestamp::instant));
    Some(KeyEvent {
        kind: EventKind::Fault,
        at: at.map(Into::into),
        until: None,
        nodes: diagnosis.nodes().cloned().collect(),
        seqno: None,
        lost_seqnos: None,
        count: 1,
        description: diagnosis.title.clone(),
        caused_by: None,
        diagnosis: Some(diagnosis.rank),
        change: None,
        reason: None,
        endangers_data: false,
        is_noticed_death: false,
        is_host_failure: false,
        input: line.input.clone(),
        line: line.line,
        quote: Some(message_of(line)),
    })
}

/// Returns the index of the event that brought `link` about, if its mechanism is known and the chain has that event.
fn find_cause(link: &Link<'_>, chain: &[Option<&Link<'_>>]) -> Option<usize> {
    let is_cause = |other: &ChainEvent<'_>| match &link.event.mechanism {
        Some(Mechanism::Formation(line)) => matches!(other.change, Change::Formed(_)) && other.line == *line,
        Some(Mechanism::LossOf(names)) => {
            use Change::{Aborted, Crashed, Killed, Stopped, Unreachable};
            matches!(other.change, Killed { .. } | Crashed | Aborted | Unreachable { .. } | Stopped)
                && other.nodes.iter().any(|node| names.contains(node))
                && other.line.at <= link.event.line.at.map(|at| at + CLOCK_SKEW)
        }
        None => false,
    };
    chain.iter().rposition(|other| other.is_some_and(|other| is_cause(&other.event)))
}
