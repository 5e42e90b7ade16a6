//! `galera-rca collect`: fetches logs, state and configuration from hosts, pods or containers into one archive, and
//! then analyzes the archive.
//!
//! A file that cannot be fetched is reported and does not stop the collection.

mod progress;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Seek, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow, bail, ensure};
use chrono::{DateTime, Local, Utc};
use clap::{Args, Command, FromArgMatches};
use flate2::Compression;
use flate2::write::GzEncoder;
use galera_rca_bundle::redact::Redactor;
use galera_rca_diagnosis::check::setting_differences::may_have_different_definitions;
use galera_rca_host::collect::containers::SelectedContainer;
use galera_rca_host::collect::paths::Probes;
use galera_rca_host::collect::pods::ClusterPods;
use galera_rca_host::collect::ssh::SshTarget;
use galera_rca_host::collect::{
    CollectObserver as _, CollectOptions, CollectedNode, Extent, FollowUp, NodeBundle, TimeLimits, local,
};
use galera_rca_host::probe::client::ClientOptions;
use galera_rca_node::layout::{COMMANDS_FILE, NODE_DIR_SUFFIX};
use galera_rca_readiness::conditions::{ExaminedNode, Subjects};

use self::progress::{CollectProgress, NodeProgress};
use super::analyze::{self, AnalyzeArgs};
use super::containers::{ContainerArgs, SELECTING_OPTIONS, Selection};
use super::incidents::IncidentArgs;
use super::logs::{AnalysisArgs, InputArgs};
use super::options::{DetailArgs, ExportSplitArgs, FailOnArgs, IgnoreArgs, OutputArgs, RuleDirArgs};
use super::output::{FileVisibility, OutputFile};
use super::progress::Progress;
use super::redaction::{RedactionArgs, collection, read_pseudonym_map};
use super::{terminal, time_spec};

/// Executable name under which kubectl runs this program as `kubectl galera-rca`.
const KUBECTL_PLUGIN_NAME: &str = "kubectl-galera_rca";

/// Limits how many peers from a node's untrusted member list are contacted. Real clusters are smaller.
const MAX_PEERS: usize = 32;

/// This level takes half the time of the default one, for a quarter more bytes.
const GZIP_LEVEL: u32 = 2;

const AFTER_HELP: &str = "\
The first Ctrl-C writes and analyzes what has been collected so far.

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
    /// The default is galera-DATE-TIME.tar.gz in the current directory. An existing file is not overwritten.
    #[arg(short, long, value_name = "FILE", value_parser = super::output::parse_output_path)]
    pub output: Option<PathBuf>,
    /// Replace FILE if it exists, unless no node is reached.
    #[arg(long, requires = "output")]
    pub force: bool,
    /// Include the other cluster members without asking.
    #[arg(short, long)]
    pub yes: bool,
    /// Use FILE instead of ~/.ssh/config.
    #[arg(short = 'F', long, value_name = "FILE", conflicts_with_all = ["Kubernetes", "compose"])]
    pub ssh_config: Option<String>,
    /// Path of the server's option file on the nodes.
    ///
    /// Needed only if the file is not in a standard location.
    #[arg(long, value_name = "PATH")]
    pub config: Option<PathBuf>,
    /// Time limit for a host, server or command that does not respond.
    ///
    /// By default, a host has 20 seconds, or 8 once the other nodes are done. A server has 5 seconds, and a command has
    /// 10. A login or the search of a log has at least 90 seconds.
    #[arg(long, value_name = "DURATION", value_parser = time_spec::parse_wait)]
    pub timeout: Option<Duration>,
    /// Read the table definitions, however many tables there are.
    ///
    /// With more than 500 tables, they are otherwise read only if the logs or settings suggest an inconsistency. They are
    /// needed to run 'galera-rca compare' on the archive.
    #[arg(long)]
    pub definitions: bool,
    /// Send no pings, and test no port.
    ///
    /// Otherwise, the hosts ping the members in wsrep_cluster_address and test their group ports for a few seconds, if there
    /// is a sign of a network fault.
    #[arg(long)]
    pub no_port_probes: bool,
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
    let path = options.output.clone().unwrap_or_else(new_archive_path);
    // An archive can be the only record of the positions before a repair, and of the logs of a replaced container.
    ensure!(
        options.force || !path.is_file(),
        "{} already exists and was not overwritten; omit --output to get a new name, or add --force to replace it",
        path.display()
    );
    options.write_archive(&path, &options.redaction, |since, progress| {
        let bundles = options.fetch(since, progress)?;
        ensure!(
            !path.is_file() || (options.force && bundles.iter().any(NodeBundle::was_reached)),
            "{} was not overwritten, because {}; omit --output to write a new archive",
            path.display(),
            if options.force { "no node was reached" } else { "it was created during the collection" }
        );
        Ok(bundles)
    })?;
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

