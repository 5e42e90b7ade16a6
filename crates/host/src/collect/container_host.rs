//! Adds to the files of a Kolla container what only its host has: the option file that the next start copies, the
//! firewall, and the file system of the data volume. None of this needs a running container.

use std::io;
use std::path::Path;

use galera_rca_node::host_facts::{HOST_FACTS_FILE, merge};
use galera_rca_node::layout::{CLOCK_FILE, DISK_FILE};
use galera_rca_rules::tables::deployment::kolla;

use super::bundle::{CollectOptions, NodeBundle};
use super::connection::Connection;
use super::node::{NodeCollector, ShellLocation};
use super::shell::read_text;

/// Collects from the shell that `argv` starts on the host, and adds the result to the `bundle` of the container. `volume`
/// is the absolute path of the data directory on the host. What cannot be read is recorded as a gap.
pub(super) fn add_to(
    bundle: &mut NodeBundle,
    argv: Vec<String>,
    volume: &Path,
    options: CollectOptions<'_>,
) -> io::Result<()> {
    let options = CollectOptions { option_file: Some(Path::new(&kolla().option_file)), ..options };
    let connection = match Connection::open(argv, options) {
        Ok(connection) => connection,
        Err(error) => {
            bundle.gaps.push(format!("cannot read the facts of the container's host: {error}"));
            return Ok(());
        }
    };
    let mut host = NodeCollector::new(connection, ShellLocation::ContainerHost, options, NodeBundle::default());
    host.collect_option_files(&[])?;
    volume.clone_into(&mut host.files.datadir);
    host.collect_load()?;
    if host.collect_metrics_and_facts()? {
        host.measure_progress(options.observer.elapsed())?;
    }
    host.connection.close(&mut host.bundle);
    bundle.gaps.append(&mut host.bundle.gaps);

    let mut take = |path: &str| host.bundle.files.remove(Path::new(path.trim_start_matches('/')));
    if let Some(file) = take(&kolla().option_file) {
        for copy in &kolla().option_file_copies {
            bundle.files.remove(Path::new(copy.trim_start_matches('/')));
        }
        bundle.add_file(Path::new(&kolla().option_file), file);
        // Without `sudo`, neither that file nor the volume can be read, and the sizes from the container are kept.
        bundle.files.extend(take(DISK_FILE).map(|file| (DISK_FILE.into(), file)));
    }
    if let Some(file) = take(CLOCK_FILE) {
        bundle.files.entry(CLOCK_FILE.into()).or_insert(file);
    }
    let Some(facts) = take(HOST_FACTS_FILE) else { return Ok(()) };
    let own = bundle.files.remove(Path::new(HOST_FACTS_FILE)).as_ref().map(read_text).unwrap_or_default();
    bundle.append_text(HOST_FACTS_FILE, &merge(&own, &read_text(&facts)))
}
