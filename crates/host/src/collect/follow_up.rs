//! Completes the collection from each node with what the results of all nodes call for: newer lines after a timeout, the
//! definitions of many tables after a sign of inconsistency, and the network paths after a sign of a network fault.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Seek as _};
use std::path::Path;
use std::time::Duration;

use galera_rca_input::open_file;
use galera_rca_node::catalog::Catalog;
use memchr::memmem::Finder;

use super::bundle::NodeBundle;
use super::node::NodeCollector;
use super::paths::Probes;
use super::queries::ServerState;

/// Parts of the log lines about a vote, a skipped statement and an imported tablespace.
const INCONSISTENCY_MARKERS: [&str; 4] =
    [" vote on ", "Votes over ", "Ignoring error '", "Importing tablespace for table '"];

/// How long the members may still need to remove a server that did not greet our client. With the default
/// `evs.suspect_timeout` of five seconds, the new view follows about six seconds after a server has frozen.
const EVICTION_WAIT: Duration = Duration::from_secs(2);

/// The time between two queries of the cluster size during that wait.
const EVICTION_POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A node whose files have been collected once. Its connection stays open until [`Self::finish`].
pub struct CollectedNode<'a>(Stage<'a>);

enum Stage<'a> {
    Connected(Box<NodeCollector<'a>>),
    WithoutShell(Box<NodeBundle>),
}

/// What remains to be read from the nodes.
#[derive(Clone, Copy, Debug, Default)]
pub struct FollowUp {
    /// A node has timed out, so the logs lack what the cluster did during that wait.
    needs_new_lines: bool,
    /// The size of the cluster without the servers that have timed out, if there are any.
    size_after_eviction: Option<usize>,
    needs_definitions: bool,
    /// A host has not answered, or a node shows a symptom of a network fault.
    needs_paths: bool,
}

impl FollowUp {
    /// Decides from the results of all nodes. `may_have_different_definitions` judges the settings in the catalogs, each of
    /// which has the name of its node.
    pub fn new(nodes: &[CollectedNode<'_>], may_have_different_definitions: fn(&[(&str, &Catalog)]) -> bool) -> Self {
        let collectors = Vec::from_iter(nodes.iter().filter_map(|node| match &node.0 {
            Stage::Connected(collector) => Some(collector),
            Stage::WithoutShell(_) => None,
        }));
        let count = |state| collectors.iter().filter(|collector| collector.server.state == state).count();
        let size_after_eviction = (count(ServerState::TimedOut) > 0).then(|| count(ServerState::Answering));
        let needs_new_lines = size_after_eviction.is_some()
            || nodes.iter().any(|node| node.bundle().has_timed_out)
            || collectors.iter().any(|collector| collector.connection.has_timed_out());

        let lacks_definitions = collectors.iter().any(|collector| collector.server.omitted_definitions.is_some());
        let catalogs = collectors
            .iter()
            .filter_map(|collector| Some((collector.bundle.name.as_str(), collector.server.catalog.as_ref()?)));
        let mut files = nodes.iter().flat_map(|node| node.bundle().files.values());
        let needs_definitions = lacks_definitions
            && (may_have_different_definitions(&Vec::from_iter(catalogs)) || files.any(shows_inconsistency));
        let needs_paths = nodes.iter().any(|node| !node.bundle().was_reached())
            || collectors.iter().any(|collector| collector.shows_network_symptom());
        Self { needs_new_lines, size_after_eviction, needs_definitions, needs_paths }
    }
}

impl CollectedNode<'_> {
    /// Returns what has been collected so far.
    pub fn bundle(&self) -> &NodeBundle {
        match &self.0 {
            Stage::Connected(collector) => &collector.bundle,
            Stage::WithoutShell(bundle) => bundle,
        }
    }

    pub(super) fn bundle_mut(&mut self) -> &mut NodeBundle {
        match &mut self.0 {
            Stage::Connected(collector) => &mut collector.bundle,
            Stage::WithoutShell(bundle) => bundle,
        }
    }

    /// Examines the paths to the peers, if that is needed. All nodes must do so at the same time, before any finishes.
    pub fn probe_paths(&mut self, follow_up: FollowUp, probes: Probes) {
        if let Stage::Connected(collector) = &mut self.0
            && follow_up.needs_paths
            && !collector.options.observer.is_interrupted()
            && let Err(error) = collector.probe_paths(probes)
        {
            collector.bundle.gaps.push(error.to_string());
        }
    }

    /// Reads what remains, closes the connection, and returns the complete bundle.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn finish(self, follow_up: FollowUp) -> io::Result<NodeBundle> {
        let mut collector = match self.0 {
            Stage::Connected(collector) => collector,
            Stage::WithoutShell(bundle) => return bundle.finish(),
        };
        if !collector.options.observer.is_interrupted()
            && let Err(error) = collector.follow_up(follow_up)
        {
            collector.bundle.gaps.push(error.to_string());
        }
        collector.record_omitted_definitions()?;
        collector.connection.close(&mut collector.bundle);
        collector.bundle.finish()
    }
}

impl<'a> From<NodeCollector<'a>> for CollectedNode<'a> {
    fn from(collector: NodeCollector<'a>) -> Self {
        Self(Stage::Connected(Box::new(collector)))
    }
}

impl From<NodeBundle> for CollectedNode<'_> {
    fn from(bundle: NodeBundle) -> Self {
        Self(Stage::WithoutShell(Box::new(bundle)))
    }
}

impl NodeCollector<'_> {
    fn follow_up(&mut self, follow_up: FollowUp) -> io::Result<()> {
        self.server.forget_check();
        if follow_up.needs_paths {
            self.collect_neighbors()?;
        }
        if follow_up.needs_definitions && self.server.omitted_definitions.is_some() {
            self.collect_definitions()?;
            // The analysis knows from the two samples what was replicated while the catalog was read.
            self.collect_last_status()?;
        }
        // New lines of a server that was stopped would contradict that observation, and its state files.
        if !follow_up.needs_new_lines || self.server.state == ServerState::NotQueried {
            return Ok(());
        }
        if let Some(size) = follow_up.size_after_eviction {
            self.wait_for_eviction(size)?;
        }
        self.collect_new_lines()?;
        self.update_clock()?;
        self.collect_last_status()
    }

    /// Waits briefly until this server's cluster has shrunk, unless it has at most `size` members.
    fn wait_for_eviction(&mut self, size: usize) -> io::Result<()> {
        let (observer, earlier_size) = (self.options.observer, self.server.cluster_size);
        let deadline = observer.elapsed() + EVICTION_WAIT;
        while earlier_size > size && self.server.is_answering() && self.connection.is_open() {
            self.collect_last_status()?;
            if self.server.cluster_size < earlier_size || observer.elapsed() >= deadline {
                break;
            }
            self.wait_until(observer.elapsed() + EVICTION_POLL_INTERVAL, "a new view of the cluster");
        }
        Ok(())
    }
}

/// Returns whether a collected file, which may be compressed, has one of the [`INCONSISTENCY_MARKERS`].
fn shows_inconsistency(mut file: &File) -> bool {
    let Ok(file) = file.rewind().and_then(|()| file.try_clone()) else { return false };
    let Ok(input) = open_file(file, Path::new("")) else { return false };
    let markers = INCONSISTENCY_MARKERS.map(Finder::new);
    let mut lines = BufReader::new(io::Read::take(input.reader, 2 * super::output::MAX_LOG_BYTES))
        .split(b'\n')
        .map_while(Result::ok);
    lines.any(|line| markers.iter().any(|marker| marker.find(&line).is_some()))
}
