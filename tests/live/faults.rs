//! Thirty faults of real clusters, from the log to the proof: `analyze` names the cause; its first check, typed as it is
//! printed, gives the answer for yes, and that for no when the fault is mended; `verify` confirms and refutes it likewise.
//!
//! Without MariaDB on the machine the tests say so and pass; see CONTRIBUTING.md.

mod typed;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use crate::support::Sandbox;
use crate::support::cluster::tools::{PROVIDER, are_there_for_checks, finish, give_to_server};
use crate::support::cluster::{Block, Cluster, EXPIRED, GROUP_PORT, Node, VALID};
use chrono::{Local, TimeDelta};
use serde_json::Value;
use typed::Typed;

/// A node that does not start, and the others.
struct Case<'a> {
    cluster: &'a mut Cluster,
    sandbox: Sandbox,
}

/// The node that gets the faults.
const BROKEN: &str = "node2";

/// Their rules make no claim that `verify` could judge.
const BY_HAND: &[&str] = &["tls-options-incomplete", "library-invalid"];

fn broken(cluster: &mut Cluster) -> &mut Node {
    cluster.nodes.iter_mut().find(|node| node.name == BROKEN).expect("the node")
}

impl<'a> Case<'a> {
    fn new(cluster: &'a mut Cluster) -> Self {
        Self { cluster, sandbox: Sandbox::new() }
    }

    fn node(&mut self) -> &mut Node {
        broken(self.cluster)
    }

    /// Starts the node with its fault and proves the cause, then the mending.
    fn prove(&mut self, rule: &str, mend: impl FnOnce(&mut Node)) {
        self.prove_with(rule, |cluster| mend(broken(cluster)));
    }

    /// The fault is the value of an option.
    fn prove_option(&mut self, rule: &str, option: &str, value: &str) {
        let right = self.node().options.clone();
        self.node().set(option, value);
        self.prove(rule, |node| node.options = right);
    }

    /// The fault is what `spoil` does to a file of the node.
    fn prove_file(&mut self, rule: &str, name: &str, spoil: impl FnOnce(&Path) -> std::io::Result<()>) {
        let file = self.node().folder.join(name);
        let right = fs::read(&file).expect("a file");
        spoil(&file).expect("ours");
        self.prove(rule, |_| {
            fs::write(&file, right).expect("written");
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("ours");
            give_to_server(&file);
        });
    }

    fn prove_with(&mut self, rule: &str, mend: impl FnOnce(&mut Cluster)) {
        let since = next_second();
        self.node().start_in_vain();
        let window = [since, next_second()];
        // What the mending writes has to lie beyond it.
        next_second();
        let analyzed = self.run("analyze", &window);
        let first = &analyzed["diagnoses"][0];
        assert_eq!((&first["rule"], &first["node"]), (&rule.into(), &BROKEN.into()), "{}", told(&analyzed));

        let typed = Typed::new(first);
        typed.says_yes(self.cluster);
        if BY_HAND.contains(&rule) {
            mend(self.cluster);
            self.node().write_configuration();
            return typed.says_no(self.cluster);
        }

        let verified = self.run("verify", &window);
        let first = &verified["diagnoses"][0];
        assert_eq!(
            (&first["rule"], &first["verified"]["says"]),
            (&rule.into(), &"confirmed".into()),
            "{}",
            told(&verified)
        );

        mend(self.cluster);
        self.node().write_configuration();
        typed.says_no(self.cluster);
        let mended = self.run("verify", &window);
        let all = mended["diagnoses"].as_array().expect("a list");
        let own = all
            .iter()
            .find(|one| one["rule"] == rule)
            .unwrap_or_else(|| panic!("{rule} is told no more: {}", told(&mended)));
        assert_eq!(own["verified"]["says"], "refuted", "{}", own["verified"]);
    }

    fn run(&self, command: &str, [since, until]: &[String; 2]) -> Value {
        let mut program = self.sandbox.command();
        program.args([command, "--format=json", "--since", since, "--until", until]);
        if command == "verify" {
            program.arg("--yes");
        }
        for node in &self.cluster.nodes {
            program.arg(node.log());
            if command == "verify" {
                program.arg(format!("--config={}={}", node.name, node.configuration().display()));
            }
        }
        let output = program.output().expect("it runs");
        let told = String::from_utf8_lossy(&output.stderr);
        serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{command}: {error}: {told}"))
    }
}

