//! Tests `check` on the TLS files of one or several nodes, passed as arguments or named in option files.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::support::pki::{CertificateSpec, RSA, RSA_1024, TestPki};
use crate::support::{RunOutput, Sandbox, assert_terminal_safe, run_command};

/// Creates two unrelated CAs, `root` and `foreign`, and a certificate `db1` issued by `root`.
fn create_pki() -> TestPki {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    pki.create_root("foreign", &CertificateSpec::ca());
    pki.issue("root", "db1", &CertificateSpec::node());
    pki
}

/// Runs `check` in the directory that holds the generated certificates.
fn check(pki: &TestPki, arguments: &[&str]) -> RunOutput {
    run_command(Sandbox::new().command().current_dir(pki.path("")).args(["check", "--format", "json"]).args(arguments))
}

/// Returns the sorted ids of the reported configuration checks that concern TLS files.
fn certificate_rules(ran: &RunOutput) -> Vec<String> {
    let document = ran.json();
    let rules = document["diagnoses"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|diagnosis| diagnosis["rule"].as_str().expect("text").to_owned());
    let mut rules: Vec<String> = rules.filter(|rule| rule.starts_with("certificate-")).collect();
    rules.sort();
    rules
}

#[test]
#[ignore = "needs openssl"]
fn each_fault_of_a_certificate_has_its_finding() {
    let pki = create_pki();
    pki.issue("root", "expired", &CertificateSpec { days: -90..-3, ..CertificateSpec::node() });
    pki.issue("root", "early", &CertificateSpec { days: 3..90, ..CertificateSpec::node() });
    pki.issue("root", "soon", &CertificateSpec { days: -90..20, ..CertificateSpec::node() });
    pki.issue(
        "root",
        "server",
        &CertificateSpec { extensions: "extendedKeyUsage=serverAuth", ..CertificateSpec::node() },
    );
    pki.issue("root", "weak", &CertificateSpec { key: RSA_1024, ..CertificateSpec::node() });
    pki.issue("root", "middle", &CertificateSpec::ca());
    pki.issue(
        "middle",
        "leaf",
        &CertificateSpec { extensions: "authorityKeyIdentifier=keyid,issuer:always", ..CertificateSpec::node() },
    );
    let cases: [(&str, &str, &[&str]); 9] = [
        ("db1", "root", &[]),
        ("expired", "root", &["certificate-expired"]),
        ("early", "root", &["certificate-not-yet-valid"]),
        ("soon", "root", &["certificate-ends-soon"]),
        ("server", "root", &["certificate-usage"]),
        ("weak", "root", &["certificate-weak"]),
        ("leaf", "root", &["certificate-chain-incomplete"]),
        ("leaf", "middle", &["certificate-chain-incomplete"]),
        ("db1", "foreign", &["certificate-untrusted"]),
    ];
    for (node, bundle, expected) in cases {
        let (certificate, key, bundle) = (format!("{node}.pem"), format!("{node}.key"), format!("{bundle}.pem"));
        let ran = check(&pki, &["--cert", &certificate, "--key", &key, "--ca", &bundle]);
        assert_eq!(certificate_rules(&ran), expected, "{node}: {}", ran.text());
        let is_failure = !expected.is_empty() && node != "soon";
        assert_eq!(ran.code, i32::from(is_failure), "{node}");
    }
    assert_eq!(certificate_rules(&check(&pki, &["--cert", "soon.pem", "--ca", "root.pem", "--expiry", "1d"])), [""; 0]);
}

