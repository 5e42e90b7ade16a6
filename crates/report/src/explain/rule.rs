//! Describes a rule to a reader who has only one of its log lines: the rule text with its placeholders filled in, and
//! the messages that typically precede and follow the line.

use std::collections::BTreeSet;

use galera_rca_document::printable::printable;
use galera_rca_document::run_on_label;
use galera_rca_rules::placeholder::generic_title;
use galera_rca_rules::schema::{
    Alternative, Blame, CaptureType, Condition, NodeRelation, Remedy, Risk, Role, Rule, Severity, TimeRelation, Verify,
};
use galera_rca_rules::table::{CompiledCondition, CompiledRule, MatchId, RuleTable};
use galera_rca_rules::tables::Normality;
use galera_rca_text::fill;
use galera_rca_text::prose::capitalized;
use serde::Serialize;

/// What one rule or event says about a message.
#[derive(Clone, Debug, Serialize)]
pub struct MessageMeaning {
    /// The rule id, or `None` for an event.
    pub rule: Option<String>,
    /// The event kind, or `None` for a rule.
    pub event: Option<String>,
    pub title: String,
    pub severity: Option<Severity>,
    pub normal: Normality,
    /// Whether the rule only applies together with other log lines.
    pub needs_more: bool,
    /// Descriptions of the other lines that the rule requires. Empty if other lines can only refute the rule.
    pub needs: Vec<String>,
    /// The source files that print the message.
    pub printed_by: Vec<String>,
    /// What the message means.
    pub description: String,
    pub why: String,
    pub impact: String,
    /// Messages to look for before this one, in the log of any node.
    pub before: Vec<RelatedMessage>,
    /// The number of entries omitted from `before`.
    pub more_before: usize,
    /// Messages to look for after this one.
    pub after: Vec<RelatedMessage>,
    /// The number of entries omitted from `after`.
    pub more_after: usize,
    /// Other possible causes, each with a command that distinguishes it.
    pub alternatives: Vec<ExplainedCheck>,
    /// Commands that confirm the cause.
    pub verify: Vec<ExplainedCheck>,
    pub remedy: Vec<ExplainedRemedy>,
}

/// A message that is a cause or a consequence of the explained one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RelatedMessage {
    /// The id of the message's rule, or empty if there is only a description.
    pub rule: String,
    pub title: String,
}

/// A command that confirms a cause.
#[derive(Clone, Debug, Serialize)]
pub struct ExplainedCheck {
    /// What the command confirms.
    pub text: String,
    /// The command line, or empty if there is none.
    pub run: String,
    /// Where to run the command.
    pub on: &'static str,
    /// The remedy for an alternative cause, if the rule has one for each.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repair: Option<String>,
}

/// One step of a remedy.
#[derive(Clone, Debug, Serialize)]
pub struct ExplainedRemedy {
    pub step: String,
    pub risk: Risk,
}

/// Maximum number of preceding messages, and of following messages, that are listed.
const MAX_RELATED_MESSAGES: usize = 6;

/// The values that a rule captured from a line, as pairs of name and value.
pub(super) type CapturedValues = [(String, String)];

/// Describes the rule `subject`, with the `captured` values filled into its text. Returns `None` if `subject` is not a
/// rule.
pub(super) fn rule_meaning(table: &RuleTable, subject: MatchId, captured: &CapturedValues) -> Option<MessageMeaning> {
    let compiled = table.rule(subject)?;
    let rule = &compiled.rule;
    let texts = RuleTexts { rule, captured };

    let description = if rule.diagnosis.cause.is_empty() {
        format!("{}.", generic_title(&rule.title))
    } else {
        capitalized(&texts.fill_text(&rule.diagnosis.cause))
    };
    let (before, more_before) = preceding_messages(table, subject, &rule.area);
    let (after, more_after) = following_messages(table, compiled);

    Some(MessageMeaning {
        rule: Some(rule.id.clone()),
        event: None,
        title: generic_title(&rule.title),
        severity: Some(rule.severity),
        normal: normality(rule),
        needs_more: !compiled.require.is_empty() || compiled.threshold.is_some(),
        needs: describe_requirements(table, compiled),
        printed_by: source_files(rule),
        description,
        why: texts.fill_text(&rule.diagnosis.why),
        impact: texts.fill_text(&rule.diagnosis.impact),
        before,
        more_before,
        after,
        more_after,
        alternatives: rule.alternatives.iter().map(|alternative| texts.explain_alternative(alternative)).collect(),
        verify: rule.verify.iter().map(|check| texts.explain_check(check)).collect(),
        remedy: rule.remedy.iter().map(|remedy| texts.explain_remedy(remedy)).collect(),
    })
}

