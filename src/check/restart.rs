//! `galera-rca check --before-restart`: says whether a node can be restarted, from this host, the hosts of its cluster, or an
//! archive.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chrono::{TimeDelta, Utc};
use clap::Args;
use galera_rca_diagnosis::check::node_files::NodeOptionFiles;
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_diagnosis::restart::{Answer, Doubt, Objection, Refusal, Restart};
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_host::collect::{CollectObserver, CollectOptions, Extent, FollowUp, NodeBundle, TimeLimits, local};
use galera_rca_host::host::{LocalHost, installed_server_series};
use galera_rca_host::probe::client::ClientOptions;
use galera_rca_host::probe::local_log;
use galera_rca_host::probe::local_node::host_name;
use galera_rca_host::probe::peer_ids::read_peer_ids;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::event_log::DIAGNOSIS_LIMITS;
use galera_rca_node::host_facts::{HOST_FACTS_FILE, HostFacts, merge};
use galera_rca_node::layout::NODE_DIR_SUFFIX;
use galera_rca_readiness::NodeConfig;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::ScannedInputs;
use galera_rca_text::node_id::NodeId;

use crate::collect::{in_parallel, parse_target, write_tar};
use crate::logs::{AnalysisArgs, InputArgs};
use crate::options::{IgnoreArgs, load_rule_table};
use crate::terminal::{self, EXIT_ERROR, EXIT_FINDINGS, EXIT_OK};
use crate::time_spec::parse_wait;

/// The time between two attempts of `--wait`.
const PAUSE: Duration = Duration::from_secs(2);

/// How far back the log is read. The longer period is tried only if the shorter one lacks the last view.
const LOG_PERIODS: [TimeDelta; 2] = [TimeDelta::days(7), TimeDelta::days(3650)];

/// The room that the temporary files need at least, in bytes.
const MIN_TEMPORARY_BYTES: u64 = 16 << 20;

/// The options of `check --before-restart`.
#[derive(Debug, Args)]
#[command(next_help_heading = "Restart options")]
pub(crate) struct RestartArgs {
    /// Check whether the node can be restarted.
    ///
    /// The node is that of this host, which needs root privileges, or NODE of an archive or of the hosts of --ssh. The check
    /// passes only if the cluster keeps its quorum, and the node can open what its next start needs. It prints one line for
    /// each reason against the restart. Use --without to accept a missing member. The check is not a lock, so it cannot
    /// prevent two simultaneous restarts.
    #[arg(long, value_name = "NODE")]
    #[arg(conflicts_with_all = ["here", "diff", "upgrade_to", "format", "json", "fail_on", "since", "until"])]
    #[arg(conflicts_with_all = ["certificates", "destination", "request", "server_version"])]
    before_restart: Option<Option<String>>,
    /// Ask the member on HOST over SSH (repeatable).
    ///
    /// The check then also requires that another member can take the clients of the node.
    #[arg(long = "ssh", value_name = "[USER@]HOST", requires = "before_restart")]
    #[arg(conflicts_with_all = ["inputs", "nodes"])]
    ssh_hosts: Vec<String>,
    /// Use FILE instead of ~/.ssh/config.
    #[arg(short = 'F', long, value_name = "FILE", requires = "ssh_hosts")]
    ssh_config: Option<String>,
    /// Check a restart of the host, and not only of the service.
    ///
    /// What would break only the next boot is then a refusal instead of a note.
    #[arg(long, requires = "before_restart")]
    reboot: bool,
    /// Repeat the check until it passes, for at most DURATION.
    #[arg(long, value_name = "DURATION", value_parser = parse_wait, requires = "before_restart")]
    #[arg(conflicts_with_all = ["inputs", "nodes"])]
    wait: Option<Duration>,
}

impl RestartArgs {
    pub(super) fn is_requested(&self) -> bool {
        self.before_restart.is_some()
    }
}

