//! Reads a [`Container`] from the output of `docker inspect`, or of `kubectl get` for a pod, its StatefulSet and its
//! events. Commands and messages lose their passwords here.

use super::command::{is_bootstrap_flag, is_bootstrap_variable, only_opens_port, without_secrets};
use super::resource::Resource;
use super::{
    ComposeService, Container, ContainerExit, ContainerState, DescriptionLine, Engine, EngineContainer, Mount,
    MountSource, Operator, OperatorKind, Pod, Probe, Runtime, SavedContainer, StatefulSet,
};
use crate::configuration::load::before_secret;
use crate::flat_object::{FlatObject, for_each_object};
use crate::pod::{PROBE_KILL, SERVER_CONTAINERS};

/// The path of the pod's specification in a StatefulSet.
const TEMPLATE_SPEC: &str = "spec/template/spec";

/// Describes the container or pod `name` from the files of its node, each given as its path and its JSON or YAML text.
/// Returns `None` if they describe neither the container nor a StatefulSet.
pub fn describe(name: &str, files: &[(&str, String)]) -> Option<Container> {
    let (mut own, mut set, mut resource, mut events) = (None, None, None, Vec::new());
    for (input, text) in files {
        if let Some(saved) = SavedContainer::parse(text) {
            return saved.into_container(input, text);
        }
        for_each_object(text, &mut |object| {
            let description = Description { input, object };
            match description.text("kind") {
                Some("StatefulSet") => set = Some(description),
                Some(kind) if operator_of_kind(kind).is_some() => resource = Some(description),
                Some("Pod") => own = Some(description),
                _ if description.text("involvedObject/name").is_some() => events.push(description),
                _ if description.object.first_under("State").is_some() => own = Some(description),
                _ => {}
            }
        });
    }
    let mut container = match own {
        Some(own) if own.text("kind").is_none() => own.engine_container(),
        Some(own) => {
            events.retain(|event| own.has_event(event));
            own.pod(set.as_ref(), &events)
        }
        // Release 0.4.0 wrote `missingPod` into redacted descriptions, whose directory is not named after the pod.
        None => set.and_then(|set| set.missing_pod(set.text("missingPod").unwrap_or(name))),
    }?;

    if let Runtime::Kubernetes(pod) = &mut container.runtime
        && let Some((operator, Description { input, object })) = pod.operator.as_mut().zip(resource.as_ref())
    {
        operator.status = Resource { input, object }.status_of(&container.name);
    }
    Some(container)
}

/// Returns the operator whose custom resource has this kind, if it is a known one.
pub fn operator_of_kind(kind: &str) -> Option<OperatorKind> {
    match kind {
        "MariaDB" => Some(OperatorKind::MariadbOperator),
        "PerconaXtraDBCluster" => Some(OperatorKind::Percona),
        "Galera" => Some(OperatorKind::Openstack),
        _ => None,
    }
}

/// Cuts a message before its first password. The message of a failed probe quotes the probe's command.
pub(super) fn without_password(message: &str) -> String {
    before_secret(message).map_or_else(|| message.to_owned(), |prefix| format!("{prefix}***"))
}

/// One object of a description file.
struct Description<'a> {
    input: &'a str,
    object: FlatObject,
}

