//! Injects thirty faults into real clusters and tests each from the log to the confirmation.
//!
//! `analyze` must name the root cause. The diagnosis's first check command, run exactly as printed, must give the
//! confirming output while the fault exists and the refuting output after the fix. `verify` must confirm and refute the
//! diagnosis in the same way.
//!
//! If MariaDB is not installed, the tests print a notice and pass; see CONTRIBUTING.md.

mod manual_check;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use chrono::{Local, TimeDelta};
use manual_check::ManualCheck;
use serde_json::Value;

use crate::support::Sandbox;
use crate::support::cluster::tools::{CHECK_PROGRAMS, PROVIDER_LIBRARY, chown_to_server, run_checked};
use crate::support::cluster::{EXPIRED, GROUP_PORT, PortBlock, TestCluster, TestNode, VALID};
use crate::support::prerequisites::require_programs;
use crate::support::wait::TimedCommand as _;

/// A cluster in which faults are injected, one after another, that keep one node from starting.
struct FaultScenario<'a> {
    cluster: &'a mut TestCluster,
    sandbox: Sandbox,
}

/// Name of the node into which the faults are injected.
const FAULTY_NODE: &str = "node2";

/// Rules that have no condition for `verify` to decide, so only their printed check command is tested.
const RULES_WITHOUT_CONDITION: &[&str] = &["tls-options-incomplete", "library-invalid"];

fn faulty_node(cluster: &mut TestCluster) -> &mut TestNode {
    cluster.nodes.iter_mut().find(|node| node.name == FAULTY_NODE).expect("the node")
}

impl<'a> FaultScenario<'a> {
    fn new(cluster: &'a mut TestCluster) -> Self {
        Self { cluster, sandbox: Sandbox::new() }
    }

    fn node(&mut self) -> &mut TestNode {
        faulty_node(self.cluster)
    }

    /// Like [`Self::assert_cluster_fault`], for a fix that changes only the faulty node.
    fn assert_fault(&mut self, rule: &str, fix: impl FnOnce(&mut TestNode)) {
        self.assert_cluster_fault(rule, |cluster| fix(faulty_node(cluster)));
    }

    /// Sets a server option to a bad value and asserts that `rule` is diagnosed. The fix restores the options.
    fn assert_option_fault(&mut self, rule: &str, option: &str, value: &str) {
        let original = self.node().options.clone();
        self.node().set_option(option, value);
        self.assert_fault(rule, |node| node.options = original);
    }

