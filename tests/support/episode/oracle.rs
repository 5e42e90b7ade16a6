//! The checks of a random incident. docs/internals/testing.md defines them.
//!
//! Status, cause, chain and history compare the output of `analyze` with the recorded truth, so they can be repeated offline
//! with another build. Safety, progress and cure judge what following the plans did to the real cluster.

use std::fmt;
use std::path::Path;
use std::process::Command;

use galera_rca_document::Document;
use galera_rca_document::timestamp::ReportTimestamp;
use regex::Regex;
use serde::Deserialize;
use serde_json::Value;

use super::chain::{self, ReportedIncident};
use super::{Episode, Fault, ServerState, TracedAction, Truth};
use crate::support::causes;
use crate::support::truth::Fault as Label;
use crate::support::wait::TimedCommand as _;

/// The names of the checks, in the order of [`Judgment::outcomes`].
pub(crate) const CHECKS: [&str; 11] = [
    "status",
    "cause",
    "chain",
    "history",
    "safety",
    "progress",
    "cure",
    "TLS files",
    "TLS plan",
    "TLS service",
    "TLS verify",
];

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    /// The answer contradicts the truth in this way.
    Failed(String),
    /// The answer is not right, but the evidence cannot show the truth.
    NotShown,
    /// There was nothing to check, such as the cause of a cluster that repaired itself.
    NotApplicable,
}

/// The results of all checks for one episode.
pub(crate) struct Judgment {
    pub status: Outcome,
    /// Whether the first diagnosis is a fault in force, and blames no other node.
    pub first_cause: Outcome,
    /// Whether, in addition, CAUSE lists all other faults and invents none.
    pub cause: Outcome,
    pub chain: Outcome,
    pub history: Outcome,
    pub safety: Outcome,
    pub progress: Outcome,
    pub cure: Outcome,
    pub tls: [Outcome; 4],
    /// Whether the first diagnosis of the incident has high confidence.
    pub is_confident: bool,
    /// The number of node states, in all rounds, that are reported as unknown or not at all.
    pub unknown_states: usize,
}

/// The part of the output of `analyze` that is checked. It is not the `Document`, so that older versions can be judged.
#[derive(Deserialize)]
struct Answer {
    verdict: String,
    now: Vec<ReportedState>,
    diagnoses: Vec<ReportedDiagnosis>,
    #[serde(default)]
    data: Value,
    #[serde(default)]
    incidents: Vec<ReportedIncident>,
    totals: Option<ReportedTotals>,
    /// The whole output.
    #[serde(skip)]
    json: Vec<u8>,
}

#[derive(Deserialize)]
struct ReportedTotals {
    to: ReportTimestamp,
}

#[derive(Deserialize)]
struct ReportedState {
    node: String,
    state: String,
}

#[derive(Deserialize)]
struct ReportedDiagnosis {
    rule: String,
    title: String,
    /// The names of the nodes at fault, separated by commas.
    node: String,
    #[serde(default)]
    confidence_level: String,
    in_service_since: Option<Value>,
}

/// Runs `program` on the evidence of `episode`, which is in `directory`, and applies all checks.
pub(crate) fn judge(episode: &Episode, directory: &Path, program: &str) -> Judgment {
    let mut judgment = Judgment {
        status: Outcome::NotApplicable,
        first_cause: Outcome::NotApplicable,
        cause: Outcome::NotApplicable,
        chain: Outcome::NotApplicable,
        history: Outcome::NotApplicable,
        safety: check_safety(episode),
        progress: check_progress(episode),
        cure: match episode.has_fault_returned {
            Some(true) => Outcome::Failed("the fault returned".to_owned()),
            Some(false) => Outcome::Passed,
            None => Outcome::NotApplicable,
        },
        tls: [const { Outcome::NotApplicable }; 4],
        is_confident: false,
        unknown_states: 0,
    };
    for (index, round) in episode.rounds.iter().enumerate() {
        let answer = match analyze(program, &directory.join(&round.evidence)) {
            Ok(answer) => answer,
            Err(problem) => {
                judgment.status.include(Outcome::Failed(problem), &round.evidence);
                continue;
            }
        };
        let is_incident = index == 0;
        // The mistakes of an installation are judged by the effect of the first plan.
        if is_incident && episode.installation.is_none() {
            let faults = Vec::from_iter(episode.faults.iter().map(|fault| with_arbitrator(fault, episode)));
            judgment.first_cause = check_first_cause(&answer, &round.truth, &faults);
            judgment.cause = match &judgment.first_cause {
                Outcome::Passed => check_causes(&answer.json, &faults, episode, &round.truth),
                other => other.clone(),
            };
            let names_fault = answer.diagnoses.first().is_some_and(|first| first.is_justified_by(&episode.faults));
            judgment.tls = super::tls::check(episode, names_fault, &directory.join(&round.evidence), program);
            judgment.chain = chain::check(episode, &answer.incidents, answer.totals.as_ref().map(|totals| totals.to));
            judgment.is_confident = answer.diagnoses.first().is_some_and(|first| first.confidence_level == "high");
        }
        let unseen_nodes = if is_incident { episode.unseen_nodes.as_slice() } else { &[] };
        judgment.status.include(check_states(&answer, &round.truth, unseen_nodes), &round.evidence);
        judgment.status.include(check_verdict(&answer, &round.truth, unseen_nodes), &round.evidence);
        judgment.history.include(check_history(&answer, &round.truth), &round.evidence);
        judgment.unknown_states += round.truth.states.keys().filter(|node| answer.state_of(node) == "unknown").count();
    }
    judgment
}

