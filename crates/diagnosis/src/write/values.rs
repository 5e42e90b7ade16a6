//! Resolves the placeholders in the text and commands of a log rule for one diagnosis.
//!
//! Values come from the captures of the matched lines, from node names and roles, and from facts that the logs show
//! about each node, such as its data directory. An unknown value is `None`.

use std::path::Path;

use std::collections::BTreeSet;

use galera_rca_document::node_id::NodeId;
use galera_rca_document::run_on_label;
use galera_rca_log::parse::version::Version;
use galera_rca_model::burst::Burst;
use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::cluster::arbitrator::is_arbitrator;
use galera_rca_model::cluster::correlate::resolve::{NodeResolver, first_peer_host, host_of_node, name_of_host};
use galera_rca_model::cluster::service::Sign;
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::id::host_of;
use galera_rca_model::identity::id::is_specific_host;
use galera_rca_model::ids::{LogId, logs_with_ids};
use galera_rca_model::log::Log;
use galera_rca_model::recent::MAX_LOGS;
use galera_rca_model::state::OperationalState;
use galera_rca_readiness::Requirement;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::placeholder::{FACTS, TemplateSegment, parse_template};
use galera_rca_rules::schema::{Blame, CaptureType, RunOn};
use galera_rca_rules::table::CompiledRule;

use crate::matching::blame::BlamedNode;
use crate::matching::rule_match::RuleMatch;
use crate::write::commands::checks::{CommandTarget, Placeholders, TargetNode};
use galera_rca_model::platform::{detect_platform, is_stateful_set_pod};
use galera_rca_model::transfer_peers::TransferPeers;
use galera_rca_model::versions::{RunningVersions, latest_server_version};
use galera_rca_text::fill;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// The ID that the provider logs for a peer that has not completed its first handshake (`gcomm/src/gmcast.cpp`).
const NO_PEER_ID: &str = "00000000-0000";

/// The placeholder values for one diagnosis of a log rule.
pub(crate) struct MatchPlaceholders<'a> {
    names: &'a NodeResolver<'a>,
    model: &'a ClusterModel<'a>,
    logs: &'a [Log],
    compiled: &'a CompiledRule,
    rule_match: &'a RuleMatch,
    blamed: &'a BlamedNode,
    /// The names of all nodes that logged the fault, joined by `", "` for display.
    observers: String,
    /// The donor and joiner at the time of the rule match.
    transfer: TransferPeers<'a>,
}

