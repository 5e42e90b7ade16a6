//! `galera-rca verify`: analyzes logs, and then tests the claims of each diagnosis against the current state of this
//! machine.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal, Write};
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, bail};
use chrono::{DateTime, Local, Utc};
use clap::Args;
use galera_rca_diagnosis::verify::plan::{CheckMethod, NodeLocations, PlannedCheck, plan};
use galera_rca_document::timestamp::ReportTimestamp;
use galera_rca_host::host::LocalHost;
use galera_rca_host::probe::context::ProbeContext;
use galera_rca_host::probe::local_node::{LocalNode, NodeHints, find_local_nodes};
use galera_rca_host::probe::peer::parse_cluster_address;
use galera_rca_host::probe::run_check::{execute_check, planned_commands};
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_report::verify as report;

use super::logs::AnalysisArgs;
use super::options::{DetailArgs, FailOnArgs, OutputArgs, parse_named_file};
use super::polling::ClientArgs;
use super::terminal::{self, EXIT_ERROR};
use super::time_spec::parse_wait;

const AFTER_HELP: &str = "\
Exit status:
  0  No problems at or above the --fail-on severity, or all were ruled out
  1  Problems at or above the --fail-on severity, such as a member that is
     still out of service after its cause was ruled out
  2  Usage error, unreadable input, or confirmation declined

Examples:
  galera-rca verify /var/log/mysql/error.log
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
    /// Time limit for each probe or command.
    #[arg(long, alias = "limit", value_name = "DURATION", default_value = "5s", value_parser = parse_wait)]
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

/// Shows the planned read-only probes, runs them once the user agrees, and prints the updated report. Returns its exit
/// status, or 2 if consent is not given.
pub(crate) fn run(options: &VerifyArgs) -> Result<u8> {
    let mut analysis = options.analysis.analyze()?;
    let hints = NodeHints { local_names: options.on.clone(), option_files: options.config.clone() };
    let mut context = ProbeContext {
        local_nodes: find_local_nodes(&analysis.scanned.logs, &hints),
        now: Utc::now(),
        timeout: options.timeout,
        client: options.client.to_options(),
    };
    let local_names: BTreeSet<&str> = context.local_nodes.iter().map(|node| node.name.as_str()).collect();
    // One server would answer for all of the nodes, which could confirm or refute the wrong diagnosis.
    if context.client.socket.is_some() && local_names.len() > 1 {
        bail!("--socket is ambiguous because several nodes run on this host; select one with --on NODE");
    }
    let checks = plan(&analysis.document, &partition_nodes(&analysis.scanned.logs, &context));
    let with_commands = |check: PlannedCheck| {
        let verify = &analysis.document.diagnoses[check.diagnosis_index].verify[check.check_index];
        let commands = planned_commands(&context, verify, &check.method);
        (check, commands)
    };
    let checks: Vec<_> = checks.into_iter().map(with_commands).collect();
    let mut plan_text = Vec::new();
    report::write_plan(&mut plan_text, &analysis.document, &checks, terminal::text_options(&options.output.terminal))?;
    if options.dry_run {
        io::stdout().lock().write_all(&plan_text)?;
        return Ok(analysis.exit_status(false));
    }
    let has_probes = checks.iter().any(|(check, _)| !matches!(check.method, CheckMethod::Skip(_)));
    if has_probes && !options.yes && !can_prompt() {
        io::stdout().lock().write_all(&plan_text)?;
        terminal::print_message(
            "no checks were run because there is no terminal to ask for confirmation; use --yes to run them",
        );
        return Ok(EXIT_ERROR);
    }
    io::stderr().lock().write_all(&plan_text)?;
    if has_probes && !options.yes && !terminal::confirm("Run these checks?")? {
        terminal::print_message("no checks were run");
        return Ok(EXIT_ERROR);
    }
    if has_probes {
        context.local_nodes.iter_mut().for_each(LocalNode::read_unit);
    }
    for (PlannedCheck { diagnosis_index, check_index, method }, commands) in &checks {
        let diagnosis = &analysis.document.diagnoses[*diagnosis_index];
        let answer = execute_check(
            &context,
            diagnosis.last_seen.and_then(to_utc),
            &diagnosis.verify[*check_index],
            method,
            commands,
        );
        let executed = analysis.scanned.options.executed_checks.entry(diagnosis.id.clone());
        executed.or_insert_with(|| diagnosis.verify.clone())[*check_index].answer = Some(answer);
    }
    // A certificate expires without a line in the log, so a quiet log does not show that the node could connect again.
    let files = &mut analysis.scanned.node_files;
    if files.configurations.is_empty() && analysis.document.diagnoses.iter().all(|diagnosis| diagnosis.effect.is_none())
    {
        files.options.now = Some(context.now);
        files.tls.extend(context.local_nodes.iter().filter_map(|node| node.configured_tls_files()));
    }
    // The log shows only the first obstacle to a start, and the files and facts of this host show the others.
    if files.configurations.is_empty() && files.tls.is_empty() && (has_probes || options.yes) {
        files.options.only_obstacles = true;
        files.configurations.extend(context.local_nodes.iter().filter_map(|node| node.with_host_facts()));
    }
    let document = analysis.scanned.document(&crate::options::load_rule_table(&options.analysis.rules)?, &LocalHost);
    let document = galera_rca_document::Document { invocation: options.analysis.invocation(), ..document };
    options.output.print(&document, options.detail)?;
    Ok(options.output.exit_status(&document, options.exit_policy.exit_status(&document)))
}

/// Divides the nodes in the logs into local and remote ones. Adds a placeholder remote node if the cluster address
/// lists more nodes than the logs name.
fn partition_nodes(logs: &[Log], context: &ProbeContext) -> NodeLocations {
    let local: BTreeSet<String> = context.local_nodes.iter().map(|local_node| local_node.name.clone()).collect();
    let mut remote = BTreeSet::new();
    let mut configured_size = 0;
    for log in logs {
        for name in log.identity.member_names().into_iter().chain([log.name()]) {
            if !local.contains(name) {
                remote.insert(name.to_owned());
            }
        }
        if let Some(addresses) = log.facts.get(LogFact::ClusterAddress) {
            configured_size = configured_size.max(parse_cluster_address(addresses).len());
        }
    }
    if configured_size > local.len() + remote.len() {
        remote.insert("a node without a log".to_owned());
    }
    NodeLocations { local, remote }
}

/// Converts a report timestamp to UTC. One without an offset is taken as local time, because the log comes from this
/// machine.
fn to_utc(timestamp: ReportTimestamp) -> Option<DateTime<Utc>> {
    match timestamp.offset() {
        Some(_) => Some(timestamp.instant().and_utc()),
        None => Some(timestamp.instant().and_local_timezone(Local).latest()?.to_utc()),
    }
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
