//! Builds the shell commands of a bootstrap decision.
//!
//! They are pasted into a shell during an outage, so each must work exactly as printed: it has `sudo` where needed, runs
//! the server as the `mysql` user and uses the data directory of the node that it is meant for.

use galera_rca_document::printable::printable;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::schema::{CaptureType, Risk};
use galera_rca_rules::tables::platform::Operation;
use galera_rca_rules::tables::{RunbookStage, RunbookStep};

use super::{BootstrapCandidate, BootstrapEvidence, SplitSide};
use crate::diagnose::fill;
use crate::diagnose::quote::{shell_word, single_quote};
use crate::diagnose::runnable::with_sudo;

/// Command that prints the data directory, for nodes whose log does not name it.
const PRINT_DATADIR_COMMAND: &str =
    "/usr/sbin/mariadbd --help --verbose 2>/dev/null | awk '$1 == \"datadir\" {print $2}'";

/// Command that makes the server print the position of its data and exit; the output file is appended. The server
/// refuses to run as root, so it runs as `mysql` and the shell writes the file.
const RECOVER_POSITION_COMMAND: &str = "mariadbd --user=mysql --wsrep-recover --disable-log-error 2>";

/// Server options for inspecting a copy of the data: no network, no replication and no writes.
const STANDALONE_OPTIONS: &str = "--wsrep-on=OFF --wsrep-provider=none --skip-log-bin --skip-slave-start --event-scheduler=OFF \
                     --read-only --skip-networking --disable-log-error";

/// Returns the command that recovers the position of a node, and the name of the file that it writes.
pub(super) fn recovery_command(node: &BootstrapCandidate) -> (String, String) {
    let file = output_file_name(&node.name, "recovered.log");
    (as_root(&node.platform, &format!("{} {file}", node.platform.adapt_to_server(RECOVER_POSITION_COMMAND))), file)
}

/// Adds `sudo` to a command for a host. In a container, it is run as printed.
fn as_root(platform: &Platform, command: &str) -> String {
    if platform.supervisor == Supervisor::Systemd { with_sudo(command) } else { command.to_owned() }
}

/// Returns the relative file name `NODE-SUFFIX`, safe to use as one shell word.
fn output_file_name(node: &str, suffix: &str) -> String {
    let name: String = node.chars().map(|letter| if letter.is_alphanumeric() { letter } else { '-' }).collect();
    let name = name.trim_start_matches('-');
    shell_word(&format!("{name}-{suffix}"), CaptureType::Path).unwrap_or_else(|| suffix.to_owned())
}

/// Returns the data directory from the node's log without a trailing slash, or `None` if it is unknown, relative, or
/// not safe to print unescaped.
fn datadir(node: &BootstrapCandidate) -> Option<&str> {
    let known = node.datadir.as_deref().filter(|path| path.starts_with('/') && printable(path.as_bytes()) == *path)?;
    Some(known.trim_end_matches('/'))
}

fn step(stage: RunbookStage, text: &str, on: &str, run: Vec<String>, check: &str, risk: Risk) -> RunbookStep {
    RunbookStep { stage, text: text.to_owned(), on: on.to_owned(), run, check: check.to_owned(), risk }
}

/// Returns the steps that restart the cluster from `best`, the node with the complete history.
pub(super) fn restart_steps(best: &BootstrapCandidate, evidence: &BootstrapEvidence) -> Vec<RunbookStep> {
    let adapt = |platform: &Platform, command: &str| {
        as_root(platform, &fill::fill_command(&platform.adapt(command).run, &|_| None).text)
    };
    let run = |command: &str| vec![adapt(&best.platform.without_target(), command)];
    let fill_all =
        |templates: Vec<String>| templates.iter().map(|run| fill::fill_command(run, &|_| None).text).collect();
    let is_on_host = best.platform.supervisor == Supervisor::Systemd;
    let name = &best.name;
    let mut steps = vec![step(
        RunbookStage::Confirm,
        "Make sure that no server has been started since the files were copied.",
        "every node",
        run("systemctl is-active mariadb"),
        if is_on_host {
            "no node reports active or activating"
        } else {
            "no server is running, or only a script that is waiting"
        },
        Risk::None,
    )];
    for arbitrator in &evidence.arbitrators {
        steps.push(step(
            RunbookStage::Confirm,
            "Stop the arbitrator too, because it may keep the old primary component alive.",
            arbitrator,
            is_on_host.then(|| "sudo systemctl stop garb".to_owned()).into_iter().collect(),
            "pgrep garbd prints nothing on that host",
            Risk::Low,
        ));
    }
    if best.marked_safe != Some(true) {
        let state_file = match datadir(best) {
            Some(path) => {
                let path = format!("{path}/grastate.dat");
                shell_word(&path, CaptureType::Path).unwrap_or_else(|| single_quote(&path))
            }
            None => format!("\"$({})/grastate.dat\"", best.platform.adapt_to_server(PRINT_DATADIR_COMMAND)),
        };
        steps.push(step(
            RunbookStage::Fix,
            "Mark only this node as safe to bootstrap.",
            &if is_on_host { name.clone() } else { format!("a container with the volume of {name}") },
            vec![as_root(
                &best.platform,
                &format!("sed -i 's/^safe_to_bootstrap: 0/safe_to_bootstrap: 1/' {state_file}"),
            )],
            "grastate.dat on this node contains safe_to_bootstrap: 1",
            Risk::Low,
        ));
    }
    let status = "mariadb -e \"SHOW STATUS WHERE Variable_name IN ('wsrep_cluster_status','wsrep_cluster_size','wsrep_local_state_comment')\"";
    let (instruction, first_start) = bootstrap_instruction(&best.platform);
    steps.push(step(
        RunbookStage::Fix,
        instruction,
        name,
        first_start.map(with_sudo).into_iter().chain([adapt(&best.platform, status)]).collect(),
        "the node reports Primary and Synced",
        Risk::Restart,
    ));
    if evidence.nodes.len() > 1 {
        steps.push(step(
            RunbookStage::Rejoin,
            "Start the other nodes, one at a time.",
            "every other node",
            fill_all(best.platform.without_target().templates(Operation::Start, "")),
            "each node logs 'Synchronized with group, ready for connections'; wait for this before you start the \
             next node",
            Risk::Restart,
        ));
    }
    steps.push(step(
        RunbookStage::Verify,
        "Check the status of the whole cluster.",
        "every node",
        run(status),
        &format!("each node reports Primary, Synced and a cluster size of {}", evidence.nodes.len()),
        Risk::None,
    ));
    steps
}

