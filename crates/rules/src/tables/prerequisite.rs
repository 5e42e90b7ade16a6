//! The types of the table of prerequisites, which connects log rules, configuration checks and the recovery plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// One condition that a node must meet in order to start and join.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Prerequisite {
    /// The condition, as a sentence.
    pub requirement: String,
    /// Whether it concerns both ends of a connection. A log then cannot show which end is at fault, and an obstacle on a
    /// member also keeps other nodes out.
    #[serde(default)]
    pub is_mutual: bool,
    /// Whether only the state transfer needs it, so that the node still starts and connects.
    #[serde(default)]
    pub is_for_transfer: bool,
    /// Whether it also depends on the network between the hosts, which no fact shows.
    #[serde(default)]
    pub needs_network: bool,
    /// The TLS handshake that fails without it. The table of who accepts whom then decides the node and the file.
    pub handshake: Option<Handshake>,
    /// When a running server notices a repair.
    #[serde(default)]
    pub takes_effect: TakesEffect,
    /// The facts that prove the condition if no check finds an obstacle. `None` if the checks can miss one.
    pub met_when: Option<Proof>,
    /// The log rules whose lines an obstacle causes, although they suggest another cause. Its diagnosis replaces theirs.
    #[serde(default)]
    pub symptoms: Vec<String>,
}

/// A kind of TLS handshake between members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Handshake {
    /// That of group communication and IST.
    Group,
    /// That of the SST script.
    Sst,
}

/// When a repair takes effect on a running server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum TakesEffect {
    AtOnce,
    AfterTlsReload,
    #[default]
    AtNextStart,
}

/// The facts that prove a prerequisite. All of them include the complete and current option files of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Proof {
    /// The file in question is among the option files that were read.
    FileRead,
    /// The server is stopped or still joining, and no option file has the option in question.
    OptionRemoved,
    /// The option files enable Galera.
    GaleraEnabled,
    /// The files give an option another value than the one with which the last start has failed.
    Changed(LoggedOption),
    /// The option files of all nodes are known.
    SettingsAgree,
    /// The server is stopped, and its TLS files are known. A running server may have loaded other files.
    OwnTlsFiles,
    /// The TLS files of all members are known, and each is stopped or presents the certificate on disk.
    AllTlsFiles,
}

/// An option whose value a server logs, so that a later change of its files can be recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoggedOption {
    /// `wsrep_node_address`, together with `ist.recv_bind`.
    NodeAddress,
    /// `wsrep_cluster_address`.
    ClusterAddress,
    /// `wsrep_cluster_name`.
    ClusterName,
    /// `wsrep_sst_method`.
    SstMethod,
    /// The provider option `gmcast.mcast_addr`. Only its removal counts as a change.
    Multicast,
}

impl LoggedOption {
    /// All of these options.
    pub const ALL: [Self; 5] =
        [Self::NodeAddress, Self::ClusterAddress, Self::ClusterName, Self::SstMethod, Self::Multicast];

    /// Returns the name of the option in an option file.
    pub fn name(self) -> &'static str {
        match self {
            Self::NodeAddress => "wsrep_node_address",
            Self::ClusterAddress => "wsrep_cluster_address",
            Self::ClusterName => "wsrep_cluster_name",
            Self::SstMethod => "wsrep_sst_method",
            Self::Multicast => "gmcast.mcast_addr",
        }
    }
}
