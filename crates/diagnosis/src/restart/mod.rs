//! Decides whether a node can be restarted: the cluster can do without it, and it will start and join again.
//!
//! Invariant: a restart is allowed only if there is no [`Objection`], and evidence that is missing is one. `members` asks
//! the model about the cluster and the data, `clients` looks for a member that can take over, `files` asks `readiness` about
//! the next start and the next boot, and `unproven` finds what none of them can judge.

mod clients;
mod files;
mod members;
mod text;
mod unproven;

use chrono::{DateTime, Utc};
use galera_rca_model::cluster::data_history::Reason;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::identity::id::{host_of, looks_like_ip_address};
use galera_rca_model::log::Log;
use galera_rca_model::quorum_log::MemberActivity;
use galera_rca_model::state::OperationalState;
use galera_rca_node::catalog::Catalog;
use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_readiness::Readiness;
use galera_rca_readiness::setting_line::unix_time;
use galera_rca_text::node_id::NodeId;

pub use self::clients::{Limit, LimitCause, Service};
use crate::check::{NodeConfig, NodeEvidence};
use crate::inputs::AnalysisOptions;

/// What is restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restart {
    Service,
    Host,
}

/// Whether a node can be restarted, and what the evidence shows beyond that.
#[derive(Clone, Debug, Default)]
pub struct Answer {
    /// The refusals come first. The node can be restarted if there is none.
    pub objections: Vec<Objection>,
    /// What would be an objection to a restart of the host.
    pub at_boot: Vec<Objection>,
    pub coverage: Coverage,
}

/// What the evidence shows about the cluster during the restart.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Coverage {
    /// The node has no clients to hand over.
    #[default]
    Node,
    /// The cluster keeps its quorum. No other member was asked whether it accepts clients. The node itself has this limit.
    Quorum(Option<Limit>),
    /// These members can take the clients of the node.
    Clients(Vec<NodeId>),
}

/// A reason not to restart a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Objection {
    Refusal(Refusal),
    Doubt(Doubt),
}

/// Something that makes a restart unsafe. Strings are not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The node's server runs, and is not Synced.
    NotSynced(OperationalState),
    /// No other data node is in its primary component, or was when it left.
    LastMember,
    /// All other members have `pc.weight` 0, so they lose quorum even after a graceful leave.
    OnlyWeight,
    /// The node is stopped, and no other node serves.
    NoPrimaryComponent,
    MemberMissing(NodeId),
    MemberBusy(NodeId, MemberActivity),
    /// The member has stopped responding, and is about to be dropped.
    MemberSuspected(NodeId),
    /// A connection from the node to the group port of the member has failed. The fault can be on either side.
    MemberUnreachable(NodeId),
    /// The member reaches another one only through a third.
    MemberNeedsRelay(NodeId),
    SeveralComponents,
    UniqueData(Reason),
    /// This member lacks writes of the cluster, and could be the donor.
    MemberLacksWrites(NodeId),
    /// All other members with data give clients less than the node does.
    NoMemberForClients(Vec<Limit>),
    UnitMasked,
    /// The unit runs this script, which is missing or not executable.
    StartScript(&'static str),
    /// The running server has a plugin for encryption keys, and the option files have none.
    KeyPluginRemoved,
    /// A finding of the configuration check `check_id` keeps the node out.
    Obstacle {
        check_id: &'static str,
        cause: String,
    },
    /// The option files change a value that all members must share.
    ChangedSetting {
        name: String,
        configured: String,
        running: String,
    },
    /// No entry of `wsrep_cluster_address` accepts a connection.
    NoPeerListens,
    /// The next start would use only TLS among members without it.
    OnlyTls,
    /// The next start would use no TLS among members that require it.
    OnlyPlaintext,
    /// The certificate fails with `error` against the CA file that the server of `holder` has loaded.
    UntrustedCertificate {
        holder: NodeId,
        ca_file: String,
        error: String,
    },
}

