//! `galera-rca check`: runs the configuration checks on option files, TLS files, status snapshots and logs, and reports
//! the findings as diagnoses.

mod destination;
mod restart;

use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use chrono::{TimeDelta, Utc};
use clap::Args;
use galera_rca_diagnosis::check::node_files::{CheckOptions, NodeOptionFiles};
use galera_rca_document::Document;
use galera_rca_host::host::{LocalHost, installed_server_series, read_local_tls_file};
use galera_rca_host::probe::file::{CheckedFiles, CopiedFiles, LocalFiles};
use galera_rca_host::probe::host_facts::gather_local;
use galera_rca_host::probe::local_log;
use galera_rca_input::{STDIN, open, read_head};
use galera_rca_log::decode::first_timestamp_millis;
use galera_rca_log::parse::version::Series;
use galera_rca_model::event_log;
use galera_rca_node::certificate::read_certificates;
use galera_rca_node::configuration::load::{OPTION_FILES, OptionFileSource as _, TOO_LARGE, load};
use galera_rca_node::kind::{InputKind, detect_kind, is_snapshot};
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::tls::{TlsFile, TlsFileSet, csr};
use galera_rca_rules::schema::Severity;
use galera_rca_rules::tables::Release;
use galera_rca_session::{ScannedInputs, Session, SessionProblem};

use super::logs::{Analysis, AnalysisArgs, InputArgs};
use super::options::{DetailArgs, FailOnArgs, OutputArgs};
use super::terminal::{self, EXIT_OK};
use super::time_spec::parse_duration;

/// Top-level option files, relative to a directory copied from a node. All that exist are read, except that a `my.cnf`
/// directly in the directory replaces the others.
const ROOT_OPTION_FILES: [&str; 5] = ["my.cnf", "etc/my.cnf", "etc/mysql/my.cnf", "mysql/my.cnf", "mariadb.cnf"];

const INPUTS_HELP: &str = "Option files (default: this host's configuration)";

const INPUTS_LONG_HELP: &str = "Option files (default: this host's configuration).\n\n\
    You can also pass status snapshots, state files, logs, directories and archives. Use - to read standard input.";

const AFTER_HELP: &str = "\
Exit status:
  0  No problems at or above the --fail-on severity
  1  Problems at or above the --fail-on severity
  2  Usage error, or an input could not be read

With --before-restart, 0 allows the restart, 1 refuses it, and 2 means that
something could not be found out.

Examples:
  galera-rca check
  galera-rca check --node db1=db1/my.cnf --node db2=db2/my.cnf
  galera-rca check new.cnf --as /etc/mysql/mariadb.conf.d/60-galera.cnf
  galera-rca check --diff my.cnf | patch -p0
  galera-rca check --cert cert.pem --key key.pem --ca ca.pem
  sudo galera-rca check --before-restart --wait 10m
  galera-rca check --before-restart db2 --ssh db1 --ssh db2 --ssh db3";

/// The options of `check`.
#[derive(Debug, Args)]
#[command(after_long_help = AFTER_HELP)]
#[command(mut_arg("inputs", |arg| arg.help(INPUTS_HELP).long_help(INPUTS_LONG_HELP)))]
#[command(mut_arg("nodes", |arg| arg.help("Assign FILE to node NAME (repeatable)")))]
pub(crate) struct CheckArgs {
    /// Treat the option files as this host's configuration.
    ///
    /// The programs, certificates and keys that the files refer to are then also checked on this host. This is
    /// automatic for option files in the standard locations.
    #[arg(long)]
    pub here: bool,
    /// Check the first FILE as if it were at PATH.
    ///
    /// FILE is an option file, a certificate, a key or a CA file. It is checked together with the other files of this host,
    /// or with those of NODE in the archive that follows FILE. Only the faults that it would add make the check fail. A
    /// certificate is compared with a key only if you pass --key.
    #[arg(long = "as", value_name = "[NODE:]PATH", value_parser = destination::parse, group = "checked_file")]
    #[arg(conflicts_with_all = ["here", "diff", "format", "json", "request", "upgrade_to"])]
    pub destination: Option<destination::Destination>,
    /// Print the fixes as a patch instead of a report.
    ///
    /// Apply the patch with 'patch -p0', or with 'patch -d/ -p0' if the paths are absolute.
    #[arg(long, conflicts_with_all = ["format", "json", "request", "ignored_rules"])]
    pub diff: bool,
    /// Target MariaDB series, such as 10.11.
    ///
    /// By default, the version is taken from the local server (with --here), a log or a status snapshot. If the version
    /// is unknown, settings that only some versions reject are reported as warnings.
    #[arg(long, value_name = "SERIES")]
    pub server_version: Option<Series>,
    /// Check an upgrade to SERIES, such as 11.8.
    ///
    /// Reports what would fail, change or become inconsistent during a rolling upgrade to this release series.
    #[arg(long, value_name = "SERIES", value_parser = galera_rca_diagnosis::check::upgrade::target_release)]
    pub upgrade_to: Option<&'static Release>,
    /// Downtime that the gcache must cover, such as 4h.
    ///
    /// Checks that a node can be down for this long and still rejoin by IST instead of SST.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub downtime: Option<Duration>,
    /// Time between two status snapshots of a node.
    ///
    /// Needed only if the snapshots do not include the Uptime status variable.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub interval: Option<Duration>,
    /// Print the full report, which is the default.
    #[arg(long, overrides_with = "brief", help_heading = crate::help::OUTPUT)]
    pub full: bool,
    /// Print only the one-screen summary.
    #[arg(long, help_heading = crate::help::OUTPUT)]
    pub brief: bool,
    #[command(flatten)]
    pub analysis: AnalysisArgs,
    #[command(flatten)]
    pub exit_policy: FailOnArgs,
    #[command(flatten)]
    pub output: OutputArgs,
    #[command(flatten)]
    pub tls: TlsArgs,
    #[command(flatten)]
    pub restart: restart::RestartArgs,
}

