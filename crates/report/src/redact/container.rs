//! Redacts the description of a container or pod.
//!
//! Labels, commands, paths and messages can contain anything, so no text is copied. The description is written anew from
//! the parsed [`Container`], and has only numbers, times, fixed words, generic names and pseudonyms.

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::container::command::{is_bootstrap_flag, recovers_position};
use galera_rca_node::container::{
    Container, ContainerExit, ContainerState, Engine, EngineContainer, Mount, MountSource, OperatorKind, Pod, Runtime,
    STOP_IMAGE, StatefulSet,
};
use galera_rca_node::layout::is_generic_path;
use galera_rca_node::pod::SERVER_CONTAINERS;
use serde_json::{Value, json};

use super::Redactor;
use super::common_words::is_generic_name;

/// Stands for text that was left out.
const MASK: &str = "***";

/// The reasons for which Docker, Podman and Kubernetes wait to start a container.
const WAITING_REASONS: [&str; 15] = [
    "ContainerCreating",
    "CrashLoopBackOff",
    "CreateContainerConfigError",
    "CreateContainerError",
    "ErrImageNeverPull",
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "PodInitializing",
    "RunContainerError",
    "SchedulingGated",
    "StartError",
    "Unschedulable",
    "created",
    "restarting",
];

impl Redactor {
    /// Learns the names in the description of a container or pod.
    pub fn learn_from_container(&mut self, container: &Container) {
        let mut writer = DescriptionWriter { redactor: self, names: Vec::new() };
        writer.describe(container);
        for (kind, name) in writer.names {
            self.add(kind, name.as_bytes());
        }
    }

    /// Learns the names by which commands select a container or pod.
    pub fn add_platform_names(&mut self, container: &Container) {
        let mut names = vec![container.name.as_str()];
        match &container.runtime {
            Runtime::Engine(engine) => names.extend(engine.compose.as_ref().map(|compose| compose.service.as_str())),
            Runtime::Kubernetes(pod) => {
                names.extend([pod.namespace.as_str(), pod.container.as_str()]);
                names.extend(container.name.rsplit_once('-').map(|(set, _)| set));
                names.extend(pod.operator.as_ref().map(|operator| operator.resource.as_str()));
            }
        }
        for mount in &container.mounts {
            if let MountSource::Claim(claim) = &mount.source {
                names.push(claim);
                names.extend(claim.strip_suffix(&format!("-{}", container.name)));
            }
        }
        names.into_iter().filter(|name| !is_generic_name(name)).for_each(|name| self.add_host(name));
    }

    /// Returns a description from which an analysis reads `container` again, with pseudonyms for its names and without
    /// the platform's messages. [`Self::learn_from_container`] must have been called for it.
    pub fn redact_container(&self, container: &Container) -> String {
        format!("{:#}\n", DescriptionWriter { redactor: self, names: Vec::new() }.describe(container))
    }
}

/// Writes a description in the format of `docker inspect` or `kubectl get -o json`.
struct DescriptionWriter<'a> {
    redactor: &'a Redactor,
    /// The names that need a pseudonym.
    names: Vec<(NameKind, String)>,
}

