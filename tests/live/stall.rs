//! Tests `stall` on real clusters under light load. Faults that log nothing are injected one after another. Each must
//! be diagnosed, and the suggested command, if there is one, must end it.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::tools::run;
use crate::support::cluster::{ServerRelease, TestCluster, TestNode};
use crate::support::follower::{FOLLOW_TIMEOUT, FollowProcess};
use crate::support::wait::TimedChild as _;

/// The longest acceptable time from injecting a fault to its diagnosis, for the table lock and RSU scenarios.
const MAX_DIAGNOSIS_TIME: Duration = Duration::from_secs(15);

/// A `mariadb` client process that stays connected until this value is dropped.
struct SqlClient(Child);

impl SqlClient {
    fn new(node: &TestNode, user: &str, statements: &str) -> Self {
        let mut command = Command::new("mariadb");
        command.args(["--no-defaults", "--force", "--skip-reconnect", "-S", socket(node), "-u", user, "shop"]);
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("the client starts");
        // The write fails if the server refused the client, which has then already exited.
        let _ = writeln!(child.stdin.as_mut().expect("a pipe"), "{statements}");
        Self(child)
    }

    /// Starts a client that commits about thirty times per second.
    fn writer(node: &TestNode) -> Self {
        let mut client = Self::new(node, "app", "");
        let mut input = client.0.stdin.take().expect("a pipe");
        thread::spawn(move || while writeln!(input, "INSERT INTO orders VALUES (); DO SLEEP(0.03);").is_ok() {});
        client
    }

    /// Starts a client that runs `statements` and then stays idle, holding its locks. Returns it with its connection
    /// id.
    fn run_and_idle(node: &TestNode, statements: &str) -> (Self, u64) {
        let client = Self::new(node, "report", &format!("{statements}; DO GET_LOCK('done', 60);"));
        (client, wait_until("the statements have run", || node.sql("SELECT IS_USED_LOCK('done')").trim().parse().ok()))
    }
}

impl Drop for SqlClient {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.timed_wait();
    }
}

pub(super) fn socket(node: &TestNode) -> &str {
    &node.options["socket"]
}

fn server_pid(node: &TestNode) -> String {
    fs::read_to_string(&node.options["pid_file"]).expect("the server has a PID file").trim().to_owned()
}

/// Calls `poll` every 100 ms until it returns a value. Panics after [`FOLLOW_TIMEOUT`].
#[track_caller]
fn wait_until<T>(description: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let started_at = Instant::now();
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(started_at.elapsed() < FOLLOW_TIMEOUT, "timed out waiting for {description}");
        sleep(Duration::from_millis(100));
    }
}

#[allow(clippy::print_stderr, reason = "the test harness captures it")]
fn run_stall(node: &TestNode, extra_args: &[&str]) -> Value {
    let document = Sandbox::new().run(&[&["stall", "--format=json", socket(node)], extra_args].concat()).json();
    // The test harness shows this only if the test fails.
    for diagnosis in document["diagnoses"].as_array().into_iter().flatten() {
        eprintln!("{}: {} ({})", diagnosis["node"], diagnosis["title"], diagnosis["cause"]);
    }
    eprintln!();
    document
}

/// Runs `stall` against `queried_node` until `rule` is the first diagnosis, asserts that it blames `faulty_node`, and
/// returns it.
#[track_caller]
fn wait_for_diagnosis(queried_node: &TestNode, rule: &str, faulty_node: &TestNode, extra_args: &[&str]) -> Value {
    let top_diagnosis = || run_stall(queried_node, &[&["--interval=2s"], extra_args].concat())["diagnoses"][0].take();
    let diagnosis = wait_until(rule, || Some(top_diagnosis()).filter(|diagnosis| diagnosis["rule"] == rule));
    assert_eq!(
        (diagnosis["node"].as_str(), diagnosis["node_known"].as_bool()),
        (Some(&*faulty_node.name), Some(true)),
        "{diagnosis:#}"
    );
    diagnosis
}

/// Runs the diagnosis's first remedy command against the socket of `node`, and waits until all nodes serve again.
fn apply_remedy(diagnosis: &Value, node: &TestNode) {
    let command = diagnosis["remedy"][0]["paste"].as_str().expect("a command");
    run("sh", ["-c", &format!("{command} --socket={}", socket(node))]);
    wait_until("the end of the stall", || {
        let document = run_stall(node, &["--interval=1s"]);
        let all_synced = document["now"].as_array()?.iter().all(|node| node["state"] == "synced");
        (all_synced && document["verdict"] != "failure").then_some(())
    });
}

