//! The commands that confirm or refute a diagnosis, and their results.
//!
//! [`DiagnosisCheck`] and [`CheckOutcome`] are part of the JSON output. [`CheckSpec`] tells `galera-rca verify` how to
//! run and evaluate a check, and is never serialized.

use galera_rca_log::keyword_enum;
use galera_rca_model::ids::LogId;
use galera_rca_readiness::conditions::BoundCondition;
use galera_rca_rules::command::platform::AdaptedCommand;
use galera_rca_rules::schema::{CheckSubject, RunOn};
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::command::PendingCommand;

/// A read-only command that confirms or refutes the diagnosis.
// The few checks that change something have `safe` set to false.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DiagnosisCheck {
    /// The command line, adapted to the node's platform.
    pub run: String,
    /// Where to run the command: a node name, or `peer`, `donor`, `joiner`, `every` or `client`.
    pub on: String,
    /// Whether the command is a shell command or an SQL statement.
    pub kind: CommandKind,
    /// The id of the condition that the command tests, such as `space`. Absent for any other command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub condition: Option<String>,
    /// True if the command is read-only.
    pub safe: bool,
    /// True if the server runs in a container.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_for_container: bool,
    /// Describes the output that confirms the diagnosis.
    pub confirms: String,
    /// What follows from that output. Absent if the rule does not say.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub if_confirmed: String,
    /// Describes the output that refutes the diagnosis.
    pub refutes: String,
    /// What follows from that output. Absent if the rule does not say.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub if_refuted: String,
    /// Arguments whose values are not in the logs. They appear in `run` as `'<name>'`.
    pub missing: Vec<String>,
    /// A command that prints the values of the missing arguments. May be empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub lookup_command: String,
    /// Variants of the command for the other nodes named in `on`, if their paths or names differ.
    #[serde(rename = "others", default, skip_serializing_if = "Vec::is_empty")]
    pub node_variants: Vec<NodeCommand>,
    /// The result of the check. A search in one of the input logs is answered during analysis, and so is a
    /// condition that collected facts decide. Other checks are answered by `galera-rca verify`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub answer: Option<CheckOutcome>,
    /// How to run and evaluate the check. Not serialized.
    #[serde(skip)]
    pub spec: CheckSpec,
}

impl DiagnosisCheck {
    /// Returns whether nobody needs to run the command any more. That of an undecided condition can still decide it.
    pub fn is_answered(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| match answer.result {
            CheckResult::NotRun => false,
            CheckResult::Unclear => self.condition.is_none(),
            CheckResult::Confirmed | CheckResult::Refuted | CheckResult::Found => true,
        })
    }

    /// Describes the output that confirms the diagnosis, as in `Confirmed if it prints error 20.` Returns an empty
    /// string if the rule does not describe it.
    pub fn confirmation(&self) -> String {
        match (self.confirms.as_str(), self.if_confirmed.as_str()) {
            ("", _) => String::new(),
            (output, "") => format!("Confirmed if {output}."),
            (output, conclusion) => format!("Confirmed if {output}. If so, {conclusion}."),
        }
    }

    /// Describes the output that refutes the diagnosis, as in `If it prints OK, compare the CA files.` Returns an empty
    /// string if the rule does not describe it.
    pub fn refutation(&self) -> String {
        self.refutation_with("Ruled out if")
    }

    /// Works like [`Self::refutation`], but `lead_in` precedes a condition that has no conclusion of its own.
    pub fn refutation_with(&self, lead_in: &str) -> String {
        match (self.refutes.as_str(), self.if_refuted.as_str()) {
            ("", _) => String::new(),
            (output, "") => format!("{lead_in} {output}."),
            (output, conclusion) => format!("If {output}, {conclusion}."),
        }
    }

    /// Asks the user to fill in the arguments that the logs do not contain, and introduces `lookup_command` if there is
    /// one. Returns an empty string if the command is complete.
    pub fn missing_values_note(&self) -> String {
        let markers: Vec<String> = self.missing.iter().map(|name| format!("<{name}>")).collect();
        let Some((last, leading)) = markers.split_last() else { return String::new() };
        let (names, noun) = if leading.is_empty() {
            (last.clone(), "value")
        } else {
            (format!("{} and {last}", leading.join(", ")), "values")
        };
        if self.lookup_command.is_empty() {
            format!("Replace {names} with the actual {noun}.")
        } else {
            format!("Replace {names}. To find the {noun}, run:")
        }
    }
}

/// A check command adapted to one specific node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct NodeCommand {
    /// The node to run the command on.
    pub on: String,
    /// The node that `on` names, or `None` if it describes another place, such as a copy of a pod. Not serialized.
    #[serde(skip)]
    pub node: Option<NodeId>,
    /// The command line.
    pub run: String,
    /// What `run` is built from. Not serialized.
    #[serde(skip)]
    pub source: PendingCommand,
}

