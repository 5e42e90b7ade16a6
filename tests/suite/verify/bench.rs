//! A machine with one fault for each claim, and the same machine when all of them are mended.

use std::fs::{self, Permissions};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::thread::sleep;
use std::time::Duration;

use crate::support::cluster::certificates::{Authority, EXPIRED, VALID};
use crate::support::cluster::tools::run;
use crate::support::{Ran, Sandbox, ran};

const LOG: &str = "\
2024-01-01  9:00:00 0 [Note] WSREP: gcomm: connecting to group 'prod-x', peer '127.0.0.1:'
2024-01-01  9:00:01 0 [ERROR] WSREP: everything is wrong
";

/// The node's files are in `srv`, programs that stand for others in `bin`.
pub struct Bench {
    sandbox: Sandbox,
    mended: bool,
    /// Closed and taken ports, as long as they have to be.
    ports: [u16; 2],
    listeners: Vec<TcpListener>,
    mounted: bool,
    authorities: [Authority; 2],
}

impl Bench {
    pub fn new() -> Self {
        let sandbox = Sandbox::new();
        let folder = |name: &str| {
            fs::create_dir_all(sandbox.path(name)).expect("a folder");
            sandbox.path(name)
        };
        // The server's user has to pass.
        fs::set_permissions(sandbox.path(""), Permissions::from_mode(0o755)).expect("ours");
        let authorities = [Authority::new(folder("ca"), "Ours"), Authority::new(folder("other-ca"), "Theirs")];
        for name in ["bin", "srv/data", "srv/disk", "srv/unwritable"] {
            // What a group may write to is run by nobody.
            fs::set_permissions(folder(name), Permissions::from_mode(0o755)).expect("ours");
        }
        let free = || TcpListener::bind("127.0.0.1:0").and_then(|one| one.local_addr()).expect("a free port").port();
        let ports = [free(), free()];
        let mut bench = Self { sandbox, mended: false, ports, listeners: Vec::new(), mounted: false, authorities };
        let disk = bench.path("srv/disk").display().to_string();
        let mount =
            Command::new("mount").args(["-t", "tmpfs", "-o", "size=1m,nr_inodes=10,ro", "bench", &disk]).output();
        bench.mounted = mount.is_ok_and(|output| output.status.success());
        bench.set(false);
        bench
    }

    /// Whether a file system of its own could be mounted, which needs root.
    pub fn has_disk(&self) -> bool {
        self.mounted
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.sandbox.path(name)
    }

    /// All claims that can be true and false on this machine, with their arguments.
    pub fn claims(&self) -> Vec<String> {
        let root = self.path("srv").display().to_string();
        let [port, taken] = self.ports;
        let or = |broken: &str, mended: &str| if self.mended { mended.to_owned() } else { broken.to_owned() };
        let mut claims = vec![
            format!("address-not-local {}", or("203.0.113.9", "127.0.0.1")),
            format!("certificate-expired {root}/expired/cert.pem"),
            format!("certificate-malformed {root}/garbage.pem"),
            format!("certificate-not-yet-valid {root}/early/cert.pem"),
            format!("certificate-untrusted {root}/foreign/cert.pem {root}/ca.pem"),
            format!("certificate-weak {root}/weak.pem"),
            format!("certificate-wrong-usage {root}/usage.pem"),
            "cipher-unknown AES-256-STRONG".to_owned(),
            "clock-off".to_owned(),
            "cluster-incomplete".to_owned(),
            "cluster-name-differs prod prod-x".to_owned(),
            format!("file-missing {root}/missing"),
            format!("file-open-to-others {root}/open"),
            format!("file-unreadable {root}/unreadable"),
            format!("file-unwritable {root}/unwritable"),
            format!("gcache-does-not-fit {root}/galera.cache 999999999999999"),
            format!("key-encrypted {root}/encrypted.pem"),
            format!("key-malformed {root}/garbage.pem"),
            format!("key-mismatch {root}/pair/cert.pem {root}/pair/other.pem"),
            format!("name-unresolvable {}", or("no-such-host.invalid", "localhost")),
            "no-primary".to_owned(),
            "option-bad evs.suspect_timeout 5s".to_owned(),
            "option-set innodb_wrong".to_owned(),
            "option-unknown evs.no_such".to_owned(),
            format!("port-blocked {}", or("255.255.255.255:4567", &format!("127.0.0.1:{port}"))),
            format!("port-refused 127.0.0.1:{port}"),
            format!("port-taken 127.0.0.1:{taken}"),
            format!("port-unreachable 127.0.0.1:{port}"),
            "program-missing frobnicate".to_owned(),
            "sst-method-missing warp".to_owned(),
        ];
        if self.mounted {
            claims.extend(
                ["disk-full", "file-system-read-only", "inodes-full"].map(|name| format!("{name} {root}/disk")),
            );
        }
        claims
    }

