//! Extracts what the container platform knows and the server log does not, such as why a container ended or which probe
//! failed.
//!
//! Reads pods and events as printed by `kubectl get -o json`, `-o yaml` and `kubectl describe pod`, and containers as
//! printed by `docker inspect`. The results are timestamped lines that are analyzed together with the server's log.

use std::collections::BTreeMap;

use chrono::{DateTime, NaiveDateTime};
use galera_rca_log::format::aggregator::yaml;
use memchr::memmem;
use saphyr_parser::Event;

/// Names that operators and Helm charts give to the server's container. Sidecar containers can exit without harm.
pub const SERVER_CONTAINERS: [&str; 7] = ["mariadb", "pxc", "mariadb-galera", "galera", "mysql", "database", "db"];

/// Maximum length of a field path in bytes, and maximum nesting depth. No real object exceeds it.
const MAX_PATH_LEN: usize = 1024;

/// Maximum number of fields kept per object.
const MAX_FIELDS: usize = 2000;

/// An event that affected a server's container.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PodEvent {
    /// Time of the event in UTC.
    pub time: NaiveDateTime,
    pub pod: String,
    pub namespace: String,
    /// 1-based number of the input line that reports it.
    pub line: u64,
    /// The event as a syslog message, without the leading time and host.
    pub text: String,
}

/// Returns whether the first bytes of an input look like a description of pods, their events or containers.
pub fn is_description(head: &[u8]) -> bool {
    let has = |word: &str| memmem::find(head, word.as_bytes()).is_some();
    let prefixes = ["{", "[", "---", "apiVersion:", "items:", "kind:", "metadata:", "Name:"];
    prefixes.iter().any(|start| head.trim_ascii_start().starts_with(start.as_bytes()))
        && ["containerStatuses", "involvedObject", "\nContainers:\n", "\"OOMKilled\":"].into_iter().any(has)
}

/// Returns all events in a description, oldest first. For malformed input, returns those found before the error.
pub fn parse_pod_events(text: &str) -> Vec<PodEvent> {
    let mut events = Vec::new();
    let mut collect = |object: &FlatObject| {
        events.extend(object.terminations().chain(object.kubernetes_event()).chain(object.container_exit()))
    };
    if text.starts_with("Name:") {
        for_each_described_pod(text, &mut collect)
    } else {
        for_each_object(text, &mut collect)
    }
    // Probes fail during every startup, so failures are kept only for pods that were restarted because of a probe.
    let restarts = events.iter().filter(|event| event.text.contains("probe, will be restarted"));
    let restarted_pods: Vec<String> = restarts.map(|event| event.pod.clone()).collect();
    events.retain(|event| !event.text.contains("probe failed") || restarted_pods.contains(&event.pod));
    events.sort();
    events
}

/// Returns the number and the content of the line that shows that the server's container is not running, in the
/// description of one pod or container. A container that is only being created does not count.
pub fn find_stopped_server(text: &str) -> Option<(u64, String)> {
    let mut stopped = None;
    for_each_object(text, &mut |object: &FlatObject| stopped = stopped.take().or_else(|| object.stopped_server()));
    stopped
}

/// The scalar values of one object with their line numbers, keyed by paths such as `status/containerStatuses/0/name`.
#[derive(Default)]
struct FlatObject(BTreeMap<String, (String, u64)>);

impl FlatObject {
    fn set(&mut self, path: &str, value: &str, line: u64) {
        if self.0.len() < MAX_FIELDS && !path.starts_with("spec/") && !path.starts_with("metadata/managedFields") {
            self.0.insert(path.to_owned(), (value.replace(char::is_control, " "), line));
        }
    }

    fn text(&self, path: &str) -> Option<&str> {
        self.0.get(path).map(|(value, _)| value.as_str())
    }

    fn time(&self, path: &str) -> Option<NaiveDateTime> {
        let text = self.text(path)?;
        Some(DateTime::parse_from_rfc3339(text).or_else(|_| DateTime::parse_from_rfc2822(text)).ok()?.naive_utc())
    }

    /// Builds an event for the pod named under `pod_path`, citing the line of the field `evidence_path`.
    fn to_pod_event(&self, pod_path: &str, evidence_path: &str, time: NaiveDateTime, text: String) -> Option<PodEvent> {
        let pod = self.text(&format!("{pod_path}/name"))?.to_owned();
        let namespace = self.text(&format!("{pod_path}/namespace")).unwrap_or_default().to_owned();
        Some(PodEvent { time, pod, namespace, line: self.0.get(evidence_path)?.1, text })
    }

    /// Returns the index of the server among the container statuses of a pod.
    fn server_container(&self) -> Option<usize> {
        let names: Vec<&str> =
            (0..).map_while(|index| self.text(&format!("status/containerStatuses/{index}/name"))).collect();
        names.iter().position(|name| names.len() == 1 || SERVER_CONTAINERS.contains(name))
    }