/// Prints the answer, and returns 0 if the node can be restarted, 1 if it must not be, and 2 if that is unknown.
pub(super) fn run(options: &RestartArgs, analysis: &AnalysisArgs) -> Result<u8> {
    let named = options.before_restart.as_ref().and_then(Option::as_deref).map(NodeId::new);
    ensure!(
        !options.ssh_hosts.is_empty() || named.is_none() == analysis.logs.is_empty(),
        "pass both an archive and one of its nodes, as in 'galera-rca check ARCHIVE --before-restart NODE', or neither of \
         them to check this host"
    );

    let gate = Gate {
        restart: if options.reboot { Restart::Host } else { Restart::Service },
        hosts: options.ssh_hosts.iter().map(|host| parse_target(host)).collect::<Result<_>>()?,
        ssh_config: options.ssh_config.as_deref(),
        ..Gate::new(analysis)?
    };
    let (node, answer) = match named {
        Some(node) if gate.hosts.is_empty() => (node.clone(), gate.judge(&gate.scan(analysis.logs.clone())?, &node)),
        named => gate.wait(named.as_ref(), options.wait.unwrap_or_default())?,
    };

    // As an error, a closed pipe would become the exit status 0.
    let _ = writeln!(io::stdout(), "{}", answer.describe(&node).join("\n"));
    Ok(match answer.objections.first() {
        None => EXIT_OK,
        Some(first) if first.is_refusal() => EXIT_FINDINGS,
        Some(_) => EXIT_ERROR,
    })
}

/// Returns the refusals of a restart that exist only if the node with `index` in `scanned` has the option `files`.
///
/// # Errors
/// The rules cannot be loaded.
pub(super) fn refusals_with(
    analysis: &AnalysisArgs,
    scanned: ScannedInputs,
    index: usize,
    files: NodeOptionFiles,
) -> Result<Vec<Objection>> {
    Ok(Gate::new(analysis)?.added_refusals(scanned, index, files))
}

/// Works like [`refusals_with`] for this host. Returns `None` if the caller may not examine its server.
///
/// # Errors
/// The rules cannot be loaded, or this host cannot be examined.
pub(super) fn local_refusals_with(analysis: &AnalysisArgs, files: NodeOptionFiles) -> Result<Option<Vec<Objection>>> {
    if !local_log::option_files().iter().any(|path| path.is_file()) {
        return Ok(Some(Vec::new()));
    }
    if !rustix::process::geteuid().is_root() {
        return Ok(None);
    }

    let gate = Gate::new(analysis)?;
    let (_, scanned) = gate.collect(None, LOG_PERIODS[0])?;
    let Some(present) = scanned.node_files.configurations.first() else { return Ok(Some(Vec::new())) };
    let host = HostFacts::parse(HOST_FACTS_FILE, &merge(&files.host.text, &present.host.text)).into();
    let files = NodeOptionFiles { node: present.node.clone(), host, ..files };
    Ok(Some(gate.added_refusals(scanned, 0, files)))
}

struct Gate<'a> {
    analysis: &'a AnalysisArgs,
    scanner: Scanner,
    restart: Restart,
    hosts: Vec<SshTarget>,
    ssh_config: Option<&'a str>,
}

impl<'a> Gate<'a> {
    fn new(analysis: &'a AnalysisArgs) -> Result<Self> {
        let scanner = Scanner::new(load_rule_table(&analysis.rules)?)?;
        Ok(Self { analysis, scanner, restart: Restart::Service, hosts: Vec::new(), ssh_config: None })
    }

