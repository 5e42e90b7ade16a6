//! Chooses what is examined on the host of a server, and runs the commands of [`galera_rca_node::host_facts`] on this host.
//! `collect` runs the same commands through its shell, in one round trip. Pings and tests of ports come later, if they are needed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use galera_rca_log::parse::syscall::FailedCall;
use galera_rca_node::configuration::address::{DEFAULT_GROUP_PORT, HostAndPort};
use galera_rca_node::host_facts::{Answer, FIREWALL_TOOLS, FactCommand, HostFacts, Scope, merge};
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_readiness::NodeConfig;
use galera_rca_readiness::conditions::Subjects;
use galera_rca_readiness::configuration::{extra_port, listening_ports, required_files};
use galera_rca_readiness::joining::{add_error_subjects, add_start_subjects, add_unit_subjects};
use galera_rca_rules::command::check_read_only;
use galera_rca_rules::tables::deployment::tools;

use super::kolla;
use super::local_node::default_datadir;
use super::program::{self, CommandOutput, CommandSpec};

/// The name under which the facts of this host are cited.
const LOCAL_INPUT: &str = "this host";

/// The time limit for the commands on this host, which run in parallel.
const LOCAL_TIME_LIMIT: Duration = Duration::from_secs(3);

/// Limits the names and the paths that are taken from the untrusted option files and logs.
pub(crate) const MAX_SUBJECTS: usize = 24;

/// The programs that the SST scripts of MariaDB use, depending on their options.
const SST_PROGRAMS: [&str; 8] =
    ["mariadb-backup", "mariabackup", "mbstream", "socat", "nc", "rsync", "stunnel", "mariadb-dump"];

/// The directory in which the start scripts and the SST scripts create their temporary files.
const TEMPORARY_DIRECTORY: &str = "/tmp";

/// The default ports for SST, group communication and IST, which a peer may use even if this node does not.
const DEFAULT_PORTS: [u16; 3] = [4444, 4567, 4568];

/// The units under which packages run the server.
const UNIT_NAMES: [&str; 3] = ["mariadb.service", "mysql.service", "mysqld.service"];

/// Chooses the facts for one server. Names and paths from its option files and its log are untrusted, and are checked here.
#[derive(Default)]
pub(crate) struct FactSelection {
    pub(crate) scope: Scope,
}

impl FactSelection {
    /// Selects the facts that apply both on a host and in a container. `datadir` must be absolute.
    pub(crate) fn new(node: &NodeConfig, datadir: &Path) -> Self {
        let node = &node.with_all_galera_options();
        let own_ports = listening_ports(node);
        let peer_ports = node.cluster.members.iter().filter_map(|member| member.port).take(MAX_SUBJECTS);
        let cluster_ports =
            BTreeSet::from_iter(own_ports.iter().skip(1).copied().chain(peer_ports).chain(DEFAULT_PORTS));

        let script = format!("wsrep_sst_{}", node.server.value("wsrep_sst_method").unwrap_or("rsync"));
        let required = required_files(node).map(Path::new);
        let directories = &node.configuration.directories;
        let are_absolute = directories.iter().all(|directory| directory.starts_with('/'));
        let log_directory = node.server.value("log_error").and_then(|file| Path::new(file).parent()?.to_str());
        let scope = Scope {
            datadir: Some(datadir.to_owned()),
            option_directories: directories.iter().filter(|_| are_absolute).cloned().collect(),
            log_directory: log_directory.filter(|directory| directory.starts_with('/')).map(str::to_owned),
            needs_addresses: true,
            ports: cluster_ports.iter().copied().chain(own_ports).chain(extra_port(node)).collect(),
            cluster_ports,
            hosts: safe_names(host_names(node)),
            programs: safe_names(SST_PROGRAMS.into_iter().chain([script.as_str()])),
            paths: absolute_paths(required.chain(datadir.ancestors()).chain([Path::new(TEMPORARY_DIRECTORY)])),
            ..Scope::default()
        };
        Self { scope }
    }

