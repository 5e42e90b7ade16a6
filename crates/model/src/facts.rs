//! Collects named facts about a node from its log, such as its version and data directory. They fill the placeholders
//! in rule text.

use std::borrow::Cow;
use std::sync::LazyLock;

use galera_rca_log::keyword_enum;
use galera_rca_log::parse::event::{Event, OptionList};
use galera_rca_log::parse::vocabulary::{TlsReason, TlsSide};
use galera_rca_rules::tables::sign::{platform_signs, signs_in_line};

keyword_enum! {
    @case "snake_case"
    /// A fact about a node that its log may show. Rule texts refer to some of them by name, as in `{ssl_cert}`.
    pub enum LogFact {
        /// The version of the server, such as `10.11.19-MariaDB`.
        ServerVersion,
        /// The path of the Galera library.
        Provider,
        /// The version of the Galera library.
        ProviderVersion,
        /// The version of the backup program.
        BackupVersion,
        /// The protocol versions of the last quorum result.
        Protocols,
        /// `wsrep_cluster_name`.
        ClusterName,
        /// The peers in `wsrep_cluster_address`, separated by commas.
        ClusterAddress,
        /// The address for group communication, with its scheme and port.
        ListenAddress,
        /// The provider option `base_host`.
        NodeAddress,
        /// The provider option `ist.recv_addr`.
        IstAddress,
        /// The provider option `ist.recv_bind`.
        IstBindAddress,
        /// The provider option `gmcast.mcast_addr`.
        MulticastAddress,
        /// All provider options, as the last start has listed them. The server may truncate the list.
        ProviderOptions,
        /// The method of the last SST.
        SstMethod,
        /// The data directory, or the provider's `base_dir`, whichever was logged last.
        Datadir,
        /// The directory that contains the tables.
        TableDir,
        /// The provider's `base_dir`, which contains `grastate.dat`.
        StateDir,
        /// The option file that was passed to an SST script.
        ConfigFile,
        /// The error log in the arguments of the server that were passed to an SST script.
        ErrorLog,
        /// The UUID of the node as a member.
        NodeUuid,
        /// The state UUID of the node's cluster.
        StateUuid,
        /// The seqno at the last state change.
        Seqno,
        /// `donor` or `joiner`, in the last SST.
        SstRole,
        /// The certificate file for SSTs.
        SstCert,
        /// The key file for SSTs.
        SstKey,
        /// The CA file for SSTs.
        SstCa,
        /// The provider option `socket.ssl_cert`.
        SslCert,
        /// The provider option `socket.ssl_key`.
        SslKey,
        /// The provider option `socket.ssl_ca`.
        SslCa,
        /// The provider option `socket.ssl_cipher`.
        SslCipher,
        /// The provider option `evs.suspect_timeout`.
        SuspectTimeout,
        /// The provider option `evs.inactive_timeout`.
        InactiveTimeout,
        /// The role of the server in asynchronous replication.
        ReplicationRole,
        /// Present if the node has rejected a certificate as not yet valid.
        RejectedFutureCertificate,
        /// Present if the log has lines in MySQL's format.
        MysqlLines,
        /// Present if the log has lines of a container's entrypoint.
        EntrypointLines,
        /// The namespace in the lines of an operator.
        Namespace,
        /// The name of the resource that those lines are about.
        OwnerResource,
        /// Present if the log begins with a command that has `--wsrep-new-cluster`. An entrypoint prints its command if
        /// it rejects the options.
        BootstrapCommand,
        /// Present if the log has lines of Pacemaker or its resource agent.
        PacemakerLines,
        /// Present if the log has ended with a line of `mysqld_safe`, which the systemd units of MariaDB do not use.
        StartScriptLines,
        /// The container that `kubectl logs` selected by default.
        KubectlContainer,
    }
}

