//! `stall` on real clusters under a small load: one silent fault after the other, each named, and ended as it says.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::tools::run;
use crate::support::cluster::{Cluster, Node, Release};
use crate::support::follower::{Follower, PATIENCE};

/// From the fault to its name.
const PROMISED: Duration = Duration::from_secs(15);

/// A client that stays connected.
struct Client(Child);

impl Client {
    fn new(node: &Node, user: &str, statements: &str) -> Self {
        let mut command = Command::new("mariadb");
        command.args(["--no-defaults", "--force", "--skip-reconnect", "-S", socket(node), "-u", user, "shop"]);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
        // One that is refused has gone already.
        let _ = writeln!(child.stdin.as_mut().expect("a pipe"), "{statements}");
        Self(child)
    }

    /// Commits some thirty times a second.
    fn writer(node: &Node) -> Self {
        let mut client = Self::new(node, "app", "");
        let mut input = client.0.stdin.take().expect("a pipe");
        thread::spawn(move || while writeln!(input, "INSERT INTO orders VALUES (); DO SLEEP(0.03);").is_ok() {});
        client
    }

    /// Runs statements and falls asleep; gives the number of its connection.
    fn holder(node: &Node, statements: &str) -> (Self, u64) {
        let client = Self::new(node, "report", &format!("{statements}; DO GET_LOCK('done', 60);"));
        (client, until("the statements have run", || node.sql("SELECT IS_USED_LOCK('done')").trim().parse().ok()))
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

fn socket(node: &Node) -> &str {
    &node.options["socket"]
}

fn process(node: &Node) -> String {
    fs::read_to_string(&node.options["pid_file"]).expect("it runs").trim().to_owned()
}

#[track_caller]
fn until<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(found) = look() {
            return found;
        }
        assert!(began.elapsed() < PATIENCE, "never: {what}");
        sleep(Duration::from_millis(100));
    }
}

#[allow(clippy::print_stderr, reason = "the test harness keeps it")]
fn stall(node: &Node, more: &[&str]) -> Value {
    let document = Sandbox::new().run(&[&["stall", "--format=json", socket(node)], more].concat()).json();
    // Shown where a test fails.
    eprintln!("{}", document["diagnoses"][0]["title"]);
    document
}

/// Asks from one node until the fault has built up.
#[track_caller]
fn named(asked: &Node, rule: &str, guilty: &Node, more: &[&str]) -> Value {
    let first = || stall(asked, &[&["--interval=2s"], more].concat())["diagnoses"][0].take();
    let first = until(rule, || Some(first()).filter(|first| first["rule"] == rule));
    assert_eq!((first["node"].as_str(), first["node_known"].as_bool()), (Some(&*guilty.name), Some(true)), "{first:#}");
    first
}

/// Runs the printed command as it stands.
fn obey(diagnosis: &Value, node: &Node) {
    let command = diagnosis["remedy"][0]["paste"].as_str().expect("a command");
    run("sh", ["-c", &format!("{command} --socket={}", socket(node))]);
    until("the end of the stall", || {
        let document = stall(node, &["--interval=1s"]);
        let serves = document["now"].as_array()?.iter().all(|node| node["state"] == "serving");
        (serves && document["verdict"] != "failure").then_some(())
    });
}

fn forgotten_table_lock([first, _, third]: &[Node; 3], (_holder, id): (Client, u64)) {
    until("its writer waits", || third.sql("SHOW PROCESSLIST").contains("\tapp\t").then_some(()));
    let began = Instant::now();
    let log = third.folder.join("general.log");
    third.sql(&format!("SET GLOBAL general_log_file = '{}', GLOBAL general_log = ON", log.display()));
    let document = stall(first, &[]);
    let found = &document["diagnoses"][0];
    assert!(began.elapsed() < PROMISED, "{:?}", began.elapsed());
    assert_eq!((&found["rule"], &found["node"]), (&"stall-table-lock".into(), &"node3".into()), "{document:#}");
    assert_eq!((&found["connection"]["id"], &found["connection"]["proven"]), (&id.into(), &true.into()));
    assert_eq!(found["stall"]["victims"], serde_json::json!(["node1", "node2"]));
    only_looked(&log);
    third.sql("SET GLOBAL general_log = OFF");
    leaves_no_trace(third);

    let sandbox = Sandbox::new();
    let (live, log) = (format!("--live={}", socket(first)), first.log().display().to_string());
    let follower = Follower::start(&sandbox, &["--format=ndjson", "--interval=1s", "--settled=1", &live, &log]);
    let opened = follower.wait_for_event("an alert", |event| event["rule"] == "stall-table-lock");
    follower.wait_for("galera-stall-");
    obey(found, third);
    follower.wait_for_event("its end", |event| event["type"] == "resolved" && event["number"] == opened["number"]);
    let folders = fs::read_dir(sandbox.path("")).expect("a folder").flatten().map(|entry| entry.path());
    let saved = folders.filter(|path| path.is_dir()).min().expect("a snapshot");
    let later = sandbox.run(&["stall", "--format=json", &saved.display().to_string()]).json();
    assert_eq!(later["diagnoses"][0]["connection"]["id"], id, "{later:#}");
}

