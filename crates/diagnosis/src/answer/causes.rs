//! Lists the causes of the headline's incident: one entry for each independent fault in force, or else its trigger.
//!
//! The reasons come from the explanation. This module combines those that describe the same fault, and selects
//! the other events. The members that were lost without a known reason are one entry. [`crate::write::causes`] writes the
//! result.

use std::collections::BTreeSet;

use galera_rca_document::assessment::Assessment;
use galera_rca_document::explanation::Reason;
use galera_rca_document::incident::{EventKind, Incident, KeyEvent, select_events};
use galera_rca_document::node_id::NodeId;
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_document::{Diagnosis, Effect, Source};
use galera_rca_model::state::OperationalState;
use galera_rca_model::thresholds::SAME_EVENT_WINDOW;
use galera_rca_plan::state::{Condition, LastService};
use galera_rca_plan::{FixOutline, Repairs};
use galera_rca_rules::schema::Role;
use galera_rca_rules::tag::Tag;

use super::{Answer, Facts};
use crate::answer::planning::Recovery;
use crate::group::faults::FaultKind;
use crate::write::causes::{CauseEntry, EventMeaning, HeadlineEnding, IdlePacemaker, ListedEvent, Statement};

/// The most events that the screen shows.
const MAX_EVENTS: usize = 5;

/// Fewer failed transfers than this are only a detail of a failed start.
const MIN_FAILURES_IN_LOOP: usize = 10;

/// What CAUSE and EVENTS list.
pub(crate) struct Causes<'d> {
    pub entries: Vec<CauseEntry<'d>>,
    pub other_events: Vec<ListedEvent>,
    /// What the headline adds about them.
    pub ending: Option<HeadlineEnding>,
}

/// What the causes are selected from.
struct Context<'d> {
    state: Assessment<'d>,
    facts: &'d Facts<'d>,
    /// The diagnosis and the incident of the headline.
    first: Option<&'d Diagnosis>,
    incident: Option<&'d Incident>,
    repairs: &'d Repairs,
    fix: Option<&'d FixOutline>,
}

impl<'d> Causes<'d> {
    pub(crate) fn select(answer: &'d Answer<'_>, recovery: &'d Recovery) -> Self {
        let context = &Context {
            state: answer.facts.assessment(),
            facts: &answer.facts,
            first: answer.first(),
            incident: answer.incident(),
            repairs: &recovery.repairs,
            fix: recovery.fix.as_ref(),
        };
        let (entries, other_events) = find_causes(context);
        Self { ending: choose_headline_ending(context, &entries), entries, other_events }
    }
}

impl Context<'_> {
    fn kind_of(&self, diagnosis: &Diagnosis) -> FaultKind {
        self.facts.fault_of(diagnosis).kind
    }
}

/// Returns the causes, and the most important events that none of them has. What keeps members out comes before why they
/// have left. Within both groups, the fault of the headline is first, and the others are in chronological order.
fn find_causes<'d>(context: &Context<'d>) -> (Vec<CauseEntry<'d>>, Vec<ListedEvent>) {
    let faults = listed_faults(context);
    let state = state_to_tell(context);
    let mut events = notable_events(context, &Vec::from_iter(state.into_iter().chain(faults.iter().copied())));

    let mut causes = of_faults(context, &faults);
    add_package_restarts(context, &mut causes, &mut events);
    causes.extend(of_outage(context, &mut events, state, &faults));
    if !causes.is_empty() {
        let shutdowns = of_shutdowns(context, &mut events, &causes);
        causes.extend(shutdowns);
    }

    causes.extend(find_idle_pacemaker(context).map(Statement::IdlePacemaker).map(of_statement));
    if causes.is_empty() {
        causes.extend(of_trigger(context, std::mem::take(&mut events)));
    }

    causes.sort_by_cached_key(|cause| {
        let began = start_of_cause(context, cause);
        let is_headline = context.first.is_some_and(|first| cause.diagnosis == Some(first.rank));
        (!is_in_force(context, cause), !is_headline, began.is_none(), began.map(ReportTimestamp::instant))
    });

    (causes, most_important(&events))
}

/// Returns whether an entry is a fault that must be removed, and not only an event that has taken members out of service.
fn is_in_force(context: &Context<'_>, cause: &CauseEntry<'_>) -> bool {
    let fault = cause.diagnosis.and_then(|rank| context.state.diagnosis_with_rank(rank));
    fault.is_some_and(|fault| matches!(context.kind_of(fault), FaultKind::Cause | FaultKind::Symptom))
}

