//! Describes what runs the server on a host, as `collect` saves it in [`SUPERVISION_FILE`].
//!
//! All text in these types comes from the host and is untrusted. The names of the fields and variants are part of the
//! archive format, so a new field needs `#[serde(default)]`.

use serde::{Deserialize, Serialize};

use crate::container::DescriptionLine;

/// The transient systemd unit in which a plan recovers a node's position, so that the result is in the journal.
pub const RECOVERY_UNIT: &str = "mariadb-recover.service";

/// The name of the file in a node directory.
pub const SUPERVISION_FILE: &str = "supervisor.json";

/// The name and the version of the format of that file.
const SCHEMA: &str = "galera-rca/supervisor/1";

#[derive(Serialize)]
struct SupervisionFile<'a> {
    schema: &'static str,
    #[serde(flatten)]
    content: &'a Supervision,
}

/// The server process of a host, and the cluster manager's resource for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Supervision {
    /// `None` if no server is running, or if the host has several.
    pub process: Option<ServerProcess>,
    pub pacemaker: Option<PacemakerResource>,
    /// The path and the text of the file, for citations.
    #[serde(skip)]
    source: (String, String),
}

/// Where a running server comes from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerProcess {
    /// The program names of its parent and of the further ancestors.
    pub parents: Vec<String>,
    /// The last part of the path of its control group, such as `mariadb.service`. Empty if it is unknown.
    pub control_group: String,
}

/// A resource of the agent `ocf:heartbeat:galera`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacemakerResource {
    /// The id of the primitive, which is also part of the names of the agent's node attributes.
    pub name: String,
    /// The id of the promotable clone or of the bundle.
    pub clone: String,
    /// Pacemaker's name for this host.
    pub node: String,
    /// The parameters that are known to be no secrets, each as `NAME=VALUE`.
    pub parameters: Vec<String>,
    /// The timeout of each operation, as in `promote=300s`.
    pub timeouts: Vec<String>,
    /// The constraints on the resource, each with its kind, node and score.
    pub constraints: Vec<String>,
    /// What keeps Pacemaker from starting the server on this host.
    pub holds: Vec<Hold>,
    /// `None` if the state of the cluster could not be read.
    pub has_quorum: Option<bool>,
    /// The state of the resource on all nodes, as this host sees it.
    pub nodes: Vec<PacemakerNode>,
}

/// A state in which Pacemaker does not start a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hold {
    /// Pacemaker is not running on the host.
    PacemakerStopped,
    /// The whole cluster is in maintenance mode.
    ClusterMaintenance,
    NodeMaintenance,
    Unmanaged,
    /// The resource has the target role Stopped.
    Disabled,
    Standby,
    /// A location constraint keeps the resource off the node.
    Banned,
}

/// The state of the resource on one node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PacemakerNode {
    pub name: String,
    pub is_online: bool,
    /// `Promoted` if the server runs, `Unpromoted` if only its position is known, and `None` if the resource is stopped.
    pub role: Option<String>,
    pub fail_count: u64,
    /// The node attributes of the agent without the name of the resource, as in `last-committed=972`.
    pub attributes: Vec<String>,
    /// The failed operations that nobody has cleaned up.
    pub failures: Vec<FailedOperation>,
}

/// An entry of `Failed Resource Actions`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedOperation {
    /// `start`, `promote`, `monitor`, `demote` or `stop`.
    pub operation: String,
    /// Pacemaker's word for how it ended, such as `complete` or `Timed out`.
    pub status: String,
    /// The agent's explanation. May be empty.
    pub reason: String,
    pub time: String,
}

impl Supervision {
    /// Describes a host.
    pub fn new(process: Option<ServerProcess>, pacemaker: Option<PacemakerResource>) -> Self {
        Self { process, pacemaker, ..Self::default() }
    }

    /// Parses `text`, the content of the file `input`. Returns `None` if it has another format.
    pub fn parse(input: &str, text: &str) -> Option<Self> {
        Some(Self { source: (input.to_owned(), text.to_owned()), ..serde_json::from_str(text).ok()? })
    }

    /// Returns the text of the file, with one value on each line.
    pub fn to_json(&self) -> String {
        // Serialization fails only for maps with keys that are not strings, and these types have no maps.
        serde_json::to_string_pretty(&SupervisionFile { schema: SCHEMA, content: self }).unwrap_or_default() + "\n"
    }

    /// Returns the first line of the file that has `value`, or else its first line.
    pub fn cite(&self, value: &impl Serialize) -> DescriptionLine {
        let ((input, text), wanted) = (&self.source, serde_json::to_string(value).unwrap_or_default());
        let (line, text) = (1..).zip(text.lines()).find(|(_, line)| line.contains(&wanted)).unwrap_or((1, ""));
        DescriptionLine { input: input.clone(), line, text: text.trim().to_owned() }
    }
}

