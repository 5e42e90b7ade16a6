//! Composes one episode at random, performs it on a cluster, and records the truth while the plans are followed.

use std::fs::File;
use std::path::Path;
use std::time::Duration;
use std::{env, thread};

use chrono::Utc;
use galera_rca_plan::{Action, Step};
use regex::Regex;

use super::catalog::{Blame, Catalog, INSTALLATION, Primitive};
use super::installation::{PlacedMistake, draw_mistakes, install, invented_fixes};
use crate::live::recovery::lab::Lab;
use crate::live::recovery::operator::{Operator, Progress, Provision, Scenario};
use crate::support::episode::{Episode, Fault, Installation, Round, TracedAction};
use crate::support::seeded::SeededChoices;

/// The number of complete plans that may be needed to repair the cluster.
const MAX_PLANS: usize = 3;
const FAULT_COUNTS: [usize; 5] = [1, 1, 2, 2, 3];
const REACTION_COUNTS: [usize; 4] = [0, 1, 1, 2];
const DAMAGE_COUNTS: [usize; 2] = [0, 1];
/// The seconds after an action. Peers drop a silent node after about six, so the shorter pauses overlap two actions.
const PAUSES: [u64; 5] = [0, 0, 3, 10, 20];
/// How often an action and its nodes are drawn before giving up, if the state of the cluster allows none of them.
const MAX_DRAWS: usize = 20;
/// A fault without a condition of its own is in force until its node serves clients again.
const DEFAULT_IN_FORCE: &str = "is_out $node";

/// A primitive action with the nodes that were drawn for it.
struct Instance<'a> {
    primitive: &'a Primitive,
    node: String,
    other: String,
    /// The nodes whose servers were running before the action, separated by spaces.
    witnesses: String,
    seed: u64,
}

impl Instance<'_> {
    /// Returns `snippet` as a script in which `$node`, `$other`, `$witnesses` and `$seed` are set.
    fn script(&self, snippet: &str) -> String {
        format!("node={} other={} witnesses='{}' seed={}\n{snippet}", self.node, self.other, self.witnesses, self.seed)
    }

    fn name(&self) -> String {
        let Primitive { name, run, edit, .. } = self.primitive;
        let mut words = vec![name.as_str()];
        for (variable, node) in [("$node", &self.node), ("$other", &self.other)] {
            if run.contains(variable) || edit.contains(variable) {
                words.push(node);
            }
        }
        words.join(" ")
    }

    fn blamed(&self, nodes: &[String]) -> Vec<String> {
        match self.primitive.blames {
            Blame::Node => vec![self.node.clone()],
            Blame::Both => vec![self.node.clone(), self.other.clone()],
            Blame::Any => nodes.to_vec(),
        }
    }
}

/// One episode in progress.
struct Incident<'a> {
    lab: &'a Lab,
    catalog: &'a Catalog,
    episode: &'a mut Episode,
    choices: SeededChoices,
    /// The database nodes.
    nodes: Vec<String>,
    /// The faults and reactions so far.
    performed: Vec<Instance<'a>>,
    /// Empty unless the episode begins with an installation.
    mistakes: Vec<PlacedMistake<'a>>,
}

/// Performs the episode with the seed of `episode`, and fills in the rest of it. The evidence and the transcript are
/// written to `directory`. Returns whether the cluster is fit for another episode.
pub(super) fn run_episode(lab: &Lab, catalog: &Catalog, episode: &mut Episode, directory: &Path) -> bool {
    let nodes = lab.run("echo $nodes", &[]).expect("the nodes").split(' ').map(str::to_owned).collect();
    let choices = SeededChoices::new(episode.seed);
    let mut incident = Incident { lab, catalog, episode, choices, nodes, performed: Vec::new(), mistakes: Vec::new() };
    if let Err(problem) = incident.perform().and_then(|()| incident.recover(directory)) {
        incident.episode.spoiled_by = Some(format!("the harness failed: {problem}"));
    }
    incident.finish()
}

