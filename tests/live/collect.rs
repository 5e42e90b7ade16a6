//! Tests `collect` against real servers through a real `sshd`, and against a mock Kubernetes API server through a real
//! `kubectl`.

use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs};

use serde_json::{Value, json};

use super::compare::{Writer, start_cluster};
use crate::support::cluster::tools::run;
use crate::support::cluster::{ServerRelease, TestCluster, TestNode};
use crate::support::collected::CollectedArchive;
use crate::support::prerequisites::require_programs;
use crate::support::wait::{TIME_LIMIT, TimedChild as _, within};
use crate::support::{RunOutput, Sandbox, read_sample, repo_root, run_command};

const SSH_PORT: u16 = 2222;

/// A child process that is killed when this value is dropped.
pub(super) struct Daemon(Child);

impl Drop for Daemon {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.timed_wait();
    }
}

fn search_path() -> String {
    env::var("PATH").expect("a PATH")
}

/// Starts an `sshd` on the node's address and waits until it listens.
///
/// It runs in a mount namespace that imitates the node's host: it has the node's option file, no journal, and two extra
/// users, of which only `rca-admin` may use sudo. The real host is not modified.
fn start_sshd(sandbox: &Sandbox, node: &TestNode) -> Daemon {
    let script = format!(
        "set -e; mount -t tmpfs -o mode=755 none /run; mkdir /run/sshd; cp key.pub /run/keys; chmod 644 /run/keys
        for folder in /etc/mysql /etc/sudoers.d /var/log; do mount -t tmpfs -o mode=755 none $folder; done
        ln -s {} /etc/mysql/my.cnf
        {{ cat /etc/passwd; echo 'rca-admin:*:61001:65534::/:/bin/sh'; echo 'rca-guest:*:61002:65534::/:/bin/sh'; }} >/run/passwd
        mount --bind /run/passwd /etc/passwd
        printf 'Defaults !fqdn, !pam_acct_mgmt\\nrca-admin ALL=(root) NOPASSWD: ALL\\n' >/etc/sudoers.d/admin
        exec $(command -v sshd) -D -f /dev/null -h $PWD/key -o ListenAddress={}:{SSH_PORT} -o AuthorizedKeysFile=/run/keys",
        node.config_path().display(),
        node.address
    );
    let sshd = Command::new("unshare").args(["--mount", "sh", "-c", &script]).current_dir(sandbox.path("")).spawn();
    let (sshd, started_at) = (Daemon(sshd.expect("unshare")), Instant::now());
    while TcpStream::connect((node.address, SSH_PORT)).is_err() {
        assert!(started_at.elapsed() < Duration::from_secs(60), "sshd does not listen");
        std::thread::sleep(Duration::from_millis(50));
    }
    sshd
}

/// Starts an `sshd` for each node, and writes an `ssh_config` in which the nodes are db1, db2 and so on.
pub(super) fn start_ssh_servers(sandbox: &Sandbox, cluster: &TestCluster) -> Vec<Daemon> {
    let key = sandbox.path("key").display().to_string();
    run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", &key]);
    let known_hosts = sandbox.write("known", format!("* {}", fs::read_to_string(format!("{key}.pub")).expect("a key")));
    let mut configuration =
        format!("Port {SSH_PORT}\nUser rca-admin\nIdentityFile {key}\nUserKnownHostsFile {}\n", known_hosts.display());
    for (node, number) in cluster.nodes.iter().zip(1..) {
        configuration += &format!("Host db{number}\nHostName {}\n", node.address);
        run("chmod", ["755", &node.directory.join("..").display().to_string()]);
        run("chmod", ["600", &node.log_path().display().to_string()]);
    }
    sandbox.write("ssh_config", configuration + "Host db2\nProxyJump db1\n");
    cluster.nodes.iter().map(|node| start_sshd(sandbox, node)).collect()
}

