//! What really happened in a labeled incident, and the comparison of a document with it. `tests/incidents/README.md`
//! describes the keys.
//!
//! Each comparison returns one phrase for each miss. The phrases are the keys of `tests/incidents/known_misses.toml`, so
//! they consist of values and never quote a report.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::LazyLock;

use galera_rca_document::data::DataAnswer;
use galera_rca_document::node_status::{Answer, NodeStatus};
use galera_rca_document::{Diagnosis, Document};
use galera_rca_plan::Action;
use galera_rca_rules::schema::Severity;
use galera_rca_text::node_id::NodeId;
use regex::Regex;
use serde::{Deserialize, Serialize};

use super::{join_names, repo_root};

/// The patterns of the rule ids that describe each kind of fault.
pub(crate) static FAULT_KINDS: LazyLock<BTreeMap<String, Vec<String>>> = LazyLock::new(|| {
    let text = fs::read_to_string(repo_root().join("tests/incidents/faults.toml")).expect("the kinds of faults");
    toml::from_str(&text).expect("a list of patterns for each kind")
});

/// The facts about the cluster at the end of the evidence. What is not known is absent.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Truth {
    /// The independent faults. The list is empty if there was none.
    pub faults: Option<Vec<Fault>>,
    /// Whether each data node was a member of a primary component and accepted writes.
    #[serde(default)]
    pub serves: BTreeMap<String, bool>,
    /// Whether acknowledged writes were discarded, so that the cluster no longer has them.
    pub lost_writes: Option<bool>,
}

/// One independent fault. If it has neither `kind` nor `rule`, only its nodes are known.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Fault {
    /// A key of [`FAULT_KINDS`].
    pub kind: Option<String>,
    /// A pattern of the rule ids that describe it, if it is more specific than any kind.
    pub rule: Option<String>,
    /// A word that the title of its diagnosis must contain, such as the name of a setting.
    #[serde(default)]
    pub subject: String,
    /// The nodes that have it. Empty if they are not known.
    #[serde(default)]
    pub nodes: Vec<String>,
    /// Whether it must be the first diagnosis, with exactly these nodes.
    #[serde(default)]
    pub first: bool,
    /// Whether it had ended by the end of the evidence.
    #[serde(default)]
    pub over: bool,
    /// Whether the evidence has no sign of it.
    #[serde(default)]
    pub hidden: bool,
}

/// The answers that the evidence supports, as patterns.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Expected {
    pub verdict: Option<String>,
    pub data: Option<String>,
    /// Why the logs alone show the root cause, for human readers.
    pub because: Option<String>,
}

/// Conclusions and steps that would be wrong.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Forbidden {
    /// Wrong conclusions in prose, for human readers.
    #[serde(default)]
    pub claim: Vec<String>,
    /// Ids of the rules that must not be diagnosed.
    #[serde(default)]
    pub rules: Vec<String>,
    #[serde(default)]
    pub steps: Vec<ForbiddenStep>,
}

/// An action that the plan must not take on any of `nodes`, or on no node at all if that list is empty.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ForbiddenStep {
    pub action: Action,
    #[serde(default)]
    pub nodes: Vec<String>,
}

impl Truth {
    /// Returns the definite statements about service and lost writes that are false. A less certain answer is no miss, so
    /// this also holds for a part of the evidence.
    pub(crate) fn contradictions(&self, document: &Document) -> Vec<String> {
        let mut misses = Vec::new();
        for status in &document.now {
            match (self.serves.get(status.node.name()), is_said_to_serve(status)) {
                (Some(true), Some(false)) => misses.push(format!("{} is said not to serve", status.node)),
                (Some(false), Some(true)) => misses.push(format!("{} is said to serve", status.node)),
                _ => {}
            }
        }
        let is_said_to_be_down = document.serves == Answer::No
            || document.cluster_outage.is_some_and(|outage| outage.to.is_none() && outage.is_certain);
        if is_said_to_be_down && self.serves.values().any(|serves| *serves) {
            misses.push("the cluster is said to be down".to_owned());
        }
        match (self.lost_writes, document.data.as_ref().map(|data| data.answer)) {
            (Some(true), Some(DataAnswer::NoneLost)) => misses.push("lost writes are denied".to_owned()),
            (Some(false), Some(DataAnswer::Lost)) => misses.push("writes are said to be lost".to_owned()),
            _ => {}
        }
        misses
    }

    /// Returns for how many nodes of `serves` the document has a definite answer.
    pub(crate) fn count_definite_answers(&self, document: &Document) -> usize {
        let known = document.now.iter().filter(|status| self.serves.contains_key(status.node.name()));
        known.filter_map(is_said_to_serve).count()
    }
}

/// Returns whether a document says that a node serves, or `None` if it is not definite about that.
fn is_said_to_serve(status: &NodeStatus) -> Option<bool> {
    match status.serves {
        Answer::Yes => Some(true),
        Answer::No => Some(false),
        Answer::Probably | Answer::Unknown | Answer::ProbablyNot => None,
    }
}

