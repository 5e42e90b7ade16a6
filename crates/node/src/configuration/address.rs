//! Parses `wsrep_cluster_address` and similar settings into scheme, hosts and ports.

use crate::ip::{Address, Network};

/// A host with an optional port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostAndPort {
    pub host: String,
    pub port: Option<u16>,
}

impl HostAndPort {
    /// Parses `host`, `host:port`, `[v6]:port` or a bare IPv6 address, ignoring a leading scheme. Returns `None` if the
    /// host or port is invalid.
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let text = text.split_once("://").map_or(text, |(_, rest)| rest);
        let (host, port) = match text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            Some((host, port)) => (host, port.strip_prefix(':')),
            None if text.matches(':').count() == 1 => text.split_once(':').map(|(host, port)| (host, Some(port)))?,
            None => (text, None),
        };
        let is_host_char = |c: char| c.is_ascii_alphanumeric() || "-._:%".contains(c);
        if host.is_empty() || !host.chars().all(is_host_char) {
            return None;
        }
        let port = port.map(str::parse).transpose().ok()?;
        Some(Self { host: host.to_owned(), port })
    }

    /// Returns whether the host is a loopback address, which other machines cannot reach.
    pub fn is_loopback(&self) -> bool {
        is_loopback(&self.host)
    }
}

/// Returns whether `host` is `localhost` or a loopback address, which may be a pseudonym.
pub fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.starts_with("127.")
        || Address::parse(host).is_some_and(Address::is_loopback)
}

/// Returns whether `host`, which has no port, is an IPv6 address or network, or the pseudonym of one.
pub fn is_ipv6(host: &str) -> bool {
    host.contains(':') || Network::parse(host).is_some_and(|network| network.address.is_ipv6())
}

/// Returns whether `host` is a wildcard that stands for all addresses of the machine.
pub fn is_wildcard(host: &str) -> bool {
    matches!(host, "0.0.0.0" | "::" | "*")
}

/// A parsed `wsrep_cluster_address`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterAddress {
    /// The text before `://`, which is `gcomm` in a valid address.
    pub scheme: Option<String>,
    pub members: Vec<HostAndPort>,
    /// List entries that are not valid addresses.
    pub invalid: Vec<String>,
}

impl ClusterAddress {
    /// Parses the comma-separated address list, ignoring options after `?`.
    pub fn parse(text: &str) -> Self {
        let (scheme, rest) = match text.split_once("://") {
            Some((scheme, rest)) => (Some(scheme.trim().to_owned()), rest),
            None => (None, text),
        };
        let list = rest.split('?').next().unwrap_or_default();
        let mut address = Self { scheme, ..Self::default() };
        for part in list.split(',').map(str::trim).filter(|part| !part.is_empty()) {
            match HostAndPort::parse(part) {
                Some(member) => address.members.push(member),
                None => address.invalid.push(part.to_owned()),
            }
        }
        address
    }
}

/// The default port for group communication.
pub const DEFAULT_GROUP_PORT: u16 = 4567;

/// Splits a group communication address such as `ssl://db1:4567`, `10.0.0.1` or `[fd00::1]:4567` into host and port.
/// The port defaults to 4567.
pub fn split_host_port(address: &str) -> (&str, u16) {
    let rest = address.split_once("://").map_or(address, |(_, rest)| rest);
    let rest = rest.split(['?', '/']).next().unwrap_or(rest);
    let port = |text: &str| text.parse().unwrap_or(DEFAULT_GROUP_PORT);
    match rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((host, after)) => (host, port(after.trim_start_matches(':'))),
        None if rest.matches(':').count() > 1 => (rest, DEFAULT_GROUP_PORT),
        None => rest.split_once(':').map_or((rest, DEFAULT_GROUP_PORT), |(host, after)| (host, port(after))),
    }
}

/// Returns the addresses in a value such as `gcomm://a,b:4567?option=x`.
pub fn parse_cluster_address(list: &str) -> Vec<String> {
    let list = list.split_once("://").map_or(list, |(_, list)| list).split('?').next().unwrap_or_default();
    list.split(',')
        .map(|address| address.trim().trim_end_matches(':').to_owned())
        .filter(|address| !address.is_empty())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(host: &str, port: Option<u16>) -> Option<HostAndPort> {
        Some(HostAndPort { host: host.to_owned(), port })
    }

    #[test]
    fn host_and_port_are_parsed() {
        assert_eq!(HostAndPort::parse("db1"), member("db1", None));
        assert_eq!(HostAndPort::parse("tcp://10.0.0.1:4567"), member("10.0.0.1", Some(4567)));
        assert_eq!(HostAndPort::parse("[fd00::3]:4567"), member("fd00::3", Some(4567)));
        assert_eq!(HostAndPort::parse("fd00::3"), member("fd00::3", None));
        assert_eq!(["", "a b", "db1:x", "db1;db2"].map(HostAndPort::parse), [None, None, None, None]);
    }

    #[test]
    fn all_address_forms_are_split() {
        assert_eq!(split_host_port("ssl://db1:4570"), ("db1", 4570));
        assert_eq!(split_host_port("10.0.0.1"), ("10.0.0.1", 4567));
        assert_eq!(split_host_port("tcp://[fd00::1]:4567?gmcast.segment=1"), ("fd00::1", 4567));
        assert_eq!(split_host_port("fd00::1"), ("fd00::1", 4567));
        assert_eq!(split_host_port("10.0.0.1:"), ("10.0.0.1", 4567));
    }

    #[test]
    fn cluster_address_list_is_parsed() {
        let address = ClusterAddress::parse("gcomm://db1, db2:4567 ,,db3;db4?pc.wait_prim=no");
        assert_eq!(address.scheme.as_deref(), Some("gcomm"));
        assert_eq!(address.members.iter().map(|member| member.host.as_str()).collect::<Vec<_>>(), ["db1", "db2"]);
        assert_eq!(address.invalid, ["db3;db4"]);
        assert_eq!(ClusterAddress::parse("db1,db2").scheme, None);
    }
}
