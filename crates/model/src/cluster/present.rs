//! Decides in which state each node is at the end of the evidence.
//!
//! A log can prove that its server ended, but never that it is still running. A node that was available at the end of
//! its log is therefore `Unknown` unless something else shows that it is alive.

use galera_rca_log::keyword_enum;

use super::live::ProcessProbe;
use super::waiting::{Absence, MissingMember, RecoveryWait};
use super::{Basis, ClusterModel, NodeHistory, StateInterval};
use crate::log::Log;
use crate::state::OperationalState;

keyword_enum! {
    /// Evidence that a server is still alive. The content of its own log can never prove that.
    pub enum Liveness {
        /// Its process runs on this machine.
        Process,
        /// Its log file is still growing.
        GrowingLog,
        /// Another member would have logged the loss of this node, and has not.
        Peer,
        /// It answered a status query.
        Status,
    }
}

/// What the evidence proves about the state of one node at its end.
#[derive(Clone, Copy, Debug)]
pub struct PresentState {
    pub state: OperationalState,
    /// If `state` is `Unknown`, the last state that the node was seen in.
    pub last_state: Option<OperationalState>,
    pub alive: Option<Liveness>,
    /// The node's own log or status is among the inputs.
    pub has_own_evidence: bool,
    /// The number of lines that journald dropped after the last logged state.
    pub suppressed_lines: Option<u64>,
    /// The server may have ended or changed its state since its last line, which only a command on the node can show.
    pub needs_check: bool,
}

/// What the nodes with evidence of their own can show about the others.
struct Witnesses<'a> {
    /// Some node is in service, and would have logged a change of another one.
    is_watching: bool,
    /// The awaited members whose servers are down. Empty if some node is in service.
    refusing: Vec<&'a str>,
    /// The log, if any, of each node that was last seen in service and has missed no loss of a member.
    logs: Vec<Option<&'a Log>>,
}

impl PresentState {
    /// Creates a state that the node's own evidence proves.
    pub fn new(state: OperationalState) -> Self {
        Self {
            state,
            last_state: None,
            alive: None,
            has_own_evidence: true,
            suppressed_lines: None,
            needs_check: false,
        }
    }
}

impl NodeHistory<'_> {
    /// Returns the last state, unless it comes from a log whose lines are in reverse order. `log` is the node's own.
    pub fn reliable_state(&self, log: &Log) -> Option<&StateInterval> {
        self.current().filter(|current| !log.is_reversed() || current.basis == Basis::Live)
    }
}

impl<'a> ClusterModel<'a> {
    /// Iterates over the nodes about which there is any evidence, with their states, ordered by cluster and name.
    pub fn present_states(&self) -> impl Iterator<Item = (&NodeHistory<'a>, PresentState)> {
        let states = self.present_states.get_or_init(|| self.decide_present_states());
        self.nodes().zip(states).filter_map(|(node, state)| Some((node, (*state)?)))
    }

    /// Returns the names of the members for which `pc.recovery` waits, and whose servers are down.
    pub fn awaited_members_that_refuse_connections(&self) -> Vec<&str> {
        let missing = self.recovery_waits().into_iter().flat_map(|wait| wait.missing);
        missing.filter(|member| member.absence == Absence::Down).map(|member| member.name).collect()
    }

    fn decide_present_states(&self) -> Vec<Option<PresentState>> {
        let mut confirmed = self.confirmed_by_peers();
        // Members that have died together still confirm each other.
        let awaited = self.awaited_members_that_refuse_connections();
        confirmed.retain(|(_, name)| !awaited.contains(name));

        let mut states = Vec::new();
        for node in self.nodes() {
            states.push(match self.log_of(node) {
                Some(log) => Some(self.state_with_log(node, log, confirmed.contains(&(node.cluster, node.name)))),
                None => observed_state(node),
            });
        }

        // The state in which the peers last saw a node holds only if one of them would have logged a change.
        let is_watching = states.iter().flatten().any(|present| present.state.is_available());
        let refusing = if is_watching { Vec::new() } else { awaited };
        let witnesses = Witnesses { is_watching, refusing, logs: self.logs_of_witnesses(&states) };
        for (node, state) in self.nodes().zip(&mut states).filter(|(_, state)| state.is_none()) {
            *state = self.state_from_witnesses(node, &witnesses);
        }
        states
    }

