//! Tests parsing and validation of certificates and keys that `openssl` generates. The verdicts must agree with
//! `openssl verify`.

use chrono::Utc;
use galera_rca_node::certificate::description::Describer;
use galera_rca_node::certificate::{
    CertError, Certificate, KeyFormat, PemError, key_matches_certificate, read_certificate, read_certificates,
    read_key, validate_chain,
};
use proptest::prelude::*;

use crate::support::pki::{
    CA_EXTENSIONS, CertificateSpec, ECDSA, ECDSA_384, ECDSA_521, ED25519, NODE_EXTENSIONS, RSA, RSA_1024, TestPki,
};

fn certificates(pki: &TestPki, file: &str) -> Vec<Certificate> {
    read_certificates(&pki.read(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Validates the file `chain` against the CA file `bundle` and returns the errors. Asserts that `openssl verify`, run
/// for both the server and the client role, reaches the same verdict, and that descriptions give the same errors.
fn validate_like_openssl(pki: &TestPki, chain: &str, bundle: &str) -> Vec<CertError> {
    let errors = validate_chain(&certificates(pki, chain), &certificates(pki, bundle), Utc::now());
    let files = [pki.read(chain), pki.read(bundle)];
    let describer = Describer::new(&[&files[0], &files[1]]);
    let [described_chain, described_bundle] = files.map(|file| {
        read_certificates(describer.describe(&file).expect("a description").to_text().as_bytes()).expect("certificates")
    });
    assert_eq!(validate_chain(&described_chain, &described_bundle, Utc::now()), errors);
    let verify = |purpose| {
        let level = ["verify", "-auth_level", "2", "-no-CApath", "-no-CAstore", "-purpose", purpose];
        pki.try_openssl(&[&level[..], &["-CAfile", bundle, "-untrusted", chain, chain]].concat())
    };
    let (as_server, as_client) = (verify("sslserver"), verify("sslclient"));
    let is_good = as_server.0 && as_client.0;
    assert_eq!(errors.iter().all(|error| !error.is_fatal()), is_good, "{errors:?}\n{as_server:?}\n{as_client:?}");
    errors
}

fn variant_names(errors: &[CertError]) -> Vec<String> {
    let name = |error| format!("{error:?}").split([' ', '{']).next().unwrap_or_default().to_owned();
    errors.iter().map(name).collect()
}

#[test]
#[ignore = "needs openssl"]
fn good_certificates_of_all_kinds_pass() {
    let pki = TestPki::new();
    for (number, key) in [RSA, ECDSA, ECDSA_384, ED25519].into_iter().enumerate() {
        let (root, node) = (format!("root{number}"), format!("node{number}"));
        pki.create_root(&root, &CertificateSpec { key, ..CertificateSpec::ca() });
        pki.issue(&root, &node, &CertificateSpec { key, ..CertificateSpec::node() });
        assert_eq!(validate_like_openssl(&pki, &format!("{node}.pem"), &format!("{root}.pem")), [], "{key:?}");
        let key = read_key(&pki.read(&format!("{node}.key"))).expect("a key");
        assert_eq!(
            key_matches_certificate(&certificates(&pki, &format!("{node}.pem"))[0], &key),
            Some(true),
            "{key:?}"
        );
        assert_eq!(
            key_matches_certificate(&certificates(&pki, &format!("{root}.pem"))[0], &key),
            Some(false),
            "{key:?}"
        );
    }
}

#[test]
#[ignore = "needs openssl"]
fn unsupported_signature_is_reported_but_not_rejected() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec { key: ECDSA_521, ..CertificateSpec::ca() });
    pki.issue("root", "node", &CertificateSpec::node());
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "root.pem")), ["UncheckedSignature"]);
}