    /// Applies `damage` to the node's file `name` and asserts that `rule` is diagnosed. The fix restores the file's
    /// contents, mode and owner.
    fn assert_file_fault(&mut self, rule: &str, name: &str, damage: impl FnOnce(&Path) -> std::io::Result<()>) {
        let file = self.node().directory.join(name);
        let original = fs::read(&file).expect("a file");
        damage(&file).expect("the file is writable");
        self.assert_fault(rule, |_| {
            fs::write(&file, original).expect("written");
            fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).expect("the test owns the file");
            chown_to_server(&file);
        });
    }

    /// Starts the faulty node, which must fail, and asserts that `rule` is the first diagnosis and is confirmed. Then
    /// applies `fix` and asserts that the diagnosis is refuted.
    fn assert_cluster_fault(&mut self, rule: &str, fix: impl FnOnce(&mut TestCluster)) {
        let since = wait_for_next_second();
        self.node().start_without_primary();
        let window = [since, wait_for_next_second()];
        // Anything that the fix causes to be logged must fall after the analyzed time window.
        wait_for_next_second();
        let analyzed = self.run("analyze", &window);
        let first = &analyzed["diagnoses"][0];
        assert_eq!((&first["rule"], &first["node"]), (&rule.into(), &FAULTY_NODE.into()), "{}", summarize(&analyzed));

        let manual_check = ManualCheck::new(first);
        manual_check.assert_confirms(self.cluster);
        if RULES_WITHOUT_CONDITION.contains(&rule) {
            fix(self.cluster);
            self.node().write_config();
            return manual_check.assert_refutes(self.cluster);
        }

        let verified = self.run("verify", &window);
        let first = &verified["diagnoses"][0];
        assert_eq!(
            (&first["rule"], &first["verified"]["result"]),
            (&rule.into(), &"confirmed".into()),
            "{}",
            summarize(&verified)
        );

        fix(self.cluster);
        self.node().write_config();
        manual_check.assert_refutes(self.cluster);
        let after_fix = self.run("verify", &window);
        let diagnoses = after_fix["diagnoses"].as_array().expect("a list");
        let diagnosis = diagnoses
            .iter()
            .find(|diagnosis| diagnosis["rule"] == rule)
            .unwrap_or_else(|| panic!("{rule} is no longer reported: {}", summarize(&after_fix)));
        assert_eq!(diagnosis["verified"]["result"], "refuted", "{}", diagnosis["verified"]);
    }

    /// Runs the subcommand `command` on all logs, limited to the time window, and returns its JSON output.
    fn run(&self, command: &str, [since, until]: &[String; 2]) -> Value {
        let mut program = self.sandbox.command();
        program.args([command, "--format=json", "--since", since, "--until", until]);
        if command == "verify" {
            program.arg("--yes");
        }
        for node in &self.cluster.nodes {
            program.arg(node.log_path());
            if command == "verify" {
                program.arg(format!("--config={}={}", node.name, node.config_path().display()));
            }
        }
        let output = program.timed_output().expect("it runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        serde_json::from_slice(&output.stdout).unwrap_or_else(|error| panic!("{command}: {error}: {stderr}"))
    }
}

/// Sleeps for one second and returns the local time. Log timestamps have whole seconds only, so this gives a boundary
/// between earlier and later lines.
fn wait_for_next_second() -> String {
    let next = Local::now() + TimeDelta::seconds(1);
    sleep(Duration::from_millis(1000));
    next.format("%Y-%m-%d %H:%M:%S").to_string()
}

/// Formats one line per diagnosis, for assertion messages.
fn summarize(document: &Value) -> String {
    let summary_line = |diagnosis: &Value| {
        format!("{} on {}: {} {}\n", diagnosis["rule"], diagnosis["node"], diagnosis["cause"], diagnosis["verified"])
    };
    document["diagnoses"].as_array().expect("a list").iter().map(summary_line).collect()
}

#[test]
#[ignore = "needs root and MariaDB"]
fn certificate_and_key_faults_are_diagnosed() {
    let mut cluster = TestCluster::new(2);
    let ca = cluster.enable_tls();
    let other_ca = cluster.create_ca("Another CA");
    cluster.start();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();

    case.node().issue_certificate(&ca, EXPIRED);
    case.assert_fault("tls-peer-certificate-expired", |node| node.issue_certificate(&ca, VALID));

    case.node().issue_certificate(&other_ca, VALID);
    case.assert_fault("tls-peer-certificate-untrusted", |node| node.issue_certificate(&ca, VALID));

    let key = case.node().directory.join("key.pem");
    let set_mode = |mode| fs::set_permissions(&key, fs::Permissions::from_mode(mode)).expect("the test owns the file");
    set_mode(0o000);
    case.assert_fault("tls-file-unreadable", |_| set_mode(0o600));

    let certificate = case.node().directory.join("cert.pem");
    let original = fs::read(&certificate).expect("a certificate");
    fs::copy(case.cluster.nodes[0].directory.join("cert.pem"), &certificate).expect("copied");
    case.assert_fault("tls-key-certificate-mismatch", |_| fs::write(&certificate, &original).expect("written"));

    case.node().set_provider_option("socket.ssl_cipher", "AES256-STRONG");
    case.assert_fault("tls-cipher-list-invalid", |node| {
        node.set_provider_option("socket.ssl_cipher", "ECDHE-ECDSA-AES256-GCM-SHA384")
    });
    case.node().start();
    case.node().wait_until_synced();
}

