//! Parses the facts about a host that decide whether its server can start, connect and receive state.
//!
//! The facts are text that starts with [`HEADER`]. `collect` saves it as [`HOST_FACTS_FILE`], and a local `check` keeps it
//! in memory. Each line has tab-separated cells, of which the first is its [`RowKind`]. A line such as `address 2 found`
//! precedes the lines of each kind. A fact without that line, or with another number of lines, is unknown.
//!
//! Addresses are text, because those in a redacted archive are pseudonyms. Nothing in a fact is escaped.

use strum::{EnumString, IntoStaticStr};

use crate::configuration::load::FileLine;
use crate::container::command::split_option;
use crate::ip::{Address, Network};

/// The file in a node directory that has the facts.
pub const HOST_FACTS_FILE: &str = "host-facts.tsv";

/// The first line of the facts. The number is the version of the format.
pub const HEADER: &str = "# galera-rca host facts 1\n";

/// The directories in a data directory that are not databases of a user. `test` may have a user's tables.
pub const SYSTEM_DIRECTORIES: [&str; 5] = ["mysql", "performance_schema", "sys", "lost+found", ".sst"];

/// The cell of a program or file that does not exist.
pub const MISSING: &str = "missing";

/// The cell of a program that exists.
pub const INSTALLED: &str = "installed";

/// What is known about the host of a node. `None` means that a tool or a permission was missing.
#[derive(Clone, Debug, Default)]
pub struct HostFacts {
    /// The addresses of all interfaces, in the order of `ip address`.
    pub addresses: Option<FactList<InterfaceAddress>>,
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
    /// The properties of the server's systemd unit, with one item for each value of a list.
    pub unit_properties: Option<FactList<UnitProperty>>,
    /// The options that the unit passes to the server. The files in its property `EnvironmentFiles` are not read.
    pub unit_arguments: Option<FactList<UnitArgument>>,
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

/// A file system, without its source and its own options, which can contain credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mount {
    pub target: String,
    /// The type, such as `xfs`.
    pub kind: String,
    /// The flags that every file system has, such as `rw,noatime`.
    pub flags: String,
}

/// The space on the file system of a directory, in KiB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Space {
    pub directory: String,
    pub used: u64,
    pub free: u64,
}

/// One address of a network interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterfaceAddress {
    pub interface: String,
    pub address: String,
    pub is_ipv6: bool,
    /// Whether the address is neither a loopback nor a link-local one.
    pub is_global: bool,
}

/// The pseudonym of an address with the networks that contain it, other than those of a single address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressNetworks {
    pub address: Address,
    pub networks: Vec<Network>,
}

/// The result of `getent ahosts` for one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolution {
    pub name: String,
    /// In the resolver's order. Empty if the name does not resolve.
    pub addresses: Vec<String>,
}

/// One end of a TCP socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// An address without brackets. A listener has `0.0.0.0` for all of IPv4, `::` for all of IPv6, and `*` for both.
    pub address: String,
    pub port: u16,
}

/// A listening TCP socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    pub local: Endpoint,
    /// The name of the program, which only root can see.
    pub program: Option<String>,
}

/// A TCP connection, as `ss -tin` shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Connection {
    /// For example, `ESTAB` or `SYN-SENT`.
    pub state: String,
    pub local: Endpoint,
    pub peer: Endpoint,
    /// The bytes that the peer has not acknowledged.
    pub send_queue: u64,
    /// The number of consecutive timeouts. It also grows while the peer does not read.
    pub backoff: u64,
    /// The segments that were sent and not acknowledged. It is zero while the peer merely does not read.
    pub unacked: u64,
    /// The maximum segment size in bytes, or zero if it is not shown.
    pub mss: u64,
}

/// The output of one firewall tool, without comments, indentation and the rules that name only other ports.
#[derive(Clone, Debug)]
pub struct Firewall {
    pub tool: FirewallTool,
    pub lines: FactList<String>,
}

/// A program that prints firewall rules. It converts to and from the name of that program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum FirewallTool {
    /// `nft list ruleset`
    #[strum(serialize = "nft")]
    Nftables,
    #[strum(serialize = "iptables-save")]
    Iptables,
    #[strum(serialize = "ip6tables-save")]
    Ip6tables,
    /// The rules that neither `nft` nor an `iptables` on top of nftables shows.
    #[strum(serialize = "iptables-legacy-save")]
    IptablesLegacy,
    #[strum(serialize = "ip6tables-legacy-save")]
    Ip6tablesLegacy,
    /// `ufw status verbose`
    #[strum(serialize = "ufw")]
    Ufw,
    /// `firewall-cmd --list-all`, which shows the default zone. There are no lines if firewalld is not running.
    #[strum(serialize = "firewall-cmd")]
    Firewalld,
}

/// One value of a property from `systemctl show`, such as `Id`, `User`, `DropInPaths` or `ProtectHome`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitProperty {
    pub name: String,
    pub value: String,
}

