//! The facts about a host that decide whether its server can start, connect and receive state.
//!
//! Each fact is declared once, in the module of its subject, with its read-only commands, the conversion of their output,
//! its typed parser and the contents of its cells, from which redaction follows. Only the parts of an output that concern
//! the server are kept, because the rest can contain secrets of other programs. The `host` crate runs the commands.
//!
//! The facts are text that starts with [`HEADER`]. `collect` saves it as [`HOST_FACTS_FILE`], and a local `check` keeps it
//! in memory. Each line has tab-separated cells, of which the first is the name of its fact. A line such as
//! `address 2 found` precedes the lines of each fact. A fact without that line, or with another number of lines, is unknown.
//!
//! Addresses are text, because those in a redacted archive are pseudonyms. Nothing in a fact is escaped.

mod access;
mod changes;
mod data_directory;
mod declaration;
mod directives;
mod files;
mod firewall;
mod network;
mod packages;
mod paths;
mod process;
mod start;
mod unit;
mod volumes;

pub use self::access::{Component, Link, PathChanges, PathStep, PathWalk, WalkEnd, join_lexically};
pub use self::changes::{HostOperation, OperationKind, is_library_package, is_related_package};
pub use self::data_directory::{SYSTEM_DIRECTORIES, linked_table_name};
use self::declaration::Fact;
pub use self::declaration::{Answer, Content, Examined, FactCommand, Privilege, Scope, Wait};
pub use self::directives::UnitDirective;
pub use self::files::{FileEntry, FileMetadata, INSTALLED, MISSING, Program};
pub use self::firewall::{FIREWALL_TOOLS, Firewall, FirewallTool};
pub use self::network::{
    ADDRESS_NETWORKS, AddressNetworks, Connection, Endpoint, InterfaceAddress, InterfaceNetwork, Listener, PeerPort,
    PortState, Resolution,
};
pub use self::packages::{KeyFile, Package, Release, is_server_package};
pub use self::paths::{Conntrack, Interface, Neighbor, Ping, Route};
pub use self::start::{Library, SOCKET_UNITS};
pub use self::unit::{UnitArgument, UnitProperty};
pub use self::volumes::{Mount, MountMode, Space, Usage};
use crate::configuration::load::FileLine;
use crate::ip::{Address, Network};

/// The file in a node directory that has the facts.
pub const HOST_FACTS_FILE: &str = "host-facts.tsv";

/// The first line of the facts. The number is the version of the format.
pub const HEADER: &str = "# galera-rca host facts 1\n";

/// The facts whose lines are about the subject in their first cell, so that two collections of them add up.
const FACTS_BY_SUBJECT: [&str; 8] =
    ["program", "path", "resolution", "path-component", "path-change", "user-groups", "usage", "mount-mode"];

/// Iterates over the declarations, in the order in which the facts are saved.
fn all_facts() -> impl Iterator<Item = &'static Fact> {
    let subjects = [
        network::FACTS,
        paths::FACTS,
        unit::FACTS,
        directives::FACTS,
        files::FACTS,
        data_directory::FACTS,
        volumes::FACTS,
        process::FACTS,
        access::FACTS,
        firewall::FACTS,
        packages::FACTS,
        changes::FACTS,
        start::FACTS,
    ];
    subjects.into_iter().flatten()
}

