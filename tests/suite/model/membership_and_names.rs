//! Tests which servers count as cluster members, how nodes are named, and that other files next to the logs do not
//! change the answer.

use serde_json::Value;

use crate::support::{Sandbox, analyze_logs, read_sample};

const HEALTHY: &str = "healthy/ok-tls-bootstrap-join-stop";

const START: &str = "0 [Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 311";
const PROVIDER: &str =
    "0 [Note] WSREP: wsrep_load(): Galera 26.4.23(r1) by Codership Oy <info@codership.com> loaded successfully.";
const READY: &str = "0 [Note] /usr/sbin/mariadbd: ready for connections.";
const SHUTDOWN: &str = "0 [Note] /usr/sbin/mariadbd (initiated by: unknown): Normal shutdown";
const STOPPED: &str = "0 [Note] /usr/sbin/mariadbd: Shutdown complete";
const ABORTING: &str = "0 [ERROR] Aborting";
const JOINER: &str = "0 [Note] WSREP: Shifting PRIMARY -> JOINER (TO: 5120)";
const REQUEST: &str =
    "0 [Note] WSREP: Member 1.0 (db2) requested state transfer from '*any*'. Selected 0.0 (db1)(SYNCED) as donor.";
const REPLICA: &str =
    "6 [Note] Slave I/O thread: connected to master 'repl@10.0.0.1:3306',replication starts at GTID position ''";

/// Returns a log with one line every two seconds. A message that starts with a thread number gets a timestamp.
fn log(messages: &[&str]) -> String {
    let mut text = String::new();
    for (index, message) in messages.iter().enumerate() {
        if message.starts_with(|first: char| first.is_ascii_digit()) {
            text += &format!("2026-11-24  8:00:{:02} ", 2 * index);
        }
        text += &format!("{message}\n");
    }
    text
}

/// Wraps each line in the journal envelope of `host`.
fn journal(host: &str, messages: &[&str]) -> String {
    log(messages).lines().map(|line| format!("2026-11-24T08:00:00+00:00 {host} mariadbd[311]: {line}\n")).collect()
}

fn listening(uuid: &str, port: u16) -> String {
    format!("0 [Note] WSREP: ({uuid}, 'tcp://0.0.0.0:{port}') listening at tcp://0.0.0.0:{port}")
}

fn healthy_logs(nodes: &[&'static str]) -> Vec<(&'static str, String)> {
    let text = |node: &str| String::from_utf8_lossy(&read_sample(&format!("{HEALTHY}/{node}.log"))).into_owned();
    nodes.iter().map(|node| (*node, text(node))).collect()
}

/// Returns the text of `field` in each element of a JSON array.
fn column<'a>(list: &'a Value, field: &str) -> Vec<&'a str> {
    list.as_array().expect("a list").iter().filter_map(|item| item[field].as_str()).collect()
}

fn node_names(document: &Value) -> Vec<&str> {
    column(&document["cluster"]["nodes"], "name")
}

fn rules(document: &Value) -> Vec<&str> {
    column(&document["diagnoses"], "rule")
}

#[test]
fn journal_host_names_a_node_that_does_not_log_its_name() {
    for file in ["central", "journal", "error"] {
        assert_eq!(node_names(&analyze_logs(&[(file, journal("db1", &[START, ABORTING]))])), ["db1"], "{file}");
    }
    assert_eq!(node_names(&analyze_logs(&[("db7", journal("localhost.localdomain", &[START, ABORTING]))])), ["db7"]);
}

#[test]
fn node_name_takes_precedence_over_host_and_file_name() {
    let synced = "2 [Note] WSREP: Server db2 synced with group";
    assert_eq!(node_names(&analyze_logs(&[("rotated", log(&[synced]))])), ["db2"]);
    assert_eq!(node_names(&analyze_logs(&[("second", journal("vm-17", &[synced]))])), ["db2"]);

    let mut logs = healthy_logs(&["node1", "node2"]);
    logs.push(("node3", journal("vm-17", &[START, ABORTING])));
    assert_eq!(node_names(&analyze_logs(&logs)), ["node1", "node2", "node3"]);
}

#[test]
fn nodes_on_one_host_are_distinguished_by_port() {
    let instance = |uuid, port| journal("db1", &[START, &listening(uuid, port), ABORTING]);
    let document = analyze_logs(&[("a", instance("77c0aa41-8d02", 4567)), ("b", instance("c41d09e3-91f0", 5567))]);
    assert_eq!(node_names(&document), ["db1", "db1 (port 5567)"]);
}