impl Description<'_> {
    fn text(&self, path: &str) -> Option<&str> {
        self.object.text(path).filter(|text| !text.is_empty())
    }

    fn string(&self, path: &str) -> Option<String> {
        self.text(path).map(str::to_owned)
    }

    fn number(&self, path: &str) -> Option<u64> {
        self.text(path)?.parse().ok()
    }

    fn is(&self, path: &str, value: &str) -> bool {
        self.text(path) == Some(value)
    }

    fn message(&self, path: &str) -> Option<String> {
        self.text(path).map(without_password)
    }

    /// Returns the words of a command, which is a list or a single string, without secrets. Each word is cited under
    /// the name `label`.
    fn words(&self, label: &str, path: &str) -> Vec<(String, DescriptionLine)> {
        let mut paths = self.object.items(path);
        paths.extend(self.text(path).map(|_| path.to_owned()));
        let original = Vec::from_iter(paths.iter().map(|path| self.text(path).unwrap_or_default()));
        let mut words = Vec::new();
        for (path, word) in paths.iter().zip(without_secrets(&original)) {
            let line = self.object.line(path).unwrap_or(1);
            let citation = DescriptionLine { input: self.input.to_owned(), line, text: format!("{label}: {word}") };
            words.push((word, citation));
        }
        words
    }

    /// Cites the first value at or below `path` under the name `label`.
    fn cite(&self, label: &str, path: &str) -> Option<DescriptionLine> {
        let path = self.object.first_under(path)?;
        let text = format!("{label}: {}", self.object.text(path)?);
        Some(DescriptionLine { input: self.input.to_owned(), line: self.object.line(path)?, text })
    }

    /// Returns the path of the first item of a list whose `field` has this value.
    fn find_item(&self, list: &str, field: &str, value: &str) -> Option<String> {
        self.object.items(list).into_iter().find(|item| self.is(&format!("{item}/{field}"), value))
    }

    /// Reads the image and the command from the fields at these paths.
    fn command(&self, image: &str, entrypoint: &str, args: &str) -> Container {
        let (entrypoint, args) = (self.words("command", entrypoint), self.words("args", args));
        let words = || entrypoint.iter().chain(&args);
        Container {
            image: self.string(image),
            command_line: words().next().map(|(_, line)| line.clone()).or_else(|| self.cite("image", image)),
            bootstrap_flag: words().find(|(word, _)| is_bootstrap_flag(word)).map(|(_, line)| line.clone()),
            entrypoint: entrypoint.into_iter().map(|(word, _)| word).collect(),
            args: args.into_iter().map(|(word, _)| word).collect(),
            ..Container::default()
        }
    }

    /// Reads a probe whose command is at `path`.
    fn command_probe(&self, label: &str, path: &str) -> Option<Probe> {
        let (words, lines): (Vec<_>, Vec<_>) = self.words(label, path).into_iter().unzip();
        let items = self.object.items(path);
        let original = items.iter().filter_map(|item| self.text(item)).flat_map(|text| text.split([' ', '=']));
        let login_file = original.skip_while(|word| *word != "--defaults-file").nth(1).map(str::to_owned);
        Some(Probe { only_opens_port: only_opens_port(&words), login_file, line: lines.into_iter().next()? })
    }

    fn engine_container(&self) -> Option<Container> {
        let label = |name: &str| self.string(&format!("Config/Labels/com.docker.compose.{name}"));
        let compose = label("project").zip(label("service")).map(|(project, service)| ComposeService {
            project,
            service,
            working_dir: label("project.working_dir"),
            files: label("project.config_files").iter().flat_map(|files| files.split(',')).map(str::to_owned).collect(),
        });
        let state = match self.text("State/Status").unwrap_or_default() {
            "paused" => ContainerState::Paused,
            reason @ ("restarting" | "created") => {
                ContainerState::Waiting { reason: reason.to_owned(), message: self.message("State/Error") }
            }
            _ if self.is("State/Running", "true") => ContainerState::Running,
            // The engine gives these exit codes to a container that it could not start.
            _ if self.text("State/Error").is_some() && matches!(self.number("State/ExitCode"), Some(126..=128)) => {
                ContainerState::Waiting { reason: "StartError".to_owned(), message: self.message("State/Error") }
            }
            _ => ContainerState::Exited,
        };
        let is_oom_kill = self.is("State/OOMKilled", "true");
        let code = self.text("State/ExitCode").and_then(|code| code.parse().ok());
        // The engine resets the exit code when the container starts.
        let has_exited = state == ContainerState::Exited || self.is("State/Status", "restarting");
        let at = self.object.time("State/FinishedAt");
        let mounts = self.object.items("Mounts");
        let command = self.command("Config/Image", "Config/Entrypoint", "Config/Cmd");
        let variable =
            self.object.items("Config/Env").into_iter().find(|item| self.text(item).is_some_and(is_bootstrap_variable));
        Some(Container {
            name: self.text("Name")?.trim_start_matches('/').to_owned(),
            runtime: Runtime::Engine(EngineContainer {
                engine: if self.is("Engine", "podman") { Engine::Podman } else { Engine::Docker },
                compose,
                restart_policy: self.string("HostConfig/RestartPolicy/Name"),
                has_read_only_root: self.is("HostConfig/ReadonlyRootfs", "true"),
                host: None,
            }),
            state,
            state_line: self.cite("Status", "State/Status").or_else(|| self.cite("Running", "State/Running"))?,
            last_exit: code.filter(|_| has_exited).map(|code| ContainerExit { code, is_oom_kill, at }),
            restart_count: self.number("RestartCount").unwrap_or(0),
            mounts: mounts.iter().filter_map(|mount| self.engine_mount(mount)).collect(),
            memory_limit: self.string("HostConfig/Memory").filter(|bytes| bytes != "0"),
            readiness_probe: self.command_probe("Healthcheck", "Config/Healthcheck/Test"),
            bootstrap_flag: command.bootstrap_flag.clone().or_else(|| self.cite("Env", &variable?)),
            ..command
        })
    }

    fn engine_mount(&self, mount: &str) -> Option<Mount> {
        let field = |name: &str| format!("{mount}/{name}");
        let (source, source_field) = match self.text(&field("Type"))? {
            "volume" => (MountSource::Volume(self.string(&field("Name"))?), "Name"),
            "bind" => (MountSource::HostPath(self.string(&field("Source"))?), "Source"),
            other => (MountSource::Other(other.to_owned()), "Type"),
        };
        let line = self.cite("mount", &field(source_field))?;
        Some(Mount { destination: self.string(&field("Destination"))?, source, sub_path: None, line })
    }

    /// Returns whether an event is about this pod, and not about an earlier one of the same name.
    fn has_event(&self, event: &Self) -> bool {
        match self.text("metadata/uid") {
            Some(uid) => event.is("involvedObject/uid", uid),
            None => event.object.time("firstTimestamp") >= self.object.time("status/startTime"),
        }
    }

    /// Reads a pod that exists, with its StatefulSet and its events.
    fn pod(&self, set: Option<&Self>, events: &[Self]) -> Option<Container> {
        let name = self.text("metadata/name")?;
        let (mut container, mut pod) = self.pod_spec("spec", name)?;
        let status = self.find_item("status/containerStatuses", "name", &pod.container).unwrap_or_default();
        let field = |name: &str| format!("{status}/{name}");
        let has_set_label = self.text("metadata/labels/statefulset.kubernetes.io/pod-name").is_some();
        let set_name = name.rsplit_once('-').filter(|_| has_set_label).map(|(set_name, _)| set_name.to_owned());
        let named_set = set_name.map(|name| StatefulSet { name, ..StatefulSet::default() });
        let revisions = self
            .text("metadata/labels/controller-revision-hash")
            .zip(set.and_then(|set| set.text("status/updateRevision")));
        pod.stateful_set = set.and_then(Self::stateful_set).or(named_set);
        pod.is_outdated = revisions.is_some_and(|(own, newest)| own != newest);
        pod.operator = set.and_then(Self::operator).or_else(|| self.operator());
        pod.is_ready = self.is(&field("ready"), "true");
        let kills = events.iter().filter(|event| event.text("message").is_some_and(|text| text.contains(PROBE_KILL)));
        pod.probe_kills = kills.map(|event| event.number("count").unwrap_or(1)).fold(0, u64::saturating_add);
        // Releases that did not save the UID did not save the command either.
        container.command_line.take_if(|_| self.text("metadata/uid").is_none());
        let exit = |state: &str| {
            let field = |name: &str| field(&format!("{state}/terminated/{name}"));
            let (is_oom_kill, at) = (self.is(&field("reason"), "OOMKilled"), self.object.time(&field("finishedAt")));
            Some(ContainerExit { code: self.text(&field("exitCode"))?.parse().ok()?, is_oom_kill, at })
        };
        let (mut state, state_line) = self.pod_state(&status)?;
        // While a pod is being created, only its events say what it is waiting for, such as a missing ConfigMap.
        if let ContainerState::Waiting { message: message @ None, .. } = &mut state {
            let is_failure = |event: &&Self| {
                event.text("reason").is_some_and(|reason| reason.starts_with("Failed") && reason != "FailedScheduling")
            };
            let last_failure = events.iter().filter(is_failure).max_by_key(|event| event.object.time("lastTimestamp"));
            *message = last_failure.and_then(|event| event.message("message"));
        }
        Some(Container {
            runtime: Runtime::Kubernetes(Box::new(pod)),
            state,
            state_line,
            last_exit: exit("state").or_else(|| exit("lastState")),
            restart_count: self.number(&field("restartCount")).unwrap_or(0),
            ..container
        })
    }

    /// Returns the state of the container whose status is at `status`, and the line that shows it.
    fn pod_state(&self, status: &str) -> Option<(ContainerState, DescriptionLine)> {
        let waiting = |path: &str, prefix: &str| {
            let reason = format!("{prefix}{}", self.text(&format!("{path}/reason"))?);
            let state = ContainerState::Waiting { reason, message: self.message(&format!("{path}/message")) };
            Some((state, self.cite("waiting", &format!("{path}/reason"))?))
        };
        let failed = |kind: &str| {
            let condition = self.find_item("status/conditions", "type", kind);
            condition.filter(|condition| self.is(&format!("{condition}/status"), "False"))
        };
        let unknown = self.cite("phase", "status/phase").map(|line| (ContainerState::Unknown, line));
        // When a Kubernetes node stops reporting, only the pod's condition changes, and the container's status is stale.
        if self.is("status/phase", "Unknown") || (failed("Ready").is_some() && self.has_only_ready_containers()) {
            return unknown;
        }
        let init_containers = self.object.items("status/initContainerStatuses");
        let mut init_states = init_containers.iter().map(|init| format!("{init}/state/waiting"));
        let failed_init = init_states
            .find(|state| self.text(&format!("{state}/reason")).is_some_and(|reason| reason != "PodInitializing"));
        let running = self.cite("running since", &format!("{status}/state/running"));
        let exited = self.cite("terminated", &format!("{status}/state/terminated/reason"));
        let running = running.map(|line| (ContainerState::Running, line));
        // The runtime could not execute the command, so there is no log.
        let mut exits = ["state", "lastState"].into_iter().map(|state| format!("{status}/{state}/terminated"));
        let start_error = exits.find(|exit| self.is(&format!("{exit}/reason"), "StartError"));
        running
            .or_else(|| waiting(&start_error?, ""))
            .or(exited.map(|line| (ContainerState::Exited, line)))
            .or_else(|| waiting(&failed_init?, "Init:"))
            .or_else(|| waiting(&format!("{status}/state/waiting"), ""))
            .or_else(|| waiting(&failed("PodScheduled")?, ""))
            .or(unknown)
    }

    fn has_only_ready_containers(&self) -> bool {
        let condition = self.find_item("status/conditions", "type", "ContainersReady");
        condition.is_some_and(|condition| self.is(&format!("{condition}/status"), "True"))
    }

    /// Describes the pod `name` of this StatefulSet from its template.
    fn missing_pod(&self, name: &str) -> Option<Container> {
        let (container, pod) = self.pod_spec(TEMPLATE_SPEC, name)?;
        let pod = Pod { stateful_set: self.stateful_set(), operator: self.operator(), ..pod };
        Some(Container {
            runtime: Runtime::Kubernetes(Box::new(pod)),
            state: ContainerState::NotCreated,
            state_line: self.cite("replicas", "spec/replicas")?,
            ..container
        })
    }

    /// Reads the server's container from the specification of the pod `name` at the path `spec`.
    fn pod_spec(&self, spec: &str, name: &str) -> Option<(Container, Pod)> {
        let containers = self.object.items(&format!("{spec}/containers"));
        let name_of = |container: &String| self.text(&format!("{container}/name"));
        let is_server = |container| name_of(container).is_some_and(|name| SERVER_CONTAINERS.contains(&name));
        let container_index = containers.iter().position(is_server).unwrap_or(0);
        let server = containers.get(container_index)?;
        let field = |name: &str| format!("{server}/{name}");
        let user = self.number(&field("securityContext/runAsUser"));
        let pod = Pod {
            namespace: self.string("metadata/namespace").unwrap_or_else(|| "default".to_owned()),
            container: name_of(server)?.to_owned(),
            container_index,
            run_as_user: user.or_else(|| self.number(&format!("{spec}/securityContext/runAsUser"))),
            has_init_containers: self.object.first_under(&format!("{spec}/initContainers")).is_some(),
            ..Pod::default()
        };
        let port_probe = self.cite("readinessProbe.tcpSocket.port", &field("readinessProbe/tcpSocket/port"));
        let mounts = self.object.items(&field("volumeMounts"));
        let command = self.command(&field("image"), &field("command"), &field("args"));
        let forces_bootstrap = |item: &String| {
            let [name, value] = ["name", "value"].map(|part| self.text(&format!("{item}/{part}")).unwrap_or_default());
            is_bootstrap_variable(&format!("{name}={value}"))
        };
        let indexes = self.object.keys(&field("env"));
        let variable = indexes.into_iter().map(|index| field(&format!("env/{index}"))).find(forces_bootstrap);
        let container = Container {
            name: name.to_owned(),
            bootstrap_flag: command.bootstrap_flag.clone().or_else(|| self.cite("env", &format!("{}/name", variable?))),
            mounts: mounts.iter().filter_map(|mount| self.pod_mount(mount, spec, name)).collect(),
            memory_limit: self.string(&field("resources/limits/memory")),
            readiness_probe: port_probe
                .map(|line| Probe { only_opens_port: true, login_file: None, line })
                .or_else(|| self.command_probe("readinessProbe", &field("readinessProbe/exec/command"))),
            ..command
        };
        Some((container, pod))
    }

    fn pod_mount(&self, mount: &str, spec: &str, pod_name: &str) -> Option<Mount> {
        let name = self.text(&format!("{mount}/name"))?;
        let volume = self.find_item(&format!("{spec}/volumes"), "name", name).unwrap_or_default();
        let field = |field: &str| self.string(&format!("{volume}/{field}"));
        let claim_template = self.find_item("spec/volumeClaimTemplates", "metadata/name", name);
        let claim =
            claim_template.map(|_| format!("{name}-{pod_name}")).or_else(|| field("persistentVolumeClaim/claimName"));
        let source = claim
            .map(MountSource::Claim)
            .or_else(|| field("configMap/name").map(MountSource::ConfigMap))
            .or_else(|| field("secret/secretName").map(MountSource::Secret))
            .or_else(|| field("hostPath/path").map(MountSource::HostPath));
        Some(Mount {
            destination: self.string(&format!("{mount}/mountPath"))?,
            source: source.unwrap_or_else(|| MountSource::Other(name.to_owned())),
            sub_path: self.string(&format!("{mount}/subPath")).or_else(|| self.string(&format!("{mount}/subPathExpr"))),
            line: self.cite("volumeMounts", &format!("{mount}/name"))?,
        })
    }

    fn stateful_set(&self) -> Option<StatefulSet> {
        let template = self.pod_spec(TEMPLATE_SPEC, "").map(|(container, _)| container).unwrap_or_default();
        Some(StatefulSet {
            name: self.string("metadata/name")?,
            replicas: self.number("spec/replicas"),
            first_ordinal: self.number("spec/ordinals/start").unwrap_or(0),
            is_parallel: self.is("spec/podManagementPolicy", "Parallel"),
            updates_on_delete: self.is("spec/updateStrategy/type", "OnDelete"),
            deletes_claims_when_scaled: self.is("spec/persistentVolumeClaimRetentionPolicy/whenScaled", "Delete"),
            template_args: template.args,
            template_bootstrap_flag: template.bootstrap_flag,
        })
    }

    /// Recognizes an operator or chart by the owner of a StatefulSet, or by the labels of a StatefulSet or pod.
    fn operator(&self) -> Option<Operator> {
        for owner in self.object.items("metadata/ownerReferences") {
            let kind = match self.text(&format!("{owner}/kind")) {
                Some("StatefulSet" | "ReplicaSet") | None => continue,
                Some(kind) => operator_of_kind(kind).unwrap_or(OperatorKind::Other),
            };
            return Some(Operator::new(kind, self.text(&format!("{owner}/name"))?));
        }
        let label = |name: &str| self.text(&format!("metadata/labels/app.kubernetes.io/{name}"));
        let has_operator_label = self.text("metadata/labels/k8s.mariadb.com/role").is_some();
        let has_agent = self.find_item("spec/containers", "name", "agent").is_some();
        let kind = match (label("name").unwrap_or_default(), label("managed-by")) {
            (_, Some("percona-xtradb-cluster-operator")) => OperatorKind::Percona,
            ("mariadb-galera", Some("Helm")) => OperatorKind::Bitnami,
            (_, Some("Helm")) => OperatorKind::Other,
            ("mariadb", None) if has_operator_label || has_agent => OperatorKind::MariadbOperator,
            _ => return None,
        };
        Some(Operator::new(kind, label("instance").unwrap_or_default()))
    }
}
