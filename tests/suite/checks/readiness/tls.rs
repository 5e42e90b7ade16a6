//! Tests the answers for renewals, CA rotations and migrations to TLS that have stopped halfway.

use std::fs;

use galera_rca_node::tls_facts::{FileStatus, TlsFacts};
use galera_rca_plan::Action;
use galera_rca_readiness::repair::Change;
use serde_json::{Value, json};

use super::Collection;
use crate::support::pki::{CertificateSpec, TestPki};
use crate::support::{Sandbox, join_names, run_command};

const CERTIFICATE: &str = "/etc/mysql/ssl/server-cert.pem";
const CA_FILE: &str = "/etc/mysql/ssl/ca.pem";

impl Collection {
    /// Returns the changes of the plan, each as the name of its file or action, followed by its nodes.
    fn changes(&self) -> String {
        let mut changes = Vec::new();
        for step in self.steps().iter().filter(|step| step.action.is_change() && step.action != Action::MarkSafe) {
            let what = match step.change() {
                Some(
                    Change::ReplaceCertificate { certificate: file, .. } | Change::CopyCaFile { ca_file: file, .. },
                ) => file.rsplit('/').next().unwrap_or_default().to_owned(),
                Some(Change::AcceptPlaintext { .. }) => "socket.dynamic".to_owned(),
                _ => format!("{:?}", step.action),
            };
            changes.push(format!("{what} {}", join_names(&step.nodes, " ")));
        }
        changes.join(", ")
    }

    fn nodes_of(&self, rule: &str) -> Value {
        let document = self.document();
        let mut diagnoses = document["diagnoses"].as_array().expect("a list").iter();
        diagnoses.find(|diagnosis| diagnosis["rule"] == rule).map_or(Value::Null, |diagnosis| diagnosis["node"].clone())
    }

    fn certificate(&self, node: &str) -> String {
        fs::read_to_string(self.path(node, CERTIFICATE)).expect("a certificate")
    }

    fn record_facts(&self, node: &str, presented: String, changed: i64, mode: &str) {
        let status =
            |path: &str| FileStatus { path: path.to_owned(), mode: mode.to_owned(), owner_id: 0, modified: 0, changed };
        let facts = TlsFacts { files: [CERTIFICATE, CA_FILE].map(status).to_vec(), presented, arbitrator: None };
        fs::write(self.path(node, "/tls.json"), facts.to_json()).expect("written");
    }
}

#[test]
fn one_plan_repairs_all_nodes_and_channels_before_it_starts_a_joiner() {
    let cases = [
        ("arbitrator-left-on-the-old-ca", "Stop garb, Bootstrap db1, Fix garb, Start db2, Start garb"),
        ("arbitrator-exited-in-a-rotation", "ca.pem db1, ReloadTls db1 db2, Start db3, Start garb"),
        ("arbitrator-left-without-tls", "Fix garb, Restart garb"),
        ("expired-after-the-last-log-line", "server-cert.pem db1 db2 db3, ReloadTls db1 db2 db3"),
        ("files-replaced-without-reload", "ReloadTls db2 db3, Start db1"),
        ("reload-keeps-the-old-ca", "node-cert.pem db1 db2, ReloadTls db3, Start db1, Start db2"),
        ("two-cas-with-one-name", "galera-ca.pem db1, node-cert.pem db1, Start db1"),
        ("ok-tls-being-enabled", "Fix db2 db3"),
        ("one-node-of-another-ca", "Bootstrap db1, ca.pem db2, server-cert.pem db2, Start db2, Start db3"),
        ("reload-on-the-wrong-node", "ca.pem db3, ReloadTls db3"),
        ("sst-certificates-expired-on-all", "Stop db3, sst-cert.pem db1 db2 db3, Start db3"),
        ("tls-enabled-on-two-nodes", "socket.dynamic db1 db2, Fix db3, Start db1, Start db2"),
    ];
    assert_eq!(cases.map(|(name, _)| Collection::of(name).changes()), cases.map(|(_, changes)| changes));
}

#[test]
fn the_table_shows_the_refused_pair_and_the_member_that_relays() {
    let collection = Collection::of("reload-on-the-wrong-node");
    let table = &collection.document()["tls"];
    assert_eq!(table["channels"][0]["rows"][2], json!(["untrusted", "accepted", "accepted"]));
    assert_eq!(table["unsafe_to_restart"], json!(["db1", "db2", "db3"]));
    assert_eq!(collection.nodes_of("tls-relay-needed"), "db2");
    for command in [["check", "case"], ["--full", "case"]] {
        assert!(collection.0.run(&command).text().contains("Who accepts whom"), "{command:?}");
    }
    assert_eq!(Collection::of("ok-tls-being-enabled").document()["tls"], Value::Null);
}

