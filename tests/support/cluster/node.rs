//! Configures, starts, queries and stops one real MariaDB server of a test cluster. Every failure panics.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs::{self, OpenOptions};
use std::net::Ipv4Addr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::certificates::{TestCa, VALID};
use super::release::ServerRelease;
use super::tools::{PROVIDER_LIBRARY, chown_to_server, command_as_server, run};
use crate::support::wait::{TimedChild as _, TimedCommand as _};

/// TCP port of Galera group communication.
pub(crate) const GROUP_PORT: u16 = 4567;

/// Time limit for waiting on a server. It is far longer than any normal operation, so reaching it means a hang.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A server and its node directory, which holds `data`, `log/error.log`, `my.cnf`, and with TLS also `cert.pem`,
/// `key.pem` and `ca.pem`. Dropping the node kills the server.
pub(crate) struct TestNode {
    pub name: String,
    /// The MariaDB release that the next start runs.
    pub release: ServerRelease,
    pub address: Ipv4Addr,
    pub directory: PathBuf,
    /// Options of the `[mariadbd]` group of `my.cnf`.
    pub options: BTreeMap<String, String>,
    /// Options that are joined into `wsrep_provider_options`.
    pub provider_options: BTreeMap<String, String>,
    /// Lines appended to `my.cnf`. They must include their own group headers.
    pub extra_config: String,
    /// The server process, from its start until its exit has been awaited.
    server: Option<Child>,
    /// How the last awaited server process ended.
    last_exit: Option<ExitStatus>,
    /// Length of the error log in bytes when the server was last started.
    log_offset_at_start: usize,
}

impl TestNode {
    /// Creates the node directory in `parent` and the default options. `cluster_addresses` lists all nodes, including
    /// this one.
    pub(super) fn new(
        release: &ServerRelease,
        parent: &Path,
        name: &str,
        address: Ipv4Addr,
        cluster_addresses: &[Ipv4Addr],
    ) -> Self {
        let directory = parent.join(name);
        fs::create_dir_all(directory.join("log")).expect("a folder");
        let members: Vec<String> = cluster_addresses.iter().map(Ipv4Addr::to_string).collect();
        let path = |file: &str| directory.join(file).display().to_string();
        let options = [
            ("datadir", path("data")),
            // A starting server removes all temporary tables in `tmpdir`, including those of other servers, so each
            // node needs its own.
            ("tmpdir", directory.display().to_string()),
            ("socket", path("mysqld.sock")),
            ("pid_file", path("mysqld.pid")),
            ("log_error", path("log/error.log")),
            ("bind_address", address.to_string()),
            ("port", "3306".to_owned()),
            ("binlog_format", "ROW".to_owned()),
            ("innodb_autoinc_lock_mode", "2".to_owned()),
            ("innodb_buffer_pool_size", "16M".to_owned()),
            ("innodb_flush_log_at_trx_commit", "0".to_owned()),
            ("innodb_log_file_size", "4M".to_owned()),
            ("max_connections", "20".to_owned()),
            ("performance_schema", "OFF".to_owned()),
            ("skip_name_resolve", "ON".to_owned()),
            ("wsrep_on", "ON".to_owned()),
            ("wsrep_provider", PROVIDER_LIBRARY.to_owned()),
            ("wsrep_cluster_name", "live".to_owned()),
            ("wsrep_cluster_address", format!("gcomm://{}", members.join(","))),
            ("wsrep_node_name", name.to_owned()),
            ("wsrep_node_address", address.to_string()),
            ("wsrep_sst_method", "rsync".to_owned()),
        ];
        let provider_options = [
            ("gcache.size", "4M".to_owned()),
            ("gmcast.listen_addr", format!("tcp://{address}:{GROUP_PORT}")),
            ("ist.recv_addr", format!("{address}:4568")),
        ];
        let to_owned_key = |(key, value): (&str, String)| (key.to_owned(), value);
        Self {
            name: name.to_owned(),
            release: release.clone(),
            address,
            options: options.into_iter().map(to_owned_key).collect(),
            provider_options: provider_options.into_iter().map(to_owned_key).collect(),
            extra_config: String::new(),
            server: None,
            last_exit: None,
            log_offset_at_start: 0,
            directory,
        }
    }

    /// Returns the path of the data directory.
    pub(crate) fn data_dir(&self) -> PathBuf {
        self.directory.join("data")
    }

