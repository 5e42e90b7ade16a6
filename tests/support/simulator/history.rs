//! Lists histories of a simulated cluster, and the logs that somebody may have of them.

use std::collections::BTreeMap;
use std::num::NonZero;
use std::sync::Mutex;
use std::{env, fmt, thread};

use super::ClusterAction::{AttemptStart, Bootstrap, ForcePrimary, Isolate, Kill, KillAll, Stop, Write};
use super::{ARBITRATOR, ClusterAction, SimulatedCluster};
use crate::support::incidents::is_input_selected;
use crate::support::seeded::SeededChoices;

/// What can happen to a member in a history.
const ACTIONS: [fn(usize) -> ClusterAction; 6] = [Stop, Kill, AttemptStart, Bootstrap, Isolate, ForcePrimary];

/// The writes that each primary component commits between two actions.
pub(crate) const WRITES_BETWEEN_ACTIONS: u8 = 2;

/// What has happened to a cluster since all of its members were Synced.
#[derive(Clone, Debug)]
pub(crate) struct History {
    /// The `pc.weight` of each data node.
    pub weights: Vec<u8>,
    pub has_arbitrator: bool,
    /// See [`SimulatedCluster::are_hosts_up`].
    pub are_hosts_up: bool,
    pub actions: Vec<ClusterAction>,
    /// The seed from which it was generated, if any.
    pub seed: Option<u64>,
}

/// The logs that are given. Those that a variant does not name are complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    AllLogs,
    Missing {
        node: usize,
    },
    /// All other logs are missing.
    Only {
        node: usize,
    },
    /// The last lines of one log are all that is given.
    End {
        node: usize,
        lines: usize,
    },
    /// The log was rotated after this many actions.
    Rotated {
        node: usize,
        actions: usize,
    },
    /// The log was copied after this many actions.
    CopiedEarly {
        node: usize,
        actions: usize,
    },
}

impl History {
    /// Creates a history of data nodes with these weights, without an arbitrator, whose hosts outlive their servers.
    pub(crate) fn new(weights: &[u8], actions: &[ClusterAction]) -> Self {
        Self {
            weights: weights.to_vec(),
            has_arbitrator: false,
            are_hosts_up: true,
            actions: actions.to_vec(),
            seed: None,
        }
    }

    /// Returns every history of three nodes with one to `length` actions. Of those that differ only in the numbering of
    /// the nodes, it has the one that first acts on them in order.
    pub(crate) fn all(length: usize) -> Vec<Self> {
        let mut all = vec![Self::new(&[1; 3], &[])];
        let mut next = 0;
        while let Some(history) = all.get(next).filter(|history| history.actions.len() < length).cloned() {
            let unused = history.actions.iter().map(|action| action.member() + 1).max().unwrap_or(0);
            let possible = history.possible_actions().into_iter().filter(|action| action.member() <= unused);
            all.extend(possible.map(|action| history.followed_by(action)));
            next += 1;
        }
        all.split_off(1)
    }

    /// Returns a history of two to five members with up to eight actions, and evidence that is incomplete in one way.
    pub(crate) fn seeded(seed: u64) -> (Self, Evidence) {
        let mut choices = SeededChoices::new(seed);
        let (size, has_arbitrator) =
            *choices.pick(&[(2, false), (2, true), (3, false), (3, true), (4, false), (4, true), (5, false)]);
        let mut weights = vec![1; size];
        weights[choices.below(size)] = *choices.pick(&[1, 1, 2, 5]);
        let are_hosts_up = choices.below(2) == 0;
        let mut history = Self { weights, has_arbitrator, are_hosts_up, actions: Vec::new(), seed: Some(seed) };
        for _ in 0..3 + choices.below(6) {
            let mut possible = history.possible_actions();
            possible.extend(history.cluster().primary_components().iter().map(|members| KillAll(members[0], 0)));
            history.actions.push(*choices.pick(&possible));
        }
        let (node, actions) = (choices.below(size), choices.below(history.actions.len()));
        let forms =
            [Evidence::Missing { node }, Evidence::Rotated { node, actions }, Evidence::CopiedEarly { node, actions }];
        (history, *choices.pick(&forms))
    }

    /// Returns the end of one of the logs as evidence.
    pub(crate) fn seeded_end(&self, seed: u64) -> Evidence {
        let mut choices = SeededChoices::new(seed);
        Evidence::End { node: choices.below(self.weights.len()), lines: *choices.pick(&[5, 20, 50, 100, 200, 10_000]) }
    }

    fn followed_by(&self, action: ClusterAction) -> Self {
        Self { actions: [&self.actions[..], &[action]].concat(), ..self.clone() }
    }

    /// Returns the actions that would change the cluster.
    fn possible_actions(&self) -> Vec<ClusterAction> {
        let (cluster, mut possible) = (self.cluster(), Vec::new());
        for member in cluster.members() {
            for action in ACTIONS.map(|action| action(member)) {
                let mut next = cluster.clone();
                next.apply(action);
                if next.components.len() > cluster.components.len() || next.state(member) != cluster.state(member) {
                    possible.push(action);
                }
            }
        }
        possible
    }