#[test]
#[ignore = "needs openssl"]
fn each_fault_of_a_key_has_its_finding() {
    let pki = create_pki();
    pki.issue("root", "rsa", &CertificateSpec { key: RSA, ..CertificateSpec::node() });
    pki.openssl(&["pkcs8", "-topk8", "-in", "db1.key", "-out", "locked.key", "-passout", "pass:secret"]);
    pki.openssl(&["pkey", "-in", "db1.key", "-outform", "DER", "-out", "binary.key"]);
    fs::copy(pki.path("db1.key"), pki.path("open.key")).expect("copied");
    fs::set_permissions(pki.path("open.key"), Permissions::from_mode(0o644)).expect("set");
    pki.concatenate(&["root.pem", "db1.pem"], "turned.pem");
    let rules_for = |certificate: &str, key: &str| {
        certificate_rules(&check(&pki, &["--cert", certificate, "--key", key, "--ca", "root.pem"]))
    };
    assert_eq!(rules_for("db1.pem", "rsa.key"), ["certificate-key-mismatch"]);
    assert_eq!(rules_for("db1.pem", "locked.key"), ["certificate-key-encrypted"]);
    assert_eq!(rules_for("db1.pem", "binary.key"), ["certificate-file-damaged"]);
    assert_eq!(rules_for("db1.pem", "open.key"), ["certificate-key-open"]);
    assert!(rules_for("turned.pem", "db1.key").contains(&"certificate-order".to_owned()));
}

#[test]
#[ignore = "needs openssl"]
fn nodes_are_compared_during_ca_rotation() {
    let pki = create_pki();
    pki.create_root("new", &CertificateSpec { days: -1..900, ..CertificateSpec::ca() });
    pki.issue("new", "db2", &CertificateSpec::node());
    pki.concatenate(&["root.pem", "new.pem"], "both.pem");
    let check_with_bundles = |bundles: [&str; 2]| {
        check(&pki, &["--cert", "db1.pem", "--cert", "db2.pem", "--ca", bundles[0], "--ca", bundles[1]])
    };
    let good = check_with_bundles(["both.pem", "both.pem"]);
    assert_eq!((certificate_rules(&good), good.code), (vec!["certificate-authority-change".to_owned()], 0));
    let early = check_with_bundles(["root.pem", "both.pem"]);
    assert_eq!((certificate_rules(&early), early.code), (vec!["certificate-distrusted".to_owned()], 1));
    assert!(early.text().contains("db1 will reject db2"), "{}", early.text());
}

/// Creates a directory with a node's option file and TLS files, and returns the value for `--node`.
fn write_node_directory(pki: &TestPki, name: &str, certificate: &str, bundle: &str, extra_options: &str) -> String {
    let directory = pki.path(name);
    fs::create_dir(&directory).expect("a new folder");
    for (from, to) in [
        (format!("{certificate}.pem"), "cert.pem"),
        (format!("{certificate}.key"), "key.pem"),
        (format!("{bundle}.pem"), "ca.pem"),
    ] {
        fs::copy(pki.path(&from), directory.join(to)).expect("copied");
    }
    let provider = "socket.ssl_cert=/etc/mysql/ssl/cert.pem;socket.ssl_key=/etc/mysql/ssl/key.pem;socket.ssl_ca=/etc/mysql/ssl/ca.pem";
    let text = format!(
        "[mysqld]\nwsrep_on=ON\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nwsrep_node_name={name}\nwsrep_provider_options=\"{provider}\"\n{extra_options}"
    );
    fs::write(directory.join("my.cnf"), text).expect("written");
    format!("{name}={name}/my.cnf")
}

#[test]
#[ignore = "needs openssl"]
fn configurations_name_the_files() {
    let pki = create_pki();
    pki.issue("root", "db2", &CertificateSpec { extensions: "subjectAltName=DNS:db2", ..CertificateSpec::node() });
    pki.issue("foreign", "db3", &CertificateSpec::node());
    let (db1, db2) =
        (write_node_directory(&pki, "db1", "db1", "root", ""), write_node_directory(&pki, "db2", "db2", "root", ""));
    let db3 = write_node_directory(&pki, "db3", "db3", "foreign", "");
    let healthy = check(&pki, &["--node", &db1, "--node", &db2]);
    assert_eq!(certificate_rules(&healthy), [""; 0], "{}", healthy.text());
    let foreign = check(&pki, &["--node", &db1, "--node", &db2, "--node", &db3]);
    assert!(certificate_rules(&foreign).contains(&"certificate-distrusted".to_owned()), "{}", foreign.text());

    fs::remove_file(pki.path("db2/cert.pem")).expect("removed");
    let elsewhere = check(&pki, &["--node", &db1, "--node", &db2]);
    assert_eq!(certificate_rules(&elsewhere), [""; 0]);
    assert!(elsewhere.text().contains("the TLS files of db2"), "{}", elsewhere.text());
}

