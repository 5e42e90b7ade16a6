//! Names that need no redaction because they appear in the logs of every server.

use std::borrow::Cow;

use super::statement::operation_len;

/// Lowercase words that only say whether there is a value, as in `(using password: YES)`.
const PLACEHOLDERS: &[&str] = &[
    "", "*", "***", "-", "(null)", "null", "nil", "none", "set", "not set", "yes", "no", "on", "off", "true", "false",
];

/// Lowercase words that are printed in place of a name, and the accounts, hosts and programs of every server.
const GENERIC_NAMES: &[&str] = &[
    "%",
    "*any*",
    "auto",
    "any",
    "unknown",
    "unspecified",
    "left the group",
    "version",
    "ssl",
    "tcp",
    "gcomm",
    "unconnected",
    "unauthenticated",
    "connecting host",
    "localhost",
    "localhost.localdomain",
    "ip6-localhost",
    "root",
    "mysql",
    "mariadb",
    "mysqld",
    "mariadbd",
    "mysql.sys",
    "mariadb.sys",
    "mysql.session",
    "mysql.infoschema",
    "system user",
    "event_scheduler",
    "information_schema",
    "performance_schema",
    "gen_clust_index",
    "garbd",
    "socat",
    "rsync",
    "stunnel",
    "systemd",
    "mysqld_safe",
    "stdout",
    "stderr",
    "0.0.0.0",
    "127.0.0.1",
    "::",
    "::1",
];

/// Words of the server that stand in the place of a name, as in `for key 'PRIMARY'`, and that a node can be called too.
const SERVER_WORDS: &[&str] =
    &["public", "sys", "primary", "read", "default", "ui", "galera", "wsrep", "pxc", "kernel"];

/// Schemas whose tables every server has.
const SYSTEM_SCHEMAS: &[&str] = &["mysql", "information_schema", "performance_schema", "sys"];

/// Domains of software vendors and support sites, which appear in server messages and in the links of rules.
const VENDOR_DOMAINS: &[&str] = &[
    "mariadb.com",
    "mariadb.org",
    "mysql.com",
    "codership.com",
    "galeracluster.com",
    "percona.com",
    "openssl.org",
    "github.com",
    "kernel.org",
    "freedesktop.org",
    "debian.org",
    "ubuntu.com",
    "redhat.com",
    "stunnel.org",
    "samba.org",
    "oracle.com",
    "launchpad.net",
    "stackoverflow.com",
    "stackexchange.com",
    "serverfault.com",
    "readthedocs.io",
];

/// Suffixes of systemd unit names, so that `mariadb@bootstrap.service` is not mistaken for an account.
const SYSTEMD_UNIT_SUFFIXES: &[&str] = &[".service", ".socket", ".target", ".slice", ".scope", ".timer", ".mount"];

/// Returns whether a value needs no redaction: a generic name, a netmask, a server variable, a systemd unit, or a
/// placeholder.
pub fn is_allowlisted(value: &str) -> bool {
    let lower = lowercase(value);
    GENERIC_NAMES.contains(&&*lower)
        || is_server_word(&lower)
        || lower.starts_with("255.")
        || SYSTEMD_UNIT_SUFFIXES.iter().any(|unit| lower.ends_with(unit))
        || is_placeholder(value)
}

/// Returns whether a value only stands for one: a word such as `YES`, or a text in angle brackets, optionally after an SQL
/// verb. No other value is harmless as a password, because people do choose `root` and `mariadb`.
pub fn is_placeholder(value: &str) -> bool {
    PLACEHOLDERS.iter().any(|placeholder| value.eq_ignore_ascii_case(placeholder))
        || (value.ends_with('>') && value[operation_len(value.as_bytes())..].trim_start().starts_with('<'))
}

/// Returns whether a lowercase value is harmless only because the server uses that word, or such a word, for itself.
pub fn is_server_word(lower: &str) -> bool {
    SERVER_WORDS.contains(&lower) || lower.starts_with("wsrep_") || lower.starts_with("innodb_")
}

/// Returns `text` in lower case. Most names already are, and are not copied.
pub fn lowercase(text: &str) -> Cow<'_, str> {
    let is_lowercase = text.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_uppercase());
    if is_lowercase { Cow::Borrowed(text) } else { Cow::Owned(text.to_lowercase()) }
}

/// Returns whether a schema exists on every server, such as `mysql`. Case is ignored.
pub fn is_system_schema(name: &[u8]) -> bool {
    SYSTEM_SCHEMAS.iter().any(|schema| name.eq_ignore_ascii_case(schema.as_bytes()))
}

/// Returns whether a host name or email address belongs to a vendor domain, such as `jira.mariadb.org`.
pub fn is_vendor_domain(domain: &str) -> bool {
    let lower = lowercase(domain);
    VENDOR_DOMAINS
        .iter()
        .any(|vendor| lower.strip_suffix(vendor).is_some_and(|rest| rest.is_empty() || rest.ends_with(['.', '@'])))
}
