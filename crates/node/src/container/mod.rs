//! Describes the container or pod in which a server runs: how it is managed, its command, mounts and probes, and its
//! state.
//!
//! [`describe`] reads a container from the JSON of its platform, or from the [`SavedContainer`] that `collect` and
//! `redact` write. All text in these types comes from the platform and is untrusted, so it must be quoted before it is
//! used in a command. Archives of older releases lack the command, the mounts and the StatefulSet; those fields are then
//! empty.
//!
//! The names of the fields and variants are part of the archive format. A new field needs `#[serde(default)]`, so that
//! existing archives stay readable.

pub mod command;
mod parse;
pub mod resource;
pub(crate) mod saved;

use chrono::NaiveDateTime;
use serde::{Deserialize, Serialize};

use crate::configuration::Configuration;

pub use parse::{describe, operator_of_kind};
pub use saved::{CONTAINER_FILE, SavedContainer};

/// The container of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Container {
    /// The name that `docker` or `podman` takes for the container, or `kubectl` for its pod.
    pub name: String,
    pub runtime: Runtime,
    pub image: Option<String>,
    pub state: ContainerState,
    /// The line that shows `state`.
    pub state_line: DescriptionLine,
    /// The most recent exit, whether or not the container has started again since.
    pub last_exit: Option<ContainerExit>,
    pub restart_count: u64,
    /// `Entrypoint` of a container, or `command` of a pod, without secrets. Empty if a pod uses that of its image.
    pub entrypoint: Vec<String>,
    /// `Cmd` of a container, or `args` of a pod, without secrets.
    pub args: Vec<String>,
    /// The line on which the command begins, or that names the image. `None` if the command was not collected.
    pub command_line: Option<DescriptionLine>,
    /// The line of the argument, or of Kolla's variable `BOOTSTRAP_ARGS`, that contains `--wsrep-new-cluster`, if there is one.
    pub bootstrap_flag: Option<DescriptionLine>,
    pub mounts: Vec<Mount>,
    /// The memory limit as the platform writes it, such as `60Mi`, or in bytes.
    pub memory_limit: Option<String>,
    /// The readiness probe of a pod, or the health check of a container.
    pub readiness_probe: Option<Probe>,
}

/// A line of a description file. Only its text is saved; its position is determined when the file is read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DescriptionLine {
    #[serde(skip)]
    pub input: String,
    /// The line number, starting at 1.
    #[serde(skip)]
    pub line: u64,
    /// The name and value of the field on that line.
    pub text: String,
}

/// The system that runs a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Runtime {
    Engine(EngineContainer),
    Kubernetes(Box<Pod>),
}

impl Default for Runtime {
    fn default() -> Self {
        Self::Engine(EngineContainer::default())
    }
}

/// What is specific to a container of Docker or Podman.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngineContainer {
    /// The command-line program with which the container was collected.
    pub engine: Engine,
    /// `None` if the container was not created by Compose.
    pub compose: Option<ComposeService>,
    /// `no`, `always`, `unless-stopped` or `on-failure`.
    pub restart_policy: Option<String>,
    pub has_read_only_root: bool,
    /// `None` if the engine was used on the machine that ran `collect`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<EngineHost>,
}

/// The SSH host on which a container runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngineHost {
    /// `HOST` or `USER@HOST`.
    pub login: String,
    /// Whether that user can reach the container only with `sudo`.
    pub needs_sudo: bool,
}

/// The command-line program of a container engine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Engine {
    #[default]
    Docker,
    Podman,
}

/// The Compose service of a container, according to its labels.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComposeService {
    pub project: String,
    pub service: String,
    pub working_dir: Option<String>,
    /// The paths of the Compose files.
    pub files: Vec<String>,
}

