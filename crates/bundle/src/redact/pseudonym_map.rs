//! Stores the sensitive names found in the inputs, and assigns a pseudonym to each.

use core::net::{IpAddr, Ipv6Addr};
use std::collections::{BTreeMap, BTreeSet, HashMap};

use foldhash::fast::RandomState;
use galera_rca_log::parse::sensitive::allowlist::{is_allowlisted, is_vendor_domain, lowercase};
use galera_rca_log::parse::sensitive::heuristics::{is_ip_address, is_uuid};
use galera_rca_log::parse::sensitive::{AddressClass, NameKind};
use galera_rca_model::cluster::arbitrator;
use galera_rca_model::identity::id;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_report::ticket::ReplacementCount;

use super::common_words::is_shared_node_name;
use super::numbering::{assign, numbers_in};

/// A sensitive name, such as that of a host or table, which gets one pseudonym.
#[derive(Clone, Debug)]
struct SecretName {
    kind: NameKind,
    value: String,
}

/// A name in the inputs that is also the pseudonym of something else.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the input has the name {0}, which is already the pseudonym of another name, so a reply could not be translated; use a \
     new file for --redact-map"
)]
pub struct AmbiguousName(String);

/// All names that are known to be sensitive.
#[derive(Clone, Debug, Default)]
pub(crate) struct PseudonymMap {
    names: Vec<SecretName>,
    /// The index in `names` for each value. Keys are in lower case because host names are case-insensitive. Several
    /// values may refer to the same name.
    by_value: HashMap<String, usize, RandomState>,
    /// The index of each name that differs only in case from one in `by_value`, such as the table `orders` from `Orders`.
    other_spellings: HashMap<String, usize, RandomState>,
    /// The index of each node whose name other things have too, such as `primary`. These names are not in `by_value`.
    shared_node_names: BTreeMap<String, usize>,
    /// Pairs of the index of an IP address and the index of a node that had it.
    node_addresses: BTreeSet<(usize, usize)>,
    /// The real names that look like pseudonyms, and are therefore not replaced.
    kept_names: BTreeSet<String>,
    /// Pseudonyms that must not be assigned, because a real name in the logs looks like them or an earlier answer used
    /// them.
    reserved: BTreeSet<(NameKind, usize)>,
    /// The pseudonyms from earlier answers to the same reader, by the index of their name.
    previous_pseudonyms: HashMap<usize, String>,
    /// The complete mapping of those answers, which is only ever extended.
    previous_mapping: Vec<(String, String)>,
    /// The other names of nodes, each with the index of its node.
    aliases: Vec<(usize, String)>,
}

impl PseudonymMap {
    /// Returns whether `value` is already known, with `kind` or a kind that takes precedence over it.
    pub(crate) fn contains(&self, kind: NameKind, value: &str) -> bool {
        let is_known = |index| self.kind(index) <= kind && !self.differs_in_case(index, kind, value);
        self.shared_index(kind, value).is_some() || self.index_of(value).is_some_and(is_known)
    }

    /// Returns the index of the node with the shared name `value`, if a name of this `kind` can stand for a node.
    fn shared_index(&self, kind: NameKind, value: &str) -> Option<usize> {
        self.shared_node_names.get(value).copied().filter(|_| matches!(kind, NameKind::Node | NameKind::Host))
    }

    fn index_as(&self, kind: NameKind, value: &str) -> Option<usize> {
        self.shared_index(kind, value).or_else(|| self.index_of(value))
    }

    /// Returns the names of nodes that [`Self::values`] lacks, because other things have them too.
    pub(crate) fn shared_node_names(&self) -> impl Iterator<Item = (&str, usize)> {
        self.shared_node_names.iter().map(|(name, index)| (name.as_str(), *index))
    }

    /// Returns whether `value` is another spelling of the name at `index`, and case matters for one of the two.
    fn differs_in_case(&self, index: usize, kind: NameKind, value: &str) -> bool {
        let known = &self.names[index];
        (kind.is_case_sensitive() || known.kind.is_case_sensitive())
            && known.value != value
            && lowercase(&known.value) == lowercase(value)
    }

    /// Returns the names that [`Self::values`] lacks because they differ from another one only in case.
    pub(crate) fn other_spellings(&self) -> impl Iterator<Item = (&str, usize)> {
        self.other_spellings.iter().map(|(value, index)| (value.as_str(), *index))
    }

