//! Produces one unified diff that corrects the option files of a node.
//!
//! The diff contains only corrections whose meaning is certain: the spelling of a name or value, and settings for which
//! Galera supports a single value. It never deletes a setting, and never turns replication or encryption on or off.
//! Every other problem is listed as a decision for the user.
//!
//! One problem can hide another, and one correction can fix two. Corrections are therefore applied one at a time, and
//! the node is checked again after each.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use galera_rca_log::parse::sensitive::secret_kind;
use galera_rca_node::configuration::load::{Configuration, FileLine, OptionLine};
use galera_rca_node::configuration::option_file::{
    OptionFileLine, normalize_option_name, parse_lines, without_comment,
};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tables::{ConfigCheck, FixPlacement, StartupOutcome, config_check};
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::is_invisible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::configuration::{GcacheTargets, findings};
use super::finding::CheckFinding;
use super::finding::fix_text;
use crate::node_config::NodeConfig;
use crate::repair::Change;

/// Guarantees that the correction loop ends. No real configuration needs this many corrections.
const MAX_CORRECTIONS: usize = 50;

/// Parts of the names of the options that control encryption or replication. A correction must not touch these options.
const PROTECTED_NAME_PARTS: [&str; 17] = [
    "ssl",
    "tls",
    "encrypt",
    "secure_transport",
    "key_management",
    "plugin_load",
    "replicat",
    "semi_sync",
    "slave_start",
    "slave_updates",
    "log_bin",
    "binlog_do",
    "binlog_ignore",
    "wsrep_mode",
    "wsrep_osu",
    "pc.ignore",
    "pc.bootstrap",
];

/// A patch with the corrections to the option files of one node whose meaning is certain.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OptionFilePatch {
    pub node: NodeId,
    /// The lines of a unified diff, for `patch -p0`.
    pub diff: Vec<String>,
    /// Ids of the configuration checks that still fail after the diff, because a person must choose a value or change
    /// all nodes.
    pub undecided: Vec<String>,
}

impl OptionFilePatch {
    /// Returns true if the diff adds exactly the line `paste`.
    pub fn adds_line(&self, paste: &str) -> bool {
        self.diff.iter().any(|line| line.strip_prefix('+') == Some(paste))
    }

    /// Returns the shell command that applies the diff.
    pub fn patch_command(&self) -> String {
        let root_flag = if self.diff.iter().any(|line| line.starts_with("--- /")) { " -d/" } else { "" };
        format!("galera-rca check --diff … | patch -b{root_flag} -p0")
    }

    /// Returns a sentence that lists the problems that the diff leaves to the user, or `None` if there are none.
    pub fn decisions_note(&self) -> Option<String> {
        let checks = self.undecided.join(", ");
        (!checks.is_empty()).then(|| format!("Not included (your decision is required): {checks}."))
    }
}

/// Returns the edit that repairs one finding of `node`, if its meaning is as certain as that of a patch. `problems` keeps
/// the problems of `node` from one call to the next.
pub(crate) fn exact_change(
    node: &NodeConfig,
    check: &ConfigCheck,
    finding: &CheckFinding,
    problems: &OnceCell<Problems>,
) -> Option<Change> {
    check.applies?;
    let targets = GcacheTargets::default();
    let problems = problems.get_or_init(|| errors_and_warnings(node, targets));
    let (mut corrected, mut remaining) = correct(node, check, finding, problems, targets)?;
    let new_line = |corrected: &NodeConfig| {
        corrected.configuration.options.iter().find(|line| !node.configuration.options.contains(line)).cloned()
    };
    // One line can have several mistakes. Each of their findings gets the same edit, which corrects all of them.
    for _ in 0..MAX_CORRECTIONS {
        let line = new_line(&corrected)?;
        let mut others = remaining.iter().filter(|(_, other)| other.is_about(&line.position));
        let Some(next) = others.find_map(|(check, other)| correct(&corrected, check, other, &remaining, targets))
        else {
            break;
        };
        (corrected, remaining) = next;
    }
    let new = new_line(&corrected)?;
    match node.configuration.options.iter().find(|line| !corrected.configuration.options.contains(line)) {
        Some(old) => Change::replace_line(node, &old.position, &new.position.text),
        None => Change::set_option(node, &new.name, &new.position.text),
    }
}

