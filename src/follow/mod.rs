//! `galera-rca follow`: analyzes logs while they are written, and reports each incident once, with its effects and
//! its end.
//!
//! This module sets up the inputs and outputs, and runs the main loop, which handles signals and saves the state.

mod checkpoint;
mod dispatcher;
mod exit_condition;
mod follower;
mod hook;
mod host_log;
pub(super) mod inputs;
mod metrics;
mod schedule;
mod sinks;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use checkpoint::FollowState;
use chrono::TimeDelta;
use clap::Args;
use dispatcher::{EventDispatcher, FollowFormat};
use exit_condition::ExitCondition;
use follower::LogFollower;
use galera_rca_input::tail::ChangeWatcher;
use galera_rca_input::{STDIN, is_stream};
use galera_rca_rules::nearest::nearest_few;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::{Session, SessionSettings};
use hook::DiagnosisHook;
use inputs::{FollowFrom, FollowedLogs};
use metrics::MetricsPublisher;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use sinks::{SinkArgs, Sinks};

use super::options::{
    ExportSplitArgs, FormatArgs, IgnoreArgs, RuleDirArgs, load_custom_stall_rules, load_rule_table, load_stall_rules,
    parse_named_file,
};
use super::output::{FileVisibility, PeriodicFile};
use super::polling::{self, BackgroundPoller, PollingArgs};
use super::terminal::{self, EXIT_FINDINGS, EXIT_OK, TerminalArgs};
use super::time_spec::{parse_duration, parse_wait};
use super::{help, local_log};

const AFTER_HELP: &str = "\
--alertmanager, --webhook and --otlp are repeatable. If a URL contains a secret,
put it in a file and pass @FILE instead of the URL.

Exit status:
  0  No unresolved errors remain, or all nodes are Synced (--exit-on synced)
  1  An unresolved error remains, or an incident matched --exit-on
  2  Usage error, or an input could not be read
  3  --timeout expired before the --exit-on condition was met

Examples:
  galera-rca follow /var/log/mysql/error.log
  journalctl -fu mariadb -o json | galera-rca follow -
  galera-rca follow --local --exit-on synced --timeout 10m
  galera-rca follow --state state.json --alertmanager http://localhost:9093";

/// The options of `follow`.
#[derive(Clone, Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
#[command(mut_arg("json", |arg| arg.help("Print one JSON object per event")))]
pub(crate) struct FollowArgs {
    /// Log files or named pipes; - for standard input.
    ///
    /// Pass one log per node. A file does not have to exist yet. If you do not specify a log, galera-rca reads
    /// redirected standard input, the logs listed in the settings file or the local server's log, in that order of
    /// preference. The local server's log is read together with its entries in the journal.
    #[arg(value_name = "FILE|-")]
    pub inputs: Vec<PathBuf>,
    /// Where to start reading each log.
    #[arg(long, value_enum, value_name = "POSITION", default_value_t = FollowFrom::LastStart)]
    pub from: FollowFrom,
    /// Exit when a condition is met: 'synced', a severity or a rule ID.
    ///
    /// With 'synced', exit when all followed nodes are Synced. With a severity (warning, error or critical), exit on an
    /// incident of that severity or higher. With a rule ID, exit on an incident with a diagnosis from that rule.
    #[arg(long, value_name = "CONDITION")]
    pub exit_on: Option<String>,
    /// Time limit for the whole run.
    ///
    /// If --exit-on is set and its condition has not been met by then, the exit status is 3.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub timeout: Option<Duration>,
    /// Save progress in FILE and resume from it.
    ///
    /// The file records the read positions, the incidents and the undelivered events, so that a restart neither repeats
    /// nor loses an incident.
    #[arg(long, value_name = "FILE")]
    pub state: Option<PathBuf>,
    /// Run PROGRAM when a failure opens, changes or is resolved.
    ///
    /// The program receives the event as JSON on standard input, and its fields as GALERA_RCA_* environment variables.
    /// It is started without a shell or arguments. When it exits, or after 10 seconds, its process group is killed.
    #[arg(long, value_name = "PROGRAM")]
    pub on_diagnosis: Option<PathBuf>,
    /// Write Prometheus metrics to FILE.
    ///
    /// Use this option with the textfile collector of node_exporter.
    #[arg(long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub metrics: Option<PathBuf>,
    /// Serve Prometheus metrics on a loopback address, such as 127.0.0.1:9105.
    #[arg(long, value_name = "ADDRESS:PORT")]
    pub metrics_listen: Option<std::net::SocketAddr>,
    /// Resolve an incident after its nodes have been Synced for this long.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = parse_duration)]
    pub synced_period: Duration,
    /// Read FILE as the log of node NAME (repeatable).
    #[arg(long = "node", value_name = "NAME=FILE", value_parser = parse_named_file, help_heading = help::INPUT)]
    pub nodes: Vec<(String, PathBuf)>,
    /// Read the log of the server on this host.
    ///
    /// Standard input and the nodes in the settings file are ignored. Use this option in scripts and under Ansible, where
    /// standard input is an empty pipe.
    #[arg(long, conflicts_with_all = ["inputs", "nodes"], help_heading = help::INPUT)]
    pub local: bool,
    #[command(flatten)]
    pub export_split: ExportSplitArgs,
    #[command(flatten)]
    pub rules: RuleDirArgs,
    #[command(flatten)]
    pub ignore: IgnoreArgs,
    #[command(flatten)]
    pub format: FormatArgs<FollowFormat>,
    #[command(flatten)]
    pub terminal: TerminalArgs,
    /// Also query the servers for blocked commits.
    ///
    /// Polls running servers in the same way as 'galera-rca stall'. Pass hosts or sockets separated by commas, as in
    /// --live=db1,db2. The default is the local server and the other members of its cluster. The other connection
    /// options apply only with --live.
    #[arg(long, value_name = "NODE", num_args = 0..=1, require_equals = true, value_delimiter = ',')]
    #[arg(help_heading = help::CONNECTION)]
    pub live: Option<Vec<PathBuf>>,
    #[command(flatten)]
    pub polling: PollingArgs,
    /// Time limit for each query.
    #[arg(long, value_name = "DURATION", value_parser = parse_wait)]
    #[arg(default_value = polling::DEFAULT_QUERY_TIMEOUT, help_heading = help::CONNECTION)]
    pub live_timeout: Duration,
    /// Save snapshots in DIR each time a new stall is detected.
    #[arg(long, value_name = "DIR", help_heading = help::CONNECTION)]
    pub save: Option<PathBuf>,
    #[command(flatten)]
    pub sinks: SinkArgs,
}

