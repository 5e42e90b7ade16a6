//! Checks the descriptions of containers and pods: why a server's container does not run, and which settings will turn
//! the next restart into an outage.

use std::collections::BTreeMap;
use std::path::Path;

use galera_rca_document::MissingEvidence;
use galera_rca_model::cluster::{ClusterModel, NodeHistory};
use galera_rca_model::facts::LogFact;
use galera_rca_model::log::Log;
use galera_rca_model::state::OperationalState;
use galera_rca_node::container::command::recovers_position;
use galera_rca_node::container::{
    Container, ContainerState, DescriptionLine, Mount, MountSource, OperatorKind, Runtime, STOP_IMAGE,
};

use super::{CheckFinding, NodeConfig};
use galera_rca_rules::tables::config_check;
use galera_rca_text::node_id::NodeId;
use galera_rca_text::printable::sanitize;
use galera_rca_text::prose::format_name_list;

/// The reasons for waiting that only say that the server has exited.
const RESTART_REASONS: [&str; 2] = ["CrashLoopBackOff", "restarting"];

/// The reasons for waiting that are part of every start, unless they come with a message.
const STARTUP_REASONS: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// A node and its container.
#[derive(Clone, Copy)]
struct Member<'a> {
    node: &'a NodeHistory<'a>,
    container: &'a Container,
    log: Option<&'a Log>,
}

fn members<'a>(model: &'a ClusterModel<'a>) -> Vec<Member<'a>> {
    let member =
        |node: &'a NodeHistory<'a>| Some(Member { node, container: node.live.container?, log: model.log_of(node) });
    model.nodes().filter_map(member).collect()
}

