//! Tests `collect` with stub scripts for `ssh`, `journalctl` and the container engines. The live tests use the real
//! `ssh` and `kubectl`. The simulated nodes share this machine's `/proc`, so the tests need Linux.
#![cfg(target_os = "linux")]

mod credentials;
mod host_facts;
mod passwords;
mod waits;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, SystemTime};

use serde_json::json;

use crate::support::collected::CollectedArchive;
use crate::support::wait::TimedCommand as _;
use crate::support::{RunOutput, Sandbox, assert_terminal_safe, read_sample, run_command};

const GRASTATE: &str = "# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: -1\n";

fn write_stub(sandbox: &Sandbox, name: &str, script: &str) {
    let path = sandbox.write(&format!("bin/{name}"), format!("#!/bin/sh\n{script}\n"));
    fs::set_permissions(path, PermissionsExt::from_mode(0o755)).expect("the test owns the file");
}

/// Creates a directory for each of three nodes with its option file and sample log, and a stub `ssh` that starts a
/// shell in that directory.
fn fake_hosts(incident: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    write_stub(
        &sandbox,
        "ssh",
        r#"echo "$*" >>calls; while [ "$1" != -- ]; do shift; done; echo Welcome; cd "$2" && exec sh"#,
    );
    write_stub(&sandbox, "journalctl", r#"case "$*" in *maria*) cat journal;; esac"#);
    ["mariadb", "mariadbd", "mariadb-backup", "timedatectl"].iter().for_each(|name| write_stub(&sandbox, name, ""));
    write_stub(&sandbox, "pgrep", "echo 812 /usr/sbin/mariadbd");
    write_stub(&sandbox, "systemctl", "");
    // The facts of this machine are not those of the simulated nodes.
    ["getent", "ip", "ss", "sudo"]
        .iter()
        .for_each(|name| write_stub(&sandbox, name, "echo $0: not found >&2; exit 127"));
    for node in 1..=3 {
        let data = sandbox.path(&format!("db{node}/it's $(touch pwned)"));
        let members = "gcomm://db1,db2,db3";
        let options = format!("datadir=\"{}\"\nlog_error=error.log\nwsrep_cluster_address={members}", data.display());
        sandbox.write(&format!("db{node}/my.cnf"), format!("[mysqld]\n{options}\n[client]\npassword=hunter22:x\n"));
        sandbox.write(&data.join("error.log").to_string_lossy(), read_sample(&format!("{incident}/node{node}.log")));
    }
    sandbox
}

fn run_collect(sandbox: &Sandbox, line: &str) -> RunOutput {
    let _ = fs::remove_file(sandbox.path("all.tar.gz"));
    run_collect_again(sandbox, line)
}

/// Runs `collect` without removing the archive of the previous run.
fn run_collect_again(sandbox: &Sandbox, line: &str) -> RunOutput {
    let line = format!("collect --config /proc/self/cwd/my.cnf --output all.tar.gz --format json {line}");
    run_command(
        sandbox.command().env("PATH", format!("{}:/usr/bin:/bin", sandbox.path("bin").display())).args(line.split(' ')),
    )
}

fn open_archive(sandbox: &Sandbox) -> CollectedArchive {
    CollectedArchive::open(&sandbox.path("all.tar.gz"))
}

#[test]
fn discovered_hosts_are_validated_and_need_confirmation() {
    let sandbox = fake_hosts("tls-untrusted-ca");
    let calls = || fs::read_to_string(sandbox.path("calls")).unwrap_or_default();
    assert_eq!((run_collect(&sandbox, "-- -oProxyCommand=x").code, calls()), (2, String::new()));
    write_stub(&sandbox, "mariadb", r"printf 'wsrep_incoming_addresses\tdb1:0,db2:0,db3:0,-oProxyCommand=x,$(id)\n'");
    let unconfirmed = run_collect(&sandbox, "dba@db1");
    assert!(
        unconfirmed.stderr.contains("db1 reports these other cluster members: db2 db3\n")
            && calls().lines().count() == 1,
        "{}",
        unconfirmed.stderr
    );
    assert_eq!(unconfirmed.stderr.matches("not a valid host name").count(), 2, "{}", unconfirmed.stderr);

    let confirmed = run_collect(&sandbox, "dba@db1 --yes --ssh-config own --fail-on critical");
    assert_eq!(
        (confirmed.code, confirmed.first_rule().as_deref()),
        (0, Some("tls-peer-certificate-untrusted")),
        "{}",
        confirmed.stderr
    );
    assert!(calls().contains("-F own -l dba -- db3 sh") && calls().lines().count() == 4, "{}", calls());
    assert!(calls().lines().all(|call| call.contains("BatchMode=yes")) && !sandbox.path("db1/pwned").exists());
    assert_eq!(open_archive(&sandbox).file("db1", "not-collected.txt"), "");
    assert_eq!(fs::metadata(sandbox.path("all.tar.gz")).expect("written").permissions().mode() & 0o777, 0o600);
    assert_eq!(confirmed.stdout, sandbox.run(&["--format", "json", "all.tar.gz"]).stdout);
}

#[test]
fn large_log_is_cut_on_the_node_and_keeps_its_line_numbers() {
    let sandbox = fake_hosts("kill9-one-restart");
    let log = crate::suite::diagnoses::time_window::long_log(
        "kill9-one-restart",
        3,
        "2026-11-24T08:03:43".parse().expect("a time"),
    );
    sandbox.write("db3/it's $(touch pwned)/error.log", &log);
    let ran = run_collect(&sandbox, "db1 db2 db3 --since 2026-11-24");
    let archive = open_archive(&sandbox);
    let copy = archive.file("db3", "error.log");
    assert!(archive.file("db3", "not-collected.txt").contains("replaced with empty lines"), "{}", ran.stderr);
    assert!(copy.len() < log.len() && copy.contains("Starting MariaDB") && copy.ends_with(&log[log.len() - 9000..]));
    assert_eq!(copy.lines().count(), log.lines().count());
    assert!(copy.lines().zip(log.lines()).all(|(copied, original)| copied.is_empty() || copied == original));
}

#[test]
fn only_recent_logs_are_collected_from_files_and_journal() {
    let sandbox = fake_hosts("tls-untrusted-ca");
    let data = |node: u8, name: &str| format!("db{node}/it's $(touch pwned)/{name}");
    let old = sandbox.write(&data(1, "error.log.2"), "2026-11-01  7:00:00 0 [Note] InnoDB: older\n");
    fs::File::open(old)
        .and_then(|file| file.set_modified(SystemTime::now() - Duration::from_secs(9000)))
        .expect("the test owns the file");
    sandbox.write(&data(1, "error.log.1"), "2026-11-02  7:00:00 0 [Note] InnoDB: newer\n");
    sandbox.write(&data(1, "mariabackup.backup.log"), "[00] 2026-11-24 07:48:33 completed OK!\n");
    ["error.log.3", "grastate.dat"].iter().for_each(|name| drop(sandbox.write(&data(2, name), "root:hunter22:1\n")));
    let node3_log = fs::read_to_string(sandbox.path(&data(3, "error.log"))).expect("a log");
    let journal = node3_log.lines().map(|line| format!("2026-11-24T07:48:40+0100 db3 mariadbd[9]: {line}\n"));
    sandbox.write("db3/journal", journal.collect::<String>());
    sandbox.write(&data(3, "error.log"), "");

    let ran = run_collect(&sandbox, "db1 db2 db3 gone --since -1h");
    assert_terminal_safe(ran.stderr.as_bytes(), "commands");
    let (diagnoses, files) = (&ran.json()["diagnoses"], open_archive(&sandbox));
    assert_eq!(json!([ran.code, diagnoses[0]["node"], diagnoses[1]["rule"]]), json!([1, "node3", "node-not-reached"]));
    assert!(files.file("db1", "error.log.1").contains("newer") && files.file("db1", "backup.log").contains("OK"));
    files.assert_no_secrets(&["InnoDB: older", "hunter22", "Welcome"]);

    let redacted = run_collect(&sandbox, "db1 db2 db3 --redact --redact-uuids --redact-map key");
    assert_eq!(redacted.first_rule(), ran.first_rule());
    open_archive(&sandbox).assert_no_secrets(&["node3", "db2", "-11f1-"]);
    assert!(fs::read_to_string(sandbox.path("key")).expect("a key").contains("node3"));
    assert_eq!(run_collect(&sandbox, "gone").code, 2);
}

#[test]
fn the_last_run_in_a_journal_is_collected_however_old_it_is() {
    let sandbox = fake_hosts("tls-untrusted-ca");
    let script = r#"case "$*" in *--since*) echo '-- No entries --';; *--lines*maria*) cat journal;; esac"#;
    write_stub(&sandbox, "journalctl", script);
    let path = sandbox.path("db3/it's $(touch pwned)/error.log");
    let log = fs::read_to_string(&path).expect("a log");
    let journal = log.lines().map(|line| format!("2026-11-24T07:48:40+0100 db3 mariadbd[9]: {line}\n"));
    sandbox.write("db3/journal", journal.collect::<String>());
    fs::remove_file(path).expect("the test owns the file");

    run_collect(&sandbox, "db3 --since 30s");
    assert!(open_archive(&sandbox).file("db3", "journal.log").contains("Starting MariaDB"));
}

#[test]
fn running_and_stopped_compose_containers_are_collected() {
    let sandbox = fake_hosts("kill9-one-restart");
    let killed = json!({"Running": false, "OOMKilled": true, "ExitCode": 137, "FinishedAt": "2026-11-24T08:03:45.5Z"});
    let running = json!({"Running": true, "Health": {"Log": [{"Output": "+ mariadb-admin -phunter22 ping"}]}});
    let container = |(name, image): (&str, &str)| {
        let config =
            json!({"Image": image, "Env": ["PASSWORD=hunter22"], "Labels": {"com.docker.compose.service": name}});
        json!({"Name": format!("/{name}"), "Config": config, "State": if name == "db3" { killed.clone() } else { running.clone() }})
    };
    let containers =
        [("db1", "mariadb:11"), ("db2", "mariadb:11"), ("db3", "mariadb:11"), ("front", "mariadb/maxscale")];
    sandbox.write("inspected", json!(containers.map(container)).to_string());
    sandbox.write("grastate.dat", GRASTATE);
    // In the sample, node3 starts again at 08:03:56, but its container is to remain stopped.
    let log = String::from_utf8(read_sample("kill9-one-restart/node3.log")).expect("text");
    let restart = log.find("2026-11-24  8:03:56").expect("a line of the restart");
    sandbox.write("db3/it's $(touch pwned)/error.log", &log[..restart]);
    let script = "case $1 in compose) echo 0a1b;; inspect) cat inspected;; logs) cat $3/*/error.log >&2;;
        exec) cd $3 && exec sh;; cp) tar -cf - grastate.dat;; esac";
    for (engine, line) in [("podman", "--compose=podman db1 db2 db3"), ("docker", "--compose")] {
        write_stub(&sandbox, engine, script);
        let ran = run_collect(&sandbox, line);
        assert_eq!(ran.first_rule().as_deref(), Some("oom-killed"), "{}", ran.stderr);
        assert_eq!(ran.json()["cluster"]["nodes"].as_array().map(Vec::len), Some(3));
        assert_eq!(open_archive(&sandbox).file("db3", "grastate.dat"), GRASTATE);
        open_archive(&sandbox).assert_no_secrets(&["hunter22", "front.node"]);
    }
}