#[test]
fn asynchronous_source_or_replica_is_not_a_member() {
    let source = "6 [Note] Start binlog_dump to slave_server(1), pos(, 4), using_gtid(1), gtid('')";
    for (line, role) in [(REPLICA, "replica"), (source, "source")] {
        let mut logs = healthy_logs(&["node1", "node2", "node3"]);
        logs.push(("reports", log(&[START, READY, line])));
        let document = analyze_logs(&logs);
        assert_eq!(node_names(&document), ["node1", "node2", "node3"]);
        assert!(!rules(&document).contains(&"runs-without-galera"), "{role}");
        assert!(document["inputs"].to_string().contains(&format!("asynchronous {role}, not a cluster member")));
    }
}

#[test]
fn member_without_galera_is_a_fault_even_if_it_is_a_replica() {
    let mut logs = healthy_logs(&["node1", "node2"]);
    logs.push(("node3", log(&[START, READY, REPLICA])));
    assert!(rules(&analyze_logs(&logs)).contains(&"runs-without-galera"));
}

#[test]
fn post_processing_server_does_not_stop_the_joiner() {
    let starting = "---- Starting the MySQL server used for post-processing ----";
    let stopped = "---- Stopped the MySQL server used for post-processing ----";
    let state = |messages: &[&str]| analyze_logs(&[("db2", log(messages))])["now"][0]["state"].clone();
    assert_eq!(state(&[JOINER, starting, START, READY, SHUTDOWN, STOPPED, stopped]), "joining");
    assert_eq!(state(&[JOINER, starting, START, READY, SHUTDOWN, STOPPED, stopped, SHUTDOWN, STOPPED]), "stopped");
    // A script that fails does not print the closing line.
    assert_eq!(state(&[JOINER, starting, START, ABORTING]), "aborted");
}

#[test]
fn install_run_is_neither_killed_nor_a_fault() {
    let created = "0 [Note] InnoDB: The first data file './ibdata1' did not exist. A new tablespace will be created!";
    let no_tables = "1 [Warning] Failed to load slave replication state from table mysql.gtid_slave_pos: 1017: \
                     Can't find file: './mysql/' (errno: 2 \"No such file or directory\")";
    let document = analyze_logs(&[("db1", log(&[START, created, no_tables, START, PROVIDER]))]);
    assert!(rules(&document).is_empty(), "{:?}", rules(&document));
    let killed = analyze_logs(&[("db1", log(&[START, PROVIDER, created, START, PROVIDER]))]);
    assert!(rules(&killed).contains(&"node-killed"), "{:?}", rules(&killed));
}

#[test]
fn temporary_server_of_a_container_is_not_a_standalone_node() {
    let announcement = "[Note] [Entrypoint]: Starting temporary server";
    let mut logs = healthy_logs(&["node1", "node2"]);
    logs.push(("node3", log(&[announcement, START, READY, SHUTDOWN, STOPPED, START, PROVIDER])));
    assert!(!rules(&analyze_logs(&logs)).iter().any(|rule| rule.ends_with("without-galera")));
    let failed = analyze_logs(&[("db1", log(&[announcement, START, ABORTING]))]);
    assert_eq!(failed["now"][0]["state"], "aborted");
}

#[test]
fn foreign_file_next_to_good_logs_is_only_a_note() {
    let sandbox = Sandbox::new();
    sandbox.write("node1.log", read_sample(&format!("{HEALTHY}/node1.log")));
    sandbox.write("agent.log", "Nov 24 08:00:00 db1 backup-agent[7]: nothing to do\n");
    sandbox.write("shot.png", b"\x89PNG\0");
    // Otherwise the arguments would stand for their directory, in which an image is skipped without a word.
    sandbox.write("unlisted.txt", "");
    let alone = sandbox.run(&["--format=json", "node1.log"]);
    let together = sandbox.run(&["--format=json", "node1.log", "agent.log", "shot.png"]);
    assert_eq!((together.code, &together.json()["verdict"]), (alone.code, &alone.json()["verdict"]));
    assert_eq!(together.json()["left_out"], serde_json::json!([{"name": "agent.log", "reason": "other-program"}]));
    assert!(together.stderr.contains("shot.png"), "{}", together.stderr);
}

#[test]
fn unreadable_current_file_of_a_log_is_an_error() {
    let sandbox = Sandbox::new();
    sandbox.write("node1.log.1", read_sample(&format!("{HEALTHY}/node1.log")));
    sandbox.write("node1.log", [0; 4096]);
    assert_eq!(sandbox.run(&["node1.log.1", "node1.log"]).code, 2);
}

#[test]
fn log_of_the_cluster_manager_belongs_to_the_node_on_its_host() {
    let timeout = "2026-11-24T08:05:00+00:00 db2 pacemaker-execd[912]: warning: galera_promote_0[4410] timed out \
                   after 300000ms\n";
    let document = analyze_logs(&[("db2", log(&[START, REQUEST, JOINER])), ("pacemaker", timeout.to_owned())]);
    assert_eq!(rules(&document), ["pacemaker-start-timed-out"]);
    assert_eq!(document["diagnoses"][0]["node"], "db2");
}

