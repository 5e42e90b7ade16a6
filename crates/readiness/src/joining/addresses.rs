//! Checks that a donor can call a joiner back at the addresses that the joiner advertises.
//!
//! The server advertises `wsrep_node_address`. Without it, the server takes a specific `bind_address`, or else the address
//! of the first interface (`wsrep_guess_ip` in `sql/wsrep_utils.cc`). A full SST needs the IST address too.

use galera_rca_model::cluster::ClusterModel;
use galera_rca_model::facts::LogFact;
use galera_rca_model::identity::address_source;
use galera_rca_model::identity::id::looks_like_ip_address;
use galera_rca_node::configuration::address::{HostAndPort, is_ipv6, is_loopback, is_wildcard};
use galera_rca_rules::tables::StartupOutcome;

use super::member::{Member, format_address, has_address, is_same_address, resolve};
use crate::CheckFinding;
use crate::repair::Change;

const NODE_ADDRESS: &str = "wsrep_node_address";
const NODE_NAME: &str = "wsrep_node_name";
const IST_ADDRESS: &str = "ist.recv_addr";
const SST_ADDRESS: &str = "wsrep_sst_receive_address";

/// An address at which a node asks its donor to connect.
struct Advertised {
    /// The option that corrects it.
    option: &'static str,
    endpoint: HostAndPort,
    /// The server variable that has it, or `None` if the server chooses an interface.
    source: Option<&'static str>,
}

pub(super) fn findings(member: &Member<'_>, members: &[Member<'_>], model: &ClusterModel<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    if !member.config.is_single_host_cluster() {
        findings.extend(advertised(member).iter().filter_map(|address| check_address(member, address, members)));
    }
    findings.extend(check_name(member, members, model));
    findings.extend(check_bind_address(member));
    findings
}

fn advertised(member: &Member<'_>) -> Vec<Advertised> {
    let config = member.config;
    let from_variable = |option, name| {
        let value = config.server.value(name).filter(|value| !value.eq_ignore_ascii_case("auto"))?;
        Some(Advertised { option, endpoint: HostAndPort::parse(value)?, source: Some(name) })
    };
    let ist = config.provider.get(IST_ADDRESS).and_then(HostAndPort::parse);
    let ist = ist.map(|endpoint| Advertised { option: IST_ADDRESS, endpoint, source: Some("wsrep_provider_options") });
    let mut all = Vec::from_iter(ist.into_iter().chain(from_variable(SST_ADDRESS, SST_ADDRESS)));
    if all.len() == 2 || config.provider.get("base_host").is_some() {
        return all;
    }
    if config.server.value(NODE_ADDRESS).is_some_and(|value| !value.is_empty()) {
        all.extend(from_variable(NODE_ADDRESS, NODE_ADDRESS));
    } else if config.has_all_options() {
        let bound = from_variable(NODE_ADDRESS, "bind_address").filter(|bound| !is_wildcard(&bound.endpoint.host));
        let first_interface = || {
            let logged = member.log.and_then(|log| log.facts.get(LogFact::NodeAddress));
            let logged = logged.filter(|host| !is_loopback(host) && has_address(config, host) != Some(false));
            let first = || member.global_addresses().min_by_key(|address| is_ipv6(address));
            Some(Advertised {
                option: NODE_ADDRESS,
                endpoint: HostAndPort::parse(logged.or_else(first)?)?,
                source: None,
            })
        };
        all.extend(bound.or_else(first_interface));
    }
    all
}

/// Returns the address that a host name stood for when the node last listened for an IST under that name.
fn logged_resolution<'a>(member: &Member<'a>, name: &str) -> Option<Vec<&'a str>> {
    let log = member.log.filter(|log| log.facts.get(LogFact::NodeAddress) == Some(name))?;
    let listener = log.identity.addresses.facts_for(address_source::IST).next_back()?;
    looks_like_ip_address(&listener.value).then(|| vec![listener.value.as_str()])
}

