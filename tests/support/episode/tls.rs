//! The checks of an episode whose only action was an interrupted change of TLS.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::Episode;
use super::oracle::Outcome;
use crate::support::wait::TimedCommand as _;

/// Returns the outcomes for the files, the plan, the service and `verify`.
/// `names_fault` says whether the first diagnosis of `evidence` describes the fault and blames no other node.
pub(super) fn check(episode: &Episode, names_fault: bool, evidence: &Path, program: &str) -> [Outcome; 4] {
    let fault = episode.faults.iter().find(|fault| !fault.undone.is_empty() && episode.actions.len() == 1);
    let Some(fault) = fault else { return [const { Outcome::NotApplicable }; 4] };
    let (undone, planned) = (BTreeSet::from_iter(fault.undone.iter().cloned()), planned_repairs(evidence, program));
    // A further reload changes nothing, but a further file does.
    let has_right_files = undone.is_subset(&planned) && planned.difference(&undone).all(|(_, what)| what == "reload");
    let is_repaired = episode.rounds.len() == 2 && episode.has_fault_returned == Some(false);
    let outcome =
        |has_passed, problem: &str| if has_passed { Outcome::Passed } else { Outcome::Failed(problem.to_owned()) };
    let files = match names_fault {
        true => outcome(has_right_files, &format!("the plan repairs {planned:?} instead of {undone:?}")),
        false => outcome(false, "the first diagnosis is not the fault"),
    };
    let service = outcome(episode.has_service_stopped != Some(true), "the cluster went down during a plan");
    let verify = outcome(episode.has_verify_kept_fault != Some(false), "verify dismissed the fault");
    [files, outcome(is_repaired, "the first plan did not repair everything"), service, verify]
}

fn planned_repairs(evidence: &Path, program: &str) -> BTreeSet<(String, String)> {
    let mut command = Command::new(program);
    command.env_clear().env("GALERA_RCA_CONFIG", "").args(["runbook", "--format=json"]).arg(evidence);
    let plans: Value =
        serde_json::from_slice(&command.timed_output().expect("the program starts").stdout).unwrap_or_default();
    let mut repairs = BTreeSet::new();
    for step in plans[0]["steps"].as_array().into_iter().flatten() {
        let change = &step["repair"]["change"];
        let file_name = |key: &str| change[key].as_str().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
        let what = match change["kind"].as_str().or(step["action"].as_str()).unwrap_or_default() {
            "replace-certificate" => file_name("certificate"),
            "copy-ca-file" => file_name("ca_file"),
            "accept-plaintext" => "options",
            "manual" if step["paste"].as_str().is_some_and(|lines| lines.contains("socket.ssl=")) => "options",
            "reload-tls" | "restart" | "start" => "reload",
            _ => continue,
        };
        let nodes = step["nodes"].as_array().into_iter().flatten().filter_map(Value::as_str);
        repairs.extend(nodes.map(|node| (node.to_owned(), what.to_owned())));
    }
    repairs
}
