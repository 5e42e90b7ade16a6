//! Follows the printed plans literally, and supplies only what a person must.

use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use galera_rca_plan::{Action, NodeRole, Plan, Step};
use galera_rca_readiness::repair::Change;
use galera_rca_text::node_id::NodeId;
use regex::Regex;
use serde::Deserialize;

use super::lab::Lab;

/// A shell word for the archive that `collect` has written last.
const LATEST_ARCHIVE: &str = r#""$(ls -t galera-*.tar.gz | head -1)""#;

/// A plan may end by asking for new evidence or for a decision. This limits how often it may do so.
const MAX_ROUNDS: usize = 4;
/// How long a step may take to reach its postcondition, even on a heavily loaded machine.
const POSTCONDITION_TIMEOUT: Duration = Duration::from_secs(400);
/// The same for a step that says what to do if it fails.
const FALLBACK_TIMEOUT: Duration = Duration::from_secs(120);
/// The password in the labs' `wsrep_sst_auth`.
const SST_PASSWORD: &str = "right";

#[derive(Deserialize)]
pub(super) struct ScenarioFile {
    pub(super) scenario: Vec<Scenario>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scenario {
    pub(super) name: String,
    #[serde(default)]
    pub(super) in_ci: bool,
    inject: String,
    #[serde(default)]
    provide: Vec<Provision>,
    /// The option, such as `--keep db2`, with which a person answers a plan that ends with a decision.
    answer: Option<String>,
    /// The options of `runbook` that a person passes from the beginning.
    #[serde(default)]
    options: String,
    /// The directory with which a person answers a plan that asks where to save data.
    save_to: Option<String>,
    /// A script that must succeed after the repair.
    #[serde(default)]
    verify: String,
    /// A regular expression for the first screen of the first collection, with its lines joined by spaces.
    screen: Option<String>,
    /// The host from whose journal alone the first plan is made.
    journal_of: Option<String>,
    /// Whether the first plan must refuse before it changes anything. Otherwise, it must repair the cluster.
    #[serde(default)]
    is_refused: bool,
    /// A script that does what the refusal asks of a person.
    #[serde(default)]
    after_refusal: String,
    /// A script that must succeed while a server runs on a copy of the save. `$client` is the printed client command.
    read_save: Option<String>,
    /// The hosts that never return.
    #[serde(default)]
    lost: Vec<String>,
    /// Whether the operator takes the manual bootstrap where a plan ends with the offer of one.
    #[serde(default)]
    bootstraps_manually: bool,
    /// A stopped host whose data is older than that of the node to bootstrap.
    behind: Option<String>,
    /// Whether the repaired cluster is unfit for further scenarios.
    #[serde(default)]
    pub(super) discards_cluster: bool,
}

impl Scenario {
    /// Returns a scenario whose faults the caller injects, and whose decisions it answers.
    pub(super) fn with_provisions(name: &str, provide: Vec<Provision>) -> Self {
        Self { name: name.to_owned(), provide, ..Self::default() }
    }
}

/// What a person does for a step that has only text, if that text matches `when_asked`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Provision {
    pub(super) hosts: Vec<String>,
    pub(super) when_asked: String,
    pub(super) run: String,
}

/// What follows the steps that were just executed.
#[derive(PartialEq)]
pub(super) enum Progress {
    Continue,
    PlanAgain,
}

