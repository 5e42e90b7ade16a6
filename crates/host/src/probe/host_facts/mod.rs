//! Gathers the facts of [`galera_rca_node::host_facts`] with read-only commands. `collect` runs the commands through its
//! shell, and [`gather_local`] runs the same ones on this host.
//!
//! No command depends on the output of another, so they take one round trip. None connects to a port of a server. Only
//! the parts of their output that concern the server are kept, because the rest can contain secrets of other programs.

mod files;
mod firewall;
mod network;
mod resources;
mod unit;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use galera_rca_node::configuration::address::HostAndPort;
use galera_rca_node::host_facts::{FirewallTool, HEADER, HostFacts, INSTALLED, MISSING, RowKind, format_fact};
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::configuration::{listening_ports, required_files};
use galera_rca_rules::command::check_read_only;
use galera_rca_rules::tables::deployment::tools;

use super::kolla;
use super::local_node::default_datadir;
use super::program::{self, CommandSpec};

/// The name under which the facts of this host are cited.
const LOCAL_INPUT: &str = "this host";

/// The time limit for the commands on this host, which run in parallel.
const LOCAL_TIME_LIMIT: Duration = Duration::from_secs(3);

/// Limits the names and the paths that are taken from the untrusted option files.
const MAX_SUBJECTS: usize = 24;

/// A fact with more lines than this is left unknown, because a part of it would prove nothing.
const MAX_ROWS: usize = 5_000;

/// The programs that the SST scripts of MariaDB use, depending on their options.
const SST_PROGRAMS: [&str; 8] =
    ["mariadb-backup", "mariabackup", "mbstream", "socat", "nc", "rsync", "stunnel", "mariadb-dump"];

/// The directory in which the start scripts and the SST scripts create their temporary files.
const TEMPORARY_DIRECTORY: &str = "/tmp";

/// The lines of a fact, each as its cells.
type Rows = Vec<Vec<String>>;

/// What one command finds out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    Addresses,
    Resolution(String),
    Listeners,
    Connections,
    Firewall(FirewallTool),
    Unit,
    UnitFiles,
    ManagerEnvironment,
    Program(String),
    Path(String),
    /// A file that a deployment tool leaves. It is recorded only if it exists.
    Marker(&'static str),
    OptionEntries,
    DataEntries,
    LinkedTables,
    OutsideFiles,
    DataLinks,
    DataFiles,
    Mounts,
    Fstab,
    LogSpace(String),
    Limits,
    OpenFiles,
    Threads,
}

/// The result of one command.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answer {
    /// `None` if the command did not run to its end, or if its output is incomplete.
    pub(crate) status: Option<i32>,
    pub(crate) output: String,
    pub(crate) error: String,
}

impl Answer {
    fn if_successful(&self) -> Option<&str> {
        (self.status == Some(0)).then_some(&self.output)
    }
}

/// The commands that gather the facts for one server.
#[derive(Default)]
pub(crate) struct FactCommands {
    pub(crate) commands: Vec<(Question, Vec<String>)>,
    /// The ports on which the server and its peers listen.
    ports: BTreeSet<u16>,
    datadir: PathBuf,
}