    /// Empties the data directory, so that the node needs an SST to join.
    pub(crate) fn wipe_data_dir(&self) {
        fs::remove_dir_all(self.data_dir()).expect("removed");
        fs::create_dir(self.data_dir()).expect("a folder");
        chown_to_server(&self.directory);
    }

    /// Returns the path of the error log.
    pub(crate) fn log_path(&self) -> PathBuf {
        self.directory.join("log/error.log")
    }

    /// Returns the path of `my.cnf`.
    pub(crate) fn config_path(&self) -> PathBuf {
        self.directory.join("my.cnf")
    }

    /// Sets a server option for the next start.
    pub(crate) fn set_option(&mut self, option: &str, value: &str) {
        self.options.insert(option.to_owned(), value.to_owned());
    }

    /// Sets a Galera provider option for the next start.
    pub(crate) fn set_provider_option(&mut self, option: &str, value: &str) {
        self.provider_options.insert(option.to_owned(), value.to_owned());
    }

    /// Enables TLS for replication traffic, with a valid certificate issued by `ca`.
    pub(super) fn enable_tls(&mut self, ca: &TestCa) {
        fs::copy(ca.certificate_path(), self.directory.join("ca.pem")).expect("copied");
        self.issue_certificate(ca, VALID);
        self.set_provider_option("socket.ssl", "YES");
        for (option, file) in [("ca", "ca.pem"), ("cert", "cert.pem"), ("key", "key.pem")] {
            self.set_provider_option(&format!("socket.ssl_{option}"), &self.directory.join(file).display().to_string());
        }
    }

    /// Replaces the key and certificate. `days` is the validity period in days from now. A running server keeps using
    /// the old ones.
    pub(crate) fn issue_certificate(&self, ca: &TestCa, days: Range<i64>) {
        ca.issue(&self.directory, &self.name, self.address, days);
        chown_to_server(&self.directory);
    }

    /// Starts the server with `--wsrep-new-cluster`, without waiting for it to be ready.
    pub(crate) fn bootstrap(&mut self) {
        self.launch(&["--wsrep-new-cluster"]);
    }

    /// Starts the server without waiting for it to be ready. The server is killed when the calling thread ends.
    pub(crate) fn start(&mut self) {
        self.launch(&[]);
    }

    /// Starts a server that cannot reach a primary component, and waits until it aborts. The timeout is reduced from 30
    /// to 6 seconds.
    pub(crate) fn start_without_primary(&mut self) {
        const TIMEOUT_OPTION: &str = "pc.wait_prim_timeout";
        self.set_provider_option(TIMEOUT_OPTION, "PT6S");
        self.start();
        self.provider_options.remove(TIMEOUT_OPTION);
        self.wait_for_exit();
    }

    fn launch(&mut self, arguments: &[&str]) {
        assert!(self.server.is_none(), "{} runs", self.name);
        self.write_config();
        // Like `mysqld_safe`, send stdout and stderr to the error log, to capture what the server prints before it
        // opens the log.
        let log = OpenOptions::new().append(true).create(true).open(self.log_path()).expect("a log");
        chown_to_server(&self.directory.join("log"));
        self.log_offset_at_start = self.log_text().len();
        let server = command_as_server(&self.release, "mariadbd")
            .arg(format!("--defaults-file={}", self.config_path().display()))
            .args(arguments)
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a file"))
            .stderr(log)
            .spawn();
        self.server = Some(server.expect("it starts"));
    }

    /// Writes the current options to `my.cnf`. Every start does this too.
    pub(crate) fn write_config(&self) {
        fs::write(self.config_path(), self.my_cnf()).expect("written");
    }

    fn my_cnf(&self) -> String {
        let mut text = "[mariadbd]\n".to_owned();
        for (key, value) in &self.options {
            let _ = writeln!(text, "{key} = {value}");
        }
        let provider: Vec<String> = self.provider_options.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let _ = writeln!(text, "wsrep_provider_options = \"{}\"", provider.join(";"));
        let _ = writeln!(text, "[client]\nuser = root\nsocket = {}", self.options["socket"]);
        text + &self.extra_config
    }

    /// Returns the current contents of the error log, or an empty string if it does not exist.
    pub(crate) fn log_text(&self) -> String {
        String::from_utf8_lossy(&fs::read(self.log_path()).unwrap_or_default()).into_owned()
    }

