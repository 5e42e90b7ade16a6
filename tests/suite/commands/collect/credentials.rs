//! Plants credentials in statements, commands and options, and searches all outputs without redaction for them.

use std::{fs, thread};

use serde_json::json;

use super::{fake_hosts, open_archive, run_collect};
use crate::suite::security::redact::wrap_log;
use crate::suite::security::ticket::unpack;
use crate::support::incidents::sampled_count;
use crate::support::markers::MarkerForm::{Hexadecimal, Lines, Number, ServerWords, Word};
use crate::support::markers::{find_markers, plant};
use crate::support::mcp::call_tool_with;
use crate::support::seeded::SeededChoices;
use crate::support::{Sandbox, read_sample};

/// Each space outside the literals may become a line break.
const STATEMENTS: [&str; 15] = [
    "CREATE USER app IDENTIFIED BY '§'",
    "ALTER USER 'app'@'%' IDENTIFIED VIA ed25519 USING PASSWORD('§') OR pam USING '§'",
    "GRANT ALL ON *.* TO app IDENTIFIED BY \"§\"",
    "SET PASSWORD FOR app = '*§'",
    "CREATE SERVER s FOREIGN DATA WRAPPER mysql OPTIONS (USER 'u', PASSWORD '§')",
    "ALTER SERVER s OPTIONS (PASSWORD 'it''s§')",
    "CHANGE MASTER TO MASTER_HOST='h', MASTER_PASSWORD = '§'",
    "INSERT INTO t VALUES (1, AES_ENCRYPT(a, '§'))",
    "DO @k := '§', AES_ENCRYPT (a, @k)",
    "CREATE TABLE t (a INT) COMMENT '§' CONNECTION = 'remote'",
    "UPDATE t SET a = DECODE(b, '§')",
    "CREATE TABLE t (a INT) CONNECTION='mysql://u:§@remote.invalid/d/t'",
    "CREATE TABLE t (a INT) COMMENT='wrapper\t\"mysql\",password\t\"§\"'",
    "/* the app's user */ CREATE OR REPLACE USER app IDENTIFIED BY '§'",
    "SET GLOBAL wsrep_sst_auth = 'sst:§'",
];

/// The messages that quote a statement at `{}`.
const MESSAGES: [&str; 4] = [
    "[ERROR] Slave SQL: Error 'Operation CREATE USER failed for 'app'@'%'' on query. Default database: ''. Query: '{}', \
     Internal MariaDB error code: 1396",
    "[Warning] WSREP: Ignoring error 'Table 't' already exists' on query. Default database: ''. Query: '{}', Error_code: 1050",
    "[Note] WSREP: Victim thread: \n   THD: 12, mode: local, state: exec, conflict: certifying, seqno: -1\n   SQL: {}",
    "[ERROR] mariadbd got signal 11 ;\nQuery (0x7f2a3c010c38): {}\n\nConnection ID (thread ID): 77",
];

const COMMANDS: [&str; 4] = [
    "[ERROR] WSREP: Process completed with error: /usr/local/bin/notify.sh -p § § --status synced --primary yes: 1 \
     (Operation not permitted)",
    "[ERROR] WSREP: Failed to execute: mariadb-backup --password=§ --backup",
    "[ERROR] mariadbd: unknown variable 'wsrep_sst_atuh=sst:§'",
    "[ERROR] Cannot connect with mysql://app:§@remote.invalid/d",
];

const OPTIONS: &str = "[mysqld]\nwsrep_sst_auth = sst:§\nwsrep_notify_cmd = /usr/local/bin/notify.sh --route §\n\
    [sst]\ninno-backup-opts = --password=§\n";

const EVIDENCE: &str = "2026-11-24  7:48:50 0 [ERROR] WSREP: Will never receive state. Need to abort.\n";