/// Returns the diagnoses that have an entry, by rank: the faults of the explanation and the warnings that hinder the
/// recovery, or the headline's if there is no failure.
fn listed_faults<'d>(context: &Context<'d>) -> Vec<&'d Diagnosis> {
    let Some(headline) = context.first else { return Vec::new() };
    let is_listed = |diagnosis: &&Diagnosis| {
        let is_headline = diagnosis.rank == headline.rank
            && matches!(context.kind_of(diagnosis), FaultKind::Cause | FaultKind::Symptom);
        let is_reason = context.state.explanation.has_fault(diagnosis.rank) || hinders_recovery(context, diagnosis);
        is_headline || (headline.effect.is_some() && is_reason)
    };
    context.state.diagnoses.iter().filter(is_listed).collect()
}

/// Returns the diagnosis that says what the loss of members or a missing bootstrap has led to. That is the headline's,
/// unless a resulting state has a worse effect, or is the wait for the members that can restore the primary component.
fn state_to_tell<'d>(context: &Context<'d>) -> Option<&'d Diagnosis> {
    let headline = context.first?;
    let is_death = is_told_by_event(context, headline);
    let own = matches!(context.kind_of(headline), FaultKind::State | FaultKind::Death).then_some(headline);
    if own.is_some() && !is_death {
        return own;
    }

    let lacks_bootstrap = !context.state.explanation.nodes_kept_out_by(&Reason::NoBootstrap).is_empty();
    let is_needed = |state: &&Diagnosis| {
        let is_wait = (is_death || context.state.is_cluster_down()) && state.tags.contains(&Tag::WaitsForSavedView);
        let is_missing_bootstrap = lacks_bootstrap && own.is_none() && state.tags.contains(&Tag::Bootstrap);
        let is_resulting_state = context.kind_of(state) == FaultKind::State && state.tags.contains(&Tag::MembersAbsent);
        is_resulting_state
            && !state.is_symptom()
            && state.effect.is_some()
            && (state.effect > headline.effect || is_wait || is_missing_bootstrap)
    };
    context.state.diagnoses.iter().find(is_needed).or(own)
}

/// Returns one entry for the members that were lost, the `state` to which that has led, and a missing bootstrap. The
/// losses are moved out of `events`. Beside other `faults`, STATUS is enough for a state alone.
fn of_outage<'d>(
    context: &Context<'d>,
    events: &mut Vec<ListedEvent>,
    state: Option<&'d Diagnosis>,
    faults: &[&'d Diagnosis],
) -> Option<CauseEntry<'d>> {
    // The loss of a node that has returned since is a cause only if nothing else is.
    let is_loss = |listed: &mut ListedEvent| {
        let is_unordered = matches!(listed.event.kind, EventKind::Kill | EventKind::Crash | EventKind::Unreachable);
        (is_unordered || (state.is_some() && package_restart(context, &listed.event).is_some()))
            && (faults.is_empty() || (context.state.is_open_failure() && is_reason(context, &listed.event)))
    };
    let mut cause = of_events(most_important(&Vec::from_iter(events.extract_if(.., is_loss))));

    let statements = [
        find_unlogged_deaths(context),
        find_unlogged_starts(context).filter(|_| faults.is_empty()),
        find_quorum_loss(context, &cause.nodes, faults),
    ];
    cause.statements.extend(statements.into_iter().flatten());

    let waiting = context.state.explanation.nodes_kept_out_by(&Reason::NoBootstrap);
    let has_reason = !cause.events.is_empty() || !cause.statements.is_empty() || !waiting.is_empty();
    let state = state.filter(|state| has_reason || faults.is_empty() || context.kind_of(state) == FaultKind::Death);
    if let Some(state) = state {
        cause = of_outcome(context, state, cause);
    }

    cause.lacks_bootstrap = !waiting.is_empty();
    if cause.lacks_bootstrap && !state.is_some_and(|state| state.tags.contains(&Tag::MembersAbsent)) {
        cause.nodes = Vec::from_iter(BTreeSet::from_iter(cause.nodes.iter().chain(waiting.clone()).cloned()));
        // A cluster also lacks a bootstrap if nobody has tried to start it.
        let is_idle = |node: &NodeId| {
            let has_ended = |state| matches!(state, OperationalState::Stopped | OperationalState::Killed);
            context.state.now.iter().any(|status| status.node == *node && has_ended(status.state))
        };
        let started = Vec::from_iter(waiting.into_iter().filter(|node| !is_idle(node)));
        cause.statements.extend((!started.is_empty()).then_some(Statement::NoBootstrap(started)));
    }
    (!cause.events.is_empty() || !cause.statements.is_empty()).then_some(cause)
}

