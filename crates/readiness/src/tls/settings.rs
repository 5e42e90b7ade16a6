//! Extracts the paths of the TLS files for group communication and SST from a node's configuration. No file is read
//! here.

use galera_rca_model::identity::id::host_of;
use galera_rca_node::configuration::ProviderOptionSet;
use galera_rca_node::configuration::address::{is_loopback, is_wildcard};
use galera_rca_node::configuration::load::FileLine;
use galera_rca_rules::tables::value::parse_bool;

use super::{DonorNameCheck, TlsPurpose};
use crate::NodeConfig;
use crate::configuration::sst::{SstEncryption, script_option};

/// Whether a member uses TLS on a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Encryption {
    Off,
    /// With `socket.dynamic`, a member uses TLS if its peer does.
    Optional,
    Required,
}

impl Encryption {
    /// Reads the provider options of a server. If `socket.ssl` is unset, a key or a certificate enables TLS.
    pub fn of_server(options: &ProviderOptionSet) -> Self {
        let has_files = ["socket.ssl_key", "socket.ssl_cert"].iter().any(|key| options.get(key).is_some());
        let is_on = |key, default| options.get(key).map_or(default, |value| parse_bool(value) == Some(true));
        match (is_on("socket.ssl", has_files), is_on("socket.dynamic", false)) {
            (false, _) => Self::Off,
            (true, true) => Self::Optional,
            (true, false) => Self::Required,
        }
    }

    /// Reads the options of `garbd`, which does not enable TLS because of the file names alone.
    pub fn of_arbitrator(options: &ProviderOptionSet) -> Self {
        if options.get("socket.ssl").is_some() { Self::of_server(options) } else { Self::Off }
    }
}

/// The path of a TLS file, and the option file line that names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfiguredPath {
    pub path: String,
    pub setting_line: Option<FileLine>,
}

/// The configured TLS files for one purpose.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsSettings {
    pub purpose: TlsPurpose,
    pub certificate: ConfiguredPath,
    pub key: Option<ConfiguredPath>,
    pub ca_file: Option<ConfiguredPath>,
    /// Whether a password for an encrypted key is configured.
    pub has_password: bool,
    /// The name that a donor verifies in the certificate, if any.
    pub donor_name_check: Option<DonorNameCheck>,
}

/// Returns the TLS settings for group communication and SST, as far as they are encrypted. Empty if Galera is off.
/// Files used only for SQL clients are not covered.
pub fn tls_settings(node: &NodeConfig) -> Vec<TlsSettings> {
    if !node.is_galera_enabled() {
        return Vec::new();
    }
    group_settings(node).into_iter().chain(sst_settings(node)).collect()
}

/// Returns the distinct host names and addresses that the configuration gives for the node, without wildcards.
pub(crate) fn configured_hosts(node: &NodeConfig) -> Vec<String> {
    let names = ["wsrep_node_name", "wsrep_node_address", "wsrep_sst_receive_address", "bind_address"];
    let server_values = names.iter().filter_map(|name| node.server.value(name));
    let provider = ["gmcast.listen_addr", "ist.recv_addr"].iter().filter_map(|key| node.provider.get(key));
    let mut hosts: Vec<String> = Vec::new();
    for host in server_values.chain(provider).map(host_of) {
        let is_wildcard = is_wildcard(host) || matches!(host, "" | "AUTO");
        if !is_wildcard && !hosts.iter().any(|known| known == host) {
            hosts.push(host.to_owned());
        }
    }
    hosts
}

/// Returns the provider's TLS settings, or `None` if TLS is off or no certificate is set.
fn group_settings(node: &NodeConfig) -> Option<TlsSettings> {
    let place = node.provider_options_setting().map(|setting| setting.position.clone());
    let path_of = |key| {
        let path = node.provider.get(key).filter(|path| !path.is_empty())?;
        Some(ConfiguredPath { path: path.to_owned(), setting_line: place.clone() })
    };
    Some(TlsSettings {
        purpose: TlsPurpose::Group,
        certificate: path_of("socket.ssl_cert").filter(|_| node.has_tls())?,
        key: path_of("socket.ssl_key"),
        ca_file: path_of("socket.ssl_ca"),
        has_password: node.provider.get("socket.ssl_password_file").is_some(),
        donor_name_check: None,
    })
}

/// Returns the TLS settings of the SST scripts, or `None` if SST is not encrypted or no certificate is set.
///
/// Follows `scripts/wsrep_sst_common.sh`: the legacy `[sst]` options `tca`, `tcert` and `tkey` apply if any is set, and
/// otherwise the `ssl_*` options for SQL clients.
fn sst_settings(node: &NodeConfig) -> Option<TlsSettings> {
    let encryption = SstEncryption::for_node(node).filter(|encryption| encryption.is_on)?;
    let value_of = |name| script_option(node, name).map(|option| option.value);
    let has_sst_names = ["tca", "tcapath", "tcert", "tkey"].iter().any(|name| value_of(name).is_some());
    let path_of = |sst_name, server_name| {
        let option = script_option(node, if has_sst_names { sst_name } else { server_name })?;
        Some(ConfiguredPath { path: option.value.to_owned(), setting_line: Some(option.location.clone()) })
    };
    let mode = value_of("ssl_mode").unwrap_or("").to_uppercase();
    let encrypt = value_of("encrypt").unwrap_or("0");
    // With only `ssl-mode=REQUIRED`, the mariabackup script ignores the CA file.
    let is_verified = encryption.is_rsync || encrypt != "0" || mode.starts_with("VERIFY");
    let ca_file = path_of("tca", "ssl_ca").filter(|_| is_verified);
    let expected = match mode.as_str() {
        "VERIFY_CA" => None,
        "VERIFY_IDENTITY" => Some(DonorNameCheck::CommonName),
        _ if !encryption.is_rsync && encrypt == "3" => sst_receive_host(node).map(DonorNameCheck::Host),
        _ => None,
    };
    Some(TlsSettings {
        purpose: TlsPurpose::Sst,
        certificate: path_of("tcert", "ssl_cert")?,
        key: path_of("tkey", "ssl_key"),
        donor_name_check: expected.filter(|_| ca_file.is_some()),
        ca_file,
        has_password: false,
    })
}

/// Returns the host on which the node receives an SST. A loopback address becomes `localhost`, the name that a donor
/// then verifies.
fn sst_receive_host(node: &NodeConfig) -> Option<String> {
    let addresses =
        ["wsrep_sst_receive_address", "wsrep_node_address"].iter().filter_map(|name| node.server.value(name));
    let host = addresses.map(host_of).find(|host| !host.is_empty() && *host != "AUTO")?;
    Some(if is_loopback(host) { "localhost".to_owned() } else { host.to_owned() })
}
