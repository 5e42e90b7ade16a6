//! Extracts what the container platform knows and the server log does not, such as why a container ended or which probe
//! failed.
//!
//! Reads pods and events as printed by `kubectl get -o json`, `-o yaml` and `kubectl describe pod`, and containers as
//! printed by `docker inspect`. The results are timestamped lines that are analyzed together with the server's log.

use std::collections::{BTreeMap, BTreeSet};

use chrono::NaiveDateTime;
use memchr::memmem;

use crate::container::{SavedContainer, operator_of_kind, saved};
use crate::flat_object::{FlatObject, for_each_object};

/// Names that operators and Helm charts give to the server's container. Sidecar containers can exit without harm.
pub const SERVER_CONTAINERS: [&str; 7] = ["mariadb", "pxc", "mariadb-galera", "galera", "mysql", "database", "db"];

/// Part of the event with which the kubelet stops a container after a failed liveness or startup probe.
pub(crate) const PROBE_KILL: &str = "probe, will be restarted";

/// An event that affected a server's container.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PodEvent {
    /// Time of the event in UTC.
    pub time: NaiveDateTime,
    pub pod: String,
    pub namespace: String,
    /// The UID of the pod, or an empty string if the description has none.
    pub uid: String,
    /// 1-based number of the input line that reports it.
    pub line: u64,
    /// The event as a syslog message, without the leading time and host.
    pub text: String,
}

/// Returns whether the first bytes of an input look like a description of pods, their events, a StatefulSet or
/// containers.
pub fn is_description(head: &[u8]) -> bool {
    const MARKERS: [&str; 7] = [
        saved::SCHEMA,
        "containerStatuses",
        "PodScheduled",
        "podManagementPolicy",
        "involvedObject",
        "\nContainers:\n",
        "\"OOMKilled\":",
    ];
    let has = |word: &str| memmem::find(head, word.as_bytes()).is_some();
    let prefixes = ["{", "[", "---", "apiVersion:", "items:", "kind:", "metadata:", "Name:"];
    prefixes.iter().any(|start| head.trim_ascii_start().starts_with(start.as_bytes())) && MARKERS.into_iter().any(has)
}