/// Runs `collect` with the space-separated arguments in `line`, and returns its output and the archive that it wrote.
fn run_collect(sandbox: &Sandbox, line: &str) -> (RunOutput, CollectedArchive) {
    let line = format!("collect -F ssh_config -o all.tar.gz --force --format json {line}");
    let ran = run_command(sandbox.command().env("PATH", search_path()).args(line.split(' ')));
    assert!(ran.code < 2, "{line}: {}", ran.stderr);
    (ran, CollectedArchive::open(&sandbox.path("all.tar.gz")))
}

/// Returns the first diagnosis of `rule` in the JSON output. Panics if there is none.
fn find_diagnosis(ran: &RunOutput, rule: &str) -> Value {
    let diagnoses = ran.json()["diagnoses"].as_array().expect("diagnoses").clone();
    diagnoses
        .into_iter()
        .find(|diagnosis| diagnosis["rule"] == rule)
        .unwrap_or_else(|| panic!("no {rule}: {}{}", ran.stderr, ran.text()))
}

#[test]
#[ignore = "needs root, MariaDB, sshd and sudo"]
fn three_servers_are_collected_through_sshd() {
    require_programs(&["sshd", "ssh", "sudo"]);
    let mut cluster = TestCluster::new(3);
    cluster.enable_tls();
    cluster.nodes.iter_mut().for_each(|node| node.set_option("wsrep_sst_auth", "sst:hunter22"));
    cluster.start();
    let sandbox = Sandbox::new();
    let mut ssh_servers = start_ssh_servers(&sandbox, &cluster);

    // Given only one node, `collect` discovers the others from it.
    let (ran, archive) = run_collect(&sandbox, "db1 --yes");
    assert_eq!(ran.json()["cluster"]["nodes"].as_array().map(Vec::len), Some(3), "{}", ran.stderr);
    assert!(
        archive
            .file("db1", "commands.txt")
            .contains(&format!("db1$ sudo -n cat {}", cluster.nodes[0].log_path().display())),
        "{}",
        ran.stderr
    );
    assert_eq!(archive.file("db1", "not-collected.txt"), "");
    // Opening the shell takes one more.
    assert!(archive.file("db1", "commands.txt").matches("# round trip ").count() < 25);
    for (file, text) in [
        ("host-facts.tsv", "data-entry\tibdata1\tfile"),
        ("status-1.txt", "wsrep_cluster_status\tPrimary"),
        ("processlist.txt", "\tsystem user\t"),
        ("catalog.tsv", "end\t\tviews\t\t0"),
        ("grastate.dat", "seqno"),
        ("my.cnf", "wsrep_node_name = node3"),
        ("cert.pem", "BEGIN CERTIFICATE"),
        ("versions.txt", "MariaDB"),
        ("clock.txt", "\n20"),
        ("disk.txt", "Available"),
        ("host.txt", "MemTotal"),
    ] {
        assert!(archive.file(&cluster.nodes[2].address.to_string(), file).contains(text), "{file}: {}", ran.stderr);
    }
    archive.assert_no_secrets(&["hunter22", "PRIVATE KEY"]);
    run_collect(&sandbox, "db1 --redact").1.assert_no_secrets(&["node1", "db1", "hunter22"]);

    check_many_tables(&sandbox, &cluster.nodes[0]);

    // Stop all nodes so that node1 has the last write, then make node3 fail at startup.
    cluster.nodes[2].stop();
    cluster.nodes[1].stop();
    cluster.nodes[0].sql("CREATE DATABASE last");
    cluster.nodes[0].stop();
    cluster.nodes[2].set_provider_option("evs.no_such_key", "1");
    cluster.nodes[2].start();
    cluster.nodes[2].wait_for_exit();
    let (ran, archive) = run_collect(&sandbox, "db1 db2 db3");
    let (document, logs) = (ran.json(), cluster.nodes.iter().map(TestNode::log_path));
    let direct_run = crate::support::run_command(sandbox.command().args(["--format", "json"]).args(logs));
    assert_eq!(find_diagnosis(&ran, &direct_run.first_rule().expect("a diagnosis"))["node"], "node3");
    // The test hosts share one process table. `collect` sees that the cluster is down only if no other test runs a server.
    if ["db1", "db2", "db3"].iter().all(|host| !archive.file(host, "not-collected.txt").contains("no server process")) {
        assert_eq!(ran.first_rule(), direct_run.first_rule());
    }
    assert!(document["diagnoses"].to_string().contains("db3.node/etc/mysql/my.cnf"));
    assert_eq!(document["bootstrap"]["node"], "node1", "{}", document["bootstrap"]);

    ssh_servers.pop();
    let (ran, _) = run_collect(&sandbox, "db1 rca-guest@db2 db3");
    assert_eq!(find_diagnosis(&ran, "node-not-reached")["node"], "db3");
    let cause = find_diagnosis(&ran, "log-not-collected")["cause"].to_string();
    assert!(cause.contains("error.log: Permission denied") && cause.contains("passwordless sudo"), "{cause}");
    assert_eq!(ran.json()["bootstrap"]["node"], Value::Null);
}

