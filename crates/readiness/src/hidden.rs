//! Finds the obstacles that other obstacles hide, by applying exact repairs in memory and checking again.
//!
//! For example, nothing about Galera is checked while `wsrep_on` is missing, and a new SST method needs other programs.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeSet;

use galera_rca_node::configuration::load::OptionLine;
use galera_rca_node::configuration::option_file::normalize_option_name;
use galera_rca_rules::tables::config_check;

use crate::corrections::{exact_change, parse_option};
use crate::node_config::collected_path;
use crate::repair::{Change, OptionEdit};
use crate::{CheckFinding, NodeConfig};

/// Guarantees that the loop ends. Each round reaches a later stage of the start.
const MAX_ROUNDS: usize = 6;

/// Returns the findings of `check` for `nodes`, followed by the obstacles that it finds after their repair. Each obstacle
/// gets its exact change if there is one. Those in the same line share one edit, which removes all of them.
pub fn with_hidden_obstacles(
    nodes: &[NodeConfig],
    check: impl Fn(&[NodeConfig]) -> Vec<CheckFinding>,
) -> Vec<CheckFinding> {
    let (mut all, mut current) = (Vec::new(), Cow::Borrowed(nodes));
    for round in 0..MAX_ROUNDS {
        let mut findings = check(&current);
        add_exact_changes(&mut findings, &current);
        postpone_pasted_lines(&mut findings);
        let mut edited = EditedNodes { nodes: Cow::Borrowed(&*current), attempted: Vec::new() };
        for mut finding in findings {
            let is_new = round == 0 || (finding.condition().is_some() && !update_known(&mut all, &finding));
            // The next round shows what is left of an obstacle whose line another edit has changed.
            if !is_new || edited.repair(&finding) == Err(EditConflict) {
                continue;
            }
            combine_edits(&mut all, &mut finding);
            if round > 0 {
                cite_original_files(&mut finding, &all);
                cite_original_lines(&mut finding, nodes);
            }
            all.push(finding);
        }
        let Cow::Owned(repaired) = edited.nodes else { break };
        current = Cow::Owned(repaired);
    }
    all
}

/// The nodes with the edits of one round. They are copied at the first edit.
struct EditedNodes<'a> {
    nodes: Cow<'a, [NodeConfig]>,
    /// Each change with the index of its node.
    attempted: Vec<(usize, Change)>,
}

/// An earlier edit of the same round has changed the line.
#[derive(PartialEq)]
struct EditConflict;

impl EditedNodes<'_> {
    /// Makes the change of `finding`, if it edits the options of one node and has not been made yet.
    fn repair(&mut self, finding: &CheckFinding) -> Result<(), EditConflict> {
        let index = self.nodes.iter().position(|node| finding.node.single() == Some(&node.id()));
        let Some(edit) = index.zip(finding.change.clone().filter(Change::edits_options)) else { return Ok(()) };
        if self.attempted.contains(&edit) {
            return Ok(());
        }
        let (index, change) = &edit;
        match apply(&self.nodes[*index], change) {
            Some(changed) => self.nodes.to_mut()[*index] = changed,
            None if self.attempted.iter().any(|(other, _)| other == index) => return Err(EditConflict),
            None => {}
        }
        self.attempted.push(edit);
        Ok(())
    }
}

/// Removes the obstacles whose line to paste would undo an exact edit of the same line. The next round writes that line.
fn postpone_pasted_lines(findings: &mut Vec<CheckFinding>) {
    let exact = findings.iter().filter(|finding| matches!(finding.change, Some(Change::SetOption(_))));
    let edited = Vec::from_iter(exact.filter_map(|finding| finding.evidence.first().cloned()));
    findings.retain(|finding| {
        let is_pasted = finding.change.is_none() && !finding.changes.is_empty() && finding.condition().is_some();
        !is_pasted || finding.evidence.first().is_none_or(|line| !edited.contains(line))
    });
}

/// Returns whether an earlier round has found the same obstacle, which may now keep out further nodes.
fn update_known(known: &mut [CheckFinding], finding: &CheckFinding) -> bool {
    let subject = |finding: &CheckFinding| config_check(finding.check_id).map(|check| finding.render(&check.subject));
    let is_same = |other: &&mut CheckFinding| {
        let has_same_node = finding.node.iter().any(|node| other.node.contains(node));
        has_same_node && other.check_id == finding.check_id && subject(other) == subject(finding)
    };
    let Some(same) = known.iter_mut().find(is_same) else { return false };
    same.keeps_out = Vec::from_iter(BTreeSet::from_iter(same.keeps_out.iter().chain(&finding.keeps_out).cloned()));
    true
}

/// Gives each obstacle the edit that removes it, if that is certain.
pub(crate) fn add_exact_changes(findings: &mut [CheckFinding], nodes: &[NodeConfig]) {
    let problems = vec![OnceCell::new(); nodes.len()];
    for index in 0..findings.len() {
        let finding = &findings[index];
        let node = nodes.iter().zip(&problems).find(|(node, _)| finding.node.single() == Some(&node.id()));
        let check = config_check(finding.check_id).filter(|check| check.fails.is_some() && finding.change.is_none());
        let Some(((node, problems), check)) = node.zip(check) else { continue };
        let from_peers = || value_of_peers(node, check.copies.as_deref()?, nodes, findings);
        findings[index].change = exact_change(node, check, finding, problems).or_else(from_peers);
    }
}

