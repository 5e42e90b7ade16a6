//! Selects the pods of a StatefulSet and collects their files, using the user's own `kubectl` with `get`, `logs`,
//! `exec` and `config current-context`.

use std::collections::BTreeSet;
use std::io;

use galera_rca_node::container::{Container, Runtime, SavedContainer, operator_of_kind};
use galera_rca_node::gaps::POD_NOT_CREATED;
use galera_rca_node::layout::is_safe_host_name;
use galera_rca_node::pod::SERVER_CONTAINERS;
use serde_json::{Value, json};

use super::bundle::{CollectObserver, CollectOptions, ContainerLog, NodeBundle};
use super::connection::Connection;
use super::containers::{is_server_image, items, with_field};
use super::error::{CollectError, ToolError};
use super::follow_up::CollectedNode;
use super::node::{NodeCollector, ShellLocation};
use super::shell::{self, StderrMode};
use crate::probe::container::{ContainerShell, ContainerTool};

/// The labels that identify server pods of mariadb-operator, Percona's operator and Bitnami's chart.
const SERVER_POD_LABELS: [(&str, &str); 3] = [
    ("app.kubernetes.io/name", "mariadb"),
    ("app.kubernetes.io/component", "pxc"),
    ("app.kubernetes.io/name", "mariadb-galera"),
];

/// The sidecar that prints the server's log when Percona's log collector is enabled. The server container then prints
/// nothing.
const LOG_COLLECTOR_CONTAINER: &str = "logs";

/// Limits the pod names derived from a StatefulSet's replica count. No cluster is this large.
const MAX_REPLICAS: u64 = 64;

/// The pods of one cluster, with the events of their namespace.
pub struct ClusterPods {
    /// The `kubectl` command, including the options that select the context and namespace.
    kubectl: Vec<String>,
    /// The context that was named, or else the current one. There is none inside a cluster.
    context: Option<String>,
    pods: Vec<Value>,
    stateful_sets: Result<Value, ToolError>,
    events: Result<Value, ToolError>,
    /// The custom resource that owns the StatefulSet, if that is one of a known operator.
    resource: Option<Result<Value, ToolError>>,
    /// The names of the existing pods, and of those that the StatefulSet has yet to create or has been scaled down from.
    pub names: Vec<String>,
}

impl ClusterPods {
    /// Finds the pods of the StatefulSets named in `requested`. If none is given, uses the single StatefulSet whose pods
    /// have a known server label, or else a database image.
    ///
    /// # Errors
    /// Fails if the pods cannot be listed, a named StatefulSet does not exist, there is not exactly one candidate, or no
    /// pod is known.
    pub fn find(kubectl: &[&str], requested: &[String], observer: &dyn CollectObserver) -> Result<Self, CollectError> {
        let get = |kind| shell::run_for_json(&[kubectl, &["get", kind, "-o", "json"]].concat(), observer);
        let pod_list = get("pods").map_err(CollectError::ListPods)?;
        let stateful_sets = get("statefulsets");
        let sets = || stateful_sets.iter().flat_map(|list| items(&list["items"]));
        // An account may be allowed to list the pods, but not their StatefulSets.
        let owned_pods = items(&pod_list["items"]).filter_map(|pod| Some((owning_stateful_set(pod)?, pod)));
        let templates = sets().map(|set| (name_of(set), &set["spec"]["template"]));
        let selected = select_stateful_sets(&Vec::from_iter(owned_pods.chain(templates)), requested)?;

        let is_selected = |pod: &&Value| owning_stateful_set(pod).is_some_and(|set| selected.contains(set));
        let pods: Vec<Value> = items(&pod_list["items"]).filter(is_selected).cloned().collect();
        let mut names: BTreeSet<String> = pods.iter().map(|pod| name_of(pod).to_owned()).collect();
        // Include pods that do not exist, because their volumes may hold the newest data.
        for set in sets().filter(|set| selected.contains(name_of(set))) {
            let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
            let replicas = set["spec"]["replicas"].as_u64().unwrap_or(0).min(MAX_REPLICAS);
            names.extend((first..first.saturating_add(replicas)).map(|ordinal| format!("{}-{ordinal}", name_of(set))));
            // With more replicas, the other claims are left over from members that were removed on purpose.
            if replicas < 2 {
                let claims = get("persistentvolumeclaims").unwrap_or_default();
                names.extend(items(&claims["items"]).filter_map(|claim| pod_of_claim(name_of(claim), set)));
            }
        }
        let names = Vec::from_iter(names.into_iter().filter(|name| is_safe_host_name(name)));
        if names.is_empty() {
            return Err(CollectError::NoPods);
        }
        let current_context = || {
            let argv = [kubectl, &["config", "current-context"]].concat();
            let output = shell::run_to_file(&argv, StderrMode::Separate, observer).ok()?;
            shell::read_text(&output).lines().next().map(str::to_owned)
        };
        let context = option_value(kubectl, "--context").or_else(current_context);
        let owner = sets().filter(|set| selected.contains(name_of(set))).find_map(owning_resource);
        let resource =
            owner.map(|owner| shell::run_for_json(&[kubectl, &["get", &owner, "-o", "json"]].concat(), observer));
        let events = get("events");
        let kubectl = kubectl.iter().map(|word| (*word).to_owned()).collect();
        Ok(Self { kubectl, context, pods, stateful_sets, events, resource, names })
    }