/// Returns whether the explanation has an event as the reason for the absence of one of its nodes.
fn is_reason(context: &Context<'_>, event: &KeyEvent) -> bool {
    let absences = event.nodes.iter().filter_map(|node| context.state.explanation.absence_of(node));
    let mut reasons = absences.flat_map(|absence| absence.reasons());

    // An event of the chain can stand for repetitions, and for several nodes.
    let is_during =
        |at: &Option<ReportTimestamp>| event.count > 1 || (event.at..=event.until.max(event.at)).contains(at);
    reasons.any(|reason| match reason {
        Reason::Event { event: kind, at } => *kind == event.kind && is_during(at),
        Reason::Change { change } => event.change == Some(*change),
        _ => false,
    })
}

/// Returns the clause that says how an operation on packages has caused a shutdown, which then nobody has ordered.
fn package_restart<'d>(context: &Context<'d>, event: &KeyEvent) -> Option<&'d str> {
    context.state.changes.get(event.change?).filter(|change| change.is_of_packages())?.stop_description.as_deref()
}

/// Moves the shutdowns by packages from `events` to the entry of a missing bootstrap, which they have brought about.
fn add_package_restarts(context: &Context<'_>, causes: &mut [CauseEntry<'_>], events: &mut Vec<ListedEvent>) {
    let is_missing_bootstrap = |cause: &&mut CauseEntry<'_>| {
        let fault = cause.diagnosis.and_then(|rank| context.state.diagnosis_with_rank(rank));
        fault.is_some_and(|fault| fault.tags.contains(&Tag::MissingBootstrap))
    };
    let Some(cause) = causes.iter_mut().find(is_missing_bootstrap) else { return };

    let is_restart = |listed: &mut ListedEvent| {
        package_restart(context, &listed.event).is_some() && is_reason(context, &listed.event)
    };
    cause.events.extend(events.extract_if(.., is_restart));
}

/// Returns one entry for the members that were shut down and need only a start, if `collect` has seen them down beside a
/// serving cluster and none of `causes` has them. Their shutdowns are moved out of `events`.
fn of_shutdowns<'d>(
    context: &Context<'d>,
    events: &mut Vec<ListedEvent>,
    causes: &[CauseEntry<'_>],
) -> Option<CauseEntry<'d>> {
    let needs_only_start = |node: &NodeId| {
        let is_down = context.state.now.iter().any(|status| status.node == *node && status.state.has_ended());
        let mut hosts = context.repairs.state.nodes.iter().filter(|own| own.id == *node).flat_map(|own| &own.host);
        let is_held = hosts.any(|host| host.platform.restarts_servers());
        let has_no_obstacle = context.state.explanation.absence_of(node).is_some_and(|own| own.kept_out_by.is_empty());
        is_down && !is_held && has_no_obstacle && causes.iter().all(|cause| !cause.nodes.contains(node))
    };
    let is_shutdown = |listed: &mut ListedEvent| {
        let event = &listed.event;
        event.kind == EventKind::Stop && is_reason(context, event) && event.nodes.iter().all(needs_only_start)
    };

    if !context.state.is_open_failure() || context.state.is_cluster_down() || context.state.has_only_logs() {
        return None;
    }
    let shutdowns = Vec::from_iter(events.extract_if(.., is_shutdown));
    (!shutdowns.is_empty()).then(|| of_events(shutdowns))
}

/// Returns one entry for each group of diagnoses that describe the same fault.
fn of_faults<'d>(context: &Context<'d>, faults: &[&'d Diagnosis]) -> Vec<CauseEntry<'d>> {
    let mut groups: Vec<(&'d Diagnosis, Vec<&'d Diagnosis>)> = Vec::new();
    for &fault in faults {
        match groups.iter_mut().find(|(first, _)| is_same_fault(context.facts, first, fault)) {
            Some((_, further)) => further.push(fault),
            None => groups.push((fault, Vec::new())),
        }
    }

    groups.into_iter().map(|(first, further)| of_same_fault(context, first, &further)).collect()
}

/// Returns one entry for an outcome and the `losses` of members that have led to it, which may be empty.
fn of_outcome<'d>(context: &Context<'d>, outcome: &'d Diagnosis, losses: CauseEntry<'d>) -> CauseEntry<'d> {
    let mut cause = of_diagnosis(context, outcome);
    cause.nodes = Vec::from_iter(BTreeSet::from_iter(cause.nodes.into_iter().chain(losses.nodes)));

    if let Some(headline) = context.first
        && is_told_by_event(context, headline)
        && headline.rank != outcome.rank
    {
        cause.further_diagnoses.push(headline.rank);
    }

    if losses.events.is_empty() {
        cause.statements.splice(0..0, losses.statements);
    }
    CauseEntry { events: losses.events, ..cause }
}

