//! Checks that TLS is enabled and fully configured for group communication and IST (by the provider) and for SST (by
//! the scripts).

use super::provider_options::loses_tls;
use super::sst::SstEncryption;
use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// Runs the encryption checks on one node.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = check_group_tls(node).into_iter().collect();
    findings.extend(check_sst_tls(node));
    findings
}

fn check_group_tls(node: &NodeConfig) -> Option<CheckFinding> {
    let line = node.provider_options_setting().or(node.server.get("wsrep_provider"));
    let finding = |check_id| CheckFinding::new(check_id, &node.name).with_settings(line);
    if !node.has_tls() {
        return (!node.is_single_host_cluster() && !loses_tls(node))
            .then(|| suggest_tls_options(finding("group-traffic-plaintext"), node));
    }
    let missing = ["socket.ssl_cert", "socket.ssl_key"].into_iter().find(|key| is_unset(node, key));
    if let Some(missing) = missing {
        return Some(suggest_tls_options(finding("tls-options-incomplete").with_text("option", missing), node));
    }
    is_unset(node, "socket.ssl_ca").then(|| {
        finding("tls-ca-not-named")
            .with_example_change("socket.ssl_ca", server_tls_path(node, "ssl_ca", "/etc/mysql/ssl/ca.pem"))
    })
}

fn is_unset(node: &NodeConfig, key: &str) -> bool {
    node.provider.get(key).is_none_or(str::is_empty)
}

/// Adds example provider options that enable TLS. The files that the server uses for SQL clients are the best guess for
/// the paths.
fn suggest_tls_options(finding: CheckFinding, node: &NodeConfig) -> CheckFinding {
    let files = [
        ("socket.ssl_cert", "ssl_cert", "/etc/mysql/ssl/node-cert.pem"),
        ("socket.ssl_key", "ssl_key", "/etc/mysql/ssl/node-key.pem"),
        ("socket.ssl_ca", "ssl_ca", "/etc/mysql/ssl/ca.pem"),
    ];
    let unset = files.into_iter().filter(|(key, _, _)| is_unset(node, key));
    unset.fold(finding.with_example_change("socket.ssl", "yes"), |finding, (key, variable, default)| {
        finding.with_example_change(key, server_tls_path(node, variable, default))
    })
}

fn server_tls_path<'a>(node: &'a NodeConfig, variable: &str, default: &'a str) -> &'a str {
    node.server.value(variable).filter(|path| !path.is_empty()).unwrap_or(default)
}

/// Reports an unencrypted SST on a node that encrypts group communication. An SST exposes all data of the cluster.
fn check_sst_tls(node: &NodeConfig) -> Option<CheckFinding> {
    let encryption = SstEncryption::for_node(node)?;
    if encryption.is_on || !node.has_tls() {
        return None;
    }
    let method = node.server.get("wsrep_sst_method");
    let line = method.or(node.provider_options_setting());
    let file = |key, default| node.provider.get(key).unwrap_or(default);
    let lines = [
        "[sst]".to_owned(),
        "ssl-mode = VERIFY_CA".to_owned(),
        format!("tcert = {}", file("socket.ssl_cert", "/etc/mysql/ssl/node-cert.pem")),
        format!("tkey = {}", file("socket.ssl_key", "/etc/mysql/ssl/node-key.pem")),
        format!("tca = {}", file("socket.ssl_ca", "/etc/mysql/ssl/ca.pem")),
    ];
    let method = method.map_or("rsync", |setting| &setting.value);
    let mut finding = CheckFinding::new("sst-plaintext", &node.name).with_settings(line).with_text("method", method);
    if encryption.is_rsync {
        finding =
            finding.with_text("preparation", "First make sure that all nodes have stunnel, which rsync needs for TLS.");
    }
    Some(lines.into_iter().fold(finding, CheckFinding::with_fix))
}
