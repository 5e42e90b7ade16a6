//! Tracks the names, UUIDs and addresses that one log reports for its own node and for its peers.
//!
//! None of them is stable: addresses are reused, a UUID lasts for one server process, a member index for one view, and
//! two nodes can have the same name. Each fact therefore records when it began to apply and the line that reported it.

pub mod id;
mod observe;
pub mod past_values;

use std::collections::BTreeSet;

use chrono::NaiveDateTime;
use galera_rca_log::parse::timestamp::Timestamp;
pub use observe::EventLine;
use past_values::{FactHistory, IdentityFact};

use super::clock::ClockCorrection;

/// The history key for facts about the log's own node.
const LOCAL_NODE_KEY: &str = "";

/// The kinds of lines in which a node logs one of its own addresses. The values are history keys and readable labels.
pub mod address_source {
    /// The address that group communication listens on.
    pub(crate) const GROUP_COMMUNICATION: &str = "group communication";
    /// The provider option `base_host`.
    pub(crate) const BASE_HOST: &str = "node address";
    /// The address on which the node receives an IST.
    pub const IST: &str = "IST receiver";
    /// The address passed to the joiner's SST script.
    pub const SST: &str = "SST receiver";
    /// An address that the node found to be its own when it connected to it.
    pub(crate) const SELF_CONNECTION: &str = "connection to itself";

    /// All address sources.
    pub const ALL: [&str; 5] = [GROUP_COMMUNICATION, BASE_HOST, IST, SST, SELF_CONNECTION];
}

/// The node identities found in one log. Each history keeps its latest 500 facts.
#[derive(Clone, Debug, Default)]
pub struct LogIdentities {
    /// Member names, keyed by full UUID.
    pub names: FactHistory,
    /// Peer IDs as printed, keyed by host.
    pub peers: FactHistory,
    /// Hosts that the node tries to connect to, or whose peer never identified itself. The hosts are the keys; the
    /// values are empty.
    pub target_hosts: FactHistory,
    /// Members of one primary view that have the same name: each full UUID is a key whose value is the other UUID.
    pub namesakes: FactHistory,
    /// The node's own hosts, keyed by [`address_source`].
    pub addresses: FactHistory,
    /// The node was a member of a primary component at some point.
    pub was_in_primary: bool,
    pub(super) own_names: FactHistory,
    /// The joiner that the group announced last (empty if there were several), and when. Tracked only while the node's
    /// own name is unknown.
    last_joiner: Option<(String, Timestamp)>,
    /// The name under which the node requested a state transfer. Galera 3 logs and partial logs reveal the name in no
    /// other way.
    joined_as: Option<String>,
    /// The name of a collected node that has logged the name of another one.
    pub(crate) corrected_name: Option<String>,
    pub(super) own_ids: FactHistory,
    cluster_names: FactHistory,
    /// The process that has the latest own UUID is still running.
    is_uuid_active: bool,
}

/// The period in which a node had a UUID according to its own log, in cluster time.
#[derive(Clone, Copy, Debug)]
pub struct UuidLifetime<'a> {
    pub uuid: &'a str,
    pub from: NaiveDateTime,
    pub to: NaiveDateTime,
}

impl LogIdentities {
    /// Returns the first name that the server logs for itself, or else the name under which it joined.
    ///
    /// The first name is used so that a node that is later given another node's name is not mistaken for that node.
    pub fn own_name(&self) -> Option<&str> {
        let logged = || self.own_names().next().map(|fact| fact.value.as_str()).or(self.joined_as.as_deref());
        self.corrected_name.as_deref().or_else(logged)
    }

    /// Returns all names of the log's own node, oldest first.
    pub fn own_names(&self) -> impl Iterator<Item = &IdentityFact> {
        self.own_names.facts()
    }

    /// Returns the full UUIDs and short IDs of the log's own node, oldest first.
    pub fn own_ids(&self) -> impl Iterator<Item = &IdentityFact> {
        self.own_ids.facts()
    }

    /// Returns whether `id`, in any form, belongs to the log's own node.
    pub fn is_own_id(&self, id: &str) -> bool {
        self.own_ids.facts().rev().any(|fact| id::is_same_id(&fact.value, id))
    }

    /// Returns the cluster names that the node used, oldest first.
    pub fn cluster_names(&self) -> impl Iterator<Item = &IdentityFact> {
        self.cluster_names.facts()
    }

    /// Returns the names of the members of all views in the log.
    pub fn member_names(&self) -> BTreeSet<&str> {
        // Hundreds of facts share a few names, so deduplicate by hash before sorting.
        let mut names = super::hash::HashSet::default();
        self.names
            .facts_with_fingerprints()
            .filter(|(fingerprints, _)| names.insert(fingerprints.value))
            .map(|(_, fact)| &*fact.value)
            .collect()
    }

    /// Returns pairs of full UUID and name for the members that match a full UUID or short ID, sorted by UUID.
    pub fn names_for_id(&self, id: &str) -> impl Iterator<Item = (&str, &IdentityFact)> {
        self.names.with_prefix(id::first_group(id)).filter(move |(uuid, _)| id::is_same_id(uuid, id))
    }

    /// Returns since when the node has had `host` as its own address, or `None` if it does not have it at `time`. Both
    /// are in cluster time.
    pub(crate) fn owns_since(
        &self,
        host: &str,
        time: Option<NaiveDateTime>,
        clock: &ClockCorrection,
    ) -> Option<NaiveDateTime> {
        let current = address_source::ALL.iter().filter_map(|source| self.addresses.fact_at(source, time, clock));
        let matching = current.filter(|fact| fact.value == host);
        matching.map(|fact| fact.first_seen_at(clock).unwrap_or(NaiveDateTime::MIN)).min()
    }

    /// Returns the period in which the node had each of its full UUIDs. UUIDs without timestamps are skipped.
    pub fn uuid_lifetimes<'a>(&'a self, clock: &'a ClockCorrection) -> impl Iterator<Item = UuidLifetime<'a>> {
        self.own_ids().filter(|fact| is_full_uuid(&fact.value)).filter_map(move |fact| {
            Some(UuidLifetime { uuid: &fact.value, from: fact.first_seen_at(clock)?, to: fact.last_seen_at(clock)? })
        })
    }

    /// Makes clones cheap by switching the histories to shared storage.
    pub fn share(&mut self) {
        let Self {
            names,
            peers,
            target_hosts: sought,
            namesakes: rivals,
            addresses,
            own_names,
            own_ids,
            cluster_names: groups,
            ..
        } = self;
        [names, peers, sought, rivals, addresses, own_names, own_ids, groups].into_iter().for_each(FactHistory::share);
    }

    /// Extends the lifetime of the current UUID to `last_time`, the end of the log.
    pub fn finish(&mut self, last_time: Option<Timestamp>) {
        self.end_uuid_lifetime(last_time);
    }

    fn end_uuid_lifetime(&mut self, last_time: Option<Timestamp>) {
        if std::mem::take(&mut self.is_uuid_active)
            && let Some(own_id) = self.own_ids.latest_mut(LOCAL_NODE_KEY)
        {
            own_id.last_seen = last_time.max(own_id.last_seen);
        }
    }
}

fn is_full_uuid(id: &str) -> bool {
    id.len() == 36
}
