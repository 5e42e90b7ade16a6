//! Redacts the description of a container or pod.
//!
//! Labels, commands, paths and messages can contain anything, so no text is copied. The redacted [`Container`] is built
//! field by field, and has only numbers, times, fixed words, generic names and pseudonyms.

use galera_rca_log::parse::sensitive::NameKind;
use galera_rca_node::container::command::{is_bootstrap_flag, recovers_position};
use galera_rca_node::container::resource::{ReportedPosition, ResourceStatus};
use galera_rca_node::container::{
    ComposeService, Container, ContainerState, DescriptionLine, EngineContainer, EngineHost, Mount, MountSource,
    Operator, Pod, Probe, Runtime, STOP_IMAGE, StatefulSet,
};
use galera_rca_node::layout::is_generic_path;
use galera_rca_node::pod::SERVER_CONTAINERS;

use super::Redactor;
use super::common_words::is_generic_name;
use super::pseudonym_map::normalize_secret;

/// Stands for text that was left out.
const MASK: &str = "***";

/// The labels that precede a value in the map if it must not be replaced in logs.
const LABELS: [&str; 5] = ["container=", "directory=", "image=", "statefulset=", "volume="];

const BOOTSTRAP_CITATION: &str = "args: --wsrep-new-cluster";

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
        let mut first_pass = ContainerRedactor { redactor: self, names: Vec::new() };
        first_pass.container(container);
        for (kind, name) in first_pass.names {
            self.add(kind, name.as_bytes());
        }
    }

    /// Returns `container` with pseudonyms for its names and without the platform's messages.
    /// [`Self::learn_from_container`] must have been called for it.
    pub fn redact_container(&self, container: &Container) -> Container {
        ContainerRedactor { redactor: self, names: Vec::new() }.container(container)
    }
}

/// Builds the redacted copy of a container. Each struct is written out in full, so that a new field cannot be copied by
/// accident.
struct ContainerRedactor<'a> {
    redactor: &'a Redactor,
    /// The names that need a pseudonym.
    names: Vec<(NameKind, String)>,
}

