//! The types of the explanatory tables: configuration checks with their fixes, descriptions of typed events, and the
//! glossary.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::{FollowUp, Remedy, RemedyKind, Risk, Severity, Source, Verify};
use crate::tables::maintenance::Product;
use crate::tag::Tag;

/// The text of a configuration check. `{name}` placeholders are filled in from the values of a finding.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct ConfigCheck {
    /// Becomes `rule` in the document. If a log rule detects the same cause, this is that rule's id.
    pub id: String,
    pub title: String,
    /// A rule area, such as `tls` or `config`.
    pub category: String,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<Tag>,
    pub severity: Severity,
    /// The servers that it can judge, if they are not those of its file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub products: Option<Vec<Product>>,
    /// The id of the condition to which a finding is an obstacle. A plan removes it before it starts the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fails: Option<String>,
    /// What fails that condition, if several things can at once, such as `{variable|}`. Empty text means unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// What the problem means for the node's next startup. If it is not set, an error may keep the node from joining,
    /// and a warning is only advice.
    #[serde(default)]
    pub startup: Option<StartupOutcome>,
    /// The confidence, from 0 to 1. The content of a file is certain, but its effect may not be.
    #[serde(default = "default_confidence")]
    pub confidence: f64,
    pub cause: String,
    pub why: String,
    pub impact: String,
    /// The remedy, as a sentence.
    pub step: String,
    /// The risk of that remedy.
    pub risk: Risk,
    /// The restart that a plan adds after the remedy, even on a member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub then: Option<FollowUp>,
    /// The purpose of the remedy, which determines its place in a recovery plan.
    #[serde(default)]
    pub kind: RemedyKind,
    /// Whether the server must be stopped for the remedy.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
    /// What the step installs with the package manager; see [`Remedy::installs`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub installs: Option<String>,
    /// The line to paste into an option file.
    #[serde(default)]
    pub fix: String,
    /// How `fix` is added to the generated patch. Set only if the meaning of the fix is certain and it affects only this
    /// node. A check without it is listed as a decision for the user.
    #[serde(default)]
    pub applies: Option<FixPlacement>,
    /// The server option whose value the repair takes from the other nodes, if they agree. It is not specific to a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copies: Option<String>,
    /// The checks of option files whose findings on the same node this check of the host makes more exact.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaces: Vec<String>,
    /// The log rules that this obstacle causes, in addition to the `symptoms` of its condition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub symptoms: Vec<String>,
    /// A shell command that fixes the problem, if one does. Values are inserted as quoted words.
    #[serde(default)]
    pub command: String,
    #[serde(default)]
    pub verify: Vec<Verify>,
    #[serde(default, rename = "source")]
    pub sources: Vec<Source>,
    /// True if the finding is a consequence of another problem. If a log shows a failure of the node, it is folded
    /// under that failure.
    #[serde(default)]
    pub is_symptom: bool,
    /// The log rules whose diagnoses this finding supports. A check with `fails` has those of its condition.
    #[serde(default)]
    pub explains: Vec<String>,
}

impl ConfigCheck {
    /// Returns its own tags and those of its area.
    pub fn known_tags(&self) -> Vec<Tag> {
        Tag::of_area(&self.category).chain(self.tags.iter().copied()).collect()
    }

    /// Returns the remedy in the form that log rules use.
    pub fn remedy(&self) -> Remedy {
        Remedy {
            then: self.then,
            kind: self.kind,
            offline: self.offline,
            installs: self.installs.clone(),
            ..Remedy::fix(self.step.clone(), self.risk)
        }
    }
}

/// One kind of difference between nodes, or of a definition that is unsafe in a cluster. `compare.toml` lists
/// the placeholders that the texts may use.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct CompareRule {
    pub id: String,
    pub title: String,
    pub severity: Severity,
    pub confidence: f64,
    pub cause: String,
    pub why: String,
    pub impact: String,
    /// The ids of the log rules whose lines this difference causes on its nodes.
    #[serde(default)]
    pub explains: Vec<String>,
    /// Whether a statement that only some nodes have applied leaves this difference. A fault that the logs show for such a
    /// statement then explains it.
    #[serde(default)]
    pub is_result_of_ddl: bool,
    #[serde(default)]
    pub tags: Vec<crate::tag::Tag>,
    /// The generated commands are attached to the first step of the kind `fix`.
    pub remedy: Vec<Remedy>,
}

/// What happens when a node starts with its option files. Later variants are worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StartupOutcome {
    /// Nothing in the files keeps the node from starting and joining.
    Joins,
    /// The node starts, but whether it joins depends on the other nodes.
    MayNotJoin,
    /// Whether the node starts depends on its version or on what is installed.
    MayNotStart,
    /// The files do not configure Galera.
    NotGalera,
    /// The node loads the provider, but does not join the other nodes.
    DoesNotJoin,
    /// The files are meant for a cluster, but the server starts without Galera.
    Standalone,
    /// The server refuses to start.
    DoesNotStart,
}

/// How a fix is applied to the option files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FixPlacement {
    /// Sets a server option.
    Server,
    /// Replaces the line that the finding cites.
    InsteadOfProof,
    /// Corrects the misspelled part of the line that the finding cites, and keeps the rest.
    WithinLine,
}

fn default_confidence() -> f64 {
    0.95
}

/// The explanation of a typed event for users.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EventDescription {
    /// What the event means, as a sentence.
    pub description: String,
    /// The component that logs the event.
    pub by: String,
    pub normal: Normality,
    /// Log lines that produce the event. Empty if the event is inferred from several others.
    #[serde(default)]
    pub example: String,
    /// What to look for earlier in the log.
    #[serde(default)]
    pub before: String,
    /// What to look for later in the log.
    #[serde(default)]
    pub after: String,
}

/// A Galera term, explained for people who know MySQL but not Galera.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct GlossaryEntry {
    /// The names of the term, most common first.
    pub names: Vec<String>,
    /// The definition.
    pub means: String,
    /// The closest equivalent in asynchronous replication.
    pub in_mysql: String,
    /// What commonly goes wrong with it.
    pub caution: String,
    /// A read-only command that shows it.
    pub check: String,
    /// Related terms and rules.
    pub see: Vec<String>,
}

/// Whether a message is expected in normal operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Normality {
    No,
    Depends,
    Yes,
    Unknown,
}
