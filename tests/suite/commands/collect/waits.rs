//! Tests what `collect` does when a host, a server or a command does not respond, and counts its round trips.

use std::fs;

use super::{fake_hosts, open_archive, run_collect, write_stub};
use crate::support::Sandbox;
use crate::support::tmux::Tmux;

/// Blocks until the test has ended and its directory is gone.
const BLOCK: &str = r#"while [ -d "$PWD" ]; do sleep 0.2; done"#;

const NEW_LINE: &str = "2026-11-24  9:00:00 0 [Note] InnoDB: a line from during the wait";

/// Returns hosts whose logs end while all nodes are Synced.
fn running_hosts() -> Sandbox {
    let sandbox = fake_hosts("kill9-one-restart");
    for node in 1..=3 {
        let path = sandbox.path(&format!("db{node}/it's $(touch pwned)/error.log"));
        let log = fs::read_to_string(&path).expect("a log");
        let is_early = |line: &&str| !line.starts_with("2026-11-24  8:") || *line < "2026-11-24  8:03:45";
        fs::write(path, String::from_iter(log.split_inclusive('\n').take_while(is_early)))
            .expect("the test owns the file");
    }
    sandbox
}

/// Returns hosts whose client runs `script` and then answers like a server with 3,000 tables.
fn hosts_with_servers(script: &str) -> Sandbox {
    let sandbox = running_hosts();
    let answers = r#"case "$*" in
        *table_count*) printf 'fact\t\t\t\t\nvariable\t\ttable_count\t\t3000\n'; cat settings 2>/dev/null;;
        *information_schema.COLUMNS*) touch opened-tables;;
        *'GLOBAL STATUS'*) printf 'Variable_name\tValue\nUptime\t9\n';;
    esac; true"#;
    write_stub(&sandbox, "mariadb", &format!("echo >>logins\n{script}\n{answers}"));
    sandbox
}

/// Makes `ssh` run `script` before it starts the shell. The host is in `$2`.
fn write_ssh(sandbox: &Sandbox, script: &str) {
    write_stub(sandbox, "ssh", &format!("while [ \"$1\" != -- ]; do shift; done\n{script}\ncd \"$2\" && exec sh"));
}

#[test]
fn commands_are_sent_in_batches_and_printed_only_on_request() {
    let sandbox = hosts_with_servers("");
    let ran = run_collect(&sandbox, "db1 db2");
    let archive = open_archive(&sandbox);
    let commands = archive.file("db1", "commands.txt");
    assert!((5..=16).contains(&commands.matches("# round trip ").count()), "{commands}");
    assert!(ran.stderr.lines().count() < 10 && !ran.stderr.contains("db1$"), "{}", ran.stderr);
    let lines = Vec::from_iter(commands.lines());
    for logins in lines.windows(3).filter(|lines| lines[2].starts_with("db1$ mariadb ")) {
        assert!(logins[0].starts_with("db1$ pgrep ") && logins[1].starts_with("# round trip "), "{commands}");
    }
    assert!(run_collect(&sandbox, "db1 --verbose").stderr.contains("db1$ df -P -k"));
}

#[test]
fn a_command_that_blocks_costs_only_its_own_output() {
    let sandbox = hosts_with_servers("");
    write_stub(&sandbox, "df", &format!("echo >>blocked; {BLOCK}"));
    run_collect(&sandbox, "db1 --timeout 3s");
    let archive = open_archive(&sandbox);
    let gaps = archive.file("db1", "not-collected.txt");
    assert!(gaps.starts_with("df ") && gaps.ends_with("--timeout\n") && gaps.lines().count() == 1, "{gaps}");
    assert_eq!(fs::read_to_string(sandbox.path("db1/blocked")).unwrap(), "\n");
    for (file, text) in
        [("status-1.txt", "Uptime"), ("status-2.txt", "Uptime"), ("disk.txt", "$ du"), ("facts.tsv", "socat")]
    {
        assert!(archive.file("db1", file).contains(text), "{file}");
    }
}

#[test]
fn a_process_list_that_blocks_does_not_show_a_stopped_server() {
    let sandbox = hosts_with_servers("");
    write_stub(&sandbox, "pgrep", BLOCK);
    let document = run_collect(&sandbox, "db1 --timeout 3s").json();
    assert!(!sandbox.path("db1/logins").exists());
    assert_eq!(document["now"][0]["state"], "unknown");
}