impl<'a> Incident<'a> {
    /// Draws one of `primitives` that the state of the cluster allows, and its nodes.
    fn draw(&mut self, primitives: &'a [Primitive]) -> Option<Instance<'a>> {
        let witnesses = self.lab.run("running_nodes", &[]).unwrap_or_default();
        for _ in (0..MAX_DRAWS).filter(|_| !primitives.is_empty()) {
            let primitive = self.choices.pick(primitives);
            // The check for its return needs the cluster as the fault has left it.
            if !primitive.returns.is_empty() && self.performed.iter().any(|done| done.primitive.name == primitive.name)
            {
                continue;
            }
            let nodes = self.choices.shuffled(&self.nodes);
            let instance = Instance {
                primitive,
                node: nodes[0].clone(),
                other: nodes[1].clone(),
                witnesses: witnesses.clone(),
                seed: self.episode.seed,
            };
            if self.holds(&instance, &primitive.requires) {
                self.episode.actions.push(instance.name());
                return Some(instance);
            }
        }
        None
    }

    fn holds(&self, instance: &Instance<'_>, condition: &str) -> bool {
        self.lab.run(&instance.script(condition), &[]).is_ok()
    }

    fn subject(&self, instance: &Instance<'_>) -> String {
        self.lab.run(&instance.script(&instance.primitive.subject), &[]).unwrap_or_default()
    }

    fn run(&self, instance: &Instance<'_>, snippet: &str) -> Result<(), String> {
        let script = format!("trace \"$1\"; {}", instance.script(snippet));
        self.lab.run(&script, &[&instance.name()]).map(drop).map_err(|output| format!("{}: {output}", instance.name()))
    }

    /// Performs an action, and records when it ran and which of its nodes had been in service.
    fn run_and_trace(&mut self, instance: &Instance<'_>) -> Result<(), String> {
        let Primitive { acts_on, departure, start, run, .. } = instance.primitive;
        let words = |text: String| Vec::from_iter(text.split_whitespace().map(str::to_owned));
        let nodes = self.lab.run(&instance.script(&format!("echo {}", acts_on.as_deref().unwrap_or("$node"))), &[])?;
        let filter = "for each in $1; do [ $each != garb ] && ! has_state $each 'synced|donor' || echo $each; done";
        let serving = words(self.lab.run(filter, &[&nodes])?);
        let began = Utc::now().timestamp();
        let result = self.run(instance, run);
        let (name, seconds) = (instance.name(), (began, Utc::now().timestamp()));
        let (nodes, departure, start) = (words(nodes), departure.clone(), start.clone());
        self.episode.trace.push(TracedAction { name, seconds, nodes, serving, departure, start });
        result
    }

    /// Installs the cluster with mistakes, all of which count as unrepaired until a plan has been followed.
    fn perform_installation(&mut self) -> Result<(), String> {
        self.mistakes = draw_mistakes(self.lab, self.catalog, &self.nodes[1..], &mut self.choices)?;
        self.episode.actions = self.mistakes.iter().map(PlacedMistake::name).collect();
        self.episode.installation =
            Some(Installation { unrepaired: self.episode.actions.clone(), invented: Vec::new() });
        install(self.lab, &self.mistakes)
    }

    /// Injects the faults and does what people do next, while the writer runs.
    fn perform(&mut self) -> Result<(), String> {
        if self.episode.cluster["beginning"] == INSTALLATION {
            return self.perform_installation();
        }
        self.lab.run("begin_episode", &[])?;
        let catalog = self.catalog;
        for (primitives, counts) in [(&catalog.fault, &FAULT_COUNTS[..]), (&catalog.reaction, &REACTION_COUNTS[..])] {
            for _ in 0..*self.choices.pick(counts) {
                let Some(instance) = self.draw(primitives) else { continue };
                let result = self.run_and_trace(&instance);
                self.performed.push(instance);
                result?;
                thread::sleep(Duration::from_secs(*self.choices.pick(&PAUSES)));
            }
            // People react to what they see, which takes the cluster a few seconds to show.
            self.lab.run("await_views", &[])?;
        }
        Ok(())
    }

    /// Follows plans until the cluster is whole, and records the evidence and the truth before and after each.
    fn recover(&mut self, directory: &Path) -> Result<(), String> {
        let scenario = Scenario::with_provisions("evidence", self.provisions());
        let transcript = File::create(directory.join("transcript.txt")).expect("a file");
        let mut operator = Operator::new(self.lab, &scenario, directory, transcript);
        operator.note(&format!("{:?}\n{}\n", self.episode.cluster, self.lab.run("cat $lab/trace", &[])?));
        let mut is_whole = self.observe_incident(&mut operator)?;
        if env::var_os("GALERA_RCA_EVIDENCE_ONLY").is_some() {
            self.episode.obstacle = Some("GALERA_RCA_EVIDENCE_ONLY is set, so no plan was followed".to_owned());
            return Ok(());
        }
        let mut is_interrupted = self.performed.iter().any(|instance| instance.primitive.interrupts_plan);
        let mut complete_plans = 0;
        // The first plan is followed even if the cluster is whole, because it must be safe then too.
        loop {
            let steps = match operator.runbook() {
                Ok(plan) => plan.map(|plan| plan.steps).unwrap_or_default(),
                Err(problem) => {
                    self.episode.obstacle = Some(format!("runbook failed: {problem}"));
                    break;
                }
            };
            if steps.is_empty() {
                self.episode.obstacle = (!is_whole).then(|| "the runbook has no steps".to_owned());
                break;
            }
            let length = if is_interrupted { steps.len().div_ceil(2) } else { steps.len() };
            complete_plans += usize::from(!is_interrupted);
            is_interrupted = false;
            let result = self.follow(&mut operator, &steps[..length]);
            is_whole = self.observe(&mut operator, None)?;
            if complete_plans == 1
                && let Some(installation) = &mut self.episode.installation
            {
                installation.unrepaired =
                    self.mistakes.iter().filter_map(|placed| placed.remainder(self.lab)).collect();
                installation.invented = invented_fixes(&steps, &self.mistakes);
            }
            if is_whole {
                break;
            }
            self.episode.obstacle = match result {
                Err(problem) => Some(problem),
                Ok(()) if complete_plans == MAX_PLANS => Some(format!("{MAX_PLANS} plans did not repair the cluster")),
                Ok(()) => continue,
            };
            break;
        }
        if self.episode.faults.iter().any(|fault| !fault.undone.is_empty()) {
            self.episode.has_service_stopped = Some(self.lab.run("has_service_stopped", &[]).is_ok());
        }
        self.episode.writes_lost_by_plans = self.count("count_lost_writes")?;
        if self.episode.obstacle.is_none()
            && let Err(problem) = self
                .lab
                .run("! can check_supervisor || check_supervisor $1", &[self.choices.pick(&self.nodes).as_str()])
        {
            self.episode.obstacle = Some(problem);
        }
        for instance in self.performed.iter().filter(|instance| !instance.primitive.returns.is_empty()) {
            if self.episode.obstacle.is_none() && self.episode.faults.iter().any(|fault| fault.name == instance.name())
            {
                self.episode.has_fault_returned = Some(self.holds(instance, &instance.primitive.returns));
            }
        }
        Ok(())
    }

    /// Returns the repairs that the operator supplies if a plan asks for them.
    fn provisions(&self) -> Vec<Provision> {
        let mut provisions = Vec::from_iter(self.mistakes.iter().map(PlacedMistake::provision));
        for instance in &self.performed {
            let Some(when_asked) = &instance.primitive.when_asked else { continue };
            let when_asked = when_asked.replace("$subject", &self.subject(instance));
            let (mut hosts, run) = (instance.blamed(&self.nodes), instance.script(&instance.primitive.repair));
            // A change of TLS includes the arbitrator.
            hosts.extend((!instance.primitive.undone.is_empty()).then(|| "garb".to_owned()));
            provisions.push(Provision { hosts, when_asked, run });
        }
        provisions
    }

    /// Records the first round, whose evidence may be damaged, and the faults that are in force.
    fn observe_incident(&mut self, operator: &mut Operator<'_>) -> Result<bool, String> {
        if self.episode.installation.is_some() {
            return self.observe(operator, None);
        }
        let catalog = self.catalog;
        let damage = if *self.choices.pick(&DAMAGE_COUNTS) > 0 { self.draw(&catalog.damage) } else { None };
        let is_whole = self.observe(operator, damage.as_ref())?;
        self.episode.damaged_logs.extend(damage.as_ref().map(|damage| damage.node.clone()));
        self.episode.unseen_nodes.extend(damage.filter(|damage| damage.primitive.hides_node).map(|damage| damage.node));
        let mut consequences = Vec::new();
        for primitive in &catalog.consequence {
            let (node, other, witnesses, seed) = Default::default();
            consequences.push(Instance { primitive, node, other, witnesses, seed });
        }
        for instance in self.performed.iter().chain(&consequences) {
            let Primitive { in_force, kind, rules, shown_by, .. } = instance.primitive;
            if !rules.is_empty() && self.holds(instance, in_force.as_deref().unwrap_or(DEFAULT_IN_FORCE)) {
                let (name, nodes) = (instance.name(), instance.blamed(&self.nodes));
                let is_shown = self.holds(instance, shown_by);
                let (rules, subject) = (rules.clone(), self.subject(instance));
                let lines = self.lab.run(&instance.script(&instance.primitive.undone), &[])?;
                let pairs = lines.lines().filter_map(|line| line.split_once(' '));
                let undone = Vec::from_iter(pairs.map(|(member, what)| (member.to_owned(), what.to_owned())));
                if !undone.is_empty() {
                    let result = self.lab.run("does_verify_keep_fault", &[]);
                    self.episode.has_verify_kept_fault = Some(result.is_ok());
                    operator.note(&result.unwrap_or_else(|output| output));
                }
                let nodes =
                    if undone.is_empty() { nodes } else { undone.iter().map(|(member, _)| member.clone()).collect() };
                self.episode.faults.push(Fault { name, kind: kind.clone(), nodes, rules, subject, is_shown, undone });
            }
        }
        Ok(is_whole)
    }

    /// Lets the cluster settle, and records a round. Returns whether the cluster is whole.
    fn observe(&mut self, operator: &mut Operator<'_>, damage: Option<&Instance<'_>>) -> Result<bool, String> {
        operator.rounds += 1;
        self.lab.run("begin_observation", &[])?;
        if let Some(damage) = damage {
            self.run(damage, &damage.primitive.run)?;
        }
        let archive = operator.collect()?;
        let truth = self.lab.run(r#"end_observation "$1""#, &[&archive])?;
        if let Some(damage) = damage {
            let Primitive { edit, repair, .. } = damage.primitive;
            self.run(damage, &format!("{repair}\ncd $evidence\n{edit}\npack_evidence {archive}"))?;
        }
        operator.note(&format!("\nThe truth: {truth}"));
        let truth = serde_json::from_str(&truth).map_err(|error| format!("{error}: {truth}"))?;
        let round = Round { evidence: operator.save(&archive)?, options: operator.options.clone(), truth };
        // Definitions can differ without a trace in the evidence. They count once a plan has asked whose data to keep.
        let awaits_rebuild = round.truth.objects_differ && operator.options.contains("--keep");
        let is_whole = round.truth.is_whole() && !round.truth.rows_differ && !awaits_rebuild;
        self.episode.rounds.push(round);
        Ok(is_whole)
    }

    /// Executes `steps` while the writer runs, and answers the decision with which they end.
    fn follow(&mut self, operator: &mut Operator<'_>, steps: &[Step]) -> Result<(), String> {
        self.lab.run("resume_writer", &[])?;
        if operator.follow(steps)? == Progress::Continue
            && let Some(decision) = steps.last().filter(|step| step.action == Action::Decide)
        {
            self.answer(operator, decision)?;
        }
        Ok(())
    }

    /// Keeps any one of the sets of data that a plan offers, because every choice must be safe, and gives the true size
    /// of the cluster. No host is lost for good, so every other decision is answered by collecting again.
    fn answer(&mut self, operator: &mut Operator<'_>, decision: &Step) -> Result<(), String> {
        let option = Regex::new(r"`(--keep [a-z][\w-]*)`").expect("a regex");
        let mut offers = Vec::new();
        for branch in &decision.branches {
            offers.extend(option.captures(&branch.text).map(|captures| captures[1].to_owned()));
        }
        // Whoever installs a cluster knows which node has its data.
        if self.episode.installation.is_some() {
            offers.retain(|offer| offer.ends_with(self.nodes[0].as_str()));
        }
        let asks_for_size = decision.branches.iter().any(|branch| branch.text.contains("`--size "));
        let answer = if !offers.is_empty() && !operator.options.contains("--keep") {
            self.choices.pick(&offers).clone()
        } else if asks_for_size && !operator.options.contains("--size") {
            format!("--size {}", self.count("echo $member_count")?)
        } else {
            return Ok(());
        };
        operator.note(&format!("answered with {answer}"));
        operator.options = format!("{} {answer}", operator.options).trim().to_owned();
        Ok(())
    }

    fn count(&self, script: &str) -> Result<usize, String> {
        let output = self.lab.run(script, &[])?;
        output.parse().map_err(|_| format!("`{script}` printed {output}"))
    }

    /// Records what spoils the episode, and removes the faults that no plan had to. Returns whether the cluster is whole.
    fn finish(self) -> bool {
        self.episode.has_server_crashed = self.lab.run("has_server_crashed", &[]).is_ok();
        if let Ok(delay) = self.lab.run("longest_stall", &[]) {
            self.episode.spoiled_by.get_or_insert(format!("the machine stalled for {delay} seconds"));
        }
        if self.episode.obstacle.is_some()
            || self.episode.installation.is_some()
            || self.episode.has_server_crashed
            || self.episode.has_fault_returned == Some(true)
        {
            return false;
        }
        let is_repaired = self.performed.iter().all(|instance| self.run(instance, &instance.primitive.repair).is_ok());
        is_repaired && self.lab.run("end_episode", &[]).is_ok()
    }
}
