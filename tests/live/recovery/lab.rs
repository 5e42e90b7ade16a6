//! Creates a cluster in namespaces of its own, and runs the shell functions of its site.

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use galera_rca_plan::Postcondition;

use super::operator::{Scenario, ScenarioFile};
use crate::support::prerequisites::require_programs;
use crate::support::repo_root;
use crate::support::wait::{TimedChild as _, TimedCommand as _};

/// A script may download packages or create a whole cluster.
const SCRIPT_TIME_LIMIT: Duration = Duration::from_secs(1800);

/// Where the servers run.
#[derive(Clone, Copy)]
pub(super) enum Site {
    /// Hosts with this Debian release.
    Hosts(&'static str),
    /// Hosts with Debian 12 and Ansible.
    AnsibleHosts,
    /// Hosts with Debian 13, more than 1 GB of data and a small root file system.
    LargeHosts,
    /// Hosts with this Debian release, on which Pacemaker runs the servers.
    Pacemaker(&'static str),
    /// `compose`, `kubernetes`, `helm` or `ssh-containers`.
    Containers(&'static str),
}

impl Site {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Hosts(name) | Self::Containers(name) => name,
            Self::AnsibleHosts => "ansible",
            Self::LargeHosts => "large",
            Self::Pacemaker(_) => "pacemaker",
        }
    }

    /// Returns the path of the file with the site's shell functions. Its scenarios are next to it.
    fn library(self) -> PathBuf {
        repo_root().join("tests/live/recovery").join(match self {
            Self::Hosts(_) | Self::AnsibleHosts => "hosts.sh".to_owned(),
            Self::LargeHosts | Self::Pacemaker(_) | Self::Containers(_) => format!("{}/lab.sh", self.name()),
        })
    }

    pub(super) fn scenarios(self) -> Vec<Scenario> {
        let text = fs::read_to_string(self.library().with_file_name("scenarios.toml")).expect("the scenarios");
        toml::from_str::<ScenarioFile>(&text).expect("valid scenarios").scenario
    }

    /// Returns the paths of the Debian root and of the platform's programs. Those for containers, Ansible and Pacemaker are installed if they
    /// are missing.
    fn prepare(self) -> (String, String) {
        let install = |script: &str, argument: &str| {
            let output = Command::new(repo_root().join(script))
                .arg(argument)
                .stderr(Stdio::inherit())
                .output_within(SCRIPT_TIME_LIMIT);
            let output = output.expect("the script starts");
            assert!(output.status.success(), "`{script} {argument}` failed");
            String::from_utf8_lossy(&output.stdout).trim().to_owned()
        };
        match self {
            Self::Hosts(release) => {
                require_programs(&["systemd-nspawn", "openssl", "ssh-keygen"]);
                let root = PathBuf::from(env::var_os("GALERA_RCA_ROOTS").unwrap_or("/var/cache/galera-rca".into()))
                    .join(format!("systemd-{release}"));
                assert!(root.join("ready").exists(), "run `scripts/servers/systemd-root {release}` first");
                (root.to_string_lossy().into_owned(), String::new())
            }
            Self::AnsibleHosts => (install("scripts/servers/ansible-root", "bookworm"), String::new()),
            Self::LargeHosts => Self::Hosts("trixie").prepare(),
            Self::Pacemaker(release) => (install("scripts/servers/pacemaker-root", release), String::new()),
            Self::Containers(platform) => {
                let tools = install(
                    "scripts/servers/container-tools",
                    if matches!(platform, "kubernetes" | "helm") { "kubernetes" } else { "compose" },
                );
                (install("scripts/servers/systemd-root", "bookworm"), tools)
            }
        }
    }
}

/// The namespaces that contain the hosts. They end when this value is dropped, or when the test process dies.
pub(super) struct Lab {
    site: Site,
    /// Bash that runs after the library of the site, before each script.
    prelude: String,
    unshare: Child,
    init: String,
    cgroup: String,
}

impl Lab {
    pub(super) fn create(site: Site) -> Self {
        let lab = Self::customized(site, env!("CARGO_BIN_EXE_galera-rca"), String::new());
        lab.unwrap_or_else(|output| panic!("the cluster did not start: {output}"))
    }

    /// Creates a lab in which `program` is installed as galera-rca, and `prelude` can replace the site's variables and
    /// functions. The error is the output of a cluster that did not start.
    pub(super) fn customized(site: Site, program: &str, prelude: String) -> Result<Self, String> {
        let (root, tools) = site.prepare();
        // The shell reaps orphans while `cat` waits for the test to close its input.
        let unshare = Command::new("unshare")
            .args(["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", "cat; exit"])
            .stdin(Stdio::piped())
            .spawn()
            .expect("unshare starts");
        let own_groups = fs::read_to_string("/proc/self/cgroup").expect("the cgroups");
        let own_group = own_groups.lines().find_map(|line| line.strip_prefix("0::")).expect("a unified cgroup");
        let cgroup = format!("{own_group}/galera-rca-test-{}", unshare.id());
        let mut lab = Self { site, prelude, unshare, init: String::new(), cgroup };
        let deadline = Instant::now() + Duration::from_secs(60);
        while lab.init.is_empty() {
            assert!(Instant::now() < deadline, "the namespaces were not created");
            thread::sleep(Duration::from_millis(100));
            let found = Command::new("pgrep").args(["-x", "bash", "-P", &lab.unshare.id().to_string()]).timed_output();
            lab.init = String::from_utf8_lossy(&found.expect("pgrep starts").stdout).trim().to_owned();
        }
        lab.run(r#"create_cluster "$@""#, &[&root, program, &lab.cgroup, &tools])?;
        Ok(lab)
    }

    /// Runs Bash with the functions of the site. Returns its output and error messages, as an error if it fails.
    pub(super) fn run(&self, script: &str, arguments: &[&str]) -> Result<String, String> {
        let output = Command::new("nsenter")
            .args(["--mount", "--net", "--pid", "--target", &self.init, "bash", "-ec"])
            .arg(format!("exec 2>&1; source \"$0\"; {}\n{script}", self.prelude))
            .arg(self.site.library())
            .args(arguments)
            .stdin(Stdio::null())
            .output_within(SCRIPT_TIME_LIMIT)
            .expect("nsenter starts");
        let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if output.status.success() { Ok(text) } else { Err(format!("{text}\n{}", output.status)) }
    }

    pub(super) fn run_as_admin(&self, host: &str, command: &str) -> Result<String, String> {
        self.run(r#"as_admin "$1" "$2""#, &[host, command])
    }

    pub(super) fn holds(&self, postcondition: &Postcondition, host: &str) -> bool {
        let output = self.run_as_admin(host, &as_printed(&postcondition.run)).unwrap_or_else(|output| output);
        let has = |wanted: &String| output.split_whitespace().any(|word| word == wanted);
        postcondition.expected_words.iter().all(has) && !postcondition.forbidden_words.iter().any(has)
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = self.run("if declare -F remove_cluster; then remove_cluster; fi", &[]);
        drop(self.unshare.stdin.take());
        let _ = self.unshare.timed_wait();
        let remove = r#"find "$(findmnt -nt cgroup2 -o TARGET | head -n 1)$0" -depth -type d -delete"#;
        let _ = Command::new("sh").args(["-c", remove, &self.cgroup]).stderr(Stdio::null()).timed_status();
    }
}

/// Returns a command with the line breaks that it has in a runbook of 80 columns.
pub(super) fn as_printed(command: &str) -> String {
    galera_rca_report::command::wrap_command(command, 62).join("\n")
}