/// Creates one finding about all `members` that `evidence` has a line for. Returns `None` if there are none.
fn finding_for<'a>(
    check_id: &'static str,
    members: &[Member<'a>],
    evidence: impl Fn(Member<'a>) -> Option<&'a DescriptionLine>,
) -> Option<CheckFinding> {
    let mut finding = CheckFinding::for_nodes(check_id, &[]);
    let mut names = Vec::new();
    for member in members {
        if let Some(line) = evidence(*member) {
            names.push(member.node.name);
            finding = finding.with_evidence(&line.input, line.line, &line.text);
        }
    }
    finding.node = names.iter().copied().map(NodeId::new).collect();
    (!names.is_empty()).then(|| finding.with_text("nodes", format_name_list(&names)))
}

/// Returns the reasons why containers do not run that no log shows.
pub(super) fn failures(model: &ClusterModel<'_>) -> Vec<CheckFinding> {
    let members = members(model);
    let mut findings = Vec::new();
    for member in &members {
        let finding = container_failure(*member, model.is_failing(member.node));
        findings.extend(finding.map(|finding| CheckFinding { prevents_start: true, ..finding }));
    }
    findings.extend(missing_pods(&members));
    findings.extend(pods_without_servers(&members));
    findings.extend(super::operator::findings(model));
    findings
}

/// Reports the containers that run although all servers were shut down. Their entrypoints wait for an operator.
fn pods_without_servers(members: &[Member<'_>]) -> Option<CheckFinding> {
    let is_stopped = |member: &Member<'_>| member.node.present_state() == Some(OperationalState::Stopped);
    let finding = finding_for("pods-wait-for-operator", members, |member| {
        let is_waiting = member.has_owner() && member.container.state == ContainerState::Running;
        is_waiting.then_some(&member.container.state_line)
    });
    finding.filter(|_| members.iter().all(is_stopped)).map(|finding| CheckFinding { prevents_start: true, ..finding })
}

/// The command that changes the memory limit in the template of a StatefulSet.
const RAISE_MEMORY_LIMIT: &str =
    "kubectl set resources statefulset {stateful_set}{in_namespace} -c {server_container} --limits=memory=SIZE";

fn container_failure(member: Member<'_>, is_failing: bool) -> Option<CheckFinding> {
    let container = member.container;
    if container.image.as_deref() == Some(STOP_IMAGE) {
        return None;
    }

    match &container.state {
        ContainerState::Paused => state_finding("container-paused", member),
        ContainerState::Waiting { reason, message } if !is_routine_wait(reason, message.as_deref()) => {
            let check_id = if reason.contains("Image") { "container-image-missing" } else { "container-cannot-start" };
            let detail = message.as_ref().map_or_else(|| reason.clone(), |message| format!("{reason}: {message}"));
            Some(state_finding(check_id, member)?.with_text("reason", detail.trim_end_matches('.')))
        }
        _ if is_failing && container.last_exit.as_ref()?.is_oom_kill => out_of_memory(member),
        _ => None,
    }
}

/// Returns whether a container waits only because it is starting or restarting.
fn is_routine_wait(reason: &str, message: Option<&str>) -> bool {
    RESTART_REASONS.contains(&reason) || (STARTUP_REASONS.contains(&reason) && message.is_none())
}

/// Creates a finding that cites the state of a container.
fn state_finding(check_id: &'static str, member: Member<'_>) -> Option<CheckFinding> {
    let finding = finding_for(check_id, &[member], |member| Some(&member.container.state_line))?;
    Some(finding.with_text("image", member.container.image.as_deref().unwrap_or("of the server")))
}

/// Reports that a container was killed at its memory limit. Returns `None` if it has no limit.
fn out_of_memory(member: Member<'_>) -> Option<CheckFinding> {
    let container = member.container;
    let limit = container.memory_limit.as_ref()?;
    let limit = limit.parse::<u64>().map_or_else(|_| limit.clone(), |bytes| format!("{} MiB", bytes >> 20));
    let setting = match container.runtime {
        Runtime::Kubernetes(_) => "resources.limits.memory in the pod template",
        Runtime::Engine(_) => "--memory of the container, which Compose calls mem_limit",
    };

    let finding = state_finding("container-out-of-memory", member)?
        .with_text("setting", setting)
        .with_text("limit", limit)
        .with_text("restarts", container.restart_count);

    // An operator would undo a change to its StatefulSet.
    let has_own_set = container.pod().is_some_and(|pod| pod.stateful_set.is_some() && pod.operator.is_none());
    Some(CheckFinding { example: has_own_set.then_some(RAISE_MEMORY_LIMIT), ..finding })
}

/// Reports the pods that their StatefulSet has not created, together with the pod that it is waiting for.
fn missing_pods(members: &[Member<'_>]) -> Option<CheckFinding> {
    let is_missing = |member: &Member<'_>| member.container.state == ContainerState::NotCreated;
    let missing = Vec::from_iter(members.iter().copied().filter(is_missing));
    let set = missing.first()?.container.pod()?.stateful_set.as_ref()?;

    let is_wanted = |member: &Member<'_>| {
        let ordinal = member.container.name.rsplit('-').next().and_then(|ordinal| ordinal.parse::<u64>().ok());
        let end = set.replicas.map(|replicas| set.first_ordinal.saturating_add(replicas));
        ordinal.zip(end).is_none_or(|(ordinal, end)| (set.first_ordinal..end).contains(&ordinal))
    };
    let is_unready =
        |member: &Member<'_>| !is_missing(member) && member.container.pod().is_some_and(|pod| !pod.is_ready);
    let is_scaled_down = !missing.iter().any(is_wanted);
    let blocker = members.iter().copied().find(is_unready).filter(|_| !set.is_parallel && !is_scaled_down);

    let is_any_serving = members.iter().any(|member| member.is_in_service());
    let is_deadlock = !is_any_serving && blocker.is_some_and(Member::waits_for_peers);
    let check_id = match (is_scaled_down, is_deadlock) {
        (true, _) => "stateful-set-scaled-down",
        (false, true) => "pods-wait-for-each-other",
        (false, false) => "pod-not-created",
    };

    let involved = Vec::from_iter(blocker.into_iter().chain(missing.iter().copied()));
    let mut finding = finding_for(check_id, &involved, |member| Some(&member.container.state_line))?;
    finding.prevents_start = is_deadlock;
    if let Some(blocker) = blocker {
        finding = finding.with_text("blocker", blocker.node.name);
    }

    let names = Vec::from_iter(missing.iter().map(|member| member.node.name));
    let finding = finding.with_text("replicas", set.replicas.unwrap_or_default());
    Some(finding.with_text("set", &set.name).with_text("missing", format_name_list(&names)))
}

/// Requests the error log of each Ready pod whose output has no line of its server.
pub(super) fn unread_logs(model: &ClusterModel<'_>) -> Option<MissingEvidence> {
    let is_unread = |member: &Member<'_>| {
        member.container.pod().is_some_and(|pod| pod.is_ready)
            && member.log.is_some_and(|log| !log.has_start_or_state())
    };
    let names = Vec::from_iter(members(model).into_iter().filter(is_unread).map(|member| member.node.name));
    (!names.is_empty()).then(|| MissingEvidence {
        what: sanitize(&format!("the error log of {}", format_name_list(&names))),
        why: "the pods are Ready, but their servers log to a file that could not be read".to_owned(),
    })
}

/// Removes the findings about the cluster address of pods whose owner supplies it at each start.
pub(super) fn remove_generated_settings(findings: &mut Vec<CheckFinding>, model: &ClusterModel<'_>) {
    for member in members(model).iter().filter(|member| member.has_owner()) {
        // An archive of 0.9.0 lacks the script of Bitnami's chart, so only the empty address shows a forced bootstrap.
        let may_be_forced = member.container.is_of_bitnami() && member.container.bootstrap_flag.is_none();
        let is_about_address = |finding: &CheckFinding| {
            let fails = config_check(finding.check_id).and_then(|check| check.fails.as_deref());
            fails == Some("cluster-address") || (finding.check_id == "cluster-address-empty" && !may_be_forced)
        };
        findings.retain(|finding| !(finding.node.contains(&member.node.id()) && is_about_address(finding)));
    }
}

/// Returns the risks in the commands, mounts and probes. `configurations` supply the data directories.
pub(super) fn risks(model: &ClusterModel<'_>, configurations: &[NodeConfig]) -> Vec<CheckFinding> {
    let members = members(model);
    let mut findings = shared_volumes(&members, configurations);
    for (check, is_bitnami) in [("container-bootstrap-flag", false), ("bitnami-bootstrap-forced", true)] {
        findings.extend(finding_for(check, &members, |member| {
            let container = member.container;
            let in_template = || container.pod()?.stateful_set.as_ref()?.template_bootstrap_flag.as_ref();
            let is_selected = !container.is_of_kolla() && container.is_of_bitnami() == is_bitnami;
            container.bootstrap_flag.as_ref().or_else(in_template).filter(|_| is_selected)
        }));
    }

    let leftover = finding_for("kolla-recovery-interrupted", &members, |member| {
        member.container.bootstrap_flag.as_ref().filter(|_| member.container.is_of_kolla())
    });
    findings.extend(leftover.map(|finding| CheckFinding { prevents_start: true, ..finding }));

    findings.extend(finding_for("container-probe-port-only", &members, |member| {
        member.container.readiness_probe.as_ref().filter(|probe| probe.only_opens_port).map(|probe| &probe.line)
    }));

    // All nodes are started alike, so one log that shows the entrypoint also stands for the nodes without a log.
    let logs = Vec::from_iter(members.iter().filter_map(|member| member.log));
    let has_official_entrypoint = logs.iter().any(|log| log.facts.get(LogFact::EntrypointLines).is_some());
    if has_official_entrypoint && logs.iter().all(|log| log.facts.get(LogFact::MysqlLines).is_none()) {
        findings.extend(finding_for("container-no-position-recovery", &members, |member| {
            member.container.command_line.as_ref().filter(|_| !member.may_recover_position())
        }));
    }
    findings
}

/// Reports each volume that holds the data directory of several nodes. The nodes that are out of service are at fault,
/// because the server that was there first keeps running.
fn shared_volumes(members: &[Member<'_>], configurations: &[NodeConfig]) -> Vec<CheckFinding> {
    let mut users_by_location: BTreeMap<DataLocation<'_>, Vec<(Member<'_>, &Mount)>> = BTreeMap::new();
    for member in members {
        if let Some((location, mount)) = locate_data(*member, configurations) {
            users_by_location.entry(location).or_default().push((*member, mount));
        }
    }

    let shared = users_by_location.iter().filter(|(_, users)| users.len() > 1);
    shared.filter_map(|(location, users)| shared_volume(location.volume, users)).collect()
}

/// Where a data directory is stored. Nodes with equal locations write to the same files.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct DataLocation<'a> {
    /// Each engine has volumes of its own, and is collected into an archive of its own.
    archive: Option<&'a Path>,
    /// The login on the host of the engine.
    login: Option<&'a str>,
    volume: &'a str,
    /// The part of the volume that is mounted.
    sub_path: Option<&'a str>,
    /// The path of the data directory below the mount point.
    subdirectory: &'a Path,
}

