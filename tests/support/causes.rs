//! Compares the entries of CAUSE with the faults that were injected. Labeled incidents and random incidents on real
//! clusters have this one scorer, and it reads what the user reads.

use std::collections::BTreeSet;
use std::fmt;

use galera_rca_document::Document;
use galera_rca_document::cause::Cause;
use galera_rca_text::node_id::NodeId;

use super::join_names;
use super::truth::{Fault, keyword};

/// One entry of CAUSE, reduced to what a label can describe.
pub(crate) struct ListedCause {
    /// The rules of its diagnoses, and the kinds and rules of its events. A kind has the prefix `event-`, and so has
    /// `start-without-bootstrap`. An entry with none of these has the name `unlogged`.
    names: Vec<String>,
    nodes: Vec<NodeId>,
    /// False if the nodes have only observed the fault of a peer that the logs do not name.
    blames_nodes: bool,
    title: String,
    has_events: bool,
}

/// One difference between CAUSE and the truth.
pub(crate) enum Miss<'a> {
    /// The evidence shows this fault, and no entry describes it.
    NotListed(&'a Fault),
    /// This entry describes no fault, or only one that an earlier entry has described.
    Invented(&'a ListedCause),
    /// This entry describes a fault that only other nodes have.
    WrongNode(&'a ListedCause),
}

/// Returns the differences between `causes` and `faults`. A clean shutdown, a fault that is over, and one of which the
/// evidence has no sign need no entry.
pub(crate) fn score<'a>(faults: &'a [Fault], causes: &'a [ListedCause]) -> Vec<Miss<'a>> {
    let (mut misses, mut described) = (Vec::new(), BTreeSet::new());
    for cause in causes {
        let mut own = Vec::from_iter(faults.iter().enumerate());
        own.retain(|(index, fault)| !described.contains(index) && cause.has_kind_of(fault));
        let has_known_kind = !own.is_empty();
        own.retain(|(_, fault)| cause.has_node_of(fault));

        // One diagnosis can stand for the same kind of fault on several nodes, but not for two kinds.
        if let Some(&(_, first)) = own.first().filter(|_| !cause.has_events) {
            own.retain(|(_, fault)| fault.name() == first.name());
        }

        if own.is_empty() {
            misses.push(if has_known_kind { Miss::WrongNode(cause) } else { Miss::Invented(cause) });
        }
        described.extend(own.into_iter().map(|(index, _)| index));
    }

    for (index, fault) in faults.iter().enumerate() {
        let is_optional = fault.hidden || fault.over || fault.kind.as_deref() == Some("stop");
        if !is_optional && !described.contains(&index) {
            misses.push(Miss::NotListed(fault));
        }
    }
    misses
}

/// Returns the misses of a document, each as a phrase of values.
pub(crate) fn describe_misses(faults: &[Fault], document: &Document) -> Vec<String> {
    let causes = Vec::from_iter(document.causes.iter().map(|cause| ListedCause::new(cause, document)));
    score(faults, &causes).iter().map(Miss::to_string).collect()
}

impl ListedCause {
    fn new(cause: &Cause, document: &Document) -> Self {
        let rule_of = |rank: &usize| Some(document.diagnosis_with_rank(*rank)?.rule.clone());
        let mut names = Vec::from_iter(cause.diagnosis.iter().chain(&cause.further_diagnoses).filter_map(rule_of));
        for event in &cause.events {
            names.push(format!("event-{}", keyword(event.kind)));
            names.extend(event.diagnosis.as_ref().and_then(rule_of));
        }
        if cause.lacks_bootstrap {
            names.push("event-start-without-bootstrap".to_owned());
        }
        if names.is_empty() {
            names.push("unlogged".to_owned());
        }

        let diagnosis = cause.diagnosis.and_then(|rank| document.diagnosis_with_rank(rank));
        Self {
            names,
            nodes: cause.nodes.clone(),
            blames_nodes: diagnosis.is_none_or(|diagnosis| diagnosis.node_known) && !cause.nodes.is_empty(),
            title: diagnosis.map(|diagnosis| diagnosis.title.clone()).unwrap_or_default(),
            has_events: !cause.events.is_empty(),
        }
    }

    fn has_kind_of(&self, fault: &Fault) -> bool {
        let rules = fault.rules();
        self.names.iter().any(|name| rules.is_match(name)) && self.title.contains(&fault.subject)
    }

    fn has_node_of(&self, fault: &Fault) -> bool {
        !self.blames_nodes || self.nodes.iter().any(|node| fault.may_be_on(node.name()))
    }
}

impl fmt::Display for Miss<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotListed(fault) if fault.nodes.is_empty() => write!(formatter, "{} is not listed", fault.name()),
            Self::NotListed(fault) => write!(formatter, "{} on {} is not listed", fault.name(), fault.nodes.join(", ")),
            Self::Invented(cause) => {
                write!(formatter, "{} on {} is listed", cause.names[0], join_names(&cause.nodes, ", "))
            }
            Self::WrongNode(cause) => {
                write!(formatter, "{} is blamed on {}", cause.names[0], join_names(&cause.nodes, ", "))
            }
        }
    }
}
