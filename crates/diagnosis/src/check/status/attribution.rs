//! Parses status inputs and attributes them to nodes.
//!
//! Process lists and status variables do not name their node. Files are therefore grouped by the user-given node name,
//! or by directory and file name, and each group is identified as a whole.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use galera_rca_model::identity::id::host_of;
use galera_rca_model::log::UNNAMED_NODE;
use galera_rca_node::activity::session::InputPosition;
use galera_rca_node::activity::{Activity, parse_maxscale_report};
use galera_rca_node::layout::{parse_node_dir_name, snapshot_node_name};
use galera_rca_node::status::{StatusInput, StatusSnapshot, parse_snapshots};

use super::names::{KnownNode, assign_node_names, known_node_name};

/// The parsed status inputs, attributed to nodes.
#[derive(Debug, Default)]
pub(crate) struct StatusByNode {
    pub snapshots: Vec<StatusSnapshot>,
    /// Process lists, locks and host metrics, keyed by node name.
    pub activities: BTreeMap<String, Activity>,
    /// The names of the nodes that each input covers, keyed by input path.
    pub nodes_by_input: BTreeMap<String, BTreeSet<String>>,
}

/// Status files whose paths suggest that they belong to the same node.
#[derive(Default)]
struct StatusFileGroup<'a> {
    files: Vec<(&'a StatusInput, Vec<StatusSnapshot>)>,
    directory: &'a str,
    /// What remains of the file names without common words such as "status". Often the node name.
    name_hint: String,
    given_name: Option<&'a str>,
}

impl StatusByNode {
    /// Parses `statuses` and attributes them to nodes. `known` lists the nodes found in logs and option files.
    pub(crate) fn new(statuses: &[StatusInput], known: &[KnownNode]) -> Self {
        let mut by_node = Self::default();
        let mut known = known.to_vec();

        let mut groups = group_files(statuses.iter().filter(|status| !by_node.add_proxy_report(status)));
        // Handle groups with a `wsrep_node_name` first, since the others may belong to the same servers.
        groups.sort_by_key(|group| group.values_of("wsrep_node_name").is_empty());
        let (without_counters, with_counters): (Vec<_>, Vec<_>) =
            groups.into_iter().partition(|group| !group.snapshots().any(StatusSnapshot::has_counters));

        let mut nodes_by_directory: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
        for group in with_counters {
            let node = group.is_single_node().then(|| by_node.distinct_name(&group, &known));
            let uuids = group.values_of("wsrep_gcomm_uuid").into_iter().map(str::to_owned).collect();
            known.extend(node.clone().map(|name| KnownNode { name, host: None, uuids }));
            nodes_by_directory.entry(group.directory).or_default().extend(node.clone());
            by_node.add_group(group, node.as_deref(), &known);
        }

        for group in without_counters {
            let only_neighbor = match nodes_by_directory.get(group.directory) {
                Some(neighbors) if neighbors.len() == 1 && group.is_nameless() => neighbors.first().cloned(),
                _ => None,
            };
            let name = only_neighbor.unwrap_or_else(|| group.node_name(&known));
            let node = group.is_single_node().then_some(name);
            by_node.add_group(group, node.as_deref(), &known);
        }
        by_node
    }

    /// Returns the group's node name, with a suffix if a different server already has that name. Servers on one host
    /// share a name by default.
    fn distinct_name(&self, group: &StatusFileGroup<'_>, known: &[KnownNode]) -> String {
        let (name, local_indexes) = (group.node_name(known), group.values_of("wsrep_local_index"));
        let mut namesakes = self.snapshots.iter().filter(|snapshot| snapshot.node == name);
        let is_taken = namesakes
            .any(|snapshot| snapshot.text("wsrep_local_index").is_some_and(|index| !local_indexes.contains(index)));
        if is_taken {
            format!("{name} ({})", group.given_name.map_or_else(|| group.name_from_path(), str::to_owned))
        } else {
            name
        }
    }

    /// Adds the files of `group` under the name `node`. If that is `None`, each snapshot is identified separately.
    fn add_group(&mut self, group: StatusFileGroup<'_>, node: Option<&str>, known: &[KnownNode]) {
        // Different identities within one view are different servers, not a restarted one, so the given name cannot
        // apply to all.
        let given_name = group.given_name.filter(|_| group.values_of("wsrep_cluster_conf_id").len() != 1);
        for (status, mut file_snapshots) in group.files {
            let stem = file_stem(&status.input);
            match node {
                Some(node) => file_snapshots.iter_mut().for_each(|snapshot| node.clone_into(&mut snapshot.node)),
                None => assign_node_names(&mut file_snapshots, given_name, &stem, known),
            }

            let mut nodes: BTreeSet<String> = file_snapshots.iter().map(|snapshot| snapshot.node.clone()).collect();
            nodes.extend(file_snapshots.is_empty().then(|| node.unwrap_or(&stem).to_owned()));
            // If one input covers several nodes, its process lists cannot be attributed to any of them.
            let owner = nodes.first().filter(|_| nodes.len() == 1).unwrap_or(&stem);
            self.activities.entry(owner.clone()).or_default().add_text(&status.input, &status.text);
            nodes.iter().for_each(|node| _ = self.activities.entry(node.clone()).or_default());

            self.nodes_by_input.insert(status.input.clone(), nodes);
            file_snapshots.iter_mut().for_each(|snapshot| snapshot.input.clone_from(&status.input));
            self.snapshots.extend(file_snapshots);
        }
    }