/// What is known about the host of a node. `None` means that a tool or a permission was missing.
#[derive(Clone, Debug, Default)]
pub struct HostFacts {
    /// The addresses of all interfaces, in the order of `ip address`.
    pub addresses: Option<FactList<InterfaceAddress>>,
    /// The same addresses with their prefixes.
    pub interface_networks: Option<FactList<InterfaceNetwork>>,
    pub links: Option<FactList<Interface>>,
    /// It has one item.
    pub conntrack: Option<FactList<Conntrack>>,
    /// The routes to the peers. This fact and the next four exist only if the collection saw a sign of a network fault.
    pub routes: Option<FactList<Route>>,
    pub neighbors: Option<FactList<Neighbor>>,
    pub pings: Option<FactList<Ping>>,
    /// The number of echo requests that the host had received over IPv4 before the pings of all hosts, and after them.
    pub echo_requests_before: Option<FactList<u64>>,
    pub echo_requests_after: Option<FactList<u64>>,
    /// The networks of this host's interfaces and firewall rules that contain each pseudonym. Redaction adds this fact.
    pub address_networks: Option<FactList<AddressNetworks>>,
    /// What the names in the node's settings resolve to. A name that is not listed is unknown.
    pub resolutions: Option<FactList<Resolution>>,
    /// The sockets that listen on the ports for SQL, group communication, IST and SST.
    pub listeners: Option<FactList<Listener>>,
    /// The connections from or to the ports for group communication, IST and SST.
    pub connections: Option<FactList<Connection>>,
    /// The output of each firewall tool that could be read. [`Self::program`] shows whether another one is installed.
    pub firewalls: Vec<Firewall>,
    /// The rules that the tools would load at boot, in the form in which they are saved.
    pub saved_firewalls: Vec<Firewall>,
    /// The socket units of the server and the units of the firewalls, each with its `UnitFileState`.
    pub boot_units: Option<FactList<UnitProperty>>,
    /// The absolute path in the last line of the index of the binary logs, if there is an index.
    pub last_binary_log: Option<FactList<String>>,
    /// See [`Self::library`].
    pub libraries: Option<FactList<Examined<Library>>>,
    /// The memory that a program could still get, in KiB.
    pub available_memory: Option<FactList<u64>>,
    /// The properties of the server's systemd unit, with one item for each value of a list.
    pub unit_properties: Option<FactList<UnitProperty>>,
    /// The options that the unit passes to the server. The files in its property `EnvironmentFiles` are not read.
    pub unit_arguments: Option<FactList<UnitArgument>>,
    /// The directives in the drop-ins of the unit, in the order in which systemd reads them.
    pub unit_directives: Option<FactList<UnitDirective>>,
    /// The SST script, the programs that SST scripts use, and the firewall tools. One that is not listed is unknown.
    pub programs: Option<FactList<Program>>,
    /// The provider, the notification command, and the data directory with its ancestors. A path that is not listed is
    /// unknown.
    pub paths: Option<FactList<FileEntry>>,
    /// The entries of all directories that the option files include, with absolute paths.
    pub option_entries: Option<FactList<FileEntry>>,
    /// The subdirectories of the data directory and the server's own files in it, with relative paths.
    pub data_entries: Option<FactList<FileEntry>>,
    /// The tables with a `DATA DIRECTORY`, as `SCHEMA/TABLE.isl`.
    pub linked_tables: Option<FactList<String>>,
    /// The absolute paths of the `.ibd` files that those `.isl` files name.
    pub outside_files: Option<FactList<String>>,
    /// The databases and files in the data directory that are symbolic links with a target, as relative paths.
    pub data_links: Option<FactList<String>>,
    /// The files whose times show when the server has last run.
    pub run_files: Option<FactList<FileEntry>>,
    /// The first few tables of users whose files are not those of InnoDB, as `SCHEMA/TABLE`.
    pub other_engine_tables: Option<FactList<String>>,
    /// The first few files in the data directory that are not the server's, as relative paths.
    pub foreign_files: Option<FactList<String>>,
    /// The file systems that are mounted at the data directory or above it, from the outermost one.
    pub mounts: Option<FactList<Mount>>,
    /// The entries of `/etc/fstab` for the same directories.
    pub fstab_entries: Option<FactList<Mount>>,
    /// The space on the file system of the error log, if that is a file.
    pub log_space: Option<FactList<Space>>,
    /// The soft limits of the running server, with their names in `/proc/PID/limits`, such as `Max open files`.
    pub limits: Option<FactList<UnitProperty>>,
    /// The number of its open file descriptors.
    pub open_files: Option<FactList<u64>>,
    /// The wait channels in which its threads are in uninterruptible sleep.
    pub wait_channels: Option<FactList<String>>,
    /// The results of dialing the group ports of peers. They are dialed together with the pings, and for `verify`.
    pub peer_ports: Option<FactList<PeerPort>>,
    /// See [`Self::walk`].
    pub path_steps: Option<FactList<Examined<PathStep>>>,
    /// See [`Self::changes`].
    pub path_changes: Option<FactList<Examined<PathChanges>>>,
    /// Those of the examined paths that have the attribute "immutable" or "append only".
    pub immutable_paths: Option<FactList<String>>,
    /// See [`Self::groups`].
    pub user_groups: Option<FactList<Examined<String>>>,
    /// See [`Self::usage`].
    pub usages: Option<FactList<Examined<Usage>>>,
    /// See [`Self::mount_mode`].
    pub mount_modes: Option<FactList<Examined<MountMode>>>,
    /// See [`Self::allocated_bytes`].
    pub allocations: Option<FactList<Examined<u64>>>,
    /// The Debian packages of MariaDB and Galera that are installed, or of which dpkg has kept something.
    pub packages: Option<FactList<Package>>,
    /// The releases of the installed server and backup program. A program that is not listed is unknown.
    pub releases: Option<FactList<Release>>,
    /// It has one item.
    pub key_files: Option<FactList<KeyFile>>,
    /// The latest operations on the host, oldest first. The list may be incomplete.
    pub operations: Option<FactList<HostOperation>>,
    /// The text that was parsed, from which redaction learns the names.
    pub text: String,
}