/// What is specific to a Kubernetes pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pod {
    pub namespace: String,
    /// The context of `kubectl` in which the pod was collected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub context: Option<String>,
    /// The value of `--kubeconfig` with which it was collected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kubeconfig: Option<String>,
    /// The name of the server's container.
    pub container: String,
    /// The position of that container in `spec.containers`, as a JSON patch needs it.
    pub container_index: usize,
    pub stateful_set: Option<StatefulSet>,
    /// Whether the StatefulSet's template has changed since the pod was created.
    pub is_outdated: bool,
    pub operator: Option<Operator>,
    pub is_ready: bool,
    /// How often the kubelet has stopped the server's container of this pod after a failed liveness or startup probe.
    pub probe_kills: u64,
    /// `runAsUser` of the container, or else of the pod.
    pub run_as_user: Option<u64>,
    /// Whether the pod has init containers, which can prepare the data directory and the option files.
    pub has_init_containers: bool,
}

/// The StatefulSet that owns a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatefulSet {
    pub name: String,
    /// `spec.replicas`, which is 0 after the StatefulSet was scaled down. `None` if only the name is known.
    pub replicas: Option<u64>,
    /// `spec.ordinals.start`.
    pub first_ordinal: u64,
    /// Whether `podManagementPolicy` is `Parallel` rather than `OrderedReady`.
    pub is_parallel: bool,
    /// Whether the update strategy is `OnDelete` rather than `RollingUpdate`.
    pub updates_on_delete: bool,
    /// Whether scaling down deletes the claims, and with them the data.
    pub deletes_claims_when_scaled: bool,
    /// The server container's `args` in the template, which the next pod will get.
    pub template_args: Vec<String>,
    /// The line of the template that contains `--wsrep-new-cluster`, if there is one.
    pub template_bootstrap_flag: Option<DescriptionLine>,
}

/// The operator or Helm chart that manages a pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operator {
    pub kind: OperatorKind,
    /// The name of the custom resource or the Helm release.
    pub resource: String,
    /// What the custom resource says about the pod. Empty if it was not read.
    #[serde(default)]
    pub status: resource::ResourceStatus,
}

impl Operator {
    fn new(kind: OperatorKind, resource: &str) -> Self {
        Self { kind, resource: resource.to_owned(), status: Default::default() }
    }
}

/// The operators and charts that are recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OperatorKind {
    MariadbOperator,
    Percona,
    Bitnami,
    Openstack,
    /// Any other operator or Helm chart.
    Other,
}

/// Whether the server's container is running.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ContainerState {
    Running,
    /// Its processes are frozen by `docker pause`.
    Paused,
    /// It has exited, and nothing is about to start it.
    Exited,
    /// It is not running, and the platform is trying to start it. `reason` is the platform's word, such as
    /// `CrashLoopBackOff`, `ErrImagePull`, `Unschedulable`, `restarting` or `created`.
    Waiting {
        reason: String,
        message: Option<String>,
    },
    /// The StatefulSet has no pod of this name. The other fields then come from its template.
    NotCreated,
    /// The platform does not know, as when the pod's Kubernetes node is unreachable.
    #[default]
    Unknown,
}

/// How the process of a container ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContainerExit {
    pub code: i64,
    pub is_oom_kill: bool,
    /// The time in UTC.
    pub at: Option<NaiveDateTime>,
}

/// A volume, directory or file that is mounted in the container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mount {
    /// The path in the container.
    pub destination: String,
    pub source: MountSource,
    /// The `subPath` of a pod's mount.
    pub sub_path: Option<String>,
    pub line: DescriptionLine,
}

/// What a [`Mount`] shows in the container. Each variant has the name or the path on the host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MountSource {
    /// A volume of Docker or Podman.
    Volume(String),
    /// A bind mount, or the `hostPath` of a pod.
    HostPath(String),
    /// A PersistentVolumeClaim.
    Claim(String),
    ConfigMap(String),
    Secret(String),
    /// Any other kind, such as `emptyDir`, with the name of the pod's volume.
    Other(String),
}

/// A readiness probe or health check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probe {
    /// Whether the probe only opens a TCP connection.
    pub only_opens_port: bool,
    /// The option file with which the probe logs in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login_file: Option<String>,
    pub line: DescriptionLine,
}

/// The server's default data directory, and the one in Bitnami images.
pub const DEFAULT_DATADIRS: [&str; 2] = ["/var/lib/mysql", "/bitnami/mariadb/data"];