    /// Selects the facts for a server on this host. Its option files and the failed `calls` in its log select
    /// them only if `is_checkable`.
    pub(super) fn for_local_node(node: &NodeConfig, is_checkable: bool, asked: &Scope, calls: &[FailedCall]) -> Self {
        let datadir = Path::new("/").join(node.server.value("datadir").unwrap_or(default_datadir()));
        let is_kolla = kolla::is_own(&node.configuration);
        let datadir = kolla::datadir().filter(|_| is_kolla).unwrap_or(&datadir);
        let mut facts = if is_checkable { Self::new(node, datadir) } else { Self::default() };
        facts.add_subjects(asked);
        match (is_kolla, is_checkable) {
            (true, _) => facts.move_to_container_host(),
            (false, true) => {
                facts.add_host_facts(None);
                facts.add_paths_of_start(node, datadir, calls);
                // `collect` measures this volume too, and a fault that only its archive shows can ask for that.
                facts.scope.measured_paths.insert(datadir.to_owned());
            }
            (false, false) => facts.add_unit(None),
        }
        facts
    }

    /// Adds what conditions have `asked` for.
    pub(crate) fn add_subjects(&mut self, asked: &Scope) {
        // Each field is named, so that a new one cannot be forgotten here. No condition sets those that are ignored.
        let Scope {
            needs_addresses,
            ports,
            hosts,
            programs,
            users,
            paths,
            accessed_paths,
            measured_paths,
            mounted_paths,
            allocated_files,
            datadir: _,
            option_directories: _,
            log_directory: _,
            units: _,
            process_id: _,
            needs_links: _,
            routed: _,
            pings: _,
            neighbors: _,
            needs_firewall: _,
            needs_mounts: _,
            needs_packages: _,
            needs_operations: _,
            needs_boot: _,
            binary_log_index: _,
            libraries: _,
            key_file: _,
            cluster_ports: _,
            peers: _,
            markers: _,
            protected_paths: _,
        } = asked;

        let scope = &mut self.scope;
        scope.needs_addresses |= *needs_addresses;
        scope.ports.extend(ports);
        scope.hosts.extend(safe_names(hosts));
        scope.programs.extend(safe_names(programs));
        scope.users.extend(safe_names(users));
        scope.paths.extend(absolute_paths(paths));
        scope.accessed_paths.extend(absolute_paths(accessed_paths));
        scope.measured_paths.extend(absolute_paths(measured_paths));
        scope.mounted_paths.extend(absolute_paths(mounted_paths));
        scope.allocated_files.extend(absolute_paths(allocated_files));
    }

    /// Adds the paths that a start of `node` uses, and those of the `calls` that have failed in its log.
    pub(crate) fn add_paths_of_start(&mut self, node: &NodeConfig, datadir: &Path, calls: &[FailedCall]) {
        add_start_subjects(node, &mut self.scope);
        add_error_subjects(calls, datadir, &mut self.scope);
        self.scope.users = safe_names(&self.scope.users);
    }

    /// Selects what the facts about the unit and the binary logs of `node` call for.
    pub(crate) fn for_drop_ins(node: &NodeConfig, facts: HostFacts) -> Self {
        let mut scope = Scope::default();
        add_unit_subjects(&NodeConfig { host: facts.into(), ..node.clone() }, &mut scope);
        Self { scope: Scope { users: safe_names(&scope.users), ..scope } }
    }

    /// Adds the connections to the peers, for a host that is reached through a shell.
    pub(crate) fn add_peers(&mut self, node: &NodeConfig, subjects: &Subjects) {
        let peers = subjects.peers.iter().filter(|(host, port)| may_dial(node, host, *port));
        self.scope.peers.extend(peers.take(MAX_SUBJECTS).cloned());
    }

    /// Adds the firewall, the mounts and the server's unit. `running_unit` is the unit of its process, if known.
    pub(crate) fn add_host_facts(&mut self, running_unit: Option<&str>) {
        self.add_firewall_and_mounts();
        self.add_unit(running_unit);
        (self.scope.needs_packages, self.scope.needs_boot) = (true, true);
        self.scope.programs.insert("needrestart".to_owned());
        self.scope.markers.extend(tools().values().filter_map(|tool| tool.marker.as_deref()).map(PathBuf::from));
    }

    /// Adapts the selection to the host of a container, which has the network and the volumes of the server, but neither
    /// its programs nor its accounts.
    pub(crate) fn move_to_container_host(&mut self) {
        let Scope { programs, paths, option_directories, accessed_paths, users, .. } = &mut self.scope;
        (*programs, *paths, *option_directories, *accessed_paths, *users) = Default::default();
        self.add_firewall_and_mounts();
    }

