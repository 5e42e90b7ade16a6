//! Finds the server of Kolla-Ansible on this host. Its files are there even while its container is not running.

use std::path::Path;
use std::time::Duration;

use galera_rca_node::configuration::Configuration;
use galera_rca_node::container::{Container, Engine, Runtime, describe};
use galera_rca_rules::tables::deployment::kolla;

use super::container::{ContainerShell, ContainerTool};
use super::local_node::host_name;
use super::program::{self, CommandSpec};

const INSPECT_TIME_LIMIT: Duration = Duration::from_secs(5);

/// Returns the option file, unless this host has none or the caller cannot see it.
pub fn option_file() -> Option<&'static Path> {
    Some(Path::new(&kolla().option_file)).filter(|path| path.is_file())
}

/// Returns the error log, if it exists.
pub(super) fn error_log() -> Option<&'static Path> {
    kolla().logs.iter().map(Path::new).find(|path| path.is_file())
}

/// Returns whether `configuration` was read from the option file of Kolla, whose paths are those in the container.
pub(super) fn is_own(configuration: &Configuration) -> bool {
    configuration.files.first().is_some_and(|file| file.path == kolla().option_file)
}

/// Returns the data directory as a path on this host, if it exists.
pub fn datadir() -> Option<&'static Path> {
    kolla().datadirs.iter().map(Path::new).find(|path| path.is_dir())
}

/// Asks the container engine for the server's container, and returns it with the way into it. Nothing is run on a host
/// without the option file.
pub fn container() -> Option<(Container, ContainerShell)> {
    option_file()?;
    let name = kolla().container.as_str();
    for (program, engine) in [("docker", Engine::Docker), ("podman", Engine::Podman)] {
        let inspect = CommandSpec::from_argv(&[program, "container", "inspect", name]);
        let Ok(answer) = program::run(&inspect, INSPECT_TIME_LIMIT) else { continue };
        let Some(mut container) = describe(name, &[(&format!("{program} inspect"), answer.output)]) else { continue };
        if let Runtime::Engine(own) = &mut container.runtime {
            own.engine = engine;
        }
        return Some((
            container,
            ContainerShell::new(&host_name(), ContainerTool::local(&[program, "exec", "-i", name])),
        ));
    }
    None
}