/// Returns the entry for an incident without a fault: its `events`, or else the cause of the selected incident.
fn of_trigger<'d>(context: &Context<'d>, events: Vec<ListedEvent>) -> Option<CauseEntry<'d>> {
    if !events.is_empty() {
        return Some(of_events(events));
    }

    let incident = context.state.selected_incident().filter(|incident| incident.cause.is_some())?;
    Some(of_statement(Statement::Incident(incident)))
}

/// Returns the time of the first event of a cause, or else the start of its diagnosis.
fn start_of_cause(context: &Context<'_>, cause: &CauseEntry<'_>) -> Option<ReportTimestamp> {
    if let Some(at) = cause.events.first().and_then(|first| first.event.at) {
        return Some(at);
    }

    let fault = context.state.diagnosis_with_rank(cause.diagnosis?)?;
    context.state.start_of(fault)
}

/// Returns the most important of the `listed` events, as many as the screen shows.
fn most_important(listed: &[ListedEvent]) -> Vec<ListedEvent> {
    let events = Vec::from_iter(listed.iter().map(|listed| listed.event.clone()));
    select_events(&events, MAX_EVENTS).into_iter().map(|index| listed[index].clone()).collect()
}

/// Returns the end of the headline of an open failure: the number of its faults, or the only one if the headline is
/// about its effect.
fn choose_headline_ending(context: &Context<'_>, causes: &[CauseEntry<'_>]) -> Option<HeadlineEnding> {
    let headline = context.first.filter(|_| context.state.is_open_failure())?;
    match causes {
        [] => None,
        [only] if let Some(ending) = find_package_restart(context, only) => Some(ending),
        [only] => {
            let fault = context.state.diagnosis_with_rank(only.diagnosis?)?;
            let is_headline = fault.rank == headline.rank || only.further_diagnoses.contains(&headline.rank);
            (!is_headline).then(|| HeadlineEnding::OnlyFault(fault.title.clone()))
        }
        several => Some(HeadlineEnding::FaultCount(several.len())),
    }
}

/// Returns the ending for an outage that an operation on packages has begun. It would otherwise read like a person's mistake.
fn find_package_restart(context: &Context<'_>, cause: &CauseEntry<'_>) -> Option<HeadlineEnding> {
    let stop = &cause.events.last()?.event;
    Some(HeadlineEnding::PackageRestart(package_restart(context, stop)?.to_owned(), stop.nodes.clone()))
}

/// Returns the events of the headline's incident.
fn chain_of<'d>(context: &Context<'d>) -> &'d [KeyEvent] {
    // Advice belongs to no incident, but STATUS mentions the last outage, and so the screen must explain it.
    let last_outage = context
        .state
        .incidents
        .last()
        .filter(|last| context.state.is_only_advice(context.first) && !last.cluster_outages.is_empty());
    context.incident.or(last_outage).map_or(&[][..], |incident| &incident.events)
}

/// Returns whether a diagnosis reports a death that an event tells too, in one line.
fn is_told_by_event(context: &Context<'_>, fault: &Diagnosis) -> bool {
    context.kind_of(fault) == FaultKind::Death
        && chain_of(context).iter().any(|event| event.diagnosis == Some(fault.rank))
}

/// Returns whether two diagnoses describe one fault: one condition that several checks or nodes fail, one firewall, one
/// copied option file, one missing bootstrap, one inconsistency, the symptoms of one failed operation, or one split of the
/// cluster, which each pair of logs shows.
fn is_same_fault(facts: &Facts<'_>, first: &Diagnosis, other: &Diagnosis) -> bool {
    // The comparison has already grouped its objects, and each group needs a repair of its own.
    if first.source == Source::Compare && other.source == Source::Compare {
        return false;
    }

    let have_tag = |tag| first.tags.contains(&tag) && other.tags.contains(&tag);
    let is_split = |fault: &Diagnosis| {
        fault.tags.contains(&Tag::SplitBrain)
            || (fault.tags.contains(&Tag::Bootstrap) && fault.effect == Some(Effect::DataAtRisk))
    };
    let has_same_node = first.nodes().any(|node| other.node.contains(node));
    let has_same_subject = match (facts.fault_of(first).fails(), facts.fault_of(other).fails()) {
        (Some(own), Some(its)) if own.condition().needs_network && its.condition().needs_network && has_same_node => {
            true
        }
        // Another subject of the same condition, such as another unknown option, is another fault.
        (Some(own), Some(its)) => own.overlaps(its) && (has_same_node || first.rule == other.rule),
        _ => first.rule == other.rule,
    };

    let mentions =
        |node: &NodeId| first.node.contains(node) || facts.fault_of(first).root.observed.peers.contains(node);
    has_same_subject
        || (first.is_symptom() && other.is_symptom() && other.nodes().all(mentions))
        || have_tag(Tag::CopiedIdentity)
        || have_tag(Tag::MissingBootstrap)
        || (have_tag(Tag::Inconsistency) && has_same_node)
        || (is_split(first) && is_split(other))
}

