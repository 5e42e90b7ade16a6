//! The state of each node at the end of the logs, and how reports describe it.

use galera_rca_log::keyword_enum;
use galera_rca_model::cluster::live::UnitState;
pub use galera_rca_model::cluster::present::Liveness;
pub use galera_rca_model::cluster::service::{Answer, Sign};
use galera_rca_model::state::OperationalState;
use galera_rca_text::node_id::NodeId;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::history::QuotedLine;
use super::timestamp::ReportTimestamp;

keyword_enum! {
    /// Who requested a server shutdown.
    pub enum ShutdownInitiator {
        /// SIGTERM, whose sender the server does not know.
        Signal,
        /// A user, with the SHUTDOWN statement.
        Operator,
        Systemd,
        /// A failed health check of the container platform.
        Probe,
    }
}

/// The command that shows the state of a running node.
pub const STATE_QUERY: &str = "mariadb -e \"SHOW GLOBAL STATUS LIKE 'wsrep_local_state_comment'\"";

/// The last state of a node that the logs prove.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct NodeStatus {
    pub node: NodeId,
    pub state: OperationalState,
    /// Whether clients can write on the node. Only `yes` and `no` are definite.
    pub serves: Answer,
    /// The evidence on which `serves` rests.
    pub because: Sign,
    /// The end of that evidence. Absent if it has no time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub as_of: Option<ReportTimestamp>,
    /// When the state began, as printed in the log. For `unknown`, the time at which the log ends.
    pub since: Option<ReportTimestamp>,
    /// True if the server was already down at `since`, which is when a peer noticed that or when a start failed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_have_begun_earlier: bool,
    /// What the logs add to `state`, if that alone would mislead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remark: Option<StateRemark>,
    /// True for `garbd`, which has no data and no clients.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_arbitrator: bool,
    /// The line that proves `state` or `last_state`, with a short summary as its text.
    pub proof: Option<QuotedLine>,
    /// False if the node is known only from the logs of other nodes.
    pub own_log: bool,
    /// If `state` is `unknown`, the last state that the node was seen in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_state: Option<OperationalState>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopped_by: Option<ShutdownInitiator>,
    /// The account that requested the shutdown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// For `aborted`: true if the server aborted during startup, before it served any clients.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub startup_failed: bool,
    /// Evidence that the server is still alive, if there is any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alive: Option<Liveness>,
    /// For `unknown`: the number of lines that journald dropped after the last logged state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub suppressed_lines: Option<u64>,
    /// True if the user has declared the node removed, with `--without`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub excluded: bool,
    /// The state of the server's systemd unit, if `collect` has recorded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<UnitState>,
    /// A command that shows what the log does not: whether the server is running, or who stopped it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub run: String,
}

/// A conclusion from the logs that qualifies the state of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum StateRemark {
    /// The server is starting, and has found only nodes without quorum, or none at all.
    AwaitsQuorum,
    /// The log ends during that wait and lacks its timeout, although the other logs continue past it.
    MissedEndOfWait,
    /// The log ends without the loss of the member `peer`, which a running server would have logged.
    MissedLoss { peer: NodeId },
    /// The server is the only member of a primary component that its own start has formed.
    AloneAfterBootstrap,
}

impl NodeStatus {
    /// Creates the status of a node whose own log was read. `proof` is the line that shows `state`.
    pub fn new(node: NodeId, state: OperationalState, proof: Option<QuotedLine>) -> Self {
        let since = proof.as_ref().and_then(|line| line.place.time);
        let (last_state, stopped_by, detail, alive, run) = Default::default();
        Self {
            node,
            state,
            serves: if state.is_available() { Answer::Yes } else { Answer::No },
            because: if proof.is_some() { Sign::OwnLog } else { Sign::Observation },
            as_of: since,
            since,
            may_have_begun_earlier: false,
            remark: None,
            is_arbitrator: false,
            proof,
            own_log: true,
            last_state,
            stopped_by,
            detail,
            startup_failed: false,
            alive,
            suppressed_lines: None,
            excluded: false,
            unit: None,
            run,
        }
    }

    /// Returns whether the node is a member that does not serve clients, or probably does not. A member that only a stall
    /// of its cluster blocks is in service, and one that was removed on purpose is no member.
    pub fn is_out_of_service(&self) -> bool {
        let is_only_blocked = self.because == Sign::OpenFault && self.displayed_state().is_available();
        (self.serves < Answer::Unknown || self.state.has_failed()) && !self.excluded && !is_only_blocked
    }

    /// Returns whether the server was shut down cleanly or, for a node without a log, whether its peers saw it leave as in
    /// a shutdown.
    pub fn has_left_in_order(&self) -> bool {
        self.state == OperationalState::Stopped || (self.state == OperationalState::Disconnected && !self.own_log)
    }

