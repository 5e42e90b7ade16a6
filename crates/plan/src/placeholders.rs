//! Lists the placeholders in the commands of a plan, each with the command that finds its value.

use galera_rca_rules::tables::Placeholder;
use galera_rca_rules::tables::platform::Operation;

use crate::Step;
use crate::shell::Shell;

/// Returns the placeholders that `steps` and their branches contain. `shell` is that of any node.
pub(crate) fn find(steps: &[Step], shell: &Shell) -> Vec<Placeholder> {
    let branch_steps = steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
    let mut commands: Vec<&str> = Vec::new();
    for step in steps.iter().chain(branch_steps) {
        let check = step.postcondition.as_ref().map(|postcondition| &postcondition.run);
        commands.extend(step.run.iter().chain(check).chain([&step.paste]).map(String::as_str));
    }
    if !commands.iter().any(|command| command.contains('<')) {
        return Vec::new();
    }
    let instances = shell.commands(Operation::ListInstances).concat();
    let known = [
        ("container", "the container of the node that the step names", instances.clone()),
        ("pod", "the pod that the step names", instances.clone()),
        ("pods", "the names of all server pods", instances.clone()),
        ("stateful_set", "the name of a pod without its number", instances.clone()),
        ("ordinal", "the number at the end of the name of the pod that the step names", instances.clone()),
        ("first_ordinal", "the lowest number at the end of the name of a pod", instances.clone()),
        ("replicas", "the number of server pods", instances),
        ("resource", "the name of the MariaDB resource", "kubectl get mariadb --all-namespaces".to_owned()),
        ("context", "the context in which the evidence was collected", "kubectl config get-contexts".to_owned()),
        ("kubeconfig", "the file with which the evidence was collected", "ls ~/.kube".to_owned()),
        ("datadir", "the data directory, without a final slash", shell.commands(Operation::FindDatadir).concat()),
        ("database", "a database of your application", shell.sql("SHOW DATABASES")),
    ];
    let mut placeholders = Vec::new();
    for (name, meaning, run) in known {
        let marker = format!("<{name}>");
        if commands.iter().any(|command| command.contains(&marker)) {
            placeholders.push(Placeholder { name: name.to_owned(), meaning: meaning.to_owned(), run });
        }
    }
    placeholders
}
