//! Runs a workload with marked rows and passwords on real hosts, and searches the ticket and the archive for the markers.

use super::lab::{Lab, Site};
use crate::support::prerequisites::require_root;

/// Each row value begins with `zqrow` or 90817, and each password with `zqpw`.
const WORKLOAD: &str = r#"
    for host in $nodes; do sql $host 'SET GLOBAL wsrep_log_conflicts = ON'; done
    sql db1 "CREATE TABLE shop.cards (id VARCHAR(40) PRIMARY KEY, holder TEXT); INSERT INTO shop.cards VALUES ('zqrowa', 'x')"

    # A conflict
    sql db2 "BEGIN; UPDATE shop.cards SET holder = 'zqrowb'; UPDATE shop.cards SET holder = CONCAT('zqrowc
        9081712345678901', SLEEP(5)); COMMIT" &
    sleep 2
    sql db1 "UPDATE shop.cards SET holder = 'zqrowd'"
    wait $! || true

    # Failed DDL
    for attempt in 1 2; do
        sql db1 "CREATE USER app IDENTIFIED BY
            'zqpwa'" || true
    done
    sql db1 "CREATE TABLE shop.cards (a INT COMMENT 'zqrowe')" || true

    # A failing event
    sql db1 "SET GLOBAL event_scheduler = ON; CREATE EVENT shop.audit ON SCHEDULE AT NOW() + INTERVAL 1 SECOND
        DO SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'Card 9081712345678902 of zqrowf has expired'"
    sleep 3

    # A duplicate key, which evicts db3, and then a failed SST
    sql db3 "SET wsrep_on = OFF; INSERT INTO shop.cards VALUES ('zqrowg', 'zqrowh')"
    sql db1 "INSERT INTO shop.cards VALUES ('zqrowg', 'zqrowi')"
    sleep 3
    for host in db1 db2; do
        configure $host 'wsrep_sst_auth = sst:zqpwb'
        sql $host "SET GLOBAL wsrep_sst_auth = 'sst:zqpwb'"
    done
    need_sst db3; try_start db3"#;

const MESSAGES: [&str; 5] = [
    "Victim thread",
    "Operation CREATE USER failed",
    "Event Scheduler: [",
    "Duplicate entry",
    "Process completed with error",
];

#[track_caller]
fn assert_contents(text: &str, expected: &[&str], forbidden: &[&str]) {
    let missing = Vec::from_iter(expected.iter().filter(|part| !text.contains(**part)));
    let leaks = Vec::from_iter(text.lines().filter(|line| forbidden.iter().any(|part| line.contains(part))));
    assert!(missing.is_empty() && leaks.is_empty(), "missing: {missing:?}\n{}", leaks.join("\n"));
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn ticket_of_a_marked_workload_has_no_marker() {
    require_root();
    let lab = Lab::create(Site::Hosts("bookworm"));
    lab.run(WORKLOAD, &[]).expect("the workload runs");

    let journals = lab.run("for host in $nodes; do server_log $host; done", &[]).expect("the journals");
    assert_contents(&journals, &["zqrowc", "zqrowe", "zqrowf", "zqrowg", "zqpwa", "9081712345678902"], &[]);

    let collect = "galera-rca collect -o all.tar.gz db1 db2 db3 >/dev/null 2>&1; tar xOf all.tar.gz";
    let archive = lab.run_as_admin("desk", collect).expect("the archive");
    assert_contents(&archive, &MESSAGES, &["zqpw", "7a717077"]);

    let report = "galera-rca report --bundle ticket.tar all.tar.gz >/dev/null && tar xOf ticket.tar";
    let ticket = lab.run_as_admin("desk", report).expect("the ticket");
    assert_contents(&ticket, &MESSAGES, &["zqrow", "zqpw", "90817123", "7a71726f77", "7a717077", "393038313731"]);
}
