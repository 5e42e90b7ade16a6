//! The inputs of a probe, and the resolution of a claim's arguments against the current configuration, which may have
//! changed since the log was written.

use std::path::PathBuf;
use std::time::Duration;

use chrono::{DateTime, Utc};
use galera_rca_document::check::{ClaimArgument, FilledClaim};
use galera_rca_model::facts::LogFact;
use galera_rca_text::quote::node_argument;

use super::ProbeResult;
use super::client::ClientOptions;
use super::local_node::LocalNode;

/// The inputs shared by all probes of one run.
#[derive(Clone, Debug)]
pub struct ProbeContext {
    pub local_nodes: Vec<LocalNode>,
    pub now: DateTime<Utc>,
    /// The time limit for each probe step and each external program.
    pub timeout: Duration,
    /// How the `mariadb` client logs in.
    pub client: ClientOptions,
}

/// Maps a log fact to the corresponding setting. A currently configured path takes precedence over the
/// logged one.
const FACT_SETTINGS: &[(LogFact, &str)] = &[
    (LogFact::SslCert, "socket.ssl_cert"),
    (LogFact::SslKey, "socket.ssl_key"),
    (LogFact::SslCa, "socket.ssl_ca"),
    (LogFact::Datadir, "datadir"),
    (LogFact::Provider, "wsrep_provider"),
];

/// One claim to test, with its context.
pub(crate) struct ClaimProbe<'a> {
    pub context: &'a ProbeContext,
    pub claim: &'a FilledClaim,
    /// When the log last showed the fault.
    pub last_seen: Option<DateTime<Utc>>,
}

impl ClaimProbe<'_> {
    /// Returns whether any argument of the claim is a file path.
    pub(crate) fn has_file_arguments(&self) -> bool {
        const FILE_ARGUMENT_KINDS: [&str; 4] = ["CERTIFICATE", "CA", "KEY", "PATH"];
        self.claim.claim.arguments.iter().any(|kind| FILE_ARGUMENT_KINDS.contains(kind))
    }

    /// Returns the value that the log gave for the argument at `index`, if any.
    pub(crate) fn logged_argument(&self, index: usize) -> Option<&str> {
        self.claim.arguments.get(index)?.value.as_deref()
    }

    /// Returns the values of all arguments that the log gave.
    pub(crate) fn logged_arguments(&self) -> Vec<&str> {
        self.claim.arguments.iter().filter_map(|argument| argument.value.as_deref()).collect()
    }

    /// Returns the path for the argument at `index`, preferring the current configuration to the log, or an empty path
    /// if there is no such argument. The error is the probe's final result if the option is no longer set or the path
    /// is unknown.
    pub(crate) fn resolve_path(&self, node: &LocalNode, index: usize) -> Result<PathBuf, ProbeResult> {
        let Some(argument) = self.claim.arguments.get(index) else { return Ok(PathBuf::new()) };
        if argument.name == "datadir" && (node.settings.is_some() || argument.value.is_some()) {
            return Ok(node.datadir());
        }
        let setting = self.setting_name(node, argument);
        let configured =
            node.settings.as_ref().zip(setting).map(|(settings, setting)| (settings, setting, settings.get(setting)));
        match (configured, &argument.value) {
            (Some((_, _, Some(value))), _) => Ok(node.resolve_path(value)),
            // Without a CA file, the provider uses the certificate file.
            (Some((settings, "socket.ssl_ca", None)), _) if settings.get("socket.ssl_cert").is_some() => {
                Ok(node.resolve_path(settings.get("socket.ssl_cert").unwrap_or_default()))
            }
            (Some((settings, setting, None)), _) if setting.contains('.') => {
                Err(ProbeResult::refuted(format!("{} no longer sets {setting}", settings.file.display())))
            }
            (_, Some(logged)) => Ok(node.resolve_path(logged)),
            (_, None) => Err(ProbeResult::unknown(format!(
                "{} on {} is unknown; pass --config {}=FILE",
                argument.name,
                node.name,
                node_argument(&node.name)
            ))),
        }
    }

    /// Finds the setting that an argument came from: by the name of its fact, else by the option named in the log line,
    /// else by a fact with the same value.
    fn setting_name<'s>(&'s self, node: &LocalNode, argument: &ClaimArgument) -> Option<&'s str> {
        for &(fact, setting) in FACT_SETTINGS {
            if fact.as_str() == argument.name {
                return Some(setting);
            }
        }
        if let Some(option) = self.claim.option.as_deref()
            && option.starts_with("socket.ssl_")
        {
            return Some(option);
        }
        let value = argument.value.as_deref()?;
        for &(fact, setting) in FACT_SETTINGS {
            if node.facts.get(fact) == Some(value) {
                return Some(setting);
            }
        }
        None
    }
}