impl ContainerRedactor<'_> {
    fn container(&mut self, container: &Container) -> Container {
        let (name, runtime) = match &container.runtime {
            Runtime::Engine(engine) => (self.container_name(&container.name), Runtime::Engine(self.engine(engine))),
            Runtime::Kubernetes(pod) => (self.pod_name(&container.name), Runtime::Kubernetes(Box::new(self.pod(pod)))),
        };
        let state = redact_state(&container.state);
        Container {
            image: self.image(container),
            state_line: citation(describe_state(&state)),
            state,
            last_exit: container.last_exit.clone(),
            restart_count: container.restart_count,
            entrypoint: self.command(&container.entrypoint),
            args: self.command(&container.args),
            command_line: container.command_line.as_ref().map(|_| citation(format!("command: {MASK}"))),
            bootstrap_flag: container.bootstrap_flag.as_ref().map(|_| citation(BOOTSTRAP_CITATION)),
            mounts: container.mounts.iter().map(|mount| self.mount(mount, &container.name, &name)).collect(),
            memory_limit: container.memory_limit.clone().filter(|limit| is_quantity(limit)),
            readiness_probe: container.readiness_probe.as_ref().map(|probe| Probe {
                only_opens_port: probe.only_opens_port,
                login_file: probe.login_file.clone().filter(|path| is_generic_path(path)),
                line: citation(format!("probe: {}", if probe.only_opens_port { "opens a port" } else { MASK })),
            }),
            name,
            runtime,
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

    /// Redacts a value of which only the identity matters. A distinctive one gets the pseudonym that it has in reports and
    /// logs. Any other gets one of the [`LABELS`], and so matches no text in a log, where replacing a word such as `data`
    /// would do harm.
    fn opaque(&mut self, kind: NameKind, label: &str, value: &str) -> String {
        let is_learned_unchanged = normalize_secret(kind, value) == Some((kind, value))
            && NameKind::parse_pseudonym(value).is_none()
            && (kind != NameKind::Host || !value.contains(':'));
        if is_learned_unchanged && !is_generic_name(value) && !is_generic_path(value) {
            return self.pseudonym(kind, value);
        }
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
        Some(common_image_name(image).map_or_else(|| self.opaque(NameKind::File, "image", image), str::to_owned))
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

    fn container_name(&mut self, name: &str) -> String {
        self.opaque(NameKind::Host, "container", name)
    }

    fn engine(&mut self, engine: &EngineContainer) -> EngineContainer {
        let compose = engine.compose.as_ref().map(|compose| ComposeService {
            project: self.name(&compose.project),
            service: self.name(&compose.service),
            working_dir: None,
            files: Vec::new(),
        });
        EngineContainer {
            engine: engine.engine,
            compose,
            restart_policy: None,
            has_read_only_root: engine.has_read_only_root,
            host: engine.host.as_ref().map(|host| EngineHost {
                login: self.name(host.login.rsplit('@').next().unwrap_or_default()),
                needs_sudo: host.needs_sudo,
            }),
        }
    }

    /// Keeps the number of a pod, because plans need it. They take the name of the StatefulSet from what precedes it.
    fn pod_name(&mut self, name: &str) -> String {
        match name.rsplit_once('-').and_then(|(set, number)| Some((set, number.parse::<u8>().ok()?))) {
            Some((set, ordinal)) => format!("{}-{ordinal}", self.set_name(set)),
            None => self.set_name(name),
        }
    }

    fn set_name(&mut self, name: &str) -> String {
        self.opaque(NameKind::Host, "statefulset", name)
    }

    fn pod(&mut self, pod: &Pod) -> Pod {
        let is_usual = SERVER_CONTAINERS.contains(&pod.container.as_str());
        Pod {
            namespace: self.name(&pod.namespace),
            context: None,
            kubeconfig: None,
            container: if is_usual { pod.container.clone() } else { self.name(&pod.container) },
            container_index: pod.container_index,
            stateful_set: pod.stateful_set.as_ref().map(|set| self.stateful_set(set)),
            is_outdated: pod.is_outdated,
            operator: pod.operator.as_ref().map(|own| self.operator(own)),
            is_ready: pod.is_ready,
            probe_kills: pod.probe_kills,
            run_as_user: pod.run_as_user,
            has_init_containers: pod.has_init_containers,
        }
    }

    fn operator(&mut self, operator: &Operator) -> Operator {
        let status = &operator.status;
        let position = status.position.as_ref().map(|own| {
            let uuid = self.redactor.redact(&own.uuid);
            let line = citation(format!("position: {uuid}:{}", own.seqno));
            ReportedPosition { uuid, seqno: own.seqno, is_safe_to_bootstrap: own.is_safe_to_bootstrap, line }
        });
        let status = ResourceStatus {
            suspension: status.suspension.as_ref().map(|_| citation("spec.suspend: true")),
            forced_bootstrap: status.forced_bootstrap.as_ref().map(|_| citation("forceClusterBootstrapInPod")),
            position,
            choice: status.choice.as_ref().map(|_| citation("galeraRecovery.bootstrap.pod")),
            has_chosen: status.has_chosen,
            replicas: status.replicas,
        };
        Operator { kind: operator.kind, resource: self.name(&operator.resource), status }
    }

    fn stateful_set(&mut self, set: &StatefulSet) -> StatefulSet {
        StatefulSet {
            name: self.set_name(&set.name),
            replicas: set.replicas,
            first_ordinal: set.first_ordinal,
            is_parallel: set.is_parallel,
            updates_on_delete: set.updates_on_delete,
            deletes_claims_when_scaled: set.deletes_claims_when_scaled,
            template_args: self.command(&set.template_args),
            template_bootstrap_flag: set.template_bootstrap_flag.as_ref().map(|_| citation(BOOTSTRAP_CITATION)),
        }
    }

    /// Redacts a mount of the container or pod `owner`, whose pseudonym is `redacted_owner`.
    fn mount(&mut self, mount: &Mount, owner: &str, redacted_owner: &str) -> Mount {
        let source = match &mount.source {
            MountSource::Volume(name) => MountSource::Volume(self.volume(name)),
            MountSource::HostPath(path) => MountSource::HostPath(self.volume(path)),
            // A StatefulSet appends the name of the pod to that of the claim's template.
            MountSource::Claim(claim) => MountSource::Claim(match claim.strip_suffix(&format!("-{owner}")) {
                Some(template) => format!("{}-{redacted_owner}", self.volume(template)),
                None => self.volume(claim),
            }),
            MountSource::ConfigMap(_) | MountSource::Secret(_) | MountSource::Other(_) => {
                MountSource::Other(MASK.to_owned())
            }
        };
        let destination = self.path(&mount.destination);
        let sub_path = mount.sub_path.as_ref();
        let sub_path = sub_path.map(|path| if path.contains("$(") { format!("$({MASK})") } else { self.path(path) });
        Mount { line: citation(format!("mount: {destination}")), destination, source, sub_path }
    }

    fn volume(&mut self, name: &str) -> String {
        self.opaque(NameKind::Directory, "volume", name)
    }
}

/// Returns the name and tag of an image without its registry, if both are common.
pub(super) fn common_image_name(image: &str) -> Option<&str> {
    let last_part = image.rsplit('/').next().unwrap_or(image);
    let (name, tag) = last_part.split_once(':').unwrap_or((last_part, ""));
    let is_version = tag.split('.').count() <= 3 && tag.split('.').all(|number| number.parse::<u8>().is_ok());
    let is_common = is_generic_path(name) && (is_version || ["", "latest"].contains(&tag));
    if image == STOP_IMAGE { Some(image) } else { is_common.then_some(last_part) }
}

/// Returns a value of the map as the user knows it.
pub(super) fn without_label(value: &str) -> &str {
    LABELS.iter().find_map(|label| value.strip_prefix(label)).unwrap_or(value)
}

/// Returns a citation that gets its position when the saved file is read.
fn citation(text: impl Into<String>) -> DescriptionLine {
    DescriptionLine { text: text.into(), ..DescriptionLine::default() }
}

/// Returns whether a name consists of common words, and has no number that could identify anything.
fn is_plain_word(name: &str) -> bool {
    is_generic_name(name) && name.chars().filter(char::is_ascii_digit).count() <= 2
}

fn waiting_reason(reason: &str) -> &'static str {
    WAITING_REASONS.into_iter().find(|known| *known == reason).unwrap_or("Unknown")
}

fn redact_state(state: &ContainerState) -> ContainerState {
    let ContainerState::Waiting { reason, message } = state else { return state.clone() };
    let reason = match reason.strip_prefix("Init:") {
        Some(reason) => format!("Init:{}", waiting_reason(reason)),
        None => waiting_reason(reason).to_owned(),
    };
    ContainerState::Waiting { reason, message: message.as_ref().map(|_| MASK.to_owned()) }
}

fn describe_state(state: &ContainerState) -> String {
    let word = match state {
        ContainerState::Waiting { reason, .. } => return format!("waiting: {reason}"),
        ContainerState::Running => "running",
        ContainerState::Paused => "paused",
        ContainerState::Exited => "exited",
        ContainerState::NotCreated => "not created",
        ContainerState::Unknown => "unknown",
    };
    format!("state: {word}")
}

/// Returns whether a memory limit is a number with an optional unit.
fn is_quantity(limit: &str) -> bool {
    limit.trim_end_matches('i').trim_end_matches(['k', 'K', 'M', 'G', 'T']).parse::<f64>().is_ok()
}
