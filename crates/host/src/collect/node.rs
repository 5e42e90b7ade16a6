//! Collects one node's files through a shell, using its option files to locate its logs and data directory.
//!
//! Everything the node returns is untrusted. A path from the node is passed as one quoted argument that starts with
//! `/`, and a file is kept only if its content is of the expected kind. Otherwise anyone who can write an option file
//! could obtain arbitrary files through our `sudo`.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::path::{Path, PathBuf};

use galera_rca_diagnosis::check::gaps::NO_STATUS_PREFIX;
use galera_rca_input::open_file;
use galera_rca_model::identity::id::host_of;
use galera_rca_node::activity::Activity;
use galera_rca_node::activity::extract::ActivityRedactor;
use galera_rca_node::catalog::{Catalog, MAX_CATALOG_BYTES};
use galera_rca_node::configuration::load::{
    FileAccessError, OPTION_FILES, OptionFileSource, load, redact_secrets, variables_without_secrets,
};
use galera_rca_node::configuration::option_file::parse_lines;
use galera_rca_node::container::command::option_value;
use galera_rca_node::container::{Container, DEFAULT_DATADIRS};
use galera_rca_node::kind::{InputKind, MAX_SMALL_FILE_BYTES, detect_kind};
use galera_rca_node::layout::{self, is_safe_host_name};
use galera_rca_node::status::parse_snapshots;
use galera_rca_node::supervision::{Hold, PacemakerResource, SUPERVISION_FILE, ServerProcess, Supervision};
use galera_rca_plan::RECOVERY_UNIT;
use galera_rca_readiness::NodeConfig;
use galera_rca_rules::command::check_read_only;

use super::bundle::{CollectOptions, NodeBundle};
use super::commands::{COLLECT_COMMANDS, CollectCommand, OutputKind, STATUS_FILE};
use super::processes::{LIST_PROCESSES, ProcessTable, control_group};
use super::shell::{MAX_OUTPUT_BYTES, RemoteOutput, RemoteShell, read_text};
use super::{pacemaker, tls, window};
use crate::probe::activation::{self, ActivationError, Endpoint};
use crate::probe::container::client_argv;
use crate::probe::journal::{SERVER_UNITS, journal_matches};
use crate::probe::live::catalog;

/// The file that receives the facts for `compare`.
const CATALOG_FILE: &str = "catalog.tsv";

/// The time limit for each query of the catalog.
const CATALOG_QUERY_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(4);

/// The time between two samples of the status or of the size of the data.
const SAMPLE_INTERVAL: std::time::Duration = std::time::Duration::from_secs(3);

/// Ends `du` after five seconds. It reads no file, but its time grows with the number of tables.
const SIZE_TIME_LIMIT: [&str; 2] = ["timeout", "5"];

const BITNAMI_OPTION_FILE: &str = "/opt/bitnami/mariadb/conf/my.cnf";

/// Limits how many files of one directory are considered.
const MAX_LISTED_FILES: usize = 500;
/// Limits how many logs are collected from one directory, newest first.
const MAX_LOGS_PER_DIR: usize = 30;

/// Limits how many server processes of one host are examined.
const MAX_SERVER_PROCESSES: usize = 16;

/// Why a server that is not run by its systemd unit has no log.
const NO_LOG_OUTSIDE_UNIT: &str = "the server is not run by its systemd unit, and neither its command nor its option files \
    name a log file that exists; for a container, use --containers HOST:NAME";

/// Why the archive lacks the state of a Pacemaker resource.
const NO_PACEMAKER_STATE: &str = "crm_mon did not print the state of Pacemaker; the user needs membership in the haclient group, or passwordless sudo";

/// The shell's exit status when a program is not found.
const EXIT_COMMAND_NOT_FOUND: u8 = 127;

/// Where the remote shell runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ShellLocation {
    Host,
    /// The server's own container.
    Container,
    /// Another container of the server's pod, which may have the same volumes.
    Sidecar,
}

/// The configuration of a server, and the locations of its files.
pub(super) struct ServerFiles {
    node: NodeConfig,
    pub datadir: PathBuf,
    /// The error log, if the server is configured to write one.
    pub log: Option<PathBuf>,
    socket: Option<String>,
}

impl ServerFiles {
    /// Reads the option files from `source`. The options in `arguments`, the command of the server, override them.
    pub(super) fn locate(source: &impl OptionFileSource, options: CollectOptions<'_>, arguments: &[String]) -> Self {
        let argument = |name| last_value(arguments, name);
        let option_files = options.option_file.or(argument("defaults_file").map(Path::new)).map_or_else(
            || OPTION_FILES.iter().chain([&BITNAMI_OPTION_FILE]).map(Path::new).collect(),
            |file| vec![file],
        );
        let node = NodeConfig::new(None, load(source, &option_files), None);
        let option = |name| argument(name).or(node.server.value(name));
        let datadir = Path::new("/").join(option("datadir").unwrap_or(DEFAULT_DATADIRS[0]));
        // `log_error` may be set in the option group of the startup script (`mysqld_safe`) instead of the server's.
        let script_option = node.configuration.options.iter().rfind(|option| option.name == "log_error");
        let configured = option("log_error").or(script_option.and_then(|option| option.value.as_deref()));
        let log = configured.filter(|name| !name.is_empty()).map(|name| datadir.join(name));
        let socket = option("socket").map(str::to_owned);
        Self { node, datadir, log, socket }
    }
}

