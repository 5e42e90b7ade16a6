//! Builds the fields of one diagnosis, in full or in brief.

use std::collections::BTreeSet;

use galera_rca_document::{
    AlternativeCause, CheckResult, Diagnosis, DiagnosisCheck, Document, Evidence, EvidenceRole, RemedyStep,
};
use galera_rca_model::template::template;
use galera_rca_rules::schema::RemedyKind;

use super::shown::Shown;
use super::{Block, Detail, Item, field, text_field};
use crate::labels::describe_faulty_node;
use crate::labels::describe_location;
use crate::summary;

/// Maximum number of evidence lines in a condensed report.
const MAX_EVIDENCE_LINES: usize = 4;

/// Returns the rule id and confidence of a diagnosis, when and how often it occurred, and whether it is resolved.
pub(super) fn facts(diagnosis: &Diagnosis) -> Block<'_> {
    let occurrences = describe_occurrences(diagnosis);
    let lines = [summary::describe_rule(diagnosis), occurrences, diagnosis.recovery_note().unwrap_or_default()];
    field("", lines.map(Item::Lead))
}

/// Says when and how often the lines of a diagnosis were logged. May be empty.
pub(super) fn describe_occurrences(diagnosis: &Diagnosis) -> String {
    let time = diagnosis.first_seen.map(|first| first.format_range(diagnosis.last_seen));
    let times = (diagnosis.count > 1).then(|| format!("{} times", diagnosis.count));
    time.into_iter().chain(times).collect::<Vec<_>>().join(", ")
}

/// Returns the fields of a diagnosis other than its [`facts`] and [`cause_and_result`], without what is `shown` already.
pub(super) fn details<'a>(
    document: &Document,
    diagnosis: &'a Diagnosis,
    detail: Detail<'_>,
    shown: &Shown,
) -> Vec<Block<'a>> {
    let is_condensed = matches!(detail, Detail::Condensed);
    let lines = if is_condensed {
        distinct_evidence(diagnosis, MAX_EVIDENCE_LINES)
    } else {
        diagnosis.evidence.iter().collect()
    };
    let mut blocks = crash_and_release(diagnosis, shown);
    blocks.push(text_field("NODE", shown.unless_shown(describe_faulty_node(diagnosis))));
    blocks.push(field("EVIDENCE", [Item::Evidence(diagnosis, lines)]));
    blocks.extend(diagnosis.verify.iter().map(|check| check_field(check, shown)));
    blocks.push(remedies_field(document, diagnosis, shown));
    let sources = Item::Sources(if is_condensed { &[] } else { &diagnosis.references });
    blocks.extend([
        text_field("WHY", Some(&diagnosis.why)),
        text_field("IMPACT", Some(&diagnosis.impact)),
        field("UNKNOWN", undecided_items(diagnosis)),
        field("SYMPTOMS", symptom_items(diagnosis)),
        field("OTHER CAUSES", alternative_items(diagnosis, shown)),
        field("RULE", [Item::Command(format!("galera-rca rules show {}", diagnosis.rule)), sources]),
    ]);
    blocks
}

/// Returns the facts, the cause, one evidence line, the first check and a fix that can be pasted.
pub(super) fn brief<'a>(document: &Document, diagnosis: &'a Diagnosis, shown: &Shown) -> Vec<Block<'a>> {
    let mut blocks = vec![facts(diagnosis)];
    blocks.extend(cause_and_result(diagnosis, shown));
    blocks.push(field("EVIDENCE", [Item::Evidence(diagnosis, distinct_evidence(diagnosis, 1))]));
    blocks.extend(diagnosis.verify.first().map(|check| check_field(check, shown)));
    let remedies = further_remedies(document, diagnosis, shown);
    let with_paste = remedies.iter().copied().find(|remedy| !remedy.paste.is_empty());
    if let Some(remedy) = with_paste.or(remedies.first().copied().filter(|_| !document.startup.is_empty())) {
        blocks.push(
            if with_paste.is_some() && document.corrections.iter().any(|patch| patch.adds_line(&remedy.paste)) {
                field("FIX", [Item::Step(None, "Apply the diff below.".to_owned(), remedy.risk)])
            } else {
                field("FIX", step_items(remedy, None))
            },
        );
    }
    blocks
}