    /// Returns the line and the reason if the object is a container, or a pod with a server container, that is not running.
    fn stopped_server(&self) -> Option<(u64, String)> {
        let (reason, line) = if let Some(server) = self.server_container() {
            let reason = |state: &str| self.0.get(&format!("status/containerStatuses/{server}/state/{state}/reason"));
            reason("terminated").or_else(|| reason("waiting"))?
        } else {
            self.0.get("State/Status")?
        };
        let is_starting = ["running", "created", "ContainerCreating", "PodInitializing"].contains(&reason.as_str());
        (!is_starting).then(|| (*line, format!("the state of the server's container is {reason}")))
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

    /// Converts a Kubernetes `Event` object, if it concerns a pod as a whole or its server container.
    fn kubernetes_event(&self) -> Option<PodEvent> {
        let container = self.text("involvedObject/fieldPath").and_then(|path| path.split(['{', '}']).nth(1));
        self.text("involvedObject/kind")
            .filter(|kind| *kind == "Pod" && container.is_none_or(|name| SERVER_CONTAINERS.contains(&name)))?;
        let time = ["lastTimestamp", "eventTime"].into_iter().find_map(|field| self.time(field))?;
        self.to_pod_event("involvedObject", "message", time, format!("kubelet: {}", self.text("message")?))
    }

    /// Returns the exit of a Docker or Podman container, if its exit code is not 0.
    fn container_exit(&self) -> Option<PodEvent> {
        let code = self.text("State/ExitCode").filter(|code| *code != "0")?;
        let (out_of_memory, line) = self.0.get("State/OOMKilled")?;
        Some(PodEvent {
            time: self.time("State/FinishedAt")?,
            pod: self.text("Name")?.trim_start_matches('/').to_owned(),
            namespace: String::new(),
            line: *line,
            text: termination_message("containerd", if out_of_memory == "true" { "OOMKilled" } else { "Error" }, code),
        })
    }
}

/// Formats a termination in the wording of `kubectl describe`, which users paste and the rules already match.
fn termination_message(source: &str, reason: &str, code: &str) -> String {
    format!("{source}: the mysqld container has stopped. Reason: {reason}, Exit Code: {code}")
}

/// A YAML sequence or mapping that is being parsed.
struct NestingLevel {
    path: String,
    is_list: bool,
    items: usize,
    key: Option<String>,
}

impl NestingLevel {
    /// Returns the path of the next value. Each item of a top-level or `items` list is a new object, whose path is
    /// empty.
    fn next_path(&mut self) -> String {
        self.items += 1;
        match (self.is_list, self.path.as_str()) {
            (true, "" | "items") => String::new(),
            (true, path) => format!("{path}/{}", self.items - 1),
            (false, "") => self.key.take().unwrap_or_default(),
            (false, path) => format!("{path}/{}", self.key.take().unwrap_or_default()),
        }
    }
}

/// Calls `visit` for each object in a YAML or JSON text. Aliases are not expanded, so they cannot inflate memory use.
fn for_each_object(text: &str, visit: &mut dyn FnMut(&FlatObject)) {
    let (mut stack, mut object) = (Vec::<NestingLevel>::new(), FlatObject::default());
    for (event, span) in yaml::events(text).map_while(Result::ok) {
        match (&event, stack.last_mut()) {
            (Event::Scalar(key, ..), Some(map)) if !map.is_list && map.key.is_none() => map.key = Some(key.to_string()),
            (Event::Scalar(value, ..), Some(level)) => object.set(&level.next_path(), value, span.start.line() as u64),
            (Event::Alias(_), Some(level)) => drop(level.next_path()),
            (Event::MappingStart(..) | Event::SequenceStart(..), level) => {
                let path = level.map(NestingLevel::next_path).unwrap_or_default();
                if path.len().max(stack.len()) > MAX_PATH_LEN {
                    return;
                }
                stack.push(NestingLevel {
                    path,
                    is_list: matches!(event, Event::SequenceStart(..)),
                    items: 0,
                    key: None,
                });
            }
            (Event::MappingEnd | Event::SequenceEnd, Some(level)) => {
                if level.path.is_empty() {
                    visit(&std::mem::take(&mut object));
                }
                stack.pop();
            }
            _ => {}
        }
    }
}

/// Calls `visit` for each pod in the output of `kubectl describe`. Its events are skipped, because they have ages
/// instead of timestamps.
fn for_each_described_pod(text: &str, visit: &mut dyn FnMut(&FlatObject)) {
    let (mut pod, mut section, mut containers, mut state) = (FlatObject::default(), "", 0, "state");
    for (number, line) in (1..).zip(text.lines()) {
        let Some((key, value)) = line.split_once(':') else { continue };
        let (depth, key, value) = (key.len() - key.trim_start().len(), key.trim(), value.trim());
        let terminated_path =
            |field: &str| format!("status/containerStatuses/{}/{state}/terminated/{field}", containers - 1);
        match (depth, key) {
            (0, "Name") => {
                visit(&std::mem::take(&mut pod));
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
    visit(&pod);
}