impl FactCommands {
    /// Returns the commands that apply both on a host and in a container. `datadir` must be absolute.
    pub(crate) fn new(node: &NodeConfig, datadir: &Path) -> Self {
        let node = &node.with_all_galera_options();
        let own_ports = listening_ports(node);
        let peer_ports = node.cluster.members.iter().filter_map(|member| member.port).take(MAX_SUBJECTS);
        let cluster_ports =
            BTreeSet::from_iter(own_ports.iter().skip(1).copied().chain(peer_ports).chain(network::DEFAULT_PORTS));
        let ports = cluster_ports.iter().copied().chain(own_ports).collect();
        let mut all = Self { commands: Vec::new(), ports, datadir: datadir.to_owned() };
        all.add(Question::Addresses, &["ip", "-o", "address"]);
        all.add(Question::Listeners, &["ss", "-ltnp"]);
        let filter = Vec::from_iter(cluster_ports.iter().map(|port| format!("sport = :{port} or dport = :{port}")));
        all.add(Question::Connections, &["ss", "-tin", &format!("( {} )", filter.join(" or "))]);
        for name in host_names(node).into_iter().take(MAX_SUBJECTS) {
            all.add(Question::Resolution(name.clone()), &["getent", "ahosts", &name]);
        }
        let script = format!("wsrep_sst_{}", node.server.value("wsrep_sst_method").unwrap_or("rsync"));
        for name in SST_PROGRAMS.into_iter().chain([script.as_str()]).filter(|name| is_safe_host_name(name)) {
            all.add_program(name);
        }
        let required = required_files(node).map(Path::new).filter(|path| path.is_absolute());
        for path in required
            .chain(datadir.ancestors())
            .chain([Path::new(TEMPORARY_DIRECTORY)])
            .take(MAX_SUBJECTS)
            .map(Path::to_string_lossy)
        {
            all.add(Question::Path(path.to_string()), &["stat", "-L", "-c", files::STAT_FORMAT, &path]);
        }
        let directories = Vec::from_iter(node.configuration.directories.iter().map(String::as_str));
        if !directories.is_empty() && directories.iter().all(|directory| directory.starts_with('/')) {
            all.add(Question::OptionEntries, &files::list_command(&directories));
        }
        let log_directory = node.server.value("log_error").and_then(|file| Path::new(file).parent()?.to_str());
        if let Some(directory) = log_directory.filter(|directory| directory.starts_with('/')) {
            all.add(Question::LogSpace(directory.to_owned()), &["df", "-P", "-k", directory]);
        }
        let datadir = datadir.to_string_lossy();
        all.add(Question::DataEntries, &files::list_command(&[&datadir]));
        all.add(
            Question::LinkedTables,
            &["find", "-L", &datadir, "-maxdepth", "2", "-name", "*.isl", "-printf", r"%P\n"],
        );
        all.add(Question::OutsideFiles, &["grep", "-R", "-h", "--include=*.isl", "^/.*[.]ibd$", &datadir]);
        all.add(Question::DataLinks, &["find", "-H", &datadir, "-maxdepth", "2", "-type", "l", "-printf", r"%Y:%P\n"]);
        all.add(Question::DataFiles, &["find", "-H", &datadir, "-maxdepth", "4", "-type", "f", "-printf", r"%P\n"]);
        all
    }

    /// Adds the commands for the firewall and for the server's unit. `running_unit` is the unit of its process, if known.
    pub(crate) fn add_host_commands(&mut self, running_unit: Option<&str>) {
        self.add_firewall_commands();
        for marker in tools().values().filter_map(|tool| tool.marker.as_deref()) {
            self.add(Question::Marker(marker), &["stat", "-L", "-c", files::STAT_FORMAT, marker]);
        }
        self.add_unit_commands(running_unit);
        self.add_mount_commands();
    }

    /// Adapts the commands to the host of a container, which has the network and the volumes of the server, but neither
    /// its programs nor its accounts.
    pub(crate) fn move_to_container_host(&mut self) {
        self.commands.retain(|(question, _)| {
            !matches!(question, Question::Program(_) | Question::Path(_) | Question::OptionEntries)
        });
        self.add_firewall_commands();
        self.add_mount_commands();
    }

    fn add_firewall_commands(&mut self) {
        for (tool, arguments) in firewall::TOOLS {
            let program: &str = tool.into();
            self.add_program(program);
            self.add(Question::Firewall(tool), &[&[program], arguments].concat());
        }
    }

    fn add_unit_commands(&mut self, running_unit: Option<&str>) {
        let units = running_unit.map_or(unit::NAMES.to_vec(), |name| vec![name]);
        self.add(Question::Unit, &[&["systemctl", "show", unit::PROPERTIES], &units[..]].concat());
        self.add(Question::UnitFiles, &[&["systemctl", "cat"], &units[..]].concat());
        self.add(Question::ManagerEnvironment, &["systemctl", "show", "--property=Environment"]);
    }

    fn add_mount_commands(&mut self) {
        self.add(Question::Mounts, &["findmnt", "-l", "-n", "-o", resources::MOUNT_COLUMNS]);
        self.add(Question::Fstab, &["findmnt", "-s", "-l", "-n", "-o", resources::MOUNT_COLUMNS]);
    }

    /// Adds the commands for the limits and the threads of the running server, which has this process ID.
    pub(crate) fn add_process_commands(&mut self, id: u32) {
        self.add(Question::Limits, &["cat", &format!("/proc/{id}/limits")]);
        self.add(Question::OpenFiles, &["ls", &format!("/proc/{id}/fd")]);
        self.add(Question::Threads, &["ps", "-L", "-o", "stat=,wchan:40=", "-p", &id.to_string()]);
    }

