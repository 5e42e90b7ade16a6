//! Builds the remedy steps of a rule.

use galera_rca_document::node_id::NodeId;
use galera_rca_plan::fault::{RemedyStep, Start};
use galera_rca_rules::schema::{Remedy, RemedyKind, RunOn, StepTarget};
use galera_rca_text::fill::bind;

use super::checks::Placeholders;

/// Fills in the text, the nodes and the commands of a rule's remedy step.
pub(crate) fn build_remedy(remedy: &Remedy, values: &dyn Placeholders) -> RemedyStep {
    let targets = remedy.on.clone().unwrap_or_else(|| vec![StepTarget::Node]);
    let nodes = target_nodes(&targets, values);
    let example = example_commands(remedy);
    let then = remedy.then.map(|action| Start {
        action,
        fix_text: values.render_text(&remedy.instruction()),
        joiners: values.command_target(RunOn::Joiner).nodes,
    });

    RemedyStep {
        then,
        option: remedy.option.clone(),
        edits_options: remedy.edits_options,
        sets: remedy.option.clone().zip(remedy.value.clone()),
        is_online: remedy.online,
        is_offline: remedy.offline,
        installs: remedy.installs.as_ref().map(|name| values.render_text(name)),
        // Without a log, only captures are filled in. The planner inserts the data directory of each node.
        values: bind(&[remedy.run.as_slice(), &example].concat(), &|name| values.get(name, None)),
        example,
        run: remedy.run.clone(),
        targets,
        nodes,
        ..RemedyStep::new(remedy.kind, remedy.risk, values.render_text(&remedy.text()))
    }
}

/// Returns the nodes that have the roles among `targets`.
fn target_nodes(targets: &[StepTarget], values: &dyn Placeholders) -> Vec<NodeId> {
    let mut nodes = Vec::new();
    for target in targets {
        let on = match target {
            // The diagnoses of several nodes are merged later.
            StepTarget::Node | StepTarget::Every => continue,
            StepTarget::Observer => RunOn::This,
            StepTarget::Peer => RunOn::Peer,
            StepTarget::Donor => RunOn::Donor,
            StepTarget::Joiner => RunOn::Joiner,
        };
        nodes.extend(values.command_target(on).nodes);
    }
    nodes
}

/// Returns the example commands of a step. A fix of an option without any command gets one that finds that option.
fn example_commands(remedy: &Remedy) -> Vec<String> {
    let is_fix_without_commands = remedy.example.is_empty() && remedy.run.is_empty() && remedy.kind == RemedyKind::Fix;
    match &remedy.option {
        // A repair for which the server must be stopped concerns its data directory.
        Some(option) if is_fix_without_commands && !remedy.offline => vec![list_files_with(option)],
        _ => remedy.example.clone(),
    }
}

/// Returns `remedy` for a fault that several nodes have at once. `{node}` stands for only one of them, so its text no
/// longer has that placeholder, and the step names the nodes on which it is done.
pub(crate) fn for_several_nodes(remedy: &Remedy) -> Remedy {
    let is_on_faulty_nodes = remedy.on.as_ref().is_none_or(|targets| targets == &[StepTarget::Node]);
    if !is_on_faulty_nodes {
        return remedy.clone();
    }

    let step = remedy.step.replace("--keep {node}", "--keep NODE").replace(". {node}", ". Each affected node");
    let step = step.strip_prefix("{node}").map_or_else(|| step.clone(), |rest| format!("Each affected node{rest}"));

    Remedy { step: step.replace("{node}", "each affected node"), ..remedy.clone() }
}

/// Returns the command that lists the option files with `option`. It prints no values, because they can be passwords.
fn list_files_with(option: &str) -> String {
    // An option file may write the name with hyphens.
    let pattern = option.replace(|letter: char| !letter.is_ascii_alphanumeric(), ".");
    format!("sudo grep -rlsE '^[^#]*({pattern}|wsrep.provider *=)' /etc/mysql /etc/my.cnf*  # lists the option files")
}
