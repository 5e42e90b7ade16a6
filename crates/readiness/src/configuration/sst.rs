//! Checks the state snapshot transfer (SST) settings: method, required programs, credentials and encryption. Options
//! are looked up the way the SST scripts do it.

use galera_rca_log::parse::vocabulary::SstMethod;

use crate::finding::CheckFinding;
use crate::node_config::NodeConfig;

/// The valid values of `ssl-mode`.
const SSL_MODES: [&str; 4] = ["DISABLED", "REQUIRED", "VERIFY_CA", "VERIFY_IDENTITY"];

/// Runs all SST checks on one node.
pub(crate) fn findings(node: &NodeConfig) -> Vec<CheckFinding> {
    let mut findings: Vec<CheckFinding> = check_method(node).into_iter().collect();
    findings.extend(check_ssl_mode(node));
    findings.extend(check_key_and_certificate(node));
    findings.extend(check_credentials(node));
    findings.extend(check_initial_timeout(node));
    findings
}

pub(crate) fn sst_method(node: &NodeConfig) -> SstMethod {
    node.server.value("wsrep_sst_method").filter(|name| !name.is_empty()).map_or(SstMethod::Rsync, SstMethod::from)
}

fn check_method(node: &NodeConfig) -> Option<CheckFinding> {
    let method = sst_method(node);
    let setting = node.server.get("wsrep_sst_method");
    let script = node.host.program(&format!("wsrep_sst_{}", method.as_str()));
    if programs_for_method(&method).is_some() || script.is_some_and(|script| script.value.is_installed) {
        return None;
    }
    let unknown =
        CheckFinding::new("sst-method-unknown", &node.name).with_settings(setting).with_text("method", method.as_str());
    // If only the quotes around the name are wrong, the fix must not switch the node to another method.
    let unquoted = method.as_str().trim_matches(|character: char| !character.is_ascii_alphanumeric());
    Some(match programs_for_method(&SstMethod::from(unquoted)) {
        Some(_) => unknown.with_fix(format!("wsrep_sst_method = \"{unquoted}\"")),
        None => CheckFinding { needs_decision: true, ..unknown },
    })
}

/// Returns the programs that the SST script of `method` requires, or `None` if MariaDB ships no script for it.
fn programs_for_method(method: &SstMethod) -> Option<&'static [&'static str]> {
    match method {
        SstMethod::Rsync | SstMethod::RsyncWan => Some(&["rsync"]),
        SstMethod::Mariabackup => Some(&["mariadb-backup", "socat"]),
        SstMethod::Mysqldump => Some(&["mariadb-dump"]),
        SstMethod::Backup | SstMethod::Skip => Some(&[]),
        SstMethod::Other(_) => None,
    }
}

/// Returns the programs that the node's SST method requires. Empty for an unknown method.
pub(crate) fn required_programs(node: &NodeConfig) -> &'static [&'static str] {
    programs_for_method(&sst_method(node)).unwrap_or_default()
}

fn check_ssl_mode(node: &NodeConfig) -> Option<CheckFinding> {
    let line =
        script_option(node, "ssl_mode").filter(|line| !SSL_MODES.contains(&line.value.to_uppercase().as_str()))?;
    Some(CheckFinding::new("sst-tls-bad-mode", &node.name).with_line(line.location).with_text("value", line.value))
}

/// Reports mariabackup with `encrypt = 3` or `4` but without a key or certificate, which makes the joiner fail.
fn check_key_and_certificate(node: &NodeConfig) -> Option<CheckFinding> {
    let encrypt = script_option(node, "encrypt").filter(|line| matches!(line.value, "3" | "4"))?;
    let has =
        |sst_name, server_name| script_option(node, sst_name).or_else(|| script_option(node, server_name)).is_some();
    let complete = has("tkey", "ssl_key") && has("tcert", "ssl_cert");
    (!complete && sst_method(node) == SstMethod::Mariabackup)
        .then(|| CheckFinding::new("sst-tls-incomplete", &node.name).with_line(encrypt.location))
}

