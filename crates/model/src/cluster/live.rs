//! Adds what was observed on running hosts and servers to the model: status snapshots, process probes and the state of
//! units and containers.
//!
//! An observation has no time that can be compared with a log, so its order is decided here. It counts as newer than
//! the logs, unless it is a snapshot that contradicts them and may be older; see [`StatusReport::is_newer`]. The
//! evidence that loses is kept in [`LiveEvidence::conflict`], so that reports can show it.

use chrono::{DateTime, TimeDelta};
use galera_rca_log::parse::timestamp::Timestamp;
use galera_rca_log::parse::vocabulary::ProcessEnding;
use galera_rca_node::container::{Container, ContainerState};
use galera_rca_node::storage::Storage;
use galera_rca_node::supervision::{Hold, PacemakerNode, Supervision};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::data_history::crashes::Durability;
use super::{Basis, ClusterModel, Moment, NodeHistory, StateInterval};
use crate::facts::LogFact;
use crate::ids::ClusterId;
use crate::log::Log;
use crate::platform::HostEvidence;
use crate::state::OperationalState;

/// One fact about a node that does not come from a log.
#[derive(Clone, Debug)]
pub struct LiveObservation {
    /// The node's display name.
    pub node: String,
    pub fact: LiveFact,
    /// The line of an input file that shows the fact. `None` for a probe of the local host.
    pub citation: Option<Citation>,
}

/// A line of an input file other than a log. Its text is not escaped.
#[derive(Clone, Debug)]
pub struct Citation {
    pub input: String,
    /// The line number, starting at 1.
    pub line: u64,
    pub text: String,
}

/// What a [`LiveObservation`] shows.
#[derive(Clone, Debug)]
pub enum LiveFact {
    /// The server answered a status query.
    Status(StatusReport),
    /// The host has no server process.
    NotRunning,
    /// Nothing listens on the server's socket. Any server process on the host may belong to another instance.
    NotListening,
    /// The server's socket accepted a connection, but the server did not greet the client.
    NotAnswering,
    /// The client has sent a status query to a running server, and got no reply in time.
    NoReply,
    /// The client port has no listener, or the firewall blocks it for all sources that the other nodes admit.
    ClientPortClosed,
    /// The description of the server's container or pod, taken just before its log was read.
    Container(Box<Container>),
    /// The state of the server's systemd unit. A server can also be started without its unit, so this does not show
    /// whether the server is running.
    Unit(UnitState),
    /// What runs the server on its host.
    Supervision(Box<Supervision>),
    Probe(ProcessProbe),
    /// `collect` has run its commands on the node's host.
    Collection(Collection),
    /// The hosts in the `wsrep_cluster_address` of the node's option files.
    ClusterAddress(Vec<String>),
    /// What the option files and the variables of the server show about the durability of its commits.
    Durability(Durability),
    /// `pc.weight` in the node's option files.
    Weight(u8),
    /// A setting of the node, such as `binlog_ignore_db`, keeps the rows of some databases out of its write-sets.
    RowFilter,
    /// The member UUIDs with which the servers of the node's peers answer on their group ports.
    PeerIds(Vec<String>),
}

/// What `collect` found on a host, besides the logs and the answers of the server.
#[derive(Clone, Debug, Default)]
pub struct Collection {
    /// The time on the host, with its UTC offset.
    pub at: Option<Timestamp>,
    /// The data directory has no `grastate.dat`. It is `false` if the file could not be read.
    pub lacks_state_file: bool,
    /// When `grastate.dat` was last written, in seconds since 1970.
    pub state_file_modified: Option<i64>,
    /// The last time at which the files show a running server, with or without Galera, in the same unit.
    pub last_run_time: Option<i64>,
    /// The databases of users in the data directory or on the running server. `None` if the directory was not listed.
    pub user_databases: Option<Vec<String>>,
    /// Whether a table of a user has another engine than InnoDB, whose rows Galera replicates only while an option says
    /// so. `None` if the files of the tables were not listed.
    pub has_other_engines: Option<bool>,
    pub storage: Storage,
}

