//! Lints the references between rules: ids must be unique, referenced ids and tags must exist, and `explains` must not
//! form a cycle.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::diagnostic::{LintDiagnostic, LintSource};
use crate::nearest::hint;
use crate::read::LoadedRule;
use crate::schema::{Explains, Rule};

/// Returns the diagnostics for duplicate ids, unknown references and `explains` cycles.
pub(crate) fn check(rules: &[LoadedRule]) -> Vec<LintDiagnostic> {
    let mut diagnostics = check_unique_ids(rules);
    let names = rules_by_name(rules);
    for loaded in rules {
        let source = LintSource::new(&loaded.file);
        for (key_path, name) in references(&loaded.rule) {
            if !names.contains_key(name) {
                let hint = hint(name, names.keys().map(String::as_str));
                let prefix = if name.starts_with('@') { "no rule has the tag" } else { "unknown rule" };
                diagnostics.push(source.diagnostic(&key_path, name, &format!("{prefix} '{name}'{hint}")));
            }
        }
    }
    let graph: Vec<Vec<ExplainsEdge>> = rules.iter().map(|loaded| edges(&loaded.rule, &names)).collect();
    diagnostics.extend(check_cycles(rules, &graph));
    diagnostics
}

/// Maps each rule id and each `@tag` to the indexes of the rules that it refers to.
fn rules_by_name(rules: &[LoadedRule]) -> BTreeMap<String, Vec<usize>> {
    let mut names: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, loaded) in rules.iter().enumerate() {
        names.entry(loaded.rule.id.clone()).or_default().push(index);
        for tag in &loaded.rule.tags {
            names.entry(format!("@{tag}")).or_default().push(index);
        }
    }
    names
}

fn check_unique_ids(rules: &[LoadedRule]) -> Vec<LintDiagnostic> {
    let mut files_by_id: HashMap<&str, &str> = HashMap::new();
    let mut diagnostics = Vec::new();
    for loaded in rules {
        if let Some(other) = files_by_id.insert(&loaded.rule.id, &loaded.file) {
            let problem = format!("the id '{}' is already used by {other}", loaded.rule.id);
            diagnostics.push(LintSource::new(&loaded.file).diagnostic("id", "", &problem));
        }
    }
    diagnostics
}

/// Returns the TOML key path and the name of every rule id or tag that a rule refers to.
fn references(rule: &Rule) -> Vec<(String, &str)> {
    let mut references: Vec<(String, &str)> = Vec::new();
    for (list, key) in [(&rule.require, "require"), (&rule.evidence, "evidence")] {
        for (index, condition) in list.iter().enumerate() {
            references.extend(condition.rule.as_deref().map(|name| (format!("{key}.{index}.rule"), name)));
        }
    }
    // Fragment expansion shifts the indexes of the entries, so locate them by name only.
    references.extend(rule.explains.iter().map(|entry| ("explains".to_owned(), explained_name(entry))));
    references.extend(rule.undone_by.iter().map(|name| ("undone_by".to_owned(), name.as_str())));
    references.extend(rule.unlike.iter().map(|name| ("unlike".to_owned(), name.as_str())));
    references
}

/// Returns the rule id or `@tag` that an `explains` entry refers to.
pub(crate) fn explained_name(entry: &Explains) -> &str {
    match entry {
        Explains::Plain(name) => name,
        Explains::Detailed(detailed) => &detailed.rule,
    }
}

/// An edge from a rule to a rule that it explains.
struct ExplainsEdge {
    /// The index of the explained rule.
    to: usize,
    /// The id or tag as written in `explains`.
    name: String,
}

fn edges(rule: &Rule, names: &BTreeMap<String, Vec<usize>>) -> Vec<ExplainsEdge> {
    let mut edges = Vec::new();
    for name in rule.explains.iter().map(explained_name) {
        for &to in names.get(name).map_or(&[][..], Vec::as_slice) {
            edges.push(ExplainsEdge { to, name: name.to_owned() });
        }
    }
    edges
}

/// Returns one diagnostic per cycle, reported at the cycle's first rule in list order.
fn check_cycles(rules: &[LoadedRule], graph: &[Vec<ExplainsEdge>]) -> Vec<LintDiagnostic> {
    let mut diagnostics = Vec::new();
    let mut reported: HashSet<usize> = HashSet::new();
    for start in 0..graph.len() {
        if reported.contains(&start) {
            continue;
        }
        let Some(path) = shortest_cycle(graph, start) else { continue };
        reported.extend(path.iter().map(|(rule, _)| *rule));
        let Some((_, first)) = path.first() else { continue };
        let steps: Vec<String> = path
            .iter()
            .map(|(rule, edge)| {
                let via = if edge.name.starts_with('@') { format!(" ({})", edge.name) } else { String::new() };
                format!("{}{via}", rules[*rule].rule.id)
            })
            .collect();
        let id = &rules[start].rule.id;
        let problem = format!("explains itself: {} -> {id}", steps.join(" -> "));
        diagnostics.push(LintSource::new(&rules[start].file).diagnostic("explains", &first.name, &problem));
    }
    diagnostics
}

/// Finds the shortest cycle through `start` by breadth-first search. Returns each rule on it with the edge that leaves
/// it, or `None` if there is no cycle.
fn shortest_cycle(graph: &[Vec<ExplainsEdge>], start: usize) -> Option<Vec<(usize, &ExplainsEdge)>> {
    let mut predecessors: HashMap<usize, (usize, &ExplainsEdge)> = HashMap::new();
    let mut queue = std::collections::VecDeque::from([start]);
    while let Some(current) = queue.pop_front() {
        for edge in &graph[current] {
            predecessors.entry(edge.to).or_insert_with(|| {
                queue.push_back(edge.to);
                (current, edge)
            });
        }
        if predecessors.contains_key(&start) {
            break;
        }
    }
    let mut path = vec![*predecessors.get(&start)?];
    while let Some(&(current, _)) = path.last()
        && current != start
    {
        path.push(*predecessors.get(&current)?);
    }
    path.reverse();
    Some(path)
}
