//! Learns and replaces the names in the facts about a host.
//!
//! The declaration of a fact says what each of its cells contains. In free-form text, such as a firewall rule or a path, every word that is
//! not known to be generic counts as a name.

use core::net::IpAddr;

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_log::parse::sensitive::heuristics::is_ip_address;
use galera_rca_node::host_facts::{Content, HEADER, HostFacts};
use galera_rca_node::layout::is_generic_path;

use super::Redactor;
use super::common_words::is_generic_name;

/// Space-separated words of firewall tools, interfaces, systemd, file systems, limits, PEM labels and standard paths.
const SYSTEM_WORDS: &str = "accept active addr addrtype adm admin administratively advert advertisement after all \
    allow allowed anywhere arp auto bak before big bin block blocks bond br bridge broadcast btrfs burst bytes ceph \
    certificate chain cifs cockpit commit conntrack core counter cpu crt ct ctstate daddr default defaults deny \
    destination dhcpv dirsync disabled dist dmz dnat docker dormant dpkg dport dports drop dst dstnat dump echo \
    elements encrypted eno enp ens eq established eth ether exceeded ext external family fib filter firewalld flags \
    flow forward fuse fwd garb global glusterfs goto high hl home hook hoplimit host http https icmp icmpv icmpx \
    idmapped iif iifname in inactive incoming inet input interfaces internal interval invalid inversion ip iptables \
    ipv isl jump key keys lazytime legacy libgalera limit link lo local locked locks log logging low mac mangle map \
    mark masquerade match max mbstream mdns medium memory meta min minute missing mld mnt msgqueue multicast \
    multiport nat nc nd neighbor netdev new nexthdr nfproto nfs nft nice no noatime noauto nobody nodev nodiratime \
    noexec nofail nogroup none nosuid nosymfollow not notrack off oif oifname old on only orig out outgoing output \
    overlay override owner packet packets parameter parameters persist pki policies policy port ports post \
    postrouting pre prerouting priority private problem processes profiles prohibited proto protocol protocols public \
    rate raw read realtime redirect reject related relatime reply request reset resident return rich root routed \
    router rpmnew rpmsave rsa rsync rt rule rules run saddr save sbin sec second security service services set site \
    size skip smm snat so socat solicit source sources space sport sports src srcnat srv ssh stack state status \
    strict strictatime stunnel syn sync sysconfig system systemd table target tcp th time timeout tmp tmpfs to too \
    track trusted type udp ufw unlimited unreachable untracked user vfat vmap with work xfs xt xtrabackup yes zfs \
    zone zones";

/// Further words, of the files that a start uses and of the values of unit directives.
const START_WORDS: &str = "aarch af alternatives append aria cache control dat debian frm full gnu grastate gvwstate \
    hosts ib ibd ibdata ibtmp index infinity info journal linux logfile mad mai master multi netlink nsswitch opts path \
    pid plugin recovery resolv sh sock start tmpdir true false unix wsrep xxxxxx";

/// The words of the kernel functions in which threads usually wait for a disk, a lock or a frozen file system.
const WAIT_CHANNEL_WORDS: &str = "balance bio bit blk btrfs buffer commit common completion dio dirty down ext folio \
    for force get iomap jbd killable lock log nfs page pages percpu qos read rpc rwsem schedule slowpath submit sync tag \
    transaction wait write writeback xfs xlog";

/// A name with more digits can spell an address, as `allow_10_1_2_3` and `0x0a010203` do.
const MAX_DIGITS_IN_SYSTEM_NAME: usize = 4;

