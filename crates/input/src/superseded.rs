//! Keeps only the latest result of `collect` for each node.
//!
//! An operator collects again after each attempt at a repair, and a wildcard then selects all archives. The state files,
//! option files and status in the earlier ones are outdated, and would appear to be further nodes with the same address.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use galera_rca_node::clock::parse_collection_time;
use galera_rca_node::host_facts::{HOST_FACTS_FILE, HostFacts};
use galera_rca_node::layout::{self, CLOCK_FILE, FileKind};

use super::node_dir::ClassifiedFiles;
use super::open::read_small_file;
use super::problem::InputProblem;
use super::rotation_group::LogFile;
use super::source::dir_name;

/// Removes the files of each node directory for which there is a later one with the same name and host address. Returns
/// a problem for each directory that was removed.
pub(super) fn remove_superseded(logs: &mut Vec<LogFile>, entries: &mut ClassifiedFiles) -> Vec<InputProblem> {
    let mut by_name: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for entry in entries.values().filter(|entry| entry.kind == FileKind::Clock) {
        let name = entry.node.clone().unwrap_or_else(|| dir_name(&entry.node_dir));
        by_name.entry(name).or_default().push(entry.node_dir.clone());
    }
    let mut problems = Vec::new();
    for directories in by_name.values().filter(|directories| directories.len() > 1) {
        let collections = Vec::from_iter(directories.iter().filter_map(|directory| Collection::read(directory)));
        for collection in &collections {
            let of_same_host = collections.iter().filter(|other| other.address == collection.address);
            let latest = of_same_host.max_by_key(|other| other.unix_time).unwrap_or(collection);
            if latest.unix_time > collection.unix_time {
                let path = collection.directory.to_path_buf();
                logs.retain(|log| entries.get(&log.path).is_none_or(|entry| entry.node_dir != path));
                entries.retain(|_, entry| entry.node_dir != path);
                problems.push(InputProblem::Superseded { path, by: latest.directory.to_path_buf() });
            }
        }
    }
    problems
}

/// Where and when `collect` saved a node directory.
struct Collection<'a> {
    directory: &'a Path,
    /// The first global address of the host. Further ones can be virtual addresses that move between hosts.
    address: IpAddr,
    unix_time: i64,
}

impl<'a> Collection<'a> {
    /// Returns `None` if the time is missing or no address identifies the host. Different hosts can have containers with
    /// the same address, and can have the same pseudonym in bundles that were redacted separately.
    fn read(directory: &'a Path) -> Option<Self> {
        if layout::container_from_path(&directory.join(CLOCK_FILE).to_string_lossy()).is_some() {
            return None;
        }
        let read = |name| String::from_utf8(read_small_file(&directory.join(name)).ok()?).ok();
        let unix_time = parse_collection_time(&read(CLOCK_FILE)?)?.timestamp();
        let addresses = HostFacts::parse(HOST_FACTS_FILE, &read(HOST_FACTS_FILE)?).addresses?;
        let first = addresses.items.iter().find(|address| address.value.is_global)?;
        Some(Self { directory, address: first.value.address.parse().ok()?, unix_time })
    }
}