/// Returns one entry for several diagnoses of the same fault. It has the statement of `first`, and names the other nodes.
fn of_same_fault<'d>(context: &Context<'d>, first: &'d Diagnosis, further: &[&'d Diagnosis]) -> CauseEntry<'d> {
    let mut cause = of_diagnosis(context, first);
    let nodes = BTreeSet::from_iter(further.iter().copied().flat_map(Diagnosis::nodes));
    let new = Vec::from_iter(nodes.into_iter().filter(|node| !cause.nodes.contains(node)));
    cause.nodes.extend(new.iter().copied().cloned());
    cause.nodes.sort();
    cause.further_diagnoses.extend(further.iter().map(|fault| fault.rank));
    if !new.is_empty() {
        cause.statements.push(Statement::FurtherNodes(new));
    }
    cause
}

fn of_diagnosis<'d>(context: &Context<'d>, fault: &'d Diagnosis) -> CauseEntry<'d> {
    // The weights matter only if they are the fault, or if the fault has cost a node its quorum in this incident.
    let has_cost_quorum =
        is_about_votes(fault) && chain_of(context).iter().any(|event| event.kind == EventKind::Partition);
    let is_loss =
        fault.tags.contains(&Tag::QuorumArithmetic) || (fault.is_symptom() && fault.tags.contains(&Tag::NonPrimary));
    let text = &context.facts.details_of(fault).cause;
    let statement =
        if is_loss || has_cost_quorum { Statement::Fault(text) } else { Statement::FaultWithoutQuorumReason(text) };

    CauseEntry {
        nodes: fault.nodes().cloned().collect(),
        diagnosis: Some(fault.rank),
        fix_step: find_fix_step(context, fault),
        ..of_statement(statement)
    }
}

