//! Tests `check FILE --as PATH`, and that a check which lacks the CA or a privilege reports no fault.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use crate::support::incidents::{incident, unpack};
use crate::support::pki::valid_tls_files;
use crate::support::prerequisites::require_root;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, assert_phrases, assert_terminal_safe, repo_root};

const FRAGMENT: &str = "/etc/mysql/mariadb.conf.d/70-tls.cnf";
const NEW_FRAGMENT: &str = "/etc/mysql/mariadb.conf.d/80-new.cnf";
const CERTIFICATE: &str = "/etc/mysql/ssl/node-cert.pem";
const KEY: &str = "/etc/mysql/ssl/node-key.pem";
const CA_FILE: &str = "/etc/mysql/ssl/galera-ca.pem";

/// Unpacks a healthy cluster into `case`, and gives it certificates that are valid today. The files of that CA are in
/// `own`, and those of another one with the same name are in `other`.
fn cluster() -> Sandbox {
    let sandbox = unpack(&repo_root().join(incident("expiry-after-a-resolved-fault")));
    for directory in ["own", "other"] {
        for (name, text) in valid_tls_files() {
            sandbox.write(&format!("{directory}/{name}"), text);
        }
    }
    for node in ["db1", "db2", "db3"] {
        for (source, path) in [("own/db1.pem", CERTIFICATE), ("own/ca.pem", CA_FILE)] {
            sandbox.write(&format!("case/{node}.node{path}"), read(&sandbox, source));
        }
    }
    sandbox
}

fn read(sandbox: &Sandbox, name: &str) -> String {
    fs::read_to_string(sandbox.path(name)).expect("a file")
}

#[test]
fn file_is_rejected_only_for_the_faults_that_it_adds() {
    let sandbox = cluster();
    let fragment = read(&sandbox, &format!("case/db2.node{FRAGMENT}"));
    let [certificate, ca, foreign, foreign_ca, foreign_key] =
        ["own/db1.pem", "own/ca.pem", "other/db1.pem", "other/ca.pem", "other/db1.key"]
            .map(|name| read(&sandbox, name));
    sandbox.write("case/db2.node/etc/mysql/conf.d/old.cnf", "[mysqld]\ntable_opne_cache = 400\n");

    let cases: [(&str, &str, &[&str], i32, &str); 19] = [
        (&fragment, FRAGMENT, &[], 0, "EXISTING"),
        ("[mysqld]\nmax_connections = 500\n", NEW_FRAGMENT, &[], 0, "OK"),
        ("[mysqld]\nmax_conections = 500\n", NEW_FRAGMENT, &[], 1, "server-variable-unknown"),
        ("[mysqld]\nmax_conections = 500\n", NEW_FRAGMENT, &["--fail-on", "never"], 0, "server-variable-unknown"),
        ("[mysqld]\nmax_\x1b[31m = 500\n", NEW_FRAGMENT, &[], 1, "REJECTED"),
        ("max_connections = 500\n", NEW_FRAGMENT, &[], 1, "option-file-ignored"),
        ("[galra]\nwsrep_slave_threads = 4\n", NEW_FRAGMENT, &[], 1, "[galra]"),
        ("[mysqld]\nmax_connections = 500\n", "/etc/mysql/mariadb.conf.d/80-new.conf", &[], 2, "not checked"),
        ("[mysqld]\n", "/etc/mysql/mariadb.conf.d/60-galera.cnf", &[], 1, "without Galera"),
        (&fragment.replace("ssl_key", "ssl_kye"), FRAGMENT, &[], 1, "provider-option-unknown"),
        ("[galera]\n", FRAGMENT, &[], 1, "plaintext on db2"),
        (&certificate, CERTIFICATE, &[], 0, "OK"),
        (&certificate, CERTIFICATE, &["--key", "own/db1.key"], 0, "OK"),
        (&certificate, CERTIFICATE, &["--key", "other/db1.key"], 1, "certificate-key-mismatch"),
        (&foreign, CERTIFICATE, &[], 1, "certificate-signature-wrong"),
        (&foreign, "/etc/mysql/ssl/later.pem", &[], 0, "the chain was not checked"),
        (&foreign_key, KEY, &[], 0, "OK"),
        (&foreign_ca, CA_FILE, &[], 1, "ca-file-has-same-name"),
        (&ca[..200], CA_FILE, &[], 1, "certificate-file-damaged"),
    ];
    for (content, path, options, status, phrase) in cases {
        sandbox.write("source", content);
        let ran = sandbox.run(&[&["check", "source", "case", "--as", &format!("db2:{path}")], options].concat());
        let text = ran.text() + &ran.stderr;
        assert!(ran.code == status && text.contains(phrase), "{path} {options:?} with\n{content}\n{text}");
        assert_terminal_safe(&ran.stdout, path);
    }
}

