//! Reproduces causes on real servers, to check rules that were written from source code.
//!
//! The recipes are in `tests/live/reproductions`, whose README describes their steps. The logs of each run are kept in
//! `target/tmp/reproductions/RULE`, from where `scripts/rules/lab_examples.py` takes examples.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{env, thread};

use serde::Deserialize;

use crate::support::cluster::tools::{command_as_server, run_checked};
use crate::support::cluster::{ServerRelease, TestCluster, TestNode};
use crate::support::wait::{TimedChild as _, TimedCommand as _};
use crate::support::{Sandbox, repo_root};

/// Recipes mostly wait for servers, so more of them run at once than there are cores.
const PARALLEL_RECIPES: usize = 6;
const STEP_TIMEOUT: Duration = Duration::from_secs(90);
const EXPECTED_LINE_TIMEOUT: Duration = Duration::from_secs(30);
/// Time for the lines that follow the expected one, which a rule may require.
const FOLLOW_UP_TIME: Duration = Duration::from_secs(3);

/// One fault, and the line that it is expected to cause. It is named after the rule that must find it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Recipe {
    /// Text that must appear in a log.
    expect: String,
    /// What was expected before the first run, if the server turned out to log something else.
    #[serde(rename = "first_expected")]
    _first_expected: Option<String>,
    nodes: Option<u8>,
    /// The Debian suite whose server to start with, instead of the installed one.
    suite: Option<String>,
    steps: String,
}

fn recipe_dir() -> PathBuf {
    repo_root().join("tests/live/reproductions")
}

fn read_toml<T: serde::de::DeserializeOwned>(path: &Path) -> BTreeMap<String, T> {
    let text = fs::read_to_string(path).expect("a readable file");
    toml::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn read_recipes() -> BTreeMap<String, Recipe> {
    let files = fs::read_dir(recipe_dir().join("recipes")).expect("the recipe directory");
    files.flat_map(|file| read_toml(&file.expect("a file").path())).collect()
}

/// A cluster on which the steps of one recipe are carried out.
struct Lab {
    cluster: TestCluster,
    /// Receives the output of `sql` and `sh` steps.
    transcript: File,
    /// The sessions of all shell steps, which may have left background processes.
    sessions: Vec<u32>,
}

impl Lab {
    fn run_steps(&mut self, steps: &str, default_node: usize) {
        for line in steps.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let numbered = line.split_once(": ").and_then(|(number, step)| Some((number.parse::<usize>().ok()?, step)));
            let (index, step) = numbered.map_or((default_node, line), |(number, step)| (number - 1, step));
            let step = self.fill_placeholders(step, index);
            let (verb, argument) = step.split_once(' ').unwrap_or((&step, ""));
            self.run_step(index, verb, argument);
        }
    }

    fn fill_placeholders(&self, step: &str, index: usize) -> String {
        let node = &self.cluster.nodes[index];
        let mut step = step.replace("{dir}", &node.directory.display().to_string());
        step = step.replace("{address}", &node.address.to_string());
        for other in &self.cluster.nodes {
            step = step.replace(&format!("{{{}}}", other.name), &other.address.to_string());
        }
        step
    }

    fn run_step(&mut self, index: usize, verb: &str, argument: &str) {
        let node = &mut self.cluster.nodes[index];
        let (key, value) = argument.split_once('=').unwrap_or((argument, ""));
        match verb {
            "option" => node.set_option(key, value),
            "unset" => node.options.retain(|option, _| option != key),
            "provider" => node.set_provider_option(key, value),
            "config" => node.extra_config.extend([argument, "\n"]),
            "suite" if argument == "installed" => node.release = ServerRelease::Installed,
            "suite" => node.release = ServerRelease::for_suite(argument),
            "tls" => drop(self.cluster.enable_tls()),
            "wipe" => node.wipe_data_dir(),
            "bootstrap" => start_and_wait(node, TestNode::bootstrap),
            "start" => start_and_wait(node, TestNode::start),
            "launch" => node.start(),
            "stop" | "kill" => {
                node.kill(if verb == "stop" { "TERM" } else { "KILL" });
            }
            "wait" => {
                wait_until(STEP_TIMEOUT, || node.log_text().contains(argument));
            }
            "sql" | "sh" | "run" => self.run_shell(index, verb, argument),
            "use" => self.run_steps(&read_toml::<String>(&recipe_dir().join("shared.toml"))[argument], index),
            _ => panic!("unknown step '{verb}'"),
        }
    }

    /// Runs a step in the node's directory. Its exit status is ignored, because many steps are meant to fail.
    fn run_shell(&mut self, index: usize, verb: &str, argument: &str) {
        let node = &self.cluster.nodes[index];
        node.write_config();
        let (mut command, output) = if verb == "run" {
            let log = OpenOptions::new().append(true).create(true).open(node.log_path());
            (command_as_server(&node.release, "timeout"), log.expect("a log"))
        } else {
            let mut command = node.release.command("setsid");
            command.arg("timeout");
            (command, self.transcript.try_clone().expect("a file"))
        };
        let script = if verb == "sql" { "sql \"$1\"" } else { argument };
        let script = format!("sql() {{ mariadb $cnf --force <<<\"$1\"; }}\n{script}");
        command.args([&STEP_TIMEOUT.as_secs().to_string(), "bash", "-c", &script, "bash", argument]);
        command.env("cnf", format!("--defaults-file={}", node.config_path().display())).env("LC_ALL", "C");
        command.current_dir(&node.directory).stdin(Stdio::null());
        let mut child = command.stdout(output.try_clone().expect("a file")).stderr(output).spawn().expect("a shell");
        self.sessions.push(child.id());
        child.timed_wait().expect("a process");
    }

    fn has_logged(&self, text: &str) -> bool {
        self.cluster.nodes.iter().any(|node| node.log_text().contains(text))
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        for session in &self.sessions {
            let _ = Command::new("pkill").args(["-KILL", "-s", &session.to_string()]).timed_status();
        }
    }
}