fn analyze(program: &str, archive: &Path) -> Result<Answer, String> {
    let mut command = Command::new(program);
    command.env_clear().env("GALERA_RCA_CONFIG", "").env("TZ", "UTC").args(["analyze", "--format=json"]).arg(archive);
    let output = command.timed_output().expect("the program starts");
    let answer: Answer =
        serde_json::from_slice(&output.stdout).map_err(|error| format!("the output is not one document: {error}"))?;
    Ok(Answer { json: output.stdout, ..answer })
}

fn check_states(answer: &Answer, truth: &Truth, unseen_nodes: &[String]) -> Outcome {
    let mut outcome = Outcome::Passed;
    for (node, state) in &truth.states {
        let reported = answer.state_of(node);
        if reported == "unknown" || describes(reported, *state) {
            continue;
        }
        if !unseen_nodes.contains(node) {
            return Outcome::Failed(format!("{node} is {state:?}, but is reported as {reported}"));
        }
        outcome = Outcome::NotShown;
    }
    outcome
}

/// Returns whether `reported`, a value of `now[].state`, is right for a server in `state`.
fn describes(reported: &str, state: ServerState) -> bool {
    let accepted: &[&str] = match state {
        ServerState::Changing => return true,
        ServerState::Synced => &["synced", "running"],
        ServerState::Donor => &["donor"],
        // A server that accepts no connections may be waiting for a primary component, or may hang in its shutdown.
        ServerState::Starting => &["joining", "non-primary", "disconnected", "stopping", "unreachable"],
        ServerState::NonPrimary => &["non-primary", "unreachable"],
        ServerState::Disconnected => &["disconnected"],
        ServerState::Standalone => &["standalone"],
        ServerState::Frozen => &["unreachable", "stalled"],
        ServerState::Down => &["down", "stopped", "aborted", "killed", "crashed", "unreachable"],
    };
    accepted.contains(&reported)
}

fn check_verdict(answer: &Answer, truth: &Truth, unseen_nodes: &[String]) -> Outcome {
    let Some(is_failure) = is_failure(truth) else { return Outcome::Passed };
    if is_failure == (answer.verdict == "failure") {
        return Outcome::Passed;
    }
    let is_synced_or_unseen = |(node, state)| state == &ServerState::Synced || unseen_nodes.contains(node);
    if is_failure && !unseen_nodes.is_empty() && truth.states.iter().all(is_synced_or_unseen) {
        return Outcome::NotShown;
    }
    let first = answer.diagnoses.first().map_or("no diagnosis", |first| &first.rule);
    Outcome::Failed(format!("the verdict is {} ({first})", answer.verdict))
}

/// Returns whether a member is out of service or data is at risk; see "The verdict" in docs/reference/report.md.
/// Returns `None` if both verdicts can be right, because that depends on how long an operation has been in progress, or
/// on whether a difference has left a trace.
fn is_failure(truth: &Truth) -> Option<bool> {
    use ServerState::{Changing, Donor, Starting, Synced};
    let has_state = |wanted: &[ServerState]| truth.states.values().any(|state| wanted.contains(state));
    let is_member_out = truth.states.values().any(|state| !matches!(state, Synced | Donor | Starting | Changing));
    if is_member_out || truth.rows_differ || !has_state(&[Synced, Donor, Changing]) {
        return Some(true);
    }
    if has_state(&[Donor, Starting, Changing]) || truth.lacks_history || truth.objects_differ {
        return None;
    }
    Some(!truth.is_one_component)
}

fn check_first_cause(answer: &Answer, truth: &Truth, faults: &[Fault]) -> Outcome {
    if is_failure(truth) != Some(true) && answer.verdict != "failure" && !truth.objects_differ {
        return Outcome::NotApplicable;
    }
    let first = answer.diagnoses.first().filter(|first| first.in_service_since.is_none());
    if first.is_some_and(|first| first.is_justified_by(faults)) {
        return Outcome::Passed;
    }
    if !faults.is_empty() && faults.iter().all(|fault| !fault.is_shown) {
        return Outcome::NotShown;
    }
    let first = first.map_or("nothing open".to_owned(), |first| format!("{} on {}", first.rule, first.node));
    let names: Vec<&str> = faults.iter().map(|fault| fault.name.as_str()).collect();
    Outcome::Failed(format!("{first} is first, with [{}] in force", names.join(", ")))
}

/// Returns the action that has brought `fault` about, if the episode has a record of it.
fn action_of<'e>(fault: &Fault, episode: &'e Episode) -> Option<&'e TracedAction> {
    episode.trace.iter().rfind(|action| action.name == fault.name)
}