/// Plays the person on call during one scenario.
pub(super) struct Operator<'a> {
    lab: &'a Lab,
    scenario: &'a Scenario,
    directory: &'a Path,
    transcript: File,
    /// The index and host of each provision that has been supplied.
    provided: BTreeSet<(usize, &'a str)>,
    /// The answers that have been given to decisions, as options of `runbook`.
    pub(super) options: String,
    /// The `collect` and `runbook` commands that the last plan printed, if they pass on recovered positions.
    next_commands: Option<[String; 2]>,
    /// The highest seqno that a manual bootstrap has printed so far, with its node and its whole position.
    highest: Option<(i64, String, String)>,
    /// The values that a member has printed for the test of an IST, by the names of their placeholders.
    gcache: BTreeMap<String, String>,
    /// What the last query for the tables of a donor has printed.
    donor_tables: Option<String>,
    /// The number of steps that have changed something.
    changes: usize,
    has_read_save: bool,
    /// The commands that have run and that would harm a healthy member, each with its host.
    dangerous_commands: Vec<(String, String)>,
    /// The number of the current plan, from 1.
    pub(super) rounds: usize,
    steps: usize,
    commands: usize,
    /// The number of read-only commands that could not be run as printed.
    broken_checks: usize,
}

impl<'a> Operator<'a> {
    pub(super) fn new(lab: &'a Lab, scenario: &'a Scenario, directory: &'a Path, transcript: File) -> Self {
        Self {
            lab,
            scenario,
            directory,
            transcript,
            provided: BTreeSet::new(),
            options: scenario.options.clone(),
            next_commands: None,
            highest: None,
            gcache: BTreeMap::new(),
            donor_tables: None,
            changes: 0,
            has_read_save: false,
            dangerous_commands: Vec::new(),
            rounds: 0,
            steps: 0,
            commands: 0,
            broken_checks: 0,
        }
    }

    pub(super) fn note(&mut self, text: &str) {
        writeln!(self.transcript, "{text}").expect("the transcript is written");
    }

    fn recover(&mut self) -> Result<(), String> {
        let script = format!("write_everywhere\n{}\nwrite_everywhere", self.scenario.inject);
        self.lab.run(&script, &[]).map_err(|output| format!("the fault could not be injected: {output}"))?;
        while self.rounds < MAX_ROUNDS {
            self.rounds += 1;
            let journal_host = self.scenario.journal_of.as_deref().filter(|_| self.rounds == 1);
            let plan = match journal_host {
                Some(host) => self.plan_from_journal(host),
                None => self.plan(),
            };
            let plan = plan?.ok_or("the runbook has no steps")?;

            let progress = self.follow(&plan.steps)?;
            if self.scenario.read_save.is_some() {
                self.check_refusal(&progress)?;
            }
            if progress == Progress::PlanAgain {
                continue;
            }
            if let Some(decision) = plan.steps.last().filter(|step| step.action == Action::Decide) {
                self.answer(decision)?;
                continue;
            }
            let lost: Vec<&str> = self.scenario.lost.iter().map(String::as_str).collect();
            let check_cluster = "for lost; do nodes=${nodes/$lost}; done; check_cluster";
            self.lab.run(check_cluster, &lost)?;
            for (host, command) in std::mem::take(&mut self.dangerous_commands) {
                self.expect_refusal(&host, &command)?;
                self.lab.run(check_cluster, &lost)?;
            }
            return self
                .lab
                .run(&self.scenario.verify, &[])
                .map(drop)
                .map_err(|output| format!("`verify` failed: {output}"));
        }
        Err("the plans keep asking for evidence".to_owned())
    }

    /// Pastes a command on a `host` on which it must refuse.
    fn expect_refusal(&mut self, host: &str, command: &str) -> Result<(), String> {
        let result = self.lab.run_as_admin(host, &format!("(\n{command}\n)"));
        self.note(&format!("\nBy mistake, {host}$ {command}\n{}", result.as_ref().unwrap_or_else(|output| output)));
        match result {
            Err(output) if output.contains("Not done: ") => Ok(()),
            _ => Err(format!("`{command}` has not refused on {host}")),
        }
    }

    /// Runs the example of a step on each of its hosts that has a mirror. Returns whether there was one.
    fn install_from_mirror(&mut self, step: &Step) -> Result<bool, String> {
        let has_mirror = |host: &&str| self.lab.run("declare -F has_mirror && has_mirror $1", &[host]).is_ok();
        let hosts = Vec::from_iter(step.nodes.iter().map(NodeId::name).filter(has_mirror));
        for host in &hosts {
            for command in step.example.lines().map(super::lab::as_printed) {
                let result = self.lab.run_as_admin(host, &format!("(\n{command}\n)"));
                self.note(&format!("{host}$ {command}\n{}", result.as_ref().unwrap_or_else(|output| output)));
                result.map_err(|_| format!("`{command}` failed on {host}"))?;
            }
        }
        Ok(!hosts.is_empty())
    }