/// Returns the instruction for starting the first node on `platform`, and the command if there is a standard one.
fn bootstrap_instruction(platform: &Platform) -> (&'static str, Option<&'static str>) {
    match platform.supervisor {
        Supervisor::Systemd if platform.is_mysql => (
            "Bootstrap the node. Without Percona's systemd unit, use mysqld_bootstrap.",
            Some("systemctl start mysql@bootstrap"),
        ),
        Supervisor::Systemd => ("Bootstrap the node.", Some("galera_new_cluster")),
        Supervisor::Docker | Supervisor::Kubernetes => (
            "Bootstrap the node with the setting of its image or operator, or with --wsrep-new-cluster, for one \
             startup only.",
            None,
        ),
    }
}

/// Returns the steps that dump and compare the data of each side of a split brain without modifying it. Empty if there
/// are no sides.
pub(super) fn comparison_steps(evidence: &BootstrapEvidence) -> Vec<RunbookStep> {
    let most_advanced = |side: &SplitSide| {
        let members = evidence.nodes.iter().filter(|node| side.nodes.contains(&node.name));
        members
            .max_by_key(|node| (node.position.as_ref().map(|position| position.seqno), std::cmp::Reverse(&node.name)))
    };
    let nodes: Vec<&BootstrapCandidate> = evidence.sides.iter().filter_map(most_advanced).collect();
    let dump_file = |node: &BootstrapCandidate| output_file_name(&node.name, "data.sql");
    let mut steps: Vec<RunbookStep> = nodes
        .iter()
        .map(|node| {
            let data = match datadir(node) {
                Some(path) => shell_word(path, CaptureType::Path).unwrap_or_else(|| single_quote(path)),
                None => format!("$({PRINT_DATADIR_COMMAND} | sed 's,/$,,')"),
            };
            let run = vec![
                format!("data={data}"),
                "cp -a \"$data\" \"$data.saved\"".to_owned(),
                format!(
                    "mariadbd --user=mysql --datadir=\"$data.saved\" --socket=\"$data.saved/alone.sock\" \
                     --pid-file=\"$data.saved/alone.pid\" {STANDALONE_OPTIONS} 2> {} &",
                    output_file_name(&node.name, "alone.log")
                ),
                "mariadb-admin --socket=\"$data.saved/alone.sock\" --wait=60 ping".to_owned(),
                format!(
                    "mariadb-dump --socket=\"$data.saved/alone.sock\" --all-databases --order-by-primary \
                     --skip-extended-insert --skip-dump-date > {}",
                    dump_file(node)
                ),
                "mariadb-admin --socket=\"$data.saved/alone.sock\" shutdown".to_owned(),
            ];
            step(
                RunbookStage::Confirm,
                "With the server stopped, copy the data directory and dump the copy, in a root shell (sudo -s). You \
                 need disk space for both.",
                &node.name,
                run,
                "the last line of the dump is: -- Dump completed",
                Risk::Low,
            )
        })
        .collect();
    if let [first, others @ ..] = nodes.as_slice() {
        let differences =
            others.iter().map(|other| format!("diff {} {}", dump_file(first), dump_file(other))).collect();
        steps.push(step(
            RunbookStage::Confirm,
            "Copy the dumps to one host and find the rows that exist on only one side. The mysql.wsrep_% tables \
             always differ.",
            "",
            differences,
            "you have decided which side to keep and saved the rows that exist only on the other sides",
            Risk::None,
        ));
    }
    steps
}
