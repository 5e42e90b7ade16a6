//! `galera-rca collect`: fetches logs, state and configuration from hosts, pods or containers into one archive, and
//! then analyzes the archive.
//!
//! A file that cannot be fetched is reported and does not stop the collection.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Seek, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, anyhow, bail};
use chrono::{Local, Utc};
use clap::Args;
use flate2::Compression;
use flate2::write::GzEncoder;
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_host::collect::{CollectObserver, CollectOptions, NodeBundle};
use galera_rca_node::layout::NODE_DIR_SUFFIX;
use galera_rca_report::redact::Redactor;
use indicatif::{ProgressBar, ProgressStyle};

use super::analyze::{self, AnalyzeArgs};
use super::containers::{ContainerArgs, SELECTING_OPTIONS, Selection};
use super::incidents::IncidentArgs;
use super::logs::{AnalysisArgs, InputArgs};
use super::options::{DetailArgs, ExportSplitArgs, FailOnArgs, IgnoreArgs, OutputArgs, RuleDirArgs};
use super::output::{FileVisibility, OutputFile};
use super::secrets::{RedactionArgs, collection, read_pseudonym_map};
use super::{terminal, time_spec};

/// Executable name under which kubectl runs this program as `kubectl galera-rca`.
const KUBECTL_PLUGIN_NAME: &str = "kubectl-galera_rca";

/// Limits how many peers from a node's untrusted member list are contacted. Real clusters are smaller.
const MAX_PEERS: usize = 32;

const AFTER_HELP: &str = "\
To run this command as 'kubectl galera-rca', create a symbolic link named
kubectl-galera_rca on your PATH that points to galera-rca.

Exit status:
  0  No problems at or above the --fail-on severity
  1  Problems at or above the --fail-on severity
  2  Usage error, unreadable input, or no server log lines in the input

Examples:
  galera-rca collect db1 db2 db3
  galera-rca collect admin@db1 --since 3h --redact -o incident.tar.gz
  galera-rca collect -n prod
  galera-rca collect --compose
  galera-rca collect --containers=podman db1 db2 db3
  galera-rca collect --containers db1:mariadb db2:mariadb db3:mariadb";

/// The options of `collect`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
pub(crate) struct CollectArgs {
    /// SSH hosts to collect from.
    ///
    /// If you pass a single host, you are asked whether to include the other members of its cluster. With Kubernetes,
    /// pass the name of a StatefulSet instead; with --compose, pass service names, and with --containers,
    /// container names.
    #[arg(value_name = "[USER@]HOST", required_unless_present_any = SELECTING_OPTIONS)]
    pub names: Vec<String>,
    /// Start at TIME, such as 07:48, 3h or "2 hours ago".
    ///
    /// Rotated logs, journal entries and Compose output from before TIME are skipped, except for the end of each server's
    /// last run. TIME accepts the same formats as in 'galera-rca analyze'.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, default_value = "7d")]
    pub since: String,
    /// Write the archive to FILE.
    ///
    /// The default is galera-DATE-TIME.tar.gz in the current directory.
    #[arg(short, long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub output: Option<PathBuf>,
    /// Include the other cluster members without asking.
    #[arg(short, long)]
    pub yes: bool,
    /// Use FILE instead of ~/.ssh/config.
    #[arg(short = 'F', long, value_name = "FILE", conflicts_with_all = ["Kubernetes", "compose"])]
    pub ssh_config: Option<String>,
    /// Path of the server's option file on the nodes.
    ///
    /// Needed only if the file is not in a standard location.
    #[arg(long, value_name = "PATH", alias = "defaults-file")]
    pub config: Option<PathBuf>,
    #[command(flatten)]
    pub platform: ContainerArgs,
    #[command(flatten)]
    pub redaction: RedactionArgs,
    #[command(flatten)]
    pub ignore: IgnoreArgs,
    #[command(flatten)]
    pub exit_policy: FailOnArgs,
    #[command(flatten)]
    pub report_output: OutputArgs,
    #[command(flatten)]
    pub detail: DetailArgs,
}

/// Rewrites the arguments to `galera-rca collect --kubernetes ...` if the program was started as a kubectl plugin.
pub(crate) fn expand_kubectl_plugin_args(mut arguments: Vec<OsString>) -> Vec<OsString> {
    if arguments.first().is_some_and(|program| Path::new(program).ends_with(KUBECTL_PLUGIN_NAME)) {
        arguments.splice(..1, ["galera-rca", "collect", "--kubernetes"].map(OsString::from));
    }
    arguments
}