    /// Checks that a plan has either read the save back, or has refused as expected without a change.
    fn check_refusal(&self, progress: &Progress) -> Result<(), String> {
        let must_refuse = self.scenario.is_refused && self.rounds == 1;
        match progress {
            Progress::PlanAgain if must_refuse && self.changes == 0 => {
                self.lab.run(&self.scenario.after_refusal, &[]).map(drop)
            }
            Progress::PlanAgain if must_refuse => Err("the plan has refused after a change".to_owned()),
            Progress::PlanAgain => Err("the plan has refused".to_owned()),
            Progress::Continue if must_refuse => Err("the plan has not refused".to_owned()),
            Progress::Continue if self.has_read_save => Ok(()),
            Progress::Continue => Err("the plan does not show how to read the save".to_owned()),
        }
    }

    /// Returns the plan for the server's journal on `host`, without any other evidence, as far as it is meant for a
    /// person who cannot collect more.
    fn plan_from_journal(&self, host: &str) -> Result<Option<Plan>, String> {
        let copy = self.directory.join(format!("{}.log", self.scenario.name));
        let script = r#"server_log $1 | tee "$2" >$desk/$1.log; echo "${log_options:-}""#;
        let options = self.lab.run(script, &[host, &copy.to_string_lossy()])?;

        let runbook = format!("galera-rca runbook {host}.log {options} --format json 2>/dev/null");
        let json = self.lab.run_as_admin("desk", &runbook)?;
        let plans: Vec<Plan> = serde_json::from_str(&json).map_err(|error| format!("{error}: {json}"))?;
        let Some(mut plan) = plans.into_iter().next() else { return Ok(None) };

        // Following the advice to collect first would leave the checks of the layout in the other steps untested.
        if matches!(&plan.steps[..], [first, _, ..] if first.action == Action::Collect) {
            plan.steps.remove(0);
        }
        Ok(Some(plan))
    }

    /// Runs the printed commands that read a save, with the scenario's script in place of the interactive client.
    fn read_save(&mut self, step: &Step, script: &str) -> Result<(), String> {
        let host = step.nodes.first().ok_or("the step has no node")?.name();
        let step = with_container(step, host);
        for line in step.example.lines().filter(|line| !line.starts_with('#')) {
            let command = super::lab::as_printed(line);
            let result = match line.contains(" mariadb --no-defaults ") {
                true => self.lab.run(&format!("host=$1 client=$2; {script}"), &[host, line]),
                false => self.lab.run_as_admin(host, &format!("(\n{command}\n)")),
            };
            self.note(&format!("{host}$ {command}\n{}", result.as_ref().unwrap_or_else(|output| output)));
            result.map_err(|_| format!("`{line}` failed on {host}"))?;
        }

        self.has_read_save = true;
        Ok(())
    }

    /// Remembers the tables of a donor, or compares those of a joiner with them.
    fn compare_tables(&mut self, step: &Step, output: String) -> Result<(), String> {
        if step.role == NodeRole::Donor {
            self.donor_tables = Some(output);
        } else if self.donor_tables.as_ref().is_some_and(|tables| *tables != output) {
            return Err(format!("on {}, it is not true that {}", step.on, step.check));
        }
        Ok(())
    }