#[test]
#[ignore = "needs openssl"]
fn validity_dates_are_checked_for_whole_chain() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    pki.create_root("old", &CertificateSpec { days: -90..-3, ..CertificateSpec::ca() });
    pki.issue("root", "expired", &CertificateSpec { days: -90..-3, ..CertificateSpec::node() });
    pki.issue("root", "early", &CertificateSpec { days: 3..90, ..CertificateSpec::node() });
    pki.issue("old", "node", &CertificateSpec::node());
    assert_eq!(variant_names(&validate_like_openssl(&pki, "expired.pem", "root.pem")), ["Expired"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "early.pem", "root.pem")), ["NotYetValid"]);
    let errors = validate_like_openssl(&pki, "node.pem", "old.pem");
    assert_eq!(variant_names(&errors), ["Expired"]);
    assert_eq!(errors[0].certificate(), Some("O=Example, CN=old"));
}

#[test]
#[ignore = "needs openssl"]
fn chain_to_root_must_be_complete() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    pki.create_root("foreign", &CertificateSpec::ca());
    pki.issue("root", "middle", &CertificateSpec::ca());
    pki.issue("middle", "node", &CertificateSpec::node());
    pki.create_root("alone", &CertificateSpec::node());
    pki.concatenate(&["node.pem", "middle.pem"], "chain.pem");
    pki.concatenate(&["node.pem", "middle.pem", "root.pem"], "all.pem");
    pki.concatenate(&["root.pem", "middle.pem"], "both.pem");

    assert_eq!(validate_like_openssl(&pki, "chain.pem", "root.pem"), []);
    assert_eq!(validate_like_openssl(&pki, "all.pem", "root.pem"), []);
    assert_eq!(validate_like_openssl(&pki, "node.pem", "both.pem"), []);
    assert_eq!(validate_like_openssl(&pki, "alone.pem", "alone.pem"), []);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "root.pem")), ["UnknownAuthority"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "all.pem", "foreign.pem")), ["UnknownAuthority"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "middle.pem")), ["MissingRoot"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "alone.pem", "root.pem")), ["SelfSigned"]);
}

#[test]
#[ignore = "needs openssl"]
fn ca_certificate_can_serve_as_node_certificate() {
    let pki = TestPki::new();
    pki.create_root(
        "shared",
        &CertificateSpec { extensions: "basicConstraints=critical,CA:true", ..CertificateSpec::ca() },
    );
    pki.create_root("strict", &CertificateSpec::ca());
    assert_eq!(validate_like_openssl(&pki, "shared.pem", "shared.pem"), []);
    // This CA's key usage allows only the signing of certificates.
    assert_eq!(variant_names(&validate_like_openssl(&pki, "strict.pem", "strict.pem")), ["WrongUsage", "WrongUsage"]);
}

#[test]
#[ignore = "needs openssl"]
fn missing_intermediate_is_detected_from_authority_key_identifier() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    pki.issue("root", "middle", &CertificateSpec::ca());
    pki.issue(
        "middle",
        "node",
        &CertificateSpec { extensions: "authorityKeyIdentifier=keyid,issuer:always", ..CertificateSpec::node() },
    );
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "root.pem")), ["MissingIntermediate"]);
}

#[test]
#[ignore = "needs openssl"]
fn regenerated_ca_with_same_name_gives_bad_signature() {
    let pki = TestPki::new();
    let without_key_id = "basicConstraints=critical,CA:true\nsubjectKeyIdentifier=none";
    pki.create_root("root", &CertificateSpec { extensions: without_key_id, ..CertificateSpec::ca() });
    pki.create_root_with_subject(
        "new",
        "root",
        &CertificateSpec { extensions: without_key_id, ..CertificateSpec::ca() },
    );
    pki.issue(
        "root",
        "node",
        &CertificateSpec { extensions: "authorityKeyIdentifier=none", ..CertificateSpec::node() },
    );
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "new.pem")), ["BadSignature"]);
}

#[test]
#[ignore = "needs openssl"]
fn bundle_with_old_and_new_ca_trusts_both() {
    let pki = TestPki::new();
    pki.create_root("old", &CertificateSpec::ca());
    pki.create_root_with_subject("new", "old", &CertificateSpec::ca());
    pki.issue("old", "node1", &CertificateSpec::node());
    pki.issue("new", "node2", &CertificateSpec::node());
    pki.concatenate(&["old.pem", "new.pem"], "both.pem");
    for node in ["node1.pem", "node2.pem"] {
        assert_eq!(validate_like_openssl(&pki, node, "both.pem"), []);
    }
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node2.pem", "old.pem")), ["UnknownAuthority"]);
}

