//! Test fixture for `verify`: a simulated node with one fault for each condition, which can be switched to a state in which
//! all faults are fixed.

use std::fs::{self, Permissions};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::thread::sleep;
use std::time::Duration;

use crate::support::cluster::certificates::{EXPIRED, TestCa, VALID};
use crate::support::cluster::tools::run;
use crate::support::prerequisites::{require_programs, require_root};
use crate::support::wait::{TimedChild as _, TimedCommand as _};
use crate::support::{RunOutput, Sandbox, run_command};

/// The default log, which the fixture's rule matches.
const DEFAULT_LOG: &str = "\
2024-01-01  9:00:00 0 [Note] WSREP: gcomm: connecting to group 'prod-x', peer '127.0.0.1:'
2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong
";

/// A sandbox with the node's files in `srv`, stub programs in `bin`, and one user-defined rule with the id `bench`.
pub(crate) struct VerifyFixture {
    sandbox: Sandbox,
    /// Whether the faults are currently fixed.
    fixed: bool,
    /// Two local ports. The first is closed and the second in use while the faults exist; fixing them swaps that.
    ports: [u16; 2],
    listeners: Vec<TcpListener>,
    /// Whether the node has the certificate and disk faults too, and a tmpfs is mounted at `srv/disk` for the latter.
    has_all_faults: bool,
}

impl VerifyFixture {
    /// Creates the node with the faults that need neither root nor `openssl`.
    pub(crate) fn new() -> Self {
        let sandbox = Sandbox::new();
        let create_dir = |name: &str| {
            fs::create_dir_all(sandbox.path(name)).expect("a folder");
            sandbox.path(name)
        };
        // The server's user must be able to traverse the directory.
        fs::set_permissions(sandbox.path(""), Permissions::from_mode(0o755)).expect("the test owns the file");
        for name in ["bin", "srv/data", "srv/disk", "srv/unwritable"] {
            // `verify` refuses to run programs from a group-writable directory.
            fs::set_permissions(create_dir(name), Permissions::from_mode(0o755)).expect("the test owns the file");
        }
        let free_port =
            || TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a free port").port();
        let ports = [free_port(), free_port()];
        let mut fixture = Self { sandbox, fixed: false, ports, listeners: Vec::new(), has_all_faults: false };
        fixture.set_fixed(false);
        fixture
    }

    /// Creates the node with the certificate and disk faults too. Panics without root or `openssl`.
    pub(crate) fn with_all_faults() -> Self {
        require_root();
        require_programs(&["openssl", "mount", "umount"]);
        let mut fixture = Self::new();
        let disk = fixture.path("srv/disk").display().to_string();
        run("mount", ["-t", "tmpfs", "-o", "size=1m,nr_inodes=10,ro", "bench", &disk]);
        fixture.has_all_faults = true;
        fixture.set_fixed(false);
        fixture
    }