#[test]
#[ignore = "needs root and MariaDB"]
fn name_port_and_option_faults_are_diagnosed() {
    require_programs(&CHECK_PROGRAMS);
    let mut cluster = TestCluster::new(2);
    cluster.start();
    let first_address = cluster.nodes[0].address;
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();

    let mut block = Some(PortBlock::new(first_address, GROUP_PORT));
    case.assert_fault("peers-do-not-answer", |_| drop(block.take()));

    case.node().set_option("wsrep_cluster_name", "life");
    case.assert_fault("cluster-name-mismatch", |node| node.set_option("wsrep_cluster_name", "live"));

    let members = case.node().options["wsrep_cluster_address"].clone();
    case.node().set_option("wsrep_cluster_address", "gcomm://db1.galera.invalid");
    case.assert_fault("all-peer-names-unresolved", |node| node.set_option("wsrep_cluster_address", &members));

    // The next start fails too early to show that these faults are over, and `--since` hides no open fault.
    case.node().start();
    case.node().wait_until_synced();
    case.node().stop();

    case.node().set_provider_option("gcs.fc_limits", "64");
    case.assert_fault("provider-option-unknown", |node| drop(node.provider_options.remove("gcs.fc_limits")));

    case.node().set_option("wsrep_sst_method", "xtrabackup-v3");
    case.node().wipe_data_dir();
    case.assert_fault("sst-method-unknown", |node| node.set_option("wsrep_sst_method", "rsync"));
    case.node().start();
    case.node().wait_until_synced();
}

fn overwrite_with_garbage(file: &Path) -> std::io::Result<()> {
    fs::write(file, "something else\n")
}

fn restrict_to_root(file: &Path) -> std::io::Result<()> {
    std::os::unix::fs::chown(file, Some(0), Some(0))?;
    fs::set_permissions(file, fs::Permissions::from_mode(0o600))
}

#[test]
#[ignore = "needs root and MariaDB"]
fn tls_file_faults_are_diagnosed() {
    let mut cluster = TestCluster::new(2);
    let ca = cluster.enable_tls();
    cluster.start();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();

    case.assert_file_fault("tls-file-missing", "cert.pem", |file| fs::remove_file(file));
    case.assert_file_fault("tls-certificate-not-pem", "cert.pem", overwrite_with_garbage);
    case.assert_file_fault("tls-key-not-pem", "key.pem", overwrite_with_garbage);
    case.assert_file_fault("tls-ca-file-without-certificate", "ca.pem", overwrite_with_garbage);

    let original = case.node().provider_options.clone();
    case.node().provider_options.remove("socket.ssl_key");
    case.assert_fault("tls-options-incomplete", |node| node.provider_options = original);

    for (rule, key) in [("tls-own-key-too-small", "rsa:512"), ("tls-peer-certificate-self-signed", "rsa:2048")] {
        let request = format!("req -x509 -nodes -subj /CN=node2 -keyout key.pem -out cert.pem -newkey {key}");
        run_checked(Command::new("openssl").args(request.split(' ')).current_dir(&case.node().directory));
        case.assert_fault(rule, |node| node.issue_certificate(&ca, VALID));
    }

    case.node().issue_certificate(&ca, 3..90);
    case.assert_fault("tls-peer-certificate-not-yet-valid", |node| node.issue_certificate(&ca, VALID));
}

