//! Checks a node's addresses: the cluster address, the addresses that it advertises to peers, and those that it listens
//! on.

use galera_rca_log::parse::vocabulary::SstMethod;
use galera_rca_model::identity::id::looks_like_ip_address;
use galera_rca_node::configuration::ServerSetting;
use galera_rca_node::configuration::address::{ClusterAddress, HostAndPort, is_wildcard};
use galera_rca_node::ip::Address;
use galera_rca_rules::tables::StartupOutcome;

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// Runs all address checks on one node.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = check_cluster_address(node).into_iter().collect();
    findings.extend(check_node_address(node));
    findings.extend(check_own_address_listed(node));
    findings.extend(check_sst_receive_address(node));
    findings.extend(check_listen_address(node));
    findings.extend(check_bind_address(node));
    findings.extend(check_addresses_match(node));
    findings
}

/// Reports group, IST and SST addresses whose IP address differs from `wsrep_node_address`.
fn check_addresses_match(node: &NodeConfig) -> Vec<CheckFinding> {
    let Some(node_address) = node.server.get("wsrep_node_address") else { return Vec::new() };
    let usable =
        HostAndPort::parse(&node_address.value).filter(|member| !is_wildcard(&member.host) && !member.is_loopback());
    let Some(host) = usable.map(|member| member.host) else { return Vec::new() };
    let option = |key: &'static str| node.provider.get(key).map(|value| (key, value, node.provider_options_setting()));
    let receive = node.server.get("wsrep_sst_receive_address");
    let has_recv_bind = node.provider.get("ist.recv_bind").is_some();
    let addresses = [
        option("gmcast.listen_addr"),
        option("ist.recv_addr").filter(|_| !has_recv_bind),
        receive.map(|setting| ("wsrep_sst_receive_address", setting.value.as_str(), Some(setting))),
    ];
    let differs = |value: &str| {
        let other = HostAndPort::parse(value)
            .map(|member| member.host)
            // Host names can resolve to anything, so only IP addresses are compared.
            .filter(|other| looks_like_ip_address(other) && looks_like_ip_address(&host));
        other.is_some_and(|other| other != host && !is_wildcard(&other))
    };
    let wrong = addresses.into_iter().flatten().filter(|(_, value, _)| differs(value));
    let finding = |(name, value, line): (&str, &str, Option<&ServerSetting>)| {
        let mismatch =
            CheckFinding::new("addresses-differ", &node.name).with_settings(line.into_iter().chain([node_address]));
        let mismatch = mismatch.with_text("name", name).with_text("value", value).with_text("own", &host);
        if name.contains('.') {
            mismatch.with_change(name, None)
        } else {
            mismatch.with_fix(format!("{name} = {host}"))
        }
    };
    wrong.map(finding).collect()
}

fn check_cluster_address(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_cluster_address");
    let finding =
        |check_id| CheckFinding::new(check_id, &node.name).with_settings(setting.or(node.server.get("wsrep_on")));
    let value = setting.map(|setting| setting.value.as_str()).unwrap_or_default();
    let (address, members) = (&node.cluster, &node.cluster.members);
    if value.is_empty() {
        // Only the other SST methods need the address during startup.
        let by_mysqldump = node.server.value("wsrep_sst_method").map(SstMethod::from) == Some(SstMethod::Mysqldump);
        let startup = by_mysqldump.then_some(StartupOutcome::Standalone);
        return Some(CheckFinding { startup, ..finding("cluster-address-missing") });
    }
    if !value.starts_with("gcomm://") {
        let host_list = value.split_once("://").map_or(value, |(_, rest)| rest);
        let fix = format!("wsrep_cluster_address = gcomm://{host_list}");
        return Some(finding("cluster-address-without-scheme").with_text("value", value).with_fix(fix));
    }
    let own_address = node.address();
    // Several servers on one host differ only in their ports.
    let has_one_port = members.iter().all(|member| member.port == members[0].port);
    let is_own = |member: &HostAndPort| has_one_port && own_address.as_ref().is_some_and(|own| own.host == member.host);
    if let Some(wrong) = address.invalid.first() {
        let has_peer = !members.iter().all(is_own);
        let check_id = if has_peer { "cluster-address-member-invalid" } else { "cluster-address-malformed" };
        let invalid = finding(check_id).with_text("part", wrong);
        let corrected = value.trim_end_matches(['"', '\'', ';']).replace([';', ' '], ",").replace(",,", ",");
        let is_corrected = ClusterAddress::parse(&corrected).invalid.is_empty();
        return Some(if is_corrected {
            invalid.with_fix(format!("wsrep_cluster_address = {corrected}"))
        } else {
            invalid
        });
    }
    if members.is_empty() {
        return Some(finding("cluster-address-empty"));
    }
    if members.iter().all(|member| is_own(member) || (has_one_port && member.is_loopback() && own_address.is_none())) {
        return Some(finding("cluster-address-only-self").with_text("value", value));
    }
    let local = members.iter().find(|member| member.is_loopback()).filter(|_| !node.is_single_host_cluster())?;
    Some(finding("cluster-address-local").with_text("part", &local.host))
}

