//! Tests `compare` on real three-node clusters. Faults that leave every node Synced are injected, and each must be found
//! and be gone after the printed repair.

use std::fs;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::thread;

use serde_json::Value;

use crate::support::cluster::tools::{WITHOUT_SUDO, run_checked};
use crate::support::cluster::{ServerRelease, TestCluster, TestNode};
use crate::support::wait::{TimedChild as _, wait_until};
use crate::support::{RunOutput, Sandbox};

/// A fault: the index of the node on which it is injected, the statements, and the rule and node of the diagnosis.
type Fault = (usize, &'static str, &'static str, &'static str);

/// The faults that a printed command repairs. They concern different objects, so that all can exist at once.
const REPAIRABLE_FAULTS: [Fault; 8] = [
    (
        2,
        "SET wsrep_OSU_method=RSU; ALTER TABLE shop.orders DROP KEY note, DROP COLUMN price",
        "compare-definitions-differ",
        "node3",
    ),
    (
        0,
        "INSERT INTO mysql.global_priv SELECT Host, 'report', Priv FROM mysql.global_priv WHERE User = 'app'",
        "compare-accounts-differ",
        "node1",
    ),
    (1, "SET wsrep_on=OFF; REVOKE UPDATE ON shop.* FROM app", "compare-accounts-differ", "node2"),
    (1, "SET wsrep_on=OFF; DROP TRIGGER shop.trim_note", "compare-programs-differ", "node2"),
    (2, "SET wsrep_on=OFF; DROP FUNCTION shop.discount", "compare-programs-differ", "node3"),
    (1, "SET wsrep_on=OFF; UPDATE mysql.event SET status = 'ENABLED'", "compare-event-runs-twice", "node1, node2"),
    (1, "INSERT INTO shop.sessions VALUES (1), (2)", "compare-local-rows-differ", "node2"),
    (0, "CREATE SEQUENCE shop.ticket NOCACHE", "compare-sequence-unsafe", "node1, node2, node3"),
];

/// A client that writes until this value is dropped.
pub(super) struct Writer(Child);

impl Writer {
    /// Starts a client that inserts, updates and deletes rows of `shop.load`, and toggles one row back and forth.
    pub(super) fn start(node: &TestNode) -> Self {
        const STATEMENTS: &str = "INSERT INTO shop.load (n) VALUES (0); SET @id = LAST_INSERT_ID(); \
            UPDATE shop.load SET n = 1 - n WHERE id = 1; DELETE FROM shop.load WHERE id = @id - 30 AND id > 1; \
            DO SLEEP(0.05);";
        Self::repeat(node, STATEMENTS)
    }

    /// Starts a client that runs `statements` again and again, and ignores errors.
    pub(super) fn repeat(node: &TestNode, statements: &'static str) -> Self {
        let mut command = Command::new("mariadb");
        command.args(["--no-defaults", "--force", "-S", &node.options["socket"]]);
        let spawned = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let mut client = spawned.expect("the client starts");
        let mut input = client.stdin.take().expect("a pipe");
        thread::spawn(move || while writeln!(input, "{statements}").is_ok() {});
        Self(client)
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.timed_wait();
    }
}

/// Starts three nodes with the database `shop`.
pub(super) fn start_cluster(release: &ServerRelease) -> TestCluster {
    let mut cluster = TestCluster::with_release(release, 3);
    for node in &mut cluster.nodes {
        // A loaded machine must not split the cluster.
        node.set_provider_option("evs.suspect_timeout", "PT30S");
        node.set_provider_option("evs.inactive_timeout", "PT60S");
    }
    cluster.start();
    let first = &cluster.nodes[0];
    first.sql(include_str!("../compare/schema.sql"));
    first.sql("CREATE FUNCTION shop.discount() RETURNS INT DETERMINISTIC RETURN 5");
    first.sql("CREATE TABLE shop.load (id INT AUTO_INCREMENT PRIMARY KEY, n INT); INSERT INTO shop.load VALUES (1, 0)");
    wait_for_appliers(&cluster);
    cluster
}

fn wait_for_appliers(cluster: &TestCluster) {
    for node in &cluster.nodes {
        node.sql("SET wsrep_sync_wait=1; SELECT 1");
    }
}

fn compare(cluster: &TestCluster, arguments: &[&str]) -> RunOutput {
    let sockets: Vec<&str> = cluster.nodes.iter().map(|node| node.options["socket"].as_str()).collect();
    Sandbox::new().run(&[&["compare", "--json", "--timeout=60s"], arguments, &sockets].concat())
}

/// Returns the rule and the node of each diagnosis, sorted.
fn diagnoses(document: &Value) -> Vec<(&str, &str)> {
    let list = document["diagnoses"].as_array().expect("a list").iter();
    let mut pairs: Vec<_> = list.filter_map(|entry| entry["rule"].as_str().zip(entry["node"].as_str())).collect();
    pairs.sort_unstable();
    pairs
}

#[track_caller]
fn assert_equal(cluster: &TestCluster, arguments: &[&str]) {
    let output = compare(cluster, arguments);
    assert_eq!((output.code, &output.json()["verdict"]), (0, &"healthy".into()), "{:#}", output.json());
}

/// Carries out the recovery plan: its commands, and the SSTs from the donors that it names.
fn repair(cluster: &mut TestCluster, arguments: &[&str]) {
    let plans = compare(cluster, &[&["--runbook"], arguments].concat()).json();
    for step in plans[0]["steps"].as_array().expect("a plan") {
        for name in step["nodes"].as_array().expect("a list") {
            let node = cluster.nodes.iter_mut().find(|node| *name == *node.name || *name == *node.options["socket"]);
            let node = node.unwrap_or_else(|| panic!("unknown node in {step:#}"));
            match (step["action"].as_str(), step["paste"].as_str()) {
                // The clients read `my.cnf` in this directory, and with it the node's socket.
                (_, Some(commands)) => drop(run_checked(
                    Command::new("bash")
                        .args(["-e", "-o", "pipefail", "-c", &format!("{WITHOUT_SUDO}\n{commands}")])
                        .env("MYSQL_HOME", &node.directory),
                )),
                (Some("stop"), _) => assert!(node.stop().success()),
                (Some("move-data-aside"), _) => node.wipe_data_dir(),
                (Some("start"), _) => {
                    node.start();
                    node.wait_until_synced();
                }
                _ => {}
            }
        }
    }
}

/// Injects all repairable faults, and checks the diagnoses, the saved catalogs and the repair.
fn check_repairable_faults(cluster: &mut TestCluster) {
    for (node, statements, ..) in REPAIRABLE_FAULTS {
        cluster.nodes[node].sql(statements);
    }
    let sandbox = Sandbox::new();
    let saved = sandbox.path("saved").display().to_string();
    let document = compare(cluster, &["--save", &saved]).json();
    let mut expected: Vec<(&str, &str)> = REPAIRABLE_FAULTS.iter().map(|(.., rule, node)| (*rule, *node)).collect();
    expected.sort_unstable();
    assert_eq!(diagnoses(&document), expected, "{document:#}");
    assert_eq!(diagnoses(&sandbox.run(&["compare", "--json", &saved]).json()), expected);
    let hash = cluster.nodes[0].sql("SELECT PASSWORD('hunter22')");
    assert!(!fs::read_to_string(sandbox.path("saved/1-node1.tsv")).expect("a catalog").contains(hash.trim()));
    repair(cluster, &[]);
    assert_equal(cluster, &["--rows=shop"]);
    assert_eq!(cluster.nodes[2].sql("SELECT COUNT(*) FROM shop.sessions"), "2\n");
    assert_eq!(cluster.nodes[2].sql("SELECT Routine_name FROM mysql.procs_priv"), "tax\n");
}

/// Compares `runs` times while all nodes take writes, and checks in the general log that `compare` only reads.
fn check_no_false_alarm(cluster: &TestCluster, runs: usize) {
    let (observed, general_log) = (&cluster.nodes[2], cluster.nodes[2].directory.join("general.log"));
    observed.sql(&format!("SET GLOBAL general_log_file = '{}', GLOBAL general_log = ON", general_log.display()));
    assert_equal(cluster, &["--rows=shop"]);
    observed.sql("SET GLOBAL general_log = OFF");
    let log = fs::read_to_string(general_log).expect("a general log");
    let statements: Vec<&str> = log.lines().filter_map(|line| Some(line.split_once(" Query\t")?.1)).collect();
    assert!(statements.len() > 50, "{log}");
    for statement in statements {
        let query = statement.strip_prefix("SET STATEMENT ").and_then(|rest| rest.split_once(" FOR "));
        let query = query.map_or(statement, |(_, query)| query);
        let allowed =
            ["SELECT ", "SHOW ", "SET NAMES ", "SET SESSION ", "SET @verify = 1 /*M!", "SET GLOBAL general_log"];
        assert!(allowed.iter().any(|start| query.starts_with(start)), "{statement}");
        assert!(!query.contains("FOR UPDATE") && !query.contains("LOCK IN"), "{statement}");
    }

    let seqno = || observed.sql("SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'");
    let before = seqno();
    let writers: Vec<Writer> = cluster.nodes.iter().map(Writer::start).collect();
    for _ in 0..runs {
        assert_equal(cluster, &["--rows=shop.load"]);
    }
    drop(writers);
    assert_ne!(seqno(), before, "the writers have committed nothing");
}

/// Compares while a read lock keeps one node from applying an update, as during a backup.
fn check_lagging_node(cluster: &TestCluster) {
    let mut command = Command::new("mariadb");
    command.args(["--no-defaults", "-S", &cluster.nodes[1].options["socket"]]);
    let mut backup = command.args(["-e", "FLUSH TABLES WITH READ LOCK; DO SLEEP(10)"]).spawn().expect("a client");
    let sleeping = "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'";
    wait_until("the lock is held", || {
        !cluster.nodes[1].sql(sleeping).is_empty() || backup.try_wait().expect("a status").is_some()
    });
    cluster.nodes[0].sql("UPDATE shop.load SET n = 7 WHERE id = 1");
    assert_equal(cluster, &["--rows=shop.load"]);
    assert!(backup.timed_wait().expect("a status").success());
}

/// Changes rows on one node in the ways that common checksums miss, and checks that exactly those rows are found.
fn check_subtle_differences(cluster: &TestCluster, row_count: u32) {
    cluster.nodes[0].sql("CREATE TABLE shop.big (id INT PRIMARY KEY, a VARCHAR(20), b VARCHAR(20), n INT, f FLOAT)");
    for start in (1..=row_count).step_by(10_000) {
        let end = row_count.min(start + 9_999);
        cluster.nodes[0]
            .sql(&format!("INSERT INTO shop.big SELECT seq, '', 'a#b', seq, 1 FROM shop.seq_{start}_to_{end}"));
    }
    wait_for_appliers(cluster);
    // The rows are far apart, so that no change reveals another.
    let ids = [1, 2, 3, 4].map(|quarter| row_count / 4 * quarter - 7);
    let changes = [
        format!("n = {0} + {1} - n WHERE id IN ({0}, {1})", ids[0], ids[0] + 1),
        format!("a = NULL WHERE id = {}", ids[1]),
        format!("f = 1.00000012 WHERE id = {}", ids[2]),
        format!("a = '#a', b = 'b' WHERE id = {}", ids[3]),
    ];
    for change in changes {
        cluster.nodes[2].sql(&format!("SET wsrep_on=OFF; UPDATE shop.big SET {change}"));
    }
    let _writers: Vec<Writer> = cluster.nodes.iter().map(Writer::start).collect();
    let document = compare(cluster, &["--rows=shop.big"]).json();
    assert_eq!(diagnoses(&document), [("compare-rows-differ", "node3")], "{document:#}");
    assert_eq!((&document["diagnoses"][0]["count"], &document["comparison"]["rows"]), (&5.into(), &row_count.into()));
    for (id, column) in ids.iter().zip(["n", "a", "f", "a, b"]) {
        assert!(document.to_string().contains(&format!("row id={id}, column {column}:")), "{document:#}");
    }
}

/// Checks the faults whose repair needs an SST or a decision.
fn check_remaining_faults(cluster: &mut TestCluster) {
    let expect = |cluster: &TestCluster, arguments: &[&str], rule: &str, node: &str| {
        let document = compare(cluster, arguments).json();
        assert_eq!(diagnoses(&document), [(rule, node)], "{document:#}");
    };
    cluster.nodes[0].sql("SET GLOBAL wsrep_on=OFF");
    expect(cluster, &[], "compare-replication-off", "node1");
    repair(cluster, &[]);
    cluster.nodes[0].sql("SET wsrep_on=OFF; UPDATE mysql.event SET status = 'SLAVESIDE_DISABLED'");
    expect(cluster, &[], "compare-event-runs-nowhere", "node1, node2, node3");
    repair(cluster, &[]);
    assert_equal(cluster, &[]);

    let set_start = |node: &TestNode, hour: u8| {
        node.sql(&format!("SET wsrep_on=OFF; UPDATE mysql.event SET starts = '2030-01-01 0{hour}:00:00'"));
    };
    cluster.nodes.iter().for_each(|node| set_start(node, 3));
    set_start(&cluster.nodes[2], 4);
    expect(cluster, &[], "compare-programs-differ", "node3");
    set_start(&cluster.nodes[2], 3);
    assert_equal(cluster, &[]);

    cluster.nodes[1].sql("CHANGE MASTER TO MASTER_HOST='127.0.0.1', MASTER_PORT=1, MASTER_USE_GTID=slave_pos");
    expect(cluster, &[], "compare-replica-without-position", "node2");
    cluster.nodes[1].sql("SET GLOBAL gtid_slave_pos='9-100-22'");
    expect(cluster, &[], "compare-replica-stopped", "node2");
    cluster.nodes[1].sql("RESET SLAVE ALL");

    cluster.nodes[0].sql("ALTER TABLE shop.sessions ADD COLUMN token CHAR(36) DEFAULT UUID()");
    expect(cluster, &["--rows=shop.sessions", "--keep=node1"], "compare-computed-values-differ", "node2, node3");
    cluster.nodes[0].sql("UPDATE shop.sessions SET token = UUID(); DROP EVENT shop.nightly");
    assert_equal(cluster, &["--rows=shop.sessions"]);

    cluster.nodes[2].sql("SET wsrep_on=OFF; DELETE FROM shop.sessions WHERE id = 2");
    expect(cluster, &["--rows=shop.sessions"], "compare-rows-differ", "node3");
    repair(cluster, &["--rows=shop.sessions", "--keep=node1"]);
    assert_equal(cluster, &["--rows=shop.sessions"]);

    let dump = cluster.nodes[0].directory.join("dump.sql").display().to_string();
    // The server refuses to drop its own wsrep tables, which are in the dump too.
    let script = format!("mariadb-dump --all-databases --ignore-database=shop >{dump} && mariadb --force <{dump}");
    run_checked(
        cluster.nodes[0].release.command("sh").args(["-c", &script]).env("MYSQL_HOME", &cluster.nodes[0].directory),
    );
    expect(cluster, &[], "compare-accounts-emptied", "node2, node3");
    cluster.nodes[0].sql("FLUSH PRIVILEGES");
    let document = compare(cluster, &[]).json();
    assert_eq!(document["diagnoses"][0]["rule"], "compare-login-refused-elsewhere", "{document:#}");
    repair(cluster, &["--keep=node1"]);
    assert_equal(cluster, &["--rows=shop.sessions"]);
}

#[test]
#[ignore = "needs root and MariaDB"]
fn differences_are_found_and_repaired_without_false_alarms() {
    let mut cluster = start_cluster(&ServerRelease::Installed);
    let refused = compare(&cluster, &["--user=nobody"]);
    assert!(refused.code == 2 && refused.stderr.contains("add --ssh HOST"), "{}", refused.stderr);
    check_lagging_node(&cluster);
    check_no_false_alarm(&cluster, 2);
    check_repairable_faults(&mut cluster);
    check_subtle_differences(&cluster, 20_000);
}

fn check_everything(release: &ServerRelease) {
    let mut cluster = start_cluster(release);
    check_repairable_faults(&mut cluster);
    check_remaining_faults(&mut cluster);
    check_no_false_alarm(&cluster, 100);
    check_subtle_differences(&cluster, 1_000_000);
}

#[test]
#[ignore = "needs root and MariaDB, and takes several minutes"]
fn long_running_all_faults_on_the_installed_release() {
    check_everything(&ServerRelease::Installed);
}

#[test]
#[ignore = "needs root and Debian trixie, and takes several minutes"]
fn long_running_all_faults_on_mariadb_11_8() {
    check_everything(&ServerRelease::for_suite("trixie"));
}
