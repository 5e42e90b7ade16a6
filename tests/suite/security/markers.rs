//! Plants markers wherever a user, an application or a site can put text, and searches the redacted outputs for them.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use galera_rca_bundle::redact::Redactor;
use galera_rca_model::log::Log;
use galera_rca_session::Session;
use serde_json::json;

use super::redact::wrap_log;
use super::ticket::unpack;
use crate::support::analysis::scanner;
use crate::support::incidents::sampled_count;
use crate::support::markers::MarkerForm::{self, Hexadecimal, Lines, Number, ServerWords, Word};
use crate::support::markers::{find_markers, plant};
use crate::support::mcp::call_tool;
use crate::support::seeded::SeededChoices;
use crate::support::{Sandbox, assert_phrases, read_sample};

const PREFIX: &str = "2026-11-24 19:32:00 9 ";

/// The messages with a statement or the text of an error, which is replaced whatever it consists of.
const QUOTING_MESSAGES: [&str; 12] = [
    "[ERROR] Slave SQL: Error '§ §' on query. Default database: 'app'. Query: 'CALL p('§')', Internal MariaDB error code: 1644",
    "[Warning] WSREP: Ignoring error 'Table 't' already exists' on query. Default database: ''. Query: 'CREATE TABLE t (a \
     INT COMMENT '§') /* § */', Error_code: 1050",
    "[ERROR] Slave SQL: Could not execute Write_rows_v1 event on table app.t; Duplicate entry '§' for key 'PRIMARY', \
     Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY; the event's master log FIRST, end_log_pos 306, Internal \
     MariaDB error code: 1062",
    "[ERROR] Slave SQL: Could not execute Update_rows_v1 event on table app.t; § §, Error_code: 1644; the event's master \
     log FIRST, end_log_pos 306, Internal MariaDB error code: 1644",
    "[Note] WSREP: Member 1(node2) initiates vote on 6015bf38-0952-11f2-99f5-e3bad00abf78:7,d4c1a1b2c3d4e5f6:  § §, \
     Error_code: 1644;",
    "[ERROR] Event Scheduler: [root@localhost][app.audit] § of § has expired",
    "[ERROR] Event Scheduler: [root@localhost][app.audit] Incorrect integer value: '§' for column `app`.`t`.`a` at row 1",
    "[ERROR] Event Scheduler: [root@localhost][app.audit] BIGINT value is out of range in '§'",
    "[Note] WSREP: Victim thread: \n   THD: 12, mode: local, state: exec, conflict: certifying, seqno: -1\n   SQL: INSERT \
     INTO t VALUES ('§', §)",
    "[Warning] Unsafe statement written to the binary log using statement format since BINLOG_FORMAT = STATEMENT. \
     Statement: UPDATE t SET a = '§' LIMIT 1",
    "[Warning] WSREP: BF applier failed, thd: 3, query: DO '§'",
    "[ERROR] mariadbd got signal 11 ;\nQuery (0x7f2a3c010c38): SELECT '§'\n\nConnection ID (thread ID): 77",
];

/// The messages with text that has no line break.
const ONE_LINE_MESSAGES: [&str; 5] = [
    "[ERROR] WSREP: Process completed with error: /usr/local/bin/notify.sh --route § § --status synced --primary yes: 1 \
     (Operation not permitted)",
    "[ERROR] mariadbd: unknown variable 'frobnicate_level=§'",
    "[ERROR] InnoDB: Record was not found on update: TUPLE (info_bits=0, 2 fields): {[5]§(0x00)}",
    "[Note] InnoDB: Record lock, heap no 2 PHYSICAL RECORD: n_fields 3; compact format; info bits 0\n 0: len 4; hex \
     7a716767676767; asc §;;",
    "[Note] InnoDB: Page dump (16384 bytes):\n2026-11-24 19:32:00 9 [Note] InnoDB: \
     00000000000000007a716768696a6b0000000000000000000000000000000000",
];

/// Messages that no rule and no detector knows, and known ones with the words of a site.
const UNKNOWN_MESSAGES: [&str; 7] = [
    "[ERROR] Frobnicator: cannot settle § for § (§)",
    "[ERROR] §",
    "[Warning] WSREP: § was refused by the ledger, reference=§",
    "[ERROR] Plugin 'ledger' reported: '§'",
    "[Note] WSREP: Running: 'wsrep_sst_custom --role 'donor' --ticket '§' --mysqld-args --site=§'",
    "[ERROR] Can't open file '/srv/§/§.key' (errno: 13)",
    "[Note] WSREP: ready\nWSREP_SST: [ERROR] upload to § failed (20261124 19:32:00.123)",
];

const OPTION_FILE: &str = "[mysqld]\nwsrep_on = ON\nwsrep_provider = /usr/lib/galera/libgalera_smm.so\n# §\n\
    frobnicate_level = §\nloose-ledger-realm=\"§\"\nwsrep_notify_cmd = /usr/local/bin/notify.sh § --route §\n\
    init_connect = SET @a = '§'\n[sst]\nupload-target = §\n[backup-job]\nlicense = §\nport = §\n";