/// Facts taken from an event field, as `(event kind, field, fact)`.
const EVENT_FIELD_FACTS: &[(&str, &str, LogFact)] = &[
    ("server-start", "version", LogFact::ServerVersion),
    ("server-ready", "version", LogFact::ServerVersion),
    ("provider-load", "path", LogFact::Provider),
    ("provider-loaded", "version", LogFact::ProviderVersion),
    ("backup-program", "version", LogFact::BackupVersion),
    ("quorum", "protocols", LogFact::Protocols),
    ("connecting", "group", LogFact::ClusterName),
    ("connecting", "peers", LogFact::ClusterAddress),
    ("channel-failed", "peers", LogFact::ClusterAddress),
    ("group-mismatch", "mine", LogFact::ClusterName),
    ("bootstrapping", "group", LogFact::ClusterName),
    ("listening", "address", LogFact::ListenAddress),
    ("sst-run", "datadir", LogFact::Datadir),
    ("sst-run", "datadir", LogFact::TableDir),
    ("buffer-pool-file", "directory", LogFact::TableDir),
    ("test-file-refused", "directory", LogFact::Datadir),
    ("test-file-refused", "directory", LogFact::TableDir),
    ("sst-run", "method", LogFact::SstMethod),
    ("sst-run", "role", LogFact::SstRole),
    ("own-uuid", "uuid", LogFact::NodeUuid),
    ("quorum", "group_uuid", LogFact::StateUuid),
    ("shift", "seqno", LogFact::Seqno),
    ("sst-tls-files", "cert", LogFact::SstCert),
    ("sst-tls-files", "key", LogFact::SstKey),
    ("sst-tls-files", "ca", LogFact::SstCa),
    ("async-replication", "role", LogFact::ReplicationRole),
];

/// Facts taken from provider options, as `(option, fact)`.
const PROVIDER_OPTION_FACTS: &[(&str, LogFact)] = &[
    ("socket.ssl_cert", LogFact::SslCert),
    ("socket.ssl_key", LogFact::SslKey),
    ("socket.ssl_ca", LogFact::SslCa),
    ("socket.ssl_cipher", LogFact::SslCipher),
    ("base_dir", LogFact::Datadir),
    ("base_dir", LogFact::StateDir),
    ("base_host", LogFact::NodeAddress),
    ("ist.recv_bind", LogFact::IstBindAddress),
    ("ist.recv_addr", LogFact::IstAddress),
    ("gmcast.mcast_addr", LogFact::MulticastAddress),
    ("evs.suspect_timeout", LogFact::SuspectTimeout),
    ("evs.inactive_timeout", LogFact::InactiveTimeout),
];

/// Facts that are set to `yes` if a marker occurs in the first lines of a file, as `(marker, fact)`.
const MARKER_FACTS: &[(&str, LogFact)] = &[
    ("] [MY-0", LogFact::MysqlLines),
    (" galera(", LogFact::PacemakerLines),
    (" pacemaker-", LogFact::PacemakerLines),
    ("] [Entrypoint]", LogFact::EntrypointLines),
    (" --wsrep-new-cluster --", LogFact::BootstrapCommand),
    (" INFO  ==> ", LogFact::EntrypointLines),
];

/// Number of lines at the start of a file that are searched for markers.
const MAX_MARKER_LINES: u64 = 20;

/// The latest value of each fact found in one log.
#[derive(Clone, Debug, Default)]
pub struct LogFacts {
    values: Vec<(LogFact, String)>,
    /// The indexes of the platform signs that were found in lines.
    pub(crate) line_signs: Vec<usize>,
}

impl LogFacts {
    /// Returns the latest value of the fact, or `None` if the log does not contain it.
    pub fn get(&self, fact: LogFact) -> Option<&str> {
        self.values.iter().find(|(known, _)| *known == fact).map(|(_, value)| value.as_str())
    }

