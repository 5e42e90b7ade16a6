//! Collects one node's files through a shell, using its option files to locate its logs and data directory.
//!
//! Everything the node returns is untrusted. A path from the node is passed as one quoted argument that starts with
//! `/`, and a file is kept only if its content is of the expected kind. Otherwise anyone who can write an option file
//! could obtain arbitrary files through our `sudo`.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use galera_rca_model::identity::id::host_of;
use galera_rca_node::configuration::load::{FileAccessError, OPTION_FILES, OptionFileSource, load, redact_secrets};
use galera_rca_node::configuration::option_file::parse_lines;
use galera_rca_node::container::command::option_value;
use galera_rca_node::container::{Container, DEFAULT_DATADIRS};
use galera_rca_node::kind::{InputKind, detect_kind};
use galera_rca_node::status::parse_snapshots;
use galera_rca_node::supervision::{Hold, PacemakerResource, SUPERVISION_FILE, ServerProcess, Supervision};
use galera_rca_readiness::NodeConfig;

use super::bundle::{CollectOptions, Extent, NodeBundle};
use super::commands::STATUS_FILE;
use super::connection::{Connection, RemoteCommand, Sudo, SudoState};
use super::logs::GrowingLogs;
use super::processes::{LIST_PROCESSES, ProcessTable, control_group};
use super::queries::ServerAccess;
use super::shell::{POLL_INTERVAL, RemoteOutput, read_text};
use super::{pacemaker, tls};
use crate::probe::activation;

/// The time between two samples of the status or of the size of the data.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(3);

const BITNAMI_OPTION_FILE: &str = "/opt/bitnami/mariadb/conf/my.cnf";

/// Limits how many files of one directory are considered.
pub(super) const MAX_LISTED_FILES: usize = 500;

/// Limits how many option files and directories are requested.
const MAX_OPTION_PATHS: usize = 2_000;

/// Limits how many server processes of one host are examined.
const MAX_SERVER_PROCESSES: usize = 16;

/// Why the archive lacks the state of a Pacemaker resource.
const NO_PACEMAKER_STATE: &str = "crm_mon did not print the state of Pacemaker; the user needs membership in the haclient group, or passwordless sudo";

/// Where the remote shell runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ShellLocation {
    Host,
    /// The server's own container.
    Container,
    /// Another container of the server's pod, which may have the same volumes.
    Sidecar,
    /// The host of the server's container, whose network it shares.
    ContainerHost,
}

/// The configuration of a server, and the locations of its files.
#[derive(Default)]
pub(super) struct ServerFiles {
    pub node: NodeConfig,
    pub datadir: PathBuf,
    /// The error log, if the server is configured to write one.
    pub log: Option<PathBuf>,
    /// The socket of the server, unless it has the default one.
    pub socket: Option<String>,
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

/// The state of collecting from one node. Once its connection has ended, every step does nothing.
pub(super) struct NodeCollector<'a> {
    pub(super) connection: Connection<'a>,
    pub(super) location: ShellLocation,
    pub(super) options: CollectOptions<'a>,
    pub(super) bundle: NodeBundle,
    /// What runs the server on a host.
    pub(super) supervision: Supervision,
    /// The process ID of the running server on a host.
    pub(super) process_id: Option<u32>,
    pub(super) files: ServerFiles,
    pub(super) logs: GrowingLogs,
    pub(super) server: ServerAccess,
}

impl<'a> NodeCollector<'a> {
    pub(super) fn new(
        connection: Connection<'a>,
        location: ShellLocation,
        options: CollectOptions<'a>,
        bundle: NodeBundle,
    ) -> Self {
        let (supervision, files, logs, server) = Default::default();
        Self { connection, location, options, bundle, supervision, process_id: None, files, logs, server }
    }

    /// Collects everything available into the bundle. If the connection breaks, the files collected so far are kept.
    pub(super) fn collect(mut self, container: Option<&Container>) -> Self {
        if self.location != ShellLocation::Host {
            self.connection.sudo = SudoState::Refused(String::new());
        }
        if let Err(error) = self.collect_all(container) {
            self.bundle.log_error.get_or_insert(error.to_string());
        }
        self
    }

