//! The file in which `collect` and `redact` save a [`Container`] and its events.
//!
//! The platform's own JSON is never saved, because environment variables, annotations, labels and the commands of
//! sidecars can contain passwords.

use chrono::NaiveDateTime;
use serde::{Deserialize, Serialize};

use super::parse::without_password;
use super::{Container, DescriptionLine, Runtime, describe};
use crate::pod::{PodEvent, parse_pod_events};

/// The name of the file in a node directory.
pub const CONTAINER_FILE: &str = "container.json";

/// The identifier and version of the format.
pub(crate) const SCHEMA: &str = "galera-rca/container/1";

/// The contents of [`CONTAINER_FILE`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SavedContainer {
    schema: String,
    /// The name of the container or pod that the events are about.
    name: String,
    /// `None` if the platform has not reported a state.
    pub container: Option<Container>,
    events: Vec<SavedEvent>,
}

/// A [`PodEvent`] of the saved container.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct SavedEvent {
    time: NaiveDateTime,
    text: String,
}

impl SavedContainer {
    /// Wraps a container that has no events.
    pub fn new(container: Container) -> Self {
        Self { schema: SCHEMA.to_owned(), name: container.name.clone(), container: Some(container), events: Vec::new() }
    }

    /// Extracts the container or pod `name` and its events from JSON texts of `docker inspect` or `kubectl get`.
    pub fn from_platform(name: &str, texts: impl IntoIterator<Item = String>) -> Self {
        let files = Vec::from_iter(texts.into_iter().map(|text| (CONTAINER_FILE, text)));
        let mut events = Vec::new();
        for event in files.iter().flat_map(|(_, text)| parse_pod_events(text)) {
            events.push(SavedEvent { time: event.time, text: without_password(&event.text) });
        }
        events.sort();
        Self { schema: SCHEMA.to_owned(), name: name.to_owned(), container: describe(name, &files), events }
    }

    /// Returns the text of the file, with one value on each line.
    pub fn to_json(&self) -> String {
        // Serialization fails only for maps with keys that are not strings, and these types have no maps.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Parses the text of the file. Returns `None` if it has another format.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        serde_json::from_str::<Self>(text).ok().filter(|saved| saved.schema == SCHEMA)
    }

    /// Returns the container with citations of `text`, the contents of the file `input`.
    pub(super) fn into_container(self, input: &str, text: &str) -> Option<Container> {
        let mut container = self.container?;
        for citation in citations(&mut container) {
            let quoted = quote(&citation.text);
            citation.line = (1..).zip(text.lines()).find(|(_, line)| line.contains(&quoted)).map_or(1, |found| found.0);
            input.clone_into(&mut citation.input);
        }
        Some(container)
    }

    /// Returns the events, oldest first, with their line numbers in `text`, the contents of the file.
    pub(crate) fn into_events(self, text: &str) -> Vec<PodEvent> {
        let namespace = self.container.as_ref().and_then(Container::pod).map_or("", |pod| &pod.namespace);
        let mut lines = (1..).zip(text.lines()).skip_while(|(_, line)| !line.contains("\"events\":"));
        let mut events = Vec::new();
        for event in self.events {
            let quoted = quote(&event.text);
            events.push(PodEvent {
                time: event.time,
                pod: self.name.clone(),
                namespace: namespace.to_owned(),
                uid: String::new(),
                line: lines.find(|(_, line)| line.contains(&quoted)).map_or(1, |found| found.0),
                // A line break would let the text pass for several log lines.
                text: event.text.replace(char::is_control, " "),
            });
        }
        events.sort();
        events
    }
}

/// Returns `text` as a JSON string.
fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

fn citations(container: &mut Container) -> Vec<&mut DescriptionLine> {
    let mut citations = vec![&mut container.state_line];
    citations.extend(&mut container.command_line);
    citations.extend(&mut container.bootstrap_flag);
    citations.extend(container.mounts.iter_mut().map(|mount| &mut mount.line));
    citations.extend(container.readiness_probe.as_mut().map(|probe| &mut probe.line));
    if let Runtime::Kubernetes(pod) = &mut container.runtime {
        citations.extend(pod.stateful_set.iter_mut().flat_map(|set| &mut set.template_bootstrap_flag));
        citations.extend(pod.operator.iter_mut().flat_map(|operator| operator.status.citations()));
    }
    citations
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::pod::is_description;

    #[test]
    fn saved_pod_has_no_secrets_and_cites_its_own_lines() {
        let server = json!({
            "name": "mariadb", "image": "mariadb:11.8", "env": [{"value": "hunter21"}],
            "command": ["run hunter22 --wsrep-new-cluster"], "args": ["--password", "hunter23"],
            "readinessProbe": {"exec": {"command": ["check hunter24"]}},
        });
        let sidecar = json!({"name": "exporter", "args": ["--dsn=monitor:hunter25@(localhost:3306)/", "--x=hunter26"]});
        let status = json!({
            "name": "mariadb", "state": {"waiting": {"reason": "StartError", "message": "run --password=hunter27"}},
            "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137, "finishedAt": "2026-12-26T08:00:00Z"}},
        });
        let pod = json!({
            "kind": "Pod", "metadata": {"name": "db-0", "uid": "1"}, "spec": {"containers": [sidecar, server]},
            "status": {"containerStatuses": [status]},
        });
        let text = SavedContainer::from_platform("db-0", [pod.to_string()]).to_json();
        assert!(is_description(text.as_bytes()) && !text.contains("hunter2"), "{text}");

        let line = |number: u64| text.lines().nth(number as usize - 1).expect("a line");
        let mut container = describe("db-0", &[("saved.json", text.clone())]).expect("a container");
        assert!(container.bootstrap_flag.is_some() && container.is_stopped());
        for citation in citations(&mut container) {
            assert!(citation.input == "saved.json" && line(citation.line).contains(&citation.text), "{citation:?}");
        }
        let events = parse_pod_events(&text);
        assert!(matches!(&events[..], [event] if event.pod == "db-0" && line(event.line).contains("OOMKilled")));
    }
}
