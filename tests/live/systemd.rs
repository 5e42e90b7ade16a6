//! Tests on one Debian host with a real systemd, booted from the root that `scripts/servers/systemd-root` builds.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, thread};

use tempfile::TempDir;

use crate::support::prerequisites::{require_programs, require_root};
use crate::support::repo_root;
use crate::support::wait::{TimedChild as _, TimedCommand as _};

/// Boots the root `$1` with a writable layer in `$2`, in a private mount namespace that ends with the host. Without a
/// systemd outside, nothing else gives the host a control group of its own.
const BOOT: &str = r#"
set -e
cd "$2"
mkdir upper work root
mount -t overlay overlay -o "lowerdir=$1,upperdir=$2/upper,workdir=$2/work" root
echo db1 >root/etc/hostname
mount -t tmpfs tmpfs /run
for line in $(cat /proc/self/cgroup); do
    case $line in
        0::*) tree=$(findmnt -nt cgroup2 -o TARGET | head -n 1) ;;
        *:name=systemd:*) tree=/sys/fs/cgroup/systemd ;;
        *) continue ;;
    esac
    [ -n "$tree" ] || continue
    group=$tree${line#*:*:}/galera-rca-test-$$
    mkdir -p "$group"
    echo "$group" >>groups
    echo $$ >"$group/cgroup.procs"
done
exec systemd-nspawn --quiet --boot --directory=root --machine=galera-rca-test-$$ --register=no --keep-unit \
    --link-journal=no --resolv-conf=off --timezone=off --console=passive --private-network --capability=CAP_IPC_LOCK \
    --bind-ro="$3:/usr/local/bin/galera-rca" --bind-ro="$2/ssh:/usr/local/bin/ssh"
"#;

/// Configures a one-node cluster that logs to a file.
const CONFIGURE: &str = "
install -d -o mysql /var/log/mysql
printf '%s\\n' '[mariadbd]' wsrep_on=ON wsrep_provider=/usr/lib/galera/libgalera_smm.so wsrep_cluster_address=gcomm:// \
    wsrep_node_address=127.0.0.1 wsrep_provider_options=gcache.size=16M binlog_format=ROW innodb_buffer_pool_size=32M \
    log_error=/var/log/mysql/error.log >/etc/mysql/mariadb.conf.d/99-test.cnf";

/// A booted host, which is shut down when this value is dropped.
struct Host {
    nspawn: Child,
    directory: TempDir,
}

impl Host {
    fn boot() -> Self {
        let roots = PathBuf::from(env::var_os("GALERA_RCA_ROOTS").unwrap_or("/var/cache/galera-rca".into()));
        let root = roots.join("systemd-bookworm");
        assert!(root.join("ready").exists(), "run scripts/servers/systemd-root first");
        // The writable layer cannot be on an overlay, which the temporary directory of a container often is.
        let directory = TempDir::new_in("/dev/shm").expect("a directory");
        // `collect` gets its shell on the same host.
        let ssh = directory.path().join("ssh");
        fs::write(&ssh, "#!/bin/sh\nexec sh\n").expect("a script");
        fs::set_permissions(ssh, PermissionsExt::from_mode(0o755)).expect("permissions");
        let console = directory.path().join("console");
        let nspawn = Command::new("unshare")
            .args(["--mount", "sh", "-c", BOOT, "boot"])
            .args([&root, directory.path()])
            .arg(env!("CARGO_BIN_EXE_galera-rca"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(File::create(&console).expect("a file"))
            .spawn()
            .expect("unshare starts");
        let mut host = Self { nspawn, directory };
        let deadline = Instant::now() + Duration::from_secs(60);
        while host.init().is_none() || host.run("systemctl is-active multi-user.target") != "active" {
            let is_booting = Instant::now() < deadline && matches!(host.nspawn.try_wait(), Ok(None));
            assert!(is_booting, "the host did not boot: {}", fs::read_to_string(&console).unwrap_or_default());
            thread::sleep(Duration::from_millis(300));
        }
        host
    }

    /// Returns the process ID of the host's systemd.
    fn init(&self) -> Option<String> {
        let found =
            Command::new("pgrep").args(["-x", "systemd", "-P", &self.nspawn.id().to_string()]).timed_output().ok()?;
        found.status.success().then(|| String::from_utf8_lossy(&found.stdout).trim().to_owned())
    }

    /// Runs a shell script as root on the host, and returns its output and error messages.
    fn run(&self, script: &str) -> String {
        let output = Command::new("nsenter")
            .args(["--all", "--target", &self.init().expect("the host runs")])
            .args(["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "HOME=/root", "sh", "-c"])
            .arg(format!("exec 2>&1; cd; {script}"))
            .stdin(Stdio::null())
            .timed_output()
            .expect("nsenter starts");
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Returns the time at which systemd last began to start the server.
    fn last_start(&self) -> String {
        self.run("systemctl show --value -p InactiveExitTimestampMonotonic mariadb.service")
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        match self.init() {
            Some(init) => drop(Command::new("kill").args(["-KILL", &init]).timed_status()),
            None => drop(self.nspawn.kill()),
        }
        let _ = self.nspawn.timed_wait();
        for group in fs::read_to_string(self.directory.path().join("groups")).unwrap_or_default().lines() {
            let _ = Command::new("find").args([group, "-depth", "-type", "d", "-delete"]).timed_status();
        }
    }
}

/// All scenarios share one host, because booting it and starting the server take most of the time.
#[test]
#[ignore = "needs root and systemd-nspawn"]
fn commands_work_on_a_systemd_host() {
    require_root();
    require_programs(&["systemd-nspawn"]);
    let host = Host::boot();
    host.run(CONFIGURE);
    assert_eq!(host.run("systemctl start mariadb && echo started"), "started");
    start_the_shipped_unit(&host);
    a_running_server_is_queried(&host);
    a_failed_start_is_found_in_the_journal(&host);
    the_shipped_unit_has_paged_once(&host);
    no_command_starts_a_stopped_server(&host);
}

fn a_running_server_is_queried(host: &Host) {
    let status =
        host.run("galera-rca collect db1 -o up.tgz >/dev/null 2>&1; tar -xOf up.tgz --wildcards '*/status-1.txt'");
    assert!(status.contains("wsrep_local_state_comment\tSynced"), "{status}");
    let stall = host.run("galera-rca stall --interval 1s --format json");
    assert!(stall.contains(r#""alive": "status""#), "{stall}");
    // The process confirms the state in its log file, also while that file is empty after a rotation.
    for preparation in ["true", "cd /var/log/mysql; mv error.log error.log.2; mariadb-admin flush-error-log"] {
        let report = host.run(&format!("{preparation}; galera-rca --full --width 200"));
        assert!(report.contains("db1: Synced") && report.contains("process is running"), "{report}");
    }
}

/// Waits until the output of the unit `galera-rca-follow` contains `expected`, and returns it.
fn wait_for_follower(host: &Host, expected: &str) -> String {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let output = host.run("journalctl -u galera-rca-follow -o cat");
        if output.contains(expected) {
            return output;
        }
        assert!(Instant::now() < deadline, "no {expected} in {output}");
        thread::sleep(Duration::from_millis(300));
    }
}

fn start_the_shipped_unit(host: &Host) {
    let unit = fs::read_to_string(repo_root().join("contrib/galera-rca-follow.service")).expect("a unit");
    let unit = unit.replace("/usr/bin/galera-rca", "/usr/local/bin/galera-rca");
    host.run(&format!(
        "cat >/etc/systemd/system/galera-rca-follow.service <<'END'\n{unit}END\nsystemctl start galera-rca-follow"
    ));
    wait_for_follower(host, r#""type":"state""#);
}

/// The shutdown, the rotation and the failed start are one incident.
fn the_shipped_unit_has_paged_once(host: &Host) {
    let output = wait_for_follower(host, "must be writable");
    let pages = output.lines().filter(|line| line.contains(r#""type":"opened""#) && line.contains(r#""pages":true"#));
    assert_eq!(pages.count(), 1, "{output}");
    host.run("systemctl stop galera-rca-follow");
}

/// `galera_recovery` writes only to the journal, so the log file ends with a clean shutdown.
fn a_failed_start_is_found_in_the_journal(host: &Host) {
    host.run(
        "systemctl stop mariadb; cd /var/log/mysql; mv error.log error.log.1; install -o mysql /dev/null error.log",
    );
    host.run("chmod 0000 /var/lib/mysql/ibdata1; systemctl start mariadb; systemctl stop mariadb; journalctl --sync");
    for window in ["", "--since 1h"] {
        let report = host.run(&format!("galera-rca --full --width 200 {window}; echo exit $?"));
        for expected in ["must be writable", "does not have permission", "error.log.1", "exit 1"] {
            assert!(report.contains(expected), "{window} {expected}: {report}");
        }
    }
}

fn no_command_starts_a_stopped_server(host: &Host) {
    assert_eq!(host.run("systemctl start mariadb.socket && echo listening"), "listening");
    host.run(
        r#"mkdir rules; cat >rules/query.toml <<'END'
title = "A rule that queries the server"
severity = "error"
role = "cause"
confidence = 0.9
[[match]]
text = "must be writable"
[diagnosis]
cause = "This is a test."
[[verify]]
run = "mariadb -e 'SHOW STATUS'"
confirms = "it prints the status"
END"#,
    );
    let last_start = host.last_start();
    let commands = [
        "collect db1 -o down.tgz",
        "verify --yes --on db1 --rules rules --format json",
        "stall --interval 1s",
        "stall --interval 1s 127.0.0.1",
        "stall --interval 1s localhost:3306",
        "stall --interval 1s /run/mysqld/mysqld.sock",
        "stall --interval 1s -u root -S /run/mysqld/mysqld.sock",
        "verify --yes --on db1 --rules rules --json -u root -S /run/mysqld/mysqld.sock",
        "follow --live --timeout 2",
        "follow --live --timeout 2 -S /run/mysqld/mysqld.sock",
    ];
    let check = |command: &str| {
        let output = host.run(&format!("galera-rca {command}"));
        assert_eq!(host.last_start(), last_start, "`{command}` started the server: {output}");
        output
    };
    for command in commands {
        let output = check(command);
        assert!(output.contains("mariadb.socket") || command.starts_with("follow"), "{command}: {output}");
    }
    for command in ["", "check", "bootstrap", "report --output ticket.md"] {
        check(command);
    }
    // A second instance on the host does not make the connection safe.
    host.run("cp /usr/bin/sleep mariadbd; systemd-run /root/mariadbd 600");
    for command in ["collect db1 -o second.tgz", "stall --interval 1s"] {
        check(command);
    }
    // The checks above mean something only if a connection does start the service.
    host.run("timeout 2 mariadb -e 'SELECT 1'");
    assert_ne!(host.last_start(), last_start);
}