impl Placeholders for MatchPlaceholders<'_> {
    fn get(&self, name: &str, log: Option<LogId>) -> Option<(String, CaptureType)> {
        let text = |value: String| Some((value, CaptureType::Text));
        let node = |name: &str| Some((name.to_owned(), CaptureType::Node));

        match name {
            "node" => text(self.blamed.joined_names()?),
            "observer" => node(self.observer()),
            "observers" => text(self.observers.clone()),
            "cluster_name_option" => text(self.cluster_name_option()?.to_owned()),
            "log" => Some((self.log_file(log?)?, CaptureType::Path)),
            "write_directory" => match self.directory_of_captured_path() {
                Some(directory) => Some((directory, CaptureType::Path)),
                None => self.get("datadir", log),
            },
            "intended" => Some((self.intended_option()?, CaptureType::Identifier)),
            "member_addresses" => text(self.member_addresses()?),
            "seen_address" => {
                let node = self.model.node_of_log(self.blamed.log?)?;
                Some((self.model.address_seen_by_peers(node)?.to_owned(), CaptureType::Host))
            }
            "address_owner" => text(self.describe_address_owner()?),
            "ended_tense" => {
                let state = self.model.node_of_log(self.rule_match.log)?.present_state()?;
                state.has_ended().then(|| ("was".to_owned(), CaptureType::Text))
            }
            "unproven_death" => text(self.describe_unproven_death()?.to_owned()),
            "member_cluster_name" => text(self.model.last_cluster_name()?.to_owned()),
            "plaintext_members" => text(self.plaintext_members()?),
            "lost_member" => match self.model.members_lost_after(self.rule_match.span(self.model)?.first)[..] {
                [only] => node(only),
                _ => None,
            },
            "peer_addresses" => text(list_addresses(self.rule_match.burst(self.model)?)?),
            "required_addresses" => text(list_addresses(self.model.burst(*self.rule_match.supports.first()?)?)?),
            "exception_text" => {
                let mut captures = self.rule_match.burst(self.model)?.hits().flat_map(|hit| hit.captures());
                let (_, exception) = captures.find(|(name, _)| name == "what")?;
                text(exception.to_string())
            }
            "no_handshake" => (self.capture("peer")? == NO_PEER_ID)
                .then(|| ("the other end never answered".to_owned(), CaptureType::Text)),
            "other_variables" => text(self.describe_other_variables()?),
            "repeated_joins" => text(self.describe_repeated_joins()?),
            "member_provider" => {
                let path = self.other_members().find_map(|log| log.facts.get(LogFact::Provider))?;
                Some((path.to_owned(), CaptureType::Path))
            }
            "release" => Some((self.running_versions()?.server()?.to_string(), CaptureType::Word)),
            "donor_release" => Some((self.running_versions()?.donor()?.to_string(), CaptureType::Word)),
            _ if let Some(capture) = self.typed_capture(name) => Some(capture),
            "peer_address" => Some((with_group_port(self.peer_host()?), CaptureType::Address)),
            "peer" => Some((self.peer()?.join(", "), CaptureType::Node)),
            "donor" | "joiner" => node(self.node_in_role(name)?),
            _ => self.typed_fact(name, log?),
        }
    }

    /// Renders rule text. If the node at fault is unknown, a `{node}` without a default becomes "a peer".
    fn render_text(&self, text: &str) -> String {
        let text = text.replace("{node}", "{node|a peer}");
        sanitize(&fill::fill_text(&text, &|name| self.get(name, Some(self.rule_match.log))))
    }

    fn server_versions(&self) -> Vec<Version> {
        let blamed_log = &self.logs[self.blamed.log.unwrap_or(self.rule_match.log)];
        let cluster = self.logs.iter().filter(|log| log.cluster == blamed_log.cluster);
        std::iter::once(blamed_log).chain(cluster).filter_map(latest_server_version).collect()
    }

    fn may_vote(&self) -> bool {
        // The provider of the series 25.3 calls itself 3.x in some builds.
        let version = self.logs[self.rule_match.log].facts.get(LogFact::ProviderVersion).unwrap_or_default();
        !["2.", "3.", "25."].iter().any(|series| version.starts_with(series))
    }

    fn platform(&self) -> Platform {
        self.target_node(&self.blamed.joined_names().unwrap_or_default()).platform
    }

    fn command_target(&self, on: RunOn) -> CommandTarget {
        let node_names = match on {
            RunOn::This => Some(vec![self.observer().to_owned()]),
            RunOn::Peer => self.peer(),
            RunOn::Donor | RunOn::Joiner => self.node_in_role(run_on_label(on)).map(|name| vec![name.to_owned()]),
            RunOn::Every => None,
            RunOn::Client => return self.client_target(),
        };

        let nodes: Vec<&str> = node_names.iter().flatten().map(String::as_str).collect();
        let targets = if nodes.is_empty() { self.candidate_nodes(on) } else { nodes.clone() };
        let (described, separator) = match on {
            RunOn::Peer if nodes.is_empty() && !targets.is_empty() => (targets.clone(), " or "),
            RunOn::Peer if nodes.is_empty() => (Vec::from_iter(self.unnamed_peer_host()), ", "),
            _ => (nodes.clone(), ", "),
        };
        let description = if described.is_empty() { run_on_label(on).to_owned() } else { described.join(separator) };
        let described_node = if let [name] = described[..] { Some(NodeId::new(name)) } else { None };

        let mut target_nodes: Vec<TargetNode> =
            targets.iter().take(MAX_LOGS).map(|name| self.target_node(name)).collect();
        // If no node other than the observer is known, the list of targets is probably incomplete.
        let is_known = !nodes.is_empty() || targets.iter().any(|name| *name != self.observer());
        let has_all_logs = is_known && target_nodes.iter().all(|node| node.log.is_some());

        target_nodes.sort_by_key(|node| node.log.is_none());
        let primary = if target_nodes.is_empty() { self.target_node("") } else { target_nodes.remove(0) };
        target_nodes.retain(|node| node.log.is_some());

        CommandTarget {
            description: sanitize(&description),
            described_node,
            nodes: nodes.into_iter().map(NodeId::new).collect(),
            primary,
            others: target_nodes,
            has_all_logs,
        }
    }
}