/// Reports a `wsrep_node_address` that peers cannot connect to. It is advertised to them, so a wrong value is worse
/// than none.
fn check_node_address(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_node_address").filter(|setting| !setting.value.is_empty())?;
    // The server treats an empty port as the default one.
    let value = setting.value.strip_suffix(':').filter(|host| !host.contains(':')).unwrap_or(&setting.value);
    let is_refused = match HostAndPort::parse(value) {
        // An invalid host is noticed only by the other nodes, but an invalid port already at startup.
        None => value.matches(':').count() == 1,
        Some(member) if is_wildcard(&member.host) => true,
        Some(member) if member.is_loopback() && !node.is_single_host_cluster() => false,
        Some(_) => return None,
    };
    let finding = CheckFinding::new("node-address-unusable", &node.name).with_settings([setting]);
    let startup = is_refused.then_some(StartupOutcome::DoesNotStart);
    Some(CheckFinding { startup, ..finding.with_text("value", &setting.value) })
}

/// Reports a `wsrep_cluster_address` that omits the node itself. With all nodes listed, the same line works on every
/// node.
fn check_own_address_listed(node: &NodeConfig) -> Option<CheckFinding> {
    let node_address = node.server.get("wsrep_node_address").filter(|_| node.cluster.members.len() > 1)?;
    let host = HostAndPort::parse(&node_address.value)?.host;
    let members = &node.cluster.members;
    let comparable = members.iter().all(|member| looks_like_ip_address(&member.host) == looks_like_ip_address(&host));
    if !comparable || members.iter().any(|member| member.host == host) || is_wildcard(&host) {
        return None;
    }
    let setting = node.server.get("wsrep_cluster_address")?;
    let fix = format!("wsrep_cluster_address = {},{host}", setting.value.trim_end_matches(','));
    Some(
        CheckFinding::new("own-address-missing", &node.name)
            .with_settings([setting, node_address])
            .with_text("own", &host)
            .with_fix(fix),
    )
}

fn check_sst_receive_address(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_sst_receive_address")?;
    let member = HostAndPort::parse(&setting.value).filter(|_| !setting.value.eq_ignore_ascii_case("auto"))?;
    let unusable = is_wildcard(&member.host) || (member.is_loopback() && !node.is_single_host_cluster());
    unusable.then(|| {
        CheckFinding::new("receive-address-unusable", &node.name)
            .with_settings([setting])
            .with_text("value", &setting.value)
    })
}

/// Reports a `gmcast.listen_addr` that is malformed, has a scheme other than `tcp` or `ssl`, or is a loopback address.
fn check_listen_address(node: &NodeConfig) -> Option<CheckFinding> {
    let value = node.provider.get("gmcast.listen_addr")?;
    let finding = |check_id| {
        CheckFinding::new(check_id, &node.name).with_settings(node.provider_options_setting()).with_text("value", value)
    };
    let (scheme, rest) = value.split_once("://").unwrap_or(("", value));
    let member = HostAndPort::parse(rest);
    if !matches!(scheme, "tcp" | "ssl") || member.is_none() {
        return Some(
            finding("listen-address-malformed").with_example_change("gmcast.listen_addr", &format!("tcp://{rest}")),
        );
    }
    let address = Address::parse(&member?.host)?;
    let local = address.is_loopback() && !address.is_ipv6() && !node.is_single_host_cluster();
    local.then(|| finding("listen-address-local").with_change("gmcast.listen_addr", None))
}

/// Reports a loopback `bind_address`, which shuts out remote clients and SST with mysqldump.
fn check_bind_address(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("bind_address")?;
    let local =
        HostAndPort::parse(&setting.value).is_some_and(|member| member.is_loopback()) && !node.is_single_host_cluster();
    let by_mysqldump = node.server.value("wsrep_sst_method").map(SstMethod::from) == Some(SstMethod::Mysqldump);
    let check_id = if by_mysqldump { "sst-mysqldump-needs-bind-address" } else { "bind-address-local" };
    local.then(|| CheckFinding::new(check_id, &node.name).with_settings([setting]).with_text("value", &setting.value))
}