impl DescriptionWriter<'_> {
    fn describe(&mut self, container: &Container) -> Value {
        match &container.runtime {
            Runtime::Engine(engine) => self.engine_container(container, engine),
            Runtime::Kubernetes(pod) => self.pod_objects(container, pod),
        }
    }

    /// Returns the pseudonym of a value, or the mask if it has none.
    fn pseudonym(&mut self, kind: NameKind, value: &str) -> String {
        self.names.push((kind, value.to_owned()));
        let index = self.redactor.map.index_of(value);
        index.map_or(MASK, |index| self.redactor.finder().pseudonym(index)).to_owned()
    }

    /// Redacts a name that logs can contain too, such as that of a namespace.
    fn name(&mut self, name: &str) -> String {
        let is_known = self.redactor.map.index_of(name).is_some();
        if !is_known && is_plain_word(name) { name.to_owned() } else { self.pseudonym(NameKind::Host, name) }
    }

    /// Redacts a value of which only the identity matters. With its label, it matches no text in a log, where replacing a
    /// word such as `data` would do harm.
    fn opaque(&mut self, kind: NameKind, label: &str, value: &str) -> String {
        self.pseudonym(kind, &format!("{label}={}", value.replace([':', '[', ']', ',', ';', ')', '\'', '"'], "_")))
    }

    fn path(&mut self, path: &str) -> String {
        let mut parts = Vec::new();
        for part in path.split('/') {
            let is_generic = is_generic_path(part);
            parts.push(if is_generic { part.to_owned() } else { self.opaque(NameKind::Directory, "directory", part) });
        }
        parts.join("/")
    }

    /// Keeps the name and tag of a common image, without its registry.
    fn image(&mut self, container: &Container) -> Option<String> {
        let image = container.image.as_deref()?;
        let last_part = image.rsplit('/').next().unwrap_or(image);
        let (name, tag) = last_part.split_once(':').unwrap_or((last_part, ""));
        let is_version = tag.split('.').count() <= 3 && tag.split('.').all(|number| number.parse::<u8>().is_ok());
        Some(match image {
            STOP_IMAGE => image.to_owned(),
            _ if is_generic_path(name) && (is_version || ["", "latest"].contains(&tag)) => last_part.to_owned(),
            _ => self.opaque(NameKind::File, "image", image),
        })
    }

    /// Reduces a command to the options that the checks search for.
    fn command(&mut self, words: &[String]) -> Vec<String> {
        let mut kept = Vec::new();
        for word in words {
            kept.extend(is_bootstrap_flag(word).then(|| "--wsrep-new-cluster".to_owned()));
            kept.extend(recovers_position(word).then(|| "--wsrep-recover".to_owned()));
            kept.push(match word.strip_prefix("--datadir=") {
                Some(path) => format!("--datadir={}", self.path(path)),
                None => MASK.to_owned(),
            });
        }
        kept
    }

    fn engine_container(&mut self, container: &Container, engine: &EngineContainer) -> Value {
        self.names.extend((!is_generic_name(&container.name)).then(|| (NameKind::Host, container.name.clone())));
        let (status, error) = match &container.state {
            ContainerState::Running => ("running", None),
            ContainerState::Paused => ("paused", None),
            ContainerState::Waiting { reason, message } => (waiting_reason(reason), message.as_ref().map(|_| MASK)),
            _ => ("exited", None),
        };
        let exit = container.last_exit.as_ref();
        // The engine reports a container that it could not start with this exit code.
        let code = if status == "StartError" { Some(128) } else { exit.map(|exit| exit.code) };
        let labels = engine.compose.as_ref().map(|compose| {
            let (project, service) = (self.name(&compose.project), self.name(&compose.service));
            json!({"com.docker.compose.project": project, "com.docker.compose.service": service})
        });
        let mut mounts = Vec::new();
        for Mount { source, destination, .. } in &container.mounts {
            let destination = self.path(destination);
            mounts.push(match source {
                MountSource::Volume(name) => {
                    json!({"Type": "volume", "Name": self.volume(name), "Destination": destination})
                }
                MountSource::HostPath(path) => {
                    json!({"Type": "bind", "Source": self.volume(path), "Destination": destination})
                }
                _ => json!({"Type": MASK, "Destination": destination}),
            });
        }
        json!({
            // The exit is also written to a log. Under the name of the node's directory, it would be read twice.
            "Name": self.opaque(NameKind::Host, "container", &container.name),
            "Engine": if engine.engine == Engine::Podman { "podman" } else { "docker" },
            "State": {
                "Status": status, "Running": status == "running", "Error": error, "ExitCode": code,
                "OOMKilled": exit.is_some_and(|exit| exit.is_oom_kill), "FinishedAt": exit.and_then(exit_time),
            },
            "RestartCount": container.restart_count,
            "Config": {
                "Image": self.image(container), "Labels": labels, "Healthcheck": {"Test": probe_command(container)},
                "Entrypoint": self.command(&container.entrypoint), "Cmd": self.command(&container.args),
            },
            "HostConfig": {"Memory": memory_limit(container), "ReadonlyRootfs": engine.has_read_only_root},
            "Mounts": mounts,
        })
    }

    fn volume(&mut self, name: &str) -> String {
        self.opaque(NameKind::Directory, "volume", name)
    }

    /// Returns the list of a pod, its StatefulSet and its probe kills.
    fn pod_objects(&mut self, container: &Container, pod: &Pod) -> Value {
        // Plans need the number of the pod, and take the name of the StatefulSet from what precedes it.
        let ordinal = container.name.rsplit_once('-').and_then(|(set, number)| Some((set, number.parse::<u8>().ok()?)));
        let (set_name, ordinal) = ordinal.map_or((&*container.name, None), |(set, number)| (set, Some(number)));
        self.names.extend((!is_generic_name(set_name)).then(|| (NameKind::Host, set_name.to_owned())));
        let set_name = self.opaque(NameKind::File, "statefulset", set_name);
        let name = ordinal.map_or_else(|| set_name.clone(), |ordinal| format!("{set_name}-{ordinal}"));
        let mut metadata = json!({"name": name, "namespace": self.name(&pod.namespace), "labels": {}});
        if let Some(operator) = &pod.operator {
            let (label, manager) = match operator.kind {
                OperatorKind::MariadbOperator => ("mariadb", None),
                OperatorKind::Percona => ("percona-xtradb-cluster", Some("percona-xtradb-cluster-operator")),
                OperatorKind::Bitnami => ("mariadb-galera", Some("Helm")),
            };
            metadata["labels"] = json!({
                "app.kubernetes.io/name": label, "app.kubernetes.io/managed-by": manager,
                "app.kubernetes.io/instance": self.name(&operator.resource), "k8s.mariadb.com/role": MASK,
            });
        }
        let spec = self.pod_spec(container, pod, &name);
        let mut items = Vec::new();
        if let Some(set) = &pod.stateful_set {
            let mut object = self.stateful_set(set, &spec);
            object["metadata"] = metadata.clone();
            object["metadata"]["name"] = set_name.into();
            object["missingPod"] = (container.state == ContainerState::NotCreated).then_some(&*name).into();
            items.push(object);
        }
        if container.state != ContainerState::NotCreated {
            // A pod without a UID is from an archive that has no command.
            metadata["uid"] = container.command_line.as_ref().map(|_| MASK).into();
            metadata["labels"]["controller-revision-hash"] = if pod.is_outdated { "old" } else { "new" }.into();
            let status = pod_status(container, pod, &spec["containers"][0]["name"]);
            items.push(json!({"kind": "Pod", "metadata": metadata, "spec": spec, "status": status}));
        }
        if pod.probe_kills > 0 {
            let (object, message) = (json!({"name": name, "uid": MASK}), "failed a probe, will be restarted");
            items.push(json!({"involvedObject": object, "message": message, "count": pod.probe_kills}));
        }
        json!({"items": items})
    }

    fn stateful_set(&mut self, set: &StatefulSet, pod_spec: &Value) -> Value {
        let mut template = pod_spec.clone();
        let mut args = self.command(&set.template_args);
        // The flag can also be in the template's `command`, which is not known.
        args.extend(set.template_bootstrap_flag.as_ref().map(|_| "--wsrep-new-cluster".to_owned()));
        template["containers"][0]["args"] = args.into();
        if set.template_bootstrap_flag.is_none()
            && let Some(command) = template["containers"][0]["command"].as_array_mut()
        {
            command.retain(|word| word != "--wsrep-new-cluster");
        }
        let when_scaled = if set.deletes_claims_when_scaled { "Delete" } else { "Retain" };
        let spec = json!({
            "replicas": set.replicas,
            "ordinals": {"start": set.first_ordinal},
            "podManagementPolicy": if set.is_parallel { "Parallel" } else { "OrderedReady" },
            "updateStrategy": {"type": if set.updates_on_delete { "OnDelete" } else { "RollingUpdate" }},
            "persistentVolumeClaimRetentionPolicy": {"whenScaled": when_scaled},
            "template": {"spec": template},
        });
        json!({"kind": "StatefulSet", "spec": spec, "status": {"updateRevision": "new"}})
    }

    /// Describes the server's container of the pod whose pseudonym is `pod_name`.
    fn pod_spec(&mut self, container: &Container, pod: &Pod, pod_name: &str) -> Value {
        let (mut mounts, mut volumes) = (Vec::new(), Vec::new());
        for (index, mount) in container.mounts.iter().enumerate() {
            let name = format!("volume-{index}");
            volumes.push(match &mount.source {
                MountSource::Claim(claim) => {
                    // A StatefulSet appends the name of the pod to that of the claim's template.
                    let claim = match claim.strip_suffix(&format!("-{}", container.name)) {
                        Some(template) => format!("{}-{pod_name}", self.volume(template)),
                        None => self.volume(claim),
                    };
                    json!({"name": name, "persistentVolumeClaim": {"claimName": claim}})
                }
                MountSource::HostPath(path) => json!({"name": name, "hostPath": {"path": self.volume(path)}}),
                _ => json!({"name": name}),
            });
            let sub_path = mount.sub_path.as_ref();
            let sub_path =
                sub_path.map(|path| if path.contains("$(") { format!("$({MASK})") } else { self.path(path) });
            mounts.push(json!({"name": name, "mountPath": self.path(&mount.destination), "subPath": sub_path}));
        }
        let is_usual = SERVER_CONTAINERS.contains(&pod.container.as_str());
        let server = json!({
            "name": if is_usual { pod.container.clone() } else { self.name(&pod.container) },
            "image": self.image(container),
            "command": self.command(&container.entrypoint),
            "args": self.command(&container.args),
            "readinessProbe": {"exec": {"command": probe_command(container)}},
            "resources": {"limits": {"memory": memory_limit(container)}},
            "securityContext": {"runAsUser": pod.run_as_user},
            "volumeMounts": mounts,
        });
        let init_containers = Vec::from_iter(pod.has_init_containers.then(|| json!({"name": MASK})));
        json!({"containers": [server], "initContainers": init_containers, "volumes": volumes})
    }
}