impl<'a> MatchPlaceholders<'a> {
    /// Creates the values from `rule match`, which represents the rule matches of all `observers`.
    pub(crate) fn new(
        model: &'a ClusterModel<'a>,
        compiled: &'a CompiledRule,
        rule_match: &'a RuleMatch,
        blamed: &'a BlamedNode,
        observers: &[NodeId],
    ) -> Self {
        let transfer = rule_match
            .burst(model)
            .map(|burst| TransferPeers::at_burst(&model.logs()[rule_match.log], burst))
            .unwrap_or_default();
        Self {
            names: model.names(),
            model,
            logs: model.logs(),
            compiled,
            rule_match,
            blamed,
            observers: Vec::from_iter(observers.iter().map(NodeId::name)).join(", "),
            transfer,
        }
    }

    /// Returns whether the cause of the rule shows the same values for both, apart from the names of the two nodes. A
    /// different table or option means a different fault.
    pub(crate) fn have_same_cause(&self, other: &Self) -> bool {
        for segment in parse_template(&self.compiled.rule.diagnosis.cause) {
            let TemplateSegment::Placeholder { name, .. } = segment else { continue };
            let value = |values: &Self| values.get(name, Some(values.rule_match.log)).unwrap_or_default().0;
            let (own_value, other_value) = (value(self), value(other));
            let differs_only_in_node = own_value.replace(self.observer(), other.observer()) == other_value;
            if own_value != other_value && !differs_only_in_node {
                return false;
            }
        }
        true
    }