/// Something that the evidence does not show. Strings are not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    UnreadInput(String),
    /// The evidence has no node of that name.
    NoSuchNode,
    /// Neither a status query nor a process list shows the state of the server, for this reason if one is known.
    StateNotObserved(Option<String>),
    /// The log of a stopped node lacks its last view.
    ViewNotLogged,
    /// The log of a running node lacks the present view, so it does not show the states of the other members.
    MembersNotAsked,
    /// The members that were asked give clients less than the node does, or could not be compared with it.
    NoMemberForClients(Vec<Limit>),
    /// The log of a stopped node does not reach back to its last membership, or lacks lines since.
    MembershipNotLogged,
    /// A member that the log does not name was joining in the last view.
    UnnamedJoiner,
    /// This member was missing when the node left, so it may have been bootstrapped without the node's writes.
    MemberMissedWrites(NodeId),
    /// No server of the node's last view is seen to have run since, so the cluster may have been formed from other data.
    NoSurvivingMember,
    /// The stopped node has a table of another engine than InnoDB, or has run without Galera before an IST.
    UnreplicatedRows,
    MayHaveUniqueData,
    /// A bootstrap may have created a second primary component, which the logs of the other members would show.
    UnseenFork {
        is_running: bool,
    },
    /// The option files or the facts about the host are incomplete.
    FilesNotCollected,
    /// A finding of the configuration check `check_id` may keep the node out.
    PossibleObstacle {
        check_id: &'static str,
        cause: String,
    },
    /// A setting is newer than the last good start, and no check covers it. `text` has its value and its place.
    UnprovenSetting {
        name: String,
        text: String,
    },
    /// Nothing shows that a start can open the resource with this name.
    UnprovenResource(String),
    /// This file with encryption keys is newer than the last good start.
    NewKeyFile(String),
    /// systemd has no unit for the server, or has rejected its settings.
    UnitNotLoaded,
    /// No entry of `wsrep_cluster_address` is known to lead to a running member.
    NoPeerKnown,
    /// The files end the use of `socket.dynamic`, which hides whether the other members use TLS.
    EncryptionOfPeers,
    /// The files encrypt state transfers, which the last one was not.
    SstEncryptionOfPeers,
    /// Both the certificate and the CA file are newer than the last start.
    LoadedCa,
    /// The certificate or the key is new, and an archive has no key.
    KeyPair,
}

impl Objection {
    /// Returns whether the restart is known to be unsafe.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Refusal(_))
    }

    /// Returns the rule with which `--ignore` accepts the objection, and the name after a colon that selects only this one.
    fn rule(&self) -> Option<(&'static str, Option<&str>)> {
        Some(match self {
            Self::Refusal(Refusal::Obstacle { check_id, .. })
            | Self::Doubt(Doubt::PossibleObstacle { check_id, .. }) => (check_id, None),
            Self::Refusal(Refusal::NoMemberForClients(_)) | Self::Doubt(Doubt::NoMemberForClients(_)) => {
                ("no-member-for-clients", None)
            }
            Self::Doubt(Doubt::MembersNotAsked | Doubt::UnnamedJoiner) => ("members-not-asked", None),
            Self::Doubt(Doubt::EncryptionOfPeers) => ("tls-half-way", None),
            Self::Doubt(Doubt::SstEncryptionOfPeers) => ("sst-encrypted-on-some-nodes", None),
            Self::Doubt(Doubt::UnseenFork { is_running: true }) => ("members-may-differ", None),
            Self::Doubt(Doubt::LoadedCa) => ("tls-reload-unproven", None),
            Self::Doubt(Doubt::UnprovenSetting { name, .. } | Doubt::NewKeyFile(name)) => {
                ("change-unproven", Some(name))
            }
            Self::Doubt(Doubt::KeyPair) => ("change-unproven", Some("tls-key")),
            Self::Doubt(Doubt::UnprovenResource(name)) => ("resource-unproven", Some(name)),
            Self::Doubt(Doubt::UnitNotLoaded) => ("resource-unproven", Some("unit")),
            Self::Doubt(Doubt::NoPeerKnown) => ("resource-unproven", Some("wsrep_cluster_address")),
            _ => return None,
        })
    }

    /// Returns whether one of the values of `--ignore` accepts the objection.
    pub fn is_accepted_by(&self, ignored: &[String]) -> bool {
        let Some((rule, name)) = self.rule() else { return false };
        ignored.iter().any(|own| own == rule || name.is_some_and(|name| own.split_once(':') == Some((rule, name))))
    }
}

impl From<Refusal> for Objection {
    fn from(refusal: Refusal) -> Self {
        Self::Refusal(refusal)
    }
}

impl From<Doubt> for Objection {
    fn from(doubt: Doubt) -> Self {
        Self::Doubt(doubt)
    }
}

/// A node together with all evidence.
#[derive(Clone, Copy)]
struct Subject<'a> {
    model: &'a ClusterModel<'a>,
    evidence: &'a NodeEvidence<'a>,
    node: &'a NodeHistory<'a>,
}