/// The items of one fact.
#[derive(Clone, Debug)]
pub struct FactList<T> {
    pub items: Vec<Cited<T>>,
    /// The line with the number of items, which is the evidence that there is no other.
    pub line: FileLine,
}

/// A value with the line that it was read from.
#[derive(Clone, Debug)]
pub struct Cited<T> {
    pub value: T,
    pub line: FileLine,
}

impl HostFacts {
    /// Parses `text`, the content of the file `input`. A fact with a damaged or missing line is unknown.
    pub fn parse(input: &str, text: &str) -> Self {
        let mut facts = Self { text: text.to_owned(), ..Self::default() };
        let Some(text) = text.strip_prefix(HEADER) else { return facts };
        let complete_lines = text.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n'));
        let rows = Vec::from_iter((2..).zip(complete_lines.map(|line| Vec::from_iter(line.split('\t')))));
        for rows in rows.chunk_by(|(_, row), (_, next)| row[0] == next[0]) {
            if let Some(fact) = all_facts().find(|fact| fact.name == rows[0].1[0]) {
                (fact.store)(&mut facts, &Section { input, rows });
            }
        }
        facts
    }

    /// Returns whether firewall rules can be tested for `address`: it is literal, or its pseudonym is described.
    pub fn knows_networks_of(&self, address: Address) -> bool {
        !address.is_pseudonym() || self.networks_of(address).is_some()
    }

    /// Returns whether a network that these facts name contains `address`, or `None` if that is unknown.
    pub fn is_in_network(&self, address: Address, network: Network) -> Option<bool> {
        network.contains(address).or_else(|| match address {
            Address::Pseudonym(..) => Some(self.networks_of(address)?.contains(&network)),
            // Redaction leaves no literal address of a machine other than those of the loopback interface.
            Address::Literal(_) => self.address_networks.as_ref().filter(|_| !address.is_loopback()).map(|_| false),
        })
    }

    /// Returns whether the host has firewall rules that cannot be tested, because its own pseudonyms are not described.
    pub fn lacks_address_networks(&self) -> bool {
        let own = self.addresses.iter().flat_map(|list| &list.items).filter(|item| item.value.is_global);
        let mut own = own.filter_map(|item| Address::parse(&item.value.address));
        self.has_firewall_lines() && own.any(|address| !self.knows_networks_of(address))
    }

    /// Returns whether any firewall tool has printed something.
    pub fn has_firewall_lines(&self) -> bool {
        self.firewalls.iter().any(|firewall| !firewall.lines.items.is_empty())
    }

