//! Tests `verify` on a node with journals that were saved during a fault: the present state of the host decides its answer.

use super::lab::{Lab, Site};
use crate::support::prerequisites::require_root;
use crate::support::{assert_phrases, repo_root};

/// Copies the journals of all nodes to the home directory of each.
const SAVE_LOGS: &str = r#"
    for host in $nodes; do server_log "$host" >"$lab/$host.log"; done
    for host in $nodes; do cp $lab/db?.log "$lab/$host/root/home/admin"; done"#;

const ON_NODE: &str = "sudo galera-rca verify -y --brief --width 400 db1.log db2.log db3.log";
const OVER_SSH: &str = "galera-rca verify -y --brief --width 400 --ssh db1 --ssh db2 --ssh db3";

struct Cluster(Lab);

impl Cluster {
    fn run(&self, script: &str) {
        self.0.run(script, &[]).unwrap_or_else(|output| panic!("{script}: {output}"));
    }

    /// Runs `command` on `host`, and checks its exit status and the phrases of its report.
    fn expect(&self, (host, command): (&str, &str), status: u8, present: &[&str], absent: &[&str]) {
        let output = self.0.run_as_admin(host, &format!("{command} 2>/dev/null; echo exit $?")).expect("a shell");
        assert!(output.ends_with(&format!("exit {status}")), "{output}");
        assert_phrases(&output, present, absent);
    }
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn present_facts_override_saved_logs() {
    require_root();
    let prelude = format!("source {}", repo_root().join("tests/live/recovery/conditions.sh").display());
    let lab = Lab::customized(Site::Hosts("bookworm"), env!("CARGO_BIN_EXE_galera-rca"), prelude);
    let cluster = Cluster(lab.unwrap_or_else(|output| panic!("the cluster did not start: {output}")));

    a_corrected_option_is_tested_with_its_new_value(&cluster);
    a_repaired_owner_is_no_failure(&cluster);
    a_standalone_node_is_a_failure(&cluster);
    a_primary_node_gets_no_bootstrap(&cluster);
    a_joiner_finds_its_own_firewall(&cluster);
}

fn a_corrected_option_is_tested_with_its_new_value(cluster: &Cluster) {
    cluster.run("stop db3; configure db3 wsrep_provider=/usr/lib64/galera-4/libgalera_smm.so; start_once");
    cluster.run(SAVE_LOGS);
    cluster.expect(("db3", ON_NODE), 1, &["Confirmed"], &[]);

    cluster.run("configure db3");
    cluster.expect(
        ("db3", ON_NODE),
        1,
        &["Ruled out", "Start db3"],
        &["Confirmed:", "Restore", "Find the first error"],
    );

    cluster.run("rejoin db3");
    cluster.expect(("db3", ON_NODE), 0, &["RECOVERED", "Ruled out", "logs are older"], &["Confirmed:", "Start db3"]);
}

fn a_repaired_owner_is_no_failure(cluster: &Cluster) {
    cluster
        .run("stop db3; on db3 'chown -R root: /var/lib/mysql'; start_once; on db3 'chown -R mysql: /var/lib/mysql'");
    cluster.run("rejoin db3");
    cluster.expect(("desk", OVER_SSH), 0, &[], &["Confirmed:"]);
}

/// An upgrade can replace the option file of the cluster with that of the package.
fn a_standalone_node_is_a_failure(cluster: &Cluster) {
    const FILE: &str = "/etc/mysql/mariadb.conf.d/60-galera.cnf";
    cluster.run(SAVE_LOGS);
    cluster
        .run(&format!("stop db3; on db3 'mv {FILE} {FILE}.dpkg-old; echo [galera] >{FILE}; systemctl start mariadb'"));
    let with_own_log = "sudo galera-rca verify -y --brief --width 400";
    for run in [("db3", with_own_log), ("db3", ON_NODE), ("desk", OVER_SSH)] {
        cluster.expect(run, 1, &["FAILURE", "without Galera"], &["HEALTHY", "No sign of a loss"]);
    }
    cluster.run(&format!("stop db3; on db3 'mv {FILE}.dpkg-old {FILE}'; rejoin db3"));
}

fn a_primary_node_gets_no_bootstrap(cluster: &Cluster) {
    cluster.run("stop db3; stop db2; stop db1; for host in $nodes; do try_start $host & done; wait");
    cluster.run(SAVE_LOGS);
    cluster.run("stop db2; stop db3; stop db1; on db1 galera_new_cluster; rejoin_as_second db2; rejoin db3");
    cluster.expect(("db1", ON_NODE), 0, &["logs are older"], &["Bootstrap db", "galera_new_cluster"]);
}

/// The joiner waits for its IST without end, so this is the last test on the cluster.
fn a_joiner_finds_its_own_firewall(cluster: &Cluster) {
    cluster.run(
        "stop db3; write db1; firewall db3 'tcp dport 4568 reject'; on db3 'systemctl start --no-block mariadb'
         has_failed() { { server_log db1; server_log db2; } | grep -q 'IST sender, failed to connect'; }
         retry 120 has_failed",
    );
    cluster.run(SAVE_LOGS);
    cluster.expect(("db3", ON_NODE), 1, &["The firewall of db3 blocks port 4568"], &["Inconclusive"]);
}