/// Fills the values that were captured from one line into the texts and commands of a rule.
struct RuleTexts<'a> {
    rule: &'a Rule,
    captured: &'a CapturedValues,
}

impl RuleTexts<'_> {
    /// Returns the escaped value of a placeholder and its type, or `None` if the line does not have it.
    fn captured_value(&self, name: &str) -> Option<(String, CaptureType)> {
        let (_, value) = self.captured.iter().find(|(capture_name, _)| capture_name == name)?;
        let capture_type = self.rule.captures.get(name).copied().unwrap_or(CaptureType::Text);
        Some((printable(value.as_bytes()), capture_type))
    }

    /// Returns the captured value of a placeholder, or else the generic name of the node that it stands for.
    fn value_in_prose(&self, name: &str) -> Option<(String, CaptureType)> {
        self.captured_value(name).or_else(|| Some((generic_node_name(name, self.rule.blame)?, CaptureType::Text)))
    }

    fn fill_text(&self, text: &str) -> String {
        fill::fill_text(&text.replace(" {node|}", ""), &|name: &str| self.value_in_prose(name))
    }

    fn fill_command(&self, command: &str) -> String {
        fill::fill_command(command, &|name: &str| self.captured_value(name)).text
    }

    /// Returns another possible cause, with the command that distinguishes it and its remedy.
    fn explain_alternative(&self, alternative: &Alternative) -> ExplainedCheck {
        ExplainedCheck {
            text: self.fill_text(&alternative.cause),
            run: alternative.check.as_deref().map(|run| self.fill_command(run)).unwrap_or_default(),
            on: run_on_label(alternative.on),
            repair: alternative.remedy_in(&self.rule.remedy).map(|remedy| self.fill_text(&remedy.step)),
        }
    }

    /// Returns a command with the outcome that confirms the cause.
    fn explain_check(&self, check: &Verify) -> ExplainedCheck {
        let [confirmation, _] = check.outcomes();
        ExplainedCheck {
            text: self.fill_text(&confirmation),
            run: self.fill_command(&check.run),
            on: run_on_label(check.on),
            repair: None,
        }
    }

    fn explain_remedy(&self, remedy: &Remedy) -> ExplainedRemedy {
        ExplainedRemedy { step: self.fill_text(&remedy.text()), risk: remedy.risk }
    }
}

/// Describes in words the threshold and the other log lines that a rule requires.
fn describe_requirements(table: &RuleTable, compiled: &CompiledRule) -> Vec<String> {
    let rule = &compiled.rule;
    let threshold =
        rule.threshold.iter().map(|threshold| format!("{} occurrences within {}", threshold.count, threshold.within));
    let releases = rule.releases.first().map(|_| "startup messages that show the versions of the nodes".to_owned());
    let required = rule.require.iter().zip(&compiled.require).filter(|(condition, _)| !condition.absent);
    let lines = required.map(|(condition, compiled)| describe_required_line(table, condition, compiled));
    threshold.chain(lines).chain(releases).collect()
}

/// Describes the log line that a condition requires, and when and where it must have been logged.
fn describe_required_line(table: &RuleTable, condition: &Condition, compiled: &CompiledCondition) -> String {
    let single_rule = if let [subject] = table.group(compiled.group) { table.rule(*subject) } else { None };
    let name = single_rule
        .map(|required| generic_title(&required.rule.title))
        .or(condition.rule.as_ref().map(|name| name.trim_start_matches('@').to_owned()))
        .or(condition.event.clone());

    let fields = Vec::from_iter(condition.fields.iter().map(|(field, value)| format!("{field}={value}")));
    let fields = if fields.is_empty() { String::new() } else { format!(" ({})", fields.join(", ")) };

    let when = match condition.when {
        TimeRelation::Previous => "in the previous server process",
        TimeRelation::SinceStart => "since the start of the server",
        TimeRelation::Before => "earlier in the log",
        TimeRelation::After => "later in the log",
        TimeRelation::Around => "at about the same time",
    };
    let location = if condition.node == NodeRelation::Peer { ", on another node" } else { "" };
    format!("'{}'{fields} {when}{location}", name.unwrap_or_default())
}

fn normality(rule: &Rule) -> Normality {
    match rule.role {
        Role::Benign => Normality::Yes,
        Role::Context => Normality::Depends,
        Role::Cause | Role::Symptom => Normality::No,
    }
}

