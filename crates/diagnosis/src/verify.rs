//! Plans what `galera-rca verify` does for each check of a diagnosis: gather the facts for its condition, run its command,
//! or leave it to a person. It performs no IO.

use std::collections::{BTreeMap, BTreeSet};

use galera_rca_document::check::CheckSpec;
use galera_rca_document::printable::printable;
use galera_rca_document::{CheckOutcome, DiagnosisCheck, Document, run_on_label};
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_node::configuration::address::parse_cluster_address;
use galera_rca_readiness::conditions::ExaminedNode;
use galera_rca_rules::command::{CommandError, ReadOnlyCommand, parse_read_only};
use galera_rca_rules::schema::RunOn;
use galera_rca_text::node_id::{NodeId, NodeList};

/// Stands for the members that the cluster address lists, but no log names.
const UNNAMED_MEMBER: &str = "a node without a log";

/// What `galera-rca verify` has gathered.
#[derive(Clone, Debug, Default)]
pub struct Verification {
    /// The nodes that it has examined. They replace the collected facts about the same nodes.
    pub nodes: Vec<ExaminedNode>,
    /// The results of the commands that name no condition, keyed by the id of their diagnosis.
    pub commands: BTreeMap<String, Vec<(CheckSpec, CheckOutcome)>>,
}

/// The nodes that `verify` can reach.
#[derive(Clone, Debug, Default)]
pub struct NodeLocations {
    /// The nodes on this host, where commands can run.
    pub local: BTreeSet<NodeId>,
    /// The nodes about which there will be facts. They include the local ones.
    pub examined: BTreeSet<NodeId>,
}

/// Returns all members that the logs name, and one more if a cluster address lists more.
pub(crate) fn members(logs: &[Log]) -> BTreeSet<NodeId> {
    let mut members = BTreeSet::new();
    let mut configured_size = 0;
    for log in logs {
        members.extend(log.identity.member_names().into_iter().chain([log.name()]).map(NodeId::new));
        let listed = log.facts.get(LogFact::ClusterAddress).map(parse_cluster_address).unwrap_or_default();
        configured_size = configured_size.max(listed.len());
    }
    if configured_size > members.len() {
        members.insert(NodeId::new(UNNAMED_MEMBER));
    }
    members
}

/// One check of one diagnosis, and how it will be carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedCheck {
    /// Index of the diagnosis in the document.
    pub diagnosis_index: usize,
    /// Index of the check within that diagnosis.
    pub check_index: usize,
    pub method: CheckMethod,
}

/// How a check is carried out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CheckMethod {
    /// The facts about these nodes are gathered, and the analysis decides the condition of the check.
    Decide { nodes: Vec<NodeId> },
    /// A pipeline of external programs is run, each stage given as its arguments. `node` selects the server if the host
    /// has several.
    Run { stages: Vec<Vec<String>>, node: Option<NodeId> },
    /// The check is skipped, for this reason.
    Skip(String),
}

/// Why the command of a check must not be run automatically.
#[derive(Debug, thiserror::Error)]
enum SkipReason {
    #[error("the command is not read-only; run it manually")]
    ChangesState,
    /// The logs give no value for these placeholders of the command.
    #[error("the logs do not show {}", names.join(", "))]
    MissingValues { names: Vec<String> },
    #[error("the command contains unprintable characters")]
    UnprintableCharacters,
    /// The command is read-only, but a person must run it.
    #[error("run this command manually, because {reason}")]
    ManualOnly { reason: String },
    #[error("not a read-only command: {0}")]
    NotReadOnly(CommandError),
}

/// Plans every check of every diagnosis in `document`, which is the analysis of `logs`.
pub fn plan(document: &Document, logs: &[Log], nodes: &NodeLocations) -> Vec<PlannedCheck> {
    let members = members(logs);
    let inputs: BTreeSet<&str> = document.inputs.iter().map(|input| input.name.as_str()).collect();
    let mut planned = Vec::new();
    for (diagnosis_index, diagnosis) in document.diagnoses.iter().enumerate() {
        for (check_index, check) in diagnosis.verify.iter().enumerate() {
            let targets = target_nodes(&check.spec, &diagnosis.observed_by, &members);
            let method = choose_method(check, &targets, nodes, &inputs);
            planned.push(PlannedCheck { diagnosis_index, check_index, method });
        }
    }
    planned
}

