//! `galera-rca verify`: collects the present evidence of this host or of others, gathers the facts that decide the
//! conditions of each diagnosis, and analyzes again.

mod commands;
mod local;
mod remote;

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use chrono::Utc;
use clap::Args;
use galera_rca_diagnosis::verify::Verification;
use galera_rca_diagnosis::verify::{CheckMethod, NodeLocations, PlannedCheck, plan};
use galera_rca_document::{CheckResult, DiagnosisCheck, Document};
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::client::command_attempts;
use galera_rca_host::probe::examine::ProbeContext;
use galera_rca_host::probe::local_node::{NodeHints, find_local_nodes};
use galera_rca_host::probe::program::CommandSpec;
use galera_rca_readiness::conditions::{ExaminedNode, Subjects};
use galera_rca_report::verify as report;
use galera_rca_text::node_id::NodeId;

use self::local::LocalCollection;
use super::logs::{Analysis, AnalysisArgs};
use super::options::{DetailArgs, FailOnArgs, OutputArgs, load_rule_table, parse_named_file};
use super::polling::ClientArgs;
use super::settings_file::find::cache_path;
use super::terminal::{self, EXIT_ERROR};
use super::time_spec::parse_wait;

/// The archive in the cache directory. It stays there until the next run, because the report cites it.
const ARCHIVE_NAME: &str = "verify.tar.gz";

const AFTER_HELP: &str = "\
Exit status:
  0  No problems at or above the --fail-on severity, or all were ruled out
  1  Problems at or above the --fail-on severity, such as a member that is
     still out of service after its cause was ruled out
  2  Usage error, unreadable input, or confirmation declined

Examples:
  galera-rca verify /var/log/mysql/error.log
  galera-rca verify --ssh db1 --ssh db2 --ssh admin@db3
  galera-rca verify --dry-run node1.log node2.log node3.log
  galera-rca verify -y --on db1 --config /etc/mysql/my.cnf db1.log db2.log";

/// The options of `verify`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct VerifyArgs {
    /// Run the checks without asking.
    #[arg(short, long)]
    pub yes: bool,
    /// List the checks without running them.
    #[arg(long, conflicts_with = "yes")]
    pub dry_run: bool,
    /// Collect from HOST over SSH, and examine it (repeatable).
    ///
    /// The logs are collected too, as by 'galera-rca collect', so no other input can be given.
    #[arg(long = "ssh", value_name = "[USER@]HOST")]
    #[arg(conflicts_with_all = ["inputs", "nodes", "on", "config", "user", "socket", "defaults_file"])]
    pub hosts: Vec<String>,
    /// Use FILE instead of ~/.ssh/config.
    #[arg(short = 'F', long, value_name = "FILE", requires = "hosts")]
    #[arg(conflicts_with_all = ["inputs", "nodes", "on", "config", "user", "socket", "defaults_file"])]
    pub ssh_config: Option<String>,
    /// Treat this host as NODE (repeatable).
    ///
    /// All other nodes are treated as remote. By default, local nodes are detected from the logs.
    #[arg(long, value_name = "NODE")]
    pub on: Vec<String>,
    /// Option file of the local server (repeatable).
    ///
    /// If several nodes run on this host, put the node name before each file, as in db1=/etc/mysql/db1.cnf.
    #[arg(long, value_name = "[NAME=]FILE", value_parser = parse_optionally_named_file)]
    pub config: Vec<(Option<String>, PathBuf)>,
    /// Do not test any port.
    ///
    /// The checks that need a test of a group port then remain inconclusive. With --ssh, no pings are sent either.
    #[arg(long)]
    pub no_port_probes: bool,
    /// Time limit for each probe or command.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = parse_wait)]
    pub timeout: Duration,
    #[command(flatten)]
    pub client: ClientArgs,
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub exit_policy: FailOnArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    #[command(flatten)]
    pub detail: DetailArgs,
}

