//! The tags on which the analysis decides. Any other tag of a rule only names a group for other rules.

use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

use crate::tables::read::AREA_TAGS;

/// A property of a rule, a configuration check or a stall rule. Files spell it in kebab case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Tag {
    /// It reports that a server process was killed or died.
    ServerDeath,
    /// It says why a node lost its place in the primary component.
    Departure,
    /// The weights of the members are its cause, and not only a detail.
    QuorumArithmetic,
    /// It reports two primary components at the same time.
    SplitBrain,
    /// It reports automatic restarts by systemd.
    RestartLoop,
    /// Only the resource agent of Pacemaker writes its lines.
    PacemakerAgent,
    /// A backup, a schema change or a batch job causes this stall for as long as it runs.
    RoutineStall,
    /// It delays the commits of the whole cluster. A stall rule has this tag if it holds up the cluster.
    SlowCommits,
    /// It is about a bootstrap that was made, refused or left out.
    Bootstrap,
    /// It reports that servers were started after a full outage, and none of them as a bootstrap.
    MissingBootstrap,
    /// It is about who is a member, which the events of an incident show themselves.
    Membership,
    /// It reports that the data or the definitions of the nodes differ.
    Inconsistency,
    /// It reports the state of an asynchronous replication channel.
    ReplicaChannel,
    /// It reports what the end or the departure of a member does to an operation in progress, such as a state transfer or a
    /// change of view. That is no fault beside another one.
    Interruption,
    /// It reports a table that an SST has not copied.
    IncompleteSst,
    /// It reports that a supervisor has ended a start because of its duration, which says nothing about the next start.
    StartTimeout,
    /// It reports a crash, whose cause is in the server's code unless the rule has a fix.
    Crash,
    /// It is about TLS, so a fix without a restart may replace files that the server must then load.
    Tls,
    /// It does not explain why running members lost contact with each other.
    KeepsContact,
    /// If it is a symptom, an unrecognized line next to it has the reason.
    ReasonNearby,
    /// Its lines have several causes, and its text names the usual one. The confidence is low until facts confirm that.
    SeveralCauses,
    /// It reports that a node is outside the primary component.
    NonPrimary,
    /// It reports that a component has lost its quorum.
    QuorumLost,
    /// It reports a wait for the members of the saved view (`pc.recovery`).
    WaitsForSavedView,
    /// It reports a start whose peers are not in a primary component.
    WaitsForPrimary,
    /// It reports a joiner without a donor.
    NoDonor,
    /// It reports a write-set that could not be applied.
    ApplyError,
    /// It reports the error on which the members voted.
    VoteError,
    /// It reports a statement that a node has skipped after an error.
    IgnoredError,
    /// It reports a server that ended without logging it.
    SilentDeath,
    /// It reports a side effect of the restart of another node.
    RestartEffect,
    /// It reports how a supervisor reacts to a node that does not start, so the reason for that is the real fault.
    SupervisorReaction,
    /// It reports a start to which the peers do not respond, which also explains why they had lost that node.
    UnansweredStart,
    /// It reports a start whose connections all peers refuse, as the host of a stopped server does.
    FoundNoPeer,
    /// It reports that a peer has stopped responding.
    PeerLost,
    /// It reports that connections between nodes fail, so it is over once they work again.
    BrokenLink,
    /// The fault is in the network. One that the paths between the hosts show explains slow and waiting commits.
    NetworkFault,
    /// As a finding in a log, it can keep a running server from answering. As a check, it reports that one did not answer.
    Unresponsive,
    /// It reports a server that has started, and has reached no primary component.
    FoundNoPrimary,
    /// The server finds this mistake only after its state transfer, so a start that fails earlier does not rule it out.
    CheckedAfterJoin,
    /// It reports that a node lacks space, inodes, file descriptors or memory.
    Shortage,
    /// It reports only that a state transfer did not arrive in time, which any other fault of that transfer explains.
    Timeout,
    /// It reports that a node cannot serve without members that are absent. The reason for their absence is the fault.
    MembersAbsent,
    /// It reports a name or an address that belongs to another node, as in a copied option file.
    CopiedIdentity,
    /// A server has refused the login of this program, which says nothing about the cluster.
    OwnLoginRefused,
    /// `collect` could not reach the node.
    NotCollected,
    /// A change to all nodes, such as a CA rotation, has been made on only some of them.
    UnfinishedChange,
    /// It warns of a failure that will come unless somebody acts, such as an expiry, so it is more than advice.
    ComingFault,
    /// As a cause, it reports that garbd has no configuration. As a symptom, it reports that the service of garbd failed.
    ArbitratorSetup,
}

impl Tag {
    /// Returns the tag with this name, or `None` if the analysis does not know it.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::deserialize(StrDeserializer::<Error>::new(name)).ok()
    }

    /// Returns the tags that `rules/tables/areas.toml` gives to everything in an area.
    pub(crate) fn of_area(area: &str) -> impl Iterator<Item = Self> + use<> {
        AREA_TAGS.expect_valid().get(area).into_iter().flatten().copied()
    }
}