    fn add_firewall_and_mounts(&mut self) {
        (self.scope.needs_firewall, self.scope.needs_mounts, self.scope.needs_links) = (true, true, true);
        self.scope.programs.extend(FIREWALL_TOOLS.map(|(_, command)| command[0].to_owned()));
    }

    fn add_unit(&mut self, running_unit: Option<&str>) {
        let names = running_unit.map_or(UNIT_NAMES.to_vec(), |name| vec![name]);
        self.scope.units = names.into_iter().map(str::to_owned).collect();
    }

    /// Returns the commands. One that the allowlist refuses because of an untrusted argument is left out.
    pub(crate) fn commands(&self) -> Vec<FactCommand> {
        let mut commands = self.scope.commands();
        commands.retain(|command| check_read_only(&Vec::from_iter(command.argv.iter().map(String::as_str))).is_ok());
        commands
    }

    /// Works like [`Self::gather_locally`], and adds what the drop-ins of the unit of `node` call for.
    pub(super) fn gather_with_drop_ins(&self, node: &NodeConfig, time_limit: Duration) -> HostFacts {
        let first = self.gather_locally(time_limit);
        let second = Self::for_drop_ins(node, first.clone()).gather_locally(time_limit);
        HostFacts::parse(LOCAL_INPUT, &merge(&first.text, &second.text))
    }

    /// Runs all commands on this host at the same time, with the permissions of the caller.
    fn gather_locally(&self, time_limit: Duration) -> HostFacts {
        let answers = thread::scope(|threads| {
            let run =
                |command: FactCommand| threads.spawn(move || (command.clone(), run_locally(&command, time_limit)));
            let running = Vec::from_iter(self.commands().into_iter().map(run));
            BTreeMap::from_iter(running.into_iter().filter_map(|thread| thread.join().ok()))
        });
        HostFacts::parse(LOCAL_INPUT, &self.scope.to_text(&answers))
    }
}

/// Gathers the facts for a server on this host, with the permissions of the caller.
pub fn gather_local(node: &NodeConfig) -> HostFacts {
    FactSelection::for_local_node(node, true, &Scope::default(), &[]).gather_with_drop_ins(node, LOCAL_TIME_LIMIT)
}

/// Gathers only the facts that a condition has `asked` for, on this host.
pub(crate) fn gather_subjects(asked: &Scope) -> HostFacts {
    let mut facts = FactSelection::default();
    facts.add_subjects(asked);
    facts.gather_locally(LOCAL_TIME_LIMIT)
}

fn run_locally(command: &FactCommand, time_limit: Duration) -> Answer {
    let stages = [command.argv.clone()].into_iter().chain(command.filter.map(FactCommand::filter_stage)).collect();
    match program::run(&CommandSpec { stages, user: None }, time_limit) {
        Ok(CommandOutput { output, abort_reason, status }) => {
            Answer { status, error: abort_reason.unwrap_or_else(|| output.clone()), output }
        }
        Err(error) => Answer { error: error.to_string(), ..Answer::default() },
    }
}

/// Returns whether this is a configured group port. A log can name any port, and a connection to that of a stopped server
/// could start it.
pub(crate) fn may_dial(node: &NodeConfig, host: &str, port: u16) -> bool {
    let is_listed = port == DEFAULT_GROUP_PORT || node.cluster.members.iter().any(|own| own.port == Some(port));
    let is_address = is_safe_host_name(host) || host.parse::<IpAddr>().is_ok();
    is_address && is_listed && listening_ports(node).first() != Some(&port)
}

fn safe_names(names: impl IntoIterator<Item = impl AsRef<str>>) -> BTreeSet<String> {
    let names = names.into_iter().map(|name| name.as_ref().to_owned());
    names.filter(|name| is_safe_host_name(name)).take(MAX_SUBJECTS).collect()
}

fn absolute_paths(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> BTreeSet<PathBuf> {
    let paths = paths.into_iter().map(|path| path.as_ref().to_owned());
    paths.filter(|path| path.is_absolute()).take(MAX_SUBJECTS).collect()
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