/// Returns the edit that gives an option the one value that the other nodes have without an error.
fn value_of_peers(node: &NodeConfig, option: &str, nodes: &[NodeConfig], findings: &[CheckFinding]) -> Option<Change> {
    let mut values = BTreeSet::new();
    for peer in nodes.iter().filter(|peer| peer.name != node.name) {
        let Some(setting) = peer.server.get(option) else { continue };
        // A list that leaves out its own node is specific to that node.
        let is_specific = option == "wsrep_cluster_address" && peer.cluster.members.len() < nodes.len();
        if !is_specific && !findings.iter().any(|finding| finding.is_error() && finding.is_about(&setting.position)) {
            values.insert(setting.value.as_str());
        }
    }
    let value = values.first().filter(|value| values.len() == 1 && node.server.value(option) != Some(**value))?;
    Change::set_option(node, option, &format!("{option} = {value}")).filter(|_| !value.contains(['#', '"', '\'']))
}

/// Returns the node with a change to its option files, or `None` if the line is no longer as the change expects it.
fn apply(node: &NodeConfig, change: &Change) -> Option<NodeConfig> {
    let mut configuration = node.configuration.clone();
    let options = &mut configuration.options;
    let is_in = |option: &OptionLine, file: &str| {
        collected_path(&option.position.file).unwrap_or(&option.position.file) == file
    };
    match change {
        Change::RenameFile { from, to } => {
            for file in configuration.ignored_files.extract_if(.., |file| file.path.ends_with(from)) {
                file.insert_into(options, &format!("{}{to}", file.path.strip_suffix(from)?));
            }
        }
        Change::AddGroupHeader { file } => {
            for mut ignored in configuration.ignored_files.extract_if(.., |ignored| ignored.path.ends_with(file)) {
                for option in &mut ignored.options {
                    option.position.line += 1;
                    if option.group.is_empty() {
                        "galera".clone_into(&mut option.group);
                    }
                }
                ignored.insert_into(options, &ignored.path);
            }
            configuration.problems.retain(|problem| !problem.position.file.ends_with(file));
        }
        Change::RenameGroup { file, group } => {
            for option in options.iter_mut().filter(|option| is_in(option, file) && option.group == *group) {
                "galera".clone_into(&mut option.group);
            }
        }
        Change::SetOption(OptionEdit { file, line: Some(line), old, new }) => {
            let is_old = |option: &OptionLine| {
                is_in(option, file) && option.position.line == *line && option.position.text == *old
            };
            let index = options.iter().position(is_old)?;
            let replacement = parse_option(new, &options[index]);
            options.splice(index..=index, replacement);
        }
        Change::SetOption(OptionEdit { file, new, .. }) => {
            let index = options.iter().rposition(|option| is_in(option, file))?;
            let added = parse_option(new, &options[index]).filter(|added| node.server.get(&added.name).is_none())?;
            options.insert(index + 1, OptionLine { group: "mysqld".to_owned(), ..added });
        }
        _ => return None,
    }
    Some(node.with_configuration(configuration))
}

/// Merges the edit of `later` into an earlier edit of the same line, so that it refers to the file as it is on the node.
fn combine_edits(earlier: &mut [CheckFinding], later: &mut CheckFinding) {
    let Some(Change::SetOption(second)) = later.change.clone() else { return };
    for finding in earlier.iter_mut().filter(|finding| finding.node == later.node) {
        if let Some(Change::SetOption(first)) = &mut finding.change
            && first.file == second.file
            && second.line.is_some()
            && !first.new.is_empty()
            && (first.new == second.old || first.new == second.new)
        {
            first.new.clone_from(&second.new);
            later.change.clone_from(&finding.change);
        }
    }
}

/// Restores the names and line numbers of the cited files, which the repairs of `earlier` findings have changed in memory.
fn cite_original_files(finding: &mut CheckFinding, earlier: &[CheckFinding]) {
    for repaired in earlier.iter().filter(|repaired| repaired.node == finding.node) {
        for cited in &mut finding.evidence {
            match &repaired.change {
                Some(Change::RenameFile { from, to }) => {
                    if let Some(root) = cited.input.strip_suffix(to) {
                        cited.input = format!("{root}{from}");
                    }
                }
                Some(Change::AddGroupHeader { file }) if cited.input.ends_with(file) => {
                    cited.line = cited.line.saturating_sub(1);
                }
                _ => {}
            }
        }
    }
}

/// Removes the citations of lines that exist only in memory, or restores the text that they have in `nodes`.
fn cite_original_lines(finding: &mut CheckFinding, nodes: &[NodeConfig]) {
    let ignored = || nodes.iter().flat_map(|node| &node.configuration.ignored_files).flat_map(|file| &file.options);
    let options =
        || nodes.iter().flat_map(|node| &node.configuration.options).chain(ignored()).map(|option| &option.position);
    let name = |text: &str| normalize_option_name(text.split('=').next().unwrap_or_default().trim()).into_owned();
    finding.evidence.retain_mut(|cited| {
        let Some(original) = options().find(|line| line.file == cited.input && line.line == cited.line) else {
            return true;
        };
        name(&std::mem::replace(&mut cited.text, original.text.clone())) == name(&original.text)
    });
}