fn of_statement(statement: Statement<'_>) -> CauseEntry<'_> {
    CauseEntry { statements: vec![statement], ..CauseEntry::default() }
}

/// Returns the number of the first step of FIX that makes a typed repair of `fault`.
fn find_fix_step(context: &Context<'_>, fault: &Diagnosis) -> Option<usize> {
    let repair = fault.remedy.iter().find_map(|remedy| remedy.repair.as_ref())?;
    let mut items = context.fix.into_iter().flat_map(|fix| &fix.items);

    let item = items.find(|item| {
        item.changes.contains(&repair.change) && item.nodes.iter().any(|node| repair.nodes.contains(node))
    })?;
    Some(item.number).filter(|number| *number > 0)
}

fn of_events<'d>(events: Vec<ListedEvent>) -> CauseEntry<'d> {
    let nodes = Vec::from_iter(BTreeSet::from_iter(events.iter().flat_map(|listed| listed.event.nodes.clone())));
    CauseEntry { nodes, events, ..CauseEntry::default() }
}

/// Returns the last loss of quorum, if a node is still non-Primary, and one of the `lost` nodes was among those that it
/// missed.
fn find_quorum_loss<'d>(context: &Context<'d>, lost: &[NodeId], faults: &[&'d Diagnosis]) -> Option<Statement<'d>> {
    let loss = context.state.history.quorum_losses.last()?;

    let is_non_primary = context.state.now.iter().any(|node| node.state == OperationalState::NonPrimary);
    let has_lost_node = lost.iter().any(|node| loss.lost.contains(node));
    let related = faults.iter().filter(|fault| is_about_votes(fault));
    let related = related.map(|fault| &context.facts.details_of(fault).cause).collect();
    (is_non_primary && has_lost_node).then_some(Statement::QuorumLoss { loss, related })
}

/// Returns the events of the headline's incident that are no routine, and that none of `faults` tells.
fn notable_events(context: &Context<'_>, faults: &[&Diagnosis]) -> Vec<ListedEvent> {
    let chain = chain_of(context);
    let has_bootstrap_fault = faults.iter().any(|fault| fault.tags.contains(&Tag::Bootstrap));

    let mut events = Vec::new();
    for (index, event) in chain.iter().enumerate() {
        if !has_bootstrap_fault && event.change.is_none() && is_restart_of_last_member(context, event) {
            events.push(ListedEvent { event: event.clone(), meaning: EventMeaning::RestartOfLastMember });
        } else if is_notable(context, event, index, faults) {
            events.push(ListedEvent { event: event.clone(), meaning: meaning_of(context, event) });
        }
    }

    events.dedup_by(|later, earlier| later.repeats(earlier));
    combine_shutdowns(context, combine_crashes(events, chain))
}

/// Returns whether `event`, which is at `index` in the chain of the headline's incident, adds something to `faults`.
fn is_notable(context: &Context<'_>, event: &KeyEvent, index: usize, faults: &[&Diagnosis]) -> bool {
    // A loss of data or the length of a loop is a fact of its own, even if a fault explains it.
    let is_long_loop = event.kind == EventKind::FailedTransfer && event.count >= MIN_FAILURES_IN_LOOP;
    if event.kind == EventKind::DataLoss || is_long_loop {
        return true;
    }

    let chain = chain_of(context);
    let is_routine = event.importance() < 2
        || (begins_failed_restart(chain, index) && package_restart(context, event).is_none())
        || index < installation_length(chain)
        || (context.state.is_open_failure() && has_passed_without_effect(chain, index));

    let explanation = event.diagnosis.and_then(|rank| context.state.diagnosis_with_rank(rank));
    // The start of a fault that is not in force does not explain an open failure.
    let is_past_fault = event.kind == EventKind::Fault && context.state.is_open_failure();
    // Ending a server that has already failed is a reaction.
    let is_reaction =
        event.kind == EventKind::Kill && !event.is_host_failure && explanation.is_some_and(|death| death.follows_error);

    let is_fault = |event: &KeyEvent| faults.iter().any(|fault| event.diagnosis == Some(fault.rank));
    let is_told = is_fault(event) || event.caused_by.and_then(|cause| chain.get(cause)).is_some_and(is_fault);

    !(is_routine || is_past_fault || is_reaction || is_told || is_repeated_fault(event, explanation, faults))
}

/// Returns what a notable event stands for. That changes only for a loss of contact that a death explains.
fn meaning_of(context: &Context<'_>, event: &KeyEvent) -> EventMeaning {
    let explanation = event.diagnosis.and_then(|rank| context.state.diagnosis_with_rank(rank));
    let has_tag = |tag: Tag| explanation.is_some_and(|explanation| explanation.tags.contains(&tag));

    if event.kind != EventKind::Unreachable || !has_tag(Tag::ServerDeath) {
        EventMeaning::Unchanged
    } else if has_tag(Tag::PeerLost) {
        EventMeaning::LossSeenByPeer
    } else {
        EventMeaning::SuspectedDeath
    }
}

/// Finds the servers that Pacemaker has not tried to start, unless a diagnosis or its own state says why.
fn find_idle_pacemaker<'d>(context: &Context<'d>) -> Option<IdlePacemaker<'d>> {
    let nodes = &context.repairs.state.nodes;
    if context.repairs.state.may_pacemaker_recover() {
        return None;
    }

    let is_of_agent =
        |diagnosis: &&Diagnosis| !diagnosis.is_resolved() && diagnosis.tags.contains(&Tag::PacemakerAgent);
    let of_agent = Vec::from_iter(context.state.diagnoses.iter().filter(is_of_agent));
    let has_member = nodes.iter().any(|node| node.condition.is_member() && !node.is_in_bootstrap_loop);
    if may_agent_wait_for_positions(context) || !(of_agent.is_empty() || has_member) {
        return None;
    }

    let mut held = nodes_held_by_pacemaker(context);
    held.retain(|node| of_agent.iter().all(|diagnosis| !diagnosis.node.contains(node)));
    if context.state.has_every_node_left() && held.len() == nodes.len() {
        return Some(IdlePacemaker::AllStopped);
    }
    if held.is_empty() {
        return None;
    }

    let lacks_log = nodes.iter().any(|node| node.host.is_none() && held.contains(&&node.id));
    let retried = nodes.iter().find(|node| node.condition == Condition::Joining || node.runs.failed_starts > 1);
    Some(match retried {
        _ if lacks_log => IdlePacemaker::LogMissing { held },
        Some(other) => IdlePacemaker::BusyWithOther { held, other: &other.id },
        None => IdlePacemaker::Unexplained { held },
    })
}

/// Returns whether the Pacemaker agent may only be waiting. It starts no server of a stopped cluster until all nodes
/// have reported their positions.
fn may_agent_wait_for_positions(context: &Context<'_>) -> bool {
    let nodes = &context.repairs.state.nodes;
    let have_all_stopped = context.state.is_cluster_stopped() || (nodes.len() > 1 && context.first.is_none());
    nodes.iter().all(|node| !node.condition.accepts_connections()) && !have_all_stopped
}

/// Returns the nodes whose servers Pacemaker may be keeping down.
fn nodes_held_by_pacemaker<'d>(context: &Context<'d>) -> Vec<&'d NodeId> {
    let nodes = &context.repairs.state.nodes;
    let is_managed = nodes.iter().flat_map(|node| &node.host).any(|host| host.platform.restarts_servers());
    let departed =
        if is_managed && context.state.has_only_logs() { context.state.departed_members() } else { Vec::new() };

    let held = nodes.iter().filter(|node| node.may_be_held() || departed.iter().any(|status| status.node == node.id));
    held.map(|node| &node.id).collect()
}