    /// Returns the value of [`Witnesses::logs`]. `states` are in the order of the nodes.
    fn logs_of_witnesses(&self, states: &[Option<PresentState>]) -> Vec<Option<&'a Log>> {
        let was_serving = |present: PresentState| present.last_state.unwrap_or(present.state).is_available();
        let serving = self.nodes().zip(states).filter(|(_, present)| present.is_some_and(was_serving));
        let mut logs = Vec::from_iter(serving.map(|(node, _)| self.log_of(node)));
        logs.retain(|log| log.is_none_or(|log| self.missed_loss(log).is_none()));
        logs
    }

    /// Returns the state of a node that only its peers show, or `None` if they show no state either.
    fn state_from_witnesses(&self, node: &NodeHistory<'_>, witnesses: &Witnesses<'_>) -> Option<PresentState> {
        let current = node.current()?;
        let seen = PresentState { has_own_evidence: false, ..PresentState::new(current.state) };
        if matches!(seen.state, OperationalState::Unreachable | OperationalState::Disconnected) {
            return Some(seen);
        }
        if witnesses.refusing.contains(&node.name) {
            return Some(PresentState { state: OperationalState::Unreachable, ..seen });
        }

        // A component that was bootstrapped without the node has never missed it.
        let lacks_node =
            |log: &Log| log.end_time() > current.start.at && self.is_in_last_view(log, node.name) == Some(false);
        let is_left_behind = !witnesses.logs.is_empty() && witnesses.logs.iter().all(|log| log.is_some_and(lacks_node));
        if witnesses.is_watching && !is_left_behind {
            return Some(seen);
        }

        let last_state = (!is_left_behind).then_some(seen.state);
        Some(PresentState { state: OperationalState::Unknown, last_state, ..seen })
    }

    /// Returns the last state of a node whose server log is `log`, whether or not that state still holds.
    fn logged_state(&self, node: &NodeHistory<'_>, log: &Log) -> PresentState {
        let Some(current) = node.reliable_state(log) else { return PresentState::new(OperationalState::Unknown) };
        let (mut logged, source) = (PresentState::new(current.state), &self.logs[current.start.log]);
        match (current.state, self.process_of(current)) {
            (OperationalState::Synced, _) if !log.is_member() => logged.state = OperationalState::Standalone,
            (OperationalState::Unknown, Some(process)) => {
                logged.suppressed_lines = source.hidden_state(process).map(|(_, lines)| lines);
            }
            (OperationalState::Joining | OperationalState::Disconnected, _) if current.basis == Basis::PeerLog => {
                logged.alive = Some(Liveness::Peer);
            }
            _ => {}
        }
        logged
    }

    /// Changes an available state to `Unknown` unless there is a sign that the server is alive. `is_watched` means that
    /// a running peer would have logged the loss of the node.
    fn state_with_log(&self, node: &NodeHistory<'_>, log: &Log, is_watched: bool) -> PresentState {
        let logged = self.logged_state(node, log);
        if node.live.status().is_some() {
            return PresentState { alive: Some(Liveness::Status), ..logged };
        }
        if logged.alive.is_some() || logged.state.has_ended() {
            return logged;
        }

        let has_logged_state = logged.state != OperationalState::Unknown;
        let is_member = logged.state.is_available() || !has_logged_state;
        let is_log_complete = logged.suppressed_lines.is_none();
        let is_from_peer = node.current().is_some_and(|current| current.basis == Basis::PeerLog);

        // Each sign of life, and whether it also shows that the last logged state still holds.
        let (alive, is_state_current) = match node.live.probe {
            _ if log.is_growing && is_log_complete => (Some(Liveness::GrowingLog), true),
            _ if is_member && is_watched && is_log_complete => (Some(Liveness::Peer), true),
            // If only a peer has shown the state, the lines that would show a later change may have been rotated away.
            Some(ProcessProbe::WritesLog) => (Some(Liveness::Process), has_logged_state && !is_from_peer),
            Some(ProcessProbe::GrowingLog) => (Some(Liveness::GrowingLog), is_log_complete),
            Some(ProcessProbe::Running) => (Some(Liveness::Process), false),
            None => (None, false),
        };
        if is_state_current || (alive.is_some() && !is_member) {
            let state = if has_logged_state { logged.state } else { OperationalState::Running };
            return PresentState { state, alive, ..logged };
        }

        let unproven = PresentState { alive, needs_check: true, ..logged };
        if !is_member || !is_log_complete {
            return unproven;
        }

        // `collect` does not ask an arbitrator for its state, but a running one would have met the waiting nodes.
        if node.is_arbitrator && self.is_awaited_without_sign_of_life(node) {
            return PresentState { state: OperationalState::Unreachable, ..unproven };
        }
        let last_state = has_logged_state.then_some(logged.state);
        PresentState { state: OperationalState::Unknown, last_state, ..unproven }
    }

    /// Returns whether the `pc.recovery` of another member waits for a node that is not known to be merely cut off.
    fn is_awaited_without_sign_of_life(&self, node: &NodeHistory<'_>) -> bool {
        let is_gone = |member: &MissingMember<'_>| member.name == node.name && member.absence != Absence::Unreachable;
        let is_awaited = |wait: &RecoveryWait<'_>| wait.missing.iter().any(is_gone);
        self.recovery_waits().iter().any(is_awaited)
    }
}

/// Returns the state of a node without a log, if a status snapshot shows it or its server is known to be down.
fn observed_state(node: &NodeHistory<'_>) -> Option<PresentState> {
    if let Some(status) = node.live.status() {
        return Some(PresentState { alive: Some(Liveness::Status), ..PresentState::new(status.state) });
    }

    let is_down = node.live.is_not_running() || node.present_state() == Some(OperationalState::Down);
    is_down.then_some(PresentState { has_own_evidence: false, ..PresentState::new(OperationalState::Down) })
}