#[test]
fn kubectl_notice_selects_kubernetes_commands() {
    let notice = "Defaulted container \"mariadb\" out of: mariadb, agent, init (init)";
    let full = "0 [ERROR] mariadbd: Error writing file './aria_log_control' (Errcode: 28 \"No space left on device\")";
    let diagnosis = analyze_logs(&[("shop-db-1", log(&[notice, full, ABORTING]))])["diagnoses"][0].to_string();
    assert!(diagnosis.contains("kubectl exec shop-db-1 -c mariadb -- df -h"), "{diagnosis}");
}

#[test]
fn one_allowlist_rejection_explains_the_failed_start_of_that_address() {
    let options = "0 [Note] WSREP: Passing config to GCS: base_dir = /db/; base_host = 10.7.0.13; base_port = 4567;";
    let failed = "0 [ERROR] WSREP: failed to open gcomm backend connection: 110: failed to reach primary view";
    let first_rule = |address: &str| {
        let rejection = format!("0 [Warning] WSREP: Connection not allowed, IP {address} not found in allowlist.");
        let document = analyze_logs(&[("db1", log(&[&rejection])), ("db3", log(&[START, options, failed, ABORTING]))]);
        rules(&document)[0].to_owned()
    };
    assert_eq!(first_rule("10.7.0.13"), "allowlist-refused-joiner");
    assert_eq!(first_rule("10.9.9.9"), "no-primary-view");
}

#[test]
fn transfer_faults_are_attributed_to_the_other_side() {
    let checksum = "0 [ERROR] WSREP: got exception while reading IST stream: Writeset checksum failed: 22";
    let document = analyze_logs(&[("db2", log(&[REQUEST, JOINER, checksum]))]);
    assert_eq!(rules(&document), ["ist-writeset-corrupt"]);
    assert_eq!(document["diagnoses"][0]["node"], "db1");

    let open = "rsync: [receiver] open \"/shop/orders.frm\" (in rsync_sst) failed: No such file or directory (2)";
    let document = analyze_logs(&[("db1", log(&[REQUEST, open]))]);
    assert_eq!(rules(&document), ["sst-joiner-cannot-create-files"]);
    assert_eq!(document["diagnoses"][0]["node"], "db2");
}

#[test]
fn signal_is_blamed_only_if_the_sst_script_continues() {
    let preparing = "WSREP_SST: [INFO] Preparing the backup at /db/.sst (20261124 08:00:10.000)";
    let removing = "WSREP_SST: [ERROR] Removing /db/.sst/galera_info file due to signal (20261124 08:00:20.000)";
    let moving = "WSREP_SST: [INFO] Moving the backup to /db/ (20261124 08:00:20.100)";
    let is_blamed =
        |messages: &[&str]| rules(&analyze_logs(&[("db2", log(messages))])).contains(&"sst-signal-while-preparing");
    assert!(is_blamed(&[REQUEST, JOINER, preparing, removing, moving]));
    assert!(!is_blamed(&[REQUEST, JOINER, preparing, removing]));
}

#[test]
fn loopback_address_is_blamed_only_if_peers_are_on_other_hosts() {
    let warning = "0 [Warning] WSREP: wsrep_sst_receive_address is set to '127.0.0.1:4444' which makes it impossible \
                   for another host to reach this one.";
    let failed = "0 [Warning] WSREP: 0.0 (db1): State transfer to 1.0 (db2) failed: -32 (Broken pipe)";
    let is_blamed = |peer: &str| {
        let connected = format!(
            "0 [Note] WSREP: (4f7cebd3-8930, 'tcp://0.0.0.0:5567') connection established to 4f369f6a-8f1c \
             tcp://{peer}:4567"
        );
        let document = analyze_logs(&[("db2", log(&[warning, START, &connected, REQUEST, JOINER, failed]))]);
        rules(&document).contains(&"sst-sent-to-loopback")
    };
    assert!(is_blamed("10.0.0.1"));
    assert!(!is_blamed("127.0.0.1"));
}

#[test]
fn duplicate_name_is_one_diagnosis_even_if_its_owner_reports_it() {
    let view = |own_index: usize| {
        log(&[
            "2 [Note] WSREP: ================================================",
            "View:",
            "  id: ce7b9535-e7da-11f1-a359-aace47ddf325:17",
            "  status: primary",
            "  protocol_version: 4",
            "  capabilities: MULTI-MASTER, CERTIFICATION",
            "  final: no",
            &format!("  own_index: {own_index}"),
            "  members(3):",
            "\t0: 7054b62b-e7db-11f1-a13e-66e953010978, db1",
            "\t1: 733465e8-e7db-11f1-9740-66e953010978, db2",
            "\t2: 753465e8-e7db-11f1-9741-66e953010978, db2",
            "=================================================",
        ])
    };
    let document = analyze_logs(&[("db1", view(0)), ("db2", view(1))]);
    assert_eq!(rules(&document), ["duplicate-node-name"]);
}