/// Returns the table of an entry of [`HostFacts::linked_tables`] as `SCHEMA.TABLE`, in the encoding of file names. The
/// link of a partition is named `SCHEMA/TABLE#P#PARTITION.isl`, and stands for its table.
pub fn linked_table_name(path: &str) -> String {
    let stem = path.trim_end_matches(".isl");
    stem.split_once('#').map_or(stem, |(table, _)| table).replace('/', ".")
}

/// An option that systemd passes to the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnitArgument {
    /// For example, `--wsrep-new-cluster`. A secret value is masked.
    pub argument: String,
    /// `ExecStart`, or the variable that it refers to, such as `MYSQLD_OPTS`. `galera_new_cluster` sets
    /// `_WSREP_NEW_CLUSTER` while it runs.
    pub setting: String,
    /// The unit file or drop-in with that setting. There is none after `systemctl set-environment`.
    pub file: Option<String>,
}

impl UnitArgument {
    /// Returns the name of the option with underscores, and its value if it has one.
    pub fn option(&self) -> (String, Option<&str>) {
        split_option(&self.argument)
    }

    /// Names the place of the argument, as in `MYSQLD_OPTS in /etc/systemd/system/mariadb.service.d/override.conf`.
    pub fn describe_place(&self) -> String {
        format!("{} in {}", self.setting, self.file.as_deref().unwrap_or("the environment of systemd"))
    }
}

/// Whether a program is in the `PATH` of the user who gathered the facts, or in an `sbin` directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    pub name: String,
    pub is_installed: bool,
}

/// A file or directory. Symbolic links are followed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileEntry {
    pub path: String,
    /// `None` if it does not exist.
    pub metadata: Option<FileMetadata>,
}

/// The type, owner, mode and time of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileMetadata {
    pub is_directory: bool,
    pub owner: String,
    pub group: String,
    /// The permission bits.
    pub mode: u32,
    /// Seconds since 1970 on the host's clock.
    pub modified: i64,
}

/// The first cell of a line, unless that names a [`FirewallTool`]. Each variant lists the other cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum RowKind {
    /// Interface, `inet` or `inet6`, address, scope.
    Address,
    /// Interface, and one of its addresses with the length of its prefix. Only redaction reads these.
    InterfaceNetwork,
    /// Pseudonym, the number of networks, and the networks separated by spaces.
    AddressNetworks,
    /// Name, and addresses separated by spaces.
    Resolution,
    /// Address, port, program.
    Listener,
    /// State, local address and port, peer address and port, and counters such as `backoff:9 mss:8948`.
    Connection,
    /// Name, value.
    UnitProperty,
    /// Argument, setting, file.
    UnitArgument,
    /// Name, and [`INSTALLED`] or [`MISSING`].
    Program,
    /// Path, and either [`MISSING`] or `directory` or `file`, owner, group, octal mode and time.
    Path,
    /// As for `Path`.
    OptionEntry,
    /// As for `Path`.
    DataEntry,
    /// Path.
    LinkedTable,
    /// Path.
    OutsideFile,
    /// Path.
    DataLink,
    /// Path.
    ForeignFile,
    /// Mount point, type, flags.
    Mount,
    /// As for `Mount`.
    FstabEntry,
    /// Directory, KiB in use, KiB available.
    LogSpace,
    /// Name, soft limit.
    Limit,
    /// Number.
    OpenFiles,
    /// Wait channel, number of threads.
    WaitChannel,
}

