//! Generates the shell commands that create a certificate signing request with all names of a node. This module only
//! produces text and never creates a key.

use core::net::IpAddr;

use galera_rca_node::configuration::address::is_loopback;

/// Maximum length of a common name (RFC 5280, `ub-common-name`).
const MAX_COMMON_NAME_LEN: usize = 64;

/// Returns the commands that create, sign and check a certificate for `hosts`, or `None` if no host is usable.
///
/// Hosts with unsafe characters are skipped. The first DNS name, or else the first address, becomes the common name and
/// names the files.
pub fn csr_commands(hosts: &[String]) -> Option<String> {
    let mut hosts: Vec<&str> = hosts.iter().map(String::as_str).filter(|host| is_safe_host(host)).collect();
    // A donor on the same host verifies the name `localhost`.
    if hosts.iter().any(|host| is_loopback(host)) && !hosts.contains(&"localhost") {
        hosts.push("localhost");
    }
    let name = *hosts.first()?;
    let name = if is_ip_address(name) { hosts.iter().find(|host| !is_ip_address(host)).unwrap_or(&name) } else { name };
    let names: Vec<String> = hosts.iter().map(|host| subject_alt_name(host)).collect();
    let file = name.replace(':', "-");
    Some(COMMANDS_TEMPLATE.replace("{file}", &file).replace("{name}", name).replace("{names}", &names.join(", ")))
}

/// Returns whether `host` fits in a common name and has no character that is special to a shell or to OpenSSL's
/// configuration syntax.
fn is_safe_host(host: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    let is_name = !host.starts_with(['-', '.']) && host.chars().all(is_plain);
    !host.is_empty() && host.len() <= MAX_COMMON_NAME_LEN && (is_name || is_ip_address(host))
}

fn is_ip_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

fn subject_alt_name(host: &str) -> String {
    if is_ip_address(host) { format!("IP:{host}") } else { format!("DNS:{host}") }
}

const COMMANDS_TEMPLATE: &str = "\
# 1. On {name}: create the key and the signing request. The key stays on this host.
cat > {file}.cnf <<'END'
[req]
prompt = no
distinguished_name = subject
req_extensions = node
[subject]
CN = {name}
[node]
subjectAltName = {names}
keyUsage = critical, digitalSignature, keyEncipherment
extendedKeyUsage = serverAuth, clientAuth
END
(umask 077 && openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -config {file}.cnf -keyout {file}-key.pem -out {file}.csr)

# 2. On the host with the CA key: sign the certificate, using {file}.csr and {file}.cnf.
openssl x509 -req -in {file}.csr -CA ca.pem -CAkey ca-key.pem -CAcreateserial -days 365 -sha256 -extfile {file}.cnf -extensions node -out {file}-cert.pem

# 3. On {name}: check {file}-cert.pem and ca.pem before you install them.
galera-rca check --cert {file}-cert.pem --key {file}-key.pem --ca ca.pem
";

#[cfg(test)]
mod tests {
    use super::*;

    fn request(hosts: &[&str]) -> Option<String> {
        csr_commands(&hosts.iter().map(|host| (*host).to_owned()).collect::<Vec<_>>())
    }

    #[test]
    fn dns_names_and_ip_addresses_get_their_own_prefix() {
        let text = request(&["10.0.0.1", "db1", "fd00::1"]).expect("lines");
        assert!(
            text.contains("CN = db1\n") && text.contains("subjectAltName = IP:10.0.0.1, DNS:db1, IP:fd00::1\n"),
            "{text}"
        );
        let text = request(&["127.0.0.1"]).expect("lines");
        assert!(
            text.contains("CN = localhost\n") && text.contains("subjectAltName = IP:127.0.0.1, DNS:localhost\n"),
            "{text}"
        );
    }

    #[test]
    fn hosts_with_shell_syntax_are_skipped() {
        let text = request(&["db1; reboot", "$(reboot)", "a\nEND\nreboot", "-x", "db1"]).expect("lines");
        assert!(!text.contains("reboot") && text.contains("subjectAltName = DNS:db1\n"), "{text}");
        assert_eq!(request(&["`id`", ""]), None);
    }
}