/// Returns a command with the words that say where to run it.
pub(super) fn command_on<'a>(location: &str, command: &str) -> [Item<'a>; 2] {
    [Item::Lead(format!("On {}:", describe_location(location))), Item::Command(command.to_owned())]
}

/// Returns the cause of a diagnosis, and what `verify` has found.
pub(super) fn cause_and_result<'a>(diagnosis: &Diagnosis, shown: &Shown) -> [Block<'a>; 2] {
    let result = diagnosis.verified.as_ref().and_then(|answer| shown.unless_shown(answer.summary()));
    [text_field("CAUSE", shown.rest_of(&diagnosis.cause)), text_field("RESULT", result)]
}

/// Returns the remedies of a rule that FIX does not have. None of them starts, stops or rebuilds a server, because only the
/// plan has the guards for that.
fn further_remedies<'a>(document: &Document, diagnosis: &'a Diagnosis, shown: &Shown) -> Vec<&'a RemedyStep> {
    let mut further = Vec::new();
    for (index, remedy) in diagnosis.remedy.iter().enumerate() {
        let is_repair_shown = shown.has_fix() && document.recovery.remedies_in_fix.contains(&(diagnosis.rank, index));
        let is_text_shown = shown.has(&remedy.step) && shown.has(&remedy.paste);
        if !remedy.kind.is_left_to_planner(remedy.risk) && !is_repair_shown && !is_text_shown {
            further.push(remedy);
        }
    }
    further
}

fn remedies_field<'a>(document: &Document, diagnosis: &'a Diagnosis, shown: &Shown) -> Block<'a> {
    let remedies = further_remedies(document, diagnosis, shown);
    let is_numbered = remedies.len() > 1;
    let steps =
        remedies.into_iter().zip(1..).flat_map(|(remedy, number)| step_items(remedy, is_numbered.then_some(number)));

    // The remedies of a rule are written for any cluster, and FIX on the first screen is the plan for this one.
    if document.fix.is_some() && (document.headline.diagnosis == Some(diagnosis.rank) || diagnosis.effect.is_some()) {
        return field("FURTHER STEPS", steps);
    }
    let needs_plan = diagnosis.remedy.iter().any(|remedy| remedy.kind.is_left_to_planner(remedy.risk));
    field("FIX", steps.chain((needs_plan && !diagnosis.is_resolved()).then(|| Item::Text(USE_PLAN.to_owned()))))
}

/// Takes the place of the remedies that operate a server.
const USE_PLAN: &str = "Start, stop or rebuild a server only as the runbook says, because it protects the data.";

fn step_items(remedy: &RemedyStep, number: Option<usize>) -> [Item<'_>; 2] {
    let label = if remedy.kind == RemedyKind::Alternative { "Alternative: " } else { "" };
    [Item::Step(number, format!("{label}{}", remedy.with_warning()), remedy.risk), Item::Command(remedy.paste.clone())]
}

/// Returns a check command with its result if it was run, and how to interpret its output unless the result is
/// conclusive. Of the check on the first screen, it has only what that has left out.
fn check_field<'a>(check: &'a DiagnosisCheck, shown: &Shown) -> Block<'a> {
    if shown.has(&check.run) && shown.has(&check.confirmation()) {
        let variants = check.node_variants.iter().flat_map(|other| command_on(&other.on, &other.run));
        return field("NOTE", variants.chain(shown.unless_shown(check.refutation()).map(Item::Text)));
    }

    // The reason why a check was not run is already shown with the diagnosis and in the verification plan.
    let answer = check.answer.as_ref().filter(|answer| answer.result != CheckResult::NotRun);
    // Only a read-only command is labeled CHECK. A custom rule can have commands that change something.
    let (label, warning) = if check.safe { ("CHECK", "") } else { ("TEST", " (not read-only)") };
    let lead = if answer.is_some() { "Already checked on" } else { "On" };
    let lead = format!("{lead} {}{warning}:", describe_location(&check.on));
    let mut items = vec![Item::Lead(lead), Item::Command(check.run.clone())];
    match answer {
        Some(answer) => items.push(Item::Outcome(answer)),
        None => items.extend(check.node_variants.iter().flat_map(|other| command_on(&other.on, &other.run))),
    }
    if !answer.is_some_and(|answer| matches!(answer.result, CheckResult::Confirmed | CheckResult::Refuted)) {
        items.extend([Item::Lead(check.missing_values_note()), Item::Command(check.lookup_command.clone())]);
        items.push(Item::Text(format!("{} {}", check.confirmation(), check.refutation())));
    }
    field(label, items)
}