/// Waits for the next second, since logs tell no parts of it: what is before and after can be told apart by it.
fn next_second() -> String {
    let next = Local::now() + TimeDelta::seconds(1);
    sleep(Duration::from_millis(1000));
    next.format("%Y-%m-%d %H:%M:%S").to_string()
}

/// What was found, in short.
fn told(document: &Value) -> String {
    let one = |one: &Value| format!("{} on {}: {} {}\n", one["rule"], one["node"], one["cause"], one["verified"]);
    document["diagnoses"].as_array().expect("a list").iter().map(one).collect()
}

#[test]
fn certificates_and_keys() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    let authority = cluster.use_tls();
    let other = cluster.authority("Another CA");
    cluster.start();
    let mut case = Case::new(&mut cluster);
    case.node().stop();

    case.node().certify(&authority, EXPIRED);
    case.prove("tls-peer-certificate-expired", |node| node.certify(&authority, VALID));

    case.node().certify(&other, VALID);
    case.prove("tls-peer-certificate-untrusted", |node| node.certify(&authority, VALID));

    let key = case.node().folder.join("key.pem");
    let mode = |mode| fs::set_permissions(&key, fs::Permissions::from_mode(mode)).expect("ours");
    mode(0o000);
    case.prove("tls-file-unreadable", |_| mode(0o600));

    let certificate = case.node().folder.join("cert.pem");
    let right = fs::read(&certificate).expect("a certificate");
    fs::copy(case.cluster.nodes[0].folder.join("cert.pem"), &certificate).expect("copied");
    case.prove("tls-key-certificate-mismatch", |_| fs::write(&certificate, &right).expect("written"));

    case.node().set_provider("socket.ssl_cipher", "AES256-STRONG");
    case.prove("tls-cipher-list-invalid", |node| {
        node.set_provider("socket.ssl_cipher", "ECDHE-ECDSA-AES256-GCM-SHA384")
    });
    case.node().start();
    case.node().wait_until_synced();
}

#[test]
fn names_ports_and_options() {
    let Some(mut cluster) = Cluster::new(2).filter(|_| are_there_for_checks()) else { return };
    cluster.start();
    let first = cluster.nodes[0].address;
    let mut case = Case::new(&mut cluster);
    case.node().stop();

    let mut block = Some(Block::new(first, GROUP_PORT));
    case.prove("peers-do-not-answer", |_| drop(block.take()));

    case.node().set("wsrep_cluster_name", "life");
    case.prove("cluster-name-mismatch", |node| node.set("wsrep_cluster_name", "live"));

    let members = case.node().options["wsrep_cluster_address"].clone();
    case.node().set("wsrep_cluster_address", "gcomm://db1.galera.invalid");
    case.prove("all-peer-names-unresolved", |node| node.set("wsrep_cluster_address", &members));

    case.node().set_provider("gcs.fc_limits", "64");
    case.prove("provider-option-unknown", |node| drop(node.provider_options.remove("gcs.fc_limits")));

    case.node().set("wsrep_sst_method", "xtrabackup-v3");
    case.node().forget_data();
    case.prove("sst-method-unknown", |node| node.set("wsrep_sst_method", "rsync"));
    case.node().start();
    case.node().wait_until_synced();
}

fn garble(file: &Path) -> std::io::Result<()> {
    fs::write(file, "something else\n")
}

fn close(file: &Path) -> std::io::Result<()> {
    std::os::unix::fs::chown(file, Some(0), Some(0))?;
    fs::set_permissions(file, fs::Permissions::from_mode(0o600))
}