/// Checks the diagnosis of a table lock that an idle client holds on the third node, and that the queries for it change
/// nothing. Then checks that following raises an alert, resolves it after the remedy, and saves a snapshot that yields
/// the same diagnosis.
fn check_forgotten_table_lock([first, _, third]: &[TestNode; 3], (_holder, id): (SqlClient, u64)) {
    wait_until("its writer waits", || third.sql("SHOW PROCESSLIST").contains("\tapp\t").then_some(()));
    let started_at = Instant::now();
    let general_log = third.directory.join("general.log");
    third.sql(&format!("SET GLOBAL general_log_file = '{}', GLOBAL general_log = ON", general_log.display()));
    let document = run_stall(first, &[]);
    let diagnosis = &document["diagnoses"][0];
    assert!(started_at.elapsed() < MAX_DIAGNOSIS_TIME, "{:?}", started_at.elapsed());
    assert_eq!((&diagnosis["rule"], &diagnosis["node"]), (&"stall-table-lock".into(), &"node3".into()), "{document:#}");
    assert_eq!((&diagnosis["connection"]["id"], &diagnosis["connection"]["proven"]), (&id.into(), &true.into()));
    assert_eq!(diagnosis["stall"]["victims"], serde_json::json!(["node1", "node2"]));
    assert_read_only_queries(&general_log);
    third.sql("SET GLOBAL general_log = OFF");
    assert_no_side_effects(third);

    let sandbox = Sandbox::new();
    let live = format!("--live={}", socket(first));
    let error_log = first.log_path().display().to_string();
    let follower = FollowProcess::start(
        &sandbox,
        &["--format=ndjson", "--interval=1s", "--synced-period=1", "--save=.", &live, &error_log],
    );
    let opened = follower.wait_for_event("an alert", |event| event["rule"] == "stall-table-lock");
    follower.wait_for("galera-stall-");
    apply_remedy(diagnosis, third);
    follower.wait_for_event("its end", |event| event["type"] == "resolved" && event["number"] == opened["number"]);
    let entries = fs::read_dir(sandbox.path("")).expect("a directory").flatten().map(|entry| entry.path());
    let snapshot = entries.filter(|path| path.is_dir()).min().expect("a snapshot directory");
    let from_snapshot = sandbox.run(&["stall", "--format=json", &snapshot.display().to_string()]).json();
    assert_eq!(from_snapshot["diagnoses"][0]["connection"]["id"], id, "{from_snapshot:#}");
}

/// Asserts from the server's general log that `stall` opened one connection, sent only time-limited `SHOW` and `SELECT`
/// statements, and disconnected cleanly.
fn assert_read_only_queries(log: &Path) {
    let entry_pattern = regex::Regex::new(r"(?m)\s(\d+) (Connect|Query|Quit)\t(.*)$").expect("an expression");
    let entries = wait_until("the client to disconnect", || {
        let text = fs::read_to_string(log).ok()?;
        let parsed: Vec<[String; 3]> =
            entry_pattern.captures_iter(&text).map(|captures| captures.extract().1.map(str::to_owned)).collect();
        let connects: Vec<_> = parsed.iter().filter(|[_, kind, _]| kind == "Connect").collect();
        let [[connection_id, ..]] = connects[..] else { panic!("not one connection: {text}") };
        let connection_entries: Vec<_> = parsed.iter().filter(|[id, ..]| id == connection_id).cloned().collect();
        (connection_entries.last()?[1] == "Quit").then_some(connection_entries)
    });
    // Guards against a vacuous pass: a real run sends more statements than this.
    assert!(entries.len() > 15, "{entries:?}");
    let mut statements = entries.iter().filter(|[_, kind, _]| kind == "Query").map(|[_, _, statement]| statement);
    let time_limit = "SET @verify = 1 /*M!100101 , SESSION max_statement_time = 4 */ /*!50708 , SESSION max_execution_time = 4000 */";
    assert_eq!(statements.next().map(String::as_str), Some(time_limit));
    assert_eq!(statements.next().map(String::as_str), Some("SET SESSION wsrep_sync_wait=0"));
    for statement in statements {
        assert!(statement.starts_with("SHOW ") || statement.starts_with("SELECT "), "{statement}");
    }
}

/// Asserts that `stall` changes none of the server's counters for writes, timeouts and aborted clients. The cluster is
/// stalled, so only its queries could change them.
fn assert_no_side_effects(node: &TestNode) {
    let names = "'wsrep_replicated', 'Handler_write', 'Created_tmp_disk_tables', 'Max_statement_time_exceeded', \
                 'Aborted_clients', 'wsrep_causal_reads'";
    let counters = || node.sql(&format!("SHOW GLOBAL STATUS WHERE Variable_name IN ({names})"));
    let before = counters();
    node.sql("SET GLOBAL wsrep_sync_wait = 15");
    assert_eq!(run_stall(node, &["--interval=1s", "--alone"])["diagnoses"][0]["rule"], "stall-table-lock");
    node.sql("SET GLOBAL wsrep_sync_wait = 0");
    assert_eq!(counters(), before);
    assert!(!node.sql("SHOW PROCESSLIST").contains("SET STATEMENT"));
}