fn undecided_items(diagnosis: &Diagnosis) -> Vec<Item<'_>> {
    let Some(undecided) = &diagnosis.undecided else { return Vec::new() };
    let question = format!("The input does not show whether this is true now: {}", undecided.requirement);
    vec![Item::Text(question), Item::Command(undecided.run.clone())]
}

/// Returns the symptoms that are folded under a diagnosis, with one entry per rule.
fn symptom_items(diagnosis: &Diagnosis) -> Vec<Item<'_>> {
    let mut listed_rules = BTreeSet::new();
    let mut items = Vec::new();
    for first in diagnosis.explains.iter().filter(|symptom| listed_rules.insert(&symptom.rule)) {
        let symptoms = diagnosis.explains.iter().filter(|symptom| symptom.rule == first.rule);
        let count: u64 = symptoms.clone().map(|symptom| symptom.count).sum();
        let nodes: Vec<String> = symptoms.map(|symptom| symptom.node.to_string()).collect();
        let times = if count > 1 { format!(", {count} times") } else { String::new() };
        items.push(Item::Entry(format!("{} ({}{times})", first.title, nodes.join(", "))));
    }
    items
}

fn alternative_items<'a>(diagnosis: &'a Diagnosis, shown: &Shown) -> Vec<Item<'a>> {
    let mut items = Vec::from_iter(diagnosis.settled.iter().map(|settled| Item::Entry(settled.summary())));
    let is_shown =
        |likely: &&AlternativeCause| !likely.repair.is_empty() && shown.has(&likely.check) && shown.has(&likely.repair);
    for alternative in diagnosis.alternatives.iter().filter(|likely| !is_shown(likely)) {
        items.push(Item::Entry(alternative.cause.clone()));
        if !alternative.check.is_empty() {
            items.extend(command_on(&alternative.on, &alternative.check));
        }
        if !alternative.confirms.is_empty() && alternative.answer.is_none() {
            items.push(Item::Text(format!("Confirmed if {}.", alternative.confirms)));
        }
        let lookup = &alternative.lookup_command;
        if !lookup.is_empty() && diagnosis.verify.first().is_none_or(|first| first.lookup_command != *lookup) {
            items.extend([Item::Lead("To find the missing values, run:".to_owned()), Item::Command(lookup.clone())]);
        }
        items.push(Item::Text(alternative.repair.clone()));
        items.extend(alternative.answer.as_ref().map(Item::Outcome));
    }
    items
}

/// Returns up to `max_lines` of the decisive evidence followed by the supporting evidence. Of lines that differ only in
/// numbers, only the first from each node is kept.
fn distinct_evidence(diagnosis: &Diagnosis, max_lines: usize) -> Vec<&Evidence> {
    let of_role = |role| diagnosis.evidence.iter().filter(move |line| line.role == role);
    let mut seen_templates = BTreeSet::new();
    let lines = of_role(EvidenceRole::Decisive).chain(of_role(EvidenceRole::Supports));
    lines.filter(|line| seen_templates.insert((&line.node, template(line.text.as_bytes())))).take(max_lines).collect()
}

/// Returns the place of a crash with its first frames, and what is known about the release.
fn crash_and_release<'a>(diagnosis: &Diagnosis, shown: &Shown) -> Vec<Block<'a>> {
    let mut blocks = Vec::new();
    if let Some(crash) = &diagnosis.crash {
        let stack = (crash.is_unexplained && !crash.frames.is_empty()).then(|| Item::Command(crash.frames.join("\n")));
        blocks.push(field(
            "CRASH",
            shown.unless_shown(crash.description.clone()).map(Item::Lead).into_iter().chain(stack),
        ));
    }
    blocks.extend(diagnosis.release_advice.iter().map(|advice| text_field("RELEASE", shown.unless_shown(advice))));
    blocks
}
