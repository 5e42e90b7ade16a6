//! Tests the recovery plans in a closed loop, on Debian hosts with a real systemd, on Docker Compose and on Kubernetes.
//!
//! Each scenario in the `scenarios.toml` of a [`Site`] injects a fault. The test then runs `collect` and `runbook` on a
//! workstation, and executes the printed steps as an ordinary user with `sudo`. The cluster counts as repaired if all
//! nodes are synced and have every acknowledged write. Where a plan ends with a decision, the scenario supplies the
//! answer. Scenarios share a cluster, whose journals keep the earlier
//! incidents; it is replaced only after a failure.
//!
//! Transcripts and the table of results are written to `target/tmp/recovery-SITE`. Set `GALERA_RCA_SCENARIOS` to a
//! comma-separated list to run only those scenarios in the long tests, and `GALERA_RCA_CLUSTERS` to the number of
//! clusters that run at once.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{env, thread};

use galera_rca_diagnosis::plan::{Action, NodeRole, Plan, Postcondition, Step};
use regex::Regex;
use serde::Deserialize;

use crate::support::prerequisites::{require_programs, require_root};
use crate::support::repo_root;

/// A plan may end by asking for new evidence or for a decision. This limits how often it may do so.
const MAX_ROUNDS: usize = 4;
/// How long a step may take to reach its postcondition, even on a heavily loaded machine.
const POSTCONDITION_TIMEOUT: Duration = Duration::from_secs(400);
/// The same for a step that says what to do if it fails.
const FALLBACK_TIMEOUT: Duration = Duration::from_secs(120);
/// The number of clusters in a complete run, which mostly waits for the timeouts of the servers.
const CLUSTERS: usize = 3;

#[derive(Deserialize)]
struct ScenarioFile {
    scenario: Vec<Scenario>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Scenario {
    name: String,
    #[serde(default)]
    in_ci: bool,
    inject: String,
    #[serde(default)]
    provide: Vec<Provision>,
    /// The option, such as `--keep db2`, with which a person answers a plan that ends with a decision.
    answer: Option<String>,
    /// The hosts that never return.
    #[serde(default)]
    lost: Vec<String>,
    /// Whether the repaired cluster is unfit for further scenarios.
    #[serde(default)]
    discards_cluster: bool,
}

/// Something that only a person can supply.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Provision {
    hosts: Vec<String>,
    when_asked: String,
    run: String,
}

/// Where the servers run.
#[derive(Clone, Copy)]
enum Site {
    /// Hosts with this Debian release.
    Hosts(&'static str),
    /// `compose` or `kubernetes`.
    Containers(&'static str),
}

impl Site {
    fn name(self) -> &'static str {
        let (Self::Hosts(name) | Self::Containers(name)) = self;
        name
    }

    /// Returns the path of the file with the site's shell functions. Its scenarios are next to it.
    fn library(self) -> PathBuf {
        repo_root().join("tests/live/recovery").join(match self {
            Self::Hosts(_) => "hosts.sh".to_owned(),
            Self::Containers(platform) => format!("{platform}/lab.sh"),
        })
    }

    fn scenarios(self) -> Vec<Scenario> {
        let text = fs::read_to_string(self.library().with_file_name("scenarios.toml")).expect("the scenarios");
        toml::from_str::<ScenarioFile>(&text).expect("valid scenarios").scenario
    }

    /// Returns the paths of the Debian root and of the platform's programs. Those for containers are installed if they
    /// are missing.
    fn prepare(self) -> (String, String) {
        let install = |script: &str, argument: &str| {
            let output = Command::new(repo_root().join(script)).arg(argument).stderr(Stdio::inherit()).output();
            let output = output.expect("the script starts");
            assert!(output.status.success(), "`{script} {argument}` failed");
            String::from_utf8_lossy(&output.stdout).trim().to_owned()
        };
        match self {
            Self::Hosts(release) => {
                require_programs(&["systemd-nspawn", "openssl", "ssh-keygen"]);
                let root = PathBuf::from(env::var_os("GALERA_RCA_ROOTS").unwrap_or("/var/cache/galera-rca".into()))
                    .join(format!("systemd-{release}"));
                assert!(root.join("ready").exists(), "run `scripts/systemd-root {release}` first");
                (root.to_string_lossy().into_owned(), String::new())
            }
            Self::Containers(platform) => {
                let tools = install("scripts/container-tools", platform);
                (install("scripts/systemd-root", "bookworm"), tools)
            }
        }
    }
}

/// The namespaces that contain the hosts. They end when this value is dropped, or when the test process dies.
struct Lab {
    site: Site,
    unshare: Child,
    init: String,
    cgroup: String,
}

impl Lab {
    fn create(site: Site) -> Self {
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
        let mut lab = Self { site, unshare, init: String::new(), cgroup };
        let deadline = Instant::now() + Duration::from_secs(60);
        while lab.init.is_empty() {
            assert!(Instant::now() < deadline, "the namespaces were not created");
            thread::sleep(Duration::from_millis(100));
            let found = Command::new("pgrep").args(["-x", "bash", "-P", &lab.unshare.id().to_string()]).output();
            lab.init = String::from_utf8_lossy(&found.expect("pgrep starts").stdout).trim().to_owned();
        }
        let arguments = [&root, env!("CARGO_BIN_EXE_galera-rca"), &lab.cgroup, &tools];
        if let Err(output) = lab.run(r#"create_cluster "$@""#, &arguments) {
            panic!("the cluster did not start: {output}");
        }
        lab
    }

