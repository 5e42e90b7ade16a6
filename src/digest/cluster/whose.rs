//! Whose UUID or address something is, from the logs of one cluster.

use std::collections::BTreeSet;

use chrono::NaiveDateTime;

use super::hash::{HashMap, map_for};
use super::identity::id;
use super::log::Log;

/// The names of all members by their ids, and who is where, for many questions. Everything is told by cluster.
#[derive(Debug, Default)]
pub struct NamesById<'a> {
    /// Full UUIDs or short ids with their names, by first group; of two names the later one stands.
    by_group: Lists<'a, (&'a str, &'a str)>,
    /// The first log of each name.
    first: HashMap<&'a str, usize>,
    /// The logs of a node, by its name and by the first group of its own ids.
    logs_of: Lists<'a, usize>,
    /// The logs that tell a host as their own, and those that saw a peer there.
    owners: Lists<'a, usize>,
    witnesses: Lists<'a, usize>,
    /// When and where peers were last seen, by the first group of their id, and by their name.
    ids_seen: Lists<'a, (&'a str, Sight<'a>)>,
    names_seen: HashMap<(usize, &'a str), Sight<'a>>,
}

/// By cluster and a text.
type Lists<'a, T> = HashMap<(usize, &'a str), Vec<T>>;

/// When and where.
type Sight<'a> = (Option<NaiveDateTime>, &'a str);

impl<'a> NamesById<'a> {
    pub fn new(logs: &'a [Log]) -> Self {
        let ids = logs.first().map_or(0, |log| log.identity.names.iter().len());
        let mut names =
            Self { by_group: map_for(ids), logs_of: map_for(ids), ids_seen: map_for(ids), ..Self::default() };
        for log in logs {
            for (uuid, fact) in log.identity.names.iter() {
                names.add(log, uuid, &fact.value);
            }
        }
        for log in logs {
            for own in log.identity.own_ids() {
                names.add(log, &own.value, log.name());
            }
        }
        for (index, log) in logs.iter().enumerate() {
            names.add_places(index, log);
        }
        names
    }

    fn add(&mut self, log: &Log, id: &'a str, name: &'a str) {
        let alike = self.by_group.entry((log.cluster, id::first_group(id))).or_default();
        if alike.last() != Some(&(id, name)) {
            alike.push((id, name));
        }
    }

    fn add_places(&mut self, index: usize, log: &'a Log) {
        self.first.entry(log.name()).or_insert(index);
        let note = |list: &mut Vec<usize>| {
            if list.last() != Some(&index) {
                list.push(index);
            }
        };
        let own_ids = log.identity.own_ids().map(|own| id::first_group(&own.value));
        for key in own_ids.chain([log.name()]) {
            note(self.logs_of.entry((log.cluster, key)).or_default());
        }
        for (_, fact) in log.identity.addresses.iter() {
            note(self.owners.entry((log.cluster, &fact.value)).or_default());
        }
        for (host, fact) in log.identity.peers.iter() {
            note(self.witnesses.entry((log.cluster, host)).or_default());
            let seen = (fact.to(&log.clock), host);
            self.ids_seen.entry((log.cluster, id::first_group(&fact.value))).or_default().push((&fact.value, seen));
            if let Some(name) = self.of(log, &fact.value) {
                let last = self.names_seen.entry((log.cluster, name)).or_insert(seen);
                *last = seen.max(*last);
            }
        }
    }

    /// The first log of a node, in whatever cluster.
    pub fn first_log(&self, name: &str) -> Option<usize> {
        self.first.get(name).copied()
    }

    /// The name of the member with this id in any of its forms, as a log of its cluster prints it.
    pub fn of(&self, log: &Log, id: &str) -> Option<&'a str> {
        let alike = self.by_group.get(&(log.cluster, id::first_group(id)))?;
        let is_form = |known: &str| id == known || id == id::first_group(known) || id::is_short_of(id, known);
        alike.iter().rev().find(|(known, _)| is_form(known)).map(|(_, name)| *name)
    }

    /// Where the node with this name or id was seen last.
    fn last_host(&self, cluster: usize, node: &str) -> Option<&'a str> {
        let alike = self.ids_seen.get(&(cluster, id::first_group(node))).into_iter().flatten();
        let seen = alike.filter(|(id, _)| id::same_id(id, node)).map(|(_, seen)| seen);
        seen.chain(self.names_seen.get(&(cluster, node))).max().map(|(_, host)| *host)
    }
}