/// Exit status when `--timeout` expires before the `--exit-on` condition is met.
const EXIT_TIMEOUT: u8 = 3;

/// The longest time between two writes of the state file.
const STATE_SAVE_INTERVAL: Duration = Duration::from_secs(30);

/// Follows the logs until a signal arrives, all streams end, `--exit-on` is met or `--timeout` expires. Returns the
/// exit status.
pub(crate) fn run(arguments: &FollowArgs) -> Result<u8> {
    let mut options = arguments.clone();
    let mut needs_journal = false;
    let lacks_inputs = options.inputs.is_empty() && options.nodes.is_empty() && options.live.is_none();
    if options.local || (lacks_inputs && local_log::is_nothing_piped()) {
        options.inputs = local_log::files_to_follow()?;
        needs_journal = options.inputs.is_empty();
        if let Some(name) = local_log::kolla_node_name().filter(|_| options.inputs.len() == 1) {
            options.nodes.extend(options.inputs.pop().map(|path| (name, path)));
        }
    } else if lacks_inputs {
        local_log::report_silent_stdin();
        options.inputs.push(STDIN.into());
    }
    let scanner = Scanner::new(load_rule_table(&options.rules)?)?;
    options.ignore.validate(&options.rules)?;
    let exit_condition = parse_exit_condition(&options, &scanner)?;
    let _state_lock = options.state.as_deref().map(FollowState::lock).transpose()?;
    let (mut state, state_warning) = options.state.as_deref().map(FollowState::load).transpose()?.unwrap_or_default();
    let files = options.inputs.iter().chain(options.nodes.iter().map(|(_, path)| path));
    let invocation = arguments.invocation(files.clone().any(|path| is_stream(path)));
    let watcher = ChangeWatcher::new(files.filter(|path| !is_stream(path)).cloned().collect());
    let dispatcher = EventDispatcher::new(
        options.format.selected(),
        terminal::text_options(&options.terminal),
        invocation,
        options.on_diagnosis.clone().map(DiagnosisHook::new),
        MetricsPublisher::new(options.metrics.clone(), options.metrics_listen)?,
        Sinks::new(&options.sinks, std::mem::take(&mut state.outbox), &watcher.waker())?,
    );
    let mut session = Session::with_settings(
        &scanner,
        SessionSettings { decode_options: options.export_split.decode_options(None), ..SessionSettings::default() },
    );
    session.node_files.stalls = load_custom_stall_rules(&options.rules)?;
    let files = (&options.inputs[..], &options.nodes[..]);
    let logs = FollowedLogs::open(session, files, needs_journal, options.from, &state, &watcher.waker())?;
    let stable_period = TimeDelta::from_std(options.synced_period)?;
    let mut follower = LogFollower::new(&scanner.table, logs, state.incidents, stable_period, dispatcher);
    (follower.exit_condition, follower.progress) = (exit_condition, state.progress);
    follower.ignored_rules.clone_from(&options.ignore.ignored_rules);
    if let Some(nodes) = &options.live {
        let parse_address = |node: &PathBuf| {
            polling::server_address(node)
                .with_context(|| format!("--live: {} is not a host or a socket", node.display()))
        };
        let poller =
            options.polling.poller(nodes.iter().map(parse_address).collect::<Result<_>>()?, options.live_timeout);
        follower.polling =
            Some((BackgroundPoller::start(poller, options.polling.poll_interval()), options.save.clone()));
    }
    if let Some(problem) = state_warning {
        follower.emit_note(problem)?;
    }
    run_loop(&mut follower, &options, &watcher)
}

