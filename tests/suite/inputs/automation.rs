//! Tests the inputs that automation and applications print: the output of `ansible -o`, client errors and tracebacks.

use std::fs;

use serde_json::Value;

use crate::support::incidents::incident;
use crate::support::{Sandbox, assert_phrases, read_sample, repo_root};

const PYTHON: &str = r#"Traceback (most recent call last):
  File "/home/admin/app/apps.py", line 4, in x
    cur = con.cursor(); cur.execute(q); return cur.fetchall()
                        ^^^^^^^^^^^^^^
  File "/usr/lib/python3/dist-packages/MySQLdb/connections.py", line 239, in query
    _mysql.connection.query(self, query)
MySQLdb._exceptions.OperationalError: (1213, 'Deadlock found when trying to get lock; try restarting transaction')
"#;

const JAVA: &str = "java.sql.SQLNonTransientConnectionException: (conn=7) WSREP has not yet prepared node for \
    application use\n\tat org.mariadb.jdbc.Statement.execute(Statement.java:41)\n\tat shop.Orders.save(Orders.java:12)\n";

const NOT_READY: &str = "ERROR 1047 (08S01) at line 1: WSREP has not yet prepared node for application use\n";

/// Returns the first diagnosis with its node, and the state of each node.
fn outcome(document: &Value) -> Vec<String> {
    let states = document["now"].as_array().expect("a list").iter();
    let mut outcome = Vec::from_iter(states.map(|node| format!("{} {}", node["node"], node["state"])));
    outcome.push(format!("{} {}", document["diagnoses"][0]["rule"], document["diagnoses"][0]["node"]));
    outcome
}

#[test]
fn each_line_of_ansible_is_the_log_of_its_host() {
    let (sandbox, mut output) =
        (Sandbox::new(), "[WARNING]: Platform linux on host node1 is using Python\n".to_owned());
    for node in ["node2", "node3", "node1"] {
        let log = String::from_utf8(read_sample(&format!("tls-untrusted-ca/{node}.log"))).expect("text");
        output += &format!("{node} | CHANGED | rc=0 | (stdout) {}\n", log.trim_end().replace('\n', r"\n"));
        sandbox.write(&format!("logs/{node}.log"), log);
    }

    let piped = sandbox.run_with_input(&["--json"], output.as_bytes()).json();
    assert_eq!(outcome(&piped), outcome(&sandbox.analyze(&["logs"])));
}

#[test]
fn journals_from_ansible_have_the_same_answer_in_a_pipe_and_after_redaction() {
    let (sandbox, path) = (Sandbox::new(), incident("one-line-output-blames-another-node"));
    let output = fs::read(repo_root().join(path).join("ansible.log")).expect("a file");
    sandbox.write("ansible.log", &output);

    let expected = outcome(&sandbox.analyze(&["ansible.log"]));
    assert_eq!(outcome(&sandbox.run_with_input(&["--json"], &output).json()), expected);

    let redacted = sandbox.run_with_input(&["redact", "-"], &output);
    assert_phrases(&redacted.text(), &["Permission denied"], &["10.77.0.11", " db1", " db2"]);
    let again = sandbox.run_with_input(&["--json"], &redacted.stdout).json();
    assert_eq!(
        (&again["diagnoses"][0]["rule"], outcome(&again).len()),
        (&"tls-file-unreadable".into(), expected.len())
    );
}

#[test]
fn client_error_alone_gets_its_explanation_and_exit_status_2() {
    let cases = [
        (PYTHON, "1213", "another node"),
        (JAVA, "1047", "lost quorum"),
        (NOT_READY, "1047", "lost quorum"),
        ("WSREP has not yet prepared node for application use", "1047", "lost quorum"),
        ("django.db.utils.OperationalError: (1305, 'SAVEPOINT s1_x1 does not exist')", "1305", "outermost"),
        ("django.db.utils.OperationalError: (1050, \"Table 'jobs' already exists\")", "1050", "migration"),
        ("ERROR 1054 (42S22): Unknown column 'note' in 'jobs'", "1054", "migration"),
        ("ERROR 1007 (HY000): Can't create database 'shop'; database exists", "1007", "run_once"),
        (
            r#"fatal: [db2]: FAILED! => {"msg": "(1396, \"Operation CREATE USER failed for 'a'@'%'\")"}"#,
            "1396",
            "run_once",
        ),
        ("ERROR 1399 (XAE07): XAER_RMFAIL: The command cannot be executed", "1399", "committed one by one"),
        ("ERROR 1397 (XAE04): XAER_NOTA: Unknown XID", "1397", "committed one by one"),
    ];
    for (text, number, phrase) in cases {
        let ran = Sandbox::new().run_with_input(&[], text.as_bytes());
        assert_phrases(&ran.text(), &[&format!("CLIENT ERROR {number}"), phrase], &["state unknown"]);
        assert!(ran.code == 2 && ran.text().lines().count() <= 25, "{text}: {}", ran.text());
    }
}

#[test]
fn client_error_beside_logs_is_no_node() {
    let sandbox = Sandbox::new();
    let logs = repo_root().join("samples/tls-untrusted-ca").display().to_string();
    for text in [NOT_READY, JAVA] {
        sandbox.write("application.log", text);
        assert_eq!(outcome(&sandbox.analyze(&[&logs, "application.log"])), outcome(&sandbox.analyze(&[&logs])));

        let ran = sandbox.run(&["--brief", &logs, "application.log"]);
        assert_phrases(&ran.text(), &["node3 cannot join", "CLIENT ERROR 1047"], &[]);
        assert_eq!(ran.code, 1);
    }
}

#[test]
fn explain_answers_only_the_error_of_a_traceback() {
    let sandbox = Sandbox::new();
    let ran = sandbox.run_with_input(&["explain"], PYTHON.as_bytes());
    assert_eq!((ran.code, ran.text()), (0, sandbox.run(&["explain", "1213"]).text()));

    for lock in ["GET_LOCK", "SKIP LOCKED"] {
        assert_phrases(&sandbox.run(&["explain", lock]).text(), &["only on the node that grants them"], &[]);
    }
}