/// Returns a name in the current directory that has the time, and that no file has yet.
fn new_archive_path() -> PathBuf {
    let stem = Local::now().format("galera-%Y%m%d-%H%M%S");
    let mut path = PathBuf::from(format!("{stem}.tar.gz"));
    for number in 2.. {
        if !path.exists() {
            break;
        }
        path = format!("{stem}-{number}.tar.gz").into();
    }
    path
}

/// A collected host, with what `verify` asks about it.
pub(crate) struct Examination<'a> {
    pub target: &'a SshTarget,
    pub bundle: NodeBundle,
    /// `None` if the collection has no option files of the host.
    pub question: Option<(&'a ExaminedNode, Subjects)>,
}

impl CollectArgs {
    /// Returns the default options for a collection from `hosts`, each of which is a valid `[USER@]HOST`.
    pub(crate) fn for_hosts(hosts: &[String], ssh_config: Option<String>) -> Result<Self> {
        let matches = Self::augment_args(Command::default().no_binary_name(true)).try_get_matches_from(hosts)?;
        Ok(Self { ssh_config, ..Self::from_arg_matches(&matches)? })
    }

    /// Returns the options for a collection from the server on this host that has this option file, or the default ones.
    pub(crate) fn for_this_host(config: Option<PathBuf>, timeout: Duration) -> Result<Self> {
        Ok(Self { config, timeout: Some(timeout), ..Self::for_hosts(&["localhost".to_owned()], None)? })
    }

    /// Fetches the node on this host without SSH, and writes an unredacted archive to `path` in which it is called `name`.
    pub(crate) fn archive_this_host(&self, name: &str, client: &ClientOptions, path: &Path) -> Result<()> {
        let fetch = |since, progress: &CollectProgress| {
            let jobs = [NodeJob { target: Target::ThisHost(name, client), progress: progress.add_node(name) }];
            self.finish_nodes(&jobs, self.fetch_nodes(&jobs, since)?)
        };
        self.write_archive(path, &RedactionArgs::default(), fetch).map(drop)
    }

    /// Fetches exactly these nodes over ssh and writes an unredacted archive to `path`. Each node is a pair of its name
    /// and `[USER@]HOST`. Returns their files in the same order.
    pub(crate) fn archive_named_nodes(&self, nodes: &[(&str, &str)], path: &Path) -> Result<Vec<NodeBundle>> {
        self.write_archive(path, &RedactionArgs::default(), |since, progress| {
            let mut jobs = Vec::new();
            for (_, login) in nodes {
                jobs.push(NodeJob::of_host(parse_target(login)?, progress));
            }
            let mut bundles = self.finish_nodes(&jobs, self.fetch_nodes(&jobs, since)?)?;
            for (bundle, (name, _)) in bundles.iter_mut().zip(nodes) {
                bundle.name = (*name).to_owned();
            }
            Ok(bundles)
        })
    }

    /// Adds the facts about their subjects to the files of the `hosts`, and writes the archive at `path` again.
    pub(crate) fn examine_hosts(&self, hosts: Vec<Examination<'_>>, timeout: Duration, path: &Path) -> Result<()> {
        let examine_all = |since, progress: &CollectProgress| {
            in_parallel(hosts.into_iter(), |Examination { target, mut bundle, question }| {
                let Some((node, subjects)) = &question else { return Ok(bundle) };
                let observer = progress.add_node(&target.host);
                let options =
                    CollectOptions { limits: TimeLimits::new(Some(timeout)), ..self.options(since, &observer) };
                if let Err(error) = target.examine(self.ssh_config.as_deref(), options, (node, subjects), &mut bundle) {
                    observer.finish([format!("cannot examine the host: {error}")].iter());
                }
                bundle.append_text(COMMANDS_FILE, &observer.commands())?;
                Ok(bundle)
            })
        };
        self.write_archive(path, &RedactionArgs::default(), examine_all).map(drop)
    }