/// Reports a missing `wsrep_sst_auth` with mysqldump, which must log in to the joiner's server.
fn check_credentials(node: &NodeConfig) -> Option<CheckFinding> {
    let setting = node.server.get("wsrep_sst_auth");
    let is_set = setting.is_some_and(|setting| !setting.value.trim_matches(':').is_empty());
    // mariadb-backup needs no credentials: it logs in through the socket as the server's system user.
    let missing = sst_method(node) == SstMethod::Mysqldump && !is_set;
    missing.then(|| {
        CheckFinding::new("sst-user-missing", &node.name).with_settings(setting.or(node.server.get("wsrep_sst_method")))
    })
}

/// Lowest reasonable `sst-initial-timeout`. A donor that is not busy starts sending within this time.
const MIN_INITIAL_TIMEOUT_SECS: u32 = 60;

fn check_initial_timeout(node: &NodeConfig) -> Option<CheckFinding> {
    let line = script_option(node, "sst_initial_timeout")?;
    let is_short = line.value.parse().is_ok_and(|seconds: u32| seconds > 0 && seconds < MIN_INITIAL_TIMEOUT_SECS);
    is_short.then(|| {
        CheckFinding::new("sst-timeout-short", &node.name).with_line(line.location).with_text("value", line.value)
    })
}

/// The value of an option that the SST scripts read, and the line that sets it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SstScriptOption<'a> {
    pub value: &'a str,
    pub location: &'a galera_rca_node::configuration::load::FileLine,
}

/// Looks up an option like the SST scripts: first in the server's groups, then in `[sst]`, `[xtrabackup]` and
/// `[mariabackup]`. Returns `None` if it is unset or empty.
pub(crate) fn script_option<'a>(node: &'a NodeConfig, name: &str) -> Option<SstScriptOption<'a>> {
    if let Some(setting) = node.server.get(name)
        && !setting.value.is_empty()
    {
        return Some(SstScriptOption { value: &setting.value, location: &setting.position });
    }
    for group in ["sst", "xtrabackup", "mariabackup"] {
        let last = node.configuration.options.iter().rfind(|option| option.group == group && option.name == name);
        if let Some(option) = last
            && let Some(value) = option.value.as_deref()
        {
            return (!value.is_empty()).then_some(SstScriptOption { value, location: &option.position });
        }
    }
    None
}

/// Whether a node's SST is encrypted, and whether it uses rsync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SstEncryption {
    pub is_on: bool,
    pub is_rsync: bool,
}

impl SstEncryption {
    /// Derives the encryption from the node's options. Returns `None` for methods other than rsync and mariabackup.
    pub(crate) fn for_node(node: &NodeConfig) -> Option<Self> {
        let has = |name| script_option(node, name).is_some();
        let mode = script_option(node, "ssl_mode").map(|line| line.value.to_uppercase());
        let has_sst_files = has("tca") || has("tcapath") || has("tcert") || has("tkey");
        let files = if has_sst_files {
            ["tca", "tcapath", "tcert", "tkey"]
        } else {
            ["ssl_ca", "ssl_capath", "ssl_cert", "ssl_key"]
        };
        let [ca, ca_directory, certificate, key] = files.map(has);
        let has_key_pair = certificate && key;
        let is_rsync = sst_method(node).is_rsync();
        let is_on = match (sst_method(node), mode.as_deref()) {
            (_, Some("DISABLED")) if is_rsync => false,
            (SstMethod::Rsync | SstMethod::RsyncWan, Some(_)) => true,
            // Without `ssl-mode`, the rsync script encrypts as soon as TLS files are configured.
            (SstMethod::Rsync | SstMethod::RsyncWan, None) => ca || ca_directory || has_key_pair,
            (SstMethod::Mariabackup, mode) => {
                let encrypt = script_option(node, "encrypt").is_some_and(|line| line.value != "0");
                encrypt || (has_key_pair && mode.is_some_and(|mode| mode != "DISABLED"))
            }
            _ => return None,
        };
        Some(Self { is_on, is_rsync })
    }
}