    /// Runs Bash with the functions of the site. Returns its output and error messages, as an error if it fails.
    fn run(&self, script: &str, arguments: &[&str]) -> Result<String, String> {
        let output = Command::new("nsenter")
            .args(["--mount", "--net", "--pid", "--target", &self.init, "bash", "-ec"])
            .arg(format!("exec 2>&1; source \"$0\"; {script}"))
            .arg(self.site.library())
            .args(arguments)
            .stdin(Stdio::null())
            .output()
            .expect("nsenter starts");
        let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if output.status.success() { Ok(text) } else { Err(format!("{text}\n{}", output.status)) }
    }

    fn run_as_admin(&self, host: &str, command: &str) -> Result<String, String> {
        self.run(r#"as_admin "$1" "$2""#, &[host, command])
    }

    fn holds(&self, postcondition: &Postcondition, host: &str) -> bool {
        let output = self.run_as_admin(host, &postcondition.run).unwrap_or_else(|output| output);
        let has = |wanted: &String| output.split_whitespace().any(|word| word == wanted);
        postcondition.expected_words.iter().all(has) && !postcondition.forbidden_words.iter().any(has)
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let _ = self.run("if declare -F remove_cluster; then remove_cluster; fi", &[]);
        drop(self.unshare.stdin.take());
        let _ = self.unshare.wait();
        let remove = r#"find "$(findmnt -nt cgroup2 -o TARGET | head -n 1)$0" -depth -type d -delete"#;
        let _ = Command::new("sh").args(["-c", remove, &self.cgroup]).stderr(Stdio::null()).status();
    }
}

/// What follows the steps that were just executed.
#[derive(PartialEq)]
enum Progress {
    Continue,
    PlanAgain,
}

/// Plays the person on call during one scenario.
struct Operator<'a> {
    lab: &'a Lab,
    scenario: &'a Scenario,
    directory: &'a Path,
    transcript: File,
    /// The index and host of each provision that has been supplied.
    provided: BTreeSet<(usize, &'a str)>,
    /// The answer that has been given to a decision, or nothing.
    options: &'a str,
    /// The `collect` and `runbook` commands that the last plan printed, if they pass on recovered positions.
    next_commands: Option<[String; 2]>,
    rounds: usize,
    steps: usize,
    commands: usize,
    /// The number of read-only commands that could not be run as printed.
    broken_checks: usize,
}

impl<'a> Operator<'a> {
    fn note(&mut self, text: &str) {
        writeln!(self.transcript, "{text}").expect("the transcript is written");
    }