/// Shows what will be examined, gathers the facts once the user agrees, and prints the report that they give. Returns its
/// exit status, or 2 if consent is not given.
pub(crate) fn run(options: &VerifyArgs) -> Result<u8> {
    if !options.hosts.is_empty() {
        return remote::run(options);
    }

    let first = options.analysis.analyze()?;
    let context = probe_context(options, &first, options.on.clone())?;
    let collection = LocalCollection::plan(options, &first, &context);
    let checks = plan_checks(&first, &context);
    let commands = Vec::from_iter(checks.iter().map(|check| commands_for(options, &first.document, check, &context)));

    let shown = checks.iter().zip(&commands).map(|(check, own)| (check, own.iter().map(describe_command).collect()));
    let (mut plan_text, text_options) = (Vec::new(), terminal::text_options(&options.output.terminal));
    let archive = collection.as_ref().map(|collection| collection.archive.as_path());
    report::write_plan(&mut plan_text, &first.document, &Vec::from_iter(shown), archive, text_options)?;
    let has_probes = collection.is_some() || checks.iter().any(|check| !matches!(check.method, CheckMethod::Skip(_)));
    if !ask_for_consent(options, &plan_text, has_probes)? {
        return Ok(if options.dry_run { first.exit_status(false) } else { EXIT_ERROR });
    }

    let mut verification = run_commands(&first.document, &checks, &commands, &context);
    let (analysis, context) = match &collection {
        Some(collection) => {
            let present = collection.analyze(options, &first, &context)?;
            let names = context.local_nodes.iter().map(|node| &node.name).chain([&collection.name]);
            let context = probe_context(options, &present, names.cloned().collect())?;
            (present, context)
        }
        None => (first, context.clone()),
    };

    let checks = plan_checks(&analysis, &context);
    for node in context.local_nodes.iter().filter(|_| has_probes || options.yes) {
        let subjects = subjects_of(options, &node.before_examination(), &analysis.document, &checks);
        verification.nodes.push(node.examine(&subjects, &context));
    }
    print_report(options, analysis, verification)
}

/// Returns the path of the archive into which the evidence is collected.
fn archive_path() -> Result<PathBuf> {
    cache_path(ARCHIVE_NAME).context("cannot determine the cache directory for the collected logs; set HOME")
}

/// Finds the nodes of `analysis` that run on this host. They are those with the `local_names`, unless that list is empty.
fn probe_context(options: &VerifyArgs, analysis: &Analysis, local_names: Vec<String>) -> Result<ProbeContext> {
    let hints = NodeHints { local_names, option_files: options.config.clone() };
    let mut local_nodes = find_local_nodes(&analysis.scanned.logs, &hints);
    // A node can have several logs, of which the last has its latest facts.
    local_nodes.reverse();
    local_nodes.sort_by(|left, right| left.name.cmp(&right.name));
    local_nodes.dedup_by(|later, kept| later.name == kept.name);

    let client = options.client.to_options();
    // One server would answer for all of the nodes, which could confirm or refute the wrong diagnosis.
    if client.socket.is_some() && local_nodes.len() > 1 {
        bail!("--socket is ambiguous because several nodes run on this host; select one with --on NODE");
    }
    Ok(ProbeContext { local_nodes, now: Utc::now(), timeout: options.timeout, client })
}

fn plan_checks(analysis: &Analysis, context: &ProbeContext) -> Vec<PlannedCheck> {
    let local = BTreeSet::from_iter(context.local_nodes.iter().map(|node| NodeId::new(&node.name)));
    plan(&analysis.document, &analysis.scanned.logs, &NodeLocations { examined: local.clone(), local })
}

/// Runs the approved `commands` of those `checks` that name no condition. The analysis answers the others.
fn run_commands(
    document: &Document,
    checks: &[PlannedCheck],
    commands: &[Vec<CommandSpec>],
    context: &ProbeContext,
) -> Verification {
    let mut verification = Verification::default();
    for (check, commands) in checks.iter().zip(commands) {
        let own = check_of(document, check);
        let answer = match &check.method {
            CheckMethod::Run { stages, .. } => commands::run_commands(context, own, stages, commands),
            CheckMethod::Skip(reason) if own.spec.condition.is_none() => {
                commands::make_answer(CheckResult::NotRun, reason)
            }
            CheckMethod::Skip(_) | CheckMethod::Decide { .. } => continue,
        };
        let id = document.diagnoses[check.diagnosis_index].id.clone();
        verification.commands.entry(id).or_default().push((own.spec.clone(), answer));
    }
    verification
}

