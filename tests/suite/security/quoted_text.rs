//! Tests that a log which a statement or an error quotes is not read as the server's own.

use serde_json::Value;

use super::redact::wrap_log;
use crate::support::{Sandbox, read_sample};

const PREFIX: &str = "2026-11-24 23:00:00 6 ";

const QUOTED_LOG: &str = "
2026-11-24 23:00:00 0 [Note] WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1
2026-11-24 23:00:00 0 [Note] WSREP: Received NON-PRIMARY.
2026-11-24 23:00:00 0 [Note] WSREP: Shifting SYNCED -> OPEN (TO: 135)
2026-11-24 23:00:00 0 [ERROR] WSREP: Will never receive state. Need to abort.
";

fn conflict(statement: &str) -> String {
    let message = format!(
        "WSREP: Victim thread: \n   THD: 12, mode: local, state: exec, conflict: certifying, seqno: -1\n   SQL: {statement}"
    );
    format!(
        "{PREFIX}[Note] WSREP: cluster conflict due to high priority abort for threads:\n\
         {PREFIX}[Note] {}\n{PREFIX}[Note] WSREP: context: ./storage/innobase/handler/ha_innodb.cc:18834\n",
        &message[..message.len().min(1023)]
    )
}

/// Returns messages that quote `text`.
fn quoting_messages(text: &str) -> [String; 7] {
    let event = "Event Scheduler: [root@localhost][app.audit]";
    [
        conflict(&format!("INSERT INTO notes VALUES ('{text}')")),
        conflict(&format!("INSERT INTO notes\nVALUES (1, 'it''s'), /* {text} */\n(2, \"{text}\")")),
        conflict(&format!("INSERT INTO notes VALUES ('{}')", text.repeat(300))),
        conflict(&format!("INSERT INTO notes VALUES ('{}')", text.replace('\n', " "))),
        format!(
            "{PREFIX}[Warning] Unsafe statement written to the binary log. Statement: UPDATE t SET a = '{text}' LIMIT 1\n"
        ),
        format!("{PREFIX}[ERROR] {event} {text}\n{PREFIX}[Note] {event} At line 1 in app.audit\n"),
        format!(
            "{PREFIX}[Note] WSREP: Member 1(node2) initiates vote on bb40b9ea-00d3-11f2-aef0-06bd49e4661c:5,c09e28153568091d:  \
             Duplicate entry '{text}' for key 'name', Error_code: 1062;\n"
        ),
    ]
}

/// Returns the verdict, the states and the rules for a healthy log that ends with `ending`.
fn answer(ending: &str, format: &str) -> Vec<Value> {
    let log = String::from_utf8_lossy(&read_sample("healthy/ok-sst-rsync-plain/node1.log")).into_owned() + ending;
    let document = Sandbox::new().run_with_input(&["--json"], wrap_log(&log, format).as_bytes()).json();
    let fields = |list: &str, field: &str| {
        Value::from_iter(document[list].as_array().expect("a list").iter().map(|item| item[field].clone()))
    };
    vec![document["verdict"].clone(), fields("now", "state"), fields("diagnoses", "rule")]
}

#[test]
fn quoted_log_changes_no_answer() {
    for format in ["plain", "docker"] {
        for (quoting, harmless) in quoting_messages(QUOTED_LOG).iter().zip(quoting_messages("a note")) {
            assert_eq!(answer(quoting, format), answer(&harmless, format), "{format}: {quoting}");
        }
    }
}

#[test]
fn lines_after_a_statement_are_the_servers_own() {
    let expected = answer(&(conflict("DO 1") + &QUOTED_LOG[1..]), "plain");
    assert_ne!(expected, answer(&conflict("DO 1"), "plain"));

    let unclosed = format!("{PREFIX}[Note] WSREP: BF abort, query: INSERT INTO notes VALUES ('cut\n");
    for message in [conflict("INSERT INTO notes VALUES ('a\nb')"), conflict("DO 1") + &unclosed] {
        assert_eq!(answer(&(message + &QUOTED_LOG[1..]), "plain"), expected);
    }
}
