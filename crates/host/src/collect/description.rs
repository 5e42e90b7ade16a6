//! Copies the fields that the analysis reads from the descriptions of containers, pods and StatefulSets.
//!
//! Everything else is left out, because environment variables, annotations and arbitrary labels can contain passwords.

use galera_rca_node::configuration::load::before_secret;
use galera_rca_node::container::command;
use serde_json::{Map, Value, json};

/// The prefixes of the labels that identify a Compose service, a chart or an operator.
const LABEL_PREFIXES: [&str; 6] = [
    "com.docker.compose.",
    "app.kubernetes.io/",
    "statefulset.kubernetes.io/",
    "controller-revision-hash",
    "helm.sh/",
    "k8s.mariadb.com/",
];

/// Describes a container from the output of `inspect`. `engine` is the program that printed it.
pub(super) fn engine_container(inspected: &Value, engine: &str) -> Value {
    let (config, mounts) = (&inspected["Config"], items(&inspected["Mounts"]));
    let mounts = mounts.map(|mount| pick(mount, &["Type", "Name", "Source", "Destination", "RW"]));
    json!({
        "Name": name_of_container(inspected),
        "Engine": engine,
        "State": messages_without_secrets(&inspected["State"]),
        "RestartCount": inspected["RestartCount"],
        "Config": {
            "Image": config["Image"],
            "Entrypoint": command_without_secrets(&config["Entrypoint"]),
            "Cmd": command_without_secrets(&config["Cmd"]),
            "Healthcheck": {"Test": command_without_secrets(&config["Healthcheck"]["Test"])},
            "Labels": known_labels(&config["Labels"]),
        },
        "HostConfig": pick(&inspected["HostConfig"], &["Memory", "ReadonlyRootfs", "RestartPolicy"]),
        "Mounts": Vec::from_iter(mounts),
    })
}

pub(super) fn name_of_container(inspected: &Value) -> &str {
    inspected["Name"].as_str().unwrap_or_default().trim_start_matches('/')
}

pub(super) fn pod(pod: &Value) -> Value {
    let status = messages_without_secrets(&pod["status"]);
    json!({"kind": "Pod", "metadata": metadata(pod), "spec": pod_spec(&pod["spec"]), "status": status})
}

pub(super) fn stateful_set(set: &Value) -> Value {
    let fields = ["replicas", "ordinals", "updateStrategy", "persistentVolumeClaimRetentionPolicy"];
    let mut spec = pick(&set["spec"], &fields);
    spec["podManagementPolicy"] = set["spec"]["podManagementPolicy"].as_str().unwrap_or("OrderedReady").into();
    spec["template"] = json!({"spec": pod_spec(&set["spec"]["template"]["spec"])});
    let claims = items(&set["spec"]["volumeClaimTemplates"]);
    spec["volumeClaimTemplates"] =
        claims.map(|claim| json!({"metadata": pick(&claim["metadata"], &["name"])})).collect();
    let status = pick(&set["status"], &["currentRevision", "updateRevision"]);
    json!({"kind": "StatefulSet", "metadata": metadata(set), "spec": spec, "status": status})
}

fn metadata(object: &Value) -> Value {
    let original = &object["metadata"];
    let mut metadata = pick(original, &["name", "namespace", "uid", "deletionTimestamp", "ownerReferences"]);
    metadata["labels"] = known_labels(&original["labels"]);
    metadata
}

fn pod_spec(spec: &Value) -> Value {
    let volume = |volume: &Value| {
        pick(volume, &["name", "persistentVolumeClaim", "configMap", "secret", "hostPath", "emptyDir"])
    };
    json!({
        "containers": Vec::from_iter(items(&spec["containers"]).map(pod_container)),
        "initContainers": Vec::from_iter(items(&spec["initContainers"]).map(|init| pick(init, &["name", "image"]))),
        "securityContext": pick(&spec["securityContext"], &["runAsUser", "runAsGroup", "fsGroup"]),
        "volumes": Vec::from_iter(items(&spec["volumes"]).map(volume)),
    })
}

fn pod_container(spec: &Value) -> Value {
    let mut container = pick(spec, &["name", "image", "resources", "volumeMounts"]);
    container["securityContext"] = pick(&spec["securityContext"], &["runAsUser", "runAsGroup"]);
    for field in ["command", "args"] {
        container[field] = command_without_secrets(&spec[field]);
    }
    for name in ["startupProbe", "livenessProbe", "readinessProbe"] {
        for (key, value) in spec[name].as_object().into_iter().flatten() {
            container[name][key] = match key.as_str() {
                "exec" => json!({"command": command_without_secrets(&value["command"])}),
                _ if value.is_number() => value.clone(),
                _ => pick(value, &["port"]),
            };
        }
    }
    container
}

/// Returns a command as a list of words. Podman prints an entrypoint as one string.
fn command_without_secrets(command: &Value) -> Value {
    let words = command.as_str().into_iter().chain(items(command).filter_map(Value::as_str));
    command::without_secrets(&Vec::from_iter(words)).into()
}

/// Cuts each string before its first password. The message of a failed probe quotes the probe's command.
pub(super) fn messages_without_secrets(value: &Value) -> Value {
    match value {
        Value::String(text) if let Some(prefix) = before_secret(text) => format!("{prefix}***").into(),
        Value::Array(items) => items.iter().map(messages_without_secrets).collect(),
        Value::Object(fields) => {
            Value::Object(fields.iter().map(|(key, value)| (key.clone(), messages_without_secrets(value))).collect())
        }
        other => other.clone(),
    }
}

fn known_labels(labels: &Value) -> Value {
    let mut labels = labels.as_object().cloned().unwrap_or_default();
    labels.retain(|name, _| LABEL_PREFIXES.iter().any(|prefix| name.starts_with(prefix)));
    Value::Object(labels)
}

/// Returns an object with those of `fields` that `object` has.
fn pick(object: &Value, fields: &[&str]) -> Value {
    let present = fields.iter().filter_map(|field| Some(((*field).to_owned(), object.get(field)?.clone())));
    Value::Object(present.collect::<Map<_, _>>())
}

pub(super) fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