    /// Returns the way into the server's container of a pod.
    pub fn shell(&self, pod_name: &str) -> ContainerShell {
        self.shell_in(pod_name, self.pod(pod_name).map_or("", server_container))
    }

    /// Returns the description of a pod, or `None` if neither the pod nor its StatefulSet could be read.
    pub fn describe(&self, pod_name: &str) -> Option<Container> {
        self.description(pod_name).container
    }

    /// Collects a pod's description, events, container logs, server files and status. Anything unavailable is recorded
    /// as a gap in the bundle.
    ///
    /// # Errors
    /// Fails if a temporary file cannot be written.
    pub fn fetch<'a>(&self, pod_name: &str, options: CollectOptions<'a>) -> io::Result<CollectedNode<'a>> {
        let pod = self.pod(pod_name);
        let mut bundle =
            if pod.is_some() { NodeBundle::new(pod_name) } else { NodeBundle::unreachable(pod_name, POD_NOT_CREATED) };
        let description = self.description(pod_name);
        if pod.is_some() || description.container.is_some() {
            bundle.add_description(&description)?;
        }
        let container = description.container;
        let namespace = container.as_ref().and_then(Container::pod).map(|pod| pod.namespace.as_str());
        bundle.path_prefix =
            format!("namespaces/{}/pods/", namespace.filter(|name| is_safe_host_name(name)).unwrap_or("default"));
        let Some(pod) = pod else { return Ok(bundle.into()) };
        let errors = [&self.stateful_sets, &self.events].into_iter().filter_map(|list| list.as_ref().err());
        bundle.gaps.extend(errors.map(ToolError::to_string));
        if let Some(Err(error)) = &self.resource {
            bundle.notices.push(format!("the resource of the operator was not read: {error}"));
        }

        let server = server_container(pod);
        let statuses = || items(&pod["status"]["containerStatuses"]);
        let mut collect_log = |file_name: &str, flags: &[&str]| {
            // All output that the kubelet retains is needed, because the startup lines identify the server.
            let argv = self.command(&[&["logs", pod_name], flags].concat()).into_iter().map(str::to_owned).collect();
            let log = ContainerLog { file_name: file_name.to_owned(), argv, stderr_mode: StderrMode::Separate };
            let output = log.fetch(options);
            bundle.add_output(log, output);
        };
        collect_log("current.log", &["-c", server]);
        if statuses().any(|status| status["name"] == server && status["lastState"]["terminated"].is_object()) {
            collect_log("previous.log", &["-c", server, "--previous"]);
        }
        if items(&pod["spec"]["containers"]).any(|container| container["name"] == LOG_COLLECTOR_CONTAINER) {
            collect_log("logs.log", &["-c", LOG_COLLECTOR_CONTAINER]);
        }

        for status in items(&pod["status"]["initContainerStatuses"]) {
            let has_run = ["state", "lastState"].iter().any(|field| status[field]["terminated"].is_object());
            let name = status["name"].as_str().filter(|name| is_safe_host_name(name));
            if let Some(name) = name.filter(|_| has_run || status["state"]["running"].is_object()) {
                // Only a container that has not succeeded can explain why no server runs, so the others are not analyzed.
                let extension = if status["state"]["terminated"]["exitCode"] == 0 { "txt" } else { "log" };
                collect_log(&format!("init-{name}.{extension}"), &["-c", name]);
            }
        }

        // Prefer the server container. While it is down, a sidecar may have the same volume mounted.
        let running = statuses().filter(|status| status["state"]["running"].is_object());
        let mut candidates = Vec::from_iter(running.filter_map(|status| status["name"].as_str()));
        candidates.sort_by_key(|name| *name != server);
        let mut refusal =
            (candidates.first() != Some(&server)).then(|| "the server's container is not running".to_owned());
        for name in candidates {
            match Connection::open(self.shell_in(pod_name, name).argv(&["sh"]), options) {
                Ok(connection) => {
                    let location = if name == server { ShellLocation::Container } else { ShellLocation::Sidecar };
                    return Ok(NodeCollector::new(connection, location, options, bundle)
                        .collect(container.as_ref())
                        .into());
                }
                Err(error) => {
                    bundle.has_timed_out |= error.kind() == io::ErrorKind::TimedOut;
                    refusal.get_or_insert(error.to_string());
                }
            }
        }
        bundle.gaps.extend(refusal.map(|why| format!("cannot read the state files and option files: {why}")));
        Ok(bundle.into())
    }

    fn pod(&self, name: &str) -> Option<&Value> {
        self.pods.iter().find(|pod| name_of(pod) == name)
    }

    /// Describes a pod by its own object, its StatefulSet, the resource of its operator, and their events.
    fn description(&self, pod_name: &str) -> SavedContainer {
        let set_name = pod_name.rsplit_once('-').map_or(pod_name, |(set_name, _)| set_name);
        let mut sets = self.stateful_sets.iter().flat_map(|list| items(&list["items"]));
        let set = sets.find(|set| name_of(set) == set_name);
        let mut texts = Vec::from_iter(set.map(|set| with_field(set, "kind", "StatefulSet")));
        let resource = self.resource.iter().flatten().next();
        texts.extend(resource.map(Value::to_string));
        if let Some(pod) = self.pod(pod_name) {
            texts.push(with_field(pod, "kind", "Pod"));
            // The events of earlier pods of this name outlive them.
            let is_own = |event: &&Value| {
                let is_about = |object: &Value| {
                    ["name", "uid"].iter().all(|field| event["involvedObject"][field] == object["metadata"][field])
                };
                is_about(pod) || (resource.is_some_and(is_about) && self.pod_of_event(event) == Some(pod_name))
            };
            let events = self.events.iter().flat_map(|list| items(&list["items"])).filter(is_own);
            texts.push(json!({"items": Vec::from_iter(events)}).to_string());
        }
        let mut description = SavedContainer::from_platform(pod_name, texts);
        if let Some(Container { runtime: Runtime::Kubernetes(pod), .. }) = &mut description.container {
            pod.context.clone_from(&self.context);
            pod.kubeconfig = option_value(&self.command(&[]), "--kubeconfig");
        }
        description
    }

    /// Returns the pod with which an event of the operator's resource is saved: the one that it names, or else the first.
    fn pod_of_event(&self, event: &Value) -> Option<&str> {
        let message = event["message"].as_str().unwrap_or_default();
        let names = || self.pods.iter().map(name_of);
        names().find(|name| message.contains(&format!("'{name}'"))).or(names().next())
    }

    fn command<'a>(&'a self, arguments: &[&'a str]) -> Vec<&'a str> {
        self.kubectl.iter().map(String::as_str).chain(arguments.iter().copied()).collect()
    }

    fn shell_in(&self, pod_name: &str, container: &str) -> ContainerShell {
        ContainerShell::new(
            pod_name,
            ContainerTool::local(&self.command(&["exec", "-i", pod_name, "-c", container, "--"])),
        )
    }
}

