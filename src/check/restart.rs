//! `galera-rca check --before-restart`: says whether this host's node, or a node of an archive, can be restarted.

use std::fs::File;
use std::io::{self, Write as _};
use std::os::fd::AsRawFd as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use chrono::{TimeDelta, Utc};
use clap::Args;
use galera_rca_diagnosis::inputs::AnalysisOptions;
use galera_rca_diagnosis::restart::{Doubt, Objection};
use galera_rca_host::collect::{CollectObserver, CollectOptions, Extent, FollowUp, TimeLimits, local};
use galera_rca_host::host::{LocalHost, installed_server_series};
use galera_rca_host::probe::client::ClientOptions;
use galera_rca_host::probe::local_node::host_name;
use galera_rca_host::probe::peer_ids::read_peer_ids;
use galera_rca_model::cluster::live::{LiveFact, LiveObservation};
use galera_rca_model::event_log::DIAGNOSIS_LIMITS;
use galera_rca_node::layout::NODE_DIR_SUFFIX;
use galera_rca_readiness::NodeConfig;
use galera_rca_scan::scanner::Scanner;
use galera_rca_session::ScannedInputs;
use galera_rca_text::node_id::NodeId;

use crate::collect::write_tar;
use crate::logs::{AnalysisArgs, InputArgs};
use crate::options::load_rule_table;
use crate::terminal::{self, EXIT_ERROR, EXIT_FINDINGS, EXIT_OK};
use crate::time_spec::parse_wait;

/// The time between two attempts of `--wait`.
const PAUSE: Duration = Duration::from_secs(2);

/// How far back the log is read. The longer period is tried only if the shorter one lacks the last view.
const LOG_PERIODS: [TimeDelta; 2] = [TimeDelta::days(7), TimeDelta::days(3650)];

/// The options of `check --before-restart`.
#[derive(Debug, Args)]
#[command(next_help_heading = "Restart options")]
pub(crate) struct RestartArgs {
    /// Check whether the node can be restarted.
    ///
    /// The node is that of this host, or NODE of an archive. The check passes only if the cluster keeps serving without the node, and the node will start and join with the files
    /// that are on its disk now. It prints one line for each reason against the restart. Without an archive, it needs root
    /// privileges, and logs in to no other node. Use --without to accept a missing member. The check is not a lock, so it
    /// cannot prevent two simultaneous restarts.
    #[arg(long, value_name = "NODE")]
    #[arg(conflicts_with_all = ["here", "diff", "upgrade_to", "format", "json", "fail_on", "since", "until"])]
    #[arg(conflicts_with_all = ["certificates", "destination", "request", "server_version"])]
    before_restart: Option<Option<String>>,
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
    let named = options.before_restart.as_ref().and_then(Option::as_deref);
    ensure!(
        named.is_none() == analysis.logs.is_empty(),
        "pass both an archive and one of its nodes, as in 'galera-rca check ARCHIVE --before-restart NODE', or neither of \
         them to check this host"
    );

    let gate = Gate { analysis, scanner: Scanner::new(load_rule_table(&analysis.rules)?)? };
    let (node, objections) = match named.map(NodeId::new) {
        Some(node) => (node.clone(), gate.judge(&gate.scan(analysis.logs.clone())?, &node)),
        None => gate.wait_for_this_host(options.wait.unwrap_or_default())?,
    };

    let (status, verdict) = match objections.iter().any(Objection::is_refusal) {
        true => (EXIT_FINDINGS, format!("Do not restart {node}.")),
        false if objections.is_empty() => (EXIT_OK, format!("{node} can be restarted.")),
        false => (EXIT_ERROR, format!("It is not known whether {node} can be restarted.")),
    };
    let reasons = String::from_iter(objections.iter().map(|objection| objection.describe(&node) + "\n"));
    // As an error, a closed pipe would become the exit status 0.
    let _ = writeln!(io::stdout(), "{reasons}{verdict}");
    Ok(status)
}

struct Gate<'a> {
    analysis: &'a AnalysisArgs,
    scanner: Scanner,
}