#[test]
fn files_of_tls() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    let authority = cluster.use_tls();
    cluster.start();
    let mut case = Case::new(&mut cluster);
    case.node().stop();

    case.prove_file("tls-file-missing", "cert.pem", |file| fs::remove_file(file));
    case.prove_file("tls-certificate-not-pem", "cert.pem", garble);
    case.prove_file("tls-key-not-pem", "key.pem", garble);
    case.prove_file("tls-ca-file-without-certificate", "ca.pem", garble);

    let right = case.node().provider_options.clone();
    case.node().provider_options.remove("socket.ssl_key");
    case.prove("tls-options-incomplete", |node| node.provider_options = right);

    for (rule, key) in [("tls-own-key-too-small", "rsa:512"), ("tls-peer-certificate-self-signed", "rsa:2048")] {
        let request = format!("req -x509 -nodes -subj /CN=node2 -keyout key.pem -out cert.pem -newkey {key}");
        finish(Command::new("openssl").args(request.split(' ')).current_dir(&case.node().folder));
        case.prove(rule, |node| node.certify(&authority, VALID));
    }

    case.node().certify(&authority, 3..90);
    case.prove("tls-peer-certificate-not-yet-valid", |node| node.certify(&authority, VALID));
}

#[test]
fn files_of_the_provider_and_a_port() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    cluster.nodes[0].set_provider("pc.weight", "3");
    cluster.start();
    let mut case = Case::new(&mut cluster);
    case.node().stop();
    let library = case.node().folder.join("libgalera_smm.so");
    fs::copy(PROVIDER, &library).expect("copied");
    case.node().set("wsrep_provider", &library.display().to_string());

    case.prove_file("library-missing", "libgalera_smm.so", |file| fs::remove_file(file));
    case.prove_file("library-invalid", "libgalera_smm.so", garble);
    case.prove_file("library-unreadable", "libgalera_smm.so", close);
    case.prove_file("state-file-permission-denied", "data/grastate.dat", close);
    case.prove_file("gcache-file-not-accessible", "data/galera.cache", close);

    // The last one here: the server joins before it fails, and its peer is long in getting over that.
    let other_program = TcpListener::bind((case.node().address, 3307)).expect("a free port");
    case.node().set("port", "3307");
    case.prove("sql-port-in-use", |_| drop(other_program));
}

#[test]
fn options_of_the_server() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    // The last of these stops the server only after it has joined, which must not cost the quorum.
    cluster.nodes[0].set_provider("pc.weight", "3");
    cluster.start();
    let first = cluster.nodes[0].address.to_string();
    let mut case = Case::new(&mut cluster);
    case.node().stop();

    case.cluster.nodes[0].stop();
    case.prove_with("peers-refuse-connection", |cluster| {
        cluster.nodes[0].bootstrap();
        cluster.nodes[0].wait_until_synced();
    });

    case.prove_option("cluster-address-without-scheme", "wsrep_cluster_address", &first);

    case.node().set_provider("gcs.fc_limit", "many");
    case.prove("provider-option-bad-value", |node| node.set_provider("gcs.fc_limit", "64"));

    case.prove_option("server-variable-unknown", "wsrep_nod_name", "db2");
}

#[test]
fn a_full_disk() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    cluster.start();
    let mut case = Case::new(&mut cluster);
    case.node().stop();
    let folder = case.node().folder.join("cache");
    let _disk = Disk::new(&folder, "16m");
    let other_file = folder.join("backup.tar");
    fs::write(&other_file, vec![1; 14 << 20]).expect("it fits");
    case.node().set_provider("gcache.dir", &folder.display().to_string());
    case.prove("gcache-no-space", |_| fs::remove_file(&other_file).expect("it was there"));
    case.node().start();
    case.node().wait_until_synced();
}

#[test]
fn all_nodes_down() {
    let Some(mut cluster) = Cluster::new(2) else { return };
    cluster.start();
    let mut case = Case::new(&mut cluster);
    case.node().stop();
    let other = &mut case.cluster.nodes[0];
    other.stop();
    // As after a power cut: all nodes start by themselves, and each waits for the others.
    other.set_provider("pc.wait_prim_timeout", "PT50S");
    other.start();
    case.prove_with("nobody-bootstrapped", |cluster| {
        let first = &mut cluster.nodes[0];
        first.kill("KILL");
        first.bootstrap();
        first.wait_until_synced();
    });
    case.node().start();
    case.node().wait_until_synced();
}

/// A small file system of its own.
struct Disk(PathBuf);

impl Disk {
    fn new(folder: &Path, size: &str) -> Self {
        fs::create_dir(folder).expect("a new folder");
        let options = format!("size={size},mode=0777");
        let status = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "disk"]).arg(folder).status();
        assert!(status.expect("mount runs").success(), "root can mount");
        Self(folder.to_path_buf())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Also with a server on it: its own end comes later.
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).status();
    }
}
