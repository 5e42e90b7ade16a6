//! Diagnoses over time: each is opened once, updated when it changes, and resolved once.
//!
//! Pure: documents, states and a time go in, transitions come out. A symptom whose cause is found later is revised:
//! the alert keeps its number and gets the cause.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{NaiveDateTime, TimeDelta};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::state::NodeState;
use crate::document::moment::Moment;
use crate::document::{Diagnosis, Document};
use crate::engine::cluster::log::Log;
use crate::engine::diagnose::story::transfer::transfers;
use crate::log::parse::vocabulary::{TransferKind, TransferOutcome};
use crate::rules::schema::Severity;

/// How patient to be.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// A node must be synced for so long, with no new sign, before its alert is resolved.
    pub settled: TimeDelta,
    /// Without a sign for so long an alert about a node that works is resolved.
    pub quiet: TimeDelta,
    /// Alerts below this severity are not made.
    pub least: Severity,
}

/// Confidence must move by so much to be told.
const NOTABLE: f64 = 0.05;

/// Diagnoses of one area that began so close together are of one trouble.
const NEAR: TimeDelta = TimeDelta::seconds(120);

/// An open diagnosis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Alert {
    /// Counts from 1 and is never used again.
    pub number: u64,
    pub rule: String,
    pub node: String,
    pub title: String,
    pub category: String,
    pub cause: String,
    pub severity: Severity,
    pub confidence: f64,
    pub first_seen: Option<Moment>,
    pub last_seen: Option<Moment>,
    pub count: u64,
    /// It comes from running nodes, not from their logs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stall: bool,
}

/// What happened to an alert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    Opened,
    Updated,
    Resolved,
}

/// One step in the life of an alert.
#[derive(Clone, Debug)]
pub struct Transition {
    pub change: Change,
    pub alert: Alert,
    /// What is new, or how it ended; empty for one that was just opened.
    pub why: String,
    /// The diagnosis as it stands; none when the logs no longer support it.
    pub diagnosis: Option<Box<Diagnosis>>,
}

/// All alerts of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Alerts {
    open: Vec<Alert>,
    /// Numbers given so far.
    given: u64,
    /// Diagnoses that were resolved or over when they were first seen, with the signs they had then.
    over: BTreeMap<String, u64>,
    /// Open ones that the logs do not support, since when: a look may fall between two lines that belong together.
    #[serde(default)]
    doubted: BTreeMap<u64, NaiveDateTime>,
}

/// What is known at a moment.
pub struct Situation<'a> {
    pub document: &'a Document,
    /// The logs it was made from.
    pub logs: &'a [Log],
    pub states: &'a BTreeMap<String, NodeState>,
    /// In the time of the cluster.
    pub now: NaiveDateTime,
    /// Seconds for which the absence that a rule asks for must have lasted before its diagnosis is believed.
    pub hold: &'a dyn Fn(&str) -> i64,
    /// No line can come any more, so nothing is waited for.
    pub is_last: bool,
}

impl Alerts {
    /// The open ones, in order of their numbers.
    pub fn open(&self) -> &[Alert] {
        &self.open
    }

    /// Takes in what is known now, and tells what has changed.
    pub fn update(&mut self, situation: &Situation<'_>, patience: Patience) -> Vec<Transition> {
        let mut told = Vec::new();
        let wanted = |one: &&Diagnosis| one.severity >= patience.least;
        for diagnosis in situation.document.diagnoses.iter().filter(wanted) {
            told.extend(self.take(diagnosis, situation, patience));
        }
        for at in (0..self.open.len()).rev() {
            if let Some(why) = self.vanished(at, situation, patience) {
                let alert = self.open.remove(at);
                self.doubted.remove(&alert.number);
                told.push(Transition { change: Change::Resolved, alert, why, diagnosis: None });
            }
        }
        self.open.sort_by_key(|alert| alert.number);
        told
    }

