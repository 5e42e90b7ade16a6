//! IP addresses and networks, which are either literal or the pseudonyms of a redacted archive.
//!
//! A pseudonym shows its family and scope. The networks that contain it are among the
//! [facts of a host](crate::host_facts::HostFacts::is_in_network).

use core::net::{IpAddr, Ipv4Addr};
use std::fmt;

use galera_rca_log::parse::sensitive::AddressClass;
use ipnet::IpNet;

/// An IP address or its pseudonym.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Address {
    Literal(IpAddr),
    Pseudonym(AddressClass, usize),
}

impl Address {
    /// Parses `192.0.2.1`, `fd00::1` or a pseudonym such as `ip-1`. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        let pseudonym = || AddressClass::parse_pseudonym(text).map(|(class, number)| Self::Pseudonym(class, number));
        text.parse().ok().map(Self::Literal).or_else(pseudonym)
    }

    /// Returns whether the address belongs to IPv6.
    pub fn is_ipv6(self) -> bool {
        matches!(self.class(), AddressClass::Ipv6 | AddressClass::LinkLocalIpv6)
    }

    /// Returns whether the address is a loopback address of either family.
    pub fn is_loopback(self) -> bool {
        match self {
            Self::Literal(address) => address.is_loopback(),
            Self::Pseudonym(class, _) => class == AddressClass::Loopback,
        }
    }

    /// Returns whether the real address has been replaced.
    pub fn is_pseudonym(self) -> bool {
        matches!(self, Self::Pseudonym(..))
    }

    /// Returns the class that the pseudonym of the address has.
    pub fn class(self) -> AddressClass {
        match self {
            Self::Literal(address) => AddressClass::of(address),
            Self::Pseudonym(class, _) => class,
        }
    }

    fn bits(self) -> u8 {
        if self.is_ipv6() { 128 } else { 32 }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Literal(address) => address.fmt(out),
            Self::Pseudonym(class, number) => write!(out, "{}-{number}", class.prefix()),
        }
    }
}

/// A network in CIDR notation, such as `192.0.2.0/24` or `ip-7/24`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Network {
    /// Any address in the network.
    pub address: Address,
    pub prefix_len: u8,
}

impl Network {
    /// `0.0.0.0/0`
    pub const ALL_IPV4: Self = Self { address: Address::Literal(IpAddr::V4(Ipv4Addr::UNSPECIFIED)), prefix_len: 0 };

    /// Parses a network, or an address as a network of its own. Returns `None` for any other text.
    pub fn parse(text: &str) -> Option<Self> {
        let Some((address, prefix_len)) = text.split_once('/') else {
            return Address::parse(text).map(|address| Self { address, prefix_len: address.bits() });
        };
        let (address, prefix_len) = (Address::parse(address)?, prefix_len.parse().ok()?);
        (prefix_len <= address.bits()).then_some(Self { address, prefix_len })
    }

    /// Returns whether the network consists of one address.
    pub fn is_single_address(self) -> bool {
        self.prefix_len == self.address.bits()
    }

    /// Returns whether the network contains `address`, or `None` if a pseudonym hides that.
    pub fn contains(self, address: Address) -> Option<bool> {
        match (self.address, address) {
            (Address::Literal(base), Address::Literal(address)) => {
                Some(IpNet::new(base, self.prefix_len).ok()?.contains(&address))
            }
            _ => self.is_single_address().then(|| self.address == address),
        }
    }
}

impl fmt::Display for Network {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "{}/{}", self.address, self.prefix_len)
    }
}