/// Returns the value of the option `name`, which is written with underscores, in the command of a server.
fn last_value<'a>(arguments: &'a [String], name: &str) -> Option<&'a str> {
    arguments.iter().rev().find_map(|word| option_value(word, name))
}

/// Returns the command of a container's server.
pub(super) fn arguments_of(container: &Container) -> Vec<String> {
    container.entrypoint.iter().chain(&container.args).cloned().collect()
}

/// The state files in a data directory.
pub(super) const STATE_FILES: [&str; 2] = ["grastate.dat", "gvwstate.dat"];

/// Returns an option file without its secrets, or `None` if the text is something else.
pub(super) fn redacted_option_file(text: &str) -> Option<String> {
    // An analysis skips empty files, and would report the directory of this one as not collected.
    let text = if text.is_empty() { "# This file is empty.\n" } else { text };
    let is_option_file =
        detect_kind(text.as_bytes()) == InputKind::Configuration || parse_lines(text.as_bytes()).is_empty();
    is_option_file.then(|| redact_secrets(text))
}

/// Collects everything available into `bundle`. If the connection breaks, the files collected so far are kept.
pub(super) fn collect_node(
    shell: RemoteShell<'_>,
    location: ShellLocation,
    container: Option<&Container>,
    options: CollectOptions<'_>,
    bundle: &mut NodeBundle,
) {
    let sudo_refusal = (location != ShellLocation::Host).then(String::new);
    let (supervision, socket, has_used_sudo, connection_error) = Default::default();
    let mut collector = NodeCollector {
        shell,
        location,
        options,
        bundle,
        supervision,
        socket,
        sudo_refusal,
        has_used_sudo,
        connection_error,
    };
    if let Err(error) = collector.collect_all(container) {
        collector.bundle.log_error.get_or_insert(error.to_string());
    }
}

/// The state of collecting from one node.
struct NodeCollector<'a> {
    shell: RemoteShell<'a>,
    location: ShellLocation,
    options: CollectOptions<'a>,
    bundle: &'a mut NodeBundle,
    /// What runs the server on a host.
    supervision: Supervision,
    /// The socket of the server, unless it has the default one.
    socket: Option<String>,
    /// Set once `sudo` has been refused, to the text to append to permission errors. It is not tried again, because
    /// each attempt may send mail to root.
    sudo_refusal: Option<String>,
    /// Whether a command has needed `sudo`, and got it.
    has_used_sudo: bool,
    /// The error that ended the connection. All later commands fail with it.
    connection_error: Option<String>,
}

