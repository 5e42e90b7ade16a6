//! The types that all comparisons share: a reading of the nodes, its observations and gaps, and the vote among
//! versions.

use std::collections::BTreeMap;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::catalog::{Catalog, Fact};
use galera_rca_rows::table::ObjectFacts;
use galera_rca_text::node_id::NodeId;

use super::collection::Changes;
use super::{CompareOptions, Disclosure};

/// A server that answered.
#[derive(Clone, Debug)]
pub(super) struct Node<'a> {
    /// Index of the catalog among those of all servers.
    pub index: usize,
    pub name: String,
    pub catalog: &'a Catalog,
}

impl Node<'_> {
    /// Returns a line of evidence about this node. `fact` is the line of the catalog that it is based on, if any.
    pub(super) fn cite(&self, fact: Option<&Fact>, text: String) -> Citation {
        let line = fact.map_or(1, |fact| fact.line);
        Citation { node: self.name.clone(), input: self.catalog.input.clone(), line, text }
    }
}

/// A line of evidence, not yet escaped.
#[derive(Clone, Debug)]
pub(super) struct Citation {
    pub node: String,
    pub input: String,
    pub line: u64,
    pub text: String,
}

/// One object, setting or row that differs or is unsafe.
#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    /// The id of the rule in `rules/tables/compare.toml`.
    pub rule: &'static str,
    /// The name of the object, for display.
    pub object: String,
    /// The key of a row, if the report may show it.
    pub key: Option<String>,
    /// What the nodes reported. An observation is confirmed if this is the same in every reading.
    pub state: String,
    /// Whether the nodes have different data, and not only an unsafe definition or setting.
    pub is_difference: bool,
    /// The kind of replicated change that can cause this observation on equal nodes, because they are not read at the
    /// same moment. The observation is not reported as a difference if the cluster may have replicated such a change
    /// between the readings. `None` if no replicated change can cause it.
    pub varies_with: Option<Changes>,
    /// Whether equal nodes can show this observation if they run different releases.
    pub varies_with_release: bool,
    /// The difference in a few words.
    pub detail: String,
    pub blame: Blame,
    pub evidence: Vec<Citation>,
    /// A shell command that repairs the object, if one can be generated safely.
    pub command: Option<String>,
    /// The names in the texts above, for redaction.
    pub names: Vec<(NameKind, String)>,
}

/// The roles of the nodes in an observation and its repair.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Blame {
    /// The nodes that differ from the majority, or have the fault. Empty if there is no majority.
    pub nodes: Vec<String>,
    /// The node whose version the repair keeps.
    pub source: String,
    /// The nodes whose version differs from that of `source`.
    pub others: Vec<String>,
    /// The node from which an SST would repair the others: the kept node, else one of the majority, else `source`.
    pub donor: String,
    /// The nodes on which the command is run.
    pub run_on: Vec<String>,
}

impl Blame {
    /// Returns the nodes that an SST from `donor` would repair.
    pub(super) fn to_rebuild(&self) -> &[String] {
        if self.nodes.is_empty() { &self.others } else { &self.nodes }
    }

    /// Blames nodes that each have a fault of their own, and must each run the repair.
    pub(super) fn each<'n>(nodes: impl IntoIterator<Item = &'n Node<'n>>) -> Self {
        let nodes: Vec<String> = nodes.into_iter().map(|node| node.name.clone()).collect();
        Self { run_on: nodes.clone(), nodes, ..Self::default() }
    }
}

/// Something that was not compared.
#[derive(Clone, Debug)]
pub(super) struct Gap {
    pub what: String,
    pub why: String,
    /// The gap makes the result inconclusive. Otherwise it is only noted.
    pub is_essential: bool,
    /// The names in the texts above, for redaction.
    pub names: Vec<(NameKind, String)>,
}

impl Gap {
    pub(super) fn new(what: impl Into<String>, why: impl Into<String>) -> Self {
        Self { what: what.into(), why: why.into(), is_essential: true, names: Vec::new() }
    }
}

/// The comparison of one reading of all nodes.
pub(super) struct Reading<'a> {
    pub nodes: Vec<Node<'a>>,
    pub options: &'a CompareOptions,
    pub observations: Vec<Observation>,
    pub gaps: Vec<Gap>,
    /// The topics that were compared on all `nodes`.
    pub topics: Vec<&'static str>,
}

impl<'a> Reading<'a> {
    pub(super) fn new(nodes: Vec<Node<'a>>, options: &'a CompareOptions) -> Self {
        Self { nodes, options, observations: Vec::new(), gaps: Vec::new(), topics: Vec::new() }
    }