fn check_address(member: &Member<'_>, advertised: &Advertised, members: &[Member<'_>]) -> Option<CheckFinding> {
    let (config, host) = (member.config, advertised.endpoint.host.as_str());
    let resolved = resolve(config, host).or_else(|| logged_resolution(member, host))?;
    // Otherwise only the donor resolves the name, and a gateway may translate the address.
    let is_bound = config.provider.get("ist.recv_bind").is_none()
        && advertised.option == config.provider.get(IST_ADDRESS).map_or(NODE_ADDRESS, |_| IST_ADDRESS);
    if !is_bound && resolved != [host] {
        return None;
    }
    let finding = |check_id| describe(member, advertised, check_id).with_text("address", resolved.join(" and "));
    let Some(&address) = resolved.first() else { return Some(finding("node-address-unresolved")) };
    if is_wildcard(address) {
        let unusable = CheckFinding { startup: Some(StartupOutcome::DoesNotStart), ..finding("node-address-unusable") };
        return (advertised.option == NODE_ADDRESS).then_some(unusable);
    }
    let is_local = has_address(config, address);
    let is_own = member.address_for_peers().map(|own| is_same_address(own, address));
    let has_worked = member.has_joined() && member.last_transfer_address() == Some(address);
    if has_worked && (member.is_serving || is_local != Some(false)) {
        return None;
    }
    if is_loopback(address) {
        return Some(finding("node-address-loopback"));
    }
    // Servers on one host share its addresses.
    let elsewhere =
        member.peers(members).filter(|peer| is_own == Some(false) && peer.own_address != member.own_address);
    if let Some(owner) = elsewhere.clone().find(|peer| peer.own_address == Some(address)) {
        return Some(finding("node-address-of-another-node").with_text("owner", owner.name()));
    }
    let also_has_it = |peer: &&Member<'_>| {
        let has_guessed_it =
            || self::advertised(peer).iter().any(|own| own.source.is_none() && own.endpoint.host == host);
        has_address(peer.config, address).unwrap_or_else(has_guessed_it)
    };
    // A node in service is the donor that matters.
    if let Some(other) = elsewhere.filter(also_has_it).min_by_key(|peer| !peer.is_serving) {
        return Some(finding("node-address-not-unique").with_text("other", other.name()));
    }
    if advertised.source.is_none() && is_ipv6(address) {
        return Some(finding("node-address-needs-brackets"));
    }
    // If the peers see the node at an address of its host, no gateway translates its addresses.
    let is_seen_directly = member.seen_at.is_some_and(|seen| has_address(config, seen) == Some(true));
    if is_local != Some(false) || !(is_bound || (is_seen_directly && !member.is_serving)) {
        return None;
    }
    if is_own == Some(true) {
        let change = Change::set_provider_option(config, "ist.recv_bind", member.own_address.or(Some("0.0.0.0")));
        return Some(CheckFinding { change, ..finding("node-address-translated") });
    }
    // The peers dial this address, and nothing shows whether a gateway forwards it.
    let may_be_translated = member.seen_at.is_none() && config.cluster.members.iter().any(|entry| entry.host == host);
    let mut finding = finding("node-address-not-local");
    finding.change.take_if(|_| may_be_translated);
    Some(finding)
}

/// Returns a finding about an advertised address, with the edit that gives the node its own.
fn describe(member: &Member<'_>, advertised: &Advertised, check_id: &'static str) -> CheckFinding {
    let (config, Advertised { option, endpoint, source }) = (member.config, advertised);
    let origin = match *source {
        Some("bind_address") => format!("{option} is not set, so the server takes bind-address"),
        Some(_) => format!("{option} is {}", endpoint.host),
        None => format!("{option} is not set, so the server takes the address of its first interface"),
    };
    let mut finding = member.finding(check_id).with_settings(source.and_then(|name| config.server.get(name)));
    finding = finding.with_text("option", option).with_text("origin", origin).with_text("value", &endpoint.host);
    if let Some(resolution) = config.host.resolution(&endpoint.host) {
        finding = finding.with_line(&resolution.line);
    }
    for item in config.host.addresses.iter().flat_map(|list| &list.items).filter(|item| item.value.is_global) {
        finding = finding.with_line(&item.line);
    }
    if finding.evidence.is_empty() {
        finding = finding.with_settings(config.server.get("wsrep_on"));
    }
    let Some(right) = member.address_for_peers().map(|own| format_address(own, endpoint.port)) else { return finding };
    let change = match *option {
        IST_ADDRESS => Change::set_provider_option(config, option, Some(&right)),
        _ => Change::set_option(config, option, &format!("{option} = {right}")),
    };
    CheckFinding { change, ..finding }
}

/// Reports a `bind_address` that the host lacks. The server listens on it without an error (`IP_FREEBIND`).
fn check_bind_address(member: &Member<'_>) -> Option<CheckFinding> {
    let setting = member.config.server.get("bind_address").filter(|_| member.is_serving)?;
    let address = setting.value.as_str();
    let is_specific = looks_like_ip_address(address) && !is_wildcard(address) && !is_loopback(address);
    let finding = member.finding("bind-address-not-on-host").with_settings([setting]).with_text("address", address);
    (is_specific && has_address(member.config, address) == Some(false)).then_some(finding)
}

/// Reports a `wsrep_node_name` that was copied from the node that is known by that name.
fn check_name(member: &Member<'_>, members: &[Member<'_>], model: &ClusterModel<'_>) -> Option<CheckFinding> {
    let setting = member.config.server.get(NODE_NAME)?;
    // A member that was not collected is another node if this one has run under its own name.
    let uncollected = model.nodes().filter(|node| {
        node.log.is_none()
            && member.log.is_some_and(|log| log.identity.own_names().any(|own| own.value == member.name()))
    });
    let mut names = member.peers(members).map(Member::name).chain(uncollected.map(|node| node.name));
    let owner = names.find(|name| *name == setting.value && *name != member.name())?;
    let line = format!("{NODE_NAME} = {}", member.name());
    let is_plain = galera_rca_node::layout::is_safe_host_name(member.name());
    let finding = member.finding("node-name-of-another-node").with_settings([setting]).with_text("owner", owner);
    Some(CheckFinding { change: Change::set_option(member.config, NODE_NAME, &line).filter(|_| is_plain), ..finding })
}