impl Collection {
    /// Returns how long before the time `logged` a file of this host was `modified`. The result is negative if that was later.
    pub(crate) fn age_at(&self, modified: i64, logged: Timestamp) -> Option<TimeDelta> {
        // A server that logs no time zone uses that of its host.
        let offset = TimeDelta::seconds(logged.offset.or(self.at?.offset)?.into());
        Some(logged.time - DateTime::from_timestamp(modified, 0)?.naive_utc() - offset)
    }
}

/// The status variables that place a server in the history of its cluster.
#[derive(Clone, Debug)]
pub struct StatusReport {
    /// The result of [`OperationalState::from_status`].
    pub state: OperationalState,
    /// `wsrep_last_committed`.
    pub seqno: Option<i64>,
    /// `wsrep_cluster_state_uuid`.
    pub state_uuid: Option<String>,
    /// `wsrep_local_state_comment` is `Inconsistent`.
    pub is_inconsistent: bool,
    /// `wsrep_desync`, if the settings were queried too.
    pub is_desync_on: Option<bool>,
    /// `wsrep_gcomm_uuid`.
    pub member_id: Option<String>,
    /// `wsrep_cluster_size`, which includes arbitrators. A joiner reports an old view, so this and the next two fields
    /// are empty for it.
    pub cluster_size: Option<usize>,
    /// The entries of `wsrep_incoming_addresses`, without the empty ones of arbitrators.
    pub member_addresses: Vec<String>,
    /// `wsrep_cluster_conf_id`, which counts the primary views since the cluster was last started with a bootstrap.
    pub view_count: Option<i64>,
    /// The snapshot is known to have been taken after the logs were read, as by `collect`.
    pub follows_logs: bool,
    /// `wsrep_last_committed` has grown since an earlier snapshot of the same server process.
    pub is_committing: bool,
}

/// A sign on the local host that the server behind a log is running.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessProbe {
    /// A server process writes to the log, so the log has every line up to now.
    WritesLog,
    /// The process that the log names is running, but the log is a copy or comes from the journal.
    Running,
    /// The log file grew while it was read.
    GrowingLog,
}

/// The state of a server's systemd unit, as `systemctl show` printed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnitState {
    /// The name of the unit, such as `mariadb.service`.
    pub name: String,
    /// The unit is active, or is being started or stopped.
    pub is_active: bool,
    /// The unit is being started, so its server has not yet reported that it is ready.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_starting: bool,
    /// The unit starts at boot.
    pub is_enabled: bool,
    /// The unit cannot be started until it is unmasked.
    pub is_masked: bool,
}

/// The observations of one node.
#[derive(Clone, Debug, Default)]
pub struct LiveEvidence<'a> {
    /// The observation that gives the node's present state: a status snapshot or the absence of a process.
    pub present: Option<&'a LiveObservation>,
    pub conflict: Option<StatusConflict>,
    /// The state of the unit, and the observation that contains it.
    pub unit: Option<(&'a UnitState, &'a LiveObservation)>,
    pub supervision: Option<&'a Supervision>,
    pub probe: Option<ProcessProbe>,
    pub container: Option<&'a Container>,
    pub collection: Option<&'a Collection>,
    pub cluster_address: Option<&'a [String]>,
    pub durability: Durability,
    pub configured_weight: Option<u32>,
    /// See [`LiveFact::RowFilter`].
    pub has_row_filter: bool,
    /// See [`LiveFact::PeerIds`].
    pub peer_ids: &'a [String],
    /// The server is a member and takes no part in a state transfer, but has not answered a query in time.
    pub is_not_responding: bool,
    /// See [`LiveFact::ClientPortClosed`].
    pub is_client_port_closed: bool,
}

/// A status snapshot and a log that disagree on whether a node serves clients.
#[derive(Clone, Copy, Debug)]
pub struct StatusConflict {
    pub reported: OperationalState,
    pub logged: OperationalState,
    /// Whether the model follows the snapshot rather than the log.
    pub is_snapshot_newer: bool,
}

