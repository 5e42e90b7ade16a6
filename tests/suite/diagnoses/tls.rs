//! Tests that TLS failures are diagnosed by their reason, regardless of which component prints it and how it is
//! spelled.

use std::fs;
use std::process::Command;

use serde_json::Value;

use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;
use crate::support::{Sandbox, repo_root};

/// Space-separated fixture paths, each with the only rule that must be diagnosed.
const CASES: &[(&str, &str)] = &[
    ("certificate-name-in-request", "sst-certificate-name-in-request"),
    ("certificate-refusal-in-new-words/new.log", "tls-peer-certificate-expired"),
    ("certificate-refusal-in-new-words/old.log", "tls-peer-certificate-expired"),
    ("client-refuses-the-certificate", "client-refuses-certificate"),
    ("key-file-mode-refused", "file-mode-refused"),
    ("node-in-plain-cluster-peers", "tls-caller-of-plaintext-cluster"),
    ("other-ca-and-file/node1.log other-ca-and-file/node2.log", "tls-peer-trusts-other-ca"),
    ("plain-node-in-tls-cluster-peers", "tls-plaintext-caller"),
    ("socat-cannot-start/ca-file-empty.log", "sst-tls-own-file-refused"),
    ("socat-cannot-start/ca-file-missing.log", "sst-tls-own-file-refused"),
    ("socat-cannot-start/key-of-another-certificate.log", "sst-tls-key-mismatch"),
    ("socat-cannot-start/key-too-small.log", "sst-tls-own-file-refused"),
    ("socat-cannot-start/option-unknown.log", "sst-socat-option-unknown"),
    ("socat-tls-reasons/donor-dh-key.log", "sst-tls-dh-too-small"),
    ("socat-tls-reasons/donor-tls-versions.log", "sst-tls-no-common-version"),
    ("socat-tls-reasons/joiner-no-certificate.log", "sst-tls-donor-without-certificate"),
    ("socat-tls-reasons/joiner-tls-versions.log", "sst-tls-no-common-version"),
    ("stunnel-missing", "sst-stunnel-missing"),
    ("stunnel-on-one-side/donor-only-donor.log", "sst-joiner-answers-without-tls"),
    ("stunnel-on-one-side/joiner-only-donor.log", "sst-rsync-reset-at-greeting"),
    (
        "stunnel-on-one-side/joiner-only-donor.log stunnel-on-one-side/joiner-only-joiner.log",
        "sst-encrypted-on-joiner-only",
    ),
];

/// Like [`CASES`], for fixtures in which node3 is at fault and rejects a certificate.
const NODE3_CASES: &[(&str, &str)] = &[
    ("missing-intermediate", "tls-peer-certificate-untrusted"),
    ("not-yet-valid", "tls-peer-certificate-not-yet-valid"),
    ("not-yet-valid/node3.log", "tls-refuses-itself"),
    ("other-ca-and-file", "tls-own-ca-file-wrong"),
    ("self-signed", "tls-peer-certificate-self-signed"),
    ("self-signed/node3.log", "tls-refuses-itself"),
];