    /// Judges the `named` node or that of this host, until nothing objects or `patience` is over. Returns the node and the
    /// last answer.
    fn wait(&self, named: Option<&NodeId>, patience: Duration) -> Result<(NodeId, Answer)> {
        ensure!(
            named.is_some() || rustix::process::geteuid().is_root(),
            "--before-restart must read the server's key, log and status; run it with sudo, or name the node and pass all \
             members with --ssh"
        );

        let (deadline, mut announced) = (Instant::now() + patience, String::new());
        loop {
            let (mut node, mut answer) = self.judge_now(named, LOG_PERIODS[0])?;
            let of_short_log = [Doubt::ViewNotLogged, Doubt::MembersNotAsked, Doubt::MembershipNotLogged];
            if of_short_log.into_iter().any(|doubt| answer.objections.contains(&doubt.into())) {
                (node, answer) = self.judge_now(named, LOG_PERIODS[1])?;
            }

            let remaining = deadline.saturating_duration_since(Instant::now());
            // A server that has been restarted never gets its former UUID back.
            let can_change = answer.objections != [Doubt::NoSurvivingMember.into()];
            let Some(first) = answer.objections.first().filter(|_| can_change && !remaining.is_zero()) else {
                return Ok((node, answer));
            };
            let reason = first.describe(&node);
            if reason != announced {
                terminal::print_message(&format!("waiting: {reason}"));
                announced = reason;
            }
            std::thread::sleep(PAUSE.min(remaining));
        }
    }

    /// Collects with the log of the last `period`, and judges the `named` node or that of this host.
    fn judge_now(&self, named: Option<&NodeId>, period: TimeDelta) -> Result<(NodeId, Answer)> {
        let (node, mut scanned) = self.collect(named, period)?;
        let mut answer = self.judge(&scanned, &node);

        if answer.objections == [Doubt::NoSurvivingMember.into()]
            && let Some(own) = scanned.node_files.configurations.iter().find(|own| own.is_local)
        {
            let config =
                NodeConfig { host: own.host.clone(), ..NodeConfig::new(None, own.configuration.clone(), None) };
            let fact = LiveFact::PeerIds(read_peer_ids(&config));
            scanned.node_files.observations.push(LiveObservation { node: node.to_string(), fact, citation: None });
            answer = self.judge(&scanned, &node);
        }
        Ok((node, answer))
    }

    /// Collects from the SSH hosts, and from this host unless a node is `named`. Returns the node in question.
    fn collect(&self, named: Option<&NodeId>, period: TimeDelta) -> Result<(NodeId, ScannedInputs)> {
        avoid_full_temporary_directory();
        let archive = self.write_archive(named.is_none(), period).context("cannot collect the evidence")?;
        let inputs = vec![format!("/proc/self/fd/{}", archive.as_raw_fd()).into()];
        let mut scanned = self.scan(InputArgs { inputs, ..InputArgs::default() })?;
        if let Some(node) = named {
            return Ok((node.clone(), scanned));
        }

        let (files, directory) = (&mut scanned.node_files, format!("{}{NODE_DIR_SUFFIX}/", host_name()));
        // The log shows the series of the last start, and the packages may have been upgraded since.
        files.options.installed_series = installed_server_series();
        let is_own = |own: &&mut NodeOptionFiles| {
            own.configuration.files.first().is_some_and(|file| file.path.contains(&directory))
        };
        let Some(own) = files.configurations.iter_mut().find(is_own) else {
            return Ok((NodeId::new(&host_name()), scanned));
        };
        // No collection has the key, so the TLS files are read from the host.
        own.is_local = true;
        Ok((NodeId::new(&own.node.clone().unwrap_or_else(host_name)), scanned))
    }

