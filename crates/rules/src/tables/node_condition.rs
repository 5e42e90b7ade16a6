//! The types of the catalog of conditions, which connects log rules, configuration checks, `verify` and the recovery plan.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::read::NODE_CONDITIONS;
use crate::schema::CheckSubject;

/// One condition that a node must meet in order to start, join and serve.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeCondition {
    /// The condition, as a sentence.
    pub requirement: String,
    /// The names of the arguments that a rule passes, such as `PATH`. One in brackets is optional.
    #[serde(default)]
    pub arguments: Vec<String>,
    /// The option that gives the first argument. Its present value is tested, and not the one in the log.
    pub option: Option<String>,
    /// The function that decides it from the facts about a node. Without one, only obstacles and `met_when` do.
    pub decided_by: Option<Decider>,
    /// The command with which a person decides it. A rule can name the condition in a check only if it has one.
    pub check: Option<ManualCheck>,
    /// What is wrong if it is unmet, as the title of a diagnosis. An alternative cause needs it.
    pub title: Option<String>,
    /// What makes it met, as the step of a remedy. An alternative cause without a remedy of its own needs it.
    pub repair: Option<String>,
    /// Whether it concerns both ends of a connection. A log then cannot show which end is at fault, and an obstacle on a
    /// member also keeps other nodes out.
    #[serde(default)]
    pub is_mutual: bool,
    /// Whether only the state transfer needs it, so that the node still starts and connects.
    #[serde(default)]
    pub is_for_transfer: bool,
    /// Whether it also depends on the network between the hosts, which no file shows.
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

/// A read-only command with both of its outcomes. `$1` and `$2` stand for the arguments of the condition.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ManualCheck {
    /// One command, or two on separate lines.
    pub run: String,
    /// The output if the condition is unmet, as a clause.
    pub confirms: String,
    /// The output if it is met, as a clause.
    pub refutes: String,
    pub reads: Option<CheckSubject>,
}

/// Selects the function in `readiness::conditions` that decides a condition, and with it the facts that are gathered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Decider {
    FileExists,
    FileReadable,
    FileWritable,
    FileSystemWritable,
    /// The sandbox of the unit does not hide the path.
    PathVisible,
    Space,
    Inodes,
    GcacheFits,
    ProgramInstalled,
    SstScriptInstalled,
    /// No option file and no argument of the unit has the option, or has it with the refused value.
    OptionUnset,
    /// No provider option has the refused value.
    ProviderValue,
    SameClusterName,
    AddressLocal,
    NameResolves,
    PortFree,
    /// The group ports accept a connection.
    GroupPortOpen,
    /// The group ports accept or refuse a connection, so no packet is dropped.
    GroupPortAnswers,
    PrimaryExists,
    SinglePrimary,
    ClusterComplete,
    ServerRunning,
    Tls(TlsAspect),
}

/// What is decided about the TLS files of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TlsAspect {
    CertificateFormat,
    KeyFormat,
    KeyPassword,
    KeyPair,
    Expiry,
    ValidityStart,
    Strength,
    Usage,
    Trust,
}

impl Decider {
    /// Returns whether it concerns the state of the servers, which shows a failure but not its cause.
    pub fn is_about_state(self) -> bool {
        matches!(self, Self::PrimaryExists | Self::SinglePrimary | Self::ClusterComplete | Self::ServerRunning)
    }
}

impl NodeCondition {
    /// Returns whether a rule may pass so many arguments.
    pub(crate) fn accepts_argument_count(&self, count: usize) -> bool {
        let required = self.arguments.iter().filter(|name| !name.starts_with('[')).count();
        (required..=self.arguments.len()).contains(&count)
    }
}

/// Splits text such as `space {datadir}` into the id of a condition, its entry and its arguments. Returns `None` if the
/// catalog has no such condition.
pub fn parse_condition(text: &str) -> Option<(&'static str, &'static NodeCondition, Vec<&str>)> {
    let mut words = text.split_ascii_whitespace();
    let (id, condition) = NODE_CONDITIONS.parse().ok()?.get_key_value(words.next()?)?;
    Some((id, condition, words.collect()))
}

impl ManualCheck {
    /// Returns the check of the condition that `text` names, with the arguments in `text`.
    pub(crate) fn of_condition(text: &str) -> Option<Self> {
        let (_, condition, arguments) = parse_condition(text)?;
        let mut check = condition.check.clone()?;
        for (argument, number) in arguments.into_iter().zip(1..) {
            for template in [&mut check.run, &mut check.confirms, &mut check.refutes] {
                *template = template.replace(&format!("${number}"), argument);
            }
        }
        Some(check)
    }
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

/// The facts that prove a condition. All of them include the complete and current option files of the node.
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
