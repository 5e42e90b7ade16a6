//! Determines whether a server runs under systemd, Docker or Kubernetes, and what manages it. The description of its
//! container decides, or else the user, or else the format, path and signs of its log. Commands are adapted to the
//! result.

use std::collections::BTreeMap;

use crate::facts::LogFact;
use crate::log::{Log, LogFileStats};
use crate::product::dialect_of_log;
use crate::signs::{has_pod_as_peer, is_beside_cluster, peer_labels, signs_of};
use galera_rca_log::format::LogFormat;
use galera_rca_node::container::{
    ComposeService, Container, Engine, EngineContainer, MountSource, OperatorKind, Pod, Runtime,
};
use galera_rca_node::layout;
use galera_rca_node::pod::SERVER_CONTAINERS;
use galera_rca_node::supervision::{PacemakerResource, Supervision};
use galera_rca_rules::command::dialect::Dialect;
use galera_rca_rules::command::platform::{Platform, Supervisor};
use galera_rca_rules::table::RuleTable;
use galera_rca_rules::tables::deployment::kolla;
use galera_rca_rules::tables::platform::Manager;
use galera_rca_rules::tables::sign::{PlatformSign, platform_signs};
use galera_rca_rules::tag::Tag;
use galera_rca_text::node_id::NodeId;

/// The platform that the user has named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlatformChoice {
    Systemd,
    Pacemaker,
    Docker,
    Podman,
    Kolla,
    Kubernetes,
}

/// Records in each log what the other inputs show about its platform. `containers` has the collected containers with the
/// names of their nodes, and `hosts` what `collect` has found on the hosts.
pub fn assign_platforms(
    logs: &mut [Log],
    containers: &[(&str, &Container)],
    hosts: &HostEvidence<'_>,
    table: &RuleTable,
) {
    let has_agent_lines = logs.iter().any(|log| has_pacemaker_lines(log, table));
    // Old lines of Pacemaker prove nothing where `collect` has looked for a resource.
    let has_pacemaker = hosts.resources().next().is_some() || (has_agent_lines && hosts.supervisions.is_empty());
    // An excerpt or a rotated log can lack every sign of the platform that the other logs show.
    let shown = Vec::from_iter(logs.iter().map(|log| infer_platform(log, None)));
    let has_kolla = shown.iter().any(Platform::is_kolla);
    let of_peers = shown.iter().find(|platform| !platform.is_host() && !platform.is_arbitrator);

    let operator = logs.iter().find(|log| is_beside_cluster(log)).map(|log| infer_platform(log, None));

    for (log, inferred) in logs.iter_mut().zip(shown.iter().cloned()) {
        log.platform = match containers.iter().find(|(node, _)| *node == log.name()) {
            Some((_, container)) => {
                Some(platform_of_container(container, containers.iter().map(|(_, other)| *other), &inferred))
            }
            // Redaction needs the names of the namespace and the StatefulSet.
            None if !inferred.is_host() => (inferred.supervisor == Supervisor::Kubernetes).then_some(inferred),
            None if inferred.is_arbitrator => None,
            None if let Some(Platform { manager, namespace, resource, .. }) =
                operator.clone().filter(|_| inferred.is_assumed) =>
            {
                Some(Platform { manager, namespace, resource, ..infer_platform(log, Some(Supervisor::Kubernetes)) })
            }
            None if has_kolla && inferred.is_assumed && !has_pacemaker => Some(kolla_platform(inferred)),
            None if has_pacemaker => Some(hosts.pacemaker_platform(log)),
            None if hosts.has_unknown_supervisor(log) => {
                Some(Platform { manager: Some(Manager::Unknown), is_assumed: false, ..inferred })
            }
            None if let Some(peer) = of_peers.filter(|_| !inferred.logs_to_journal && !hosts.has_examined(log)) => {
                let (manager, namespace, resource) = (peer.manager, peer.namespace.clone(), peer.resource.clone());
                Some(Platform { manager, namespace, resource, ..infer_platform(log, Some(peer.supervisor)) })
            }
            None => None,
        };
    }
}

/// Returns whether a log has lines of Pacemaker or its resource agent.
fn has_pacemaker_lines(log: &Log, table: &RuleTable) -> bool {
    let is_agent_rule = |id| table.rule(id).is_some_and(|compiled| compiled.rule.has_tag(Tag::PacemakerAgent));
    log.facts.get(LogFact::PacemakerLines).is_some()
        || log.bursts.keys().chain(log.count_only_hits.keys()).any(|id| is_agent_rule(*id))
}

