//! Compares the table of who accepts whom with real OpenSSL handshakes, for randomly drawn files.

use std::ops::Range;
use std::path::Path;
use std::process::Command;

use chrono::Utc;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_readiness::tls::{Acceptance, TlsEvidence, TlsFile, TlsFileSet, ValidityWindow, nodes};

use crate::support::pki::{
    CA_EXTENSIONS, CertificateSpec, ECDSA, ECDSA_384, ECDSA_521, ED25519, NODE_EXTENSIONS, RSA, RSA_1024, TestPki,
};
use crate::support::prerequisites::require_programs;
use crate::support::repo_root;
use crate::support::seeded::SeededChoices;
use crate::support::wait::TimedCommand as _;

const HIERARCHIES: usize = 50;
const COMBINATIONS_PER_HIERARCHY: usize = 12;

const UNUSUAL_KEYS: [&[&str]; 8] = [RSA, RSA, ECDSA_384, ECDSA_384, ED25519, ED25519, RSA_1024, ECDSA_521];
const UNUSUAL_PERIODS: [Range<i64>; 2] = [-90..-1, 1..90];
const UNUSUAL_CAS: [&str; 8] = [
    "basicConstraints=CA:true",
    "basicConstraints=CA:true,pathlen:0",
    "basicConstraints=CA:false",
    "keyUsage=keyCertSign",
    "basicConstraints=CA:true\nkeyUsage=digitalSignature",
    "basicConstraints=CA:true\nextendedKeyUsage=serverAuth",
    "basicConstraints=CA:true\nextendedKeyUsage=serverAuth,clientAuth",
    "basicConstraints=CA:true\nnameConstraints=permitted;DNS:example.org",
];
const UNUSUAL_NODES: [&str; 10] = [
    "basicConstraints=CA:false",
    "extendedKeyUsage=serverAuth",
    "extendedKeyUsage=clientAuth",
    "extendedKeyUsage=anyExtendedKeyUsage",
    "keyUsage=digitalSignature,keyEncipherment",
    "keyUsage=keyEncipherment",
    "nsCertType=server",
    "nsCertType=server,client",
    "authorityKeyIdentifier=none",
    "authorityKeyIdentifier=keyid,issuer:always",
];

/// Returns `usual`, or in one of `odds` draws one of `others`.
fn mostly<T: Clone>(choices: &mut SeededChoices, odds: usize, usual: T, others: &[T]) -> T {
    if choices.below(odds) == 0 { choices.pick(others).clone() } else { usual }
}

fn draw_spec(choices: &mut SeededChoices, is_ca: bool) -> CertificateSpec {
    let extensions = match is_ca {
        true => mostly(choices, 4, CA_EXTENSIONS, &UNUSUAL_CAS),
        false => mostly(choices, 3, NODE_EXTENSIONS, &UNUSUAL_NODES),
    };
    let (key, days) = (mostly(choices, 6, ECDSA, &UNUSUAL_KEYS), mostly(choices, 12, -90..90, &UNUSUAL_PERIODS));
    CertificateSpec { key, days, extensions, digest: mostly(choices, 12, "default", &["sha1", "sha384"]) }
}

/// Creates a root with an intermediate, expired copies of both, another CA of the same name, and four node certificates.
fn create_hierarchy(pki: &TestPki, choices: &mut SeededChoices) {
    let (root, middle) = (draw_spec(choices, true), draw_spec(choices, true));
    pki.create_root("root", &root);
    pki.issue("root", "middle", &middle);
    pki.reissue("root", "root", "old-root", &CertificateSpec { days: -900..-2, ..root });
    pki.reissue("root", "middle", "old-middle", &CertificateSpec { days: -900..-2, ..middle });
    pki.create_root("alone", &draw_spec(choices, false));
    for (issuer, name) in [("root", "direct"), ("middle", "first"), ("middle", "second")] {
        pki.issue(issuer, name, &draw_spec(choices, false));
    }
}

