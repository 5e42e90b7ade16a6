//! Separates the clusters whose nodes have the same names, such as production and staging.
//!
//! The model connects a node that has never joined to its cluster by names and addresses, which would fit both clusters.
//! It is therefore told which directories cannot belong together. All other logs are left to the model.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::same_server::{ClusterTraits, ServerGroup};
use super::server_input::ServerInput;

/// One repeated name can be a copied option file, or the name of a container on each host.
const MIN_REPEATED_NAMES: usize = 2;

/// Directories that have inputs of the same servers, with those inputs.
#[derive(Default)]
struct Site<'i, 'a> {
    directories: BTreeSet<&'a Path>,
    inputs: Vec<&'i ServerInput<'a>>,
}

/// Returns a number for each directory with the nodes of a cluster whose names recur in another cluster. Directories of
/// the same cluster have the same number.
pub(super) fn number_clusters(groups: &[ServerGroup<'_, '_>]) -> BTreeMap<PathBuf, usize> {
    let mut sites: Vec<Site<'_, '_>> = Vec::new();
    for group in groups {
        let directories = BTreeSet::from_iter(group.iter().map(|input| cluster_directory(input)));
        let mut joined = Site::default();
        for site in sites.extract_if(.., |site| !site.directories.is_disjoint(&directories)) {
            joined.directories.extend(site.directories);
            joined.inputs.extend(site.inputs);
        }
        joined.directories.extend(directories);
        joined.inputs.extend(group);
        sites.push(joined);
    }
    sites.retain(|site| site.inputs.len() >= MIN_REPEATED_NAMES || !site.namespaces().is_empty());
    sites.sort_by_key(|site| site.inputs.iter().filter_map(|input| Some(input.log?.source_index)).min());

    // Sites that do not exclude each other, such as two days of one cluster, share a number.
    let mut clusters: Vec<Vec<&Site<'_, '_>>> = Vec::new();
    for site in sites.iter().filter(|site| sites.iter().any(|other| site.excludes(other))) {
        match clusters.iter_mut().find(|cluster| !cluster.iter().any(|other| site.excludes(other))) {
            Some(cluster) => cluster.push(site),
            None => clusters.push(vec![site]),
        }
    }

    let mut numbers = BTreeMap::new();
    for (number, cluster) in clusters.iter().enumerate() {
        let directories = cluster.iter().flat_map(|site| &site.directories);
        numbers.extend(directories.map(|directory| (directory.to_path_buf(), number)));
    }
    numbers
}

/// Returns the directory in which the other nodes of the input's cluster are expected.
fn cluster_directory<'a>(input: &ServerInput<'a>) -> &'a Path {
    let is_of_node = |path: &&Path| path.file_name().is_some_and(|name| name == input.path_name);
    let parent = input.path().parent().unwrap_or(input.path());
    input.path().ancestors().skip(1).find(is_of_node).and_then(Path::parent).unwrap_or(parent)
}

impl Site<'_, '_> {
    /// Returns whether both have servers of the same names, which are not the same servers.
    fn excludes(&self, other: &Self) -> bool {
        let repeated = BTreeSet::from_iter(self.names().intersection(&other.names()).copied());
        let (namespaces, other_namespaces) = (self.namespaces(), other.namespaces());
        let are_pods = !namespaces.is_empty() && !other_namespaces.is_empty();
        if are_pods && !repeated.is_empty() && namespaces.is_disjoint(&other_namespaces) {
            return true;
        }
        if self.directories == other.directories || repeated.len() < MIN_REPEATED_NAMES {
            return false;
        }
        // Collected nodes have been compared by their names. Plain logs may be those of one cluster at other times.
        let is_collected =
            |site: &Self| site.inputs.iter().any(|input| input.directory.is_some_and(|own| own.is_collected));
        let are_concurrent = self.inputs.iter().any(|own| other.inputs.iter().any(|others| own.may_overlap(others)));
        let (own, others) = (ClusterTraits::of(&self.inputs), ClusterTraits::of(&other.inputs));

        (is_collected(self) && is_collected(other))
            || own.has_other_name(&others)
            || (own.has_other_history(&others) && are_concurrent)
    }

    fn namespaces(&self) -> BTreeSet<String> {
        self.inputs.iter().filter_map(|input| input.own_directory()?.namespace()).collect()
    }

    fn names(&self) -> BTreeSet<&str> {
        self.inputs.iter().map(|input| input.name()).collect()
    }
}