/// What `collect` has found out about the supervisors of the servers on hosts.
#[derive(Clone, Debug, Default)]
pub struct HostEvidence<'a> {
    /// The name of each node whose host was asked, with what runs its server.
    pub supervisions: Vec<(&'a str, &'a Supervision)>,
    /// The names of the nodes whose systemd unit is neither active nor enabled.
    pub unused_units: Vec<&'a str>,
}

impl<'a> HostEvidence<'a> {
    fn resources(&self) -> impl Iterator<Item = (&'a str, &'a PacemakerResource)> {
        self.supervisions.iter().filter_map(|(node, supervision)| Some((*node, supervision.pacemaker.as_ref()?)))
    }

    /// Returns the platform of a server under Pacemaker, with the names that its own host or another one has reported.
    fn pacemaker_platform(&self, log: &Log) -> Platform {
        let platform = chosen_platform(log, PlatformChoice::Pacemaker);
        let own = self.resources().find(|(node, _)| *node == log.name());
        let Some((_, resource)) = own.or_else(|| self.resources().next()) else { return platform };
        let target = own.and_then(|(_, own)| safe_name(&own.node)).or(platform.target.clone());
        Platform { resource: safe_name(&resource.name), clone_id: safe_name(&resource.clone), target, ..platform }
    }

    /// Returns whether something other than its systemd unit runs a server. If the server is stopped, its unit must be
    /// disabled, and `mysqld_safe` or the servers of the other hosts must show another way to start it.
    fn has_unknown_supervisor(&self, log: &Log) -> bool {
        let processes =
            || self.supervisions.iter().filter_map(|(node, supervision)| Some((*node, supervision.process.as_ref()?)));
        if let Some((_, process)) = processes().find(|(node, _)| *node == log.name()) {
            return !process.is_in_server_unit();
        }
        let do_peers_lack_units =
            processes().next().is_some() && processes().all(|(_, process)| !process.is_in_server_unit());
        self.unused_units.contains(&log.name())
            && (log.facts.get(LogFact::StartScriptLines).is_some() || do_peers_lack_units)
    }

    /// Returns whether `collect` has looked at the host of the node of `log`.
    fn has_examined(&self, log: &Log) -> bool {
        self.supervisions.iter().any(|(node, _)| *node == log.name())
    }
}

/// Gives the platform that the user has named to all logs whose container or Pacemaker resource was not collected.
pub fn choose_platform(logs: &mut [Log], containers: &[(&str, &Container)], choice: PlatformChoice) {
    for log in logs.iter_mut().filter(|log| containers.iter().all(|(node, _)| *node != log.name())) {
        let has_resource = log.platform.as_ref().is_some_and(|platform| platform.clone_id.is_some());
        if !(has_resource && choice == PlatformChoice::Pacemaker) {
            log.platform = Some(chosen_platform(log, choice));
        }
    }
}

/// Returns the platform of a log's server. The default is a host with systemd.
pub fn detect_platform(log: &Log) -> Platform {
    log.platform.clone().unwrap_or_else(|| infer_platform(log, None))
}

/// Returns the platform of each node that has a log or a container. `dialect` applies to containers without
/// a log. The result is empty if all nodes are hosts without a manager, whose commands do not name their node.
pub fn container_platforms(
    logs: &[Log],
    containers: &[(&str, &Container)],
    dialect: Dialect,
) -> BTreeMap<NodeId, Platform> {
    let mut platforms = BTreeMap::from_iter(logs.iter().map(|log| (log.node_id(), detect_platform(log))));
    let inferred = platforms.values().next().cloned().unwrap_or_else(|| Platform { dialect, ..Platform::default() });
    for (node, container) in containers {
        let platform = || platform_of_container(container, containers.iter().map(|(_, other)| *other), &inferred);
        platforms.entry(NodeId::new(node)).or_insert_with(platform);
    }
    if platforms.values().all(|own| own.is_host() && own.manager.is_none()) { BTreeMap::new() } else { platforms }
}