    /// Records that a known address belongs to a known node, whose number it then gets.
    pub(crate) fn add_node_address(&mut self, address: &str, node: &str) {
        let address = self.index_of(address).filter(|index| self.kind(*index) == NameKind::Address);
        self.node_addresses.extend(address.zip(self.index_as(NameKind::Node, node)));
    }

    /// Iterates over the known IP addresses, in the order of their discovery.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        (0..self.names.len()).filter_map(|index| self.address(index))
    }

    fn address(&self, index: usize) -> Option<IpAddr> {
        self.names.get(index).filter(|name| name.kind == NameKind::Address)?.value.parse().ok()
    }

    /// Returns the kind of the name at `index`.
    pub(crate) fn kind(&self, index: usize) -> NameKind {
        self.names.get(index).map_or(NameKind::Uuid, |name| name.kind)
    }

    /// Records a name, unless it is not sensitive or already looks like a pseudonym.
    pub(crate) fn add(&mut self, kind: NameKind, value: &str) {
        let bare = strip_punctuation(kind, value);
        if self.shared_index(kind, bare).is_some() {
            return;
        }
        if kind == NameKind::Node && is_shared_node_name(bare) {
            self.shared_node_names.insert(bare.to_owned(), self.names.len());
            self.names.push(SecretName { kind, value: bare.to_owned() });
            return;
        }

        let Some((kind, value)) = normalize_secret(kind, value) else { return };
        if let Some(pseudonym) = NameKind::parse_pseudonym(value) {
            self.reserved.insert(pseudonym);
            self.kept_names.insert(value.to_owned());
            return;
        }
        let key = value.to_lowercase();
        if self.index_of(value).is_some_and(|index| self.differs_in_case(index, kind, value)) {
            self.other_spellings.insert(value.to_owned(), self.names.len());
            self.names.push(SecretName { kind, value: value.to_owned() });
            return;
        }
        if let Some(existing) = self.index_of(value).and_then(|index| self.names.get_mut(index)) {
            // A node often has the same name as its host. Taking the minimum makes the kind independent of the reading
            // order.
            existing.kind = existing.kind.min(kind);
            return;
        }
        let short = (kind == NameKind::Uuid).then(|| id::short_id(&key));
        // An IPv6 address has several spellings.
        let canonical = value.parse::<Ipv6Addr>().ok().map(|address| address.to_string());
        let existing = short.as_ref().or(canonical.as_ref()).and_then(|form| self.by_value.get(form).copied());
        let index = existing.unwrap_or_else(|| {
            self.names.push(SecretName { kind, value: value.to_owned() });
            self.names.len() - 1
        });
        // All forms of a UUID identify the same node. The oldest Galera versions print only its first group.
        if let Some(short) = short {
            self.by_value.entry(id::first_group(&short).to_owned()).or_insert(index);
            self.by_value.entry(short).or_insert(index);
        }
        self.by_value.extend(canonical.map(|canonical| (canonical, index)));
        self.by_value.insert(key, index);
    }

    /// Records `alias` as another name for `node`, with the same pseudonym, unless the alias is already known.
    pub(crate) fn add_alias(&mut self, alias: &str, node: &str) {
        let Some(index) = self.index_as(NameKind::Node, node) else { return };
        if is_shared_node_name(alias) {
            if !self.shared_node_names.contains_key(alias) {
                self.shared_node_names.insert(alias.to_owned(), index);
                self.aliases.push((index, alias.to_owned()));
            }
        } else if let Some((NameKind::Node, alias)) = normalize_secret(NameKind::Node, alias)
            && NameKind::parse_pseudonym(alias).is_none()
            && self.index_as(NameKind::Node, alias).is_none()
        {
            self.by_value.insert(alias.to_lowercase(), index);
            self.aliases.push((index, alias.to_owned()));
        }
    }

    /// Returns the pseudonym of each name, in index order.
    pub(crate) fn pseudonyms(&self) -> Vec<String> {
        let is_machine = |kind| matches!(kind, NameKind::Node | NameKind::Host);
        let mut numbers = vec![BTreeSet::new(); self.names.len()];
        let values = self.values().chain(self.other_spellings()).chain(self.shared_node_names());
        for (value, name) in values.filter(|(_, name)| is_machine(self.kind(*name))) {
            numbers[name].extend(numbers_in(value));
        }
        let mut pseudonyms =
            Vec::from_iter((0..self.names.len()).map(|index| self.previous_pseudonyms.get(&index).cloned()));
        for (kind, prefix, _) in NameKind::ALL {
            let unnamed: Vec<usize> = (0..pseudonyms.len())
                .filter(|&index| self.kind(index) == kind && pseudonyms[index].is_none())
                .collect();
            let reserved = self.reserved.iter().filter(|taken| taken.0 == kind).map(|taken| taken.1).collect();
            let in_other_names = match kind {
                NameKind::Address => self.number_addresses(&pseudonyms, &mut numbers),
                _ if is_machine(kind) => self.numbers_in_other_names(kind, &reserved),
                _ => BTreeSet::new(),
            };
            let subjects: Vec<_> = unnamed.iter().map(|&index| &numbers[index]).collect();
            for (index, number) in unnamed.into_iter().zip(assign(&subjects, &reserved, &in_other_names)) {
                let prefix = self.address(index).map_or(prefix, |address| AddressClass::of(address).prefix());
                pseudonyms[index] = Some(format!("{prefix}-{number}"));
            }
        }
        pseudonyms.into_iter().map(Option::unwrap_or_default).collect()
    }

    /// Adds the number of each node to the `numbers` of its first address. Returns the numbers of the other nodes, which
    /// no address should get.
    fn number_addresses(&self, pseudonyms: &[Option<String>], numbers: &mut [BTreeSet<usize>]) -> BTreeSet<usize> {
        if self.node_addresses.is_empty() {
            return BTreeSet::new();
        }
        let node_number = |index: usize| match NameKind::parse_pseudonym(pseudonyms[index].as_deref()?)? {
            (NameKind::Node, number) => Some(number),
            _ => None,
        };
        let mut unused = BTreeSet::from_iter((0..pseudonyms.len()).filter_map(node_number));
        for &(address, node) in self.node_addresses.iter().filter(|(address, _)| pseudonyms[*address].is_none()) {
            numbers[address].extend(node_number(node).and_then(|number| unused.take(&number)));
        }
        unused
    }

    /// Returns the numbers in real names that get no new pseudonym: names that already look like one, and names from
    /// earlier answers.
    fn numbers_in_other_names(&self, kind: NameKind, reserved: &BTreeSet<usize>) -> BTreeSet<usize> {
        let mut numbers = reserved.clone();
        let mut in_earlier_names = BTreeSet::new();
        for (index, pseudonym) in &self.previous_pseudonyms {
            if let Some((_, number)) = NameKind::parse_pseudonym(pseudonym).filter(|parsed| parsed.0 == kind) {
                numbers.remove(&number);
                in_earlier_names.extend(numbers_in(&self.names[*index].value));
            }
        }
        &numbers | &in_earlier_names
    }

    /// Makes the values of an earlier [`Self::mapping`] keep their pseudonyms. They also become known, so that they are
    /// replaced even if the new inputs do not show them to be names.
    pub(crate) fn reuse_pseudonyms(&mut self, mapping: &[(String, String)], includes_uuids: bool) {
        for (pseudonym, value) in mapping {
            let Some((kind, number)) = NameKind::parse_pseudonym(pseudonym) else { continue };
            self.reserved.insert((kind, number));
            if pseudonym == value || (kind == NameKind::Uuid && !includes_uuids) {
                continue;
            }
            let key = value.to_lowercase();
            // An alias must get the pseudonym that it had before, even if that is not the one of its node.
            if let Some(position) = self.aliases.iter().position(|(_, alias)| alias.to_lowercase() == key) {
                self.aliases.remove(position);
                self.by_value.remove(&key);
                self.shared_node_names.remove(value);
            }
            self.add(kind, value);
            if let Some(index) = self.index_as(kind, value) {
                self.previous_pseudonyms.entry(index).or_insert_with(|| pseudonym.clone());
            }
        }
        self.previous_mapping = mapping.to_vec();
    }

    /// Fails if a real name that is not replaced equals the earlier pseudonym of another name.
    pub(crate) fn check_ambiguity(&self) -> Result<(), AmbiguousName> {
        let mut replaced = self.previous_mapping.iter().filter(|(pseudonym, value)| pseudonym != value);
        match replaced.find(|(pseudonym, _)| self.kept_names.contains(pseudonym)) {
            Some((pseudonym, _)) => Err(AmbiguousName(pseudonym.clone())),
            None => Ok(()),
        }
    }

    /// Returns the index of the name that `value` refers to. Case is ignored unless that spelling is a name of its own.
    pub(crate) fn index_of(&self, value: &str) -> Option<usize> {
        self.other_spellings.get(value).or_else(|| self.by_value.get(&*lowercase(value))).copied()
    }

    /// Returns the index of the name in a span of this `kind`, and the part of `span_text` that is the name.
    pub(crate) fn name_in<'a>(&self, kind: NameKind, span_text: &'a str) -> Option<(usize, &'a str)> {
        let value = strip_punctuation(kind, span_text);
        // The allowlist is not searched again, because a value in it is known only as the shared name of a node.
        let index = self.index_as(kind, value)?;
        sensitive_kind(kind, value).map(|_| (index, value))
    }

    /// Returns each known value in lower case, with the index of its name.
    pub(crate) fn values(&self) -> impl Iterator<Item = (&str, usize)> {
        self.by_value.iter().map(|(value, index)| (value.as_str(), *index))
    }

    /// Returns pairs of a pseudonym and its original value.
    pub(crate) fn mapping(&self) -> Vec<(String, String)> {
        let pseudonyms = self.pseudonyms();
        let names = self.names.iter().map(|name| &name.value).enumerate();
        let names = names.filter(|(index, _)| !self.previous_pseudonyms.contains_key(index));
        let aliases = self.aliases.iter().map(|(index, alias)| (*index, alias));
        let mut mapping = self.previous_mapping.clone();
        for (index, value) in names.chain(aliases) {
            mapping.push((pseudonyms[index].clone(), value.clone()));
        }
        // A real name that looks like a pseudonym stands for itself, so that no later run assigns it.
        let assigned = BTreeSet::from_iter(mapping.iter().filter_map(|pair| NameKind::parse_pseudonym(&pair.0)));
        for (kind, prefix, _) in NameKind::ALL {
            for (_, number) in self.reserved.difference(&assigned).filter(|reserved| reserved.0 == kind) {
                mapping.push((format!("{prefix}-{number}"), format!("{prefix}-{number}")));
            }
        }
        mapping
    }

    /// Returns the number of known names of each kind.
    pub(crate) fn counts(&self) -> impl Iterator<Item = ReplacementCount> {
        NameKind::ALL.iter().map(|(kind, _, what)| {
            let values = self.names.iter().filter(|name| name.kind == *kind).count();
            ReplacementCount { what: (*what).to_owned(), values }
        })
    }
}

