//! Lists the placeholders in the commands of a plan, each with the command that finds its value.

use galera_rca_rules::tables::Placeholder;
use galera_rca_rules::tables::platform::Operation;

use crate::Step;
use crate::shell::Shell;

/// The commands that print the paths of the TLS files.
const PROVIDER_TLS_FILES: &str = "sudo my_print_defaults --mysqld | grep -oE 'socket.ssl_(cert|key|ca) *=[^;]*'";
const SST_TLS_FILES: &str = "sudo my_print_defaults --mysqld sst | grep -E '^--(t|ssl.)(cert|key|ca)='";

/// Returns whether a person may have to insert a value into a command.
pub(crate) fn may_have_placeholder(command: &str) -> bool {
    command.contains('<')
}

/// Returns the placeholders that `steps` and their branches contain. `shell` is that of any node.
pub(crate) fn find(steps: &[Step], shell: &Shell) -> Vec<Placeholder> {
    let branch_steps = steps.iter().flat_map(|step| &step.branches).flat_map(|branch| &branch.steps);
    let mut commands: Vec<&str> = Vec::new();
    for step in steps.iter().chain(branch_steps) {
        let check = step.postcondition.as_ref().map(|postcondition| &postcondition.run);
        commands.extend(step.run.iter().chain(check).chain([&step.paste, &step.example]).map(String::as_str));
    }

    if !commands.iter().any(|command| may_have_placeholder(command)) {
        return Vec::new();
    }

    let mut placeholders = Vec::new();
    for (name, meaning, run) in all_placeholders(shell) {
        let marker = format!("<{name}>");
        if commands.iter().any(|command| command.contains(&marker)) {
            placeholders.push(Placeholder { name: name.to_owned(), meaning: meaning.to_owned(), run });
        }
    }
    placeholders
}

/// Returns the name and the meaning of every placeholder, and the command that finds its value.
fn all_placeholders(shell: &Shell) -> Vec<(&'static str, &'static str, String)> {
    let instances = shell.commands(Operation::ListInstances).concat();
    let (resource, list_resources) = match shell.is_host() {
        true => ("the name of the resource of the type ocf:heartbeat:galera", "sudo pcs resource config"),
        false => ("the name of the MariaDB resource", "kubectl get mariadb --all-namespaces"),
    };

    vec![
        ("container", "the container of the node that the step names", instances.clone()),
        ("namespace", "the namespace of the pods", "kubectl get statefulsets --all-namespaces".to_owned()),
        ("position", "the UUID:SEQNO that the chosen node has printed", String::new()),
        ("pod", "the pod that the step names", instances.clone()),
        ("pods", "the names of all server pods", instances.clone()),
        ("stateful_set", "the name of a pod without its number", instances.clone()),
        ("ordinal", "the number at the end of the name of the pod that the step names", instances.clone()),
        ("first_ordinal", "the lowest number at the end of the name of a pod", instances.clone()),
        ("replicas", "the number of server pods", instances),
        ("resource", resource, list_resources.to_owned()),
        ("clone", "the name of the promotable clone of that resource", list_resources.to_owned()),
        ("node", "Pacemaker's name for the host that the step names", "sudo crm_node -n".to_owned()),
        ("inventory", "the inventory file with which the site was deployed", "ls /etc/kolla".to_owned()),
        ("context", "the context in which the evidence was collected", "kubectl config get-contexts".to_owned()),
        ("kubeconfig", "the file with which the evidence was collected", "ls ~/.kube".to_owned()),
        ("datadir", "the data directory, without a final slash", shell.commands(Operation::FindDatadir).concat()),
        ("ssl_cert", "the path in socket.ssl_cert", PROVIDER_TLS_FILES.to_owned()),
        ("ssl_key", "the path in socket.ssl_key", PROVIDER_TLS_FILES.to_owned()),
        ("ssl_ca", "the path in socket.ssl_ca", PROVIDER_TLS_FILES.to_owned()),
        ("sst_cert", "the path in tcert, or else in ssl-cert", SST_TLS_FILES.to_owned()),
        ("sst_key", "the path in tkey, or else in ssl-key", SST_TLS_FILES.to_owned()),
        ("sst_ca", "the path in tca, or else in ssl-ca", SST_TLS_FILES.to_owned()),
        (
            "ca_key",
            "the private key of the cluster's CA. If it is not on a node, ask whoever has issued the other certificates",
            "sudo find /etc /root -iname '*ca*key*' -type f".to_owned(),
        ),
        (
            "password",
            "what follows the colon in wsrep_sst_auth, in this file",
            "sudo grep -rls wsrep.sst.auth /etc/mysql /etc/my.cnf*".to_owned(),
        ),
        (
            "account_file",
            "an option file whose [client] group has the user and the password of an account that may log in to each node \
             from here, with the privileges SELECT, SHOW VIEW, TRIGGER, PROCESS and SLAVE MONITOR",
            shell.sql("SELECT user, host FROM mysql.user"),
        ),
        ("database", "a database of your application", shell.sql("SHOW DATABASES")),
    ]
}