/// Returns whether a name consists of common words, and has no number that could identify anything.
fn is_plain_word(name: &str) -> bool {
    is_generic_name(name) && name.chars().filter(char::is_ascii_digit).count() <= 2
}

fn waiting_reason(reason: &str) -> &'static str {
    WAITING_REASONS.into_iter().find(|known| *known == reason).unwrap_or("Unknown")
}

fn exit_time(exit: &ContainerExit) -> Option<String> {
    Some(exit.at?.and_utc().to_rfc3339())
}

/// Returns the memory limit if it is a number with a unit.
fn memory_limit(container: &Container) -> Option<&str> {
    let limit = container.memory_limit.as_deref()?;
    limit.trim_end_matches('i').trim_end_matches(['k', 'K', 'M', 'G', 'T']).parse::<f64>().is_ok().then_some(limit)
}

fn probe_command(container: &Container) -> Option<[&'static str; 1]> {
    container.readiness_probe.as_ref().map(|probe| [if probe.only_opens_port { "nc -z" } else { MASK }])
}

/// Returns the status of a pod whose server's container is called `server`.
fn pod_status(container: &Container, pod: &Pod, server: &Value) -> Value {
    let terminated = container.last_exit.as_ref().map(|exit| {
        let reason = match exit.code {
            _ if exit.is_oom_kill => "OOMKilled",
            0 => "Completed",
            _ => "Error",
        };
        json!({"terminated": {"reason": reason, "exitCode": exit.code, "finishedAt": exit_time(exit)}})
    });
    let state = match &container.state {
        ContainerState::Running => Some(json!({"running": {"startedAt": MASK}})),
        ContainerState::Exited => terminated.clone(),
        ContainerState::Waiting { reason, message } => {
            let reason = match reason.strip_prefix("Init:") {
                Some(reason) => format!("Init:{}", waiting_reason(reason)),
                None => waiting_reason(reason).to_owned(),
            };
            Some(json!({"waiting": {"reason": reason, "message": message.as_ref().map(|_| MASK)}}))
        }
        _ => None,
    };
    let phase = state.is_none().then_some("Unknown");
    let status = json!({
        "name": server, "state": state, "lastState": terminated, "ready": pod.is_ready,
        "restartCount": container.restart_count,
    });
    json!({"phase": phase, "containerStatuses": [status]})
}
