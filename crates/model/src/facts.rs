//! Collects named facts about a node from its log, such as its version and data directory. They fill the placeholders
//! in rule text.

use std::borrow::Cow;
use std::sync::LazyLock;

use galera_rca_log::parse::event::{Event, OptionList};
use galera_rca_log::parse::vocabulary::{TlsReason, TlsSide};

/// Facts taken from an event field, as `(event kind, field, fact)`.
const EVENT_FIELD_FACTS: &[(&str, &str, &str)] = &[
    ("server-start", "version", "server_version"),
    ("server-ready", "version", "server_version"),
    ("provider-load", "path", "provider"),
    ("provider-loaded", "version", "provider_version"),
    ("backup-program", "version", "backup_version"),
    ("quorum", "protocols", "protocols"),
    ("connecting", "group", "cluster_name"),
    ("connecting", "peers", "cluster_address"),
    ("channel-failed", "peers", "cluster_address"),
    ("bootstrapping", "group", "cluster_name"),
    ("listening", "address", "listen_address"),
    ("sst-run", "datadir", "datadir"),
    // Unlike `datadir`, which may be the provider's `base_dir`, this is where the tables are.
    ("sst-run", "datadir", "table_dir"),
    ("buffer-pool-file", "directory", "table_dir"),
    ("sst-run", "role", "sst_role"),
    ("own-uuid", "uuid", "node_uuid"),
    ("quorum", "group_uuid", "state_uuid"),
    ("shift", "seqno", "seqno"),
    ("sst-tls-files", "cert", "sst_cert"),
    ("sst-tls-files", "key", "sst_key"),
    ("sst-tls-files", "ca", "sst_ca"),
    ("async-replication", "role", "replication_role"),
];

/// Facts taken from provider options, as `(option, fact)`.
const PROVIDER_OPTION_FACTS: &[(&str, &str)] = &[
    ("socket.ssl_cert", "ssl_cert"),
    ("socket.ssl_key", "ssl_key"),
    ("socket.ssl_ca", "ssl_ca"),
    ("socket.ssl_cipher", "ssl_cipher"),
    ("base_dir", "datadir"),
    ("base_dir", "state_dir"),
    ("base_host", "node_address"),
    ("ist.recv_addr", "ist_address"),
    ("evs.suspect_timeout", "suspect_timeout"),
    ("evs.inactive_timeout", "inactive_timeout"),
];

/// Facts that are set to `yes` if a marker occurs in the first lines of a file, as `(marker, fact)`.
const MARKER_FACTS: &[(&str, &str)] =
    &[("] [MY-0", "mysql_lines"), ("] [Entrypoint]", "entrypoint_lines"), (" INFO  ==> ", "entrypoint_lines")];

/// Number of lines at the start of a file that are searched for markers.
const MAX_MARKER_LINES: u64 = 20;

/// The latest value of each fact found in one log.
#[derive(Clone, Debug, Default)]
pub struct LogFacts {
    values: Vec<(&'static str, String)>,
}

impl LogFacts {
    /// Returns the latest value of the fact, or `None` if the log does not contain it.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.values.iter().find(|(fact, _)| *fact == name).map(|(_, value)| value.as_str())
    }

    /// Updates the facts that `event` provides.
    pub fn observe(&mut self, event: &Event) {
        /// Pairs of field index and fact name, indexed by `Event::number`.
        static FACTS_BY_KIND: LazyLock<Vec<Vec<(usize, &str)>>> = LazyLock::new(|| {
            let facts_of_kind = |(kind, fields): &(&str, &[&str])| {
                let rows = EVENT_FIELD_FACTS.iter().filter(|(row_kind, ..)| row_kind == kind);
                rows.filter_map(|(_, field, fact)| Some((fields.iter().position(|name| name == field)?, *fact)))
                    .collect()
            };
            Event::KINDS.iter().map(facts_of_kind).collect()
        });
        for (field_index, fact) in &FACTS_BY_KIND[event.number()] {
            if let Some(value) = event.field_at(*field_index) {
                self.set(fact, &normalize_value(fact, &value));
            }
        }
        match event {
            Event::ProviderOptions { options } => self.observe_options(options),
            Event::TlsFailed { by: TlsSide::Own, reason: TlsReason::NotYetValid, .. } => {
                self.set("rejected_future_certificate", "yes");
            }
            Event::SstRun { command, .. } => {
                if let Some(file) = option_value(command, "--defaults-file") {
                    self.set("config_file", &file);
                }
            }
            _ => {}
        }
    }

    /// Searches the first lines of a file for markers. `lines_before` is the number of lines that precede `text` in the
    /// file.
    pub(crate) fn observe_first_lines(&mut self, lines_before: u64, text: &[u8]) {
        for (_, line) in (lines_before..MAX_MARKER_LINES).zip(text.split(|byte| *byte == b'\n')) {
            for (_, fact) in
                MARKER_FACTS.iter().filter(|(marker, _)| memchr::memmem::find(line, marker.as_bytes()).is_some())
            {
                self.set(fact, "yes");
            }
            if let Some(container) = kubectl_container(line) {
                self.set("kubectl_container", container);
            }
        }
    }

    fn observe_options(&mut self, options: &OptionList) {
        for (name, fact) in PROVIDER_OPTION_FACTS {
            for (_, value) in options.pairs_with_prefix(name).filter(|(option, _)| option == name) {
                self.set(fact, value);
            }
        }
    }

    /// Stores the trimmed value. An empty value leaves the fact unchanged.
    fn set(&mut self, fact: &'static str, value: &str) {
        let value = value.trim();
        match self.values.iter_mut().find(|(name, _)| *name == fact) {
            _ if value.is_empty() => {}
            Some((_, current)) => value.clone_into(current),
            None => self.values.push((fact, value.to_owned())),
        }
    }
}

/// Returns the container from the notice that `kubectl logs` prints for a pod with several containers.
fn kubectl_container(line: &[u8]) -> Option<&str> {
    let rest = std::str::from_utf8(line.strip_prefix(b"Defaulted container \"")?).ok()?;
    rest.split_once("\" out of: ").map(|(container, _)| container)
}

/// Removes provider artifacts from a value.
///
/// The provider prints `10.0.0.1:,10.0.0.2:` for addresses without a port, and the server loads the provider `none`
/// after the real one failed to load.
fn normalize_value<'a>(fact: &str, value: &'a str) -> Cow<'a, str> {
    match fact {
        "cluster_address" if value.contains(':') => {
            value.split(',').map(|host| host.trim().trim_end_matches(':')).collect::<Vec<_>>().join(",").into()
        }
        "provider" if value == "none" => Cow::Borrowed(""),
        _ => Cow::Borrowed(value),
    }
}

/// Returns the unquoted value of an option such as `--defaults-file` in a command line.
fn option_value(command: &str, option: &str) -> Option<String> {
    let (_, rest) = command.split_once(option)?;
    let rest = rest.trim_start_matches([' ', '=']);
    let (value, _) = match rest.strip_prefix('\'') {
        Some(quoted) => quoted.split_once('\'')?,
        None => rest.split_once(' ').unwrap_or((rest, "")),
    };
    Some(value.to_owned())
}