fn log_with_credentials(choices: &mut SeededChoices) -> String {
    let mut messages = Vec::from_iter(COMMANDS.map(|command| plant(command, &[Word, Number, Hexadecimal], choices)));
    for statement in STATEMENTS {
        let words = statement.split(' ').map(|word| format!("{word}{}", choices.pick(&[" ", " ", " ", "\n  "])));
        let statement = String::from_iter(words);
        let statement = plant(statement.trim_end(), &[Word, Number, Hexadecimal, Lines, ServerWords], choices);
        messages.push(choices.pick(&MESSAGES).replace("{}", &statement));
    }
    let records =
        choices.shuffled(messages).into_iter().map(|message| format!("2026-11-24  7:48:50 2 {message}\n{EVIDENCE}"));
    String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")).into_owned() + &String::from_iter(records)
}

/// Returns the outputs for the directory `in`, each with its name.
fn plain_outputs(sandbox: &Sandbox) -> Vec<(String, String)> {
    sandbox.run(&["report", "--redact=off", "--bundle", "t.tar", "in"]);
    let mut outputs = Vec::from_iter(unpack(&sandbox.path("t.tar")));

    for command in [
        "analyze in",
        "analyze --full in",
        "analyze --json in",
        "analyze --format assistant in",
        "check --json in",
        "timeline in",
        "runbook in",
        "follow --json --from start --timeout 1s in/db1.node/error.log",
    ] {
        let ran = sandbox.run(&Vec::from_iter(command.split(' ')));
        assert!(!ran.stdout.is_empty(), "{command}: {}", ran.stderr);
        outputs.push((command.to_owned(), ran.text() + &ran.stderr));
    }

    let search = json!({ "paths": ["in"], "pattern": "zq|90817|7a71|joiner donor|IDENTIFIED" });
    for (tool, arguments) in [("analyze", json!({ "paths": ["in"] })), ("search", search)] {
        let response = call_tool_with(sandbox, &["--redact=off"], tool, &arguments);
        assert!(response.contains("error.log"), "{response}");
        outputs.push((format!("mcp {tool}"), response));
    }
    outputs
}

fn assert_no_credential(seed: u64) {
    let (sandbox, mut choices) = (fake_hosts("tls-untrusted-ca"), SeededChoices::new(seed));
    let (log, options) = (log_with_credentials(&mut choices), plant(OPTIONS, &[Word, Number], &mut choices));
    let own_options = fs::read_to_string(sandbox.path("db1/my.cnf")).expect("an option file");
    sandbox.write("db1/my.cnf", own_options + &options);
    sandbox.write("db1/it's $(touch pwned)/error.log", &log);
    sandbox.write("db1/journal", wrap_log(&log, "journal iso"));
    let given = wrap_log(&log, choices.pick(&["plain", "syslog", "journal json", "journal export", "docker"]));
    sandbox.write("in/db1.node/error.log", &given);
    sandbox.write("in/db1.node/etc/mysql/my.cnf", &options);

    run_collect(&sandbox, "db1 --since 2026-11-01");
    let archive = open_archive(&sandbox);
    assert!(archive.file("db1", "error.log").contains("IDENTIFIED"), "seed {seed}");
    let mut outputs = plain_outputs(&sandbox);
    outputs.extend(archive.files().map(|(name, text)| (format!("archive {name}"), text.to_owned())));

    let mut leaks = Vec::new();
    for (name, text) in outputs {
        leaks.extend(find_markers(&text).into_iter().take(5).map(|leak| format!("{name}: {leak}")));
    }
    assert!(leaks.is_empty(), "seed {seed}:\n{}", leaks.join("\n"));
    assert_eq!(fs::read_to_string(sandbox.path("in/db1.node/error.log")).expect("the log"), given);
}

#[test]
fn no_credential_reaches_an_output_or_the_archive() {
    // `collect` and `follow` mostly wait, so several seeds run at once.
    const THREADS: usize = 4;
    thread::scope(|scope| {
        for first in 0..THREADS as u64 {
            scope.spawn(move || (first..u64::from(sampled_count(40))).step_by(THREADS).for_each(assert_no_credential));
        }
    });
}