keyword_enum! {
    /// Whether a check is a shell command or an SQL statement passed to the `mariadb` client.
    #[derive(Default)]
    pub enum CommandKind {
        #[default]
        Shell,
        Sql,
    }
}

/// The result of running a check, with its explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CheckOutcome {
    /// Whether the check confirms or refutes the diagnosis.
    pub result: CheckResult,
    /// One sentence that states what was found, or why the check did not run.
    pub why: String,
    /// The first lines that the command printed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub output: Vec<String>,
}

impl CheckOutcome {
    /// Formats the result and its explanation, as in `Confirmed: the certificate has expired`.
    pub fn summary(&self) -> String {
        let lead = match self.result {
            CheckResult::Confirmed => "Confirmed:",
            CheckResult::Refuted => "Ruled out:",
            CheckResult::Unclear => "Inconclusive:",
            CheckResult::Found => "Found",
            CheckResult::NotRun => "Not checked:",
        };
        format!("{lead} {}", self.why)
    }
}

/// What a check shows about a diagnosis.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CheckResult {
    /// The fault is present now.
    Confirmed,
    /// The fault is not present now: either the diagnosis is wrong, or the fault has been fixed.
    Refuted,
    /// The check ran, but a person must interpret the result.
    Unclear,
    /// The input logs were searched, and a person must interpret the result.
    Found,
    /// The check did not run.
    NotRun,
}

impl CheckResult {
    /// Returns the text that reports show for this result.
    pub fn label(self) -> &'static str {
        match self {
            Self::Confirmed => "confirmed",
            Self::Refuted => "refuted",
            Self::Unclear => "unclear",
            Self::Found => "found",
            Self::NotRun => "not checked",
        }
    }
}

/// Specifies where a check runs, what it tests, and which output confirms or refutes the diagnosis.
#[derive(Clone, Debug, Default)]
pub struct CheckSpec {
    /// What the printed command is built from.
    pub source: PendingCommand,
    /// The templates of the commands that print missing values, each after the prefix of the placeholders it is for.
    pub lookups: Vec<(&'static str, AdaptedCommand)>,
    /// The command as it runs in the server's own environment, without `docker exec` or `kubectl exec`.
    pub run: String,
    /// Arguments of `run` whose values are not in the logs.
    pub missing: Vec<String>,
    /// True if the command only reads the node's error log.
    pub reads_log: bool,
    /// What else the rule declares that it reads.
    pub reads: Option<CheckSubject>,
    /// True if the check comes first in a diagnosis that covers several nodes.
    pub is_first_if_together: bool,
    /// The input logs that belong to the target nodes.
    pub logs: Vec<LogId>,
    /// True if every target node has its log in `logs`.
    pub has_all_logs: bool,
    /// Where the rule says to run the check.
    pub target: RunOn,
    /// The nodes that `target` resolves to. Empty if the logs do not identify them, or if the target is every node.
    pub nodes: Vec<NodeId>,
    /// The node on which the check is shown to run, or `None` if that is a role, a host or several nodes. A check for
    /// any peer has no `nodes`, but it is shown on the peer if there is only one.
    pub shown_on: Option<NodeId>,
    /// The condition that the command tests. Facts about the nodes can decide it without the command.
    pub condition: Option<BoundCondition>,
    /// A regex that confirms the diagnosis if it matches the command's output.
    pub confirmed_by: Option<String>,
    /// A regex that refutes the diagnosis if it matches the command's output.
    pub refuted_by: Option<String>,
}

impl CheckSpec {
    /// Returns whether both are the same check, perhaps from two analyses of the same input.
    pub fn is_same_check(&self, other: &Self) -> bool {
        (&self.run, &self.nodes, self.target, &self.condition)
            == (&other.run, &other.nodes, other.target, &other.condition)
    }

    /// Returns whether a program can evaluate the check, so that its result confirms or refutes the diagnosis.
    pub fn is_decisive(&self) -> bool {
        self.condition.is_some() || self.confirmed_by.is_some() || self.refuted_by.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_fragments_become_sentences() {
        for (output, conclusion, confirmation, refutation) in [
            ("", "", "", ""),
            ("it is set", "", "Confirmed if it is set.", "Ruled out if it is set."),
            ("it is set", "unset it", "Confirmed if it is set. If so, unset it.", "If it is set, unset it."),
            ("it prints 'a=1; b=2'", "", "Confirmed if it prints 'a=1; b=2'.", "Ruled out if it prints 'a=1; b=2'."),
        ] {
            let check = DiagnosisCheck {
                confirms: output.into(),
                if_confirmed: conclusion.into(),
                refutes: output.into(),
                if_refuted: conclusion.into(),
                ..DiagnosisCheck::default()
            };
            assert_eq!([check.confirmation(), check.refutation()], [confirmation, refutation]);
        }
    }
}