    /// Returns whether the server is joining or shutting down.
    pub fn is_in_transition(&self) -> bool {
        matches!(self.state, OperationalState::Joining | OperationalState::Stopping)
    }

    /// Returns whether the server was waiting for a primary component at the end of its log.
    pub fn awaits_primary(&self) -> bool {
        matches!(self.remark, Some(StateRemark::AwaitsQuorum | StateRemark::MissedEndOfWait))
    }

    /// Returns whether the log ends during that wait, so that the server is probably down.
    pub fn has_missed_end_of_wait(&self) -> bool {
        self.remark == Some(StateRemark::MissedEndOfWait)
    }

    /// Returns a member whose loss the node would have logged if it were still running.
    pub fn missed_loss(&self) -> Option<&NodeId> {
        match &self.remark {
            Some(StateRemark::MissedLoss { peer }) => Some(peer),
            _ => None,
        }
    }

    /// Returns whether Pacemaker keeps starting and stopping the server, so that `state` is only that of one moment.
    pub fn is_in_restart_loop(&self) -> bool {
        self.because == Sign::RestartLoop
    }

    /// Returns true if the node's log does not record the end of the process and nothing shows that it is alive.
    pub fn may_be_dead(&self) -> bool {
        self.own_log && self.alive.is_none() && !self.state.has_ended()
    }

    /// Returns true if the node does not prevent the verdict "healthy": it serves clients, it was stopped, left or runs
    /// standalone on purpose, it is excluded, or its log was not provided.
    pub fn is_healthy(&self) -> bool {
        let is_intentional = matches!(
            self.state,
            OperationalState::Stopped | OperationalState::Disconnected | OperationalState::Standalone
        ) && !self.may_be_dead();
        self.excluded || !self.own_log || self.state.is_available() || is_intentional
    }

    /// Returns the state in which the node served clients when its own log ended, if nothing else is known about it.
    /// This is the normal case for a running server, because an idle server logs nothing.
    pub fn available_state_at_log_end(&self) -> Option<OperationalState> {
        let is_unproven = self.own_log && self.state == OperationalState::Unknown && self.suppressed_lines.is_none();
        self.last_state.filter(|last| is_unproven && last.is_available())
    }

    /// Returns whether the node's own evidence ends with it Synced and serving, and nothing qualifies that.
    pub fn is_plainly_serving(&self) -> bool {
        let is_synced = self.own_log && self.displayed_state() == OperationalState::Synced;
        is_synced && self.serves >= Answer::Probably && self.remark.is_none() && !self.is_arbitrator
    }

    /// Returns the state in which a peer last saw a node that has no log serving clients, if nothing confirms it now.
    fn state_seen_by_peer(&self) -> Option<OperationalState> {
        self.last_state.filter(|last| !self.own_log && last.is_available())
    }

    /// Returns the state that reports show: [`Self::available_state_at_log_end`] if there is one, and `state`
    /// otherwise.
    pub fn displayed_state(&self) -> OperationalState {
        self.available_state_at_log_end().unwrap_or(self.state)
    }

    /// Describes the state, its start time and a qualifier, as in `down since 07:49:14 (crashed)`. The date is included
    /// unless it is that of `end`, the end of the logs.
    pub fn describe(&self, end: Option<ReportTimestamp>) -> String {
        if self.is_in_restart_loop() || self.has_missed_end_of_wait() || self.is_member_without_service() {
            return self.describe_briefly();
        }
        let is_unknown = self.state == OperationalState::Unknown;
        if let Some((last, at)) = self.state_seen_by_peer().zip(self.since) {
            return format!(
                "{} at {} (seen by a peer)",
                last.display_parts().0,
                at.format_relative_to(end.unwrap_or(at))
            );
        }
        if self.available_state_at_log_end().is_some() || (is_unknown && !self.own_log) {
            return self.describe_briefly();
        }
        let preposition = if self.state == OperationalState::Stopped { "at" } else { "since" };
        let time = self
            .since
            .filter(|_| !is_unknown)
            .map(|since| end.map_or_else(|| since.format_date_time(), |end| since.format_relative_to(end)));
        // The view without an unreachable node is installed some seconds after its last message.
        let is_from_view = self.state == OperationalState::Unreachable
            || (self.state == OperationalState::NonPrimary && !self.own_log);
        let bound = if self.may_have_begun_earlier || is_from_view { " or earlier" } else { "" };
        let since = time.map_or_else(String::new, |time| format!(" {preposition} {time}{bound}"));
        format!("{}{since}{}", self.state_name(), parenthesized(&self.qualifier()))
    }