/// Returns the platform of one of the `cluster`'s containers. `inferred` says which server runs in it.
pub fn platform_of_container<'a>(
    container: &Container,
    cluster: impl Iterator<Item = &'a Container>,
    inferred: &Platform,
) -> Platform {
    let cluster = Vec::from_iter(cluster);
    let common = Platform {
        target: safe_name(&container.name),
        has_own_volume: has_own_volume(container, &cluster),
        has_bootstrap_flag: is_described(container).then_some(container.bootstrap_flag.is_some()),
        dialect: inferred.dialect,
        is_arbitrator: inferred.is_arbitrator,
        ..Platform::default()
    };

    match &container.runtime {
        Runtime::Engine(engine) if container.is_of_kolla() => {
            // A bootstrap container has the same file as the others, but no health check.
            let mut login_files = cluster.iter().filter_map(|other| other.readiness_probe.as_ref()?.login_file.clone());
            Platform {
                target: common.target.clone(),
                login_file: login_files.find(|file| kolla().login_files.contains(file)),
                ssh_login: ssh_login(engine),
                is_podman: engine.engine == Engine::Podman,
                ..kolla_platform(common)
            }
        }
        Runtime::Engine(engine) => Platform {
            supervisor: Supervisor::Docker,
            manager: (container.is_of_bitnami() || inferred.manager == Some(Manager::BitnamiImage))
                .then_some(Manager::BitnamiImage),
            is_remote: engine.host.is_some(),
            ssh_login: ssh_login(engine),
            needs_sudo: engine.host.as_ref().is_some_and(|host| host.needs_sudo),
            is_podman: engine.engine == Engine::Podman,
            compose_service: engine.compose.as_ref().and_then(|compose| safe_name(&compose.service)),
            compose_options: engine.compose.as_ref().and_then(compose_options),
            is_outside_compose: is_described(container) && engine.compose.is_none(),
            ..common
        },
        Runtime::Kubernetes(pod) => platform_of_pod(container, pod, common),
    }
}

/// Returns `common` with what the description of a container's pod adds to it.
fn platform_of_pod(container: &Container, pod: &Pod, common: Platform) -> Platform {
    let mut claims = Vec::new();
    for mount in &container.mounts {
        if let MountSource::Claim(claim) = &mount.source
            && is_safe_name(claim)
            && !claims.contains(claim)
        {
            claims.push(claim.clone());
        }
    }

    let manager = pod.operator.as_ref().map(|operator| match operator.kind {
        OperatorKind::MariadbOperator => Manager::MariadbOperator,
        OperatorKind::Percona => Manager::PerconaOperator,
        OperatorKind::Bitnami => Manager::BitnamiChart,
        OperatorKind::Openstack => Manager::OpenstackOperator,
        OperatorKind::Other => Manager::UnknownOwner,
    });
    let set = pod.stateful_set.as_ref();
    let is_in_template = set.is_some_and(|set| set.template_bootstrap_flag.is_some());

    Platform {
        supervisor: Supervisor::Kubernetes,
        manager,
        resource: pod.operator.as_ref().and_then(|operator| safe_name(&operator.resource)),
        namespace: safe_name(&pod.namespace),
        context: pod.context.as_deref().map(|context| plain_argument(context, "{context}")),
        kubeconfig: pod.kubeconfig.as_deref().map(|path| plain_argument(path, "{kubeconfig}")),
        container: safe_name(&pod.container),
        claims: is_described(container).then_some(claims),
        updates_on_delete: set.is_some_and(|set| set.updates_on_delete),
        has_bootstrap_flag: common.has_bootstrap_flag.map(|is_in_pod| is_in_pod || is_in_template),
        ..common
    }
}

/// Returns whether the mounts or arguments of a container are known. Archives of older releases have only its state.
fn is_described(container: &Container) -> bool {
    !container.mounts.is_empty() || !container.args.is_empty()
}

/// Returns whether the data directory of a container is a mount that no other container of the `cluster` uses.
fn has_own_volume(container: &Container, cluster: &[&Container]) -> bool {
    let Some(mount) = container.data_mount(None) else { return false };
    let same_host = cluster.iter().filter(|other| other.host() == container.host());
    let data_mounts = same_host.filter_map(|other| other.data_mount(None));
    data_mounts.filter(|other| other.source == mount.source).count() == 1
}

/// Returns the SSH login for the host of a remote container, unless it would need quotes.
fn ssh_login(engine: &EngineContainer) -> Option<String> {
    engine.host.as_ref().map(|host| host.login.clone()).filter(|login| is_plain_argument(login))
}

/// Returns a copy of a name if it is safe to use in a command.
fn safe_name(name: &str) -> Option<String> {
    is_safe_name(name).then(|| name.to_owned())
}