#[test]
fn the_presented_certificate_shows_who_has_not_reloaded() {
    let collection = Collection::of("files-replaced-without-reload");
    let expired = Collection::of("expired-after-the-last-log-line").certificate("db2");
    collection.record_facts("db2", expired, 0, "644");
    collection.record_facts("db3", collection.certificate("db3"), 0, "644");
    assert_eq!(collection.nodes_of("tls-files-not-loaded"), "db2");
    assert_eq!(collection.changes(), "ReloadTls db2, Start db1");

    collection.record_facts("db2", collection.certificate("db2"), 0, "644");
    assert_eq!(collection.document()["diagnoses"][0]["is_corrected"], true);
    assert_eq!(collection.changes(), "Start db1");
}

#[test]
fn a_newer_file_and_our_probe_are_no_fault_but_an_unreadable_file_is() {
    let collection = Collection::of("ok-tls-being-enabled");
    let count = || collection.document()["diagnoses"].as_array().map(Vec::len);
    let before = count();
    collection.record_facts("db1", collection.certificate("db1"), 4_000_000_000, "644");
    collection.edit("db1", "/journal.log", |log| {
        let prefix = log.lines().rev().find_map(|line| line.split_once("[Note]")).expect("a note").0;
        let lines = ["[Note] WSREP: Failed to establish connection", "[Warning] WSREP: Handshake failed"];
        format!("{log}{}", lines.map(|line| format!("{prefix}{line}: peer did not return a certificate\n")).concat())
    });
    assert_eq!(count(), before);
    collection.record_facts("db1", String::new(), 0, "600");
    assert_eq!(collection.nodes_of("certificate-file-denied"), "db1");
}