#[test]
#[ignore = "needs openssl"]
fn certificate_needs_server_and_client_usage() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    let cases = [
        ("server", "extendedKeyUsage=serverAuth", 1),
        ("client", "extendedKeyUsage=clientAuth", 1),
        ("any", "extendedKeyUsage=anyExtendedKeyUsage", 2),
        ("encipher", "keyUsage=keyEncipherment", 1),
        ("signs", "keyUsage=digitalSignature", 0),
        ("mail", "extendedKeyUsage=emailProtection", 2),
        ("none", "basicConstraints=CA:false", 0),
    ];
    for (name, extensions, error_count) in cases {
        pki.issue("root", name, &CertificateSpec { extensions, ..CertificateSpec::node() });
        let errors = validate_like_openssl(&pki, &format!("{name}.pem"), "root.pem");
        assert_eq!(variant_names(&errors), vec!["WrongUsage"; error_count], "{name}");
    }
}

#[test]
#[ignore = "needs openssl"]
fn basic_constraints_of_issuers_are_enforced() {
    let pki = TestPki::new();
    pki.create_root(
        "root",
        &CertificateSpec { extensions: "basicConstraints=CA:true,pathlen:0", ..CertificateSpec::ca() },
    );
    pki.issue("root", "middle", &CertificateSpec::ca());
    pki.issue("middle", "node", &CertificateSpec::node());
    pki.issue("node", "leaf", &CertificateSpec::node());
    pki.concatenate(&["node.pem", "middle.pem"], "long.pem");
    pki.concatenate(&["leaf.pem", "node.pem", "middle.pem"], "false.pem");
    assert_eq!(variant_names(&validate_like_openssl(&pki, "long.pem", "root.pem")), ["PathTooLong"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "false.pem", "root.pem")), ["NotAnAuthority", "PathTooLong"]);
}

#[test]
#[ignore = "needs openssl"]
fn weak_keys_and_signatures_are_found() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec { key: RSA, ..CertificateSpec::ca() });
    pki.create_root("short", &CertificateSpec { key: RSA_1024, ..CertificateSpec::ca() });
    pki.issue("root", "weak", &CertificateSpec { key: RSA_1024, ..CertificateSpec::node() });
    pki.issue("root", "sha1", &CertificateSpec { digest: "sha1", ..CertificateSpec::node() });
    pki.issue("short", "node", &CertificateSpec::node());
    assert_eq!(variant_names(&validate_like_openssl(&pki, "weak.pem", "root.pem")), ["WeakKey"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "sha1.pem", "root.pem")), ["WeakSignature"]);
    assert_eq!(variant_names(&validate_like_openssl(&pki, "node.pem", "short.pem")), ["WeakKey"]);
}

#[test]
#[ignore = "needs openssl"]
fn keys_are_read_in_all_forms() {
    let pki = TestPki::new();
    pki.create_root("rsa", &CertificateSpec { key: RSA, ..CertificateSpec::ca() });
    pki.create_root("ecdsa", &CertificateSpec { key: ECDSA_384, ..CertificateSpec::ca() });
    pki.openssl(&["rsa", "-traditional", "-in", "rsa.key", "-out", "pkcs1.key"]);
    pki.openssl(&["ec", "-in", "ecdsa.key", "-out", "sec1.key"]);
    pki.openssl(&["ec", "-in", "ecdsa.key", "-no_public", "-out", "half.key"]);
    let (rsa, ecdsa) = (&certificates(&pki, "rsa.pem")[0], &certificates(&pki, "ecdsa.pem")[0]);
    for (file, form, certificate, other) in [
        ("rsa.key", KeyFormat::Pkcs8, rsa, ecdsa),
        ("pkcs1.key", KeyFormat::Pkcs1, rsa, ecdsa),
        ("ecdsa.key", KeyFormat::Pkcs8, ecdsa, rsa),
        ("sec1.key", KeyFormat::Sec1, ecdsa, rsa),
        ("half.key", KeyFormat::Sec1, ecdsa, rsa),
    ] {
        let key = read_key(&pki.read(file)).unwrap_or_else(|error| panic!("{file}: {error}"));
        assert_eq!(
            (key.format, key_matches_certificate(certificate, &key), key_matches_certificate(other, &key)),
            (form, Some(true), Some(false)),
            "{file}"
        );
    }
}