/// Blocks an RSU schema change behind an open transaction. The node lacks the `METADATA_LOCK_INFO` plugin, so the
/// blocking connection is named but not proven.
fn check_rsu_blocked_by_transaction([first, second, _]: &[TestNode; 3]) {
    let (_holder, id) = SqlClient::run_and_idle(second, "BEGIN; SELECT * FROM ledger");
    let started_at = Instant::now();
    let _alter = SqlClient::new(second, "root", "SET wsrep_OSU_method = RSU; ALTER TABLE ledger ADD note INT;");
    let diagnosis = wait_for_diagnosis(first, "stall-rsu-behind-transaction", second, &[]);
    assert!(started_at.elapsed() < MAX_DIAGNOSIS_TIME, "{:?}", started_at.elapsed());
    assert_eq!((&diagnosis["connection"]["id"], &diagnosis["connection"]["proven"]), (&id.into(), &false.into()));
    apply_remedy(&diagnosis, second);
}

fn check_exhausted_connections([_, second, _]: &[TestNode; 3]) {
    // More than the test nodes' `max_connections` of 20, which leaves only the connection reserved for administrators.
    const IDLE_CLIENTS: usize = 22;
    let mut idle: Vec<SqlClient> = (0..IDLE_CLIENTS).map(|_| SqlClient::new(second, "app", "")).collect();
    let sandbox = Sandbox::new();
    // Connecting through the socket needs no password, but the extra port does.
    let diagnose_with_password = |password: &str| {
        let options =
            sandbox.write("my.cnf", format!("[client]\nuser=watcher\npassword={password}\ntable\nskip-column-names\n"));
        run_stall(second, &["--interval=1s", "--alone", "--defaults-file", &options.display().to_string()])["diagnoses"]
            .to_string()
    };
    wait_until("the reserved connection", || {
        diagnose_with_password("wrong").contains("stall-idle-connections").then_some(())
    });
    wait_until("a refusal", || {
        idle.push(SqlClient::new(second, "root", ""));
        diagnose_with_password("wrong").contains("stall-no-connection-left").then_some(())
    });
    let by_extra_port = diagnose_with_password("secret");
    assert!(by_extra_port.contains("stall-idle-connections"), "{by_extra_port}");
}

/// A cgroup that limits a server process to 1% of a CPU until this value is dropped.
struct CpuQuota {
    cgroup_dir: PathBuf,
    pid: String,
}

impl CpuQuota {
    /// Moves the node's server into a new cgroup (v1 or v2). Panics if the host does not allow that.
    fn apply_to(node: &TestNode) -> Self {
        const NEEDS_CGROUP: &str = "this test needs a writable cgroup with the CPU controller";
        let versions = [("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"), ("/sys/fs/cgroup", "cpu.max")];
        let (cgroup_root, limit_file) = versions
            .into_iter()
            .find(|(cgroup_root, _)| Path::new(cgroup_root).join("cgroup.procs").exists())
            .expect(NEEDS_CGROUP);
        let quota = Self {
            cgroup_dir: Path::new(cgroup_root).join(format!("galera-rca-{}", server_pid(node))),
            pid: server_pid(node),
        };
        fs::create_dir(&quota.cgroup_dir).expect(NEEDS_CGROUP);
        // The quota is in microseconds per period, and the default period is 100 ms.
        fs::write(quota.cgroup_dir.join(limit_file), "1000").expect(NEEDS_CGROUP);
        fs::write(quota.cgroup_dir.join("cgroup.procs"), &quota.pid).expect(NEEDS_CGROUP);
        quota
    }
}

impl Drop for CpuQuota {
    fn drop(&mut self) {
        let _ = fs::write(self.cgroup_dir.with_file_name("cgroup.procs"), &self.pid);
        let _ = fs::remove_dir(&self.cgroup_dir);
    }
}

/// Deletes many rows from a table without a primary key. Applying that would take minutes, so no later check may need a
/// working cluster.
fn check_delete_without_primary_key([first, second, _]: &[TestNode; 3]) {
    let (_deleter, id) = SqlClient::run_and_idle(second, "DELETE FROM audit WHERE who > 30000");
    let diagnosis = wait_for_diagnosis(first, "stall-no-primary-key", second, &[]);
    assert_eq!(diagnosis["connection"]["statement"], "DELETE FROM audit WHERE who > 30000");
    assert_eq!(diagnosis["connection"]["id"], id);
    assert_no_remedy_command(&diagnosis);
}