/// Finds the nodes that have probably died although no line says so, because no event or diagnosis can cite that.
fn find_unlogged_deaths<'d>(context: &Context<'d>) -> Option<Statement<'d>> {
    let silent = context
        .state
        .now
        .iter()
        .filter(|node| node.missed_loss().is_some() && node.available_state_at_log_end().is_some());
    let nodes = Vec::from_iter(silent.map(|status| &status.node));
    (!nodes.is_empty() && context.state.has_only_logs()).then_some(Statement::UnloggedDeaths(nodes))
}

/// Finds the servers whose start only their hosts show, if no node is in service.
fn find_unlogged_starts<'d>(context: &Context<'d>) -> Option<Statement<'d>> {
    let waiting = context.repairs.state.nodes.iter().filter(|node| node.awaits_primary);
    let mut nodes = Vec::from_iter(waiting.map(|node| &node.id));
    nodes.retain(|node| context.state.now.iter().any(|status| status.node == **node && !status.awaits_primary()));
    (!nodes.is_empty()).then_some(Statement::UnloggedStarts(nodes))
}

/// Returns whether a diagnosis is no failure yet, but FIX repairs it, or it is in the way of a node that has to join.
fn hinders_recovery(context: &Context<'_>, diagnosis: &Diagnosis) -> bool {
    if diagnosis.effect.is_some() || diagnosis.is_resolved() {
        return false;
    }
    let is_rebuilt =
        |id: &NodeId| context.repairs.state.nodes.iter().any(|node| node.id == *id && node.unique.is_some());
    let mut obstacles =
        context.repairs.obstacles.iter().filter(|obstacle| {
            obstacle.check_id == diagnosis.rule && diagnosis.nodes().all(|node| obstacle.is_on(node))
        });
    obstacles.any(|obstacle| {
        context.fix.is_some_and(|fix| fix.repairs(obstacle))
            || !obstacle.keeps_out.is_empty()
            || diagnosis.nodes().all(is_rebuilt)
    })
}

/// Returns the number of events up to the bootstrap that created the cluster. They are the usual steps of an installation.
fn installation_length(chain: &[KeyEvent]) -> usize {
    let is_first =
        |event: &KeyEvent| event.kind == EventKind::Bootstrap && event.seqno == Some(0) && !event.endangers_data;
    chain.iter().position(is_first).map_or(0, |index| index + 1)
}

/// Returns whether an event is the loss, shutdown or failed start of nodes that have returned since, and brought nothing
/// else about.
fn has_passed_without_effect(chain: &[KeyEvent], index: usize) -> bool {
    let later = &chain[index + 1..];
    let has_returned = |node| {
        later.iter().any(|event| {
            matches!(event.kind, EventKind::Return | EventKind::SeenAgain | EventKind::Bootstrap)
                && event.nodes.contains(node)
        })
    };
    let is_restart =
        chain[index].kind == EventKind::Stop && later.iter().all(|event| event.kind != EventKind::Bootstrap);
    (matches!(chain[index].kind, EventKind::Unreachable | EventKind::FailedStart | EventKind::Abort) || is_restart)
        && chain[index].nodes.iter().all(has_returned)
        && later.iter().all(|event| event.caused_by != Some(index))
}

/// Returns whether an event is only another failed start, or the kill that has interrupted it, of nodes whose fault is listed.
/// To its peers, a server that aborts
/// during its start becomes unreachable.
fn is_repeated_fault(event: &KeyEvent, explanation: Option<&Diagnosis>, faults: &[&Diagnosis]) -> bool {
    let is_after = |fault: &Diagnosis| {
        fault.began.is_some_and(|began| Some(began.instant()) <= event.at.map(ReportTimestamp::instant))
    };
    let is_explained_by = |fault: &Diagnosis| match event.kind {
        EventKind::FailedStart => true,
        EventKind::Kill => fault.tags.contains(&Tag::Interruption) && !event.is_host_failure,
        EventKind::Abort | EventKind::Unreachable => is_after(fault),
        _ => false,
    };
    let has_fault = |node: &NodeId| faults.iter().any(|fault| fault.node.contains(node) && is_explained_by(fault));
    let is_outdated =
        explanation.is_some_and(Diagnosis::is_resolved) && faults.iter().all(|fault| !fault.is_resolved());
    (event.reason.is_none() || is_outdated) && event.nodes.iter().all(has_fault)
}