/// Writes the file `name`, which has `first` and then a random selection of CA certificates in a random order.
fn draw_file(
    pki: &TestPki,
    choices: &mut SeededChoices,
    name: &str,
    first: &str,
    chances: [usize; 6],
) -> (TlsFile, String) {
    let candidates = ["root.pem", "middle.pem", "old-root.pem", "old-middle.pem", "namesake.pem", "alone.pem"];
    let drawn = Vec::from_iter(candidates.into_iter().zip(chances).filter(|(_, tenths)| choices.below(10) < *tenths));
    let parts = [vec![first], choices.shuffled(drawn.into_iter().map(|(file, _)| file))].concat();
    pki.concatenate(&parts, name);
    (TlsFile::new(Path::new(name), Ok(pki.read(name))), parts.join("+"))
}

#[test]
#[ignore = "needs openssl and python3"]
fn the_table_never_disagrees_with_openssl() {
    require_programs(&["python3"]);
    let seed = std::env::var("GALERA_RCA_SEED").map_or(1, |seed| seed.parse().expect("a number"));
    let (pki, mut choices, model) = (TestPki::new(), SeededChoices::new(seed), ClusterModel::without_logs());
    pki.create_root("peer", &CertificateSpec::node());
    pki.create_root("unrelated", &CertificateSpec::ca());
    pki.create_root_with_subject("namesake", "root", &CertificateSpec::ca());
    let (mut answers, mut disagreements) = (Vec::new(), Vec::new());
    for hierarchy in 0..HIERARCHIES {
        create_hierarchy(&pki, &mut choices);
        let (mut openssl, mut predictions) = (Command::new("python3"), Vec::new());
        openssl.arg(repo_root().join("tests/suite/checks/trust_table/handshakes.py")).current_dir(pki.path(""));
        for index in 0..COMBINATIONS_PER_HIERARCHY {
            let leaf = *choices.pick(&["direct", "direct", "first", "first", "second", "second", "alone"]);
            let mut draw = |name: &str, first: &str, chances| {
                draw_file(&pki, &mut choices, &format!("{name}{index}"), first, chances)
            };
            let (certificate, sent) = draw("certificate", &format!("{leaf}.pem"), [2, 5, 1, 1, 0, 0]);
            let [(own_ca, own), (peer_ca, trusted)] =
                ["own", "peer"].map(|name| draw(name, "unrelated.pem", [8, 4, 2, 1, 1, 4]));
            openssl.arg(format!("certificate{index}:{leaf}.key:own{index}:peer{index}"));
            let peer = TlsFile::new(Path::new("peer.pem"), Ok(pki.read("peer.pem")));
            let files =
                [TlsFileSet::new("owner", certificate, Some(own_ca)), TlsFileSet::new("peer", peer, Some(peer_ca))];
            let evidence =
                TlsEvidence { files: &files, configurations: &[], collected: &[], snapshots: &[], model: &model };
            let (_, table) = nodes::analyze(evidence, ValidityWindow { now: Utc::now(), min_validity: None });
            predictions.push((table.channels[0].rows[1][0], format!("{sent} with {own}, against {trusted}")));
        }
        let output = openssl.timed_output().expect("python3 starts");
        assert!(output.status.success(), "{output:?}");
        for (line, (answer, files)) in String::from_utf8_lossy(&output.stdout).lines().zip(predictions) {
            if answer != Acceptance::Unknown && answer.is_refusal() != (line == "False") {
                let parts = ["root.pem", "middle.pem", files.split(['+', ' ']).next().expect("a file")];
                let texts =
                    parts.map(|file| pki.openssl(&["x509", "-noout", "-text", "-certopt", "no_sigdump", "-in", file]));
                disagreements.push(format!("hierarchy {hierarchy}: {answer:?} for {files}\n{}", texts.concat()));
            }
            answers.push(answer);
        }
    }
    let count = |wanted| answers.iter().filter(|answer| **answer == wanted).count();
    let (total, accepted, unknown) = (answers.len(), count(Acceptance::Accepted), count(Acceptance::Unknown));
    println!("{total} combinations: {accepted} accepted, {unknown} unknown, {} wrong", disagreements.len());
    assert!(disagreements.is_empty(), "{}", disagreements.concat());
    assert!(total >= 200 && unknown * 20 <= total && (total / 5..total * 4 / 5).contains(&accepted));
}