    /// The logs precede the status, because the analysis takes the status as the newer evidence, and because the server
    /// logs a refused login.
    fn collect_all(&mut self, container: Option<&Container>) -> io::Result<()> {
        let identify = RemoteCommand::new(&["cat", "/proc/sys/kernel/hostname", "/proc/sys/kernel/random/boot_id"]);
        let mut arbitrator: [String; 2] = Default::default();
        let (identity, arguments) = if self.location == ShellLocation::Host {
            let [identity, client_options, processes, resources, garbd_options] = self.connection.run_each([
                identify,
                RemoteCommand::new(&["ls", ".my.cnf"]).with_sudo(Sudo::Never),
                RemoteCommand::new(&LIST_PROCESSES),
                RemoteCommand::new(&["cat", pacemaker::CONFIGURATION_FILE]),
                RemoteCommand::new(&tls::SHOW_ARBITRATOR_OPTIONS).with_sudo(Sudo::Optional),
            ])?;
            arbitrator[0] = garbd_options.text;
            if processes.text.contains("garbd") {
                arbitrator[1] = self.connection.run(RemoteCommand::new(&tls::SHOW_ARBITRATOR_PROCESS))?.text;
            }
            self.server.has_client_options = client_options.is_success();
            (identity.text, self.find_supervisor(&ProcessTable::parse(&processes.text), resources)?)
        } else {
            (self.connection.run(identify)?.text, container.map(arguments_of).unwrap_or_default())
        };
        self.collect_option_files(&arguments)?;
        self.bundle.may_have_container = match &self.supervision.process {
            Some(process) => process.is_in_container(),
            // A client package has option files too.
            None => !self.files.node.has_provider() && self.connection.is_open(),
        };
        self.bundle.server_identity = format!("{identity}{}", self.files.datadir.display());
        self.collect_files_and_logs()?;
        self.collect_load()?;
        self.collect_first_status()?;
        let first_sample = self.options.observer.elapsed();
        let status = self.bundle.files.get(Path::new(STATUS_FILE)).map(read_text).unwrap_or_default();
        let own_names = [&self.bundle.name, identity.lines().next().unwrap_or_default()];
        self.bundle.peers = find_peers(&self.files.node, &status, &own_names);

        self.collect_sessions()?;
        self.collect_tls(&arbitrator, &status)?;
        self.collect_catalog()?;
        let is_in_sst = self.collect_metrics_and_facts()?;
        let first_size = self.options.observer.elapsed();
        self.save_supervision()?;
        if self.options.extent == Extent::Restart {
            self.look_up_time_zone()?;
            return self.test_group_ports();
        }
        if self.server.is_answering() {
            self.wait_until(first_sample + SAMPLE_INTERVAL, "the second status sample");
            self.collect_last_status()?;
        }
        if is_in_sst { self.measure_progress(first_size) } else { Ok(()) }
    }

    /// Measures the data again, one interval after the time of the first measurement.
    pub(super) fn measure_progress(&mut self, first_size: Duration) -> io::Result<()> {
        self.wait_until(first_size + SAMPLE_INTERVAL, "the progress of the SST");
        self.measure_data_again()
    }

    /// Sleeps until the observer's clock shows `time`, unless the collection ends first.
    pub(super) fn wait_until(&mut self, time: Duration, subject: &str) {
        let observer = self.options.observer;
        observer.on_waiting(subject);
        while observer.elapsed() < time && !observer.is_interrupted() && self.connection.is_open() {
            std::thread::sleep(POLL_INTERVAL);
        }
        self.server.forget_check();
    }