#[test]
#[ignore = "needs openssl"]
fn unusable_key_reports_reason() {
    let pki = TestPki::new();
    pki.create_root("rsa", &CertificateSpec { key: RSA, ..CertificateSpec::ca() });
    let password = ["-aes256", "-passout", "pass:secret"];
    pki.openssl(&[&["pkcs8", "-topk8", "-in", "rsa.key", "-out", "new.key", "-passout", "pass:secret"][..]].concat());
    pki.openssl(&[&["rsa", "-traditional", "-in", "rsa.key", "-out", "old.key"], &password[..]].concat());
    pki.openssl(&["pkey", "-in", "rsa.key", "-outform", "DER", "-out", "binary.key"]);
    let read_error = |file: &str| read_key(&pki.read(file)).expect_err("no usable key");
    assert_eq!(read_error("new.key"), PemError::Encrypted { line: 1 });
    assert_eq!(read_error("old.key"), PemError::Encrypted { line: 1 });
    assert_eq!(read_error("binary.key"), PemError::DerEncoded);
    assert!(matches!(read_error("rsa.pem"), PemError::WrongContent { .. }));
    assert!(matches!(read_error("issued.txt"), PemError::NoBlock { .. }));
    let whole = pki.read("rsa.key");
    assert_eq!(read_key(&whole[..whole.len() / 2]).expect_err("half a key"), PemError::Unterminated { line: 1 });
}

/// Generates copies of `valid` with one byte replaced. About a quarter of them are also truncated.
fn damaged(valid: Vec<u8>) -> impl Strategy<Value = Vec<u8>> {
    (0..valid.len(), any::<u8>(), 0..valid.len()).prop_map(move |(offset, byte, cut)| {
        let mut bytes = valid.clone();
        bytes[offset] = byte;
        bytes.truncate(if cut % 4 == 0 { cut } else { bytes.len() });
        bytes
    })
}

#[test]
#[ignore = "needs openssl"]
fn arbitrary_bytes_never_cause_panic() {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec { extensions: CA_EXTENSIONS, key: RSA, ..CertificateSpec::ca() });
    pki.issue("root", "node", &CertificateSpec { extensions: NODE_EXTENSIONS, ..CertificateSpec::node() });
    pki.concatenate(&["node.pem", "root.pem", "node.key", "root.key"], "all.pem");
    let authorities = certificates(&pki, "root.pem");
    let der = certificates(&pki, "node.pem")[0].der().to_vec();
    let key = pki.openssl(&["pkey", "-in", "node.key", "-text"]).into_bytes();
    let exercise = |bytes: &[u8]| {
        let read = read_certificates(bytes).unwrap_or_default();
        let chain: Vec<Certificate> = read_certificate(bytes).into_iter().chain(read).collect();
        validate_chain(&chain, &authorities, Utc::now());
        validate_chain(&authorities, &chain, Utc::now());
        if let (Ok(key), Some(certificate)) = (read_key(bytes), chain.first().or(authorities.first())) {
            key_matches_certificate(certificate, &key);
        }
    };
    let bytes = prop_oneof![
        proptest::collection::vec(any::<u8>(), 0..400),
        damaged(pki.read("all.pem")),
        damaged(der),
        damaged(key),
    ];
    proptest!(ProptestConfig::with_cases(2000), |(bytes in bytes)| exercise(&bytes));
}
