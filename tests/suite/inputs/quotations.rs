//! Text that merely quotes a server message is not a server message.

use crate::support::Sandbox;

const MESSAGES: [&str; 5] = [
    "WSREP: It may not be safe to bootstrap the cluster from this node.",
    "Parallel applying requires innodb_autoinc_lock_mode= 2.",
    "Could not write file ./ibdata1 (Errcode: 28 No space left on device)",
    "Failed to establish connection: certificate verify failed: certificate has expired",
    "Vote 0 (success) on ab4561a0-e7d9-11f1-b1f2-4f1a549f113b:21 is inconsistent with group. Leaving cluster.",
];

/// Returns the rules that report a problem when a program logs this line next to a healthy server.
fn rules(program: &str, line: &str) -> Vec<String> {
    let server = "2026-12-26T10:00:00+00:00 db1 mariadbd[7]: 2026-12-26 10:00:00 0 [Note] WSREP: Shifting JOINED -> SYNCED (TO: 5)\n";
    let sandbox = Sandbox::new();
    sandbox.write("syslog.log", format!("{server}2026-12-26T10:00:05+00:00 db1 {program}: {line}\n"));
    let document = sandbox.run(&["analyze", "--format=json", "syslog.log"]).json();
    let diagnoses = document["diagnoses"].as_array().expect("a list of diagnoses");
    diagnoses.iter().map(|diagnosis| diagnosis["rule"].to_string()).collect()
}

#[test]
fn the_messages_are_diagnosed_when_the_server_logs_them() {
    for message in MESSAGES {
        assert!(!rules("mariadbd[7]", &format!("2026-12-26 10:00:05 0 [ERROR] {message}")).is_empty(), "{message}");
    }
}

#[test]
fn other_programs_only_quote_the_server() {
    for (program, template) in [
        ("sh[3148]", r#"{"type":"resolved","schema":"galera-rca/follow/1","evidence":[{"text":"QUOTE"}]}"#),
        ("galera-rca[3148]", "2026-12-26 10:00:05 0 [ERROR] QUOTE"),
        ("sudo", "alice : TTY=pts/0 ; USER=root ; COMMAND=/usr/bin/grep 'QUOTE' /var/log/syslog"),
        ("CRON[91]", "(root) CMD (grep -c 'QUOTE' /var/log/syslog)"),
        ("ansible-ansible.legacy.command[91]", "Invoked with _raw_params=grep 'QUOTE' /var/log/syslog"),
    ] {
        for message in MESSAGES {
            let line = template.replace("QUOTE", message);
            assert_eq!(rules(program, &line), [""; 0], "{program}: {line}");
        }
    }
}

#[test]
fn statements_values_and_arguments_do_not_change_the_diagnosis() {
    for template in [
        "[Note] WSREP: Running: 'wsrep_sst_rsync --role 'joiner' --address '10.0.0.2' --mysqld-args --init-connect=QUOTE'",
        "[Warning] WSREP: Ignoring error 'Unknown table 'shop.t'' on query. Default database: 'shop'. Query: 'DROP TABLE t /* QUOTE */', Error_code: 1051",
        "[Note] InnoDB: WSREP: BF lock wait long for trx:0x53e3e query: UPDATE notes SET text = 'QUOTE'",
        "[Warning] Unsafe statement written to the binary log using statement format. Statement: INSERT INTO notes VALUES ('QUOTE')",
        "[Warning] Access denied for user 'QUOTE'@'10.0.0.9' (using password: YES)",
        "[Warning] Aborted connection 9 to db: 'unconnected' user: 'QUOTE' host: '10.0.0.9' (Got timeout reading communication packets)",
    ] {
        let rules_with =
            |text| rules("mariadbd[7]", &format!("2026-12-26 10:00:05 0 {}", template.replace("QUOTE", text)));
        let expected = rules_with("hello");
        for message in MESSAGES {
            assert_eq!(rules_with(message), expected, "{template}: {message}");
        }
    }
}

#[test]
fn a_correct_setting_in_a_command_line_is_not_a_complaint() {
    for (program, line) in [
        (
            "mariadbd[7]",
            "2026-12-26 10:00:05 0 [Note] WSREP: Running: 'wsrep_sst_rsync --role 'joiner' --address '10.0.0.2' --mysqld-args --innodb_autoinc_lock_mode=2'",
        ),
        ("systemd[1]", "Started /usr/sbin/mariadbd --innodb_autoinc_lock_mode=2."),
    ] {
        assert_eq!(rules(program, line), [""; 0], "{line}");
    }
}
