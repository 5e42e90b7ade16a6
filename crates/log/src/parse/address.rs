//! Splits the network addresses that servers log.

/// Returns the host part of an address such as `tcp://10.0.0.1:4567`, `ssl://[::1]:4567`, `10.0.0.1:4444/rsync_sst` or
/// `fd00::2`.
pub fn host_of(address: &str) -> &str {
    let rest =
        address.as_bytes().array_windows().position(|window| window == b"://").map_or(address, |at| &address[at + 3..]);
    if let Some((host, _)) = rest.strip_prefix('[').and_then(|inner| inner.split_once(']')) {
        return host;
    }
    let host_and_port = split_at_byte(split_at_byte(rest, b'/').0, b'?').0;
    let (host, port) = split_at_byte(host_and_port, b':');
    let is_ipv6 = port.is_some_and(|port| split_at_byte(port, b':').1.is_some());
    if is_ipv6 { host_and_port } else { host }
}

/// Splits `text` at the first `separator`. A plain loop is faster than `str::split_once` on strings this short.
#[inline(always)]
pub fn split_at_byte(text: &str, separator: u8) -> (&str, Option<&str>) {
    match text.as_bytes().iter().position(|byte| *byte == separator) {
        Some(at) => (&text[..at], Some(&text[at + 1..])),
        None => (text, None),
    }
}