fn assert_no_remedy_command(diagnosis: &Value) {
    let remedy = &diagnosis["remedy"][0];
    let step = remedy["step"].to_string();
    assert!(remedy["paste"].is_null(), "{remedy}");
    assert!(step.contains("No command can clear this stall") || step.contains("cannot be stopped"), "{remedy}");
}

fn check_frozen_server([first, _, third]: &[TestNode; 3]) {
    run("kill", ["-s", "STOP", &server_pid(third)]);
    let reports_node3 =
        |diagnosis: &Value| diagnosis["node"] == "node3" && diagnosis["title"].to_string().contains("does not respond");
    // On a busy machine, a healthy node can miss the time limit too, and is then reported together with node3.
    wait_until("node3 alone is reported as unresponsive", || {
        let document = run_stall(first, &["--interval=1s", "--timeout=5"]);
        document["diagnoses"].as_array()?.iter().any(reports_node3).then_some(())
    });
}

/// Starts three nodes of the Debian release `suite`, with the tables and accounts that the faults use.
fn start_cluster(suite: &str) -> TestCluster {
    let mut cluster = TestCluster::with_release(&ServerRelease::for_suite(suite), 3);
    for node in &mut cluster.nodes {
        node.set_option("extra_port", "3307");
        node.set_option("innodb_log_file_size", "16M");
        // A CPU-starved node must not be evicted.
        node.set_provider_option("evs.suspect_timeout", "PT15S");
    }
    cluster.nodes[2].set_option("plugin_load_add", "metadata_lock_info");
    cluster.start();
    let nodes: &[TestNode; 3] = cluster.nodes.first_chunk().expect("three");
    nodes[0].sql(
        "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id SERIAL PRIMARY KEY); \
         CREATE TABLE ledger (id INT PRIMARY KEY); CREATE TABLE audit (who INT); \
         INSERT INTO audit SELECT seq FROM seq_1_to_50000; \
         CREATE USER app@localhost, report@localhost, watcher IDENTIFIED BY 'secret'; \
         GRANT ALL ON shop.* TO app@localhost, report@localhost; GRANT PROCESS ON *.* TO watcher",
    );
    // A causal read waits until the node has applied the statements above.
    for node in nodes {
        node.sql("SET wsrep_sync_wait = 1; SELECT * FROM shop.ledger");
    }
    cluster
}

fn assert_cpu_starvation_is_diagnosed(suite: &str) {
    let cluster = start_cluster(suite);
    let nodes: &[TestNode; 3] = cluster.nodes.first_chunk().expect("three");
    let _load = nodes.each_ref().map(SqlClient::writer);
    let _quota = CpuQuota::apply_to(&nodes[2]);
    assert_no_remedy_command(&wait_for_diagnosis(&nodes[0], "stall-cpu-starved", &nodes[2], &["--timeout=20"]));
}

fn assert_stalls_are_diagnosed(suite: &str) {
    let cluster = start_cluster(suite);
    let nodes: &[TestNode; 3] = cluster.nodes.first_chunk().expect("three");
    let idle = run_stall(&nodes[0], &["--interval=1s"]);
    assert_eq!(
        (idle["verdict"].as_str(), idle["now"].as_array().map(Vec::len)),
        (Some("healthy"), Some(3)),
        "{idle:#}"
    );
    check_exhausted_connections(nodes);
    wait_until("free connections", || {
        (run_stall(&nodes[1], &["--interval=1s", "--alone"])["verdict"] == "healthy").then_some(())
    });

    // Take the lock before the load starts, because an applier may abort a client that is still acquiring its lock.
    let holder = SqlClient::run_and_idle(&nodes[2], "LOCK TABLES orders WRITE");
    let _load = nodes.each_ref().map(SqlClient::writer);
    check_forgotten_table_lock(nodes, holder);
    check_rsu_blocked_by_transaction(nodes);
    check_delete_without_primary_key(nodes);
    check_frozen_server(nodes);
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn stalls_are_diagnosed_on_10_11() {
    assert_stalls_are_diagnosed("bookworm");
}

#[test]
#[ignore = "needs root, MariaDB and scripts/servers/debian-root"]
fn stalls_are_diagnosed_on_11_8() {
    assert_stalls_are_diagnosed("trixie");
}

#[test]
#[ignore = "needs root, MariaDB, scripts/servers/debian-root and a writable cgroup"]
fn cpu_starvation_is_diagnosed_on_10_11() {
    assert_cpu_starvation_is_diagnosed("bookworm");
}

#[test]
#[ignore = "needs root, MariaDB, scripts/servers/debian-root and a writable cgroup"]
fn cpu_starvation_is_diagnosed_on_11_8() {
    assert_cpu_starvation_is_diagnosed("trixie");
}
