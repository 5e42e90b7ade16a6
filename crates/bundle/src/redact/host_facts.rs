//! Learns and replaces the names in the facts about a host.
//!
//! The position of a cell says what it contains. In free-form text, such as a firewall rule or a path, every word that is
//! not known to be generic counts as a name.

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::heuristics::is_ip_address;
use galera_rca_node::host_facts::{HEADER, RowKind, SYSTEM_DIRECTORIES};
use galera_rca_node::layout::is_generic_path;

use super::Redactor;
use super::common_words::is_generic_name;

/// Space-separated words of firewall tools, interfaces, systemd and standard paths.
const SYSTEM_WORDS: &str = "accept active addr addrtype adm admin administratively advert advertisement after all \
    allow allowed anywhere arp bak before big bin block blocks bond br bridge broadcast burst bytes chain cockpit \
    commit conntrack counter ct ctstate daddr default deny destination dhcpv disabled dist dmz dnat docker dpkg dport \
    dports drop dst dstnat dump echo elements eno enp ens eq established eth ether exceeded external family fib \
    filter firewalld flags flow forward fwd goto high hl home hook hoplimit host http https icmp icmpv icmpx iif \
    iifname in inactive incoming inet input interfaces internal interval invalid inversion ip iptables ipv isl jump \
    legacy libgalera limit lo local log logging low mac mangle map mark masquerade match mbstream mdns medium meta \
    min minute missing mld mnt multicast multiport nat nc nd neighbor netdev new nfproto nft no nobody nogroup not \
    notrack off oif oifname old on only orig out outgoing output override owner packet packets parameter persist \
    policies policy port ports post postrouting pre prerouting priority problem profiles prohibited proto protocol \
    protocols public rate raw read redirect reject related reply request reset return rich root routed router rpmnew \
    rpmsave rsync rt rule rules run saddr save sbin sec second security service services set skip smm snat so socat \
    solicit source sources sport sports src srcnat srv ssh state status strict stunnel syn sysconfig system systemd \
    table target tcp th time tmp tmpfs to too track trusted type udp ufw unreachable untracked user vmap with work xt \
    xtrabackup yes zone zones";

/// What a cell contains.
#[derive(Clone, Copy)]
enum Cell {
    /// A keyword or number of the format.
    Fixed,
    /// Names of this kind, separated by spaces.
    Names(NameKind),
    /// Text in which the words that are not generic are names of this kind.
    Text(NameKind),
    /// `SCHEMA` or `SCHEMA/TABLE.isl`.
    Object,
    /// An option of the server.
    Argument,
}

impl Redactor {
    /// Learns the names in the text of host facts.
    pub fn learn_from_host_facts(&mut self, text: &str) {
        for (content, cell) in rows(text).flatten() {
            match content {
                Cell::Fixed => {}
                Cell::Names(kind) => cell.split_whitespace().for_each(|name| self.add_name(kind, name)),
                Cell::Text(kind) => self.learn_from_free_text(kind, cell),
                Cell::Object => {
                    for (name, kind) in
                        cell.trim_end_matches(".isl").split('/').zip([NameKind::Schema, NameKind::Table])
                    {
                        self.add_name(kind, name);
                    }
                }
                Cell::Argument => {
                    let Some((name, value)) = cell.trim_start_matches('-').split_once('=') else { continue };
                    self.learn_from_file(format!("{name}={value}").as_bytes());
                    self.learn_from_single_line(cell.as_bytes());
                    if value.starts_with('/') {
                        self.learn_from_free_text(NameKind::Directory, value);
                    }
                }
            }
        }
    }

    fn learn_from_free_text(&mut self, kind: NameKind, text: &str) {
        self.learn_from_patterns(text.as_bytes());
        for word in text.split(|character: char| !character.is_alphanumeric() && !"-_.:".contains(character)) {
            if word.split('-').all(is_ip_address) {
                word.split('-').for_each(|address| self.add_host(address));
            } else if word.split(':').map(str::len).eq([2; 6]) {
                // This is a MAC address.
                self.add_host(word);
            } else {
                // A pseudonym for an option file would change the order in which the files are read.
                let names = word.split(':').filter(|name| !is_system_name(name) && !name.ends_with(".cnf"));
                names.for_each(|name| self.add_name(kind, name.trim_matches('-')));
            }
        }
    }

