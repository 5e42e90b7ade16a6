//! Feeds simulated logs to `follow`, through a fault and through its repair, and compares each statement with the truth
//! at the moment at which it is printed.
//!
//! `GALERA_RCA_HISTORY` limits a test to the history with that description. With `--nocapture`, it prints the transcripts.

use std::collections::BTreeMap;
use std::env;

use chrono::NaiveDateTime;
use galera_rca_diagnosis::follow::event::{FollowEvent, Impact, IncidentEvent, IncidentNotice, Resolution};
use galera_rca_document::incident::EventKind;
use galera_rca_text::node_id::NodeId;

use crate::suite::plans::simulated_plans::repair;
use crate::support::analysis::scanner;
use crate::support::incidents::are_inputs_sampled;
use crate::support::replay::{Replay, text_of};
use crate::support::simulator::history::{History, map_in_parallel};
use crate::support::simulator::{Moment, ServerState, SimulatedCluster};

/// The seconds before the repair and after it.
const PAUSE: u8 = 60;

/// One run of `follow`, and what really happened meanwhile.
struct Run<'a> {
    /// The nodes whose logs are followed.
    followed: Vec<usize>,
    moments: &'a [Moment],
    replay: Replay,
}

impl<'a> Run<'a> {
    fn new(cluster: &'a SimulatedCluster, followed: Vec<usize>) -> Self {
        let names = Vec::from_iter(followed.iter().map(|&node| SimulatedCluster::name(node)));
        let mut replay = Replay::of(scanner(), &Vec::from_iter(names.iter().map(|name| (name.as_str(), ""))));
        replay.now = cluster.moments[0].at;

        let mut read_bytes = vec![0; followed.len()];
        for moment in &cluster.moments {
            replay.wait((moment.at - replay.now).num_seconds());
            let (mut lines, mut exited) = (Vec::new(), Vec::new());
            for ((&node, name), start) in followed.iter().zip(&names).zip(&mut read_bytes) {
                let end = moment.nodes[node].log_length;
                lines.push((name.as_str(), &cluster.servers[node].log[*start..end]));
                exited.extend(moment.nodes[node].was_killed.then(|| name.clone()));
                *start = end;
            }
            replay.set_exited_nodes(exited);
            replay.append(&lines);
        }
        replay.wait(PAUSE.into());
        Self { followed, moments: &cluster.moments, replay }
    }

    fn moment_at(&self, time: NaiveDateTime) -> &Moment {
        self.moments.iter().rfind(|moment| moment.at <= time).unwrap_or(&self.moments[0])
    }

    /// Returns the index of a data node. The arbitrator and unnamed peers have none.
    fn index_of(&self, id: &NodeId) -> Option<usize> {
        (0..self.moments[0].nodes.len()).find(|&node| SimulatedCluster::id(node) == *id)
    }

    /// Returns whether a node serves in the same primary component as a followed node, or in the only one. No followed
    /// log can show a second cluster that an absent peer has founded.
    fn is_in_service(&self, moment: &Moment, node: usize) -> bool {
        let is_followed = |members: &Vec<usize>| members.iter().any(|member| self.followed.contains(member));
        let has_observer = moment.primary_components.iter().any(is_followed);
        let own = moment.primary_components.iter().find(|members| members.contains(&node));
        own.is_some_and(|members| is_followed(members) || !has_observer)
    }