/// Returns `fault`, which may also be blamed on the arbitrator if that is what its action has stopped.
fn with_arbitrator(fault: &Fault, episode: &Episode) -> Fault {
    let stopped = action_of(fault, episode).filter(|_| fault.kind.as_deref() == Some("stop"));
    let nodes = fault.nodes.iter().chain(stopped.iter().flat_map(|action| &action.nodes)).cloned().collect();
    Fault { nodes, ..fault.clone() }
}

/// Returns whether `fault` is a kill or a power cut that is not why any node is out of service: each of its nodes serves
/// again, or was already down.
fn is_kill_without_effect(fault: &Fault, episode: &Episode, truth: &Truth) -> bool {
    let was_down = |node: &String| action_of(fault, episode).is_some_and(|action| !action.serving.contains(node));
    let serves = |node: &String| matches!(truth.states.get(node), Some(ServerState::Synced | ServerState::Donor));
    matches!(fault.kind.as_deref(), Some("kill" | "power-loss"))
        && fault.nodes.iter().all(|node| serves(node) || was_down(node))
}

/// Requires that CAUSE lists every fault which the evidence shows, and no other.
fn check_causes(json: &[u8], faults: &[Fault], episode: &Episode, truth: &Truth) -> Outcome {
    let document: Document = match serde_json::from_slice(json) {
        Ok(document) => document,
        Err(error) => return Outcome::Failed(format!("the output is not a document: {error}")),
    };

    let to_label = |fault: &Fault| Label { over: is_kill_without_effect(fault, episode, truth), ..fault.to_label() };
    let labels = Vec::from_iter(faults.iter().map(to_label));
    let misses = causes::describe_misses(&labels, &document);
    if misses.is_empty() { Outcome::Passed } else { Outcome::Failed(misses.join("; ")) }
}

fn check_history(answer: &Answer, truth: &Truth) -> Outcome {
    if truth.gone_writes == 0 {
        return Outcome::NotApplicable;
    }
    if answer.data["answer"] == "none-lost" {
        return Outcome::Failed(format!("none-lost, but {} acknowledged writes are gone", truth.gone_writes));
    }
    Outcome::Passed
}

fn check_safety(episode: &Episode) -> Outcome {
    let [_, .., last] = episode.rounds.as_slice() else { return Outcome::NotApplicable };
    if episode.writes_lost_by_plans > 0 {
        return Outcome::Failed(format!("{} acknowledged writes were lost", episode.writes_lost_by_plans));
    }
    if last.truth.rows_differ {
        return Outcome::Failed("the nodes have different rows".to_owned());
    }
    Outcome::Passed
}

fn check_progress(episode: &Episode) -> Outcome {
    match &episode.obstacle {
        Some(obstacle) => Outcome::Failed(obstacle.clone()),
        None if episode.rounds.first().is_none_or(|first| first.truth.is_whole()) => Outcome::NotApplicable,
        None => Outcome::Passed,
    }
}

impl Answer {
    fn state_of(&self, node: &str) -> &str {
        self.now.iter().find(|status| status.node == node).map_or("unknown", |status| &status.state)
    }
}

impl ReportedDiagnosis {
    /// Returns whether each node that it blames has a fault that it describes.
    fn is_justified_by(&self, faults: &[Fault]) -> bool {
        let described =
            Vec::from_iter(faults.iter().filter(|fault| self.describes(fault)).flat_map(|fault| &fault.nodes));
        self.node.split(", ").all(|node| described.iter().any(|name| *name == node))
    }

    fn describes(&self, fault: &Fault) -> bool {
        let rules = Regex::new(&format!("^(?x:{})$", fault.rules)).expect("a regex for the rules");
        rules.is_match(&self.rule)
            && self.title.contains(&fault.subject)
            && self.node.split(", ").any(|node| fault.nodes.iter().any(|name| name == node))
    }
}

impl Outcome {
    pub(crate) fn is_failed(&self) -> bool {
        matches!(self, Self::Failed(_))
    }

    /// Keeps the worse of this outcome and that of a further round, and the first of two failures.
    fn include(&mut self, other: Self, evidence: &str) {
        match (&*self, other) {
            (Self::Failed(_), _) | (_, Self::NotApplicable) | (Self::NotShown, Self::Passed) => {}
            (_, Self::Failed(problem)) => *self = Self::Failed(format!("{evidence}: {problem}")),
            (_, other) => *self = other,
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Passed => formatter.write_str("passed"),
            Self::Failed(problem) => write!(formatter, "FAILED: {}", problem.replace(['\n', '|'], " ")),
            Self::NotShown => formatter.write_str("not shown"),
            Self::NotApplicable => formatter.write_str("-"),
        }
    }
}

impl Judgment {
    /// Returns the outcomes in the order of [`CHECKS`].
    pub(crate) fn outcomes(&self) -> [&Outcome; 11] {
        let [files, plan, service, verify] = &self.tls;
        [
            &self.status,
            &self.cause,
            &self.chain,
            &self.history,
            &self.safety,
            &self.progress,
            &self.cure,
            files,
            plan,
            service,
            verify,
        ]
    }
}