    /// Finds out what runs the server on this host. `resources` is the configuration of Pacemaker. Returns the arguments of
    /// the server, as its process has them or as Pacemaker would pass them.
    fn find_supervisor(&mut self, processes: &ProcessTable, resources: RemoteOutput) -> io::Result<Vec<String>> {
        let mut resource = self.text_of(resources).as_deref().and_then(pacemaker::find_resource);
        let mut arguments = Vec::new();
        if let Some(resource) = &mut resource {
            resource.holds.extend(processes.lacks_pacemaker().then_some(Hold::PacemakerStopped));
            arguments = self.arguments_of_agent(resource)?;
        }
        self.supervision.pacemaker = resource;

        let ids = Vec::from_iter(processes.servers().into_iter().take(MAX_SERVER_PROCESSES));
        let read_process =
            |id| ["cmdline", "cgroup"].map(|file| RemoteCommand::new(&["cat", &format!("/proc/{id}/{file}")]));
        let answers = self.connection.run_all(&Vec::from_iter(ids.iter().flat_map(read_process)))?;
        let mut servers = Vec::new();
        for (id, answers) in ids.iter().zip(answers.chunks(2)) {
            let [command, groups] = answers else { continue };
            let words = Vec::from_iter(command.text.split('\0').map(str::to_owned));
            let has_option_file = |file: &Path| last_value(&words, "defaults_file").map(Path::new) == Some(file);
            if activation::is_server_command(&command.text) && self.options.option_file.is_none_or(has_option_file) {
                servers.push((*id, words, &groups.text));
            }
        }
        let [(id, words, groups)] = &servers[..] else { return Ok(arguments) };
        let process = ServerProcess { parents: processes.ancestors(*id), control_group: control_group(groups) };
        // The paths in the command of a container are not those of the host.
        if !process.is_in_container() {
            arguments.extend_from_slice(words);
        }
        if !process.is_in_container() && !process.is_in_server_unit() && last_value(&arguments, "log_error").is_none() {
            let link =
                self.run_for_text(RemoteCommand::new(&["ls", "-l", &format!("/proc/{id}/fd/2")]))?.unwrap_or_default();
            let target = link.trim_end().rsplit_once(" -> ").map(|(_, target)| target);
            let file =
                target.filter(|path| path.starts_with('/') && !path.starts_with("/dev/") && !path.ends_with(')'));
            arguments.extend(file.map(|file| format!("--log-error={file}")));
        }
        (self.supervision.process, self.process_id) = (Some(process), Some(*id));
        Ok(arguments)
    }