impl Gate<'_> {
    /// Judges this host until nothing objects or `patience` is over. Returns the node and the last objections.
    fn wait_for_this_host(&self, patience: Duration) -> Result<(NodeId, Vec<Objection>)> {
        ensure!(
            rustix::process::geteuid().is_root(),
            "--before-restart must read the server's key, log and status; run it with sudo"
        );

        let (deadline, mut announced) = (Instant::now() + patience, String::new());
        loop {
            let (mut node, mut objections) = self.judge_this_host(LOG_PERIODS[0])?;
            if [Doubt::ViewNotLogged, Doubt::MembershipNotLogged]
                .into_iter()
                .any(|doubt| objections.contains(&doubt.into()))
            {
                (node, objections) = self.judge_this_host(LOG_PERIODS[1])?;
            }

            let remaining = deadline.saturating_duration_since(Instant::now());
            // A server that has been restarted never gets its former UUID back.
            let can_change = objections != [Doubt::NoSurvivingMember.into()];
            let Some(first) = objections.first().filter(|_| can_change && !remaining.is_zero()) else {
                return Ok((node, objections));
            };
            let reason = first.describe(&node);
            if reason != announced {
                terminal::print_message(&format!("waiting: {reason}"));
                announced = reason;
            }
            std::thread::sleep(PAUSE.min(remaining));
        }
    }

    /// Collects from this host, with the log of the last `period`, and judges its node.
    fn judge_this_host(&self, period: TimeDelta) -> Result<(NodeId, Vec<Objection>)> {
        let archive = collect_this_host(period).context("cannot collect from this host")?;
        let inputs = vec![format!("/proc/self/fd/{}", archive.as_raw_fd()).into()];
        let mut scanned = self.scan(InputArgs { inputs, ..InputArgs::default() })?;

        // No collection has the key, so the TLS files are read from the host.
        let files = &mut scanned.node_files;
        files.configurations.iter_mut().for_each(|own| own.is_local = true);
        // The log shows the series of the last start, and the packages may have been upgraded since.
        files.options.installed_series = installed_server_series();

        let name = files.configurations.first().and_then(|own| own.node.clone()).unwrap_or_else(host_name);
        let node = NodeId::new(&name);
        let mut objections = self.judge(&scanned, &node);

        if objections == [Doubt::NoSurvivingMember.into()]
            && let Some(own) = scanned.node_files.configurations.first()
        {
            let config =
                NodeConfig { host: own.host.clone(), ..NodeConfig::new(None, own.configuration.clone(), None) };
            let fact = LiveFact::PeerIds(read_peer_ids(&config));
            scanned.node_files.observations.push(LiveObservation { node: name, fact, citation: None });
            objections = self.judge(&scanned, &node);
        }
        Ok((node, objections))
    }

    fn scan(&self, inputs: InputArgs) -> Result<ScannedInputs> {
        let analysis = AnalysisArgs { logs: inputs, ..self.analysis.clone() };
        let mut scanned = analysis.scan(&self.scanner, DIAGNOSIS_LIMITS, |inputs, _| Ok(inputs))?;
        scanned.options = AnalysisOptions { without: analysis.excluded_nodes(), ..analysis.ignore.to_options() };
        Ok(scanned)
    }

    fn judge(&self, scanned: &ScannedInputs, node: &NodeId) -> Vec<Objection> {
        let mut objections = scanned.judge_restart(&self.scanner.table, &LocalHost, node);
        // The peers are asked for their UUIDs only if nothing else objects.
        if objections.len() > 1 {
            objections.retain(|objection| *objection != Doubt::NoSurvivingMember.into());
        }
        objections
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

/// Returns an unnamed archive with the evidence of this host.
fn collect_this_host(period: TimeDelta) -> Result<File> {
    let (name, observer) = (host_name(), &Clock(Instant::now()));
    let (since, limits) = (Utc::now() - period, TimeLimits::new(None));
    let options = CollectOptions { since, option_file: None, extent: Extent::Restart, limits, observer };
    let bundle = local::fetch(&name, &ClientOptions::default(), options)?.finish(FollowUp::default())?;

    let directory = PathBuf::from(format!("{name}{NODE_DIR_SUFFIX}"));
    write_tar(bundle.files.iter().map(|(path, file)| (directory.join(path), file)).collect(), tempfile::tempfile()?)
}