/// The options for checking certificates and keys.
#[derive(Debug, Args)]
#[command(next_help_heading = "TLS options")]
pub(crate) struct TlsArgs {
    /// Certificate to check (repeatable).
    ///
    /// Pass one certificate per node. By default, the certificates specified in the option files are checked.
    #[arg(long = "cert", value_name = "FILE", group = "checked_file")]
    pub certificates: Vec<PathBuf>,
    /// Private key for each --cert, in the same order.
    ///
    /// With --as, it is the key for FILE.
    #[arg(long = "key", value_name = "FILE", requires = "checked_file")]
    pub keys: Vec<PathBuf>,
    /// CA file to verify the certificates against.
    ///
    /// Specify it once for all certificates, or once per --cert. Without it, the chain of a --cert is not checked.
    #[arg(long = "ca", value_name = "FILE", requires = "checked_file")]
    pub authorities: Vec<PathBuf>,
    /// Host name or address that the certificate must cover (repeatable).
    #[arg(long = "host", value_name = "NAME")]
    pub hosts: Vec<String>,
    /// Warn if a certificate expires within DURATION.
    ///
    /// The default is 30 days or a fifth of the certificate's lifetime, whichever is shorter.
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub expiry: Option<Duration>,
    /// Print the commands that create a certificate signing request for the node, and exit.
    #[arg(long)]
    pub request: bool,
}

/// Runs the checks, prints the report (or the output of `--request` or `--diff`) and returns the exit status.
pub(crate) fn run(options: &CheckArgs) -> Result<u8> {
    if options.restart.is_requested() {
        return restart::run(&options.restart, &options.analysis);
    }
    if let Some(destination) = &options.destination {
        return destination::run(options, destination);
    }
    let analysis = analyze(options)?;
    destination::suggest(&analysis)?;
    if options.tls.request {
        terminal::stdout().write_all(certificate_requests(&analysis.scanned)?.as_bytes())?;
        return Ok(EXIT_OK);
    }
    if options.diff {
        print_diff(&analysis.document)?;
        return Ok(analysis.exit_status(false));
    }
    options.output.print(&analysis.document, if options.brief { DetailArgs::BRIEF } else { DetailArgs::FULL })?;
    Ok(options.output.exit_status(&analysis.document, options.exit_policy.exit_status(&analysis.document)))
}

/// Reads all inputs and runs the checks on them.
pub(crate) fn analyze(options: &CheckArgs) -> Result<Analysis> {
    options
        .analysis
        .analyze_with(event_log::DIAGNOSIS_LIMITS, |logs, session| feed_non_log_inputs(options, logs, session))
}

/// Prints the option file corrections as a patch on standard output, and the problems that need a decision on standard
/// error.
fn print_diff(document: &Document) -> io::Result<()> {
    if document.corrections.is_empty() {
        terminal::print_message("no findings can be fixed by a patch; run without --diff to see all findings");
    }
    for patch in &document.corrections {
        writeln!(terminal::stdout(), "{}", patch.diff.join("\n"))?;
        if let Some(note) = patch.decisions_note() {
            terminal::print_message(&format!("{}: {note}", patch.node));
        }
    }
    for diagnosis in document.diagnoses.iter().filter(|diagnosis| diagnosis.severity >= Severity::Warning) {
        let node = &diagnosis.node;
        if document.corrections.iter().all(|patch| !node.is_only(&patch.node)) {
            terminal::print_message(&format!(
                "{node}: your decision is required: {} ({})",
                diagnosis.title, diagnosis.rule
            ));
        }
    }
    Ok(())
}

