//! Tests that a check which knows only MariaDB does not judge the option file of another product.

use crate::support::{Sandbox, assert_phrases};

const PERCONA: &str = "[mysqld]
wsrep_provider = /usr/lib64/galera4/libgalera_smm.so
wsrep_cluster_address = gcomm://10.0.0.1,10.0.0.2,10.0.0.3
wsrep_node_address = 10.0.0.3
wsrep_sst_method = xtrabackup-v2
pxc_strict_mode = ENFORCING
";

/// Checks an option file, and returns the report and the rules of its warnings and errors.
fn check(file: &str, options: &[&str]) -> (String, Vec<String>) {
    let sandbox = Sandbox::new();
    sandbox.write("my.cnf", file);
    let run = |format| sandbox.run(&[&["check", format, "my.cnf"], options].concat());

    let document = run("--json").json();
    let diagnoses = document["diagnoses"].as_array().expect("a list").iter();
    let serious = diagnoses.filter(|diagnosis| diagnosis["severity"] != "info");
    (run("--full").text(), serious.map(|diagnosis| diagnosis["rule"].as_str().expect("an id").to_owned()).collect())
}

#[test]
fn correct_file_of_percona_has_no_fault_and_the_answer_names_its_scope() {
    for options in [&[][..], &["--server-version", "8.0"]] {
        let (report, rules) = check(PERCONA, options);
        assert_eq!(rules, [""; 0], "{report}");
        assert_phrases(&report, &["This is PXC", "were not checked"], &["mariabackup", "wsrep_on"]);
    }
}

#[test]
fn cluster_settings_of_percona_are_checked_without_wsrep_on() {
    let (report, rules) = check(&PERCONA.replace("gcomm://", ""), &[]);
    assert_eq!(rules, ["cluster-address-without-scheme"], "{report}");
}

#[test]
fn options_of_percona_are_faults_on_mariadb() {
    let migrated = PERCONA.replace("[mysqld]", "[mariadb]\nwsrep_on = ON");
    let versioned = format!("{PERCONA}wsrep_on = ON\n");
    for (file, options) in [(migrated, &[][..]), (versioned, &["--server-version", "10.11"])] {
        let (report, rules) = check(&file, options);
        for rule in ["server-variable-foreign", "sst-method-unknown"] {
            assert!(rules.iter().any(|found| found == rule), "{report}");
        }
    }
}