impl LiveEvidence<'_> {
    /// Returns the status snapshot that gives the node's present state, if there is one.
    pub fn status(&self) -> Option<&StatusReport> {
        match &self.present?.fact {
            LiveFact::Status(status) => Some(status),
            _ => None,
        }
    }

    /// Returns whether the node's supervisor has refused its last start, and has not accepted a later one.
    pub fn is_refused_by_supervisor(&self) -> bool {
        let resource = self.supervision.and_then(|supervision| supervision.pacemaker.as_ref());
        resource.is_some_and(|resource| resource.failed_promotion().is_some())
    }

    /// Returns whether the node's server was seen not to be running.
    pub fn is_not_running(&self) -> bool {
        match self.present.map(|observation| &observation.fact) {
            Some(LiveFact::Container(container)) => container.is_stopped(),
            fact => matches!(fact, Some(LiveFact::NotRunning)),
        }
    }
}

impl StatusReport {
    /// Returns whether the snapshot is newer than a log that contradicts it. `logged` is the last state in that log,
    /// and `logged_seqno` the seqno of its last state change. If nothing proves the order, the evidence of a failure
    /// wins.
    fn is_newer(&self, log: Option<&Log>, logged: OperationalState, logged_seqno: Option<i64>) -> bool {
        if self.follows_logs {
            return true;
        }

        let seqnos = self.seqno.zip(logged_seqno);
        if !self.state.is_available() {
            // A joiner has the seqno with which it then becomes Synced.
            let margin = i64::from(self.state == OperationalState::Joining);
            return seqnos.is_none_or(|(reported, logged)| reported.saturating_sub(margin) >= logged);
        }

        let Some(log) = log else { return false };
        let has_ids = log.identity.own_ids().next().is_some();
        let is_later_process = has_ids && self.member_id.as_ref().is_some_and(|id| !log.identity.is_own_id(id));
        let has_advanced = seqnos.is_some_and(|(reported, logged)| reported > logged);
        let is_behind = seqnos.is_some_and(|(reported, logged)| reported < logged);
        match logged {
            // A start is no evidence of a failure, and Synced is what follows it.
            OperationalState::Joining => !is_behind,
            // An idle or busy server logs no seqno before it dies, so a higher one does not prove a later time.
            _ if logged.has_ended() => is_later_process && !is_behind,
            _ => has_advanced,
        }
    }
}

/// Returns what the observations show about the supervisors of the servers.
pub fn host_evidence(observations: &[LiveObservation]) -> HostEvidence<'_> {
    let mut hosts = HostEvidence::default();
    for LiveObservation { node, fact, .. } in observations {
        match fact {
            LiveFact::Supervision(supervision) => hosts.supervisions.push((node, supervision)),
            LiveFact::Unit(unit) if !unit.is_active && !unit.is_enabled => hosts.unused_units.push(node),
            _ => {}
        }
    }
    hosts
}

impl<'a> ClusterModel<'a> {
    /// Adds observations of hosts and servers. A node that no log mentions becomes a node of the first cluster.
    pub fn observe(&mut self, observations: &'a [LiveObservation]) {
        self.mark_down(Self::precedes_boot);

        // What a failed query means depends on the unit and on the other nodes, so it is applied last.
        let (failed_queries, others): (Vec<_>, Vec<_>) = observations.iter().partition(|observation| {
            matches!(observation.fact, LiveFact::NotListening | LiveFact::NotAnswering | LiveFact::NoReply)
        });
        for observation in others.into_iter().chain(failed_queries) {
            let name = observation.node.as_str();
            let is_still_member = matches!(observation.fact, LiveFact::NotAnswering) && self.would_peers_notice(name);

            let key = self.nodes.keys().copied().find(|(_, node_name)| *node_name == name);
            let key = key.unwrap_or((ClusterId::MAIN, self.display_name(ClusterId::MAIN, name)));
            let mut node = match self.nodes.remove(&key) {
                Some(node) => node,
                None if self.shows_member(name, observations) => NodeHistory::new(key.0, key.1, None),
                // A host without a log, a server or its files may be a proxy or a client.
                None => continue,
            };

            self.observe_fact(&mut node, observation, is_still_member);
            self.nodes.insert(key, node);
            self.forget_answers();
        }

        self.mark_down(Self::is_down_according_to_pacemaker);
    }