/// Where Kolla-Ansible mounts the generated configuration of a container.
pub const KOLLA_CONFIGURATION: &str = "/var/lib/kolla/config_files";

/// The image that a recovery plan gives to a pod to stop it without deleting it. It cannot be pulled.
pub const STOP_IMAGE: &str = "stopped.invalid/by-galera-rca";

impl Container {
    /// Returns the pod, if the container runs on Kubernetes.
    pub fn pod(&self) -> Option<&Pod> {
        match &self.runtime {
            Runtime::Kubernetes(pod) => Some(pod),
            Runtime::Engine(_) => None,
        }
    }

    /// Returns the host of a container that was collected over SSH.
    pub fn host(&self) -> Option<&EngineHost> {
        match &self.runtime {
            Runtime::Engine(engine) => engine.host.as_ref(),
            Runtime::Kubernetes(_) => None,
        }
    }

    /// Returns whether it runs Bitnami's image.
    pub fn is_of_bitnami(&self) -> bool {
        let is_of_chart =
            self.pod().and_then(|pod| pod.operator.as_ref()).is_some_and(|own| own.kind == OperatorKind::Bitnami);
        is_of_chart || self.image.as_ref().is_some_and(|image| image.contains("bitnami"))
    }

    /// Returns whether Kolla-Ansible has created the container, which mounts its configuration at this path.
    pub fn is_of_kolla(&self) -> bool {
        self.mounts.iter().any(|mount| mount.destination.trim_end_matches('/') == KOLLA_CONFIGURATION)
    }

    /// Recognizes the bootstrap container of Kolla in an archive that does not record `BOOTSTRAP_ARGS`. It has no health
    /// check, and `pc.bootstrap=yes` in its options.
    pub fn infer_bootstrap_flag(&mut self, configuration: &Configuration) {
        if self.is_of_kolla() && self.readiness_probe.is_none() && self.bootstrap_flag.is_none() {
            let mut lines = configuration.options.iter().map(|option| &option.position);
            let found = lines.find(|line| line.text.contains("pc.bootstrap=yes")).cloned();
            self.bootstrap_flag =
                found.map(|line| DescriptionLine { input: line.file, line: line.line, text: line.text });
        }
    }

    /// Returns whether the container is known to have no process.
    pub fn is_stopped(&self) -> bool {
        matches!(self.state, ContainerState::Exited | ContainerState::Waiting { .. } | ContainerState::NotCreated)
    }

    /// Describes the pod `name`, which `line` shows not to exist. Returns `None` unless it belongs to the same
    /// StatefulSet as this pod.
    pub fn missing_sibling(&self, name: &str, line: &DescriptionLine) -> Option<Self> {
        let (pod, (set_name, _ordinal)) = self.pod().zip(name.rsplit_once('-'))?;
        let sibling = Pod { is_outdated: false, is_ready: false, probe_kills: 0, ..pod.clone() };
        (pod.stateful_set.as_ref()?.name == set_name).then(|| Self {
            name: name.to_owned(),
            runtime: Runtime::Kubernetes(Box::new(sibling)),
            image: self.image.clone(),
            state: ContainerState::NotCreated,
            state_line: line.clone(),
            ..Self::default()
        })
    }

    /// Returns the value of a server option in the command, such as `datadir`. `name` is written with underscores.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.entrypoint.iter().chain(&self.args).rev().find_map(|word| command::option_value(word, name))
    }

    /// Returns the mount that contains the data directory. If `datadir` is `None`, the default locations are tried.
    pub fn data_mount(&self, datadir: Option<&str>) -> Option<&Mount> {
        let containing = |directory: &str| {
            let mounts =
                self.mounts.iter().filter(|mount| std::path::Path::new(directory).starts_with(&mount.destination));
            mounts.max_by_key(|mount| mount.destination.len())
        };
        match datadir.or(self.option("datadir")) {
            Some(directory) => containing(directory),
            None => DEFAULT_DATADIRS.into_iter().find_map(containing),
        }
    }
}
