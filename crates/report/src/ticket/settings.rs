//! The versions and the main settings of the nodes in a ticket.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The name under which the version of the server is listed.
pub const SERVER_VERSION: &str = "server version";
/// The name under which the version of the provider is listed.
pub const PROVIDER_VERSION: &str = "provider version";
/// The name under which the distribution and the kernel are listed.
pub const OPERATING_SYSTEM: &str = "operating system";

/// The names of the versions.
pub const VERSIONS: [&str; 3] = [SERVER_VERSION, PROVIDER_VERSION, OPERATING_SYSTEM];

/// The server options that are always listed.
pub const SERVER_OPTIONS: [&str; 9] = [
    "wsrep_cluster_name",
    "wsrep_cluster_address",
    "wsrep_sst_method",
    "wsrep_sst_donor",
    "wsrep_slave_threads",
    "wsrep_gtid_mode",
    "wsrep_osu_method",
    "binlog_format",
    "innodb_autoinc_lock_mode",
];

/// The provider options that are always listed.
pub const PROVIDER_OPTIONS: [&str; 8] = [
    "gcache.size",
    "gcache.recover",
    "gcs.fc_limit",
    "evs.suspect_timeout",
    "evs.inactive_timeout",
    "gmcast.segment",
    "pc.weight",
    "socket.ssl",
];

/// The known versions and main settings of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeSettings {
    pub node: String,
    /// One line of the form `name = value` for each. A status snapshot takes precedence over the log, the command of a
    /// container and the option files, in that order.
    pub text: Vec<String>,
    /// The names of the options that another node sets, and this one does not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_set: Vec<String>,
}

impl NodeSettings {
    /// Returns the value of a setting, or of one of the [`VERSIONS`].
    pub fn value(&self, name: &str) -> Option<&str> {
        self.text.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(" = "))
    }
}

/// Iterates over the names of the versions and main settings, in the order in which they are shown.
pub fn names<'a>() -> impl Iterator<Item = &'a str> {
    VERSIONS.into_iter().chain(SERVER_OPTIONS).chain(PROVIDER_OPTIONS)
}
