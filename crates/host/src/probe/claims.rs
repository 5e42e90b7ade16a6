//! Tests a claim on the nodes that run on this host, by dispatching to the matching probe and combining the results of
//! the nodes. A claim that cannot be tested from here yields an unknown result.

use std::path::Path;

use galera_rca_model::facts::LogFact;
use galera_rca_readiness::{Obstacle, Readiness, Requirement, Status};
use galera_rca_rules::claim::{ClaimKind, ClusterClaim, NodeClaim};
use galera_rca_rules::tables::value::parse_size;
use galera_rca_text::printable::sanitize;

use super::context::ClaimProbe;
use super::local_node::{self, LocalNode};
use super::process::{self, PortListener};
use super::program::CommandSpec;
use super::{ProbeResult, access, clock, file, option, port, space, status};

/// Tests the claim on the local nodes named in `nodes`. `covers_all_nodes` says that the claim concerns no other nodes.
pub(crate) fn probe_claim(probe: &ClaimProbe<'_>, nodes: &[String], covers_all_nodes: bool) -> ProbeResult {
    let local_nodes: Vec<&LocalNode> =
        probe.context.local_nodes.iter().filter(|node| nodes.contains(&node.name)).collect();
    if let Some(obstacle) = find_obstacle(probe, &local_nodes) {
        return ProbeResult::confirmed(obstacle.cause.trim_end_matches('.'));
    }

    let result = match probe.claim.claim.kind {
        ClaimKind::Cluster(claim) => probe.check_cluster(claim, &local_nodes, covers_all_nodes),
        ClaimKind::Node(_) if local_nodes.is_empty() => {
            unknown_from_other_host(&format!("{} cannot be checked from this host", probe.claim.claim.name))
        }
        ClaimKind::Network(claim) if local_nodes.is_empty() => {
            unknown_from_other_host(&probe.check_connectivity(claim, None).reason)
        }
        ClaimKind::Node(claim) => {
            combine_results(local_nodes.iter().map(|node| probe.check_node(claim, node)), covers_all_nodes)
        }
        ClaimKind::Network(claim) => combine_results(
            local_nodes.iter().map(|node| probe.check_connectivity(claim, Some(node))),
            covers_all_nodes,
        ),
    };

    // Not finding a fault in the option files proves nothing if the server has further options.
    match local_nodes.iter().find_map(|node| doubt_option_files(probe, node)) {
        Some(doubt) if result.holds == Some(false) => ProbeResult::unknown(format!("{}, but {doubt}", result.reason)),
        _ => result,
    }
}

/// Returns why the option files of `node` are not enough to refute the claim, as a clause.
fn doubt_option_files(probe: &ClaimProbe<'_>, node: &LocalNode) -> Option<String> {
    match probe.claim.claim.kind {
        ClaimKind::Node(NodeClaim::OptionBad | NodeClaim::OptionSet | NodeClaim::OptionUnknown) => {
            option::find_other_source(node).or_else(|| option::doubt_removal(node, probe.last_seen))
        }
        ClaimKind::Cluster(ClusterClaim::ClusterNameDiffers) | ClaimKind::Network(_) => option::find_other_source(node),
        ClaimKind::Cluster(_)
        | ClaimKind::Node(NodeClaim::LimitBelow | NodeClaim::PortTaken | NodeClaim::ProgramMissing) => None,
        ClaimKind::Node(_) => option::find_other_source(node),
    }
}

/// Asks the evaluator about a claim that option files can prove. If it finds nothing, a probe looks for what was logged.
fn find_obstacle(probe: &ClaimProbe<'_>, nodes: &[&LocalNode]) -> Option<Obstacle> {
    let requirement = match probe.claim.claim.kind {
        ClaimKind::Node(NodeClaim::OptionBad | NodeClaim::OptionUnknown) => Requirement::new("provider-options", ""),
        ClaimKind::Node(NodeClaim::OptionSet) => Requirement::new("server-options", probe.logged_argument(0)?),
        ClaimKind::Cluster(ClusterClaim::ClusterNameDiffers) => {
            Requirement::new("same-as-cluster", "wsrep_cluster_name")
        }
        _ => None,
    }?;
    let readiness = Readiness::of_option_files(&Vec::from_iter(nodes.iter().filter_map(|node| node.config())));
    nodes.iter().find_map(|node| match readiness.status(&sanitize(&node.name), &requirement) {
        Status::Unmet(obstacles) => obstacles.first().copied().cloned(),
        Status::Met | Status::Unknown(_) => None,
    })
}

fn unknown_from_other_host(reason: &str) -> ProbeResult {
    ProbeResult::unknown(format!("checked from {}, which is not a cluster node: {reason}", local_node::host_name()))
}