    /// Updates the facts that `event` provides.
    pub fn observe(&mut self, event: &Event) {
        /// Pairs of field index and fact, indexed by `Event::number`.
        static FACTS_BY_KIND: LazyLock<Vec<Vec<(usize, LogFact)>>> =
            LazyLock::new(|| Event::KINDS.iter().map(|(kind, fields)| facts_of_kind(kind, fields)).collect());

        for (field_index, fact) in &FACTS_BY_KIND[event.number()] {
            if let Some(value) = event.field_at(*field_index) {
                self.set(*fact, &normalize_value(*fact, &value));
            }
        }

        match event {
            Event::ProviderOptions { options } => self.observe_options(options),
            Event::TlsFailed { by: TlsSide::Own, reason: TlsReason::NotYetValid, .. } => {
                self.set(LogFact::RejectedFutureCertificate, "yes");
            }
            Event::SstRun { command, .. } => {
                if let Some(file) = option_value(command, "--log-error") {
                    self.set(LogFact::ErrorLog, &file);
                }
                if let Some(file) = option_value(command, "--defaults-file") {
                    self.set(LogFact::ConfigFile, &file);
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
                self.set(*fact, "yes");
            }
            if let Some(container) = kubectl_container(line) {
                self.set(LogFact::KubectlContainer, container);
            }
            self.observe_signs(line);
        }
    }

    /// Records the platform signs in a line. Only the first lines of a file and the first match of each rule are searched.
    pub(crate) fn observe_signs(&mut self, line: &[u8]) {
        for index in signs_in_line(line) {
            if !self.line_signs.contains(&index) {
                self.line_signs.push(index);
            }
            if platform_signs()[index].is_beside_cluster {
                let text = String::from_utf8_lossy(line);
                for (field, fact) in [("namespace", LogFact::Namespace), ("name", LogFact::OwnerResource)] {
                    self.set(fact, operator_field(&text, field).unwrap_or_default());
                }
            }
        }
    }

    fn observe_options(&mut self, options: &OptionList) {
        self.set(LogFact::ProviderOptions, &options.0);
        // The provider gives these options a value only if they are set.
        self.values.retain(|(fact, _)| !matches!(fact, LogFact::IstBindAddress | LogFact::MulticastAddress));
        for (name, fact) in PROVIDER_OPTION_FACTS {
            for (_, value) in options.pairs_with_prefix(name).filter(|(option, _)| option == name) {
                self.set(*fact, value);
            }
        }
    }

    /// Stores the trimmed value. An empty value leaves the fact unchanged.
    pub(crate) fn set(&mut self, fact: LogFact, value: &str) {
        let value = value.trim();
        match self.values.iter_mut().find(|(known, _)| *known == fact) {
            _ if value.is_empty() => {}
            Some((_, current)) => value.clone_into(current),
            None => self.values.push((fact, value.to_owned())),
        }
    }
}

/// Returns the facts that the events of one kind provide, each with the index of its field in `fields`.
fn facts_of_kind(kind: &str, fields: &[&str]) -> Vec<(usize, LogFact)> {
    let rows = EVENT_FIELD_FACTS.iter().filter(|(row_kind, ..)| *row_kind == kind);
    rows.filter_map(|(_, field, fact)| Some((fields.iter().position(|name| name == field)?, *fact))).collect()
}

/// Returns the value of a field in a line of an operator, which has it as `name=db` or as `"name": "db"`.
fn operator_field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = line.rsplit_once(&format!(" {name}=")).or_else(|| line.rsplit_once(&format!("\"{name}\": \"")))?;
    rest.split([' ', '"']).next()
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
fn normalize_value<'a>(fact: LogFact, value: &'a str) -> Cow<'a, str> {
    match fact {
        LogFact::ClusterAddress if value.contains(':') => {
            value.split(',').map(|host| host.trim().trim_end_matches(':')).collect::<Vec<_>>().join(",").into()
        }
        LogFact::Provider if value == "none" => Cow::Borrowed(""),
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