#[test]
fn a_local_temporary_file_error_is_not_blamed_on_the_node() {
    let sandbox = fake_hosts("tls-untrusted-ca");
    // A limit on the file size makes writes fail as a full disk does, and needs no privileges.
    let script = "trap '' XFSZ; ulimit -f 8; exec \"$0\" collect db1 --config /proc/self/cwd/my.cnf -o all.tar.gz";
    let output = std::process::Command::new("sh")
        .args(["-c", script, env!("CARGO_BIN_EXE_galera-rca")])
        .env("PATH", format!("{}:/usr/bin:/bin", sandbox.path("bin").display()))
        .env("GALERA_RCA_CONFIG", "")
        .current_dir(sandbox.path(""))
        .timed_output()
        .expect("the shell starts");
    let messages = String::from_utf8_lossy(&output.stderr);
    let failure = messages.lines().find(|line| line.contains("File too large")).expect("a failed write");
    assert!(failure.contains("the local temporary directory") && failure.contains("TMPDIR"), "{failure}");
}

#[test]
fn a_stopped_server_is_never_contacted() {
    let waiting_unit = r"printf 'Listen=/run/mysqld/mysqld.sock (Stream)\nId=mariadb.socket\nSubState=listening\n'";
    for (name, script, reason) in [
        ("pgrep", "exit 1", "no server process is running"),
        ("pgrep", "echo 812 /usr/sbin/mariadbd --wsrep_recover", "no server process is running"),
        ("pgrep", "exit 127", "install procps"),
        ("systemctl", waiting_unit, "would start it through mariadb.socket"),
    ] {
        let sandbox = fake_hosts("tls-untrusted-ca");
        write_stub(&sandbox, "mariadb", "touch connected");
        write_stub(&sandbox, name, script);
        run_collect(&sandbox, "db1");
        assert!(!sandbox.path("db1/connected").exists(), "{script}");
        let collected = open_archive(&sandbox);
        let gaps = collected.file("db1", "not-collected.txt");
        assert!(gaps.contains(reason), "{gaps}");
    }
}