/// Starts a server, and waits until it accepts connections or exits.
fn start_and_wait(node: &mut TestNode, start: fn(&mut TestNode)) {
    let offset = node.log_text().len();
    start(node);
    wait_until(STEP_TIMEOUT, || {
        let log = node.log_text();
        let log = log.get(offset..).unwrap_or_default();
        let is_joining = log.contains("wsrep_load(): Galera") && !log.contains("Synchronized with group");
        node.exit_status().is_some() || (log.contains("\nVersion: '") && !is_joining)
    });
}

/// Returns false if the condition is not met within `timeout`.
fn wait_until(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    let started = Instant::now();
    while !condition() {
        if started.elapsed() > timeout {
            return false;
        }
        thread::sleep(Duration::from_millis(200));
    }
    true
}

/// Runs one recipe and keeps its logs. The error says how the result differs from the expectation.
fn reproduce(rule: &str, recipe: &Recipe) -> Result<(), &'static str> {
    let output = Path::new(env!("CARGO_TARGET_TMPDIR")).join("reproductions").join(rule);
    let _ = fs::remove_dir_all(&output);
    fs::create_dir_all(&output).expect("a directory");
    let release = recipe.suite.as_deref().map_or(ServerRelease::Installed, ServerRelease::for_suite);
    let mut lab = Lab {
        cluster: TestCluster::with_release(&release, recipe.nodes.unwrap_or(1)),
        transcript: File::create(output.join("transcript.txt")).expect("a file"),
        sessions: Vec::new(),
    };
    lab.run_steps(&recipe.steps, 0);
    let has_expected_line = wait_until(EXPECTED_LINE_TIMEOUT, || lab.has_logged(&recipe.expect));
    thread::sleep(FOLLOW_UP_TIME);

    let version = run_checked(lab.cluster.nodes[0].release.command("mariadbd").arg("--version"));
    fs::write(output.join("version.txt"), version).expect("written");
    let mut arguments = vec!["--verbose".to_owned()];
    for node in &lab.cluster.nodes {
        let log = output.join(format!("{}.log", node.name));
        // The temporary path would differ in every example.
        fs::write(&log, node.log_text().replace(&node.directory.display().to_string(), "/srv/db")).expect("written");
        arguments.push(log.display().to_string());
    }
    let trace = Sandbox::new().run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()).stderr;
    if lab.has_logged("got signal") {
        Err("the server crashed, so this recipe must not be kept")
    } else if !has_expected_line {
        Err("the expected line was not logged")
    } else if !trace.contains(&format!("[info] rule {rule} at ")) {
        Err("the line was logged, but the rule did not match")
    } else {
        Ok(())
    }
}

#[test]
fn every_recipe_is_named_after_a_reproduced_rule() {
    let table = galera_rca_builtin::rule_table(&[]).expect("the built-in rules load");
    for rule in read_recipes().keys() {
        let maturity = table.rule_by_id(rule).and_then(|compiled| compiled.rule.maturity());
        assert_eq!(maturity, Some(galera_rca_rules::schema::Maturity::Reproduced), "{rule}");
    }
}

/// Runs all recipes, or those whose rules are listed in `GALERA_RCA_RECIPES`.
#[test]
#[ignore = "needs root, MariaDB and the programs in tests/live/reproductions/README.md"]
fn long_running_recipes_cause_the_expected_findings() {
    let mut recipes = read_recipes();
    if let Ok(selected) = env::var("GALERA_RCA_RECIPES") {
        recipes.retain(|rule, _| selected.split_whitespace().any(|name| name == rule));
    }
    let (queue, failed) = (Mutex::new(recipes.iter()), Mutex::new(Vec::new()));
    let next = || queue.lock().expect("a lock").next();
    thread::scope(|scope| {
        for _ in 0..PARALLEL_RECIPES {
            scope.spawn(|| {
                while let Some((rule, recipe)) = next() {
                    let result = std::panic::catch_unwind(|| reproduce(rule, recipe)).unwrap_or(Err("a step failed"));
                    println!("{rule}: {}", result.err().unwrap_or("reproduced"));
                    failed.lock().expect("a lock").extend(result.err().map(|_| rule));
                }
            });
        }
    });
    let failed = failed.into_inner().expect("a lock");
    assert!(failed.is_empty(), "{} of {} recipes failed: {failed:?}", failed.len(), recipes.len());
}