impl ServerProcess {
    /// Returns whether a unit of the server packages has started the process. Without a known control group, that is
    /// assumed of any child of systemd.
    pub fn is_in_server_unit(&self) -> bool {
        if self.control_group.is_empty() {
            return self.parents.first().is_some_and(|parent| parent == "systemd");
        }
        let has_server_name = ["mariadb", "mysql"].iter().any(|name| self.control_group.starts_with(name));
        has_server_name && self.control_group.ends_with(".service")
    }

    /// Returns whether Docker or Podman has started the process.
    pub fn is_in_container(&self) -> bool {
        self.parents.iter().any(|parent| parent == "conmon" || parent.starts_with("containerd-shim"))
    }
}

impl PacemakerNode {
    /// Returns whether the host is online, and Pacemaker either runs no server there or keeps failing to start one.
    pub fn has_no_member(&self) -> bool {
        match self.role.as_deref() {
            None | Some("Unpromoted") => self.is_online,
            // This attempt may succeed.
            Some("Promoting") => false,
            Some(_) => self.is_online && self.failed_start().is_some(),
        }
    }

    /// Returns the failed start or promotion, unless Pacemaker has promoted the server since.
    pub fn failed_start(&self) -> Option<&FailedOperation> {
        let is_start = |failure: &&FailedOperation| {
            // The agent also reads the position after a demotion, and then starts no server without it.
            matches!(&*failure.operation, "start" | "promote")
                || failure.reason.starts_with("Unable to detect last known")
        };
        self.failures.iter().find(is_start).filter(|_| !self.is_promoted())
    }

    /// Returns whether the server keeps starting, and the agent's first health check keeps failing.
    pub fn keeps_failing_first_check(&self) -> bool {
        self.role.is_some() && self.fail_count > 1 && self.failed_start().is_some_and(FailedOperation::is_first_check)
    }

    /// Returns whether the agents have chosen this node for the bootstrap.
    pub fn is_bootstrap_node(&self) -> bool {
        value_of(&self.attributes, "bootstrap") == Some("true")
    }

    /// Returns whether Pacemaker last found the server there in a primary component.
    pub fn is_promoted(&self) -> bool {
        self.role.as_deref() == Some("Promoted")
    }
}

impl FailedOperation {
    /// Returns whether the server has started, and the agent has then not found it in a primary component.
    pub fn is_first_check(&self) -> bool {
        self.reason == "Failed initial monitor action"
    }

    /// Returns whether the operation took too long. Pacemaker 2.1 writes `Timed Out`, and 3.0 writes `Timed out`.
    pub fn has_timed_out(&self) -> bool {
        self.status.eq_ignore_ascii_case("timed out")
    }
}

impl PacemakerResource {
    /// Returns the location constraint that keeps the resource off the node that Pacemaker calls `node`.
    pub fn ban_of(&self, node: &str) -> Option<&String> {
        self.constraints.iter().find(|constraint| constraint.split(' ').eq(["rsc_location", node, "-INFINITY"]))
    }

    /// Returns whether Pacemaker has quorum and keeps checking the servers, so that `nodes` is up to date.
    pub fn is_monitored(&self) -> bool {
        let is_paused =
            |hold: &Hold| matches!(hold, Hold::ClusterMaintenance | Hold::NodeMaintenance | Hold::Unmanaged);
        self.has_quorum == Some(true) && !self.holds.iter().any(is_paused)
    }

    /// Returns the failed promotion on this host, unless Pacemaker has promoted the server since. Until it does, a
    /// server that runs there may be stopped again at any moment.
    pub fn failed_promotion(&self) -> Option<&FailedOperation> {
        let state = self.own_state().filter(|state| !state.is_promoted())?;
        state.failures.iter().find(|failure| failure.operation == "promote")
    }

    /// Returns the value of a parameter, unless it has the agent's default.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        value_of(&self.parameters, name)
    }

    /// Returns the timeout of an operation as it is configured, such as `300s`.
    pub fn timeout(&self, operation: &str) -> Option<&str> {
        value_of(&self.timeouts, operation)
    }

    /// Returns the state of the resource on this host, if it is known.
    pub fn own_state(&self) -> Option<&PacemakerNode> {
        self.nodes.iter().find(|node| node.name == self.node)
    }
}

fn value_of<'a>(entries: &'a [String], name: &str) -> Option<&'a str> {
    entries.iter().find_map(|entry| entry.strip_prefix(name)?.strip_prefix('='))
}