    /// Breaks or mends everything.
    pub fn set(&mut self, mended: bool) {
        self.mended = mended;
        self.certificates();
        let or = |broken: &'static str, mended: &'static str| if self.mended { mended } else { broken };
        let mode = |name: &str, broken, right| {
            fs::set_permissions(self.path(name), Permissions::from_mode(if mended { right } else { broken }))
                .expect("ours");
        };
        for name in ["srv/open", "srv/unreadable"] {
            self.write(name, "x");
        }
        mode("srv/open", 0o644, 0o600);
        mode("srv/unreadable", 0o600, 0o644);
        mode("srv/unwritable", 0o755, 0o777);
        self.program("chronyc", &format!("System time     : {} seconds fast of NTP time", or("500.0", "0.0001")));
        self.program(
            "mariadb",
            &format!("wsrep_cluster_size\t1\nwsrep_cluster_status\t{}", or("non-Primary", "Primary")),
        );
        if mended {
            self.write("srv/missing", "x");
            self.program("frobnicate", "");
            self.program("wsrep_sst_warp", "");
        }
        self.configure();
        let port = self.ports[usize::from(!mended)];
        self.listeners.clear();
        // A child that another test has just forked holds all sockets of this process until it runs its program.
        let bind =
            |_| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|_| sleep(Duration::from_millis(50))).ok();
        self.listeners.push((0..200).find_map(bind).expect("still free"));
        if self.mounted && mended {
            run("mount", ["-o", "remount,rw,size=64m,nr_inodes=9999", &self.path("srv/disk").display().to_string()]);
        }
        self.claim(&self.claims());
    }

    fn certificates(&self) {
        let [own, foreign] = &self.authorities;
        let root = self.path("srv");
        let issue = |authority: &Authority, name: &str, days| {
            fs::create_dir_all(root.join(name)).expect("a folder");
            authority.issue(&root.join(name), name, Ipv4Addr::LOCALHOST, days);
        };
        fs::copy(own.certificate(), root.join("ca.pem")).expect("copied");
        issue(own, "expired", if self.mended { VALID } else { EXPIRED });
        issue(own, "early", if self.mended { VALID } else { 3..90 });
        issue(if self.mended { own } else { foreign }, "foreign", VALID);
        issue(own, "pair", VALID);
        let (key, certificate) = (root.join("pair/key.pem"), root.join("pair/cert.pem"));
        let other = if self.mended { &key } else { &root.join("early/key.pem") };
        fs::copy(other, root.join("pair/other.pem")).expect("copied");
        let text = |path: &Path| fs::read_to_string(path).expect("a file");
        let both = text(&certificate) + &text(&key);
        self.write("srv/garbage.pem", if self.mended { &both } else { "garbage" });
        let own_signed = |name: &str, more: &[&str]| {
            let path = root.join(name).display().to_string();
            let key = self.path("throw-away.pem").display().to_string();
            let made = ["req", "-x509", "-nodes", "-subj", "/CN=x", "-days", "9", "-keyout", &key, "-out", &path];
            run("openssl", made.iter().chain(more));
        };
        own_signed("weak.pem", &["-newkey", if self.mended { "rsa:2048" } else { "rsa:1024" }]);
        let usage = format!("extendedKeyUsage=serverAuth{}", if self.mended { ",clientAuth" } else { "" });
        own_signed("usage.pem", &["-newkey", "rsa:2048", "-addext", &usage]);
        let (from, to) = (key.display().to_string(), root.join("encrypted.pem").display().to_string());
        let cipher: &[&str] = if self.mended { &[] } else { &["-aes256", "-passout", "pass:secret"] };
        run("openssl", ["pkey", "-in", &from, "-out", &to].iter().chain(cipher));
    }

    fn configure(&self) {
        let root = self.path("srv").display().to_string();
        let provider = if self.mended {
            "evs.suspect_timeout=PT5S; gcache.size=1M; socket.ssl_cipher=ECDHE-RSA-AES256-GCM-SHA384"
        } else {
            "evs.suspect_timeout=5s; gcache.size=900T; evs.no_such=1; socket.ssl_cipher=AES-256-STRONG"
        };
        let name = if self.mended { "prod" } else { "prod-x\ninnodb_wrong = 1" };
        let text = format!(
            "[mysqld]\ndatadir = {root}/data\nuser = nobody\nwsrep_cluster_name = {name}\nwsrep_sst_method = warp\n\
             wsrep_cluster_address = gcomm://no-such-host.invalid,localhost,127.0.0.1,255.255.255.255\n\
             wsrep_provider_options = \"{provider}\"\n"
        );
        self.write("my.cnf", &text);
    }

    fn write(&self, name: &str, text: &str) {
        self.sandbox.write(name, text);
    }

    /// A program that prints one answer whatever it is asked.
    fn program(&self, name: &str, answer: &str) {
        self.write(&format!("bin/{name}"), &format!("#!/bin/sh\necho '{answer}'\n"));
        fs::set_permissions(self.path("bin").join(name), Permissions::from_mode(0o755)).expect("ours");
    }

    /// A client that prints what it is told, one argument a line.
    pub fn client_that_repeats(&self) {
        self.program("mariadb", "");
        self.write("bin/mariadb", "#!/bin/sh\nprintf '%s\\n' \"$@\"\n");
    }

    /// Takes the programs away that stand for real ones.
    pub fn use_real_programs(&self) {
        for name in ["chronyc", "mariadb"] {
            fs::remove_file(self.path("bin").join(name)).expect("it was there");
        }
    }

    /// A file that not everybody may read.
    pub fn secret(&self, text: &str) -> PathBuf {
        self.write("secret", text);
        fs::set_permissions(self.path("secret"), Permissions::from_mode(0o600)).expect("ours");
        self.path("secret")
    }

    /// Makes one rule that claims all of this.
    pub fn claim(&self, claims: &[String]) {
        let checks: Vec<String> = claims
            .iter()
            .map(|claim| format!("[[verify]]\nrun = 'true'\nconfirms = 'x'\nclaim = '{claim}'\n"))
            .collect();
        self.rule(&format!("[[match]]\ntext = 'everything is wrong'\n{}", checks.concat()));
    }

    /// Adds commands to that rule.
    pub fn add_commands(&self, commands: &[String]) {
        let rule = fs::read_to_string(self.path("rules/bench/bench.toml")).expect("a rule");
        let checks = commands.iter().map(|run| format!("[[verify]]\nrun = '''{run}'''\nconfirms = 'x'\n"));
        self.write("rules/bench/bench.toml", &(rule + &checks.collect::<String>()));
    }

    /// The rule with these matches and checks.
    pub fn rule(&self, rest: &str) {
        let head = "id = 'bench'\ntitle = 'All is wrong'\narea = 'bench'\nseverity = 'critical'\nrole = 'cause'\nconfidence = 0.9\n";
        self.write("rules/bench/bench.toml", &format!("{head}[diagnosis]\ncause = 'x'\n{rest}"));
    }

    pub fn command(&self, more: &[&str]) -> assert_cmd::Command {
        self.command_for("node1", &[&["--config", "my.cnf"], more].concat())
    }

    fn command_for(&self, here: &str, more: &[&str]) -> assert_cmd::Command {
        let log = self.path("node1.log");
        if !log.exists() {
            self.write("node1.log", LOG);
        }
        let mut command = self.sandbox.command();
        command.env("PATH", self.path("bin")).args([
            "verify",
            "node1.log",
            "--rules",
            "rules",
            "--on",
            here,
            "--limit",
            "2",
        ]);
        command.args(more);
        command
    }

    pub fn run(&self, more: &[&str]) -> Ran {
        ran(&mut self.command(more))
    }

    /// Runs it on a machine that is another node.
    pub fn run_as(&self, here: &str, more: &[&str]) -> Ran {
        ran(&mut self.command_for(here, more))
    }

    /// Runs it with another log.
    pub fn run_on(&self, log: &str, more: &[&str]) -> Ran {
        self.write("node1.log", log);
        self.run(more)
    }

    /// Runs it with another log, from which alone it knows the node.
    pub fn run_unconfigured_on(&self, log: &str, more: &[&str]) -> Ran {
        self.write("node1.log", log);
        self.run_as("node1", more)
    }

    /// A process that looks like the server of the node.
    pub fn server(&self) -> Server {
        let program = self.path("srv/mariadbd");
        fs::copy("/bin/sleep", &program).expect("copied");
        Server(Command::new(program).arg("60").current_dir(self.path("srv/data")).spawn().expect("it starts"))
    }
}

impl Drop for Bench {
    fn drop(&mut self) {
        if self.mounted {
            let _ = Command::new("umount").arg(self.path("srv/disk")).status();
        }
    }
}

/// Ends with the test.
pub struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