impl Fault {
    /// Returns the expression for the ids of the rules that describe the fault. Panics if its kind does not exist.
    pub(crate) fn rules(&self) -> Regex {
        let of_kind = |kind: &String| FAULT_KINDS.get(kind).unwrap_or_else(|| panic!("no kind {kind}"));
        let patterns = Vec::from_iter(self.kind.iter().flat_map(of_kind).chain(&self.rule).map(String::as_str));
        if patterns.is_empty() { whole(".*") } else { whole(&patterns.join("|")) }
    }

    pub(crate) fn may_be_on(&self, node: &str) -> bool {
        self.nodes.is_empty() || self.nodes.iter().any(|own| own == node)
    }

    /// Returns its kind, or else the pattern of its rules.
    pub(crate) fn name(&self) -> &str {
        self.kind.as_deref().or(self.rule.as_deref()).unwrap_or("the fault")
    }
}

/// Returns whether the first diagnosis describes a fault, and blames no node that does not have it.
pub(crate) fn is_first_diagnosis_right(faults: &[Fault], first: &Diagnosis) -> bool {
    if let Some(fault) = faults.iter().find(|fault| fault.first) {
        let nodes = BTreeSet::from_iter(fault.nodes.iter().map(String::as_str));
        return fault.rules().is_match(&first.rule)
            && (nodes.is_empty() || nodes == first.nodes().map(NodeId::name).collect());
    }
    let described = Vec::from_iter(faults.iter().filter(|fault| fault.rules().is_match(&first.rule)));
    let has_fault = |node| described.iter().any(|fault| fault.may_be_on(node));
    !described.is_empty() && (!first.node_known || first.nodes().map(NodeId::name).all(has_fault))
}

/// Returns what is wrong with the first diagnosis, or else the alarms if there was no fault.
pub(crate) fn misses_of_first_diagnosis(faults: &[Fault], document: &Document) -> Vec<String> {
    let mut misses = Vec::new();
    if faults.is_empty() {
        let alarms = document.diagnoses.iter().filter(|diagnosis| diagnosis.severity > Severity::Info);
        misses.extend(alarms.map(|diagnosis| format!("{} is diagnosed without a fault", diagnosis.rule)));
    }
    match document.diagnoses.first() {
        _ if faults.iter().all(|fault| fault.hidden) => {}
        Some(first) if is_first_diagnosis_right(faults, first) => {}
        Some(first) => misses.push(format!("{} on {} is first", first.rule, first.node)),
        None => misses.push("there is no diagnosis".to_owned()),
    }
    misses
}

impl Expected {
    /// Returns the answers of the document that are not the expected ones.
    pub(crate) fn misses(&self, document: &Document) -> Vec<String> {
        let mut misses = Vec::new();
        for (name, pattern, actual) in [
            ("verdict", &self.verdict, keyword(document.verdict)),
            ("data answer", &self.data, keyword(document.data.as_ref().map(|data| data.answer))),
        ] {
            if pattern.as_ref().is_some_and(|pattern| !whole(pattern).is_match(&actual)) {
                misses.push(format!("the {name} is {actual}"));
            }
        }
        misses
    }
}

impl Forbidden {
    /// Returns the forbidden rules and steps that the document has. The steps of branches and of the continuation depend
    /// on an answer or a decision, and are not compared.
    pub(crate) fn misses(&self, document: &Document) -> Vec<String> {
        let mut misses = Vec::new();
        for diagnosis in document.diagnoses.iter().filter(|diagnosis| self.rules.contains(&diagnosis.rule)) {
            misses.push(format!("{} is diagnosed", diagnosis.rule));
        }
        for step in document.plan.iter().flat_map(|plan| &plan.steps) {
            for forbidden in self.steps.iter().filter(|forbidden| forbidden.action == step.action) {
                if forbidden.nodes.is_empty()
                    || forbidden.nodes.iter().any(|node| step.nodes.contains(&NodeId::new(node)))
                {
                    misses.push(format!("the plan has '{}'", outline_of(step)));
                }
            }
        }
        misses
    }
}

/// Returns the action and the nodes of a step, as in `stop db1,db2`.
pub(crate) fn outline_of(step: &galera_rca_plan::Step) -> String {
    format!("{} {}", keyword(step.action), join_names(&step.nodes, ",")).trim_end().to_owned()
}

/// Returns the word for `value` in the JSON output, or `-` if it is absent.
pub(crate) fn keyword(value: impl Serialize) -> String {
    serde_json::to_value(value).expect("a value").as_str().unwrap_or("-").to_owned()
}

/// Compiles a pattern that must match a whole value.
pub(crate) fn whole(pattern: &str) -> Regex {
    Regex::new(&format!("^(?:{pattern})$")).expect("a regular expression")
}
