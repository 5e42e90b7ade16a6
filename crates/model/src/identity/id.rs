//! Parses and compares node IDs and addresses, whose printed form depends on the provider version and on the component
//! that logs them.

pub use galera_rca_log::parse::address::host_of;
use galera_rca_log::parse::address::split_at_byte;
use galera_rca_log::parse::sensitive::NameKind;

/// First group of the UUID that is logged for a peer that never answered the initial handshake.
const NIL_UUID_PREFIX: &str = "00000000";

/// Returns the part of a full UUID or short ID before the first dash. All forms of an ID start with it.
pub fn first_group(id: &str) -> &str {
    split_at_byte(id, b'-').0
}

/// Returns whether `id` is the [`short_id`] form of `other`.
pub(crate) fn is_short_form_of(id: &str, other: &str) -> bool {
    split_at_byte(id, b'-') == groups(other)
}

/// Returns the short ID that Galera 26.4 prints for a full UUID: its first and fourth groups. A short ID is returned
/// unchanged.
pub fn short_id(id: &str) -> String {
    match groups(id) {
        (first, Some(fourth)) => format!("{first}-{fourth}"),
        (first, None) => first.to_owned(),
    }
}

/// Returns whether both IDs identify the same server process. Each can be a full UUID, a short ID (first and fourth
/// groups) or, before Galera 26.4, only the first group.
pub fn is_same_id(left: &str, right: &str) -> bool {
    if left.len() == right.len() {
        return left == right;
    }
    if left
        .as_bytes()
        .first()
        .zip(right.as_bytes().first())
        .is_some_and(|(left_byte, right_byte)| left_byte != right_byte)
    {
        return false;
    }
    let ((left_first, left_fourth), (right_first, right_fourth)) = (groups(left), groups(right));
    left_first == right_first
        && left_fourth.zip(right_fourth).is_none_or(|(left_group, right_group)| left_group == right_group)
}

/// Returns whether `id` is the all-zero UUID, which stands for a peer that never identified itself.
pub(crate) fn is_nil_uuid(id: &str) -> bool {
    id.starts_with(NIL_UUID_PREFIX) && first_group(id) == NIL_UUID_PREFIX
}

/// Returns the first group, and the fourth group of a full UUID or the second group of a short ID.
fn groups(id: &str) -> (&str, Option<&str>) {
    let (first, second) = split_at_byte(id, b'-');
    let fourth = second.and_then(|rest| split_at_byte(split_at_byte(rest, b'-').1?, b'-').1);
    (first, fourth.or(second).map(first_group))
}

/// Returns whether `host` has the form of an IPv4 or IPv6 address rather than of a host name. It need not be valid.
/// The pseudonym of an address counts too, so that redacted input gets the same diagnosis.
pub fn looks_like_ip_address(host: &str) -> bool {
    host.contains(':')
        || host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
        || matches!(NameKind::parse_pseudonym(host), Some((NameKind::Address, _)))
}

/// Returns a host name without its domain. An IP address is returned unchanged.
pub(crate) fn short_host(host: &str) -> &str {
    if host.parse::<core::net::IpAddr>().is_ok() { host } else { split_at_byte(host, b'.').0 }
}

/// Returns whether `name` is a real node name. Members whose name is not known yet are logged as `unspecified`.
pub(crate) fn is_known_name(name: &str) -> bool {
    !name.is_empty() && name != "unspecified"
}

/// Returns whether `host` identifies one particular machine, unlike wildcard and loopback addresses or `AUTO`.
pub fn is_specific_host(host: &str) -> bool {
    !matches!(host, "" | "0.0.0.0" | "::" | "*" | "127.0.0.1" | "::1" | "localhost" | "AUTO")
}

#[cfg(test)]
mod tests {
    use super::*;

    const FULL: &str = "b63c1f5a-e7de-11f1-9f1a-9ea06b588129";

    #[test]
    fn all_forms_of_an_id_match() {
        assert_eq!(short_id(FULL), "b63c1f5a-9f1a");
        for form in [FULL, "b63c1f5a-9f1a", "b63c1f5a"] {
            assert!(is_same_id(form, FULL) && is_same_id(FULL, form), "{form}");
        }
        for other in ["b63c1f5a-9f1b", "b63c1f5b", "b63c1f5a-e7de-11f1-9f1a-9ea06b588120"] {
            assert!(!is_same_id(other, FULL), "{other}");
        }
        assert!(is_nil_uuid("00000000-0000") && !is_nil_uuid("b63c1f5a-9f1a"));
    }

    #[test]
    fn host_is_extracted_from_ipv4_and_ipv6_addresses() {
        for (address, host) in [
            ("tcp://10.0.0.1:4567", "10.0.0.1"),
            ("ssl://[fd00::2]:4567", "fd00::2"),
            ("[fd00::2]", "fd00::2"),
            ("fd00::2", "fd00::2"),
            ("10.0.0.1:4444/rsync_sst", "10.0.0.1"),
            ("db2.example.org", "db2.example.org"),
            ("10.0.0.3:?gmcast.segment=1", "10.0.0.3"),
            ("", ""),
        ] {
            assert_eq!(host_of(address), host);
        }
    }
}
