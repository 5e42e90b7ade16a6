//! Detects whether a server runs under systemd, Docker or Kubernetes, from the format, path and content of its log.
//! Commands are adapted to the result.

use galera_rca_log::format::LogFormat;
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::{Log, LogFileStats};
use galera_rca_node::layout;
use galera_rca_node::pod::SERVER_CONTAINERS;
use galera_rca_rules::command::platform::{Platform, Supervisor};

/// Returns the platform of a log's server. The default is a host with systemd.
pub(crate) fn detect_platform(log: &Log) -> Platform {
    let is_mysql = match log.facts.get(LogFact::ServerVersion) {
        Some(version) => {
            !version.contains("MariaDB") && ["5.", "8.", "9."].iter().any(|series| version.starts_with(series))
        }
        None => log.facts.get(LogFact::MysqlLines).is_some(),
    };
    let host_platform = Platform { is_mysql, is_arbitrator: log.is_arbitrator(), ..Platform::default() };
    // A log may include system logs of the host, so prefer the last file of the server itself.
    let files = log.merged_files();
    let Some(file) = files.iter().rfind(|file| !file.is_optional || file.prefixed_lines > 0).or(files.last()) else {
        return host_platform;
    };
    match detect_runner(log, file) {
        Supervisor::Systemd => Platform { logs_to_journal: file.format.starts_with("journald"), ..host_platform },
        runner @ Supervisor::Docker => {
            Platform { supervisor: runner, target: container_argument(file), ..host_platform }
        }
        runner @ Supervisor::Kubernetes => {
            let container = file
                .container
                .clone()
                .or_else(|| log.facts.get(LogFact::KubectlContainer).map(str::to_owned))
                .filter(|name| is_safe_name(name) && SERVER_CONTAINERS.contains(&name.as_str()));
            Platform { supervisor: runner, target: pod_argument(log, file), container, ..host_platform }
        }
    }
}

fn detect_runner(log: &Log, file: &LogFileStats) -> Supervisor {
    let has_format = |formats: &[LogFormat]| formats.iter().any(|transport| transport.name() == file.format);
    let has_service = log.facts.get(LogFact::ClusterAddress).is_some_and(|peers| peers.contains(".svc"));
    let is_in_container = file.container.is_some()
        || layout::container_from_path(&file.path).is_some()
        || has_format(&[LogFormat::DockerJson, LogFormat::ContainerPrefix])
        || log.facts.get(LogFact::EntrypointLines).is_some();
    if file.is_from_pod
        || has_service
        || log.facts.get(LogFact::KubectlContainer).is_some()
        || (has_format(&[LogFormat::OperatorJson]) && is_stateful_set_pod(log.name()))
        || has_format(&[LogFormat::Cri, LogFormat::FluentBit])
        || pod_from_path(file).is_some()
    {
        Supervisor::Kubernetes
    } else if is_in_container {
        Supervisor::Docker
    } else {
        Supervisor::Systemd
    }
}

/// Returns the `kubectl` arguments that select the pod, including the namespace if it is known.
fn pod_argument(log: &Log, file: &LogFileStats) -> Option<String> {
    if let Some((namespace, pod)) = pod_from_path(file) {
        return Some(format!("{pod} -n {namespace}"));
    }
    let labeled_pod = file.host.as_deref().filter(|name| file.is_from_pod && is_safe_name(name));
    labeled_pod
        .or_else(|| [log.name(), &log.stem].into_iter().find(|name| is_stateful_set_pod(name)))
        .map(str::to_owned)
}

/// Returns the namespace and pod that the path of a file names, if both are safe to use in a command.
fn pod_from_path(file: &LogFileStats) -> Option<(&str, &str)> {
    file.pod_from_path()
        .or(layout::pod_from_path(&file.path))
        .filter(|(namespace, pod)| is_safe_name(namespace) && is_safe_name(pod))
}

/// Returns the `docker` argument that selects the container: its name, its short id, or a subcommand that looks it up.
fn container_argument(file: &LogFileStats) -> Option<String> {
    let Some(name) =
        file.container.as_deref().or(layout::container_from_path(&file.path)).filter(|name| is_safe_name(name))
    else {
        let id = file.path.rsplit('/').next()?.split_once("-json.log")?.0.get(..12)?;
        return is_safe_name(id).then(|| id.to_owned());
    };
    // Docker Compose prints the prefix `db-1` for the container `shop-db-1`, so the full name must be looked up.
    let is_short = file.format == LogFormat::ContainerPrefix.name() && is_stateful_set_pod(&name.replace('_', "-"));
    Some(if is_short { format!("$(docker ps -lqf name={name})") } else { name.to_owned() })
}

/// Returns whether a name looks like that of a StatefulSet pod, such as `galera-2`.
pub(crate) fn is_stateful_set_pod(name: &str) -> bool {
    is_safe_name(name) && name.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u8>().is_ok())
}

/// Returns whether a name has no shell metacharacters and cannot be mistaken for an option.
fn is_safe_name(name: &str) -> bool {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    is_plain && name.starts_with(|c: char| c.is_ascii_alphanumeric())
}