    /// Answers the decision with which a plan ends. The plan must offer the answer, and must not ask twice.
    fn answer(&mut self, decision: &Step) -> Result<(), String> {
        let scenario: &'a Scenario = self.scenario;
        let asks_for_directory = decision.branches.iter().any(|branch| branch.text.contains("--save-to"));
        if let Some(directory) = scenario.save_to.as_ref().filter(|_| asks_for_directory) {
            self.options = format!("{} --save-to {directory}", self.options);
            self.note(&format!("answered with {}", self.options));
            return Ok(());
        }
        let answer = scenario.answer.as_deref().filter(|_| self.options.is_empty());
        let is_offered = |answer: &&str| decision.branches.iter().any(|branch| branch.text.contains(*answer));
        self.options = answer.filter(is_offered).ok_or_else(|| format!("no answer to: {decision:?}"))?.to_owned();
        self.note(&format!("answered with {}", self.options));
        Ok(())
    }

    /// Collects the evidence, saves it next to the transcript, and returns the plan.
    fn plan(&mut self) -> Result<Option<Plan>, String> {
        let archive = self.collect()?;
        self.save(&archive)?;
        self.runbook()
    }

    /// Collects the evidence, and returns the name of the archive on the workstation.
    pub(super) fn collect(&mut self) -> Result<String, String> {
        let collect = match &self.next_commands {
            Some([collect, _]) => collect.clone(),
            None => self.lab.run("echo $collect", &[])?,
        };
        let report = self.lab.run_as_admin("desk", &format!("{collect} 2>/dev/null"));
        let report = report.unwrap_or_else(|output| output);
        self.note(&report);

        let screen = Vec::from_iter(report.split_whitespace().take_while(|word| *word != "Details")).join(" ");
        if let Some(pattern) = self.scenario.screen.as_ref().filter(|_| self.rounds == 1)
            && !Regex::new(pattern).expect("a regex").is_match(&screen)
        {
            return Err(format!("the first screen does not match `{pattern}`"));
        }
        self.lab.run_as_admin("desk", &format!("echo {LATEST_ARCHIVE}")).map(|name| name.trim().to_owned())
    }

