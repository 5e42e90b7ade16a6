//! Turns the history of each cluster's data into events that rules match: a fork, a node with another history, a primary
//! component without positions or forced beside unseen nodes, a member that has kept the data of a run without Galera, and
//! an SST that overwrote transactions.
//!
//! All but the last are derived only while data is at risk, so their rules need no other condition for being resolved.

use compact_str::CompactString;
use galera_rca_log::parse::event::Event;
use galera_rca_log::parse::vocabulary::ComponentStatus;

use super::{DerivedEvent, Occurrence};
use crate::burst::Phase;
use crate::cluster::data_history::{
    BootstrapPoint, DataAnswer, DataHistory, Divergence, Formation, Loss, LossCause, NodeData, Reason, Writes,
};
use crate::cluster::{ClusterModel, Moment};
use crate::history_line::HistoryLine;
use crate::identity::id::is_nil_uuid;
use crate::ids::{ClusterId, LogId};
use crate::log::Log;
use crate::thresholds::EvsTimeouts;

/// Returns the events of all clusters, ordered by log and line. Each cites the last retained line up to its moment.
pub(super) fn derive_events(model: &ClusterModel<'_>) -> Vec<DerivedEvent> {
    if model.logs().iter().all(|log| log.history_lines.is_empty()) {
        return Vec::new();
    }

    let mut events = Vec::new();
    for (cluster, history) in model.data_histories() {
        events.extend(events_of_cluster(model, *cluster, history));
    }
    events.sort_by_key(|(at, _)| (at.log, at.position.file, at.position.line));

    let mut derived = Vec::new();
    for ((at, event), number) in events.into_iter().zip(0..) {
        let is_up_to = |kept: &&HistoryLine| {
            (kept.line.position.file, kept.line.position.line) <= (at.position.file, at.position.line)
        };
        let lines = &model.logs()[at.log].history_lines;
        let Some(cited) = lines.iter().rfind(is_up_to).or(lines.first()) else { continue };
        // A phase of its own keeps the event from continuing the burst of the previous one.
        let phase = Phase { process: cited.process, sync_count: number, ..Phase::default() };
        let line = cited.line.clone();
        derived.push(DerivedEvent { log: at.log, phase, line, event, occurrence: Occurrence::Conclusion });
    }
    derived
}

/// Returns each event with the line at which it is reported.
fn events_of_cluster(model: &ClusterModel<'_>, cluster: ClusterId, history: &DataHistory) -> Vec<(Moment, Event)> {
    let mut events = Vec::new();
    let mut forks: Vec<&BootstrapPoint> = Vec::new();
    for node in history.nodes.iter().filter(|node| history.risk(node).is_some()) {
        let Some(divergence) = node.divergence() else { continue };
        let log = model.node(cluster, &node.name).and_then(|node| node.log);
        match divergence.reason {
            Reason::NoPosition => {
                let line = log.and_then(|log| first_view_without_position(model, log));
                events.extend(line.map(|line| (line, Event::JoinedWithoutPosition)));
            }
            // A running second component is reported as a split brain.
            _ if history.is_in_other_component(&node.name) => {}
            Reason::OtherUuid => events.extend(other_history_event(history, node)),
            // What keeps the node waiting is the present fault. The report still says that its data is at risk.
            _ if log.is_some_and(|log| is_stuck_waiting(&model.logs()[log])) => {}
            _ => {
                let point = divergence.point.as_ref().filter(|point| point.formation != Formation::Split);
                forks.extend(point.filter(|point| !forks.contains(point)));
            }
        }
    }

    let standalone_runs = history.nodes.iter().filter_map(|node| node.kept_standalone_run);
    events.extend(standalone_runs.map(|line| (line, Event::StandaloneDataKept)));

    if let Some((point, peers)) = model.unseen_side_of_forced_primary(cluster) {
        let (peer, peers) = (peers[0].as_str().into(), peers.join(", ").into());
        events.push((point.line, Event::ForcedWithoutPeers { peer, peers }));
    }

    for point in forks {
        events.extend(fork_events(history, point).into_iter().map(|event| (point.line, event)));
    }
    events.extend(history.losses.iter().filter_map(|loss| Some((loss.line, overwrite_event(loss)?))));
    events
}

/// Returns the event for a node whose data has another UUID than the cluster, with the line at which it is reported.
fn other_history_event(history: &DataHistory, node: &NodeData) -> Option<(Moment, Event)> {
    let line = node.line.or_else(|| history.nodes.iter().find_map(|other| other.line))?;
    let own = node.position.clone()?;
    let group = history.position.clone()?;
    Some((line, Event::OtherHistory { member: node.name.as_str().into(), own, group }))
}

/// Returns whether a server has been waiting for a primary component for longer than a healthy start does.
fn is_stuck_waiting(log: &Log) -> bool {
    log.primary_component_wait() > Some(EvsTimeouts::of(log).inactive * 2)
}