#[test]
fn faulty_certificate_does_not_excuse_its_successor() {
    let sandbox = cluster();
    sandbox.write(&format!("case/db2.node{CERTIFICATE}"), &valid_tls_files()["db1.pem"]);

    let check = |file| sandbox.run(&["check", file, "case", "--as", &format!("db2:{CERTIFICATE}")]).code;
    assert_eq!(["other/db1.pem", "own/db1.pem"].map(check), [1, 0]);
}

#[test]
fn other_ways_to_check_a_new_file_refer_to_the_destination() {
    let sandbox = cluster();
    sandbox.write("new.cnf", "[mysqld]\nmax_conections = 500\n");

    let cases: [(&[&str], i32, &str); 5] = [
        (&["new.cnf"], 1, "add --as PATH"),
        (&["case", "--node", "db1=new.cnf"], 2, "--as db1:PATH"),
        (&["new.cnf", "case", "--as", NEW_FRAGMENT], 2, "--as NODE:PATH"),
        (&["new.cnf", "case", "--as", "db9:/etc/my.cnf"], 2, "it has those of db1, db2, db3"),
        (&["new.cnf", "--as", "my.cnf"], 2, "absolute path"),
    ];
    for (arguments, status, phrase) in cases {
        let ran = sandbox.run(&[&["check"], arguments].concat());
        assert!(ran.code == status && ran.stderr.contains(phrase), "{arguments:?}: {}", ran.stderr);
    }
}

#[test]
fn certificate_without_a_ca_file_is_checked_except_for_its_chain() {
    let sandbox = cluster();
    let check = |options: &[&str]| sandbox.run(&[&["check", "--cert", "own/db1.pem"], options].concat());

    let good = check(&["--key", "own/db1.key"]);
    assert_phrases(&good.text(), &["the chain was not checked"], &["not trusted"]);
    assert_eq!(good.code, 0);
    assert_phrases(&check(&["--key", "other/db1.key"]).text(), &["certificate-key-mismatch"], &[]);
    assert_phrases(&check(&["--expiry", "400d"]).text(), &["certificate-ends-soon"], &[]);
}

#[test]
fn coming_expiry_is_a_warning_although_all_nodes_would_join() {
    let archive = incident("expiry-after-a-resolved-fault");
    let ran = Sandbox::new().run_at_root(&["check", "--format", "nagios", "--expiry", "14d", &archive]);
    assert_eq!((ran.code, ran.text().trim()), (1, "GALERA WARNING - A certificate on db1 expires in 23 hours"));
}

#[test]
#[ignore = "needs root and mariadb-server"]
fn file_is_checked_with_the_files_of_this_host() {
    require_root();
    let sandbox = cluster();
    sandbox.write(&format!("case/db2.node{KEY}"), read(&sandbox, "own/db1.key"));
    fs::copy(env!("CARGO_BIN_EXE_galera-rca"), sandbox.path("galera-rca")).expect("copied");
    fs::set_permissions(sandbox.path(""), Permissions::from_mode(0o755)).expect("changed");

    // The files replace those of this machine only in the mount namespace of the script.
    let run = |script: &str| {
        let script = format!(
            "mount --bind case/db2.node/etc/mysql /etc/mysql && chmod -R a+rX /etc/mysql && chown mysql {KEY} && \
             chmod 600 {KEY} && {script}; echo \"status $?\""
        );
        let mut command = Command::new("unshare");
        command.args(["-m", "sh", "-c", &script]).env("GALERA_RCA_CONFIG", "").current_dir(sandbox.path(""));
        String::from_utf8_lossy(&command.timed_output().expect("unshare").stdout).into_owned()
    };
    let check_as =
        |source: &str, path: &str| run(&format!("{source} > source && ./galera-rca check source --as {path}"));

    assert_phrases(&check_as(&format!("cat {FRAGMENT}"), FRAGMENT), &["status 0"], &[]);
    assert_phrases(&check_as("printf '[mysqld]\\nmax_conections=5'", NEW_FRAGMENT), &["conections", "status 1"], &[]);
    assert_phrases(&check_as(&format!("sed s/node-key/no-key/ {FRAGMENT}"), FRAGMENT), &["no-key", "status 1"], &[]);
    assert_phrases(&check_as("cat other/db1.key", KEY), &["status 0"], &[]);
    assert_phrases(&check_as("cat other/db1.pem", CERTIFICATE), &["status 1"], &["key-mismatch"]);
    assert_phrases(&check_as("cat other/ca.pem", CA_FILE), &["status 1"], &[]);

    let as_nobody = "HOME=/ setpriv --reuid 65534 --regid 65534 --clear-groups ./galera-rca check";
    let not_checked = |path: &str| format!("{path}: you may not read it, so it was not checked");
    assert_phrases(&run(as_nobody), &[&not_checked(KEY)], &["may not start", "certificate-file"]);
    let hidden = run(&format!("chown mysql {FRAGMENT} && chmod 600 {FRAGMENT} && {as_nobody}"));
    assert_phrases(&hidden, &[&not_checked(FRAGMENT)], &["option-file-ignored"]);
}