/// Variants of generic TLS error messages, each with the rule that must diagnose it.
const SPELLINGS: &[(&str, &str)] = &[
    ("handshake failure", "tls-guide-alert-handshake-failure"),
    ("WSREP: SSL handshake failure", "tls-guide-alert-handshake-failure"),
    ("WSREP: TLS Handshake Failure with peer 10.0.0.2:4567", "tls-guide-alert-handshake-failure"),
    ("SSL routines:SSL3_READ_BYTES:sslv3 alert handshake failure", "tls-guide-alert-handshake-failure"),
    ("[SSL: SSLV3_ALERT_HANDSHAKE_FAILURE] from ssl://db2:4567", "tls-guide-alert-handshake-failure"),
    ("WSREP: GCS: SSL handshake failed", "tls-guide-gcs-ssl-handshake-failed"),
    ("WSREP: handshake failure: no shared cipher", "tls-no-shared-cipher"),
    ("WSREP: SSL handshake failure (10.0.0.2): unsupported protocol", "tls-protocol-version-mismatch"),
    ("WSREP: handshake failure: tlsv1 alert unknown ca", "tls-own-certificate-unknown-ca"),
    ("WSREP: handshake failure, SSL alert number 45", "tls-own-certificate-expired"),
    ("WSREP: TLS handshake failed: error:0A0000C1:lib(20)::reason(193)", "tls-no-shared-cipher"),
    ("WSREP: SSL handshake failure: certificate has expired", "tls-peer-certificate-expired"),
    ("WSREP: gcs connect failed: handshake failure", "tls-guide-alert-handshake-failure"),
    ("WSREP: Failed to load provider: failed to load certificate", "tls-guide-failed-to-load-certificate"),
    ("certificate verify failed", "tls-guide-verify-failed"),
    ("WSREP: Certificate verify failed for peer 10.0.0.2", "tls-guide-verify-failed"),
    ("WSREP: SSL error: certificate verify failed", "tls-guide-verify-failed"),
    ("[SSL: CERTIFICATE_VERIFY_FAILED]", "tls-guide-verify-failed"),
    ("WSREP: certificate verify failed: /ssl/expired-certificate.pem", "tls-guide-verify-failed"),
    ("WSREP: certificate verify failed (certificate has expired)", "tls-peer-certificate-expired"),
    ("WSREP: certificate verify failed: X509_V_ERR_CERT_NOT_YET_VALID", "tls-peer-certificate-not-yet-valid"),
    ("gcomm: 10.0.0.2:4567: certificate verify failed: self signed certificate", "tls-peer-certificate-self-signed"),
    ("WSREP: certificate verify failed, verify error:num=20", "tls-peer-certificate-untrusted"),
    ("WSREP: certificate verify failed: certificate revoked", "tls-peer-certificate-revoked"),
    ("WSREP: SST: certificate verify failed: certificate has expired", "sst-tls-peer-expired"),
    ("WSREP: Failed to load SSL certificate", "tls-guide-failed-to-load-certificate"),
    ("failed to load private key", "tls-guide-failed-to-load-certificate"),
    ("WSREP: Failed to load CA", "tls-guide-failed-to-load-certificate"),
    ("WSREP: failed to load key '/ssl/a.key': no start line", "tls-guide-failed-to-load-certificate"),
    ("WSREP: Failed to load CA file /ssl/ca.pem: No such file or directory", "tls-file-missing"),
    ("WSREP: Failed to load SSL certificate: Permission denied", "tls-file-unreadable"),
    ("WSREP: failed to load TLS key (/ssl/a.key): key values mismatch", "tls-key-certificate-mismatch"),
    ("Failed to load the private key: bad decrypt", "tls-key-wrong-password"),
    ("FAILED TO LOAD CERTIFICATE: SSL_R_EE_KEY_TOO_SMALL", "tls-own-key-too-small"),
];

/// Analyzes the space-separated `inputs` below `directory` and returns the diagnoses.
fn diagnoses(sandbox: &Sandbox, directory: &str, inputs: &str) -> Vec<Value> {
    let paths: Vec<String> = inputs.split(' ').map(|input| format!("{directory}/{input}")).collect();
    let mut arguments = vec!["analyze", "--format", "json"];
    arguments.extend(paths.iter().map(String::as_str));
    sandbox.run(&arguments).json()["diagnoses"].as_array().expect("a list").clone()
}

/// Returns the diagnoses for a log that consists of one message.
fn diagnose_message(level: &str, message: &str) -> Vec<Value> {
    let sandbox = Sandbox::new();
    sandbox.write("db1.log", format!("2026-11-24  7:48:40 0 [{level}] {message}\n"));
    diagnoses(&sandbox, ".", "db1.log")
}

fn rule_ids(diagnoses: &[Value]) -> Vec<&str> {
    diagnoses.iter().filter_map(|diagnosis| diagnosis["rule"].as_str()).collect()
}

#[test]
fn each_case_has_exactly_one_cause() {
    let directory = repo_root().join("tests/incidents/tls").display().to_string();
    for (inputs, rule) in CASES.iter().chain(NODE3_CASES) {
        assert_eq!(rule_ids(&diagnoses(&Sandbox::new(), &directory, inputs)), [*rule], "{inputs}");
    }
}