    /// Returns an unnamed archive with the evidence of the SSH hosts, and of this host if it is `included`.
    fn write_archive(&self, included: bool, period: TimeDelta) -> Result<File> {
        let observer = &Clock(Instant::now());
        let targets = included.then_some(None).into_iter().chain(self.hosts.iter().map(Some));
        let fetched = in_parallel(targets, |target| {
            let (since, limits) = (Utc::now() - period, TimeLimits::new(None));
            let options = CollectOptions { since, option_file: None, extent: Extent::Restart, limits, observer };
            match target {
                Some(host) => host.fetch(self.ssh_config, options),
                None => local::fetch(&host_name(), &ClientOptions::default(), options),
            }?
            .finish(FollowUp::default())
        })?;

        let mut bundles: Vec<NodeBundle> = Vec::new();
        for bundle in fetched {
            ensure!(bundle.was_reached(), "{}: {}", bundle.name, bundle.gaps.join("; "));
            if bundles.iter().all(|other| other.server_identity != bundle.server_identity) {
                bundles.push(bundle);
            }
        }
        let mut files = Vec::new();
        for bundle in &bundles {
            let directory = PathBuf::from(format!("{}{NODE_DIR_SUFFIX}", bundle.name));
            files.extend(bundle.files.iter().map(|(path, file)| (directory.join(path), file)));
        }
        write_tar(files, tempfile::tempfile()?)
    }

    fn scan(&self, inputs: InputArgs) -> Result<ScannedInputs> {
        let rules = self.analysis.ignore.ignored_rules.iter().filter_map(|rule| rule.split(':').next());
        let ignore = IgnoreArgs { ignored_rules: rules.map(str::to_owned).collect() };
        let analysis = AnalysisArgs { logs: inputs, ignore, ..self.analysis.clone() };
        let mut scanned = analysis.scan(&self.scanner, DIAGNOSIS_LIMITS, |inputs, _| Ok(inputs))?;
        scanned.options = AnalysisOptions { without: analysis.excluded_nodes(), ..self.analysis.ignore.to_options() };
        Ok(scanned)
    }

    fn judge(&self, scanned: &ScannedInputs, node: &NodeId) -> Answer {
        let mut answer = scanned.judge_restart(&self.scanner.table, &LocalHost, node, self.restart);
        // The peers are asked for their UUIDs only if nothing else objects.
        if answer.objections.len() > 1 {
            answer.objections.retain(|objection| *objection != Doubt::NoSurvivingMember.into());
        }
        answer
    }

    /// Judges the node with `index` before and after it gets the option `files`, and returns the new refusals.
    fn added_refusals(&self, mut scanned: ScannedInputs, index: usize, files: NodeOptionFiles) -> Vec<Objection> {
        let node = NodeId::new(files.node.as_deref().unwrap_or_default());
        let before = self.judge(&scanned, &node).objections;
        scanned.node_files.configurations[index] = files;

        let is_known = |new: &Objection| {
            before.iter().any(|old| match (old, new) {
                // The cause names the place of a line, which an edit moves.
                (
                    Objection::Refusal(Refusal::Obstacle { check_id: old, .. }),
                    Objection::Refusal(Refusal::Obstacle { check_id: new, .. }),
                ) => old == new,
                _ => old == new,
            })
        };
        // A new member is listed before it is started.
        let is_new_member = |new: &Objection| matches!(new, Objection::Refusal(Refusal::MemberMissing(_)));

        let mut after = self.judge(&scanned, &node).objections;
        after.retain(|new| new.is_refusal() && !is_known(new) && !is_new_member(new));
        after
    }
}

/// Moves the temporary files into memory if their directory is full, which is a state that the check must be able to name.
fn avoid_full_temporary_directory() {
    let is_full = |volume: rustix::fs::StatVfs| {
        volume.f_bavail.saturating_mul(volume.f_frsize) < MIN_TEMPORARY_BYTES
            || (volume.f_files > 0 && volume.f_favail == 0)
    };
    if rustix::fs::statvfs(std::env::temp_dir()).is_ok_and(is_full) {
        let _ = tempfile::env::override_temp_dir("/dev/shm".as_ref());
    }
}

/// Keeps the time of a collection that shows no progress. Ctrl-C ends the program, so no partial evidence is judged.
struct Clock(Instant);

impl CollectObserver for Clock {
    fn on_batch(&self, commands: &[String]) {
        commands.iter().for_each(|command| tracing::info!("$ {command}"));
    }

    fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}