    /// Applies one observation to its node. `is_still_member` means that the peers have not lost a server that does not
    /// answer.
    fn observe_fact(&self, node: &mut NodeHistory<'a>, observation: &'a LiveObservation, is_still_member: bool) {
        match &observation.fact {
            LiveFact::Status(status) => self.observe_status(node, observation, status),
            LiveFact::NotRunning => self.observe_absence(node, observation),
            LiveFact::NotListening => self.observe_closed_socket(node),
            LiveFact::NotAnswering if !is_still_member && node.is_serving() => {
                self.push_live_state(node, OperationalState::Unreachable);
            }
            LiveFact::NotAnswering | LiveFact::NoReply => {
                let is_synced = node.present_state() == Some(OperationalState::Synced);
                node.live.is_not_responding = is_synced && node.live.present.is_none();
            }
            LiveFact::ClientPortClosed => node.live.is_client_port_closed = true,
            LiveFact::Container(container) => {
                node.live.container = Some(container);
                if container.is_stopped() {
                    self.observe_absence(node, observation);
                } else if container.state == ContainerState::Running {
                    // A container ends with its server, and its output has every line.
                    node.live.probe = Some(ProcessProbe::WritesLog);
                }
            }
            LiveFact::Unit(unit) => node.live.unit = Some((unit, observation)),
            LiveFact::Supervision(supervision) => node.live.supervision = Some(supervision),
            LiveFact::Durability(durability) => node.live.durability = *durability,
            LiveFact::Weight(weight) => node.live.configured_weight = Some(u32::from(*weight)),
            LiveFact::RowFilter => node.live.has_row_filter = true,
            LiveFact::Probe(probe) => node.live.probe = Some(*probe),
            LiveFact::Collection(collection) => node.live.collection = Some(collection),
            LiveFact::PeerIds(ids) => node.live.peer_ids = ids,
            LiveFact::ClusterAddress(hosts) => node.live.cluster_address = Some(hosts),
        }
    }

    /// Returns whether Pacemaker's record shows that a node without evidence of its own has no running server.
    fn is_down_according_to_pacemaker(&self, node: &NodeHistory<'_>) -> bool {
        if node.log.is_some() || node.live.present.is_some() {
            return false;
        }
        let Some((_, record)) = self.pacemaker_record(node) else { return false };

        // Beside a running cluster, a node whose departure no log shows may run outside Pacemaker, or have newer data.
        let has_serving_peer = self.nodes().any(|peer| peer.log.is_some() && peer.is_serving());
        record.has_no_member() && !(node.is_serving() && has_serving_peer)
    }

    /// Returns what Pacemaker knows about a node according to any collected host, and the file of that host. Returns `None`
    /// unless Pacemaker has quorum and monitors the resource, because its records are then out of date.
    pub fn pacemaker_record(&self, node: &NodeHistory<'_>) -> Option<(&'a Supervision, &'a PacemakerNode)> {
        self.nodes_of(node.cluster).filter_map(|peer| peer.live.supervision).find_map(|supervision| {
            let resource = supervision.pacemaker.as_ref().filter(|resource| resource.is_monitored())?;
            Some((supervision, resource.nodes.iter().find(|record| record.name == node.name)?))
        })
    }

    /// Returns what keeps Pacemaker from starting the server of a node that was not collected, and the file of the host that
    /// shows it: a ban, or a hold on the whole resource beside running members.
    pub fn hold_in_peer_records(&self, node: &NodeHistory<'_>) -> Option<(&'a Supervision, Hold)> {
        if let Some((supervision, record)) = self.pacemaker_record(node) {
            let is_banned = supervision.pacemaker.as_ref()?.ban_of(&record.name).is_some();
            return (is_banned && record.role.is_none()).then_some((supervision, Hold::Banned));
        }
        let mut members = self.nodes_of(node.cluster).filter(|peer| peer.is_serving());
        let supervision = members.find_map(|member| member.live.supervision)?;
        let mut holds = supervision.pacemaker.as_ref()?.holds.iter().copied();
        let hold = holds.find(|hold| matches!(hold, Hold::ClusterMaintenance | Hold::Unmanaged))?;
        (!node.is_arbitrator && self.is_failing(node)).then_some((supervision, hold))
    }

