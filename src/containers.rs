//! The options with which `collect`, `stall` and `compare` select containers or pods.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use clap::Args;
use galera_rca_host::collect::CollectObserver;
use galera_rca_host::collect::containers::{self, SelectedContainer};
use galera_rca_host::collect::pods::ClusterPods;
use galera_rca_host::probe::kolla;
use galera_rca_host::probe::live::ServerAddress;
use galera_rca_node::container::Container;

use super::help;

/// The ids of the options and option groups that select containers or pods.
pub(crate) const SELECTING_OPTIONS: [&str; 3] = ["Kubernetes", "compose", "containers"];

/// The options that select containers or pods instead of hosts.
#[derive(Debug, Args)]
pub(crate) struct ContainerArgs {
    /// Use the containers of a Compose project.
    ///
    /// Uses the project in the current directory. The default engine is docker. The servers are queried as root, with
    /// the password in each container's environment.
    #[arg(long, value_name = "ENGINE", value_parser = ["docker", "podman"], num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "docker", conflicts_with = "Kubernetes", help_heading = help::CONTAINERS)]
    compose: Option<String>,
    /// Use the named containers, without Compose.
    ///
    /// Write HOST:NAME or USER@HOST:NAME for a container on an SSH host. The default engine is docker.
    #[arg(long, value_name = "ENGINE", value_parser = ["docker", "podman"], num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "docker", conflicts_with_all = ["Kubernetes", "compose"])]
    #[arg(help_heading = help::CONTAINERS)]
    containers: Option<String>,
    #[command(flatten)]
    pods: Option<Kubernetes>,
}

/// The options that select pods. Any of them selects Kubernetes.
#[derive(Debug, Args)]
struct Kubernetes {
    /// Use the pods of a StatefulSet, through kubectl.
    ///
    /// Supports a plain StatefulSet, mariadb-operator, the Percona operator and the Bitnami chart.
    #[arg(long, help_heading = help::CONTAINERS)]
    kubernetes: bool,
    /// Kubernetes namespace (implies --kubernetes).
    #[arg(short, long, value_name = "NAME", help_heading = help::CONTAINERS)]
    namespace: Option<String>,
    /// Kubernetes context (implies --kubernetes).
    #[arg(long, value_name = "NAME", help_heading = help::CONTAINERS)]
    context: Option<String>,
    /// Path of the kubeconfig file (implies --kubernetes).
    #[arg(long, value_name = "FILE", help_heading = help::CONTAINERS)]
    kubeconfig: Option<String>,
}

/// The containers or pods that the options select.
pub(crate) enum Selection {
    Containers(Vec<SelectedContainer>),
    Pods(Box<ClusterPods>),
}

/// A server in a container or pod.
pub(crate) struct ContainerServer {
    pub address: ServerAddress,
    /// `None` if the platform could not describe it.
    pub container: Option<Container>,
}

impl ContainerServer {
    /// Returns the server on this host, if Kolla-Ansible has deployed it.
    pub(crate) fn of_kolla_host() -> Option<Self> {
        let (container, shell) = kolla::container()?;
        Some(Self { address: ServerAddress::Container(shell), container: Some(container) })
    }
}

/// Discards the progress of a selection.
struct NoProgress(Instant);

impl CollectObserver for NoProgress {
    fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }
}

impl ContainerArgs {
    /// Returns whether an option selects containers or pods.
    pub(crate) fn is_used(&self) -> bool {
        self.compose.is_some() || self.containers.is_some() || self.pods.is_some()
    }

    /// Asks the platform for the containers or pods. `names` are services, containers or StatefulSets. Returns `None` if
    /// no option selects a platform.
    pub(crate) fn select(
        &self,
        names: &[String],
        ssh_config: Option<&str>,
        observer: &dyn CollectObserver,
    ) -> Result<Option<Selection>> {
        if let Some(engine) = &self.compose {
            return Ok(Some(Selection::Containers(containers::of_compose_project(engine, names, observer)?)));
        }
        if let Some(engine) = &self.containers {
            ensure!(
                !names.is_empty(),
                "--containers requires the names of the containers; '{engine} ps -a' lists them"
            );
            return Ok(Some(Selection::Containers(containers::by_name(engine, names, ssh_config, observer)?)));
        }
        let Some(Kubernetes { namespace, context, kubeconfig, .. }) = &self.pods else { return Ok(None) };
        let mut kubectl = vec!["kubectl"];
        for (option, value) in [("--kubeconfig", kubeconfig), ("--context", context), ("-n", namespace)] {
            kubectl.extend(value.iter().flat_map(|value| [option, value]));
        }
        Ok(Some(Selection::Pods(Box::new(ClusterPods::find(&kubectl, names, observer)?))))
    }

    /// Returns the servers of [`Self::servers`], and separately the one at `socket` in the container or pod `name`, which need
    /// not be among them.
    pub(crate) fn servers_beside(
        &self,
        arguments: &[PathBuf],
        ssh_config: Option<&str>,
        name: &str,
        socket: Option<&str>,
    ) -> Result<Option<(Vec<ServerAddress>, ServerAddress)>> {
        let (names, observer) = (to_names(arguments), NoProgress(Instant::now()));
        let (mut shells, mut other) = match self.select(&names, ssh_config, &observer)? {
            None => return Ok(None),
            Some(Selection::Pods(pods)) => {
                (Vec::from_iter(pods.names.iter().map(|pod| pods.shell(pod))), pods.shell(name))
            }
            Some(Selection::Containers(all)) => {
                let shells = Vec::from_iter(all.iter().map(SelectedContainer::shell));
                let engine = self.compose.as_deref().or(self.containers.as_deref()).unwrap_or_default();
                let other = match shells.iter().find(|shell| shell.name == name) {
                    Some(selected) => selected.clone(),
                    None => containers::by_name(engine, &[name.to_owned()], ssh_config, &observer)?[0].shell(),
                };
                (shells, other)
            }
        };

        other.socket = socket.map(str::to_owned);
        shells.retain(|shell| *shell != other);
        Ok(Some((shells.into_iter().map(ServerAddress::Container).collect(), ServerAddress::Container(other))))
    }

    /// Selects like [`Self::select`] with the arguments of `stall` or `compare`, and returns the servers to query.
    pub(crate) fn servers(
        &self,
        arguments: &[PathBuf],
        ssh_config: Option<&str>,
    ) -> Result<Option<Vec<ContainerServer>>> {
        let names = to_names(arguments);
        let server = |shell, container| ContainerServer { address: ServerAddress::Container(shell), container };
        Ok(self.select(&names, ssh_config, &NoProgress(Instant::now()))?.map(|selection| match selection {
            Selection::Containers(all) => {
                all.iter().map(|container| server(container.shell(), container.describe())).collect()
            }
            Selection::Pods(pods) => {
                pods.names.iter().map(|name| server(pods.shell(name), pods.describe(name))).collect()
            }
        }))
    }
}

fn to_names(arguments: &[PathBuf]) -> Vec<String> {
    arguments.iter().map(|argument| argument.to_string_lossy().into_owned()).collect()
}