fn choose_method(
    check: &DiagnosisCheck,
    targets: &[NodeId],
    nodes: &NodeLocations,
    inputs: &BTreeSet<&str>,
) -> CheckMethod {
    let skip_as_remote = || CheckMethod::Skip(describe_remote(&check.spec, targets));
    if check.spec.condition.is_some() {
        let examined = Vec::from_iter(targets.iter().filter(|node| nodes.examined.contains(*node)).cloned());
        return if examined.is_empty() { skip_as_remote() } else { CheckMethod::Decide { nodes: examined } };
    }

    let stages = match read_only_pipeline(check) {
        Ok(stages) => stages,
        Err(reason) => return CheckMethod::Skip(reason.to_string()),
    };
    // A command that only reads one of the input files can run wherever that file is.
    let reads_input = stages[0].iter().any(|word| inputs.contains(word.as_str()));
    let anywhere = reads_input || check.spec.target == RunOn::Client;
    let node = targets.iter().find(|node| nodes.local.contains(*node)).cloned();
    if node.is_none() && !anywhere { skip_as_remote() } else { CheckMethod::Run { stages, node } }
}

/// Returns those of the `members` on which a check should run. Empty if they are not known.
pub(crate) fn target_nodes(spec: &CheckSpec, observed_by: &[NodeId], members: &BTreeSet<NodeId>) -> Vec<NodeId> {
    match spec.target {
        _ if !spec.nodes.is_empty() => spec.nodes.clone(),
        RunOn::Every => members.iter().cloned().collect(),
        // If the logs do not name the peer, it can be any node that did not observe the problem.
        RunOn::Peer => members.iter().filter(|node| !observed_by.contains(node)).cloned().collect(),
        _ => Vec::new(),
    }
}

/// Says that a check belongs on the `targets`, none of which can be reached.
pub(crate) fn describe_remote(spec: &CheckSpec, targets: &[NodeId]) -> String {
    if targets.is_empty() {
        // Neither --ssh nor --on can select a node that has no name.
        return format!(
            "the logs do not identify the node to check ({}); run the check there",
            run_on_label(spec.target)
        );
    }

    let place = NodeList::from_iter(targets);
    match spec.condition {
        Some(_) => format!("this host is not {place}; pass --ssh for each node, or --on NAME if it is"),
        None => format!("this host is not {place}; run the check there, or pass --on NAME if it is"),
    }
}

/// Splits the command of a check into pipeline stages, or returns why it must not be run.
///
/// The command contains values from untrusted log text, so it is validated again although the rule's template has
/// passed the lint.
fn read_only_pipeline(check: &DiagnosisCheck) -> Result<Vec<Vec<String>>, SkipReason> {
    if !check.safe {
        return Err(SkipReason::ChangesState);
    }
    if !check.spec.missing.is_empty() {
        return Err(SkipReason::MissingValues { names: check.spec.missing.clone() });
    }
    if printable(check.spec.run.as_bytes()) != check.spec.run {
        return Err(SkipReason::UnprintableCharacters);
    }
    match parse_read_only(&check.spec.run) {
        Ok(ReadOnlyCommand { stages, manual_reason: None }) => Ok(stages),
        Ok(ReadOnlyCommand { manual_reason: Some(reason), .. }) => Err(SkipReason::ManualOnly { reason }),
        Err(error) => Err(SkipReason::NotReadOnly(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pipeline_of(run: &str) -> Result<Vec<Vec<String>>, SkipReason> {
        let spec = CheckSpec { run: run.to_owned(), ..Default::default() };
        read_only_pipeline(&DiagnosisCheck { spec, safe: true, ..DiagnosisCheck::default() })
    }

    #[test]
    fn no_option_is_suggested_for_an_unidentified_node() {
        let spec = CheckSpec { target: RunOn::Donor, ..Default::default() };
        assert!(describe_remote(&spec, &[NodeId::new("db1")]).contains("--on NAME"));
        assert!(!describe_remote(&spec, &[]).contains("--"));
    }

    #[test]
    fn command_is_split_into_stages_and_arguments() {
        let words = pipeline_of(r"ls -l '/srv/it'\''s here/key.pem' | wc -l").expect("the command is read-only");
        assert_eq!(words, [vec!["ls", "-l", "/srv/it's here/key.pem"], vec!["wc", "-l"]]);
    }

    #[test]
    fn commands_that_are_not_read_only_are_rejected() {
        for run in [
            "ls $(reboot)",
            "ls x; reboot",
            "rm -rf x",
            "galera_recovery",
            "nc -vz 10.0.0.1 4568",
            "openssl s_client -connect 10.0.0.1:4444",
            "journalctl -f",
            "mariadb -e 'DROP TABLE t'",
            "ls -l /srv/GRA_*.log",
            "ls '\u{202e}x'",
        ] {
            assert!(pipeline_of(run).is_err(), "{run}");
        }
    }
}