#[test]
#[ignore = "needs root and MariaDB"]
fn provider_file_faults_and_busy_port_are_diagnosed() {
    let mut cluster = TestCluster::new(2);
    cluster.nodes[0].set_provider_option("pc.weight", "3");
    cluster.start();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();
    let library = case.node().directory.join("libgalera_smm.so");
    fs::copy(PROVIDER_LIBRARY, &library).expect("copied");
    case.node().set_option("wsrep_provider", &library.display().to_string());

    case.assert_file_fault("library-missing", "libgalera_smm.so", |file| fs::remove_file(file));
    case.assert_file_fault("library-invalid", "libgalera_smm.so", overwrite_with_garbage);
    case.assert_file_fault("library-unreadable", "libgalera_smm.so", restrict_to_root);
    case.assert_file_fault("state-file-permission-denied", "data/grastate.dat", restrict_to_root);
    case.assert_file_fault("gcache-file-not-accessible", "data/galera.cache", restrict_to_root);

    // This fault comes last: the server joins the cluster before it fails, and its peer takes a long time to recover
    // from that.
    let other_program = TcpListener::bind((case.node().address, 3307)).expect("a free port");
    case.node().set_option("port", "3307");
    case.assert_fault("sql-port-in-use", |_| drop(other_program));
}

#[test]
#[ignore = "needs root and MariaDB"]
fn invalid_options_and_a_start_without_peers_are_diagnosed() {
    let mut cluster = TestCluster::new(2);
    // The last fault stops the server only after it has joined. The extra weight keeps node1 from losing quorum then.
    cluster.nodes[0].set_provider_option("pc.weight", "3");
    cluster.start();
    let first_address = cluster.nodes[0].address.to_string();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();

    case.cluster.nodes[0].stop();
    case.assert_cluster_fault("no-primary-to-join", |cluster| {
        cluster.nodes[0].bootstrap();
        cluster.nodes[0].wait_until_synced();
    });

    case.assert_option_fault("cluster-address-without-scheme", "wsrep_cluster_address", &first_address);

    case.node().set_provider_option("gcs.fc_limit", "many");
    case.assert_fault("provider-option-bad-value", |node| node.set_provider_option("gcs.fc_limit", "64"));

    case.assert_option_fault("server-variable-unknown", "wsrep_nod_name", "db2");
}

#[test]
#[ignore = "needs root and MariaDB"]
fn full_disk_is_diagnosed() {
    let mut cluster = TestCluster::new(2);
    cluster.start();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();
    let directory = case.node().directory.join("cache");
    let _disk = TmpfsMount::new(&directory, "16m");
    let other_file = directory.join("backup.tar");
    fs::write(&other_file, vec![1; 14 << 20]).expect("it fits");
    case.node().set_provider_option("gcache.dir", &directory.display().to_string());
    case.assert_fault("gcache-no-space", |_| fs::remove_file(&other_file).expect("it was there"));
    case.node().start();
    case.node().wait_until_synced();
}

#[test]
#[ignore = "needs root and MariaDB"]
fn missing_bootstrap_is_diagnosed() {
    let mut cluster = TestCluster::new(2);
    cluster.start();
    let mut case = FaultScenario::new(&mut cluster);
    case.node().stop();
    let other = &mut case.cluster.nodes[0];
    other.stop();
    // Imitate a power outage: all nodes start without bootstrapping, and each waits for the others.
    other.set_provider_option("pc.wait_prim_timeout", "PT50S");
    other.start();
    case.assert_cluster_fault("nobody-bootstrapped", |cluster| {
        let first = &mut cluster.nodes[0];
        first.kill("KILL");
        first.bootstrap();
        first.wait_until_synced();
    });
    case.node().start();
    case.node().wait_until_synced();
}

/// A small tmpfs that is unmounted when this value is dropped.
struct TmpfsMount(PathBuf);

impl TmpfsMount {
    fn new(directory: &Path, size: &str) -> Self {
        fs::create_dir(directory).expect("a new directory");
        let options = format!("size={size},mode=0777");
        let status = Command::new("mount").args(["-t", "tmpfs", "-o", &options, "disk"]).arg(directory).timed_status();
        assert!(status.expect("mount runs").success(), "root can mount");
        Self(directory.to_path_buf())
    }
}

impl Drop for TmpfsMount {
    fn drop(&mut self) {
        // Unmount lazily, because a server that is stopped later may still use the file system.
        let _ = Command::new("umount").arg("--lazy").arg(&self.0).timed_status();
    }
}