/// Runs the main loop, then shuts down cleanly and returns the exit status.
fn run_loop(follower: &mut LogFollower<'_>, options: &FollowArgs, watcher: &ChangeWatcher) -> Result<u8> {
    let stop = Arc::new(AtomicBool::new(false));
    // A process started with `nohup` must outlive the terminal, so keep ignoring SIGHUP in that case.
    let hangup = (!is_sighup_ignored()).then_some(SIGHUP);
    for signal in [SIGINT, SIGTERM].into_iter().chain(hangup) {
        signal_hook::flag::register(signal, Arc::clone(&stop)).context("cannot install signal handlers")?;
    }
    let mut state_file = options.state.clone().map(|path| PeriodicFile::new(path, FileVisibility::Owner));
    let deadline = options.timeout.and_then(|timeout| Instant::now().checked_add(timeout));
    let mut last_saved: Option<Instant> = None;
    let exit_status = loop {
        follower.step()?;
        if let Some(problem) = watcher.next_problem() {
            terminal::print_message(&problem.to_string());
        }
        if follower.should_exit() {
            break Some(if follower.exit_condition == Some(ExitCondition::Synced) { EXIT_OK } else { EXIT_FINDINGS });
        }
        if stop.load(Ordering::Relaxed) || follower.has_ended() || follower.dispatcher.has_lost_all_consumers() {
            break None;
        }
        if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            break follower.exit_condition.is_some().then_some(EXIT_TIMEOUT);
        }
        let has_changed =
            follower.dispatcher.sinks.receive_responses() | std::mem::take(&mut follower.has_unsaved_events);
        // Also save on the first iteration, so that an unwritable state file is reported while the user is still
        // watching.
        if has_changed || last_saved.is_none_or(|saved_at| saved_at.elapsed() >= STATE_SAVE_INTERVAL) {
            if let Some(problem) = state_file.as_mut().and_then(|file| follower.state().save(file)) {
                follower.emit_note(problem)?;
            }
            last_saved = Some(Instant::now());
        }
        follower.dispatcher.sinks.send_due();
        follower.emit_consumer_errors()?;
        watcher.wait(follower.max_sleep());
    };
    follower.finish(state_file.is_some())?;
    // A run that ends by itself may be the only one, so a failed alert would never be sent.
    let has_finished = follower.should_exit() || follower.has_ended();
    let save_errors = save_and_drain(follower, state_file, || has_finished && !stop.load(Ordering::Relaxed));
    for problem in save_errors.into_iter().chain(follower.dispatcher.finish()) {
        terminal::print_message(&problem);
    }
    // Compute the outcome only now, because `finish` has just analyzed the last lines.
    Ok(exit_status.unwrap_or_else(|| terminal::exit_status(follower.outcome())))
}

/// Saves the state and delivers the remaining events to the sinks. A failed delivery is retried while `may_retry` holds.
/// Returns the errors from saving.
fn save_and_drain(
    follower: &mut LogFollower<'_>,
    mut file: Option<PeriodicFile>,
    may_retry: impl Fn() -> bool,
) -> Vec<String> {
    let mut state = follower.state();
    let mut problems = Vec::from_iter(file.as_mut().and_then(|file| state.save(file)));
    follower.dispatcher.sinks.drain(file.as_ref().is_some_and(|file| !file.is_failing()), may_retry, |outbox| {
        state.outbox = outbox;
        problems.extend(file.as_mut().and_then(|file| state.save(file)));
    });
    problems
}

/// Returns whether this process ignores SIGHUP, which is bit 0 of the `SigIgn` mask in `/proc/self/status`.
fn is_sighup_ignored() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).unwrap_or_default();
    u64::from_str_radix(ignored.trim(), 16).is_ok_and(|signals| signals & 1 == 1)
}

/// Parses `--exit-on`. Stall rules are accepted only with `--live`, and an unknown value fails with suggestions.
fn parse_exit_condition(options: &FollowArgs, scanner: &Scanner) -> Result<Option<ExitCondition>> {
    let Some(text) = &options.exit_on else { return Ok(None) };
    let stalls = options.live.as_ref().map(|_| load_stall_rules(&options.rules)).transpose()?.unwrap_or_default();
    let mut ids: Vec<&str> = scanner.table.rules.iter().map(|compiled| &*compiled.rule.id).collect();
    ids.extend(stalls.stall.iter().map(|rule| &*rule.id));
    match ExitCondition::parse(text, |id| ids.contains(&id)) {
        Some(condition) => Ok(Some(condition)),
        None => bail!(
            "--exit-on: unknown condition '{text}'; expected synced, warning, error, critical or a rule ID; \
             similar rules: {}",
            nearest_few(text, ids.iter().copied(), 3).join(", ")
        ),
    }
}