/// Combines the results of several nodes into the most severe one. A refutation becomes unknown if some nodes were not
/// probed.
fn combine_results(results: impl Iterator<Item = ProbeResult>, covers_all_nodes: bool) -> ProbeResult {
    match results.reduce(more_severe).unwrap_or_else(|| ProbeResult::unknown("there is no node to check")) {
        ProbeResult { holds: Some(false), reason: why } if !covers_all_nodes => {
            ProbeResult::unknown(format!("{why}; also check the other nodes"))
        }
        result => result,
    }
}

/// Returns the external commands that testing the claim would run.
pub(crate) fn probe_commands(probe: &ClaimProbe<'_>, nodes: &[String]) -> Vec<CommandSpec> {
    let local_nodes = probe.context.local_nodes.iter().filter(|node| nodes.contains(&node.name));
    match probe.claim.claim.kind {
        ClaimKind::Cluster(ClusterClaim::ClusterIncomplete | ClusterClaim::NoPrimary) => {
            local_nodes.flat_map(|node| status::status_commands(node, probe.context)).collect()
        }
        ClaimKind::Cluster(ClusterClaim::ClockOff) => vec![clock::tracking_command()],
        ClaimKind::Node(NodeClaim::CipherUnknown) => local_nodes
            .filter_map(|node| option::cipher_list_command(node, probe.logged_argument(0)).ok())
            .map(|(_, command)| command)
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns the result that decides for both nodes: a claim that holds outranks an unknown one, which outranks a refuted
/// one.
fn more_severe(first: ProbeResult, second: ProbeResult) -> ProbeResult {
    let weight = |result: &ProbeResult| match result.holds {
        Some(true) => 2,
        None => 1,
        Some(false) => 0,
    };
    if weight(&second) > weight(&first) { second } else { first }
}

impl ClaimProbe<'_> {
    /// Tests a claim about the cluster as a whole.
    fn check_cluster(&self, claim: ClusterClaim, nodes: &[&LocalNode], covers_all_nodes: bool) -> ProbeResult {
        // "No node does X" is refuted by any one node, but confirmed only if every node was probed.
        let require_all_nodes = |result: ProbeResult| match result {
            ProbeResult { holds: Some(true), reason } if !covers_all_nodes => {
                ProbeResult::unknown(format!("{reason}; also check the other nodes"))
            }
            result => result,
        };
        match claim {
            ClusterClaim::ClusterNameDiffers => {
                option::check_cluster_names_differ(nodes, covers_all_nodes, &self.logged_arguments())
            }
            ClusterClaim::ClusterIncomplete => status::check_cluster_incomplete(nodes, covers_all_nodes, self.context),
            ClusterClaim::NoPrimary => require_all_nodes(status::check_no_primary(nodes, self.context)),
            ClusterClaim::NoServerRunning => require_all_nodes(status::check_no_server_running(nodes)),
            ClusterClaim::ClockOff => clock::check_offset(self.context.timeout),
        }
    }

    /// Tests a claim about one node.
    fn check_node(&self, claim: NodeClaim, node: &LocalNode) -> ProbeResult {
        // The first argument is the file under test. The second is its CA file or key, for claims that need one.
        let paths = [self.resolve_path(node, 0), self.resolve_path(node, 1)];
        // An unresolved path decides the result only for claims about files. The other claims do not use the paths.
        if self.has_file_arguments()
            && let Some(Err(result)) = paths.iter().find(|path| path.is_err())
        {
            return result.clone();
        }
        let [path, related_path] = paths.map(Result::unwrap_or_default);
        let path = path.as_path();
        let timeout = self.context.timeout;
        let as_user = |check_access: fn(&access::SystemUser, &Path) -> ProbeResult| match node.user() {
            Some(user) => self.account_for_security_module(check_access(&user, path), path),
            None => ProbeResult::unknown("the server's user is unknown"),
        };
        match claim {
            NodeClaim::CertificateExpired
            | NodeClaim::CertificateMalformed
            | NodeClaim::CertificateNotYetValid
            | NodeClaim::CertificateUntrusted
            | NodeClaim::CertificateWeak
            | NodeClaim::CertificateWrongUsage
            | NodeClaim::KeyEncrypted
            | NodeClaim::KeyMalformed
            | NodeClaim::KeyMismatch => self.check_tls_files(claim, node, path, &related_path),
            NodeClaim::CipherUnknown => option::check_cipher_unknown(node, self.logged_argument(0), timeout),
            NodeClaim::DiskFull => space::check_disk_full(path),
            NodeClaim::FileMissing => file::check_missing(path),
            NodeClaim::FileOpenToOthers => access::check_world_readable(path),
            NodeClaim::FileSystemReadOnly => space::check_read_only(path),
            NodeClaim::FileUnreadable => as_user(access::check_unreadable),
            NodeClaim::FileUnwritable => as_user(access::check_unwritable),
            NodeClaim::GcacheDoesNotFit => self.check_gcache_space(node, path),
            NodeClaim::InodesFull => space::check_inodes_full(path),
            NodeClaim::LimitBelow => status::check_limit_below(
                node,
                self.logged_argument(0).unwrap_or_default(),
                self.logged_argument(1).unwrap_or_default(),
            ),
            NodeClaim::OptionBad => {
                let value = self.logged_argument(1);
                option::check_provider_options(node, value.and(self.logged_argument(0)), value)
            }
            NodeClaim::OptionUnknown => option::check_provider_options(node, self.logged_argument(0), None),
            NodeClaim::OptionSet => match self.logged_argument(0) {
                Some(name) => option::check_set(node, name, self.logged_argument(1)),
                None => ProbeResult::unknown("the log does not show the option"),
            },
            NodeClaim::PortTaken => self.check_port_taken(node),
            NodeClaim::ProgramMissing => match self.logged_argument(0) {
                Some(name) => option::check_program_missing(name),
                None => ProbeResult::unknown("the log does not show the program"),
            },
            NodeClaim::SstMethodMissing => option::check_sst_method_missing(node, self.logged_argument(0)),
        }
    }

    /// Turns a refuted permission claim into an unknown one if the path has not changed since the server was denied
    /// access. Something other than owner and mode, such as SELinux or AppArmor, must then be the cause.
    fn account_for_security_module(&self, result: ProbeResult, path: &Path) -> ProbeResult {
        match self.last_seen {
            Some(last_seen) if result.holds == Some(false) && !access::has_changed_since(path, last_seen) => {
                ProbeResult::unknown(format!(
                    "{}, and this has not changed since the error was logged; check SELinux or AppArmor",
                    result.reason
                ))
            }
            _ => result,
        }
    }

    /// Checks the claim that `galera.cache` does not fit on its file system. The current configuration overrides the
    /// logged path and size.
    fn check_gcache_space(&self, node: &LocalNode, logged: &Path) -> ProbeResult {
        const DEFAULT_GCACHE_SIZE: &str = "128M";
        let configured = |option: &str| node.settings.as_ref().and_then(|settings| settings.get(option));
        let cache_path = configured("gcache.dir")
            .map_or_else(|| logged.to_path_buf(), |dir| node.resolve_path(dir).join("galera.cache"));
        let required_bytes = match node.settings {
            Some(_) => parse_size(configured("gcache.size").unwrap_or(DEFAULT_GCACHE_SIZE)),
            None => self.logged_argument(1).and_then(parse_size),
        };
        match required_bytes.and_then(|size| u64::try_from(size).ok()) {
            Some(size) => space::check_insufficient_space(&cache_path, size),
            None => space::check_disk_full(&cache_path),
        }
    }

    /// Checks the claim that a process other than this node's server listens on the logged port.
    fn check_port_taken(&self, local_node: &LocalNode) -> ProbeResult {
        let Some(logged) = self.logged_argument(0) else { return ProbeResult::unknown("the port is unknown") };
        let node_host = || {
            local_node
                .setting_or_fact("wsrep_node_address", LogFact::NodeAddress)
                .map(|address| port::split_host_port(address).0)
        };
        let (host, port) = match logged.parse() {
            Ok(port) => (node_host(), port),
            Err(_) => (Some(port::split_host_port(logged).0), port::split_host_port(logged).1),
        };
        let address = host.and_then(|host| host.parse().ok());
        let server_pid = local_node.server_process().map(|server| server.pid);
        let is_server = |listener: &PortListener| {
            server_pid.is_some() && listener.process.as_ref().map(|process| process.pid) == server_pid
        };
        match process::find_listeners(port, address)
            .into_iter()
            .find(|listener| !is_server(listener))
            .map(|listener| listener.process)
        {
            None => ProbeResult::refuted(format!("no other program is listening on port {port}")),
            Some(Some(other)) => {
                ProbeResult::confirmed(format!("{} (process {}) is listening on port {port}", other.program, other.pid))
            }
            // The listening process is not visible to this user, so it could be the server itself if that runs.
            Some(None) if server_pid.is_none() => {
                ProbeResult::confirmed(format!("another program is listening on port {port}"))
            }
            Some(None) => {
                ProbeResult::unknown(format!("this user cannot see which program is listening on port {port}"))
            }
        }
    }
}
