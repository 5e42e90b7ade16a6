//! Reads the custom resource of an operator: the settings that change its recovery, and the positions that it has found.
//!
//! A resource can contain passwords and option files, so only these values are kept.

use memchr::memmem;
use serde::{Deserialize, Serialize};

use super::{Container, DescriptionLine, Operator, OperatorKind, Pod, Runtime};
use crate::flat_object::{FlatObject, for_each_object};
use crate::layout::is_safe_host_name;
use crate::state_file::{NIL_STATE_UUID, SavedState, is_uuid};

/// What a resource says about one of its pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ResourceStatus {
    /// The line of `spec.suspend`, if the operator is suspended.
    pub suspension: Option<DescriptionLine>,
    /// The line of `forceClusterBootstrapInPod`, if it names this pod.
    pub forced_bootstrap: Option<DescriptionLine>,
    /// The position that the operator has read or recovered in its present recovery.
    pub position: Option<ReportedPosition>,
    /// The line with which that recovery has chosen this pod for its bootstrap.
    pub choice: Option<DescriptionLine>,
    /// Whether that recovery has chosen any pod. The servers may then have moved on from their positions.
    pub has_chosen: bool,
    /// `spec.replicas`. The operator scales the StatefulSet down during a recovery.
    pub replicas: Option<usize>,
}

/// The position of a pod's data, according to its operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportedPosition {
    pub uuid: String,
    pub seqno: i64,
    pub is_safe_to_bootstrap: bool,
    pub line: DescriptionLine,
}

impl ResourceStatus {
    /// Returns the position as the contents of a `grastate.dat`, unless it may be outdated.
    pub fn saved_state(&self) -> Option<SavedState> {
        let position = self.position.as_ref().filter(|_| !self.has_chosen)?;
        let safe_to_bootstrap = Some(position.is_safe_to_bootstrap);
        Some(SavedState { uuid: position.uuid.clone(), seqno: position.seqno, safe_to_bootstrap })
    }

    pub(super) fn citations(&mut self) -> impl Iterator<Item = &mut DescriptionLine> {
        let position = self.position.as_mut().map(|position| &mut position.line);
        self.suspension.iter_mut().chain(&mut self.forced_bootstrap).chain(&mut self.choice).chain(position)
    }
}

/// Returns whether `head` begins the JSON or YAML of a resource in a recovery, or of only its recovery status.
pub fn is_recovery_status(head: &[u8]) -> bool {
    let has = |word: &str| memmem::find(head, word.as_bytes()).is_some();
    let is_object =
        ["{", "---", "apiVersion:"].iter().any(|start| head.trim_ascii_start().starts_with(start.as_bytes()));
    is_object && has("seqno") && (has("safeToBootstrap") || (has("attributes") && has("bootstrapped")))
}

/// Describes each pod for which a resource in the file `input` has a position.
pub fn describe_recovering_pods(input: &str, text: &str) -> Vec<Container> {
    let mut containers = Vec::new();
    for_each_object(text, &mut |object| {
        let resource = Resource { input, object: &object };
        containers.extend(resource.pods().into_iter().filter_map(|name| resource.describe(name)));
    });
    containers
}

/// The resource of mariadb-operator or of OpenStack's operator, or only its status.
pub(super) struct Resource<'a> {
    pub input: &'a str,
    pub object: &'a FlatObject,
}

impl Resource<'_> {
    /// The maps from the name of a pod to the contents of its `grastate.dat`, with the operator that writes each.
    const STATES: [(&'static str, OperatorKind); 4] = [
        ("status/galeraRecovery/state", OperatorKind::MariadbOperator),
        ("state", OperatorKind::MariadbOperator),
        ("status/attributes", OperatorKind::Openstack),
        ("attributes", OperatorKind::Openstack),
    ];

    fn states(&self) -> Option<(&'static str, OperatorKind)> {
        Self::STATES.into_iter().find(|(path, _)| !self.object.keys(path).is_empty())
    }

    /// Returns the path of a field of mariadb-operator's recovery status.
    fn recovery_field(&self, name: &str) -> String {
        let prefix = if self.object.first_under("status").is_some() { "status/galeraRecovery/" } else { "" };
        format!("{prefix}{name}")
    }

    fn pods(&self) -> Vec<&str> {
        let mut names = self.states().map(|(path, _)| self.object.keys(path)).unwrap_or_default();
        names.retain(|name| is_safe_host_name(name));
        names
    }

    fn describe(&self, name: &str) -> Option<Container> {
        let (status, (_, kind)) = (self.status_of(name), self.states()?);
        let set = name.rsplit_once('-')?.0;
        let (container, own_name) = match kind {
            OperatorKind::Openstack => ("galera", set.trim_suffix("-galera")),
            _ => ("mariadb", set),
        };

        let state_line = status.position.as_ref()?.line.clone();
        let pod = Pod {
            namespace: self.object.text("metadata/namespace").unwrap_or_default().to_owned(),
            container: container.to_owned(),
            operator: Some(Operator { kind, resource: own_name.to_owned(), status }),
            ..Pod::default()
        };
        let runtime = Runtime::Kubernetes(Box::new(pod));
        Some(Container { name: name.to_owned(), runtime, state_line, ..Container::default() })
    }

    /// Returns what the resource says about the pod `name`.
    pub(super) fn status_of(&self, name: &str) -> ResourceStatus {
        let chosen_pod = self.recovery_field("bootstrap/pod");
        let is_running =
            ["status/bootstrapped", "bootstrapped"].iter().any(|path| self.object.text(path) == Some("true"));
        ResourceStatus {
            suspension: self.cite_if("spec/suspend", "true"),
            forced_bootstrap: self.cite_if("spec/galera/recovery/forceClusterBootstrapInPod", name),
            // OpenStack's operator keeps its positions after the bootstrap.
            position: self.position_of(name).filter(|_| !is_running),
            choice: self.cite_if(&chosen_pod, name),
            has_chosen: self.object.text(&chosen_pod).is_some(),
            replicas: self.object.text("spec/replicas").and_then(|replicas| replicas.parse().ok()),
        }
    }

    fn position_of(&self, name: &str) -> Option<ReportedPosition> {
        let saved = format!("{}/{name}", self.states()?.0);
        let recovered = self.recovery_field(&format!("recovered/{name}"));
        let source = if self.object.first_under(&recovered).is_some() { &recovered } else { &saved };
        let is_set = |flag: &str| self.object.text(&format!("{saved}/{flag}")) == Some("true");

        let seqno_path = format!("{source}/seqno");
        let seqno = self.object.text(&seqno_path)?.parse().ok().filter(|seqno| *seqno >= -1)?;
        let uuid = self.object.text(&format!("{source}/uuid")).or(is_set("no_grastate").then_some(NIL_STATE_UUID));
        let uuid = uuid.filter(|uuid| is_uuid(uuid))?.to_owned();
        let line = self.cite(&seqno_path, format!("position: {uuid}:{seqno}"))?;
        Some(ReportedPosition {
            uuid,
            seqno,
            is_safe_to_bootstrap: is_set("safeToBootstrap") || is_set("safe_to_bootstrap"),
            line,
        })
    }

    /// Cites the field at `path` if it has this `value`.
    fn cite_if(&self, path: &str, value: &str) -> Option<DescriptionLine> {
        self.object.text(path).filter(|own| *own == value)?;
        self.cite(path, format!("{}: {value}", path.replace('/', ".")))
    }

    fn cite(&self, path: &str, text: String) -> Option<DescriptionLine> {
        Some(DescriptionLine { input: self.input.to_owned(), line: self.object.line(path)?, text })
    }
}