    /// Returns the nodes on which a topic can be compared, and records a gap for each of the others. The result is empty
    /// unless there are at least two.
    ///
    /// `privileges` are the global privileges without which `information_schema` silently omits objects.
    pub(super) fn nodes_for(&mut self, topic: &'static str, sections: &[&str], privileges: &[&str]) -> Vec<Node<'a>> {
        let mut usable = Vec::new();
        for node in &self.nodes {
            match node.catalog.check_access(sections, privileges) {
                Ok(()) => usable.push(node.clone()),
                Err(reason) => self.gaps.push(Gap::new(format!("{topic} on {}", node.name), reason)),
            }
        }
        if usable.len() == self.nodes.len() {
            self.topics.push(topic);
        }
        if usable.len() < 2 { Vec::new() } else { usable }
    }

    /// Returns `text` if the report may show definitions and keys, and `substitute` otherwise.
    pub(super) fn disclose<'t>(&self, text: &'t str, substitute: &'t str) -> &'t str {
        if self.options.disclosure == Disclosure::Names { substitute } else { text }
    }

    /// Compares the `versions` of an object, which are parallel to `nodes`. Returns `None` if they are equal, and
    /// otherwise the blame and the index of the source.
    ///
    /// The source is the node that the user chose to keep. Otherwise it has the most common of the versions that
    /// `is_preferred` accepts, or of all versions. Repairs use this to add an object rather than drop it.
    pub(super) fn vote<T: PartialEq>(
        &self,
        nodes: &[Node<'_>],
        versions: &[T],
        is_preferred: impl Fn(&T) -> bool,
    ) -> Option<(Blame, usize)> {
        let support = |index: usize| versions.iter().filter(|version| **version == versions[index]).count();
        if nodes.is_empty() || support(0) == nodes.len() {
            return None;
        }
        let differing_from = |index: usize| -> Vec<String> {
            let others = nodes.iter().zip(versions).filter(|(_, version)| **version != versions[index]);
            others.map(|(node, _)| node.name.clone()).collect()
        };
        let kept = nodes.iter().position(|node| self.options.keep == Some(NodeId::new(&node.name)));
        let majority = kept.or((0..nodes.len()).find(|index| 2 * support(*index) > nodes.len()));
        let best = (0..nodes.len()).rev().max_by_key(|index| (is_preferred(&versions[*index]), support(*index)));
        let source = kept.or(best)?;
        let blame = Blame {
            nodes: majority.map(differing_from).unwrap_or_default(),
            source: nodes[source].name.clone(),
            others: differing_from(source),
            donor: nodes[majority.unwrap_or(source)].name.clone(),
            run_on: vec![nodes[source].name.clone()],
        };
        Some((blame, source))
    }
}

/// Groups the facts of the given kinds by schema and name. Each object has one entry for each of `nodes`.
pub(super) fn objects<'a>(nodes: &[Node<'a>], kinds: &[&str]) -> BTreeMap<(&'a str, &'a str), Vec<ObjectFacts<'a>>> {
    let mut objects = BTreeMap::new();
    for (index, node) in nodes.iter().enumerate() {
        for fact in node.catalog.facts.iter().filter(|fact| kinds.contains(&fact.kind.as_str())) {
            let key = (fact.schema.as_str(), fact.name.as_str());
            objects.entry(key).or_insert_with(|| vec![Vec::new(); nodes.len()])[index].push(fact);
        }
    }
    objects
}

/// Returns the names of a schema object, for redaction.
pub(super) fn object_names(schema: &str, name: &str) -> Vec<(NameKind, String)> {
    vec![(NameKind::Schema, schema.to_owned()), (NameKind::Table, name.to_owned())]
}

/// Describes which node has which value, as in `5 on db1, db2; 4 on db3`.
pub(super) fn describe_values<S: AsRef<str>>(nodes: &[Node<'_>], values: &[S]) -> String {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for (node, value) in nodes.iter().zip(values) {
        match groups.iter_mut().find(|(known, _)| *known == value.as_ref()) {
            Some((_, names)) => names.push(&node.name),
            None => groups.push((value.as_ref(), vec![&node.name])),
        }
    }
    let descriptions: Vec<String> =
        groups.iter().map(|(value, names)| format!("{value} on {}", names.join(", "))).collect();
    descriptions.join("; ")
}

/// Replaces each value with `version 1`, `version 2` and so on, and `None` with `missing`.
pub(super) fn label_versions<T: PartialEq>(values: &[Option<T>]) -> Vec<String> {
    let mut distinct: Vec<&T> = Vec::new();
    let mut labels = Vec::new();
    for value in values {
        let Some(value) = value else {
            labels.push("missing".to_owned());
            continue;
        };
        if !distinct.contains(&value) {
            distinct.push(value);
        }
        labels.push(format!("version {}", 1 + distinct.iter().take_while(|known| **known != value).count()));
    }
    if distinct.len() == 1 {
        labels.iter_mut().filter(|label| *label != "missing").for_each(|label| "present".clone_into(label));
    }
    labels
}