/// Returns `base` with what all containers of Kolla-Ansible have in common.
fn kolla_platform(base: Platform) -> Platform {
    Platform {
        supervisor: Supervisor::Docker,
        manager: Some(Manager::Kolla),
        target: Some(kolla().container.clone()),
        is_remote: true,
        needs_sudo: true,
        is_outside_compose: true,
        has_own_volume: true,
        ..base
    }
}

/// Returns whether a log has or names the path of Kolla, or has its cluster name together with its start script.
fn suggests_kolla(log: &Log) -> bool {
    let is_own = |path: &str| kolla().logs.iter().any(|own| path.contains(own.trim_start_matches('/')));
    let logged = log.facts.get(LogFact::ErrorLog);
    let has_name = log.facts.get(LogFact::ClusterName) == Some(&kolla().cluster_name)
        && log.facts.get(LogFact::StartScriptLines).is_some()
        && log.facts.get(LogFact::PacemakerLines).is_none()
        && !log.is_collected;
    log.files.iter().any(|file| is_own(&file.path)) || logged.map_or(has_name, is_own)
}

/// Returns the options that select the project and the files of a Compose service. Returns `None` if its files are
/// unknown, or if a value would need quotes.
fn compose_options(compose: &ComposeService) -> Option<String> {
    let first_directory = compose.files.first()?.rsplit_once('/').map(|(directory, _)| directory);
    let mut options = vec![("-p", &compose.project)];
    options.extend(compose.files.iter().map(|file| ("-f", file)));
    let other_directory = compose.working_dir.as_ref().filter(|directory| Some(directory.as_str()) != first_directory);
    options.extend(other_directory.map(|directory| ("--project-directory", directory)));
    let words = Vec::from_iter(options.iter().map(|(option, value)| format!("{option} {value}")));
    options.iter().all(|(_, value)| is_plain_argument(value)).then(|| words.join(" "))
}

/// Returns `value`, or `placeholder` if the value would need quotes.
fn plain_argument(value: &str, placeholder: &str) -> String {
    if is_plain_argument(value) { value } else { placeholder }.to_owned()
}

/// Returns whether a path or the name of a context is one shell word without quotes, and is not an option.
fn is_plain_argument(value: &str) -> bool {
    let is_plain = value.chars().all(|c| c.is_ascii_alphanumeric() || "._-/:@".contains(c));
    is_plain && value.starts_with(|c: char| c != '-')
}

fn chosen_platform(log: &Log, choice: PlatformChoice) -> Platform {
    let supervisor = match choice {
        PlatformChoice::Systemd | PlatformChoice::Pacemaker => Supervisor::Systemd,
        PlatformChoice::Docker | PlatformChoice::Podman | PlatformChoice::Kolla => Supervisor::Docker,
        PlatformChoice::Kubernetes => Supervisor::Kubernetes,
    };
    let platform = infer_platform(log, Some(supervisor));
    let platform = Platform { is_assumed: false, is_podman: choice == PlatformChoice::Podman, ..platform };
    if choice == PlatformChoice::Kolla && !platform.is_arbitrator {
        return kolla_platform(platform);
    }
    if choice != PlatformChoice::Pacemaker || platform.is_arbitrator {
        return platform;
    }
    let target = Some(log.name().to_owned()).filter(|name| log.is_named_after_host() && is_safe_name(name));
    // The agent redirects the log of the server to a file.
    Platform { manager: Some(Manager::Pacemaker), target, logs_to_journal: false, ..platform }
}

/// Returns the platform as one log shows it. `supervisor` replaces the one that the log suggests.
fn infer_platform(log: &Log, supervisor: Option<Supervisor>) -> Platform {
    let common = Platform {
        is_assumed: true,
        dialect: dialect_of_log(log),
        is_arbitrator: log.is_arbitrator() && !is_beside_cluster(log),
        ..Platform::default()
    };

    // A log may include system logs of the host, so prefer the last file of the server itself.
    let files = log.merged_files();
    let Some(file) = files.iter().rfind(|file| !file.is_optional || file.prefixed_lines > 0).or(files.last()) else {
        return common;
    };

    match supervisor.unwrap_or_else(|| detect_runner(log, file)) {
        Supervisor::Systemd => {
            let logs_to_journal = file.format.starts_with("journald");
            Platform { logs_to_journal, is_assumed: !logs_to_journal && !log.is_collected, ..common }
        }
        Supervisor::Docker if suggests_kolla(log) => kolla_platform(common),
        Supervisor::Docker => Platform {
            supervisor: Supervisor::Docker,
            manager: signs_of(log).find_map(|sign| sign.container_manager),
            target: container_argument(file),
            ..common
        },
        Supervisor::Kubernetes => infer_pod_platform(log, file, common),
    }
}