#[test]
fn every_command_judges_an_archive_at_the_time_of_its_collection() {
    let collection = Collection::of("ok-tls-being-enabled");
    for is_expired in [false, true] {
        for command in ["analyze", "check"] {
            let report = collection.0.run(&[command, "--json", "case"]).text();
            assert_eq!(report.contains("\"certificate-expired\""), is_expired, "{command}");
        }
        for node in ["db1", "db2"] {
            collection.edit(node, "/clock.txt", |clock| clock.replace("2026-", "2076-"));
        }
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_fewest_files_are_blamed_and_the_warning_depends_on_the_lifetime() {
    let pki = TestPki::new();
    pki.create_root("old", &CertificateSpec::ca());
    pki.reissue("old", "old", "lapsed", &CertificateSpec { days: -900..-1, ..CertificateSpec::ca() });
    pki.create_root("new", &CertificateSpec { days: -1..900, ..CertificateSpec::ca() });
    pki.concatenate(&["old.pem", "new.pem"], "both.pem");
    let periods = [
        ("old", "a", -9..90),
        ("old", "b", -9..90),
        ("old", "short", -3..4),
        ("old", "due", -17..3),
        ("new", "x", -1..90),
        ("new", "y", -1..90),
    ];
    for (issuer, name, days) in periods {
        pki.issue(issuer, name, &CertificateSpec { days, ..CertificateSpec::node() });
    }
    for (members, rule, node) in [
        ("a:old b:lapsed", "ca-file-expired", "b"),
        ("a:old b:both x:both", "certificate-distrusted", "a"),
        ("a:old b:old x:both", "certificate-untrusted", "x"),
        ("a:both x:new y:both", "certificate-untrusted", "a"),
        ("x:old y:both", "ca-file-rejects-cluster", "x"),
        ("short:old due:old", "certificate-ends-soon", "due"),
    ] {
        let sandbox = Sandbox::new();
        let mut command = sandbox.command();
        command.current_dir(pki.path("")).args(["check", "--json"]);
        for (certificate, ca) in members.split(' ').filter_map(|member| member.split_once(':')) {
            command.args([format!("--cert={certificate}.pem"), format!("--ca={ca}.pem")]);
        }
        let diagnoses = &run_command(&mut command).json()["diagnoses"];
        assert_eq!(
            json!([diagnoses[0]["rule"], diagnoses[0]["node"], diagnoses[1]]),
            json!([rule, node, null]),
            "{members}"
        );
    }
}

#[test]
fn each_signature_of_the_guide_gives_its_causes_with_checks_and_repairs() {
    let sandbox = Sandbox::new();
    for signature in [
        "certificate verify failed",
        "error:0A000086:SSL routines::certificate verify failed",
        "SSL routines:SSL3_READ_BYTES:sslv3 alert handshake failure",
        "WSREP: Failed to load SSL certificate",
        "GCS: SSL handshake failed",
        "WSREP: gcs backend failed to connect to wsrep provider",
    ] {
        for line in [format!("{signature}\n"), format!("2026-11-24  7:48:40 0 [ERROR] {signature}\n")] {
            let output = sandbox.run_with_input(&["--json"], line.as_bytes());
            let causes = output.json()["diagnoses"][0]["alternatives"].as_array().cloned().unwrap_or_default();
            assert_eq!((output.code, causes.len()), (1, 3), "{line}");
            for command in ["--brief", "explain"] {
                let screen = sandbox.run_with_input(&[command], line.as_bytes()).text();
                let words = Vec::from_iter(screen.replace(" \\\n", " ").split_whitespace()).join(" ");
                for text in causes.iter().flat_map(|cause| [&cause["cause"], &cause["check"], &cause["repair"]]) {
                    assert!(
                        words.contains(text.as_str().expect("text").trim_start_matches("sudo ")),
                        "{text}: {screen}"
                    );
                }
            }
        }
    }
    let status = |text: &str| sandbox.run_with_input(&["--brief"], text.as_bytes()).code;
    assert_eq!([status("Shifting JOINED -> SYNCED (TO: 15)\n"), status("hello world\n")], [0, 2]);
}

#[test]
fn verify_finds_a_certificate_that_has_expired_without_a_log_line() {
    let collection = Collection::of("expired-after-the-last-log-line");
    let options = fs::read_to_string(collection.path("db1", super::GALERA_OPTIONS)).expect("the options");
    // The paths on a host have no directory with the suffix of a collected node.
    let root = collection.0.path("etc/").display().to_string();
    std::os::unix::fs::symlink(collection.path("db1", "/etc"), collection.0.path("etc")).expect("a link");
    collection.0.write("db1.cnf", options.replace("/etc/", &root));
    fs::copy(collection.path("db1", "/journal.log"), collection.0.path("db1.log")).expect("copied");
    let output = collection.0.run(&["verify", "--yes", "--json", "--config=db1.cnf", "db1.log"]);
    assert_eq!(output.first_rule().as_deref(), Some("certificate-expired"));
}

#[test]
fn a_server_without_quorum_is_reloaded_with_a_statement_that_it_accepts() {
    let reload = |name| {
        Collection::of(name)
            .steps()
            .into_iter()
            .find(|step| step.action == Action::ReloadTls)
            .map(|step| step.run.concat())
    };
    assert!(reload("reload-on-the-wrong-node").is_some_and(|command| command.contains("FLUSH SSL")));
    assert!(
        reload("refused-pair-splits-two-segments")
            .is_some_and(|command| command.contains("wsrep_provider_socket_ssl_reload"))
    );
}

#[test]
fn subjects_are_redacted_at_the_start_of_a_text() {
    for name in ["one-node-of-another-ca", "arbitrator-left-on-the-old-ca", "expired-after-the-last-log-line"] {
        let document = Collection::of(name).0.run(&["analyze", "--json", "--redact", "case"]).json().to_string();
        assert!(document.contains("O=subject-") && !document.contains("O=Example"), "{document}");
    }
}

#[test]
fn plan_does_not_rely_on_a_reload_to_remove_a_ca() {
    let (collection, earlier) = (Collection::of("reload-keeps-the-old-ca"), Collection::of("two-cas-with-one-name"));
    let repaired = "node-cert.pem db1 db2, ReloadTls db3, Start db1, Start db2";

    // `collect` no longer reads the certificate that a server presents, so only the logs show the former CA.
    collection.edit("db3", "/tls.json", |text| {
        TlsFacts { presented: String::new(), ..TlsFacts::parse(text.as_bytes()).expect("facts") }.to_json()
    });
    assert_eq!((collection.changes().as_str(), collection.nodes_of("tls-former-ca-loaded")), (repaired, json!("db3")));

    // Before db3 gets the new files, its CA file shows what it has loaded.
    for file in ["/etc/mysql/ssl/galera-ca.pem", "/etc/mysql/ssl/node-cert.pem", "/tls.json"] {
        fs::copy(earlier.path("db3", file), collection.path("db3", file)).expect("copied");
    }
    let changes = collection.changes();
    assert!(changes.starts_with("galera-ca.pem db3, node-cert.pem db3, ") && changes.ends_with(repaired), "{changes}");
}

#[test]
fn cipher_list_that_only_the_option_file_has_needs_a_restart() {
    let collection = Collection::of("two-cas-with-one-name");
    assert_eq!(collection.nodes_of("tls-cipher-not-loaded"), Value::Null);

    collection.edit("db2", "/etc/mysql/mariadb.conf.d/70-tls.cnf", |text| text.replace("AES256-GCM-SHA384", "ECDHE"));
    assert_eq!(collection.nodes_of("tls-cipher-not-loaded"), json!("db2"));
}