/// Feeds every input that is not a log to the session and returns the logs. Without inputs, the local server's option
/// files are used.
fn feed_non_log_inputs(options: &CheckArgs, mut logs: InputArgs, session: &mut Session<'_>) -> Result<InputArgs> {
    let tls = &options.tls;
    session.node_files.accepts_option_files = true;
    session.node_files.tls = read_tls_files(tls)?;
    session.node_files.options = CheckOptions {
        only_obstacles: false,
        now: Some(Utc::now()),
        min_validity: tls.expiry.map(TimeDelta::from_std).transpose()?,
        upgrade_to: options.upgrade_to,
        forecasts_startup: true,
        server_series: options.server_version,
        installed_series: None,
        extra_hosts: tls.hosts.clone(),
        needs_snapshots: false,
        downtime: options.downtime.as_ref().map(Duration::as_secs_f64),
        interval: options.interval.as_ref().map(Duration::as_secs_f64),
    };
    let inputs = logs.take_inputs();
    let mut classifier = CheckInputClassifier { session, logs, assume_local: options.here, fed_paths: Vec::new() };
    if inputs.is_empty() && tls.certificates.is_empty() && (!tls.request || tls.hosts.is_empty()) {
        let local_files: Vec<PathBuf> =
            local_log::option_files().into_iter().map(PathBuf::from).filter(|path| path.is_file()).collect();
        if local_files.is_empty() {
            bail!("no server option file found on this host (tried {}); pass an option file", OPTION_FILES.join(", "));
        }
        classifier.add_option_files(None, &local_files);
    }
    inputs.into_iter().try_for_each(|(node, path)| classifier.add(node.as_deref(), path))?;
    let node_files = &mut classifier.session.node_files;
    if node_files.configurations.iter().any(|files| files.is_local) {
        node_files.options.installed_series = installed_server_series();
    }
    if classifier.logs.local { classifier.logs.or_local_log(classifier.session) } else { Ok(classifier.logs) }
}

/// Classifies the inputs of `check`: logs are collected in `logs`, and everything else goes to the session.
struct CheckInputClassifier<'s, 'r> {
    session: &'s mut Session<'r>,
    logs: InputArgs,
    /// Set by `--here`: all option files describe this machine, wherever they are stored.
    assume_local: bool,
    /// Paths already fed. The session would treat a repeated path as a continuation of the same file.
    fed_paths: Vec<PathBuf>,
}

impl CheckInputClassifier<'_, '_> {
    /// Adds a file, a directory or standard input. `node` is the name from `--node NAME=FILE`.
    fn add(&mut self, node: Option<&str>, path: PathBuf) -> Result<()> {
        if path == Path::new(STDIN) {
            return self.feed(node, path, io::stdin());
        }
        let head = read_head(&path);
        let is_text = !head.trim_ascii().is_empty() && !head.contains(&0);
        match detect_kind(&head) {
            _ if path.is_dir() => self.add_directory(node, path),
            // The server would read such a file, whatever its text is.
            _ if is_text && path.extension().is_some_and(|extension| extension == "cnf") => {
                self.add_option_files(node, &[path]);
            }
            InputKind::Configuration => self.add_option_files(node, &[path]),
            InputKind::Log => self.logs.add(node, path),
            InputKind::Status if is_snapshot(&head) => self.logs.add(node, path),
            InputKind::Pem => {
                let reason = "the file is a certificate or a key; pass it with --cert, --key or --ca";
                self.session.add_problem(SessionProblem::unreadable(&path.to_string_lossy(), reason));
            }
            InputKind::SavedState | InputKind::RecoveryStatus | InputKind::Status => {
                let reader = open(&path)?.reader;
                self.feed(node, path, reader)?;
            }
        }
        Ok(())
    }

    fn feed(&mut self, node: Option<&str>, path: PathBuf, reader: impl Read) -> Result<()> {
        if self.fed_paths.contains(&path) {
            return Ok(());
        }
        let source = path.display().to_string();
        self.fed_paths.push(path);
        node.iter().for_each(|node| self.session.set_node_name(&source, node));
        super::logs::feed_reader(self.session, &source, reader).with_context(|| format!("cannot read {source}"))
    }

