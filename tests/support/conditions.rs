//! Reads the faults of `tests/conditions`, and compares what a source says about each with the truth.

use std::fs;

use serde::Deserialize;
use serde_json::Value;

use super::repo_root;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CaseFile {
    case: Vec<Case>,
}

/// One fault. `tests/conditions/README.md` describes the keys.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    pub name: String,
    pub condition: String,
    #[serde(default)]
    pub is_running: bool,
    #[serde(default)]
    is_harmless: bool,
    pub inject: String,
    pub repair: String,
    pub output: Option<String>,
    pub refuting_output: Option<String>,
    #[serde(default)]
    pub undecided: Vec<Source>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Faulty,
    /// The cause is removed, but the server has not been started again.
    Repaired,
    Healthy,
}

pub(crate) const STATES: [State; 3] = [State::Faulty, State::Repaired, State::Healthy];

/// What is asked about a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Source {
    /// The check that is printed for the journals alone.
    Command,
    /// `verify --ssh` for all hosts.
    Ssh,
    /// The report of `collect`.
    Archive,
    /// `sudo galera-rca verify` on db3.
    Local,
    /// The same without `sudo`, for a copy of the journal. It may always be undecided.
    Unprivileged,
}

/// What a source says about a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    Present,
    Absent,
    Undecided,
}

pub(crate) fn cases() -> Vec<Case> {
    let text = fs::read_to_string(repo_root().join("tests/conditions/cases.toml")).expect("the cases");
    toml::from_str::<CaseFile>(&text).expect("valid cases").case
}

impl Case {
    /// Returns the name of the directory with the saved facts of a state.
    pub(crate) fn directory(&self, state: State) -> String {
        format!("{}.{state:?}", self.name).to_lowercase()
    }

    /// Returns what a report in JSON says about the fault, and the rule of the diagnosis that says so.
    pub(crate) fn finding_in<'a>(&self, report: &'a Value) -> (Finding, &'a str) {
        let diagnoses = Vec::from_iter(report["diagnoses"].as_array().into_iter().flatten());
        let rule_of = |diagnosis: &'a Value| diagnosis["rule"].as_str().unwrap_or_default();
        if let Some(diagnosis) = diagnoses.iter().find(|own| own["in_service_since"].is_null() && is_proven(own)) {
            return (Finding::Present, rule_of(diagnosis));
        }
        if let Some(diagnosis) = diagnoses.iter().find(|own| self.is_ruled_out(own)) {
            return (Finding::Absent, rule_of(diagnosis));
        }
        let is_all_clear = report["verdict"] == "healthy" || report["verdict"] == "warning";
        (if is_all_clear && !self.is_harmless { Finding::Absent } else { Finding::Undecided }, "")
    }

    /// A node's own log may suggest another cause, and ruling that out says nothing about the injected one.
    fn is_ruled_out(&self, diagnosis: &Value) -> bool {
        let mut checks = diagnosis["verify"].as_array().into_iter().flatten();
        let is_refuted =
            |check: &Value| check["condition"] == *self.condition && check["answer"]["result"] == "refuted";
        let is_whole_fault = diagnosis["verified"].is_null() || diagnosis["verified"]["result"] == "refuted";
        diagnosis["is_corrected"] == true || (is_whole_fault && checks.any(is_refuted))
    }

    /// Describes a finding that differs from the truth, unless the source may leave this fault undecided.
    pub(crate) fn compare(&self, state: State, source: Source, finding: Finding) -> Option<String> {
        let truth = if state == State::Faulty { Finding::Present } else { Finding::Absent };
        let may_be_undecided = source == Source::Unprivileged || self.undecided.contains(&source);
        let is_right = finding == truth || (finding == Finding::Undecided && may_be_undecided);
        (!is_right).then(|| format!("{}, {state:?}: {source:?} says {finding:?}", self.name))
    }
}

/// Returns whether facts confirm a diagnosis. An obstacle is proven by a line of a file, and has a repair of its own.
fn is_proven(diagnosis: &Value) -> bool {
    let mut remedies = diagnosis["remedy"].as_array().into_iter().flatten();
    let has_obstacle = diagnosis["effect"].is_string() && remedies.any(|remedy| remedy["repair"].is_object());
    diagnosis["verified"]["result"] == "confirmed" || has_obstacle
}