    /// Calls `fetch` for the files of all nodes since a time, redacts them if requested, and writes them to `path` as a
    /// `.tar.gz` that only the owner can read. Returns the unredacted files.
    fn write_archive(
        &self,
        path: &Path,
        redaction: &RedactionArgs,
        fetch: impl FnOnce(DateTime<Utc>, &CollectProgress) -> Result<Vec<NodeBundle>>,
    ) -> Result<Vec<NodeBundle>> {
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
        let progress = CollectProgress::new()?;
        let since = now.to_utc() - (now.naive_local() - since);
        let bundles = fetch(since, &progress);
        drop(progress);

        let (bundles, mut files) = (bundles?, Vec::new());
        for NodeBundle { name, path_prefix, files: own_files, .. } in &bundles {
            let directory = PathBuf::from(format!("{path_prefix}{name}{NODE_DIR_SUFFIX}"));
            files.extend(own_files.iter().map(|(path, file)| (directory.join(path), file)));
        }
        let redacted;
        if redaction.is_requested() {
            redacted = redact_files(files, redaction)
                .context("cannot redact the files in the local temporary directory (TMPDIR)")?;
            files = redacted.iter().map(|(path, file)| (path.clone(), file)).collect();
        }
        write_tar(files, GzEncoder::new(OutputFile::new(path, FileVisibility::Owner)?, Compression::new(GZIP_LEVEL)))?
            .finish()?
            .finish()?;
        Ok(bundles)
    }

    /// Fetches from containers, pods or ssh hosts, depending on the options.
    fn fetch(&self, since: DateTime<Utc>, progress: &CollectProgress) -> Result<Vec<NodeBundle>> {
        let selection = self.platform.select(&self.names, self.ssh_config.as_deref(), progress)?;
        let job = |name: &str, target| NodeJob { target, progress: progress.add_node(name) };
        let jobs: Vec<NodeJob<'_>> = match &selection {
            Some(Selection::Containers(all)) => {
                all.iter().map(|container| job(&container.shell().name, Target::Container(container))).collect()
            }
            Some(Selection::Pods(pods)) => pods.names.iter().map(|name| job(name, Target::Pod(pods, name))).collect(),
            None => return self.fetch_over_ssh(since, progress),
        };
        self.finish_nodes(&jobs, self.fetch_nodes(&jobs, since)?)
    }

    /// Fetches from the named hosts. If there is only one, also fetches from the cluster members that it lists, once
    /// the user agrees.
    fn fetch_over_ssh(&self, since: DateTime<Utc>, progress: &CollectProgress) -> Result<Vec<NodeBundle>> {
        let mut targets = self.names.iter().map(|name| parse_target(name)).collect::<Result<Vec<_>>>()?;
        targets.sort();
        targets.dedup_by(|target, other| target.host == other.host);
        let jobs = Vec::from_iter(targets.iter().map(|target| NodeJob::of_host(target.clone(), progress)));
        let mut peer_jobs = Vec::new();
        let mut nodes = self.fetch_nodes(&jobs, since)?;
        let ([target], [first], false) = (&targets[..], &nodes[..], progress.is_interrupted()) else {
            return self.finish_nodes(&jobs, nodes);
        };
        let peers = progress.while_prompting(|| self.confirm_peers(target, &first.bundle().peers))?;
        peer_jobs.extend(peers.into_iter().map(|peer| NodeJob::of_host(peer, progress)));
        // The member list may contain the first node under a name that the node does not recognize as its own.
        let fetched = peer_jobs.iter().zip(self.fetch_nodes(&peer_jobs, since)?);
        let (other_jobs, others): (Vec<_>, Vec<_>) =
            fetched.filter(|(_, peer)| peer.bundle().server_identity != first.bundle().server_identity).unzip();
        nodes.extend(others);
        self.finish_nodes(jobs.iter().chain(other_jobs), nodes)
    }

    /// Collects from all nodes at the same time.
    fn fetch_nodes<'a>(&'a self, jobs: &'a [NodeJob<'_>], since: DateTime<Utc>) -> Result<Vec<CollectedNode<'a>>> {
        in_parallel(jobs.iter(), |job| {
            let options = self.options(since, &job.progress);
            let node = match &job.target {
                Target::Host(host) => host.fetch(self.ssh_config.as_deref(), options),
                Target::ThisHost(name, client) => local::fetch(name, client, options),
                Target::Container(container) => container.fetch(options),
                Target::Pod(pods, name) => pods.fetch(name, options),
            };
            job.progress.wait_for_others();
            node
        })
    }

    /// Completes the nodes, which are parallel to `jobs`, and prints what could not be collected from each.
    fn finish_nodes<'a>(
        &self,
        jobs: impl IntoIterator<Item = &'a NodeJob<'a>>,
        mut nodes: Vec<CollectedNode<'_>>,
    ) -> Result<Vec<NodeBundle>> {
        let follow_up = FollowUp::new(&nodes, may_have_different_definitions);
        let probes = if self.no_port_probes { Probes::Forbidden } else { Probes::Allowed };
        in_parallel(nodes.iter_mut(), |node| {
            node.probe_paths(follow_up, probes);
            Ok(())
        })?;

        in_parallel(jobs.into_iter().zip(nodes), |(job, node)| {
            let mut bundle = node.finish(follow_up)?;
            bundle.append_text(COMMANDS_FILE, &job.progress.commands())?;
            job.progress.finish(bundle.gaps.iter().chain(&bundle.notices));
            Ok(bundle)
        })
    }

    fn options<'a>(&'a self, since: DateTime<Utc>, observer: &'a NodeProgress<'_>) -> CollectOptions<'a> {
        let (option_file, limits) = (self.config.as_deref(), TimeLimits::new(self.timeout));
        let extent = if self.definitions { Extent::AllDefinitions } else { Extent::Diagnosis };
        CollectOptions { since, option_file, extent, limits, observer }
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