#[test]
fn a_start_that_failed_only_in_the_journal_is_the_headline() {
    const START: &str = "[Note] Starting MariaDB 10.11.19-MariaDB source revision 5843d847 as process 1";
    let file = [
        ("08:00:00", START),
        ("08:00:01", "[ERROR] /usr/sbin/mariadbd: unknown variable 'max_conections=500'"),
        ("08:00:01", "[ERROR] Aborting"),
        ("08:01:00", START),
        ("08:01:02", "[Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)"),
        ("08:02:00", "[Note] mariadbd (initiated by: unknown): Normal shutdown"),
        ("08:02:00", "[Note] mariadbd: Shutdown complete"),
    ];
    let recovery_start = format!("mariadbd[3]: 2026-11-24 08:02:01 0 {START}");
    let journal = [
        // The server also prints some lines to the journal.
        (
            "08:00:01",
            "mariadbd[1]: 2026-11-24 08:00:01 0 [ERROR] /usr/sbin/mariadbd: unknown variable 'max_conections=500'",
        ),
        ("08:01:00", "systemd[1]: Starting mariadb.service - MariaDB 10.11.19 database server..."),
        ("08:01:00", "mariadbd[2]: WSREP: Recovered position af0e37c1-00d2-11f2-84f5-c6ff012db863:5"),
        ("08:02:01", &recovery_start),
        ("08:02:01", "mariadbd[3]: 2026-11-24 08:02:01 0 [ERROR] InnoDB: The data file './ibdata1' must be writable"),
        ("08:02:01", "mariadbd[3]: 2026-11-24 08:02:01 0 [ERROR] Aborting'"),
    ];
    let sandbox = fake_hosts("tls-untrusted-ca");
    let file = file.map(|(time, line)| format!("2026-11-24 {time} 0 {line}\n"));
    sandbox.write("db1/it's $(touch pwned)/error.log", file.concat());
    sandbox.write("db1/journal", journal.map(|(time, line)| format!("2026-11-24T{time}+0000 db1 {line}\n")).concat());
    let document = run_collect(&sandbox, "db1").json();
    let diagnoses = document["diagnoses"].as_array().expect("a list");
    let is_earlier = |title: &str| title.contains("Unknown variable");
    let earlier = diagnoses.iter().find(|found| found["title"].as_str().is_some_and(is_earlier)).expect("a diagnosis");
    assert_eq!(diagnoses[0]["title"], "db1 does not have permission to access ./ibdata1", "{document:#}");
    assert!(earlier["count"] == 1 && earlier["in_service_since"].is_string(), "{earlier:#}");
    assert_eq!(document["now"][0]["state"], "aborted");
}

#[test]
fn an_archive_is_replaced_only_with_force_and_only_if_a_node_is_reached() {
    let sandbox = fake_hosts("tls-untrusted-ca");
    sandbox.write("all.tar.gz", "earlier evidence");
    let is_kept = || fs::read(sandbox.path("all.tar.gz")).expect("an archive") == b"earlier evidence";

    let refused = run_collect_again(&sandbox, "db1 db2");
    assert!(refused.code == 2 && refused.stderr.contains("--force") && is_kept(), "{}", refused.stderr);
    assert!(!sandbox.path("calls").exists(), "ssh was started");

    let unreached = run_collect_again(&sandbox, "--force db8 db9");
    assert!(
        unreached.code == 2 && unreached.stderr.contains("no node was reached") && is_kept(),
        "{}",
        unreached.stderr
    );

    run_collect_again(&sandbox, "--force db1 db9");
    assert!(!open_archive(&sandbox).file("db1", "error.log").is_empty());
}