/// Checks that the tables of `node`, which is db1, are opened only on request if there are many.
fn check_many_tables(sandbox: &Sandbox, node: &TestNode) {
    let tables =
        String::from_iter((0..600).map(|number| format!("CREATE TABLE many.t{number} (id INT) ENGINE=MEMORY;")));
    node.sql(&format!("SET wsrep_on=OFF; CREATE DATABASE many; {tables} FLUSH LOCAL TABLES"));
    let query = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'Opened_tables'";
    let opened = || node.sql(query).trim().parse::<u64>().expect("a number");
    let before = opened();
    let (ran, _) = run_collect(sandbox, "db1 db2 db3");
    assert!(opened() - before < 100 && ran.stderr.contains("--definitions"), "{}", ran.stderr);
    let comparison = sandbox.run(&["compare", "--json", "all.tar.gz"]).json();
    assert!(comparison["missing_evidence"].to_string().contains("--definitions"), "{comparison:#}");
    assert!(run_collect(sandbox, "db1 --definitions").1.file("db1", "catalog.tsv").contains("column\tmany\tt599\t"));
    node.sql("SET wsrep_on=OFF; DROP DATABASE many");
}

/// Creates, changes and drops a table, a function and an account.
const SCHEMA_CHANGES: &str = "CREATE TABLE shop.draft (id INT PRIMARY KEY); DO SLEEP(0.1); \
    ALTER TABLE shop.draft ADD note TEXT, ADD KEY (note(5)); DO SLEEP(0.1); \
    CREATE FUNCTION shop.rate() RETURNS INT DETERMINISTIC RETURN 5; CREATE USER guest IDENTIFIED BY 'first'; \
    GRANT SELECT ON shop.* TO guest; DO SLEEP(0.1); ALTER USER guest IDENTIFIED BY 'second'; DO SLEEP(0.1); \
    DROP TABLE shop.draft; DROP FUNCTION shop.rate; DROP USER guest; DO SLEEP(0.1);";

#[test]
#[ignore = "needs root, MariaDB, sshd and sudo"]
fn only_a_lasting_difference_of_a_busy_cluster_is_a_failure() {
    check_busy_cluster(3);
}

#[test]
#[ignore = "needs root, MariaDB, sshd and sudo, and takes minutes"]
fn long_running_collections_of_a_busy_cluster_report_no_failure() {
    check_busy_cluster(20);
}