    /// Returns the arguments with which Pacemaker's agent overrides the option files.
    fn arguments_of_agent(&mut self, resource: &PacemakerResource) -> io::Result<Vec<String>> {
        let mut arguments = Vec::new();
        for default in pacemaker::DEFAULT_LOGS.into_iter().rev().filter(|_| resource.parameter("log").is_none()) {
            if self.connection.run(RemoteCommand::new(&["ls", default]))?.is_success() {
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

    /// Saves what runs the server on a host, with the state of its Pacemaker resource. This follows the logs, because a
    /// sudoers file may allow only the programs that read logs.
    fn save_supervision(&mut self) -> io::Result<()> {
        if self.location != ShellLocation::Host || self.bundle.files.is_empty() {
            return Ok(());
        }
        let mut supervision = self.supervision.clone();
        if let Some(resource) = &mut supervision.pacemaker {
            let is_running = resource.holds.is_empty();
            let name = if is_running {
                self.run_for_text(RemoteCommand::new(&pacemaker::SHOW_NODE_NAME).with_sudo(Sudo::Optional))?
            } else {
                None
            };
            let host_name = self.bundle.server_identity.lines().next();
            name.as_deref().or(host_name).unwrap_or_default().trim().clone_into(&mut resource.node);
            if is_running {
                // As XML, a refusal is printed on standard output, where it is not recognized.
                let runs_as_root = self.connection.sudo == SudoState::Works;
                let show_state = RemoteCommand { runs_as_root, ..RemoteCommand::new(&pacemaker::SHOW_STATE) };
                pacemaker::add_state(resource, &self.connection.run(show_state.with_sudo(Sudo::Never))?.text);
                self.bundle.gaps.extend(resource.nodes.is_empty().then(|| NO_PACEMAKER_STATE.to_owned()));
            }
        }
        self.bundle.append_text(SUPERVISION_FILE, &supervision.to_json())
    }

    /// Reads the option files, with one batch for each level of includes, and saves them without their secrets.
    pub(super) fn collect_option_files(&mut self, arguments: &[String]) -> io::Result<()> {
        let source = FetchedOptionFiles::default();
        loop {
            self.files = ServerFiles::locate(&source, self.options, arguments);
            let requested = source.requested.take();
            if requested.is_empty() {
                break;
            }
            let commands = Vec::from_iter(requested.iter().map(|request| match request {
                OptionPath::File(path) => RemoteCommand::new(&["cat", &path.to_string_lossy()]),
                OptionPath::Directory(path) => RemoteCommand::new(&["ls", "-1", &path.to_string_lossy()]),
            }));
            for (request, answer) in requested.into_iter().zip(self.connection.run_all(&commands)?) {
                let text = match request {
                    // A directory can have a name like that of a misnamed option file.
                    OptionPath::File(_) if answer.message.contains("Is a directory") => None,
                    OptionPath::File(_) => self.text_of(answer).as_deref().and_then(redacted_option_file),
                    OptionPath::Directory(_) => self.text_of(answer),
                };
                source.texts.borrow_mut().insert(request, text);
            }
        }
        // A part of the files would be analyzed as the whole configuration.
        if !self.connection.is_open() {
            return Ok(());
        }
        for (request, text) in source.texts.take() {
            match (request, text) {
                (OptionPath::File(path), Some(text)) => self.bundle.append_text(path, &text)?,
                (OptionPath::Directory(path), Some(names)) => {
                    self.bundle.add_option_directory(&path, &entries(&path, &names))?
                }
                (_, None) => {}
            }
        }
        Ok(())
    }

    /// Collects the state files and the logs. A state file is kept only if its content is of that kind.
    fn collect_files_and_logs(&mut self) -> io::Result<()> {
        let state_files = STATE_FILES.map(|name| self.files.datadir.join(name));
        // A directory that blocks is listed first, so that its files are skipped.
        let mut commands = self.log_listing_commands();
        let listing_count = commands.len();
        commands.extend(state_files.iter().map(|path| RemoteCommand::new(&["cat", &path.to_string_lossy()])));
        let mut answers = self.connection.run_all(&commands)?;
        for (path, answer) in state_files.into_iter().zip(answers.split_off(listing_count)) {
            let Some(text) = self.text_of(answer) else { continue };
            if detect_kind(text.as_bytes()) == InputKind::SavedState && !text.contains("PRIVATE KEY") {
                self.bundle.append_text(path, &text)?;
            }
        }
        self.collect_logs(answers)
    }

    fn run_for_text(&mut self, command: RemoteCommand) -> io::Result<Option<String>> {
        let answer = self.connection.run(command)?;
        Ok(self.text_of(answer))
    }

    /// Returns the output of a command if it has succeeded. A failure is recorded as a gap, unless the file or program
    /// does not exist.
    pub(super) fn text_of(&mut self, answer: RemoteOutput) -> Option<String> {
        if answer.has_failed() && !answer.is_absent() {
            self.bundle.gaps.push(answer.message.clone());
        }
        answer.is_success().then_some(answer.text)
    }
}

/// An absolute path that the option files refer to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum OptionPath {
    File(PathBuf),
    Directory(PathBuf),
}

/// The option files that have been fetched so far. Loading them records which others they include.
#[derive(Default)]
struct FetchedOptionFiles {
    /// The content of each file and the names in each directory, or `None` if they are not available.
    texts: RefCell<BTreeMap<OptionPath, Option<String>>>,
    requested: RefCell<Vec<OptionPath>>,
}

impl FetchedOptionFiles {
    fn get(&self, path: OptionPath) -> Result<String, FileAccessError> {
        let mut texts = self.texts.borrow_mut();
        if !texts.contains_key(&path) && texts.len() < MAX_OPTION_PATHS {
            texts.insert(path.clone(), None);
            self.requested.borrow_mut().push(path.clone());
        }
        texts.get(&path).cloned().flatten().ok_or(FileAccessError::NotProvided)
    }
}

impl OptionFileSource for FetchedOptionFiles {
    fn read(&self, path: &Path) -> Result<Vec<u8>, FileAccessError> {
        self.get(OptionPath::File(Path::new("/").join(path))).map(String::into_bytes)
    }

    fn list(&self, directory: &Path) -> Result<Vec<PathBuf>, FileAccessError> {
        let directory = Path::new("/").join(directory);
        Ok(entries(&directory, &self.get(OptionPath::Directory(directory.clone()))?))
    }
}

fn entries(directory: &Path, names: &str) -> Vec<PathBuf> {
    names.lines().take(MAX_LISTED_FILES).map(|name| directory.join(name)).collect()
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
