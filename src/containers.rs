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

    /// Selects like [`Self::select`] with the arguments of `stall` or `compare`, and returns the servers to query.
    pub(crate) fn servers(&self, arguments: &[PathBuf]) -> Result<Option<Vec<ContainerServer>>> {
        let names = Vec::from_iter(arguments.iter().map(|argument| argument.to_string_lossy().into_owned()));
        let server = |shell, container| ContainerServer { address: ServerAddress::Container(shell), container };
        Ok(self.select(&names, None, &NoProgress(Instant::now()))?.map(|selection| match selection {
            Selection::Containers(all) => {
                all.iter().map(|container| server(container.shell(), container.describe())).collect()
            }
            Selection::Pods(pods) => {
                pods.names.iter().map(|name| server(pods.shell(name), pods.describe(name))).collect()
            }
        }))
    }
}