    /// Returns the text of host facts with all names replaced. The format and the line numbers are preserved.
    pub fn redact_host_facts(&self, text: &str) -> String {
        // Unlike `redact`, this also replaces a name that is a common word.
        let replace_all = |names: &str, separator| {
            let replace = |name| self.map.index_of(name).map_or(name, |index| self.finder().pseudonym(index));
            Vec::from_iter(names.split(separator).map(replace)).join(separator)
        };
        let mut redacted = HEADER.to_owned();
        for row in rows(text) {
            let cells = row.into_iter().map(|(content, cell)| match (content, cell.strip_suffix(".isl")) {
                (Cell::Fixed, _) => cell.to_owned(),
                (Cell::Names(_), _) => replace_all(cell, " "),
                (Cell::Object, Some(table)) => replace_all(table, "/") + ".isl",
                (Cell::Object, None) => replace_all(cell, "/"),
                (Cell::Text(_) | Cell::Argument, _) => self.redact(cell),
            });
            redacted += &(Vec::from_iter(cells).join("\t") + "\n");
        }
        redacted
    }
}

/// Iterates over the lines after the header, each as its cells with what they contain.
fn rows(text: &str) -> impl Iterator<Item = Vec<(Cell, &str)>> {
    text.lines().skip(1).map(|line| {
        let cells = Vec::from_iter(line.split('\t'));
        Vec::from_iter(cells.iter().enumerate().map(|(column, cell)| (classify(&cells, column), *cell)))
    })
}

fn classify(cells: &[&str], column: usize) -> Cell {
    let is_count = cells[column].strip_suffix(" found").is_some_and(|count| count.parse::<u64>().is_ok());
    if is_count || (column == 0 && cells.len() > 1) {
        return Cell::Fixed;
    }
    let Ok(kind) = cells[0].parse() else { return Cell::Text(NameKind::Host) };
    match (kind, column) {
        (RowKind::Address, 3) | (RowKind::Resolution, _) | (RowKind::Listener, 1) | (RowKind::Connection, 2 | 4) => {
            Cell::Names(NameKind::Host)
        }
        (RowKind::Address, 1) => Cell::Text(NameKind::Host),
        (RowKind::Listener, 3) | (RowKind::Program, 1) => Cell::Text(NameKind::File),
        (RowKind::UnitProperty, 2) if matches!(cells[1], "User" | "Group") => Cell::Text(NameKind::User),
        (RowKind::Path | RowKind::OptionEntry | RowKind::DataEntry, 3 | 4) => Cell::Text(NameKind::User),
        (RowKind::UnitArgument, 1) => Cell::Argument,
        (RowKind::UnitArgument, 2) if matches!(cells[2], "ExecStart" | "MYSQLD_OPTS") => Cell::Fixed,
        (RowKind::UnitProperty, 2)
        | (RowKind::UnitArgument, _)
        | (RowKind::Path | RowKind::OptionEntry | RowKind::Mount | RowKind::FstabEntry | RowKind::LogSpace, 1) => {
            Cell::Text(NameKind::Directory)
        }
        (RowKind::DataEntry, 1) if cells.get(2) == Some(&"file") || SYSTEM_DIRECTORIES.contains(&cells[1]) => {
            Cell::Fixed
        }
        (RowKind::DataEntry | RowKind::LinkedTable, 1) => Cell::Object,
        _ => Cell::Fixed,
    }
}

/// Returns whether a name, such as `ufw6-before-input`, consists of numbers, single letters and generic words.
fn is_system_name(name: &str) -> bool {
    name.split(|character: char| !character.is_alphabetic()).all(|word| {
        word.len() < 2
            || SYSTEM_WORDS.split(' ').any(|known| known.eq_ignore_ascii_case(word))
            || is_generic_name(word)
            || is_generic_path(word)
    })
}