    fn take(&mut self, diagnosis: &Diagnosis, situation: &Situation<'_>, patience: Patience) -> Option<Transition> {
        let key = key(&diagnosis.rule, &diagnosis.node);
        let end = ended(diagnosis, situation, patience);
        if let Some(at) = self.open.iter().position(|alert| alert.is_of(diagnosis)) {
            if let Some(end) = end {
                let why = end.told(diagnosis, situation.logs);
                let alert = Alert { number: self.open.remove(at).number, ..Alert::of(diagnosis) };
                self.over.insert(key, diagnosis.count);
                return Some(transition(Change::Resolved, alert, why, diagnosis));
            }
            let why = self.open[at].news(diagnosis);
            if situation.is_last {
                self.open[at] = Alert { number: self.open[at].number, ..Alert::of(diagnosis) };
            }
            return Some(self.revise(at, diagnosis, why?));
        }
        if self.over.get(&key) == Some(&diagnosis.count) {
            return None;
        }
        if end.is_some() {
            self.over.insert(key, diagnosis.count);
            return None;
        }
        if is_too_early(diagnosis, situation) {
            return None;
        }
        if let Some(at) = self.open.iter().position(|alert| alert.is_revised_by(diagnosis, situation.document)) {
            if self.open[at].fades_into(diagnosis) {
                self.doubted.remove(&self.open[at].number);
                return None;
            }
            let why = format!("more is known than '{}'", self.open[at].title);
            return Some(self.revise(at, diagnosis, why));
        }
        self.given += 1;
        let alert = Alert { number: self.given, ..Alert::of(diagnosis) };
        self.open.push(alert.clone());
        Some(transition(Change::Opened, alert, String::new(), diagnosis))
    }

    fn revise(&mut self, at: usize, diagnosis: &Diagnosis, why: String) -> Transition {
        let alert = Alert { number: self.open[at].number, ..Alert::of(diagnosis) };
        self.open[at] = alert.clone();
        transition(Change::Updated, alert, why, diagnosis)
    }

    /// Why an alert is over without an end of its diagnosis: another one explains it, or nothing has supported it for
    /// a while. One whose cause is not believed yet stays, and will be revised.
    fn vanished(&mut self, at: usize, situation: &Situation<'_>, patience: Patience) -> Option<String> {
        let alert = &self.open[at];
        if alert.stands_in(situation.document) {
            self.doubted.remove(&alert.number);
            return None;
        }
        let causes: Vec<_> = situation.document.diagnoses.iter().filter(|one| explains(one, alert)).collect();
        if let Some(open) = self.open.iter().find(|open| causes.iter().any(|cause| open.is_of(cause))) {
            return Some(format!("a consequence of #{}", open.number));
        }
        if causes.iter().any(|cause| is_too_early(cause, situation)) {
            return None;
        }
        if let Some(cause) = causes.first() {
            return Some(format!("a consequence of '{}'", cause.title));
        }
        let since = *self.doubted.entry(alert.number).or_insert(situation.now);
        let why = if alert.is_stall { "the nodes no longer show it" } else { "the logs no longer support it" };
        (situation.is_last || situation.now - since >= patience.settled).then(|| why.to_owned())
    }
}