impl HostFacts {
    /// Parses `text`, the content of the file `input`. A fact with a damaged or missing line is unknown.
    pub fn parse(input: &str, text: &str) -> Self {
        let mut facts = Self { text: text.to_owned(), ..Self::default() };
        let Some(text) = text.strip_prefix(HEADER) else { return facts };
        let complete_lines = text.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n'));
        let rows = Vec::from_iter((2..).zip(complete_lines.map(|line| Vec::from_iter(line.split('\t')))));
        for rows in rows.chunk_by(|(_, row), (_, next)| row[0] == next[0]) {
            let (kind, section) = (rows[0].1[0], Section { input, rows });
            if let Ok(tool) = kind.parse() {
                facts.firewalls.extend(section.parse(parse_text).map(|lines| Firewall { tool, lines }));
            }
            let Ok(kind) = kind.parse() else { continue };
            match kind {
                RowKind::Address => facts.addresses = section.parse(parse_address),
                RowKind::InterfaceNetwork => {}
                RowKind::AddressNetworks => facts.address_networks = section.parse(parse_address_networks),
                RowKind::Resolution => facts.resolutions = section.parse(parse_resolution),
                RowKind::Listener => facts.listeners = section.parse(parse_listener),
                RowKind::Connection => facts.connections = section.parse(parse_connection),
                RowKind::UnitProperty => facts.unit_properties = section.parse(parse_property),
                RowKind::UnitArgument => facts.unit_arguments = section.parse(parse_argument),
                RowKind::Program => facts.programs = section.parse(parse_program),
                RowKind::Path => facts.paths = section.parse(parse_entry),
                RowKind::OptionEntry => facts.option_entries = section.parse(parse_entry),
                RowKind::DataEntry => facts.data_entries = section.parse(parse_entry),
                RowKind::LinkedTable => facts.linked_tables = section.parse(parse_text),
                RowKind::OutsideFile => facts.outside_files = section.parse(parse_text),
                RowKind::DataLink => facts.data_links = section.parse(parse_text),
                RowKind::ForeignFile => facts.foreign_files = section.parse(parse_text),
                RowKind::Mount => facts.mounts = section.parse(parse_mount),
                RowKind::FstabEntry => facts.fstab_entries = section.parse(parse_mount),
                RowKind::LogSpace => facts.log_space = section.parse(parse_space),
                RowKind::Limit => facts.limits = section.parse(parse_property),
                RowKind::OpenFiles => facts.open_files = section.parse(|cells| cells.first()?.parse().ok()),
                RowKind::WaitChannel => facts.wait_channels = section.parse(parse_text),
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

    /// Returns the first value of a property of the unit, or `None` if it is empty or unknown.
    pub fn unit_property(&self, name: &str) -> Option<&Cited<UnitProperty>> {
        self.unit_properties.as_ref()?.items.iter().find(|item| item.value.name == name)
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

/// Formats the lines of one fact. `kind` is the name of a [`RowKind`] or a [`FirewallTool`].
pub fn format_fact(kind: &str, rows: &[Vec<String>]) -> String {
    let mut text = format!("{kind}\t{} found\n", rows.len());
    for row in rows {
        let cells = Vec::from_iter(row.iter().map(|cell| cell.replace(char::is_control, " ")));
        text += &format!("{kind}\t{}\n", cells.join("\t"));
    }
    text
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

fn parse_mount(cells: &[&str]) -> Option<Mount> {
    let [target, kind, flags] = *cells else { return None };
    Some(Mount { target: target.into(), kind: kind.into(), flags: flags.into() })
}

fn parse_space(cells: &[&str]) -> Option<Space> {
    let [directory, used, free] = *cells else { return None };
    Some(Space { directory: directory.into(), used: used.parse().ok()?, free: free.parse().ok()? })
}

fn parse_address(cells: &[&str]) -> Option<InterfaceAddress> {
    let [interface, family, address, scope] = *cells else { return None };
    let (is_ipv6, is_global) = (family == "inet6", !matches!(scope, "host" | "link"));
    Some(InterfaceAddress { interface: interface.into(), address: address.into(), is_ipv6, is_global })
}

fn parse_address_networks(cells: &[&str]) -> Option<AddressNetworks> {
    let [address, count, networks] = *cells else { return None };
    let networks = networks.split_whitespace().map(Network::parse).collect::<Option<Vec<_>>>()?;
    let is_intact = count.parse() == Ok(networks.len()) && !networks.iter().any(|network| network.is_single_address());
    is_intact.then_some(AddressNetworks { address: Address::parse(address)?, networks })
}

fn parse_resolution(cells: &[&str]) -> Option<Resolution> {
    let [name, addresses] = *cells else { return None };
    Some(Resolution { name: name.into(), addresses: addresses.split_whitespace().map(str::to_owned).collect() })
}

fn parse_endpoint(address: &str, port: &str) -> Option<Endpoint> {
    Some(Endpoint { address: address.into(), port: port.parse().ok()? })
}

fn parse_listener(cells: &[&str]) -> Option<Listener> {
    let [address, port, program] = *cells else { return None };
    Some(Listener { local: parse_endpoint(address, port)?, program: nonempty(program) })
}

fn parse_connection(cells: &[&str]) -> Option<Connection> {
    let [state, address, port, peer, peer_port, counters] = *cells else { return None };
    let counter = |label| counters.split(' ').find_map(|word| word.strip_prefix(label)?.parse().ok()).unwrap_or(0);
    Some(Connection {
        state: state.into(),
        local: parse_endpoint(address, port)?,
        peer: parse_endpoint(peer, peer_port)?,
        send_queue: counter("Send-Q:"),
        backoff: counter("backoff:"),
        unacked: counter("unacked:"),
        mss: counter("mss:"),
    })
}

fn parse_property(cells: &[&str]) -> Option<UnitProperty> {
    let [name, value] = *cells else { return None };
    Some(UnitProperty { name: name.into(), value: value.into() })
}

fn parse_argument(cells: &[&str]) -> Option<UnitArgument> {
    let [argument, setting, file] = *cells else { return None };
    Some(UnitArgument { argument: argument.into(), setting: setting.into(), file: nonempty(file) })
}

fn parse_program(cells: &[&str]) -> Option<Program> {
    let [name, state @ (INSTALLED | MISSING)] = *cells else { return None };
    Some(Program { name: name.into(), is_installed: state == INSTALLED })
}

fn parse_entry(cells: &[&str]) -> Option<FileEntry> {
    let metadata = match *cells {
        [_, MISSING] => None,
        [_, kind @ ("directory" | "file"), owner, group, mode, modified] => Some(FileMetadata {
            is_directory: kind == "directory",
            owner: owner.into(),
            group: group.into(),
            mode: u32::from_str_radix(mode, 8).ok()?,
            modified: modified.parse().ok()?,
        }),
        _ => return None,
    };
    Some(FileEntry { path: cells[0].into(), metadata })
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