/// Parses `[USER@]HOST`.
pub(crate) fn parse_target(name: &str) -> Result<SshTarget> {
    SshTarget::parse(name).with_context(|| {
        format!("invalid host '{name}'; use HOST or USER@HOST, and put other SSH options in ~/.ssh/config")
    })
}

/// A node to collect from.
enum Target<'a> {
    Host(SshTarget),
    /// The host of this program, with the name of its node and the login that the user has named.
    ThisHost(&'a str, &'a ClientOptions),
    Container(&'a SelectedContainer),
    Pod(&'a ClusterPods, &'a str),
}

/// A target with its line on the screen.
struct NodeJob<'a> {
    target: Target<'a>,
    progress: NodeProgress<'a>,
}

impl<'a> NodeJob<'a> {
    fn of_host(target: SshTarget, progress: &'a CollectProgress) -> Self {
        Self { progress: progress.add_node(&target.host), target: Target::Host(target) }
    }
}

/// Runs `task` for all items at the same time, and returns the results in their order.
pub(crate) fn in_parallel<T: Send, R: Send>(
    items: impl Iterator<Item = T>,
    task: impl Fn(T) -> io::Result<R> + Sync,
) -> Result<Vec<R>> {
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(items.map(|item| scope.spawn(|| task(item))));
        let mut results = Vec::new();
        for thread in threads {
            results.push(thread.join().map_err(|_| anyhow!("internal error while collecting from a node"))??);
        }
        Ok(results)
    })
}

/// Writes the files to `out` as a tar archive, each with mode 0600.
pub(crate) fn write_tar<W: Write>(files: Vec<(PathBuf, &File)>, out: W) -> Result<W> {
    let mut archive = tar::Builder::new(out);
    for (name, mut file) in files {
        let mut header = tar::Header::new_gnu();
        let size = file.metadata()?.len();
        header.set_size(size);
        header.set_mode(0o600);
        header.set_mtime(Utc::now().timestamp().unsigned_abs());
        file.rewind()?;
        archive
            .append_data(&mut header, &name, Progress::new("compressing").track(file, Some(size)))
            .with_context(|| format!("cannot add {} to the archive", name.display()))?;
    }
    Ok(archive.into_inner()?)
}

/// Returns the files as `redact --output` would write them. The intermediate, unredacted archive is an unnamed temporary
/// file that is read through `/proc`, so this works on Linux only.
fn redact_files(files: Vec<(PathBuf, &File)>, redaction: &RedactionArgs) -> Result<Vec<(PathBuf, File)>> {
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