impl NodeCollector<'_> {
    fn collect_all(&mut self, container: Option<&Container>) -> io::Result<()> {
        let options = self.options;
        let arguments = match self.location {
            ShellLocation::Host => self.find_supervisor()?,
            ShellLocation::Container | ShellLocation::Sidecar => container.map(arguments_of).unwrap_or_default(),
        };
        let ServerFiles { node, datadir, log, socket } =
            ServerFiles::locate(&RemoteOptionFiles(RefCell::new(&mut *self)), options, &arguments);
        self.socket = socket;
        self.bundle.may_have_container = match &self.supervision.process {
            Some(process) => process.is_in_container(),
            None => self.bundle.files.is_empty(),
        };
        let host_identity =
            read_text(&self.run(&["cat", "/proc/sys/kernel/hostname", "/proc/sys/kernel/random/boot_id"])?.output);
        self.bundle.server_identity = format!("{host_identity}{}", datadir.display());
        self.collect_logs(log.as_deref(), &datadir)?;
        for name in STATE_FILES {
            self.collect_small_file(&datadir.join(name), InputKind::SavedState)?;
        }
        let location = self.location;
        let mut commands = COLLECT_COMMANDS.iter().filter(|command| match command.kind {
            OutputKind::Journal | OutputKind::ServerJournal => location == ShellLocation::Host,
            OutputKind::HostMetrics | OutputKind::DataSize => true,
            OutputKind::Status | OutputKind::SecondStatus | OutputKind::Sessions => location != ShellLocation::Sidecar,
        });
        let result = commands.try_for_each(|command| self.run_listed_command(command, &node, &datadir));
        let status = self.bundle.files.get(Path::new(STATUS_FILE)).map(read_text).unwrap_or_default();
        let result = result.and_then(|()| if status.contains("\nUptime\t") { self.collect_catalog() } else { Ok(()) });
        let result = result.and_then(|()| self.save_supervision());
        let result = result.and_then(|()| self.collect_tls(&node, &datadir, &status));
        self.bundle.peers =
            find_peers(&node, &status, &[&self.bundle.name, host_identity.lines().next().unwrap_or_default()]);
        result
    }

    fn collect_tls(&mut self, node: &NodeConfig, datadir: &Path, status: &str) -> io::Result<()> {
        let options = read_text(&self.run(&tls::SHOW_ARBITRATOR_OPTIONS)?.output);
        let process = read_text(&self.run(&tls::SHOW_ARBITRATOR_PROCESS)?.output);
        let requests = tls::TlsRequests::new(node, datadir, status, [&options, &process]);
        let (mut reads, mut probes) = (Vec::new(), Vec::new());
        for argv in requests.reads() {
            reads.push(read_text(&self.run(&Vec::from_iter(argv.iter().map(String::as_str)))?.output));
        }
        for argv in requests.probes() {
            probes.push(read_text(&self.send(&[&tls::PROBE_TIME_LIMIT[..], &argv].concat())?.output));
        }
        requests.save(&reads, &probes, self.bundle)
    }

    /// Finds out what runs the server on this host. Returns the arguments of the server, as its process has them or as
    /// Pacemaker would pass them.
    fn find_supervisor(&mut self) -> io::Result<Vec<String>> {
        let processes = ProcessTable::parse(&read_text(&self.run(&LIST_PROCESSES)?.output));
        let configuration = self.run_for_text(&["cat", pacemaker::CONFIGURATION_FILE])?;
        let mut resource = configuration.as_deref().and_then(pacemaker::find_resource);
        let mut arguments = Vec::new();
        if let Some(resource) = &mut resource {
            resource.holds.extend(processes.lacks_pacemaker().then_some(Hold::PacemakerStopped));
            arguments = self.arguments_of_agent(resource)?;
        }
        self.supervision.pacemaker = resource;

        let mut servers = Vec::new();
        for id in processes.servers().into_iter().take(MAX_SERVER_PROCESSES) {
            let command = read_text(&self.run(&["cat", &format!("/proc/{id}/cmdline")])?.output);
            let words = Vec::from_iter(command.split('\0').map(str::to_owned));
            let has_option_file = |file: &Path| last_value(&words, "defaults_file").map(Path::new) == Some(file);
            if activation::is_server_command(&command) && self.options.option_file.is_none_or(has_option_file) {
                servers.push((id, words));
            }
        }
        let [(id, words)] = &servers[..] else { return Ok(arguments) };
        let groups = read_text(&self.run(&["cat", &format!("/proc/{id}/cgroup")])?.output);
        let process = ServerProcess { parents: processes.ancestors(*id), control_group: control_group(&groups) };
        // The paths in the command of a container are not those of the host.
        if !process.is_in_container() {
            arguments.extend_from_slice(words);
        }
        if !process.is_in_container() && !process.is_in_server_unit() && last_value(&arguments, "log_error").is_none() {
            let link = self.run_for_text(&["ls", "-l", &format!("/proc/{id}/fd/2")])?.unwrap_or_default();
            let target = link.trim_end().rsplit_once(" -> ").map(|(_, target)| target);
            let file =
                target.filter(|path| path.starts_with('/') && !path.starts_with("/dev/") && !path.ends_with(')'));
            arguments.extend(file.map(|file| format!("--log-error={file}")));
        }
        self.supervision.process = Some(process);
        Ok(arguments)
    }

    /// Returns the arguments with which Pacemaker's agent overrides the option files.
    fn arguments_of_agent(&mut self, resource: &PacemakerResource) -> io::Result<Vec<String>> {
        let mut arguments = Vec::new();
        for default in pacemaker::DEFAULT_LOGS.into_iter().rev().filter(|_| resource.parameter("log").is_none()) {
            if self.run(&["ls", default])?.status == 0 {
                arguments.push(format!("--log-error={default}"));
            }
        }
        for (parameter, option) in
            [("config", "defaults-file"), ("datadir", "datadir"), ("socket", "socket"), ("log", "log-error")]
        {
            arguments.extend(resource.parameter(parameter).map(|value| format!("--{option}={value}")));
        }
        Ok(arguments)
    }

    /// Saves what runs the server on a host, with the state of its Pacemaker resource. This comes last, because a sudoers
    /// file may allow only the programs that read logs.
    fn save_supervision(&mut self) -> io::Result<()> {
        if self.location != ShellLocation::Host {
            return Ok(());
        }
        let mut supervision = std::mem::take(&mut self.supervision);
        if let Some(resource) = &mut supervision.pacemaker {
            let is_running = resource.holds.is_empty();
            let name = if is_running { self.run_for_text(&pacemaker::SHOW_NODE_NAME)? } else { None };
            let host_name = self.bundle.server_identity.lines().next();
            name.as_deref().or(host_name).unwrap_or_default().trim().clone_into(&mut resource.node);
            if is_running {
                // As XML, a refusal is printed on standard output, where it is not recognized.
                let sudo = if self.has_used_sudo && self.sudo_refusal.is_none() { &["sudo", "-n"][..] } else { &[] };
                check_read_only(&pacemaker::SHOW_STATE).map_err(io::Error::other)?;
                let answer = self.send(&[sudo, &pacemaker::SHOW_STATE].concat())?;
                pacemaker::add_state(resource, &read_text(&answer.output));
                self.bundle.gaps.extend(resource.nodes.is_empty().then(|| NO_PACEMAKER_STATE.to_owned()));
            }
        }
        self.bundle.append_text(SUPERVISION_FILE, &supervision.to_json())
    }

    /// Returns whether something other than the server's unit runs it, so that its lines are not in the journal.
    fn runs_outside_unit(&self) -> bool {
        match &self.supervision.process {
            Some(process) => !process.is_in_server_unit(),
            None => self.supervision.pacemaker.is_some(),
        }
    }

    /// Collects the error log with its rotated files, and the SST backup logs.
    fn collect_logs(&mut self, log: Option<&Path>, datadir: &Path) -> io::Result<()> {
        if let Some((dir, stem)) = log.and_then(|log| log.parent().zip(log.file_stem()?.to_str())) {
            // `mysql-20261124.log` is a rotated file of `mysql.log`, but `mysql-bin.000001` and `mysql-slow.log` are
            // not.
            let is_rotation_suffix =
                |rest: &str| [".log", ".err", "-20", ".20"].iter().any(|start| rest.starts_with(start));
            let log_name = log.and_then(|log| log.file_name()?.to_str()).unwrap_or(stem);
            self.collect_logs_in(dir, &|name| {
                name.starts_with(log_name) || name.strip_prefix(stem).is_some_and(is_rotation_suffix)
            })?;
        }
        let is_sst_log = |name: &str| name.contains("backup.") && name.ends_with(".log");
        let is_default = |name: &str| log.is_none() && (name.ends_with(".err") || name.ends_with("error.log"));
        self.collect_logs_in(datadir, &|name| is_sst_log(name) || is_default(name))?;
        self.collect_logs_in(&datadir.join(".sst"), &is_sst_log)
    }

    fn collect_logs_in(&mut self, dir: &Path, is_wanted: &dyn Fn(&str) -> bool) -> io::Result<()> {
        let Some(listed) = self.run_for_log(&["ls", "-1", "-t", &dir.to_string_lossy()])? else { return Ok(()) };
        let path = |name| dir.join(name).to_string_lossy().into_owned();
        let listed = read_text(&listed);
        let paths: Vec<String> =
            listed.lines().filter(|name| is_wanted(name)).take(MAX_LISTED_FILES).map(path).collect();
        if paths.is_empty() {
            return Ok(());
        }
        let argv: Vec<&str> =
            ["stat", "-L", "-c", "%Y:%s:%F:%n"].into_iter().chain(paths.iter().map(String::as_str)).collect();
        for line in read_text(&self.run(&argv)?.output).lines().take(MAX_LOGS_PER_DIR) {
            let [modified, size, "regular file", path] = line.splitn(4, ':').collect::<Vec<_>>()[..] else { continue };
            // Always collect the newest server log, however long ago the server stopped.
            let is_newest_log = !self.bundle.has_log && !path.contains("backup.");
            let is_recent = modified.parse().is_ok_and(|seconds: i64| seconds >= self.options.since.timestamp());
            if (is_newest_log || is_recent) && paths.iter().any(|requested| requested == path) {
                self.collect_log(path, size.parse().unwrap_or_default())?;
            }
        }
        Ok(())
    }

    fn collect_log(&mut self, path: &str, size: u64) -> io::Result<()> {
        let max_bytes = MAX_OUTPUT_BYTES / 2;
        let output = if let Some(file) = self.fetch_window(path, size, max_bytes)? {
            Some(file)
        } else if size > max_bytes {
            self.bundle.gaps.push(format!("only the last {} MiB of {path} were collected", max_bytes >> 20));
            self.run_for_log(&["tail", "-c", &max_bytes.to_string(), path])?
        } else {
            self.run_for_log(&["cat", path])?
        };
        if let Some((kind, file)) = output.and_then(|file| Some((detect_log_kind(&file)?, file))) {
            self.bundle.has_log |= kind == layout::FileKind::ServerLog;
            self.bundle.add_file(Path::new(path), file);
        }
        Ok(())
    }

    /// Fetches a large log without most of its lines before `--since`. Returns `None` if it must be fetched as it is.
    fn fetch_window(&mut self, path: &str, size: u64, max_bytes: u64) -> io::Result<Option<File>> {
        if size <= window::MIN_OMITTED_BYTES {
            return Ok(None);
        }
        let since = self.options.since;
        let mut run = |argv: &[&str]| self.run(argv).map(|answer| (answer.status == 0).then_some(answer.output));
        let Some(log) = window::fetch_since(&mut run, path, size, since, max_bytes)? else { return Ok(None) };
        self.bundle.gaps.push(format!(
            "most lines of {path} before line {} are older than --since and were replaced with empty lines",
            log.first_line
        ));
        Ok(Some(log.file))
    }

    /// Runs a command that is needed to collect a log, and returns its output if it succeeds. A failure is recorded as
    /// the reason for a missing log, unless the file or program does not exist.
    fn run_for_log(&mut self, argv: &[&str]) -> io::Result<Option<File>> {
        let answer = self.run(argv)?;
        if is_denied(&answer) || (answer.status != 0 && !is_absent(&answer)) {
            self.bundle.log_error.get_or_insert(answer.message);
        }
        Ok((answer.status == 0).then_some(answer.output))
    }

    /// Runs a command and returns its output as text if it succeeds. A failure is recorded as a gap, unless the file or
    /// program does not exist.
    fn run_for_text(&mut self, argv: &[&str]) -> io::Result<Option<String>> {
        let answer = self.run(argv)?;
        if answer.status != 0 && !is_absent(&answer) {
            self.bundle.gaps.push(answer.message);
        }
        Ok((answer.status == 0).then(|| read_text(&answer.output)))
    }

    /// Collects a file only if its content is of the expected kind and contains no private key.
    fn collect_small_file(&mut self, path: &Path, expected_kind: InputKind) -> io::Result<()> {
        match self.run_for_text(&["cat", &path.to_string_lossy()])? {
            Some(text) if detect_kind(text.as_bytes()) == expected_kind && !text.contains("PRIVATE KEY") => {
                self.bundle.append_text(path, &text)
            }
            _ => Ok(()),
        }
    }

    /// Fills in the placeholders of a command from the fixed list, runs it, and stores its output according to its
    /// kind.
    fn run_listed_command(&mut self, command: &CollectCommand, node: &NodeConfig, datadir: &Path) -> io::Result<()> {
        let cgroup = if self.location == ShellLocation::Host {
            "/sys/fs/cgroup/system.slice/mariadb.service"
        } else {
            "/sys/fs/cgroup"
        };
        let since = self.options.since.timestamp().to_string();
        // Binary logs are often on a volume of their own. A relative path is within the data directory.
        let binlog = node.server.value("log_bin").map(Path::new).filter(|path| path.is_absolute());
        let binlog_dir = binlog.and_then(Path::parent).map(Path::to_string_lossy).unwrap_or_default();
        let fill = |word: String| {
            let word = word.replace("{since}", &since).replace("{cgroup}", cgroup).replace("{binlog_dir}", &binlog_dir);
            let word = word.replace("{parent}", &datadir.parent().unwrap_or(datadir).to_string_lossy());
            word.replace("{datadir}", &datadir.to_string_lossy())
        };
        let argv = Vec::from_iter(shlex::Shlex::new(command.command).map(fill).filter(|word| !word.is_empty()));
        let argv: Vec<&str> = argv.iter().map(String::as_str).collect();
        let server_responded = || {
            self.bundle.files.get(Path::new(STATUS_FILE)).is_some_and(|first| read_text(first).contains("\nUptime\t"))
        };
        match command.kind {
            OutputKind::Journal => self.collect_journal(command.file_name, &argv),
            OutputKind::ServerJournal => {
                let matches = self.server_journal_matches()?;
                let argv: Vec<&str> = argv.iter().copied().chain(matches.iter().map(String::as_str)).collect();
                self.collect_server_journal(command.file_name, &argv)
            }
            OutputKind::HostMetrics => self.collect_output(command.file_name, &argv),
            OutputKind::DataSize => {
                let is_measured = self.measure_data(command.file_name, &argv)?;
                let mut is_in_sst = false;
                // What the SST scripts keep while they run. A joiner deletes the first along with its old data.
                for marker in ["wsrep_sst.pid", "sst_in_progress", ".sst"] {
                    is_in_sst = is_in_sst || self.run(&["ls", &datadir.join(marker).to_string_lossy()])?.status == 0;
                }
                if is_measured && is_in_sst {
                    std::thread::sleep(SAMPLE_INTERVAL);
                    self.measure_data(command.file_name, &argv)?;
                }
                Ok(())
            }
            OutputKind::SecondStatus | OutputKind::Sessions if !server_responded() => Ok(()),
            OutputKind::Status | OutputKind::Sessions => self.query_server(command, &argv),
            OutputKind::SecondStatus => {
                std::thread::sleep(SAMPLE_INTERVAL);
                self.query_server(command, &argv)
            }
        }
    }

    /// Appends the output of a command to a file, below the command.
    fn collect_output(&mut self, file_name: &str, argv: &[&str]) -> io::Result<()> {
        check_read_only(argv).map_err(io::Error::other)?;
        let output = read_text(&self.send(argv)?.output);
        self.bundle.append_text(file_name, &format!("$ {}\n{output}\n", argv.join(" ")))
    }

    /// Appends the time and the output of `du` to a file. Returns false if `du` could not measure everything in time.
    fn measure_data(&mut self, file_name: &str, du: &[&str]) -> io::Result<bool> {
        check_read_only(du).map_err(io::Error::other)?;
        let limited = [&SIZE_TIME_LIMIT, du].concat();
        let mut answer = self.send(&limited)?;
        // A sudoers file may allow only the programs that read logs, so this refusal must not rule out those.
        if is_denied(&answer) && self.sudo_refusal.is_none() {
            answer = self.send(&[&["sudo", "-n"], &limited[..]].concat())?;
        }
        // `du` fails if a file disappears while it runs, but its total is still right.
        let output = read_text(&answer.output);
        if is_denied(&answer) || output.is_empty() {
            return Ok(false);
        }
        self.collect_output(file_name, &["date", "+%s.%N"])?;
        self.bundle.append_text(file_name, &format!("$ {}\n{output}\n", du.join(" ")))?;
        Ok(true)
    }

    /// Collects the journal of the server. If that is its only log, it includes the end of the last run, however old.
    fn collect_server_journal(&mut self, file_name: &str, argv: &[&str]) -> io::Result<()> {
        let Some(mut entries) = self.run_for_log(argv)? else { return Ok(()) };
        if !self.bundle.has_log && !self.runs_outside_unit() && window::lacks_last_run(&entries)? {
            let limit = format!("--lines={}", window::LAST_RUN_LINES);
            let argv =
                Vec::from_iter(argv.iter().map(|&word| if word.starts_with("--since=") { &limit } else { word }));
            entries = self.run_for_log(&argv)?.unwrap_or(entries);
        }
        self.add_journal(file_name, entries);
        Ok(())
    }

    fn collect_journal(&mut self, file_name: &str, argv: &[&str]) -> io::Result<()> {
        if let Some(entries) = self.run_for_log(argv)? {
            self.add_journal(file_name, entries);
        }
        Ok(())
    }

    fn add_journal(&mut self, file_name: &str, entries: File) {
        if read_text(&entries).lines().any(|line| !line.starts_with("-- ")) {
            self.bundle.has_log |= detect_log_kind(&entries).is_some() && !self.runs_outside_unit();
            self.bundle.add_file(Path::new(file_name), entries);
        }
    }

    /// Returns the journal matches for all server and arbitrator units of the node, such as `mysql@bootstrap.service`.
    /// Matches have no wildcards, so the units are listed first.
    fn server_journal_matches(&mut self) -> io::Result<Vec<String>> {
        const MAX_UNITS: usize = 16;
        let listed = read_text(&self.run(&["journalctl", "--no-pager", "-F", "_SYSTEMD_UNIT"])?.output);
        let is_server_unit = |unit: &&str| {
            ["maria", "mysql", "garb"].iter().any(|prefix| unit.starts_with(prefix))
                && unit.chars().all(|c| c.is_ascii_alphanumeric() || "@._-".contains(c))
        };
        let mut units: BTreeSet<&str> =
            listed.lines().filter(is_server_unit).take(MAX_UNITS).chain(SERVER_UNITS).collect();
        // Without the current log, the entries of an earlier time would pass for the present state.
        if self.runs_outside_unit() && !self.bundle.has_log {
            units = BTreeSet::from([RECOVERY_UNIT]);
            self.bundle.log_error.get_or_insert_with(|| NO_LOG_OUTSIDE_UNIT.to_owned());
        }
        let mut matches = journal_matches(&Vec::from_iter(units));
        if let Some(resource) = self.supervision.pacemaker.as_ref().filter(|resource| is_safe_host_name(&resource.name))
        {
            // The controller logs the result of each operation, and the client's error in a failed monitor.
            matches.push(format!("SYSLOG_IDENTIFIER=galera({})", resource.name));
            matches.push("SYSLOG_IDENTIFIER=pacemaker-controld".to_owned());
        }
        Ok(matches)
    }

    /// Runs an SQL client command. As the login user, it may find credentials in an option file. With `sudo`, it relies
    /// on root's socket authentication and reads no option file.
    fn query_server(&mut self, command: &CollectCommand, argv: &[&str]) -> io::Result<()> {
        check_read_only(argv).map_err(io::Error::other)?;
        if let Some(reason) = self.reason_not_to_connect()? {
            self.bundle.gaps.push(format!("the server was not queried: {reason}"));
            return Ok(());
        }
        let socket = self.socket.as_ref().map(|socket| format!("--socket={socket}"));
        let client_options = ["--connect-timeout=10", "--local-infile=0"].into_iter().chain(socket.as_deref());
        let is_sessions = command.kind == OutputKind::Sessions;
        // Otherwise a SELECT could wait for the very write-sets that are stalled.
        let client_options =
            client_options.chain(is_sessions.then_some("--init-command=SET SESSION wsrep_sync_wait=0"));
        let options: Vec<&str> = client_options.chain(argv.iter().skip(1).copied()).collect();
        for client in ["mariadb", "mysql"] {
            let answer = self.run_client(
                &[&[client], &options[..]].concat(),
                &[&[client, "--no-defaults"], &options[..]].concat(),
            )?;
            match answer.status {
                EXIT_COMMAND_NOT_FOUND => continue,
                status if is_sessions && (status == 0 || answer.message.contains("METADATA_LOCK_INFO")) => {
                    self.bundle.append_text(command.file_name, &without_values(&read_text(&answer.output)))?;
                }
                _ if is_sessions => {
                    self.bundle.gaps.push(format!("cannot query the server's locks: {}", answer.message))
                }
                0 => {
                    self.bundle
                        .append_text(command.file_name, &variables_without_secrets(&read_text(&answer.output)))?;
                }
                _ => self.bundle.gaps.push(format!("{NO_STATUS_PREFIX}{}", answer.message)),
            }
            break;
        }
        Ok(())
    }

    /// Runs the client as the account that is more likely to be accepted, because the server logs each refused login,
    /// which would then be diagnosed. A user who needs `sudo` and has no `~/.my.cnf` rarely has a database account.
    fn run_client(&mut self, argv: &[&str], root_argv: &[&str]) -> io::Result<RemoteOutput> {
        if self.location == ShellLocation::Container {
            return self.send(&client_argv(argv.iter().skip(1).copied()));
        }
        if self.has_used_sudo && self.run(&["ls", ".my.cnf"])?.status != 0 {
            let answer = self.send(&[&["sudo", "-n"], root_argv].concat())?;
            if !is_denied(&answer) && !is_refused_by_sudo(&answer) {
                return Ok(answer);
            }
            self.has_used_sudo = false;
            return self.send(argv);
        }
        self.run_with_sudo_fallback(argv, root_argv)
    }

    /// Saves the facts that `compare` needs. What the server refuses to show is recorded in the catalog itself.
    fn collect_catalog(&mut self) -> io::Result<()> {
        let mut text = catalog::header() + &self.read_catalog_sections(&catalog::sections(false))?;
        let sequences = catalog::sequence_sections(&Catalog::parse("", &text));
        // One argument of a command is limited to 128 KiB.
        for sections in sequences.chunks(50) {
            text += &self.read_catalog_sections(sections)?;
        }
        self.bundle.append_text(CATALOG_FILE, &text)
    }

    /// Runs the statements of catalog sections. They are not checked against the allowlist, which rejects every query of
    /// the account tables; only digests of the password hashes are selected.
    fn read_catalog_sections(&mut self, sections: &[String]) -> io::Result<String> {
        if self.reason_not_to_connect()?.is_some() {
            return Ok(String::new());
        }
        let script = catalog::session_setup(CATALOG_QUERY_TIMEOUT) + &sections.concat();
        let socket = self.socket.as_ref().map(|socket| format!("--socket={socket}"));
        let mut options = vec!["--connect-timeout=10", "--local-infile=0", "-B", "--column-names"];
        // `-e` turns off a `--force` that precedes it.
        options.extend(socket.as_deref().into_iter().chain(["-e", script.trim_end(), "--force"]));
        let mut answer = self.run_client(
            &[&["mariadb"], &options[..]].concat(),
            &[&["mariadb", "--no-defaults"], &options[..]].concat(),
        )?;
        let mut output = Vec::new();
        answer.output.rewind()?;
        answer.output.take(MAX_CATALOG_BYTES as u64).read_to_end(&mut output)?;
        Ok(catalog::to_catalog_lines(&String::from_utf8_lossy(&output)))
    }

    /// Returns why a connection could start a stopped server. The server may stop at any time, so this check precedes
    /// every connection.
    fn reason_not_to_connect(&mut self) -> io::Result<Option<String>> {
        // Nothing in a container starts a server on demand.
        if self.location != ShellLocation::Host {
            return Ok(None);
        }
        let socket = self.socket.as_ref().map(PathBuf::from);
        let endpoint = socket.as_deref().map_or(Endpoint::DefaultSocket, Endpoint::Socket);
        check_read_only(&activation::SHOW_SOCKET_UNITS).map_err(io::Error::other)?;
        // This needs no privileges, and a host without systemd must not cause a call of sudo.
        let units = self.send(&activation::SHOW_SOCKET_UNITS)?;
        if let Err(reason) = activation::check_units(&read_text(&units.output), endpoint) {
            return Ok(Some(reason.to_string()));
        }
        let processes = self.run(&["pgrep", "-a", "-x", "mariadbd|mysqld"])?;
        if processes.status == EXIT_COMMAND_NOT_FOUND {
            return Ok(Some("pgrep is needed to check that a server process is running; install procps".to_owned()));
        }
        let is_running = read_text(&processes.output).lines().any(activation::is_server_command);
        Ok((!is_running).then(|| ActivationError::NoServerProcess.to_string()))
    }

    /// Runs a command after checking it against the allowlist of read-only commands.
    fn run(&mut self, argv: &[&str]) -> io::Result<RemoteOutput> {
        check_read_only(argv).map_err(io::Error::other)?;
        self.run_with_sudo_fallback(argv, argv)
    }

    /// Runs `argv` as the login user and, if access is denied, `root_argv` with `sudo`. If `sudo` is unavailable, adds
    /// the missing permission to the error message.
    fn run_with_sudo_fallback(&mut self, argv: &[&str], root_argv: &[&str]) -> io::Result<RemoteOutput> {
        let mut answer = self.send(argv)?;
        if !is_denied(&answer) {
            return Ok(answer);
        }
        if self.sudo_refusal.is_none() {
            let sudo_answer = self.send(&[&["sudo", "-n"], root_argv].concat())?;
            if !is_refused_by_sudo(&sudo_answer) {
                self.has_used_sudo = true;
                return Ok(sudo_answer);
            }
            self.sudo_refusal = Some(format!(", or passwordless sudo ({})", sudo_answer.message));
        }
        let permission = match argv.first() {
            Some(&"journalctl") => "membership in the systemd-journal group",
            Some(&"mariadb" | &"mysql") => "database credentials in ~/.my.cnf",
            _ => "read permission (group mysql or adm)",
        };
        answer.message += &format!("; the user needs {permission}{}", self.sudo_refusal.as_deref().unwrap_or_default());
        Ok(answer)
    }

    fn send(&mut self, argv: &[&str]) -> io::Result<RemoteOutput> {
        match &self.connection_error {
            Some(why) => Err(io::Error::other(why.clone())),
            None => self.shell.run(argv).inspect_err(|error| self.connection_error = Some(error.to_string())),
        }
    }
}

