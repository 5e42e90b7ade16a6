//! Defines the pseudonyms, such as `node-3`, that replace each kind of sensitive name.

use core::net::IpAddr;

use super::NameKind;

/// What the pseudonym of an IP address reveals about it. All classes share one sequence of numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressClass {
    /// Version 0.6.0 gave the prefix of this class to all addresses.
    Ipv4,
    Ipv6,
    /// An address in `127.0.0.0/8`. `127.0.0.1` and `::1` are not replaced, and neither are the wildcard addresses.
    Loopback,
    LinkLocalIpv4,
    LinkLocalIpv6,
}

impl AddressClass {
    /// Returns the class of a real address.
    pub fn of(address: IpAddr) -> Self {
        match address {
            IpAddr::V4(address) if address.is_loopback() => Self::Loopback,
            IpAddr::V4(address) if address.is_link_local() => Self::LinkLocalIpv4,
            IpAddr::V4(_) => Self::Ipv4,
            IpAddr::V6(address) if address.is_unicast_link_local() => Self::LinkLocalIpv6,
            IpAddr::V6(_) => Self::Ipv6,
        }
    }

    /// Returns the part of a pseudonym before its dash and number.
    pub fn prefix(self) -> &'static str {
        match self {
            Self::Ipv4 => "ip",
            Self::Ipv6 => "ip6",
            Self::Loopback => "loopback",
            Self::LinkLocalIpv4 => "linklocal",
            Self::LinkLocalIpv6 => "linklocal6",
        }
    }

    /// Parses a pseudonym such as `ip6-3` into its class and number, or returns `None` for any other text.
    pub fn parse_pseudonym(text: &str) -> Option<(Self, usize)> {
        let (prefix, number) = split_pseudonym(text)?;
        Some((Self::from_prefix(prefix)?, number))
    }

    fn from_prefix(prefix: &str) -> Option<Self> {
        let all = [Self::Ipv4, Self::Ipv6, Self::Loopback, Self::LinkLocalIpv4, Self::LinkLocalIpv6];
        all.into_iter().find(|class| class.prefix() == prefix)
    }
}

impl NameKind {
    /// Every kind with the prefix of its pseudonyms and its plural description for reports.
    pub const ALL: [(Self, &'static str, &'static str); 13] = [
        (Self::Node, "node", "node names"),
        (Self::Cluster, "cluster", "cluster names"),
        (Self::Address, "ip", "IP addresses"),
        (Self::Host, "host", "host names"),
        (Self::User, "user", "user names"),
        (Self::Schema, "schema", "schema names"),
        (Self::Table, "table", "table names"),
        (Self::ColumnOrKey, "name", "column, key and constraint names"),
        (Self::Email, "mail", "email addresses"),
        (Self::CertSubject, "subject", "certificate subject fields"),
        (Self::Directory, "folder", "input directory names"),
        (Self::File, "file", "input file names"),
        (Self::Uuid, "uuid", "UUIDs"),
    ];

    /// Returns the labels that mark the following word as a name of this kind, even if it is an ordinary word.
    pub fn context_labels(self) -> &'static [&'static str] {
        match self {
            Self::Node => &["node "],
            Self::Cluster => &["cluster ", "group "],
            Self::Host => &["host "],
            Self::User => &["user "],
            Self::Schema => &["database ", "schema "],
            Self::Table => &["table "],
            Self::ColumnOrKey => &["column ", "key "],
            Self::CertSubject => &["CN=", "O=", "OU=", "L=", "ST=", "C="],
            _ => &[],
        }
    }

    /// Returns whether two names of this kind that differ only in case name different things.
    pub fn is_case_sensitive(self) -> bool {
        matches!(self, Self::Cluster | Self::User | Self::Schema | Self::Table)
    }

    /// Parses a pseudonym such as `node-3` into its kind and number, or returns `None` for any other text. A real name
    /// of this form also matches, but it reveals no more than a pseudonym.
    pub fn parse_pseudonym(text: &str) -> Option<(Self, usize)> {
        let (prefix, number) = split_pseudonym(text)?;
        let kind = Self::ALL.iter().find(|(_, known_prefix, _)| *known_prefix == prefix).map(|(kind, ..)| *kind);
        Some((kind.or_else(|| AddressClass::from_prefix(prefix).map(|_| Self::Address))?, number))
    }
}

fn split_pseudonym(text: &str) -> Option<(&str, usize)> {
    let (prefix, number) = text.rsplit_once('-')?;
    let is_canonical = (number == "0" || !number.starts_with('0')) && number.bytes().all(|byte| byte.is_ascii_digit());
    Some((prefix, number.parse().ok().filter(|_| is_canonical)?))
}