    /// Iterates over the logs of the other data nodes that are in service.
    fn other_members(&self) -> impl Iterator<Item = &'a Log> {
        let nodes = self.model.data_nodes_of(self.logs[self.rule_match.log].cluster);
        nodes
            .filter(|node| node.is_serving() && node.name != self.observer())
            .filter_map(|node| self.model.log_of(node))
    }

    /// Returns the option that sets the cluster name on the node at fault.
    fn cluster_name_option(&self) -> Option<&'static str> {
        let name = self.blamed.joined_names()?;
        let log = self.blamed.log.map(|log| &self.logs[log]);
        Some(if is_arbitrator(&name, log) { "the group option" } else { "wsrep_cluster_name" })
    }

    /// Returns the directory of the captured path, if that path is absolute. The server logs the paths within its data
    /// directory as relative ones.
    fn directory_of_captured_path(&self) -> Option<String> {
        let (path, _) = self.typed_capture("path").filter(|(path, _)| path.starts_with('/'))?;
        Some(Path::new(&path).parent()?.to_str()?.to_owned())
    }

    /// Returns the option that was probably meant by the one that the line rejects.
    fn intended_option(&self) -> Option<String> {
        let rule = &self.compiled.rule;
        let condition = rule.fails.as_ref()?;
        let subject = fill::fill_text(&rule.subject, &|name| self.typed_capture(name));
        let failed = Requirement::new(condition, &subject)?;
        Some(failed.intended_option()?.to_owned())
    }

    /// Returns the known addresses of the other members, sorted and joined by commas.
    fn member_addresses(&self) -> Option<String> {
        let addresses = self.other_members().filter_map(|log| self.address_of_member(log));
        let list = Vec::from_iter(BTreeSet::from_iter(addresses)).join(",");
        (!list.is_empty()).then_some(list)
    }

    /// Returns the address at which the peers see the node of `log`, or else the one that it logs for itself.
    fn address_of_member(&self, log: &Log) -> Option<String> {
        let seen = self.model.address_seen_by_peers(self.model.node(log.cluster, log.name())?);

        // Virtual machines can all have the same address on their first interface.
        let is_unique = |address: &&str| {
            let mut others = self.logs.iter().filter(|other| other.name() != log.name());
            is_specific_host(address) && others.all(|other| other.facts.get(LogFact::NodeAddress) != Some(*address))
        };
        seen.or(log.facts.get(LogFact::NodeAddress).filter(is_unique)).map(str::to_owned)
    }

    /// Says whose address the line names: that of a peer, or that of the observer itself.
    fn describe_address_owner(&self) -> Option<String> {
        let own_address = self.model.address_seen_by_peers(self.model.node_of_log(self.rule_match.log)?);
        if own_address.is_some() && self.capture("peer_address").map(host_of) == own_address {
            return Some("its own address, which points to its own firewall".to_owned());
        }
        Some(self.peer()?.join(", "))
    }

    /// Returns the predicate for an observer whose death is likely but not proven.
    fn describe_unproven_death(&self) -> Option<&'static str> {
        let node = self.model.node_of_log(self.rule_match.log)?;
        match node.present_state()? {
            OperationalState::Unreachable => Some("froze or died"),
            _ if self.model.service_of(node).because == Sign::LostByPeers => Some("probably died"),
            _ => None,
        }
    }

    /// Lists the other members whose group communication does not use TLS.
    fn plaintext_members(&self) -> Option<String> {
        let lacks_tls = |log: &&Log| {
            log.facts.get(LogFact::SslCert).is_none()
                && log.facts.get(LogFact::ListenAddress).is_some_and(|address| address.starts_with("tcp://"))
        };
        let names = Vec::from_iter(self.other_members().filter(lacks_tls).map(Log::name)).join(", ");
        (!names.is_empty()).then_some(names)
    }

    /// Returns the host of a peer whose name is unknown: the address in the line or, if any peer will do, a host that
    /// this node tries to reach.
    fn unnamed_peer_host(&self) -> Option<&str> {
        let contacted_host =
            || self.peer_host().filter(|_| self.compiled.rule.blame == Blame::Own && !self.compiled.rule.transfer);
        self.capture("peer_address").map(host_of).or_else(contacted_host)
    }

    /// Returns the target for a command that runs on a client, which is outside the containers of the cluster.
    fn client_target(&self) -> CommandTarget {
        let platform = Platform { dialect: self.platform().dialect, ..Platform::default() };
        let first = TargetNode { platform, ..self.target_node(self.observer()) };
        CommandTarget {
            description: run_on_label(RunOn::Client).to_owned(),
            primary: first,
            ..CommandTarget::default()
        }
    }

    /// Returns the nodes that a role may refer to when no line names one.
    fn candidate_nodes(&self, on: RunOn) -> Vec<&str> {
        let observer_log = &self.logs[self.rule_match.log];
        let cluster = || logs_with_ids(self.logs).take(MAX_LOGS).filter(|(_, log)| log.cluster == observer_log.cluster);
        let members = cluster().flat_map(|(id, _)| self.model.peers_in_log(id).members.iter().copied());
        let absent = members.filter(|member| !cluster().any(|(_, log)| log.belongs_to(member)));
        let others: BTreeSet<&str> =
            cluster().map(|(_, log)| log.name()).chain(absent).filter(|name| *name != observer_log.name()).collect();
        match on {
            RunOn::Every => [observer_log.name()].into_iter().chain(others).collect(),
            // List the members only if any peer will do, because an unidentified peer at fault need not be a member.
            RunOn::Peer if self.compiled.rule.blame == Blame::Own && others.len() < 5 => others.into_iter().collect(),
            _ => Vec::new(),
        }
    }

    /// Returns a node as a command target. A node without a log is assumed to run on the same kind of platform as the
    /// observer.
    fn target_node(&self, name: &str) -> TargetNode {
        let observer_log = &self.logs[self.rule_match.log];
        let log = if name == observer_log.name() { Some(self.rule_match.log) } else { self.names.first_log(name) };
        let log = log.filter(|log| self.logs[*log].cluster == observer_log.cluster);
        let mut platform =
            log.map_or_else(|| detect_platform(observer_log).without_target(), |log| detect_platform(&self.logs[log]));
        platform.is_arbitrator = is_arbitrator(name, log.map(|log| &self.logs[log]));
        if platform.supervisor == Supervisor::Kubernetes && is_stateful_set_pod(name) {
            platform.target.get_or_insert_with(|| name.to_owned());
        }
        TargetNode { id: NodeId::new(name), log, platform }
    }

    /// Returns the node with the role `donor` or `joiner`: from the captures of the line, else from the transfer at
    /// that time, else the observer if its log shows that role.
    fn node_in_role(&self, role: &str) -> Option<&str> {
        let is_name = self.compiled.rule.captures.get(role) == Some(&CaptureType::Node);
        let from_line = self.capture(&format!("{role}_name")).or(self.capture(role).filter(|_| is_name));
        let (side, opposite) = if role == "donor" {
            (self.transfer.donor, self.transfer.joiner)
        } else {
            (self.transfer.joiner, self.transfer.donor)
        };
        let observer_had_role =
            opposite.is_none() && self.node_fact(LogFact::SstRole, self.rule_match.log) == Some(role);
        from_line.or(side).or(observer_had_role.then(|| self.observer()))
    }

    /// Returns the peer's name: the node at fault if the rule blames a peer, else the node that the line identifies,
    /// else the other side of the state transfer.
    fn peer(&self) -> Option<Vec<String>> {
        if self.compiled.rule.blame == Blame::Peer {
            return self.blamed.is_known().then(|| self.blamed.names().map(str::to_owned).collect());
        }
        let from_capture =
            self.typed_capture("peer").filter(|(_, kind)| *kind == CaptureType::Node).map(|(name, _)| name);
        let at_address = || {
            let (host, burst) = (host_of(self.capture("peer_address")?), self.rule_match.burst(self.model)?);
            name_of_host(self.names, self.logs, self.rule_match.log, host, burst.first.instant())
        };
        let opposite = self.transfer.counterpart(self.observer()).filter(|_| self.compiled.rule.transfer);
        let name = from_capture.or_else(at_address).or(opposite.map(str::to_owned))?;
        (name != self.observer()).then(|| vec![name])
    }

    /// Returns the path of the file that contains the rule match or, for another log, of its latest server file.
    fn log_file(&self, log: LogId) -> Option<String> {
        let files = &self.logs[log].files;
        let file = if log == self.rule_match.log {
            files.get(self.rule_match.burst(self.model)?.first.file)
        } else {
            files.iter().rfind(|file| !file.is_optional || file.prefixed_lines > 0)
        };
        Some(file?.path.clone())
    }

    fn running_versions(&self) -> Option<RunningVersions<'_>> {
        Some(RunningVersions {
            logs: self.logs,
            log: &self.logs[self.rule_match.log],
            burst: self.rule_match.burst(self.model)?,
        })
    }

    /// Returns the name of the node that logged the rule match.
    fn observer(&self) -> &str {
        self.logs[self.rule_match.log].name()
    }

    /// Returns the host of the peer that the line names or that is at fault, else the first host that this node tries
    /// to reach.
    ///
    /// If no log shows an address for the peer, its name is used, because the node name defaults to the host name.
    fn peer_host(&self) -> Option<&str> {
        let (names, logs, observer) = (self.names, self.logs, self.rule_match.log);
        match self.capture("peer") {
            Some(address) if address.contains("://") => Some(host_of(address)),
            Some(id) => host_of_node(names, logs, observer, id).or_else(|| names.name_of_id(&logs[observer], id)),
            None if self.blamed.is_known() && self.compiled.rule.blame == Blame::Peer => {
                let name = self.blamed.single_name()?;
                host_of_node(names, logs, observer, name).or(Some(name)).filter(|host| !host.contains([' ', ',']))
            }
            _ => {
                // Only a peer that is in service can answer a check.
                let listed = &self.model.peers_in_log(observer).configured;
                let member = self.other_members().map(Log::name).find(|name| listed.contains(name));
                member.or_else(|| first_peer_host(&logs[observer]))
            }
        }
    }

    /// Returns the first value of a capture in the rule match's burst. A group member is reduced to its node name.
    fn capture(&self, name: &str) -> Option<&str> {
        let burst = self.rule_match.burst(self.model)?;
        let captures = burst.hits().flat_map(|hit| hit.captures());
        let mut values = captures.filter(|(capture, _)| capture == name).map(|(_, value)| value.as_str());
        let mut value = values.next()?;

        if name == "table" && !value.contains('.') {
            // A query needs the schema, which only some of the lines about a table include.
            value =
                values.find(|other| other.split_once('.').is_some_and(|(_, table)| table == value)).unwrap_or(value);
        }

        // Galera prints group members as `0.0 (db1)`.
        let is_node = self.compiled.rule.captures.get(name) == Some(&CaptureType::Node);
        let member = value.strip_suffix(')').and_then(|value| value.split_once(" (")).map(|(_, name)| name);
        Some(member.filter(|name| is_node && !name.is_empty() && !value.starts_with('-')).unwrap_or(value))
    }

    /// Returns a sentence that names the further variables which the same start has rejected.
    fn describe_other_variables(&self) -> Option<String> {
        let (burst, first) = (self.rule_match.burst(self.model)?, self.capture("variable")?);
        let hits = burst.hits().filter(|hit| hit.instant() == burst.first.instant());
        let others = hits.flat_map(|hit| hit.captures()).filter(|(name, value)| name == "variable" && value != first);
        let names = Vec::from_iter(BTreeSet::from_iter(others.map(|(_, value)| value.as_str())));
        (!names.is_empty()).then(|| format!("Also unknown, and to be corrected or removed: {}.", names.join(", ")))
    }

    /// Returns a sentence about a node at fault that its peers have seen join several times in its present outage.
    fn describe_repeated_joins(&self) -> Option<String> {
        let name = self.blamed.joined_names()?;
        let node = self.model.node(self.logs[self.rule_match.log].cluster, &name)?;
        let intervals = node.intervals_of(node.open_outage()?).iter();
        let joins = intervals.filter(|interval| interval.state == OperationalState::Joining).count();
        (joins > 2).then(|| {
            "It has joined several times without becoming Synced, so its starts probably abort in a loop, as with an unknown option."
                .to_owned()
        })
    }

    /// Returns a capture with its type. A peer id or UUID is replaced by the node name if that is known.
    fn typed_capture(&self, name: &str) -> Option<(String, CaptureType)> {
        let value = self.capture(name).filter(|value| name != "peer" || *value != NO_PEER_ID)?.to_owned();
        let kind = self.compiled.rule.captures.get(name).copied().unwrap_or_default();
        if name == "peer" || kind == CaptureType::Uuid {
            let named = self.names.name_of_id(&self.logs[self.rule_match.log], &value).map(str::to_owned);
            return Some(named.map_or((value, kind), |named| (named, CaptureType::Node)));
        }
        Some((value, kind))
    }

    /// Returns a fact from this log or else from another log of the same node, because the log of a backup tool has few
    /// facts.
    fn node_fact(&self, fact: LogFact, log: LogId) -> Option<&str> {
        let requested_log = &self.logs[log];
        let same_node = self.logs.iter().take(MAX_LOGS).filter(|log| log.name() == requested_log.name());
        [requested_log].into_iter().chain(same_node).find_map(|log| log.facts.get(fact))
    }

    /// Returns a node fact with its type, or `None` if it is unknown or not available as a placeholder.
    fn typed_fact(&self, name: &str, log: LogId) -> Option<(String, CaptureType)> {
        let (kind, fact) = (FACTS.iter().find(|(known, _)| *known == name)?.1, name.parse().ok()?);
        let value = self.node_fact(fact, log)?;
        // These files usually only include others, so they are not where the options are set.
        let is_include_only = fact == LogFact::ConfigFile
            && matches!(value, "/etc/my.cnf" | "/etc/mysql/my.cnf" | "/etc/mysql/mariadb.cnf");
        (!is_include_only).then(|| (value.to_owned(), kind))
    }
}

/// Lists the distinct addresses that the lines of a burst have captured.
fn list_addresses(burst: &Burst) -> Option<String> {
    let captures = burst.hits().flat_map(|hit| hit.captures());
    let addresses = captures.filter(|(name, _)| name.ends_with("address")).map(|(_, address)| address.as_str());
    let list = format_name_list(&Vec::from_iter(BTreeSet::from_iter(addresses)));
    (!list.is_empty()).then_some(list)
}

/// Appends Galera's default group communication port to a host, with brackets around an IPv6 address.
fn with_group_port(host: &str) -> String {
    if host.contains(':') { format!("[{host}]:4567") } else { format!("{host}:4567") }
}