/// Collects the archive, analyzes it and returns the exit status of the analysis.
pub(crate) fn run(options: CollectArgs) -> Result<u8> {
    options.ignore.validate(&RuleDirArgs::default())?;
    let default_path = || Local::now().format("galera-%Y%m%d-%H%M%S.tar.gz").to_string().into();
    let path = options.output.clone().unwrap_or_else(default_path);
    options.write_archive(&path, &options.redaction, &|job, progress| options.fetch(job, progress))?;
    terminal::print_message(&format!("wrote {}", path.display()));
    let CollectArgs { exit_policy, report_output: output, detail, ignore, .. } = options;
    let logs = InputArgs { inputs: vec![path], ..InputArgs::default() };
    let analysis = AnalysisArgs { ignore, ..logs.into_analysis_args() };
    analyze::run(&AnalyzeArgs {
        incident: IncidentArgs::default(),
        analysis,
        exit_policy,
        output,
        detail,
        redaction: RedactionArgs::default(),
    })
}

/// Fetches the files of all nodes, over ssh, kubectl or compose.
type FetchFn<'a> = dyn Fn(CollectOptions<'_>, &CollectProgress) -> Result<Vec<NodeBundle>> + 'a;

impl CollectArgs {
    /// Fetches exactly these nodes over ssh and writes an unredacted archive to `path`. Each node is a pair of its name
    /// and `[USER@]HOST`.
    pub(crate) fn archive_named_nodes(&self, nodes: &[(&str, &str)], path: &Path) -> Result<()> {
        self.write_archive(path, &RedactionArgs::default(), &|job, progress| {
            progress.fetch_in_parallel(nodes, |(name, login)| {
                let login = SshTarget::parse(login).ok_or(io::ErrorKind::InvalidInput)?;
                let mut bundle = login.fetch(self.ssh_config.as_deref(), job)?;
                bundle.name = (*name).to_owned();
                Ok(bundle)
            })
        })
    }

    /// Calls `fetch`, redacts the files if requested, and writes them to `path` as a `.tar.gz` that only the owner can
    /// read.
    fn write_archive(&self, path: &Path, redaction: &RedactionArgs, fetch: &FetchFn<'_>) -> Result<()> {
        let now = Local::now();
        let since = time_spec::parse(&self.since, now.naive_local()).map_err(Error::msg)?;
        if redaction.is_requested() && cfg!(not(target_os = "linux")) {
            bail!(
                "collect supports --redact only on Linux; use --redact=off, then run 'galera-rca redact -o DIR ARCHIVE'"
            );
        }
        // Fail before fetching if the destination is not writable or the map is damaged. The file is dropped again so
        // that an interrupted run leaves no temporary file behind.
        drop(OutputFile::new(path, FileVisibility::Owner)?);
        read_pseudonym_map(redaction.redact_map.as_deref())?;
        let progress = CollectProgress::new();
        let since = now.to_utc() - (now.naive_local() - since);
        let bundles =
            fetch(CollectOptions { since, option_file: self.config.as_deref(), observer: &progress }, &progress);
        progress.0.finish_and_clear();

        let with_archive_paths = |NodeBundle { name, path_prefix: above, files, .. }| {
            files
                .into_iter()
                .map(move |(path, file)| (Path::new(&format!("{above}{name}{NODE_DIR_SUFFIX}")).join(path), file))
        };
        let mut files: Vec<(PathBuf, File)> = bundles?.into_iter().flat_map(with_archive_paths).collect();
        if redaction.is_requested() {
            files = redact_files(files, redaction)
                .context("cannot redact the files in the local temporary directory (TMPDIR)")?;
        }
        write_tar(files, GzEncoder::new(OutputFile::new(path, FileVisibility::Owner)?, Compression::default()))?
            .finish()?
            .finish()
    }

    /// Fetches from containers, pods or ssh hosts, depending on the options.
    fn fetch(&self, job: CollectOptions<'_>, progress: &CollectProgress) -> Result<Vec<NodeBundle>> {
        match self.platform.select(&self.names, self.ssh_config.as_deref(), progress)? {
            Some(Selection::Containers(all)) => progress.fetch_in_parallel(&all, |container| container.fetch(job)),
            Some(Selection::Pods(pods)) => progress.fetch_in_parallel(&pods.names, |name| pods.fetch(name, job)),
            None => self.fetch_over_ssh(job, progress),
        }
    }

    /// Fetches from the named hosts. If there is only one, also fetches from the cluster members that it lists, once
    /// the user agrees.
    fn fetch_over_ssh(&self, job: CollectOptions<'_>, progress: &CollectProgress) -> Result<Vec<NodeBundle>> {
        let parse_target = |name: &String| {
            SshTarget::parse(name).with_context(|| {
                format!("invalid host '{name}'; use HOST or USER@HOST, and put other SSH options in ~/.ssh/config")
            })
        };
        let mut targets = self.names.iter().map(parse_target).collect::<Result<Vec<_>>>()?;
        targets.sort();
        targets.dedup_by(|target, other| target.host == other.host);
        let fetch = |target: &SshTarget| target.fetch(self.ssh_config.as_deref(), job);
        let mut bundles = progress.fetch_in_parallel(&targets, fetch)?;
        if let ([target], [first]) = (&targets[..], &bundles[..]) {
            let peers = progress.0.suspend(|| self.confirm_peers(target, &first.peers))?;
            let mut peer_bundles = progress.fetch_in_parallel(&peers, fetch)?;
            // The member list may contain the first node under a name that the node does not recognize as its own.
            peer_bundles.retain(|bundle| bundle.server_identity != first.server_identity);
            bundles.extend(peer_bundles);
        }
        Ok(bundles)
    }