    /// Waits until `expected` is logged after the last start. Panics if the server exits first or [`TIMEOUT`] passes.
    pub(crate) fn wait_for(&mut self, expected: &str) {
        let started = Instant::now();
        loop {
            let has_exited = self.server.as_mut().is_none_or(|server| server.try_wait().expect("a process").is_some());
            let text = self.log_text();
            let since_start = text.get(self.log_offset_at_start..).unwrap_or(&text);
            if since_start.contains(expected) {
                return;
            }
            assert!(
                !has_exited && started.elapsed() < TIMEOUT,
                "{} never logged {expected:?}: {since_start}",
                self.name
            );
            sleep(Duration::from_millis(20));
        }
    }

    /// Waits until the server has logged that it is SYNCED since its last start.
    pub(crate) fn wait_until_synced(&mut self) {
        self.wait_for("Synchronized with group, ready for connections");
    }

    /// Runs an SQL statement as root and returns the rows, tab-separated and without column names.
    pub(crate) fn sql(&self, statement: &str) -> String {
        let defaults = format!("--defaults-file={}", self.config_path().display());
        run("mariadb", [&defaults, "--batch", "--skip-column-names", "--execute", statement])
    }

    /// Like [`Self::sql`], but returns `None` if the statement fails or takes more than ten seconds.
    pub(crate) fn try_sql(&self, statement: &str) -> Option<String> {
        let defaults = format!("--defaults-file={}", self.config_path().display());
        let arguments = ["10", "mariadb", &defaults, "--batch", "--skip-column-names", "--execute", statement];
        let output = Command::new("timeout").args(arguments).timed_output().expect("the client starts");
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Sends the named signal (such as `STOP`) to the server without waiting. Does nothing if no server runs.
    pub(crate) fn signal(&self, signal: &str) {
        if let Some(server) = &self.server {
            run("kill", ["-s", signal, &server.id().to_string()]);
        }
    }

    /// Returns the id of the server process. Panics if none was started.
    pub(crate) fn process_id(&self) -> u32 {
        self.server.as_ref().expect("a server").id()
    }

    /// Returns how the last server process ended, or `None` if it still runs or none was started. Once it has ended,
    /// this kills any child processes that it left behind.
    pub(crate) fn exit_status(&mut self) -> Option<ExitStatus> {
        if let Some(server) = &mut self.server {
            self.last_exit = server.try_wait().expect("a process");
            if self.last_exit.is_some() {
                kill_session(server);
                self.server = None;
            }
        }
        self.last_exit
    }

    /// Returns whether a server process has been started and has not ended.
    pub(crate) fn is_running(&mut self) -> bool {
        self.exit_status();
        self.server.is_some()
    }

    /// Returns whether the process table shows the server as stopped by a signal.
    pub(crate) fn is_frozen(&self) -> bool {
        let Some(server) = &self.server else { return false };
        let status = fs::read_to_string(format!("/proc/{}/status", server.id())).unwrap_or_default();
        status.contains("\nState:\tT")
    }

    /// Shuts the server down cleanly with SIGTERM and waits for it to exit.
    pub(crate) fn stop(&mut self) -> ExitStatus {
        self.kill("TERM")
    }

    /// Sends the named signal (such as `KILL`) to the server and waits for it to exit.
    pub(crate) fn kill(&mut self, signal: &str) -> ExitStatus {
        self.signal(signal);
        self.wait_for_exit()
    }

    /// Waits for the server to exit, then kills any child processes it left behind. Panics after [`TIMEOUT`].
    pub(crate) fn wait_for_exit(&mut self) -> ExitStatus {
        assert!(self.server.is_some(), "{} does not run", self.name);
        let started = Instant::now();
        loop {
            if let Some(status) = self.exit_status() {
                return status;
            }
            assert!(started.elapsed() < TIMEOUT, "{} does not exit: {}", self.name, self.log_text());
            sleep(Duration::from_millis(20));
        }
    }
}

impl Drop for TestNode {
    fn drop(&mut self) {
        if let Some(server) = &mut self.server {
            kill_session(server);
            let _ = server.kill();
            let _ = server.timed_wait();
        }
    }
}

/// Kills all processes in the server's session, so that SST scripts end with their server as they do under systemd.
fn kill_session(server: &Child) {
    let _ = Command::new("pkill").args(["-KILL", "-s", &server.id().to_string()]).timed_status();
}