    /// Returns the cluster at the end of the history.
    pub(crate) fn cluster(&self) -> SimulatedCluster {
        self.cluster_after(self.actions.len())
    }

    /// Returns the cluster after this many actions, and the writes that follow the last one.
    pub(crate) fn cluster_after(&self, actions: usize) -> SimulatedCluster {
        let mut cluster = SimulatedCluster::new(self.weights.len());
        cluster.are_hosts_up = self.are_hosts_up;
        for (server, weight) in cluster.servers.iter_mut().zip(&self.weights) {
            server.weight = *weight;
        }
        cluster.start_all(self.has_arbitrator);
        cluster.commit_writes();
        for action in &self.actions[..actions] {
            cluster.advance_clock(60);
            cluster.apply(*action);
            cluster.commit_writes();
        }
        cluster
    }

    /// Returns the file name and the content of each given log. `cluster` is that of this history, at its end or later.
    pub(crate) fn logs(&self, cluster: &SimulatedCluster, evidence: Evidence) -> Vec<(String, String)> {
        let mut logs = Vec::new();
        for (index, server) in cluster.servers.iter().enumerate() {
            let length_after = |actions| self.cluster_after(actions).servers[index].log.len();
            let text = match evidence {
                Evidence::Missing { node } if node == index => continue,
                Evidence::Only { node } | Evidence::End { node, .. } if node != index => continue,
                Evidence::End { lines, .. } => {
                    let start = server.log.rmatch_indices('\n').nth(lines).map_or(0, |(end, _)| end + 1);
                    &server.log[start..]
                }
                Evidence::Rotated { node, actions } if node == index => &server.log[length_after(actions)..],
                Evidence::CopiedEarly { node, actions } if node == index => &server.log[..length_after(actions)],
                _ => &server.log,
            };
            logs.push((format!("{}.log", SimulatedCluster::name(index)), text.to_owned()));
        }
        logs
    }
}

/// Returns whether a slow test takes this history: a fixed tenth in a plain `cargo test`, and all at night. All are also
/// taken if `GALERA_RCA_HISTORY` is set, so that it can select any of them.
pub(crate) fn is_selected(history: &History) -> bool {
    env::var_os("GALERA_RCA_HISTORY").is_some() || is_input_selected(&history.to_string())
}

/// Runs the trials on all processors, and returns their outcomes in the same order.
pub(crate) fn map_in_parallel<T: Send, U: Send>(trials: Vec<T>, run: impl Fn(T) -> U + Sync) -> Vec<U> {
    let (pending, outcomes) = (Mutex::new(trials.into_iter().enumerate()), Mutex::new(BTreeMap::new()));
    let take_next = || pending.lock().expect("no panic").next();
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                while let Some((index, trial)) = take_next() {
                    let outcome = run(trial);
                    outcomes.lock().expect("no panic").insert(index, outcome);
                }
            });
        }
    });
    outcomes.into_inner().expect("no panic").into_values().collect()
}

impl SimulatedCluster {
    fn commit_writes(&mut self) {
        for members in self.primary_components() {
            self.apply(Write(members[0], WRITES_BETWEEN_ACTIONS));
        }
    }
}

impl ClusterAction {
    /// Returns the index of the member on which the action is performed.
    pub(crate) fn member(self) -> usize {
        use ClusterAction::{CopyFiles, Start, StartWithoutPosition};
        let (Write(member, _)
        | Stop(member)
        | Kill(member)
        | KillAll(member, _)
        | Start(member, _)
        | StartWithoutPosition(member)
        | AttemptStart(member)
        | Bootstrap(member)
        | Isolate(member)
        | ForcePrimary(member)
        | CopyFiles(member)) = self;
        member
    }
}

/// Formats a history as in `seed 7: stop db1, bootstrap db1`, followed by what is unusual about its cluster.
impl fmt::Display for History {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let describe = |action: &ClusterAction| {
            let verb = match action {
                Stop(_) => "stop",
                Kill(_) => "kill",
                KillAll(..) => "kill all members with",
                AttemptStart(_) => "start",
                Bootstrap(_) => "bootstrap",
                Isolate(_) => "isolate",
                ForcePrimary(_) => "force",
                other => return format!("{other:?}"),
            };
            format!("{verb} {}", SimulatedCluster::name(action.member()))
        };
        if let Some(seed) = self.seed {
            write!(formatter, "seed {seed}: ")?;
        }
        write!(formatter, "{}", Vec::from_iter(self.actions.iter().map(describe)).join(", "))?;
        if self.weights != [1; 3] {
            write!(formatter, "; weights {:?}", self.weights)?;
        }
        if self.has_arbitrator {
            write!(formatter, "; with {}", SimulatedCluster::name(ARBITRATOR))?;
        }
        if self.are_hosts_up { Ok(()) } else { write!(formatter, "; hosts die with their servers") }
    }
}