    /// Describes a node without a log for a reader who must not rely on its last state, because no peer is left that would
    /// have logged a change. Returns `None` unless a peer saw it serving clients or without quorum.
    pub fn describe_last_sighting(&self, end: Option<ReportTimestamp>) -> Option<String> {
        let without_quorum = self.last_state.filter(|last| !self.own_log && *last == OperationalState::NonPrimary);
        let last = self.state_seen_by_peer().or(without_quorum)?.display_parts().0;
        let time = self.since.map(|at| format!(" around {}", at.format_relative_to(end.unwrap_or(at))));
        Some(format!("state unknown (no log; a peer saw it {last}{})", time.unwrap_or_default()))
    }

    /// Describes the state without the time.
    pub fn describe_briefly(&self) -> String {
        if self.is_in_restart_loop() {
            return "started and stopped by Pacemaker in a loop".to_owned();
        }
        if self.has_missed_end_of_wait() {
            return "probably down (the log ends during a start)".to_owned();
        }
        match self.because {
            Sign::NotResponding => return "not responding, although it is still a member".to_owned(),
            Sign::ClosedClientPort => return "a member, but its client port is closed".to_owned(),
            _ => {}
        }
        if let Some(last) = self.available_state_at_log_end() {
            return match self.missed_loss() {
                None if self.because == Sign::SeenByPeer => format!("{} (seen by a peer)", last.display_parts().0),
                Some(member) => format!("probably down (the log ends without the loss of {member})"),
                None => format!("{} at the end of the log", last.display_parts().0),
            };
        }
        if let Some(last) = self.state_seen_by_peer() {
            return format!("{} (seen by a peer)", last.display_parts().0);
        }
        if !self.own_log && self.last_state == Some(OperationalState::Joining) {
            return "last seen joining (no log)".to_owned();
        }
        let (state, detail) = (self.state_name(), self.state.display_parts().1);
        let detail = if !self.own_log && self.state == OperationalState::Unknown { "no log" } else { detail };
        format!("{state}{}", parenthesized(detail))
    }

    /// Returns whether the node is in a primary component, and its clients cannot use it all the same.
    pub fn is_member_without_service(&self) -> bool {
        matches!(self.because, Sign::NotResponding | Sign::ClosedClientPort)
    }

    fn state_name(&self) -> &'static str {
        match self.state {
            OperationalState::Killed if self.serves != Answer::No => "probably down",
            OperationalState::Joining if self.awaits_primary() => "waiting for quorum",
            state => state.display_parts().0,
        }
    }

    /// Returns the text that [`Self::describe`] puts in parentheses: who stopped the server, how it failed, or how
    /// certain the state is. May be empty.
    pub fn qualifier(&self) -> String {
        match (self.stopped_by, self.alive) {
            (Some(ShutdownInitiator::Operator), _) => format!("by {}", self.detail.as_deref().unwrap_or("an operator")),
            (Some(ShutdownInitiator::Systemd), _) => "by systemd".to_owned(),
            (Some(ShutdownInitiator::Probe), _) => "after a failed liveness probe".to_owned(),
            // Nearly every shutdown is started by a signal, so naming it adds nothing.
            (Some(ShutdownInitiator::Signal), _) => String::new(),
            _ if let Some(lines) = self.suppressed_lines => format!("journald dropped {lines} lines"),
            _ if self.startup_failed => "startup failed".to_owned(),
            (_, Some(Liveness::Process)) => "process is running".to_owned(),
            (_, Some(Liveness::GrowingLog)) => "log is still growing".to_owned(),
            _ if self.may_be_dead() && self.state != OperationalState::Unknown => "last logged state".to_owned(),
            _ => self.state.display_parts().1.to_owned(),
        }
    }
}

/// Maximum number of nodes that are named in one group. The others are counted.
const MAX_NAMED_NODES: usize = 4;

/// Returns the names of `nodes`. If there are more than five, the last entry counts those after the fourth.
fn limited_names(nodes: &[&NodeStatus]) -> Vec<String> {
    let named = if nodes.len() > MAX_NAMED_NODES + 1 { MAX_NAMED_NODES } else { nodes.len() };
    let mut names: Vec<String> = nodes.iter().take(named).map(|node| node.node.to_string()).collect();
    names.extend((nodes.len() > named).then(|| format!("{} others", nodes.len() - named)));
    names
}

/// Formats the names of `nodes` as a label, such as `node1, node2, node3` or `node1, node2, node3, node4 and 2 others`.
pub fn join_as_label(nodes: &[&NodeStatus]) -> String {
    let names = limited_names(nodes);
    if names.len() < nodes.len() { join_as_prose(nodes) } else { names.join(", ") }
}

/// Formats the names of `nodes` as `node1, node2 and node3`.
pub fn join_as_prose(nodes: &[&NodeStatus]) -> String {
    let names = limited_names(nodes);
    match names.split_last() {
        Some((last, leading)) if !leading.is_empty() => format!("{} and {last}", leading.join(", ")),
        _ => names.concat(),
    }
}

fn parenthesized(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(" ({text})") }
}