#[test]
fn after_a_frozen_server_the_new_lines_of_the_others_are_fetched() {
    let sandbox = hosts_with_servers(&format!(
        r#"case $PWD in */db3)
            until [ -e ../db1/logins ] && [ -e ../db2/logins ]; do sleep 0.1; done
            echo '{NEW_LINE}' | tee -a ../db1/*/error.log >>../db2/journal
            echo "ERROR 2013 (HY000): Lost connection to server at 'handshake: reading initial communication packet', system error: 110" >&2
            exit 1
        esac"#
    ));
    let log = |node| sandbox.path(&format!("db{node}/it's $(touch pwned)/error.log"));
    fs::rename(log(2), sandbox.path("db2/journal")).unwrap();
    run_collect(&sandbox, "db1 db2 db3");
    let archive = open_archive(&sandbox);
    for (copy, original) in
        [(archive.file("db1", "error.log"), log(1)), (archive.file("db2", "journal.log"), sandbox.path("db2/journal"))]
    {
        assert!(copy.contains(NEW_LINE) && copy == fs::read_to_string(original).unwrap());
    }
    assert_eq!(fs::read_to_string(sandbox.path("db3/logins")).unwrap(), "\n");
    assert!(archive.file("db3", "not-collected.txt").contains("--timeout"));
}

#[test]
fn a_silent_host_is_given_up_but_a_slow_one_is_not() {
    let sandbox = running_hosts();
    let slow = "echo 'debug1: Connection established.' >&2; sleep 4";
    write_ssh(
        &sandbox,
        &format!("echo \"debug1: Connecting to $2\" >&2; case $2 in db2) {slow};; db3) {BLOCK};; esac"),
    );
    write_stub(&sandbox, "timedatectl", "case $PWD in */db2) sleep 4; echo NTP=yes; esac");
    let document = run_collect(&sandbox, "db1 db2 db3 --timeout 3s").json();
    let archive = open_archive(&sandbox);
    assert!(archive.file("db2", "clock.txt").contains("NTP=yes"));
    let gaps = archive.file("db3", "not-collected.txt");
    assert!(gaps.starts_with("not reached: ") && gaps.contains("--timeout"), "{gaps}");
    assert!(document["now"].as_array().unwrap().iter().all(|node| node["state"] != "down"), "{:#}", document["now"]);
}

#[test]
fn the_first_interrupt_keeps_what_has_arrived() {
    let sandbox = hosts_with_servers("");
    let interrupt = "until [ -e db1/logins ]; do sleep 0.1; done; kill -INT $PPID";
    write_ssh(&sandbox, &format!("case $2 in db2) {interrupt}; {BLOCK}; esac"));
    let ran = run_collect(&sandbox, "db1 db2");
    let archive = open_archive(&sandbox);
    assert!(archive.file("db1", "error.log").contains("WSREP"), "{}", ran.stderr);
    assert_eq!(archive.file("db2", "not-collected.txt"), "not reached: the collection was interrupted\n");
    assert!(ran.json()["diagnoses"].to_string().contains("node-not-reached"));
}

#[test]
fn many_tables_are_opened_only_if_something_calls_for_it() {
    let skipped = "2026-11-24  9:00:00 2 [Warning] WSREP: Ignoring error 'Unknown table 't'' on query.\n";
    for (option, rotated_log, other_engine, is_opened) in
        [("", "", "", false), (" --definitions", "", "", true), ("", skipped, "", true), ("", "", "Aria", true)]
    {
        let sandbox = hosts_with_servers("");
        sandbox.write("db2/it's $(touch pwned)/error.log.1", rotated_log);
        for (node, engine) in [("db1", ""), ("db2", other_engine)] {
            sandbox.write(&format!("{node}/settings"), format!("setting\t\tDEFAULT_STORAGE_ENGINE\tENUM\t{engine}\n"));
        }
        let ran = run_collect(&sandbox, &format!("db1 db2{option}"));
        assert_eq!(sandbox.path("db1/opened-tables").exists(), is_opened, "{option}{rotated_log}{other_engine}");
        assert_eq!(ran.stderr.contains("--definitions"), !is_opened);
        assert_eq!(open_archive(&sandbox).file("db1", "catalog.tsv").contains("--definitions"), !is_opened);
    }
}

#[test]
fn sudo_is_not_tried_again_after_a_refusal() {
    let sandbox = hosts_with_servers("");
    write_stub(&sandbox, "sudo", "echo >>attempts; echo 'sudo: a password is required' >&2; exit 1");
    for name in ["ls", "journalctl", "nft", "find"] {
        write_stub(&sandbox, name, "echo Permission denied >&2; exit 1");
    }
    let ran = run_collect(&sandbox, "db1");
    assert!(ran.stderr.contains("passwordless sudo"), "{}", ran.stderr);
    assert_eq!(fs::read_to_string(sandbox.path("db1/attempts")).unwrap(), "\n");
}

#[test]
#[ignore = "needs tmux"]
fn each_node_has_a_live_line_and_a_password_prompt_stops_the_clock() {
    let sandbox = hosts_with_servers("");
    let prompt = "stty -echo; sleep 0.5; printf '\\nPassword: '; read reply; stty echo";
    write_ssh(
        &sandbox,
        &format!("echo 'debug1: Executing proxy command' >&2; case $2 in db2) ({prompt}) </dev/tty >/dev/tty; esac"),
    );
    write_stub(&sandbox, "journalctl", &format!("case $PWD$* in */db2*--since*) {BLOCK}; esac"));
    let tmux = Tmux::new(80, 60);
    let directory = sandbox.path("").display().to_string();
    tmux.enter(&format!("cd {directory}; PATH=$PWD/bin:$PATH galera-rca collect db1 db2 --config /proc/self/cwd/my.cnf --timeout 3s -o all.tar.gz"));
    tmux.wait_for("Password:");
    std::thread::sleep(std::time::Duration::from_secs(4));
    tmux.press("Enter", "waiting for journalctl");
    tmux.wait_for("waiting for the other nodes");
    tmux.press("C-c", "wrote all.tar.gz");
    let archive = open_archive(&sandbox);
    assert!(
        archive.file("db1", "status-2.txt").contains("Uptime") && archive.file("db2", "error.log").contains("WSREP")
    );
}
