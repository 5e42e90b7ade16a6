//! Tests the handshake probe against TLS servers and other services: what they offer, why they refuse a client, and
//! what kind of service they are.

use std::io::Write;
use std::net::{SocketAddr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use galera_rca_host::probe::handshake::{
    ClientIdentity, HANDSHAKE_TIMEOUT, HandshakeOutcome, HandshakeReport, ServiceKind, probe_handshake,
};
use galera_rca_node::certificate::{read_certificates, read_key};

use crate::support::pki::{CertificateSpec, ECDSA_521, TestPki};
use crate::support::wait::{TimedChild as _, wait_until};

/// An `openssl s_server` process on a port that was free a moment ago. It is killed when this value is dropped.
struct OpensslServer {
    process: Child,
    address: SocketAddr,
}

impl OpensslServer {
    fn new(pki: &TestPki, name: &str, options: &[&str]) -> Self {
        let address = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a free port");
        let key_pair = [format!("{name}.pem"), format!("{name}.key")];
        let mut openssl = Command::new("openssl");
        openssl.args([
            "s_server",
            "-quiet",
            "-accept",
            &address.to_string(),
            "-cert",
            &key_pair[0],
            "-key",
            &key_pair[1],
        ]);
        // The server exits when its stdin is closed, so stdin must be a pipe that stays open.
        openssl
            .args(options)
            .current_dir(pki.path(""))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let process = openssl.spawn().expect("openssl is installed");
        wait_until("openssl listens", || is_listening(address.port()));
        Self { process, address }
    }
}

/// Checks the kernel's socket table for a listener, because the server would mistake a trial connection for the real
/// one.
fn is_listening(port: u16) -> bool {
    let table = std::fs::read_to_string("/proc/net/tcp").expect("a table");
    table.lines().any(|line| line.contains(&format!(":{port:04X} 00000000:0000 0A")))
}

impl Drop for OpensslServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.timed_wait();
    }
}

fn create_pki() -> TestPki {
    let pki = TestPki::new();
    pki.create_root("root", &CertificateSpec::ca());
    pki.create_root("foreign", &CertificateSpec::ca());
    pki.issue("root", "node", &CertificateSpec::node());
    pki.issue("foreign", "stranger", &CertificateSpec::node());
    pki
}

fn handshake_with_identity(pki: &TestPki, name: &str, address: SocketAddr) -> HandshakeReport {
    let chain = read_certificates(&pki.read(&format!("{name}.pem"))).expect("a certificate");
    let key = read_key(&pki.read(&format!("{name}.key"))).expect("a key");
    probe_handshake(address, Some(ClientIdentity { chain: &chain, key: &key }), HANDSHAKE_TIMEOUT)
}

const SHORT_TIMEOUT: Duration = Duration::from_millis(600);

#[test]
#[ignore = "needs openssl and Linux"]
fn reason_for_refusal_is_reported() {
    let pki = create_pki();
    for version in ["-tls1_2", "-tls1_3"] {
        let options = [version, "-CAfile", "root.pem", "-Verify", "3", "-verify_return_error"];
        let probe = |identity: Option<&str>| {
            let server = OpensslServer::new(&pki, "node", &options);
            match identity {
                Some(name) => handshake_with_identity(&pki, name, server.address),
                None => probe_handshake(server.address, None, HANDSHAKE_TIMEOUT),
            }
        };
        let refused = probe(Some("stranger"));
        assert!(
            matches!(refused.outcome, HandshakeOutcome::Refused(alert) if alert.to_string() == "alert unknown ca"),
            "{refused:?}"
        );
        assert_eq!(refused.chain[0].subject, "O=Example, CN=node");
        let without_certificate = probe(None);
        assert_eq!(
            (without_certificate.outcome, without_certificate.asks_for_certificate),
            (HandshakeOutcome::CertificateRequired, true)
        );
    }
}

#[test]
#[ignore = "needs openssl and Linux"]
fn unsupported_protocol_or_cipher_is_not_a_refusal() {
    let pki = create_pki();
    let server = OpensslServer::new(&pki, "node", &["-tls1_1", "-cipher", "ALL:@SECLEVEL=0"]);
    assert!(matches!(
        probe_handshake(server.address, None, HANDSHAKE_TIMEOUT).outcome,
        HandshakeOutcome::NothingInCommon(Some(_))
    ));
    let server = OpensslServer::new(&pki, "node", &["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA256"]);
    assert!(matches!(
        probe_handshake(server.address, None, HANDSHAKE_TIMEOUT).outcome,
        HandshakeOutcome::NothingInCommon(Some(_))
    ));
}

#[test]
#[ignore = "needs openssl and Linux"]
fn unverifiable_certificate_is_still_shown() {
    let pki = create_pki();
    pki.create_root("curve", &CertificateSpec { key: ECDSA_521, ..CertificateSpec::ca() });
    let server = OpensslServer::new(&pki, "curve", &[]);
    let handshake = probe_handshake(server.address, None, SHORT_TIMEOUT);
    assert_eq!(handshake.chain[0].key.to_string(), "ECDSA P-521");
    assert_eq!(handshake.tls.expect("TLS").protocol, "TLS 1.3");
}

/// Starts a server that sends `banner` to its first client after `pause`, and returns its address.
fn serve_banner(banner: &'static [u8], pause: Duration) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address");
    thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a connection");
        thread::sleep(pause);
        for byte in banner {
            let _ = stream.write_all(&[*byte]);
        }
        thread::sleep(SHORT_TIMEOUT * 2);
    });
    address
}

#[test]
fn services_other_than_galera_are_recognized() {
    let answer = |banner, pause| probe_handshake(serve_banner(banner, pause), None, SHORT_TIMEOUT).outcome;
    let (at_once, late) = (Duration::ZERO, Duration::from_millis(350));
    assert_eq!(answer(b"", at_once), HandshakeOutcome::TimedOut);
    for pause in [at_once, late] {
        assert!(matches!(
            answer(b"SSH-2.0-OpenSSH_9.2\r\n", pause),
            HandshakeOutcome::OtherService(ServiceKind::Other)
        ));
    }
    let closed = TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a free port");
    assert!(matches!(probe_handshake(closed, None, SHORT_TIMEOUT).outcome, HandshakeOutcome::Unreachable(_)));
    assert!(matches!(
        probe_handshake(([127, 0, 0, 1], 4568).into(), None, SHORT_TIMEOUT).outcome,
        HandshakeOutcome::NotAttempted(_)
    ));
}

#[test]
fn slow_peer_does_not_extend_timeout() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address");
    thread::spawn(move || {
        let (mut stream, _) = listener.accept().expect("a connection");
        thread::sleep(Duration::from_millis(300));
        // Send the header of a long TLS record, and then its body byte by byte.
        let _ = stream.write_all(&[22, 3, 3, 0x3f, 0xff]);
        while stream.write_all(&[0]).is_ok() {
            thread::sleep(Duration::from_millis(20));
        }
    });
    let started_at = Instant::now();
    assert_eq!(probe_handshake(address, None, SHORT_TIMEOUT).outcome, HandshakeOutcome::TimedOut);
    assert!(started_at.elapsed() < SHORT_TIMEOUT * 2);
}