/// Reads option files from the node, and adds each one to the bundle with its secrets removed.
struct RemoteOptionFiles<'a, 'options>(RefCell<&'a mut NodeCollector<'options>>);

impl OptionFileSource for RemoteOptionFiles<'_, '_> {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        let (mut collector, path) = (self.0.borrow_mut(), Path::new("/").join(path));
        let text = collector.run_for_text(&["cat", &path.to_string_lossy()]).ok().flatten();
        let text = text.and_then(|text| redacted_option_file(&text)).ok_or(FileAccessError::NotProvided)?;
        collector.bundle.append_text(path, &text).map_err(|error| FileAccessError::Unreadable(error.to_string()))?;
        Ok(text.into_bytes())
    }

    fn list(&self, dir: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let dir = Path::new("/").join(dir);
        let mut collector = self.0.borrow_mut();
        let names = collector.run_for_text(&["ls", "-1", &dir.to_string_lossy()]).ok().flatten();
        let names = names.ok_or(FileAccessError::NotProvided)?;
        let entries = Vec::from_iter(names.lines().take(MAX_LISTED_FILES).map(|name| dir.join(name)));
        let recorded = collector.bundle.add_option_directory(&dir, &entries);
        recorded.map_err(|error| FileAccessError::Unreadable(error.to_string()))?;
        Ok(entries)
    }
}