/// Returns the location and the mount of a node's data directory, or `None` if no other node can share it.
fn locate_data<'a>(member: Member<'a>, configurations: &'a [NodeConfig]) -> Option<(DataLocation<'a>, &'a Mount)> {
    let container = member.container;
    let options = configurations.iter().find(|configuration| configuration.name == member.node.name);
    let datadir = container.option("datadir").or_else(|| options?.server.value("datadir"));
    let mount = container.data_mount(datadir)?;

    let volume = match &mount.source {
        MountSource::Volume(name) | MountSource::Claim(name) => name,
        // Pods with the same host path are on different hosts.
        MountSource::HostPath(path) if container.pod().is_none() => path,
        _ => return None,
    };
    // A `subPathExpr` gives each pod its own directory.
    if mount.sub_path.as_ref().is_some_and(|path| path.contains("$(")) {
        return None;
    }

    let subdirectory = datadir.and_then(|datadir| Path::new(datadir).strip_prefix(&mount.destination).ok());
    let location = DataLocation {
        archive: Path::new(&mount.line.input).ancestors().nth(2),
        login: container.host().map(|host| host.login.as_str()),
        volume,
        sub_path: mount.sub_path.as_deref(),
        subdirectory: subdirectory.unwrap_or(Path::new("")),
    };
    Some((location, mount))
}