    /// Records the servers of a MaxScale report, marking those that are down. Returns `false` if `status` is not such a
    /// report.
    fn add_proxy_report(&mut self, status: &StatusInput) -> bool {
        let servers = parse_maxscale_report(&status.text);
        for (name, line, state) in &servers {
            self.nodes_by_input.entry(status.input.clone()).or_default().insert(name.clone());
            if state.contains("Down") && !state.contains("Maintenance") {
                let place = InputPosition { input: status.input.as_str().into(), line: *line };
                self.activities.entry(name.clone()).or_default().connection_failure =
                    Some((place, format!("MaxScale reports {state}")));
            }
        }
        !servers.is_empty()
    }
}

impl StatusFileGroup<'_> {
    fn snapshots(&self) -> impl Iterator<Item = &StatusSnapshot> {
        self.files.iter().flat_map(|(_, snapshots)| snapshots)
    }

    /// Returns the distinct values of `variable` in the group's snapshots.
    fn values_of(&self, variable: &str) -> BTreeSet<&str> {
        self.snapshots().filter_map(|snapshot| snapshot.text(variable)).collect()
    }

    fn is_single_node(&self) -> bool {
        let names = self.values_of("wsrep_node_name").len();
        let is_named = names == 1 && self.snapshots().all(|snapshot| snapshot.get("wsrep_node_name").is_some());
        let identity =
            if self.values_of("wsrep_gcomm_uuid").is_empty() { "wsrep_local_index" } else { "wsrep_gcomm_uuid" };
        is_named || (names <= 1 && self.values_of(identity).len() <= 1)
    }

    /// Returns whether neither the user nor the file names suggest a node name.
    fn is_nameless(&self) -> bool {
        self.given_name.is_none() && self.name_hint.is_empty()
    }

    fn node_name(&self, known: &[KnownNode]) -> String {
        // A server may have copied the name of another node, which the name of its directory then corrects.
        let is_known = |name: &&str| known.iter().any(|node| node.name == *name);
        let own = self.values_of("wsrep_node_name").first().copied();
        let explicit = own.filter(is_known).and(self.given_name.filter(is_known)).or(own).or(self.given_name);
        let identified = explicit.or_else(|| self.snapshots().find_map(|snapshot| known_node_name(snapshot, known)));
        let name = identified.map_or_else(|| self.name_from_path(), str::to_owned);
        // A node that did not respond is known only by the address at which it was queried.
        let at_address =
            known.iter().find(|node| self.snapshots().next().is_none() && node.host.as_deref() == Some(host_of(&name)));
        at_address.map_or(name, |node| node.name.clone())
    }

    fn name_from_path(&self) -> String {
        let directory = Path::new(self.directory).file_name().unwrap_or_default().to_string_lossy();
        let file = self.files.first().map(|(status, _)| file_stem(&status.input)).unwrap_or_default();
        [&self.name_hint, parse_node_dir_name(&directory).0]
            .into_iter()
            .find(|name| !name.is_empty())
            .map_or(file, str::to_owned)
    }
}

/// Parses `statuses`, and groups them by the given node name, or else by directory and file name.
fn group_files<'a>(statuses: impl Iterator<Item = &'a StatusInput>) -> Vec<StatusFileGroup<'a>> {
    let mut groups: BTreeMap<_, StatusFileGroup<'a>> = BTreeMap::new();
    for status in statuses {
        let given_name = status.node.as_deref();
        let (directory, name_hint) = if given_name.is_some() {
            Default::default()
        } else {
            (node_directory(&status.input), snapshot_node_name(&status.input))
        };

        let key = (given_name, directory, name_hint.clone());
        let group =
            groups.entry(key).or_insert(StatusFileGroup { directory, name_hint, given_name, files: Vec::new() });
        group.files.push((status, parse_snapshots(&status.text)));
    }
    groups.into_values().collect()
}

fn file_stem(input: &str) -> String {
    if input == "-" {
        UNNAMED_NODE.to_owned()
    } else {
        Path::new(input).file_stem().unwrap_or_default().to_string_lossy().into_owned()
    }
}

/// Returns the directory of `input`. For a file in a sosreport, this is the root of the report.
fn node_directory(input: &str) -> &str {
    input.split_once("/sos_commands/").or(input.rsplit_once('/')).map_or("", |(directory, _)| directory)
}