/// Tells the crash loop of a node in one event. Its `chain` has each cycle as a crash, a failed start or a loss of contact,
/// depending on how far the server got, so none of those counts is that of the loop.
fn combine_crashes(events: Vec<ListedEvent>, chain: &[KeyEvent]) -> Vec<ListedEvent> {
    let loops = chain.iter().filter(|event| event.kind == EventKind::Crash && event.count > 1);
    let looping = BTreeSet::from_iter(loops.flat_map(|event| &event.nodes));
    let is_cycle = |event: &KeyEvent| {
        matches!(event.kind, EventKind::Crash | EventKind::FailedStart | EventKind::Unreachable)
            && event.nodes.iter().all(|node| looping.contains(node))
    };

    let (mut combined, mut told) = (Vec::new(), BTreeSet::new());
    for ListedEvent { mut event, mut meaning } in events {
        // The process list was taken between two cycles.
        if event.kind == EventKind::Kill && !event.is_host_failure && event.nodes.iter().all(|node| told.contains(node))
        {
            continue;
        }
        if is_cycle(&event) {
            event.nodes.retain(|node| event.kind == EventKind::Crash && told.insert(node.clone()));
            let Some(node) = event.nodes.first() else { continue };
            event.at =
                chain.iter().find(|first| is_cycle(first) && first.nodes.contains(node)).and_then(|first| first.at);
            event.count = event.count.max(2);
            meaning = EventMeaning::CrashLoop;
        }
        combined.push(ListedEvent { event, meaning });
    }

    if !told.is_empty() {
        combined.sort_by_key(|listed| listed.event.at.map(ReportTimestamp::truncated_to_second));
    }
    combined
}

/// Combines shutdowns that follow each other closely into one event, which keeps their order. The restart of the last
/// member stays separate.
fn combine_shutdowns(context: &Context<'_>, events: Vec<ListedEvent>) -> Vec<ListedEvent> {
    let is_plain_stop =
        |listed: &ListedEvent| listed.event.kind == EventKind::Stop && listed.meaning == EventMeaning::Unchanged;
    let are_in_turn = |earlier: &ListedEvent, later: &ListedEvent| {
        let gap = earlier.event.at.zip(later.event.at).map(|(earlier, later)| later.instant() - earlier.instant());
        is_plain_stop(earlier)
            && is_plain_stop(later)
            && package_restart(context, &earlier.event) == package_restart(context, &later.event)
            && gap.is_some_and(|gap| gap <= SAME_EVENT_WINDOW)
            && earlier.event.nodes != later.event.nodes
    };

    let mut combined = Vec::new();
    for run in events.chunk_by(are_in_turn) {
        let ListedEvent { mut event, mut meaning } = run[0].clone();
        if run.len() > 1 {
            let stops = run.iter().map(|listed| &listed.event);
            let last_of = |stop: &KeyEvent| stop.until.filter(|_| stop.count == 1).or(stop.at);
            event.nodes = stops.clone().flat_map(|stop| stop.nodes.clone()).collect();
            (event.until, event.count) = (stops.filter_map(last_of).max(), 1);
            meaning = EventMeaning::Shutdowns(package_restart(context, &event).map(str::to_owned));
        }
        combined.push(ListedEvent { event, meaning });
    }
    combined
}

/// Returns whether an event is a shutdown that a failed start or another fault of the same node follows directly.
fn begins_failed_restart(chain: &[KeyEvent], index: usize) -> bool {
    let is_restart = |next: &KeyEvent| {
        matches!(next.kind, EventKind::FailedStart | EventKind::Fault) && next.nodes == chain[index].nodes
    };
    // The last of several shutdowns shows which node has the newest data.
    let follows_shutdown = chain[..index].last().is_some_and(|previous| previous.kind == EventKind::Stop);
    chain[index].kind == EventKind::Stop && !follows_shutdown && chain.get(index + 1).is_some_and(is_restart)
}

/// Returns whether a shutdown has begun the open outage of the cluster, and its node has only tried to join since.
fn is_restart_of_last_member(context: &Context<'_>, stop: &KeyEvent) -> bool {
    let nodes = &context.repairs.state.nodes;
    stop.kind == EventKind::Stop
        && context.state.cluster_outage.is_some_and(|outage| outage.to.is_none() && Some(outage.from) == stop.at)
        && nodes.iter().any(|node| {
            stop.nodes.iter().eq([&node.id])
                && node.last_service == LastService::LastMember
                && node.runs.failed_starts > 0
                && !node.runs.has_tried_bootstrap
        })
}

/// Returns whether a fault is a loss of quorum, or the loss of members.
fn is_about_votes(fault: &Diagnosis) -> bool {
    (fault.source == Source::Model && fault.role != Some(Role::Cause))
        || fault.tags.iter().any(|tag| matches!(tag, Tag::QuorumArithmetic | Tag::Departure | Tag::ServerDeath))
}