const STATUS: &str = "Variable_name\tValue\nwsrep_node_name\tnode1\nwsrep_on\tON\nwsrep_local_state_comment\tSynced\n\
    wsrep_notify_cmd\t/usr/local/bin/notify.sh § §\nledger_realm\t§\n";

const PROCESS_LIST: &str = "Id\tUser\tHost\tdb\tCommand\tTime\tState\tInfo\tProgress\n\
    7\troot\tlocalhost\tNULL\tQuery\t90\tWaiting for table metadata lock\tUPDATE t SET a = '§' WHERE b = §\t0.000\n";

const SYSLOG: &str = "Nov 24 19:32:00 node1 systemd[1]: Started mariadb.service - MariaDB database server.\n\
    Nov 24 19:32:00 node1 billing[7]: § §\nNov 24 19:32:00 node1 CRON[8]: (root) CMD (mariadb -e §)\n";

/// A line whose neighbors a report quotes.
const EVIDENCE: &str = "2026-11-24 19:32:00 0 [ERROR] WSREP: Will never receive state. Need to abort.\n";

const ONE_LINE_FORMS: [MarkerForm; 4] = [Word, Number, Hexadecimal, ServerWords];

/// Writes the directory `in` with a node whose files have markers, and whose log has these messages.
fn write_node(messages: &[(&[&str], &[MarkerForm])], choices: &mut SeededChoices) -> Sandbox {
    let mut records = Vec::new();
    for (templates, forms) in messages {
        records
            .extend(templates.iter().map(|template| plant(&format!("{PREFIX}{template}\n{EVIDENCE}"), forms, choices)));
    }
    let log = String::from_utf8_lossy(&read_sample("tls-untrusted-ca/node1.log")).into_owned();
    let format = choices.pick(&["plain", "plain", "journal iso", "journal json", "docker", "cri"]);

    let sandbox = Sandbox::new();
    sandbox.write("in/node1.node/error.log", wrap_log(&(log + &choices.shuffled(records).concat()), format));
    sandbox.write("in/node1.node/etc/mysql/my.cnf", plant(OPTION_FILE, &ONE_LINE_FORMS, choices));
    sandbox.write("in/node1.node/status-1.txt", plant(STATUS, &[Word, Number, Hexadecimal], choices));
    sandbox.write("in/node1.node/processlist.txt", plant(PROCESS_LIST, &[Word, Number], choices));
    sandbox.write("in/node1.node/syslog", plant(SYSLOG, &ONE_LINE_FORMS, choices));
    sandbox
}

/// Returns the redacted outputs for the directory `in`, each with its name.
fn redacted_outputs(sandbox: &Sandbox) -> Vec<(String, String)> {
    let ran = sandbox.run(&["report", "--bundle", "t.tar", "in"]);
    assert_eq!(ran.code, 0, "{}", ran.stderr);
    let mut outputs = Vec::from_iter(unpack(&sandbox.path("t.tar")));

    for command in [
        "report --format text in",
        "analyze --redact --format assistant in",
        "timeline --redact in",
        "redact in",
        "redact in/node1.node/etc/mysql/my.cnf in/node1.node/syslog",
    ] {
        let ran = sandbox.run(&Vec::from_iter(command.split(' ')));
        assert!(ran.code < 2 && !ran.stdout.is_empty(), "{command}: {}", ran.stderr);
        outputs.push((command.to_owned(), ran.text()));
    }

    let search = json!({ "paths": ["in"], "pattern": "zq|90817|7a71|joiner donor|SQL|Frob", "context": 1 });
    for (tool, arguments) in [("analyze", json!({ "paths": ["in"] })), ("search", search)] {
        let response = call_tool(sandbox, tool, &arguments);
        assert!(response.contains("node-1"), "{response}");
        outputs.push((format!("mcp {tool}"), response));
    }
    outputs
}

fn assert_no_marker(messages: &[(&[&str], &[MarkerForm])]) {
    for seed in 0..u64::from(sampled_count(40)) {
        let sandbox = write_node(messages, &mut SeededChoices::new(seed));
        let mut leaks = Vec::new();
        for (name, text) in redacted_outputs(&sandbox) {
            leaks.extend(find_markers(&text).into_iter().take(5).map(|leak| format!("{name}: {leak}")));
        }
        assert!(leaks.is_empty(), "seed {seed}:\n{}", leaks.join("\n"));
    }
}

#[test]
fn no_marker_in_a_known_message_reaches_a_redacted_output() {
    let all_forms = [Word, Number, Hexadecimal, Lines, ServerWords];
    assert_no_marker(&[(&QUOTING_MESSAGES, &all_forms), (&ONE_LINE_MESSAGES, &ONE_LINE_FORMS)]);
}

#[test]
fn no_marker_in_an_unknown_message_reaches_a_redacted_output() {
    assert_no_marker(&[(&UNKNOWN_MESSAGES, &[Word, Number, Hexadecimal, Lines])]);
}