    /// Returns whether the observations show a member called `name`, even if no log mentions it.
    fn shows_member(&self, name: &str, observations: &[LiveObservation]) -> bool {
        let facts = || observations.iter().filter(|known| known.node == name).map(|known| &known.fact);
        let has_galera_files = self.saved_positions.iter().any(|saved| saved.node == name)
            || facts().any(|fact| matches!(fact, LiveFact::ClusterAddress(_)));
        facts().any(|fact| match fact {
            LiveFact::Status(_) | LiveFact::Container(_) => true,
            LiveFact::NotRunning => has_galera_files,
            _ => false,
        })
    }

    /// Returns whether the node's server is stopped and has no `grastate.dat`. A server never deletes that file, so its
    /// data directory was emptied or restored after the log ended, and the logged position is no longer that of its data.
    pub fn has_lost_state_file(&self, node: &NodeHistory<'_>) -> bool {
        let Some(log) = self.log_of(node).filter(|log| !log.is_arbitrator()) else { return false };
        let directory = |fact| log.facts.get(fact).map(|path: &str| path.trim_end_matches('/'));
        // `collect` looks only in the data directory, and `wsrep_data_home_dir` can name another one.
        let is_elsewhere =
            directory(LogFact::StateDir).zip(directory(LogFact::TableDir)).is_some_and(|(state, data)| state != data);
        let is_missing = node.live.collection.is_some_and(|collection| collection.lacks_state_file);
        is_missing && node.live.is_not_running() && !is_elsewhere
    }

    /// Returns the moment of the snapshot that gives the node's present state, if it was taken after the logs were read
    /// and `shows` is true for it.
    pub fn later_snapshot(&self, node: &NodeHistory<'_>, shows: impl Fn(&StatusReport) -> bool) -> Option<Moment> {
        node.live.status().filter(|status| status.follows_logs && shows(status))?;
        Some(Moment::after_log(node.log?, self.end_time()))
    }

    fn observe_status(&self, node: &mut NodeHistory<'a>, snapshot: &'a LiveObservation, status: &StatusReport) {
        let (log, mut reported) = (self.log_of(node), status.state);
        let logged = node.current().map_or(OperationalState::Unknown, |current| current.state);
        if log.is_some() && logged != OperationalState::Unknown && logged.is_available() != reported.is_available() {
            let is_snapshot_newer = status.is_newer(log, logged, self.current_seqno(node));
            let conflict = StatusConflict { reported, logged, is_snapshot_newer };
            node.live.conflict = (!status.follows_logs).then_some(conflict);
            if !is_snapshot_newer {
                return;
            }
        }

        // A joiner handles no new view until its IST ends, so only its log shows that it has lost quorum meanwhile.
        if (logged, reported) == (OperationalState::NonPrimary, OperationalState::Joining) && status.follows_logs {
            reported = logged;
        }

        node.live.present = Some(snapshot);
        // A snapshot without `wsrep_local_state_comment` shows less than a log that ends in service.
        if reported != OperationalState::Running || !logged.is_available() {
            self.push_live_state(node, reported);
        }
    }

    fn observe_absence(&self, node: &mut NodeHistory<'a>, observation: &'a LiveObservation) {
        // The process of an arbitrator has another name, so the host was not searched for it.
        if self.log_of(node).is_some_and(Log::is_arbitrator) {
            return;
        }
        node.live.present = Some(observation);
        let logged = node.current().map(|current| current.state);
        if logged.is_none_or(|state| !state.has_ended() || state == OperationalState::Unreachable) {
            self.push_live_state(node, OperationalState::Down);
        }
    }