/// By the server's general log: one connection, bounded questions only, and a goodbye.
fn only_looked(log: &Path) {
    let entry = regex::Regex::new(r"(?m)\s(\d+) (Connect|Query|Quit)\t(.*)$").expect("an expression");
    let entries = until("a goodbye", || {
        let text = fs::read_to_string(log).ok()?;
        let all: Vec<[String; 3]> = entry.captures_iter(&text).map(|one| one.extract().1.map(str::to_owned)).collect();
        let connects: Vec<_> = all.iter().filter(|[_, kind, _]| kind == "Connect").collect();
        let [[own, ..]] = connects[..] else { panic!("not one connection: {text}") };
        let own: Vec<_> = all.iter().filter(|[id, ..]| id == own).cloned().collect();
        (own.last()?[1] == "Quit").then_some(own)
    });
    assert!(entries.len() > 15, "{entries:?}");
    for [_, _, statement] in entries.iter().filter(|[_, kind, _]| kind == "Query") {
        let rest = statement.strip_prefix("SET STATEMENT max_statement_time=4, wsrep_sync_wait=0 FOR ");
        assert!(rest.is_some_and(|rest| rest.starts_with("SHOW ") || rest.starts_with("SELECT ")), "{statement}");
    }
}

/// While all else stands, the counters of the server move by the questions alone.
fn leaves_no_trace(node: &Node) {
    let names = "'wsrep_replicated', 'Handler_write', 'Created_tmp_disk_tables', 'Max_statement_time_exceeded', \
                 'Aborted_clients', 'wsrep_causal_reads'";
    let counters = || node.sql(&format!("SHOW GLOBAL STATUS WHERE Variable_name IN ({names})"));
    let before = counters();
    node.sql("SET GLOBAL wsrep_sync_wait = 15");
    assert_eq!(stall(node, &["--interval=1s", "--alone"])["diagnoses"][0]["rule"], "stall-table-lock");
    node.sql("SET GLOBAL wsrep_sync_wait = 0");
    assert_eq!(counters(), before);
    assert!(!node.sql("SHOW PROCESSLIST").contains("SET STATEMENT"));
}

/// On a node without METADATA_LOCK_INFO.
fn transaction_before_rsu([first, second, _]: &[Node; 3]) {
    let (_holder, id) = Client::holder(second, "BEGIN; SELECT * FROM ledger");
    let began = Instant::now();
    let _alter = Client::new(second, "root", "SET wsrep_OSU_method = RSU; ALTER TABLE ledger ADD note INT;");
    let found = named(first, "stall-rsu-behind-transaction", second, &[]);
    assert!(began.elapsed() < PROMISED, "{:?}", began.elapsed());
    assert_eq!((&found["connection"]["id"], &found["connection"]["proven"]), (&id.into(), &false.into()));
    obey(&found, second);
}

fn no_connection_left([_, second, _]: &[Node; 3]) {
    let mut idle: Vec<Client> = (0..22).map(|_| Client::new(second, "app", "")).collect();
    let sandbox = Sandbox::new();
    // The socket needs no password, the extra port does.
    let with = |password: &str| {
        let options =
            sandbox.write("my.cnf", format!("[client]\nuser=watcher\npassword={password}\ntable\nskip-column-names\n"));
        stall(second, &["--interval=1s", "--alone", "--defaults-file", &options.display().to_string()])["diagnoses"]
            .to_string()
    };
    until("the reserved connection", || with("wrong").contains("stall-idle-connections").then_some(()));
    until("a refusal", || {
        idle.push(Client::new(second, "root", ""));
        with("wrong").contains("stall-no-connection-left").then_some(())
    });
    let by_extra_port = with("secret");
    assert!(by_extra_port.contains("stall-idle-connections"), "{by_extra_port}");
}

/// A process in a cgroup with a hundredth of a processor.
struct Quota {
    folder: PathBuf,
    process: String,
}