/// Judges a restart of the node `id`.
pub(crate) fn judge(
    model: &ClusterModel<'_>,
    evidence: &NodeEvidence<'_>,
    readiness: &Readiness,
    (id, restart): (&NodeId, Restart),
    options: &AnalysisOptions,
) -> Answer {
    let Some(node) = model.nodes().find(|node| node.id() == *id && !node.is_arbitrator) else {
        return Answer { objections: vec![Doubt::NoSuchNode.into()], ..Answer::default() };
    };
    let subject = Subject { model, evidence, node };

    let mut answer = Answer { at_boot: files::at_boot(subject), ..Answer::default() };
    let mut objections =
        [members::objections(subject, &options.without), files::objections(subject, readiness)].concat();
    if subject.is_seen_serving() {
        match clients::judge(subject, &members::other_data_members(subject)) {
            Ok(coverage) => answer.coverage = coverage,
            Err(objection) => objections.push(objection),
        }
    }
    if restart == Restart::Host {
        objections.append(&mut answer.at_boot);
    }

    for objection in objections {
        if !objection.is_accepted_by(&options.ignored_rules) && !answer.objections.contains(&objection) {
            answer.objections.push(objection);
        }
    }
    answer.objections.sort_by_key(|objection| !objection.is_refusal());
    answer.at_boot.retain(|objection| objection.is_refusal() && !objection.is_accepted_by(&options.ignored_rules));
    answer
}

impl<'a> Subject<'a> {
    fn log(self) -> Option<&'a Log> {
        self.model.log_of(self.node)
    }

    fn configuration(self) -> Option<&'a NodeConfig> {
        self.evidence.configurations.iter().find(|own| own.name == self.node.name)
    }

    /// Returns the value of a variable or status variable on the running server.
    fn variable(self, name: &str) -> Option<&'a str> {
        let snapshots = self.evidence.statuses.snapshots.iter().rev();
        snapshots.filter(|snapshot| snapshot.node == self.node.name).find_map(|snapshot| snapshot.text(name))
    }

    fn catalog(self) -> Option<&'a Catalog> {
        let mut catalogs = self.evidence.files.catalogs.iter();
        catalogs.find(|(node, _)| node == self.node.name).map(|(_, catalog)| &**catalog)
    }

    /// Like [`Self::variable`], but also looks at the settings in the catalog.
    fn setting(self, name: &str) -> Option<&'a str> {
        let of_catalog = || Some(self.catalog()?.of_kind("setting").find(|fact| fact.name == name)?.value.as_str());
        self.variable(name).or_else(of_catalog)
    }

    fn collection_time(self) -> Option<DateTime<Utc>> {
        Some(self.node.live.collection?.at?.utc_or_local().and_utc())
    }

    /// Returns the time of the last start that made the node a member, in seconds since 1970.
    fn good_start_time(self) -> Option<i64> {
        let logged = || unix_time(self.log()?.good_start.as_ref()?.line.time?, self.node);
        let of_uptime = || self.collection_time()?.timestamp().checked_sub(self.variable("uptime")?.parse().ok()?);
        logged().or_else(of_uptime)
    }

    fn running_options(self) -> Option<ProviderOptionSet> {
        self.variable("wsrep_provider_options").map(ProviderOptionSet::parse)
    }

    /// Returns whether the server has answered a query as a member of a primary component.
    fn is_seen_serving(self) -> bool {
        self.node.live.status().is_some_and(|status| status.state.is_available())
    }

    /// Iterates over the other members that have not been removed, including arbitrators.
    fn peers(self) -> impl Iterator<Item = Self> {
        let others = self.model.nodes().filter(move |other| other.name != self.node.name);
        let members = others.filter(move |other| self.model.log_of(other).is_none_or(Log::is_member));
        members.filter(move |other| !self.model.was_removed(other)).map(move |node| Self { node, ..self })
    }

    /// Returns whether `host`, a name or an address that the host of `resolver` uses, is meant to stand for this node.
    fn has_host(self, host: &str, resolver: &NodeConfig) -> bool {
        let is_named = [Some(host), host.split('.').next()].contains(&Some(self.node.name));
        is_named || self.addresses().contains(&host) || self.is_reached_at(host, resolver)
    }

    /// Returns whether `host` leads to an address of this node on the host of `resolver`. Its name alone proves nothing.
    fn is_reached_at(self, host: &str, resolver: &NodeConfig) -> bool {
        let own = self.addresses();
        match resolver.host.resolution(host) {
            Some(resolution) => resolution.value.addresses.iter().any(|address| own.contains(&address.as_str())),
            None => looks_like_ip_address(host) && own.contains(&host),
        }
    }

    /// Returns the addresses at which the node is seen, that its host has, and that it advertises. The last can be a name.
    fn addresses(self) -> Vec<&'a str> {
        let configuration = self.configuration();
        let interfaces = configuration.iter().flat_map(|own| &own.host.addresses).flat_map(|list| &list.items);
        let mut own = Vec::from_iter(self.model.address_seen_by_peers(self.node));
        own.extend(configuration.and_then(|own| own.server.value("wsrep_node_address")).map(host_of));
        own.extend(interfaces.filter(|own| own.value.is_global).map(|own| own.value.address.as_str()));
        own
    }
}