    /// Adds the option files in a directory, and the logs and snapshots next to them. A directory without option files
    /// is left to normal log discovery.
    fn add_directory(&mut self, node: Option<&str>, directory: PathBuf) {
        let mut files = LocalFiles.list(&directory).unwrap_or_default();
        files.sort();
        let (option_files, others): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|path| path.extension().is_some_and(|extension| extension == "cnf"));
        let roots: Vec<PathBuf> =
            ROOT_OPTION_FILES.iter().map(|root| directory.join(root)).filter(|path| path.is_file()).collect();
        // In most packages, `my.cnf` is a symlink to `mariadb.cnf`, so reading both would duplicate every option.
        let roots = if directory.join("my.cnf").is_file() { vec![directory.join("my.cnf")] } else { roots };
        let top_level = if roots.is_empty() { option_files } else { roots };
        if top_level.is_empty() {
            return self.logs.add(node, directory);
        }
        self.add_option_files(node, &top_level);
        let is_log_or_snapshot = |head: &[u8]| first_timestamp_millis(head).is_some() || is_snapshot(head);
        for log in others.into_iter().filter(|path| is_log_or_snapshot(&read_head(path))) {
            self.logs.add(node, log);
        }
    }

    /// Loads option files immediately, because only their include directives show which other files belong to the
    /// configuration.
    fn add_option_files(&mut self, node: Option<&str>, files: &[PathBuf]) {
        let top_level: Vec<&Path> = files.iter().map(PathBuf::as_path).collect();
        let is_here = self.assume_local || top_level.iter().any(|path| is_local_option_file(path));
        let dir = top_level.first().and_then(|path| path.parent()).unwrap_or(Path::new("")).to_path_buf();
        let configuration =
            if is_here { load(&CheckedFiles, &top_level) } else { load(&CopiedFiles { dir }, &top_level) };
        if configuration.exceeds_limit {
            return self.session.add_problem(SessionProblem::unreadable(&files[0].to_string_lossy(), TOO_LARGE));
        }
        let host = is_here.then(|| gather_local(&NodeConfig::new(None, configuration.clone(), None)));
        self.session.node_files.configurations.push(NodeOptionFiles {
            node: node.map(str::to_owned),
            configuration,
            is_local: is_here,
            host: host.unwrap_or_default().into(),
        });
    }
}

/// Returns whether the server on this machine reads this option file.
fn is_local_option_file(path: &Path) -> bool {
    let canonical = path.canonicalize().unwrap_or_default();
    local_log::option_files()
        .iter()
        .any(|standard_path| standard_path.canonicalize().is_ok_and(|resolved| resolved == canonical))
        || canonical.starts_with("/etc/mysql")
}

/// Returns the instructions for requesting a certificate for each node (`--request`). Fails if a node has no known host
/// name or address.
fn certificate_requests(ScannedInputs { node_files: given, logs, .. }: &ScannedInputs) -> Result<String> {
    let mut hosts_by_node: Vec<Vec<String>> =
        given.configured_nodes(logs).iter().map(|node| given.certificate_hosts(node, &LocalHost)).collect();
    if hosts_by_node.is_empty() {
        hosts_by_node.push(given.options.extra_hosts.clone());
    }
    let lines: Option<Vec<String>> = hosts_by_node.iter().map(|hosts| csr::csr_commands(hosts)).collect();
    Ok(lines.context("the node's host name is unknown; pass each host name and address with --host")?.join("\n"))
}

/// Reads the files from `--cert`, `--key` and `--ca`, one set for each certificate. Keys and CA files are paired by
/// position, and the last CA file also applies to all remaining certificates.
fn read_tls_files(options: &TlsArgs) -> Result<Vec<TlsFileSet>> {
    let (count, keys, ca_files) = (options.certificates.len(), &options.keys, &options.authorities);
    if count > 0 && keys.len().max(ca_files.len()) > count {
        bail!("too many --key or --ca files; pass at most one of each per --cert");
    }
    let read = |path: &PathBuf| read_given_tls_file(path);
    let read_file_set = |(index, certificate): (usize, &PathBuf)| {
        let certificate = read(certificate)?;
        let key = keys.get(index).map(read).transpose()?;
        let ca_file = ca_files.get(index).or(ca_files.last()).map(read).transpose()?;
        let files = TlsFileSet::unconfigured(&certificate_name(&certificate), certificate, key, ca_file);
        Ok(TlsFileSet { hosts: options.hosts.clone(), ..files })
    };
    options.certificates.iter().enumerate().map(read_file_set).collect()
}

/// Reads a TLS file that an argument names.
fn read_given_tls_file(path: &Path) -> Result<TlsFile> {
    let file = read_local_tls_file(path);
    match &file.content {
        Ok(_) => Ok(file),
        Err(reason) => bail!("cannot read {}: {reason}", path.display()),
    }
}

/// Returns the certificate's common name, or its path if it has none.
fn certificate_name(certificate: &TlsFile) -> String {
    let chain = certificate.content.as_ref().ok().and_then(|text| read_certificates(text).ok());
    let common_name = chain.and_then(|certificates| certificates.into_iter().next()?.names.common_name);
    common_name.unwrap_or_else(|| certificate.path.clone())
}