    fn recover(&mut self) -> Result<(), String> {
        let script = format!("write_everywhere\n{}\nwrite_everywhere", self.scenario.inject);
        self.lab.run(&script, &[]).map_err(|output| format!("the fault could not be injected: {output}"))?;
        while self.rounds < MAX_ROUNDS {
            self.rounds += 1;
            let plan = self.plan()?.ok_or("the runbook has no steps")?;
            if self.follow(&plan.steps)? == Progress::PlanAgain {
                continue;
            }
            if let Some(decision) = plan.steps.last().filter(|step| step.action == Action::Decide) {
                self.answer(decision)?;
                continue;
            }
            let lost: Vec<&str> = self.scenario.lost.iter().map(String::as_str).collect();
            return self.lab.run("for lost; do nodes=${nodes/$lost}; done; check_cluster", &lost).map(drop);
        }
        Err("the plans keep asking for evidence".to_owned())
    }

    /// Answers the decision with which a plan ends. The plan must offer the answer, and must not ask twice.
    fn answer(&mut self, decision: &Step) -> Result<(), String> {
        let scenario: &'a Scenario = self.scenario;
        let answer = scenario.answer.as_deref().filter(|_| self.options.is_empty());
        let is_offered = |answer: &&str| decision.branches.iter().any(|branch| branch.text.contains(*answer));
        self.options = answer.filter(is_offered).ok_or_else(|| format!("no answer to: {decision:?}"))?;
        self.note(&format!("answered with {}", self.options));
        Ok(())
    }