/// Collects a healthy cluster `runs` times under writes and DDL, and then once under writes with a table on one node.
fn check_busy_cluster(runs: usize) {
    require_programs(&["sshd", "ssh", "sudo"]);
    let cluster = start_cluster(&ServerRelease::Installed);
    let sandbox = Sandbox::new();
    let _ssh_servers = start_ssh_servers(&sandbox, &cluster);
    let _writer = Writer::start(&cluster.nodes[0]);

    let schema_changes = Writer::repeat(&cluster.nodes[1], SCHEMA_CHANGES);
    for run in 1..=runs {
        let (ran, _) = run_collect(&sandbox, "db1 db2 db3");
        let saw_difference = ran.text().contains("compare-difference-unconfirmed");
        println!("Run {run}: exit status {}; the catalogs differed: {saw_difference}.", ran.code);
        assert_eq!(ran.code, 0, "{:#}", ran.json()["diagnoses"]);
    }
    drop(schema_changes);

    cluster.nodes[2].sql("SET wsrep_on=OFF; CREATE TABLE shop.stray (id INT PRIMARY KEY)");
    let (ran, archive) = run_collect(&sandbox, "db1 db2 db3");
    let seqnos_in = |file| {
        ["db1", "db2", "db3"].map(|host| {
            let seqno = archive.file(host, file).lines().find_map(|line| line.strip_prefix("wsrep_last_committed\t"));
            seqno.and_then(|seqno| seqno.parse::<i64>().ok()).expect("a seqno")
        })
    };

    // On a loaded machine, one node can be done before another has begun. No counter covers the statements in between.
    if seqnos_in("status-1.txt").iter().max() > seqnos_in("status-2.txt").iter().min() {
        let cause = find_diagnosis(&ran, "compare-difference-unconfirmed")["cause"].to_string();
        assert!(ran.code == 0 && cause.contains("shop.stray"), "{cause}");
    } else {
        assert_eq!((ran.code, &find_diagnosis(&ran, "compare-definitions-differ")["node"]), (1, &json!("node3")));
    }
}

/// Writes the data that the mock API server serves: three pods of a StatefulSet with four replicas, the last of which
/// was OOM-killed, and one pod of an unrelated StatefulSet.
fn write_pods(sandbox: &Sandbox, labels: &Value, container: &str) {
    let pod = |stateful_set: &str, number: u8, labels: &Value| {
        let killed =
            json!({"terminated": {"exitCode": 137, "reason": "OOMKilled", "finishedAt": "2026-11-24T08:03:45Z"}});
        let (last_state, owner) = (
            if number == 2 { killed } else { json!({}) },
            json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": stateful_set, "uid": "1"}),
        );
        let probe = json!({"exec": {"command": ["mariadb", "-phunter22"]}, "failureThreshold": 3});
        let server =
            json!({"name": container, "env": [{"name": "PASSWORD", "value": "hunter22"}], "livenessProbe": probe});
        json!({
            "metadata": {"name": format!("{stateful_set}-{number}"), "namespace": "prod", "labels": labels, "ownerReferences": [owner]},
            "spec": {"containers": [{"name": "agent"}, server]},
            "status": {"phase": "Running", "containerStatuses": [{"name": container, "state": {"running": {}}, "lastState": last_state}]},
        })
    };
    let pods: Vec<Value> =
        (0..3).map(|number| pod("db", number, labels)).chain([pod("cache", 0, &json!({}))]).collect();
    sandbox.write("pods.json", json!(pods).to_string());
    sandbox.write("statefulsets.json", json!([{"metadata": {"name": "db"}, "spec": {"replicas": 4}}]).to_string());
    let event = json!({
        "metadata": {"name": "e"}, "involvedObject": {"kind": "Pod", "name": "db-2"}, "reason": "Pulled",
        "message": "Pulled the image", "firstTimestamp": "2026-11-24T07:00:00Z",
    });
    sandbox.write("events.json", json!([event]).to_string());
    for number in 0..3 {
        let log = String::from_utf8(read_sample(&format!("kill9-one-restart/node{}.log", number + 1))).expect("text");
        let start = log.find("2026-11-24  8:03:56 0 [Note] Starting").unwrap_or(0);
        sandbox.write(&format!("db-{number}/{container}-previous.log"), &log[..start]);
        sandbox.write(&format!("db-{number}/{container}.log"), &log[start..]);
    }
    sandbox.write("db-0/my.cnf", "[mariadbd]\ndatadir=".to_owned() + &sandbox.path("db-0").to_string_lossy());
    sandbox.write("db-0/grastate.dat", "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: -1\n");
}

