//! Pipes the journal of one host into the program on that host, while its server is in the state that the journal shows.

use super::lab::{Lab, Site};
use crate::support::assert_phrases;
use crate::support::prerequisites::require_root;

const PIPE: &str = "sudo journalctl --sync; sudo journalctl -u mariadb | galera-rca --brief --width 200";

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn one_journal_gets_the_answer_or_the_way_to_one() {
    require_root();
    let lab = Lab::create(Site::Hosts("bookworm"));

    collect_uses_the_password_of_root(&lab);
    a_former_member_without_galera_is_a_failure(&lab);
    a_missing_bootstrap_leads_to_collect(&lab);
}

fn collect_uses_the_password_of_root(lab: &Lab) {
    const HAS_STATUS: &str = "galera-rca collect --force -o root.tar.gz db1 db2 db3 >/dev/null 2>&1; \
                              tar xOf root.tar.gz db1.node/status-1.txt | grep -P '^wsrep_node_name\\t'";
    // The host in this file must not be queried in place of the local one.
    let set_password = r#"
        for host in $nodes; do on $host "umask 077; printf '[client]\npassword=secret\nhost=db2\n' >.my.cnf"; done
        on db1 "mariadb --no-defaults -e \"ALTER USER root@localhost IDENTIFIED BY 'secret'\"""#;
    lab.run(set_password, &[]).expect("the password is set");

    assert_eq!(lab.run_as_admin("desk", HAS_STATUS).as_deref(), Ok("wsrep_node_name\tdb1"));
    let journal = lab.run("server_log db1", &[]).expect("the journal");
    assert!(!journal.contains("Access denied for user 'root'"), "collect has tried a login without the password");

    lab.run("on db1 'chmod 620 .my.cnf'", &[]).expect("the mode is changed");
    assert!(lab.run_as_admin("desk", HAS_STATUS).is_err(), "a file that others can change was used");

    let restore = r#"
        on db1 "mariadb --no-defaults -psecret -e 'ALTER USER root@localhost IDENTIFIED VIA unix_socket'"
        for host in $nodes; do on $host 'rm .my.cnf'; done"#;
    lab.run(restore, &[]).expect("the password is removed");
}

fn a_former_member_without_galera_is_a_failure(lab: &Lab) {
    lab.run("configure db2 'wsrep_on = OFF'; try_restart db2", &[]).expect("db2 runs without Galera");

    let screen = lab.run_as_admin("db2", PIPE).expect_err("the exit status of a failure");
    assert_phrases(&screen, &["FAILURE", "without Galera", "1. Is it intended", "galera-rca collect"], &["HEALTHY"]);

    lab.run("configure db2; stop db2; rejoin db2", &[]).expect("db2 is a member again");
}

fn a_missing_bootstrap_leads_to_collect(lab: &Lab) {
    let restart_all = r#"
        for host in db1 db2 db3; do stop $host; done
        for host in db2 db3; do on $host 'systemctl --no-block start mariadb'; done
        try_start db1"#;
    lab.run(restart_all, &[]).expect("no node is bootstrapped");

    let screen = lab.run_as_admin("db1", PIPE).expect_err("the exit status of a failure");
    assert_phrases(&screen, &["not bootstrapped", "FIX Collect all nodes"], &["Do not bootstrap", "Start db1"]);

    let command = screen.lines().map(str::trim).find(|line| line.starts_with("galera-rca collect"));
    let next = lab.run_as_admin("desk", command.expect("the command")).expect_err("the exit status of a failure");
    assert_phrases(&next, &["Bootstrap db3"], &[]);
}