/// Reduces the statements in session output to keywords and table names, because they contain client data and the
/// archive will be shared.
fn without_values(sessions: &str) -> String {
    let activity = Activity::parse("", sessions);
    let tables: BTreeSet<&str> = activity.tables().map(|(_, table)| table).collect();
    ActivityRedactor {
        redact_name: &str::to_owned,
        is_table: &|word| tables.contains(word),
        redact_text: &str::to_owned,
    }
    .render(&activity)
}

/// Detects a permission error by its message. The exit status is not enough: `journalctl` succeeds even if it could
/// only show the user's own entries.
fn is_denied(answer: &RemoteOutput) -> bool {
    const DENIAL_MESSAGES: [&str; 5] =
        ["Permission denied", "Access denied", "' (13)", "insufficient permissions", "can see all messages"];
    DENIAL_MESSAGES.iter().any(|phrase| answer.message.contains(phrase))
}

fn is_refused_by_sudo(answer: &RemoteOutput) -> bool {
    answer.status != 0 && ["sudo", "not allowed"].iter().any(|word| answer.message.contains(word))
}

/// Returns whether the program, file or journal unit does not exist.
fn is_absent(answer: &RemoteOutput) -> bool {
    answer.status == EXIT_COMMAND_NOT_FOUND
        || ["No such file", "No data available"].iter().any(|phrase| answer.message.contains(phrase))
}