    /// Returns the absolute path of `name` in the sandbox.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.sandbox.path(name)
    }

    /// Returns every condition, with its arguments, that the fixture can make both unmet and met.
    pub(crate) fn conditions(&self) -> Vec<String> {
        let root = self.path("srv").display().to_string();
        let [port, taken] = self.ports;
        let choose = |broken: &str, fixed: &str| if self.fixed { fixed.to_owned() } else { broken.to_owned() };
        let mut conditions = vec![
            "address-local 203.0.113.9".to_owned(),
            "cluster-complete".to_owned(),
            format!("file-exists {root}/missing"),
            format!("file-readable {root}/unreadable"),
            format!("file-writable {root}/unwritable"),
            format!("gcache-fits {root}/galera.cache 999999999999999"),
            format!("group-port-answers {}", choose("255.255.255.255:4567", &format!("127.0.0.1:{port}"))),
            format!("group-port-free 127.0.0.1:{taken}"),
            format!("group-port-open {}", choose("255.255.255.255:4567", &format!("127.0.0.1:{port}"))),
            format!("name-resolves {}", choose("no-such-host.invalid", "localhost")),
            "option-unset evs.no_such".to_owned(),
            "option-value wsrep_cluster_name prod-x".to_owned(),
            format!("port-free {taken}"),
            "primary-exists".to_owned(),
            "program-installed frobnicate".to_owned(),
            format!("provider-exists {root}/missing"),
            "provider-options evs.suspect_timeout 5s".to_owned(),
            "same-cluster-name prod prod-x".to_owned(),
            "server-installed frobnicate".to_owned(),
            "server-options innodb_wrong".to_owned(),
            "sst-script-installed warp".to_owned(),
        ];
        if self.has_all_faults {
            conditions.extend(self.certificate_and_disk_conditions());
        }
        conditions
    }

    /// Returns the conditions that only a fixture from [`Self::with_all_faults`] can make both unmet and met.
    pub(crate) fn certificate_and_disk_conditions(&self) -> Vec<String> {
        let root = self.path("srv").display().to_string();
        vec![
            format!("certificate-not-expired {root}/expired/cert.pem"),
            format!("certificate-well-formed {root}/garbage.pem"),
            format!("certificate-already-valid {root}/early/cert.pem"),
            format!("trusted-by-peers {root}/foreign/cert.pem {root}/ca.pem"),
            format!("certificate-strong {root}/weak.pem"),
            format!("certificate-for-both-roles {root}/usage.pem"),
            format!("key-usable-without-password {root}/encrypted.pem"),
            format!("key-well-formed {root}/garbage.pem"),
            format!("key-matches {root}/pair/cert.pem {root}/pair/other.pem"),
            format!("space {root}/disk"),
            format!("file-system-writable {root}/disk"),
            format!("inodes {root}/disk"),
        ]
    }

    /// Fixes all faults or introduces them, and rewrites the rule to test all conditions. The disk faults cannot be
    /// introduced again once they are fixed.
    pub(crate) fn set_fixed(&mut self, fixed: bool) {
        self.fixed = fixed;
        if self.has_all_faults {
            self.write_certificates();
        }
        let choose = |broken: &'static str, fixed: &'static str| if self.fixed { fixed } else { broken };
        let set_mode = |name: &str, broken, correct| {
            fs::set_permissions(self.path(name), Permissions::from_mode(if fixed { correct } else { broken }))
                .expect("the test owns the file");
        };
        for name in ["srv/open", "srv/unreadable"] {
            self.write(name, "x");
        }
        set_mode("srv/open", 0o644, 0o644);
        set_mode("srv/unreadable", 0o600, 0o644);
        set_mode("srv/unwritable", 0o755, 0o777);
        // A test machine may lack `ip` and `ss`.
        self.install_stub("ip", &format!("2: eth0 inet {}/24 scope global", choose("203.0.113.8", "203.0.113.9")));
        let listener = format!("\nLISTEN 0 1 127.0.0.1:{} *:* users:((\"nginx\",pid=9,fd=3))", self.ports[1]);
        self.install_stub("ss", &format!("State{}", if fixed { "" } else { &listener }));
        self.install_stub(
            "mariadb",
            &format!("wsrep_cluster_size\t1\nwsrep_cluster_status\t{}", choose("non-Primary", "Primary")),
        );
        if fixed {
            self.write("srv/missing", "x");
            self.install_stub("frobnicate", "");
            self.install_stub("wsrep_sst_warp", "");
        }
        self.write_option_file();
        let port = self.ports[usize::from(!fixed)];
        self.listeners.clear();
        // Retry, because a child that another test has just forked holds all sockets of this process until it calls
        // `exec`.
        let bind =
            |_| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|_| sleep(Duration::from_millis(50))).ok();
        self.listeners.push((0..200).find_map(bind).expect("still free"));
        if self.has_all_faults && fixed {
            run("mount", ["-o", "remount,rw,size=64m,nr_inodes=9999", &self.path("srv/disk").display().to_string()]);
        }
        self.write_conditions_rule(&self.conditions());
    }

    /// Writes the keys and certificates, each either faulty or valid.
    fn write_certificates(&self) {
        let create_ca = |name: &str| {
            fs::create_dir_all(self.path(name)).expect("a folder");
            TestCa::new(self.path(name), name)
        };
        let (trusted, untrusted) = (&create_ca("trusted-ca"), &create_ca("untrusted-ca"));
        let root = self.path("srv");
        let issue = |ca: &TestCa, name: &str, days| {
            fs::create_dir_all(root.join(name)).expect("a folder");
            ca.issue(&root.join(name), name, Ipv4Addr::LOCALHOST, days);
        };
        fs::copy(trusted.certificate_path(), root.join("ca.pem")).expect("copied");
        issue(trusted, "expired", if self.fixed { VALID } else { EXPIRED });
        issue(trusted, "early", if self.fixed { VALID } else { 3..90 });
        issue(if self.fixed { trusted } else { untrusted }, "foreign", VALID);
        issue(trusted, "pair", VALID);
        let (key, certificate) = (root.join("pair/key.pem"), root.join("pair/cert.pem"));
        let other = if self.fixed { &key } else { &root.join("early/key.pem") };
        fs::copy(other, root.join("pair/other.pem")).expect("copied");
        let text = |path: &Path| fs::read_to_string(path).expect("a file");
        let both = text(&certificate) + &text(&key);
        self.write("srv/garbage.pem", if self.fixed { &both } else { "garbage" });
        let self_signed = |name: &str, extra_arguments: &[&str]| {
            let path = root.join(name).display().to_string();
            let key = self.path("throw-away.pem").display().to_string();
            let request = ["req", "-x509", "-nodes", "-subj", "/CN=x", "-days", "9", "-keyout", &key, "-out", &path];
            run("openssl", request.iter().chain(extra_arguments));
        };
        self_signed("weak.pem", &["-newkey", if self.fixed { "rsa:2048" } else { "rsa:1024" }]);
        let usage = format!("extendedKeyUsage=serverAuth{}", if self.fixed { ",clientAuth" } else { "" });
        self_signed("usage.pem", &["-newkey", "rsa:2048", "-addext", &usage]);
        let (from, to) = (key.display().to_string(), root.join("encrypted.pem").display().to_string());
        let cipher: &[&str] = if self.fixed { &[] } else { &["-aes256", "-passout", "pass:secret"] };
        run("openssl", ["pkey", "-in", &from, "-out", &to].iter().chain(cipher));
    }

    /// Writes `my.cnf`, with either faulty or valid options. The server's user must exist everywhere and differ from
    /// the user who runs the tests, who may be `nobody`.
    fn write_option_file(&self) {
        let root = self.path("srv").display().to_string();
        let provider = if self.fixed {
            "evs.suspect_timeout=PT5S; gcache.size=1M; socket.ssl_cipher=ECDHE-RSA-AES256-GCM-SHA384"
        } else {
            "evs.suspect_timeout=5s; gcache.size=900T; evs.no_such=1; socket.ssl_cipher=AES-256-STRONG"
        };
        let name = if self.fixed { "prod" } else { "prod-x\ninnodb_wrong = 1" };
        let text = format!(
            "[mysqld]\ndatadir = {root}/data\nuser = daemon\nwsrep_cluster_name = {name}\nwsrep_sst_method = warp\n\
             wsrep_cluster_address = gcomm://no-such-host.invalid,localhost,127.0.0.1,255.255.255.255\n\
             wsrep_provider_options = \"{provider}\"\n"
        );
        self.write("my.cnf", &text);
    }

    fn write(&self, name: &str, text: &str) {
        self.sandbox.write(name, text);
    }

    /// Installs a stub program in `bin` that prints `answer` regardless of its arguments.
    fn install_stub(&self, name: &str, answer: &str) {
        self.write(&format!("bin/{name}"), &format!("#!/bin/sh\necho '{answer}'\n"));
        fs::set_permissions(self.path("bin").join(name), Permissions::from_mode(0o755))
            .expect("the test owns the file");
    }

    /// Installs a stub `systemctl` that shows a unit with these further properties, one on each line.
    pub(crate) fn install_unit(&self, properties: &str) {
        let command =
            "ExecStart={ path=/usr/sbin/mariadbd ; argv[]=/usr/sbin/mariadbd $MYSQLD_OPTS ; ignore_errors=no }";
        self.install_stub("systemctl", &format!("Id=mariadb.service\nLoadState=loaded\n{command}\n{properties}"));
    }

    /// Installs a stub program that fails with `message`.
    pub(crate) fn install_failing_stub(&self, name: &str, message: &str) {
        self.install_stub(name, "");
        self.write(&format!("bin/{name}"), &format!("#!/bin/sh\necho '{message}' >&2\nexit 1\n"));
    }

    /// Replaces `my.cnf` with a group that has these lines.
    pub(crate) fn write_options(&self, lines: &str) {
        self.write("my.cnf", &format!("[mysqld]\n{lines}\n"));
    }

    /// Installs a stub `mariadb` client that prints its arguments, one per line.
    pub(crate) fn install_echo_client(&self) {
        self.install_stub("mariadb", "");
        self.write("bin/mariadb", "#!/bin/sh\nprintf '%s\\n' \"$@\"\n");
    }

    /// Removes the stubs of `ip`, `mariadb` and `ss`, so that the real programs are run.
    pub(crate) fn use_real_programs(&self) {
        for name in ["ip", "mariadb", "ss"] {
            fs::remove_file(self.path("bin").join(name)).expect("it was there");
        }
    }

    /// Writes a file that only its owner can read, and returns its path.
    pub(crate) fn write_private_file(&self, text: &str) -> PathBuf {
        self.write("secret", text);
        fs::set_permissions(self.path("secret"), Permissions::from_mode(0o600)).expect("the test owns the file");
        self.path("secret")
    }

    /// Replaces the rule with one that has a check for each of `conditions`.
    pub(crate) fn write_conditions_rule(&self, conditions: &[String]) {
        let checks: Vec<String> =
            conditions.iter().map(|condition| format!("[[verify]]\ncondition = '{condition}'\n")).collect();
        self.write_rule(&format!("[[match]]\ntext = 'everything is wrong'\n{}", checks.concat()));
    }

    /// Adds a check for each shell command to the current rule.
    pub(crate) fn add_commands(&self, commands: &[String]) {
        let rule = fs::read_to_string(self.path("rules/bench/bench.toml")).expect("a rule");
        let checks = commands.iter().map(|run| format!("[[verify]]\nrun = '''{run}'''\nconfirms = 'x'\n"));
        self.write("rules/bench/bench.toml", &(rule + &checks.collect::<String>()));
    }

    /// Replaces the rule. `body` is the TOML text of its `[[match]]` and `[[verify]]` tables.
    pub(crate) fn write_rule(&self, body: &str) {
        let head = "id = 'bench'\ntitle = 'All is wrong'\narea = 'bench'\nseverity = 'critical'\nrole = 'cause'\nconfidence = 0.9\n";
        self.write("rules/bench/bench.toml", &format!("{head}[diagnosis]\ncause = 'x'\n{body}"));
    }

    /// Returns the `verify` command for node1, with the fixture's option file.
    pub(crate) fn command(&self, arguments: &[&str]) -> assert_cmd::Command {
        self.command_for("node1", &[&["--config", "my.cnf"], arguments].concat())
    }

    /// Returns the `verify` command for a machine that is `local_node`, without an option file. Its time range has an end,
    /// so that it does not collect the journal and the processes of the test machine.
    fn command_for(&self, local_node: &str, arguments: &[&str]) -> assert_cmd::Command {
        let log = self.path("node1.log");
        if !log.exists() {
            self.write("node1.log", DEFAULT_LOG);
        }
        let mut command = self.sandbox.command();
        command.env("PATH", self.path("bin")).args([
            "verify",
            "node1.log",
            "--rules",
            "rules",
            "--on",
            local_node,
            "--timeout",
            "2",
            "--until=2100-01-01",
        ]);
        command.args(arguments);
        command
    }

    /// Runs `verify` as node1, with the fixture's option file.
    pub(crate) fn run(&self, arguments: &[&str]) -> RunOutput {
        run_command(&mut self.command(arguments))
    }

    /// Runs `verify` as if this machine were `local_node`, without an option file.
    pub(crate) fn run_as(&self, local_node: &str, arguments: &[&str]) -> RunOutput {
        run_command(&mut self.command_for(local_node, arguments))
    }

    /// Replaces the log and runs `verify` as node1.
    pub(crate) fn run_with_log(&self, log: &str, arguments: &[&str]) -> RunOutput {
        self.write("node1.log", log);
        self.run(arguments)
    }

    /// Replaces the log and runs `verify` without an option file, so that it must learn the node's paths from the log.
    pub(crate) fn run_without_option_file(&self, log: &str, arguments: &[&str]) -> RunOutput {
        self.write("node1.log", log);
        self.run_as("node1", arguments)
    }

    /// Starts a process named `mariadbd` in the data directory, which `verify` takes for the node's server.
    pub(crate) fn spawn_fake_server(&self) -> FakeServer {
        let program = self.path("srv/mariadbd");
        fs::copy("/bin/sleep", &program).expect("copied");
        FakeServer(Command::new(program).arg("60").current_dir(self.path("srv/data")).spawn().expect("it starts"))
    }
}

impl Drop for VerifyFixture {
    fn drop(&mut self) {
        if self.has_all_faults {
            let _ = Command::new("umount").arg(self.path("srv/disk")).timed_status();
        }
    }
}

/// A process that imitates a server. Dropping it kills the process.
pub(crate) struct FakeServer(Child);

impl Drop for FakeServer {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.timed_wait();
    }
}