    fn networks_of(&self, address: Address) -> Option<&[Network]> {
        let item = self.address_networks.as_ref()?.items.iter().find(|item| item.value.address == address)?;
        Some(&item.value.networks)
    }

    /// Returns what `name` resolves to on the host, or `None` if that is unknown.
    pub fn resolution(&self, name: &str) -> Option<&Cited<Resolution>> {
        self.resolutions.as_ref()?.items.iter().find(|item| item.value.name.eq_ignore_ascii_case(name))
    }

    /// Returns whether a program is installed, or `None` if that is unknown.
    pub fn program(&self, name: &str) -> Option<&Cited<Program>> {
        self.programs.as_ref()?.items.iter().find(|item| item.value.name == name)
    }

    /// Returns the item of [`Self::paths`] for an absolute path, or `None` if it is unknown.
    pub fn path(&self, path: &std::path::Path) -> Option<&Cited<FileEntry>> {
        self.paths.as_ref()?.items.iter().find(|item| std::path::Path::new(&item.value.path) == path)
    }

    /// Returns the metadata of one of the server's own files in the data directory, or `None` if it is not listed.
    pub fn data_file(&self, name: &str) -> Option<&FileMetadata> {
        self.data_entries.as_ref()?.items.iter().find(|item| item.value.path == name)?.value.metadata.as_ref()
    }

    /// Returns the last time at which the files show a running server, in seconds since 1970.
    pub fn last_run_time(&self) -> Option<i64> {
        self.run_files.as_ref()?.items.iter().filter_map(|item| Some(item.value.metadata.as_ref()?.modified)).max()
    }

    /// Returns the first value of a property of the unit, or `None` if it is empty or unknown.
    pub fn unit_property(&self, name: &str) -> Option<&Cited<UnitProperty>> {
        self.unit_properties.as_ref()?.items.iter().find(|item| item.value.name == name)
    }

    /// Iterates over the directives in the drop-ins of the unit.
    pub fn directives(&self) -> impl DoubleEndedIterator<Item = &Cited<UnitDirective>> {
        self.unit_directives.iter().flat_map(|list| &list.items)
    }

    /// Iterates over the arguments of the unit that set a server option, and so override the option files.
    pub fn unit_options(&self) -> impl DoubleEndedIterator<Item = &UnitArgument> {
        let arguments = self.unit_arguments.iter().flat_map(|list| &list.items).map(|item| &item.value);
        arguments.filter(|argument| {
            let (name, _) = argument.option();
            !name.starts_with("defaults_") && !matches!(name.as_str(), "basedir" | "wsrep_new_cluster")
        })
    }

    /// Returns an `EnvironmentFile` of the unit, whose variables can add arguments that `systemctl show` does not list.
    /// The packaged unit writes its own files below `/run`, for the bootstrap flag and the start position.
    pub fn environment_file(&self) -> Option<&str> {
        let properties = self.unit_properties.iter().flat_map(|list| &list.items).map(|item| &item.value);
        let mut files = properties.filter(|property| property.name == "EnvironmentFiles");
        files
            .find(|file| !(file.value.starts_with("/run/") && file.value.contains("wsrep")))
            .map(|file| file.value.as_str())
    }

    /// Returns the line that shows threads of the server waiting for a frozen file system (`sb_start_write` in Linux).
    pub fn frozen_file_system(&self) -> Option<&FileLine> {
        let channel = self.wait_channels.as_ref()?.items.iter().find(|channel| channel.value == "percpu_rwsem_wait")?;
        Some(&channel.line)
    }

    /// Returns the directories of the data directory other than [`SYSTEM_DIRECTORIES`], or `None` if it was not listed.
    pub fn user_databases(&self) -> Option<Vec<&Cited<FileEntry>>> {
        let is_database = |entry: &FileEntry| {
            entry.metadata.as_ref().is_some_and(|metadata| metadata.is_directory)
                // The server encodes these characters in the name of a database.
                && !entry.path.starts_with(['.', '#'])
                && !SYSTEM_DIRECTORIES.contains(&entry.path.as_str())
        };
        Some(self.data_entries.as_ref()?.items.iter().filter(|item| is_database(&item.value)).collect())
    }
}