fn source_files(rule: &Rule) -> Vec<String> {
    let file = |repo: Option<&String>, path: Option<&String>| Some(format!("{} in {}", path?, repo?));
    let files: BTreeSet<String> =
        rule.sources.iter().filter_map(|source| file(source.repo.as_ref(), source.path.as_ref())).collect();
    files.into_iter().collect()
}

/// Returns a generic replacement, such as "the donor", for a node placeholder that a single line cannot fill. Returns
/// `None` for other placeholders.
fn generic_node_name(name: &str, blame: Blame) -> Option<String> {
    let words = match name {
        "node" if blame == Blame::Peer => "the peer",
        "node" | "observer" => "this node",
        "peer" => "the peer",
        "donor" => "the donor",
        "joiner" => "the joiner",
        _ => return None,
    };
    Some(words.to_owned())
}

/// Returns the messages that typically precede the rule's message, and the number omitted.
///
/// Those named by the rule's conditions come first, then the rules that fold this one as a symptom. Among the latter,
/// rules that name it through a smaller group come first, then rules of the same `area`.
fn preceding_messages(table: &RuleTable, subject: MatchId, area: &str) -> (Vec<RelatedMessage>, usize) {
    let mut causes: Vec<(usize, bool, MatchId)> = Vec::new();
    for (cause, compiled) in table.rules_with_ids() {
        let groups =
            compiled.explains.iter().map(|entry| table.group(entry.group)).filter(|group| group.contains(&subject));
        causes.extend(groups.map(<[_]>::len).min().map(|size| (size, compiled.rule.area != area, cause)));
    }
    causes.sort();
    let required = table
        .rule(subject)
        .map(|compiled| condition_subjects(table, compiled, TimeRelation::Before))
        .unwrap_or_default();
    related_messages(table, required.into_iter().chain(causes.into_iter().map(|(_, _, cause)| cause)))
}

/// Returns the messages that typically follow the rule's message, and the number omitted.
///
/// Those named by the rule's conditions come first, then its symptoms, with individually named ones before members of a
/// group.
fn following_messages(table: &RuleTable, compiled: &CompiledRule) -> (Vec<RelatedMessage>, usize) {
    let mut groups: Vec<&[MatchId]> = compiled.explains.iter().map(|entry| table.group(entry.group)).collect();
    groups.sort_by_key(|group| group.len());
    related_messages(
        table,
        condition_subjects(table, compiled, TimeRelation::After)
            .into_iter()
            .chain(groups.into_iter().flatten().copied()),
    )
}

/// Returns the subjects of the rule's conditions whose presence at the relative time `when` supports the rule.
fn condition_subjects(table: &RuleTable, compiled: &CompiledRule, when: TimeRelation) -> Vec<MatchId> {
    let conditions = compiled.require.iter().chain(&compiled.evidence);
    let is_supporting =
        |condition: &&CompiledCondition| condition.when == when && !condition.absent && condition.weight >= 0.0;
    conditions.filter(is_supporting).flat_map(|condition| table.group(condition.group)).copied().collect()
}

/// Returns the distinct rules among `subjects`, up to [`MAX_RELATED_MESSAGES`], and the number omitted.
fn related_messages(table: &RuleTable, subjects: impl Iterator<Item = MatchId>) -> (Vec<RelatedMessage>, usize) {
    let mut seen = BTreeSet::new();
    let rules = subjects.filter(|subject| seen.insert(*subject)).filter_map(|subject| table.rule(subject));
    let mut related: Vec<RelatedMessage> = rules
        .map(|compiled| RelatedMessage { rule: compiled.rule.id.clone(), title: generic_title(&compiled.rule.title) })
        .collect();
    let omitted = related.len().saturating_sub(MAX_RELATED_MESSAGES);
    related.truncate(MAX_RELATED_MESSAGES);
    (related, omitted)
}

/// Returns the ids of the rules that have a condition on one of `subjects`.
pub(super) fn dependent_rules(table: &RuleTable, subjects: &BTreeSet<MatchId>) -> Vec<String> {
    let depends_on_subject = |compiled: &&CompiledRule| {
        compiled
            .require
            .iter()
            .chain(&compiled.evidence)
            .flat_map(|condition| table.group(condition.group))
            .any(|subject| subjects.contains(subject))
    };
    table.rules.iter().filter(depends_on_subject).map(|compiled| compiled.rule.id.clone()).collect()
}