/// Returns `common` with what a log and its `file` show about the pod of the server.
fn infer_pod_platform(log: &Log, file: &LogFileStats, common: Platform) -> Platform {
    let container = file
        .container
        .clone()
        .or_else(|| log.facts.get(LogFact::KubectlContainer).map(str::to_owned))
        .filter(|name| is_safe_name(name) && SERVER_CONTAINERS.contains(&name.as_str()));
    let logged = || log.facts.get(LogFact::Namespace).filter(|name| is_safe_name(name));
    let namespace =
        pod_from_path(file).map(|(namespace, _)| namespace).or_else(|| namespace_of_peers(log)).or_else(logged);
    let platform = Platform {
        supervisor: Supervisor::Kubernetes,
        target: pod_name(log, file).filter(|_| !is_beside_cluster(log)),
        namespace: namespace.map(str::to_owned),
        container,
        ..common
    };

    let (manager, resource) = infer_owner(log, &platform);
    Platform { manager, resource, ..platform }
}

/// Returns the operator or chart of a pod by the first sign that names one, and the name of the operator's resource.
fn infer_owner(log: &Log, platform: &Platform) -> (Option<Manager>, Option<String>) {
    let set = platform.stateful_set().map(|(set, _)| set);
    let without_suffix =
        |sign: &PlatformSign| sign.stateful_sets.iter().find_map(|end| set?.strip_suffix(end.as_str()));
    let has_names = |sign: &&PlatformSign| {
        without_suffix(sign).is_some() || platform.container.as_ref().is_some_and(|own| sign.containers.contains(own))
    };
    let manager = signs_of(log).chain(platform_signs().iter().filter(has_names)).find_map(|sign| sign.pod_manager);

    let resource = match manager {
        Some(Manager::MariadbOperator) => set,
        _ => platform_signs().iter().find_map(without_suffix),
    };
    (manager, log.facts.get(LogFact::OwnerResource).or(resource).and_then(safe_name))
}

/// Returns the namespace in a peer name such as `db-1.db.prod.svc.cluster.local`, if all such names agree.
fn namespace_of_peers(log: &Log) -> Option<&str> {
    let mut namespaces =
        peer_labels(log).filter_map(|labels| Some(labels.windows(2).find(|pair| pair[1] == "svc")?[0]));
    let first = namespaces.next().filter(|name| is_safe_name(name))?;
    namespaces.all(|other| other == first).then_some(first)
}

fn detect_runner(log: &Log, file: &LogFileStats) -> Supervisor {
    let has_format = |formats: &[LogFormat]| formats.iter().any(|transport| transport.name() == file.format);
    let is_first_process = || log.processes.iter().any(|process| process.pid == Some(1));
    let is_in_pod = file.is_from_pod
        || (has_pod_as_peer(log) && is_first_process())
        || (has_format(&[LogFormat::OperatorJson]) && is_stateful_set_pod(log.name()))
        || has_format(&[LogFormat::Cri, LogFormat::FluentBit])
        || pod_from_path(file).is_some();
    let is_in_container = file.container.is_some()
        || layout::container_from_path(&file.path).is_some()
        || has_format(&[LogFormat::DockerJson, LogFormat::ContainerPrefix])
        || suggests_kolla(log);

    let by_file = [is_in_pod.then_some(Supervisor::Kubernetes), is_in_container.then_some(Supervisor::Docker)];
    signs_of(log).map(|sign| sign.platform).chain(by_file).flatten().max().unwrap_or_default()
}

fn pod_name(log: &Log, file: &LogFileStats) -> Option<String> {
    if let Some((_, pod)) = pod_from_path(file) {
        return Some(pod.to_owned());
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
pub fn is_stateful_set_pod(name: &str) -> bool {
    is_safe_name(name) && name.rsplit_once('-').is_some_and(|(_, number)| number.parse::<u8>().is_ok())
}

/// Returns whether a name has no shell metacharacters and cannot be mistaken for an option.
pub fn is_safe_name(name: &str) -> bool {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    is_plain && name.starts_with(|c: char| c.is_ascii_alphanumeric())
}