impl Alert {
    fn of(diagnosis: &Diagnosis) -> Self {
        Self {
            number: 0,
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

    fn is_of(&self, diagnosis: &Diagnosis) -> bool {
        self.rule == diagnosis.rule && self.node == diagnosis.node
    }

    fn stands_in(&self, document: &Document) -> bool {
        document.diagnoses.iter().any(|one| self.is_of(one))
    }

    /// Does the diagnosis say what this one did not know yet? It explains it, or took its place.
    fn is_revised_by(&self, diagnosis: &Diagnosis, document: &Document) -> bool {
        let orphan = || !document.diagnoses.iter().any(|one| explains(one, self));
        let akin = || diagnosis.node == self.node || (diagnosis.category == self.category && self.is_near(diagnosis));
        !self.stands_in(document) && (explains(diagnosis, self) || (orphan() && akin()))
    }

    /// The first look after a stall still counts its pauses, and no longer sees their cause.
    fn fades_into(&self, diagnosis: &Diagnosis) -> bool {
        let passed = self.last_seen.zip(diagnosis.last_seen).map(|(own, other)| other.instant() - own.instant());
        let is_less = diagnosis.stall.is_some() && diagnosis.severity < self.severity;
        self.is_stall && is_less && passed.is_some_and(|passed| passed <= TimeDelta::seconds(20))
    }

    fn is_near(&self, diagnosis: &Diagnosis) -> bool {
        let apart =
            self.first_seen.zip(diagnosis.first_seen).map(|(own, other)| (own.instant() - other.instant()).abs());
        apart.is_some_and(|apart| apart <= NEAR)
    }

    /// What a reader would want to be told again.
    fn news(&mut self, diagnosis: &Diagnosis) -> Option<String> {
        let moved = (self.confidence - diagnosis.confidence).abs() >= NOTABLE;
        let percent = |confidence: f64| format!("{:.0} %", confidence * 100.0);
        if self.severity != diagnosis.severity || self.cause != diagnosis.cause {
            Some("the cause is known better now".to_owned())
        } else if moved {
            Some(format!("confidence {} after {}", percent(diagnosis.confidence), percent(self.confidence)))
        } else {
            (self.count, self.last_seen) = (diagnosis.count, diagnosis.last_seen);
            None
        }
    }
}

fn transition(change: Change, alert: Alert, why: String, diagnosis: &Diagnosis) -> Transition {
    Transition { change, alert, why, diagnosis: Some(Box::new(diagnosis.clone())) }
}

fn key(rule: &str, node: &str) -> String {
    format!("{rule} {node}")
}

fn explains(diagnosis: &Diagnosis, alert: &Alert) -> bool {
    // What was told of one node may turn out to be an event of several.
    alert.node.split(", ").any(|node| {
        let is_part = diagnosis.rule == alert.rule && diagnosis.nodes().any(|one| one == node);
        is_part || diagnosis.explains.iter().any(|one| one.rule == alert.rule && one.node == node)
    })
}

/// A rule that rests on something's absence is not believed before that could have come.
fn is_too_early(diagnosis: &Diagnosis, situation: &Situation<'_>) -> bool {
    let Some(last) = diagnosis.last_seen.map(Moment::instant) else { return false };
    !situation.is_last && situation.now - last < TimeDelta::seconds((situation.hold)(&diagnosis.rule))
}

/// How a diagnosis ended.
enum End<'a> {
    /// All that it struck are back, this node at last.
    Back { node: &'a str, since: NaiveDateTime },
    /// Nothing was seen of it for so long.
    Quiet(TimeDelta),
}

impl End<'_> {
    fn told(&self, diagnosis: &Diagnosis, logs: &[Log]) -> String {
        match self {
            Self::Back { node, since } => return_of(node, diagnosis, logs, *since),
            Self::Quiet(span) => format!("no further sign for {}", duration(*span)),
        }
    }
}

/// How it ended, if it did.
fn ended<'a>(diagnosis: &'a Diagnosis, situation: &Situation<'_>, patience: Patience) -> Option<End<'a>> {
    // A stalled node is synced all the while.
    let last = diagnosis.last_seen.filter(|_| diagnosis.stall.is_none()).map(Moment::instant)?;
    let struck: BTreeSet<&str> =
        diagnosis.nodes().chain(diagnosis.explains.iter().map(|one| one.node.as_str())).collect();
    let states: Vec<(&str, &NodeState)> =
        struck.into_iter().filter_map(|node| Some((node, situation.states.get(node)?))).collect();
    if states.is_empty() || !states.iter().all(|(_, state)| state.works()) {
        return None;
    }
    let (node, since) =
        states.iter().filter_map(|(node, state)| Some((*node, state.since?))).max_by_key(|(_, at)| *at)?;
    if since >= last && situation.now - since >= patience.settled {
        return Some(End::Back { node, since });
    }
    (situation.now - last >= patience.quiet).then(|| End::Quiet(situation.now - last))
}

/// `node2 back after 14 s, IST of 12 write-sets`
fn return_of(node: &str, diagnosis: &Diagnosis, logs: &[Log], back: NaiveDateTime) -> String {
    let first = diagnosis.first_seen.map(Moment::instant);
    let after = first.map_or_else(String::new, |first| format!(" after {}", duration(back - first)));
    let is_later = |at: Option<Moment>| at.map(Moment::instant).zip(first).is_some_and(|(at, first)| at >= first);
    let told = transfers(logs);
    let complete = told.iter().filter(|one| one.joiner == node && one.outcome == TransferOutcome::Complete);
    let transfer = complete.rev().find(|one| is_later(one.requested));
    let by = transfer.map_or_else(String::new, |one| match (one.kind, one.first_seqno, one.last_seqno) {
        (TransferKind::Ist, Some(first), Some(last)) => format!(", IST of {} write-sets", (last - first + 1).max(0)),
        (kind, _, _) => format!(", {kind}"),
    });
    format!("{node} back{after}{by}")
}

fn duration(span: TimeDelta) -> String {
    crate::rules::duration::told(span.num_seconds())
}
