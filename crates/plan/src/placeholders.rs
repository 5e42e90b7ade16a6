//! Decides which values a plan may ask a person for, and lists them with the commands that find them.

use std::collections::BTreeSet;

use galera_rca_rules::tables::Placeholder;
use galera_rca_rules::tables::platform::Operation;

use crate::Step;
use crate::command::Command;
use crate::safety::Violation;
use crate::shell::Shell;

/// How a person finds a value.
#[derive(Clone, Copy)]
enum Lookup {
    /// An earlier step has printed it.
    None,
    Run(&'static str),
    Operation(Operation),
    Sql(&'static str),
}

const PRINTED_BY_MEMBER: &str = "what the member has printed";

const INSTANCES: Lookup = Lookup::Operation(Operation::ListInstances);
const PACEMAKER_RESOURCES: Lookup = Lookup::Run("sudo pcs resource config");
const PROVIDER_TLS_FILES: Lookup =
    Lookup::Run("sudo my_print_defaults --mysqld | grep -oE 'socket.ssl_(cert|key|ca) *=[^;]*'");
const SST_TLS_FILES: Lookup = Lookup::Run("sudo my_print_defaults --mysqld sst | grep -E '^--(t|ssl.)(cert|key|ca)='");

/// The name and the meaning of every value that a plan may ask for.
const FILLABLE: &[(&str, &str, Lookup)] = &[
    ("container", "the container of the node that the step names", INSTANCES),
    ("namespace", "the namespace of the pods", Lookup::Run("kubectl get statefulsets --all-namespaces")),
    ("position", "the UUID:SEQNO that the chosen node has printed", Lookup::None),
    ("wsrep_cluster_state_uuid", PRINTED_BY_MEMBER, Lookup::None),
    ("wsrep_local_cached_downto", PRINTED_BY_MEMBER, Lookup::None),
    ("wsrep_last_committed", PRINTED_BY_MEMBER, Lookup::None),
    (
        "peers",
        "the other data nodes as HOST:PORT, separated by spaces. The default port is 4567",
        Lookup::Run("sudo my_print_defaults --mysqld | grep cluster.address"),
    ),
    ("pod", "the pod that the step names", INSTANCES),
    ("pods", "the names of all server pods", INSTANCES),
    ("stateful_set", "the name of a pod without its number", INSTANCES),
    ("ordinal", "the number at the end of the name of the pod that the step names", INSTANCES),
    ("first_ordinal", "the lowest number at the end of the name of a pod", INSTANCES),
    ("replicas", "the number of server pods", INSTANCES),
    ("resource", "the name of the resource of the type ocf:heartbeat:galera", PACEMAKER_RESOURCES),
    ("clone", "the name of the promotable clone of that resource", PACEMAKER_RESOURCES),
    ("node", "Pacemaker's name for the host that the step names", Lookup::Run("sudo crm_node -n")),
    ("inventory", "the inventory file with which the site was deployed", Lookup::Run("ls /etc/kolla")),
    ("context", "the context in which the evidence was collected", Lookup::Run("kubectl config get-contexts")),
    ("kubeconfig", "the file with which the evidence was collected", Lookup::Run("ls ~/.kube")),
    ("datadir", "the data directory, without a final slash", Lookup::Operation(Operation::FindDatadir)),
    ("ssl_cert", "the path in socket.ssl_cert", PROVIDER_TLS_FILES),
    ("ssl_key", "the path in socket.ssl_key", PROVIDER_TLS_FILES),
    ("ssl_ca", "the path in socket.ssl_ca", PROVIDER_TLS_FILES),
    ("sst_cert", "the path in tcert, or else in ssl-cert", SST_TLS_FILES),
    ("sst_key", "the path in tkey, or else in ssl-key", SST_TLS_FILES),
    ("sst_ca", "the path in tca, or else in ssl-ca", SST_TLS_FILES),
    (
        "ca_key",
        "the private key of the cluster's CA. If it is not on a node, ask whoever has issued the other certificates",
        Lookup::Run("sudo find /etc /root -iname '*ca*key*' -type f"),
    ),
    (
        "password",
        "what follows the colon in wsrep_sst_auth, in this file",
        Lookup::Run("sudo grep -rls wsrep.sst.auth /etc/mysql /etc/my.cnf*"),
    ),
    ("host", "the host of the node that the step names", Lookup::Run("hostname")),
    (
        "member",
        "the host of a node that is Primary and Synced",
        Lookup::Sql("SHOW STATUS LIKE 'wsrep_incoming_addresses'"),
    ),
];

/// Returns whether a plan may ask a person for the value with this name.
pub(crate) fn is_fillable(name: &str) -> bool {
    FILLABLE.iter().any(|(fillable, ..)| *fillable == name)
}

/// Returns the names of the values that the commands of `step` and of its branches lack.
pub(crate) fn open_values(step: &Step) -> BTreeSet<&str> {
    let branch_steps = step.branches.iter().flat_map(|branch| &branch.steps);
    std::iter::once(step).chain(branch_steps).flat_map(Step::commands).flat_map(Command::open_values).collect()
}

/// Checks that a person can supply every value that the commands of `steps` lack.
///
/// # Errors
/// Returns the first step that lacks another value.
pub(crate) fn check(steps: &[Step]) -> Result<(), Violation> {
    for (index, step) in steps.iter().enumerate() {
        if let Some(name) = open_values(step).into_iter().find(|name| !is_fillable(name)) {
            let missing = format!("The next step cannot be printed, because its command has no value for '{name}'.");
            return Err(Violation { index, missing });
        }
    }
    Ok(())
}

/// Returns the placeholders that `steps` and their branches contain. `shell` is that of any node.
pub(crate) fn find(steps: &[Step], shell: &Shell) -> Vec<Placeholder> {
    let open = BTreeSet::from_iter(steps.iter().flat_map(open_values));
    FILLABLE.iter().filter(|(name, ..)| open.contains(name)).filter_map(|(name, ..)| describe(name, shell)).collect()
}

/// Returns the meaning of the value with this name, and how to find it. `shell` is that of any node.
pub(crate) fn describe(name: &str, shell: &Shell) -> Option<Placeholder> {
    let (meaning, lookup) = match FILLABLE.iter().find(|(fillable, ..)| *fillable == name)? {
        ("resource", ..) if !shell.is_host() => {
            ("the name of the MariaDB resource", Lookup::Run("kubectl get mariadb --all-namespaces"))
        }
        &(_, meaning, lookup) => (meaning, lookup),
    };
    let run = match lookup {
        Lookup::None => String::new(),
        Lookup::Run(command) => command.to_owned(),
        Lookup::Operation(operation) => shell.commands(operation).concat(),
        Lookup::Sql(statement) => shell.sql(statement).to_string(),
    };
    Some(Placeholder { name: name.to_owned(), meaning: meaning.to_owned(), run })
}

#[cfg(test)]
mod tests {
    use galera_rca_rules::tables::RunbookStage;
    use galera_rca_text::fill::CommandValues;

    use super::*;
    use crate::{Action, Line};

    #[test]
    fn only_a_listed_value_may_be_missing() {
        let step = |template| Step {
            run: vec![Command::fill(template, &CommandValues::new())],
            ..Step::new(RunbookStage::Rejoin, Action::Fix, "")
        };
        let list = Line::Capture { name: "files", command: step("find {directory}/").run.remove(0) };
        let in_branch = step("true").or_else("", vec![Step { run: vec![Command::script(&[list])], ..step("") }]);
        assert_eq!(check(&[step("docker start {container}"), in_branch]).map_err(|violation| violation.index), Err(1));
    }
}