impl Redactor {
    /// Learns the names in the text of host facts.
    pub fn learn_from_host_facts(&mut self, text: &str) {
        let facts = HostFacts::parse("", text);
        let own = facts.addresses.iter().flat_map(|list| &list.items).map(|item| &item.value.address);
        let resolved = facts.resolutions.iter().flat_map(|list| &list.items).flat_map(|item| &item.value.addresses);
        self.host_addresses.extend(own.chain(resolved).filter_map(|address| address.parse::<IpAddr>().ok()));
        for (content, cell) in rows(text).flatten() {
            match content {
                Content::Fixed | Content::Keyword | Content::Private | Content::WaitChannel => {}
                Content::Names(kind) => cell.split_whitespace().for_each(|name| self.add_name(kind, name)),
                Content::Text(kind) => self.learn_from_free_text(kind, cell),
                Content::Object => {
                    for (name, kind) in
                        cell.trim_end_matches(".isl").split('/').zip([NameKind::Schema, NameKind::Table])
                    {
                        self.add_name(kind, name);
                    }
                }
                Content::Argument => {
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

    /// Learns the addresses in `text`, and each word that is not known to be generic as a name of this `kind`.
    pub(super) fn learn_from_free_text(&mut self, kind: NameKind, text: &str) {
        self.learn_from_patterns(text.as_bytes());
        for word in text.split(|character: char| !character.is_alphanumeric() && !"-_.:".contains(character)) {
            if word.split('-').all(|part| is_ip_address(part) || part.parse::<IpAddr>().is_ok()) {
                word.split('-').for_each(|address| self.add_host(address));
            } else if word.split(':').map(str::len).eq([2; 6]) {
                // This is a MAC address.
                self.add_host(word);
            } else {
                // A pseudonym for an option file would change the order in which the files are read.
                let names = word.trim_end_matches(".service").split(':').filter(|name| match kind {
                    NameKind::Host => !is_system_name(name) || may_spell_address(name),
                    _ => !is_system_name(name) && !name.ends_with(".cnf"),
                });
                names.for_each(|name| self.add_name(kind, name.trim_matches('-')));
            }
        }
    }

    /// Returns the text of host facts with all names replaced. The format and the line numbers are preserved, and
    /// the networks that contain each address are appended.
    pub fn redact_host_facts(&self, text: &str) -> String {
        // Unlike `redact`, this also replaces a name that is a common word.
        let replace_all = |names: &str, separator| {
            let replace = |name| self.map.index_of(name).map_or(name, |index| self.finder().pseudonym(index));
            Vec::from_iter(names.split(separator).map(replace)).join(separator)
        };
        let mut redacted = HEADER.to_owned();
        for row in rows(text) {
            let cells = row.into_iter().map(|(content, cell)| match (content, cell.strip_suffix(".isl")) {
                (Content::Fixed, _) => cell.to_owned(),
                (Content::Private, _) => "***".to_owned(),
                (Content::WaitChannel, _) => {
                    if consists_of(cell, &[WAIT_CHANNEL_WORDS]) { cell } else { "***" }.to_owned()
                }
                (Content::Names(kind), _) => {
                    Vec::from_iter(cell.split(' ').map(|name| self.redact_name(kind, name))).join(" ")
                }
                (Content::Object, Some(table)) => replace_all(table, "/") + ".isl",
                (Content::Object, None) => replace_all(cell, "/"),
                (Content::Text(_) | Content::Keyword | Content::Argument, _) => self.redact(cell),
            });
            redacted += &(Vec::from_iter(cells).join("\t") + "\n");
        }
        redacted + &self.describe_networks(text)
    }
}

/// Iterates over the lines after the header, each as its cells with what they contain.
fn rows(text: &str) -> impl Iterator<Item = Vec<(Content, &str)>> {
    text.lines().skip(1).map(|line| {
        let cells = Vec::from_iter(line.split('\t'));
        Vec::from_iter(cells.iter().enumerate().map(|(column, cell)| (classify(&cells, column), *cell)))
    })
}

fn classify(cells: &[&str], column: usize) -> Content {
    match Content::of_cell(cells, column) {
        Content::Keyword if is_system_name(cells[column]) && !cells[column].contains(['.', ':']) => Content::Fixed,
        Content::Keyword => Content::Text(NameKind::File),
        content => content,
    }
}

/// Returns whether a name, such as `ufw6-before-input`, consists of numbers, single letters and generic words.
fn is_system_name(name: &str) -> bool {
    consists_of(name, &[SYSTEM_WORDS, START_WORDS])
}

fn may_spell_address(name: &str) -> bool {
    // Without these, it is a counter or a range of ports.
    let is_name = name.contains(char::is_alphabetic) || name.matches(['-', '_']).count() > 1;
    is_name && name.matches(char::is_numeric).count() > MAX_DIGITS_IN_SYSTEM_NAME
}

/// Returns whether each word of `name` is generic or among the space-separated `known_words`.
fn consists_of(name: &str, known_words: &[&str]) -> bool {
    name.split(|character: char| !character.is_alphabetic()).all(|word| {
        word.len() < 2
            || known_words.iter().flat_map(|list| list.split(' ')).any(|known| known.eq_ignore_ascii_case(word))
            || is_generic_name(word)
            || is_generic_path(word)
    })
}