    /// Returns what is wrong with the output. `repair_start` is the time of the first step of the plans.
    fn mistakes(&self, repair_start: NaiveDateTime) -> Vec<String> {
        let mut mistakes = Vec::new();
        for (time, event) in &self.replay.events {
            let mistake = match event {
                FollowEvent::Opened(opened)
                    if *time > repair_start && opened.status.pages && self.was_paging(*time) =>
                {
                    Some("the repair opens another incident")
                }
                FollowEvent::Opened(incident) | FollowEvent::Updated(incident) | FollowEvent::Resolved(incident) => {
                    self.mistake_in_status(incident, self.moment_at(*time))
                }
                FollowEvent::Event(notice) | FollowEvent::Planned(notice) => self.mistake_in_notice(notice, *time),
                _ => None,
            };
            let line = || text_of(event).lines().next().unwrap_or_default().to_owned();
            mistakes.extend(mistake.map(|mistake| format!("{mistake}: {}", line())));
        }

        mistakes.extend(self.unannounced_outages().map(|time| format!("an outage is not announced: {time}")));
        let is_whole = self.moment_at(self.replay.now).nodes.iter().all(|node| node.state == ServerState::Synced);
        let mut open = self.replay.tracker.open_incidents().into_iter();
        if is_whole && !self.moment_at(self.replay.now).has_split && open.any(|status| status.pages) {
            mistakes.push("an incident stays open after the repair: at the end".to_owned());
        }
        mistakes
    }

    /// Returns whether an incident that has paged was open just before `time`.
    fn was_paging(&self, time: NaiveDateTime) -> bool {
        let earlier = self.replay.events.iter().filter(|(at, event)| *at < time && event.pages());
        let incidents = earlier.filter_map(|(_, event)| event.as_incident());
        let is_open = BTreeMap::from_iter(incidents.map(|event| (event.status.number, event.resolution.is_none())));
        is_open.into_values().any(|is_open| is_open)
    }

    fn mistake_in_status(&self, incident: &IncidentEvent, moment: &Moment) -> Option<&'static str> {
        let status = &incident.status;
        let nodes = 0..moment.nodes.len();
        let serves = |id: &NodeId| self.index_of(id).is_some_and(|node| self.is_in_service(moment, node));
        let is_visible = |node: usize| self.followed.contains(&node) || !moment.has_split;
        let said = format!("{} {}", incident.news, incident.details.impact);
        let is_named = |node: usize| said.contains(&SimulatedCluster::name(node));
        let mut absent = nodes.clone().filter(|&node| moment.nodes[node].state != ServerState::Synced);

        match status.effect {
            _ if incident.resolution == Some(Resolution::Withdrawn) => None,
            _ if status.nodes_out.iter().any(serves) => Some("a node that serves is called out of service"),
            Impact::ClusterDown if nodes.clone().any(|node| is_visible(node) && self.is_in_service(moment, node)) => {
                Some("a cluster that serves is called down")
            }
            Impact::SplitBrain if moment.primary_components.len() < 2 => Some("there is no split brain"),
            Impact::DataAtRisk if !moment.has_split => Some("no data is at risk"),
            _ if said.contains("All nodes are in service") && absent.next().is_some() => Some("a node is missing"),
            _ if status.pages && incident.resolution.is_some() && !absent.all(is_named) => {
                Some("the incident ends without naming a missing node")
            }
            _ => None,
        }
    }

    fn mistake_in_notice(&self, notice: &IncidentNotice, printed_at: NaiveDateTime) -> Option<&'static str> {
        let at = notice.at.instant();
        for node in notice.nodes.iter().filter_map(|id| self.index_of(id)) {
            let until_then =
                || self.moments.iter().filter(|moment| moment.at <= printed_at).map(|moment| moment.nodes[node]);
            let since_first_join = || until_then().skip_while(|node| node.state != ServerState::Synced);
            match notice.kind {
                Some(EventKind::Return) if self.moment_at(at).nodes[node].state != ServerState::Synced => {
                    return Some("a node has not returned");
                }
                Some(EventKind::Return) if !self.has_changed_component(node, at) => {
                    return Some("a node had never left");
                }
                Some(EventKind::Kill | EventKind::Crash) if !since_first_join().any(|node| node.was_killed) => {
                    return Some("a node has not died");
                }
                _ => {}
            }
        }
        None
    }

    /// Returns whether a node was out of service, or in another primary component, in the moment before `time`. A restart
    /// within one moment counts too.
    fn has_changed_component(&self, node: usize, time: NaiveDateTime) -> bool {
        let Some(before) = self.moments.iter().rfind(|moment| moment.at < time) else { return true };
        let is_restarted = self.moment_at(time).nodes[node].start_count > before.nodes[node].start_count;
        before.nodes[node].state != ServerState::Synced || before.primary_components.len() > 1 || is_restarted
    }

    /// Returns the times at which a node has left the service in sight of a followed one, without a word about it.
    fn unannounced_outages(&self) -> impl Iterator<Item = NaiveDateTime> {
        let is_unannounced = |pair: &&[Moment]| {
            let (before, after) = (&pair[0], &pair[1]);
            let is_followed = |members: &&Vec<usize>| members.iter().any(|member| self.followed.contains(member));
            let mut in_sight = before.primary_components.iter().filter(is_followed).flatten();
            let has_left = |node: &usize| after.nodes.get(*node).is_some_and(|node| node.state != ServerState::Synced);
            let is_reported = |(time, _): &(NaiveDateTime, FollowEvent)| {
                (0..i64::from(PAUSE)).contains(&(*time - after.at).num_seconds())
            };
            in_sight.any(has_left) && !self.replay.events.iter().any(is_reported)
        };
        self.moments.windows(2).filter(is_unannounced).map(|pair| pair[1].at)
    }
}

