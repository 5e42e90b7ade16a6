//! Tests that a session diagnoses logs, option files, status output and state files that are fed to it in chunks.

use std::sync::LazyLock;

use galera_rca_diagnosis::inputs::Detail;
use galera_rca_document::Verdict;
use galera_rca_model::cluster::ClusterModel;

use super::*;

/// A chunk size that splits nearly every line several times.
const TINY_CHUNK_BYTES: usize = 7;
/// A prime chunk size, so that chunks do not line up with internal buffers.
const UNALIGNED_CHUNK_BYTES: usize = 4099;

pub(crate) static SCANNER: LazyLock<Scanner> = LazyLock::new(|| {
    Scanner::new(galera_rca_builtin::rule_table(&[]).expect("the built-in rules load")).expect("the scanner builds")
});

fn read_fixture(path: &str) -> Vec<u8> {
    std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)).expect("a sample")
}

fn feed_in_chunks(sources: &[(&str, Vec<u8>)], chunk_size: usize) -> Session<'static> {
    let mut session = Session::new(&SCANNER);
    for (name, bytes) in sources {
        bytes.chunks(chunk_size).for_each(|chunk| session.feed(name, chunk));
    }
    session
}

#[test]
fn chunk_size_does_not_change_the_document() {
    let logs = ["node1.log", "node2.log", "node3.log"]
        .map(|name| (name, read_fixture(&format!("samples/tls-untrusted-ca/{name}"))));
    let whole = feed_in_chunks(&logs, usize::MAX).document();
    assert_eq!(whole.diagnoses[0].rule, "tls-peer-certificate-untrusted");
    assert_eq!(whole.diagnoses[0].node, "node3");
    for size in [TINY_CHUNK_BYTES, UNALIGNED_CHUNK_BYTES, SNIFF_BYTES] {
        assert_eq!(
            serde_json::to_string(&whole).expect("the document serializes"),
            serde_json::to_string(&feed_in_chunks(&logs, size).document()).expect("the document serializes")
        );
    }
}

#[test]
fn option_file_references_resolve_to_other_sources() {
    let galera = "[mysqld]\nwsrep_on=ON\nwsrep_provider=/usr/lib/galera/libgalera_smm.so\nwsrep_node_name=db1\n\
                  wsrep_provider_options='socket.ssl_cert=/etc/mysql/cert.pem;socket.ssl_key=/etc/mysql/key.pem'\n";
    let sources = [
        ("db1/conf.d/galera.cnf", galera),
        ("db1/conf.d/empty.cnf", "# nothing\n"),
        // Malformed on purpose: a diagnosis that names this file proves that the reference was resolved.
        ("db1/cert.pem", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"),
        ("db1/my.cnf", "!includedir /etc/mysql/conf.d/\n"),
    ];
    let chunk_bytes = 5;
    let mut session = feed_in_chunks(&sources.map(|(name, text)| (name, text.into())), chunk_bytes);
    // A session has no clock of its own, so it reports the date as missing until the caller sets one.
    assert!(session.document().missing_evidence.iter().any(|missing| missing.what == "the current date"));
    session.node_files.options.now = Some(chrono::DateTime::UNIX_EPOCH);
    let document = session.document();
    assert_eq!(document.inputs.iter().map(|input| &*input.node).collect::<Vec<_>>(), ["db1"; 4]);
    assert!(
        document
            .diagnoses
            .iter()
            .any(|diagnosis| diagnosis.rule == "certificate-file-damaged"
                && diagnosis.cause.contains("/etc/mysql/cert.pem")),
        "{:#?}",
        document.diagnoses
    );
}

#[test]
fn status_output_is_analyzed() {
    let sources =
        ["node1", "node2", "node3"].map(|node| (node, read_fixture(&format!("tests/status/paused-{node}.txt"))));
    let chunk_bytes = 100;
    assert_eq!(feed_in_chunks(&sources, chunk_bytes).document().diagnoses[0].rule, "status-slow-node");
}

/// Returns the node to bootstrap in a cluster declared to have two nodes, none of which is excluded.
fn node_to_bootstrap(session: &mut Session<'_>) -> Option<String> {
    let mut inputs = session.snapshot();
    inputs.choices.size = Some(2);

    let answer = |document: &_, model: &ClusterModel<'_>| inputs.bootstrap(document, model);
    let decision = inputs.analyze(&session.scanner.table, inputs.host_env(), Detail::Full, answer).1.decision;
    decision.bootstrap.map(|node| node.to_string())
}

#[test]
fn state_files_name_the_node_to_bootstrap_unless_one_is_damaged() {
    let state = |seqno| {
        format!("# GALERA saved state\nuuid: ab4561a0-e7d9-11f1-b1f2-4f1a549f113b\nseqno: {seqno}\n").into_bytes()
    };
    let chunk_bytes = 3;
    let mut session =
        feed_in_chunks(&[("db1/grastate.dat", state("7")), ("db2/grastate.dat", state("9"))], chunk_bytes);
    assert_eq!(node_to_bootstrap(&mut session).as_deref(), Some("db2"));
    // The declared size is already reached, but a file without a seqno could belong to the most advanced node.
    session.feed("db3/grastate.dat", &state(""));
    assert_eq!(node_to_bootstrap(&mut session), None);
}

#[test]
fn unrecognized_input_next_to_a_log_is_only_a_note() {
    let mut sources = vec![("node1.log", read_fixture("samples/healthy/ctl-rolling-restart/node1.log"))];
    assert_eq!(feed_in_chunks(&sources, UNALIGNED_CHUNK_BYTES).document().verdict, Verdict::Healthy);
    let three_mebibytes = 3 << 20;
    sources.push(("notes.txt", vec![b'x'; three_mebibytes]));
    let document = feed_in_chunks(&sources, UNALIGNED_CHUNK_BYTES).document();
    assert_eq!(document.verdict, Verdict::Healthy);
    assert!(document.inputs.iter().any(|input| input.name == "notes.txt" && !input.problems.is_empty()));
    assert_eq!(feed_in_chunks(&sources[1..], UNALIGNED_CHUNK_BYTES).document().verdict, Verdict::Unknown);
}