#[test]
#[ignore = "needs kubectl and python3"]
fn pods_are_collected_as_a_plugin_of_kubectl() {
    require_programs(&["kubectl", "python3"]);
    let sandbox = Sandbox::new();
    let mut server = Command::new("python3");
    server.arg(repo_root().join("tests/support/api_server.py")).arg(sandbox.path(""));
    let mut server = Daemon(server.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("python3"));
    let mut lines = BufReader::new(server.0.stdout.take().expect("a pipe")).lines();
    let port = within(TIME_LIMIT, move || lines.next()).expect("the server starts").expect("a port").expect("text");
    let clusters = json!([{"name": "c", "cluster": {"server": format!("http://127.0.0.1:{port}")}}]);
    let contexts = json!([{"name": "shop", "context": {"cluster": "c"}}]);
    sandbox.write(
        "config",
        json!({"apiVersion": "v1", "kind": "Config", "clusters": clusters, "contexts": contexts}).to_string(),
    );
    symlink(env!("CARGO_BIN_EXE_galera-rca"), sandbox.path("kubectl-galera_rca")).expect("a link");
    let kubectl = |extra_args: &str| {
        let line =
            format!("galera-rca --kubeconfig config --context shop -o all.tar.gz --force --format json {extra_args}");
        let (mut command, sandbox_dir) = (assert_cmd::Command::new("kubectl"), sandbox.path(""));
        command
            .env_clear()
            .env("HOME", &sandbox_dir)
            .env("PATH", format!("{}:{}", sandbox_dir.display(), search_path()))
            .current_dir(&sandbox_dir);
        run_command(command.args(line.split(' ')).arg("--config").arg(sandbox.path("db-0/my.cnf")))
    };
    for (labels, container, line) in [
        (json!({"app.kubernetes.io/name": "mariadb"}), "mariadb", "-n prod"),
        (
            json!({"app.kubernetes.io/name": "percona-xtradb-cluster", "app.kubernetes.io/component": "pxc"}),
            "pxc",
            "-n prod",
        ),
        (json!({"app.kubernetes.io/name": "mariadb-galera"}), "mariadb-galera", "-n prod"),
        (json!({}), "galera", "--namespace prod db"),
    ] {
        write_pods(&sandbox, &labels, container);
        let ran = kubectl(line);
        let first = find_diagnosis(&ran, "oom-killed");
        // The kill is over, so the open warning about the missing pod precedes it.
        assert_eq!(json!([first["rank"], first["node"]]), json!([2, "node3"]), "{container}");
        assert_eq!(find_diagnosis(&ran, "pod-not-created")["title"], "The StatefulSet db has not created db-3");
        let archive = CollectedArchive::open(&sandbox.path("all.tar.gz"));
        for (pod, file, text) in [
            ("db-0", "grastate.dat", "seqno"),
            ("db-1", "not-collected.txt", "pods/exec"),
            ("db-2", "previous.log", "WSREP"),
            ("db-2", "container.json", "OOMKilled"),
            ("db-2", "container.json", "Pulled"),
        ] {
            assert!(archive.file(pod, file).contains(text), "{file}: {}", ran.stderr);
        }
        archive.assert_no_secrets(&["hunter22", "cache-0"]);
    }
    assert_eq!(find_diagnosis(&kubectl("-n prod db --redact"), "oom-killed")["rank"], 2);
    let ambiguous = kubectl("-n prod");
    assert!(
        ambiguous.code == 2 && ambiguous.stderr.contains("has these StatefulSets: cache, db"),
        "{}",
        ambiguous.stderr
    );
    let requests = fs::read_to_string(sandbox.path("requests")).expect("the request log exists");
    assert_eq!(requests.lines().find(|line| !line.starts_with("GET ") && !line.contains("/exec?")), None);
}
