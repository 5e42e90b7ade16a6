//! What keeps the start of a joiner from erasing data. Every start can end in an SST, so each has one of these guards.
//! A bootstrap has one too, because a server that waits for it would join without any command.

use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_text::node_id::NodeId;

/// The test on which a start depends. It reads the node when the command is run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StartGuard {
    /// The node has nothing that the cluster lacks, as long as its `grastate.dat` is as the evidence or the plan left it.
    StateFile(ExpectedState),
    /// `galera-rca check --before-restart` reads the node's complete log and its files.
    OwnCheck {
        /// The members that may have been missing when the node left, because the plan has compared their positions.
        without: Vec<NodeId>,
        /// After that comparison, the state with which the node may start if the program is not installed.
        compared_state: Option<ExpectedState>,
    },
    /// The preceding step has shown that the node will join by IST, or else has saved and cleared its data.
    IstTest,
    /// The platform starts the server by itself, so the preceding checks of the plan are all that protects it.
    None,
}

/// What the `grastate.dat` of a node must be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExpectedState {
    /// There is none, because a step has cleared the node. The zero UUID would show that the step was skipped after a vote.
    Cleared,
    /// That of a member of the cluster.
    Member {
        /// The state UUID. If it is unknown, any but the zero UUID passes.
        uuid: Option<String>,
        /// Whether the evidence explains `safe_to_bootstrap: 1`.
        may_be_marked_safe: bool,
        /// Whether the evidence explains a missing file or the zero UUID, which is also the mark of a lost vote.
        may_lack_state: bool,
        /// Whether it may have rows that Galera does not replicate, because of their engine or a filter. No log shows them.
        may_have_local_rows: bool,
        /// The time after which no start may have succeeded. The file does not show a run without Galera.
        unused_since: Option<Timestamp>,
    },
}

/// The servers that must be stopped, or else the command of a bootstrap refuses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoppedPeers {
    Named(Vec<NodeId>),
    /// Those in `wsrep_cluster_address`, which a person inserts because the evidence may not show them all.
    Listed,
}

impl ExpectedState {
    /// Returns the state of a node that has been among other members, in a cluster whose UUID is unknown.
    pub(crate) fn of_any_member() -> Self {
        Self::Member {
            uuid: None,
            may_be_marked_safe: false,
            may_lack_state: false,
            may_have_local_rows: false,
            unused_since: None,
        }
    }
}

impl StartGuard {
    /// Returns the sentence with which FIX introduces the command, after a space. It is empty if that has no test.
    pub(crate) fn lead_in(&self) -> &'static str {
        match self {
            Self::StateFile(_) => " Expect 'done':",
            Self::OwnCheck { .. } => " The check refuses if that could erase its data:",
            Self::IstTest | Self::None => "",
        }
    }
}