    fn add_program(&mut self, name: &str) {
        self.add(Question::Program(name.to_owned()), &["command", "-v", name]);
    }

    fn add(&mut self, question: Question, argv: &[&str]) {
        self.commands.push((question, argv.iter().map(|word| (*word).to_owned()).collect()));
    }

    /// Returns the text of the facts. `answers` are parallel to [`Self::commands`].
    pub(crate) fn to_text(&self, answers: &[Answer]) -> String {
        let answered = || self.commands.iter().map(|(question, _)| question).zip(answers);
        let answer_to = |wanted| answered().find(|(question, _)| **question == wanted).map(|(_, answer)| answer);
        let output = |question| answer_to(question)?.if_successful();
        let (mut resolutions, mut programs, mut paths) = (Rows::new(), Rows::new(), Rows::new());
        let mut firewalls: Vec<(&str, Option<Rows>)> = Vec::new();
        let (mut log_space, mut fstab) = (None, None);
        for (question, answer) in answered().filter(|(_, answer)| answer.status.is_some()) {
            match question {
                Question::Resolution(name) => resolutions.extend(network::resolution(name, answer)),
                Question::Program(name) => {
                    programs.push(row([name, answer.if_successful().map_or(MISSING, |_| INSTALLED)]))
                }
                Question::Path(path) => paths.extend(files::path(path, answer)),
                Question::Marker(path) if answer.status == Some(0) => paths.extend(files::path(path, answer)),
                Question::Firewall(tool) => firewalls.push((tool.into(), firewall::rules(*tool, answer, &self.ports))),
                Question::LogSpace(directory) => log_space = resources::log_space(directory, &answer.output),
                // `findmnt` exits with 1 if the table is empty.
                Question::Fstab if answer.status <= Some(1) && answer.error.is_empty() => {
                    fstab = Some(resources::mounts(&answer.output, &self.datadir))
                }
                _ => {}
            }
        }
        let unit = output(Question::Unit).and_then(unit::first_loaded);
        // `systemctl cat` fails if one of the units does not exist, but prints the others.
        let unit_files = answer_to(Question::UnitFiles).map_or("", |answer| &answer.output);
        let arguments = unit.zip(output(Question::ManagerEnvironment));
        let unless_empty = |rows: Rows| (!rows.is_empty()).then_some(rows);
        let data_entries = output(Question::DataEntries).and_then(files::data_entries);
        // Nothing is recorded of a directory that does not look like a data directory.
        let in_datadir = |question| answer_to(question).filter(|_| data_entries.is_some());
        let outside_files = in_datadir(Question::OutsideFiles).and_then(files::outside_files);
        let data_links = in_datadir(Question::DataLinks).and_then(Answer::if_successful).map(files::links);
        let foreign_files = in_datadir(Question::DataFiles).and_then(Answer::if_successful).map(files::foreign_files);
        let facts = [
            (RowKind::Address, output(Question::Addresses).map(network::addresses).and_then(unless_empty)),
            (
                RowKind::InterfaceNetwork,
                output(Question::Addresses).map(network::interface_networks).and_then(unless_empty),
            ),
            (RowKind::Resolution, unless_empty(resolutions)),
            (RowKind::Listener, output(Question::Listeners).and_then(|text| network::listeners(text, &self.ports))),
            (RowKind::Connection, output(Question::Connections).and_then(network::connections)),
            (RowKind::UnitProperty, unit.map(unit::properties)),
            (RowKind::UnitArgument, arguments.and_then(|(unit, manager)| unit::arguments(unit, manager, unit_files))),
            (RowKind::Program, unless_empty(programs)),
            (RowKind::Path, unless_empty(paths)),
            (RowKind::OptionEntry, output(Question::OptionEntries).and_then(files::entries)),
            (RowKind::DataEntry, data_entries),
            (
                RowKind::LinkedTable,
                output(Question::LinkedTables).map(|text| text.lines().map(|path| row([path])).collect()),
            ),
            (RowKind::OutsideFile, outside_files),
            (RowKind::DataLink, data_links),
            (RowKind::ForeignFile, foreign_files),
            (
                RowKind::Mount,
                output(Question::Mounts).map(|text| resources::mounts(text, &self.datadir)).and_then(unless_empty),
            ),
            (RowKind::FstabEntry, fstab),
            (RowKind::LogSpace, log_space),
            (RowKind::Limit, output(Question::Limits).map(resources::limits)),
            (
                RowKind::OpenFiles,
                output(Question::OpenFiles).map(|text| vec![row([&text.lines().count().to_string()])]),
            ),
            (RowKind::WaitChannel, output(Question::Threads).map(resources::blocked_threads)),
        ];
        let mut text = HEADER.to_owned();
        for (kind, rows) in facts.into_iter().map(|(kind, rows)| (kind.into(), rows)).chain(firewalls) {
            text.extend(rows.filter(|rows| rows.len() <= MAX_ROWS).map(|rows| format_fact(kind, &rows)));
        }
        text
    }
}