/// Classifies a file as a server log or backup log by its content. Returns `None` if it is neither.
pub(super) fn detect_log_kind(mut file: &File) -> Option<layout::FileKind> {
    file.rewind().ok()?;
    let mut head = Vec::new();
    // Ignore read errors. Damage later in the file is reported during analysis.
    let _ = open_file(file.try_clone().ok()?, Path::new(""))
        .ok()?
        .reader
        .take(MAX_SMALL_FILE_BYTES as u64)
        .read_to_end(&mut head);
    layout::detect_log_kind(&head)
}

/// Returns the hosts of the other nodes. Prefers the configured list, which includes nodes that are down, unless
/// `wsrep_incoming_addresses` lists more.
fn find_peers(node: &NodeConfig, status: &str, own_names: &[&str]) -> Vec<String> {
    let configured: Vec<&str> = node.cluster.members.iter().map(|member| member.host.as_str()).collect();
    let parsed_snapshots = parse_snapshots(status);
    let connected = parsed_snapshots
        .iter()
        .find_map(|snapshot| snapshot.text("wsrep_incoming_addresses"))
        .unwrap_or_default()
        .split(',');
    let connected: Vec<&str> = connected.map(host_of).filter(|host| !matches!(*host, "" | "AUTO")).collect();
    let own_host = node.address().map(|address| address.host);
    let hosts = if connected.len() > configured.len() { connected } else { configured };
    hosts
        .into_iter()
        .filter(|host| !own_names.contains(host) && Some(*host) != own_host.as_deref())
        .map(str::to_owned)
        .collect()
}