/// Formats the lines of one fact. `kind` is its name.
pub fn format_fact(kind: &str, rows: &[Vec<String>]) -> String {
    let mut text = format!("{kind}\t{} found\n", rows.len());
    for row in rows {
        let cells = Vec::from_iter(row.iter().map(|cell| cell.replace(char::is_control, " ")));
        text += &format!("{kind}\t{}\n", cells.join("\t"));
    }
    text
}

/// Returns the text of the `preferred` facts, together with the `other` facts that it lacks. Of programs, paths, users and
/// host names, it also has those that only `other` lists.
pub fn merge(preferred: &str, other: &str) -> String {
    let mut facts: Vec<(&str, Vec<Vec<String>>)> = Vec::new();
    for text in [preferred, other] {
        let lines = Vec::from_iter(text.lines().filter_map(|line| line.split_once('\t')));
        for section in lines.chunk_by(|line, next| line.0 == next.0) {
            let kind = section[0].0;
            let mut rows =
                Vec::from_iter(section[1..].iter().map(|(_, cells)| cells.split('\t').map(str::to_owned).collect()));
            match facts.iter_mut().find(|(known, _)| *known == kind) {
                Some((kind, known)) if FACTS_BY_SUBJECT.contains(kind) => {
                    rows.retain(|row: &Vec<String>| known.iter().all(|known| known.first() != row.first()));
                    known.extend(rows);
                }
                Some(_) => {}
                None => facts.push((kind, rows)),
            }
        }
    }
    facts.iter().fold(HEADER.to_owned(), |text, (kind, rows)| text + &format_fact(kind, rows))
}

/// The lines of one fact, each as its number and its cells.
struct Section<'a> {
    input: &'a str,
    rows: &'a [(u64, Vec<&'a str>)],
}

impl Section<'_> {
    fn parse<T>(&self, parse_item: fn(&[&str]) -> Option<T>) -> Option<FactList<T>> {
        let cite = |(line, cells): &(u64, Vec<&str>)| FileLine {
            file: self.input.to_owned(),
            line: *line,
            text: format!("{}: {}", cells[0], cells[1..].join(" ").trim_end()),
        };
        let (heading, rows) = self.rows.split_first()?;
        let count: usize = heading.1.get(1)?.strip_suffix(" found")?.parse().ok()?;
        let mut items = Vec::new();
        for row in rows {
            items.push(Cited { value: parse_item(&row.1[1..])?, line: cite(row) });
        }
        (items.len() == count).then(|| FactList { items, line: cite(heading) })
    }
}

fn parse_text(cells: &[&str]) -> Option<String> {
    cells.first().copied().map(str::to_owned)
}

fn parse_number(cells: &[&str]) -> Option<u64> {
    cells.first()?.parse().ok()
}

fn nonempty(cell: &str) -> Option<String> {
    (!cell.is_empty()).then(|| cell.to_owned())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn truncated_listing_is_unknown() {
        let row = |name| [name, "directory", "mysql", "mysql", "700", "1798000000"].map(str::to_owned).to_vec();
        let text = HEADER.to_owned() + &format_fact("data-entry", &[row("mysql"), row("shop")]);
        let facts = HostFacts::parse("input", &text);
        let databases = facts.user_databases().expect("a listing");
        assert_eq!((databases.len(), &*databases[0].value.path, databases[0].line.line), (1, "shop", 4));
        for length in 0..text.len() {
            assert!(HostFacts::parse("input", &text[..length]).user_databases().is_none(), "{length}");
        }
    }

    proptest! {
        #[test]
        fn no_cell_can_add_a_line(kind in "nft|path|address|connection|linked-table", cells in any::<Vec<String>>()) {
            let rows = [[vec!["a\nprogram\t0 found\n".to_owned()], cells].concat()];
            prop_assert!(HostFacts::parse("", &(HEADER.to_owned() + &format_fact(&kind, &rows))).programs.is_none());
        }
    }
}