/// The name of the node that has this host at a moment: its own log says so, else a peer's log joins address and name.
pub fn name_of_host(
    names: &NamesById<'_>,
    logs: &[Log],
    of: usize,
    host: &str,
    moment: Option<NaiveDateTime>,
) -> Option<String> {
    if matches!(host, "" | "0.0.0.0" | "::") {
        return None;
    }
    let cluster = logs.get(of)?.cluster;
    let those = |list: &Lists<'_, usize>| list.get(&(cluster, host)).cloned().unwrap_or_default();
    let owners = those(&names.owners).into_iter().map(|log| &logs[log]);
    let own = owners.filter_map(|log| Some((log.identity.owns_since(host, moment, &log.clock)?, log.name())));
    let witnesses = || those(&names.witnesses).into_iter().map(|log| &logs[log]);
    holder(own, moment).or_else(|| holder(told_names(names, witnesses(), host), moment)).map(str::to_owned)
}

/// The host at which a node, given by name or id, is to be found: its own log says so, else a peer's.
pub fn host_of_node<'l>(names: &NamesById<'l>, logs: &'l [Log], of: usize, node: &str) -> Option<&'l str> {
    let cluster = logs.get(of)?.cluster;
    let named = [node, id::first_group(node)].into_iter().filter_map(|key| names.logs_of.get(&(cluster, key)));
    let named: BTreeSet<usize> = named.flatten().copied().collect();
    let own = named.into_iter().map(|log| &logs[log]).filter(|log| log.name() == node || log.identity.is_own(node));
    own.flat_map(own_hosts).next().or_else(|| names.last_host(cluster, node))
}

/// The first other node that this one looks for.
pub fn sought_host(log: &Log) -> Option<&str> {
    let all = log.facts.get("cluster_address")?.split(',').map(str::trim).map(id::host_of);
    all.filter(|host| id::is_telling(host)).find(|host| !is_own_host(log, host))
}

/// Is this the node of the log itself? A list may have names where the log tells addresses, and most nodes are called
/// like their host.
fn is_own_host(log: &Log, host: &str) -> bool {
    let name = host.split('.').next().unwrap_or(host);
    log.identity.addresses.iter().any(|(_, fact)| fact.value == host) || log.is_of(name) || log.is_of(host)
}

/// The hosts at which the node of a log says that it is.
fn own_hosts(log: &Log) -> impl Iterator<Item = &str> {
    let told = ["listen_address", "node_address"].into_iter().filter_map(|fact| log.facts.get(fact)).map(id::host_of);
    told.filter(|host| id::is_telling(host))
}

/// The named members that these logs have seen at a host, with the time since which.
fn told_names<'l>(
    names: &NamesById<'l>,
    logs: impl Iterator<Item = &'l Log>,
    host: &str,
) -> impl Iterator<Item = (NaiveDateTime, &'l str)> {
    let told = logs.flat_map(move |log| log.identity.peers.of(host).map(move |fact| (log, fact)));
    told.filter_map(move |(log, fact)| {
        Some((fact.from(&log.clock).unwrap_or(NaiveDateTime::MIN), names.of(log, &fact.value)?))
    })
}

/// Who came last before the moment, else first after it.
fn holder<'l>(all: impl Iterator<Item = (NaiveDateTime, &'l str)>, moment: Option<NaiveDateTime>) -> Option<&'l str> {
    let (before, after): (Vec<_>, Vec<_>) = all.partition(|(from, _)| moment.is_none_or(|moment| *from <= moment));
    before
        .into_iter()
        .max_by(|left, right| left.0.cmp(&right.0).then(right.1.cmp(left.1)))
        .or_else(|| after.into_iter().min())
        .map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::identity::EventLine;
    use crate::log::parse::event::Event;

    /// The log of a node that connects to these peers and tells this address as its own.
    fn log_of(name: &str, peers: &str, own: &str) -> Log {
        let mut log = Log { stem: name.to_owned(), ..Log::default() };
        let place = EventLine { file: 0, line: 1, time: None, before: None, text: b"", inner: &[] };
        let connects = Event::Connecting { group: "shop".into(), peers: peers.into() };
        for event in [connects, Event::OwnAddress { address: own.into() }] {
            log.facts.observe(&event);
            log.identity.observe(&event, &place);
        }
        log
    }

    #[test]
    fn a_node_does_not_look_for_itself() {
        let all = "10.0.0.11:,10.0.0.12:,10.0.0.13:";
        let sought = |log: &Log| sought_host(log).map(str::to_owned);
        assert_eq!(sought(&log_of("error", all, "tcp://10.0.0.11:4567")).as_deref(), Some("10.0.0.12"));
        assert_eq!(sought(&log_of("error", all, "tcp://10.0.0.12:4567")).as_deref(), Some("10.0.0.11"));
        assert_eq!(sought(&log_of("error", "10.0.0.11:", "tcp://10.0.0.11:4567")), None);
        assert_eq!(sought(&log_of("db1", "db1.shop:,db2.shop:", "")).as_deref(), Some("db2.shop"));
    }
}