impl Quota {
    fn of(node: &Node) -> Option<Self> {
        let versions = [("/sys/fs/cgroup/cpu", "cpu.cfs_quota_us"), ("/sys/fs/cgroup", "cpu.max")];
        let (top, limit) = versions.into_iter().find(|(top, _)| Path::new(top).join("cgroup.procs").exists())?;
        let quota =
            Self { folder: Path::new(top).join(format!("galera-rca-{}", process(node))), process: process(node) };
        fs::create_dir(&quota.folder).ok()?;
        fs::write(quota.folder.join(limit), "1000").ok()?;
        fs::write(quota.folder.join("cgroup.procs"), &quota.process).ok().map(|()| quota)
    }
}

impl Drop for Quota {
    fn drop(&mut self) {
        let _ = (fs::write(self.folder.with_file_name("cgroup.procs"), &self.process), fs::remove_dir(&self.folder));
    }
}

fn starved_processor([first, _, third]: &[Node; 3]) {
    let Some(_quota) = Quota::of(third) else {
        return drop(writeln!(std::io::stderr(), "no cgroup can be set here: the starved processor is left out"));
    };
    no_command_ends(&named(first, "stall-cpu-starved", third, &["--limit=20"]));
}

/// It would take minutes, so it comes last.
fn delete_without_key([first, second, _]: &[Node; 3]) {
    let (_sender, id) = Client::holder(second, "DELETE FROM audit WHERE who > 30000");
    let found = named(first, "stall-no-primary-key", second, &[]);
    assert_eq!(found["connection"]["statement"], "DELETE FROM audit WHERE who > 30000");
    assert_eq!(found["connection"]["id"], id);
    no_command_ends(&found);
}

fn no_command_ends(diagnosis: &Value) {
    let remedy = &diagnosis["remedy"][0];
    assert!(remedy["paste"].is_null() && remedy["step"].to_string().contains("o command ends it"), "{remedy}");
}

fn frozen_server([first, _, third]: &[Node; 3]) {
    run("kill", ["-s", "STOP", &process(third)]);
    let document = stall(first, &["--interval=1s", "--limit=2"]);
    let is_told = |one: &Value| one["node"] == "node3" && one["title"].to_string().contains("does not answer");
    assert!(document["diagnoses"].as_array().expect("a list").iter().any(is_told), "{document:#}");
}

fn silent_faults(suite: &str) {
    let Some(mut cluster) = Release::of(suite).and_then(|release| Cluster::of(&release, 3)) else { return };
    for node in &mut cluster.nodes {
        node.set("extra_port", "3307");
        node.set("innodb_log_file_size", "16M");
        // A starved node stays a member.
        node.set_provider("evs.suspect_timeout", "PT15S");
    }
    cluster.nodes[2].set("plugin_load_add", "metadata_lock_info");
    cluster.start();
    let nodes: &[Node; 3] = cluster.nodes.first_chunk().expect("three");
    nodes[0].sql(
        "CREATE DATABASE shop; USE shop; CREATE TABLE orders (id SERIAL PRIMARY KEY); \
         CREATE TABLE ledger (id INT PRIMARY KEY); CREATE TABLE audit (who INT); \
         INSERT INTO audit SELECT seq FROM seq_1_to_50000; \
         CREATE USER app@localhost, report@localhost, watcher IDENTIFIED BY 'secret'; \
         GRANT ALL ON shop.* TO app@localhost, report@localhost; GRANT PROCESS ON *.* TO watcher",
    );
    nodes.iter().for_each(|node| drop(node.sql("SET wsrep_sync_wait = 1; SELECT * FROM shop.ledger")));
    let idle = stall(&nodes[0], &["--interval=1s"]);
    assert_eq!(
        (idle["verdict"].as_str(), idle["now"].as_array().map(Vec::len)),
        (Some("healthy"), Some(3)),
        "{idle:#}"
    );
    no_connection_left(nodes);
    until("room", || (stall(&nodes[1], &["--interval=1s", "--alone"])["verdict"] == "healthy").then_some(()));

    // Before the load: an applier may abort a client that is still taking its lock.
    let holder = Client::holder(&nodes[2], "LOCK TABLES orders WRITE");
    let _load = nodes.each_ref().map(Client::writer);
    forgotten_table_lock(nodes, holder);
    transaction_before_rsu(nodes);
    starved_processor(nodes);
    delete_without_key(nodes);
    frozen_server(nodes);
}

#[test]
fn silent_faults_of_10_11() {
    silent_faults("bookworm");
}

#[test]
fn silent_faults_of_11_8() {
    silent_faults("trixie");
}