    /// Collects the evidence, saves it next to the transcript, and returns the plan.
    fn plan(&mut self) -> Result<Option<Plan>, String> {
        let [collect, runbook] = match &self.next_commands {
            Some(commands) => commands.clone(),
            None => {
                [self.lab.run("echo $collect -o cluster.tar.gz", &[])?, "galera-rca runbook cluster.tar.gz".to_owned()]
            }
        };
        let report = self.lab.run_as_admin("desk", &format!("{collect} 2>/dev/null"));
        self.note(&report.unwrap_or_else(|output| output));
        let copy = self.directory.join(format!("{}-{}.tar.gz", self.scenario.name, self.rounds));
        let archive = collect.rsplit(' ').next().unwrap_or_default();
        self.lab.run(r#"cp "$desk/$1" "$2""#, &[archive, &copy.to_string_lossy()])?;
        let options = if runbook.contains(self.options) { "" } else { self.options };
        let json = self.lab.run_as_admin("desk", &format!("{runbook} --format json {options} 2>/dev/null"))?;
        let plans: Vec<Plan> = serde_json::from_str(&json).map_err(|error| format!("{error}: {json}"))?;
        Ok(plans.into_iter().next())
    }

    fn follow(&mut self, steps: &[Step]) -> Result<Progress, String> {
        for step in steps {
            self.steps += 1;
            self.note(&format!("\n== {:?} on {}: {}", step.action, step.on, step.text));
            if step.action == Action::Collect {
                let commands = <[String; 2]>::try_from(step.run.clone()).ok();
                self.next_commands = commands.filter(|[_, runbook]| runbook.contains(" --node "));
                return Ok(Progress::PlanAgain);
            }
            let Err(problem) = self.execute(step) else { continue };
            self.note(&problem);
            let fallback = step.branches.iter().find(|branch| branch.on_failure).ok_or(problem)?;
            if self.follow(&fallback.steps)? == Progress::PlanAgain {
                return Ok(Progress::PlanAgain);
            }
        }
        Ok(Progress::Continue)
    }

    fn execute(&mut self, step: &Step) -> Result<(), String> {
        self.provide(step)?;
        let runs_once = step.role == NodeRole::Operator;
        for host in step.nodes.iter().take(if runs_once { 1 } else { usize::MAX }) {
            for command in &step.run {
                self.commands += 1;
                let result = self.lab.run_as_admin(host, command);
                self.note(&format!("{host}$ {command}\n{}", result.as_ref().unwrap_or_else(|output| output)));
                match result {
                    // A check that finds the fault often has a nonzero exit status.
                    Err(output) if step.action == Action::Inspect => {
                        let signs = ["command not found", "ERROR 1", "ERROR 2", "exit status: 124", "syntax error"];
                        self.broken_checks += usize::from(signs.iter().any(|sign| output.contains(sign)));
                    }
                    Err(_) => return Err(format!("`{command}` failed on {host}")),
                    Ok(_) => {}
                }
            }
            let has_fallback = step.own_branches().any(|branch| branch.on_failure);
            let deadline = Instant::now() + if has_fallback { FALLBACK_TIMEOUT } else { POSTCONDITION_TIMEOUT };
            while step.postcondition.as_ref().is_some_and(|postcondition| !self.lab.holds(postcondition, host)) {
                if Instant::now() > deadline || step.action == Action::Inspect {
                    return Err(format!("on {host}, it is not true that {}", step.check));
                }
                thread::sleep(Duration::from_secs(1));
            }
        }
        Ok(())
    }

    /// Supplies what `step` asks a person for, on the hosts on which it asks for it.
    fn provide(&mut self, step: &Step) -> Result<(), String> {
        let scenario: &'a Scenario = self.scenario;
        for (index, provision) in scenario.provide.iter().enumerate() {
            let is_asked = matches!(step.action, Action::Fix | Action::Merge)
                && Regex::new(&provision.when_asked).expect("a regex").is_match(&step.text);
            for host in
                provision.hosts.iter().filter(|host| is_asked && (step.nodes.contains(host) || step.on.is_empty()))
            {
                if self.provided.insert((index, host.as_str())) {
                    self.note(&format!("provided on {host}: {}", provision.run));
                    self.lab.run(&format!("host=$1 printed=$2; {}", provision.run), &[host.as_str(), &step.paste])?;
                }
            }
        }
        Ok(())
    }
}

/// Runs one scenario, and returns its row in the table of results together with its outcome.
fn run_scenario(lab: &Lab, scenario: &Scenario, directory: &Path) -> (String, Result<(), String>) {
    let mut operator = Operator {
        lab,
        scenario,
        directory,
        transcript: File::create(directory.join(format!("{}.txt", scenario.name))).expect("a file"),
        provided: BTreeSet::new(),
        options: "",
        next_commands: None,
        rounds: 0,
        steps: 0,
        commands: 0,
        broken_checks: 0,
    };
    let started = Instant::now();
    let result = operator.recover();
    let counts = [operator.rounds, operator.steps, operator.commands, operator.broken_checks];
    let counts = counts.map(|count| count.to_string()).join(" | ");
    operator.note(&format!("\n{result:?}\n\nAfterward:"));
    (operator.rounds, operator.next_commands) = (0, None);
    if scenario.lost.is_empty() {
        operator.options = "";
    }
    let left = operator.plan().map_or("?".to_owned(), |plan| plan.map_or(0, |plan| plan.steps.len()).to_string());
    let outcome = result.as_ref().map_or_else(|problem| problem.replace('\n', " "), |()| "repaired".to_owned());
    let seconds = started.elapsed().as_secs();
    (format!("| {} | {outcome} | {counts} | {left} | {seconds} |\n", scenario.name), result)
}

/// Runs the scenarios on `clusters` clusters at once, and fails if any is not repaired. Returns the clusters for further
/// tests.
fn run_scenarios(site: Site, scenarios: &[Scenario], clusters: usize) -> Vec<Lab> {
    require_root();
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("recovery-{}", site.name()));
    fs::create_dir_all(&directory).expect("a directory");
    let table = File::create(directory.join("results.md")).expect("a file");
    let header = "| scenario | result | plans | steps | commands | broken checks | steps left | seconds |";
    writeln!(&table, "{header}\n{}|", "|---".repeat(8)).expect("written");
    let (next, failures) = (AtomicUsize::new(0), Mutex::new(Vec::new()));
    let work = || {
        let mut lab = None;
        while let Some(scenario) = scenarios.get(next.fetch_add(1, Ordering::Relaxed)) {
            let current = lab.take().unwrap_or_else(|| Lab::create(site));
            let (row, result) = run_scenario(&current, scenario, &directory);
            (&table).write_all(row.as_bytes()).expect("written");
            match result {
                Ok(()) => lab = (!scenario.discards_cluster).then_some(current),
                Err(problem) => failures.lock().expect("the list").push(format!("{}: {problem}", scenario.name)),
            }
        }
        lab
    };
    let labs = thread::scope(|scope| {
        let workers: Vec<_> = (0..clusters).map(|_| scope.spawn(work)).collect();
        workers.into_iter().filter_map(|worker| worker.join().expect("the cluster starts")).collect()
    });
    let failures = failures.into_inner().expect("the list");
    assert!(failures.is_empty(), "see {}\n{}", directory.display(), failures.join("\n"));
    labs
}

/// Runs the scenarios that the environment selects, by default on `clusters` clusters.
fn run_selected_scenarios(site: Site, clusters: usize) {
    let clusters =
        env::var("GALERA_RCA_CLUSTERS").map_or(clusters, |count| count.parse().expect("a number of clusters"));
    let selection = env::var("GALERA_RCA_SCENARIOS").ok();
    let is_selected = |name: &str| selection.as_ref().is_none_or(|names| names.split(',').any(|wanted| wanted == name));
    let scenarios: Vec<Scenario> =
        site.scenarios().into_iter().filter(|scenario| is_selected(&scenario.name)).collect();
    run_scenarios(site, &scenarios, clusters);
}

/// Runs the scenarios that are marked for CI, and returns their cluster.
fn run_ci_scenarios(site: Site) -> Lab {
    let scenarios: Vec<Scenario> = site.scenarios().into_iter().filter(|scenario| scenario.in_ci).collect();
    run_scenarios(site, &scenarios, 1).pop().expect("a cluster")
}

#[test]
#[ignore = "needs root and systemd-nspawn"]
fn printed_steps_repair_the_cluster() {
    commands_without_arguments_read_the_journal(&run_ci_scenarios(Site::Hosts("bookworm")));
}

/// Runs the packaged `follow` service, `runbook` and `bootstrap` on a host whose server logs only to the journal.
fn commands_without_arguments_read_the_journal(lab: &Lab) {
    let unit = repo_root().join("contrib/galera-rca-follow.service");
    let script = r#"
        cp "$1" $lab/db3/root/etc/systemd/system
        on db3 'systemctl daemon-reload; systemctl start galera-rca-follow'
        configure db3 'wsrep_provider_options = gcache.bogus=1'
        try_restart db3
        has_reported() { on db3 'journalctl -u galera-rca-follow' | grep -q 'gcache.bogus'; }
        retry 180 has_reported || { on db3 'journalctl -u galera-rca-follow -n 30'; exit 1; }
        on db3 'systemctl show --value -p NRestarts galera-rca-follow'"#;
    let restarts = lab.run(script, &[&unit.to_string_lossy()]).expect("the service reports the fault");
    assert_eq!(restarts.lines().last(), Some("0"), "{restarts}");
    let runbook = lab.run_as_admin("db3", "sudo galera-rca runbook").expect("a runbook");
    assert!(runbook.contains("On db3") && runbook.contains("sudo systemctl start mariadb"), "{runbook}");
    let refusal = lab.run_as_admin("db3", "sudo galera-rca bootstrap").expect_err("the other nodes are running");
    assert!(refusal.contains("db1") && refusal.ends_with("exit status: 1"), "{refusal}");
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes half an hour"]
fn long_running_all_scenarios_on_debian_12() {
    run_selected_scenarios(Site::Hosts("bookworm"), CLUSTERS);
}

#[test]
#[ignore = "needs root and systemd-nspawn, and takes half an hour"]
fn long_running_all_scenarios_on_debian_13() {
    run_selected_scenarios(Site::Hosts("trixie"), CLUSTERS);
}

#[test]
#[ignore = "needs root, installs Podman and Docker Compose, and takes half an hour"]
fn long_running_all_scenarios_on_compose() {
    run_selected_scenarios(Site::Containers("compose"), 1);
}

#[test]
#[ignore = "needs root, installs Kubernetes, and takes an hour"]
fn long_running_all_scenarios_on_kubernetes() {
    run_selected_scenarios(Site::Containers("kubernetes"), 1);
}