#[test]
#[ignore = "needs python3"]
fn node_at_fault_is_found_in_the_wording_of_every_release() {
    require_programs(&["python3"]);
    let sandbox = Sandbox::new();
    let mut respell = Command::new("python3");
    respell
        .current_dir(repo_root())
        .args(["scripts/rules/respell_tls.py", "tests/incidents/tls"])
        .arg(sandbox.path("as"));
    assert!(respell.timed_output().expect("python3 runs").status.success());
    let newest = fs::read_to_string(sandbox.path("as/debian-sid/not-yet-valid/node1.log")).expect("a log");
    assert!(newest.contains("failed (SSL routines): certificate is not yet valid or the system clock"));
    for release in fs::read_dir(sandbox.path("as")).expect("a folder") {
        let directory = release.expect("an entry").path().display().to_string();
        for (inputs, rule) in NODE3_CASES {
            let results = diagnoses(&sandbox, &directory, inputs);
            assert_eq!(rule_ids(&results), [*rule], "{directory}/{inputs}");
            assert_eq!(results[0]["node"], "node3", "{directory}/{inputs}");
        }
    }
}

#[test]
fn generic_tls_errors_are_diagnosed_in_any_spelling() {
    for (message, rule) in SPELLINGS {
        for level in ["ERROR", "Warning"] {
            let results = diagnose_message(level, message);
            assert_eq!(rule_ids(&results), [*rule], "{message}");
            assert!(results[0]["verify"][0].is_object(), "{message}");
        }
    }
}

#[test]
fn generic_tls_error_ranks_above_an_abort_and_below_a_specific_reason() {
    for (first, second, rule) in [
        ("WSREP: certificate verify failed", "Aborting", "tls-guide-verify-failed"),
        ("WSREP: failed to load private key", "Aborting", "tls-guide-failed-to-load-certificate"),
        ("WSREP: SSL handshake failed", "WSREP: certificate has expired", "tls-peer-certificate-expired"),
    ] {
        assert_eq!(
            rule_ids(&diagnose_message("ERROR", &format!("{first}\n2026-11-24  7:48:41 0 [ERROR] {second}"))),
            [rule]
        );
    }
}

#[test]
fn generic_tls_error_is_explained_without_a_line_prefix() {
    let explanation = Sandbox::new().run(&["explain", "--format", "json", "certificate verify failed"]).json();
    assert_eq!(explanation["messages"][0]["meanings"][0]["rule"], "tls-guide-verify-failed");
}

#[test]
fn similar_messages_of_other_components_match_no_tls_rule() {
    for (level, message) in [
        ("Note", "WSREP: will retry after a handshake failure"),
        ("ERROR", "Failed to load encryption key 2"),
        ("ERROR", "InnoDB: Failed to load table shop.certificate"),
        ("ERROR", "WSREP: handshake failed, my group: 'tls', peer group: 'ssl'"),
        ("ERROR", "Slave SQL: Error 'x' on query. Default database: 'a'. Query: 'DO \"certificate verify failed\"'"),
        ("ERROR", "Slave I/O: SSL connection error: certificate verify failed"),
        ("ERROR", "hashicorp: curl: SSL certificate problem: certificate has expired"),
        ("Warning", "SSL error: error:0A000126:SSL routines::unexpected eof while reading"),
    ] {
        assert!(!rule_ids(&diagnose_message(level, message)).iter().any(|rule| rule.starts_with("tls-")), "{message}");
    }
}

#[test]
fn periodic_health_check_is_not_diagnosed_as_a_plaintext_node() {
    let sandbox = Sandbox::new();
    let message = "0 [Note] WSREP: Failed to establish connection: unexpected eof while reading";
    for (node, first_second) in [("db1.log", 0), ("db2.log", 1)] {
        let lines = (first_second..300)
            .step_by(5)
            .map(|second| format!("2026-11-24  7:{:02}:{:02} {message}\n", second / 60, second % 60));
        sandbox.write(node, lines.collect::<Vec<_>>().concat());
    }
    assert!(diagnoses(&sandbox, ".", "db1.log db2.log").is_empty());
}