/// Returns the events in a description, oldest first. For malformed input, returns those found before the error.
///
/// The name of a StatefulSet's pod is used again, and its events outlive it. Only the events of the last pod of each name
/// are returned.
pub fn parse_pod_events(text: &str) -> Vec<PodEvent> {
    if let Some(saved) = SavedContainer::parse(text) {
        return saved.into_events(text);
    }
    let mut events = Vec::new();
    let mut collect = |object: FlatObject| {
        events.extend(object.terminations().chain(object.kubernetes_events()).chain(object.container_exit()))
    };
    if text.starts_with("Name:") {
        for_each_described_pod(text, &mut collect)
    } else {
        for_each_object(text, &mut collect)
    }
    events.sort();
    events.dedup();
    // Late events of a deleted pod can follow the creation of the next one, so the first event of each UID decides.
    let (mut known_uids, mut last_uids, mut last_kills) = (BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
    for event in &events {
        let pod = (event.namespace.clone(), event.pod.clone());
        if !event.uid.is_empty() && known_uids.insert(&event.uid) {
            last_uids.insert(pod.clone(), event.uid.clone());
        }
        if event.text.contains(PROBE_KILL) {
            last_kills.insert((pod, event.uid.clone()), event.time);
        }
    }
    events.retain(|event| {
        let pod = (event.namespace.clone(), event.pod.clone());
        let is_current = event.uid.is_empty() || last_uids.get(&pod) == Some(&event.uid);
        // Probes fail during every startup, so a failure counts only if a kill has followed it.
        let is_before_kill = last_kills.get(&(pod, event.uid.clone())).is_some_and(|kill| event.time <= *kill);
        is_current && (is_before_kill || !event.text.contains("probe failed"))
    });
    events
}

impl FlatObject {
    /// Builds an event for the pod named under `pod_path`, citing the line of the field `evidence_path`.
    fn to_pod_event(&self, pod_path: &str, evidence_path: &str, time: NaiveDateTime, text: String) -> Option<PodEvent> {
        let pod = self.text(&format!("{pod_path}/name"))?.to_owned();
        let namespace = self.text(&format!("{pod_path}/namespace")).unwrap_or_default().to_owned();
        let uid = self.text(&format!("{pod_path}/uid")).unwrap_or_default().to_owned();
        Some(PodEvent { time, pod, namespace, line: self.line(evidence_path)?, uid, text })
    }

    /// Returns the index of the server among the container statuses of a pod.
    fn server_container(&self) -> Option<usize> {
        let names: Vec<&str> =
            (0..).map_while(|index| self.text(&format!("status/containerStatuses/{index}/name"))).collect();
        names.iter().position(|name| names.len() == 1 || SERVER_CONTAINERS.contains(name))
    }

    /// Returns the previous and the current termination of a pod's server container.
    fn terminations(&self) -> impl Iterator<Item = PodEvent> {
        let server = self.server_container();
        ["lastState", "state"].into_iter().filter_map(move |state| {
            let server = server?;
            let field = |name: &str| format!("status/containerStatuses/{server}/{state}/terminated/{name}");
            let text = termination_message("kubelet", self.text(&field("reason"))?, self.text(&field("exitCode"))?);
            self.to_pod_event("metadata", &field("reason"), self.time(&field("finishedAt"))?, text)
        })
    }

    /// Converts a Kubernetes `Event` object, if it concerns a pod as a whole, its server container or an operator's
    /// resource. A repeated event gives its first and its last occurrence.
    fn kubernetes_events(&self) -> impl Iterator<Item = PodEvent> {
        let container = self.text("involvedObject/fieldPath").and_then(|path| path.split(['{', '}']).nth(1));
        let kind = self.text("involvedObject/kind").unwrap_or_default();
        let is_of_operator = operator_of_kind(kind).is_some();
        let is_relevant =
            is_of_operator || (kind == "Pod" && container.is_none_or(|name| SERVER_CONTAINERS.contains(&name)));
        // A process id makes the log parser accept any program of the host.
        let source = if is_of_operator { "operator[1]" } else { "kubelet" };
        ["firstTimestamp", "lastTimestamp", "eventTime"].into_iter().filter(move |_| is_relevant).filter_map(
            move |field| {
                let text = format!("{source}: {}", self.text("message")?);
                self.to_pod_event("involvedObject", "message", self.time(field)?, text)
            },
        )
    }

    /// Returns the exit of a Docker or Podman container, if its exit code is not 0.
    fn container_exit(&self) -> Option<PodEvent> {
        let code = self.text("State/ExitCode").filter(|code| *code != "0")?;
        let reason = if self.text("State/OOMKilled")? == "true" { "OOMKilled" } else { "Error" };
        Some(PodEvent {
            time: self.time("State/FinishedAt")?,
            pod: self.text("Name")?.trim_start_matches('/').to_owned(),
            namespace: String::new(),
            uid: String::new(),
            line: self.line("State/ExitCode")?,
            text: termination_message("containerd", reason, code),
        })
    }
}

/// Formats a termination in the wording of `kubectl describe`, which users paste and the rules already match.
/// `source` must be a program that the log parser knows as one of the host.
fn termination_message(source: &str, reason: &str, code: &str) -> String {
    format!("{source}: the mysqld container has stopped. Reason: {reason}, Exit Code: {code}")
}

/// Calls `visit` for each pod in the output of `kubectl describe`. Its events are skipped, because they have ages
/// instead of timestamps.
fn for_each_described_pod(text: &str, visit: &mut dyn FnMut(FlatObject)) {
    let (mut pod, mut section, mut containers, mut state) = (FlatObject::default(), "", 0, "state");
    for (number, line) in (1..).zip(text.lines()) {
        let Some((key, value)) = line.split_once(':') else { continue };
        let (depth, key, value) = (key.len() - key.trim_start().len(), key.trim(), value.trim());
        let terminated_path =
            |field: &str| format!("status/containerStatuses/{}/{state}/terminated/{field}", containers - 1);
        match (depth, key) {
            (0, "Name") => {
                visit(std::mem::take(&mut pod));
                pod.set("metadata/name", value, number);
                containers = 0;
            }
            (0, "Namespace") => pod.set("metadata/namespace", value, number),
            (0, _) => section = key,
            _ if section != "Containers" => {}
            (2, _) => {
                pod.set(&format!("status/containerStatuses/{containers}/name"), key, number);
                containers += 1;
            }
            (4, _) => state = if key == "Last State" { "lastState" } else { "state" },
            (6, "Reason") => pod.set(&terminated_path("reason"), value, number),
            (6, "Exit Code") => pod.set(&terminated_path("exitCode"), value, number),
            (6, "Finished") => pod.set(&terminated_path("finishedAt"), value, number),
            _ => {}
        }
    }
    visit(pod);
}