/// Follows each log of a history alone, and all logs together. Returns a line for each mistake.
fn mistakes_in(history: &History) -> Vec<String> {
    let mut cluster = history.cluster();
    cluster.advance_clock(PAUSE);
    let repair_start = cluster.moments.last().expect("a moment").at + chrono::TimeDelta::seconds(PAUSE.into());
    let mut cluster = repair(cluster, history);
    cluster.advance_clock(PAUSE);

    let nodes = Vec::from_iter(0..cluster.servers.len());
    let mut mistakes = Vec::new();
    for followed in nodes.iter().map(|&node| vec![node]).chain([nodes.clone()]) {
        let names = Vec::from_iter(followed.iter().map(|&node| SimulatedCluster::name(node))).join("+");
        let run = Run::new(&cluster, followed);
        if env::var_os("GALERA_RCA_HISTORY").is_some() {
            println!("== {history}; following {names}\n{}", run.replay.text());
        }
        mistakes.extend(run.mistakes(repair_start).iter().map(|mistake| format!("{history}; {names}: {mistake}")));
    }
    if env::var_os("GALERA_RCA_HISTORY").is_some() {
        for moment in &cluster.moments {
            println!("{} {:?}", moment.at.time(), Vec::from_iter(moment.nodes.iter().map(|node| node.state)));
        }
    }
    mistakes
}

/// Returns the mistakes of each selected history.
fn mistakes_of(mut histories: Vec<History>) -> Vec<Vec<String>> {
    let selection = env::var("GALERA_RCA_HISTORY").ok();
    histories.retain(|history| selection.as_ref().is_none_or(|wanted| history.to_string() == *wanted));
    map_in_parallel(histories, |history| mistakes_in(&history))
}

/// A plain `cargo test` takes the histories of up to two actions, and the nightly run those of four.
#[test]
fn each_statement_is_true_when_it_is_printed() {
    let length = if are_inputs_sampled() && env::var_os("GALERA_RCA_HISTORY").is_none() { 2 } else { 4 };
    let mistakes = mistakes_of(History::all(length));
    assert!(mistakes.iter().all(Vec::is_empty), "{} histories\n{}", mistakes.len(), mistakes.concat().join("\n"));
}

/// Prints the mistakes in 1,000 longer histories from `GALERA_RCA_SEED` on. It is a measurement, and fails only on a panic.
#[test]
#[ignore = "takes several minutes"]
fn long_running_statements_in_longer_histories() {
    let first = env::var("GALERA_RCA_SEED").map_or(0, |seed| seed.parse().expect("a number"));
    let mistakes = mistakes_of((first..first + 1000).map(|seed| History::seeded(seed).0).collect());
    let count = mistakes.iter().filter(|own| !own.is_empty()).count();
    println!("{}\n{count} of {} histories have a mistake.", mistakes.concat().join("\n"), mistakes.len());
}