/// Shows the plan, and returns whether it may be carried out. A plan without probes needs no consent.
fn ask_for_consent(options: &VerifyArgs, plan_text: &[u8], has_probes: bool) -> Result<bool> {
    let must_ask = has_probes && !options.yes;
    if options.dry_run || (must_ask && !can_prompt()) {
        terminal::stdout().write_all(plan_text)?;
        if !options.dry_run {
            terminal::print_message(
                "no checks were run because there is no terminal to ask for confirmation; use --yes to run them",
            );
        }
        return Ok(false);
    }

    io::stderr().lock().write_all(plan_text)?;
    let has_agreed = !must_ask || terminal::confirm("Run these checks?")?;
    if !has_agreed {
        terminal::print_message("no checks were run");
    }
    Ok(has_agreed)
}

/// Analyzes the inputs again with what was gathered, prints the report, and returns its exit status.
fn print_report(options: &VerifyArgs, mut analysis: Analysis, verification: Verification) -> Result<u8> {
    analysis.scanned.options.verification = Some(verification);
    let table = load_rule_table(&options.analysis.rules)?;
    let document = analysis.scanned.document(&table, &LocalHost);
    let document = Document { invocation: analysis.document.invocation, ..document };
    options.output.print(&document, options.detail)?;
    Ok(options.output.exit_status(&document, options.exit_policy.exit_status(&document)))
}

fn check_of<'a>(document: &'a Document, planned: &PlannedCheck) -> &'a DiagnosisCheck {
    &document.diagnoses[planned.diagnosis_index].verify[planned.check_index]
}

/// Returns what must be examined on `node` for `checks`, and for the alternative causes of their diagnoses.
fn subjects_of(options: &VerifyArgs, node: &ExaminedNode, document: &Document, checks: &[PlannedCheck]) -> Subjects {
    let (id, mut subjects) = (NodeId::new(node.name()), Subjects::default());
    for check in checks {
        let CheckMethod::Decide { nodes } = &check.method else { continue };
        let alternatives = document.diagnoses[check.diagnosis_index].alternatives.iter().map(|other| &other.spec);
        let alternatives = alternatives.filter(|spec| spec.nodes.is_empty() || spec.nodes.contains(&id));
        let own = nodes.contains(&id).then(|| &check_of(document, check).spec);
        for condition in own.into_iter().chain(alternatives).filter_map(|spec| spec.condition.as_ref()) {
            condition.add_subjects(node, &mut subjects);
        }
    }

    if options.no_port_probes {
        subjects.peers.clear();
    }
    subjects
}

/// Returns the commands that run on this host for a check.
fn commands_for(
    options: &VerifyArgs,
    document: &Document,
    check: &PlannedCheck,
    context: &ProbeContext,
) -> Vec<CommandSpec> {
    let mut commands = Vec::new();
    match &check.method {
        CheckMethod::Decide { .. } => {
            for node in &context.local_nodes {
                let subjects = subjects_of(options, &node.before_examination(), document, std::slice::from_ref(check));
                commands.extend(node.planned_commands(&subjects, context));
            }
        }
        CheckMethod::Run { stages, node } => {
            let local = context.local_nodes.iter().find(|local| node.as_ref() == Some(&NodeId::new(&local.name)));
            commands = command_attempts(local, stages, context);
        }
        CheckMethod::Skip(_) => {}
    }
    commands
}

fn describe_command(command: &CommandSpec) -> String {
    let user = command.user.as_ref().map_or_else(String::new, |user| format!("as {}: ", user.name));
    user + &command.to_shell_string()
}

fn can_prompt() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Parses `[NAME=]FILE`.
fn parse_optionally_named_file(text: &str) -> Result<(Option<String>, PathBuf), String> {
    match text.split_once('=') {
        Some(_) => parse_named_file(text).map(|(name, file)| (Some(name), file)),
        None => Ok((None, PathBuf::from(text))),
    }
}
