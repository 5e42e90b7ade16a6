//! Decides whether another member can take over the clients of a node.

use std::collections::BTreeSet;

use galera_rca_node::catalog::Fact;
use galera_rca_node::configuration::address::is_loopback;
use galera_rca_readiness::joining::is_client_port_closed;
use galera_rca_text::node_id::NodeId;

use super::members::is_seen_synced;
use super::{Coverage, Doubt, Objection, Refusal, Subject};

/// The variables that limit what clients can do, each with its value that does not.
const LIMITING_VARIABLES: [(&str, &str, Service); 7] = [
    ("skip_networking", "OFF", Service::NoClients),
    ("wsrep_reject_queries", "NONE", Service::NoClients),
    ("offline_mode", "OFF", Service::NoClients),
    ("pxc_maint_mode", "DISABLED", Service::NoClients),
    ("read_only", "OFF", Service::NoWrites),
    ("tx_read_only", "OFF", Service::NoWrites),
    ("transaction_read_only", "OFF", Service::NoWrites),
];

/// What the clients on other hosts get from a server, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Service {
    NoClients,
    NoWrites,
    Full,
}

/// Why a member does not give its clients the full service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limit {
    pub node: NodeId,
    pub service: Service,
    pub cause: LimitCause,
}

impl Limit {
    /// Returns whether the evidence shows the limit, rather than failing to rule it out.
    pub(super) fn is_proven(&self) -> bool {
        !matches!(self.cause, LimitCause::UnreadAccounts(_))
    }
}

/// What limits the service of a member. Strings are not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LimitCause {
    /// This variable has this value.
    Variable(&'static str, String),
    Firewall,
    /// All of its connections are in use.
    Connections,
    /// It lacks this account of the node, or has other options or privileges for it.
    Account(String),
    /// The accounts of this node, which is the member or the one to restart, could not be read.
    UnreadAccounts(NodeId),
}

/// Returns the strictest limit that the settings of a running member put on its clients.
pub(super) fn limit_of(member: Subject<'_>) -> Option<Limit> {
    let limit = |service, cause| Limit { node: member.node.id(), service, cause };
    let of_variable = |name, value: &str, service| limit(service, LimitCause::Variable(name, value.to_owned()));

    if let Some(address) = member.setting("bind_address").filter(|list| list.split(',').all(is_loopback)) {
        return Some(of_variable("bind_address", address, Service::NoClients));
    }
    if member.configuration().is_some_and(|own| is_client_port_closed(own, &member.evidence.configurations)) {
        return Some(limit(Service::NoClients, LimitCause::Firewall));
    }
    LIMITING_VARIABLES.into_iter().find_map(|(name, unlimited, service)| {
        member.setting(name).filter(|value| *value != unlimited).map(|value| of_variable(name, value, service))
    })
}

fn connection_limit(member: Subject<'_>) -> Option<Limit> {
    let number = |name| member.variable(name)?.parse::<u64>().ok();
    let is_reached = number("threads_connected")? > number("max_connections")?;
    is_reached.then(|| Limit { node: member.node.id(), service: Service::NoClients, cause: LimitCause::Connections })
}

/// Returns a limit if a remote account of the node is not the same on `member`.
fn account_limit(subject: Subject<'_>, member: Subject<'_>) -> Option<Limit> {
    let theirs = BTreeSet::from_iter(accounts_of(member)?.map(content_of));
    let differing =
        accounts_of(subject)?.find(|fact| fact.name != "localhost" && !theirs.contains(&content_of(fact)))?;
    let cause = LimitCause::Account(format!("{}@{}", differing.schema, differing.name));
    Some(Limit { node: member.node.id(), service: Service::NoClients, cause })
}

/// Returns a limit unless the accounts of both the node and `member` were read.
fn unread_accounts(subject: Subject<'_>, member: Subject<'_>) -> Option<Limit> {
    let unread = [subject, member].into_iter().find(|side| accounts_of(*side).is_none())?;
    let cause = LimitCause::UnreadAccounts(unread.node.id());
    Some(Limit { node: member.node.id(), service: Service::NoClients, cause })
}

/// Returns the facts about the accounts of a node, if all were read.
fn accounts_of(node: Subject<'_>) -> Option<impl Iterator<Item = &Fact>> {
    let catalog = node.catalog().filter(|catalog| catalog.check_section("accounts").is_ok())?;
    Some(catalog.of_kind("account"))
}

fn content_of(fact: &Fact) -> [&str; 4] {
    [&fact.schema, &fact.name, &fact.part, &fact.value]
}

/// Looks among the other data `members` for those that give clients what the node does.
pub(super) fn judge(subject: Subject<'_>, members: &[Subject<'_>]) -> Result<Coverage, Objection> {
    let own = limit_of(subject);
    let needed = own.as_ref().map_or(Service::Full, |limit| limit.service);

    let (mut successors, mut limits) = (Vec::new(), Vec::new());
    for member in members.iter().filter(|member| member.is_seen_serving()) {
        let was_asked = member.setting("read_only").is_some() && is_seen_synced(*member);
        let found = [
            connection_limit(*member),
            account_limit(subject, *member),
            limit_of(*member),
            unread_accounts(subject, *member).filter(|_| was_asked),
        ];
        match found.into_iter().flatten().find(|limit| limit.service < needed) {
            Some(limit) => limits.push(limit),
            None if was_asked => successors.push(member.node.id()),
            None => {}
        }
    }
    let are_all_limited = limits.len() == members.len() && limits.iter().all(Limit::is_proven);

    match () {
        () if limits.is_empty() && successors.is_empty() => Ok(Coverage::Quorum(own)),
        () if successors.is_empty() && are_all_limited => Err(Refusal::NoMemberForClients(limits).into()),
        () if successors.is_empty() => Err(Doubt::NoMemberForClients(limits).into()),
        () if needed == Service::NoClients => Ok(Coverage::Node),
        () => Ok(Coverage::Clients(successors)),
    }
}