#[test]
fn what_support_needs_is_kept() {
    let page =
        "2026-11-24 19:32:00 9 [Note] InnoDB: 00000000000000007a716768696a6b0000000000000000000000000000000000\n";
    let log = format!(
        "{PREFIX}[ERROR] Frobnicator: cannot open the ledgerfile 9081712345678901, errno 13\n\
         {PREFIX}[ERROR] mariadbd: unknown variable 'frobnicate_level=high'\n\
         {PREFIX}[ERROR] Slave SQL: Error 'Card 12 has expired' on query. Default database: ''. Query: 'DROP TABLE t', Internal MariaDB error code: 1644\n\
         {PREFIX}[Note] WSREP: Recovered position: 6015bf38-0952-11f2-99f5-e3bad00abf78:12345678901\n\
         {PREFIX}[Note] WSREP: Shifting JOINER -> JOINED (TO: 12345678901)\n\
         {page}{page}{page}\
         mariadbd: ./sql/sql_frob.cc:81: void frobnicate(THD*): Assertion `frobbed->is_zonked()' failed.\n\
         /usr/sbin/mariadbd(_Z10frobnicateP3THD+0x2e)[0x5626aaaab87e]\n"
    );
    insta::assert_snapshot!(Sandbox::new().run_with_input(&["redact"], log.as_bytes()).text(), @r"
    2026-11-24 19:32:00 9 [ERROR] xxx: cannot open the xxx xxx, errno 13
    2026-11-24 19:32:00 9 [ERROR] mariadbd: unknown variable 'frobnicate_level=<value, 4 characters>'
    2026-11-24 19:32:00 9 [ERROR] Slave SQL: Error '<value, 19 characters>' on query. Default database: ''. Query: 'drop table <SQL, 12 characters>', Internal MariaDB error code: 1644
    2026-11-24 19:32:00 9 [Note] WSREP: Recovered position: 6015bf38-0952-11f2-99f5-e3bad00abf78:12345678901
    2026-11-24 19:32:00 9 [Note] WSREP: Shifting JOINER -> JOINED (TO: 12345678901)
    2026-11-24 19:32:00 9 [Note] InnoDB: <dump of a page, a record or memory left out>


    mariadbd: ./sql/sql_frob.cc:81: void frobnicate(THD*): Assertion `frobbed->is_zonked()' failed.
    /usr/sbin/mariadbd(_Z10frobnicateP3THD+0x2e)[0x5626aaaab87e]
    ");
}

#[test]
fn no_rule_needs_text_that_is_not_known_wording() {
    const UNKNOWN_TEXT: [&str; 6] = ["xxx", "<dump", "rror '<value", "; <value", "] <value", "=<value"];
    let matches = |log: &str| {
        let mut session = Session::new(scanner());
        session.feed("db1.log", log.as_bytes());
        Vec::from_iter(session.finish().logs.iter().flat_map(Log::match_ids))
    };
    let mut damaged = Vec::new();
    for compiled in scanner().table.rules.iter() {
        for example in &compiled.rule.examples {
            let mut redactor = Redactor::new(false);
            redactor.learn_from_text(&example.log);
            let redacted = redactor.redact(&example.log);
            // Other examples differ because a rule reads a name or a statement.
            if UNKNOWN_TEXT.iter().any(|text| redacted.contains(text)) && matches(&redacted) != matches(&example.log) {
                damaged.push(format!("{}: {redacted}", compiled.rule.id));
            }
        }
    }
    assert!(damaged.is_empty(), "if words are missing, run scripts/tables/wording.py:\n{}", damaged.join("\n"));
}

#[test]
fn words_of_a_custom_rule_are_kept() {
    let sandbox = Sandbox::new();
    let rule = "title = \"The frobnicator is zonked on {node}\"\nseverity = \"error\"\nrole = \"cause\"\n[[match]]\n\
                text = \"frobnicator zonked\"\n[diagnosis]\ncause = \"It is zonked.\"\nwhy = \"It was.\"\nimpact = \"None.\"\n";
    sandbox.write("rules/zonked-frobnicator.toml", rule);
    sandbox.write("db1.log", format!("{PREFIX}[ERROR] frobnicator zonked by zqghijk\n"));
    let report = sandbox.run(&["report", "--rules", "rules", "-o", "-", "db1.log"]).text();
    assert_phrases(&report, &["The frobnicator is zonked on node-1", "frobnicator zonked by xxx"], &["zqghijk"]);
}

#[test]
fn only_the_owner_can_read_a_ticket_without_redaction() {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", read_sample("tls-untrusted-ca/node1.log"));
    let mode_of = |name: &str| fs::metadata(sandbox.path(name)).expect("a file").permissions().mode() & 0o777;
    sandbox.run(&["report", "--redact=off", "-o", "plain.md", "--bundle", "plain.tar", "db1.log"]);
    sandbox.run(&["report", "-o", "redacted.md", "--bundle", "redacted.tar", "db1.log"]);

    assert_eq!(["plain.md", "plain.tar"].map(mode_of), [0o600; 2]);
    assert_eq!(["redacted.md", "redacted.tar"].map(mode_of), [mode_of("db1.log"); 2]);
}
