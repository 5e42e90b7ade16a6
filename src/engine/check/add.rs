//! Findings become diagnoses of a document: filled in, ranked among those that are there, or joined to one that they
//! explain.

use std::cmp::Ordering;

use super::finding::{Finding, Proof};
use crate::document::printable::printable;
use crate::document::{
    CommandKind, Diagnosis, Document, Evidence, EvidenceRole, Explained, Remedy, Verify, place_name,
};
use crate::engine::diagnose::assemble::reference;
use crate::engine::diagnose::fill::{self, Lookup};
use crate::rules::placeholder::{Piece, pieces};
use crate::rules::schema::{CaptureType, CommandClass, RunOn, Severity};
use crate::rules::tables::{Practice, practice};

/// Lines shown per finding.
const MOST_EVIDENCE: usize = 16;

/// Puts findings into a document: its diagnoses, their ranks and the verdict are right afterwards.
///
/// Findings whose practice is not known are left out; a test holds that there are none.
pub fn add(document: &mut Document, findings: &[Finding]) {
    let mut new: Vec<Diagnosis> = Vec::new();
    for finding in findings {
        let Some(practice) = practice(finding.practice) else { continue };
        let one = diagnosis(practice, finding);
        if let Some(explained) =
            document.diagnoses.iter_mut().find(|log| is_explained(practice, log) && is_near(log, &one))
        {
            join(explained, one);
        } else if let Some(cause) =
            document.diagnoses.iter_mut().filter(|log| causes(practice, log, &one)).max_by(latest)
        {
            fold(cause, one);
        } else {
            new.push(one);
        }
    }
    document.diagnoses.extend(new);
    document.settle();
}

/// The practice names the rule, or is called like it.
fn is_explained(practice: &Practice, log: &Diagnosis) -> bool {
    practice.id == log.rule || practice.explains.contains(&log.rule)
}

fn is_near(log: &Diagnosis, finding: &Diagnosis) -> bool {
    let nodes: Vec<&str> = finding.node.split(", ").collect();
    nodes.contains(&log.node.as_str()) || log.observed_by.iter().any(|node| nodes.contains(&node.as_str()))
}

/// Does the log tell a failure of which this is only how it shows?
fn causes(practice: &Practice, log: &Diagnosis, finding: &Diagnosis) -> bool {
    practice.is_symptom && log.severity >= Severity::Error && is_near(log, finding)
}

fn latest(one: &&mut Diagnosis, other: &&mut Diagnosis) -> Ordering {
    // Of two at the same time the better ranked one.
    one.last_seen.cmp(&other.last_seen).then(other.rank.cmp(&one.rank))
}

/// The state of the node shows that the failure goes on.
fn fold(cause: &mut Diagnosis, finding: Diagnosis) {
    let lines = finding.evidence.into_iter().map(|line| Evidence { role: EvidenceRole::Supports, ..line });
    cause.evidence.extend(lines);
    let Diagnosis { rule, title, node, count, .. } = finding;
    cause.explains.push(Explained { rule, title, node, count });
}

/// The configuration proves what the log says, and brings the line that mends it.
fn join(explained: &mut Diagnosis, finding: Diagnosis) {
    let lines = finding.evidence.into_iter().map(|line| Evidence { role: EvidenceRole::Supports, ..line });
    explained.evidence.extend(lines);
    explained.remedy.splice(0..0, finding.remedy);
    explained.confidence = explained.confidence.max(finding.confidence);
}

fn diagnosis(practice: &Practice, finding: &Finding) -> Diagnosis {
    let lookup: &Lookup<'_> = &|name| match name {
        "node" => Some((finding.node.clone(), CaptureType::Node)),
        _ => finding.values.get(name).cloned(),
    };
    let sentence = |text: &str| begun(clean(&fill::sentence(text, lookup)));
    Diagnosis {
        rank: 0,
        rule: practice.id.clone(),
        title: sentence(&practice.title),
        category: practice.category.clone(),
        severity: practice.severity,
        confidence: practice.confidence,
        node: clean(&finding.node),
        node_known: true,
        observed_by: finding.node.split(", ").map(clean).collect(),
        first_seen: None,
        last_seen: None,
        count: 1,
        cause: sentence(&practice.cause),
        why: sentence(&practice.why),
        impact: sentence(&practice.impact),
        evidence: finding.evidence.iter().take(MOST_EVIDENCE).map(|proof| evidence(finding, proof)).collect(),
        explains: Vec::new(),
        alternatives: Vec::new(),
        verify: practice.verify.iter().map(|one| verify(one, finding, lookup)).collect(),
        remedy: vec![Remedy {
            step: sentence(&practice.step),
            risk: practice.risk,
            paste: pasted(practice, finding, lookup),
        }],
        references: practice.sources.iter().map(reference).collect(),
        in_service_since: None,
        verified: None,
        role: None,
        began: None,
    }
}

fn evidence(finding: &Finding, proof: &Proof) -> Evidence {
    Evidence {
        input: clean(&proof.input),
        line: proof.line,
        node: clean(&finding.node),
        time: None,
        text: clean(&proof.text),
        role: EvidenceRole::Decisive,
    }
}

fn verify(one: &crate::rules::schema::Verify, finding: &Finding, lookup: &Lookup<'_>) -> Verify {
    let run = fill::command(&one.run, lookup);
    Verify {
        run: run.text,
        on: if one.on == RunOn::This { clean(&finding.node) } else { place_name(one.on).to_owned() },
        kind: CommandKind::of(&one.run),
        safe: one.class == CommandClass::ReadOnly,
        confirms: clean(&fill::sentence(&one.confirms, lookup)),
        refutes: clean(&fill::sentence(&one.refutes, lookup)),
        told_by: fill::told_by(&run.missing).to_owned(),
        missing: run.missing,
        ..Verify::default()
    }
}

/// What to paste. A line break in a value must not begin an option of its own.
fn pasted(practice: &Practice, finding: &Finding, lookup: &Lookup<'_>) -> String {
    if !practice.command.is_empty() {
        return clean(&fill::command(&practice.command, lookup).text);
    }
    let own = || practice.fix.lines().map(|line| filled(line, lookup)).collect();
    let lines: Vec<String> = if finding.fix.is_empty() { own() } else { finding.fix.clone() };
    lines.iter().map(|line| clean(line)).collect::<Vec<_>>().join("\n")
}

/// A node without a name is "this node", which may begin a sentence.
fn begun(sentence: String) -> String {
    match sentence.strip_prefix("this ") {
        Some(rest) => format!("This {rest}"),
        None => sentence,
    }
}

/// Fills a line for an option file: values stand there as they are, and whole.
fn filled(template: &str, lookup: &Lookup<'_>) -> String {
    let filled = pieces(template).into_iter().map(|piece| match piece {
        Piece::Text(text) => text.to_owned(),
        Piece::Hole { name, otherwise, .. } => match lookup(name) {
            Some((value, _)) => value,
            None => otherwise.map_or_else(|| format!("<{name}>"), str::to_owned),
        },
    });
    filled.collect()
}

fn clean(text: &str) -> String {
    printable(text.as_bytes())
}