fn option_value(argv: &[&str], option: &str) -> Option<String> {
    argv.windows(2).find(|pair| pair[0] == option).map(|pair| pair[1].to_owned())
}

/// Returns the names of the StatefulSets to use. `pods` has the name of a StatefulSet with each pod and template.
fn select_stateful_sets<'a>(
    pods: &[(&'a str, &Value)],
    requested: &[String],
) -> Result<BTreeSet<&'a str>, CollectError> {
    let sets_with = |is_wanted: &dyn Fn(&str, &Value) -> bool| {
        BTreeSet::from_iter(pods.iter().filter(|(set, pod)| is_wanted(set, pod)).map(|(set, _)| *set))
    };
    let mut selected = sets_with(&|set, pod| match requested {
        [] => SERVER_POD_LABELS.iter().any(|(label, value)| pod["metadata"]["labels"][label] == *value),
        _ => requested.iter().any(|name| name == set),
    });
    if selected.is_empty() && requested.is_empty() {
        selected = sets_with(&|_, pod| {
            items(&pod["spec"]["containers"]).any(|container| is_server_image(&container["image"]))
        });
    }
    if selected.len() == requested.len().max(1) {
        return Ok(selected);
    }
    Err(CollectError::StatefulSetNotIdentified {
        available: sets_with(&|_, _| true).into_iter().map(str::to_owned).collect(),
    })
}

/// Returns the name of the pod for which `set` has created a claim, which is called `TEMPLATE-POD`.
fn pod_of_claim(claim: &str, set: &Value) -> Option<String> {
    items(&set["spec"]["volumeClaimTemplates"]).find_map(|template| {
        let pod = claim.strip_prefix(name_of(template))?.strip_prefix('-')?;
        let (set_name, ordinal) = pod.rsplit_once('-')?;
        (set_name == name_of(set) && ordinal.parse::<u64>().is_ok()).then(|| pod.to_owned())
    })
}

fn server_container(pod: &Value) -> &str {
    let names = || items(&pod["spec"]["containers"]).filter_map(|container| container["name"].as_str());
    names().find(|name| SERVER_CONTAINERS.contains(name)).or(names().next()).unwrap_or_default()
}

fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Returns the resource of a known operator that owns `set`, as `kubectl get` takes it: `MariaDB.k8s.mariadb.com/db`.
fn owning_resource(set: &Value) -> Option<String> {
    items(&set["metadata"]["ownerReferences"]).find_map(|owner| {
        let kind = owner["kind"].as_str().filter(|kind| operator_of_kind(kind).is_some())?;
        let (group, name) = (owner["apiVersion"].as_str()?.split_once('/')?.0, owner["name"].as_str()?);
        (is_safe_host_name(group) && is_safe_host_name(name)).then(|| format!("{kind}.{group}/{name}"))
    })
}

fn owning_stateful_set(pod: &Value) -> Option<&str> {
    items(&pod["metadata"]["ownerReferences"]).find(|owner| owner["kind"] == "StatefulSet")?["name"].as_str()
}