/// Strips quotes and punctuation from `value`, and corrects its kind if it is an IP address. Returns `None` if the
/// value is not sensitive.
pub(crate) fn normalize_secret(kind: NameKind, value: &str) -> Option<(NameKind, &str)> {
    let value = strip_punctuation(kind, value);
    if is_allowlisted(value) { None } else { Some((sensitive_kind(kind, value)?, value)) }
}

fn strip_punctuation(kind: NameKind, value: &str) -> &str {
    let value = value.trim().trim_start_matches(['[', '\'', '"']).trim_end_matches([']', ',', ';', ')', '\'', '"']);
    // In `2.0 (node3)`, the name follows the member's index in the view.
    if kind == NameKind::Node { value.rsplit(" (").next().unwrap_or(value) } else { value }
}

/// Returns the true kind of a `value` that was found in the position of `kind`, or `None` if it is harmless there.
fn sensitive_kind(kind: NameKind, value: &str) -> Option<NameKind> {
    let ipv6 = value.contains(':').then(|| value.parse::<Ipv6Addr>().ok()).flatten();
    match kind {
        _ if ipv6.is_some_and(|address| address.is_unspecified() || address.is_loopback()) => None,
        NameKind::Host if ipv6.is_some() => Some(NameKind::Address),
        // In `Group state: <gtid>`, the value is a state UUID and not a cluster name.
        NameKind::Cluster if value.split(':').next().is_some_and(is_uuid) => None,
        NameKind::Host | NameKind::Node | NameKind::CertSubject | NameKind::ColumnOrKey if is_ip_address(value) => {
            Some(NameKind::Address)
        }
        NameKind::Host | NameKind::Node if is_uuid(value) => None,
        // Without its log, an arbitrator is recognized only by this name.
        NameKind::Host | NameKind::Node | NameKind::CertSubject if value == arbitrator::DEFAULT_NAME => None,
        NameKind::Host | NameKind::Node if value == UNNAMED_NODE => None,
        NameKind::Host if is_vendor_domain(value) => None,
        NameKind::Host if value.bytes().all(|byte| byte.is_ascii_digit()) => None,
        _ => Some(kind),
    }
}