/// Reports that all `users` keep their data in the same directory of `volume`.
fn shared_volume<'a>(volume: &str, users: &[(Member<'a>, &'a Mount)]) -> Option<CheckFinding> {
    let sharing = Vec::from_iter(users.iter().map(|(member, _)| *member));
    let mut finding = finding_for("container-shared-volume", &sharing, |member| {
        let &(_, mount) = users.iter().find(|(user, _)| user.node.name == member.node.name)?;
        Some(&mount.line)
    })?;

    if !sharing.iter().all(|member| member.is_in_service()) {
        let out_of_service = sharing.iter().filter(|member| !member.is_in_service());
        finding.node = out_of_service.map(|member| member.node.id()).collect();
    }
    Some(finding.with_text("volume", volume))
}

impl Member<'_> {
    fn has_owner(self) -> bool {
        self.container.pod().is_some_and(|pod| pod.operator.is_some())
    }

    fn is_in_service(self) -> bool {
        self.node.present_state().is_some_and(OperationalState::is_available)
    }

    /// Returns whether the last start of the server began to connect, and has not reached a primary component.
    fn waits_for_peers(self) -> bool {
        self.log.is_some_and(Log::waits_for_peers)
    }

    /// Returns whether the command, an operator, an init container or the log shows a step that may recover the position.
    fn may_recover_position(self) -> bool {
        let Container { entrypoint, args, .. } = self.container;
        let is_prepared = self.container.pod().is_some_and(|pod| {
            pod.operator.as_ref().map_or(pod.has_init_containers, |operator| match operator.kind {
                OperatorKind::Bitnami => false,
                OperatorKind::Other => pod.has_init_containers,
                _ => true,
            })
        });
        let has_recovered = self.log.is_some_and(Log::has_recovered_position);
        is_prepared || has_recovered || entrypoint.iter().chain(args).any(|word| recovers_position(word))
    }
}