impl ClusterModel<'_> {
    /// Returns whether the log of a data node has a primary view with the all-zero state UUID.
    pub fn has_view_without_position(&self) -> bool {
        let mut logs = self.nodes().filter(|node| !node.is_arbitrator).filter_map(|node| node.log);
        logs.any(|log| first_view_without_position(self, log).is_some())
    }
}

/// Returns the first quorum result with the all-zero UUID in the latest run of such results in a log.
fn first_view_without_position(model: &ClusterModel<'_>, log: LogId) -> Option<Moment> {
    let (mut first, mut was_nil) = (None, false);
    for (_, timed) in model.logs()[log].event_log.of_kinds(&["quorum"]) {
        let Event::Quorum { component: ComponentStatus::Primary, group_uuid, .. } = &timed.event else { continue };
        if is_nil_uuid(group_uuid) && !was_nil {
            first = Some(Moment::new(model.logs(), log, timed.position()));
        }
        was_nil = is_nil_uuid(group_uuid);
    }
    first
}

/// Returns one event for each node on the side of a fork that did not bootstrap, so that the fork can explain the errors
/// of each.
fn fork_events(history: &DataHistory, point: &BootstrapPoint) -> Vec<Event> {
    let current = history.nodes.iter().filter_map(|node| Some((node.name.as_str(), node.divergence()?)));
    let past = history.losses.iter().map(|loss| (loss.node.as_str(), &loss.divergence));
    let diverged: Vec<(&str, &Divergence)> =
        current.chain(past).filter(|(_, divergence)| divergence.point.as_ref() == Some(point)).collect();

    let (mut peers, reached) = side_without_bootstrap(history, &diverged);
    peers.retain(|name| *name != point.node);
    peers.sort_unstable();
    peers.dedup();

    let has_writes =
        |peer: &&str| diverged.iter().any(|(name, divergence)| name == peer && last_write(divergence).is_some());
    let proven = Vec::from_iter(peers.iter().copied().filter(has_writes));
    let names: CompactString = if proven.is_empty() { &peers } else { &proven }.join(", ").into();

    let mut events = Vec::new();
    for peer in peers {
        events.push(Event::HistoryForked {
            peer: peer.into(),
            peers: names.clone(),
            seqno: point.seqno.or(Some(-1)),
            reached,
            how: method(point).into(),
        });
    }
    events
}

/// Returns the nodes on the side of a fork that did not bootstrap, and the highest seqno that they have reached.
fn side_without_bootstrap<'a>(
    history: &'a DataHistory,
    diverged: &[(&'a str, &Divergence)],
) -> (Vec<&'a str>, Option<i64>) {
    let mut peers = Vec::new();
    let mut reached: Option<i64> = None;
    for &(name, divergence) in diverged {
        if divergence.reason == Reason::AheadOfBootstrap {
            peers.push(name);
            // A node that is known only by its position has no range of write-sets.
            let position = history.node(name).and_then(|node| node.divergence().and(node.exact_seqno()));
            reached = reached.max(last_write(divergence).or(position));
        }
    }

    if peers.is_empty() {
        // The bootstrapped node is the one outside the main component.
        peers.extend(history.nodes.iter().filter(|node| node.divergence().is_none()).map(|node| node.name.as_str()));
        reached = history.position.as_ref().map(|position| position.seqno);
    }
    (peers, reached)
}

/// Returns the event for an SST over data that had probably diverged within one history.
fn overwrite_event(loss: &Loss) -> Option<Event> {
    let (LossCause::Sst { donor }, divergence) = (&loss.cause, &loss.divergence) else { return None };
    let is_proven = loss.answer() == DataAnswer::Lost;
    let is_reported = match divergence.reason {
        Reason::AheadOfBootstrap => divergence.is_likely,
        Reason::OtherComponent | Reason::AheadOfCluster => is_proven,
        _ => false,
    };
    let point = divergence.point.as_ref();
    let origin =
        point.filter(|_| divergence.reason == Reason::AheadOfBootstrap).map_or(&loss.node, |point| &point.node);
    is_reported.then(|| Event::DataOverwritten {
        origin: origin.as_str().into(),
        member: loss.node.as_str().into(),
        donor: donor.as_deref().map(CompactString::from),
        reached: loss.position.or(last_write(divergence)),
        shared: point.and_then(|point| point.seqno),
        how: point.map(|point| method(point).into()),
        proven: is_proven,
    })
}

fn last_write(divergence: &Divergence) -> Option<i64> {
    match divergence.writes {
        Writes::Proven { last, .. } => Some(last),
        Writes::None | Writes::Possible => None,
    }
}

/// Returns the option or mechanism that started a primary component.
fn method(point: &BootstrapPoint) -> &'static str {
    match point.formation {
        Formation::Bootstrap => "--wsrep-new-cluster",
        Formation::Forced => "pc.bootstrap",
        Formation::Recovery => "pc.recovery",
        Formation::Merge => "reconnection",
        Formation::Split => "pc.ignore_sb",
    }
}