    /// Asks the user before connecting to the peers that a node lists. Returns no peers if the user declines, or if
    /// there is neither a terminal nor `--yes`.
    fn confirm_peers(&self, target: &SshTarget, peer_names: &[String]) -> Result<Vec<SshTarget>> {
        let mut peers = Vec::new();
        for name in BTreeSet::from_iter(peer_names).into_iter().take(MAX_PEERS) {
            match target.with_host(name) {
                Some(peer) => peers.push(peer),
                None => terminal::print_message(&format!(
                    "skipping cluster member {name:?} reported by {}: not a valid host name",
                    target.host
                )),
            }
        }
        if !peers.is_empty() {
            let hosts: Vec<&str> = peers.iter().map(|peer| peer.host.as_str()).collect();
            terminal::print_message(&format!(
                "{} reports these other cluster members: {}",
                target.host,
                hosts.join(" ")
            ));
            if !(self.yes || (io::stdin().is_terminal() && terminal::confirm("Collect from these members as well?")?)) {
                terminal::print_message(
                    "skipping the other members; to include them, pass their host names or use --yes",
                );
                peers.clear();
            }
        }
        Ok(peers)
    }
}

/// Prints each remote command and each finished node on standard error. On a terminal, a byte counter appears below
/// them.
struct CollectProgress(ProgressBar);

impl CollectProgress {
    fn new() -> Self {
        let style = ProgressStyle::with_template("collecting: {bytes}, {elapsed}");
        Self(ProgressBar::new_spinner().with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner())))
    }

    fn print_line(&self, line: &str) {
        self.0.suspend(|| terminal::print_unprefixed(line));
    }

    /// Runs `fetch` for all nodes in parallel, and prints what could not be collected from each.
    fn fetch_in_parallel<T: Sync>(
        &self,
        nodes: &[T],
        fetch: impl Fn(&T) -> io::Result<NodeBundle> + Sync,
    ) -> Result<Vec<NodeBundle>> {
        let fetch_node = |node| {
            let bundle = fetch(node)?;
            bundle.gaps.iter().for_each(|gap| self.print_line(&format!("{}: {gap}", bundle.name)));
            self.print_line(&format!("{}: done", bundle.name));
            Ok(bundle)
        };
        std::thread::scope(|scope| {
            let threads: Vec<_> = nodes.iter().map(|node| scope.spawn(move || fetch_node(node))).collect();
            threads
                .into_iter()
                .map(|thread| thread.join().map_err(|_| anyhow!("internal error while collecting from a node"))?)
                .collect()
        })
    }
}

impl CollectObserver for CollectProgress {
    fn on_command(&self, node: &str, command: &str) {
        self.print_line(&format!("{node}$ {command}"));
    }

    fn on_bytes_received(&self, bytes: u64) {
        self.0.inc(bytes);
    }
}

/// Writes the files to `out` as a tar archive, each with mode 0600.
fn write_tar<W: Write>(files: Vec<(PathBuf, File)>, out: W) -> Result<W> {
    let mut archive = tar::Builder::new(out);
    for (name, mut file) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(file.metadata()?.len());
        header.set_mode(0o600);
        header.set_mtime(Utc::now().timestamp().unsigned_abs());
        file.rewind()?;
        archive
            .append_data(&mut header, &name, file)
            .with_context(|| format!("cannot add {} to the archive", name.display()))?;
    }
    Ok(archive.into_inner()?)
}

/// Returns the files as `redact --output` would write them. The intermediate, unredacted archive is an unnamed temporary
/// file that is read through `/proc`, so this works on Linux only.
fn redact_files(files: Vec<(PathBuf, File)>, redaction: &RedactionArgs) -> Result<Vec<(PathBuf, File)>> {
    let unredacted = write_tar(files, tempfile::tempfile()?)?;
    let mut secrets = Redactor::new(redaction.redact_uuids);
    let (scanned_files, problems) = collection::scan_collections(
        &[format!("/proc/self/fd/{}", unredacted.as_raw_fd()).into()],
        &ExportSplitArgs::default(),
        &mut secrets,
    )?;
    problems.iter().for_each(|problem| terminal::print_message(&problem.to_string()));
    let secrets = redaction.continue_map(secrets)?.save_map()?;
    let write_redacted = |(name, scanned): (String, collection::NodeFile)| {
        let mut out = BufWriter::new(tempfile::tempfile()?);
        scanned.write_redacted(&secrets, false, &mut out)?;
        Ok((name.into(), out.into_inner()?))
    };
    collection::assign_output_paths(scanned_files, Some(&secrets)).into_iter().map(write_redacted).collect()
}