/// Returns the patch that fixes the errors and warnings of a node. Returns `None` if there are none, or if all of them
/// need a decision by the user.
pub fn build_patch(original: &NodeConfig, targets: GcacheTargets) -> Option<OptionFilePatch> {
    let mut node = original.clone();
    let mut problems = errors_and_warnings(&node, targets);
    for _ in 0..MAX_CORRECTIONS {
        let Some(next) = next_correction(&node, &problems, targets) else { break };
        (node, problems) = next;
    }
    let undecided: BTreeSet<&str> = problems.iter().map(|(_, finding)| finding.check_id).collect();
    let diff = unified_diff(&original.configuration, &node.configuration);
    (!diff.is_empty()).then(|| OptionFilePatch {
        node: original.id(),
        diff,
        undecided: undecided.into_iter().map(str::to_owned).collect(),
    })
}

/// The errors and warnings of a node with their checks.
pub(crate) type Problems = Vec<(&'static ConfigCheck, CheckFinding)>;

/// Applies the first correction that is safe, and returns the corrected node with its remaining problems.
fn next_correction(node: &NodeConfig, problems: &Problems, targets: GcacheTargets) -> Option<(NodeConfig, Problems)> {
    problems.iter().find_map(|(check, finding)| correct(node, check, finding, problems, targets))
}

/// Corrects one of the `problems` like [`next_correction`]. Returns `None` if that is not safe.
fn correct(
    node: &NodeConfig,
    check: &ConfigCheck,
    finding: &CheckFinding,
    problems: &Problems,
    targets: GcacheTargets,
) -> Option<(NodeConfig, Problems)> {
    let configuration = apply_fix(node, check, finding, problems)?;
    let corrected = node.with_configuration(configuration);
    let remaining = errors_and_warnings(&corrected, targets);
    let is_safe = keeps_replication(node, &corrected) && (starts(&remaining) || !starts(problems));
    is_safe.then_some((corrected, remaining))
}

fn starts(problems: &Problems) -> bool {
    problems.iter().all(|(_, finding)| finding.startup_outcome() != Some(StartupOutcome::DoesNotStart))
}

/// Returns whether a correction leaves Galera on or off as it was, and does not make the node form a cluster of its own.
fn keeps_replication(before: &NodeConfig, after: &NodeConfig) -> bool {
    let switches = |node: &NodeConfig| (node.is_wsrep_on(), node.has_provider(), node.has_tls());
    let has_same_address = before.server.value("wsrep_cluster_address") == after.server.value("wsrep_cluster_address");
    switches(before) == switches(after) && (has_same_address || !after.cluster.members.is_empty())
}

/// Returns the node's errors and warnings. Misspelled lines come first, because they may contain a setting that appears
/// to be missing.
fn errors_and_warnings(node: &NodeConfig, targets: GcacheTargets) -> Problems {
    let with_checks =
        findings(node, targets).into_iter().filter_map(|finding| Some((config_check(finding.check_id)?, finding)));
    let mut problems: Vec<_> = with_checks.filter(|(check, _)| check.severity >= Severity::Warning).collect();
    problems.sort_by_key(|(check, _)| check.applies != Some(FixPlacement::InsteadOfProof));
    problems
}

/// Returns the configuration with one line replaced or added to fix `finding`. Returns `None` if the fix needs a decision
/// by the user, touches a line that cannot be shown, or changes nothing.
fn apply_fix(
    node: &NodeConfig,
    check: &ConfigCheck,
    finding: &CheckFinding,
    problems: &Problems,
) -> Option<Configuration> {
    let placement = check.applies.filter(|_| !finding.needs_decision)?;
    let options = &node.configuration.options;
    let is_in_effect = |option: &OptionLine| node.server.iter().any(|setting| setting.position == option.position);
    let cited = options.iter().rposition(|option| finding.is_about(&option.position));
    let text = match placement {
        FixPlacement::WithinLine => respell(&options[cited?], finding)?,
        FixPlacement::Server | FixPlacement::InsteadOfProof => fix_text(check, finding),
    };
    // The place of the new line depends on its name.
    let name = parse_option(&text, options.first()?)?.name;
    if is_protected(&name) || secret_kind(&name).is_some() {
        return None;
    }
    let has_name = |option: &OptionLine| is_in_effect(option) && option.name.trim_start_matches("loose_") == name;
    let current = options.iter().rposition(has_name);
    let replaced = if placement == FixPlacement::Server { current } else { Some(cited?) };
    // If a misspelled line repeats a setting, only the user knows which of the two values is meant.
    if current.is_some() && replaced.is_some_and(|index| options[index].name.trim_start_matches("loose_") != name) {
        return None;
    }
    let last_setting = || options.iter().rposition(|option| is_in_effect(option) && is_safe_to_show(option));
    let index = replaced.or_else(last_setting)?;
    if !is_safe_to_show(&options[index]) || is_continued(options, index, problems) {
        return None;
    }
    // An inserted line gets the number of the line that it follows, which places it in the diff.
    let mut new = parse_option(&text, &options[index])?;
    if let Some(old) = options[index].raw_line.as_deref().filter(|_| replaced.is_some()) {
        let comment = old[without_comment(old).len()..].trim_end();
        new.raw_line = Some(format!("{text}{comment}\n"));
    }

    let mut configuration = node.configuration.clone();
    match replaced {
        Some(_) => configuration.options[index] = new,
        None => configuration.options.insert(index + 1, new),
    }
    (configuration != node.configuration).then_some(configuration)
}

/// Parses `text` as an option in the group and at the position of the line `at`. Returns `None` if it is no option.
pub(crate) fn parse_option(text: &str, at: &OptionLine) -> Option<OptionLine> {
    let OptionFileLine::Setting { name, value } = parse_lines(format!("[any]\n{text}").as_bytes()).pop()?.line else {
        return None;
    };
    let position = FileLine { text: text.to_owned(), ..at.position.clone() };
    let (name, raw_line) = (normalize_option_name(&name).into_owned(), Some(format!("{text}\n")));
    Some(OptionLine { group: at.group.clone(), name, value, position, raw_line })
}

fn is_protected(option: &str) -> bool {
    let option = option.to_ascii_lowercase();
    PROTECTED_NAME_PARTS.iter().any(|part| option.contains(part))
}

/// Returns the text of `line` with the misspelled part of `finding` corrected, and everything else as it was written.
fn respell(line: &OptionLine, finding: &CheckFinding) -> Option<String> {
    let (wrong, right) = finding.respelling.as_ref()?;
    let text = &line.position.text;
    let is_part_of_word = |c: char| c.is_alphanumeric() || matches!(c, '_' | '.');
    let mut starts = text.match_indices(wrong.as_str()).map(|(start, _)| start).filter(|start| {
        !text[..*start].ends_with(is_part_of_word) && !text[start + wrong.len()..].starts_with(is_part_of_word)
    });
    let start = starts.next().filter(|_| !is_protected(right))?;
    Some(format!("{}{right}{}", &text[..start], &text[start + wrong.len()..]))
}

/// Returns whether the author seems to have continued the value of a line on the next one, which option files do not
/// support. Correcting the first line alone would cut off the rest of the value.
fn is_continued(options: &[OptionLine], index: usize, problems: &Problems) -> bool {
    let text = &options[index].position.text;
    let quotes = text.matches(['"', '\'', '“', '”', '„', '‘', '’']).count();
    let is_unfinished = text.ends_with([',', ';', '\\']) || quotes % 2 == 1;
    let Some(next) = options.get(index + 1) else { return false };
    is_unfinished
        && problems.iter().any(|(_, finding)| finding.is_about(&next.position) && finding.is_about_unknown_name())
}

/// Returns whether a line may appear in a diff: its exact text is available and contains neither secrets nor terminal
/// control characters.
fn is_safe_to_show(option: &OptionLine) -> bool {
    let is_plain = |line: &String| !line.contains(|c| is_invisible(c) && c != '\t' && c != '\n');
    option.raw_line.as_ref().is_some_and(is_plain) && !option.position.file.contains(is_invisible)
}

/// Returns the lines of a unified diff. It has no context lines, since a neighboring line may contain a password.
fn unified_diff(before: &Configuration, after: &Configuration) -> Vec<String> {
    let after = text_by_line(after);
    let (mut diff, mut current_file, mut added) = (Vec::new(), "", 0);
    for ((file, line), old) in text_by_line(before) {
        let new = after.get(&(file, line)).map(Vec::as_slice).unwrap_or_default();
        let Some(old) = old.first().filter(|_| old != new) else { continue };
        if file != current_file {
            // A trailing tab tells `patch` where a file name with spaces ends.
            let name = format!("{}{}", file.trim_start_matches("./"), if file.contains(' ') { "\t" } else { "" });
            diff.extend([format!("--- {name}"), format!("+++ {name}")]);
            (current_file, added) = (file, 0);
        }
        let count = new.len() as u64;
        diff.push(format!("@@ -{line} +{},{count} @@", line + added));
        diff.push(format!("-{}", old.trim_end_matches('\n')));
        diff.extend((!old.ends_with('\n')).then(|| "\\ No newline at end of file".to_owned()));
        diff.extend(new.iter().map(|text| format!("+{}", text.trim_end_matches('\n'))));
        added += count - 1;
    }
    diff
}

/// Returns the text of the option lines, keyed by file and line number. Inserted lines follow the original line with
/// the same key.
fn text_by_line(configuration: &Configuration) -> BTreeMap<(&str, u64), Vec<&str>> {
    let mut lines: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for OptionLine { position: place, raw_line: written, .. } in &configuration.options {
        lines.entry((place.file.as_str(), place.line)).or_default().extend(written.as_deref());
    }
    lines
}