    /// Copies an archive from the workstation to the directory of the transcript, and returns the name of the copy.
    pub(super) fn save(&self, archive: &str) -> Result<String, String> {
        let name = format!("{}-{}.tar.gz", self.scenario.name, self.rounds);
        self.lab.run(r#"cp "$desk/$1" "$2""#, &[archive, &self.directory.join(&name).to_string_lossy()])?;
        Ok(name)
    }

    /// Returns the plan for the evidence that was collected last.
    pub(super) fn runbook(&self) -> Result<Option<Plan>, String> {
        let plain = format!("galera-rca runbook {LATEST_ARCHIVE}");
        let runbook = self.next_commands.as_ref().map_or(&plain, |[_, runbook]| runbook);
        let options = if runbook.contains(&self.options) { "" } else { &self.options };
        let json = self.lab.run_as_admin("desk", &format!("{runbook} --format json {options} 2>/dev/null"))?;
        let plans: Vec<Plan> = serde_json::from_str(&json).map_err(|error| format!("{error}: {json}"))?;
        let Some(mut plan) = plans.into_iter().next() else { return Ok(None) };
        let is_manual = self.scenario.bootstraps_manually || env::var_os("GALERA_RCA_MANUAL_BOOTSTRAP").is_some();
        if plan.steps.pop_if(|last| is_manual && last.offers_continuation && !last.text.contains("Decide")).is_some() {
            plan.steps.append(&mut plan.continuation);
        }
        Ok(Some(plan))
    }

    pub(super) fn follow(&mut self, steps: &[Step]) -> Result<Progress, String> {
        let mut remaining = steps.iter();
        while let Some(step) = remaining.next() {
            self.steps += 1;
            self.note(&format!("\n== {:?} on {}: {}", step.action, step.on, step.text));
            if step.action == Action::Collect {
                // The first commands fetch the recovered positions from the hosts of containers.
                let (downloads, commands) = step.run.split_at(step.run.len().saturating_sub(2));
                for command in downloads {
                    self.lab.run_as_admin("desk", command)?;
                }
                let commands = <[String; 2]>::try_from(Vec::from_iter(commands.iter().map(ToString::to_string))).ok();
                self.next_commands = commands.filter(|[_, runbook]| runbook.contains(" --node "));
                return Ok(Progress::PlanAgain);
            }
            let Err(problem) = self.execute(step) else { continue };
            self.note(&problem);
            // Without a dump of each side, a person decides by the positions.
            let is_decision_next = steps.last().is_some_and(|last| last.action == Action::Decide);
            if is_decision_next && matches!(step.action, Action::Dump | Action::CopyData) {
                return Ok(Progress::Continue);
            }
            // The steps of a branch have no branches, and take the default one.
            let Some(fallback) = step.branches.iter().find(|branch| branch.on_failure) else {
                self.next_commands = None;
                return Ok(Progress::PlanAgain);
            };
            if self.follow(&fallback.steps)? == Progress::PlanAgain {
                return Ok(Progress::PlanAgain);
            }
            remaining.by_ref().take(fallback.skips).for_each(drop);
        }
        Ok(Progress::Continue)
    }

    /// Returns whether all of `steps` succeed. It takes no branch.
    pub(super) fn passes(&mut self, steps: &[Step]) -> bool {
        steps.iter().all(|step| self.execute(step).is_ok())
    }

    fn execute(&mut self, step: &Step) -> Result<(), String> {
        let step = &self.with_values(step);
        let is_temporary_pod = matches!(step.action, Action::OpenVolume | Action::CloseVolume);
        self.changes += usize::from(step.action.is_change() && !is_temporary_pod);
        self.provide(step)?;
        let scenario: &'a Scenario = self.scenario;
        let shows_save = step.action == Action::Merge && !step.example.is_empty();
        if let Some(script) = scenario.read_save.as_ref().filter(|_| shows_save) {
            self.read_save(step, script)?;
        }
        let is_about_tables = step.action == Action::Verify && matches!(step.role, NodeRole::Donor | NodeRole::Joiner);
        let runs_once = step.role == NodeRole::Operator;
        for host in step.nodes.iter().map(NodeId::name).take(if runs_once { 1 } else { usize::MAX }) {
            let step = &with_container(step, host);
            let host = if runs_once && matches!(step.action, Action::Merge | Action::Compare) { "desk" } else { host };
            // Each command gets a new shell, as if it were pasted into another terminal.
            for command in &step.run {
                self.commands += 1;
                let is_dangerous = matches!(step.action, Action::MarkSafe | Action::Bootstrap | Action::ForcePrimary)
                    || command.contains("wsrep_on=OFF");
                let command = super::lab::as_printed(command);
                if is_dangerous {
                    if let Some(behind) = &scenario.behind {
                        self.expect_refusal(behind, &command)?;
                    }
                    self.dangerous_commands.push((host.to_owned(), command.clone()));
                }

                let result = self.lab.run_as_admin(host, &format!("(\n{command}\n)"));
                self.note(&format!("{host}$ {command}\n{}", result.as_ref().unwrap_or_else(|output| output)));
                match result {
                    // A check that finds the fault often has a nonzero exit status.
                    Err(output) if step.action == Action::Inspect => {
                        let signs = ["command not found", "ERROR 1", "ERROR 2", "exit status: 124", "syntax error"];
                        self.broken_checks += usize::from(signs.iter().any(|sign| output.contains(sign)));
                    }
                    Err(_) => return Err(format!("`{command}` failed on {host}")),
                    Ok(output) if step.action == Action::RecoverPosition => self.note_position(host, &output),
                    Ok(output) if command.contains("wsrep_local_cached_downto") => {
                        let rows = output
                            .lines()
                            .map(|row| Vec::from_iter(row.split(['|', ' ', '\t']).filter(|cell| !cell.is_empty())));
                        self.gcache.extend(
                            rows.filter_map(|row| Some((format!("<{}>", row.first()?), (*row.get(1)?).to_owned()))),
                        );
                    }
                    Ok(output) if is_about_tables => self.compare_tables(step, output)?,
                    Ok(_) => {}
                }
            }
            let has_fallback = step.own_branches().any(|branch| branch.on_failure);
            let began = Instant::now();
            let deadline = began + if has_fallback { FALLBACK_TIMEOUT } else { POSTCONDITION_TIMEOUT };
            while step.postcondition.as_ref().is_some_and(|postcondition| !self.lab.holds(postcondition, host)) {
                let is_final = matches!(step.action, Action::Inspect | Action::MoveDataAside | Action::VerifyCopy);
                if is_final || is_about_tables || Instant::now() > deadline || self.has_start_failed(step, host, began)
                {
                    return Err(format!("on {host}, it is not true that {}", step.check));
                }
                thread::sleep(Duration::from_secs(3));
            }
        }
        Ok(())
    }

    /// Returns whether `step` has been waiting since `began` for a server that the lab knows will not join.
    fn has_start_failed(&self, step: &Step, host: &str, began: Instant) -> bool {
        let script = format!("declare -F has_start_failed && has_start_failed $1 {}", began.elapsed().as_secs());
        matches!(step.action, Action::Bootstrap | Action::Start | Action::Restart | Action::Wait | Action::Verify)
            && self.lab.run(&script, &[host]).is_ok()
    }

    /// Remembers the position in the `output` of a command on `host`, if it is the highest so far.
    fn note_position(&mut self, host: &str, output: &str) {
        let pattern = Regex::new(r"Recovered position: ([0-9a-f-]{36}:(\d+))").expect("a regex");
        let Some(found) = pattern.captures(output) else { return };
        let printed = (found[2].parse().expect("a seqno"), host.to_owned(), found[1].to_owned());
        self.highest = self.highest.take().max(Some(printed));
    }

    /// Inserts the data directory, which is the same in all labs, the range of the gcache, and the node that a manual bootstrap has found.
    fn with_values(&self, step: &Step) -> Step {
        let mut json = serde_json::to_string(step).expect("JSON").replace("<datadir>", "/var/lib/mysql");
        for (placeholder, value) in &self.gcache {
            json = json.replace(placeholder, value);
        }

        let mut nodes = step.nodes.clone();
        // Such a step is in the plan for the log of db3 alone.
        if (step.role, step.action, nodes.is_empty()) == (NodeRole::Member, Action::Inspect, true) {
            nodes.push(NodeId::new("db1"));
        }
        if let Some((_, node, position)) = &self.highest
            && (step.role, nodes.is_empty()) == (NodeRole::MostAdvanced, true)
        {
            json = json.replace("<position>", position).replace("<node>", node);
            nodes.push(NodeId::new(node));
        }
        if step.text.contains("unless it is the one that you have bootstrapped") {
            nodes.retain(|node| self.highest.as_ref().is_none_or(|(_, highest, _)| node.name() != highest));
        }
        Step { nodes, ..serde_json::from_str(&json).expect("a step") }
    }

    /// Runs a script of the lab for each node of `step`, whose name precedes the `arguments`.
    fn on_nodes_of(&self, step: &Step, script: &str, arguments: &[&str]) -> Result<(), String> {
        step.nodes.iter().try_for_each(|node| self.lab.run(script, &[&[node.name()], arguments].concat()).map(drop))
    }

    /// Supplies what `step` asks a person for, on the hosts on which it asks for it. A typed change is made exactly as the
    /// step names it, whether or not that is the right repair.
    fn provide(&mut self, step: &Step) -> Result<(), String> {
        if step.example.contains("apt-get") && self.install_from_mirror(step)? {
            return Ok(());
        }

        match step.change() {
            // The printed command must make the change.
            Some(
                Change::SetOption(_)
                | Change::AcceptPlaintext { .. }
                | Change::MoveFilterToBackupJob { .. }
                | Change::RenameGroup { .. }
                | Change::AddGroupHeader { .. }
                | Change::RenameFile { .. }
                | Change::SetOwner { .. }
                | Change::GrantAccess { .. }
                | Change::AdmitPaths { .. }
                | Change::RemoveUnitArgument { .. }
                | Change::OpenPorts { .. }
                | Change::GrantSstPrivileges { .. },
            ) if !step.run.is_empty() => return Ok(()),
            Some(Change::SetOption(edit)) => {
                let script = match edit.line {
                    Some(line) => format!("{line}c {}", edit.new_line()),
                    None => format!("$a [mysqld]\\n{}", edit.new),
                };
                return self.on_nodes_of(step, r#"edit_options "$@""#, &[&edit.file, &script]);
            }
            Some(Change::ChooseValue { option, file, line, .. }) => {
                let script = r#"edit_options $1 "$2" "$3c $(intended_line $1 "$4")""#;
                return self.on_nodes_of(step, script, &[file, &line.to_string(), option]);
            }
            Some(Change::Install { package, .. }) => {
                return self.on_nodes_of(step, r#"install_package "$@""#, &[package]);
            }
            Some(Change::CreateSstAccount { .. }) => {
                let command = step.example.replace("<password>", SST_PASSWORD);
                return self.on_nodes_of(step, r#"as_admin "$@""#, &[&command]);
            }
            Some(Change::CopyKeys { .. }) => {
                let commands = Vec::from_iter(step.example.lines().map(super::lab::as_printed)).join("\n");
                return self.on_nodes_of(step, r#"as_admin "$@""#, &[&commands]);
            }
            Some(Change::FreeSpace { path }) => return self.on_nodes_of(step, r#"delete_old_dumps "$@""#, &[path]),
            Some(Change::ReplaceCertificate { certificate, key, issuer, .. }) => {
                return self.on_nodes_of(step, r#"sign_certificate "$@""#, &[certificate, key, issuer]);
            }
            Some(Change::CopyCaFile { ca_file, peer, source, .. }) => {
                return self.on_nodes_of(step, r#"cp "$lab/$2/root$3" "$lab/$1/root$4""#, &[peer, source, ca_file]);
            }
            _ => {}
        }
        let scenario: &'a Scenario = self.scenario;
        for (index, provision) in scenario.provide.iter().enumerate() {
            let is_asked = step.action == Action::Fix
                && Regex::new(&provision.when_asked)
                    .expect("a regex")
                    .is_match(&format!("{} {}", step.text, step.paste));
            for host in provision
                .hosts
                .iter()
                .filter(|host| is_asked && (step.nodes.contains(&NodeId::new(host)) || step.on.is_empty()))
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

/// Inserts the name of the Compose container of `node`, which a log does not show.
fn with_container(step: &Step, node: &str) -> Step {
    let json = serde_json::to_string(step).expect("JSON").replace("<container>", &format!("shop-{node}-1"));
    serde_json::from_str(&json).expect("a step")
}

/// Runs one scenario, and returns its row in the table of results together with its outcome.
pub(super) fn run_scenario(lab: &Lab, scenario: &Scenario, directory: &Path) -> (String, Result<(), String>) {
    let transcript = File::create(directory.join(format!("{}.txt", scenario.name))).expect("a file");
    let mut operator = Operator::new(lab, scenario, directory, transcript);
    let started = Instant::now();
    let result = operator.recover();
    let counts = [operator.rounds, operator.steps, operator.commands, operator.broken_checks];
    let counts = counts.map(|count| count.to_string()).join(" | ");
    operator.note(&format!("\n{result:?}\n\nAfterward:"));
    (operator.rounds, operator.next_commands) = (0, None);
    if scenario.lost.is_empty() {
        operator.options.clear();
    }
    let left = operator.plan().map_or("?".to_owned(), |plan| plan.map_or(0, |plan| plan.steps.len()).to_string());
    let outcome = result.as_ref().map_or_else(|problem| problem.replace('\n', " "), |()| "repaired".to_owned());
    let seconds = started.elapsed().as_secs();
    (format!("| {} | {outcome} | {counts} | {left} | {seconds} |\n", scenario.name), result)
}