#[test]
#[ignore = "needs openssl"]
fn name_mismatch_that_donor_would_reject_is_reported() {
    let pki = create_pki();
    let sst = "[sst]\nencrypt=3\ntcert=cert.pem\ntkey=key.pem\ntca=ca.pem\n";
    let address = |address| format!("wsrep_sst_method=mariabackup\nwsrep_node_address={address}\n{sst}");
    let right = write_node_directory(&pki, "right", "db1", "root", &address("10.0.0.1"));
    let wrong = write_node_directory(&pki, "wrong", "db1", "root", &address("10.0.0.2"));
    let chain =
        write_node_directory(&pki, "chain", "db1", "root", &format!("{}ssl-mode=VERIFY_CA\n", address("10.0.0.2")));
    let rules_for = |node: &str| certificate_rules(&check(&pki, &["--node", node]));
    assert_eq!(rules_for(&right), [""; 0]);
    assert!(rules_for(&wrong).contains(&"certificate-name-donor".to_owned()));
    assert!(!rules_for(&chain).contains(&"certificate-name-donor".to_owned()));
}

#[test]
#[ignore = "needs openssl"]
fn the_printed_request_gives_a_certificate_that_passes() {
    let pki = create_pki();
    fs::copy(pki.path("root.pem"), pki.path("ca.pem")).expect("copied");
    fs::copy(pki.path("root.key"), pki.path("ca-key.pem")).expect("copied");
    let hosts = ["--host", "db7", "--host", "db7.example.org", "--host", "10.0.0.7", "--host", "127.0.0.1"];
    let before = fs::read_dir(pki.path("")).expect("a folder").count();
    let request = check(&pki, &[&["--request"], &hosts[..]].concat());
    assert_eq!(
        (request.code, fs::read_dir(pki.path("")).expect("a folder").count()),
        (0, before),
        "{}",
        request.stderr
    );
    assert_terminal_safe(&request.stdout, "a request");

    let binary_dir = Path::new(env!("CARGO_BIN_EXE_galera-rca")).parent().expect("a folder").display().to_string();
    let path = format!("{binary_dir}:{}", std::env::var("PATH").expect("a path"));
    let mut shell = assert_cmd::Command::new("sh");
    let run = run_command(shell.arg("-e").current_dir(pki.path("")).env("PATH", path).write_stdin(request.stdout));
    assert_eq!(run.code, 0, "{}{}", run.text(), run.stderr);
    let again =
        check(&pki, &[&["--cert", "db7-cert.pem", "--key", "db7-key.pem", "--ca", "ca.pem"], &hosts[..]].concat());
    assert_eq!(certificate_rules(&again), [""; 0]);
    let names = pki.openssl(&["x509", "-in", "db7-cert.pem", "-noout", "-ext", "subjectAltName"]);
    for name in ["DNS:db7", "DNS:db7.example.org", "IP Address:10.0.0.7", "IP Address:127.0.0.1", "DNS:localhost"] {
        assert!(names.contains(name), "{names}");
    }
}

#[test]
#[ignore = "needs openssl"]
fn hostile_certificates_are_shown_harmlessly() {
    let pki = create_pki();
    let subject = "/CN=db\u{1b}[31m\u{202e}evil\n[mysqld]";
    pki.openssl(&[
        "req", "-x509", "-utf8", "-newkey", "rsa:2048", "-nodes", "-subj", subject, "-days", "3", "-keyout", "e.key",
        "-out", "e.pem",
    ]);
    for format in ["text", "json", "markdown"] {
        let ran = run_command(
            Sandbox::new()
                .command()
                .current_dir(pki.path(""))
                .args(["check", "--cert", "e.pem", "--ca", "root.pem", "--format", format]),
        );
        assert_terminal_safe(&ran.stdout, format);
        assert_eq!(ran.code, 1, "{}", ran.stderr);
    }
}