/// Gathers the facts for a server on this host, with the permissions of the caller.
pub fn gather_local(node: &NodeConfig) -> HostFacts {
    let datadir = Path::new("/").join(node.server.value("datadir").unwrap_or(default_datadir()));
    let is_kolla = kolla::is_own(&node.configuration);
    let mut facts = FactCommands::new(node, kolla::datadir().filter(|_| is_kolla).unwrap_or(&datadir));
    if is_kolla {
        facts.move_to_container_host();
    } else {
        facts.add_host_commands(None);
    }
    answer_locally(&facts)
}

/// Gathers only the facts about the server's unit on this host.
pub(super) fn gather_local_unit() -> HostFacts {
    let mut facts = FactCommands::default();
    facts.add_unit_commands(None);
    answer_locally(&facts)
}

fn answer_locally(facts: &FactCommands) -> HostFacts {
    let answers = thread::scope(|scope| {
        let threads = Vec::from_iter(facts.commands.iter().map(|(_, argv)| scope.spawn(|| run_locally(argv))));
        Vec::from_iter(threads.into_iter().map(|thread| thread.join().ok().flatten().unwrap_or_default()))
    });
    HostFacts::parse(LOCAL_INPUT, &facts.to_text(&answers))
}

/// Returns the facts of a `container` together with those of its `host` that it lacks. The programs of both are listed.
pub(crate) fn merge(container: &str, host: &str) -> String {
    let mut facts: Vec<(&str, Rows)> = Vec::new();
    for text in [container, host] {
        let lines = Vec::from_iter(text.lines().filter_map(|line| line.split_once('\t')));
        for section in lines.chunk_by(|line, next| line.0 == next.0) {
            let kind = section[0].0;
            let rows = section[1..].iter().map(|(_, cells)| cells.split('\t').map(str::to_owned).collect());
            match facts.iter_mut().find(|(known, _)| *known == kind) {
                Some((_, known)) if kind.parse() == Ok(RowKind::Program) => known.extend(rows),
                Some(_) => {}
                None => facts.push((kind, rows.collect())),
            }
        }
    }
    facts.iter().fold(HEADER.to_owned(), |text, (kind, rows)| text + &format_fact(kind, rows))
}

fn run_locally(argv: &[String]) -> Option<Answer> {
    let argv = Vec::from_iter(argv.iter().map(String::as_str));
    check_read_only(&argv).ok()?;
    let result = program::run(&CommandSpec::from_argv(&argv), LOCAL_TIME_LIMIT).ok()?;
    Some(Answer { status: result.status, error: result.output.clone(), output: result.output })
}

/// Returns the names, other than addresses, under which the node dials its peers or is dialed by them.
fn host_names(node: &NodeConfig) -> BTreeSet<String> {
    let server =
        ["wsrep_node_address", "wsrep_sst_receive_address", "bind_address"].map(|name| node.server.value(name));
    let provider =
        ["base_host", "gmcast.listen_addr", "ist.recv_addr", "ist.recv_bind"].map(|key| node.provider.get(key));
    let own = server.into_iter().chain(provider).flatten().filter_map(HostAndPort::parse);
    let is_name = |host: &String| {
        is_safe_host_name(host) && host.parse::<IpAddr>().is_err() && !host.eq_ignore_ascii_case("auto")
    };
    own.chain(node.cluster.members.iter().cloned()).map(|member| member.host).filter(is_name).collect()
}

fn row<const N: usize>(cells: [&str; N]) -> Vec<String> {
    cells.map(str::to_owned).to_vec()
}