    /// Returns whether another member is running, and would have lost contact with the node `name` if its server were
    /// frozen. With a long `evs.suspect_timeout`, the connections time out long before the view changes.
    fn would_peers_notice(&self, name: &str) -> bool {
        let answering = self.nodes().filter(|node| node.live.status().is_some() && node.is_serving()).count();
        // A component that has no room for the node was formed without it, and so has never missed it.
        let is_member = |node: &NodeHistory<'_>| {
            let status = node.live.status().filter(|status| status.state.is_available());
            status.is_some_and(|status| status.cluster_size.is_none_or(|size| size > answering))
        };
        let misses_node = |log: &Log| log.membership.failing_peers().any(|id| self.name_of_id(log, id) == Some(name));
        self.nodes().any(|node| is_member(node) && !self.log_of(node).is_some_and(misses_node))
            || self.confirmed_by_peers().iter().any(|(_, confirmed)| *confirmed == name)
    }

    /// Records a start that the log does not show, if the node's unit is active or its container runs. A server that the log
    /// shows in service may only use another socket, unless its unit is still starting.
    fn observe_closed_socket(&self, node: &mut NodeHistory<'a>) {
        let Some(current) = node.current().filter(|_| node.log.is_some()) else { return };
        let has_left = (current.state, current.basis) == (OperationalState::Disconnected, Basis::PeerLog);
        let is_seen_gone = current.basis == Basis::PeerLog && current.state.has_ended();
        let is_new_start = match (node.live.unit, node.live.container) {
            (_, Some(container)) if current.basis == Basis::PeerLog => {
                container.state == ContainerState::Running && current.state.has_ended()
            }
            // A frozen server would still accept the connection.
            _ if is_seen_gone && node.live.supervision.is_some_and(|supervision| supervision.process.is_some()) => true,
            (Some((unit, _)), _) => {
                let was_member = current.state.is_available() || current.state == OperationalState::NonPrimary;
                unit.is_active && (current.state.has_ended() || (unit.is_starting && (was_member || has_left)))
            }
            (None, _) => false,
        };
        if is_new_start {
            self.push_live_state(node, OperationalState::Joining);
        }
    }

    /// Returns whether the last state of a running server precedes a boot of its host.
    fn precedes_boot(&self, node: &NodeHistory<'_>) -> bool {
        let Some((log, current)) = self.log_of(node).zip(node.current()) else { return false };
        let process = log.processes.last().filter(|last| last.is_running() && last.is_followed_by_boot());
        let boot = process.and_then(|process| log.cluster_time(process.absence.as_ref()?.line.position.time));
        !log.is_reversed() && !current.state.has_ended() && current.start.at < boot
    }

    /// Records that a server is gone if the output of `--wsrep-recover` follows its log in a file of its own, because a
    /// recovery needs a stopped server. Any other evidence of its end is more exact, and must have been added. Returns
    /// whether a state has changed.
    pub fn observe_recoveries(&mut self) -> bool {
        let has_changes = self.nodes().any(|node| self.precedes_recovery(node));
        self.mark_down(Self::precedes_recovery);
        has_changes
    }

    /// Returns whether the server of a node may still run according to its log, which ends before a separate recovery.
    fn precedes_recovery(&self, node: &NodeHistory<'_>) -> bool {
        let Some((log, current)) = self.log_of(node).zip(node.current()) else { return false };
        let may_run = !current.state.has_ended() || current.state == OperationalState::Unreachable;
        if !may_run || node.live.present.is_some() || log.is_only_recovery() || log.end_time().is_none() {
            return false;
        }

        self.logs.iter().filter(|other| other.cluster == node.cluster && other.name() == node.name).any(|other| {
            let has_recovered = other.processes.last().is_some_and(|last| last.ending == ProcessEnding::Recovery);
            has_recovered && other.is_only_recovery() && other.end_time() >= log.end_time()
        })
    }

    /// Records that the selected servers are gone. As with a process list, it is not known since when.
    fn mark_down(&mut self, is_down: impl Fn(&Self, &NodeHistory<'_>) -> bool) {
        for key in Vec::from_iter(self.nodes.iter().filter(|(_, node)| is_down(self, node)).map(|(key, _)| *key)) {
            let Some(mut node) = self.nodes.remove(&key) else { continue };
            self.push_live_state(&mut node, OperationalState::Down);
            self.nodes.insert(key, node);
            self.forget_answers();
        }
    }

    /// Appends a state that began at an unknown time after the node's last line.
    fn push_live_state(&self, node: &mut NodeHistory<'a>, state: OperationalState) {
        let Some(log) = node.log.or(node.current().map(|current| current.start.log)) else { return };
        node.push(StateInterval {
            state,
            start: Moment::after_log(log, self.end_time()),
            reason: "observed on the node".into(),
            basis: Basis::Live,
            process: None,
            not_before: self.logs[log].end_time(),
        });
        node.update_outages();
    }
}
