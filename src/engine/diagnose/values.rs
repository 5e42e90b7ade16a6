//! What the placeholders of a rule's texts stand for in one diagnosis: captures, names, facts of the nodes.

use super::blame::Blamed;
use super::diagnosis::Placeholders;
use super::fill;
use super::finding::Finding;
use super::releases::{Running, latest};
use super::story::clean;
use crate::document::place_name;
use crate::engine::cluster::identity::id::host_of;
use crate::engine::cluster::log::Log;
use crate::engine::cluster::whose::{NamesById, host_of_node, sought_host};
use crate::log::parse::version::Version;
use crate::rules::placeholder::FACTS;
use crate::rules::schema::{Blame, CaptureType, RunOn};
use crate::rules::table::CompiledRule;

/// The values for the placeholders of one diagnosis.
pub(super) struct Values<'a> {
    pub names: &'a NamesById<'a>,
    pub logs: &'a [Log],
    pub compiled: &'a CompiledRule,
    pub finding: &'a Finding,
    pub blamed: &'a Blamed,
}

impl Placeholders for Values<'_> {
    fn get(&self, name: &str, place: RunOn) -> Option<(String, CaptureType)> {
        match name {
            "node" => Some((self.blamed.name.clone()?, CaptureType::Text)),
            "observer" => Some((self.observer().to_owned(), CaptureType::Node)),
            "log" => Some((self.log_file(place)?, CaptureType::Path)),
            "release" => Some((self.running()?.server()?.to_string(), CaptureType::Word)),
            "donor_release" => Some((self.running()?.donor()?.to_string(), CaptureType::Word)),
            "peer_address" => {
                self.captured(name).or_else(|| Some((with_group_port(self.peer_host()?), CaptureType::Address)))
            }
            _ => self.captured(name).or_else(|| self.peer(name)).or_else(|| self.fact(name, place)),
        }
    }

    /// A sentence of the rule. A node at fault that the logs don't name is a peer, if the sentence has no words for it.
    fn say(&self, text: &str) -> String {
        let text = text.replace("{node}", &format!("{{node|a peer of {}}}", self.observer()));
        clean(&fill::sentence(&text, &|name| self.get(name, RunOn::This)))
    }

    fn servers(&self) -> Vec<Version> {
        let own = &self.logs[self.blamed.log.unwrap_or(self.finding.log)];
        let cluster = self.logs.iter().filter(|log| log.cluster == own.cluster);
        std::iter::once(own).chain(cluster).filter_map(latest).collect()
    }

    fn place(&self, place: RunOn) -> String {
        let blames_peer = self.compiled.rule.blame == Blame::Peer;
        match place {
            RunOn::This => clean(self.logs[self.finding.log].name()),
            RunOn::Peer if blames_peer => clean(self.blamed.name.as_deref().unwrap_or(place_name(place))),
            other => place_name(other).to_owned(),
        }
    }

    fn nodes(&self, place: RunOn) -> Vec<String> {
        let named = |name| self.get(name, RunOn::This).filter(|(_, kind)| *kind == CaptureType::Node);
        let names = match place {
            RunOn::This => Some(self.logs[self.finding.log].name().to_owned()),
            RunOn::Peer if self.compiled.rule.blame == Blame::Peer => self.blamed.name.clone(),
            RunOn::Peer => named("peer").map(|(name, _)| name),
            RunOn::Donor => named("donor").map(|(name, _)| name),
            RunOn::Joiner => named("joiner").map(|(name, _)| name),
            RunOn::Every | RunOn::Client => None,
        };
        names.iter().flat_map(|names| names.split(", ")).map(clean).collect()
    }
}

impl Values<'_> {
    /// The log of the node on which a command runs, where it was given.
    fn log_file(&self, place: RunOn) -> Option<String> {
        let logs = self.logs;
        let own = || Some(logs[self.finding.log].files.get(self.finding.burst(logs)?.first.file)?.path.clone());
        if place == RunOn::This {
            return own();
        }
        let nodes = self.nodes(place);
        let [node] = nodes.as_slice() else { return None };
        if node == self.observer() {
            return own();
        }
        let log = self.names.first_log(node)?;
        Some(logs[log].files.last()?.path.clone())
    }

    fn running(&self) -> Option<Running<'_>> {
        Some(Running { logs: self.logs, log: &self.logs[self.finding.log], burst: self.finding.burst(self.logs)? })
    }

    fn observer(&self) -> &str {
        self.logs[self.finding.log].name()
    }

    /// Where the other node is: the one that the line or the blame names, else the first one that this node looks for.
    /// A node that is nowhere told with an address has the name of its host, if nobody has set another one.
    fn peer_host(&self) -> Option<&str> {
        let (names, logs, of) = (self.names, self.logs, self.finding.log);
        match (self.capture("peer"), self.blamed.name.as_deref()) {
            (Some(address), _) if address.contains("://") => Some(host_of(address)),
            (Some(id), _) => host_of_node(names, logs, of, id).or_else(|| names.of(&logs[of], id)),
            (None, Some(name)) if self.compiled.rule.blame == Blame::Peer => {
                host_of_node(names, logs, of, name).or(Some(name)).filter(|host| !host.contains([' ', ',']))
            }
            _ => sought_host(&logs[of]),
        }
    }

    fn capture(&self, name: &str) -> Option<&str> {
        let burst = self.finding.burst(self.logs)?;
        let all = burst.hits().flat_map(|hit| &hit.captures);
        all.filter(|(capture, _)| capture == name).map(|(_, value)| value.as_str()).next()
    }

    fn captured(&self, name: &str) -> Option<(String, CaptureType)> {
        let value = self.capture(name)?.to_owned();
        let kind = self.compiled.rule.captures.get(name).copied().unwrap_or_default();
        if name == "peer" || kind == CaptureType::Uuid {
            let named = self.names.of(&self.logs[self.finding.log], &value).map(str::to_owned);
            return Some(named.map_or((value, kind), |named| (named, CaptureType::Node)));
        }
        Some((value, kind))
    }

    fn peer(&self, name: &str) -> Option<(String, CaptureType)> {
        let blames_peer = self.compiled.rule.blame == Blame::Peer;
        (name == "peer" && blames_peer).then(|| self.blamed.name.clone().map(|peer| (peer, CaptureType::Node)))?
    }

    fn fact(&self, name: &str, place: RunOn) -> Option<(String, CaptureType)> {
        let kind = FACTS.iter().find(|(known, _)| *known == name)?.1;
        let blames_peer = self.compiled.rule.blame == Blame::Peer;
        let log = match place {
            RunOn::Peer if blames_peer => self.blamed.log?,
            RunOn::Peer => return None,
            _ => self.finding.log,
        };
        Some((self.logs[log].facts.get(name)?.to_owned(), kind))
    }
}

fn with_group_port(host: &str) -> String {
    if host.contains(':') { format!("[{host}]:4567") } else { format!("{host}:4567") }
}
